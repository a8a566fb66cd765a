//! `decide`: decides requests that await approval at a site.

use std::time::{Duration, Instant};

use desk_base::decisions::texts::summary;
use serde_json::{Value, json};
use stockmesh_proto::convert::principal_text;
use stockmesh_proto::desk::v1::decision_service_client::DecisionServiceClient;
use stockmesh_proto::desk::v1::{DecideRequest, Decision, DecisionState, ListDecisionsRequest};
use stockmesh_proto::feed::v1::site_decision::About;
use stockmesh_proto::feed::v1::{CheckedCountReview, CountReview, LossDecision, RefundDecision, SiteDecision};
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::request::Once;
use stockmesh_service::{Cluster, ask, hint, moment};

use super::Failure;

/// How long to wait for an outcome. A node whose link is up answers within a few seconds.
const PATIENCE: Duration = Duration::from_secs(10);
/// Interval for polling the outcome.
const LOOK: Duration = Duration::from_millis(300);

/// Commands for decisions
#[derive(clap::Subcommand, Clone, Debug)]
pub(super) enum DecideCommand {
    /// Approve or reject a pending refund
    Refund {
        /// Refund
        refund: String,
        /// Reject it
        #[arg(long)]
        reject: bool,
        #[command(flatten)]
        at: At,
    },
    /// Book the differences of a count, or request a recount
    Count {
        /// Count
        count: String,
        /// Count again
        #[arg(long)]
        again: bool,
        /// Line to count again; may be repeated [default: all that differ]
        #[arg(long = "line", requires = "again", value_name = "LINE")]
        lines: Vec<u32>,
        #[command(flatten)]
        at: At,
    },
    /// Decide about units that were reported lost
    Loss {
        /// The exception that holds the units
        exception: String,
        /// Units that were found again; the others are booked as lost
        #[arg(long, value_name = "UNITS")]
        found: i64,
        #[command(flatten)]
        at: At,
    },
    /// Decisions with their outcomes, the latest first
    Log {
        /// Only for this node
        #[arg(long, default_value = "", hide_default_value = true)]
        node: String,
        /// At most this many
        #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(i32).range(1..=1_000))]
        limit: i32,
        /// Continue after the page that returned this token
        #[arg(long, default_value = "", hide_default_value = true, value_name = "TOKEN")]
        page_token: String,
    },
}

/// Where, and why
#[derive(clap::Args, Clone, Debug)]
pub(super) struct At {
    /// Node at which the matter waits
    #[arg(long)]
    node: String,
    /// Note, kept with the decision
    #[arg(long, default_value = "", hide_default_value = true)]
    note: String,
    #[command(flatten)]
    once: Once,
}

fn state(decision: &Decision) -> &'static str {
    match decision.state() {
        DecisionState::Unspecified => "",
        DecisionState::Sent => "sent",
        DecisionState::Done => "done",
        DecisionState::Refused => "refused",
        DecisionState::Unanswered => "not answered",
    }
}

/// Subject and content of a decision, for people.
fn words(decision: &Decision) -> (String, String) {
    match decision.decision.as_ref().and_then(|decision| decision.about.as_ref()) {
        Some(About::Refund(of)) => {
            (format!("refund {}", of.refund_id), if of.approved { "give" } else { "reject" }.to_owned())
        }
        Some(About::Count(of) | About::CheckedCount(CheckedCountReview { review: Some(of), .. })) => {
            (format!("count {}", of.count_id), if of.approved { "book" } else { "count again" }.to_owned())
        }
        Some(About::CountRequest(_)) => {
            (format!("count {}", decision.count_ids.join(" ")).trim_end().to_owned(), "request".to_owned())
        }
        Some(About::CountCancellation(of)) => (format!("count {}", of.count_id), "cancel".to_owned()),
        Some(about @ About::Receiving(of)) => (format!("exception {}", of.exception_id), summary(about)),
        Some(about @ About::Exception(of)) => (format!("exception {}", of.exception_id), summary(about)),
        Some(about @ About::SupplierReturn(of)) => (format!("purchase order {}", of.purchase_order), summary(about)),
        Some(about @ About::TransferShortage(of)) => (format!("transfer {}", of.transfer_id), summary(about)),
        Some(about @ About::HeldStock(_)) => ("held goods".to_owned(), summary(about)),
        Some(about @ About::Correction(of)) => {
            (format!("item {}", of.stock_key.as_ref().map_or("", |key| key.item.as_str())), summary(about))
        }
        Some(About::Loss(of)) => (format!("loss {}", of.exception_id), format!("{} found", of.found)),
        Some(About::Stock(of)) => (format!("opening stock {}", of.receipt_id), "book".to_owned()),
        Some(About::Cash(_) | About::Hold(_) | About::CheckedCount(_)) | None => Default::default(),
    }
}

fn value(decision: &Decision) -> Value {
    let (about, decided) = words(decision);
    json!({
        "decision_id": decision.decision_id, "node": decision.node, "about": about, "decision": decided,
        "by": principal_text(decision.by.as_ref()), "time_ms": decision.time_ms, "state": state(decision),
        "reason": decision.reason, "message": decision.message, "answered_time_ms": decision.answered_time_ms,
    })
}

fn table(decisions: &[Decision]) -> Table {
    let mut table = Table::new(&["when", "node", "about", "decision", "by", "state", "why"]);
    for decision in decisions {
        let (about, decided) = words(decision);
        let by = principal_text(decision.by.as_ref());
        let (when, node, why) = (moment::text(decision.time_ms), decision.node.clone(), decision.message.clone());
        table.push(vec![when, node, about, decided, by, state(decision).to_owned(), why]);
    }
    table
}

/// Sends a decision, and waits a moment for its outcome.
async fn decide(cluster: &Cluster, at: At, about: About, output: OutputFormat) -> Result<(), Failure> {
    let At { node, note: _, once } = at;
    let decision = Some(SiteDecision { about: Some(about) });
    let request = DecideRequest { node: node.clone(), decision_id: once.id(), decision };
    let mut made = ask!(cluster, DecisionServiceClient, decide, request)?.decision.unwrap_or_default();
    let end = Instant::now() + PATIENCE;
    let request = ListDecisionsRequest { node, ..ListDecisionsRequest::default() };
    while made.state() == DecisionState::Sent && Instant::now() < end {
        tokio::time::sleep(LOOK).await;
        let found = ask!(cluster, DecisionServiceClient, list_decisions, request)?.decisions;
        made = found.into_iter().find(|found| found.decision_id == made.decision_id).unwrap_or(made);
    }
    print(output, &table(std::slice::from_ref(&made)), &value(&made));
    match made.state() {
        DecisionState::Refused => Err(Failure::other(format!("{} refused it: {}", made.node, made.message))),
        DecisionState::Sent => {
            hint!("{} has not answered yet: `decide log` shows the outcome", made.node);
            Ok(())
        }
        _ => Ok(()),
    }
}

pub(super) async fn call(cluster: &Cluster, command: DecideCommand, output: OutputFormat) -> Result<(), Failure> {
    match command {
        DecideCommand::Refund { refund, reject, at } => {
            let about = About::Refund(RefundDecision { refund_id: refund, approved: !reject, note: at.note.clone() });
            decide(cluster, at, about, output).await
        }
        DecideCommand::Count { count, again, lines, at } => {
            let about = About::Count(CountReview {
                count_id: count,
                approved: !again,
                lines,
                note: at.note.clone(),
                approves_others: false,
            });
            decide(cluster, at, about, output).await
        }
        DecideCommand::Loss { exception, found, at } => {
            let about = About::Loss(LossDecision { exception_id: exception, found, note: at.note.clone() });
            decide(cluster, at, about, output).await
        }
        DecideCommand::Log { node, limit, page_token } => {
            let request = ListDecisionsRequest { node, page_size: limit, page_token };
            let answer = ask!(cluster, DecisionServiceClient, list_decisions, request)?;
            let decisions: Vec<_> = answer.decisions.iter().map(value).collect();
            let all = json!({ "decisions": decisions, "next_page_token": answer.next_page_token });
            print(output, &table(&answer.decisions), &all);
            Ok(())
        }
    }
}

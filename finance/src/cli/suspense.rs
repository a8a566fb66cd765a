//! Commands for deciding on facts in suspense.

use clap::Subcommand;
use serde_json::{Value, json};
use stockmesh_proto::feed::v1::{SuspenseAction, SuspenseResolutionProposed};
use stockmesh_proto::finance::v1 as wire;
use stockmesh_proto::finance::v1::suspense_service_client::SuspenseServiceClient;
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::{Cluster, ask};

use super::client::{Failure, gather};
use super::desk::{Approval, Listing, Once, Reasoned};
use super::show::note;
use crate::money::decimal_of;

/// Fact in suspense
#[derive(clap::Args, Clone, Debug)]
pub(super) struct Which {
    /// Participant that wrote the fact, as `suspense` lists it: node/st-1
    #[arg(long, value_name = "PARTICIPANT")]
    feed: String,
    /// Its entry
    #[arg(long, value_name = "SEQ")]
    entry: u64,
    /// Destination of the feed: finance/main for a coordinator's
    #[arg(long, default_value = "")]
    destination: String,
    /// Epoch of the writer's feed
    #[arg(long, default_value_t = 1)]
    epoch: u64,
    /// Id of the decision [default: made of feed and entry]
    #[arg(long, default_value = "")]
    id: String,
    /// Reason
    #[arg(long)]
    reason: String,
    #[command(flatten)]
    once: Once,
}

/// Decisions about facts in suspense
#[derive(Subcommand, Debug)]
pub(super) enum SuspenseCommand {
    /// Post a fact again, after its obstacle is gone
    Retry {
        #[command(flatten)]
        which: Which,
    },
    /// Assign a return to the sale that it belongs to
    Assign {
        #[command(flatten)]
        which: Which,
        /// Order
        #[arg(long, default_value = "")]
        order: String,
        /// Line of the order
        #[arg(long, default_value_t = 1)]
        line: u32,
        /// Counter sale
        #[arg(long, default_value = "")]
        sale: String,
        /// Node of the counter sale
        #[arg(long, default_value = "")]
        node: String,
    },
    /// Settle a fact whose matching fact will never come: returned goods are booked as found, and a paid refund as an allowance
    Clear {
        #[command(flatten)]
        which: Which,
    },
    /// Agree with a decision, as the second person
    Approve(Approval),
    /// Leave the fact in suspense
    Reject(Reasoned),
    /// List the decisions
    Decisions {
        /// Only decisions that wait for a second person
        #[arg(long)]
        pending: bool,
        #[command(flatten)]
        listing: Listing,
    },
}

fn proposed(which: &Which, action: SuspenseAction) -> SuspenseResolutionProposed {
    let Which { feed, entry, destination, epoch, id, reason, once: _ } = which.clone();
    let made = || format!("{}-{epoch}-{entry}", feed.replace('/', "-"));
    SuspenseResolutionProposed {
        resolution_id: if id.is_empty() { made() } else { id },
        participant: feed.clone(),
        destination,
        epoch,
        seq: entry,
        action: action.into(),
        reason,
        ..SuspenseResolutionProposed::default()
    }
}

pub(super) async fn call(cluster: &Cluster, command: SuspenseCommand, output: OutputFormat) -> Result<(), Failure> {
    match command {
        SuspenseCommand::Retry { which } => {
            resolve(cluster, proposed(&which, SuspenseAction::Retry), &which.once, output).await
        }
        SuspenseCommand::Clear { which } => {
            resolve(cluster, proposed(&which, SuspenseAction::Clear), &which.once, output).await
        }
        SuspenseCommand::Assign { which, order, line, sale, node } => {
            let line = if order.is_empty() { 0 } else { line };
            let assigned = SuspenseResolutionProposed {
                order_id: order,
                line,
                sale_id: sale,
                sale_node: node,
                ..proposed(&which, SuspenseAction::Assign)
            };
            resolve(cluster, assigned, &which.once, output).await
        }
        SuspenseCommand::Approve(Approval { id, note, once }) => {
            let (request_id, person) = (once.id(), once.person);
            let request = wire::ApproveSuspenseResolutionRequest { request_id, resolution_id: id, note, person };
            show(
                output,
                ask!(cluster, SuspenseServiceClient, approve_suspense_resolution, request)?.resolution.as_slice(),
                "",
            );
            Ok(())
        }
        SuspenseCommand::Reject(Reasoned { id, reason, once }) => {
            let (request_id, person) = (once.id(), once.person);
            let request = wire::RejectSuspenseResolutionRequest { request_id, resolution_id: id, reason, person };
            show(
                output,
                ask!(cluster, SuspenseServiceClient, reject_suspense_resolution, request)?.resolution.as_slice(),
                "",
            );
            Ok(())
        }
        SuspenseCommand::Decisions { pending, listing } => {
            let (rows, next) = gather(listing.limit, listing.page_token, async |page_size, page_token| {
                let asked = wire::ListSuspenseResolutionsRequest { page_size, page_token, only_pending: pending };
                let page = ask!(cluster, SuspenseServiceClient, list_suspense_resolutions, asked)?;
                Ok((page.resolutions, page.next_page_token))
            })
            .await?;
            show(output, &rows, &next);
            Ok(())
        }
    }
}

async fn resolve(
    cluster: &Cluster,
    resolution: SuspenseResolutionProposed,
    once: &Once,
    output: OutputFormat,
) -> Result<(), Failure> {
    let (request_id, person) = (once.id(), once.person.clone());
    let request = wire::ResolveSuspenseRequest { request_id, resolution: Some(resolution), person };
    let resolution = ask!(cluster, SuspenseServiceClient, resolve_suspense, request)?.resolution;
    show(output, resolution.as_slice(), "");
    if resolution.is_some_and(|one| one.state() == wire::JournalState::Pending) {
        note(output, "another person must agree: `stockmesh-finance suspense approve`");
    }
    Ok(())
}

fn action_word(action: SuspenseAction) -> &'static str {
    match action {
        SuspenseAction::Unspecified => "unknown",
        SuspenseAction::Retry => "retry",
        SuspenseAction::Assign => "assign",
        SuspenseAction::Clear => "clear",
    }
}

fn state_word(state: wire::JournalState) -> &'static str {
    match state {
        wire::JournalState::Unspecified => "unknown",
        wire::JournalState::Pending => "pending",
        wire::JournalState::Posted => "done",
        wire::JournalState::Rejected => "rejected",
    }
}

fn show(output: OutputFormat, resolutions: &[wire::SuspenseResolution], next: &str) {
    let mut table = Table::new(&["decision", "fact", "action", "amount", "state", "by", "reason"]);
    let mut rows: Vec<Value> = Vec::with_capacity(resolutions.len());
    for one in resolutions {
        let of = one.resolution.clone().unwrap_or_default();
        let (action, state) = (action_word(of.action()), state_word(one.state()));
        let amount = match one.currency_code.as_str() {
            "" => String::new(),
            code => format!("{} {code}", decimal_of(one.amount_minor, code)),
        };
        let fact = format!("{} {}", of.participant, of.seq);
        let by = [one.prepared_by.as_str(), one.decided_by.as_str()].join(" ").trim().to_owned();
        table.push(vec![
            of.resolution_id.clone(),
            fact,
            action.to_owned(),
            amount,
            state.to_owned(),
            by,
            of.reason.clone(),
        ]);
        rows.push(json!({
            "resolution_id": of.resolution_id, "participant": of.participant, "destination": of.destination,
            "epoch": of.epoch, "seq": of.seq, "action": action, "order_id": of.order_id, "line": of.line,
            "sale_id": of.sale_id, "sale_node": of.sale_node, "reason": of.reason, "state": state,
            "amount_minor": one.amount_minor, "currency": one.currency_code, "prepared_by": one.prepared_by,
            "prepared_time_ms": one.prepared_time_ms, "decided_by": one.decided_by, "decision_note": one.decision_note,
        }));
    }
    print(output, &table, &json!({ "resolutions": rows, "next_page_token": next }));
}

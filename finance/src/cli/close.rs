//! Commands for closing a period.

use clap::Subcommand;
use serde_json::{Value, json};
use stockmesh_proto::feed::v1::{CloseItem, CloseOutcome, ClosingBalance};
use stockmesh_proto::finance::v1 as wire;
use stockmesh_proto::finance::v1::close_service_client::CloseServiceClient;
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::{Cluster, ask};

use super::client::Failure;
use super::desk::Once;
use super::show::{note, time};
use crate::money::decimal_of;

/// A period
#[derive(clap::Args, Clone, Debug)]
pub(super) struct Which {
    /// Legal entity
    #[arg(long)]
    entity: String,
    /// Calendar month (2026-11)
    #[arg(long, value_name = "MONTH")]
    period: String,
}

/// The close of a month
#[derive(Subcommand, Debug)]
pub(super) enum CloseCommand {
    /// Compute the checklist now: each item passes, fails with amounts and late participants, or is waived
    Status {
        /// Legal entity
        #[arg(long)]
        entity: String,
        /// Calendar month (2026-11); unset: the next month to close
        #[arg(long, value_name = "MONTH", default_value = "", hide_default_value = true)]
        period: String,
    },
    /// Soft close: only named people may still post journals, invoices and payments into the month
    Soft {
        #[command(flatten)]
        which: Which,
        /// People who may still post into the month, besides the person who closes it
        #[arg(long = "still", value_name = "NAME")]
        still_posting: Vec<String>,
        #[command(flatten)]
        once: Once,
    },
    /// Waive a failing item of the checklist
    Waive {
        #[command(flatten)]
        which: Which,
        /// Item: CUT_OFF
        #[arg(long)]
        item: String,
        /// Reason
        #[arg(long)]
        reason: String,
        #[command(flatten)]
        once: Once,
    },
    /// Close without an unreachable feed: a posted journal of the month accrues its missing facts
    Accrue {
        #[command(flatten)]
        which: Which,
        /// Participant of the feed: node/st-1
        #[arg(long, value_name = "PARTICIPANT")]
        feed: String,
        /// The accruing journal; its preparer may not sign here
        #[arg(long, value_name = "ID")]
        journal: String,
        /// Reason
        #[arg(long)]
        reason: String,
        #[command(flatten)]
        once: Once,
    },
    /// Hard close: freeze the trial balance and sign the chain's head. No item may fail, and another person must have done the soft close
    Hard {
        #[command(flatten)]
        which: Which,
        #[command(flatten)]
        once: Once,
    },
    /// Reopen the last closed month: one person gives the reason, and a second person agrees
    Reopen {
        #[command(flatten)]
        which: Which,
        /// Reason, to request the reopening. Omit it to agree as the second person
        #[arg(long)]
        reason: Option<String>,
        #[command(flatten)]
        once: Once,
    },
    /// Show a close's trial balance, with its checklist and the differences from the previous version
    Show {
        #[command(flatten)]
        which: Which,
        /// Version, from 1; 0: the last
        #[arg(long, default_value_t = 0)]
        version: u64,
    },
}

pub(super) async fn call(cluster: &Cluster, command: CloseCommand, output: OutputFormat) -> Result<(), Failure> {
    match command {
        CloseCommand::Status { entity, period } => {
            let request = wire::GetCloseStatusRequest { entity, period };
            status(output, ask!(cluster, CloseServiceClient, get_close_status, request)?.close);
        }
        CloseCommand::Soft { which: Which { entity, period }, still_posting, once } => {
            let (request_id, person) = (once.id(), once.person);
            let request = wire::SoftClosePeriodRequest { request_id, entity, period, still_posting, person };
            status(output, ask!(cluster, CloseServiceClient, soft_close_period, request)?.close);
        }
        CloseCommand::Waive { which: Which { entity, period }, item, reason, once } => {
            let (request_id, person) = (once.id(), once.person);
            let request = wire::WaiveCloseItemRequest { request_id, entity, period, item, reason, person };
            status(output, ask!(cluster, CloseServiceClient, waive_close_item, request)?.close);
        }
        CloseCommand::Accrue { which: Which { entity, period }, feed, journal, reason, once } => {
            let (request_id, person) = (once.id(), once.person);
            let request = wire::AccrueCutOffRequest {
                request_id,
                entity,
                period,
                participant: feed,
                journal_id: journal,
                reason,
                person,
            };
            status(output, ask!(cluster, CloseServiceClient, accrue_cut_off, request)?.close);
        }
        CloseCommand::Hard { which: Which { entity, period }, once } => {
            let (request_id, person) = (once.id(), once.person);
            let request = wire::HardClosePeriodRequest { request_id, entity, period, person };
            version(output, ask!(cluster, CloseServiceClient, hard_close_period, request)?.version);
        }
        CloseCommand::Reopen { which: Which { entity, period }, reason: Some(reason), once } => {
            let (request_id, person) = (once.id(), once.person);
            let request = wire::ProposeReopenRequest { request_id, entity, period, reason, person };
            status(output, ask!(cluster, CloseServiceClient, propose_reopen, request)?.close);
        }
        CloseCommand::Reopen { which: Which { entity, period }, reason: None, once } => {
            let (request_id, person) = (once.id(), once.person);
            let request = wire::ReopenPeriodRequest { request_id, entity, period, person };
            status(output, ask!(cluster, CloseServiceClient, reopen_period, request)?.close);
        }
        CloseCommand::Show { which: Which { entity, period }, version: number } => {
            let request = wire::GetCloseVersionRequest { entity, period, version: number };
            version(output, ask!(cluster, CloseServiceClient, get_close_version, request)?.version);
        }
    }
    Ok(())
}

fn outcome_word(item: &CloseItem) -> &'static str {
    match item.outcome() {
        CloseOutcome::Pass => "pass",
        CloseOutcome::Fail => "FAIL",
        CloseOutcome::Waived => "waived",
        CloseOutcome::Unspecified => "unknown",
    }
}

fn items_json(items: &[CloseItem]) -> Vec<Value> {
    items
        .iter()
        .map(|item| {
            json!({
                "item": item.item, "outcome": outcome_word(item).to_lowercase(), "details": item.details,
                "waived_by": item.waived_by, "waiver_reason": item.waiver_reason,
            })
        })
        .collect()
}

fn balances_json(balances: &[ClosingBalance]) -> Vec<Value> {
    balances
        .iter()
        .map(|one| json!({ "account": one.account, "currency": one.currency_code, "balance_minor": one.balance_minor }))
        .collect()
}

/// Adds one row per detail of an item. The first row has the item's name and outcome.
fn push_items(table: &mut Table, items: &[CloseItem]) {
    for item in items {
        let mut details = item.details.clone();
        if !item.waived_by.is_empty() {
            details.insert(0, format!("waived by {}: {}", item.waived_by, item.waiver_reason));
        }
        if details.is_empty() {
            details.push(String::new());
        }
        for (n, detail) in details.into_iter().enumerate() {
            let first = |text: &str| if n == 0 { text.to_owned() } else { String::new() };
            table.push(vec![first(&item.item), first(outcome_word(item)), detail]);
        }
    }
}

fn status(output: OutputFormat, close: Option<wire::PeriodClose>) {
    let close = close.unwrap_or_default();
    let state = match close.state() {
        wire::PeriodState::Open => "open",
        wire::PeriodState::Soft => "closed softly",
        wire::PeriodState::Hard => "closed",
        wire::PeriodState::Unspecified => "unknown",
    };
    let mut table = Table::new(&["item", "result", "detail"]);
    push_items(&mut table, &close.items);
    let json = json!({
        "entity": close.entity, "period": close.period, "state": state, "items": items_json(&close.items),
        "soft_closed_by": close.soft_closed_by, "still_posting": close.still_posting, "versions": close.versions,
        "reopen_proposed_by": close.reopen_proposed_by, "reopen_reason": close.reopen_reason,
    });
    print(output, &table, &json);
    let by =
        if close.soft_closed_by.is_empty() { String::new() } else { format!(", softly by {}", close.soft_closed_by) };
    note(output, &format!("{} of {} is {state}{by}; {} versions", close.period, close.entity, close.versions));
    if !close.reopen_proposed_by.is_empty() {
        note(output, &format!("{} asks for it to be opened again: {}", close.reopen_proposed_by, close.reopen_reason));
    }
}

fn version(output: OutputFormat, version: Option<wire::CloseVersion>) {
    let version = version.unwrap_or_default();
    let mut table = Table::new(&["account", "currency", "balance", "more than before"]);
    let differs = |account: &str, currency: &str| {
        let found = version.differences.iter().find(|one| one.account == account && one.currency_code == currency);
        found.map(|one| decimal_of(one.balance_minor, currency)).unwrap_or_default()
    };
    for one in &version.balances {
        let balance = decimal_of(one.balance_minor, &one.currency_code);
        table.push(vec![
            one.account.clone(),
            one.currency_code.clone(),
            balance,
            differs(&one.account, &one.currency_code),
        ]);
    }
    // Accounts without a balance now.
    let gone = |one: &&ClosingBalance| {
        !version.balances.iter().any(|now| now.account == one.account && now.currency_code == one.currency_code)
    };
    for one in version.differences.iter().filter(gone) {
        let difference = decimal_of(one.balance_minor, &one.currency_code);
        table.push(vec![one.account.clone(), one.currency_code.clone(), decimal_of(0, &one.currency_code), difference]);
    }
    let json = json!({
        "entity": version.entity, "period": version.period, "version": version.version,
        "closed_by": version.closed_by, "closed_time_ms": version.closed_time_ms,
        "ledger_number": version.ledger_number, "ledger_hash": version.ledger_hash,
        "items": items_json(&version.items), "balances": balances_json(&version.balances),
        "differences": balances_json(&version.differences),
    });
    print(output, &table, &json);
    let (period, entity, by) = (&version.period, &version.entity, &version.closed_by);
    note(
        output,
        &format!(
            "{period} of {entity}, version {}, closed by {by} at {}",
            version.version,
            time(version.closed_time_ms)
        ),
    );
    note(output, &format!("entry {} of the ledger, chain hash {}", version.ledger_number, version.ledger_hash));
    for item in version.items.iter().filter(|item| !item.waived_by.is_empty()) {
        note(output, &format!("{} was waived by {}: {}", item.item, item.waived_by, item.waiver_reason));
    }
}

//! `plan …`: proposes transfers with reasons, and turns approved proposals into transfers.
//!
//! The planner runs in the client, on data from a replica. The coordinator stores nothing until a plan is approved. It then checks each transfer
//! against the current state.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde_json::json;
use stockmesh_planner::transfers::{self, Lane, Plan, Request};
use stockmesh_proto::coordinator::v1::transfer_service_client::TransferServiceClient;
use stockmesh_proto::coordinator::v1::{CreateTransferRequest, ReleaseTransferRequest, Transfer, TransferLine};
use stockmesh_service::clock::now_ms;
use stockmesh_service::output::{Table, print};
use stockmesh_service::request::new_request_id;
use stockmesh_tables::typed;

use super::order_file::key;
use super::plan_file::{COLUMNS, PlanFile, PlannedLine, PlannedTransfer, read_demand, read_lanes};
use super::plan_seen::{Seen, check_names};
use super::{Asking, CliError, call};

/// Most lines in one transfer.
const LINES: usize = 256;

#[derive(clap::Subcommand, Debug)]
pub(super) enum PlanCommand {
    /// Propose transfers, each with its reason; nothing is created
    #[command(after_long_help = COLUMNS)]
    Transfers {
        /// Table of the lanes between nodes (CSV or .xlsx)
        #[arg(long, value_name = "FILE")]
        lanes: PathBuf,
        /// Table of the expected demand (CSV or .xlsx)
        #[arg(long, value_name = "FILE")]
        demand: PathBuf,
        /// Save the plan to this file, for approval
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
        /// Do not move units back within this many days
        #[arg(long, default_value_t = 14, value_name = "DAYS")]
        no_return_days: u16,
        /// Count purchase orders that are expected by this day, like 2026-12-01
        #[arg(long, value_name = "DATE")]
        arriving_by: Option<String>,
    },
    /// Turn a plan's proposals into transfers, as drafts or released at once
    Approve {
        /// File that `plan transfers --out` wrote
        plan: PathBuf,
        /// Only the proposals with these numbers
        #[arg(long, value_delimiter = ',', value_name = "N,N")]
        only: Vec<usize>,
        /// Day on which the transfers should arrive, like 2026-12-01
        #[arg(long, value_name = "DATE", default_value = "", hide_default_value = true)]
        expected: String,
        /// Promise the units at the source too, and send the work there
        #[arg(long)]
        release: bool,
        /// Show the transfers, and create nothing
        #[arg(long)]
        dry_run: bool,
    },
}

pub(super) async fn run(asking: &Asking, command: PlanCommand) -> Result<(), CliError> {
    match command {
        PlanCommand::Transfers { lanes: lanes_file, demand: demand_file, out, no_return_days, arriving_by } => {
            let lanes = read_lanes(&lanes_file)?;
            let demand = read_demand(&demand_file)?;
            let arriving_by = arriving_by.map(|day| typed::day(&day)).transpose().map_err(CliError::Usage)?;
            let arriving_by = arriving_by.map(|day| day.to_string());
            let seen = Seen::gather(asking, &demand, arriving_by.as_deref(), no_return_days).await?;
            check_names(asking, (&lanes_file, &lanes), (&demand_file, &demand), &seen.items).await?;
            let request = seen.request(&lanes, &demand, i64::from(no_return_days))?;
            let plan = transfers::plan(&request).map_err(|reject| CliError::Usage(reject.to_string()))?;
            propose(asking, &request, &plan, out.as_deref())
        }
        PlanCommand::Approve { plan, only, expected, release, dry_run } => {
            let mut plan = PlanFile::read(&plan)?;
            plan.only(&only)?;
            approve(asking, &plan, &expected, release, dry_run).await
        }
    }
}

fn micro(amount: i128) -> i64 {
    i64::try_from(amount).unwrap_or(if amount < 0 { i64::MIN } else { i64::MAX })
}

/// An amount in major units with two decimals.
fn major(micro: i64) -> String {
    let cents = (micro.unsigned_abs() + 5_000) / 10_000;
    format!("{}{}.{:02}", if micro < 0 && cents > 0 { "-" } else { "" }, cents / 100, cents % 100)
}

/// Groups proposals into transfers by lane, with at most [`LINES`] lines each.
fn plan_file(request: &Request, plan: &Plan, plan_id: String, now_ms: i64) -> PlanFile {
    let mut file = PlanFile::new(plan_id, now_ms);
    file.before_micro = micro(plan.before_micro);
    file.cost_micro = micro(plan.cost_micro);
    file.bound_micro = micro(plan.bound_micro);
    let mut by_lane: BTreeMap<usize, Vec<PlannedLine>> = BTreeMap::new();
    for (index, proposal) in plan.proposals.iter().enumerate() {
        by_lane.entry(proposal.lane).or_default().push(PlannedLine {
            proposal: index + 1,
            item: proposal.item.clone(),
            units: proposal.units,
            net_micro: micro(proposal.gain.net_micro),
            reason: proposal.reason(request),
        });
    }
    for (lane, lines) in by_lane {
        let Lane { from, to, .. } = request.lanes[lane];
        for lines in lines.chunks(LINES) {
            file.transfers.push(PlannedTransfer {
                transfer_id: format!("{}-{}", file.plan_id, file.transfers.len() + 1),
                request_id: new_request_id(),
                release_request_id: new_request_id(),
                from: request.nodes[from].clone(),
                to: request.nodes[to].clone(),
                lines: lines.to_vec(),
            });
        }
    }
    file
}

fn propose(asking: &Asking, request: &Request, plan: &Plan, out: Option<&Path>) -> Result<(), CliError> {
    let now = now_ms();
    let file = plan_file(request, plan, format!("PLAN-{now}"), now);
    if let Some(out) = out {
        file.write(out)?;
    }
    let mut table = Table::new(&["n", "from", "to", "item", "units", "better by", "why"]);
    for transfer in &file.transfers {
        for line in &transfer.lines {
            table.push(vec![
                line.proposal.to_string(),
                transfer.from.clone(),
                transfer.to.clone(),
                line.item.clone(),
                line.units.to_string(),
                major(line.net_micro),
                line.reason.clone(),
            ]);
        }
    }
    let summary = format!(
        "lost sales, holding and moving: {} instead of {}; no plan is below {}",
        major(file.cost_micro),
        major(file.before_micro),
        major(file.bound_micro)
    );
    let gain = major(file.before_micro - file.cost_micro);
    table.push(vec![String::new(), String::new(), String::new(), String::new(), String::new(), gain, summary]);
    for load in &plan.loads {
        let lane = &request.lanes[load.lane];
        let (from, to) = (request.nodes[lane.from].clone(), request.nodes[lane.to].clone());
        let why = format!("its truck carries {} of {} kg", load.grams / 1_000, load.capacity_grams / 1_000);
        table.push(vec![String::new(), from, to, String::new(), String::new(), String::new(), why]);
    }
    let all = serde_json::to_value(&file).map_err(CliError::usage)?;
    print(asking.output, &table, &all);
    Ok(())
}

async fn approve(
    asking: &Asking,
    plan: &PlanFile,
    expected: &str,
    release: bool,
    dry_run: bool,
) -> Result<(), CliError> {
    let mut table = Table::new(&["transfer", "from", "to", "lines", "units", "what"]);
    let mut made = Vec::new();
    for planned in &plan.transfers {
        let units: i64 = planned.lines.iter().map(|line| line.units).sum();
        let mut what = "would be created";
        if !dry_run {
            create(asking, planned, expected).await?;
            what = "created";
            if release {
                let request = ReleaseTransferRequest {
                    request_id: planned.release_request_id.clone(),
                    transfer_id: planned.transfer_id.clone(),
                    allow_partial: true,
                };
                call!(asking, TransferServiceClient, release_transfer, request)?;
                what = "released";
            }
        }
        table.push(vec![
            planned.transfer_id.clone(),
            planned.from.clone(),
            planned.to.clone(),
            planned.lines.len().to_string(),
            units.to_string(),
            what.to_owned(),
        ]);
        made.push(json!({
            "transfer_id": planned.transfer_id,
            "from": planned.from,
            "to": planned.to,
            "lines": planned.lines.len(),
            "units": units,
            "what": what,
        }));
    }
    print(asking.output, &table, &json!({ "plan_id": plan.plan_id, "dry_run": dry_run, "transfers": made }));
    Ok(())
}

async fn create(asking: &Asking, planned: &PlannedTransfer, expected: &str) -> Result<(), CliError> {
    let lines = planned.lines.iter().zip(1..).map(|(line, number)| TransferLine {
        line: number,
        stock_key: Some(key(&line.item)),
        quantity: line.units,
        ..TransferLine::default()
    });
    let transfer = Transfer {
        transfer_id: planned.transfer_id.clone(),
        source_node: planned.from.clone(),
        destination_node: planned.to.clone(),
        expected_date: expected.to_owned(),
        lines: lines.collect(),
        ..Transfer::default()
    };
    let request = CreateTransferRequest { request_id: planned.request_id.clone(), transfer: Some(transfer) };
    call!(asking, TransferServiceClient, create_transfer, request)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::common::v1::{self as wire, ItemAttributes, Pack};
    use stockmesh_proto::coordinator::v1::Item;

    use super::super::plan_file::{FileDemand, FileLane};
    use super::super::plan_seen::is_plain;
    use super::*;

    fn cell(item: &str, node: &str) -> (String, String) {
        (item.to_owned(), node.to_owned())
    }

    /// 60 mugs at the center, of which a draft takes 12; the store has 1 and 12 on their way.
    fn seen() -> Seen {
        let packs = vec![Pack { name: "case".into(), base_units: 6 }];
        let attributes = ItemAttributes { packs, ..ItemAttributes::default() };
        let item = Item { item: "MUG".into(), weight_grams: 350, attributes: Some(attributes), ..Item::default() };
        Seen {
            now_ms: 0,
            items: BTreeMap::from([("MUG".to_owned(), item)]),
            free: BTreeMap::from([(cell("MUG", "dc"), 60), (cell("MUG", "shop"), 1)]),
            arriving: BTreeMap::from([(cell("MUG", "shop"), 12)]),
            drafted: BTreeMap::from([(cell("MUG", "dc"), 12)]),
            recent: BTreeMap::from([("MUG".to_owned(), vec![("shop".to_owned(), "dc".to_owned(), 3)])]),
        }
    }

    fn lane(pack: &str) -> FileLane {
        FileLane {
            from: "dc".into(),
            to: "shop".into(),
            each_micro: 100_000,
            per_kg_micro: 0,
            minimum_units: 0,
            pack: pack.into(),
            capacity_grams: None,
            row: 2,
        }
    }

    fn demand(node: &str, mean_milli: i64, kept: i64, stays: i64) -> FileDemand {
        FileDemand {
            item: "MUG".into(),
            node: node.into(),
            mean_milli,
            variance_milli: mean_milli,
            lost_micro: 4_000_000,
            hold_micro: 50_000,
            kept,
            stays,
            row: 2,
        }
    }

    #[test]
    fn what_was_seen_becomes_a_request_and_its_plan_transfers() {
        let rows = [demand("dc", 5_000, 0, 4), demand("shop", 30_000, 2, 0)];
        let request = seen().request(&[lane("case")], &rows, 0).unwrap();
        let [center, shop] = request.items[0].nodes.as_slice() else { panic!("two nodes: {request:?}") };
        assert_eq!((center.on_hand, center.movable, center.in_transit), (48, 44, 0));
        assert_eq!((shop.on_hand, shop.movable, shop.in_transit), (3, 1, 12));
        assert_eq!((request.items[0].pack_units, request.items[0].grams_each), (6, 350));
        let plan = transfers::plan(&request).unwrap();
        let file = plan_file(&request, &plan, "PLAN-7".into(), 7);
        let [transfer] = file.transfers.as_slice() else { panic!("one lane: {file:?}") };
        assert_eq!(
            (transfer.transfer_id.as_str(), transfer.from.as_str(), transfer.to.as_str()),
            ("PLAN-7-1", "dc", "shop")
        );
        // Some 40 are wanted there: 15 are, and cases of 6 come.
        assert_eq!((transfer.lines[0].units, transfer.lines[0].proposal), (24, 1));
        assert!(transfer.lines[0].reason.starts_with("shop would have 39 instead of 15, "), "{:?}", transfer.lines[0]);
        assert!(file.bound_micro <= file.cost_micro && file.cost_micro < file.before_micro);
    }

    #[test]
    fn rules_of_the_command_line_are_kept() {
        let rows = [demand("dc", 5_000, 0, 0), demand("shop", 30_000, 0, 0)];
        let request = seen().request(&[lane("")], &rows, 7).unwrap();
        assert_eq!(transfers::plan(&request).unwrap().proposals, [], "the shop sent mugs back three days ago");
        let other = FileLane { from: "shop".into(), to: "dc".into(), ..lane("pallet") };
        let refused = seen().request(&[lane("case"), other], &rows, 0).unwrap_err();
        assert!(refused.to_string().contains("different packs"), "{refused}");
        assert_eq!(major(-1_234_567), "-1.23");
        assert_eq!((major(5_000), major(-4_999)), ("0.01".to_owned(), "0.00".to_owned()));
    }

    #[test]
    fn only_plain_new_units_are_planned() {
        let plain = key("MUG");
        let of_other = wire::StockKey { owner: "ACME".into(), ..plain.clone() };
        let used = wire::StockKey { grade: wire::Grade::Refurbished.into(), ..plain.clone() };
        let new = wire::StockKey { grade: wire::Grade::New.into(), ..plain.clone() };
        assert_eq!([plain, new, of_other, used].map(|key| is_plain(&key)), [true, true, false, false]);
    }
}

//! `purchase import`: creates the purchase orders of a table.

use std::path::PathBuf;

use futures::{StreamExt, TryStreamExt, stream};
use stockmesh_imports::pipeline::{Booking, Import, Importer, Plan, TableFlags, element_of};
use stockmesh_proto::coordinator::v1::supply_service_client::SupplyServiceClient;
use stockmesh_proto::coordinator::v1::{CreatePurchaseOrderRequest, PurchaseOrder, PurchaseOrderProblem};
use stockmesh_service::request::new_request_id;
use stockmesh_sheets::Sheet;
use stockmesh_sheets::purchases::{self, HEADER, Joined, PurchaseRow};
use stockmesh_tables::Fault;
use stockmesh_types::{Currency, Reason};

use super::lookup::CALLS;
use super::{Asking, CliError, call};

/// Shown in the command's help.
pub(super) const COLUMNS: &str = "COLUMNS, one row for each line of a purchase order:
  purchase_order, supplier, node, expected_date, item, units
  currency            GBP when the column is missing or empty
  line                number within the order; empty: the next one
  cost                cost of the whole line in major units, tax excluded; or unit_cost. Empty: not known yet
  line_expected_date  where the line arrives on another day than the order
  owner               owner of the goods, where that is not this company
Rows of one purchase order name the same supplier, node, currency and expected_date.
Usual headings such as PO number, Site and SKU are recognised. Other columns are refused.

EXAMPLE:
  purchase_order,supplier,node,expected_date,item,units,cost
  PO-17,S-1,dc-1,2026-12-01,MUG-1,480,960.00
  PO-17,S-1,dc-1,2026-12-01,LAMP-1,24,216.00";

#[derive(clap::Args, Debug)]
pub(super) struct ImportArgs {
    /// File, one row for each line
    file: PathBuf,
    /// Change nothing: count new orders, and list all faults
    #[arg(long)]
    dry_run: bool,
    /// Leave existing purchase orders as they are, instead of refusing them
    #[arg(long)]
    skip_existing: bool,
    #[command(flatten)]
    table: TableFlags,
}

struct Purchases<'a> {
    asking: &'a Asking,
    skip_existing: bool,
}

impl Purchases<'_> {
    async fn create(&self, order: PurchaseOrder, validate_only: bool) -> Result<Vec<PurchaseOrderProblem>, CliError> {
        let (request_id, purchase_order) = (new_request_id(), Some(order));
        let request = CreatePurchaseOrderRequest { request_id, purchase_order, validate_only, ..Default::default() };
        Ok(call!(self.asking, SupplyServiceClient, create_purchase_order, request)?.problems)
    }
}

impl Importer for Purchases<'_> {
    type Row = PurchaseRow;
    type Request = PurchaseOrder;
    const UNIT: &'static str = "purchase orders";
    const IN_FLIGHT: usize = CALLS;
    const RESUME: &'static str = "--skip-existing";

    async fn check(&self, sheet: &Sheet<PurchaseRow>) -> Result<(Plan<PurchaseOrder>, Vec<Fault>), CliError> {
        let orders = purchases::join(sheet.rows.iter().map(|(line, row)| (*line, row)));
        let checked = stream::iter(&orders).map(|joined| self.create(joined.order.clone(), true)).buffered(CALLS);
        let problems: Vec<_> = checked.try_collect().await?;
        let (mut new, mut unchanged, mut faults) = (Vec::new(), 0, Vec::new());
        for (Joined { order, places, conflicts }, problems) in orders.into_iter().zip(problems) {
            let conflict = format!("{} has another {HEADER} on line {}", order.purchase_order_id, places[0]);
            faults.extend(conflicts.into_iter().map(|line| Fault::line(line, &conflict)));
            if self.skip_existing && problems.iter().any(|problem| problem.reason == Reason::DocumentIdReused.code()) {
                unchanged += 1;
                continue;
            }
            for PurchaseOrderProblem { reason, field, message } in problems {
                let line = element_of(&field, "lines").and_then(|(at, _)| places.get(at)).unwrap_or(&places[0]);
                faults.push(Fault::line(*line, format!("{message} [{reason}]")));
            }
            new.push((1, order));
        }
        Ok((Plan { unchanged, ..Plan::new(vec![new]) }, faults))
    }

    async fn book(&self, order: PurchaseOrder) -> Result<Booking, CliError> {
        self.create(order, false).await.map(|_| Booking::Done)
    }
}

pub(super) async fn import(asking: &Asking, args: &ImportArgs) -> Result<(), CliError> {
    let import = Import { path: &args.file, flags: &args.table, dry_run: args.dry_run, output: asking.output };
    let currency = Currency::new("GBP")?;
    let sheet = import.read(|opened, options| {
        purchases::read(opened, &options, currency, |site| Ok(site.to_lowercase()))?.without_unread_columns()
    })?;
    import.run(&Purchases { asking, skip_existing: args.skip_existing }, sheet).await
}

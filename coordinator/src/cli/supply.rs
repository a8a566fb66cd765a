//! `purchase create`, `purchase import` and `purchase amend`.

use stockmesh_proto::coordinator::v1::supply_service_client::SupplyServiceClient;
use stockmesh_proto::coordinator::v1::{
    AmendPurchaseOrderRequest, CreatePurchaseOrderRequest, GetPurchaseOrderRequest, PurchaseOrder, PurchaseOrderLine,
};
use stockmesh_service::line_amount::{LineAmounts, Per};
use stockmesh_types::Currency;

use super::documents::{Line, RequestId, line_of};
use super::order_file::key;
use super::{Asking, CliError, call, purchase_file};

#[derive(clap::Subcommand, Debug)]
#[command(after_long_help = "EXAMPLES:
  stockmesh-coordinator purchase create PO-17 --supplier S-1 --node dc-1 --expected 2026-12-01 --line MUG-1=480@2.00/each
  stockmesh-coordinator purchase import orders.csv --dry-run
  stockmesh-coordinator purchase amend PO-17 --expected 2026-12-08
  stockmesh-coordinator purchase amend PO-17 --line 1:MUG-1=240@480.00/total
  stockmesh-coordinator purchase notice PO-17 ASN-9 --expected 2026-12-07 --carrier DPD")]
pub(super) enum PurchaseCommand {
    /// Order goods from a supplier; waiting orders claim them at once
    Create {
        /// Id of the purchase order
        id: String,
        /// Supplier, by an opaque reference
        #[arg(long)]
        supplier: String,
        /// Node that receives the goods
        #[arg(long)]
        node: String,
        /// Day on which they should arrive, like 2026-12-01
        #[arg(long, value_name = "DATE")]
        expected: String,
        /// Currency of costs
        #[arg(long, default_value = "GBP")]
        currency: String,
        /// ITEM=UNITS@COST/each or ITEM=UNITS@COST/total, in major units; a bare COST is the total. A NUMBER: prefix sets the line number
        #[arg(long = "line", required = true, value_name = "[N:]ITEM=UNITS[@COST/each]")]
        lines: Vec<String>,
        #[command(flatten)]
        request: RequestId,
    },
    /// Create purchase orders from a table (CSV or .xlsx), or list all its problems
    #[command(after_long_help = purchase_file::COLUMNS)]
    Import(purchase_file::ImportArgs),
    /// Change the expected day or lines of an open purchase order; a line with 0 units is removed
    Amend {
        /// Purchase order
        id: String,
        /// New expected day of the whole order
        #[arg(long, value_name = "DATE", default_value = "", hide_default_value = true)]
        expected: String,
        /// Changed or new lines: N:ITEM=UNITS@COST/each or N:ITEM=UNITS@COST/total; a bare COST is the total
        #[arg(long = "line", value_name = "N:ITEM=UNITS[@COST/each]")]
        lines: Vec<String>,
        /// Refuse if the order changed since this revision; 0: any revision
        #[arg(long, default_value_t = 0, hide_default_value = true)]
        revision: u64,
        #[command(flatten)]
        request: RequestId,
    },
}

fn purchase_lines(asking: &Asking, texts: &[String], currency: &str) -> Result<Vec<PurchaseOrderLine>, CliError> {
    let line = |(n, text): (usize, &String)| {
        let Line { line, item, quantity, amount } = line_of(text, n)?;
        let cost_minor = amount.map_or(Ok(0), |amount| {
            let currency = Currency::entered(currency).map_err(CliError::usage)?;
            let amounts = LineAmounts { currency, bare: Per::Line, output: asking.output };
            amounts.total_minor(&item, quantity, &amount).map_err(CliError::Usage)
        })?;
        Ok(PurchaseOrderLine { line, stock_key: Some(key(&item)), quantity, cost_minor, ..Default::default() })
    };
    texts.iter().enumerate().map(line).collect()
}

pub(super) async fn run_purchase(asking: &Asking, command: PurchaseCommand) -> Result<(), CliError> {
    let order = match command {
        PurchaseCommand::Create { id, supplier, node, expected, currency, lines, request } => {
            let lines = purchase_lines(asking, &lines, &currency)?;
            let order = PurchaseOrder {
                purchase_order_id: id,
                supplier,
                node,
                currency_code: currency,
                expected_date: expected,
                lines,
                ..PurchaseOrder::default()
            };
            let request_id = request.id();
            let message = CreatePurchaseOrderRequest { request_id, purchase_order: Some(order), ..Default::default() };
            call!(asking, SupplyServiceClient, create_purchase_order, message)?.purchase_order
        }
        PurchaseCommand::Import(args) => return purchase_file::import(asking, &args).await,
        PurchaseCommand::Amend { id, expected, lines, revision, request } => {
            let currency = get(asking, &id).await?.currency_code;
            let message = AmendPurchaseOrderRequest {
                request_id: request.id(),
                purchase_order_id: id,
                revision,
                expected_date: expected,
                lines: purchase_lines(asking, &lines, &currency)?,
                desk_signature: Vec::new(),
            };
            call!(asking, SupplyServiceClient, amend_purchase_order, message)?.purchase_order
        }
    };
    asking.show("purchase order", &order.unwrap_or_default())
}

async fn get(asking: &Asking, id: &str) -> Result<PurchaseOrder, CliError> {
    let message = GetPurchaseOrderRequest { purchase_order_id: id.to_owned() };
    let response = call!(asking, SupplyServiceClient, get_purchase_order, message)?;
    Ok(response.purchase_order.unwrap_or_default())
}

//! `purchase …`, `supply …`, `capacity …`.

use serde_json::{Value, json};
use stockmesh_proto::coordinator::v1::supply_service_client::SupplyServiceClient;
use stockmesh_proto::coordinator::v1::{
    AmendPurchaseOrderRequest, ClosePurchaseOrderRequest, CreatePurchaseOrderRequest, GetPurchaseOrderRequest,
    GetSupplyRequest, ListCapacitiesRequest, ListPurchaseOrdersRequest, NodeCapacity, PurchaseOrder, PurchaseOrderLine,
    PurchaseOrderState, RecordShipNoticeRequest,
};
use stockmesh_proto::feed::v1::{NoticePackage, PackageLine, ShipNotice};
use stockmesh_service::line_amount::{LineAmounts, Per, unit_price};
use stockmesh_service::output::{Table, print};
use stockmesh_types::{Currency, Money};

use super::documents::{Line, RequestId, gather, line_of, number, word};
use super::json::{stock_key, stock_key_text};
use super::order_file::key;
use super::{Asking, CliError, call, purchase_file};

const STATE: &str = "PURCHASE_ORDER_STATE_";

#[derive(clap::Subcommand, Debug)]
#[command(after_long_help = "EXAMPLES:
  stockmesh-coordinator purchase create PO-17 --supplier S-1 --node dc-1 --expected 2026-12-01 --line MUG-1=480@2.00/each
  stockmesh-coordinator purchase import orders.csv --dry-run
  stockmesh-coordinator purchase amend PO-17 --expected 2026-12-08
  stockmesh-coordinator purchase amend PO-17 --line 1:MUG-1=240@480.00/total
  stockmesh-coordinator purchase notice PO-17 ASN-9 --expected 2026-12-07 --carrier DPD
  stockmesh-coordinator purchase close PO-17")]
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
    Import {
        /// File, one row for each line
        file: std::path::PathBuf,
        /// Change nothing: list new orders and all faults
        #[arg(long)]
        dry_run: bool,
        /// Skip existing purchase orders instead of refusing the file
        #[arg(long)]
        skip_existing: bool,
    },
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
    /// Close a purchase order to further deliveries; order lines that wait for it get another promise
    Close {
        /// Purchase order
        id: String,
        /// Cancel the order; refused if any goods have arrived
        #[arg(long)]
        cancel: bool,
        #[command(flatten)]
        request: RequestId,
    },
    /// Record a supplier's advance ship notice; repeating a number replaces that notice
    Notice {
        /// Purchase order
        id: String,
        /// The supplier's number of the notice
        notice: String,
        /// Expected day of arrival; applies to the named lines, or to the whole order if no line is named
        #[arg(long, value_name = "DATE", default_value = "", hide_default_value = true)]
        expected: String,
        /// Carrier
        #[arg(long, default_value = "", hide_default_value = true)]
        carrier: String,
        /// Tracking number
        #[arg(long, default_value = "", hide_default_value = true)]
        tracking: String,
        /// LINE=UNITS in one package; repeat it
        #[arg(long = "part", value_name = "LINE=UNITS")]
        parts: Vec<String>,
        #[command(flatten)]
        request: RequestId,
    },
    /// Look one up
    Get {
        /// Purchase order
        id: String,
    },
    /// List purchase orders, oldest first
    List {
        /// Only in this state: open, partially-received, received, closed, cancelled
        #[arg(long, default_value = "", hide_default_value = true)]
        state: String,
        /// Only for this node
        #[arg(long, default_value = "", hide_default_value = true)]
        node: String,
        /// Only overdue orders
        #[arg(long)]
        late: bool,
        /// At most this many
        #[arg(long, default_value_t = 1_000)]
        limit: usize,
    },
}

#[derive(clap::Subcommand, Debug)]
pub(super) enum SupplyCommand {
    /// Expected units of an item, their dates, and the orders that claim them
    Get {
        /// Item
        item: String,
    },
}

#[derive(clap::Subcommand, Debug)]
pub(super) enum CapacityCommand {
    /// Labour that nodes reported, by node and day
    List {
        /// Only this node
        #[arg(long, default_value = "", hide_default_value = true)]
        node: String,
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

fn part_of(text: &str) -> Result<PackageLine, CliError> {
    let wrong = || CliError::usage(format!("part {text:?} is not of the form LINE=UNITS, like 1=24"));
    let (line, units) = text.split_once('=').ok_or_else(wrong)?;
    let (line, quantity) = (line.parse().map_err(|_| wrong())?, units.parse().map_err(|_| wrong())?);
    Ok(PackageLine { line, quantity, ..PackageLine::default() })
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
        PurchaseCommand::Import { file, dry_run, skip_existing } => {
            return purchase_file::import(asking, &file, dry_run, skip_existing).await;
        }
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
        PurchaseCommand::Close { id, cancel, request } => {
            let message = ClosePurchaseOrderRequest { request_id: request.id(), purchase_order_id: id, cancel };
            call!(asking, SupplyServiceClient, close_purchase_order, message)?.purchase_order
        }
        PurchaseCommand::Notice { id, notice, expected, carrier, tracking, parts, request } => {
            let lines = parts.iter().map(|part| part_of(part)).collect::<Result<Vec<_>, _>>()?;
            let package = NoticePackage { package_id: String::new(), lines };
            let packages = if parts.is_empty() { Vec::new() } else { vec![package] };
            let notice = ShipNotice { notice_id: notice, carrier, tracking, expected_date: expected, packages };
            let message =
                RecordShipNoticeRequest { request_id: request.id(), purchase_order_id: id, notice: Some(notice) };
            call!(asking, SupplyServiceClient, record_ship_notice, message)?.purchase_order
        }
        PurchaseCommand::Get { id } => Some(get(asking, &id).await?),
        PurchaseCommand::List { state, node, late, limit } => {
            let state = number::<PurchaseOrderState>(&state, STATE, PurchaseOrderState::from_str_name)?;
            let orders = gather(limit, async |page_size, page_token| {
                let request = ListPurchaseOrdersRequest { page_size, page_token, state, node: node.clone(), late };
                let response = call!(asking, SupplyServiceClient, list_purchase_orders, request)?;
                Ok((response.purchase_orders, response.next_page_token))
            })
            .await?;
            let mut table = Table::new(&[
                "purchase order",
                "supplier",
                "node",
                "expected",
                "state",
                "units",
                "received",
                "claimed",
            ]);
            for order in &orders {
                let sum = |of: fn(&PurchaseOrderLine) -> i64| order.lines.iter().map(of).sum::<i64>().to_string();
                table.push(vec![
                    order.purchase_order_id.clone(),
                    order.supplier.clone(),
                    order.node.clone(),
                    order.expected_date.clone(),
                    state_text(order),
                    sum(|line| line.quantity),
                    sum(|line| line.received),
                    sum(|line| line.claimed),
                ]);
            }
            print(asking.output, &table, &orders.iter().map(order_json).collect());
            return Ok(());
        }
    };
    let order = order.unwrap_or_default();
    let mut table = Table::new(&[
        "line",
        "item",
        "units",
        "received",
        "claimed",
        "cost (minor)",
        "expected",
        "unit cost",
        "line total",
    ]);
    for line in &order.lines {
        let expected = if line.expected_date.is_empty() { &order.expected_date } else { &line.expected_date };
        let total = Currency::new(&order.currency_code).ok().map(|currency| Money { currency, minor: line.cost_minor });
        table.push(vec![
            line.line.to_string(),
            line.stock_key.as_ref().map_or_else(String::new, stock_key_text),
            line.quantity.to_string(),
            line.received.to_string(),
            line.claimed.to_string(),
            line.cost_minor.to_string(),
            expected.clone(),
            total.map_or_else(String::new, |total| unit_price(total, line.quantity)),
            total.map_or_else(String::new, |total| total.to_string()),
        ]);
    }
    let title = vec![
        order.purchase_order_id.clone(),
        state_text(&order),
        format!("from {}", order.supplier),
        format!("to {}", order.node),
        format!("revision {}", order.revision),
        String::new(),
        String::new(),
        String::new(),
        String::new(),
    ];
    table.push(title);
    print(asking.output, &table, &order_json(&order));
    Ok(())
}

async fn get(asking: &Asking, id: &str) -> Result<PurchaseOrder, CliError> {
    let message = GetPurchaseOrderRequest { purchase_order_id: id.to_owned() };
    let response = call!(asking, SupplyServiceClient, get_purchase_order, message)?;
    Ok(response.purchase_order.unwrap_or_default())
}

fn state_text(order: &PurchaseOrder) -> String {
    let state = word(order.state().as_str_name(), STATE);
    if order.late && order.closed_time_ms == 0 { format!("{state}, late") } else { state }
}

fn order_json(order: &PurchaseOrder) -> Value {
    json!({
        "purchase_order_id": order.purchase_order_id,
        "supplier": order.supplier,
        "node": order.node,
        "currency_code": order.currency_code,
        "expected_date": order.expected_date,
        "revision": order.revision,
        "state": word(order.state().as_str_name(), STATE),
        "late": order.late,
        "created_time_ms": order.created_time_ms,
        "closed_time_ms": order.closed_time_ms,
        "lines": order.lines.iter().map(|line| json!({
            "line": line.line,
            "stock_key": line.stock_key.as_ref().map(stock_key),
            "quantity": line.quantity,
            "cost_minor": line.cost_minor,
            "expected_date": line.expected_date,
            "received": line.received,
            "claimed": line.claimed,
        })).collect::<Vec<_>>(),
        "notices": order.notices.iter().map(|notice| json!({
            "notice_id": notice.notice_id,
            "carrier": notice.carrier,
            "tracking": notice.tracking,
            "expected_date": notice.expected_date,
            "packages": notice.packages.len(),
        })).collect::<Vec<_>>(),
    })
}

pub(super) async fn run_supply(asking: &Asking, command: SupplyCommand) -> Result<(), CliError> {
    let SupplyCommand::Get { item } = command;
    let response = call!(asking, SupplyServiceClient, get_supply, GetSupplyRequest { stock_key: Some(key(&item)) })?;
    let mut table = Table::new(&["expected", "node", "from", "line", "units", "claimed"]);
    for supply in &response.supplies {
        table.push(vec![
            if supply.expected_date.is_empty() { "not known".to_owned() } else { supply.expected_date.clone() },
            supply.node.clone(),
            supply.inbound_id.clone(),
            supply.line.to_string(),
            supply.quantity.to_string(),
            supply.claimed.to_string(),
        ]);
    }
    table.push(vec![
        "to order".to_owned(),
        String::new(),
        String::new(),
        String::new(),
        response.available_to_order.to_string(),
        format!("{} wait", response.backordered),
    ]);
    let supplies = response.supplies.iter().map(|supply| {
        json!({
            "inbound_id": supply.inbound_id,
            "line": supply.line,
            "node": supply.node,
            "expected_date": supply.expected_date,
            "quantity": supply.quantity,
            "claimed": supply.claimed,
        })
    });
    let all = json!({
        "supplies": supplies.collect::<Vec<_>>(),
        "backordered": response.backordered,
        "available_to_order": response.available_to_order,
    });
    print(asking.output, &table, &all);
    Ok(())
}

pub(super) async fn run_capacity(asking: &Asking, command: CapacityCommand) -> Result<(), CliError> {
    let CapacityCommand::List { node } = command;
    let capacities: Vec<NodeCapacity> = gather(usize::MAX, async |page_size, page_token| {
        let request = ListCapacitiesRequest { page_size, page_token, node: node.clone() };
        let response = call!(asking, SupplyServiceClient, list_capacities, request)?;
        Ok((response.capacities, response.next_page_token))
    })
    .await?;
    let mut table = Table::new(&["node", "day", "units a day", "planned", "hours"]);
    for day in &capacities {
        table.push(vec![
            day.node.clone(),
            day.date.clone(),
            day.capacity_units.to_string(),
            day.planned_units.to_string(),
            day.hours.len().to_string(),
        ]);
    }
    let all = capacities.iter().map(|day| {
        json!({
            "node": day.node,
            "date": day.date,
            "capacity_units": day.capacity_units,
            "planned_units": day.planned_units,
            "hours": day.hours.iter().map(|hour| json!({
                "hour": hour.hour,
                "capacity_units": hour.capacity_units,
                "planned_units": hour.planned_units,
            })).collect::<Vec<_>>(),
        })
    });
    print(asking.output, &table, &all.collect());
    Ok(())
}

//! Purchase orders from a table: one row for each line. All errors are listed before anything is created.

use std::collections::BTreeMap;
use std::path::Path;

use futures::{StreamExt, TryStreamExt, stream};
use serde_json::json;
use stockmesh_proto::coordinator::v1::supply_service_client::SupplyServiceClient;
use stockmesh_proto::coordinator::v1::{CreatePurchaseOrderRequest, PurchaseOrder, PurchaseOrderLine};
use stockmesh_service::output::{Table, print};
use stockmesh_service::request::new_request_id;
use stockmesh_service::{files, hint};
use stockmesh_tables::{Columns, Fault, Row, Table as Rows};
use stockmesh_types::Currency;

use super::lookup::CALLS;
use super::order_file::key;
use super::{Asking, CliError, call};

/// Shown in the command's help.
pub(super) const COLUMNS: &str = "COLUMNS, one row for each line of a purchase order:
  purchase_order, supplier, node, expected_date, item, units
  currency            GBP when the column is missing or empty
  line                number within the order; empty: the next one
  cost                cost of the whole line in major units, tax excluded; empty: not known yet
  line_expected_date  where the line arrives on another day than the order
  owner               owner of the goods, where that is not this company
Rows of one purchase order name the same supplier, node, currency and expected_date.

EXAMPLE:
  purchase_order,supplier,node,expected_date,item,units,cost
  PO-17,S-1,dc-1,2026-12-01,MUG-1,480,960.00
  PO-17,S-1,dc-1,2026-12-01,LAMP-1,24,216.00

A file may be imported again with --skip-existing: purchase orders that exist stay as they are.";

/// The service's answer for an order that exists.
const EXISTS: &str = "DOCUMENT_ID_REUSED";

const FILE: Columns = Columns {
    needed: &["purchase_order", "supplier", "node", "expected_date", "item", "units"],
    optional: &["currency", "line", "cost", "line_expected_date", "owner"],
    numbers: &["units", "cost"],
    dates: &["expected_date", "line_expected_date"],
};

/// Currency of a row that names none.
const USUAL: &str = "GBP";

/// A problem and its location. Rows are numbered as an editor shows them.
#[derive(Debug, PartialEq, Eq)]
struct Problem {
    row: u64,
    purchase_order: String,
    reason: String,
    message: String,
}

/// A purchase order from the file, with the row number of each line.
#[derive(Clone, Debug, Default, PartialEq)]
struct Read {
    order: PurchaseOrder,
    rows: Vec<u64>,
    /// Highest line number.
    last: u32,
}

/// Reads a row's purchase order and line.
fn line_of(row: &Row<'_>) -> (PurchaseOrder, PurchaseOrderLine) {
    let day = |column| row.day(column).map(|day| day.to_string());
    // A code that is no currency is noted, and the amount read by the usual one.
    let currency = row.currency("currency").or_else(|| Currency::new(USUAL).ok());
    let mut stock_key = key(&row.must("item", row.code("item")));
    stock_key.owner = row.text("owner");
    let cost_minor = currency.and_then(|currency| row.amount("cost", currency)).unwrap_or_default();
    if cost_minor < 0 {
        row.wrong("cost", "it is below 0");
    }
    let order = PurchaseOrder {
        purchase_order_id: row.must("purchase_order", row.code("purchase_order")),
        supplier: row.must("supplier", row.code("supplier")),
        node: row.must("node", row.node("node")),
        currency_code: currency.map_or_else(|| USUAL.to_owned(), |currency| currency.code().to_owned()),
        expected_date: row.must("expected_date", day("expected_date")),
        ..PurchaseOrder::default()
    };
    let line = PurchaseOrderLine {
        line: row.count("line").unwrap_or_default(),
        stock_key: Some(stock_key),
        quantity: row.must("units", row.whole("units")),
        cost_minor,
        expected_date: day("line_expected_date").unwrap_or_default(),
        ..PurchaseOrderLine::default()
    };
    (order, line)
}

fn read(table: &Rows) -> (Vec<Read>, Vec<Problem>) {
    let (mut orders, mut places) = (Vec::<Read>::new(), BTreeMap::<String, usize>::new());
    let (rows, faults) = table.sorted(|row| {
        let (given, line) = line_of(row);
        let place = places.get(&given.purchase_order_id).copied();
        if let Some(Read { order, .. }) = place.map(|place| &orders[place]) {
            let same = [
                ("supplier", &order.supplier, &given.supplier),
                ("node", &order.node, &given.node),
                ("currency", &order.currency_code, &given.currency_code),
                ("expected_date", &order.expected_date, &given.expected_date),
            ];
            // An empty value is a fault of its own row.
            let both = same.into_iter().filter(|(_, first, this)| !first.is_empty() && !this.is_empty());
            for (column, first, this) in both.filter(|(_, first, this)| first != this) {
                row.wrong(
                    column,
                    format!("it is {this:?}, and {first:?} in the first row of {}", given.purchase_order_id),
                );
            }
        }
        let place = place.unwrap_or_else(|| {
            places.insert(given.purchase_order_id.clone(), orders.len());
            orders.push(Read { order: given, ..Read::default() });
            orders.len() - 1
        });
        (place, line)
    });
    for (at, (place, mut line)) in rows {
        let Read { order, rows, last } = &mut orders[place];
        if line.line == 0 {
            line.line = last.saturating_add(1);
        }
        *last = line.line.max(*last);
        order.lines.push(line);
        rows.push(at);
    }
    orders.retain(|read| !read.rows.is_empty());
    let problem = |fault: Fault| Problem {
        row: fault.line,
        purchase_order: String::new(),
        reason: "INVALID_ROW".to_owned(),
        message: fault.told(),
    };
    (orders, faults.into_iter().map(problem).collect())
}

/// The line index in a field path such as `purchase_order.lines[2].quantity`.
fn line_named(field: &str) -> Option<usize> {
    let (_, rest) = field.split_once("lines[")?;
    rest.split_once(']')?.0.parse().ok()
}

async fn check(asking: &Asking, read: &Read) -> Result<(Vec<Problem>, bool), CliError> {
    let order = Some(read.order.clone());
    let request = CreatePurchaseOrderRequest { purchase_order: order, validate_only: true, ..Default::default() };
    let response = call!(asking, SupplyServiceClient, create_purchase_order, request)?;
    let exists = response.problems.iter().any(|problem| problem.reason == EXISTS);
    let problems = response.problems.into_iter().map(|problem| Problem {
        row: line_named(&problem.field).and_then(|n| read.rows.get(n)).or(read.rows.first()).copied().unwrap_or(0),
        purchase_order: read.order.purchase_order_id.clone(),
        reason: problem.reason,
        message: problem.message,
    });
    Ok((problems.collect(), exists))
}

async fn create(asking: &Asking, order: &PurchaseOrder) -> Result<(), CliError> {
    let purchase_order = Some(order.clone());
    let request = CreatePurchaseOrderRequest { request_id: new_request_id(), purchase_order, ..Default::default() };
    call!(asking, SupplyServiceClient, create_purchase_order, request)?;
    Ok(())
}

pub(super) async fn import(asking: &Asking, path: &Path, dry_run: bool, skip: bool) -> Result<(), CliError> {
    let name = path.display().to_string();
    let (orders, mut problems) = read(&files::table(path, &FILE)?);
    let (mut wanted, mut existing) = (Vec::new(), 0usize);
    let checked = stream::iter(&orders).map(|read| check(asking, read)).buffered(CALLS);
    let checked: Vec<_> = checked.try_collect().await?;
    for (read, (found, exists)) in orders.into_iter().zip(checked) {
        if exists && skip {
            existing += 1;
            continue;
        }
        problems.extend(found);
        wanted.push(read.order);
    }
    problems.sort_by_key(|problem| problem.row);
    let lines: usize = wanted.iter().map(|order| order.lines.len()).sum();
    let mut created = 0usize;
    if problems.is_empty() && !dry_run {
        let mut done = stream::iter(&wanted).map(|order| create(asking, order)).buffer_unordered(CALLS);
        while let Some(one) = done.next().await {
            if let Err(error) = one {
                hint!(
                    "{created} of {} purchase orders were created: --skip-existing goes on with the others",
                    wanted.len()
                );
                return Err(error);
            }
            created += 1;
        }
    }
    let mut table = Table::new(&["row", "purchase order", "what"]);
    for Problem { row, purchase_order, reason, message } in &problems {
        table.push(vec![row.to_string(), purchase_order.clone(), format!("{message} [{reason}]")]);
    }
    if problems.is_empty() {
        let verb = if dry_run { "would be created" } else { "created" };
        let count = wanted.len();
        table.push(vec![String::new(), format!("{count} purchase orders"), format!("{lines} lines {verb}")]);
    }
    if existing > 0 {
        table.push(vec![String::new(), format!("{existing} purchase orders"), "exist, and stay as they are".into()]);
    }
    let wrong = problems.iter().map(|problem| {
        json!({
            "row": problem.row,
            "purchase_order": problem.purchase_order,
            "reason": problem.reason,
            "message": problem.message,
        })
    });
    let all = json!({
        "dry_run": dry_run,
        "purchase_orders": wanted.len(),
        "lines": lines,
        "created": created,
        "existing": existing,
        "problems": wrong.collect::<Vec<_>>(),
    });
    print(asking.output, &table, &all);
    if problems.is_empty() {
        return Ok(());
    }
    Err(CliError::Usage(format!("{} problems in {name}: nothing was created", problems.len())))
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEADING: &str = "purchase_order,supplier,node,expected_date,item,units,cost,line";

    #[test]
    fn rows_become_purchase_orders() {
        let text = format!(
            "{HEADING}\nPO-1,S,dc-1,2026-12-01,MUG,480,960.00,\nPO-2,S,dc-1,2026-12-01,MUG,1,,\n\
             PO-1,S,dc-1,2026-12-01,LAMP,24,216.5,7\nPO-1,S,dc-1,2026-12-01,CUP,2,1,\n"
        );
        let (orders, problems) = read(&FILE.read(text.clone().into()).unwrap());
        assert_eq!(problems, []);
        let lines = |read: &Read| {
            let lines = read.order.lines.iter();
            lines.map(|line| (line.line, line.quantity, line.cost_minor)).collect::<Vec<_>>()
        };
        assert_eq!(lines(&orders[0]), [(1, 480, 96_000), (7, 24, 21_650), (8, 2, 100)]);
        assert_eq!((orders[0].rows.clone(), orders[1].rows.clone()), (vec![2, 4, 5], vec![3]));
        assert_eq!(lines(&orders[1]), [(1, 1, 0)]);
        let wares = |file: Vec<u8>| {
            let table = FILE.read(file).map_err(|faults| faults.to_string())?;
            let orders = |row: &Row<'_>| line_of(row);
            table.rows(orders).map_err(|faults| faults.to_string())
        };
        assert!(stockmesh_tables::again::hold(&text, &FILE, wares) > 100);
        let grouped = include_bytes!("../../../lib/tables/samples/purchases-1,234.56.csv");
        let (orders, problems) = read(&FILE.read(grouped.to_vec()).unwrap());
        assert_eq!((lines(&orders[0]), problems), (vec![(1, 10, 123_456)], vec![]));
    }

    #[test]
    fn every_bad_row_is_named() {
        let text = format!(
            "{HEADING}\nPO-1,S,dc-1,2026-12-01,MUG,many,1,\nPO-1,S,dc-1,2026-12-01,MUG,1,1.234,\n\
             PO-1,T,dc-2,2026-12-01,MUG,1,1,\nPO-1,S,dc-1\n"
        );
        let (_, problems) = read(&FILE.read(text.into()).unwrap());
        let told: Vec<(u64, &str)> = problems
            .iter()
            .map(|problem| (problem.row, problem.message.split_once(':').map_or("", |(column, _)| column)))
            .collect();
        assert_eq!(told, [(2, "units"), (3, "cost"), (4, "supplier"), (4, "node"), (5, "")]);
        assert_eq!(line_named("purchase_order.lines[12].quantity"), Some(12));
        assert_eq!(line_named("purchase_order.supplier"), None);
    }
}

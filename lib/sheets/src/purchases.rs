//! Reads purchase orders, one row for each line.

use std::collections::BTreeMap;

use stockmesh_proto::common::v1::StockKey;
use stockmesh_proto::coordinator::v1::{PurchaseOrder, PurchaseOrderLine};
use stockmesh_tables::{Faults, Opened, Row, Schema};
use stockmesh_types::{Currency, OrderId, PartyId};

use crate::fields::PURCHASE_ORDERS;
use crate::stock::cost_minor;
use crate::{Options, Sheet};

/// The fields that the rows of one order must agree on, for messages.
pub const HEADER: &str = "supplier, site, day or currency";

/// The values of a row.
#[derive(Clone, Debug, PartialEq)]
pub struct PurchaseRow {
    /// The order, without lines.
    pub order: PurchaseOrder,
    /// Its number is 0 unless the file has one.
    pub line: PurchaseOrderLine,
}

/// An order with the places of its rows, which are in the order of its lines.
pub struct Joined<P> {
    /// The order, with the header of its first row.
    pub order: PurchaseOrder,
    /// Never empty.
    pub places: Vec<P>,
    /// Rows with another [`HEADER`] than the first.
    pub conflicts: Vec<P>,
}

/// Reads a table of purchase orders. `currency` is that of rows that name none, and `node_of` finds a site by its name.
///
/// # Errors
/// The file holds no such table.
pub fn read(
    opened: Opened,
    options: &Options,
    currency: Currency,
    node_of: impl Fn(&str) -> Result<String, String>,
) -> Result<Sheet<PurchaseRow>, Faults> {
    let matched = Schema::new(PURCHASE_ORDERS, &options.choices)?.ignoring(options.ignored).read(opened)?;
    let read = |row: &Row<'_>| {
        let (currency, quantity) =
            (row.currency("currency").unwrap_or(currency), row.must("units", row.whole("units")));
        let day = |field| row.day(field).map(|day| day.to_string());
        let site = Some(row.text("site")).filter(|site| !site.is_empty());
        let node = site.and_then(|site| node_of(&site).map_err(|why| row.wrong("site", why)).ok());
        let order = PurchaseOrder {
            purchase_order_id: options.code(row, "purchase_order", OrderId::check),
            supplier: options.code(row, "supplier", PartyId::check),
            node: row.must("site", node),
            currency_code: currency.code().to_owned(),
            expected_date: row.must("expected", day("expected")),
            ..PurchaseOrder::default()
        };
        let line = PurchaseOrderLine {
            line: row.count("line").unwrap_or_default(),
            stock_key: Some(StockKey { item: options.item(row), owner: row.text("owner"), ..StockKey::default() }),
            quantity,
            cost_minor: cost_minor(row, quantity, currency).unwrap_or_default(),
            expected_date: day("line_expected_date").unwrap_or_default(),
            ..PurchaseOrderLine::default()
        };
        PurchaseRow { order, line }
    };
    Ok(Sheet::grouped(matched, "purchase_order", read))
}

/// Joins rows into orders, in the order of their first rows. A line without a number follows the highest one before it.
pub fn join<'a, P: Copy>(rows: impl IntoIterator<Item = (P, &'a PurchaseRow)>) -> Vec<Joined<P>> {
    let (mut orders, mut seen) = (Vec::new(), BTreeMap::new());
    for (place, PurchaseRow { order, line }) in rows {
        let (at, first, highest) = seen.entry(&order.purchase_order_id).or_insert_with(|| {
            orders.push(Joined { order: order.clone(), places: Vec::new(), conflicts: Vec::new() });
            (orders.len() - 1, order, 0_u32)
        });
        let (joined, number) = (&mut orders[*at], if line.line == 0 { highest.saturating_add(1) } else { line.line });
        *highest = number.max(*highest);
        joined.order.lines.push(PurchaseOrderLine { line: number, ..line.clone() });
        joined.places.push(place);
        joined.conflicts.extend((*first != order).then_some(place));
    }
    orders
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEADING: &str = "purchase_order,supplier,node,expected_date,item,units,cost,line";

    fn sheet(file: impl Into<Vec<u8>>) -> Sheet<PurchaseRow> {
        let (opened, gbp) = (Opened::read(file.into()).unwrap(), Currency::new("GBP").unwrap());
        read(opened, &Options::default(), gbp, |site| Ok(site.to_owned())).unwrap()
    }

    #[test]
    fn rows_become_purchase_orders() {
        let read = sheet(format!(
            "{HEADING}\nPO-1,S,dc-1,2026-12-01,MUG,480,960.00,\nPO-2,S,dc-1,2026-12-01,MUG,1,,\n\
             PO-1,S,dc-1,2026-12-01,LAMP,24,216.5,7\nPO-1,T,dc-1,2026-12-01,CUP,2,1,\n"
        ));
        let [first, second] = &join(read.rows.iter().map(|(line, row)| (*line, row)))[..] else { panic!("{read:?}") };
        let lines = |of: &Joined<u64>| -> Vec<_> {
            of.order.lines.iter().map(|line| (line.line, line.quantity, line.cost_minor)).collect()
        };
        assert_eq!(
            (lines(first), lines(second)),
            (vec![(1, 480, 96_000), (7, 24, 21_650), (8, 2, 100)], vec![(1, 1, 0)])
        );
        assert_eq!((&first.places, &first.conflicts, &second.places), (&vec![2, 4, 5], &vec![5], &vec![3]));
        let grouped = sheet(*include_bytes!("../../tables/samples/purchases-1,234.56.csv"));
        assert_eq!(grouped.rows[0].1.line.cost_minor, 123_456);
    }

    #[test]
    fn an_order_with_an_unreadable_row_is_refused_whole() {
        let mut read = sheet(format!(
            "{HEADING}\nPO-1,S,dc-1,2026-12-01,MUG,many,1,\nPO-1,S,dc-1,2026-12-01,CUP,1,1,\n\
             PO-2,S,dc-1,2026-12-01,MUG,1,1,\nPO-2,S,dc-1\nPO-3,S,dc-1,2026-12-01,MUG,1,1.234,\nPO-4,S,dc-1,2026-12-01,MUG,1,1,\n"
        ));
        read.refuse_incomplete();
        let faults: Vec<_> = read.faults.iter().map(|fault| (fault.line, fault.column.as_str())).collect();
        assert_eq!((faults, read.rows.len()), (vec![(2, "units"), (3, ""), (4, ""), (5, ""), (6, "cost")], 1));
    }
}

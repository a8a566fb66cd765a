//! Handles documents with more lines than finance accepts at once. Rows that differ only in their amounts are summed,
//! or the document is submitted in parts.
//!
//! Parts are named after the document, and the last part has the document's own name.
//!
//! Must not know: the file or table that a document was read from.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_proto::feed::v1::{
    BankLine, BankStatementReceived, PayoutLine, PayoutLineKind, PayoutReceived, SupplierInvoiceLine,
};
use stockmesh_types::BusinessDate;
use stockmesh_types::limits::{INVOICE_LINES, PAYOUT_LINES, STATEMENT_LINES};

/// Name of part `n`, counted from 0. The last part has the document's own name.
#[must_use]
pub fn name(document: &str, n: usize, parts: usize) -> String {
    if n + 1 == parts { document.to_owned() } else { format!("{document}-{}", n + 1) }
}

/// Fits an invoice's lines into the limit. If there are too many, rows of the same order line and item are merged. Rows of expense accounts are
/// spread over the remaining lines: suppliers round tax per line, and an invoice with more lines is allowed a larger tax difference. Landed costs are
/// not merged.
#[must_use]
pub fn invoice(lines: Vec<SupplierInvoiceLine>) -> Vec<SupplierInvoiceLine> {
    if lines.len() <= INVOICE_LINES {
        return lines;
    }
    let is_expense = |line: &SupplierInvoiceLine| line.landed_cost.is_none() && line.stock_key.is_none();
    let accounts: BTreeSet<String> =
        lines.iter().filter(|line| is_expense(line)).map(|line| line.account.clone()).collect();
    let others = lines.iter().filter(|line| !is_expense(line)).count();
    let most = (INVOICE_LINES.saturating_sub(others) / accounts.len().max(1)).max(1);
    let (mut merged, mut places) = (Vec::<SupplierInvoiceLine>::new(), BTreeMap::new());
    let mut seen: BTreeMap<String, usize> = BTreeMap::new();
    for line in lines {
        if line.landed_cost.is_some() {
            merged.push(line);
            continue;
        }
        // Rows of an account go to its lines in turn.
        let turn = if is_expense(&line) {
            let row = seen.entry(line.account.clone()).or_default();
            *row += 1;
            *row % most
        } else {
            0
        };
        let goods = line.stock_key.as_ref().map(|key| (key.item.clone(), key.owner.clone()));
        let about =
            (turn, line.purchase_order.clone(), line.order_line, goods, line.account.clone(), line.supplier_claim);
        match places.get(&about) {
            Some(&at) => {
                let sum: &mut SupplierInvoiceLine = &mut merged[at];
                sum.quantity = sum.quantity.saturating_add(line.quantity);
                sum.net_minor = sum.net_minor.saturating_add(line.net_minor);
            }
            None => {
                places.insert(about, merged.len());
                merged.push(line);
            }
        }
    }
    merged
}

/// Splits a payout into parts. The bank shows a single amount, so the earlier parts are held in the provider's reserve and the last part carries the
/// total.
///
/// # Errors
/// The lines do not add up to the total.
pub fn payouts(mut payout: PayoutReceived) -> Result<Vec<PayoutReceived>, String> {
    if payout.lines.len() <= PAYOUT_LINES {
        return Ok(vec![payout]);
    }
    let sum = |lines: &[PayoutLine]| {
        lines.iter().fold(0_i64, |sum, line| sum.saturating_add(line.amount_minor).saturating_sub(line.fee_minor))
    };
    let lines = std::mem::take(&mut payout.lines);
    let (total, stated) = (sum(&lines), payout.total_minor);
    if total != stated {
        return Err(format!("--total is {stated} minor units, and amounts less fees are {total}"));
    }
    // Each has room for a line of the reserve.
    let most = PAYOUT_LINES - 1;
    let (count, mut held_minor) = (lines.len().div_ceil(most), 0_i64);
    let mut parts = Vec::with_capacity(count);
    for (n, lines) in lines.chunks(most).enumerate() {
        let is_last = n + 1 == count;
        let amount_minor = if is_last { held_minor } else { -sum(lines) };
        held_minor -= amount_minor;
        let kind = if amount_minor < 0 { PayoutLineKind::ReserveHeld } else { PayoutLineKind::ReserveReleased };
        let reserve = PayoutLine { kind: kind.into(), amount_minor, ..PayoutLine::default() };
        parts.push(PayoutReceived {
            payout_id: name(&payout.payout_id, n, count),
            lines: lines.iter().cloned().chain((amount_minor != 0).then_some(reserve)).collect(),
            total_minor: if is_last { stated } else { 0 },
            ..payout.clone()
        });
    }
    Ok(parts)
}

/// Splits a bank statement into parts of whole days.
///
/// # Errors
/// Lines and balances disagree, or a single day has too many lines.
pub fn statements(mut statement: BankStatementReceived) -> Result<Vec<BankStatementReceived>, String> {
    if statement.lines.len() <= STATEMENT_LINES {
        return Ok(vec![statement]);
    }
    let mut days: BTreeMap<String, Vec<BankLine>> = BTreeMap::new();
    for line in std::mem::take(&mut statement.lines) {
        days.entry(line.date.clone()).or_default().push(line);
    }
    let mut parts: Vec<(String, Vec<BankLine>)> = Vec::new();
    for (day, lines) in days {
        if lines.len() > STATEMENT_LINES {
            return Err(format!(
                "{day} has {} lines, and a statement {STATEMENT_LINES} at most: put those without a reference into one line with their sum",
                lines.len()
            ));
        }
        match parts.last_mut().filter(|(_, before)| before.len() + lines.len() <= STATEMENT_LINES) {
            Some((to, before)) => {
                before.extend(lines);
                *to = day;
            }
            None => parts.push((day, lines)),
        }
    }
    let (count, closing_minor) = (parts.len(), statement.closing_minor);
    let (mut from_date, mut balance_minor) = (statement.from_date.clone(), statement.opening_minor);
    let mut statements = Vec::with_capacity(count);
    for (n, (last_day, lines)) in parts.into_iter().enumerate() {
        let opening_minor = balance_minor;
        balance_minor = lines.iter().fold(balance_minor, |sum, line| sum.saturating_add(line.amount_minor));
        let to_date = if n + 1 == count { statement.to_date.clone() } else { last_day };
        let next = BusinessDate::parse(&to_date).map_err(|reject| reject.message)?;
        statements.push(BankStatementReceived {
            statement_id: name(&statement.statement_id, n, count),
            from_date,
            to_date,
            opening_minor,
            closing_minor: balance_minor,
            lines,
            ..statement.clone()
        });
        from_date = BusinessDate::from_days(next.days() + 1).to_string();
    }
    if balance_minor != closing_minor {
        return Err(format!("--closing is {closing_minor} minor units, and opening and lines are {balance_minor}"));
    }
    Ok(statements)
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::common::v1::StockKey;
    use stockmesh_proto::feed::v1::LandedCost;

    use super::*;

    #[test]
    fn rows_of_one_order_line_are_one_line_of_an_invoice() {
        let goods = |order_line, quantity| SupplierInvoiceLine {
            purchase_order: "PO-1".into(),
            order_line,
            stock_key: Some(StockKey { item: "A".into(), ..StockKey::default() }),
            quantity,
            net_minor: 10 * quantity,
            ..SupplierInvoiceLine::default()
        };
        let freight = SupplierInvoiceLine {
            landed_cost: Some(LandedCost::default()),
            net_minor: 7,
            ..SupplierInvoiceLine::default()
        };
        let rows = [goods(1, 1), freight.clone(), goods(2, 3)];
        let merged = invoice(rows.iter().cloned().cycle().take(3 * 1_000).collect());
        assert_eq!((merged.len(), &merged[0], &merged[2]), (1_002, &goods(1, 1_000), &goods(2, 3_000)));
        assert_eq!(merged.iter().filter(|line| **line == freight).count(), 1_000);
    }

    /// The supplier rounded the tax of each row: 20 % of 0.99 are 0.20. An invoice may be off by one minor unit for each line.
    #[test]
    fn expenses_that_are_added_up_keep_room_for_rounded_taxes() {
        let fee = |account: &str, net_minor| SupplierInvoiceLine {
            account: account.into(),
            net_minor,
            ..SupplierInvoiceLine::default()
        };
        let merged = invoice(vec![fee("Expenses:Parcels", 99); 2_100]);
        assert_eq!(merged.len(), INVOICE_LINES);
        assert_eq!(merged.iter().map(|line| line.net_minor).sum::<i64>(), 2_100 * 99);
        // Many accounts share the lines of the invoice.
        let rows = (0..9_000).map(|n| fee(&format!("Expenses:Shop-{}", n % 900), 99));
        let merged = invoice(rows.collect());
        assert_eq!((merged.len(), merged.iter().map(|line| line.net_minor).sum::<i64>()), (1_800, 9_000 * 99));
    }

    #[test]
    fn parts_of_a_payout_come_to_one_amount_at_the_bank() {
        let line = |n: i64| PayoutLine {
            kind: PayoutLineKind::Sale.into(),
            order_id: format!("o-{n}"),
            amount_minor: 100 + n,
            fee_minor: 1,
            reference: String::new(),
        };
        let lines: Vec<PayoutLine> = (0..5_000).map(line).collect();
        let total_minor = lines.iter().map(|line| line.amount_minor - line.fee_minor).sum();
        let payout = PayoutReceived { payout_id: "P".into(), lines, total_minor, ..PayoutReceived::default() };
        let parts = payouts(payout.clone()).unwrap();
        let names: Vec<_> = parts.iter().map(|part| (part.payout_id.as_str(), part.total_minor)).collect();
        assert_eq!(names, [("P-1", 0), ("P-2", 0), ("P", total_minor)]);
        let (mut sold, mut reserve) = (0, 0);
        for part in &parts {
            assert!(part.lines.len() <= PAYOUT_LINES);
            assert_eq!(part.lines.iter().map(|line| line.amount_minor - line.fee_minor).sum::<i64>(), part.total_minor);
            sold += part.lines.iter().filter(|line| line.kind() == PayoutLineKind::Sale).count();
            reserve += part
                .lines
                .iter()
                .filter(|line| line.kind() != PayoutLineKind::Sale)
                .map(|line| line.amount_minor)
                .sum::<i64>();
        }
        assert_eq!((sold, reserve), (5_000, 0));
        payouts(PayoutReceived { total_minor: 1, ..payout }).unwrap_err();
    }

    #[test]
    fn parts_of_a_statement_follow_each_other() {
        let line =
            |n: i64| BankLine { date: format!("2026-11-{:02}", 1 + n % 4), amount_minor: n, ..BankLine::default() };
        let lines: Vec<BankLine> = (1..=4_000).map(line).collect();
        let closing_minor = 50 + lines.iter().map(|line| line.amount_minor).sum::<i64>();
        let statement = BankStatementReceived {
            statement_id: "B".into(),
            from_date: "2026-10-31".into(),
            to_date: "2026-11-30".into(),
            opening_minor: 50,
            closing_minor,
            lines,
            ..BankStatementReceived::default()
        };
        let parts = statements(statement.clone()).unwrap();
        let days: Vec<_> = parts
            .iter()
            .map(|part| (part.statement_id.as_str(), part.from_date.as_str(), part.to_date.as_str()))
            .collect();
        assert_eq!(days, [("B-1", "2026-10-31", "2026-11-02"), ("B", "2026-11-03", "2026-11-30")]);
        assert_eq!((parts[0].opening_minor, parts[1].closing_minor), (50, closing_minor));
        assert_eq!(parts[0].closing_minor, parts[1].opening_minor);
        statements(BankStatementReceived { closing_minor: 0, ..statement.clone() }).unwrap_err();
        let day = |line: &BankLine| BankLine { date: "2026-11-05".into(), ..line.clone() };
        let lines = statement.lines.iter().map(day).collect();
        let told = statements(BankStatementReceived { lines, ..statement }).unwrap_err();
        assert!(told.starts_with("2026-11-05 has 4000 lines"), "{told}");
    }
}

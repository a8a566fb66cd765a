//! Handles files with more rows than fit in one document. Rows that differ only in their amounts are summed, or the document is submitted in parts.
//!
//! Parts are named after the document, and the last part has the document's own name. A part already in the books counts as a repeat, so
//! rerunning the command resumes where it stopped.
//!
//! Must not know: how files and tables are read.

use std::collections::BTreeMap;

use stockmesh_finance_core::limits::{JOURNAL_LINES, VOUCHER_LINES};
use stockmesh_imports::parts::{self, name};
use stockmesh_proto::feed::v1::{JournalLine, SupplierInvoiceLine, VoucherLine, VoucherLineKind, VoucherRecorded};
use stockmesh_service::hint;
use stockmesh_service::request::new_request_id;

use super::client::{Failure, Once};

pub(super) use stockmesh_imports::parts::{payouts, statements};

/// Submits parts one after the other.
pub(super) async fn in_turn<T, R>(
    parts: Vec<T>,
    once: &Once,
    mut send: impl AsyncFnMut(String, T) -> Result<R, Failure>,
) -> Result<Vec<R>, Failure> {
    let (count, mut answers) = (parts.len(), Vec::with_capacity(parts.len()));
    for part in parts {
        let request_id = if answers.is_empty() { once.id() } else { new_request_id() };
        let answer = send(request_id, part).await;
        if answer.is_err() && !answers.is_empty() {
            let good = answers.len();
            hint!("{good} of {count} parts were taken: the same command again goes on with the others");
        }
        answers.push(answer?);
    }
    Ok(answers)
}

/// The lines of a journal. If there are too many, debits with the same account, node and channel are merged, and so are credits.
pub(super) fn journal(lines: Vec<JournalLine>) -> Vec<JournalLine> {
    if lines.len() <= JOURNAL_LINES {
        return lines;
    }
    let rows = lines.len();
    let mut sums: BTreeMap<(String, String, String, bool), i64> = BTreeMap::new();
    for JournalLine { account, amount_minor, node, channel } in lines {
        let sum = sums.entry((account, node, channel, amount_minor < 0)).or_default();
        *sum = sum.saturating_add(amount_minor);
    }
    hint!("{rows} rows are {} lines: those of one account, node and channel are added up", sums.len());
    let line = |((account, node, channel, _), amount_minor)| JournalLine { account, amount_minor, node, channel };
    sums.into_iter().map(line).collect()
}

/// The lines of an invoice, with a note if any were merged.
pub(super) fn invoice(lines: Vec<SupplierInvoiceLine>) -> Vec<SupplierInvoiceLine> {
    let rows = lines.len();
    let merged = parts::invoice(lines);
    if merged.len() < rows {
        hint!("{rows} rows are {} lines: those of one order line, item and account are added up", merged.len());
    }
    merged
}

/// Splits a voucher into parts. A voucher that goes through a bank stays whole, because the bank shows one amount. The refunds and orders of an
/// exchange stay together, because a voucher is refused unless their amounts match.
///
/// # Errors
/// An exchange has too many lines.
pub(super) fn vouchers(mut voucher: VoucherRecorded) -> Result<Vec<VoucherRecorded>, String> {
    if voucher.lines.len() <= VOUCHER_LINES || !voucher.bank.is_empty() {
        return Ok(vec![voucher]);
    }
    let lines = std::mem::take(&mut voucher.lines);
    let (mut parts, mut rest) = (Vec::new(), lines.as_slice());
    while !rest.is_empty() {
        let end = last_cut(rest).ok_or_else(|| {
            let first = lines.len() - rest.len() + 1;
            format!(
                "the exchange that begins in line {first} has more than {VOUCHER_LINES} lines: put the orders of each exchange right behind \
                 its refunds"
            )
        })?;
        let (part, behind) = rest.split_at(end);
        parts.push(part);
        rest = behind;
    }
    let part = |(n, lines): (usize, &&[VoucherLine])| VoucherRecorded {
        voucher_id: name(&voucher.voucher_id, n, parts.len()),
        lines: lines.to_vec(),
        ..voucher.clone()
    };
    Ok(parts.iter().enumerate().map(part).collect())
}

/// The last split point within a voucher's size limit that does not divide an exchange.
fn last_cut(lines: &[VoucherLine]) -> Option<usize> {
    let mut open_minor = 0_i64;
    let mut last = None;
    for (line, end) in lines.iter().zip(1..=VOUCHER_LINES) {
        open_minor = match line.kind() {
            VoucherLineKind::RefundExchanged => open_minor.saturating_add(line.amount_minor),
            VoucherLineKind::OrderExchanged => open_minor.saturating_sub(line.amount_minor),
            _ => open_minor,
        };
        if open_minor == 0 {
            last = Some(end);
        }
    }
    last
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_of_one_account_are_one_line_where_there_are_too_many() {
        let line = |account: &str, amount_minor| JournalLine {
            account: account.into(),
            amount_minor,
            ..JournalLine::default()
        };
        let few = vec![line("Expenses:Rent", 5), line("Expenses:Rent", 5), line("Liabilities:Accruals", -10)];
        assert_eq!(journal(few.clone()), few);
        let many: Vec<JournalLine> = few.iter().cloned().cycle().take(3 * 5_000).collect();
        assert_eq!(journal(many), [line("Expenses:Rent", 50_000), line("Liabilities:Accruals", -50_000)]);
    }

    #[test]
    fn a_voucher_is_taken_as_parts_unless_it_goes_through_a_bank() {
        let voucher = VoucherRecorded {
            voucher_id: "V".into(),
            lines: vec![VoucherLine::default(); 2_500],
            ..VoucherRecorded::default()
        };
        assert_eq!(lengths(voucher.clone()), [("V-1".into(), 1_000), ("V-2".into(), 1_000), ("V".into(), 500)]);
        assert_eq!(lengths(VoucherRecorded { bank: "Main".into(), ..voucher }), [("V".into(), 2_500)]);
    }

    fn lengths(voucher: VoucherRecorded) -> Vec<(String, usize)> {
        vouchers(voucher).unwrap().into_iter().map(|part| (part.voucher_id, part.lines.len())).collect()
    }

    #[test]
    fn refunds_and_orders_of_an_exchange_stay_in_one_part() {
        let line = |kind: VoucherLineKind, amount_minor| VoucherLine {
            kind: kind.into(),
            amount_minor,
            ..VoucherLine::default()
        };
        // Two refunds pay one order.
        let exchange = [
            line(VoucherLineKind::RefundExchanged, 70),
            line(VoucherLineKind::RefundExchanged, 50),
            line(VoucherLineKind::OrderExchanged, 120),
        ];
        let voucher = |lines| VoucherRecorded { voucher_id: "V".into(), lines, ..VoucherRecorded::default() };
        let lines = exchange.iter().cloned().cycle().take(1_500).collect();
        assert_eq!(lengths(voucher(lines)), [("V-1".into(), 999), ("V".into(), 501)]);
        let refunds = vec![line(VoucherLineKind::RefundExchanged, 1); 1_100];
        let orders = vec![line(VoucherLineKind::OrderExchanged, 1); 1_100];
        let told =
            vouchers(voucher([vec![line(VoucherLineKind::TillShort, 1)], refunds, orders].concat())).unwrap_err();
        assert!(told.starts_with("the exchange that begins in line 2 has more than 1000 lines"), "{told}");
    }
}

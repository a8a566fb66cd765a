//! Differences that wait for a person: facts that can't be booked, invoices that differ from their receipts, unmatched lines of payouts and bank
//! statements, and refunds to customers on account.
//!
//! The texts of bank statement lines are left out: they name people, and the differences are sent by mail. Must not know: gRPC, the recipients.

use stockmesh_finance_core::records::{BlockReason, Exception, Invoice, Mismatch, OfficeRecord, Payout, Statement};
use stockmesh_proto::finance::v1::BookDifference;
use stockmesh_types::{BusinessDate, Currency, DAY_MS, ExceptionCode, LegalEntity, LogTime, Money};

use crate::store::{OpenOrder, Reader, StoreError, SuspenseRow};

/// Most facts, and most documents of each kind, that are examined.
const MOST: usize = 1_000;
/// Allowed delay between related facts from two feeds, in milliseconds.
const APART_MS: i64 = 15 * 60_000;

fn difference(id: String, code: ExceptionCode, description: String, since_time_ms: i64) -> BookDifference {
    let code = i32::try_from(code.number()).unwrap_or_default();
    BookDifference { difference_id: id, code, description, since_time_ms, ..BookDifference::default() }
}

fn of_fact(row: SuspenseRow) -> BookDifference {
    let SuspenseRow { source, reason, description, arrived_time_ms, .. } = row;
    let participant = source.feed.participant;
    let id = format!("fact/{participant}/{}/{}", source.feed.epoch, source.seq);
    let text = format!("entry {} of {participant} is not booked, {reason}: {description}", source.seq);
    let node = participant.strip_prefix("node/").unwrap_or_default().to_owned();
    BookDifference { node, ..difference(id, ExceptionCode::NotBooked, text, arrived_time_ms) }
}

/// `None` if the invoice only waits for its goods, and is not due yet.
fn of_invoice(invoice: &Invoice, today: BusinessDate) -> Option<BookDifference> {
    let Invoice { invoice_id, invoice_number, supplier, entity, blocks, due_date, .. } = invoice;
    if *due_date > today && blocks.iter().all(|block| block.reason == BlockReason::NotReceived) {
        return None;
    }
    let came_twice = blocks.iter().any(|block| block.reason == BlockReason::DuplicateInvoice);
    let code = if came_twice { ExceptionCode::DuplicateInvoice } else { ExceptionCode::InvoiceMismatch };
    let details: Vec<&str> = blocks.iter().map(|block| block.detail.as_str()).collect();
    let text = format!("invoice {invoice_number} of {supplier}: {}", details.join("; "));
    let found = difference(format!("invoice/{invoice_id}"), code, text, invoice.received_time_ms);
    Some(BookDifference { entity: entity.to_string(), ..found })
}

fn words(reason: Mismatch) -> &'static str {
    match reason {
        Mismatch::NothingOpen => "nothing is open for its order",
        Mismatch::MoreThanOpen => "more than is open for its order",
        Mismatch::FeeDiffers => "another fee than agreed",
        Mismatch::NotClassified => "for no order, and without an account",
        Mismatch::NotMatched => "no payment or payout in the books",
        Mismatch::AmountDiffers => "another amount than in the books",
        Mismatch::BookedTwice => "on another statement already",
    }
}

/// Open lines of a document. `what` names the document, and `order_of` returns a line's order.
fn of_lines(
    exceptions: &[Exception],
    (id, what): (&str, &str),
    (entity, currency): (&LegalEntity, Currency),
    received_ms: i64,
    order_of: impl Fn(u32) -> String,
) -> Vec<BookDifference> {
    let open = exceptions.iter().filter(|one| one.resolution.is_none());
    let told = |one: &Exception| {
        let amount = Money { currency, minor: one.amount_minor };
        let text = format!("{what}, line {}: {amount}, {}", one.line, words(one.reason));
        let id = format!("{id}/{}/{}", one.line, one.reason.code());
        let found = difference(id, ExceptionCode::SettlementDifference, text, received_ms);
        BookDifference { entity: entity.to_string(), order_id: order_of(one.line), ..found }
    };
    open.map(told).collect()
}

fn of_payout(payout: &Payout) -> Vec<BookDifference> {
    let Payout { payout_id, provider, entity, lines, .. } = payout;
    let (id, what) = (format!("payout/{payout_id}"), format!("payout {payout_id} of {provider}"));
    // Lines count from 1.
    let line_of = |number: u32| lines.get((number as usize).wrapping_sub(1));
    let order_of = |number| line_of(number).map(|line| line.order_id.clone()).unwrap_or_default();
    of_lines(&payout.exceptions, (&id, &what), (entity, payout.currency), payout.received_time_ms, order_of)
}

fn of_statement(statement: &Statement) -> Vec<BookDifference> {
    let Statement { statement_id, bank, entity, .. } = statement;
    let (id, what) = (format!("statement/{statement_id}"), format!("statement {statement_id} of {bank}"));
    let (currency, received_ms) = (statement.currency, statement.received_time_ms);
    // Lines of banks name no order.
    of_lines(&statement.exceptions, (&id, &what), (entity, currency), received_ms, |_| String::new())
}

/// The customer had paid the invoice already, so there was nothing to set the refund off against.
fn of_refund(order: OpenOrder) -> Option<BookDifference> {
    let OpenOrder { entity, currency, order_id, since, amount_minor, .. } = order;
    let amount = Money { currency: Currency::new(&currency).ok()?, minor: amount_minor };
    let text = format!("{amount} is owed to the customer, who had paid the invoice already");
    let id = format!("refund/{entity}/{order_id}");
    Some(BookDifference {
        entity,
        order_id,
        ..difference(id, ExceptionCode::RefundNotPaid, text, since.days() * DAY_MS)
    })
}

/// All differences that wait now.
///
/// # Errors
/// See [`StoreError`].
pub fn differences(reader: &Reader, now_ms: i64) -> Result<Vec<BookDifference>, StoreError> {
    let today = LogTime(now_ms).date();
    let facts = reader.suspense(0, MOST)?.rows.into_iter();
    let mut found: Vec<BookDifference> =
        facts.filter(|row| now_ms - row.arrived_time_ms >= APART_MS).map(of_fact).collect();
    for kind in ["invoice", "payout", "statement"] {
        let mut of_kind = Vec::new();
        for record in reader.differing(kind, MOST)? {
            match record {
                OfficeRecord::Invoice(invoice) => of_kind.extend(of_invoice(&invoice, today)),
                OfficeRecord::Payout(payout) => of_kind.extend(of_payout(&payout)),
                OfficeRecord::Statement(statement) => of_kind.extend(of_statement(&statement)),
                _ => {}
            }
        }
        of_kind.truncate(MOST);
        found.append(&mut of_kind);
    }
    found.extend(reader.refunds_owed_on_account(MOST)?.into_iter().filter_map(of_refund));
    Ok(found)
}

#[cfg(test)]
mod tests {
    use stockmesh_finance_core::records::{Block, InvoiceState, Resolution};

    use super::*;

    fn day(text: &str) -> BusinessDate {
        BusinessDate::parse(text).unwrap()
    }

    fn invoice(reasons: &[BlockReason]) -> Invoice {
        let block = |reason: &BlockReason| Block { reason: *reason, amount_minor: 1, detail: "line 1".into() };
        let date = day("2026-12-01");
        Invoice {
            seq: 1,
            invoice_id: "i-1".into(),
            supplier: "acme".into(),
            invoice_number: "77".into(),
            entity: LegalEntity::new("MAIN").unwrap(),
            currency: Currency::new("GBP").unwrap(),
            invoice_date: date,
            due_date: day("2026-12-31"),
            posting_date: date,
            lines: Vec::new(),
            taxes: Vec::new(),
            total_minor: 1_200,
            credit: false,
            state: InvoiceState::Blocked,
            blocks: reasons.iter().map(block).collect(),
            received_by: "ana".into(),
            received_time_ms: 5,
            decision: None,
            corrects: String::new(),
            credit_notes: Vec::new(),
            set_off_minor: 0,
            deposit_minor: 0,
            deposit_tax: Default::default(),
            prepaid_minor: 0,
            prepayments: Vec::new(),
            hold: None,
            entry_number: 0,
            difference_minor: 0,
            paid_minor: 0,
            reserved_minor: 0,
        }
    }

    #[test]
    fn invoices_wait_for_people_once_their_goods_are_no_excuse() {
        let code = |reasons: &[BlockReason], today: &str| {
            of_invoice(&invoice(reasons), day(today))
                .and_then(|one| ExceptionCode::from_number(one.code.cast_unsigned()))
        };
        let (early, late) = ("2026-12-24", "2026-12-31");
        assert_eq!(code(&[BlockReason::NotReceived], early), None);
        assert_eq!(code(&[BlockReason::NotReceived], late), Some(ExceptionCode::InvoiceMismatch));
        let both = [BlockReason::NotReceived, BlockReason::PriceDifference];
        assert_eq!(code(&both, early), Some(ExceptionCode::InvoiceMismatch));
        assert_eq!(code(&[BlockReason::DuplicateInvoice], early), Some(ExceptionCode::DuplicateInvoice));
    }

    #[test]
    fn open_lines_of_a_statement_are_told_without_the_texts_of_its_bank() {
        let open = |line, reason| Exception {
            line,
            reason,
            amount_minor: -1_250,
            detail: "\"FP J EXAMPLE\" is no payment".into(),
            resolution: None,
        };
        let resolution = Resolution { by: "ana".into(), time_ms: 1, note: String::new(), account: String::new() };
        let date = day("2026-12-01");
        let statement = Statement {
            seq: 1,
            statement_id: "s-1".into(),
            bank: "Main".into(),
            entity: LegalEntity::new("MAIN").unwrap(),
            currency: Currency::new("GBP").unwrap(),
            from_date: date,
            to_date: date,
            opening_minor: 0,
            closing_minor: 0,
            opening_booked_minor: 0,
            account_number: String::new(),
            withdrawal: None,
            lines: Vec::new(),
            received_by: "ana".into(),
            received_time_ms: 5,
            exceptions: vec![
                open(1, Mismatch::NotMatched),
                Exception { resolution: Some(resolution), ..open(2, Mismatch::BookedTwice) },
            ],
        };
        let told = of_statement(&statement);
        let told: Vec<_> = told.iter().map(|one| (one.difference_id.as_str(), one.description.as_str())).collect();
        let text = "statement s-1 of Main, line 1: -12.50 GBP, no payment or payout in the books";
        assert_eq!(told, [("statement/s-1/1/NOT_MATCHED", text)]);
    }
}

//! Finance office staff: journals, supplier invoices and payments, payouts, bank statements, closes. [`treasury`] has the rest.
//!
//! They read the books and mostly submit sensible documents. One person prepares a document, and another approves it.

use rand::RngExt;
use stockmesh_finance_core::records::{Approval, CloseState, InvoiceState, OfficeRecord};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::*;
use stockmesh_types::{LogTime, Reason};

use super::super::ledger::Handed;
use super::super::trace::note;
use super::super::wire::Place;
use super::super::world::World;
use super::super::{Checked, kinds};
use super::banking::Banking;
use super::closes::Closes;
use super::treasury::{Treasury, Waiting, asked_for, rates_of};
use super::{SITES, one_of, request_id};

const PEOPLE: [&str; 2] = ["ann", "bob"];

/// Accepted documents, grouped by their possible next steps.
#[derive(Default)]
struct Desk {
    journals: Vec<String>,
    invoices: Vec<(String, i64)>,
    /// Posted invoices for which nobody has prepared a payment, with the amount left to pay.
    payable: Vec<(String, i64)>,
    payments: Vec<String>,
    /// Payouts, and lines of them that may be resolved.
    payouts: Vec<(String, u32)>,
    statements: Vec<(String, u32)>,
    /// Orders that were placed.
    orders: Vec<String>,
    receipts: Vec<(String, StockReceived)>,
    banking: Banking,
    closes: Closes,
    treasury: Treasury,
}

impl Desk {
    fn look(world: &mut World) -> Self {
        let mut desk = Self::default();
        let mut waiting = Waiting::default();
        for record in world.ledger.records().office.values() {
            match record {
                OfficeRecord::Invoice(invoice) if invoice.state == InvoiceState::Payable => {
                    desk.banking.see(invoice);
                    desk.payable.push((invoice.invoice_id.clone(), invoice.total_minor - invoice.paid_minor));
                }
                OfficeRecord::Voucher(voucher) if voucher.state == Approval::Pending => {
                    waiting.vouchers.insert(voucher.voucher_id.clone());
                }
                OfficeRecord::Close(close) if close.state == CloseState::Soft => {
                    waiting.months.insert((close.entity.to_string(), close.period.to_string()));
                }
                _ => {}
            }
        }
        for arrived in &world.ledger.posted {
            match &arrived.body.fact {
                Some(Fact::OfficeFact(OfficeFact { document: Some(document), .. })) => desk.hear(document),
                Some(Fact::OrderPlaced(placed)) => {
                    desk.orders.extend(placed.order.as_ref().map(|order| order.order_id.clone()));
                }
                Some(Fact::StockReceived(receipt)) => {
                    let node = arrived.source.feed.participant.trim_start_matches("node/").to_owned();
                    desk.receipts.push((node, receipt.clone()));
                }
                _ => {}
            }
        }
        desk.treasury.look(&waiting);
        desk.payable.retain(|(id, _)| desk.invoices.iter().any(|(known, _)| known == id));
        desk
    }

    fn hear(&mut self, document: &Document) {
        self.closes.hear(document);
        self.banking.hear(document);
        self.treasury.hear(document);
        match document {
            Document::JournalPrepared(one) => self.journals.push(one.journal_id.clone()),
            Document::JournalApproved(JournalApproved { journal_id, .. })
            | Document::JournalRejected(JournalRejected { journal_id, .. }) => {
                self.journals.retain(|known| known != journal_id);
            }
            Document::SupplierInvoiceReceived(one) if !one.credit_note => {
                self.invoices.push((one.invoice_id.clone(), one.total_minor));
            }
            Document::SupplierInvoiceRejected(one) => self.invoices.retain(|(known, _)| *known != one.invoice_id),
            Document::SupplierPaymentPrepared(one) => {
                self.payments.push(one.payment_id.clone());
                self.invoices.retain(|(known, _)| one.lines.iter().all(|line| line.invoice_id != *known));
            }
            Document::SupplierPaymentApproved(SupplierPaymentApproved { payment_id, .. })
            | Document::SupplierPaymentRejected(SupplierPaymentRejected { payment_id, .. }) => {
                self.payments.retain(|known| known != payment_id);
            }
            Document::PayoutReceived(one) => {
                let lines = (1..).zip(&one.lines).map(|(line, _)| (one.payout_id.clone(), line));
                self.payouts.extend(lines);
            }
            Document::BankStatementReceived(one) => {
                self.statements.extend((1..).zip(&one.lines).map(|(line, _)| (one.statement_id.clone(), line)));
            }
            _ => {}
        }
    }
}

/// Submits a new document, or resubmits an answered document.
pub(super) fn act(world: &mut World) -> Checked {
    if !world.is_up(Place::Finance) || !world.chance(35) {
        return Ok(());
    }
    let now = world.true_ms();
    if world.chance(100) && !world.ledger.acknowledged.is_empty() {
        let again = world.random.random_range(0..world.ledger.acknowledged.len());
        let again = world.ledger.acknowledged[again].clone();
        return super::super::invariants::acknowledged_kept::documents_again(world, again);
    }
    let desk = Desk::look(world);
    let number = world.callers.number();
    let close = if world.chance(250) {
        // Its checklist is computed between two batches.
        world.ledger.write()?;
        desk.closes.go_on(&mut world.random, &mut world.ledger)
    } else {
        None
    };
    let drawn = match close {
        // The person who begins a close, or asks for a month to be opened, is not the one who agrees.
        Some(document @ Document::PeriodReopenProposed(_)) => Some((PEOPLE[0], document)),
        Some(document) => Some((PEOPLE[1], document)),
        None if world.chance(if desk.banking.has_run() {
            900
        } else if desk.banking.has_payable() {
            600
        } else {
            150
        }) =>
        {
            let day = LogTime(world.true_ms()).date().to_string();
            let second = if world.chance(80) { PEOPLE[0] } else { PEOPLE[1] };
            desk.banking.draw(&mut world.random, (day, number), (PEOPLE[0], second))
        }
        None if world.chance(400) => {
            let today = LogTime(world.true_ms()).date();
            let second = if world.chance(80) { PEOPLE[0] } else { PEOPLE[1] };
            desk.treasury.draw(&mut world.random, today, number, (PEOPLE[0], second), &desk.orders)
        }
        None => draw(world, &desk, number),
    };
    let Some((person, document)) = drawn else { return Ok(()) };
    let kind = kinds::of_finance(&document);
    let handed = Handed { request_id: request_id(now, number), person, document };
    let taken = world.ledger.take(now, handed)?;
    let reason = taken.as_ref().err().map(|reject| reject.reason);
    note(&mut world.counts.finance, kind, reason);
    world.trace.mix(&[0x0ff1, reason.map_or(0, |reason| u64::from(reason.number()))]);
    world.say(|| match taken {
        Ok(_) => format!("{person} hands in {kind}"),
        Err(reject) => format!("{person} hands in {kind}, which is refused: {reject}"),
    });
    Ok(())
}

/// Submits the exchange rates that facts in suspense need, until none needs a rate.
pub(in super::super) fn hand_in_rates(world: &mut World) -> Checked {
    let mut last = None;
    loop {
        world.ledger.write()?;
        let waiting = world.ledger.records().suspense.values();
        let waiting = waiting.filter(|one| one.reason == Reason::UnknownExchangeRate.code());
        let asked = asked_for(waiting.map(|one| one.description.clone()).collect::<Vec<_>>());
        let Some(date) = asked.filter(|_| asked != last) else { return Ok(()) };
        last = asked;
        let (now, number) = (world.true_ms(), world.callers.number());
        let document = Document::ExchangeRatesReceived(rates_of(date));
        let handed = Handed { request_id: request_id(now, number), person: PEOPLE[0], document };
        if let Err(reject) = world.ledger.take(now, handed)? {
            world.say(|| format!("rates of {date} are refused: {reject}"));
        }
    }
}

fn draw(world: &mut World, desk: &Desk, number: u64) -> Option<(&'static str, Document)> {
    let today = LogTime(world.true_ms()).date();
    let (day, month) = (today.to_string(), today.to_string().get(..7)?.to_owned());
    let random = &mut world.random;
    let (ann, bob) = (PEOPLE[0], PEOPLE[1]);
    // Now and then the wrong person.
    let second = if random.random_range(0..12) == 0 { ann } else { bob };
    let minor = random.random_range(1..9_000);
    let reason = || "as agreed".to_owned();
    Some(match random.random_range(0..34) {
        0..5 => {
            let line = |account: &str, amount_minor| JournalLine {
                account: account.to_owned(),
                amount_minor,
                ..JournalLine::default()
            };
            let journal = JournalPrepared {
                journal_id: format!("j-{number}"),
                entity: one_of(random, &SITES)?.1.to_owned(),
                currency_code: "GBP".to_owned(),
                date: day,
                reason: reason(),
                lines: vec![line("Expenses:Rent", minor), line("Liabilities:Accruals", -minor)],
                reverses_journal_id: String::new(),
            };
            (ann, Document::JournalPrepared(journal))
        }
        5..9 => {
            let journal_id = one_of(random, &desk.journals)?.clone();
            (second, Document::JournalApproved(JournalApproved { journal_id, note: String::new() }))
        }
        9 => {
            let journal_id = one_of(random, &desk.journals)?.clone();
            (second, Document::JournalRejected(JournalRejected { journal_id, reason: reason() }))
        }
        10..15 => (ann, Document::SupplierInvoiceReceived(invoice(world, desk, number, minor)?)),
        15 => {
            let invoice_id = one_of(random, &desk.invoices)?.0.clone();
            (second, Document::SupplierInvoiceReleased(SupplierInvoiceReleased { invoice_id, reason: reason() }))
        }
        16 => {
            let invoice_id = one_of(random, &desk.invoices)?.0.clone();
            (second, Document::SupplierInvoiceRejected(SupplierInvoiceRejected { invoice_id, reason: reason() }))
        }
        17..20 => {
            // Now and then one that is blocked.
            let of = if random.random_range(0..12) == 0 { &desk.invoices } else { &desk.payable };
            let (invoice_id, amount_minor) = one_of(random, of)?.clone();
            let lines = vec![SupplierPaymentLine { invoice_id, amount_minor }];
            let (payment_id, bank) = (format!("pay-{number}"), "Main".to_owned());
            (ann, Document::SupplierPaymentPrepared(SupplierPaymentPrepared { payment_id, date: day, bank, lines }))
        }
        20..23 => {
            let payment_id = one_of(random, &desk.payments)?.clone();
            let note = String::new();
            (second, Document::SupplierPaymentApproved(SupplierPaymentApproved { payment_id, note }))
        }
        23 => {
            let payment_id = one_of(random, &desk.payments)?.clone();
            (second, Document::SupplierPaymentRejected(SupplierPaymentRejected { payment_id, reason: reason() }))
        }
        24..28 => {
            let kinds = [PayoutLineKind::Sale, PayoutLineKind::Sale, PayoutLineKind::Refund, PayoutLineKind::Fee];
            let kind = *one_of(random, &kinds)?;
            let order_id =
                if kind == PayoutLineKind::Fee { String::new() } else { one_of(random, &desk.orders)?.clone() };
            let amount_minor = if kind == PayoutLineKind::Sale { minor } else { -minor };
            let fee_minor = if kind == PayoutLineKind::Sale { minor / 40 } else { 0 };
            let payout = PayoutReceived {
                payout_id: format!("out-{number}"),
                provider: "Stripe".to_owned(),
                entity: "uk".to_owned(),
                currency_code: "GBP".to_owned(),
                date: day,
                bank: "Main".to_owned(),
                total_minor: amount_minor - fee_minor,
                lines: vec![PayoutLine {
                    kind: kind.into(),
                    order_id,
                    amount_minor,
                    fee_minor,
                    reference: String::new(),
                }],
            };
            (ann, Document::PayoutReceived(payout))
        }
        28 => {
            let (payout_id, _) = one_of(random, &desk.payouts)?.clone();
            (second, Document::PayoutWithdrawn(PayoutWithdrawn { payout_id, reason: reason() }))
        }
        29 => {
            let (payout_id, line) = one_of(random, &desk.payouts)?.clone();
            let account = "Expenses:BankCharges".to_owned();
            (second, Document::PayoutLineResolved(PayoutLineResolved { payout_id, line, account, reason: reason() }))
        }
        30 => {
            let line = BankLine {
                date: day.clone(),
                amount_minor: minor,
                reference: String::new(),
                text: "a transfer".to_owned(),
            };
            let statement = BankStatementReceived {
                statement_id: format!("bank-{number}"),
                bank: "Main".to_owned(),
                entity: "uk".to_owned(),
                currency_code: "GBP".to_owned(),
                from_date: day.clone(),
                to_date: day,
                opening_minor: desk.banking.closing_minor(),
                closing_minor: desk.banking.closing_minor() + minor,
                lines: vec![line],
                ..Default::default()
            };
            (ann, Document::BankStatementReceived(statement))
        }
        31 => {
            let (statement_id, line) = one_of(random, &desk.statements)?.clone();
            let account = "Income:Other".to_owned();
            let document_id = String::new();
            let reason = reason();
            (second, Document::BankLineResolved(BankLineResolved { statement_id, line, document_id, account, reason }))
        }
        32 => {
            let entity = one_of(random, &SITES)?.1.to_owned();
            let still_posting = PEOPLE.map(ToOwned::to_owned).to_vec();
            (ann, Document::PeriodSoftClosed(PeriodSoftClosed { entity, period: month, still_posting }))
        }
        _ => {
            let (entity, period) = desk.closes.soft(random)?;
            let item = "suspense".to_owned();
            (ann, Document::CloseItemWaived(CloseItemWaived { entity, period, item, reason: reason() }))
        }
    })
}

/// An invoice of goods that came in, or of a service.
fn invoice(world: &mut World, desk: &Desk, number: u64, minor: i64) -> Option<SupplierInvoiceReceived> {
    let day = LogTime(world.true_ms()).date().to_string();
    let receipt = one_of(&mut world.random, &desk.receipts).filter(|_| !number.is_multiple_of(3));
    let goods = receipt.and_then(|(node, receipt)| {
        let line = receipt.lines.first()?;
        let entity = SITES.iter().find(|(site, _)| site == node)?.1;
        let net_minor = line.cost.as_ref()?.minor;
        let purchase_order = receipt.inbound_id.strip_prefix("po/")?.to_owned();
        let line = SupplierInvoiceLine {
            purchase_order,
            order_line: line.inbound_line,
            stock_key: line.stock_key.clone(),
            quantity: line.quantity,
            net_minor,
            ..SupplierInvoiceLine::default()
        };
        (net_minor > 0).then_some((entity, line))
    });
    let service = || SupplierInvoiceLine { account: "Expenses:Rent".into(), net_minor: minor, ..Default::default() };
    let (entity, line) = goods.unwrap_or_else(|| ("uk", service()));
    Some(SupplierInvoiceReceived {
        invoice_id: format!("i-{number}"),
        supplier: "s-1".into(),
        invoice_number: format!("no-{number}"),
        entity: entity.into(),
        currency_code: "GBP".into(),
        invoice_date: day.clone(),
        due_date: day.clone(),
        posting_date: day,
        total_minor: line.net_minor,
        lines: vec![line],
        taxes: Vec::new(),
        credit_note: false,
        ..Default::default()
    })
}

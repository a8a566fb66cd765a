//! Keeps the refunds payable of an order equal to what its customer is owed, once a desk reports the order's payments.
//!
//! Orders, cancellations and returns are posted as the payment terms say, because the desk's report may come later. So an order that was never paid
//! would owe a refund and expect a payout. After each fact, the customer's debt and the debt to the customer are set off (IAS 32.42). The result
//! depends on totals alone, and so is the same in any order of arrival.
//!
//! Must not know: the kind of fact that changed the order.

use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_types::LegalEntity;

use super::{CORRECTED, sellers, spread};
use crate::accounts::{Role, chart_line};
use crate::journal::{Posting, Stamp};
use crate::post::billing::owed_again;
use crate::post::incoming::Incoming;
use crate::records::{Sale, SaleId, Settlement, order_key};
use crate::rules::{Account, Line, Rule};
use crate::tables::{Banking, Customers, Ledger, Read, Sales, Stock};

/// The debts of an order in both directions are set off.
static SET_OFF: Rule = Rule { name: "payment.set-off/1", title: "Set off against what was paid for", lines: &[] };

/// Open amounts of an order in the books, debits positive, minor units.
pub(super) struct OpenAmounts {
    entities: Vec<LegalEntity>,
    /// The customer's debt, by entity.
    debts: Vec<i64>,
    /// Refunds payable, by entity.
    refunds: Vec<i64>,
    /// Refunds that were granted for goods that are not back yet.
    ahead_minor: i64,
    /// Open amount of the order's account, as its page shows it.
    open_minor: i64,
    /// Amount by which the books have the customer owe more than the account has. Vouchers make such differences, and so do payments without an
    /// entry.
    pub(super) beyond_minor: i64,
}

impl OpenAmounts {
    pub(super) fn of<B: Ledger + Sales + Stock>(books: &mut B, order_id: &str, sale: &Sale) -> Read<Self, B> {
        let key: SaleId = order_key(order_id);
        let lines = books.sale_lines(&key, sale)?;
        let entities = sellers(books, &key, sale)?;
        let mut open = |role| -> Read<Vec<i64>, B> {
            let on = |entity| books.open_on(entity, chart_line(role).name, sale.currency, order_id);
            entities.iter().map(on).collect()
        };
        let (debts, refunds) = (open(super::owed_on(sale))?, open(Role::RefundsPayable)?);
        let (ahead_minor, open_minor) = (sale.refunded_ahead_minor(&lines), sale.account(&lines).open_minor());
        let booked_minor = debts.iter().chain(&refunds).sum::<i64>() - ahead_minor + sale.not_due_minor(&lines);
        Ok(Self { entities, debts, refunds, ahead_minor, open_minor, beyond_minor: booked_minor - open_minor })
    }
}

/// Sets off an order that a fact changed, and whose payments a desk reports.
pub(in crate::post) fn set_order_off<B: Banking + Customers + Ledger + Sales + Stock>(
    books: &mut B,
    incoming: &Incoming<'_>,
    (order_id, sale): (&str, &Sale),
    stamp: &Stamp,
) -> Read<(), B> {
    if sale.settlement == Settlement::Receivable {
        // Invoices have their own set-off, which runs next.
        for entity in sellers(books, &order_key(order_id), sale)? {
            owed_again(books, &entity, sale, order_id, stamp)?;
        }
        return Ok(());
    }
    let open = OpenAmounts::of(books, order_id, sale)?;
    // A payment that waits for its entry is paid all the same: its amount stays in the debt until that entry clears it.
    let payments = books.order_payments(order_id)?.map(|of| of.payments).unwrap_or_default();
    let unbooked_minor: i64 = payments.iter().map(|payment| payment.unbooked_minor).sum();
    let waiting_minor = open.beyond_minor.min(unbooked_minor).max(0);
    let refunds_minor = open.ahead_minor + (open.open_minor + open.beyond_minor - waiting_minor).min(0);
    let debt_minor = open.debts.iter().chain(&open.refunds).sum::<i64>() - refunds_minor;
    let (rule, about) = match &incoming.body.fact {
        Some(Fact::PaymentMoved(fact)) if fact.restated => {
            (&CORRECTED, format!("{} order {order_id} was not paid as its terms say", CORRECTED.title))
        }
        _ => (&SET_OFF, format!("{} order {order_id}", SET_OFF.title)),
    };
    for (entity, postings) in postings(&open, (debt_minor, refunds_minor), &sale.entity, order_id) {
        books.enter_postings(rule.name, entity, sale.currency, stamp, about.clone(), postings)?;
    }
    Ok(())
}

/// Postings that lead to these totals of the debt and of refunds payable, by entity. Other entities settle with `taker`, which took the order.
fn postings<'a>(
    open: &'a OpenAmounts,
    (debt_minor, refunds_minor): (i64, i64),
    taker: &LegalEntity,
    order_id: &str,
) -> Vec<(&'a LegalEntity, Vec<Posting>)> {
    let posting = |role, counterparty, amount_minor| Posting {
        account: Line { counterparty, ..Line::new() }.account(Account::Is(role), ""),
        amount_minor,
        order_id: order_id.to_owned(),
        ..Posting::default()
    };
    let (debts, refunds) = (spread(&open.debts, debt_minor), spread(&open.refunds, refunds_minor));
    let (mut entries, mut claims) = (Vec::new(), Vec::new());
    for (at, entity) in open.entities.iter().enumerate() {
        let (debt, refund) = (debts[at] - open.debts[at], refunds[at] - open.refunds[at]);
        let mut postings = vec![posting(Role::RefundsPayable, None, refund), posting(Role::PspClearing, None, debt)];
        if entity != taker {
            postings.push(posting(Role::Intercompany, Some(taker), -debt - refund));
            claims.push(posting(Role::Intercompany, Some(entity), debt + refund));
        }
        entries.push((entity, postings));
    }
    for (entity, postings) in &mut entries {
        if *entity == taker {
            postings.append(&mut claims);
        }
        postings.retain(|posting| posting.amount_minor != 0);
    }
    entries
}

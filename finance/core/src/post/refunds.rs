//! Refunds: committed by the coordinator, paid at tills.
//!
//! The debt for returned goods arises on their arrival, at the sale price (`returns`). If the committed refund is lower, the rest is a fee. For goods
//! that the customer keeps, the debt arises when the refund is committed. A till may pay without asking the coordinator, which then commits no other
//! refund for that payment. So the till's report posts both the debt and the payment. The legal entity that sold the units owes the refund. If
//! another entity's till pays it, that entity has a claim on the seller.
//!
//! Facts arrive in any order. So each fact posts its own amount, plus the change in the credit for returned goods (`write_line`).

mod charges;
mod counter;
mod exchanges;
mod paid;

use charges::{cancelled_refunded, charge_refunded};
use counter::{refund_terms, refund_unproven};
use exchanges::pay_other_order;
use paid::{Judged, Paid, name_as_sold, note_elsewhere, paid_amount, pay, price_of, refunded, remember_people};
use stockmesh_proto::common::v1::Tender;
use stockmesh_proto::convert::{MAX_AMOUNT_MINOR, currency, required};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{CounterRefundPaid, RefundCommitted, RefundPaidOffline};
use stockmesh_types::quantity::positive;
use stockmesh_types::{LegalEntity, NodeId, OrderId, Reason, Reject};

use super::billing::note_refund;
use super::credits::{OfLine, bill_credit, write_line};
use super::incoming::{Incoming, check_coordinator, fingerprint, is_new_document, units, writer};
use super::readers::Cards;
use super::tenders::{refund_as_known, refund_tenders, tender};
use crate::accounts::Role;
use crate::journal::Stamp;
use crate::outcome::Wait;
use crate::records::{Price, Sale, SaleId, SaleLine, Stage, Tax, VoucherRefund, counter_key, order_key};
use crate::rules::{Line, REFUND_ALLOWANCE, REFUND_FEE};
use crate::settings::{Settings, practice};
use crate::tables::{Banking, Customers, Documents, Ledger, Nodes, Posted, Sales, Stock};
use crate::wakes;

pub use counter::COUNTER_RULES;

/// Money that a till gave back, as its fact names it.
pub(in crate::post) struct Unmatched<'a> {
    participant: &'a str,
    refund_id: &'a str,
    /// Order, or till document.
    document: &'a str,
    pub amount_minor: i64,
    pub currency_code: &'a str,
    tender: i32,
    /// The fact, if it is a counter refund: that may have several tenders.
    counter: Option<&'a CounterRefundPaid>,
    fingerprint: [u8; 32],
}

impl<'a> Unmatched<'a> {
    /// `None`: the fact is about something else.
    pub(in crate::post) fn of(participant: &'a str, fact: Option<&'a Fact>) -> Option<Self> {
        let (fingerprint, refund_id, document, amount_minor, currency_code, tender) = match fact? {
            Fact::CounterRefundPaid(fact) => (
                fingerprint(&refund_as_known(fact)),
                &fact.refund_id,
                &fact.sale_id,
                fact.amount_minor,
                &fact.currency_code,
                fact.tender,
            ),
            Fact::RefundPaidOffline(fact) => (
                fingerprint(fact),
                &fact.refund_id,
                &fact.order_id,
                fact.amount_minor,
                &fact.currency_code,
                fact.tender,
            ),
            _ => return None,
        };
        let counter = if let Fact::CounterRefundPaid(fact) = fact? { Some(fact) } else { None };
        Some(Self { participant, refund_id, document, amount_minor, currency_code, tender, counter, fingerprint })
    }
}

pub(super) fn refund_committed<B: Customers + Documents + Ledger + Sales + Stock>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &RefundCommitted,
) -> Posted<(), B> {
    check_coordinator(incoming)?;
    let id = OrderId::new(&fact.refund_id)?;
    let document = format!("refund:{}:{id}", fact.node);
    if !is_new_document(books, &document, fact)? {
        return Ok(());
    }
    let stamp = incoming.stamp()?;
    let key = order_key(OrderId::new(&fact.order_id)?.as_str());
    if fact.cancelled {
        return cancelled_refunded(books, incoming, fact, (key, document), &stamp);
    }
    if fact.charge > 0 {
        return charge_refunded(books, incoming, fact, (key, document), &stamp);
    }
    let amount = required(&fact.amount, "amount")?;
    // A refund of nothing closes returned units whose price went back earlier.
    let closes = amount.minor == 0 && fact.with_return && books.settings().practice >= practice::REFUNDS_COUNT_ONCE;
    let mut committed = if closes { Price::default() } else { price_of(fact, amount.minor)? };
    let quantity = positive(fact.quantity, "quantity")?;
    let (sale, mut line, seller) = refundable(books, &key, &fact.order_id, fact.line)?;
    name_as_sold(books.settings(), &mut committed, &line.price);
    if currency(&amount.currency_code, "amount.currency_code")? != sale.currency {
        let message =
            format!("order {} is in {}, its refund in {}", fact.order_id, sale.currency, amount.currency_code);
        return Err(Reject::new(Reason::CurrencyMismatch, message).field("amount").into());
    }
    let node = (!fact.node.is_empty()).then(|| NodeId::new(&fact.node)).transpose()?;
    let (from, to) = (fact.refunded_total - quantity, fact.refunded_total);
    if from < 0 || to > line.quantity {
        let message = format!("units {from} to {to} of {} of order {} refunded", line.quantity, fact.order_id);
        return Err(Reject::new(Reason::ExceedsLine, message).field("refunded_total").into());
    }
    let about = format!("{id}, {} of order {}, line {}", units(quantity), fact.order_id, fact.line);
    let by_account = books.settings().practice >= practice::REFUNDS_BY_ACCOUNT;
    let (rule, price) = match (fact.with_return, by_account) {
        (false, _) => (&REFUND_ALLOWANCE, committed.clone()),
        (true, true) => (&REFUND_FEE, fee_of(books.settings(), fact, &line, &committed)?),
        (true, false) => (&REFUND_FEE, fee_by_units(fact, &line.price.part(from, to, line.quantity), &committed)?),
    };
    match (fact.with_return, by_account) {
        (false, true) => line.allow(&committed),
        (true, true) => line.refund(quantity, &committed, &price),
        (_, false) => {}
    }
    let entered_after = books.head().number;
    let posting = Line {
        node: node.as_ref(),
        item: Some(&line.stock_key.item),
        channel: &sale.channel,
        order_id: &fact.order_id,
        price: price.clone(),
        ..Line::new()
    };
    let by_voucher = !fact.voucher_id.is_empty();
    if !by_voucher {
        books.enter(rule, &seller, sale.currency, &stamp, &about, &[posting])?;
    }
    let (number, node, order_id) = (fact.line, node.as_ref(), fact.order_id.as_str());
    let of = OfLine { id: &key, number, sale: &sale, seller: &seller, node, order_id, about: &about };
    let credited = write_line(books, &of, line.clone(), &stamp)?;
    note_refund(books, &seller, &sale, &fact.order_id, &stamp);
    if by_voucher {
        note_counted(books, fact)?;
        note_elsewhere(books, &key, if fact.settled { amount.minor } else { 0 })?;
        books.put_document(document, fingerprint(fact));
        return Ok(());
    }
    remember_people(books, incoming, &Judged::of(fact, &seller, sale.currency, amount.minor));
    let change = price.as_part_of(&line.price);
    let owed = if fact.with_return { credited.less(&change) } else { credited.plus(&change) };
    // Earlier releases split lines otherwise: rounding is nothing to the customer.
    if price.owed_minor() != 0 || owed.owed_minor().abs() > rounding(&line.price) {
        let why = match (fact.with_return, owed.owed_minor() < 0) {
            (false, _) => "without return,",
            (true, true) => "kept of",
            (true, false) => "more than was owed,",
        };
        let owed = line.price.with(&owed);
        bill_credit(books, &of, (&owed, quantity, entered_after), format!("{why} refund {id}"), &stamp)?;
    }
    let elsewhere_minor = pay_other_order(books, fact, &sale, &seller, &stamp)?;
    note_elsewhere(books, &key, elsewhere_minor)?;
    books.put_document(document, fingerprint(fact));
    Ok(())
}

pub(super) fn refund_paid_offline<B: Customers + Documents + Ledger + Sales + Stock>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &RefundPaidOffline,
) -> Posted<(), B> {
    let (node, record) = writer(books, incoming)?;
    let id = OrderId::new(&fact.refund_id)?;
    let document = format!("payment:{node}:{id}");
    if !is_new_document(books, &document, fact)? {
        return Ok(());
    }
    let stamp = incoming.stamp()?;
    let key = order_key(OrderId::new(&fact.order_id)?.as_str());
    let (amount_minor, currency) = paid_amount(fact.amount_minor, &fact.currency_code)?;
    let is_exchange = fact.tender() == Tender::Split && books.settings().practice >= practice::CARD_READERS;
    let account = if is_exchange { Role::TillClearing } else { tender(fact.tender)?.role() };
    let (sale, mut line, seller) = refundable(books, &key, &fact.order_id, fact.line)?;
    let quantity = positive(fact.quantity, "quantity")?;
    if currency != sale.currency {
        let message = format!("order {} is in {}, its refund in {currency}", fact.order_id, sale.currency);
        return Err(Reject::new(Reason::CurrencyMismatch, message).field("currency_code").into());
    }
    let paid = Paid {
        about: format!("refund {id} at {node}, order {}, line {}", fact.order_id, fact.line),
        document: &fact.order_id,
        channel: &sale.channel,
        seller,
        currency,
        amount_minor,
        tenders: vec![(account, amount_minor)],
    };
    let with_return = !fact.return_id.is_empty();
    let share = line.price.part(0, quantity.min(line.quantity), line.quantity);
    let given = share.with(&share.charge().portion(amount_minor));
    if books.settings().practice >= practice::REFUNDS_BY_ACCOUNT {
        if with_return {
            line.refund(quantity, &given, &Price::default());
        } else {
            line.allow(&given);
        }
    }
    let allowed = if with_return { Price::default() } else { given };
    let posting = Line {
        node: Some(&node),
        item: Some(&line.stock_key.item),
        channel: &sale.channel,
        order_id: &fact.order_id,
        price: allowed.clone(),
        ..Line::new()
    };
    let entered_after = books.head().number;
    books.enter(&REFUND_ALLOWANCE, &paid.seller, currency, &stamp, &paid.about, &[posting])?;
    let (number, order_id, about) = (fact.line, fact.order_id.as_str(), paid.about.as_str());
    let of = OfLine { id: &key, number, sale: &sale, seller: &paid.seller, node: Some(&node), order_id, about };
    let credited = write_line(books, &of, line.clone(), &stamp)?;
    let owed = line.price.with(&credited.plus(&allowed.as_part_of(&line.price)));
    bill_credit(books, &of, (&owed, quantity, entered_after), format!("refund {id} at {node}"), &stamp)?;
    pay(books, &node, &record, &paid, &stamp)?;
    note_elsewhere(books, &key, amount_minor)?;
    note_refund(books, &paid.seller, &sale, &fact.order_id, &stamp);
    remember_people(
        books,
        incoming,
        &Judged {
            node: node.as_str(),
            refund_id: &fact.refund_id,
            order_id: &fact.order_id,
            with_return: !fact.return_id.is_empty(),
            people: fact.people.as_ref(),
            seller: &paid.seller,
            currency,
            amount_minor,
        },
    );
    books.put_document(document, fingerprint(fact));
    Ok(())
}

pub(super) fn counter_refund_paid<B: Banking + Customers + Documents + Ledger + Nodes + Sales>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &CounterRefundPaid,
) -> Posted<(), B> {
    let (node, record) = writer(books, incoming)?;
    let id = OrderId::new(&fact.refund_id)?;
    let document = format!("payment:{node}:{id}");
    if !is_new_document(books, &document, &refund_as_known(fact))? {
        return Ok(());
    }
    let stamp = incoming.stamp()?;
    let by_terms = books.settings().practice >= practice::RETURNS_BY_TERMS;
    if by_terms && fact.sale_id.is_empty() {
        return refund_unproven(books, incoming, fact, document, &stamp);
    }
    let sale_node = NodeId::new(&fact.sale_node)?;
    let key = counter_key(sale_node.as_str(), OrderId::new(&fact.sale_id)?.as_str());
    let (amount_minor, currency) = paid_amount(fact.amount_minor, &fact.currency_code)?;
    let tenders = refund_tenders(books.settings(), fact)?;
    let Some(sale) = books.sale(&key)? else {
        let message = format!("waits for counter sale {} at {sale_node}", fact.sale_id);
        return Err(Wait::partner(Stage::Whole, "SALE_NOT_KNOWN", key, message).into());
    };
    let paid = Paid {
        about: format!("refund {id} at {node}, counter sale {} at {sale_node}", fact.sale_id),
        document: &fact.sale_id,
        channel: &sale.channel,
        seller: sale.entity,
        currency,
        amount_minor,
        tenders,
    };
    if by_terms {
        refund_terms(books, incoming, fact, &key, &paid, &stamp)?;
    }
    pay(books, &node, &record, &paid, &stamp)?;
    Cards { tenders: &fact.tenders(), sale_id: &fact.sale_id, node: &node, entity: &record.entity, currency }
        .refunded(books, &stamp, &paid.about)?;
    books.put_document(document, fingerprint(&refund_as_known(fact)));
    Ok(())
}

/// Marks a voucher's refund as counted in the order's account. The voucher is already in the books and on the customer's bill. Returns false if the
/// refund belongs to no voucher.
fn note_counted<B: Customers>(books: &mut B, fact: &RefundCommitted) -> Posted<bool, B> {
    if fact.voucher_id.is_empty() {
        return Ok(false);
    }
    if let Some(refund) = books.voucher_refund(&fact.refund_id)? {
        books.put_voucher_refund(VoucherRefund { counted: true, ..refund });
    }
    Ok(true)
}

/// Books a till's refund for a sale or shipment that never becomes known. The refund is an allowance, and reverses no tax.
pub(in crate::post) fn allow_refund<B: Documents + Ledger + Nodes>(
    books: &mut B,
    refund: &Unmatched<'_>,
    stamp: &Stamp,
) -> Posted<(), B> {
    let Unmatched { participant, refund_id, document, amount_minor, currency_code, tender: wire, .. } = *refund;
    let node = NodeId::new(participant.strip_prefix("node/").unwrap_or_default())?;
    let Some(record) = books.node(&node)? else {
        return Err(Reject::new(Reason::UnknownNode, format!("node {node} is not registered")).into());
    };
    let (amount_minor, currency) = paid_amount(amount_minor, currency_code)?;
    let paid = Paid {
        about: format!("refund {refund_id} at {node}, without a sale"),
        document,
        channel: "store",
        seller: record.entity.clone(),
        currency,
        amount_minor,
        tenders: match refund.counter {
            Some(fact) => refund_tenders(books.settings(), fact)?,
            None => vec![(tender(wire)?.role(), amount_minor)],
        },
    };
    let allowed = Line {
        node: Some(&node),
        channel: paid.channel,
        order_id: paid.document,
        price: Price { sales_minor: amount_minor, ..Price::default() },
        ..Line::new()
    };
    books.enter(&REFUND_ALLOWANCE, &paid.seller, currency, stamp, &paid.about, &[allowed])?;
    pay(books, &node, &record, &paid, stamp)?;
    books.put_document(format!("payment:{node}:{refund_id}"), refund.fingerprint);
    Ok(())
}

/// The order line that units left on, and its seller: the entity of the node that shipped first.
fn refundable<B: Sales + Stock>(
    books: &mut B,
    key: &SaleId,
    order_id: &str,
    number: u32,
) -> Posted<(Sale, SaleLine, LegalEntity), B> {
    let Some(sale) = books.sale(key)? else {
        let message = format!("waits for order {order_id}");
        return Err(Wait::partner(Stage::Whole, "ORDER_NOT_KNOWN", key.clone(), message).into());
    };
    let Some(line) = books.sale_line(key, number)? else {
        // It may have come to the order since, and not be known here yet.
        let message = format!("order {order_id} has no line {number}");
        if books.settings().practice < practice::REFUNDS_BY_ACCOUNT {
            return Err(Reject::new(Reason::UnknownOrderLine, message).into());
        }
        let line = wakes::line(key, number);
        return Err(Wait::partner(Stage::Whole, Reason::UnknownOrderLine.code(), line, message).into());
    };
    let Some(first) = line.supplies.first() else {
        let message = format!("waits for a shipment of line {number} of order {order_id}");
        return Err(Wait::partner(Stage::Whole, "SHIPMENT_NOT_KNOWN", wakes::shipped(key, number), message).into());
    };
    let seller = books.issue(&first.issue)?.seller().clone();
    Ok((sale, line, seller))
}

/// Restocking fee of a refund. If the coordinator's release does not state the fee, it is the shortfall against the refund due, unless rounding
/// explains that.
fn fee_of(settings: &Settings, fact: &RefundCommitted, line: &SaleLine, given: &Price) -> Result<Price, Reject> {
    if let Some(fee) = &fact.fee {
        let mut parts = fee.taxes.iter().map(|tax| tax.tax_minor).chain([fee.net_minor]);
        if parts.any(|part| part.unsigned_abs() > MAX_AMOUNT_MINOR.unsigned_abs()) {
            return Err(Reject::new(Reason::AmountTooLarge, "the fee is too large").field("fee"));
        }
        let mut fee = refunded(fee.net_minor, &fee.taxes);
        name_as_sold(settings, &mut fee, &line.price);
        return Ok(fee);
    }
    let (from, whole) = (line.refunds.units, line.quantity);
    let own = line.price.part(from, (from + fact.quantity).min(whole), whole);
    if given.owed_minor() > own.owed_minor() + rounding(&line.price) {
        return Err(too_much(fact, &own, given));
    }
    let fee = less(&line.price.with(&line.account().refund_of(fact.quantity)), given);
    // More than was due: a till had paid a part of it before, unknown to the coordinator.
    Ok(if fee.owed_minor() > rounding(&line.price) { fee } else { Price::default() })
}

/// Rule of earlier releases: any shortfall against the units' price is a fee.
fn fee_by_units(fact: &RefundCommitted, own: &Price, given: &Price) -> Result<Price, Reject> {
    let fee = less(own, given);
    if fee.owed_minor() < 0 { Err(too_much(fact, own, given)) } else { Ok(fee) }
}

fn too_much(fact: &RefundCommitted, own: &Price, given: &Price) -> Reject {
    let message = format!(
        "refund {} is of {}, and the units had cost the customer {}",
        fact.refund_id,
        given.owed_minor(),
        own.owed_minor()
    );
    Reject::new(Reason::AmountTooLarge, message).field("amount")
}

/// Largest difference between two ways to split the same number of units off a line: one minor unit for each of its amounts, and one for their sum.
fn rounding(line: &Price) -> i64 {
    let amounts = [line.sales_minor, line.discount_minor, line.coupon_minor].into_iter();
    let amounts = amounts.chain(line.taxes.iter().map(|tax| tax.tax_minor)).filter(|minor| *minor != 0);
    i64::try_from(amounts.count()).unwrap_or(0) + 1
}

/// Charge less refund: net, and each tax by its jurisdiction and rate.
fn less(charged: &Price, refunded: &Price) -> Price {
    let mut taxes = charged.taxes.clone();
    for tax in &refunded.taxes {
        let same = |known: &&mut Tax| known.jurisdiction == tax.jurisdiction && known.rate_ppm == tax.rate_ppm;
        match taxes.iter_mut().find(same) {
            Some(known) => {
                known.taxable_minor -= tax.taxable_minor;
                known.tax_minor -= tax.tax_minor;
            }
            None => taxes.push(Tax { taxable_minor: -tax.taxable_minor, tax_minor: -tax.tax_minor, ..tax.clone() }),
        }
    }
    // A manufacturer's coupon was no money of the customer's.
    let net_minor = charged.sales_minor - charged.discount_minor - charged.coupon_minor - refunded.sales_minor;
    Price { sales_minor: net_minor, taxes, ..Price::default() }
}

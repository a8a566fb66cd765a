//! Code shared by all kinds of refund. It posts the payment to the customer, and records the people who decided on the refund.

use stockmesh_proto::common::v1::{RefundPeople, TaxLine, TaxRegime};
use stockmesh_proto::convert::{MAX_AMOUNT_MINOR, currency, principal_text};
use stockmesh_proto::feed::v1::RefundCommitted;
use stockmesh_types::{Currency, LegalEntity, NodeId, Reason, Reject};

use crate::accounts::Role;
use crate::journal::Stamp;
use crate::post::incoming::Incoming;
use crate::records::{JudgedRefund, Node, Price, SaleId, Tax};
use crate::rules::{Line, REFUND_OWED_TO_PAYER, REFUND_PAID, REFUND_PAID_FOR};
use crate::settings::{Settings, practice};
use crate::tables::{Customers, Ledger, Read, Sales};

/// A refund as people decided about it.
pub(super) struct Judged<'a> {
    pub node: &'a str,
    pub refund_id: &'a str,
    pub order_id: &'a str,
    /// The refund is for goods that were returned or cancelled. False if the customer keeps the goods, or returns them without a receipt.
    pub with_return: bool,
    pub people: Option<&'a RefundPeople>,
    pub seller: &'a LegalEntity,
    pub currency: Currency,
    pub amount_minor: i64,
}

impl<'a> Judged<'a> {
    pub(super) fn of(
        fact: &'a RefundCommitted,
        seller: &'a LegalEntity,
        currency: Currency,
        amount_minor: i64,
    ) -> Self {
        let RefundCommitted { node, refund_id, order_id, with_return, people, .. } = fact;
        let (with_return, people) = (*with_return || fact.cancelled, people.as_ref());
        Self { node, refund_id, order_id, with_return, people, seller, currency, amount_minor }
    }
}

/// A refund that was paid at a till.
pub(super) struct Paid<'a> {
    pub about: String,
    pub document: &'a str,
    pub channel: &'a str,
    pub seller: LegalEntity,
    pub currency: Currency,
    pub amount_minor: i64,
    /// Accounts that the money left, with their amounts.
    pub tenders: Vec<(Role, i64)>,
}

pub(super) fn pay<B: Ledger>(
    books: &mut B,
    node: &NodeId,
    payer: &Node,
    paid: &Paid<'_>,
    stamp: &Stamp,
) -> Read<(), B> {
    let lines = |counterparty| -> Vec<Line<'_>> {
        let line = |&(settlement, sales_minor): &(Role, i64)| Line {
            node: Some(node),
            channel: paid.channel,
            order_id: paid.document,
            counterparty: Some(counterparty),
            settlement,
            price: Price { sales_minor, ..Price::default() },
            ..Line::new()
        };
        paid.tenders.iter().map(line).collect()
    };
    let (payer, seller, currency, about) = (&payer.entity, &paid.seller, paid.currency, paid.about.as_str());
    if payer == seller {
        return books.enter(&REFUND_PAID, payer, currency, stamp, about, &lines(seller));
    }
    books.enter(&REFUND_PAID_FOR, payer, currency, stamp, about, &lines(seller))?;
    books.enter(&REFUND_OWED_TO_PAYER, seller, currency, stamp, about, &lines(payer))
}

/// Records a refund that is not paid back through any payment of the order.
pub(super) fn note_elsewhere<B: Sales>(books: &mut B, key: &SaleId, minor: i64) -> Read<(), B> {
    if let Some(mut sale) = books.sale(key)?.filter(|_| minor != 0) {
        sale.money.elsewhere_minor += minor;
        books.put_sale(key.clone(), sale);
    }
    Ok(())
}

/// Records refunds for the report of overrides: refunds for goods that customers keep, and refunds that needed a second person.
pub(super) fn remember_people<B: Customers>(books: &mut B, incoming: &Incoming<'_>, judged: &Judged<'_>) {
    let Judged { node, refund_id, order_id, with_return, people, seller, currency, amount_minor } = *judged;
    let Incoming { source, body, .. } = incoming;
    let people = people.cloned().unwrap_or_default();
    if books.settings().practice < practice::REFUND_PEOPLE || (with_return && people.approved_by.is_none()) {
        return;
    }
    let record = JudgedRefund {
        time_ms: body.time_ms,
        feed: source.feed.to_string(),
        feed_seq: source.seq,
        refund_id: refund_id.to_owned(),
        node: node.to_owned(),
        order_id: order_id.to_owned(),
        with_return,
        // An earlier release names the caller in the entry alone.
        asked_by: principal_text(people.asked_by.as_ref().or(body.principal.as_ref())),
        cashier: people.cashier,
        approved_by: principal_text(people.approved_by.as_ref()),
        entity: seller.clone(),
        currency,
        amount_minor,
    };
    books.put_judged_refund(record);
}

/// Net and taxes, as a price.
pub(super) fn refunded(net_minor: i64, taxes: &[TaxLine]) -> Price {
    let vat = i32::from(TaxRegime::Vat);
    let tax = |tax: &TaxLine| Tax {
        jurisdiction: tax.jurisdiction.clone(),
        vat: tax.regime == vat,
        rate_ppm: tax.rate_ppm,
        taxable_minor: tax.taxable_minor,
        tax_minor: tax.tax_minor,
    };
    Price { sales_minor: net_minor, taxes: taxes.iter().map(tax).collect(), ..Price::default() }
}

/// Amount of a refund as a price: net, and each tax. The parts must add up to the amount.
pub(super) fn price_of(fact: &RefundCommitted, amount_minor: i64) -> Result<Price, Reject> {
    let parts = fact.taxes.iter().map(|tax| tax.tax_minor).chain([fact.net_minor]);
    let sum: i128 = parts.clone().map(i128::from).sum();
    if sum != i128::from(amount_minor) || amount_minor <= 0 || parts.into_iter().any(|part| part < 0) {
        let message =
            format!("net {} and taxes are not the {amount_minor} refunded, or one is negative", fact.net_minor);
        return Err(Reject::new(Reason::Unbalanced, message).field("amount"));
    }
    if amount_minor > MAX_AMOUNT_MINOR {
        return Err(Reject::new(Reason::AmountTooLarge, "the refund is too large").field("amount"));
    }
    Ok(refunded(fact.net_minor, &fact.taxes))
}

/// Names each tax as the sale did. A sale posted by an earlier release keeps the code that its caller gave.
pub(super) fn name_as_sold(settings: &Settings, refunded: &mut Price, sold: &Price) {
    for tax in &mut refunded.taxes {
        let levied_by = settings.levied_by(&tax.jurisdiction);
        let known = sold.taxes.iter().find(|known| settings.levied_by(&known.jurisdiction) == levied_by);
        tax.jurisdiction = known.map_or(levied_by, |known| known.jurisdiction.clone());
    }
}

pub(super) fn paid_amount(amount_minor: i64, currency_code: &str) -> Result<(i64, Currency), Reject> {
    if amount_minor <= 0 || amount_minor > MAX_AMOUNT_MINOR {
        let message = format!("{amount_minor} was paid: an amount is positive, and not too large");
        return Err(Reject::new(Reason::InvalidValue, message).field("amount_minor"));
    }
    Ok((amount_minor, currency(currency_code, "currency_code")?))
}

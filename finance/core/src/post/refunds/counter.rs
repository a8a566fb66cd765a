//! Till refunds whose amount differs from the price of returned goods: restocking fees, goods that the customer keeps, goods without a receipt.
//!
//! A refund without a receipt reverses the tax that its node states for each line. If it states none, the whole amount reduces sales.

use stockmesh_proto::feed::v1::{CounterRefundPaid, SaleUnits};
use stockmesh_types::quantity::positive;
use stockmesh_types::{NodeId, share};

use super::paid::{Judged, Paid, paid_amount, pay, remember_people};
use crate::accounts::Role;
use crate::journal::Stamp;
use crate::post::credits::{OfLine, write_line};
use crate::post::incoming::{Incoming, fingerprint, posted_key, price, writer};
use crate::post::tenders::{refund_as_known, refund_tenders};
use crate::records::{Price, SaleId, SaleLine};
use crate::rules::{Amount, Line, REFUND_ALLOWANCE, REFUND_FEE, Rule, cr, dr, rules};
use crate::settings::practice::{TILL_FEES_INVOICED, TILLS_BY_THEIR_DAY};
use crate::tables::{Customers, Documents, Ledger, Nodes, Posted, Sales};

/// Channel of every counter sale.
const CHANNEL: &str = "store";

rules! {
    COUNTER_RULES;
    /// Refund for goods returned without a receipt, whose tax is not known.
    RETURN_UNPROVEN "return.unproven/1" "Refund without a receipt:" [
        dr(Role::SalesReturns, Amount::NetSales), cr(Role::RefundsPayable, Amount::Gross),
    ];
    /// Refund for goods returned without a receipt, with tax at the rates of their classes.
    RETURN_UNPROVEN_TAXED "return.unproven/2" "Refund without a receipt:" [
        dr(Role::SalesReturns, Amount::NetSales), dr(Role::TaxPayable, Amount::Taxes),
        cr(Role::RefundsPayable, Amount::Gross),
    ];
}

/// A refund for goods without a receipt. The till's entity owes it.
pub(super) fn refund_unproven<B: Customers + Documents + Ledger + Nodes>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &CounterRefundPaid,
    document: String,
    stamp: &Stamp,
) -> Posted<(), B> {
    let (node, record) = writer(books, incoming)?;
    let (amount_minor, currency) = paid_amount(fact.amount_minor, &fact.currency_code)?;
    let paid = Paid {
        about: format!("refund {} at {node}", fact.refund_id),
        document: "",
        channel: CHANNEL,
        seller: record.entity.clone(),
        currency,
        amount_minor,
        tenders: refund_tenders(books.settings(), fact)?,
    };
    let returned = |item, price| Line { node: Some(&node), item, channel: CHANNEL, price, ..Line::new() };
    let mut goods = Vec::new();
    if books.settings().practice >= TILLS_BY_THEIR_DAY {
        for (units, wire) in fact.units.iter().zip(&fact.prices) {
            let item = posted_key(books.settings(), &units.stock_key, "units.stock_key")?.item;
            goods.push((item, price(books.settings(), &Some(wire.clone()), "prices")?));
        }
    }
    let (rule, lines) = if goods.iter().map(|(_, price)| price.owed_minor()).sum::<i64>() == amount_minor {
        (&RETURN_UNPROVEN_TAXED, goods.iter().map(|(item, price)| returned(Some(item), price.clone())).collect())
    } else {
        (&RETURN_UNPROVEN, vec![returned(None, Price { sales_minor: amount_minor, ..Price::default() })])
    };
    books.enter(rule, &paid.seller, currency, stamp, &paid.about, &lines)?;
    pay(books, &node, &record, &paid, stamp)?;
    remember_at_till(books, incoming, fact, &paid);
    books.put_document(document, fingerprint(&refund_as_known(fact)));
    Ok(())
}

/// Posts the fee withheld from a refund, or the refund for goods that the customer keeps.
pub(super) fn refund_terms<B: Customers + Ledger + Nodes + Sales>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &CounterRefundPaid,
    key: &SaleId,
    paid: &Paid<'_>,
    stamp: &Stamp,
) -> Posted<(), B> {
    let is_kept = fact.return_ids.is_empty() && !fact.units.is_empty();
    let (rule, minor) = if is_kept { (&REFUND_ALLOWANCE, paid.amount_minor) } else { (&REFUND_FEE, fact.fee_minor) };
    if minor > 0 {
        let (node, _) = writer(books, incoming)?;
        let lines = refunded_lines(books, key, &fact.units)?;
        let parts = split(&lines, minor);
        let postings: Vec<_> = lines
            .iter()
            .zip(parts)
            .map(|((_, line, _), price)| Line {
                node: Some(&node),
                item: Some(&line.stock_key.item),
                channel: paid.channel,
                order_id: paid.document,
                price,
                ..Line::new()
            })
            .collect();
        books.enter(rule, &paid.seller, paid.currency, stamp, &paid.about, &postings)?;
        let allowed = lines.iter().zip(&postings).filter(|_| is_kept);
        let allowed: Vec<_> = allowed.map(|((number, ..), line)| (*number, line.price.clone())).collect();
        note_allowed(books, key, &allowed, (&node, paid), stamp)?;
        // An order's fees are the coordinator's to tell.
        if !is_kept && key.starts_with("sale:") && books.settings().practice >= TILL_FEES_INVOICED {
            for ((number, ..), fee) in lines.iter().zip(&postings).filter(|(_, fee)| !fee.price.is_zero()) {
                let Some(mut line) = books.sale_line(key, *number)? else { continue };
                line.keep_at_till(&fee.price);
                books.put_sale_line(key.clone(), *number, line);
            }
        }
    }
    remember_at_till(books, incoming, fact, paid);
    Ok(())
}

/// Records allowances on their lines, so that the goods are credited that much less if they come back later.
fn note_allowed<B: Ledger + Sales>(
    books: &mut B,
    key: &SaleId,
    allowed: &[(u32, Price)],
    (node, paid): (&NodeId, &Paid<'_>),
    stamp: &Stamp,
) -> Posted<(), B> {
    let Some(sale) = books.sale(key)? else { return Ok(()) };
    for (number, price) in allowed {
        let Some(mut line) = books.sale_line(key, *number)? else { continue };
        line.allow(price);
        let (seller, order_id, about) = (&paid.seller, paid.document, paid.about.as_str());
        let of = OfLine { id: key, number: *number, sale: &sale, seller, node: Some(node), order_id, about };
        write_line(books, &of, line, stamp)?;
    }
    Ok(())
}

/// Lines of a sale that a refund is for, each with its units.
fn refunded_lines<B: Sales>(books: &mut B, key: &SaleId, units: &[SaleUnits]) -> Posted<Vec<(u32, SaleLine, i64)>, B> {
    let numbers = books.sale(key)?.map(|sale| sale.lines).unwrap_or_default();
    let mut lines = Vec::new();
    for (n, SaleUnits { stock_key, quantity, sale_line }) in units.iter().enumerate() {
        let stock_key = posted_key(books.settings(), stock_key, &format!("units[{n}].stock_key"))?;
        let mut left = positive(*quantity, &format!("units[{n}].quantity"))?;
        for number in numbers.iter().filter(|number| [0, **number].contains(sale_line)) {
            let Some(line) = books.sale_line(key, *number)? else { continue };
            let here = left.min(line.quantity);
            if line.stock_key == stock_key && here > 0 {
                lines.push((*number, line, here));
                left -= here;
            }
        }
    }
    Ok(lines)
}

fn remember_at_till<B: Customers>(books: &mut B, incoming: &Incoming<'_>, fact: &CounterRefundPaid, paid: &Paid<'_>) {
    let node = incoming.source.feed.participant.strip_prefix("node/").unwrap_or_default();
    let judged = Judged {
        node,
        refund_id: &fact.refund_id,
        order_id: &fact.sale_id,
        // Without a receipt, nobody but the till says that they were bought.
        with_return: !fact.return_ids.is_empty() && !fact.sale_id.is_empty(),
        people: fact.people.as_ref(),
        seller: &paid.seller,
        currency: paid.currency,
        amount_minor: paid.amount_minor,
    };
    remember_people(books, incoming, &judged);
}

/// Splits an amount over the prices of lines, including their taxes.
fn split(lines: &[(u32, SaleLine, i64)], minor: i64) -> Vec<Price> {
    let prices: Vec<Price> = lines.iter().map(|(_, line, units)| line.price.part(0, *units, line.quantity)).collect();
    let owed = |price: &Price| price.owed_minor().max(0);
    let whole: i64 = prices.iter().map(owed).sum();
    let mut at = 0;
    let part = |price: &Price| {
        let to = at + owed(price);
        let minor = share(minor, at, to, whole.max(1));
        at = to;
        price.with(&price.charge().portion(minor))
    };
    prices.iter().map(part).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rule_balances() {
        let line = Line { price: Price { sales_minor: 800, ..Price::default() }, channel: CHANNEL, ..Line::new() };
        for rule in COUNTER_RULES {
            let mut postings = Vec::new();
            line.post(rule, &mut postings);
            assert_eq!(postings.iter().map(|posting| posting.amount_minor).collect::<Vec<_>>(), [800, -800]);
        }
    }
}

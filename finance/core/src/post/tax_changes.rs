//! New taxes of an order that changed: everything posted at the old prices is reversed, and posted at the new ones.
//!
//! Taxes change only before goods ship. But a node's shipment can reach finance ahead of the coordinator's fact, so revenue may have to be posted
//! again too. The balances are the same in either order of arrival.

use stockmesh_proto::common::v1::Order;
use stockmesh_proto::feed::v1::OrderTaxChanged;
use stockmesh_types::{ItemId, LegalEntity, NodeId, OrderId, Reason};

use super::billing::{Billed, bill_entry, owed_again};
use super::charges::{CHARGES_REVERSED, SHIPMENT_CHARGES};
use super::estimates::{Sold, owe_principals};
use super::incoming::{Incoming, check_coordinator, price};
use super::orders::enter_deposit;
use super::unpaid::note_prices;
use crate::accounts::Role;
use crate::journal::Stamp;
use crate::outcome::Wait;
use crate::records::{
    BillKind, BillLine, ChargeState, Price, Sale, SaleCharge, SaleLine, Settlement, Stage, order_key,
};
use crate::rules::{
    CANCEL_DEPOSIT, Line, SHIPMENT_DEPOSIT_TRANSFER, SHIPMENT_DEPOSIT_VAT, SHIPMENT_REVENUE, VOID_REVENUE,
};
use crate::tables::{Currencies, Customers, Documents, Ledger, Posted, Sales, Stock};
use crate::wakes;

/// Goods or a charge whose revenue was posted at the old price.
struct Earned {
    seller: LegalEntity,
    /// Node and item; `None`: a charge.
    goods: Option<(NodeId, ItemId)>,
    /// Name on invoices.
    name: String,
    quantity: i64,
    old: Price,
    new: Price,
}

pub(super) fn order_tax_changed<B: Currencies + Customers + Documents + Ledger + Sales + Stock>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &OrderTaxChanged,
) -> Posted<(), B> {
    check_coordinator(incoming)?;
    let id = OrderId::new(&fact.order_id)?;
    let (key, stamp) = (order_key(id.as_str()), incoming.stamp()?);
    let Some(mut sale) = books.sale(&key)? else {
        return Err(Wait::partner(Stage::Whole, "ORDER_NOT_KNOWN", key, format!("waits for order {id}")).into());
    };
    // Lines and charges at their old price negated, and at their new price. Everything is checked before anything is posted.
    let (mut lines, mut charges, mut earned, mut cancelled) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    let mut changed = Vec::new();
    for told in &fact.lines {
        let Some(line) = books.sale_line(&key, told.line)? else {
            let (reason, message) = (Reason::UnknownOrderLine.code(), format!("order {id} has no line {}", told.line));
            return Err(Wait::partner(Stage::Whole, reason, wakes::line(&key, told.line), message).into());
        };
        let new = price(books.settings(), &told.price, "lines.price")?;
        if new == line.price {
            continue;
        }
        if line.returned > 0 || !line.refunds.is_none() {
            let message = format!(
                "line {} of order {id} was returned or refunded at its old taxes: book the difference by journal, and clear this",
                told.line
            );
            return Err(Wait::person(Stage::Whole, Reason::TaxMismatch.code(), message).into());
        }
        let (item, mut from) = (&line.stock_key.item, 0);
        for supply in &line.supplies {
            let (issue, quantity) = (books.issue(&supply.issue)?, supply.quantity);
            let [old, new] = [&line.price, &new].map(|price| price.part(from, from + quantity, line.quantity));
            let (seller, name) = (issue.seller().clone(), issue.stock_key.item.to_string());
            earned.push(Earned { seller, goods: Some((issue.node, item.clone())), name, quantity, old, new });
            from += quantity;
        }
        for price in [line.price.negated(), new.clone()] {
            cancelled.push((item.clone(), price.part(line.quantity - line.cancelled, line.quantity, line.quantity)));
            lines.push((told.line, SaleLine { price, ..line.clone() }));
        }
        changed.push((told.line, SaleLine { price: new, ..line }));
    }
    for told in &fact.charges {
        let new = price(books.settings(), &told.price, "charges.price")?;
        let differs = |charge: &&mut SaleCharge| charge.charge == told.charge && charge.price != new;
        let Some(charge) = sale.charges.iter_mut().find(differs) else { continue };
        charges.extend([charge.price.negated(), new.clone()].map(|price| SaleCharge { price, ..charge.clone() }));
        let old = std::mem::replace(&mut charge.price, new.clone());
        if let ChargeState::Earned(seller) = &charge.state {
            earned.push(Earned {
                seller: seller.clone(),
                goods: None,
                name: charge.name.clone(),
                quantity: 1,
                old,
                new,
            });
        }
    }

    let kept = lines.iter().map(|(_, line)| line.price.part(0, line.quantity - line.cancelled, line.quantity));
    let prices: Vec<Price> = kept.chain(charges.iter().map(|charge| charge.price.clone())).collect();
    note_prices(&mut sale, prices.iter(), Some(incoming.body.time_ms), books.settings().practice);
    books.put_sale(key.clone(), sale.clone());
    for (number, line) in changed {
        books.put_sale_line(key.clone(), number, line);
    }
    let about = format!("order {id}, whose taxes changed");
    if sale.settlement == Settlement::Deposit {
        let order = Order { order_id: id.to_string(), channel: sale.channel.clone(), ..Order::default() };
        enter_deposit(books, &order, &sale.entity, sale.currency, &stamp, (&lines, &charges))?;
        let (channel, order_id) = (sale.channel.as_str(), id.as_str());
        let cancelled: Vec<Line<'_>> = cancelled
            .iter()
            .map(|(item, price)| Line { item: Some(item), channel, order_id, price: price.clone(), ..Line::new() })
            .collect();
        books.enter(&CANCEL_DEPOSIT, &sale.entity, sale.currency, &stamp, &about, &cancelled)?;
    }
    earned.iter().try_for_each(|earned| earn_again(books, (&sale, id.as_str()), earned, &about, &stamp))
}

/// Voids revenue at the old price, and posts it at the new one, as a shipment does.
fn earn_again<B: Customers + Documents + Ledger + Sales>(
    books: &mut B,
    (sale, order_id): (&Sale, &str),
    earned: &Earned,
    about: &str,
    stamp: &Stamp,
) -> Posted<(), B> {
    let Earned { seller, goods, name, quantity, old, new } = earned;
    let (channel, currency) = (sale.channel.as_str(), sale.currency);
    let passed_on = sale.settlement == Settlement::Deposit && sale.entity != *seller;
    let line = |price: &Price, counterparty| Line {
        node: goods.as_ref().map(|(node, _)| node),
        item: goods.as_ref().map(|(_, item)| item),
        channel,
        order_id,
        counterparty: Some(counterparty),
        settlement: if passed_on { Role::Intercompany } else { sale.settlement.role() },
        price: price.clone(),
        ..Line::new()
    };
    let difference = [line(&old.negated(), seller), line(new, seller)];
    if passed_on {
        books.enter(&SHIPMENT_DEPOSIT_TRANSFER, &sale.entity, currency, stamp, about, &difference)?;
    }
    if sale.settlement == Settlement::Deposit {
        books.enter(&SHIPMENT_DEPOSIT_VAT, &sale.entity, currency, stamp, about, &difference)?;
    }
    let (void, earn) =
        if goods.is_some() { (&VOID_REVENUE, &SHIPMENT_REVENUE) } else { (&CHARGES_REVERSED, &SHIPMENT_CHARGES) };
    for (rule, kind, price) in [(void, BillKind::CreditNote, old), (earn, BillKind::Invoice, new)] {
        let entered_after = books.head().number;
        books.enter(rule, seller, currency, stamp, about, &[line(price, &sale.entity)])?;
        let bill = Billed { kind, entity: seller, sale, order_id, about: about.to_owned(), entered_after };
        bill_entry(
            books,
            bill,
            vec![BillLine { item: name.clone(), quantity: *quantity, price: price.clone() }],
            stamp,
        )?;
        if let Some((node, _)) = goods {
            let sold = Sold { entity: seller, node, channel, order_id, currency, about };
            owe_principals(books, &sold, std::slice::from_ref(price), kind == BillKind::CreditNote, stamp)?;
        }
    }
    Ok(owed_again(books, seller, sale, order_id, stamp)?)
}

//! New taxes of an order that changed: everything posted at the old prices is reversed, and posted at the new ones.
//!
//! Taxes change only before goods ship. But a node's shipment can reach finance ahead of the coordinator's fact, so revenue may have to be posted
//! again too. The balances are the same in either order of arrival.
//!
//! A rate of 0 is the same at home and for an export, so such amounts are also reversed and posted again when only the destination changes.

use stockmesh_proto::common::v1::Order;
use stockmesh_proto::feed::v1::{OrderDeliveryChanged, OrderTaxChanged};
use stockmesh_types::{ItemId, LegalEntity, NodeId, OrderId, Reason};

use super::billing::{Billed, bill_entry, owed_again};
use super::charges::{CHARGES_REVERSED, SHIPMENT_CHARGES};
use super::estimates::{Sold, owe_principals};
use super::incoming::{Incoming, check_coordinator, price};
use super::orders::{destination, enter_deposit};
use super::unpaid::{note_prices, post_paid_ahead};
use crate::accounts::Role;
use crate::journal::Stamp;
use crate::outcome::Wait;
use crate::records::{
    BillKind, BillLine, ChargeState, Price, Sale, SaleCharge, SaleLine, Settlement, Stage, order_key,
};
use crate::rules::{
    CANCEL_DEPOSIT, Line, SHIPMENT_DEPOSIT_TRANSFER, SHIPMENT_DEPOSIT_VAT, SHIPMENT_REVENUE, VOID_REVENUE,
};
use crate::settings::practice::ADDRESSES_FOLLOWED;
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

impl Earned {
    fn of_line<B: Stock>(books: &mut B, line: &SaleLine, new: &Price) -> Posted<Vec<Self>, B> {
        let (item, mut from, mut earned) = (&line.stock_key.item, 0, Vec::new());
        for supply in &line.supplies {
            let (issue, quantity) = (books.issue(&supply.issue)?, supply.quantity);
            let [old, new] = [&line.price, new].map(|price| price.part(from, from + quantity, line.quantity));
            let (seller, name) = (issue.seller().clone(), issue.stock_key.item.to_string());
            earned.push(Self { seller, goods: Some((issue.node, item.clone())), name, quantity, old, new });
            from += quantity;
        }
        Ok(earned)
    }

    fn of_charge(charge: &SaleCharge, new: &Price) -> Option<Self> {
        let ChargeState::Earned(seller) = &charge.state else { return None };
        let (seller, name) = (seller.clone(), charge.name.clone());
        Some(Self { seller, goods: None, name, quantity: 1, old: charge.price.clone(), new: new.clone() })
    }

    /// Whether its customer's deposit is held by another legal entity than sold it.
    fn is_passed_on(&self, sale: &Sale) -> bool {
        sale.settlement == Settlement::Deposit && sale.entity != self.seller
    }

    fn line<'a>(
        &'a self,
        (sale, order_id): (&'a Sale, &'a str),
        price: &Price,
        counterparty: &'a LegalEntity,
    ) -> Line<'a> {
        Line {
            node: self.goods.as_ref().map(|(node, _)| node),
            item: self.goods.as_ref().map(|(_, item)| item),
            channel: &sale.channel,
            order_id,
            counterparty: Some(counterparty),
            settlement: if self.is_passed_on(sale) { Role::Intercompany } else { sale.settlement.role() },
            price: price.clone(),
            ..Line::new()
        }
    }
}

fn placed_order<B: Sales>(books: &mut B, id: &OrderId) -> Posted<Sale, B> {
    let key = order_key(id.as_str());
    match books.sale(&key)? {
        Some(sale) => Ok(sale),
        None => Err(Wait::partner(Stage::Whole, "ORDER_NOT_KNOWN", key, format!("waits for order {id}")).into()),
    }
}

/// Moves what an order has declared without tax to its new destination. Earlier entries keep theirs, so that no filed return changes.
pub(super) fn order_delivery_changed<B: Currencies + Customers + Documents + Ledger + Sales + Stock>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &OrderDeliveryChanged,
) -> Posted<(), B> {
    let is_followed = !fact.too_late && books.settings().practice >= ADDRESSES_FOLLOWED;
    let Some(place) = fact.ship_to.as_ref().filter(|_| is_followed) else { return Ok(()) };
    check_coordinator(incoming)?;
    let (id, stamp) = (OrderId::new(&fact.order_id)?, incoming.stamp()?);
    let (mut sale, new) = (placed_order(books, &id)?, destination(books.settings(), place));
    if new == sale.destination {
        return Ok(());
    }
    let (key, order_id) = (order_key(id.as_str()), id.as_str());
    let about = format!("order {id}, whose destination changed");
    let mut earned = Vec::from_iter(sale.charges.iter().filter_map(|charge| Earned::of_charge(charge, &charge.price)));
    for line in books.sale_lines(&key, &sale)? {
        earned.extend(Earned::of_line(books, &line, &line.price)?);
    }
    earned.retain(|one| one.old.taxes.is_empty() || one.old.taxes.iter().any(|tax| tax.rate_ppm == 0));
    // A capture may be dated after this change.
    let ahead =
        Stamp { posting: sale.money.changed_on.map_or(stamp.posting, |day| day.max(stamp.posting)), ..stamp.clone() };
    let paid = sale.money.paid_ahead.clone();
    let taxed = paid.iter().filter(|tax| tax.rate_ppm > 0).cloned().collect();

    post_paid_ahead(books, order_id, &mut sale, taxed, &ahead)?;
    for one in &earned {
        post_revenue(books, (&sale, order_id), one, BillKind::CreditNote, &about, &stamp)?;
    }
    let old = std::mem::replace(&mut sale.destination, new);
    sale.earlier_destinations.push((books.head().number, old));
    post_paid_ahead(books, order_id, &mut sale, paid, &ahead)?;
    books.put_sale(key, sale.clone());
    for one in &earned {
        post_revenue(books, (&sale, order_id), one, BillKind::Invoice, &about, &stamp)?;
        owed_again(books, &one.seller, &sale, order_id, &stamp)?;
    }
    Ok(())
}

pub(super) fn order_tax_changed<B: Currencies + Customers + Documents + Ledger + Sales + Stock>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &OrderTaxChanged,
) -> Posted<(), B> {
    check_coordinator(incoming)?;
    let id = OrderId::new(&fact.order_id)?;
    let (key, stamp) = (order_key(id.as_str()), incoming.stamp()?);
    let mut sale = placed_order(books, &id)?;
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
        earned.extend(Earned::of_line(books, &line, &new)?);
        for price in [line.price.negated(), new.clone()] {
            let part = price.part(line.quantity - line.cancelled, line.quantity, line.quantity);
            cancelled.push((line.stock_key.item.clone(), part));
            lines.push((told.line, SaleLine { price, ..line.clone() }));
        }
        changed.push((told.line, SaleLine { price: new, ..line }));
    }
    for told in &fact.charges {
        let new = price(books.settings(), &told.price, "charges.price")?;
        let differs = |charge: &&mut SaleCharge| charge.charge == told.charge && charge.price != new;
        let Some(charge) = sale.charges.iter_mut().find(differs) else { continue };
        charges.extend([charge.price.negated(), new.clone()].map(|price| SaleCharge { price, ..charge.clone() }));
        earned.extend(Earned::of_charge(charge, &new));
        charge.price = new;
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
    let Earned { seller, old, new, .. } = earned;
    let difference = [&old.negated(), new].map(|price| earned.line((sale, order_id), price, seller));
    if earned.is_passed_on(sale) {
        books.enter(&SHIPMENT_DEPOSIT_TRANSFER, &sale.entity, sale.currency, stamp, about, &difference)?;
    }
    if sale.settlement == Settlement::Deposit {
        books.enter(&SHIPMENT_DEPOSIT_VAT, &sale.entity, sale.currency, stamp, about, &difference)?;
    }
    for kind in [BillKind::CreditNote, BillKind::Invoice] {
        post_revenue(books, (sale, order_id), earned, kind, about, stamp)?;
    }
    Ok(owed_again(books, seller, sale, order_id, stamp)?)
}

/// A credit note voids the revenue at the old price, and an invoice posts it at the new one.
fn post_revenue<B: Customers + Documents + Ledger + Sales>(
    books: &mut B,
    (sale, order_id): (&Sale, &str),
    earned: &Earned,
    kind: BillKind,
    about: &str,
    stamp: &Stamp,
) -> Posted<(), B> {
    let Earned { seller, goods, name, quantity, old, new } = earned;
    let (channel, currency, is_void) = (sale.channel.as_str(), sale.currency, kind == BillKind::CreditNote);
    let (void, earn) =
        if goods.is_some() { (&VOID_REVENUE, &SHIPMENT_REVENUE) } else { (&CHARGES_REVERSED, &SHIPMENT_CHARGES) };
    let (rule, price) = if is_void { (void, old) } else { (earn, new) };
    let entered_after = books.head().number;
    books.enter(rule, seller, currency, stamp, about, &[earned.line((sale, order_id), price, &sale.entity)])?;
    let bill = Billed { kind, entity: seller, sale, order_id, about: about.to_owned(), entered_after };
    bill_entry(books, bill, vec![BillLine { item: name.clone(), quantity: *quantity, price: price.clone() }], stamp)?;
    if let Some((node, _)) = goods {
        let sold = Sold { entity: seller, node, channel, order_id, currency, about };
        owe_principals(books, &sold, std::slice::from_ref(price), is_void, stamp)?;
    }
    Ok(())
}

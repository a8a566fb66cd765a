//! The price of goods that are added to an order. Its earlier lines keep their prices, so the new line gets all that it saves the order.
//!
//! The savings are stored as the line's discounts before the coordinator is asked, and count against budgets and limits like the order's others.

use std::cell::RefCell;
use std::sync::Arc;

use kit::Desk;
use kit::store::{Connection, Stop};
use stockmesh_desk_core::bundles::item_of;
use stockmesh_desk_core::prices::quoted::{PricedOrder, customer_of};
use stockmesh_pricing::promotions::spread;
use stockmesh_pricing::seen_minor;
use stockmesh_proto::common::v1::{Order, OrderLine};
use stockmesh_proto::desk::v1::{OfferOutcome, OfferVerdict};
use stockmesh_service::clock::now_ms;
use stockmesh_types::Reject;

use super::basket::Limited;
use super::{bundles, discounts, is_listed, quote, tax_rates, today};
use crate::promotions::budgets;

/// The offers of `after`, each with its part of what that basket saves beyond `before`.
fn gained(before: &[OfferVerdict], mut after: Vec<OfferVerdict>) -> Vec<OfferVerdict> {
    let saved = |offers: &[OfferVerdict], id: Option<&String>| -> i64 {
        let applied = offers.iter().filter(|one| one.outcome() == OfferOutcome::Applied);
        applied.filter(|one| id.is_none_or(|id| one.promotion_id == *id)).map(|one| one.discount_minor).sum()
    };
    let more = |id: Option<&String>| (saved(&after, id) - saved(before, id)).max(0);
    let weights: Vec<i64> = after.iter().map(|one| more(Some(&one.promotion_id))).collect();
    let parts = spread(more(None), &weights);
    after.iter_mut().zip(parts).for_each(|(one, minor)| one.discount_minor = minor);
    after.retain(|one| one.discount_minor > 0);
    after
}

/// The amount that [`added_minor`] gives, and the offers that it includes. It writes: loans that are in an offer's way are recalled.
fn price(
    desk: &Desk,
    connection: &Connection,
    order: &Order,
    added: &OrderLine,
) -> Result<Option<(i64, Vec<OfferVerdict>)>, Stop> {
    let mut lines = Vec::new();
    for line in order.lines.iter().filter(|line| line.quantity > 0) {
        let is_sold = bundles::not_for_sale(connection, &[item_of(line).to_owned()])?.is_none();
        if is_sold && is_listed(connection, &order.channel, &order.currency_code, today(desk), item_of(line))? {
            lines.push(OrderLine { price: None, ..line.clone() });
        }
    }
    let given = discounts::of_order(connection, &order.order_id)?.into_iter();
    let mut codes: Vec<_> = given.filter(|one| !one.name.is_empty()).map(|one| one.code).collect();
    codes.retain(|code| !code.is_empty());
    codes.sort();
    codes.dedup();
    let priced = |lines: Vec<OrderLine>, limited: Limited<'_>| {
        let asked = Order { lines, charges: Vec::new(), ..order.clone() };
        quote::price_now(desk, connection, asked, &codes, limited).map(|(priced, _)| priced)
    };
    let (waiting, all) =
        (RefCell::new(Vec::new()), lines.iter().cloned().chain([OrderLine { price: None, ..added.clone() }]));
    let after = match priced(all.collect(), Limited::Check(&waiting)) {
        // The order's own checks say what is wrong with such a line.
        Err(Stop::Reject(_)) => return Ok(None),
        after => after?,
    };
    for claim in waiting.into_inner() {
        budgets::recall(connection, &order.order_id, &claim, now_ms())?;
    }
    // An offer that has run out must not charge the new line with what it saved the earlier ones.
    let before =
        if lines.is_empty() { PricedOrder::default() } else { priced(lines, Limited::As(&after.answer.offers))? };
    let total = |priced: &PricedOrder| -> i64 {
        let prices = priced.order.lines.iter().filter_map(|line| line.price.as_ref());
        prices.map(|price| seen_minor(price, price.taxes_inside)).sum()
    };
    let is_gross =
        after.order.lines.last().and_then(|line| line.price.as_ref()).is_some_and(|price| price.taxes_inside);
    let due_minor = (total(&after) - total(&before)).max(0);
    Ok(is_gross.then(|| (due_minor, gained(&before.answer.offers, after.answer.offers))))
}

/// The amount by which a line raises an order's total, with tax, by today's list and promotions. `order` has the units that are not cancelled.
/// If the line's own price is that amount, its offers are spent. `None`: the list has no price for the item, or one without tax.
pub async fn added_minor(desk: &Arc<Desk>, order: Order, added: &OrderLine) -> Result<Option<i64>, Reject> {
    tax_rates::refresh(desk, customer_of(&order)).await?;
    let (shared, added) = (Arc::clone(desk), added.clone());
    let write = move |connection: &Connection| {
        // The order's own discounts and codes may not be recorded yet.
        if let Some(placed) = discounts::Placed::load(&shared, connection, &order.order_id)? {
            placed.record(connection)?;
        }
        let Some((due_minor, offers)) = price(&shared, connection, &order, &added)? else { return Ok(None) };
        if added.price.as_ref().is_some_and(|price| seen_minor(price, true) == due_minor) && !offers.is_empty() {
            discounts::set_added(&shared, connection, &order, &added, &offers)?;
        }
        Ok(Some(due_minor))
    };
    desk.writer.run(write).await
}

/// Frees the offers of a line that the coordinator refused.
pub async fn not_added(desk: &Arc<Desk>, order: Order, added: OrderLine) -> Result<(), Reject> {
    let shared = Arc::clone(desk);
    desk.writer.run(move |connection| Ok(discounts::set_added(&shared, connection, &order, &added, &[])?)).await
}

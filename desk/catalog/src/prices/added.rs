//! The price of goods that are added to an order. Its earlier lines keep their prices, so the new line gets all that it saves the order.

use std::sync::Arc;

use kit::Desk;
use kit::store::{Connection, Stop};
use stockmesh_desk_core::bundles::item_of;
use stockmesh_pricing::seen_minor;
use stockmesh_proto::common::v1::{Order, OrderLine};
use stockmesh_types::Reject;

use super::basket::Limited;
use super::{bundles, discounts, is_listed, quote, tax_rates, today};

/// The amount by which a line raises an order's total, with tax, by today's list and the promotions without a limit. `order` has the units that
/// are not cancelled. `None`: the list has no price for the item, or one without tax.
pub async fn added_minor(desk: &Arc<Desk>, order: Order, added: &OrderLine) -> Result<Option<i64>, Reject> {
    tax_rates::refresh(desk, "").await?;
    let (shared, added) = (Arc::clone(desk), OrderLine { price: None, ..added.clone() });
    let read = move |connection: &Connection| {
        let mut lines = Vec::new();
        for line in order.lines.iter().filter(|line| line.quantity > 0) {
            let is_sold = bundles::not_for_sale(connection, &[item_of(line).to_owned()])?.is_none();
            if is_sold && is_listed(connection, &order.channel, &order.currency_code, today(&shared), item_of(line))? {
                lines.push(OrderLine { price: None, ..line.clone() });
            }
        }
        let given = discounts::of_order(connection, &order.order_id)?.into_iter();
        let mut codes: Vec<_> = given.filter(|one| !one.name.is_empty()).map(|one| one.code).collect();
        codes.retain(|code| !code.is_empty());
        codes.sort();
        codes.dedup();
        let total = |lines: Vec<OrderLine>| -> Result<(i64, bool), Stop> {
            let asked = Order { lines, charges: Vec::new(), ..order.clone() };
            let (priced, _) = quote::price_now(&shared, connection, asked, &codes, Limited::LeaveOut)?;
            let prices: Vec<_> = priced.order.lines.into_iter().filter_map(|line| line.price).collect();
            let is_gross = prices.last().is_some_and(|price| price.taxes_inside);
            Ok((prices.iter().map(|price| seen_minor(price, price.taxes_inside)).sum(), is_gross))
        };
        let before_minor = if lines.is_empty() { 0 } else { total(lines.clone())?.0 };
        lines.push(added);
        match total(lines) {
            Ok((after_minor, is_gross)) => Ok(is_gross.then_some((after_minor - before_minor).max(0))),
            // The order's own checks say what is wrong with such a line.
            Err(Stop::Reject(_)) => Ok(None),
            Err(stop) => Err(stop),
        }
    };
    desk.readers.read(read).await
}

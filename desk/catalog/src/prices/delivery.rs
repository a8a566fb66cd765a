//! The price of delivery, and the check of the charges that people name. Orders of shops and other systems keep their own charges.

use std::sync::Arc;

use kit::Desk;
use kit::store::{Connection, Stop, StoreError, params};
pub use stockmesh_desk_core::prices::delivery::DeliveryPrice;
use stockmesh_desk_core::story::Told;
use stockmesh_proto::common::v1::{ChargeKind, LinePrice, Order, OrderCharge};
use stockmesh_proto::convert::{check_price, money_text, principal};
use stockmesh_proto::desk::v1::QuotePricesResponse;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::prices::check_charges;
use stockmesh_types::{Currency, Principal, Reject, is_person};

use super::{Settings, order_quotes, price_order};

pub(super) const MIGRATION: &str = "
CREATE TABLE delivery_price (
    currency TEXT PRIMARY KEY,
    price_minor INTEGER NOT NULL,      -- 0: none
    free_from_minor INTEGER NOT NULL   -- 0: never free
) STRICT, WITHOUT ROWID;
";

pub(super) fn get(connection: &Connection, currency_code: &str) -> Result<DeliveryPrice, StoreError> {
    if Currency::new(currency_code).is_err() {
        return Ok(DeliveryPrice::default());
    }
    let sql = "SELECT price_minor, free_from_minor FROM delivery_price WHERE currency = ?1";
    let found = connection.optional_with(sql, params![currency_code], |row| {
        Ok(DeliveryPrice { price_minor: row.get("price_minor")?, free_from_minor: row.get("free_from_minor")? })
    })?;
    Ok(found.unwrap_or_default())
}

pub async fn stated(desk: &Desk, currency_code: &str) -> Result<DeliveryPrice, Reject> {
    let code = currency_code.to_owned();
    desk.readers.read(move |connection| Ok(get(connection, &code)?)).await
}

pub(super) fn is_stated(connection: &Connection) -> Result<bool, StoreError> {
    connection.exists("SELECT 1 FROM delivery_price WHERE price_minor > 0", params![])
}

/// The charges of an order whose delivery costs this much.
#[must_use]
pub fn charges(sales_minor: i64, taxes_inside: bool) -> Vec<OrderCharge> {
    let price = Some(LinePrice { sales_minor, taxes_inside, ..LinePrice::default() });
    let charge = OrderCharge { charge: 1, kind: ChargeKind::Delivery.into(), price };
    if sales_minor == 0 { Vec::new() } else { vec![charge] }
}

/// Prices a copy of `unpriced` under `order_id`. `if_blank`: the price for a charge that was left blank. If it is due, both orders get it.
pub async fn price_with_charge(
    desk: &Arc<Desk>,
    unpriced: &mut Order,
    order_id: String,
    codes: &[String],
    if_blank: Option<DeliveryPrice>,
    taxes_inside: bool,
) -> Result<(Order, QuotePricesResponse), Reject> {
    let mut order = Order { order_id, ..unpriced.clone() };
    let mut answer = price_order(desk, &mut order, codes).await?;
    // Whether delivery is free depends on the promotions, and those may then reduce the charge.
    let due_minor = if_blank.map_or(0, |price| price.due_minor(&order));
    if due_minor > 0 {
        unpriced.charges = charges(due_minor, taxes_inside);
        order = Order { order_id: order.order_id, ..unpriced.clone() };
        answer = price_order(desk, &mut order, codes).await?;
    }
    Ok((order, answer))
}

/// Whether a placed order is held to the delivery price: a person placed it, and not for an exchange, whose new goods have no charge.
pub fn is_checked(connection: &Connection, order_id: &str, facts: &[Told]) -> Result<bool, StoreError> {
    let first = facts.iter().find(|told| matches!(told.body.fact, Some(Fact::OrderPlaced(_))));
    let author = first.and_then(|told| told.body.principal.as_ref()).and_then(principal);
    // A table of the capability `exchanges`, which this one can't import.
    let sql = "SELECT 1 FROM exchange WHERE new_order = ?1 AND step <> 'refused'";
    Ok(author.as_ref().is_some_and(is_person) && !connection.exists(sql, params![order_id])?)
}

/// The note for the approver, if a charge is further below the price than a person may go alone. `quoted`: the charge in the order's quote.
pub fn difference(desk: &Desk, price: DeliveryPrice, order: &Order, quoted: Option<&LinePrice>) -> Option<String> {
    let allowed_minor = price.price_minor.saturating_mul(desk.config.get::<Settings>().discount_percent.into()) / 100;
    let (minor, amount) = (price.markdown_minor(order, quoted), |minor| money_text(minor, &order.currency_code));
    (minor > allowed_minor).then(|| {
        format!("delivery is charged at {}, listed {}", amount(price.price_minor - minor), amount(price.price_minor))
    })
}

/// Whether an order on its way to the coordinator, bundles expanded, begins on hold for its charge. No signature covers charges.
pub async fn needs_hold(desk: &Arc<Desk>, by: &Principal, order: &Order) -> Result<bool, Reject> {
    // Nothing has checked these amounts yet. The coordinator refuses invalid ones.
    if !is_person(by)
        || order.lines.iter().any(|line| check_price(&line.price, "price").is_err())
        || check_charges(&order.charges, "charges").is_err()
    {
        return Ok(false);
    }
    let (shared, order) = (Arc::clone(desk), order.clone());
    let read = move |connection: &Connection| -> Result<bool, Stop> {
        let price = get(connection, &order.currency_code)?;
        if price.price_minor == 0 {
            return Ok(false);
        }
        let quote = order_quotes::get(connection, &order.order_id)?.filter(|row| row.priced.fit(&order).is_ok());
        let quoted = quote.and_then(|row| row.priced.answer.delivery);
        Ok(difference(&shared, price, &order, quoted.as_ref()).is_some())
    };
    desk.readers.read(read).await
}

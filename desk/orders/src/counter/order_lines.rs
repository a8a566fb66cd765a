//! An order's lines and its promised day, for the receipt of a payment.

use desk_base::order_facts;
use desk_catalog::items::catalog;
use kit::store::{Connection, StoreError};
use stockmesh_desk_core::story::{Words, story};
use stockmesh_proto::common::v1::{LinePrice, TaxLine};
use stockmesh_proto::desk::v1::{DueLine, GetAmountDueResponse};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_types::Charge;

/// The price of the first `units` of a line.
fn part(price: LinePrice, units: i64, of: i64) -> LinePrice {
    let part = Charge::from(&price).part(0, units, of);
    let taxes = price.taxes.into_iter().zip(&part.taxes);
    let taxes = taxes.map(|(rate, tax)| TaxLine { taxable_minor: tax.taxable_minor, tax_minor: tax.tax_minor, ..rate });
    let Charge { sales_minor, discount_minor, coupon_minor: manufacturer_coupon_minor, taxes_inside, .. } = part;
    LinePrice { sales_minor, discount_minor, manufacturer_coupon_minor, taxes_inside, taxes: taxes.collect() }
}

pub fn describe(connection: &Connection, order_id: &str) -> Result<GetAmountDueResponse, StoreError> {
    let (facts, mut found) = (order_facts::facts(connection, order_id)?, GetAmountDueResponse::default());
    let words = Words { items: &Default::default(), day_of: &|_| String::new() };
    let Some(story) = story(facts.clone(), &words) else { return Ok(found) };
    let names = catalog::names(connection, story.lines.iter().map(|line| line.item.clone()))?;
    for told in facts {
        let Some(Fact::OrderPlaced(placed)) = told.body.fact else { continue };
        let order = placed.order.unwrap_or_default();
        found.is_pickup |= order.delivery.is_some_and(|terms| !terms.pickup_node.is_empty());
        for line in order.lines {
            let Some(now) = story.lines.iter().find(|now| now.line == line.line && now.cancelled < now.ordered) else {
                continue;
            };
            let quantity = (now.ordered - now.cancelled).min(line.quantity);
            let (name, price) = (names.get(&now.item).unwrap_or(&now.item).clone(), line.price.unwrap_or_default());
            found.lines.push(DueLine { name, quantity, price: Some(part(price, quantity, line.quantity)) });
        }
        found.lines.extend(order.charges.into_iter().map(|charge| DueLine {
            name: String::new(),
            quantity: 1,
            price: charge.price,
        }));
    }
    if story.lines.iter().all(|line| line.waiting == 0) {
        let days = story.parcels.iter().map(|parcel| parcel.delivery_date.clone().max(parcel.ship_date.clone()));
        found.promised_date = days.max().unwrap_or_default();
    }
    Ok(found)
}

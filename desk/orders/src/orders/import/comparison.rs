//! Compares an order of a file with the order that was placed under its id.
//!
//! Only items, units, the total, a named buyer and the address count. The coordinator's hash of the whole body would also differ for an order that an earlier
//! release converted.

use std::collections::BTreeMap;

use desk_base::order_facts;
use kit::keys::Keys;
use kit::store::{Connection, StoreError};
use stockmesh_formats::orders::State;
use stockmesh_proto::common::v1::{HoldReason, Order, OrderLine};
use stockmesh_proto::convert::money_text;
use stockmesh_proto::desk::v1::{PlaceOrderForCustomerRequest, PostalAddress};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::prices::order_total_minor;

use crate::customers;

/// Units by item. `cancelled`: units to leave out, by line.
fn units<'a>(lines: &'a [OrderLine], cancelled: &BTreeMap<u32, i64>) -> BTreeMap<&'a str, i64> {
    let mut all: BTreeMap<&str, i64> = BTreeMap::new();
    for line in lines {
        let sum = all.entry(line.stock_key.as_ref().map_or("", |key| key.item.as_str())).or_default();
        *sum = sum.saturating_add(line.quantity.saturating_sub(cancelled.get(&line.line).copied().unwrap_or(0)));
    }
    all.retain(|_, sum| *sum > 0);
    all
}

fn buyer(order: &Order) -> &str {
    order.customer.as_ref().map_or("", |customer| customer.id.as_str())
}

fn summary(order: &Order) -> String {
    let goods: Vec<String> =
        units(&order.lines, &BTreeMap::new()).into_iter().map(|(item, sum)| format!("{sum} x {item}")).collect();
    format!("{} for {}", goods.join(", "), money_text(order_total_minor(order), &order.currency_code))
}

fn compare(facts: Vec<Fact>, filed: &Order) -> Option<String> {
    let (mut first, mut lines, mut cancelled) = (None::<Order>, Vec::new(), BTreeMap::<u32, i64>::new());
    for fact in facts {
        match fact {
            Fact::OrderPlaced(placed) if placed.adds => lines.extend(placed.order.unwrap_or_default().lines),
            Fact::OrderPlaced(placed) => first = first.or(placed.order),
            Fact::OrderLineCancelled(line) => {
                let total = cancelled.entry(line.line).or_default();
                *total = line.cancelled_total.max(*total);
            }
            _ => {}
        }
    }
    let first = first?;
    let (ours, theirs) = (buyer(&first), buyer(filed));
    if !ours.is_empty() && !theirs.is_empty() && ours != theirs {
        return Some(format!(
            "its number belongs to an order of {ours} ({}), and the file has one of {theirs} ({}): import it with a \
             prefix for order numbers (--kept)",
            summary(&first),
            summary(filed)
        ));
    }
    lines.extend(first.lines.iter().cloned());
    let none = BTreeMap::new();
    let (original, current, wanted) =
        (units(&first.lines, &none), units(&lines, &cancelled), units(&filed.lines, &none));
    let is_same_price =
        first.currency_code == filed.currency_code && order_total_minor(&first) == order_total_minor(filed);
    // An order that was amended here may have been changed alike in the shop.
    let is_same = if wanted == original { is_same_price } else { wanted == current };
    (!is_same).then(|| {
        format!(
            "it was placed as {}, and the file has {}: change the order on its page",
            summary(&first),
            summary(filed)
        )
    })
}

/// States both versions if an order of a file differs from the placed one. `None`: they agree, or the desk has not heard of the order yet.
pub(crate) fn difference(connection: &Connection, filed: &Order) -> Result<Option<String>, StoreError> {
    let facts = order_facts::facts(connection, &filed.order_id)?.into_iter().filter_map(|told| told.body.fact);
    Ok(compare(facts.collect(), filed))
}

/// An address without the differences of case, blanks and line breaks.
fn plain(address: &PostalAddress) -> String {
    let PostalAddress { lines, city, postal_code, region: _, country_code } = address;
    let letters = lines.iter().chain([city, postal_code, country_code]).flat_map(|text| text.chars());
    letters.filter(|letter| letter.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// Whether a file sends an open order to another address, and if so, whether nobody has lifted a hold for its address yet.
pub(crate) fn readdressed(
    connection: &Connection,
    keys: &Keys,
    request: &PlaceOrderForCustomerRequest,
) -> Result<Option<bool>, StoreError> {
    let filed = request.recipient.as_ref().or(request.customer.as_ref()).and_then(|to| to.address.as_ref());
    let (Some(order), Some(filed)) = (&request.order, filed) else { return Ok(None) };
    let Some(customer) = order_facts::customer_of(connection, &order.order_id)? else { return Ok(None) };
    let known = customers::recipient(connection, keys, &order.order_id, &customer)?.and_then(|to| to.address);
    let is_shipped = order.delivery.as_ref().is_none_or(|terms| terms.pickup_node.is_empty());
    let differs = is_shipped && known.is_some_and(|known| plain(&known) != plain(filed));
    if !differs || order_facts::is_open(connection, &order.order_id)? != Some(true) {
        return Ok(None);
    }
    let (mut first, mut is_changed_here, mut is_lifted) = (None, false, false);
    for told in order_facts::facts(connection, &order.order_id)? {
        match told.body.fact {
            Some(Fact::OrderPlaced(placed)) => first = first.or(placed.order.and_then(|order| order.ship_to)),
            Some(Fact::OrderDeliveryChanged(change)) => is_changed_here |= change.ship_to.is_some() && !change.too_late,
            Some(Fact::OrderHoldLifted(lifted)) => is_lifted |= lifted.reason() == HoldReason::Address,
            _ => {}
        }
    }
    // Of an address that was changed here, only the postal code is left to compare with.
    let is_stale = is_changed_here && first.map(|to| to.postal_code) == order.ship_to.clone().map(|to| to.postal_code);
    Ok((!is_stale).then_some(!is_lifted))
}

/// If the shop has called an order off: what to tell a person while the order is still open here.
pub fn called_off(state: &State) -> Option<String> {
    let State::History(why @ ("cancelled" | "refunded" | "returned")) = state else { return None };
    Some(format!("the file has it as {why}, and it is still open here: cancel it on its page, or it ships"))
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::common::v1::{LinePrice, PartyRef, StockKey};
    use stockmesh_proto::feed::v1::OrderPlaced;

    use super::*;

    fn mugs(line: u32, quantity: i64, sales_minor: i64) -> Order {
        let stock_key = Some(StockKey { item: "MUG".into(), ..StockKey::default() });
        let price = Some(LinePrice { sales_minor, ..LinePrice::default() });
        Order {
            currency_code: "GBP".into(),
            customer: Some(PartyRef { id: "SHOP".into() }),
            lines: vec![OrderLine { line, stock_key, quantity, price, ..OrderLine::default() }],
            ..Order::default()
        }
    }

    #[test]
    fn a_file_agrees_with_the_order_as_it_was_placed_or_as_it_was_amended() {
        let placed = |order, adds| Fact::OrderPlaced(OrderPlaced { order: Some(order), adds });
        let told =
            |filed: Order| compare(vec![placed(mugs(1, 5, 2_000), false), placed(mugs(2, 1, 400), true)], &filed);
        assert_eq!((told(mugs(1, 5, 2_000)), told(mugs(1, 6, 2_400))), (None, None));
        let more = told(mugs(1, 50, 20_000)).unwrap();
        assert!(more.contains("as 5 x MUG for 20.00 GBP, and the file has 50 x MUG for 200.00 GBP"), "{more}");
        assert!(told(mugs(1, 5, 1_900)).is_some(), "another total");
        let other = Order { customer: Some(PartyRef { id: "OTHER".into() }), ..mugs(1, 5, 2_000) };
        assert!(told(other).unwrap().contains("one of OTHER"));
    }
}

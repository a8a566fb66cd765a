//! A supplier's calendar and an item's prices, in the types that compute with them.

use std::collections::BTreeMap;

use stockmesh_office_proto::v1::{Supplier, SupplierClosure, SupplierItem, SupplierPrice};
use stockmesh_replenishment::{Calendar, PriceBreak, Prices};
use stockmesh_types::BusinessDate;

/// An item's pack, minimum, and the price breaks in force on a day.
#[must_use]
pub fn prices(offer: &SupplierItem, day: BusinessDate) -> Prices {
    // ISO dates sort as text.
    let day = day.to_string();
    let applies =
        |price: &&SupplierPrice| price.first_date <= day && (price.last_date.is_empty() || price.last_date >= day);
    let mut current: Vec<&SupplierPrice> = offer.prices.iter().filter(applies).collect();
    current.sort_by_key(|price| &price.first_date);
    let latest: BTreeMap<i64, i64> = current.iter().map(|price| (price.from_units, price.pack_price_minor)).collect();
    let breaks = latest.into_iter().map(|(from_units, pack_price_minor)| PriceBreak { from_units, pack_price_minor });
    Prices { pack_units: offer.pack_units, minimum_units: offer.minimum_units, breaks: breaks.collect() }
}

/// Days of the week, 1 to 7, as bits. Bit 0 is Monday.
#[must_use]
pub fn weekday_bits(days: &[u32]) -> u8 {
    (0..7).filter(|bit| days.contains(&(bit + 1))).map(|bit: u32| 1_u8 << bit).sum()
}

/// The days on which a supplier works.
#[must_use]
pub fn calendar(supplier: &Supplier) -> Calendar {
    let day = |text: &str| BusinessDate::parse(text).ok().map(BusinessDate::days);
    let range = |closure: &SupplierClosure| Some(day(&closure.first_date)?..=day(&closure.last_date)?);
    let closed = supplier.closures.iter().filter_map(range).collect();
    Calendar { weekdays: weekday_bits(&supplier.working_days), closed }
}

/// The stated lead time in working days: the item's own, or else the supplier's.
#[must_use]
pub fn lead_time_days(supplier: &Supplier, offer: Option<&SupplierItem>) -> u32 {
    offer.map(|offer| offer.lead_time_days).filter(|days| *days > 0).unwrap_or(supplier.lead_time_days)
}

/// The day on which an order is due. If the supplier has order days, the lead time begins on the next one on which it is open.
#[must_use]
pub fn due_date(supplier: &Supplier, offer: Option<&SupplierItem>, sent: BusinessDate) -> BusinessDate {
    let calendar = calendar(supplier);
    let taken = match weekday_bits(&supplier.order_days) {
        0 => sent.days(),
        weekdays => Calendar { weekdays, ..calendar.clone() }.next_working_day(sent.days()),
    };
    BusinessDate::from_days(calendar.after(taken, lead_time_days(supplier, offer)))
}

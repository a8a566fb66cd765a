//! Checks a supplier's item, and joins a new price list with its earlier prices.

use stockmesh_office_proto::v1::{SupplierItem, SupplierPrice};
use stockmesh_proto::convert::short_text;
use stockmesh_types::{BusinessDate, ItemId, MAX_QUANTITY, Reason, Reject, invalid};

use super::{MAX_DAYS, check_amount, check_count, check_number, date};

/// Largest pack, in base units.
pub const MAX_PACK_UNITS: i64 = 1_000_000;
const MAX_PRICES: usize = 50;

/// Checks an item, and returns it as it is stored.
///
/// # Errors
/// The field at fault.
pub fn checked_item(mut item: SupplierItem) -> Result<SupplierItem, Reject> {
    ItemId::check(&item.item).map_err(|reject| reject.field("item"))?;
    short_text(&item.supplier_sku, 64, "supplier_sku")?;
    check_number(item.pack_units, MAX_PACK_UNITS, "pack_units")?;
    check_number(item.minimum_units, MAX_QUANTITY, "minimum_units")?;
    check_number(item.lead_time_days.into(), MAX_DAYS, "lead_time_days")?;
    check_count(item.prices.len(), MAX_PRICES, "prices")?;
    for (at, price) in item.prices.iter().enumerate() {
        check_price(price, &item.prices[..at]).map_err(|reject| reject.within(&format!("prices[{at}]")))?;
    }
    item.supplier_sku = item.supplier_sku.trim().to_owned();
    item.pack_units = item.pack_units.max(1);
    item.prices.iter_mut().for_each(|price| price.from_units = price.from_units.max(1));
    item.prices.sort_by(|one, other| key(one).cmp(&key(other)));
    Ok(item)
}

fn key(price: &SupplierPrice) -> (&str, i64) {
    (&price.first_date, price.from_units.max(1))
}

fn check_price(price: &SupplierPrice, earlier: &[SupplierPrice]) -> Result<(), Reject> {
    check_number(price.from_units, MAX_QUANTITY, "from_units")?;
    check_amount(price.pack_price_minor, "pack_price_minor")?;
    let optional = |text: &str, field| (!text.is_empty()).then(|| date(text, field)).transpose();
    let (first, last) = (optional(&price.first_date, "first_date")?, optional(&price.last_date, "last_date")?);
    if last.is_some() && last < first {
        return Err(invalid("last_date", "the price ends before it begins"));
    }
    if earlier.iter().any(|other| key(other) == key(price)) {
        let message = "another price has the same quantity and the same first day";
        return Err(Reject::new(Reason::DuplicateLine, message).field("from_units"));
    }
    Ok(())
}

/// An item's prices after a new price list. Prices without an end replace all earlier ones from their first day, so that no old break survives.
/// Prices with an end are an offer, after which the earlier ones apply again. Expired prices are dropped.
#[must_use]
pub fn with_new_prices(old: &[SupplierPrice], new: &[SupplierPrice], today: BusinessDate) -> Vec<SupplierPrice> {
    let start = |price: &SupplierPrice| BusinessDate::parse(&price.first_date).unwrap_or(today);
    let replaced_from = new.iter().filter(|price| price.last_date.is_empty()).map(start).min();
    let eve = replaced_from.map(|day| day.plus_days(-1).to_string());
    let today = today.to_string();
    let mut new = new.to_vec();
    // An offer must begin later than the price that it covers.
    for offer in new.iter_mut().filter(|price| price.first_date.is_empty() && price.last_date >= today) {
        offer.first_date.clone_from(&today);
    }
    let mut all = old.to_vec();
    all.retain_mut(|price| {
        if let Some(eve) = eve.as_ref().filter(|eve| price.last_date.is_empty() || price.last_date > **eve) {
            price.last_date.clone_from(eve);
        }
        // A price that begins on the same day as an offer waits until that ends.
        let offer = new.iter().find(|other| key(other) == key(price));
        if let Some(end) = offer.and_then(|offer| BusinessDate::parse(&offer.last_date).ok()) {
            price.first_date = end.plus_days(1).to_string();
        }
        let has_days = price.last_date.is_empty() || (price.last_date >= today && price.last_date >= price.first_date);
        has_days && new.iter().all(|other| key(other) != key(price))
    });
    all.extend(new);
    all
}

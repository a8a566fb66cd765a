//! Rules for suppliers: their details, names and VAT numbers, their items and prices, and their performance.
//!
//! Packs, price breaks and calendars are computed by `stockmesh_replenishment`, so orders and plans agree.
//! Must not know: tables, people, bank accounts.

mod details;
mod items;
mod names;
pub mod performance;
pub mod price_list;
mod terms;
#[cfg(test)]
mod tests;
mod vat;

pub use details::{
    MAX_DAYS, MAX_NAME, address_line, checked, differences, guarded_differences, weekday_names, with_guarded,
};
pub use items::{MAX_PACK_UNITS, checked_item, with_new_prices};
pub use names::{are_similar, id_from, name_key};
pub use terms::{calendar, due_date, lead_time_days, prices, weekday_bits};
pub use vat::{has_check_digits, vat_number};

use stockmesh_types::{BusinessDate, Reason, Reject, invalid};

/// Largest price and minimum order, minor units.
const MAX_MINOR: i64 = 1_000_000_000_000;

fn date(text: &str, field: &str) -> Result<BusinessDate, Reject> {
    BusinessDate::parse(text).map_err(|reject| reject.field(field))
}

fn check_number(number: i64, most: i64, field: &str) -> Result<(), Reject> {
    if (0..=most).contains(&number) { Ok(()) } else { Err(invalid(field, format!("{number} is not from 0 to {most}"))) }
}

fn check_amount(minor: i64, field: &str) -> Result<(), Reject> {
    match minor {
        ..0 => Err(Reject::new(Reason::AmountNegative, "the amount is negative").field(field)),
        0..=MAX_MINOR => Ok(()),
        _ => Err(Reject::new(Reason::AmountTooLarge, "the amount is too large").field(field)),
    }
}

fn check_count(count: usize, most: usize, field: &str) -> Result<(), Reject> {
    if count > most {
        return Err(Reject::new(Reason::TooManyLines, format!("at most {most} {field} are allowed")).field(field));
    }
    Ok(())
}

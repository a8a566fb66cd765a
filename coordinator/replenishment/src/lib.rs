//! Pure rules of replenishment: projected stock, proposals and risks.

mod terms;

pub use terms::{Calendar, Day, LeadTime, PriceBreak, Prices, next_weekday};

//! Pure forecasts of demand with their spread, and the quantity to order under lost sales.
//!
//! ```text
//!   Series -- factors (weekday, holiday, price, season) --> weeks -- smoother --> level, spread --> Forecast -- order --> Order
//! ```
//!
//! [`Model::fit`] learns everything that series share: the factors, how much recent weeks count, and the shape of the errors.
//! [`Model::forecast`] then needs only one series. Constants are limits, or priors that data replaces.
//!
//! Must not know: suppliers, packs, tables of a database, the file system.

#![warn(missing_docs)]

mod demand;
mod effect;
mod factors;
mod forecast;
mod level;
mod likes;
mod math;
mod model;
mod order;
mod season;
mod series;
mod smoother;
mod spread;
#[cfg(test)]
mod tests;
pub mod trial;

pub use demand::Demand;
pub use forecast::{Basis, Forecast, HORIZON_DAYS, PastError, Pattern};
pub use model::Model;
pub use order::{Arrival, Order, Position, Target, order};
pub use series::{Calendar, Grain, Holiday, Period, Price, Series, Spike};

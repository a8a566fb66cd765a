//! Pure rules of replenishment: projected stock, proposals and risks.
//!
//! [`plan`] takes one item at all its sites, so a receipt replans only that item:
//!
//! ```text
//! refill stores -> move surplus -> buy -> risks      then, across items: minimum orders -> budget
//! ```
//!
//! Each step counts the earlier steps' proposals as accepted. So nothing is supplied twice, and accepting a plan leaves
//! nothing to propose.
//!
//! Read `model` and `proposal` (input and output), then `outlook`, `need`, `network` and `planner`.
//!
//! Must not know: how demand is forecast, or how orders are stored and approved.

#![warn(missing_docs)]

mod buying;
mod fair_share;
mod model;
mod need;
mod network;
mod orders;
mod outlook;
mod planner;
mod proposal;
mod risks;
mod segment;
mod signals;
mod terms;
#[cfg(test)]
mod tests;
mod wording;

pub use model::{Item, Lot, Offer, Settings, Site, Supply, SupplyKind};
pub use orders::{apply_budget, reach_minimum_orders};
pub use planner::{plan, plan_without_senders, project};
pub use proposal::{Action, Arithmetic, Limit, Note, Plan, Proposal, Risk, RiskKind, Source, Term};
pub use segment::{Rule, SalesProfile, Segment};
pub use signals::{Margin, falling_margin, silent_site};
pub use terms::{Calendar, Day, LeadTime, PriceBreak, Prices, next_weekday};
pub use wording::Wording;

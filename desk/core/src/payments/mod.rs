//! Payments of orders: the rules for capture, release and refund. The shell carries the commands out.
//!
//! ```text
//!   facts of an order ── claims ──▶ what is due, what may follow, what goes back ─┐
//!   payments, commands ── ledger ─▶ amounts, as the provider confirmed them ──────┴─ plan ──▶ commands, exceptions
//!                                                                                  └ money ─▶ figures for people
//! ```
//!
//! All figures are order totals, so late or duplicate facts and repeated commands never take effect twice.
//! Must not know: which payment provider is used.

mod claims;
mod credits;
mod disputes;
mod forwards;
mod ledger;
mod money;
mod moves;
mod overpaid;
mod place;
mod plan;
mod planned;
mod provider_refunds;
mod rise;

pub use claims::{Claims, Grant, claims, named_refund, refund_cause};
pub use credits::{Credit, credits};
pub use disputes::{Answer, Disputes, Question, SETTLED_BY_DISPUTE};
pub use forwards::{Source, forwarded_cause, forwarded_from};
pub use ledger::{Amounts, Authorised, Command, Kind, Outcome, Payment, Step, Verb, retry_delay_ms};
pub use money::{command_view, money, payment_view, unpaid_minor};
pub use moves::{Refund, cards_totalled, drawer_cash, followed, forwarded, moves, restated, restatement};
pub use overpaid::{OVERPAID, overpaid_minor, pay_back};
pub use place::RENEW_AHEAD_MS;
pub use plan::{plan, waiver_refund};
pub use planned::{Plan, PlannedCommand, Problem};
pub use provider_refunds::{AT_PROVIDER, ProviderRefund, settled_at_provider};
pub use rise::Rise;

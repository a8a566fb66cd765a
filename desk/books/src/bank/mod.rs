//! The Bank pages: each account's statement beside the books, its lines with their matches, and its rules.
//!
//! Finance has the statements, proposes the matches and posts them. These pages call it on behalf of the viewer, and store nothing.
//! Must not know: posting rules, formats of statements.

mod account;
mod actions;
mod exchange;
mod lines;
mod list;
mod parts;
mod prepayments;
mod split;
mod texts;

use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use kit::web::Icon;
use kit::web::page::Destination;
use kit::{Capability, Desk};

pub(crate) use actions::take_back_payments;
pub use list::cash_card;
pub use texts::CASH;

/// Lists the accounts, or leads to the only one.
pub const ADDRESS: &str = "/bank";
/// Anyone who may call this method may see the pages.
pub const SHOW: &str = "stockmesh.finance.v1.BankService/GetBankAccount";
const MATCH: &str = "stockmesh.finance.v1.BankService/MatchBankLines";

pub struct Bank;

impl Capability for Bank {
    fn name(&self) -> &'static str {
        "bank"
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        Router::new()
            .route(ADDRESS, get(list::show))
            .route(account::ADDRESS, get(account::show).post(actions::submit))
            .route(split::ADDRESS, get(split::show).post(split::submit))
            .with_state(Arc::clone(desk))
    }

    fn destinations(&self) -> &'static [Destination] {
        &[Destination { path: ADDRESS, title: texts::BANK, icon: Icon::BANK, group: "Finance", method: SHOW, rank: 62 }]
    }
}

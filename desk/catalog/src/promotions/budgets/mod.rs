//! The ledger of promotions' budgets and uses. Orders reserve, commit and release in the caller's transaction; sites borrow.
//!
//! A budget and a total of uses can be split, so parts of them are lent to sites (`stockmesh_pricing::budgets` has the rules). The uses of a code or of
//! a customer are too few for that: tills reserve them here, like orders. Nothing expires by itself.
//!
//! Must not know: prices, baskets, the state of orders.

mod orders;
pub mod sites;
mod tables;
#[cfg(test)]
mod tests;
mod uses;

use kit::config::Config;
use kit::keys::Keys;
use kit::restore_log::{Entry, Replay};
use kit::store::{Connection, StoreError};
use kit::{Capability, StartError};
use stockmesh_pricing::budgets::{Pool, Shortage};
use stockmesh_proto::desk::v1::OfferOutcome;
use stockmesh_service::clock::now_ms;

pub(crate) use orders::{check, commit, recall, release, reserve, waits_for_loans};
pub(crate) use uses::code_uses;

pub struct Budgets;

/// One use of a promotion. An order has at most one for each promotion.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Claim {
    pub promotion_id: String,
    /// Normalised; may be empty.
    pub code: String,
    /// May be empty.
    pub customer_id: String,
    pub amount_minor: i64,
}

/// The limit that refuses a claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    Budget,
    Uses,
    CodeUsed,
    CustomerLimit,
    NeedsCustomer,
}

impl Refusal {
    pub fn outcome(self) -> OfferOutcome {
        match self {
            Self::Budget => OfferOutcome::BudgetSpent,
            Self::Uses | Self::CodeUsed | Self::CustomerLimit => OfferOutcome::UsedUp,
            Self::NeedsCustomer => OfferOutcome::OtherCustomers,
        }
    }
}

impl From<Shortage> for Refusal {
    fn from(shortage: Shortage) -> Self {
        match shortage {
            Shortage::Budget => Self::Budget,
            Shortage::Uses => Self::Uses,
        }
    }
}

/// A promotion's totals over orders and tills.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Status {
    pub spent_minor: i64,
    pub reserved_minor: i64,
    /// Lent to sites, and not reported as used.
    pub lent_minor: i64,
    pub uses: i64,
    pub reserved_uses: i64,
    pub lent_uses: i64,
    pub sites: Vec<SiteStatus>,
}

/// A site's part of a [`Status`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SiteStatus {
    pub site: String,
    pub spent_minor: i64,
    pub uses: i64,
    pub lent_minor: i64,
    pub lent_uses: i64,
}

pub(crate) fn status(connection: &Connection, promotion_id: &str) -> Result<Status, StoreError> {
    let Pool { spent, held, lent, recall_until_ms: _ } = tables::pool(connection, promotion_id)?;
    Ok(Status {
        spent_minor: spent.minor,
        reserved_minor: held.minor,
        lent_minor: lent.minor,
        uses: spent.uses,
        reserved_uses: held.uses,
        lent_uses: lent.uses,
        sites: sites::statuses(connection, promotion_id)?,
    })
}

impl Capability for Budgets {
    fn name(&self) -> &'static str {
        "budgets"
    }

    fn migrations(&self) -> &'static [&'static str] {
        &[tables::MIGRATION]
    }

    fn fills_itself(&self) -> bool {
        true
    }

    fn recover(&self, connection: &Connection, _: &Config, _: &Keys) -> Result<(), StartError> {
        Ok(tables::pause_if_restored(connection, now_ms())?)
    }

    fn replay(&self, with: &Replay<'_>, entry: &Entry) -> Result<(), kit::store::Stop> {
        uses::replay(with.connection, entry)?;
        Ok(orders::replay(with.connection, entry)?)
    }
}

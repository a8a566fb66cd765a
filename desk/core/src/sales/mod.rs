//! Sales by day, site, channel and item: the figures, the [`rollup`]s that keep reports fast, and the [`history`] of an old system.
//!
//! Money comes from finance's journal or from a file, and is only added up here. Must not know: prices, orders, storage.

pub mod history;
pub mod retail_calendar;
pub mod rollup;

use serde::{Deserialize, Serialize};
use stockmesh_types::BusinessDate;

/// Figures that add up. Amounts are minor units without taxes; those that lower the margin are negative.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Figures {
    /// Base units, less voids.
    pub units_sold: i64,
    /// Base units that customers brought back.
    pub units_returned: i64,
    /// Orders and till sales, less voids.
    pub orders: i64,
    /// Sales before discounts and returns.
    pub sales_minor: i64,
    /// Discounts, returns and allowances.
    pub deductions_minor: i64,
    /// Part of the deductions: returns, and refunds without a return.
    pub returns_minor: i64,
    /// Cost of sales, with stock losses and supplier rebates.
    pub cost_minor: i64,
    /// Net sales whose cost is not known. Only imported history has any.
    pub uncosted_minor: i64,
}

impl Figures {
    /// Sales less deductions.
    #[must_use]
    pub fn net_minor(&self) -> i64 {
        self.sales_minor + self.deductions_minor
    }

    /// Gross margin of the sales whose cost is known.
    #[must_use]
    pub fn margin_minor(&self) -> i64 {
        self.net_minor() - self.uncosted_minor + self.cost_minor
    }

    /// Adds `other` with `sign` 1, and takes it off with -1.
    pub fn add(&mut self, other: &Self, sign: i64) {
        let Self {
            units_sold,
            units_returned,
            orders,
            sales_minor,
            deductions_minor,
            returns_minor,
            cost_minor,
            uncosted_minor,
        } = self;
        *units_sold += sign * other.units_sold;
        *units_returned += sign * other.units_returned;
        *orders += sign * other.orders;
        *sales_minor += sign * other.sales_minor;
        *deductions_minor += sign * other.deductions_minor;
        *returns_minor += sign * other.returns_minor;
        *cost_minor += sign * other.cost_minor;
        *uncosted_minor += sign * other.uncosted_minor;
    }
}

/// Figures of the books, and apart from them those of imported history.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sums {
    /// From finance's journal.
    pub booked: Figures,
    /// From an old system's files.
    pub imported: Figures,
}

impl Sums {
    /// Adds `other` with `sign` 1, and takes it off with -1.
    pub fn add(&mut self, other: &Self, sign: i64) {
        self.booked.add(&other.booked, sign);
        self.imported.add(&other.imported, sign);
    }
}

/// The place of a sum, in the order in which sums are stored. An empty part means that its postings name none.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Position {
    /// A day (`2026-11-21`). In a rollup it may be a month (`2026-11`) or a window (`30d`).
    pub period: String,
    /// Site.
    pub node: String,
    /// Sales channel.
    pub channel: String,
    /// Item.
    pub item: String,
}

impl Position {
    /// The first position of a day.
    #[must_use]
    pub fn start_of(day: BusinessDate) -> Self {
        Self { period: day.to_string(), ..Self::default() }
    }
}

/// A legal entity and a currency. Amounts of different books are never added up.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Books {
    /// Legal entity.
    pub entity: String,
    /// ISO 4217 code.
    pub currency: String,
}

/// The sums of one day, site, channel and item, or a change of them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Detail {
    /// Its period is a day.
    pub position: Position,
    /// Legal entity and currency.
    pub books: Books,
    /// Figures.
    pub sums: Sums,
}

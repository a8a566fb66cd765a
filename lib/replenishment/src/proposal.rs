//! The output of a plan: proposals with their arithmetic, and risks.
//!
//! Money is in the company's currency unless a field says otherwise.

use serde::{Deserialize, Serialize};

use crate::{Day, Prices};

/// The plan of one item.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Plan {
    /// At most one for a site.
    pub proposals: Vec<Proposal>,
    /// The largest amount first. At most one of a kind for a site.
    pub risks: Vec<Risk>,
}

/// A purchase or a transfer to make today.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Proposal {
    /// The item's id.
    pub item: String,
    /// The receiving site.
    pub site: String,
    /// Where the goods come from.
    pub source: Source,
    /// Base units, in whole packs.
    pub units: i64,
    /// The most that a supplier's minimum order may raise `units` to.
    pub max_units: i64,
    /// The pack; for a purchase also the prices, in the supplier's currency.
    pub prices: Prices,
    /// The goods' cost.
    pub value_minor: i64,
    /// The due date of the order or transfer.
    pub arrives: Day,
    /// The last day to order without using safety stock. Never before today.
    pub order_by: Day,
    /// The first day with unmet demand if nothing is ordered.
    pub runs_out: Option<Day>,
    /// The sales that it saves.
    pub at_risk_minor: i64,
    /// Why so many are needed.
    pub arithmetic: Arithmetic,
    /// Why `units` differs from the need, and what else to know.
    pub notes: Vec<Note>,
}

impl Proposal {
    /// Whether a person should look before it is accepted.
    pub fn needs_review(&self) -> bool {
        self.notes.iter().any(Note::needs_review)
    }

    /// The cost of a purchase in the supplier's currency.
    pub fn cost_minor(&self) -> Option<i64> {
        self.prices.cost_minor(self.units)
    }
}

/// Where proposed goods come from.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Source {
    /// A purchase.
    Supplier {
        /// The supplier's id.
        id: String,
        /// The currency of the order.
        currency: String,
        /// As in [`crate::Offer::rate`].
        rate: Option<f64>,
    },
    /// A routine refill from the site's warehouse.
    Warehouse(String),
    /// A transfer of another site's surplus.
    Surplus(String),
    /// A purchase that can't be accepted until the item has a supplier.
    NoSupplier,
}

/// A need as a sum. It displays as `126 forecast for 21 days + 18 safety − 40 on hand − 24 incoming = 80`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Arithmetic {
    /// The days from today to the delivery after this one.
    pub days: u32,
    /// Signed units, none of them 0.
    pub terms: Vec<(Term, i64)>,
}

impl Arithmetic {
    /// The sum of the terms.
    pub fn need(&self) -> i64 {
        self.terms.iter().map(|(_, units)| units).sum()
    }

    pub(crate) fn add(&mut self, wanted: Term, more: i64) {
        match self.terms.iter_mut().find(|(term, _)| *term == wanted) {
            Some((_, units)) => *units += more,
            None => self.terms.push((wanted, more)),
        }
        self.terms.retain(|(_, units)| *units != 0);
    }

    /// The signed units of a term.
    pub fn units(&self, wanted: Term) -> i64 {
        self.terms.iter().find(|(term, _)| *term == wanted).map_or(0, |(_, units)| *units)
    }
}

/// A part of a need.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Term {
    /// Expected demand. A warehouse's includes its stores'.
    Forecast,
    /// The maximum of a min/max rule.
    Maximum,
    /// The buffer for the spread of demand and lead time.
    Safety,
    /// The site's stock minimum, where it takes the place of a smaller buffer.
    Minimum,
    /// Stock that a warehouse's stores should still hold at the end.
    StoreShelves,
    /// Owed to customers and other sites.
    Committed,
    /// Expires before it is sold.
    Expiring,
    /// Incoming goods that arrive after the shortage.
    TooLate,
    /// Sellable stock.
    OnHand,
    /// The stock that a warehouse's stores hold or await, as far as they need it.
    InStores,
    /// Open orders and transfers.
    Incoming,
    /// Returns that can be sold again.
    Returns,
    /// Demand that is lost before the goods can arrive.
    Missed,
}

/// A remark on a proposal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Note {
    /// Raised to the supplier's smallest line.
    MinimumQuantity,
    /// Raised to a price break, which saves this much of the supplier's currency.
    PriceBreak(i64),
    /// Raised by these units, to reach the supplier's minimum order.
    ToppedUp(i64),
    /// Lowered, because the warehouse is short.
    FairShare,
    /// Lowered to a limit.
    Limited(Limit),
    /// Even the smallest order exceeds a limit.
    Exceeds(Limit),
    /// Bringing this purchase order forward would do instead.
    BringForward(String),
    /// This site's surplus of so many units would meet part of the need.
    Surplus(String, i64),
    /// This order or transfer is counted, although it is overdue.
    Overdue(String),
    /// The order lacks this much of the supplier's currency to reach the supplier's minimum.
    BelowMinimumOrder(i64),
    /// More urgent purchases use up the budget.
    OverBudget,
    /// The supplier has no price in force.
    NoPrice,
    /// This currency has no exchange rate, so prices could not be compared or budgeted.
    NoRate(String),
    /// Nobody sells the item.
    NoSupplier,
}

impl Note {
    /// Whether it asks for a decision.
    pub fn needs_review(&self) -> bool {
        !matches!(
            self,
            Self::MinimumQuantity
                | Self::PriceBreak(_)
                | Self::ToppedUp(_)
                | Self::FairShare
                | Self::Limited(_)
                | Self::Overdue(_)
        )
    }
}

/// The most units that a site can take, by cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Limit {
    /// Room on the day of arrival.
    Storage(i64),
    /// Sales before fresh goods expire.
    ShelfLife(i64),
}

impl Limit {
    pub(crate) fn units(self) -> i64 {
        let (Self::Storage(units) | Self::ShelfLife(units)) = self;
        units
    }
}

/// Money that will be lost unless somebody acts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Risk {
    /// The risk.
    pub kind: RiskKind,
    /// Empty for a silent site.
    pub item: String,
    /// Empty for a falling margin.
    pub site: String,
    /// When it begins.
    pub day: Day,
    /// The units affected.
    pub units: i64,
    /// The expected loss; see [`RiskKind`].
    pub amount_minor: i64,
    /// The remaining remedy.
    pub action: Action,
}

/// The kinds of risk, and what their amount is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum RiskKind {
    /// Sales lost if ordering waits for the next review.
    Stockout,
    /// A year's cost of holding the excess.
    Overstock,
    /// The cost of units that expire unsold.
    Expiry,
    /// A 30 % price cut on what is left after the season.
    Markdown,
    /// A coming season's sales that the site has no stock for.
    Season,
    /// The sales that a site would usually have made.
    SilentSite,
    /// The margin lost in the recent period.
    FallingMargin,
}

impl RiskKind {
    /// In the order of the pages.
    pub const ALL: [Self; 7] = [
        Self::Stockout,
        Self::Overstock,
        Self::Expiry,
        Self::Markdown,
        Self::Season,
        Self::SilentSite,
        Self::FallingMargin,
    ];

    /// The name in tables and addresses.
    pub fn code(self) -> &'static str {
        match self {
            Self::Stockout => "stockout",
            Self::Overstock => "overstock",
            Self::Expiry => "expiry",
            Self::Markdown => "markdown",
            Self::Season => "season",
            Self::SilentSite => "silent-site",
            Self::FallingMargin => "falling-margin",
        }
    }
}

/// An action that avoids or lessens a risk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Action {
    /// Accept the site's proposal by this day.
    AcceptBy(Day),
    /// Accept the site's proposal, which ends the stockout on this day.
    AcceptLate(Day),
    /// Move stock between two sites.
    Transfer {
        /// The sending site.
        from: String,
        /// The receiving site.
        to: String,
        /// How many.
        units: i64,
    },
    /// Chase this order or transfer.
    BringForward(String),
    /// Buy from this faster supplier.
    BuyFrom(String),
    /// Buy for this site.
    BuyFor(String),
    /// Postpone or cut this purchase order.
    Postpone(String),
    /// Lower the price.
    MarkDown,
    /// Take expired goods off sale.
    WriteOff,
    /// Give the item a supplier.
    AddSupplier,
    /// Raise the minimum or the storage limit.
    ReviewRule,
    /// Ask whether the site is open and its tills are online.
    CheckSite,
    /// Compare price and cost.
    ReviewPrice {
        /// The earlier margin.
        from_percent: i64,
        /// The recent margin.
        to_percent: i64,
    },
}

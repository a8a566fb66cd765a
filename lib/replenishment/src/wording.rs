//! Proposals and risks as sentences for buyers.

use std::fmt;

use crate::{Action, Arithmetic, Day, Limit, Note, Proposal, Risk, RiskKind, Source, Term};

/// The names and formats that the reader knows.
pub trait Wording {
    /// A site's name.
    fn site(&self, id: &str) -> String;
    /// A supplier's name.
    fn supplier(&self, id: &str) -> String;
    /// A date.
    fn date(&self, day: Day) -> String;
    /// An amount with its currency.
    fn money(&self, minor: i64, currency: &str) -> String;
}

impl fmt::Display for Arithmetic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, (term, units)) in self.terms.iter().enumerate() {
            let sign = if *units < 0 {
                "− "
            } else if index > 0 {
                "+ "
            } else {
                ""
            };
            let name = match term {
                Term::Forecast if self.days == 1 => "forecast for today",
                Term::Forecast => &format!("forecast for {} days", self.days),
                Term::Maximum => "maximum",
                Term::Safety if *units < 0 => "unlikely to sell",
                Term::Safety => "safety",
                Term::Minimum => "minimum",
                Term::StoreShelves => "to keep in stores",
                Term::Committed => "committed",
                Term::Expiring => "expiring",
                Term::TooLate => "of them too late",
                Term::OnHand => "on hand",
                Term::InStores => "in stores",
                Term::Incoming => "incoming",
                Term::Returns => "returns",
                Term::Missed => "missed before delivery",
            };
            write!(f, "{sign}{} {name} ", units.abs())?;
        }
        write!(f, "= {}", self.need())
    }
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Storage(units) => write!(f, "there is room for {units}"),
            Self::ShelfLife(units) => write!(f, "{units} will sell within the shelf life"),
        }
    }
}

impl Proposal {
    /// A sentence for each note.
    pub fn describe_notes(&self, wording: &impl Wording) -> Vec<String> {
        let currency = if let Source::Supplier { currency, .. } = &self.source { currency.as_str() } else { "" };
        let money = |minor: &i64| wording.money(*minor, currency);
        let describe = |note: &Note| match note {
            Note::MinimumQuantity => format!("The supplier sells at least {}.", self.prices.minimum_units),
            Note::PriceBreak(saving) => {
                format!("Raised to a price break, which costs {} less in total.", money(saving))
            }
            Note::ToppedUp(units) => format!("{units} added to reach the supplier's minimum order."),
            Note::FairShare => "The warehouse is short: this is the store's fair share.".to_owned(),
            Note::Limited(limit) => format!("Lowered, because {limit}."),
            Note::Exceeds(limit) => format!("The smallest order is {}, but {limit}.", self.units),
            Note::BringForward(order) => format!("{order} comes too late. Bring it forward, or order this."),
            Note::Surplus(site, units) => format!("{} can spare {units}.", wording.site(site)),
            Note::Overdue(order) => format!("{order} is overdue, and still counts as incoming."),
            Note::BelowMinimumOrder(missing) => {
                format!("The order is {} below the supplier's minimum.", money(missing))
            }
            Note::OverBudget => "Over the budget.".to_owned(),
            Note::NoPrice => "The supplier has no price for this item.".to_owned(),
            Note::NoRate(currency) => format!("{currency} has no exchange rate, so its prices were not compared."),
            Note::NoSupplier => "The item has no supplier.".to_owned(),
        };
        self.notes.iter().map(describe).collect()
    }
}

impl Risk {
    /// The risk, without the item and the site.
    pub fn describe(&self, wording: &impl Wording) -> String {
        let (units, date) = (self.units, wording.date(self.day));
        match self.kind {
            RiskKind::Stockout => format!("Out of stock from {date}: short by {units}."),
            RiskKind::Overstock => format!("{units} more than needed until {date}."),
            RiskKind::Expiry => format!("{units} will be unsold and expired, from {date}."),
            RiskKind::Markdown => format!("The season ends, and {units} will be left on {date}."),
            RiskKind::Season => format!("{units} short for the season from {date}."),
            RiskKind::SilentSite => format!("No sales since {}.", wording.date(self.day - 1)),
            RiskKind::FallingMargin => format!("The last {units} sold at a lower margin."),
        }
    }
}

impl Action {
    /// An instruction.
    pub fn describe(&self, wording: &impl Wording) -> String {
        match self {
            Self::AcceptBy(day) => format!("Accept the proposal by {}.", wording.date(*day)),
            Self::AcceptLate(day) => format!("Accept the proposal today, to have stock on {}.", wording.date(*day)),
            Self::Transfer { from, to, units } => {
                format!("Transfer {units} from {} to {}.", wording.site(from), wording.site(to))
            }
            Self::BringForward(order) => format!("Bring {order} forward."),
            Self::BuyFrom(supplier) => format!("Buy from {}, who delivers sooner.", wording.supplier(supplier)),
            Self::BuyFor(site) => format!("Buy for {}.", wording.site(site)),
            Self::Postpone(order) => format!("Postpone or cut {order}."),
            Self::MarkDown => "Lower the price.".to_owned(),
            Self::WriteOff => "Write off the expired units.".to_owned(),
            Self::AddSupplier => "Give the item a supplier.".to_owned(),
            Self::ReviewRule => "Order more often, or raise the item's minimum or storage limit.".to_owned(),
            Self::CheckSite => "Check that the site is open and its tills are online.".to_owned(),
            Self::ReviewPrice { from_percent, to_percent } => {
                format!("Check price and cost: the margin fell from {from_percent}% to {to_percent}%.")
            }
        }
    }
}

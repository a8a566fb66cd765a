//! Segments of items, and the rule by which each is stocked.

use serde::{Deserialize, Serialize};

/// How much of an item a site keeps.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Rule {
    /// The forecast, and safety stock for a service target.
    Service {
        /// The chance of no stockout between two deliveries, in thousandths.
        permille: u32,
    },
    /// The forecast, and the safety stock at which lost margin and holding cost least together.
    Costs,
    /// When stock and incoming goods fall below `min`, fill up to `max`.
    MinMax {
        /// The reorder point.
        min: i64,
        /// Exceeded only if no smaller order reaches `min`.
        max: i64,
    },
    /// Only what is owed. A warehouse still buys for its stores.
    NotStocked,
}

/// Items that are planned alike.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Segment {
    /// A site sells at least one a week.
    Fast,
    /// The best weeks sell at least twice the average.
    Seasonal,
    /// A site sells less than one a week.
    LongTail,
    /// At least a fifth comes back.
    OftenReturned,
}

/// An item's recent sales at all sites.
#[derive(Clone, Copy, Debug, Default)]
pub struct SalesProfile {
    /// The mean of the sites that sell it.
    pub weekly_units_per_site: f64,
    /// The highest seasonal factor; 1 without a season.
    pub season_peak: f64,
    /// Units sold.
    pub sold: i64,
    /// Units returned in the same period.
    pub returned: i64,
}

impl Segment {
    /// In the order of the pages.
    pub const ALL: [Self; 4] = [Self::Fast, Self::Seasonal, Self::LongTail, Self::OftenReturned];

    /// The computed segment. Fewer than five returns say nothing about an item.
    pub fn of(sales: &SalesProfile) -> Self {
        if sales.returned >= 5 && sales.returned >= sales.sold / 5 {
            Self::OftenReturned
        } else if sales.season_peak >= 2.0 {
            Self::Seasonal
        } else if sales.weekly_units_per_site >= 1.0 {
            Self::Fast
        } else {
            Self::LongTail
        }
    }

    /// The name in tables and addresses.
    pub fn code(self) -> &'static str {
        match self {
            Self::Fast => "fast",
            Self::Seasonal => "seasonal",
            Self::LongTail => "long-tail",
            Self::OftenReturned => "often-returned",
        }
    }

    /// The inverse of [`Self::code`].
    pub fn parse(code: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|segment| segment.code() == code)
    }

    /// The rule until a planner sets another.
    pub fn default_rule(self) -> Rule {
        let permille = match self {
            Self::Fast => 970,
            Self::Seasonal => 950,
            Self::LongTail | Self::OftenReturned => 900,
        };
        Rule::Service { permille }
    }
}

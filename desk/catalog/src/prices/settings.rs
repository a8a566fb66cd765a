//! Settings of prices: the table `[prices]` of the config file.

use serde::Deserialize;
use stockmesh_types::{Reason, Reject};

/// Parts per million of one percent.
const PERCENT_PPM: u32 = 10_000;
/// Longest life of a quote, minutes: a week.
const MOST_MINUTES: u32 = 10_080;

/// The table.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Settings {
    /// A price that differs from the last approved price by more than this percentage waits for a second person. None: no change waits.
    pub second_person_percent: Option<u32>,
    /// Counters must give a reason for any price that differs from the list.
    pub governed: bool,
    /// Orders up to this percentage below the list price are released without a person, because shops give discounts.
    pub discount_percent: u32,
    /// Minutes for which a signed quote is valid.
    pub quote_minutes: u32,
}

impl Default for Settings {
    fn default() -> Self {
        Self { second_person_percent: None, governed: false, discount_percent: 0, quote_minutes: 60 }
    }
}

impl Settings {
    /// Checks the rules that the types can't express.
    ///
    /// # Errors
    /// [`Reason::InvalidValue`].
    pub fn check(&self) -> Result<(), Reject> {
        let wrong = |field: &str, message: String| Err(Reject::new(Reason::InvalidValue, message).field(field));
        if self.discount_percent > 100 {
            return wrong("discount_percent", format!("{} percent: it is 0 to 100", self.discount_percent));
        }
        if !(1..=MOST_MINUTES).contains(&self.quote_minutes) {
            return wrong("quote_minutes", format!("{} minutes: it is 1 to {MOST_MINUTES}", self.quote_minutes));
        }
        Ok(())
    }

    /// The largest change of a price that one person makes alone, parts per million.
    #[must_use]
    pub fn limit_ppm(&self) -> Option<u32> {
        self.second_person_percent.map(|percent| percent.saturating_mul(PERCENT_PPM))
    }

    /// Life of a quote.
    pub(super) fn quote_ms(&self) -> i64 {
        i64::from(self.quote_minutes) * 60_000
    }

    /// Discount that shops may give, parts per million.
    #[must_use]
    pub fn discount_ppm(&self) -> u32 {
        self.discount_percent.saturating_mul(PERCENT_PPM)
    }
}

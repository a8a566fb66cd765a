//! The choice of a supplier, the dates of an order, and a need as a quantity that can be ordered.

use crate::need::Window;
use crate::outlook::{MAX_DAYS, days_until};
use crate::{Limit, Note, Offer, Prices, Settings, next_weekday};

impl Offer {
    /// When an order arrives that is drafted in `days`. Both count from today.
    pub(crate) fn arrival(&self, settings: &Settings, days: u32) -> u32 {
        let approved = settings.today + i64::from(days) + i64::from(settings.approval_days);
        let sent = next_weekday(self.order_weekdays, approved);
        days_until(settings.today, self.calendar.after(sent, self.lead_time.days.min(MAX_DAYS)))
    }

    pub(crate) fn window(&self, settings: &Settings, review_days: u32) -> Window {
        let arrival = self.arrival(settings, 0);
        // During a closure, or between order days, the next review's order would come on the same day.
        let reviews = (review_days..MAX_DAYS).step_by(review_days as usize);
        let next = reviews.map(|days| self.arrival(settings, days)).find(|day| *day > arrival);
        let working_week = Some(self.calendar.weekdays.count_ones()).filter(|days| *days > 0).unwrap_or(7);
        let spread_days = self.lead_time.spread_days * 7.0 / f64::from(working_week);
        Window { arrival, end: next.unwrap_or(arrival + review_days), spread_days }
    }

    /// The prices, with the first break as a minimum: less has no price.
    pub(crate) fn orderable(&self) -> Prices {
        let first = self.prices.breaks.iter().map(|price| price.from_units).min().unwrap_or(0);
        Prices { minimum_units: self.prices.minimum_units.max(first), ..self.prices.clone() }
    }
}

/// The preferred supplier, or else the cheapest for a usual order, with the cost of holding a large minimum.
/// The choice ignores today's stock, so that accepting an order does not change it.
pub(crate) fn choose<'a>(offers: &'a [Offer], daily: f64, review_days: u32, settings: &Settings) -> Option<&'a Offer> {
    let unit_cost = |offer: &Offer| {
        let prices = offer.orderable();
        let units = prices.round_up(((daily * f64::from(review_days)).ceil() as i64).max(1));
        let years_held = units as f64 / (daily * 365.0).max(1.0) / 2.0;
        let holding = 1.0 + years_held * f64::from(settings.holding_percent) / 100.0;
        Some(prices.cost_minor(units)? as f64 * offer.rate? / units as f64 * holding)
    };
    let cost = |offer| unit_cost(offer).unwrap_or(f64::INFINITY);
    offers.iter().min_by(|a, b| {
        let by_cost = b.is_preferred.cmp(&a.is_preferred).then(cost(a).total_cmp(&cost(b)));
        by_cost.then((a.lead_time.days, &a.supplier).cmp(&(b.lead_time.days, &b.supplier)))
    })
}

/// The bounds of an order, before packs.
#[derive(Clone, Copy)]
pub(crate) struct Bounds {
    pub least: i64,
    /// Under a min/max rule, the units that reach the maximum.
    pub fill: Option<i64>,
    pub limit: Option<Limit>,
}

pub(crate) struct Quantity {
    pub units: i64,
    pub note: Option<Note>,
}

impl Bounds {
    pub fn most(self) -> i64 {
        self.limit.map_or(i64::MAX, Limit::units).min(self.fill.unwrap_or(i64::MAX))
    }

    pub fn quantity(self, prices: &Prices) -> Quantity {
        let units = prices.round_up(self.least).max(prices.round_down(self.fill.unwrap_or(0)));
        if let Some(limit) = self.limit.filter(|limit| units > limit.units()) {
            return match prices.round_down(limit.units()) {
                0 => Quantity { units: prices.round_up(1), note: Some(Note::Exceeds(limit)) },
                units => Quantity { units, note: Some(Note::Limited(limit)) },
            };
        }
        let is_raised = units - self.fill.unwrap_or(self.least) >= prices.pack();
        self.at_break(prices, units).unwrap_or(Quantity { units, note: is_raised.then_some(Note::MinimumQuantity) })
    }

    /// A larger quantity that costs less in all.
    fn at_break(self, prices: &Prices, units: i64) -> Option<Quantity> {
        let breaks = prices.breaks.iter().map(|price| prices.round_up(price.from_units));
        let larger = breaks.filter(|more| *more > units && *more <= self.most());
        let (cost, more) = larger.filter_map(|more| Some((prices.cost_minor(more)?, more))).min()?;
        let saving = prices.cost_minor(units)? - cost;
        (saving > 0).then_some(Quantity { units: more, note: Some(Note::PriceBreak(saving)) })
    }
}

//! Stock projected day by day at the expected demand. Days count from today.
//!
//! Committed units wait for supply; other unmet demand is lost. Lots are sold in the order of their expiry.

use std::borrow::Cow;

use stockmesh_forecast::{Arrival, Forecast};

use crate::{Day, Lot};

/// No plan looks further ahead.
pub(crate) const MAX_DAYS: u32 = 730;

pub(crate) fn days_until(today: Day, day: Day) -> u32 {
    (day - today).clamp(0, MAX_DAYS.into()) as u32
}

pub(crate) fn whole(units: f64) -> i64 {
    units.round() as i64
}

pub(crate) fn units_before(arrivals: &[Arrival], end: u32) -> i64 {
    arrivals.iter().filter(|arrival| arrival.day < end).map(|arrival| arrival.units).sum()
}

fn units_on(arrivals: &[Arrival], day: u32) -> f64 {
    arrivals.iter().filter(|arrival| arrival.day == day).map(|arrival| arrival.units as f64).sum()
}

/// The supply and demand of a site, or of a warehouse together with its stores.
#[derive(Clone)]
pub(crate) struct Outlook<'a> {
    /// Net of resellable returns.
    pub demand: Cow<'a, Forecast>,
    /// The returns that `demand` is net of, until the end of the site's window.
    pub returns: f64,
    pub on_hand: i64,
    pub committed: i64,
    pub in_stores: i64,
    pub store_shelves: i64,
    pub incoming: Vec<Arrival>,
    /// Units that expire unsold, by the first day without them.
    pub expiring: Vec<Arrival>,
}

/// One day of a projection. Stock is negative while units are owed.
#[derive(Clone, Copy)]
pub(crate) struct ProjectedDay {
    pub opening: f64,
    pub closing: f64,
    pub lost: f64,
}

/// Demand that stock does not meet.
#[derive(Clone, Copy)]
pub(crate) struct Shortage {
    pub day: u32,
    pub units: i64,
}

impl Outlook<'_> {
    pub fn free(&self) -> i64 {
        self.on_hand + self.in_stores - self.committed
    }

    /// All that is left for the demand before `end`.
    pub fn position(&self, end: u32) -> i64 {
        self.free() + units_before(&self.incoming, end) - units_before(&self.expiring, end)
    }

    pub fn days(&self, end: u32) -> impl Iterator<Item = ProjectedDay> {
        (0..end).scan(self.free() as f64, |stock, day| {
            let expired = units_on(&self.expiring, day).min(stock.max(0.0));
            let opening = *stock - expired + units_on(&self.incoming, day);
            let demand = self.demand.day(day);
            let sold = demand.min(opening.max(0.0));
            *stock = opening - sold;
            Some(ProjectedDay { opening, closing: *stock, lost: demand - sold })
        })
    }

    pub fn opening(&self, day: u32) -> f64 {
        self.days(day + 1).last().map_or(0.0, |day| day.opening)
    }

    pub fn lost(&self, end: u32) -> i64 {
        whole(self.days(end).map(|day| day.lost).sum())
    }

    /// The sales lost before `end`, and the units still owed then.
    pub fn shortage(&self, end: u32) -> Option<Shortage> {
        let day = self.days(end).position(|day| day.lost > 1e-3 || day.closing < 0.0)? as u32;
        let units = self.lost(end) + (-self.position(end)).max(0);
        (units > 0).then_some(Shortage { day, units })
    }
}

/// The units of `lots` that neither `committed` nor `demand` takes in time.
pub(crate) fn expiring(lots: &[Lot], committed: i64, demand: &Forecast, today: Day) -> Vec<Arrival> {
    let mut lots = lots.to_vec();
    lots.sort_unstable();
    let mut sold = 0;
    let unsold = lots.iter().map(|lot| {
        let day = days_until(today, lot.last_day + 1);
        let wanted = if day == 0 { 0 } else { committed + whole(demand.mean(0..day)) };
        let taken = (wanted - sold).min(lot.units).max(0);
        sold += taken;
        Arrival { day, units: lot.units - taken }
    });
    unsold.filter(|lot| lot.units > 0 && lot.day < MAX_DAYS).collect()
}

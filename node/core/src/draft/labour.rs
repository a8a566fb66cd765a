//! Labour capacity by day and hour, and the share that waves and pickers use.
//!
//! Work that exceeds the whole capacity of a day or hour would never fit. So such work is accepted for a day or hour in which nothing else is
//! planned.
//!
//! Must not know: the command that uses the labour.

use stockmesh_proto::feed::v1::CapacityReported;
use stockmesh_types::{HOUR_MS, LogTime, Quantity};

use super::Draft;
use crate::outbound::{OutboundKey, OutboundValue};

/// The labour at a time: the day's, and the hour's if the hour has a capacity.
pub(crate) struct Labour {
    capacity: CapacityReported,
    hour: u32,
}

impl Labour {
    /// Plans `units`, if they fit.
    pub(crate) fn plan(&mut self, units: Quantity) -> bool {
        let fits = |of: Quantity, planned: Quantity| units <= of - planned || (planned == 0 && of > 0);
        let Self { capacity, hour } = self;
        let by_hour = capacity.hours.iter().find(|known| known.hour == *hour);
        let fits = fits(capacity.day_capacity_units, capacity.day_planned_units)
            && by_hour.is_none_or(|known| fits(known.capacity_units, known.planned_units));
        if fits {
            self.add(units);
        }
        fits
    }

    /// Adds picked units, or subtracts units that no longer need picking.
    fn add(&mut self, units: Quantity) {
        let Self { capacity, hour } = self;
        let planned = std::iter::once(&mut capacity.day_planned_units);
        let by_hour = capacity.hours.iter_mut().filter(|known| known.hour == *hour);
        for planned in planned.chain(by_hour.map(|known| &mut known.planned_units)) {
            *planned = (*planned + units).max(0);
        }
    }
}

impl Draft<'_> {
    /// The labour at a time; `None`: the day has no capacity set, so there is no limit.
    pub(crate) fn labour(&self, time_ms: i64) -> Option<Labour> {
        let capacity = self.outbound.capacity(&LogTime(time_ms).date().to_string())?.clone();
        let hour = u32::try_from(time_ms.rem_euclid(24 * HOUR_MS) / HOUR_MS).unwrap_or_default();
        Some(Labour { capacity, hour })
    }

    /// Stores the labour after work was planned; returns the day as it is now.
    pub(crate) fn put_labour(&mut self, labour: Labour) -> CapacityReported {
        let Labour { capacity, hour: _ } = labour;
        let key = OutboundKey::Capacity(capacity.date.clone());
        self.outbound.put(key, OutboundValue::Capacity(capacity.clone()));
        capacity
    }

    /// Updates labour for the work that a command touched. Units picked without a wave use labour of the current hour. Wave units that no longer need
    /// picking release theirs.
    pub(crate) fn follow_labour(&mut self) {
        if self.meta.audit.is_some() || self.outbound.capacity_days().is_empty() {
            return;
        }
        for (was, is) in self.touched_work() {
            let picked = is.picked - was.picked;
            let (time_ms, more) = match was.handling.wave {
                0 => (self.meta.time.0, picked),
                number => {
                    let Some(wave) = self.outbound.wave(&number) else { continue };
                    (wave.cut_off_time_ms, (is.to_pick() + picked - was.to_pick()).min(0))
                }
            };
            if let Some(mut labour) = self.labour(time_ms).filter(|_| more != 0) {
                labour.add(more);
                self.put_labour(labour);
            }
        }
    }
}

//! Decides whether a site is about to miss a collection, and for how many orders.
//!
//! Must not know: the clock, pages.

use desk_orders::orders::list::fulfilments::SiteRecord;
use stockmesh_proto::coordinator::v1::NodeWorkload;
use stockmesh_types::HOUR_MS;

/// Time before a cut-off in which a risk is urgent. A move needs that long to be picked and packed elsewhere.
const URGENT_MS: i64 = 2 * HOUR_MS;
/// A busiest hour with fewer parcels tells how few orders came, and not how fast the site is.
const LEAST_PACE: i64 = 5;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    /// It is paused or closed, and still has work.
    Closed,
    /// It has parcels planned for days on which it will be closed.
    Closing,
    Offline,
    /// It has more than its pace allows: the stated one, or else that of its busiest hour.
    Slow {
        per_hour: i64,
        is_stated: bool,
    },
    /// The cut-off is within the hour, and it has not shipped for an hour.
    Idle,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Risk {
    pub cause: Cause,
    pub orders: i64,
    pub is_urgent: bool,
}

/// All that is known of a site's work.
pub(super) struct Work<'a> {
    pub load: &'a NodeWorkload,
    pub record: SiteRecord,
    /// Open orders that no hold stops.
    pub to_ship: i64,
    /// Those of them that are to leave during a closure that lies ahead.
    pub stranded: i64,
    pub is_offline: bool,
}

pub(super) fn assess(work: &Work<'_>, now_ms: i64) -> Option<Risk> {
    let Work { load, record, to_ship, stranded, is_offline } = *work;
    let (has_cut_off, left_ms) = (load.next_cut_off_time_ms > 0, (load.next_cut_off_time_ms - now_ms).max(0));
    let due = i64::from(load.due);
    let is_stated = load.shipments_per_hour > 0;
    let per_hour = if is_stated { load.shipments_per_hour.into() } else { record.best_hour };
    let beyond = due - per_hour.saturating_mul(left_ms) / HOUR_MS;
    let (cause, orders) = if load.closed {
        (Cause::Closed, to_ship)
    } else if is_offline {
        (Cause::Offline, if has_cut_off { due } else { to_ship })
    } else if (is_stated || per_hour >= LEAST_PACE) && beyond > 0 {
        (Cause::Slow { per_hour, is_stated }, beyond)
    } else if stranded > 0 {
        (Cause::Closing, stranded)
    } else if left_ms <= HOUR_MS && record.active_until_ms <= now_ms - HOUR_MS {
        (Cause::Idle, due)
    } else {
        return None;
    };
    let is_urgent = has_cut_off && due > 0 && left_ms <= URGENT_MS && ![Cause::Idle, Cause::Closing].contains(&cause);
    (orders > 0).then_some(Risk { cause, orders, is_urgent })
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW_MS: i64 = 1_000 * HOUR_MS;

    struct Site {
        load: NodeWorkload,
        record: SiteRecord,
        to_ship: i64,
        stranded: i64,
        is_offline: bool,
    }

    /// The risk of a site that is shipping, and has 50 orders, 30 of them for a cut-off in some minutes.
    fn risk(minutes: i64, change: impl FnOnce(&mut Site)) -> Option<(Cause, i64, bool)> {
        let load = NodeWorkload { due: 30, next_cut_off_time_ms: NOW_MS + minutes * 60_000, ..NodeWorkload::default() };
        let record = SiteRecord { active_until_ms: NOW_MS, ..SiteRecord::default() };
        let mut site = Site { load, record, to_ship: 50, stranded: 0, is_offline: false };
        change(&mut site);
        let Site { load, record, to_ship, stranded, is_offline } = site;
        assess(&Work { load: &load, record, to_ship, stranded, is_offline }, NOW_MS)
            .map(|risk| (risk.cause, risk.orders, risk.is_urgent))
    }

    #[test]
    fn orders_beyond_the_pace_are_at_risk_and_a_stated_pace_goes_first() {
        let stated =
            |per_hour| move |site: &mut Site| (site.load.shipments_per_hour, site.record.best_hour) = (per_hour, 100);
        let slow = |per_hour, is_stated| Cause::Slow { per_hour, is_stated };
        assert_eq!(risk(90, stated(20)), None);
        assert_eq!(risk(63, stated(20)), Some((slow(20, true), 9, true)));
        assert_eq!(risk(240, stated(5)), Some((slow(5, true), 10, false)));
        assert_eq!(risk(-1, stated(20)), Some((slow(20, true), 30, true)));
        assert_eq!(risk(60, |site| site.record.best_hour = 12), Some((slow(12, false), 18, true)));
        assert_eq!(risk(60, |site| site.record.best_hour = 2), None, "a quiet site's pace is not known");
    }

    #[test]
    fn a_site_that_is_offline_closed_or_idle_is_at_risk_only_with_work_that_may_ship() {
        assert_eq!(risk(300, |site| site.is_offline = true), Some((Cause::Offline, 30, false)));
        assert_eq!(risk(30, |site| (site.is_offline, site.load.due) = (true, 4)), Some((Cause::Offline, 4, true)));
        assert_eq!(
            risk(30, |site| (site.is_offline, site.load) = (true, NodeWorkload::default())),
            Some((Cause::Offline, 50, false))
        );
        assert_eq!(risk(30, |site| site.load.closed = true), Some((Cause::Closed, 50, true)));
        assert_eq!(risk(30, |site| (site.load.closed, site.to_ship) = (true, 0)), None);
        assert_eq!(risk(30, |site| site.stranded = 3), Some((Cause::Closing, 3, false)));
        let idle = |site: &mut Site| site.record.active_until_ms = NOW_MS - HOUR_MS;
        assert_eq!([risk(60, idle), risk(61, idle)], [Some((Cause::Idle, 30, false)), None]);
    }
}

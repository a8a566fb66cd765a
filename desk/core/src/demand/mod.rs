//! Demand: what customers wanted, as opposed to what a site could sell.
//!
//! Days count from 1970-01-01. Must not know: tables, how forecasts are made.

#[cfg(test)]
mod tests;

use std::ops::Range;

use stockmesh_forecast::Period;
use stockmesh_proto::common::v1::{NodeKind, Place};
use stockmesh_proto::coordinator::v1::Node;
use stockmesh_types::Quantity;

/// Days of history that forecasts use: two years of whole weeks.
pub const HISTORY_DAYS: i64 = 728;
const EARTH_RADIUS_KM: f64 = 6_371.0;

/// Signed units on a day.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DayUnits {
    /// The site's business date.
    pub day: i64,
    /// Base units.
    pub units: Quantity,
}

/// An item's last [`HISTORY_DAYS`] at one site.
#[derive(Clone, Debug, Default)]
pub struct SiteHistory {
    /// Sales and their corrections, in any order.
    pub sales: Vec<DayUnits>,
    /// Net changes of the available units, oldest first.
    pub stock_changes: Vec<DayUnits>,
    /// Available units now.
    pub available: Quantity,
}

impl SiteHistory {
    /// Demand of each day from the listing to yesterday; `None`: the site has neither held nor sold the item.
    ///
    /// A day that ended without stock only gives a lower bound. Imported sales come without stock, so their days count as in stock, up to
    /// `last_imported_day` and outside the [`gaps`].
    #[must_use]
    pub fn periods(&self, today: i64, last_imported_day: i64, gaps: &[Range<i64>]) -> Option<Vec<Period>> {
        let start = today - HISTORY_DAYS;
        let mut stock = self.available - self.stock_changes.iter().map(|change| change.units).sum::<Quantity>();
        let first_stocked = if stock > 0 { Some(start) } else { self.stock_changes.first().map(|change| change.day) };
        let first_sold = self.sales.iter().filter(|sale| sale.units > 0).map(|sale| sale.day).min();
        let first = first_stocked.into_iter().chain(first_sold).min()?.clamp(start, today);
        let index = |day: i64| (day.clamp(first, today) - first) as usize;

        let mut periods = vec![Period::sold(0); index(today)];
        let mut since = index(first_stocked.unwrap_or(today).min(last_imported_day + 1));
        for change in self.stock_changes.iter().chain([&DayUnits { day: today, units: 0 }]) {
            if stock <= 0 {
                periods[since..index(change.day)].fill(Period::OUT_OF_STOCK);
            }
            (since, stock) = (index(change.day), stock + change.units);
        }
        for gap in gaps {
            periods[index(gap.start)..index(gap.end)].fill(Period::OUT_OF_STOCK);
        }
        // Corrections come last, so that none is lost at the floor of 0.
        for is_sale in [true, false] {
            for sale in self.sales.iter().filter(|sale| (sale.units > 0) == is_sale && sale.day >= first) {
                if let Some(period) = periods.get_mut(index(sale.day)) {
                    period.units = u32::try_from((i64::from(period.units) + sale.units).max(0)).unwrap_or(u32::MAX);
                }
            }
        }
        Some(periods)
    }
}

/// The runs of days that a site's imported history lacks, given its days with sales in order. A gap is a week of days on which it usually sells, so
/// that neither a Sunday nor the rest of a monthly total is one.
#[must_use]
pub fn gaps(days: &[i64]) -> Vec<Range<i64>> {
    let mut steps: Vec<i64> = days.array_windows::<2>().map(|[day, next]| next - day).collect();
    steps.sort_unstable();
    let usual = steps.get(steps.len() / 2).unwrap_or(&1);
    days.array_windows::<2>().filter(|[day, next]| next - day > 7 * usual).map(|[day, next]| day + 1..*next).collect()
}

/// Units of some days, as recorded.
#[must_use]
pub fn units_of(periods: &[Period]) -> Quantity {
    periods.iter().map(|period| i64::from(period.units)).sum()
}

/// Demand of some days, scaled up for those without stock; `None`: most had none.
#[must_use]
pub fn estimated_units(periods: &[Period]) -> Option<Quantity> {
    let observed: Vec<Period> = periods.iter().filter(|period| period.in_stock).copied().collect();
    let (days, all_days) = (observed.len() as i64, periods.len() as i64);
    (days > 0 && 2 * days >= all_days).then(|| (units_of(&observed) * all_days / days).max(units_of(periods)))
}

/// Whether a site refills others unless a planner says otherwise.
#[must_use]
pub fn is_warehouse(node: &Node) -> bool {
    matches!(node.kind(), NodeKind::DistributionCenter | NodeKind::ThirdPartyLogistics)
}

/// Great-circle distance; `None`: a place has neither coordinates nor a known postal code.
#[must_use]
pub fn distance_km(from: Option<&Place>, to: Option<&Place>) -> Option<i64> {
    let radians = |place: &Place| {
        let (north, east) = crate::places::coordinates_e7(place)?;
        Some([north, east].map(|e7| (f64::from(e7) / 1e7).to_radians()))
    };
    let ([north, east], [to_north, to_east]) = (radians(from?)?, radians(to?)?);
    let cosine = north.sin() * to_north.sin() + north.cos() * to_north.cos() * (east - to_east).cos();
    Some((EARTH_RADIUS_KM * cosine.clamp(-1.0, 1.0).acos()).round() as i64)
}

/// The sites that would send a parcel of a kilogram for less than `shipper`, the cheapest first. A warehouse wins a tie with a store.
#[must_use]
pub fn cheaper_sites<'a>(nodes: &'a [Node], shipper: &Node, to: Option<&Place>) -> Vec<&'a Node> {
    let shipped_km = distance_km(shipper.place.as_ref(), to);
    let rank = |node: &Node| {
        let costs = node.costs.unwrap_or_default();
        // A site without coordinates must not look near.
        let km = shipped_km.map_or(0, |km| distance_km(node.place.as_ref(), to).unwrap_or(km));
        let handling = costs.handling_per_shipment_minor + costs.handling_per_unit_minor;
        let parcel = costs.parcel_fixed_minor + costs.parcel_per_kg_minor;
        (1_000 * (handling + parcel) + km * costs.parcel_per_kg_1000km_minor, !is_warehouse(node))
    };
    let shipped = rank(shipper);
    let mut cheaper: Vec<&Node> =
        nodes.iter().filter(|node| node.kind() != NodeKind::MarketplaceWarehouse && rank(node) < shipped).collect();
    cheaper.sort_by_key(|node| rank(node));
    cheaper
}

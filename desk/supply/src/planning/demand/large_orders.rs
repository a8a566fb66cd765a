//! Large orders are flagged, and count as demand until a person calls them one-offs: for many items, large orders are the business.

use desk_base::sales::date_of;
use kit::store::{Connection, StoreError, columns, from_row, params};
use stockmesh_forecast::{Grain, Series, Spike};
use stockmesh_office_proto::v1::LargeOrder;

use super::history::Window;

from_row! { |row| LargeOrder { date: date_of(row.get("day")?), quantity: row.get("units")?, reference, is_one_off } }

/// A series' large orders from a day on, decided or not, the latest first.
pub fn list(
    connection: &Connection,
    window: &Window,
    series: &Series,
    from_day: i64,
) -> Result<Vec<LargeOrder>, StoreError> {
    let sql = "SELECT * FROM demand_large_order WHERE item = ?1 AND node = ?2 AND day >= ?3";
    let mut orders: Vec<LargeOrder> = connection.all(sql, params![series.item, series.site, from_day])?;
    for spike in series.spikes(Grain::Day).iter().filter(|spike| spike.date.days() >= from_day) {
        if orders.iter().all(|order| order.date != spike.date.to_string()) {
            orders.push(cause_of(connection, window, series, spike)?);
        }
    }
    orders.sort_by(|first, second| second.date.cmp(&first.date));
    Ok(orders)
}

/// The order or sale that makes up most of a peak; without one, as in imported history, all that exceeds the usual.
fn cause_of(
    connection: &Connection,
    window: &Window,
    series: &Series,
    spike: &Spike,
) -> Result<LargeOrder, StoreError> {
    let sql = "SELECT CASE WHEN kind = 'sold' THEN document ELSE reference END AS sale, sum(quantity) AS units \
               FROM stock_movement INDEXED BY stock_movement_item WHERE item = ?1 AND node = ?2 AND time_ms >= ?3 \
               AND time_ms < ?4 AND kind IN ('sold', 'shipped', 'picked_up') GROUP BY 1 HAVING 2 * sum(quantity) > ?5";
    let [from_ms, to_ms] = [0, 1].map(|days| window.first_moment(spike.date.days() + days));
    let values = params![series.item, series.site, from_ms, to_ms, spike.units];
    let sale = connection.optional_with(sql, values, |row| Ok((row.get("sale")?, row.get("units")?)))?;
    let (reference, quantity) = sale.unwrap_or((String::new(), i64::from(spike.units) - spike.usual.round() as i64));
    Ok(LargeOrder { date: spike.date.to_string(), quantity, reference, is_one_off: None })
}

/// Stores a decided order.
pub fn put(connection: &Connection, item: &str, node: &str, day: i64, order: &LargeOrder) -> Result<(), StoreError> {
    let row =
        columns! { item, node, day, units: order.quantity, reference: order.reference, is_one_off: order.is_one_off };
    connection.upsert("demand_large_order", &["item", "node", "day"], row)
}

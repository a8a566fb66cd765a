//! The orders behind the network's figures, each with its sites, cost and distance.
//!
//! Must not know: customers.

use std::ops::Range;

use desk_orders::orders::order_address;
use desk_orders::orders::pages::GET;
use kit::store::{Connection, Stop, from_row};
use kit::web::request::Visitor;
use kit::web::{Batch, Cell, Column, Field, Head, List, Reply, Selection, Table, Tone, badge, export_menu};
use maud::html;
use stockmesh_desk_core::order_list::fulfilment::Fulfilment;
use stockmesh_service::clock::now_ms;
use stockmesh_types::Reject;

use super::figures::Period;
use super::{SHOW, texts as say};
use crate::moves::texts::COST;
use crate::moves::way::cost_cell;

const AT_SITE: &str = "EXISTS (SELECT 1 FROM order_view WHERE list_view = 0 AND node = ? \
                       AND order_view.placed_ms = order_fulfilment.placed_ms AND order_view.order_id = order_fulfilment.order_id)";
const LIST: List = List {
    views: &[
        ("placed", "Placed", ""),
        ("split", "Split", "parcels > 1"),
        ("shipped", "Shipped", ""),
        ("late", "Shipped late", "is_late = 1"),
    ],
    filters: &[(Field::site("site", say::SITE), AT_SITE)],
    empty: say::NO_ORDERS,
};

struct Row {
    order_id: String,
    placed_ms: i64,
    distance_km: i64,
    journey: Fulfilment,
}

from_row! { |row| Row { order_id, placed_ms, distance_km, journey: row.json("body")? } }

/// Whether a view has the orders that left in the period, and not those that were placed in it.
fn is_by_shipping(view: &str) -> bool {
    matches!(view, "shipped" | "late")
}

fn select(connection: &Connection, selection: Selection, time_ms: &Range<i64>) -> Result<Batch<Row>, Stop> {
    let (source, from, until) = if is_by_shipping(selection.view) {
        ("order_fulfilment INDEXED BY order_fulfilment_by_shipping", "shipped_ms >= ?", "shipped_ms < ?")
    } else {
        ("order_fulfilment", "placed_ms >= ?", "placed_ms < ?")
    };
    let selection = selection.and(from, &time_ms.start).and(until, &time_ms.end);
    selection.select(connection, source, &["placed_ms", "order_id"], |row| Ok(Some(row.read()?)))
}

async fn load(visitor: &Visitor, selection: Selection, time_ms: Range<i64>) -> Result<Batch<Row>, Reject> {
    visitor.desk.readers.read(move |connection: &Connection| select(connection, selection, &time_ms)).await
}

fn table(visitor: &Visitor) -> Table<'_, Row> {
    let (locale, sees_orders) = (&visitor.locale, visitor.client().may(GET));
    Table::<Row>::new()
        .column(Column::new(say::ORDER, "order"), move |row| {
            let cell = Cell::text(&row.order_id);
            if sees_orders { cell.link(order_address(&row.order_id)) } else { cell }
        })
        .column(Column::new(say::PLACED, "placed").sort("placed_ms"), |row| Cell::time(row.placed_ms))
        .column(Column::new(say::SITES, "sites"), |row| {
            Cell::text(
                row.journey.parcels.iter().map(|parcel| locale.site(&parcel.node)).collect::<Vec<_>>().join(", "),
            )
        })
        .column(Column::new(say::SHIPPED, "shipped").sort("shipped_ms"), |row| match row.journey.shipped_ms {
            0 => Cell::default(),
            time_ms => Cell::time(time_ms),
        })
        .column(Column::new(say::ON_TIME_COLUMN, "on_time"), |row| match row.journey.is_on_time {
            Some(false) => Cell::text(say::LATE).shown(badge(Tone::Stop, say::LATE)),
            Some(true) if row.journey.shipped_ms > 0 => Cell::text(say::ON_TIME_COLUMN),
            _ => Cell::default(),
        })
        .column(Column::new(say::KILOMETRES, "distance_km").sort("distance_km"), |row| match row.distance_km {
            0 => Cell::default(),
            kilometres => Cell::number(kilometres),
        })
        .column(Column::new(COST, "cost").sort("cost_minor"), |row| {
            cost_cell(locale, Some(row.journey.cost_minor()).filter(|minor| *minor > 0))
        })
}

pub(super) async fn show(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let period = Period::of(&visitor)?;
    let [time_ms, _] = period.times(&visitor.locale, now_ms());
    let sort = if is_by_shipping(visitor.query.get("view")) { "-shipped" } else { "-placed" };
    let list = LIST.open(&visitor, table(&visitor))?.sorted_by(sort)?;
    if list.is_export() {
        return list.export("network-orders", |selection| load(&visitor, selection, time_ms.clone())).await;
    }
    let batch = load(&visitor, list.selection(), time_ms).await?;
    let head = Head::new(say::DELIVERIES)
        .line(say::DELIVERIES_LINE)
        .actions(html! { (period.picker(&visitor)) (export_menu(&visitor)) });
    Ok(visitor.page(head, list.card(&batch, html! {})))
}

//! Demand by item, site, channel and day.
//!
//! ```text
//!   sales, booked and imported ─────────────┐
//!   shipments ── shifts ────────────────────┼─▶ history: a series for each site
//!   promotions ── promoted ─────────────────┤
//!   people ── large_orders;  daily stock ───┘
//! ```
//!
//! Only the differences from sales are stored. Transfers are no sales, so they never count. The rules are in `stockmesh_desk_core::demand`.
//! Must not know: forecasts, proposals.

mod history;
pub(crate) mod large_orders;
mod promoted;
mod shifts;

use std::sync::Arc;
use std::time::Duration;

use kit::jobs::Task;
use kit::store::{Connection, StoreError};
use kit::{Capability, Desk};

pub(crate) use history::{ItemDemand, RECENT_DAYS, SalesTotals, Window, by_channel, load, resellable_shares, totals};

const MIGRATION: &str = "
-- Shipped units that are demand of another site or day, because shelves were empty when the order came.
CREATE TABLE demand_shift (
    item TEXT NOT NULL,
    sold_day INTEGER NOT NULL,         -- days since 1970-01-01
    sold_node TEXT NOT NULL,
    shipment TEXT NOT NULL,
    day INTEGER NOT NULL,
    node TEXT NOT NULL,
    channel TEXT NOT NULL,
    units INTEGER NOT NULL,
    PRIMARY KEY (item, sold_day, sold_node, shipment)
) STRICT, WITHOUT ROWID;

-- One row: the last row of stock_movement that was checked for a shift.
CREATE TABLE demand_cursor (movement INTEGER NOT NULL) STRICT;
INSERT INTO demand_cursor VALUES (0);

-- Large orders on which a person has decided.
CREATE TABLE demand_large_order (
    item TEXT NOT NULL,
    node TEXT NOT NULL,
    day INTEGER NOT NULL,
    units INTEGER NOT NULL,
    reference TEXT NOT NULL,
    is_one_off INTEGER NOT NULL,
    PRIMARY KEY (item, node, day)
) STRICT, WITHOUT ROWID;
";

const INTERVAL: Duration = Duration::from_secs(5);

pub struct Demand;

impl Capability for Demand {
    fn name(&self) -> &'static str {
        "demand"
    }

    fn migrations(&self) -> &'static [&'static str] {
        &[MIGRATION]
    }

    fn fills_itself(&self) -> bool {
        true
    }

    /// A rebuild numbers the movements anew. Shifts stay, because only recent ones would be found again.
    fn reset(&self, connection: &Connection) -> Result<(), StoreError> {
        connection.execute_batch("UPDATE demand_cursor SET movement = 0")
    }

    fn jobs(&self, desk: &Arc<Desk>) -> Vec<Task> {
        vec![Task::periodic("shifted demand", INTERVAL, Arc::clone(desk), |desk| Box::pin(shifts::follow(desk)))]
    }
}

//! Applies a node's fact: records its movements, and books their sum for each stock key.
//!
//! Must not know: the kinds of facts.

use std::collections::BTreeMap;

use kit::store::{Arrived, Connection, StoreError, columns};
use stockmesh_desk_core::stock::{Change, Movement, Reference, State, Units, changes};
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::convert::principal_text;
use stockmesh_proto::feed::v1::EntryBody;
use stockmesh_types::{BusinessDate, LogTime, Quantity, StockKey};

use super::{allocations, levels};

pub fn apply(connection: &Connection, arrived: &Arrived<'_>) -> Result<(), StoreError> {
    let Some(node) = arrived.participant.strip_prefix("node/") else { return Ok(()) };
    let (body, time_ms) = (arrived.body, arrived.body.time_ms);
    let day = day_of(body);
    let mut sums: BTreeMap<StockKey, Units> = BTreeMap::new();
    // A declined pick names no order, but its allocation does.
    let mut order_id = String::new();
    for change in changes(arrived.fact) {
        match change {
            Change::Moved(movement) => {
                record(connection, node, body, &movement, &order_id)?;
                let units = movement.units();
                *sums.entry(movement.key).or_default() += units;
            }
            Change::Allocated(id, key, accepted) => {
                let opened = allocations::open(connection, node, &[(id, key.clone(), accepted, time_ms)])?;
                sums.entry(key).or_default().allocated += opened.iter().sum::<Quantity>();
            }
            Change::Progressed(id, progress) => {
                if let Some((allocation, freed)) = allocations::advance(connection, node, &id.to_string(), progress)? {
                    sums.entry(allocation.key).or_default().allocated -= freed;
                    order_id = allocation.order_id;
                }
            }
            Change::Recovered => allocations::doubt(connection, node, time_ms, day)?,
        }
    }
    levels::book_all(connection, node, day, &sums)
}

/// Applies one node's accepted allocations.
pub fn apply_accepted(connection: &Connection, run: &[Arrived<'_>]) -> Result<(), StoreError> {
    for of_day in run.chunk_by(|one, next| day_of(one.body) == day_of(next.body)) {
        let Some(node) = of_day[0].participant.strip_prefix("node/") else { continue };
        let mut accepted = Vec::new();
        for arrived in of_day {
            accepted.extend(changes(arrived.fact).into_iter().filter_map(|change| match change {
                Change::Allocated(id, key, fact) => Some((id, key, fact, arrived.body.time_ms)),
                _ => None,
            }));
        }
        let mut sums: BTreeMap<StockKey, Units> = BTreeMap::new();
        for ((_, key, ..), units) in accepted.iter().zip(allocations::open(connection, node, &accepted)?) {
            sums.entry(key.clone()).or_default().allocated += units;
        }
        levels::book_all(connection, node, day_of(of_day[0].body), &sums)?;
    }
    Ok(())
}

fn day_of(body: &EntryBody) -> i64 {
    BusinessDate::parse(&body.business_date).unwrap_or_else(|_| LogTime(body.time_ms).date()).days()
}

/// `order_id` is the reference of a movement that has none.
fn record(
    connection: &Connection,
    node: &str,
    body: &EntryBody,
    movement: &Movement<'_>,
    order_id: &str,
) -> Result<(), StoreError> {
    let Movement { kind, document, reference, key, quantity, from, to } = movement;
    let wire::StockKey { item, grade, owner, shelf_life_class } = wire::StockKey::from(key);
    let (reference_kind, reference) = match reference.parts() {
        (_, "") => Reference::of_allocation(order_id).parts(),
        own => own,
    };
    let (kind, from_state, to_state) = (kind.code(), from.map_or("", State::word), to.map_or("", State::word));
    let (time_ms, person) = (body.time_ms, principal_text(body.principal.as_ref()));
    let row = columns! {
        item, node, grade, owner, shelf_life_class, time_ms, kind, quantity, from_state, to_state,
        document, reference_kind, reference, person
    };
    connection.insert("stock_movement", row)
}

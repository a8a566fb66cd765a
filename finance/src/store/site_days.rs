//! Daily figures of the nodes' picks and returns, summed from their archived facts.

use std::collections::BTreeMap;

use bytes::Bytes;
use prost::Message as _;
use rusqlite::{Connection, OptionalExtension as _, params};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{DeclineReason, Disposition, EntryBody};
use stockmesh_types::DAY_MS;

use super::archive::bodies_of;
use super::metrics::Steps;
use super::read::Reader;
use super::values::StoreError;

/// Units not found, of those shipped or not found.
pub(crate) const NOT_FOUND: &str = "not-found";
/// Milliseconds from receipt to last inspection, and returns. They count on the day of the receipt.
pub(crate) const RETURN_TIME: &str = "return-time";
/// The figure that counts the inspected units of each disposition.
pub(crate) const DISPOSITIONS: [(Disposition, &str); 6] = [
    (Disposition::Unspecified, "unknown"),
    (Disposition::Resale, "resale"),
    (Disposition::Refurbish, "refurbish"),
    (Disposition::Liquidate, "liquidate"),
    (Disposition::ReturnToVendor, "return to vendor"),
    (Disposition::WriteOff, "write off"),
];

/// The archive also has facts that the books refused. Their numbers must not overflow a sum.
const MAX_TERM: i64 = 1 << 36;

fn bounded(term: i64) -> i64 {
    term.clamp(-MAX_TERM, MAX_TERM)
}

/// A figure's time in milliseconds, its name, its numerator and its denominator.
type Term = (i64, &'static str, i64, i64);

/// Numerators and denominators, by step and node.
type Fractions = BTreeMap<(usize, String), (i64, i64)>;

/// The terms that a fact adds. It also moves the fact's return on.
fn terms(connection: &Connection, node: &str, body: &EntryBody) -> Result<Vec<Term>, StoreError> {
    let time_ms = body.time_ms;
    Ok(match &body.fact {
        Some(Fact::ShipmentDispatched(fact)) => {
            vec![(time_ms, NOT_FOUND, 0, fact.lines.iter().map(|line| bounded(line.quantity)).sum())]
        }
        Some(Fact::AllocationDeclined(fact)) if fact.reason() == DeclineReason::NotFound => {
            vec![(time_ms, NOT_FOUND, fact.lost_quantity, fact.lost_quantity)]
        }
        Some(Fact::ReturnReceived(fact)) => {
            let sql = "INSERT OR IGNORE INTO return_progress VALUES (?1, ?2, ?3, ?3, ?4)";
            connection.prepare_cached(sql)?.execute(params![node, fact.return_id, time_ms, bounded(fact.quantity)])?;
            Vec::new()
        }
        Some(Fact::ReturnInspected(fact)) => {
            let mut inspect = connection.prepare_cached(
                "UPDATE return_progress SET inspected_ms = max(inspected_ms, ?3), units_left = units_left - ?4 \
                 WHERE node = ?1 AND return_id = ?2 AND units_left > 0 RETURNING received_ms, inspected_ms, units_left",
            )?;
            let values = params![node, fact.return_id, time_ms, bounded(fact.quantity)];
            let progress: Option<(i64, i64, i64)> = inspect.query_row(values, |row| row.try_into()).optional()?;
            let progress = progress.filter(|(.., left)| *left <= 0);
            let done =
                progress.map(|(received, inspected, _)| (received, RETURN_TIME, inspected.saturating_sub(received), 1));
            let named = DISPOSITIONS.iter().filter(|(disposition, _)| *disposition == fact.disposition());
            named.map(|(_, name)| (time_ms, *name, fact.quantity, 0)).chain(done).collect()
        }
        _ => Vec::new(),
    })
}

/// Adds the archive's rows after one and up to another.
pub(super) fn add(connection: &Connection, after: i64, until: i64) -> Result<(), StoreError> {
    let mut select = connection.prepare_cached(
        "SELECT substr(participant, 6), bodies FROM archive CROSS JOIN feed ON feed.id = archive.feed \
         WHERE archive.id > ?1 AND archive.id <= ?2 AND participant GLOB 'node/*' ORDER BY archive.id",
    )?;
    let (mut rows, mut sums) = (select.query([after, until])?, BTreeMap::<_, (i64, i64)>::new());
    while let Some(row) = rows.next()? {
        let node: String = row.get(0)?;
        // A damaged row must not keep the books from opening. `verify` finds it.
        let bodies = bodies_of(Bytes::from(row.get::<_, Vec<u8>>(1)?)).unwrap_or_default();
        for body in bodies.into_iter().filter_map(|body| EntryBody::decode(body).ok()) {
            for (time_ms, figure, numerator, denominator) in terms(connection, &node, &body)? {
                let sum = sums.entry((figure, time_ms.div_euclid(DAY_MS), node.clone())).or_default();
                *sum = (sum.0 + bounded(numerator), sum.1 + bounded(denominator));
            }
        }
    }
    let mut insert = connection.prepare_cached(
        "INSERT INTO site_day VALUES (?1, ?2, ?3, ?4, ?5) \
         ON CONFLICT DO UPDATE SET numerator = numerator + excluded.numerator, denominator = denominator + excluded.denominator",
    )?;
    for ((figure, day, node), (numerator, denominator)) in sums {
        insert.execute(params![figure, day, node, numerator, denominator])?;
    }
    Ok(())
}

impl Reader {
    /// A figure of one entity's nodes, or of all when it is empty.
    pub(crate) fn site_figure(&self, figure: &str, entity: &str, steps: &Steps) -> Result<Fractions, StoreError> {
        let mut select = self.connection().prepare_cached(
            "SELECT day, node, numerator, denominator FROM site_day WHERE figure = ?1 AND day BETWEEN ?2 AND ?3 \
             AND (?4 = '' OR +node IN (SELECT id FROM node WHERE state ->> 'entity' = ?4))",
        )?;
        let mut rows = select.query(params![figure, steps.from.days(), steps.to.days(), entity])?;
        let mut sums = Fractions::new();
        while let Some(row) = rows.next()? {
            let (day, node, numerator, denominator): (i64, String, i64, i64) = row.try_into()?;
            let sum = sums.entry((steps.of(day), node)).or_default();
            *sum = (sum.0 + numerator, sum.1 + denominator);
        }
        Ok(sums)
    }
}

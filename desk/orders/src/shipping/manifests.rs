//! Manifests: at the end of a site's day, each carrier gets the list of its parcels.
//!
//! Parcels are assigned to a manifest before the carrier is asked. So a lost answer or a second tap asks for the same parcels again, and a parcel
//! that is packed meanwhile goes on the next manifest.
//!
//! Must not know: printers.

use std::collections::BTreeMap;

use kit::Desk;
use kit::store::{Connection, Row, StoreError, params};
use kit::writer::Writer;
use stockmesh_proto::desk::v1::{FetchManifestsRequest, FetchManifestsResponse, Manifest};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Reason, Reject};

use super::carrier::{Carrier, CarrierError, Gateway};
use super::papers;

/// Condition for the parcels of node `?1` and provider `?2` since `?3` that are on no manifest.
const OPEN: &str = "node = ?1 AND provider = ?2 AND created_ms >= ?3 AND state = 'labelled' \
    AND NOT EXISTS (SELECT 1 FROM manifest_parcel WHERE manifest_parcel.parcel = parcel.number)";
const ON_MANIFEST: &str = "FROM manifest_parcel JOIN parcel ON parcel.number = manifest_parcel.parcel \
    WHERE manifest_parcel.manifest = ?1 AND parcel.state = 'labelled' ORDER BY parcel.number";

/// A node's parcels of one day.
#[derive(Clone)]
pub(super) struct Day {
    pub node: String,
    pub provider: &'static str,
    pub since_ms: i64,
}

/// A manifest that the carrier has not confirmed.
struct Pending {
    number: i64,
    carrier: String,
    references: Vec<String>,
}

fn assign(connection: &Connection, day: &Day, now_ms: i64) -> Result<Vec<Pending>, StoreError> {
    let Day { node, provider, since_ms } = day;
    let sql = format!("SELECT DISTINCT carrier FROM parcel WHERE {OPEN}");
    for carrier in connection.all::<String, _>(&sql, params![node, *provider, since_ms])? {
        let sql = "INSERT INTO manifest (node, carrier, reference, closed_ms) VALUES (?1, ?2, '', ?3) RETURNING number";
        let number: i64 = connection.one(sql, params![node, carrier, now_ms])?;
        let sql = format!("SELECT number FROM parcel WHERE {OPEN} AND carrier = ?4");
        for parcel in connection.all::<i64, _>(&sql, params![node, *provider, since_ms, carrier])? {
            connection
                .execute("INSERT INTO manifest_parcel (parcel, manifest) VALUES (?1, ?2)", params![parcel, number])?;
        }
    }
    let sql =
        "SELECT number, carrier FROM manifest WHERE node = ?1 AND closed_ms >= ?2 AND reference = '' ORDER BY number";
    let pending = |row: &Row<'_>| {
        Ok(Pending { number: row.get("number")?, carrier: row.get("carrier")?, references: Vec::new() })
    };
    let mut all = connection.all_with(sql, params![node, since_ms], pending)?;
    for one in &mut all {
        one.references = connection.all(&format!("SELECT parcel.reference {ON_MANIFEST}"), params![one.number])?;
    }
    Ok(all)
}

fn dissolve(connection: &Connection, number: i64) -> Result<(), StoreError> {
    if connection.exists("SELECT 1 FROM manifest WHERE number = ?1 AND reference = ''", params![number])? {
        connection.execute("DELETE FROM manifest_parcel WHERE manifest = ?1", params![number])?;
        connection.execute("DELETE FROM manifest WHERE number = ?1", params![number])?;
    }
    Ok(())
}

/// Closes a manifest for each carrier with open parcels. Returns the trouble, by carrier.
pub(super) async fn close(
    writer: &Writer,
    carrier: &dyn Carrier,
    day: Day,
    now_ms: i64,
) -> Result<BTreeMap<String, String>, Reject> {
    let mut troubles = BTreeMap::new();
    for Pending { number, carrier: name, references } in
        writer.run(move |connection| Ok(assign(connection, &day, now_ms)?)).await?
    {
        let outcome = if references.is_empty() {
            Err(CarrierError::Refused(String::new()))
        } else {
            carrier.manifest(&references).await
        };
        match outcome {
            Ok(reference) => {
                let sql = "UPDATE manifest SET reference = ?2 WHERE number = ?1";
                writer.run(move |connection| Ok(connection.execute(sql, params![number, reference])?)).await?;
            }
            Err(CarrierError::Silent { why, .. } | CarrierError::Unrated(why)) => _ = troubles.insert(name, why),
            Err(CarrierError::Refused(why)) => {
                writer.run(move |connection| Ok(dissolve(connection, number)?)).await?;
                troubles.insert(name, why);
            }
        }
    }
    Ok(troubles)
}

pub(super) fn list(connection: &Connection, day: &Day) -> Result<Vec<Manifest>, StoreError> {
    let Day { node, provider, since_ms } = day;
    let count = |row: &Row<'_>| row.get::<i64>("parcels").map(|parcels| u32::try_from(parcels).unwrap_or(u32::MAX));
    let sql = format!("SELECT carrier, count(*) AS parcels FROM parcel WHERE {OPEN} GROUP BY carrier");
    let mut open =
        BTreeMap::from_iter(connection.all_with(&sql, params![node, *provider, since_ms], |row| {
            Ok((row.get::<String>("carrier")?, count(row)?))
        })?);
    let sql = "SELECT number, carrier, reference, closed_ms, \
               (SELECT count(*) FROM manifest_parcel WHERE manifest_parcel.manifest = manifest.number) AS parcels \
               FROM manifest WHERE node = ?1 AND closed_ms >= ?2 ORDER BY number DESC";
    let row = |row: &Row<'_>| {
        let number =
            if row.get::<String>("reference")?.is_empty() { 0 } else { row.get::<i64>("number")?.unsigned_abs() };
        Ok(Manifest {
            number,
            carrier: row.get("carrier")?,
            parcels: count(row)?,
            closed_time_ms: row.get("closed_ms")?,
            trouble: String::new(),
        })
    };
    let (closed, pending): (Vec<_>, Vec<_>) =
        connection.all_with(sql, params![node, since_ms], row)?.into_iter().partition(|one| one.number > 0);
    for one in pending {
        *open.entry(one.carrier).or_default() += one.parcels;
    }
    Ok(open
        .into_iter()
        .map(|(carrier, parcels)| Manifest { carrier, parcels, ..Manifest::default() })
        .chain(closed)
        .collect())
}

async fn file(desk: &Desk, carrier: &dyn Carrier, node: &str, of: &Manifest) -> Result<Vec<u8>, Reject> {
    let number = of.number.cast_signed();
    let read = move |connection: &Connection| {
        let reference: String = connection.one("SELECT reference FROM manifest WHERE number = ?1", params![number])?;
        let sql = format!("SELECT parcel.tracking AS tracking, parcel.order_id AS order_id {ON_MANIFEST}");
        Ok((
            reference,
            connection.all_with(&sql, params![number], |row| Ok((row.get("tracking")?, row.get("order_id")?)))?,
        ))
    };
    let (reference, parcels): (String, Vec<(String, String)>) = desk.readers.read(read).await?;
    let pdf = carrier.manifest_file(&reference).await.map_err(CarrierError::into_reject)?;
    let drawn = || {
        papers::manifest(
            &desk.get::<Gateway>().sender(node),
            &of.carrier,
            &desk.locale().date(of.closed_time_ms),
            &parcels,
        )
    };
    Ok(if pdf.is_empty() { drawn() } else { pdf })
}

/// Answers a node.
///
/// # Errors
/// [`Reason::NoCarrier`]; for a file, [`Reason::UnknownParcel`] or the carrier's trouble.
pub async fn fetch(desk: &Desk, request: FetchManifestsRequest) -> Result<FetchManifestsResponse, Reject> {
    let carrier = desk.get::<Gateway>().required()?;
    let day = Day { node: request.node.clone(), provider: carrier.name(), since_ms: request.since_time_ms };
    let troubles =
        if request.close { close(&desk.writer, &*carrier, day.clone(), now_ms()).await? } else { BTreeMap::new() };
    let mut manifests = desk.readers.read(move |connection| Ok(list(connection, &day)?)).await?;
    for open in manifests.iter_mut().filter(|one| one.number == 0) {
        open.trouble = troubles.get(&open.carrier).cloned().unwrap_or_default();
    }
    let mut pdf = Vec::new();
    if request.file_of > 0 {
        let unknown = || Reject::new(Reason::UnknownParcel, "the site has no such manifest today").field("file_of");
        let of = manifests.iter().find(|one| one.number == request.file_of).ok_or_else(unknown)?;
        pdf = file(desk, &*carrier, &request.node, of).await?;
    }
    Ok(FetchManifestsResponse { manifests, pdf })
}

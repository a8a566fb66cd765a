//! Carriers' labels, stored in the recipients file. A label shows a name and address, so it is deleted with them.
//!
//! Must not know: how labels are fetched.

use prost::Message;
use rusqlite::{Connection, OptionalExtension, params};
use stockmesh_proto::common::v1::Packing;
use stockmesh_proto::desk::v1::ParcelLabel;

use super::file::File;
use super::labels::Wanted;

/// First delay before the desk is asked again. Each retry doubles it.
const FIRST_WAIT_MS: i64 = 2_000;
const LONGEST_WAIT_MS: i64 = 60_000;
/// Most requests for a parcel's label before the node gives up: two days' worth.
const MOST_ASKED: i64 = 2_880;

const TABLES: &str = "
-- Parcels whose label was wanted.
CREATE TABLE IF NOT EXISTS label (
    shipment_id TEXT PRIMARY KEY,
    order_id TEXT NOT NULL,
    weight_grams INTEGER NOT NULL,
    label BLOB,                           -- stockmesh.desk.v1.ParcelLabel; null: the carrier has not answered
    own INTEGER NOT NULL DEFAULT 0,       -- 1: the node's own label stands on the parcel
    asked INTEGER NOT NULL DEFAULT 0,     -- questions without an answer
    ask_ms INTEGER                        -- when the desk is asked again; null: not by itself
) STRICT, WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS label_to_ask ON label (ask_ms) WHERE ask_ms IS NOT NULL;
CREATE INDEX IF NOT EXISTS label_of ON label (order_id);

-- Whether the desk has a carrier, as it said last. One row; none: it has not said.
CREATE TABLE IF NOT EXISTS carrier (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    there INTEGER NOT NULL
) STRICT;
";

type Outcome<T> = rusqlite::Result<T>;

/// Adds the tables and columns that a file lacks.
pub(super) fn create(connection: &Connection) -> Outcome<()> {
    connection.execute_batch(TABLES)?;
    if !connection.prepare("SELECT 1 FROM pragma_table_info('label') WHERE name = 'packing'")?.exists([])? {
        // stockmesh.common.v1.Packing
        connection.execute_batch("ALTER TABLE label ADD COLUMN packing BLOB")?;
    }
    Ok(())
}

fn wanted_of(row: &rusqlite::Row<'_>) -> rusqlite::Result<Wanted> {
    let packing = row.get::<_, Option<Vec<u8>>>(3)?.and_then(|bytes| Packing::decode(bytes.as_slice()).ok());
    Ok(Wanted {
        order_id: row.get(0)?,
        shipment_id: row.get(1)?,
        weight_grams: row.get(2)?,
        packing: packing.unwrap_or_default(),
    })
}

/// Deletes the labels of an order.
pub(super) fn forget_of(connection: &Connection, order_id: &str) -> Outcome<()> {
    connection.prepare_cached("DELETE FROM label WHERE order_id = ?1")?.execute([order_id])?;
    Ok(())
}

/// Deletes the labels of orders whose recipients are deleted.
pub(super) fn forget_done(connection: &Connection) -> Outcome<()> {
    connection.execute("DELETE FROM label WHERE order_id NOT IN (SELECT order_id FROM recipient)", [])?;
    Ok(())
}

/// Notes whether the desk has a carrier.
pub(super) fn set_carrier(connection: &Connection, there: bool) -> Outcome<()> {
    let sql =
        "INSERT INTO carrier (id, there) VALUES (1, ?1) ON CONFLICT (id) DO UPDATE SET there = ?1 WHERE there != ?1";
    connection.prepare_cached(sql)?.execute([there])?;
    Ok(())
}

impl File {
    /// Whether the desk has a carrier, as far as is known.
    pub fn has_carrier(&self) -> Outcome<bool> {
        let there = self.side.lock().query_row("SELECT there FROM carrier", [], |row| row.get(0)).optional()?;
        Ok(there.unwrap_or(false))
    }

    /// The carrier's label of a shipment.
    pub fn label(&self, shipment_id: &str) -> Outcome<Option<ParcelLabel>> {
        let connection = self.side.lock();
        let mut find = connection.prepare_cached("SELECT label FROM label WHERE shipment_id = ?1")?;
        let found: Option<Option<Vec<u8>>> = find.query_row([shipment_id], |row| row.get(0)).optional()?;
        Ok(found.flatten().and_then(|label| self.key.open(&label)))
    }

    /// The weight that a shipment's label was asked for.
    pub fn label_grams(&self, shipment_id: &str) -> Outcome<Option<i64>> {
        let sql = "SELECT weight_grams FROM label WHERE shipment_id = ?1";
        self.side.lock().prepare_cached(sql)?.query_row([shipment_id], |row| row.get(0)).optional()
    }

    /// A parcel as it was packed, while it waits for its label.
    pub fn awaited_label(&self, shipment_id: &str) -> Outcome<Option<Wanted>> {
        let sql = "SELECT order_id, shipment_id, weight_grams, packing FROM label \
                   WHERE shipment_id = ?1 AND label IS NULL AND packing IS NOT NULL";
        self.side.lock().prepare_cached(sql)?.query_row([shipment_id], wanted_of).optional()
    }

    /// Stores a label from the desk. `printed`: a person gets the label now; otherwise the parcel may carry the node's own label.
    pub fn keep_label(&self, wanted: &Wanted, label: &ParcelLabel, printed: bool) -> Outcome<()> {
        let connection = self.side.lock();
        let Wanted { order_id, shipment_id, weight_grams, packing: _ } = wanted;
        // A customer may have been erased meanwhile: then the order has no recipient here.
        let sql = "INSERT INTO label (shipment_id, order_id, weight_grams, label) SELECT ?1, ?2, ?3, ?4 \
                   WHERE EXISTS (SELECT 1 FROM recipient WHERE order_id = ?2 AND details IS NOT NULL) \
                   ON CONFLICT (shipment_id) DO UPDATE SET label = ?4, asked = 0, ask_ms = NULL, \
                   own = CASE WHEN ?5 THEN 0 ELSE own END";
        connection.prepare_cached(sql)?.execute(params![
            shipment_id,
            order_id,
            weight_grams,
            self.key.seal(label.encode_to_vec())?,
            printed
        ])?;
        Ok(())
    }

    /// Lists a stored label among the late ones, because nobody has got it.
    pub fn set_unprinted(&self, shipment_id: &str) -> Outcome<()> {
        self.side.lock().prepare_cached("UPDATE label SET own = 1 WHERE shipment_id = ?1")?.execute([shipment_id])?;
        Ok(())
    }

    /// Records that a person got the stored label of a shipment.
    pub fn set_printed(&self, shipment_id: &str) -> Outcome<()> {
        let connection = self.side.lock();
        connection.prepare_cached("UPDATE label SET own = 0 WHERE shipment_id = ?1")?.execute([shipment_id])?;
        Ok(())
    }

    /// Records a parcel that ships with the node's own label. The desk is asked for the carrier's label until it answers.
    pub fn await_label(&self, wanted: &Wanted, now_ms: i64) -> Outcome<()> {
        let Wanted { order_id, shipment_id, weight_grams, packing } = wanted;
        let connection = self.side.lock();
        let sql = "INSERT INTO label (shipment_id, order_id, weight_grams, own, ask_ms, packing) VALUES (?1, ?2, ?3, 1, ?4, ?5) \
                   ON CONFLICT (shipment_id) DO UPDATE SET own = 1, ask_ms = min(coalesce(ask_ms, ?4), ?4)";
        let row = params![shipment_id, order_id, weight_grams, now_ms + FIRST_WAIT_MS, packing.encode_to_vec()];
        connection.prepare_cached(sql)?.execute(row)?;
        Ok(())
    }

    /// Forgets a parcel without a label, because the desk has no label for it or a carrier refuses it.
    pub fn give_label_up(&self, shipment_id: &str) -> Outcome<()> {
        let connection = self.side.lock();
        connection.prepare_cached("DELETE FROM label WHERE shipment_id = ?1")?.execute([shipment_id])?;
        Ok(())
    }

    /// Parcels to ask the desk about now. Each parcel is retried later, unless its label arrives.
    pub fn labels_due(&self, now_ms: i64, limit: i64) -> Outcome<Vec<Wanted>> {
        let connection = self.side.lock();
        let sql = "UPDATE label SET asked = asked + 1, ask_ms = CASE WHEN asked < ?3 THEN ?1 + min(?4 << min(asked, 16), ?5) END \
                   WHERE shipment_id IN (SELECT shipment_id FROM label WHERE ask_ms <= ?1 ORDER BY ask_ms LIMIT ?2) \
                   RETURNING order_id, shipment_id, weight_grams, packing";
        let mut take = connection.prepare_cached(sql)?;
        let values = params![now_ms, limit, MOST_ASKED, FIRST_WAIT_MS, LONGEST_WAIT_MS];
        let rows = take.query_map(values, wanted_of)?;
        rows.collect()
    }

    /// Parcels that shipped with the node's own label and now have a carrier's label.
    pub fn late_labels(&self, limit: i64) -> Outcome<Vec<Wanted>> {
        let connection = self.side.lock();
        let sql = "SELECT order_id, shipment_id, weight_grams, packing FROM label WHERE own = 1 AND label IS NOT NULL \
                   ORDER BY shipment_id LIMIT ?1";
        let mut find = connection.prepare_cached(sql)?;
        let rows = find.query_map([limit], wanted_of)?;
        rows.collect()
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::desk::v1::{FetchRecipientsResponse, OrderRecipient};
    use stockmesh_types::OrderId;

    use super::*;

    fn wanted(shipment_id: &str) -> Wanted {
        Wanted {
            order_id: "o-1".into(),
            shipment_id: shipment_id.into(),
            weight_grams: 500,
            packing: Packing { length_mm: 300, ..Packing::default() },
        }
    }

    fn of(name: &str, erased: bool) -> FetchRecipientsResponse {
        let recipient = OrderRecipient {
            order_id: "o-1".into(),
            customer_id: "c-1".into(),
            name: name.into(),
            erased,
            ..OrderRecipient::default()
        };
        FetchRecipientsResponse { recipients: vec![recipient], has_carrier: true, ..FetchRecipientsResponse::default() }
    }

    #[test]
    fn a_label_is_asked_for_until_it_comes_and_shown_until_it_is_printed() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("r");
        let file = File::open(&path).unwrap();
        file.want(&[OrderId::new("o-1").unwrap()]).unwrap();
        assert!(!file.has_carrier().unwrap());
        file.take(&["o-1".into()], &of("Ann Sample", false), 0).unwrap();
        assert!(file.has_carrier().unwrap());

        file.await_label(&wanted("s-1"), 0).unwrap();
        assert!(file.labels_due(1_999, 9).unwrap().is_empty());
        assert_eq!(file.labels_due(2_000, 9).unwrap(), [wanted("s-1")]);
        // Each wait is longer than the one before.
        assert!(file.labels_due(3_999, 9).unwrap().is_empty());
        assert_eq!((file.labels_due(4_000, 9).unwrap().len(), file.labels_due(7_999, 9).unwrap().len()), (1, 0));
        assert!(file.late_labels(9).unwrap().is_empty());

        let label = ParcelLabel { tracking: "EP1".into(), zpl: b"^FDAnn Sample".to_vec(), ..ParcelLabel::default() };
        file.keep_label(&wanted("s-1"), &label, false).unwrap();
        assert_eq!((file.labels_due(i64::MAX, 9).unwrap().len(), file.late_labels(9).unwrap().len()), (0, 1));
        drop(file);
        let file = File::open(&path).unwrap();
        assert_eq!(file.label("s-1").unwrap().as_ref(), Some(&label));
        file.set_printed("s-1").unwrap();
        assert!(file.late_labels(9).unwrap().is_empty());

        // The customer is erased, and so is their name on labels; one that comes late is not kept.
        file.take(&["o-1".into()], &of("", true), 0).unwrap();
        assert_eq!(file.label("s-1").unwrap(), None);
        file.keep_label(&wanted("s-1"), &label, true).unwrap();
        assert_eq!(file.label("s-1").unwrap(), None);
        let bytes: Vec<u8> = std::fs::read_dir(dir.path())
            .unwrap()
            .flat_map(|entry| std::fs::read(entry.unwrap().path()).unwrap())
            .collect();
        assert!(!bytes.windows(10).any(|part| part == b"Ann Sample"), "nothing of them is left on the disk");
    }
}

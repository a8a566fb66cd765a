//! The recipients file: names and addresses in an SQLite database beside the node's store. They are encrypted, and overwritten when deleted.
//!
//! The desk has the same data, so a lost or damaged file is fetched again. Carriers' labels also show names and addresses, and are deleted with the
//! recipients ([`super::kept_labels`]).
//!
//! Must not know: how recipients are fetched.

use std::fmt;
use std::path::Path;

use prost::Message;
use rusqlite::{OptionalExtension, params};
use stockmesh_proto::common::v1::PickupCode;
use stockmesh_proto::desk::v1::{FetchRecipientsResponse, OrderRecipient};
use stockmesh_types::OrderId;
use stockmesh_types::pickup_code::stretch;

use super::{Known, kept_labels, notes};
use crate::copies::personal_key::PersonalKey;
use crate::copies::side_file::{self, FileError, Kind, SideFile};

const KIND: Kind = Kind { tables: TABLES, format: 1, contents: "names and addresses", durable: false };
/// First delay before the desk is asked again about an order that it does not know yet. Each retry doubles the delay.
const FIRST_WAIT_MS: i64 = 1_000;
const LONGEST_WAIT_MS: i64 = 60_000;

const TABLES: &str = "
-- Position of the desk's last answer. One row.
CREATE TABLE desk (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    position TEXT NOT NULL
) STRICT;
INSERT INTO desk (id, position) VALUES (1, '');

-- Orders that the node has, or had, work for.
CREATE TABLE recipient (
    order_id TEXT PRIMARY KEY,
    customer TEXT NOT NULL DEFAULT '',    -- reference; empty: none
    answered INTEGER NOT NULL DEFAULT 0,  -- 1: the desk has said who gets it
    details BLOB,                         -- stockmesh.desk.v1.OrderRecipient; null: nobody is known
    asked INTEGER NOT NULL DEFAULT 0,     -- questions without an answer
    ask_ms INTEGER DEFAULT 0,             -- when the desk is asked; null: it has answered
    done_ms INTEGER                       -- since when nothing is left to ship; null: something is
) STRICT, WITHOUT ROWID;
CREATE INDEX recipient_to_ask ON recipient (ask_ms) WHERE ask_ms IS NOT NULL;
CREATE INDEX recipient_of ON recipient (customer);
CREATE INDEX recipient_done ON recipient (done_ms);
";

type Outcome<T> = rusqlite::Result<T>;

pub struct File {
    pub(super) side: SideFile,
    pub(super) key: PersonalKey,
}

impl fmt::Debug for File {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("File")
    }
}

impl File {
    pub fn open(path: &Path) -> Result<Self, FileError> {
        let (side, key) = SideFile::open(path, &KIND, |connection| {
            kept_labels::create(connection)?;
            connection.execute_batch(notes::TABLES)?;
            let key = PersonalKey::beside(path)?;
            key.adopt(connection, "note", "reference", "details")?;
            key.adopt(connection, "recipient", "order_id", "details")?;
            key.adopt(connection, "label", "shipment_id", "label")?;
            Ok(key)
        })?;
        Ok(Self { side, key })
    }

    /// Notes orders with units left to ship. Orders without an answer are due at once.
    pub fn want(&self, orders: &[OrderId]) -> Outcome<()> {
        let mut connection = self.side.lock();
        let transaction = connection.transaction()?;
        for order in orders {
            transaction
                .prepare_cached(
                    "INSERT INTO recipient (order_id) VALUES (?1) ON CONFLICT (order_id) DO UPDATE \
                     SET done_ms = NULL, ask_ms = CASE answered WHEN 0 THEN 0 ELSE ask_ms END",
                )?
                .execute([order.as_str()])?;
        }
        transaction.commit()
    }

    /// Sets the stored recipients of orders aside until the desk has answered again.
    pub fn doubt(&self, orders: &[OrderId]) -> Outcome<()> {
        let connection = self.side.lock();
        let mut doubt = connection
            .prepare_cached("UPDATE recipient SET answered = 0, asked = 0, ask_ms = 0 WHERE order_id = ?1")?;
        orders.iter().try_for_each(|order| doubt.execute([order.as_str()]).map(drop))
    }

    /// Schedules an immediate query for an order, even if its recipient is known: the address may have been corrected since.
    pub fn ask(&self, order: &OrderId) -> Outcome<()> {
        let connection = self.side.lock();
        let mut ask = connection.prepare_cached(
            "INSERT INTO recipient (order_id) VALUES (?1) ON CONFLICT (order_id) DO UPDATE SET done_ms = NULL, ask_ms = 0",
        )?;
        ask.execute([order.as_str()])?;
        Ok(())
    }

    /// Time of the next query for an order: 0 before the first query, `None` once the desk has answered.
    pub fn asks_ms(&self, order: &OrderId) -> Outcome<Option<i64>> {
        let connection = self.side.lock();
        let mut find = connection.prepare_cached("SELECT ask_ms FROM recipient WHERE order_id = ?1")?;
        Ok(find.query_row([order.as_str()], |row| row.get(0)).optional()?.flatten())
    }

    /// Orders to ask the desk about now, and the position of its last answer.
    pub fn due(&self, now_ms: i64, limit: usize) -> Outcome<(Vec<String>, String)> {
        let connection = self.side.lock();
        let mut find =
            connection.prepare_cached("SELECT order_id FROM recipient WHERE ask_ms <= ?1 ORDER BY ask_ms LIMIT ?2")?;
        let rows = find.query_map(params![now_ms, i64::try_from(limit).unwrap_or(i64::MAX)], |row| row.get(0))?;
        let orders = rows.collect::<Result<_, _>>()?;
        Ok((orders, connection.query_row("SELECT position FROM desk", [], |row| row.get(0))?))
    }

    /// Stores the desk's answer about some orders.
    pub fn take(&self, asked: &[String], answer: &FetchRecipientsResponse, now_ms: i64) -> Outcome<()> {
        let FetchRecipientsResponse { recipients, changed_customers, start_over, position, has_carrier, .. } = answer;
        let mut connection = self.side.lock();
        let transaction = connection.transaction()?;
        for order in asked {
            let mut wait = transaction.prepare_cached(
                "UPDATE recipient SET asked = asked + 1, ask_ms = ?2 + min(?3 << min(asked, 16), ?4) WHERE order_id = ?1",
            )?;
            wait.execute(params![order, now_ms, FIRST_WAIT_MS, LONGEST_WAIT_MS])?;
        }
        if *start_over {
            transaction.execute("UPDATE recipient SET asked = 0, ask_ms = 0", [])?;
        }
        for customer in changed_customers {
            let mut again =
                transaction.prepare_cached("UPDATE recipient SET asked = 0, ask_ms = 0 WHERE customer = ?1")?;
            again.execute([customer])?;
        }
        let mut forgets = false;
        for recipient in recipients {
            let OrderRecipient { order_id, customer_id, erased, name, address, pickup_code, unstretched_code } =
                recipient;
            let known = !name.is_empty() || address.is_some() || pickup_code.is_some() || unstretched_code.is_some();
            forgets |= *erased;
            if *erased {
                kept_labels::forget_of(&transaction, order_id)?;
            }
            // A desk without a recipient may have lost it with its disk: the node keeps its own copy, unless the customer was erased.
            let mut write = transaction.prepare_cached(
                "UPDATE recipient SET customer = ?2, answered = 1, asked = 0, ask_ms = NULL, \
                 details = CASE WHEN ?3 THEN NULL ELSE coalesce(?4, details) END WHERE order_id = ?1",
            )?;
            let details = known.then(|| self.key.seal(recipient.encode_to_vec())).transpose()?;
            write.execute(params![order_id, customer_id, erased, details])?;
        }
        transaction.execute("UPDATE desk SET position = ?1", [position])?;
        kept_labels::set_carrier(&transaction, *has_carrier)?;
        transaction.commit()?;
        if forgets { side_file::scrub(&connection) } else { Ok(()) }
    }

    /// The desk's answer about an order. Outer `None`: the desk has not answered. Inner `None`: the desk knows no recipient.
    fn answer(&self, order: &str) -> Outcome<Option<Option<OrderRecipient>>> {
        let connection = self.side.lock();
        let mut find = connection.prepare_cached("SELECT answered, details FROM recipient WHERE order_id = ?1")?;
        let found: Option<(bool, Option<Vec<u8>>)> =
            find.query_row([order], |row| Ok((row.get(0)?, row.get(1)?))).optional()?;
        let answered = found.filter(|(answered, _)| *answered);
        Ok(answered.map(|(_, details)| self.key.open(&details?)))
    }

    /// The recipient of an order.
    pub fn known(&self, order: &str) -> Outcome<Known> {
        let Some(answer) = self.answer(order)? else { return Ok(Known::NotYet) };
        // Of some customers only the code is known here.
        let named = answer.filter(|recipient| !recipient.name.is_empty() || recipient.address.is_some());
        Ok(named.map_or(Known::Nobody, Known::Recipient))
    }

    /// The hash of an order's pickup code.
    pub fn pickup_code(&self, order: &str) -> Outcome<Option<PickupCode>> {
        let Some(recipient) = self.answer(order)?.flatten() else { return Ok(None) };
        let stretched = |PickupCode { salt, hash }| PickupCode { hash: stretch(&salt, &hash), salt };
        Ok(recipient.pickup_code.or_else(|| recipient.unstretched_code.map(stretched)))
    }

    /// Ids of orders after `after` that had units left to ship at the last check.
    pub fn open_after(&self, after: &str, limit: usize) -> Outcome<Vec<String>> {
        let connection = self.side.lock();
        let mut find = connection.prepare_cached(
            "SELECT order_id FROM recipient WHERE order_id > ?1 AND done_ms IS NULL ORDER BY order_id LIMIT ?2",
        )?;
        let rows = find.query_map(params![after, i64::try_from(limit).unwrap_or(i64::MAX)], |row| row.get(0))?;
        rows.collect()
    }

    /// Records that these orders have nothing left to ship.
    pub fn set_done(&self, orders: &[String], now_ms: i64) -> Outcome<()> {
        let mut connection = self.side.lock();
        let transaction = connection.transaction()?;
        for order in orders {
            let mut note = transaction.prepare_cached("UPDATE recipient SET done_ms = ?2 WHERE order_id = ?1")?;
            note.execute(params![order, now_ms])?;
        }
        transaction.commit()
    }

    /// Deletes the recipients of orders that were done by then, and returns their number.
    pub fn forget(&self, done_by_ms: i64) -> Outcome<usize> {
        let connection = self.side.lock();
        let deleted = connection.execute("DELETE FROM recipient WHERE done_ms <= ?1", [done_by_ms])?;
        if deleted > 0 {
            kept_labels::forget_done(&connection)?;
            side_file::scrub(&connection)?;
        }
        Ok(deleted)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn order(id: &str) -> OrderId {
        OrderId::new(id).unwrap()
    }

    fn recipient(order_id: &str, customer_id: &str, name: &str) -> OrderRecipient {
        let [order_id, customer_id, name] = [order_id, customer_id, name].map(str::to_owned);
        OrderRecipient { order_id, customer_id, name, ..OrderRecipient::default() }
    }

    fn answer(recipients: Vec<OrderRecipient>, position: &str) -> FetchRecipientsResponse {
        FetchRecipientsResponse { recipients, position: position.into(), ..FetchRecipientsResponse::default() }
    }

    fn holds(dir: &Path, text: &[u8]) -> bool {
        let mut files = std::fs::read_dir(dir).unwrap().map(|entry| std::fs::read(entry.unwrap().path()).unwrap());
        files.any(|bytes| bytes.windows(text.len()).any(|part| part == text))
    }

    fn name_of(file: &File, order: &str) -> Option<String> {
        match file.known(order).unwrap() {
            Known::Recipient(recipient) => Some(recipient.name),
            _ => None,
        }
    }

    #[test]
    fn orders_are_asked_for_until_the_desk_has_answered() {
        let dir = tempfile::tempdir().unwrap();
        let file = File::open(&dir.path().join("r")).unwrap();
        file.want(&[order("o-1"), order("o-2"), order("o-1")]).unwrap();
        let due = |now_ms| file.due(now_ms, 10).unwrap().0;
        assert_eq!(due(0), ["o-1", "o-2"]);
        // The desk does not know the second order yet.
        let asked = due(0);
        file.take(&asked, &answer(vec![recipient("o-1", "c-1", "J. Example")], "7-a"), 10_000).unwrap();
        assert_eq!((name_of(&file, "o-1").as_deref(), file.known("o-2").unwrap()), (Some("J. Example"), Known::NotYet));
        assert_eq!((due(10_999), due(11_000)), (vec![], vec!["o-2".to_owned()]));
        file.take(&due(11_000), &answer(vec![], "7-a"), 11_000).unwrap();
        assert_eq!((due(12_999), due(13_000).len()), (vec![], 1), "each wait is longer");
        // Somebody prints a label.
        file.want(&[order("o-2")]).unwrap();
        assert_eq!(due(11_000), ["o-2"]);
        file.take(&due(11_000), &answer(vec![recipient("o-2", "", "")], "7-a"), 11_000).unwrap();
        assert_eq!((file.known("o-2").unwrap(), due(i64::MAX)), (Known::Nobody, vec![]));

        let changed = FetchRecipientsResponse { changed_customers: vec!["c-1".into()], ..answer(vec![], "8-b") };
        file.take(&[], &changed, 12_000).unwrap();
        assert_eq!(file.due(12_000, 10).unwrap(), (vec!["o-1".to_owned()], "8-b".to_owned()));
        assert!(name_of(&file, "o-1").is_some(), "the old name is used until the new one is here");
        let lost = FetchRecipientsResponse { start_over: true, ..answer(vec![], "1-c") };
        file.take(&[], &lost, 13_000).unwrap();
        assert_eq!(due(13_000).len(), 2);
    }

    #[test]
    fn a_code_is_known_of_customers_without_a_name_and_goes_with_them() {
        let file = File::open(&tempfile::tempdir().unwrap().path().join("r")).unwrap();
        file.want(&[order("o-1")]).unwrap();
        assert_eq!(file.pickup_code("o-1").unwrap(), None, "the desk has not answered");
        let code = PickupCode { salt: b"salt".to_vec(), hash: b"hash".to_vec() };
        let known = OrderRecipient { pickup_code: Some(code.clone()), ..recipient("o-1", "c-1", "") };
        file.take(&[], &answer(vec![known], "1-a"), 0).unwrap();
        assert_eq!((file.known("o-1").unwrap(), file.pickup_code("o-1").unwrap()), (Known::Nobody, Some(code)));
        let erased = OrderRecipient { erased: true, ..recipient("o-1", "c-1", "") };
        file.take(&[], &answer(vec![erased], "2-a"), 0).unwrap();
        assert_eq!(file.pickup_code("o-1").unwrap(), None);
    }

    #[test]
    fn nothing_is_left_on_the_disk_of_people_who_were_erased_or_whose_order_is_long_done() {
        let dir = tempfile::tempdir().unwrap();
        let file = File::open(&dir.path().join("r")).unwrap();
        file.want(&[order("o-1"), order("o-2"), order("o-3")]).unwrap();
        let all = vec![
            recipient("o-1", "c-1", "Ann Sample"),
            recipient("o-2", "c-2", "Ben Model"),
            recipient("o-3", "c-3", "J. Example"),
        ];
        file.take(&[], &answer(all, "1-a"), 0).unwrap();
        let sealed = ["o-1", "o-2", "o-3"].map(|order| -> Vec<u8> {
            let sql = "SELECT details FROM recipient WHERE order_id = ?1";
            file.side.lock().query_row(sql, [order], |row| row.get(0)).unwrap()
        });
        // A restored desk may lack a recipient: the node keeps it.
        file.take(&[], &answer(vec![recipient("o-1", "c-1", "")], "1-a"), 0).unwrap();
        assert_eq!(name_of(&file, "o-1").as_deref(), Some("Ann Sample"));

        let erased = OrderRecipient { erased: true, ..recipient("o-1", "c-1", "") };
        file.take(&[], &answer(vec![erased], "2-a"), 0).unwrap();
        assert_eq!(file.known("o-1").unwrap(), Known::Nobody);
        assert_eq!(file.open_after("", 10).unwrap().len(), 3);
        file.set_done(&["o-2".to_owned(), "o-3".to_owned()], 5_000).unwrap();
        assert_eq!(file.open_after("", 10).unwrap(), ["o-1"]);
        // The order has units to ship again.
        file.want(&[order("o-3")]).unwrap();
        assert_eq!((file.forget(4_999).unwrap(), file.forget(5_000).unwrap()), (0, 1));
        assert_eq!(sealed.map(|details| holds(dir.path(), &details)), [false, false, true]);
        assert!(!holds(dir.path(), b"J. Example"));
    }

    #[test]
    fn plain_recipients_are_encrypted_and_those_of_a_lost_key_are_fetched_again() {
        let dir = tempfile::tempdir().unwrap();
        let open = || File::open(&dir.path().join("r")).unwrap();
        let sql = "INSERT INTO recipient (order_id, answered, details) VALUES ('o-1', 1, ?1)";
        open().side.lock().execute(sql, [recipient("o-1", "c-1", "J. Example").encode_to_vec()]).unwrap();
        assert_eq!(name_of(&open(), "o-1").as_deref(), Some("J. Example"));
        assert!(!holds(dir.path(), b"J. Example"));
        std::fs::remove_file(dir.path().join("r.personal-key")).unwrap();
        assert_eq!(open().known("o-1").unwrap(), Known::NotYet);
    }

    #[test]
    fn a_damaged_file_is_begun_anew() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("r");
        std::fs::write(&path, vec![7; 9_000]).unwrap();
        let file = File::open(&path).unwrap();
        file.want(&[order("o-1")]).unwrap();
        assert_eq!(file.due(0, 10).unwrap(), (vec!["o-1".to_owned()], String::new()));
    }

    /// The file's first page is intact, and so is the position of the desk's answer.
    #[test]
    fn a_file_that_is_damaged_in_its_middle_is_begun_anew() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("r");
        let file = File::open(&path).unwrap();
        let orders: Vec<_> = (0..2_000).map(|n| order(&format!("o-{n}"))).collect();
        file.want(&orders).unwrap();
        drop(file);
        let mut bytes = std::fs::read(&path).unwrap();
        let middle = bytes.len() / 2;
        bytes[middle..middle + 8_192].fill(7);
        std::fs::write(&path, bytes).unwrap();
        let file = File::open(&path).unwrap();
        assert_eq!(file.due(0, 10).unwrap(), (Vec::new(), String::new()));
    }
}

//! Takes in the words that were typed at sites. The desk's copy counts: a site takes it in place of its own.
//!
//! A site that was offline may send words about somebody who has been erased since. So the hashes of an erasure wait for each site.
//! Words on an erased person's own order or sale need no hashes.

use std::collections::BTreeSet;

use desk_base::order_facts;
use kit::Desk;
use kit::store::{Connection, StoreError, columns, params, to_json};
use stockmesh_desk_core::about::Of;
use stockmesh_proto::desk::v1::SiteNote;
use stockmesh_service::clock::now_ms;
use stockmesh_service::notes::{AT_ONCE, ERASED, PREFIX, references};
use stockmesh_types::{DAY_MS, Reason, Reject, mention};

use super::{changes, erased, traces};

pub(super) const MIGRATION: &str = "
-- Hashes of erased people's details, until a site has sent all its notes.
CREATE TABLE late_erasure (
    number INTEGER PRIMARY KEY AUTOINCREMENT,
    node TEXT NOT NULL,
    mentions TEXT NOT NULL,            -- JSON
    time_ms INTEGER NOT NULL
) STRICT;
CREATE INDEX late_erasure_at ON late_erasure (node);
";
/// A site that is silent for longer has closed.
const WAIT_MS: i64 = 90 * DAY_MS;
/// A node accepts 200 characters.
const MAX_BYTES: usize = 2_048;

/// Keeps an erasure's hashes for each site.
pub(super) fn await_sites(connection: &Connection, mentions: &BTreeSet<u64>) -> Result<(), StoreError> {
    let (mentions, time_ms) = (to_json(mentions)?, now_ms());
    connection.execute("DELETE FROM late_erasure WHERE time_ms < ?1", params![time_ms - WAIT_MS])?;
    let nodes: Vec<String> = connection.all("SELECT node FROM site_matters", params![])?;
    nodes.into_iter().try_for_each(|node| connection.insert("late_erasure", columns! { node, mentions, time_ms }))
}

/// The order of an exception, which a site gives as `node/exception/id`. Any other subject stays.
fn filed_under(connection: &Connection, subject: &str) -> Result<String, StoreError> {
    let Some((node, id)) = subject.split_once("/exception/") else { return Ok(subject.to_owned()) };
    let order = order_facts::order_of(connection, Of::Document(format!("node/{node} exception {id}")))?;
    Ok(order.unwrap_or_else(|| subject.to_owned()))
}

fn store(connection: &Connection, node: &str, notes: &[SiteNote]) -> Result<(), StoreError> {
    let (_, (mut mentions, ..)) = traces::waiting(connection)?;
    connection.each("SELECT mentions FROM late_erasure WHERE node = ?1", params![node], |row| {
        mentions.extend(row.json::<Vec<u64>>("mentions")?);
        Ok(())
    })?;
    let mut added = 0;
    for SiteNote { reference, subject, text } in notes.iter().filter(|note| !note.text.is_empty()) {
        let subject = filed_under(connection, subject)?;
        let is_theirs = erased::has_order(connection, &subject)? || erased::has_sale(connection, &subject)?;
        let text = if is_theirs || mention::is_in(text, &mentions) { ERASED } else { text.as_str() };
        let sql = "INSERT INTO remark (reference, order_id, text) VALUES (?1, ?2, ?3) ON CONFLICT DO NOTHING";
        let new = connection.execute_count(sql, params![reference, subject, text])?;
        if is_theirs && new > 0 {
            traces::erase_words(connection, &subject)?;
        }
        added += new;
    }
    if added > 0 {
        // A desk that goes back in time then lacks the site's position, so the site sends its notes again.
        changes::add(connection, PREFIX)?;
    }
    // The words of a decision come back as a note.
    let sql = "SELECT 1 FROM site_decision WHERE node = ?1 AND outcome IS NULL AND until_ms > ?2";
    if notes.is_empty() && !connection.exists(sql, params![node, now_ms()])? {
        connection.execute("DELETE FROM late_erasure WHERE node = ?1", params![node])?;
    }
    Ok(())
}

/// Stores a node's new notes, and returns the desk's copy of each note that it has.
pub async fn exchange(desk: &Desk, node: String, notes: Vec<SiteNote>) -> Result<Vec<SiteNote>, Reject> {
    let is_valid = |note: &SiteNote| {
        references(&note.reference).eq([note.reference.clone()]) && note.text.len() + note.subject.len() <= MAX_BYTES
    };
    if notes.len() > AT_ONCE || !notes.iter().all(is_valid) {
        let message = format!("send at most {AT_ONCE} notes, each with a reference and up to {MAX_BYTES} bytes");
        return Err(Reject::new(Reason::InvalidValue, message).field("notes"));
    }
    let (name, sql) = (node.clone(), "SELECT 1 FROM late_erasure WHERE node = ?1");
    if notes.is_empty() && !desk.readers.read(move |connection| Ok(connection.exists(sql, params![name])?)).await? {
        return Ok(Vec::new());
    }
    let work = move |connection: &Connection| {
        store(connection, &node, &notes)?;
        Ok(kit::notes::words(connection, notes.into_iter().map(|note| note.reference))?)
    };
    let words = desk.writer.run(work).await?.into_iter();
    Ok(words.map(|(reference, text)| SiteNote { reference, subject: String::new(), text }).collect())
}

#[cfg(test)]
mod tests {
    use kit::store::{Store, audit};
    use stockmesh_types::Principal;

    use super::*;

    #[test]
    fn words_on_an_erased_persons_orders_and_sales_are_erased_without_their_details() {
        let dir = tempfile::tempdir().unwrap();
        let desk = Store::open_file(dir.path(), "main", crate::CAPABILITIES).unwrap();
        let connection = desk.connection();
        let rows = "INSERT INTO placed_order (order_id, placed_ms, channel, customer) \
                    VALUES ('O-1', 10, '', 'erin'), ('O-2', 10, '', 'ann'), ('O-3', 30, '', 'erin'); \
                    INSERT INTO order_document VALUES ('node/york exception X-1', 'O-1')";
        connection.execute_batch(rows).unwrap();
        let sql = "INSERT INTO till_receipt VALUES ('york', ?1, 0, '', 10, 'york', ?1, ?2, 1, ?3, 'is ill', '', 0)";
        for (id, customer) in [("S-1", "erin"), ("S-2", "ann")] {
            connection.execute(sql, params![id, customer, Vec::<u8>::new()]).unwrap();
        }
        audit::record_at(connection, 20, &Principal::insecure(), erased::ACTION, "erin").unwrap();
        let subjects = ["O-1", "york/exception/X-1", "york/S-1", "O-2", "O-3", "york/S-2"];
        for (id, subject) in subjects.into_iter().enumerate() {
            let note = SiteNote { reference: format!("{PREFIX}{id}"), subject: subject.into(), text: "is ill".into() };
            store(connection, "york", &[note]).unwrap();
        }
        let texts = |sql: &str| connection.all::<String, _>(sql, params![]).unwrap();
        assert_eq!(texts("SELECT text FROM remark ORDER BY reference"), ["", "", "", "is ill", "is ill", "is ill"]);
        assert_eq!(texts("SELECT void_reason FROM till_receipt ORDER BY id"), [ERASED, "is ill"]);
    }

    #[test]
    fn words_that_an_offline_site_sends_after_an_erasure_are_erased() {
        let dir = tempfile::tempdir().unwrap();
        let desk = Store::open_file(dir.path(), "main", crate::CAPABILITIES).unwrap();
        let connection = desk.connection();
        connection.insert("site_matters", columns! { node: "york", details: Vec::<u8>::new() }).unwrap();
        await_sites(connection, &mention::hashes("Erin Smith").into_iter().collect()).unwrap();
        let sent = |id: u8, text: &str| {
            let note = SiteNote { reference: format!("desk-note:{id}"), subject: String::new(), text: text.into() };
            store(connection, "york", std::slice::from_ref(&note)).unwrap();
            kit::notes::words(connection, [note.reference]).unwrap().into_values().collect::<String>()
        };
        assert_eq!([sent(1, "for Erin Smith"), sent(1, "again"), sent(2, "for Ann")], [ERASED, ERASED, "for Ann"]);
        assert_eq!(changes::changes(connection, "0", 9).unwrap().customers, [PREFIX; 2], "new notes move the position");
        store(connection, "york", &[]).unwrap();
        assert!(!connection.exists("SELECT 1 FROM late_erasure", params![]).unwrap(), "the site has sent all");
    }
}

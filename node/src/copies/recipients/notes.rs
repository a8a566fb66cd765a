//! Typed reasons and notes, which may name a customer. A command gets a [reference](stockmesh_service::notes) instead, and so the store and the feed.
//!
//! The words stay in the recipients file, and go to the desk with the next fetch. The desk's answer replaces them, which is how they are erased.
//! A node without a desk has no customers, and leaves its commands as they are.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;
use prost::Message as _;
use rusqlite::{Connection, OptionalExtension as _, params};
use stockmesh_node_core::command::Command;
use stockmesh_proto::desk::v1::{FetchRecipientsResponse, SiteNote};
use stockmesh_proto::feed::v1::RefundDetails;
use stockmesh_service::clock::now_ms;
use stockmesh_service::notes::{self, AT_ONCE, ERASED, NoteSource, PREFIX, Words};
use stockmesh_service::request::new_request_id;
use stockmesh_types::NodeId;

use super::{File, Recipients};
use crate::copies::decisions::OFFICE;
use crate::copies::side_file::{self, FileError};

pub(super) const TABLES: &str = "
CREATE TABLE IF NOT EXISTS note (
    reference TEXT PRIMARY KEY,
    digest BLOB UNIQUE,                   -- of subject and words: a request that is made again must have the same reference
    details BLOB,                         -- stockmesh.desk.v1.SiteNote; null: only the desk has it, as after a restore
    is_due INTEGER NOT NULL,              -- 1: it goes to the desk
    replaced_ms INTEGER                   -- when the desk's copy first differed
) STRICT, WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS note_due ON note (reference) WHERE is_due = 1;
";
/// Shown until the desk has sent the words. An empty reason would say that an order is not on hold.
const UNKNOWN: &str = "…";

type Outcome<T> = rusqlite::Result<T>;

/// One word is a document's number, by which programs find it.
pub(super) fn is_worded(reference: &str) -> bool {
    reference.contains([' ', '@'])
}

/// A command's words, and the order or sale with whose customer they are erased.
pub(crate) fn words_of<'a>(command: &'a mut Command, node: &NodeId) -> Option<(&'a mut String, String)> {
    let of_refund = |details: &'a mut Option<RefundDetails>| details.as_mut().map(|it| &mut it.override_reason);
    let typed = |reference: &'a mut String| is_worded(reference).then_some((reference, String::new()));
    Some(match command {
        Command::VoidSale(it) => (&mut it.reason, format!("{node}/{}", it.sale.sale_id)),
        Command::ReturnAtCounter(it) => (of_refund(&mut it.terms.details)?, format!("{}/{}", it.sale_node, it.sale_id)),
        Command::AskSaleRefund(it) => (of_refund(&mut it.details)?, format!("{}/{}", it.sale_node, it.sale_id)),
        Command::AllowAtCounter(it) => (of_refund(&mut it.terms.details)?, format!("{node}/{}", it.sale_id)),
        Command::ReturnWithoutReceipt(it) => (of_refund(&mut it.terms.details)?, String::new()),
        // The office's holds have fixed words, by which it knows them.
        Command::HoldFulfillmentOrder(it) if !it.reason.starts_with(OFFICE) => {
            (&mut it.reason, it.order_id.to_string())
        }
        Command::ResolveException(it) => (&mut it.resolution, format!("{node}/exception/{}", it.exception)),
        Command::MoveCash(it) => (&mut it.note, String::new()),
        Command::RejectRefund(it) => (&mut it.note, String::new()),
        Command::ReviewCount(it) => (&mut it.note, String::new()),
        Command::CancelCount(it) => (&mut it.note, String::new()),
        Command::RequestCount(it) => typed(&mut it.reference)?,
        Command::AdjustStock(it) => typed(&mut it.reference)?,
        Command::MoveStock(it) => typed(&mut it.reference)?,
        Command::RecallUnits(it) => typed(&mut it.reference)?,
        Command::ResolveReceiptDifference(it) => typed(&mut it.reference)?,
        Command::ReverseReceipt(it) => typed(&mut it.reference)?,
        _ => return None,
    })
}

impl File {
    /// Stores words, and returns their reference.
    fn keep_note(&self, subject: String, text: String) -> Outcome<String> {
        let (connection, digest) = (self.side.lock(), self.key.digest(format!("{subject} {text}").as_bytes()));
        let sql = "SELECT reference FROM note WHERE digest = ?1";
        if let Some(reference) = connection.query_row(sql, [&digest], |row| row.get(0)).optional()? {
            return Ok(reference);
        }
        // Without dashes, because pages hide such ids.
        let note = SiteNote { reference: format!("{PREFIX}{}", new_request_id().replace('-', "")), subject, text };
        self.insert_notes(&connection, std::slice::from_ref(&note), Some(&digest))?;
        Ok(note.reference)
    }

    /// Stores those notes that are new, and syncs them, because nobody else has their words yet.
    pub(super) fn insert_notes(
        &self,
        connection: &Connection,
        notes: &[SiteNote],
        digest: Option<&[u8]>,
    ) -> Outcome<()> {
        let insert = || {
            let transaction = connection.unchecked_transaction()?;
            for note in notes {
                let row = params![note.reference, digest, self.key.seal(note.encode_to_vec())?];
                transaction.execute("INSERT OR IGNORE INTO note VALUES (?1, ?2, ?3, 1, NULL)", row)?;
            }
            transaction.commit()
        };
        connection.pragma_update(None, "synchronous", "FULL")?;
        let inserted = insert();
        connection.pragma_update(None, "synchronous", "NORMAL")?;
        inserted
    }

    pub(super) fn note(&self, reference: &str) -> Outcome<Option<SiteNote>> {
        let sql = "SELECT details FROM note WHERE reference = ?1";
        let details = self.side.lock().query_row(sql, [reference], |row| row.get::<_, Option<Vec<u8>>>(0));
        Ok(details.optional()?.flatten().and_then(|details| self.key.open(&details)))
    }

    /// Has the next fetch ask for a note.
    fn ask_note(&self, reference: &str) -> Outcome<()> {
        let sql = "INSERT OR IGNORE INTO note SELECT ?1, NULL, NULL, 1, NULL WHERE (SELECT count(*) FROM note WHERE is_due = 1) < ?2";
        self.side.lock().execute(sql, params![reference, u32::try_from(AT_ONCE).unwrap_or(u32::MAX)])?;
        Ok(())
    }

    pub(super) fn due_notes(&self) -> Outcome<Vec<SiteNote>> {
        let references: Vec<String> = {
            let connection = self.side.lock();
            let mut find = connection.prepare_cached("SELECT reference FROM note WHERE is_due = 1")?;
            find.query_map([], |row| row.get(0))?.take(AT_ONCE).collect::<Result<_, _>>()?
        };
        let note =
            |reference: String| Ok(self.note(&reference)?.unwrap_or(SiteNote { reference, ..SiteNote::default() }));
        references.into_iter().map(note).collect()
    }

    /// Deletes the digests of words that were erased by then. Until then, they keep a repeated request from storing the words again.
    pub(super) fn forget_digests(&self, erased_by_ms: i64) -> Outcome<()> {
        let (connection, sql) =
            (self.side.lock(), "UPDATE note SET digest = NULL WHERE replaced_ms <= ?1 AND digest NOT NULL");
        if connection.execute(sql, [erased_by_ms])? > 0 { side_file::scrub(&connection) } else { Ok(()) }
    }

    /// Stores the desk's answer to some notes. Call it before the answer's position is stored.
    pub(super) fn take_notes(&self, sent: &[SiteNote], answer: &FetchRecipientsResponse) -> Outcome<()> {
        let (mut connection, mut has_replaced) = (self.side.lock(), false);
        let transaction = connection.transaction()?;
        for note in sent {
            let known = answer.notes.iter().find(|known| known.reference == note.reference);
            let Some(known) = known else {
                // Neither side has words.
                if note.text.is_empty() {
                    transaction.execute("DELETE FROM note WHERE reference = ?1", [&note.reference])?;
                }
                continue;
            };
            let details = self.key.seal(SiteNote { text: known.text.clone(), ..note.clone() }.encode_to_vec())?;
            let is_same = known.text == note.text;
            has_replaced |= !is_same;
            let sql = "UPDATE note SET is_due = 0, details = ?2, replaced_ms = coalesce(replaced_ms, ?3) WHERE reference = ?1";
            transaction.execute(sql, params![note.reference, details, (!is_same).then(now_ms)])?;
        }
        for reference in &answer.changed_notes {
            transaction.execute("UPDATE note SET is_due = 1 WHERE reference = ?1", [reference])?;
        }
        if answer.start_over {
            transaction.execute("UPDATE note SET is_due = 1", [])?;
        }
        transaction.commit()?;
        if has_replaced { side_file::scrub(&connection) } else { Ok(()) }
    }
}

impl Recipients {
    /// Replaces words by their reference.
    pub(crate) async fn hide(&self, words: &mut String, subject: String) -> Result<(), FileError> {
        if !words.trim().is_empty() {
            let text = words.clone();
            *words = self.with(move |file| file.keep_note(subject, text)).await?;
            self.wanted.notify_one();
        }
        Ok(())
    }
}

/// The notes of all nodes of a process.
#[derive(Clone)]
pub(crate) struct Notes {
    pub files: Arc<[Recipients]>,
    /// The floor's pages have JSON inside, and no escaping suits both.
    pub is_for_pages: bool,
}

impl Notes {
    fn text_of(&self, reference: &str) -> Outcome<String> {
        for Recipients { file, .. } in self.files.iter() {
            let Some(SiteNote { mut text, .. }) = file.note(reference)? else { continue };
            if self.is_for_pages {
                let is_markup = |letter: char| letter.is_control() || "<>\\".contains(letter);
                text = text.replace('"', "'").replace('&', "+").replace(is_markup, " ");
            }
            return Ok(if text.is_empty() { ERASED.to_owned() } else { text });
        }
        self.files.first().map_or(Ok(()), |first| first.file.ask_note(reference)).map(|()| UNKNOWN.to_owned())
    }
}

impl NoteSource for Notes {
    async fn words(&self, references: BTreeSet<String>) -> Words {
        let notes = self.clone();
        let shown = move |reference: String| {
            let text = notes.text_of(&reference).inspect_err(|error| tracing::warn!(%error, "a note can't be read"));
            (reference, text.unwrap_or_else(|_| UNKNOWN.to_owned()))
        };
        let read = move || references.into_iter().map(shown).collect::<Words>();
        tokio::task::spawn_blocking(read).await.unwrap_or_default()
    }
}

pub(crate) async fn show(State(source): State<Notes>, request: Request, next: Next) -> Response {
    let path = request.uri().path().to_owned();
    notes::show(source, path, next.run(request).await).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_wait_for_the_desk_and_then_follow_its_copy() {
        let dir = tempfile::tempdir().unwrap();
        let file = File::open(&dir.path().join("r")).unwrap();
        let keep = || file.keep_note("york/S-1".into(), "for Erin".into()).unwrap();
        let (reference, nothing) = (keep(), FetchRecipientsResponse::default());
        let answer_with = |text: &str| {
            let notes = vec![SiteNote { reference: reference.clone(), text: text.into(), ..SiteNote::default() }];
            file.take_notes(&file.due_notes().unwrap(), &FetchRecipientsResponse { notes, ..nothing.clone() }).unwrap();
        };
        file.ask_note("desk-note:0").unwrap();
        file.take_notes(&file.due_notes().unwrap(), &nothing).unwrap();
        assert_eq!(file.due_notes().unwrap(), [file.note(&reference).unwrap().unwrap()], "an older desk took nothing");
        answer_with("for Erin");
        assert_eq!((keep(), file.due_notes().unwrap()), (reference.clone(), Vec::new()));
        file.take_notes(&[], &FetchRecipientsResponse { start_over: true, ..nothing.clone() }).unwrap();
        answer_with(ERASED);
        assert_eq!(file.note(&reference).unwrap().unwrap().text, ERASED);
        file.forget_digests(0).unwrap();
        assert_eq!((keep(), file.due_notes().unwrap()), (reference.clone(), Vec::new()), "a repeat stores no words");
        file.forget_digests(i64::MAX).unwrap();
        assert_ne!(keep(), reference, "nothing is left by which the words could be guessed");
    }
}

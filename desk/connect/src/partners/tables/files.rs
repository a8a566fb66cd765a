//! Files received from partners. Each file is taken once: its content and its control numbers identify it.

use std::collections::BTreeSet;

use kit::store::{Connection, Row, StoreError, columns, from_row, params};
use stockmesh_proto::desk::v1 as api;
use stockmesh_service::moment;
use stockmesh_types::DAY_MS;

use crate::partners::folder::{REFUSED, TAKEN};

pub const MIGRATION: &str = "
-- Files that partners brought.
CREATE TABLE partner_file (
    number INTEGER PRIMARY KEY,
    partner TEXT NOT NULL,
    name TEXT NOT NULL,                -- in their folder
    hash TEXT NOT NULL,                -- SHA-256 of its content
    path TEXT NOT NULL,                -- below the folder, where it is; empty: it is gone
    target TEXT NOT NULL,              -- its name once it is taken
    format TEXT NOT NULL,
    state TEXT NOT NULL,
    why TEXT NOT NULL,
    controls TEXT NOT NULL,            -- control numbers with their senders, one a line
    found_ms INTEGER NOT NULL,
    asked_by TEXT NOT NULL,            -- person who has it booked; empty: the partner's principal
    roles TEXT NOT NULL,               -- of that person, with commas between them
    attempt INTEGER NOT NULL,
    open INTEGER NOT NULL,             -- 1: a person has to look
    due INTEGER NOT NULL               -- 1: there is something to do
) STRICT;
CREATE INDEX partner_file_by_hash ON partner_file (partner, hash);
CREATE INDEX partner_file_due ON partner_file (partner, number) WHERE due = 1;
CREATE INDEX partner_file_open ON partner_file (number) WHERE open = 1;

-- Control numbers of interchanges that were taken.
CREATE TABLE partner_control (
    partner TEXT NOT NULL,
    control TEXT NOT NULL,
    file INTEGER NOT NULL,
    PRIMARY KEY (partner, control, file)
) STRICT, WITHOUT ROWID;

-- Documents of a file.
CREATE TABLE partner_line (
    file INTEGER NOT NULL,
    place INTEGER NOT NULL,            -- line of the file, or number of the document
    about TEXT NOT NULL,
    state TEXT NOT NULL,
    why TEXT NOT NULL,
    PRIMARY KEY (file, place)
) STRICT, WITHOUT ROWID;
";

/// Offset added to a booked line's position, to record the remainder that could not be booked.
pub const BESIDE: u64 = 1 << 32;
/// How long a control number is remembered. Senders eventually restart their numbering.
const KNOWN_MS: i64 = 366 * DAY_MS;
/// Documents of a file that are shown.
const SHOWN: usize = 200;
/// Maximum documents named in the explanation of a file's state.
const TOLD: usize = 5;

/// State of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// Waiting to be booked.
    Taken,
    /// Everything in it is booked.
    Booked,
    /// Part of the file waits for a person.
    Waiting,
    /// Nothing of it is booked.
    Refused,
    /// A duplicate of an earlier file.
    Repeated,
}

impl State {
    const ALL: [Self; 5] = [Self::Taken, Self::Booked, Self::Waiting, Self::Refused, Self::Repeated];

    pub fn word(self) -> &'static str {
        match self {
            Self::Taken => "taken",
            Self::Booked => "booked",
            Self::Waiting => "waiting",
            Self::Refused => "refused",
            Self::Repeated => "repeated",
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct File {
    pub number: u64,
    pub partner: String,
    pub name: String,
    pub hash: String,
    pub path: String,
    pub target: String,
    pub format: String,
    pub state: State,
    pub why: String,
    pub controls: Vec<String>,
    pub found_ms: i64,
    pub asked_by: String,
    pub roles: String,
    pub attempt: u32,
    pub open: bool,
}

impl File {
    /// The path where the file belongs.
    pub fn place(&self) -> String {
        let folder = if self.state == State::Refused { REFUSED } else { TAKEN };
        format!("{folder}/{}", self.target)
    }

    /// Whether a person asked for the file to be booked.
    pub fn is_asked(&self) -> bool {
        !self.asked_by.is_empty()
    }
}

/// A file that was found in a folder.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FoundFile {
    pub partner: String,
    pub name: String,
    pub hash: String,
    pub target: String,
    pub controls: Vec<String>,
    pub found_ms: i64,
}

/// State of a document of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    Booked,
    There,
    Waiting,
    Refused,
}

impl Fate {
    pub fn word(self) -> &'static str {
        match self {
            Self::Booked => "booked",
            Self::There => "there",
            Self::Waiting => "waiting",
            Self::Refused => "refused",
        }
    }
}

/// A document of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    /// Line of the file, or number of the document.
    pub place: u64,
    pub about: String,
    pub fate: Fate,
    pub why: String,
}

from_row! { api::PartnerFileLine { about, state, why } }
from_row! { |row| File {
    number, partner, name, hash, path, target, format, why, found_ms, asked_by, roles, attempt, open,
    state: row.parse("state", |word| State::ALL.into_iter().find(|state| state.word() == word))?,
    controls: row.lines("controls")?,
} }

pub fn numbered(connection: &Connection, number: u64) -> Result<Option<File>, StoreError> {
    connection.optional("SELECT * FROM partner_file WHERE number = ?1", params![number])
}

fn insert(connection: &Connection, found: &FoundFile, state: State, why: &str) -> Result<File, StoreError> {
    let FoundFile { partner, name, hash, target, controls, found_ms } = found;
    let sql = "INSERT INTO partner_file (partner, name, hash, path, target, format, state, why, controls, found_ms, \
               asked_by, roles, attempt, open, due) \
               VALUES (?1, ?2, ?3, ?2, ?4, '', ?5, ?6, ?7, ?8, '', '', 1, ?9, 1) RETURNING *";
    let open = state == State::Refused;
    connection.one(sql, params![partner, name, hash, target, state.word(), why, controls.join("\n"), found_ms, open])
}

/// Registers a file that was found. Its content or control numbers may duplicate an earlier file's, and after a crash the same file is found again.
pub fn register(connection: &Connection, found: &FoundFile) -> Result<File, StoreError> {
    let FoundFile { partner, name, hash, controls, found_ms, .. } = found;
    let sql = "SELECT * FROM partner_file WHERE partner = ?1 AND due = 1 AND path = ?2";
    let here: Vec<File> = connection.all(sql, params![partner, name])?;
    for file in here {
        if file.hash == *hash {
            return Ok(file);
        }
        let why = "another file took its name before it was taken: it must be sent again";
        update(
            connection,
            &File { path: String::new(), state: State::Refused, why: why.to_owned(), open: true, ..file },
            false,
        )?;
    }
    let sql = "SELECT * FROM partner_file WHERE partner = ?1 AND hash = ?2 AND state NOT IN ('refused', 'repeated') \
               ORDER BY number LIMIT 1";
    if let Some(before) = connection.optional::<File, _>(sql, params![partner, hash])? {
        let why = format!("its content was taken as {} on {}", before.name, moment::text(before.found_ms));
        insert(connection, found, State::Repeated, &why)
    } else if let Some((control, before)) = same_control(connection, partner, controls, *found_ms)? {
        let why = format!(
            "interchange {control} was taken as {} on {}, and {name} has the same number with other content",
            before.name,
            moment::text(before.found_ms)
        );
        insert(connection, found, State::Refused, &why)
    } else {
        let file = insert(connection, found, State::Taken, "")?;
        for control in controls {
            let sql = "INSERT INTO partner_control (partner, control, file) VALUES (?1, ?2, ?3) ON CONFLICT DO NOTHING";
            connection.execute(sql, params![partner, control, file.number])?;
        }
        Ok(file)
    }
}

/// Finds a control number that an ingested file already used.
fn same_control(
    connection: &Connection,
    partner: &str,
    controls: &[String],
    now_ms: i64,
) -> Result<Option<(String, File)>, StoreError> {
    for control in controls {
        let sql = "SELECT * FROM partner_file WHERE state != 'refused' AND found_ms > ?3 AND number IN \
                         (SELECT file FROM partner_control WHERE partner = ?1 AND control = ?2) LIMIT 1";
        if let Some(before) = connection.optional(sql, params![partner, control, now_ms - KNOWN_MS])? {
            return Ok(Some((control.clone(), before)));
        }
    }
    Ok(None)
}

/// Stores a file's current state. `due`: more work remains.
pub fn update(connection: &Connection, file: &File, due: bool) -> Result<(), StoreError> {
    let File { number, path, format, state, why, asked_by, roles, attempt, open, .. } = file;
    let row = columns! { number, path, format, state: state.word(), why, asked_by, roles, attempt, open, due };
    connection.update("partner_file", &["number"], row)
}

/// Files of a partner with something to do, the earliest first.
pub fn due(connection: &Connection, partner: &str, most: usize) -> Result<Vec<File>, StoreError> {
    let sql = "SELECT * FROM partner_file WHERE partner = ?1 AND due = 1 ORDER BY number LIMIT ?2";
    connection.all(sql, params![partner, most])
}

/// A partner's files that have not been moved yet.
pub fn unmoved(connection: &Connection, partner: &str) -> Result<Vec<File>, StoreError> {
    let sql = "SELECT * FROM partner_file WHERE partner = ?1 AND due = 1 AND path = name ORDER BY number";
    connection.all(sql, params![partner])
}

/// Whether a person asked to book one of a partner's files, and that file is due with no cause recorded against it.
pub fn is_asked_for(connection: &Connection, partner: &str) -> Result<bool, StoreError> {
    let sql = "SELECT 1 FROM partner_file WHERE partner = ?1 AND due = 1 AND asked_by != '' AND why = '' LIMIT 1";
    connection.exists(sql, params![partner])
}

/// Stores a document, replacing its earlier record. A booked document stays booked.
pub fn put_line(connection: &Connection, file: u64, line: &Line) -> Result<(), StoreError> {
    let Line { place, about, fate, why } = line;
    let sql = "INSERT INTO partner_line (file, place, about, state, why) VALUES (?1, ?2, ?3, ?4, ?5) \
               ON CONFLICT (file, place) DO UPDATE SET about = ?3, state = ?4, why = ?5 \
               WHERE partner_line.state != 'booked'";
    connection.execute(sql, params![file, place, about, fate.word(), why])
}

/// Positions of the booked documents.
pub fn booked(connection: &Connection, file: u64) -> Result<BTreeSet<u64>, StoreError> {
    let sql = "SELECT place FROM partner_line WHERE file = ?1 AND state = 'booked'";
    connection.all(sql, params![file]).map(BTreeSet::from_iter)
}

/// Deletes a file's unbooked documents before the file is booked again. The remainder of a booked line is kept, because the line's goods are booked.
pub fn forget_open(connection: &Connection, file: u64) -> Result<(), StoreError> {
    let sql = "DELETE FROM partner_line WHERE file = ?1 AND state != 'booked' AND place < ?2";
    connection.execute(sql, params![file, BESIDE])
}

/// Whether anything of a file is in our records.
pub fn has_any(connection: &Connection, file: u64) -> Result<bool, StoreError> {
    let sql = "SELECT 1 FROM partner_line WHERE file = ?1 AND state IN ('booked', 'there') LIMIT 1";
    connection.exists(sql, params![file])
}

/// A file's state, derived from its documents, with the cause if a person must look.
pub fn verdict(connection: &Connection, file: u64) -> Result<(State, String), StoreError> {
    let sql = "SELECT count(*) AS total, count(*) FILTER (WHERE state IN ('waiting', 'refused')) AS open, \
               count(*) FILTER (WHERE state = 'refused') AS refused FROM partner_line WHERE file = ?1";
    let read = |row: &Row<'_>| Ok((row.get("total")?, row.get("open")?, row.get("refused")?));
    let (all, open, refused): (usize, usize, usize) =
        connection.optional_with(sql, params![file], read)?.unwrap_or_default();
    let told = lines(connection, file)?.into_iter().take(open.min(TOLD));
    let mut whys: Vec<String> = told.map(|line| format!("{}: {}", line.about, line.why)).collect();
    if open > TOLD {
        whys.push(format!("and {} more", open - TOLD));
    }
    let state = match (all, open) {
        (1.., _) if refused == all => State::Refused,
        (_, 0) => State::Booked,
        _ => State::Waiting,
    };
    Ok((state, whys.join("; ")))
}

/// Documents of a file, those that need a person first.
pub fn lines(connection: &Connection, file: u64) -> Result<Vec<api::PartnerFileLine>, StoreError> {
    let sql = "SELECT about, state, why FROM partner_line WHERE file = ?1 \
               ORDER BY state NOT IN ('waiting', 'refused'), place LIMIT ?2";
    connection.all(sql, params![file, SHOWN])
}

/// The API view of a file.
pub fn view(connection: &Connection, file: File) -> Result<api::PartnerFile, StoreError> {
    let lines = lines(connection, file.number)?;
    // It lies in the partner's folder until it is moved.
    let state = if file.path == file.name { "new" } else { file.state.word() };
    Ok(api::PartnerFile {
        number: file.number,
        partner: file.partner,
        name: file.name,
        path: file.path,
        format: file.format,
        state: state.to_owned(),
        why: file.why,
        control_numbers: file.controls,
        found_time_ms: file.found_ms,
        lines,
        is_open: file.open,
    })
}

/// A partner's files that wait for a person, the earliest first.
pub fn open(connection: &Connection, partner: &str, most: usize) -> Result<Vec<File>, StoreError> {
    let sql = "SELECT * FROM partner_file INDEXED BY partner_file_open WHERE partner = ?1 AND open = 1 \
               ORDER BY number LIMIT ?2";
    connection.all(sql, params![partner, most])
}

/// Files that wait for a person, by partner.
pub fn waiting(connection: &Connection, partner: &str) -> Result<u32, StoreError> {
    let sql = "SELECT count(*) FROM partner_file INDEXED BY partner_file_open WHERE open = 1 AND partner = ?1";
    connection.one(sql, params![partner])
}

#[cfg(test)]
mod tests {
    use crate::CAPABILITIES;
    use kit::store::Store;

    use super::*;

    fn found(name: &str, hash: &str, control: &str) -> FoundFile {
        let controls = if control.is_empty() { Vec::new() } else { vec![format!("ZZ:NP {control}")] };
        let target = format!("1-{hash}-{name}");
        FoundFile { partner: "np".into(), name: name.into(), hash: hash.into(), target, controls, found_ms: 1 }
    }

    #[test]
    fn a_file_is_taken_once_whatever_its_name() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), "main", CAPABILITIES).unwrap();
        let connection = store.connection();
        let take = |of: &FoundFile| register(connection, of).unwrap();
        let first = take(&found("a.edi", "h1", "7"));
        assert_eq!((first.state, first.place().as_str()), (State::Taken, "taken/1-h1-a.edi"));
        assert_eq!(take(&found("a.edi", "h1", "7")).number, first.number, "it was found before a crash");
        let moved = File { path: first.place(), state: State::Booked, ..first.clone() };
        update(connection, &moved, false).unwrap();

        let again = take(&found("b.edi", "h1", "7"));
        assert_eq!((again.state, again.open), (State::Repeated, false));
        assert!(again.why.starts_with("its content was taken as a.edi on 1970-01-01"), "{}", again.why);
        let other = take(&found("c.edi", "h2", "7"));
        assert_eq!((other.state, other.open), (State::Refused, true));
        assert!(
            other.why.contains("interchange ZZ:NP 7 was taken as a.edi") && other.why.contains("c.edi has the same"),
            "{}",
            other.why
        );
        // Refused documents may come again.
        update(connection, &File { path: other.place(), ..other }, false).unwrap();
        assert_eq!(take(&found("d.edi", "h2", "8")).state, State::Taken);
        let late = FoundFile { found_ms: KNOWN_MS + 5, ..found("e.edi", "h3", "7") };
        assert_eq!(take(&late).state, State::Taken, "its sender counts anew after a year");
    }

    #[test]
    fn a_file_waits_for_its_documents_and_is_refused_when_all_are() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), "main", CAPABILITIES).unwrap();
        let connection = store.connection();
        let line = |place, fate, why: &str| Line { place, about: format!("line {place}"), fate, why: why.into() };
        let verdict = || verdict(connection, 1).unwrap();
        assert_eq!(verdict(), (State::Booked, String::new()), "there is nothing in it");
        put_line(connection, 1, &line(4, Fate::Refused, "unknown")).unwrap();
        assert_eq!(verdict(), (State::Refused, "line 4: unknown".to_owned()));
        put_line(connection, 1, &line(3, Fate::Booked, "")).unwrap();
        assert_eq!(verdict(), (State::Waiting, "line 4: unknown".to_owned()));
        put_line(connection, 1, &line(3, Fate::Refused, "again")).unwrap();
        put_line(connection, 1, &line(4, Fate::Booked, "")).unwrap();
        assert_eq!((verdict(), booked(connection, 1).unwrap()), ((State::Booked, String::new()), [3, 4].into()));
    }

    #[test]
    fn a_name_that_gets_other_content_before_it_is_taken_loses_nothing_silently() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), "main", CAPABILITIES).unwrap();
        let first = register(store.connection(), &found("a.edi", "h1", "7")).unwrap();
        let second = register(store.connection(), &found("a.edi", "h2", "8")).unwrap();
        let lost = numbered(store.connection(), first.number).unwrap().unwrap();
        assert_eq!((second.state, lost.state, lost.open, lost.path.as_str()), (State::Taken, State::Refused, true, ""));
    }
}

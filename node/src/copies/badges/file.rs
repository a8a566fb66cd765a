//! The badge file: an SQLite database beside the node's store. The desk has the same data, except for the counts of wrong PINs.
//!
//! Must not know: how badges are fetched.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::{PoisonError, RwLock};

use prost::Message;
use rusqlite::{Connection, OptionalExtension, params};
use stockmesh_proto::desk::v1::{FetchBadgesResponse, SiteBadge};
use stockmesh_service::access::secret::code_hash;

use super::tries::Tries;
use crate::copies::side_file::{self, FileError, Kind, SideFile};

const KIND: Kind = Kind { tables: TABLES, format: 2, contents: "badges", durable: false };

const TABLES: &str = "
-- The desk's last answer. One row.
CREATE TABLE desk (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    version TEXT NOT NULL,
    key BLOB NOT NULL                     -- of the codes
) STRICT;
INSERT INTO desk (id, version, key) VALUES (1, '', x'');

CREATE TABLE badge (
    code BLOB PRIMARY KEY,                -- keyed hash
    details BLOB NOT NULL,                -- stockmesh.desk.v1.SiteBadge
    wrong INTEGER NOT NULL DEFAULT 0,     -- wrong PINs in a row
    last_ms INTEGER NOT NULL DEFAULT 0    -- time of the last one
) STRICT, WITHOUT ROWID;

-- Languages that people chose here.
CREATE TABLE language (
    name TEXT PRIMARY KEY,
    tag TEXT NOT NULL                     -- BCP 47
) STRICT, WITHOUT ROWID;
";

type Outcome<T> = rusqlite::Result<T>;

#[derive(Debug)]
pub struct File {
    pub side: SideFile,
    /// The marks (fingerprints) of all badges, cached because every page request checks one; `None`: the desk has not answered yet.
    marks: RwLock<Option<BTreeSet<String>>>,
}

/// Result of looking up a badge at sign-in.
#[derive(Clone, Debug, PartialEq)]
pub enum Tried {
    /// No person at this site has the badge.
    Unknown,
    /// Locked after wrong PINs.
    Locked {
        /// Remaining lockout, milliseconds.
        wait_ms: i64,
    },
    /// The attempt is counted, and the PIN may now be compared.
    Begun(SiteBadge),
}

impl File {
    pub fn open(path: &Path) -> Result<Self, FileError> {
        let (side, marks) = SideFile::open(path, &KIND, |connection| Ok(marks(connection)?))?;
        Ok(Self { side, marks: RwLock::new(marks) })
    }

    pub fn in_memory() -> Outcome<Self> {
        Ok(Self { side: SideFile::new(side_file::in_memory(&KIND)?, &KIND), marks: RwLock::default() })
    }

    /// Whether the desk has revoked or changed the badge with this mark.
    pub fn is_gone(&self, mark: &str) -> bool {
        let marks = self.marks.read().unwrap_or_else(PoisonError::into_inner);
        marks.as_ref().is_some_and(|marks| !marks.contains(mark))
    }

    /// Version of the desk's last answer; empty: there was none.
    pub fn version(&self) -> Outcome<String> {
        self.side.lock().query_row("SELECT version FROM desk", [], |row| row.get(0))
    }

    /// Key of the desk's last answer; empty: there was none.
    pub fn key(&self) -> Outcome<Vec<u8>> {
        self.side.lock().query_row("SELECT key FROM desk", [], |row| row.get(0))
    }

    /// Replaces the stored badges with the desk's answer. A badge keeps its count of wrong PINs until it gets a new PIN.
    pub fn take(&self, answer: &FetchBadgesResponse) -> Outcome<()> {
        let FetchBadgesResponse { version, unchanged, key, badges } = answer;
        if *unchanged {
            return Ok(());
        }
        let mut connection = self.side.lock();
        let transaction = connection.transaction()?;
        let mut tries = Vec::with_capacity(badges.len());
        for badge in badges {
            let before = find(&transaction, &badge.code)?.filter(|(before, _)| before.pin == badge.pin);
            tries.push(before.map(|(_, tries)| tries).unwrap_or_default());
        }
        transaction.execute("DELETE FROM badge", [])?;
        for (badge, tries) in badges.iter().zip(tries) {
            let sql = "INSERT OR REPLACE INTO badge (code, details, wrong, last_ms) VALUES (?1, ?2, ?3, ?4)";
            let values = params![badge.code, badge.encode_to_vec(), tries.wrong, tries.last_ms];
            transaction.prepare_cached(sql)?.execute(values)?;
        }
        transaction.execute("UPDATE desk SET version = ?1, key = ?2", params![version, key])?;
        transaction.commit()?;
        *self.marks.write().unwrap_or_else(PoisonError::into_inner) = Some(badges.iter().map(mark).collect());
        side_file::scrub(&connection)
    }

    /// Finds a badge by its code, and counts an attempt.
    pub fn begin_try(&self, code: &str, now_ms: i64) -> Outcome<Tried> {
        let mut connection = self.side.lock();
        let transaction = connection.transaction()?;
        let key: Vec<u8> = transaction.query_row("SELECT key FROM desk", [], |row| row.get(0))?;
        let Some((badge, tries)) = find(&transaction, &code_hash(&key, code))? else { return Ok(Tried::Unknown) };
        let wait_ms = tries.wait_ms(now_ms);
        if wait_ms > 0 {
            return Ok(Tried::Locked { wait_ms });
        }
        note(&transaction, &badge.code, tries.and_one(now_ms))?;
        transaction.commit()?;
        Ok(Tried::Begun(badge))
    }

    /// Language that a person chose.
    pub fn language(&self, name: &str) -> Outcome<Option<String>> {
        let sql = "SELECT tag FROM language WHERE name = ?1";
        self.side.lock().query_row(sql, [name], |row| row.get(0)).optional()
    }

    /// Stores a person's choice of language.
    pub fn speak(&self, name: &str, tag: &str) -> Outcome<()> {
        self.side.lock().execute("INSERT OR REPLACE INTO language (name, tag) VALUES (?1, ?2)", [name, tag])?;
        Ok(())
    }

    /// Resets the count of wrong PINs after a correct PIN.
    pub fn was_right(&self, code: &[u8]) -> Outcome<()> {
        note(&self.side.lock(), code, Tries::default())
    }
}

/// A badge's mark: a fingerprint of its code, PIN and roles that reveals none of them.
pub fn mark(badge: &SiteBadge) -> String {
    let digest = ring::digest::digest(&ring::digest::SHA256, &badge.encode_to_vec());
    hex::encode(&digest.as_ref()[..12])
}

fn marks(connection: &Connection) -> Outcome<Option<BTreeSet<String>>> {
    if connection.query_row("SELECT version = '' FROM desk", [], |row| row.get(0))? {
        return Ok(None);
    }
    let all: Vec<SiteBadge> = side_file::messages(connection, "SELECT details FROM badge", [])?;
    Ok(Some(all.iter().map(mark).collect()))
}

fn find(connection: &Connection, code: &[u8]) -> Outcome<Option<(SiteBadge, Tries)>> {
    let mut find = connection.prepare_cached("SELECT details, wrong, last_ms FROM badge WHERE code = ?1")?;
    let read =
        |row: &rusqlite::Row<'_>| Ok((row.get::<_, Vec<u8>>(0)?, Tries { wrong: row.get(1)?, last_ms: row.get(2)? }));
    let found = find.query_row([code], read).optional()?;
    // A badge that can't be read is nobody's.
    Ok(found.and_then(|(details, tries)| Some((SiteBadge::decode(details.as_slice()).ok()?, tries))))
}

fn note(connection: &Connection, code: &[u8], tries: Tries) -> Outcome<()> {
    let mut note = connection.prepare_cached("UPDATE badge SET wrong = ?2, last_ms = ?3 WHERE code = ?1")?;
    note.execute(params![code, tries.wrong, tries.last_ms])?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: &[u8] = b"key";

    fn badge(code: &str, name: &str, pin: &[u8]) -> SiteBadge {
        SiteBadge { name: name.into(), code: code_hash(KEY, code), pin: pin.to_vec(), ..SiteBadge::default() }
    }

    fn answer(version: &str, badges: Vec<SiteBadge>) -> FetchBadgesResponse {
        FetchBadgesResponse { version: version.into(), unchanged: false, key: KEY.to_vec(), badges }
    }

    #[test]
    fn a_mark_lasts_as_long_as_its_badge_with_its_pin_and_its_roles() {
        let dir = tempfile::tempdir().unwrap();
        let open = || File::open(&dir.path().join("badges")).unwrap();
        let (dana, ben) = (badge("1", "dana", b"pin"), badge("2", "ben", b"pin"));
        assert!(!open().is_gone(&mark(&dana)), "a lost file signs nobody out while the link is cut");
        let promoted = SiteBadge { roles: vec!["store-manager@store-1".into()], ..dana.clone() };
        for now in [None, Some(badge("3", "dana", b"pin")), Some(badge("1", "dana", b"other")), Some(promoted)] {
            let file = open();
            file.take(&answer("1", vec![dana.clone(), ben.clone()])).unwrap();
            assert!(!file.is_gone(&mark(&dana)));
            file.take(&answer("2", now.into_iter().chain([ben.clone()]).collect())).unwrap();
            let gone = |file: &File| [&dana, &ben].map(|badge| file.is_gone(&mark(badge)));
            assert_eq!(gone(&file), [true, false]);
            drop(file);
            assert_eq!(gone(&open()), [true, false], "after a restart");
        }
    }

    fn lock(file: &File, code: &str) {
        for _ in 0..5 {
            assert!(matches!(file.begin_try(code, 0).unwrap(), Tried::Begun(_)));
        }
        assert_eq!(file.begin_try(code, 0).unwrap(), Tried::Locked { wait_ms: 60_000 });
    }

    #[test]
    fn badges_are_those_of_the_last_answer_and_stay_locked_until_a_new_pin() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("b");
        let file = File::open(&path).unwrap();
        assert_eq!(file.version().unwrap(), "");
        file.take(&answer("v1", vec![badge("A", "ann", b"1"), badge("B", "ben", b"2")])).unwrap();
        lock(&file, "A");
        lock(&file, "B");
        drop(file);

        let file = File::open(&path).unwrap();
        assert_eq!(file.begin_try("A", 1).unwrap(), Tried::Locked { wait_ms: 59_999 }, "after a restart as well");
        file.take(&FetchBadgesResponse { unchanged: true, ..FetchBadgesResponse::default() }).unwrap();
        assert_eq!(file.version().unwrap(), "v1");
        file.take(&answer("v2", vec![badge("A", "ann", b"3"), badge("B", "ben", b"2")])).unwrap();
        assert!(matches!(file.begin_try("A", 1).unwrap(), Tried::Begun(badge) if badge.name == "ann"));
        assert!(matches!(file.begin_try("B", 1).unwrap(), Tried::Locked { .. }));
        file.take(&answer("v3", vec![badge("A", "ann", b"3")])).unwrap();
        assert_eq!((file.begin_try("B", 1).unwrap(), file.version().unwrap()), (Tried::Unknown, "v3".to_owned()));
    }

    #[test]
    fn a_damaged_file_is_fetched_anew() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("b");
        std::fs::write(&path, vec![7; 9_000]).unwrap();
        let file = File::open(&path).unwrap();
        assert_eq!((file.version().unwrap(), file.begin_try("A", 0).unwrap()), (String::new(), Tried::Unknown));
    }
}

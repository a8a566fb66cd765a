//! Tables of messages: people's templates, the messages written for each order, and the cursor over facts. No name, no address and no text
//! of a message is kept.

use rusqlite::{Connection, OptionalExtension, Row as SqlRow, params};
use stockmesh_desk_core::messages::{Kind, Written, usual};

use crate::store::{StoreError, damaged, signed, unsigned};

pub const TABLES: &str = "
-- Kinds of messages that people changed; the others are sent with their usual text.
CREATE TABLE message_text (
    kind TEXT PRIMARY KEY,
    is_on INTEGER NOT NULL,
    since_ms INTEGER NOT NULL,         -- since when they are sent
    subject TEXT NOT NULL,             -- empty: the usual one
    text TEXT NOT NULL
) STRICT, WITHOUT ROWID;

-- Messages to customers.
CREATE TABLE message (
    number INTEGER PRIMARY KEY AUTOINCREMENT,
    order_id TEXT NOT NULL,
    kind TEXT NOT NULL,
    about TEXT NOT NULL,               -- parcel, pickup or refund; empty: the order
    days TEXT NOT NULL,                -- days that it tells, by line
    state TEXT NOT NULL,
    tries INTEGER NOT NULL,
    created_ms INTEGER NOT NULL,
    next_ms INTEGER NOT NULL,          -- next try
    ended_ms INTEGER NOT NULL,         -- 0: it waits
    trouble TEXT NOT NULL,
    UNIQUE (order_id, kind, about)
) STRICT;
CREATE INDEX message_waiting ON message (next_ms) WHERE state = 'waiting';
CREATE INDEX message_ended ON message (ended_ms) WHERE ended_ms > 0;
CREATE INDEX message_unsent ON message (number) WHERE state <> 'sent';

-- Orders that are looked at again, whatever happens.
CREATE TABLE message_look (
    order_id TEXT PRIMARY KEY,
    look_ms INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
CREATE INDEX message_look_by_time ON message_look (look_ms);

-- How far facts were read. One row, since mails are sent.
CREATE TABLE message_head (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    fact INTEGER NOT NULL,             -- last row of the table fact
    file TEXT NOT NULL,                -- name of this file: it is another one after a restore
    since_ms INTEGER NOT NULL          -- nothing from before is told
) STRICT;
";

/// States of a message.
pub const WAITING: &str = "waiting";
pub const SENT: &str = "sent";
pub const REFUSED: &str = "refused";
pub const LATE: &str = "late";
pub const NOBODY: &str = "nobody";

/// People's settings for a kind of message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Text {
    pub kind: Kind,
    pub is_on: bool,
    pub since_ms: i64,
    pub subject: String,
    pub text: String,
    pub is_usual: bool,
}

impl Text {
    pub fn usual(kind: Kind) -> Self {
        let (subject, text) = usual(kind);
        Self { kind, is_on: true, since_ms: 0, subject: subject.to_owned(), text: text.to_owned(), is_usual: true }
    }
}

/// A message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    pub number: u64,
    pub order_id: String,
    pub kind: Kind,
    pub about: String,
    pub days: String,
    pub state: String,
    pub tries: u32,
    pub created_ms: i64,
    pub next_ms: i64,
    pub ended_ms: i64,
    pub trouble: String,
}

/// How far facts were read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Head {
    pub fact: i64,
    pub file: String,
    pub since_ms: i64,
}

const COLUMNS: &str = "number, order_id, kind, about, days, state, tries, created_ms, next_ms, ended_ms, trouble";

fn kind_of(word: &str) -> Result<Kind, StoreError> {
    Kind::from_word(word).ok_or_else(|| damaged("a message is of no known kind"))
}

fn row(row: &SqlRow<'_>) -> Result<Row, StoreError> {
    Ok(Row {
        number: unsigned(row.get(0)?),
        order_id: row.get(1)?,
        kind: kind_of(&row.get::<_, String>(2)?)?,
        about: row.get(3)?,
        days: row.get(4)?,
        state: row.get(5)?,
        tries: row.get(6)?,
        created_ms: row.get(7)?,
        next_ms: row.get(8)?,
        ended_ms: row.get(9)?,
        trouble: row.get(10)?,
    })
}

fn rows(connection: &Connection, rest: &str, values: impl rusqlite::Params) -> Result<Vec<Row>, StoreError> {
    let mut statement = connection.prepare_cached(&format!("SELECT {COLUMNS} FROM message {rest}"))?;
    let (mut found, mut all) = (statement.query(values)?, Vec::new());
    while let Some(next) = found.next()? {
        all.push(row(next)?);
    }
    Ok(all)
}

/// Every kind, with its text.
pub fn texts(connection: &Connection) -> Result<Vec<Text>, StoreError> {
    let mut find =
        connection.prepare_cached("SELECT is_on, since_ms, subject, text FROM message_text WHERE kind = ?1")?;
    let mut texts = Vec::new();
    for kind in Kind::ALL {
        let read = |row: &SqlRow<'_>| Ok((row.get(0)?, row.get(1)?, row.get(2)?, row.get(3)?));
        let known: Option<(bool, i64, String, String)> = find.query_row([kind.word()], read).optional()?;
        let usual = Text::usual(kind);
        texts.push(match known {
            None => usual,
            Some((is_on, since_ms, subject, _)) if subject.is_empty() => Text { is_on, since_ms, ..usual },
            Some((is_on, since_ms, subject, text)) => Text { kind, is_on, since_ms, subject, text, is_usual: false },
        });
    }
    Ok(texts)
}

/// Keeps a kind.
pub fn put_text(connection: &Connection, of: &Text) -> Result<(), StoreError> {
    let Text { kind, is_on, since_ms, subject, text, is_usual } = of;
    let (subject, text) = if *is_usual { ("", "") } else { (subject.as_str(), text.as_str()) };
    let sql = "INSERT OR REPLACE INTO message_text (kind, is_on, since_ms, subject, text) VALUES (?1, ?2, ?3, ?4, ?5)";
    connection.prepare_cached(sql)?.execute(params![kind.word(), is_on, since_ms, subject, text])?;
    Ok(())
}

/// Messages of an order, in the order in which they were written.
pub fn written(connection: &Connection, order_id: &str) -> Result<Vec<Written>, StoreError> {
    let found = rows(connection, "WHERE order_id = ?1 ORDER BY number", [order_id])?;
    let of = |row: Row| Written { waits: row.state == WAITING, kind: row.kind, about: row.about, days: row.days };
    Ok(found.into_iter().map(of).collect())
}

/// Adds a message; `false`: it is a duplicate.
pub fn add(connection: &Connection, order_id: &str, of: &Written, now_ms: i64) -> Result<bool, StoreError> {
    let sql = "INSERT OR IGNORE INTO message (order_id, kind, about, days, state, tries, created_ms, next_ms, ended_ms, trouble) \
               VALUES (?1, ?2, ?3, ?4, 'waiting', 0, ?5, ?5, 0, '')";
    let values = params![order_id, of.kind.word(), of.about, of.days, now_ms];
    Ok(connection.prepare_cached(sql)?.execute(values)? > 0)
}

/// Messages whose time has come, the earliest first.
pub fn due(connection: &Connection, now_ms: i64, size: usize) -> Result<Vec<Row>, StoreError> {
    let rest = "WHERE state = 'waiting' AND next_ms <= ?1 ORDER BY next_ms, number LIMIT ?2";
    rows(connection, rest, params![now_ms, signed(size as u64)])
}

/// One message.
pub fn find(connection: &Connection, number: u64) -> Result<Option<Row>, StoreError> {
    Ok(rows(connection, "WHERE number = ?1", [signed(number)])?.pop())
}

/// Messages before a number, the latest first.
pub fn list(
    connection: &Connection,
    order_id: &str,
    unsent: bool,
    before: Option<u64>,
    size: usize,
) -> Result<Vec<Row>, StoreError> {
    let of = if order_id.is_empty() { "?1 = ''" } else { "order_id = ?1" };
    let state = if unsent { "AND state <> 'sent'" } else { "" };
    let rest = format!("WHERE {of} {state} AND number < ?2 ORDER BY number DESC LIMIT ?3");
    rows(connection, &rest, params![order_id, before.map_or(i64::MAX, signed), signed(size as u64)])
}

/// Stores a message's outcome, unless someone asked to resend the message meanwhile.
pub fn note(connection: &Connection, before: &Row, after: &Row) -> Result<(), StoreError> {
    let Row { state, tries, next_ms, ended_ms, trouble, .. } = after;
    let sql = "UPDATE message SET state = ?3, tries = ?4, next_ms = ?5, ended_ms = ?6, trouble = ?7 \
               WHERE number = ?1 AND created_ms = ?2";
    let values = params![signed(before.number), before.created_ms, state, tries, next_ms, ended_ms, trouble];
    connection.prepare_cached(sql)?.execute(values)?;
    Ok(())
}

/// Queues a message for resending under a new identity, because mail programs would hide a duplicate.
pub fn repeat(connection: &Connection, number: u64, now_ms: i64) -> Result<Option<Row>, StoreError> {
    let sql = "UPDATE message SET state = 'waiting', tries = 0, created_ms = max(?2, created_ms + 1), next_ms = ?2, \
               ended_ms = 0, trouble = '' WHERE number = ?1";
    connection.prepare_cached(sql)?.execute(params![signed(number), now_ms])?;
    find(connection, number)
}

/// Number of queued messages.
pub fn waiting(connection: &Connection) -> Result<u64, StoreError> {
    let sql = "SELECT count(*) FROM message WHERE state = 'waiting'";
    Ok(unsigned(connection.prepare_cached(sql)?.query_row([], |row| row.get(0))?))
}

/// Deletes messages that finished before the given time.
pub fn tidy(connection: &Connection, before_ms: i64) -> Result<(), StoreError> {
    connection.prepare_cached("DELETE FROM message WHERE ended_ms > 0 AND ended_ms < ?1")?.execute([before_ms])?;
    Ok(())
}

/// How far facts were read; `None`: no mail was ever sent.
pub fn head(connection: &Connection) -> Result<Option<Head>, StoreError> {
    let mut find = connection.prepare_cached("SELECT fact, file, since_ms FROM message_head")?;
    let read = |row: &SqlRow<'_>| Ok(Head { fact: row.get(0)?, file: row.get(1)?, since_ms: row.get(2)? });
    Ok(find.query_row([], read).optional()?)
}

/// Notes how far facts were read.
pub fn put_head(connection: &Connection, head: &Head) -> Result<(), StoreError> {
    let sql = "INSERT OR REPLACE INTO message_head (id, fact, file, since_ms) VALUES (1, ?1, ?2, ?3)";
    connection.prepare_cached(sql)?.execute(params![head.fact, head.file, head.since_ms])?;
    Ok(())
}

/// Number of the last stored fact.
pub fn last_fact(connection: &Connection) -> Result<i64, StoreError> {
    Ok(connection.prepare_cached("SELECT coalesce(max(id), 0) FROM fact")?.query_row([], |row| row.get(0))?)
}

/// Schedules the next check of an order; `None`: not until it has new facts.
pub fn put_look(connection: &Connection, order_id: &str, look_ms: Option<i64>) -> Result<(), StoreError> {
    match look_ms {
        Some(look_ms) => connection
            .prepare_cached("INSERT OR REPLACE INTO message_look (order_id, look_ms) VALUES (?1, ?2)")?
            .execute(params![order_id, look_ms])?,
        None => connection.prepare_cached("DELETE FROM message_look WHERE order_id = ?1")?.execute([order_id])?,
    };
    Ok(())
}

/// Orders that are due for a check.
pub fn looks(connection: &Connection, now_ms: i64, size: usize) -> Result<Vec<String>, StoreError> {
    let sql = "SELECT order_id FROM message_look WHERE look_ms <= ?1 ORDER BY look_ms LIMIT ?2";
    let mut statement = connection.prepare_cached(sql)?;
    let found = statement.query_map(params![now_ms, signed(size as u64)], |row| row.get(0))?;
    Ok(found.collect::<Result<_, _>>()?)
}

//! Tables of shops and of their orders.

use std::collections::BTreeMap;

use rusqlite::{Connection, OptionalExtension, Row, params};

use super::port::Changed;
use crate::store::{StoreError, damaged, signed, unsigned};

/// Due time that means "not until the order changes".
pub const NEVER: i64 = i64::MAX;

pub const TABLES: &[&str] = &[
    "
-- Shops, as far as their orders were read.
CREATE TABLE shop (
    name TEXT PRIMARY KEY,
    cursor_ms INTEGER NOT NULL,        -- latest change that was read, by the shop's clock
    heard_ms INTEGER NOT NULL,         -- last answer
    trouble TEXT NOT NULL,             -- why there is none since; empty: the shop answers
    stock_ms INTEGER NOT NULL,         -- last time that its stock was right
    stock_trouble TEXT NOT NULL        -- why it is not since; empty: it is
) STRICT, WITHOUT ROWID;

-- Orders of shops.
CREATE TABLE shop_order (
    shop TEXT NOT NULL,
    id TEXT NOT NULL,                  -- in the shop
    order_id TEXT NOT NULL,            -- in the network; empty: not known yet
    state TEXT NOT NULL,               -- new, taken or over
    mark TEXT NOT NULL,                -- of the last change in the shop that was read
    lines TEXT NOT NULL,               -- JSON: the shop's ids of lines, by their number
    recipient TEXT NOT NULL,           -- checksum of name and address that the network was told
    asked TEXT NOT NULL,               -- JSON: units that the shop cancelled when the network was asked, by line
    request TEXT NOT NULL,             -- JSON: a cancellation in the network that is not answered; empty: none
    news INTEGER NOT NULL,             -- grows with each change on either side
    due_ms INTEGER NOT NULL,           -- next look
    tries INTEGER NOT NULL,            -- looks that failed since the last one that did not
    failed_ms INTEGER NOT NULL,        -- the first of them
    trouble TEXT NOT NULL,             -- why the last look failed; empty: it did not
    closed INTEGER NOT NULL,           -- 1: a person closed its exception
    PRIMARY KEY (shop, id)
) STRICT, WITHOUT ROWID;
CREATE INDEX shop_order_of ON shop_order (order_id) WHERE order_id != '';
CREATE INDEX shop_order_due ON shop_order (shop, due_ms);
CREATE INDEX shop_order_trouble ON shop_order (shop, id) WHERE trouble != '';
",
    "CREATE INDEX shop_order_taken ON shop_order (shop) WHERE state = 'taken';",
];

/// Orders that a person has to look at, as an index with its condition. Unless a query names its index, SQLite reads all orders of the shop.
const PROBLEMS: &str = "INDEXED BY shop_order_trouble WHERE trouble != '' AND tries > 1 AND closed = 0";

/// How far the network is with an order of a shop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// The network does not have it yet.
    New,
    /// The network has it.
    Taken,
    /// The network has nothing to ship for it.
    Over,
}

impl State {
    /// The state's name in tables and APIs.
    pub fn word(self) -> &'static str {
        match self {
            Self::New => "new",
            Self::Taken => "taken",
            Self::Over => "over",
        }
    }

    fn from_word(word: &str) -> Option<Self> {
        [Self::New, Self::Taken, Self::Over].into_iter().find(|state| state.word() == word)
    }
}

/// A cancellation made in the network for a shop: its request, and the shop's total of cancelled units at the time.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Cancelling {
    pub request_id: String,
    pub units: BTreeMap<u32, i64>,
    pub in_all: BTreeMap<u32, i64>,
}

/// An order of a shop.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Kept {
    pub shop: String,
    pub id: String,
    pub order_id: String,
    pub state: State,
    pub lines: Vec<String>,
    pub recipient: String,
    pub asked: BTreeMap<u32, i64>,
    pub request: Option<Cancelling>,
    pub news: i64,
    pub due_ms: i64,
    pub tries: u32,
    pub failed_ms: i64,
    pub trouble: String,
    pub closed: bool,
}

const COLUMNS: &str =
    "shop, id, order_id, state, lines, recipient, asked, request, news, due_ms, tries, failed_ms, trouble, closed";

fn json<T: serde::de::DeserializeOwned>(text: &str) -> Result<T, StoreError> {
    serde_json::from_str(text).map_err(|error| damaged(&format!("an order of a shop can't be read: {error}")))
}

fn text(value: &impl serde::Serialize) -> Result<String, StoreError> {
    serde_json::to_string(value).map_err(|error| damaged(&error.to_string()))
}

fn kept(row: &Row<'_>) -> Result<Kept, StoreError> {
    let (state, request): (String, String) = (row.get(3)?, row.get(7)?);
    Ok(Kept {
        shop: row.get(0)?,
        id: row.get(1)?,
        order_id: row.get(2)?,
        state: State::from_word(&state).ok_or_else(|| damaged("an order of a shop is in no known state"))?,
        lines: json(&row.get::<_, String>(4)?)?,
        recipient: row.get(5)?,
        asked: json(&row.get::<_, String>(6)?)?,
        request: if request.is_empty() { None } else { Some(json(&request)?) },
        news: row.get(8)?,
        due_ms: row.get(9)?,
        tries: row.get(10)?,
        failed_ms: row.get(11)?,
        trouble: row.get(12)?,
        closed: row.get(13)?,
    })
}

fn orders(connection: &Connection, rest: &str, values: impl rusqlite::Params) -> Result<Vec<Kept>, StoreError> {
    let sql = format!("SELECT {COLUMNS} FROM shop_order {rest}");
    let mut statement = connection.prepare_cached(&sql)?;
    let (mut rows, mut found) = (statement.query(values)?, Vec::new());
    while let Some(row) = rows.next()? {
        found.push(kept(row)?);
    }
    Ok(found)
}

/// Orders that are due, the earliest first.
pub fn due(connection: &Connection, shop: &str, now_ms: i64, size: usize) -> Result<Vec<Kept>, StoreError> {
    orders(
        connection,
        "WHERE shop = ?1 AND due_ms <= ?2 ORDER BY due_ms LIMIT ?3",
        params![shop, now_ms, signed(size as u64)],
    )
}

/// An order of a shop, by its id there or in the network.
pub fn find(connection: &Connection, shop: &str, id: &str) -> Result<Option<Kept>, StoreError> {
    if let Some(order) = orders(connection, "WHERE shop = ?1 AND id = ?2", [shop, id])?.pop() {
        return Ok(Some(order));
    }
    let in_network = "INDEXED BY shop_order_of WHERE order_id = ?2 AND order_id != '' AND shop = ?1";
    Ok(orders(connection, in_network, [shop, id])?.pop())
}

/// A page of a shop's orders, after a given order. `problems`: only orders that a person has to look at.
pub fn list(
    connection: &Connection,
    shop: &str,
    after: &str,
    problems: bool,
    size: usize,
) -> Result<Vec<Kept>, StoreError> {
    let which = if problems { PROBLEMS } else { "WHERE true" };
    let rest = format!("{which} AND shop = ?1 AND id > ?2 ORDER BY id LIMIT ?3");
    orders(connection, &rest, params![shop, after, signed(size as u64)])
}

/// Notes orders that changed in a shop, and how far its changes were read.
pub fn note_changes(
    connection: &Connection,
    shop: &str,
    changed: &[Changed],
    cursor_ms: i64,
) -> Result<(), StoreError> {
    let sql = "INSERT INTO shop_order \
               (shop, id, order_id, state, mark, lines, recipient, asked, request, news, due_ms, tries, failed_ms, \
               trouble, closed) \
               VALUES (?1, ?2, '', 'new', ?3, '[]', '', '{}', '', 1, 0, 0, 0, '', 0) ON CONFLICT (shop, id) \
               DO UPDATE SET mark = excluded.mark, news = news + 1, due_ms = 0 WHERE mark != excluded.mark";
    let mut insert = connection.prepare_cached(sql)?;
    for Changed { id, mark, .. } in changed {
        insert.execute([shop, id, mark])?;
    }
    let sql = "UPDATE shop SET cursor_ms = max(cursor_ms, ?2) WHERE name = ?1";
    connection.prepare_cached(sql)?.execute(params![shop, cursor_ms])?;
    Ok(())
}

/// Changes that are not noted yet.
pub fn unknown(connection: &Connection, shop: &str, changed: Vec<Changed>) -> Result<Vec<Changed>, StoreError> {
    let sql = "SELECT count(*) FROM shop_order WHERE shop = ?1 AND id = ?2 AND mark = ?3";
    let mut find = connection.prepare_cached(sql)?;
    let mut unknown = Vec::new();
    for one in changed {
        let known: i64 = find.query_row([shop, &one.id, &one.mark], |row| row.get(0))?;
        if known == 0 {
            unknown.push(one);
        }
    }
    Ok(unknown)
}

/// Whether an order came from a connected shop.
///
/// # Errors
/// See [`StoreError`].
pub fn has_order(connection: &Connection, order_id: &str) -> Result<bool, StoreError> {
    let sql = "SELECT EXISTS (SELECT 1 FROM shop_order WHERE order_id = ?1 AND order_id != '')";
    Ok(connection.prepare_cached(sql)?.query_row([order_id], |row| row.get(0))?)
}

/// Records that an order changed in the network.
pub fn note_news(connection: &Connection, order_id: &str) -> Result<(), StoreError> {
    let sql = "UPDATE shop_order SET news = news + 1, due_ms = 0 WHERE order_id = ?1 AND order_id != ''";
    connection.prepare_cached(sql)?.execute([order_id])?;
    Ok(())
}

/// Schedules every order for another check.
pub fn look_at_all(connection: &Connection) -> Result<(), StoreError> {
    Ok(connection.execute_batch("UPDATE shop_order SET news = news + 1, due_ms = 0")?)
}

/// Writes an order back after a check. A change since then triggers another check.
pub fn update(connection: &Connection, order: &Kept) -> Result<(), StoreError> {
    let Kept {
        shop,
        id,
        order_id,
        state,
        lines,
        recipient,
        asked,
        request,
        news,
        due_ms,
        tries,
        failed_ms,
        trouble,
        closed,
    } = order;
    let request = request.as_ref().map(text).transpose()?.unwrap_or_default();
    let sql = "UPDATE shop_order SET order_id = ?3, state = ?4, lines = ?5, asked = ?6, request = ?7, \
               due_ms = CASE news WHEN ?8 THEN ?9 ELSE 0 END, tries = ?10, failed_ms = ?11, trouble = ?12, closed = ?13, \
               recipient = ?14 \
               WHERE shop = ?1 AND id = ?2";
    connection.prepare_cached(sql)?.execute(params![
        shop,
        id,
        order_id,
        state.word(),
        text(lines)?,
        text(asked)?,
        request,
        news,
        due_ms,
        tries,
        failed_ms,
        trouble,
        closed,
        recipient
    ])?;
    Ok(())
}

/// Forgets an order that the shop does not have any more.
pub fn delete(connection: &Connection, order: &Kept) -> Result<(), StoreError> {
    let sql = "DELETE FROM shop_order WHERE shop = ?1 AND id = ?2 AND state != 'taken'";
    connection.prepare_cached(sql)?.execute([&order.shop, &order.id])?;
    Ok(())
}

/// A shop's status.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Standing {
    pub cursor_ms: i64,
    pub heard_ms: i64,
    pub trouble: String,
    pub stock_ms: i64,
    pub stock_trouble: String,
}

/// Names of the shops that are followed.
pub fn names(connection: &Connection) -> Result<Vec<String>, StoreError> {
    let mut statement = connection.prepare_cached("SELECT name FROM shop ORDER BY name")?;
    let rows = statement.query_map([], |row| row.get(0))?;
    Ok(rows.collect::<Result<_, _>>()?)
}

/// Starts following newly configured shops from `now_ms`, and drops the cursors of shops that are no longer configured.
pub fn follow(connection: &Connection, names: &[String], now_ms: i64) -> Result<(), StoreError> {
    let sql = "DELETE FROM shop WHERE name NOT IN (SELECT value FROM json_each(?1))";
    connection.prepare_cached(sql)?.execute([text(&names)?])?;
    let sql = "INSERT OR IGNORE INTO shop (name, cursor_ms, heard_ms, trouble, stock_ms, stock_trouble) \
               VALUES (?1, ?2, ?2, '', ?2, '')";
    let mut begin = connection.prepare_cached(sql)?;
    names.iter().try_for_each(|name| begin.execute(params![name, now_ms]).map(drop))?;
    Ok(())
}

/// A shop's status; `None`: the shop is new.
pub fn standing(connection: &Connection, shop: &str) -> Result<Option<Standing>, StoreError> {
    let sql = "SELECT cursor_ms, heard_ms, trouble, stock_ms, stock_trouble FROM shop WHERE name = ?1";
    let read = |row: &Row<'_>| {
        Ok(Standing {
            cursor_ms: row.get(0)?,
            heard_ms: row.get(1)?,
            trouble: row.get(2)?,
            stock_ms: row.get(3)?,
            stock_trouble: row.get(4)?,
        })
    };
    Ok(connection.prepare_cached(sql)?.query_row([shop], read).optional()?)
}

/// Records that a shop answered, or why it did not.
pub fn hear(connection: &Connection, shop: &str, trouble: &str, now_ms: i64) -> Result<(), StoreError> {
    let sql = "UPDATE shop SET trouble = ?2, heard_ms = CASE ?2 WHEN '' THEN ?3 ELSE heard_ms END WHERE name = ?1";
    connection.prepare_cached(sql)?.execute(params![shop, trouble, now_ms])?;
    Ok(())
}

/// Like `hear`, for the shop's stock.
pub fn hear_stock(connection: &Connection, shop: &str, trouble: &str, now_ms: i64) -> Result<(), StoreError> {
    let sql =
        "UPDATE shop SET stock_trouble = ?2, stock_ms = CASE ?2 WHEN '' THEN ?3 ELSE stock_ms END WHERE name = ?1";
    connection.prepare_cached(sql)?.execute(params![shop, trouble, now_ms])?;
    Ok(())
}

/// Counts a shop's orders that are in the network, that await a check, and that need a person.
pub fn counts(connection: &Connection, shop: &str, now_ms: i64) -> Result<[u64; 3], StoreError> {
    let count = |which: &str| -> Result<u64, StoreError> {
        let sql = format!("SELECT count(*) FROM shop_order {which} AND shop = ?1 AND ?2 = ?2");
        Ok(unsigned(connection.prepare_cached(&sql)?.query_row(params![shop, now_ms], |row| row.get(0))?))
    };
    Ok([count("INDEXED BY shop_order_taken WHERE state = 'taken'")?, count("WHERE due_ms <= ?2")?, count(PROBLEMS)?])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::history::History;

    #[test]
    fn open_orders_are_found_without_reading_a_shops_history() {
        let history = History::of(
            "INSERT INTO shop_order SELECT 'web', 's-' || n, 'o-' || n, iif(n < 4, 'taken', 'over'), '', '[]', '', '{}', '', 1, \
             iif(n < 3, 0, 99), 2, 0, iif(n = 1, 'down', ''), 0 FROM series;",
        );
        assert_eq!(history.little(|file| counts(file, "web", 5)), [3, 2, 1]);
        assert_eq!(history.little(|file| due(file, "web", 5, 9)).len(), 2);
        assert_eq!(history.little(|file| list(file, "web", "", true, 9)).len(), 1);
        assert_eq!(history.little(|file| list(file, "web", "", false, 9)).len(), 9);
        for (shop, id, found) in
            [("web", "s-7", true), ("web", "o-7", true), ("web", "", false), ("other", "o-7", false)]
        {
            let order = history.little(|file| find(file, shop, id));
            assert_eq!(order.map(|order| order.id), found.then(|| "s-7".to_owned()));
        }
    }
}

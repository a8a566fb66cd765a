//! The ledger's tables, and each promotion's totals.

use kit::standby;
use kit::store::{Connection, StoreError, columns, params};
use stockmesh_pricing::budgets::{Policy, Pool, Quota};

use crate::promotions;

/// Time after a restore in which linked sites report the loans that the file has lost.
pub const PAUSE_MS: i64 = 30_000;

pub const MIGRATION: &str = "
-- One row.
CREATE TABLE budget_ledger (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    life TEXT NOT NULL,                -- of the desk's file, at the last start
    paused_until_ms INTEGER NOT NULL
) STRICT;
INSERT INTO budget_ledger (id, life, paused_until_ms) VALUES (1, '', 0);

-- Sums of budget_claim and budget_loan.
CREATE TABLE budget_pool (
    promotion_id TEXT PRIMARY KEY,
    spent_minor INTEGER NOT NULL,
    spent_uses INTEGER NOT NULL,
    held_minor INTEGER NOT NULL,
    held_uses INTEGER NOT NULL,
    lent_minor INTEGER NOT NULL,
    lent_uses INTEGER NOT NULL,
    recall_until_ms INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

CREATE TABLE budget_claim (
    order_id TEXT NOT NULL,
    promotion_id TEXT NOT NULL,
    amount_minor INTEGER NOT NULL,
    is_spent INTEGER NOT NULL,         -- 0: reserved
    PRIMARY KEY (order_id, promotion_id)
) STRICT, WITHOUT ROWID;

CREATE TABLE budget_site (site TEXT PRIMARY KEY) STRICT, WITHOUT ROWID;

CREATE TABLE budget_loan (
    promotion_id TEXT NOT NULL,
    site TEXT NOT NULL,
    borrower_id TEXT NOT NULL,
    granted_minor INTEGER NOT NULL,
    granted_uses INTEGER NOT NULL,
    reported BLOB NOT NULL,            -- stockmesh.desk.v1.BudgetAccount
    PRIMARY KEY (promotion_id, site, borrower_id)
) STRICT, WITHOUT ROWID;

-- Reserved and spent uses of codes and customers.
CREATE TABLE budget_use (
    holder TEXT NOT NULL,              -- an order, or 'SITE SALE'
    counter TEXT NOT NULL,             -- 'code CODE', or 'customer PROMOTION REFERENCE'
    PRIMARY KEY (holder, counter)
) STRICT, WITHOUT ROWID;

CREATE TABLE budget_counter (counter TEXT PRIMARY KEY, uses INTEGER NOT NULL) STRICT, WITHOUT ROWID;

-- Nobody would release a reservation that arrives after the end of its sale.
CREATE TABLE budget_closed_sale (holder TEXT PRIMARY KEY) STRICT, WITHOUT ROWID;
";

pub fn pause_if_restored(connection: &Connection, now_ms: i64) -> Result<(), StoreError> {
    let until_ms = if connection.exists("SELECT 1 FROM budget_site", params![])? { now_ms + PAUSE_MS } else { 0 };
    let sql = "UPDATE budget_ledger SET life = ?1, paused_until_ms = ?2 WHERE life <> ?1";
    connection.execute(sql, params![standby::life(connection)?, until_ms])
}

/// The limits in force, without a number of sites.
pub fn policy(connection: &Connection, promotion_id: &str, now_ms: i64) -> Result<Policy, StoreError> {
    let limits = promotions::limits(connection, promotion_id)?.unwrap_or_default();
    let policy = Policy { budget_minor: limits.budget_minor, uses: limits.uses, sites: 0, now_ms };
    let is_paused = connection.exists("SELECT 1 FROM budget_ledger WHERE paused_until_ms > ?1", params![now_ms])?;
    Ok(if is_paused { policy.closed() } else { policy })
}

pub fn pool(connection: &Connection, promotion_id: &str) -> Result<Pool, StoreError> {
    let sql = "SELECT * FROM budget_pool WHERE promotion_id = ?1";
    let pool = connection.optional_with(sql, params![promotion_id], |row| {
        Ok(Pool {
            spent: Quota { minor: row.get("spent_minor")?, uses: row.get("spent_uses")? },
            held: Quota { minor: row.get("held_minor")?, uses: row.get("held_uses")? },
            lent: Quota { minor: row.get("lent_minor")?, uses: row.get("lent_uses")? },
            recall_until_ms: row.get("recall_until_ms")?,
        })
    });
    Ok(pool?.unwrap_or_default())
}

/// Writes only a pool that has changed, so that polling sites wake no idle task.
pub fn change_pool<T>(
    connection: &Connection,
    promotion_id: &str,
    change: impl FnOnce(&mut Pool) -> T,
) -> Result<T, StoreError> {
    let before = pool(connection, promotion_id)?;
    let mut after = before;
    let result = change(&mut after);
    if after != before {
        let Pool { spent, held, lent, recall_until_ms } = after;
        let row = columns! {
            promotion_id, spent_minor: spent.minor, spent_uses: spent.uses, held_minor: held.minor, held_uses: held.uses,
            lent_minor: lent.minor, lent_uses: lent.uses, recall_until_ms,
        };
        connection.upsert("budget_pool", &["promotion_id"], row)?;
    }
    Ok(result)
}

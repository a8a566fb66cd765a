//! Keeps the tables of `schema_sums.sql`. They follow from rows that never change, so the same statements add a batch, fill the file of an earlier
//! release, and recompute the tables for `verify`.

use rusqlite::Connection;

use super::read::Reader;
use super::site_days;
use super::tax_sums::{TAX_DIMENSIONS, TAX_LINES};
use super::values::StoreError;

const SCHEMA: &str = include_str!("schema_sums.sql");
const TABLES: [&str; 5] = ["posting_day", "shipment_day", "tax_sum", "site_day", "return_progress"];

/// Entries of one step of a catch-up. This bounds the memory for sorting, and the work that a crash loses.
const STEP_ENTRIES: i64 = 20_000;
/// Rows of the archive in one step, each of 1 MiB at most.
const STEP_ROWS: i64 = 200;
/// Steps between two progress lines in the log.
const LOGGED_STEPS: u32 = 100;

const ADD_POSTINGS: &str = "INSERT INTO posting_day \
     SELECT account, posting_date, node, channel, effective_date, rule, sum(amount_minor) FROM entry \
     CROSS JOIN posting ON posting.entry = number WHERE number > ?1 AND number <= ?2 GROUP BY 1, 2, 3, 4, 5, 6 \
     ON CONFLICT DO UPDATE SET amount_minor = amount_minor + excluded.amount_minor";

/// All postings of a shipment's revenue name the same node and order.
const ADD_SHIPMENTS: &str = "INSERT INTO shipment_day SELECT posting_date, entity, node, coalesce(( \
     SELECT earlier.posting_date FROM order_entry CROSS JOIN entry AS earlier ON earlier.number = order_entry.entry \
     CROSS JOIN posting AS first ON first.entry = earlier.number AND first.line = 0 \
     WHERE order_entry.order_id = posting.order_id AND order_entry.entry < entry.number \
     AND earlier.rule GLOB 'shipment.revenue/*' AND first.node = posting.node ORDER BY order_entry.entry DESC LIMIT 1), ''), count(*) \
     FROM entry CROSS JOIN posting ON posting.entry = number AND line = 0 \
     WHERE number > ?1 AND number <= ?2 AND rule GLOB 'shipment.revenue/*' GROUP BY 1, 2, 3, 4 \
     ON CONFLICT DO UPDATE SET shipments = shipments + excluded.shipments";

/// The months that the tax lines of a batch can have.
const BATCH_MONTHS: &str =
    "SELECT DISTINCT entity, substr(posting_date, 1, 7) AS period FROM entry WHERE number > ?1 AND number <= ?2";
/// The lines that stand for an earlier release's entries are of any month.
const ALL_MONTHS: &str = "SELECT DISTINCT entity, period FROM tax_period";

/// An entry of the journal and a row of the archive.
type Position = (i64, i64);

/// The end of the sums, and the end of the books.
fn ends(connection: &Connection) -> Result<(Position, Position), StoreError> {
    let sql = "SELECT entry, archive, head_number, (SELECT coalesce(max(id), 0) FROM archive) FROM sums_end, meta";
    let mut select = connection.prepare_cached(sql)?;
    Ok(select.query_row([], |row| Ok(((row.get(0)?, row.get(1)?), (row.get(2)?, row.get(3)?))))?)
}

fn add(connection: &Connection, after: Position, until: Position, months: &str) -> Result<(), StoreError> {
    if after.0 < until.0 {
        let add_taxes = format!(
            "INSERT INTO tax_sum SELECT t.entity, t.period, {TAX_DIMENSIONS}, sum(base_minor), sum(tax_minor), count(*) \
             FROM ({months}) AS month CROSS JOIN {TAX_LINES} \
             WHERE t.entity = month.entity AND t.period = month.period AND t.entry > ?1 AND t.entry <= ?2 \
             GROUP BY 1, 2, 3, 4, 5, 6, 7, 8, 9, 10 ON CONFLICT DO UPDATE SET base_minor = base_minor + excluded.base_minor, \
             tax_minor = tax_minor + excluded.tax_minor, lines = lines + excluded.lines"
        );
        for sql in [ADD_POSTINGS, ADD_SHIPMENTS, &add_taxes] {
            connection.prepare_cached(sql)?.execute([after.0, until.0])?;
        }
    }
    site_days::add(connection, after.1, until.1)?;
    connection.prepare_cached("UPDATE sums_end SET entry = ?1, archive = ?2")?.execute([until.0, until.1])?;
    Ok(())
}

/// Adds the batch that the open transaction has written.
pub(super) fn add_batch(connection: &Connection) -> Result<(), StoreError> {
    let (covered, head) = ends(connection)?;
    add(connection, covered, head, BATCH_MONTHS)
}

/// Adds a bounded part of what the sums lack. Returns the entries that are left; `None`: the sums lacked nothing.
fn add_step(connection: &Connection) -> Result<Option<i64>, StoreError> {
    let (covered, head) = ends(connection)?;
    if covered.0 >= head.0 && covered.1 >= head.1 {
        return Ok(None);
    }
    let until = (head.0.min(covered.0 + STEP_ENTRIES), head.1.min(covered.1 + STEP_ROWS));
    add(connection, covered, until, ALL_MONTHS)?;
    Ok(Some(head.0 - until.0))
}

/// Creates the tables, and adds what a release without them has posted.
pub(super) fn create(connection: &Connection) -> Result<(), StoreError> {
    for step in 1.. {
        let transaction = connection.unchecked_transaction()?;
        if !transaction.table_exists(None::<&str>, "sums_end")? {
            transaction.execute_batch(SCHEMA)?;
        }
        let left = add_step(&transaction)?;
        transaction.commit()?;
        match left {
            None => break,
            Some(left) if step % LOGGED_STEPS == 0 => tracing::info!(entries_left = left, "summing up the books"),
            Some(_) => {}
        }
    }
    Ok(())
}

impl Reader {
    /// Tables of sums that differ from what the books give. Sums that a release without them has left behind are not compared.
    pub(super) fn wrong_sums(&self) -> Result<Vec<&'static str>, StoreError> {
        let connection = self.connection();
        if !connection.table_exists(None::<&str>, "sums_end")? {
            return Ok(Vec::new());
        }
        let (covered, head) = ends(connection)?;
        if covered.0 < head.0 || covered.1 < head.1 {
            return Ok(Vec::new());
        }
        // Temporary tables hide those of the file, from this connection only.
        connection
            .execute_batch(&format!("SAVEPOINT sums; {}", SCHEMA.replace("CREATE TABLE", "CREATE TEMP TABLE")))?;
        let wrong = recompute(connection);
        connection.execute_batch("ROLLBACK TO sums; RELEASE sums")?;
        wrong
    }
}

fn recompute(connection: &Connection) -> Result<Vec<&'static str>, StoreError> {
    // A cached statement would still name the file's tables.
    connection.flush_prepared_statement_cache();
    while add_step(connection)?.is_some() {}
    let mut wrong = Vec::new();
    for table in TABLES {
        let lacks = |one, other| format!("EXISTS (SELECT * FROM {one}.{table} EXCEPT SELECT * FROM {other}.{table})");
        let differs = format!("SELECT {} OR {}", lacks("main", "temp"), lacks("temp", "main"));
        if connection.query_row(&differs, [], |row| row.get(0))? {
            wrong.push(table);
        }
    }
    Ok(wrong)
}

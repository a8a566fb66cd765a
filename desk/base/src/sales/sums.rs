//! Writes changes to the sums and to the sales rate, and converts the rows of sums.

use kit::store::{Connection, Row, StoreError, params};
use stockmesh_desk_core::sales::rollup::{Changes, Level};
use stockmesh_desk_core::sales::{Books, Detail, Figures, Position, Sums};

pub fn write(connection: &Connection, changes: &Changes) -> Result<(), StoreError> {
    for ((level, position, books), sums) in &changes.sums {
        add_sums(connection, *level, position, books, sums)?;
    }
    changes.rates.iter().try_for_each(|((item, node), units)| add_to_rate(connection, item, node, *units))
}

fn add_sums(
    connection: &Connection,
    level: Level,
    Position { period, node, channel, item }: &Position,
    Books { entity, currency }: &Books,
    Sums { booked, imported }: &Sums,
) -> Result<(), StoreError> {
    let level = level as i64;
    let key = params![level, period, node, channel, item, entity, currency];
    let figures = params![
        booked.units_sold,
        booked.units_returned,
        booked.orders,
        booked.sales_minor,
        booked.deductions_minor,
        booked.returns_minor,
        booked.cost_minor,
        imported.units_sold,
        imported.units_returned,
        imported.orders,
        imported.sales_minor,
        imported.returns_minor,
        imported.cost_minor,
        imported.uncosted_minor,
    ];
    let add = "INSERT INTO sales_sum AS known (level, period, node, channel, item, entity, currency, \
               units_sold, units_returned, orders, sales_minor, deductions_minor, returns_minor, cost_minor, \
               imported_units_sold, imported_units_returned, imported_orders, imported_sales_minor, \
               imported_returns_minor, imported_cost_minor, imported_uncosted_minor) \
               VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14, ?15, ?16, ?17, ?18, ?19, ?20, ?21) \
               ON CONFLICT (level, period, node, channel, item, entity, currency) DO UPDATE SET \
               units_sold = known.units_sold + ?8, units_returned = known.units_returned + ?9, \
               orders = known.orders + ?10, sales_minor = known.sales_minor + ?11, \
               deductions_minor = known.deductions_minor + ?12, returns_minor = known.returns_minor + ?13, \
               cost_minor = known.cost_minor + ?14, imported_units_sold = known.imported_units_sold + ?15, \
               imported_units_returned = known.imported_units_returned + ?16, \
               imported_orders = known.imported_orders + ?17, imported_sales_minor = known.imported_sales_minor + ?18, \
               imported_returns_minor = known.imported_returns_minor + ?19, \
               imported_cost_minor = known.imported_cost_minor + ?20, \
               imported_uncosted_minor = known.imported_uncosted_minor + ?21";
    connection.execute(add, &[key, figures].concat())?;
    // Otherwise windows would keep every item that ever sold, and lists would depend on the order of changes.
    let drop_empty = "DELETE FROM sales_sum WHERE level = ?1 AND period = ?2 AND node = ?3 AND channel = ?4 \
                      AND item = ?5 AND entity = ?6 AND currency = ?7 AND (units_sold | units_returned | orders \
                      | sales_minor | deductions_minor | returns_minor | cost_minor | imported_units_sold \
                      | imported_units_returned | imported_orders | imported_sales_minor | imported_returns_minor \
                      | imported_cost_minor | imported_uncosted_minor) = 0";
    connection.execute(drop_empty, key)
}

pub fn add_to_rate(connection: &Connection, item: &str, node: &str, units: i64) -> Result<(), StoreError> {
    let sql = "INSERT INTO sales_rate_sum AS known (item, node, units) VALUES (?1, ?2, ?3) \
               ON CONFLICT (item, node) DO UPDATE SET units = known.units + ?3 RETURNING units";
    let sum: i64 = connection.one(sql, params![item, node, units])?;
    if sum == 0 {
        connection.execute("DELETE FROM sales_rate_sum WHERE item = ?1 AND node = ?2", params![item, node])?;
    }
    let (before, after) = ((sum - units).max(0), sum.max(0));
    if before == after {
        return Ok(());
    }
    let sql = "INSERT INTO sales_rate (item, node, units, changed) \
               VALUES (?1, ?2, ?3, (SELECT coalesce(max(changed), 0) + 1 FROM sales_rate)) \
               ON CONFLICT (item, node) DO UPDATE SET units = excluded.units, changed = excluded.changed";
    connection.execute(sql, params![item, node, after])
}

/// The day of a site's first sale in the books. Imported history counts only before it.
pub fn first_booked_day(connection: &Connection, node: &str) -> Result<Option<String>, StoreError> {
    let sql = "SELECT period FROM sales_sum INDEXED BY sales_sum_by_selling_site \
               WHERE level = 1 AND units_sold > 0 AND node = ?1 AND length(period) = 10 ORDER BY period LIMIT 1";
    connection.optional(sql, params![node])
}

pub fn books_of(row: &Row<'_>) -> Result<Books, StoreError> {
    Ok(Books { entity: row.get("entity")?, currency: row.get("currency")? })
}

/// Reads a row with the figures of `sales_sum`.
pub fn sums_of(row: &Row<'_>) -> Result<Sums, StoreError> {
    let booked = Figures {
        units_sold: row.get("units_sold")?,
        units_returned: row.get("units_returned")?,
        orders: row.get("orders")?,
        sales_minor: row.get("sales_minor")?,
        deductions_minor: row.get("deductions_minor")?,
        returns_minor: row.get("returns_minor")?,
        cost_minor: row.get("cost_minor")?,
        uncosted_minor: 0,
    };
    Ok(Sums { booked, ..imported_sums_of(row)? })
}

/// Reads a row with the figures of `sales_history`.
pub fn imported_sums_of(row: &Row<'_>) -> Result<Sums, StoreError> {
    let returns_minor = row.get("imported_returns_minor")?;
    let imported = Figures {
        units_sold: row.get("imported_units_sold")?,
        units_returned: row.get("imported_units_returned")?,
        orders: row.get("imported_orders")?,
        sales_minor: row.get("imported_sales_minor")?,
        deductions_minor: returns_minor,
        returns_minor,
        cost_minor: row.get("imported_cost_minor")?,
        uncosted_minor: row.get("imported_uncosted_minor")?,
    };
    Ok(Sums { imported, ..Sums::default() })
}

pub fn detail_of(row: &Row<'_>, sums: Sums) -> Result<Detail, StoreError> {
    let (period, node) = (row.get("period")?, row.get("node")?);
    let position = Position { period, node, channel: row.get("channel")?, item: row.get("item")? };
    Ok(Detail { position, books: books_of(row)?, sums })
}

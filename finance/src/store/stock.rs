//! Stock records in the file. A record with many cost layers stores them in separate parts, so that a receipt or a sale
//! writes only the changed parts.
//!
//! Must not know: how layers are valued.

use rusqlite::{Connection, ToSql, params};
use stockmesh_finance_core::records::{Cell, CellKey, Layers};
use stockmesh_types::{Currency, Grade, StockKey};

use super::values::{StoreError, signed, unsigned};

/// Number of a grade in `stockmesh.common.v1.Grade`.
pub(super) fn grade_number(grade: Grade) -> i64 {
    match grade {
        Grade::New => 1,
        Grade::Refurbished => 2,
    }
}

/// Moves the stock of a new file, or of an earlier build's file, into the present tables. Each record keeps its form until it changes.
pub(super) fn set_apart(connection: &Connection) -> Result<(), StoreError> {
    let table = "SELECT EXISTS (SELECT 1 FROM sqlite_schema WHERE name = 'stock' AND type = 'table')";
    if connection.query_row(table, [], |row| row.get(0))? {
        let transaction = connection.unchecked_transaction()?;
        transaction.execute_batch(include_str!("schema_stock.sql"))?;
        transaction.commit()?;
    }
    Ok(())
}

pub(super) fn read_cell(connection: &Connection, key: &CellKey) -> Result<Option<Cell>, StoreError> {
    let CellKey { node, stock_key: StockKey { item, grade, owner, shelf_life_class } } = key;
    let grade = grade_number(*grade);
    let key: [&dyn ToSql; 5] = [&node.as_str(), &item.as_str(), &grade, owner, shelf_life_class];
    let mut statement = connection.prepare_cached(
        "SELECT state FROM stock_record \
         WHERE node = ?1 AND item = ?2 AND grade = ?3 AND owner = ?4 AND shelf_life_class = ?5",
    )?;
    let mut rows = statement.query(&key[..])?;
    let Some(row) = rows.next()? else { return Ok(None) };
    let mut cell: Cell = serde_json::from_str(row.get_ref(0)?.as_str().map_err(rusqlite::Error::from)?)?;
    if cell.layers.is_empty() {
        let mut statement = connection.prepare_cached(
            "SELECT part, layers FROM stock_part \
             WHERE node = ?1 AND item = ?2 AND grade = ?3 AND owner = ?4 AND shelf_life_class = ?5 ORDER BY part",
        )?;
        let mut rows = statement.query(&key[..])?;
        let mut parts = Vec::new();
        while let Some(row) = rows.next()? {
            let layers = serde_json::from_str(row.get_ref(1)?.as_str().map_err(rusqlite::Error::from)?)?;
            parts.push((unsigned(row.get(0)?), layers));
        }
        if !parts.is_empty() {
            cell.layers = Layers::of_parts(parts);
        }
    }
    Ok(Some(cell))
}

pub(super) fn write_cell(connection: &Connection, key: &CellKey, cell: &Cell) -> Result<(), StoreError> {
    let CellKey { node, stock_key: StockKey { item, grade, owner, shelf_life_class } } = key;
    let grade = grade_number(*grade);
    let state = if cell.layers.is_apart() {
        for (part, layers) in cell.layers.unwritten() {
            let part = signed(part);
            if layers.is_empty() {
                let mut statement = connection.prepare_cached(
                    "DELETE FROM stock_part WHERE node = ?1 AND item = ?2 AND grade = ?3 AND owner = ?4 \
                     AND shelf_life_class = ?5 AND part = ?6",
                )?;
                statement.execute(params![node.as_str(), item.as_str(), grade, owner, shelf_life_class, part])?;
                continue;
            }
            let mut statement = connection.prepare_cached(
                "INSERT OR REPLACE INTO stock_part (node, item, grade, owner, shelf_life_class, part, layers) \
                 VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)",
            )?;
            let layers = serde_json::to_string(layers)?;
            statement.execute(params![node.as_str(), item.as_str(), grade, owner, shelf_life_class, part, layers])?;
        }
        serde_json::to_string(&Cell { layers: Layers::default(), ..cell.clone() })?
    } else {
        if cell.layers.was_apart() {
            let mut statement = connection.prepare_cached(
                "DELETE FROM stock_part \
                 WHERE node = ?1 AND item = ?2 AND grade = ?3 AND owner = ?4 AND shelf_life_class = ?5",
            )?;
            statement.execute(params![node.as_str(), item.as_str(), grade, owner, shelf_life_class])?;
        }
        serde_json::to_string(cell)?
    };
    let unreceived: i64 = cell.unreceived.iter().map(|span| span.to - span.from).sum();
    let unreceived_value: i64 = cell.unreceived.iter().map(|span| span.value_minor).sum();
    let mut statement = connection.prepare_cached(
        "INSERT OR REPLACE INTO stock_record (node, item, grade, owner, shelf_life_class, currency, quantity, \
         value_minor, pending_quantity, pending_value_minor, unreceived_quantity, unreceived_value_minor, state, \
         held_quantity, held_value_minor, set_aside_quantity, set_aside_value_minor) \
         VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14, ?15, ?16, ?17)",
    )?;
    statement.execute(params![
        node.as_str(),
        item.as_str(),
        grade,
        owner,
        shelf_life_class,
        cell.currency.as_ref().map_or("", Currency::code),
        cell.quantity,
        cell.carried_minor(),
        cell.pending_quantity,
        cell.pending_value_minor,
        unreceived,
        unreceived_value,
        state,
        cell.held_quantity,
        cell.held_value_minor,
        cell.set_aside_quantity,
        cell.set_aside_value_minor,
    ])?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use stockmesh_finance_core::records::Layer;
    use stockmesh_types::{ItemId, NodeId};

    use super::*;

    /// Statements of build a2b3cba.
    const READ_BEFORE: &str = "SELECT state FROM stock \
        WHERE node = ?1 AND item = ?2 AND grade = ?3 AND owner = ?4 AND shelf_life_class = ?5";
    const WRITE_BEFORE: &str = "INSERT OR REPLACE INTO stock (node, item, grade, owner, shelf_life_class, currency, \
        quantity, value_minor, pending_quantity, pending_value_minor, unreceived_quantity, unreceived_value_minor, \
        state, held_quantity, held_value_minor, set_aside_quantity, set_aside_value_minor) \
        VALUES (?1, ?2, ?3, ?4, ?5, 'GBP', 0, 0, 0, 0, 0, 0, ?6, 0, 0, 0, 0)";

    fn key() -> CellKey {
        let item = ItemId::new("CUP").unwrap();
        let (grade, owner, shelf_life_class) = (Grade::New, String::new(), String::new());
        CellKey { node: NodeId::new("dc-1").unwrap(), stock_key: StockKey { item, grade, owner, shelf_life_class } }
    }

    fn layer(number: u64) -> Layer {
        let (quantity, value_minor, taken, settled, takers) = (1, 100, 0, true, Vec::new());
        Layer { number, quantity, value_minor, taken, settled, takers, since: None, base: 0, late_minor: 0 }
    }

    /// A new file, and a record of 1,000 layers in it.
    fn books() -> (Connection, Cell) {
        let connection = Connection::open_in_memory().unwrap();
        connection.execute_batch(include_str!("schema.sql")).unwrap();
        set_apart(&connection).unwrap();
        set_apart(&connection).unwrap();
        let mut cell = Cell::default();
        (1..=1_000).for_each(|number| cell.layers.push(layer(number)));
        write(&connection, &mut cell);
        (connection, cell)
    }

    /// Writes a record, and reads it again.
    fn write(connection: &Connection, cell: &mut Cell) {
        write_cell(connection, &key(), cell).unwrap();
        cell.layers.note_written();
        assert_eq!(read_cell(connection, &key()).unwrap().as_ref(), Some(&*cell));
    }

    fn number(connection: &Connection, sql: &str) -> i64 {
        connection.query_row(sql, [], |row| row.get(0)).unwrap()
    }

    #[test]
    fn a_receipt_and_a_sale_write_one_part_each() {
        let (connection, mut cell) = books();
        let last = number(&connection, "SELECT max(rowid) FROM stock_part");
        cell.layers.push(layer(1_001));
        cell.layers.get_mut(1).unwrap().taken = 1;
        cell.layers.retain_changed(|layer| layer.taken == 0);
        write(&connection, &mut cell);
        assert_eq!(number(&connection, &format!("SELECT count(*) FROM stock_part WHERE rowid > {last}")), 2);
        assert!(number(&connection, "SELECT length(state) FROM stock_record") < 500);
        while let Some(layer) = cell.layers.next_mut(0, |layer| layer.taken == 0 && layer.number < 998) {
            layer.taken = 1;
        }
        cell.layers.retain_changed(|layer| layer.taken == 0);
        write(&connection, &mut cell);
        assert_eq!(number(&connection, "SELECT count(*) FROM stock_part"), 0);
    }

    #[test]
    fn the_release_before_goes_on_with_the_file() {
        let (connection, mut cell) = books();
        let state = |connection: &Connection| -> String {
            connection.query_row(READ_BEFORE, params!["dc-1", "CUP", 1, "", ""], |row| row.get(0)).unwrap()
        };
        assert_eq!(state(&connection), serde_json::to_string(&cell).unwrap());
        assert_eq!(number(&connection, "SELECT sum(quantity_left) FROM stock_layer"), 1_000);
        cell.layers.push(layer(1_001));
        let text = serde_json::to_string(&cell).unwrap();
        connection.execute(WRITE_BEFORE, params!["dc-1", "CUP", 1, "", "", text]).unwrap();
        assert_eq!(state(&connection), text);
        let mut again = read_cell(&connection, &key()).unwrap().unwrap();
        assert_eq!(again, cell);
        again.layers.push(layer(1_002));
        write(&connection, &mut again);
        assert_eq!(number(&connection, "SELECT count(*) FROM stock_part"), 16);
    }
}

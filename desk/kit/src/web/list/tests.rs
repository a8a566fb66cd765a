//! Lists over a real store: order, paging, filters, and refusals of bad addresses.

use super::*;
use crate::params;
use crate::store::{Connection, Stop};
use crate::web::export::MAX_ROWS;

const LIST: List = List {
    views: &[("all", "All", ""), ("low", "Low", "units < 2")],
    filters: &[
        (Field::search("q", "Search"), "lower(name) LIKE ? ESCAPE '!'"),
        (Field::date("day", "Day"), "day <= ? AND day + 1 >= ?"),
        (Field::number("units", "Units", 0, 9), "units = ?"),
    ],
    empty: "",
};
const COLUMNS: [Column; 2] = [Column::new("Name", "name"), Column::new("Units", "units").sort("units")];

/// Rows 1 to `rows`, named `Item 1` and so on, with `id % 7` units.
fn store(rows: usize) -> Connection {
    let connection = Connection::in_memory(&[]);
    connection
        .execute_batch("CREATE TABLE stock (id INTEGER PRIMARY KEY, name TEXT, units INTEGER, day INTEGER)")
        .unwrap();
    let sql = "WITH RECURSIVE ids (id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM ids WHERE id < ?1) \
               INSERT INTO stock SELECT id, 'Item ' || id, id % 7, id FROM ids";
    connection.execute(sql, params![rows]).unwrap();
    connection
}

fn load(connection: &Connection, query: &str, is_shown: fn(&i64) -> bool) -> Result<Batch<i64>, Reject> {
    let selection = Selection::read(&LIST, &COLUMNS, &Form::of(&format!("/?{query}").parse().unwrap()))?;
    selection.select(connection, "stock", &["id"], |row| Ok(Some(row.get("id")?).filter(is_shown))).map_err(|stop| {
        match stop {
            Stop::Reject(reject) => reject,
            Stop::Fault(fault) => panic!("{fault}"),
        }
    })
}

fn pages(connection: &Connection, query: &str, is_shown: fn(&i64) -> bool) -> Vec<Vec<i64>> {
    let (mut pages, mut token) = (Vec::new(), String::new());
    loop {
        let batch = load(connection, &format!("{query}&page_token={token}"), is_shown).unwrap();
        pages.push(batch.rows);
        token = batch.next_page_token;
        if token.is_empty() {
            return pages;
        }
    }
}

#[test]
fn pages_have_every_row_once_in_any_order() {
    let connection = store(150);
    let mut ids: Vec<i64> = (1..=150).collect();
    assert_eq!(pages(&connection, "", |_| true), ids.chunks(50).collect::<Vec<_>>());
    ids.sort_by_key(|id| (id % 7, *id));
    assert_eq!(pages(&connection, "sort=units", |_| true).concat(), ids);
    ids.reverse();
    assert_eq!(pages(&connection, "sort=-units", |_| true).concat(), ids);
}

#[test]
fn pages_are_full_although_rows_are_left_out() {
    let ids: Vec<i64> = (1..=400).filter(|id| id % 3 == 0).collect();
    assert_eq!(pages(&store(400), "", |id| id % 3 == 0), ids.chunks(50).collect::<Vec<_>>());
}

#[test]
fn views_and_filters_narrow_together_and_values_stay_values() {
    let connection = store(20);
    for (query, ids) in [
        ("view=low", &[1, 7, 8, 14, 15][..]),
        ("view=low&q=ITEM+1", &[1, 14, 15]),
        ("day=1970-01-04&units=3", &[3]),
        ("q=%25", &[]),
        ("q=%27+OR+1%3D1+--", &[]),
    ] {
        assert_eq!(load(&connection, query, |_| true).unwrap().rows, ids, "{query}");
    }
}

#[test]
fn a_bad_address_names_its_parameter() {
    let connection = store(60);
    let token = load(&connection, "", |_| true).unwrap().next_page_token;
    for (query, field, message) in [
        ("view=high", "view", "View “high” is none of all, low"),
        ("sort=name", "sort", "Sort “name” is none of units"),
        ("day=tomorrow", "day", "Day must be a date, written like 2026-12-31"),
        ("units=10", "units", "Units must be a whole number from 0 to 9"),
        ("export=pdf", "export", "Export “pdf” is none of csv, xlsx"),
        (&format!("sort=units&page_token={token}"), "page_token", texts::OTHER_PAGE),
    ] {
        let reject = load(&connection, query, |_| true).err().unwrap();
        assert_eq!((reject.field.as_str(), reject.message.as_str()), (field, message));
    }
}

#[test]
fn an_export_past_the_limit_is_refused_before_any_row_is_read() {
    let connection = store(MAX_ROWS + 1);
    assert_eq!(load(&connection, "export=csv", |_| panic!("a row was read")).err(), Some(texts::too_many_rows()));
    assert_eq!(load(&connection, "export=csv&view=low", |_| true).unwrap().rows.len(), 1_000);
}

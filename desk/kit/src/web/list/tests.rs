//! Lists over a real store and over rows in memory: order, paging, filters, totals, ticks, and refusals of bad addresses.

use super::*;
use crate::params;
use crate::store::{Connection, Stop};
use crate::web::export::MAX_ROWS;
use crate::web::tests::locale;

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

fn form(query: &str) -> Form {
    Form::of(&format!("/?{query}").parse().unwrap())
}

fn load(connection: &Connection, query: &str, is_shown: fn(&i64) -> bool) -> Result<Batch<i64>, Reject> {
    let selection = Selection::read(&LIST, LIST.filters, &COLUMNS, &form(query), &locale())?;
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

#[test]
fn a_grouped_list_is_filtered_before_its_sums_and_paged_by_them() {
    const GROUPED: List = List {
        views: &[("all", "All", ""), ("large", "Large", "HAVING sold >= {large}")],
        filters: &[(Field::date("day", "Until"), "day <= ?")],
        empty: "",
    };
    const FROM: &str = "(SELECT id % 120 AS item, sum(units) AS sold FROM stock {where} GROUP BY id % 120) AS sums";
    let connection = store(400);
    let columns = [Column::new("Sold", "sold").sort("sold")];
    let select = |query: &str| {
        let query = form(&format!("day=1970-10-28&sort=-sold&{query}"));
        let selection = Selection::read(&GROUPED, GROUPED.filters, &columns, &query, &locale()).unwrap();
        selection.bind("large", &5_i64).bind("unused", &0_i64)
    };
    let last_day = 300;
    for (view, least) in [("all", 0), ("large", 5)] {
        let sold = |item: i64| (1..=last_day).filter(|id: &i64| id % 120 == item).map(|id| id % 7).sum::<i64>();
        let mut expected: Vec<(i64, i64)> = (0..120).map(|item| (sold(item), item)).collect();
        expected.retain(|(sold, _)| *sold >= least);
        expected.sort_unstable();
        expected.reverse();
        let (mut found, mut token): (Vec<(i64, i64)>, _) = (Vec::new(), String::new());
        while found.is_empty() || !token.is_empty() {
            let selection = select(&format!("view={view}&page_token={token}"));
            let batch =
                selection.select(&connection, FROM, &["item"], |row| Ok([(row.get("sold")?, row.get("item")?)]));
            let Batch::<(i64, i64)> { rows, next_page_token } = batch.unwrap();
            found.extend(rows);
            token = next_page_token;
        }
        assert!(found.len() > 50 && found == expected, "{view}: {found:?}");
        let selection = select(&format!("view={view}"));
        let totals = selection.totals(&connection, FROM, "sum(sold) AS sold", "", |row| row.get::<i64>("sold"));
        assert_eq!(totals.unwrap(), [expected.iter().map(|(sold, _)| sold).sum::<i64>()]);
    }
}

/// Name, site, minor units and currency.
type Debt = (String, &'static str, i64, &'static str);

/// Opens a list of 60 debts at Leeds of 1 to 60 pounds, and one at York of 5 euros. Returns the names of the matching rows, and the card.
fn debts(query: &str) -> (Vec<String>, String) {
    const DEBTS: List = List {
        views: &[("all", "All", "")],
        filters: &[(Field::search("q", "Search"), ""), (Field::site("site", "Site"), "")],
        empty: "",
    };
    let mut rows: Vec<Debt> = (1..=60).map(|n| (format!("Firm {n}"), "store-1", n * 100, "GBP")).collect();
    rows.push(("<Müller>".to_owned(), "outlet", 500, "EUR"));
    let table = Table::<Debt>::new()
        .column("name", |row| Cell::text(&row.0))
        .column("site", |row| Cell::site(row.1))
        .column(Column::new("Owed", "owed").sort("owed").total(), |row| Cell::money(row.2, row.3));
    let (query, locale) = (form(query), locale());
    let list = DEBTS.open_at(("/debts", &query, &locale), table, &[]).unwrap().sorted_by("-owed").unwrap();
    let list = list.counts(&[("all", 1_061)]).bulk("/debts/remind", |row| row.0.clone(), html! {});
    let rows = list.matching(rows);
    let card = list.card_of_rows(&rows, html! {}).unwrap().into_string();
    (rows.into_iter().map(|row| row.0).collect(), card)
}

#[test]
fn rows_in_memory_are_searched_filtered_and_sorted_by_their_cells() {
    for (query, first, count) in [
        ("", "Firm 60", 61),
        ("sort=owed", "<Müller>", 61),
        ("sort=owed&site=store-1", "Firm 1", 60),
        ("q=york+M%C3%9C", "<Müller>", 1),
    ] {
        let (names, _) = debts(query);
        assert_eq!((names[0].as_str(), names.len()), (first, count), "{query}");
    }
}

#[test]
fn totals_cover_all_pages_and_never_mix_currencies() {
    let (_, card) = debts("");
    let (body, foot) = card.split_once("<tfoot>").unwrap();
    assert_eq!((body.matches("type=\"checkbox\"").count(), foot.matches(">Total<").count()), (50, 2));
    assert!(foot.contains(">£1,830.00<") && foot.contains(">€5.00<"), "{foot}");
    assert!(body.contains("aria-sort=\"descending\"") && body.contains(">1,061<"), "{body}");
}

#[test]
fn links_and_the_bulk_form_keep_the_choices_of_the_address() {
    let (_, card) = debts("period=7d&site=outlet&select=page&said=1");
    for part in [
        "href=\"/debts?period=7d&amp;site=outlet&amp;sort=owed\"",
        "name=\"list\" value=\"period=7d&amp;site=outlet\"",
        "name=\"key\" value=\"&lt;Müller&gt;\" aria-label=\"Select &lt;Müller&gt;\" checked",
        "<b>York</b>",
    ] {
        assert!(card.contains(part), "{part}: {card}");
    }
}

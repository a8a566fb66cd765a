//! The index over a real store: changes, order, the cost of common words, filters and the backfill.

use super::*;
use crate::keys::Keys;
use crate::testing::{History, ROWS};

const TOYS: Index = Index::new("toy");

fn put(connection: &Connection, key: &str, text: &str) {
    TOYS.put(connection, key, &Words::default().with(text)).unwrap();
}

fn keys_of(found: Vec<(String, Match)>) -> Vec<String> {
    found.into_iter().map(|(key, _)| key).collect()
}

fn found(connection: &Connection, text: &str) -> Vec<String> {
    keys_of(TOYS.find(connection, text, 10).unwrap())
}

/// Records `SHOP-1` to `SHOP-50000`, also in the table `toy`.
fn history() -> History {
    History::of(
        &[],
        "CREATE TABLE toy (key TEXT PRIMARY KEY, n INTEGER);
         INSERT INTO toy SELECT 'SHOP-' || n, n FROM series;
         INSERT INTO search_record SELECT n, 'toy', key, ' ' || n || ' shop' FROM toy;
         INSERT INTO search_word SELECT 'toy', 'shop', n FROM series UNION ALL SELECT 'toy', '' || n, n FROM series;",
    )
}

#[test]
fn records_are_found_once_with_whole_words_first() {
    let connection = Connection::in_memory(&[MIGRATION]);
    for (key, text) in [("a", "Hood, blue"), ("b", "Hoodie, hooded, blue"), ("c", "Hoodie, red"), ("d", "Müller")] {
        put(&connection, key, text);
    }
    Index::new("other").put(&connection, "e", &Words::default().with("hood")).unwrap();
    assert_eq!(found(&connection, "hood"), ["a", "c", "b"]);
    assert_eq!(found(&connection, "blu hoodi"), ["b"]);
    assert_eq!(found(&connection, "müll"), ["d"]);
    assert_eq!(keys_of(TOYS.find(&connection, "hood", 1).unwrap()), ["a"]);
    assert!(found(&connection, "--").is_empty() && found(&connection, "hood green").is_empty());
}

#[test]
fn a_changed_or_removed_record_leaves_no_word_behind() {
    let connection = Connection::in_memory(&[MIGRATION]);
    let words = || -> Vec<String> { connection.all("SELECT word FROM search_word ORDER BY word", params![]).unwrap() };
    put(&connection, "a", "blue hoodie");
    put(&connection, "a", "red hoodie");
    put(&connection, "b", "mug");
    assert_eq!(words(), ["hoodie", "mug", "red"]);
    TOYS.remove(&connection, "a").unwrap();
    assert_eq!(words(), ["mug"]);
    TOYS.clear(&connection).unwrap();
    assert!(words().is_empty() && !connection.exists("SELECT 1 FROM search_record", params![]).unwrap());
}

#[test]
fn a_common_word_gives_the_latest_records_and_hides_no_rare_one() {
    let history = history();
    let connection = history.open();
    assert_eq!(found(&connection, "sho")[0], format!("SHOP-{ROWS}"));
    assert_eq!(found(&connection, "shop-1")[0], "SHOP-1");
    assert_eq!(found(&connection, "shop 49999"), ["SHOP-49999"]);
    let mut visited = 0;
    let mut count = |_: String, _: Match| {
        visited += 1;
        Ok(true)
    };
    TOYS.scan(&connection, &Query::new("shop"), &mut count).unwrap();
    assert_eq!(visited, MAX_READ);
    assert_eq!(keys_of(history.little(|connection| TOYS.find(connection, "4999", 1))), ["SHOP-4999"]);
}

#[test]
fn a_filter_has_every_match_of_rare_and_of_common_words() {
    let history = history();
    let connection = history.open();
    connection.execute("INSERT INTO toy VALUES ('unindexed', 0)", params![]).unwrap();
    let rows = |text: &str| -> u64 {
        let (condition, value) = TOYS.conditions(&connection, "toy.key", text).unwrap().remove(0);
        let sql = format!("SELECT count(*) FROM toy WHERE {}", condition.replace('?', "?1"));
        connection.one(&sql, params![value]).unwrap()
    };
    assert_eq!(["shop 4999", "sho", "mug", "%"].map(rows), [11, ROWS, 0, 0]);
}

#[test]
fn a_backfill_continues_at_its_position_and_runs_once() {
    let dir = tempfile::tempdir().unwrap();
    let (keys, connection) = (Keys::open(&dir.path().join("key")).unwrap(), Connection::in_memory(&[MIGRATION]));
    let batch: IndexBatch = |connection, _, after| {
        let next = ["a", "b"].into_iter().find(|key| *key > after);
        next.into_iter().for_each(|key| put(connection, key, "mug"));
        Ok(next.map(str::to_owned))
    };
    let advance = |batch: IndexBatch| TOYS.advance(&connection, &keys, batch).unwrap();
    assert_eq!([batch; 3].map(advance), [true, true, false]);
    assert_eq!(found(&connection, "mug"), ["b", "a"]);
    assert!(!advance(|_, _, _| panic!("it is finished")));
}

#[test]
fn a_queued_record_is_found_at_once_and_leaves_no_word_behind() {
    let connection = Connection::in_memory(&[MIGRATION]);
    let add = |key: &str, text: &str| TOYS.add(&connection, key, &Words::default().with(text)).unwrap();
    put(&connection, "a", "hood");
    [("b", "hoodie"), ("c", "hood"), ("erased", "hood"), ("changed", "hood"), ("a", "hood"), ("c", "hood")]
        .into_iter()
        .for_each(|(key, text)| add(key, text));
    TOYS.remove(&connection, "erased").unwrap();
    put(&connection, "changed", "mug");
    assert_eq!(found(&connection, "hood"), ["c", "a", "b"]);
    assert!(!index_pending(&connection).unwrap());
    assert_eq!(found(&connection, "hood"), ["c", "a", "b"]);
    let rows = |table: &str| -> u64 { connection.one(&format!("SELECT count(*) FROM {table}"), params![]).unwrap() };
    assert_eq!(["search_pending", "search_record", "search_word"].map(rows), [0, 4, 4]);
}

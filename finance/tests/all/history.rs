//! Tests that reports on one month, and on open items, do not read the other years of the books.

use std::path::Path;

use rusqlite::Connection;
use stockmesh_finance::metrics::{BY_NODE, DEFINITIONS, Question, definition, figures};
use stockmesh_finance::store::{
    Among, Dimension, DocumentFilter, EntryFilter, FILE_NAME, PostingFilter, Reader, Store, open_reader,
};
use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::records::Statement;
use stockmesh_types::{BusinessDate, ChainHash, Currency, LegalEntity};

/// 50,000 orders of 2020. Three entries among them were posted in March 2026, out of the order of their days.
const HISTORY: &str = r#"
    PRAGMA foreign_keys = OFF;
    CREATE TEMP TABLE series AS WITH RECURSIVE up(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM up LIMIT 50000) SELECT n FROM up;
    INSERT INTO feed (id, participant, destination, epoch, seq, hash) VALUES (1, 'node/dc-1', '', 1, 0, zeroblob(32));
    INSERT INTO account VALUES (1, 'uk', 'Income:Sales:Web', 'GBP', 0, 0);
    INSERT INTO entry SELECT n, 'uk', 'GBP', '2020-01-01',
        CASE n WHEN 25000 THEN '2026-03-31' WHEN 25002 THEN '2026-03-15' WHEN 25004 THEN '2026-03-01' ELSE '2020-01-01' END,
        'shipment.revenue/1', 1, n, 0, '', zeroblob(32), '' FROM series;
    INSERT INTO posting SELECT n, 0, 1, -100, 'dc-1', 'MUG-1', 'web', 'o' || n, '', 0 FROM series;
    INSERT INTO archive SELECT n, 1, n, n, zeroblob(32), n, x'' FROM series;
    INSERT INTO sale SELECT 'order:o' || n, '{"settlement": "prepaid"}' FROM series;
    INSERT INTO sale_line SELECT 'order:o' || n, 1, '{}' FROM series;
"#;

/// 500 shipped orders on account with 100 lines each, and 50,000 payouts that are on statements.
const SETTLED: &str = r#"
    CREATE TEMP TABLE series AS WITH RECURSIVE up(n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM up LIMIT 50000) SELECT n FROM up;
    INSERT INTO sale SELECT 'order:o' || n, '{"settlement": "receivable", "customer": "c-1"}' FROM series WHERE n < 500;
    INSERT INTO sale_line SELECT 'order:o' || (n / 100), n % 100, '{"quantity": 3, "shipped": 2, "cancelled": 1}' FROM series;
    INSERT INTO office SELECT 'payout:' || n, 'payout', n, 0, json_object('entity', 'uk', 'bank', 'main', 'currency', 'GBP',
        'payout_id', 'p' || n, 'date', '2020-01-01', 'bank_minor', 100, 'statement_id', iif(n = 7, '', 's-1')) FROM series;
    INSERT INTO office VALUES ('bank:uk:GBP:main', 'bank', 1, 0, '{}');
    INSERT INTO office VALUES ('statement:s-1', 'statement', 1, 0, '{"entity": "uk", "currency": "GBP", "bank": "main", "from_date": "2020-01-01"}');
"#;

/// Fills new books with the history and more, and opens them once again, which adds their sums.
fn fill_history(dir: &Path, more: &str) {
    drop(Store::open(dir, "main").unwrap());
    let file = Connection::open(dir.join(FILE_NAME)).unwrap();
    file.execute_batch(&format!("{HISTORY} {more}")).unwrap();
    let newest = EntryFilter { newest_first: true, ..EntryFilter::default() };
    let last = open_reader(dir).unwrap().entries(0, 1, &newest).unwrap().rows.remove(0);
    let head = (i64::try_from(last.number).unwrap(), last.chain_hash(&ChainHash([0; 32])).0);
    file.execute("UPDATE entry SET hash = ?2 WHERE number = ?1", head).unwrap();
    file.execute("UPDATE meta SET head_number = ?1, head_hash = ?2", head).unwrap();
    drop(Store::open(dir, "main").unwrap());
}

/// KiB that a fresh reader reads for a report.
fn kib_read(dir: &Path, report: &dyn Fn(&Reader)) -> u64 {
    let so_far = || -> u64 {
        let counters = std::fs::read_to_string("/proc/thread-self/io").unwrap();
        counters.lines().find_map(|line| line.strip_prefix("rchar: ")).unwrap().parse().unwrap()
    };
    let (reader, before) = (open_reader(dir).unwrap(), so_far());
    report(&reader);
    (so_far() - before) >> 10
}

#[test]
fn reports_on_a_month_read_little_of_the_other_years() {
    let dir = tempfile::tempdir().unwrap();
    fill_history(dir.path(), "");
    let march = Period::parse("2026-03").unwrap();
    let metrics = kib_read(dir.path(), &|reader| {
        let all: Vec<_> = DEFINITIONS.iter().collect();
        figures(reader, &all, &Question::of_months(march, march, "")).unwrap();
    });
    let margins = kib_read(dir.path(), &|reader| {
        let books = reader.margins("", march.first_day(), march.last_day(), Dimension::Channel).unwrap();
        assert_eq!(books.values().map(|margins| margins["web"].sales_minor).sum::<i64>(), 300);
    });
    let journal = kib_read(dir.path(), &|reader| {
        let page = |after, period| {
            let page =
                reader.entries(after, 2, &EntryFilter { period: Some(period), ..EntryFilter::default() }).unwrap();
            (page.rows.iter().map(|entry| entry.number).collect::<Vec<_>>(), page.more)
        };
        assert_eq!(page(0, march), (vec![25_000, 25_002], true));
        assert_eq!(page(25_002, march), (vec![25_004], false));
        assert_eq!(page(0, march.next()), (vec![], false));
        assert_eq!(page(7, Period::parse("2020-01").unwrap()), (vec![8, 9], true));
    });
    let on_order = kib_read(dir.path(), &|reader| assert_eq!(reader.on_order("").unwrap(), []));
    let read = format!("KiB read: metrics {metrics}, margins {margins}, journal {journal}, on order {on_order}");
    println!("{read}");
    assert!([metrics, margins, journal, on_order].iter().all(|kib| *kib < 300), "{read}");
}

#[test]
fn figures_of_sites_read_no_entries_of_their_days() {
    let dir = tempfile::tempdir().unwrap();
    fill_history(dir.path(), "");
    let january = Period::parse("2020-01").unwrap();
    let read = kib_read(dir.path(), &|reader| {
        let question = Question { node: "dc-1".into(), ..Question::of_months(january, january, "") };
        let by_node: Vec<_> = BY_NODE.iter().map(|(id, _)| definition(id).unwrap()).collect();
        assert_eq!(figures(reader, &by_node, &question).unwrap()[0].1[0].numerator, 4_999_700);
        assert_eq!(reader.orders_shipped("", &question.steps()).unwrap().into_values().sum::<i64>(), 49_997);
    });
    assert!(read < 300, "{read} KiB read");
}

#[test]
fn a_filtered_journal_jumps_to_its_entries_or_says_where_to_resume() {
    // 20,000 later orders follow the history. One entry among them is backdated, and is the only one of its item, channel and account.
    const LATER: &str = "
        INSERT INTO account VALUES (2, 'uk', 'Income:Sales:Web:Gifts', 'GBP', 0, 0);
        INSERT INTO entry SELECT 50000 + n, 'uk', 'GBP', '2020-01-01', iif(n = 19000, '2026-03-02', '2026-04-01'),
            'shipment.revenue/1', 1, 50000 + n, 0, '', zeroblob(32), '' FROM series WHERE n <= 20000;
        INSERT INTO posting SELECT 50000 + n, 0, iif(n = 19000, 2, 1), -100, 'dc-1', iif(n = 19000, 'RARE', 'MUG-1'),
            iif(n = 19000, 'fair', 'web'), '', '', 0 FROM series WHERE n <= 20000;";
    let dir = tempfile::tempdir().unwrap();
    drop(Store::open(dir.path(), "main").unwrap());
    Connection::open(dir.path().join(FILE_NAME)).unwrap().execute_batch(&format!("{HISTORY} {LATER}")).unwrap();
    let page = |reader: &Reader, after: u64, wanted: &EntryFilter<'_>| {
        let page = reader.journal(after, 3, wanted).unwrap();
        (page.entries.iter().map(|entry| entry.number).collect::<Vec<_>>(), page.resume_after)
    };
    let (any, sales) = (PostingFilter::default(), "Income:Sales:Web");
    let (march, always) = (Period::parse("2026-03").ok(), None);
    for (postings, period, expected) in [
        (PostingFilter { item: Some("RARE"), ..any }, always, (vec![69_000], None)),
        (PostingFilter { account: "Income:Sales:Web:Gifts", ..any }, always, (vec![69_000], None)),
        (PostingFilter { account: "Income:Sales:We", ..any }, always, (vec![], None)),
        (PostingFilter { account: sales, ..any }, march, (vec![69_000, 25_004, 25_002], Some(25_002))),
        (
            PostingFilter { account: sales, without_sub_accounts: true, ..any },
            march,
            (vec![25_004, 25_002, 25_000], None),
        ),
    ] {
        let wanted = EntryFilter { postings, period, newest_first: true, ..EntryFilter::default() };
        let read = kib_read(dir.path(), &|reader| assert_eq!(page(reader, 0, &wanted), expected));
        // The window behind the backdated entry is read, and not the 40,000 entries beyond it.
        assert!(read < 1_500, "{postings:?}: {read} KiB read");
    }
    let reader = open_reader(dir.path()).unwrap();
    let of_fair = EntryFilter { postings: PostingFilter { channel: Some("fair"), ..any }, ..EntryFilter::default() };
    let (found, resume_after) = page(&reader, 0, &of_fair);
    assert!(found.is_empty(), "channels have no index");
    assert_eq!(page(&reader, resume_after.unwrap(), &of_fair), (vec![69_000], None));
}

#[test]
fn a_translation_reads_no_entries() {
    let dir = tempfile::tempdir().unwrap();
    let equity = "INSERT INTO account VALUES (2, 'uk', 'Equity:OpeningBalances', 'GBP', 0, 0), (3, 'uk', 'Equity:OpeningBalances', 'EUR', 0, 0);
        INSERT INTO account_period VALUES (2, '2026-03', 0, 7), (3, '2026-03', 0, 0);
        INSERT INTO posting VALUES (25000, 1, 2, -5, '', '', '', '', '', 0), (25004, 1, 2, -2, '', '', '', '', '', 0);";
    fill_history(dir.path(), equity);
    let read = kib_read(dir.path(), &|reader| {
        let moves = reader.dated_moves(Period::parse("2026-03").unwrap()).unwrap();
        let moves: Vec<_> = moves.iter().map(|one| format!("{} {}", one.date, one.amount_minor)).collect();
        assert_eq!(moves, ["2026-03-01 -2", "2026-03-31 -5"]);
    });
    assert!(read < 300, "{read} KiB read");
}

/// Lists decode a record only if it is among those asked for. So the others need no more fields than SQL reads.
#[test]
fn lists_reach_their_records_past_thousands_of_others() {
    const OTHERS: &str = r#"
        CREATE TEMP TABLE series AS WITH RECURSIVE up(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM up LIMIT 50000) SELECT n FROM up;
        INSERT INTO office SELECT 'bill:' || n, 'bill', n, 0, json_object('order_id', 'o' || n, 'customer', 'c-1', 'date', '2020-01-01') FROM series;
        INSERT INTO office SELECT 'invoice:' || n, 'invoice', n, 1, '{"state": "payable"}' FROM series;
        INSERT INTO office SELECT kind || ':new', kind, 50001, 1,
            '{"kind": "series", "entity": "uk", "last": 1, "state": "blocked", "order_id": "new", "customer": "c-2", "date": "2026-03-01"}'
            FROM (SELECT 'bill' AS kind UNION SELECT 'invoice');
    "#;
    let dir = tempfile::tempdir().unwrap();
    drop(Store::open(dir.path(), "main").unwrap());
    Connection::open(dir.path().join(FILE_NAME)).unwrap().execute_batch(OTHERS).unwrap();
    let positions = |reader: &Reader, kind: &str, among: &Among| -> Vec<u64> {
        reader.office_list(kind, &(0, String::new()), 9, among).unwrap().rows.iter().map(|row| row.seq).collect()
    };
    let since = |day| Among::BillsSince(BusinessDate::parse(day).unwrap());
    for (among, expected) in [
        (Among::BillsOfOrder("new".into()), &[50_001][..]),
        (Among::BillsOfCustomer("c-2".into()), &[50_001]),
        (since("2026-03-01"), &[50_001]),
        (since("2026-03-02"), &[]),
    ] {
        let read = kib_read(dir.path(), &|reader| assert_eq!(positions(reader, "bill", &among), expected));
        assert!(read < 300, "{among:?}: {read} KiB read");
    }
    let blocked = Among::from(DocumentFilter { state: "blocked", ..DocumentFilter::default() });
    let read = kib_read(dir.path(), &|reader| assert_eq!(positions(reader, "invoice", &blocked), [50_001]));
    assert!(read < 300, "blocked: {read} KiB read");
}

#[test]
fn metrics_of_sites_read_no_orders() {
    let dir = tempfile::tempdir().unwrap();
    drop(Store::open(dir.path(), "main").unwrap());
    let unreadable = "INSERT INTO feed (id, participant, destination, epoch, seq, hash) VALUES (1, 'coordinator/1', '', 1, 0, zeroblob(32));
        INSERT INTO archive VALUES (1, 1, 1, 1, zeroblob(32), 4000000000000, x'ff');";
    Connection::open(dir.path().join(FILE_NAME)).unwrap().execute_batch(unreadable).unwrap();
    let (reader, march) = (open_reader(dir.path()).unwrap(), Period::parse("2026-03").unwrap());
    for (id, reads_orders) in [("items-not-found", false), ("return-processing-time", false), ("fill-rate", true)] {
        let wanted: Vec<_> = DEFINITIONS.iter().filter(|one| one.id == id).collect();
        assert_eq!(figures(&reader, &wanted, &Question::of_months(march, march, "")).is_err(), reads_orders, "{id}");
    }
}

#[test]
fn open_items_are_found_without_reading_the_settled_ones() {
    let dir = tempfile::tempdir().unwrap();
    drop(Store::open(dir.path(), "main").unwrap());
    Connection::open(dir.path().join(FILE_NAME)).unwrap().execute_batch(SETTLED).unwrap();
    let january = Period::parse("2020-01").unwrap();
    let day = january.last_day();
    let of_one = kib_read(dir.path(), &|reader| assert_eq!(reader.on_order("c-1").unwrap(), []));
    let of_all = kib_read(dir.path(), &|reader| assert_eq!(reader.on_order("").unwrap(), []));
    let unbanked = kib_read(dir.path(), &|reader| {
        let found: Vec<String> = reader.unbanked("uk", day).unwrap().into_iter().map(|item| item.what).collect();
        assert_eq!(found, ["NOT_ON_STATEMENT: payout p7 of 2020-01-01"]);
    });
    let statement = Statement {
        opening_booked_minor: 0,
        account_number: String::new(),
        withdrawal: None,
        seq: 1,
        statement_id: "s-2".into(),
        bank: "main".into(),
        entity: LegalEntity::new("uk").unwrap(),
        currency: Currency::new("GBP").unwrap(),
        from_date: january.first_day(),
        to_date: day,
        opening_minor: 0,
        closing_minor: 0,
        lines: Vec::new(),
        received_by: String::new(),
        received_time_ms: 0,
        exceptions: Vec::new(),
    };
    let near = kib_read(dir.path(), &|reader| {
        let found: Vec<String> = reader.unbanked_near(&statement).unwrap().into_iter().map(|one| one.id).collect();
        assert_eq!(found, ["p7"]);
    });
    let read = format!("KiB read: on order {of_one} and {of_all}, unbanked {unbanked} and {near}");
    println!("{read}");
    assert!([of_one, of_all, unbanked, near].iter().all(|kib| *kib < 300), "{read}");
}

//! Measures the writer's throughput from feeds to the database file, in facts and postings per second. The baseline is raw inserts of the same rows
//! in the same run. Also times the booking of receipts, sales and late costs for an item with many open receipts.
//!
//! `cargo test --release -p stockmesh-finance --test all throughput:: -- --ignored --nocapture`

use std::path::Path;
use std::time::Instant;

use rusqlite::{Connection, params};
use stockmesh_finance::fold::fold;
use stockmesh_finance::store::{FILE_NAME, open_reader, verify};
use stockmesh_finance_core::settings::{ItemClass, Valuation};
use stockmesh_finance_core::{Offered, Settings};
use stockmesh_proto::common::v1::{PaymentTerms, Tender};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{FeedEntry, LandedCost, LandedCostBasis, LandedReceipt, SupplierInvoiceLine};
use stockmesh_types::FeedId;

use crate::common;
use crate::common::{
    Chains, Desk, Feeds, Ledger, invoiced, received, received_invoice, registered, released_invoice, shipped, sold,
    start_beside, vat_price,
};

const ORDERS: usize = 20_000;
const ITEMS: usize = 2_000;
const BATCH: usize = 1_000;

/// Receipts of one item that are still in stock, as after years of small deliveries.
const OPEN: usize = 46_000;
/// Lines of each receipt that is measured.
const LINES: usize = 200;
/// Receipts that are measured on either side.
const ROUNDS: usize = 9;

/// Two-line prepaid orders, each shipped by one node, and as many counter sales.
fn history() -> Vec<(FeedId, Vec<FeedEntry>)> {
    let (mut feeds, mut chains) = (Feeds::default(), Chains::default());
    let mut entries = Vec::new();
    let item = |n: usize| format!("I{}", n * 7_919 % ITEMS);
    let mut send = |participant: &str, fact| {
        let entry = chains.append(&feeds.send(participant, fact));
        entries.push(entry);
    };
    send("coordinator/1", registered("dc-1", "uk"));
    send("coordinator/1", registered("st-1", "uk"));
    for n in 0..ITEMS {
        send("node/dc-1", received(&format!("R{n}"), &format!("I{n}"), 1_000, 123_456));
        send("node/st-1", received(&format!("R{n}"), &format!("I{n}"), 1_000, 123_456));
    }
    for n in 0..ORDERS {
        let (a, b) = (item(n), item(n + 1));
        let lines = [(a.as_str(), 2, vat_price(1_999, 100, 0)), (b.as_str(), 1, vat_price(499, 0, 0))];
        let id = format!("O{n}");
        send("coordinator/1", common::ordered(&id, PaymentTerms::Prepaid, &lines));
        send("node/dc-1", shipped(&format!("S{n}"), &id, &[(1, &a, 2), (2, &b, 1)]));
        send("node/st-1", sold(&format!("C{n}"), Tender::Card, &[(&a, 1, vat_price(999, 0, 0))]));
    }
    let mut batches: Vec<(FeedId, Vec<FeedEntry>)> = Vec::new();
    for feed in chains.heads().keys() {
        let own: Vec<_> = entries.iter().filter(|(of, _)| of == feed).map(|(_, entry)| entry.clone()).collect();
        batches.extend(own.chunks(BATCH).map(|chunk| (feed.clone(), chunk.to_vec())));
    }
    // Feeds take turns, as links do.
    let mut turns: Vec<_> = Vec::new();
    for n in 0.. {
        let before = turns.len();
        for feed in chains.heads().keys() {
            turns.extend(batches.iter().filter(|(of, _)| of == feed).nth(n).cloned());
        }
        if turns.len() == before {
            return turns;
        }
    }
    turns
}

/// The same entries and postings, inserted in batches without any logic.
fn raw_inserts(books: &std::path::Path, to: &std::path::Path) -> f64 {
    let source = Connection::open(books).unwrap();
    let mut statement = source.prepare("SELECT number, entity, currency, effective_date, posting_date, rule, feed, source_seq, part, description, hash FROM entry").unwrap();
    let entries: Vec<_> = statement
        .query_map([], |row| {
            Ok((
                (row.get::<_, i64>(0)?, row.get::<_, String>(1)?, row.get::<_, String>(2)?, row.get::<_, String>(3)?),
                (row.get::<_, String>(4)?, row.get::<_, String>(5)?, row.get::<_, i64>(6)?, row.get::<_, i64>(7)?),
                (row.get::<_, i64>(8)?, row.get::<_, String>(9)?, row.get::<_, Vec<u8>>(10)?),
            ))
        })
        .unwrap()
        .map(Result::unwrap)
        .collect();
    let mut statement = source.prepare("SELECT entry, line, account, amount_minor, node, item, channel, order_id, jurisdiction, tax_rate_ppm FROM posting ORDER BY entry, line").unwrap();
    let postings: Vec<_> = statement
        .query_map([], |row| {
            Ok((
                (row.get::<_, i64>(0)?, row.get::<_, i64>(1)?, row.get::<_, i64>(2)?, row.get::<_, i64>(3)?),
                (row.get::<_, String>(4)?, row.get::<_, String>(5)?, row.get::<_, String>(6)?),
                (row.get::<_, String>(7)?, row.get::<_, String>(8)?, row.get::<_, i64>(9)?),
            ))
        })
        .unwrap()
        .map(Result::unwrap)
        .collect();
    let file = Connection::open(to).unwrap();
    file.pragma_update(None, "journal_mode", "WAL").unwrap();
    file.pragma_update(None, "synchronous", "FULL").unwrap();
    file.pragma_update(None, "wal_autocheckpoint", 8_192).unwrap();
    file.execute_batch(include_str!("../../src/store/schema.sql")).unwrap();
    file.pragma_update(None, "foreign_keys", "OFF").unwrap();
    let begun = Instant::now();
    let mut next = postings.iter().peekable();
    for batch in entries.chunks(BATCH) {
        file.execute_batch("BEGIN").unwrap();
        for ((number, entity, currency, effective), (posted, rule, feed, seq), (part, description, hash)) in batch {
            file.prepare_cached("INSERT INTO entry VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, '')")
                .unwrap()
                .execute(params![number, entity, currency, effective, posted, rule, feed, seq, part, description, hash])
                .unwrap();
            while let Some(((_, line, account, amount), (node, item, channel), (order, jurisdiction, rate))) =
                next.next_if(|posting| posting.0.0 == *number)
            {
                file.prepare_cached("INSERT INTO posting VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10)")
                    .unwrap()
                    .execute(params![number, line, account, amount, node, item, channel, order, jurisdiction, rate])
                    .unwrap();
            }
        }
        file.execute_batch("COMMIT").unwrap();
    }
    begun.elapsed().as_secs_f64()
}

/// Seconds that the writer takes for everything.
fn seconds_for(turns: &[(FeedId, Vec<FeedEntry>)], books: &Path, arrivals: Option<&Path>) -> f64 {
    let (handle, writer) = start_beside(books, Settings::default(), arrivals);
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).build().unwrap();
    let turns = turns.to_vec();
    let begun = Instant::now();
    runtime.block_on(async {
        for (feed, entries) in turns {
            handle.apply(feed, entries).await.unwrap();
        }
    });
    let seconds = begun.elapsed().as_secs_f64();
    drop(handle);
    writer.join().unwrap();
    seconds
}

#[test]
#[ignore = "a measurement: run it in release"]
fn facts_and_postings_a_second() {
    let dir = tempfile::tempdir().unwrap();
    let turns = history();
    let facts: usize = turns.iter().map(|(_, entries)| entries.len()).sum();
    let seconds = seconds_for(&turns, dir.path(), None);
    // In turns, so that what else the machine does falls on both.
    let mut beside = Vec::new();
    for _ in 0..3 {
        let (books, second) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let without = seconds_for(&turns, books.path(), None);
        let books = tempfile::tempdir().unwrap();
        beside.push((without, seconds_for(&turns, books.path(), Some(second.path()))));
    }
    for (without, with) in beside {
        println!(
            "{without:.2} s with one disk, {with:.2} s with a second place of arrivals: ratio {:.2}",
            with / without
        );
    }
    let reader = open_reader(dir.path()).unwrap();
    let result = verify(&reader, |_| {}).unwrap();
    assert_eq!((result.findings.len(), result.suspense), (0, 0));
    let begun = Instant::now();
    let again = fold(&reader, dir.path(), |_, _| {}).unwrap();
    assert_eq!((again.findings.len(), again.facts), (0, facts as u64));
    println!(
        "recomputed from {} bytes of raw feeds in {:.2} s; the file has {} bytes",
        reader.archived_bytes().unwrap(),
        begun.elapsed().as_secs_f64(),
        std::fs::metadata(dir.path().join(FILE_NAME)).unwrap().len()
    );
    let raw = raw_inserts(&dir.path().join(FILE_NAME), &dir.path().join("raw.sqlite"));
    let rate = |count: u64, seconds: f64| count as f64 / seconds;
    println!(
        "{facts} facts, {} entries, {} postings in {seconds:.2} s: {:.0} facts/s, {:.0} postings/s; raw inserts of the \
         same rows {:.0} postings/s: ratio {:.2}",
        result.entries,
        result.postings,
        rate(facts as u64, seconds),
        rate(result.postings, seconds),
        rate(result.postings, raw),
        raw / seconds
    );
}

/// A receipt of many lines of one item.
fn large(id: &str, item: &str) -> Fact {
    let Fact::StockReceived(mut fact) = received(id, item, 1, 100) else { unreachable!("a receipt") };
    fact.lines = vec![fact.lines[0].clone(); LINES];
    Fact::StockReceived(fact)
}

/// A bill of freight for receipts, a line for each.
fn freight(id: &str, receipts: impl Iterator<Item = String>) -> Document {
    let line = |receipt_id| SupplierInvoiceLine {
        net_minor: 10,
        landed_cost: Some(LandedCost {
            basis: LandedCostBasis::Quantity.into(),
            receipts: vec![LandedReceipt { node: "dc-1".into(), receipt_id }],
            ..LandedCost::default()
        }),
        ..SupplierInvoiceLine::default()
    };
    received_invoice(invoiced(id, receipts.map(line).collect()))
}

fn median(mut seconds: Vec<f64>) -> f64 {
    seconds.sort_by(f64::total_cmp);
    seconds[seconds.len() / 2]
}

/// Prints the cost per line of receipts, sales and bills: for an item with many open receipts, and for an item with at most one.
fn told(valuation: Valuation, what: &str, beside: Vec<f64>, alone: Vec<f64>) {
    let (beside, alone) = (median(beside), median(alone));
    let line = |seconds: f64| 1e6 * seconds / LINES as f64;
    println!(
        "{valuation:?}, {what}: {:.1} µs a line beside {OPEN} open receipts, {:.1} µs alone: ratio {:.2}",
        line(beside),
        line(alone),
        beside / alone
    );
}

fn valued(valuation: Valuation) -> Settings {
    let class = ItemClass { valuation, items: vec!["*".into()] };
    Settings { item_classes: [("all".to_owned(), class)].into(), ..Settings::default() }
}

/// Measures the in-memory books alone.
fn in_memory(valuation: Valuation) {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    ledger.books.keep_by(valued(valuation));
    for n in 0..OPEN {
        let sent = ledger.feeds.send("node/dc-1", received(&format!("R{n}"), "OLD", 1, 100));
        ledger.post(&sent);
    }
    ledger.write();
    let (mut beside, mut alone) = (Vec::new(), Vec::new());
    for n in 0..ROUNDS {
        for (item, seconds) in [("OLD".to_owned(), &mut beside), (format!("NEW{n}"), &mut alone)] {
            let sent = ledger.feeds.send("node/dc-1", large(&format!("M{n}-{item}"), &item));
            let begun = Instant::now();
            ledger.post(&sent);
            seconds.push(begun.elapsed().as_secs_f64());
            ledger.write();
        }
    }
    told(valuation, "receipts in the books alone", beside, alone);
    let (mut beside, mut alone) = (Vec::new(), Vec::new());
    for n in 0..ROUNDS {
        // Receipts from the middle of the old ones, and receipts of items that have no other.
        let names = (0..LINES).map(|line| format!("N{n}-{line}"));
        for name in names.clone() {
            ledger.send("node/dc-1", received(&name, &name, 1, 100));
        }
        let old = (0..LINES).map(|line| format!("R{}", OPEN / 2 + n * LINES + line));
        for (bill, seconds) in
            [(freight(&format!("OLD{n}"), old), &mut beside), (freight(&format!("NEW{n}"), names), &mut alone)]
        {
            let Document::SupplierInvoiceReceived(invoice) = &bill else { unreachable!("a bill") };
            let id = invoice.invoice_id.clone();
            let begun = Instant::now();
            assert_eq!(desk.offer(&mut ledger, "ann", bill), Ok(Offered::Taken));
            assert_eq!(desk.offer(&mut ledger, "bob", released_invoice(&id)), Ok(Offered::Taken));
            seconds.push(begun.elapsed().as_secs_f64());
            ledger.write();
        }
    }
    told(valuation, "late costs in the books alone", beside, alone);
}

fn with_file(valuation: Valuation) {
    let dir = tempfile::tempdir().unwrap();
    let (handle, writer) = start_beside(dir.path(), valued(valuation), None);
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    let (mut feeds, mut chains) = (Feeds::default(), Chains::default());
    let mut apply = |participant: &str, facts: Vec<Fact>| {
        let entries: Vec<_> = facts.into_iter().map(|fact| chains.append(&feeds.send(participant, fact))).collect();
        let feed = entries[0].0.clone();
        let begun = Instant::now();
        runtime.block_on(handle.apply(feed, entries.into_iter().map(|(_, entry)| entry).collect())).unwrap();
        begun.elapsed().as_secs_f64()
    };
    apply("coordinator/1", vec![registered("dc-1", "uk")]);
    let old: Vec<_> = (0..OPEN).map(|n| received(&format!("R{n}"), "OLD", 1, 100)).collect();
    for some in old.chunks(4_000) {
        apply("node/dc-1", some.to_vec());
    }
    let (mut beside, mut alone) = (Vec::new(), Vec::new());
    for n in 0..ROUNDS {
        beside.push(apply("node/dc-1", vec![large(&format!("M{n}"), "OLD")]));
        alone.push(apply("node/dc-1", vec![large(&format!("N{n}"), &format!("NEW{n}"))]));
    }
    told(valuation, "receipts with their file", beside, alone);
    let (mut beside, mut alone) = (Vec::new(), Vec::new());
    for n in 0..ROUNDS {
        for (item, seconds) in [("OLD".to_owned(), &mut beside), (format!("NEW{n}"), &mut alone)] {
            let lines = vec![(item.as_str(), 1, vat_price(200, 0, 0)); LINES];
            seconds.push(apply("node/dc-1", vec![sold(&format!("C{n}-{item}"), Tender::Cash, &lines)]));
        }
    }
    told(valuation, "sales with their file", beside, alone);
    drop(handle);
    writer.join().unwrap();
}

#[test]
#[ignore = "a measurement: run it in release"]
fn a_receipt_beside_many_open_ones() {
    for valuation in [Valuation::Fifo, Valuation::WeightedAverage] {
        in_memory(valuation);
        with_file(valuation);
    }
}

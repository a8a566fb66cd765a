//! Tests the month-end close on a real books file: a checklist that names each fault with its amount, a trial balance that stays fixed, late facts,
//! and reopening.

use crate::common;

use std::path::Path;

use common::facts::{
    Feeds, Sent, approved, approved_payment, goods, invoiced, key, payment, prepared, received, received_invoice,
    registered, released_invoice, request_id, shipped, sold, vat_price,
};
use common::{Chains, start, start_with};
use stockmesh_finance::checklist::checklist;
use stockmesh_finance::fold::fold;
use stockmesh_finance::store::{EntryFilter, open_reader, verify};
use stockmesh_finance::writer::{Handed, WriterHandle};
use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::records::{CloseState, CloseVersion, OfficeRecord, close_version_key};
use stockmesh_finance_core::{Entry, Settings};
use stockmesh_proto::common::v1::{StockKey, Tender};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    CloseItemWaived, CloseOutcome, PeriodReopenProposed, PeriodReopened, PeriodSoftClosed, SupplierInvoiceLine,
};
use stockmesh_types::{BusinessDate, LegalEntity, LogTime, Principal, PrincipalKind, Reason};

/// Books kept by a writer, with helpers to operate them.
struct Office<'a> {
    dir: &'a Path,
    handle: WriterHandle,
    runtime: tokio::runtime::Runtime,
    chains: Chains,
    feeds: Feeds,
    requests: u64,
}

impl<'a> Office<'a> {
    fn new(dir: &'a Path, handle: WriterHandle) -> Self {
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        Self { dir, handle, runtime, chains: Chains::default(), feeds: Feeds::default(), requests: 0 }
    }

    fn post(&mut self, mut sent: Sent, business_date: &str) {
        sent.body.business_date = business_date.into();
        let (feed, entry) = self.chains.append(&sent);
        self.runtime.block_on(self.handle.apply(feed, vec![entry])).unwrap();
    }

    fn send(&mut self, participant: &str, fact: stockmesh_proto::feed::v1::entry_body::Fact, business_date: &str) {
        let sent = self.feeds.send(participant, fact);
        self.post(sent, business_date);
    }

    fn hand(&mut self, person: &str, document: Document) -> Result<(), Reason> {
        self.requests += 1;
        let handed = Handed {
            authority: stockmesh_proto::feed::v1::ApprovalAuthority::Unspecified,
            request_id: request_id(self.requests),
            principal: user(person),
            document,
        };
        self.runtime.block_on(self.handle.hand_in(handed)).map_err(|reject| reject.reason)
    }

    fn hard_close(&mut self, person: &str, month: &str) -> Result<(), Reason> {
        self.requests += 1;
        let (entity, period) = (LegalEntity::new("uk").unwrap(), Period::parse(month).unwrap());
        let closing = self.handle.hard_close(request_id(self.requests), user(person), entity, period);
        self.runtime.block_on(closing).map_err(|reject| reject.reason)
    }

    /// Items that do not pass, with their details.
    fn failing(&self, month: &str) -> Vec<(String, Vec<String>)> {
        let (entity, period) = (LegalEntity::new("uk").unwrap(), Period::parse(month).unwrap());
        let reader = open_reader(self.dir).unwrap();
        let found = reader.snapshot(|reader| checklist(reader, &entity, period)).unwrap();
        let fail = found.draft.items.into_iter().filter(|item| item.outcome() == CloseOutcome::Fail);
        fail.map(|item| (item.item, item.details)).collect()
    }

    fn state(&self, month: &str) -> CloseState {
        let (entity, period) = (LegalEntity::new("uk").unwrap(), Period::parse(month).unwrap());
        checklist(&open_reader(self.dir).unwrap(), &entity, period).unwrap().state
    }

    /// The month to close next, as people see it on a day.
    fn next(&self, today: &str) -> String {
        let (reader, uk) = (open_reader(self.dir).unwrap(), LegalEntity::new("uk").unwrap());
        reader.month_to_close(&uk, BusinessDate::parse(today).unwrap()).unwrap().to_string()
    }

    fn version(&self, month: &str, number: u64) -> CloseVersion {
        let key = close_version_key(&LegalEntity::new("uk").unwrap(), Period::parse(month).unwrap(), number);
        match open_reader(self.dir).unwrap().office(&key).unwrap() {
            Some(OfficeRecord::CloseVersion(version)) => version,
            other => panic!("{other:?}"),
        }
    }

    fn last_entries(&self, count: usize) -> Vec<Entry> {
        let entries = open_reader(self.dir).unwrap().entries(0, 10_000, &EntryFilter::default()).unwrap().rows;
        entries[entries.len() - count..].to_vec()
    }
}

fn user(name: &str) -> Principal {
    Principal { kind: PrincipalKind::User, id: name.into() }
}

fn soft(month: &str, still: &[&str]) -> Document {
    Document::PeriodSoftClosed(PeriodSoftClosed {
        entity: "uk".into(),
        period: month.into(),
        still_posting: still.iter().map(|person| (*person).into()).collect(),
    })
}

fn waive(month: &str, item: &str) -> Document {
    Document::CloseItemWaived(CloseItemWaived {
        entity: "uk".into(),
        period: month.into(),
        item: item.into(),
        reason: "the site burnt down".into(),
    })
}

fn propose_reopen(month: &str) -> Document {
    let reason = "a bill was found".into();
    Document::PeriodReopenProposed(PeriodReopenProposed { entity: "uk".into(), period: month.into(), reason })
}

fn reopen(month: &str) -> Document {
    Document::PeriodReopened(PeriodReopened { entity: "uk".into(), period: month.into() })
}

const RENT: [(&str, i64); 2] = [("Expenses:Rent", 120_000), ("Liabilities:Accruals", -120_000)];

fn journal(id: &str, date: &str) -> Document {
    Document::JournalPrepared(prepared(id, date, &RENT))
}

fn balance(version: &CloseVersion, account: &str) -> i64 {
    version.balances.iter().find(|one| one.account == account).map_or(0, |one| one.balance_minor)
}

/// Sold consignment goods are billed in time, or block the close.
#[test]
fn a_close_names_consigned_goods_that_nobody_billed() {
    let dir = tempfile::tempdir().unwrap();
    let settings = Settings { consignors: ["ACME".to_owned()].into(), ..Settings::default() };
    let (handle, writer) = start_with(dir.path(), settings);
    let mut office = Office::new(dir.path(), handle);
    let theirs = || Some(StockKey { owner: "ACME".into(), ..key("A").unwrap() });
    let Fact::StockReceived(mut stock) = received("R1", "A", 10, 1_000) else { unreachable!("a receipt") };
    stock.lines[0].stock_key = theirs();
    let Fact::SoldAtCounter(mut sale) = sold("C1", Tender::Cash, &[("A", 4, vat_price(1_000, 0, 0))]) else {
        unreachable!("a sale")
    };
    sale.lines[0].stock_key = theirs();
    office.send("coordinator/1", registered("dc-1", "uk"), "2026-01-02");
    office.send("node/dc-1", Fact::StockReceived(stock), "2026-01-02");
    office.send("node/dc-1", Fact::SoldAtCounter(sale), "2026-01-02");
    let said = |office: &Office, month: &str| {
        office.failing(month).into_iter().find(|(item, _)| item == "CONSIGNMENT").map(|(_, details)| details)
    };
    assert_eq!(said(&office, "2026-01"), None);
    let details = said(&office, "2026-02").unwrap();
    assert_eq!(details[0], "NOT_INVOICED: 4 units of A of ACME, sold since 2026-01-02");
    assert!(details[1].ends_with("4.00 GBP, as the account says"), "{details:?}");
    let line = SupplierInvoiceLine { stock_key: theirs(), quantity: 4, net_minor: 400, ..Default::default() };
    office.hand("ann", received_invoice(invoiced("I-1", vec![line]))).unwrap();
    assert_eq!(said(&office, "2026-02"), None);
    drop(office);
    writer.join().unwrap();
    assert_eq!(fold(&open_reader(dir.path()).unwrap(), dir.path(), |_, _| {}).unwrap().findings, []);
}

/// A node whose clock is ahead stamps today's shipment with next year. The shipment waits for its order, and blocks this month's close.
#[test]
fn a_close_names_waiting_facts_of_a_clock_that_was_ahead() {
    const YEAR_MS: i64 = 365 * 86_400_000;
    let dir = tempfile::tempdir().unwrap();
    let (handle, writer) = start(dir.path());
    let mut office = Office::new(dir.path(), handle);
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap();
    let now_ms = i64::try_from(now.as_millis()).unwrap();
    let [today, ahead] = [now_ms, now_ms + YEAR_MS].map(|ms| LogTime(ms).date());
    office.send("coordinator/1", registered("dc-1", "uk"), &today.to_string());
    let mut sent = office.feeds.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 1)]));
    sent.body.time_ms = now_ms + YEAR_MS;
    office.post(sent, &ahead.to_string());
    let failing = office.failing(&Period::of(today).to_string());
    let waits = failing.iter().find(|(item, _)| item == "SUSPENSE").map(|(_, details)| details[0].as_str());
    assert!(waits.is_some_and(|text| text.starts_with("ORDER_NOT_KNOWN")), "{failing:?}");
    drop(office);
    writer.join().unwrap();
}

#[test]
fn a_month_is_closed_when_its_checklist_holds_and_opened_again_by_two() {
    let dir = tempfile::tempdir().unwrap();
    let (handle, writer) = start(dir.path());
    let mut office = Office::new(dir.path(), handle);
    let january = "2026-01-20";
    office.send("coordinator/1", registered("dc-1", "uk"), january);
    office.send("coordinator/1", registered("st-1", "uk"), january);
    office.send("node/dc-1", received("R1", "A", 10, 1_000), january);
    office.send("node/dc-1", sold("C1", Tender::Cash, &[("A", 4, vat_price(1_000, 0, 0))]), january);
    // Sold before it was received: at provisional cost, which nobody knows.
    office.send("node/st-1", sold("C2", Tender::Cash, &[("B", 1, vat_price(500, 0, 0))]), january);
    office.hand("ann", received_invoice(invoiced("I-1", vec![goods("A", 10, 1_100)]))).unwrap();
    office.hand("ann", journal("J-1", "2026-01-31")).unwrap();

    for (today, shown) in [("2026-01-25", "2026-01"), ("2026-02-01", "2026-01"), ("2026-06-01", "2026-01")] {
        assert_eq!(office.next(today), shown, "no empty month");
    }
    let failing = office.failing("2026-01");
    let names: Vec<_> = failing.iter().map(|(item, _)| item.as_str()).collect();
    assert_eq!(names, ["CUT_OFF", "UNRECEIVED", "INVOICES", "JOURNALS"], "{failing:#?}");
    let said = |item: &str, words: &[&str]| {
        let details = failing.iter().find(|(name, _)| name == item).map(|(_, details)| details.join("\n")).unwrap();
        assert!(words.iter().all(|word| details.contains(word)), "{item}: {details}");
    };
    said("CUT_OFF", &["node/dc-1 is late", "2026-01-20", "node/st-1 is late", "coordinator/1 is late"]);
    said("UNRECEIVED", &["1 units of B at st-1"]);
    said("INVOICES", &["invoice I-1", "supplier S-1", "PRICE_DIFFERENCE 100", "11.00 GBP"]);
    said("JOURNALS", &["journal J-1", "prepared by ann", "1200.00 GBP"]);

    // The faults are put right; facts of February show that January's are in.
    office.hand("bob", released_invoice("I-1")).unwrap();
    office.hand("bob", approved("J-1")).unwrap();
    office.send("node/st-1", received("R2", "B", 1, 200), "2026-02-01");
    office.send("coordinator/1", registered("dc-2", "ie"), "2026-02-01");
    assert_eq!(office.failing("2026-01").len(), 1);
    assert_eq!(office.hard_close("bob", "2026-01"), Err(Reason::PeriodState));
    office.hand("ann", soft("2026-01", &["cay"])).unwrap();
    assert_eq!(office.hand("ann", soft("2026-01", &[])), Err(Reason::PeriodState));
    // Only those who are named still post into it.
    assert_eq!(office.hand("eve", journal("J-2", "2026-01-31")), Err(Reason::PeriodClosed));
    office.hand("Cay", journal("J-2", "2026-01-31")).unwrap();
    for spelling in ["ann", "Ann"] {
        assert_eq!(office.hard_close(spelling, "2026-01"), Err(Reason::SamePerson));
    }
    assert_eq!(office.hard_close("bob", "2026-01"), Err(Reason::CloseItemFails));
    office.hand("ann", approved("J-2")).unwrap();
    // dc-1 will send nothing more: that is accepted by name.
    office.hand("ann", waive("2026-01", "CUT_OFF")).unwrap();
    office.hard_close("bob", "2026-01").unwrap();
    assert_eq!(office.state("2026-01"), CloseState::Hard);
    assert_eq!(office.next("2026-06-01"), "2026-02");
    let first = office.version("2026-01", 1);
    assert_eq!((first.closed_by.as_str(), balance(&first, "Expenses:Rent")), ("bob", 240_000));
    let waived = first.items.iter().find(|item| item.item == "CUT_OFF").unwrap();
    assert_eq!((waived.waived_by.as_str(), waived.waiver_reason.as_str()), ("ann", "the site burnt down"));
    // February's receipt is not in January's trial balance, though it was posted before the close.
    assert_eq!(balance(&first, "Assets:Inventory:St-1"), 0);
    // 1000 + 100 by the invoice, less 4 of 10; the sold share of the difference is cost.
    assert_eq!((balance(&first, "Assets:Inventory:Dc-1"), balance(&first, "Expenses:CostOfGoodsSold")), (660, 440));
    let heads = open_reader(dir.path()).unwrap().signed_heads(None, 10).unwrap().rows;
    assert_eq!(heads.last().unwrap().head.number, first.ledger_number);
    assert_eq!(heads.last().unwrap().head.hash.to_string(), first.ledger_hash);

    // A late fact of January goes to the first open day, and says so.
    office.send("node/dc-1", received("R3", "A", 1, 100), "2026-01-31");
    let late = &office.last_entries(1)[0];
    assert_eq!(late.posting_date.to_string(), "2026-02-01");
    assert_eq!(late.late_for.map(|day| day.to_string()).as_deref(), Some("2026-01-31"));
    assert_eq!(office.hand("cay", journal("J-3", "2026-01-31")), Err(Reason::PeriodClosed));
    assert_eq!(office.hand("ann", soft("2026-01", &[])), Err(Reason::PeriodState));
    assert_eq!(office.hand("ann", soft("2025-12", &[])), Err(Reason::PeriodClosed));
    office.hand("ann", soft("2026-03", &[])).unwrap();
    assert_eq!(office.hard_close("bob", "2026-03"), Err(Reason::PeriodState));

    // Opening again takes two people; the next version shows the differences, the first one stays.
    assert_eq!(office.hand("bob", reopen("2026-01")), Err(Reason::NotProposed));
    office.hand("ann", propose_reopen("2026-01")).unwrap();
    for spelling in ["ann", "ANN"] {
        assert_eq!(office.hand(spelling, reopen("2026-01")), Err(Reason::SamePerson));
    }
    office.hand("bob", reopen("2026-01")).unwrap();
    office.hand("ann", journal("J-3", "2026-01-31")).unwrap();
    office.hand("bob", approved("J-3")).unwrap();
    office.hand("bob", soft("2026-01", &[])).unwrap();
    office.hand("bob", waive("2026-01", "CUT_OFF")).unwrap();
    office.hard_close("ann", "2026-01").unwrap();
    let second = office.version("2026-01", 2);
    assert_eq!((balance(&second, "Expenses:Rent"), balance(&second, "Expenses:CostOfGoodsSold")), (360_000, 440));
    assert_eq!(office.version("2026-01", 1), first);

    // A payment in February, and the books are those that the raw feeds give.
    let mut paying = payment("P-1", &[("I-1", 0)]);
    if let Document::SupplierPaymentPrepared(payment) = &mut paying {
        payment.date = "2026-02-02".into();
    }
    office.hand("ann", paying).unwrap();
    office.hand("bob", approved_payment("P-1")).unwrap();
    drop(office);
    writer.join().unwrap();
    let reader = open_reader(dir.path()).unwrap();
    assert_eq!(verify(&reader, |_| {}).unwrap().findings, []);
    let again = fold(&reader, dir.path(), |_, _| {}).unwrap();
    assert_eq!((again.findings.as_slice(), again.impossible.as_str()), (&[][..], ""));
}

#[test]
fn sales_of_the_tax_report_must_equal_the_income_statement() {
    // An earlier release recorded no differences, so its months can't be held to them.
    for (practice, is_held) in [(Settings::default().practice, true), (11, false)] {
        let dir = tempfile::tempdir().unwrap();
        let (handle, writer) = start_with(dir.path(), Settings { practice, ..Settings::default() });
        let mut office = Office::new(dir.path(), handle);
        office.send("coordinator/1", registered("st-1", "uk"), "2026-01-02");
        office.send("node/st-1", sold("C1", Tender::Cash, &[("A", 1, vat_price(1_000, 100, 0))]), "2026-01-05");
        let accrued = prepared("J-1", "2026-01-31", &[("Assets:Bank:Main", 70), ("Income:Sales:Web", -70)]);
        office.hand("ann", Document::JournalPrepared(accrued)).unwrap();
        office.hand("bob", approved("J-1")).unwrap();
        let failing = |office: &Office<'_>| office.failing("2026-01").into_iter().find(|(item, _)| item == "TAX_SALES");
        assert_eq!(failing(&office), None);
        let file = rusqlite::Connection::open(dir.path().join(stockmesh_finance::store::FILE_NAME)).unwrap();
        file.execute("UPDATE tax_period SET base_minor = base_minor + 1 WHERE kind = 'supplies'", []).unwrap();
        let expected = [
            "the tax report differs from the income statement by 0.01 GBP",
            "sales less returns in the tax report: 9.01 GBP; net revenue in the income statement: 9.70 GBP",
            "revenue outside the tax report (estimates, points, journals): 0.70 GBP",
        ];
        assert_eq!(failing(&office).map(|(_, details)| details), is_held.then(|| expected.map(String::from).to_vec()));
        drop(office);
        writer.join().unwrap();
    }
}

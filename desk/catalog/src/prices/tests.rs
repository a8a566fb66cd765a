//! Tests of the price list against its tables: changes, second-person approval, order holds and sites.

use crate::CAPABILITIES;
use kit::jobs::{Job, Next};
use kit::store::{Connection, Stop, Store, take_entries};
use kit::testing::rebuild;
use stockmesh_proto::common::v1::{HoldReason, LinePrice, Order, OrderHold, OrderLine, StockKey};
use stockmesh_proto::desk::v1 as wire;
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{EntryBody, OrderHeld, OrderHoldLifted, OrderPlaced};
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Backoff, BusinessDate, FeedId, NodeId, Principal, Reason};
use tempfile::TempDir;

use super::change::{decide, outdated_item, take};
use super::holds::{Told, checks, finish, note_of};
use super::{sites, tables};

struct Shop {
    dir: TempDir,
    store: Option<Store>,
    head: Head,
}

fn day(text: &str) -> BusinessDate {
    BusinessDate::parse(text).unwrap()
}

fn person(name: &str) -> Principal {
    Principal::parse(&format!("user/{name}")).unwrap()
}

fn price(item: &str, channel: &str, each_minor: i64) -> wire::Price {
    wire::Price {
        item: item.into(),
        channel: channel.into(),
        currency_code: "GBP".into(),
        taxes_inside: true,
        steps: vec![wire::PriceStep { from_quantity: 1, each_minor }],
        ..wire::Price::default()
    }
}

fn refused<T: std::fmt::Debug>(outcome: Result<T, Stop>) -> Reason {
    match outcome {
        Err(Stop::Reject(reject)) => reject.reason,
        other => panic!("{other:?}"),
    }
}

impl Shop {
    fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        Self { store: Some(Store::open(dir.path(), "main", CAPABILITIES).unwrap()), dir, head: Head::START }
    }

    fn connection(&self) -> &Connection {
        self.store.as_ref().unwrap().connection()
    }

    fn request(prices: Vec<wire::Price>) -> wire::ChangePricesRequest {
        let (request_id, reason) = (new_request_id(), "new season".to_owned());
        wire::ChangePricesRequest { request_id, reason, prices, ..wire::ChangePricesRequest::default() }
    }

    /// Changes the list on a day; a change above 20 % waits.
    fn change(&self, request: &wire::ChangePricesRequest, by: &str, on: &str) -> Result<wire::PriceChange, Stop> {
        let (wanted, faults) = stockmesh_desk_core::prices::Wanted::read(request, day(on));
        assert!(faults.is_empty(), "{faults:?}");
        take(self.connection(), request, &wanted, &person(by), Some(200_000), None)
    }

    fn price_on(&self, on: &str) -> Option<i64> {
        let list = tables::list_of(self.connection(), ["MUG"]).unwrap();
        let found = stockmesh_desk_core::prices::counting(&list, "MUG", Some("web"), "GBP", day(on));
        found.first().map(|listed| listed.price.as_ref().unwrap().steps[0].each_minor)
    }

    fn tell(&mut self, fact: Fact) {
        let feed = FeedId { participant: "coordinator/1".into(), destination: "desk/main".into(), epoch: 1 };
        let entry = self.head.append(&feed, &EntryBody { fact: Some(fact), ..EntryBody::default() });
        take_entries(self.connection(), CAPABILITIES, &feed, &[entry]).unwrap();
    }

    /// The pending comparison of order `o-1`.
    fn check(&self) -> Option<Job> {
        checks().first(self.connection(), "o-1").unwrap()
    }

    fn finish(&self, job: &Job, told: &Told) {
        finish(self.connection(), job, told).unwrap();
        job.finish(self.connection(), &Ok(Next::Done), Backoff::constant(1), 0).unwrap();
    }
}

#[test]
fn a_large_change_waits_for_a_second_person_and_each_price_keeps_its_history() {
    let shop = Shop::new();
    let first = Shop::request(vec![price("MUG", "", 900)]);
    let done = shop.change(&first, "ann", "2026-12-01").unwrap();
    assert_eq!((done.state(), done.differing), (wire::PriceChangeState::Done, 1));
    let again = shop.change(&first, "ann", "2026-12-01").unwrap();
    assert_eq!(again, done, "a repeat gets the first answer");
    assert_eq!(refused(shop.change(&first, "ben", "2026-12-01")), Reason::RequestIdReused);

    let half = Shop::request(vec![price("MUG", "", 450)]);
    let waits = shop.change(&half, "ann", "2026-12-10").unwrap();
    assert_eq!((waits.state(), waits.differences[0].change_ppm), (wire::PriceChangeState::Waiting, 500_000));
    assert_eq!(shop.price_on("2026-12-24"), Some(900));
    let decided =
        |by: &str, approve| decide(shop.connection(), &half.request_id, approve, &person(by), day("2026-12-15"));
    assert_eq!(refused(decided("Ann", true)), Reason::SamePerson);
    let done = decided("ben", true).unwrap();
    assert_eq!((done.state(), done.decided_by.as_str()), (wire::PriceChangeState::Done, "user/ben"));
    assert_eq!(refused(decided("ben", false)), Reason::PriceChangeDecided);
    // It begins when it was approved.
    assert_eq!([shop.price_on("2026-12-14"), shop.price_on("2026-12-15")], [Some(900), Some(450)]);

    assert_eq!(tables::last_currency(shop.connection()).unwrap().as_deref(), Some("GBP"));
    let euros = wire::Price { currency_code: "EUR".into(), ..price("MUG", "", 1_000) };
    shop.change(&Shop::request(vec![euros]), "ann", "2026-12-15").unwrap();
    assert_eq!(tables::last_currency(shop.connection()).unwrap().as_deref(), Some("EUR"), "forms begin with it");

    let history = tables::history(shop.connection(), "MUG", 10).unwrap();
    let told: Vec<_> =
        history.iter().map(|event| (event.by.as_str(), event.decided_by.as_str(), event.reason.as_str())).collect();
    assert_eq!(told[1..], [("user/ann", "user/ben", "new season"), ("user/ann", "", "new season")]);
    let gone = wire::ChangePricesRequest {
        prices: Vec::new(),
        withdrawn: vec![price("POT", "", 0)],
        ..Shop::request(Vec::new())
    };
    assert_eq!(refused(shop.change(&gone, "ann", "2026-12-24")), Reason::UnknownPrice);
}

#[test]
fn a_change_that_is_approved_too_late_loses_no_part_silently() {
    let shop = Shop::new();
    shop.change(&Shop::request(vec![price("MUG", "", 900)]), "ann", "2026-12-10").unwrap();
    let approve = |request: &wire::ChangePricesRequest| {
        decide(shop.connection(), &request.request_id, true, &person("ben"), day("2026-12-15"))
    };
    let until = |from: &str, each_minor| wire::Price {
        from_date: from.into(),
        until_date: "2026-12-12".into(),
        ..price("MUG", "web", each_minor)
    };
    for from in ["", "2026-12-11"] {
        let offer = Shop::request(vec![price("TEA", "", 0), until(from, 100)]);
        assert_eq!(shop.change(&offer, "ann", "2026-12-10").unwrap().state(), wire::PriceChangeState::Waiting);
        let Err(Stop::Reject(refused)) = approve(&offer) else { panic!("the offer of {from:?} is over") };
        assert_eq!(refused.reason, Reason::PriceChangeOutdated);
        assert!(refused.message.starts_with("prices[1]: the last day"), "{refused}");
        assert!(tables::list_of(shop.connection(), ["TEA"]).unwrap().of_item("TEA").is_empty(), "all or nothing");
        decide(shop.connection(), &offer.request_id, false, &person("ben"), day("2026-12-15")).unwrap();
    }
    // A price that began on the day on which its end was asked for.
    let withdrawal = || wire::ChangePricesRequest { withdrawn: vec![price("MUG", "", 0)], ..Shop::request(Vec::new()) };
    let (first, second) = (withdrawal(), withdrawal());
    for request in [&first, &second] {
        assert_eq!(shop.change(request, "ann", "2026-12-10").unwrap().state(), wire::PriceChangeState::Waiting);
    }
    assert_eq!(approve(&first).unwrap().differing, 1);
    assert_eq!(shop.price_on("2026-12-15"), None);
    assert_eq!(refused(approve(&second)), Reason::PriceChangeOutdated);
}

#[test]
fn a_change_that_an_earlier_release_left_waiting_gets_its_approval_at_the_start() {
    let shop = with_mug();
    let [waiting, rejected] = [450, 400].map(|each_minor| Shop::request(vec![price("MUG", "", each_minor)]));
    let decide = |request: &wire::ChangePricesRequest, approve, by| {
        decide(shop.connection(), &request.request_id, approve, &person(by), day("2026-12-15"))
    };
    for request in [&waiting, &rejected] {
        shop.change(request, "ann", "2026-12-10").unwrap();
    }
    decide(&rejected, false, "ben").unwrap();
    let pending = || -> Vec<String> {
        let sql = "SELECT subject || ' ' || requester || ' ' || changes FROM approval WHERE state = 1";
        shop.connection().all(sql, &[]).unwrap()
    };
    let expected = [format!(r#"{} user/ann [["MUG GBP","10.80 GBP","4.50 GBP"]]"#, waiting.request_id)];
    assert_eq!(pending(), expected);

    shop.connection().execute_batch("DELETE FROM approval").unwrap();
    let config = kit::testing::config_of("listen = \"127.0.0.1:1\"\ndata_dir = \"x\"\n", CAPABILITIES);
    let keys = kit::keys::Keys::open(&shop.dir.path().join("key")).unwrap();
    for _start in 0..2 {
        kit::Capability::recover(&super::Prices, shop.connection(), &config, &keys).unwrap();
        assert_eq!(pending(), expected);
    }
    assert_eq!(refused(decide(&rejected, true, "ben")), Reason::PriceChangeDecided);
    assert_eq!(refused(decide(&waiting, true, "ann")), Reason::SamePerson);
    decide(&waiting, true, "ben").unwrap();
    assert_eq!((shop.price_on("2026-12-15"), pending().len()), (Some(450), 0));
}

#[test]
fn a_waiting_change_never_overwrites_a_newer_price_and_its_requester_can_withdraw_it() {
    let shop = with_mug();
    let half = Shop::request(vec![price("MUG", "", 540)]);
    let waiting = shop.change(&half, "ann", "2026-12-02").unwrap();
    let outdated = || outdated_item(shop.connection(), &waiting).unwrap();
    let decided = |approve, by| decide(shop.connection(), &half.request_id, approve, &person(by), day("2026-12-04"));
    assert!(!waits(&shop, price("TEA", "", 300), "2026-12-03"));
    assert!(!waits(&shop, price("MUG", "store", 1_100), "2026-12-03"));
    assert_eq!(outdated(), None, "another item, and a channel's own price");
    assert!(!waits(&shop, price("MUG", "", 1_000), "2026-12-03"));
    assert_eq!(outdated().as_deref(), Some("MUG"));
    assert_eq!(refused(decided(true, "ben")), Reason::PriceChangeOutdated);
    assert_eq!(decided(false, "ann").unwrap().state(), wire::PriceChangeState::Rejected);
    assert_eq!(shop.price_on("2026-12-04"), Some(1_000));
}

/// A mug of 10.80, from the first of December.
fn with_mug() -> Shop {
    let shop = Shop::new();
    assert!(!waits(&shop, price("MUG", "", 1_080), "2026-12-01"));
    shop
}

/// Sets a price, and returns whether it waits for a second person.
fn waits(shop: &Shop, price: wire::Price, on: &str) -> bool {
    shop.change(&Shop::request(vec![price]), "ann", on).unwrap().state() == wire::PriceChangeState::Waiting
}

fn approve(shop: &Shop, request: &wire::ChangePricesRequest, on: &str) {
    shop.change(request, "ann", on).unwrap();
    decide(shop.connection(), &request.request_id, true, &person("ben"), day(on)).unwrap();
}

#[test]
fn small_steps_add_up_from_the_last_approved_price() {
    fn bulk(each_minor: i64) -> wire::Price {
        let mut price = price("MUG", "", 1_080);
        price.steps.push(wire::PriceStep { from_quantity: 2, each_minor });
        price
    }
    type Way = (&'static str, fn(i64) -> wire::Price);
    let ways: [Way; 4] = [
        ("the price itself", |minor| price("MUG", "", minor)),
        ("a channel", |minor| price("MUG", "web", minor)),
        ("an offer", |minor| wire::Price { until_date: "2026-12-31".into(), ..price("MUG", "", minor) }),
        ("a quantity break", bulk),
    ];
    for (first_way, first) in ways {
        for (second_way, second) in ways {
            for on in ["2026-12-01", "2026-12-02"] {
                let shop = with_mug();
                assert!(!waits(&shop, first(900), "2026-12-01"), "{first_way}");
                // A price that another one hides is measured when it shows.
                let shows = first_way == second_way || ["the price itself", "a quantity break"].contains(&first_way);
                assert!(waits(&shop, second(750), on) || !shows, "{first_way}, then {second_way} on {on}");
                let list = tables::list_of(shop.connection(), ["MUG"]).unwrap();
                let counting = stockmesh_desk_core::prices::counting(&list, "MUG", None, "GBP", day(on));
                let steps = counting.iter().flat_map(|listed| &listed.price.as_ref().unwrap().steps);
                assert_eq!(
                    steps.map(|step| step.each_minor).min(),
                    Some(900),
                    "{first_way}, then {second_way} on {on}"
                );
            }
        }
    }

    let shop = with_mug();
    assert!(!waits(&shop, price("MUG", "", 900), "2026-12-02"));
    let second = Shop::request(vec![price("MUG", "", 750)]);
    let shown = shop.change(&second, "ann", "2026-12-03").unwrap().differences.remove(0);
    assert_eq!((shown.change_ppm, shown.approved.unwrap().steps[0].each_minor), (305_555, 1_080));
    approve(&shop, &second, "2026-12-03");
    assert!(!waits(&shop, price("MUG", "", 600), "2026-12-04"), "7.50 is approved");
    assert!(waits(&shop, price("MUG", "", 599), "2026-12-05"));
    assert!(!waits(&shop, price("MUG", "", 900), "2026-12-05"), "half more than 6.00, and a fifth more than 7.50");
}

#[test]
fn a_change_is_measured_with_the_tax_that_customers_pay_on_top() {
    let added = |each_minor, tax_ppm| wire::Price { taxes_inside: false, tax_ppm, ..price("MUG", "", each_minor) };
    for (each_minor, tax_ppm, needs_second) in
        [(1_080, Some(900_000), true), (1_080, None, true), (900, Some(200_000), false), (1_080, Some(200_000), false)]
    {
        assert_eq!(
            waits(&with_mug(), added(each_minor, tax_ppm), "2026-12-02"),
            needs_second,
            "{each_minor} {tax_ppm:?}"
        );
    }
    let shop = Shop::new();
    assert!(!waits(&shop, added(1_000, Some(0)), "2026-12-01"));
    assert!(!waits(&shop, added(1_000, Some(150_000)), "2026-12-02"));
    assert!(waits(&shop, added(1_000, Some(300_000)), "2026-12-03"), "the rate rises in steps");
}

#[test]
fn a_price_that_was_withdrawn_or_has_ended_is_still_the_measure() {
    let shop = with_mug();
    assert!(!waits(&shop, price("MUG", "", 900), "2026-12-01"));
    let withdrawal = wire::ChangePricesRequest { withdrawn: vec![price("MUG", "", 0)], ..Shop::request(Vec::new()) };
    approve(&shop, &withdrawal, "2026-12-01");
    assert_eq!(shop.price_on("2026-12-02"), None);
    assert!(waits(&shop, price("MUG", "", 750), "2026-12-02"));
    assert!(!waits(&shop, price("MUG", "", 1_000), "2026-12-02"));

    let season = wire::Price { until_date: "2026-12-31".into(), ..price("TEA", "web", 1_080) };
    assert!(!waits(&shop, season, "2026-12-01"));
    assert!(waits(&shop, price("TEA", "web", 68), "2027-01-01"));
    assert!(waits(&shop, price("TEA", "store", 68), "2026-12-02"), "another channel has the only price");
}

#[test]
fn a_withdrawn_price_of_a_channel_does_not_hide_a_later_approval() {
    let shop = Shop::new();
    shop.change(&Shop::request(vec![price("MUG", "", 1_000), price("MUG", "web", 900)]), "ann", "2026-12-01").unwrap();
    let withdrawal = wire::ChangePricesRequest { withdrawn: vec![price("MUG", "web", 0)], ..Shop::request(Vec::new()) };
    assert_eq!(shop.change(&withdrawal, "ann", "2026-12-01").unwrap().state(), wire::PriceChangeState::Done);
    approve(&shop, &Shop::request(vec![price("MUG", "", 2_000)]), "2026-12-02");
    assert!(!waits(&shop, price("MUG", "", 2_100), "2026-12-03"));
    assert!(waits(&shop, price("MUG", "web", 900), "2026-12-03"));
}

#[test]
fn a_limit_that_is_set_later_starts_from_the_list_of_that_day() {
    let shop = with_mug();
    let request = Shop::request(vec![price("MUG", "", 500)]);
    let (wanted, _) = stockmesh_desk_core::prices::Wanted::read(&request, day("2026-12-02"));
    take(shop.connection(), &request, &wanted, &person("ann"), None, None).unwrap();
    assert!(!waits(&shop, price("MUG", "", 450), "2026-12-03"));

    // So does the file of a release that kept no approved prices.
    shop.connection().execute_batch("DROP TABLE price_approved").unwrap();
    shop.connection().execute_batch(tables::MIGRATIONS[1]).unwrap();
    assert!(!waits(&shop, price("MUG", "", 380), "2026-12-04"));
    assert!(waits(&shop, price("MUG", "", 350), "2026-12-05"));
}

fn placed(lines: &[(u32, i64)], adds: bool) -> Fact {
    let line = |(line, sales_minor): &(u32, i64)| OrderLine {
        line: *line,
        stock_key: Some(StockKey { item: "MUG".into(), ..StockKey::default() }),
        quantity: 1,
        price: Some(LinePrice { sales_minor: *sales_minor, ..LinePrice::default() }),
        ..OrderLine::default()
    };
    let lines = lines.iter().map(line).collect();
    let order =
        Order { order_id: "o-1".into(), channel: "web".into(), currency_code: "GBP".into(), lines, ..Order::default() };
    Fact::OrderPlaced(OrderPlaced { order: Some(order), adds })
}

fn held(note: &str, placed_by: &str) -> Fact {
    let hold = OrderHold {
        reason: HoldReason::Price.into(),
        note: note.into(),
        placed_by: placed_by.into(),
        since_time_ms: 0,
    };
    Fact::OrderHeld(OrderHeld { order_id: "o-1".into(), hold: Some(hold) })
}

#[test]
fn an_order_on_hold_is_compared_once_and_again_when_it_or_the_list_changes() {
    let mut shop = Shop::new();
    shop.tell(placed(&[(1, 1)], false));
    shop.tell(held("", ""));
    let left = Told::Left("MUG costs 0.01 GBP".into());
    shop.finish(&shop.check().unwrap(), &left);
    // The coordinator tells what the desk wrote on the hold.
    shop.tell(held("MUG costs 0.01 GBP", ""));
    assert!(shop.check().is_none());

    shop.change(&Shop::request(vec![price("MUG", "", 1)]), "ann", "2026-12-01").unwrap();
    let running = shop.check().unwrap();
    assert_eq!(note_of(shop.connection(), "o-1").unwrap().unwrap(), "MUG costs 0.01 GBP");
    // It gets a line while it is compared: the verdict no longer counts.
    shop.tell(placed(&[(2, 1)], true));
    shop.tell(held("", ""));
    shop.finish(&running, &Told::Gone);
    assert!(shop.check().is_some() && note_of(shop.connection(), "o-1").unwrap().is_some());

    // The same follows from the facts alone.
    drop(shop.store.take());
    rebuild(shop.dir.path(), CAPABILITIES).unwrap();
    shop.store = Some(Store::open(shop.dir.path(), "main", CAPABILITIES).unwrap());
    assert_eq!(shop.check().unwrap().due_ms, Some(0));
    let lifted = OrderHoldLifted { order_id: "o-1".into(), reason: HoldReason::Price.into(), judged: true };
    shop.tell(Fact::OrderHoldLifted(lifted));
    assert!(shop.check().is_none());
    // A person who holds an order for its prices decides alone.
    shop.tell(held("ask the customer", "user/ann"));
    assert!(shop.check().is_none());
}

#[test]
fn comparisons_that_wait_in_an_older_file_become_jobs() {
    let shop = Shop::new();
    let older = "DROP TABLE price_hold; \
                 CREATE TABLE price_hold (order_id TEXT PRIMARY KEY, look_ms INTEGER NOT NULL, note TEXT NOT NULL); \
                 INSERT INTO price_hold VALUES ('o-1', 70, ''), ('o-2', 9223372036854775807, 'too cheap');";
    shop.connection().execute_batch(older).unwrap();
    shop.connection().execute_batch(tables::MIGRATIONS[2]).unwrap();
    assert_eq!((shop.check().unwrap().due_ms, checks().first(shop.connection(), "o-2").unwrap()), (Some(70), None));
    assert_eq!(note_of(shop.connection(), "o-2").unwrap().unwrap(), "too cheap");
    // A change of the list wakes the carried job, and adds none behind it.
    super::holds::look_again(shop.connection()).unwrap();
    assert_eq!(shop.check().unwrap().due_ms, Some(0));
}

#[test]
fn sites_get_what_changed_and_begin_anew_after_a_restore() {
    let shop = Shop::new();
    let fetch = |shop: &Shop, position: &str| sites::changed(shop.connection(), "store", position, false).unwrap();
    let minors = |prices: &[wire::Price]| prices.iter().map(|price| price.steps[0].each_minor).collect::<Vec<_>>();
    assert_eq!((fetch(&shop, "").start_over, fetch(&shop, "").prices.len()), (true, 0));
    let all = vec![price("MUG", "", 900), price("MUG", "web", 800), price("MUG", "store", 950)];
    shop.change(&Shop::request(all), "ann", "2026-12-01").unwrap();
    let first = fetch(&shop, "");
    assert_eq!((minors(&first.prices), first.start_over, first.more), (vec![900, 950], true, false));
    let none = fetch(&shop, &first.position);
    assert_eq!((none.prices.len(), none.start_over, &none.position), (0, false, &first.position));

    let mut withdrawn = price("MUG", "store", 0);
    withdrawn.from_date = "2026-12-01".into();
    let request = Shop::request(vec![price("MUG", "", 990)]);
    let request = wire::ChangePricesRequest { withdrawn: vec![withdrawn], ..request };
    shop.change(&request, "ann", "2026-12-01").unwrap();
    let next = fetch(&shop, &first.position);
    assert_eq!((minors(&next.prices), next.withdrawn.len(), next.start_over), (vec![990], 1, false));

    let restored = Shop::new();
    for each_minor in [900, 901, 902, 903, 904, 905] {
        restored.change(&Shop::request(vec![price("MUG", "", each_minor)]), "ann", "2026-12-01").unwrap();
    }
    assert!(fetch(&restored, &next.position).start_over);
}

#[test]
fn an_override_is_kept_once() {
    let shop = Shop::new();
    let one =
        wire::PriceOverride { override_id: new_request_id(), charged_minor: 800, ..wire::PriceOverride::default() };
    for _ in 0..2 {
        sites::keep(shop.connection(), &NodeId::new("store-1").unwrap(), std::slice::from_ref(&one)).unwrap();
    }
    let kept = sites::overrides(shop.connection(), i64::MAX, 10).unwrap();
    assert_eq!((kept.len(), kept[0].1.site.as_str(), kept[0].1.charged_minor), (1, "store-1", 800));
}

#[test]
fn another_size_costs_the_same_and_a_teapot_does_not() {
    let shop = Shop::new();
    let prices = vec![price("MUG", "", 900), price("MUG-L", "web", 900), price("TEAPOT", "", 2_160)];
    shop.change(&Shop::request(prices), "ann", "2026-12-01").unwrap();
    let alike = |new| super::cost_alike(shop.connection(), "web", "GBP", day("2026-12-02"), ["MUG", new]).unwrap();
    assert_eq!(["MUG-L", "TEAPOT", "NOT-LISTED"].map(alike), [true, false, false]);
    let unlisted = super::cost_alike(shop.connection(), "web", "GBP", day("2026-12-02"), ["OLD", "NEW"]).unwrap();
    assert!(unlisted, "without a list the old price stays");
    let listed = |item| super::is_listed(shop.connection(), "web", "GBP", day("2026-12-02"), item).unwrap();
    assert_eq!(["MUG", "MUG-L", "NEW"].map(listed), [true, true, false]);
}

#[test]
fn only_a_node_that_asks_gets_the_prices_of_groups() {
    let shop = Shop::new();
    let trade = |channel| wire::Price { customer_group: "trade".into(), ..price("MUG", channel, 800) };
    let all = vec![trade(""), trade("store"), trade("web"), price("MUG", "", 900)];
    shop.change(&Shop::request(all), "ann", "2026-12-01").unwrap();
    let mut position = String::new();
    for (all_scopes, expected) in [(false, (1, true)), (true, (3, true)), (true, (0, false)), (false, (1, true))] {
        let answer = sites::changed(shop.connection(), "store", &position, all_scopes).unwrap();
        assert_eq!((answer.prices.len(), answer.start_over), expected);
        position = answer.position;
    }
}

#[test]
fn a_price_that_was_overwritten_still_counts_for_its_time() {
    let shop = Shop::new();
    for minor in [1_000, 850, 950, 800] {
        shop.change(&Shop::request(vec![price("MUG", "", minor)]), "ann", "2026-12-01").unwrap();
    }
    let mut events = tables::history(shop.connection(), "MUG", 10).unwrap();
    events.iter_mut().zip([55, 37, 33, 15]).for_each(|(event, time_ms)| event.time_ms = time_ms);
    let (mut list, mut events) = (tables::list_of(shop.connection(), ["MUG"]).unwrap(), events.as_slice());
    let lowest = [40..50, 30..40, 20..30, 0..10].map(|span| {
        super::prior::lowest_within(&mut list, &mut events, &span, |list| Some(list.iter().next()?.each_minor(1)))
    });
    assert_eq!(lowest, [Some(950), Some(850), Some(1_000), None]);
}

//! Tests a till's drawer over a day: the opening float, sales, a refund, a payment for stamps, and a count that a second person signs.

use std::collections::BTreeSet;

use crate::common;

use common::*;
use stockmesh_node_core::command::*;
use stockmesh_node_core::documents::drawer::drawer_for;
use stockmesh_node_core::documents::{Document, DocumentKind, DrawerDocument};
use stockmesh_node_core::fold::{Fold, Nothing};
use stockmesh_node_core::{Answer, Archive, Change, GrantPolicy, LocalDays};
use stockmesh_proto::common::v1::Tender;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{CashReason, Disposition};
use stockmesh_proto::node::v1::Drawer;
use stockmesh_types::{Currency, HOUR_MS, Money, NodeId, Principal, PrincipalKind, Reason};

fn euros(minor: i64) -> Money {
    Money { currency: Currency::new("EUR").unwrap(), minor }
}

fn cash(drawer: &str, minor: i64, reason: CashReason) -> Command {
    Command::MoveCash(MoveCash {
        movement_id: doc("m"),
        drawer: doc(drawer),
        amount: euros(minor),
        reason,
        note: "stamps".into(),
        rates: Vec::new(),
        limit: None,
    })
}

fn count(drawer: &str, minor: i64) -> Command {
    Command::CountDrawer(CountDrawer {
        count_id: doc("n"),
        drawer: doc(drawer),
        counted: euros(minor),
        pieces: Vec::new(),
        begun_ms: 0,
    })
}

fn seen(answer: Answer) -> Drawer {
    match answer {
        Answer::CashMoved(answer) => answer.drawer,
        Answer::DrawerCounted(answer) => answer.drawer,
        Answer::DrawerSigned(answer) => answer.drawer,
        other => panic!("{other:?}"),
    }
    .unwrap()
}

fn person(name: &str) -> Principal {
    Principal { kind: PrincipalKind::User, id: name.into() }
}

fn drawers(node: &TestNode) -> Vec<(String, DrawerDocument)> {
    let found = (&Kept(&node.stored) as &dyn Archive).drawers();
    found.into_iter().map(|(name, drawer)| (name.to_string(), drawer)).collect()
}

/// The texts of the exceptions about cash.
fn differences(node: &TestNode) -> Vec<String> {
    let text = |fact: &Fact| match fact {
        Fact::ExceptionRaised(raised) if raised.document_kind == "drawer_count" => Some(raised.description.clone()),
        _ => None,
    };
    node.facts().into_iter().filter_map(text).collect()
}

/// A store with 50 units; each is sold for 5.00.
fn store() -> TestNode {
    let mut node = TestNode::new(GrantPolicy { floor: 99, walk_in_reserve: 0 });
    node.principal = person("ann");
    node.range("A");
    node.receive("r-1", "A", 50);
    node
}

fn sell(node: &mut TestNode, id: &str, tender: Tender) {
    let Command::Sell(Sell { sale, recall }) = sale(id, &[("A", 1)]) else { panic!("no sale") };
    node.ask(Command::Sell(Sell { sale: CounterSale { tender, ..sale }, recall })).unwrap();
}

fn give_back(node: &mut TestNode, id: &str, sale: &str) {
    let line = CounterReturnLine {
        stock_key: key("A"),
        quantity: 1,
        disposition: Some(Disposition::Resale),
        units: Vec::new(),
        sale_line: 0,
    };
    node.ask(Command::ReturnAtCounter(ReturnAtCounter {
        return_id: doc(id),
        sale_id: doc(sale),
        sale_node: NodeId::new("dc-1").unwrap(),
        lines: vec![line],
        refund: Some((euros(500), Tender::Cash)),
        terms: CounterTerms::default(),
    }))
    .unwrap();
}

#[test]
fn a_day_of_a_drawer_ends_with_its_difference() {
    let mut node = store();
    sell(&mut node, "till-1.0", Tender::Cash);
    assert!(drawers(&node).is_empty(), "a drawer that nobody opened counts nothing");
    assert_eq!(node.reason(cash("till-1", 100, CashReason::Safe)), Some(Reason::DrawerClosed));
    assert_eq!(node.reason(count("till-1", 0)), Some(Reason::DrawerClosed));
    let opened = seen(node.ask(cash("till-1", 10_000, CashReason::Float)).unwrap());
    assert_eq!((opened.opened_time_ms, opened.counted), (NOON, None));
    assert_eq!(node.reason(cash("till-1", 1, CashReason::Float)), Some(Reason::DrawerOpen));

    sell(&mut node, "till-1.1", Tender::Cash);
    sell(&mut node, "till-1.2", Tender::Cash);
    // By card, at another till, and at a till of another maker.
    sell(&mut node, "till-1.3", Tender::Card);
    sell(&mut node, "till-2.1", Tender::Cash);
    sell(&mut node, "4711", Tender::Cash);
    give_back(&mut node, "till-1.back-1", "till-1.3");
    node.ask(cash("till-1", -420, CashReason::Purchase)).unwrap();
    node.ask(cash("till-1", 2_000, CashReason::Safe)).unwrap();

    // 100.00 + 10.00 - 5.00 + 20.00 - 4.20 = 120.80, and 6.00 are missing: more than one person may leave alone.
    let counted = seen(node.ask(count("till-1", 11_480)).unwrap());
    let found = counted.counted.clone().unwrap();
    assert_eq!((found.expected_minor(), found.difference_minor(), counted.waits), (12_080, -600, true));
    assert!(
        !node.facts().iter().any(|fact| matches!(fact, Fact::DrawerCounted(_))),
        "finance hears of it when it is signed"
    );
    let sign = || Command::SignDrawerCount(SignDrawerCount { drawer: doc("till-1") });
    assert_eq!(node.reason(sign()), Some(Reason::SamePerson));
    node.principal = person("mona");
    let signed = seen(node.ask(sign()).unwrap());
    assert_eq!((signed.waits, signed.opened_time_ms), (false, 0));
    assert_eq!(signed.counted.unwrap().signed_by.unwrap().id, "mona");
    assert_eq!(node.reason(sign()), Some(Reason::DrawerNotPending));

    assert_eq!(differences(&node), ["Till 1 was 6.00 EUR short, counted by ann and signed by mona"]);

    // A sale after the count belongs to the next one. Its cash is counted with the float.
    sell(&mut node, "till-1.4", Tender::Cash);
    node.ask(cash("till-1", 10_500, CashReason::Float)).unwrap();
    let counted = seen(node.ask(count("till-1", 10_500)).unwrap()).counted.unwrap();
    assert_eq!((counted.sales_minor, counted.refunds_minor, counted.difference_minor()), (500, 0, 0));
    let told = node.facts().into_iter().filter(|fact| matches!(fact, Fact::DrawerCounted(_))).count();
    assert_eq!(told, 2, "each count once");
}

#[test]
fn a_recount_is_signed_and_keeps_the_counts_before_it() {
    let mut node = store();
    node.ask(cash("till-1", 10_000, CashReason::Float)).unwrap();
    assert!(seen(node.ask(count("till-1", 1_000)).unwrap()).waits);
    sell(&mut node, "till-1.1", Tender::Cash);
    let again = seen(node.ask(count("till-1", 10_500)).unwrap());
    assert_eq!((again.waits, again.counted.unwrap().difference_minor()), (true, 0));
    let sign = || Command::SignDrawerCount(SignDrawerCount { drawer: doc("till-1") });
    assert_eq!(node.reason(sign()), Some(Reason::SamePerson));
    // A manager signs their own recount only if it balances.
    node.principal = person("mona");
    for (minor, refusal) in [(10_400, Some(Reason::SamePerson)), (10_500, None)] {
        node.ask(count("till-1", minor)).unwrap();
        assert_eq!(node.reason(sign()), refusal);
    }
    let Some(Fact::DrawerCounted(told)) = node.facts().pop().cloned() else { panic!("no count") };
    let before = told.replaced.into_iter().map(|one| (one.counted_by.unwrap().id, one.difference_minor));
    assert_eq!(before.collect::<Vec<_>>(), [("ann".to_owned(), -9_000), ("ann".into(), 0), ("mona".into(), -100)]);
    assert_follows_feed(&node);
    node.ask(cash("till-1", 10_000, CashReason::Float)).unwrap();
    assert!(!seen(node.ask(count("till-1", 10_000)).unwrap()).waits, "the next session begins anew");
}

#[test]
fn pay_outs_add_up_for_each_person_and_day_over_all_drawers() {
    let mut node = store();
    let moved = |drawer, minor, reason, refuses| {
        let Command::MoveCash(moved) = cash(drawer, minor, reason) else { panic!("no cash") };
        Command::MoveCash(MoveCash { limit: Some(PayOutLimit { minor: 5_000, refuses }), ..moved })
    };
    let excesses = |node: &TestNode| {
        let open = node.state.site().list_exceptions(None, usize::MAX, None).entries;
        open.into_iter().filter_map(|open| Some(open.raised?.description)).collect::<Vec<_>>()
    };
    for (drawer, minor, reason) in [
        ("till-1", 90_000, CashReason::Float),
        ("till-2", 90_000, CashReason::Float),
        ("till-1", -3_000, CashReason::Other),
        ("till-1", 3_000, CashReason::Other),
        ("till-2", -2_000, CashReason::Safe),
    ] {
        node.ask(moved(drawer, minor, reason, true)).unwrap();
    }
    assert_eq!(node.reason(moved("till-1", -1, CashReason::Purchase, true)), Some(Reason::RefundLimitExceeded));
    node.ask(moved("till-1", -100, CashReason::Purchase, false)).unwrap();
    node.principal = person("ben");
    node.ask(moved("till-1", -5_000, CashReason::Other, true)).unwrap();
    assert_eq!(excesses(&node), ["ann took 51.00 EUR out of drawers today, and may take 50.00 EUR alone"]);
    assert_eq!(node.reloaded(), node.state, "a restart keeps the totals");
    node.now += 24 * HOUR_MS;
    node.ask(moved("till-1", -5_000, CashReason::Other, true)).unwrap();
}

#[test]
fn cash_that_is_taken_during_a_count_belongs_to_the_next() {
    let mut node = store();
    node.ask(cash("till-1", 10_000, CashReason::Float)).unwrap();
    sell(&mut node, "till-1.before", Tender::Cash);
    node.now += 60_000;
    let Command::CountDrawer(counted) = count("till-1", 10_500) else { panic!("no count") };
    let begun = Command::CountDrawer(CountDrawer { begun_ms: node.now, ..counted });
    node.now += 60_000;
    sell(&mut node, "till-1.during", Tender::Cash);
    node.now += 60_000;
    let first = seen(node.ask(begun).unwrap()).counted.unwrap();
    node.now += 60_000;
    sell(&mut node, "till-1.after", Tender::Cash);
    node.ask(cash("till-1", 11_000, CashReason::Float)).unwrap();
    let next = seen(node.ask(count("till-1", 11_000)).unwrap()).counted.unwrap();
    let sums = [first, next].map(|one| (one.float_minor, one.sales_minor, one.difference_minor()));
    assert_eq!((sums, differences(&node)), ([(10_000, 500, 0), (10_000, 1_000, 0)], vec![]));
}

/// Reports a cash sale of 5.00 that was made at a time.
fn report(node: &mut TestNode, id: &str, time_ms: i64) {
    let Command::Sell(Sell { sale, .. }) = sale(id, &[("A", 1)]) else { panic!("no sale") };
    let sale = CounterSale { sold_time_ms: Some(time_ms), ..sale };
    node.ask(Command::RecordSale(RecordSale { sale, require_cover: false })).unwrap();
}

#[test]
fn the_facts_of_a_till_have_the_local_day_on_which_they_happened() {
    let mut node = store();
    node.state.set_days(LocalDays { offsets: vec![(0, 3_600)], ends_after_midnight_ms: 0 });
    let dates = |node: &mut TestNode| {
        let entries = std::mem::take(&mut node.entries).into_iter();
        entries.map(|entry| entry.happened_date).collect::<BTreeSet<_>>().into_iter().collect::<Vec<_>>()
    };
    assert_eq!(dates(&mut node), [""], "other facts state none");
    // 23:00 by UTC is midnight at the site.
    for (hours_ago, date) in [(13, "2026-11-21"), (14, "2026-11-20"), (-30, "2026-11-21"), (367 * 24, "")] {
        report(&mut node, &format!("s{hours_ago}"), NOON - hours_ago * HOUR_MS);
        assert_eq!(dates(&mut node), [date], "{hours_ago}");
    }
    let terms = CounterTerms { has_happened: true, time_ms: Some(NOON - 14 * HOUR_MS), ..CounterTerms::default() };
    let line =
        CounterReturnLine { stock_key: key("A"), quantity: 1, disposition: None, units: Vec::new(), sale_line: 0 };
    let (return_id, refund) = (doc("b-1"), Some((euros(500), Tender::Cash)));
    let back = ReturnWithoutReceipt { return_id, lines: vec![line], refund, terms: terms.clone() };
    node.ask(Command::ReturnWithoutReceipt(back)).unwrap();
    let Command::Sell(Sell { sale, .. }) = sale("s14", &[("A", 1)]) else { panic!("no sale") };
    node.ask(Command::VoidSale(VoidSale { void_id: doc("v-1"), sale, reason: String::new(), terms })).unwrap();
    assert_eq!(dates(&mut node), ["2026-11-20"]);
}

#[test]
fn the_feed_alone_says_what_is_in_a_drawer() {
    let mut node = store();
    for day in ["1", "2"] {
        node.ask(cash("till-1", 10_000, CashReason::Float)).unwrap();
        sell(&mut node, &format!("till-1.{day}"), Tender::Cash);
        node.ask(cash("till-1", -300, CashReason::Other)).unwrap();
        give_back(&mut node, &format!("till-1.back-{day}"), &format!("till-1.{day}"));
        if day == "1" {
            node.ask(count("till-1", 9_700)).unwrap();
        }
    }
    assert_follows_feed(&node);
}

fn assert_follows_feed(node: &TestNode) {
    let mut fold = Fold::new(Nothing, 0);
    node.entries.iter().for_each(|entry| fold.hear(entry).unwrap());
    let folded = fold.into_changes().into_iter().filter_map(|change| match change {
        Change::Document(DocumentKind::Drawer, id, Document::Drawer(drawer)) => Some((id.to_string(), *drawer)),
        _ => None,
    });
    assert_eq!(folded.collect::<Vec<_>>(), drawers(node));
}

#[test]
fn a_drawer_expects_the_cash_of_orders() {
    let mut node = store();
    let expect = |node: &mut TestNode, payment_id: &str, minor| {
        let drawer = drawer_for((&Kept(&node.stored) as &dyn Archive).drawers(), payment_id, "EUR");
        let (movement_id, payment_id) = (doc(payment_id), doc(payment_id));
        let command = ExpectOrderCash { movement_id, payment_id, drawer, amount: euros(minor), time_ms: None };
        node.ask(Command::ExpectOrderCash(command)).unwrap();
    };
    // Without a drawer it lies in the safe.
    expect(&mut node, "p-0", 999);
    assert_eq!(drawers(&node), []);
    for drawer in ["till-1", "till-2", "till-3"] {
        node.ask(cash(drawer, 8_000, CashReason::Float)).unwrap();
    }
    let floats = node.facts().into_iter().filter_map(|fact| match fact {
        Fact::CashMoved(moved) => Some(moved.drawers_minor),
        _ => None,
    });
    assert_eq!(floats.collect::<Vec<_>>(), [0, 8_000, 16_000, 24_000], "a first float says what all drawers hold");
    node.ask(count("till-1", 8_000)).unwrap();
    // Two drawers are open, so cash that names none is in the safe.
    for (payment_id, minor) in [("p-1", 700), ("till-3.p-2", 1_000), ("till-3.p-2", -400), ("till-1.p-3", 50)] {
        expect(&mut node, payment_id, minor);
    }
    assert_eq!(seen(node.ask(count("till-3", 8_600)).unwrap()).counted.unwrap().difference_minor(), 0);
    expect(&mut node, "p-4", 3_600);
    node.ask(cash("till-1", 8_050, CashReason::Float)).unwrap();
    for (drawer, minor) in [("till-1", 8_050), ("till-2", 11_600)] {
        let counted = seen(node.ask(count(drawer, minor)).unwrap()).counted.unwrap();
        assert_eq!(counted.difference_minor(), 0, "{drawer}");
    }
}

#[test]
fn cash_that_is_reported_after_its_count_restates_that_count() {
    let mut node = store();
    node.ask(cash("till-1", 10_000, CashReason::Float)).unwrap();
    node.now += 4 * HOUR_MS;
    // The drawer holds two sales and an order's 20.00, of which the node has not heard.
    assert!(seen(node.ask(count("till-1", 13_000)).unwrap()).waits);
    node.principal = person("mona");
    node.ask(Command::SignDrawerCount(SignDrawerCount { drawer: doc("till-1") })).unwrap();
    node.now += 4 * HOUR_MS;
    // The next float includes a third sale, made while the drawer was closed.
    node.ask(cash("till-1", 10_500, CashReason::Float)).unwrap();
    for hours in [1, 2, 6] {
        report(&mut node, &format!("till-1.{hours}"), NOON + hours * HOUR_MS);
    }
    let (drawer, time_ms) = (Some(doc("till-1")), Some(NOON + 3 * HOUR_MS));
    let order = ExpectOrderCash { movement_id: doc("o"), payment_id: doc("p"), drawer, amount: euros(2_000), time_ms };
    node.ask(Command::ExpectOrderCash(order)).unwrap();
    node.ask(count("till-1", 10_500)).unwrap();

    let counts = node.facts().into_iter().filter_map(|fact| match fact {
        Fact::DrawerCounted(one) => Some((one.revision, one.earlier_difference_minor, one.difference_minor())),
        _ => None,
    });
    let restated = [(1, 0, 3_000), (2, 3_000, 2_500), (3, 2_500, 2_000), (4, 2_000, 0)];
    assert_eq!(counts.collect::<Vec<_>>(), [&restated[..], &[(1, 0, 0)]].concat());
    let resolved = node.facts().into_iter().filter(|fact| matches!(fact, Fact::ExceptionResolved(_))).count();
    assert_eq!((differences(&node).len(), resolved), (3, 4), "nobody is blamed in the end, and no count waits");
    assert_follows_feed(&node);
}

#[test]
fn an_unsigned_count_and_an_unexplained_float_are_reported() {
    let mut node = store();
    let open = |node: &TestNode| {
        let change = |fact: &&Fact| {
            i32::from(matches!(fact, Fact::ExceptionRaised(_))) - i32::from(matches!(fact, Fact::ExceptionResolved(_)))
        };
        node.facts().iter().map(change).sum::<i32>()
    };
    let day = |node: &mut TestNode, float: i64, counted: i64| {
        let Command::MoveCash(opening) = cash("till-1", float, CashReason::Float) else { panic!("no float") };
        let limit = Some(stockmesh_node_core::command::PayOutLimit { minor: 5_000, refuses: true });
        node.ask(Command::MoveCash(MoveCash { limit, ..opening })).unwrap();
        node.ask(cash("till-1", 5_000, CashReason::Safe)).unwrap();
        node.ask(count("till-1", counted)).unwrap();
        open(node)
    };
    assert_eq!(
        [(10_000, 15_000), (10_000, 15_000), (15_000, 20_000)].map(|(float, counted)| day(&mut node, float, counted)),
        [0; 3]
    );
    assert_eq!(day(&mut node, 18_000, 23_000), 1, "neither the last count nor the last float");
    assert_eq!(day(&mut node, 23_000, 1), 2, "it waits for a signature");
    node.ask(count("till-1", 28_000)).unwrap();
    node.principal = person("ben");
    node.ask(Command::SignDrawerCount(SignDrawerCount { drawer: doc("till-1") })).unwrap();
    assert_eq!(open(&node), 1);
}

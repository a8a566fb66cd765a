//! Tests counter returns of goods that this node sold, that another node sold, or that have no receipt. Also tests refunds for goods that the
//! customer keeps.

use stockmesh_node_core::command::*;
use stockmesh_node_core::{Answer, GrantPolicy};
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::common::v1::Tender::Cash;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{
    CounterRefundPaid, RefundDecided, RefundRequested, SaleRefund, SaleRefundJudged, SaleRefundStep, SaleUnits,
};
use stockmesh_proto::node::v1::RecordOutcome::{Conflict, Recorded, Repeated};
use stockmesh_proto::node::v1::{RefundState, ReturnAtCounterResponse};
use stockmesh_types::{Currency, Money, NodeId, Principal, PrincipalKind, Quantity, Reason};

use crate::common::*;
use crate::scenes::*;

fn euros(minor: i64) -> Money {
    Money { currency: Currency::new("EUR").unwrap(), minor }
}

/// Pays the amount due, less a fee of a tenth.
fn due_less_a_tenth() -> CounterTerms {
    CounterTerms { due: Some(Cash), fee_ppm: 100_000, ..CounterTerms::default() }
}

fn due() -> CounterTerms {
    CounterTerms { due: Some(Cash), ..CounterTerms::default() }
}

fn limited(minor: i64) -> CounterTerms {
    CounterTerms { limit: Some(wire::RefundLimit { minor, ..Default::default() }), ..due() }
}

fn goods(item: &str, quantity: Quantity) -> Vec<CounterReturnLine> {
    vec![CounterReturnLine { stock_key: key(item), quantity, disposition: None, units: Vec::new(), sale_line: 0 }]
}

/// Returns units of A from a sale; `None`: refunds the amount due.
fn back(id: &str, (sale, node): (&str, &str), quantity: Quantity, minor: Option<i64>, terms: CounterTerms) -> Command {
    Command::ReturnAtCounter(ReturnAtCounter {
        return_id: doc(id),
        sale_id: doc(sale),
        sale_node: NodeId::new(node).unwrap(),
        lines: goods("A", quantity),
        refund: minor.map(|minor| (euros(minor), Cash)),
        terms,
    })
}

fn unproven(id: &str, item: &str, minor: Option<i64>, terms: CounterTerms) -> Command {
    let refund = minor.map(|minor| (euros(minor), Cash));
    Command::ReturnWithoutReceipt(ReturnWithoutReceipt { return_id: doc(id), lines: goods(item, 1), refund, terms })
}

fn keep(id: &str, minor: i64, terms: CounterTerms) -> Command {
    let (refund_id, sale_id, lines) = (doc(id), doc("c-2"), goods("A", 1));
    Command::AllowAtCounter(AllowAtCounter { refund_id, sale_id, lines, amount: euros(minor), tender: Cash, terms })
}

fn approve(id: &str) -> Command {
    Command::ApproveRefund(ApproveRefund { refund_id: doc(id), kept_limit: None, returned_limit: None })
}

fn answer(node: &mut TestNode, command: Command) -> ReturnAtCounterResponse {
    match node.ask(command) {
        Ok(Answer::ReturnedAtCounter(answer)) => answer,
        other => panic!("{other:?}"),
    }
}

fn paid(node: &TestNode) -> CounterRefundPaid {
    match node.facts().last() {
        Some(Fact::CounterRefundPaid(fact)) => fact.clone(),
        other => panic!("nothing was paid: {other:?}"),
    }
}

/// Amount and fee.
fn pays(node: &mut TestNode, command: Command) -> (i64, i64) {
    answer(node, command);
    (paid(node).amount_minor, paid(node).fee_minor)
}

fn is(node: &mut TestNode, id: &str) {
    node.principal = Principal { kind: PrincipalKind::User, id: id.into() };
}

fn exceptions(node: &TestNode) -> usize {
    node.state.site().list_exceptions(None, usize::MAX, None).entries.len()
}

/// A store that sold `quantity` of A for 5.00 in total, as c-2.
fn sold(quantity: Quantity) -> TestNode {
    let mut node = store();
    is(&mut node, "ann");
    node.ask(sell("c-2", &[("A", quantity)], true)).unwrap();
    node
}

/// Three for 5.00: one is 1.67, rounded up; two are 3.34. A tenth of each part is kept, rounded down.
#[test]
fn what_is_due_is_paid_less_a_fee() {
    let mut node = sold(3);
    let here = ("c-2", "dc-1");
    assert_eq!(pays(&mut node, back("b-1", here, 1, None, due_less_a_tenth())), (151, 16));
    assert_eq!(pays(&mut node, back("b-2", here, 1, None, due_less_a_tenth())), (151, 16));
    assert_eq!(pays(&mut node, back("b-3", here, 1, None, due())), (166, 0));
    assert_eq!(node.reason(back("b-4", here, 1, None, due())), Some(Reason::ExceedsReturnable));
    assert_eq!(node.reason(back("b-4", ("c-9", "dc-1"), 1, None, due())), Some(Reason::UnknownSale));
    sound(&node, "a fee");
}

fn ask(id: &str) -> Command {
    let (refund_id, sale_id, units) =
        (doc(id), doc("t-77"), vec![SaleUnits { stock_key: Some((&key("A")).into()), quantity: 2, sale_line: 0 }]);
    let sale_node = NodeId::new("store-2").unwrap();
    Command::AskSaleRefund(AskSaleRefund { refund_id, sale_id, sale_node, units, details: None })
}

fn decided(id: &str, minor: Option<i64>, reason: Option<Reason>) -> Work {
    Work::DecideRefund(RefundDecided {
        refund_id: id.into(),
        approved: reason.is_none(),
        amount: minor.map(|minor| wire::Money { currency_code: "EUR".into(), minor }),
        reason: reason.map(|reason| reason.code().to_owned()).unwrap_or_default(),
        message: "3 came back".into(),
        ..RefundDecided::default()
    })
}

/// The refund step that the last fact reports to the selling node.
fn told(node: &TestNode) -> SaleRefundStep {
    match node.facts().last() {
        Some(Fact::RefundRequested(RefundRequested { sale: Some(sale), .. })) => sale.step(),
        other => panic!("nobody is told: {other:?}"),
    }
}

#[test]
fn goods_of_another_store_are_paid_as_that_store_says() {
    let mut node = store();
    is(&mut node, "ann");
    let there = ("t-77", "store-2");
    node.ask(ask("b-1")).unwrap();
    assert_eq!(told(&node), SaleRefundStep::Asked);
    node.follow(decided("b-1", Some(1_200), None)).unwrap();
    assert_eq!(node.reason(back("b-1", there, 2, Some(1_201), due())), Some(Reason::RefundExceedsCharge));
    assert_eq!(node.reason(back("b-1", there, 1, None, due())), Some(Reason::InvalidValue), "it was asked about two");
    // More than the node may pay without asking.
    assert_eq!(pays(&mut node, back("b-1", there, 2, None, due_less_a_tenth())), (1_080, 120));
    assert_eq!((paid(&node).sale_node.as_str(), paid(&node).return_ids.len(), exceptions(&node)), ("store-2", 1, 0));
    assert_eq!(node.reason(back("b-1", there, 2, None, due())), Some(Reason::DocumentIdReused), "it is paid once");
    // That store refuses the next one.
    node.ask(ask("b-2")).unwrap();
    node.follow(decided("b-2", None, Some(Reason::ExceedsReturnable))).unwrap();
    let reject = node.ask(back("b-2", there, 2, Some(100), due())).unwrap_err();
    assert_eq!((reject.reason, reject.message.as_str()), (Reason::ExceedsReturnable, "3 came back"));
    // The customer takes the goods home again.
    node.ask(ask("b-3")).unwrap();
    node.follow(decided("b-3", Some(1_200), None)).unwrap();
    node.ask(Command::RejectRefund(RejectRefund { refund_id: doc("b-3"), note: String::new() })).unwrap();
    assert_eq!(told(&node), SaleRefundStep::GivenUp);
    sound(&node, "goods of another store");
}

/// The daily limit is 10.00.
#[test]
fn a_store_that_is_not_heard_is_told_later() {
    let mut node = store();
    is(&mut node, "ann");
    let there = ("t-77", "store-2");
    node.ask(ask("b-1")).unwrap();
    assert_eq!(node.reason(back("b-1", there, 2, None, due())), Some(Reason::SaleNodeSilent));
    let answer = answer(&mut node, back("b-1", there, 2, Some(800), due()));
    assert_eq!(answer.refund.unwrap().state(), RefundState::PaidOffline);
    assert_eq!((paid(&node).amount_minor, exceptions(&node)), (800, 1));
    assert_eq!(node.reason(back("b-2", there, 2, Some(201), due())), Some(Reason::RefundLimitExceeded));
    // That store finds nothing wrong: nobody needs to look.
    node.follow(decided("b-1", None, None)).unwrap();
    assert_eq!(exceptions(&node), 0);
    sound(&node, "paid without asking");
}

/// A person's limit is 5.00, so 8.00 waits for a second person. Meanwhile the selling store answers.
#[test]
fn a_store_that_is_heard_in_time_decides_what_waits_for_a_second_person() {
    let (mut node, there) = (store(), ("t-77", "store-2"));
    is(&mut node, "ann");
    for id in ["b-1", "b-2", "b-3"] {
        node.ask(ask(id)).unwrap();
        let waits = answer(&mut node, back(id, there, 2, Some(800), limited(500)));
        assert_eq!(waits.refund.unwrap().state(), RefundState::WaitingForApproval);
    }
    node.follow(decided("b-1", None, Some(Reason::ExceedsReturnable))).unwrap();
    node.follow(decided("b-2", Some(799), None)).unwrap();
    node.follow(decided("b-3", Some(1_200), None)).unwrap();
    is(&mut node, "dana");
    for id in ["b-1", "b-2"] {
        assert_eq!(node.reason(approve(id)), Some(Reason::RefundNotPending), "{id} is not due");
    }
    node.ask(approve("b-3")).unwrap();
    assert_eq!((paid(&node).amount_minor, exceptions(&node)), (800, 0), "nothing was paid without asking");
    sound(&node, "heard in time");
}

/// Their serial numbers would not fit into the store.
#[test]
fn a_return_that_is_too_long_to_be_kept_is_refused() {
    let mut node = store();
    let serials = (0..500).map(|n| format!("{n:048}")).collect();
    let units = vec![wire::UnitGroup { quantity: 500, serials, ..wire::UnitGroup::default() }];
    let line = CounterReturnLine { stock_key: key("A"), quantity: 500, disposition: None, units, sale_line: 0 };
    let (return_id, lines, refund) = (doc("b-1"), vec![line; 3], Some((euros(1), Cash)));
    let command = Command::ReturnWithoutReceipt(ReturnWithoutReceipt { return_id, lines, refund, terms: due() });
    assert_eq!(node.reason(command), Some(Reason::TooManyLines));
}

/// Another node takes a unit of A of c-2 back.
fn elsewhere(id: &str, step: SaleRefundStep, amount_minor: i64) -> Work {
    Work::JudgeRefund(Box::new(SaleRefund {
        refund_id: id.into(),
        node: "store-2".into(),
        sale_id: "c-2".into(),
        sale_node: "dc-1".into(),
        units: vec![SaleUnits { stock_key: Some((&key("A")).into()), quantity: 1, sale_line: 0 }],
        step: step.into(),
        amount_minor,
        currency_code: "EUR".into(),
        tenders: Vec::new(),
        tenders_may_differ: false,
    }))
}

fn judges(node: &mut TestNode, work: Work) -> SaleRefundJudged {
    node.follow(work).unwrap();
    match node.facts().last() {
        Some(Fact::SaleRefundJudged(fact)) => fact.clone(),
        other => panic!("nothing is answered: {other:?}"),
    }
}

/// Two for 5.00.
#[test]
fn goods_are_paid_back_once_at_whichever_counter() {
    let mut node = sold(2);
    let granted = judges(&mut node, elsewhere("r-1", SaleRefundStep::Asked, 0));
    assert_eq!((granted.approved, granted.amount.unwrap().minor), (true, 250));
    assert_eq!(node.reason(back("b-1", ("c-2", "dc-1"), 2, None, due())), Some(Reason::ExceedsReturnable));
    assert_eq!(pays(&mut node, back("b-1", ("c-2", "dc-1"), 1, None, due())), (250, 0));
    let refused = judges(&mut node, elsewhere("r-2", SaleRefundStep::Asked, 0));
    assert_eq!((refused.approved, refused.reason.as_str()), (false, Reason::ExceedsReturnable.code()));
    assert!(refused.message.ends_with("the last ones to store-2, refund r-1"), "{}", refused.message);
    // Paid there as granted; and once more with the link cut.
    assert!(judges(&mut node, elsewhere("r-1", SaleRefundStep::Paid, 250)).approved);
    assert_eq!(exceptions(&node), 0);
    assert!(!judges(&mut node, elsewhere("r-3", SaleRefundStep::Paid, 250)).approved);
    assert_eq!(exceptions(&node), 1, "people look at it");
    sound(&node, "refunds elsewhere");
}

/// One A was sold for 5.00, and two for 5.00 together.
#[test]
fn goods_without_a_receipt_are_worth_the_lowest_recent_price() {
    let mut node = sold(2);
    assert_eq!(node.reason(unproven("b-1", "A", Some(251), due())), Some(Reason::RefundExceedsCharge));
    assert_eq!(pays(&mut node, unproven("b-1", "A", None, limited(250))), (250, 0));
    assert_eq!((paid(&node).sale_id.as_str(), paid(&node).return_ids.len()), ("", 1));
    let returned = node.facts().into_iter().rev().find_map(|fact| match fact {
        Fact::ReturnReceived(fact) => Some((fact.without_receipt, fact.currency_code.clone())),
        _ => None,
    });
    assert_eq!(returned, Some((true, "EUR".to_owned())));
    // A mistyped price does not count.
    node.ask(void("c-2", &[("A", 2)])).unwrap();
    assert_eq!(node.reason(unproven("b-2", "A", None, due())), Some(Reason::PriceUnknown));
    node.ask(sell("c-3", &[("A", 1)], true)).unwrap();
    assert_eq!(pays(&mut node, unproven("b-2", "A", None, due())), (500, 0));
    sound(&node, "without a receipt");
}

#[test]
fn another_person_approves_a_return_without_a_receipt_above_the_limit() {
    let mut node = sold(2);
    let (before, on_hand) = (node.entries.len(), node.cell("A"));
    let waits = answer(&mut node, unproven("b-1", "A", None, limited(249)));
    assert_eq!(waits.refund.unwrap().state(), RefundState::WaitingForApproval);
    assert_eq!((node.entries.len(), node.cell("A")), (before, on_hand), "the goods are still the customer's");
    assert_eq!(node.reason(approve("b-1")), Some(Reason::SamePerson));
    is(&mut node, "dana");
    node.ask(approve("b-1")).unwrap();
    let people = paid(&node).people.unwrap();
    assert_eq!((people.asked_by.unwrap().id, people.approved_by.unwrap().id), ("ann".into(), "dana".into()));
    // No price is known: another person looks at any amount, whoever asks.
    assert_eq!(node.reason(unproven("b-2", "B", None, due())), Some(Reason::PriceUnknown));
    let waits = answer(&mut node, unproven("b-2", "B", Some(1), due()));
    assert_eq!(waits.refund.unwrap().state(), RefundState::WaitingForApproval);
    sound(&node, "approved");
}

/// Two for 5.00, and 1.00 goes back for a scratched one.
#[test]
fn the_customer_keeps_goods_and_gets_less_for_them_later() {
    let mut node = sold(2);
    assert_eq!(pays(&mut node, keep("k-1", 100, limited(150))), (100, 0));
    assert!(paid(&node).return_ids.is_empty());
    let waits = answer(&mut node, keep("k-2", 51, limited(150))).refund.unwrap();
    assert_eq!((waits.state(), waits.refunded_before_minor), (RefundState::WaitingForApproval, 100));
    assert_eq!(node.reason(keep("k-3", 251, due())), Some(Reason::RefundExceedsCharge), "one cost 2.50");
    assert_eq!(node.reason(void("c-2", &[("A", 2)])), Some(Reason::SaleHasReturns), "the whole price would go back");
    // Both come back after all, the scratched one last.
    assert_eq!(pays(&mut node, back("b-1", ("c-2", "dc-1"), 1, None, due())), (250, 0));
    assert_eq!(pays(&mut node, back("b-2", ("c-2", "dc-1"), 1, None, due())), (150, 0));
    is(&mut node, "dana");
    assert_eq!(node.reason(approve("k-2")), Some(Reason::ExceedsReturnable), "the customer has none of them");
    sound(&node, "goods that the customer keeps");
}

/// A till that works by itself sends its documents late, twice and in any order.
#[test]
fn a_reported_return_is_booked_once_and_counts_against_the_sale_that_comes_after_it() {
    let (mut node, sale) = (store(), ("c-9", "dc-1"));
    let reported = || CounterTerms { has_happened: true, ..CounterTerms::default() };
    let open = exceptions(&node);
    let first = answer(&mut node, back("b-1", sale, 1, Some(250), reported()));
    assert_eq!((first.outcome(), first.return_ids, exceptions(&node)), (Recorded, vec!["b-1/1".into()], open + 1));
    let booked = node.facts().len();
    let again = answer(&mut node, back("b-1", sale, 1, Some(250), reported()));
    assert_eq!((again.outcome(), again.refund_id.as_str(), node.facts().len()), (Repeated, "b-1", booked));
    let others = [(2, 250), (1, 200), (1, 250)].map(|(quantity, minor)| {
        let other = answer(&mut node, back("b-1", sale, quantity, Some(minor), reported()));
        (other.outcome(), other.exception_id.is_empty())
    });
    assert_eq!(others, [(Conflict, false), (Conflict, false), (Repeated, true)]);
    assert_eq!(exceptions(&node), open + 2, "one is enough for a person to look");

    // Two for 5.00: one of them is back.
    node.ask(record("c-9", &[("A", 2)])).unwrap();
    assert_eq!(exceptions(&node), open + 1, "the sale was reported since");
    assert_eq!(node.reason(back("b-2", sale, 2, None, due())), Some(Reason::ExceedsReturnable));
    assert_eq!(pays(&mut node, back("b-2", sale, 1, None, due())), (250, 0));
    sound(&node, "reported returns");
}

#[test]
fn a_reported_return_that_does_not_fit_is_booked_and_looked_at() {
    let (mut node, sale) = (sold(1), ("c-2", "dc-1"));
    let reported = || CounterTerms { has_happened: true, ..CounterTerms::default() };
    let came_back = node.cell("A").customer_returned_total;
    for (id, command) in [
        ("b-1", back("b-1", sale, 1, Some(600), reported())),
        ("b-2", back("b-2", sale, 1, Some(100), reported())),
        ("b-3", back("b-3", ("t-77", "store-2"), 1, Some(100), reported())),
    ] {
        let open = exceptions(&node);
        let done = answer(&mut node, command);
        assert_eq!((done.outcome(), exceptions(&node)), (Recorded, open + 1), "{id}");
        assert_eq!(paid(&node).refund_id, id);
    }
    // Whoever has no receipt is the till's to judge.
    let open = exceptions(&node);
    assert_eq!(answer(&mut node, unproven("b-4", "B", Some(900), reported())).outcome(), Recorded);
    assert_eq!((exceptions(&node), node.cell("A").customer_returned_total), (open, came_back + 3));
    sound(&node, "returns that do not fit");
}

/// One refund was refused, and another waits for a second person. The till paid both anyway, and reports them.
#[test]
fn a_return_that_was_asked_for_and_not_given_is_booked_when_a_till_reports_it() {
    let (mut node, there) = (store(), ("t-77", "store-2"));
    is(&mut node, "ann");
    node.ask(ask("b-1")).unwrap();
    node.follow(decided("b-1", None, Some(Reason::ExceedsReturnable))).unwrap();
    node.ask(ask("b-2")).unwrap();
    answer(&mut node, back("b-2", there, 2, Some(800), limited(500)));
    for id in ["b-1", "b-2"] {
        for outcome in [Recorded, Repeated] {
            let reported = CounterTerms { has_happened: true, ..CounterTerms::default() };
            assert_eq!(answer(&mut node, back(id, there, 2, Some(800), reported)).outcome(), outcome, "{id}");
            assert_eq!((paid(&node).refund_id.as_str(), paid(&node).amount_minor), (id, 800));
        }
    }
    is(&mut node, "dana");
    assert_eq!(node.reason(approve("b-2")), Some(Reason::RefundNotPending), "it is paid once");
    sound(&node, "paid after a refusal");
}

/// A till uses the same number for every sale that it does not know.
#[test]
fn returns_that_wait_for_one_sale_fit_into_the_store() {
    let mut node = store();
    let reported = CounterTerms { has_happened: true, ..CounterTerms::default() };
    let Command::ReturnAtCounter(one) = back("b", ("unknown", "dc-1"), 1, None, reported) else { panic!("no return") };
    for n in 0..80 {
        let (return_id, lines) = (doc(&format!("b-{n}")), vec![one.lines[0].clone(); 100]);
        node.ask(Command::ReturnAtCounter(ReturnAtCounter { return_id, lines, ..one.clone() })).unwrap();
    }
    let longest = node.stored.values().map(Vec::len).max().unwrap();
    assert!(longest < 65 * 1024, "{longest} bytes");
    assert_eq!(node.cell("A").return_pending, 8_000 + store().cell("A").return_pending, "all of them are booked");
}

fn with_day(minor: i64, day_minor: i64) -> CounterTerms {
    let day = limited(day_minor).limit.map(Box::new);
    CounterTerms { limit: Some(wire::RefundLimit { minor, day, ..Default::default() }), ..due() }
}

fn void_with(id: &str, terms: CounterTerms) -> Command {
    let Command::VoidSale(asked) = void(id, &[("A", 1)]) else { unreachable!("a void") };
    Command::VoidSale(VoidSale { terms, ..asked })
}

#[test]
fn a_return_of_our_own_sale_above_the_limit_waits() {
    let (mut node, here) = (sold(3), ("c-2", "dc-1"));
    assert_eq!(pays(&mut node, back("b-1", here, 1, None, limited(300))), (167, 0));
    let tenth = CounterTerms { fee_ppm: 100_000, ..limited(300) };
    let waits = answer(&mut node, back("b-2", here, 1, None, tenth)).refund.unwrap();
    assert_eq!((waits.state(), waits.refunded_before_minor), (RefundState::WaitingForApproval, 167));
    assert_eq!(paid(&node).refund_id, "b-1", "nothing is booked");
    is(&mut node, "dana");
    node.ask(approve("b-2")).unwrap();
    assert_eq!((paid(&node).amount_minor, paid(&node).fee_minor), (151, 16));
    assert_eq!(pays(&mut node, back("b-3", here, 1, None, due())), (166, 0), "the sale has counted both");
    sound(&node, "a second person");
}

#[test]
fn what_a_till_has_paid_above_the_limit_is_an_exception() {
    let mut node = sold(3);
    let reported = || CounterTerms { has_happened: true, ..limited(100) };
    assert!(answer(&mut node, unproven("b-1", "A", Some(100), reported())).exception_id.is_empty());
    assert!(!answer(&mut node, unproven("b-2", "A", Some(101), reported())).exception_id.is_empty());
    node.ask(record("c-3", &[("A", 1)])).unwrap();
    let before = exceptions(&node);
    assert_eq!(node.reason(void_with("c-3", limited(100))), Some(Reason::RefundNeedsApproval));
    node.ask(void_with("c-3", reported())).unwrap();
    assert_eq!(exceptions(&node), before + 1);
}

proptest::proptest! {
    #[test]
    fn a_person_pays_no_more_at_the_till_than_their_daily_limit(
        day_minor in 0i64..900,
        steps in proptest::collection::vec((0u8..5, 1i64..200), 1..16),
    ) {
        let mut node = sold(3);
        for (n, (what, minor)) in steps.into_iter().enumerate() {
            let (id, terms) = (format!("b-{n}"), with_day(400, day_minor));
            let _ = node.ask(match what {
                0 => back(&id, ("c-2", "dc-1"), 1, None, terms),
                1 => back(&id, ("c-9", "dc-1"), 1, Some(minor), terms),
                2 => back(&id, ("t-77", "store-2"), 1, Some(minor), terms),
                3 => unproven(&id, "A", Some(minor), terms),
                _ => keep(&id, minor, terms),
            });
            let _ = node.ask(approve(&id));
        }
        let paid = node.facts().into_iter().map(|fact| match fact {
            Fact::CounterRefundPaid(fact) => fact.amount_minor,
            _ => 0,
        });
        proptest::prop_assert!(paid.sum::<i64>() <= day_minor);
    }
}

#[test]
fn a_refund_without_a_receipt_includes_the_tax_of_each_line() {
    let mut node = TestNode::new(GrantPolicy { floor: 99, walk_in_reserve: 0 });
    node.range("A");
    node.range("B");
    node.receive("r-9", "A", 5);
    node.ask(sale("c-9", &[("A", 1)])).unwrap();
    let rate = |rate_ppm| {
        let regime = wire::TaxRegime::Vat.into();
        let taxes = vec![wire::TaxLine { jurisdiction: "IE".into(), regime, rate_ppm, ..Default::default() }];
        wire::LinePrice { taxes, ..Default::default() }
    };
    let terms = CounterTerms { has_happened: true, prices: vec![rate(250_000), rate(0)], ..CounterTerms::default() };
    let (lines, refund) = ([goods("A", 1), goods("B", 1)].concat(), Some((euros(800), Cash)));
    node.ask(Command::ReturnWithoutReceipt(ReturnWithoutReceipt { return_id: doc("b-9"), lines, refund, terms }))
        .unwrap();
    // A was sold for 5.00, and B never.
    let parts: Vec<_> = paid(&node).prices.iter().map(|price| (price.sales_minor, price.taxes[0].tax_minor)).collect();
    assert_eq!(parts, [(400, 100), (300, 0)]);
}

#[test]
fn a_person_s_returns_without_a_receipt_add_up_over_the_day() {
    let mut node = sold(2);
    let waits = |node: &mut TestNode, id: &str| {
        let refund = answer(node, unproven(id, "A", None, limited(500))).refund.unwrap();
        refund.state() == RefundState::WaitingForApproval
    };
    assert_eq!(["b-1", "b-2", "b-3"].map(|id| waits(&mut node, id)), [false, false, true], "2.50 each");
    is(&mut node, "ben");
    node.ask(approve("b-3")).unwrap();
    assert_eq!(["b-4", "b-5"].map(|id| waits(&mut node, id)), [false, false], "an approval is not the approver's own");
    node.now += 24 * HOUR;
    assert!(!waits(&mut node, "b-6"));
}

#[test]
fn a_till_s_returns_without_a_receipt_add_up_by_cashier_and_day() {
    let mut node = sold(2);
    node.principal = Principal { kind: PrincipalKind::System, id: "till".into() };
    let by = |cashier: &str| CounterTerms { cashier: cashier.into(), ..limited(300) };
    let waits = |node: &mut TestNode, id: &str, cashier: &str| {
        let refund = answer(node, unproven(id, "A", None, by(cashier))).refund.unwrap();
        refund.state() == RefundState::WaitingForApproval
    };
    let asked = [("b-1", "maya"), ("b-2", "Maya"), ("b-3", "noor"), ("b-4", ""), ("b-5", "")];
    assert_eq!(asked.map(|(id, cashier)| waits(&mut node, id, cashier)), [false, true, false, false, true]);
    let yesterday = Some(node.now - 24 * HOUR);
    for (id, time_ms, is_excess) in [("b-6", None, true), ("b-7", yesterday, false), ("b-8", yesterday, true)] {
        let reported = CounterTerms { has_happened: true, time_ms, ..by("maya") };
        let raised = answer(&mut node, unproven(id, "A", Some(250), reported)).exception_id;
        assert_eq!(!raised.is_empty(), is_excess, "{id}");
    }
    is(&mut node, "maya");
    assert!(waits(&mut node, "b-9", "olu"), "a person's own total counts, whomever they name");
    sound(&node, "cashiers");
}

#[test]
fn returns_of_another_store_s_sale_add_up() {
    let (mut node, there) = (store(), ("t-77", "store-2"));
    is(&mut node, "ann");
    for (id, state) in [("b-1", RefundState::Paid), ("b-2", RefundState::WaitingForApproval)] {
        node.ask(ask(id)).unwrap();
        node.follow(decided(id, Some(300), None)).unwrap();
        assert_eq!(answer(&mut node, back(id, there, 2, None, limited(500))).refund.unwrap().state(), state);
    }
    answer(&mut node, back("b-3", ("t-77", "store-3"), 2, Some(300), limited(500)));
    assert_eq!(paid(&node).refund_id, "b-3", "a third store's receipt of that number is another sale");
    let before = exceptions(&node);
    answer(&mut node, back("b-4", there, 2, Some(300), CounterTerms { has_happened: true, ..limited(500) }));
    assert_eq!(exceptions(&node), before + 2, "the sale is unchecked, and the limit is exceeded");
    sound(&node, "another store's sale in parts");
}

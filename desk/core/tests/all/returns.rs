//! Tests how receipts, inspections, refunds and authorisations join into returns, and the cases of the risk score.

use stockmesh_desk_core::returns::of_order;
use stockmesh_desk_core::returns::risk::{OrderConduct, conduct, score};
use stockmesh_desk_core::story::Told;
use stockmesh_office_proto::v1::ListedReturnState::{Cancelled, Done, Expected, Expired, ToInspect, ToRefund};
use stockmesh_office_proto::v1::{ListedReturnState, ProposedReturnLine, ReturnRiskLevel, ReturnRiskSignal};
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::coordinator::v1::{ReturnAuthorisation, ReturnAuthorisationLine, ReturnAuthorisationState};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{BoughtHere, RefundCommitted, RefundPaidOffline, ReturnInspected, ReturnReceived};
use stockmesh_types::{BusinessDate, LogTime, Reason};

use crate::story::{COORDINATOR, HOUR, MONDAY, key, placed, shipped, told};

type Step = (&'static str, Fact);

const LEEDS: &str = "node/leeds";
const YORK: &str = "node/york";

fn today() -> BusinessDate {
    LogTime(MONDAY).date()
}

/// Facts of an order of three mugs for 3.00 that has shipped, followed by these steps an hour apart.
fn after(steps: &[Step]) -> Vec<Told> {
    let first = [(COORDINATOR, placed(&[("MUG", 3)])), (LEEDS, shipped("s-1", &[(1, "MUG", 3)], false))];
    let steps = first.into_iter().chain(steps.iter().cloned());
    told((0..).zip(steps).map(|(hours, (writer, fact))| (writer, hours, fact)).collect())
}

/// Id, state and refunded amount of each return. They must be the same in any order of arrival.
fn returns(steps: &[Step], authorisations: &[ReturnAuthorisation]) -> Vec<(String, ListedReturnState, i64)> {
    let mut facts = after(steps);
    let rows = of_order(&facts, authorisations, today());
    facts.reverse();
    assert_eq!(of_order(&facts, authorisations, today()), rows);
    let refunded = |money: Option<&Money>| money.map_or(0, |money| money.minor);
    rows.iter().map(|row| (row.return_id.clone(), row.state(), refunded(row.refunded.as_ref()))).collect()
}

fn row(return_id: &str, state: ListedReturnState, refunded_minor: i64) -> (String, ListedReturnState, i64) {
    (return_id.to_owned(), state, refunded_minor)
}

fn authorised(quantity: i64) -> ReturnAuthorisation {
    ReturnAuthorisation {
        authorisation_id: "R-1".to_owned(),
        order_id: "10398".to_owned(),
        lines: vec![ReturnAuthorisationLine { line: 1, quantity, received: 0 }],
        state: ReturnAuthorisationState::Open.into(),
        created_time_ms: MONDAY,
        ..ReturnAuthorisation::default()
    }
}

fn mugs(return_id: &str, quantity: i64) -> ReturnReceived {
    let (return_id, order_id) = (return_id.to_owned(), "10398".to_owned());
    ReturnReceived { return_id, order_id, line: 1, stock_key: key("MUG"), quantity, ..ReturnReceived::default() }
}

fn received(node: &'static str, return_id: &str, quantity: i64) -> Step {
    (node, Fact::ReturnReceived(mugs(return_id, quantity)))
}

fn inspected(node: &'static str, return_id: &str, quantity: i64) -> Step {
    (node, Fact::ReturnInspected(ReturnInspected { return_id: return_id.to_owned(), quantity, ..Default::default() }))
}

/// A refund from the office, which names no receipt.
fn refunded(quantity: i64, minor: i64, with_return: bool) -> Step {
    let amount = Some(Money { currency_code: "GBP".to_owned(), minor });
    let refund = RefundCommitted { line: 1, quantity, with_return, amount, ..RefundCommitted::default() };
    (COORDINATOR, Fact::RefundCommitted(refund))
}

#[test]
fn returns_at_a_till_count_like_those_of_orders() {
    use stockmesh_desk_core::returns::risk::{conduct_at_till, score};
    use stockmesh_proto::feed::v1::{CounterRefundPaid, CounterSaleLine, SaleUnits, SoldAtCounter};
    let price = Some(stockmesh_proto::common::v1::LinePrice { sales_minor: 9_000, ..Default::default() });
    let sale = SoldAtCounter {
        lines: vec![CounterSaleLine { quantity: 1, price, ..Default::default() }],
        ..Default::default()
    };
    let units = vec![SaleUnits { quantity: 1, ..Default::default() }];
    let back = [CounterRefundPaid { return_ids: vec!["r".into()], amount_minor: 9_000, units, ..Default::default() }];
    let level = |refunds: &[CounterRefundPaid]| score(&vec![conduct_at_till(&sale, refunds); 6]).level();
    assert_eq!([level(&[]), level(&back)], [ReturnRiskLevel::Low, ReturnRiskLevel::High]);
}

#[test]
fn an_authorised_return_is_one_row_from_its_authorisation_to_its_refund() {
    let named = ReturnReceived { authorisation_id: "R-1".to_owned(), ..mugs("a", 1) };
    let steps = [
        ((YORK, Fact::ReturnReceived(named)), ToInspect, 0),
        (inspected(YORK, "a", 1), ToRefund, 0),
        (refunded(1, 100, true), Expected, 100),
        // Staff don't always enter the authorisation.
        (received(LEEDS, "b", 1), ToInspect, 100),
        (refunded(1, 90, true), ToInspect, 190),
        (inspected(LEEDS, "b", 1), Done, 190),
    ];
    let mut so_far = Vec::new();
    assert_eq!(returns(&so_far, &[authorised(2)]), [row("R-1", Expected, 0)]);
    for (step, state, refunded_minor) in steps {
        so_far.push(step);
        assert_eq!(returns(&so_far, &[authorised(2)]), [row("R-1", state, refunded_minor)], "{so_far:?}");
    }
}

#[test]
fn an_authorisation_without_goods_ends_after_its_last_day_or_when_it_is_cancelled() {
    let until = |day: &str| [ReturnAuthorisation { valid_until: day.to_owned(), ..authorised(1) }];
    assert_eq!(returns(&[], &until("2026-12-07")), [row("R-1", Expected, 0)]);
    assert_eq!(returns(&[], &until("2026-12-06")), [row("R-1", Expired, 0)]);
    assert_eq!(returns(&[received(YORK, "a", 1)], &until("2026-12-06")), [row("R-1", ToInspect, 0)]);
    let state = ReturnAuthorisationState::Cancelled.into();
    let cancelled = [ReturnAuthorisation { state, closed_time_ms: MONDAY + HOUR, ..authorised(1) }];
    assert_eq!(returns(&[received(YORK, "a", 1)], &cancelled), [row("R-1", Cancelled, 0), row("york/a", ToInspect, 0)]);
}

#[test]
fn a_refund_goes_to_the_receipt_that_it_names_or_else_to_the_earliest_units() {
    let back = [received(LEEDS, "a", 1), received(LEEDS, "b", 1), received(YORK, "a", 1)];
    let checked = [inspected(LEEDS, "a", 1), inspected(LEEDS, "b", 1), inspected(YORK, "a", 1)];
    let with = |refund: Step| returns(&[&back[..], &checked[..], &[refund][..]].concat(), &[]);
    assert_eq!(with(refunded(2, 200, true)), [row("leeds/a", Done, 200), row("york/a", ToRefund, 0)]);
    assert_eq!(with(refunded(3, 100, true)), [row("leeds/a", Done, 67), row("york/a", Done, 33)]);
    let (return_id, currency_code) = ("a".to_owned(), "GBP".to_owned());
    let paid =
        RefundPaidOffline { line: 1, quantity: 1, return_id, amount_minor: 100, currency_code, ..Default::default() };
    assert_eq!(with((YORK, Fact::RefundPaidOffline(paid))), [row("leeds/a", ToRefund, 0), row("york/a", Done, 100)]);
}

#[test]
fn goods_that_are_owed_nothing_do_not_wait_for_a_refund() {
    let other_serial = ReturnReceived { bought_here: BoughtHere::OtherUnits.into(), ..mugs("a", 1) };
    let other_item = ReturnReceived { stock_key: key("TEA"), ..mugs("a", 1) };
    for back in [other_serial, other_item] {
        let steps = [(YORK, Fact::ReturnReceived(back)), inspected(YORK, "a", 1)];
        assert_eq!(returns(&steps, &[]), [row("york/a", Done, 0)]);
        let facts = after(&steps);
        let order = conduct(&facts, &of_order(&facts, &[], today()), &[], MONDAY).unwrap();
        assert_eq!((order.wrong_goods, order.returned_units), (true, 0));
    }
    let paid_already = [refunded(3, 300, false), received(YORK, "a", 3), inspected(YORK, "a", 3)];
    assert_eq!(returns(&paid_already, &[]), [row("york/a", Done, 0)]);
}

#[test]
fn wrong_goods_that_the_site_cleared_and_resold_count_as_an_ordinary_return() {
    use stockmesh_proto::common::v1::ExceptionCode;
    use stockmesh_proto::feed::v1::Disposition::{Resale, WriteOff};
    use stockmesh_proto::feed::v1::{ExceptionRaised, ExceptionResolved};
    let back = ReturnReceived { bought_here: BoughtHere::OtherUnits.into(), ..mugs("a", 2) };
    let code = ExceptionCode::ReturnFraudSuspected.into();
    let raised = ExceptionRaised { exception_id: "7".into(), code, document_id: "a".into(), ..Default::default() };
    let closed = ExceptionResolved { exception_id: "7".into(), ..Default::default() };
    for (closed_at, disposition, quantity, expected) in [
        (YORK, Resale, 2, (false, 2)),
        (YORK, Resale, 1, (true, 0)),
        (YORK, WriteOff, 2, (true, 0)),
        (LEEDS, Resale, 2, (true, 0)),
    ] {
        let seen =
            ReturnInspected { return_id: "a".into(), quantity, disposition: disposition.into(), ..Default::default() };
        let facts = after(&[
            (YORK, Fact::ReturnReceived(back.clone())),
            (YORK, Fact::ExceptionRaised(raised.clone())),
            (closed_at, Fact::ExceptionResolved(closed.clone())),
            (YORK, Fact::ReturnInspected(seen)),
        ]);
        let order = conduct(&facts, &of_order(&facts, &[], today()), &[], MONDAY).unwrap();
        assert_eq!((order.wrong_goods, order.returned_units), expected, "{closed_at} {disposition:?} {quantity}");
    }
}

#[test]
fn expected_and_proposed_units_count_as_returned_up_to_those_that_left() {
    let facts = after(&[]);
    let rows = of_order(&facts, &[authorised(1)], today());
    let propose = |line: u32, quantity: i64| {
        let order = conduct(&facts, &rows, &[ProposedReturnLine { line, quantity }], MONDAY);
        order.map(|order| (order.returned_units, order.returned_minor)).map_err(|reject| (reject.reason, reject.field))
    };
    assert_eq!([propose(1, 1), propose(1, i64::MAX)], [Ok((2, 200)), Ok((3, 300))]);
    assert_eq!(propose(2, 1), Err((Reason::UnknownOrderLine, "lines[0].line".to_owned())));
    assert_eq!(propose(1, 0), Err((Reason::QuantityNotPositive, "lines[0].quantity".to_owned())));
}

#[test]
fn exchanged_goods_are_overdue_after_30_days_and_a_small_price_cut_is_no_claim() {
    let order = |refund: Step, days: i64| {
        let facts = after(&[refund]);
        let order =
            conduct(&facts, &of_order(&facts, &[authorised(1)], today()), &[], MONDAY + days * 24 * HOUR).unwrap();
        (order.goods_not_back, order.refund_without_return)
    };
    assert_eq!([order(refunded(1, 100, true), 29), order(refunded(1, 100, true), 31)], [(false, false), (true, false)]);
    assert_eq!([order(refunded(1, 49, false), 31), order(refunded(1, 50, false), 31)], [(false, false), (false, true)]);
}

/// Equal orders: units and pounds shipped, and units and pounds returned.
fn orders(count: usize, shipped: (i64, i64), returned: (i64, i64)) -> Vec<OrderConduct> {
    let order = OrderConduct {
        currency_code: "GBP".to_owned(),
        shipped_units: shipped.0,
        shipped_minor: shipped.1 * 100,
        returned_units: returned.0,
        returned_minor: returned.1 * 100,
        ..OrderConduct::default()
    };
    vec![order; count]
}

#[test]
fn the_score_is_high_only_for_a_pattern() {
    use ReturnRiskLevel::{High, Low, Medium};
    use ReturnRiskSignal::{GoodsNotBack, RefundsWithoutReturn, ReturnRate, ReturnedValue, WrongGoods};
    let marked = |count: usize, mark: fn(&mut OrderConduct)| {
        let mut orders = orders(count, (1, 80), (0, 0));
        orders.iter_mut().for_each(mark);
        orders
    };
    let wrong = |count| marked(count, |order| order.wrong_goods = true);
    let not_back = |count| marked(count, |order| order.goods_not_back = true);
    let claimed = |count| marked(count, |order| order.refund_without_return = true);
    let everything = marked(1, |order| (order.wrong_goods, order.goods_not_back) = (true, true));
    let mut in_yen = orders(1, (1, 9_000), (1, 9_000));
    in_yen[0].currency_code = "JPY".to_owned();
    let cases = [
        ("no orders", vec![], 0, Low, vec![]),
        ("a first return, of a dear sofa", orders(1, (1, 4_000), (1, 4_000)), 0, Low, vec![]),
        ("two small orders came back", orders(2, (1, 40), (1, 40)), 0, Low, vec![]),
        ("one of three garments, always", orders(30, (3, 120), (1, 40)), 0, Low, vec![]),
        (
            "one of three, always the dearest",
            orders(30, (3, 300), (1, 297)),
            54,
            Medium,
            vec![ReturnedValue, ReturnRate],
        ),
        ("three sizes, of which one is kept", orders(6, (3, 90), (2, 60)), 24, Low, vec![ReturnRate]),
        ("a wholesaler returns 2 %", orders(50, (500, 10_000), (10, 200)), 0, Low, vec![]),
        ("three small orders came back", orders(3, (1, 40), (1, 40)), 30, Medium, vec![ReturnRate]),
        ("six small orders came back", orders(6, (1, 40), (1, 40)), 60, High, vec![ReturnRate]),
        ("three cameras came back", orders(3, (1, 800), (1, 800)), 60, High, vec![ReturnRate, ReturnedValue]),
        ("coats come back, socks stay", orders(8, (2, 305), (1, 300)), 66, High, vec![ReturnRate, ReturnedValue]),
        ("yen are not added to pounds", [orders(1, (1, 40), (1, 40)), in_yen].concat(), 0, Low, vec![]),
        ("one wrong serial number", wrong(1), 40, Medium, vec![WrongGoods]),
        ("wrong goods for one exchange", everything, 40, Medium, vec![WrongGoods]),
        ("two wrong serial numbers", wrong(2), 80, High, vec![WrongGoods]),
        ("exchanged goods stayed away twice", not_back(2), 60, High, vec![GoodsNotBack]),
        ("one parcel was lost", claimed(1), 0, Low, vec![]),
        ("five of five parcels were lost", claimed(5), 60, High, vec![RefundsWithoutReturn]),
        ("five of fifty parcels were lost", [claimed(5), orders(45, (1, 80), (0, 0))].concat(), 0, Low, vec![]),
        ("the score ends at 100", [wrong(3), not_back(3)].concat(), 100, High, vec![WrongGoods, GoodsNotBack]),
    ];
    for (case, history, points, level, signals) in cases {
        let risk = score(&history);
        let found: Vec<ReturnRiskSignal> = risk.reasons.iter().map(|reason| reason.signal()).collect();
        assert_eq!((risk.score, risk.level(), found), (points, level, signals), "{case}");
    }
}

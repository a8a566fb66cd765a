//! Cases from buyers of other systems, and the ways in which one person might pass the limit.

use stockmesh_office_proto::v1::PurchaseVerdict::{AboveDailyLimit, AboveLimit, NoPrice, NoRate, WithinLimit};
use stockmesh_office_proto::v1::{
    AmendPurchaseRequest, ConfirmPurchaseRequest, PurchaseDraft, PurchaseLimits, PurchaseLineEntry, PurchaseRate,
    PurchaseReceipt, PurchaseVerdict,
};
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::coordinator::v1::{PurchaseOrder, PurchaseOrderState};
use stockmesh_proto::desk::v1::HeldGoods;
use stockmesh_proto::feed::v1::ExchangeRate;
use stockmesh_proto::finance::v1::KnownExchangeRate;
use stockmesh_replenishment::{PriceBreak, Prices};
use stockmesh_types::{Currency, Money, Principal};

use super::limits::{Allowance, assess, with_surplus};
use super::placing::{Call, follow, next_call, to_place};
use super::pricing::{Price, Quote, Quotes};
use super::*;

const DUE: &str = "2027-03-15";
/// 2027-03-01.
const NOW_MS: i64 = 1_803_859_200_000;

fn day(date: &str) -> BusinessDate {
    BusinessDate::parse(date).unwrap()
}

fn today() -> BusinessDate {
    day("2027-03-01")
}

fn user(name: &str) -> Principal {
    Principal::parse(&format!("user/{name}")).unwrap()
}

fn quotes() -> Quotes {
    let listed = |pack_units, pack_price_minor| Quote {
        prices: Prices { pack_units, minimum_units: 0, breaks: vec![PriceBreak { from_units: 1, pack_price_minor }] },
        ..Quote::default()
    };
    let cut_in_the_list = Quote { recent: Some(Price { quantity: 2, cost_minor: 20_000 }), ..listed(1, 1) };
    let all = [
        ("LAMP", listed(1, 4_900)),
        ("MUG", listed(10, 2_400)),
        ("EGG", listed(12, 1_000)),
        ("RUG", cut_in_the_list),
        ("NEW", Quote::default()),
    ];
    all.into_iter().map(|(item, quote)| (item.to_owned(), quote)).collect()
}

fn entry(item: &str, quantity: i64, line_cost_minor: Option<i64>) -> PurchaseLineEntry {
    PurchaseLineEntry { item: item.to_owned(), quantity, line_cost_minor, ..Default::default() }
}

fn first_line(quantity: i64, line_cost_minor: Option<i64>) -> PurchaseLineEntry {
    PurchaseLineEntry { line: 1, ..entry("", quantity, line_cost_minor) }
}

fn draft(lines: &[PurchaseLineEntry]) -> Purchase {
    let mut order = Purchase { state: PurchaseState::Draft.into(), currency_code: "CNY".into(), ..Default::default() };
    let content = PurchaseDraft { expected_date: DUE.into(), lines: lines.to_vec(), ..Default::default() };
    pricing::fill(&mut order, &content, &quotes(), today()).unwrap();
    order
}

fn approved(lines: &[PurchaseLineEntry]) -> Purchase {
    let mut order = draft(lines);
    states::submit(&mut order, &user("bea")).unwrap();
    states::approve(&mut order, NOW_MS).unwrap();
    order
}

fn placed(lines: &[PurchaseLineEntry]) -> (Purchase, PurchaseOrder) {
    let mut order = approved(lines);
    let Some(Call::Create(remote)) = next_call(&order, None) else { panic!("an approved order is placed") };
    follow(&mut order, &remote);
    (order, remote)
}

/// A limit of 5,000 CNY.
fn allowance(earlier_minor: i64) -> Allowance {
    let limits = PurchaseLimits {
        buyers: Vec::new(),
        limit: Some(wire::Money { currency_code: "CNY".into(), minor: 500_000 }),
        rates: Vec::new(),
    };
    Allowance { limits, market_rate: None, earlier_minor, is_supplier_approved: true }
}

fn propose(order: &mut Purchase, lines: &[PurchaseLineEntry], earlier_minor: i64) -> Result<PurchaseVerdict, Reason> {
    let request = AmendPurchaseRequest { lines: lines.to_vec(), ..Default::default() };
    let change = amendment::prepare(order, &request, &quotes(), today()).map_err(|reject| reject.reason)?;
    let verdict = assess(order, &amendment::amended(order, &change).unwrap(), &allowance(earlier_minor)).verdict();
    amendment::propose(order, change, &user("bea")).map_err(|reject| reject.reason)?;
    Ok(verdict)
}

fn receipt(receipt_id: &str, item: &str, good: i64, date: &str) -> PurchaseReceipt {
    PurchaseReceipt {
        receipt_id: receipt_id.into(),
        item: item.into(),
        good,
        received: good,
        date: date.into(),
        ..Default::default()
    }
}

fn still_coming(order: &Purchase, arrived: &mut [PurchaseReceipt]) -> Vec<i64> {
    let lines = receipts::supply_lines(order);
    receipts::attribute(&lines, arrived);
    lines.iter().map(|line| line.outstanding(arrived)).collect()
}

#[test]
fn too_much_on_one_line_hides_no_other() {
    let (mut order, mut remote) = placed(&["LAMP", "MUG", "RUG"].map(|item| entry(item, 10, None)));
    let arrived = &mut [receipt("R-1", "LAMP", 30, DUE)];
    remote.lines[0].received = 30;
    follow(&mut order, &remote);
    assert_eq!((still_coming(&order, arrived), order.state()), (vec![0, 10, 10], PurchaseState::PartlyReceived));
    let in_full: Vec<bool> =
        receipts::deliveries(&order, arrived).iter().map(|line| line.good >= line.ordered).collect();
    assert_eq!(in_full, [true, false, false]);
    states::close(&mut order, NOW_MS).unwrap();
    assert_eq!((still_coming(&order, arrived), order.state()), (vec![0, 0, 0], PurchaseState::Closed));
    assert!(matches!(next_call(&order, Some(&remote)), Some(Call::Close(close)) if !close.cancel));
}

#[test]
fn supply_counts_until_the_desk_has_the_stock_whoever_hears_first() {
    let lines = [entry("LAMP", 15, None)];
    let (mut order, mut remote) = placed(&lines);
    let arrived = &mut [receipt("R-1", "LAMP", 15, DUE)];
    assert_eq!(still_coming(&order, arrived), [0]);
    (remote.lines[0].received, remote.closed_time_ms) = (15, NOW_MS);
    remote.set_state(PurchaseOrderState::Received);
    follow(&mut order, &remote);
    assert_eq!([still_coming(&order, &mut []), still_coming(&order, arrived)], [[15], [0]]);

    let mut waiting = draft(&lines);
    states::submit(&mut waiting, &user("bea")).unwrap();
    for order in [&draft(&lines), &waiting, &approved(&lines)] {
        assert_eq!(still_coming(order, &mut []), [15]);
    }
    states::reject(&mut waiting, &user("carl")).unwrap();
    assert_eq!(still_coming(&waiting, &mut []), [0]);
}

#[test]
fn units_are_never_taken_for_packs() {
    let (order, remote) = placed(&[entry("MUG", 40, None)]);
    assert_eq!((order.lines[0].pack_size, remote.lines[0].quantity, remote.lines[0].cost_minor), (10, 40, 9_600));
    let check = |eggs, minor| {
        let minimum = Money { currency: Currency::new("CNY").unwrap(), minor };
        pricing::check_terms(&draft(&[entry("EGG", eggs, None)]), &quotes(), minimum).map_err(|reject| reject.message)
    };
    assert_eq!(check(200, 0).unwrap_err(), "EGG is sold in packs of 12: enter 192 or 204");
    assert_eq!(check(204, 17_000), Ok(()));
    assert!(check(204, 20_000).unwrap_err().ends_with("add goods for 30.00 CNY"));
}

#[test]
fn a_unit_cost_gives_the_cost_of_its_line_back() {
    for (quantity, cost_minor, shown) in [(40, 9_600, "2.40"), (204, 17_000, "0.83333"), (1_000, 3_250, "0.0325")] {
        assert_eq!(unit_cost(&PurchaseLine { quantity, cost_minor, ..Default::default() }, "GBP").to_string(), shown);
        assert_eq!(pricing::line_cost_minor(shown, quantity, "GBP"), Some(cost_minor));
    }
}

#[test]
fn the_limit_is_in_the_companys_currency_at_a_rate_that_one_person_cannot_lower() {
    for (dollars, approved_rate, market_rate, verdict, yuan) in [
        (4_000, "6", "", AboveLimit, 24_000),
        (4_000, "", "6", AboveLimit, 24_000),
        (4_000, "", "", NoRate, 0),
        (4_000, "6", "0.01", AboveLimit, 24_000),
        (4_000, "", "0.01", NoRate, 40),
        (800, "6", "", WithinLimit, 4_800),
        (800, "6", "7", AboveLimit, 5_600),
    ] {
        let order = Purchase { currency_code: "USD".into(), ..draft(&[entry("NEW", 1, Some(dollars * 100))]) };
        let mut allowance = Allowance { market_rate: market_rate.parse().ok(), ..allowance(0) };
        allowance.limits.rates.push(PurchaseRate { currency_code: "USD".into(), rate: approved_rate.into() });
        let found = assess(&Purchase::default(), &order, &allowance);
        assert_eq!((found.verdict(), found.value_minor), (verdict, yuan * 100), "{approved_rate} and {market_rate}");
    }
}

#[test]
fn the_market_rate_is_the_latest_cross_rate_up_to_today() {
    let rates =
        [("USD", "2027-02-26", "1.25"), ("USD", "2027-01-04", "2"), ("USD", DUE, "9"), ("CNY", "2027-02-01", "7.5")];
    let known = rates.map(|(code, date, rate)| KnownExchangeRate {
        rate: Some(ExchangeRate { currency_code: code.into(), rate: rate.into() }),
        base_currency_code: "EUR".into(),
        date: date.into(),
        ..Default::default()
    });
    for (from, to, rate) in [("USD", "CNY", "6"), ("USD", "EUR", "0.8"), ("JPY", "EUR", "")] {
        assert_eq!(limits::market_rate(&known, from, to, today()), rate.parse().ok());
    }
}

#[test]
fn neither_low_prices_nor_split_orders_pass_the_limit() {
    for (line, earlier_minor, verdict) in [
        (entry("LAMP", 100, None), 0, WithinLimit),
        (entry("NEW", 1, Some(200_000)), 300_000, WithinLimit),
        (entry("NEW", 1, Some(300_000)), 300_000, AboveDailyLimit),
        (entry("LAMP", 100_000, Some(100)), 0, AboveLimit),
        (entry("RUG", 100_000, None), 0, AboveLimit),
        (entry("NEW", 100_000, Some(0)), 0, NoPrice),
    ] {
        let order = draft(&[line]);
        assert_eq!(assess(&Purchase::default(), &order, &allowance(earlier_minor)).verdict(), verdict, "{order:?}");
    }
}

#[test]
fn an_amendment_above_the_limit_waits_while_the_order_stands() {
    let (mut order, remote) = placed(&[entry("LAMP", 100, None)]);
    assert_eq!(propose(&mut order, &[first_line(120, None)], 0), Ok(AboveLimit));
    assert_eq!((total_minor(&order), next_call(&order, Some(&remote))), (490_000, None));
    assert_eq!(propose(&mut order, &[first_line(130, None)], 0), Err(Reason::PurchaseOrderState));
    assert!(!states::is_independent(&order, &user("Bea")) && states::is_independent(&order, &user("carl")));
    states::approve(&mut order, NOW_MS).unwrap();
    let Some(Call::Amend(call)) = next_call(&order, Some(&remote)) else { panic!("the coordinator is told") };
    assert_eq!((call.lines[0].quantity, call.lines[0].cost_minor), (120, 588_000));
    // After a crash, the job finds that the coordinator has it.
    assert_eq!(next_call(&order, Some(&to_place(&order))), None);
}

#[test]
fn an_approval_covers_only_its_goods_and_prices() {
    for (ordered, lines, earlier_minor, verdict) in [
        (1_000, vec![first_line(900, None)], 900_000, Ok(WithinLimit)),
        (1_000, vec![first_line(1_001, None)], 0, Ok(AboveLimit)),
        (1_000, vec![first_line(2_000, Some(4_900_000))], 0, Ok(AboveLimit)),
        (1_000, vec![first_line(1, Some(4_900_000))], 0, Ok(AboveLimit)),
        (1_000, vec![first_line(0, None), entry("NEW", 1, Some(4_000_000))], 0, Ok(AboveLimit)),
        (10, vec![first_line(100, None)], 0, Ok(WithinLimit)),
        (10, vec![first_line(100, None)], 441_000, Ok(AboveDailyLimit)),
        (10, vec![first_line(10, None)], 0, Err(Reason::MissingField)),
        (10, vec![first_line(0, None)], 0, Err(Reason::MissingField)),
        (10, vec![first_line(5, None), first_line(6, None)], 0, Err(Reason::DuplicateLine)),
        (10, vec![first_line(20, Some(-1))], 0, Err(Reason::AmountNegative)),
    ] {
        let (mut order, _) = placed(&[entry("LAMP", ordered, None)]);
        assert_eq!(propose(&mut order, &lines, earlier_minor), verdict, "{lines:?}");
    }
}

#[test]
fn an_order_is_placed_once_and_never_mistaken_for_another_with_its_number() {
    let mut order = approved(&[entry("LAMP", 10, None)]);
    let (own, other) = (to_place(&order), to_place(&draft(&[entry("MUG", 10, None)])));
    assert_eq!(next_call(&draft(&[entry("LAMP", 10, None)]), None), None);
    assert_eq!([next_call(&order, Some(&own)), next_call(&order, Some(&other))], [None, None]);
    assert!(placing::is_same(&order, &own) && !placing::is_same(&order, &other));
    // A call that timed out may still arrive after the buyer has cancelled.
    states::close(&mut order, NOW_MS).unwrap();
    assert_eq!([next_call(&order, None), next_call(&order, Some(&other))], [None, None]);
    assert!(matches!(next_call(&order, Some(&own)), Some(Call::Close(close)) if close.cancel));
}

#[test]
fn the_ordered_date_is_kept_and_a_reversed_receipt_does_not_meet_it() {
    let confirm = |order: &mut Purchase, date: &str, on: &str| {
        let request = ConfirmPurchaseRequest { expected_date: date.into(), ..Default::default() };
        states::confirm(order, &request, day(on), NOW_MS).unwrap();
        order.lines[0].first_promised_date.clone()
    };
    let (mut order, _) = placed(&[entry("LAMP", 10, None)]);
    assert_eq!(confirm(&mut order.clone(), "2027-03-20", "2027-03-16"), DUE);
    assert_eq!(confirm(&mut order, "2027-03-20", "2027-03-02"), DUE);
    assert_eq!(confirm(&mut order, "2027-03-30", "2027-03-10"), DUE);
    let late = "2027-03-30";
    let arrived =
        &mut [receipt("R-1", "LAMP", 10, DUE), receipt("R-1", "LAMP", -10, late), receipt("R-2", "LAMP", 8, late)];
    assert_eq!(still_coming(&order, arrived), [2]);
    let line = &receipts::deliveries(&order, arrived)[0];
    assert_eq!((line.good, line.good_on_time, line.first_receipt), (8, 0, Some(day(late))));
}

#[test]
fn a_new_date_moves_only_overdue_goods() {
    let lines =
        [(1, 0, ""), (2, 1, "2027-01-02"), (3, 2, "2027-01-02"), (4, 0, "2027-02-01")].map(|(line, received, date)| {
            PurchaseLine { line, quantity: 2, received, expected_date: date.into(), ..Default::default() }
        });
    let second = PurchaseLineEntry { line: 2, quantity: 2, expected_date: "2027-01-09".into(), ..Default::default() };
    for (date, expected) in [("2027-01-04", "2027-01-09"), ("2027-01-20", "")] {
        let order = Purchase { expected_date: date.into(), lines: lines.to_vec(), ..Default::default() };
        let moved = amendment::postponement(&order, "2027-01-05", "2027-01-09");
        assert_eq!((moved.expected_date.as_str(), moved.lines), (expected, vec![second.clone()]));
    }
}

#[test]
fn a_surplus_counts_towards_the_limit() {
    let (order, _) = placed(&[entry("LAMP", 2, None)]);
    let verdict = |units: i64, arrived_damaged: bool, earlier_minor: i64| {
        let goods = HeldGoods { inbound_line: 1, arrived_damaged, ..HeldGoods::default() };
        with_surplus(&order, &goods, units).map(|after| assess(&order, &after, &allowance(earlier_minor)).verdict())
    };
    assert_eq!(verdict(1, false, 0), Some(WithinLimit));
    assert_eq!(verdict(198, false, 0), Some(AboveLimit));
    assert_eq!(verdict(1, false, 499_000), Some(AboveDailyLimit));
    assert_eq!(verdict(1, true, 499_000), None, "the damaged unit was ordered");
}

#[test]
fn a_sent_order_that_its_site_closes_short_gets_one_revision() {
    let (mut order, mut remote) = placed(&[entry("LAMP", 10, None)]);
    (order.sent_time_ms, remote.closed_time_ms, remote.lines[0].received) = (NOW_MS, NOW_MS, 4);
    remote.set_state(PurchaseOrderState::Closed);
    for _ in 0..2 {
        follow(&mut order, &remote);
        assert_eq!((order.state(), order.revision), (PurchaseState::Closed, 2));
    }
}

#[test]
fn a_price_cut_holds_for_goods_that_have_arrived_and_a_rise_only_if_asked() {
    for (cost_minor, reprices_received, is_repriced) in
        [(8_000, false, true), (12_000, false, false), (12_000, true, true), (10_000, true, false)]
    {
        let order = approved(&[entry("LAMP", 10, Some(10_000))]);
        let lines = vec![PurchaseLine { cost_minor, ..order.lines[0].clone() }];
        let amendment =
            stockmesh_office_proto::v1::PurchaseAmendment { lines, reprices_received, ..Default::default() };
        assert_eq!(amendment::repriced_lines(&order, &amendment) == [1], is_repriced, "{cost_minor}");
    }
}

#[test]
fn a_delivery_date_with_a_mistyped_year_is_refused() {
    let check = |date| super::check_date(date, BusinessDate::parse("2027-01-04").unwrap());
    assert_eq!(["", "2027-01-04", "2030-01-04"].map(check), [Ok(()), Ok(()), Ok(())]);
    assert!(check("2026-01-11").unwrap_err().message.contains("in the past"));
    assert!(check("2072-01-11").unwrap_err().message.contains("three years ahead"));
}

#[test]
fn more_units_get_the_price_break_unless_the_price_was_agreed_otherwise() {
    let mut quotes = quotes();
    quotes.get_mut("LAMP").unwrap().prices.breaks.push(PriceBreak { from_units: 10, pack_price_minor: 4_000 });
    let cost = |agreed, quantity| {
        amendment::price_at(&draft(&[entry("LAMP", 5, agreed)]).lines[0], quantity, &quotes).times(quantity)
    };
    assert_eq!([cost(None, 9), cost(None, 10), cost(Some(22_500), 10)], [44_100, 40_000, 45_000]);
}

#[test]
fn a_supplier_is_measured_by_the_order_whatever_the_buyer_accepts_and_the_site_gets_the_new_date() {
    let later = "2027-04-15";
    let measured = |by_supplier: bool| {
        let (mut order, _) = placed(&[entry("LAMP", 120, None), entry("LAMP", 10, None)]);
        let lines = vec![stockmesh_office_proto::v1::PurchaseLineDate { line: 1, expected_date: later.into() }];
        states::confirm(&mut order, &ConfirmPurchaseRequest { lines, ..Default::default() }, today(), NOW_MS).unwrap();
        assert_eq!(order.expected_date, DUE, "the second line is still due");
        let lines = vec![first_line(60, None), PurchaseLineEntry { line: 2, ..Default::default() }];
        let request = AmendPurchaseRequest { lines, by_supplier, ..Default::default() };
        let order =
            amendment::amended(&order, &amendment::prepare(&order, &request, &quotes(), today()).unwrap()).unwrap();
        assert_eq!(order.expected_date, later);
        let lines = receipts::deliveries(&order, &[PurchaseReceipt { line: 1, ..receipt("R-1", "LAMP", 60, later) }]);
        let result = crate::suppliers::performance::measure(&lines, &[], today()..=day(later), day(later));
        (result.due_lines, result.on_time_lines, result.in_full_lines)
    };
    assert_eq!(measured(true), (2, 0, 0));
    assert_eq!(measured(false), (1, 0, 1), "the buyer's own cut");
}

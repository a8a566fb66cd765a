//! Tests that holds and figures follow what an order was paid, up and down.

use serde_json::json;
use stockmesh_proto::feed::v1::{OrderHoldLifted, OrderTaxChanged};

use super::super::provider::tests::event;
use super::super::transfers::{Matched, take_back_matched};
use super::super::{UNCOLLECTED, close_problem};
use super::*;

fn dana() -> Principal {
    Principal { kind: PrincipalKind::User, id: "dana".to_owned() }
}

fn lines(line: u32, quantity: i64, sales_minor: i64) -> Vec<OrderLine> {
    let price = Some(LinePrice { sales_minor, ..LinePrice::default() });
    vec![OrderLine { line, quantity, price, ..OrderLine::default() }]
}

fn held() -> Fact {
    let hold = Some(OrderHold { reason: HoldReason::Payment.into(), ..OrderHold::default() });
    Fact::OrderHeld(OrderHeld { order_id: "o-1".to_owned(), hold })
}

fn lifted() -> Fact {
    Fact::OrderHoldLifted(OrderHoldLifted { order_id: "o-1".into(), reason: HoldReason::Payment.into(), judged: false })
}

#[test]
fn goods_added_to_an_order_that_was_paid_elsewhere_are_owed_and_never_refunded() {
    let mut shop = Shop::new();
    let order = Some(Order { order_id: "o-1".to_owned(), lines: lines(2, 3, 3_000), ..Order::default() });
    for fact in [placed("o-1", PaymentTerms::Prepaid), Fact::OrderPlaced(OrderPlaced { order, adds: true }), held()] {
        shop.tell(fact);
    }
    assert_eq!(shop.figures("o-1"), [8_000, 0, 5_000, 0, 3_000]);
    assert!(shop.problems("o-1")[0].starts_with("30.00 GBP more are not collected yet"));
    let cancelled = OrderLineCancelled { order_id: "o-1".into(), line: 2, cancelled_total: 3, ..Default::default() };
    shop.tell(Fact::OrderLineCancelled(cancelled));
    shop.tell(lifted());
    shop.tell(Fact::RefundCommitted(RefundCommitted { cancelled: true, ..refund("o-1", "r-1", 3_000) }));
    assert_eq!((shop.verbs("o-1"), shop.figures("o-1")), (vec![(Verb::Lift, 3_000)], [8_000, 0, 5_000, 0, 0]));
    assert!(shop.problems("o-1").is_empty());
}

#[test]
fn a_higher_tax_holds_an_order_until_it_is_collected() {
    let mut shop = Shop::new();
    shop.tell(placed("o-1", PaymentTerms::Prepaid));
    let changed = OrderTaxChanged { order_id: "o-1".to_owned(), lines: lines(1, 2, 5_200), ..Default::default() };
    shop.tell(Fact::OrderTaxChanged(changed));
    shop.tell(held());
    assert_eq!(shop.figures("o-1"), [5_200, 0, 5_000, 0, 200]);
    close_problem(shop.connection(), "o-1", "PAYMENT_MISSING", UNCOLLECTED, &dana()).unwrap();
    assert_eq!(shop.verbs("o-1"), [(Verb::Hold, 200), (Verb::Lift, 200)]);
    shop.tell(lifted());
    assert_eq!(shop.figures("o-1"), [5_200, 0, 5_200, 0, 0]);
}

#[test]
fn a_transfer_whose_match_is_undone_or_withdrawn_pays_nothing() {
    let mut shop = Shop::new();
    shop.tell(placed("o-1", PaymentTerms::Prepaid));
    let matched = Matched { order_id: "o-1".to_owned(), prefix: "bank-1".to_owned() };
    let pay = |request| {
        let amount = Money { currency_code: "GBP".to_owned(), minor: 5_000 };
        matched.add(shop.connection(), ("s-1", request), amount, &dana()).unwrap();
    };
    let paid = || (shop.moves().pop().unwrap().total_minor, shop.money("o-1").owed_minor);
    pay("r-1");
    assert_eq!(paid(), (5_000, 0));
    take_back_matched(shop.connection(), |_| true, &dana()).unwrap();
    pay("r-1");
    assert_eq!((paid(), shop.verbs("o-1")), ((0, 5_000), vec![(Verb::Hold, 5_000)]));
    pay("r-2");
    pay("r-3");
    assert_eq!(paid(), (5_000, 0));
    take_back_matched(shop.connection(), |payment| payment.method == "s-1", &dana()).unwrap();
    assert_eq!(paid(), (0, 5_000));
}

#[tokio::test]
async fn a_capture_in_the_dashboard_pays_the_order_and_a_refund_there_holds_it() {
    let (mut shop, (fake, stripe, _stop)) = (Shop::new(), open().await);
    shop.tell(placed("o-1", PaymentTerms::OnShipment));
    shop.pay("p-1", "o-1", Kind::Card, "pm_card", "stripe", 5_000);
    shop.work(&stripe).await;
    fake.lock().unwrap().intents.entry("pi_1".to_owned()).and_modify(|intent| {
        (intent.status, intent.captured) = ("succeeded".to_owned(), 5_000);
    });
    let news = event(&stripe, "payment_intent.succeeded", &json!({ "object": "payment_intent", "id": "pi_1" })).await;
    hear(shop.connection(), "stripe", &news, shop.now_ms).unwrap();
    shop.work(&stripe).await;
    assert_eq!(shop.figures("o-1"), [5_000, 0, 5_000, 0, 0]);
    let made = fake.lock().unwrap().refund_by_hand("pi_1", 5_000, 60);
    let news = event(&stripe, "refund.created", &made).await;
    hear(shop.connection(), "stripe", &news, shop.now_ms).unwrap();
    shop.work(&stripe).await;
    assert_eq!(shop.verbs("o-1").last(), Some(&(Verb::Hold, 5_000)));
}

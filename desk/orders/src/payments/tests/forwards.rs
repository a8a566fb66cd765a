//! Tests that a returned or cancelled exchange replacement is refunded the way the old order was paid.

use stockmesh_proto::feed::v1::ReturnReceived;
use stockmesh_service::access::Site;

use super::super::limits::of_confirmation;
use super::super::reconcile::pay_back_overpaid;
use super::super::{is_paid_back, trail};
use super::*;

fn back(order_id: &str, quantity: i64) -> Fact {
    let (return_id, order_id) = (format!("back-{order_id}"), order_id.to_owned());
    Fact::ReturnReceived(ReturnReceived { return_id, order_id, line: 1, quantity, ..ReturnReceived::default() })
}

fn for_goods(order_id: &str, refund_id: &str, quantity: i64, minor: i64) -> RefundCommitted {
    RefundCommitted { with_return: true, quantity, refunded_total: quantity, ..refund(order_id, refund_id, minor) }
}

impl Shop {
    /// Two units for 50.00 left on `o-1`, which a card paid.
    async fn with_sale(provider: &dyn PaymentProvider) -> Self {
        let mut shop = Self::new();
        shop.pay("p-1", "o-1", Kind::Card, "fine", "simulated", 5_000);
        shop.tell(placed("o-1", PaymentTerms::Prepaid));
        shop.tell(shipped("o-1", 2));
        shop.work(provider).await;
        shop
    }

    /// Units of an old order pay part of a new order, which costs 50.00.
    pub(super) fn exchange(&mut self, (old, new): (&str, &str), units: i64, minor: i64) {
        self.tell(placed(new, PaymentTerms::Prepaid));
        expect_credit(self.connection(), new, minor).unwrap();
        let refund = for_goods(old, &format!("for-{new}"), units, minor);
        self.tell(Fact::RefundCommitted(RefundCommitted { pays_order_id: new.to_owned(), ..refund }));
    }

    pub(super) fn problems(&self, order_id: &str) -> Vec<String> {
        self.money(order_id).problems.into_iter().map(|problem| problem.description).collect()
    }

    pub(super) fn is_paid_back(&self, order_id: &str, cause: &str) -> bool {
        is_paid_back(self.connection(), order_id, cause).unwrap()
    }

    fn confirm_last(&self, order_id: &str) {
        let number = commands_of(self.connection(), order_id).unwrap().pop().unwrap().number;
        let dana = Principal { kind: PrincipalKind::User, id: "dana".to_owned() };
        assert_eq!(grpc::confirm(self.connection(), number, "", &dana).unwrap().currency_code, "GBP");
        assert!(grpc::confirm(self.connection(), number, "", &dana).is_err(), "it is confirmed once");
    }
}

#[tokio::test]
async fn goods_that_were_exchanged_twice_are_refunded_to_the_first_card() {
    let gateway = simulated();
    let provider = gateway.provider().unwrap();
    let mut shop = Shop::with_sale(&*provider).await;
    for (old, new) in [("o-1", "o-2"), ("o-2", "o-3")] {
        shop.tell(back(old, 2));
        shop.exchange((old, new), 2, 5_000);
        shop.tell(shipped(new, 2));
    }
    shop.tell(back("o-3", 2));
    shop.tell(Fact::RefundCommitted(for_goods("o-3", "r-9", 2, 5_000)));
    for _ in 0..5 {
        look(shop.connection(), shop.now_ms).unwrap();
    }
    assert!(!shop.is_paid_back("o-3", "refund r-9"), "the provider has not answered");
    assert_eq!((shop.money("o-1").owed_minor, shop.money("o-1").refunding_minor), (-5_000, 5_000));
    shop.work(&*provider).await;
    assert!(shop.is_paid_back("o-3", "refund r-9"));
    let check = |shop: &Shop| {
        assert_eq!(shop.verbs("o-1"), [(Verb::Authorise, 5_000), (Verb::Capture, 5_000), (Verb::Refund, 5_000)]);
        for order_id in ["o-1", "o-2", "o-3"] {
            assert_eq!((shop.figures(order_id), shop.problems(order_id)), ([5_000, 0, 5_000, 5_000, 0], vec![]));
        }
    };
    check(&shop);
    shop.store = None;
    rebuild(shop.dir.path(), CAPABILITIES).unwrap();
    shop.store = Some(Store::open(shop.dir.path(), "main", CAPABILITIES).unwrap());
    shop.work(&*provider).await;
    check(&shop);
}

/// Old goods pay 25.00 of the new ones, a second card the other 25.00.
#[tokio::test]
async fn the_payments_of_the_new_order_are_refunded_first() {
    let gateway = simulated();
    let provider = gateway.provider().unwrap();
    let mut shop = Shop::with_sale(&*provider).await;
    shop.tell(back("o-1", 1));
    shop.exchange(("o-1", "o-2"), 1, 2_500);
    shop.pay("p-2", "o-2", Kind::Card, "fine", "simulated", 2_500);
    shop.tell(shipped("o-2", 2));
    shop.tell(Fact::RefundCommitted(refund("o-2", "r-8", 1_000)));
    shop.work(&*provider).await;
    assert_eq!(shop.verbs("o-2").last(), Some(&(Verb::Refund, 1_000)));
    shop.tell(back("o-2", 2));
    shop.tell(Fact::RefundCommitted(for_goods("o-2", "r-9", 2, 4_000)));
    for _ in 0..3 {
        shop.work(&*provider).await;
    }
    assert_eq!(shop.verbs("o-2")[3..], [(Verb::Refund, 1_500), (Verb::Forward, 2_500)]);
    assert_eq!(shop.verbs("o-1").last(), Some(&(Verb::Refund, 2_500)));
    assert_eq!([shop.figures("o-1"), shop.figures("o-2")], [[5_000, 0, 5_000, 2_500, 0], [5_000, 0, 5_000, 5_000, 0]]);
}

/// Otherwise the customer could keep the old goods and get the money too.
#[tokio::test]
async fn a_person_decides_while_the_old_goods_are_not_back() {
    let gateway = simulated();
    let provider = gateway.provider().unwrap();
    let mut shop = Shop::with_sale(&*provider).await;
    shop.exchange(("o-1", "o-2"), 2, 5_000);
    let cancelled =
        OrderLineCancelled { order_id: "o-2".to_owned(), line: 1, cancelled_total: 2, ..Default::default() };
    shop.tell(Fact::OrderLineCancelled(cancelled));
    shop.tell(Fact::RefundCommitted(RefundCommitted { cancelled: true, ..refund("o-2", "r-2", 5_000) }));
    for _ in 0..2 {
        shop.work(&*provider).await;
    }
    let told = "50.00 GBP of refund r-2 go back the way that order o-1 was paid. The goods of o-1 have not come back. The \
                money waits for them, unless you confirm it on the order's page, or with `payment confirm 3`";
    assert_eq!((shop.problems("o-2"), shop.money("o-2").owed_minor), (vec![told.to_owned()], -5_000));
    assert_eq!(shop.verbs("o-1").last(), Some(&(Verb::Capture, 5_000)));
    let release = of_confirmation(shop.connection(), 3, &Site::Everywhere).unwrap().unwrap();
    assert_eq!((release.order_id.as_str(), release.total_minor), ("o-2", 5_000), "it counts against limits");
    shop.confirm_last("o-2");
    shop.work(&*provider).await;
    assert_eq!((shop.verbs("o-2"), shop.problems("o-2")), (vec![(Verb::Forward, 5_000)], vec![]));
    assert_eq!((shop.verbs("o-1").last(), shop.money("o-2").owed_minor), (Some(&(Verb::Refund, 5_000)), 0));
}

#[tokio::test]
async fn a_person_pays_where_a_shop_took_the_old_payment() {
    let (mut shop, gateway) = (Shop::new(), simulated());
    let provider = gateway.provider().unwrap();
    shop.tell(placed("o-1", PaymentTerms::Prepaid));
    shop.tell(shipped("o-1", 2));
    shop.tell(back("o-1", 2));
    shop.exchange(("o-1", "o-2"), 2, 5_000);
    shop.tell(shipped("o-2", 2));
    shop.tell(Fact::RefundCommitted(refund("o-2", "r-2", 700)));
    for _ in 0..2 {
        shop.work(&*provider).await;
    }
    let told = "7.00 GBP of refund r-2 go back the way that order o-1 was paid. Pay the money back in the shop that took \
                order o-1, then confirm it on the order's page, or with `payment confirm 1`";
    assert_eq!((shop.problems("o-2"), shop.is_paid_back("o-2", "refund r-2")), (vec![told.to_owned()], false));
    shop.confirm_last("o-2");
    shop.work(&*provider).await;
    assert_eq!((shop.figures("o-2"), shop.is_paid_back("o-2", "refund r-2")), ([5_000, 0, 5_000, 700, 0], true));
    assert!(shop.problems("o-2").is_empty() && shop.money("o-1").by_terms);
}

/// A card paid the new order, and got 40.00 back. Then old goods pay for the same order.
#[tokio::test]
async fn a_surplus_that_no_payment_holds_goes_back_to_the_old_order() {
    let gateway = simulated();
    let provider = gateway.provider().unwrap();
    let mut shop = Shop::with_sale(&*provider).await;
    shop.pay("p-2", "o-2", Kind::Card, "fine", "simulated", 5_000);
    shop.tell(placed("o-2", PaymentTerms::Prepaid));
    shop.tell(shipped("o-2", 2));
    shop.tell(Fact::RefundCommitted(refund("o-2", "r-8", 4_000)));
    for _ in 0..2 {
        shop.work(&*provider).await;
    }
    shop.tell(back("o-1", 1));
    let paying = RefundCommitted { pays_order_id: "o-2".to_owned(), ..for_goods("o-1", "r-9", 1, 2_500) };
    shop.tell(Fact::RefundCommitted(paying));
    assert_eq!(pay_back_overpaid(shop.connection(), "o-2", shop.now_ms).unwrap(), 2_500);
    assert_eq!(pay_back_overpaid(shop.connection(), "o-2", shop.now_ms).unwrap(), 0);
    shop.work(&*provider).await;
    assert_eq!(shop.verbs("o-2")[3..], [(Verb::Refund, 1_000), (Verb::Forward, 1_500)]);
    assert_eq!(shop.verbs("o-1").last(), Some(&(Verb::Refund, 1_500)));
    assert_eq!([shop.figures("o-1"), shop.figures("o-2")], [[5_000, 0, 5_000, 2_500, 0], [5_000, 0, 7_500, 6_500, 0]]);
    assert!(shop.problems("o-2").is_empty());
}

/// The old goods were paid in cash, and come back after the new ones.
#[tokio::test]
async fn money_that_waits_for_the_old_goods_goes_on_when_they_come() {
    let (mut shop, gateway) = (Shop::new(), simulated());
    let provider = gateway.provider().unwrap();
    shop.pay("p-1", "o-1", Kind::Cash, "", "", 5_000);
    shop.tell(placed("o-1", PaymentTerms::Prepaid));
    shop.tell(shipped("o-1", 2));
    shop.exchange(("o-1", "o-2"), 2, 5_000);
    shop.tell(shipped("o-2", 2));
    shop.tell(back("o-2", 2));
    shop.tell(Fact::RefundCommitted(for_goods("o-2", "r-2", 2, 5_000)));
    let legs = |shop: &Shop| {
        let trail = trail(shop.connection(), "o-2").unwrap();
        let commands = trail.legs.iter().map(|leg| (leg.command.payment_id.clone(), leg.command.step));
        (commands.collect::<Vec<_>>(), trail.owed_elsewhere_minor("o-2"))
    };
    for _ in 0..3 {
        shop.work(&*provider).await;
    }
    assert_eq!(legs(&shop), (vec![("o-1".to_owned(), Step::ByHand)], 0));
    shop.tell(back("o-1", 2));
    for _ in 0..3 {
        shop.work(&*provider).await;
    }
    assert_eq!((legs(&shop), shop.problems("o-2")), ((vec![("p-1".to_owned(), Step::ByHand)], 5_000), vec![]));
    assert!(shop.problems("o-1")[0].starts_with("50.00 GBP of refund r-2 of order o-2 are paid in cash"));
    shop.confirm_last("o-1");
    assert_eq!(legs(&shop), (vec![("p-1".to_owned(), Step::Done)], 0));
}

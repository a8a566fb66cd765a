//! Tests what finance, drawers and people hear of an order's money.

use desk_base::outbox;
use stockmesh_proto::common::v1::RefundPeople;
use stockmesh_proto::feed::v1::site_decision::About;
use stockmesh_proto::feed::v1::{PaymentMove, PaymentMoved};

use super::super::{To, movements, statements, trail};
use super::*;

fn dana() -> Principal {
    Principal { kind: PrincipalKind::User, id: "dana".to_owned() }
}

fn pounds(minor: i64) -> Option<Money> {
    Some(Money { currency_code: "GBP".to_owned(), minor })
}

impl Shop {
    /// A payment as a caller describes it.
    fn payment(&self, (payment_id, order_id): (&str, &str), kind: Kind, minor: i64) -> Payment {
        let request = AddPaymentRequest {
            payment_id: payment_id.to_owned(),
            order_id: order_id.to_owned(),
            kind: kind.word().to_owned(),
            amount: pounds(minor),
            site: if kind.is_at_site() { "store-1".to_owned() } else { String::new() },
            ..AddPaymentRequest::default()
        };
        grpc::read(&request, "", self.now_ms).unwrap()
    }

    /// Facts of the feed to a destination, once everything due is done.
    fn sent(&self, destination: &str) -> Vec<Fact> {
        outbox::open(self.connection(), "main", "finance/main").unwrap();
        look(self.connection(), self.now_ms).unwrap();
        movements::hand_over(self.connection(), "main").unwrap();
        let sql = "SELECT body FROM sent_entry WHERE destination = ?1 ORDER BY seq";
        let bodies = self.connection().all_with(sql, params![destination], |row| row.message::<EntryBody>("body"));
        bodies.unwrap().into_iter().map(|body| body.fact.unwrap()).collect()
    }

    pub(super) fn moves(&self) -> Vec<PaymentMoved> {
        let moved = |fact| if let Fact::PaymentMoved(moved) = fact { moved } else { panic!("{fact:?}") };
        self.sent("finance/main").into_iter().map(moved).collect()
    }

    /// An order that was paid elsewhere has shipped, and `by` asked for a refund of 7.00.
    fn with_refund(terms: PaymentTerms, by: &Principal) -> Self {
        let mut shop = Self::new();
        shop.tell(placed("o-1", terms));
        shop.tell(shipped("o-1", 2));
        let people = Some(RefundPeople { asked_by: Some(by.into()), ..RefundPeople::default() });
        shop.tell(Fact::RefundCommitted(RefundCommitted { people, ..refund("o-1", "r-1", 700) }));
        shop
    }

    fn rebuild(&mut self) {
        self.store = None;
        rebuild(self.dir.path(), CAPABILITIES).unwrap();
        self.store = Some(Store::open(self.dir.path(), "main", CAPABILITIES).unwrap());
    }
}

#[test]
fn a_refund_without_a_payment_is_owed_until_a_person_confirms_it() {
    let mut shop = Shop::with_refund(PaymentTerms::Prepaid, &dana());
    shop.rebuild();
    let money = shop.money("o-1");
    assert_eq!((money.refunded_minor, money.refunding_minor, money.owed_minor), (0, 700, -700));
    let problems: Vec<_> = money.problems.iter().map(|one| (one.code.as_str(), one.about.as_str())).collect();
    assert_eq!(problems, [("REFUND_NOT_PAID", "command 1")]);
    let legs = trail(shop.connection(), "o-1").unwrap().legs;
    assert_eq!(legs.iter().map(|leg| (leg.is_by_hand(), &leg.to)).collect::<Vec<_>>(), [(true, &To::Outside)]);

    let notes =
        || shop.connection().one::<i64, _>("SELECT count(*) FROM restore_entry", kit::store::params![]).unwrap();
    let notes_before = notes();
    assert_eq!(grpc::confirm(shop.connection(), 1, "bank transfer", &dana()).unwrap().currency_code, "GBP");
    assert_eq!(notes(), notes_before + 1, "a restore must name a refund that was paid since its backup");
    shop.rebuild();
    assert_eq!((shop.figures("o-1"), shop.money("o-1").problems), ([5_000, 0, 5_000, 700, 0], Vec::new()));
    assert_eq!(shop.moves(), [], "finance goes by the order's terms");
}

#[test]
fn a_refund_that_somebody_else_pays_is_no_task() {
    let router = Principal { kind: PrincipalKind::System, id: "web".to_owned() };
    assert_eq!(Shop::with_refund(PaymentTerms::Prepaid, &router).verbs("o-1"), []);
    assert_eq!(Shop::with_refund(PaymentTerms::OnAccount, &dana()).verbs("o-1"), []);
    // An earlier release showed it as paid.
    let mut shop = Shop::with_refund(PaymentTerms::Prepaid, &dana());
    shop.connection().execute_batch("DELETE FROM payment_command; UPDATE payment_first_task SET fact = 4").unwrap();
    shop.rebuild();
    assert_eq!(shop.verbs("o-1"), []);
}

#[test]
fn a_payment_that_is_added_later_takes_the_refund_over() {
    let shop = Shop::with_refund(PaymentTerms::Prepaid, &dana());
    grpc::add(shop.connection(), shop.payment(("p-1", "o-1"), Kind::Cash, 5_000), &dana()).unwrap();
    look(shop.connection(), shop.now_ms).unwrap();
    let open = shop.money("o-1").commands;
    assert_eq!(open.iter().map(|one| (one.payment_id.as_str(), one.amount_minor)).collect::<Vec<_>>(), [("p-1", 700)]);
    assert!(grpc::confirm(shop.connection(), 1, "", &dana()).is_err());
}

#[test]
fn an_order_that_is_cancelled_before_its_first_payment_was_not_paid() {
    let mut shop = Shop::new();
    let hold = OrderHold { reason: HoldReason::Payment.into(), ..OrderHold::default() };
    for order_id in ["o-1", "o-2"] {
        shop.tell(placed(order_id, PaymentTerms::Prepaid));
    }
    shop.tell(Fact::OrderHeld(OrderHeld { order_id: "o-1".to_owned(), hold: Some(hold) }));
    assert_eq!(
        ["o-1", "o-2"].map(|id| crate::payments::awaits_first_payment(shop.connection(), id).unwrap()),
        [true, false]
    );
    for order_id in ["o-1", "o-2"].map(str::to_owned) {
        let cancelled = OrderLineCancelled { order_id, line: 1, cancelled_total: 2, ..OrderLineCancelled::default() };
        shop.tell(Fact::OrderLineCancelled(cancelled));
    }
    let told: Vec<_> = shop.moves().into_iter().map(|moved| (moved.r#move(), moved.order_id)).collect();
    assert_eq!(told, [(PaymentMove::Followed, "o-1".to_owned())]);
    assert_eq!((shop.money("o-1").owed_minor, shop.money("o-2").owed_minor), (0, -5_000));
    let is_mailed = |order_id| crate::payments::is_paid_back(shop.connection(), order_id, "refund r-1").unwrap();
    assert_eq!(["o-1", "o-2"].map(is_mailed), [false, true], "a customer who never paid is promised no money");
}

#[test]
fn a_site_hears_of_cash_that_it_takes_and_pays_back() {
    let mut shop = Shop::new();
    shop.tell(placed("o-1", PaymentTerms::Prepaid));
    for (id, kind, minor) in [("p-1", Kind::Cash, 3_600), ("p-1", Kind::Cash, 3_600), ("p-2", Kind::Terminal, 1_400)] {
        grpc::add(shop.connection(), shop.payment((id, "o-1"), kind, minor), &dana()).unwrap();
    }
    shop.tell(shipped("o-1", 2));
    shop.tell(Fact::RefundCommitted(refund("o-1", "r-1", 2_000)));
    look(shop.connection(), shop.now_ms).unwrap();
    for number in [1, 2] {
        grpc::confirm(shop.connection(), number, "", &dana()).unwrap();
    }
    let cash = shop.sent("node/store-1").into_iter().map(|fact| {
        let Fact::SiteDecisionMade(made) = fact else { panic!("{fact:?}") };
        let Some(About::Cash(cash)) = made.decision.and_then(|decision| decision.about) else { panic!("no cash") };
        (made.decision_id, cash.amount)
    });
    // The terminal takes 14.00 of the refund.
    let expected = [("cash:p-1:3600:0".to_owned(), pounds(3_600)), ("cash:p-1:3600:600".to_owned(), pounds(-600))];
    assert_eq!(cash.collect::<Vec<_>>(), expected);
}

#[test]
fn a_card_that_a_till_reports_after_a_payment_has_not_paid_it() {
    use stockmesh_desk_core::gift_cards::CardMove;

    let mut shop = Shop::new();
    let keys = Keys::open(&shop.dir.path().join("key")).unwrap();
    let pay = |shop: &Shop, ids: (&str, &str)| {
        let payment = shop.payment(ids, Kind::GiftCard, 2_500);
        gift_card::add(shop.connection(), payment, &gift_cards::hash(&keys, "GC-1"), &dana()).unwrap();
    };
    shop.tell(placed("o-1", PaymentTerms::Prepaid));
    pay(&shop, ("early", "o-1"));
    pay(&shop, ("unplaced", "o-2"));
    let sealed = stockmesh_service::card_seal::seal(keys.badges(), "GC-1").unwrap();
    let load = CardMove { sealed, currency: "GBP".to_owned(), amount_minor: 4_000, ..CardMove::default() };
    gift_cards::entries::add(shop.connection(), &load, None, 0).unwrap();
    gift_cards::entries::settle(shop.connection(), &keys, &Default::default(), |_| String::new()).unwrap();
    pay(&shop, ("late", "o-1"));
    look(shop.connection(), shop.now_ms).unwrap();
    let problems: Vec<_> = shop.money("o-1").problems.into_iter().map(|one| (one.code, one.about)).collect();
    assert_eq!(problems, [("GIFT_CARD_UNKNOWN".to_owned(), "early".to_owned())]);
    let of_cards = shop.moves().into_iter().filter(|one| !one.gift_card_program.is_empty());
    assert_eq!(of_cards.map(|one| one.payment_id).collect::<Vec<_>>(), ["late"]);
    assert_eq!(["early", "late"].map(|id| gift_card::refund(shop.connection(), id, 100).unwrap()), [false, true]);
    statements::begin(shop.connection()).unwrap();
    statements::restate(shop.connection()).unwrap();
    assert_eq!(statements::totals(shop.connection()).unwrap(), [("Main".to_owned(), "GBP".to_owned(), 1_600)]);
}

#[test]
fn finance_hears_of_a_gift_cards_program_and_total_and_of_earlier_payments_once() {
    let mut shop = Shop::new();
    let keys = Keys::open(&shop.dir.path().join("key")).unwrap();
    let card = GiftCard { number: "GC-1".to_owned(), program: "Main".to_owned(), balance: pounds(4_500) };
    gift_cards::add(shop.connection(), &keys, &[card]).unwrap();
    shop.tell(placed("o-1", PaymentTerms::Prepaid));
    // Order o-2 is never placed.
    for (ids, minor) in [(("p-1", "o-1"), 2_700), (("p-2", "o-2"), 300)] {
        let payment = shop.payment(ids, Kind::GiftCard, minor);
        gift_card::add(shop.connection(), payment, &gift_cards::hash(&keys, "GC-1"), &dana()).unwrap();
    }
    assert_eq!((shop.moves().len(), statements::totals(shop.connection()).unwrap()), (2, Vec::new()));
    for _ in 0..2 {
        statements::begin(shop.connection()).unwrap();
        statements::restate(shop.connection()).unwrap();
    }
    statements::report_totals(shop.connection()).unwrap();
    let moves = shop.moves();
    let told = moves.iter().map(|one| (one.r#move(), one.gift_card_program.as_str(), one.total_minor, one.restated));
    let expected = [
        (PaymentMove::Followed, "", 0, false),
        (PaymentMove::Captured, "Main", 2_700, false),
        (PaymentMove::Captured, "Main", 2_700, true),
        (PaymentMove::Followed, "", 0, true),
        (PaymentMove::CardsTotalled, "Main", 1_800, false),
    ];
    assert_eq!(told.collect::<Vec<_>>(), expected);
}

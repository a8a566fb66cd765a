//! Tests payments over random order histories. The simulated bank remembers everything, but some of its answers get lost.
//!
//! The bank panics when captures exceed the authorised amount, or refunds exceed the captured amount. In the end customers have paid for what they
//! keep, to the minor unit.

mod disputes;
mod world;

use stockmesh_desk_core::payments::{
    Amounts, Claims, Kind, OVERPAID, Payment, PlannedCommand, Step, Verb, money, pay_back, plan, unpaid_minor,
};
use stockmesh_proto::common::v1::{ChargeKind, HoldReason, Order, OrderCharge, OrderLine, PaymentTerms};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{OrderHoldLifted, OrderLineCancelled, OrderPlaced, RefundCommitted};
use stockmesh_types::{ExceptionCode, SoldLine};

use world::{DAY_MS, VALID_MS, World, price};

fn world(seed: u64) -> World {
    let terms = if seed.is_multiple_of(2) { PaymentTerms::Prepaid } else { PaymentTerms::OnShipment };
    let mut world = World::new(seed, terms);
    let total = world.claims().placed_minor;
    if world.dice.one_in(3) {
        world.pay("a", Kind::Card, total / 3);
        world.pay("b", Kind::Card, total - total / 3);
    } else {
        world.pay("a", Kind::Card, total);
    }
    world
}

#[test]
fn customers_pay_for_what_they_keep_whatever_happens() {
    for seed in 0..600 {
        let mut world = world(seed);
        (0..60).for_each(|_| world.step());
        world.settle();
        world.end();
        world.settle();
        // Authorisations that nothing needs are released after a while.
        world.now_ms += DAY_MS / 2;
        world.settle();
        let money = money("o", Some(&world.claims()), &world.payments, &world.commands);
        let figures = (money.owed_minor, money.authorised_minor, money.refunding_minor);
        assert_eq!(figures, (0, 0, 0), "seed {seed}: {money:#?}");
        assert_eq!(world.problems, [], "seed {seed}: {money:#?}");
        let banked: i64 = world.bank.values().map(|one| one.captured - one.refunded).sum();
        assert_eq!(banked, money.captured_minor - money.refunded_minor, "seed {seed}");
    }
}

#[test]
fn an_order_that_lost_its_payment_is_stopped_and_says_so() {
    let mut stopped = 0;
    for seed in 0..300 {
        let mut world = world(seed);
        (0..6).for_each(|_| world.step());
        world.refuses = true;
        world.now_ms += VALID_MS;
        (0..8).for_each(|_| world.step());
        world.settle();
        let claims = world.claims();
        let money = money("o", Some(&claims), &world.payments, &world.commands);
        let is_missing = claims.most_minor() > money.captured_minor + money.authorised_minor;
        assert_eq!(world.problems.contains(&ExceptionCode::PaymentMissing), is_missing, "seed {seed}: {money:#?}");
        if is_missing && claims.is_open {
            assert_eq!(claims.payment_hold.as_deref(), Some("desk/main"), "seed {seed}: {money:#?}");
            stopped += 1;
            // Another card pays for it, and the goods go out.
            world.refuses = false;
            world.pay("z", Kind::Card, claims.most_minor() - money.captured_minor);
            world.settle();
            assert_eq!((world.claims().payment_hold, world.problems.len()), (None, 0), "seed {seed}");
        }
    }
    assert!(stopped > 50, "{stopped} orders were stopped");
}

/// The bank rejects some captures, or all. `settle` fails on an endless chain of authorisations.
#[test]
fn rejected_captures_end_in_payment_or_in_an_exception_and_leave_no_hold() {
    let (mut paid_later, mut unpaid) = (0, 0);
    for seed in 0..600 {
        let mut world = world(seed);
        world.min_capture = if seed % 3 == 0 { i64::MAX } else { world.dice.below(6_000) };
        for _ in 0..20 {
            world.step();
            world.settle();
        }
        world.end();
        world.settle();
        let payments = world.payments.len();
        for _ in 0..3 {
            world.now_ms += VALID_MS;
            world.settle();
        }
        assert_eq!(world.payments.len(), payments, "seed {seed}: renewed after the order's end");
        let money = money("o", Some(&world.claims()), &world.payments, &world.commands);
        let is_missing = world.problems.contains(&ExceptionCode::PaymentMissing);
        assert_eq!((money.authorised_minor, is_missing), (0, money.owed_minor > 0), "seed {seed}: {money:#?}");
        let is_held = |one: &&world::Reserved| !one.released && one.captured < one.authorised;
        assert_eq!(world.bank.values().filter(is_held).count(), 0, "seed {seed}: {:#?}", world.bank);
        let was_rejected = world.commands.iter().any(|command| command.step == Step::Refused);
        paid_later += i32::from(was_rejected && !is_missing);
        unpaid += i32::from(is_missing);
    }
    assert!(paid_later > 10 && unpaid > 100, "{paid_later} were paid later, {unpaid} not");
}

/// An order is paid by card, and then in cash at a store as well.
#[test]
fn a_second_payment_is_told_and_goes_back() {
    let mut world = World::new(1, PaymentTerms::Prepaid);
    let total = world.claims().placed_minor;
    world.pay("card", Kind::Card, total);
    world.settle();
    assert_eq!(world.problems, []);
    world.pay("cash", Kind::Cash, total);
    world.settle();
    let owed = |world: &World| money("o", Some(&world.claims()), &world.payments, &world.commands).owed_minor;
    assert_eq!((world.problems.as_slice(), owed(&world)), (&[ExceptionCode::Overpaid][..], -total));
    let legs = |world: &World| -> Vec<(String, i64, bool)> {
        let leg = |wanted| match wanted {
            PlannedCommand::Refund { payment_id, minor, by_hand, .. } => (payment_id, minor, by_hand),
            other => panic!("{other:?}"),
        };
        pay_back(&world.claims(), &world.payments, &world.commands).into_iter().map(leg).collect()
    };
    assert_eq!(legs(&world), [("cash".to_owned(), total, true)], "the cash caused it, so the card gets nothing");
    world.pay("gift", Kind::GiftCard, 7);
    assert_eq!(legs(&world), [("gift".to_owned(), 7, true), ("cash".to_owned(), total, true)]);
    for (payment_id, minor, _) in legs(&world) {
        world.command(&payment_id, Verb::Refund, minor, false, OVERPAID, Step::ByHand);
    }
    assert_eq!(legs(&world), []);
    // A refund of goods comes out of what is left: the card.
    (1..=3).for_each(|line| world.ship(line, 9));
    world.take_back(1);
    world.settle();
    let last = world.commands.last().unwrap();
    assert_eq!((last.payment_id.as_str(), last.verb), ("card", Verb::Refund));
}

/// A site that was given up had shipped a whole line, and another site cancels a unit of that line.
#[test]
fn money_that_went_back_for_a_cancelled_unit_is_not_taken_again() {
    let mut world = World::new(1, PaymentTerms::OnShipment);
    // The bank lets the rest go, and the desk could ask for it anew.
    world.pay("card", Kind::Card, world.claims().placed_minor + 10_000);
    (1..=3).for_each(|line| world.ship(line, 9));
    world.settle();
    let unit = OrderLineCancelled { order_id: "o".to_owned(), line: 1, cancelled_total: 1, ..Default::default() };
    world.say(Fact::OrderLineCancelled(unit));
    world.settle();
    assert_eq!(world.problems, [ExceptionCode::Overpaid]);
    for wanted in pay_back(&world.claims(), &world.payments, &world.commands) {
        let PlannedCommand::Refund { payment_id, minor, cause, .. } = wanted else { panic!("{wanted:?}") };
        world.command(&payment_id, Verb::Refund, minor, false, &cause, Step::Waiting);
    }
    world.settle();
    let owed_minor = money("o", Some(&world.claims()), &world.payments, &world.commands).owed_minor;
    assert_eq!((world.payments.len(), world.problems.len(), owed_minor), (1, 0, 0));
}

#[test]
fn cancelled_goods_that_were_paid_are_an_exception_until_they_are_refunded() {
    for is_paid in [true, false] {
        let mut world = World::new(1, PaymentTerms::Prepaid);
        if is_paid {
            world.pay("card", Kind::Card, world.claims().placed_minor);
        }
        world.settle();
        (1..=3).for_each(|line| world.cancel(line, 9));
        world.settle();
        assert_eq!(world.problems.contains(&ExceptionCode::RefundNotPaid), is_paid);
        world.refund_cancelled();
        world.settle();
        assert_eq!(world.problems, []);
    }
}

#[test]
fn the_exception_for_cancelled_goods_names_only_what_will_be_paid_out() {
    for paid_minor in [500, 0] {
        let mut world = World::new(1, PaymentTerms::Prepaid);
        let amounts = Amounts { asked_minor: world.claims().placed_minor - paid_minor, ..Amounts::default() };
        let mut waived = Payment { payment_id: "waived".into(), kind: Kind::Waived, amounts, ..Payment::default() };
        waived.settle();
        waived.approved_by = "user/ben".into();
        world.add(waived);
        if paid_minor > 0 {
            world.pay("cash", Kind::Cash, paid_minor);
        }
        world.settle();
        (1..=3).for_each(|line| world.cancel(line, 9));
        world.settle();
        let problems = plan(Some(&world.claims()), &world.payments, &world.commands, world.now_ms).problems;
        let expected = if paid_minor > 0 { "5.00" } else { "pays nothing out" };
        assert!(
            matches!(&problems[..], [one] if one.description.split(" for ").next().unwrap().contains(expected)),
            "{problems:?}"
        );
    }
}

/// The desk learns of a refund before the provider has answered, as happens after a restore from a backup.
#[test]
fn a_refund_waits_for_a_card_that_is_being_captured() {
    let mut world = World::new(1, PaymentTerms::Prepaid);
    let total = world.claims().placed_minor;
    world.pay("cash", Kind::Cash, 50);
    world.pay("card", Kind::Card, total - 50);
    world.ship(1, 9);
    world.allow(1);
    world.settle();
    let refunds = world.commands.iter().filter(|command| command.verb == Verb::Refund);
    let refunds: Vec<_> = refunds.map(|command| (command.payment_id.as_str(), command.amount_minor)).collect();
    assert_eq!(refunds, [("card", 50)]);
}

#[test]
fn a_refund_does_not_wait_for_a_customer_to_confirm_a_card() {
    let mut world = World::new(1, PaymentTerms::Prepaid);
    world.pay("cash", Kind::Cash, 50);
    world.pay("card", Kind::Card, world.claims().placed_minor - 50);
    world.commands[0].trouble = "the customer has to confirm the payment".to_owned();
    world.ship(1, 9);
    world.allow(1);
    world.look();
    let last = world.commands.last().unwrap();
    assert_eq!((last.payment_id.as_str(), last.verb, last.amount_minor), ("cash", Verb::Refund, 50));
}

/// A customer pays all but 3.00, which two people waive. Later everything comes back: no more is refunded than was paid.
#[test]
fn a_waived_amount_lowers_the_price_and_is_never_paid_back() {
    for seed in 0..40 {
        let mut world = World::new(seed, PaymentTerms::Prepaid);
        let total = world.claims().placed_minor;
        world.pay("card", Kind::Card, total - 300);
        let amounts = Amounts { asked_minor: 300, ..Amounts::default() };
        world.add(Payment { payment_id: "waived".into(), kind: Kind::Waived, amounts, ..Payment::default() });
        world.settle();
        let of = |world: &World| money("o", Some(&world.claims()), &world.payments, &world.commands);
        assert_eq!((of(&world).owed_minor, of(&world).captured_minor), (300, total - 300), "one person has asked");
        let waived = world.payments.iter_mut().find(|payment| payment.kind == Kind::Waived).unwrap();
        waived.settle();
        waived.approved_by = "user/ben".into();
        world.settle();
        assert_eq!((of(&world).owed_minor, of(&world).refunded_minor), (0, 0));
        (1..=3).for_each(|line| world.ship(line, 9));
        world.settle();
        let money = of(&world);
        assert_eq!((money.owed_minor, money.refunded_minor, money.credited_minor), (0, 300, 300), "seed {seed}");
        assert_eq!(world.problems, [], "seed {seed}");
        for line in 1..=3 {
            (0..9).for_each(|_| world.take_back(line));
        }
        world.settle();
        let delivery = 399;
        let banked: i64 = world.bank.values().map(|one| one.captured - one.refunded).sum();
        assert_eq!((of(&world).owed_minor, banked), (0, delivery), "seed {seed}: {:#?}", of(&world));
        assert_eq!(world.problems, [], "seed {seed}");
    }
}

/// Goods for 15.00 replace goods whose refund of 12.00 pays towards them. The customer has no card on the new order.
#[test]
fn the_difference_of_dearer_goods_is_owed() {
    let mut world = World::new(1, PaymentTerms::Prepaid);
    world.facts.clear();
    let line = OrderLine { line: 1, quantity: 1, price: price(1_500), ..OrderLine::default() };
    let (currency_code, payment_terms) = ("GBP".to_owned(), PaymentTerms::Prepaid.into());
    let order = Order { order_id: "o".to_owned(), currency_code, payment_terms, lines: vec![line], ..Order::default() };
    world.say(Fact::OrderPlaced(OrderPlaced { order: Some(order), adds: false }));
    let mut claims = Claims { is_followed: true, expected_credit_minor: 1_200, ..world.claims() };
    let owed = |claims: &Claims| {
        let money = money("o", Some(claims), &[], &[]);
        assert!(!money.by_terms);
        (money.owed_minor, money.awaited_minor, unpaid_minor(&money))
    };
    assert_eq!(owed(&claims), (1_500, 1_200, 300), "the refund waits for a second person");
    claims.credit_minor = 1_200;
    assert_eq!(owed(&claims), (300, 0, 300));
    let told = |now_ms| plan(Some(&claims), &[], &[], now_ms).problems;
    assert_eq!(told(world.now_ms), [], "a payment may follow");
    let later = told(world.now_ms + 20 * 60_000);
    assert_eq!(later.len(), 1);
    assert!(later[0].description.starts_with("3.00 GBP of the order are not covered"), "{}", later[0].description);
}

/// A card is declined, someone lifts the hold anyway, and the next card is declined too.
#[test]
fn an_order_that_was_let_go_by_hand_is_held_again_for_a_new_loss() {
    let mut world = World::new(2, PaymentTerms::OnShipment);
    let total = world.claims().placed_minor;
    world.refuses = true;
    world.pay("a", Kind::Card, total);
    world.settle();
    assert_eq!(world.claims().payment_hold.as_deref(), Some("desk/main"));
    world.now_ms += 1_000;
    let (order_id, reason) = ("o".to_owned(), HoldReason::Payment.into());
    world.say(Fact::OrderHoldLifted(OrderHoldLifted { order_id, reason, judged: false }));
    world.settle();
    assert_eq!(world.claims().payment_hold, None, "their word stands");
    world.now_ms += 1_000;
    world.pay("b", Kind::Card, total);
    world.settle();
    assert_eq!(world.claims().payment_hold.as_deref(), Some("desk/main"));
}

#[test]
fn an_order_that_is_released_unpaid_or_partly_paid_is_told_at_once() {
    for is_partly_paid in [false, true] {
        let mut world = World::new(2, PaymentTerms::Prepaid);
        if is_partly_paid {
            world.pay("a", Kind::Cash, 100);
        }
        world.settle();
        assert_eq!(world.problems, [], "a payment may follow");
        world.now_ms += 1_000;
        let (order_id, reason) = ("o".to_owned(), HoldReason::Payment.into());
        world.say(Fact::OrderHoldLifted(OrderHoldLifted { order_id, reason, judged: false }));
        world.settle();
        assert_eq!(world.problems, [ExceptionCode::PaymentMissing]);
        world.pay("b", Kind::Cash, 100);
        world.settle();
        assert_eq!(world.problems, [ExceptionCode::PaymentMissing], "also after an instalment");
    }
}

/// Goods for 12.00 are added to an order that a card covers, and leave with the others.
#[test]
fn added_goods_that_nobody_pays_for_are_told() {
    let mut world = World::new(1, PaymentTerms::OnShipment);
    world.pay("a", Kind::Card, world.claims().placed_minor);
    world.settle();
    let added = OrderLine { line: 4, quantity: 1, price: price(1_200), ..OrderLine::default() };
    let order = Order { order_id: "o".to_owned(), lines: vec![added], ..Order::default() };
    world.say(Fact::OrderPlaced(OrderPlaced { order: Some(order), adds: true }));
    world.lines.insert(4, SoldLine { ordered: 1, ..SoldLine::default() });
    (1..=4).for_each(|line| world.ship(line, 9));
    world.settle();
    assert_eq!(world.problems, [], "a payment may follow");
    world.now_ms += 20 * 60_000;
    world.settle();
    assert_eq!(world.problems, [ExceptionCode::PaymentMissing]);
    world.pay("b", Kind::Card, 1_200);
    world.settle();
    assert_eq!(world.problems, []);
}

/// The coordinator holds the order when a person adds goods. If a system adds them, the desk does.
#[test]
fn added_goods_wait_until_they_are_paid_each_time() {
    for terms in [PaymentTerms::Prepaid, PaymentTerms::OnShipment] {
        let mut world = World::new(1, terms);
        world.pay("a", Kind::Card, world.claims().placed_minor);
        world.settle();
        for (line, is_by_person) in [(4, false), (5, true), (6, false)] {
            world.now_ms += 1_000;
            let added = OrderLine { line, quantity: 1, price: price(1_200), ..OrderLine::default() };
            let order = Order { order_id: "o".to_owned(), lines: vec![added], ..Order::default() };
            world.say(Fact::OrderPlaced(OrderPlaced { order: Some(order), adds: true }));
            if is_by_person {
                world.coordinator(Verb::Hold);
            }
            world.settle();
            assert!(world.claims().payment_hold.is_some(), "{terms:?} {line}");
            world.pay(&format!("p-{line}"), Kind::Card, 1_200);
            world.settle();
            assert_eq!(world.claims().payment_hold, None, "{terms:?} {line}");
        }
    }
}

#[test]
fn a_card_with_one_capture_pays_all_with_the_first_parcel_and_gets_shortfalls_back() {
    let mut world = World::new(1, PaymentTerms::OnShipment);
    let total = world.claims().placed_minor;
    world.several_captures = false;
    world.pay("card", Kind::Card, total);
    world.payments[0].customer.clear();
    world.settle();
    assert_eq!(world.bank["card"].captured, 0, "nothing has left");
    world.ship(1, 9);
    world.settle();
    assert_eq!((world.bank["card"].captured, world.claims().payment_hold), (total, None));
    world.ship(2, 9);
    world.cancel(3, 9);
    world.settle();
    assert_eq!((world.bank["card"].refunded, world.problems.len()), (world.claims().account.cancelled_minor, 0));
}

#[test]
fn a_refund_is_set_off_against_what_the_customer_owes() {
    const REFUND: i64 = 50;
    // Unpaid at the refund, paid afterwards, and paid back in the end.
    for (unpaid, later, paid_back) in [(80, 30, 0), (80, 80, REFUND), (20, 0, 30)] {
        let mut world = World::new(1, PaymentTerms::Prepaid);
        world.pay("card", Kind::Card, world.claims().placed_minor - unpaid);
        (1..=3).for_each(|line| world.ship(line, 9));
        world.settle();
        let refunded_total = world.lines[&1].shipped;
        world.grant(RefundCommitted { line: 1, quantity: 1, refunded_total, ..RefundCommitted::default() }, REFUND);
        world.settle();
        let refunded = |world: &World| world.payments.iter().map(|payment| payment.amounts.refunded_minor).sum::<i64>();
        assert_eq!(refunded(&world), (REFUND - unpaid).max(0));
        if later > 0 {
            world.pay("cash", Kind::Cash, later);
        }
        world.now_ms += 20 * 60_000;
        world.settle();
        let owed_minor = money("o", Some(&world.claims()), &world.payments, &world.commands).owed_minor;
        assert_eq!((refunded(&world), owed_minor, world.problems.len()), (paid_back, 0, 0), "{unpaid}, {later}");
    }
}

#[test]
fn a_refund_that_was_paid_and_forgotten_is_not_set_off_too() {
    const REFUND: i64 = 50;
    let mut world = World::new(1, PaymentTerms::Prepaid);
    world.pay("card", Kind::Card, world.claims().placed_minor - 80);
    (1..=3).for_each(|line| world.ship(line, 9));
    world.settle();
    let refunded_total = world.lines[&1].shipped;
    world.grant(RefundCommitted { line: 1, quantity: 1, refunded_total, ..RefundCommitted::default() }, REFUND);
    world.look();
    let asked = world.commands.last_mut().unwrap();
    assert_eq!((asked.verb, asked.amount_minor), (Verb::Refund, 0));
    let found = stockmesh_desk_core::payments::Outcome::Refunded { reference: "re_1".into(), minor: REFUND };
    world.payments[0].hear(asked, &found);
    asked.hear(&found, world.now_ms);
    assert_eq!(money("o", Some(&world.claims()), &world.payments, &world.commands).owed_minor, 80);
}

/// A card is authorised for only an hour. Its renewals would otherwise be renewed too, in an endless chain.
#[test]
fn a_short_authorisation_is_renewed_when_half_of_it_is_over() {
    let mut world = World::new(1, PaymentTerms::OnShipment);
    world.pay("a", Kind::Card, world.claims().placed_minor);
    world.settle();
    world.payments[0].expires_ms = world.now_ms + 3_600_000;
    assert!(!world.look(), "{:?}", world.commands);
    world.now_ms += 1_800_000;
    assert!(world.look());
    assert_eq!(world.payments[1].renews, "a");
}

/// Two parcels of an order for 100.00 and 3.99 of delivery, 30.00 of it from a gift card.
#[test]
fn each_parcel_is_captured_when_it_leaves() {
    let mut world = World::new(1, PaymentTerms::OnShipment);
    (world.facts, world.several_captures) = (Vec::new(), false);
    let line = |line, minor| OrderLine { line, quantity: 1, price: price(minor), ..OrderLine::default() };
    let order = Order {
        order_id: "o".to_owned(),
        currency_code: "GBP".to_owned(),
        payment_terms: PaymentTerms::OnShipment.into(),
        lines: vec![line(1, 4_000), line(2, 6_000), line(3, 0)],
        charges: vec![OrderCharge { charge: 1, kind: ChargeKind::Delivery.into(), price: price(399) }],
        ..Order::default()
    };
    world.say(Fact::OrderPlaced(OrderPlaced { order: Some(order), adds: false }));
    world.pay("gift", Kind::GiftCard, 3_000);
    world.pay("card", Kind::Card, 7_399);
    world.settle();
    let captured = |world: &World| -> Vec<(String, i64, i64)> {
        let of = |payment: &Payment| {
            (payment.payment_id.clone(), payment.amounts.captured_minor, payment.amounts.voided_minor)
        };
        world.payments.iter().map(of).collect()
    };
    assert_eq!(captured(&world)[1], ("card".to_owned(), 0, 0));
    for sold in world.lines.values_mut() {
        (sold.ordered, sold.shipped) = (1, 0);
    }
    world.ship(1, 1);
    world.settle();
    // 40.00 and delivery, less the gift card. The bank releases the rest, which is authorised anew.
    assert_eq!(
        captured(&world),
        [("gift".to_owned(), 3_000, 0), ("card".to_owned(), 1_399, 6_000), ("card+2".to_owned(), 0, 0)]
    );
    world.ship(2, 1);
    world.ship(3, 1);
    world.settle();
    assert_eq!(captured(&world)[2], ("card+2".to_owned(), 6_000, 0));
    let money = money("o", Some(&world.claims()), &world.payments, &world.commands);
    assert_eq!((money.captured_minor, money.owed_minor), (10_399, 0));
}

//! Tests that the bank and the desk together pay each refund once.

use stockmesh_desk_core::payments::{Disputes, Kind, Step, Verb, money};
use stockmesh_proto::common::v1::PaymentTerms;
use stockmesh_types::ExceptionCode;

use super::world::{DAY_MS, World};

/// One payment's dispute takes its next step: inquiry, open, then won or lost. A lost one may still be won.
fn advance(world: &mut World) {
    let at = usize::try_from(world.dice.below(world.bank.len() as i64)).unwrap();
    let Some(reserved) = world.bank.values_mut().nth(at) else { return };
    let (none, dice) = (Disputes::default(), &mut world.dice);
    reserved.disputes = match reserved.disputes {
        _ if dice.one_in(5) => none,
        Disputes { inquiry_minor: open_minor @ 1.., .. } => Disputes { open_minor, ..none },
        Disputes { open_minor: lost_minor @ 1.., .. } => Disputes { lost_minor, ..none },
        lost @ Disputes { lost_minor: 1.., .. } => lost,
        _ if dice.one_in(2) => Disputes { inquiry_minor: reserved.captured, ..none },
        _ => Disputes { inquiry_minor: dice.below(reserved.captured), ..none },
    };
}

#[test]
fn whatever_the_bank_decides_every_refund_is_paid_once() {
    let (mut settled, mut withdrawn) = (0, 0);
    for seed in 0..600 {
        let mut world = super::world(seed);
        for _ in 0..120 {
            match world.dice.below(10) {
                0 | 1 => advance(&mut world),
                2 => world.hear_disputes(),
                3 | 4 => world.send(),
                _ => world.step(),
            }
        }
        // Open disputes are lost in the end, and inquiries close.
        for reserved in world.bank.values_mut() {
            let lost_minor = reserved.disputes.open_minor + reserved.disputes.lost_minor;
            reserved.disputes = Disputes { lost_minor, ..Disputes::default() };
        }
        world.settle();
        world.hear_disputes();
        world.end();
        world.settle();
        // People repeat the refunds that a dispute prevented, and that the desk never saw open.
        for command in world.commands.iter_mut().filter(|one| (one.verb, one.step) == (Verb::Refund, Step::Refused)) {
            (command.step, command.key) = (Step::Waiting, format!("again-{}", command.number));
        }
        world.hear_disputes();
        world.now_ms += DAY_MS / 2;
        world.settle();
        let money = money("o", Some(&world.claims()), &world.payments, &world.commands);
        assert_eq!((money.owed_minor, money.refunding_minor), (0, 0), "seed {seed}: {money:#?}");
        assert!(world.problems.iter().all(|code| *code == ExceptionCode::PaymentDisputed), "seed {seed}: {money:#?}");
        for payment in &world.payments {
            let (ours, theirs) = (payment.amounts, &world.bank[&payment.payment_id]);
            let customer_got = theirs.refunded + theirs.disputes.lost_minor;
            assert_eq!(ours.refunded_minor + ours.disputed_minor, customer_got, "seed {seed}: {ours:?} {theirs:?}");
            settled += i32::from(ours.settled_minor > 0);
        }
        withdrawn += world.commands.iter().filter(|one| one.verb == Verb::Refund && one.amount_minor == 0).count();
    }
    assert!(settled > 50 && withdrawn > 20, "{settled} payments settled refunds, {withdrawn} refunds were withdrawn");
}

/// The customer disputes 0.30 of the card, and is granted 0.50. The rest of the card and the cash could both pay that.
#[test]
fn a_partial_dispute_holds_the_refund_up_and_settles_its_part() {
    let mut world = World::new(1, PaymentTerms::Prepaid);
    world.pay("cash", Kind::Cash, 100);
    world.pay("card", Kind::Card, world.claims().placed_minor - 100);
    world.ship(1, 9);
    world.settle();
    let refunds_after = |world: &mut World, disputes| -> Vec<(String, i64, bool)> {
        world.bank.get_mut("card").unwrap().disputes = disputes;
        world.hear_disputes();
        world.settle();
        let refunds = world.commands.iter().filter(|command| command.verb == Verb::Refund);
        refunds.map(|one| (one.payment_id.clone(), one.amount_minor, one.is_settled_by_dispute())).collect()
    };
    world.allow(1);
    assert_eq!(refunds_after(&mut world, Disputes { open_minor: 30, ..Disputes::default() }), []);
    let refunds = refunds_after(&mut world, Disputes { lost_minor: 30, ..Disputes::default() });
    assert_eq!(refunds, [("card".to_owned(), 30, true), ("card".to_owned(), 20, false)]);
    assert_eq!((world.bank["card"].refunded, world.problems.len()), (20, 0));
}

/// The customer won a dispute about goods for 0.30, and is granted 0.50 for others.
#[test]
fn a_lost_dispute_settles_no_refund_for_other_goods() {
    let mut world = World::new(1, PaymentTerms::Prepaid);
    world.has_other_goods = true;
    world.pay("card", Kind::Card, world.claims().placed_minor);
    world.ship(1, 9);
    world.settle();
    world.bank.get_mut("card").unwrap().disputes = Disputes { lost_minor: 30, ..Disputes::default() };
    world.hear_disputes();
    world.allow(1);
    world.settle();
    assert_eq!((world.bank["card"].refunded, world.payments[0].amounts.settled_minor), (50, 0));
}

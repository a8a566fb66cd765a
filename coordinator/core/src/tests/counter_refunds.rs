//! Tests restocking fees, and counter sales that are refunded at another node. Such a refund is forwarded to the selling node.

use stockmesh_proto::common::v1::Money;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{
    CounterRefundPaid, RefundDecided, RefundRequested, SaleRefund, SaleRefundJudged, SaleRefundStep, SaleUnits,
};
use stockmesh_proto::raft::v1::RequestRefund;
use stockmesh_proto::raft::v1::command::Kind;
use stockmesh_types::Reason;

use super::audit::audit;
use super::refunds::{come_back, committed, sold, sold_at};
use super::world::{World, key};

fn of_sale(sale_node: &str, step: SaleRefundStep) -> SaleRefund {
    SaleRefund {
        sale_id: "t-77".into(),
        sale_node: sale_node.into(),
        units: vec![SaleUnits { stock_key: Some(key("A")), quantity: 1, sale_line: 0 }],
        step: step.into(),
        ..SaleRefund::default()
    }
}

/// n1 asks about a sale.
fn ask(world: &mut World, sale: SaleRefund) {
    let asked = RefundRequested { refund_id: "r-1".into(), sale: Some(sale), ..RefundRequested::default() };
    world.fact("n1", Fact::RefundRequested(asked)).unwrap();
}

/// Refunds that n0 is asked to judge.
fn passed_on(world: &World) -> Vec<SaleRefund> {
    let sales = world.sent("node/n0").into_iter().map(|fact| match fact {
        Fact::ReturnAuthorised(fact) => fact.sale,
        _ => None,
    });
    sales.flatten().collect()
}

/// Answers to n1.
fn answers(world: &World) -> Vec<RefundDecided> {
    let decided = world.sent("node/n1").into_iter().map(|fact| match fact {
        Fact::RefundDecided(fact) => Some(fact),
        _ => None,
    });
    decided.flatten().collect()
}

#[test]
fn the_node_of_a_sale_is_asked_and_its_answer_passed_on() {
    let mut world = World::with(1, 2);
    ask(&mut world, of_sale("n0", SaleRefundStep::Asked));
    let asked = passed_on(&world).remove(0);
    assert_eq!((asked.node.as_str(), asked.refund_id.as_str(), asked.step()), ("n1", "r-1", SaleRefundStep::Asked));
    let amount = Some(Money { currency_code: "GBP".into(), minor: 1_200 });
    let judged = SaleRefundJudged { refund: Some(asked), approved: true, amount, ..SaleRefundJudged::default() };
    world.fact("n0", Fact::SaleRefundJudged(judged)).unwrap();
    let answer = answers(&world).remove(0);
    assert_eq!((answer.refund_id.as_str(), answer.approved, answer.amount.unwrap().minor), ("r-1", true, 1_200));
    // A payment is told in the same way; an earlier release does not say which goods it was for.
    let sale = of_sale("n0", SaleRefundStep::Paid);
    let paid = CounterRefundPaid {
        refund_id: "r-1".into(),
        sale_id: sale.sale_id,
        sale_node: sale.sale_node,
        units: sale.units,
        amount_minor: 1_080,
        fee_minor: 120,
        ..CounterRefundPaid::default()
    };
    world.fact("n1", Fact::CounterRefundPaid(CounterRefundPaid { units: Vec::new(), ..paid.clone() })).unwrap();
    world.fact("n1", Fact::CounterRefundPaid(paid)).unwrap();
    let told = passed_on(&world).split_off(1);
    assert_eq!(
        told.iter().map(|sale| (sale.step(), sale.amount_minor)).collect::<Vec<_>>(),
        [(SaleRefundStep::Paid, 1_200)]
    );
    // Nothing of it is kept: the state holds no sales.
    let size = |world: &World| world.state.snapshot().chunks().map(|chunk| chunk.bytes.len()).sum::<usize>();
    let before = size(&world);
    for _ in 0..50 {
        ask(&mut world, of_sale("n0", SaleRefundStep::Asked));
    }
    assert!(size(&world) < before + 50, "{} bytes, and {before} before", size(&world));
    audit(&world.state);
}

#[test]
fn where_nobody_can_judge_that_is_the_answer() {
    let mut world = World::with(1, 2);
    ask(&mut world, of_sale("n9", SaleRefundStep::Asked));
    ask(&mut world, of_sale("n9", SaleRefundStep::GivenUp));
    let known = answers(&world);
    assert_eq!(known.len(), 1, "nobody waits for an answer to the other one");
    assert_eq!((known[0].approved, known[0].reason.as_str()), (false, Reason::UnknownNode.code()));
    // Replicas of earlier releases look for an order. The till takes that for silence, and pays within its limit.
    let mut earlier = World::of_level(3, 1, 2);
    ask(&mut earlier, of_sale("n0", SaleRefundStep::Asked));
    assert!(passed_on(&earlier).is_empty() && !answers(&earlier)[0].approved);
}

/// 1,201 x 2 / 7 = 343.14; a tenth of 343 is 34, rounded down.
#[test]
fn a_restocking_fee_is_kept_of_what_is_due() {
    let mut world = sold(5);
    come_back(&mut world, "r1", 2, "");
    let ask = RequestRefund {
        refund_id: "c1".into(),
        order_id: "o".into(),
        line: 1,
        quantity: 2,
        with_return: true,
        reason_code: "changed-mind".into(),
        fee_ppm: 100_000,
        ..RequestRefund::default()
    };
    world.write(Kind::RequestRefund(ask)).unwrap();
    let refund = committed(&world).remove(0);
    assert_eq!((refund.amount.unwrap().minor, refund.reason_code.as_str()), (309, "changed-mind"));
    // A node asks with the same terms. Replicas of earlier releases know of none.
    for (level, amount_minor, reason_code) in [(4, 309, "changed-mind"), (3, 343, "")] {
        let mut world = sold_at(level, 5);
        come_back(&mut world, "r1", 2, "");
        let ask = RefundRequested {
            refund_id: "f1".into(),
            order_id: "o".into(),
            line: 1,
            quantity: 2,
            return_id: "r1".into(),
            reason_code: "changed-mind".into(),
            fee_ppm: 100_000,
            ..RefundRequested::default()
        };
        world.fact("n0", Fact::RefundRequested(ask)).unwrap();
        let refund = committed(&world).remove(0);
        assert_eq!((refund.amount.unwrap().minor, refund.reason_code.as_str()), (amount_minor, reason_code), "{level}");
        audit(&world.state);
    }
}

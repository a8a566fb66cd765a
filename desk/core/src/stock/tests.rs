//! Tests the effect of each kind of fact, the status of stock, and the goods that count as incoming.

use stockmesh_proto::common::v1::{self as wire, Condition};
use stockmesh_proto::coordinator::v1::{
    PurchaseOrder, PurchaseOrderLine, PurchaseOrderState, Transfer, TransferLine, TransferState,
};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{self as feed, AdjustReason, DeclineReason, Disposition, DispositionOutcome};

use super::*;

const ALLOCATION: Option<wire::AllocationId> = Some(wire::AllocationId { incarnation: 1, log_index: 7, n: 0 });

fn key(item: &str) -> Option<wire::StockKey> {
    Some(wire::StockKey { item: item.to_owned(), ..Default::default() })
}

/// The changes of a fact, in words. `-` stands for outside the site.
fn described(fact: &Fact) -> Vec<String> {
    let word = |state: Option<State>| state.map_or("-", State::word);
    let describe = |change| match change {
        Change::Moved(Movement { kind, key, quantity, from, to, .. }) => {
            format!("{} {quantity} {key} {} > {}", kind.code(), word(from), word(to))
        }
        Change::Allocated(id, key, fact) => format!("{id} takes {} {key}", fact.quantity),
        Change::Progressed(id, Progress { shipped, cancelled }) => format!("{id} at {shipped}, {cancelled}"),
        Change::Recovered => "recovered".to_owned(),
    };
    changes(fact).into_iter().map(describe).collect()
}

#[test]
fn receipts_enter_in_their_condition_and_leave_again_by_a_decision_or_reversal() {
    let line = |quantity, condition: Condition| feed::ReceiptLine {
        stock_key: key("A"),
        quantity,
        condition: condition.into(),
        ..Default::default()
    };
    let lines = vec![line(7, Condition::Sellable), line(2, Condition::InReceiving)];
    let receipt =
        Fact::StockReceived(feed::StockReceived { lines, inbound_id: "po/PO-1".into(), ..Default::default() });
    assert_eq!(described(&receipt), ["received 7 A - > sellable", "received 2 A - > in_receiving"]);
    let Change::Moved(first) = changes(&receipt).remove(0) else { panic!("a receipt moves units") };
    assert_eq!(first.reference.parts(), ("purchase_order", "PO-1"));

    let decided = |decision: feed::ReceiptDecision| {
        described(&Fact::ReceiptDifferenceResolved(feed::ReceiptDifferenceResolved {
            stock_key: key("A"),
            quantity: 2,
            decision: decision.into(),
            to: Condition::Damaged.into(),
            ..Default::default()
        }))
    };
    assert_eq!(decided(feed::ReceiptDecision::Accept), ["held_accepted 2 A in_receiving > damaged"]);
    assert_eq!(decided(feed::ReceiptDecision::Refuse), ["held_refused 2 A in_receiving > -"]);

    let reversed = Some(feed::ReversedReceipt { reason: feed::ReversalReason::Mistake.into(), ..Default::default() });
    let from = Condition::Sellable.into();
    let reversal = feed::StockWrittenOff { stock_key: key("A"), quantity: 3, from, reversed, ..Default::default() };
    assert_eq!(described(&Fact::StockWrittenOff(reversal)), ["receipt_reversed 3 A sellable > -"]);
}

#[test]
fn a_sale_beyond_stock_takes_all_its_units_and_its_void_gives_them_back() {
    let lines = vec![feed::CounterSaleLine { stock_key: key("A"), quantity: 5, ..Default::default() }];
    let sale = Some(feed::SoldAtCounter { lines, ..Default::default() });
    let beyond = vec![feed::SoldBeyond { stock_key: key("A"), beyond_retained: 0, beyond_on_hand: 3 }];
    let recorded = Fact::SaleRecorded(feed::SaleRecorded { sale: sale.clone(), beyond });
    assert_eq!(described(&recorded), ["sold 5 A sellable > -"]);
    let voided = Fact::SaleVoided(feed::SaleVoided { sale, ..Default::default() });
    assert_eq!(described(&voided), ["sale_voided 5 A - > sellable"]);
}

#[test]
fn a_decline_takes_only_the_units_that_it_lost() {
    for (reason, lost_quantity, moved) in [
        (DeclineReason::NotFound, 2, Some("lost 2 A sellable > -")),
        (DeclineReason::Damaged, 2, Some("damaged 2 A sellable > damaged")),
        (DeclineReason::NotFound, 0, None),
        (DeclineReason::CatchWeight, 0, None),
    ] {
        let declined = Fact::AllocationDeclined(feed::AllocationDeclined {
            allocation: ALLOCATION,
            cancelled_total: 3,
            lost_total: 2,
            reason: reason.into(),
            stock_key: key("A"),
            lost_quantity,
        });
        let expected: Vec<&str> = std::iter::once("k1-7-0 at 0, 3").chain(moved).collect();
        assert_eq!(described(&declined), expected, "{reason:?}");
    }
}

#[test]
fn held_units_of_a_transfer_come_to_the_site_once() {
    let line = feed::TransferReceivedLine {
        stock_key: key("A"),
        quantity: 5,
        from_held: 2,
        damaged: 1,
        short: 9,
        held: 4,
        ..Default::default()
    };
    let receipt = Fact::TransferReceived(feed::TransferReceived { lines: vec![line], ..Default::default() });
    let expected = [
        "transfer_received 3 A - > sellable",
        "transfer_received 2 A in_receiving > sellable",
        "transfer_received 1 A - > damaged",
        "transfer_received 4 A - > in_receiving",
    ];
    assert_eq!(described(&receipt), expected);
}

#[test]
fn a_return_is_on_hand_until_its_disposition_and_refurbished_goods_change_grade() {
    let back = feed::ReturnReceived { stock_key: key("A"), quantity: 1, ..Default::default() };
    assert_eq!(described(&Fact::ReturnReceived(back)), ["returned 1 A - > return_pending"]);
    for (disposition, expected) in [
        (Disposition::Resale, "restocked 1 A return_pending > sellable"),
        (Disposition::WriteOff, "written_off 1 A return_pending > -"),
        (Disposition::Liquidate, "set_aside 1 A return_pending > in_disposition"),
    ] {
        let disposition = disposition.into();
        let inspected = feed::ReturnInspected { stock_key: key("A"), quantity: 1, disposition, ..Default::default() };
        assert_eq!(described(&Fact::ReturnInspected(inspected)), [expected]);
    }
    let finished = |outcome: DispositionOutcome| {
        let grade = wire::Grade::Refurbished.into();
        described(&Fact::DispositionFinished(feed::DispositionFinished {
            stock_key: key("A"),
            quantity: 1,
            outcome: outcome.into(),
            sellable_as: key("A").map(|key| wire::StockKey { grade, ..key }),
            ..Default::default()
        }))
    };
    let refurbished = ["refurbished 1 A in_disposition > -", "refurbished 1 A+refurbished - > sellable"];
    assert_eq!(finished(DispositionOutcome::Refurbished), refurbished);
    assert_eq!(finished(DispositionOutcome::Liquidated), ["liquidated 1 A in_disposition > -"]);
}

#[test]
fn adjustments_and_kits_move_units_by_their_sign() {
    for (delta, reason, expected) in [
        (-3, AdjustReason::Damage, "damaged 3 A sellable > damaged"),
        (-3, AdjustReason::Count, "counted 3 A sellable > -"),
        (3, AdjustReason::Found, "found 3 A - > sellable"),
    ] {
        let adjusted = feed::StockAdjusted { stock_key: key("A"), delta, reason: reason.into(), ..Default::default() };
        assert_eq!(described(&Fact::StockAdjusted(adjusted)), [expected]);
    }
    let converted = |kits| {
        let components = vec![feed::KitComponent { stock_key: key("A"), quantity: 6 }];
        described(&Fact::KitsConverted(feed::KitsConverted { kit: key("KIT"), kits, components, ..Default::default() }))
    };
    assert_eq!(converted(2), ["kit_assembled 6 A sellable > -", "kit_assembled 2 KIT - > sellable"]);
    assert_eq!(converted(-2), ["kit_disassembled 6 A - > sellable", "kit_disassembled 2 KIT sellable > -"]);
}

fn level(sellable: i64, allocated: i64, sold: i64, minimum: Option<i64>) -> Level {
    Level { units: Units { sellable, allocated, ..Units::default() }, sold, minimum, ..Level::default() }.derived()
}

#[test]
fn stock_is_low_below_its_minimum_or_a_weeks_sales_and_out_only_if_it_is_needed() {
    for (case, level, status, cover_days) in [
        ("a week's sales", level(14, 0, 56, None), Status::Fine, Some(7)),
        ("less", level(14, 1, 56, None), Status::Low, Some(6)),
        ("the minimum decides", level(2, 0, 56, Some(2)), Status::Fine, Some(1)),
        ("also without sales", level(4, 0, 0, Some(5)), Status::Low, None),
        ("it does not sell", level(1, 0, 0, None), Status::Fine, None),
        ("sold out", level(0, 0, 1, None), Status::Out, Some(0)),
        ("oversold", level(-2, 0, 2, None), Status::Out, Some(0)),
        ("the first order took it all", level(3, 3, 0, None), Status::Out, Some(0)),
        ("a minimum asks for it", level(0, 0, 0, Some(1)), Status::Out, Some(0)),
        ("an order waits", Level { backordered: 1, ..level(0, 0, 0, None) }, Status::Out, Some(0)),
        ("orders wait for more", Level { backordered: 3, ..level(2, 0, 0, None) }, Status::Low, None),
        ("long dead", level(0, 0, 0, None), Status::Inactive, None),
        ("discontinued", level(0, 0, 56, Some(0)), Status::Inactive, None),
        ("a lost site", Level { is_lost: true, ..level(9, 1, 56, Some(5)) }.derived(), Status::Inactive, None),
    ] {
        assert_eq!((level.status(), level.cover_days()), (status, cover_days), "{case}");
    }
}

#[test]
fn a_total_needs_the_minimums_of_some_sites_and_a_weeks_sales_of_the_others() {
    let total =
        |sites: &[Level]| sites.iter().fold(Level::default(), |sum, site| sum.replacing(&Level::default(), site));
    let store = level(5, 0, 0, Some(5));
    assert_eq!(total(&[store, level(14, 0, 56, None)]).status(), Status::Fine);
    assert_eq!(total(&[store, level(13, 0, 56, None)]).status(), Status::Low);
    let slow_sites = [vec![level(0, 0, 1, None); 8], vec![level(2, 0, 0, None)]].concat();
    assert_eq!((total(&slow_sites).status(), total(&slow_sites).cover_days()), (Status::Fine, Some(7)));
}

#[test]
fn too_much_on_one_line_of_a_purchase_order_hides_no_other() {
    let line = |line, received, expected_date: &str| PurchaseOrderLine {
        line,
        stock_key: key("A"),
        quantity: 10,
        cost_minor: 500,
        expected_date: expected_date.to_owned(),
        received,
        claimed: 0,
    };
    let mut order = PurchaseOrder {
        expected_date: "2026-12-14".into(),
        lines: vec![line(1, 30, ""), line(2, 4, ""), line(3, 0, "2026-12-21")],
        state: PurchaseOrderState::PartiallyReceived.into(),
        ..Default::default()
    };
    let summary = |line: IncomingLine| format!("{} for {} on {}", line.quantity, line.cost_minor, line.due.unwrap());
    let open: Vec<String> = purchase_order_lines(&order).into_iter().map(summary).collect();
    assert_eq!(open, ["6 for 300 on 2026-12-14", "10 for 500 on 2026-12-21"]);
    order.set_state(PurchaseOrderState::Closed);
    assert!(purchase_order_lines(&order).is_empty());
}

#[test]
fn a_transfer_is_incoming_from_its_release_and_after_a_call_back_only_as_far_as_it_left() {
    let line = TransferLine { quantity: 20, cancelled: 2, shipped: 10, received: 3, short: 1, ..Default::default() };
    let incoming = |state: TransferState, called_back_from: &str| -> Vec<(String, i64)> {
        let transfer = Transfer {
            source_node: "dc-1".into(),
            called_back_from: called_back_from.to_owned(),
            state: state.into(),
            lines: vec![line.clone()],
            ..Default::default()
        };
        transfer_lines(&transfer).into_iter().map(|line| (line.origin, line.quantity)).collect()
    };
    assert!(incoming(TransferState::Draft, "").is_empty());
    assert_eq!(incoming(TransferState::PartiallyReceived, ""), [("dc-1".to_owned(), 14)]);
    assert_eq!(incoming(TransferState::PartiallyReceived, "store-1"), [("store-1".to_owned(), 6)]);
}

#[test]
fn cancelled_units_of_a_transfer_do_not_count_as_ordered() {
    let lines = vec![TransferLine { quantity: 10, cancelled: 6, ..Default::default() }];
    let open = transfer_lines(&Transfer { state: TransferState::ReadyToShip.into(), lines, ..Default::default() });
    assert_eq!((open[0].quantity, open[0].ordered), (4, 4));
}

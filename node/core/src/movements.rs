//! Derives stock movements from the feed's facts: person, units, time, reason, condition before and after.
//!
//! Must not know: state. A feed alone is enough.

use stockmesh_proto::common::v1 as common;
use stockmesh_proto::common::v1::Condition;
use stockmesh_proto::convert;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{
    AdjustReason, CounterSaleLine, DeclineReason, Disposition, DispositionOutcome, EntryBody, ReceiptDecision,
};
use stockmesh_proto::node::v1::Movement;
use stockmesh_types::{ItemId, StockKey};

/// Filter of movements.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Filter {
    /// Only this item.
    pub item: Option<ItemId>,
    /// Only this stock key.
    pub key: Option<StockKey>,
}

impl Filter {
    /// The movement passes the filter.
    #[must_use]
    pub fn wants(&self, movement: &Movement) -> bool {
        let Self { item, key } = self;
        let Ok(of) = convert::stock_key(&movement.stock_key, "stock_key") else { return false };
        item.as_ref().is_none_or(|item| of.item == *item) && key.as_ref().is_none_or(|key| of == *key)
    }
}

/// The movements of one entry; none if it moves no units.
#[must_use]
pub fn of_entry(seq: u64, body: &EntryBody) -> Vec<Movement> {
    let mut movements = body.fact.as_ref().map(of_fact).unwrap_or_default();
    for movement in &mut movements {
        movement.seq = seq;
        movement.time_ms = body.time_ms;
        movement.principal = body.principal.clone();
    }
    movements
}

/// The items that an entry moves, possibly with duplicates.
#[must_use]
pub fn items(body: &EntryBody) -> Vec<String> {
    let movements = body.fact.as_ref().map(of_fact).unwrap_or_default();
    movements.into_iter().filter_map(|movement| Some(movement.stock_key?.item)).collect()
}

const NOWHERE: Condition = Condition::Unspecified;

fn moved(
    fact: &str,
    document: &str,
    key: &Option<common::StockKey>,
    quantity: i64,
    (from, to): (Condition, Condition),
) -> Movement {
    Movement {
        fact: fact.to_owned(),
        document_id: document.to_owned(),
        stock_key: key.clone(),
        quantity: if to == NOWHERE { -quantity } else { quantity },
        from: from.into(),
        to: to.into(),
        ..Movement::default()
    }
}

fn condition(number: i32) -> Condition {
    Condition::try_from(number).unwrap_or(NOWHERE)
}

/// Name of an enumeration's value, without its prefix.
fn word(name: &str, prefix: &str) -> String {
    name.trim_start_matches(prefix).to_owned()
}

fn sale_lines(fact: &str, document: &str, lines: &[CounterSaleLine], way: (Condition, Condition)) -> Vec<Movement> {
    let line = |line: &CounterSaleLine| Movement {
        units: line.units.clone(),
        ..moved(fact, document, &line.stock_key, line.quantity, way)
    };
    lines.iter().map(line).collect()
}

fn of_fact(fact: &Fact) -> Vec<Movement> {
    use Condition::{Damaged, InReceiving, Quarantined, ReturnPending, Sellable};
    match fact {
        Fact::StockReceived(f) => {
            let line = |line: &stockmesh_proto::feed::v1::ReceiptLine| Movement {
                reference: f.reference.clone(),
                entered: line.entered.as_ref().or(line.entered_for_both.as_ref()).cloned(),
                units: line.units.clone(),
                ..moved(
                    "stock_received",
                    &f.receipt_id,
                    &line.stock_key,
                    line.quantity,
                    (NOWHERE, condition(line.condition)),
                )
            };
            f.lines.iter().map(line).collect()
        }
        Fact::ShipmentDispatched(f) => {
            let line = |line: &stockmesh_proto::feed::v1::ShipmentLine| Movement {
                reference: f.order_id.clone(),
                units: line.units.clone(),
                ..moved("shipment_dispatched", &f.shipment_id, &line.stock_key, line.quantity, (Sellable, NOWHERE))
            };
            f.lines.iter().map(line).collect()
        }
        Fact::TransferShipped(f) => {
            let line = |line: &stockmesh_proto::feed::v1::TransferLine| Movement {
                reference: f.transfer_id.clone(),
                units: line.units.clone(),
                ..moved("transfer_shipped", &f.shipment_id, &line.stock_key, line.quantity, (Sellable, NOWHERE))
            };
            f.lines.iter().map(line).collect()
        }
        Fact::TransferReceived(f) => f.lines.iter().flat_map(|line| transfer_line(f, line)).collect(),
        Fact::SoldAtCounter(f) => sale_lines("sold_at_counter", &f.sale_id, &f.lines, (Sellable, NOWHERE)),
        Fact::SaleRecorded(f) => f
            .sale
            .as_ref()
            .map_or_else(Vec::new, |sale| sale_lines("sale_recorded", &sale.sale_id, &sale.lines, (Sellable, NOWHERE))),
        Fact::SaleVoided(f) => f.sale.as_ref().map_or_else(Vec::new, |sale| {
            let lines = sale_lines("sale_voided", &f.void_id, &sale.lines, (NOWHERE, Sellable));
            lines.into_iter().map(|line| Movement { reference: sale.sale_id.clone(), ..line }).collect()
        }),
        Fact::AllocationDeclined(f) if f.lost_quantity > 0 => {
            let reason = f.reason();
            let to = if reason == DeclineReason::Damaged { Damaged } else { NOWHERE };
            let allocation = convert::allocation_id(&f.allocation, "allocation");
            let document = allocation.map(|id| id.to_string()).unwrap_or_default();
            let reason = word(reason.as_str_name(), "DECLINE_REASON_");
            vec![Movement {
                reason,
                ..moved("allocation_declined", &document, &f.stock_key, f.lost_quantity, (Sellable, to))
            }]
        }
        Fact::ReturnReceived(f) => {
            let reference = if f.order_id.is_empty() { f.sale_id.clone() } else { f.order_id.clone() };
            let way = (NOWHERE, ReturnPending);
            let units = f.units.clone();
            vec![Movement { reference, units, ..moved("return_received", &f.return_id, &f.stock_key, f.quantity, way) }]
        }
        Fact::ReturnInspected(f) => {
            let to = match f.disposition() {
                Disposition::Resale => Sellable,
                Disposition::WriteOff | Disposition::Unspecified => NOWHERE,
                // Set apart until the disposition is carried out.
                Disposition::Refurbish | Disposition::Liquidate | Disposition::ReturnToVendor => Quarantined,
            };
            let document = if f.inspection_id.is_empty() { &f.return_id } else { &f.inspection_id };
            let reason = word(f.disposition().as_str_name(), "DISPOSITION_");
            let (reference, units) = (f.return_id.clone(), f.units.clone());
            let base = moved("return_inspected", document, &f.stock_key, f.quantity, (ReturnPending, to));
            vec![Movement { reason, reference, units, ..base }]
        }
        Fact::StockAdjusted(f) => {
            let reason = f.reason();
            let way = match reason {
                AdjustReason::Damage => (Sellable, Damaged),
                _ if f.delta < 0 => (Sellable, NOWHERE),
                _ => (NOWHERE, Sellable),
            };
            vec![Movement {
                reason: word(reason.as_str_name(), "ADJUST_REASON_"),
                reference: if f.count_id.is_empty() { f.reference.clone() } else { f.count_id.clone() },
                entered: f.entered.clone(),
                units: f.units.clone(),
                ..moved("stock_adjusted", &f.adjustment_id, &f.stock_key, f.delta.abs(), way)
            }]
        }
        Fact::StockMoved(f) => vec![Movement {
            reason: word(f.reason().as_str_name(), "MOVE_REASON_"),
            reference: f.reference.clone(),
            entered: f.entered.clone(),
            units: f.units.clone(),
            ..moved("stock_moved", &f.movement_id, &f.stock_key, f.quantity, (condition(f.from), condition(f.to)))
        }],
        Fact::StockWrittenOff(f) => vec![Movement {
            reason: match &f.reversed {
                Some(reversed) => format!("RECEIPT_{}", word(reversed.reason().as_str_name(), "REVERSAL_REASON_")),
                None => word(f.reason().as_str_name(), "MOVE_REASON_"),
            },
            reference: f.reversed.as_ref().map_or(&f.reference, |reversed| &reversed.receipt_id).clone(),
            entered: f.entered.clone(),
            units: f.units.clone(),
            ..moved("stock_written_off", &f.movement_id, &f.stock_key, f.quantity, (condition(f.from), NOWHERE))
        }],
        Fact::StockPutAway(f) => vec![Movement {
            reference: f.to_bin.clone(),
            entered: f.entered.clone(),
            units: f.units.clone(),
            ..moved(
                "stock_put_away",
                &f.movement_id,
                &f.stock_key,
                f.quantity,
                (condition(f.condition), condition(f.condition)),
            )
        }],
        Fact::ReceiptDifferenceResolved(f) => {
            let to = if f.decision() == ReceiptDecision::Accept { condition(f.to) } else { NOWHERE };
            let document = format!("{}/{}", f.exception_id, f.part);
            vec![Movement {
                reason: word(f.decision().as_str_name(), "RECEIPT_DECISION_"),
                reference: f.reference.clone(),
                units: f.units.clone(),
                ..moved("receipt_difference_resolved", &document, &f.stock_key, f.quantity, (InReceiving, to))
            }]
        }
        Fact::KitsConverted(f) => {
            let way = |made: bool| if made { (NOWHERE, Sellable) } else { (Sellable, NOWHERE) };
            let made = f.kits > 0;
            let kit = moved("kits_converted", &f.conversion_id, &f.kit, f.kits.abs(), way(made));
            let parts = f
                .components
                .iter()
                .map(|part| moved("kits_converted", &f.conversion_id, &part.stock_key, part.quantity, way(!made)));
            std::iter::once(kit).chain(parts).collect()
        }
        Fact::DispositionFinished(f) => {
            let back = f.outcome() == DispositionOutcome::Refurbished;
            let reason = word(f.outcome().as_str_name(), "DISPOSITION_OUTCOME_");
            let way = (Quarantined, if back { Sellable } else { NOWHERE });
            let units = f.units.clone();
            let base = moved("disposition_finished", &f.finish_id, &f.stock_key, f.quantity, way);
            vec![Movement { reason, units, ..base }]
        }
        // Promises, work, counts as such, exceptions, money: no unit changes condition or place.
        Fact::AllocationDeclined(_)
        | Fact::RightsGranted(_)
        | Fact::AllocationAccepted(_)
        | Fact::ItemPicked(_)
        | Fact::ItemPacked(_)
        | Fact::CancellationAnswered(_)
        | Fact::ShortfallReported(_)
        | Fact::InboundReceiptsClosed(_)
        | Fact::CountRequested(_)
        | Fact::StockCounted(_)
        | Fact::CountStateChanged(_)
        | Fact::BinsChanged(_)
        | Fact::ExceptionRaised(_)
        | Fact::ExceptionResolved(_)
        | Fact::RefundRequested(_)
        | Fact::RefundPaidOffline(_)
        | Fact::CounterRefundPaid(_)
        | Fact::SaleRefundJudged(_)
        | Fact::CashMoved(_)
        | Fact::DrawerCounted(_)
        | Fact::FulfillmentHeld(_)
        | Fact::FulfillmentResumed(_)
        | Fact::WaveCreated(_)
        | Fact::CapacityReported(_)
        | Fact::PickupStaged(_)
        | Fact::PickupClosed(_)
        | Fact::EpochOpened(_)
        | Fact::RecoveryEnded(_)
        | Fact::PeriodMarked(_)
        | Fact::RecallRequested(_) => Vec::new(),
        // Not a node's.
        _ => Vec::new(),
    }
}

fn transfer_line(
    fact: &stockmesh_proto::feed::v1::TransferReceived,
    line: &stockmesh_proto::feed::v1::TransferReceivedLine,
) -> Vec<Movement> {
    use Condition::{Damaged, InReceiving, Sellable};
    // The entered quantity stands once, with the units in order.
    let mut entered = line.entered.clone();
    let came = |(quantity, way, units): (i64, (Condition, Condition), &Vec<common::UnitGroup>)| Movement {
        reference: fact.transfer_id.clone(),
        entered: if way.1 == Damaged { None } else { entered.take() },
        units: units.clone(),
        ..moved("transfer_received", &fact.receipt_id, &line.stock_key, quantity, way)
    };
    let parts = [
        (line.quantity - line.from_held, (NOWHERE, Sellable), &line.units),
        (line.from_held, (InReceiving, Sellable), &line.units),
        (line.damaged, (NOWHERE, Damaged), &Vec::new()),
        (line.held, (NOWHERE, InReceiving), &line.held_units),
    ];
    parts.into_iter().filter(|(quantity, ..)| *quantity > 0).map(came).collect()
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::feed::v1 as feed;

    use super::*;

    #[test]
    fn what_is_split_keeps_its_quantity_as_entered_once() {
        let cases = || Some(common::EnteredQuantity { quantity: 2, pack: "case".into() });
        let into = |condition: Condition| feed::ReceiptLine { condition: condition.into(), ..Default::default() };
        let taken = feed::ReceiptLine { quantity: 7, entered_for_both: cases(), ..into(Condition::Sellable) };
        let held = feed::ReceiptLine { quantity: 5, exception_id: "x1-1".into(), ..into(Condition::InReceiving) };
        let receipt = Fact::StockReceived(feed::StockReceived { lines: vec![taken, held], ..Default::default() });
        let transfer = |quantity, held| {
            let line =
                feed::TransferReceivedLine { quantity, held, damaged: 1, entered: cases(), ..Default::default() };
            Fact::TransferReceived(feed::TransferReceived { lines: vec![line], ..Default::default() })
        };
        for (fact, expected) in [
            (receipt, vec![(7, cases()), (5, None)]),
            (transfer(7, 5), vec![(7, cases()), (1, None), (5, None)]),
            (transfer(0, 12), vec![(1, None), (12, cases())]),
        ] {
            let found = of_entry(9, &EntryBody { fact: Some(fact), ..Default::default() });
            let entered: Vec<_> = found.into_iter().map(|movement| (movement.quantity, movement.entered)).collect();
            assert_eq!(entered, expected);
        }
    }

    #[test]
    fn a_movement_says_who_moved_what_from_where_to_where() {
        let key = Some(common::StockKey { item: "A".into(), ..Default::default() });
        let entered = Some(common::EnteredQuantity { quantity: 4, pack: "case".into() });
        let adjusted = |delta, reason: AdjustReason| {
            Fact::StockAdjusted(feed::StockAdjusted {
                stock_key: key.clone(),
                delta,
                reason: reason.into(),
                ..Default::default()
            })
        };
        let line =
            feed::ReceiptLine { stock_key: key.clone(), quantity: 48, condition: 1, entered, ..Default::default() };
        let kits = feed::KitsConverted {
            kit: key.clone(),
            kits: -2,
            components: vec![feed::KitComponent { stock_key: key.clone(), quantity: 6 }],
            ..Default::default()
        };
        // condition before, condition after, quantity
        let cases = [
            (Fact::StockReceived(feed::StockReceived { lines: vec![line], ..Default::default() }), vec![(0, 1, 48)]),
            (adjusted(-3, AdjustReason::Damage), vec![(1, 3, 3)]),
            (adjusted(-3, AdjustReason::Loss), vec![(1, 0, -3)]),
            (adjusted(3, AdjustReason::Count), vec![(0, 1, 3)]),
            (Fact::KitsConverted(kits), vec![(1, 0, -2), (0, 1, 6)]),
            (Fact::ItemPicked(feed::ItemPicked::default()), vec![]),
        ];
        for (fact, expected) in cases {
            let principal = Some(common::Principal { kind: 1, id: "ann".into() });
            let body = EntryBody { time_ms: 7, principal, fact: Some(fact), ..Default::default() };
            let found = of_entry(9, &body);
            let ways: Vec<_> = found.iter().map(|movement| (movement.from, movement.to, movement.quantity)).collect();
            assert_eq!(ways, expected);
            assert!(
                found.iter().all(|movement| movement.seq == 9 && movement.time_ms == 7 && movement.principal.is_some())
            );
        }
    }
}

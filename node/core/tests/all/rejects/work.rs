//! Tests rejects of outbound commands and of the coordinator's facts.

use stockmesh_node_core::allocation::Handling;
use stockmesh_node_core::command::*;
use stockmesh_node_core::site::UnitGroup;
use stockmesh_proto::feed::v1::DeclineReason;
use stockmesh_proto::node::v1::ShortPickReason;
use stockmesh_types::{Epoch, Reason};

use super::scene::*;
use super::{Case, Do, ask};
use crate::common::*;
use crate::scenes::*;

fn parcel(n: u64, quantity: i64, units: Vec<UnitGroup>) -> Do {
    ask(ship_units("new", n, quantity, units))
}

fn open(n: u64, item: &str, quantity: i64, epoch: u64) -> Do {
    Do::Hear(
        1,
        Work::Open {
            id: allocation(n),
            epoch: Epoch(epoch),
            order_id: doc("o-new"),
            line: 1,
            stock_key: key(item),
            quantity,
            ship_to: None,
            handling: Handling::default(),
        },
    )
}

fn audit() -> Command {
    let Command::ShipItems(ship) = ship("new", &[(1, 1)]) else { unreachable!("ship ships") };
    Command::AuditShipment(AuditShipment(ship))
}

pub fn cases() -> Vec<Case> {
    let exceeds = Reason::ExceedsAllocation;
    let took_back =
        |epoch, total| Work::TakeBackRights { epoch: Epoch(epoch), stock_key: key("A"), returned_total: total };
    vec![
        // Picking and packing.
        ("pick unknown", ask(pick(99, 1)), Reason::UnknownAllocation),
        ("pick what waits, before how much", ask(pick(6, 99)), Reason::OnHold),
        ("pick too much", ask(pick(1, 4)), exceeds),
        ("pack too much, before not picked", ask(pack(1, 4)), exceeds),
        ("pack before it is picked", ask(pack(1, 1)), Reason::NotPicked),
        ("weigh nothing that is left", ask(weigh(2, 3)), exceeds),
        ("weigh what is counted, before its tolerance", ask(weigh(1, 99)), Reason::NotWeighed),
        ("too light", ask(weigh(4, 949)), Reason::OutsideTolerance),
        ("short of unknown work", ask(short(99, 0, ShortPickReason::NothingThere)), Reason::UnknownAllocation),
        ("short of what waits", ask(short(6, 0, ShortPickReason::NothingThere)), Reason::OnHold),
        ("nothing is short, before why", ask(short(1, 3, ShortPickReason::Unspecified)), Reason::NothingShort),
        ("short, and not why", ask(short(1, 1, ShortPickReason::Unspecified)), Reason::UnspecifiedEnum),
        ("some, and nothing there", ask(short(1, 1, ShortPickReason::NothingThere)), Reason::InvalidValue),
        // Shipping.
        ("shipment number taken", Do::Ask(hand_over_as("p-1", "123456")), Reason::DocumentIdReused),
        ("ship unknown", ask(ship("new", &[(99, 1)])), Reason::UnknownAllocation),
        ("the same twice", ask(ship("new", &[(1, 1), (1, 1)])), Reason::DuplicateLine),
        ("two orders", ask(ship("new", &[(1, 1), (2, 9)])), Reason::MixedOrders),
        ("too much comes first in order", ask(ship("new", &[(1, 9), (2, 1)])), exceeds),
        ("ship what waits", ask(ship("new", &[(6, 9)])), Reason::OnHold),
        ("ship what is set aside, before how much", ask(ship("new", &[(5, 9)])), Reason::SetAside),
        ("ship what the customer fetches", ask(ship("new", &[(11, 9)])), Reason::FetchedHere),
        ("ship without serial numbers", ask(ship("new", &[(10, 1)])), Reason::SerialsRequired),
        (
            "ship a serial number that is not here",
            parcel(10, 1, vec![group(1, "", "", "", &["s0"])]),
            Reason::UnknownSerial,
        ),
        (
            "ship a lot that is over",
            Do::Later(24 * 60, ship_units("new", 9, 1, vec![group(1, "OVER", "", "", &[])])),
            Reason::LotExpired,
        ),
        ("ship a later lot first", parcel(9, 1, vec![group(1, "L-2", "", "", &[])]), Reason::FefoViolated),
        (
            "ship from a bin that is empty",
            parcel(9, 1, vec![group(1, "", "", "A-2", &[])]),
            Reason::InsufficientInPlace,
        ),
        ("no substitute is taken, before which", ask(substitute(1, 1, "W")), Reason::SubstitutionNotAllowed),
        ("no substitute of it", ask(substitute(3, 1, "W")), Reason::NotASubstitute),
        ("more than the order, before the substitute", ask(substitute(3, 3, "W")), exceeds),
        ("ship what is lost", Do::Ask(ship_after_loss()), exceeds),
        // Declining and holding.
        ("decline unknown", ask(decline(99, 1, DeclineReason::Closed)), Reason::UnknownAllocation),
        ("decline too much, before why", ask(decline(1, 4, DeclineReason::CatchWeight)), exceeds),
        ("decline for the node's own reason", ask(decline(1, 1, DeclineReason::PickupExpired)), Reason::InvalidValue),
        ("decline too late", Do::Later(31, decline(1, 1, DeclineReason::NoCapacity)), Reason::RejectedTooLate),
        ("reject too late", Do::Later(31, reject("o-1", DeclineReason::Closed)), Reason::RejectedTooLate),
        ("reject no order", ask(reject("o-99", DeclineReason::Closed)), Reason::UnknownOrder),
        ("hold no order", ask(hold("o-99")), Reason::UnknownOrder),
        ("resume no order", ask(resume("o-99")), Reason::UnknownOrder),
        ("resume what goes on", ask(resume("o-1")), Reason::NotOnHold),
        // Waves, labour, pickups.
        ("a cut-off that is over", ask(wave(NOON)), Reason::InvalidDate),
        ("nothing that was taken on so early", ask(early_wave()), Reason::NothingToWave),
        ("labour of a day long ago", ask(capacity(-2, 5, &[])), Reason::InvalidDate),
        ("pickup number taken", ask(stage("p-1", "o-99")), Reason::DocumentIdReused),
        ("pickup of no order", ask(stage("new", "o-99")), Reason::UnknownOrder),
        ("a pickup without a code, before its order", ask(without_code()), Reason::PickupCodeMissing),
        ("a pickup that ends at once", ask(stage_as("new", "o-2", None, Some(NOON))), Reason::InvalidDate),
        ("a pickup of what waits", ask(stage("new", "o-6")), Reason::OnHold),
        ("a pickup of nothing picked", ask(stage("new", "o-3")), Reason::NothingToStage),
        ("no such pickup", ask(hand_over("p-99", "123456", true)), Reason::UnknownPickup),
        ("locked, before all else", ask(hand_over("p-8", "123456", true)), Reason::PickupLocked),
        ("not ready, before the code", ask(hand_over("p-7", "0", true)), Reason::PickupNotReady),
        ("age not checked", ask(hand_over("p-1", "123456", false)), Reason::AgeCheckRequired),
        ("something else than was staged", ask(other_goods()), Reason::InvalidValue),
        (
            "a code for no pickup",
            ask(Command::ReplacePickupCode(ReplacePickupCode {
                pickup_id: doc("p-99"),
                code: "1".into(),
                salt: vec![],
            })),
            Reason::UnknownPickup,
        ),
        // The coordinator.
        ("a group that is over", Do::Hear(0, took_back(1, 1)), Reason::StaleIncarnation),
        ("work of another epoch", open(50, "A", 1, 2), Reason::StaleEpoch),
        ("the epoch goes before the rights", open(50, "A", 99, 2), Reason::StaleEpoch),
        ("work beyond the rights", open(50, "A", 99, 1), Reason::InsufficientRights),
        ("rights back beyond what is free", Do::Hear(1, took_back(1, 99)), Reason::InsufficientRights),
        ("rights of a later epoch", Do::Hear(1, took_back(2, 1)), Reason::StaleEpoch),
        ("cancel unknown work", Do::Hear(1, cancel(99, 1)), Reason::UnknownAllocation),
        ("anything else during an audit, before its own", Do::InAudit(pick(99, 1)), Reason::Recovering),
        ("audit without a recovery", ask(audit()), Reason::NotRecovering),
    ]
}

fn without_code() -> Command {
    let Command::StagePickup(pickup) = stage("new", "o-99") else { unreachable!("a pickup") };
    Command::StagePickup(StagePickup { code: String::new(), ..pickup })
}

/// A handover under the number of a shipment that has left.
fn hand_over_as(id: &str, code: &str) -> Command {
    let Command::HandOverPickup(handover) = hand_over(id, code, true) else { unreachable!("a handover") };
    Command::HandOverPickup(HandOverPickup { shipment_id: doc("s-left"), ..handover })
}

fn other_goods() -> Command {
    let Command::HandOverPickup(handover) = hand_over("p-1", "123456", true) else { unreachable!("a handover") };
    let lines = vec![ShipLine::plain(allocation(1), 1)];
    Command::HandOverPickup(HandOverPickup { lines, ..handover })
}

fn early_wave() -> Command {
    let until = Some(NOON - HOUR);
    Command::CreateWave(CreateWave {
        cut_off_time_ms: NOON + HOUR,
        accepted_until_ms: until,
        max_allocations: MAX_WAVE,
    })
}

/// Ships more than remains of an allocation that is partly gone.
fn ship_after_loss() -> Command {
    ship("new", &[(4, 1_001)])
}

//! Tests rejects of receipts, movements inside the site, and counts.

use stockmesh_node_core::Standing;
use stockmesh_node_core::command::*;
use stockmesh_node_core::site::{Asked, Condition, Label, UnitGroup};
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::feed::v1::{AdjustReason, Disposition, MoveReason, ReceiptDecision, ReversalReason};
use stockmesh_proto::node::v1::CountDecision;
use stockmesh_types::{MAX_QUANTITY, NodeId, Reason};

use super::scene::*;
use super::{Case, Do, ask};
use crate::common::*;
use crate::scenes::*;

fn moving(item: &str, quantity: Asked, from: Condition, to: Option<Condition>, reason: MoveReason) -> MoveStock {
    MoveStock {
        movement_id: doc("m"),
        stock_key: key(item),
        quantity,
        from,
        to,
        reason,
        reference: String::new(),
        units: Vec::new(),
    }
}

fn damage(item: &str, quantity: i64, units: Vec<UnitGroup>) -> Do {
    let (from, to) = (Condition::Sellable, Some(Condition::Damaged));
    let movement = moving(item, Asked::base(quantity), from, to, MoveReason::Damage);
    ask(Command::MoveStock(MoveStock { units, ..movement }))
}

fn packs(base: Option<i64>, quantity: i64, pack: &str) -> Asked {
    Asked { base, entered: Some(wire::EnteredQuantity { quantity, pack: pack.into() }) }
}

fn moved(item: &str, quantity: Asked, from: Condition, to: Option<Condition>, reason: MoveReason) -> Do {
    ask(Command::MoveStock(moving(item, quantity, from, to, reason)))
}

fn taken_back(receipt: &str, item: &str, quantity: i64) -> Do {
    let line = ReversedLine {
        stock_key: key(item),
        quantity: Some(Asked::base(quantity)),
        condition: None,
        units: Vec::new(),
    };
    ask(Command::ReverseReceipt(ReverseReceipt {
        reversal_id: doc("rev"),
        receipt_id: doc(receipt),
        reason: ReversalReason::Mistake,
        lines: vec![line],
        reference: String::new(),
        replaced: false,
        elsewhere: None,
    }))
}

fn one(lines: ReceiptLine) -> Do {
    ask(receive("new", None, vec![lines]))
}

fn put_away(item: &str, quantity: i64, bin: &str) -> Do {
    ask(Command::PutAwayStock(PutAwayStock {
        movement_id: doc("p"),
        stock_key: key(item),
        quantity: Asked::base(quantity),
        condition: Condition::Sellable,
        units: Vec::new(),
        to_bin: label(bin),
    }))
}

fn against(inbound: &str, inbound_line: u32, item: &str, cost: bool) -> Do {
    let line = line(item, 1, if item == "L" { vec![group(1, "L-2", "", "", &[])] } else { Vec::new() });
    let cost = if cost { line.cost } else { None };
    ask(receive("new", Some(inbound), vec![ReceiptLine { inbound_line, cost, ..line }]))
}

fn decide(n: u64, quantity: Option<i64>) -> Do {
    ask(Command::ResolveReceiptDifference(ResolveReceiptDifference {
        exception: exception(n),
        quantity,
        decision: ReceiptDecision::Accept,
        reference: String::new(),
    }))
}

fn transfers(lines: u32) -> Do {
    let line = |line| TransferReceiptLine {
        line,
        stock_key: key("A"),
        quantity: 1,
        damaged: 0,
        short: 0,
        units: Vec::new(),
        entered: None,
    };
    ask(Command::ReceiveTransfer(ReceiveTransfer {
        receipt_id: doc("new"),
        transfer_id: doc("tr-many"),
        source_node: NodeId::new("dc-2").unwrap(),
        lines: (1..=lines).map(line).collect(),
    }))
}

fn set_bins(set: usize, removed: &str) -> Do {
    let bin = |n: usize| {
        let zone = Label::none();
        (label(&format!("N-{n}")), stockmesh_node_core::site::Bin { zone, accessible: false, walk_order: 0 })
    };
    let removed = if removed.is_empty() { Vec::new() } else { vec![label(removed)] };
    ask(Command::SetBins(SetBins { set: (0..set).map(bin).collect(), removed }))
}

fn review(decision: CountDecision, lines: Vec<u32>) -> Command {
    Command::ReviewCount(ReviewCount { count: IN_REVIEW, decision, lines, note: String::new() })
}

fn at(position: u64) -> CountFigure {
    CountFigure { position_seq: Some(position), ..figure(1, 1) }
}

fn found(item: &str, bin: &str) -> CountFigure {
    let line = Err(CountedLine { stock_key: key(item), bin: label(bin), lot: Label::none() });
    CountFigure { line, counted: None, position_seq: None, time_ms: None, serials: Vec::new() }
}

fn named(line: CountFigure, serials: &[&str]) -> CountFigure {
    CountFigure { serials: serials.iter().map(|serial| label(serial)).collect(), ..line }
}

pub fn cases() -> Vec<Case> {
    use Condition::{Damaged, Quarantined, Sellable};
    let unknown = stockmesh_node_core::site::CountId(issued(99));
    let counted = |figures| ask(record_count(COUNTING, figures));
    let adjusted = |item: &str, delta, reason| ask(adjust(item, delta, reason));
    vec![
        // Receipts.
        (
            "receipt number taken, before all else",
            ask(receive("r-1", None, vec![line("Z", 1, vec![])])),
            Reason::DocumentIdReused,
        ),
        ("a receipt that nobody booked is taken back", taken_back("r-99", "L", 1), Reason::UnknownReceipt),
        ("more is taken back than came", taken_back("r-l", "L", 21), Reason::ExceedsReceipt),
        ("receipt of an unknown item", one(line("Z", 1, vec![])), Reason::UnknownItem),
        (
            "receipt: the item goes before its pack",
            one(ReceiptLine { quantity: packs(None, 1, "box"), ..line("Z", 1, vec![]) }),
            Reason::UnknownItem,
        ),
        (
            "no such pack",
            one(ReceiptLine { quantity: packs(None, 1, "box"), ..line("B", 1, vec![]) }),
            Reason::UnknownPack,
        ),
        (
            "base units and packs differ",
            one(ReceiptLine { quantity: packs(Some(3), 1, "pair"), ..line("B", 3, vec![]) }),
            Reason::PackMismatch,
        ),
        (
            "no quantity at all",
            one(ReceiptLine { quantity: Asked { base: None, entered: None }, ..line("B", 1, vec![]) }),
            Reason::MissingField,
        ),
        ("units named are fewer", one(line("L", 2, vec![group(1, "L-1", "", "", &[])])), Reason::UnitsMismatch),
        ("fewer named goes before no lot", one(line("L", 2, vec![group(1, "", "", "", &[])])), Reason::UnitsMismatch),
        ("lot missing", one(line("L", 1, vec![])), Reason::LotRequired),
        ("serial numbers missing", one(line("S", 1, vec![])), Reason::SerialsRequired),
        ("lot of what has none", one(line("A", 1, vec![group(1, "L-1", "", "", &[])])), Reason::NotTracked),
        ("beyond a cell", one(line("A", MAX_QUANTITY, vec![])), Reason::QuantityTooLarge),
        ("no lot goes before too many", one(line("L", MAX_QUANTITY, vec![])), Reason::LotRequired),
        ("unknown bin", one(line("A", 1, vec![group(1, "", "", "B-9", &[])])), Reason::UnknownBin),
        ("lot with another day", one(line("L", 1, vec![group(1, "L-1", "2027-02-01", "", &[])])), Reason::LotConflict),
        (
            "the bin goes before the lot",
            one(line("L", 1, vec![group(1, "L-1", "2027-02-01", "B-9", &[])])),
            Reason::UnknownBin,
        ),
        ("serial number is here", one(line("S", 1, vec![group(1, "", "", "", &["s1"])])), Reason::SerialExists),
        (
            "two currencies",
            ask(receive(
                "new",
                Some("po/1"),
                vec![
                    ReceiptLine { inbound_line: 1, cost: None, ..line("A", 1, vec![]) },
                    ReceiptLine { inbound_line: 2, ..line("L", 1, vec![group(1, "L-1", "", "", &[])]) },
                ],
            )),
            Reason::CurrencyMismatch,
        ),
        ("nothing is expected under it", against("po/9", 1, "A", true), Reason::UnknownInbound),
        ("no such line", against("po/1", 9, "A", true), Reason::UnknownInboundLine),
        ("a line of other goods", against("po/1", 2, "A", true), Reason::UnknownInboundLine),
        ("no price anywhere", against("po/1", 2, "L", false), Reason::MissingField),
        ("a transfer is received as one", against("transfer/tr-5", 1, "A", true), Reason::InvalidValue),
        (
            "close what is not expected",
            ask(Command::CloseInbound(CloseInbound { inbound: doc("po/9") })),
            Reason::UnknownInbound,
        ),
        ("close twice", ask(Command::CloseInbound(CloseInbound { inbound: doc("po/2") })), Reason::InboundClosed),
        ("decide about no exception", decide(99, None), Reason::UnknownException),
        ("decide about one that holds nothing", decide(OF_COUNT, None), Reason::NothingHeld),
        ("decide about more than it holds", decide(HOLDING, Some(3)), Reason::NothingHeld),
        (
            "close an exception that holds units",
            ask(Command::ResolveException(ResolveException {
                exception: exception(HOLDING),
                resolution: "x".into(),
                serials: Vec::new(),
                found: None,
            })),
            Reason::ExceptionHolds,
        ),
        // Transfers.
        ("a transfer from here, before its number", ask(transfer("tr-9", "dc-1", 1, 0, 0)), Reason::InvalidValue),
        ("missing of a transfer what is there", ask(transfer("tr-5", "dc-2", 2, 0, 2)), Reason::ExceedsShipped),
        ("transfer receipt taken", ask(transfer("tr-9", "dc-2", 1, 0, 0)), Reason::DocumentIdReused),
        ("a transfer from elsewhere than before", ask(transfer("tr-9", "dc-3", 2, 0, 0)), Reason::InvalidValue),
        ("lines beyond what is kept of a transfer", transfers(501), Reason::TooManyLines),
        // Corrections and movements.
        (
            "an operator goes before the unknown item",
            Do::With(Standing::Outsider, adjust("Z", 1, AdjustReason::Found)),
            Reason::NotAllowed,
        ),
        (
            "an associate finds more than is theirs to book",
            Do::With(Standing::Associate, adjust("A", MAX_QUANTITY, AdjustReason::Found)),
            Reason::NeedsManager,
        ),
        ("the sign goes before the item", adjusted("Z", 1, AdjustReason::Loss), Reason::InvalidValue),
        ("adjust an unknown item", adjusted("Z", 1, AdjustReason::Found), Reason::UnknownItem),
        ("lose more than there is", adjusted("A", -99, AdjustReason::Loss), Reason::InsufficientOnHand),
        ("find too many", adjusted("A", MAX_QUANTITY, AdjustReason::Found), Reason::QuantityTooLarge),
        ("lose nobody knows which", adjusted("S", -1, AdjustReason::Loss), Reason::SerialsRequired),
        ("too few goes before which", adjusted("S", -99, AdjustReason::Loss), Reason::InsufficientOnHand),
        (
            "the way goes before the item",
            moved("Z", Asked::base(1), Sellable, None, MoveReason::Release),
            Reason::MoveNotAllowed,
        ),
        (
            "the item goes before the pack",
            moved("Z", packs(None, 1, "box"), Sellable, Some(Damaged), MoveReason::Damage),
            Reason::UnknownItem,
        ),
        (
            "too many packs",
            moved("B", packs(None, MAX_QUANTITY, "pair"), Sellable, Some(Damaged), MoveReason::Damage),
            Reason::QuantityTooLarge,
        ),
        (
            "too few there",
            moved("A", Asked::base(99), Sellable, Some(Damaged), MoveReason::Damage),
            Reason::InsufficientOnHand,
        ),
        (
            "none in that condition",
            moved("A", Asked::base(1), Quarantined, None, MoveReason::WriteOff),
            Reason::InsufficientInCondition,
        ),
        ("fewer named than moved", damage("L", 2, vec![group(1, "L-1", "", "", &[])]), Reason::UnitsMismatch),
        ("not so many in the lot", damage("L", 10, vec![group(10, "L-1", "", "", &[])]), Reason::InsufficientInPlace),
        ("no such serial number", damage("S", 1, vec![group(1, "", "", "", &["s0"])]), Reason::UnknownSerial),
        ("put away to no bin that there is", put_away("A", 1, "B-9"), Reason::UnknownBin),
        ("the bin goes before the units", put_away("A", 99, "B-9"), Reason::UnknownBin),
        ("put away what lies in bins", put_away("L", 20, "A-2"), Reason::InsufficientInPlace),
        ("take an unknown bin away", set_bins(0, "B-9"), Reason::UnknownBin),
        ("take a bin with goods away", set_bins(0, "A-1"), Reason::BinNotEmpty),
        ("more bins than there may be", set_bins(MAX_BINS, ""), Reason::InvalidValue),
        // Counts.
        ("count nothing", ask(request_count("", "")), Reason::MissingField),
        ("count an unknown item", ask(request_count("Z", "")), Reason::UnknownItem),
        ("the item goes before the bin", ask(request_count("Z", "B-9")), Reason::UnknownItem),
        ("count an unknown bin", ask(request_count("", "B-9")), Reason::UnknownBin),
        ("count what is counted", ask(request_count("B", "")), Reason::AlreadyInCount),
        ("start no count", ask(Command::StartCount(StartCount { count: unknown })), Reason::UnknownCount),
        ("start twice", ask(Command::StartCount(StartCount { count: COUNTING })), Reason::CountState),
        ("figures before the start", ask(record_count(ASKED, vec![figure(1, 1)])), Reason::CountState),
        ("figures of an unknown line", counted(vec![figure(9, 1)]), Reason::InvalidValue),
        ("as of long before", counted(vec![at(1)]), Reason::PositionTooOld),
        ("as of the future", counted(vec![at(999_999)]), Reason::InvalidValue),
        ("serial numbers of what has none", counted(vec![named(figure(1, 1), &["x"])]), Reason::NotTracked),
        (
            "seen, and not named",
            counted(vec![CountFigure { counted: Some(Asked::base(2)), ..found("S", "") }]),
            Reason::SerialsRequired,
        ),
        ("found what another line counts", counted(vec![found("B", "")]), Reason::AlreadyInCount),
        ("found in no bin that there is", counted(vec![found("L", "B-9")]), Reason::UnknownBin),
        ("found what is unknown", counted(vec![found("Z", "B-9")]), Reason::UnknownItem),
        ("lines without figures", ask(Command::FinishCount(FinishCount { count: COUNTING })), Reason::CountIncomplete),
        (
            "review what is not in review",
            ask(Command::ReviewCount(ReviewCount {
                count: COUNTING,
                decision: CountDecision::Approve,
                lines: vec![],
                note: String::new(),
            })),
            Reason::CountState,
        ),
        ("who counted decides", ask(review(CountDecision::Approve, vec![])), Reason::ReviewerCounted),
        ("who counted goes before which lines", ask(review(CountDecision::Recount, vec![9])), Reason::ReviewerCounted),
        ("an unknown line again", Do::By("bob", review(CountDecision::Recount, vec![9])), Reason::InvalidValue),
        (
            "cancel no count",
            ask(Command::CancelCount(CancelCount { count: unknown, note: String::new() })),
            Reason::UnknownCount,
        ),
        // Returns.
        ("return number taken, before the item", ask(return_goods("ret-1", "Z", 1)), Reason::DocumentIdReused),
        ("return of an unknown item", ask(return_goods("new", "Z", 1)), Reason::UnknownItem),
        ("sell a brick for what had left", ask(inspect("ret-12", 1, Disposition::Resale)), Reason::OtherUnits),
        ("inspect no return", ask(inspect("ret-9", 1, Disposition::Resale)), Reason::UnknownReturn),
        ("inspect more than came", ask(inspect("ret-1", 2, Disposition::Unspecified)), Reason::ExceedsReturn),
        ("inspect to no end", ask(inspect("ret-1", 1, Disposition::Unspecified)), Reason::UnspecifiedEnum),
    ]
}

//! Generates random commands. Most are plausible for the stock in the reference model (the notebook), and some are impossible.

mod counter;
mod counts;
mod site;
mod work;

use stockmesh_node_core::command::*;
use stockmesh_node_core::site::{Asked, Bin, Condition, CountId, ExceptionId, Issued, Label, UnitGroup};
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::feed::v1::{AdjustReason, DeclineReason, Disposition, DispositionOutcome, MoveReason};
use stockmesh_proto::feed::v1::{ReceiptDecision, ReceiptKind, RefundReason, ReversalReason};
use stockmesh_proto::node::v1::{CountDecision, ShortPickReason};
use stockmesh_types::{AllocationId, BusinessDate, Money, NodeId, StockKey};

use super::common::{allocation, doc};
use super::notebook::{Job, Line, Notebook};
use super::{CASE, HOUR, ITEMS, euro, item_key, refurbished};

macro_rules! kinds {
    ($($kind:ident $weight:literal,)*) => {
        /// Every command; a command that is not here does not compile.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Kind {
            $($kind,)*
            FollowCoordinator,
        }

        impl Kind {
            /// Every command.
            pub const ALL: [Self; [$($weight,)* 1].len()] = [$(Self::$kind,)* Self::FollowCoordinator];

            /// Kind of a command.
            pub fn of(command: &Command) -> Self {
                match command {
                    $(Command::$kind(_) => Self::$kind,)*
                    Command::FollowCoordinator(_) => Self::FollowCoordinator,
                    Command::AuditShipment(_) | Command::AuditStock(_) | Command::EndRecovery(_) => {
                        panic!("a recovery has histories of its own")
                    }
                    Command::ApproveRefund(_) | Command::RejectRefund(_) => panic!("nobody has a limit in these histories"),
                    Command::AskSaleRefund(_) | Command::ReturnWithoutReceipt(_) | Command::AllowAtCounter(_) => {
                        panic!("other nodes, prices and words of people have tests of their own")
                    }
                    Command::MoveCash(_) | Command::ExpectOrderCash(_) | Command::CountDrawer(_) | Command::SignDrawerCount(_) => {
                        panic!("drawers hold no stock")
                    }
                    Command::ReportMissing(_) => panic!("holds for counts need a real coordinator, as in the chaos runs"),
                    Command::PickFromBin(_) | Command::UnpickItems(_) | Command::ReportEmptyBin(_) | Command::WithdrawEmptyBin(_) => {
                        panic!("the chaos runs draw these")
                    }
                    Command::SetLocalBarcode(_) => panic!("barcodes move no stock"),
                    Command::MeetIncarnation(_) => panic!("no group goes on from a backup in these histories"),
                }
            }

            /// Commands that people give, each repeated by its weight.
            pub fn weighted() -> Vec<Self> {
                let weights: [(Self, usize); [$($weight,)*].len()] = [$((Self::$kind, $weight),)*];
                weights.into_iter().flat_map(|(kind, weight)| std::iter::repeat_n(kind, weight)).collect()
            }
        }
    };
}

kinds! {
    ReceiveStock 11, RecallUnits 1, PickItems 8, PackItems 6, ShipItems 13, DeclineAllocation 2,
    AdjustStock 4, ReceiveReturn 4, InspectReturn 5, MoveStock 4, PutAwayStock 4, SetBins 3, ExpireLots 2, ResolveException 2,
    RequestCount 3, StartCount 6, RecordCount 14, FinishCount 12, ReviewCount 14, CancelCount 1, CloseInbound 1,
    ResolveReceiptDifference 5, Sell 6, RecordSale 3, VoidSale 2, ReturnAtCounter 2, ReceiveTransfer 3,
    HoldFulfillmentOrder 2, ResumeFulfillmentOrder 6, RejectFulfillmentOrder 1, ReportShortPick 2, PickWeighed 10,
    CreateWave 4, SetCapacity 1, StagePickup 12, ReplacePickupCode 6, HandOverPickup 14, ExpirePickups 1, AssembleKits 6,
    DisassembleKits 4, FinishDisposition 4, RequestRefund 2, ReviewGrants 1,
    EndBusinessDay 1, ReverseReceipt 4,
}

/// Random numbers of one draw.
pub type Dice = [u16; 4];

/// Numbers of documents.
#[derive(Clone, Debug, Default)]
pub struct Numbers(u64);

impl Numbers {
    /// A fresh number, or occasionally a reused one.
    fn next(&mut self, dice: u16) -> stockmesh_types::OrderId {
        if dice % 40 == 39 && self.0 > 0 {
            return doc(&format!("d-{}", 1 + u64::from(dice) % self.0));
        }
        self.0 += 1;
        doc(&format!("d-{}", self.0))
    }
}

fn label(text: &str) -> Label {
    Label::new(text, "label").unwrap()
}

fn key(dice: u16) -> StockKey {
    match usize::from(dice) % 16 {
        0..4 => item_key("A"),
        4..7 => item_key("B"),
        7..10 => item_key("L"),
        10..12 => item_key("S"),
        12..14 => item_key("W"),
        14 => item_key("KIT"),
        _ => refurbished("A"),
    }
}

/// A random quantity of a stock key, scaled up for grams.
fn some(key: &StockKey, dice: u16, most: i64) -> i64 {
    let units = 1 + i64::from(dice) % most;
    if key.item.as_str() == "W" { units * 100 } else { units }
}

fn nth<T>(list: &[T], dice: u16) -> Option<&T> {
    // The latest is the most interesting.
    (!list.is_empty()).then(|| &list[list.len() - 1 - usize::from(dice) % list.len()])
}

fn group(quantity: i64, lot: &str, bin: &str, serials: Vec<Label>) -> UnitGroup {
    UnitGroup { quantity, lot: label(lot), expiry: None, bin: label(bin), serials }
}

fn wire_units(units: &[UnitGroup]) -> Vec<wire::UnitGroup> {
    UnitGroup::to_wire(units)
}

/// Units that come in: lots and serial numbers where the item has them, sometimes a bin.
fn incoming(book: &Notebook, key: &StockKey, units: i64, dice: u16) -> Vec<UnitGroup> {
    let bins: Vec<&String> = book.bins.keys().collect();
    let bin = if dice.is_multiple_of(3) { nth(&bins, dice / 3).map_or("", |bin| bin.as_str()) } else { "" };
    match key.item.as_str() {
        "L" => {
            let lot = ["L1", "L2", "L3"][usize::from(dice / 3) % 3];
            let at = |lot: &str, quantity| {
                let noon = BusinessDate::parse("2026-11-21").unwrap().days();
                let expiry = match lot {
                    "L1" => Some(BusinessDate::from_days(noon + 1)),
                    "L2" => Some(BusinessDate::from_days(noon + 4)),
                    _ => None,
                };
                UnitGroup {
                    expiry: expiry.filter(|_| !dice.is_multiple_of(5)),
                    ..group(quantity, lot, bin, Vec::new())
                }
            };
            if units > 1 && dice.is_multiple_of(7) {
                vec![at(lot, 1), at(if lot == "L3" { "L1" } else { "L3" }, units - 1)]
            } else {
                vec![at(lot, units)]
            }
        }
        "S" => {
            let unused = (0..40).map(|n| format!("s{}", (usize::from(dice) + n) % 40));
            let unused = unused
                .filter(|serial| dice.is_multiple_of(16) || !book.serials.contains_key(&("S".into(), serial.clone())));
            vec![group(units, "", bin, unused.take(units as usize).map(|serial| label(&serial)).collect())]
        }
        _ if bin.is_empty() => Vec::new(),
        _ => vec![group(units, "", bin, Vec::new())],
    }
}

/// Units that move or leave, as people would name them.
fn outgoing(book: &Notebook, key: &StockKey, condition: Condition, units: i64, dice: u16) -> Vec<UnitGroup> {
    if key.item.as_str() == "S" {
        let here = book.serials.iter().filter(|(_, (of, is, ..))| of == key && *is == condition);
        let names: Vec<Label> = here.take(units as usize).map(|((_, serial), _)| label(serial)).collect();
        return if names.is_empty() { Vec::new() } else { vec![group(units, "", "", names)] };
    }
    let heaps = book.heaps(key, condition);
    match heaps.get(usize::from(dice / 4) % heaps.len().max(1)) {
        Some(heap) if dice.is_multiple_of(4) => {
            vec![group(units.min(heap.units).max(1), &heap.lot, &heap.bin, Vec::new())]
        }
        _ => Vec::new(),
    }
}

fn euros(minor: i64) -> Money {
    Money { currency: euro(), minor }
}

fn sale_line(key: &StockKey, quantity: i64) -> SaleLine {
    let price = wire::LinePrice { sales_minor: 500, ..Default::default() };
    SaleLine {
        stock_key: key.clone(),
        quantity,
        price,
        units: Vec::new(),
        promotions: Vec::new(),
        bundle: String::new(),
    }
}

/// A line of a sale as the till told it.
fn line_again(line: &Line) -> SaleLine {
    let serials: Vec<Label> = line.serials.iter().map(|serial| label(serial)).collect();
    let units = if serials.is_empty() { Vec::new() } else { vec![group(line.units, "", "", serials)] };
    SaleLine { units, ..sale_line(&line.key, line.units) }
}

fn sale(id: stockmesh_types::OrderId, lines: Vec<SaleLine>, sold_time_ms: Option<i64>) -> CounterSale {
    CounterSale { sale_id: id, currency: euro(), lines, tender: wire::Tender::Cash, sold_time_ms, details: None }
}

struct Work {
    n: u64,
    id: AllocationId,
    job: Job,
}

/// A random allocation, mostly an open one that satisfies `fits`.
fn some_work(book: &Notebook, dice: u16, fits: impl Fn(&Job) -> bool) -> Option<Work> {
    let fitting: Vec<u64> = book.jobs.iter().filter(|(_, job)| fits(job)).map(|(n, _)| *n).collect();
    let all: Vec<u64> = book.jobs.keys().copied().collect();
    let n = *nth(if dice % 24 == 23 { &all } else { &fitting }, dice)?;
    Some(Work { n, id: allocation(n), job: book.jobs[&n].clone() })
}

/// The whole quantity, a part, or occasionally more.
fn part(of: i64, dice: u16) -> i64 {
    match dice % 8 {
        0..4 => of.max(1),
        4..7 => (1 + i64::from(dice) % of.max(1)).min(of.max(1)),
        _ => of + 1,
    }
}

/// Draws the first of these commands that has a subject.
pub fn draw_one_of(kinds: [Kind; 3], dice: Dice, book: &Notebook, numbers: &mut Numbers) -> Option<Command> {
    kinds.into_iter().find_map(|kind| draw(kind, dice, book, numbers))
}

/// Draws a command; `None` if it has no possible subject.
fn draw(kind: Kind, dice: Dice, book: &Notebook, numbers: &mut Numbers) -> Option<Command> {
    match kind {
        Kind::ReceiveStock
        | Kind::AdjustStock
        | Kind::MoveStock
        | Kind::PutAwayStock
        | Kind::SetBins
        | Kind::ExpireLots
        | Kind::ResolveException
        | Kind::CloseInbound
        | Kind::ResolveReceiptDifference
        | Kind::ReverseReceipt
        | Kind::ReceiveTransfer => site::draw(kind, dice, book, numbers),
        Kind::Sell
        | Kind::RecordSale
        | Kind::VoidSale
        | Kind::ReturnAtCounter
        | Kind::ReceiveReturn
        | Kind::InspectReturn
        | Kind::FinishDisposition
        | Kind::RequestRefund
        | Kind::AssembleKits
        | Kind::DisassembleKits => counter::draw(kind, dice, book, numbers),
        Kind::RequestCount
        | Kind::StartCount
        | Kind::RecordCount
        | Kind::FinishCount
        | Kind::ReviewCount
        | Kind::CancelCount => counts::draw(kind, dice, book),
        Kind::EndBusinessDay => Some(Command::EndBusinessDay(EndBusinessDay::default())),
        Kind::RecallUnits => {
            let stock_key = key(dice[0]);
            let quantity = part(book.could_come(&stock_key), dice[1]);
            Some(Command::RecallUnits(RecallUnits { stock_key, quantity, reference: String::new() }))
        }
        Kind::ReviewGrants => Some(Command::ReviewGrants(ReviewGrants::default())),
        Kind::FollowCoordinator => None,
        _ => work::draw(kind, dice, book, numbers),
    }
}

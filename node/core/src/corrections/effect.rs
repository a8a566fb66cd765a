//! Effect of each command on the value of stock. A command without an entry here does not compile.
//!
//! Must not know: the caller.

use stockmesh_proto::feed::v1::{AdjustReason, DeclineReason, Disposition, DispositionOutcome, ReceiptKind};
use stockmesh_proto::node::v1::ShortPickReason;
use stockmesh_types::{AllocationId, OrderId, Quantity, StockKey};

use crate::command::{Command, ReceiveStock, ReturnAtCounter, ReturnWithoutReceipt};
use crate::documents::{Document, DocumentKind};
use crate::draft::Draft;
use crate::site::{Asked, Condition};

/// Grams of a weighed item that count as one unit.
const GRAMS_PER_UNIT: Quantity = 1_000;

/// Units that a command affects, as limits count them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Units {
    /// Base units; for a weighed item, kilograms rounded up.
    pub(super) count: Quantity,
    /// Some units have serial numbers. Such goods are expensive, so each unit is reviewed.
    pub(super) serials: bool,
}

/// Effect of a command on the value of stock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Effect {
    /// No change, or a counterpart accounts for it: an order, a sale, a return, a supplier's bill, another node, the parts of a kit.
    Balanced,
    /// Site work that preserves the value of stock: units are damaged or held, or go to a buyer or vendor who pays for them.
    Kept,
    /// Sellable units are lost or worthless.
    Lost(Units),
    /// Units that were not sellable leave as worthless.
    WrittenOff(Units),
    /// Units become sellable.
    Gained(Units),
    /// A sale is voided: its units are claimed to be still on the shelf.
    Unsold(Units),
    /// Goods arrive without an expected receipt; the supplier's bill accounts for them later. Holds the units as limits count them.
    Unannounced(Quantity),
    /// A count's differences are booked, within the threshold of the site.
    Counted,
    /// Goods came, and are compared with the announcement or order.
    Received,
    /// A receipt is reversed: the supplier is owed less, or owes money.
    TakenBack(Units),
    /// An action reserved for a person responsible for the stock. Holds its name, for people.
    Decided(&'static str),
}

impl Effect {
    /// The effect of a command in the current state. A command about a missing record is refused later.
    pub(super) fn of(command: &Command, draft: &Draft<'_>) -> Self {
        match command {
            Command::ReceiveStock(receive) => received(receive, draft),
            Command::AdjustStock(adjust) => {
                let units = units_of(draft, &adjust.stock_key, adjust.asked());
                match adjust.reason {
                    AdjustReason::Damage => Self::Kept,
                    _ if adjust.delta < 0 => Self::Lost(units),
                    _ => Self::Gained(units),
                }
            }
            Command::MoveStock(moved) => {
                let units = units_of(draft, &moved.stock_key, moved.quantity.clone());
                match (moved.from, moved.to) {
                    (Condition::Sellable, None) => Self::Lost(units),
                    (_, None) => Self::WrittenOff(units),
                    (_, Some(Condition::Sellable)) => Self::Gained(units),
                    (_, Some(_)) => Self::Kept,
                }
            }
            Command::DeclineAllocation(decline) => {
                not_shipped(decline.reason, of_allocation(draft, decline.allocation, |_| decline.quantity))
            }
            Command::ReportShortPick(short) => match short.reason {
                ShortPickReason::NothingThere | ShortPickReason::SomeMissing => {
                    Self::Lost(of_allocation(draft, short.allocation, |to_pick| to_pick - short.found))
                }
                ShortPickReason::Damaged | ShortPickReason::Unspecified => Self::Kept,
            },
            Command::RejectFulfillmentOrder(reject) => {
                let open = draft.open_of_order(&reject.order_id).into_iter();
                let left = |id| draft.peek_allocation(id).map_or(0, |allocation| allocation.left());
                let units = open.map(|id| of_allocation(draft, id, |_| left(id)));
                not_shipped(reject.reason, units.fold(Units::default(), Units::and))
            }
            Command::InspectReturn(inspect) => {
                returned(draft, &inspect.return_id, inspect.quantity, inspect.disposition == Disposition::WriteOff)
            }
            Command::FinishDisposition(finish) => match finish.outcome {
                DispositionOutcome::WrittenOff => returned(draft, &finish.return_id, finish.quantity, true),
                _ => Self::Kept,
            },
            Command::ReturnAtCounter(ReturnAtCounter { lines, .. })
            | Command::ReturnWithoutReceipt(ReturnWithoutReceipt { lines, .. }) => {
                let worthless = lines.iter().filter(|line| line.disposition == Some(Disposition::WriteOff));
                let units = worthless.map(|line| counted(draft, &line.stock_key, line.quantity)).reduce(Units::and);
                units.map_or(Self::Balanced, Self::WrittenOff)
            }
            Command::VoidSale(void) => {
                let lines = void.sale.lines.iter().map(|line| counted(draft, &line.stock_key, line.quantity));
                Self::Unsold(lines.fold(Units::default(), Units::and))
            }
            Command::FinishCount(_) => Self::Counted,
            Command::ReviewCount(_) => Self::Decided("review counts"),
            Command::CancelCount(_) => Self::Decided("cancel counts"),
            Command::ResolveReceiptDifference(_) => Self::Received,
            Command::ReverseReceipt(reverse) => {
                let parts = reverse.parts(draft).map(|(_, parts)| parts).unwrap_or_default();
                let units = parts.iter().map(|part| counted(draft, &part.stock_key, part.quantity));
                Self::TakenBack(units.fold(Units::default(), Units::and))
            }
            Command::ResolveException(resolve) => match draft.site.exceptions.get(&resolve.exception) {
                Some(open) if open.loss.is_some() => Self::Decided("decide about reported losses"),
                _ => Self::Balanced,
            },
            Command::AuditShipment(_) | Command::AuditStock(_) => Self::Decided("say what is there after a recovery"),
            // Units leave for customers, other nodes or bins, come back from them, or become a kit.
            Command::Sell(_)
            | Command::RecordSale(_)
            | Command::PickItems(_)
            | Command::PackItems(_)
            | Command::ShipItems(_)
            | Command::StagePickup(_)
            | Command::ReplacePickupCode(_)
            | Command::HandOverPickup(_)
            | Command::ReceiveReturn(_)
            | Command::MoveCash(_)
            | Command::ExpectOrderCash(_)
            | Command::CountDrawer(_)
            | Command::SignDrawerCount(_)
            | Command::AllowAtCounter(_)
            | Command::AskSaleRefund(_)
            | Command::RequestRefund(_)
            | Command::ApproveRefund(_)
            | Command::RejectRefund(_)
            | Command::PutAwayStock(_)
            | Command::SetBins(_)
            | Command::SetLocalBarcode(_)
            | Command::AssembleKits(_)
            | Command::DisassembleKits(_)
            // A heavier piece goes to the customer: the weight tolerance bounds the surplus.
            | Command::PickWeighed(_)
            // The sending node answers for missing units: an exception asks for them.
            | Command::ReceiveTransfer(_)
            | Command::CloseInbound(_)
            // The node does it by itself, too: expired units are held, and written off by a person.
            | Command::ExpireLots(_)
            | Command::ExpirePickups(_)
            | Command::RequestCount(_)
            | Command::StartCount(_)
            | Command::RecordCount(_)
            | Command::ReportMissing(_)
            | Command::PickFromBin(_)
            | Command::UnpickItems(_)
            | Command::ReportEmptyBin(_)
            | Command::WithdrawEmptyBin(_)
            | Command::RecallUnits(_)
            | Command::HoldFulfillmentOrder(_)
            | Command::ResumeFulfillmentOrder(_)
            | Command::CreateWave(_)
            | Command::SetCapacity(_)
            | Command::EndBusinessDay(_)
            | Command::ReviewGrants(_)
            | Command::FollowCoordinator(_)
            | Command::MeetIncarnation(_)
            | Command::EndRecovery(_) => Self::Balanced,
        }
    }
}

impl Units {
    fn and(self, other: Self) -> Self {
        Self { count: self.count.saturating_add(other.count), serials: self.serials || other.serials }
    }
}

/// The effect of declining units for this reason.
fn not_shipped(reason: DeclineReason, units: Units) -> Effect {
    match reason {
        DeclineReason::NotFound => Effect::Lost(units),
        DeclineReason::Damaged => Effect::Kept,
        DeclineReason::NoCapacity
        | DeclineReason::Closed
        | DeclineReason::PickupExpired
        | DeclineReason::CatchWeight
        | DeclineReason::Unspecified => Effect::Balanced,
    }
}

fn received(receive: &ReceiveStock, draft: &Draft<'_>) -> Effect {
    if receive.kind == ReceiptKind::OpeningStock {
        return Effect::Decided("book opening stock");
    }
    if receive.inbound.is_some() {
        return Effect::Balanced;
    }
    let lines = receive.lines.iter().map(|line| units_of(draft, &line.stock_key, line.quantity.clone()));
    Effect::Unannounced(lines.fold(Units::default(), Units::and).count)
}

fn returned(draft: &Draft<'_>, return_id: &OrderId, quantity: Quantity, written_off: bool) -> Effect {
    match draft.document(DocumentKind::Return, return_id) {
        Some(Document::Return(known)) if written_off => Effect::WrittenOff(counted(draft, &known.stock_key, quantity)),
        _ => Effect::Balanced,
    }
}

fn of_allocation(draft: &Draft<'_>, id: AllocationId, units: impl FnOnce(Quantity) -> Quantity) -> Units {
    let known = draft.peek_allocation(id);
    known.map_or_else(Units::default, |known| counted(draft, &known.stock_key, units(known.to_pick())))
}

/// Units that were asked for in packs, or in base units.
fn units_of(draft: &Draft<'_>, key: &StockKey, asked: Asked) -> Units {
    let converted = draft.ranged(&key.item).and_then(|item| asked.convert(item));
    converted.map_or_else(|_| Units::default(), |converted| counted(draft, key, converted.base))
}

fn counted(draft: &Draft<'_>, key: &StockKey, quantity: Quantity) -> Units {
    let attributes = draft.item_attributes(&key.item);
    let (weighed, serials) = attributes.map_or((false, false), |of| (of.weighed, of.track_serials));
    let count = if weighed { (quantity + GRAMS_PER_UNIT - 1) / GRAMS_PER_UNIT } else { quantity };
    Units { count, serials }
}

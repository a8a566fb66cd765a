//! The effect of a node's fact on its stock.
//!
//! It mirrors `node/core/src/fold.rs`, which the desk can't import. The simulation's guarantee `desk_stock_agrees` compares the two.
//! Must not know: earlier facts.

use stockmesh_proto::common::v1::{self as wire, Condition};
use stockmesh_proto::convert;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{
    self as feed, AdjustReason, DeclineReason, Disposition, DispositionOutcome, MoveReason, ReceiptDecision,
    ReceiptKind, ReversalReason,
};
use stockmesh_types::{AllocationId, Quantity, StockKey};

use super::{State, Units};

/// Declares the kinds, each with its stored code and its label for people.
macro_rules! movement_kinds {
    ($($name:ident $code:literal $label:literal,)+) => {
        /// Cause of a movement.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum MovementKind {
            $(#[doc = $label] $name,)+
        }

        impl MovementKind {
            /// Name in tables and in the API. Never changes.
            #[must_use]
            pub fn code(self) -> &'static str {
                match self {
                    $(Self::$name => $code,)+
                }
            }

            /// The trade's words for the kind with a code; `None`: there is no such kind.
            #[must_use]
            pub fn label_of(code: &str) -> Option<&'static str> {
                match code {
                    $($code => Some($label),)+
                    _ => None,
                }
            }
        }
    };
}

movement_kinds! {
    OpeningStock "opening_stock" "Opening stock",
    Received "received" "Received",
    ReceiptReversed "receipt_reversed" "Receipt reversed",
    HeldAccepted "held_accepted" "Held goods accepted",
    HeldRefused "held_refused" "Held goods refused",
    ReturnedToSupplier "returned_to_supplier" "Returned to supplier",
    Shipped "shipped" "Shipped",
    PickedUp "picked_up" "Picked up",
    Sold "sold" "Sold in store",
    SaleVoided "sale_voided" "Sale voided",
    TransferSent "transfer_sent" "Transfer sent",
    TransferReceived "transfer_received" "Transfer received",
    Returned "returned" "Customer return",
    Restocked "restocked" "Return restocked",
    SetAside "set_aside" "Return set aside",
    Refurbished "refurbished" "Refurbished",
    Liquidated "liquidated" "Liquidated",
    Counted "counted" "Count difference",
    Lost "lost" "Lost",
    Found "found" "Found",
    Damaged "damaged" "Damaged",
    Quarantined "quarantined" "Quarantined",
    Released "released" "Released for sale",
    Reworked "reworked" "Reworked",
    Expired "expired" "Expired",
    Recalled "recalled" "Product recall",
    InternalUse "internal_use" "Internal use",
    WrittenOff "written_off" "Written off",
    Corrected "corrected" "Correction",
    KitAssembled "kit_assembled" "Kit assembled",
    KitDisassembled "kit_disassembled" "Kit taken apart",
}

/// The record that a movement belongs to, beside the site's own document.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reference<'a> {
    /// A customer's order.
    Order(&'a str),
    /// A transfer between sites.
    Transfer(&'a str),
    /// A purchase order, or the number that the receiver typed for one.
    PurchaseOrder(&'a str),
    /// A receipt of goods at the same site.
    Receipt(&'a str),
    /// A till's sale.
    Sale(&'a str),
    /// A return at the same site.
    Return(&'a str),
    /// A stock count at the same site.
    Count(&'a str),
    /// Free text; may be empty.
    Note(&'a str),
}

impl<'a> Reference<'a> {
    /// The order or transfer behind an allocation's `order_id`.
    #[must_use]
    pub fn of_allocation(order_id: &'a str) -> Self {
        order_id.strip_prefix("transfer/").map_or(Self::Order(order_id), Self::Transfer)
    }

    /// Its kind as tables and the API name it, and its id. Both are empty if there is no id.
    #[must_use]
    pub fn parts(self) -> (&'static str, &'a str) {
        let (kind, id) = match self {
            Self::Order(id) => ("order", id),
            Self::Transfer(id) => (super::TRANSFER, id),
            Self::PurchaseOrder(id) => (super::PURCHASE_ORDER, id),
            Self::Receipt(id) => ("receipt", id),
            Self::Sale(id) => ("sale", id),
            Self::Return(id) => ("return", id),
            Self::Count(id) => ("count", id),
            Self::Note(text) => ("note", text),
        };
        (if id.is_empty() { "" } else { kind }, id)
    }
}

/// Units that came to a site, left it, or changed their state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Movement<'a> {
    /// Cause.
    pub kind: MovementKind,
    /// The site's number of the receipt, shipment, sale or adjustment; may be empty.
    pub document: &'a str,
    /// Order, transfer or the like.
    pub reference: Reference<'a>,
    /// Goods.
    pub key: StockKey,
    /// Base units, positive.
    pub quantity: Quantity,
    /// `None`: the units came to the site.
    pub from: Option<State>,
    /// `None`: the units left the site.
    pub to: Option<State>,
}

impl Movement<'_> {
    /// The change of the site's units.
    #[must_use]
    pub fn units(&self) -> Units {
        let mut units = Units::default();
        if let Some(from) = self.from {
            *units.in_state(from) -= self.quantity;
        }
        if let Some(to) = self.to {
            *units.in_state(to) += self.quantity;
        }
        units
    }
}

/// Cumulative units of an allocation that are no longer open. Each figure only grows, so reports merge by their maximum.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// Including substitutes.
    pub shipped: Quantity,
    /// Including declined units.
    pub cancelled: Quantity,
}

impl Progress {
    /// The progress that two reports show together.
    #[must_use]
    pub fn merged(self, other: Self) -> Self {
        Self { shipped: self.shipped.max(other.shipped), cancelled: self.cancelled.max(other.cancelled) }
    }

    /// Units that are still to ship of an allocation of this size.
    #[must_use]
    pub fn open(self, quantity: Quantity) -> Quantity {
        (quantity - self.shipped - self.cancelled).max(0)
    }
}

/// One effect of a fact.
#[derive(Clone, Debug)]
pub enum Change<'a> {
    /// Units moved.
    Moved(Movement<'a>),
    /// The site accepted an allocation.
    Allocated(AllocationId, StockKey, &'a feed::AllocationAccepted),
    /// An allocation shrank. This frees its own stock key, also if a substitute shipped.
    Progressed(AllocationId, Progress),
    /// A recovery ended. It may have closed allocations without a fact, as the coordinator had them.
    Recovered,
}

const OUTSIDE: Option<State> = None;
const SELLABLE: Option<State> = Some(State::Sellable);
const DAMAGED: Option<State> = Some(State::Damaged);
const RETURN_PENDING: Option<State> = Some(State::ReturnPending);
const IN_RECEIVING: Option<State> = Some(State::InReceiving);
const IN_DISPOSITION: Option<State> = Some(State::InDisposition);
const NO_REFERENCE: Reference<'static> = Reference::Note("");

/// The changes that a node's fact makes; none for any other fact.
#[must_use]
pub fn changes(fact: &Fact) -> Vec<Change<'_>> {
    let changes = match fact {
        Fact::StockReceived(fact) => received(fact),
        Fact::ReceiptDifferenceResolved(fact) => vec![difference_resolved(fact)],
        Fact::AllocationAccepted(fact) => vec![allocated(fact)],
        Fact::ShipmentDispatched(fact) => shipped(fact),
        Fact::AllocationDeclined(fact) => declined(fact),
        Fact::CancellationAnswered(fact) => vec![progressed(&fact.allocation, 0, fact.cancelled_total)],
        Fact::SoldAtCounter(sale) => sold(sale),
        Fact::SaleRecorded(fact) => fact.sale.iter().flat_map(sold).collect(),
        Fact::SaleVoided(fact) => voided(fact),
        Fact::TransferShipped(fact) => transfer_shipped(fact),
        Fact::TransferReceived(fact) => transfer_received(fact),
        Fact::ReturnReceived(fact) => vec![returned(fact)],
        Fact::ReturnInspected(fact) => vec![inspected(fact)],
        Fact::DispositionFinished(fact) => disposed(fact),
        Fact::StockAdjusted(fact) => vec![adjusted(fact)],
        Fact::StockMoved(fact) => vec![state_changed(fact)],
        Fact::StockWrittenOff(fact) => vec![written_off(fact)],
        Fact::KitsConverted(fact) => converted(fact),
        Fact::RecoveryEnded(_) => vec![Some(Change::Recovered)],
        // A node's other facts. A count books its differences as adjustments, and a new epoch goes on with the stock of the old one.
        Fact::RightsGranted(_)
        | Fact::ShortfallReported(_)
        | Fact::RecallRequested(_)
        | Fact::ItemPicked(_)
        | Fact::ItemPacked(_)
        | Fact::StockPutAway(_)
        | Fact::InboundReceiptsClosed(_)
        | Fact::CountRequested(_)
        | Fact::StockCounted(_)
        | Fact::CountStateChanged(_)
        | Fact::BinsChanged(_)
        | Fact::PeriodMarked(_)
        | Fact::ExceptionRaised(_)
        | Fact::ExceptionResolved(_)
        | Fact::EpochOpened(_)
        | Fact::RefundRequested(_)
        | Fact::RefundPaidOffline(_)
        | Fact::CounterRefundPaid(_)
        | Fact::SaleRefundJudged(_)
        | Fact::FulfillmentHeld(_)
        | Fact::FulfillmentResumed(_)
        | Fact::WaveCreated(_)
        | Fact::CapacityReported(_)
        | Fact::PickupStaged(_)
        | Fact::PickupClosed(_)
        | Fact::CashMoved(_)
        | Fact::DrawerCounted(_)
        // Facts of the other services.
        | Fact::ItemRanged(_)
        | Fact::AllocationOpened(_)
        | Fact::CancellationRequested(_)
        | Fact::RightsReturned(_)
        | Fact::GrantPolicySet(_)
        | Fact::InboundAnnounced(_)
        | Fact::InboundClosed(_)
        | Fact::InboundClaimed(_)
        | Fact::RefundDecided(_)
        | Fact::ReturnAuthorised(_)
        | Fact::ReturnAuthorisationClosed(_)
        | Fact::NodeRegistered(_)
        | Fact::NodeEpochOpened(_)
        | Fact::NodeRetired(_)
        | Fact::DuplicatesAccepted(_)
        | Fact::OrderPlaced(_)
        | Fact::OrderLineCancelled(_)
        | Fact::OrderChargesCancelled(_)
        | Fact::OrderHeld(_)
        | Fact::OrderHoldLifted(_)
        | Fact::OrderTaxChanged(_)
        | Fact::OrderDeliveryChanged(_)
        | Fact::OrderPromised(_)
        | Fact::PurchaseOrderPlaced(_)
        | Fact::RefundCommitted(_)
        | Fact::DeskFeedBegun(_)
        | Fact::OfficeFact(_)
        | Fact::SiteDecisionMade(_)
        | Fact::SupplierRecorded(_) | Fact::PaymentMoved(_) => Vec::new(),
    };
    changes.into_iter().flatten().collect()
}

/// Kind, document and reference, which the movements of one fact share.
#[derive(Clone, Copy)]
struct Cause<'a>(MovementKind, &'a str, Reference<'a>);

impl<'a> Cause<'a> {
    /// `None` for no units. A negative quantity moves the other way.
    fn moved(
        self,
        key: &Option<wire::StockKey>,
        quantity: Quantity,
        from: Option<State>,
        to: Option<State>,
    ) -> Option<Change<'a>> {
        let Self(kind, document, reference) = self;
        let key = convert::stock_key(key, "stock_key").ok().filter(|_| quantity != 0)?;
        let (from, to) = if quantity > 0 { (from, to) } else { (to, from) };
        Some(Change::Moved(Movement { kind, document, reference, key, quantity: quantity.abs(), from, to }))
    }
}

fn state(condition: Condition) -> State {
    match condition {
        Condition::Unspecified | Condition::Sellable => State::Sellable,
        Condition::Quarantined => State::Quarantined,
        Condition::Damaged => State::Damaged,
        Condition::ReturnPending => State::ReturnPending,
        Condition::InReceiving => State::InReceiving,
    }
}

fn progressed<'a>(id: &Option<wire::AllocationId>, shipped: Quantity, cancelled: Quantity) -> Option<Change<'a>> {
    Some(Change::Progressed(convert::allocation_id(id, "allocation").ok()?, Progress { shipped, cancelled }))
}

fn allocated(fact: &feed::AllocationAccepted) -> Option<Change<'_>> {
    let id = convert::allocation_id(&fact.allocation, "allocation").ok()?;
    Some(Change::Allocated(id, convert::stock_key(&fact.stock_key, "stock_key").ok()?, fact))
}

fn received(fact: &feed::StockReceived) -> Vec<Option<Change<'_>>> {
    let cause = match fact.kind() {
        ReceiptKind::OpeningStock => {
            Cause(MovementKind::OpeningStock, &fact.receipt_id, Reference::Note(&fact.reference))
        }
        ReceiptKind::PurchaseOrder | ReceiptKind::Unspecified => {
            let order = fact.inbound_id.strip_prefix("po/").unwrap_or(&fact.reference);
            Cause(MovementKind::Received, &fact.receipt_id, Reference::PurchaseOrder(order))
        }
    };
    let lines = fact.lines.iter();
    lines.map(|line| cause.moved(&line.stock_key, line.quantity, OUTSIDE, Some(state(line.condition())))).collect()
}

fn difference_resolved(fact: &feed::ReceiptDifferenceResolved) -> Option<Change<'_>> {
    let (kind, to) = match fact.decision() {
        ReceiptDecision::Accept => (MovementKind::HeldAccepted, Some(state(fact.to()))),
        ReceiptDecision::Refuse | ReceiptDecision::Unspecified => (MovementKind::HeldRefused, OUTSIDE),
    };
    Cause(kind, "", Reference::Receipt(&fact.receipt_id)).moved(&fact.stock_key, fact.quantity, IN_RECEIVING, to)
}

fn shipped(fact: &feed::ShipmentDispatched) -> Vec<Option<Change<'_>>> {
    let kind = if fact.pickup.is_some() { MovementKind::PickedUp } else { MovementKind::Shipped };
    let cause = Cause(kind, &fact.shipment_id, Reference::Order(&fact.order_id));
    let mut changes = Vec::new();
    for line in &fact.lines {
        changes.push(progressed(&line.allocation, line.shipped_total, 0));
        changes.push(cause.moved(&line.stock_key, line.quantity, SELLABLE, OUTSIDE));
    }
    changes
}

/// Units that wait for a manager's decision are not in `lost_quantity`: a fact of their own quarantines them.
fn declined(fact: &feed::AllocationDeclined) -> Vec<Option<Change<'_>>> {
    let is_damaged = fact.reason() == DeclineReason::Damaged;
    let (kind, to) = if is_damaged { (MovementKind::Damaged, DAMAGED) } else { (MovementKind::Lost, OUTSIDE) };
    let lost = Cause(kind, "", NO_REFERENCE).moved(&fact.stock_key, fact.lost_quantity, SELLABLE, to);
    vec![progressed(&fact.allocation, 0, fact.cancelled_total), lost]
}

fn sold(sale: &feed::SoldAtCounter) -> Vec<Option<Change<'_>>> {
    let cause = Cause(MovementKind::Sold, &sale.sale_id, NO_REFERENCE);
    sale.lines.iter().map(|line| cause.moved(&line.stock_key, line.quantity, SELLABLE, OUTSIDE)).collect()
}

fn voided(fact: &feed::SaleVoided) -> Vec<Option<Change<'_>>> {
    let Some(sale) = &fact.sale else { return Vec::new() };
    let cause = Cause(MovementKind::SaleVoided, &fact.void_id, Reference::Sale(&sale.sale_id));
    sale.lines.iter().map(|line| cause.moved(&line.stock_key, line.quantity, OUTSIDE, SELLABLE)).collect()
}

fn transfer_shipped(fact: &feed::TransferShipped) -> Vec<Option<Change<'_>>> {
    let cause = Cause(MovementKind::TransferSent, &fact.shipment_id, Reference::Transfer(&fact.transfer_id));
    let mut changes = Vec::new();
    for line in &fact.lines {
        changes.push(progressed(&line.allocation, line.shipped_total, 0));
        changes.push(cause.moved(&line.stock_key, line.quantity, SELLABLE, OUTSIDE));
    }
    changes
}

fn transfer_received(fact: &feed::TransferReceived) -> Vec<Option<Change<'_>>> {
    let cause = Cause(MovementKind::TransferReceived, &fact.receipt_id, Reference::Transfer(&fact.transfer_id));
    let mut changes = Vec::new();
    for line in &fact.lines {
        changes.extend([
            cause.moved(&line.stock_key, line.quantity - line.from_held, OUTSIDE, SELLABLE),
            cause.moved(&line.stock_key, line.from_held, IN_RECEIVING, SELLABLE),
            cause.moved(&line.stock_key, line.damaged, OUTSIDE, DAMAGED),
            cause.moved(&line.stock_key, line.held, OUTSIDE, IN_RECEIVING),
        ]);
    }
    changes
}

fn returned(fact: &feed::ReturnReceived) -> Option<Change<'_>> {
    let bought =
        if fact.order_id.is_empty() { Reference::Sale(&fact.sale_id) } else { Reference::Order(&fact.order_id) };
    Cause(MovementKind::Returned, &fact.return_id, bought).moved(
        &fact.stock_key,
        fact.quantity,
        OUTSIDE,
        RETURN_PENDING,
    )
}

fn inspected(fact: &feed::ReturnInspected) -> Option<Change<'_>> {
    let (kind, to) = match fact.disposition() {
        Disposition::Resale => (MovementKind::Restocked, SELLABLE),
        Disposition::WriteOff => (MovementKind::WrittenOff, OUTSIDE),
        Disposition::Refurbish | Disposition::Liquidate | Disposition::ReturnToVendor | Disposition::Unspecified => {
            (MovementKind::SetAside, IN_DISPOSITION)
        }
    };
    let cause = Cause(kind, &fact.inspection_id, Reference::Return(&fact.return_id));
    cause.moved(&fact.stock_key, fact.quantity, RETURN_PENDING, to)
}

fn disposed(fact: &feed::DispositionFinished) -> Vec<Option<Change<'_>>> {
    let (kind, sellable) = match fact.outcome() {
        DispositionOutcome::Refurbished => (MovementKind::Refurbished, fact.quantity),
        DispositionOutcome::Liquidated => (MovementKind::Liquidated, 0),
        DispositionOutcome::ReturnedToVendor => (MovementKind::ReturnedToSupplier, 0),
        DispositionOutcome::WrittenOff | DispositionOutcome::Unspecified => (MovementKind::WrittenOff, 0),
    };
    let cause = Cause(kind, &fact.finish_id, Reference::Return(&fact.return_id));
    vec![
        cause.moved(&fact.stock_key, fact.quantity, IN_DISPOSITION, OUTSIDE),
        cause.moved(&fact.sellable_as, sellable, OUTSIDE, SELLABLE),
    ]
}

fn adjusted(fact: &feed::StockAdjusted) -> Option<Change<'_>> {
    let (kind, other) = match fact.reason() {
        AdjustReason::Damage => (MovementKind::Damaged, DAMAGED),
        AdjustReason::Count => (MovementKind::Counted, OUTSIDE),
        AdjustReason::Loss => (MovementKind::Lost, OUTSIDE),
        AdjustReason::Found => (MovementKind::Found, OUTSIDE),
        AdjustReason::Unspecified => (MovementKind::Corrected, OUTSIDE),
    };
    let reference =
        if fact.count_id.is_empty() { Reference::Note(&fact.reference) } else { Reference::Count(&fact.count_id) };
    Cause(kind, &fact.adjustment_id, reference).moved(&fact.stock_key, fact.delta, other, SELLABLE)
}

fn state_changed(fact: &feed::StockMoved) -> Option<Change<'_>> {
    let kind = match fact.reason() {
        MoveReason::Damage => MovementKind::Damaged,
        MoveReason::Quarantine => MovementKind::Quarantined,
        MoveReason::Release => MovementKind::Released,
        MoveReason::Rework => MovementKind::Reworked,
        MoveReason::Expired => MovementKind::Expired,
        MoveReason::ProductRecall => MovementKind::Recalled,
        MoveReason::WriteOff | MoveReason::InternalUse | MoveReason::Correction | MoveReason::Unspecified => {
            MovementKind::Corrected
        }
    };
    let cause = Cause(kind, &fact.movement_id, Reference::Note(&fact.reference));
    cause.moved(&fact.stock_key, fact.quantity, Some(state(fact.from())), Some(state(fact.to())))
}

fn written_off(fact: &feed::StockWrittenOff) -> Option<Change<'_>> {
    let cause = if let Some(reversed) = &fact.reversed {
        let kind = match reversed.reason() {
            ReversalReason::ToSupplier => MovementKind::ReturnedToSupplier,
            ReversalReason::Mistake | ReversalReason::Unspecified => MovementKind::ReceiptReversed,
        };
        Cause(kind, &reversed.reversal_id, Reference::Receipt(&reversed.receipt_id))
    } else {
        let is_used = fact.reason() == MoveReason::InternalUse;
        let kind = if is_used { MovementKind::InternalUse } else { MovementKind::WrittenOff };
        Cause(kind, &fact.movement_id, Reference::Note(&fact.reference))
    };
    cause.moved(&fact.stock_key, fact.quantity, Some(state(fact.from())), OUTSIDE)
}

fn converted(fact: &feed::KitsConverted) -> Vec<Option<Change<'_>>> {
    let (kind, sign) =
        if fact.kits > 0 { (MovementKind::KitAssembled, 1) } else { (MovementKind::KitDisassembled, -1) };
    let cause = Cause(kind, &fact.conversion_id, NO_REFERENCE);
    let parts =
        fact.components.iter().map(|part| cause.moved(&part.stock_key, sign * part.quantity, SELLABLE, OUTSIDE));
    parts.chain([cause.moved(&fact.kit, fact.kits, OUTSIDE, SELLABLE)]).collect()
}

//! Input and output of a command: its context, changes, feed entries and answer.
//!
//! Must not know: storage of changes, transport of answers.

use prost::Message;
use stockmesh_proto::feed::v1::EntryBody;
use stockmesh_proto::node::v1 as api;
use stockmesh_types::{BusinessDate, LogTime, Principal, RequestId};

use crate::change::Change;
use crate::request_stamp::RequestStamp;
use crate::standing::Standing;

/// Time and caller of a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Context {
    /// The node's clock.
    pub now: LogTime,
    /// The node's business date.
    pub business_date: BusinessDate,
    /// Caller, as authenticated by the connection.
    pub principal: Principal,
    /// Authority of the caller over stock here.
    pub standing: Standing,
    /// The request; `None` for commands of a feed or of the node itself, which are exactly-once by other means.
    pub request: Option<RequestStamp>,
    /// The shell's findings about limits that the core does not know.
    pub checks: Checks,
}

/// Findings about a command that need the price list, or the caller's way in.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Checks {
    /// The limit that a sale exceeds, in words. It is booked, and raises an exception.
    pub excess: Option<String>,
    /// The caller may not accept more than was ordered from a supplier.
    pub surplus_needs_office: bool,
}

/// Writes that must become durable together, and the answer that may leave afterwards.
#[derive(Clone, Debug, PartialEq)]
pub struct Effects {
    /// Key values.
    pub changes: Vec<Change>,
    /// Bodies of feed entries, in order.
    pub entries: Vec<EntryBody>,
    /// Answer.
    pub answer: Answer,
}

/// The answer to a command.
#[derive(Clone, Debug, PartialEq)]
pub enum Answer {
    /// No reply of its own.
    Done,
    /// The request took effect before: its first answer is in the store, under its id.
    Repeated(RequestId),
    /// ReceiveStock.
    StockReceived(api::ReceiveStockResponse),
    /// PickItems.
    Picked(api::PickItemsResponse),
    /// PackItems.
    Packed(api::PackItemsResponse),
    /// ShipItems.
    Shipped(api::ShipItemsResponse),
    /// DeclineAllocation.
    Declined(api::DeclineAllocationResponse),
    /// AdjustStock.
    Adjusted(api::AdjustStockResponse),
    /// ReceiveReturn.
    ReturnReceived(api::ReceiveReturnResponse),
    /// InspectReturn.
    ReturnInspected(api::InspectReturnResponse),
    /// MoveStock.
    Moved(api::MoveStockResponse),
    /// PutAwayStock.
    PutAway(api::PutAwayStockResponse),
    /// SetBins.
    BinsSet(api::SetBinsResponse),
    /// ExpireLots.
    LotsExpired(api::ExpireLotsResponse),
    /// ResolveException.
    ExceptionResolved(api::ResolveExceptionResponse),
    /// CloseInbound.
    InboundClosed(Box<api::CloseInboundResponse>),
    /// ResolveReceiptDifference.
    DifferenceResolved(api::ResolveReceiptDifferenceResponse),
    /// ReverseReceipt.
    ReceiptReversed(api::ReverseReceiptResponse),
    /// RequestCount.
    CountRequested(Box<api::RequestCountResponse>),
    /// StartCount.
    CountStarted(Box<api::StartCountResponse>),
    /// RecordCount.
    CountRecorded(Box<api::RecordCountResponse>),
    /// FinishCount.
    CountFinished(Box<api::FinishCountResponse>),
    /// ReviewCount.
    CountReviewed(Box<api::ReviewCountResponse>),
    /// CancelCount.
    CountCancelled(Box<api::CancelCountResponse>),
    /// Sell.
    Sell(api::SellResponse),
    /// RecordSale.
    SaleRecorded(api::RecordSaleResponse),
    /// VoidSale.
    SaleVoided(api::VoidSaleResponse),
    /// ReturnAtCounter.
    ReturnedAtCounter(api::ReturnAtCounterResponse),
    /// ReceiveTransfer.
    TransferReceived(api::ReceiveTransferResponse),
    /// HoldFulfillmentOrder.
    FulfillmentHeld(api::HoldFulfillmentOrderResponse),
    /// ResumeFulfillmentOrder.
    FulfillmentResumed(api::ResumeFulfillmentOrderResponse),
    /// RejectFulfillmentOrder.
    FulfillmentRejected(api::RejectFulfillmentOrderResponse),
    /// ReportShortPick.
    ShortPick(api::ReportShortPickResponse),
    /// PickWeighed.
    PickedByWeight(api::PickWeighedResponse),
    /// CreateWave.
    WaveCreated(api::CreateWaveResponse),
    /// SetCapacity.
    CapacitySet(api::SetCapacityResponse),
    /// StagePickup.
    PickupStaged(api::StagePickupResponse),
    /// ReplacePickupCode.
    PickupCodeReplaced(api::ReplacePickupCodeResponse),
    /// HandOverPickup.
    PickupHandedOver(api::HandOverPickupResponse),
    /// ExpirePickups.
    PickupsExpired(api::ExpirePickupsResponse),
    /// AssembleKits.
    KitsAssembled(api::AssembleKitsResponse),
    /// DisassembleKits.
    KitsDisassembled(api::DisassembleKitsResponse),
    /// FinishDisposition.
    DispositionFinished(api::FinishDispositionResponse),
    /// RequestRefund.
    RefundRequested(api::RequestRefundResponse),
    /// ApproveRefund.
    RefundApproved(api::ApproveRefundResponse),
    /// RejectRefund.
    RefundRejected(api::RejectRefundResponse),
    /// MoveCash.
    CashMoved(Box<api::MoveCashResponse>),
    /// CountDrawer.
    DrawerCounted(Box<api::CountDrawerResponse>),
    /// SignDrawerCount.
    DrawerSigned(Box<api::SignDrawerCountResponse>),
    /// HandOverPickup: the code is wrong. Holds the attempts left before the code must be replaced.
    WrongPickupCode(u32),
    /// RecallUnits.
    UnitsRecalled(api::RecallUnitsResponse),
    /// AuditShipment.
    ShipmentAudited(api::AuditShipmentResponse),
    /// AuditStock.
    StockAudited(api::AuditStockResponse),
    /// EndRecovery.
    RecoveryEnded(api::OpenNodeResponse),
    /// ReviewGrants: the cell after which to continue; `None`: all cells were reviewed.
    GrantsReviewed(Option<stockmesh_types::StockKey>),
}

impl Answer {
    /// Encodes the answer for the store: a number for its kind, then the message. Empty if no request can ask for the answer again.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let (kind, message) = match self {
            Self::Done | Self::Repeated(_) | Self::GrantsReviewed(_) => return Vec::new(),
            Self::StockReceived(message) => (1, message.encode_to_vec()),
            Self::Picked(message) => (3, message.encode_to_vec()),
            Self::Packed(message) => (4, message.encode_to_vec()),
            Self::Shipped(message) => (5, message.encode_to_vec()),
            Self::Declined(message) => (6, message.encode_to_vec()),
            Self::Adjusted(message) => (7, message.encode_to_vec()),
            Self::ReturnReceived(message) => (8, message.encode_to_vec()),
            Self::ReturnInspected(message) => (9, message.encode_to_vec()),
            Self::Moved(message) => (30, message.encode_to_vec()),
            Self::PutAway(message) => (31, message.encode_to_vec()),
            Self::BinsSet(message) => (32, message.encode_to_vec()),
            Self::LotsExpired(message) => (33, message.encode_to_vec()),
            Self::ExceptionResolved(message) => (34, message.encode_to_vec()),
            Self::InboundClosed(message) => (35, message.encode_to_vec()),
            Self::DifferenceResolved(message) => (36, message.encode_to_vec()),
            Self::CountRequested(message) => (37, message.encode_to_vec()),
            Self::CountStarted(message) => (38, message.encode_to_vec()),
            Self::CountRecorded(message) => (39, message.encode_to_vec()),
            Self::CountFinished(message) => (40, message.encode_to_vec()),
            Self::CountReviewed(message) => (41, message.encode_to_vec()),
            Self::CountCancelled(message) => (42, message.encode_to_vec()),
            Self::ReceiptReversed(message) => (43, message.encode_to_vec()),
            Self::Sell(message) => (50, message.encode_to_vec()),
            Self::SaleRecorded(message) => (51, message.encode_to_vec()),
            Self::SaleVoided(message) => (52, message.encode_to_vec()),
            Self::ReturnedAtCounter(message) => (53, message.encode_to_vec()),
            Self::TransferReceived(message) => (54, message.encode_to_vec()),
            Self::FulfillmentHeld(message) => (55, message.encode_to_vec()),
            Self::FulfillmentResumed(message) => (56, message.encode_to_vec()),
            Self::FulfillmentRejected(message) => (57, message.encode_to_vec()),
            Self::ShortPick(message) => (58, message.encode_to_vec()),
            Self::PickedByWeight(message) => (59, message.encode_to_vec()),
            Self::WaveCreated(message) => (60, message.encode_to_vec()),
            Self::CapacitySet(message) => (61, message.encode_to_vec()),
            Self::PickupStaged(message) => (62, message.encode_to_vec()),
            Self::PickupCodeReplaced(message) => (63, message.encode_to_vec()),
            Self::PickupHandedOver(message) => (64, message.encode_to_vec()),
            Self::PickupsExpired(message) => (65, message.encode_to_vec()),
            Self::KitsAssembled(message) => (66, message.encode_to_vec()),
            Self::KitsDisassembled(message) => (67, message.encode_to_vec()),
            Self::DispositionFinished(message) => (68, message.encode_to_vec()),
            Self::RefundRequested(message) => (69, message.encode_to_vec()),
            Self::WrongPickupCode(left) => (70, left.to_be_bytes().to_vec()),
            Self::UnitsRecalled(message) => (71, message.encode_to_vec()),
            Self::RefundApproved(message) => (72, message.encode_to_vec()),
            Self::RefundRejected(message) => (73, message.encode_to_vec()),
            Self::CashMoved(message) => (74, message.encode_to_vec()),
            Self::DrawerCounted(message) => (75, message.encode_to_vec()),
            Self::DrawerSigned(message) => (76, message.encode_to_vec()),
            Self::ShipmentAudited(message) => (80, message.encode_to_vec()),
            Self::StockAudited(message) => (81, message.encode_to_vec()),
            Self::RecoveryEnded(message) => (82, message.encode_to_vec()),
        };
        [&[kind], message.as_slice()].concat()
    }

    /// Decodes the output of [`Answer::encode`]; `None` if it is damaged.
    #[must_use]
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let (kind, message) = bytes.split_first()?;
        Some(match kind {
            1 => Self::StockReceived(Message::decode(message).ok()?),
            2 => Self::Sell(sold_at_counter(Message::decode(message).ok()?)),
            3 => Self::Picked(Message::decode(message).ok()?),
            4 => Self::Packed(Message::decode(message).ok()?),
            5 => Self::Shipped(Message::decode(message).ok()?),
            6 => Self::Declined(Message::decode(message).ok()?),
            7 => Self::Adjusted(Message::decode(message).ok()?),
            8 => Self::ReturnReceived(Message::decode(message).ok()?),
            9 => Self::ReturnInspected(Message::decode(message).ok()?),
            30 => Self::Moved(Message::decode(message).ok()?),
            31 => Self::PutAway(Message::decode(message).ok()?),
            32 => Self::BinsSet(Message::decode(message).ok()?),
            33 => Self::LotsExpired(Message::decode(message).ok()?),
            34 => Self::ExceptionResolved(Message::decode(message).ok()?),
            35 => Self::InboundClosed(Box::new(Message::decode(message).ok()?)),
            36 => Self::DifferenceResolved(Message::decode(message).ok()?),
            37 => Self::CountRequested(Box::new(Message::decode(message).ok()?)),
            38 => Self::CountStarted(Box::new(Message::decode(message).ok()?)),
            39 => Self::CountRecorded(Box::new(Message::decode(message).ok()?)),
            40 => Self::CountFinished(Box::new(Message::decode(message).ok()?)),
            41 => Self::CountReviewed(Box::new(Message::decode(message).ok()?)),
            42 => Self::CountCancelled(Box::new(Message::decode(message).ok()?)),
            43 => Self::ReceiptReversed(Message::decode(message).ok()?),
            50 => Self::Sell(Message::decode(message).ok()?),
            51 => Self::SaleRecorded(Message::decode(message).ok()?),
            52 => Self::SaleVoided(Message::decode(message).ok()?),
            53 => Self::ReturnedAtCounter(Message::decode(message).ok()?),
            54 => Self::TransferReceived(Message::decode(message).ok()?),
            55 => Self::FulfillmentHeld(Message::decode(message).ok()?),
            56 => Self::FulfillmentResumed(Message::decode(message).ok()?),
            57 => Self::FulfillmentRejected(Message::decode(message).ok()?),
            58 => Self::ShortPick(Message::decode(message).ok()?),
            59 => Self::PickedByWeight(Message::decode(message).ok()?),
            60 => Self::WaveCreated(Message::decode(message).ok()?),
            61 => Self::CapacitySet(Message::decode(message).ok()?),
            62 => Self::PickupStaged(Message::decode(message).ok()?),
            63 => Self::PickupCodeReplaced(Message::decode(message).ok()?),
            64 => Self::PickupHandedOver(Message::decode(message).ok()?),
            65 => Self::PickupsExpired(Message::decode(message).ok()?),
            66 => Self::KitsAssembled(Message::decode(message).ok()?),
            67 => Self::KitsDisassembled(Message::decode(message).ok()?),
            68 => Self::DispositionFinished(Message::decode(message).ok()?),
            69 => Self::RefundRequested(Message::decode(message).ok()?),
            70 => Self::WrongPickupCode(u32::from_be_bytes(message.try_into().ok()?)),
            71 => Self::UnitsRecalled(Message::decode(message).ok()?),
            72 => Self::RefundApproved(Message::decode(message).ok()?),
            73 => Self::RefundRejected(Message::decode(message).ok()?),
            74 => Self::CashMoved(Box::new(Message::decode(message).ok()?)),
            75 => Self::DrawerCounted(Box::new(Message::decode(message).ok()?)),
            76 => Self::DrawerSigned(Box::new(Message::decode(message).ok()?)),
            80 => Self::ShipmentAudited(Message::decode(message).ok()?),
            81 => Self::StockAudited(Message::decode(message).ok()?),
            82 => Self::RecoveryEnded(Message::decode(message).ok()?),
            _ => return None,
        })
    }
}

/// Converts the answer that earlier versions stored for `SellAtCounter`, which only sells.
fn sold_at_counter(answer: api::SellAtCounterResponse) -> api::SellResponse {
    let api::SellAtCounterResponse { sale_id, levels } = answer;
    api::SellResponse { sale_id, outcome: api::SellOutcome::Sold.into(), levels }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sales_that_an_earlier_build_answered_are_answered_still() {
        let level = api::StockLevel { on_hand: 3, ..api::StockLevel::default() };
        let before = api::SellAtCounterResponse { sale_id: "t-1".into(), levels: vec![level.clone()] };
        let remembered = [&[2], before.encode_to_vec().as_slice()].concat();
        let outcome = api::SellOutcome::Sold.into();
        let now = Answer::Sell(api::SellResponse { sale_id: "t-1".into(), outcome, levels: vec![level] });
        assert_eq!(Answer::decode(&remembered), Some(now.clone()));
        assert_eq!(Answer::decode(&now.encode()), Some(now));
    }
}

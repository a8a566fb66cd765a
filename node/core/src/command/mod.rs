//! Commands, one short file each, with its input, its cases and its reply.
//!
//! The API boundary has validated each field in isolation (ids, ranges, enumerations). Commands check fields against the state.
//!
//! Must not know: request deduplication, which comes before; durability, which comes after.

mod adjust;
mod audit;
mod barcode;
mod bin_picks;
mod bins;
mod compare;
mod counter_allowance;
mod counter_goods;
mod counter_refund;
mod counter_return;
mod counts;
mod decline;
mod disposition;
mod drawer;
mod empty_bin;
mod end_day;
mod exceptions;
mod expected;
mod expire;
mod fulfillment;
mod grants;
mod inbound;
mod kit;
mod labour;
mod losses;
mod missing;
mod move_stock;
mod moved;
mod no_receipt;
mod pack;
mod pick;
mod pickup;
mod put_away;
mod recall;
mod receive;
mod refund;
mod refund_approval;
mod refund_limits;
mod reported_return;
mod returns;
mod reverse;
mod sale;
mod sale_refund;
mod sell;
mod ship;
mod tally;
mod tenders;
mod transfer;
mod wave;
mod work;

use stockmesh_types::{Incarnation, Reject};

pub use adjust::AdjustStock;
pub use audit::{AuditShipment, AuditStock, EndRecovery};
pub use barcode::SetLocalBarcode;
pub use bin_picks::BinPick;
pub use bins::{MAX_BINS, SetBins};
pub use counter_allowance::AllowAtCounter;
pub use counter_goods::CounterReturnLine;
pub use counter_refund::CounterTerms;
pub use counter_return::ReturnAtCounter;
pub(crate) use counts::backdate;
pub use counts::{
    CancelCount, CountFigure, FinishCount, MAX_COUNT_LINES, RecordCount, RequestCount, ReviewCount, StartCount,
};
pub use decline::DeclineAllocation;
pub use disposition::FinishDisposition;
pub use drawer::{CountDrawer, ExpectOrderCash, MoveCash, PayOutLimit, SignDrawerCount};
pub use empty_bin::{EMPTY_BIN, EmptyBin};
pub use end_day::EndBusinessDay;
pub use exceptions::ResolveException;
pub use expire::ExpireLots;
pub use fulfillment::{
    HoldFulfillmentOrder, PickWeighed, RejectFulfillmentOrder, ReportShortPick, ResumeFulfillmentOrder,
};
pub use grants::ReviewGrants;
pub(crate) use inbound::fit_held;
pub use inbound::{CloseInbound, ResolveReceiptDifference};
pub use kit::{AssembleKits, DisassembleKits};
pub use labour::SetCapacity;
pub(crate) use losses::free_of_reports;
pub use missing::ReportMissing;
pub use move_stock::MoveStock;
pub use no_receipt::ReturnWithoutReceipt;
pub use pack::PackItems;
pub use pick::PickItems;
pub use pickup::{ExpirePickups, HandOverPickup, ReplacePickupCode, StagePickup};
pub use put_away::PutAwayStock;
pub use recall::RecallUnits;
pub use receive::{ReceiptLine, ReceiveStock, ReceivedCondition};
pub use refund::RequestRefund;
pub use refund_approval::{ApproveRefund, RejectRefund};
pub use refund_limits::MAX_WAITING_REFUNDS;
pub use returns::{BoughtOn, InspectReturn, Origin, ReceiveReturn};
pub use reverse::{ReceivedElsewhere, ReverseReceipt, ReversedLine};
pub use sale::{CounterSale, RecordSale, SaleLine, VoidSale};
pub use sale_refund::AskSaleRefund;
pub use sell::Sell;
pub use ship::{ShipItems, ShipLine};
pub use transfer::{ReceiveTransfer, TransferReceiptLine};
pub use wave::{CreateWave, MAX_WAVE};
pub use work::{CoordinatorFact, Work};

use crate::draft::Draft;
use crate::effects::{Answer, Context};
pub use crate::site::CountedLine;

/// A command.
#[derive(Clone, Debug, PartialEq)]
pub enum Command {
    /// Books goods in.
    ReceiveStock(ReceiveStock),
    /// Picks.
    PickItems(PickItems),
    /// Packs.
    PackItems(PackItems),
    /// Ships.
    ShipItems(ShipItems),
    /// Declines work.
    DeclineAllocation(DeclineAllocation),
    /// Corrects recorded stock.
    AdjustStock(AdjustStock),
    /// Takes a customer's goods back.
    ReceiveReturn(ReceiveReturn),
    /// Decides the disposition of returned goods.
    InspectReturn(InspectReturn),
    /// Changes the condition of units.
    MoveStock(MoveStock),
    /// Puts units into a bin.
    PutAwayStock(PutAwayStock),
    /// Sets bins up.
    SetBins(SetBins),
    /// Attaches a barcode to an item at this site, or detaches it.
    SetLocalBarcode(SetLocalBarcode),
    /// Takes expired lots out of sellable stock.
    ExpireLots(ExpireLots),
    /// Marks the days before today as over.
    EndBusinessDay(EndBusinessDay),
    /// Closes an exception.
    ResolveException(ResolveException),
    /// Asks for a count.
    RequestCount(RequestCount),
    /// Begins a count.
    StartCount(StartCount),
    /// Enters figures of a count.
    RecordCount(RecordCount),
    /// Finishes a count once every line has a counted quantity.
    FinishCount(FinishCount),
    /// Decides about a count in review.
    ReviewCount(ReviewCount),
    /// Cancels a count.
    CancelCount(CancelCount),
    /// Closes an expected receipt.
    CloseInbound(CloseInbound),
    /// Decides about units that are held in receiving.
    ResolveReceiptDifference(ResolveReceiptDifference),
    /// Reverses a receipt.
    ReverseReceipt(ReverseReceipt),
    /// Recalls units that no order holds.
    RecallUnits(RecallUnits),
    /// Sells retained units, or asks for rights back.
    Sell(Sell),
    /// Books a sale that has happened.
    RecordSale(RecordSale),
    /// Voids a sale.
    VoidSale(VoidSale),
    /// Takes goods of a counter sale back, and pays.
    ReturnAtCounter(ReturnAtCounter),
    /// Takes goods back without a receipt.
    ReturnWithoutReceipt(ReturnWithoutReceipt),
    /// Pays for goods of a counter sale that the customer keeps.
    AllowAtCounter(AllowAtCounter),
    /// Asks the selling node whether its goods may be refunded here.
    AskSaleRefund(AskSaleRefund),
    /// Books goods of a transfer in.
    ReceiveTransfer(ReceiveTransfer),
    /// Holds the work for an order.
    HoldFulfillmentOrder(HoldFulfillmentOrder),
    /// Has it go on.
    ResumeFulfillmentOrder(ResumeFulfillmentOrder),
    /// Gives it back.
    RejectFulfillmentOrder(RejectFulfillmentOrder),
    /// Reports a short pick.
    ReportShortPick(ReportShortPick),
    /// Declines missing units, and holds their stock key for a count.
    ReportMissing(ReportMissing),
    /// Picks, and takes the units out of their bin.
    PickFromBin(BinPick),
    /// Takes a pick back.
    UnpickItems(BinPick),
    /// Quarantines the units of a bin that a picker found empty.
    ReportEmptyBin(EmptyBin),
    /// Withdraws the caller's report of an empty bin.
    WithdrawEmptyBin(EmptyBin),
    /// Picks a weighed item.
    PickWeighed(PickWeighed),
    /// Groups work for one picking walk.
    CreateWave(CreateWave),
    /// Sets the picking capacity of a day.
    SetCapacity(SetCapacity),
    /// Sets goods aside for a customer.
    StagePickup(StagePickup),
    /// Gives a pickup another code.
    ReplacePickupCode(ReplacePickupCode),
    /// Hands goods over.
    HandOverPickup(HandOverPickup),
    /// Ends expired pickups.
    ExpirePickups(ExpirePickups),
    /// Assembles kits.
    AssembleKits(AssembleKits),
    /// Disassembles kits.
    DisassembleKits(DisassembleKits),
    /// Carries it out.
    FinishDisposition(FinishDisposition),
    /// Asks for a refund, or pays one.
    RequestRefund(RequestRefund),
    /// Approves a refund that waits for a second person.
    ApproveRefund(ApproveRefund),
    /// Ends one.
    RejectRefund(RejectRefund),
    /// Puts cash into a drawer, or takes it out.
    MoveCash(MoveCash),
    /// Makes a drawer expect the cash of an order.
    ExpectOrderCash(ExpectOrderCash),
    /// Enters the count of a drawer.
    CountDrawer(CountDrawer),
    /// Signs a count that waits for a second person.
    SignDrawerCount(SignDrawerCount),
    /// Applies a fact of the coordinator's feed to this node.
    FollowCoordinator(CoordinatorFact),
    /// The coordinator group resumed from a backup in a higher incarnation. Lower incarnations are refused from now on.
    MeetIncarnation(Incarnation),
    /// Grants the rights that a changed policy allows.
    ReviewGrants(ReviewGrants),
    /// Records a shipment that a manifest shows, after a restore.
    AuditShipment(AuditShipment),
    /// Records counted stock after a restore.
    AuditStock(AuditStock),
    /// Ends a recovery.
    EndRecovery(EndRecovery),
}

impl Command {
    /// Whether the command may run during a recovery's audit.
    pub(crate) fn audits(&self) -> bool {
        matches!(self, Self::AuditShipment(_) | Self::AuditStock(_) | Self::EndRecovery(_)) || self.meets()
    }

    /// Whether the command changes neither stock nor rights, and so may run while the node recovers.
    #[must_use]
    pub fn meets(&self) -> bool {
        matches!(self, Self::MeetIncarnation(_))
    }

    pub(crate) fn execute(self, context: &Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        match self {
            Self::ReceiveStock(command) => command.execute(context, draft),
            Self::PickItems(command) => command.execute(draft),
            Self::PackItems(command) => command.execute(draft),
            Self::ShipItems(command) => command.execute(draft),
            Self::DeclineAllocation(command) => command.execute(draft),
            Self::AdjustStock(command) => command.execute(context, draft),
            Self::ReceiveReturn(command) => command.execute(draft),
            Self::InspectReturn(command) => command.execute(draft),
            Self::MoveStock(command) => command.execute(draft),
            Self::PutAwayStock(command) => command.execute(draft),
            Self::SetLocalBarcode(command) => command.execute(draft),
            Self::SetBins(command) => command.execute(draft),
            Self::ExpireLots(command) => command.execute(context, draft),
            Self::EndBusinessDay(command) => Ok(command.execute(context, draft)),
            Self::ResolveException(command) => command.execute(context, draft),
            Self::RequestCount(command) => command.execute(context, draft),
            Self::StartCount(command) => command.execute(draft),
            Self::RecordCount(command) => command.execute(context, draft),
            Self::FinishCount(command) => command.execute(context, draft),
            Self::ReviewCount(command) => command.execute(context, draft),
            Self::CancelCount(command) => command.execute(context, draft),
            Self::CloseInbound(command) => command.execute(context, draft),
            Self::ResolveReceiptDifference(command) => command.execute(context, draft),
            Self::ReverseReceipt(command) => command.execute(draft),
            Self::RecallUnits(command) => command.execute(draft),
            Self::Sell(command) => command.execute(context, draft),
            Self::RecordSale(command) => command.execute(context, draft),
            Self::VoidSale(command) => command.execute(context, draft),
            Self::ReturnAtCounter(command) => command.execute(context, draft),
            Self::ReturnWithoutReceipt(command) => command.execute(context, draft),
            Self::AllowAtCounter(command) => command.execute(context, draft),
            Self::AskSaleRefund(command) => command.execute(draft),
            Self::ReceiveTransfer(command) => command.execute(draft),
            Self::HoldFulfillmentOrder(command) => command.execute(draft),
            Self::ResumeFulfillmentOrder(command) => command.execute(draft),
            Self::RejectFulfillmentOrder(command) => command.execute(draft),
            Self::ReportShortPick(command) => command.execute(draft),
            Self::ReportMissing(command) => command.execute(context, draft),
            Self::PickFromBin(command) => command.pick(draft),
            Self::UnpickItems(command) => command.unpick(draft),
            Self::ReportEmptyBin(command) => command.report(context, draft),
            Self::WithdrawEmptyBin(command) => command.withdraw(context, draft),
            Self::PickWeighed(command) => command.execute(draft),
            Self::CreateWave(command) => command.execute(context, draft),
            Self::SetCapacity(command) => command.execute(context, draft),
            Self::StagePickup(command) => command.execute(context, draft),
            Self::ReplacePickupCode(command) => command.execute(draft),
            Self::HandOverPickup(command) => command.execute(context, draft),
            Self::ExpirePickups(command) => command.execute(context, draft),
            Self::AssembleKits(command) => command.execute(draft),
            Self::DisassembleKits(command) => command.execute(draft),
            Self::FinishDisposition(command) => command.execute(draft),
            Self::RequestRefund(command) => command.execute(context, draft),
            Self::ApproveRefund(command) => command.execute(context, draft),
            Self::RejectRefund(command) => command.execute(context, draft),
            Self::MoveCash(command) => command.execute(context, draft),
            Self::ExpectOrderCash(command) => Ok(command.execute(draft)),
            Self::CountDrawer(command) => command.execute(context, draft),
            Self::SignDrawerCount(command) => command.execute(context, draft),
            Self::FollowCoordinator(command) => command.execute(draft),
            Self::MeetIncarnation(incarnation) => {
                draft.meta.incarnation = draft.meta.incarnation.max(incarnation);
                Ok(Answer::Done)
            }
            Self::ReviewGrants(command) => Ok(command.execute(draft)),
            Self::AuditShipment(command) => command.execute(draft),
            Self::AuditStock(command) => command.execute(context, draft),
            Self::EndRecovery(command) => command.execute(context, draft),
        }
    }
}

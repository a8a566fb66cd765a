//! The names of all kinds of node commands and finance documents, for the report. A kind that is missing here is a compile error.

use stockmesh_node_core::Command;
use stockmesh_proto::feed::v1::office_fact::Document;

macro_rules! names {
    ($all:ident, $of:ident, $type:ident: $($name:ident)*) => {
        /// Every command.
        pub(super) const $all: &[&str] = &[$(stringify!($name),)*];

        /// The name of a command.
        pub(super) fn $of(command: &$type) -> &'static str {
            match command {
                $($type::$name(_) => stringify!($name),)*
            }
        }
    };
}

names! { OF_NODE, of_node, Command:
    ReceiveStock PickItems PackItems ShipItems DeclineAllocation AdjustStock ReceiveReturn InspectReturn SetLocalBarcode
    MoveStock PutAwayStock SetBins ExpireLots ResolveException RequestCount StartCount RecordCount FinishCount ReviewCount
    CancelCount CloseInbound ResolveReceiptDifference Sell RecordSale VoidSale ReturnAtCounter ReceiveTransfer
    HoldFulfillmentOrder ResumeFulfillmentOrder RejectFulfillmentOrder ReportShortPick ReportMissing PickWeighed CreateWave SetCapacity
    PickFromBin UnpickItems ReportEmptyBin WithdrawEmptyBin StagePickup ReplacePickupCode HandOverPickup ExpirePickups AssembleKits DisassembleKits
    FinishDisposition RequestRefund FollowCoordinator MeetIncarnation ReviewGrants AuditShipment
    AuditStock EndRecovery EndBusinessDay RecallUnits ApproveRefund RejectRefund ReverseReceipt ReturnWithoutReceipt
    AllowAtCounter AskSaleRefund MoveCash ExpectOrderCash CountDrawer SignDrawerCount
}

names! { OF_FINANCE, of_finance, Document:
    JournalPrepared JournalApproved JournalRejected SupplierInvoiceReceived SupplierInvoiceReleased SupplierInvoiceRejected
    SupplierPaymentPrepared SupplierPaymentApproved SupplierPaymentRejected PeriodSoftClosed CloseItemWaived PeriodHardClosed
    PeriodReopenProposed PeriodReopened PayoutReceived PayoutLineResolved BankStatementReceived BankLineResolved
    VoucherRecorded VoucherApproved VoucherRejected ExchangeRatesReceived CurrencyExchanged CurrenciesRevalued
    CutOffAccrued CustomerTermsProposed CustomerTermsApproved DunningNoticeSent CustomerDetailsSet
    NumbersContinued SuspenseResolutionProposed SuspenseResolutionApproved SuspenseResolutionRejected
    StoredValuesCorrected PayoutWithdrawn CustomerDetailsErased CustomerTermsRejected
    PaymentRunPrepared PaymentRunApproved PaymentRunRejected PaymentRunExported
    InvoiceRequested VatReturnFiled VatReturnWithdrawn FiscalCalendarSet
    BankLineMatched BankLineUnmatched BankStatementWithdrawn BankOpeningBooked BankRuleSet SupplierInvoiceHeld PurchasePricesAgreed
}

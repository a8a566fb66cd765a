//! Records of documents that people submit. They stay on disk for ever: auditors ask for them.

use serde::{Deserialize, Serialize};
use stockmesh_types::{BusinessDate, Currency, LegalEntity};

use super::{
    Approval, BankAccount, BankRules, Bill, BuyerRecord, CardBalances, Close, CloseVersion, ConsignedGoods,
    CreditApproval, Customer, Decision, ExchangeSide, FiledReturn, FiscalCalendar, GroupStock, Invoice, InvoiceState,
    JudgedRefund, OrderBills, OrderCash, OrderPayments, OrderedFrom, Payee, Payment, PaymentReference, PaymentRun,
    Payout, PoolLates, PoolNotes, PurchaseLine, Receipt, Slice, Statement, Supplier, SuspenseCase, Trail, Voucher,
    VoucherRefund, has_open,
};
use crate::currencies::{ExchangeRate, Position};
use crate::pools::{Program, ReturnsPool};

/// A line of a manual journal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ManualLine {
    /// Account.
    pub account: String,
    /// Minor units: positive debit, negative credit.
    pub amount_minor: i64,
    /// Node; may be empty.
    pub node: String,
    /// Channel; may be empty.
    pub channel: String,
}

/// A manual journal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Journal {
    /// Sequence number in the office's feed; lists are sorted by it.
    pub seq: u64,
    /// Id that its preparer gave it.
    pub journal_id: String,
    /// Number within its entity, from 1, gapless.
    pub number: u64,
    /// Legal entity.
    pub entity: LegalEntity,
    /// Currency.
    pub currency: Currency,
    /// Day that it is posted on.
    pub date: BusinessDate,
    /// Reason.
    pub reason: String,
    /// Lines, which sum to 0.
    pub lines: Vec<ManualLine>,
    /// The journal that this journal reverses; empty: none.
    pub reverses: String,
    /// State.
    pub state: Approval,
    /// Person who wrote it.
    pub prepared_by: String,
    /// Time of that action, milliseconds since 1970-01-01T00:00:00Z.
    pub prepared_time_ms: i64,
    /// Decision of the second person, if any.
    pub decision: Option<Decision>,
    /// Number of the resulting journal entry; 0: none.
    pub entry_number: u64,
    /// The journal that reverses this journal; empty: none.
    pub reversed_by: String,
    /// Its preparer approved it, as the only person of the business.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_approved_alone: bool,
}

/// The last number of a gapless series, or a sum that only grows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Series {
    /// Last number given; 0: none.
    pub last: u64,
}

/// Any record that office documents produce.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
// They are read and written one at a time: none is kept in number.
#[allow(clippy::large_enum_variant)]
pub enum OfficeRecord {
    /// A manual journal.
    Journal(Journal),
    /// A gapless series of numbers.
    Series(Series),
    /// A line of a purchase order.
    PurchaseLine(PurchaseLine),
    /// A received line of a purchase order.
    Slice(Slice),
    /// Slices of a receipt.
    Receipt(Receipt),
    /// A supplier's invoice.
    Invoice(Invoice),
    /// A supplier's last invoices.
    Supplier(Supplier),
    /// The supplier of a purchase order.
    OrderedFrom(OrderedFrom),
    /// A payment to a supplier.
    Payment(Payment),
    /// A supplier as the desk reports it.
    Payee(Payee),
    /// A payment run.
    PaymentRun(PaymentRun),
    /// A payout of a provider.
    Payout(Payout),
    /// A bank statement.
    Statement(Statement),
    /// Last statement of a bank account.
    BankAccount(BankAccount),
    /// Rules for bank lines.
    BankRules(BankRules),
    /// The close of a period.
    Close(Close),
    /// A current or superseded trial balance.
    CloseVersion(CloseVersion),
    /// A voucher.
    Voucher(Voucher),
    /// Expected returns of a channel's sales.
    ReturnsPool(ReturnsPool),
    /// Goods on their way to a channel's customers.
    Undelivered(ReturnsPool),
    /// A program of gift cards.
    GiftCards(Program),
    /// A program of loyalty points.
    Loyalty(Program),
    /// An exchange rate of a day.
    ExchangeRate(ExchangeRate),
    /// Debts and assets in a foreign currency.
    Position(Position),
    /// A customer who buys on account.
    Customer(Customer),
    /// One side of an exchange of currencies.
    Exchange(ExchangeSide),
    /// Goods that an entity bought within the group.
    GroupStock(GroupStock),
    /// Debt for a supplier's goods that were sold before they were bought.
    ConsignedGoods(ConsignedGoods),
    /// An invoice or credit note to a customer.
    Bill(Bill),
    /// Documents of an order on account.
    OrderBills(OrderBills),
    /// Details of a customer who gets invoices.
    Buyer(BuyerRecord),
    /// An order that a person released on account.
    CreditApproval(CreditApproval),
    /// A refund granted by a person's decision.
    JudgedRefund(JudgedRefund),
    /// A refund that mirrors a voucher in the order's account.
    VoucherRefund(VoucherRefund),
    /// A decision about a fact in suspense.
    SuspenseCase(SuspenseCase),
    /// Whereabouts of a layer's units.
    Trail(Trail),
    /// Issues of a pool that late costs must follow.
    PoolNotes(PoolNotes),
    /// Late costs of a pool.
    PoolLates(PoolLates),
    /// Payments of an order that a desk tracks.
    OrderPayments(OrderPayments),
    /// The order that a provider's reference belongs to.
    PaymentReference(PaymentReference),
    /// Cash of an order's payment, in the books and in a drawer.
    OrderCash(OrderCash),
    /// Sum of a gift card program's balances at the desk.
    CardBalances(CardBalances),
    /// A filed VAT return.
    VatReturn(FiledReturn),
    /// The calendar of a legal entity.
    FiscalCalendar(FiscalCalendar),
}

impl OfficeRecord {
    /// Name of its kind, as stored.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Journal(_) => "journal",
            Self::Series(_) => "series",
            Self::PurchaseLine(_) => "purchase-line",
            Self::Slice(_) => "slice",
            Self::Receipt(_) => "receipt",
            Self::Invoice(_) => "invoice",
            Self::Supplier(_) => "supplier",
            Self::OrderedFrom(_) => "ordered-from",
            Self::Payment(_) => "payment",
            Self::Payee(_) => "payee",
            Self::PaymentRun(_) => "payment-run",
            Self::Payout(_) => "payout",
            Self::Statement(_) => "statement",
            Self::BankAccount(_) => "bank-account",
            Self::BankRules(_) => "bank-rules",
            Self::Close(_) => "close",
            Self::CloseVersion(_) => "close-version",
            Self::Voucher(_) => "voucher",
            Self::ReturnsPool(_) => "returns-pool",
            Self::Undelivered(_) => "undelivered",
            Self::GiftCards(_) => "gift-cards",
            Self::Loyalty(_) => "loyalty",
            Self::ExchangeRate(_) => "exchange-rate",
            Self::Position(_) => "position",
            Self::Customer(_) => "customer",
            Self::Exchange(_) => "exchange",
            Self::GroupStock(_) => "group-stock",
            Self::ConsignedGoods(_) => "consigned-goods",
            Self::Bill(_) => "bill",
            Self::OrderBills(_) => "order-bills",
            Self::Buyer(_) => "buyer",
            Self::CreditApproval(_) => "credit-approval",
            Self::JudgedRefund(_) => "judged-refund",
            Self::VoucherRefund(_) => "voucher-refund",
            Self::SuspenseCase(_) => "suspense-case",
            Self::Trail(_) => "trail",
            Self::PoolNotes(_) => "pool-notes",
            Self::PoolLates(_) => "pool-lates",
            Self::OrderPayments(_) => "order-payments",
            Self::PaymentReference(_) => "payment-reference",
            Self::OrderCash(_) => "order-cash",
            Self::CardBalances(_) => "card-balances",
            Self::VatReturn(_) => "vat-return",
            Self::FiscalCalendar(_) => "fiscal-calendar",
        }
    }

    /// Its place in lists of its kind.
    #[must_use]
    pub fn seq(&self) -> u64 {
        match self {
            Self::Journal(journal) => journal.seq,
            Self::Invoice(invoice) => invoice.seq,
            Self::Payment(payment) => payment.seq,
            // Runs are listed with the latest first.
            Self::PaymentRun(run) => i64::MAX.unsigned_abs() - run.seq,
            Self::Payout(payout) => payout.seq,
            Self::Statement(statement) => statement.seq,
            Self::Close(close) => close.seq,
            Self::CloseVersion(version) => version.seq,
            Self::Customer(customer) => customer.seq,
            Self::Voucher(voucher) => voucher.seq,
            Self::VoucherRefund(refund) => refund.seq,
            Self::SuspenseCase(case) => case.seq,
            Self::ExchangeRate(rate) => rate.seq,
            Self::Exchange(side) => side.seq,
            // Several may come of one fact; each has an entry of its own.
            Self::Bill(bill) => bill.entry_number,
            Self::CreditApproval(approval) => u64::try_from(approval.time_ms).unwrap_or(0),
            Self::JudgedRefund(refund) => u64::try_from(refund.time_ms).unwrap_or(0),
            Self::OrderPayments(of) => u64::try_from(of.time_ms).unwrap_or(0),
            Self::PaymentReference(_)
            | Self::OrderCash(_)
            | Self::CardBalances(_)
            | Self::VatReturn(_)
            | Self::FiscalCalendar(_)
            | Self::BankRules(_)
            | Self::Trail(_)
            | Self::PoolNotes(_)
            | Self::PoolLates(_)
            | Self::Position(_)
            | Self::OrderBills(_)
            | Self::Buyer(_)
            | Self::ConsignedGoods(_)
            | Self::GroupStock(_)
            | Self::ReturnsPool(_)
            | Self::Undelivered(_)
            | Self::GiftCards(_)
            | Self::Loyalty(_)
            | Self::Series(_)
            | Self::Receipt(_)
            | Self::PurchaseLine(_)
            | Self::Slice(_)
            | Self::Supplier(_)
            | Self::OrderedFrom(_)
            | Self::Payee(_)
            | Self::BankAccount(_) => 0,
        }
    }

    /// Whether the record still needs action.
    #[must_use]
    pub fn is_open(&self) -> bool {
        match self {
            Self::Journal(journal) => journal.state == Approval::Pending,
            Self::PurchaseLine(line) => line.owed_minor() != 0 || line.open_units() != 0,
            Self::ConsignedGoods(goods) => goods.units != 0 || !goods.owed.is_empty(),
            Self::Slice(slice) => slice.invoiced < slice.quantity || !slice.expected.is_empty(),
            Self::Invoice(invoice) => match invoice.state {
                InvoiceState::Blocked | InvoiceState::Payable => true,
                InvoiceState::Paid | InvoiceState::Rejected => false,
            },
            Self::Payment(payment) => payment.state == Approval::Pending,
            Self::PaymentRun(run) => run.is_open(),
            Self::Payout(payout) => payout.withdrawal.is_none() && has_open(&payout.exceptions),
            Self::Statement(statement) => has_open(&statement.exceptions),
            Self::Customer(customer) => customer.proposed.is_some(),
            Self::Voucher(voucher) => voucher.state == Approval::Pending,
            Self::VoucherRefund(refund) => !refund.counted,
            Self::SuspenseCase(case) => case.state == Approval::Pending,
            Self::OrderBills(bills) => bills.bad_debt.is_some(),
            Self::OrderPayments(of) => of.transit_minor != 0,
            Self::OrderCash(cash) => cash.booked_minor != cash.drawer_minor,
            Self::PaymentReference(_)
            | Self::CardBalances(_)
            | Self::VatReturn(_)
            | Self::FiscalCalendar(_)
            | Self::BankRules(_)
            | Self::Trail(_)
            | Self::PoolNotes(_)
            | Self::PoolLates(_)
            | Self::Bill(_)
            | Self::Buyer(_)
            | Self::CreditApproval(_)
            | Self::JudgedRefund(_)
            | Self::Exchange(_)
            | Self::ExchangeRate(_)
            | Self::Position(_)
            | Self::GroupStock(_)
            | Self::ReturnsPool(_)
            | Self::Undelivered(_)
            | Self::GiftCards(_)
            | Self::Loyalty(_)
            | Self::Series(_)
            | Self::Receipt(_)
            | Self::Supplier(_)
            | Self::OrderedFrom(_)
            | Self::BankAccount(_)
            | Self::Close(_)
            | Self::Payee(_)
            | Self::CloseVersion(_) => false,
        }
    }
}

/// Record key of a manual journal's record.
#[must_use]
pub fn journal_key(journal_id: &str) -> String {
    format!("journal:{journal_id}")
}

/// Record key of the series of manual journals of an entity.
#[must_use]
pub fn journal_series_key(entity: &LegalEntity) -> String {
    format!("series:journal:{entity}")
}

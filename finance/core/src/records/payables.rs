//! Debts to suppliers: goods received and not invoiced, and invoices.
//!
//! Each line of a goods receipt is a *slice* of a purchase order line. The slices of one order line form a list, oldest first, and invoices clear
//! that list from the front. So the time to post an invoice depends only on the slices that it clears, not on slices cleared earlier.

use std::collections::{BTreeMap, VecDeque};

use serde::{Deserialize, Serialize};
use stockmesh_types::{BusinessDate, Currency, LegalEntity, StockKey};

use super::{CellKey, Decision, DepositTax, IssueId, is_zero};
use crate::settings::Estimates;

/// A line of a purchase order as receipts and invoices know it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PurchaseLine {
    /// Legal entity that receives.
    pub entity: LegalEntity,
    /// Purchase order; empty: receipts named none.
    pub purchase_order: String,
    /// Its line; 0: receipts named none.
    pub line: u32,
    /// Goods that are bought.
    pub stock_key: StockKey,
    /// Currency of its cost.
    pub currency: Currency,
    /// Units that became stock.
    pub received: i64,
    /// Their cost at the order price, minor units.
    pub received_minor: i64,
    /// Units that invoices cleared.
    pub invoiced: i64,
    /// Their cost at the order price, minor units.
    pub invoiced_minor: i64,
    /// Cost of units that are held in receiving, minor units: owed unless they are refused.
    pub held_minor: i64,
    /// The oldest slice with units that are not invoiced; empty: none.
    pub first_open: String,
    /// The newest slice; empty: none.
    pub last: String,
    /// Invoices that wait for units of this line, at most [`MAX_WAITING`].
    pub waiting: Vec<String>,
    /// Units sent back to the supplier before they were billed. A bill for them becomes a claim.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub sent_back: i64,
    /// Their cost at the order price, minor units.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub sent_back_minor: i64,
    /// Billed units that the supplier must credit: they went back, or never came.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub claimed: i64,
    /// Their value on the account of claims, minor units.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub claimed_minor: i64,
}

/// Invoices that may wait for units of one purchase order line.
pub const MAX_WAITING: usize = 64;

/// Adds an invoice to a list of waiting invoices, or removes it. Returns whether the list may have changed.
pub(crate) fn note_waiting(waiting: &mut Vec<String>, invoice_id: &str, waits: bool) -> bool {
    let before = waiting.len();
    waiting.retain(|id| id != invoice_id);
    if waits && waiting.len() < MAX_WAITING {
        waiting.push(invoice_id.to_owned());
    }
    waits || waiting.len() != before
}

impl PurchaseLine {
    /// Received and not invoiced, at order cost, minor units: its part of GRNI.
    #[must_use]
    pub fn owed_minor(&self) -> i64 {
        self.received_minor - self.invoiced_minor + self.held_minor
    }

    /// Units that an invoice can clear.
    #[must_use]
    pub fn open_units(&self) -> i64 {
        self.received - self.invoiced
    }
}

/// Units that left a slice for another node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Moved {
    /// The issue that took them.
    pub issue: IssueId,
    /// Start of the range of the issue's units.
    pub from: i64,
    /// End of that range, exclusive.
    pub to: i64,
}

/// Cost of goods in the currency that they are kept in, when they came at a cost in another one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeptCost {
    /// Units of the stock's currency for one unit of the original currency, on the day on which the goods arrived.
    pub rate: String,
    /// Minor units.
    pub cost_minor: i64,
    /// Currency of this cost. None: written by an earlier release; the stock's currency applies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub currency: Option<Currency>,
}

/// Cost of refurbishing goods, and the part that may be capitalised (IAS 2.9, 2.28).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refurbishing {
    /// Net realisable value less cost, minor units; none: the settings state no such value.
    pub room_minor: Option<i64>,
    /// Billed so far, minor units.
    pub billed_minor: i64,
    /// Currency that the goods were kept in. None: written by an earlier release; the stock's currency applies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub currency: Option<Currency>,
}

impl Refurbishing {
    /// Adds a billed amount, which may be negative. Returns the part that is capitalised.
    pub fn bill(&mut self, minor: i64) -> i64 {
        let worth = |billed: i64| self.room_minor.map_or(billed, |room| billed.min(room));
        let before = worth(self.billed_minor);
        let after = worth(self.billed_minor + minor);
        self.billed_minor += minor;
        after - before
    }
}

/// Units that invoices cleared, and the billed amounts beyond the order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Billed {
    /// Units.
    pub units: i64,
    /// Minor units of the order's currency.
    pub difference_minor: i64,
}

/// Units of a purchase order line that arrived together, and became one cost layer; or units that were refurbished together.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Slice {
    /// Purchase line; empty: refurbished goods, which nobody has to invoice.
    pub purchase_line: String,
    /// The slice after it; empty: none yet.
    pub next: String,
    /// Id of the receipt, or of the finished refurbishing.
    pub receipt_id: String,
    /// Day on which it was posted.
    pub date: BusinessDate,
    /// Cell of its stock.
    pub cell: CellKey,
    /// Number of its layer there.
    pub layer: u64,
    /// Units.
    pub quantity: i64,
    /// Their cost at the order price, minor units.
    pub cost_minor: i64,
    /// Units that invoices cleared, from the first on.
    pub invoiced: i64,
    /// Units that left for other nodes. Late costs find them through this list.
    pub moved: Vec<Moved>,
    /// Expected landed costs of its units that are not billed yet.
    #[serde(default)]
    pub expected: Estimates,
    /// Refurbishing costs, of refurbished goods.
    #[serde(default)]
    pub refurbishing: Option<Refurbishing>,
    /// Cost of goods that are kept in another currency than the order's.
    #[serde(default)]
    pub kept: Option<KeptCost>,
    /// Billed amounts of its units; none: nothing was billed, or an earlier release did not keep it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub billed: Option<Billed>,
    /// Expected costs that bills replaced, minor units.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub replaced_minor: i64,
    /// Units that were taken back from the receipt.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub reversed: i64,
    /// Number of reversed units that never arrived.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub never_came: i64,
    /// Cost of all its units at the price of a later amendment, minor units. Invoices are compared with it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub agreed_minor: Option<i64>,
}

/// Reason why an invoice is not posted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum BlockReason {
    /// More units are invoiced than were received and not yet invoiced. For consigned goods: more than were sold.
    NotReceived,
    /// The price differs from the order's by more than the tolerance.
    PriceDifference,
    /// It looks like another invoice of the same supplier.
    DuplicateInvoice,
    /// A line is not for goods of a purchase order: a second person must accept it.
    NoPurchaseOrder,
    /// The invoice and its goods differ in currency, and no rate is known for its day. It is retried when released.
    UnknownExchangeRate,
    /// The purchase order went to another supplier.
    OtherSupplier,
    /// Its VAT differs from the business's tax rates, or from the classes of its items.
    TaxDifference,
}

impl BlockReason {
    /// Code shown to people and programs.
    #[must_use]
    pub fn code(self) -> &'static str {
        match self {
            Self::NotReceived => "NOT_RECEIVED",
            Self::PriceDifference => "PRICE_DIFFERENCE",
            Self::DuplicateInvoice => "DUPLICATE_INVOICE",
            Self::NoPurchaseOrder => "NO_PURCHASE_ORDER",
            Self::UnknownExchangeRate => "UNKNOWN_EXCHANGE_RATE",
            Self::OtherSupplier => "OTHER_SUPPLIER",
            Self::TaxDifference => "TAX_DIFFERENCE",
        }
    }
}

/// One thing that blocks an invoice.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Block {
    /// Reason.
    pub reason: BlockReason,
    /// How much of the invoice is in question, minor units; negative where it asks for less than the order.
    pub amount_minor: i64,
    /// Details, for people.
    pub detail: String,
}

/// Basis on which a landed cost is spread over goods.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LandedBasis {
    /// Their cost at the order price.
    Value,
    /// Units.
    Quantity,
    /// Units times the weight of each.
    Weight,
}

/// A cost of goods that were received.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Landed {
    /// Basis of the spread.
    pub basis: LandedBasis,
    /// Receipts: node and id.
    pub receipts: Vec<(String, String)>,
    /// Weight of a unit of each item, grams; only for the basis of weight.
    pub unit_grams: BTreeMap<String, i64>,
    /// Names of the expected costs that this cost replaces; empty: all expected costs of the receipts.
    #[serde(default)]
    pub replaces: Vec<String>,
}

/// Slices of a receipt, and invoices that wait for it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Receipt {
    /// Its slices.
    pub slices: Vec<String>,
    /// Invoices that wait for it, at most [`MAX_WAITING`].
    pub waiting: Vec<String>,
}

/// A line of an invoice.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InvoiceLine {
    /// Purchase order; empty: none, or an expense.
    pub purchase_order: String,
    /// Its line; 0: receipts named none.
    pub order_line: u32,
    /// Goods; none: an expense.
    pub stock_key: Option<StockKey>,
    /// Id of the purchase line, or of a supplier's goods that were sold; empty: an expense.
    pub purchase_line: String,
    /// Account of an expense; empty: goods.
    pub account: String,
    /// Units.
    pub quantity: i64,
    /// Amount without tax, minor units.
    pub net_minor: i64,
    /// Irrecoverable tax on it, minor units.
    pub tax_in_cost_minor: i64,
    /// A landed cost.
    #[serde(default)]
    pub landed: Option<Landed>,
    /// Whether a supplier credits goods that were sent back.
    #[serde(default)]
    pub claim: bool,
    /// Carriage on the invoice's goods.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub carriage: bool,
    /// A deposit on the purchase order.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub deposit: bool,
    /// Units that credit notes, posted or waiting, have taken off.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub credited: i64,
    /// Amount without tax that they have taken off, minor units.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub credited_minor: i64,
}

/// A tax on an invoice.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InvoiceTax {
    /// Jurisdiction that levies it.
    pub jurisdiction: String,
    /// Rate, parts per million.
    pub rate_ppm: u32,
    /// Taxable amount, minor units.
    pub taxable_minor: i64,
    /// Tax, minor units.
    pub tax_minor: i64,
    /// It is part of the lines' cost, and not recovered.
    pub irrecoverable: bool,
    /// Set if the buyer pays it to the authority: it is no part of the invoice's total.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub self_accounted: Option<crate::vat::SelfAccounted>,
}

/// State of an invoice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum InvoiceState {
    /// Not posted: see its blocks.
    Blocked,
    /// Posted, and to be paid.
    Payable,
    /// Paid in full.
    Paid,
    /// Rejected, never posted.
    Rejected,
}

/// A supplier's invoice.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invoice {
    /// Sequence number in the office's feed; lists are sorted by it.
    pub seq: u64,
    /// Id assigned by the office.
    pub invoice_id: String,
    /// Supplier.
    pub supplier: String,
    /// The supplier's invoice number.
    pub invoice_number: String,
    /// Legal entity that owes.
    pub entity: LegalEntity,
    /// Currency.
    pub currency: Currency,
    /// The supplier's invoice date.
    pub invoice_date: BusinessDate,
    /// To be paid by this day.
    pub due_date: BusinessDate,
    /// Day on which it is, or was, to be posted.
    pub posting_date: BusinessDate,
    /// Lines.
    pub lines: Vec<InvoiceLine>,
    /// Taxes.
    pub taxes: Vec<InvoiceTax>,
    /// Amount due to the supplier, minor units; negative: due from the supplier.
    pub total_minor: i64,
    /// A credit note: its lines and taxes are due from the supplier.
    #[serde(default)]
    pub credit: bool,
    /// State.
    pub state: InvoiceState,
    /// Reasons that block it now.
    pub blocks: Vec<Block>,
    /// Person who submitted it.
    pub received_by: String,
    /// Time of that action, milliseconds since 1970-01-01T00:00:00Z.
    pub received_time_ms: i64,
    /// Release or rejection, if there was one.
    pub decision: Option<Decision>,
    /// Number of the resulting journal entry; 0: none.
    pub entry_number: u64,
    /// The difference to the order's cost that was posted, minor units.
    pub difference_minor: i64,
    /// Paid so far, minor units.
    pub paid_minor: i64,
    /// In payments that wait for approval, minor units.
    pub reserved_minor: i64,
    /// The invoice that a credit note corrects; empty: none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub corrects: String,
    /// Credit notes that correct it, posted or waiting.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub credit_notes: Vec<String>,
    /// Part of `paid_minor` that was set off between an invoice and the credit notes that correct it.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub set_off_minor: i64,
    /// Part of `paid_minor` that deposits have settled. For a deposit: the part that invoices have used.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub deposit_minor: i64,
    /// For a deposit: the part of its VAT that is gone.
    #[serde(default, skip_serializing_if = "DepositTax::is_empty")]
    pub deposit_tax: DepositTax,
    /// Part of the total that it states as paid before, minor units.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub prepaid_minor: i64,
    /// Bank lines that paid that part: the number of each match, and its amount.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub prepayments: Vec<(u64, i64)>,
    /// The hold that keeps it from being paid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hold: Option<Decision>,
}

impl Invoice {
    /// Whether it has goods, and no more will come on any of their purchase orders.
    ///
    /// # Errors
    /// The errors of `read`, which reads the record of a purchase order.
    pub fn is_of_closed_orders<E>(
        &self,
        mut read: impl FnMut(&str) -> Result<Option<OrderedFrom>, E>,
    ) -> Result<bool, E> {
        let mut is_closed = false;
        for line in self.lines.iter().filter(|line| line.stock_key.is_some()) {
            is_closed = read(&line.purchase_order)?.is_some_and(|order| order.closed);
            if !is_closed {
                break;
            }
        }
        Ok(is_closed)
    }

    /// Settles a part of it; a negative part opens it again.
    pub(crate) fn settle(&mut self, minor: i64) {
        self.paid_minor += minor;
        self.state = if self.paid_minor == self.total_minor { InvoiceState::Paid } else { InvoiceState::Payable };
    }

    /// Whether it is a deposit, or the credit note of one.
    #[must_use]
    pub fn is_deposit(&self) -> bool {
        self.lines.iter().any(|line| line.deposit)
    }

    /// Whether a second person can release it. `is_closed`: no more goods will come on its purchase orders.
    #[must_use]
    pub fn is_releasable(&self, is_closed: bool) -> bool {
        let is_claimable = is_closed && !self.credit && self.lines.iter().all(|line| line.landed.is_none());
        self.state == InvoiceState::Blocked
            && self.blocks.iter().any(|block| is_claimable || block.reason != BlockReason::NotReceived)
    }

    /// Sign of its lines and taxes: 1, or -1 for a credit note.
    #[must_use]
    pub fn sign(&self) -> i64 {
        if self.credit { -1 } else { 1 }
    }

    /// Amount that is in no payment yet, minor units.
    #[must_use]
    pub fn open_minor(&self) -> i64 {
        match self.state {
            InvoiceState::Payable => self.total_minor - self.paid_minor - self.reserved_minor,
            InvoiceState::Blocked | InvoiceState::Paid | InvoiceState::Rejected => 0,
        }
    }
}

/// The fields of an invoice that duplicate detection compares.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SeenInvoice {
    /// Id assigned by the office.
    pub invoice_id: String,
    /// The supplier's number, as it is compared: letters and digits only, capitals, without leading zeros.
    pub number: String,
    /// The supplier's date.
    pub date: BusinessDate,
    /// Currency.
    pub currency: Currency,
    /// Total, minor units.
    pub total_minor: i64,
}

/// A supplier's last invoices, at most [`MAX_SEEN`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Supplier {
    /// Oldest first.
    pub seen: VecDeque<SeenInvoice>,
}

/// Invoices of a supplier that a new one is compared with.
pub const MAX_SEEN: usize = 200;

/// Record key of a purchase order line's record.
#[must_use]
pub fn purchase_line_key(
    entity: &LegalEntity,
    purchase_order: &str,
    line: u32,
    stock_key: &StockKey,
    currency: Currency,
) -> String {
    format!("purchase:{entity}:{currency}:{purchase_order}:{line}:{stock_key}")
}

/// Record key of a layer's slice.
#[must_use]
pub fn slice_key(cell: &CellKey, layer: u64) -> String {
    format!("slice:{}:{}:{layer}", cell.node, cell.stock_key)
}

/// Record key of a receipt's slices.
#[must_use]
pub fn receipt_slices_key(node: &str, receipt_id: &str) -> String {
    format!("receipt:{node}:{receipt_id}")
}

/// Pseudo receipt id for refurbished goods. Real receipt ids have no slash; a receipt with the same id takes precedence.
#[must_use]
pub fn refurbished_receipt(finish_id: &str) -> String {
    format!("refurbished/{finish_id}")
}

/// Record key of a supplier's invoice.
#[must_use]
pub fn invoice_key(invoice_id: &str) -> String {
    format!("invoice:{invoice_id}")
}

/// Record key of a supplier's record.
#[must_use]
pub fn supplier_key(supplier: &str) -> String {
    format!("supplier:{supplier}")
}

/// The supplier that a purchase order went to.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrderedFrom {
    /// Supplier; empty: the coordinator has not named it.
    pub supplier: String,
    /// Its site expects no more goods.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub closed: bool,
    /// Its posted invoices and deposits.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub invoices: Vec<String>,
}

/// Record key of a purchase order's supplier.
#[must_use]
pub fn ordered_from_key(purchase_order: &str) -> String {
    format!("ordered-from:{purchase_order}")
}

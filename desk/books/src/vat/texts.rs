//! Texts of VAT returns.

use kit::web::locale::Locale;
use stockmesh_proto::feed::v1::{VatScheme, VatSection};
use stockmesh_proto::finance::v1::VatReturn;

pub const VAT: &str = "VAT";
pub const RETURNS: &str = "VAT returns";
pub const RETURNS_LINE: &str =
    "Check a return, file it with your bridging software or the authority's site, and then mark it as filed.";
pub const NO_RETURNS: &str = "VAT returns need a company address in the UK or the EU. Enter it under Set-up.";
pub const ALL_RETURNS: &str = "All returns";
pub const RETURN: &str = "Return";
pub const ENTITY: &str = "Legal entity";
pub const STATUS: &str = "Status";
pub const DUE: &str = "Due";
pub const TO_PAY: &str = "To pay";
pub const TO_RECLAIM: &str = "To reclaim";
pub const NET_VAT: &str = "Net VAT";
pub const ESTIMATE: &str = "estimate";

pub const RUNNING: &str = "Running";
pub const TO_FILE: &str = "To file";
pub const OVERDUE: &str = "Overdue";
pub const UNPAID: &str = "Filed, to pay";
pub const UNREFUNDED: &str = "Filed, refund due";
pub const SETTLED: &str = "Filed and settled";

pub const BOXES: &str = "The nine boxes";
pub const BOX: &str = "Box";
pub const DESCRIPTION: &str = "Description";
pub const AMOUNT: &str = "Amount";
pub const BY_RATE: &str = "Figures by rate";
pub const NET: &str = "Net value";
pub const NOTHING: &str = "Nothing is posted for these months.";
pub const BASIS: &str =
    "Sales count when they ship or are paid, whichever is first, less returns. Bills count when they are posted.";
pub const FILING: &str = "Filing";
pub const MARK: &str = "Mark as filed";
pub const MARK_NOTE: &str =
    "This sends nothing to the authority. It freezes the figures, and books the amount for a bank line to settle.";
pub const FILED: &str = "The return is marked as filed";
pub const FILED_BY: &str = "Marked as filed by";
pub const FILED_ON: &str = "On";
pub const OPEN: &str = "Not settled yet";
pub const SETTLE_NOTE: &str = "Import the bank statement: Bank proposes this return for the line that pays it.";
pub const WITHDRAW: &str = "Mark as not filed";
pub const WITHDRAW_REASON: &str = "Marked as filed by mistake? Say why";
pub const WITHDRAWN: &str = "The return is open again";
pub const REVIEW_BILLS: &str = "Review bills";
pub const LATE: &str = "From a filed period";
pub const ENTRIES: &str = "Entries";
pub const ENTRY: &str = "Entry";
pub const DATE: &str = "Date";
pub const FIGURE: &str = "Figure";
pub const EARLIER_RELEASE: &str = "This month's entries from before VAT returns were kept";
pub const NO_ENTRIES: &str = "No entry is in this figure";
pub const BACK: &str = "Back to the return";

pub const PERIODS: &str = "Financial year and VAT periods";
pub const PERIODS_NOTE: &str = "No posting changes, and filed returns keep their months.";
pub const YEAR_START: &str = "The financial year begins in";
pub const VAT_PERIODS: &str = "VAT returns cover";
/// Months of a return, and a month in which one begins.
pub const VAT_PERIOD_CHOICES: &[(&str, &str)] = &[
    ("3 1", "Quarters that end in March, June, September and December"),
    ("3 2", "Quarters that end in January, April, July and October"),
    ("3 3", "Quarters that end in February, May, August and November"),
    ("1 1", "Each month"),
];
pub const SAVE: &str = "Save";
pub const SAVED: &str = "The periods are saved";
pub const NO_ENTITY: &str = "The books have no legal entity yet. Add a site under Set-up first.";

pub use crate::reports::rate_link::ENTER_RATE;
pub const CURRENCY: &str = "Currency";
pub const RATE: &str = "Rate";
pub const SOURCE: &str = "Published by";
pub const SOURCE_HINT: &str = "Such as ECB or HMRC.";
pub const RATE_NOTE: &str = "A day's rate can't be changed afterwards.";
pub const RATE_SAVED: &str = "The exchange rate is saved";

/// As HMRC's form words them, shortened.
pub const BOX_NAMES: [&str; 9] = [
    "VAT due on sales and other outputs",
    "VAT due on acquisitions in Northern Ireland from the EU",
    "Total VAT due",
    "VAT reclaimed on purchases and other inputs",
    "Net VAT",
    "Total value of sales and other outputs, excluding VAT",
    "Total value of purchases and other inputs, excluding VAT",
    "Goods supplied from Northern Ireland to the EU, excluding VAT",
    "Goods acquired in Northern Ireland from the EU, excluding VAT",
];

kit::texts! {
    late(entries: u32, amount: &str) = "{entries} {} posted to a period that was filed already. This return takes {} in, with {amount} of VAT.",
        if entries == 1 { "entry was" } else { "entries were" }, if entries == 1 { "it" } else { "them" };
    untaxed(amount: &str) = "Sales of {amount} state no tax. VAT may be due on them. For a business abroad, add its VAT number to its billing details.";
    not_yet(why: &str) = "It can't be marked as filed: {why}.";
    rate_against(base: &str) = "The units of a currency that 1 {base} buys. Enter your own currency, and any other but {base}.";
    due_on(day: &str) = "Due on {day}.";
    box_total(number: u32, name: &str, amount: &str) = "Box {number}, {name}: {amount}";
    row_total(name: &str, net: &str, vat: &str) = "{name}: {net} net, and {vat} of VAT";
    blocked(bills: usize) = "{bills} {} blocked, and not in this return.", if bills == 1 { "bill is" } else { "bills are" };
    correction_of(month: &str) = "quarter to {month}";
    between(from: &str, to: &str) = "{from} to {to}";
}

pub fn title(locale: &Locale, head: &VatReturn) -> String {
    let scheme = if head.scheme() == VatScheme::Oss { "OSS return" } else { "VAT return" };
    let [from, to] = [&head.from_period, &head.to_period].map(|month| locale.month(month));
    format!("{scheme}, {}", if from == to { to } else { between(&from, &to) })
}

pub fn section(section: VatSection) -> &'static str {
    match section {
        VatSection::Unspecified => "Other",
        VatSection::Sales => "Sales",
        VatSection::ExemptSales => "Exempt sales",
        VatSection::BusinessSales => "Sales to businesses in the EU",
        VatSection::Exports => "Exports",
        VatSection::SalesTaxedAbroad => "Sales taxed abroad, paid elsewhere",
        VatSection::DistanceSales => "Sales from Northern Ireland to consumers in the EU, paid elsewhere",
        VatSection::MarketplaceSales => "Sales whose tax a marketplace remits",
        VatSection::UntaxedSales => "Sales that state no tax",
        VatSection::ReverseCharge => "Reverse charge, due and reclaimed",
        VatSection::Acquisitions => "Acquisitions from the EU, due and reclaimed",
        VatSection::Imports => "Postponed import VAT, due and reclaimed",
        VatSection::ImportVatPaid => "Import VAT paid to customs",
        VatSection::Purchases => "Purchases",
        VatSection::UntaxedPurchases => "Purchases without VAT",
        VatSection::PurchasesTaxedAbroad => "Purchases taxed abroad, not reclaimed here",
        VatSection::OutputAdjustments => "VAT due on recovered bad debts, or by journal",
        VatSection::InputAdjustments => "VAT reclaimed on bad debts, or by journal",
        VatSection::OssSales => "Sales to consumers",
        VatSection::OssCorrections => "Corrections",
    }
}

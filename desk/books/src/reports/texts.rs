//! The words of the reports.

use kit::web::locale::{Locale, percent};
use kit::web::{Period, country_name};
use stockmesh_desk_core::sales::Books;
use stockmesh_proto::finance::v1::{StatementLineKind, TaxTreatment};
use stockmesh_types::money::rate_percent;

use super::months::month;
use super::{statements, stock_value, tax};

pub const SALES: &str = "Sales";
pub const BY_DAY: &str = "By day";
pub const BY_CHANNEL: &str = "By channel";
pub const BY_SITE: &str = "By site";
pub const BY_PRODUCT: &str = "Best sellers";
pub const BY_ITEM: &str = "By variant";
pub const PRODUCT: &str = "Product";
pub const GROUPING: &str = "Group sales";
pub const BAD_DIMENSION: &str = "Sales are listed by day, channel, site, product or variant";
pub const DAY: &str = "Day";
pub const CHANNEL: &str = "Channel";
pub const SITE: &str = "Site";
pub const ITEM: &str = "Item";
pub const SKU: &str = "SKU";
pub const NO_SITE: &str = "No site";
pub const NO_ITEM: &str = "No item";
pub const NO_ITEM_NOTE: &str = "Delivery, other charges and journals";
pub const ORDERS: &str = "Orders";
pub const UNITS: &str = "Units";
pub const RETURNED: &str = "Units returned";
pub const RETURNS: &str = "Returns";
pub const NET_SALES: &str = "Net sales";
pub const COST: &str = "Cost";
pub const MARGIN: &str = "Margin";
pub const MARGIN_SHARE: &str = "Margin %";
pub const GROSS_MARGIN: &str = "Gross margin";
pub const AVERAGE: &str = "Average order value";
pub const BOOKED_SALES: &str = "Net in the books";
pub const LAST_YEAR: &str = "Last year";
pub const CHANGE: &str = "Change";
pub const NOT_KNOWN: &str = "–";
pub const NO_COMPARISON: &str = "No comparison";
pub const NET_BASIS: &str = "Per day, after discounts and refunds, excl. tax";
pub const MARGIN_BASIS: &str = "Per day, as a share of net sales";
pub const ORDERS_BASIS: &str = "Per day, shipped or sold at a till";
pub const SALES_BASIS: &str =
    "Amounts exclude tax. An order counts on the day that it first ships. Cost includes stock losses.";
pub const MARGIN_OPENS: &str = "Each margin opens its journal entries.";
pub const FEES: &str = "Marketplace fees";
pub const AFTER_FEES: &str = "Margin after fees";
pub const FEES_BASIS: &str = "Fees come with each settlement, so the latest sales have none yet.";
pub const LAST_YEAR_IMPORTED: &str = "Last year includes imported history.";
pub const UPDATED: &str = "Updated";
pub const SALES_BEHIND: &str = "The books can't be reached, so the latest sales may be missing.";
pub const NO_SALES: &str = "Nothing was sold in these days. Orders appear here when they ship.";
pub const SHOW_YEAR: &str = "Show a year";

pub const REPORTS: &str = "Financial reports";
pub const REPORTS_LINE: &str = "Straight from the books. Figures open the entries behind them.";
pub const INCOME_STATEMENT: &str = "Income statement";
pub const BALANCE_SHEET: &str = "Balance sheet";
pub const LINE: &str = "Line";
pub const AMOUNT: &str = "Amount";
pub const CONSOLIDATED: &str = "Consolidated";
pub const BY_ENTITY: &str = "By company";
pub const NOTHING_POSTED: &str = "The books have nothing for these months.";
pub const FIRST_MONTH: &str = "First month";
pub const LAST_MONTH: &str = "Last month to include";
pub const END_OF_MONTH: &str = "At the end of";
pub const SHOW: &str = "Show";
pub const BAD_MONTHS: &str = "Choose months such as 2026-01, the earlier one first, and at most ten years";

pub const TAX_REPORT: &str = "Tax report";
pub const JURISDICTION: &str = "Country or state";
pub const TAX_RATE: &str = "Tax rate";
pub const BY_JURISDICTION: &str = "Owed by country or state";
pub const BY_RATE: &str = "By rate";
pub const SALES_TAX: &str = "Tax on sales";
pub const PREPAYMENTS_TAX: &str = "Tax on prepayments";
pub const PURCHASES: &str = "Purchases";
pub const OUTPUT_TAX: &str = "Tax charged";
pub const INPUT_TAX: &str = "Tax to reclaim";
pub const TAX_OWED: &str = "Owed for the period";
pub const TAX_ADJUSTMENTS: &str = "Payments and other postings";
pub const NO_TAX: &str = "These months have no sales or purchases.";
pub const TAX_BASIS: &str =
    "Net sales are after returns. The entries behind them leave out items with more than one tax.";

pub const STOCK_VALUE: &str = "Stock value and age";
pub const VALUE: &str = "Value";
pub const VALUE_BY_AGE: &str = "Value by days at the site";
pub const AGE_NOT_KNOWN: &str = "Not known";
pub const OTHER_ITEMS: &str = "All other items";
pub const OTHER_ITEMS_NOTE: &str = "Filter by SKU to see one of them";
pub const NO_STOCK: &str = "The books have no stock on hand here.";

pub const JOURNAL: &str = "Journal";
pub const ENTRY: &str = "Entry";
pub const DATE: &str = "Date";
pub const ENTITY: &str = "Company";
pub const CURRENCY: &str = "Currency";
pub const DESCRIPTION: &str = "Description";
pub const ACCOUNT: &str = "Account";
pub const ORDER: &str = "Order";
pub const UNTIL: &str = "Up to";
pub const POSTINGS: &str = "Lines";
pub const OF_MARGIN: &str = "of the gross margin";
pub const OF_ACCOUNT: &str = "without sub-accounts";
pub const DEBIT: &str = "Debit";
pub const CREDIT: &str = "Credit";
pub const NET_DEBIT: &str = "Debit less credit";
pub const NET_CREDIT: &str = "Credit less debit";
pub const NO_ENTRIES: &str = "No entries yet. Deliveries, sales and refunds are entered automatically.";
pub const WHOLE_ENTRIES: &str = "Entries of the books, the latest first.";
pub const MATCHING_POSTINGS: &str = "The latest first. Amounts count only the lines that match the filters.";
pub const NO_TOTAL: &str =
    "Amounts count only the lines that match the filters. There are too many to add up here; the export has them all.";
pub const NOT_ALL_SEARCHED: &str = "None of the entries searched so far matches.";
pub const SEARCH_FURTHER: &str = "Search further";
pub const TASKS: &str = "Bookkeeping";
pub const NEW_JOURNAL: &str = "New journal";
pub const MANUAL_JOURNALS: &str = "Manual journals";
pub const SUSPENSE: &str = "Suspense";
pub const PAYOUTS: &str = "Payout differences";
pub const ALL_ENTRIES: &str = "All entries";
pub const NO_SUCH_ENTRY: &str = "The journal has no such entry";
pub const DETAILS: &str = "Details";
pub const POSTED: &str = "Date in the books";
pub const HAPPENED: &str = "Date it happened";

pub const MONTH_PRESETS: [&str; 6] =
    ["This month", "Last month", "This quarter", "Last quarter", "This year", "Last year"];

/// The address, name and summary of a report.
type Report = (&'static str, &'static str, &'static str);

pub const INDEX: [(&str, [Report; 3]); 3] = [
    (
        "Statements",
        [
            (statements::INCOME, INCOME_STATEMENT, "Sales, costs and profit"),
            (statements::BALANCE, BALANCE_SHEET, "Assets, liabilities and equity at a month's end"),
            (tax::ADDRESS, TAX_REPORT, "Tax owed, by country and rate"),
        ],
    ),
    (
        "Margin",
        [
            ("/sales?by=channel", "Margin by channel", "Web shop, stores and others"),
            ("/sales?by=product&sort=-margin", "Margin by product", "The products that earn most"),
            ("/sales?by=site", "Margin by site", "By the site that sold or shipped"),
        ],
    ),
    (
        "Stock and debts",
        [
            (stock_value::ADDRESS, STOCK_VALUE, "At cost, by site and item"),
            ("/receivables", "Receivables by age", "Owed to you, by customer"),
            ("/payables", "Payables by age", "Owed by you, by supplier"),
        ],
    ),
];

pub fn books(books: &Books) -> String {
    match (books.entity.as_str(), books.currency.as_str()) {
        ("", _) => "All companies".to_owned(),
        (entity, "") => crate::bookkeeping::entity_name(entity).to_owned(),
        (entity, currency) => format!("{}, in {currency}", crate::bookkeeping::entity_name(entity)),
    }
}

pub fn sales_period(days: &str, ends_today: bool, has_last_year: bool) -> String {
    let so_far = if ends_today { " so far" } else { "" };
    format!("{days}{so_far}{}.", if has_last_year { ", against the same weekdays last year" } else { "" })
}

pub fn last_year_begins(day: &str) -> String {
    format!("Last year's sales only begin on {day}.")
}

pub fn sales_loading(read: u64, total: u64) -> String {
    let progress = if read < total { format!(" ({}% done)", read * 100 / total) } else { String::new() };
    format!("Earlier sales are still being added up{progress}, so these figures are incomplete.")
}

pub fn sources(booked: &str, imported: &str) -> String {
    format!("Net sales are {booked} in the books and {imported} of imported history.")
}

/// A change from nothing, or from a loss, has no percentage.
pub fn change(now: i64, before: i64) -> String {
    format!("{}{}", if before > 0 && now > before { "+" } else { "" }, percent(now - before, before.max(0)))
}

pub fn months(locale: &Locale, period: Period) -> String {
    let [first, last] = [period.first, period.last].map(|day| locale.month(&month(day)));
    if first == last { last } else { format!("{first} to {last}") }
}

pub fn as_of(month: &str) -> String {
    format!("At the end of {month}")
}

pub fn line_kind(kind: StatementLineKind) -> &'static str {
    match kind {
        StatementLineKind::Unspecified | StatementLineKind::Account => "account",
        StatementLineKind::Section => "section",
        StatementLineKind::Total => "total",
    }
}

pub fn out_of_balance(amount: &str) -> String {
    format!("Assets differ from liabilities and equity by {amount}.")
}

pub fn jurisdiction(code: &str) -> &str {
    if code.is_empty() { "Not stated" } else { country_name(code).unwrap_or(code) }
}

/// A tax rate with all its digits: `8.875%`.
pub fn rate(ppm: u32) -> String {
    format!("{}%", rate_percent(ppm))
}

pub fn treatment(treatment: TaxTreatment, ppm: u32) -> String {
    match treatment {
        TaxTreatment::Unspecified | TaxTreatment::Taxed => rate(ppm),
        TaxTreatment::Marketplace => format!("{}, paid by a marketplace", rate(ppm)),
        TaxTreatment::Exempt => "Exempt".to_owned(),
        TaxTreatment::NotStated => "No tax stated".to_owned(),
        TaxTreatment::ZeroRated => "Zero-rated".to_owned(),
        TaxTreatment::SentAbroad => "Zero-rated, sent abroad".to_owned(),
        TaxTreatment::DueOnPurchases => format!("{}, due on our own purchases", rate(ppm)),
        TaxTreatment::Adjusted => "Import VAT paid, bad debts and journals".to_owned(),
    }
}

pub fn tax_differs(jurisdiction: &str, amount: &str) -> String {
    format!("The tax accounts for {} differ from this report by {amount}.", self::jurisdiction(jurisdiction))
}

pub fn stock_of_all(total: &str) -> String {
    format!("{total} on hand now, at cost. Open a site for its items and their age.")
}

pub fn stock_at(total: &str, site: &str) -> String {
    format!("{total} on hand now at {site}, at cost.")
}

pub fn age(from_days: i64, to_days: i64) -> String {
    if to_days < 0 { format!("{from_days} days or more") } else { format!("{from_days} to {to_days} days") }
}

pub fn entry(number: u64) -> String {
    format!("Entry {number}")
}

pub fn posted_late(day: &str) -> String {
    format!("This entry belongs to {day}, whose month was already closed.")
}

pub const FINANCIAL_YEAR: &str = "Financial year";
pub const RETAIL_CALENDAR: &str = "Retail calendar";
pub const RETAIL_PERIOD: &str = "Period";
pub const RETAIL_DAYS: &str = "Days";
pub const EARLIER_YEAR: &str = "Year before";
pub const LATER_YEAR: &str = "Year after";
pub const CALENDAR_RULES: &str = "Calendar rules";
pub const CALENDAR_NOTE: &str = "The books keep calendar months. Last year is the same weekdays 52 weeks earlier.";
pub const CALENDAR_SAVED: &str = "The retail calendar is saved";
pub const SAVE_CALENDAR: &str = "Save calendar";
pub const NO_SUCH_YEAR: &str = "Choose a year from 1990 to 2200";
pub const PATTERN: &str = "Weeks of a quarter";
pub const PATTERNS: &[(&str, &str)] = &[("3", "4-4-5"), ("2", "4-5-4"), ("1", "5-4-4")];
pub const LAST_WEEKDAY: &str = "A week ends on";
pub const WEEKDAYS: &[(&str, &str)] = &[
    ("1", "Monday"),
    ("2", "Tuesday"),
    ("3", "Wednesday"),
    ("4", "Thursday"),
    ("5", "Friday"),
    ("6", "Saturday"),
    ("7", "Sunday"),
];
pub const YEAR_END_MONTH: &str = "The year ends in";
pub const MONTHS: &[(&str, &str)] = &[
    ("1", "January"),
    ("2", "February"),
    ("3", "March"),
    ("4", "April"),
    ("5", "May"),
    ("6", "June"),
    ("7", "July"),
    ("8", "August"),
    ("9", "September"),
    ("10", "October"),
    ("11", "November"),
    ("12", "December"),
];
pub const YEAR_END_RULE: &str = "On that weekday";
pub const YEAR_END_RULES: &[(&str, &str)] = &[("1", "Nearest to the month's end"), ("0", "Last in the month")];
pub const LEAP_PERIOD: &str = "Period that takes week 53";

kit::texts! {
    retail_period(number: usize) = "Period {number}";
    retail_week(number: i64) = "Week {number}";
    retail_year(days: &str, weeks: i64) = "{days}: {weeks} weeks.";
}

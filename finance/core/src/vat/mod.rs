//! VAT returns: their sections and rows, their periods, and the UK's nine boxes. [`sorting`] puts each line of the tax ledger into its row.
//!
//! Must not know: where the lines and the filed returns are kept.

pub mod boxes;
pub mod input_tax;
pub mod sorting;

use serde::{Deserialize, Serialize};
use stockmesh_proto::feed::v1::{VatRow, VatScheme, VatSection};
pub use stockmesh_proto::tax_rates::is_in_eu;
use stockmesh_proto::tax_rates::is_in_northern_ireland;
use stockmesh_types::{BusinessDate, Reason, Reject};

use crate::accounts::VAT_DUE;
use crate::period::Period;
use crate::records::FiledReturn;

/// Code of Northern Ireland, whose goods stay in the EU's VAT area.
pub const NORTHERN_IRELAND: &str = "XI";

/// The country of an address, or [`NORTHERN_IRELAND`].
#[must_use]
pub fn territory<'a>(country: &'a str, postal_code: &str) -> &'a str {
    if is_in_northern_ireland(country, postal_code) { NORTHERN_IRELAND } else { country }
}

/// Kind of a return.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Scheme {
    /// To the entity's own country.
    Domestic,
    /// The EU's One Stop Shop.
    Oss,
}

impl Scheme {
    /// The returns that an entity in a country has.
    #[must_use]
    pub fn all_of(country: &str) -> &'static [Self] {
        match country {
            "GB" => &[Self::Domestic],
            _ if is_in_eu(country) => &[Self::Domestic, Self::Oss],
            _ => &[],
        }
    }

    pub(crate) fn prefix(self) -> &'static str {
        if self == Self::Oss { "OSS-" } else { "VAT-" }
    }

    /// Id of the return that ends with a month.
    #[must_use]
    pub fn id(self, to: Period) -> String {
        format!("{}{to}", self.prefix())
    }

    /// Reads an id.
    ///
    /// # Errors
    /// [`Reason::InvalidValue`].
    pub fn of_id(id: &str) -> Result<(Self, Period), Reject> {
        let read = |scheme: Self| Some((scheme, Period::parse(id.strip_prefix(scheme.prefix())?).ok()?));
        read(Self::Domestic).or_else(|| read(Self::Oss)).ok_or_else(|| {
            Reject::new(Reason::InvalidValue, "a return is named like VAT-2026-03 or OSS-2026-03").field("return_id")
        })
    }

    /// The usual last day to file and pay a return that ends with a month; `None`: it is not known here.
    #[must_use]
    pub fn due_date(self, country: &str, to: Period) -> Option<BusinessDate> {
        let (month, days) = match (self, country) {
            (Self::Oss, _) => (to.next(), 0),
            (_, "GB") => (to.next(), 7),
            (_, "DE") => (to, 10),
            _ => return None,
        };
        Some(month.last_day().plus_days(days))
    }
}

impl From<VatScheme> for Scheme {
    fn from(scheme: VatScheme) -> Self {
        if scheme == VatScheme::Oss { Self::Oss } else { Self::Domestic }
    }
}

impl From<Scheme> for VatScheme {
    fn from(scheme: Scheme) -> Self {
        if scheme == Scheme::Oss { Self::Oss } else { Self::Unspecified }
    }
}

/// The reason why a return of these months can't be filed today, after the last filed one.
#[must_use]
pub fn obstacle(last: Option<&FiledReturn>, (from, to): (Period, Period), today: BusinessDate) -> Option<String> {
    match last {
        Some(last) if last.to >= from => Some("these months are filed already".to_owned()),
        Some(last) if last.to.next() < from => Some("the return before this one is not filed yet".to_owned()),
        _ => (today <= to.last_day()).then(|| "its last month is not over yet".to_owned()),
    }
}

/// Rule of the entry for import VAT that a courier or an agent paid to customs, and bills.
pub(crate) const IMPORT_VAT_PAID: &str = "invoice.import-vat-paid/1";

/// Accounts whose amounts are no purchases: opening balances, wages, loans and taxes (VAT Notice 700/12, box 7).
pub(crate) const NO_PURCHASES: [&str; 10] = [
    "Equity:",
    "Expenses:Salaries",
    "Expenses:IncomeTax",
    "Expenses:TaxAssessed",
    "Liabilities:Payroll",
    "Liabilities:Loans",
    "Liabilities:IncomeTax",
    "Liabilities:TaxPayable",
    "Liabilities:VatDue",
    "Assets:InputTax",
];

/// Whether money that goes to an account without a bill buys something.
pub(crate) fn is_purchase(account: &str) -> bool {
    let is_bought =
        ["Expenses:", "Assets:FixedAssets", "Assets:Prepayments"].iter().any(|name| account.starts_with(name));
    is_bought && account != "Expenses:Interest" && !NO_PURCHASES.iter().any(|name| account.starts_with(name))
}

/// Whether a manual entry with these accounts books income, an expense or a fixed asset. Payments of tax and opening balances do not.
#[must_use]
pub fn is_trade(accounts: &[impl AsRef<str>]) -> bool {
    let has = |roots: &[&str]| accounts.iter().any(|name| roots.iter().any(|root| name.as_ref().starts_with(root)));
    has(&["Income:", "Expenses:", "Assets:FixedAssets"]) && !has(&["Equity:", VAT_DUE])
}

/// A tax on a purchase that the buyer both owes and reclaims.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SelfAccounted {
    /// Reverse charge.
    ReverseCharge,
    /// Goods from another member state.
    Acquisition,
    /// Postponed import VAT.
    Import,
}

impl SelfAccounted {
    pub(crate) fn rule(self) -> &'static str {
        match self {
            Self::ReverseCharge => "invoice.reverse-charge/1",
            Self::Acquisition => "invoice.acquisition/1",
            Self::Import => "invoice.import-vat/1",
        }
    }

    pub(crate) fn title(self) -> &'static str {
        match self {
            Self::ReverseCharge => "Reverse charge",
            Self::Acquisition => "Acquisition VAT",
            Self::Import => "Postponed import VAT",
        }
    }
}

/// A row without its amounts. Fields that its section does not use are empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(default)]
pub struct RowKey {
    /// Number of its [`VatSection`].
    pub section: i32,
    /// Last month of the quarter that it corrects.
    pub corrected: Option<Period>,
    /// Country of dispatch.
    pub dispatch: String,
    /// Jurisdiction, or the destination of untaxed goods.
    pub country: String,
    /// Parts per million.
    pub rate_ppm: u32,
    /// The customer's VAT number.
    pub vat_id: String,
    /// Customer, as orders name them.
    pub customer: String,
}

/// A figure of a return, minor units.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Row {
    /// Its section, country and rate.
    pub key: RowKey,
    /// Value without tax.
    pub base_minor: i64,
    /// Tax.
    pub tax_minor: i64,
}

impl RowKey {
    /// Its section.
    #[must_use]
    pub fn section(&self) -> VatSection {
        VatSection::try_from(self.section).unwrap_or_default()
    }

    /// Whether the return pays its tax, and whether it reclaims it.
    #[must_use]
    pub fn sides(&self) -> (bool, bool) {
        use VatSection as S;
        match self.section() {
            S::Sales | S::OutputAdjustments | S::OssSales | S::OssCorrections => (true, false),
            S::ReverseCharge | S::Acquisitions | S::Imports => (true, true),
            S::Purchases | S::ImportVatPaid | S::InputAdjustments => (false, true),
            S::Unspecified
            | S::ExemptSales
            | S::BusinessSales
            | S::Exports
            | S::SalesTaxedAbroad
            | S::DistanceSales
            | S::MarketplaceSales
            | S::UntaxedSales
            | S::UntaxedPurchases
            | S::PurchasesTaxedAbroad => (false, false),
        }
    }
}

impl Row {
    /// Its part of the amount to pay.
    #[must_use]
    pub fn owed_minor(&self) -> i64 {
        let (pays, reclaims) = self.key.sides();
        (i64::from(pays) - i64::from(reclaims)) * self.tax_minor
    }
}

impl From<Row> for VatRow {
    fn from(Row { key, base_minor, tax_minor }: Row) -> Self {
        let RowKey { section, corrected, dispatch, country, rate_ppm, vat_id, customer } = key;
        Self {
            section,
            country_code: country,
            rate_ppm,
            dispatch_country_code: dispatch,
            corrected_period: corrected.map(String::from).unwrap_or_default(),
            customer,
            vat_id,
            base_minor,
            tax_minor,
        }
    }
}

impl TryFrom<&VatRow> for Row {
    type Error = Reject;

    fn try_from(row: &VatRow) -> Result<Self, Reject> {
        let corrected = (!row.corrected_period.is_empty()).then(|| Period::parse(&row.corrected_period)).transpose()?;
        let VatRow {
            section, country_code: country, rate_ppm, dispatch_country_code: dispatch, customer, vat_id, ..
        } = row.clone();
        let key = RowKey { section, corrected, dispatch, country, rate_ppm, vat_id, customer };
        Ok(Self { key, base_minor: row.base_minor, tax_minor: row.tax_minor })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::FiscalCalendar;

    fn month(text: &str) -> Period {
        Period::parse(text).unwrap()
    }

    #[test]
    fn years_and_quarters_begin_in_their_own_months_and_the_oss_keeps_to_the_calendar() {
        let calendar = FiscalCalendar { year_first_month: 10, vat_months: 3, vat_first_month: 2 };
        assert_eq!(
            ["2026-09", "2026-10"].map(|text| calendar.year_start(month(text))),
            ["2025-10", "2026-10"].map(month)
        );
        assert_eq!(calendar.vat_span(Scheme::Domestic, month("2027-01")), (month("2026-11"), month("2027-01")));
        assert_eq!(calendar.vat_span(Scheme::Oss, month("2027-01")), (month("2027-01"), month("2027-03")));
        let monthly = FiscalCalendar { vat_months: 1, ..calendar };
        assert_eq!(monthly.vat_span(Scheme::Domestic, month("2027-01")), (month("2027-01"), month("2027-01")));
    }

    #[test]
    fn returns_are_due_as_their_authority_says() {
        let due = |scheme: Scheme, country| scheme.due_date(country, month("2026-12")).map(|day| day.to_string());
        assert_eq!(due(Scheme::Domestic, "GB").as_deref(), Some("2027-02-07"));
        assert_eq!(due(Scheme::Domestic, "DE").as_deref(), Some("2027-01-10"));
        assert_eq!(due(Scheme::Oss, "DE").as_deref(), Some("2027-01-31"));
        assert_eq!(due(Scheme::Domestic, "FR"), None);
    }
}

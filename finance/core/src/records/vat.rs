//! Filed VAT returns, and the calendars of legal entities.

use serde::{Deserialize, Serialize};
use stockmesh_types::{BusinessDate, Currency, LegalEntity};

use crate::accounts::VAT_DUE;
use crate::period::Period;
use crate::vat::{Row, Scheme};

/// The financial year and the VAT periods of a legal entity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FiscalCalendar {
    /// First month of the financial year, 1 to 12.
    pub year_first_month: u32,
    /// Months of a VAT return: 1 or 3.
    pub vat_months: u32,
    /// A month in which a VAT quarter begins, 1 to 12.
    pub vat_first_month: u32,
}

impl Default for FiscalCalendar {
    fn default() -> Self {
        Self { year_first_month: 1, vat_months: 3, vat_first_month: 1 }
    }
}

impl FiscalCalendar {
    /// First month of the financial year that has a period.
    #[must_use]
    pub fn year_start(&self, period: Period) -> Period {
        period.span_start(12, self.year_first_month)
    }

    /// First and last month of the return that has a period.
    #[must_use]
    pub fn vat_span(&self, scheme: Scheme, period: Period) -> (Period, Period) {
        let (months, first) = if scheme == Scheme::Oss { (3, 1) } else { (self.vat_months, self.vat_first_month) };
        let from = period.span_start(months, first);
        (from, from.plus(i64::from(months) - 1))
    }
}

/// Tax that a return takes off the accounts of one jurisdiction and currency. Minor units.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SettledTax {
    /// Jurisdiction.
    pub jurisdiction: String,
    /// Currency.
    pub currency: Currency,
    /// Output tax.
    pub output_minor: i64,
    /// Input tax.
    pub input_minor: i64,
    /// Output less input tax, in the return's currency.
    pub worth_minor: i64,
}

/// A VAT return as it was filed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FiledReturn {
    /// Legal entity.
    pub entity: LegalEntity,
    /// Scheme.
    pub scheme: Scheme,
    /// First month.
    pub from: Period,
    /// Last month.
    pub to: Period,
    /// Last journal entry that it covers.
    pub ledger_number: u64,
    /// The entity's country.
    pub country: String,
    /// Currency of its figures.
    pub currency: Currency,
    /// Figures.
    pub rows: Vec<Row>,
    /// Its tax, as the accounts had it.
    pub settled: Vec<SettledTax>,
    /// Person who marked it as filed.
    pub filed_by: String,
    /// Day of that.
    pub filed_on: BusinessDate,
    /// The mark was taken back: the return counts as not filed.
    pub is_withdrawn: bool,
}

impl FiledReturn {
    /// Its id: `VAT-2026-03`.
    #[must_use]
    pub fn id(&self) -> String {
        self.scheme.id(self.to)
    }

    /// Account of its debt.
    #[must_use]
    pub fn account(&self) -> String {
        format!("{VAT_DUE}:{}", self.id())
    }

    /// Amount to pay, minor units; negative: the authority pays.
    #[must_use]
    pub fn owed_minor(&self) -> i64 {
        self.settled.iter().map(|tax| tax.worth_minor).sum()
    }
}

/// Record key of a VAT return. The keys of one entity and scheme sort by month.
#[must_use]
pub fn vat_return_key(entity: &str, return_id: &str) -> String {
    format!("vat-return:{entity}:{return_id}")
}

/// Record key of an entity's calendar.
#[must_use]
pub fn fiscal_calendar_key(entity: &str) -> String {
    format!("fiscal-calendar:{entity}")
}

//! Typed cells of a row. An unreadable cell is recorded with its line and column, and reading continues, so that all faults of a file are reported at
//! once.

use std::cell::RefCell;

use rust_decimal::Decimal;
use stockmesh_types::{BusinessDate, Country, Currency};

use crate::date;
use crate::fault::Fault;
use crate::marked::from_csv;
use crate::number::{self, Typed};
use crate::table::Table;
use crate::typed::{self, Measure, shown};
use crate::workbook::NOT_COMPUTED;

/// Digits that a workbook keeps of a number.
const KEPT_DIGITS: usize = 15;

/// Texts that spreadsheets write where a formula failed.
const ERRORS: [&str; 10] =
    ["#N/A", "#REF!", "#VALUE!", "#DIV/0!", "#NAME?", "#NULL!", "#NUM!", "#SPILL!", "#CALC!", NOT_COMPUTED];

/// A row of a table.
#[derive(Clone, Copy, Debug)]
pub struct Row<'a> {
    pub(crate) table: &'a Table,
    pub(crate) row: usize,
    pub(crate) faults: &'a RefCell<Vec<Fault>>,
}

/// Unwraps `="00451"`, which some programs write to keep spreadsheets from reading a text as a number.
fn unwrapped(text: &str) -> &str {
    let inner = text.strip_prefix("=\"").and_then(|rest| rest.strip_suffix('"'));
    inner.filter(|inner| !inner.contains('"')).unwrap_or(text)
}

impl Row<'_> {
    /// Line of the file, or row of the sheet.
    #[must_use]
    pub fn line(&self) -> u64 {
        self.table.grid().line(self.row)
    }

    /// Notes that a cell is wrong.
    pub fn wrong(&self, column: &str, message: impl Into<String>) {
        let fault = Fault { column: self.table.named(column), ..Fault::line(self.line(), message) };
        self.faults.borrow_mut().push(fault);
    }

    /// The cell's text; empty if the file lacks the column. A spreadsheet error value is a fault.
    fn cell(&self, column: &str) -> &str {
        let Some(at) = self.table.place(column) else { return "" };
        let text = unwrapped(self.table.grid().cell(self.row, at));
        if !text.starts_with('#') || !ERRORS.contains(&text) {
            return text;
        }
        if text == NOT_COMPUTED {
            self.wrong(column, "its formula has no result yet: open the file in a spreadsheet, and save it");
        } else {
            self.wrong(column, format!("{text} is an error of the spreadsheet"));
        }
        ""
    }

    /// Whether a cell has content. An empty cell changes nothing.
    #[must_use]
    pub fn has(&self, column: &str) -> bool {
        let at = self.table.place(column);
        at.is_some_and(|at| !unwrapped(self.table.grid().cell(self.row, at)).is_empty())
    }

    fn read<T>(&self, column: &str, read: impl FnOnce(&str) -> Result<T, String>) -> Option<T> {
        let text = self.cell(column);
        if text.is_empty() {
            return None;
        }
        read(text).map_err(|message| self.wrong(column, message)).ok()
    }

    fn number<T>(&self, column: &str, value: impl FnOnce(&str, Typed) -> Result<T, String>) -> Option<T> {
        let is_exact = self.table.place(column).is_some_and(|at| self.table.grid().is_exact(self.row, at));
        self.read(column, |text| {
            let typed = if is_exact { number::exact(text) } else { number::read(text) };
            value(text, typed.ok_or_else(|| format!("{} is not a number", shown(text)))?)
        })
    }

    /// Like [`Self::number`], and refuses an amount whose heading names another currency.
    fn money<T>(
        &self,
        column: &str,
        currency: Currency,
        value: impl FnOnce(&str, Typed) -> Result<T, String>,
    ) -> Option<T> {
        self.number(column, |text, typed| {
            if typed::names_other_currency(self.table.heading_of(column), currency) {
                return Err(format!("the heading names another currency than {currency}"));
            }
            value(text, typed)
        })
    }

    /// A value that the row must have.
    pub fn must<T: Default>(&self, column: &str, value: Option<T>) -> T {
        if value.is_none() && !self.has(column) {
            self.wrong(column, "it is empty");
        }
        value.unwrap_or_default()
    }

    /// Text; empty where there is none.
    #[must_use]
    pub fn text(&self, column: &str) -> String {
        let text = from_csv(self.cell(column)).replace(['\u{a0}', '\u{202f}'], " ");
        if text.contains(|character: char| character.is_control() && !character.is_whitespace()) {
            self.wrong(column, format!("{} has characters that can't be shown: type it again", shown(&text)));
        }
        text
    }

    /// Reads a code verbatim: an item, an order, a reference.
    #[must_use]
    pub fn code(&self, column: &str) -> Option<String> {
        let is_exact = self.table.place(column).is_some_and(|at| self.table.grid().is_exact(self.row, at));
        self.read(column, |text| {
            if is_exact && text.len() > KEPT_DIGITS {
                let why =
                    "spreadsheets keep 15 digits of a number: format the column as text, and enter the code again";
                return Err(format!("{text} may be another code: {why}"));
            }
            typed::code(from_csv(text))
        })
    }

    /// Reads codes separated by blanks, commas or semicolons.
    #[must_use]
    pub fn codes(&self, column: &str) -> Option<Vec<String>> {
        let text = self.code(column)?;
        let words = text.split([' ', ',', ';', '\n', '\t', '\u{a0}']).filter(|word| !word.is_empty());
        let codes: Result<Vec<String>, String> = words.map(typed::code).collect();
        // Separators alone name no code, and an empty cell changes nothing.
        codes.map_err(|message| self.wrong(column, message)).ok().filter(|codes| !codes.is_empty())
    }

    /// The name of a node, which has no capitals.
    #[must_use]
    pub fn node(&self, column: &str) -> Option<String> {
        self.code(column).map(|name| name.to_lowercase())
    }

    /// A whole number.
    #[must_use]
    pub fn whole(&self, column: &str) -> Option<i64> {
        self.decimal(column, 0)
    }

    /// A non-negative whole number.
    #[must_use]
    pub fn count<T: TryFrom<i64>>(&self, column: &str) -> Option<T> {
        let count = T::try_from(self.whole(column)?).ok();
        if count.is_none() {
            self.wrong(column, format!("{} is below 0 or too large", shown(self.cell(column))));
        }
        count
    }

    /// Reads a number with up to `decimals` decimals, scaled to an integer in units of the last decimal.
    #[must_use]
    pub fn decimal(&self, column: &str, decimals: u32) -> Option<i64> {
        let style = self.table.number_style();
        self.number(column, |text, typed| typed::decimal_of(text, typed, style, decimals))
    }

    /// A number with all of its decimals.
    #[must_use]
    pub fn exact(&self, column: &str) -> Option<Decimal> {
        let style = self.table.number_style();
        self.number(column, |text, typed| typed::exact_of(text, typed, style))
    }

    /// Reads an amount in major units with all its decimals. A unit price may have more decimals than the currency.
    #[must_use]
    pub fn price(&self, column: &str, currency: Currency) -> Option<Decimal> {
        let style = self.table.number_style();
        self.money(column, currency, |text, typed| typed::price_of(text, typed, style, currency))
    }

    /// Reads an amount in major units, and returns minor units.
    #[must_use]
    pub fn amount(&self, column: &str, currency: Currency) -> Option<i64> {
        let style = self.table.number_style();
        self.money(column, currency, |text, typed| typed::amount_of(text, typed, style, currency))
    }

    /// Like [`Self::amount`], where a mark may stand beside the number, as in `9.90 DR`. `mark` gives the meaning of the marks that it knows.
    #[must_use]
    pub fn marked_amount<T>(
        &self,
        column: &str,
        currency: Currency,
        mark: impl FnOnce(&str) -> Option<T>,
    ) -> Option<(i64, Option<T>)> {
        let style = self.table.number_style();
        self.money(column, currency, |text, mut typed| {
            let mark = mark(&typed.beside);
            if mark.is_some() {
                typed.beside.clear();
            }
            Ok((typed::amount_of(text, typed, style, currency)?, mark))
        })
    }

    /// Parts per million, from a percentage.
    #[must_use]
    pub fn percent(&self, column: &str) -> Option<u32> {
        let style = self.table.number_style();
        self.number(column, |text, typed| typed::percent_of(text, typed, style))
    }

    /// Reads a measure in grams or cubic centimetres. A number without a unit is multiplied by `each`.
    #[must_use]
    pub fn measure(&self, column: &str, measure: Measure, each: i64) -> Option<i64> {
        let style = self.table.number_style();
        self.number(column, |text, typed| typed::measure_of(text, typed, style, (measure, each)))
    }

    /// A day.
    #[must_use]
    pub fn day(&self, column: &str) -> Option<BusinessDate> {
        self.read(column, |text| typed::day_of(text, self.table.date_order()))
    }

    /// A moment, in milliseconds since 1970; a time without an offset is taken as UTC.
    #[must_use]
    pub fn moment_ms(&self, column: &str) -> Option<i64> {
        self.read(column, |text| {
            let (_, of_day) = date::timed(text).ok_or_else(|| typed::no_day(text))?;
            let day = typed::day_of(text, self.table.date_order())?;
            Ok(day.days() * 86_400_000 + of_day)
        })
    }

    /// Like [`Self::moment_ms`], where the day may stand in a column of its own, and `time` then holds only the time of day.
    #[must_use]
    pub fn split_moment_ms(&self, date: &str, time: &str) -> Option<i64> {
        if !self.has(time) {
            return self.moment_ms(date);
        }
        if !self.has(date) || typed::is_day(&self.text(time)) {
            return self.moment_ms(time);
        }
        let day = self.day(date);
        let of_day = self.read(time, |text| match date::timed(&format!("day {text}")) {
            Some(("day", of_day)) => Ok(of_day),
            _ => Err(format!("{} is not a time like 09:15", shown(text))),
        });
        Some(day?.days() * 86_400_000 + of_day?)
    }

    /// Yes or no.
    #[must_use]
    pub fn yes(&self, column: &str) -> Option<bool> {
        self.read(column, typed::yes)
    }

    /// Reads one of `words`, and returns its value.
    #[must_use]
    pub fn word<T: Copy>(&self, column: &str, words: &[(&str, T)]) -> Option<T> {
        self.read(column, |text| typed::word(text, words))
    }

    /// A country, by any of its names.
    #[must_use]
    pub fn country(&self, column: &str) -> Option<Country> {
        self.read(column, |text| Country::entered(text).map_err(|reject| reject.message))
    }

    /// Reads a currency code, in upper or lower case.
    #[must_use]
    pub fn currency(&self, column: &str) -> Option<Currency> {
        self.read(column, |text| Currency::entered(&text.to_uppercase()).map_err(|reject| reject.message))
    }
}

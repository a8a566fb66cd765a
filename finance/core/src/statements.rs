//! Income statement and balance sheet: balances of accounts, by the sections of the chart.
//!
//! Every account with an amount is shown, under its section, and every total is the sum of the lines above it. So the statements tie with
//! the trial balance, and with each other, by construction. An account that is missing from the chart causes an error.
//!
//! Must not know: entries, dates, how balances are kept.

use std::collections::BTreeMap;

use crate::accounts::{TRANSLATION_RESERVE, is_eliminated, section_of};
use crate::sections::{SECTIONS, Section, SectionLine, Total};

/// Kind of a statement line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LineKind {
    /// An account; it belongs to the next section line.
    Account,
    /// A section: the sum of its accounts.
    Section,
    /// A total.
    Total,
}

/// A line of a statement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StatementLine {
    /// Kind.
    pub kind: LineKind,
    /// Machine-readable code: `INVENTORIES`, `TOTAL_ASSETS`. An account has its section's code.
    pub code: &'static str,
    /// Display title. For an account, its name.
    pub title: String,
    /// Minor units, with the sign in which the line is read: costs are negative in the income statement.
    pub amount_minor: i64,
}

/// Movement of an account, debits less credits.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Moved {
    /// Account.
    pub account: String,
    /// Before the reporting period, minor units.
    pub before_minor: i64,
    /// Within the reporting period, minor units.
    pub within_minor: i64,
}

/// Reason why a statement can't be made.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StatementError {
    /// The chart has no such account: other books, or a damaged file.
    #[error("the chart has no account {0}: it stands in no statement")]
    UnknownAccount(String),
    /// A sum is beyond 64 bits.
    #[error("a sum is beyond 64 bits")]
    Overflow,
}

/// Line for results of earlier years that were not carried to retained earnings.
const CARRIED: (&str, &str) = ("RESULT_OF_EARLIER_YEARS", "Results of earlier years, not carried to retained earnings");
/// The same, of the year that is reported.
const OF_THE_YEAR: (&str, &str) = ("RESULT_OF_THE_YEAR", "Result of the year to date");

/// Exchange differences that become profit or loss only when the entity is sold (IAS 1.82A, 21.48).
const OTHER_INCOME: (&str, &str) =
    ("OTHER_COMPREHENSIVE_INCOME", "Other comprehensive income: exchange differences on translation");

/// An exact sum of amounts.
#[derive(Clone, Copy, Debug, Default)]
struct Sum(i128);

impl Sum {
    fn minor(self) -> Result<i64, StatementError> {
        i64::try_from(self.0).map_err(|_| StatementError::Overflow)
    }
}

/// Balances by section and account.
struct Sections(BTreeMap<Section, BTreeMap<String, Sum>>);

impl Sections {
    /// Collects the amounts of the accounts to show. Accounts of several entities with the same name form one line.
    fn of(
        rows: &[Moved],
        shown: impl Fn(Section) -> bool,
        amount: impl Fn(&Moved) -> i128,
    ) -> Result<Self, StatementError> {
        let mut sections: BTreeMap<Section, BTreeMap<String, Sum>> = BTreeMap::new();
        for row in rows {
            let section =
                section_of(&row.account).ok_or_else(|| StatementError::UnknownAccount(row.account.clone()))?;
            if shown(section) {
                sections.entry(section).or_default().entry(row.account.clone()).or_default().0 += amount(row);
            }
        }
        Ok(Self(sections))
    }

    /// Adds a section with its accounts, and returns its sum. A section without accounts is left out.
    fn show(&self, line: &SectionLine, lines: &mut Vec<StatementLine>) -> Result<Sum, StatementError> {
        let sign = if line.credit { -1 } else { 1 };
        let mut sum = Sum::default();
        let accounts = self.0.get(&line.section).into_iter().flatten().filter(|(_, amount)| amount.0 != 0);
        let before = lines.len();
        for (account, amount) in accounts {
            let amount = Sum(sign * amount.0);
            sum.0 += amount.0;
            lines.push(StatementLine {
                kind: LineKind::Account,
                code: line.code,
                title: account.clone(),
                amount_minor: amount.minor()?,
            });
        }
        if lines.len() > before {
            lines.push(StatementLine {
                kind: LineKind::Section,
                code: line.code,
                title: line.title.to_owned(),
                amount_minor: sum.minor()?,
            });
        }
        Ok(sum)
    }
}

fn total(total: Total, sum: Sum) -> Result<StatementLine, StatementError> {
    let (code, title) = (total.code(), total.title().to_owned());
    Ok(StatementLine { kind: LineKind::Total, code, title, amount_minor: sum.minor()? })
}

/// Movements of all entities of a group, without their business with each other (IFRS 10.B86). That business comes to
/// zero; if it does not, the balance sheet shows the difference.
#[must_use]
pub fn consolidated(rows: impl IntoIterator<Item = Moved>) -> Vec<Moved> {
    rows.into_iter().filter(|row| !is_eliminated(&row.account)).collect()
}

/// The income statement of a period. Each total adds the sections since the previous total. Translated books also show comprehensive income at the
/// end.
///
/// # Errors
/// See [`StatementError`].
pub fn income_statement(rows: &[Moved]) -> Result<Vec<StatementLine>, StatementError> {
    let sections = Sections::of(rows, Section::is_result, |row| i128::from(row.within_minor))?;
    let (mut lines, mut sum) = (Vec::new(), Sum::default());
    for of in [Total::NetRevenue, Total::GrossProfit, Total::OperatingProfit, Total::ProfitBeforeTax, Total::Profit] {
        for line in SECTIONS.iter().filter(|line| line.total == of) {
            sum.0 += sections.show(line, &mut lines)?.0;
        }
        lines.push(total(of, sum)?);
    }
    if let Some(reserve) = rows.iter().find(|row| row.account == TRANSLATION_RESERVE) {
        let gained = Sum(-i128::from(reserve.within_minor));
        sum.0 += gained.0;
        let ((code, title), amount_minor) = (OTHER_INCOME, gained.minor()?);
        lines.push(StatementLine { kind: LineKind::Section, code, title: title.to_owned(), amount_minor });
        lines.push(total(Total::ComprehensiveIncome, sum)?);
    }
    Ok(lines)
}

/// A balance sheet, and whether it balances.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BalanceSheet {
    /// Lines.
    pub lines: Vec<StatementLine>,
    /// Assets less liabilities and equity, minor units: 0 in intact books.
    pub difference_minor: i64,
}

/// The balance sheet at the end of a period that begins with the year. Every balance includes earlier movements. Earlier results are shown separately
/// from this year's.
///
/// # Errors
/// See [`StatementError`].
pub fn balance_sheet(rows: &[Moved]) -> Result<BalanceSheet, StatementError> {
    let all = |row: &Moved| i128::from(row.before_minor) + i128::from(row.within_minor);
    let sections = Sections::of(rows, |section| !section.is_result(), all)?;
    let is_result = |row: &&Moved| section_of(&row.account).is_some_and(Section::is_result);
    let results = [
        (CARRIED, rows.iter().filter(is_result).map(|row| -i128::from(row.before_minor)).sum::<i128>()),
        (OF_THE_YEAR, rows.iter().filter(is_result).map(|row| -i128::from(row.within_minor)).sum::<i128>()),
    ];
    let (mut lines, mut difference) = (Vec::new(), Sum::default());
    for (of, sign) in [(Total::Assets, 1), (Total::Liabilities, -1), (Total::Equity, -1)] {
        let mut sum = Sum::default();
        for line in SECTIONS.iter().filter(|line| line.total == of) {
            sum.0 += sections.show(line, &mut lines)?.0;
        }
        for ((code, title), amount) in results.iter().filter(|(_, amount)| of == Total::Equity && *amount != 0) {
            sum.0 += amount;
            lines.push(StatementLine {
                kind: LineKind::Section,
                code,
                title: (*title).to_owned(),
                amount_minor: Sum(*amount).minor()?,
            });
        }
        lines.push(total(of, sum)?);
        difference.0 += sign * sum.0;
    }
    Ok(BalanceSheet { lines, difference_minor: difference.minor()? })
}

/// The amount of a total; 0 if the statement lacks that total.
#[must_use]
pub fn amount_of(lines: &[StatementLine], of: Total) -> i64 {
    lines.iter().find(|line| line.kind == LineKind::Total && line.code == of.code()).map_or(0, |line| line.amount_minor)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn moved(account: &str, before_minor: i64, within_minor: i64) -> Moved {
        Moved { account: account.into(), before_minor, within_minor }
    }

    fn shown(lines: &[StatementLine]) -> Vec<(String, i64)> {
        lines.iter().map(|line| (line.title.clone(), line.amount_minor)).collect()
    }

    /// Amounts computed by hand. Before the year, capital of 500 is paid in and stock of 300 is bought. In each year a quarter of the stock is sold
    /// for 100, less a discount of 10. This year also has rent of 20, interest of 5 and tax of 3.
    fn year() -> Vec<Moved> {
        vec![
            moved("Assets:Bank:Main", 590, 62),
            moved("Assets:Inventory:Dc-1", 225, -75),
            moved("Liabilities:Grni", -300, 0),
            moved("Equity:ShareCapital", -500, 0),
            moved("Income:Sales:Web", -100, -100),
            moved("Income:Discounts:Web", 10, 10),
            moved("Expenses:CostOfGoodsSold", 75, 75),
            moved("Expenses:Rent:Store-1", 0, 20),
            moved("Expenses:Interest", 0, 5),
            moved("Expenses:IncomeTax", 0, 3),
        ]
    }

    #[test]
    fn an_income_statement_goes_from_sales_to_profit() {
        let lines = income_statement(&year()).unwrap();
        let expected = [
            ("Income:Sales:Web", 100),
            ("Sales", 100),
            ("Income:Discounts:Web", -10),
            ("Discounts, returns and allowances", -10),
            ("Net revenue", 90),
            ("Expenses:CostOfGoodsSold", -75),
            ("Cost of sales", -75),
            ("Gross profit", 15),
            ("Expenses:Rent:Store-1", -20),
            ("Premises", -20),
            ("Operating profit", -5),
            ("Expenses:Interest", -5),
            ("Finance costs", -5),
            ("Profit before tax", -10),
            ("Expenses:IncomeTax", -3),
            ("Income tax", -3),
            ("Profit", -13),
        ];
        assert_eq!(shown(&lines), expected.map(|(title, minor)| (title.to_owned(), minor)));
    }

    #[test]
    fn a_balance_sheet_tells_the_results_of_years_apart() {
        let sheet = balance_sheet(&year()).unwrap();
        let expected = [
            ("Assets:Inventory:Dc-1", 150),
            ("Inventories", 150),
            ("Assets:Bank:Main", 652),
            ("Cash", 652),
            ("Total assets", 802),
            ("Liabilities:Grni", 300),
            ("Trade payables and goods not invoiced", 300),
            ("Total liabilities", 300),
            ("Equity:ShareCapital", 500),
            ("Capital and opening balances", 500),
            (CARRIED.1, 15),
            (OF_THE_YEAR.1, -13),
            ("Total equity", 502),
        ];
        assert_eq!(shown(&sheet.lines), expected.map(|(title, minor)| (title.to_owned(), minor)));
        assert_eq!(sheet.difference_minor, 0);
    }

    #[test]
    fn entities_of_one_currency_add_up_and_what_they_owe_each_other_goes() {
        let both = [
            moved("Assets:Intercompany:Ie", 0, 40),
            moved("Income:Sales:Web", 0, -40),
            moved("Assets:Intercompany:Uk", 0, -40),
            moved("Assets:Bank:Main", 0, 25),
            moved("Assets:Bank:Main", 0, 15),
        ];
        let sheet = balance_sheet(&both).unwrap();
        let section = |code: &str| {
            let found = sheet.lines.iter().find(|line| line.kind == LineKind::Section && line.code == code);
            found.map(|line| line.amount_minor)
        };
        assert_eq!((section("DUE_FROM_GROUP"), section("CASH")), (Some(0), Some(40)));
        assert_eq!(amount_of(&sheet.lines, Total::Assets), 40);
    }

    #[test]
    fn what_can_not_be_shown_is_a_fault() {
        let unknown = [moved("Assets:Cellar", 0, 1)];
        let error = StatementError::UnknownAccount("Assets:Cellar".into());
        assert_eq!(income_statement(&unknown), Err(error.clone()));
        assert_eq!(balance_sheet(&unknown), Err(error));
        let large = [moved("Assets:Bank:A", i64::MAX, 1), moved("Equity:ShareCapital", i64::MIN, 0)];
        assert_eq!(balance_sheet(&large), Err(StatementError::Overflow));
        // An amount that is off shows.
        assert_eq!(balance_sheet(&[moved("Assets:Bank:A", 7, 0)]).unwrap().difference_minor, 7);
    }
}

//! Reads bank statements (CAMT.053, MT940, OFX and banks' own tables) into one common form.
//!
//! The opening balance plus the entries must equal the closing balance. This check also settles ambiguities of a format.

mod camt;
mod layouts;
mod mt940;
mod ofx;
mod remarks;
mod signs;
#[cfg(test)]
mod table_tests;
mod tables;

pub(crate) use camt::camt;
pub(crate) use layouts::Layout;
pub(crate) use mt940::{is_mt940, mt940};
pub(crate) use ofx::ofx;
pub(crate) use tables::table;

use stockmesh_tables::{Fault, Faults};
use stockmesh_types::{BusinessDate, Currency};

use crate::amount::shown;

/// The refusal of a statement from a bank's test system.
const TEST_STATEMENT: &str = "the bank marks it as a test, so no money moved: ask for the real statement";

/// An entry of an account.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// Line of the file.
    pub line: u64,
    /// Day of booking.
    pub date: BusinessDate,
    /// Minor units; positive for incoming money.
    pub amount_minor: i64,
    /// The customer's reference; empty: none.
    pub reference: String,
    /// Other text of the bank.
    pub text: String,
}

/// Entries of an account over some days.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Statement {
    /// Line of the file on which the statement begins.
    pub line: u64,
    /// Account number as the bank writes it, without blanks; empty: not stated.
    pub account: String,
    /// Currency.
    pub currency: Currency,
    /// First day.
    pub from: BusinessDate,
    /// Last day.
    pub to: BusinessDate,
    /// Balance before the first entry, in minor units; `None`: not stated.
    pub opening_minor: Option<i64>,
    /// Entries, the oldest first.
    pub entries: Vec<Entry>,
}

impl Statement {
    /// Sum of the entries, minor units.
    #[must_use]
    pub fn sum_minor(&self) -> i64 {
        sum(&self.entries)
    }

    /// Balance after the last entry, if the file states a balance.
    #[must_use]
    pub fn closing_minor(&self) -> Option<i64> {
        self.opening_minor.map(|opening| opening.saturating_add(self.sum_minor()))
    }
}

fn sum(entries: &[Entry]) -> i64 {
    entries.iter().fold(0, |sum, entry| sum.saturating_add(entry.amount_minor))
}

/// The error for an opening balance and entries that don't add up to the closing balance.
fn unbalanced(line: u64, (opening, sum, closing): (i64, i64, i64), currency: Currency) -> Fault {
    let [opening_text, sum_text, closing_text, found] =
        [opening, sum, closing, opening.saturating_add(sum)].map(|minor| shown(minor, currency));
    let message = format!(
        "the statement ends at {closing_text}, and its opening balance of {opening_text} with its entries of {sum_text} gives {found}: \
         entries are missing, or a balance is wrong"
    );
    Fault::line(line, message)
}

/// Joins consecutive statements of one account.
///
/// # Errors
/// A statement is missing in between.
fn joined(statements: Vec<Statement>) -> Result<Vec<Statement>, Faults> {
    let mut accounts: Vec<Vec<Statement>> = Vec::new();
    for statement in statements {
        let of = |others: &&mut Vec<Statement>| {
            others.first().is_some_and(|one| one.account == statement.account && one.currency == statement.currency)
        };
        match accounts.iter_mut().find(of) {
            Some(others) => others.push(statement),
            None => accounts.push(vec![statement]),
        }
    }
    let mut faults = Vec::new();
    let mut all = Vec::with_capacity(accounts.len());
    for mut statements in accounts {
        // Some banks put the latest first. Balances tell, else days.
        if statements.iter().any(|one| one.opening_minor.is_none()) {
            statements.sort_by_key(|one| (one.from, one.to));
        } else if gap(&statements).is_some() {
            statements.reverse();
            if gap(&statements).is_some() {
                statements.reverse();
            }
        }
        faults.extend(gap(&statements));
        let mut is_unbroken = true;
        all.extend(statements.into_iter().reduce(|mut one, next| {
            // A later balance tells the first one, unless days are missing between them.
            is_unbroken &= next.from.days() <= one.to.days() + 1;
            if one.opening_minor.is_none() && is_unbroken {
                one.opening_minor = next.opening_minor.map(|opening| opening.saturating_sub(one.sum_minor()));
            }
            one.from = one.from.min(next.from);
            one.to = one.to.max(next.to);
            one.entries.extend(next.entries);
            one
        }));
    }
    if faults.is_empty() { Ok(all) } else { Err(Faults(faults)) }
}

/// Finds the first statement that does not begin where its predecessor ends.
fn gap(statements: &[Statement]) -> Option<Fault> {
    statements.windows(2).find_map(|pair| {
        let [one, next] = pair else { return None };
        let (ends, begins) = (one.closing_minor()?, next.opening_minor?);
        let message = || {
            let [begins, ends] = [begins, ends].map(|minor| shown(minor, next.currency));
            format!(
                "this statement begins at {begins}, and the one before it ends at {ends}: one is missing between them"
            )
        };
        (ends != begins).then(|| Fault::line(next.line, message()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn statement(line: u64, account: &str, opening: i64, amounts: &[i64]) -> Statement {
        let day = BusinessDate::parse("2026-01-05").unwrap();
        let entry = |amount_minor: &i64| Entry {
            line,
            date: day,
            amount_minor: *amount_minor,
            reference: String::new(),
            text: String::new(),
        };
        Statement {
            line,
            account: account.into(),
            currency: Currency::new("EUR").unwrap(),
            from: day,
            to: day,
            opening_minor: Some(opening),
            entries: amounts.iter().map(entry).collect(),
        }
    }

    #[test]
    fn statements_of_an_account_follow_each_other() {
        let all = vec![statement(1, "A", 100, &[5]), statement(2, "B", 0, &[1]), statement(3, "A", 105, &[-5, 2])];
        let found: Vec<_> =
            joined(all.clone()).unwrap().iter().map(|one| (one.entries.len(), one.closing_minor())).collect();
        assert_eq!(found, [(3, Some(102)), (1, Some(1))]);
        // The latest first.
        let turned = joined(all.into_iter().rev().collect()).unwrap();
        assert_eq!(turned[0].entries.iter().map(|entry| entry.amount_minor).collect::<Vec<_>>(), [5, -5, 2]);
        let gap = joined(vec![statement(1, "A", 100, &[5]), statement(9, "A", 100, &[5])]).unwrap_err().to_string();
        assert!(
            gap.starts_with("line 9: this statement begins at 1.00 EUR, and the one before it ends at 1.05"),
            "{gap}"
        );
    }
}

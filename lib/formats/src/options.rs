//! Options of an import, for values that a file may leave open.

use std::collections::BTreeMap;

use stockmesh_tables::{DateOrder, Fault, Faults, Table};
use stockmesh_types::Currency;

use crate::kept::BankTable;

/// Options for reading one file. Begin with [`Options::default`], and set the fields.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Options {
    /// Currency of a file that names none.
    pub currency: Option<Currency>,
    /// Order of day and month in a table whose dates don't reveal it.
    pub dates: Option<DateOrder>,
    /// Name and columns of a bank's table. It replaces the saved and the built-in layouts.
    pub table: Option<(String, BankTable)>,
    /// Sites where orders are picked up, by the shop's name of the shipping method.
    pub pickup_sites: BTreeMap<String, String>,
    /// Payment methods whose unpaid orders are placed on account, such as cash on delivery.
    pub on_account: Vec<String>,
    /// Whether orders that are marked as tests are taken as real.
    pub accept_tests: bool,
}

impl Options {
    /// Gives a table the order of dates that was chosen.
    ///
    /// # Errors
    /// The table's own dates have the other order.
    pub(crate) fn dated(&self, table: Table) -> Result<Table, Fault> {
        let Some(chosen) = self.dates else { return Ok(table) };
        let first = |order| if order == DateOrder::DayFirst { "day" } else { "month" };
        match table.layout().dates {
            Some(found) if found != chosen => {
                Err(Fault::file(format!("its dates have the {} first, not the {}", first(found), first(chosen))))
            }
            _ => Ok(table.usually(chosen)),
        }
    }
}

/// Adds the option's name to the faults of dates that have two meanings.
pub(crate) fn with_date_advice(mut faults: Faults) -> Faults {
    for fault in &mut faults.0 {
        let first_meaning = fault.message.split_once("can mean ").and_then(|(_, meanings)| meanings.split(' ').next());
        if first_meaning.is_some_and(|meaning| stockmesh_types::BusinessDate::parse(meaning).is_ok()) {
            fault.message.push_str(", or say which is first: --dates day-first or --dates month-first");
        }
    }
    faults
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Content, Kept, read_with};

    #[test]
    fn the_order_of_dates_serves_payouts() {
        let text = "Date,Type,Status,Currency,Gross,Fee,Net,Transaction ID,Invoice Number,Balance\n\
                    12/01/2026,Website Payment,Completed,USD,100.00,-3.00,97.00,TX4,7001,97.00\n\
                    12/03/2026,General Withdrawal,Completed,USD,-97.00,0.00,-97.00,TX5,,0.00\n";
        let day = |dates| match read_with(text.into(), &Kept::default(), &Options { dates, ..Options::default() }) {
            Ok(read) => match read.content {
                Content::Payouts(payouts) => payouts[0].date.to_string(),
                other => panic!("{other:?}"),
            },
            Err(unread) => Faults::from(unread).to_string(),
        };
        assert_eq!(day(Some(DateOrder::MonthFirst)), "2026-12-03");
        assert_eq!(day(Some(DateOrder::DayFirst)), "2026-03-12");
        assert!(day(None).ends_with("--dates day-first or --dates month-first"), "{}", day(None));
    }
}

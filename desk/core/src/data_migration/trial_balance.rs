//! Reads an old system's trial balance for a person who checks it, and may give its columns other meanings.
//!
//! Must not know: our accounts.

use std::collections::BTreeMap;

use stockmesh_tables::{Columns, Fault, Faults, Field, Opened, Table, Unmapped};
use stockmesh_types::Currency;

use super::{Kind, fields, rows};

const AMOUNTS: [&str; 3] = ["debit", "credit", "balance"];

/// A file with its columns mapped.
pub struct TrialBalance {
    /// Its cells and notes.
    pub table: Table,
    /// The field of each column that is read, by its position.
    pub fields: BTreeMap<usize, String>,
    /// The accounts that have a balance, each by its number and name. Never empty.
    pub balances: Result<Vec<(String, i64)>, Faults>,
}

fn guess(file: &Unmapped, all: &[Field]) -> BTreeMap<usize, String> {
    let (headings, mut found) = (file.headings(), BTreeMap::new());
    for field in all {
        // QuickBooks has no heading above its accounts.
        let is_unnamed =
            |at: usize| field.name() == "name" && headings[at].is_empty() && file.values(at).next().is_some();
        let fits = |at: &usize| !found.contains_key(at) && (field.has_heading(headings[*at]) || is_unnamed(*at));
        let best = (0..headings.len()).filter(fits).min_by_key(|at| (is_unnamed(*at), field.is_vague(headings[*at])));
        found.extend(best.map(|at| (at, field.name().to_owned())));
    }
    found
}

fn balances(table: &Table, chosen: &BTreeMap<usize, String>, currency: Currency) -> Result<Vec<(String, i64)>, Faults> {
    let refuse = |message: &str| Err(Fault::file(message).into());
    if chosen.values().any(|field| chosen.values().filter(|other| *other == field).count() > 1) {
        return refuse("two columns are imported as the same: choose one of them");
    }
    if !table.has("account") && !table.has("name") {
        return refuse("choose the column of the accounts");
    }
    if !AMOUNTS.iter().any(|column| table.has(column)) {
        return refuse("choose the columns of debit and credit, or of the balance");
    }
    let mut rows = table.rows(|row| {
        let name = ["account", "name"].into_iter().filter(|column| row.has(column)).map(|column| row.text(column));
        (name.collect::<Vec<_>>().join(" "), rows::balance_minor(row, currency).unwrap_or(0))
    })?;
    rows.retain(|(name, minor)| *minor != 0 && !name.is_empty() && !name.to_lowercase().starts_with("total"));
    if rows.is_empty() { refuse("no account has a balance in these columns") } else { Ok(rows) }
}

/// Reads a file with the `chosen` fields of its columns; `None`: by their headings.
///
/// # Errors
/// The file holds no table.
pub fn read(
    opened: Opened,
    currency: Currency,
    chosen: Option<BTreeMap<usize, String>>,
) -> Result<TrialBalance, Faults> {
    let all = fields::of(Kind::Balances);
    let headings: Vec<String> = all.iter().map(|field| field.headings().join("|")).collect();
    let optional: Vec<&str> = headings.iter().map(String::as_str).collect();
    let file = Unmapped::find(
        opened,
        &Columns { needed: &[headings.join("|").as_str()], optional: &optional, numbers: &[], dates: &[] },
    )?;
    let mut fields = chosen.unwrap_or_else(|| guess(&file, all));
    let width = file.headings().len();
    fields.retain(|at, _| *at < width);
    let place = |name: &str| fields.iter().find(|(_, field)| *field == name).map(|(at, _)| *at);
    let columns = all.iter().map(Field::name).map(|name| (name.to_owned(), place(name), AMOUNTS.contains(&name)));
    let table = file.map(columns.collect());
    Ok(TrialBalance { balances: balances(&table, &fields, currency), table, fields })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn listed(file: &str, chosen: &[(usize, &str)]) -> String {
        let chosen =
            (!chosen.is_empty()).then(|| chosen.iter().map(|(at, field)| (*at, (*field).to_owned())).collect());
        let read = read(Opened::read(file.into()).unwrap(), Currency::new("GBP").unwrap(), chosen).unwrap();
        read.balances.map_or_else(|faults| faults.to_string(), |rows| format!("{rows:?}"))
    }

    #[test]
    fn other_programs_files_give_their_balances_or_say_what_is_missing() {
        let bank = r#"[("090 Bank", 500000)]"#;
        let movements = "Account,Debit,Credit,Closing balance\n090 Bank,300,,5000\n";
        for (file, expected) in [
            ("Account,Debit,Credit,YTD Debit,YTD Credit\n090 Bank,300,,5000,\nTotal,300,,5000,\n", bank),
            ("Account Code,Account,Account Type,Debit,Credit\n090,Bank,Bank,5000,\n", bank),
            ("Trial Balance,,\n,Debit,Credit\n090 Bank,\"5,000.00\",\nTOTAL,\"£5,000.00\",\n", bank),
            (movements, "is not the debit less the credit"),
            ("Account,31 Dec 2026\n090 Bank,5000\n", "choose the columns of debit and credit"),
            ("Account,Debit,Credit\n090 Bank,0,\n", "no account has a balance"),
        ] {
            assert!(listed(file, &[]).contains(expected), "{file}: {}", listed(file, &[]));
        }
        assert_eq!(listed(movements, &[(0, "name"), (3, "balance")]), bank);
        assert!(listed(movements, &[(0, "name"), (1, "debit"), (3, "debit")]).starts_with("two columns"));
    }
}

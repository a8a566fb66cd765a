//! Recognises a statement that is booked already, with day and month swapped or under another bank account. The books keep no account numbers, so
//! only entries and balances can show it.

use std::collections::BTreeSet;

use stockmesh_proto::feed::v1::BankStatementReceived;

/// Swaps the day and month of an ISO date. The result may be no date.
fn swapped(date: &str) -> String {
    match date.split('-').collect::<Vec<_>>().as_slice() {
        [year, month, day] => format!("{year}-{day}-{month}"),
        _ => date.to_owned(),
    }
}

/// Day, amount and resulting balance of each line.
fn with_balances(statement: &BankStatementReceived) -> impl Iterator<Item = (&str, i64, i64)> {
    statement.lines.iter().scan(statement.opening_minor, |balance_minor, line| {
        *balance_minor = balance_minor.saturating_add(line.amount_minor);
        Some((line.date.as_str(), line.amount_minor, *balance_minor))
    })
}

/// Says why `new` seems to repeat a booked statement. `has_balances`: its balances are the bank's own.
pub(super) fn reason(
    new: &BankStatementReceived,
    has_balances: bool,
    booked: &[BankStatementReceived],
) -> Option<String> {
    let balances: BTreeSet<(&str, i64, i64)> = with_balances(new).collect();
    let entries: BTreeSet<(String, i64)> =
        new.lines.iter().map(|line| (line.date.clone(), line.amount_minor)).collect();
    for old in booked.iter().filter(|old| old.currency_code == new.currency_code && !old.lines.is_empty()) {
        let BankStatementReceived { statement_id, entity, bank, lines, .. } = old;
        if *entity == new.entity && *bank == new.bank {
            // A date like 05/05 is the same in both orders, so its entries are not new.
            let mut moved = lines.iter().filter(|line| swapped(&line.date) != line.date).peekable();
            if moved.peek().is_some() && moved.all(|line| entries.contains(&(swapped(&line.date), line.amount_minor))) {
                return Some(format!(
                    "statement {statement_id} has entries of this file with day and month swapped: export only the entries after them"
                ));
            }
        } else if with_balances(old).any(|line| balances.contains(&line))
            || (!has_balances && lines.iter().all(|line| entries.contains(&(line.date.clone(), line.amount_minor))))
        {
            return Some(format!(
                "statement {statement_id} has entries of this file: if it is the same account, import it with --entity {entity} --bank {bank}"
            ));
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::feed::v1::BankLine;

    use super::*;

    fn statement(bank: &str, opening_minor: i64, days: [&str; 2]) -> BankStatementReceived {
        let line = |(day, amount_minor): (&str, i64)| BankLine {
            date: format!("2026-{day}"),
            amount_minor,
            ..BankLine::default()
        };
        let lines = days.into_iter().zip([-800, 250]).map(line).collect();
        BankStatementReceived { bank: bank.to_owned(), opening_minor, lines, ..BankStatementReceived::default() }
    }

    #[test]
    fn a_statement_repeats_another_only_if_its_entries_show_it() {
        let days = ["01-12", "02-12"];
        let booked = [statement("Main", 1_000, days)];
        for (case, new, has_balances, is_held) in [
            ("swapped dates", statement("Main", 450, ["12-01", "12-02"]), false, true),
            ("the same amounts on other days", statement("Main", 450, ["12-01", "12-03"]), false, false),
            ("the same balances", statement("Other", 1_000, days), true, true),
            ("other balances", statement("Other", 70, days), true, false),
            ("no balances", statement("Other", 70, days), false, true),
            ("no balances, and another entry", statement("Other", 70, ["01-12", "02-13"]), false, false),
        ] {
            assert_eq!(reason(&new, has_balances, &booked).is_some(), is_held, "{case}");
        }
    }
}

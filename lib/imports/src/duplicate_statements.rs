//! Recognises a statement that is booked already, with day and month swapped or under another bank account, and one whose account
//! number or whose payers and payees are another account's.

use std::collections::{BTreeMap, BTreeSet};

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

/// Whether two numbers name one account. An IBAN contains the national number, and MT940 may append the currency.
fn is_same_account(one: &str, other: &str) -> bool {
    const MIN_SHARED: usize = 4;
    let plain = |number: &str| -> String {
        let kept: String = number.chars().filter(char::is_ascii_alphanumeric).collect();
        kept.trim_start_matches('0').to_uppercase()
    };
    // A German bank code is followed by a number that the IBAN pads with zeros.
    let parts = |number: &str| -> Vec<String> {
        number.split('/').map(|part| plain(part).trim_end_matches(char::is_alphabetic).to_owned()).collect()
    };
    let is_within = |short: &str, long: &str| {
        parts(short).iter().all(|part| part.len() >= MIN_SHARED && plain(long).contains(part))
    };
    plain(one) == plain(other) || is_within(one, other) || is_within(other, one)
}

/// Says why the account number of `new` does not fit the bank account that it is for.
fn other_account(new: &BankStatementReceived, booked: &[BankStatementReceived]) -> Option<String> {
    let number = Some(&new.account_number).filter(|number| !number.is_empty())?;
    let numbered = booked.iter().filter(|old| old.currency_code == new.currency_code && !old.account_number.is_empty());
    let (own, others): (Vec<_>, Vec<_>) =
        numbered.partition(|old| (&old.entity, &old.bank) == (&new.entity, &new.bank));
    let has_it = |old: &&&BankStatementReceived| is_same_account(&old.account_number, number);
    match (own.iter().find(has_it), others.iter().find(has_it), own.last()) {
        (Some(_), ..) | (None, None, None) => None,
        (None, Some(BankStatementReceived { entity, bank, .. }), _) => {
            Some(format!("account {number} is {bank} in the books: import it with --entity {entity} --bank {bank}"))
        }
        (None, None, Some(BankStatementReceived { bank, account_number, .. })) => {
            Some(format!("this file is of account {number}, and {bank} is {account_number}: name another bank account"))
        }
    }
}

/// The texts of a statement's lines without the words that have digits, which change from one payment to the next.
fn parties(statement: &BankStatementReceived) -> impl Iterator<Item = String> {
    let texts = statement.lines.iter().map(|line| if line.text.is_empty() { &line.reference } else { &line.text });
    let party = |text: &String| text.split_whitespace().filter(|word| !word.contains(char::is_numeric)).collect();
    texts.map(party).map(|party: String| party.to_uppercase()).filter(|party| !party.is_empty())
}

/// Says why `new` may be another account's, if no number, balance or booked entry ties it to its account. Its payers and payees must do that.
pub(super) fn unfamiliar(new: &BankStatementReceived, booked: &[BankStatementReceived]) -> Option<String> {
    let named: BTreeSet<String> = parties(new).collect();
    let mut known: BTreeMap<(&String, &String), BTreeSet<String>> = BTreeMap::new();
    for old in booked.iter().filter(|old| old.currency_code == new.currency_code && !old.lines.is_empty()) {
        known.entry((&old.entity, &old.bank)).or_default().extend(parties(old).filter(|party| named.contains(party)));
    }
    let own = known.remove(&(&new.entity, &new.bank)).filter(|_| !new.lines.is_empty())?.len();
    match known.into_iter().max_by_key(|(_, parties)| parties.len()).filter(|(_, parties)| parties.len() > own) {
        Some(((entity, bank), _)) => Some(format!(
            "this file's payers and payees are those of {bank}: if it is that account's, import it with --entity {entity} --bank {bank}"
        )),
        None => (own == 0).then(|| {
            format!(
                "nothing shows that this file is of {}: export it with balances, or from a day that is booked",
                new.bank
            )
        }),
    }
}

/// Says why `new` seems to be another account's, or to repeat a booked statement. `has_balances`: its balances are the bank's own.
pub(super) fn reason(
    new: &BankStatementReceived,
    has_balances: bool,
    booked: &[BankStatementReceived],
) -> Option<String> {
    if let Some(why) = other_account(new, booked) {
        return Some(why);
    }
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
    fn a_statement_with_another_accounts_number_is_held() {
        let numbered = |bank, number: &str, days| BankStatementReceived {
            account_number: number.into(),
            ..statement(bank, 0, days)
        };
        let booked = [
            numbered("Main", "GB33BUKB20201555555555", ["01-01", "02-02"]),
            numbered("Euro", "DE89370400440532013000", ["03-03", "04-04"]),
        ];
        for (bank, number, is_held) in [
            ("Main", "GB33BUKB20201555555555", false),
            ("Main", "20-20-15 55555555", false),
            ("Main", "", false),
            ("Main", "20201577777777", true),
            ("Euro", "37040044/532013000EUR", false),
            ("Savings", "20201577777777", false),
            ("Savings", "55555555", true),
        ] {
            let new = numbered(bank, number, ["05-05", "06-06"]);
            assert_eq!(reason(&new, true, &booked).is_some(), is_held, "{bank} {number}");
        }
    }

    #[test]
    fn a_statement_without_number_and_balances_needs_its_accounts_parties() {
        let with = |bank, texts: [&str; 2]| {
            let mut statement = statement(bank, 0, ["01-01", "02-02"]);
            statement.lines.iter_mut().zip(texts).for_each(|(line, text)| line.text = text.into());
            statement
        };
        let booked = [with("Main", ["STRIPE po_1", "FEE"]), with("Savings", ["INTEREST 01/26", "FEE"])];
        for (bank, texts, why) in [
            ("Main", ["Stripe po_2", "NEW SUPPLIER"], None),
            ("Main", ["INTEREST 02/26", "FEE"], Some("this file's payers and payees are those of Savings")),
            ("Main", ["LOAN", "0042"], Some("nothing shows that this file is of Main")),
            ("Loan", ["LOAN", "FEE"], None),
        ] {
            let said = unfamiliar(&with(bank, texts), &booked);
            assert_eq!(said.as_deref().and_then(|said| said.split(':').next()), why, "{texts:?}");
        }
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

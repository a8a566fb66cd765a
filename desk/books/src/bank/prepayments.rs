//! Orders that wait for a bank transfer. Only the desk knows them, so it adds them to finance's open items and proposals.

use std::sync::Arc;

use desk_orders::payments::transfers::{UnpaidOrder, unpaid_orders};
use kit::Desk;
use stockmesh_proto::feed::v1::BankPartKind;
use stockmesh_proto::finance::v1::{BankAccountLine, BankItem, GetBankAccountResponse};
use stockmesh_types::Reject;

use super::parts::{Part, UNPAID_ORDER};

/// Banks drop or replace an order number's hyphens, so up to this many words may make one.
const MAX_WORDS: usize = 4;

fn words(text: &str) -> Vec<String> {
    text.split(|letter: char| !letter.is_alphanumeric())
        .filter(|word| !word.is_empty())
        .map(str::to_uppercase)
        .collect()
}

fn names(text: &str, order_id: &str) -> bool {
    let (said, id) = (words(text), words(order_id).concat());
    let is_id = |joined: String| {
        joined.strip_suffix(&id).is_some_and(|before| !before.ends_with(|letter: char| letter.is_ascii_digit()))
    };
    (1..=MAX_WORDS).any(|count| said.windows(count).any(|window| is_id(window.concat())))
}

fn item(order: &UnpaidOrder, minor: i64) -> BankItem {
    let plain = Part::new(BankPartKind::Prepayment, &order.id, minor).item();
    BankItem { document_kind: UNPAID_ORDER.to_owned(), party: order.customer.clone(), ..plain }
}

fn propose(lines: &mut [BankAccountLine], mut orders: Vec<UnpaidOrder>, money: impl Fn(i64) -> String) {
    for line in lines.iter_mut().filter(|line| line.is_open && !line.is_clear && line.amount_minor > 0) {
        let text = format!("{} {}", line.reference, line.text);
        let named: Vec<usize> = (0..orders.len()).filter(|at| names(&text, &orders[*at].id)).collect();
        let exact = (0..orders.len()).filter(|at| orders[*at].minor == line.amount_minor);
        let at = match (named.as_slice(), exact.collect::<Vec<_>>().as_slice()) {
            ([at], _) => *at,
            ([], [at]) if line.items.is_empty() => *at,
            _ => continue,
        };
        let order = orders.remove(at);
        line.is_clear = !named.is_empty() && order.minor == line.amount_minor;
        let due = if order.minor == line.amount_minor { String::new() } else { money(order.minor) };
        line.items = vec![BankItem { number: due, ..item(&order, line.amount_minor) }];
        line.rule.clear();
    }
}

pub async fn add(desk: &Arc<Desk>, currency: &str, answer: &mut GetBankAccountResponse) -> Result<(), Reject> {
    let (code, shared) = (currency.to_owned(), Arc::clone(desk));
    let orders = desk.readers.read(move |connection| Ok(unpaid_orders(connection, &shared.keys, &code)?)).await?;
    answer.open_items.extend(orders.iter().map(|order| item(order, order.minor)));
    let locale = desk.locale();
    propose(&mut answer.lines, orders, |minor| locale.money(minor, currency));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_names_an_order_however_the_bank_spells_it() {
        for (text, id, is_named) in [
            ("J SMITH so 1042", "SO-1042", true),
            ("J SMITH ORDER1042", "1042", true),
            ("REF SO1042/JSMITH", "SO-1042", true),
            ("J SMITH 31042", "1042", false),
            ("J SMITH SO-10425", "SO-1042", false),
        ] {
            assert_eq!(names(text, id), is_named, "{text}");
        }
    }
}

//! Shows each bank statement line beside its best match. Each line is a form: Enter accepts the selected match, and arrow keys select another. After
//! the page reloads, the next line has the focus. No script is used.

use kit::web::locale::Locale;
use kit::web::service_client::ServiceClient;
use maud::{Markup, html};
use stockmesh_proto::finance::v1::{BankLineCandidate, OpenBankLine};

use super::acts::{BANK, written};
use super::pages::{Place, hidden};
use super::texts as say;

/// Id of the list of accounts that fields offer.
const ACCOUNTS: &str = "accounts";
/// Largest amount that is proposed as a bank charge.
const MAX_CHARGE_MINOR: i64 = 5_000;

/// The account that a line's field starts with. Enter accepts it and that can't be taken back, so only likely charges get one.
fn proposed_account(amount_minor: i64) -> Option<&'static str> {
    (-MAX_CHARGE_MINOR..0).contains(&amount_minor).then_some(say::BANK_CHARGES)
}

fn candidate(locale: &Locale, line: &OpenBankLine, one: &BankLineCandidate) -> Markup {
    let difference = line.amount_minor - one.amount_minor;
    let kind = if one.party.is_empty() { one.kind.clone() } else { format!("{} {}", one.party, one.kind) };
    html! {
        (one.document_id) ", " (locale.money(one.amount_minor, &line.currency_code)) " "
        small {
            (kind) " of " (locale.day(&one.date)) ": "
            (one.reasons.join(", ")) ". "
            @if difference != 0 { span.care { (say::differs(&locale.money(difference.abs(), &line.currency_code), difference > 0)) } }
        }
    }
}

fn row(locale: &Locale, place: &Place, line: &OpenBankLine, is_first: bool, may: bool) -> Markup {
    let OpenBankLine { statement_id, line: number, candidates, .. } = line;
    let id = format!("{statement_id}-{number}");
    let best = candidates.first();
    let differs: Vec<&str> = candidates
        .iter()
        .filter(|one| one.amount_minor != line.amount_minor)
        .map(|one| one.document_id.as_str())
        .collect();
    // An exact match hides the field, and a hidden required field would block the form.
    let needs_account = differs.len() == candidates.len();
    let text = if line.text.is_empty() { &line.reference } else { &line.text };
    html! {
        tr aria-current=[is_first.then_some("true")] {
            td { time { (locale.day(&line.date)) } }
            td { (text) @if !line.reference.is_empty() && line.reference != *text { " " small { (line.reference) } } }
            td.number { b { (locale.money(line.amount_minor, &line.currency_code)) } }
            td.number data-name=(say::BANK[2]) { @match best { Some(best) => { (locale.money(best.amount_minor, &line.currency_code)) }, None => { "–" } } }
            @if may {
                td colspan="2" {
                    form.match method="post" action="/books/act" {
                        (hidden(place, "bank"))
                        input type="hidden" name="differs" value=(differs.join(" "));
                        div role="radiogroup" aria-label=(format!("{}: {text}", say::BANK[3])) {
                            @for (n, one) in candidates.iter().enumerate() {
                                label {
                                    input.books[one.amount_minor != line.amount_minor] type="radio" name="line" value=(written(statement_id, *number, &one.document_id))
                                        checked[n == 0] autofocus[is_first && n == 0];
                                    span { (candidate(locale, line, one)) }
                                }
                            }
                            label {
                                input.books type="radio" name="line" value=(written(statement_id, *number, ""))
                                    checked[best.is_none()] autofocus[is_first && best.is_none()];
                                span { (say::ELSE) }
                            }
                            // The stylesheet shows it for a choice that books something.
                            label.account for=(format!("account-{id}")) {
                                (say::ACCOUNT) " "
                                input id=(format!("account-{id}")) name="account" list=(ACCOUNTS) value=[proposed_account(line.amount_minor)] required[needs_account];
                            }
                        }
                        button.main[is_first] { (say::ACCEPT) }
                    }
                }
            } @else {
                td colspan="2" {
                    @if let Some(best) = best { (candidate(locale, line, best)) }
                    small { (say::handed_in(&line.received_by)) }
                }
            }
        }
    }
}

/// The table.
pub fn lines(
    locale: &Locale,
    place: &Place,
    lines: &[OpenBankLine],
    accounts: &[String],
    client: &ServiceClient,
) -> Markup {
    let may = |line: &OpenBankLine| client.may(BANK) && client.is_second_to_named(&line.received_by);
    let clear: Vec<_> = lines
        .iter()
        .filter(|line| may(line))
        .filter_map(|line| Some((line, line.candidates.first().filter(|best| best.is_clear)?)))
        .collect();
    let first = lines.iter().position(may);
    html! {
        div.filter {
            h2 { (say::bank_lines(lines.len())) }
            @if clear.len() > 1 {
                form method="post" action="/books/act" {
                    (hidden(place, "bank"))
                    @for (line, best) in &clear {
                        input type="hidden" name="line" value=(written(&line.statement_id, line.line, &best.document_id));
                    }
                    button { (say::accept_clear(clear.len())) }
                }
            }
            @if first.is_some() { p.last { @for (key, does) in say::KEYS { kbd { (key) } " " (does) " " } } }
        }
        @if !lines.is_empty() {
            datalist id=(ACCOUNTS) { @for account in accounts { option value=(account) {} } }
            table {
                thead { tr { th colspan="2" { (say::BANK[0]) } th.number { (say::BANK[1]) } th.number { (say::BANK[2]) } th colspan="2" { (say::BANK[3]) } } }
                tbody { @for (n, line) in lines.iter().enumerate() { (row(locale, place, line, Some(n) == first, may(line))) } }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_small_amounts_that_leave_the_account_are_proposed_as_charges() {
        assert_eq!([-990, -5_000].map(proposed_account), [Some(say::BANK_CHARGES); 2]);
        assert_eq!([-80_000, -5_001, 990].map(proposed_account), [None; 3]);
    }
}

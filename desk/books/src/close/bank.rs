//! Shows each bank statement line beside its best match. Each line is a form: Enter accepts the selected match, and arrow keys select another. After
//! the page reloads, the next line has the focus. No script is used.

use kit::web::{Cell, Column, Editor, Field, Table, Tone, badge};
use maud::{Markup, html};
use stockmesh_proto::finance::v1::{BankLineCandidate, OpenBankLine};

use super::actions::{BANK, written};
use super::pages::MonthView;
use super::texts as say;
use crate::bookkeeping::full_day;

/// Id of the list of accounts that fields offer.
const ACCOUNTS: &str = "accounts";
const ACCOUNT: Field = Field::text("account", say::ACCOUNT).path("resolution.account").datalist(ACCOUNTS);
/// Largest amount that is proposed as a bank charge.
const MAX_CHARGE_MINOR: i64 = 5_000;

/// The account that a line's field starts with. Enter accepts it and that can't be taken back, so only VAT and likely charges get one.
fn proposed_account(amount_minor: i64, text: &str) -> Option<&'static str> {
    let words: Vec<String> = text.split(|one: char| !one.is_alphabetic()).map(str::to_uppercase).collect();
    let has = |names: [&str; 2]| words.iter().any(|word| names.contains(&word.as_str()));
    if has(["HMRC", "FINANZAMT"]) {
        return has(["VAT", "UMSATZSTEUER"]).then_some(say::VAT_DUE);
    }
    (-MAX_CHARGE_MINOR..0).contains(&amount_minor).then_some(say::BANK_CHARGES)
}

fn candidate(view: &MonthView<'_>, line: &OpenBankLine, one: &BankLineCandidate) -> Markup {
    let (difference, money) =
        (line.amount_minor - one.amount_minor, |minor| view.locale.money(minor, &line.currency_code));
    html! {
        (one.document_id) ", " (money(one.amount_minor)) " "
        @if difference != 0 { (badge(Tone::Care, &say::differs(&money(difference.abs()), difference > 0))) " " }
        small { (one.party) " " (one.kind) " of " (full_day(view.locale, &one.date)) ": " (one.reasons.join(", ")) "." }
    }
}

fn text(line: &OpenBankLine) -> &str {
    if line.text.is_empty() { &line.reference } else { &line.text }
}

/// Whether the form that was just refused is this line's.
fn is_refused(view: &MonthView<'_>, line: &OpenBankLine) -> bool {
    view.refused.is_some_and(|(form, _)| form.get("line").starts_with(&written(&line.statement_id, line.line, "")))
}

fn match_form(view: &MonthView<'_>, line: &OpenBankLine, has_focus: bool) -> Markup {
    let value = |document: &str| written(&line.statement_id, line.line, document);
    let refused = view.refused.filter(|_| is_refused(view, line));
    let best = value(line.candidates.first().map_or("", |best| best.document_id.as_str()));
    let chosen = refused.map_or(best.as_str(), |(form, _)| form.get("line"));
    let account = refused
        .map_or(proposed_account(line.amount_minor, &line.text).unwrap_or_default(), |(form, _)| form.get("account"));
    let editor = Editor::retry(view.locale, refused).with(&ACCOUNT, account);
    let option = |document: &str, needs_account: bool, label: Markup| {
        let is_chosen = value(document) == chosen;
        html! { label {
            input.books[needs_account] type="radio" name="line" value=(value(document)) checked[is_chosen] autofocus[has_focus && is_chosen];
            span { (label) }
        } }
    };
    let differing = line.candidates.iter().filter(|one| one.amount_minor != line.amount_minor);
    let differing: Vec<&str> = differing.map(|one| one.document_id.as_str()).collect();
    let content = html! { div.match {
        div role="radiogroup" aria-label=(format!("{}: {}", say::BEST_MATCH, text(line))) {
            @for one in &line.candidates { (option(&one.document_id, one.amount_minor != line.amount_minor, candidate(view, line, one))) }
            (option("", true, html! { (say::ELSE) }))
            div.account { (editor.field(&ACCOUNT)) }
        }
        // An exact match hides the account, and a hidden required field would block the form.
        button.main[has_focus] formnovalidate[differing.len() < line.candidates.len()] { (say::ACCEPT) }
    } };
    view.form(&[("do", "bank"), ("differs", &differing.join(" "))], content)
}

/// The card of the open bank lines.
pub fn lines(view: &MonthView<'_>, lines: &[OpenBankLine], accounts: &[String]) -> Markup {
    let may = |line: &OpenBankLine| view.client.may(BANK) && view.client.is_second_to_named(&line.received_by);
    let clear = lines.iter().filter(|line| may(line)).filter_map(|line| {
        let best = line.candidates.first().filter(|best| best.is_clear)?;
        Some(written(&line.statement_id, line.line, &best.document_id))
    });
    let clear: Vec<String> = clear.collect();
    let all_clear: Vec<(&str, &str)> =
        clear.iter().map(|line| ("line", line.as_str())).chain([("do", "bank")]).collect();
    let focus = lines.iter().find(|line| is_refused(view, line)).or_else(|| lines.iter().find(|line| may(line)));
    let table = Table::<OpenBankLine>::new()
        .column(say::STATEMENT, |line| {
            let reference = if line.reference == text(line) { "" } else { &line.reference };
            Cell::text(text(line)).note(format!("{} {reference}", full_day(view.locale, &line.date)))
        })
        .column(say::BANK, |line| Cell::money(line.amount_minor, &line.currency_code))
        .column(say::BOOKS, |line| {
            line.candidates
                .first()
                .map_or(Cell::text("–"), |best| Cell::money(best.amount_minor, &line.currency_code))
        })
        .column(Column::page_only(say::BEST_MATCH).class("full"), |line| {
            if may(line) {
                return Cell::markup(match_form(view, line, focus == Some(line)));
            }
            let best = line.candidates.first().map(|best| candidate(view, line, best));
            Cell::markup(best.unwrap_or_default()).note(say::imported_by(&line.received_by))
        });
    html! { section.card {
        header {
            h2 { (say::bank_lines(lines.len())) }
            @if clear.len() > 1 { (view.form(&all_clear, html! { button { (say::accept_clear(clear.len())) } })) }
            @if focus.is_some() { small.last.wide-only { @for (key, does) in say::KEYS { kbd { (key) } " " (does) " " } } }
        }
        datalist id=(ACCOUNTS) { @for account in accounts { option value=(account) {} } }
        @if !lines.is_empty() { (table.render(view.locale, lines)) }
    } }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_small_amounts_that_leave_the_account_are_proposed_as_charges() {
        assert_eq!([-990, -5_000].map(|minor| proposed_account(minor, "FEE")), [Some(say::BANK_CHARGES); 2]);
        assert_eq!([-80_000, -5_001, 990].map(|minor| proposed_account(minor, "FEE")), [None; 3]);
        assert_eq!(["HMRC VAT 123", "HMRC PAYE"].map(|text| proposed_account(-990, text)), [Some(say::VAT_DUE), None]);
    }
}

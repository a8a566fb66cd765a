//! The lines of an account. Each open line is a form: Enter accepts its match, and the next line then has the focus.

use kit::web::request::Visitor;
use kit::web::{Cell, Column, Table, Tone, badge};
use maud::{Html, html};
use stockmesh_proto::feed::v1::BankPartKind;
use stockmesh_proto::finance::v1::BankAccountLine;

use super::account::{Key, form};
use super::parts::{self, Match, Part, encoded, text};
use super::{MATCH, split, texts as say};
use crate::bookkeeping::{Chart, full_day};

/// Clear matches that one form carries, in bytes before the browser escapes them.
const MAX_CLEAR_BYTES: usize = 24_000;

fn table<'a>(visitor: &'a Visitor, key: &'a Key) -> Table<'a, BankAccountLine> {
    Table::<BankAccountLine>::new()
        .column(say::LINE, |line| {
            let reference = if line.reference == text(line) { "" } else { &line.reference };
            Cell::text(text(line)).note(format!("{} {reference}", full_day(&visitor.locale, &line.date)))
        })
        .column(say::AMOUNT, |line| Cell::money(line.amount_minor, &key.currency))
}

fn proposed(line: &BankAccountLine) -> String {
    encoded(&Match::of(line, line.items.iter().map(Part::of).collect()))
}

fn may_accept(visitor: &Visitor, line: &BankAccountLine) -> bool {
    let client = visitor.client();
    client.may(MATCH) && (!line.needs_second_person || client.is_second_to_named(&line.received_by))
}

fn proposal(visitor: &Visitor, key: &Key, line: &BankAccountLine, (at, has_focus): (usize, bool)) -> Html {
    let content = html! {
        div.match {
            div {
                (parts::summary(visitor, &line.items, &key.currency))
                small {
                    @if line.is_clear { (badge(Tone::Fine, say::CLEAR_MATCH)) } @else { (badge(Tone::Care, say::CHECK_MATCH)) }
                    @if !line.rule.is_empty() { " " (say::by_rule(&line.rule)) }
                    @if visitor.client().may(MATCH) {
                        " " a href=(split::link(key, line)) aria-label=(say::of_line(say::CHANGE, text(line))) { (say::CHANGE) }
                        @if !may_accept(visitor, line) { " " (say::imported_by(&line.received_by)) }
                    }
                }
            }
            @if may_accept(visitor, line) {
                button.main[has_focus] autofocus[has_focus] aria-label=(say::of_line(say::MATCH, text(line))) { (say::MATCH) }
            }
        }
    };
    form(visitor, &[("do", "match"), ("match", &proposed(line)), ("at", &at.to_string())], content)
}

/// The form of a line without a proposal, which posts all of it to one account.
fn to_account(
    visitor: &Visitor,
    key: &Key,
    line: &BankAccountLine,
    options: &Html,
    (at, has_focus): (usize, bool),
) -> Html {
    let (label, rule) = (|what| say::of_line(what, text(line)), parts::rule_text(text(line)));
    let content = html! {
        div.match {
            div {
                p.row {
                    select name="account" required autofocus[has_focus] aria-label=(label(say::ACCOUNT)) { (options) }
                    input.rate name="rate" inputmode="decimal" placeholder=(say::VAT) aria-label=(label(say::VAT));
                    @if rule.chars().count() > 2 { label.tick title=(say::rule_kept(&rule)) { input type="checkbox" name="rule" value=(rule); (say::REMEMBER) } }
                }
                small { a href=(split::link(key, line)) aria-label=(label(say::FIND)) { (say::FIND) } }
            }
            button aria-label=(label(say::MATCH)) { (say::MATCH) }
        }
    };
    let whole = encoded(&Match::of(line, vec![Part::new(BankPartKind::Account, "", line.amount_minor)]));
    form(visitor, &[("do", "post"), ("match", &whole), ("at", &at.to_string())], content)
}

pub fn open(visitor: &Visitor, key: &Key, lines: &[BankAccountLine], chart: &Chart) -> Html {
    if lines.is_empty() {
        return html! { div.card { p.empty { (say::ALL_MATCHED) } } };
    }
    let (options, mut bytes) = (parts::account_options(&parts::accounts(visitor, chart), ""), 0);
    let fits = |one: &String| {
        bytes += one.len();
        bytes <= MAX_CLEAR_BYTES
    };
    let clear: Vec<String> =
        lines.iter().filter(|line| line.is_clear && may_accept(visitor, line)).map(proposed).take_while(fits).collect();
    let all: Vec<(&str, &str)> = clear.iter().map(|one| ("match", one.as_str())).chain([("do", "match")]).collect();
    let focus = visitor.query.number("at").unwrap_or(0).min(lines.len() - 1);
    let table = table(visitor, key).column(Column::page_only(say::BEST_MATCH).class("full wide"), |line| {
        let at = lines.iter().position(|other| std::ptr::eq(other, line)).unwrap_or(0);
        Cell::markup(match line.items.as_slice() {
            [] if may_accept(visitor, line) => to_account(visitor, key, line, &options, (at, at == focus)),
            [] if visitor.client().may(MATCH) => html! {
                a href=(split::link(key, line)) aria-label=(say::of_line(say::FIND, text(line))) { (say::FIND) }
                " " small { (say::NOT_TO_ACCOUNT) }
            },
            [] => html! {},
            _ => proposal(visitor, key, line, (at, at == focus)),
        })
    });
    html! {
        section.card {
            @if clear.len() > 1 { header { (form(visitor, &all, html! { button.main { (say::match_clear(clear.len())) } })) } }
            (table.render(&visitor.locale, lines))
        }
    }
}

pub fn matched(visitor: &Visitor, key: &Key, lines: &[BankAccountLine]) -> Html {
    let table = table(visitor, key).column(Column::page_only(say::MATCH).class("full wide"), |line| {
        let content = html! {
            div.match {
                div {
                    (parts::summary(visitor, &line.items, &key.currency))
                    small { @if line.matched_by.is_empty() { (say::ON_IMPORT) } @else { (say::matched_by(&line.matched_by, &line.note)) } }
                }
                @if visitor.client().may(MATCH) { button aria-label=(say::of_line(say::UNDO, text(line))) { (say::UNDO) } }
            }
        };
        Cell::markup(form(visitor, &[("do", "undo"), ("statement", &line.statement_id), ("line", &line.line.to_string())], content))
    });
    html! { div.card { @if lines.is_empty() { p.empty { (say::NONE_MATCHED) } } @else { (table.render(&visitor.locale, lines)) } } }
}

//! The page of one count: its progress and lines, its review, and its cancellation.

use std::collections::{BTreeMap, BTreeSet};

use desk_base::decisions::kinds::{MAX_NOTE, Subject};
use desk_base::decisions::{self, statuses};
use desk_base::sales::today;
use desk_catalog::items::catalog::names;
use kit::store::Connection;
use kit::web::request::{Form, Visitor, address};
use kit::web::{
    Cell, Column, Editor, ExportFormat, Field, Head, Reply, Table, Tone, action, badge, card, export_menu, facts,
    hidden, history, notice, post_form,
};
use maud::{Html, html};
use stockmesh_office_proto::v1::{GetStockCountRequest, GetStockCountResponse, StockCount, StockCountLine};
use stockmesh_proto::feed::v1::site_decision::About;
use stockmesh_proto::feed::v1::{CheckedCountReview, CountCancellation, CountReview, CountState};
use stockmesh_types::{Reason, Reject};

use super::{count_address, unless_hidden};
use crate::counts::{texts as say, views};
use crate::stock;

const NOTE: Field = Field::text("note", say::NOTE).optional().max_length(MAX_NOTE).path("review.note");
/// Field of the lines that are ticked for a recount.
const LINE: &str = "line";
const SHOW_STOCK: &str = "stockmesh.office.v1.StockLevelService/ListStockLevels";

fn item_of(line: &StockCountLine) -> &str {
    line.stock_key.as_ref().map_or("", |key| key.item.as_str())
}

/// The count of the address, and the names of its items.
async fn load(visitor: &Visitor) -> Result<(GetStockCountResponse, BTreeMap<String, String>), Reject> {
    let (node, count_id) = (visitor.query.get("site").to_owned(), visitor.query.get("id").to_owned());
    let viewer = visitor.credentials.clone();
    let read = move |connection: &Connection| {
        let found = views::get(connection, &viewer, &GetStockCountRequest { node, count_id })?;
        let names = names(connection, found.lines.iter().map(item_of))?;
        Ok((found, names))
    };
    visitor.desk.readers.read(read).await
}

/// For each item with a surplus that is not booked yet, the transfers and due deliveries that may explain it.
async fn owed_goods(
    visitor: &Visitor,
    count: &StockCount,
    lines: &[StockCountLine],
) -> Result<BTreeMap<String, String>, Reject> {
    let is_reviewed = count.state() == CountState::InReview && !count.hides_expected;
    let over = lines.iter().filter(|line| is_reviewed && line.difference > 0 && !line.booked);
    let items: BTreeSet<String> = over.map(|line| item_of(line).to_owned()).collect();
    let (node, day) = (count.node.clone(), today(&visitor.desk));
    let read = move |connection: &Connection| {
        let mut notes = BTreeMap::new();
        for item in items {
            let note = say::not_received(&stock::owed(connection, &item, &node, day)?);
            notes.insert(item, note);
        }
        Ok(notes)
    };
    visitor.desk.readers.read(read).await
}

fn table<'a>(
    visitor: &Visitor,
    count: &'a StockCount,
    names: &'a BTreeMap<String, String>,
    owed: &'a BTreeMap<String, String>,
) -> Table<'a, StockCountLine> {
    let sees_stock = visitor.client().may(SHOW_STOCK);
    Table::<StockCountLine>::new()
        .column(Column::new(say::ITEM, "item"), move |line| {
            let item = item_of(line);
            let name = names.get(item).filter(|name| !name.is_empty()).map_or(item, String::as_str);
            let cell = Cell::text(name).note(say::place(item, &line.bin, &line.lot));
            if sees_stock { cell.link(address("/stock/item", &[("item", item)])) } else { cell }
        })
        .column(Column::export_only("sku"), |line| Cell::text(item_of(line)))
        .column(Column::export_only("bin"), |line| Cell::text(&line.bin))
        .column(Column::export_only("lot"), |line| Cell::text(&line.lot))
        .column(Column::new(say::EXPECTED, "expected"), move |line| unless_hidden(count, line.expected))
        .column(Column::new(say::COUNTED, "counted"), |line| {
            let cell = Cell::number(line.counted);
            if line.attempts > 1 { cell.note(say::before(line.previous_counted)) } else { cell }
        })
        .column(Column::new(say::DIFFERENCE, "difference"), move |line| {
            let note = owed.get(item_of(line)).filter(|_| line.difference > 0).cloned();
            let cell = unless_hidden(count, line.difference).note(note.unwrap_or_default());
            if line.difference == 0 { cell } else { cell.shown(badge(Tone::Care, &format!("{:+}", line.difference))) }
        })
        .column(Column::new(say::COUNTER, "counted_by"), |line| Cell::text(line.counter.trim_start_matches("system/")))
}

/// The reason why the visitor can't review the count, or can't see all of it.
fn hindrance(count: &StockCount) -> Option<&'static str> {
    match count.state() {
        _ if count.is_interrupted => Some(say::INTERRUPTED),
        CountState::InReview if !count.has_role => Some(say::FOR_REVIEWER),
        CountState::InReview if count.is_own => Some(say::OWN),
        _ => count.hides_expected.then_some(say::BLIND),
    }
}

fn sidebar(visitor: &Visitor, count: &StockCount, may_cancel: bool) -> Html {
    let locale = &visitor.locale;
    let details = facts(&[
        (say::SITE, &locale.site(&count.node)),
        (say::SCOPE, &count.scope_summary),
        (say::KIND, &say::kind(count.blind)),
        (say::NOTE, &count.reference),
    ]);
    let events = count.history.iter().rev().map(|event| {
        let what = html! { (say::state(event.state()).1) @if !event.note.is_empty() { ": " (event.note) } };
        (what, html! { (event.by.trim_start_matches("system/")) ", " (locale.time(event.time_ms)) })
    });
    let button =
        html! { div.body { p.quiet { (say::CANCEL_EFFECT) } button name="do" value="cancel" { (say::CANCEL) } } };
    let cancel = post_form(&count_address(&count.node, &count.count_id), &[], button);
    html! {
        @if may_cancel { (card(say::ACTIONS, action(say::CANCEL, false, cancel))) }
        (card(say::DETAILS, details))
        (card(say::HISTORY, history(events)))
    }
}

async fn page(visitor: &Visitor, refused: Option<(&Form, &Reject)>) -> Reply {
    let (GetStockCountResponse { count, mut lines, site_problem, .. }, names) = load(visitor).await?;
    let (count, locale) = (count.unwrap_or_default(), &visitor.locale);
    let owed = owed_goods(visitor, &count, &lines).await?;
    let mut table = table(visitor, &count, &names, &owed);
    if let Some(format) = ExportFormat::of(&visitor.query)? {
        return table.export(locale, format, "count", &lines).await;
    }
    let mut sent = statuses::load(visitor, &count.node, Subject::Count(&count.count_id).to_string()).await?;
    sent.truncate(1);
    let is_open = !matches!(count.state(), CountState::Approved | CountState::Cancelled);
    let may_decide = is_open && count.has_role && site_problem.is_empty() && !sent.iter().any(statuses::is_pending);
    let may_review = may_decide && !count.is_own && !count.exception_id.is_empty();
    lines.sort_by_key(|line| line.difference == 0);
    if may_review {
        table = table.column(Column::page_only(say::RECOUNT), move |line| {
            if line.booked {
                return Cell::text(say::BOOKED);
            }
            let number = line.line.to_string();
            let is_ticked = refused.is_some_and(|(form, _)| form.all(LINE).any(|ticked| ticked == number));
            Cell::tick(LINE, &number, is_ticked, &say::line(line.line))
        });
    }
    let lines = card(
        say::LINES,
        html! { @if lines.is_empty() { p.empty { (say::NO_LINES) } } @else { div.list { (table.render(locale, &lines)) } } },
    );
    let editor = Editor::retry(locale, refused);
    let content = if may_review {
        // Enter presses the first button, and a recount books nothing.
        let review = html! {
            (hidden(&[("exception", &count.exception_id)]))
            div.body { (editor.field(&NOTE)) }
            footer {
                small { (say::REVIEW_EFFECT) }
                button name="do" value="recount" { (say::REQUEST_RECOUNT) }
                button.main name="do" value="approve" { (say::APPROVE) }
            }
        };
        editor.form(&count_address(&count.node, &count.count_id), html! { (lines) (card(say::REVIEW, review)) })
    } else {
        lines
    };
    let may_cancel = may_decide && !(count.is_own && count.state() == CountState::InReview);
    let main = html! {
        (statuses::notices(visitor, &sent))
        @if is_open && !site_problem.is_empty() { (notice(Tone::Care, &site_problem)) }
        @if let Some(text) = hindrance(&count) { (notice(Tone::Info, text)) }
        div.split { div.stack { (content) } div.stack { (sidebar(visitor, &count, may_cancel)) } }
    };
    let (tone, word) = say::status(&count);
    let head = Head::new(say::title(&count.count_id, &locale.site(&count.node)))
        .badges(badge(tone, word))
        .line(say::result(&count))
        .actions(export_menu(visitor));
    Ok(visitor.page(head, main))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(views::GET)?;
    page(&visitor, None).await
}

fn read(count_id: &str, form: &Form) -> Result<About, Reject> {
    let (count_id, note) = (count_id.to_owned(), form.get(NOTE.name).trim().to_owned());
    let lines: Vec<u32> = form.all(LINE).filter_map(|line| line.parse().ok()).collect();
    let approved = match form.get("do") {
        "cancel" => return Ok(About::CountCancellation(CountCancellation { count_id, note })),
        "approve" => lines.is_empty(),
        "recount" => false,
        _ => return Err(Reject::new(Reason::MissingField, say::NO_ACTION)),
    };
    let approves_others = !approved && form.get("do") == "approve";
    let review = Some(CountReview { count_id, approved, lines, note, approves_others });
    Ok(About::CheckedCount(CheckedCountReview { review, exception_id: form.get("exception").to_owned() }))
}

async fn send(visitor: &Visitor, form: &Form) -> Result<(), Reject> {
    let (about, request_id) = (read(visitor.query.get("id"), form)?, form.request()?);
    decisions::send(&visitor.client(), visitor.query.get("site"), &request_id, about).await.map(drop)
}

pub async fn decide(visitor: Visitor, form: Form) -> Reply {
    visitor.may(views::GET)?;
    let (node, count_id) = (visitor.query.get("site"), visitor.query.get("id"));
    match send(&visitor, &form).await {
        Err(reject) if form.get("do") != "cancel" && reject.reason != Reason::NotAllowed => {
            page(&visitor, Some((&form, &reject))).await
        }
        outcome => {
            let outcome = outcome.map(|()| decisions::sent(&visitor.locale, node));
            Ok(visitor.finish(&count_address(node, count_id), outcome))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decision(fields: &str) -> Result<About, Reject> {
        read("c1-1", &Form::of(&format!("/?exception=x1-4&{fields}").parse().unwrap()))
    }

    #[test]
    fn lines_ticked_for_a_recount_are_never_booked() {
        for (button, approves_others) in [("approve", true), ("recount", false)] {
            let Ok(About::CheckedCount(checked)) = decision(&format!("do={button}&line=2&line=5")) else {
                panic!("no review")
            };
            let review = checked.review.unwrap();
            assert_eq!(review.approves_others, approves_others);
            assert_eq!((review.approved, review.lines, checked.exception_id.as_str()), (false, vec![2, 5], "x1-4"));
        }
    }

    #[test]
    fn a_form_without_a_button_decides_nothing() {
        assert_eq!(decision("note=x").unwrap_err().reason, Reason::MissingField);
    }
}

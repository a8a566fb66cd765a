//! Goods that are here but not for sale, each with the decisions that the person may make.

pub(super) mod steps;
pub(super) mod texts;

use axum::response::Response;
use maud::{Html, html};
use stockmesh_node_core::command::EMPTY_BIN;
use stockmesh_node_core::site::ExceptionId;
use stockmesh_node_core::{Document, DocumentKind};
use stockmesh_proto::common::v1::Condition;
use stockmesh_proto::desk::v1::site_finding::About;
use stockmesh_proto::desk::v1::{FindingState, HeldGoods};
use stockmesh_proto::feed::v1::InboundKind;
use stockmesh_proto::node::v1::NodeException;
use stockmesh_types::{ItemId, OrderId, Reject, StockKey};

use super::Floor;
use super::frame::visit::{Visit, fields};
use super::jobs::{Line, line_of};
use super::people::Person;
use super::receiving::Senders;
use super::stock::goods;
use super::texts::{Texts, filled};
use crate::copies::items::Finding;
use crate::decisions::held_goods;
use crate::writer::View;

const MOST_ROWS: usize = 100;
/// Only people who may call this method restock a held return, which may be defective.
pub const RESTOCKS_RETURNS: &str = "ExceptionService/ResolveException";

/// Units about which one decision is made.
#[derive(Default)]
struct Row {
    goods: Line,
    quantity: i64,
    why: String,
    /// Method that the decision calls.
    method: &'static str,
    step: &'static str,
    fields: Vec<(&'static str, String)>,
    /// Value and label of each button.
    choices: Vec<(&'static str, &'static str)>,
}

/// Whether an exception holds units of a line of which more came than was ordered. Only the desk can check those against the approval limit.
pub fn exceeds_order(view: &View<'_>, exception: &str) -> bool {
    let is_covered = || {
        let site = view.state.site();
        let held = site.exception(exception.parse::<ExceptionId>().ok()?)?.held.as_ref()?;
        let delivery = site.inbound(&OrderId::new(&held.inbound_id).ok()?)?;
        let line = delivery.lines.iter().find(|line| line.line == held.inbound_line)?;
        Some(delivery.kind() == InboundKind::Transfer || line.received <= line.expected)
    };
    is_covered() != Some(true)
}

fn of_stock(view: &View<'_>, texts: &Texts, held: HeldGoods) -> Row {
    let (t, stock) = (&texts.held, held.stock.unwrap_or_default());
    let row = Row { goods: goods(view, &stock.stock_key), quantity: stock.quantity, ..Row::default() };
    if !held.exception_id.is_empty() {
        let delivery = held.inbound_id.split_once('/').map_or("", |(_, number)| number);
        let mut why = filled(if held.arrived_damaged { t.arrived_damaged } else { t.surplus }, &[("id", &delivery)]);
        let mut choices = vec![("refuse", t.send_back)];
        if exceeds_order(view, &held.exception_id) {
            why = format!("{why} {}", t.buyer_accepts);
        } else {
            choices.push(("accept", texts.counts.accept));
        }
        let (method, fields) = ("InboundService/ResolveReceiptDifference", vec![("exception", held.exception_id)]);
        return Row { why, method, step: "held-receipt", fields, choices, ..row };
    }
    let state = match stock.condition() {
        _ if held.expired => t.expired,
        Condition::Damaged => texts.damaged,
        _ => t.quarantined,
    };
    let why = [state, &stock.bin, &stock.lot, &stock.serial]
        .into_iter()
        .filter(|part| !part.is_empty())
        .collect::<Vec<_>>()
        .join(" · ");
    let choices =
        (!held.expired).then_some(("restock", t.restock)).into_iter().chain([("write-off", t.write_off)]).collect();
    let fields = vec![
        ("condition", stock.condition.to_string()),
        ("lot", stock.lot),
        ("bin", stock.bin),
        ("serial", stock.serial),
    ];
    Row { why, method: "StockService/MoveStock", step: "held-stock", fields, choices, ..row }
}

fn of_loss(view: &View<'_>, t: &Texts, open: NodeException) -> Row {
    let (raised, person) = (open.raised.unwrap_or_default(), open.reported_by.unwrap_or_default().id);
    let mut why = filled(t.held.reported_lost, &[("person", &person)]);
    if raised.document_kind == EMPTY_BIN && !raised.document_id.is_empty() {
        why = format!("{} · {why}", raised.document_id);
    }
    Row {
        goods: goods(view, &raised.stock_key),
        quantity: open.reported_lost,
        why,
        method: "ExceptionService/ResolveException",
        step: "held-loss",
        fields: vec![("exception", raised.exception_id)],
        choices: vec![("restock", t.held.restock), ("write-off", t.held.write_off)],
    }
}

/// A row for each uninspected return, and one without buttons for units whose return is not listed.
fn of_returns(view: &View<'_>, t: &Texts, key: &StockKey, mut pending: i64) -> Vec<Row> {
    let document = |kind, id: &str| view.archive.document(kind, &OrderId::new(id).ok()?);
    let row = |quantity| Row {
        goods: line_of(view, key, String::new()),
        quantity,
        why: t.held.returned.to_owned(),
        ..Row::default()
    };
    let mut rows = Vec::new();
    if let Some(Document::ItemNotes(notes)) = document(DocumentKind::ItemNotes, key.item.as_str()) {
        for id in notes.open_returns {
            let Some(Document::Return(of)) = document(DocumentKind::Return, &id) else { continue };
            let left = of.quantity - of.inspected;
            if left > 0 && of.stock_key == *key {
                pending -= left;
                let choices = vec![("restock", t.held.restock), ("write-off", t.held.write_off)];
                rows.push(Row {
                    method: "NodeService/InspectReturn",
                    step: "held-return",
                    fields: vec![("return", id)],
                    choices,
                    ..row(left)
                });
            }
        }
    }
    rows.extend((pending > 0).then(|| row(pending)));
    rows
}

fn rows(view: &View<'_>, t: &Texts) -> Vec<Row> {
    let exceptions = held_goods::open_exceptions(view.state);
    let stock = held_goods::list(view, &exceptions, MOST_ROWS).into_iter().map(|held| of_stock(view, t, held));
    let losses = exceptions.into_iter().filter(|open| open.reported_lost > 0).map(|open| of_loss(view, t, open));
    let returned = view.state.blocked_cells().filter(|(_, cell)| cell.return_pending > 0);
    let returns = returned.flat_map(|(key, cell)| of_returns(view, t, key, cell.return_pending));
    losses.chain(returns).chain(stock).take(MOST_ROWS).collect()
}

/// Number of entries on the page.
pub async fn count(floor: &Floor, person: &Person) -> usize {
    let t = person.texts;
    let rows = floor.look(person, "StockService/ListHoldings", move |view| Ok(rows(view, t).len())).await;
    rows.unwrap_or(0) + floor.items(person).findings().await.iter().filter(|one| is_shown(one)).count()
}

fn draw(visit: &Visit, row: &Row) -> Html {
    let Row { goods, quantity, why, method, step, choices, .. } = row;
    let needs_manager = *step == "held-return" && !visit.may(RESTOCKS_RETURNS);
    html! {
        li {
            span { @if !goods.appearance.picture.is_empty() { img src=(goods.appearance.picture) alt=""; } (goods.name) } " " b { (quantity) }
            small { (why) }
            @if !choices.is_empty() && visit.may(method) {
                form.field.decide method="post" action="/do" {
                    (fields(step, "/held", &[("item", &goods.key), ("seen", &quantity.to_string())]))
                    @for (name, value) in &row.fields { input type="hidden" name=(name) value=(value); }
                    // Enter presses a form's first button, unless that is disabled.
                    input type="submit" disabled hidden;
                    input.few name="quantity" type="number" min="1" max=(quantity) value=(quantity) aria-label=(visit.t.quantity) required;
                    @for (value, word) in choices { @if !needs_manager || *value != "restock" { button name="choice" value=(value) { (word) } } }
                }
                @if needs_manager { small { (visit.t.held.manager_restocks) } }
            } @else { small { (visit.t.held.manager_decides) } }
        }
    }
}

/// Whether staff need to know of a finding. A barcode works while it waits.
fn is_shown(finding: &Finding) -> bool {
    matches!(finding.report.about, Some(About::Delivery(_))) || finding.answer.state() == FindingState::Rejected
}

fn draw_finding(view: &View<'_>, t: &Texts, senders: &Senders, finding: &Finding) -> Html {
    let name =
        |sku: &str| ItemId::new(sku).map(|id| line_of(view, &StockKey::of(id), String::new()).name).unwrap_or_default();
    let is_rejected = finding.answer.state() == FindingState::Rejected;
    html! {
        li {
            @match &finding.report.about {
                Some(About::Delivery(delivery)) => {
                    span { (t.delivery(&delivery.delivery_note, senders.supplier(&delivery.supplier_id))) }
                    @for line in &delivery.lines { small { (line.quantity) " × " (name(&line.item)) } }
                    small { (if is_rejected { t.receiving.delivery_rejected } else { t.receiving.delivery_waits }) }
                }
                Some(About::Barcode(found)) => { span { (name(&found.item)) } small { (filled(t.stock.barcode_rejected, &[("code", &found.code)])) } }
                None => {}
            }
            @if is_rejected {
                small { (finding.answer.message) }
                form.field.decide method="post" action="/do" { (fields("dismiss", "/held", &[("finding", &finding.key)])) button { (t.it_is_done) } }
            }
        }
    }
}

pub(super) async fn show(visit: Visit) -> Result<Response, Reject> {
    let (t, senders) = (visit.t, Senders::of(&visit.floor, &visit.person).await);
    let findings = visit.floor.items(&visit.person).findings().await;
    let look = move |view: &View<'_>| {
        let findings = findings.iter().filter(|one| is_shown(one)).map(|one| draw_finding(view, t, &senders, one));
        Ok((rows(view, t), findings.collect::<Vec<_>>()))
    };
    let (mut rows, findings) = visit.look("StockService/ListHoldings", look).await?;
    let goods = rows.iter_mut().map(|row| &mut row.goods).collect();
    visit.describe(goods).await;
    let main = html! {
        section.plate { h1 { (if rows.is_empty() && findings.is_empty() { t.held.nothing_held } else { t.held.held }) } }
        ol.lines { @for finding in &findings { (finding) } @for row in &rows { (draw(&visit, row)) } }
    };
    Ok(visit.page(t.held.held, &main, &html! { a.button href="/" { (t.home) } }))
}

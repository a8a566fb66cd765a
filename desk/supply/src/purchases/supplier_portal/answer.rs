//! The supplier's answer: a confirmation, or a request for other dates or quantities.

use axum::response::Response;
use kit::store::Connection;
use kit::web::page::redirect;
use kit::web::request::Form;
use kit::web::{Editor, Field, card, hidden};
use maud::html;
use stockmesh_desk_core::purchase_documents::DocumentLine;
use stockmesh_desk_core::purchases::is_open;
use stockmesh_desk_core::supplier_changes::LineChange;
use stockmesh_office_proto::v1::ConfirmPurchaseRequest;
use stockmesh_types::{Reason, Reject};

use super::responses::{self, SupplierResponse};
use super::texts as say;
use super::view::{Portal, outward};
use crate::purchases;
use crate::purchases::documents::texts as paper;

const MAX_UNITS: i64 = 1_000_000_000;
const ALL_DATE: Field =
    Field::date("date", "New delivery date").optional().hint("For all lines whose date you leave as ordered.");
const REFERENCE: Field = Field::text("reference", "Your order number").optional().max_length(64);
const COMMENT: Field = Field::area("comment", "Message to the buyer", 3).optional().max_length(500);

/// The two fields of a line.
struct LineFields<'a> {
    line: &'a DocumentLine,
    names: [String; 2],
}

impl<'a> LineFields<'a> {
    fn new(line: &'a DocumentLine) -> Self {
        Self { line, names: ["units", "date"].map(|name| format!("{name}-{}", line.line)) }
    }

    fn units(&self) -> Field<'_> {
        Field::number(&self.names[0], say::UNITS_IN_ALL, self.line.received, MAX_UNITS)
    }

    fn date(&self) -> Field<'_> {
        Field::date(&self.names[1], say::DELIVERY_DATE)
    }
}

fn page(portal: &Portal, editor: &Editor) -> Response {
    let order = html! { div.body { div.fields { (editor.field(&ALL_DATE)) (editor.field(&REFERENCE)) } (editor.field(&COMMENT)) } };
    let lines = html! { @for fields in portal.open_lines().map(LineFields::new) {
        div.card { div.body { fieldset {
            legend { b { bdi { (fields.line.name) } } br; small { (paper::item_numbers(fields.line)) br; (say::ordered(fields.line)) } }
            div.fields { (editor.field(&fields.units())) (editor.field(&fields.date())) }
        } } }
    } };
    let fields = html! {
        (hidden(&[("version", &portal.document.order.version.to_string())]))
        (card(say::WHOLE_ORDER, order))
        (lines)
        p.quiet { (say::ANSWER_EFFECT) }
        div { button.main { (say::SEND_ANSWER) } }
    };
    portal.form_page(say::CHANGE, "answer", editor, fields)
}

/// The form with the order's values, or those of the request that waits.
fn filled(portal: &Portal) -> Editor {
    let waiting = portal.waiting().cloned().unwrap_or_default();
    let editor = Editor::new(&portal.locale).with(&REFERENCE, waiting.reference).with(&COMMENT, waiting.comment);
    portal.open_lines().map(LineFields::new).fold(editor, |editor, fields| {
        let asked = waiting.changes.iter().find(|change| change.line == fields.line.line).cloned().unwrap_or_default();
        let (units, date) =
            (asked.quantity.unwrap_or(fields.line.quantity), asked.date.unwrap_or_else(|| fields.line.date.clone()));
        editor.with(&fields.units(), units.to_string()).with(&fields.date(), date)
    })
}

pub async fn show(portal: Portal) -> Response {
    page(&portal, &filled(&portal))
}

fn entered_changes(portal: &Portal, editor: &Editor) -> Result<Vec<LineChange>, Reject> {
    let all_date = Some(portal.coming_date(editor, &ALL_DATE)?).filter(|date| !date.is_empty());
    let mut changes = Vec::new();
    for fields in portal.open_lines().map(LineFields::new) {
        let is_as_ordered = editor.get(&fields.date()) == fields.line.date;
        let date = if is_as_ordered { all_date.clone() } else { Some(portal.coming_date(editor, &fields.date())?) };
        let change = LineChange { line: fields.line.line, quantity: Some(editor.number(&fields.units())?), date };
        changes.extend(change.against(&portal.document.order));
    }
    Ok(changes)
}

async fn record(portal: &Portal, editor: &Editor, form: &Form) -> Result<(), Reject> {
    let changes = if form.get("do") == "confirm" { Ok(Vec::new()) } else { entered_changes(portal, editor) };
    let (request_id, reference, comment) = (form.request()?, editor.text(&REFERENCE)?, editor.text(&COMMENT)?);
    // It is printed on the order, and a character without a font would stop every later PDF.
    if !reference.is_ascii() {
        return Err(editor.blame(&REFERENCE, Reject::new(Reason::InvalidValue, say::PLAIN_REFERENCE)));
    }
    let (order_id, actor, version) = (portal.document.content.number.clone(), portal.actor(), form.number("version"));
    let store = move |connection: &Connection| {
        if responses::is_repeat(&responses::of_order(connection, &order_id)?, &request_id)? {
            return Ok(());
        }
        let order = purchases::get(connection, &order_id)?;
        if version != Some(order.version) || !is_open(&order) {
            return Err(Reject::new(Reason::PurchaseOrderState, paper::CHANGED_SINCE).into());
        }
        let changes = changes?;
        // A message may dispute a price, so a person reads it before the order counts as confirmed.
        let is_waiting = !changes.is_empty() || !comment.is_empty();
        let summary = if is_waiting { say::request(&order, &changes) } else { say::CONFIRMED.to_owned() };
        if !is_waiting {
            let request = ConfirmPurchaseRequest {
                purchase_order_id: order_id.clone(),
                supplier_reference: reference.clone(),
                ..Default::default()
            };
            purchases::confirm(connection, &actor, &request)?;
        }
        responses::settle(connection, &order_id, say::REPLACED, None)?;
        let response = SupplierResponse {
            request_id,
            revision: order.revision,
            summary,
            changes,
            reference,
            comment,
            is_waiting,
            ..Default::default()
        };
        responses::record(connection, &actor, &order_id, &response)
    };
    portal.desk.writer.run(store).await
}

pub async fn submit(portal: Portal, form: Form) -> Response {
    let editor = Editor::submitted(&portal.locale, &form);
    let Err(reject) = record(&portal, &editor, &form).await else { return redirect(&portal.address) };
    let editor = if form.get("do") == "confirm" { filled(&portal) } else { editor };
    editor.refuse(outward(reject));
    page(&portal, &editor)
}

//! The buttons and small forms of an order's page, and their handler.

use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::{Change, Editor, Field, Reply, action, card, hidden, post_form};
use maud::{Html, ToHtml, html};
use stockmesh_desk_core::purchases::amendment::amended;
use stockmesh_desk_core::purchases::{has_receipts, is_editable, is_open, states};
use stockmesh_office_proto::v1::{
    ClosePurchaseRequest, ConfirmPurchaseRequest, DecidePurchaseRequest, DismissPurchaseRefusalRequest,
    DuplicatePurchaseRequest, Purchase, PurchaseState, SubmitPurchaseRequest,
};
use stockmesh_types::{Reason, Reject};

use super::amend::{self, REASON};
use super::components::{changes_table, outcome, person};
use super::draft::{self, REFERENCE};
use super::texts as say;
use crate::purchases::{self, AMEND, Actor, DECIDE, SAVE, commands};

const PROMISED: Field = Field::date("expected_date", say::PROMISED);

/// A form that acts on the version of the order that the page shows.
pub fn form(order: &Purchase, content: Html) -> Html {
    post_form(&purchases::link(&order.purchase_order_id), &[("version", &order.version.to_string())], content)
}

pub fn head_buttons(visitor: &Visitor, order: &Purchase) -> Html {
    let id = &order.purchase_order_id;
    html! {
        @if !order.is_placed && order.closed_time_ms == 0 && visitor.client().may(purchases::documents::GET) {
            a.button href=(purchases::documents::pdf_address(id)) { (say::PREVIEW) }
        }
        @if has_receipts(order) { (super::supplier_return::button(visitor, id)) }
        @if visitor.client().may(SAVE) {
            (form(order, html! { button name="do" value="duplicate" { (say::DUPLICATE) } }))
            @if is_editable(order) { a.button href=(draft::link(id)) { (say::EDIT) } }
            @if is_open(order) && order.is_placed { a.button href=(amend::link(id)) { (say::AMEND) } }
            @if order.state() == PurchaseState::Draft { (form(order, html! { button.main name="do" value="submit" { (say::SUBMIT) } })) }
        }
    }
}

/// The pending approval and its reason. `is_second`: the visitor had no hand in it.
pub fn approval(visitor: &Visitor, order: &Purchase, is_second: bool) -> Html {
    let Some(assessment) = order.assessment.as_ref().filter(|_| !order.approval_subject.is_empty()) else {
        return html! {};
    };
    let (locale, may_decide) = (&visitor.locale, visitor.client().may(DECIDE));
    let after = order.amendment.as_ref().map_or_else(|| Ok(order.clone()), |amendment| amended(order, amendment));
    let differences = html! {
        @match &after {
            Ok(after) => {
                p.body { (purchases::verdict_text(locale, after, assessment)) @if order.amendment.is_some() { " " (say::STANDS) } }
                @if order.amendment.is_some() { (changes_table(locale, &purchases::differences(locale, order, after))) }
            }
            Err(reject) => p.body { b { (reject.message) } },
        }
    };
    let buttons = html! {
        div.row {
            @if is_second {
                // Enter presses a form's first button, and must decide nothing.
                span hidden { button disabled {} }
                span { input name=(REASON.name) maxlength="200" aria-label=(say::REASON) placeholder=(say::REASON); }
            }
            button name="do" value="reject" { @if is_second || !order.authors.iter().any(|author| visitor.client().is(author)) { (say::REJECT) } @else { (say::WITHDRAW) } }
            @if is_second && after.is_ok() { button.main name="do" value="approve" { (say::APPROVE) } }
        }
    };
    let authors: Vec<String> = order.authors.iter().map(|author| person(author)).collect();
    let change = Change {
        title: if order.amendment.is_some() { say::AMENDMENT_AWAITS } else { say::ORDER_AWAITS },
        by: html! { (say::written_by(&authors.join(", "))) },
        differences,
        reason: order.amendment.as_ref().map_or("", |amendment| &amendment.reason),
        actions: html! {
            @if states::needs_two_approvals(order) { span.quiet { (say::TWO_APPROVALS) } }
            @else if !is_second || !may_decide { span.quiet { (visitor.client().waits_for(say::SOMEBODY_ELSE)) } }
            @if may_decide { (form(order, buttons)) }
        },
    };
    change.to_html()
}

pub fn actions_card(visitor: &Visitor, order: &Purchase) -> Html {
    if order.closed_time_ms != 0 || !visitor.client().may(AMEND) {
        return html! {};
    }
    let locale = &visitor.locale;
    let editor = Editor::new(locale).with(&PROMISED, &order.expected_date).with(&REFERENCE, &order.supplier_reference);
    let missing = order.lines.iter().map(|line| (line.quantity - line.received).max(0)).sum();
    let claimed = order.lines.iter().map(|line| line.claimed).sum();
    let step = |title: &str, name: &str, fields: Html| {
        action(title, false, form(order, html! { (hidden(&[("do", name)])) (fields) button { (title) } }))
    };
    let content = html! {
        @if is_open(order) && order.is_placed {
            (step(say::CONFIRM, "confirm", html! { (editor.field(&PROMISED)) (editor.field(&REFERENCE)) }))
        }
        (step(if has_receipts(order) { say::CLOSE_SHORT } else { say::CANCEL }, "close", html! {
            @if is_open(order) { p.quiet { (say::close_effect(&locale.number(missing), &locale.number(claimed))) } }
            (editor.field(&REASON))
        }))
    };
    card(say::ACTIONS, content)
}

async fn carry_out(visitor: &Visitor, form: &Form) -> Result<Purchase, Reject> {
    let (desk, actor, request_id) = (&visitor.desk, Actor::of(&visitor.client()), form.request()?);
    let (purchase_order_id, version) = (visitor.query.get("id").to_owned(), form.number("version").unwrap_or(0));
    let editor = Editor::submitted(&visitor.locale, form);
    let reason = editor.text(&REASON)?;
    match form.get("do") {
        "submit" => {
            commands::submit(desk, actor, SubmitPurchaseRequest { request_id, purchase_order_id, version }).await
        }
        step @ ("approve" | "reject") => {
            let approve = step == "approve";
            commands::decide(
                desk,
                actor,
                DecidePurchaseRequest { request_id, purchase_order_id, version, approve, reason },
            )
            .await
        }
        "confirm" => {
            let (expected_date, supplier_reference, lines) =
                (editor.text(&PROMISED)?, editor.text(&REFERENCE)?, Vec::new());
            let request = ConfirmPurchaseRequest {
                request_id,
                purchase_order_id,
                version,
                expected_date,
                lines,
                supplier_reference,
            };
            commands::confirm(desk, actor, request).await
        }
        "close" => {
            commands::close(desk, actor, ClosePurchaseRequest { request_id, purchase_order_id, version, reason }).await
        }
        "duplicate" => {
            commands::duplicate(desk, actor, DuplicatePurchaseRequest { request_id, purchase_order_id }).await
        }
        "dismiss" => {
            commands::dismiss_refusal(desk, actor, DismissPurchaseRefusalRequest { request_id, purchase_order_id })
                .await
        }
        _ => Err(Reject::new(Reason::MissingField, say::NO_ACTION)),
    }
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    let step = form.get("do");
    visitor.may(if matches!(step, "approve" | "reject") { DECIDE } else { AMEND })?;
    let done = carry_out(&visitor, &form).await;
    let back = purchases::link(done.as_ref().map_or(visitor.query.get("id"), |order| &order.purchase_order_id));
    let flash = done.map(|order| match step {
        "reject" => Flash::done(say::DROPPED),
        "confirm" => Flash::done(say::CONFIRMED),
        "duplicate" => Flash::done(say::COPIED),
        "dismiss" => Flash::done(say::DISMISSED),
        _ => outcome(&order),
    });
    Ok(visitor.finish(&back, flash))
}

//! The actions on a supplier's page: decide, withdraw, block, unblock and merge.

use kit::approvals::Decision;
use kit::store::{Connection, Stop};
use kit::web::flash::Flash;
use kit::web::locale::Locale;
use kit::web::request::{Form, Visitor};
use kit::web::{self, Cell, Change, Editor, Field, Reply, Table, Tone, action, post_form};
use maud::{Html, ToHtml as _, html};
use stockmesh_office_proto::v1::{
    FieldChange, GetSupplierResponse, MergeSuppliersRequest, Supplier, SupplierChange, SupplierState,
    UnblockSupplierRequest,
};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Principal, Reason, Reject};

use super::EDIT;
use crate::suppliers::changes::{self, Actor, Outcome};
use crate::suppliers::{self, DECIDE};

pub const ADDRESS: &str = "/suppliers/act";
const REASON: Field = Field::text("reason", "Reason").hint("Stops new orders and payments at once.");
const INTO: Field = Field::text("into", "Name or ID of the supplier to keep")
    .hint("It gets this supplier's orders, bills and items. A merge can't be undone.");

/// A person, and the time at which they acted.
pub fn signature(locale: &Locale, by: &str, time_ms: i64) -> Html {
    html! { (by.strip_prefix("user/").unwrap_or(by)) ", " (locale.since(time_ms, now_ms())) }
}

pub fn change_card(visitor: &Visitor, supplier: &Supplier, change: &SupplierChange, is_alone: bool) -> Html {
    let client = visitor.client();
    let is_second = is_alone || Principal::parse(&change.requester).is_none_or(|first| client.is_second_to(&first));
    let form = |button| post_form(ADDRESS, &[("id", &supplier.supplier_id), ("change", &change.change_id)], button);
    let actions = html! {
        @if is_second && client.may(DECIDE) {
            (form(html! { button name="do" value="reject" { "Reject" } }))
            (form(html! { button.main name="do" value="approve" { "Approve" } }))
        } @else {
            small { (client.waits_for("Waits for another buyer or a controller.")) }
            @if client.may(EDIT) { (form(html! { button name="do" value="withdraw" { @if client.is(&change.requester) { "Withdraw" } @else { "Reject" } } })) }
        }
    };
    let table = Table::<FieldChange>::new().column("Field", |one| Cell::text(&one.field)).column("Value", |one| {
        Cell::markup(html! {
            @if !one.before.is_empty() { del { (one.before) } " " }
            ins { @if one.after.is_empty() { "None" } @else { (one.after) } }
        })
    });
    let by = signature(&visitor.locale, &change.requester, change.requested_time_ms);
    let differences = table.render(&visitor.locale, &change.changes);
    Change { title: changes::title(change.kind()), by, differences, reason: "", actions }.to_html()
}

pub fn card(locale: &Locale, supplier: &Supplier, review: &GetSupplierResponse) -> Html {
    let likely = review.similar.iter().find(|other| other.was_approved);
    let editor = Editor::new(locale).with(&INTO, likely.map_or("", |other| &other.supplier_id));
    let entry = |title, verb: &str, field: Html, button: &str| {
        let content = html! { (field) button name="do" value=(verb) { (button) } };
        action(title, false, post_form(ADDRESS, &[("id", &supplier.supplier_id)], content))
    };
    let is_blocked = supplier.state() == SupplierState::Blocked;
    let entries = html! {
        @if !is_blocked { (entry("Block", "block", editor.field(&REASON), "Block supplier")) }
        @if review.change.is_none() {
            @if is_blocked { (entry("Unblock", "unblock", html! {}, "Request unblocking")) }
            @else { (entry("Merge into another supplier", "merge", editor.field(&INTO), "Request merge")) }
        }
    };
    html! { @if !kit::web::is_blank(&entries) { (web::card("Actions", entries)) } }
}

pub fn flash(outcome: &Outcome) -> Flash {
    if outcome.change_id.is_empty() {
        return Flash::done("Saved");
    }
    Flash { tone: Tone::Care, ..Flash::done("Waiting for approval").with("The values below need approval.") }
}

fn run(connection: &Connection, actor: &Actor, form: &Form) -> Result<Flash, Stop> {
    let (request_id, supplier_id) = (form.request()?, form.get("id").to_owned());
    let decide = |decision, done| {
        changes::decide(connection, &actor.by, form.get("change"), decision).map(|_| Flash::done(done))
    };
    match form.get("do") {
        "approve" => decide(Decision::Approve, "Approved"),
        "reject" => decide(Decision::Reject, "Rejected"),
        "withdraw" => decide(Decision::Reject, "Withdrawn"),
        "block" => {
            changes::block(connection, &actor.by, &supplier_id, form.get(REASON.name)).map(|_| Flash::done("Blocked"))
        }
        "unblock" => {
            Ok(flash(&changes::unblock(connection, actor, &UnblockSupplierRequest { request_id, supplier_id })?))
        }
        "merge" => {
            let text = form.get(INTO.name).trim();
            let found = suppliers::resolve_entered(connection, text)?;
            let into_supplier_id = found.map_or_else(|| text.to_owned(), |survivor| survivor.supplier_id);
            let request = MergeSuppliersRequest { request_id, supplier_id, into_supplier_id };
            Ok(flash(&changes::merge(connection, actor, &request)?))
        }
        _ => Err(Reject::new(Reason::InvalidValue, "choose an action").into()),
    }
}

pub async fn act(visitor: Visitor, form: Form) -> Reply {
    visitor.may(if form.get("do") == "approve" { DECIDE } else { EDIT })?;
    let (actor, back) = (Actor::of(&visitor.client()), suppliers::address(form.get("id")));
    let outcome = visitor.desk.writer.run(move |connection| run(connection, &actor, &form)).await;
    Ok(visitor.finish(&back, outcome))
}

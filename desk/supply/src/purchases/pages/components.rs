//! Badges, tables and outcomes that several of these pages share.

use kit::web::flash::Flash;
use kit::web::locale::Locale;
use kit::web::{Cell, Table, Tone, amounts, badge};
use maud::{Html, html};
use stockmesh_desk_core::purchases::{state_name, unit_cost};
use stockmesh_office_proto::v1::{FieldChange, Purchase, PurchaseLine, PurchaseState};
use stockmesh_types::{Principal, is_person};

use super::texts as say;
use crate::purchases::SUPPLIER_LINK;

pub fn state_badge(state: PurchaseState, is_external: bool) -> Html {
    let tone = match state {
        PurchaseState::Approved if is_external => return badge(Tone::Info, say::ORDERED),
        PurchaseState::Approved | PurchaseState::Sent | PurchaseState::Confirmed => Tone::Info,
        PurchaseState::Waiting | PurchaseState::PartlyReceived => Tone::Care,
        PurchaseState::Received => Tone::Fine,
        PurchaseState::Rejected => Tone::Stop,
        PurchaseState::Draft | PurchaseState::Closed | PurchaseState::Cancelled | PurchaseState::Unspecified => {
            Tone::Neutral
        }
    };
    badge(tone, state_name(state))
}

/// A stored `kind/id` by its name.
pub fn person(stored: &str) -> String {
    match Principal::parse(stored) {
        Some(person) if is_person(&person) => person.id,
        Some(program) if program.id == SUPPLIER_LINK => say::THE_SUPPLIER.to_owned(),
        Some(program) => format!("{} (a program)", program.id),
        None => stored.to_owned(),
    }
}

/// The cost of one unit, as a plain decimal.
pub fn per_unit(cost_minor: i64, quantity: i64, currency_code: &str) -> String {
    unit_cost(&PurchaseLine { cost_minor, quantity, ..Default::default() }, currency_code).to_string()
}

pub fn totals(locale: &Locale, goods_minor: i64, freight_minor: i64, currency_code: &str) -> Html {
    let lines = [
        (say::SUBTOTAL, goods_minor),
        (say::FREIGHT, freight_minor),
        (say::TOTAL, goods_minor.saturating_add(freight_minor)),
    ];
    amounts(&lines.map(|(label, minor)| (label, locale.money(minor, currency_code))))
}

pub fn or_nothing(value: &str) -> &str {
    if value.is_empty() { say::NOTHING } else { value }
}

pub fn changes_table(locale: &Locale, changes: &[FieldChange]) -> Html {
    Table::<FieldChange>::new()
        .column(say::CHANGE, |change| Cell::text(&change.field))
        .column(say::BEFORE, |change| Cell::markup(html! { del { (or_nothing(&change.before)) } }))
        .column(say::AFTER, |change| Cell::markup(html! { ins { (or_nothing(&change.after)) } }))
        .render(locale, changes)
}

/// Says where a step has left an order.
pub fn outcome(order: &Purchase) -> Flash {
    match order.state() {
        _ if !order.refusal.is_empty() => Flash { tone: Tone::Care, ..Flash::done(say::NOT_PASSED_ON) },
        _ if !order.approval_subject.is_empty() => Flash::done(say::SENT_FOR_APPROVAL),
        _ if order.revision > 1 && order.closed_time_ms == 0 => Flash::done(say::AMENDED),
        state => Flash::done(say::is_now(&order.purchase_order_id, state_name(state))),
    }
}

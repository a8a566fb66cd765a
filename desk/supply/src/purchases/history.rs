//! An order's history, and the words for its changes and its check against the limit.

use std::collections::BTreeMap;

use kit::store::{Connection, StoreError, columns, params};
use kit::web::locale::Locale;
use prost::Message;
use stockmesh_desk_core::purchases::{line_of, total_minor, unit_cost, value_minor};
use stockmesh_office_proto::v1::{
    FieldChange, Purchase, PurchaseAssessment, PurchaseEvent, PurchaseLine, PurchaseVerdict,
};
use stockmesh_types::PrincipalKind;

use super::Actor;

/// Adds an entry to an order's history.
pub fn note(connection: &Connection, actor: &Actor, id: &str, summary: &str, note: &str) -> Result<(), StoreError> {
    record(connection, actor, id, event(summary, note, Vec::new()))
}

pub fn event(summary: &str, note: &str, changes: Vec<FieldChange>) -> PurchaseEvent {
    PurchaseEvent { summary: summary.to_owned(), note: note.to_owned(), changes, ..Default::default() }
}

pub fn record(connection: &Connection, actor: &Actor, order_id: &str, event: PurchaseEvent) -> Result<(), StoreError> {
    let by = if actor.by.kind == PrincipalKind::Desk { String::new() } else { actor.by.to_string() };
    let body = PurchaseEvent { time_ms: actor.now_ms, actor: by, ..event }.encode_to_vec();
    connection.insert("purchase_event", columns! { order_id, time_ms: actor.now_ms, body })
}

pub fn events(connection: &Connection, order_id: &str) -> Result<Vec<PurchaseEvent>, StoreError> {
    let sql = "SELECT body FROM purchase_event WHERE order_id = ?1 ORDER BY id DESC LIMIT 200";
    connection.all_with(sql, params![order_id], |row| row.message("body"))
}

fn line_text(locale: &Locale, line: &PurchaseLine, currency_code: &str) -> String {
    let price = |cost_minor| {
        let cost =
            unit_cost(&PurchaseLine { cost_minor, quantity: line.quantity, ..Default::default() }, currency_code);
        locale.amount(&cost.to_string(), currency_code)
    };
    let mut text = format!("{} at {}", locale.number(line.quantity), price(line.cost_minor));
    if let Some(list_minor) = line.list_cost_minor.filter(|minor| *minor != line.cost_minor) {
        text += &format!(" (list price {})", price(list_minor));
    }
    if !line.expected_date.is_empty() {
        text += &format!(", due {}", locale.day(&line.expected_date));
    }
    text
}

/// The values that differ between two versions of an order, in words.
pub fn differences(locale: &Locale, before: &Purchase, after: &Purchase) -> Vec<FieldChange> {
    let change = |field: &str, of: &dyn Fn(&Purchase) -> String| FieldChange {
        field: field.to_owned(),
        before: of(before),
        after: of(after),
    };
    let mut changes = vec![
        change("Supplier", &|order| order.supplier_id.clone()),
        change("Deliver to", &|order| locale.site(&order.node)),
        change("Expected delivery", &|order| locale.day(&order.expected_date)),
    ];
    let lines: BTreeMap<_, _> =
        before.lines.iter().chain(&after.lines).map(|line| ((line.line, &line.item), line)).collect();
    for PurchaseLine { line, item, .. } in lines.into_values() {
        changes.push(change(item, &|order| {
            let found = line_of(order, *line).filter(|found| found.item == *item);
            found.map(|line| line_text(locale, line, &order.currency_code)).unwrap_or_default()
        }));
    }
    changes.push(change("Freight", &|order| locale.money(order.freight_minor, &order.currency_code)));
    changes.push(change("Total", &|order| locale.money(total_minor(order), &order.currency_code)));
    changes.retain(|change| change.before != change.after);
    changes
}

/// Why an order, as it would then stand, needs a second person or not.
pub fn verdict_text(locale: &Locale, order: &Purchase, assessment: &PurchaseAssessment) -> String {
    let PurchaseAssessment { increase_minor, earlier_minor, rate, .. } = assessment;
    let (own, currency) = (assessment.limit.clone().unwrap_or_default(), &order.currency_code);
    let money = |minor| locale.money(minor, &own.currency_code);
    let (limit, value) = (money(own.minor), money(assessment.value_minor));
    let mut text = match assessment.verdict() {
        PurchaseVerdict::WithinLimit if *increase_minor == 0 => return "Within the approved amount.".to_owned(),
        PurchaseVerdict::WithinLimit | PurchaseVerdict::Unspecified => format!("Within the limit of {limit}."),
        PurchaseVerdict::AboveLimit => format!("{value} is above the limit of {limit}."),
        PurchaseVerdict::AboveDailyLimit => {
            let sum = money(increase_minor.saturating_add(*earlier_minor));
            format!("The day's orders to this supplier add up to {sum}, above the limit of {limit}.")
        }
        PurchaseVerdict::Unordered => "The goods arrived without an order. Approving books them in.".to_owned(),
        PurchaseVerdict::NoRate => format!("{currency} has no approved exchange rate."),
        PurchaseVerdict::NoPrice => "An item is free of charge, and its usual price is unknown.".to_owned(),
        PurchaseVerdict::SupplierNotApproved => "The supplier is not approved.".to_owned(),
    };
    if value_minor(order) > total_minor(order) {
        text +=
            &format!(" At list or recent prices the order counts as {}.", locale.money(value_minor(order), currency));
    }
    if *currency != own.currency_code && !rate.is_empty() {
        text += &format!(" 1 {currency} counts as {rate} {}.", own.currency_code);
    }
    text
}

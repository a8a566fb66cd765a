//! One supplier's page.

use kit::approvals::approves_alone;
use kit::store::{Connection, audit};
use kit::web::locale::Locale;
use kit::web::request::{Visitor, address};
use kit::web::texts::count;
use kit::web::{Head, Reply, Tone, card, card_with, facts, history, link_row, more, notice, row};
use maud::{Html, html};
use stockmesh_desk_core::purchases::{state_name, total_minor};
use stockmesh_desk_core::suppliers::{address_line, has_check_digits, weekday_names};
use stockmesh_office_proto::v1::{AuditEntry, GetSupplierResponse, Purchase, Supplier, SupplierState};
use stockmesh_service::clock::now_ms;

use super::{EDIT, actions, form, link, performance, status_badge, supplier_tabs};
use crate::purchases;
use crate::suppliers::{self, READ, bank_accounts, changes};

const ORDERS: usize = 5;
const EVENTS: usize = 12;
const LIST_BILLS: &str = "stockmesh.finance.v1.PayableService/ListInvoices";

fn notices(supplier: &Supplier, review: &GetSupplierResponse) -> Html {
    html! {
        @match supplier.state() {
            SupplierState::Blocked => (notice(Tone::Stop, html! { b { "No new orders or payments." } " " (supplier.block_reason) })),
            SupplierState::Merged => (notice(Tone::Neutral, html! {
                "This duplicate was merged into " a href=(suppliers::address(&supplier.merged_into)) { "another supplier" } "."
            })),
            SupplierState::Unapproved if review.change.is_none() => {
                (notice(Tone::Care, "Nobody has approved this supplier. Complete its details, or merge it into another."))
            },
            _ => {},
        }
        @if review.change.is_some() || supplier.state() == SupplierState::Unapproved {
            @for other in &review.similar {
                (notice(Tone::Care, html! {
                    b { "Possible duplicate: " } a href=(suppliers::address(&other.supplier_id)) { (other.name) }
                    " has a similar name or the same VAT number."
                }))
            }
        }
    }
}

fn details(supplier: &Supplier, references: &[String]) -> Html {
    let Supplier { supplier_id, name, vat_number, .. } = supplier;
    let others = references.iter().filter(|text| *text != supplier_id && *text != name).cloned();
    let is_unchecked = !vat_number.is_empty() && !has_check_digits(vat_number);
    let rows = facts(&[
        ("Supplier ID", supplier_id),
        ("Also known as", &others.collect::<Vec<_>>().join(", ")),
        ("VAT number", &html! { (vat_number) @if is_unchecked { " " small { "digits not checked" } } }),
        ("Address", &address_line(supplier)),
        ("Phone", &supplier.phone),
        ("Orders to", &supplier.order_email),
        ("Our account number", &supplier.account_number),
        ("Note", &supplier.note),
    ]);
    card("Details", rows)
}

fn terms(locale: &Locale, supplier: &Supplier) -> Html {
    let (today, minimum) = (locale.date(now_ms()), supplier.minimum_order_minor);
    let closures = html! { @for closure in supplier.closures.iter().filter(|closure| closure.last_date >= today) {
        div { (locale.day(&closure.first_date)) @if closure.last_date != closure.first_date { " to " (locale.day(&closure.last_date)) } }
    } };
    let rows = facts(&[
        ("Currency", &supplier.currency_code),
        ("Payment terms", &count(supplier.payment_days.into(), "day", "days")),
        ("Delivery terms", &supplier.delivery_terms),
        ("Minimum order", &html! { @if minimum > 0 { (locale.money(minimum, &supplier.currency_code)) } }),
        ("Lead time", &count(supplier.lead_time_days.into(), "working day", "working days")),
        ("Working days", &weekday_names(&supplier.working_days)),
        ("Order days", &weekday_names(&supplier.order_days)),
        ("Closed", &closures),
    ]);
    html! { @if !supplier.currency_code.is_empty() { (card("Terms", rows)) } }
}

fn contacts(supplier: &Supplier) -> Html {
    let rows = html! { ul.rows { @for contact in &supplier.contacts {
        @let parts = [&contact.role, &contact.email, &contact.phone].map(String::as_str);
        (row(&contact.name, parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" · "), ""))
    } } };
    html! { @if !supplier.contacts.is_empty() { (card("Contacts", rows)) } }
}

fn orders_card(locale: &Locale, supplier: &Supplier, orders: &[Purchase]) -> Html {
    let rows = html! { ul.rows { @for order in orders {
        @let note = format!("{} · {}", state_name(order.state()), locale.site(&order.node));
        @let total = locale.money(total_minor(order), &order.currency_code);
        (link_row(&purchases::link(&order.purchase_order_id), &order.purchase_order_id, note, total))
    } } };
    let all = more(&address(purchases::ADDRESS, &[("supplier", &supplier.supplier_id)]), "All orders");
    html! { @if !orders.is_empty() { (card_with("Latest orders", all, rows)) } }
}

fn event(locale: &Locale, entry: &AuditEntry) -> Option<(Html, Html)> {
    let verb = match entry.action.as_str() {
        "supplier.create" => "Created",
        "supplier.change" => "Changed",
        "supplier.apply" => "Approved",
        "supplier.block" => "Blocked",
        _ => return None,
    };
    let what = html! { b { (verb) } @for change in &entry.changes {
        br; (change.field) ": " @if !change.before.is_empty() { (change.before) " → " }
        @if change.after.is_empty() { "none" } @else { (change.after) }
    } };
    Some((what, actions::signature(locale, &entry.by, entry.time_ms)))
}

fn head(visitor: &Visitor, supplier: &Supplier) -> Head {
    let (client, state, id) = (visitor.client(), supplier.state(), supplier.supplier_id.as_str());
    let buttons = html! {
        @if client.may(LIST_BILLS) { a.button href=(address("/payables/bills", &[("view", "all"), ("name", id)])) { "Bills" } }
        @if client.may(EDIT) && state != SupplierState::Merged {
            a.button href=(link(form::ADDRESS, supplier)) { @if state == SupplierState::Unapproved { "Complete" } @else { "Edit" } }
        }
        @if client.may(purchases::SAVE) && state == SupplierState::Active {
            a.button.main href=(address("/purchase-orders/edit", &[("supplier", id)])) { "New order" }
        }
    };
    Head::new(&supplier.name).badges(status_badge(supplier)).actions(buttons)
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(READ)?;
    let (id, viewer) = (visitor.query.get("id").to_owned(), visitor.credentials.caller.principal().clone());
    let read = move |connection: &Connection| {
        let review = changes::review(connection, &id)?;
        let orders = purchases::of_supplier(connection, &id, 0, ORDERS)?;
        let events = audit::find(connection, &audit::Filter { subject: id, ..audit::Filter::default() }, EVENTS)?;
        Ok((review, orders, events, approves_alone(connection, &viewer)?))
    };
    let (review, orders, events, is_alone) = visitor.desk.readers.read(read).await?;
    let (locale, supplier) = (&visitor.locale, review.supplier.clone().unwrap_or_default());
    if supplier.state() == SupplierState::Merged {
        return Ok(visitor.page(head(&visitor, &supplier), notices(&supplier, &review)));
    }
    let performance = performance::card(&visitor, &supplier).await?;
    let bank_account = bank_accounts::card(&visitor, &supplier.supplier_id).await?;
    let events: Vec<_> = events.iter().filter_map(|entry| event(locale, entry)).collect();
    let content = html! {
        (supplier_tabs(&supplier, 0))
        (notices(&supplier, &review))
        @if let Some(change) = &review.change { (actions::change_card(&visitor, &supplier, change, is_alone)) }
        div.split {
            div.stack {
                (performance)
                @if visitor.client().may(purchases::LIST) { (orders_card(locale, &supplier, &orders)) }
                (bank_account)
                @if !events.is_empty() { (card("History", history(events))) }
            }
            div.stack {
                (details(&supplier, &review.references)) (terms(locale, &supplier)) (contacts(&supplier))
                @if visitor.client().may(EDIT) { (actions::card(locale, &supplier, &review)) }
            }
        }
    };
    Ok(visitor.page(head(&visitor, &supplier), content))
}

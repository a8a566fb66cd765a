//! The cards that come from finance: owed and owing, and the value of stock. Each legal entity and currency has figures of its own.

use std::collections::{BTreeMap, BTreeSet};

use desk_base::sales::today;
use desk_books::bookkeeping::{entity_name, other_entity};
use desk_books::reports::{STOCK_VALUE, stock_values};
use kit::web::locale::Locale;
use kit::web::request::{Visitor, address};
use kit::web::service_client::ask;
use kit::web::{card_with, due_meter, link_row, more};
use maud::{Html, html};
use stockmesh_proto::finance::v1::report_service_client::ReportServiceClient;
use stockmesh_proto::finance::v1::{DueAmount, DueTotals, GetAmountsDueRequest};
use stockmesh_types::Reject;

use super::{ROWS, in_time, texts as say};

pub const GET_DUE: &str = "stockmesh.finance.v1.ReportService/GetAmountsDue";

/// Receivables or payables: their label, their list, and the word for one of its rows.
const SIDES: [(&str, &str, &str); 2] =
    [(say::RECEIVABLES, "/receivables/invoices", "invoice"), (say::PAYABLES, "/payables/bills", "bill")];

fn half(locale: &Locale, (label, list, document): (&str, &str, &str), due: &DueTotals, names_entity: bool) -> Html {
    let currency = if due.currency_code.is_empty() { locale.currency() } else { due.currency_code.as_str() };
    let entity = if names_entity { due.entity.as_str() } else { other_entity(&due.entity) };
    let href = |view: &str| address(list, &[("view", view), ("entity", entity), ("currency", &due.currency_code)]);
    let overdue = say::overdue(due.overdue.unwrap_or_default().count, document);
    let parts: [(&str, &str, Option<DueAmount>); 3] = [
        (&overdue, "overdue", due.overdue),
        (say::DUE_SOON, "soon", due.due_soon),
        (say::DUE_LATER, "later", due.due_later),
    ];
    let parts = parts.map(|(label, view, amount)| {
        let minor = amount.unwrap_or_default().amount_minor;
        (label, minor, html! { a.plain href=(href(view)) { (locale.money(minor, currency)) } })
    });
    html! {
        div.body {
            a.plain href=(href("open")) {
                (label) @if names_entity { " (" (entity_name(&due.entity)) ")" } " " span.figure { (locale.money(due.open_minor, currency)) }
            }
            (due_meter(parts))
        }
    }
}

pub async fn owed(visitor: &Visitor, site: &str) -> Result<Html, Reject> {
    let client = visitor.client();
    let request = GetAmountsDueRequest { entity: String::new(), as_of_date: today(&visitor.desk).to_string() };
    let answer = in_time(ask!(client, finance, ReportServiceClient::get_amounts_due, request)).await?;
    let mut books = BTreeMap::<(String, String), [Option<DueTotals>; 2]>::new();
    for (side, totals) in [answer.receivables, answer.payables].into_iter().enumerate() {
        for due in totals {
            let key = (due.entity.clone(), due.currency_code.clone());
            books.entry(key).or_default()[side] = Some(due);
        }
    }
    if books.is_empty() {
        books.insert((String::new(), String::new()), [None, None]);
    }
    let names_entity = books.keys().map(|(entity, _)| entity).collect::<BTreeSet<_>>().len() > 1;
    Ok(html! {
        section.card.double {
            header { h2 { (say::OWED) } @if !site.is_empty() { " " small { (say::OF_ALL_SITES) } } }
            @for ((entity, currency_code), sides) in &books {
                @let none = DueTotals { entity: entity.clone(), currency_code: currency_code.clone(), ..DueTotals::default() };
                div.halves {
                    @for (side, due) in SIDES.into_iter().zip(sides) {
                        (half(&visitor.locale, side, due.as_ref().unwrap_or(&none), names_entity))
                    }
                }
            }
            footer { a.more href="/receivables" { (say::BY_CUSTOMER) } (more("/payables", say::BY_SUPPLIER)) }
        }
    })
}

pub async fn stock_value(visitor: &Visitor, site: &str) -> Result<Html, Reject> {
    let (client, locale) = (visitor.client(), &visitor.locale);
    let values = in_time(stock_values(&client, site)).await?;
    let mut totals = BTreeMap::<(&str, &str), i64>::new();
    for value in &values {
        *totals.entry((value.entity.as_str(), value.currency_code.as_str())).or_default() += value.value_minor;
    }
    let href = |site: &str, entity: &str, currency: &str| {
        address(STOCK_VALUE, &[("site", site), ("entity", entity), ("currency", currency)])
    };
    // Sites follow their total only where there is one total to belong to.
    let sites = if site.is_empty() && totals.len() == 1 { ROWS - 1 } else { 0 };
    let content = html! {
        @if values.is_empty() { p.empty { (say::NO_STOCK) } } @else {
            ul.rows.fill {
                @for ((entity, currency), minor) in &totals {
                    @let figure = html! { span.figure { (locale.money(*minor, currency)) } };
                    (link_row(&href(site, entity, currency), say::ON_HAND, if totals.len() > 1 { entity_name(entity) } else { "" }, figure))
                }
                @for value in values.iter().take(sites) {
                    @let amount = locale.money(value.value_minor, &value.currency_code);
                    (link_row(&href(&value.node, &value.entity, &value.currency_code), locale.site(&value.node), "", amount))
                }
            }
        }
    };
    Ok(card_with(say::STOCK_VALUE, more(&href(site, "", ""), say::VIEW_REPORT), content))
}

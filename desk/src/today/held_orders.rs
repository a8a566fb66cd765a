//! The lines of orders that wait for approval of credit or prices, and their customers' accounts. A controller decides on these orders, and may
//! not open their pages.
//!
//! Must not know: a customer's address.

use std::collections::BTreeSet;

use desk_books::bookkeeping::CustomerNames;
use desk_catalog::items::catalog;
use desk_orders::customers::pages::{credit, texts as customer_texts};
use desk_orders::orders::pages::texts::{EACH, item_name};
use desk_orders::orders::texts::{ITEM, QUANTITY, title};
use kit::store::Connection;
use kit::web::problem::is_generated;
use kit::web::request::{Visitor, address};
use kit::web::service_client::soon;
use kit::web::{Cell, Table, card_with, facts, more};
use maud::{Html, html};
use stockmesh_desk_core::cases::{Case, Cause};
use stockmesh_proto::common::v1::{HoldReason, Order, OrderLine};
use stockmesh_proto::finance::v1::CheckCreditRequest;
use stockmesh_proto::prices::order_total_minor;
use stockmesh_types::{Charge, Reject};

use super::{resolutions, texts as say};

const RECEIVABLES: &str = "stockmesh.finance.v1.ReceivableService/ListOpenReceivables";
/// Most orders that are shown.
const MAX_SHOWN: usize = 10;

fn sku(line: &OrderLine) -> &str {
    line.stock_key.as_ref().map_or("", |key| key.item.as_str())
}

/// A line's price with tax, minor units.
fn amount_minor(line: &OrderLine) -> i64 {
    line.price.as_ref().map_or(0, |price| Charge::from(price).owed_minor())
}

/// The customer's credit with a legal entity, and a warning if they can't be invoiced.
async fn account(visitor: &Visitor, entity: &str, customer: &str, currency: &str) -> Html {
    let client = visitor.client();
    let (entity, currency_code) = (entity.to_owned(), currency.to_owned());
    let message = CheckCreditRequest { entity, customer: customer.to_owned(), currency_code, amount_minor: 0 };
    let (checked, billing) = tokio::join!(credit::check(&client, message), credit::billing_notice(&client, customer));
    let Some(balance) = checked.ok().and_then(|checked| checked.balance) else {
        return html! { p.body.quiet { (customer_texts::NO_BOOKS) } };
    };
    html! { (credit::render(&balance, &visitor.locale)) (billing) }
}

/// `entity` is the legal entity that gives credit; `None`: no account is shown.
async fn order_card(visitor: &Visitor, order: &Order, entity: Option<&str>) -> Result<Html, Reject> {
    let (locale, currency) = (&visitor.locale, order.currency_code.as_str());
    let customer = order.customer.as_ref().map_or("", |customer| customer.id.as_str());
    let items: Vec<String> = order.lines.iter().map(|line| sku(line).to_owned()).collect();
    let read = move |connection: &Connection| Ok(catalog::names(connection, items)?);
    let names = visitor.desk.readers.read(read).await?;
    let standing = match entity {
        Some(entity) => account(visitor, entity, customer, currency).await,
        None => html! {},
    };
    let customers = CustomerNames::load(&visitor.client(), [customer.to_owned()].into()).await?;
    let customer_name = customers.get(customer).unwrap_or(if is_generated(customer) { "" } else { customer });
    let table = Table::<OrderLine>::new()
        .column(ITEM, |line| {
            Cell::text(item_name(names.get(sku(line)).map_or("", String::as_str), sku(line))).sku_note(sku(line))
        })
        .column(QUANTITY, |line| Cell::number(line.quantity))
        .column(EACH, |line| Cell::money((amount_minor(line) + line.quantity / 2) / line.quantity.max(1), currency))
        .column(customer_texts::TOTAL, |line| Cell::money(amount_minor(line), currency));
    let link = html! {
        @if let Some(entity) = entity.filter(|_| visitor.client().may(RECEIVABLES)) {
            (more(&address("/receivables/customer", &[("id", customer), ("entity", entity), ("currency", currency)]), customer_texts::INVOICES))
        }
    };
    let total = locale.money(order_total_minor(order), currency);
    let summary = facts(&[(say::ORDER_TOTAL, &total), (say::CUSTOMER, &customer_name)]);
    let content = html! { (table.render(locale, &order.lines)) (summary) (standing) };
    Ok(card_with(&title(&order.order_id), link, content))
}

/// A card for each of a case's oldest orders; empty for other cases, and while the coordinator is down.
pub async fn cards(visitor: &Visitor, case: &Case) -> Result<Html, Reject> {
    let is_credit = case.cause == Cause::Held(HoldReason::Credit.into());
    if !is_credit && case.cause != Cause::Held(HoldReason::Price.into()) {
        return Ok(html! {});
    }
    let client = visitor.client();
    let ids: BTreeSet<String> = case.subjects.iter().take(MAX_SHOWN).map(|of| of.order_id.clone()).collect();
    let found = soon(async { Ok::<_, Reject>(resolutions::orders(&client, ids).await) }).await.unwrap_or_default();
    let orders: Vec<Order> = found.into_iter().filter_map(|status| status.order).collect();
    let sees_credit = is_credit && !orders.is_empty() && client.may(credit::CHECK);
    let nodes = if sees_credit { credit::nodes(&client).await.unwrap_or_default() } else { Vec::new() };
    let seller = nodes.iter().find(|node| node.node == case.node).or(nodes.first());
    let (entity, mut pending) = (seller.map(|node| node.legal_entity.as_str()), Vec::new());
    for order in &orders {
        pending.push(order_card(visitor, order, entity));
    }
    let shown = futures::future::try_join_all(pending).await?;
    Ok(html! { @for one in &shown { (one) } @if case.subjects.len() > MAX_SHOWN { p.quiet { (say::FIRST_ORDERS) } } })
}

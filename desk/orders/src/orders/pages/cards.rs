//! Cards of an order's page with their own data: its lines, its payment link, its notes, its marketplace's terms, and its payment exceptions.

use std::sync::Arc;

use axum::extract::Path;
use desk_catalog::prices::discounts::{self, OrderDiscount};
use kit::store::Connection;
use kit::web::flash::Flash;
use kit::web::page::sentence;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Cell, Editor, Field, Head, Reply, Table, Tone, card, facts, history, notice, post_form};
use maud::{Html, html};
use stockmesh_desk_core::payments::Answer;
use stockmesh_office_proto::v1::AddOrderNoteRequest;
use stockmesh_proto::common::v1::{ChargeKind, LinePrice, Order};
use stockmesh_proto::desk::v1::{OrderStory, PaymentProblem};
use stockmesh_types::{Charge, ExceptionCode, Reject};

use super::amounts::with_money;
use super::texts as say;
use crate::orders::forms::order_address;
use crate::orders::list::methods::{add_note, list_notes};
use crate::orders::shop_sync::marketplace;
use crate::orders::texts::{ITEM, QUANTITY, back, title};
use crate::payments::provider::Gateway;
use crate::{customer_portal, payments};

const LIST_LEVELS: &str = "stockmesh.office.v1.StockLevelService/ListStockLevels";
const LIST_NOTES: &str = "stockmesh.office.v1.OrderListService/ListOrderNotes";
const ADD_NOTE: &str = "stockmesh.office.v1.OrderListService/AddOrderNote";
const CLOSE_PROBLEM: &str = "stockmesh.desk.v1.PaymentService/ClosePaymentProblem";
pub const MAKE_LINK: &str = "stockmesh.desk.v1.PaymentService/MakePaymentLink";
const NOTE: Field = Field::area("text", say::NEW_NOTE, 2).max_length(2_000).hint(say::NEW_NOTE_HINT);

/// A line or a charge, as it was ordered.
#[derive(Default)]
struct Row {
    name: Cell,
    quantity: Cell,
    each_minor: Option<i64>,
    /// `None`: not known while the coordinator is down.
    tax_minor: Option<i64>,
    total_minor: i64,
}

/// The card of the discounts that an order was placed with; empty: it has none.
pub async fn discounts(visitor: &Visitor, story: &OrderStory) -> Result<Html, Reject> {
    let id = story.order_id.clone();
    let rows = visitor.desk.readers.read(move |connection| Ok(discounts::of_order(connection, &id)?)).await?;
    let table = Table::<OrderDiscount>::new()
        .column(ITEM, |row| match story.lines.iter().find(|line| line.line == row.line) {
            Some(line) => Cell::text(say::item_name(&line.description, &row.item)),
            None => Cell::text(say::charge(ChargeKind::Delivery)),
        })
        .column(say::PROMOTION, |row| {
            Cell::text(if row.name.is_empty() { say::SHOP_DISCOUNT } else { &row.name }).note(&row.code)
        })
        .column(say::DISCOUNT, |row| Cell::money(row.discount_minor, &story.currency_code));
    Ok(html! { @if !rows.is_empty() { (card(say::DISCOUNTS, table.render(&visitor.locale, &rows))) } })
}

/// The card of an order's lines and charges. `order`: the coordinator's, which has the taxes.
pub fn lines(visitor: &Visitor, story: &OrderStory, order: Option<&Order>) -> Html {
    let sees_stock = visitor.client().may(LIST_LEVELS);
    let charge_of = |price: Option<&LinePrice>| price.map(Charge::from).unwrap_or_default();
    let mut rows = Vec::new();
    for line in &story.lines {
        let name = Cell::text(say::item_name(&line.description, &line.item)).sku_note(&line.item);
        let ordered = order.and_then(|order| order.lines.iter().find(|ordered| ordered.line == line.line));
        rows.push(Row {
            name: if sees_stock { name.link(address("/stock/item", &[("item", &line.item)])) } else { name },
            quantity: Cell::number(line.ordered).note(say::changes(line.cancelled, line.returned)),
            each_minor: Some((line.total_minor + line.ordered / 2) / line.ordered.max(1)),
            tax_minor: ordered.map(|ordered| charge_of(ordered.price.as_ref()).tax_minor()),
            total_minor: line.total_minor,
        });
    }
    for charge in order.iter().flat_map(|order| &order.charges) {
        let (name, price) = (Cell::text(say::charge(charge.kind())), charge_of(charge.price.as_ref()));
        rows.push(Row { name, tax_minor: Some(price.tax_minor()), total_minor: price.owed_minor(), ..Row::default() });
    }
    let total = Row {
        name: Cell::text(say::AS_ORDERED),
        tax_minor: rows.iter().map(|row| row.tax_minor).sum(),
        total_minor: rows.iter().map(|row| row.total_minor).sum(),
        ..Row::default()
    };
    // Without the charges a total would be too low.
    let totals: Vec<Row> = order.map(|_| total).into_iter().collect();
    let money = |minor: Option<i64>| minor.map(|minor| Cell::money(minor, &story.currency_code)).unwrap_or_default();
    let table = Table::<Row>::new()
        .column(ITEM, |row| row.name.clone())
        .column(QUANTITY, |row| row.quantity.clone())
        .column(say::EACH, |row| money(row.each_minor))
        .column(say::TAX, |row| money(row.tax_minor))
        .column(say::TOTAL, |row| money(Some(row.total_minor)));
    card(say::ITEMS, table.render_with_totals(&visitor.locale, &rows, &totals))
}

/// The link at which the customer pays, to copy; empty if there is none, or the visitor may not pass it on.
pub async fn payment_link(visitor: &Visitor, order_id: &str) -> Result<Html, Reject> {
    if !visitor.client().may(MAKE_LINK) || visitor.desk.get::<Gateway>().provider().is_none() {
        return Ok(html! {});
    }
    let (desk, id) = (Arc::clone(&visitor.desk), order_id.to_owned());
    let read = move |connection: &Connection| Ok(customer_portal::link(connection, &desk, &id)?);
    let link = visitor.desk.readers.read(read).await?;
    Ok(html! {
        @if let Some(link) = &link {
            div.field { label for="payment-link" { (say::PAYMENT_LINK) } input id="payment-link" type="text" readonly value=(link); }
        }
    })
}

fn note_form(order_id: &str, editor: &Editor) -> Html {
    let content = html! { (editor.field(&NOTE)) div { button { (say::ADD_NOTE) } } };
    html! { div.body { (editor.form(&format!("{}/notes", order_address(order_id)), content)) } }
}

pub async fn notes(visitor: &Visitor, order_id: &str) -> Result<Html, Reject> {
    let client = visitor.client();
    if !client.may(LIST_NOTES) {
        return Ok(html! {});
    }
    let notes = list_notes(&visitor.desk, order_id.to_owned()).await?.notes;
    let entries = notes.iter().map(|note| {
        let text = html! { @for (at, line) in note.text.lines().enumerate() { @if at > 0 { br; } (line) } };
        (text, html! { (visitor.locale.time(note.time_ms)) " · " (note.author) })
    });
    let content = html! {
        @if !notes.is_empty() { (history(entries)) }
        @if client.may(ADD_NOTE) { (note_form(order_id, &Editor::new(&visitor.locale))) }
    };
    Ok(html! { @if !kit::web::is_blank(&content) { (card(say::NOTES, content)) } })
}

pub async fn submit_note(visitor: Visitor, Path(id): Path<String>, form: Form) -> Reply {
    visitor.may(ADD_NOTE)?;
    let text = form.get(NOTE.name).trim().replace("\r\n", "\n");
    let request = AddOrderNoteRequest { request_id: form.request()?, order_id: id.clone(), text };
    let Err(reject) = add_note(&visitor.client(), request).await else {
        return Ok(visitor.finish(&order_address(&id), Ok(Flash::done(say::NOTE_ADDED))));
    };
    let editor = Editor::retry(&visitor.locale, Some((&form, &reject)));
    let head = Head::new(title(&id)).line(html! { a href=(order_address(&id)) { (back(&id)) } });
    Ok(visitor.page(head, html! { div.stack.narrow { (card(say::NOTES, note_form(&id, &editor))) } }))
}

/// Whether an exception asks to collect a rise of the price.
pub fn is_uncollected(problem: &PaymentProblem) -> bool {
    problem.code == ExceptionCode::PaymentMissing.code() && problem.about == payments::UNCOLLECTED
}

/// The description of an exception that a person closes, without its command; `None`: it has no command.
fn task(description: &str) -> Option<&str> {
    let (before, _) = description.split_once("`payment close")?;
    Some(before.rsplit_once(", then ").map_or(before, |(task, _)| task))
}

/// A payment exception, with the button that closes it.
pub fn problem(visitor: &Visitor, story: &OrderStory, problem: &PaymentProblem) -> Html {
    let description = with_money(&visitor.locale, &problem.description, &story.currency_code);
    let (task, buttons) = match (Answer::read(&problem.about), task(&description)) {
        (Some((_, cause)), _) => {
            let answers =
                vec![(Answer::Same.about(cause), say::SAME_ITEMS), (Answer::Other.about(cause), say::OTHER_ITEMS)];
            (description.as_str(), answers)
        }
        (None, Some(task)) if is_uncollected(problem) => (task, vec![(problem.about.clone(), say::MARK_COLLECTED)]),
        (None, Some(task)) => (task, vec![(problem.about.clone(), say::MARK_RESOLVED)]),
        (None, None) => {
            return notice(Tone::Care, visitor.locale.with_site_names(&kit::web::problem::for_people(&description)));
        }
    };
    let action = order_address(&story.order_id) + "/close";
    let content = html! {
        p { (sentence(task)) "." }
        @if visitor.client().may(CLOSE_PROBLEM) {
            @for (about, label) in &buttons {
                (post_form(&action, &[("code", problem.code.as_str()), ("about", about.as_str())], html! { button { (label) } }))
            }
        }
    };
    notice(Tone::Care, content)
}

pub async fn close_problem(visitor: Visitor, Path(id): Path<String>, form: Form) -> Reply {
    visitor.may(CLOSE_PROBLEM)?;
    let (order_id, code, about) = (id.clone(), form.get("code").to_owned(), form.get("about").to_owned());
    let by = visitor.credentials.caller.principal().clone();
    let closed =
        visitor.desk.writer.run(move |connection| payments::close_problem(connection, &order_id, &code, &about, &by));
    Ok(visitor.finish(&order_address(&id), closed.await.map(|()| Flash::done(say::RECORDED))))
}

pub(super) async fn marketplace(visitor: &Visitor, story: &OrderStory) -> Result<Html, Reject> {
    let order_id = story.order_id.clone();
    let terms = visitor.desk.readers.read(move |connection| Ok(marketplace::get(connection, &order_id)?)).await?;
    let Some(terms) = terms.filter(|terms| terms.ship_by_ms > 0 || !terms.ioss_number.is_empty()) else {
        return Ok(html! {});
    };
    let ship_by = html! { @if terms.ship_by_ms > 0 { (visitor.locale.time(terms.ship_by_ms)) } };
    Ok(card(say::MARKETPLACE, facts(&[(say::SHIP_BY, &ship_by), (say::IOSS_NUMBER, &terms.ioss_number)])))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_exception_is_shown_without_its_command() {
        let added = "9.00 GBP are not collected yet: collect them, then close this with `payment close o-1 X line-2`";
        assert_eq!(task(added), Some("9.00 GBP are not collected yet: collect them"));
        assert_eq!(task("check it, then run `payment close o-1 X p-1`"), Some("check it"));
        assert_eq!(task("the provider declined it"), None);
    }
}

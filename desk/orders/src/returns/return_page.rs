//! A return's page: its next step, its goods, and the customer's risk.

use std::collections::BTreeMap;

use desk_catalog::items::catalog;
use kit::store::Connection;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address, encoded};
use kit::web::{Cell, Head, Reply, Table, Tone, action, badge, card, card_with, facts, post_form, steps};
use maud::{Html, html};
use stockmesh_office_proto::v1::{ListedReturn, ListedReturnLine, ListedReturnState};
use stockmesh_proto::common::v1::ReturnReason;
use stockmesh_types::{Reason, Reject};

use super::list_page::{purchase, status};
use super::{GET, GET_CUSTOMER, GET_ORDER, REFUND, changes, methods, order_risk_card, return_address, texts as say};
use crate::customer_portal::returns::reasons;
use crate::orders::forms::order_address;
use crate::orders::texts::{ITEM, QUANTITY};
use crate::receipts;
use crate::shipping::carrier::Gateway;
use crate::shipping::return_labels;

const CANCEL: &str = "stockmesh.coordinator.v1.RefundService/CancelReturnAuthorisation";
const STOCK: &str = "stockmesh.office.v1.StockLevelService/ListStockLevels";

type Names = BTreeMap<String, String>;

fn name<'a>(names: &'a Names, item: &'a str) -> &'a str {
    names.get(item).map(String::as_str).filter(|name| !name.is_empty()).unwrap_or(item)
}

/// Inspected units that have no refund yet, with their item, by line of the order.
fn to_refund(one: &ListedReturn) -> BTreeMap<u32, (i64, &str)> {
    let mut due = BTreeMap::new();
    for line in one.lines.iter().filter(|line| line.line > 0 && !line.wrong_goods) {
        let inspected: i64 = line.inspections.iter().map(|inspection| inspection.quantity).sum();
        if inspected > line.refunded_quantity {
            due.entry(line.line).or_insert((0, line.item.as_str())).0 += inspected - line.refunded_quantity;
        }
    }
    due
}

fn next_step(visitor: &Visitor, one: &ListedReturn, names: &Names) -> Html {
    let client = visitor.client();
    let step = match one.state() {
        ListedReturnState::Expected => Some(0),
        ListedReturnState::ToInspect => Some(1),
        ListedReturnState::ToRefund => Some(2),
        _ => None,
    };
    let Some(step) = step else { return html! {} };
    let refund = |line: u32, units: i64| {
        let (path, line, units) = (order_address(&one.order_id) + "/do", line.to_string(), units.to_string());
        address(&path, &[("do", "refund-returned"), ("line", &line), ("units", &units)])
    };
    // The coordinator keeps expecting goods that an exchange has refunded.
    let mut outstanding = one.lines.iter().filter(|line| line.receipt_id.is_empty()).peekable();
    let can_cancel = outstanding.peek().is_some() && outstanding.all(|line| line.refunded_quantity == 0);
    let confirmation = html! { div.stack { p { (say::CANCEL_EFFECT) } div { button { (say::CANCEL) } } } };
    let content = html! {
        div.body { div.stack {
            @if step == 2 && to_refund(one).is_empty() {
                p { (say::TO_PAY) }
                @if client.may(GET_ORDER) { div { a.button.main href=(order_address(&one.order_id)) { (say::SEE_ORDER) } } }
            } @else {
                p { (say::next_step(one.state())) }
            }
            @if client.may(REFUND) && client.may(GET_ORDER) {
                @for (line, (units, item)) in to_refund(one) {
                    div { a.button.main href=(refund(line, units)) { (say::refund(&format!("{units} × {}", name(names, item)))) } }
                }
            }
        } }
        @if can_cancel && client.may(CANCEL) {
            (action(say::CANCEL, false, post_form("/returns/cancel", &[("id", &one.authorisation_id)], confirmation)))
        }
    };
    card_with(say::NEXT, steps(&say::STEPS, step), content)
}

fn goods(visitor: &Visitor, one: &ListedReturn, names: &Names, reasons: &[ReturnReason]) -> Html {
    let sees_stock = visitor.client().may(STOCK);
    let table = Table::<ListedReturnLine>::new()
        .column(ITEM, |line| {
            let cell = Cell::text(name(names, &line.item)).sku_note(&line.item);
            if sees_stock { cell.link(address("/stock/item", &[("item", &line.item)])) } else { cell }
        })
        .column(QUANTITY, |line| Cell::number(line.quantity))
        .column(say::REASON, |line| {
            let known = reasons.iter().find(|reason| reason.code == line.reason_code);
            Cell::text(known.map_or(&line.reason_code, |reason| &reason.text))
        })
        .column(say::RECEIVED, |line| match line.received_time_ms {
            0 => Cell::text(say::NOT_BACK),
            time_ms => Cell::time(time_ms).note(visitor.locale.site(&line.node)),
        })
        .column(say::INSPECTION, |line| {
            Cell::markup(html! {
                @if line.wrong_goods { (badge(Tone::Stop, say::WRONG_GOODS)) }
                @for part in &line.inspections { div { (part.quantity) " " (say::disposition(part.disposition())) } }
            })
        })
        .column(say::REFUNDED, |line| Cell::number(line.refunded_quantity));
    card(say::ITEMS, table.render(&visitor.locale, &one.lines))
}

fn details(visitor: &Visitor, one: &ListedReturn) -> Html {
    let (client, locale) = (visitor.client(), &visitor.locale);
    let link = |may: bool, href: String, text: &str| html! { @if may { a href=(href) { (text) } } @else { (text) } };
    let order = if one.sale_id.is_empty() {
        link(client.may(GET_ORDER) && !one.order_id.is_empty(), order_address(&one.order_id), &purchase(one))
    } else {
        link(
            client.may_at(receipts::LIST, &one.sale_node),
            receipts::link(&one.sale_node, &one.sale_id),
            &purchase(one),
        )
    };
    let is_known = client.may(GET_CUSTOMER) && !one.customer_name.is_empty();
    let customer = link(is_known, format!("/customers/{}", encoded(&one.customer_id)), &one.customer_name);
    let site = if one.node.is_empty() { say::ANY_SITE.to_owned() } else { locale.site(&one.node) };
    let refunded = one.refunded.as_ref().map(|money| locale.money(money.minor, &money.currency_code));
    let list = facts(&[
        (say::PURCHASE, &order),
        (say::CUSTOMER, &customer),
        (say::SITE, &site),
        (say::OPENED, &locale.time(one.opened_time_ms)),
        (say::EXPECTED_BY, &locale.day(&one.valid_until)),
        (say::REFUNDED, &refunded.unwrap_or_default()),
    ]);
    card(say::DETAILS, list)
}

/// The card of an expected return's label.
async fn label_card(visitor: &Visitor, one: &ListedReturn) -> Html {
    let (desk, id) = (&visitor.desk, one.authorisation_id.as_str());
    let is_expected = one.state() == ListedReturnState::Expected && !id.is_empty();
    let may_buy =
        is_expected && desk.get::<Gateway>().carrier().is_some() && visitor.client().may(return_labels::CREATE);
    let label = return_labels::bought(desk, id).await.ok().flatten();
    if label.is_none() && !may_buy {
        return html! {};
    }
    let is_abroad = return_labels::is_abroad(desk, &one.order_id).await.unwrap_or(false);
    let file = |paper: &str| address("/returns/label", &[("order", &one.order_id), ("id", id), ("paper", paper)]);
    let content = html! {
        div.body { div.stack {
            @if let Some(label) = &label {
                p { (label.carrier) " " b { (label.tracking) } }
                @if may_buy {
                    p { (say::LABEL_IS_SHOWN) }
                    div { a.button href=(file("label")) download { (say::DOWNLOAD_LABEL) } }
                    @if is_abroad { div { a.button href=(file("customs")) download { (say::DOWNLOAD_INVOICE) } } }
                }
            } @else {
                p { (say::LABEL_COSTS) }
                (post_form("/returns/label", &[("order", &one.order_id), ("id", id), ("return", &one.return_id)], html! { button { (say::BUY_LABEL) } }))
            }
        } }
    };
    card(say::LABEL, content)
}

pub(super) async fn buy_label(visitor: Visitor, form: Form) -> Reply {
    visitor.may(return_labels::CREATE)?;
    let bought = return_labels::create_as(
        &visitor.desk,
        visitor.credentials.caller.principal().clone(),
        form.get("order"),
        form.get("id"),
    )
    .await;
    Ok(visitor.finish(&return_address(form.get("return")), bought.map(|_| Flash::done(say::LABEL_BOUGHT))))
}

/// Downloads a label that was bought.
pub(super) async fn label(visitor: Visitor) -> Reply {
    visitor.may(return_labels::CREATE)?;
    let (desk, query) = (&visitor.desk, &visitor.query);
    return_labels::bought(desk, query.get("id"))
        .await?
        .ok_or_else(|| Reject::new(Reason::UnknownParcel, say::NO_LABEL))?;
    let label = return_labels::create(desk, query.get("order"), query.get("id")).await?;
    Ok(return_labels::download(label, query.get("paper") == "customs"))
}

pub(super) async fn show(visitor: Visitor) -> Reply {
    visitor.may(GET)?;
    let one = methods::get(&visitor.client(), visitor.query.get("id").to_owned()).await?;
    let items: Vec<String> = one.lines.iter().map(|line| line.item.clone()).collect();
    let read = move |connection: &Connection| Ok(catalog::names(connection, &items)?);
    let names = visitor.desk.readers.read(read).await?;
    // Codes stand in while the coordinator is down.
    let reasons = reasons(&visitor.desk).await.unwrap_or_default();
    let risk = order_risk_card(&visitor, &one.order_id, Vec::new()).await;
    let label = label_card(&visitor, &one).await;
    let content = html! {
        div.split {
            div.stack { (next_step(&visitor, &one, &names)) (goods(&visitor, &one, &names, &reasons)) }
            div.stack { (details(&visitor, &one)) (label) (risk) }
        }
    };
    let is_closed =
        matches!(one.state(), ListedReturnState::Done | ListedReturnState::Expired | ListedReturnState::Cancelled);
    let line = if is_closed { say::next_step(one.state()).to_owned() } else { purchase(&one) };
    Ok(visitor.page(Head::new(say::title(super::shown_number(&one))).badges(status(&one)).line(line), content))
}

pub(super) async fn cancel(visitor: Visitor, form: Form) -> Reply {
    visitor.may(CANCEL)?;
    let outcome = changes::cancel(&visitor.client(), form.request()?, form.get("id").to_owned()).await;
    Ok(visitor.finish(&return_address(form.get("id")), outcome.map(|()| Flash::done(say::CANCELLED))))
}

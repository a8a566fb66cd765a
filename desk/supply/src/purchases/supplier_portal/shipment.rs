//! The supplier's ship notice, which the receiving site gets at once.
//!
//! The notice carries no date, because the coordinator would move the order's lines to it. A late arrival becomes a request to the buyer instead.

use axum::response::Response;
use kit::store::Connection;
use kit::web::page::redirect;
use kit::web::request::Form;
use kit::web::service_client::{is_down, refusal, soon};
use kit::web::{Editor, Field, card};
use maud::html;
use stockmesh_desk_core::purchase_documents::DocumentLine;
use stockmesh_desk_core::supplier_changes::LineChange;
use stockmesh_proto::coordinator::v1::supply_service_client::SupplyServiceClient;
use stockmesh_proto::coordinator::v1::{GetPurchaseOrderRequest, RecordShipNoticeRequest};
use stockmesh_proto::feed::v1::{NoticePackage, PackageLine, ShipNotice};
use stockmesh_types::{Reason, Reject};

use super::responses::{self, SupplierResponse};
use super::texts as say;
use super::view::{Portal, outward, unavailable};
use crate::purchases::documents::texts as paper;

const NUMBER: Field = Field::text("number", "Delivery note number")
    .max_length(64)
    .path("notice.notice_id")
    .hint("To correct a shipment, use its number again.");
const ARRIVAL: Field = Field::date("arrival", "Arrival date");
const CARRIER: Field = Field::text("carrier", "Carrier").optional().max_length(64).path("notice.carrier");
const TRACKING: Field = Field::text("tracking", "Tracking number").optional().max_length(64).path("notice.tracking");

fn field_name(line: &DocumentLine) -> String {
    format!("units-{}", line.line)
}

/// The order's notices, without the one of this number.
async fn other_notices(portal: &Portal, number: &str) -> Result<Vec<ShipNotice>, Reject> {
    let request = &GetPurchaseOrderRequest { purchase_order_id: portal.document.content.number.clone() };
    let get = |channel| async move { SupplyServiceClient::new(channel).get_purchase_order(request.clone()).await };
    let answer = soon(async { portal.desk.coordinator.call(get).await.map_err(|status| refusal(&status)) }).await?;
    Ok(answer
        .purchase_order
        .unwrap_or_default()
        .notices
        .into_iter()
        .filter(|notice| notice.notice_id != number)
        .collect())
}

/// Units that have neither arrived nor been announced.
fn unannounced(line: &DocumentLine, notices: &[ShipNotice]) -> i64 {
    let parts = notices.iter().flat_map(|notice| &notice.packages).flat_map(|package| &package.lines);
    let announced: i64 = parts.filter(|part| part.line == line.line).map(|part| part.quantity).sum();
    (line.quantity - announced.max(line.received)).max(0)
}

fn page(portal: &Portal, editor: &Editor) -> Response {
    let details = html! { div.body { div.fields { @for field in [NUMBER, ARRIVAL, CARRIER, TRACKING] { (editor.field(&field)) } } } };
    let lines = html! { div.body { @for line in portal.open_lines() {
        @let hint = format!("{}. {}", paper::item_numbers(line), say::ordered(line));
        (editor.field(&Field::number(&field_name(line), &line.name, 0, line.quantity).hint(&hint)))
    } } };
    let fields = html! { (card(say::SHIPMENT, details)) (card(say::UNITS_SHIPPED, lines)) div { button.main { (say::SEND_NOTICE) } } };
    portal.form_page(say::ANNOUNCE, "shipment", editor, fields)
}

pub async fn show(portal: Portal) -> Result<Response, Response> {
    let notices = other_notices(&portal, "").await.map_err(unavailable)?;
    let fill =
        |editor: Editor, line| editor.with(&Field::hidden(&field_name(line)), unannounced(line, &notices).to_string());
    Ok(page(&portal, &portal.open_lines().fold(Editor::new(&portal.locale), fill)))
}

fn entered_lines(portal: &Portal, editor: &Editor, others: &[ShipNotice]) -> Result<Vec<PackageLine>, Reject> {
    let mut lines = Vec::new();
    for line in portal.open_lines() {
        let (name, most) = (field_name(line), unannounced(line, others));
        let quantity = editor.number(&Field::number(&name, &line.name, 0, line.quantity))?;
        if quantity > most {
            return Err(Reject::new(Reason::InvalidValue, say::only_left(most, &line.name)).field(name));
        }
        lines.extend((quantity > 0).then(|| PackageLine { line: line.line, quantity, ..PackageLine::default() }));
    }
    if lines.is_empty() { Err(Reject::new(Reason::MissingField, say::NOTHING_SHIPPED)) } else { Ok(lines) }
}

/// Records the shipment. If it is late for some lines, their new date joins the request that waits.
async fn record(
    portal: &Portal,
    request_id: String,
    summary: String,
    late: Vec<u32>,
    arrival: String,
) -> Result<(), Reject> {
    let (order, actor) = (portal.document.order.clone(), portal.actor());
    let store = move |connection: &Connection| {
        let id = &order.purchase_order_id;
        if responses::is_repeat(&responses::of_order(connection, id)?, &request_id)? {
            return Ok(());
        }
        let mut response = SupplierResponse { request_id, summary, is_waiting: !late.is_empty(), ..Default::default() };
        if response.is_waiting {
            let SupplierResponse { mut changes, reference, comment, .. } =
                responses::waiting(connection, id)?.unwrap_or_default();
            for line in late {
                let date = Some(arrival.clone());
                match changes.iter_mut().find(|change| change.line == line) {
                    Some(change) => change.date = change.date.take().max(date),
                    None => changes.push(LineChange { line, quantity: None, date }),
                }
            }
            responses::settle(connection, id, say::REPLACED, None)?;
            let summary = format!("{}. {}", response.summary, say::request(&order, &changes));
            response = SupplierResponse { summary, changes, reference, comment, ..response };
        }
        responses::record(connection, &actor, id, &response)
    };
    portal.desk.writer.run(store).await
}

async fn announce(portal: &Portal, editor: &Editor, request_id: String) -> Result<(), Reject> {
    if responses::is_repeat(&portal.responses, &request_id)? {
        return Ok(());
    }
    // The coordinator takes no blanks in a number.
    let notice_id = editor.text(&NUMBER)?.replace(' ', "-");
    let (arrival, carrier, tracking) =
        (portal.coming_date(editor, &ARRIVAL)?, editor.text(&CARRIER)?, editor.text(&TRACKING)?);
    let lines = entered_lines(portal, editor, &other_notices(portal, &notice_id).await?)?;
    let shipped = portal.open_lines().filter(|line| lines.iter().any(|part| part.line == line.line));
    let late = shipped.filter(|line| line.date < arrival).map(|line| line.line).collect();
    let summary = say::shipped(
        &notice_id,
        lines.iter().map(|part| part.quantity).sum(),
        &arrival,
        format!("{carrier} {tracking}").trim(),
    );
    let packages = vec![NoticePackage { package_id: String::new(), lines }];
    let notice = Some(ShipNotice { notice_id, carrier, tracking, expected_date: String::new(), packages });
    let purchase_order_id = portal.document.content.number.clone();
    // A notice replaces itself, so a repeat needs no stable id, and an outsider chooses none of the desk's ids.
    let request = &RecordShipNoticeRequest {
        request_id: stockmesh_service::request::new_request_id(),
        purchase_order_id,
        notice,
    };
    let call = |channel| async move { SupplyServiceClient::new(channel).record_ship_notice(request.clone()).await };
    match portal.desk.coordinator.call(call).await.map_err(|status| refusal(&status)) {
        Ok(_) => record(portal, request_id, summary, late, arrival).await,
        Err(reject) if is_down(&reject) || reject.field.starts_with("notice") => Err(reject),
        Err(reject) => Err(Reject::new(reject.reason, say::NOTICE_REFUSED)),
    }
}

pub async fn submit(portal: Portal, form: Form) -> Response {
    let editor = Editor::submitted(&portal.locale, &form);
    let outcome = async { announce(&portal, &editor, form.request()?).await }.await;
    let Err(reject) = outcome else { return redirect(&portal.address) };
    editor.refuse(outward(reject));
    page(&portal, &editor)
}

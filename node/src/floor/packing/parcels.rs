//! The parcels of an order, each with its label and its packing slip.

use std::cell::RefCell;
use std::sync::Arc;

use axum::extract::State;
use axum::http::{HeaderMap, Uri};
use axum::response::{IntoResponse, Response};
use maud::{Html, html};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::node::v1::{CreateLabelRequest, DocumentFormat, PrintPackingSlipRequest};
use stockmesh_service::web::forms::encoded;
use stockmesh_types::{OrderId, Reason, Reject};

use crate::copies::recipients::Wanted;
use crate::feed_pages::{Back, back};
use crate::floor::frame::page::{Head, page, refused, step};
use crate::floor::people::Person;
use crate::floor::{Floor, query};
use crate::writer::View;

/// Most feed ranges searched for a parcel.
const STRETCHES: usize = 20;

/// Parcels whose carrier label arrived after packing, for people who may print labels.
pub async fn late_labels(floor: &Floor, person: &Person) -> Vec<Wanted> {
    let hosted = floor.hosted(&person.node).ok().filter(|_| floor.may(person, "FulfillmentService/CreateLabel"));
    let Some(recipients) = hosted.and_then(|hosted| hosted.recipients.as_ref()) else { return Vec::new() };
    recipients.late_labels().await.unwrap_or_else(|error| {
        tracing::warn!(%error, "late labels can't be read: the floor does not show them");
        Vec::new()
    })
}

/// Whether the desk buys carriers' labels for the person's site. Otherwise packers name the carrier themselves.
pub async fn desk_has_carrier(floor: &Floor, person: &Person) -> bool {
    let Some(recipients) = floor.hosted(&person.node).ok().and_then(|hosted| hosted.recipients.as_ref()) else {
        return false;
    };
    // A file that can't be read is reported when the label is asked for.
    recipients.has_carrier().await.unwrap_or(false)
}

/// The customs papers of a parcel, for people who may print labels.
pub(in crate::floor) async fn customs_forms(floor: &Floor, person: &Person, shipment: &str) -> Vec<Vec<u8>> {
    let hosted = floor.hosted(&person.node).ok().filter(|_| floor.may(person, "FulfillmentService/CreateLabel"));
    let Some(recipients) = hosted.and_then(|hosted| hosted.recipients.as_ref()) else { return Vec::new() };
    recipients.customs_forms(shipment.to_owned()).await.unwrap_or_else(|error| {
        tracing::warn!(%error, "customs papers can't be read: the floor does not show them");
        Vec::new()
    })
}

/// One customs paper as a document.
pub async fn customs(State(floor): State<Arc<Floor>>, person: Person, uri: Uri) -> Response {
    let mut forms = customs_forms(&floor, &person, &query(&uri, "shipment")).await.into_iter();
    match forms.nth(query(&uri, "form").parse().unwrap_or(0)) {
        Some(pdf) => ([("content-type", "application/pdf")], pdf).into_response(),
        None => refused(&floor, &person, &Reject::new(Reason::InvalidValue, person.texts.warehouse.no_customs)),
    }
}

/// The labels page: one form finds a label, and another prints it.
pub async fn parcel(State(floor): State<Arc<Floor>>, person: Person, headers: HeaderMap, uri: Uri) -> Response {
    let t = person.texts;
    let (order, shipment) = (query(&uri, "order"), query(&uri, "shipment"));
    if order.is_empty() {
        let late = late_labels(&floor, &person).await;
        let main = html! {
            section.plate { h1 { (t.scan_order) }
                form #parcel action="/parcel" data-scan="order" {
                    label for="order" { (t.order_number) }
                    input id="order" name="order" autocomplete="off" data-takes="codes" required autofocus;
                }
            }
            @if !late.is_empty() {
                section {
                    h2 { (t.labels_came) }
                    ul.work {
                        @for Wanted { order_id, shipment_id, .. } in &late {
                            li {
                                a href=(address("/parcel", order_id, shipment_id)) {
                                    b { (t.order(order_id)) }
                                }
                            }
                        }
                    }
                }
            }
        };
        let foot = html! { button.main form="parcel" { (t.find) } };
        return page(&floor, &person, Head { title: t.print_again, ..Head::default() }, &main, &foot);
    }
    let (order, mut shipments, is_open) = match shipments(&floor, &person, &order).await {
        Ok(found) => found,
        Err(reject) => return refused(&floor, &person, &reject),
    };
    if !shipment.is_empty() && !shipments.contains(&shipment) {
        shipments.insert(0, shipment);
    }
    let mut forms = Vec::new();
    for shipment in &shipments {
        forms.push(customs_forms(&floor, &person, shipment).await.len());
    }
    let trolley =
        Some(query(&uri, "trolley")).filter(|name| !name.is_empty()).map(|name| format!("trolley={}", encoded(&name)));
    let next = trolley.as_ref().map_or_else(|| "/pack".to_owned(), |trolley| format!("/pack?{trolley}"));
    let (here, out) = (format!("{}&{}", address("/parcel", &order, ""), trolley.unwrap_or_default()), &t.packing);
    let prints = floor.printer_at(&super::station(&headers)).is_some();
    let paper = |what: &str, prints: bool, shipment: &str, print: &str, open: &str| -> Html {
        html! {
            form.papers method="post" action="/do" {
                (step(what, &here))
                input type="hidden" name="order" value=(order);
                input type="hidden" name="shipment" value=(shipment);
                @if prints { button { (print) } }
                a.button href=(address(&format!("/{what}.pdf"), &order, shipment)) { (open) }
            }
        }
    };
    let slip = |shipment: &str| paper("slip", floor.office_printer.is_some(), shipment, out.print_slip, out.open_slip);
    // A packer who has just shipped scans the next item here.
    let is_packing = !query(&uri, "shipment").is_empty() || !query(&uri, "trolley").is_empty();
    // The slip in a returned parcel opens this page.
    let takes_back =
        !shipments.is_empty() && !order.starts_with("transfer/") && floor.may(&person, crate::floor::returns::RECEIVES);
    let main = html! {
        section.plate data-trolley=[is_packing.then(|| query(&uri, "trolley"))] { h1 { (t.order(&order)) " " span.huge.long { (t.n(out.parcels, shipments.len())) } } }
        @for (n, shipment) in shipments.iter().enumerate().rev() {
            section {
                h2 { (t.n(out.parcel_number, n + 1)) }
                (paper("label", prints, shipment, out.print_label, t.open_label))
                @if forms[n] > 0 { (paper("customs", floor.office_printer.is_some(), shipment, t.warehouse.print_customs, t.warehouse.open_customs)) }
                @for form in 1..forms[n] {
                    p { a href={ (address("/customs.pdf", &order, shipment)) "&form=" (form) } { (t.n(t.warehouse.customs_paper, form + 1)) } }
                }
                (slip(shipment))
            }
        }
        @if shipments.is_empty() && is_open { section { h2 { (out.unshipped) } (slip("")) } }
        @if takes_back { p { a href={ "/return?sale=" (encoded(&order)) } { (out.return_goods) } } }
    };
    let foot = html! {
        a.button.main[!is_open] href=(next) { (t.next_order) }
        @if is_open { a.button.main href=(format!("/pack?order={order}")) { (out.pack_rest) } }
    };
    page(&floor, &person, Head { title: t.print_again, ..Head::default() }, &main, &foot)
}

/// The address of a page or a document about a parcel.
#[must_use]
pub fn address(path: &str, order: &str, shipment: &str) -> String {
    format!("{path}?order={}&shipment={}", encoded(order), encoded(shipment))
}

/// The order or transfer with this number, its parcels from the first one on, and whether more is to be shipped. Each read searches a bounded range
/// backwards, and the node works between reads.
async fn shipments(floor: &Floor, person: &Person, number: &str) -> Result<(String, Vec<String>, bool), Reject> {
    let number = number.to_owned();
    let look = move |view: &View<'_>| {
        let work_of = |id: &str| view.state.work_of_order(&OrderId::new(id)?, view.archive);
        work_of(&number).or_else(|unknown| work_of(&format!("transfer/{number}")).map_err(|_| unknown))
    };
    let work = floor.look(person, "FulfillmentService/CreateLabel", look).await?;
    let Some((_, first)) = work.first() else { return Ok(Default::default()) };
    let (order, since) = (first.order_id.to_string(), first.accepted_time);
    let (mut all, mut before) = (Vec::new(), u64::MAX);
    for _ in 0..STRETCHES {
        let (order, transfer) = (order.clone(), first.handling.transfer_id.clone());
        let look = move |view: &View<'_>| {
            let found = RefCell::new(Vec::new());
            let end = back(view, before, since, |fact| {
                found.borrow_mut().push(match fact {
                    Fact::ShipmentDispatched(fact) if fact.order_id == order => fact.shipment_id.clone(),
                    Fact::TransferShipped(fact) if fact.transfer_id == transfer => fact.shipment_id.clone(),
                    _ => return None,
                });
                None::<()>
            });
            Ok((found.into_inner(), end))
        };
        let (found, end) = floor.look(person, "FulfillmentService/CreateLabel", look).await?;
        all.extend(found);
        let Back::Earlier(seq) = end else { break };
        before = seq;
    }
    all.reverse();
    Ok((order, all, work.iter().any(|(_, work)| work.left() > 0 && !work.handling.is_fetched())))
}

/// The packing slip of a parcel, or without `shipment` of the goods that are picked.
pub(in crate::floor) async fn slip_pdf(
    floor: &Floor,
    person: &Person,
    order: &str,
    shipment: &str,
) -> Result<Vec<u8>, Reject> {
    let request = PrintPackingSlipRequest {
        node: person.node.to_string(),
        order_id: order.to_owned(),
        shipment_id: shipment.to_owned(),
        format: DocumentFormat::Pdf.into(),
    };
    Ok(floor.inside(person, None).call(request).await?.content)
}

/// A packing slip as a document.
pub async fn slip(State(floor): State<Arc<Floor>>, person: Person, uri: Uri) -> Response {
    match slip_pdf(&floor, &person, &query(&uri, "order"), &query(&uri, "shipment")).await {
        Ok(pdf) => ([("content-type", "application/pdf")], pdf).into_response(),
        Err(reject) => refused(&floor, &person, &reject),
    }
}

/// A label as a document.
pub async fn label(State(floor): State<Arc<Floor>>, person: Person, uri: Uri) -> Response {
    let request = CreateLabelRequest {
        node: person.node.to_string(),
        order_id: query(&uri, "order"),
        shipment_id: query(&uri, "shipment"),
        format: DocumentFormat::Pdf.into(),
        without_test_carrier: true,
        ..CreateLabelRequest::default()
    };
    match floor.inside(&person, None).call(request).await {
        Ok(label) => ([("content-type", label.content_type)], label.content).into_response(),
        Err(reject) => refused(&floor, &person, &reject),
    }
}

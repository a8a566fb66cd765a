//! Ways out of a late delivery: a new expected date, or closing the rest of a purchase order.

use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::service_client::{ServiceClient, ask, soon};
use kit::web::{Editor, Field, card, hidden, post_form};
use maud::{Markup, html};
use stockmesh_desk_core::cases::{Case, Document, Exception, Subject, postponement};
use stockmesh_proto::coordinator::v1::supply_service_client::SupplyServiceClient;
use stockmesh_proto::coordinator::v1::{AmendPurchaseOrderRequest, ClosePurchaseOrderRequest};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{ExceptionCode, LogTime, Reason, Reject};

use super::texts as say;
use crate::alerts::subjects::purchase_order;
use crate::stock_pages::{TransferAct, change_transfer, coming_date};

const AMEND: &str = "stockmesh.coordinator.v1.SupplyService/AmendPurchaseOrder";
const CHANGE_TRANSFER: &str = "stockmesh.coordinator.v1.TransferService/ChangeTransferDate";

const DATE: Field = Field::date("expected_date", say::NEW_DATE).hint(say::NEW_DATE_HINT);

/// A late delivery's owner is the buyer, but only a planner can give a transfer a new date.
pub fn may_postpone_transfer(client: &ServiceClient, case: &Case) -> bool {
    let is_transfer = |subject: &Subject| matches!(Document::of(&subject.topic.document), Document::Transfer(_));
    case.is(ExceptionCode::LateReceipt) && client.may(CHANGE_TRANSFER) && case.subjects.iter().any(is_transfer)
}

/// Empty: it is no late delivery, or the visitor may not change it.
pub async fn ways(visitor: &Visitor, exception: &Exception, editor: &Editor, here: &str) -> Result<Markup, Reject> {
    let (client, node) = (visitor.client(), &exception.node);
    let date_form = |revision: u64| {
        let fields = html! { div.body {
            (hidden(&[("revision", &revision.to_string())])) (editor.field(&DATE))
            button.main name="do" value="date" { (say::CHANGE_DATE) }
        } };
        editor.form(here, card(say::CHANGE_DATE, fields))
    };
    Ok(match Document::of(&exception.subject.topic.document) {
        _ if !exception.is(ExceptionCode::LateReceipt) => html! {},
        Document::PurchaseOrder(id) if client.may_at(AMEND, node) => {
            let order = soon(purchase_order(&client, id)).await?;
            let missing: i64 = order.lines.iter().map(|line| (line.quantity - line.received).max(0)).sum();
            let claimed: i64 = order.lines.iter().map(|line| line.claimed).sum();
            let close = html! { div.body { p.quiet { (say::close_rest_effect(missing, claimed)) } button { (say::CLOSE_REST) } } };
            html! { (date_form(order.revision)) (card(say::CLOSE_REST, post_form(here, &[("do", "close-rest")], close))) }
        }
        Document::Transfer(_) if client.may_at(CHANGE_TRANSFER, node) => date_form(0),
        _ => html! {},
    })
}

pub async fn decide(
    client: &ServiceClient,
    exception: &Exception,
    editor: &Editor,
    form: &Form,
) -> Result<Flash, Reject> {
    let (request_id, today) = (form.request()?, LogTime(now_ms()).date().to_string());
    match (Document::of(&exception.subject.topic.document), form.get("do")) {
        (Document::PurchaseOrder(id), "close-rest") => {
            let message = ClosePurchaseOrderRequest { request_id, purchase_order_id: id.to_owned(), cancel: false };
            ask!(client, coordinator, SupplyServiceClient::close_purchase_order, message).await?;
            Ok(Flash::done(say::rest_closed(id)))
        }
        (Document::PurchaseOrder(id), "date") => {
            let date = coming_date(editor, &DATE, &today)?;
            let amendment = postponement(&purchase_order(client, id).await?, &today, &date);
            // The revision that the page showed, so that nobody's change is lost.
            let revision = form.number("revision").filter(|revision: &u64| *revision > 0).unwrap_or(amendment.revision);
            let message = AmendPurchaseOrderRequest { request_id, revision, ..amendment };
            ask!(client, coordinator, SupplyServiceClient::amend_purchase_order, message).await?;
            Ok(Flash::done(say::DATE_CHANGED))
        }
        (Document::Transfer(id), "date") => {
            let act = TransferAct::ChangeDate(coming_date(editor, &DATE, &today)?);
            change_transfer(client, act, request_id, id.to_owned()).await?;
            Ok(Flash::done(say::DATE_CHANGED))
        }
        _ => Err(Reject::new(Reason::MissingField, say::NO_ACTION)),
    }
}

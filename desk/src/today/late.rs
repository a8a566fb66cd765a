//! Ways out of a late delivery: a new expected date, or closing the rest of a purchase order.

use desk_supply::purchases::{AMEND, Actor, commands};
use desk_supply::stock::pages::{TransferAct, change_transfer, coming_date};
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::service_client::ServiceClient;
use kit::web::{Editor, Field, card, hidden, post_form};
use maud::{Html, html};
use stockmesh_desk_core::cases::{Case, Document, Exception, Subject};
use stockmesh_desk_core::purchases::amendment::postponement;
use stockmesh_office_proto::v1::{AmendPurchaseRequest, ClosePurchaseRequest, Purchase};
use stockmesh_service::access::judge;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{ExceptionCode, LogTime, Reason, Reject};

use super::texts as say;

const CHANGE_TRANSFER: &str = "stockmesh.coordinator.v1.TransferService/ChangeTransferDate";

const DATE: Field = Field::date("expected_date", say::NEW_DATE).hint(say::NEW_DATE_HINT);

/// A late delivery's owner is the buyer, but only a planner can give a transfer a new date.
pub fn may_postpone_transfer(client: &ServiceClient, case: &Case) -> bool {
    let is_transfer = |subject: &Subject| matches!(Document::of(&subject.topic.document), Document::Transfer(_));
    case.is(ExceptionCode::LateReceipt) && client.may(CHANGE_TRANSFER) && case.subjects.iter().any(is_transfer)
}

/// A failed integration's owner is the operator, but only a buyer can mend a purchase order that the coordinator refused.
pub fn may_mend_purchase(client: &ServiceClient, case: &Case) -> bool {
    let is_order = |subject: &Subject| matches!(Document::of(&subject.topic.document), Document::PurchaseOrder(_));
    case.is(ExceptionCode::IntegrationFailed) && client.may(AMEND) && case.subjects.iter().any(is_order)
}

async fn purchase_order(client: &ServiceClient, id: &str) -> Result<Purchase, Reject> {
    Ok(commands::show(&client.desk, id.to_owned()).await?.purchase.unwrap_or_default())
}

/// The desk changes orders in its own name, so no other service checks the role.
fn buyer(client: &ServiceClient) -> Result<Actor, Reject> {
    judge(AMEND, client.credentials()).map(|_| Actor::of(client))
}

/// Empty: it is no late delivery, or the visitor may not change it.
pub async fn ways(visitor: &Visitor, exception: &Exception, editor: &Editor, here: &str) -> Result<Html, Reject> {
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
            let order = purchase_order(&client, id).await?;
            let missing: i64 = order.lines.iter().map(|line| (line.quantity - line.received).max(0)).sum();
            let claimed: i64 = order.lines.iter().map(|line| line.claimed).sum();
            let close = html! { div.body { p.quiet { (say::close_rest_effect(missing, claimed)) } button { (say::CLOSE_REST) } } };
            html! { (date_form(order.version)) (card(say::CLOSE_REST, post_form(here, &[("do", "close-rest")], close))) }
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
            let request = ClosePurchaseRequest { request_id, purchase_order_id: id.to_owned(), ..Default::default() };
            commands::close(&client.desk, buyer(client)?, request).await?;
            Ok(Flash::done(say::rest_closed(id)))
        }
        (Document::PurchaseOrder(id), "date") => {
            let date = coming_date(editor, &DATE, &today)?;
            let actor = buyer(client)?;
            if !commands::was_carried_out(&client.desk, request_id.clone()).await? {
                let amendment = postponement(&purchase_order(client, id).await?, &today, &date);
                // The version that the page showed, so that nobody's change is lost.
                let version = form.number("revision").unwrap_or(amendment.version);
                commands::amend(&client.desk, actor, AmendPurchaseRequest { request_id, version, ..amendment }).await?;
            }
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

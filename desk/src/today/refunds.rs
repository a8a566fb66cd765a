//! The page of a refund that awaits approval at the coordinator.

use desk_orders::orders::texts::refund_of;
use desk_orders::orders::waiting_refunds;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, encoded};
use kit::web::service_client::{ask, soon};
use kit::web::{Change, Head, Reply, facts, post_form};
use maud::html;
use stockmesh_proto::convert::{principal, principal_text};
use stockmesh_proto::coordinator::v1::refund_service_client::RefundServiceClient;
use stockmesh_proto::coordinator::v1::{ApproveRefundRequest, RejectRefundRequest};
use stockmesh_types::{Reason, Reject};

use super::texts as say;

pub const ADDRESS: &str = "/today/refund";

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may("stockmesh.coordinator.v1.RefundService/ListPendingRefunds")?;
    let (client, locale, id) = (visitor.client(), &visitor.locale, visitor.query.get("id"));
    let found = soon(waiting_refunds(&client)).await?.into_iter().find(|refund| refund.refund_id == id);
    let refund = found.ok_or_else(|| Reject::new(Reason::UnknownException, say::GONE))?;
    let amount = refund.amount.clone().unwrap_or_default();
    let money = |minor| locale.money(minor, &amount.currency_code);
    let by = refund.people.as_ref().and_then(|people| people.asked_by.as_ref());
    let is_own = by.and_then(principal).is_some_and(|by| !client.is_second_by_role(&by));
    let order = html! {
        @if client.may(desk_orders::orders::pages::FIND) { a href={ "/orders/" (encoded(&refund.order_id)) } { (refund.order_id) } }
        @else { (refund.order_id) }
    };
    let before = html! { @if refund.refunded_before_minor > 0 { (money(refund.refunded_before_minor)) } };
    let buttons = html! {
        button name="do" value="reject" { (say::REJECT) }
        @if !is_own { button.main name="do" value="approve" { (say::approve(&money(amount.minor))) } }
    };
    let change = Change {
        title: &say::awaits_approval(&money(amount.minor)),
        by: html! { (principal_text(by)) ", " (locale.time(refund.created_time_ms)) },
        differences: facts(&[
            (say::ORDER, &order),
            (say::DETAILS, &say::refund_for(&refund)),
            (say::REFUNDED_BEFORE, &before),
        ]),
        reason: "",
        actions: post_form(ADDRESS, &[("refund", id)], buttons),
    };
    let head = Head::new(refund_of(&refund.order_id)).line(if is_own { say::YOU_ASKED } else { "" });
    Ok(visitor.page(head, html! { div.narrow { (change) } }))
}

pub async fn decide(visitor: Visitor, form: Form) -> Reply {
    let (client, request_id, refund_id) = (visitor.client(), form.request()?, form.get("refund").to_owned());
    let done = if form.get("do") == "approve" {
        let message = ApproveRefundRequest { request_id, refund_id };
        ask!(client, coordinator, RefundServiceClient::approve_refund, message).await.map(|answer| {
            let amount = answer.refund.and_then(|refund| refund.amount).unwrap_or_default();
            Flash::done(say::refund_approved(&visitor.locale.money(amount.minor, &amount.currency_code)))
        })
    } else {
        let message = RejectRefundRequest { request_id, refund_id, note: String::new() };
        ask!(client, coordinator, RefundServiceClient::reject_refund, message)
            .await
            .map(|_| Flash::done(say::REFUND_REJECTED))
    };
    Ok(visitor.finish("/today", done))
}

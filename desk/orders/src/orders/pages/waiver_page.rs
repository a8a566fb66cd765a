//! The page of a waiver, for approvers who may not open its order.

use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::{Change, Head, Reply, facts, post_form};
use maud::html;
use stockmesh_types::Principal;

use super::actions::{APPROVE_WAIVER, REJECT_WAIVER};
use super::texts as say;
use crate::payments::{self, WAIVER_PAGE};

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(APPROVE_WAIVER)?;
    let (locale, id) = (&visitor.locale, visitor.query.get("id"));
    let (waiver, unpaid_minor) = payments::pending_waiver(&visitor.desk, id.to_owned()).await?;
    let money = |minor| locale.money(minor, &waiver.currency_code);
    let amount = money(waiver.amounts.asked_minor);
    let by = Principal::parse(&waiver.asked_by).unwrap_or_else(Principal::insecure);
    let may_approve = visitor.client().is_second_to(&by) && waiver.amounts.asked_minor <= unpaid_minor;
    let buttons = html! {
        button name="do" value="reject" { (say::reject_waiver(&amount)) }
        @if may_approve { button.main name="do" value="approve" { (say::waive(&amount)) } }
    };
    let change = Change {
        title: &say::wants_waived(&amount, &by.id),
        by: html! { (locale.time(waiver.created_ms)) },
        differences: facts(&[(say::AMOUNT_DUE, &money(unpaid_minor))]),
        reason: &waiver.reason,
        actions: post_form(WAIVER_PAGE, &[("id", id)], buttons),
    };
    let head = Head::new(say::waiver_of(&waiver.order_id)).line(say::need_not_pay(&amount));
    Ok(visitor.page(head, html! { div.narrow { (change) } }))
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    let (client, id) = (visitor.client(), form.get("id"));
    let done = if form.get("do") == "approve" {
        visitor.may(APPROVE_WAIVER)?;
        payments::approve_waiver(&client, id).await.map(|_| say::done::WAIVED)
    } else {
        visitor.may(REJECT_WAIVER)?;
        payments::reject_waiver(&client, id).await.map(|()| say::NOT_WAIVED)
    };
    Ok(visitor.finish("/today", done.map(Flash::done)))
}

//! Sends payment commands to the coordinator. They put an order on hold when its payment is missing, or lower its price by a waived amount.

use std::sync::Arc;

use desk_base::people::present;
use kit::Desk;
use kit::web::service_client::{ServiceClient, ask, refusal};
use stockmesh_desk_core::effects::{Allowance, Standing, spread_allowance};
use stockmesh_desk_core::payments::{Command, Outcome, Payment, Verb, waiver_refund};
use stockmesh_proto::common::v1::HoldReason;
use stockmesh_proto::coordinator::v1::order_hold_service_client::OrderHoldServiceClient;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::refund_service_client::RefundServiceClient;
use stockmesh_proto::coordinator::v1::{
    GetOrderRequest, GetRefundsRequest, HoldOrderRequest, LiftHoldRequest, RequestRefundRequest,
};
use stockmesh_service::Cluster;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::{explain, known_reason, retry_delay};
use stockmesh_types::{Reason, Reject};
use tonic::Status;

use super::provider::Task;

/// Final refusals. `Err`: the coordinator can't answer now.
fn refused(status: &Status) -> Result<Outcome, String> {
    match known_reason(status) {
        // Somebody lifted it.
        Some(Reason::NotOnHold) => Ok(Outcome::Done { note: String::new() }),
        Some(reason) if retry_delay(reason).is_none() => Ok(Outcome::Refused { why: status.message().to_owned() }),
        _ => Err(explain(status)),
    }
}

/// Carries out a command. Every command is idempotent.
pub async fn tell(desk: &Arc<Desk>, task: &Task) -> Result<Outcome, String> {
    let Task { command, payment, .. } = task;
    match (command.verb, payment) {
        (Verb::Allow, Some(payment)) => lower_price(desk, command, payment).await,
        (Verb::Lift, _) => lift(&desk.coordinator, command).await,
        _ => hold(&desk.coordinator, command).await,
    }
}

async fn lift(coordinator: &Cluster, command: &Command) -> Result<Outcome, String> {
    let (order_id, reason) = (command.order_id.clone(), HoldReason::Payment.into());
    let request = &LiftHoldRequest { request_id: new_request_id(), order_id, reason };
    let lift = |channel| async move { OrderHoldServiceClient::new(channel).lift_hold(request.clone()).await };
    let lifted = coordinator.call(lift).await;
    lifted.map_or_else(|status| refused(&status), |_| Ok(Outcome::Done { note: String::new() }))
}

async fn hold(coordinator: &Cluster, command: &Command) -> Result<Outcome, String> {
    let request = &HoldOrderRequest {
        request_id: new_request_id(),
        order_id: command.order_id.clone(),
        reason: HoldReason::Payment.into(),
        note: command.cause.clone(),
        ..HoldOrderRequest::default()
    };
    let hold = |channel| async move { OrderHoldServiceClient::new(channel).hold_order(request.clone()).await };
    match coordinator.call(hold).await {
        Ok(answer) => {
            let note = match answer.units_at_nodes {
                0 => String::new(),
                1 => "a site has one unit already, and stops unless it is offline or a logistics partner".to_owned(),
                units => format!("sites have {units} units already, and stop unless offline or a logistics partner"),
            };
            Ok(Outcome::Done { note })
        }
        Err(status) => refused(&status),
    }
}

async fn standing(coordinator: &Cluster, order_id: &str) -> Result<Standing, Status> {
    let (order, refunds) =
        (&GetOrderRequest { order_id: order_id.to_owned() }, &GetRefundsRequest { order_id: order_id.to_owned() });
    let order = |channel| async move { OrderServiceClient::new(channel).get_order(order.clone()).await };
    let refunds = |channel| async move { RefundServiceClient::new(channel).get_refunds(refunds.clone()).await };
    let (order, refunds) = tokio::try_join!(coordinator.call(order), coordinator.call(refunds))?;
    Ok(Standing { status: order.status.unwrap_or_default(), refunds })
}

/// The desk asks in its own name if the approver can't: a controller requests no refunds, and others may have left before the goods shipped.
async fn request_allowance(approver: &ServiceClient, message: &RequestRefundRequest) -> Result<(), Reject> {
    match ask!(approver, coordinator, RefundServiceClient::request_refund, message.clone()).await {
        Err(reject) if matches!(reject.reason, Reason::NotAllowed | Reason::TokenMissing | Reason::SignInRefused) => {
            let ask = |channel| async move { RefundServiceClient::new(channel).request_refund(message.clone()).await };
            approver.desk.coordinator.call(ask).await.map(drop).map_err(|status| refusal(&status))
        }
        answer => answer.map(drop),
    }
}

/// Refunds a waived amount for the charges and the goods that the customer keeps, in the name of the person who approved the waiver.
async fn lower_price(desk: &Arc<Desk>, command: &Command, payment: &Payment) -> Result<Outcome, String> {
    let told = |reject: Reject| reject.to_string();
    let refuse = |why: String| Ok(Outcome::Refused { why });
    let client = ServiceClient::of(desk, present(desk, &payment.approved_by, &payment.roles).await.map_err(told)?);
    let standing = standing(&desk.coordinator, &command.order_id).await.map_err(|status| explain(&status))?;
    let refund_id = |part: &Allowance| match part.charge {
        0 => waiver_refund(&command.key, part.line),
        charge => waiver_refund(&format!("{}-c", command.key), charge),
    };
    let (mut left_minor, mut open, mut note) = (command.amount_minor, Vec::new(), String::new());
    // An earlier attempt may have lowered some parts.
    for part in standing.allowances() {
        let id = refund_id(&part);
        match standing.refunds.refunds.iter().find(|refund| refund.refund_id == id) {
            Some(refund) => left_minor -= refund.amount.as_ref().map_or(0, |amount| amount.minor),
            None => open.push(part),
        }
    }
    for part in spread_allowance(left_minor, open) {
        let Allowance { line, quantity, charge, minor: amount_minor } = part;
        let message = RequestRefundRequest {
            request_id: new_request_id(),
            refund_id: refund_id(&part),
            order_id: command.order_id.clone(),
            line,
            quantity,
            charge,
            amount_minor,
            // The person who asked first.
            cashier: payment.asked_by.split_once('/').map(|(_, name)| name.to_owned()).unwrap_or_default(),
            ..RequestRefundRequest::default()
        };
        match request_allowance(&client, &message).await {
            Ok(()) => {}
            Err(reject) if reject.reason == Reason::DocumentIdReused => {}
            // The refund waits at the coordinator. Other lines are lowered all the same.
            Err(reject) if reject.reason == Reason::RefundNeedsApproval => {
                "a person with a higher limit has to approve the lower price".clone_into(&mut note);
            }
            Err(reject) if retry_delay(reject.reason).is_none() => return refuse(reject.message),
            Err(reject) => return Err(told(reject)),
        }
        left_minor -= amount_minor;
    }
    if left_minor > 0 {
        return refuse(format!("{left_minor} minor units of it are more than is left of the price of goods that stay"));
    }
    Ok(Outcome::Done { note })
}

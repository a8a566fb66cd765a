//! Decides reviews of returns, refunds and exchanges, and carries out the approved ones.
//!
//! The decision is stored first. The stored request then runs in the requester's name until it has a final answer, always with the same ids.

use std::sync::Arc;
use std::time::Duration;

use desk_base::people::present;
use kit::Desk;
use kit::grpc::{Context, Reply, refused, reply};
use kit::jobs::{Cause, Pace, Task};
use kit::web::service_client::{ServiceClient, ask, is_down};
use stockmesh_office_proto::v1::return_review::Action;
use stockmesh_office_proto::v1::return_review_service_server::ReturnReviewService;
use stockmesh_office_proto::v1::{
    DecideReturnReviewRequest, DecideReturnReviewResponse, GetReturnReviewRequest, GetReturnReviewResponse,
    ReturnReview, ReturnReviewState,
};
use stockmesh_proto::coordinator::v1::RequestRefundRequest;
use stockmesh_proto::coordinator::v1::refund_service_client::RefundServiceClient;
use stockmesh_service::access::judge;
use stockmesh_service::clock::now_ms;
use stockmesh_service::status::retry_delay;
use stockmesh_types::{Reason, Reject};
use tonic::Request;

use super::texts::returns as say;
use crate::exchanges;
use crate::returns::changes::authorise;
use crate::returns::reviews::{self, EXCHANGE, ReviewRow};

const INTERVAL: Duration = Duration::from_secs(5);

async fn attempt(desk: &Arc<Desk>, row: &ReviewRow) -> Result<(), Reject> {
    let client = if row.asked_by.is_empty() {
        None
    } else {
        Some(ServiceClient::of(desk, present(desk, &row.asked_by, &row.roles).await?))
    };
    match (row.review.action.clone(), client) {
        (Some(Action::PlannedReturn(planned)), client) => {
            authorise(desk, client.as_ref(), &row.request_id, planned).await
        }
        (Some(Action::Refund(refund)), Some(client)) => {
            let refund = RequestRefundRequest { request_id: row.request_id.clone(), ..refund };
            ask!(client, coordinator, RefundServiceClient::request_refund, refund).await.map(drop)
        }
        (Some(Action::Exchange(request)), Some(client)) => {
            judge(EXCHANGE, client.credentials())?;
            let exchange = exchanges::exchange(&client, &request).await?;
            if exchange.state == "refused" { Err(Reject::new(Reason::InvalidValue, exchange.trouble)) } else { Ok(()) }
        }
        _ => Err(Reject::new(Reason::InvalidValue, "this release can't carry the request out")),
    }
}

async fn carry_out(desk: &Arc<Desk>, row: ReviewRow) -> Result<ReturnReview, Reject> {
    let (state, outcome) = match attempt(desk, &row).await {
        Ok(()) => (ReturnReviewState::Done, String::new()),
        Err(reject) if reject.reason == Reason::RefundNeedsApproval => {
            (ReturnReviewState::Done, say::OVER_LIMIT.to_owned())
        }
        Err(reject) if is_down(&reject) || retry_delay(reject.reason).is_some() => {
            (ReturnReviewState::Approved, reject.message)
        }
        Err(reject) => (ReturnReviewState::Failed, reject.message),
    };
    let review_id = row.review.review_id;
    desk.writer.run(move |connection| reviews::record_attempt(connection, &review_id, state, outcome)).await
}

/// The caller checks the person's role.
pub async fn decide(client: &ServiceClient, review_id: String, approved: bool) -> Result<ReturnReview, Reject> {
    let by = client.credentials().caller.principal().clone();
    let row = client.desk.writer.run(move |connection| reviews::decide(connection, &review_id, approved, &by)).await?;
    if row.review.state() == ReturnReviewState::Approved { carry_out(&client.desk, row).await } else { Ok(row.review) }
}

pub fn task(desk: &Arc<Desk>) -> Task {
    Task::periodic("return reviews", INTERVAL, Arc::clone(desk), |desk| Box::pin(retry_due(desk)))
}

async fn retry_due(desk: &Arc<Desk>) -> Result<Pace, Cause> {
    let due = desk.readers.read(|connection| Ok(reviews::due(connection, now_ms())?)).await?;
    for row in due {
        carry_out(desk, row).await?;
    }
    Ok(Pace::Interval)
}

pub struct Handlers(pub Context);

impl ReturnReviewService for Handlers {
    async fn get_return_review(&self, request: Request<GetReturnReviewRequest>) -> Reply<GetReturnReviewResponse> {
        let review_id = request.into_inner().review_id;
        let row = self.0.read(move |connection, _| reviews::get(connection, &review_id)).await?;
        reply(GetReturnReviewResponse { review: Some(row.review) })
    }

    async fn decide_return_review(
        &self,
        request: Request<DecideReturnReviewRequest>,
    ) -> Reply<DecideReturnReviewResponse> {
        let client = self.0.client(&request)?;
        let DecideReturnReviewRequest { review_id, approved } = request.into_inner();
        reply(DecideReturnReviewResponse { review: Some(decide(&client, review_id, approved).await.map_err(refused)?) })
    }
}

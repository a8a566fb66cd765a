//! Decisions about facts in suspense.

use stockmesh_finance_core::records::{Approval, Decision, OfficeRecord, Settled, SuspenseCase, suspense_case_key};
use stockmesh_proto::convert::required;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    SuspenseAction, SuspenseResolutionApproved, SuspenseResolutionProposed, SuspenseResolutionRejected,
};
use stockmesh_proto::finance::v1::suspense_service_server::SuspenseService;
use stockmesh_proto::finance::v1::{
    ApproveSuspenseResolutionRequest, ApproveSuspenseResolutionResponse, JournalState, ListSuspenseResolutionsRequest,
    ListSuspenseResolutionsResponse, RejectSuspenseResolutionRequest, RejectSuspenseResolutionResponse,
    ResolveSuspenseRequest, ResolveSuspenseResponse, SuspenseResolution,
};
use stockmesh_service::page::page_size;
use tonic::{Request, Response, Status};

use super::desk::Desk;
use super::readers::refused;
use crate::store::Among;

/// The service of suspense.
#[derive(Clone)]
pub struct Suspense {
    desk: Desk,
}

impl Suspense {
    /// Behind a desk.
    #[must_use]
    pub fn new(desk: Desk) -> Self {
        Self { desk }
    }

    /// Reads a resolution that was just submitted.
    async fn resolution(&self, id: &str) -> Result<Option<SuspenseResolution>, Status> {
        Ok(self.desk.record(suspense_case_key(id)).await?.and_then(wire))
    }
}

fn wire(record: OfficeRecord) -> Option<SuspenseResolution> {
    let OfficeRecord::SuspenseCase(case) = record else { return None };
    let SuspenseCase {
        seq: _,
        resolution_id,
        participant,
        destination,
        epoch,
        feed_seq,
        action,
        order_id,
        line,
        sale_id,
        sale_node,
        reason,
        amount_minor,
        currency,
        state,
        prepared_by,
        prepared_time_ms,
        decision,
    } = case;
    let action = match action {
        Settled::Retried => SuspenseAction::Retry,
        Settled::Assigned => SuspenseAction::Assign,
        Settled::Cleared => SuspenseAction::Clear,
    };
    let state = match state {
        Approval::Pending => JournalState::Pending,
        Approval::Posted => JournalState::Posted,
        Approval::Rejected => JournalState::Rejected,
    };
    let Decision { by, time_ms: _, note } = decision.unwrap_or_default();
    Some(SuspenseResolution {
        resolution: Some(SuspenseResolutionProposed {
            resolution_id,
            participant,
            destination,
            epoch,
            seq: feed_seq,
            action: action.into(),
            order_id,
            line,
            sale_id,
            sale_node,
            reason,
        }),
        state: state.into(),
        amount_minor,
        currency_code: currency.map(|currency| currency.to_string()).unwrap_or_default(),
        prepared_by,
        prepared_time_ms,
        decided_by: by,
        decision_note: note,
    })
}

impl SuspenseService for Suspense {
    async fn resolve_suspense(
        &self,
        request: Request<ResolveSuspenseRequest>,
    ) -> Result<Response<ResolveSuspenseResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let ResolveSuspenseRequest { request_id, resolution, person: _ } = request.into_inner();
        let resolution = required(&resolution, "resolution").map_err(refused)?.clone();
        let id = resolution.resolution_id.clone();
        self.desk.hand_in(request_id, author, Document::SuspenseResolutionProposed(resolution)).await?;
        Ok(Response::new(ResolveSuspenseResponse { resolution: self.resolution(&id).await? }))
    }

    async fn approve_suspense_resolution(
        &self,
        request: Request<ApproveSuspenseResolutionRequest>,
    ) -> Result<Response<ApproveSuspenseResolutionResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let ApproveSuspenseResolutionRequest { request_id, resolution_id, note, person: _ } = request.into_inner();
        let fact = SuspenseResolutionApproved { resolution_id: resolution_id.clone(), note };
        self.desk.hand_in(request_id, author, Document::SuspenseResolutionApproved(fact)).await?;
        Ok(Response::new(ApproveSuspenseResolutionResponse { resolution: self.resolution(&resolution_id).await? }))
    }

    async fn reject_suspense_resolution(
        &self,
        request: Request<RejectSuspenseResolutionRequest>,
    ) -> Result<Response<RejectSuspenseResolutionResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let RejectSuspenseResolutionRequest { request_id, resolution_id, reason, person: _ } = request.into_inner();
        let fact = SuspenseResolutionRejected { resolution_id: resolution_id.clone(), reason };
        self.desk.hand_in(request_id, author, Document::SuspenseResolutionRejected(fact)).await?;
        Ok(Response::new(RejectSuspenseResolutionResponse { resolution: self.resolution(&resolution_id).await? }))
    }

    async fn list_suspense_resolutions(
        &self,
        request: Request<ListSuspenseResolutionsRequest>,
    ) -> Result<Response<ListSuspenseResolutionsResponse>, Status> {
        self.desk.readers.allow(&request)?;
        let ListSuspenseResolutionsRequest { page_size: size, page_token, only_pending } = request.into_inner();
        let size = page_size(size).map_err(refused)?;
        let (resolutions, next_page_token) =
            self.desk.list("suspense-case", &page_token, size, Among::open_if(only_pending), wire).await?;
        Ok(Response::new(ListSuspenseResolutionsResponse { resolutions, next_page_token }))
    }
}

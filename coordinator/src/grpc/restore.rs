//! After a restore from backup: takes the reports of nodes and finance, and shows the restore's progress.
//!
//! A node reports for itself. Finance hands back the feed that it received. Any replica reports progress from its applied state, because a restore
//! never goes backwards.

use stockmesh_coordinator_core::{Answer, RestoreStanding};
use stockmesh_proto::coordinator::v1::group_restore_service_client::GroupRestoreServiceClient;
use stockmesh_proto::coordinator::v1::group_restore_service_server::GroupRestoreService;
use stockmesh_proto::coordinator::v1::{
    GetRestoreRequest, GetRestoreResponse, GiveUpReportRequest, GiveUpReportResponse, LedgerTail, ReportLedgerRequest,
    ReportLedgerResponse, ReportRightsRequest, ReportRightsResponse,
};
use stockmesh_proto::feed::v1::FeedRef;
use stockmesh_proto::raft::v1::{Command, GiveUpReport, ReportLedger, ReportRights, command};
use stockmesh_service::Caller;
use stockmesh_service::status::to_status;
use stockmesh_types::{NodeId, PrincipalKind, Reason, Reject, RequestId};
use tonic::transport::Channel;
use tonic::{Request, Response, Status};

use super::recovery::person;
use super::{Asked, READERS, command_of, other_answer, service};

/// Most missing nodes listed by name.
const MOST_NAMED: usize = 100;

service!(GroupRestores);

impl GroupRestores {
    /// Checks that the caller is the `kind` with this id. Nobody may report for another participant.
    fn asked_as<T>(&self, request: &Request<T>, kind: PrincipalKind, id: &str) -> Result<Asked, Status> {
        let mut asked = self.asked(request, &[kind])?;
        if !asked.forwarded {
            let caller = Caller::of(request, &self.security).map_err(|reject| to_status(&reject))?;
            if let Some(own) = caller.principals.iter().find(|one| one.kind == kind && one.id == id) {
                asked.principal = own.clone();
            }
        }
        if asked.principal.kind != PrincipalKind::Insecure && asked.principal.id != id {
            let message = format!("{} may not report for {id}", asked.principal);
            return Err(to_status(&Reject::new(Reason::NotAllowed, message)));
        }
        Ok(asked)
    }

    fn standing(&self) -> RestoreStanding {
        self.handle.state().read().restore_standing(MOST_NAMED)
    }
}

fn reported(asked: &Asked, kind: command::Kind) -> Command {
    Command { principal: Some((&asked.principal).into()), kind: Some(kind), ..Command::default() }
}

/// A client that forwards to the leader. A report may be as large as the message limit.
fn client(channel: Channel) -> GroupRestoreServiceClient<Channel> {
    GroupRestoreServiceClient::new(channel).max_encoding_message_size(super::MAX_MESSAGE_BYTES)
}

fn missing(standing: &RestoreStanding) -> Vec<String> {
    standing.tails.iter().map(|(feed, _)| feed.destination.clone()).collect()
}

impl GroupRestoreService for GroupRestores {
    async fn report_rights(
        &self,
        request: Request<ReportRightsRequest>,
    ) -> Result<Response<ReportRightsResponse>, Status> {
        let node = NodeId::new(&request.get_ref().node).map_err(|reject| to_status(&reject.field("node")))?;
        let asked = self.asked_as(&request, PrincipalKind::Node, node.as_str())?;
        let message = request.into_inner();
        self.await_leader().await;
        if !self.leads() {
            let forward = |channel, request| async move { client(channel).report_rights(request).await };
            return self.forward(&asked, message, forward).await;
        }
        let ReportRightsRequest { node, epoch, incarnation, page, last, cells, head, recovering } = message;
        let report = ReportRights { node, epoch, incarnation, page, last, cells, head, recovering };
        match self.submit(reported(&asked, command::Kind::ReportRights(report))).await? {
            Answer::RightsReported { next_page, adopted } => {
                Ok(Response::new(ReportRightsResponse { next_page, adopted_allocations: adopted }))
            }
            other => Err(other_answer(&other)),
        }
    }

    async fn report_ledger(
        &self,
        request: Request<ReportLedgerRequest>,
    ) -> Result<Response<ReportLedgerResponse>, Status> {
        let destination = request.get_ref().feed.as_ref().map(|feed| feed.destination.clone()).unwrap_or_default();
        let id = destination.strip_prefix("finance/").unwrap_or_default().to_owned();
        let asked = self.asked_as(&request, PrincipalKind::Finance, &id)?;
        let message = request.into_inner();
        self.await_leader().await;
        if !self.leads() {
            let forward = |channel, request| async move { client(channel).report_ledger(request).await };
            return self.forward(&asked, message, forward).await;
        }
        let ReportLedgerRequest { feed, entries, last, incarnation, head } = message;
        let report = ReportLedger { feed, entries, last, incarnation, head };
        match self.submit(reported(&asked, command::Kind::ReportLedger(report))).await? {
            Answer::LedgerReported { cursor } => {
                Ok(Response::new(ReportLedgerResponse { cursor: Some(cursor.to_wire()) }))
            }
            other => Err(other_answer(&other)),
        }
    }

    async fn give_up_report(
        &self,
        request: Request<GiveUpReportRequest>,
    ) -> Result<Response<GiveUpReportResponse>, Status> {
        let asked = self.asked(&request, &[PrincipalKind::User])?;
        let message = request.into_inner();
        self.await_leader().await;
        if !self.leads() {
            let forward = |channel, request| async move { client(channel).give_up_report(request).await };
            return self.forward(&asked, message, forward).await;
        }
        RequestId::new(&message.request_id).map_err(|reject| to_status(&reject.field("request_id")))?;
        let give_up = GiveUpReport {
            participant: message.participant.clone(),
            person: person(&asked.principal, &message.person)?,
            reason: message.reason.clone(),
        };
        let kind = command::Kind::GiveUpReport(give_up);
        match self.submit(command_of(&asked, &message.request_id, &message, kind)).await? {
            Answer::ReportGivenUp {} => {
                Ok(Response::new(GiveUpReportResponse { finance_missing: missing(&self.standing()) }))
            }
            other => Err(other_answer(&other)),
        }
    }

    async fn get_restore(&self, request: Request<GetRestoreRequest>) -> Result<Response<GetRestoreResponse>, Status> {
        self.asked(&request, READERS)?;
        let GetRestoreRequest { node } = request.into_inner();
        let standing = self.standing();
        let wanted = self.handle.state().read().report_wanted(&node);
        let count = |count: usize| u32::try_from(count).unwrap_or(u32::MAX);
        Ok(Response::new(GetRestoreResponse {
            restoring: standing.restoring,
            incarnation: standing.incarnation,
            nodes: count(standing.nodes),
            nodes_reported: count(standing.nodes - standing.nodes_missing.min(standing.nodes)),
            nodes_missing: standing.missing.iter().map(ToString::to_string).collect(),
            finance_missing: missing(&standing),
            tails: standing
                .tails
                .iter()
                .map(|(feed, cursor)| LedgerTail { feed: Some(FeedRef::from(feed)), cursor: Some(cursor.to_wire()) })
                .collect(),
            working: standing.working,
            nodes_unregistered: standing.unregistered.iter().map(ToString::to_string).collect(),
            report_wanted: wanted.is_some(),
            next_page: wanted.unwrap_or(0),
        }))
    }
}

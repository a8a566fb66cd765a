//! gRPC methods that recover a node: they end its old epoch, and send its starting state (the *welcome*) in pages. Other methods retire a lost
//! node, with two people's approval.
//!
//! A node may act only for itself; operators may act for any node. The certificate identifies the person. Only without authentication
//! (--insecure-dev) does the request name the person.

use stockmesh_coordinator_core::Answer;
use stockmesh_proto::coordinator::v1::node_recovery_service_client::NodeRecoveryServiceClient;
use stockmesh_proto::coordinator::v1::node_recovery_service_server::NodeRecoveryService;
use stockmesh_proto::coordinator::v1::node_retirement_service_client::NodeRetirementServiceClient;
use stockmesh_proto::coordinator::v1::node_retirement_service_server::NodeRetirementService;
use stockmesh_proto::coordinator::v1::{
    AcceptDuplicatesRequest, AcceptDuplicatesResponse, ApproveRetirementRequest, ApproveRetirementResponse,
    GetEpochRequest, GetEpochResponse, GetRetirementRequest, GetRetirementResponse, GetWelcomeRequest,
    GetWelcomeResponse, Node, ProposeRetirementRequest, ProposeRetirementResponse, ReinstateNodeRequest,
    ReinstateNodeResponse, Retirement, SealEpochRequest, SealEpochResponse,
};
use stockmesh_proto::feed::v1::FeedRef;
use stockmesh_proto::raft::v1::{OpenNodeEpoch, RetireNode, RetirementStep, command};
use stockmesh_service::Caller;
use stockmesh_service::page::{decode_token, encode_token};
use stockmesh_service::status::to_status;
use stockmesh_types::{NodeId, Principal, PrincipalKind, Reason, Reject, RequestId};
use tonic::{Request, Response, Status};

use super::{Asked, READERS, command_of, other_answer, own_command, service};

/// Callers that may act on a node's recovery: the node itself, and people.
const RECOVERERS: &[PrincipalKind] = &[PrincipalKind::Node, PrincipalKind::User];
/// Callers that may give a node up.
const PEOPLE: &[PrincipalKind] = &[PrincipalKind::User];

const PAGES: &str = "welcome";
/// Records of one page of a Welcome.
const PAGE: usize = 1_000;

service!(Recoveries);
service!(Retirements);

fn check_node(node: &str) -> Result<NodeId, Status> {
    NodeId::new(node).map_err(|reject| to_status(&reject.field("node")))
}

/// Checks that a node acts only for itself.
fn check_own(principal: &Principal, node: &NodeId) -> Result<(), Status> {
    if principal.kind != PrincipalKind::Node || principal.id == node.as_str() {
        return Ok(());
    }
    let message = format!("node {} asked about node {node}: only an operator may", principal.id);
    Err(to_status(&Reject::new(Reason::NotAllowed, message).field("node")))
}

impl Recoveries {
    /// The caller. For a process that hosts several nodes, this is the node that the request names.
    fn asked_of<T>(&self, request: &Request<T>, kinds: &[PrincipalKind], node: &str) -> Result<Asked, Status> {
        let mut asked = self.asked_at(request, kinds, node)?;
        if !asked.forwarded {
            let caller = Caller::of(request, &self.security).map_err(|reject| to_status(&reject))?;
            let own = caller.principals.iter().find(|one| one.kind == PrincipalKind::Node && one.id == node);
            if let Some(own) = own {
                asked.principal = own.clone();
            }
        }
        Ok(asked)
    }
}

impl NodeRecoveryService for Recoveries {
    async fn get_epoch(&self, request: Request<GetEpochRequest>) -> Result<Response<GetEpochResponse>, Status> {
        let asked = self.asked_of(&request, READERS, &request.get_ref().node)?;
        let node = check_node(&request.into_inner().node)?;
        check_own(&asked.principal, &node)?;
        self.linearize().await?;
        let state = self.handle.state().read();
        let (epoch, cursor, standing) = state.node_epoch(&node).map_err(|reject| to_status(&reject))?;
        let identity = self.handle.identity();
        Ok(Response::new(GetEpochResponse {
            epoch,
            cursor: Some(cursor.to_wire()),
            standing: standing.into(),
            group: identity.group,
            incarnation: identity.incarnation,
            reinstated: state.is_reinstated(&node),
        }))
    }

    async fn seal_epoch(&self, request: Request<SealEpochRequest>) -> Result<Response<SealEpochResponse>, Status> {
        let asked = self.asked_of(&request, RECOVERERS, &request.get_ref().node)?;
        let message = request.into_inner();
        check_own(&asked.principal, &check_node(&message.node)?)?;
        self.await_leader().await;
        if !self.leads() {
            let forward =
                |channel, request| async move { NodeRecoveryServiceClient::new(channel).seal_epoch(request).await };
            return self.forward(&asked, message, forward).await;
        }
        let SealEpochRequest { node, epoch, r#final, recovery_id, lost_to } = message;
        let kind = command::Kind::OpenNodeEpoch(OpenNodeEpoch { node, epoch, r#final, recovery_id, lost_to });
        // A repeat is known by its recovery id.
        let mut command = own_command(String::new(), kind);
        command.principal = Some((&asked.principal).into());
        match self.submit(command).await? {
            Answer::NodeEpochOpened { node: _, epoch, recovery_id } => {
                Ok(Response::new(SealEpochResponse { epoch, recovery_id }))
            }
            other => Err(other_answer(&other)),
        }
    }

    async fn get_welcome(&self, request: Request<GetWelcomeRequest>) -> Result<Response<GetWelcomeResponse>, Status> {
        let asked = self.asked_of(&request, RECOVERERS, &request.get_ref().node)?;
        let GetWelcomeRequest { node, recovery_id, page_token } = request.into_inner();
        check_own(&asked.principal, &check_node(&node)?)?;
        let after = decode_token(PAGES, &page_token).map_err(|reject| to_status(&reject))?.unwrap_or(0);
        self.linearize().await?;
        let page = self.handle.state().read().welcome(&node, &recovery_id, after, PAGE);
        let page = page.map_err(|reject| to_status(&reject))?;
        Ok(Response::new(GetWelcomeResponse {
            recovery_id: page.recovery_id,
            epoch: page.epoch,
            work_feed: Some(FeedRef::from(&page.work_feed)),
            work_cursor: Some(page.work_cursor.to_wire()),
            standing: page.standing,
            cells: page.cells,
            allocations: page.allocations,
            next_page_token: page.next.map_or_else(String::new, |next| encode_token(PAGES, next)),
        }))
    }
}

/// The signing person: from the certificate, or from the request if authentication is off.
pub(super) fn person(principal: &Principal, named: &str) -> Result<String, Status> {
    if principal.kind != PrincipalKind::Insecure {
        return Ok(principal.id.clone());
    }
    if named.is_empty() {
        let message = "nobody is authenticated here: name the person";
        return Err(to_status(&Reject::new(Reason::MissingField, message).field("person")));
    }
    Ok(named.to_owned())
}

/// A step that a person takes.
struct Step<'a> {
    request_id: &'a str,
    node: &'a str,
    person: &'a str,
    reason: &'a str,
    step: RetirementStep,
}

impl Retirements {
    async fn take<M: prost::Message>(&self, asked: &Asked, message: &M, step: Step<'_>) -> Result<Node, Status> {
        let Step { request_id, node, person: named, reason, step } = step;
        RequestId::new(request_id).map_err(|reject| to_status(&reject.field("request_id")))?;
        let (node, person) = (check_node(node)?, person(&asked.principal, named)?);
        // One step after the other: the second person is held against the first one's signature.
        let _turn = self.signing.lock().await;
        self.linearize().await?;
        let judged = self.handle.state().read().check_second_signature(&node, step, &person);
        judged.map_err(|reject| to_status(&reject))?;
        let retire = RetireNode { node: node.to_string(), person, step: step.into(), reason: reason.to_owned() };
        let kind = command::Kind::RetireNode(retire);
        match self.submit(command_of(asked, request_id, message, kind)).await? {
            Answer::NodeRetirement { node } => Ok(node.record().unwrap_or_default()),
            other => Err(other_answer(&other)),
        }
    }

    /// The progress of a node's retirement, computed on a copy of the state.
    async fn status_of(&self, node: &str) -> Result<Retirement, Status> {
        let node = check_node(node)?;
        let state = self.handle.state().copy();
        let retirement = tokio::task::spawn_blocking(move || state.retirement(&node)).await;
        retirement.map_err(|error| Status::internal(error.to_string()))?.map_err(|reject| to_status(&reject))
    }
}

impl NodeRetirementService for Retirements {
    async fn propose_retirement(
        &self,
        request: Request<ProposeRetirementRequest>,
    ) -> Result<Response<ProposeRetirementResponse>, Status> {
        let asked = self.asked_at(&request, PEOPLE, &request.get_ref().node)?;
        let message = request.into_inner();
        self.await_leader().await;
        if !self.leads() {
            let forward = |channel, request| async move {
                NodeRetirementServiceClient::new(channel).propose_retirement(request).await
            };
            return self.forward(&asked, message, forward).await;
        }
        let ProposeRetirementRequest { request_id, node, reason, person } = &message;
        let step = Step { request_id, node, person, reason, step: RetirementStep::Propose };
        self.take(&asked, &message, step).await?;
        Ok(Response::new(ProposeRetirementResponse { retirement: Some(self.status_of(node).await?) }))
    }

    async fn approve_retirement(
        &self,
        request: Request<ApproveRetirementRequest>,
    ) -> Result<Response<ApproveRetirementResponse>, Status> {
        let asked = self.asked_at(&request, PEOPLE, &request.get_ref().node)?;
        let message = request.into_inner();
        self.await_leader().await;
        if !self.leads() {
            let forward = |channel, request| async move {
                NodeRetirementServiceClient::new(channel).approve_retirement(request).await
            };
            return self.forward(&asked, message, forward).await;
        }
        let ApproveRetirementRequest { request_id, node, person } = &message;
        let step = Step { request_id, node, person, reason: "", step: RetirementStep::Approve };
        self.take(&asked, &message, step).await?;
        Ok(Response::new(ApproveRetirementResponse { retirement: Some(self.status_of(node).await?) }))
    }

    async fn accept_duplicates(
        &self,
        request: Request<AcceptDuplicatesRequest>,
    ) -> Result<Response<AcceptDuplicatesResponse>, Status> {
        let asked = self.asked_at(&request, PEOPLE, &request.get_ref().node)?;
        let message = request.into_inner();
        self.await_leader().await;
        if !self.leads() {
            let forward = |channel, request| async move {
                NodeRetirementServiceClient::new(channel).accept_duplicates(request).await
            };
            return self.forward(&asked, message, forward).await;
        }
        let AcceptDuplicatesRequest { request_id, node, person } = &message;
        let step = Step { request_id, node, person, reason: "", step: RetirementStep::AcceptDuplicates };
        self.take(&asked, &message, step).await?;
        Ok(Response::new(AcceptDuplicatesResponse { retirement: Some(self.status_of(node).await?) }))
    }

    async fn reinstate_node(
        &self,
        request: Request<ReinstateNodeRequest>,
    ) -> Result<Response<ReinstateNodeResponse>, Status> {
        let asked = self.asked_at(&request, PEOPLE, &request.get_ref().node)?;
        let message = request.into_inner();
        self.await_leader().await;
        if !self.leads() {
            let forward = |channel, request| async move {
                NodeRetirementServiceClient::new(channel).reinstate_node(request).await
            };
            return self.forward(&asked, message, forward).await;
        }
        let ReinstateNodeRequest { request_id, node, person } = &message;
        let step = Step { request_id, node, person, reason: "", step: RetirementStep::Reinstate };
        let node = self.take(&asked, &message, step).await?;
        Ok(Response::new(ReinstateNodeResponse { standing: node.standing }))
    }

    async fn get_retirement(
        &self,
        request: Request<GetRetirementRequest>,
    ) -> Result<Response<GetRetirementResponse>, Status> {
        self.asked_at(&request, READERS, &request.get_ref().node)?;
        let node = request.into_inner().node;
        self.linearize().await?;
        Ok(Response::new(GetRetirementResponse { retirement: Some(self.status_of(&node).await?) }))
    }
}

//! Exceptions of the whole network.

use stockmesh_coordinator_core::{Answer, ExceptionFilter, validate};
use stockmesh_proto::common::v1::ExceptionCode;
use stockmesh_proto::coordinator::v1::exception_service_client::ExceptionServiceClient;
use stockmesh_proto::coordinator::v1::exception_service_server::ExceptionService;
use stockmesh_proto::coordinator::v1::{
    EraseNotesRequest, EraseNotesResponse, ListExceptionsRequest, ListExceptionsResponse, ReopenExceptionRequest,
    ReopenExceptionResponse, ResolveExceptionRequest, ResolveExceptionResponse,
};
use stockmesh_proto::raft::v1::{EraseNotes, ReopenException, ResolveException, command};
use stockmesh_service::access::{CLOSE_ANY, Site, check_owner};
use stockmesh_service::principal::Credentials;
use stockmesh_service::status::to_status;
use stockmesh_types::{NodeId, PrincipalKind, Reason, Reject, RequestId, Role};
use tonic::{Request, Response, Status};

use super::logged::{filter, logged_by, next, page_of};
use super::{Asked, MASTER_DATA, READERS, service};

const LIST: &str = "exceptions";
/// Longest note by a person on an exception, in characters.
const MAX_WORDS: usize = 200;
/// Most records of one `EraseNotes`.
const MAX_ERASED: usize = 1_000;

service!(Exceptions);

fn check(request_id: &str, field: &str, words: &str, missing: &str) -> Result<RequestId, Reject> {
    let id = validate::document_request(request_id)?;
    if words.is_empty() {
        return Err(Reject::new(Reason::MissingField, missing).field(field));
    }
    if words.chars().count() > MAX_WORDS {
        let message = format!("{field} is longer than {MAX_WORDS} characters");
        return Err(Reject::new(Reason::TextTooLong, message).field(field));
    }
    Ok(id)
}

fn check_resolve(message: &ResolveExceptionRequest) -> Result<RequestId, Reject> {
    check(&message.request_id, "resolution", &message.resolution, "say what was done about it")
}

fn check_reopen(message: &ReopenExceptionRequest) -> Result<RequestId, Reject> {
    check(&message.request_id, "reason", &message.reason, "say why it is open again")
}

fn check_erase(message: &EraseNotesRequest) -> Result<RequestId, Reject> {
    if message.exception_numbers.len() + message.refund_ids.len() + message.holds.len() > MAX_ERASED {
        return Err(Reject::new(
            Reason::TooManyLines,
            format!("name at most {MAX_ERASED} exceptions, refunds and holds"),
        ));
    }
    validate::document_request(&message.request_id)
}

impl Exceptions {
    /// Only the exception's owner role, or a role that may close any exception, may close or reopen it. A forwarded request was checked by the
    /// replica that the caller asked.
    async fn check_owner<T>(&self, request: &Request<T>, asked: &Asked, number: u64) -> Result<(), Status> {
        if asked.forwarded {
            return Ok(());
        }
        let credentials = Credentials::of(request, &self.security).map_err(|reject| to_status(&reject))?;
        let roles: Vec<Role> = credentials.roles.iter().map(|grant| grant.role).collect();
        self.linearize().await?;
        let known = self.handle.state().read().exception(number);
        let Some(owner) = known.map(|known| known.owner_role).filter(|owner| !owner.is_empty()) else { return Ok(()) };
        check_owner(&roles, CLOSE_ANY, &owner).map_err(|reject| to_status(&reject))
    }

    /// A site role may close and reopen only exceptions about its site.
    async fn check_site<T>(&self, request: &Request<T>, number: u64) -> Result<(), Status> {
        let site = Site::of(request);
        if site == Site::Everywhere {
            return Ok(());
        }
        // The caller may have seen it at a replica that is ahead of this one.
        self.linearize().await?;
        let known = self.handle.state().read().exception(number);
        let node = known.map(|exception| exception.node).filter(|node| !node.is_empty());
        let judged = match node {
            Some(node) => NodeId::new(&node).and_then(|node| site.check(&node)),
            None => site.check_everywhere(&format!("exception {number}")),
        };
        judged.map_err(|reject| to_status(&reject))
    }
}

impl ExceptionService for Exceptions {
    async fn list_exceptions(
        &self,
        request: Request<ListExceptionsRequest>,
    ) -> Result<Response<ListExceptionsResponse>, Status> {
        self.asked(&request, READERS)?;
        let request = request.into_inner();
        let (limit, after) = page_of!(LIST, request);
        let ListExceptionsRequest { page_size: _, page_token: _, code, node, include_resolved, owner_role } = request;
        // A known number is small and positive.
        let code = u32::try_from(filter::<ExceptionCode>(code, "code")?).unwrap_or(0);
        let unknown =
            || Reject::new(Reason::InvalidValue, format!("there is no role {owner_role:?}")).field("owner_role");
        let owner_role = match owner_role.as_str() {
            "" => None,
            named => Some(Role::named(named).ok_or_else(|| to_status(&unknown()))?),
        };
        self.linearize().await?;
        self.handle.state().read().check_node(&node, "node").map_err(|reject| to_status(&reject))?;
        let wanted = ExceptionFilter { code, node, resolved: include_resolved, owner_role };
        let (page, forgotten) = self.handle.state().read().list_exceptions(after, limit, &wanted);
        let next_page_token = next(LIST, page.next);
        Ok(Response::new(ListExceptionsResponse { exceptions: page.items, next_page_token, forgotten }))
    }

    async fn resolve_exception(
        &self,
        request: Request<ResolveExceptionRequest>,
    ) -> Result<Response<ResolveExceptionResponse>, Status> {
        let asked = self.identified(&request, MASTER_DATA)?;
        let number = request.get_ref().exception_number;
        self.check_site(&request, number).await?;
        self.check_owner(&request, &asked, number).await?;
        logged_by!(
            self, asked, request, check_resolve, ExceptionServiceClient::resolve_exception,
            |message| command::Kind::ResolveException(ResolveException {
                exception_number: message.exception_number,
                resolution: message.resolution.clone(),
            }),
            Answer::ExceptionResolved { number } =>
                ResolveExceptionResponse { exception: self.handle.state().read().exception(number) }
        )
    }

    async fn reopen_exception(
        &self,
        request: Request<ReopenExceptionRequest>,
    ) -> Result<Response<ReopenExceptionResponse>, Status> {
        let asked = self.identified(&request, MASTER_DATA)?;
        let number = request.get_ref().exception_number;
        self.check_site(&request, number).await?;
        self.check_owner(&request, &asked, number).await?;
        logged_by!(
            self, asked, request, check_reopen, ExceptionServiceClient::reopen_exception,
            |message| command::Kind::ReopenException(ReopenException {
                exception_number: message.exception_number,
                reason: message.reason.clone(),
            }),
            Answer::ExceptionReopened { number } =>
                ReopenExceptionResponse { exception: self.handle.state().read().exception(number) }
        )
    }

    async fn erase_notes(&self, request: Request<EraseNotesRequest>) -> Result<Response<EraseNotesResponse>, Status> {
        let asked = self.identified(&request, &[PrincipalKind::Desk])?;
        logged_by!(
            self, asked, request, check_erase, ExceptionServiceClient::erase_notes,
            |message| command::Kind::EraseNotes(EraseNotes {
                exception_numbers: message.exception_numbers.clone(),
                refund_ids: message.refund_ids.clone(),
                holds: message.holds.clone(),
            }),
            Answer::NotesErased { .. } => EraseNotesResponse {}
        )
    }
}

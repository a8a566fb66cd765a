//! gRPC methods for open exceptions and their recipients.

use std::sync::Arc;

use kit::Desk;
use kit::problems::{Source, sources};
use kit::store::{Connection, audit};
use stockmesh_desk_core::alerts::{Raised, check, codes_of};
use stockmesh_proto::convert::required;
use stockmesh_proto::desk::v1::alert_service_server::AlertService;
use stockmesh_proto::desk::v1::{
    DeleteAlertRequest, DeleteAlertResponse, ListAlertsRequest, ListAlertsResponse, ListOpenExceptionsRequest,
    ListOpenExceptionsResponse, OpenException, SetAlertRequest, SetAlertResponse,
};
use stockmesh_service::access::judge;
use stockmesh_service::page::{decode_token, encode_token, page_size};
use stockmesh_service::principal::Credentials;
use stockmesh_service::status::to_status;
use stockmesh_types::{ExceptionCode, NodeId, Principal, Reason, Reject};
use tonic::{Request, Response, Status};

use super::tables::{self, ExceptionFilter, Open};
use crate::mail::Mail;

/// Maximum number of alerts.
const MOST: usize = 200;

/// Kind of the page tokens.
const PAGES: &str = "open exceptions";

/// The service.
pub struct Handlers(pub Arc<Desk>);

fn refused(reject: Reject) -> Status {
    to_status(&reject)
}

impl Handlers {
    fn by<T>(&self, request: &Request<T>) -> Result<Principal, Status> {
        Ok(Credentials::of(request, &self.0.security).map_err(refused)?.caller.principal().clone())
    }
}

fn shown(open: Open) -> OpenException {
    let Open { source, id, raised: Raised { code, node, order_id, text, .. }, since_ms } = open;
    let code = ExceptionCode::from_number(code);
    let word = |word: fn(ExceptionCode) -> &'static str| code.map(word).unwrap_or_default().to_owned();
    OpenException {
        source,
        exception_id: id,
        code: word(ExceptionCode::code),
        severity: word(|code| code.severity().word()),
        owner: word(ExceptionCode::owner_role),
        node,
        order_id,
        text,
        raised_time_ms: since_ms,
    }
}

impl AlertService for Handlers {
    async fn list_open_exceptions(
        &self,
        request: Request<ListOpenExceptionsRequest>,
    ) -> Result<Response<ListOpenExceptionsResponse>, Status> {
        let credentials = Credentials::of(&request, &self.0.security).map_err(refused)?;
        let ListOpenExceptionsRequest { page_size: size, page_token, owner, code, node } = request.into_inner();
        let size = page_size(size).map_err(refused)?;
        let after = decode_token::<u64>(PAGES, &page_token).map_err(refused)?.unwrap_or(0);
        if !node.is_empty() {
            NodeId::new(&node).map_err(|reject| refused(reject.field("node")))?;
        }
        let is_hidden = |source: &Source| !source.is_visible(|method| judge(method, &credentials).is_ok());
        let without = sources(&self.0).into_iter().filter(is_hidden).map(|source| source.name).collect();
        let wanted = ExceptionFilter { codes: codes_of(&owner, &code).map_err(refused)?, node, without };
        let read = move |connection: &Connection| Ok(tables::open_after(connection, after, size + 1, &wanted)?);
        let mut open = self.0.readers.read(read).await.map_err(refused)?;
        let more = open.len() > size;
        open.truncate(size);
        let last = open.last().filter(|_| more).map(|last| encode_token(PAGES, last.raised.number));
        Ok(Response::new(ListOpenExceptionsResponse {
            exceptions: open.into_iter().map(shown).collect(),
            next_page_token: last.unwrap_or_default(),
        }))
    }

    async fn set_alert(&self, request: Request<SetAlertRequest>) -> Result<Response<SetAlertResponse>, Status> {
        let by = self.by(&request)?;
        let alert = required(&request.get_ref().alert, "alert").map_err(refused)?.clone();
        check(&alert).map_err(|reject| refused(reject.within("alert")))?;
        if Mail::of(&self.0).is_none() {
            let message = "the settings of the desk name no mail server: see [mail]";
            return Err(refused(Reject::new(Reason::NoMailServer, message)));
        }
        let change = move |connection: &Connection| {
            let known = tables::alerts(connection)?;
            if known.len() >= MOST && !known.iter().any(|one| one.alert.alert_id == alert.alert_id) {
                let message = format!("{MOST} people get exceptions: remove one");
                return Err(Reject::new(Reason::TooManyLines, message).into());
            }
            tables::put(connection, &alert)?;
            audit::record(connection, &by, "alert.set", &alert.alert_id)?;
            Ok(alert)
        };
        let alert = self.0.writer.run(change).await.map_err(refused)?;
        Ok(Response::new(SetAlertResponse { alert: Some(alert) }))
    }

    async fn list_alerts(&self, _: Request<ListAlertsRequest>) -> Result<Response<ListAlertsResponse>, Status> {
        let known = self.0.readers.read(|connection| Ok(tables::alerts(connection)?)).await.map_err(refused)?;
        Ok(Response::new(ListAlertsResponse { alerts: known.into_iter().map(|one| one.alert).collect() }))
    }

    async fn delete_alert(
        &self,
        request: Request<DeleteAlertRequest>,
    ) -> Result<Response<DeleteAlertResponse>, Status> {
        let by = self.by(&request)?;
        let id = request.into_inner().alert_id;
        let change = move |connection: &Connection| {
            if !tables::delete(connection, &id)? {
                let message = format!("nobody called {id:?} gets exceptions");
                return Err(Reject::new(Reason::UnknownAlert, message).field("alert_id").into());
            }
            Ok(audit::record(connection, &by, "alert.removed", &id)?)
        };
        self.0.writer.run(change).await.map_err(refused)?;
        Ok(Response::new(DeleteAlertResponse {}))
    }
}

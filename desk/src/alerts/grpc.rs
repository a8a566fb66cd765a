//! gRPC methods for open exceptions and their recipients.

use desk_base::mail::Mail;
use kit::grpc::{Context, Reply, cut_page, paging, refused, reply};
use kit::problems::{Source, sources};
use kit::store::audit;
use stockmesh_desk_core::alerts::{Raised, check, codes_of};
use stockmesh_proto::convert::required;
use stockmesh_proto::desk::v1::alert_service_server::AlertService;
use stockmesh_proto::desk::v1::{
    DeleteAlertRequest, DeleteAlertResponse, ListAlertsRequest, ListAlertsResponse, ListOpenExceptionsRequest,
    ListOpenExceptionsResponse, OpenException, SetAlertRequest, SetAlertResponse,
};
use stockmesh_service::access::judge;
use stockmesh_types::{ExceptionCode, NodeId, Reason, Reject};
use tonic::Request;

use super::tables::{self, ExceptionFilter, Open};

/// Maximum number of alerts.
const MOST: usize = 200;

/// Kind of the page tokens.
const PAGES: &str = "open exceptions";

pub struct Handlers(pub Context);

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
    ) -> Reply<ListOpenExceptionsResponse> {
        let credentials = self.0.credentials(&request)?;
        let ListOpenExceptionsRequest { page_size: size, page_token, owner, code, node } = request.into_inner();
        let (size, after) = paging::<u64>(PAGES, size, &page_token)?;
        let after = after.unwrap_or(0);
        if !node.is_empty() {
            NodeId::new(&node).map_err(|reject| refused(reject.field("node")))?;
        }
        let is_hidden = |source: &Source| !source.is_visible(|method| judge(method, &credentials).is_ok());
        let without = sources(&self.0).into_iter().filter(is_hidden).map(|source| source.name).collect();
        let wanted = ExceptionFilter { codes: codes_of(&owner, &code).map_err(refused)?, node, without };
        let read = self.0.read(move |connection, _| Ok(tables::open_after(connection, after, size + 1, &wanted)?));
        let mut open = read.await?;
        let next_page_token = cut_page(PAGES, &mut open, size, |last| last.raised.number);
        reply(ListOpenExceptionsResponse { exceptions: open.into_iter().map(shown).collect(), next_page_token })
    }

    async fn set_alert(&self, request: Request<SetAlertRequest>) -> Reply<SetAlertResponse> {
        let by = self.0.by(&request)?;
        let alert = required(&request.get_ref().alert, "alert").map_err(refused)?.clone();
        check(&alert).map_err(|reject| refused(reject.within("alert")))?;
        if Mail::of(&self.0).is_none() {
            let message = "the settings of the desk name no mail server: see [mail]";
            return Err(refused(Reject::new(Reason::NoMailServer, message)));
        }
        let change = self.0.write(move |connection, _| {
            let known = tables::alerts(connection)?;
            if known.len() >= MOST && !known.iter().any(|one| one.alert.alert_id == alert.alert_id) {
                let message = format!("{MOST} people get exceptions: remove one");
                return Err(Reject::new(Reason::TooManyLines, message).into());
            }
            tables::put(connection, &alert)?;
            audit::record(connection, &by, "alert.set", &alert.alert_id)?;
            Ok(alert)
        });
        reply(SetAlertResponse { alert: Some(change.await?) })
    }

    async fn list_alerts(&self, _: Request<ListAlertsRequest>) -> Reply<ListAlertsResponse> {
        let known = self.0.read(|connection, _| Ok(tables::alerts(connection)?)).await?;
        reply(ListAlertsResponse { alerts: known.into_iter().map(|one| one.alert).collect() })
    }

    async fn delete_alert(&self, request: Request<DeleteAlertRequest>) -> Reply<DeleteAlertResponse> {
        let by = self.0.by(&request)?;
        let id = request.into_inner().alert_id;
        let change = self.0.write(move |connection, _| {
            if !tables::delete(connection, &id)? {
                let message = format!("nobody called {id:?} gets exceptions");
                return Err(Reject::new(Reason::UnknownAlert, message).field("alert_id").into());
            }
            Ok(audit::record(connection, &by, "alert.removed", &id)?)
        });
        change.await?;
        reply(DeleteAlertResponse {})
    }
}

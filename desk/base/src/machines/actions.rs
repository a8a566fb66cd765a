//! Lists and changes machines through the launcher, for pages and methods alike.
//!
//! Must not know: the form of a code.

use kit::Desk;
use kit::store::{Connection, audit, params};
use kit::web::service_client::{ServiceClient, refusal, soon};
use stockmesh_office_proto::v1::launcher_machine_service_client::LauncherMachineServiceClient;
use stockmesh_office_proto::v1::launcher_service_client::LauncherServiceClient;
use stockmesh_office_proto::v1::manage_machines_request::Change;
use stockmesh_office_proto::v1::{
    AddBusinessSiteRequest, BusinessSite, IssueJoinCodeRequest, IssueJoinCodeResponse, JoinPurpose,
    ListMachinesResponse, ManageMachinesRequest, ManageMachinesResponse,
};
use stockmesh_service::Cluster;
use stockmesh_service::access::judge;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Principal, Reason, Reject, RequestId};

use super::{ISSUE, REVOKE, WITHDRAW, texts as say};

fn launcher(desk: &Desk) -> Result<Cluster, Reject> {
    crate::launcher::service(desk).ok_or_else(|| Reject::new(Reason::InvalidValue, say::NO_LAUNCHER))
}

async fn manage(desk: &Desk, change: Option<Change>, secret: Vec<u8>) -> Result<ManageMachinesResponse, Reject> {
    let (launcher, request) = (launcher(desk)?, &ManageMachinesRequest { change, secret });
    let call =
        |channel| async move { LauncherMachineServiceClient::new(channel).manage_machines(request.clone()).await };
    launcher.call(call).await.map_err(|status| refusal(&status))
}

/// The caller, if their role counts everywhere.
fn admitted(client: &ServiceClient, method: &str) -> Result<Principal, Reject> {
    judge(method, client.credentials())?.check_everywhere("a change of machines")?;
    Ok(client.credentials().caller.principal().clone())
}

/// Each subject holds an id that is never used again, so a repeated request finds its entry.
async fn audit_once(desk: &Desk, by: Principal, action: &'static str, subject: String) -> Result<(), Reject> {
    let record = move |connection: &Connection| {
        let sql = "SELECT 1 FROM action INDEXED BY action_by_kind WHERE action = ?1 AND subject = ?2";
        if !connection.exists(sql, params![action, subject])? {
            audit::record(connection, &by, action, &subject)?;
        }
        Ok(())
    };
    desk.writer.run(record).await
}

pub(super) async fn list(desk: &Desk) -> Result<ListMachinesResponse, Reject> {
    if crate::launcher::service(desk).is_none() {
        return Ok(ListMachinesResponse { obstacle: say::NO_LAUNCHER.to_owned(), ..ListMachinesResponse::default() });
    }
    Ok(soon(manage(desk, None, Vec::new())).await?.overview.unwrap_or_default())
}

pub(super) async fn issue(
    client: &ServiceClient,
    mut request: IssueJoinCodeRequest,
) -> Result<IssueJoinCodeResponse, Reject> {
    let (desk, by) = (&client.desk, admitted(client, ISSUE)?);
    if request.request_id.is_empty() {
        request.request_id = new_request_id();
    }
    RequestId::new(&request.request_id).map_err(|reject| reject.field("request_id"))?;
    let mut new_site = request.new_site.take();
    if let Some(site) = &mut new_site {
        if request.purpose() != JoinPurpose::Site || !request.node.is_empty() {
            return Err(Reject::new(Reason::InvalidValue, say::NEW_OR_KNOWN).field("new_site"));
        }
        let business = crate::launcher::business(desk).await?.unwrap_or_default();
        if site.node.is_empty() {
            site.node = crate::launcher::site_id(desk, &business, &site.name);
        }
        if site.legal_entity.is_empty() {
            site.legal_entity = crate::launcher::local_entity(&business, site);
        }
        request.node.clone_from(&site.node);
    } else if request.purpose() == JoinPurpose::Site && !list(desk).await?.waiting_nodes.contains(&request.node) {
        return Err(Reject::new(Reason::InvalidValue, say::NOT_WAITING).field("node"));
    }
    // Derived, so that a repeat shows the same code although only its hash is stored.
    let secret = desk.keys.secret(&format!("join code {by} {}", request.request_id)).to_vec();
    let is_new = new_site.is_some();
    let blame = |reject: Reject| {
        if is_new && reject.field == "node" { Reject { field: "new_site.name".to_owned(), ..reject } } else { reject }
    };
    // The code comes first, because a new site may restart the desk. Without its site, a code is of no use and is not listed.
    let issued = manage(desk, Some(Change::Issue(request)), secret).await.map_err(blame)?.issued.unwrap_or_default();
    if let Some(site) = new_site {
        add_site(desk, site).await?;
    }
    let code = issued.code.clone().unwrap_or_default();
    let subject = format!("{}: {}", code.code_id, say::purpose(code.purpose(), &code.node));
    audit_once(desk, by, "machine.invited", subject).await?;
    Ok(issued)
}

async fn add_site(desk: &Desk, site: BusinessSite) -> Result<(), Reject> {
    let (launcher, site) = (launcher(desk)?, Some(BusinessSite { remote: true, ..site }));
    let request = &AddBusinessSiteRequest { site };
    let call = |channel| async move { LauncherServiceClient::new(channel).add_business_site(request.clone()).await };
    let Err(status) = launcher.call(call).await else { return Ok(()) };
    let mut reject = refusal(&status);
    reject.field = reject.field.replacen("site.node", "site.name", 1).replacen("site.", "new_site.", 1);
    Err(reject)
}

pub(super) async fn withdraw(client: &ServiceClient, code_id: String) -> Result<(), Reject> {
    let by = admitted(client, WITHDRAW)?;
    manage(&client.desk, Some(Change::Withdraw(code_id.clone())), Vec::new()).await?;
    audit_once(&client.desk, by, "machine.uninvited", code_id).await
}

pub(super) async fn revoke(client: &ServiceClient, machine_id: String) -> Result<(), Reject> {
    let by = admitted(client, REVOKE)?;
    let after = manage(&client.desk, Some(Change::Revoke(machine_id.clone())), Vec::new()).await?;
    let machine = after.overview.unwrap_or_default().machines.into_iter().find(|one| one.machine_id == machine_id);
    let subject = format!("{machine_id}: {}", machine.unwrap_or_default().host);
    audit_once(&client.desk, by, "machine.revoked", subject).await
}

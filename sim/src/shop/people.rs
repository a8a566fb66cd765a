//! The small shop's people. Their password and badges are kept in its folder, and an interrupted start gives them new ones.

use std::path::Path;

use stockmesh::folder::{read, write};
use stockmesh_proto::desk::v1::account_service_client::AccountServiceClient;
use stockmesh_proto::desk::v1::{ChangeAccountRequest, CreateAccountRequest, GiveBadgeRequest, TakeBadgeRequest};
use stockmesh_service::ask;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::known_reason;
use stockmesh_types::Reason;

use super::refusal;
use crate::network::Clients;

/// Name of the owner's account at the desk.
pub const PERSON: &str = "shopkeeper";
/// Name, role and PIN of those who sign in at the store's devices.
const STAFF: [(&str, &str, &str); 2] =
    [("alex", "associate@store-1", "2718"), ("morgan", "store-manager@store-1", "3141")];

/// Returns whether the account is new.
async fn create(clients: &Clients, request: CreateAccountRequest) -> anyhow::Result<bool> {
    match ask!(clients.desk(), AccountServiceClient, create_account, request) {
        Err(status) if known_reason(&status) == Some(Reason::AccountExists) => Ok(false),
        created => created.map(|_| true).map_err(refusal),
    }
}

/// Creates the owner's account, and returns its password.
///
/// # Errors
/// The desk's refusal, or a file that can't be written.
pub async fn open_desk(clients: &Clients, dir: &Path) -> anyhow::Result<String> {
    let file = dir.join("sign-in.txt");
    if let Some(password) = read(&file)? {
        return Ok(password.trim().to_owned());
    }
    let (roles, password) = (vec!["owner".to_owned()], new_request_id());
    let request = CreateAccountRequest {
        name: PERSON.into(),
        roles: roles.clone(),
        password: password.clone(),
        ..Default::default()
    };
    if !create(clients, request).await? {
        let request = ChangeAccountRequest { name: PERSON.into(), roles, password: password.clone(), closed: false };
        ask!(clients.desk(), AccountServiceClient, change_account, request).map_err(refusal)?;
    }
    write(&file, &password)?;
    Ok(password)
}

/// Creates accounts and badges for the store's staff. Returns one line for each person.
pub(super) async fn give_badges(clients: &Clients, dir: &Path) -> anyhow::Result<String> {
    let file = dir.join("badges.txt");
    if let Some(badges) = read(&file)? {
        return Ok(badges);
    }
    let mut lines = Vec::new();
    for (name, role, pin) in STAFF {
        let roles = vec![role.into()];
        let request = CreateAccountRequest { name: name.into(), roles, without_password: true, ..Default::default() };
        if !create(clients, request).await? {
            let request = TakeBadgeRequest { name: name.into() };
            ask!(clients.desk(), AccountServiceClient, take_badge, request).map_err(refusal)?;
        }
        let request = GiveBadgeRequest { name: name.into(), pin: pin.into(), code: String::new() };
        let code = ask!(clients.desk(), AccountServiceClient, give_badge, request).map_err(refusal)?.code;
        lines.push(format!("  {name:<8}badge {code}  PIN {pin}  {role}\n"));
    }
    write(&file, &lines.concat())?;
    Ok(lines.concat())
}

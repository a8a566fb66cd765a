//! Credentials for deferred work, which the desk does on behalf of the person who requested it. The person is looked up by name. The credentials
//! carry the person's current roles if those are known, and otherwise the roles at the time of the request.

use std::sync::Arc;

use kit::Desk;
use kit::store::{Connection, StoreError, params};
use stockmesh_service::access::judge;
use stockmesh_service::clock::now_ms;
use stockmesh_service::principal::{Caller, Credentials};
use stockmesh_types::{Principal, PrincipalKind, Reject, RoleGrant};

use super::revoked::{self, Revocation};
use super::{sessions, tables};

/// Roles in the form that deferred work stores.
#[must_use]
pub fn words(credentials: &Credentials) -> String {
    credentials.roles.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
}

/// Credentials of a person or system that made an earlier request. `by`: `kind/id`; `roles`: their roles at the time.
///
/// An account has its current roles, and a closed account has none. People without an account have the roles of their last sign-in. A certificate's
/// roles are known only during a call, so the earlier roles are kept.
///
/// # Errors
/// `SHUTTING_DOWN`.
pub async fn present(desk: &Desk, by: &str, roles: &str) -> Result<Credentials, Reject> {
    // Without certificates nobody has a name.
    let principal = Principal::parse(by).unwrap_or_else(Principal::insecure);
    let (known, then) = (principal.clone(), roles.to_owned());
    let read = move |connection: &Connection| Ok(present_roles(connection, &known, &then, now_ms())?);
    let roles = desk.readers.read(read).await?;
    sessions::recall_token(desk, &principal).await?;
    Ok(Credentials { caller: Arc::new(Caller { principals: vec![principal] }), roles })
}

fn present_roles(
    connection: &Connection,
    principal: &Principal,
    then: &str,
    now_ms: i64,
) -> Result<Vec<RoleGrant>, StoreError> {
    let is_system = principal.kind == PrincipalKind::System;
    if let Some(account) = tables::account(connection, &principal.id)?.filter(|account| account.system == is_system) {
        return Ok(if account.closed { Vec::new() } else { account.grants() });
    }
    let signed_in = if is_system { None } else { tables::vouched_roles(connection, &principal.id, now_ms)? };
    Ok(signed_in.unwrap_or_else(|| then.split(',').filter_map(RoleGrant::parse).collect()))
}

/// Why work that an account set up by `method` must stop, in words that follow its name; `None`: it may go on, or the caller has no account.
///
/// A key that was revoked after `since_ms` may have leaked. One that was replaced with an overlap has not.
pub fn lost_access(
    connection: &Connection,
    by: &Principal,
    method: &str,
    since_ms: i64,
) -> Result<Option<&'static str>, StoreError> {
    let Some(account) = tables::account(connection, &by.id)?.filter(|account| account.principal() == *by) else {
        return Ok(None);
    };
    if account.closed {
        return Ok(Some("is closed"));
    }
    let credentials =
        Credentials { caller: Arc::new(Caller { principals: vec![by.clone()] }), roles: account.grants() };
    if judge(method, &credentials).is_err() {
        return Ok(Some("has lost its role"));
    }
    let times = |action: &str, subject: &str| -> Result<i64, StoreError> {
        let sql = "SELECT count(*) FROM action INDEXED BY action_by_subject WHERE subject = ?1 AND time_ms > ?2 AND action = ?3";
        connection.one(sql, params![subject, since_ms, action])
    };
    let revocations = |what: Revocation| times(revoked::ACTION, &what.subject(&by.id));
    let is_revoked = account.system
        && (revocations(Revocation::Temporary)? > 0
            || revocations(Revocation::Password)? > times("key.overlap_began", &by.id)?);
    Ok(is_revoked.then_some("had a key revoked"))
}

#[cfg(test)]
mod tests {
    use crate::CAPABILITIES;
    use kit::store::Store;
    use stockmesh_desk_core::accounts::AccountRole;

    use super::*;
    use crate::people::tables::{AccountRow, Session, begin_session, put};

    #[test]
    fn roles_are_those_of_now() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), "main", CAPABILITIES).unwrap();
        let connection = store.connection();
        let grants = |words: &str| words.split(',').filter_map(RoleGrant::parse).collect::<Vec<_>>();
        let roles = |by: &str| {
            let of = present_roles(connection, &Principal::parse(by).unwrap(), "customer-service", 1_000).unwrap();
            of.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
        };
        assert_eq!(roles("user/dana"), "customer-service", "she has a certificate");
        let session = |roles: &str, until_ms| Session {
            token: roles.as_bytes().to_vec(),
            name: "dana".to_owned(),
            roles: Some(grants(roles)),
            vouched: None,
            until_ms,
        };
        begin_session(connection, &session("controller", 500), 0).unwrap();
        assert_eq!(roles("user/dana"), "customer-service", "that session is over");
        begin_session(connection, &session("associate@store-1", 5_000), 0).unwrap();
        assert_eq!(roles("user/dana"), "associate@store-1");
        let account = AccountRow {
            name: "dana".to_owned(),
            system: false,
            roles: vec![AccountRole::parse("planner").unwrap()],
            salt: Vec::new(),
            secret: Vec::new(),
            closed: false,
            created_ms: 0,
        };
        put(connection, &account).unwrap();
        assert_eq!((roles("user/dana"), roles("system/dana")), ("planner".into(), "customer-service".into()));
        put(connection, &AccountRow { closed: true, ..account }).unwrap();
        assert_eq!(roles("user/dana"), "");
    }
}

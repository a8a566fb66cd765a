//! Changes of accounts, for pages and for both gRPC services. Each is checked, logged and listed as a revocation in one transaction.
//!
//! Must not know: pages, and the messages of requests.

use super::second_factor;
use std::sync::Arc;

use kit::Desk;
use kit::keys::{hex, random};
use kit::store::{Connection, Stop, StoreError, audit, params};
use stockmesh_desk_core::accounts::{
    AccountChange, AccountState, check_badge_code, check_name, check_password, check_pin, check_roles, roles,
};
use stockmesh_proto::desk::v1::Account;
use stockmesh_service::access::owner_grants;
use stockmesh_service::access::secret::{Costs, code_hash, hash, plain_code};
use stockmesh_service::clock::now_ms;
use stockmesh_service::principal::Credentials;
use stockmesh_types::{HOUR_MS, Principal, PrincipalKind, Reason, Reject, RoleGrant, is_person, same_person};

use super::approvers::check_newcomer;
use super::badges::{self, HashedPin};
use super::revoked::{self, Revocation};
use super::sessions::{FAILED, SIGNED_IN, hash_random, verify};
use super::tables::{self, AccountRow, words};

/// Path of the page that a password link opens.
pub const SET_PASSWORD: &str = "/set-password";
/// Lifetime of a password link.
const LINK_MS: i64 = 72 * HOUR_MS;
/// Longest overlap of two keys: 30 days.
const MAX_OVERLAP_HOURS: u32 = 720;

/// Whether somebody has all roles of an owner, by an account, a group of the identity provider or a certificate.
pub fn is_owner(credentials: &Credentials) -> bool {
    covers_owner(&credentials.roles)
}

fn covers_owner(roles: &[RoleGrant]) -> bool {
    owner_grants().iter().all(|grant| roles.contains(grant))
}

/// Refuses the first owner's link once there is an owner.
pub fn check_no_owner(connection: &Connection) -> Result<(), Stop> {
    if tables::owners(connection)?.is_empty() {
        return Ok(());
    }
    Err(Reject::new(Reason::LinkEnded, "this business has an owner already: sign in").into())
}

/// The caller who changes an account.
#[derive(Clone)]
pub struct Manager {
    by: Principal,
    /// `None`: the rules that protect owners don't apply.
    is_owner: Option<bool>,
    /// The caller holds the launcher's link, which counts only while there is no owner.
    is_first: bool,
}

impl Manager {
    /// An operator at the command line, who must be able to let a locked-out owner back in; or a person who sets their own password.
    pub fn unchecked(by: Principal) -> Self {
        Self { by, is_owner: None, is_first: false }
    }

    /// The person who makes themselves the first owner.
    pub fn first_owner(name: &str) -> Self {
        Self { by: Principal { kind: PrincipalKind::User, id: name.to_owned() }, is_owner: None, is_first: true }
    }

    /// A caller of the pages or of their methods. A system is refused: a leaked key must not make further ones.
    pub fn of(credentials: &Credentials) -> Result<Self, Reject> {
        let by = credentials.caller.principal().clone();
        if !is_person(&by) {
            return Err(Reject::new(Reason::NotAllowed, "only a person may change accounts"));
        }
        Ok(Self { by, is_owner: Some(is_owner(credentials)), is_first: false })
    }

    fn is(&self, account: &AccountRow) -> bool {
        !account.system && same_person(&self.by.id, &account.name)
    }

    /// Refuses a change that this caller may not make. `before`: `None` for a new account.
    pub fn check(&self, connection: &Connection, before: Option<&AccountRow>, after: &AccountRow) -> Result<(), Stop> {
        if self.is_first {
            check_no_owner(connection)?;
        }
        let Some(by_owner) = self.is_owner else { return Ok(()) };
        check_newcomer(connection, &self.by, before, after)?;
        let is_other_owner = |other: &AccountRow| other.name != after.name && other.state().is_active_owner();
        let has_other_owner = tables::owners(connection)?.iter().any(is_other_owner);
        // A person with all single roles passes `is_owner`, and could then take an owner's account over.
        let has_all_roles = |account: &AccountRow| !account.system && covers_owner(&account.grants());
        if has_other_owner && !by_owner && (has_all_roles(after) || before.is_some_and(has_all_roles)) {
            let message = "only an owner may appoint an owner, or change an account that has all roles";
            return Err(Reject::new(Reason::NotAllowed, message).into());
        }
        if has_other_owner && !by_owner {
            super::approvers::check_appointment(connection, before, after)?;
        }
        let change = AccountChange {
            before: before.map_or_else(AccountState::default, AccountRow::state),
            after: after.state(),
            by_owner,
            is_own: self.is(after),
            has_other_owner,
        };
        Ok(change.check()?)
    }

    /// Runs a change in the writer's transaction.
    async fn run<T: Send + 'static>(
        &self,
        desk: &Arc<Desk>,
        work: impl FnOnce(&Edit<'_>) -> Result<T, Stop> + Send + 'static,
    ) -> Result<T, Reject> {
        let (shared, manager) = (Arc::clone(desk), self.clone());
        desk.writer.run(move |connection| work(&Edit { connection, desk: &shared, manager: &manager })).await
    }
}

/// A manager's transaction.
struct Edit<'a> {
    connection: &'a Connection,
    desk: &'a Desk,
    manager: &'a Manager,
}

impl Edit<'_> {
    /// An account that the manager may change.
    fn account(&self, name: &str) -> Result<AccountRow, Stop> {
        let account = known(self.connection, name)?;
        self.manager.check(self.connection, Some(&account), &account)?;
        Ok(account)
    }

    /// The same, if it is open and of this kind.
    fn open_account(&self, name: &str, is_system: bool) -> Result<AccountRow, Stop> {
        let account = self.account(name)?;
        let message = match (account.closed, account.system, is_system) {
            (true, ..) => format!("the account {name} is closed: reopen it first"),
            (_, true, false) => format!("the account {name} is a system's: it has a key, and no password or badge"),
            (_, false, true) => format!("the account {name} is a person's: it has no key"),
            _ => return Ok(account),
        };
        Err(Reject::new(Reason::InvalidValue, message).field("name").into())
    }

    /// Stores a changed account, which ends its sessions. `ends_temporary`: its password link or its old keys end too.
    fn save(&self, action: &str, before: &AccountRow, after: &AccountRow, ends_temporary: bool) -> Result<(), Stop> {
        let Self { connection, manager, .. } = *self;
        manager.check(connection, Some(before), after)?;
        tables::put(connection, after)?;
        let state = |account: &AccountRow| if account.closed { "closed" } else { "open" };
        let (old, new) = (words(&before.roles), words(&after.roles));
        let (was, is) = (state(before), state(after));
        audit::record_changes(
            connection,
            &manager.by,
            action,
            &after.name,
            &[("roles", &old, &new), ("state", &was, &is)],
        )?;
        if badges::has(connection, &after.name)? {
            badges::changed(connection)?;
        }
        let mut revocations = Revocation::between(before, after);
        if (ends_temporary || after.closed) && tables::end_temporary(connection, &after.name)? {
            revocations.push(Revocation::Temporary);
        }
        self.revoke(&after.name, &revocations)?;
        Ok(revoked::log_secret(self.connection, before, after)?)
    }

    fn log(&self, action: &str, name: &str) -> Result<(), Stop> {
        Ok(audit::record(self.connection, &self.manager.by, action, name)?)
    }

    fn revoke(&self, name: &str, revocations: &[Revocation]) -> Result<(), Stop> {
        Ok(revoked::record(self.connection, &revoked::list(&self.desk.config), &self.manager.by, name, revocations)?)
    }

    /// Makes a password link, and returns its path.
    fn link(&self, name: &str) -> Result<String, Stop> {
        let (token, now_ms) = (draw()?, now_ms());
        tables::add_temporary(self.connection, name, &hash_random(&token), now_ms + LINK_MS, now_ms)?;
        Ok(format!("{SET_PASSWORD}?token={token}"))
    }
}

pub fn known(connection: &Connection, name: &str) -> Result<AccountRow, Stop> {
    let unknown = || Reject::new(Reason::UnknownDeskAccount, format!("no account is called {name:?}")).field("name");
    Ok(tables::account(connection, name)?.ok_or_else(unknown)?)
}

/// An account as methods and pages show it.
pub fn message(connection: &Connection, account: AccountRow) -> Result<Account, StoreError> {
    let latest = audit::Filter { by: account.principal().to_string(), ..audit::Filter::default() };
    let until_ms = tables::temporary_until(connection, &account.name, now_ms())?;
    Ok(Account {
        roles: account.roles.iter().map(ToString::to_string).collect(),
        has_badge: badges::has(connection, &account.name)?,
        has_password: account.state().has_password,
        link_until_time_ms: if account.system { 0 } else { until_ms },
        old_key_until_time_ms: if account.system { until_ms } else { 0 },
        last_action_time_ms: audit::find(connection, &latest, 1)?.first().map_or(0, |entry| entry.time_ms),
        system: account.system,
        closed: account.closed,
        created_time_ms: account.created_ms,
        name: account.name,
    })
}

fn overloaded(error: impl ToString) -> Reject {
    Reject::new(Reason::Overloaded, error.to_string())
}

/// A key, or the token of a link.
fn draw() -> Result<String, Reject> {
    random::<32>().map(|bytes| hex(&bytes)).map_err(overloaded)
}

/// Salt and hash of a password, made on a thread of its own.
async fn hashed(password: String) -> Result<(Vec<u8>, Vec<u8>), Reject> {
    let salt = random::<16>().map_err(overloaded)?;
    let work = tokio::task::spawn_blocking(move || hash(&password, &salt, Costs::USUAL));
    let secret = work.await.map_err(overloaded)?.map_err(overloaded)?;
    Ok((salt.to_vec(), secret.to_vec()))
}

/// The way in which a new account signs in.
pub enum SignIn {
    /// A system's key.
    Key,
    Password(String),
    /// A password that the person sets by a link.
    Link,
    /// A badge, or the identity provider.
    Elsewhere,
}

impl SignIn {
    /// The way of an account whose creator chooses no secret for it.
    pub fn without_secret(is_system: bool, without_password: bool) -> Self {
        match (is_system, without_password) {
            (true, _) => Self::Key,
            (false, false) => Self::Link,
            (false, true) => Self::Elsewhere,
        }
    }
}

/// Creates an account. Also returns its key or its password link, if it gets one.
pub async fn create(
    desk: &Arc<Desk>,
    manager: &Manager,
    name: String,
    role_words: &[String],
    sign_in: SignIn,
) -> Result<(Account, String), Reject> {
    check_name(&name)?;
    let (roles, system, has_link) =
        (roles(role_words)?, matches!(sign_in, SignIn::Key), matches!(sign_in, SignIn::Link));
    check_roles(&roles, system)?;
    let key = if system { draw()? } else { String::new() };
    let (salt, secret) = match sign_in {
        SignIn::Key => (Vec::new(), hash_random(&key)),
        SignIn::Password(password) => {
            check_password(&name, &password)?;
            hashed(password).await?
        }
        // No password has an empty hash.
        SignIn::Link | SignIn::Elsewhere => (Vec::new(), Vec::new()),
    };
    let account = AccountRow { name, system, roles, salt, secret, closed: false, created_ms: now_ms() };
    let work = manager.run(desk, move |edit| {
        let Edit { connection, manager, .. } = *edit;
        if tables::account(connection, &account.name)?.is_some() {
            let message = format!("there is an account {}: change it, or take another name", account.name);
            return Err(Reject::new(Reason::AccountExists, message).field("name").into());
        }
        manager.check(connection, None, &account)?;
        tables::put(connection, &account)?;
        let roles = words(&account.roles);
        audit::record_changes(connection, &manager.by, "account.created", &account.name, &[("roles", &"", &roles)])?;
        let secret = if has_link { edit.link(&account.name)? } else { key };
        Ok((message(connection, account)?, secret))
    });
    work.await
}

/// Changes an account. No roles, an empty password and `None` leave those as they are.
pub async fn update(
    desk: &Arc<Desk>,
    manager: &Manager,
    name: String,
    role_words: &[String],
    password: String,
    closed: Option<bool>,
) -> Result<Account, Reject> {
    let roles = roles(role_words)?;
    let password = if password.is_empty() {
        None
    } else {
        check_password(&name, &password)?;
        Some(hashed(password).await?)
    };
    let work = manager.run(desk, move |edit| {
        let before = known(edit.connection, &name)?;
        let mut after = AccountRow { closed: closed.unwrap_or(before.closed), ..before.clone() };
        if let Some((salt, secret)) = password {
            if before.system {
                let message = "a system has a key, and no password: rotate the key instead";
                return Err(Reject::new(Reason::InvalidValue, message).field("password").into());
            }
            (after.salt, after.secret) = (salt, secret);
            edit.log("password.changed", &name)?;
            // The way back for an owner who has lost phone and recovery codes.
            if edit.manager.is_owner.is_none() {
                second_factor::remove(edit.connection, &edit.manager.by, &name)?;
            }
        }
        if !roles.is_empty() {
            check_roles(&roles, before.system)?;
            after.roles = roles;
        }
        edit.save("account.changed", &before, &after, before.secret != after.secret)?;
        Ok(message(edit.connection, after)?)
    });
    work.await
}

/// Ends a person's password, and returns the link by which they set a new one.
pub async fn reset_password(desk: &Arc<Desk>, manager: &Manager, name: String) -> Result<String, Reject> {
    let work = manager.run(desk, move |edit| {
        let before = edit.open_account(&name, false)?;
        // An unattended session must not be enough to take an account over.
        if edit.manager.is(&before) {
            let message = "change your own password on your account's page, or ask somebody else to reset it";
            return Err(Reject::new(Reason::NotAllowed, message).into());
        }
        let after = AccountRow { salt: Vec::new(), secret: Vec::new(), ..before.clone() };
        edit.save("password.reset", &before, &after, true)?;
        edit.link(&name)
    });
    work.await
}

/// Removes the second factor of a person who has lost it, and ends their sessions.
pub async fn reset_second_factor(desk: &Arc<Desk>, manager: &Manager, name: String) -> Result<(), Reject> {
    let work = manager.run(desk, move |edit| {
        let account = edit.open_account(&name, false)?;
        if edit.manager.is(&account) {
            return Err(Reject::new(Reason::NotAllowed, "change your own second factor on your account's page").into());
        }
        second_factor::remove(edit.connection, &edit.manager.by, &name)?;
        Ok(tables::put(edit.connection, &account)?)
    });
    work.await
}

/// The person whose password link has this token.
pub fn link_holder(connection: &Connection, token: &str) -> Result<AccountRow, Stop> {
    let ended = || Reject::new(Reason::LinkEnded, "this link has expired or was used: ask for a new one");
    Ok(tables::by_temporary(connection, &hash_random(token), false, now_ms())?.ok_or_else(ended)?)
}

/// Sets a password by a link, which then ends. Returns the person's name.
pub async fn use_link(desk: &Arc<Desk>, token: String, password: String) -> Result<String, Reject> {
    let wanted = token.clone();
    let holder = desk.readers.read(move |connection| link_holder(connection, &wanted)).await?;
    set_password(desk, &holder, password, move |connection| link_holder(connection, &token)).await?;
    Ok(holder.name)
}

/// Changes the caller's password, and ends all their sessions.
pub async fn change_own_password(
    desk: &Arc<Desk>,
    caller: &Principal,
    old_password: &str,
    password: String,
) -> Result<(), Reject> {
    if old_password.is_empty() {
        return Err(Reject::new(Reason::MissingField, "enter your current password").field("old_password"));
    }
    if caller.kind != PrincipalKind::User {
        return Err(Reject::new(Reason::NotAllowed, "only a person has a password"));
    }
    let wrong = || Reject::new(Reason::WrongPassword, "this is not your current password").field("old_password");
    let verified = verify(desk, &caller.id, old_password, None).await?.ok_or_else(wrong)?;
    let checked = verified.clone();
    // It may have been reset or closed while the password was hashed.
    let unchanged = move |connection: &Connection| -> Result<AccountRow, Stop> {
        Ok(tables::account(connection, &checked.name)?.filter(|now| *now == checked).ok_or_else(wrong)?)
    };
    set_password(desk, &verified, password, unchanged).await
}

/// Lets a person set their own password. `proof` finds their account again in the transaction, or refuses.
async fn set_password(
    desk: &Arc<Desk>,
    account: &AccountRow,
    password: String,
    proof: impl FnOnce(&Connection) -> Result<AccountRow, Stop> + Send + 'static,
) -> Result<(), Reject> {
    check_password(&account.name, &password)?;
    let (salt, secret) = hashed(password).await?;
    let manager = Manager::unchecked(account.principal());
    let work = manager.run(desk, move |edit| {
        let before = proof(edit.connection)?;
        edit.save("password.changed", &before, &AccountRow { salt, secret, ..before.clone() }, true)
    });
    work.await
}

/// Gives a system a new key, and returns it. The current key stays valid for the overlap; without one, it ends now with all older keys.
pub async fn rotate_key(
    desk: &Arc<Desk>,
    manager: &Manager,
    name: String,
    overlap_hours: u32,
) -> Result<(Account, String), Reject> {
    if overlap_hours > MAX_OVERLAP_HOURS {
        let message = format!("an old key stays valid for at most {MAX_OVERLAP_HOURS} hours");
        return Err(Reject::new(Reason::InvalidValue, message).field("overlap_hours"));
    }
    let key = draw()?;
    let work = manager.run(desk, move |edit| {
        let (before, now_ms) = (edit.open_account(&name, true)?, now_ms());
        // A restore may have left the account without a key.
        if overlap_hours > 0 && !before.secret.is_empty() {
            let until_ms = now_ms + i64::from(overlap_hours) * HOUR_MS;
            tables::add_temporary(edit.connection, &name, &before.secret, until_ms, now_ms)?;
            audit::record_changes(
                edit.connection,
                &edit.manager.by,
                "key.overlap_began",
                &name,
                &[("hours", &"", &overlap_hours)],
            )?;
        }
        let after = AccountRow { secret: hash_random(&key), ..before.clone() };
        edit.save("key.rotated", &before, &after, overlap_hours == 0)?;
        Ok((message(edit.connection, after)?, key))
    });
    work.await
}

/// Ends the overlap of a system's keys.
pub async fn revoke_old_keys(desk: &Arc<Desk>, manager: &Manager, name: String) -> Result<(), Reject> {
    let work = manager.run(desk, move |edit| {
        let account = edit.open_account(&name, true)?;
        edit.save("key.overlap_ended", &account, &account, true)
    });
    work.await
}

/// Gives a person a badge or a new PIN. Returns the badge's code; empty: it keeps its code.
pub async fn give_badge(
    desk: &Arc<Desk>,
    manager: &Manager,
    name: String,
    pin: String,
    code: String,
) -> Result<String, Reject> {
    check_pin(&pin)?;
    if !code.is_empty() {
        check_badge_code(&plain_code(&code))?;
    }
    let drawn = badges::draw().map_err(overloaded)?;
    let (salt, pin) = hashed(pin).await?;
    let pin = HashedPin { pin, salt, costs: Costs::USUAL };
    let work = manager.run(desk, move |edit| {
        edit.open_account(&name, false)?;
        edit.log("badge.given", &name)?;
        let had_badge = badges::has(edit.connection, &name)?;
        let code = if code.is_empty() && !had_badge { drawn } else { code };
        if code.is_empty() {
            badges::set_pin(edit.connection, &name, &pin)?;
        } else {
            badges::give(edit.connection, &name, &code_hash(edit.desk.keys.badges(), &code), &pin)?;
        }
        if had_badge {
            edit.revoke(&name, &[Revocation::Badge])?;
        }
        Ok(code)
    });
    work.await
}

/// Revokes a person's badge, if they have one.
pub async fn take_badge(desk: &Arc<Desk>, manager: &Manager, name: String) -> Result<(), Reject> {
    let work = manager.run(desk, move |edit| {
        edit.account(&name)?;
        if badges::take_back(edit.connection, &name)? {
            edit.log("badge.taken", &name)?;
            edit.revoke(&name, &[Revocation::Badge])?;
        }
        Ok(())
    });
    work.await
}

/// Erases all of a closed account that the audit trail does not need. Its name stays taken, so that nobody inherits its actions.
pub async fn erase(desk: &Arc<Desk>, manager: &Manager, name: String) -> Result<(), Reject> {
    let work = manager.run(desk, move |edit| {
        let (connection, before) = (edit.connection, edit.account(&name)?);
        if !before.closed {
            return Err(Reject::new(Reason::InvalidValue, format!("the account {name} is open: close it first"))
                .field("name")
                .into());
        }
        if badges::take_back(connection, &name)? {
            edit.revoke(&name, &[Revocation::Badge])?;
        }
        second_factor::remove(connection, &edit.manager.by, &name)?;
        let after = AccountRow { roles: Vec::new(), salt: Vec::new(), secret: Vec::new(), ..before.clone() };
        edit.save("account.erased", &before, &after, true)?;
        let sql = "DELETE FROM action INDEXED BY action_by_actor WHERE by = ?1 AND action = ?2";
        connection.execute(sql, params![before.principal().to_string(), SIGNED_IN])?;
        let sql = "DELETE FROM action INDEXED BY action_by_subject WHERE subject = ?1 AND action = ?2";
        Ok(connection.execute(sql, params![name, FAILED])?)
    });
    work.await
}

#[cfg(test)]
mod tests {
    use crate::CAPABILITIES;
    use kit::store::Store;
    use stockmesh_desk_core::accounts::AccountRole;

    use super::*;

    #[test]
    fn an_operator_makes_no_owner_out_of_single_roles() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), "main", CAPABILITIES).unwrap();
        let person = |name: &str, roles: Vec<AccountRole>| AccountRow {
            name: name.to_owned(),
            system: false,
            roles,
            salt: Vec::new(),
            secret: b"password".to_vec(),
            closed: false,
            created_ms: 0,
        };
        let all = person("max", owner_grants().into_iter().map(AccountRole::Grant).collect());
        let fewer = person("max", all.roles[1..].to_vec());
        let may = |by_owner: bool, before: Option<&AccountRow>, after: &AccountRow| {
            let manager = Manager { by: Principal::insecure(), is_owner: Some(by_owner), is_first: false };
            manager.check(store.connection(), before, after).is_ok()
        };
        assert!(may(false, None, &all), "there is no owner yet");
        tables::put(store.connection(), &person("olga", vec![AccountRole::Owner])).unwrap();
        assert!(!may(false, None, &all) && !may(false, Some(&all), &fewer));
        assert!(may(true, None, &all) && may(false, None, &fewer));
    }
}

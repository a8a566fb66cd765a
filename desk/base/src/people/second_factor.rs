//! The second factor of a sign-in by password: codes of an authenticator app, and recovery codes. Owners demand it for roles.
//!
//! Must not know: pages.

use super::totp;
use kit::keys::{Keys, hex};
use kit::restore_log::{self, Entry};
use kit::store::{Connection, Stop, StoreError, audit, columns, from_row, params};
use serde::{Deserialize, Serialize};
use stockmesh_desk_core::accounts::AccountRole;
use stockmesh_types::{Principal, Reason, Reject};

use super::sessions::hash_random;
use super::tables::{self, AccountRow};

pub const MIGRATION: &str = "
CREATE TABLE second_factor (
    name TEXT PRIMARY KEY,
    seed TEXT NOT NULL,                -- the secret follows from it and the desk's key
    last_step INTEGER NOT NULL,        -- of the last code that was used
    recovery TEXT NOT NULL             -- SHA-256 of each unused recovery code, with blanks between them
) STRICT, WITHOUT ROWID;

-- Roles that sign in only with a second factor.
CREATE TABLE second_factor_role (role TEXT PRIMARY KEY) STRICT, WITHOUT ROWID;
";

/// Kinds in the restore log: a person's factor as it now is, and the roles.
const CHANGED: &str = "second factor";
const DEMANDED: &str = "second factor roles";
const RECOVERY_CODES: usize = 10;

#[derive(Serialize, Deserialize)]
pub struct Factor {
    seed: String,
    last_step: i64,
    recovery: String,
}

from_row! { Factor { seed, last_step, recovery } }

impl Factor {
    pub fn codes_left(&self) -> usize {
        self.recovery.split_whitespace().count()
    }
}

pub fn secret(keys: &Keys, seed: &str) -> Vec<u8> {
    keys.secret(&format!("second factor {seed}"))[..20].to_vec()
}

/// The codes of a seed are fixed, so that a form which is sent twice shows the same ones.
fn recovery_codes(keys: &Keys, seed: &str) -> Vec<String> {
    let code = |number| totp::base32(&keys.secret(&format!("recovery code {number} {seed}"))[..10]).to_lowercase();
    (0..RECOVERY_CODES).map(code).map(|code| [&code[..4], &code[4..8], &code[8..12], &code[12..]].join("-")).collect()
}

fn hashed(code: &str) -> String {
    hex(&hash_random(&code.to_lowercase().replace(['-', ' '], "")))
}

pub fn find(connection: &Connection, name: &str) -> Result<Option<Factor>, StoreError> {
    connection.optional("SELECT * FROM second_factor WHERE name = ?1", params![name])
}

fn put(connection: &Connection, name: &str, factor: Option<&Factor>) -> Result<(), StoreError> {
    restore_log::record(connection, CHANGED, &(name, factor))?;
    let Some(Factor { seed, last_step, recovery }) = factor else {
        return connection.execute("DELETE FROM second_factor WHERE name = ?1", params![name]);
    };
    connection.upsert("second_factor", &["name"], columns! { name, seed, last_step, recovery })
}

pub fn wrong_code() -> Reject {
    Reject::new(Reason::WrongPassword, "this code is wrong, or was used: wait for the app's next one").field("code")
}

/// Gives a person the factor of a seed, once they have typed a code of it. Returns the recovery codes.
pub fn enrol(
    connection: &Connection,
    keys: &Keys,
    by: &Principal,
    (seed, typed): (&str, &str),
    now_ms: i64,
) -> Result<Vec<String>, Stop> {
    let last_step = totp::step_of(&secret(keys, seed), typed, now_ms, 0).ok_or_else(wrong_code)?;
    let codes = recovery_codes(keys, seed);
    match find(connection, &by.id)? {
        Some(known) if known.seed == seed && known.last_step == last_step => return Ok(codes),
        Some(_) => return Err(Reject::new(Reason::RevisionChanged, "this account has a second factor already").into()),
        None => {}
    }
    let recovery = codes.iter().map(|code| hashed(code)).collect::<Vec<_>>().join(" ");
    put(connection, &by.id, Some(&Factor { seed: seed.to_owned(), last_step, recovery }))?;
    audit::record(connection, by, "second_factor.added", &by.id)?;
    Ok(codes)
}

/// Uses up a code of the app, or a recovery code. Returns whether it was one.
pub fn prove(
    connection: &Connection,
    keys: &Keys,
    by: &Principal,
    typed: &str,
    now_ms: i64,
) -> Result<bool, StoreError> {
    let Some(mut factor) = find(connection, &by.id)? else { return Ok(false) };
    if let Some(step) = totp::step_of(&secret(keys, &factor.seed), typed, now_ms, factor.last_step) {
        connection.update("second_factor", &["name"], columns! { name: by.id, last_step: step })?;
        return Ok(true);
    }
    let (hash, before) = (hashed(typed), factor.codes_left());
    factor.recovery = factor.recovery.split_whitespace().filter(|code| *code != hash).collect::<Vec<_>>().join(" ");
    if factor.codes_left() == before {
        return Ok(false);
    }
    put(connection, &by.id, Some(&factor))?;
    audit::record(connection, by, "second_factor.recovery_code_used", &by.id)?;
    Ok(true)
}

pub fn remove(connection: &Connection, by: &Principal, name: &str) -> Result<(), StoreError> {
    if find(connection, name)?.is_none() {
        return Ok(());
    }
    put(connection, name, None)?;
    audit::record(connection, by, "second_factor.removed", name)
}

pub fn demanded_roles(connection: &Connection) -> Result<Vec<String>, StoreError> {
    connection.all("SELECT role FROM second_factor_role ORDER BY role", params![])
}

/// Whether one of an account's roles demands a second factor. An owner has every role.
pub fn is_demanded(connection: &Connection, account: &AccountRow) -> Result<bool, StoreError> {
    let roles = demanded_roles(connection)?;
    let is_owner = account.roles.contains(&AccountRole::Owner) && !roles.is_empty();
    let is_listed = |grant: &stockmesh_types::RoleGrant| {
        roles.iter().any(|role| stockmesh_types::Role::named(role) == Some(grant.role))
    };
    Ok(is_owner || account.grants().iter().any(is_listed))
}

fn put_roles(connection: &Connection, roles: &[String]) -> Result<(), StoreError> {
    restore_log::record(connection, DEMANDED, &roles)?;
    connection.execute("DELETE FROM second_factor_role", params![])?;
    roles.iter().try_for_each(|role| connection.insert("second_factor_role", columns! { role }))
}

/// Sets the roles that need a second factor. Their people who have none are signed out, and add one at their next sign-in.
pub fn demand(connection: &Connection, by: &Principal, roles: &[String]) -> Result<(), Stop> {
    if !roles.is_empty() && find(connection, &by.id)?.is_none() {
        return Err(Reject::new(Reason::NotAllowed, "first add a second factor to your own account").into());
    }
    let before = demanded_roles(connection)?.join(" ");
    put_roles(connection, roles)?;
    for account in connection.all::<AccountRow, _>("SELECT * FROM account WHERE system = 0", params![])? {
        if is_demanded(connection, &account)? && find(connection, &account.name)?.is_none() {
            tables::put(connection, &account)?;
        }
    }
    let after = demanded_roles(connection)?.join(" ");
    Ok(audit::record_changes(connection, by, "second_factor.demanded", "", &[("roles", &before, &after)])?)
}

pub fn replay(connection: &Connection, entry: &Entry) -> Result<(), StoreError> {
    if let Some(roles) = entry.of::<Vec<String>>(DEMANDED) {
        return put_roles(connection, &roles);
    }
    entry
        .of::<(String, Option<Factor>)>(CHANGED)
        .map_or(Ok(()), |(name, factor)| put(connection, &name, factor.as_ref()))
}

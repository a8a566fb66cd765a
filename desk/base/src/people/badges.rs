//! Badges: people of a site sign in at its devices by badge and PIN. Each node fetches the badges of its own people as hashes.
//!
//! A badge carries only site roles, because a PIN is too short to protect access to the books.
//! Must not know: how nodes store badges.

use std::sync::Arc;

use kit::keys::{KeyError, Keys, hex, random};
use kit::store::{Connection, Stop, StoreError, columns, damaged, from_row, params};
use stockmesh_proto::desk::v1::{FetchBadgesResponse, SiteBadge};
use stockmesh_service::Caller;
use stockmesh_service::access::secret::Costs;
use stockmesh_service::principal::Credentials;
use stockmesh_types::{NodeId, Principal, PrincipalKind, Reason, Reject, RoleGrant};

use super::tables;

pub(crate) const MIGRATION: &str = "
-- Badges of people.
CREATE TABLE badge (
    name TEXT PRIMARY KEY,             -- of the account
    code BLOB NOT NULL UNIQUE,         -- keyed hash
    pin BLOB NOT NULL,                 -- argon2id
    salt BLOB NOT NULL,
    memory_kib INTEGER NOT NULL,       -- costs of the hash
    passes INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

-- Version of all badges and of their owners' roles: nodes ask whether it changed. One row.
CREATE TABLE badge_version (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    version TEXT NOT NULL              -- random: a restored file must not repeat one
) STRICT;
INSERT INTO badge_version (id, version) VALUES (1, lower(hex(randomblob(8))));
";

/// Alphabet of generated codes, without look-alike characters.
const LETTERS: &[u8; 32] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";

/// Generates an unguessable code: `7KQ2-M9XF-3ABD`.
///
/// # Errors
/// [`KeyError::Random`].
pub(crate) fn draw() -> Result<String, KeyError> {
    let letters = random::<12>()?.map(|byte| char::from(LETTERS[usize::from(byte % 32)]));
    Ok(letters.chunks(4).map(|part| part.iter().collect::<String>()).collect::<Vec<_>>().join("-"))
}

/// The hash of a PIN, with its salt.
pub struct HashedPin {
    /// Hash.
    pub pin: Vec<u8>,
    pub salt: Vec<u8>,
    pub costs: Costs,
}

/// Makes nodes fetch their badges again.
pub(crate) fn changed(connection: &Connection) -> Result<(), StoreError> {
    let version = hex(&random::<8>().map_err(|error| damaged(&error.to_string()))?);
    connection.execute("UPDATE badge_version SET version = ?1", params![version])
}

/// Whether somebody has a badge.
pub(crate) fn has(connection: &Connection, name: &str) -> Result<bool, StoreError> {
    connection.exists("SELECT 1 FROM badge WHERE name = ?1", params![name])
}

/// Gives a person a badge, replacing any earlier badge. `code`: the keyed hash of its code.
///
/// # Errors
/// [`Reason::BadgeTaken`].
pub(crate) fn give(connection: &Connection, name: &str, code: &[u8], hashed: &HashedPin) -> Result<(), Stop> {
    let sql = "SELECT name FROM badge WHERE code = ?1 AND name <> ?2";
    let other: Option<String> = connection.optional(sql, params![code, name])?;
    if let Some(other) = other {
        let message = format!("this badge belongs to {other}: revoke it there first");
        return Err(Reject::new(Reason::BadgeTaken, message).field("code").into());
    }
    let HashedPin { pin, salt, costs: Costs { memory_kib, passes } } = hashed;
    connection.upsert("badge", &["name"], columns! { name, code, pin, salt, memory_kib, passes })?;
    Ok(changed(connection)?)
}

/// Gives a new PIN to the badge that a person has.
pub(crate) fn set_pin(connection: &Connection, name: &str, hashed: &HashedPin) -> Result<(), StoreError> {
    let HashedPin { pin, salt, costs: Costs { memory_kib, passes } } = hashed;
    connection.update("badge", &["name"], columns! { name, pin, salt, memory_kib, passes })?;
    changed(connection)
}

/// Takes a badge back; `false`: there was none.
pub(crate) fn take_back(connection: &Connection, name: &str) -> Result<bool, StoreError> {
    let taken = connection.execute_count("DELETE FROM badge WHERE name = ?1", params![name])? > 0;
    if taken {
        changed(connection)?;
    }
    Ok(taken)
}

/// A site knows an owner who decides alone by all their roles.
fn badge_roles(
    connection: &Connection,
    node: &NodeId,
    account: &tables::AccountRow,
) -> Result<Vec<String>, StoreError> {
    let is_owner = account.roles.contains(&stockmesh_desk_core::accounts::AccountRole::Owner);
    if is_owner && kit::approvals::approves_alone(connection, &account.principal())? {
        return Ok(account.grants().iter().map(ToString::to_string).collect());
    }
    Ok(roles_at(node, account.grants()))
}

/// The roles that apply at a node, as written on a badge.
fn roles_at(node: &NodeId, grants: Vec<RoleGrant>) -> Vec<String> {
    let here = grants.into_iter().filter(|grant| grant.node.as_ref().is_none_or(|of| of == node));
    let mut roles: Vec<_> = here
        .filter(|grant| grant.role.is_of_a_site())
        .map(|grant| RoleGrant { node: Some(node.clone()), ..grant }.to_string())
        .collect();
    roles.sort();
    roles.dedup();
    roles
}

/// A person with the roles of their badge at a node. Without a badge there, they have none.
pub fn credentials(connection: &Connection, node: &NodeId, name: String) -> Result<Credentials, StoreError> {
    let has_badge = has(connection, &name)?;
    let account = tables::account(connection, &name)?.filter(|account| has_badge && !account.closed);
    let roles = account.map(|account| badge_roles(connection, node, &account)).transpose()?.unwrap_or_default();
    let caller = Arc::new(Caller { principals: vec![Principal { kind: PrincipalKind::User, id: name }] });
    Ok(Credentials { caller, roles: roles.iter().filter_map(|role| RoleGrant::parse(role)).collect() })
}

from_row! { |row| SiteBadge { name, code, pin, salt, memory_kib, passes, roles: Vec::new() } }

/// Answers a node that has the badges of `version`.
pub fn of_node(
    connection: &Connection,
    keys: &Keys,
    node: &NodeId,
    known: &str,
) -> Result<FetchBadgesResponse, StoreError> {
    let version: String = connection.one("SELECT version FROM badge_version", params![])?;
    if version == known {
        return Ok(FetchBadgesResponse { version, unchanged: true, ..FetchBadgesResponse::default() });
    }
    let mut badges = Vec::new();
    for badge in connection.all::<SiteBadge, _>("SELECT * FROM badge ORDER BY name", params![])? {
        let Some(account) = tables::account(connection, &badge.name)?.filter(|account| !account.closed) else {
            continue;
        };
        let roles = badge_roles(connection, node, &account)?;
        if !roles.is_empty() {
            badges.push(SiteBadge { roles, ..badge });
        }
    }
    Ok(FetchBadgesResponse { version, unchanged: false, key: keys.badges().to_vec(), badges })
}

#[cfg(test)]
mod tests {
    use crate::CAPABILITIES;
    use kit::store::Store;
    use stockmesh_desk_core::accounts::AccountRole;

    use super::*;
    use crate::people::tables::{AccountRow, put};

    fn account(name: &str, roles: &[&str], closed: bool) -> AccountRow {
        AccountRow {
            name: name.to_owned(),
            system: false,
            roles: roles.iter().map(|role| AccountRole::parse(role).unwrap()).collect(),
            salt: Vec::new(),
            secret: Vec::new(),
            closed,
            created_ms: 0,
        }
    }

    fn hashed(pin: &[u8]) -> HashedPin {
        HashedPin { pin: pin.to_vec(), salt: Vec::new(), costs: Costs::USUAL }
    }

    #[test]
    fn a_node_gets_the_badges_of_its_own_people_with_their_roles_there() {
        let dir = tempfile::tempdir().unwrap();
        let keys = Keys::open(&dir.path().join("key")).unwrap();
        let store = Store::open(dir.path(), "main", CAPABILITIES).unwrap();
        let connection = store.connection();
        for (name, roles, closed) in [
            ("ann", &["associate@store-1", "store-manager@store-2", "buyer"][..], false),
            ("ben", &["loss-prevention", "controller"], false),
            ("cy", &["associate@store-1"], true),
            ("dan", &["controller"], false),
        ] {
            put(connection, &account(name, roles, closed)).unwrap();
            give(connection, name, name.as_bytes(), &hashed(b"1")).unwrap();
        }
        let fetched = |node: &str, version: &str| {
            let answer = of_node(connection, &keys, &NodeId::new(node).unwrap(), version).unwrap();
            let badges = answer.badges.iter().map(|badge| format!("{} {}", badge.name, badge.roles.join(" ")));
            (badges.collect::<Vec<_>>(), answer.unchanged, answer.version)
        };
        let (badges, unchanged, version) = fetched("store-1", "");
        assert_eq!(badges, ["ann associate@store-1", "ben loss-prevention@store-1"]);
        assert!(!unchanged);
        let roles = |node, name: &str| credentials(connection, &NodeId::new(node).unwrap(), name.into()).unwrap().roles;
        assert_eq!(roles("store-1", "ann"), [RoleGrant::parse("associate@store-1").unwrap()]);
        assert_eq!([roles("store-3", "ann"), roles("store-1", "cy"), roles("store-1", "dan")].concat(), []);
        assert_eq!(fetched("store-2", "").0, ["ann store-manager@store-2", "ben loss-prevention@store-2"]);
        assert_eq!(fetched("store-1", &version), (vec![], true, version.clone()));

        let taken = give(connection, "dan", b"ann", &hashed(b"2"));
        assert!(matches!(taken, Err(Stop::Reject(reject)) if reject.reason == Reason::BadgeTaken));
        assert!(take_back(connection, "ann").unwrap() && !take_back(connection, "ann").unwrap());
        assert_eq!(fetched("store-1", &version).0, ["ben loss-prevention@store-1"]);
        assert_eq!(["ann", "ben", "cy", "dan"].map(|name| has(connection, name).unwrap()), [false, true, true, true]);

        put(connection, &account("dan", &["owner"], false)).unwrap();
        let of_owner = "dan associate@store-2 loss-prevention@store-2 store-manager@store-2";
        assert_eq!(fetched("store-2", "").0[1], of_owner, "an owner's badge has the roles of a site, and no others");
    }

    #[test]
    fn codes_are_long_and_differ() {
        let (one, other) = (draw().unwrap(), draw().unwrap());
        assert!(one.len() == 14 && one != other, "{one} {other}");
    }
}

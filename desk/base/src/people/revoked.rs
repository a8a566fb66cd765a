//! The list of revoked access, kept beside the desk's file so that a restored backup reopens nothing.
//!
//! Each revocation stands in the list and in the action log, under the same time. A file whose log lacks one is older than it, and the desk applies
//! it again. The list holds no secrets and grants nothing. The hash of a new password or key is in the restore log; without that, it has to be
//! given anew, as a badge always has.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use kit::config::Config;
use kit::keys::hex;
use kit::restore_log::{self, Entry};
use kit::store::lists::{ListError, append, read};
use kit::store::{Connection, StoreError, audit, params};
use stockmesh_desk_core::accounts::AccountRole;
use stockmesh_service::clock::now_ms;
use stockmesh_types::Principal;

use super::badges;
use super::tables::{self, AccountRow};

/// Action that logs a revocation.
pub(super) const ACTION: &str = "access.revoked";
/// Kind of a new password or key in the restore log.
const SECRET: &str = "account secret";

/// Access that an account lost.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Revocation {
    /// Everything: the account was closed.
    Account,
    /// A person's password, or a system's key.
    Password,
    /// The password link, or the keys from before a rotation.
    Temporary,
    /// The badge, or its PIN.
    Badge,
    Role(AccountRole),
}

impl Revocation {
    /// The access that a change of an account revokes.
    pub(super) fn between(before: &AccountRow, after: &AccountRow) -> Vec<Self> {
        // Also for an account that is closed already: an earlier release may have closed it, without a list.
        let closed = after.closed.then_some(Self::Account);
        let password = (!before.secret.is_empty() && before.secret != after.secret).then_some(Self::Password);
        let roles = before.roles.iter().filter(|role| !after.roles.contains(role)).cloned().map(Self::Role);
        closed.into_iter().chain(password).chain(roles).collect()
    }

    /// Subject in the list and in the log: `ann password`.
    pub(super) fn subject(&self, name: &str) -> String {
        match self {
            Self::Account => format!("{name} account"),
            Self::Password => format!("{name} password"),
            Self::Temporary => format!("{name} link or old key"),
            Self::Badge => format!("{name} badge"),
            Self::Role(role) => format!("{name} role {role}"),
        }
    }

    fn parse(subject: &str) -> Option<(&str, Self)> {
        let (name, what) = subject.split_once(' ')?;
        let revocation = match what {
            "account" => Self::Account,
            "password" => Self::Password,
            "link or old key" => Self::Temporary,
            "badge" => Self::Badge,
            role => Self::Role(AccountRole::parse(role.strip_prefix("role ")?)?),
        };
        Some((name, revocation))
    }

    fn apply(&self, connection: &Connection, name: &str, time_ms: i64) -> Result<(), StoreError> {
        // A closed account also blocks its name at the identity provider, so one that the backup lacks is created.
        let blocked = || AccountRow {
            name: name.to_owned(),
            system: false,
            roles: Vec::new(),
            salt: Vec::new(),
            secret: Vec::new(),
            closed: true,
            created_ms: time_ms,
        };
        let account = tables::account(connection, name)?.or_else(|| (*self == Self::Account).then(blocked));
        let Some(mut account) = account else { return Ok(()) };
        match self {
            Self::Account => account.closed = true,
            Self::Password => (account.salt, account.secret) = (Vec::new(), Vec::new()),
            Self::Temporary => _ = tables::end_temporary(connection, name)?,
            Self::Badge => _ = badges::take_back(connection, name)?,
            Self::Role(role) => account.roles.retain(|held| held != role),
        }
        tables::put(connection, &account)?;
        badges::changed(connection)
    }
}

/// File of the list: beside the list of erasures, with the ending `.access.txt`.
pub fn list(config: &Config) -> PathBuf {
    config.erased().with_extension("access.txt")
}

/// Logs and lists revocations. Call it last in their transaction: a listed revocation takes effect at the next start, even if it was rolled back.
pub(super) fn record(
    connection: &Connection,
    list: &Path,
    by: &Principal,
    name: &str,
    revocations: &[Revocation],
) -> Result<(), ListError> {
    if revocations.is_empty() {
        return Ok(());
    }
    let time_ms = now_ms();
    let subjects: Vec<String> = revocations.iter().map(|revocation| revocation.subject(name)).collect();
    subjects.iter().try_for_each(|subject| audit::record_at(connection, time_ms, by, ACTION, subject))?;
    append(list, &subjects, time_ms)
}

/// Puts a new password's or key's hash into the restore log. Otherwise a restore would lock out an owner who has changed theirs.
pub(super) fn log_secret(connection: &Connection, before: &AccountRow, after: &AccountRow) -> Result<(), StoreError> {
    if before.secret == after.secret || after.secret.is_empty() {
        return Ok(());
    }
    restore_log::record(connection, SECRET, &(&after.name, hex(&after.salt), hex(&after.secret)))
}

/// Sets a password or key again, unless the list has revoked it since.
pub(super) fn replay(connection: &Connection, entry: &Entry) -> Result<(), StoreError> {
    let Some((name, salt, secret)) = entry.of::<(String, String, String)>(SECRET) else { return Ok(()) };
    let sql = "SELECT 1 FROM action WHERE subject = ?1 AND action = ?2 AND time_ms > ?3";
    let is_revoked = connection.exists(sql, params![Revocation::Password.subject(&name), ACTION, entry.time_ms])?;
    match (tables::account(connection, &name)?, hex::decode(salt).ok().zip(hex::decode(secret).ok())) {
        (Some(account), Some((salt, secret))) if !is_revoked => {
            tables::put(connection, &AccountRow { salt, secret, ..account })
        }
        _ => Ok(()),
    }
}

/// Atomically applies the listed revocations that the file lacks, and returns them. Those that only the file has are added to the list: a copy that
/// took over has the log, but a list of its own.
///
/// # Errors
/// See [`ListError`].
pub fn apply_revoked(connection: &Connection, list: &Path) -> Result<Vec<String>, ListError> {
    let listed: BTreeSet<(i64, String)> = read(list)?.into_iter().collect();
    let transaction = connection.transaction()?;
    let logged: BTreeSet<(i64, String)> = audit::subjects(&transaction, ACTION)?.into_iter().collect();
    for (time_ms, subject) in logged.difference(&listed) {
        append(list, std::slice::from_ref(subject), *time_ms)?;
    }
    let mut applied = Vec::new();
    for (time_ms, subject) in listed.difference(&logged) {
        // A line that a crash cut short was never answered.
        let Some((name, revocation)) = Revocation::parse(subject) else { continue };
        revocation.apply(&transaction, name, *time_ms)?;
        audit::record_again(&transaction, *time_ms, ACTION, subject)?;
        applied.push(subject.clone());
    }
    transaction.commit()?;
    Ok(applied)
}

#[cfg(test)]
mod tests {
    use crate::CAPABILITIES;
    use kit::store::Store;

    use super::*;

    fn person(secret: &[u8]) -> AccountRow {
        AccountRow {
            name: "ann".to_owned(),
            system: false,
            roles: vec![AccountRole::parse("buyer").unwrap()],
            salt: b"salt".to_vec(),
            secret: secret.to_vec(),
            closed: false,
            created_ms: 0,
        }
    }

    #[test]
    fn a_replaced_password_stays_dead_after_a_take_over_and_a_restore() {
        let dir = tempfile::tempdir().unwrap();
        let open = |file: &str| Store::open(&dir.path().join(file), "main", CAPABILITIES).unwrap();
        let (desk, backup) = (open("desk"), open("backup"));
        let (first_list, second_list) = (dir.path().join("first.txt"), dir.path().join("second.txt"));
        let secret = |store: &Store| tables::account(store.connection(), "ann").unwrap().unwrap().secret;
        let (old, new) = (person(b"old"), person(b"new"));
        tables::put(backup.connection(), &old).unwrap();
        tables::put(desk.connection(), &new).unwrap();
        record(desk.connection(), &first_list, &Principal::insecure(), "ann", &Revocation::between(&old, &new))
            .unwrap();

        for list in [&first_list, &second_list] {
            assert!(apply_revoked(desk.connection(), list).unwrap().is_empty());
        }
        assert_eq!(secret(&desk), b"new");

        assert_eq!(apply_revoked(backup.connection(), &second_list).unwrap(), ["ann password"]);
        assert_eq!(secret(&backup), b"");
        tables::put(backup.connection(), &person(b"third")).unwrap();
        assert!(apply_revoked(backup.connection(), &second_list).unwrap().is_empty(), "it is applied once");
        assert_eq!(secret(&backup), b"third");
    }

    #[test]
    fn a_restore_brings_back_neither_a_used_link_nor_a_former_owner() {
        let dir = tempfile::tempdir().unwrap();
        let open = |file: &str| Store::open(&dir.path().join(file), "main", CAPABILITIES).unwrap();
        let (desk, backup, list) = (open("desk"), open("backup"), dir.path().join("list.txt"));
        tables::put(backup.connection(), &AccountRow { roles: vec![AccountRole::Owner], ..person(b"") }).unwrap();
        tables::add_temporary(backup.connection(), "ann", b"link", 100, 0).unwrap();
        let revoked = [Revocation::Temporary, Revocation::Role(AccountRole::Owner)];
        record(desk.connection(), &list, &Principal::insecure(), "ann", &revoked).unwrap();

        assert_eq!(apply_revoked(backup.connection(), &list).unwrap(), ["ann link or old key", "ann role owner"]);
        assert_eq!(tables::by_temporary(backup.connection(), b"link", false, 1).unwrap(), None);
        assert!(tables::account(backup.connection(), "ann").unwrap().unwrap().roles.is_empty());
    }
}

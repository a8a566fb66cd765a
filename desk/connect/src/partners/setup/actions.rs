//! The changes to a stored partner, and its check. Each change is one transaction with its audit entry.

use std::fmt::Display;
use std::sync::Arc;

use desk_supply::suppliers;
use kit::Desk;
use kit::keys::random;
use kit::restore_log;
use kit::store::{Connection, Stop, StoreError, audit};
use kit::web::service_client::ServiceClient;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Reason, Reject, invalid, is_person};

use crate::partners::stored::{self, Access, Account, Details, Phase, Status};
use crate::partners::{Partner, folder, silent, tables};
use crate::shops::site_client::Site;

pub const FINGERPRINT: &str = "Fingerprint";
pub const FORMATS: &[(&str, &str)] = &[("csv", "CSV"), ("ubl", "UBL"), ("x12", "X12 850")];
/// In the order of [`Access`].
pub const ACCESSES: &[(&str, &str)] =
    &[("key", "SFTP with a key"), ("password", "SFTP with a password"), ("local", "Folders on this machine")];

pub async fn find(desk: &Desk, name: &str) -> Result<Account, Reject> {
    let unknown = Reject::new(Reason::UnknownPartner, "there is no such partner");
    let name = name.to_owned();
    desk.readers.read(move |connection| Ok(stored::get(connection, &name)?)).await?.ok_or(unknown)
}

/// A partner's settings in words, for its page and the audit log. No secret is among them.
pub fn describe(
    connection: &Connection,
    desk: &Desk,
    account: &Account,
) -> Result<Vec<(&'static str, String)>, StoreError> {
    let own = account.details.clone();
    let (is_warehouse, is_local) = (!own.site.is_empty(), own.access == Access::Local);
    let when = |holds: bool, text: &str| if holds { text.to_owned() } else { String::new() };
    let supplier = if own.supplier.is_empty() { String::new() } else { suppliers::name(connection, &own.supplier)? };
    let format = FORMATS.iter().find(|(word, _)| *word == own.format).map_or("", |(_, label)| label);
    let [folder, out] = if is_local { account.local_folders(desk).unwrap_or_default() } else { [own.folder, own.out] };
    let minutes = own.acknowledge_minutes;
    let within = if minutes == 0 { "Not expected".to_owned() } else { format!("Within {minutes} minutes") };
    Ok(vec![
        ("Site", when(is_warehouse, &desk.locale().site(&own.site))),
        ("Site's service", own.node_address),
        ("Supplier", supplier),
        ("Purchase orders", when(!is_warehouse, format)),
        ("Your X12 ID", own.us),
        ("Their X12 ID", own.them),
        ("Files", when(own.test, "Marked as tests")),
        ("Acknowledgements", when(is_warehouse, &within)),
        ("Stock reports", when(own.partial_stock, "List only some items")),
        ("Connection", when(account.revision > 0, ACCESSES[own.access as usize].1)),
        ("Server", when(!own.host.is_empty(), &format!("{}, port {}", own.host, own.port))),
        ("User name", own.user),
        ("Files from them", folder),
        ("Files to them", out),
        (FINGERPRINT, account.status.host_key.clone()),
    ])
}

fn changed_meanwhile() -> Reject {
    invalid("", "somebody has changed this partner meanwhile: open its page again")
}

/// Refuses a form that showed an earlier revision.
pub fn check_seen(account: &Account, revision: Option<u64>) -> Result<(), Reject> {
    if revision == Some(account.revision) { Ok(()) } else { Err(changed_meanwhile()) }
}

/// Replaces `before`, which has the revision 0 if the partner is new. `after`: `None` removes the partner.
async fn store(
    client: &ServiceClient,
    action: &'static str,
    before: Account,
    after: Option<Account>,
) -> Result<(), Reject> {
    let (desk, by) = (Arc::clone(&client.desk), client.credentials().caller.principal().clone());
    if !is_person(&by) {
        return Err(Reject::new(Reason::NotAllowed, "only a person may change a partner"));
    }
    let write = move |connection: &Connection| -> Result<(), Stop> {
        let name = after.as_ref().map_or(&before.name, |after| &after.name).clone();
        let mut others = stored::all(connection)?;
        if before.revision > 0 {
            others.remove(others.iter().position(|one| *one == before).ok_or_else(changed_meanwhile)?);
        }
        let Some(mut after) = after else {
            stored::delete(connection, &name)?;
            restore_log::record(connection, stored::REMOVED, &name)?;
            return Ok(audit::record(connection, &by, action, &name)?);
        };
        after.check_alone(desk.config.get())?;
        after.check_alone(&others.iter().map(|one| (one.name.clone(), one.settings())).collect())?;
        after.revision = before.revision + 1;
        after.put(connection)?;
        if after.status.phase == Phase::Active && before.status.phase != Phase::Active {
            tables::looked(connection, &name, now_ms(), "")?;
        }
        let (old, new) = (describe(connection, &desk, &before)?, describe(connection, &desk, &after)?);
        let mut values: Vec<(&str, &dyn Display, &dyn Display)> = Vec::new();
        for ((label, old), (_, new)) in old.iter().zip(&new) {
            values.push((label, old, new));
        }
        if after.secret != before.secret && !after.secret.is_empty() {
            values.push(("Password or key", &"", &"new"));
        }
        Ok(audit::record_changes(connection, &by, action, &name, &values)?)
    };
    client.desk.writer.run(write).await
}

/// Adds or changes a partner. One that runs takes only settings that pass the check, or is paused if they need a person first.
pub async fn save(
    client: &ServiceClient,
    before: Account,
    (name, details): (String, Details),
    password: &str,
) -> Result<Account, Reject> {
    let (keys, old) = (&client.desk.keys, &before.details);
    let is_same_server = (&old.host, old.port) == (&details.host, details.port);
    let has_secret = old.access == details.access && before.open_secret(keys).is_ok();
    // Otherwise anybody who may edit the server could have the stored password sent to their own.
    let keeps_password = has_secret && is_same_server && old.user == details.user;
    let mut after = Account { name, details, ..before.clone() };
    let needs_key = after.details.access == Access::Key && !has_secret;
    match after.details.access {
        Access::Key if needs_key => {
            after.seal(keys, &random::<32>().map_err(|error| Reject::new(Reason::NoAnswer, error.to_string()))?)?;
        }
        Access::Password if !password.is_empty() => after.seal(keys, password.as_bytes())?,
        Access::Password if !keeps_password => {
            return Err(invalid("password", "enter the password for this server and user"));
        }
        Access::Key | Access::Password => {}
        Access::Local => after.secret.clear(),
    }
    if !is_same_server {
        after.status = Status { phase: after.status.phase, ..Status::default() };
    }
    if after.status.phase == Phase::Active && (needs_key || lacks_host_key(&after)) {
        after.status.phase = Phase::Paused;
    }
    if after.status.phase == Phase::Active {
        reach(&client.desk, &after).await?;
    } else {
        after.open(&client.desk).await?;
    }
    let action = if before.revision == 0 { "partner.added" } else { "partner.changed" };
    store(client, action, before, Some(after.clone())).await.map(|()| after)
}

pub fn lacks_host_key(account: &Account) -> bool {
    account.details.access != Access::Local && account.status.host_key.is_empty()
}

/// Signs in, reads the folders, and asks a warehouse's site. Sends no file.
async fn reach(desk: &Arc<Desk>, account: &Account) -> Result<(), Reject> {
    if lacks_host_key(account) {
        return Err(invalid("", "check the connection, and confirm the server's fingerprint first"));
    }
    let partner = Partner::new(desk, &account.name, account.open(desk).await?);
    if account.details.access == Access::Local {
        for path in account.local_folders(desk)? {
            let made = tokio::fs::create_dir_all(&path).await;
            made.map_err(|error| invalid("", format!("the folder {path} can't be made: {error}")))?;
        }
    }
    folder::visit(&partner.settings).await.map_err(silent)?.check().await.map_err(silent)?;
    if let Some((warehouse, cluster)) = partner.warehouse() {
        let site = Site { cluster, node: &warehouse.node, client: partner.own_client() };
        let why = |reject: Reject| format!("the site's service does not answer as it should: {}", reject.message);
        site.inbounds().await.map_err(|reject| invalid("node_address", why(reject)))?;
    }
    Ok(())
}

/// Carries out a button of the partner's page, and says what happened. `key`: the fingerprint to confirm.
pub async fn run(
    client: &ServiceClient,
    before: Account,
    revision: Option<u64>,
    command: &str,
    key: &str,
) -> Result<&'static str, Reject> {
    check_seen(&before, revision)?;
    let mut after = before.clone();
    let (action, done) = match command {
        "check" => {
            let shown = match before.settings().sftp {
                Some(server) => folder::unknown_keys(&server).await.map_err(silent)?,
                None => Vec::new(),
            };
            after.status.shown_keys = shown;
            if after != before {
                store(client, "partner.checked", before, Some(after.clone())).await?;
            }
            if lacks_host_key(&after) {
                return Ok("The server answers. Compare its fingerprint.");
            }
            if !after.status.shown_keys.is_empty() {
                return Err(invalid("", "the server has another key than the confirmed one"));
            }
            return reach(&client.desk, &after).await.map(|()| "The connection works.");
        }
        "confirm" if before.status.shown_keys.iter().any(|(_, shown)| shown == key) => {
            after.status = Status { host_key: key.to_owned(), shown_keys: Vec::new(), ..after.status };
            ("partner.fingerprint_confirmed", "The fingerprint is confirmed.")
        }
        "confirm" => {
            return Err(invalid("key", "the server did not show this fingerprint: check the connection again"));
        }
        "start" => {
            reach(&client.desk, &before).await?;
            after.status.phase = Phase::Active;
            ("partner.started", "Files are now exchanged.")
        }
        "pause" if before.status.phase == Phase::Active => {
            after.status.phase = Phase::Paused;
            ("partner.paused", "The partner is paused.")
        }
        "remove" => return store(client, "partner.removed", before, None).await.map(|()| "The partner is removed."),
        _ => return Err(invalid("do", "say what is to be done")),
    };
    store(client, action, before, Some(after)).await.map(|()| done)
}

//! The one draft and the published versions. The coordinator holds the data in force; the desk only remembers.
//!
//! Must not know: pages.

use std::hash::{DefaultHasher, Hasher};

use desk_base::sites;
use kit::jobs::{Cause, Pace};
use kit::store::{Connection, StoreError, audit, columns, from_row, params};
use kit::web::request::Visitor;
use kit::web::service_client::refusal;
use kit::{Desk, ask};
use prost::Message;
use stockmesh_office_proto::v1::FieldChange;
use stockmesh_proto::convert::principal_text;
use stockmesh_proto::coordinator::v1::network_data_service_client::NetworkDataServiceClient;
use stockmesh_proto::coordinator::v1::{
    GetNetworkDataRequest, GetNetworkDataResponse, NetworkData, SetNetworkDataRequest,
};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Reason, Reject};

use super::changes::{Change, changes};
use super::merge::{Part, merge};
use super::review::{self, Finding};
use super::terms::complete;
use super::words::Names;

pub const MIGRATIONS: &[&str] = &["
-- `number` counts as the desk learns of versions. The coordinator's `version` can repeat after a restore.
CREATE TABLE routing_version (
    number INTEGER PRIMARY KEY,
    version INTEGER NOT NULL,
    author TEXT NOT NULL,
    time_ms INTEGER NOT NULL,
    data BLOB NOT NULL
) STRICT;
CREATE INDEX routing_version_by_version ON routing_version (version);
-- At most one row. `base` is the data that the draft began with; equal to `data`: there is no draft.
CREATE TABLE routing_draft (
    id INTEGER PRIMARY KEY,
    revision INTEGER NOT NULL,
    base BLOB NOT NULL,
    data BLOB NOT NULL
) STRICT;
"];
/// Changes of a publication that the audit log repeats.
const AUDITED: usize = 50;

pub struct Version {
    pub number: u64,
    pub version: u64,
    /// Empty: not known.
    pub author: String,
    pub time_ms: i64,
    pub data: NetworkData,
}

from_row! { |row| Version { number, version, author, time_ms, data: row.message("data")? } }

#[derive(Default)]
struct Stored {
    revision: u64,
    base: NetworkData,
    data: NetworkData,
}

from_row! { |row| Stored { revision, base: row.message("base")?, data: row.message("data")? } }

/// Versions up to a number, the latest first.
pub fn versions(connection: &Connection, until: u64, limit: usize) -> Result<Vec<Version>, StoreError> {
    connection
        .all("SELECT * FROM routing_version WHERE number <= ?1 ORDER BY number DESC LIMIT ?2", params![until, limit])
}

fn stored(connection: &Connection) -> Result<Stored, StoreError> {
    let found: Option<Stored> = connection.optional("SELECT * FROM routing_draft", params![])?;
    Ok(found.unwrap_or_default())
}

fn store(connection: &Connection, revision: u64, base: &NetworkData, data: &NetworkData) -> Result<(), StoreError> {
    let (id, base, data) = (1_i64, base.encode_to_vec(), data.encode_to_vec());
    connection.upsert("routing_draft", &["id"], columns! { id, revision, base, data })
}

fn is_known(connection: &Connection, version: u64, data: &[u8]) -> Result<bool, StoreError> {
    let data = data.to_vec();
    connection.exists("SELECT 1 FROM routing_version WHERE version = ?1 AND data = ?2", params![version, data])
}

/// Adds a version unless it is known. A draft that it equals has been published.
fn record(connection: &Connection, version: u64, author: &str, time_ms: i64, data: &[u8]) -> Result<(), StoreError> {
    let data = data.to_vec();
    if !is_known(connection, version, &data)? {
        connection.insert("routing_version", columns! { version, author, time_ms, data })?;
    }
    connection.execute("UPDATE routing_draft SET base = data WHERE data = ?1", params![data])
}

/// Remembers the data in force, and returns it with its version.
async fn note(desk: &Desk, answer: GetNetworkDataResponse) -> Result<(NetworkData, u64), Reject> {
    let GetNetworkDataResponse { data, version, set_by, set_time_ms } = answer;
    let mut data = data.unwrap_or_default();
    // The coordinator derives them from the time zones.
    data.calendars.iter_mut().for_each(|calendar| calendar.offsets.clear());
    let (bytes, author) = (data.encode_to_vec(), principal_text(set_by.as_ref()));
    let wanted = bytes.clone();
    if version > 0 && !desk.readers.read(move |connection| Ok(is_known(connection, version, &wanted)?)).await? {
        let time_ms = if set_time_ms > 0 { set_time_ms } else { now_ms() };
        desk.writer.run(move |connection| Ok(record(connection, version, &author, time_ms, &bytes)?)).await?;
    }
    Ok((data, version))
}

/// Notices versions that were set elsewhere.
pub async fn follow(desk: &Desk) -> Result<Pace, Cause> {
    let call = |channel| async move {
        NetworkDataServiceClient::new(channel).get_network_data(GetNetworkDataRequest {}).await
    };
    note(desk, desk.coordinator.call(call).await.map_err(|status| refusal(&status))?).await?;
    Ok(Pace::Idle)
}

async fn names(visitor: &Visitor) -> Result<Names, Reject> {
    let read =
        |connection: &Connection| Ok((sites::profiles(connection)?, desk_catalog::items::categories(connection)?));
    let (mut sites, categories) = visitor.desk.readers.read(read).await?;
    sites.sort_by_cached_key(|site| visitor.locale.site(&site.node).to_lowercase());
    Ok(Names {
        locale: visitor.locale.clone(),
        time_zone: visitor.desk.config.pages.as_ref().map_or("UTC", |pages| &pages.time_zone).to_owned(),
        sites,
        categories: categories.into_iter().map(|one| (one.category_id, one.path)).collect(),
    })
}

/// The sentence of a rule in one of the coordinator's versions; `None`: the desk has not seen that version.
pub async fn rule_then(visitor: &Visitor, name: &str, version: u64) -> Result<Option<String>, Reject> {
    let sql = "SELECT * FROM routing_version WHERE version = ?1 ORDER BY number DESC LIMIT 1";
    let read = move |connection: &Connection| Ok(connection.optional(sql, params![version])?);
    let found: Option<Version> = visitor.desk.readers.read(read).await?;
    let names = names(visitor).await?;
    Ok(found
        .and_then(|Version { data, .. }| Some(names.rule(&data, data.rules.iter().find(|rule| rule.name == name)?))))
}

/// Tells a form whether its content has changed since it was shown.
pub fn fingerprint(message: &impl Message) -> String {
    let mut hasher = DefaultHasher::new();
    hasher.write(&message.encode_to_vec());
    format!("{:x}", hasher.finish())
}

/// The data that pages show and edit: the draft, or without one the data in force.
pub struct Draft {
    pub names: Names,
    pub data: NetworkData,
    pub in_force: NetworkData,
    pub version: u64,
    /// Changes that wait to be published.
    pub changes: Vec<Change>,
    /// While there are any, the draft stays on its old base.
    pub conflicts: Vec<Part>,
    /// Otherwise `data` is the data in force.
    pub may_edit: bool,
    base: NetworkData,
    revision: u64,
}

impl Draft {
    pub async fn load(visitor: &Visitor) -> Result<Self, Reject> {
        let (desk, client) = (&visitor.desk, visitor.client());
        // The draft is read first, so that its base is never newer than the data in force.
        let Stored { revision, base, data } = desk.readers.read(|connection| Ok(stored(connection)?)).await?;
        let answer =
            ask!(client, coordinator, NetworkDataServiceClient::get_network_data, GetNetworkDataRequest {}).await?;
        let (in_force, version) = note(desk, answer).await?;
        let names = names(visitor).await?;
        let may_edit = client.may(super::SET);
        let (merged, conflicts) = match base == data || !may_edit {
            true => (in_force.clone(), Vec::new()),
            false => merge([&base, &data, &in_force], &names.sites, &names.time_zone, &|_| false),
        };
        let (base, data) = if conflicts.is_empty() { (in_force.clone(), merged) } else { (base, data) };
        let changes = changes(&names, &base, &data);
        Ok(Self { names, data, in_force, version, changes, conflicts, may_edit, base, revision })
    }

    async fn write(
        &self,
        visitor: &Visitor,
        base: &NetworkData,
        data: NetworkData,
        action: &'static str,
    ) -> Result<(), Reject> {
        let told = changes(&self.names, &self.data, &data);
        let data = if changes(&self.names, base, &data).is_empty() { base.clone() } else { data };
        let (revision, base, by) = (self.revision, base.clone(), visitor.credentials.caller.principal().to_string());
        let work = move |connection: &Connection| {
            if stored(connection)?.revision != revision {
                let message = "somebody else has saved the draft at the same moment: try again";
                return Err(Reject::new(Reason::RevisionChanged, message).into());
            }
            store(connection, revision + 1, &base, &data)?;
            Ok(audit::record_values(connection, now_ms(), &by, action, "", &audited(&told))?)
        };
        visitor.desk.writer.run(work).await
    }

    /// Saves an edit of [`Self::data`].
    pub async fn save(&self, visitor: &Visitor, mut data: NetworkData) -> Result<(), Reject> {
        complete(&mut data, &self.names.sites, &self.names.time_zone);
        self.write(visitor, &self.base, data, "routing.draft_changed").await
    }

    /// Replaces the draft by one that begins with the data in force.
    pub async fn replace(&self, visitor: &Visitor, mut data: NetworkData) -> Result<(), Reject> {
        complete(&mut data, &self.names.sites, &self.names.time_zone);
        self.write(visitor, &self.in_force, data, "routing.draft_changed").await
    }

    pub async fn discard(&self, visitor: &Visitor) -> Result<(), Reject> {
        self.write(visitor, &self.in_force, self.in_force.clone(), "routing.draft_discarded").await
    }

    /// The draft with the changes from elsewhere, and each conflict decided.
    pub fn decided(&self, takes_theirs: &dyn Fn(usize) -> bool) -> NetworkData {
        merge([&self.base, &self.data, &self.in_force], &self.names.sites, &self.names.time_zone, takes_theirs).0
    }

    /// All reasons that the draft can't be published. The desk's own checks spare the mistakes that are in force already.
    pub async fn problems(&self, visitor: &Visitor) -> Result<Vec<Finding>, Reject> {
        let request =
            SetNetworkDataRequest { data: Some(self.data.clone()), validate_only: true, ..Default::default() };
        let client = visitor.client();
        let answer = ask!(client, coordinator, NetworkDataServiceClient::set_network_data, request).await?;
        let old = review::problems(&self.names, &self.in_force);
        let mut found = review::problems(&self.names, &self.data);
        found.retain(|problem| !old.contains(problem));
        for problem in answer.problems.iter().map(|problem| review::named(&self.names, &self.data, problem)) {
            if !found.contains(&problem) {
                found.push(problem);
            }
        }
        Ok(found)
    }

    /// Puts the draft in force, and returns its version.
    pub async fn publish(&self, visitor: &Visitor, request_id: String) -> Result<u64, Reject> {
        if !self.conflicts.is_empty() || !self.problems(visitor).await?.is_empty() {
            return Err(Reject::new(Reason::InvalidValue, "the draft has problems, which are listed below"));
        }
        let (client, data) = (visitor.client(), self.data.clone());
        let request = SetNetworkDataRequest {
            request_id,
            data: Some(data.clone()),
            expected_version: self.version,
            validate_only: false,
        };
        let version = ask!(client, coordinator, NetworkDataServiceClient::set_network_data, request).await?.version;
        let (by, name) = (visitor.credentials.caller.principal().to_string(), visitor.name().to_owned());
        let (revision, told) = (self.revision, audited(&self.changes));
        let work = move |connection: &Connection| {
            record(connection, version, &name, now_ms(), &data.encode_to_vec())?;
            // The background task may have been first, and below feature level 7 it learns no name.
            let sql = "UPDATE routing_version SET author = ?1 WHERE version = ?2 AND author = ''";
            connection.execute(sql, params![name, version])?;
            if stored(connection)?.revision == revision {
                store(connection, revision + 1, &data, &data)?;
            }
            Ok(audit::record_values(
                connection,
                now_ms(),
                &by,
                "routing.published",
                &format!("Version {version}"),
                &told,
            )?)
        };
        visitor.desk.writer.run(work).await?;
        Ok(version)
    }
}

fn audited(changes: &[Change]) -> Vec<FieldChange> {
    let field = |Change { what, before, after }| FieldChange { field: what, before, after };
    changes.iter().take(AUDITED).cloned().map(field).collect()
}

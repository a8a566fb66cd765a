//! Stores suppliers' names, and staff's findings until the office has decided: new barcodes, and deliveries without an order.
//!
//! Must not know: how either travels.

use prost::Message;
use rusqlite::params;
use stockmesh_proto::desk::v1::{FetchSuppliersResponse, ReportFindingResponse, SiteFinding};
use stockmesh_types::Reject;

use super::{SiteItems, or_nothing};
use crate::copies::side_file::messages;

pub(super) const TABLES: &str = "
CREATE TABLE IF NOT EXISTS supplier_list (id INTEGER PRIMARY KEY CHECK (id = 1), details BLOB NOT NULL) STRICT;
-- A settled finding keeps only its key, by which a repeated step is recognised.
CREATE TABLE IF NOT EXISTS finding (number INTEGER PRIMARY KEY, key TEXT NOT NULL UNIQUE, details BLOB) STRICT;
CREATE INDEX IF NOT EXISTS finding_open ON finding (number) WHERE details IS NOT NULL;
";

/// A finding, with the desk's last answer.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Finding {
    /// Document number of the step that made it.
    #[prost(string, tag = "1")]
    pub key: String,
    #[prost(message, required, tag = "2")]
    pub report: SiteFinding,
    #[prost(message, required, tag = "3")]
    pub answer: ReportFindingResponse,
}

/// A delivery note is remembered like a settled finding. People type its number in many ways.
fn note_key(supplier: &str, note: &str) -> String {
    let number: String = note.chars().filter(|letter| letter.is_alphanumeric()).collect();
    format!("note {supplier} {}", number.to_lowercase())
}

impl SiteItems {
    pub(crate) async fn suppliers(&self) -> FetchSuppliersResponse {
        let read = self
            .with(|connection| messages::<FetchSuppliersResponse>(connection, "SELECT details FROM supplier_list", []));
        or_nothing(read.await).pop().unwrap_or_default()
    }

    pub(crate) async fn set_suppliers(&self, list: FetchSuppliersResponse) -> Result<(), Reject> {
        let sql = "INSERT OR REPLACE INTO supplier_list (id, details) VALUES (1, ?1)";
        self.with(move |connection| connection.execute(sql, [list.encode_to_vec()]).map(drop))
            .await
            .map_err(Reject::from)
    }

    /// Findings that are not settled, oldest first.
    pub(crate) async fn findings(&self) -> Vec<Finding> {
        let sql = "SELECT details FROM finding WHERE details IS NOT NULL ORDER BY number";
        or_nothing(self.with(move |connection| messages(connection, sql, [])).await)
    }

    pub(crate) async fn knows_finding(&self, key: String) -> Result<bool, Reject> {
        let sql = "SELECT 1 FROM finding WHERE key = ?1";
        self.with(move |connection| connection.prepare_cached(sql)?.exists([key])).await.map_err(Reject::from)
    }

    pub(crate) async fn knows_note(&self, supplier: &str, note: &str) -> Result<bool, Reject> {
        self.knows_finding(note_key(supplier, note)).await
    }

    pub(crate) async fn add_note(&self, supplier: &str, note: &str) -> Result<(), Reject> {
        let (sql, key) = ("INSERT OR IGNORE INTO finding (key) VALUES (?1)", note_key(supplier, note));
        self.with(move |connection| connection.execute(sql, [key]).map(drop)).await.map_err(Reject::from)
    }

    /// Stores a finding, unless its key is known.
    pub(crate) async fn add_finding(&self, finding: Finding) -> Result<(), Reject> {
        let sql = "INSERT OR IGNORE INTO finding (key, details) VALUES (?1, ?2)";
        let add = self.with(move |connection| connection.execute(sql, params![finding.key, finding.encode_to_vec()]));
        add.await.map(drop).map_err(Reject::from)
    }

    /// Replaces an open finding; `None` settles it.
    pub(crate) async fn update_finding(&self, key: &str, finding: Option<&Finding>) -> Result<(), Reject> {
        let sql = "UPDATE finding SET details = ?2 WHERE key = ?1 AND details IS NOT NULL";
        let (key, details) = (key.to_owned(), finding.map(Message::encode_to_vec));
        self.with(move |connection| connection.execute(sql, params![key, details]).map(drop))
            .await
            .map_err(Reject::from)
    }
}

//! Accepted imports of products: their progress, and the work that is left until they end.

use desk_base::people;
use kit::store::{Connection, Stop, StoreError, audit, columns, params};
use prost::Message as _;
use ring::digest::{Context, SHA256};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use stockmesh_office_proto::v1::{FileImport, ProductImport, ProductImportStep, SubmitProductChangeRequest};
use stockmesh_proto::desk::v1::ChangePricesRequest;
use stockmesh_service::principal::Credentials;
use stockmesh_types::{Reason, Reject};

use super::buying::BuyingWork;
use crate::imports::history;

pub const MIGRATION: &str = "
CREATE TABLE product_import (
    import_id TEXT NOT NULL PRIMARY KEY,
    roles TEXT NOT NULL,               -- the importer's, when they accepted
    digest BLOB NOT NULL,              -- SHA-256 of the importer and the work
    step INTEGER NOT NULL,             -- stockmesh.office.v1.ProductImportStep
    body BLOB NOT NULL                 -- stockmesh.office.v1.ProductImport
) STRICT;
CREATE INDEX product_import_by_step ON product_import (step, import_id);

CREATE TABLE product_import_work (
    import_id TEXT NOT NULL,
    part TEXT NOT NULL,                -- categories, products, prices, stock or pictures
    content BLOB NOT NULL,
    PRIMARY KEY (import_id, part)
) STRICT;

-- Addresses that were fetched, so that a second import fetches none again.
CREATE TABLE import_picture (
    url TEXT NOT NULL PRIMARY KEY,
    picture_id TEXT NOT NULL
) STRICT;
";

/// Problems that an import lists. All are counted.
pub const MAX_PROBLEMS: usize = 1_000;

#[derive(Serialize, Deserialize)]
pub struct NewCategory {
    pub id: String,
    pub parent_id: String,
    pub name: String,
    /// Number of the categories above it.
    pub depth: usize,
}

#[derive(Serialize, Deserialize)]
pub struct StockRow {
    pub node: String,
    pub item: String,
    pub units: i64,
    pub value_minor: i64,
}

#[derive(Serialize, Deserialize)]
pub struct Picture {
    pub product_id: String,
    pub url: String,
    /// The variants whose own picture it is.
    pub items: Vec<String>,
}

/// Everything that an import will do. The requests have no ids yet.
#[derive(Default)]
pub struct Work {
    pub categories: Vec<NewCategory>,
    pub products: SubmitProductChangeRequest,
    pub prices: ChangePricesRequest,
    pub buying: BuyingWork,
    pub stock: Vec<StockRow>,
    /// A product's pictures are adjacent.
    pub pictures: Vec<Picture>,
}

/// The parts of some work, by name.
pub type Parts = [(&'static str, Vec<u8>); 6];

fn json(value: &impl Serialize) -> Result<Vec<u8>, Reject> {
    serde_json::to_vec(value).map_err(|error| Reject::new(Reason::InvalidValue, error.to_string()))
}

impl Work {
    pub fn encoded(self) -> Result<Parts, Reject> {
        Ok([
            ("categories", json(&self.categories)?),
            ("products", self.products.encode_to_vec()),
            ("prices", self.prices.encode_to_vec()),
            ("buying", self.buying.encode_to_vec()),
            ("stock", json(&self.stock)?),
            ("pictures", json(&self.pictures)?),
        ])
    }
}

pub fn part(connection: &Connection, import_id: &str, part: &str) -> Result<Vec<u8>, StoreError> {
    let sql = "SELECT content FROM product_import_work WHERE import_id = ?1 AND part = ?2";
    connection.one(sql, params![import_id, part])
}

pub fn list_part<T: DeserializeOwned>(connection: &Connection, id: &str, name: &str) -> Result<Vec<T>, StoreError> {
    serde_json::from_slice(&part(connection, id, name)?).map_err(|_| kit::store::damaged("an import can't be read"))
}

fn find(connection: &Connection, import_id: &str) -> Result<Option<ProductImport>, StoreError> {
    let sql = "SELECT body FROM product_import WHERE import_id = ?1";
    connection.optional_with(sql, params![import_id], |row| row.message("body"))
}

pub fn get(connection: &Connection, import_id: &str) -> Result<ProductImport, Stop> {
    let unknown = || Reject::new(Reason::UnknownDecision, "there is no such import of items").field("import_id");
    Ok(find(connection, import_id)?.ok_or_else(unknown)?)
}

/// The import that this request has made before.
pub fn repeated(connection: &Connection, import_id: &str, importer: &str) -> Result<Option<ProductImport>, Stop> {
    match find(connection, import_id)? {
        Some(known) if known.importer != importer => {
            Err(Reject::new(Reason::RequestIdReused, "another import has this id").field("request_id").into())
        }
        known => Ok(known),
    }
}

/// Stores an import, with its numbers of imported products and skipped rows. If the same one is under way, that one is returned instead.
pub fn accept(
    connection: &Connection,
    import: ProductImport,
    work: &Parts,
    (imported, skipped): (u64, u64),
    credentials: &Credentials,
) -> Result<ProductImport, Stop> {
    let import_id = &import.import_id;
    let mut digest = Context::new(&SHA256);
    digest.update(import.importer.as_bytes());
    work.iter().for_each(|(_, content)| digest.update(content));
    let digest = digest.finish().as_ref().to_vec();
    let sql = "SELECT body FROM product_import WHERE step < ?1 AND digest = ?2";
    let done = i32::from(ProductImportStep::Done);
    let same: Option<ProductImport> =
        connection.optional_with(sql, params![done, digest], |row| row.message("body"))?;
    if let Some(known) = repeated(connection, import_id, &import.importer)?.or(same) {
        return Ok(known);
    }
    let roles = people::words(credentials);
    connection.insert(
        "product_import",
        columns! { import_id, roles, digest, step: import.step, body: import.encode_to_vec() },
    )?;
    for (part, content) in work {
        connection.insert("product_import_work", columns! { import_id, part, content })?;
    }
    let entry = FileImport {
        import_id: import_id.clone(),
        kind: super::KIND.to_owned(),
        name: import.name.clone(),
        importer: import.importer.clone(),
        time_ms: import.time_ms,
        imported,
        skipped,
        ..FileImport::default()
    };
    history::put(connection, entry)?;
    audit::record(
        connection,
        credentials.caller.principal(),
        "file.imported",
        &format!("{} {import_id}", super::KIND),
    )?;
    Ok(import)
}

/// The imports at a step, the oldest first, each with its importer's roles at the time.
pub fn at_step(connection: &Connection, step: ProductImportStep) -> Result<Vec<(ProductImport, String)>, StoreError> {
    let sql = "SELECT body, roles FROM product_import WHERE step = ?1 ORDER BY import_id";
    connection.all_with(sql, params![i32::from(step)], |row| Ok((row.message("body")?, row.get("roles")?)))
}

/// Stores an import's progress. One that has ended needs its work no longer.
pub fn put(connection: &Connection, import: &ProductImport) -> Result<(), StoreError> {
    let import_id = &import.import_id;
    let row = columns! { import_id, step: import.step, body: import.encode_to_vec() };
    connection.update("product_import", &["import_id"], row)?;
    if import.step() >= ProductImportStep::Done {
        connection.execute("DELETE FROM product_import_work WHERE import_id = ?1", params![import_id])?;
        let is_finished = import.step() == ProductImportStep::Done;
        connection.update("file_import", &["import_id"], columns! { import_id, is_finished })?;
    }
    Ok(())
}

pub fn picture_at(connection: &Connection, url: &str) -> Result<Option<String>, StoreError> {
    connection.optional("SELECT picture_id FROM import_picture WHERE url = ?1", params![url])
}

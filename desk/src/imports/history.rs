//! The history of imports, and the methods of imports. Sales history keeps its own list, which is joined in.
//!
//! Must not know: the content of files.

use kit::grpc::{Context, Reply, cut_page, paging, refused, reply};
use kit::store::{Connection, StoreError, columns, from_row, params};
use stockmesh_office_proto::v1::import_service_server::ImportService;
use stockmesh_office_proto::v1::{
    FileImport, GetProductImportRequest, GetProductImportResponse, ImportProductsRequest, ImportProductsResponse,
    ListImportsRequest, ListImportsResponse, SalesImportState,
};
use stockmesh_types::{Reason, Reject};
use tonic::Request;

use super::products;

pub const MIGRATIONS: &[&str] = &[HISTORY, products::tables::MIGRATION, super::statements::MIGRATION];

const HISTORY: &str = "
CREATE TABLE file_import (
    import_id TEXT NOT NULL PRIMARY KEY,
    kind TEXT NOT NULL,
    name TEXT NOT NULL,
    importer TEXT NOT NULL,            -- kind/id
    time_ms INTEGER NOT NULL,
    imported INTEGER NOT NULL,
    skipped INTEGER NOT NULL,
    is_finished INTEGER NOT NULL
) STRICT;
CREATE INDEX file_import_by_time ON file_import (time_ms, import_id);
";

/// Kind of the page tokens.
const TOKEN: &str = "imports";

from_row! { FileImport { import_id, kind, name, importer, time_ms, imported, skipped, is_finished, is_removed } }

pub fn put(connection: &Connection, import: FileImport) -> Result<(), StoreError> {
    let FileImport { import_id, kind, name, importer, time_ms, imported, skipped, is_finished, is_removed: _ } = import;
    let row = columns! { import_id, kind, name, importer, time_ms, imported, skipped, is_finished };
    connection.upsert("file_import", &["import_id"], row)
}

/// The latest imports before a time and id.
pub fn list(
    connection: &Connection,
    before: Option<(i64, String)>,
    size: usize,
) -> Result<Vec<FileImport>, StoreError> {
    let sql = "SELECT * FROM (\
               SELECT import_id, kind, name, importer, time_ms, imported, skipped, is_finished, 0 AS is_removed FROM file_import \
               UNION ALL SELECT import_id, 'sales', name, importer, time_ms, taken_rows, 0, \
               CASE WHEN state = ?1 THEN 0 ELSE 1 END, CASE WHEN state = ?1 OR state = ?2 THEN 0 ELSE 1 END FROM sales_import\
               ) AS imports WHERE (time_ms, import_id) < (?3, ?4) ORDER BY time_ms DESC, import_id DESC LIMIT ?5";
    let (loading, booked) = (i32::from(SalesImportState::Loading), i32::from(SalesImportState::Booked));
    let (time_ms, import_id) = before.unwrap_or((i64::MAX, String::new()));
    connection.all(sql, params![loading, booked, time_ms, import_id, size])
}

pub struct Handlers(pub Context);

impl ImportService for Handlers {
    async fn import_products(&self, request: Request<ImportProductsRequest>) -> Reply<ImportProductsResponse> {
        let client = self.0.client(&request)?;
        reply(products::call(client, request.into_inner()).await.map_err(refused)?)
    }

    async fn get_product_import(&self, request: Request<GetProductImportRequest>) -> Reply<GetProductImportResponse> {
        let import_id = request.into_inner().import_id;
        let found = self.0.read(move |connection, _| products::tables::get(connection, &import_id)).await?;
        reply(GetProductImportResponse { product_import: Some(found) })
    }

    async fn list_imports(&self, request: Request<ListImportsRequest>) -> Reply<ListImportsResponse> {
        let ListImportsRequest { page_size, page_token } = request.into_inner();
        let (size, before) = paging::<String>(TOKEN, page_size, &page_token)?;
        let position =
            |key: String| key.split_once('.').and_then(|(time, id)| Some((time.parse::<i64>().ok()?, id.to_owned())));
        let invalid = || refused(Reject::new(Reason::InvalidValue, "the page token is damaged").field("page_token"));
        let before = before.map(|key| position(key).ok_or_else(invalid)).transpose()?;
        let mut imports = self.0.read(move |connection, _| Ok(list(connection, before, size + 1)?)).await?;
        let next_page_token =
            cut_page(TOKEN, &mut imports, size, |last| format!("{}.{}", last.time_ms, last.import_id));
        reply(ListImportsResponse { imports, next_page_token })
    }
}

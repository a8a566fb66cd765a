//! gRPC methods for sales and their imports.

use std::sync::Arc;

use kit::grpc::{Context, Reply, cut_page, paging, refused, reply};
use kit::web::upload;
use stockmesh_desk_core::sales::history;
use stockmesh_office_proto::v1::sales_service_server::SalesService;
use stockmesh_office_proto::v1::{
    ImportSalesRequest, ImportSalesResponse, ListSalesImportsRequest, ListSalesImportsResponse, ListSalesRequest,
    ListSalesResponse, RemoveSalesImportRequest, RemoveSalesImportResponse,
};
use stockmesh_types::{Reason, Reject, RequestId};
use tonic::Request;

use super::imports::{self, Booking};
use super::report::{self, Query};

/// Kind of the page tokens.
const IMPORTS: &str = "sales-imports";

pub struct Handlers(pub Context);

impl SalesService for Handlers {
    async fn list_sales(&self, request: Request<ListSalesRequest>) -> Reply<ListSalesResponse> {
        let credentials = self.0.credentials(&request)?;
        let query = Query::new(&credentials, request.get_ref()).map_err(refused)?;
        reply(report::list(&self.0, query).await.map_err(refused)?)
    }

    async fn import_sales(&self, request: Request<ImportSalesRequest>) -> Reply<ImportSalesResponse> {
        let (client, importer) = (self.0.client(&request)?, self.0.by(&request)?);
        let ImportSalesRequest { request_id, name, file, options, check_only, skip_bad_rows } = request.into_inner();
        let request_id = (!check_only).then(|| RequestId::new(&request_id)).transpose();
        let request_id = request_id.map_err(|reject| refused(reject.field("request_id")))?;
        let settings = imports::settings(&client, options.unwrap_or_default()).await.map_err(refused)?;
        let of_file = |message: String| refused(Reject::new(Reason::InvalidValue, message).field("file"));
        let parsed =
            upload::parse_up_to(super::MAX_FILE_ROWS, file, move |opened| history::read(opened, &settings)).await;
        let history = Arc::new(parsed.map_err(|faults| of_file(faults.to_string()))?);
        if let Some(first) = history.faults.first().filter(|_| !check_only && !skip_bad_rows) {
            let count = history.bad_rows;
            return Err(of_file(format!(
                "rows can't be read ({count}): correct them, or skip them. The first: {first}"
            )));
        }
        let previewed = Arc::clone(&history);
        let preview = self.0.read(move |connection, _| imports::preview(connection, &previewed)).await?;
        let booked = match request_id {
            Some(request_id) => {
                imports::book(&self.0, Booking { request_id, name, importer, history }).await.map_err(refused)?
            }
            None => None,
        };
        reply(ImportSalesResponse { preview: Some(preview), booked })
    }

    async fn list_sales_imports(&self, request: Request<ListSalesImportsRequest>) -> Reply<ListSalesImportsResponse> {
        let ListSalesImportsRequest { page_size: size, page_token } = request.into_inner();
        let (size, before) = paging::<i64>(IMPORTS, size, &page_token)?;
        let before = before.unwrap_or(i64::MAX);
        let mut found = self.0.read(move |connection, _| Ok(imports::list(connection, before, size + 1)?)).await?;
        let next_page_token = cut_page(IMPORTS, &mut found, size, |(number, _)| *number);
        let imports = found.into_iter().map(|(_, import)| import).collect();
        reply(ListSalesImportsResponse { imports, next_page_token })
    }

    async fn remove_sales_import(
        &self,
        request: Request<RemoveSalesImportRequest>,
    ) -> Reply<RemoveSalesImportResponse> {
        let by = self.0.by(&request)?;
        let import_id = request.into_inner().import_id;
        let removed = self.0.write(move |connection, _| imports::remove(connection, &import_id, &by)).await?;
        reply(RemoveSalesImportResponse { removed: Some(removed) })
    }
}

//! Imports one spreadsheet of products with their variants, prices, opening stock and pictures.
//!
//! ```text
//!   file ──▶ plan: edits, reviewed by the item master ──▶ preview
//!                 └── accepted ──▶ tables ──▶ run: categories, products ──▶ buying, prices ──▶ stock ──▶ pictures
//! ```
//!
//! Each step calls the owner of its data with the importer's present roles, under ids that were stored first, so it can be repeated after a crash.
//! Must not know: the layouts of spreadsheets, which `stockmesh_sheets::products` reads.

mod buying;
mod edits;
pub mod pages;
mod pictures;
mod plan;
pub mod run;
mod stock;
pub mod tables;
mod taxes;
#[cfg(test)]
mod tests;
mod texts;

use std::sync::Arc;

use kit::web::service_client::ServiceClient;
use stockmesh_office_proto::v1::{
    ImportProductsRequest, ImportProductsResponse, ProductImport, ProductImportColumn, ProductImportOptions,
    ProductImportPreview, ProductImportStep,
};
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_sheets::products::{Role, Site};
use stockmesh_types::{Reason, Reject, RequestId};
use tokio::runtime::Handle;

pub use self::pictures::Settings;
use super::job::{Job, TURNS};
use super::kinds::{DEFAULT_SITE, NO_COST, OTHER_COLUMNS, REASON, REPLACE_SKUS, TAX_INCLUDED, WEIGHT};
use super::outcome::{Outcome, State};

/// Code of the kind, in addresses and in the history.
pub const KIND: &str = "products";
/// Anyone who may call this method may import.
pub const IMPORT: &str = "stockmesh.office.v1.ImportService/ImportProducts";
/// Anyone who may call this method may see an import's progress.
pub const SHOW: &str = "stockmesh.office.v1.ImportService/GetProductImport";
/// Prices of one change, which is one transaction of the writer.
const PRICES_AT_ONCE: usize = 10_000;
const MAX_NAME: usize = 100;
/// Size of the skipped rows that still fit into an answer.
const MAX_SKIPPED_BYTES: usize = 2 << 20;

fn sites(client: &ServiceClient) -> Vec<Site> {
    let open = client.desk.sites.all().into_iter().filter(|site| !site.is_retired);
    open.map(|site| Site { id: site.id, name: site.name }).collect()
}

/// The roles that a column can be given, each with its label.
pub fn roles(client: &ServiceClient) -> Vec<(String, String)> {
    let all = Role::all(&sites(client)).into_iter().filter(|(role, _)| *role != Role::Ignored);
    all.map(|(role, label)| (role.to_string(), label)).collect()
}

/// Previews a file into `outcome`, and accepts it unless it is only validated. Reading is slow, so this belongs on a blocking thread.
async fn import(
    client: &ServiceClient,
    request: ImportProductsRequest,
    may_ignore_columns: bool,
    outcome: &mut Outcome,
) -> Result<Option<ProductImport>, Reject> {
    let ImportProductsRequest { request_id, name, content, options, validate_only } = request;
    let (preview, work) = plan::plan(client, content, &options.unwrap_or_default(), outcome).await?;
    let import = ProductImport {
        import_id: request_id,
        name: name.chars().filter(|letter| !letter.is_control()).take(MAX_NAME).collect(),
        importer: client.credentials().caller.principal().to_string(),
        time_ms: now_ms(),
        step: ProductImportStep::Products.into(),
        product_change_id: if work.products.products.is_empty() { String::new() } else { new_request_id() },
        price_change_ids: work.prices.prices.chunks(PRICES_AT_ONCE).map(|_| new_request_id()).collect(),
        picture_change_id: if work.pictures.is_empty() { String::new() } else { new_request_id() },
        products: work.products.products.len() as u64,
        prices: preview.prices,
        stock_rows: work.stock.len() as u64,
        pictures: preview.pictures,
        supplier_items: preview.supplier_items,
        minimums: preview.minimums,
        currency_code: preview.currency_code.clone(),
        ..ProductImport::default()
    };
    outcome.products = Some(preview);
    if validate_only {
        return Ok(None);
    }
    if let Some(questions) = outcome.questions().filter(|_| !may_ignore_columns) {
        return Err(Reject::new(Reason::InvalidValue, questions).field("options.columns"));
    }
    let counts = (outcome.count(State::New), outcome.count(State::Skipped));
    let (work, credentials) = (work.encoded()?, client.credentials().clone());
    let accepted =
        client.desk.writer.run(move |connection| tables::accept(connection, import, &work, counts, &credentials));
    Ok(Some(accepted.await?))
}

/// The page's run over a file.
pub async fn read(job: &Job<'_>, outcome: &mut Outcome) -> Result<(), Reject> {
    let column = |(role, position): &(String, String)| {
        Some(ProductImportColumn { position: position.parse().ok()?, role: role.clone(), ..Default::default() })
    };
    let options = ProductImportOptions {
        currency_code: job.currency()?.code().to_owned(),
        node: job.get(&DEFAULT_SITE).to_owned(),
        prices_exclude_tax: !job.is_ticked(&TAX_INCLUDED),
        weight_grams: job.get(&WEIGHT).parse().unwrap_or(0),
        make_skus: job.is_ticked(&REPLACE_SKUS),
        keep_other_columns: job.is_ticked(&OTHER_COLUMNS),
        stock_without_cost: job.is_ticked(&NO_COST),
        columns: job.draft.plan.mapping.iter().flatten().filter_map(column).collect(),
        reason: job.get(&REASON).to_owned(),
    };
    let request = ImportProductsRequest {
        request_id: new_request_id(),
        name: job.draft.name.clone(),
        content: job.draft.file.to_vec(),
        options: Some(options),
        validate_only: !job.is_booking(),
    };
    if let Some(import) = import(&job.visitor.client(), request, job.may_ignore_columns(), outcome).await? {
        outcome.import_id = import.import_id;
    }
    Ok(())
}

/// The method `ImportProducts`.
pub async fn call(client: ServiceClient, request: ImportProductsRequest) -> Result<ImportProductsResponse, Reject> {
    let desk = Arc::clone(&client.desk);
    if !request.validate_only {
        RequestId::new(&request.request_id).map_err(|reject| reject.field("request_id"))?;
        let (id, by) = (request.request_id.clone(), client.credentials().caller.principal().to_string());
        if let Some(known) = desk.readers.read(move |connection| tables::repeated(connection, &id, &by)).await? {
            return Ok(ImportProductsResponse { preview: None, product_import: Some(known) });
        }
    }
    let turn = TURNS.acquire().await;
    let running = tokio::task::spawn_blocking(move || -> Result<ImportProductsResponse, Reject> {
        let (_turn, mut outcome) = (turn, Outcome::default());
        let product_import = Handle::current().block_on(import(&client, request, false, &mut outcome))?;
        let skipped_rows = outcome.count(State::Skipped);
        let Outcome { products, notes, skipped_file, .. } = outcome;
        let skipped_csv = if skipped_file.len() <= MAX_SKIPPED_BYTES { skipped_file } else { String::new() };
        let preview = products.map(|preview| ProductImportPreview { notes, skipped_rows, skipped_csv, ..preview });
        Ok(ImportProductsResponse { preview, product_import })
    });
    running.await.map_err(|_| Reject::new(Reason::ShuttingDown, super::texts::BROKE_OFF))?
}

//! Fetches the pictures that a sheet gives as addresses, and adds them to their products. Files come from anybody, so only public hosts are asked.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::http::{Request, header};
use desk_catalog::items;
use futures::future::join_all;
use kit::Desk;
use kit::http::{Client, FetchError, Proxy, Reach};
use kit::store::{Connection, StoreError, columns};
use serde::Deserialize;
use stockmesh_desk_core::items::Product;
use stockmesh_office_proto::v1::{FieldEdit, ProductEdit, SubmitProductChangeRequest};
use stockmesh_service::access::judge;
use stockmesh_sheets::products as sheet;
use stockmesh_types::{Reason, Reject};

use super::run::Run;
use super::tables::{self, Picture};
use super::texts as say;

/// Pictures of one product, as the item master allows.
const MAX_PICTURES: usize = 20;
const MAX_URL: usize = 2_000;
const MAX_REDIRECTS: usize = 3;
const TOGETHER: usize = 4;
const TIMEOUT: Duration = Duration::from_secs(20);
/// Time after which progress is stored, and other imports have their turn.
const TURN: Duration = Duration::from_secs(5);

/// The table `[imports]` of the settings file. All of it concerns the addresses of pictures.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Settings {
    /// Hosts that may have private addresses, and speak HTTP.
    private_hosts: BTreeSet<String>,
    /// Accepted CAs (PEM). None: the CAs that this machine trusts.
    ca: Option<PathBuf>,
    proxy: Option<Proxy>,
}

/// The sheet's pictures that a product or its variants lack.
pub fn missing(connection: &Connection, product: &sheet::Product, known: &Product) -> Result<Vec<Picture>, StoreError> {
    let mut missing = Vec::new();
    for url in product.pictures.iter().filter(|url| url.len() <= MAX_URL).take(MAX_PICTURES) {
        let own = product.variants.iter().filter(|variant| variant.picture.as_ref() == Some(url));
        let items: Vec<String> = own.map(|variant| variant.sku.clone()).collect();
        let is_there = tables::picture_at(connection, url)?.is_some_and(|id| {
            let has_it = |item: &String| known.variant(item).is_some_and(|variant| variant.values.get("picture") == id);
            known.values.get("pictures").lines().any(|old| old == id) && items.iter().all(has_it)
        });
        if !is_there {
            missing.push(Picture { product_id: known.id.clone(), url: url.clone(), items });
        }
    }
    Ok(missing)
}

/// The file at an address, or why there is none. The client checks the target of each redirect again.
async fn download(client: &Client, url: &str) -> Result<Vec<u8>, String> {
    let mut url = url.replace(' ', "%20");
    for _ in 0..=MAX_REDIRECTS {
        let request = Request::get(url.as_str()).body(Vec::new()).map_err(|_| say::NO_ADDRESS.to_owned())?;
        let response = client.send(request).await.map_err(|error| match error {
            FetchError::OutOfReach(_) | FetchError::Private(_) => say::NOT_PUBLIC.to_owned(),
            other => other.to_string(),
        })?;
        match response.headers.get(header::LOCATION).and_then(|target| target.to_str().ok()) {
            Some(target) if response.status.is_redirection() => target.clone_into(&mut url),
            _ if response.status.is_success() => return Ok(response.body),
            _ => return Err(say::answered(response.status.as_u16())),
        }
    }
    Err(say::REDIRECTS.to_owned())
}

/// Stores the picture at an address, unless it was fetched before. `INVALID_VALUE` says why it can't be had.
async fn fetch(desk: &Desk, client: &Client, url: &str) -> Result<(), Reject> {
    let (asked, url) = (url.to_owned(), url.to_owned());
    if desk.readers.read(move |connection| Ok(tables::picture_at(connection, &asked)?)).await?.is_some() {
        return Ok(());
    }
    let content = download(client, &url).await.map_err(|why| Reject::new(Reason::InvalidValue, why))?;
    let store = desk.writer.run(move |connection| {
        let picture_id = items::add_picture(connection, &content)?;
        Ok(connection.upsert("import_picture", &["url"], columns! { url, picture_id })?)
    });
    store.await
}

/// Adds the fetched pictures after those that the products have.
fn edits(connection: &Connection, pictures: &[Picture]) -> Result<Vec<ProductEdit>, StoreError> {
    let mut all = Vec::new();
    for own in pictures.chunk_by(|one, next| one.product_id == next.product_id) {
        let Some(product) = items::product(connection, &own[0].product_id)? else { continue };
        let mut ids: Vec<String> = product.values.get("pictures").lines().map(str::to_owned).collect();
        let mut edits = Vec::new();
        for Picture { url, items, .. } in own {
            let Some(id) = tables::picture_at(connection, url)? else { continue };
            for item in items.iter().filter(|item| product.variant(item).is_some()) {
                edits.push(FieldEdit { item: item.clone(), field: "picture".to_owned(), value: id.clone() });
            }
            if !ids.contains(&id) && ids.len() < MAX_PICTURES {
                ids.push(id);
            }
        }
        edits.push(FieldEdit { item: String::new(), field: "pictures".to_owned(), value: ids.join("\n") });
        all.push(ProductEdit { product_id: product.id, base_version: None, edits });
    }
    Ok(all)
}

/// The step.
pub async fn add(run: &mut Run) -> Result<bool, Reject> {
    let (desk, change_id) = (Arc::clone(&run.client.desk), run.import.picture_change_id.clone());
    if change_id.is_empty() {
        return Ok(true);
    }
    if let Some((number, change)) = run.change(&change_id).await? {
        return run.follow(number, &change).await;
    }
    judge(items::SUBMIT, run.client.credentials())?;
    let pictures = run.read(|connection, id| tables::list_part::<Picture>(connection, id, "pictures")).await?;
    let Settings { private_hosts, ca, proxy } = desk.config.get::<Settings>().clone();
    let client = Client::new(Reach::Public(private_hosts), ca.as_deref(), proxy);
    let client = client.with_timeout(TIMEOUT).with_max_bytes(items::MAX_PICTURE_BYTES);
    let (started, tried) = (Instant::now(), usize::try_from(run.import.pictures_tried).unwrap_or(usize::MAX));
    for some in pictures.get(tried..).unwrap_or_default().chunks(TOGETHER) {
        if started.elapsed() >= TURN {
            return Ok(false);
        }
        let mut fetching = Vec::new();
        for picture in some {
            fetching.push(fetch(&desk, &client, &picture.url));
        }
        let results = join_all(fetching).await;
        for (picture, result) in some.iter().zip(results) {
            match result {
                Ok(()) => run.import.pictures_done += 1,
                Err(reject) if reject.reason == Reason::InvalidValue => {
                    run.problem(say::picture_failed(&picture.product_id, &picture.url, &reject.message));
                }
                Err(reject) => return Err(reject),
            }
            run.import.pictures_tried += 1;
        }
    }
    let products = run.read(move |connection, _| edits(connection, &pictures)).await?;
    if run.import.pictures_done == 0 || products.is_empty() {
        return Ok(true);
    }
    let request =
        SubmitProductChangeRequest { reason: say::PICTURES_REASON.to_owned(), products, ..Default::default() };
    run.submit(&change_id, request).await?;
    Ok(false)
}

//! Follows finance's bills and the products' attributes, and makes an unapproved supplier of each name that has no record.

use std::sync::Arc;
use std::time::Duration;

use desk_catalog::items;
use kit::Desk;
use kit::jobs::{Cause, Pace, Task};
use kit::store::{Connection, StoreError, params};
use kit::web::service_client::refusal;
use stockmesh_desk_core::items::Product;
use stockmesh_office_proto::v1::{SupplierItem, SupplierState};
use stockmesh_proto::finance::v1::payable_service_client::PayableServiceClient;
use stockmesh_proto::finance::v1::{ListInvoicesRequest, ListInvoicesResponse};
use stockmesh_types::Reject;

use super::{adopt, get, offers, resolve};

const INTERVAL: Duration = Duration::from_secs(15);
/// Small, because the last page is read again at each interval.
const PAGE_SIZE: i32 = 50;
const MAX_ANSWER_BYTES: usize = 64 << 20;
const PRODUCTS_AT_ONCE: usize = 100;
/// Longest reference that the coordinator and finance take.
const MAX_REFERENCE: usize = 64;

pub fn tasks(desk: &Arc<Desk>) -> Vec<Task> {
    vec![
        Task::periodic("suppliers of bills", INTERVAL, Arc::clone(desk), |desk| Box::pin(follow_bills(desk))),
        Task::periodic("suppliers of products", INTERVAL, Arc::clone(desk), |desk| Box::pin(follow_products(desk))),
    ]
}

/// Reads a page of bills in the desk's own name.
pub async fn read_bills(desk: &Desk, request: &ListInvoicesRequest) -> Result<ListInvoicesResponse, Reject> {
    let read = |channel| async move {
        let mut client = PayableServiceClient::new(channel).max_decoding_message_size(MAX_ANSWER_BYTES);
        client.list_invoices(request.clone()).await
    };
    desk.finance.call(read).await.map_err(|status| refusal(&status))
}

async fn follow_bills(desk: &Desk) -> Result<Pace, Cause> {
    let sql = "SELECT bills_page_token FROM supplier_progress";
    let page_token: String = desk.readers.read(|connection| Ok(connection.one(sql, params![])?)).await?;
    let request = ListInvoicesRequest { page_size: PAGE_SIZE, page_token, ..ListInvoicesRequest::default() };
    let ListInvoicesResponse { invoices, next_page_token } = read_bills(desk, &request).await?;
    let has_more = !next_page_token.is_empty();
    let store = move |connection: &Connection| {
        for bill in invoices.iter().filter_map(|bill| bill.invoice.as_ref()) {
            adopt(connection, &bill.supplier)?;
        }
        // A page is empty after finance was restored to an earlier state: its empty token begins again.
        if has_more || invoices.is_empty() {
            let sql = "UPDATE supplier_progress SET bills_page_token = ?1 WHERE bills_page_token <> ?1";
            connection.execute(sql, params![next_page_token])?;
        }
        Ok(())
    };
    desk.writer.run(store).await?;
    Ok(Pace::now_or_idle(has_more))
}

async fn follow_products(desk: &Desk) -> Result<Pace, Cause> {
    let read = |connection: &Connection| {
        let after = connection.one("SELECT last_product FROM supplier_progress", params![])?;
        Ok(items::changed_since(connection, after, PRODUCTS_AT_ONCE)?)
    };
    let products = desk.readers.read(read).await?;
    let Some(&(last, _)) = products.last() else { return Ok(Pace::Idle) };
    let has_more = products.len() == PRODUCTS_AT_ONCE;
    let store = move |connection: &Connection| {
        products.iter().try_for_each(|(_, product)| adopt_attribute(connection, product))?;
        Ok(connection.execute("UPDATE supplier_progress SET last_product = ?1", params![last])?)
    };
    desk.writer.run(store).await?;
    Ok(Pace::now_or_idle(has_more))
}

/// An unapproved supplier also gets the product's items. Those of an approved one are its buyer's choice.
fn adopt_attribute(connection: &Connection, product: &Product) -> Result<(), StoreError> {
    let names_supplier = |(attribute, name): &(&str, &str)| {
        matches!(attribute.to_lowercase().as_str(), "supplier" | "vendor") && (1..=MAX_REFERENCE).contains(&name.len())
    };
    let Some((_, name)) = product.values.with_prefix("attribute.").into_iter().find(names_supplier) else {
        return Ok(());
    };
    let supplier = match resolve(connection, name)? {
        None => get(connection, &adopt(connection, name)?)?,
        known => known,
    };
    let Some(supplier) = supplier.filter(|one| one.state() == SupplierState::Unapproved) else { return Ok(()) };
    let (supplier_id, currency_code) = (supplier.supplier_id, supplier.currency_code);
    let blank = SupplierItem { supplier_id, currency_code, pack_units: 1, ..SupplierItem::default() };
    for variant in product.variants.iter().filter(|variant| !variant.is_bundle()) {
        if offers::offer(connection, &blank.supplier_id, &variant.item)?.is_none() {
            offers::put(connection, &SupplierItem { item: variant.item.clone(), ..blank.clone() })?;
        }
    }
    Ok(())
}

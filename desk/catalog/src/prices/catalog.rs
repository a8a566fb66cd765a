//! Finds items in a price change that the catalog lacks. A mistyped item number would get a price that nobody sees.

use std::collections::BTreeSet;

use futures::future::join_all;
use kit::Desk;
use kit::store::{Connection, params};
use stockmesh_proto::coordinator::v1::catalog_service_client::CatalogServiceClient;
use stockmesh_proto::coordinator::v1::item_service_client::ItemServiceClient;
use stockmesh_proto::coordinator::v1::{GetItemRequest, ListItemsRequest};
use stockmesh_service::MAX_MESSAGE_BYTES;
use stockmesh_service::principal::Credentials;
use stockmesh_service::status::{explain, known_reason, reject_of};
use stockmesh_types::{Reason, Reject};
use tonic::Status;

/// Maximum items looked up one by one. For more, the whole catalog is read.
const ONE_BY_ONE: usize = 200;
/// Concurrent requests.
const TOGETHER: usize = 16;
/// Items on a page of the catalog.
const PAGE: i32 = 1_000;

fn no_answer(status: &Status) -> Reject {
    reject_of(status).unwrap_or_else(|| Reject::new(Reason::NoAnswer, explain(status)))
}

async fn is_unknown(desk: &Desk, credentials: &Credentials, item: &str) -> Result<bool, Reject> {
    let message = GetItemRequest { item: item.to_owned() };
    let ask = |channel, request| async move { ItemServiceClient::new(channel).get_item(request).await };
    match desk.call_as(credentials, &desk.coordinator, message, ask).await {
        Ok(_) => Ok(false),
        Err(status) if known_reason(&status) == Some(Reason::UnknownItem) => Ok(true),
        Err(status) => Err(no_answer(&status)),
    }
}

/// SKUs that are neither in the catalog, nor drafts or bundles.
///
/// # Errors
/// [`Reason::NoAnswer`]: the coordinator can't tell now.
pub async fn unknown(
    desk: &Desk,
    credentials: &Credentials,
    items: BTreeSet<&str>,
) -> Result<BTreeSet<String>, Reject> {
    let mut left: BTreeSet<String> = items.into_iter().map(str::to_owned).collect();
    let wanted = left.clone();
    let read = move |connection: &Connection| {
        let (sql, mut local) = ("SELECT 1 FROM catalog_item WHERE item = ?1 AND status = 'local'", Vec::new());
        for item in wanted {
            if connection.exists(sql, params![item])? {
                local.push(item);
            }
        }
        Ok(local)
    };
    for item in desk.readers.read(read).await? {
        left.remove(&item);
    }
    if left.len() > ONE_BY_ONE {
        // Otherwise each part of a long import would read the whole catalog.
        let asked = left.clone();
        let known = desk.readers.read(move |connection| Ok(crate::items::catalog::names(connection, asked)?)).await?;
        left.retain(|item| !known.contains_key(item));
    }
    if left.len() <= ONE_BY_ONE {
        let all: Vec<String> = std::mem::take(&mut left).into_iter().collect();
        for some in all.chunks(TOGETHER) {
            let answers = join_all(some.iter().map(|item| is_unknown(desk, credentials, item))).await;
            for (item, answer) in some.iter().zip(answers) {
                if answer? {
                    left.insert(item.clone());
                }
            }
        }
        return Ok(left);
    }
    let mut page_token = String::new();
    while !left.is_empty() {
        let message = ListItemsRequest { page_size: PAGE, page_token, ..ListItemsRequest::default() };
        let ask = |channel, request| async move {
            let mut client = CatalogServiceClient::new(channel).max_decoding_message_size(MAX_MESSAGE_BYTES);
            client.list_items(request).await
        };
        let page =
            desk.call_as(credentials, &desk.coordinator, message, ask).await.map_err(|status| no_answer(&status))?;
        page.items.iter().for_each(|item| _ = left.remove(&item.item));
        page_token = page.next_page_token;
        if page_token.is_empty() {
            break;
        }
    }
    Ok(left)
}

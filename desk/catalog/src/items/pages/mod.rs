//! Pages of the item master: products with their stock, sales and prices, the forms that change them, and labels.
//!
//! Every form ends in a change of the capability `items`, which checks it and asks for approvals. Must not know: those rules.

mod barcode;
mod bulk;
mod categories;
mod changes;
mod components;
mod figures;
mod form;
mod group;
mod item;
mod labels;
mod list;
mod rename;
mod review;

use std::sync::Arc;

use axum::Router;
use axum::response::IntoResponse as _;
use axum::routing::get;
use kit::store::Connection;
use kit::web::page::Destination;
use kit::web::request::{Visitor, address};
use kit::web::{Counting, Hit, Icon, MAX_HITS, Reply, Search};
use kit::{Capability, Desk};
use stockmesh_desk_core::items::Status;
use stockmesh_types::{Reason, Reject};

use crate::items;

const PICTURE: &str = "/items/picture";
/// Matches of the search at the top among which drafts are looked for.
const SEARCHED: usize = 50;

/// Slot on an item's page: where its variants are bought.
pub struct ItemSupplySlot {
    pub skus: Vec<String>,
}

/// Slot on an item's page: where it is sold.
pub struct ItemChannelsSlot {
    pub product_id: String,
}

pub struct ItemPages;

impl Capability for ItemPages {
    fn name(&self) -> &'static str {
        "item_pages"
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        Router::new()
            .route(list::ADDRESS, get(list::show))
            .route(item::ADDRESS, get(item::show))
            .route(form::NEW, get(form::show).post(form::submit))
            .route(form::EDIT, get(form::show).post(form::submit))
            .route(bulk::ADDRESS, get(bulk::show).post(bulk::submit))
            .route(group::ADDRESS, get(group::show).post(group::submit))
            .route(rename::ADDRESS, get(rename::show).post(rename::submit))
            .route(barcode::ADDRESS, get(barcode::show).post(barcode::submit))
            .route(changes::LIST_ADDRESS, get(changes::list))
            .route(changes::ADDRESS, get(changes::show).post(changes::decide))
            .route(categories::LIST_ADDRESS, get(categories::list))
            .route(categories::ADDRESS, get(categories::show).post(categories::submit))
            .route(labels::ADDRESS, get(labels::show))
            .route(PICTURE, get(picture))
            .with_state(Arc::clone(desk))
    }

    fn destinations(&self) -> &'static [Destination] {
        &[Destination {
            path: list::ADDRESS,
            title: "Items",
            icon: Icon::ITEMS,
            group: "Catalogue",
            method: items::SHOW,
            rank: 39,
        }]
    }

    fn waiting<'a>(&self, visitor: &'a Visitor, path: &str) -> Option<Counting<'a>> {
        let is_counted = path == list::ADDRESS && visitor.client().may(items::DECIDE);
        is_counted.then(|| Box::pin(changes::to_approve(visitor)) as Counting<'a>)
    }

    /// Finds drafts. The catalogue finds published items.
    fn search<'a>(&self, visitor: &'a Visitor, text: &'a str) -> Option<Search<'a>> {
        let all = address(list::ADDRESS, &[("view", "draft"), ("q", text)]);
        let hits = Box::pin(drafts(&visitor.desk, text.to_owned()));
        visitor.client().may(items::SUBMIT).then(|| Search { group: "Draft items", all, hits })
    }
}

async fn drafts(desk: &Desk, text: String) -> Result<Vec<Hit>, Reject> {
    let read = move |connection: &Connection| {
        let mut hits = Vec::new();
        for (key, _) in items::PRODUCT_INDEX.find(connection, &text, SEARCHED)? {
            let found = items::product(connection, &key)?.filter(|product| !product.is_published());
            if let Some(product) = found {
                let (title, note) =
                    (components::title(&product).to_owned(), components::status(Status::Draft).1.to_owned());
                hits.push(Hit { title, note, href: item::link(&key), key });
            }
        }
        hits.truncate(MAX_HITS + 1);
        Ok(hits)
    };
    desk.readers.read(read).await
}

/// A picture, or with `size=small` its thumbnail. Ids name the content, so browsers may keep it for good.
async fn picture(visitor: Visitor) -> Reply {
    const FOR_GOOD: &str = "private, max-age=31536000, immutable";
    visitor.may(items::SHOW)?;
    let (id, is_small) = (visitor.query.get("id").to_owned(), visitor.query.get("size") == "small");
    let read = move |connection: &Connection| {
        if is_small && let Some(content) = items::thumbnail(connection, &id)? {
            return Ok(("image/jpeg".to_owned(), FOR_GOOD, content));
        }
        let unknown = || Reject::new(Reason::UnknownItem, "there is no such picture");
        let found = items::picture(connection, &id)?.ok_or_else(unknown)?;
        // The whole picture stands in only until its thumbnail is made.
        Ok((found.media_type, if is_small { "private, max-age=600" } else { FOR_GOOD }, found.content))
    };
    let (media_type, cache, content) = visitor.desk.readers.read(read).await?;
    Ok(([("content-type", media_type.as_str()), ("cache-control", cache)], content).into_response())
}

//! Transfers in the search at the top.
//!
//! Must not know: other services, because the search must stay quick while they are down.

use kit::Capability;
use kit::store::Connection;
use kit::web::request::{Visitor, address};
use kit::web::{Hit, MAX_HITS, Search};
use stockmesh_types::Reject;

use super::{LIST_TRANSFERS, texts as say, transfer, transfers};
use crate::stock;

pub struct TransferSearch;

impl Capability for TransferSearch {
    fn name(&self) -> &'static str {
        "transfer_search"
    }

    fn search<'a>(&self, visitor: &'a Visitor, text: &'a str) -> Option<Search<'a>> {
        let all = address(transfers::ADDRESS, &[("q", text)]);
        let hits = Box::pin(transfer_hits(visitor, text.to_owned()));
        visitor.client().may(LIST_TRANSFERS).then(|| Search { group: say::TRANSFERS, all, hits })
    }
}

async fn transfer_hits(visitor: &Visitor, text: String) -> Result<Vec<Hit>, Reject> {
    let locale = visitor.locale.clone();
    let read = move |connection: &Connection| {
        let mut hits = Vec::new();
        for (key, _) in stock::TRANSFERS.find(connection, &text, MAX_HITS + 1)? {
            if let Some(found) = stock::stored_transfer(connection, &key)? {
                let note = format!("{} · {}", transfer::route(&locale, &found), transfer::state(&found).1);
                hits.push(Hit { title: key.clone(), note, href: transfer::link(&key), key });
            }
        }
        Ok(hits)
    };
    visitor.desk.readers.read(read).await
}

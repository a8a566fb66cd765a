//! Fetches changed items, and their pictures.
//!
//! Must not know: how the answers are kept.

use std::sync::{Arc, PoisonError};
use std::time::Duration;

use stockmesh_proto::desk::v1::site_item_service_client::SiteItemServiceClient;
use stockmesh_proto::desk::v1::{FetchItemPictureRequest, FetchItemsRequest, FetchItemsResponse};
use stockmesh_service::clock::now_ms;
use stockmesh_service::{Cluster, MAX_MESSAGE_BYTES};
use stockmesh_types::NodeId;

use super::file::{self, MAX_PICTURE_BYTES};
use super::{Bundles, SiteItems, hash_of, media_type, skus};
use crate::copies::polling::Round;
use crate::copies::side_file::FileError;

/// Bytes of all pictures together.
const ROOM_BYTES: i64 = 512 * 1024 * 1024;
/// Pictures in one round, so that changed items don't wait for thousands of them.
const PICTURES_AT_ONCE: usize = 100;
/// A full page or a picture takes its time on a store's line.
const TIMEOUT: Duration = Duration::from_secs(20);

impl SiteItems {
    async fn take(&self, page: FetchItemsResponse) -> Result<(), FileError> {
        let bundles = self.with(move |connection| {
            skus::take(connection, &page)?;
            let is_changed = file::take(connection, &page)?;
            if is_changed { file::bundles(connection).map(Some) } else { Ok(None) }
        });
        if let (Some(bundles), Some(shared)) = (bundles.await?, &self.0) {
            *shared.bundles.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(Bundles::new(bundles));
        }
        Ok(())
    }

    /// Fetches all changes, then some pictures if the node has pages that show them.
    ///
    /// # Errors
    /// The desk or the file failed.
    pub async fn refresh(&self, node: &NodeId, desk: &Cluster, wants_pictures: bool) -> Round {
        let desk = desk.with_deadline(TIMEOUT);
        loop {
            let (position, missing) = self.with(|connection| file::progress(connection)).await?;
            let pictures_missing = if wants_pictures { missing } else { 0 };
            let request = &FetchItemsRequest { node: node.to_string(), position, pictures_missing };
            let fetch = |channel| async move {
                let mut client = SiteItemServiceClient::new(channel).max_decoding_message_size(MAX_MESSAGE_BYTES);
                client.fetch_items(request.clone()).await
            };
            let page = desk.call(fetch).await?;
            let goes_on = page.more && page.position != request.position;
            self.take(page).await?;
            if !goes_on {
                break;
            }
        }
        if wants_pictures { self.fetch_pictures(node, &desk).await } else { Ok(()) }
    }

    async fn fetch_pictures(&self, node: &NodeId, desk: &Cluster) -> Round {
        for _ in 0..PICTURES_AT_ONCE {
            let wanted = self.with(|connection| file::wanted_picture(connection, ROOM_BYTES, now_ms())).await?;
            let Some(hash) = wanted else { break };
            let request = &FetchItemPictureRequest { node: node.to_string(), picture: hash.clone() };
            let fetch =
                |channel| async move { SiteItemServiceClient::new(channel).fetch_item_picture(request.clone()).await };
            let (content, outcome) = match desk.call(fetch).await {
                Ok(answer) => (answer.content, Ok(())),
                Err(status) => (Vec::new(), Err(status)),
            };
            let is_sound =
                content.len() <= MAX_PICTURE_BYTES && media_type(&content).is_some() && hash_of(&content) == hash;
            // A picture that fails goes to the back, so that it blocks no other.
            let content = is_sound.then_some(content);
            self.with(move |connection| file::keep_picture(connection, &hash, content.as_deref(), now_ms())).await?;
            outcome?;
        }
        Ok(())
    }
}

//! Fetches changed prices, and reports overrides (sales that depart from the list price).
//!
//! Must not know: how the answers are kept.

use std::sync::{Arc, PoisonError};

use stockmesh_proto::desk::v1::site_price_service_client::SitePriceServiceClient;
use stockmesh_proto::desk::v1::{FetchPricesRequest, FetchPricesResponse, PriceOverride};
use stockmesh_service::{Cluster, MAX_MESSAGE_BYTES};
use stockmesh_types::NodeId;

use super::file::{self, Fetched};
use super::{Listed, SitePrices};
use crate::copies::polling::Round;
use crate::copies::side_file::FileError;

/// Overrides in one report.
const AT_ONCE: u32 = 500;

impl Fetched {
    fn changes(&self, known: &Listed) -> bool {
        // A desk without prices for this channel has every question start over.
        (self.start_over && !known.list.is_empty())
            || !(self.prices.is_empty() && self.withdrawn.is_empty())
            || self.needs_reason != known.needs_reason
    }
}

impl SitePrices {
    /// Overrides not yet reported to the desk.
    pub(super) async fn waiting(&self) -> Result<Vec<PriceOverride>, FileError> {
        let Some(kept) = &self.0 else { return Ok(Vec::new()) };
        kept.side.with(|connection| file::waiting(connection, AT_ONCE)).await
    }

    /// Stores the desk's answers, and reloads the list if they change it.
    pub(super) async fn take(&self, fetched: Fetched) -> Result<(), FileError> {
        let Some(kept) = &self.0 else { return Ok(()) };
        let is_changed = fetched.changes(&kept.listed());
        let listed = kept.side.with(move |connection| {
            file::take(connection, &fetched)?;
            if is_changed { file::load(connection).map(Some) } else { Ok(None) }
        });
        if let Some(listed) = listed.await? {
            *kept.listed.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(listed);
        }
        Ok(())
    }

    /// Fetches until the desk has sent everything.
    ///
    /// # Errors
    /// The desk or the file failed; nothing changes here then.
    pub async fn refresh(&self, node: &NodeId, desk: &Cluster) -> Round {
        let Some(kept) = &self.0 else { return Ok(()) };
        let mut position = kept.side.with(|connection| file::position(connection)).await?;
        let mut overrides = self.waiting().await?;
        let mut fetched = Fetched { position: position.clone(), ..Fetched::default() };
        loop {
            fetched.confirmed.extend(overrides.iter().map(|one| one.override_id.clone()));
            let request = &FetchPricesRequest {
                node: node.to_string(),
                channel: kept.terms.channel.clone(),
                position: position.clone(),
                overrides: std::mem::take(&mut overrides),
                all_scopes: true,
            };
            let fetch = |channel| async move {
                let mut client = SitePriceServiceClient::new(channel).max_decoding_message_size(MAX_MESSAGE_BYTES);
                client.fetch_prices(request.clone()).await
            };
            let answer = desk.call(fetch).await?;
            let FetchPricesResponse { prices, withdrawn, start_over, position: next, more, needs_reason } = answer;
            if start_over {
                (fetched.start_over, fetched.prices, fetched.withdrawn) = (true, Vec::new(), Vec::new());
            }
            fetched.prices.extend(prices);
            fetched.withdrawn.extend(withdrawn);
            (fetched.position, fetched.needs_reason) = (next.clone(), needs_reason);
            position = next;
            if !more {
                break;
            }
        }
        if fetched.changes(&kept.listed()) || !fetched.confirmed.is_empty() {
            self.take(fetched).await?;
        }
        Ok(())
    }
}

//! Bulk availability reads under order load, as channels and caches make them.

use std::time::{Duration, Instant};

use futures::future::try_join_all;
use stockmesh_proto::coordinator::v1::BatchGetAvailabilityRequest;
use stockmesh_proto::coordinator::v1::availability_stream_service_client::AvailabilityStreamServiceClient;
use tonic::transport::Channel;

use super::group::stock_key;
use super::load::{Measured, Random, item_name};
use super::report::Figures;

/// Readers, each with one call in flight.
const READERS: u64 = 2;
/// Stock keys per call.
pub(super) const KEYS: u32 = 1_000;

/// Reads from one replica for `period`. Each call is counted as `placed`.
pub(super) async fn read(channel: Channel, items: u32, period: Duration) -> anyhow::Result<Figures> {
    let measured = Measured::over(period)?;
    let readers = (1..=READERS).map(|reader| {
        let (mut client, mut measured) = (AvailabilityStreamServiceClient::new(channel.clone()), measured.clone());
        let mut random = Random::new(reader);
        async move {
            while measured.goes_on() {
                let keys = (0..KEYS).map(|_| stock_key(&item_name(random.below(items.into()) as u32)));
                let request = BatchGetAvailabilityRequest { stock_keys: keys.collect(), ..Default::default() };
                let sent = Instant::now();
                client.batch_get_availability(request).await?;
                measured.note(sent, true);
            }
            anyhow::Ok(measured.figures())
        }
    });
    let all = try_join_all(readers).await?;
    let mut sum = measured.figures();
    for Figures { placed, latency_us, .. } in all {
        sum.placed += placed;
        sum.latency_us.add(latency_us)?;
    }
    Ok(sum)
}

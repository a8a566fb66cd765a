//! `pickup hand-over`.
//!
//! Must not know: how arguments are read, how a node is reached.

use stockmesh_proto::node::v1::pickup_service_client::PickupServiceClient;
use stockmesh_proto::node::v1::*;
use stockmesh_service::ask;
use stockmesh_service::program::CallFlags;

use crate::cli::Failure;
use crate::cli::client::{Client, pages};
use crate::cli::lines::AllocationLine;
use crate::cli::outbound_args::PickupVerb;
use crate::cli::parcel::{LeavingUnits, lines_of_order, ship_lines};

async fn waiting(client: &Client) -> Result<Vec<Pickup>, Failure> {
    let request = ListPickupsRequest { node: client.node().await?, ..Default::default() };
    Ok(pages!(client, PickupServiceClient, list_pickups, request, pickups))
}

/// The remaining staged units of a pickup, which a handover without lines takes.
async fn lines_of(client: &Client, pickup_id: &str) -> Result<Vec<AllocationLine>, Failure> {
    let waiting = waiting(client).await?;
    let Some(pickup) = waiting.into_iter().find(|pickup| pickup.pickup_id == pickup_id) else {
        return Err(Failure::Other(anyhow::anyhow!("no pickup {pickup_id} waits here: see `pickup list`")));
    };
    let mut left = lines_of_order(client, &pickup.order_id).await?;
    left.retain(|line| {
        let allocation = Some(line.allocation.into());
        pickup.lines.iter().any(|staged| staged.allocation == allocation)
    });
    Ok(left)
}

impl PickupVerb {
    pub(crate) async fn execute(self, call: &CallFlags) -> Result<(), Failure> {
        use PickupServiceClient as Api;
        match self {
            Self::HandOver { target, once, pickup_id, code, mut lines, units, proxy, age_checked, shipment_id } => {
                let client = Client::new(target, call)?;
                let LeavingUnits { lot, bin, serials } = &units;
                if lines.is_empty() && !(lot.is_empty() && bin.is_empty() && serials.is_empty()) {
                    lines = lines_of(&client, &pickup_id).await?;
                }
                let request = HandOverPickupRequest {
                    node: client.node().await?,
                    request_id: once.id(),
                    pickup_id,
                    code,
                    shipment_id,
                    lines: ship_lines(&client, lines, &[], &units).await?,
                    proxy,
                    age_checked,
                };
                client.tasks(&ask!(client.cluster, Api, hand_over_pickup, request)?.tasks)?;
            }
        }
        Ok(())
    }
}

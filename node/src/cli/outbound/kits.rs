//! Verbs for kits. When a node retains too few components, it asks the coordinator to return components that no order holds.

use std::time::Duration;

use stockmesh_service::hint;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::known_reason;
use stockmesh_types::Reason;
use tokio::time::{Instant, sleep};

use super::*;

/// How long the coordinator may take to give components back.
const WAIT: Duration = Duration::from_secs(10);
/// Polling interval while waiting for the components.
const AGAIN: Duration = Duration::from_millis(250);

impl KitVerb {
    pub(crate) async fn execute(self, call: &CallFlags) -> Result<(), Failure> {
        match self {
            Self::Assemble { target, once, kit, kits, scans } => {
                let client = Client::new(target, call)?;
                let (node, id, (kit, _)) = (client.node().await?, once.id(), client.find(kit).await?);
                let request = AssembleKitsRequest {
                    node,
                    request_id: id.clone(),
                    conversion_id: id.clone(),
                    kit: wire(&kit),
                    kits,
                    scans,
                    recall: false,
                };
                client.levels("conversion_id", &id, &assemble(&client, &request).await?.levels)?;
            }
        }
        Ok(())
    }
}

async fn ask(client: &Client, request: AssembleKitsRequest) -> Result<AssembleKitsResponse, Failure> {
    Ok(ask!(client.cluster, kit_service_client::KitServiceClient, assemble_kits, request)?)
}

/// Whether the failure means that the node retains too few components.
fn lacks_components(failure: &Failure) -> bool {
    matches!(failure, Failure::Status(status) if known_reason(status) == Some(Reason::InsufficientRetained))
}

/// Assembles kits. If the node retains too few components, recalls components that no order holds.
async fn assemble(client: &Client, request: &AssembleKitsRequest) -> Result<AssembleKitsResponse, Failure> {
    let refused = match ask(client, request.clone()).await {
        Err(failure) if lacks_components(&failure) => failure,
        done => return done,
    };
    if !client.hears_coordinator().await? {
        hint!(
            "the other components may be promised to orders, and there is no link to the coordinator to ask for them: wait for it (`status`)"
        );
        return Err(refused);
    }
    // An id of its own: the request itself stays one that can be repeated.
    let recall = AssembleKitsRequest { request_id: new_request_id(), recall: true, ..request.clone() };
    match ask(client, recall).await? {
        asked if asked.recall_requested => {}
        done => return Ok(done),
    }
    hint!("too few components are kept here: those that no order holds were asked for");
    let end = Instant::now() + WAIT;
    loop {
        sleep(AGAIN).await;
        match ask(client, request.clone()).await {
            Err(failure) if lacks_components(&failure) => {
                if Instant::now() >= end {
                    hint!(
                        "the coordinator has not given enough back: orders hold the others by now, or it is slow. Assemble fewer, or try again"
                    );
                    return Err(failure);
                }
            }
            done => return done,
        }
    }
}

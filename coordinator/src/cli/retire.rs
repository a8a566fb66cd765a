//! `node retire reinstate`: a node that was given up, and is found again.

use stockmesh_proto::coordinator::v1::node_retirement_service_client::NodeRetirementServiceClient;
use stockmesh_proto::coordinator::v1::{GetRetirementRequest, ReinstateNodeRequest};
use stockmesh_service::request::new_request_id;

use super::{Asking, CliError, call};

#[derive(clap::Subcommand, Debug)]
pub(super) enum RetireCommand {
    /// Reinstate a node that was found again: it stops selling, and returns through a recovery of its store
    ///
    /// A running node enters recovery by itself. Then, at the node: run `stockmesh-node recovery begin`, count the stock, and run `stockmesh-node
    /// recovery open`.
    Reinstate {
        /// Node
        node: String,
        /// Person; needed under --insecure-dev only
        #[arg(long, default_value = "")]
        person: String,
    },
}

pub(super) async fn run(asking: &Asking, command: RetireCommand) -> Result<(), CliError> {
    let RetireCommand::Reinstate { node, person } = command;
    let request = ReinstateNodeRequest { request_id: new_request_id(), node: node.clone(), person };
    call!(asking, NodeRetirementServiceClient, reinstate_node, request)?;
    let request = GetRetirementRequest { node };
    asking.show("reinstated", &call!(asking, NodeRetirementServiceClient, get_retirement, request)?)
}

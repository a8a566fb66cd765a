//! The verb `call` at a node. The request's field `node` is filled as for every other verb: from `--node`, or with the process's only node.

use clap::CommandFactory;
use stockmesh_json::{set_text, text_of};
use stockmesh_service::call::{CallArgs, Program};
use stockmesh_service::program::{CallFlags, wait};

use super::args::Target;
use super::client::Client;
use super::{Cli, Failure};
use crate::grpc::PACKAGE;

const NODE: &str = "node";

pub(super) fn run(target: Target, args: &CallArgs, flags: &CallFlags) -> Result<(), Failure> {
    let program = Program::new(Cli::command(), &[PACKAGE]).filling(NODE);
    let Some(mut call) = args.prepare(&program, flags.output)? else { return Ok(()) };
    let in_request = text_of(&call.request, NODE);
    if let (Some(given), Some(flag)) = (&in_request, &target.node)
        && !given.is_empty()
        && *given != flag.to_string()
    {
        return Err(Failure::Usage(format!("the request names the node {given}, and --node or STOCKMESH_NODE {flag}")));
    }
    let client = Client::new(target, flags)?;
    wait(Box::pin(async move {
        if in_request.is_some_and(|node| node.is_empty()) {
            set_text(&mut call.request, NODE, &client.node().await?);
        }
        call.send(&client.cluster, client.output).await
    }))
}

//! `transfer create`.

use stockmesh_proto::coordinator::v1::transfer_service_client::TransferServiceClient;
use stockmesh_proto::coordinator::v1::{CreateTransferRequest, Transfer, TransferLine};

use super::documents::{RequestId, line_of};
use super::order_file::key;
use super::{Asking, CliError, call};

#[derive(clap::Subcommand, Debug)]
#[command(after_long_help = "EXAMPLES:
  stockmesh-coordinator transfer create T-9 --from dc-1 --to store-3 --expected 2026-12-01 --line MUG-1=24
  stockmesh-coordinator transfer release T-9
  stockmesh-coordinator transfer list --to store-3 --state in-transit")]
pub(super) enum TransferCommand {
    /// Plan a transfer: no stock is bound to it until it is released
    Create {
        /// Id of the transfer
        id: String,
        /// Node that ships
        #[arg(long, value_name = "NODE")]
        from: String,
        /// Node that receives
        #[arg(long, value_name = "NODE")]
        to: String,
        /// Day on which it should arrive, like 2026-12-01
        #[arg(long, value_name = "DATE", default_value = "", hide_default_value = true)]
        expected: String,
        /// ITEM=UNITS; repeat it
        #[arg(long = "line", required = true, value_name = "[N:]ITEM=UNITS")]
        lines: Vec<String>,
        #[command(flatten)]
        request: RequestId,
    },
}

pub(super) async fn run(asking: &Asking, command: TransferCommand) -> Result<(), CliError> {
    let TransferCommand::Create { id, from, to, expected, lines, request } = command;
    let lines = lines.iter().enumerate().map(|(n, text)| {
        // Transfers have no amounts; the form is that of other lines.
        line_of(text, n).map(|line| TransferLine {
            line: line.line,
            stock_key: Some(key(&line.item)),
            quantity: line.quantity,
            ..TransferLine::default()
        })
    });
    let transfer = Transfer {
        transfer_id: id,
        source_node: from,
        destination_node: to,
        expected_date: expected,
        lines: lines.collect::<Result<_, _>>()?,
        ..Transfer::default()
    };
    let message = CreateTransferRequest { request_id: request.id(), transfer: Some(transfer) };
    let transfer = call!(asking, TransferServiceClient, create_transfer, message)?.transfer;
    asking.show("transfer", &transfer.unwrap_or_default())
}

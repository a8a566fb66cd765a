//! `transfer …`.

use serde_json::{Value, json};
use stockmesh_proto::coordinator::v1::transfer_service_client::TransferServiceClient;
use stockmesh_proto::coordinator::v1::{
    CallBackTransferRequest, CancelTransferRequest, ChangeTransferDateRequest, CreateTransferRequest,
    GetTransferRequest, ListTransfersRequest, ReleaseTransferRequest, Transfer, TransferLine, TransferState,
};
use stockmesh_service::output::{Table, print};

use super::documents::{RequestId, gather, line_of, number, word};
use super::json::{stock_key, stock_key_text};
use super::order_file::key;
use super::{Asking, CliError, call};

const STATE: &str = "TRANSFER_STATE_";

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
    /// Promise the source's units to a transfer, and send the work to the source
    Release {
        /// Transfer
        id: String,
        /// Cancel missing units instead of refusing
        #[arg(long)]
        allow_partial: bool,
        #[command(flatten)]
        request: RequestId,
    },
    /// Cancel units that have not left; the source may answer that it is too late
    Cancel {
        /// Transfer
        id: String,
        #[command(flatten)]
        request: RequestId,
    },
    /// Call back units that have left: the source expects them, and receives them with `stockmesh-node transfer receive`
    CallBack {
        /// Transfer
        id: String,
        #[command(flatten)]
        request: RequestId,
    },
    /// Change a transfer's expected day of arrival
    Date {
        /// Transfer
        id: String,
        /// New day; if omitted, unknown
        #[arg(default_value = "", hide_default_value = true)]
        expected: String,
        #[command(flatten)]
        request: RequestId,
    },
    /// Look one up
    Get {
        /// Transfer
        id: String,
    },
    /// List transfers, oldest first
    List {
        /// Only in this state: draft, ready-to-ship, in-transit, partially-received, received, cancelled
        #[arg(long, default_value = "", hide_default_value = true)]
        state: String,
        /// Only from this node
        #[arg(long, value_name = "NODE", default_value = "", hide_default_value = true)]
        from: String,
        /// Only to this node
        #[arg(long, value_name = "NODE", default_value = "", hide_default_value = true)]
        to: String,
        /// At most this many
        #[arg(long, default_value_t = 1_000)]
        limit: usize,
    },
}

pub(super) async fn run(asking: &Asking, command: TransferCommand) -> Result<(), CliError> {
    let transfer = match command {
        TransferCommand::Create { id, from, to, expected, lines, request } => {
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
            call!(asking, TransferServiceClient, create_transfer, message)?.transfer
        }
        TransferCommand::Release { id, allow_partial, request } => {
            let message = ReleaseTransferRequest { request_id: request.id(), transfer_id: id, allow_partial };
            call!(asking, TransferServiceClient, release_transfer, message)?.transfer
        }
        TransferCommand::Cancel { id, request } => {
            let message = CancelTransferRequest { request_id: request.id(), transfer_id: id };
            call!(asking, TransferServiceClient, cancel_transfer, message)?.transfer
        }
        TransferCommand::CallBack { id, request } => {
            let message = CallBackTransferRequest { request_id: request.id(), transfer_id: id };
            call!(asking, TransferServiceClient, call_back_transfer, message)?.transfer
        }
        TransferCommand::Date { id, expected, request } => {
            let message =
                ChangeTransferDateRequest { request_id: request.id(), transfer_id: id, expected_date: expected };
            call!(asking, TransferServiceClient, change_transfer_date, message)?.transfer
        }
        TransferCommand::Get { id } => {
            call!(asking, TransferServiceClient, get_transfer, GetTransferRequest { transfer_id: id })?.transfer
        }
        TransferCommand::List { state, from, to, limit } => {
            let state = number::<TransferState>(&state, STATE, TransferState::from_str_name)?;
            return list(asking, state, &from, &to, limit).await;
        }
    };
    let transfer = transfer.unwrap_or_default();
    let columns = ["line", "item", "units", "cancelled", "shipped", "received", "damaged", "missing", "claimed"];
    let mut table = Table::new(&columns);
    for line in &transfer.lines {
        let counts =
            [line.quantity, line.cancelled, line.shipped, line.received, line.damaged, line.short, line.claimed];
        let mut row = vec![line.line.to_string(), line.stock_key.as_ref().map_or_else(String::new, stock_key_text)];
        row.extend(counts.map(|count| count.to_string()));
        table.push(row);
    }
    let mut title = vec![
        transfer.transfer_id.clone(),
        word(transfer.state().as_str_name(), STATE),
        match transfer.called_back_from.as_str() {
            "" => format!("{} to {}", transfer.source_node, transfer.destination_node),
            node => format!("back to {} from the way to {node}", transfer.source_node),
        },
        transfer.expected_date.clone(),
    ];
    title.resize(columns.len(), String::new());
    table.push(title);
    print(asking.output, &table, &transfer_json(&transfer));
    Ok(())
}

async fn list(asking: &Asking, state: i32, from: &str, to: &str, limit: usize) -> Result<(), CliError> {
    let transfers = gather(limit, async |page_size, page_token| {
        let request = ListTransfersRequest {
            page_size,
            page_token,
            state,
            source_node: from.to_owned(),
            destination_node: to.to_owned(),
        };
        let response = call!(asking, TransferServiceClient, list_transfers, request)?;
        Ok((response.transfers, response.next_page_token))
    })
    .await?;
    let mut table = Table::new(&["transfer", "from", "to", "expected", "state", "units", "shipped", "received"]);
    for transfer in &transfers {
        let sum = |of: fn(&TransferLine) -> i64| transfer.lines.iter().map(of).sum::<i64>().to_string();
        table.push(vec![
            transfer.transfer_id.clone(),
            transfer.source_node.clone(),
            transfer.destination_node.clone(),
            transfer.expected_date.clone(),
            word(transfer.state().as_str_name(), STATE),
            sum(|line| line.quantity),
            sum(|line| line.shipped),
            sum(|line| line.received),
        ]);
    }
    print(asking.output, &table, &transfers.iter().map(transfer_json).collect());
    Ok(())
}

fn transfer_json(transfer: &Transfer) -> Value {
    json!({
        "transfer_id": transfer.transfer_id,
        "source_node": transfer.source_node,
        "destination_node": transfer.destination_node,
        "called_back_from": transfer.called_back_from,
        "expected_date": transfer.expected_date,
        "revision": transfer.revision,
        "state": word(transfer.state().as_str_name(), STATE),
        "created_time_ms": transfer.created_time_ms,
        "closed_time_ms": transfer.closed_time_ms,
        "lines": transfer.lines.iter().map(|line| json!({
            "line": line.line,
            "stock_key": line.stock_key.as_ref().map(stock_key),
            "quantity": line.quantity,
            "cancelled": line.cancelled,
            "shipped": line.shipped,
            "received": line.received,
            "damaged": line.damaged,
            "short": line.short,
            "claimed": line.claimed,
            "elsewhere": line.elsewhere,
        })).collect::<Vec<_>>(),
    })
}

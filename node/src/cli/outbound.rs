//! Outbound client verbs. Each sends one request, with an id that makes a repeat safe, and prints the answer.
//!
//! Must not know: how arguments are read, how a node is reached.

use std::path::Path;

use serde_json::Value;
use stockmesh_proto::common::v1 as common;
use stockmesh_proto::convert;
use stockmesh_proto::feed::v1 as feed;
use stockmesh_proto::node::v1::*;
use stockmesh_service::output::{Table, print};
use stockmesh_service::program::CallFlags;
use stockmesh_service::{ask, hint};
use stockmesh_types::Currency;

use super::client::Client;
use super::lines::{AddedUp, GoodsLine, minor_units, wire};
use super::outbound_args::*;
use super::till_file;
use super::verbs::{paid, sale_lines};
use super::{Failure, VERBS};
use crate::pick_list::{Stop, stops};

mod kits;
mod pickups;
mod refunds;
mod returns;

/// Message for a sale whose units were recalled from the coordinator.
const ASKED: &str = "not sold yet: free units were asked for; sell again with the same document in a moment";
/// Message for such a sale when the coordinator is unreachable.
const NO_LINK: &str = "not sold: the other units may be promised to orders, and there is no link to the coordinator to ask for them. Sell \
again once it is up (`status`); if the customer has the goods already, book that as a fact with `counter record`";

fn key(stock_key: &Option<common::StockKey>) -> String {
    convert::stock_key(stock_key, "stock_key").map(|key| key.to_string()).unwrap_or_default()
}

pub(super) fn money(text: &str, currency: Currency) -> Result<common::Money, Failure> {
    Ok(common::Money { currency_code: currency.code().to_owned(), minor: minor_units(text, currency)? })
}

/// Prints one row of names and values, as a table or as JSON.
fn show(client: &Client, rows: &[(&str, String)]) {
    let mut table = Table::new(&["", ""]);
    let mut json = serde_json::Map::new();
    for (name, value) in rows {
        table.push(vec![name.replace('_', " "), value.clone()]);
        json.insert((*name).to_owned(), Value::String(value.clone()));
    }
    print(client.output, &table, &Value::Object(json));
}

impl CounterVerb {
    pub(crate) async fn execute(self, call: &CallFlags) -> Result<(), Failure> {
        match self {
            Self::Sell { target, once, sale, sale_id, recall } => {
                let client = Client::new(target, call)?;
                let lines = sale_lines(&client, &sale).await?;
                let paid = paid(&lines, sale.currency);
                let request = SellRequest {
                    node: client.node().await?,
                    request_id: once.id(),
                    sale_id,
                    currency_code: sale.currency.code().to_owned(),
                    lines,
                    tender: sale.tender.wire(),
                    sold_time_ms: 0,
                    recall,
                    price_reason: sale.price_reason,
                    details: None,
                };
                let done = ask!(client.cluster, counter_service_client::CounterServiceClient, sell, request)?;
                if done.outcome() == SellOutcome::RecallRequested {
                    let why = if client.hears_coordinator().await? { ASKED } else { NO_LINK };
                    return Err(Failure::Other(anyhow::anyhow!(why)));
                }
                client.sold(&done.sale_id, &done.levels, &paid)?;
            }
            Self::Record { target, once, sale_id, time, sale } => {
                let client = Client::new(target, call)?;
                let lines = sale_lines(&client, &sale).await?;
                let paid = paid(&lines, sale.currency);
                let request = RecordSaleRequest {
                    node: client.node().await?,
                    request_id: once.id(),
                    sale_id,
                    currency_code: sale.currency.code().to_owned(),
                    lines,
                    tender: sale.tender.wire(),
                    sold_time_ms: time,
                    price_reason: sale.price_reason,
                    details: None,
                    require_cover: false,
                };
                let done = ask!(client.cluster, counter_service_client::CounterServiceClient, record_sale, request)?;
                if done.outcome() == RecordOutcome::Conflict {
                    hint!("booked before with another content: see exception {}", done.exception_id);
                } else if !done.exception_id.is_empty() {
                    hint!("booked without serial numbers: name them with exceptions resolve {}", done.exception_id);
                }
                client.sold(&done.sale_id, &done.levels, &paid)?;
            }
            Self::Return(back) => returns::take_back(*back, call).await?,
            Self::Import(file) => till_file::import(&file, call).await?,
        }
        Ok(())
    }
}

impl TransferVerb {
    pub(crate) async fn execute(self, call: &CallFlags) -> Result<(), Failure> {
        match self {
            Self::Receive { target, once, transfer_id, from, lines, damaged, short, mut units, receipt_id } => {
                let client = Client::new(target, call)?;
                let (mut rows, mut received): (Vec<TransferReceiptLine>, Vec<AddedUp>) = (Vec::new(), Vec::new());
                let only_one = lines.len() == 1;
                if !only_one && units.pack.is_some() {
                    return Err(Failure::Usage(
                        "--pack is about one line: receive it alone, with one --line".to_owned(),
                    ));
                }
                for (given, count) in [(lines, 0), (damaged, 1), (short, 2)] {
                    for TransferGoods { line, goods } in given {
                        let goods = client.find_line(goods).await?;
                        let at = rows.iter().position(|row| row.line == line).unwrap_or(rows.len());
                        if at == rows.len() {
                            let stock_key = wire(&goods.stock_key);
                            rows.push(TransferReceiptLine { line, stock_key, ..TransferReceiptLine::default() });
                            received.push(AddedUp::default());
                        }
                        match count {
                            0 => received[at].add(&goods, units.pack.clone().or_else(|| goods.scan.pack())),
                            1 => rows[at].damaged += goods.units(),
                            _ => rows[at].short += goods.units(),
                        }
                        if count == 0 && only_one {
                            goods.scan.place(&mut units.named);
                        }
                    }
                }
                for (row, received) in rows.iter_mut().zip(received) {
                    (row.quantity, row.entered) = received.finish();
                }
                let groups = units.groups();
                match rows.as_mut_slice() {
                    [only] => only.units = groups,
                    _ if groups.is_empty() => {}
                    _ => {
                        let message = "--lot, --bin and --serial are about one line: receive it alone, with one --line";
                        return Err(Failure::Usage(message.to_owned()));
                    }
                }
                let request = ReceiveTransferRequest {
                    node: client.node().await?,
                    request_id: once.id(),
                    receipt_id,
                    transfer_id,
                    source_node: from.to_string(),
                    lines: rows,
                };
                let done =
                    ask!(client.cluster, transfer_service_client::TransferServiceClient, receive_transfer, request)?;
                client.levels("receipt_id", &done.receipt_id, &done.levels)?;
            }
        }
        Ok(())
    }
}

/// The document format that a file name implies.
fn format_of(file: &Path) -> Result<DocumentFormat, Failure> {
    match file.extension().and_then(|ending| ending.to_str()) {
        Some("pdf") => Ok(DocumentFormat::Pdf),
        Some("zpl") => Ok(DocumentFormat::Zpl),
        Some("txt") => Ok(DocumentFormat::Text),
        _ => Err(Failure::Usage(format!("{} ends in none of .pdf, .txt, .zpl", file.display()))),
    }
}

/// Writes a document to a file. Prints the `about` details, then the path.
fn write(client: &Client, file: &Path, content: &[u8], about: &[(&str, String)]) -> Result<(), Failure> {
    std::fs::write(file, content)
        .map_err(|error| Failure::Other(anyhow::anyhow!("{} can't be written: {error}", file.display())))?;
    let written = [("file", file.display().to_string()), ("bytes", content.len().to_string())];
    show(client, &[about, &written].concat());
    Ok(())
}

fn pick_list(client: &Client, list: &GetPickListResponse) -> Result<(), Failure> {
    let parts = |line: &PickListLine| -> Vec<String> {
        line.parts.iter().map(|part| format!("{} of {}/{}", part.quantity, part.order_id, part.line)).collect()
    };
    let mut table = Table::new(&["bin", "lot", "units", "stock key", "description", "for"]);
    for Stop { line, place, quantity, first: _ } in stops(&list.lines) {
        let (bin, lot) = place.map_or(("not there", ""), |place| (place.bin.as_str(), place.lot.as_str()));
        let (bin, lot, units, key) = (bin.to_owned(), lot.to_owned(), quantity.to_string(), key(&line.stock_key));
        table.push(vec![bin, lot, units, key, line.description.clone(), parts(line).join(", ")]);
    }
    print(client.output, &table, &VERBS.json("GetPickListResponse", list)?);
    Ok(())
}

impl WorkVerb {
    pub(crate) async fn execute(self, call: &CallFlags) -> Result<(), Failure> {
        use fulfillment_service_client::FulfillmentServiceClient as Api;
        match self {
            Self::PickList { target, wave, order, file } => {
                let client = Client::new(target, call)?;
                let (node, order_id) = (client.node().await?, order);
                let Some(file) = file else {
                    let request = GetPickListRequest { node, wave, order_id };
                    return pick_list(&client, &ask!(client.cluster, Api, get_pick_list, request)?);
                };
                let request = PrintPickListRequest { node, wave, order_id, format: format_of(&file)?.into() };
                write(&client, &file, &ask!(client.cluster, Api, print_pick_list, request)?.content, &[])?;
            }
            Self::PackingSlip { target, order, shipment, file } => {
                let client = Client::new(target, call)?;
                let (node, format) = (client.node().await?, format_of(&file)?.into());
                let request = PrintPackingSlipRequest { node, order_id: order, format, shipment_id: shipment };
                write(&client, &file, &ask!(client.cluster, Api, print_packing_slip, request)?.content, &[])?;
            }
            Self::Label { target, shipment_id, order, carrier, grams, without_recipient, file } => {
                let client = Client::new(target, call)?;
                let request = CreateLabelRequest {
                    node: client.node().await?,
                    shipment_id: shipment_id.clone(),
                    order_id: order,
                    carrier,
                    weight_grams: grams,
                    format: format_of(&file)?.into(),
                    without_recipient,
                    without_test_carrier: false,
                    packing: None,
                };
                let label = ask!(client.cluster, Api, create_label, request)?;
                let CreateLabelResponse { carrier, tracking, content, .. } = label;
                write(&client, &file, &content, &[("carrier", carrier.clone()), ("tracking", tracking.clone())])?;
                if tracking.is_empty() {
                    hint!(
                        "the carrier's label follows. Ship it with --shipment-id {shipment_id}, and print its label again later"
                    );
                } else {
                    // The number goes to the customer with the shipment.
                    hint!("ship it with --shipment-id {shipment_id} --carrier '{carrier}' --tracking {tracking}");
                }
            }
        }
        Ok(())
    }
}

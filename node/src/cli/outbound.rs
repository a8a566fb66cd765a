//! Outbound client verbs. Each sends one request, with an id that makes a repeat safe, and prints the answer.
//!
//! Must not know: how arguments are read, how a node is reached.

use std::path::Path;

use serde_json::{Value, json};
use stockmesh_proto::common::v1 as common;
use stockmesh_proto::convert;
use stockmesh_proto::feed::v1 as feed;
use stockmesh_proto::node::v1::*;
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::program::CallFlags;
use stockmesh_service::{ask, hint, moment, say};
use stockmesh_types::Currency;

use super::Failure;
use super::client::{Client, tell_reported};
use super::lines::{AddedUp, GoodsLine, minor_units, wire};
use super::outbound_args::*;
use super::till_file;
use super::verbs::{paid, sale_lines};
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

fn name(text: &str, prefix: &str) -> String {
    text.trim_start_matches(prefix).to_lowercase()
}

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
                client.sold(&done.sale_id, &done.levels, &paid);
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
                client.sold(&done.sale_id, &done.levels, &paid);
            }
            Self::Void { target, once, sale_id, sale, reason } => {
                let client = Client::new(target, call)?;
                let request = VoidSaleRequest {
                    node: client.node().await?,
                    request_id: once.id(),
                    sale_id,
                    currency_code: sale.currency.code().to_owned(),
                    lines: sale_lines(&client, &sale).await?,
                    tender: sale.tender.wire(),
                    reason,
                    ..VoidSaleRequest::default()
                };
                let done = ask!(client.cluster, counter_service_client::CounterServiceClient, void_sale, request)?;
                client.levels("void_id", &done.void_id, &done.levels);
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
                client.levels("receipt_id", &done.receipt_id, &done.levels);
            }
            Self::List { target, limit } => {
                let client = Client::new(target, call)?;
                let mut request =
                    ListTransfersRequest { node: client.node().await?, page_size: 1_000, page_token: String::new() };
                let (mut table, mut rows) = (
                    Table::new(&["transfer", "from", "line", "stock key", "received", "damaged", "short"]),
                    Vec::new(),
                );
                let mut found = 0;
                loop {
                    let page =
                        ask!(client.cluster, transfer_service_client::TransferServiceClient, list_transfers, request)?;
                    for transfer in page.transfers.iter().take(limit - found) {
                        found += 1;
                        for line in &transfer.lines {
                            table.push(vec![
                                transfer.transfer_id.clone(),
                                transfer.source_node.clone(),
                                line.line.to_string(),
                                key(&line.stock_key),
                                line.received.to_string(),
                                line.damaged.to_string(),
                                line.short.to_string(),
                            ]);
                            rows.push(json!({
                                "transfer_id": transfer.transfer_id, "source_node": transfer.source_node,
                                "line": line.line, "stock_key": key(&line.stock_key), "received": line.received,
                                "damaged": line.damaged, "short": line.short,
                            }));
                        }
                    }
                    if page.next_page_token.is_empty() || found >= limit {
                        break;
                    }
                    request.page_token = page.next_page_token;
                }
                print(client.output, &table, &json!({ "lines": rows }));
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

fn show_order(client: &Client, order: Option<FulfillmentOrder>) {
    let order = order.unwrap_or_default();
    if client.output == OutputFormat::Table && !order.hold_reason.is_empty() {
        say!("order {} waits: {}", order.order_id, order.hold_reason);
    }
    client.tasks(&order.tasks);
}

fn waves(client: &Client, waves: &[Wave]) {
    let mut table = Table::new(&["wave", "cut-off", "allocations", "units", "to pick"]);
    let mut rows = Vec::new();
    for wave in waves {
        let Wave { wave, cut_off_time_ms, quantity, to_pick, allocations } = wave;
        table.push(vec![
            wave.to_string(),
            moment::text(*cut_off_time_ms),
            allocations.to_string(),
            quantity.to_string(),
            to_pick.to_string(),
        ]);
        rows.push(json!({
            "wave": wave, "cut_off_time_ms": cut_off_time_ms, "allocations": allocations, "quantity": quantity,
            "to_pick": to_pick,
        }));
    }
    print(client.output, &table, &json!({ "waves": rows }));
}

fn pick_list(client: &Client, lines: &[PickListLine]) {
    let parts = |line: &PickListLine| -> Vec<String> {
        line.parts.iter().map(|part| format!("{} of {}/{}", part.quantity, part.order_id, part.line)).collect()
    };
    let mut table = Table::new(&["bin", "lot", "units", "stock key", "description", "for"]);
    for Stop { line, place, quantity, first: _ } in stops(lines) {
        let (bin, lot) = place.map_or(("not there", ""), |place| (place.bin.as_str(), place.lot.as_str()));
        let (bin, lot, units, key) = (bin.to_owned(), lot.to_owned(), quantity.to_string(), key(&line.stock_key));
        table.push(vec![bin, lot, units, key, line.description.clone(), parts(line).join(", ")]);
    }
    let row = |line: &PickListLine| {
        json!({
            "stock_key": key(&line.stock_key), "description": line.description, "quantity": line.quantity,
            "for": parts(line), "scan_codes": line.scan_codes, "substitutes": line.substitutes, "weighed": line.weighed,
            "components": line.components.iter().map(|part| json!({
                "item": part.item, "units_per_kit": part.units_per_kit,
            })).collect::<Vec<_>>(),
            "places": line.places.iter().map(|place| json!({
                "bin": place.bin, "walk_order": place.walk_order, "lot": place.lot, "expiry_date": place.expiry_date,
                "quantity": place.quantity,
            })).collect::<Vec<_>>(),
        })
    };
    print(client.output, &table, &json!({ "lines": lines.iter().map(row).collect::<Vec<_>>() }));
}

fn capacity(client: &Client, days: &[feed::CapacityReported]) {
    let mut table = Table::new(&["date", "hour", "units", "planned"]);
    let mut rows = Vec::new();
    for day in days {
        let (units, planned) = (day.day_capacity_units, day.day_planned_units);
        table.push(vec![day.date.clone(), "all".to_owned(), units.to_string(), planned.to_string()]);
        for hour in &day.hours {
            let (units, planned) = (hour.capacity_units.to_string(), hour.planned_units.to_string());
            table.push(vec![day.date.clone(), hour.hour.to_string(), units, planned]);
        }
        rows.push(json!({
            "date": day.date, "day_capacity_units": units, "day_planned_units": planned,
            "hours": day.hours.iter().map(|hour| json!({
                "hour": hour.hour, "capacity_units": hour.capacity_units, "planned_units": hour.planned_units,
            })).collect::<Vec<_>>(),
        }));
    }
    print(client.output, &table, &json!({ "days": rows }));
}

impl WorkVerb {
    pub(crate) async fn execute(self, call: &CallFlags) -> Result<(), Failure> {
        use fulfillment_service_client::FulfillmentServiceClient as Api;
        match self {
            Self::Show { target, order } => {
                let client = Client::new(target, call)?;
                let request = GetFulfillmentOrderRequest { node: client.node().await?, order_id: order };
                show_order(&client, ask!(client.cluster, Api, get_fulfillment_order, request)?.fulfillment_order);
            }
            Self::Hold { target, once, order, reason } => {
                let client = Client::new(target, call)?;
                let (node, request_id) = (client.node().await?, once.id());
                let request = HoldFulfillmentOrderRequest { node, request_id, order_id: order, reason };
                show_order(&client, ask!(client.cluster, Api, hold_fulfillment_order, request)?.fulfillment_order);
            }
            Self::Resume { target, once, order } => {
                let client = Client::new(target, call)?;
                let (node, request_id) = (client.node().await?, once.id());
                let request = ResumeFulfillmentOrderRequest { node, request_id, order_id: order };
                show_order(&client, ask!(client.cluster, Api, resume_fulfillment_order, request)?.fulfillment_order);
            }
            Self::Reject { target, once, order, reason } => {
                let client = Client::new(target, call)?;
                let (node, request_id) = (client.node().await?, once.id());
                let request =
                    RejectFulfillmentOrderRequest { node, request_id, order_id: order, reason: reason.wire() };
                let done = ask!(client.cluster, Api, reject_fulfillment_order, request)?;
                show_order(&client, done.fulfillment_order);
                tell_reported(&done.exception_ids);
            }
            Self::Short { target, once, allocation, found, reason } => {
                let client = Client::new(target, call)?;
                let (node, request_id) = (client.node().await?, once.id());
                let allocation = Some(allocation.into());
                let request = ReportShortPickRequest { node, request_id, allocation, found, reason: reason.wire() };
                let done = ask!(client.cluster, Api, report_short_pick, request)?;
                client.tasks(done.task.as_slice());
                tell_reported(&[done.exception_id]);
            }
            Self::Weigh { target, once, allocation, grams } => {
                let client = Client::new(target, call)?;
                let (node, request_id) = (client.node().await?, once.id());
                let allocation = Some(allocation.into());
                let request = PickWeighedRequest { node, request_id, allocation, weight_grams: grams };
                client.tasks(ask!(client.cluster, Api, pick_weighed, request)?.task.as_slice());
            }
            Self::Wave { target, once, cut_off, accepted_until, max } => {
                let client = Client::new(target, call)?;
                let request = CreateWaveRequest {
                    node: client.node().await?,
                    request_id: once.id(),
                    cut_off_time_ms: cut_off,
                    accepted_until_ms: accepted_until,
                    max_allocations: max,
                };
                let done = ask!(client.cluster, Api, create_wave, request)?;
                if done.left_for_labour > 0 {
                    hint!("{} units stay for a later wave: the labour is used up", done.left_for_labour);
                }
                waves(&client, done.wave.as_slice());
            }
            Self::Waves { target, limit } => {
                let client = Client::new(target, call)?;
                let mut request =
                    ListWavesRequest { node: client.node().await?, page_size: 1_000, page_token: String::new() };
                let mut found = Vec::new();
                loop {
                    let page = ask!(client.cluster, Api, list_waves, request.clone())?;
                    found.extend(page.waves);
                    if page.next_page_token.is_empty() || found.len() >= limit {
                        break;
                    }
                    request.page_token = page.next_page_token;
                }
                found.truncate(limit);
                waves(&client, &found);
            }
            Self::PickList { target, wave, order, file } => {
                let client = Client::new(target, call)?;
                let (node, order_id) = (client.node().await?, order);
                let Some(file) = file else {
                    let request = GetPickListRequest { node, wave, order_id };
                    pick_list(&client, &ask!(client.cluster, Api, get_pick_list, request)?.lines);
                    return Ok(());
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
            Self::Capacity { target, once, date, day_units, hours } => {
                use labour_service_client::LabourServiceClient as Labour;
                let client = Client::new(target, call)?;
                let node = client.node().await?;
                let (Some(date), Some(day_capacity_units)) = (date, day_units) else {
                    let days =
                        ask!(client.cluster, Labour, list_capacity, ListCapacityRequest { node: node.clone() })?.days;
                    capacity(&client, &days);
                    return Ok(());
                };
                let hour = |(hour, capacity_units)| SetHourCapacity { hour, capacity_units };
                let hours = hours.into_iter().map(hour).collect();
                let request = SetCapacityRequest { node, request_id: once.id(), date, day_capacity_units, hours };
                capacity(&client, ask!(client.cluster, Labour, set_capacity, request)?.capacity.as_slice());
                hint!("waves are cut to it; promises are not: see `work capacity --help`");
            }
        }
        Ok(())
    }
}

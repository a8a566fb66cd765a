//! Pick lists, packing slips and labels for printing.
//!
//! Must not know: print formats, which are in [`crate::paper`].

use stockmesh_proto::common::v1::PackedLine;
use stockmesh_proto::convert;
use stockmesh_proto::desk::v1::ParcelLabel;
use stockmesh_proto::node::v1::*;
use stockmesh_service::status::to_status;
use stockmesh_types::{OrderId, Reason, Reject};
use tonic::{Request, Status};

use super::parcel::{Content, ContentLine, content};
use super::recipients::missing;
use super::{NodeApi, optional, parse_outbound as parse};
use crate::carrier::{Parcel, named};
use crate::copies::items::full_name;
use crate::copies::recipients::{Known, Taken, Wanted};
use crate::paper::{Label, Sheet, Slip, to_pdf};
use crate::pick_list::{Stop, stops};
use crate::writer::View;

fn unspecified() -> Reject {
    Reject::new(Reason::UnspecifiedEnum, "format is not one that is known").field("format")
}

fn format_of(given: i32) -> Result<DocumentFormat, Reject> {
    DocumentFormat::try_from(given).map_err(|_| unspecified())
}

/// Renders a sheet in a format.
fn printed(sheet: &Sheet, format: DocumentFormat) -> Result<(String, Vec<u8>), Reject> {
    match format {
        DocumentFormat::Unspecified | DocumentFormat::Pdf => Ok(("application/pdf".to_owned(), to_pdf(sheet))),
        DocumentFormat::Text => Ok(("text/plain; charset=utf-8".to_owned(), sheet.to_text().into_bytes())),
        DocumentFormat::Zpl => {
            let message = "ZPL is for labels: take PDF or text";
            Err(Reject::new(Reason::InvalidValue, message).field("format"))
        }
    }
}

pub(super) async fn pick_list(
    api: &NodeApi,
    request: &Request<PrintPickListRequest>,
) -> Result<PrintPickListResponse, Status> {
    let body = request.get_ref();
    let prepared = || Ok((parse::pick_list_of(body.wave, &body.order_id)?, format_of(body.format)?));
    let (of, format) = prepared().map_err(|reject: Reject| to_status(&reject))?;
    let title = if body.wave > 0 {
        format!("Pick list, wave {}", body.wave)
    } else {
        format!("Pick list, order {}", body.order_id)
    };
    let lines = api.look(request, &body.node, move |view: &View<'_>| crate::pick_list::pick_list(view, &of)).await?;
    let lines = stops(&lines).iter().flat_map(pick_rows).collect();
    let sheet = Sheet { title, lines, ..Sheet::default() };
    let (content_type, content) = printed(&sheet, format).map_err(|reject| to_status(&reject))?;
    Ok(PrintPickListResponse { content_type, content })
}

fn pick_rows(stop: &Stop<'_>) -> Vec<String> {
    let Stop { line, place, quantity, first } = stop;
    let key = convert::stock_key(&line.stock_key, "stock_key").map(|key| key.to_string()).unwrap_or_default();
    let unit = if line.weighed { "g" } else { "x" };
    let at = match place {
        None => "not there".to_owned(),
        Some(PickPlace { bin, lot, expiry_date, .. }) => {
            let lot = if lot.is_empty() { String::new() } else { format!("  lot {lot} {expiry_date}") };
            format!("{bin}{lot}").trim().to_owned()
        }
    };
    let mut rows = vec![format!("[ ] {at:<12} {quantity:>6} {unit} {key}  {}", line.description)];
    if !first {
        return rows;
    }
    for part in &line.parts {
        let id = convert::allocation_id(&part.allocation, "allocation").map(|id| id.to_string()).unwrap_or_default();
        rows.push(format!("      {:>6} for order {} line {} ({id})", part.quantity, part.order_id, part.line));
    }
    for PickListComponent { item, description, units_per_kit } in &line.components {
        rows.push(format!("      kit: {units_per_kit} x {item}  {description}"));
    }
    if !line.substitutes.is_empty() {
        rows.push(format!("      where the order allows it: {}", line.substitutes.join(", ")));
    }
    if !line.scan_codes.is_empty() {
        rows.push(format!("      scan: {}", line.scan_codes.join(", ")));
    }
    rows.push(String::new());
    rows
}

fn slip_rows(line: &ContentLine) -> Vec<String> {
    let ContentLine { line, stock_key, description, quantity, later, serials } = line;
    if *quantity == 0 {
        return vec![format!("{line:>4}         {stock_key}  {description}: {later} follow")];
    }
    let mut rows = vec![format!("{line:>4}  {quantity:>6} x {stock_key}  {description}")];
    if !serials.is_empty() {
        rows.push(format!("              serial numbers: {}", serials.join(", ")));
    }
    if *later > 0 {
        rows.push(format!("              {later} more follow"));
    }
    rows
}

pub(super) async fn packing_slip(
    api: &NodeApi,
    request: &Request<PrintPackingSlipRequest>,
) -> Result<PrintPackingSlipResponse, Status> {
    let body = request.get_ref();
    let prepared = || {
        let order = OrderId::new(&body.order_id).map_err(|reject| reject.field("order_id"))?;
        let shipment = optional(&body.shipment_id, OrderId::new).map_err(|reject| reject.field("shipment_id"))?;
        Ok((order, shipment, format_of(body.format)?))
    };
    let (order, shipment, format) = prepared().map_err(|reject: Reject| to_status(&reject))?;
    let parcel = content(api, request, &body.node, &order, shipment.as_ref()).await?;
    let mut title = format!("Packing slip, order {order}");
    if !parcel.shipment_id.is_empty() {
        title = format!("{title}, shipment {}", parcel.shipment_id);
    }
    let recipient = api.recipient(request, &body.node, &order, parcel.is_open).await?;
    let to = addressed(api, &recipient, &parcel);
    if matches!(format, DocumentFormat::Unspecified | DocumentFormat::Pdf) {
        let (hosted, ..) = api.admit(request, &body.node).map_err(|reject| to_status(&reject))?;
        let skus = parcel.lines.iter().map(|line| line.stock_key.item.to_string()).collect();
        let master = hosted.items.find(skus).await;
        let cells = |line: &ContentLine| {
            let sku = line.stock_key.item.to_string();
            let known = master.get(&sku).filter(|item| !item.name.is_empty());
            let mut name = known.map_or_else(|| line.description.clone(), full_name);
            if !line.serials.is_empty() {
                name = format!("{name} (serial numbers: {})", line.serials.join(", "));
            }
            let sku = master.get(&sku).map_or(sku.as_str(), crate::copies::items::current_sku).to_owned();
            [name, sku, line.quantity.to_string(), if line.later > 0 { line.later.to_string() } else { String::new() }]
        };
        let (from, goods) = (api.sites().sender(&body.node), parcel.lines.iter().map(cells).collect());
        let content = Slip { order_id: order.to_string(), to, from, goods }.to_pdf();
        return Ok(PrintPackingSlipResponse { content_type: "application/pdf".to_owned(), content });
    }
    let mut rows = parties(&recipient, to, &body.node);
    rows.extend(parcel.lines.iter().flat_map(slip_rows));
    let sheet = Sheet { title, lines: rows, ..Sheet::default() };
    let (content_type, content) = printed(&sheet, format).map_err(|reject| to_status(&reject))?;
    Ok(PrintPackingSlipResponse { content_type, content })
}

/// Name and address, a line each; country and postal code where no address is known.
fn addressed(api: &NodeApi, recipient: &Known, parcel: &Content) -> Vec<String> {
    let (lines, has_address) = if parcel.destination.is_empty() {
        (recipient.lines(), matches!(recipient, Known::Recipient(known) if known.address.is_some()))
    } else {
        let lines = api.sites().address(&parcel.destination);
        let has_address = lines.len() > 1;
        (lines, has_address)
    };
    let place = (!has_address && !parcel.ship_to.is_empty()).then(|| parcel.ship_to.clone());
    lines.into_iter().chain(place).collect()
}

/// The recipient and the node, above the lines of a packing slip.
fn parties(recipient: &Known, to: Vec<String>, node: &str) -> Vec<String> {
    let names = std::iter::once("to").chain(std::iter::repeat(""));
    let mut rows: Vec<_> = names.zip(to).map(|(name, line)| format!("{name:<6}{line}")).collect();
    if *recipient == Known::NotYet {
        rows.push("      (name and address have not come from the desk yet)".to_owned());
    }
    rows.extend([format!("from  {node}"), String::new()]);
    rows
}

pub(super) async fn label(api: &NodeApi, request: &Request<CreateLabelRequest>) -> Result<CreateLabelResponse, Status> {
    let body = request.get_ref();
    let prepared = || {
        let (_, node, _) = api.admit(request, &body.node)?;
        let shipment_id = OrderId::new(&body.shipment_id).map_err(|reject| reject.field("shipment_id"))?;
        let order_id = OrderId::new(&body.order_id).map_err(|reject| reject.field("order_id"))?;
        if body.weight_grams < 0 {
            let message = format!("weight_grams is {}", body.weight_grams);
            return Err(Reject::new(Reason::QuantityNotPositive, message).field("weight_grams"));
        }
        Ok((node, shipment_id, order_id, named(&body.carrier)?, format_of(body.format)?))
    };
    let (node, shipment_id, order_id, carrier, format) = prepared().map_err(|reject: Reject| to_status(&reject))?;
    let held = content(api, request, &body.node, &order_id, Some(&shipment_id)).await?;
    let (hosted, ..) = api.admit(request, &body.node).map_err(|reject| to_status(&reject))?;
    let weight_grams = match &hosted.recipients {
        _ if body.weight_grams > 0 => body.weight_grams,
        Some(recipients) => recipients.label_grams(shipment_id.to_string()).await.ok().flatten().unwrap_or(held.grams),
        None => held.grams,
    };
    let recipient = api.recipient(request, &body.node, &order_id, held.is_open && !body.without_recipient).await?;
    if recipient == Known::NotYet {
        return Err(missing(&order_id));
    }
    // Carriers take parcels to customers whose address is known. All others go by labels of the node's own.
    let is_sent = matches!(&recipient, Known::Recipient(known) if known.address.is_some());
    let asks = is_sent && body.carrier.is_empty() && !order_id.as_str().starts_with("transfer/");
    let mut packing = body.packing.clone().unwrap_or_default();
    if packing.lines.is_empty() {
        let packed = |line: &ContentLine| PackedLine {
            line: line.line,
            item: line.stock_key.item.to_string(),
            quantity: line.quantity,
        };
        packing.lines = held.lines.iter().filter(|line| line.quantity > 0).map(packed).collect();
    }
    let wanted = Wanted { order_id: order_id.to_string(), shipment_id: shipment_id.to_string(), weight_grams, packing };
    let taken = if asks { api.carrier_label(request, &body.node, wanted).await? } else { Taken::ByNobody };
    let to = addressed(api, &recipient, &held);
    let parcel = Parcel { node, shipment_id, order_id, to, weight_grams };
    let label_follows = taken == Taken::Later;
    let finished = || {
        let ParcelLabel { carrier, tracking, sscc, zpl, pdf, customs_forms } = match taken {
            Taken::By(label) => *label,
            Taken::Later => ParcelLabel::default(),
            Taken::ByNobody if body.without_test_carrier && body.carrier.is_empty() => ParcelLabel::default(),
            Taken::ByNobody => {
                let tracking = carrier.take_on(&parcel)?;
                ParcelLabel { carrier: carrier.name().to_owned(), tracking, ..ParcelLabel::default() }
            }
        };
        let Parcel { node, shipment_id, order_id, to, weight_grams } = &parcel;
        let label = Label {
            carrier: if label_follows { "Carrier's label follows".to_owned() } else { carrier.clone() },
            tracking: tracking.clone(),
            sscc,
            shipment_id: shipment_id.to_string(),
            order_id: order_id.to_string(),
            to: to.clone(),
            node: node.to_string(),
            weight_grams: *weight_grams,
        };
        let drawn = || label.draw(&api.sites().sender(node.as_str()));
        let (content_type, content) = match format {
            DocumentFormat::Zpl => {
                let content = if zpl.is_empty() { drawn().to_zpl().into_bytes() } else { zpl };
                ("application/vnd.zebra-zpl".to_owned(), content)
            }
            DocumentFormat::Pdf | DocumentFormat::Unspecified => {
                ("application/pdf".to_owned(), if pdf.is_empty() { drawn().to_pdf() } else { pdf })
            }
            DocumentFormat::Text => printed(&label.to_sheet(), format)?,
        };
        Ok(CreateLabelResponse { carrier, tracking, content_type, content, label_follows, customs_forms })
    };
    finished().map_err(|reject: Reject| to_status(&reject))
}

//! Steps at the packing table: shipping a parcel, and printing its papers.

use stockmesh_proto::common::v1::{PackedLine, Packing};
use stockmesh_proto::node::v1::{CreateLabelRequest, DocumentFormat, ShipItemsRequest, ShipLine};
use stockmesh_service::web::forms::encoded;
use stockmesh_types::{AllocationId, Reason, Reject};

use super::parcels;
use crate::floor::pace::Units;
use crate::floor::picking::steps::allocation;
use crate::floor::steps::{Doing, Done};
use crate::floor::texts::filled;
use crate::paper::printers::Printer;
use crate::warehouse::batches::is_held;
use crate::warehouse::equipment::{self, Bulk};

/// Heaviest parcel, grams.
const HEAVIEST: i64 = 2_000_000;

/// The carrier and tracking number that the packer named; both may be empty.
fn named_carrier(doing: &Doing<'_>) -> Result<(String, String), Reject> {
    let (carrier, tracking) = (doing.form.get("carrier").trim(), doing.form.get("tracking").trim());
    if carrier.is_empty() && !tracking.is_empty() {
        return Err(Reject::new(Reason::MissingField, doing.t().needs_carrier).field("carrier"));
    }
    Ok((carrier.to_owned(), tracking.to_owned()))
}

/// Weight, size and goods of the parcel. It refuses what `ShipItems` would refuse, before a label is paid for. Goods that their customer picks up
/// are refused too, which `ShipItems` does only if a carrier is named.
async fn packed(doing: &Doing<'_>) -> Result<(i64, Packing), Reject> {
    let lines = doing.form.lines("line")?.into_iter().filter_map(|(id, units)| Some((id.parse().ok()?, units)));
    let lines: Vec<(AllocationId, i64)> = lines.filter(|(_, units)| *units > 0).collect();
    let (t, chosen, weighed) = (doing.t(), doing.form.get("box").to_owned(), doing.form.optional("grams")?);
    if weighed.is_some_and(|grams| !(1..=HEAVIEST).contains(&grams)) {
        return Err(Reject::new(Reason::InvalidValue, t.warehouse.wh_no_weight).field("grams"));
    }
    // A form without a handheld has no step number: only the node can tell that it is sent again.
    let is_new = doing.step.is_some();
    let read = doing.floor.hosted(&doing.person.node)?.node.read(move |view| {
        let (mut goods, mut packing) = (Bulk::default(), Packing::default());
        for (id, quantity) in lines {
            let work = view.state.open_allocation(id);
            if is_new && work.is_none_or(|work| work.left() < quantity) {
                return Err(Reject::new(Reason::ExceedsAllocation, t.warehouse.parcel_changed));
            }
            let Some(work) = work else { continue };
            if work.handling.is_fetched() {
                let message =
                    format!("the customer of order {} picks the goods up here: set them aside", work.order_id);
                return Err(Reject::new(Reason::FetchedHere, message));
            }
            if is_new && is_held(view, &work.order_id) {
                return Err(Reject::new(Reason::OnHold, t.warehouse.order_is_held));
            }
            goods = goods.and(Bulk::of(view, &work.stock_key.item, quantity));
            packing.lines.push(PackedLine { line: work.line, item: work.stock_key.item.to_string(), quantity });
        }
        let equipment = equipment::read(view.archive);
        let size =
            equipment.boxes.iter().find(|size| size.name == chosen).or_else(|| equipment::box_for(&equipment, goods));
        let size = size.cloned().unwrap_or_default();
        let packing =
            Packing { length_mm: size.length_mm, width_mm: size.width_mm, height_mm: size.height_mm, ..packing };
        Ok((weighed.unwrap_or(goods.grams.saturating_add(size.weight_grams.into())), packing))
    });
    read.await
}

fn label_request(doing: &Doing<'_>, printer: Option<&Printer>, shipment_id: String) -> CreateLabelRequest {
    CreateLabelRequest {
        node: doing.site(),
        shipment_id,
        order_id: doing.form.get("order").to_owned(),
        format: printer.map_or(DocumentFormat::Zpl, Printer::format).into(),
        without_test_carrier: true,
        ..CreateLabelRequest::default()
    }
}

async fn print_forms(doing: &Doing<'_>, forms: &[Vec<u8>]) -> Result<(), Reject> {
    for form in forms {
        let printer = doing.floor.office_printer.as_ref().ok_or_else(no_printer)?;
        printer.print(&doing.t().order(doing.form.get("order")), form).await?;
    }
    Ok(())
}

/// Books a parcel with a carrier, ships it, and prints its label and customs papers.
pub(in crate::floor) async fn ship(doing: &Doing<'_>) -> Result<Done, Reject> {
    let order_id = doing.form.get("order").to_owned();
    let (lines, named) = (ship_lines(doing)?, named_carrier(doing)?);
    let (weight_grams, packing) = packed(doing).await?;
    let shipment_id = doing.document(order_id.trim_start_matches("transfer/"));
    let printer = doing.floor.printer_at(doing.form.get("station"));
    let label = CreateLabelRequest {
        weight_grams,
        packing: Some(packing),
        ..label_request(doing, printer.as_ref(), shipment_id.clone())
    };
    // Asked again for the same shipment, the carrier gives the same label.
    let label = doing.before().call(label).await?;
    let (carrier, tracking) = if label.label_follows {
        // The desk tells its name with the label that follows.
        ("carrier".to_owned(), String::new())
    } else if label.carrier.is_empty() {
        named
    } else {
        (label.carrier, label.tracking)
    };
    let pack = lines.iter().map(|line| line.quantity).fold(0, i64::saturating_add);
    let (node, request_id) = (doing.site(), doing.request_id.clone());
    crate::floor::warehouse::steps::park(doing).await?;
    doing
        .node()
        .call(ShipItemsRequest { node, request_id, shipment_id: shipment_id.clone(), lines, carrier, tracking })
        .await?;
    doing.worked(Units { pick: 0, pack });
    let t = doing.t();
    let is_part = doing.form.get("part") == "yes";
    let order = if is_part { t.packing.this_parcel.to_owned() } else { t.order(&order_id) };
    let said = match &printer {
        None => t.said_shipped,
        Some(printer) => match printer.print(&t.order(&order_id), &label.content).await {
            Ok(()) if label.label_follows => t.said_own_label,
            Ok(()) => t.said_printed,
            // The parcel has left all the same.
            Err(silent) => {
                tracing::warn!(error = %silent, "a label does not print");
                t.said_no_label
            }
        },
    };
    // A parcel that was packed without Wi-Fi leads nobody to its label.
    let is_unseen = printer.is_none() && doing.step.is_some() && doing.form.get("waits") != "yes";
    if let Some(recipients) = &doing.floor.hosted(&doing.person.node)?.recipients
        && (is_unseen || said == t.said_no_label)
        && let Err(error) = recipients.set_unprinted(shipment_id.clone()).await
    {
        tracing::warn!(%error, "a label that nobody has printed is not listed");
    }
    let mut said = filled(said, &[("order", &order)]);
    let lacks_forms = print_forms(doing, &label.customs_forms).await.is_err();
    if !label.customs_forms.is_empty() {
        said = format!("{said}. {}", t.warehouse.attach_customs);
    }
    let trolley = Some(doing.form.get("trolley")).filter(|name| !name.is_empty());
    let trolley = trolley.map(|name| format!("&trolley={}", encoded(name))).unwrap_or_default();
    let go = if is_part || printer.is_none() || lacks_forms {
        format!("/parcel?order={order_id}&shipment={shipment_id}{trolley}")
    } else {
        format!("/pack?last={order_id}{trolley}")
    };
    Ok(Done { said, go: Some(go) })
}

/// Prints the label of a parcel again.
pub(in crate::floor) async fn label_again(doing: &Doing<'_>) -> Result<Done, Reject> {
    let printer = doing.floor.printer_at(doing.form.get("station"));
    let label =
        doing.node().call(label_request(doing, printer.as_ref(), doing.form.get("shipment").to_owned())).await?;
    printer.ok_or_else(no_printer)?.print(&doing.t().order(doing.form.get("order")), &label.content).await?;
    Done::said(doing.t().said_prints)
}

pub(in crate::floor) async fn customs(doing: &Doing<'_>) -> Result<Done, Reject> {
    print_forms(doing, &parcels::customs_forms(doing.floor, doing.person, doing.form.get("shipment")).await).await?;
    Done::said(doing.t().warehouse.attach_customs)
}

pub(in crate::floor) async fn slip(doing: &Doing<'_>) -> Result<Done, Reject> {
    let order = doing.form.get("order");
    let pdf = parcels::slip_pdf(doing.floor, doing.person, order, doing.form.get("shipment")).await?;
    doing.floor.office_printer.as_ref().ok_or_else(no_printer)?.print(&doing.t().order(order), &pdf).await?;
    Done::said(doing.t().packing.slip_prints)
}

/// The lines of a parcel or a handover that have units.
pub(in crate::floor) fn ship_lines(doing: &Doing<'_>) -> Result<Vec<ShipLine>, Reject> {
    let mut lines = Vec::new();
    for (id, quantity) in doing.form.lines("line")?.into_iter().filter(|(_, quantity)| *quantity > 0) {
        let units = doing.form.units(id, doing.today)?;
        lines.push(ShipLine { allocation: allocation(id)?, quantity, units, substitute: None });
    }
    Ok(lines)
}

pub(in crate::floor) fn no_printer() -> Reject {
    Reject::new(Reason::PrinterSilent, "no printer is set up for this: open the document instead")
}

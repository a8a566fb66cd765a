//! Steps that the office must decide on: a new barcode, and a delivery without an order. They use up no step number, and a repeat changes nothing.

use stockmesh_node_core::site::scan;
use stockmesh_proto::convert::short_text;
use stockmesh_proto::desk::v1::site_finding::About;
use stockmesh_proto::desk::v1::{FindingState, FoundBarcode, SiteFinding, UnorderedDelivery, UnorderedLine};
use stockmesh_service::request::new_request_id;
use stockmesh_types::gtin::spellings;
use stockmesh_types::{Reason, Reject, quantity};

use super::office::set_barcode;
use crate::actor::MAX_LINES;
use crate::copies::items::Finding;
use crate::floor::steps::{Doing, Done};
use crate::grpc::Hosted;
use crate::grpc::parse::stock_key_of_token;

/// Open findings of a site: the desk is asked about each one every few seconds.
const MAX_FINDINGS: usize = 200;
const RECEIVE: &str = "NodeService/ReceiveStock";

/// The site, if the person may add a finding to it.
async fn site<'a>(doing: &Doing<'a>) -> Result<&'a Hosted, Reject> {
    doing.floor.judged(doing.person, RECEIVE)?;
    let hosted = doing.floor.hosted(&doing.person.node)?;
    if doing.floor.api.sites().desk().is_none() {
        return Err(Reject::new(Reason::InvalidValue, "this site has no desk that could approve it"));
    }
    if hosted.items.findings().await.len() >= MAX_FINDINGS {
        return Err(Reject::new(Reason::TooManyDocuments, "too many barcodes and deliveries wait for the office"));
    }
    Ok(hosted)
}

fn finding(doing: &Doing<'_>, about: About) -> Finding {
    let report =
        SiteFinding { finding_id: new_request_id(), person: doing.person.name().to_owned(), about: Some(about) };
    Finding { key: doing.document("floor"), report, ..Finding::default() }
}

pub(in crate::floor) async fn barcode(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (hosted, code) = (site(doing).await?, scan::read(doing.form.get("code"), doing.today)?.code);
    if let Some(bundle) = hosted.items.bundles().find(&code) {
        return Err(Reject::new(Reason::CodeInUse, format!("this barcode belongs to {}", bundle.sku)).field("code"));
    }
    let found = FoundBarcode { item: doing.form.get("item").to_owned(), code: spellings(&code).swap_remove(0) };
    // A late repeat must not bring back a code that the office has rejected meanwhile.
    if !hosted.items.knows_finding(doing.document("floor")).await? {
        set_barcode(hosted, doing.person.name(), &found, true).await?;
        hosted.items.add_finding(finding(doing, About::Barcode(found))).await?;
    }
    Done::said(doing.t().stock.said_attached)
}

pub(in crate::floor) async fn delivery(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (hosted, form) = (site(doing).await?, doing.form);
    let scanned = form.lines("line")?;
    if !(1..=MAX_LINES).contains(&scanned.len()) {
        return Err(Reject::new(Reason::TooManyLines, format!("a delivery has 1 to {MAX_LINES} items")).field("line"));
    }
    let mut lines = Vec::new();
    for (id, units) in scanned {
        let (item, quantity) = (stock_key_of_token(id)?.item.to_string(), quantity::positive(units, "line")?);
        lines.push(UnorderedLine { item, quantity, units: form.units(id, doing.today)? });
    }
    ["supplier", "note"].into_iter().try_for_each(|name| short_text(form.get(name), 64, name))?;
    let delivery = UnorderedDelivery {
        supplier_id: form.get("supplier").to_owned(),
        delivery_note: form.get("note").to_owned(),
        lines,
    };
    hosted.items.add_finding(finding(doing, About::Delivery(delivery))).await?;
    hosted.items.add_note(form.get("supplier"), form.get("note")).await?;
    Done::said(doing.t().receiving.said_reported)
}

/// Takes a rejected finding off the list.
pub(in crate::floor) async fn dismiss(doing: &Doing<'_>) -> Result<Done, Reject> {
    doing.floor.judged(doing.person, RECEIVE)?;
    let (items, key) = (doing.floor.items(doing.person), doing.form.get("finding"));
    if items
        .findings()
        .await
        .iter()
        .any(|finding| finding.key == key && finding.answer.state() == FindingState::Rejected)
    {
        items.update_finding(key, None).await?;
    }
    Done::said(doing.t().said_put_right)
}

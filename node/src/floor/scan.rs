//! Opens the page for a scanned code: an order, a pickup, a delivery, a bin, a receipt or an item. An item's code opens the most urgent order that
//! needs the item, if there is one.
//!
//! Must not know: the actions on that page.

use std::sync::Arc;

use axum::extract::State;
use axum::http::Uri;
use axum::response::Response;
use stockmesh_node_core::outbound::{OutboundKey, OutboundValue};
use stockmesh_node_core::site::{Inbound, InboundLine, Label, scan as codes};
use stockmesh_node_core::{Document, DocumentKind};
use stockmesh_service::web::forms::encoded;
use stockmesh_types::{ItemId, OrderId, Reason, Reject};

use super::lists::next_of;
use super::page::{redirect, refused};
use super::people::Person;
use super::waiting::{OpenOrder, Stage, orders};
use super::{Floor, query};
use crate::writer::View;

/// Most pickups whose codes are compared with a scanned code. Each comparison takes thousands of hashes.
const MOST_CODES: usize = 1_000;

/// The page of an order that is open here.
fn of_order(code: &str, open: &[OpenOrder]) -> Option<String> {
    open.iter().find(|order| order.order_id.as_str().eq_ignore_ascii_case(code)).map(next_of)
}

/// Whether a code identifies a delivery: by its number, its reference, its ship notice, or the tracking number on its boxes.
fn is_of(id: &OrderId, delivery: &Inbound, code: &str) -> bool {
    let names = [id.as_str(), &delivery.reference].into_iter();
    let noticed = delivery.notices.iter().flat_map(|notice| [notice.notice_id.as_str(), &notice.tracking]);
    names.chain(noticed).any(|name| name.eq_ignore_ascii_case(code))
}

/// The most urgent order that needs an item. An order at the packing table comes before an order that is still to be picked.
fn of_item(view: &View<'_>, item: &ItemId, open: &[OpenOrder]) -> Option<String> {
    let of_item = view.state.open_work().filter(|(_, work)| work.stock_key.item == *item);
    let needing: Vec<_> = of_item.map(|(_, work)| (&work.order_id, work.to_pick(), work.left())).collect();
    let needs = |order: &&OpenOrder| {
        let units = |to_pick, left| if order.stage == Stage::Pick { to_pick } else { left };
        needing.iter().any(|(id, to_pick, left)| **id == order.order_id && units(*to_pick, *left) > 0)
    };
    let at = |stage| open.iter().filter(move |order| order.stage == stage).find(needs);
    at(Stage::Pack).or_else(|| at(Stage::Pick)).map(next_of)
}

/// The page of the next delivery that is `wanted`.
fn of_delivery(view: &View<'_>, wanted: impl Fn(&OrderId, &Inbound) -> bool) -> Option<String> {
    let found = view.state.site().awaited(1, view.state.date_of(view.now), wanted).pop()?;
    Some(format!("/receive?delivery={}", encoded(&found.inbound_id)))
}

/// The delivery that an item is expected with.
fn expected_with(view: &View<'_>, item: &ItemId) -> Option<String> {
    let is_it = |line: &InboundLine| line.stock_key.as_ref().is_some_and(|key| key.item == item.as_str());
    of_delivery(view, |_, delivery| delivery.lines.iter().any(|line| line.received < line.expected && is_it(line)))
}

/// Whether a code looks like the number of an announced return.
fn is_return(code: &str) -> bool {
    code.strip_prefix("R-")
        .is_some_and(|rest| !rest.is_empty() && rest.bytes().all(|byte| byte.is_ascii_alphanumeric()))
}

/// The page that a code opens.
///
/// # Errors
/// [`Reason::UnknownScan`], [`Reason::AmbiguousScan`].
pub fn page_of(view: &View<'_>, code: &str) -> Result<String, Reject> {
    let open = orders(view);
    let direct = || {
        let order = of_order(code, &open);
        let bin = || Label::new(code, "bin").ok().filter(|bin| !bin.is_none() && view.state.site().bin(bin).is_some());
        order
            .or_else(|| of_delivery(view, |id, delivery| is_of(id, delivery, code)))
            .or_else(|| bin().map(|bin| format!("/bin?bin={}", encoded(bin.as_str()))))
    };
    if let Some(found) = direct() {
        return Ok(found);
    }
    let item = codes::read(code, view.state.date_of(view.now)).and_then(|scanned| view.state.resolve(&scanned));
    let item = match item {
        Ok(found) => ItemId::new(&found.item)?,
        Err(reject) if reject.reason == Reason::AmbiguousScan => return Err(reject),
        Err(_) => {
            let known = OrderId::new(code).ok();
            let document = known.as_ref().and_then(|id| view.archive.document(DocumentKind::Sale, id));
            if matches!(document, Some(Document::Sale(_))) {
                return Ok(format!("/return?sale={}", encoded(code)));
            }
            if known.is_some_and(|order| view.state.work_of_order(&order, view.archive).is_ok()) {
                return Ok(format!("/parcel?order={}", encoded(code)));
            }
            // Only the coordinator knows the numbers of announced returns.
            if is_return(code) {
                return Ok(format!("/return?sale={}", encoded(code)));
            }
            let message = format!("nothing here has the code {code}");
            return Err(Reject::new(Reason::UnknownScan, message));
        }
    };
    let scanned = |page: String| format!("{page}&scanned={}", encoded(code));
    let page = of_item(view, &item, &open).or_else(|| expected_with(view, &item)).map(scanned);
    Ok(page.unwrap_or_else(|| format!("/item?item={}", encoded(item.as_str()))))
}

/// The pickup whose customer brings this code.
async fn of_customer(floor: &Floor, person: &Person, code: &str) -> Option<String> {
    if !(6..=12).contains(&code.len()) || !code.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let pickups = |view: &View<'_>| {
        let waiting = view.state.outbound().iter().filter_map(|(key, value)| match (key, value) {
            (OutboundKey::Pickup(id), OutboundValue::Pickup(pickup)) => Some((id.clone(), pickup.clone())),
            _ => None,
        });
        Ok(waiting.take(MOST_CODES).collect::<Vec<_>>())
    };
    let waiting = floor.look(person, "PickupService/HandOverPickup", pickups).await.ok()?;
    let (given, code) = (code, code.to_owned());
    // Hashing takes its time: not on the node's thread.
    let found = tokio::task::spawn_blocking(move || waiting.into_iter().find(|(_, pickup)| pickup.is_code(&code)));
    found.await.ok()?.map(|(id, _)| format!("/pickup?id={}&code={given}", encoded(id.as_str())))
}

/// Opens the page for a scanned code.
pub async fn scan(State(floor): State<Arc<Floor>>, person: Person, uri: Uri) -> Response {
    let code = query(&uri, "code");
    if code.is_empty() {
        return redirect("/");
    }
    if let Some(pickup) = of_customer(&floor, &person, &code).await {
        return redirect(&pickup);
    }
    let bundles = floor.items(&person).bundles();
    let look = move |view: &View<'_>| match page_of(view, &code) {
        Err(reject) if reject.reason == Reason::UnknownScan => {
            let scanned = codes::read(&code, view.state.date_of(view.now)).ok();
            let bundle = scanned.and_then(|scanned| bundles.find(&scanned.code)).ok_or(reject)?;
            Ok(format!("/item?item={}", encoded(&bundle.sku)))
        }
        found => found,
    };
    match floor.look(&person, "StockService/ResolveScan", look).await {
        Ok(page) => redirect(&page),
        Err(reject) => refused(&floor, &person, &reject),
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::feed::v1::ShipNotice;

    use super::*;

    #[test]
    fn a_delivery_is_found_by_what_stands_on_its_boxes() {
        let notice = ShipNotice { notice_id: "ASN-7".into(), tracking: "1Z999".into(), ..ShipNotice::default() };
        let delivery = Inbound { reference: "PO-2217".into(), notices: vec![notice], ..Inbound::default() };
        for (code, found) in
            [("po-2217", true), ("po/PO-2217", true), ("1z999", true), ("asn-7", true), ("PO-2218", false)]
        {
            assert_eq!(is_of(&OrderId::new("po/PO-2217").unwrap(), &delivery, code), found, "{code}");
        }
    }
}

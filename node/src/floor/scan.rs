//! Opens the page for a scanned code: an order, a pickup, a delivery, a bin, a receipt or an item. Other text is searched for.
//!
//! A scan only shows. The packing table is the exception: there, an item goes into the most urgent parcel that needs it and that nobody has.
//!
//! Must not know: the actions on that page.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::State;
use axum::http::{HeaderMap, Uri};
use axum::response::Response;
use stockmesh_node_core::outbound::{OutboundKey, OutboundValue};
use stockmesh_node_core::site::{Inbound, Label, scan as codes};
use stockmesh_node_core::{Document, DocumentKind};
use stockmesh_proto::node::v1::Trolley;
use stockmesh_service::clock::now_ms;
use stockmesh_service::web::forms::encoded;
use stockmesh_types::gtin::spellings;
use stockmesh_types::{ItemId, OrderId, Reason, Reject};

use super::frame::page::{redirect, refused};
use super::lists::next_of;
use super::people::Person;
use super::waiting::{OpenOrder, Stage, orders};
use super::warehouse::trolley_address;
use super::{Floor, handheld, query};
use crate::warehouse::batches::loads;
use crate::warehouse::equipment;
use crate::writer::View;

/// Most pickups whose codes are compared with a scanned code. Each comparison takes thousands of hashes.
const MOST_CODES: usize = 1_000;

/// The page of an order or a transfer that is open here.
fn of_order(code: &str, open: &[OpenOrder]) -> Option<String> {
    let fits = |id: &str| [id, id.trim_start_matches("transfer/")].iter().any(|name| name.eq_ignore_ascii_case(code));
    open.iter().find(|order| fits(order.order_id.as_str())).map(next_of)
}

/// Whether a code identifies a delivery: by its number, its reference, its ship notice, or the tracking number on its boxes.
fn is_of(id: &OrderId, delivery: &Inbound, code: &str) -> bool {
    let names = [id.as_str(), &delivery.reference].into_iter();
    let noticed = delivery.notices.iter().flat_map(|notice| [notice.notice_id.as_str(), &notice.tracking]);
    names.chain(noticed).any(|name| name.eq_ignore_ascii_case(code))
}

/// The orders that have units of an item to pick or to pack, with those units, the most urgent first.
pub(super) fn wanting<'a>(view: &View<'_>, item: &ItemId, open: &'a [OpenOrder]) -> Vec<(&'a OpenOrder, i64)> {
    let mut units: BTreeMap<(&OrderId, Stage), i64> = BTreeMap::new();
    for (_, work) in view.state.open_work().filter(|(_, work)| work.stock_key.item == *item) {
        *units.entry((&work.order_id, Stage::Pick)).or_default() += work.to_pick();
        *units.entry((&work.order_id, Stage::Pack)).or_default() += work.left();
    }
    let wanted = open.iter().filter_map(|order| Some((order, *units.get(&(&order.order_id, order.stage))?)));
    wanted.filter(|(_, units)| *units > 0).collect()
}

/// The page of the next delivery that is `wanted`.
fn of_delivery(view: &View<'_>, wanted: impl Fn(&OrderId, &Inbound) -> bool) -> Option<String> {
    let found = view.state.site().awaited(1, view.state.date_of(view.now), wanted).pop()?;
    Some(format!("/receive?delivery={}", encoded(&found.inbound_id)))
}

/// Whether a code looks like the number of an announced return, and not like a bin such as R-01.
fn is_return(code: &str) -> bool {
    code.strip_prefix("R-").is_some_and(|rest| rest.len() >= 4 && rest.bytes().all(|byte| byte.is_ascii_alphanumeric()))
}

/// The target of a scan.
#[derive(Debug)]
pub enum Target {
    /// A page.
    Page(String),
    /// The first of these parcels that nobody has, or else back to the list.
    Parcels(Vec<String>),
}

/// The page on which a code was scanned.
#[derive(Clone, Debug, Default)]
pub struct Place {
    /// Its path, without the slash.
    pub list: String,
    /// The trolley that is being packed; empty: none.
    pub trolley: String,
}

/// The page of a trolley or a tote. On the list of picks, an empty trolley starts its batch.
fn of_trolley(view: &View<'_>, code: &str, at: &Place, open: &[OpenOrder]) -> Option<String> {
    let equipment = equipment::read(view.archive);
    let (Trolley { name, .. }, tote) = equipment::scanned(&equipment, code)?;
    let load = loads(view).into_iter().find(|load| load.batch.trolley == *name && !load.is_picking());
    let Some(load) = load.filter(|load| tote > 0 && load.batch.slots.iter().any(|slot| slot.totes > 0)) else {
        return Some(format!("{}&at={}", trolley_address(name), encoded(&at.list)));
    };
    let slot = load.batch.slots.iter().find(|slot| (slot.tote..slot.tote + slot.totes).contains(&tote));
    Some(match slot {
        Some(slot) if load.put_backs.contains(&slot.order_id) && !load.begun.contains(&slot.order_id) => {
            "/refused".to_owned()
        }
        Some(slot) => of_order(&slot.order_id, open)?,
        None => format!("/pack?trolley={name}&note=empty"),
    })
}

/// The target of a code.
///
/// # Errors
/// [`Reason::UnknownScan`], [`Reason::AmbiguousScan`].
pub fn target_of(view: &View<'_>, code: &str, at: &Place) -> Result<Target, Reject> {
    let open = orders(view);
    let direct = || {
        let order = of_order(code, &open).or_else(|| of_trolley(view, code, at, &open));
        let bin = || Label::new(code, "bin").ok().filter(|bin| !bin.is_none() && view.state.site().bin(bin).is_some());
        order
            .or_else(|| of_delivery(view, |id, delivery| is_of(id, delivery, code)))
            .or_else(|| bin().map(|bin| format!("/bin?bin={}", encoded(bin.as_str()))))
    };
    if let Some(found) = direct() {
        return Ok(Target::Page(found));
    }
    let item = codes::read(code, view.state.date_of(view.now)).and_then(|scanned| view.state.resolve(&scanned));
    let item = match item {
        Ok(found) => ItemId::new(&found.item)?,
        Err(reject) if reject.reason == Reason::AmbiguousScan => return Err(reject),
        Err(_) => {
            let known = OrderId::new(code).ok();
            let document = known.as_ref().and_then(|id| view.archive.document(DocumentKind::Sale, id));
            if matches!(document, Some(Document::Sale(_))) {
                return Ok(Target::Page(format!("/return?sale={}", encoded(code))));
            }
            let mut ids = known.into_iter().chain(OrderId::new(&format!("transfer/{code}")).ok());
            if ids.any(|order| view.state.work_of_order(&order, view.archive).is_ok()) {
                return Ok(Target::Page(format!("/parcel?order={}", encoded(code))));
            }
            // Only the coordinator knows the numbers of announced returns.
            if is_return(code) {
                return Ok(Target::Page(format!("/return?sale={}", encoded(code))));
            }
            let message = format!("nothing here has the code {code}");
            return Err(Reject::new(Reason::UnknownScan, message));
        }
    };
    if at.list == "pack" {
        let wanted =
            wanting(view, &item, &open).into_iter().map(|(order, _)| order).filter(|order| order.stage == Stage::Pack);
        let (here, elsewhere): (Vec<_>, Vec<_>) = wanted.partition(|order| order.trolley == at.trolley);
        if !here.is_empty() {
            return Ok(Target::Parcels(here.into_iter().map(next_of).collect()));
        }
        if !elsewhere.is_empty() || !at.trolley.is_empty() {
            return Ok(Target::Page(format!("/pack?trolley={}&note=other", encoded(&at.trolley))));
        }
    }
    Ok(Target::Page(format!(
        "/item?item={}{}",
        encoded(item.as_str()),
        if at.list == "put-away" { "&from=" } else { "" }
    )))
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
pub async fn scan(State(floor): State<Arc<Floor>>, person: Person, headers: HeaderMap, uri: Uri) -> Response {
    let code = query(&uri, "code");
    if code.is_empty() {
        return redirect("/");
    }
    if let Some(pickup) = of_customer(&floor, &person, &code).await {
        return redirect(&pickup);
    }
    let code = floor.items(&person).item_of(code).await;
    let bundles = floor.items(&person).bundles();
    let (at, scanned) = (Place { list: query(&uri, "at"), trolley: query(&uri, "trolley") }, encoded(&code));
    let back = format!("/pack?trolley={}&note=taken", encoded(&at.trolley));
    let look = move |view: &View<'_>| match target_of(view, &code, &at) {
        Err(reject) if reject.reason == Reason::UnknownScan => {
            let scanned = codes::read(&code, view.state.date_of(view.now)).unwrap_or_default();
            Ok(Target::Page(match bundles.find(&scanned.code) {
                Some(bundle) => format!("/item?item={}", encoded(&bundle.sku)),
                None if scanned.is_gtin => format!("/barcode?code={}", spellings(&scanned.code).swap_remove(0)),
                None => format!("/find?q={}", encoded(&code)),
            }))
        }
        found => found,
    };
    match floor.look(&person, "StockService/ResolveScan", look).await {
        Ok(Target::Page(page)) => redirect(&page),
        Ok(Target::Parcels(jobs)) => {
            let job = floor.team.claim_first(&person.node, (&handheld(&headers), person.name()), jobs, now_ms());
            redirect(&job.map_or(back, |job| format!("{job}&scanned={scanned}")))
        }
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

//! The steps of an order, each within the caller's transaction: load, apply the rule, write the history, store.
//!
//! Must not know: request ids, roles, other services.

use kit::approvals::Decision;
use kit::store::{Connection, Stop, audit, params};
use stockmesh_desk_core::purchases::{
    MAX_NOTE, amendment, check_length, line_of, placing, pricing, state_name, states,
};
use stockmesh_office_proto::v1::{
    AmendPurchaseRequest, ClosePurchaseRequest, ConfirmPurchaseRequest, DecidePurchaseRequest, Purchase, PurchaseDraft,
    PurchaseState,
};
use stockmesh_proto::coordinator::v1::PurchaseOrder;
use stockmesh_types::{Currency, Money, Principal, Reason, Reject};

use super::history::{self, differences, event, note};
use super::quotes::{self, active_supplier, items_of};
use super::tables::{self, get};
use super::{Actor, approval, sync};
use crate::suppliers;

/// Loads an order as its next version. `seen` is the version that the caller saw; `None`: any.
fn load(connection: &Connection, id: &str, seen: Option<u64>) -> Result<Purchase, Stop> {
    let order = get(connection, id)?;
    states::check_version(&order, seen.unwrap_or(order.version))?;
    Ok(Purchase { version: order.version + 1, ..order })
}

fn if_given(version: u64) -> Option<u64> {
    (version != 0).then_some(version)
}

pub(super) fn store(connection: &Connection, order: Purchase) -> Result<Purchase, Stop> {
    tables::put(connection, &order)?;
    if order.is_syncing {
        sync::queue().enqueue(connection, &order.purchase_order_id, &())?;
    }
    Ok(order)
}

/// Makes priced content a new draft of the actor's.
fn begin(connection: &Connection, actor: &Actor, content: Purchase, origin: &str) -> Result<Purchase, Stop> {
    let mut order = Purchase { version: 1, created_by: actor.by.to_string(), created_time_ms: actor.now_ms, ..content };
    order.set_state(PurchaseState::Draft);
    states::add_author(&mut order, &actor.by);
    note(connection, actor, &order.purchase_order_id, "Created", origin)?;
    Ok(order)
}

pub(super) fn create(
    connection: &Connection,
    actor: &Actor,
    draft: &PurchaseDraft,
    origin: &str,
) -> Result<Purchase, Stop> {
    let content = quotes::priced(connection, actor, Purchase::default(), draft)?;
    let content = Purchase { purchase_order_id: tables::next_id(connection)?, ..content };
    store(connection, begin(connection, actor, content, origin)?)
}

/// Creates a draft with the next number.
pub fn create_draft(connection: &Connection, actor: &Actor, draft: &PurchaseDraft) -> Result<Purchase, Stop> {
    create(connection, actor, draft, "")
}

pub fn duplicate(connection: &Connection, actor: &Actor, id: &str) -> Result<Purchase, Stop> {
    let order = get(connection, id)?;
    let supplier = active_supplier(connection, &order.supplier_id)?;
    let quotes = quotes::read(connection, actor, &supplier, items_of(&order))?;
    create(connection, actor, &pricing::copy(&order, &quotes, &supplier.currency_code), &format!("Copy of {id}"))
}

pub fn edit(
    connection: &Connection,
    actor: &Actor,
    id: &str,
    version: u64,
    draft: &PurchaseDraft,
) -> Result<Purchase, Stop> {
    let mut before = load(connection, id, Some(version))?;
    states::edit(&mut before, &actor.by)?;
    let order = quotes::priced(connection, actor, before.clone(), draft)?;
    if order != before {
        history::record(connection, actor, id, event("Edited", "", differences(&actor.locale, &before, &order)))?;
    }
    store(connection, order)
}

/// Refuses to buy an item whose range has ended. `at` is the position of its line in the request.
fn check_not_ended(connection: &Connection, at: usize, item: &str) -> Result<(), Stop> {
    let sql = "SELECT name FROM catalog_item WHERE item = ?1 AND lifecycle = 'ended'";
    let name: Option<String> = connection.optional(sql, params![item])?;
    let Some(name) = name else { return Ok(()) };
    let message = format!("{name} ({item}) has ended: take it off the order, or make it active again");
    Err(Reject::new(Reason::InvalidValue, message).field(format!("lines[{at}].item")).into())
}

pub fn submit(connection: &Connection, actor: &Actor, id: &str, version: u64) -> Result<Purchase, Stop> {
    let mut order = load(connection, id, Some(version))?;
    states::submit(&mut order, &actor.by)?;
    let supplier = active_supplier(connection, &order.supplier_id)?;
    let quotes = quotes::read(connection, actor, &supplier, items_of(&order))?;
    let minimum = Money { currency: Currency::new(&supplier.currency_code)?, minor: supplier.minimum_order_minor };
    order.lines.iter().enumerate().try_for_each(|(at, line)| check_not_ended(connection, at, &line.item))?;
    pricing::check_dates(&order, actor.today)?;
    pricing::check_terms(&order, &quotes, minimum)?;
    pricing::appraise(&mut order, &quotes)?;
    order.supplier_id = supplier.supplier_id;
    order.refusal.clear();
    approval::seek(connection, actor, &mut order)?;
    store(connection, order)
}

/// Submits an order of another system, which the coordinator has validated. It was agreed there, so packs, minimums and dates are not checked.
pub fn import(
    connection: &Connection,
    actor: &Actor,
    given: &PurchaseOrder,
    author: Option<&Principal>,
) -> Result<Purchase, Stop> {
    if tables::find(connection, &given.purchase_order_id)?.is_some() {
        let message = format!("purchase order {} exists already", given.purchase_order_id);
        return Err(Reject::new(Reason::DocumentIdReused, message).field("purchase_order_id").into());
    }
    let supplier_id = match suppliers::resolve_entered(connection, &given.supplier)? {
        Some(supplier) => supplier.supplier_id,
        None => suppliers::adopt(connection, &given.supplier)?,
    };
    let mut order = begin(connection, actor, Purchase { supplier_id, ..placing::draft_of(given) }, "Imported")?;
    states::submit(&mut order, author.unwrap_or(&actor.by))?;
    let quotes = quotes::read(connection, actor, &quotes::supplier_of(connection, &order)?, items_of(&order))?;
    pricing::appraise(&mut order, &quotes)?;
    approval::seek(connection, actor, &mut order)?;
    store(connection, order)
}

pub fn decide(connection: &Connection, actor: &Actor, request: &DecidePurchaseRequest) -> Result<Purchase, Stop> {
    let mut order = load(connection, &request.purchase_order_id, Some(request.version))?;
    states::require_waiting(&order)?;
    approval::decide(connection, actor, &mut order, request)?;
    store(connection, order)
}

/// Amends an open order. If that needs a second person, the result has the `amendment` beside the order that stands.
pub fn amend(connection: &Connection, actor: &Actor, request: &AmendPurchaseRequest) -> Result<Purchase, Stop> {
    let id = &request.purchase_order_id;
    let before = load(connection, id, if_given(request.version))?;
    let (change, mut order) = (quotes::priced_amendment(connection, actor, &before, request)?, before.clone());
    for (at, entry) in request.lines.iter().enumerate() {
        let (item, ordered) = line_of(&before, entry.line).map_or((&entry.item, 0), |old| (&old.item, old.quantity));
        if entry.quantity > ordered {
            check_not_ended(connection, at, item)?;
        }
    }
    if amendment::is_rescheduling(&order, &change) {
        amendment::reschedule(&mut order, &change)?;
        history::record(
            connection,
            actor,
            id,
            event("Rescheduled", &change.reason, differences(&actor.locale, &before, &order)),
        )?;
    } else {
        amendment::propose(&mut order, change, &actor.by)?;
        approval::seek(connection, actor, &mut order)?;
    }
    store(connection, order)
}

/// Notes that the supplier was sent the present revision. `how`: "by mail to …".
pub fn mark_sent(connection: &Connection, actor: &Actor, id: &str, how: &str) -> Result<Purchase, Stop> {
    let mut order = get(connection, id)?;
    states::send(&mut order, actor.now_ms)?;
    note(connection, actor, id, format!("Sent {how}").trim_end(), "")?;
    store(connection, order)
}

/// Records the supplier's confirmation and dates.
pub fn confirm(connection: &Connection, actor: &Actor, request: &ConfirmPurchaseRequest) -> Result<Purchase, Stop> {
    let before = load(connection, &request.purchase_order_id, if_given(request.version))?;
    let mut order = before.clone();
    states::confirm(&mut order, request, actor.today, actor.now_ms)?;
    let entry = event("Confirmed", &request.supplier_reference, differences(&actor.locale, &before, &order));
    history::record(connection, actor, &request.purchase_order_id, entry)?;
    store(connection, order)
}

pub fn close(connection: &Connection, actor: &Actor, request: &ClosePurchaseRequest) -> Result<Purchase, Stop> {
    let ClosePurchaseRequest { purchase_order_id: id, version, reason, .. } = request;
    check_length(reason, MAX_NOTE, "reason")?;
    let mut order = load(connection, id, if_given(*version))?;
    states::close(&mut order, actor.now_ms)?;
    approval::close_request(connection, actor, &mut order, Decision::Reject)?;
    audit::record(connection, &actor.by, "purchase.closed", id)?;
    note(connection, actor, id, state_name(order.state()), reason)?;
    store(connection, order)
}

/// Cancels an order of which the supplier delivers nothing. It counts against their performance.
pub fn cancel_for_supplier(connection: &Connection, actor: &Actor, id: &str, reason: &str) -> Result<Purchase, Stop> {
    let request =
        ClosePurchaseRequest { purchase_order_id: id.to_owned(), reason: reason.to_owned(), ..Default::default() };
    let mut order = close(connection, actor, &request)?;
    order.lines.iter().for_each(|line| amendment::keep_ordered(&mut order.cut_lines, line));
    store(connection, order)
}

pub fn dismiss_refusal(connection: &Connection, actor: &Actor, id: &str) -> Result<Purchase, Stop> {
    let mut order = get(connection, id)?;
    if !std::mem::take(&mut order.refusal).is_empty() {
        note(connection, actor, id, "Refusal dismissed", "")?;
    }
    store(connection, order)
}

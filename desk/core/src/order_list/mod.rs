//! An order's row in the list of orders, as a pure function of its facts; and the rules of notes on orders.
//!
//! State and units come from the order's story, and amounts from its account, so the list agrees with the order's page. The row does not depend on
//! the order in which facts arrive, or on the day: lateness follows from its due day when it is read.
//! Must not know: tables, the customer's details.

mod first_promises;
pub mod fulfilment;

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_office_proto::v1::{
    ListedOrder, ListedOrderSite, OrderDelayReason, OrderDue, OrderListState, OrderListView,
};
use stockmesh_proto::common::v1::OrderLine;
use stockmesh_proto::desk::v1::{OrderStory, StoryParcel};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_types::{Reason, Reject};

use crate::payments::{Claims, claims};
use crate::story::{Told, Words, story};
use first_promises::FirstPromises;

/// Longest note, in characters.
const MAX_NOTE: usize = 2_000;

/// Whether a fact of an order can change its row or its returns. Picks can't, and they are most of a large order's facts.
#[must_use]
pub fn changes_row(fact: &Fact) -> bool {
    matches!(
        fact,
        Fact::OrderPlaced(_)
            | Fact::OrderTaxChanged(_)
            | Fact::OrderPromised(_)
            | Fact::OrderLineCancelled(_)
            | Fact::OrderHeld(_)
            | Fact::OrderHoldLifted(_)
            | Fact::ShipmentDispatched(_)
            | Fact::PickupStaged(_)
            | Fact::PickupClosed(_)
            | Fact::ReturnReceived(_)
            | Fact::ReturnInspected(_)
            | Fact::RefundCommitted(_)
            | Fact::RefundPaidOffline(_)
    )
}

/// Whether goods of an order came back, or were refunded as if they had.
#[must_use]
pub fn has_returns(facts: &[Told]) -> bool {
    facts.iter().any(|told| match &told.body.fact {
        Some(Fact::ReturnReceived(_)) => true,
        Some(Fact::RefundCommitted(refund)) => refund.with_return,
        _ => false,
    })
}

/// Builds an order's row, without the fields that are filled when it is read; `None`: no fact says that the order was placed.
#[must_use]
pub fn listed_order(facts: &[Told]) -> Option<ListedOrder> {
    let order = facts.iter().find_map(|told| match &told.body.fact {
        Some(Fact::OrderPlaced(placed)) if !placed.adds => placed.order.as_ref(),
        _ => None,
    })?;
    let pickup_node = order.delivery.as_ref().map(|terms| terms.pickup_node.clone()).filter(|node| !node.is_empty());
    let (claims, promises, holds) = (claims(facts)?, FirstPromises::of(facts), holds(facts));
    let story = plain_story(facts)?;
    let mut sites: BTreeSet<&String> = story.parcels.iter().map(|parcel| &parcel.node).collect();
    sites.extend(&pickup_node);
    let site = |node: &String| ListedOrderSite { node: node.clone(), ..ListedOrderSite::default() };
    let mut row = ListedOrder {
        order_id: story.order_id.clone(),
        placed_time_ms: story.placed_time_ms,
        customer_id: story.customer_id.clone(),
        channel: story.channel.clone(),
        currency_code: story.currency_code.clone(),
        total_minor: claims.account.charged_minor - claims.account.cancelled_minor,
        refunded_minor: refunded_minor(&claims),
        units: story.lines.iter().map(|line| line.ordered - line.cancelled).sum(),
        state: state(&story).into(),
        sites: sites.into_iter().map(site).collect(),
        ..ListedOrder::default()
    };
    if is_open(row.state()) {
        row.holds = holds;
        add_open_work(&mut row, &story, &promises, pickup_node.as_deref());
    }
    Some(row)
}

/// Units of an order that wait for stock, by item.
#[must_use]
pub fn backorders(facts: &[Told]) -> BTreeMap<String, i64> {
    let mut units: BTreeMap<String, i64> = BTreeMap::new();
    for line in plain_story(facts).into_iter().flat_map(|story| story.lines).filter(|line| line.waiting > 0) {
        *units.entry(line.item).or_default() += line.waiting;
    }
    units
}

/// Whether an order in this state has units that are neither shipped nor cancelled.
#[must_use]
pub fn is_open(state: OrderListState) -> bool {
    use OrderListState::{Cancelled, PickedUp, Shipped, Unspecified};
    !matches!(state, Shipped | PickedUp | Cancelled | Unspecified)
}

fn state(story: &OrderStory) -> OrderListState {
    let all_are = |state: &str| !story.parcels.is_empty() && story.parcels.iter().all(|parcel| parcel.state == state);
    match story.state.as_str() {
        "cancelled" => OrderListState::Cancelled,
        "left" if all_are("fetched") => OrderListState::PickedUp,
        "left" => OrderListState::Shipped,
        "held" => OrderListState::OnHold,
        "partly_left" => OrderListState::PartlyShipped,
        "waiting" => OrderListState::WaitingForStock,
        _ if all_are("ready") => OrderListState::ReadyForPickup,
        _ => OrderListState::ToShip,
    }
}

/// Fills in the views and due days of an open order and of its sites.
fn add_open_work(row: &mut ListedOrder, story: &OrderStory, promises: &FirstPromises<'_>, pickup_node: Option<&str>) {
    let (is_held, is_waiting) = (!row.holds.is_empty(), story.lines.iter().any(|line| line.waiting > 0));
    let views = |has_work: bool, is_ready: bool| -> Vec<i32> {
        let all = [
            (OrderListView::Held, is_held),
            (OrderListView::Waiting, is_waiting),
            (OrderListView::ToShip, has_work && !is_held),
            (OrderListView::ReadyForPickup, is_ready),
        ];
        all.into_iter().filter(|(_, is_in)| *is_in).map(|(view, _)| i32::from(view)).collect()
    };
    let parcels = |state: &str| -> Vec<&StoryParcel> { story.parcels.iter().filter(|of| of.state == state).collect() };
    let (promised, ready) = (parcels("promised"), parcels("ready"));
    let mut dues: Vec<OrderDue> = promised.iter().flat_map(|parcel| promises.due_in(parcel)).collect();
    for site in &mut row.sites {
        let parcel = promised.iter().find(|parcel| parcel.node == site.node);
        let is_ready = ready.iter().any(|parcel| parcel.node == site.node);
        if parcel.is_some() || is_ready || pickup_node == Some(site.node.as_str()) {
            let has_work = parcel.is_some_and(|parcel| parcel.units.iter().any(|units| promises.may_ship(units.line)));
            site.views = views(has_work, is_ready);
        }
        let dates = dues.iter().filter(|due| due.node == site.node).map(|due| &due.date);
        site.due_date = dates.min().cloned().unwrap_or_default();
    }
    // Counted by lines, because an order that is older than the desk has no promised parcels.
    let may_ship: i64 = story.lines.iter().filter(|line| promises.may_ship(line.line)).map(|line| line.promised).sum();
    let staged: i64 = ready.iter().flat_map(|parcel| &parcel.units).map(|units| units.quantity).sum();
    row.views = views(may_ship > staged, staged > 0);
    dues.extend(story.lines.iter().filter_map(|line| promises.due_out_of_stock(line)));
    row.due = dues.into_iter().min_by(|one, other| (&one.date, one.reason).cmp(&(&other.date, other.reason)));
    if let Some(due) = row.due.as_mut().filter(|_| is_held) {
        due.set_reason(OrderDelayReason::OnHold);
    }
}

/// Reasons of the holds that are not lifted.
fn holds(facts: &[Told]) -> Vec<i32> {
    let mut holds = BTreeSet::new();
    for told in by_time(facts) {
        match &told.body.fact {
            Some(Fact::OrderHeld(held)) => holds.extend(held.hold.as_ref().map(|hold| hold.reason)),
            Some(Fact::OrderHoldLifted(lifted)) => holds.retain(|reason| *reason != lifted.reason),
            _ => {}
        }
    }
    holds.into_iter().collect()
}

/// Sorts facts as the story does.
pub(crate) fn by_time(facts: &[Told]) -> Vec<&Told> {
    let mut sorted: Vec<&Told> = facts.iter().collect();
    sorted.sort_by_key(|&told| (told.body.time_ms, &told.participant, told.epoch, told.seq));
    sorted
}

/// Lines of an order by number, added ones included.
pub(crate) fn ordered_lines(facts: &[Told]) -> BTreeMap<u32, &OrderLine> {
    let orders = facts.iter().filter_map(|told| match &told.body.fact {
        Some(Fact::OrderPlaced(placed)) => placed.order.as_ref(),
        _ => None,
    });
    orders.flat_map(|order| &order.lines).map(|line| (line.line, line)).collect()
}

/// The story for its figures, without names of items and days. Earlier promises are left out: only events need them, and comparing two takes time
/// quadratic in their lines.
pub(crate) fn plain_story(facts: &[Told]) -> Option<OrderStory> {
    let (promises, mut others): (Vec<&Told>, Vec<&Told>) =
        by_time(facts).into_iter().partition(|told| matches!(told.body.fact, Some(Fact::OrderPromised(_))));
    others.extend(promises.last().copied());
    story(others.into_iter().cloned().collect(), &Words { items: &BTreeMap::new(), day_of: &|_| String::new() })
}

/// Refunds of goods and charges that were supplied. Cancelled ones have left the total already.
pub(crate) fn refunded_minor(claims: &Claims) -> i64 {
    let for_cancelled: i64 = claims.grants.iter().filter(|grant| grant.cancelled).map(|grant| grant.amount_minor).sum();
    claims.account.refunded_minor - for_cancelled
}

/// Checks the text of a note, and returns it trimmed, with `\n` between its lines.
///
/// # Errors
/// An empty or long text, or control characters; the field is `text`.
pub fn note_text(text: &str) -> Result<String, Reject> {
    let text = text.trim().replace("\r\n", "\n");
    let reject = if text.is_empty() {
        Reject::new(Reason::MissingField, "the note is empty")
    } else if text.chars().count() > MAX_NOTE {
        Reject::new(Reason::TextTooLong, format!("a note has at most {MAX_NOTE} characters"))
    } else if text.contains(|letter: char| letter.is_control() && !matches!(letter, '\n' | '\t')) {
        Reject::new(Reason::InvalidValue, "the note has control characters")
    } else {
        return Ok(text);
    };
    Err(reject.field("text"))
}

//! Callers of the coordinator: orders and their cancellation, supply, transfers, policies.

use prost::Message as _;
use rand::RngExt;
use sha2::{Digest, Sha256};
use stockmesh_coordinator_core::{ExceptionFilter, PurchaseOrderFilter, State, TransferFilter};
use stockmesh_proto::FEATURE_LEVEL;
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::coordinator::v1::{self as api, grant_policy};
use stockmesh_proto::feed::v1::ShipNotice;
use stockmesh_proto::raft::v1 as log;
use stockmesh_proto::raft::v1::command::Kind;
use stockmesh_types::{BusinessDate, LogTime};

use super::super::Mutant;
use super::super::replica::{Ask, own};
use super::super::world::World;
use super::setup::{item, place};
use super::{
    ITEMS, SITES, amendments, credits, doubles, hash_of, holds, key, one_of, plans, price, request_id, terms, units_of,
};

/// Draws a request, by the state of the replica `at`.
pub(super) fn draw(world: &mut World, at: u64) -> Option<(&'static str, Ask)> {
    let dice = world.random.random_range(0..140);
    if dice < 36 {
        return order(world);
    }
    if dice < 38 {
        return order_of_cart(world, at);
    }
    if (122..126).contains(&dice) {
        return doubles::draw(world, at);
    }
    let kind = match dice {
        38..42 => cart(world, at),
        42..54 => cancel(world, at),
        54..57 => recall(world),
        57..59 => Some(policy(world)),
        59..68 => purchase(world),
        68..75 => change_purchase(world, at),
        75..82 => Some(transfer(world)),
        82..90 => change_transfer(world, at),
        90..93 => credits::draw(world, at),
        93..97 => authorise(world, at),
        97..98 => cancel_authorisation(world, at),
        98..99 => resolve(world, at),
        99..100 => Some(update_item(world)),
        100..108 | 132..138 => amendments::amend(world, at),
        108..110 => terms::network_data(world, at),
        110..112 => terms::bid_prices(world),
        138..140 => Some(terms::closure(world)),
        112 => Some(raise_feature_level(world)),
        113..116 => plans::plan(world),
        116..122 => holds::change(world, at),
        _ => credits::draw(world, at),
    }?;
    Some(ask(world, kind))
}

pub(super) fn ask(world: &mut World, kind: Kind) -> (&'static str, Ask) {
    let name = stockmesh_coordinator_core::command_name(&kind);
    let number = world.callers.number();
    let mut command = own(kind);
    command.request_id = request_id(world.true_ms(), number);
    command.request_hash = hash_of(number).to_vec();
    (name, Ask::Command(Box::new(command)))
}

pub(super) fn wire_key(item: &str) -> Option<wire::StockKey> {
    key(item).as_ref().map(Into::into)
}

/// The date `days` from now.
pub(super) fn day(world: &World, days: i64) -> String {
    BusinessDate::from_days(LogTime(world.true_ms()).date().days() + days).to_string()
}

pub(super) fn order(world: &mut World) -> Option<(&'static str, Ask)> {
    let number = world.callers.number();
    // Some clients leave the time to the coordinator: a repeat is known without it.
    let placed_time_ms = if number.is_multiple_of(4) { 0 } else { world.true_ms() };
    let delivery = delivery(world);
    let random = &mut world.random;
    let mut lines = Vec::new();
    let together = number.is_multiple_of(7);
    for line in 1..=random.random_range(1..4) {
        let item = one_of(random, &ITEMS)?;
        let (units, step) = (random.random_range(1..5), random.random_range(0..50));
        lines.push(wire::OrderLine {
            line,
            stock_key: wire_key(item),
            quantity: units_of(item, units),
            price: price(units, step),
            allow_substitution: *item == "A" && random.random_range(0..2) == 0,
            ship_group: u32::from(together),
        });
    }
    use wire::ShortagePolicy::{AllOrNothing, Backorder, Cancel};
    let policies = [Backorder, Backorder, Cancel, AllOrNothing];
    let terms = [wire::PaymentTerms::Prepaid, wire::PaymentTerms::OnShipment, wire::PaymentTerms::OnAccount];
    let order = wire::Order {
        order_id: format!("o-{number}"),
        channel: "web".into(),
        placed_time_ms,
        customer: Some(wire::PartyRef { id: "c-1".into() }),
        ship_to: Some(place(510_000_000 + 10_000_000 * random.random_range(0..3))),
        currency_code: "GBP".into(),
        lines,
        shortage_policy: one_of(random, &policies).copied()?.into(),
        payment_terms: one_of(random, &terms).copied()?.into(),
        delivery,
        charges: if number.is_multiple_of(5) { vec![delivery_charge()] } else { Vec::new() },
    };
    Some(("CommitOrder", asked(order, world.incarnation)))
}

/// Delivery for 3.99, including VAT of 20 %.
fn delivery_charge() -> wire::OrderCharge {
    let tax = wire::TaxLine {
        jurisdiction: "GB".into(),
        regime: wire::TaxRegime::Vat.into(),
        rate_ppm: 200_000,
        taxable_minor: 333,
        tax_minor: 66,
    };
    let price = wire::LinePrice { sales_minor: 333, taxes: vec![tax], taxes_inside: true, ..Default::default() };
    wire::OrderCharge { charge: 1, kind: wire::ChargeKind::Delivery.into(), price: Some(price) }
}

/// Delivery terms that a customer wishes, mostly none.
fn delivery(world: &mut World) -> Option<wire::DeliveryTerms> {
    let has_services = !world.committed.network_data().0.carriers.is_empty();
    let nothing = wire::DeliveryTerms::default();
    match world.random.random_range(0..12) {
        0 | 1 => Some(wire::DeliveryTerms { deliver_by: day(world, 2), ..nothing }),
        2 => Some(wire::DeliveryTerms { pickup_node: some_site(world), ..nothing }),
        3 if has_services => {
            let service = (*one_of(&mut world.random, &terms::SERVICES)?).to_owned();
            Some(wire::DeliveryTerms { service, ..nothing })
        }
        _ => None,
    }
}

/// The request for an order. After a restore only finance may have the order, and its hash is then recomputed.
pub(super) fn asked(order: wire::Order, incarnation: u32) -> Ask {
    let hash = order_hash(&order);
    Ask::Order(Box::new(order), hash, String::new(), incarnation)
}

/// Hashes an order as the service does.
fn order_hash(order: &wire::Order) -> [u8; 32] {
    Sha256::digest(order.encode_to_vec()).into()
}

/// Creates, extends or releases a cart's reservation.
fn cart(world: &mut World, at: u64) -> Option<Kind> {
    let hold_seconds = world.random.random_range(60..900);
    if let Some(known) = some_cart(world, at).filter(|_| world.chance(400)) {
        let reservation_id = known.reservation_id;
        return Some(if world.chance(500) {
            Kind::ExtendReservation(log::ExtendReservation { reservation_id, hold_seconds })
        } else {
            Kind::ReleaseReservation(log::ReleaseReservation { reservation_id })
        });
    }
    let item = *one_of(&mut world.random, &ITEMS)?;
    let line = api::ReservationLine {
        line: 1,
        stock_key: wire_key(item),
        quantity: units_of(item, world.random.random_range(1..4)),
        ..Default::default()
    };
    let reservation = api::Reservation {
        reservation_id: format!("cart-{}", world.callers.number()),
        channel: "web".into(),
        ship_to: Some(place(510_000_000)),
        lines: vec![line],
        ..Default::default()
    };
    let allow_partial = world.chance(500);
    let (reservation, holds) = (Some(reservation), Vec::new());
    Some(Kind::CreateReservation(log::CreateReservation { reservation, hold_seconds, allow_partial, holds }))
}

fn some_cart(world: &mut World, at: u64) -> Option<api::Reservation> {
    let open = api::ReservationState::Open.into();
    let page = state(world, at).list_reservations(0, 100, open, "");
    one_of(&mut world.random, &page.items).cloned()
}

/// A cart becomes an order.
fn order_of_cart(world: &mut World, at: u64) -> Option<(&'static str, Ask)> {
    let cart = some_cart(world, at)?;
    let (kind, ask) = order(world)?;
    let Ask::Order(mut order, _, _, incarnation) = ask else { return None };
    let step = world.random.random_range(0..50);
    let line = |line: &api::ReservationLine| wire::OrderLine {
        line: line.line,
        stock_key: line.stock_key.clone(),
        quantity: line.quantity,
        price: price(line.quantity, step),
        ..wire::OrderLine::default()
    };
    order.lines = cart.lines.iter().map(line).collect();
    order.ship_to = cart.ship_to;
    let hash = order_hash(&order);
    Some((kind, Ask::Order(order, hash, cart.reservation_id, incarnation)))
}

pub(super) fn state(world: &World, at: u64) -> &State {
    &world.replicas[&at].state
}

/// A recently placed order.
pub(super) fn some_order(world: &mut World, at: u64) -> Option<api::OrderStatus> {
    let orders = state(world, at).counters().orders;
    let recent: Vec<u32> =
        state(world, at).order_indices(u32::try_from(orders.saturating_sub(20)).ok()?).take(40).collect();
    let chosen = *one_of(&mut world.random, &recent)?;
    state(world, at).order_at(chosen)
}

fn cancel(world: &mut World, at: u64) -> Option<Kind> {
    let status = some_order(world, at)?;
    let open: Vec<&api::OrderLineStatus> =
        status.lines.iter().filter(|line| line.ordered > line.cancelled + line.shipped).collect();
    if open.is_empty() && !world.chance(100) {
        return None;
    }
    let mut lines = Vec::new();
    if let Some(line) = one_of(&mut world.random, &open).filter(|line| line.line % 2 == 1) {
        let left = line.ordered - line.cancelled - line.shipped;
        lines.push(api::CancelLine { line: line.line, quantity: world.random.random_range(1..=left) });
    }
    Some(Kind::CancelOrder(log::CancelOrder { order_id: status.order?.order_id, lines }))
}

pub(super) fn some_site(world: &mut World) -> String {
    SITES[world.random.random_range(0..SITES.len())].0.to_owned()
}

fn recall(world: &mut World) -> Option<Kind> {
    let (node, item) = (some_site(world), *one_of(&mut world.random, &ITEMS)?);
    let quantity = units_of(item, 1);
    Some(Kind::RecallRights(log::RecallRights { node, stock_key: wire_key(item), quantity }))
}

fn policy(world: &mut World) -> Kind {
    let random = &mut world.random;
    let nodes = match random.random_range(0..2) {
        0 => grant_policy::Nodes::NodeKind(wire::NodeKind::Store.into()),
        _ => grant_policy::Nodes::Node("st-1".into()),
    };
    let items = match random.random_range(0..2) {
        0 => grant_policy::Items::Segment("A".into()),
        _ => grant_policy::Items::StockKey(wire_key("B").unwrap_or_default()),
    };
    let policy = api::GrantPolicy {
        nodes: Some(nodes),
        items: Some(items),
        floor: random.random_range(0..3),
        walk_in_reserve: random.random_range(0..3),
        version: 0,
    };
    Kind::SetGrantPolicies(log::SetGrantPolicies { policies: vec![policy], expected_version: 0 })
}

fn purchase_line(world: &mut World, line: u32) -> Option<api::PurchaseOrderLine> {
    let item = *one_of(&mut world.random, &ITEMS[..5])?;
    let quantity = units_of(item, world.random.random_range(1..9));
    Some(api::PurchaseOrderLine {
        line,
        stock_key: wire_key(item),
        quantity,
        cost_minor: 7 * quantity,
        ..Default::default()
    })
}

fn purchase(world: &mut World) -> Option<Kind> {
    let number = world.callers.number();
    let mut lines = Vec::new();
    for line in 1..=world.random.random_range(1..3) {
        lines.push(purchase_line(world, line)?);
    }
    let days = world.random.random_range(0..4);
    let purchase_order = Some(api::PurchaseOrder {
        purchase_order_id: format!("p-{number}"),
        supplier: "s-1".into(),
        node: some_site(world),
        currency_code: "GBP".into(),
        expected_date: day(world, days),
        lines,
        ..Default::default()
    });
    Some(Kind::CreatePurchaseOrder(log::CreatePurchaseOrder { purchase_order }))
}

fn change_purchase(world: &mut World, at: u64) -> Option<Kind> {
    let page = state(world, at).list_purchase_orders(0, 100, &PurchaseOrderFilter::default());
    let may_be_over = world.chance(100);
    let over = |state: api::PurchaseOrderState| {
        use api::PurchaseOrderState::{Cancelled, Closed, Received};
        [Received, Closed, Cancelled].contains(&state)
    };
    let known: Vec<_> = page.items.into_iter().filter(|one| may_be_over || !over(one.state())).collect();
    let order = one_of(&mut world.random, &known)?.clone();
    let purchase_order_id = order.purchase_order_id.clone();
    let days = world.random.random_range(0..5);
    let expected_date = day(world, days);
    Some(match world.random.random_range(0..6) {
        0 | 1 => {
            let mut line = order.lines.first()?.clone();
            let more = units_of(&line.stock_key.as_ref()?.item, world.random.random_range(0..3));
            line.quantity = line.received.max(1) + more;
            line.cost_minor = 7 * line.quantity;
            (line.received, line.claimed) = (0, 0);
            let (revision, lines) = (0, vec![line]);
            Kind::AmendPurchaseOrder(log::AmendPurchaseOrder { purchase_order_id, revision, expected_date, lines })
        }
        2 | 3 => {
            let notice_id = format!("n-{}", world.callers.number());
            let notice = ShipNotice { notice_id, expected_date, ..ShipNotice::default() };
            Kind::RecordShipNotice(log::RecordShipNotice { purchase_order_id, notice: Some(notice) })
        }
        n => Kind::ClosePurchaseOrder(log::ClosePurchaseOrder { purchase_order_id, cancel: n == 4 }),
    })
}

fn transfer(world: &mut World) -> Kind {
    let number = world.callers.number();
    let from = world.random.random_range(0..SITES.len());
    let to = (from + world.random.random_range(1..SITES.len())) % SITES.len();
    let days = world.random.random_range(1..4);
    let mut lines = Vec::new();
    for line in 1..=world.random.random_range(1..3) {
        let item = ITEMS[world.random.random_range(0..5)];
        let quantity = units_of(item, world.random.random_range(1..4));
        lines.push(api::TransferLine { line, stock_key: wire_key(item), quantity, ..Default::default() });
    }
    let transfer = api::Transfer {
        transfer_id: format!("t-{number}"),
        source_node: SITES[from].0.into(),
        destination_node: SITES[to].0.into(),
        expected_date: day(world, days),
        lines,
        ..Default::default()
    };
    Kind::CreateTransfer(log::CreateTransfer { transfer: Some(transfer) })
}

fn change_transfer(world: &mut World, at: u64) -> Option<Kind> {
    let page = state(world, at).list_transfers(0, 100, &TransferFilter::default());
    let is = |one: &api::Transfer, states: &[api::TransferState]| states.contains(&one.state());
    let dice = world.random.random_range(0..10);
    use api::TransferState::{Draft, InTransit, PartiallyReceived, ReadyToShip};
    let states: &[api::TransferState] = match dice {
        0..5 => &[Draft],
        5..7 => &[Draft, ReadyToShip],
        7..9 => &[InTransit, PartiallyReceived],
        _ => &[Draft, ReadyToShip, InTransit, PartiallyReceived],
    };
    let known: Vec<&api::Transfer> = page.items.iter().filter(|one| is(one, states)).collect();
    let transfer_id = one_of(&mut world.random, &known)?.transfer_id.clone();
    Some(match dice {
        0..5 => Kind::ReleaseTransfer(log::ReleaseTransfer { transfer_id, allow_partial: dice > 0 }),
        5..7 => Kind::CancelTransfer(log::CancelTransfer { transfer_id }),
        7..9 => Kind::CallBackTransfer(log::CallBackTransfer { transfer_id }),
        _ => {
            let expected_date = day(world, 3);
            Kind::ChangeTransferDate(log::ChangeTransferDate { transfer_id, expected_date })
        }
    })
}

/// A shipped line of an order, and its status.
fn shipped_line(world: &mut World, at: u64) -> Option<(String, api::OrderLineStatus)> {
    for _ in 0..4 {
        let status = some_order(world, at)?;
        let shipped: Vec<_> = status.lines.iter().filter(|line| line.shipped > line.returned).cloned().collect();
        if let Some(line) = one_of(&mut world.random, &shipped) {
            return Some((status.order?.order_id, line.clone()));
        }
    }
    None
}

fn authorise(world: &mut World, at: u64) -> Option<Kind> {
    let (order_id, line) = shipped_line(world, at)?;
    let quantity = world.random.random_range(1..=line.shipped - line.returned);
    let lines = vec![api::ReturnAuthorisationLine { line: line.line, quantity, received: 0 }];
    let authorisation = Some(api::ReturnAuthorisation {
        authorisation_id: format!("ra-{}", world.callers.number()),
        order_id,
        lines,
        node: some_site(world),
        valid_until: day(world, 30),
        ..Default::default()
    });
    Some(Kind::AuthoriseReturn(log::AuthoriseReturn { authorisation }))
}

fn cancel_authorisation(world: &mut World, at: u64) -> Option<Kind> {
    let open = api::ReturnAuthorisationState::Open.into();
    let page = state(world, at).list_authorisations(0, 50, open, "");
    let authorisation_id = one_of(&mut world.random, &page.items)?.authorisation_id.clone();
    Some(Kind::CancelReturnAuthorisation(log::CancelReturnAuthorisation { authorisation_id }))
}

fn resolve(world: &mut World, at: u64) -> Option<Kind> {
    let (page, _) = state(world, at).list_exceptions(0, 50, &ExceptionFilter::default());
    // Exceptions of a node are closed there; now and then somebody tries here.
    let tries = world.chance(100);
    let open: Vec<u64> = page
        .items
        .iter()
        .filter(|one| one.resolved_time_ms == 0 && (tries || one.node_exception_id.is_empty()))
        .map(|one| one.exception_number)
        .collect();
    let exception_number = *one_of(&mut world.random, &open)?;
    Some(Kind::ResolveException(log::ResolveException { exception_number, resolution: "seen".into() }))
}

/// Raises the feature level, after a real or supposed upgrade.
fn raise_feature_level(world: &mut World) -> Kind {
    let highest = if world.mutant == Mutant::GroupNeverAsksAgain { 3 } else { FEATURE_LEVEL };
    let level = world.random.random_range(1..=highest);
    Kind::RaiseFeatureLevel(log::RaiseFeatureLevel { level })
}

fn update_item(world: &mut World) -> Kind {
    let (name, weight) = (ITEMS[world.random.random_range(0..ITEMS.len())], world.random.random_range(50..400));
    Kind::UpdateItems(log::UpdateItems { items: vec![item(name, weight)], allow_missing: false })
}

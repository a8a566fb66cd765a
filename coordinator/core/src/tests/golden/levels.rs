//! A log that runs every level-dependent behaviour at each feature level in turn.

use stockmesh_proto::common::v1::ShortagePolicy::Backorder;
use stockmesh_proto::common::v1::{
    ChargeKind, DeliveryTerms, ItemAttributes, LinePrice, Order, OrderCharge, PaymentTerms, Principal, PrincipalKind,
    RefundLimit, RefundPeople, ScanCode,
};
use stockmesh_proto::coordinator::v1::{
    ChannelTerms, Item, NetworkData, NodeChange, NodeClosure, NodeClosures, ProtectedUnits, ReturnAuthorisation,
    ReturnAuthorisationLine, RoutingRule, RoutingTier,
};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{
    AllocationDeclined, BoughtHere, CancellationAnswered, CounterRefundPaid, DeclineReason, ItemPacked,
    ReceiptDecision, ReceiptDifferenceResolved, RefundRequested, ReturnReceived, ShipmentDispatched, ShipmentLine,
};
use stockmesh_proto::raft::v1::command::Kind;
use stockmesh_proto::raft::v1::{
    AmendOrder, ApplySchedule, AuthoriseReturn, CancelOrder, CancelReturnAuthorisation, CountDisbursement,
    DecideRefund, FindLateSupply, RaiseFeatureLevel, RequestRefund, SetNetworkData, TaxChange, UpdateItems,
    UpdateNodes,
};

use super::super::network_data::data;
use super::super::supply::{create, line, purchase, receipt};
use super::super::tax_changes::{british, to_germany};
use super::super::world::{START_MS, World, item, key, order};

/// The log up to a level, and an index at which most work is in progress.
pub(super) fn log_of(level: u32) -> (World, u64) {
    let mut world = World::of_level(1, 1, 2);
    world.grant("n0", "A", 10_000);
    let mut busy = act(&mut world);
    for next in 2..=level {
        world.run(Kind::RaiseFeatureLevel(RaiseFeatureLevel { level: next })).unwrap();
        world.level = next;
        busy = act(&mut world);
    }
    // 5: exchanged goods that are not back after 30 days raise an exception.
    world.passed_ms += 32 * 86_400_000;
    world.run(Kind::FindLateSupply(FindLateSupply { limit: 99 })).unwrap();
    (world, busy)
}

fn act(world: &mut World) -> u64 {
    let level = world.level;
    let name = |what: &str| format!("{what}-{level}");
    // 3: the node hears that the customer comes for it. Later there is network data, which lets nobody come there.
    let pickup_node = if level <= 3 { "n0".to_owned() } else { String::new() };
    let delivery = Some(DeliveryTerms { pickup_node, ..DeliveryTerms::default() });
    world.place(&Order { delivery, ..order(&name("fetched"), Backorder, &[("A", 1)]) }).unwrap();
    // From here on things have dates.
    if level >= 3 {
        world.write(Kind::SetNetworkData(SetNetworkData { data: Some(data()), expected_version: 0 })).unwrap();
        world.place(&order("dated", Backorder, &[("A", 3)])).unwrap();
    }
    // 2: nodes hear versions of items. 3: items of one request may name each other.
    let update = |items| Kind::UpdateItems(UpdateItems { items, allow_missing: true });
    world.write(update(vec![item("A", 100 + i64::from(level))])).unwrap();
    let naming = |one: &str, other: &str| {
        let attributes = Some(ItemAttributes { substitutes: vec![name(other)], ..ItemAttributes::default() });
        Item { attributes, ..item(&name(one), 50) }
    };
    let named = world.write(update(vec![naming("TEA", "HERBS"), naming("HERBS", "TEA")]));
    assert_eq!(named.is_ok(), level >= 3);
    world.settle();
    // 3: who has no capacity is asked again, and of other declines people hear.
    for (id, reason) in [("full", DeclineReason::NoCapacity), ("broken", DeclineReason::Damaged)] {
        let placed = world.place(&order(&name(id), Backorder, &[("A", 2)])).unwrap();
        let allocation = placed.lines[0].allocations[0].id;
        let declined =
            AllocationDeclined { allocation, cancelled_total: 2, reason: reason.into(), ..Default::default() };
        world.fact("n0", Fact::AllocationDeclined(declined)).unwrap();
    }
    // 3: what a node can't know is compared with its order, from which nothing left.
    let returned = ReturnReceived {
        return_id: name("return"),
        order_id: name("fetched"),
        line: 1,
        stock_key: Some(key("A")),
        quantity: 1,
        bought_here: BoughtHere::Unknown.into(),
        ..ReturnReceived::default()
    };
    world.fact("n1", Fact::ReturnReceived(returned)).unwrap();
    refunds(world, &name);
    suppliers_and_taxes(world, &name);
    if level >= 4 {
        barcodes(world, &name);
        refusals(world, &name);
        limits(world, &name);
    }
    if level >= 7 {
        changes(world, &name);
        routing(world, &name);
    }
    // 3: one command cancels a part of it, the others follow.
    world.place(&order(&name("many"), Backorder, &[("A", 1); 300])).unwrap();
    world.write(Kind::CancelOrder(CancelOrder { order_id: name("many"), lines: Vec::new() })).unwrap();
    let busy = world.index;
    world.settle();
    busy
}

/// Places an order of 4 units, and ships them.
fn ship(world: &mut World, order: &Order, shipment_id: String) {
    let line = ShipmentLine {
        allocation: world.place(order).unwrap().lines[0].allocations[0].id,
        line: 1,
        stock_key: Some(key("A")),
        quantity: 4,
        shipped_total: 4,
        ..ShipmentLine::default()
    };
    let order_id = order.order_id.clone();
    let shipment = ShipmentDispatched { shipment_id, order_id, lines: vec![line], ..ShipmentDispatched::default() };
    world.fact("n0", Fact::ShipmentDispatched(shipment)).unwrap();
}

/// Level 4: refunds record their people, and wait for a second person above a limit. Orders have charges. Charges and payments for cancelled units
/// are refunded too.
fn refunds(world: &mut World, name: &impl Fn(&str) -> String) {
    let delivery = || OrderCharge {
        charge: 1,
        kind: ChargeKind::Delivery.into(),
        price: Some(LinePrice { sales_minor: 399, ..LinePrice::default() }),
    };
    let charges: Vec<OrderCharge> = (world.level >= 4).then(delivery).into_iter().collect();
    ship(world, &Order { charges, ..order(&name("refunded"), Backorder, &[("A", 4)]) }, name("shipment"));
    for (id, minor) in [("within", 100), ("above", 100), ("rejected", 100)] {
        let refund = RequestRefund {
            refund_id: name(id),
            order_id: name("refunded"),
            line: 1,
            quantity: 1,
            limit: Some(RefundLimit { minor, ..Default::default() }),
            cashier: "maya".into(),
            ..RequestRefund::default()
        };
        world.write(Kind::RequestRefund(refund)).unwrap();
    }
    if world.level >= 4 {
        for (id, reject) in [("above", false), ("rejected", true)] {
            let decide = DecideRefund { refund_id: name(id), reject, ..DecideRefund::default() };
            world.write(Kind::DecideRefund(decide)).unwrap();
        }
        let (refund_id, order_id) = (name("delivery"), name("refunded"));
        let refund = RequestRefund { refund_id, order_id, charge: 1, ..RequestRefund::default() };
        world.write(Kind::RequestRefund(refund)).unwrap();
        // Of this item no node has any: it is cancelled at once.
        let (tea, payment_terms) = (name("TEA"), PaymentTerms::Prepaid.into());
        let unwanted = order(&name("unwanted"), Backorder, &[(tea.as_str(), 1)]);
        world.place(&Order { charges: vec![delivery()], payment_terms, ..unwanted }).unwrap();
        let (refund_id, order_id) = (name("of-cancelled"), name("unwanted"));
        world.write(Kind::CancelOrder(CancelOrder { order_id: order_id.clone(), lines: Vec::new() })).unwrap();
        let refund = RequestRefund { refund_id, order_id, cancelled: true, ..RequestRefund::default() };
        world.write(Kind::RequestRefund(refund)).unwrap();
    }
    let people = Some(RefundPeople { cashier: "maya".into(), ..RefundPeople::default() });
    let asked = RefundRequested {
        refund_id: name("node"),
        order_id: name("refunded"),
        line: 1,
        limited_quantity: 1,
        limit: Some(RefundLimit { minor: 10_000, ..Default::default() }),
        people,
        ..RefundRequested::default()
    };
    world.fact("n0", Fact::RefundRequested(asked)).unwrap();
}

/// Level 5: finance hears of the suppliers of purchase orders, earlier ones included. Amendments change taxes, or raise an exception about them.
fn suppliers_and_taxes(world: &mut World, name: &impl Fn(&str) -> String) {
    if world.level >= 2 {
        world.write(create(purchase(&name("purchase"), "n1", 30, &[line(1, "A", 5)]))).unwrap();
    }
    if world.level < 5 {
        return;
    }
    // Of this item no node has any, so the order may go elsewhere.
    let id = name("abroad");
    world.place(&british(&id, &name("HERBS"))).unwrap();
    let stale = to_germany(world, &id);
    let taxes = stale.taxes.clone().map(|change| TaxChange { difference: "in doubt".into(), ..change });
    world.amend(&AmendOrder { taxes, ..stale.clone() }).unwrap();
    world.amend(&stale).unwrap_err();
}

/// Level 7: a new destination waits for the node, and takes effect with its answer. Packed units are noted.
fn changes(world: &mut World, name: &impl Fn(&str) -> String) {
    for what in ["changed", "changing", "packed"] {
        let placed = world.place(&british(&name(what), "A")).unwrap();
        let (allocation, node) = (placed.lines[0].allocations[0].id, &placed.lines[0].allocations[0].node);
        if what == "packed" {
            world.fact(node, Fact::ItemPacked(ItemPacked { allocation, packed_total: 1 })).unwrap();
        }
        assert_eq!(world.amend(&to_germany(world, &name(what))).is_ok(), what != "packed");
        if what == "changed" {
            let answer = CancellationAnswered { allocation, requested_total: 10, cancelled_total: 10, lost_total: 0 };
            world.fact(node, Fact::CancellationAnswered(answer)).unwrap();
        }
    }
}

/// Level 7: rules, kept units, a pause that ends, and a move to a chosen node.
fn routing(world: &mut World, name: &impl Fn(&str) -> String) {
    world.grant("n1", "A", 50);
    let tier = |node: &str| RoutingTier { nodes: vec![node.into()], ..RoutingTier::default() };
    let rule = RoutingRule { name: name("rule"), tiers: vec![tier("n1"), tier("n0")], ..RoutingRule::default() };
    let protected = vec![ProtectedUnits { item: "A".into(), percent: 20, ..ProtectedUnits::default() }];
    let mut data = NetworkData { rules: vec![rule], ..data() };
    data.sites.truncate(2);
    data.sites[1].shelf_units = 2;
    data.channels = vec![ChannelTerms { channel: "wholesale".into(), protected, ..ChannelTerms::default() }];
    world.write(Kind::SetNetworkData(SetNetworkData { data: Some(data), expected_version: 0 })).unwrap();
    let site_of = |world: &mut World, what: &str| {
        let placed = world.place(&order(&name(what), Backorder, &[("A", 2)])).unwrap();
        placed.lines[0].allocations[0].node.clone()
    };
    assert_eq!(site_of(world, "routed"), "n1");
    let to_nodes = vec!["n0".to_owned()];
    world.amend(&AmendOrder { order_id: name("routed"), moves: true, to_nodes, ..AmendOrder::default() }).unwrap();
    let pause = NodeClosure { from_time_ms: START_MS, until_time_ms: world.now() + 86_400_000, pause: true };
    let closures = Some(NodeClosures { closures: vec![pause] });
    let changes = vec![NodeChange { node: "n1".into(), closures, ..NodeChange::default() }];
    world.write(Kind::UpdateNodes(UpdateNodes { changes })).unwrap();
    assert_eq!(site_of(world, "diverted"), "n0");
    world.passed_ms += 2 * 86_400_000;
    world.run(Kind::ApplySchedule(ApplySchedule::default())).unwrap();
    assert_eq!(site_of(world, "resumed"), "n1");
}

/// Level 6: refused units are still owed.
fn refusals(world: &mut World, name: &impl Fn(&str) -> String) {
    if world.level < 6 {
        return;
    }
    let id = name("refused");
    world.write(create(purchase(&id, "n1", 30, &[line(1, "A", 5)]))).unwrap();
    world.fact("n1", receipt(&name("broken"), &id, &[(1, "A", 5)])).unwrap();
    let refusal = ReceiptDifferenceResolved {
        decision: ReceiptDecision::Refuse.into(),
        stock_key: Some(super::super::world::key("A")),
        quantity: 2,
        inbound_id: format!("po/{id}"),
        inbound_line: 1,
        ..Default::default()
    };
    world.fact("n1", Fact::ReceiptDifferenceResolved(refusal)).unwrap();
}

/// Level 5: a barcode is the same in every length. Items that share one from before get an exception.
fn barcodes(world: &mut World, name: &impl Fn(&str) -> String) {
    let upc = if world.level == 4 { "036000291452" } else { "012345678905" };
    let coded = |(id, code): (&str, String)| {
        let scan_codes = vec![ScanCode { code, pack: String::new() }];
        Item { attributes: Some(ItemAttributes { scan_codes, ..ItemAttributes::default() }), ..item(&name(id), 50) }
    };
    let items = [("SOAP", upc.to_owned()), ("BRUSH", format!("0{upc}"))].map(coded).to_vec();
    let shared = world.write(Kind::UpdateItems(UpdateItems { items, allow_missing: true }));
    assert_eq!(shared.is_ok(), world.level < 5);
}

/// Level 5: exchanged goods count as kept until they are back, and stay expected. Disbursements and tills count against a person's day.
fn limits(world: &mut World, name: &impl Fn(&str) -> String) {
    let order_id = name("exchanged");
    ship(world, &order(&order_id, Backorder, &[("A", 4)]), name("parcel"));
    let replacement = order(&name("replacement"), Backorder, &[("A", 4)]);
    world.place(&Order { payment_terms: PaymentTerms::Prepaid.into(), ..replacement }).unwrap();
    let authorisation = Some(ReturnAuthorisation {
        authorisation_id: name("expected"),
        order_id: order_id.clone(),
        lines: vec![ReturnAuthorisationLine { line: 1, quantity: 4, received: 0 }],
        ..ReturnAuthorisation::default()
    });
    world.write(Kind::AuthoriseReturn(AuthoriseReturn { authorisation })).unwrap();
    let of = |minor| RefundLimit { minor, ..RefundLimit::default() };
    for id in ["exchange", "further-exchange"] {
        let refund = RequestRefund {
            refund_id: name(id),
            order_id: order_id.clone(),
            line: 1,
            quantity: 1,
            with_return: true,
            pays_order_id: name("replacement"),
            limit: Some(RefundLimit { kept: Some(of(150).into()), day: Some(of(5_000).into()), ..of(1_000) }),
            ..RequestRefund::default()
        };
        world.write(Kind::RequestRefund(refund)).unwrap();
    }
    let cancel = CancelReturnAuthorisation { authorisation_id: name("expected") };
    assert_eq!(world.write(Kind::CancelReturnAuthorisation(cancel)).is_ok(), world.level < 5);
    if world.level >= 5 {
        let limit = Some(RefundLimit { day: Some(of(5_000).into()), ..of(1_000) });
        let count = CountDisbursement { order_id, disbursement_id: name("overpaid"), total_minor: 30, limit };
        world.write(Kind::CountDisbursement(count)).unwrap();
    }
    let asked_by = Some(Principal { kind: PrincipalKind::User.into(), id: "maya".into() });
    let paid = CounterRefundPaid {
        refund_id: name("till"),
        amount_minor: 500,
        currency_code: "GBP".into(),
        people: Some(RefundPeople { asked_by, ..RefundPeople::default() }),
        day_limit: Some(of(100)),
        ..CounterRefundPaid::default()
    };
    world.fact("n0", Fact::CounterRefundPaid(paid)).unwrap();
}

//! Answers as JSON, with the field names of the `.proto` files and enums as words.

use serde_json::{Value, json};
use stockmesh_proto::common::v1::{AllocationId, Grade, ItemAttributes, NodeKind, OrderHold, StockKey};
use stockmesh_proto::coordinator::v1::{
    Allocation, Availability, Cell, GetClusterStatusResponse, Item, Node, OrderLineStatus, OrderState, OrderStatus,
    PlannedShipment, SourcingSummary,
};

fn word(name: &str, prefix: &str) -> String {
    name.strip_prefix(prefix).unwrap_or(name).to_ascii_lowercase().replace('_', "-")
}

/// `promised`, `partially-shipped`, …
pub(super) fn state(state: i32) -> String {
    OrderState::try_from(state).map_or_else(|_| state.to_string(), |state| word(state.as_str_name(), "ORDER_STATE_"))
}

/// `distribution-center`, `store`, …
pub(super) fn node_kind(kind: i32) -> String {
    NodeKind::try_from(kind).map_or_else(|_| kind.to_string(), |kind| word(kind.as_str_name(), "NODE_KIND_"))
}

/// `k1-153-0`.
pub(super) fn allocation_id(allocation: &Allocation) -> String {
    let AllocationId { incarnation, log_index, n } = allocation.id.unwrap_or_default();
    format!("k{incarnation}-{log_index}-{n}")
}

/// The item, plus any other parts of the key that differ from the defaults.
pub(super) fn stock_key_text(key: &StockKey) -> String {
    let mut text = key.item.clone();
    if key.grade == i32::from(Grade::Refurbished) {
        text.push_str(" (refurbished)");
    }
    for (name, value) in [("owner", &key.owner), ("class", &key.shelf_life_class)] {
        if !value.is_empty() {
            text.push_str(&format!(" ({name} {value})"));
        }
    }
    text
}

pub(super) fn stock_key(key: &StockKey) -> Value {
    let StockKey { item, grade, owner, shelf_life_class } = key;
    let grade = if *grade == i32::from(Grade::Refurbished) { "refurbished" } else { "new" };
    json!({ "item": item, "grade": grade, "owner": owner, "shelf_life_class": shelf_life_class })
}

pub(super) fn order_status(status: &OrderStatus) -> Value {
    let order = status.order.clone().unwrap_or_default();
    let sourcing = status.sourcing.clone().unwrap_or_default();
    json!({
        "order_id": order.order_id,
        "channel": order.channel,
        "placed_time_ms": order.placed_time_ms,
        "committed_time_ms": status.committed_time_ms,
        "currency_code": order.currency_code,
        "state": state(status.state),
        "lines": status.lines.iter().map(order_line).collect::<Vec<_>>(),
        "charges": super::charges::told(&order),
        "sourcing": self::sourcing(&sourcing),
        "shipments": status.shipments.iter().map(shipment).collect::<Vec<_>>(),
        "holds": status.holds.iter().map(hold).collect::<Vec<_>>(),
        "late": super::late::told(status, &super::orders::today()),
    })
}

fn hold(hold: &OrderHold) -> Value {
    let OrderHold { reason: _, note, since_time_ms, placed_by } = hold;
    json!({
        "reason": hold_reason(hold), "note": note, "since_time_ms": since_time_ms, "placed_by": placed_by,
    })
}

/// A hold's reason, spelled as on the command line.
pub(super) fn hold_reason(hold: &OrderHold) -> String {
    word(hold.reason().as_str_name(), "HOLD_REASON_")
}

fn shipment(of: &PlannedShipment) -> Value {
    let PlannedShipment { node, carrier, service, ship_date, cut_off_time_ms, delivery_date, release_time_ms } = of;
    json!({
        "node": node, "carrier": carrier, "service": service, "ship_date": ship_date,
        "cut_off_time_ms": cut_off_time_ms, "delivery_date": delivery_date, "release_time_ms": release_time_ms,
    })
}

pub(super) fn sourcing(sourcing: &SourcingSummary) -> Value {
    json!({
        "chosen": sourcing.chosen.iter().map(|cost| json!({
            "node": cost.node,
            "units": cost.units,
            "shipment_minor": cost.shipment_minor,
            "handling_minor": cost.handling_minor,
            "distance_km": cost.distance_km,
            "rating_minor": cost.rating_minor,
            "bid_minor": cost.bid_minor,
            "carrier": cost.carrier,
            "service": cost.service,
            "ship_date": cost.ship_date,
            "cut_off_time_ms": cost.cut_off_time_ms,
            "delivery_date": cost.delivery_date,
            "late_days": cost.late_days,
        })).collect::<Vec<_>>(),
        "total_minor": sourcing.total_minor,
        "proven_optimal": sourcing.proven_optimal,
        "gap_ppm": sourcing.gap_ppm,
        "short_units": sourcing.short_units,
        "candidates": sourcing.candidates,
        "delivery_date": sourcing.delivery_date,
        "profile": sourcing.profile,
        "network_version": sourcing.network_version,
        "place_assumed": sourcing.place_assumed,
    })
}

fn order_line(line: &OrderLineStatus) -> Value {
    json!({
        "line": line.line,
        "stock_key": line.stock_key.as_ref().map(stock_key),
        "ordered": line.ordered,
        "cancelled": line.cancelled,
        "backordered": line.backordered,
        "shipped": line.shipped,
        "returned": line.returned,
        "allocations": line.allocations.iter().map(|allocation| json!({
            "id": allocation_id(allocation),
            "node": allocation.node,
            "quantity": allocation.quantity,
            "shipped": allocation.shipped,
            "cancelled": allocation.cancelled,
            "lost": allocation.lost,
            "cancel_requested": allocation.cancel_requested,
            "awaits_release": allocation.awaits_release,
        })).collect::<Vec<_>>(),
        "expectations": line.expectations.iter().map(|of| json!({
            "quantity": of.quantity, "expected_date": of.expected_date, "inbound_id": of.inbound_id, "node": of.node,
        })).collect::<Vec<_>>(),
    })
}

pub(super) fn item(item: &Item) -> Value {
    let Item { item, description, weight_grams, attributes, version } = item;
    let attributes = attributes.as_ref().map(self::attributes);
    json!({
        "item": item,
        "description": description,
        "weight_grams": weight_grams,
        "attributes": attributes,
        "version": version,
    })
}

/// Attributes as JSON.
pub(super) fn attributes(attributes: &ItemAttributes) -> Value {
    let ItemAttributes {
        packs,
        scan_codes,
        track_lots,
        track_serials,
        shelf_life_days,
        weighed,
        minimum_age_years,
        kit_components,
        abc_class,
        substitutes,
        volume_cm3,
        hazardous,
        tax_class,
        category: _,
    } = attributes;
    let packs = packs.iter().map(|pack| json!({ "name": pack.name, "base_units": pack.base_units }));
    let codes = scan_codes.iter().map(|code| json!({ "code": code.code, "pack": code.pack }));
    let parts = kit_components.iter().map(|part| json!({ "item": part.item, "units_per_kit": part.units_per_kit }));
    json!({
        "packs": packs.collect::<Vec<_>>(),
        "scan_codes": codes.collect::<Vec<_>>(),
        "track_lots": track_lots,
        "track_serials": track_serials,
        "shelf_life_days": shelf_life_days,
        "weighed": weighed,
        "minimum_age_years": minimum_age_years,
        "kit_components": parts.collect::<Vec<_>>(),
        "abc_class": abc_class,
        "substitutes": substitutes,
        "volume_cm3": volume_cm3,
        "hazardous": hazardous,
        "tax_class": tax_class,
    })
}

pub(super) fn node(node: &Node) -> Value {
    let (place, costs) = (node.place.clone().unwrap_or_default(), node.costs.unwrap_or_default());
    json!({
        "node": node.node,
        "kind": node_kind(node.kind),
        "legal_entity": node.legal_entity,
        "place": {
            "country_code": place.country_code,
            "postal_code": place.postal_code,
            "latitude_e7": place.latitude_e7,
            "longitude_e7": place.longitude_e7,
        },
        "costs": {
            "handling_per_shipment_minor": costs.handling_per_shipment_minor,
            "handling_per_unit_minor": costs.handling_per_unit_minor,
            "parcel_fixed_minor": costs.parcel_fixed_minor,
            "parcel_per_kg_minor": costs.parcel_per_kg_minor,
            "parcel_per_kg_1000km_minor": costs.parcel_per_kg_1000km_minor,
        },
        "epoch": node.epoch,
        "feed_seq": node.feed_seq,
        "work_acknowledged_seq": node.work_acknowledged_seq,
        "work_seq": node.work_seq,
        "standing": super::recovery::standing_word(node.standing),
    })
}

pub(super) fn availability(availability: &Availability) -> Value {
    json!({
        "stock_key": availability.stock_key.as_ref().map(stock_key),
        "available_to_fulfill": availability.available_to_fulfill,
        "backordered": availability.backordered,
        "nodes": availability.nodes.iter().map(|node| json!({
            "node": node.node, "available": node.available,
        })).collect::<Vec<_>>(),
    })
}

pub(super) fn cell(cell: &Cell) -> Value {
    let id = cell.id.clone().unwrap_or_default();
    json!({
        "group": id.group,
        "node": id.node,
        "stock_key": id.stock_key.as_ref().map(stock_key),
        "epoch": cell.epoch,
        "granted": cell.granted,
        "returned": cell.returned,
        "shipped": cell.shipped,
        "open": cell.open,
        "held": cell.held,
        "free": cell.free,
        "shortfall_level": cell.shortfall_level,
        "fenced": cell.fenced,
    })
}

pub(super) fn cluster(status: &GetClusterStatusResponse) -> Value {
    json!({
        "group": status.group,
        "incarnation": status.incarnation,
        "replica_id": status.replica_id,
        "leader_id": status.leader_id,
        "term": status.term,
        "commit_index": status.commit_index,
        "applied_index": status.applied_index,
        "first_index": status.first_index,
        "log_time_ms": status.log_time_ms,
        "state_hash": status.state_hash,
        "feature_level": status.feature_level,
        "replicas": status.replicas.iter().map(|replica| json!({
            "replica_id": replica.replica_id, "address": replica.address, "voter": replica.voter,
        })).collect::<Vec<_>>(),
        "backordered_units": status.backordered_units,
        "open_orders": status.open_orders,
        "orders": status.orders,
    })
}

//! JSON and words of the messages that code builds on. The forms of all others are in `views.toml`.

use serde_json::{Value, json};
use stockmesh_proto::common::v1::{Grade, ItemAttributes, NodeKind, StockKey};
use stockmesh_proto::coordinator::v1::GetClusterStatusResponse;

fn word(name: &str, prefix: &str) -> String {
    name.strip_prefix(prefix).unwrap_or(name).to_ascii_lowercase().replace('_', "-")
}

/// `distribution-center`, `store`, …
pub(super) fn node_kind(kind: i32) -> String {
    NodeKind::try_from(kind).map_or_else(|_| kind.to_string(), |kind| word(kind.as_str_name(), "NODE_KIND_"))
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

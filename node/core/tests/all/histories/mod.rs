//! Code shared by the random histories of the core and of the engine. It has three parts: a command generator, a notebook, and a small, correct
//! coordinator. The generator produces every command, with mostly plausible arguments. The notebook is the reference model: it tracks stock as a
//! person would on paper.
//!
//! The notebook predicts whether each command succeeds, and the resulting stock. It shares only the command types with the core.

#![allow(dead_code, missing_docs)]

pub mod check;
pub mod coordinator;
pub mod draw;
pub mod notebook;
pub mod run;
pub mod tally;

use stockmesh_node_core::GrantPolicy;
use stockmesh_node_core::outbound::Rules;
use stockmesh_node_core::site::SitePolicy;
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::feed::v1::ItemRanged;
use stockmesh_types::{Currency, Grade, ItemId, StockKey};

// The engine's tests include this folder too, and `crate::common` is another module there.
use super::common;

/// A and B are plain; B is for adults, and substitutes for A. L has lots, S has serial numbers, and W is sold by weight. A KIT is one A and two B.
pub const ITEMS: [&str; 6] = ["A", "B", "L", "S", "W", "KIT"];
pub const HOUR: i64 = 3_600_000;
/// Deadline for rejecting work for the site's own reasons.
pub const REJECT_WITHIN: i64 = 12 * HOUR;
pub const PICKUP_WAIT: i64 = 24 * HOUR;
/// Minor units that may be refunded on one day without asking.
pub const REFUND_LIMIT: i64 = 1_000;
/// Units that a person who is no manager may correct on a day.
pub const CORRECTION_UNITS: i64 = 3;
pub const COUNT_THRESHOLD: i64 = 2;
pub const SHELF_LIFE_DAYS: i64 = 2;
pub const CASE: i64 = 6;

pub fn rules() -> Rules {
    Rules {
        reject_within_ms: Some(REJECT_WITHIN),
        refund_offline: Some((euro(), REFUND_LIMIT)),
        pickup_wait_ms: PICKUP_WAIT,
        weight_tolerance_ppm: 50_000,
        devices_ahead_ms: 5 * 60_000,
        correction_units: CORRECTION_UNITS,
        ..Rules::default()
    }
}

pub fn site_policy() -> SitePolicy {
    SitePolicy { count_threshold: COUNT_THRESHOLD, ..SitePolicy::default() }
}

pub fn euro() -> Currency {
    Currency::new("EUR").unwrap()
}

pub fn policy(floor: i64, walk_in_reserve: i64) -> GrantPolicy {
    GrantPolicy { floor, walk_in_reserve }
}

pub fn item_key(item: &str) -> StockKey {
    StockKey::of(ItemId::new(item).unwrap())
}

pub fn refurbished(item: &str) -> StockKey {
    StockKey { grade: Grade::Refurbished, ..item_key(item) }
}

/// The item as the coordinator ranges it.
pub fn ranged(item: &str, version: u64) -> ItemRanged {
    let part = |item: &str, units_per_kit| wire::KitComponent { item: item.into(), units_per_kit };
    let attributes = match item {
        "A" => wire::ItemAttributes {
            substitutes: vec!["B".into()],
            packs: vec![wire::Pack { name: "case".into(), base_units: CASE }],
            scan_codes: vec![wire::ScanCode { code: "4006381333931".into(), pack: String::new() }],
            abc_class: "A".into(),
            ..Default::default()
        },
        "B" => wire::ItemAttributes {
            minimum_age_years: 18,
            scan_codes: vec![wire::ScanCode { code: "B-1".into(), pack: String::new() }],
            abc_class: "B".into(),
            ..Default::default()
        },
        "L" => wire::ItemAttributes { track_lots: true, shelf_life_days: 2, ..Default::default() },
        "S" => wire::ItemAttributes { track_serials: true, ..Default::default() },
        "W" => wire::ItemAttributes { weighed: true, ..Default::default() },
        _ => wire::ItemAttributes { kit_components: vec![part("A", 1), part("B", 2)], ..Default::default() },
    };
    ItemRanged { item: item.into(), attributes: Some(attributes), version, ..ItemRanged::default() }
}

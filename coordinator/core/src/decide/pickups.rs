//! Chooses the source nodes for goods that a pickup node lacks.

use std::collections::BTreeMap;

use stockmesh_proto::common::v1::{Order, OrderLine};
use stockmesh_proto::raft::v1::{BringToPickups, BroughtGoods, BroughtUnits, FetchedAt};

use super::Overlay;
use super::candidates::{Offer, Wanted};
use super::rules::Rules;
use crate::State;
use crate::validate::MAX_CELLS;

/// Cells that one step examines, and cells that it sources: no more work than one order of ordinary size.
const LOOKED_AT: usize = 256;
const SOURCED: usize = 12;

/// Plans transfers of units that are free elsewhere to nodes where pickups wait, if the node's network data asks for that. Goods between the same two
/// nodes go together. `None`: nothing changed since the last check.
pub(super) fn bring(state: &State, overlay: &Overlay, now_ms: i64) -> Option<BringToPickups> {
    let mut lanes: BTreeMap<(u32, u32), BroughtGoods> = BTreeMap::new();
    let (mut looked_at, mut sourced, mut room) = (Vec::new(), 0, MAX_CELLS);
    for (key, node) in state.supply.fetched.to_look_at().take(LOOKED_AT) {
        if sourced >= SOURCED || room == 0 {
            break;
        }
        looked_at.push(FetchedAt { key_index: key, node_index: node });
        let record = &state.nodes[node];
        let site = state.network.terms().site(record.id.as_str(), record.fixed.kind);
        let stock_key = Some((&state.keys[key].key).into());
        let may_come = site.is_some_and(|site| site.bring_pickups) && !record.marks.gone;
        if !may_come || state.check_ranged(node, &stock_key).is_err() {
            continue;
        }
        let there = state.keys.cell(key, node).map_or(0, |cell| cell.free());
        let due = state.supply.due_at(key, node);
        let lacks = state.supply.fetched.at(key, node).units - there - due - state.coming_by_transfer(key, node);
        if lacks <= 0 {
            continue;
        }
        sourced += 1;
        // As a parcel to the site would be sourced.
        let line = OrderLine { line: 1, stock_key: stock_key.clone(), quantity: lacks, ..OrderLine::default() };
        let order = Order { ship_to: Some(record.fixed.place.clone()), lines: vec![line], ..Order::default() };
        let rules = Rules::of(state, &order, now_ms).unwrap_or_default();
        let weight_grams = state.items[state.keys[key].item].weight_grams;
        let wanted = [Wanted { key: Some(key), weight_grams, quantity: lacks, at_most: lacks }];
        let may = |other: u32| {
            let sends = other != node && !state.supply.fetched.refuses(key, other, now_ms);
            sends && state.check_ranged(other, &stock_key).is_ok()
        };
        let ship_to = &record.fixed.place;
        let offer = |rules| Offer { overlay, wanted: &wanted, ship_to, may, ships: &[], less: |_| 0, rules };
        let mut rules = rules.as_ref();
        let (mut candidates, mut answer) = state.source(&offer(rules));
        if answer.takes.is_empty() {
            // No carrier goes there: the retailer's own people do, by the rates of its nodes.
            rules = None;
            (candidates, answer) = state.source(&offer(rules));
        }
        let summary = state.summary(rules, &candidates, &answer.takes, &answer, 0);
        for take in answer.takes.iter().take(room) {
            let source = candidates.nodes[take.node].0;
            let name = state.nodes.name(source);
            let part = summary.chosen.iter().find(|part| part.node == name);
            let goods = lanes.entry((source, node)).or_insert_with(|| BroughtGoods {
                source_index: source,
                destination_index: node,
                ..BroughtGoods::default()
            });
            // The last of them; dates as text sort as dates.
            let date = part.map(|part| part.delivery_date.clone()).unwrap_or_default();
            goods.expected_date = goods.expected_date.clone().max(date);
            goods.lines.push(BroughtUnits { stock_key: stock_key.clone(), quantity: take.units });
        }
        // Goods beyond the room are looked at again, because a transfer to the node was made.
        room = room.saturating_sub(answer.takes.len());
    }
    (!looked_at.is_empty()).then(|| BringToPickups { goods: lanes.into_values().collect(), looked_at })
}

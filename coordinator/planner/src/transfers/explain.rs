//! Explains each proposed transfer: the saving at the destination, the loss at the source, the cost of moving.
//!
//! An item's proposals are evaluated in turn, the best first, each on top of the earlier proposals. So their gains add up exactly to the plan's gain.

use serde::{Deserialize, Serialize};

use super::trucks::Answers;
use super::{ItemStock, LaneLoad, Plan, Request};

/// Maximum proposals of one item that are sorted by gain. More are evaluated in lane order.
const ORDERED: usize = 64;

/// Effect of a transfer, on top of the same item's transfers with a higher gain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Gain {
    /// Expected cost of lost sales and holding saved at the destination, in micro.
    pub saved_there_micro: i128,
    /// Expected cost of lost sales and holding added at the source, in micro. Negative: the source saves too.
    pub given_up_here_micro: i128,
    /// Cost of moving, in micro.
    pub moving_micro: i128,
    /// Net gain, in micro.
    pub net_micro: i128,
    /// Expected lost sales prevented at the destination, in millionths of a unit.
    pub prevented_millionths: i128,
    /// Expected lost sales caused at the source, in millionths of a unit.
    pub caused_millionths: i128,
    /// Units on hand and in transit at the destination, before and after the transfer.
    pub there_before: i64,
    /// See `there_before`.
    pub there_after: i64,
    /// Units on hand and in transit at the source, after the transfer.
    pub here_after: i64,
}

/// A proposed transfer of one item.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Proposal {
    /// Its item.
    pub item: String,
    /// Index in [`Request::lanes`].
    pub lane: usize,
    /// Source, as an index in [`Request::nodes`].
    pub from: usize,
    /// Where they go.
    pub to: usize,
    /// How many.
    pub units: i64,
    /// Why.
    pub gain: Gain,
}

/// An amount with two decimals, rounded half away from zero.
fn amount(micro: i128) -> String {
    let cents = (micro.abs() + 5_000) / 10_000;
    format!("{}{}.{:02}", if micro < 0 && cents > 0 { "-" } else { "" }, cents / 100, cents % 100)
}

/// Units with one decimal.
fn units(millionths: i128) -> String {
    let tenths = (millionths.abs() + 50_000) / 100_000;
    format!("{}{}.{}", if millionths < 0 && tenths > 0 { "-" } else { "" }, tenths / 10, tenths % 10)
}

impl Proposal {
    /// The reason, for a person.
    #[must_use]
    pub fn reason(&self, request: &Request) -> String {
        let name = |node: usize| request.nodes.get(node).map_or("?", String::as_str);
        let (from, to, gain) = (name(self.from), name(self.to), &self.gain);
        let mut text = format!("{to} would have {} instead of {}", gain.there_after, gain.there_before);
        if gain.prevented_millionths > 0 {
            text += &format!(", {} fewer lost sales expected", units(gain.prevented_millionths));
        }
        text += &format!(": {} saved there", amount(gain.saved_there_micro));
        text += &if gain.given_up_here_micro < 0 {
            format!(" and {} at {from}, which keeps {}", amount(-gain.given_up_here_micro), gain.here_after)
        } else {
            format!(", {} given up at {from}, which keeps {}", amount(gain.given_up_here_micro), gain.here_after)
        };
        text + &format!("; moving costs {}; {} better in all", amount(gain.moving_micro), amount(gain.net_micro))
    }
}

pub(super) fn plan(request: &Request, answers: Answers) -> Plan {
    let mut proposals = Vec::new();
    for (stock, moves) in request.items.iter().zip(&answers.moves) {
        proposals.extend(explain(request, stock, moves));
    }
    let limited = request.lanes.iter().enumerate().filter_map(|(lane, of)| Some((lane, of.capacity_grams?)));
    let mut loads: Vec<LaneLoad> = limited
        .map(|(lane, capacity_grams)| LaneLoad {
            lane,
            grams: 0,
            capacity_grams,
            price_micro_per_gram: answers.prices[lane],
        })
        .collect();
    for (stock, moves) in request.items.iter().zip(&answers.moves) {
        for (lane, units) in moves {
            if let Ok(at) = loads.binary_search_by_key(lane, |load| load.lane) {
                loads[at].grams += units * stock.grams_each;
            }
        }
    }
    Plan {
        proposals,
        before_micro: answers.before_micro,
        cost_micro: answers.cost_micro,
        bound_micro: answers.bound_micro.min(answers.cost_micro),
        unproven_items: answers.unproven_items,
        loads,
    }
}

/// An item's proposals while they are being ranked.
struct Weighing<'a> {
    request: &'a Request,
    stock: &'a ItemStock,
    /// Units at each of the item's places, after the proposals ranked so far.
    at: Vec<i64>,
}

impl Weighing<'_> {
    /// The places that a lane joins.
    fn ends(&self, lane: usize) -> (usize, usize) {
        // A lane that is used joins two nodes of the item.
        let place = |node: usize| self.stock.nodes.iter().position(|of| of.node == node).unwrap_or(0);
        let lane = &self.request.lanes[lane];
        (place(lane.from), place(lane.to))
    }

    /// Gain of moving `units` on top of the proposals ranked so far.
    fn weigh(&self, lane: usize, units: i64) -> Gain {
        let (from, to) = self.ends(lane);
        let lane = &self.request.lanes[lane];
        let cost = |place: usize, by: i64| {
            let curve = &self.stock.nodes[place].curve;
            curve.cost_micro(self.at[place] + by) - curve.cost_micro(self.at[place])
        };
        let wanted = |place: usize, by: i64| {
            let curve = &self.stock.nodes[place].curve;
            curve.wanted_millionths(self.at[place] + by) - curve.wanted_millionths(self.at[place])
        };
        let weight = (i128::from(lane.per_kg_micro) * i128::from(self.stock.grams_each) + 999) / 1_000;
        let moving = (i128::from(lane.each_micro) + weight) * i128::from(units);
        let (there, here) = (-cost(to, units), cost(from, -units));
        Gain {
            saved_there_micro: there,
            given_up_here_micro: here,
            moving_micro: moving,
            net_micro: there - here - moving,
            prevented_millionths: wanted(to, units),
            caused_millionths: -wanted(from, -units),
            there_before: self.at[to],
            there_after: self.at[to] + units,
            here_after: self.at[from] - units,
        }
    }
}

fn explain(request: &Request, stock: &ItemStock, moves: &[(usize, i64)]) -> Vec<Proposal> {
    let at = stock.nodes.iter().map(|node| node.on_hand + node.in_transit).collect();
    let mut weighing = Weighing { request, stock, at };
    let (in_order_of_lanes, to_order) = moves.split_at(moves.len().saturating_sub(ORDERED));
    let mut proposals = Vec::with_capacity(moves.len());
    let mut propose = |weighing: &mut Weighing<'_>, lane: usize, units: i64, gain: Gain| {
        let (from, to) = weighing.ends(lane);
        weighing.at[from] -= units;
        weighing.at[to] += units;
        let (from_node, to_node) = (request.lanes[lane].from, request.lanes[lane].to);
        proposals.push(Proposal { item: stock.item.clone(), lane, from: from_node, to: to_node, units, gain });
        [from, to]
    };
    for (lane, units) in in_order_of_lanes {
        let gain = weighing.weigh(*lane, *units);
        propose(&mut weighing, *lane, *units, gain);
    }
    let weighed = |(lane, units): &(usize, i64)| (*lane, *units, weighing.weigh(*lane, *units));
    let mut left: Vec<(usize, i64, Gain)> = to_order.iter().map(weighed).collect();
    // The first of equals: `max_by_key` would take the last.
    while let Some((next, _)) = left.iter().enumerate().rev().max_by_key(|(_, (.., gain))| gain.net_micro) {
        let (lane, units, gain) = left.remove(next);
        let changed = propose(&mut weighing, lane, units, gain);
        for (lane, units, gain) in &mut left {
            let (from, to) = weighing.ends(*lane);
            if changed.contains(&from) || changed.contains(&to) {
                *gain = weighing.weigh(*lane, *units);
            }
        }
    }
    proposals.sort_by_key(|proposal| proposal.lane);
    proposals
}

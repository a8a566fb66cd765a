//! Models receipt reversals: every received unit is recorded individually, with its lot and serial number.

use std::collections::BTreeSet;

use stockmesh_node_core::command::{ReverseReceipt, ReversedLine};
use stockmesh_node_core::site::{Condition, Label, UnitGroup};
use stockmesh_proto::feed::v1::ReversalReason;
use stockmesh_types::StockKey;

use super::units::{Bunch, For};
use super::{Done, No, Notebook, Report, base_units};

/// Lot and serial number.
type Unit = (String, String);

/// A line of a receipt.
#[derive(Clone, Debug, PartialEq)]
pub struct Came {
    pub key: StockKey,
    condition: Condition,
    inbound: Option<String>,
    line: u32,
    /// Units that wait in receiving.
    held: i64,
    /// Units that can be reversed.
    pub units: Vec<Unit>,
}

fn one_by_one(bunches: &[Bunch]) -> Vec<Unit> {
    let unit = |bunch: &Bunch, n: i64| (bunch.lot.clone(), bunch.serials.get(n as usize).cloned().unwrap_or_default());
    bunches.iter().flat_map(|bunch| (0..bunch.units).map(move |n| unit(bunch, n))).collect()
}

fn named(units: &[Unit]) -> Vec<UnitGroup> {
    if units.iter().all(|(lot, serial)| lot.is_empty() && serial.is_empty()) {
        return Vec::new();
    }
    let label = |text: &String| Label::new(text, "label").unwrap();
    let group = |(lot, serial): &Unit| UnitGroup {
        lot: label(lot),
        serials: if serial.is_empty() { Vec::new() } else { vec![label(serial)] },
        ..UnitGroup::plain(1)
    };
    units.iter().map(group).collect()
}

impl Notebook {
    /// Units of a receipt came, and were taken into stock or are held.
    pub(super) fn came(
        &mut self,
        receipt: &str,
        inbound: (Option<&str>, u32),
        key: &StockKey,
        condition: Condition,
        bunches: &[Bunch],
    ) {
        let units = one_by_one(bunches);
        if units.is_empty() {
            return;
        }
        let held = if condition == Condition::InReceiving { units.len() as i64 } else { 0 };
        let units = if held > 0 { Vec::new() } else { units };
        let (inbound, line) = (inbound.0.map(str::to_owned), inbound.1);
        let came = Came { key: key.clone(), condition, inbound, line, held, units };
        self.came.entry(receipt.to_owned()).or_default().push(came);
    }

    /// Held units of a receipt were accepted, or refused.
    pub(super) fn decided(
        &mut self,
        receipt: &str,
        line: u32,
        key: &StockKey,
        to: Option<Condition>,
        bunches: &[Bunch],
    ) {
        let units = one_by_one(bunches);
        let count = units.len() as i64;
        let lines = self.came.get_mut(receipt).into_iter().flatten();
        let held = lines.into_iter().find(|of| of.line == line && of.key == *key && of.held >= count);
        if let (Some(held), Some(to)) = (held, to) {
            held.held -= count;
            held.condition = to;
            held.units.extend(units);
        }
    }

    /// Positions of the units to reverse: line and unit index.
    fn meant(&self, came: &[Came], line: &ReversedLine) -> Done<Vec<(usize, usize)>> {
        // The last line goes first.
        let of_key = came.iter().enumerate().rev().filter(|(_, of)| of.key == line.stock_key);
        let mut left: Vec<(usize, usize)> =
            of_key.flat_map(|(n, of)| (0..of.units.len()).map(move |at| (n, at))).collect();
        let unit = |(n, at): &(usize, usize)| &came[*n].units[*at];
        let wanted = match &line.quantity {
            Some(asked) => base_units(asked, &line.stock_key)? as usize,
            None => left.len(),
        };
        if wanted == 0 || wanted > left.len() {
            return Err(No);
        }
        if line.units.is_empty() {
            let lots: BTreeSet<&String> = left.iter().map(|at| &unit(at).0).collect();
            if wanted < left.len() && (lots.len() > 1 || left.iter().any(|at| !unit(at).1.is_empty())) {
                return Err(No);
            }
            left.truncate(wanted);
            return Ok(left);
        }
        let mut meant = Vec::new();
        for (lot, serial) in one_by_one(&line.units.iter().map(Bunch::of).collect::<Vec<_>>()) {
            let fits = |at: &&(usize, usize)| {
                (lot.is_empty() || unit(at).0 == lot) && (serial.is_empty() || unit(at).1 == serial)
            };
            let at = *left.iter().find(fits).ok_or(No)?;
            left.retain(|other| *other != at);
            meant.push(at);
        }
        if meant.len() == wanted { Ok(meant) } else { Err(No) }
    }

    /// The units of a reversal, by line of the receipt; and the receipt without them.
    fn reversed(&self, command: &ReverseReceipt) -> Done<(Vec<Came>, Vec<Came>)> {
        let mut came = self.came.get(command.receipt_id.as_str()).cloned().ok_or(No)?;
        let everything = || {
            let goods: BTreeSet<&StockKey> = came.iter().filter(|of| !of.units.is_empty()).map(|of| &of.key).collect();
            let line = |key: &StockKey| ReversedLine {
                stock_key: key.clone(),
                quantity: None,
                condition: None,
                units: Vec::new(),
            };
            goods.into_iter().map(line).collect::<Vec<_>>()
        };
        let lines = if command.lines.is_empty() { everything() } else { command.lines.clone() };
        let mut parts = Vec::new();
        for line in &lines {
            let meant = self.meant(&came, line)?;
            for (n, of) in came.iter_mut().enumerate() {
                let (mut units, mut rest) = (Vec::new(), Vec::new());
                for (at, unit) in of.units.drain(..).enumerate() {
                    if meant.contains(&(n, at)) { &mut units } else { &mut rest }.push(unit);
                }
                of.units = rest;
                if !units.is_empty() {
                    parts.push(Came { units, condition: line.condition.unwrap_or(of.condition), ..of.clone() });
                }
            }
        }
        if parts.is_empty() { Err(No) } else { Ok((came, parts)) }
    }

    /// Goods and units that a reversal takes.
    pub(super) fn goods_reversed(&self, command: &ReverseReceipt) -> Done<Vec<(StockKey, i64)>> {
        let (_, parts) = self.reversed(command)?;
        Ok(parts.into_iter().map(|part| (part.key, part.units.len() as i64)).collect())
    }

    pub(super) fn reverse(&mut self, command: &ReverseReceipt) -> Done {
        let (rest, parts) = self.reversed(command)?;
        for part in &parts {
            let of = |condition| {
                let same = parts.iter().filter(|of| of.key == part.key && of.condition == condition);
                same.map(|of| of.units.len() as i64).sum::<i64>()
            };
            let (sellable, quarantined) = (of(Condition::Sellable), of(Condition::Quarantined));
            let waiting: i64 = self.reported.values().filter(|of| *of.key() == part.key).map(Report::units).sum();
            let shelf = self.shelf(&part.key);
            if sellable > shelf.free() || (quarantined > 0 && quarantined > shelf.quarantined - waiting) {
                return Err(No);
            }
        }
        for Came { key, condition, inbound, line, units, .. } in parts {
            let count = units.len() as i64;
            self.take(&key, condition, count, &named(&units), For::Site)?;
            let again = command.reason == ReversalReason::Mistake || command.replaced;
            let expected =
                inbound.and_then(|id| self.inbounds.get_mut(&id)).and_then(|known| known.lines.get_mut(&line));
            if let Some(expected) = expected.filter(|known| again && known.key == key) {
                expected.received = (expected.received - count).max(0);
            }
        }
        self.came.insert(command.receipt_id.to_string(), rest);
        Ok(())
    }
}

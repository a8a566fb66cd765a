//! Models inbound goods and internal movements: receipts, expected receipts, transfers, adjustments, conditions, bins, expiring lots.

use std::collections::BTreeMap;

use stockmesh_node_core::command::{Command, ReceiptLine, ReceivedCondition, TransferReceiptLine};
use stockmesh_node_core::site::{Asked, Condition};
use stockmesh_proto::convert;
use stockmesh_proto::feed::v1 as feed;
use stockmesh_proto::feed::v1::{AdjustReason, InboundCloseReason, MoveReason, ReceiptDecision};
use stockmesh_types::StockKey;

use super::units::{Bunch, For};
use super::{Doc, Done, No, Notebook, base_units, is_ranged};

/// A line of an expected receipt.
#[derive(Clone, Debug, PartialEq)]
pub struct Line {
    pub key: StockKey,
    pub expected: i64,
    pub received: i64,
    pub claimed: i64,
}

/// An expected receipt.
#[derive(Clone, Debug, PartialEq)]
pub struct Inbound {
    pub transfer: bool,
    pub revision: u64,
    pub lines: BTreeMap<u32, Line>,
    pub closed: bool,
}

/// Units booked on a transfer's line.
#[derive(Clone, Debug, PartialEq)]
pub struct Booked {
    key: StockKey,
    good: i64,
    damaged: i64,
    short: i64,
}

/// Units that wait in receiving for a decision.
#[derive(Clone, Debug, PartialEq)]
pub struct HeldUnits {
    pub key: StockKey,
    pub damaged: bool,
    pub bunches: Vec<Bunch>,
    inbound: String,
    line: u32,
    /// Receipt; empty: of a transfer.
    receipt: String,
}

impl HeldUnits {
    pub fn units(&self) -> i64 {
        self.bunches.iter().map(|bunch| bunch.units).sum()
    }
}

pub fn split(bunches: Vec<Bunch>, units: i64) -> (Vec<Bunch>, Vec<Bunch>) {
    let (mut first, mut rest, mut left) = (Vec::new(), Vec::new(), units);
    for bunch in bunches {
        let here = left.min(bunch.units);
        left -= here;
        let cut = (here as usize).min(bunch.serials.len());
        let (mine, others) = bunch.serials.split_at(cut);
        let part = |units, serials: &[String]| Bunch { units, serials: serials.to_vec(), ..bunch.clone() };
        first.extend((here > 0).then(|| part(here, mine)));
        rest.extend((bunch.units > here).then(|| part(bunch.units - here, others)));
    }
    (first, rest)
}

/// The units as a command would name them; empty for plain units.
fn named(bunches: &[Bunch]) -> Vec<stockmesh_node_core::site::UnitGroup> {
    let label = |text: &String| stockmesh_node_core::site::Label::new(text, "label").unwrap();
    let plain = |bunch: &Bunch| bunch.lot.is_empty() && bunch.bin.is_empty() && bunch.serials.is_empty();
    if bunches.iter().all(plain) {
        return Vec::new();
    }
    let group = |bunch: &Bunch| stockmesh_node_core::site::UnitGroup {
        quantity: bunch.units,
        lot: label(&bunch.lot),
        expiry: None,
        bin: label(&bunch.bin),
        serials: bunch.serials.iter().map(label).collect(),
    };
    bunches.iter().map(group).collect()
}

impl Notebook {
    pub(super) fn announced(&mut self, announced: &feed::InboundAnnounced) {
        let before = self.inbounds.get(&announced.inbound_id).cloned();
        if before.as_ref().is_some_and(|before| before.revision >= announced.revision) {
            return;
        }
        let transfer_id = announced.inbound_id.strip_prefix("transfer/").unwrap_or_default();
        let booked = self.transfers.get(transfer_id).map(|(_, lines)| lines.clone()).unwrap_or_default();
        let known = |line: u32| before.as_ref().and_then(|before| before.lines.get(&line));
        let mut lines: BTreeMap<u32, Line> = BTreeMap::new();
        for line in &announced.lines {
            let key = convert::stock_key(&line.stock_key, "stock_key").unwrap();
            let before = booked.get(&line.line).map_or(0, |booked| booked.good + booked.damaged);
            let received = known(line.line).map_or(before, |known| known.received);
            let (expected, claimed) = (line.quantity, line.claimed_quantity);
            lines.insert(line.line, Line { key, expected, received, claimed });
        }
        for (n, line) in before.iter().flat_map(|before| &before.lines).filter(|(_, line)| line.received > 0) {
            lines.entry(*n).or_insert(Line { expected: 0, claimed: 0, ..line.clone() });
        }
        let closed = before.is_some_and(|before| before.closed);
        let transfer = announced.kind() == feed::InboundKind::Transfer;
        let inbound = Inbound { transfer, revision: announced.revision, lines, closed };
        self.inbounds.insert(announced.inbound_id.clone(), inbound);
        // Units that came before the announcement, or beyond it, are taken in as far as it covers them now.
        let waits = |held: &HeldUnits| held.inbound == announced.inbound_id && !held.damaged;
        let open: Vec<u64> =
            self.exceptions.iter().filter(|(_, held)| held.as_ref().is_some_and(waits)).map(|(n, _)| *n).collect();
        for n in open.into_iter().filter(|_| transfer) {
            let held = self.exceptions[&n].clone().expect("it holds units");
            let covered = self.on_the_way(transfer_id, held.line, &held.key).min(held.units());
            if covered > 0 {
                self.decide(n, Some(covered), ReceiptDecision::Accept).expect("its units are there");
            }
        }
    }

    /// Units of a transfer's line that were sent here and are not accounted for.
    pub fn on_the_way(&self, transfer: &str, line: u32, key: &StockKey) -> i64 {
        let announced = self.inbounds.get(&format!("transfer/{transfer}")).filter(|inbound| !inbound.closed);
        let sent = announced.and_then(|inbound| inbound.lines.get(&line)).filter(|known| known.key == *key);
        let booked = self.transfers.get(transfer).and_then(|(_, lines)| lines.get(&line));
        let booked = booked.map_or(0, |booked| booked.good + booked.damaged + booked.short);
        (sent.map_or(0, |line| line.expected) - booked).max(0)
    }

    fn decide(&mut self, n: u64, quantity: Option<i64>, decision: ReceiptDecision) -> Done {
        let mut held = self.exceptions.get(&n).cloned().flatten().ok_or(No)?;
        let units = quantity.unwrap_or(held.units());
        if units > held.units() {
            return Err(No);
        }
        let (mut first, rest) = split(held.bunches, units);
        // People take them wherever they lie by now.
        first.iter_mut().for_each(|bunch| bunch.bin.clear());
        let taken = self.take(&held.key, Condition::InReceiving, units, &named(&first), For::Site)?;
        let to = if held.damaged { Condition::Damaged } else { Condition::Sellable };
        let to = (decision == ReceiptDecision::Accept).then_some(to);
        self.decided(&held.receipt, held.line, &held.key, to, &taken);
        if decision == ReceiptDecision::Accept {
            let to = if held.damaged { Condition::Damaged } else { Condition::Sellable };
            self.put(&held.key, to, &taken)?;
            if let Some(transfer) = held.inbound.strip_prefix("transfer/") {
                let (_, lines) = self.transfers.get_mut(transfer).ok_or(No)?;
                lines.get_mut(&held.line).ok_or(No)?.good += units;
                self.count_in(&held.inbound, held.line, &held.key, units);
            }
            if !held.damaged {
                self.fill_claim(&held.inbound, held.line, &held.key, units);
            }
        } else if !held.inbound.starts_with("transfer/") {
            let line = self.inbounds.get_mut(&held.inbound).and_then(|known| known.lines.get_mut(&held.line));
            if let Some(line) = line.filter(|line| line.key == held.key) {
                line.received = (line.received - units).max(0);
            }
        }
        held.bunches = rest;
        if held.units() == 0 {
            self.exceptions.remove(&n);
        } else {
            self.exceptions.insert(n, Some(held));
        }
        Ok(())
    }

    fn count_in(&mut self, inbound: &str, line: u32, key: &StockKey, units: i64) {
        let announced = self.inbounds.get_mut(inbound).and_then(|inbound| inbound.lines.get_mut(&line));
        if let Some(announced) = announced.filter(|announced| announced.key == *key) {
            announced.received += units;
        }
    }

    pub(super) fn claimed(&mut self, claimed: &feed::InboundClaimed) {
        let inbound = self.inbounds.get_mut(&claimed.inbound_id);
        if let Some(line) = inbound.and_then(|inbound| inbound.lines.get_mut(&claimed.line)) {
            line.claimed = claimed.claimed_quantity;
        }
    }

    pub(super) fn closed(&mut self, closed: &feed::InboundClosed) {
        let open = self.inbounds.get(&closed.inbound_id).is_some_and(|inbound| !inbound.closed);
        let called_off = closed.reason() == InboundCloseReason::Cancelled;
        if let Some(known) =
            self.inbounds.get_mut(&closed.inbound_id).filter(|known| open && called_off && known.transfer)
        {
            known.lines.values_mut().for_each(|line| line.expected = line.expected.min(line.received));
        }
        if open {
            self.close(&closed.inbound_id, closed.reason() != InboundCloseReason::Cancelled);
        }
    }

    fn close(&mut self, id: &str, missing_matters: bool) {
        let Some(inbound) = self.inbounds.get_mut(id) else { return };
        inbound.closed = true;
        // Units reported missing have an exception already.
        let transfer = id.strip_prefix("transfer/").and_then(|id| self.transfers.get(id));
        let told = |n: &u32| transfer.and_then(|(_, lines)| lines.get(n)).map_or(0, |booked| booked.short);
        let short = inbound.lines.iter().filter(|(n, line)| line.received + told(n) < line.expected).count();
        (0..if missing_matters { short } else { 0 }).for_each(|_| self.except(None));
    }

    /// Orders that wait for units of an expected receipt get them before anyone else.
    fn fill_claim(&mut self, id: &str, line: u32, key: &StockKey, units: i64) {
        let inbound = self.inbounds.get_mut(id);
        if let Some(known) = inbound.and_then(|inbound| inbound.lines.get_mut(&line)).filter(|known| known.key == *key)
        {
            let filled = units.min(known.claimed);
            known.claimed -= filled;
            *self.ahead.entry(known.key.clone()).or_default() += filled;
        }
    }

    pub(super) fn inbound(&mut self, command: &Command) -> Done {
        match command {
            Command::ReceiveStock(command) => {
                let id = command.receipt_id.to_string();
                if self.receipts.get(&id) == Some(command) {
                    return Ok(());
                }
                self.take_number(Doc::Receipt, &id)?;
                self.receipts.insert(id, command.clone());
                let keys = command.lines.iter().map(|line| &line.stock_key);
                let before: BTreeMap<_, _> = keys.map(|key| (key, self.shelf(key).sellable)).collect();
                for line in &command.lines {
                    self.receive(command.receipt_id.as_str(), line, command.inbound.as_ref().map(|id| id.as_str()))?;
                }
                before.into_iter().try_for_each(|(key, had)| self.doubt_gains(key, self.shelf(key).sellable - had))
            }
            Command::AdjustStock(command) => {
                let (key, sellable) = (&command.stock_key, Condition::Sellable);
                let wrong_way = match command.reason {
                    AdjustReason::Found => command.delta < 0,
                    AdjustReason::Loss | AdjustReason::Damage => command.delta > 0,
                    _ => false,
                };
                is_ranged(key)?;
                if wrong_way {
                    return Err(No);
                }
                let meant =
                    if command.units.is_empty() { self.differing(key, command.delta) } else { command.units.clone() };
                if command.delta > 0 {
                    let units = self.identified(key, command.delta, &meant)?;
                    return self.put(key, sellable, &units);
                }
                let taken = self.take(key, sellable, -command.delta, &meant, For::Site)?;
                if self.reports {
                    return self.report(key, taken, false);
                }
                if command.reason == AdjustReason::Damage { self.put(key, Condition::Damaged, &taken) } else { Ok(()) }
            }
            Command::MoveStock(command) => {
                if !leads(command.reason, command.from, command.to) {
                    return Err(No);
                }
                is_ranged(&command.stock_key)?;
                let units = base_units(&command.quantity, &command.stock_key)?;
                let taken = self.take(&command.stock_key, command.from, units, &command.units, For::Site)?;
                if self.reports {
                    return self.report(&command.stock_key, taken, true);
                }
                command.to.map_or(Ok(()), |to| self.put(&command.stock_key, to, &taken))
            }
            Command::PutAwayStock(command) => {
                let key = &command.stock_key;
                is_ranged(key)?;
                let units = base_units(&command.quantity, key)?;
                let bin = command.to_bin.to_string();
                if !bin.is_empty() && !self.bins.contains_key(&bin) {
                    return Err(No);
                }
                let mut from = command.units.clone();
                if from.is_empty() {
                    let mut left = units;
                    let mut found = Vec::new();
                    for heap in self.heaps(key, command.condition).iter().filter(|heap| heap.bin.is_empty()) {
                        let here = left.min(heap.units);
                        left -= here;
                        found.extend((here > 0).then(|| Bunch {
                            units: here,
                            lot: heap.lot.clone(),
                            ..Bunch::plain(0)
                        }));
                    }
                    if left > 0 {
                        return Err(No);
                    }
                    from = named(&found);
                }
                let mut taken = self.take(key, command.condition, units, &from, For::Site)?;
                taken.iter_mut().for_each(|bunch| bunch.bin = bin.clone());
                self.put(key, command.condition, &taken)
            }
            Command::SetBins(command) => {
                for bin in &command.removed {
                    let bin = bin.to_string();
                    if self.bins.remove(&bin).is_none() || self.piles.keys().any(|(.., of)| *of == bin) {
                        return Err(No);
                    }
                }
                for (name, bin) in &command.set {
                    self.bins.insert(name.to_string(), (bin.zone.to_string(), bin.walk_order));
                }
                Ok(())
            }
            Command::ExpireLots(_) => {
                let today = self.today();
                let over = |(_, expiry): &(&(StockKey, String), &Option<i64>)| expiry.is_some_and(|day| day < today);
                let mut due: Vec<_> = self.lots.iter().filter(over).map(|(at, expiry)| (*expiry, at.clone())).collect();
                due.sort();
                due.into_iter().try_for_each(|(_, (key, lot))| self.expire(&key, &lot))
            }
            Command::ResolveException(command) => {
                let n = command.exception.0.n;
                let serials: Vec<String> = command.serials.iter().map(ToString::to_string).collect();
                if self.reported.contains_key(&n) {
                    self.end_report(n, command.found)?;
                } else if command.found.is_some() {
                    return Err(No);
                }
                match (self.exceptions.get(&n), self.nameless.get(&n).cloned()) {
                    (Some(None), Some((key, units))) => self.name(&key, units, &serials)?,
                    (Some(None), None) if serials.is_empty() => {}
                    _ => return Err(No),
                }
                self.strike(Some(n));
                Ok(())
            }
            Command::CloseInbound(command) => {
                if self.inbounds.get(command.inbound.as_str()).is_none_or(|inbound| inbound.closed) {
                    return Err(No);
                }
                self.close(command.inbound.as_str(), true);
                Ok(())
            }
            Command::ResolveReceiptDifference(command) => {
                self.decide(command.exception.0.n, command.quantity, command.decision)
            }
            Command::ReceiveTransfer(command) => {
                let (id, source) = (command.transfer_id.to_string(), command.source_node.to_string());
                if source == "dc-1" {
                    return Err(No);
                }
                self.take_number(Doc::Receipt, command.receipt_id.as_str())?;
                let known = self.transfers.entry(id.clone()).or_insert((source.clone(), BTreeMap::new()));
                if known.0 != source {
                    return Err(No);
                }
                command.lines.iter().try_for_each(|line| self.arrive(&id, line))?;
                let closed = self.inbounds.get(&format!("transfer/{id}")).is_some_and(|inbound| inbound.closed);
                for line in &command.lines {
                    let told = i64::from(line.damaged > 0) + i64::from(line.short > 0 && !closed);
                    (0..told).for_each(|_| self.except(None));
                }
                Ok(())
            }
            other => panic!("not inbound: {other:?}"),
        }
    }

    pub(super) fn expire(&mut self, key: &StockKey, lot: &str) -> Done {
        let here: Vec<_> = self.heaps(key, Condition::Sellable).into_iter().filter(|heap| heap.lot == lot).collect();
        if !here.is_empty() {
            self.except(None);
        }
        for heap in here {
            let bunch = Bunch { units: heap.units, lot: heap.lot, bin: heap.bin, ..Bunch::plain(0) };
            let named = named(std::slice::from_ref(&bunch));
            let taken = self.take(key, Condition::Sellable, bunch.units, &named, For::Record)?;
            self.put(key, Condition::Quarantined, &taken)?;
        }
        Ok(())
    }

    /// Counts a surplus against the transfers that owe such units, and returns the rest. All are announced as coming from dc-2, and with one line.
    pub(super) fn receive_found(&mut self, key: &StockKey, mut units: i64) -> i64 {
        for id in self.inbounds.keys().cloned().collect::<Vec<_>>() {
            let Some(transfer) = id.strip_prefix("transfer/") else { continue };
            let came = self.on_the_way(transfer, 1, key).min(units);
            if came == 0 {
                continue;
            }
            let (source, lines) = self.transfers.entry(transfer.to_owned()).or_insert(("dc-2".into(), BTreeMap::new()));
            let booked = lines.get(&1).cloned().unwrap_or(Booked { key: key.clone(), good: 0, damaged: 0, short: 0 });
            if source == "dc-2" && booked.key == *key {
                lines.insert(1, Booked { good: booked.good + came, ..booked });
                units -= came;
                self.count_in(&id, 1, key, came);
                self.fill_claim(&id, 1, key, came);
            }
        }
        units
    }

    fn receive(&mut self, receipt: &str, line: &ReceiptLine, inbound: Option<&str>) -> Done {
        let key = &line.stock_key;
        is_ranged(key)?;
        let units = base_units(&line.quantity, key)?;
        let bunches = self.identified(key, units, &line.units)?;
        let condition = match line.condition {
            ReceivedCondition::Sellable => Condition::Sellable,
            ReceivedCondition::Quarantined => Condition::Quarantined,
            ReceivedCondition::Damaged => Condition::Damaged,
        };
        let against = (inbound, line.inbound_line);
        let Some(id) = inbound else {
            self.came(receipt, against, key, condition, &bunches);
            return self.put(key, condition, &bunches);
        };
        let known = self.inbounds.get_mut(id).filter(|inbound| !inbound.transfer).ok_or(No)?;
        let closed = known.closed;
        let expected = known.lines.get_mut(&line.inbound_line).filter(|known| known.key == *key).ok_or(No)?;
        let open = if closed { 0 } else { (expected.expected - expected.received).max(0) };
        let damaged = condition == Condition::Damaged;
        let fits = if damaged { 0 } else { units.min(open) };
        expected.received += units;
        if condition == Condition::Sellable {
            self.fill_claim(id, line.inbound_line, key, fits);
        }
        let (fitting, more) = split(bunches, fits);
        self.put(key, condition, &fitting)?;
        self.came(receipt, against, key, condition, &fitting);
        if units > fits {
            self.put(key, Condition::InReceiving, &more)?;
            self.came(receipt, against, key, Condition::InReceiving, &more);
            let (inbound, line, receipt) = (id.to_owned(), line.inbound_line, receipt.to_owned());
            let held = HeldUnits { key: key.clone(), damaged, bunches: more, inbound, line, receipt };
            self.except(Some(held));
        }
        Ok(())
    }

    fn arrive(&mut self, transfer: &str, line: &TransferReceiptLine) -> Done {
        let TransferReceiptLine { line: n, stock_key: key, quantity, damaged, short, units, entered } = line;
        is_ranged(key)?;
        let asked = Asked { base: Some(*quantity).filter(|units| *units > 0), entered: entered.clone() };
        let quantity = &if entered.is_some() { base_units(&asked, key)? } else { *quantity };
        let bunches = if *quantity > 0 { self.identified(key, *quantity, units)? } else { Vec::new() };
        let announced = self.inbounds.get(&format!("transfer/{transfer}")).and_then(|inbound| inbound.lines.get(n));
        let sent = announced.filter(|line| line.key == *key).map_or(0, |line| line.expected);
        let lines = &mut self.transfers.get_mut(transfer).ok_or(No)?.1;
        let booked = lines.entry(*n).or_insert(Booked { key: key.clone(), good: 0, damaged: 0, short: 0 });
        if booked.key != *key {
            return Err(No);
        }
        let missing = sent - booked.good - booked.damaged - booked.short - quantity - damaged;
        if *short > missing.max(0) {
            return Err(No);
        }
        booked.damaged += damaged;
        booked.short += short;
        let fits = self.on_the_way(transfer, *n, key).min(*quantity);
        let (fitting, more) = split(bunches, fits);
        self.transfers.get_mut(transfer).and_then(|(_, lines)| lines.get_mut(n)).ok_or(No)?.good += fits;
        self.put(key, Condition::Sellable, &fitting)?;
        let id = format!("transfer/{transfer}");
        self.count_in(&id, *n, key, fits + damaged);
        self.fill_claim(&id, *n, key, fits);
        self.shelf_mut(key).damaged += damaged;
        if *quantity > fits {
            self.put(key, Condition::InReceiving, &more)?;
            let receipt = String::new();
            self.except(Some(HeldUnits {
                key: key.clone(),
                damaged: false,
                bunches: more,
                inbound: id,
                line: *n,
                receipt,
            }));
        }
        Ok(())
    }
}

/// Whether a reason allows a move between two conditions.
fn leads(reason: MoveReason, from: Condition, to: Option<Condition>) -> bool {
    use Condition::{Damaged, Quarantined, Sellable};
    let ways: &[(Condition, Option<Condition>)] = match reason {
        MoveReason::Damage => &[(Sellable, Some(Damaged)), (Quarantined, Some(Damaged))],
        MoveReason::Quarantine | MoveReason::ProductRecall => {
            &[(Sellable, Some(Quarantined)), (Damaged, Some(Quarantined))]
        }
        MoveReason::Release => &[(Quarantined, Some(Sellable))],
        MoveReason::Rework => &[(Quarantined, Some(Sellable)), (Damaged, Some(Sellable))],
        MoveReason::Expired => &[(Sellable, Some(Quarantined)), (Sellable, Some(Damaged))],
        MoveReason::Correction => &[
            (Sellable, Some(Quarantined)),
            (Sellable, Some(Damaged)),
            (Quarantined, Some(Sellable)),
            (Quarantined, Some(Damaged)),
            (Damaged, Some(Sellable)),
            (Damaged, Some(Quarantined)),
        ],
        MoveReason::WriteOff | MoveReason::InternalUse => &[(Sellable, None), (Quarantined, None), (Damaged, None)],
        MoveReason::Unspecified => &[],
    };
    ways.contains(&(from, to))
}

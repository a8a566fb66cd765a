//! Models counts: compares counted units with the record at the time of counting.

use std::collections::BTreeSet;

use stockmesh_node_core::command::{Command, CountFigure, CountedLine, RequestCount};
use stockmesh_node_core::site::{Condition, Label, UnitGroup};
use stockmesh_proto::feed::v1::{AdjustReason, DeclineReason};
use stockmesh_proto::node::v1::{CountDecision, ShortPickReason};
use stockmesh_types::StockKey;

use super::super::COUNT_THRESHOLD;
use super::units::{Bunch, For};
use super::{Done, No, Notebook, base_units, is_ranged};

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Stage {
    Requested,
    Counting,
    Review,
    Recount,
}

/// Subject of a line: stock key, bin, lot.
pub type Subject = (StockKey, String, String);

#[derive(Clone, Debug, PartialEq)]
pub struct Figure {
    counted: i64,
    expected: i64,
    missing: Vec<String>,
    extra: Vec<String>,
    is_in_doubt: bool,
}

/// Units that a count found, which a delivery may explain for three days.
#[derive(Clone, Debug, PartialEq)]
pub struct Gain {
    subject: Subject,
    units: i64,
    until_ms: i64,
}

#[derive(Clone, Debug, PartialEq)]
pub struct CountLine {
    pub subject: Subject,
    pub figure: Option<Figure>,
    again: bool,
    /// Since counting began: feed positions, each with the units on record from then on.
    record: Vec<(u64, i64)>,
    /// The corrections among those changes: feed position, claim and units.
    corrections: Vec<(u64, Claim, i64)>,
}

/// What a command says about a shelf.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Claim {
    LostOrFound,
    OtherQuantity,
    Moved,
}

impl Figure {
    /// Leaves out of the difference what a correction has booked of it.
    fn correct(&mut self, claim: Claim, units: i64) {
        let apart = self.counted - self.expected;
        self.is_in_doubt |= claim == Claim::Moved && units * apart > 0;
        self.expected += match claim {
            Claim::Moved if units != apart => 0,
            Claim::OtherQuantity if units * apart < 0 => units,
            _ if units * apart <= 0 => 0,
            _ if units.abs() < apart.abs() => units,
            _ => apart,
        };
    }
}

/// An open count.
#[derive(Clone, Debug, PartialEq)]
pub struct Count {
    pub stage: Stage,
    pub lines: Vec<CountLine>,
    exception: Option<u64>,
}

impl CountLine {
    fn new(subject: Subject) -> Self {
        Self { subject, figure: None, again: false, record: Vec::new(), corrections: Vec::new() }
    }

    fn apart(&self) -> i64 {
        self.figure.as_ref().map_or(0, |figure| figure.counted - figure.expected)
    }
}

fn meets(a: &str, b: &str) -> bool {
    a.is_empty() || b.is_empty() || a == b
}

fn overlap(a: &Subject, b: &Subject) -> bool {
    a.0 == b.0 && meets(&a.1, &b.1) && meets(&a.2, &b.2)
}

impl Notebook {
    /// Units on record for a line.
    pub fn on_record(&self, (key, bin, lot): &Subject) -> i64 {
        if bin.is_empty() && lot.is_empty() {
            return self.shelf(key).sellable - self.shelf(key).owed;
        }
        let here = |((of, is, in_lot, in_bin), _): &(&super::Place, &i64)| {
            of == key
                && *is == Condition::Sellable
                && (bin.is_empty() || in_bin == bin)
                && (lot.is_empty() || in_lot == lot)
        };
        self.piles.iter().filter(here).map(|(_, units)| units).sum()
    }

    pub(super) fn note_counting(&mut self) {
        let now: Vec<Vec<i64>> = self
            .counts
            .values()
            .map(|count| count.lines.iter().map(|line| self.on_record(&line.subject)).collect())
            .collect();
        let (position, claim) = (self.position, self.claim.take());
        for (count, now) in self.counts.values_mut().zip(now) {
            for (line, now) in count.lines.iter_mut().zip(now) {
                let Some(&(_, last)) = line.record.last().filter(|(_, last)| *last != now) else { continue };
                line.record.push((position, now));
                if let Some(claim) = claim {
                    line.corrections.push((position, claim, now - last));
                    line.figure.iter_mut().for_each(|figure| figure.correct(claim, now - last));
                }
            }
        }
    }

    pub(super) fn claim_of(&self, command: &Command) -> Option<Claim> {
        let is_lost_or_found = match command {
            Command::AdjustStock(adjust) if adjust.reason == AdjustReason::Count => return Some(Claim::OtherQuantity),
            Command::AdjustStock(adjust) => adjust.reason != AdjustReason::Damage,
            Command::DeclineAllocation(decline) => decline.reason == DeclineReason::NotFound,
            Command::RejectFulfillmentOrder(reject) => reject.reason == DeclineReason::NotFound,
            Command::ReportShortPick(short) => short.reason != ShortPickReason::Damaged,
            Command::ReportEmptyBin(_) | Command::WithdrawEmptyBin(_) => true,
            Command::ResolveException(resolve) => !self.reported.get(&resolve.exception.0.n)?.worthless,
            Command::MoveStock(_) | Command::ReceiveStock(_) | Command::ReceiveTransfer(_) => false,
            _ => return None,
        };
        Some(if is_lost_or_found { Claim::LostOrFound } else { Claim::Moved })
    }

    /// An adjustment that names no units means those by which counts differ, first.
    pub(super) fn differing(&self, key: &StockKey, delta: i64) -> Vec<UnitGroup> {
        let (mut groups, mut left) = (Vec::new(), delta.abs());
        for line in self.counts.values().flat_map(|count| &count.lines).filter(|line| line.subject.0 == *key) {
            let (_, bin, lot) = &line.subject;
            let units = match delta < 0 {
                true if !(bin.is_empty() && lot.is_empty()) => (-line.apart()).min(self.on_record(&line.subject)),
                false if lot.is_empty() && self.bins.contains_key(bin) => line.apart(),
                _ => 0,
            }
            .clamp(0, left);
            left -= units;
            let [lot, bin] = [lot, bin].map(|text| Label::new(text, "label").unwrap());
            groups.extend((units > 0).then(|| UnitGroup { lot, bin, ..UnitGroup::plain(units) }));
        }
        groups.extend((left > 0 && left < delta.abs()).then(|| UnitGroup::plain(left)));
        groups
    }

    pub(super) fn count(&mut self, command: &Command) -> Done {
        match command {
            Command::RequestCount(command) => self.request_count(command),
            Command::StartCount(command) => {
                let mut count = self.staged(command.count.0.n, &[Stage::Requested])?;
                count.stage = Stage::Counting;
                for line in &mut count.lines {
                    line.record = vec![(self.position, self.on_record(&line.subject))];
                }
                self.counts.insert(command.count.0.n, count);
                Ok(())
            }
            Command::RecordCount(command) => {
                let n = command.count.0.n;
                self.staged(n, &[Stage::Counting, Stage::Recount])?;
                command.figures.iter().try_for_each(|figure| self.enter(n, figure))
            }
            Command::FinishCount(command) => {
                let n = command.count.0.n;
                let mut count = self.staged(n, &[Stage::Counting, Stage::Recount])?;
                if count.lines.iter().any(|line| line.figure.is_none()) {
                    return Err(No);
                }
                if count.lines.iter().map(|line| line.apart().abs()).sum::<i64>() <= COUNT_THRESHOLD {
                    return self.approve(n);
                }
                self.except(None);
                count.stage = Stage::Review;
                count.exception = Some(self.issued);
                self.counts.insert(n, count);
                Ok(())
            }
            Command::ReviewCount(command) => {
                let n = command.count.0.n;
                let mut count = self.staged(n, &[Stage::Review])?;
                if command.decision == CountDecision::Approve {
                    return self.approve(n);
                }
                let known = |line: &u32| (1..=count.lines.len()).contains(&(*line as usize));
                if !command.lines.iter().all(known) {
                    return Err(No);
                }
                for (at, line) in (1..).zip(&mut count.lines) {
                    if if command.lines.is_empty() { line.apart() != 0 } else { command.lines.contains(&at) } {
                        line.again = true;
                        line.figure = None;
                    }
                }
                count.stage = Stage::Recount;
                self.strike(count.exception.take());
                self.counts.insert(n, count);
                Ok(())
            }
            Command::CancelCount(command) => {
                let count = self.counts.remove(&command.count.0.n).ok_or(No)?;
                self.strike(count.exception);
                Ok(())
            }
            other => panic!("no count: {other:?}"),
        }
    }

    fn staged(&self, n: u64, wanted: &[Stage]) -> Done<Count> {
        self.counts.get(&n).filter(|count| wanted.contains(&count.stage)).cloned().ok_or(No)
    }

    fn request_count(&mut self, command: &RequestCount) -> Done<()> {
        let lines = self.scope(command)?.into_iter().map(CountLine::new).collect();
        self.issued += 1;
        self.counts.insert(self.issued, Count { stage: Stage::Requested, lines, exception: None });
        Ok(())
    }

    /// The node's own request, which is dropped if a person's would be refused.
    pub(super) fn ask_for_count(&mut self, key: &StockKey) {
        let (stock_keys, bins, reference) = (vec![key.clone()], Vec::new(), String::new());
        let _ = self.request_count(&RequestCount { stock_keys, bins, zone: Label::none(), blind: true, reference });
    }

    fn scope(&self, command: &RequestCount) -> Done<Vec<Subject>> {
        let mut found = BTreeSet::new();
        for key in &command.stock_keys {
            is_ranged(key)?;
            let piles = self.piles.keys().filter(|(of, is, ..)| of == key && *is == Condition::Sellable);
            let mut lots: BTreeSet<String> = piles.map(|(_, _, lot, _)| lot.clone()).collect();
            if lots.iter().all(String::is_empty) {
                lots = BTreeSet::from([String::new()]);
            }
            found.extend(lots.into_iter().map(|lot| (key.clone(), String::new(), lot)));
        }
        let mut bins: Vec<String> = command.bins.iter().map(ToString::to_string).collect();
        let zone = command.zone.to_string();
        if !zone.is_empty() {
            bins.extend(self.bins.iter().filter(|(_, (of, _))| *of == zone).map(|(bin, _)| bin.clone()));
        }
        if !bins.iter().all(|bin| self.bins.contains_key(bin)) || (bins.is_empty() && command.stock_keys.is_empty()) {
            return Err(No);
        }
        for (key, is, lot, bin) in self.piles.keys() {
            if *is == Condition::Sellable && bins.contains(bin) {
                found.insert((key.clone(), bin.clone(), lot.clone()));
            }
        }
        if found.iter().any(|subject| self.is_counted(subject)) { Err(No) } else { Ok(found.into_iter().collect()) }
    }

    pub fn is_counted(&self, subject: &Subject) -> bool {
        self.counts.values().any(|count| count.lines.iter().any(|line| overlap(&line.subject, subject)))
    }

    fn enter(&mut self, n: u64, figure: &CountFigure) -> Done {
        let CountFigure { line, counted, position_seq, time_ms: _, serials } = figure;
        let mut count = self.counts.get(&n).cloned().ok_or(No)?;
        let at = match line {
            Ok(line) => (*line as usize).wrapping_sub(1),
            Err(CountedLine { stock_key, bin, lot }) => {
                let subject = (stock_key.clone(), bin.to_string(), lot.to_string());
                is_ranged(stock_key)?;
                let known = subject.1.is_empty() || self.bins.contains_key(&subject.1);
                if !known || self.is_counted(&subject) {
                    return Err(No);
                }
                let record = vec![(self.position, self.on_record(&subject))];
                let again = count.stage == Stage::Recount;
                count.lines.push(CountLine { again, record, ..CountLine::new(subject) });
                count.lines.len() - 1
            }
        };
        let again = count.stage == Stage::Recount;
        let line = count.lines.get_mut(at).filter(|line| line.again || !again).ok_or(No)?;
        let (key, bin, lot) = line.subject.clone();
        let counted = counted.as_ref().map_or(Ok(0), |asked| base_units(asked, &key))?;
        let position = position_seq.unwrap_or(self.position);
        let known = line.record.iter().rev().find(|(seq, _)| *seq <= position);
        let was_right = position_seq.is_none() && line.record.iter().any(|(_, recorded)| *recorded == counted);
        let expected = if was_right { counted } else { known.filter(|_| position <= self.position).ok_or(No)?.1 };
        let seen: Vec<String> = serials.iter().map(ToString::to_string).collect();
        let (mut missing, mut extra) = (Vec::new(), Vec::new());
        if key.item.as_str() == "S" && !(seen.is_empty() && counted == expected) {
            if seen.len() as i64 != counted {
                return Err(No);
            }
            let recorded = self.numbers(&key, &bin, &lot);
            missing = recorded.iter().filter(|serial| !seen.contains(serial)).cloned().collect();
            extra = seen.iter().filter(|serial| !recorded.contains(serial)).cloned().collect();
        } else if !seen.is_empty() && key.item.as_str() != "S" {
            return Err(No);
        }
        let mut figure = Figure { counted, expected, missing, extra, is_in_doubt: false };
        for (_, claim, units) in line.corrections.iter().filter(|(seq, ..)| *seq > position) {
            figure.correct(*claim, *units);
        }
        line.figure = Some(figure);
        self.counts.insert(n, count);
        Ok(())
    }

    /// Serial numbers on record among sellable units.
    pub fn numbers(&self, key: &StockKey, bin: &str, lot: &str) -> Vec<String> {
        let here = |(_, (of, is, in_lot, in_bin)): &(&(String, String), &super::Place)| {
            of == key
                && *is == Condition::Sellable
                && (bin.is_empty() || in_bin == bin)
                && (lot.is_empty() || in_lot == lot)
        };
        self.serials.iter().filter(here).map(|((_, serial), _)| serial.clone()).collect()
    }

    /// A delivery of as many units as counts have just found is those units.
    pub(super) fn doubt_gains(&mut self, key: &StockKey, came: i64) -> Done {
        let now = self.now;
        let is_recent = |gain: &mut Gain| came > 0 && gain.subject.0 == *key && now < gain.until_ms;
        let gains: Vec<_> = self.gains.extract_if(.., is_recent).collect();
        self.in_doubt.extend(gains.first().map(|_| key.clone()));
        if gains.iter().map(|gain| gain.units).sum::<i64>() != came {
            return Ok(());
        }
        for Gain { subject: (_, _, lot), units, .. } in gains {
            let in_lot = self.on_record(&(key.clone(), String::new(), lot.clone())).clamp(0, units);
            for (lot, units) in [(lot.as_str(), in_lot), ("", units - in_lot)].into_iter().filter(|part| part.1 > 0) {
                let named = UnitGroup { lot: Label::new(lot, "lot").unwrap(), ..UnitGroup::plain(units) };
                self.take(key, Condition::Sellable, units, &[named], For::Record)?;
            }
            *self.delivered.entry(key.clone()).or_default() += units;
            // The reversal has a number.
            self.issued += 1;
        }
        Ok(())
    }

    /// Books the differences, line by line.
    fn approve(&mut self, n: u64) -> Done {
        let count = self.counts.remove(&n).ok_or(No)?;
        for line in &count.lines {
            let Some(figure) = &line.figure else { continue };
            let (key, bin, lot) = &line.subject;
            self.in_doubt.extend(figure.is_in_doubt.then(|| key.clone()));
            if bin.is_empty() {
                let answered = self.short.extract_if(.., |_, short| short == key);
                answered.for_each(|(n, _)| _ = self.exceptions.remove(&n));
            }
            let label = |text: &str| Label::new(text, "label").unwrap();
            let group = |quantity: i64, serials: &[String]| UnitGroup {
                quantity,
                lot: label(lot),
                expiry: None,
                bin: label(bin),
                serials: serials.iter().map(|serial| label(serial)).collect(),
            };
            let sellable = Condition::Sellable;
            if !figure.missing.is_empty() || !figure.extra.is_empty() {
                let here = self.numbers(key, bin, lot);
                let mut gone: Vec<String> =
                    figure.missing.iter().filter(|serial| here.contains(serial)).cloned().collect();
                let is_new = |serial: &&String| !self.serials.contains_key(&(key.item.to_string(), (*serial).clone()));
                let mut come: Vec<String> = figure.extra.iter().filter(is_new).cloned().collect();
                // Numbers without a unit are struck out, units without a number get theirs; only the others move units.
                let apart = self.apart(key);
                for serial in gone.drain(..gone.len().min(apart.max(0) as usize)) {
                    self.serials.remove(&(key.item.to_string(), serial));
                }
                for serial in come.drain(..come.len().min((-apart).max(0) as usize)) {
                    let place = (key.clone(), sellable, lot.clone(), bin.clone());
                    self.serials.insert((key.item.to_string(), serial), place);
                }
                if !gone.is_empty() {
                    let units = gone.len() as i64;
                    self.take(key, sellable, units, &[group(units, &gone)], For::Site)?;
                }
                if !come.is_empty() {
                    self.put(key, sellable, &[Bunch::of(&group(come.len() as i64, &come))])?;
                }
                continue;
            }
            let apart = line.apart();
            if apart > 0 {
                self.put(key, sellable, &[Bunch::of(&group(apart, &[]))])?;
                let (units, until_ms) = (self.receive_found(key, apart), self.now + 3 * 86_400_000);
                self.gains.extend((units > 0).then(|| Gain { subject: line.subject.clone(), units, until_ms }));
            } else if apart < 0 {
                let here = self.on_record(&line.subject).clamp(0, -apart);
                if here > 0 {
                    self.take(key, sellable, here, &[group(here, &[])], For::Record)?;
                }
                if -apart > here {
                    self.take(key, sellable, -apart - here, &[], For::Record)?;
                }
            }
        }
        self.strike(count.exception);
        Ok(())
    }
}

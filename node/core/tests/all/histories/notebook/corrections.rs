//! Models corrections: the units that people write off or add without approval, and losses that wait for a manager.

use stockmesh_node_core::command::Command;
use stockmesh_node_core::site::{Condition, UnitGroup};
use stockmesh_proto::feed::v1::{AdjustReason, DeclineReason, Disposition, DispositionOutcome, ReceiptKind};
use stockmesh_proto::node::v1::ShortPickReason;
use stockmesh_types::StockKey;

use super::super::CORRECTION_UNITS;
use super::units::Bunch;
use super::{Done, No, Notebook, base_units};

/// The caller of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Giver {
    /// The node itself: it is not judged.
    Node,
    /// Responsible for the stock.
    Manager,
    /// Works with the stock. All associates are one person here.
    Associate,
}

/// Units that an associate said were lost.
#[derive(Clone, Debug, PartialEq)]
pub struct Report {
    key: StockKey,
    bunches: Vec<Bunch>,
    /// The units are to be written off; otherwise they are missing.
    pub worthless: bool,
}

impl Report {
    pub fn key(&self) -> &StockKey {
        &self.key
    }

    pub fn units(&self) -> i64 {
        self.bunches.iter().map(|bunch| bunch.units).sum()
    }
}

impl Notebook {
    /// Decides whether the caller may give the command, and notes whether its losses wait for a manager.
    pub(super) fn judge(&mut self, command: &Command) -> Done {
        self.reports = false;
        if self.giver == Giver::Node {
            return Ok(());
        }
        if let Command::MoveStock(moved) = command
            && moved.from == Condition::Quarantined
        {
            let waiting: i64 = self.reported.values().filter(|of| of.key == moved.stock_key).map(Report::units).sum();
            if base_units(&moved.quantity, &moved.stock_key)? > self.shelf(&moved.stock_key).quarantined - waiting {
                return Err(No);
            }
        }
        if self.giver == Giver::Manager {
            return Ok(());
        }
        let (mut alone, mut lost) = (Vec::new(), Vec::new());
        match command {
            Command::AdjustStock(adjust) if adjust.reason != AdjustReason::Damage => {
                let list = if adjust.delta < 0 { &mut lost } else { &mut alone };
                list.push((adjust.stock_key.clone(), adjust.delta.abs()));
            }
            Command::MoveStock(moved) => {
                let units = (moved.stock_key.clone(), base_units(&moved.quantity, &moved.stock_key)?);
                match (moved.from, moved.to) {
                    (Condition::Sellable, None) => lost.push(units),
                    (_, None | Some(Condition::Sellable)) => alone.push(units),
                    _ => {}
                }
            }
            Command::DeclineAllocation(decline) if decline.reason == DeclineReason::NotFound => {
                lost.push((self.jobs.get(&decline.allocation.log_index).ok_or(No)?.key.clone(), decline.quantity));
            }
            Command::ReportShortPick(short) if short.reason != ShortPickReason::Damaged => {
                let job = self.jobs.get(&short.allocation.log_index).ok_or(No)?;
                lost.push((job.key.clone(), job.to_pick() - short.found));
            }
            Command::RejectFulfillmentOrder(reject) if reject.reason == DeclineReason::NotFound => {
                let jobs = self.jobs.values().filter(|job| job.order == reject.order_id.as_str());
                lost.extend(jobs.filter(|job| job.left() > 0).map(|job| (job.key.clone(), job.left())));
            }
            Command::InspectReturn(inspect) if inspect.disposition == Disposition::WriteOff => {
                alone.push((self.returns.get(inspect.return_id.as_str()).ok_or(No)?.key.clone(), inspect.quantity));
            }
            Command::FinishDisposition(finish) if finish.outcome == DispositionOutcome::WrittenOff => {
                alone.push((self.returns.get(finish.return_id.as_str()).ok_or(No)?.key.clone(), finish.quantity));
            }
            Command::ReturnAtCounter(back) => {
                let worthless = back.lines.iter().filter(|line| line.disposition == Some(Disposition::WriteOff));
                alone.extend(worthless.map(|line| (line.stock_key.clone(), line.quantity)));
            }
            Command::VoidSale(void) => {
                alone.extend(void.sale.lines.iter().map(|line| (line.stock_key.clone(), line.quantity)));
            }
            Command::ReverseReceipt(reverse) => alone.extend(self.goods_reversed(reverse)?),
            Command::ReceiveStock(receive) if receive.kind == ReceiptKind::OpeningStock => return Err(No),
            Command::ReviewCount(_) | Command::CancelCount(_) | Command::ResolveReceiptDifference(_) => {
                return Err(No);
            }
            Command::ResolveException(resolve) if self.reported.contains_key(&resolve.exception.0.n) => {
                return Err(No);
            }
            _ => {}
        }
        if !alone.is_empty() && !self.corrects_alone(&alone) {
            return Err(No);
        }
        self.reports = !lost.is_empty() && !self.corrects_alone(&lost);
        Ok(())
    }

    /// An associate may correct a few units a day. A kilogram counts as one unit, and phones (serialised goods) always need a manager.
    fn corrects_alone(&mut self, list: &[(StockKey, i64)]) -> bool {
        let units: i64 =
            list.iter().map(|(key, units)| if key.item.as_str() == "W" { (units + 999) / 1_000 } else { *units }).sum();
        let (day, before) = self.corrected;
        let (day, before) = if self.today() > day { (self.today(), 0) } else { (day, before) };
        if before + units > CORRECTION_UNITS || list.iter().any(|(key, _)| key.item.as_str() == "S") {
            return false;
        }
        self.corrected = (day, before + units);
        true
    }

    /// Units are off the shelf until a manager has decided.
    pub(super) fn report(&mut self, key: &StockKey, taken: Vec<Bunch>, worthless: bool) -> Done {
        self.put(key, Condition::Quarantined, &taken)?;
        self.except(None);
        self.reported.insert(self.issued, Report { key: key.clone(), bunches: taken, worthless });
        Ok(())
    }

    /// A manager decides: some were found again.
    pub(super) fn end_report(&mut self, n: u64, found: Option<i64>) -> Done {
        let Report { key, bunches, worthless } = self.reported.get(&n).cloned().ok_or(No)?;
        let found = found.ok_or(No)?;
        let (sellable, quarantined) = (Condition::Sellable, Condition::Quarantined);
        let all: i64 = bunches.iter().map(|bunch| bunch.units).sum();
        if found > all {
            return Err(No);
        }
        let (back, gone) = split(bunches, found);
        let back = self.take_as_said(&key, quarantined, found, &groups(&back));
        self.put(&key, sellable, &back)?;
        let gone = self.take_as_said(&key, quarantined, all - found, &groups(&gone));
        if !worthless && found < all {
            // They go by way of the shelf: what a till had sold before is taken for them.
            self.put(&key, sellable, &gone)?;
            let shelf = self.shelf_mut(&key);
            let sold = shelf.owed.min(shelf.sellable);
            shelf.owed -= sold;
            shelf.sellable -= sold;
            self.take_as_said(&key, sellable, all - found - sold, &groups(&split(gone, sold).1));
        }
        self.reported.remove(&n);
        Ok(())
    }
}

fn split(bunches: Vec<Bunch>, units: i64) -> (Vec<Bunch>, Vec<Bunch>) {
    let (mut first, mut rest, mut left) = (Vec::new(), Vec::new(), units);
    for bunch in bunches {
        let here = left.min(bunch.units);
        left -= here;
        let at = (here as usize).min(bunch.serials.len());
        let part = |units, serials: &[String]| Bunch { units, serials: serials.to_vec(), ..bunch.clone() };
        first.extend((here > 0).then(|| part(here, &bunch.serials[..at])));
        rest.extend((here < bunch.units).then(|| part(bunch.units - here, &bunch.serials[at..])));
    }
    (first, rest)
}

fn groups(bunches: &[Bunch]) -> Vec<UnitGroup> {
    let label = |text: &String| stockmesh_node_core::site::Label::new(text, "label").unwrap();
    let group = |bunch: &Bunch| UnitGroup {
        quantity: bunch.units,
        lot: label(&bunch.lot),
        expiry: bunch.expiry.map(stockmesh_types::BusinessDate::from_days),
        bin: label(&bunch.bin),
        serials: bunch.serials.iter().map(label).collect(),
    };
    bunches.iter().map(group).collect()
}

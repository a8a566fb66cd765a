//! Models outbound work: picking, packing, shipping, declining, waves, labour, pickups.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_node_core::command::{Command, ShipLine};
use stockmesh_node_core::site::Condition;
use stockmesh_proto::feed::v1::{AllocationOpened, DeclineReason};
use stockmesh_proto::node::v1::ShortPickReason;
use stockmesh_types::StockKey;

use super::super::{HOUR, PICKUP_WAIT, REJECT_WITHIN};
use super::units::{Bunch, For};
use super::{Doc, Done, No, Notebook};

/// A piece of work.
#[derive(Clone, Debug, PartialEq)]
pub struct Job {
    pub order: String,
    pub line: u32,
    pub back: i64,
    pub key: StockKey,
    pub quantity: i64,
    pub picked: i64,
    pub packed: i64,
    pub shipped: i64,
    pub cancelled: i64,
    pub since: i64,
    pub transfer: bool,
    pub takes_substitute: bool,
    /// The customer fetches it.
    pub fetched: bool,
    /// Cut-off of its wave.
    pub wave: Option<i64>,
    /// Units that left.
    pub units: Vec<Bunch>,
    pub pickup: String,
}

impl Job {
    pub fn opened(opened: &AllocationOpened, key: StockKey, since: i64) -> Self {
        Self {
            order: opened.order_id.clone(),
            line: opened.line,
            back: 0,
            key,
            quantity: opened.quantity,
            picked: 0,
            packed: 0,
            shipped: 0,
            cancelled: 0,
            since,
            transfer: opened.transfer.is_some(),
            takes_substitute: opened.allow_substitution,
            fetched: opened.transfer.is_none() && opened.plan.as_ref().is_some_and(|plan| plan.carrier.is_empty()),
            wave: None,
            units: Vec::new(),
            pickup: String::new(),
        }
    }

    pub fn left(&self) -> i64 {
        self.quantity - self.shipped - self.cancelled
    }

    pub fn to_pick(&self) -> i64 {
        (self.quantity - self.cancelled - self.picked).max(0)
    }
}

/// Goods that wait for a customer.
#[derive(Clone, Debug, PartialEq)]
pub struct Pickup {
    pub jobs: Vec<u64>,
    pub code: String,
    pub ready: i64,
    pub until: i64,
    pub for_adults: bool,
    pub wrong: u32,
}

/// Labour of a day: capacity and planned units, for the whole day and by hour.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Capacity {
    pub day: (i64, i64),
    pub hours: BTreeMap<u32, (i64, i64)>,
}

impl Capacity {
    /// Plans units if they fit. Work larger than a whole day or hour takes all of that day or hour.
    fn plan(&mut self, hour: u32, units: i64) -> bool {
        let fits = |(of, planned): (i64, i64)| planned + units <= of || (planned == 0 && of > 0);
        let good = fits(self.day) && self.hours.get(&hour).copied().is_none_or(fits);
        self.add(hour, if good { units } else { 0 });
        good
    }

    fn add(&mut self, hour: u32, units: i64) {
        self.day.1 = (self.day.1 + units).max(0);
        if let Some((_, planned)) = self.hours.get_mut(&hour) {
            *planned = (*planned + units).max(0);
        }
    }
}

fn day_and_hour(time: i64) -> (i64, u32) {
    (time.div_euclid(24 * HOUR), (time.rem_euclid(24 * HOUR) / HOUR) as u32)
}

impl Notebook {
    /// Books labour. Picking without a wave uses the current hour. Wave units that no longer need picking release labour in the wave's hour.
    pub(super) fn work_in_hours(&mut self, before: &Self) {
        for (n, was) in before.jobs.iter().filter(|(_, was)| was.left() > 0) {
            let is = &self.jobs[n];
            let picked = is.picked - was.picked;
            let spared = (was.to_pick() - is.to_pick() - picked).max(0);
            let (time, more) = was.wave.map_or((self.now, picked), |cut_off| (cut_off, -spared));
            let (day, hour) = day_and_hour(time);
            if let Some(capacity) = self.capacity.get_mut(&day) {
                capacity.add(hour, more);
            }
        }
    }

    pub(super) fn outbound(&mut self, command: &Command) -> Done {
        match command {
            Command::PickItems(command) => {
                let job = self.may_work(command.allocation.log_index)?;
                if job.picked + command.quantity > job.quantity - job.cancelled {
                    return Err(No);
                }
                job.picked += command.quantity;
                Ok(())
            }
            Command::PackItems(command) => {
                let job = self.may_work(command.allocation.log_index)?;
                let packed = job.packed + command.quantity;
                if packed > job.quantity - job.cancelled || packed > job.picked {
                    return Err(No);
                }
                job.packed = packed;
                Ok(())
            }
            Command::ShipItems(command) => {
                self.ship((command.shipment_id.as_str(), command.carrier.as_str()), &command.lines, "")
            }
            Command::DeclineAllocation(command) => {
                let n = command.allocation.log_index;
                if command.quantity > self.jobs.get(&n).ok_or(No)?.left() {
                    return Err(No);
                }
                self.in_time(n, command.reason)?;
                self.decline(n, command.quantity, command.reason).map(|_| ())
            }
            Command::HoldFulfillmentOrder(command) => {
                self.open_of(command.order_id.as_str())?;
                self.holds.insert(command.order_id.to_string());
                Ok(())
            }
            Command::ResumeFulfillmentOrder(command) => {
                self.open_of(command.order_id.as_str())?;
                if self.holds.remove(command.order_id.as_str()) { Ok(()) } else { Err(No) }
            }
            Command::RejectFulfillmentOrder(command) => {
                let open = self.open_of(command.order_id.as_str())?;
                open.iter().try_for_each(|n| self.in_time(*n, command.reason))?;
                open.iter().try_for_each(|n| self.decline(*n, self.jobs[n].left(), command.reason).map(|_| ()))
            }
            Command::ReportShortPick(command) => {
                let n = command.allocation.log_index;
                let job = self.may_work(n)?;
                let to_pick = job.to_pick();
                let none = command.found == 0;
                let wrong = match command.reason {
                    ShortPickReason::NothingThere => !none,
                    ShortPickReason::SomeMissing => none,
                    _ => false,
                };
                if command.found >= to_pick || wrong {
                    return Err(No);
                }
                job.picked += command.found;
                let key = job.key.clone();
                let damaged = command.reason == ShortPickReason::Damaged;
                let reason = if damaged { DeclineReason::Damaged } else { DeclineReason::NotFound };
                if !self.decline(n, to_pick - command.found, reason)? {
                    self.except(None);
                    self.short.insert(self.issued, key);
                }
                Ok(())
            }
            Command::PickWeighed(command) => {
                let n = command.allocation.log_index;
                let job = self.may_work(n)?;
                let (to_pick, key) = (job.to_pick(), job.key.clone());
                let apart = (to_pick - command.weight_grams).abs();
                if to_pick == 0 || key.item.as_str() != "W" || apart > to_pick / 20 {
                    return Err(No);
                }
                let under = (to_pick - command.weight_grams).max(0);
                job.picked += to_pick - under;
                if under > 0 {
                    self.decline(n, under, DeclineReason::CatchWeight)?;
                }
                self.take_free(&key, (command.weight_grams - to_pick).max(0))
            }
            Command::CreateWave(command) => {
                self.wave(command.cut_off_time_ms, command.accepted_until_ms, command.max_allocations)
            }
            Command::SetCapacity(command) => {
                let day = command.date.days();
                if !(self.today() - 1..=self.today() + 30).contains(&day) {
                    return Err(No);
                }
                let before = self.capacity.get(&day).cloned().unwrap_or_default();
                let planned = |hour: &u32| before.hours.get(hour).map_or(0, |(_, planned)| *planned);
                let hours = command.hours.iter().map(|(hour, units)| (*hour, (*units, planned(hour)))).collect();
                self.capacity.insert(day, Capacity { day: (command.day_units, before.day.1), hours });
                Ok(())
            }
            Command::StagePickup(_)
            | Command::ReplacePickupCode(_)
            | Command::HandOverPickup(_)
            | Command::ExpirePickups(_) => self.pickup(command),
            other => panic!("not on the way out: {other:?}"),
        }
    }

    fn pickup(&mut self, command: &Command) -> Done {
        match command {
            Command::StagePickup(command) => {
                self.take_number(Doc::Pickup, command.pickup_id.as_str())?;
                let open = self.open_of(command.order_id.as_str())?;
                let ready = command.ready_time_ms.unwrap_or(self.now);
                let until = command.expires_time_ms.unwrap_or(ready + PICKUP_WAIT);
                if until <= ready.max(self.now) || self.holds.contains(command.order_id.as_str()) {
                    return Err(No);
                }
                let (mut jobs, mut for_adults) = (Vec::new(), false);
                for n in open {
                    let Some(job) = self.jobs.get_mut(&n) else { return Err(No) };
                    let here = (job.picked - job.shipped).min(job.left());
                    if here <= 0 || !job.pickup.is_empty() {
                        continue;
                    }
                    if job.transfer {
                        return Err(No);
                    }
                    job.pickup = command.pickup_id.to_string();
                    for_adults |= job.key.item.as_str() == "B";
                    jobs.push(n);
                }
                if jobs.is_empty() {
                    return Err(No);
                }
                let pickup = Pickup { jobs, code: command.code.clone(), ready, until, for_adults, wrong: 0 };
                self.pickups.insert(command.pickup_id.to_string(), pickup);
                Ok(())
            }
            Command::ReplacePickupCode(command) => {
                let pickup = self.pickups.get_mut(command.pickup_id.as_str()).ok_or(No)?;
                pickup.code = command.code.clone();
                pickup.wrong = 0;
                Ok(())
            }
            Command::HandOverPickup(command) => {
                let now = self.now;
                let pickup = self.pickups.get_mut(command.pickup_id.as_str()).ok_or(No)?;
                if pickup.wrong >= 5 || now < pickup.ready {
                    return Err(No);
                }
                if pickup.code != command.code {
                    pickup.wrong += 1;
                    return Ok(());
                }
                if pickup.for_adults && !command.age_checked {
                    return Err(No);
                }
                pickup.wrong = 0;
                let staged = pickup.jobs.clone();
                let mut lines = command.lines.clone();
                if lines.iter().any(|line| !staged.contains(&line.allocation.log_index)) {
                    return Err(No);
                }
                if lines.is_empty() {
                    let left = |n: &u64| ShipLine::plain(super::super::common::allocation(*n), self.jobs[n].left());
                    lines = staged.iter().map(left).filter(|line| line.quantity > 0).collect();
                }
                self.ship((command.shipment_id.as_str(), ""), &lines, command.pickup_id.as_str())
            }
            _ => {
                let over: Vec<Pickup> =
                    self.pickups.values().filter(|pickup| pickup.until <= self.now).cloned().collect();
                for pickup in over {
                    for n in pickup.jobs {
                        self.decline(n, self.jobs[&n].left(), DeclineReason::PickupExpired)?;
                    }
                    self.except(None);
                }
                Ok(())
            }
        }
    }

    /// A job that is not on hold.
    fn may_work(&mut self, n: u64) -> Done<&mut Job> {
        let job = self.jobs.get_mut(&n).ok_or(No)?;
        if self.holds.contains(&job.order) { Err(No) } else { Ok(job) }
    }

    fn open_of(&self, order: &str) -> Done<Vec<u64>> {
        let open: Vec<u64> =
            self.jobs.iter().filter(|(_, job)| job.order == order && job.left() > 0).map(|(n, _)| *n).collect();
        if open.is_empty() { Err(No) } else { Ok(open) }
    }

    fn in_time(&self, n: u64, reason: DeclineReason) -> Done {
        match reason {
            DeclineReason::NotFound | DeclineReason::Damaged => Ok(()),
            DeclineReason::NoCapacity | DeclineReason::Closed if self.now - self.jobs[&n].since <= REJECT_WITHIN => {
                Ok(())
            }
            _ => Err(No),
        }
    }

    /// Returns whether a manager must decide about missing units.
    fn decline(&mut self, n: u64, units: i64, reason: DeclineReason) -> Done<bool> {
        let job = self.jobs.get_mut(&n).ok_or(No)?;
        job.cancelled += units;
        let key = job.key.clone();
        if matches!(reason, DeclineReason::NotFound | DeclineReason::Damaged) {
            let gone = units.min(self.shelf(&key).sellable);
            if self.reports && gone > 0 {
                let taken = self.take(&key, Condition::Sellable, gone, &[], For::Record)?;
                self.report(&key, taken, false)?;
                return Ok(true);
            }
            let shelf = self.shelf_mut(&key);
            shelf.sellable -= gone;
            shelf.damaged += if reason == DeclineReason::Damaged { gone } else { 0 };
        }
        Ok(false)
    }

    fn ship(&mut self, (shipment, carrier): (&str, &str), lines: &[ShipLine], pickup: &str) -> Done {
        self.take_number(Doc::Shipment, shipment)?;
        let mut seen = BTreeSet::new();
        let mut orders = BTreeSet::new();
        for ShipLine { allocation, quantity, substitute, units } in lines {
            let n = allocation.log_index;
            let job = self.may_work(n)?;
            orders.insert(job.order.clone());
            let elsewhere = (!job.pickup.is_empty() && job.pickup != pickup) || (job.fetched && !carrier.is_empty());
            if !seen.insert(n) || elsewhere || *quantity > job.left() {
                return Err(No);
            }
            job.shipped += quantity;
            job.packed = job.packed.max(job.shipped);
            job.picked = job.picked.max(job.packed);
            let (own, takes_substitute) = (job.key.clone(), job.takes_substitute);
            let leaves = substitute.as_ref().unwrap_or(&own).clone();
            if substitute.is_some() {
                let named = own.item.as_str() == "A" && leaves.item.as_str() == "B" && own.grade == leaves.grade;
                if !takes_substitute || !named || self.shelf(&leaves).free() < *quantity {
                    return Err(No);
                }
                self.reviewed.insert(own.clone());
            }
            let taken = self.take(&leaves, Condition::Sellable, *quantity, units, For::Customer)?;
            self.jobs.get_mut(&n).ok_or(No)?.units.extend(taken);
            self.shelf_mut(&own).promised -= quantity;
        }
        if orders.len() > 1 { Err(No) } else { Ok(()) }
    }

    fn wave(&mut self, cut_off: i64, until: Option<i64>, most: usize) -> Done {
        if cut_off <= self.now {
            return Err(No);
        }
        let (day, hour) = day_and_hour(cut_off);
        let mut labour = self.capacity.get(&day).cloned();
        let mut count = 0;
        for job in self.jobs.values_mut() {
            let waits = job.left() > 0 && job.to_pick() > 0 && job.wave.is_none() && !self.holds.contains(&job.order);
            if !waits || until.is_some_and(|until| job.since > until) || count == most {
                continue;
            }
            if labour.as_mut().is_none_or(|labour| labour.plan(hour, job.to_pick())) {
                count += 1;
                job.wave = Some(cut_off);
            }
        }
        if count == 0 {
            return Err(No);
        }
        self.capacity.extend(labour.map(|labour| (day, labour)));
        Ok(())
    }
}

//! The notebook: a reference model that keeps records as a careful person would, command by command.

mod corrections;
mod counts;
mod inbound;
mod outbound;
mod reversals;
mod sales;
pub mod units;

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_node_core::GrantPolicy;
use stockmesh_node_core::command::{Command, ReceiveStock};
use stockmesh_node_core::site::{Asked, Condition};
use stockmesh_proto::convert;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::grant_policy_set::Items;
use stockmesh_types::StockKey;

pub use corrections::{Giver, Report};
pub use counts::{Count, Stage};
pub use inbound::{Booked, HeldUnits, Inbound};
pub use outbound::{Capacity, Job, Pickup};
pub use reversals::Came;
pub use sales::{Back, Line, Sale};

use super::{CASE, ITEMS};

/// Refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct No;

pub type Done<T = ()> = Result<T, No>;

/// Numbers of documents, by their kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Doc {
    Receipt,
    Sale,
    Shipment,
    Return,
    Void,
    Inspection,
    Disposition,
    Refund,
    Pickup,
    Conversion,
}

/// Units of one stock key.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Shelf {
    pub sellable: i64,
    pub quarantined: i64,
    pub damaged: i64,
    pub pending: i64,
    pub receiving: i64,
    pub aside: i64,
    /// Units sold before they arrived.
    pub owed: i64,
    /// Units that the coordinator may promise.
    pub promised: i64,
    /// Rights that came back so far.
    pub back: i64,
}

impl Shelf {
    pub fn of(&self, condition: Condition) -> i64 {
        match condition {
            Condition::Sellable => self.sellable,
            Condition::Quarantined => self.quarantined,
            Condition::Damaged => self.damaged,
            Condition::ReturnPending => self.pending,
            Condition::InReceiving => self.receiving,
        }
    }

    pub fn counter(&mut self, condition: Condition) -> &mut i64 {
        match condition {
            Condition::Sellable => &mut self.sellable,
            Condition::Quarantined => &mut self.quarantined,
            Condition::Damaged => &mut self.damaged,
            Condition::ReturnPending => &mut self.pending,
            Condition::InReceiving => &mut self.receiving,
        }
    }

    /// Units free for walk-in customers.
    pub fn free(&self) -> i64 {
        (self.sellable - self.promised).min(self.sellable).max(0)
    }
}

type Place = (StockKey, Condition, String, String);

/// See the module.
#[derive(Clone, Debug, PartialEq)]
pub struct Notebook {
    pub now: i64,
    pub shelves: BTreeMap<StockKey, Shelf>,
    pub piles: BTreeMap<Place, i64>,
    pub lots: BTreeMap<(StockKey, String), Option<i64>>,
    pub serials: BTreeMap<(String, String), Place>,
    /// Zone, and place in the walk.
    pub bins: BTreeMap<String, (String, u32)>,
    pub taken: BTreeSet<(Doc, String)>,
    /// Receipt requests by number, to recognise repeats.
    pub receipts: BTreeMap<String, ReceiveStock>,
    /// Units of receipts that can be reversed.
    pub came: BTreeMap<String, Vec<Came>>,
    pub jobs: BTreeMap<u64, Job>,
    pub holds: BTreeSet<String>,
    pub pickups: BTreeMap<String, Pickup>,
    pub capacity: BTreeMap<i64, Capacity>,
    pub sales: BTreeMap<String, Sale>,
    pub returns: BTreeMap<String, Back>,
    /// Day and minor units.
    pub refunded: Option<(i64, i64)>,
    pub inbounds: BTreeMap<String, Inbound>,
    /// Source node of each transfer, and units booked of its lines.
    pub transfers: BTreeMap<String, (String, BTreeMap<u32, Booked>)>,
    pub exceptions: BTreeMap<u64, Option<HeldUnits>>,
    /// Short-pick exceptions. They stay open until the whole stock key is counted.
    pub short: BTreeMap<u64, StockKey>,
    /// Exceptions that ask for serial numbers, each with its quantity.
    pub nameless: BTreeMap<u64, (StockKey, i64)>,
    pub counts: BTreeMap<u64, Count>,
    /// Numbers given to exceptions and counts.
    pub issued: u64,
    /// Last entry of the node's feed.
    pub position: u64,
    /// Caller of the current command.
    pub giver: Giver,
    /// Losses of the current command wait for a manager.
    reports: bool,
    /// Day, and units that the associate corrected on it.
    corrected: (i64, i64),
    /// By exception.
    pub reported: BTreeMap<u64, Report>,
    configured: GrantPolicy,
    by_class: BTreeMap<String, (u64, GrantPolicy)>,
    by_key: BTreeMap<StockKey, (u64, GrantPolicy)>,
    /// Units of the current command that orders wait for.
    ahead: BTreeMap<StockKey, i64>,
    reviewed: BTreeSet<StockKey>,
    /// What the current command says about counted shelves.
    claim: Option<counts::Claim>,
    gains: Vec<counts::Gain>,
    /// Gains of counts that turned out to be deliveries.
    pub delivered: BTreeMap<StockKey, i64>,
    /// Goods to count again after the current command.
    in_doubt: Vec<StockKey>,
}

impl Notebook {
    pub fn new(now: i64, configured: GrantPolicy) -> Self {
        Self {
            now,
            configured,
            shelves: BTreeMap::new(),
            piles: BTreeMap::new(),
            lots: BTreeMap::new(),
            serials: BTreeMap::new(),
            bins: BTreeMap::new(),
            taken: BTreeSet::new(),
            receipts: BTreeMap::new(),
            came: BTreeMap::new(),
            jobs: BTreeMap::new(),
            holds: BTreeSet::new(),
            pickups: BTreeMap::new(),
            capacity: BTreeMap::new(),
            sales: BTreeMap::new(),
            returns: BTreeMap::new(),
            refunded: None,
            inbounds: BTreeMap::new(),
            transfers: BTreeMap::new(),
            exceptions: BTreeMap::new(),
            short: BTreeMap::new(),
            nameless: BTreeMap::new(),
            counts: BTreeMap::new(),
            issued: 0,
            position: 0,
            giver: Giver::Node,
            reports: false,
            corrected: (i64::MIN, 0),
            reported: BTreeMap::new(),
            by_class: BTreeMap::new(),
            by_key: BTreeMap::new(),
            ahead: BTreeMap::new(),
            reviewed: BTreeSet::new(),
            claim: None,
            gains: Vec::new(),
            delivered: BTreeMap::new(),
            in_doubt: Vec::new(),
        }
    }

    pub fn today(&self) -> i64 {
        self.now.div_euclid(86_400_000)
    }

    pub fn shelf(&self, key: &StockKey) -> Shelf {
        self.shelves.get(key).cloned().unwrap_or_default()
    }

    pub fn shelf_mut(&mut self, key: &StockKey) -> &mut Shelf {
        self.shelves.entry(key.clone()).or_default()
    }

    /// Units of open work.
    pub fn open(&self, key: &StockKey) -> i64 {
        self.jobs.values().filter(|job| job.key == *key).map(Job::left).sum()
    }

    /// The notebook after a command; `None` if the command is refused.
    pub fn ask(&self, now: i64, command: &Command) -> Option<Self> {
        let mut after = Self { now: self.now.max(now), ..self.clone() };
        after.judge(command).ok()?;
        after.claim = after.claim_of(command);
        after.perform(command).ok()?;
        after.settle(self);
        std::mem::take(&mut after.in_doubt).iter().for_each(|key| after.ask_for_count(key));
        after.tell_planner(self, !matches!(command, Command::PickWeighed(_)));
        Some(after)
    }

    /// Applies a fact of the coordinator.
    pub fn follow(&self, now: i64, fact: &Fact) -> Self {
        let mut after = Self { now: self.now.max(now), ..self.clone() };
        let key = |key: &_| convert::stock_key(key, "stock_key").unwrap();
        let number = |id: &_| convert::allocation_id(id, "allocation").unwrap().log_index;
        match fact {
            Fact::AllocationOpened(opened) => {
                let job = Job::opened(opened, key(&opened.stock_key), after.now);
                after.jobs.insert(number(&opened.allocation), job);
            }
            Fact::CancellationRequested(asked) => {
                let job = after.jobs.get_mut(&number(&asked.allocation)).unwrap();
                job.cancelled = job.cancelled.max(asked.requested_total.min(job.quantity - job.shipped));
            }
            Fact::RightsReturned(returned) => {
                let shelf = after.shelf_mut(&key(&returned.stock_key));
                shelf.promised -= (returned.returned_total - shelf.back).max(0);
                shelf.back = shelf.back.max(returned.returned_total);
            }
            Fact::GrantPolicySet(set) => {
                let policy = GrantPolicy { floor: set.floor, walk_in_reserve: set.walk_in_reserve };
                match set.items.as_ref().unwrap() {
                    Items::Segment(class) => drop(after.by_class.insert(class.clone(), (set.version, policy))),
                    Items::StockKey(wire) => {
                        let key = key(&Some(wire.clone()));
                        after.reviewed.insert(key.clone());
                        after.by_key.insert(key, (set.version, policy));
                    }
                }
            }
            Fact::InboundAnnounced(announced) => after.announced(announced),
            Fact::InboundClaimed(claimed) => after.claimed(claimed),
            Fact::InboundClosed(closed) => after.closed(closed),
            Fact::ItemRanged(_) | Fact::RefundDecided(_) => {}
            other => panic!("the coordinator says no {other:?}"),
        }
        after.settle(self);
        after.tell_planner(self, false);
        after
    }

    /// A transfer that loses units, because the site declines them or has too few, gets an exception.
    fn tell_planner(&mut self, before: &Self, is_declined: bool) {
        for (n, job) in before.jobs.iter().filter(|(_, job)| job.transfer) {
            let shelf = before.shelf(&job.key);
            if self.jobs[n].cancelled > job.cancelled && (is_declined || shelf.promised > shelf.sellable) {
                self.except(None);
            }
        }
    }

    /// Records the end of the node's feed. Lines being counted note how their recorded quantity changed.
    pub fn ended_at(&mut self, position: u64) {
        self.position = position;
        self.note_counting();
    }

    fn perform(&mut self, command: &Command) -> Done {
        match command {
            Command::ReceiveStock(_)
            | Command::AdjustStock(_)
            | Command::MoveStock(_)
            | Command::PutAwayStock(_)
            | Command::SetBins(_)
            | Command::ExpireLots(_)
            | Command::ResolveException(_)
            | Command::CloseInbound(_)
            | Command::ResolveReceiptDifference(_)
            | Command::ReceiveTransfer(_) => self.inbound(command),
            Command::ReverseReceipt(command) => self.reverse(command),
            Command::RequestCount(_)
            | Command::StartCount(_)
            | Command::RecordCount(_)
            | Command::FinishCount(_)
            | Command::ReviewCount(_)
            | Command::CancelCount(_) => self.count(command),
            Command::RecallUnits(_)
            | Command::Sell(_)
            | Command::RecordSale(_)
            | Command::VoidSale(_)
            | Command::ReturnAtCounter(_)
            | Command::ReceiveReturn(_)
            | Command::InspectReturn(_)
            | Command::FinishDisposition(_)
            | Command::RequestRefund(_)
            | Command::AssembleKits(_)
            | Command::DisassembleKits(_) => self.counter(command),
            // Nothing moves.
            Command::EndBusinessDay(_) | Command::ApproveRefund(_) | Command::RejectRefund(_) => Ok(()),
            Command::ReviewGrants(_) => {
                self.reviewed.extend(self.shelves.keys().cloned());
                Ok(())
            }
            Command::FollowCoordinator(_) => panic!("what the coordinator says comes as a fact"),
            _ => self.outbound(command),
        }
    }

    /// Runs after every command: deducts owed goods, grants the rights that the policy allows, and strikes out finished work.
    fn settle(&mut self, before: &Self) {
        self.work_in_hours(before);
        let moved = self.piles != before.piles;
        let touched = |(key, shelf): &(&StockKey, &Shelf)| {
            moved
                || self.reviewed.contains(key)
                || self.ahead.contains_key(key)
                || before.shelves.get(key) != Some(shelf)
        };
        let keys: Vec<StockKey> = self.shelves.iter().filter(touched).map(|(key, _)| key.clone()).collect();
        for key in keys {
            let had = before.shelf(&key);
            let shelf = self.shelf_mut(&key);
            let owed = shelf.owed.min(shelf.sellable);
            shelf.owed -= owed;
            shelf.sellable -= owed;
            self.shrink(&key);
            let came = |(at, units): &(&Place, &i64)| {
                at.0 == key && at.1 == Condition::Sellable && Some(*units) > before.piles.get(*at)
            };
            let lots: BTreeSet<String> = self.piles.iter().filter(came).map(|(at, _)| at.2.clone()).collect();
            for lot in lots {
                if self.lots.get(&(key.clone(), lot.clone())).copied().flatten().is_some_and(|day| day < self.today()) {
                    self.expire(&key, &lot).expect("its units are there");
                }
            }
            let rose = self.shelf(&key).sellable > had.sellable;
            let allowed = if rose || self.reviewed.contains(&key) {
                let policy = self.policy(&key);
                let shelf = self.shelf(&key);
                (shelf.sellable - policy.floor - policy.walk_in_reserve).max(0) - shelf.promised
            } else {
                0
            };
            let awaited = self.ahead.get(&key).copied().unwrap_or(0);
            let shelf = self.shelf_mut(&key);
            let awaited = awaited.min(shelf.sellable - shelf.promised);
            shelf.promised += allowed.max(awaited).max(0);
        }
        self.ask_for_names(before);
        self.ahead.clear();
        self.reviewed.clear();
        self.forget_empty_lots();
        let jobs = &self.jobs;
        self.pickups.retain(|_, pickup| pickup.jobs.iter().any(|n| jobs[n].left() > 0));
        self.holds.retain(|order| jobs.values().any(|job| job.order == *order && job.left() > 0));
    }

    /// Serial numbers in the book beyond the units that can be sold.
    pub fn apart(&self, key: &StockKey) -> i64 {
        self.numbers(key, "", "").len() as i64 - self.shelf(key).sellable
    }

    /// Raises an exception for units that moved without a serial number. It stays open until the book is right again.
    fn ask_for_names(&mut self, before: &Self) {
        let keys: Vec<StockKey> = self.shelves.keys().filter(|key| key.item.as_str() == "S").cloned().collect();
        for key in keys {
            let (was, is) = (before.apart(&key), self.apart(&key));
            let more = if was.signum() == is.signum() { is.abs() - was.abs() } else { is.abs() };
            if is == 0 && was != 0 {
                let settled: Vec<u64> =
                    self.nameless.iter().filter(|(_, (of, _))| *of == key).map(|(n, _)| *n).collect();
                settled.into_iter().for_each(|n| self.strike(Some(n)));
            } else if more > 0 {
                self.except(None);
                self.nameless.insert(self.issued, (key, more));
            }
        }
    }

    fn strike(&mut self, exception: Option<u64>) {
        if let Some(n) = exception {
            self.exceptions.remove(&n);
            self.nameless.remove(&n);
        }
    }

    fn policy(&self, key: &StockKey) -> GrantPolicy {
        let class = match key.item.as_str() {
            "A" => "A",
            "B" => "B",
            _ => "",
        };
        let found = self.by_key.get(key).or_else(|| self.by_class.get(class)).or_else(|| self.by_class.get(""));
        found.map_or(self.configured, |(_, policy)| *policy)
    }

    fn take_number(&mut self, kind: Doc, id: &str) -> Done {
        if self.taken.insert((kind, id.to_owned())) { Ok(()) } else { Err(No) }
    }

    /// Raises an exception.
    fn except(&mut self, held: Option<HeldUnits>) {
        self.issued += 1;
        self.exceptions.insert(self.issued, held);
    }

    fn take_free(&mut self, key: &StockKey, units: i64) -> Done {
        let shelf = self.shelf_mut(key);
        if shelf.free() < units {
            return Err(No);
        }
        shelf.sellable -= units;
        Ok(())
    }
}

fn is_ranged(key: &StockKey) -> Done {
    if ITEMS.contains(&key.item.as_str()) { Ok(()) } else { Err(No) }
}

fn base_units(asked: &Asked, key: &StockKey) -> Done<i64> {
    let Some(entered) = &asked.entered else { return asked.base.ok_or(No) };
    let each = match (entered.pack.as_str(), key.item.as_str()) {
        ("", _) => 1,
        ("case", "A") => CASE,
        _ => return Err(No),
    };
    let units = entered.quantity * each;
    if asked.base.is_some_and(|base| base != units) { Err(No) } else { Ok(units) }
}

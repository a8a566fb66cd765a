//! Tracks backordered lines that could not use any of the free units. Such a line is sourced again only after a change that concerns the line.
//!
//! ```text
//!   waiting lines of a stock key ──> groups: the same channel, and places near each other ──> a group is looked at when a node that may
//!                                                                                            serve it has units and had none before
//!   lines looked at one by one: promised in flight, or declined for today
//! ```
//!
//! Only the leader keeps this data, and losing it is harmless. Must not know: how nodes are chosen for a line.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_proto::common::v1::{DeliveryTerms, Order};
use stockmesh_types::Quantity;

use super::Overlay;
use super::distance::kilometres;
use super::rules::{Rules, rule_of};
use crate::State;
use crate::records::Stirred;

/// The longest distance within a group, in kilometres. A group's orders lie within one degree of latitude and longitude.
const ACROSS_KM: i64 = 160;
/// Retry delay for lines that a full day or a silent link keeps from stock. The delay grows with the number of lines, so that retries take one in a
/// hundred processor seconds.
const PATIENCE_MS: i64 = 5_000;
const PATIENCE_EACH_MS: i64 = 4;
/// Notes about a stock key expire after this multiple of the retry delay, so that an unnoticed change leaves no line waiting for ever.
const RARELY: i64 = 4;
/// Lines that one scan assigns to groups.
const TAKEN_IN: usize = 1_024;
/// Most lines of an order that is cheaper to decode again than to remember.
const FEW_LINES: u32 = 8;

/// Properties that the orders of a group share: channel, pickup node, country, a one-degree square, whether the square is a guess, and routing rule.
type Alike = (String, String, String, i32, i32, bool, Option<usize>);

/// Lines of one stock key that the same nodes may serve, by the network data alone.
#[derive(Clone, Debug)]
struct Group {
    /// The first order of the group, without its lines.
    sample: Order,
    /// Place of its routing rule in the list.
    rule: Option<usize>,
    lines: BTreeSet<u32>,
    /// Lines before this one could not use the free units.
    looked: u32,
    /// The group's waiting units while no node may serve any of its lines. They compete with no other order.
    in_vain: Quantity,
    /// When to retry the lines.
    again_ms: i64,
}

/// Large orders without their lines, each with the place of its routing rule, as of a log index. Their lines wait in many queues, and each would
/// decode the whole order again.
#[derive(Clone, Debug, Default)]
struct LargeOrders {
    index: u64,
    known: BTreeMap<u32, (Order, Option<usize>)>,
}

impl LargeOrders {
    fn of(&mut self, state: &State, order: u32) -> (Order, Option<usize>) {
        let read = || {
            let body = State::order_body(&state.orders[order]);
            let rule = rule_of(state, &body, state.log_time().0).map(|(place, _)| place);
            (Order { lines: Vec::new(), ..body }, rule)
        };
        if state.orders[order].lines <= FEW_LINES {
            return read();
        }
        if self.index != state.applied_index() {
            *self = Self { index: state.applied_index(), known: BTreeMap::new() };
        }
        self.known.entry(order).or_insert_with(read).clone()
    }
}

/// Units of a node that a scan may promise.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Spare {
    /// Units available to pickup orders at the node.
    whole: Quantity,
    /// To all others.
    beyond_fetched: Quantity,
}

/// Notes about the waiting lines of one stock key.
#[derive(Clone, Debug, Default)]
struct Queue {
    /// When the notes expire.
    until_ms: i64,
    stirred: Stirred,
    /// The applied log index at the last scan, and the units that waited then.
    seen: u64,
    waiting: Quantity,
    /// Units were in flight at the last scan: they may come back without a change of the state.
    doubtful: bool,
    /// Spare units by node after the last scan.
    spare: BTreeMap<u32, Spare>,
    groups: Vec<Group>,
    by_order: BTreeMap<Alike, usize>,
    /// Lines that are looked at one by one.
    single: BTreeSet<u32>,
    /// Lines from here on belong to no group yet.
    next: u32,
    /// The last scan ended early, or promised something.
    unfinished: bool,
    /// The changes after which a whole scan found no line that could use the free units.
    spent: Option<Stirred>,
}

/// Broken promises of a stock key for which nothing was free.
#[derive(Clone, Copy, Debug)]
struct Rest {
    stirred: Stirred,
    until_ms: i64,
}

/// Notes about all waiting lines.
#[derive(Clone, Debug, Default)]
pub(crate) struct Waited {
    large_orders: LargeOrders,
    /// See [`State::offer_version`].
    version: u64,
    queues: BTreeMap<u32, Queue>,
    /// Stock key at which the next step begins.
    from: u32,
    /// By stock key.
    without_substitutes: BTreeMap<u32, Rest>,
}

/// A scan over the lines of a stock key that may use units now, in queue order.
pub(crate) struct Look<'a> {
    state: &'a State,
    queue: &'a mut Queue,
    /// The next line of each group, and of the ungrouped lines.
    heads: BTreeSet<(u32, Option<usize>)>,
    /// Nodes that may serve a group, and the units that each keeps; computed when a line of the group is next.
    serves: BTreeMap<usize, Vec<(u32, Quantity)>>,
    now_ms: i64,
    last: Option<u32>,
}

/// Result of one look at a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Looked {
    /// The line could use no units; `passing`: time may change that.
    InVain { passing: bool },
    /// The line has a promise in flight, and is examined again once the promise is applied.
    Promised,
    /// A node that declined the line for today will be asked again.
    Patient,
}

/// The retry time for `count` lines that only time may help.
fn patience(now_ms: i64, count: usize) -> i64 {
    let each = PATIENCE_EACH_MS.saturating_mul(i64::try_from(count).unwrap_or(i64::MAX));
    now_ms.saturating_add(PATIENCE_MS.max(each))
}

impl Waited {
    /// Whether nothing changed since the last failed search for substitutes of a stock key.
    pub fn rests(&self, state: &State, key: u32, now_ms: i64) -> bool {
        let rest = self.without_substitutes.get(&key);
        rest.is_some_and(|rest| rest.stirred == state.keys[key].stirred && now_ms < rest.until_ms)
    }

    /// Notes that none of `count` broken promises of a stock key found a substitute.
    pub fn let_rest(&mut self, state: &State, key: u32, count: usize, now_ms: i64) {
        let rest = Rest { stirred: state.keys[key].stirred, until_ms: patience(now_ms, count) };
        self.without_substitutes.insert(key, rest);
    }

    /// Stock keys to look at now, at most `limit`: each step begins where the last one ended.
    pub fn keys(&mut self, state: &State, limit: usize) -> Vec<u32> {
        if self.version != state.offer_version() {
            *self = Self { version: state.offer_version(), ..Self::default() };
        }
        if self.queues.len() > 2 * state.keys.ready().len() + limit {
            self.queues.retain(|key, _| state.keys.ready().get(key).is_some());
        }
        let behind = state.keys.ready().iter_from(&self.from).map(|(key, ())| *key);
        let before = state.keys.ready().iter().map(|(key, ())| *key).take_while(|key| *key < self.from);
        let keys: Vec<u32> = behind.chain(before).take(limit).collect();
        self.from = keys.last().map_or(0, |last| last + 1);
        keys
    }

    /// Waiting units of a stock key that can't use the free units, so new orders take nothing from them.
    pub fn in_vain(&self, state: &State, key: u32) -> Quantity {
        let (record, queue) = (&state.keys[key], self.queues.get(&key));
        let is_true = |queue: &&Queue| queue.stirred == record.stirred && queue.waiting <= record.waiting_total;
        let version = state.offer_version();
        let Some(queue) = queue.filter(|_| self.version == version) else { return 0 };
        // Groups know nothing of limits that bind single orders, such as that of their parcels.
        if queue.spent == Some(record.stirred) && queue.came_back(state, key).next().is_none() {
            return record.waiting_total - state.supply.fetched.of_key(key).units;
        }
        if is_true(&queue) { queue.groups.iter().map(|group| group.in_vain).sum() } else { 0 }
    }

    /// The next step goes on with this stock key.
    pub fn go_on_at(&mut self, key: u32) {
        self.from = key;
    }

    /// Starts a scan of a stock key's lines; `None`: no change concerns any of them.
    pub fn look<'a>(&'a mut self, state: &'a State, overlay: &Overlay, key: u32, now_ms: i64) -> Option<Look<'a>> {
        let queue = self.queues.entry(key).or_default();
        if queue.until_ms <= now_ms {
            let rest_ms = patience(0, state.keys[key].waiting.len());
            let until_ms = now_ms.saturating_add(RARELY.saturating_mul(rest_ms));
            let spent = queue.spent.filter(|_| queue.came_back(state, key).next().is_none());
            *queue = Queue { until_ms, spent, ..Queue::default() };
        }
        queue.take_in(state, key, &mut self.large_orders);
        let (stirred, in_flight) = (state.keys[key].stirred, overlay.total(key) > 0);
        let came_back = queue.doubtful && !in_flight;
        let is_due = queue.groups.iter().any(|group| group.again_ms <= now_ms);
        let is_stirred = (stirred.rose, stirred.loosened) != (queue.stirred.rose, queue.stirred.loosened);
        if !is_stirred && !came_back && !is_due && !queue.unfinished {
            return None;
        }
        if stirred.loosened != queue.stirred.loosened {
            queue.groups.iter_mut().for_each(|group| (group.looked, group.in_vain) = (0, 0));
        }
        let before = queue.count(state, overlay, key);
        (queue.stirred, queue.doubtful, queue.unfinished) = (stirred, in_flight, queue.is_behind(state, key));
        let (heads, serves) = (BTreeSet::new(), BTreeMap::new());
        let mut look = Look { state, queue, heads, serves, now_ms, last: None };
        look.begin(&before);
        Some(look)
    }
}

impl Queue {
    /// Known lines that began to wait again since the last scan.
    fn came_back<'a>(&self, state: &'a State, key: u32) -> impl Iterator<Item = u32> + use<'a> {
        let (seen, next) = (self.seen, self.next);
        let of_key = state.keys.came_back().iter_from(&(key, 0)).take_while(move |((of, _), _)| *of == key);
        of_key.filter(move |((_, line), index)| *index > seen && *line < next).map(|((_, line), _)| *line)
    }

    /// Assigns lines that began to wait since the last scan to their groups.
    fn take_in(&mut self, state: &State, key: u32, orders: &mut LargeOrders) {
        for line in self.came_back(state, key) {
            // Its order may go another way since.
            self.groups.iter_mut().for_each(|group| _ = group.lines.remove(&line));
            self.add(state, line, orders);
            self.single.insert(line);
            (self.unfinished, self.spent) = (true, None);
        }
        (self.seen, self.waiting) = (state.applied_index(), state.keys[key].waiting_total);
        for (line, ()) in state.keys[key].waiting.iter_from(&self.next).take(TAKEN_IN) {
            self.add(state, *line, orders);
            (self.next, self.unfinished) = (line + 1, true);
        }
    }

    /// Whether more lines wait than one scan could assign to groups.
    fn is_behind(&self, state: &State, key: u32) -> bool {
        state.keys[key].waiting.iter_from(&self.next).next().is_some()
    }

    fn add(&mut self, state: &State, line: u32, orders: &mut LargeOrders) {
        let (Order { channel, ship_to, delivery, .. }, rule) = orders.of(state, state.orders.line(line).order);
        let pickup_node = delivery.map(|delivery| delivery.pickup_node).unwrap_or_default();
        let to = ship_to.clone().unwrap_or_default();
        let there = state.located(&to).0;
        let square = |e7: i32| e7.div_euclid(10_000_000);
        let alike = (
            channel.clone(),
            pickup_node.clone(),
            to.country_code.clone(),
            square(there.latitude_e7),
            square(there.longitude_e7),
            state.is_vague(&to),
            rule,
        );
        let group = *self.by_order.entry(alike).or_insert_with(|| {
            let delivery = (!pickup_node.is_empty()).then(|| DeliveryTerms { pickup_node, ..DeliveryTerms::default() });
            let sample = Order { channel, ship_to, delivery, ..Order::default() };
            self.groups.push(Group { sample, rule, lines: BTreeSet::new(), looked: 0, in_vain: 0, again_ms: i64::MAX });
            self.groups.len() - 1
        });
        self.groups[group].lines.insert(line);
    }

    /// Counts the units that nodes can spare; returns the previous counts.
    fn count(&mut self, state: &State, overlay: &Overlay, key: u32) -> BTreeMap<u32, Spare> {
        let cells =
            state.keys[key].cells.iter().filter(|(node, cell)| cell.free() > 0 && !state.recovery.is_fenced(*node));
        let spare = cells.map(|(node, cell)| {
            let whole = cell.free() - overlay.taken(key, *node);
            (*node, Spare { whole, beyond_fetched: whole - overlay.fetched(state, key, *node) })
        });
        std::mem::replace(&mut self.spare, spare.collect())
    }
}

impl Spare {
    fn of(self, fetches: bool) -> Quantity {
        if fetches { self.whole } else { self.beyond_fetched }
    }
}

impl Group {
    fn fetches(&self) -> bool {
        self.sample.delivery.is_some()
    }

    /// The `nodes` that may serve the group and have more units than they keep, each with the units that it keeps.
    fn served_by(&self, state: &State, nodes: &BTreeMap<u32, Spare>, now_ms: i64) -> Vec<(u32, Quantity)> {
        let rules = Rules::of(state, &self.sample, now_ms).unwrap_or_default().map(|rules| rules.following(self.rule));
        let keeps = |node: u32| rules.as_ref().map_or(0, |rules| rules.kept_at(state, node));
        let to = self.sample.ship_to.as_ref().map(|place| state.direction_to(place)).unwrap_or_default();
        let may = |node: u32| {
            let nearest_km = (kilometres(state.direction_of(node), to) - ACROSS_KM).max(0);
            rules.as_ref().is_none_or(|rules| rules.bars(state, node, nearest_km).is_none())
        };
        let there = nodes.iter().filter(|(node, spare)| spare.of(self.fetches()) > keeps(**node));
        there.map(|(node, _)| *node).filter(|node| may(*node)).map(|node| (node, keeps(node))).collect()
    }
}

impl Look<'_> {
    /// Restarts the groups that gained a node to serve them, and resumes the others.
    fn begin(&mut self, before: &BTreeMap<u32, Spare>) {
        let had = |node: &u32| before.get(node).copied().unwrap_or_default();
        let rose = |(node, spare): &(&u32, &Spare)| {
            spare.whole > had(node).whole || spare.beyond_fetched > had(node).beyond_fetched
        };
        let risen: BTreeMap<u32, Spare> = self.queue.spare.iter().filter(rose).map(|(node, of)| (*node, *of)).collect();
        for (n, group) in self.queue.groups.iter_mut().enumerate() {
            let helped = || {
                let nodes = group.served_by(self.state, &risen, self.now_ms);
                nodes.iter().any(|(node, keeps)| had(node).of(group.fetches()) <= *keeps)
            };
            if group.again_ms <= self.now_ms || (group.looked > 0 && !risen.is_empty() && helped()) {
                (group.looked, group.in_vain, group.again_ms) = (0, 0, i64::MAX);
            }
            self.heads.extend(group.lines.range(group.looked..).next().map(|line| (*line, Some(n))));
        }
        self.heads.extend(self.queue.single.first().map(|line| (*line, None)));
    }

    /// The next line that may use something.
    pub fn next(&mut self) -> Option<u32> {
        loop {
            let Some((line, group)) = self.heads.pop_first() else {
                let queue = &mut *self.queue;
                if !queue.unfinished {
                    queue.spent = queue.single.is_empty().then_some(queue.stirred);
                }
                return None;
            };
            let Queue { groups, single, .. } = &mut *self.queue;
            let behind = match group {
                None => single.range(line + 1..).next(),
                Some(n) => groups[n].lines.range(line + 1..).next(),
            };
            self.heads.extend(behind.map(|behind| (*behind, group)));
            let key = self.state.orders.line(line).key;
            if self.state.keys[key].waiting.get(&line).is_none() {
                single.remove(&line);
                if let Some(n) = group {
                    groups[n].lines.remove(&line);
                }
            } else if let Some(n) = group
                && !self.can_serve(n)
            {
                // No free stock is left for the group: its lines rest until more comes.
                self.heads.retain(|(_, of)| *of != group);
                let (state, group) = (self.state, &mut self.queue.groups[n]);
                group.looked = u32::MAX;
                if !group.fetches() {
                    let waits = |line: &u32| {
                        state.orders.line(*line).waiting.max(0) * i64::from(state.keys[key].waiting.get(line).is_some())
                    };
                    group.in_vain = group.lines.iter().map(waits).sum();
                }
            } else {
                if let Some(n) = group {
                    self.queue.groups[n].looked = line + 1;
                }
                // A single line comes before the same one of its group.
                if self.last.replace(line) != Some(line) {
                    return Some(line);
                }
            }
        }
    }

    fn can_serve(&mut self, n: usize) -> bool {
        let (group, spare) = (&self.queue.groups[n], &self.queue.spare);
        let served_by = || group.served_by(self.state, spare, self.now_ms);
        let nodes = self.serves.entry(n).or_insert_with(served_by);
        nodes.iter().any(|(node, keeps)| spare.get(node).is_some_and(|spare| spare.of(group.fetches()) > *keeps))
    }

    /// Deducts units of a node that were promised or set aside.
    pub fn take(&mut self, node: u32, units: Quantity) {
        if let Some(spare) = self.queue.spare.get_mut(&node) {
            spare.whole -= units;
            spare.beyond_fetched -= units;
        }
    }

    /// Notes the outcome of a line that [`Look::next`] gave.
    pub fn note(&mut self, line: u32, looked: Looked) {
        let queue = &mut *self.queue;
        match looked {
            Looked::Promised => {
                queue.unfinished = true;
                queue.single.insert(line);
            }
            Looked::Patient => _ = queue.single.insert(line),
            Looked::InVain { passing } => {
                queue.single.remove(&line);
                if passing && let Some(group) = queue.groups.iter_mut().find(|group| group.lines.contains(&line)) {
                    group.again_ms = group.again_ms.min(patience(self.now_ms, group.lines.len()));
                }
            }
        }
    }

    /// Ends the scan at an unprocessed line that [`Look::next`] returned.
    pub fn leave_at(self, line: u32) {
        self.queue.single.insert(line);
        self.queue.unfinished = true;
    }
}

//! Requests to the network, from the coordinator's callers ([`network`]) and from staff at nodes ([`people`]).
//!
//! Callers repeat unanswered requests under the same id, and occasionally repeat answered requests too. They know only their own answers and publicly
//! readable data.

mod amendments;
mod arrivals;
pub(super) mod banking;
mod bins;
mod closes;
mod counter;
mod counts;
mod credits;
mod doubles;
mod holds;
mod network;
mod office;
mod people;
mod pickups;
mod plans;
mod reversals;
mod setup;
pub(super) mod tenders;
mod terms;
mod tills;
mod treasury;

use std::collections::BTreeSet;

use rand::RngExt;
use rand::rngs::StdRng;
use stockmesh_coordinator_core::Answer;
use stockmesh_node_core::outbound::Rules;
use stockmesh_node_core::site::SitePolicy;
use stockmesh_node_core::{Command, GrantPolicy};
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::raft::v1::command::Kind;
use stockmesh_types::money::tax_of;
use stockmesh_types::{Currency, ItemId, Money, OrderId, Reason, Reject, RequestId, StockKey};

use super::replica::Ask;
use super::site::Site;
use super::trace::{Fault, note};
use super::wire::Place;
use super::world::World;
use super::{Broken, Checked, Mutant, kinds};

pub(super) use office::hand_in_rates;
pub(super) use setup::set_up;

/// Nodes: two distribution centers, and a store of another legal entity.
pub(super) const SITES: [(&str, &str); 3] = [("dc-1", "uk"), ("dc-2", "uk"), ("st-1", "ie")];
/// A and B are plain, and B substitutes for A. L has lots, S has serial numbers, and W is sold by weight. A KIT is one A and two B.
pub(super) const ITEMS: [&str; 6] = ["A", "B", "L", "S", "W", "KIT"];
/// Maximum calls waiting at once.
const WAITING: usize = 12;
/// Tries after which a call is abandoned and left to a person.
const TRIES: u32 = 12;
const HOUR_MS: i64 = 3_600_000;

pub(super) fn sites(mutant: Mutant) -> Vec<Site> {
    let policy = |name: &str| match name {
        "st-1" => GrantPolicy { floor: 1, walk_in_reserve: 2 },
        _ => GrantPolicy::default(),
    };
    SITES.iter().map(|(name, _)| Site::new(name, policy(name), mutant)).collect()
}

pub(super) fn site_rules() -> Rules {
    Rules {
        reject_within_ms: Some(12 * HOUR_MS),
        refund_offline: pounds(1_000).map(|limit| (limit.currency, limit.minor)),
        pickup_wait_ms: 24 * HOUR_MS,
        weight_tolerance_ppm: 50_000,
        // Clocks jump ahead by 3 s; and by an hour, which is longer than a run.
        devices_ahead_ms: 4_000,
        ..Rules::default()
    }
}

pub(super) fn site_policy() -> SitePolicy {
    SitePolicy { count_threshold: 2, ..SitePolicy::default() }
}

/// One call of a caller.
pub(super) struct Call {
    pub(super) kind: &'static str,
    pub(super) ask: Ask,
    state: CallState,
    tries: u32,
    /// The step in which the call was acknowledged.
    pub(super) acknowledged: Option<i64>,
    /// True time at which the call was drawn, milliseconds.
    pub(super) drawn_ms: i64,
    /// The call took effect, perhaps without an answer, and may have been lost with the group.
    pub(super) forgotten: bool,
}

impl Call {
    /// Whether the call placed this order and may have been lost with the group.
    pub(super) fn forgot_order(&self, order_id: &str) -> bool {
        self.forgotten && matches!(&self.ask, Ask::Order(order, ..) if order.order_id == order_id)
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum CallState {
    /// Waits until this step, then is retried.
    Waits(i64),
    /// Not done, or the outcome is unknown. The call is retried.
    Open,
    /// Answered, or given up.
    Over,
}

/// Callers of the coordinator, and numbers of all documents.
#[derive(Default)]
pub(super) struct Callers {
    pub(super) calls: Vec<Call>,
    /// Attempts: call, and the step in which it was sent. Replicas know an attempt by its number.
    attempts: Vec<(usize, i64)>,
    numbers: u64,
}

impl Callers {
    /// A new number.
    pub(super) fn number(&mut self) -> u64 {
        self.numbers += 1;
        self.numbers
    }

    /// Records that an attempt certainly had no effect, or that its replica went down.
    pub(super) fn void(&mut self, attempt: usize) {
        let (call, _) = self.attempts[attempt];
        if self.calls[call].state != CallState::Over {
            self.calls[call].state = CallState::Open;
        }
    }

    /// Every call was answered or given up.
    pub(super) fn are_done(&self) -> bool {
        self.calls.iter().all(|call| call.state == CallState::Over)
    }

    /// Calls that wait: number and kind.
    pub(super) fn waiting(&self) -> Vec<(usize, &'static str)> {
        let waiting = self.calls.iter().enumerate().filter(|(_, call)| call.state != CallState::Over);
        waiting.map(|(n, call)| (n, call.kind)).collect()
    }

    /// Notes that the group resumed from a backup taken in `step`. Later answers still bind the group only if another service had heard of them;
    /// `heard` lists such orders. An order that was sent but not answered may have been placed too.
    pub(super) fn forget_since(&mut self, step: i64, heard: &BTreeSet<&str>) {
        for call in &mut self.calls {
            let known = match &call.ask {
                Ask::Order(order, ..) => heard.contains(order.order_id.as_str()),
                Ask::Command(_) => false,
            };
            let asked_in_vain = call.state != CallState::Over && call.tries > 0 && matches!(call.ask, Ask::Order(..));
            if !known && call.acknowledged.map_or(asked_in_vain, |at| at >= step) {
                (call.acknowledged, call.forgotten) = (None, true);
            }
        }
    }

    fn open(&mut self, kind: &'static str, ask: Ask, drawn_ms: i64) -> usize {
        self.calls.push(Call {
            kind,
            ask,
            state: CallState::Open,
            tries: 0,
            acknowledged: None,
            drawn_ms,
            forgotten: false,
        });
        self.calls.len() - 1
    }
}

/// A UUIDv7 of this time.
pub(super) fn request_id(time_ms: i64, number: u64) -> String {
    let hex = format!("{time_ms:012x}");
    format!("{}-{}-7000-8000-{number:012x}", &hex[..8], &hex[8..])
}

/// A 32-byte stand-in for the hash of the body with this number. No two calls have the same body here.
fn hash_of(number: u64) -> [u8; 32] {
    let mut hash = [7; 32];
    hash[..8].copy_from_slice(&number.to_be_bytes());
    hash
}

fn one_of<'a, T>(random: &mut StdRng, list: &'a [T]) -> Option<&'a T> {
    if list.is_empty() { None } else { list.get(random.random_range(0..list.len())) }
}

fn pounds(minor: i64) -> Option<Money> {
    Currency::new("GBP").ok().map(|currency| Money { currency, minor })
}

fn doc(number: u64) -> Option<OrderId> {
    OrderId::new(&format!("d-{number}")).ok()
}

pub(super) fn key(item: &str) -> Option<StockKey> {
    ItemId::new(item).ok().map(StockKey::of)
}

/// A quantity of an item, scaled up for grams.
fn units_of(item: &str, units: i64) -> i64 {
    if item == "W" { units * 100 } else { units }
}

/// The price of a line, with VAT of 20 %.
fn price(units: i64, step: i64) -> Option<wire::LinePrice> {
    let (sales_minor, discount_minor) = (units * (100 + step), units * step / 3);
    let taxable_minor = sales_minor - discount_minor;
    let tax = wire::TaxLine {
        jurisdiction: "GB".into(),
        regime: wire::TaxRegime::Vat.into(),
        rate_ppm: 200_000,
        taxable_minor,
        tax_minor: tax_of(taxable_minor, 200_000).unwrap_or(0),
    };
    Some(wire::LinePrice { sales_minor, discount_minor, taxes: vec![tax], ..Default::default() })
}

/// May take an action. With `fresh`, starts new work as well as continuing old work.
pub(super) fn act(world: &mut World, fresh: bool) -> Checked {
    callers_act(world, fresh)?;
    for n in 0..world.sites.len() {
        if world.is_up(Place::Site(n)) && world.chance(if fresh { 350 } else { 600 }) {
            people::act(world, n, fresh)?;
        }
    }
    if fresh { office::act(world) } else { Ok(()) }
}

/// Callers of the coordinator retry unanswered calls and, with `fresh`, make new calls.
pub(super) fn callers_act(world: &mut World, fresh: bool) -> Checked {
    let step = world.step;
    for call in &mut world.callers.calls {
        if matches!(call.state, CallState::Waits(until) if until <= step) {
            call.state = CallState::Open;
        }
    }
    let open: Vec<usize> =
        (0..world.callers.calls.len()).filter(|call| world.callers.calls[*call].state == CallState::Open).collect();
    let waiting = world.callers.calls.iter().filter(|call| matches!(call.state, CallState::Waits(_))).count();
    let again = one_of(&mut world.random, &open).copied();
    let last = if fresh { None } else { holds::let_go(world) };
    if let Some((kind, ask)) = last.or_else(|| plans::give_up(world)) {
        let time_ms = world.true_ms();
        let call = world.callers.open(kind, ask, time_ms);
        return send(world, call);
    }
    if let Some(call) = again.filter(|_| world.chance(300)) {
        send(world, call)?;
    } else if fresh && waiting + open.len() < WAITING && world.chance(250) {
        let at = world.some_leader();
        let time_ms = world.true_ms();
        if let Some((kind, ask)) = at.and_then(|at| network::draw(world, at)) {
            let call = world.callers.open(kind, ask, time_ms);
            send(world, call)?;
        }
    } else if fresh && world.chance(20) && !world.callers.calls.is_empty() {
        // An answered call is repeated: by a caller that lost the answer.
        let call = world.random.random_range(0..world.callers.calls.len());
        let is_young = world.callers.calls[call].drawn_ms > world.true_ms() - 20 * HOUR_MS;
        let is_young = is_young && !world.callers.calls[call].forgotten;
        if world.callers.calls[call].state == CallState::Over && is_young {
            send(world, call)?;
        }
    }
    Ok(())
}

/// Places one more random order, which must be answered.
pub(super) fn one_more_order(world: &mut World) {
    let time_ms = world.true_ms();
    if let Some((kind, ask)) = network::order(world) {
        world.callers.open(kind, ask, time_ms);
    }
}

/// Places an order of a scripted story, and returns its call.
pub(super) fn place(world: &mut World, order: wire::Order) -> usize {
    let time_ms = world.true_ms();
    let ask = network::asked(order, world.incarnation);
    world.callers.open("CommitOrder", ask, time_ms)
}

/// Sends a scripted story's request to the coordinator, and returns the call's number.
pub(super) fn ask(world: &mut World, kind: Kind) -> usize {
    let time_ms = world.true_ms();
    let (name, ask) = network::ask(world, kind);
    world.callers.open(name, ask, time_ms)
}

/// Where customers of stories live: the first site is the nearest.
pub(super) fn near_the_first_site() -> wire::Place {
    setup::place(510_000_000)
}

/// Sends a call to the replica that seems to lead.
fn send(world: &mut World, call: usize) -> Checked {
    let Some(at) = world.some_leader() else { return Ok(()) };
    if world.callers.calls[call].tries == 0 {
        world.trace.say(world.step, || asked(call, &world.callers.calls[call]));
    }
    let (now, patience) = (world.reading(at), world.random.random_range(20..120));
    let one = &mut world.callers.calls[call];
    if one.state != CallState::Over {
        if one.tries >= TRIES && world.faults {
            return Ok(());
        }
        one.tries += 1;
        one.state = CallState::Waits(world.step + patience);
    }
    let Some(replica) = world.replicas.get_mut(&at) else { return Ok(()) };
    let attempt = world.callers.attempts.len();
    world.callers.attempts.push((call, world.step));
    match replica.ask(attempt, &one.ask, now) {
        Ok(None) => Ok(()),
        Ok(Some(answer)) => told(world, attempt, Ok(answer)),
        Err(()) => {
            world.callers.void(attempt);
            Ok(())
        }
    }
}

/// A short description of a call.
fn asked(number: usize, call: &Call) -> String {
    const LONGEST: usize = 400;
    let what = match &call.ask {
        Ask::Command(command) => format!("{:?}", command.kind),
        Ask::Order(order, ..) => format!("{order:?}"),
    };
    let cut: String = what.chars().take(LONGEST).collect();
    format!("call {number} asks for {cut}{}", if cut.len() < what.len() { "…" } else { "" })
}

fn all_or_nothing(order: &wire::Order) -> bool {
    order.shortage_policy() == wire::ShortagePolicy::AllOrNothing
}

/// Handles the answer to an attempt.
pub(super) fn told(world: &mut World, attempt: usize, outcome: Result<Answer, Reject>) -> Checked {
    if world.faults && world.chance(50) {
        world.counts.fault(Fault::AnswerLost);
        return Ok(());
    }
    let step = world.step;
    let (call, sent) = world.callers.attempts[attempt];
    let one = &mut world.callers.calls[call];
    let (first, kind) = (one.state != CallState::Over, one.kind);
    let reason = outcome.as_ref().err().map(|reject| reject.reason);
    match reason {
        None => {
            one.state = CallState::Over;
            if one.acknowledged.is_none() {
                one.acknowledged = Some(step);
                world.counts.acknowledged += 1;
            }
        }
        // The units went to somebody else meanwhile: it is decided again.
        Some(Reason::InsufficientRights) if matches!(&one.ask, Ask::Order(order, ..) if !all_or_nothing(order)) => {
            one.state = if first { CallState::Open } else { one.state };
            return Ok(());
        }
        // A group that was restored waits for reports: it is asked again.
        Some(Reason::RightsChanged | Reason::GroupRestoring) => {
            one.state = if first { CallState::Open } else { one.state };
            world.trace.say(step, || format!("call {call} ({kind}) is to be repeated: {outcome:?}"));
            return Ok(());
        }
        Some(reason) => {
            // One that was sent before may have been refused before it was done.
            if one.acknowledged.is_some_and(|at| at < sent) && reason != Reason::RequestExpired {
                let what = format!("call {call} ({kind}) was acknowledged, and is refused now: {reason:?}");
                return Err(Broken { invariant: "acknowledged_kept", what });
            }
            one.state = CallState::Over;
        }
    }
    if first {
        note(&mut world.counts.coordinator, kind, reason);
        world.trace.mix(&[0xa5, call as u64, reason.map_or(0, |reason| u64::from(reason.number()))]);
        world.trace.say(step, || match &outcome {
            Ok(_) => format!("call {call} ({kind}) is done"),
            Err(reject) => format!("call {call} ({kind}) is refused: {reject}"),
        });
    }
    Ok(())
}

/// The id of a request at a node.
fn site_request(world: &mut World, n: usize) -> Option<RequestId> {
    let number = world.callers.number();
    let now = world.true_ms();
    let now = world.sites[n].now(now).0;
    RequestId::new(&request_id(now, number)).ok()
}

/// Runs a scripted story's command at a node.
pub(super) fn ask_once(world: &mut World, n: usize, command: Command) -> Result<(), Reject> {
    let now = world.true_ms();
    match site_request(world, n) {
        Some(id) => world.sites[n].ask(now, id, command),
        None => Err(Reject::new(Reason::InvalidRequestId, "no id can be drawn")),
    }
}

/// As [`ask_once`], and counts the outcome.
pub(super) fn ask_counted(world: &mut World, n: usize, command: Command) -> Result<(), Reject> {
    let kind = kinds::of_node(&command);
    let outcome = ask_once(world, n, command);
    note(&mut world.counts.node, kind, outcome.as_ref().err().map(|reject| reject.reason));
    outcome
}

/// Runs a staff command at a node, and counts its outcome.
fn ask_site(world: &mut World, n: usize, command: Command) {
    let (kind, now) = (kinds::of_node(&command), world.true_ms());
    let Some(id) = site_request(world, n) else { return };
    let outcome = match command {
        // The node asks by itself while a customer waits: no caller repeats that.
        Command::AskSaleRefund(_) => world.sites[n].act_alone(now, command),
        _ => world.sites[n].ask(now, id, command),
    };
    let reason = outcome.as_ref().err().map(|reject| reject.reason);
    note(&mut world.counts.node, kind, reason);
    world.trace.mix(&[0x517e, n as u64, reason.map_or(0, |reason| u64::from(reason.number()))]);
    let step = world.step;
    world.trace.say(step, || match outcome {
        Ok(()) => format!("{}: {kind}", SITES[n].0),
        Err(reject) => format!("{}: {kind} is refused: {reject}", SITES[n].0),
    });
}

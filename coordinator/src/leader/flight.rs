//! Commands in flight: gathered into one log entry, proposed, and matched with their outcomes.
//!
//! Commands that wait together share an entry, and so a disk sync.

use std::collections::BTreeMap;
use std::ops::Range;
use std::vec::Drain;

use prost::Message;
use stockmesh_coordinator_core::decide::{self, Overlay};
use stockmesh_coordinator_core::{Answer, State, required_feature_level};
use stockmesh_proto::FEATURE_LEVEL;
use stockmesh_proto::raft::v1::{Command, LogEntry};
use stockmesh_types::{Principal, Reason, Reject};

use super::asked::{Decision, Undecided, Unlogged};
use super::encoder::Encoder;
use super::under_way::{NameHash, UnderWay};
use super::{Told, outcome_unknown};

/// Most commands per log entry. They are applied in one go, and the leader sends no heartbeat meanwhile.
const MAX_COMMANDS: usize = 256;
/// Approximate limit on the bytes of commands per log entry. A larger command gets an entry to itself.
const MAX_BYTES: usize = 512 << 10;
/// Most commands in flight. Further requests stay in their queue.
const MAX_IN_FLIGHT: usize = 4_096;
/// Limit on deciding a request again because rights changed after its decision.
const MAX_DECISIONS: u32 = 3;

/// The waiter for a command's outcome.
enum Waiter<W> {
    /// The caller of a command that is logged unchanged.
    Call(W),
    /// A decided request. It is decided again if rights change after the decision.
    Decided(Decided<W>),
    /// The backlog worker.
    Backlog,
    /// The first command of the group.
    Initialize,
}

/// A decided request in flight.
struct Decided<W> {
    waiter: W,
    name: Option<NameHash>,
    unlogged: Unlogged,
    /// The place of its command in the batch.
    place: Range<usize>,
    /// How often it was decided.
    times: u32,
}

/// A proposed batch.
struct Proposed<W> {
    batch: u64,
    waiters: Vec<Waiter<W>>,
    /// The encoded commands. Thousands of decoded orders in flight would not fit the processor's cache.
    commands: Vec<u8>,
}

/// Consequences of an applied entry, beyond its answers.
pub(super) struct Landed<W> {
    /// Requests to decide again.
    pub(super) again: Vec<Undecided<W>>,
    /// Set when the backlog worker's step is done: the units that it promised or asked back.
    pub(super) backlog: Option<i64>,
}

/// Commands in flight.
pub(super) struct Flight<W> {
    overlay: Overlay,
    /// Gathered commands, each encoded as a field of the next entry. A command is encoded once and then dropped.
    gathered: Vec<u8>,
    encoder: Encoder,
    /// One waiter per gathered command.
    waiters: Vec<Waiter<W>>,
    /// Number of the batch being gathered. It is separate from the proposal number, which a membership change may take before the batch is proposed.
    batch: u64,
    /// Batches in flight, by proposal.
    proposed: BTreeMap<u64, Proposed<W>>,
    in_flight: usize,
    /// The group's feature level; 0 before its first command.
    level: u32,
    /// Refusals whose confirmation has not been requested yet.
    refusals: Vec<(W, Reject)>,
    /// Refusals by the ticket of the read that confirms them.
    confirming: BTreeMap<u64, Vec<(W, Reject)>>,
    /// Refusals by the last batch whose promises caused them. They become final once that batch is applied.
    behind: BTreeMap<u64, Vec<(W, Reject)>>,
    /// Decided requests in flight.
    under_way: UnderWay,
    /// Retries of requests in flight, by the original's batch. Deciding a retry at once would take its units from other requests a second time.
    repeated: BTreeMap<u64, Vec<Undecided<W>>>,
    /// Answers not yet collected.
    told: Vec<Told<W>>,
}

impl<W> Default for Flight<W> {
    fn default() -> Self {
        Self {
            overlay: Overlay::new(),
            gathered: Vec::new(),
            encoder: Encoder::default(),
            waiters: Vec::new(),
            batch: 0,
            proposed: BTreeMap::new(),
            in_flight: 0,
            level: 0,
            refusals: Vec::new(),
            confirming: BTreeMap::new(),
            behind: BTreeMap::new(),
            under_way: UnderWay::default(),
            repeated: BTreeMap::new(),
            told: Vec::new(),
        }
    }
}

impl<W> Flight<W> {
    pub(super) fn has_room(&self) -> bool {
        let refused = self.confirming.values().chain(self.behind.values()).map(Vec::len).sum::<usize>();
        let repeated = self.repeated.values().map(Vec::len).sum::<usize>();
        self.in_flight + self.waiters.len() + refused + self.refusals.len() + repeated < MAX_IN_FLIGHT
    }

    /// The gathered entry is as large as it may be: propose it before gathering more.
    pub(super) fn is_full(&self) -> bool {
        self.waiters.len() >= MAX_COMMANDS || self.gathered.len() >= MAX_BYTES
    }

    /// Nothing is gathered.
    pub(super) fn is_empty(&self) -> bool {
        self.waiters.is_empty()
    }

    /// Proposals in flight.
    pub(super) fn proposals(&self) -> usize {
        self.proposed.len()
    }

    pub(super) fn take_told(&mut self) -> Drain<'_, Told<W>> {
        self.told.drain(..)
    }

    fn tell(&mut self, waiter: W, outcome: Result<Answer, Reject>) {
        self.told.push((waiter, outcome));
    }

    /// Refuses a request that was not decided.
    pub(super) fn refuse(&mut self, undecided: Undecided<W>, reject: Reject) {
        self.tell(undecided.waiter, Err(reject));
    }

    /// Gathers the group's first command.
    pub(super) fn initialize(&mut self, state: &State, command: Command) {
        self.level = state.feature_level();
        self.gather(command, Waiter::Initialize);
    }

    /// Decides a request and gathers its command. `now_ms`: the leader's clock.
    pub(super) fn decide(&mut self, state: &State, undecided: Undecided<W>, now_ms: i64) {
        self.level = state.feature_level();
        let name = undecided.asked.name().map(|name| self.under_way.hash(name));
        if let Some(first) = name.and_then(|name| self.under_way.batch(name)) {
            self.repeated.entry(first).or_default().push(undecided);
            return;
        }
        let Undecided { asked, waiter, decided } = undecided;
        match asked.decide(state, &self.overlay, now_ms) {
            Ok(Decision::Promise(command, order, unlogged)) => {
                if let Err(reject) = self.check_level(&command) {
                    return self.tell(waiter, Err(reject));
                }
                command.kind.iter().for_each(|kind| self.overlay.add(self.batch, state, kind));
                name.into_iter().for_each(|name| self.under_way.begin(name, self.batch));
                let place = self.encoder.put(command, order.as_deref(), &mut self.gathered);
                self.waiters.push(Waiter::Decided(Decided { waiter, name, unlogged, place, times: decided + 1 }));
            }
            Ok(Decision::AsAsked(command)) => _ = self.gather(*command, Waiter::Call(waiter)),
            Ok(Decision::Done(answer)) => self.tell(waiter, Ok(answer)),
            Err(reject) => self.refusals.push((waiter, reject)),
        }
    }

    /// Starts confirming the pending refusals. A refusal is final to its caller, but could be wrong for two reasons. The leader may have been deposed
    /// without knowing it, or the promises that caused the refusal may be lost in flight. So a refusal is returned only once all earlier proposals
    /// are applied. With nothing in flight, it waits for `ticket`, a read requested after the decision. That read proves that this replica still led
    /// and had the latest state.
    pub(super) fn confirm_refusals(&mut self, ticket: impl FnOnce() -> u64) {
        if self.refusals.is_empty() {
            return;
        }
        let in_flight = self.proposed.values().next_back().map(|proposed| proposed.batch);
        let last = if self.waiters.is_empty() { in_flight } else { Some(self.batch) };
        match last {
            Some(last) => self.behind.entry(last).or_default().append(&mut self.refusals),
            None => {
                self.confirming.insert(ticket(), std::mem::take(&mut self.refusals));
            }
        }
    }

    /// Releases the refusals that this read confirms.
    pub(super) fn confirmed(&mut self, ticket: u64) {
        for (waiter, reject) in self.confirming.remove(&ticket).unwrap_or_default() {
            self.tell(waiter, Err(reject));
        }
    }

    /// Handles lost leadership. Unconfirmed refusals may be wrong, and their requests had no effect. Returns the reads that are no longer needed.
    pub(super) fn deposed(&mut self) -> Vec<u64> {
        let confirming = std::mem::take(&mut self.confirming);
        let tickets = confirming.keys().copied().collect();
        let confirming = confirming.into_values().chain(std::mem::take(&mut self.behind).into_values()).flatten();
        let waiting: Vec<_> = confirming.chain(std::mem::take(&mut self.refusals)).collect();
        let reject =
            Reject::new(Reason::NotLeader, "leadership was lost before this could be decided: ask the new leader");
        for (waiter, _) in waiting {
            self.tell(waiter, Err(reject.clone()));
        }
        tickets
    }

    /// Gathers the next step of background work. Returns false if there is none now.
    pub(super) fn backlog(&mut self, state: &State, budget: usize, principal: &Principal, now_ms: i64) -> bool {
        self.level = state.feature_level();
        let Some(kind) = decide::next_step_at(state, &self.overlay, budget, now_ms) else { return false };
        if required_feature_level(&kind) > self.level {
            return false;
        }
        self.overlay.add(self.batch, state, &kind);
        let command = Command { principal: Some(principal.into()), kind: Some(kind), ..Command::default() };
        self.gather(command, Waiter::Backlog)
    }

    /// Adds a command to the next entry. Returns false, and answers the caller, if the group's feature level does not support the command yet.
    fn gather(&mut self, command: Command, waiter: Waiter<W>) -> bool {
        if let Err(reject) = self.check_level(&command) {
            self.fail(waiter, &reject);
            return false;
        }
        self.encoder.put(command, None, &mut self.gathered);
        self.waiters.push(waiter);
        true
    }

    fn check_level(&self, command: &Command) -> Result<(), Reject> {
        let needed = command.kind.as_ref().map_or(0, required_feature_level);
        if self.level > 0 && needed > self.level {
            let message = format!(
                "this needs feature level {needed}, and the group's is {}: upgrade every replica, then raise it with \
                 `cluster raise-level`",
                self.level
            );
            return Err(Reject::new(Reason::FeatureLevelTooLow, message));
        }
        Ok(())
    }

    /// The gathered entry, encoded. [`Flight::proposed`] or [`Flight::refused`] must follow.
    pub(super) fn entry(&self, proposer: u64, number: u64, stamp_ms: i64) -> Vec<u8> {
        // A fresh group begins at what its first leader speaks; from then on only a command of its own raises the level.
        let feature_level = if self.level == 0 { FEATURE_LEVEL } else { self.level };
        let head = LogEntry { feature_level, stamp_ms, proposer, proposal: number, commands: Vec::new() };
        let mut entry = Vec::with_capacity(head.encoded_len() + self.gathered.len());
        head.encode_raw(&mut entry);
        entry.extend_from_slice(&self.gathered);
        entry
    }

    /// The entry was appended under this number.
    pub(super) fn proposed(&mut self, number: u64) {
        let waiters = std::mem::take(&mut self.waiters);
        self.in_flight += waiters.len();
        let commands = std::mem::take(&mut self.gathered);
        // The next batch is likely to be as large.
        self.gathered.reserve(commands.len().min(MAX_BYTES).next_power_of_two());
        self.waiters.reserve(waiters.len());
        self.proposed.insert(number, Proposed { batch: self.batch, waiters, commands });
        self.batch += 1;
    }

    /// The entry was not appended, so it can have no effect.
    pub(super) fn refused(&mut self, reject: &Reject) {
        let waiters = std::mem::take(&mut self.waiters);
        self.gathered.clear();
        self.give_up(self.batch, waiters, reject);
        self.batch += 1;
    }

    /// Fails all waiters of a batch.
    fn give_up(&mut self, batch: u64, waiters: Vec<Waiter<W>>, reject: &Reject) {
        self.overlay.remove(batch);
        for waiter in waiters {
            self.arrived(&waiter);
            self.fail(waiter, reject);
        }
        for (waiter, _) in self.behind.remove(&batch).unwrap_or_default() {
            self.tell(waiter, Err(reject.clone()));
        }
        for repeated in self.repeated.remove(&batch).unwrap_or_default() {
            self.refuse(repeated, reject.clone());
        }
    }

    fn fail(&mut self, waiter: Waiter<W>, reject: &Reject) {
        match waiter {
            Waiter::Call(waiter) | Waiter::Decided(Decided { waiter, .. }) => self.tell(waiter, Err(reject.clone())),
            Waiter::Backlog | Waiter::Initialize => {}
        }
    }

    /// A command is not in flight any more.
    fn arrived(&mut self, waiter: &Waiter<W>) {
        if let Waiter::Decided(Decided { name: Some(name), .. }) = waiter {
            self.under_way.end(*name);
        }
    }

    /// An entry of ours was applied.
    pub(super) fn landed(&mut self, number: u64, outcomes: Vec<Result<Answer, Reject>>) -> Landed<W> {
        let mut landed = Landed { again: Vec::new(), backlog: None };
        let Some(Proposed { batch, waiters, commands }) = self.proposed.remove(&number) else { return landed };
        self.overlay.remove(batch);
        self.in_flight -= waiters.len();
        self.told.reserve(waiters.len());
        for (waiter, outcome) in waiters.into_iter().zip(outcomes) {
            self.arrived(&waiter);
            match waiter {
                Waiter::Call(waiter) => self.tell(waiter, outcome),
                Waiter::Decided(Decided { waiter, name: _, unlogged, place, times }) => match outcome {
                    Err(reject) if reject.reason == Reason::RightsChanged && times < MAX_DECISIONS => {
                        match unlogged.take_back(&commands[place]) {
                            Some(asked) => landed.again.push(Undecided { asked, waiter, decided: times }),
                            None => self.tell(waiter, Err(reject)),
                        }
                    }
                    outcome => self.tell(waiter, outcome),
                },
                Waiter::Backlog => landed.backlog = Some(moved(&outcome)),
                Waiter::Initialize => match outcome {
                    Ok(answer) => tracing::info!(?answer, "group initialized, or told of a desk"),
                    Err(reject) => tracing::error!(%reject, "a command that the group begins with was refused"),
                },
            }
        }
        for (waiter, reject) in self.behind.remove(&batch).unwrap_or_default() {
            self.tell(waiter, Err(reject));
        }
        landed.again.append(&mut self.repeated.remove(&batch).unwrap_or_default());
        landed
    }

    /// Leadership was lost while these proposals were in flight, so their outcome is unknown here.
    pub(super) fn unknown(&mut self, numbers: &[u64]) {
        let reject = outcome_unknown();
        for number in numbers {
            let Some(Proposed { batch, waiters, .. }) = self.proposed.remove(number) else { continue };
            self.in_flight -= waiters.len();
            self.give_up(batch, waiters, &reject);
        }
    }

    /// Drops our decisions, because another replica leads.
    pub(super) fn forget_decisions(&mut self) {
        self.overlay.clear();
    }
}

/// The progress of a backlog step. After 0, the next step waits for a tick.
fn moved(outcome: &Result<Answer, Reject>) -> i64 {
    match outcome {
        Ok(answer) => answer.moved(),
        Err(reject) => {
            tracing::info!(%reject, "a step of the backlog was refused; it is decided again");
            0
        }
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::common::v1::{Grade, Order, OrderLine, Place, ShortagePolicy, StockKey};
    use stockmesh_proto::coordinator::v1::Item;
    use stockmesh_proto::raft::v1::command::Kind;
    use stockmesh_proto::raft::v1::{CreateItems, InitializeGroup};
    use stockmesh_service::clock::now_ms;
    use stockmesh_service::request::new_request_id;
    use stockmesh_types::PrincipalKind;

    use super::*;
    use crate::leader::{Asked, OrderRequest};

    fn shop() -> Principal {
        Principal { kind: PrincipalKind::User, id: "shop".into() }
    }

    fn state_with_tea() -> State {
        let mut state = State::new();
        let group = Kind::InitializeGroup(InitializeGroup { group: 1, incarnation: 1, finance: Vec::new() });
        let items = vec![Item { item: "TEA".into(), weight_grams: 250, ..Item::default() }];
        let tea = Kind::CreateItems(CreateItems { items });
        for (index, stamp_ms, request_id, kind) in
            [(1, now_ms() - 60_000, String::new(), group), (2, now_ms(), new_request_id(), tea)]
        {
            let command =
                Command { principal: Some((&shop()).into()), request_id, request_hash: vec![1; 32], kind: Some(kind) };
            let entry =
                LogEntry { feature_level: FEATURE_LEVEL, stamp_ms, commands: vec![command], ..LogEntry::default() };
            state.apply_logged(index, &entry.encode_to_vec()).unwrap().outcomes.remove(0).unwrap();
        }
        state
    }

    fn order(quantity: i64, placed_time_ms: i64) -> Order {
        let stock_key = Some(StockKey { item: "TEA".into(), grade: Grade::New.into(), ..StockKey::default() });
        Order {
            order_id: format!("o-{quantity}"),
            placed_time_ms,
            ship_to: Some(Place { country_code: "GB".into(), ..Place::default() }),
            lines: vec![OrderLine { line: 1, stock_key, quantity, ..OrderLine::default() }],
            shortage_policy: ShortagePolicy::Backorder.into(),
            ..Order::default()
        }
    }

    fn request(order: Order) -> OrderRequest {
        OrderRequest {
            principal: shop(),
            order,
            encoded: None,
            hash: [7; 32],
            incarnation: 1,
            reservation_id: String::new(),
            holds: vec![2, 1, 2],
            tax_difference: "1 penny".to_owned(),
        }
    }

    fn ask(flight: &mut Flight<()>, state: &State, order: Order) {
        let request = OrderRequest { encoded: Some(order.encode_to_vec().into()), ..request(order) };
        flight.decide(state, Undecided::new(Asked::Order(Box::new(request)), ()), now_ms());
    }

    #[test]
    fn orders_are_decided_again_as_they_were_sent_until_the_limit() {
        let (state, mut flight) = (state_with_tea(), Flight::default());
        let orders = [order(1, 0), order(300, 5_000), order(2, 0)];
        orders.iter().for_each(|order| ask(&mut flight, &state, order.clone()));
        let changed = Err(Reject::new(Reason::RightsChanged, "rights changed"));
        for decided in 1..=MAX_DECISIONS {
            flight.proposed(decided.into());
            let again = flight.landed(decided.into(), vec![changed.clone(); 3]).again;
            assert_eq!(again.len(), if decided < MAX_DECISIONS { orders.len() } else { 0 });
            for (Undecided { asked, .. }, order) in again.iter().zip(&orders) {
                assert!(matches!(asked, Asked::Order(restored) if **restored == request(order.clone())), "{asked:?}");
            }
            again.into_iter().for_each(|request| flight.decide(&state, request, now_ms()));
        }
        assert_eq!(flight.take_told().collect::<Vec<_>>(), vec![((), changed); 3]);
    }

    #[test]
    fn an_order_without_a_time_is_logged_with_the_time_of_its_decision() {
        let (state, mut flight, before_ms) = (state_with_tea(), Flight::default(), now_ms());
        ask(&mut flight, &state, order(1, 0));
        let commands = LogEntry::decode(&flight.entry(1, 1, now_ms())[..]).unwrap().commands;
        let [Command { kind: Some(Kind::CommitOrder(commit)), .. }] = &commands[..] else { panic!("{commands:?}") };
        assert!(commit.order.as_ref().unwrap().placed_time_ms >= before_ms, "{commit:?}");
    }

    #[test]
    fn an_entry_holds_no_command_of_a_proposed_or_refused_batch() {
        let (state, mut flight) = (state_with_tea(), Flight::default());
        ask(&mut flight, &state, order(1, 5_000));
        flight.proposed(1);
        ask(&mut flight, &state, order(2, 5_000));
        flight.refused(&Reject::new(Reason::Overloaded, "the log is busy"));
        ask(&mut flight, &state, order(3, 5_000));
        let commands = LogEntry::decode(&flight.entry(1, 2, now_ms())[..]).unwrap().commands;
        let [Command { kind: Some(Kind::CommitOrder(commit)), .. }] = &commands[..] else { panic!("{commands:?}") };
        assert_eq!(commit.order, Some(order(3, 5_000)));
    }
}

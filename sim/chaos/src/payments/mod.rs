//! Order payments at the desk: customers pay, the provider captures and refunds, and finance is told of each movement.
//!
//! ```text
//!   orders to be paid ─────────▶ customers ─▶ payments ◀── commands ══▶ provider
//!   facts that the desk has ──────── plan ───────┘└── moves ══ feed: lost, duplicated, resent ══▶ finance
//! ```
//!
//! The rules are those of the real desk; only the desk's tables are simulated. The desk's machine is occasionally lost, and the desk resumes from a
//! copy that lacks the latest changes. Payments have their own random number generator, so the rest of a seed's run is the same as without payments.
//! Order holds are in `workload::holds`.

mod disputes;
mod kept;
mod provider;
mod tenders;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use stockmesh_desk_core::memory::MemoryDesk;
use stockmesh_desk_core::payments::{
    Amounts, Claims, Command, Grant, Kind, Outcome, Payment, Plan, PlannedCommand, Refund, Step, Verb, followed,
    forwarded, money, moves, pay_back, plan, restated,
};
use stockmesh_proto::common::v1::{Order, PaymentTerms};
use stockmesh_proto::desk::v1::OrderMoney;
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{EntryBody, FeedEntry, PaymentMoved};
use stockmesh_proto::prices::order_total_minor;
use stockmesh_types::{LogTime, Terms};

use super::ledger::Ledger;
use super::replica::Ask;
use super::workload::banking::supplier;
use super::workload::{Callers, request_id};
use super::{Broken, Checked, Mutant};
use kept::{Kept, New, Paid, added};
use provider::{Event, ONCE, Provider};
use tenders::DrawerMessages;
pub(super) use tenders::{is_own_card, move_cards_in};

/// Name of the desk.
pub(super) const DESK: &str = "desk/main";
/// Maximum steps to finish an order's payments.
const PATIENCE: usize = 400;

/// See the module.
pub(super) struct Payments {
    random: StdRng,
    kept: Kept,
    /// The copy of the file on another machine.
    copy: Kept,
    provider: Provider,
    /// Messages that were sent to drawers, by this machine or a lost one.
    to_drawers: DrawerMessages,
    /// Orders that somebody will pay at the desk.
    customers: Vec<Order>,
    /// Coordinator calls already scanned for customers.
    seen: usize,
    /// Number of ids and keys drawn. None repeats, whatever a copy lacks.
    drawn: u64,
    mutant: Mutant,
}

impl Payments {
    pub(super) fn new(seed: u64, mutant: Mutant) -> Self {
        let kept = Kept { epoch: 1, head: Head::START, entries: Vec::new(), orders: Default::default() };
        Self {
            random: StdRng::seed_from_u64(seed ^ 0x9a1d),
            copy: kept.clone(),
            kept,
            provider: Provider::default(),
            to_drawers: DrawerMessages::new(),
            customers: Vec::new(),
            seen: 0,
            drawn: 0,
            mutant,
        }
    }

    fn chance(&mut self, per_thousand: u32) -> bool {
        self.random.random_range(0..1_000) < per_thousand
    }

    fn draw(&mut self) -> u64 {
        self.drawn += 1;
        self.drawn
    }

    /// Nobody pays at the desk.
    pub(super) fn is_none(&self) -> bool {
        self.kept.orders.is_empty() && self.customers.is_empty()
    }

    /// Customers of some new orders will pay at the desk, before or after their order is placed.
    pub(super) fn hear_of_orders(&mut self, callers: &Callers) {
        for call in callers.calls.iter().skip(self.seen) {
            if let Ask::Order(order, ..) = &call.ask
                && self.chance(500)
            {
                self.customers.push(Order::clone(order));
            }
        }
        self.seen = callers.calls.len();
    }

    /// One step: somebody pays, the desk looks at an order, or sends a command.
    pub(super) fn act(&mut self, facts: &MemoryDesk, now_ms: i64, faults: bool) {
        if self.is_none() || !self.chance(300) {
            return;
        }
        if !self.customers.is_empty() && self.chance(200) {
            let at = self.random.random_range(0..self.customers.len());
            let order = self.customers.swap_remove(at);
            self.pay_some_way(&order, now_ms);
        }
        if faults && self.chance(30) {
            let is_stored = |reference: &str| self.kept.has_refund(reference) && self.copy.has_refund(reference);
            self.provider.change(&mut self.random, is_stored);
        }
        if let Some(event) = self.provider.events.pop() {
            self.hear(&event, now_ms);
        }
        if self.kept.orders.is_empty() {
            return;
        }
        let at = self.random.random_range(0..self.kept.orders.len());
        let Some(order_id) = self.kept.orders.keys().nth(at).cloned() else { return };
        if !self.look(&order_id, facts, now_ms) && !self.send(&order_id, facts, now_ms, faults) {
            self.people_work(&order_id, facts, now_ms);
        }
    }

    /// Copies all changes so far to another machine.
    pub(super) fn copy(&mut self) {
        if self.chance(10) {
            self.copy = self.kept.clone();
        }
    }

    /// A refund is sent once the copy has its command. An order with a single payment does not wait, as when the copy is silent, because the provider
    /// recognises a repeat. A refund of a surplus always waits: lines that are added later use the surplus up, and nothing would repeat the refund.
    /// A refund of a disputed payment waits too: a restored desk would leave it to the dispute, and not ask the provider.
    fn copy_refund(&mut self, command: &Command, facts: &MemoryDesk) {
        let Command { order_id, cause, .. } = command;
        let grants = claims_of(facts, &self.kept, order_id).map(|claims| claims.grants).unwrap_or_default();
        let is_surplus = !grants.iter().any(|grant| grant.cause == *cause && !grant.cancelled);
        if is_surplus
            || self.is_disputed(order_id)
            || self.kept.orders.get(order_id).is_some_and(|paid| paid.payments.len() > 1)
        {
            self.copy = self.kept.clone();
        }
    }

    /// May lose the desk's machine. Another machine then resumes from the copy.
    pub(super) fn lose_machine(&mut self, now_ms: i64) -> bool {
        if self.is_none() || !self.chance(1) {
            return false;
        }
        let lost = std::mem::replace(&mut self.kept, self.copy.clone());
        self.kept.epoch = lost.epoch + 1;
        // The feed begins anew, with all that it had.
        let (feed, mut head) = (self.kept.feed(), Head::START);
        let again = self.kept.entries.drain(..).map(|entry| head.append_encoded(&feed, entry.body)).collect();
        (self.kept.entries, self.kept.head) = (again, head);
        // Shops and people add again what it lacks, and the provider tells its events again.
        for payment in lost.orders.into_values().flat_map(|paid| paid.payments) {
            let Payment { payment_id, order_id, kind, amounts, method, renews, .. } = &payment;
            let known = self.kept.orders.get_mut(order_id).and_then(|paid| paid.payment(payment_id));
            if known.is_none() && renews.is_empty() {
                self.add(added((payment_id, order_id), *kind, amounts.asked_minor, method, now_ms), now_ms);
            }
        }
        self.provider.repeat_events();
        true
    }

    /// A customer pays: mostly by card, sometimes partly by other means, sometimes more than the price.
    fn pay_some_way(&mut self, order: &Order, now_ms: i64) {
        let (order_id, price_minor) = (order.order_id.as_str(), order_total_minor(order));
        let part_minor = price_minor / 3;
        let parts = match self.random.random_range(0..10) {
            _ if order.payment_terms() == PaymentTerms::OnAccount => vec![(Kind::Account, price_minor)],
            0 => vec![(Kind::Card, part_minor), (Kind::Card, price_minor - part_minor)],
            1 => vec![(Kind::Cash, part_minor), (Kind::Card, price_minor - part_minor)],
            2 => vec![(Kind::GiftCard, part_minor), (Kind::Terminal, price_minor - part_minor)],
            3 => vec![(Kind::Card, price_minor), (Kind::Cash, part_minor)],
            _ => vec![(Kind::Card, price_minor)],
        };
        for ((kind, minor), number) in parts.into_iter().zip(1..).filter(|((_, minor), _)| *minor > 0) {
            let method = if self.chance(500) { ONCE } else { "visa" };
            self.add(added((&format!("{order_id}-{number}"), order_id), kind, minor, method, now_ms), now_ms);
        }
    }

    /// Pays an order in a scripted story.
    pub(super) fn pay(&mut self, payment_id: &str, order_id: &str, kind: Kind, minor: i64, now_ms: i64) {
        self.add(added((payment_id, order_id), kind, minor, "visa", now_ms), now_ms);
    }

    /// Queues a movement for finance.
    fn tell_later(&mut self, mut moved: PaymentMoved, now_ms: i64) {
        self.name_program(&mut moved);
        if self.mutant == Mutant::DeskForgetsMoves && self.chance(200) {
            return;
        }
        let fact = Fact::PaymentMoved(PaymentMoved { move_id: request_id(now_ms, self.draw()), ..moved });
        let count = self.kept.entries.len();
        let supplier = count.is_multiple_of(100).then(|| Fact::SupplierRecorded(supplier(now_ms, count / 100)));
        for fact in supplier.into_iter().chain([fact]) {
            let business_date = LogTime(now_ms).date().to_string();
            let body = EntryBody { time_ms: now_ms, business_date, fact: Some(fact), ..EntryBody::default() };
            let feed = self.kept.feed();
            let entry = self.kept.head.append(&feed, &body);
            self.kept.entries.push(entry);
        }
    }

    fn add(&mut self, payment: Payment, now_ms: i64) {
        let (order_id, asked_minor) = (payment.order_id.clone(), payment.amounts.asked_minor);
        if payment.kind == Kind::Card {
            let (payment_id, verb) = (payment.payment_id.as_str(), Verb::Authorise);
            self.command(&order_id, &New { payment_id, verb, amount_minor: asked_minor, ..New::LIFT }, now_ms);
        }
        self.tell_drawer(&Amounts::default(), &payment);
        let paid = self.kept.orders.entry(order_id).or_default();
        let moved = if paid.is_told { moves(&Amounts::default(), &payment, Refund::default()) } else { Vec::new() };
        paid.payments.push(payment);
        paid.look_ms = 0;
        moved.into_iter().for_each(|moved| self.tell_later(moved, now_ms));
    }

    /// Stores a command under a unique key.
    fn command(&mut self, order_id: &str, new: &New<'_>, now_ms: i64) {
        let key = format!("key-{}", self.draw());
        self.kept.orders.entry(order_id.to_owned()).or_default().add(order_id, key, new, now_ms);
    }

    /// Decides the next commands for an order with news. Returns false if there are none.
    fn look(&mut self, order_id: &str, facts: &MemoryDesk, now_ms: i64) -> bool {
        let told = facts.told(order_id);
        if self.kept.orders.get(order_id).is_none_or(|paid| paid.facts == told && paid.look_ms > now_ms) {
            return false;
        }
        let claims = claims_of(facts, &self.kept, order_id);
        let Some(paid) = self.kept.orders.get_mut(order_id) else { return false };
        let mut moved = Vec::new();
        if claims.is_some() && !paid.is_told {
            paid.is_told = true;
            moved.push(followed(order_id));
            let all = paid.payments.iter().flat_map(|one| moves(&Amounts::default(), one, Refund::default()));
            moved.extend(all);
        }
        let Plan { mut wanted, problems: _, questions, look_ms } =
            plan(claims.as_ref(), &paid.payments, &paid.commands, now_ms);
        // People say that a lost dispute was about the goods of the refund.
        if wanted.is_empty() {
            wanted.extend(questions.into_iter().next().map(|question| question.same));
        }
        (paid.facts, paid.look_ms) = (told, look_ms);
        let is_news = !wanted.is_empty();
        moved.into_iter().for_each(|moved| self.tell_later(moved, now_ms));
        wanted.iter().for_each(|one| self.want(order_id, one, now_ms));
        is_news
    }

    fn want(&mut self, order_id: &str, wanted: &PlannedCommand, now_ms: i64) {
        let new = New::LIFT;
        let new = match wanted {
            PlannedCommand::Capture { payment_id, minor, last } => {
                New { payment_id, verb: Verb::Capture, amount_minor: *minor, last: *last, ..new }
            }
            PlannedCommand::Void { payment_id } => New { payment_id, verb: Verb::Void, ..new },
            PlannedCommand::Refund { payment_id, minor, cause, by_hand } => {
                let step = if *by_hand { Step::ByHand } else { Step::Waiting };
                New { payment_id, verb: Verb::Refund, amount_minor: *minor, cause, step, ..new }
            }
            PlannedCommand::Forward { order_id: old, minor, cause, by_hand } => {
                let new = New {
                    payment_id: old,
                    verb: Verb::Forward,
                    amount_minor: *minor,
                    cause,
                    step: Step::ByHand,
                    ..new
                };
                self.command(order_id, &new, now_ms);
                if !*by_hand {
                    self.forward(order_id, self.kept.orders[order_id].commands.len() - 1, now_ms);
                }
                return;
            }
            PlannedCommand::LetGo { number } => return self.forward(order_id, *number as usize - 1, now_ms),
            PlannedCommand::SettleByDispute { payment_id, minor, cause } => {
                return self.settle_by_dispute(order_id, (payment_id, cause), *minor, now_ms);
            }
            PlannedCommand::Withdraw { number } => return self.withdraw(order_id, *number as usize - 1, now_ms),
            PlannedCommand::Renew { payment_id, minor } => return self.renew(order_id, payment_id, *minor, now_ms),
            // The coordinator's: they are in `workload::holds`.
            PlannedCommand::Hold { minor, .. } => {
                New { verb: Verb::Hold, amount_minor: *minor, step: Step::Done, ..new }
            }
            PlannedCommand::Lift { risen_minor } => New { amount_minor: *risen_minor, step: Step::Done, ..new },
            // Nobody waives an amount here, or refunds at the provider.
            PlannedCommand::SetOff { .. } | PlannedCommand::Allow { .. } | PlannedCommand::SettleAtProvider { .. } => {
                return;
            }
        };
        self.command(order_id, &new, now_ms);
    }

    /// Hands a refund to the order that pays it.
    fn forward(&mut self, order_id: &str, at: usize, now_ms: i64) {
        let Some(paid) = self.kept.orders.get_mut(order_id) else { return };
        (paid.commands[at].step, paid.look_ms) = (Step::Done, 0);
        let moved = forwarded(&paid.commands[at], &paid.commands, "GBP");
        if let Some(old) = self.kept.orders.get_mut(&moved.payment_id) {
            old.look_ms = 0;
        }
        self.tell_later(moved, now_ms);
    }

    /// Reauthorises a released amount. A desk that forgot the renewal reuses its id, so the provider recognises it.
    fn renew(&mut self, order_id: &str, payment_id: &str, minor: i64, now_ms: i64) {
        let Some(paid) = self.kept.orders.get_mut(order_id) else { return };
        let Some(old) = paid.payment(payment_id).cloned() else { return };
        let mut ids = (2..).map(|number| format!("{payment_id}-{number}"));
        let Some(renewal_id) = ids.find(|id| paid.payment(id).is_none()) else { return };
        let renewal = added((&renewal_id, order_id), Kind::Card, minor, &old.method, now_ms);
        self.add(Payment { renews: payment_id.to_owned(), ..renewal }, now_ms);
    }

    /// Sends one of an order's commands; the answer may be lost. Returns false if no command waits.
    fn send(&mut self, order_id: &str, facts: &MemoryDesk, now_ms: i64, faults: bool) -> bool {
        let Some(paid) = self.kept.orders.get_mut(order_id) else { return false };
        let waiting = paid.waiting();
        if waiting.is_empty() {
            return false;
        }
        let at = waiting[self.random.random_range(0..waiting.len())];
        let command = paid.commands[at].clone();
        let Some(payment) = paid.payment(&command.payment_id).cloned() else { return false };
        let known = paid.refunds_beside(&command);
        let outcome = self.provider.carry_out(&command, &payment, &known, now_ms);
        match command.verb {
            Verb::Refund => self.copy_refund(&command, facts),
            // The desk waits for its copy before every capture. Here other captures go ahead, as when the copy is silent: only a lost renewal
            // is added again by nobody.
            Verb::Capture if !payment.renews.is_empty() => self.copy = self.kept.clone(),
            _ => {}
        }
        if faults && self.chance(200) {
            return true;
        }
        self.answered(order_id, at, &outcome, now_ms);
        if faults && matches!(outcome, Outcome::Captured { .. }) && self.chance(500) {
            // Otherwise payouts say it.
            self.change(order_id, &command.payment_id, Refund::default(), now_ms, |payment| {
                let fee_minor = payment.amounts.captured_minor * 15 / 1_000 + 20;
                payment.amounts.fee_minor = fee_minor.max(payment.amounts.fee_minor);
            });
        }
        true
    }

    /// Changes a payment, and records its money movements.
    fn change(
        &mut self,
        order_id: &str,
        payment_id: &str,
        refund: Refund<'_>,
        now_ms: i64,
        change: impl FnOnce(&mut Payment),
    ) {
        let Some(paid) = self.kept.orders.get_mut(order_id) else { return };
        let is_told = paid.is_told;
        paid.look_ms = 0;
        let Some(payment) = paid.payment(payment_id) else { return };
        let before = payment.amounts;
        change(payment);
        let payment = payment.clone();
        self.tell_drawer(&before, &payment);
        for moved in moves(&before, &payment, refund).into_iter().filter(|_| is_told) {
            self.tell_later(moved, now_ms);
        }
    }

    fn answered(&mut self, order_id: &str, at: usize, outcome: &Outcome, now_ms: i64) {
        let Some(paid) = self.kept.orders.get_mut(order_id) else { return };
        let command = paid.commands[at].clone();
        paid.commands[at].hear(outcome, now_ms);
        let reference = if let Outcome::Refunded { reference, .. } = outcome { reference.as_str() } else { "" };
        let refund = Refund { reference, cause: &command.cause };
        self.change(order_id, &command.payment_id, refund, now_ms, |payment| payment.hear(&command, outcome));
        let paid = self.kept.orders.get_mut(order_id).filter(|paid| paid.is_told);
        let payment = paid.and_then(|paid| paid.payment(&command.payment_id));
        if let Some(moved) = payment.and_then(|payment| restated(payment, &command, outcome)) {
            self.tell_later(moved, now_ms);
        }
    }

    /// Handles a provider event, which may be a duplicate.
    fn hear(&mut self, event: &Event, now_ms: i64) {
        let Event { payment_id, failed_refund } = event;
        let of_payment = |paid: &Paid| paid.payments.iter().any(|payment| payment.payment_id == *payment_id);
        let Some((order_id, paid)) = self.kept.orders.iter_mut().find(|(_, paid)| of_payment(paid)) else { return };
        let order_id = order_id.clone();
        let is_doubted = |command: &&mut Command| {
            (command.verb, command.step) == (Verb::Refund, Step::Done)
                && !failed_refund.is_empty()
                && command.reference == *failed_refund
        };
        let doubted = paid.commands.iter_mut().find(is_doubted).map(|command| {
            command.step = Step::Waiting;
            command.clone()
        });
        if let Some(command) = doubted {
            let refund = Refund { reference: failed_refund, cause: &command.cause };
            self.change(&order_id, payment_id, refund, now_ms, |payment| payment.refund_failed(&command));
        }
        let disputes = self.provider.disputes(payment_id);
        self.change(&order_id, payment_id, Refund::default(), now_ms, |payment| payment.hear_disputes(disputes));
    }

    /// People pay in cash, retry failed refunds, and pay back overpayments. Returns false if they have nothing left to do.
    fn people_work(&mut self, order_id: &str, facts: &MemoryDesk, now_ms: i64) -> bool {
        let Some(paid) = self.kept.orders.get_mut(order_id) else { return false };
        if let Some(at) = paid.commands.iter().position(|command| command.step == Step::ByHand) {
            if paid.commands[at].verb == Verb::Forward {
                self.forward(order_id, at, now_ms);
                return true;
            }
            let command = paid.commands[at].clone();
            let paid_back = Outcome::Refunded { reference: String::new(), minor: command.amount_minor };
            self.copy_refund(&command, facts);
            self.answered(order_id, at, &paid_back, now_ms);
            return true;
        }
        let is_possible = |command: &Command| {
            (command.verb, command.step) == (Verb::Refund, Step::Refused)
                && self.provider.takes_again(command, &paid.refunds_beside(command))
        };
        if let Some(at) = paid.commands.iter().position(is_possible) {
            let command = &mut paid.commands[at];
            // The provider would answer as before to the same key.
            self.drawn += 1;
            command.key = format!("key-{}", self.drawn);
            command.reference.clear();
            command.step = Step::Waiting;
            return true;
        }
        let Some(claims) = claims_of(facts, &self.kept, order_id) else { return false };
        let paid = &self.kept.orders[order_id];
        let wanted = pay_back(&claims, &paid.payments, &paid.commands);
        let is_any = !wanted.is_empty();
        wanted.iter().for_each(|one| self.want(order_id, one, now_ms));
        is_any
    }

    /// Finance pulls the feed. Entries may be lost, duplicated or reordered.
    pub(super) fn tell(&mut self, ledger: &mut Ledger, now_ms: i64, faults: bool) -> Checked {
        let feed = self.kept.feed();
        let had = usize::try_from(ledger.cursor(&feed).seq).unwrap_or(0);
        if had >= self.kept.entries.len() || (faults && !self.chance(100)) {
            return Ok(());
        }
        let (mut from, mut count) = (had, usize::MAX);
        if faults {
            from = (had + self.random.random_range(0..4)).saturating_sub(self.random.random_range(0..4));
            count = self.random.random_range(0..20);
        }
        let entries: Vec<FeedEntry> = self.kept.entries.iter().skip(from).take(count).cloned().collect();
        ledger.post(now_ms, &feed, &entries)
    }

    /// Finishes all payments: each order is paid, each refund is made, and finance is told.
    pub(super) fn finish(&mut self, facts: &MemoryDesk, ledger: &mut Ledger, now_ms: i64) -> Checked {
        while let Some(event) = self.provider.events.pop() {
            self.hear(&event, now_ms);
        }
        let mut due: Vec<String> = self.kept.orders.keys().cloned().collect();
        while !due.is_empty() {
            due.iter().try_for_each(|order_id| self.finish_order(order_id, facts, now_ms))?;
            // A refund may be forwarded to an order that had its turn.
            let with_news = self.kept.orders.iter().filter(|(_, paid)| paid.look_ms == 0);
            due = with_news.map(|(order_id, _)| order_id.clone()).collect();
        }
        self.tell(ledger, now_ms, false)?;
        ledger.write()
    }

    fn finish_order(&mut self, order_id: &str, facts: &MemoryDesk, now_ms: i64) -> Checked {
        for _ in 0..=PATIENCE {
            let has_worked = self.look(order_id, facts, now_ms)
                || self.send(order_id, facts, now_ms, false)
                || self.people_work(order_id, facts, now_ms);
            if !has_worked {
                return Ok(());
            }
        }
        let commands = self.kept.orders.get(order_id).map(|paid| &paid.commands);
        Err(Broken { invariant: "liveness", what: format!("payments of {order_id} come to no end: {commands:?}") })
    }

    /// Payments and commands of an order, for debugging.
    pub(super) fn about(&self, order_id: &str) -> Vec<String> {
        let paid = self.kept.orders.get(order_id).into_iter();
        let lines = paid.flat_map(|paid| {
            let commands = paid.commands.iter().map(|command| format!("the desk's {command:?}"));
            paid.payments.iter().map(|payment| format!("the desk's {payment:?}")).chain(commands)
        });
        lines.collect()
    }

    /// An order's money as the desk shows it; `None`: the desk doesn't know the order, or keeps no payments for it.
    pub(super) fn money(&self, order_id: &str, facts: &MemoryDesk) -> Option<OrderMoney> {
        let (paid, claims) = (self.kept.orders.get(order_id)?, claims_of(facts, &self.kept, order_id)?);
        Some(money(order_id, Some(&claims), &paid.payments, &paid.commands))
    }

    /// Describes a mismatch between an order's payments at the desk and at the provider, or between a refund and the money paid back; `None`: there
    /// is none.
    pub(super) fn astray(&self, order_id: &str, facts: &MemoryDesk) -> Option<String> {
        let paid = self.kept.orders.get(order_id)?;
        for payment in paid.payments.iter().filter(|payment| payment.kind == Kind::Card) {
            let (ours, theirs) = (payment.amounts, self.provider.amounts(&payment.payment_id));
            if (ours.captured_minor, ours.refunded_minor - ours.settled_minor) != theirs {
                return Some(format!("{} is {ours:?} at the desk, and {theirs:?} at the provider", payment.payment_id));
            }
        }
        let claims = claims_of(facts, &self.kept, order_id)?;
        let awaits_bank = paid.payments.iter().any(Payment::has_open_dispute);
        // The desk withholds a refund as far as the customer owes for the same order. Returned goods count only once their refund is granted.
        let granted_minor: i64 =
            claims.grants.iter().filter(|grant| !grant.cancelled).map(|grant| grant.amount_minor).sum();
        let ungranted_minor =
            claims.account.allowed_minor + claims.account.returned_minor - granted_minor - claims.paid_at_sites_minor;
        let owed_minor = money(order_id, Some(&claims), &paid.payments, &paid.commands).owed_minor;
        let is_owed_to_customer = owed_minor + ungranted_minor.max(0) < 0;
        if let Some(grant) = left_unpaid(&claims, &paid.commands).filter(|_| is_owed_to_customer && !awaits_bank) {
            return Some(format!("{grant:?} is not paid, though {:?} hold money for it", claims.sources));
        }
        let too_much = claims.grants.iter().find_map(|grant| {
            let settled = paid.commands.iter().filter(|one| one.is_settled_by_dispute() && one.cause == grant.cause);
            let went_back_minor = self.provider.paid_back_minor(paid.payments.iter(), &grant.cause)
                + settled.map(|command| command.amount_minor).sum::<i64>();
            (went_back_minor > grant.amount_minor - grant.credited_minor).then_some((grant, went_back_minor))
        });
        too_much.map(|(grant, minor)| format!("{minor} went back to the cards of {order_id} for {grant:?}"))
    }
}

/// A refund of the order's own goods that still waits, although other orders' goods paid in more than was refunded to those orders.
fn left_unpaid<'a>(claims: &'a Claims, commands: &[Command]) -> Option<&'a Grant> {
    let sum = |is_picked: &dyn Fn(&Command) -> bool| -> i64 {
        commands.iter().filter(|command| is_picked(command)).map(|command| command.amount_minor).sum()
    };
    let has_room = sum(&|command| command.verb == Verb::Forward) < claims.credit_minor;
    // A forwarded refund may go round orders that paid for each other.
    let mut own = claims.grants.iter().filter(|grant| !grant.cancelled && !grant.cause.contains(" of order "));
    own.find(|grant| {
        let paid_minor = sum(&|command| command.verb.pays_back() && command.cause == grant.cause);
        has_room && paid_minor < grant.amount_minor - grant.credited_minor
    })
}

/// Claims of an order whose payments the desk keeps.
fn claims_of(facts: &MemoryDesk, kept: &Kept, order_id: &str) -> Option<Claims> {
    let mut claims = facts.claims_with_credits(order_id)?;
    for source in &mut claims.sources {
        source.is_paid_elsewhere = !kept.orders.contains_key(&source.order_id);
    }
    if claims.grants.iter().any(|grant| grant.credited_minor > 0) {
        kept.orders.values().for_each(|other| claims.take_forwards(order_id, &other.commands));
    }
    Some(Claims { is_followed: claims.terms == Terms::Prepaid, ..claims })
}

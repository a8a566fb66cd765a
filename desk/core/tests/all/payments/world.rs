//! Test fixture: a shop with one order, and a customer's bank whose answers may get lost.

use std::collections::BTreeMap;

use stockmesh_desk_core::payments::{
    Amounts, Authorised, Claims, Command, Disputes, Kind, Outcome, Payment, Plan, PlannedCommand, SETTLED_BY_DISPUTE,
    Step, Verb, claims, plan, waiver_refund,
};
use stockmesh_desk_core::story::Told;
use stockmesh_proto::common::v1::{
    ChargeKind, HoldReason, LinePrice, Money, Order, OrderCharge, OrderHold, OrderLine, PaymentTerms,
};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{
    EntryBody, OrderHeld, OrderHoldLifted, OrderLineCancelled, OrderPlaced, RefundCommitted, ReturnReceived,
    ShipmentDispatched, ShipmentLine,
};
use stockmesh_types::{Charge, ExceptionCode, SoldLine};

pub const DAY_MS: i64 = 24 * 3_600_000;
/// How long the bank's authorisations last.
pub const VALID_MS: i64 = 7 * DAY_MS;

/// Seeded random numbers.
pub struct Dice(u64);

impl Dice {
    pub fn below(&mut self, most: i64) -> i64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        i64::try_from(self.0 % u64::try_from(most.max(1)).unwrap()).unwrap()
    }

    pub fn one_in(&mut self, times: i64) -> bool {
        self.below(times) == 0
    }
}

/// One authorisation at the bank.
#[derive(Clone, Debug, Default)]
pub struct Reserved {
    pub authorised: i64,
    pub captured: i64,
    pub refunded: i64,
    pub released: bool,
    pub disputes: Disputes,
}

impl Reserved {
    /// Whether a dispute prevents a refund of this amount.
    fn is_charged_back(&self, minor: i64) -> bool {
        let Disputes { open_minor, lost_minor, .. } = self.disputes;
        open_minor > 0 || (lost_minor > 0 && self.refunded + lost_minor + minor > self.captured)
    }
}

/// A shop with one order, and the customer's bank.
pub struct World {
    pub dice: Dice,
    pub now_ms: i64,
    pub facts: Vec<Told>,
    pub lines: BTreeMap<u32, SoldLine>,
    pub prepaid: bool,
    pub payments: Vec<Payment>,
    pub commands: Vec<Command>,
    /// By payment.
    pub bank: BTreeMap<String, Reserved>,
    /// Answers of the bank, by idempotency key.
    pub answered: BTreeMap<String, Outcome>,
    /// Cards are refused from now on.
    pub refuses: bool,
    /// Smaller captures are rejected.
    pub min_capture: i64,
    pub several_captures: bool,
    /// People answer that a refund is for other goods than a lost dispute.
    pub has_other_goods: bool,
    pub problems: Vec<ExceptionCode>,
}

pub fn price(sales_minor: i64) -> Option<LinePrice> {
    Some(LinePrice { sales_minor, ..LinePrice::default() })
}

impl World {
    pub fn new(seed: u64, terms: PaymentTerms) -> Self {
        let mut dice = Dice(seed * 2 + 1);
        let several_captures = dice.one_in(2);
        let mut world = Self {
            dice,
            now_ms: 1_796_601_600_000,
            facts: Vec::new(),
            lines: BTreeMap::new(),
            prepaid: terms == PaymentTerms::Prepaid,
            payments: Vec::new(),
            commands: Vec::new(),
            bank: BTreeMap::new(),
            answered: BTreeMap::new(),
            refuses: false,
            min_capture: 0,
            several_captures,
            has_other_goods: false,
            problems: Vec::new(),
        };
        let mut order = Order {
            order_id: "o".to_owned(),
            currency_code: "GBP".to_owned(),
            payment_terms: terms.into(),
            ..Order::default()
        };
        for line in 1..=3 {
            let (quantity, minor) = (1 + world.dice.below(4), 100 + world.dice.below(9_000));
            let charge = Charge { sales_minor: minor, ..Charge::default() };
            world.lines.insert(line, SoldLine { charge, ordered: quantity, ..SoldLine::default() });
            order.lines.push(OrderLine { line, quantity, price: price(minor), ..OrderLine::default() });
        }
        order.charges = vec![OrderCharge { charge: 1, kind: ChargeKind::Delivery.into(), price: price(399) }];
        world.say(Fact::OrderPlaced(OrderPlaced { order: Some(order), adds: false }));
        world
    }

    pub fn say(&mut self, fact: Fact) {
        let (time_ms, seq) = (self.now_ms, self.facts.len() as u64 + 1);
        let body = EntryBody { time_ms, fact: Some(fact), ..EntryBody::default() };
        self.facts.push(Told { participant: "coordinator/1".to_owned(), epoch: 1, seq, body });
    }

    pub fn claims(&self) -> Claims {
        claims(&self.facts).unwrap()
    }

    pub fn pay(&mut self, payment_id: &str, kind: Kind, minor: i64) {
        let paid = if kind == Kind::Card { 0 } else { minor };
        let amounts =
            Amounts { asked_minor: minor, authorised_minor: paid, captured_minor: paid, ..Amounts::default() };
        let card = if kind == Kind::Card { "card" } else { "" };
        self.add(Payment {
            payment_id: payment_id.to_owned(),
            kind,
            amounts,
            method: card.to_owned(),
            customer: card.to_owned(),
            ..Payment::default()
        });
    }

    pub fn add(&mut self, payment: Payment) {
        let payment = Payment { currency_code: "GBP".to_owned(), created_ms: self.now_ms, ..payment };
        if payment.kind == Kind::Card {
            self.command(&payment.payment_id, Verb::Authorise, payment.amounts.asked_minor, false, "", Step::Waiting);
        }
        self.payments.push(payment);
    }

    pub fn command(&mut self, payment_id: &str, verb: Verb, amount_minor: i64, last: bool, cause: &str, step: Step) {
        let number = self.commands.len() as u64 + 1;
        self.commands.push(Command {
            number,
            order_id: "o".to_owned(),
            payment_id: payment_id.to_owned(),
            verb,
            amount_minor,
            last,
            cause: cause.to_owned(),
            step,
            key: format!("key-{number}"),
            reference: String::new(),
            attempts: 0,
            next_ms: self.now_ms,
            trouble: String::new(),
            created_ms: self.now_ms,
        });
    }

    /// Plans for the order as the desk does. Returns whether there are new commands.
    pub fn look(&mut self) -> bool {
        let Plan { mut wanted, problems, questions, look_ms: _ } =
            plan(Some(&self.claims()), &self.payments, &self.commands, self.now_ms);
        self.problems = problems.into_iter().map(|problem| problem.code).collect();
        if let Some(question) = questions.into_iter().next().filter(|_| wanted.is_empty()) {
            wanted.push(if self.has_other_goods { question.other } else { question.same });
        }
        for one in &wanted {
            match one {
                PlannedCommand::Capture { payment_id, minor, last } => {
                    self.command(payment_id, Verb::Capture, *minor, *last, "", Step::Waiting);
                }
                PlannedCommand::Void { payment_id } => {
                    self.command(payment_id, Verb::Void, 0, false, "", Step::Waiting)
                }
                PlannedCommand::Refund { payment_id, minor, cause, by_hand } => {
                    let step = if *by_hand { Step::ByHand } else { Step::Waiting };
                    self.command(payment_id, Verb::Refund, *minor, false, cause, step);
                }
                PlannedCommand::SetOff { payment_id, minor, cause } => {
                    self.command(payment_id, Verb::Refund, *minor, false, cause, Step::Done);
                    let mut payments = self.payments.iter_mut();
                    payments.find(|payment| payment.payment_id == *payment_id).unwrap().set_off(*minor);
                }
                PlannedCommand::SettleByDispute { payment_id, minor, cause } => {
                    self.command(payment_id, Verb::Refund, *minor, false, cause, Step::Done);
                    self.commands.last_mut().unwrap().key = SETTLED_BY_DISPUTE.to_owned();
                    let mut payments = self.payments.iter_mut();
                    payments.find(|payment| payment.payment_id == *payment_id).unwrap().settle_by_dispute(*minor);
                }
                PlannedCommand::Withdraw { number } => {
                    let command = self.commands.iter_mut().find(|command| command.number == *number).unwrap();
                    let mut payments = self.payments.iter_mut();
                    payments.find(|payment| payment.payment_id == command.payment_id).unwrap().withdraw(command);
                }
                PlannedCommand::Allow { payment_id, minor } => {
                    self.command(payment_id, Verb::Allow, *minor, false, "", Step::Waiting);
                }
                PlannedCommand::Forward { .. }
                | PlannedCommand::LetGo { .. }
                | PlannedCommand::SettleAtProvider { .. } => {
                    panic!("{one:?}, though nobody else moves this order's money")
                }
                PlannedCommand::Renew { payment_id, minor } => {
                    let old = self.payments.iter().find(|payment| payment.payment_id == *payment_id).unwrap();
                    let renewal = Payment {
                        payment_id: format!("{payment_id}+{}", self.payments.len()),
                        amounts: Amounts { asked_minor: *minor, ..Amounts::default() },
                        renews: payment_id.clone(),
                        method: old.method.clone(),
                        customer: old.customer.clone(),
                        ..Payment::default()
                    };
                    self.add(renewal);
                }
                PlannedCommand::Hold { note, minor } => {
                    self.command("", Verb::Hold, *minor, false, note, Step::Waiting)
                }
                PlannedCommand::Lift { risen_minor } => {
                    self.command("", Verb::Lift, *risen_minor, false, "", Step::Waiting)
                }
            }
        }
        !wanted.is_empty()
    }

    /// The bank executes a command once, however often it is sent.
    pub fn bank(&mut self, command: &Command) -> Outcome {
        if let Some(known) = self.answered.get(&command.key) {
            return known.clone();
        }
        let asked = self.payments.iter().find(|payment| payment.payment_id == command.payment_id).unwrap();
        let expires_ms = self.now_ms + VALID_MS;
        let reserved = self.bank.entry(command.payment_id.clone()).or_default();
        let outcome = match command.verb {
            Verb::Authorise if self.refuses => Outcome::Refused { why: "declined".to_owned() },
            Verb::Authorise => {
                reserved.authorised = command.amount_minor;
                Outcome::Authorised(Authorised {
                    minor: command.amount_minor,
                    captured_minor: 0,
                    expires_ms,
                    several_captures: self.several_captures,
                    method: asked.method.clone(),
                    customer: asked.customer.clone(),
                })
            }
            Verb::Capture if asked.expires_ms <= self.now_ms => Outcome::Refused { why: "it ended".to_owned() },
            Verb::Capture if command.amount_minor < self.min_capture => {
                Outcome::CaptureRejected { why: "too small".to_owned() }
            }
            Verb::Capture => {
                reserved.captured += command.amount_minor;
                assert!(!reserved.released && reserved.captured <= reserved.authorised, "{reserved:?} {command:?}");
                reserved.released = command.last || !self.several_captures;
                Outcome::Captured { total_minor: reserved.captured, released: reserved.released }
            }
            Verb::Void => {
                reserved.released = true;
                Outcome::Voided
            }
            Verb::Refund if reserved.is_charged_back(command.amount_minor) => {
                Outcome::Disputed { why: "charged back".to_owned(), disputes: reserved.disputes }
            }
            Verb::Refund => {
                reserved.refunded += command.amount_minor;
                assert!(reserved.refunded <= reserved.captured, "{reserved:?} {command:?}");
                Outcome::Refunded { reference: command.key.clone(), minor: command.amount_minor }
            }
            Verb::Hold | Verb::Lift | Verb::Allow | Verb::Forward => panic!("{command:?} is for no provider"),
        };
        self.answered.insert(command.key.clone(), outcome.clone());
        outcome
    }

    /// The coordinator holds an order and reports the hold as a fact.
    pub fn coordinator(&mut self, verb: Verb) -> Outcome {
        let (order_id, reason) = ("o".to_owned(), HoldReason::Payment.into());
        self.say(if verb == Verb::Hold {
            let hold = OrderHold { reason, placed_by: "desk/main".to_owned(), ..OrderHold::default() };
            Fact::OrderHeld(OrderHeld { order_id, hold: Some(hold) })
        } else {
            Fact::OrderHoldLifted(OrderHoldLifted { order_id, reason, judged: false })
        });
        Outcome::Done { note: String::new() }
    }

    /// The coordinator refunds a waived amount for shipped goods, line by line.
    pub fn lower_price(&mut self, command: &Command) -> Outcome {
        let mut left_minor = command.amount_minor;
        for line in 1..=3 {
            let sold = self.lines.get_mut(&line).unwrap();
            let quantity = sold.shipped - sold.returned;
            let most = sold.allowable(quantity);
            let minor = most.owed_minor().min(left_minor);
            if minor > 0 {
                sold.allowed = sold.allowed.plus(&most.portion(minor));
                left_minor -= minor;
                let (refund_id, refunded_total) = (waiver_refund(&command.key, line), sold.shipped);
                let refund =
                    RefundCommitted { refund_id, line, quantity, refunded_total, ..RefundCommitted::default() };
                self.grant(refund, minor);
            }
        }
        if left_minor > 0 {
            Outcome::Refused { why: "too much".to_owned() }
        } else {
            Outcome::Done { note: String::new() }
        }
    }

    /// Sends one waiting command. Its answer may get lost.
    pub fn send(&mut self) {
        let waiting: Vec<usize> = (0..self.commands.len())
            .filter(|at| {
                let command = &self.commands[*at];
                // Captures of a payment follow each other.
                let is_next = self.commands[..*at].iter().all(|earlier| {
                    earlier.step != Step::Waiting
                        || earlier.payment_id != command.payment_id
                        || (earlier.verb, command.verb) != (Verb::Capture, Verb::Capture)
                });
                command.step == Step::Waiting && is_next
            })
            .collect();
        if waiting.is_empty() {
            return;
        }
        let at = waiting[usize::try_from(self.dice.below(waiting.len() as i64)).unwrap()];
        let mut command = self.commands[at].clone();
        let outcome = match command.verb {
            Verb::Hold | Verb::Lift => self.coordinator(command.verb),
            Verb::Allow => self.lower_price(&command),
            _ => self.bank(&command),
        };
        if self.dice.one_in(4) && !command.payment_id.is_empty() && command.verb != Verb::Allow {
            return;
        }
        if let Some(payment) = self.payments.iter_mut().find(|payment| payment.payment_id == command.payment_id) {
            payment.hear(&command, &outcome);
        }
        command.hear(&outcome, self.now_ms);
        self.commands[at] = command;
        self.check();
    }

    pub fn check(&self) {
        for Payment { payment_id, amounts, .. } in &self.payments {
            let Amounts { asked_minor, authorised_minor, captured_minor, voided_minor, refunded_minor, .. } = *amounts;
            assert!(
                authorised_minor <= asked_minor && captured_minor + voided_minor <= authorised_minor,
                "{amounts:?}"
            );
            assert!((0..=captured_minor).contains(&refunded_minor) && voided_minor >= 0, "{payment_id}: {amounts:?}");
        }
    }

    /// Runs until no command is planned or pending.
    pub fn settle(&mut self) {
        for _ in 0..500 {
            let news = self.look();
            self.send();
            if !news && self.commands.iter().all(|command| command.step != Step::Waiting) && !self.look() {
                return;
            }
        }
        panic!("it does not settle: {:#?}", self.commands);
    }

    /// The desk hears of every payment's disputes.
    pub fn hear_disputes(&mut self) {
        for payment in &mut self.payments {
            if let Some(reserved) = self.bank.get(&payment.payment_id) {
                payment.hear_disputes(reserved.disputes);
            }
        }
    }

    pub fn ship(&mut self, line: u32, units: i64) {
        let sold = self.lines.get_mut(&line).unwrap();
        let quantity = units.min(sold.ordered - sold.shipped - sold.cancelled);
        if quantity == 0 {
            return;
        }
        sold.shipped += quantity;
        let lines = vec![ShipmentLine { line, quantity, ..ShipmentLine::default() }];
        self.say(Fact::ShipmentDispatched(ShipmentDispatched {
            shipment_id: format!("s-{}", self.facts.len()),
            order_id: "o".to_owned(),
            lines,
            ..ShipmentDispatched::default()
        }));
    }

    pub fn cancel(&mut self, line: u32, units: i64) {
        let sold = self.lines.get_mut(&line).unwrap();
        sold.cancelled += units.min(sold.ordered - sold.shipped - sold.cancelled);
        let cancelled_total = sold.cancelled;
        self.say(Fact::OrderLineCancelled(OrderLineCancelled {
            order_id: "o".to_owned(),
            line,
            cancelled_total,
            ..OrderLineCancelled::default()
        }));
    }

    pub fn grant(&mut self, refund: RefundCommitted, minor: i64) {
        let amount = Some(Money { currency_code: "GBP".to_owned(), minor });
        let own = format!("r-{}", self.facts.len());
        let refund_id = if refund.refund_id.is_empty() { own } else { refund.refund_id.clone() };
        self.say(Fact::RefundCommitted(RefundCommitted { refund_id, order_id: "o".to_owned(), amount, ..refund }));
    }

    /// Goods come back, and are refunded.
    pub fn take_back(&mut self, line: u32) {
        let sold = self.lines.get_mut(&line).unwrap();
        if sold.returned == sold.shipped {
            return;
        }
        let due = sold.refund_of(1);
        let minor = due.owed_minor();
        sold.given = sold.given.plus(&due);
        (sold.returned, sold.refunded) = (sold.returned + 1, sold.refunded + 1);
        self.say(Fact::ReturnReceived(ReturnReceived {
            order_id: "o".to_owned(),
            line,
            quantity: 1,
            ..ReturnReceived::default()
        }));
        self.grant(RefundCommitted { line, quantity: 1, with_return: true, ..RefundCommitted::default() }, minor);
    }

    /// Grants an allowance for a scratch.
    pub fn allow(&mut self, line: u32) {
        let sold = self.lines.get_mut(&line).unwrap();
        let most = sold.allowable(1);
        let minor = most.owed_minor().min(50);
        if sold.shipped == 0 || minor <= 0 {
            return;
        }
        sold.allowed = sold.allowed.plus(&most.portion(minor));
        let refunded_total = sold.shipped;
        self.grant(RefundCommitted { line, quantity: 1, refunded_total, ..RefundCommitted::default() }, minor);
    }

    /// Refunds the cancelled goods of a prepaid order, as the coordinator does.
    pub fn refund_cancelled(&mut self) {
        let account = self.claims().account;
        let granted: i64 = self.claims().grants.iter().filter(|one| one.cancelled).map(|one| one.amount_minor).sum();
        let left_minor = account.cancelled_minor - granted;
        if self.prepaid && left_minor > 0 {
            self.grant(RefundCommitted { cancelled: true, ..RefundCommitted::default() }, left_minor);
        }
    }

    pub fn step(&mut self) {
        let line = u32::try_from(1 + self.dice.below(3)).unwrap();
        let units = 1 + self.dice.below(2);
        match self.dice.below(10) {
            0 | 1 => self.ship(line, units),
            2 => self.cancel(line, units),
            3 => self.take_back(line),
            4 => self.allow(line),
            5 => self.refund_cancelled(),
            6 => self.now_ms += self.dice.below(3) * DAY_MS,
            7 | 8 => _ = self.look(),
            _ => self.send(),
        }
    }

    /// Everything leaves or is cancelled, and every refund is granted.
    pub fn end(&mut self) {
        for line in 1..=3 {
            if self.dice.one_in(2) { self.ship(line, 9) } else { self.cancel(line, 9) }
        }
        self.refund_cancelled();
    }
}

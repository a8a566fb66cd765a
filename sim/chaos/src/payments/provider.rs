//! The payment provider. It captures and refunds once, however often a desk asks. It reports each payment's status, so a desk that resumes from a
//! copy of its file can find the missing changes.
//!
//! Must not know: the reason for a desk's request.

use std::collections::BTreeMap;

use rand::RngExt;
use rand::rngs::StdRng;
use stockmesh_desk_core::payments::{Authorised, Command, Disputes, Outcome, Payment, Verb};

/// Validity of a card authorisation, milliseconds.
const VALID_MS: i64 = 3 * 24 * 3_600_000;
/// A card that takes a single capture: the rest is released.
pub(super) const ONCE: &str = "once";

/// A payment at the provider.
#[derive(Default)]
struct Intent {
    authorised_minor: i64,
    captured_minor: i64,
    /// Nothing more is captured.
    is_over: bool,
    expires_ms: i64,
    refunds: Vec<Returned>,
    disputes: Disputes,
}

/// Money that went back.
struct Returned {
    reference: String,
    key: String,
    cause: String,
    minor: i64,
    /// The refund bounced back to the provider.
    has_failed: bool,
}

impl Returned {
    fn outcome(&self) -> Outcome {
        if self.has_failed {
            return Outcome::Refused { why: "the refund failed".to_owned() };
        }
        Outcome::Refunded { reference: self.reference.clone(), minor: self.minor }
    }
}

impl Intent {
    fn refunded_minor(&self) -> i64 {
        self.refunds.iter().filter(|refund| !refund.has_failed).map(|refund| refund.minor).sum()
    }

    /// Amount that can be refunded now.
    fn left_minor(&self) -> i64 {
        if self.disputes.open_minor > 0 {
            return 0;
        }
        self.captured_minor - self.refunded_minor() - self.disputes.lost_minor
    }

    /// The dispute's next step: an inquiry, an open dispute, a loss of all or a part. At any step it may be won.
    fn advance_dispute(&mut self, random: &mut StdRng) {
        let (Disputes { inquiry_minor, open_minor, lost_minor }, none) = (self.disputes, Disputes::default());
        let whole = random.random_range(0..2) == 0;
        let mut part = |minor: i64| if whole { minor } else { random.random_range(0..=minor) };
        let next = match (inquiry_minor, open_minor, lost_minor) {
            (0, 0, 0) => {
                let minor = part(self.captured_minor);
                [Disputes { inquiry_minor: minor, ..none }, Disputes { open_minor: minor, ..none }]
            }
            (_, 0, 0) => [Disputes { open_minor: inquiry_minor, ..none }, none],
            (_, _, 0) => [Disputes { lost_minor: part(open_minor), ..none }, none],
            _ => [self.disputes, none],
        };
        self.disputes = next[usize::from(random.random_range(0..3) == 0)];
    }

    fn capture(&mut self, command: &Command, payment: &Payment, now_ms: i64) -> Outcome {
        let total_minor = payment.amounts.captured_minor + command.amount_minor;
        self.is_over |= self.expires_ms <= now_ms;
        if self.is_over && self.captured_minor == 0 {
            return Outcome::Refused { why: "the authorisation ended".to_owned() };
        }
        if self.is_over || self.captured_minor >= total_minor {
            let total_minor = if self.is_over { self.captured_minor } else { total_minor };
            return Outcome::Captured { total_minor, released: self.is_over };
        }
        self.captured_minor = total_minor.min(self.authorised_minor);
        self.is_over = command.last || !payment.several_captures;
        Outcome::Captured { total_minor: self.captured_minor, released: self.is_over }
    }

    /// An earlier attempt whose answer was lost, or whose command was lost with the desk's disk. It may have covered only part of the amount.
    fn lost(&self, cause: &str, known: &[&str]) -> Option<&Returned> {
        self.refunds.iter().find(|refund| {
            let is_known = known.iter().any(|known| [refund.reference.as_str(), refund.key.as_str()].contains(known));
            refund.cause == cause && !refund.has_failed && !is_known
        })
    }

    fn refund(&mut self, command: &Command, known: &[&str], number: u64) -> Outcome {
        let Command { key, cause, reference, amount_minor, .. } = command;
        if let Some(refund) = self.refunds.iter().find(|refund| !reference.is_empty() && refund.reference == *reference)
        {
            return refund.outcome();
        }
        let same = self.refunds.iter().find(|refund| refund.key == *key);
        if let Some(refund) = same.or_else(|| self.lost(cause, known)) {
            return refund.outcome();
        }
        if *amount_minor == 0 {
            return Outcome::Refunded { reference: String::new(), minor: 0 };
        }
        if *amount_minor > self.left_minor() {
            let (why, disputes) = ("it is more than is left of the payment".to_owned(), self.disputes);
            let is_disputed = disputes.open_minor + disputes.lost_minor > 0;
            return if is_disputed { Outcome::Disputed { why, disputes } } else { Outcome::Refused { why } };
        }
        let refund = Returned {
            reference: format!("re_{number}"),
            key: key.clone(),
            cause: cause.clone(),
            minor: *amount_minor,
            has_failed: false,
        };
        let outcome = refund.outcome();
        self.refunds.push(refund);
        outcome
    }
}

/// Event of the provider: something changed without a command.
#[derive(Clone)]
pub(super) struct Event {
    pub(super) payment_id: String,
    /// Reference of a refund that failed after confirmation; empty: the customer's bank opened or decided a dispute.
    pub(super) failed_refund: String,
}

/// See the module.
#[derive(Default)]
pub(super) struct Provider {
    intents: BTreeMap<String, Intent>,
    /// Events that the desk has not heard.
    pub(super) events: Vec<Event>,
    /// All events so far.
    sent: Vec<Event>,
    refunds: u64,
}

impl Provider {
    /// Executes a command. `known` is the references and keys of the order's other refunds.
    pub(super) fn carry_out(&mut self, command: &Command, payment: &Payment, known: &[&str], now_ms: i64) -> Outcome {
        let fresh = || Intent {
            authorised_minor: payment.amounts.asked_minor,
            expires_ms: now_ms + VALID_MS,
            ..Intent::default()
        };
        let intent = self.intents.entry(payment.payment_id.clone()).or_insert_with(fresh);
        match command.verb {
            Verb::Authorise => Outcome::Authorised(Authorised {
                minor: if intent.is_over { intent.captured_minor } else { intent.authorised_minor },
                captured_minor: intent.captured_minor,
                expires_ms: intent.expires_ms,
                several_captures: payment.method != ONCE,
                method: payment.method.clone(),
                customer: payment.customer.clone(),
            }),
            Verb::Capture => intent.capture(command, payment, now_ms),
            Verb::Void => {
                intent.is_over = true;
                if intent.captured_minor > payment.amounts.captured_minor {
                    return Outcome::Captured { total_minor: intent.captured_minor, released: true };
                }
                Outcome::Voided
            }
            Verb::Refund => {
                self.refunds += 1;
                intent.refund(command, known, self.refunds)
            }
            Verb::Hold | Verb::Lift | Verb::Allow | Verb::Forward => {
                Outcome::Refused { why: "it is for no provider".to_owned() }
            }
        }
    }

    /// Captured and paid back, minor units.
    pub(super) fn amounts(&self, payment_id: &str) -> (i64, i64) {
        self.intents.get(payment_id).map_or((0, 0), |intent| (intent.captured_minor, intent.refunded_minor()))
    }

    /// A payment's disputes as they are now.
    pub(super) fn disputes(&self, payment_id: &str) -> Disputes {
        self.intents.get(payment_id).map(|intent| intent.disputes).unwrap_or_default()
    }

    /// Whether retrying a failed refund would succeed: its amount is still available, or a retry that the desk lost has paid it.
    pub(super) fn takes_again(&self, command: &Command, known: &[&str]) -> bool {
        let takes = |intent: &Intent| {
            command.amount_minor <= intent.left_minor() || intent.lost(&command.cause, known).is_some()
        };
        self.intents.get(&command.payment_id).is_some_and(takes)
    }

    /// Amount refunded for a cause from the given payments, minor units.
    pub(super) fn paid_back_minor<'a>(&self, payments: impl Iterator<Item = &'a Payment>, cause: &str) -> i64 {
        let refunds = payments.filter_map(|one| self.intents.get(&one.payment_id)).flat_map(|one| &one.refunds);
        refunds.filter(|refund| refund.cause == cause && !refund.has_failed).map(|refund| refund.minor).sum()
    }

    /// A customer disputes a payment, a dispute is decided, or a refund fails. `is_stored` says whether the desk and its copy have the refund with
    /// this reference: a dispute takes days, by which time a restored desk has found the refunds that it lost.
    pub(super) fn change(&mut self, random: &mut StdRng, is_stored: impl Fn(&str) -> bool) {
        let captured: Vec<_> = self.intents.iter_mut().filter(|(_, intent)| intent.captured_minor > 0).collect();
        if captured.is_empty() {
            return;
        }
        let at = random.random_range(0..captured.len());
        let Some((payment_id, intent)) = captured.into_iter().nth(at) else { return };
        let mut failed_refund = String::new();
        let last = intent.refunds.last_mut().filter(|refund| !refund.has_failed);
        if let Some(refund) = last.filter(|_| random.random_range(0..2) == 0) {
            refund.has_failed = true;
            failed_refund.clone_from(&refund.reference);
        } else if intent.refunds.iter().all(|refund| refund.has_failed || is_stored(&refund.reference)) {
            intent.advance_dispute(random);
        }
        let event = Event { payment_id: payment_id.clone(), failed_refund };
        self.events.push(event.clone());
        self.sent.push(event);
    }

    /// Resends all events, because the desk may have lost them.
    pub(super) fn repeat_events(&mut self) {
        self.events.clone_from(&self.sent);
    }
}

//! A payment as the planner sees it: its amounts once its open commands are done, and the state of its authorisation.

use stockmesh_types::DAY_MS;

use super::ledger::{Command, Kind, Payment, Step, Verb};

/// An authorisation that goods still need is renewed this long before its end, milliseconds.
pub const RENEW_AHEAD_MS: i64 = DAY_MS;

/// When an authorisation becomes due for renewal, milliseconds. Never before half its lifetime, or a short authorisation would be renewed endlessly.
pub(super) fn fades_ms(payment: &Payment) -> i64 {
    let half_ms = (payment.expires_ms - payment.created_ms).max(0) / 2;
    payment.expires_ms - RENEW_AHEAD_MS.min(half_ms)
}

/// A payment with its open commands.
pub(super) struct Place<'a> {
    pub payment: &'a Payment,
    /// Captured, or being captured.
    pub taken_minor: i64,
    /// May still be captured.
    pub free_minor: i64,
    /// Will be released by a capture that is under way.
    pub rest_minor: i64,
    /// Refunds that are under way, or that were refused and may be repeated.
    pub refunding_minor: i64,
    /// A capture is under way: the rest is released after it.
    pub is_capturing: bool,
    /// The provider has not answered the authorisation request.
    pub is_asked: bool,
    /// The payment will soon hold more: a capture or its first authorisation request is in flight.
    pub is_filling: bool,
    /// The authorisation ends soon, or has ended.
    pub is_fading: bool,
    /// Amount requested again by payments that renew this payment.
    pub renewed_minor: i64,
}

impl<'a> Place<'a> {
    pub fn of(payment: &'a Payment, payments: &[Payment], commands: &[Command], now_ms: i64) -> Self {
        let of_payment = |command: &&Command| command.payment_id == payment.payment_id;
        let open = || commands.iter().filter(of_payment).filter(|command| command.step == Step::Waiting);
        let sum = |verb: Verb| open().filter(|command| command.verb == verb).map(|one| one.amount_minor).sum::<i64>();
        let has = |verb: Verb| open().any(|command| command.verb == verb);
        let amounts = &payment.amounts;
        // Captures of an authorisation that has ended will be refused.
        let capturing_minor = sum(Verb::Capture).min(amounts.open_minor());
        let releases_rest = open().any(|command| command.verb == Verb::Capture && command.last);
        let left_minor = amounts.open_minor() - capturing_minor;
        let refused =
            commands.iter().filter(of_payment).filter(|one| (one.verb, one.step) == (Verb::Refund, Step::Refused));
        let renewals = payments.iter().filter(|other| other.renews == payment.payment_id);
        Self {
            payment,
            taken_minor: amounts.captured_minor + capturing_minor,
            free_minor: if releases_rest || has(Verb::Void) { 0 } else { left_minor },
            rest_minor: if releases_rest { left_minor } else { 0 },
            refunding_minor: payment.refunding_minor(commands) + refused.map(|one| one.amount_minor).sum::<i64>(),
            is_capturing: has(Verb::Capture),
            is_asked: has(Verb::Authorise),
            // A customer may take a day to confirm a payment.
            is_filling: has(Verb::Capture) || open().any(|one| one.verb == Verb::Authorise && one.trouble.is_empty()),
            is_fading: payment.expires_ms > 0 && fades_ms(payment) <= now_ms,
            renewed_minor: renewals.map(|renewal| renewal.amounts.asked_minor).sum(),
        }
    }

    pub fn is_card(&self) -> bool {
        self.payment.kind == Kind::Card
    }

    pub fn has_ended(&self, now_ms: i64) -> bool {
        self.payment.expires_ms > 0 && self.payment.expires_ms <= now_ms
    }

    /// Whether the desk can re-authorise the payment on its own.
    pub fn is_renewable(&self) -> bool {
        self.is_card() && self.payment.is_reusable() && !self.payment.unwanted
    }

    /// Whether the provider rejected the latest capture.
    pub fn is_rejected(&self) -> bool {
        self.payment.amounts.rejected_minor > 0
    }

    /// Whether an amount is lost that only a new payment from the customer can replace.
    pub fn is_lost(&self) -> bool {
        let fading_minor = if self.is_fading { self.free_minor } else { 0 };
        let gone_minor = self.payment.amounts.voided_minor + self.rest_minor + fading_minor;
        let goes_on = self.renewed_minor > 0 || (self.is_renewable() && !self.is_rejected());
        self.payment.amounts.failed_minor > 0 || (!goes_on && gone_minor > 0)
    }
}

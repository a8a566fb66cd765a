//! The state of a payment and of its commands to the payment provider. Only the provider's answers change the amounts. The amounts stay consistent
//! whatever the provider answers.

use stockmesh_types::Backoff;

use super::disputes::Disputes;
use super::provider_refunds::ProviderRefund;

/// Kind of a payment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// Card, by the payment provider.
    #[default]
    Card,
    /// Gift card.
    GiftCard,
    /// Invoiced by finance.
    Account,
    /// Cash at a site.
    Cash,
    /// Card terminal of a site.
    Terminal,
    /// Bank transfer.
    Transfer,
    /// An amount that nobody pays, waived with a second person's approval. It is set off against the refund that lowers the price by the same amount.
    Waived,
}

impl Kind {
    /// Whether a site's till takes this kind of payment.
    #[must_use]
    pub fn is_at_site(self) -> bool {
        matches!(self, Self::Cash | Self::Terminal)
    }
}

/// Action of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verb {
    /// Reserves an amount on a card.
    Authorise,
    /// Takes an authorised amount.
    Capture,
    /// Releases the authorised amount that was not captured.
    Void,
    /// Pays a captured amount back.
    Refund,
    /// Puts the order on hold at the coordinator.
    Hold,
    /// Lifts that hold.
    Lift,
    /// Asks the coordinator to lower the price of shipped goods by a waived amount.
    Allow,
    /// Hands a refund to an order whose goods paid for this one. The command names that order in place of a payment.
    Forward,
}

impl Verb {
    /// Whether the verb pays money back to the customer.
    #[must_use]
    pub fn pays_back(self) -> bool {
        matches!(self, Self::Refund | Self::Forward)
    }
}

/// Progress of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Step {
    /// Without a final answer.
    Waiting,
    /// A person pays, and confirms it.
    ByHand,
    /// Done.
    Done,
    /// Refused for good.
    Refused,
}

macro_rules! words {
    ($name:ident { $($value:ident $word:literal,)* }) => {
        impl $name {
            /// Every value.
            pub const ALL: &'static [Self] = &[$(Self::$value,)*];

            /// The name used in tables and APIs.
            #[must_use]
            pub fn word(self) -> &'static str {
                match self { $(Self::$value => $word,)* }
            }

            /// Parses a name.
            #[must_use]
            pub fn from_word(word: &str) -> Option<Self> {
                Self::ALL.iter().copied().find(|value| value.word() == word)
            }
        }
    };
}

words!(Kind {
    Card "card",
    GiftCard "gift-card",
    Account "account",
    Cash "cash",
    Terminal "terminal",
    Transfer "transfer",
    Waived "waived",
});
words!(Verb {
    Authorise "authorise",
    Capture "capture",
    Void "void",
    Refund "refund",
    Hold "hold",
    Lift "lift",
    Allow "allow",
    Forward "forward",
});
words!(Step { Waiting "waiting", ByHand "by-hand", Done "done", Refused "refused", });

/// Amounts of a payment, minor units: captured + voided <= authorised <= asked, refunded <= captured.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Amounts {
    /// Asked for.
    pub asked_minor: i64,
    /// Authorised.
    pub authorised_minor: i64,
    /// Captured.
    pub captured_minor: i64,
    /// Authorised, and released without a capture.
    pub voided_minor: i64,
    /// Paid back.
    pub refunded_minor: i64,
    /// Refused.
    pub failed_minor: i64,
    /// Largest capture that the provider rejected while the authorisation stood; 0: none since the last capture.
    pub rejected_minor: i64,
    /// Withdrawn by the customer's bank, less `settled_minor`.
    pub disputed_minor: i64,
    /// Part of `refunded_minor` that the customer got through a lost dispute.
    pub settled_minor: i64,
    /// Disputes, as the provider states them.
    pub disputes: Disputes,
    /// The provider's fees, as far as it reports them.
    pub fee_minor: i64,
}

impl Amounts {
    /// Authorised, and neither captured nor released.
    #[must_use]
    pub fn open_minor(&self) -> i64 {
        self.authorised_minor - self.captured_minor - self.voided_minor
    }

    /// Captured, and neither paid back nor disputed; 0 while a dispute is open.
    #[must_use]
    pub fn refundable_minor(&self) -> i64 {
        if self.disputes.open_minor > 0 {
            return 0;
        }
        (self.captured_minor - self.refunded_minor - self.disputed_minor).max(0)
    }

    fn release(&mut self) {
        self.voided_minor = self.authorised_minor - self.captured_minor;
    }
}

/// A payment of an order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Payment {
    /// Id.
    pub payment_id: String,
    /// Order.
    pub order_id: String,
    /// Kind.
    pub kind: Kind,
    /// ISO 4217 code.
    pub currency_code: String,
    /// Amounts.
    pub amounts: Amounts,
    /// Provider of a card.
    pub provider: String,
    /// The provider's reference.
    pub reference: String,
    /// Card, as the provider names it; for a transfer, the bank statement that shows it.
    pub method: String,
    /// Customer, as the provider names them.
    pub customer: String,
    /// Reason of a refusal.
    pub trouble: String,
    /// When it was added, milliseconds since 1970-01-01T00:00:00Z.
    pub created_ms: i64,
    /// End of the authorisation, likewise; 0: none is known.
    pub expires_ms: i64,
    /// The provider takes several captures of one authorisation. Otherwise the first one releases the rest.
    pub several_captures: bool,
    /// The payment whose authorisation this payment renews; empty: none.
    pub renews: String,
    /// Someone asked to release the payment.
    pub unwanted: bool,
    /// Site whose till took it; empty: none.
    pub site: String,
    /// Reason of a waived amount.
    pub reason: String,
    /// Person who asked to waive it, as `kind/id`.
    pub asked_by: String,
    /// The second person, who approved the waiver; empty: not approved yet.
    pub approved_by: String,
    /// Their roles at the time.
    pub roles: String,
}

impl Payment {
    /// Whether the provider can charge the card again without the customer.
    #[must_use]
    pub fn is_reusable(&self) -> bool {
        !self.method.is_empty() && !self.customer.is_empty()
    }

    /// Whether the first capture must take all that is to come: it releases the rest, which the desk can't authorise again.
    pub(super) fn captures_ahead(&self) -> bool {
        self.kind == Kind::Card && !self.several_captures && !self.is_reusable()
    }

    /// Whether a waiver was requested and awaits a second person's decision.
    #[must_use]
    pub fn awaits_waiver(&self) -> bool {
        self.kind == Kind::Waived && self.approved_by.is_empty() && !self.unwanted
    }

    /// Sum of the payment's refunds that wait for the provider or for a person, minor units.
    pub(super) fn refunding_minor(&self, commands: &[Command]) -> i64 {
        let under_way = commands.iter().filter(|command| {
            let is_open = matches!(command.step, Step::Waiting | Step::ByHand);
            command.payment_id == self.payment_id && command.verb == Verb::Refund && is_open
        });
        under_way.map(|command| command.amount_minor).sum()
    }

    /// Applies the provider's answer to a command.
    pub fn hear(&mut self, command: &Command, outcome: &Outcome) {
        let amounts = &mut self.amounts;
        match outcome {
            Outcome::Begun { reference } => self.reference.clone_from(reference),
            Outcome::Authorised(authorised) => {
                let Authorised { minor, captured_minor, expires_ms, several_captures, method, customer } = authorised;
                amounts.authorised_minor = (*minor).clamp(0, amounts.asked_minor);
                amounts.failed_minor = amounts.asked_minor - amounts.authorised_minor;
                amounts.captured_minor = (*captured_minor).clamp(0, amounts.authorised_minor);
                (self.expires_ms, self.several_captures) = (*expires_ms, *several_captures);
                self.method.clone_from(method);
                self.customer.clone_from(customer);
                self.trouble.clear();
            }
            Outcome::Captured { total_minor, released } => {
                let most = amounts.authorised_minor - amounts.voided_minor;
                amounts.captured_minor = (*total_minor).min(most).max(amounts.captured_minor);
                if std::mem::take(&mut amounts.rejected_minor) > 0 {
                    self.trouble.clear();
                }
                if *released {
                    amounts.release();
                }
            }
            Outcome::CaptureRejected { why } => {
                amounts.rejected_minor = amounts.rejected_minor.max(command.amount_minor);
                self.trouble.clone_from(why);
            }
            Outcome::Voided => amounts.release(),
            Outcome::Refunded { minor, .. } => {
                let refunded_minor = amounts.refunded_minor + (*minor).max(0);
                amounts.refunded_minor = refunded_minor.min(amounts.captured_minor);
            }
            Outcome::Refused { why } => match command.verb {
                Verb::Authorise => {
                    amounts.failed_minor = amounts.asked_minor - amounts.authorised_minor;
                    self.trouble.clone_from(why);
                }
                // The authorisation is of no use any more.
                Verb::Capture | Verb::Void => {
                    amounts.release();
                    self.trouble.clone_from(why);
                }
                Verb::Refund | Verb::Hold | Verb::Lift | Verb::Allow | Verb::Forward => {}
            },
            Outcome::Disputed { disputes, .. } => amounts.disputes = *disputes,
            Outcome::Pending { .. } | Outcome::Overtaken { .. } | Outcome::Done { .. } => {}
        }
        amounts.count_disputes();
    }

    /// Sets a refund off against part of a waived amount.
    pub fn set_off(&mut self, minor: i64) {
        self.amounts.refunded_minor = (self.amounts.refunded_minor + minor).min(self.amounts.captured_minor);
    }

    /// Marks the payment as paid, after a second person waived it or a site's till took it.
    pub fn settle(&mut self) {
        let amounts = &mut self.amounts;
        (amounts.authorised_minor, amounts.captured_minor) = (amounts.asked_minor, amounts.asked_minor);
    }

    /// Takes back a payment that was recorded by mistake. What was refunded of it stays refunded, so the customer owes that too.
    pub fn take_back(&mut self, why: &str) {
        let amounts = &mut self.amounts;
        (amounts.authorised_minor, amounts.captured_minor, amounts.failed_minor) = (0, 0, amounts.asked_minor);
        why.clone_into(&mut self.trouble);
    }

    /// Reverses a refund that bounced after the provider had confirmed it.
    pub fn refund_failed(&mut self, command: &Command) {
        let amounts = &mut self.amounts;
        amounts.refunded_minor = (amounts.refunded_minor - command.amount_minor).max(0);
    }
}

/// A command to the provider, or to the coordinator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Command {
    /// Number, from 1.
    pub number: u64,
    /// Order.
    pub order_id: String,
    /// The payment; empty: the command concerns the whole order.
    pub payment_id: String,
    /// Action.
    pub verb: Verb,
    /// Amount, minor units.
    pub amount_minor: i64,
    /// No capture of the payment follows.
    pub last: bool,
    /// Cause.
    pub cause: String,
    /// Progress.
    pub step: Step,
    /// Idempotency key.
    pub key: String,
    /// The provider's reference of a refund.
    pub reference: String,
    /// How often it was sent.
    pub attempts: u32,
    /// Next attempt, milliseconds since 1970-01-01T00:00:00Z.
    pub next_ms: i64,
    /// Last failure.
    pub trouble: String,
    /// When it was stored, milliseconds since 1970-01-01T00:00:00Z.
    pub created_ms: i64,
}

/// Authorisation, as the provider describes it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Authorised {
    /// Amount, minor units.
    pub minor: i64,
    /// Part of it that was captured already.
    pub captured_minor: i64,
    /// End, milliseconds since 1970-01-01T00:00:00Z; 0: not known.
    pub expires_ms: i64,
    /// Several captures are possible.
    pub several_captures: bool,
    /// Card.
    pub method: String,
    /// Customer.
    pub customer: String,
}

/// Answer to a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The provider has created a record for the payment, but no money has moved yet. The command continues.
    Begun {
        /// The provider's reference.
        reference: String,
    },
    /// The amount is reserved.
    Authorised(Authorised),
    /// Captured.
    Captured {
        /// All captures of the payment, minor units.
        total_minor: i64,
        /// The rest is released.
        released: bool,
    },
    /// The provider does not capture this amount, for example because it is below its minimum. The authorisation stands.
    CaptureRejected {
        /// Reason, for people.
        why: String,
    },
    /// Released.
    Voided,
    /// Paid back.
    Refunded {
        /// The provider's reference.
        reference: String,
        /// Amount, minor units. Differs from the requested amount if the provider had already paid part of the same refund and the desk lost that
        /// record.
        minor: i64,
    },
    /// The provider or the customer needs more time.
    Pending {
        /// The provider's reference of a refund; may be empty.
        reference: String,
        /// Description, for people.
        why: String,
    },
    /// Refused for good.
    Refused {
        /// Reason, for people.
        why: String,
    },
    /// A refund was refused because the customer disputes the payment.
    Disputed {
        /// Reason, for people.
        why: String,
        /// The payment's disputes.
        disputes: Disputes,
    },
    /// A refund was not sent, because the provider lists refunds that its plan did not know. It is planned again.
    Overtaken {
        /// The payment's refunds that the desk did not ask for.
        refunds: Vec<ProviderRefund>,
    },
    /// The coordinator carried out the command.
    Done {
        /// Work that is left for people; empty: none.
        note: String,
    },
}

/// Delay after `attempts` attempts without a final answer, milliseconds. It doubles from two seconds up to an hour.
#[must_use]
pub fn retry_delay_ms(attempts: u32) -> i64 {
    Backoff::doubling(2_000, 3_600_000).delay_ms(attempts.saturating_sub(1))
}

impl Command {
    /// Applies an answer.
    pub fn hear(&mut self, outcome: &Outcome, now_ms: i64) {
        self.trouble.clear();
        match outcome {
            Outcome::Begun { .. } => self.next_ms = now_ms,
            Outcome::Authorised(_) | Outcome::Captured { .. } | Outcome::Voided => self.step = Step::Done,
            Outcome::Done { note } => {
                self.trouble.clone_from(note);
                self.step = Step::Done;
            }
            Outcome::Refunded { reference, minor } => {
                self.reference.clone_from(reference);
                self.amount_minor = *minor;
                self.step = Step::Done;
            }
            Outcome::Overtaken { .. } => {
                (self.step, self.amount_minor) = (Step::Done, 0);
                // If an earlier attempt still arrives, the next command takes it for a lost one.
                self.key.clear();
            }
            Outcome::Pending { reference, why } => {
                self.reference.clone_from(reference);
                self.trouble.clone_from(why);
                self.next_ms = now_ms + retry_delay_ms(self.attempts);
            }
            Outcome::Refused { why } | Outcome::CaptureRejected { why } | Outcome::Disputed { why, .. } => {
                self.trouble.clone_from(why);
                // A refund of 0 only looked for an earlier one, and leaves nothing for a person to do.
                let only_looked = (self.verb, self.amount_minor) == (Verb::Refund, 0);
                self.step = if only_looked { Step::Done } else { Step::Refused };
            }
        }
    }

    /// Schedules a retry of an unanswered command.
    pub fn was_not_answered(&mut self, why: &str, now_ms: i64) {
        why.clone_into(&mut self.trouble);
        self.next_ms = now_ms + retry_delay_ms(self.attempts);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delays_double_up_to_an_hour() {
        assert_eq!(
            [0, 1, 2, 3, 11, 12, 400].map(retry_delay_ms),
            [2_000, 2_000, 4_000, 8_000, 2_048_000, 3_600_000, 3_600_000]
        );
    }

    #[test]
    fn words_read_back() {
        assert!(Kind::ALL.iter().all(|kind| Kind::from_word(kind.word()) == Some(*kind)));
        assert!(Verb::ALL.iter().all(|verb| Verb::from_word(verb.word()) == Some(*verb)));
        assert!(Step::ALL.iter().all(|step| Step::from_word(step.word()) == Some(*step)));
        assert_eq!((Kind::from_word("cheque"), Step::from_word("")), (None, None));
    }
}

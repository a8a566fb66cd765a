//! Disputes: the customer asks their bank for a card payment back. The bank and the desk must not both pay the same money.
//!
//! | state | money | refunds and overpayments |
//! |---|---|---|
//! | inquiry | stays | are paid, which may end the inquiry |
//! | open | is withdrawn | wait, up to the amount that the card paid |
//! | lost | stays with the customer | are settled by that money |
//! | won | comes back | are paid |
//!
//! A settlement moves its amount from the payment's disputed total to its refunded total. So finance clears the refund against the dispute, and
//! expects the same payout as before.
//!
//! Money that went back at the provider settles refunds in the same way. Neither names goods. So if a refund has another amount, and the card could
//! pay it as well, a person says whether both are for the same goods.

use stockmesh_proto::convert::money_text;
use stockmesh_types::ExceptionCode;

use super::ledger::{Amounts, Command, Payment, Step, Verb};
use super::overpaid::OVERPAID;
use super::planned::{PlannedCommand, Problem};
use super::provider_refunds::unassigned_minor;

/// Key of the refund commands that a lost dispute settles. They are never sent.
pub const SETTLED_BY_DISPUTE: &str = "lost-dispute";

/// The disputes of one payment, as the provider states them now, minor units. Won disputes count nowhere.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Disputes {
    /// The bank asks about this amount, and has withdrawn nothing.
    pub inquiry_minor: i64,
    /// Withdrawn until the bank decides.
    pub open_minor: i64,
    /// Given to the customer.
    pub lost_minor: i64,
}

impl Amounts {
    /// Derives the disputed total. A bank may ask for more than was captured, for example after a change of the exchange rate.
    pub(super) fn count_disputes(&mut self) {
        let withdrawn_minor = (self.disputes.open_minor + self.disputes.lost_minor).min(self.captured_minor);
        self.disputed_minor = (withdrawn_minor - self.settled_minor).max(0);
    }
}

impl Payment {
    /// Applies the provider's statement of the payment's disputes.
    pub fn hear_disputes(&mut self, disputes: Disputes) {
        self.amounts.disputes = disputes;
        self.amounts.count_disputes();
    }

    /// Counts money of a lost dispute as a refund.
    pub fn settle_by_dispute(&mut self, minor: i64) {
        self.amounts.refunded_minor += minor;
        self.amounts.settled_minor += minor;
        self.amounts.count_disputes();
    }

    /// Withdraws one of the payment's refunds, so that its amount is planned again.
    pub fn withdraw(&mut self, command: &mut Command) {
        if command.is_settled_by_dispute() {
            self.settle_by_dispute(-command.amount_minor);
        }
        (command.step, command.amount_minor) = (Step::Done, 0);
        // A late event about the failed refund must not revive the command.
        command.reference.clear();
    }

    /// Whether the customer's bank has yet to decide about money that it withdrew.
    #[must_use]
    pub fn has_open_dispute(&self) -> bool {
        self.amounts.disputes.open_minor > 0
    }
}

impl Command {
    /// Whether the command is a refund that the customer got through a lost dispute.
    #[must_use]
    pub fn is_settled_by_dispute(&self) -> bool {
        self.key == SETTLED_BY_DISPUTE
    }
}

/// A refund that may be for other goods than money which the customer has already.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Question {
    /// The refund.
    pub cause: String,
    /// The command if the goods are the same.
    pub same: PlannedCommand,
    /// The command if they are others.
    pub other: PlannedCommand,
}

/// The state of a [`Question`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Answer {
    /// None yet.
    Open,
    /// The money was for the refund's goods.
    Same,
    /// It was for other goods.
    Other,
}

impl Answer {
    const ALL: [(Self, &str); 3] = [(Self::Open, "which "), (Self::Same, "same "), (Self::Other, "other ")];

    /// The subject of an open question's exception, or the subject by which a person answers it.
    #[must_use]
    pub fn about(self, cause: &str) -> String {
        Self::ALL.iter().filter(|(answer, _)| *answer == self).map(|(_, word)| *word).chain([cause]).collect()
    }

    /// Reads such a subject: the answer, and the refund.
    #[must_use]
    pub fn read(about: &str) -> Option<(Self, &str)> {
        Self::ALL.into_iter().find_map(|(answer, word)| Some((answer, about.strip_prefix(word)?)))
    }
}

/// The part of an amount owed that disputes and refunds at the provider take.
#[derive(Default)]
pub(super) struct Taken {
    pub settled: Vec<PlannedCommand>,
    /// Exceptions about the parts that wait.
    pub problems: Vec<Problem>,
    pub questions: Vec<Question>,
}

/// The part of the amount owed to the customer that a payment's disputes and refunds at the provider can still take, minor units.
struct Share<'a> {
    payment: &'a Payment,
    /// Can be settled.
    lost_minor: i64,
    /// Can wait. The provider refunds nothing of a payment with an open dispute, even if only a part is disputed.
    frozen_minor: i64,
    /// Went back at the provider, and can be settled.
    unassigned_minor: i64,
    /// Can be refunded beside all these.
    free_minor: i64,
}

impl<'a> Share<'a> {
    fn of(payment: &'a Payment, commands: &[Command]) -> Self {
        let Amounts { captured_minor, refunded_minor, settled_minor, disputes, .. } = payment.amounts;
        let left_minor = (captured_minor - refunded_minor - payment.refunding_minor(commands)).max(0);
        let lost_minor = (disputes.lost_minor - settled_minor).clamp(0, left_minor);
        let frozen_minor = if payment.has_open_dispute() { left_minor - lost_minor } else { 0 };
        let (unassigned_minor, free_minor) =
            (unassigned_minor(payment, commands), left_minor - lost_minor - frozen_minor);
        Self { payment, lost_minor, frozen_minor, unassigned_minor, free_minor }
    }

    fn is_empty(&self) -> bool {
        self.lost_minor + self.frozen_minor + self.unassigned_minor == 0
    }

    /// Settles as much of `rest_minor` as the customer has already, or takes all of it for a question.
    fn settle(&mut self, cause: &str, rest_minor: &mut i64, taken: &mut Taken) {
        let Payment { payment_id, currency_code, .. } = self.payment;
        for (has_minor, is_dispute) in [(&mut self.unassigned_minor, false), (&mut self.lost_minor, true)] {
            let minor = (*rest_minor).clamp(0, *has_minor);
            if minor == 0 {
                continue;
            }
            let (id, name) = (payment_id.clone(), cause.to_owned());
            let (same, way) = if is_dispute {
                (PlannedCommand::SettleByDispute { payment_id: id, minor, cause: name }, "through a lost dispute")
            } else {
                (PlannedCommand::SettleAtProvider { payment_id: id, minor, cause: name }, "at the payment provider")
            };
            if cause == OVERPAID || *rest_minor == *has_minor || *rest_minor > self.free_minor {
                (*rest_minor, *has_minor) = (*rest_minor - minor, *has_minor - minor);
                taken.settled.push(same);
                continue;
            }
            let [rest, has] = [*rest_minor, *has_minor].map(|minor| money_text(minor, currency_code));
            let description = format!(
                "a refund of {rest} waits, because the customer got {has} back {way}. Say on the order whether that \
                 was for the same items"
            );
            let about = Answer::Open.about(cause);
            taken.problems.push(Problem { code: ExceptionCode::PaymentDisputed, about, description });
            let (payment_id, cause, minor) = (payment_id.clone(), cause.to_owned(), std::mem::take(rest_minor));
            let other = PlannedCommand::Refund { payment_id, minor, cause: cause.clone(), by_hand: false };
            taken.questions.push(Question { cause, same, other });
        }
    }
}

/// The shares of an order's payments.
pub(super) struct Shares<'a>(Vec<Share<'a>>);

impl<'a> Shares<'a> {
    pub(super) fn of(payments: &'a [Payment], commands: &[Command]) -> Self {
        Self(payments.iter().map(|payment| Share::of(payment, commands)).filter(|share| !share.is_empty()).collect())
    }

    /// Takes as much of `rest_minor` as the customer has already, then as much as waits for open disputes.
    pub(super) fn take(&mut self, cause: &str, rest_minor: &mut i64) -> Taken {
        let mut taken = Taken::default();
        self.0.iter_mut().for_each(|share| share.settle(cause, rest_minor, &mut taken));
        let (mut waiting_minor, mut first) = (0, None);
        for share in &mut self.0 {
            let minor = (*rest_minor).clamp(0, share.frozen_minor);
            (*rest_minor, share.frozen_minor) = (*rest_minor - minor, share.frozen_minor - minor);
            if minor > 0 {
                waiting_minor += minor;
                first.get_or_insert(share.payment);
            }
        }
        let waits = first.map(|Payment { payment_id, currency_code, .. }| {
            let amount = money_text(waiting_minor, currency_code);
            let description = format!(
                "{amount} of {cause} wait for the dispute of payment {payment_id}. Don't pay them in another way: if \
                 the dispute is lost, the customer has that money already"
            );
            Problem { code: ExceptionCode::PaymentDisputed, about: cause.to_owned(), description }
        });
        taken.problems.extend(waits);
        taken
    }
}

/// Numbers of the refunds to plan again: refused ones that a share takes over, and settlements by a dispute that was won after all.
pub(super) fn overtaken(payments: &[Payment], commands: &[Command]) -> Vec<u64> {
    let mut numbers = Vec::new();
    for payment in payments {
        let takes_over = !Share::of(payment, commands).is_empty();
        let mut unfounded_minor = payment.amounts.settled_minor - payment.amounts.disputes.lost_minor;
        let refunds = commands.iter().filter(|one| one.verb == Verb::Refund && one.payment_id == payment.payment_id);
        for command in refunds.rev().filter(|command| command.amount_minor > 0) {
            if command.is_settled_by_dispute() && unfounded_minor > 0 {
                unfounded_minor -= command.amount_minor;
                numbers.push(command.number);
            } else if command.step == Step::Refused && takes_over {
                numbers.push(command.number);
            }
        }
    }
    numbers
}

/// Exceptions about a payment's disputes. An inquiry has its own, so that closing it does not hide the dispute that follows.
pub(super) fn problems(payment: &Payment) -> Vec<Problem> {
    let Payment { payment_id, order_id, currency_code, amounts, .. } = payment;
    let problem = |about, description| Problem { code: ExceptionCode::PaymentDisputed, about, description };
    let mut problems = Vec::new();
    if amounts.disputes.inquiry_minor > 0 {
        let amount = money_text(amounts.disputes.inquiry_minor, currency_code);
        let description = format!(
            "the customer's bank asks about {amount} of payment {payment_id}, and has taken no money yet: answer the \
             inquiry at the payment provider, or refund the payment"
        );
        problems.push(problem(format!("inquiry {payment_id}"), description));
    }
    if amounts.disputed_minor > 0 {
        let amount = money_text(amounts.disputed_minor, currency_code);
        let description = if payment.has_open_dispute() {
            format!("the customer disputes {amount} of payment {payment_id} at their bank")
        } else {
            format!(
                "the dispute of payment {payment_id} is lost, and the customer keeps {amount} that no refund covers: \
                 have finance write them off, then run `payment close {order_id} PAYMENT_DISPUTED {payment_id}`"
            )
        };
        problems.push(problem(payment_id.clone(), description));
    }
    problems
}

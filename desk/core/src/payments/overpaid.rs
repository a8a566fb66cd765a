//! Overpayments: the customer paid twice, or paid more than the order costs. The excess is refunded to the payments that caused it.
//!
//! This is not a refund of goods: the order's account leaves the excess out of its payments.

use stockmesh_types::Terms;

use super::claims::Claims;
use super::disputes::Shares;
use super::forwards::{Rooms, forwarded_minor};
use super::ledger::{Command, Kind, Payment, Verb};
use super::plan::REFUNDED_FIRST;
use super::planned::PlannedCommand;

/// Cause of the commands that refund an overpayment.
pub const OVERPAID: &str = "payment beyond the price";

/// Overpaid amount that is refunded or being refunded, minor units.
pub(super) fn returned_minor(commands: &[Command]) -> i64 {
    let returned = commands.iter().filter(|command| command.verb == Verb::Refund && command.cause == OVERPAID);
    returned.map(|command| command.amount_minor).sum()
}

/// Amount that payments hold beyond the order's full cost, minor units. Excludes the cancelled goods of a prepaid order, which the coordinator
/// refunds.
#[must_use]
pub fn overpaid_minor(claims: &Claims, payments: &[Payment], commands: &[Command]) -> i64 {
    let price_minor = match claims.terms {
        Terms::Prepaid => claims.account.charged_minor,
        Terms::OnShipment | Terms::OnAccount => claims.account.charged_minor - claims.account.cancelled_minor,
    };
    let captured_minor: i64 = payments.iter().map(|payment| payment.amounts.captured_minor).sum();
    let credit_minor = claims.credit_minor - forwarded_minor(commands, |command| command.cause == OVERPAID);
    let due_minor = (price_minor - credit_minor).max(0);
    (captured_minor - returned_minor(commands) - due_minor).max(0)
}

impl PlannedCommand {
    /// Amount that the command sends on its way to the customer, minor units.
    #[must_use]
    pub fn paid_back_minor(&self) -> i64 {
        if let Self::Refund { minor, .. } | Self::Forward { minor, .. } = self { *minor } else { 0 }
    }
}

/// Refunds an overpayment that needs no person: a card was captured ahead of goods that were then cancelled.
pub(super) fn shortfall(
    claims: &Claims,
    payments: &[Payment],
    commands: &[Command],
    minor: i64,
) -> Option<PlannedCommand> {
    let capture = commands.iter().rfind(|command| command.verb == Verb::Capture)?;
    let card = payments.iter().find(|one| one.payment_id == capture.payment_id && one.captures_ahead())?;
    let is_explained = claims.terms == Terms::OnShipment
        && minor <= claims.account.cancelled_minor - returned_minor(commands)
        // A later payment may be made up.
        && payments.iter().all(|payment| payment.created_ms <= capture.created_ms);
    let has_room = minor <= card.amounts.refundable_minor() - card.refunding_minor(commands);
    let (payment_id, cause) = (card.payment_id.clone(), OVERPAID.to_owned());
    (is_explained && has_room).then_some(PlannedCommand::Refund { payment_id, minor, cause, by_hand: false })
}

/// Plans the refunds of an overpayment. The latest payment caused it, so that one is refunded first: otherwise a made-up payment would turn into
/// money on a card. The rest goes to the orders whose goods paid for this order. The part that disputes take is left out.
#[must_use]
pub fn pay_back(claims: &Claims, payments: &[Payment], commands: &[Command]) -> Vec<PlannedCommand> {
    let mut left_minor = overpaid_minor(claims, payments, commands);
    Shares::of(payments, commands).take(OVERPAID, &mut left_minor);
    let mut wanted = Vec::new();
    for payment in payments.iter().rev().filter(|payment| REFUNDED_FIRST.contains(&payment.kind)) {
        let minor = left_minor.min(payment.amounts.refundable_minor() - payment.refunding_minor(commands));
        if minor > 0 {
            left_minor -= minor;
            let (payment_id, cause) = (payment.payment_id.clone(), OVERPAID.to_owned());
            wanted.push(PlannedCommand::Refund { payment_id, minor, cause, by_hand: payment.kind != Kind::Card });
        }
    }
    wanted.extend(Rooms::of(claims, commands).forward(OVERPAID, &mut left_minor));
    wanted
}

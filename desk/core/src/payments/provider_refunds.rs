//! Refunds that somebody made at the payment provider, such as in its dashboard. The desk must not pay that money again.
//!
//! Each is a finished command of its payment, with the cause [`AT_PROVIDER`]. The provider names no goods, so a person grants the refund here. That
//! grant then takes the command's amount over, and no money moves ([`super::disputes`]).

use stockmesh_proto::convert::money_text;
use stockmesh_types::ExceptionCode;

use super::ledger::{Command, Payment, Step};
use super::planned::Problem;

/// Cause of a refund at the provider, as far as no grant has taken it over. Also the key of its commands, which are never sent.
pub const AT_PROVIDER: &str = "a refund at the provider";

/// A refund at the provider that the desk did not ask for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProviderRefund {
    /// The provider's reference.
    pub reference: String,
    /// Amount, minor units.
    pub minor: i64,
}

fn unassigned<'a>(payment_id: &'a str, commands: &'a [Command]) -> impl Iterator<Item = &'a Command> {
    commands
        .iter()
        .filter(move |one| one.payment_id == payment_id && one.cause == AT_PROVIDER && one.step == Step::Done)
}

/// A payment's refunds at the provider that no grant has taken over, minor units.
pub(super) fn unassigned_minor(payment: &Payment, commands: &[Command]) -> i64 {
    unassigned(&payment.payment_id, commands).map(|command| command.amount_minor).sum()
}

/// The commands that give up `minor` to a grant, each with its part.
#[must_use]
pub fn settled_at_provider(payment_id: &str, commands: &[Command], mut minor: i64) -> Vec<(Command, i64)> {
    let mut open: Vec<&Command> = unassigned(payment_id, commands).collect();
    open.sort_by_key(|command| command.amount_minor != minor);
    let parts = open.into_iter().map(|command| {
        let part_minor = minor.min(command.amount_minor);
        minor -= part_minor;
        (command.clone(), part_minor)
    });
    parts.filter(|(_, part_minor)| *part_minor > 0).collect()
}

/// The exception about money that went back without a grant.
pub(super) fn problem(payment: &Payment, commands: &[Command]) -> Option<Problem> {
    let minor = unassigned_minor(payment, commands);
    (minor > 0).then(|| Problem {
        code: ExceptionCode::RefundNotPaid,
        about: format!("provider {}", payment.payment_id),
        description: format!(
            "{} went back to the card at the payment provider, which names no items. Refund or cancel them on the \
             order too: until then it lowers the sales and tax of all its items. Nothing is paid twice",
            money_text(minor, &payment.currency_code)
        ),
    })
}

//! Stores the refunds that somebody made at the payment provider, and the grants that take them over.

use kit::store::{Connection, StoreError};
use stockmesh_desk_core::payments::{
    AT_PROVIDER, Command, Payment, ProviderRefund, Refund, Step, Verb, settled_at_provider,
};

use super::movements;
use super::provider::names_refund;
use super::tables::{self, New};

fn store(connection: &Connection, new: &New<'_>, reference: &str) -> Result<(), StoreError> {
    tables::add_under(connection, new, AT_PROVIDER)?;
    let Some(command) = tables::commands_of(connection, new.order_id)?.pop() else { return Ok(()) };
    tables::update_command(connection, &Command { reference: reference.to_owned(), ..command })
}

/// Gives a refund's reference to the card's refunds that a person confirmed without one: they are the same money. Returns the amount that is left.
fn explain_confirmed(
    connection: &Connection,
    payment: &Payment,
    (reference, mut minor): (&str, i64),
    now_ms: i64,
) -> Result<i64, StoreError> {
    let (order_id, payment_id, verb, step) = (&*payment.order_id, &*payment.payment_id, Verb::Refund, Step::Done);
    for mut command in tables::commands_of(connection, order_id)? {
        let amount_minor = minor.min(command.amount_minor);
        let is_paid = (&*command.payment_id, command.verb, command.step) == (payment_id, verb, step);
        if is_paid && amount_minor > 0 && !command.is_settled_by_dispute() && !names_refund(&command.reference) {
            (minor, command.amount_minor) = (minor - amount_minor, command.amount_minor - amount_minor);
            tables::update_command(connection, &command)?;
            let new =
                New { order_id, payment_id, verb, amount_minor, last: false, cause: &command.cause, step, now_ms };
            store(connection, &new, reference)?;
        }
    }
    Ok(minor)
}

/// Records those of a payment's refunds that are new.
pub fn record(
    connection: &Connection,
    payment: &mut Payment,
    refunds: &[ProviderRefund],
    now_ms: i64,
) -> Result<(), StoreError> {
    let commands = tables::commands_of(connection, &payment.order_id)?;
    for ProviderRefund { reference, minor } in refunds {
        let known = commands.iter().filter(|command| command.reference == *reference).map(|one| one.amount_minor);
        let known_minor = known.reduce(i64::saturating_add);
        let new_minor = explain_confirmed(connection, payment, (reference, minor - known_minor.unwrap_or(0)), now_ms)?;
        // The desk may not know of its capture yet.
        let room_minor = payment.amounts.captured_minor - payment.amounts.refunded_minor;
        let amount_minor = new_minor.min(room_minor).max(0);
        if amount_minor == 0 && known_minor.is_some() {
            continue;
        }
        payment.set_off(amount_minor);
        movements::put(connection, payment, Refund { reference, cause: AT_PROVIDER })?;
        let (order_id, payment_id) = (payment.order_id.as_str(), payment.payment_id.as_str());
        let (verb, step, cause) = (Verb::Refund, Step::Done, AT_PROVIDER);
        store(
            connection,
            &New { order_id, payment_id, verb, amount_minor, last: false, cause, step, now_ms },
            reference,
        )?;
    }
    Ok(())
}

/// Moves an amount from such refunds to a grant. The payment's totals stay.
pub fn settle(connection: &Connection, refund: &New<'_>) -> Result<(), StoreError> {
    let commands = tables::commands_of(connection, refund.order_id)?;
    for (mut command, amount_minor) in settled_at_provider(refund.payment_id, &commands, refund.amount_minor) {
        command.amount_minor -= amount_minor;
        tables::update_command(connection, &command)?;
        store(connection, &New { amount_minor, step: Step::Done, ..refund.clone() }, &command.reference)?;
    }
    Ok(())
}

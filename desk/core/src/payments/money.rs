//! Builds the API views of an order's money: its totals, payments and commands.

use stockmesh_proto::desk::v1 as api;

use super::claims::Claims;
use super::forwards::forwarded_minor;
use super::ledger::{Command, Kind, Payment, Step};
use super::provider_refunds::unassigned_minor;

/// A payment's state as one word, for people and programs.
fn state(payment: &Payment) -> &'static str {
    let amounts = &payment.amounts;
    match () {
        // An amount set off against a waiver goes back to nobody.
        () if amounts.captured_minor > 0 && payment.kind == Kind::Waived => "captured",
        () if amounts.captured_minor > 0 && amounts.refunded_minor == amounts.captured_minor => "refunded",
        () if amounts.captured_minor > 0 => "captured",
        () if amounts.open_minor() > 0 => "authorised",
        () if amounts.authorised_minor > 0 => "voided",
        () if amounts.failed_minor > 0 || payment.kind == Kind::Waived && payment.unwanted => "refused",
        () => "waiting",
    }
}

/// The API view of a payment.
#[must_use]
pub fn payment_view(payment: &Payment) -> api::Payment {
    let amounts = payment.amounts;
    api::Payment {
        payment_id: payment.payment_id.clone(),
        order_id: payment.order_id.clone(),
        kind: payment.kind.word().to_owned(),
        state: state(payment).to_owned(),
        currency_code: payment.currency_code.clone(),
        amount_minor: amounts.asked_minor,
        authorised_minor: amounts.authorised_minor,
        captured_minor: amounts.captured_minor,
        voided_minor: amounts.voided_minor,
        refunded_minor: amounts.refunded_minor,
        failed_minor: amounts.failed_minor,
        disputed_minor: amounts.disputed_minor,
        provider: payment.provider.clone(),
        reference: payment.reference.clone(),
        trouble: payment.trouble.clone(),
        expires_time_ms: payment.expires_ms,
        renews: payment.renews.clone(),
        created_time_ms: payment.created_ms,
        site: payment.site.clone(),
        reason: payment.reason.clone(),
        asked_by: payment.asked_by.clone(),
        approved_by: payment.approved_by.clone(),
    }
}

/// The API view of a command.
#[must_use]
pub fn command_view(command: &Command, currency_code: &str) -> api::PaymentCommand {
    api::PaymentCommand {
        number: command.number,
        order_id: command.order_id.clone(),
        payment_id: command.payment_id.clone(),
        kind: command.verb.word().to_owned(),
        amount_minor: command.amount_minor,
        currency_code: currency_code.to_owned(),
        cause: command.cause.clone(),
        state: command.step.word().to_owned(),
        attempts: command.attempts,
        next_time_ms: if command.step == Step::Waiting { command.next_ms } else { 0 },
        trouble: command.trouble.clone(),
        reference: command.reference.clone(),
        created_time_ms: command.created_ms,
    }
}

/// Amount that a customer has to pay now, minor units: owed, and neither reserved on a card nor expected from exchanged goods.
#[must_use]
pub fn unpaid_minor(money: &api::OrderMoney) -> i64 {
    (money.owed_minor - money.awaited_minor - money.authorised_minor).max(0)
}

/// An order's charged, authorised, captured, refunded and owed amounts. `claims`: `None` while the order is unknown.
///
/// Without payments, the captured and refunded amounts follow from the order's terms and refunds, as in the coordinator's account, but a refund
/// that waits for a person is still owed, and so is a rise that the order is on hold for. A replacement order is paid by the old goods plus any extra payment from the customer,
/// regardless of its terms.
#[must_use]
pub fn money(order_id: &str, claims: Option<&Claims>, payments: &[Payment], commands: &[Command]) -> api::OrderMoney {
    let account = claims.map(|claims| claims.account).unwrap_or_default();
    let by_terms = payments.is_empty() && !claims.is_some_and(|claims| claims.is_followed);
    let sum = |of: fn(&Payment) -> i64| payments.iter().map(of).sum::<i64>();
    let open = commands.iter().filter(|command| matches!(command.step, Step::Waiting | Step::ByHand));
    let refunding_minor = open.filter(|command| command.verb.pays_back()).map(|command| command.amount_minor).sum();
    let (captured_minor, refunded_minor) = if by_terms {
        let grants = claims.iter().flat_map(|claims| &claims.grants).filter(|grant| grant.cancelled);
        let cancelled_minor: i64 = grants.map(|grant| grant.amount_minor).sum();
        let unpaid_minor = claims.map_or(0, |claims| claims.unpaid_part_minor(cancelled_minor));
        let received_minor = account.received_minor - claims.map_or(0, Claims::unreceived_minor);
        (received_minor, account.refunded_minor - unpaid_minor - refunding_minor)
    } else {
        let elsewhere = claims.map_or(0, |claims| {
            let credited_minor: i64 = claims.grants.iter().map(|grant| grant.credited_minor).sum();
            claims.paid_at_sites_minor + credited_minor - claims.taken_back_minor
        });
        let forwarded_minor = forwarded_minor(commands, |command| command.step == Step::Done);
        let credit_minor = claims.map_or(0, |claims| claims.credit_minor);
        (
            sum(|payment| payment.amounts.captured_minor) + credit_minor,
            sum(|payment| payment.amounts.refunded_minor) + elsewhere + forwarded_minor,
        )
    };
    let credited_minor = account.cancelled_minor + account.allowed_minor + account.returned_minor;
    let currency_code = claims.map(|claims| claims.currency_code.as_str());
    let currency_code = currency_code.or_else(|| payments.first().map(|payment| payment.currency_code.as_str()));
    let currency_code = currency_code.unwrap_or_default();
    // The price is not known before the order.
    let owed_minor = claims.map_or(0, |_| account.charged_minor - credited_minor - captured_minor + refunded_minor);
    // Nobody is asked to pay again what went back at the provider, while its grant is missing.
    let gone_minor: i64 = payments.iter().map(|payment| unassigned_minor(payment, commands)).sum();
    let gone_minor = gone_minor.min(owed_minor).max(0);
    let (credited_minor, owed_minor) = (credited_minor + gone_minor, owed_minor - gone_minor);
    api::OrderMoney {
        order_id: order_id.to_owned(),
        currency_code: currency_code.to_owned(),
        charged_minor: account.charged_minor,
        credited_minor,
        authorised_minor: sum(|payment| if payment.kind == Kind::Card { payment.amounts.open_minor() } else { 0 }),
        captured_minor,
        refunded_minor,
        refunding_minor,
        owed_minor,
        awaited_minor: claims.map_or(0, |claims| claims.awaited_minor().min(owed_minor).max(0)),
        by_terms,
        payments: payments.iter().map(payment_view).collect(),
        commands: commands
            .iter()
            .filter(|command| command.step != Step::Done)
            .map(|command| command_view(command, currency_code))
            .collect(),
        problems: Vec::new(),
    }
}

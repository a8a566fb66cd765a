//! Events of the payment provider. An event only signals a change; the desk then asks the provider for the state of its commands.

use kit::store::{Connection, StoreError, params};
use stockmesh_desk_core::payments::{Command, Refund, Step, Verb};

use super::attempts::hurry;
use super::provider::News;
use super::tables::{New, add_command, by_reference, find, note_news, update_command, waiting_commands};
use super::{movements, provider_refunds};

/// Applies an event. A duplicate or late event changes nothing.
pub fn hear(connection: &Connection, provider: &str, news: &News, now_ms: i64) -> Result<(), StoreError> {
    let News { reference, disputes, has_ended, is_captured, failed_refund, refunds } = news;
    let Some(mut payment) = by_reference(connection, provider, reference)? else { return Ok(()) };
    if let Some(disputes) = disputes {
        payment.hear_disputes(*disputes);
        movements::put(connection, &payment, Refund::default())?;
    }
    provider_refunds::record(connection, &mut payment, refunds, now_ms)?;
    if !failed_refund.is_empty() {
        doubt_refund(connection, failed_refund, now_ms)?;
    }
    let (payment_id, order_id) = (payment.payment_id.as_str(), payment.order_id.as_str());
    hurry(connection, payment_id, now_ms)?;
    let is_idle = waiting_commands(connection, payment_id)?.is_empty();
    let amounts = &payment.amounts;
    // A customer may pay after a refusal: with another card, or a day later.
    let was_refused = amounts.failed_minor > 0 && amounts.authorised_minor == 0;
    // A release finds out what somebody captured at the provider.
    let wanted = if *has_ended || (*is_captured && !was_refused) {
        (amounts.open_minor() > 0).then_some((Verb::Void, 0))
    } else {
        was_refused.then_some((Verb::Authorise, amounts.asked_minor))
    };
    if let Some((verb, amount_minor)) = wanted.filter(|_| is_idle) {
        add_command(
            connection,
            &New {
                order_id,
                payment_id,
                verb,
                amount_minor,
                last: false,
                cause: "the provider",
                step: Step::Waiting,
                now_ms,
            },
        )?;
    }
    note_news(connection, order_id)
}

/// Asks the provider again about a confirmed refund that failed after all.
fn doubt_refund(connection: &Connection, reference: &str, now_ms: i64) -> Result<(), StoreError> {
    let sql =
        "SELECT * FROM payment_command WHERE reference = ?1 AND reference != '' AND verb = 'refund' AND step = 'done'";
    for mut command in connection.all::<Command, _>(sql, params![reference])? {
        if let Some(mut payment) = find(connection, &command.payment_id)? {
            payment.refund_failed(&command);
            movements::put(connection, &payment, Refund { reference, cause: &command.cause })?;
        }
        (command.step, command.next_ms) = (Step::Waiting, now_ms);
        update_command(connection, &command)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use crate::CAPABILITIES;
    use kit::testing::History;

    use super::*;

    #[test]
    fn a_failed_refund_is_found_without_reading_all_commands() {
        let history = History::of(
            CAPABILITIES,
            "INSERT INTO payment_command SELECT n, 'o-' || n, 'p-' || n, 'refund', 1, 0, '', 'done', 'k', 're_' || n, 1, 0, '', 0 \
             FROM series;",
        );
        history.little(|file| doubt_refund(file, "re_7", 5));
        let waiting: Vec<Command> =
            history.little(|file| file.all("SELECT * FROM payment_command WHERE step = 'waiting'", params![]));
        assert!(waiting.iter().map(|command| command.order_id.as_str()).eq(["o-7"]));
    }
}

//! Disputes: stores what the plan decides about them, and polls the provider for their outcome.
//!
//! Events report a decision at once. The poll covers a missed event, for which refunds would wait forever.

use std::sync::Arc;
use std::time::Duration;

use kit::Desk;
use kit::jobs::{Cause, Pace, Task};
use kit::store::{Connection, StoreError, params};
use stockmesh_desk_core::payments::{Payment, Refund, SETTLED_BY_DISPUTE, Step};
use stockmesh_service::clock::now_ms;

use super::events::hear;
use super::movements;
use super::provider::{Gateway, News};
use super::tables::{self, New};

const POLL_INTERVAL: Duration = Duration::from_secs(3_600);

/// Records a refund that a lost dispute has paid.
pub fn settle(connection: &Connection, refund: New<'_>) -> Result<(), StoreError> {
    let Some(mut payment) = tables::find(connection, refund.payment_id)? else { return Ok(()) };
    payment.settle_by_dispute(refund.amount_minor);
    movements::put(connection, &payment, Refund { reference: "", cause: refund.cause })?;
    tables::add_under(connection, &New { step: Step::Done, ..refund }, SETTLED_BY_DISPUTE)
}

/// Withdraws a refund that a dispute has overtaken.
pub fn withdraw(connection: &Connection, number: u64) -> Result<(), StoreError> {
    let Some(mut command) = tables::command_numbered(connection, number)? else { return Ok(()) };
    let Some(mut payment) = tables::find(connection, &command.payment_id)? else { return Ok(()) };
    payment.withdraw(&mut command);
    movements::put(connection, &payment, Refund { reference: "", cause: &command.cause })?;
    tables::update_command(connection, &command)
}

/// Whether refunds of an order wait for a dispute.
pub fn is_open(connection: &Connection, order_id: &str) -> Result<bool, StoreError> {
    Ok(tables::of_order(connection, order_id)?.iter().any(Payment::has_open_dispute))
}

/// Payments with an inquiry or an open dispute.
pub fn undecided(connection: &Connection) -> Result<Vec<Payment>, StoreError> {
    connection.all("SELECT * FROM payment WHERE inquiry_minor + open_dispute_minor > 0 ORDER BY number", params![])
}

/// Asks the provider about undecided disputes, at the start and then at intervals.
pub fn task(desk: &Arc<Desk>) -> Task {
    Task::periodic("disputes", POLL_INTERVAL, Arc::clone(desk), |desk| Box::pin(refresh(desk)))
}

async fn refresh(desk: &Desk) -> Result<Pace, Cause> {
    for payment in desk.readers.read(|connection| Ok(undecided(connection)?)).await? {
        let Ok(provider) = desk.get::<Gateway>().provider_of(Some(&payment)) else { continue };
        match provider.disputes(&payment.reference).await {
            Ok(disputes) if disputes == payment.amounts.disputes => {}
            Ok(disputes) => {
                let news = News { reference: payment.reference, disputes: Some(disputes), ..News::default() };
                let name = provider.name();
                desk.writer.run(move |connection| Ok(hear(connection, name, &news, now_ms())?)).await?;
            }
            Err(why) => tracing::info!(payment = payment.payment_id, why, "a dispute can't be read now"),
        }
    }
    Ok(Pace::Interval)
}

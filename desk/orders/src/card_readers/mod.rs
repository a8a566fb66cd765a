//! Card readers at tills. A site asks for each step of a payment, and the desk asks the provider, so no site has the provider's key.
//!
//! ```text
//!   till ── UseCardReader ──▶ provider: authorised      facts of sales, voids and refunds ──▶ movements ──▶ provider: captured, refunded
//! ```
//!
//! Money moves only after a fact, which arrives exactly once. So each charge has its sale, whatever happens to the till in between.
//! Must not know: baskets, the state of a site's attempts.

mod movements;

use std::sync::Arc;

use kit::jobs::Task;
use kit::problems::Source;
use kit::store::{Arrived, Connection, StoreError};
use kit::{Capability, Desk};
use stockmesh_proto::convert::{check_amount, currency, required};
use stockmesh_proto::desk::v1::{CardReader, ReaderState, ReaderVerb, UseCardReaderRequest, UseCardReaderResponse};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_types::{OrderId, Reason, Reject};

use crate::payments::provider::readers::{Attempt, Progress};
use crate::payments::provider::{Gateway, PaymentProvider};
pub(crate) use movements::capture_for_order;

pub struct CardReaders;

impl Capability for CardReaders {
    fn name(&self) -> &'static str {
        "card_readers"
    }

    fn migrations(&self) -> &'static [&'static str] {
        movements::MIGRATIONS
    }

    fn uses(&self, participant: &str, fact: &Fact) -> bool {
        participant.starts_with("node/") && movements::of_fact(fact).is_some()
    }

    fn fills_itself(&self) -> bool {
        true
    }

    fn apply(&self, connection: &Connection, arrived: &Arrived<'_>) -> Result<(), StoreError> {
        let (Some(node), Some(cards)) = (arrived.participant.strip_prefix("node/"), movements::of_fact(arrived.fact))
        else {
            return Ok(());
        };
        cards.record(connection, node, arrived.body.time_ms)
    }

    fn jobs(&self, desk: &Arc<Desk>) -> Vec<Task> {
        vec![movements::worker(desk)]
    }

    fn problems(&self, _: &Desk) -> Vec<Source> {
        vec![Source::new("card_readers", crate::receipts::LIST, movements::problems)]
    }
}

fn provider(desk: &Desk) -> Option<Arc<dyn PaymentProvider>> {
    desk.get::<Gateway>().provider()
}

fn no_readers() -> Reject {
    Reject::new(
        Reason::NoPaymentProvider,
        "no provider of card readers is connected: an owner connects Stripe under Set-up",
    )
}

pub(crate) async fn list(desk: &Desk) -> Result<Vec<CardReader>, Reject> {
    let provider = provider(desk).ok_or_else(no_readers)?;
    provider.readers().ok_or_else(no_readers)?.list().await.map_err(|why| Reject::new(Reason::PaymentNotTaken, why))
}

/// Takes one step of a site's payment.
pub(crate) async fn step(desk: &Desk, request: UseCardReaderRequest) -> Result<UseCardReaderResponse, Reject> {
    let provider = provider(desk).ok_or_else(no_readers)?;
    let (readers, verb, amount) =
        (provider.readers().ok_or_else(no_readers)?, request.verb(), required(&request.amount, "amount")?.clone());
    check_amount(amount.minor, "amount.minor")?;
    let UseCardReaderRequest { node: site, attempt_id: id, document_id, reader, reference, .. } = request;
    for (text, field) in [(&id, "attempt_id"), (&document_id, "document_id"), (&reader, "reader")] {
        OrderId::check(text).map_err(|reject| reject.field(field))?;
    }
    let currency_code = currency(&amount.currency_code, "amount.currency_code")?.to_string();
    let mut attempt = Attempt { site, id, document_id, reader, currency_code, minor: amount.minor, reference };
    let progress = match verb {
        ReaderVerb::Unspecified => return Err(Reject::new(Reason::UnspecifiedEnum, "say which step").field("verb")),
        ReaderVerb::Prepare => readers.prepare(&attempt).await.map(|prepared| match prepared {
            Ok(reference) => {
                attempt.reference = reference;
                Progress::Idle
            }
            Err(why) => Progress::Declined { why },
        }),
        ReaderVerb::Start => readers.start(&attempt).await,
        ReaderVerb::Status => readers.status(&attempt).await,
        ReaderVerb::Stop => readers.stop(&attempt).await,
        ReaderVerb::Cancel => readers.cancel(&attempt).await,
    };
    let answer = |state: ReaderState, why| UseCardReaderResponse {
        state: state.into(),
        reference: attempt.reference.clone(),
        card_text: String::new(),
        why,
    };
    Ok(match progress {
        Err(why) => answer(ReaderState::Unspecified, why),
        Ok(Progress::Idle) => answer(ReaderState::Idle, String::new()),
        Ok(Progress::Waiting) => answer(ReaderState::Waiting, String::new()),
        Ok(Progress::Declined { why }) => answer(ReaderState::Declined, why),
        Ok(Progress::Cancelled) => answer(ReaderState::Cancelled, String::new()),
        Ok(Progress::Approved { reference, card_text }) => {
            UseCardReaderResponse { reference, card_text, ..answer(ReaderState::Approved, String::new()) }
        }
    })
}

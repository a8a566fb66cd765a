//! Card payments in the till's forms: the script's question about an attempt, and the attempts that pay for a sale.
//!
//! Must not know: the steps of an attempt.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use serde_json::json;
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::feed::v1::{TenderKind, TenderPart};
use stockmesh_types::{Reason, Reject};

use super::attempts::{Attempt, Stage};
use super::{SELLS, reply};
use crate::floor::Floor;
use crate::floor::people::Person;
use crate::floor::steps::Form;
use crate::floor::texts::{Texts, sentence};

/// An attempt at the reader of a till.
pub(in crate::floor) fn asked(
    floor: &Floor,
    person: &Person,
    (id, document_id): (&str, &str),
    minor: i64,
) -> Result<Attempt, Reject> {
    let drawer = id.split('.').next().unwrap_or_default();
    Ok(Attempt {
        id: id.to_owned(),
        document_id: document_id.to_owned(),
        reader: floor.setup(&person.node).reader(drawer).unwrap_or_default().id,
        amount: Money { currency_code: floor.prices(&person.node).currency()?.to_string(), minor },
        ..Attempt::default()
    })
}

/// An attempt's state as scripts know it, and in words.
pub(in crate::floor) fn status(t: &Texts, attempt: &Attempt) -> (&'static str, String) {
    let (state, text) = match attempt.stage() {
        Stage::Starting if attempt.is_unknown && !attempt.is_prepared => ("checking", t.till.reader_out_of_reach),
        Stage::Starting | Stage::Waiting if attempt.is_unknown => ("checking", t.till.till_checking),
        Stage::Starting | Stage::Waiting => ("waiting", t.till.till_present_card),
        Stage::Declined if attempt.why.is_empty() => ("declined", t.till.no_card),
        // Providers end their messages with a code.
        Stage::Declined => return ("declined", sentence(attempt.why.split(" [").next().unwrap_or_default())),
        Stage::Approved | Stage::Spent => ("approved", ""),
        Stage::Cancelling | Stage::Cancelled => ("cancelled", t.till.card_released),
    };
    (state, text.to_owned())
}

/// Begins a sale's attempt, or asks how it stands.
pub(super) async fn pay(State(floor): State<Arc<Floor>>, person: Person, form: Form) -> Response {
    let texts = person.clone();
    // A tablet that gives up must not stop the work halfway.
    let paid = tokio::spawn(async move {
        floor.judged(&person, SELLS)?;
        let asked = asked(&floor, &person, (form.get("attempt"), form.get("sale")), form.number("amount")?)?;
        let attempt = floor.attempts(&person.node)?.pay(asked, form.get("again") == "yes").await?;
        let (state, said) = status(person.texts, &attempt);
        Ok(json!({ "state": state, "said": said, "reference": attempt.reference, "card": attempt.card_text }))
    });
    reply(&texts, paid.await.unwrap_or_else(|error| Err(Reject::new(Reason::ShuttingDown, error.to_string()))))
}

/// Adds the readers' references to a sale's tenders. While the cashier waits, each must be an approval of this sale.
pub(in crate::floor) async fn add_references(
    floor: &Floor,
    person: &Person,
    form: &Form,
    tenders: &mut [TenderPart],
) -> Result<(), Reject> {
    let mut used = Vec::new();
    for ((at, _), part) in form.lines("pay")?.into_iter().zip(tenders) {
        let id = form.get(&format!("attempt.{at}"));
        if id.is_empty() || part.kind() != TenderKind::Card {
            continue;
        }
        let attempt = floor.attempts(&person.node)?.find(id).await?.unwrap_or_default();
        let is_approval = matches!(attempt.stage(), Stage::Approved | Stage::Spent)
            && (attempt.document_id.as_str(), attempt.amount.minor) == (form.get("sale"), part.amount_minor);
        if used.contains(&id) || (form.get("waits") == "yes" && !is_approval) {
            return Err(Reject::new(Reason::PaymentNotTaken, person.texts.till.card_not_approved).field("pay"));
        }
        used.push(id);
        // A node that lost its attempts takes the tablet's word. The desk checks it with the provider.
        let known = Some(attempt.reference).filter(|reference| !reference.is_empty());
        (part.reference, part.card_text) =
            (known.unwrap_or_else(|| form.get(&format!("reference.{at}")).to_owned()), attempt.card_text);
    }
    Ok(())
}

//! A threshold that only two people can loosen. One asks for new values, and another approves by asking for the same ones.
//!
//! So the record holds no effect, and an approval counts only for the values before and after that its approver saw.
//! Must not know: any threshold.

use maud::{Html, html};
use stockmesh_office_proto::v1::{Approval, ApprovalState, FieldChange};
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Principal, Reason, Reject, is_person};

use super::{Decision, Request, Rules, approves_alone, record};
use crate::store::{Connection, Stop, StoreError};
use crate::web::flash::Flash;
use crate::web::request::Visitor;
use crate::web::{Cell, Change, Table, Tone, post_form};

/// A kind has at most one.
fn pending(connection: &Connection, rules: &Rules, viewer: &Principal) -> Result<Option<Approval>, StoreError> {
    Ok(record::read(connection, (&rules.kind, ApprovalState::Pending), (i64::MAX, ""), 1, viewer)?.pop())
}

fn reject_pending(connection: &Connection, rules: &Rules, by: &Principal) -> Result<(), Stop> {
    let Some(waiting) = pending(connection, rules, by)? else { return Ok(()) };
    record::decide(connection, rules, &waiting.subject, Decision::Reject, by)
}

/// Approves the request that waits if it has these changes, and otherwise takes its place. Returns whether the caller may now make the change.
///
/// The request needs no subject. A form that is posted to its link with `do=approve` must ask for the same values again.
pub fn seek(connection: &Connection, rules: &Rules, request: Request, by: &Principal) -> Result<bool, Stop> {
    if !is_person(by) {
        return Err(Reject::new(Reason::NotAllowed, "this takes two people, so a system can't ask for it").into());
    }
    let same = pending(connection, rules, by)?.filter(|waiting| waiting.changes == request.changes);
    let (subject, is_agreed) = if let Some(waiting) = same {
        (waiting.subject, !waiting.is_own)
    } else {
        reject_pending(connection, rules, by)?;
        let request = Request { subject: new_request_id(), ..request };
        record::request(connection, rules, &request, by)?;
        (request.subject, approves_alone(connection, by)?)
    };
    if is_agreed {
        record::decide(connection, rules, &subject, Decision::Approve, by)?;
    }
    Ok(is_agreed)
}

/// The answer to a form whose change waits.
#[must_use]
pub fn waits() -> Flash {
    Flash { tone: Tone::Care, ..Flash::done("The change waits for a second person.") }
}

/// Answers a form with `do=reject`.
pub async fn reject(visitor: &Visitor, rules: &'static Rules) -> Result<Flash, Reject> {
    let by = visitor.credentials.caller.principal().clone();
    visitor.desk.writer.run(move |connection| reject_pending(connection, rules, &by)).await?;
    Ok(Flash::done("Nothing waits any more."))
}

/// The request that waits, with its buttons, for those who decide it.
pub async fn card(visitor: &Visitor, rules: &'static Rules) -> Result<Html, Reject> {
    let (by, may_decide) = (visitor.credentials.caller.principal().clone(), visitor.client().may(rules.kind.decide));
    let waiting = visitor.desk.readers.read(move |connection| Ok(pending(connection, rules, &by)?)).await?;
    let Some(waiting) = waiting.filter(|_| may_decide) else { return Ok(html! {}) };
    let differences = Table::<FieldChange>::new()
        .column("Threshold", |change| Cell::text(&change.field))
        .column("In force", |change| Cell::text(if change.before.is_empty() { "none" } else { change.before.as_str() }))
        .column("New", |change| Cell::text(if change.after.is_empty() { "none" } else { change.after.as_str() }))
        .render(&visitor.locale, &waiting.changes);
    let buttons = html! {
        @if waiting.is_own { button name="do" value="reject" { "Withdraw" } } @else {
            button name="do" value="reject" { "Reject" } " "
            button.main name="do" value="approve" { "Approve" }
        }
    };
    let by = html! { (waiting.requester) ", " (visitor.locale.time(waiting.requested_time_ms)) };
    let actions = post_form(&waiting.link, &[], buttons);
    Ok(html! { (Change { title: "Awaiting approval", by, differences, reason: "", actions }) })
}

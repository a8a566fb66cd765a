//! The drawer of a device, and a manager's approval at the counter.

use std::sync::Arc;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use serde_json::json;
use stockmesh_service::web::forms::cookie;
use stockmesh_types::{Principal, PrincipalKind, Reason, Reject, same_person};

use crate::copies::prices::Agreed;
use crate::floor::people::{Agreement, Person, second};
use crate::floor::steps::Form;
use crate::floor::{Floor, json_answer};

/// Cookie with the drawer that a handheld uses.
pub const DRAWER: &str = "floor_drawer";
/// The method whose permission allows approving refunds and prices below the list price.
pub const APPROVES: &str = "ReturnService/ApproveRefund";

/// The drawer that a device's users chose, while its till exists.
#[must_use]
pub fn chosen_drawer(floor: &Floor, person: &Person, headers: &HeaderMap) -> Option<String> {
    cookie(headers, DRAWER).filter(|chosen| floor.drawers(&person.node).contains(chosen))
}

/// A device's drawer: the chosen one, or else the first.
#[must_use]
pub fn drawer(floor: &Floor, person: &Person, headers: &HeaderMap) -> String {
    chosen_drawer(floor, person, headers).or_else(|| floor.drawers(&person.node).into_iter().next()).unwrap_or_default()
}

/// Has a second person approve a discount, or a refund in another tender, by badge and PIN. The step carries the proof of approval.
pub async fn agree(State(floor): State<Arc<Floor>>, person: Person, form: Form) -> Response {
    let t = person.texts;
    let agreed = async {
        let (sale, cut_minor) = (form.get("sale").to_owned(), form.number("cut")?);
        let second = second(&floor, &person, &form).await?;
        let refuse = |reason, message: &str| Err(Reject::new(reason, message));
        if same_person(second.name(), person.name()) {
            return refuse(Reason::SamePerson, "it takes another person to agree");
        }
        let limit = floor.may_give(&second, floor.prices(&person.node).currency()?.code());
        if !floor.may(&second, APPROVES) || limit.is_some_and(|limit| cut_minor > limit) {
            return refuse(Reason::NotAllowed, "that is above their own limit: ask somebody with a higher one");
        }
        Ok(Agreement { second: second.name().to_owned(), sale, cut_minor })
    };
    json_answer(&match agreed.await {
        Ok(agreement) => json!({ "ok": true, "said": agreement.second, "proof": floor.tickets.agree(&agreement) }),
        Err(reject) => json!({ "ok": false, "said": t.refusal(&reject) }),
    })
}

/// The second person whose proof in a form covers a subject and an amount.
pub(in crate::floor) fn agreed(floor: &Floor, form: &Form, subject: &str, minor: i64) -> Option<Agreed> {
    let proof =
        floor.tickets.agreement(form.get("agreed")).filter(|one| one.sale == subject && one.cut_minor >= minor)?;
    Some(Agreed(Principal { kind: PrincipalKind::User, id: proof.second }))
}

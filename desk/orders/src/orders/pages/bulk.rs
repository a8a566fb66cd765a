//! Actions on the ticked orders of the list: a confirmation with each order's effects, then the same actions as on its own page.

use axum::extract::State;
use futures::future::join_all;
use kit::web::request::{Form, Visitor, address, pairs};
use kit::web::service_client::ServiceClient;
use kit::web::{Editor, Field, Head, Reply, hidden, post_form, row};
use maud::{Html, html};
use stockmesh_desk_core::cases::{check_lines_seen, nth_request};
use stockmesh_proto::common::v1::HoldReason;
use stockmesh_types::{Reason, Reject};

use super::actions::{Action, Subject};
use super::texts::list as words;
use super::view::OrderView;
use super::{GET, texts as say};
use crate::orders::history::Stories;

/// The list's own path: any path below it may be an order's.
pub const PATH: &str = "/orders";
/// Most orders of one action, as in the kit's lists.
const MAX_ORDERS: usize = 200;
/// Request ids that each order may use: one for each of its holds.
const REQUESTS_PER_ORDER: usize = 16;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Verb {
    Hold,
    Release,
    Cancel,
}

/// Verbs, each with its value in forms, its button, and its past tense.
const VERBS: [(Verb, &str, &str, &str); 3] = [
    (Verb::Hold, "hold", "Hold", "put on hold"),
    (Verb::Release, "release", "Release holds", "released"),
    (Verb::Cancel, "cancel", "Cancel", "cancelled, or asked to stop"),
];

impl Verb {
    /// Its actions on an order. `reasons`: the holds to place or to release.
    fn actions(self, reasons: impl Iterator<Item = HoldReason>) -> Vec<Action> {
        match self {
            Self::Hold => reasons.take(1).map(|reason| Action::Hold { reason, note: String::new() }).collect(),
            Self::Release => {
                let mut reasons: Vec<HoldReason> = reasons.take(REQUESTS_PER_ORDER).collect();
                // Prices first: their approval is refused to the order's author, and the other holds must then stay.
                reasons.sort_by_key(|reason| *reason != HoldReason::Price);
                reasons.into_iter().map(Action::Release).collect()
            }
            Self::Cancel => vec![Action::Cancel(Vec::new())],
        }
    }

    fn is_allowed(self, client: &ServiceClient) -> bool {
        let actions = self.actions([HoldReason::Review].into_iter());
        client.may(GET) && actions.iter().all(|action| action.is_allowed(client))
    }
}

/// The buttons of the actions that a person may take.
pub fn buttons(client: &ServiceClient) -> Html {
    html! { @for (verb, value, label, _) in VERBS { @if verb.is_allowed(client) { button name="do" value=(value) { (label) } } } }
}

/// An order's effects, with hidden fields for the holds and lines that were shown. Later ones are not acted on unseen.
fn effects(verb: Verb, client: &ServiceClient, order_id: &str, subject: &Subject<'_>) -> Html {
    let status = &subject.standing.status;
    let holds = status.holds.iter().map(|hold| hold.reason());
    let (own, others): (Vec<HoldReason>, Vec<HoldReason>) =
        holds.partition(|reason| Action::Release(*reason).is_allowed(client));
    let names = |reasons: &[HoldReason]| reasons.iter().map(|reason| say::hold(*reason)).collect::<Vec<_>>().join(", ");
    let sentences = match verb {
        Verb::Hold => Action::Hold { reason: HoldReason::Review, note: String::new() }.preview(subject).effects,
        Verb::Cancel => Action::Cancel(Vec::new()).preview(subject).effects,
        Verb::Release if own.is_empty() => vec![words::NO_HOLD_SHOWN.to_owned()],
        Verb::Release if others.is_empty() => vec![words::releases(&names(&own)), words::GOES_TO_SITES.to_owned()],
        Verb::Release => vec![words::releases(&names(&own)), words::stays_held(&names(&others))],
    };
    let unpaid = subject.unpaid_warning().filter(|_| verb == Verb::Release && !own.is_empty());
    html! {
        (sentences.join(" "))
        @if let Some(warning) = unpaid { " " b { (warning) } }
        (hidden(&[(&format!("lines.{order_id}"), &status.lines.len().to_string())]))
        @if verb == Verb::Release {
            @for reason in own { (hidden(&[(&format!("hold.{order_id}"), &i32::from(reason).to_string())])) }
        }
    }
}

async fn confirm(stories: &Stories, visitor: &Visitor, form: &Form, verb: Verb, label: &str) -> Reply {
    let (client, keys) = (visitor.client(), form.all("key").collect::<Vec<_>>());
    let loads: Vec<_> = keys.iter().map(|key| OrderView::load(stories, visitor, key)).collect();
    let views = join_all(loads).await;
    let entry = |key: &str, view: &Result<OrderView, Reject>| {
        let subject = view.as_ref().map_err(Reject::clone).and_then(|view| view.subject(&visitor.locale));
        let note = match subject {
            Ok(subject) => html! { (hidden(&[("key", key)])) (effects(verb, &client, key, &subject)) },
            Err(_) => html! { (words::LEFT_OUT) },
        };
        row(key, note, "")
    };
    let reasons = say::HOLDS.map(|(reason, label)| (i32::from(reason).to_string(), label));
    let reasons: Vec<(&str, &str)> = reasons.iter().map(|(value, label)| (value.as_str(), *label)).collect();
    let button = words::bulk_button(label, views.iter().flatten().count());
    let list: Vec<(String, String)> = pairs(form.get("list")).collect();
    let list: Vec<(&str, &str)> = list.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
    let content = html! {
        div.card {
            ul.rows { @for (key, view) in keys.iter().zip(&views) { (entry(key, view)) } }
            @if verb == Verb::Hold {
                div.body { (Editor::new(&visitor.locale).field(&Field::choice("reason", say::REASON, &reasons))) }
            }
            footer {
                button.main { (button) }
                a.button href=(address("/orders", &list)) { (words::BACK) }
            }
        }
    };
    let fields = [("do", form.get("do")), ("list", form.get("list")), ("sure", "1")];
    Ok(visitor
        .page(Head::new(format!("{button}?")), html! { div.stack.narrow { (post_form(PATH, &fields, content)) } }))
}

async fn carry_out(
    stories: &Stories,
    visitor: &Visitor,
    form: &Form,
    verb: Verb,
    (at, order_id): (usize, String),
) -> Result<(), Reject> {
    let (request, client) = (form.request()?, visitor.client());
    let field = if verb == Verb::Hold { "reason".to_owned() } else { format!("hold.{order_id}") };
    let reasons = form.all(&field).filter_map(|number| HoldReason::try_from(number.parse::<i32>().ok()?).ok());
    let actions = verb.actions(reasons);
    if actions.is_empty() {
        return Err(Reject::new(Reason::InvalidValue, words::NO_HOLD));
    }
    let view = OrderView::load(stories, visitor, &order_id).await?;
    let subject = view.subject(&visitor.locale)?;
    check_lines_seen(&subject.standing.status, form.number(&format!("lines.{order_id}")).unwrap_or(0))?;
    for (step, action) in actions.iter().enumerate() {
        let request = nth_request(&request, at * REQUESTS_PER_ORDER + step);
        action.carry_out(&client, &order_id, &request, &subject).await?;
    }
    Ok(())
}

pub async fn submit(State(stories): State<Stories>, visitor: Visitor, form: Form) -> Reply {
    let client = visitor.client();
    let chosen = VERBS.into_iter().find(|(verb, value, ..)| *value == form.get("do") && verb.is_allowed(&client));
    let (verb, _, label, done) = chosen.ok_or_else(|| Reject::new(Reason::NotAllowed, say::NOT_YOURS))?;
    // `finish_bulk` refuses any other number of orders.
    if form.get("sure") != "1" && (1..=MAX_ORDERS).contains(&form.all("key").count()) {
        return confirm(&stories, &visitor, &form, verb, label).await;
    }
    let act = |at: usize, order_id: String| carry_out(&stories, &visitor, &form, verb, (at, order_id));
    Ok(visitor.finish_bulk(&form, "/orders", act, |count| format!("{} {done}", words::orders(count))).await)
}

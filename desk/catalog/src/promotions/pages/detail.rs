//! A promotion's overview, the frame that its tabs share, and the steps of its life.

use axum::response::Response;
use kit::store::Connection;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Editor, Field, Head, Icon, Reply, Tone, badge, card, notice, post_form, tabs};
use maud::{Html, html};
use stockmesh_office_proto::v1::{
    ChangePromotionStateRequest, DecidePromotionRequest, PromotionAction as Action, PromotionRecord,
    PromotionState as State,
};
use stockmesh_types::{Principal, Reject};

use super::{codes, description, form, list, margins, results, test_basket};
use crate::promotions::service::manage;
use crate::promotions::{self, CHANGE, DECIDE, FIGURES, PAGE, READ, link, records};

const REASON: Field = Field::text("reason", "Reason, if you reject it");

pub fn state_name(state: State) -> (Tone, &'static str) {
    match state {
        State::Unspecified | State::Draft => (Tone::Neutral, "Draft"),
        State::Waiting => (Tone::Care, "Awaiting approval"),
        State::Scheduled => (Tone::Info, "Scheduled"),
        State::Running => (Tone::Fine, "Running"),
        State::Paused => (Tone::Care, "Paused"),
        State::Ended => (Tone::Neutral, "Ended"),
    }
}

pub fn badges(record: &PromotionRecord) -> Html {
    let (tone, name) = state_name(record.state());
    html! { (badge(tone, name)) @if record.waiting.is_some() && record.state() != State::Waiting { " " (badge(Tone::Care, "Change awaits approval")) } }
}

/// The promotion that the address names.
pub async fn load(visitor: &Visitor) -> Result<PromotionRecord, Reject> {
    manage::record(&visitor.desk, visitor.query.get("id")).await
}

fn step(record: &PromotionRecord, action: Action, label: &str) -> Html {
    let is_in_menu = action == Action::Delete;
    let is_main = matches!(action, Action::Start | Action::Resume);
    post_form(
        &link(&record.promotion_id),
        &[("do", action.as_str_name())],
        html! { button.main[is_main].bare[is_in_menu] { (label) } },
    )
}

fn actions(record: &PromotionRecord) -> Html {
    let (id, state) = (record.promotion_id.as_str(), record.state());
    html! {
        details.menu { summary.button { "More actions" (Icon::DOWN) } div {
            a href=(address(form::ADDRESS, &[("copy", id)])) { "Duplicate" }
            @if matches!(state, State::Draft | State::Waiting) { (step(record, Action::Delete, "Delete draft")) }
            @else if state != State::Ended { a href=(address(PAGE, &[("id", id), ("end", "yes")])) { "End…" } }
        } }
        @if state != State::Ended { a.button href=(address(form::ADDRESS, &[("id", id)])) { "Edit" } }
        @match state {
            State::Draft => { (step(record, Action::Start, "Start")) }
            State::Scheduled | State::Running => { (step(record, Action::Pause, "Pause")) }
            State::Paused => { (step(record, Action::Resume, "Resume")) }
            State::Unspecified | State::Waiting | State::Ended => {}
        }
    }
}

/// One of a promotion's tabs.
pub fn frame(visitor: &Visitor, record: &PromotionRecord, content: Html) -> Response {
    let may_change = visitor.client().may(CHANGE);
    let mut pages = vec![(PAGE, "Overview"), (margins::ADDRESS, "Margins"), (test_basket::ADDRESS, "Test basket")];
    pages.retain(|(path, _)| *path != margins::ADDRESS || visitor.client().may(FIGURES));
    pages.extend((may_change && records::latest_rule(record).needs_code).then_some((codes::ADDRESS, "Codes")));
    let current = pages.iter().position(|(path, _)| *path == visitor.path).unwrap_or(0);
    let links =
        Vec::from_iter(pages.into_iter().map(|(path, title)| (address(path, &[("id", &record.promotion_id)]), title)));
    let head = Head::new(records::rule_of(record).name)
        .badges(badges(record))
        .actions(html! { @if may_change { (actions(record)) } });
    visitor.page(head, html! { (tabs("Promotion", &links, current)) (content) })
}

fn approval(visitor: &Visitor, record: &PromotionRecord, codes: usize, unlimited: usize) -> Html {
    let (client, requester) =
        (visitor.client(), Principal::parse(&record.requester).unwrap_or_else(Principal::insecure));
    card(
        "Approval",
        html! { div.body {
            p { "Requested by " (requester.id) ". It did not pass the margin check. " (client.waits_for("A controller decides as the second person.")) }
            @if record.waiting.as_ref().is_some_and(|plan| plan.budget_minor == 0 && plan.max_uses == 0) {
                (notice(Tone::Care, "Nothing limits its cost: it has no budget, and no total of uses."))
            }
            @if records::latest_rule(record).needs_code { p { (format!("Codes: {codes}. Without a limit of uses: {unlimited}.")) } }
            @if client.may(DECIDE) && client.is_second_to(&requester) {
                (post_form(&link(&record.promotion_id), &[("version", &record.version.to_string())], html! { div.stack {
                    (Editor::new(&visitor.locale).field(&REASON))
                    div.row { button name="do" value="reject" { "Reject" } button.main name="do" value="approve" formnovalidate { "Approve" } }
                } }))
            } @else if client.may(CHANGE) { (step(record, Action::Withdraw, "Withdraw request")) }
        } },
    )
}

fn ending(record: &PromotionRecord) -> Html {
    card(
        "End this promotion?",
        html! { div.body {
            p { "It can’t be resumed, and its single-use codes never work again. To stop it for a while, pause it." }
            div.row { (step(record, Action::End, "End for good")) a.button href=(link(&record.promotion_id)) { "Keep it" } }
        } },
    )
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(READ)?;
    let record = load(&visitor).await?;
    let (id, rule, plan) =
        (record.promotion_id.clone(), records::latest_rule(&record), record.plan.clone().unwrap_or_default());
    let has_started = !matches!(record.state(), State::Draft | State::Waiting);
    let read = move |connection: &Connection| {
        Ok((promotions::codes::count(connection, &id)?, promotions::codes::open_codes(connection, &id)?))
    };
    let ((codes, shared), may_change) = (visitor.desk.readers.read(read).await?, visitor.client().may(CHANGE));
    let sees_figures = visitor.client().may(FIGURES);
    let content = html! {
        @if may_change && has_started && record.state() != State::Ended && visitor.query.get("end") == "yes" { (ending(&record)) }
        @if !record.rejection.is_empty() { (notice(Tone::Care, format!("The last request was rejected: “{}”", record.rejection))) }
        @if rule.needs_code && codes == 0 && record.state() != State::Ended { (notice(Tone::Care, "It needs a code, and has none yet.")) }
        (description::plate(&visitor, "Summary", &plan).await?)
        @if may_change && rule.needs_code && !shared.is_empty() { p { "Discount code: " b { (shared.join(", ")) } } }
        @if sees_figures {
            @if let Some(waiting) = &record.waiting {
                @if has_started { (description::plate(&visitor, "After the change", waiting).await?) }
                div.split { (margins::brief(&visitor, rule).await.0) (approval(&visitor, &record, codes, shared.len())) }
            } @else if matches!(record.state(), State::Draft | State::Scheduled) { (margins::brief(&visitor, rule).await.0) }
            @if has_started { (results::cards(&visitor, &record).await?) }
        }
    };
    Ok(frame(&visitor, &record, content))
}

/// The outcome of a change, by the state that it left.
pub fn flash(record: &PromotionRecord) -> Flash {
    match record.state() {
        State::Waiting => {
            Flash { tone: Tone::Care, ..Flash::done("It starts once a controller approves its margins.") }
        }
        State::Draft => Flash::done("The promotion is a draft."),
        State::Ended => Flash::done("The promotion has ended."),
        state => Flash::done(format!("The promotion is {}.", state_name(state).1.to_lowercase())).with(
            if record.waiting.is_some() {
                "It keeps its old terms until a controller approves the change."
            } else {
                ""
            },
        ),
    }
}

pub async fn act(visitor: Visitor, form: Form) -> Reply {
    let (client, promotion_id) = (visitor.client(), visitor.query.get("id").to_owned());
    let back = link(&promotion_id);
    let outcome = if let Some(action) = Action::from_str_name(form.get("do")) {
        visitor.may(CHANGE)?;
        let request = ChangePromotionStateRequest { promotion_id, action: action.into() };
        manage::change_state(&client, request).await.map(|answer| answer.promotion)
    } else {
        visitor.may(DECIDE)?;
        let (expected_version, reason) = (form.number("version").unwrap_or(0), form.get(REASON.name).to_owned());
        let request =
            DecidePromotionRequest { promotion_id, expected_version, approve: form.get("do") == "approve", reason };
        manage::decide(&client, request).await.map(|answer| answer.promotion)
    };
    Ok(match outcome.transpose() {
        Some(outcome) => visitor.finish(&back, outcome.map(|record| flash(&record))),
        None => visitor.finish(list::ADDRESS, Ok(Flash::done("The draft is deleted."))),
    })
}

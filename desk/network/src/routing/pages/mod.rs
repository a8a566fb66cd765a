//! The pages of Routing, and the parts that their forms share.
//!
//! Must not know: the store's tables.

mod groups;
mod kept;
mod publish;
mod rule_form;
mod rules;
mod sites;
mod terms_form;

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Router;
use axum::response::Response;
use axum::routing::{get, post};
use kit::Desk;
use kit::store::Connection;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::{Editor, Field, Head, Tone, notice, tabs};
use maud::{Html, html};
use stockmesh_office_proto::v1::{SiteProfile, SiteStatus};
use stockmesh_types::{Reason, Reject};

pub use self::rules::{order_buttons, reorder};
use super::draft::Draft;
use super::entries::invalid;
use super::words::{Names, counted};
use super::{CARRIERS, DRAFT, GROUP, GROUPS, HISTORY, KEEP, KEPT, RULE, RULES, SITES, TERMS};
use crate::document::{is_same_title, new_name};

/// Fingerprint of the part that a form was opened with.
pub const SEEN: Field = Field::hidden("seen");
pub const SAVE: &str = "Save to the draft";
pub const SAVE_EFFECT: &str = "Orders are not affected until the draft is published.";
const TABS: [(&str, &str); 5] =
    [(RULES, "Rules"), (SITES, "Sites"), (GROUPS, "Groups"), (KEPT, "Kept stock"), (HISTORY, "History")];
/// Channels that are offered before their first order.
const USUAL_CHANNELS: [&str; 3] = ["web", "phone", "wholesale"];

pub(super) fn routes(desk: &Arc<Desk>) -> Router {
    Router::new()
        .route(RULES, get(rules::list).post(rules::act))
        .route(RULE, get(rule_form::show).post(rule_form::save))
        .route(SITES, get(sites::list))
        .route(TERMS, get(terms_form::show).post(terms_form::save))
        .route(GROUPS, get(groups::list).post(groups::remove))
        .route(GROUP, get(groups::show).post(groups::save))
        .route(KEPT, get(kept::list))
        .route("/routing/kept/remove", post(kept::remove))
        .route(KEEP, get(kept::show).post(kept::save))
        .route(DRAFT, get(publish::show).post(publish::act))
        .route(HISTORY, get(publish::history))
        .route("/routing/history/{number}", get(publish::version).post(publish::restore))
        .with_state(Arc::clone(desk))
}

/// The notice that leads to the draft, if there is one.
pub fn banner(draft: &Draft) -> Html {
    html! {
        @if !draft.conflicts.is_empty() {
            (notice(Tone::Stop, html! { "The draft conflicts with a change that was made elsewhere. " a href=(DRAFT) { "Decide" } }))
        } @else if !draft.changes.is_empty() {
            (notice(Tone::Care, html! {
                "You see the draft, with " (counted(draft.changes.len(), "change")) " not yet in force. " a href=(DRAFT) { "Review and publish" }
            }))
        }
    }
}

/// A page with the tabs of Routing.
fn tabbed(visitor: &Visitor, draft: &Draft, line: &str, actions: Html, content: Html) -> Response {
    let links = TABS.map(|(path, title)| (path.to_owned(), title));
    let current = TABS.iter().position(|(path, _)| *path == visitor.path).unwrap_or(0);
    let title = if current == 0 { "Routing" } else { TABS[current].1 };
    let head = Head::new(title).line(line).actions(if draft.may_edit {
        actions
    } else {
        html! { a.button href=(CARRIERS) { "Carriers" } }
    });
    visitor.page(head, html! { (tabs("Routing", &links, current)) (banner(draft)) (content) })
}

/// A part's name, which leads those who may edit it to its form.
pub fn form_link(draft: &Draft, href: &str, name: &str) -> Html {
    html! { @if draft.may_edit { a href=(href) { b { (name) } } } @else { b { (name) } } }
}

pub fn saved() -> Flash {
    Flash::done("Saved to the draft")
}

pub fn gone() -> Reject {
    Reject::new(Reason::UnknownDocument, "this is not in the draft any more")
}

/// The entries of a form that is opened.
pub fn form_of<K: Into<String>>(values: impl IntoIterator<Item = (K, String)>) -> Form {
    values.into_iter().map(|(name, value)| (name.into(), value)).collect()
}

pub fn yes(is_ticked: bool) -> String {
    if is_ticked { "yes" } else { "" }.to_owned()
}

/// A number for a form, in which 0 is an empty field.
pub fn unless_zero(number: u32) -> String {
    if number == 0 { String::new() } else { number.to_string() }
}

/// The value of a number field whose bounds fit.
pub fn small(editor: &Editor, field: &Field<'_>) -> Result<u32, Reject> {
    Ok(u32::try_from(editor.number(field)?).unwrap_or(0))
}

/// The value of an optional money field.
pub fn amount(editor: &Editor, field: &Field<'_>, currency_code: &str) -> Result<i64, Reject> {
    if editor.get(field).is_empty() { Ok(0) } else { editor.money(field, currency_code) }
}

/// Refuses to save a form over a change that its author has not seen.
pub fn check_seen(editor: &Editor, now: &str) -> Result<(), Reject> {
    let message = "somebody else has changed this since you opened it: saving again replaces their change";
    if editor.get(&SEEN) == now { Ok(()) } else { Err(Reject::new(Reason::PolicyChanged, message)) }
}

/// The form with its refusal. After [`check_seen`] has refused it, it can be saved again.
pub fn refused(editor: Editor, reject: Reject, now: String) -> Editor {
    let is_stale = reject.reason == Reason::PolicyChanged;
    editor.refuse(reject);
    if is_stale { editor.with(&SEEN, now) } else { editor }
}

/// Checkboxes of one name, each with its value and label.
fn ticks(form: &Form, name: &str, options: &[(String, String)]) -> Html {
    let ticked: BTreeSet<&str> = form.all(name).collect();
    html! { div.ticks { @for (value, label) in options {
        label.tick { input type="checkbox" name=(name) value=(value) checked[ticked.contains(value.as_str())]; (label) }
    } } }
}

pub fn open_sites(names: &Names) -> impl Iterator<Item = &SiteProfile> {
    names.sites.iter().filter(|site| site.status() != SiteStatus::Retired)
}

/// Open sites as options, and the chosen ones that are not open, so that saving drops none unseen.
fn site_options<'a>(names: &'a Names, chosen: impl Iterator<Item = &'a str>) -> Vec<(String, String)> {
    let mut nodes: Vec<&str> = open_sites(names).map(|site| site.node.as_str()).collect();
    let others: Vec<&str> = chosen.filter(|node| !nodes.contains(node)).collect();
    nodes.extend(others);
    nodes.into_iter().map(|node| (node.to_owned(), names.site(node))).collect()
}

/// Codes and names of the channels that orders, prices or the draft know.
async fn channels(visitor: &Visitor, draft: &Draft) -> Result<Vec<(String, String)>, Reject> {
    let read = |connection: &Connection| {
        let priced = desk_catalog::prices::markets(connection)?.into_iter().map(|(channel, _)| channel);
        Ok(priced.chain(desk_orders::orders::list::channels(connection)?).collect::<BTreeSet<String>>())
    };
    let mut codes = visitor.desk.readers.read(read).await?;
    codes.extend(USUAL_CHANNELS.map(str::to_owned));
    codes.extend(draft.data.channels.iter().map(|terms| terms.channel.clone()));
    codes.extend(draft.data.rules.iter().flat_map(|rule| &rule.conditions).flat_map(|of| of.channels.clone()));
    codes.remove("");
    Ok(codes.into_iter().map(|code| (code.clone(), visitor.locale.channel(&code))).collect())
}

/// The code of a typed channel, which need not have had an order yet.
fn channel_code(known: &[(String, String)], typed: &str) -> Result<String, Reject> {
    match known.iter().find(|(code, name)| is_same_title(name, typed) || is_same_title(code, typed)) {
        Some((code, _)) => Ok(code.clone()),
        None if typed.is_ascii() && typed.contains(char::is_alphanumeric) => Ok(new_name(typed, |_| false)),
        None => Err(invalid("write the channel as its orders name it, in the letters a to z and digits")),
    }
}

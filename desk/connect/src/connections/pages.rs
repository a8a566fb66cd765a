//! Settings → Connections: the list, and one connection with its waiting work and its actions.

use std::sync::Arc;

use axum::Router;
use axum::extract::{FromRef, State};
use axum::routing::get;
use kit::Desk;
use kit::rpc::Services;
use kit::web::flash::Flash;
use kit::web::locale::Locale;
use kit::web::page::sentence;
use kit::web::problem::for_people;
use kit::web::request::{Form, Visitor, address, encoded};
use kit::web::{
    Cell, Column, Editor, Field, Head, List, Reply, Table, Tone, action, badge, card, export_menu, facts, hidden,
    notice, post_form,
};
use maud::{Html, html};
use stockmesh_office_proto::v1::{ConnectionHealth as Health, ConnectionKind as Kind, ConnectionStatus};
use stockmesh_types::{BusinessDate, Reason, Reject};

use super::actions::{Action, Calls};
use super::backlog::{self, Work};
use super::{ADDRESS, SHOW, health, texts as say};
use crate::partners::setup as partner_setup;
use crate::shops;
use crate::shops::setup::pages::{SHOP, of_shop};

const ONE: &str = "/settings/connections/connection";
const SHOW_ORDER: &str = "stockmesh.desk.v1.OrderStoryService/GetOrderStory";

const LIST: List = List {
    views: &[("all", say::ALL, ""), ("attention", say::ATTENTION, "")],
    filters: &[(Field::search("q", say::FILTER), "")],
    empty: say::EMPTY,
};
const SEND_TO: Field = Field::text("address", say::SEND_TO);
const SINCE: Field = Field::date("since", say::SINCE);
const NOTE: Field = Field::text("note", say::NOTE).optional();

#[derive(Clone)]
struct Pages {
    desk: Arc<Desk>,
    services: Arc<Services>,
}

impl FromRef<Pages> for Arc<Desk> {
    fn from_ref(pages: &Pages) -> Self {
        Self::clone(&pages.desk)
    }
}

pub fn routes(desk: &Arc<Desk>) -> Router {
    let pages = Pages { desk: Arc::clone(desk), services: Arc::new(Services::new(desk)) };
    Router::new().route(ADDRESS, get(list)).route(ONE, get(show).post(act)).with_state(pages)
}

fn kind_word(kind: Kind) -> String {
    kind.as_str_name().trim_start_matches("CONNECTION_KIND_").to_lowercase()
}

fn address_of(one: &ConnectionStatus) -> String {
    address(ONE, &[("kind", kind_word(one.kind()).as_str()), ("name", one.name.as_str())])
}

fn title(locale: &Locale, one: &ConnectionStatus) -> String {
    match one.kind() {
        Kind::Site => locale.site(&one.name),
        kind if one.name.is_empty() => say::kind(kind).to_owned(),
        Kind::Payments | Kind::Carrier => sentence(&one.name),
        _ => one.name.clone(),
    }
}

fn health_cell(one: &ConnectionStatus) -> Cell {
    let (tone, word) = say::health(one.health());
    Cell::text(word).shown(badge(tone, word))
}

fn count_cell(count: u64) -> Cell {
    if count == 0 { Cell::default() } else { Cell::number(count) }
}

#[rustfmt::skip]
fn table(visitor: &Visitor) -> Table<'static, ConnectionStatus> {
    let (locale, sees_setup) = (visitor.locale.clone(), visitor.client().may(shops::setup::SHOW));
    // Among shops, only stored ones have a host.
    let link = move |one: &ConnectionStatus| if sees_setup && one.kind() == Kind::Shop && !one.host.is_empty() { of_shop(SHOP, &one.name) } else { address_of(one) };
    let edits_partners = visitor.client().may(partner_setup::CHANGE);
    let link = move |one: &ConnectionStatus| if edits_partners && one.kind() == Kind::Partner && !one.host.is_empty() { partner_setup::address_of(&one.name) } else { link(one) };
    Table::<ConnectionStatus>::new()
        .column(Column::new(say::CONNECTION, "connection").sort("connection"), move |one| Cell::text(title(&locale, one)).link(link(one)).note(for_people(&one.trouble)))
        .column(Column::new(say::KIND, "type").sort("type"), |one| Cell::text(say::kind(one.kind())))
        .column(Column::new(say::STATUS, "status").sort("status"), health_cell)
        .column(Column::new(say::LAST_SUCCESS, "last_success"), |one| if one.success_time_ms > 0 { Cell::time(one.success_time_ms) } else { Cell::default() })
        .column(Column::new(say::WAITING, "waiting"), |one| count_cell(one.waiting))
        .column(Column::new(say::PROBLEMS, "problems"), |one| count_cell(one.problems))
}

async fn list(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let list = LIST.open(&visitor, table(&visitor))?;
    let mut rows = health::list(&visitor.client()).await?;
    let to_check = rows.iter().filter(|one| health::needs_attention(one)).count();
    let line = if to_check == 0 { say::ALL_WELL.to_owned() } else { say::to_check(to_check, rows.len()) };
    if list.selection().view == "attention" {
        rows.retain(health::needs_attention);
    }
    rows.sort_by_key(|one| (!health::needs_attention(one), one.kind() == Kind::Site));
    let rows = list.matching(rows);
    if list.is_export() {
        return list.export_rows("connections", &rows).await;
    }
    let buttons = html! {
        (export_menu(&visitor))
        (partner_setup::add_menu(&visitor))
        @if visitor.client().may(shops::setup::CHANGE) { a.button.main href=(shops::setup::CHOOSE) { (say::CONNECT_SHOP) } }
    };
    Ok(visitor.page(Head::new(say::CONNECTIONS).line(line).actions(buttons), list.card_of_rows(&rows, html! {})?))
}

/// The connection that the address names.
async fn find(visitor: &Visitor) -> Result<ConnectionStatus, Reject> {
    let all = health::list(&visitor.client()).await?;
    let is_named = |one: &ConnectionStatus| {
        kind_word(one.kind()) == visitor.query.get("kind") && one.name == visitor.query.get("name")
    };
    all.into_iter().find(is_named).ok_or_else(|| Reject::new(Reason::InvalidValue, say::UNKNOWN))
}

fn work_entry(visitor: &Visitor, here: &str, work: &Work) -> Html {
    let client = visitor.client();
    let actions: Vec<Action> = work.actions.iter().copied().filter(|one| client.may(one.method())).collect();
    let buttons = html! {
        @if actions.contains(&Action::SettleFile) { (Editor::new(&visitor.locale).field(&NOTE)) }
        div.row { @for one in &actions { button name="do" value=(one.name()) { (one.button()) } } }
    };
    html! {
        div.body {
            p {
                @if !work.order_id.is_empty() && client.may(SHOW_ORDER) { a href={ "/orders/" (encoded(&work.order_id)) } { (work.title) } } @else { b { (work.title) } }
                @if work.since_ms > 0 { " " small { (visitor.locale.time(work.since_ms)) } }
            }
            @for line in work.lines.iter().filter(|line| !line.is_empty()) { p.quiet { (visitor.locale.with_site_names(&for_people(line))) } }
            @if !actions.is_empty() { (post_form(here, &[("subject", work.subject.as_str())], buttons)) }
        }
    }
}

/// The actions on a connection as a whole, each with its consequence and its field.
fn own_actions(one: &ConnectionStatus) -> Vec<(Action, &'static str, Option<Field<'static>>)> {
    match one.kind() {
        Kind::Mail if one.health() != Health::Unspecified => {
            vec![(Action::TestMail, say::TEST_MAIL_EFFECT, Some(SEND_TO))]
        }
        Kind::Webhook => {
            let resume = (one.health() == Health::Failing).then_some((Action::ResumeWebhook, say::RESUME_EFFECT, None));
            let always = [
                (Action::TestWebhook, say::TEST_WEBHOOK_EFFECT, None),
                (Action::ReplayWebhook, say::REPLAY_EFFECT, Some(SINCE)),
                (Action::DeleteWebhook, say::DELETE_EFFECT, None),
            ];
            resume.into_iter().chain(always).collect()
        }
        _ => Vec::new(),
    }
}

/// The page. `refused`: an action's form as it was sent.
async fn page(calls: &Calls<'_>, one: &ConnectionStatus, refused: Option<(Action, &Form, &Reject)>) -> Reply {
    let (visitor, here) = (calls.visitor, address_of(one));
    let (client, locale, is_set_up) = (visitor.client(), &visitor.locale, one.health() != Health::Unspecified);
    let work = if is_set_up { backlog::of(calls, one.kind(), &one.name).await? } else { None };
    let mut actions = own_actions(one);
    actions.retain(|(one, ..)| client.may(one.method()));
    let forms = html! {
        @for (at, (own, effect, field)) in actions.iter().enumerate() {
            @let sent = refused.filter(|(sent, ..)| sent == own).map(|(_, form, reject)| (form, reject));
            @let editor = Editor::retry(locale, sent);
            @let content = html! { (hidden(&[("do", own.name())])) @if let Some(field) = field { (editor.field(field)) } p.quiet { (effect) } button { (own.button()) } };
            (action(own.button(), sent.is_some() || (at == 0 && refused.is_none()), editor.form(&here, content)))
        }
    };
    let count = |count: u64| if count == 0 { String::new() } else { count.to_string() };
    let success = html! { @if one.success_time_ms > 0 { (locale.time(one.success_time_ms)) } };
    let details = facts(&[
        (say::KIND, &say::kind(one.kind())),
        (say::HOST, &one.host),
        (say::LAST_SUCCESS, &success),
        (say::WAITING, &count(one.waiting)),
        (say::PROBLEMS, &count(one.problems)),
    ]);
    let main = html! {
        @if !is_set_up && !matches!(one.kind(), Kind::Shop | Kind::Partner) { (notice(Tone::Neutral, say::NOT_SET_UP)) }
        @if !one.trouble.is_empty() { (notice(Tone::Stop, for_people(&one.trouble))) }
        @if work.is_none() && one.problems > 0 { (notice(Tone::Care, say::FOR_OTHERS)) }
        div.split {
            div.stack {
                @if let Some(work) = &work {
                    (card(say::WORK, html! {
                        @if work.is_empty() { p.empty { (say::NO_WORK) } }
                        @for entry in work { (work_entry(visitor, &here, entry)) }
                        @if work.len() >= backlog::MAX as usize { footer { small { (say::first(backlog::MAX)) } } }
                    }))
                }
                (card(say::DETAILS, details))
            }
            div.stack { @if !actions.is_empty() { (card(say::ACTIONS, forms)) } }
        }
    };
    let (tone, word) = say::health(one.health());
    Ok(visitor.page(Head::new(title(locale, one)).badges(badge(tone, word)), main))
}

async fn show(State(pages): State<Pages>, visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let one = find(&visitor).await?;
    page(&Calls { services: &pages.services, visitor: &visitor }, &one, None).await
}

async fn run(calls: &Calls<'_>, chosen: Action, name: &str, form: &Form) -> Result<Flash, Reject> {
    let locale = &calls.visitor.locale;
    let editor = Editor::submitted(locale, form);
    let subject = match chosen {
        Action::TestMail => editor.text(&SEND_TO)?,
        // 0 would mean "from where it stopped".
        Action::ReplayWebhook => locale.first_moment(BusinessDate::parse(&editor.text(&SINCE)?)?).max(1).to_string(),
        _ => form.get("subject").to_owned(),
    };
    let note = editor.text(&NOTE)?;
    chosen.run(calls, name.to_owned(), subject, note).await
}

async fn act(State(pages): State<Pages>, visitor: Visitor, form: Form) -> Reply {
    visitor.may(SHOW)?;
    let chosen = Action::named(form.get("do")).ok_or_else(|| Reject::new(Reason::MissingField, say::NO_ACTION))?;
    visitor.may(chosen.method())?;
    let one = match find(&visitor).await {
        Ok(one) => one,
        // It was deleted meanwhile, perhaps by this very form.
        Err(reject) => return Ok(visitor.finish(ADDRESS, Err(reject))),
    };
    let calls = Calls { services: &pages.services, visitor: &visitor };
    match run(&calls, chosen, &one.name, &form).await {
        Err(reject) if matches!(chosen, Action::TestMail | Action::ReplayWebhook) => {
            page(&calls, &one, Some((chosen, &form, &reject))).await
        }
        Ok(done) if chosen == Action::DeleteWebhook => Ok(visitor.finish(ADDRESS, Ok(done))),
        outcome => Ok(visitor.finish(&address_of(&one), outcome)),
    }
}

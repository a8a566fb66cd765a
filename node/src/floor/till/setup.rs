//! A store's tills: their drawers, card readers and devices, and the returns policy on their receipts. The journal's file stores them.
//!
//! Must not know: cash totals, payments.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use maud::{Html, html};
use rusqlite::{Connection, OptionalExtension, params};
use stockmesh_proto::desk::v1::{CardReader, ListCardReadersRequest};
use stockmesh_service::web::forms::encoded;
use stockmesh_types::{NodeId, Reason, Reject};

use super::counter;
use crate::floor::desk::{SLOW, ask};
use crate::floor::frame::page::{Head, page, redirect, refused};
use crate::floor::people::{Person, path};
use crate::floor::receipts::{MANAGES, till_name};
use crate::floor::steps::Form;
use crate::floor::{Floor, drawer, query};

pub(in crate::floor) const TABLES: &str = "
CREATE TABLE IF NOT EXISTS till (drawer TEXT PRIMARY KEY, reader TEXT NOT NULL, label TEXT NOT NULL) STRICT;
CREATE TABLE IF NOT EXISTS policy (id INTEGER PRIMARY KEY CHECK (id = 1), text TEXT NOT NULL) STRICT;
";
const MOST_TILLS: usize = 50;
const MAX_POLICY: usize = 400;

/// A till's card reader; empty: it has none.
#[derive(Clone, Debug, Default)]
pub(in crate::floor) struct Reader {
    pub id: String,
    pub label: String,
}

#[derive(Clone, Debug, Default)]
pub(in crate::floor) struct Setup {
    /// By drawer. The settings' drawers are here only once they had a reader.
    tills: BTreeMap<String, Reader>,
    pub policy: String,
}

impl Setup {
    pub fn load(file: &Connection) -> rusqlite::Result<Self> {
        let mut select = file.prepare("SELECT drawer, reader, label FROM till")?;
        let tills = select.query_map([], |row| Ok((row.get(0)?, Reader { id: row.get(1)?, label: row.get(2)? })))?;
        let policy = file.query_row("SELECT text FROM policy", [], |row| row.get(0)).optional()?;
        Ok(Self { tills: tills.collect::<Result<_, _>>()?, policy: policy.unwrap_or_default() })
    }

    pub fn reader(&self, drawer: &str) -> Option<Reader> {
        self.tills.get(drawer).filter(|reader| !reader.id.is_empty()).cloned()
    }
}

impl Floor {
    pub(in crate::floor) fn setup(&self, node: &NodeId) -> Arc<Setup> {
        self.journals.get(node).map(|journal| journal.setup()).unwrap_or_default()
    }

    fn configured_drawers(&self) -> &[String] {
        self.settings.counter.as_ref().map(|counter| counter.drawers.as_slice()).unwrap_or_default()
    }

    /// The drawers of a site's tills: those of the settings, then those that people added.
    pub(in crate::floor) fn drawers(&self, node: &NodeId) -> Vec<String> {
        let (configured, setup) = (self.configured_drawers(), self.setup(node));
        let mut added: Vec<_> = setup.tills.keys().filter(|name| !configured.contains(name)).cloned().collect();
        added.sort_by_key(String::len);
        [configured.to_vec(), added].concat()
    }
}

/// Sends a device that belongs to no till to the choice of one. With the settings' drawers alone, it belongs to the first.
pub(in crate::floor) fn unassigned(floor: &Floor, person: &Person, headers: &HeaderMap, uri: &Uri) -> Option<Response> {
    let has_added = floor.drawers(&person.node).len() > floor.configured_drawers().len();
    let then = uri.path_and_query().map_or("/sell", |path| path.as_str());
    (has_added && counter::chosen_drawer(floor, person, headers).is_none())
        .then(|| redirect(&format!("/till/choose?then={}", encoded(then))))
}

/// Asks which till this device is.
pub(super) async fn choose(State(floor): State<Arc<Floor>>, person: Person, uri: Uri) -> Response {
    let (t, then) = (person.texts, query(&uri, "then"));
    let main = html! {
        section.plate { h1 { (t.till.which_till) } p { (t.till.which_till_why) } }
        form method="post" action="/drawer/use" {
            input type="hidden" name="then" value=(if then.is_empty() { "/sell" } else { path(&then) });
            @for name in floor.drawers(&person.node) { button name="name" value=(name) { (till_name(t, &name)) } }
        }
    };
    page(
        &floor,
        &person,
        Head { title: t.till.tills, ..Head::default() },
        &main,
        &html! { a.button href="/" { (t.home) } },
    )
}

async fn readers(floor: &Floor, person: &Person) -> Result<Vec<CardReader>, Reject> {
    Ok(ask!(floor.desk, SLOW, list_card_readers, ListCardReadersRequest { node: person.node.to_string() })?.readers)
}

/// The name of the next till. A removed till's name stays with its receipts and counts.
async fn next_drawer(floor: &Floor, person: &Person) -> Result<String, Reject> {
    let used = floor.look(person, MANAGES, |view| Ok(view.archive.drawers())).await?;
    let names = used.into_iter().map(|(name, _)| name.to_string()).chain(floor.drawers(&person.node));
    let highest = names.filter_map(|name| name.strip_prefix("till-")?.parse::<u16>().ok()).max();
    Ok(format!("till-{}", u32::from(highest.unwrap_or(0)) + 1))
}

async fn change(floor: &Floor, person: &Person, form: &Form) -> Result<(), Reject> {
    floor.judged(person, MANAGES)?;
    let (t, all, drawer) = (&person.texts.till, floor.drawers(&person.node), form.get("drawer").to_owned());
    let refuse = |text: &str| Err(Reject::new(Reason::InvalidValue, text));
    let journal = floor.journal(&person.node).await?;
    let put = |drawer: String, Reader { id, label }| {
        journal
            .change_setup(move |file| file.execute("REPLACE INTO till VALUES (?1, ?2, ?3)", params![drawer, id, label]))
    };
    match form.get("does") {
        "policy" if form.get("policy").chars().count() > MAX_POLICY => {
            refuse(&person.texts.n(t.policy_too_long, MAX_POLICY))
        }
        "policy" => {
            let text =
                form.get("policy").replace(char::is_control, " ").split_whitespace().collect::<Vec<_>>().join(" ");
            journal.change_setup(move |file| file.execute("REPLACE INTO policy VALUES (1, ?1)", [text])).await
        }
        // The form names the till that it adds, so a second tap adds none.
        "add" if all.contains(&drawer) => Ok(()),
        "add" if all.len() >= MOST_TILLS => refuse(&person.texts.n(t.most_tills, MOST_TILLS)),
        "add" => put(next_drawer(floor, person).await?, Reader::default()).await,
        "remove" if floor.configured_drawers().contains(&drawer) => refuse(t.till_is_fixed),
        "remove"
            if drawer::drawers(floor, person)
                .await?
                .iter()
                .any(|one| one.drawer == drawer && one.opened_time_ms > 0) =>
        {
            refuse(t.count_before_removing)
        }
        "remove" => {
            journal.change_setup(move |file| file.execute("DELETE FROM till WHERE drawer = ?1", [drawer])).await
        }
        "reader" if !all.contains(&drawer) => refuse(t.no_such_till),
        "reader" if form.get("reader").is_empty() => put(drawer, Reader::default()).await,
        "reader" => match readers(floor, person).await?.into_iter().find(|one| one.reader == form.get("reader")) {
            Some(CardReader { reader: id, label, .. }) => put(drawer, Reader { id, label }).await,
            None => refuse(t.no_such_reader),
        },
        other => Err(Reject::new(Reason::InvalidValue, format!("{other:?} is no change of tills")).field("does")),
    }
}

fn form(does: &str, drawer: &str, content: Html) -> Html {
    html! {
        form method="post" action="/tills" {
            input type="hidden" name="does" value=(does);
            input type="hidden" name="drawer" value=(drawer);
            (content)
        }
    }
}

async fn show(floor: &Floor, person: &Person, headers: &HeaderMap, outcome: Result<bool, (Reject, &Form)>) -> Response {
    let next = match next_drawer(floor, person).await {
        Ok(next) => next,
        Err(reject) => return refused(floor, person, &reject),
    };
    let (t, setup, listed) = (person.texts, floor.setup(&person.node), readers(floor, person).await);
    let typed = outcome.as_ref().err().map(|(_, form)| form.get("policy")).filter(|text| !text.is_empty());
    let (own, offered) = (counter::drawer(floor, person, headers), listed.clone().unwrap_or_default());
    let reader_form = |name: &str, current: Option<Reader>| {
        let is_current = |one: &CardReader| current.as_ref().is_some_and(|current| current.id == one.reader);
        form(
            "reader",
            name,
            html! {
                label for={ "reader-" (name) } { (t.till.card_reader) }
                div.field {
                    select id={ "reader-" (name) } name="reader" {
                        option value="" { (t.till.till_standalone) }
                        @if let Some(gone) = current.as_ref().filter(|_| !offered.iter().any(is_current)) { option value=(gone.id) selected { (gone.label) } }
                        @for one in &offered {
                            option value=(one.reader) selected[is_current(one)] { (one.label) @if !one.online { " (" (t.till.reader_offline) ")" } }
                        }
                    }
                    button { (t.till.save) }
                }
            },
        )
    };
    let main = html! {
        @match &outcome {
            Ok(false) => {},
            Ok(true) => p.said.fine role="status" { (t.warehouse.saved) },
            Err((reject, _)) => p.said.stop role="alert" { (t.refusal(reject)) },
        }
        h1 { (t.till.tills) }
        @match &listed {
            Err(reject) => p { (t.refusal(reject)) },
            Ok(found) if found.is_empty() => p { (t.till.no_readers) },
            Ok(_) => {},
        }
        @for name in floor.drawers(&person.node) {
            section.till {
                h2 { (till_name(t, &name)) @if name == own { " · " (t.till.this_device) } }
                @if !offered.is_empty() || setup.reader(&name).is_some() { (reader_form(&name, setup.reader(&name))) }
                @if !floor.configured_drawers().contains(&name) {
                    (form("remove", &name, html! { button { (t.n(t.till.remove_till, till_name(t, &name))) } }))
                }
            }
        }
        (form("add", &next, html! { button { (t.n(t.till.add_till, till_name(t, &next))) } }))
        (form("policy", "", html! {
            label for="policy" { (t.till.returns_policy) }
            div.field { input id="policy" name="policy" value=(typed.unwrap_or(&setup.policy)) maxlength=(MAX_POLICY) autocomplete="off"; button { (t.till.save) } }
        }))
    };
    let foot = html! { a.button href="/printer" { (t.receipts.printer) } a.button href="/till/choose" { (t.till.change_till) } };
    let status = if outcome.is_ok() { StatusCode::OK } else { StatusCode::CONFLICT };
    (status, page(floor, person, Head { title: t.till.tills, ..Head::default() }, &main, &foot)).into_response()
}

pub(super) async fn tills(State(floor): State<Arc<Floor>>, person: Person, headers: HeaderMap, uri: Uri) -> Response {
    show(&floor, &person, &headers, Ok(query(&uri, "saved") == "yes")).await
}

pub(super) async fn submit(
    State(floor): State<Arc<Floor>>,
    person: Person,
    headers: HeaderMap,
    form: Form,
) -> Response {
    match change(&floor, &person, &form).await {
        Ok(()) => redirect("/tills?saved=yes"),
        Err(reject) => show(&floor, &person, &headers, Err((reject, &form))).await,
    }
}

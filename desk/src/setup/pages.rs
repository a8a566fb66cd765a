//! The checklist, its pointer on the overview, the page that waits for a restart, and parts that all forms of set-up share.

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use desk_base::{backups, launcher};
use desk_catalog::items;
use kit::web::flash::Flash;
use kit::web::page::bare;
use kit::web::request::{Form, Visitor};
use kit::web::{Editor, Field, Head, Icon, Reply, Tone, card, meter, notice, post_form};
use maud::{Html, html};
use ring::digest::{SHA256, digest};
use stockmesh_office_proto::v1::{BusinessProfile, GetSetupResponse, SetupStep};
use stockmesh_types::{Reason, Reject};

use super::{ADDRESS, CHANGE, SHOW, WAIT, change, checklist, sites, texts as say, watch};

/// Version of the settings that a form showed.
pub const VERSION: Field = Field::hidden("version");
const SHOW_PEOPLE: &str = "stockmesh.office.v1.PeopleService/ListPeople";

/// A page that reloads by itself would meet a closed port, and stay on the browser's error page.
const SCRIPT: &str = "const next = document.getElementById('next').href;
const ask = async () => {
  const answer = await fetch(next, { redirect: 'manual' }).catch(() => null);
  if (answer && answer.status !== 202 && answer.status < 500) return location.replace(next);
  const page = new DOMParser().parseFromString(await answer?.text().catch(() => '') ?? '', 'text/html');
  const [shown, fresh] = [document, page].map((it) => it.getElementById('progress'));
  if (fresh && fresh.innerHTML !== shown.innerHTML) shown.replaceChildren(...fresh.childNodes);
  setTimeout(ask, 500);
};
setTimeout(ask, 1000);";

/// A step's page, if the visitor may open it.
fn link(visitor: &Visitor, step: &SetupStep) -> Option<String> {
    match step.name.as_str() {
        "items" => visitor.client().may(items::SUBMIT).then(|| "/items/import".to_owned()),
        "staff" => visitor.client().may(SHOW_PEOPLE).then(|| "/settings/people".to_owned()),
        name @ ("recovery_key" | "storage") => backups::step_address(visitor, name).map(str::to_owned),
        "shop" => Some("/settings/connections".to_owned()),
        name => Some(format!("{ADDRESS}/{name}")),
    }
}

fn next(steps: &[SetupStep]) -> Option<&SetupStep> {
    steps.iter().find(|step| !step.done && !step.skippable)
}

fn checklist_card(visitor: &Visitor, steps: &[SetupStep]) -> Html {
    let (done, next) = (steps.iter().filter(|step| step.done).count(), next(steps));
    html! {
        nav.card aria-label=(say::STEPS) {
            header { h2 { (say::steps_done(done, steps.len())) } }
            div.body { (meter(done as i64, steps.len() as i64)) }
            ol.checklist {
                @for (at, step) in steps.iter().enumerate() {
                    li { a href=[link(visitor, step)] aria-current=[(Some(step) == next).then_some("step")] {
                        @if step.done { span.mark.done { (Icon::CHECK) span.unseen { (say::DONE) } } } @else { span.mark { (at + 1) } }
                        " " span.what { (say::step(&step.name).0) " " small { @if step.skippable && !step.done { (say::OPTIONAL) " " } (step.note) } }
                    } }
                }
            }
        }
    }
}

async fn problems(visitor: &Visitor) -> Result<Html, Reject> {
    let findings = visitor.desk.get::<watch::Findings>();
    let (notices, may_dismiss) = (findings.notices(), visitor.client().may(CHANGE));
    let notices = visitor.desk.readers.read(move |connection| Ok(notices.open(connection)?)).await?;
    Ok(html! {
        @for problem in findings.lasting() { (notice(Tone::Care, &problem.text)) }
        @for one in &notices {
            @let since = one.since_ms.to_string();
            @let form = post_form(ADDRESS, &[("notice", &one.id), ("since", &since)], html! { button { (say::DISMISS) } });
            (notice(Tone::Care, html! { (one.text) @if may_dismiss { (form) } }))
        }
    })
}

pub async fn dismiss(visitor: Visitor, form: Form) -> Reply {
    visitor.may(CHANGE)?;
    let (id, since_ms) = (form.get("notice").to_owned(), form.number::<i64>("since").unwrap_or_default());
    let (notices, by) =
        (visitor.desk.get::<watch::Findings>().notices(), visitor.credentials.caller.principal().clone());
    let outcome = visitor.desk.writer.run(move |connection| notices.dismiss(connection, &by, &id, since_ms)).await;
    Ok(visitor.finish(ADDRESS, outcome.map(|()| Flash::done(say::DISMISSED))))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let GetSetupResponse { steps, business } = checklist::get(&visitor.client()).await?;
    let (has_launcher, business) = (business.is_some(), business.unwrap_or_default());
    let main = html! {
        (problems(&visitor).await?)
        div.split.flip {
            (checklist_card(&visitor, &steps))
            div.stack {
                @if let Some(step) = next(&steps) {
                    @let (title, help, button) = say::step(&step.name);
                    (card(&say::next(title), html! {
                        div.body { p { (help) } }
                        @if let Some(href) = link(&visitor, step) { footer { a.button.main href=(href) { (button) } } }
                    }))
                } @else if has_launcher { (card(say::READY, html! { div.body { p { (say::READY_HELP) } } })) }
                @if !has_launcher { (notice(Tone::Neutral, say::NO_LAUNCHER)) }
                (sites::floors(&visitor, &business))
                @if !business.sites.is_empty() || !has_launcher { (desk_books::opening_balances::pointer(&visitor)) }
            }
        }
    };
    let line = if next(&steps).is_some() { say::CARRY_ON } else { say::FINISHED };
    Ok(visitor.page(Head::new(say::SETUP).line(line), main))
}

/// A notice for the overview while a needed step is open.
pub async fn pointer(visitor: &Visitor) -> Result<Html, Reject> {
    let client = visitor.client();
    if !client.may(CHANGE) || launcher::service(&visitor.desk).is_none() {
        return Ok(html! {});
    }
    let steps = checklist::get(&client).await?.steps;
    Ok(html! {
        @if let Some(step) = next(&steps) {
            (notice(Tone::Info, html! { b { (say::UNFINISHED) } " " (say::next(say::step(&step.name).0)) ". " a href=(ADDRESS) { (say::CONTINUE) } }))
        }
    })
}

/// The page that waits until `next` has an answer other than this page.
pub fn waiting_page(next: &str, progress: Html) -> Response {
    let main = html! {
        div.door.card { div.body {
            h1 { (say::APPLYING) } p { (say::APPLYING_HELP) }
            div.stack id="progress" role="status" { (progress) }
            a.button id="next" href=(next) { (say::CHECK_AGAIN) }
        } }
        script { (Html::from_already_escaped_const(SCRIPT)) }
    };
    let hash = BASE64_STANDARD.encode(digest(&SHA256, SCRIPT.as_bytes()));
    let policy = format!(
        "default-src 'none'; style-src 'self'; script-src 'sha256-{hash}'; connect-src 'self'; frame-ancestors 'none'; base-uri 'none'"
    );
    (StatusCode::ACCEPTED, [("content-security-policy", policy)], bare(say::APPLYING, main)).into_response()
}

/// Ends a form that the launcher took. The waiting page is the answer itself: a redirect could reach the desk too late.
pub fn finish(visitor: &Visitor, business: &BusinessProfile, outcome: Flash) -> Response {
    if business.changing { waiting_page(WAIT, html! {}) } else { visitor.finish(ADDRESS, Ok(outcome)) }
}

/// Stands in for a form of the business while services restart. The desk restarts last, and would cut off a save.
pub fn after_restart(visitor: &Visitor) -> Response {
    waiting_page(&visitor.query.address_with(&visitor.path, &[]), html! {})
}

pub async fn wait(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let business = change::business(&visitor.desk).await?;
    if !visitor.query.get("site").is_empty() {
        return Ok(sites::finish(&visitor, &business));
    }
    let outcome = if business.undone.is_empty() {
        Flash::done(say::SAVED)
    } else {
        Flash::refused(say::UNDONE, &Reject::new(Reason::InvalidValue, business.undone.as_str()))
    };
    Ok(finish(&visitor, &business, outcome))
}

/// A value that can't be changed here, in place of its field.
pub fn read_only(label: &str, value: &str, why: &str) -> Html {
    html! { div.field { span { (label) } b { @if value.is_empty() { (say::NOT_SET) } @else { (value) } } @if !why.is_empty() { small { (why) } } } }
}

/// Notes a refusal. After one for a change by somebody else, the person knows of it, and may save again.
pub fn refused(editor: Editor, reject: Reject, version: u64) -> Editor {
    let is_stale = reject.reason == Reason::RevisionChanged;
    editor.refuse(reject);
    if is_stale { editor.with(&VERSION, version.to_string()) } else { editor }
}

/// The version for a refused form. During a restart it is a stale one, for the reason of [`after_restart`].
pub fn settled_version(business: &BusinessProfile) -> u64 {
    business.version.saturating_sub(business.changing.into())
}

pub fn seen_version(editor: &Editor) -> u64 {
    editor.get(&VERSION).parse().unwrap_or(u64::MAX)
}

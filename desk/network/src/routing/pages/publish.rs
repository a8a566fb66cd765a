//! The draft's page, with its changes, conflicts and problems; and the history of versions.
//!
//! Must not know: the forms that edit the draft.

use axum::extract::Path;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Cell, Column, Head, Reply, Table, Tone, badge, card, card_with, link_row, notice, post_form, row};
use maud::{Html, html};
use stockmesh_proto::coordinator::v1::NetworkData;
use stockmesh_types::{Reason, Reject};

use super::{SEEN, tabbed};
use crate::routing::changes::{Change, changes, compare};
use crate::routing::draft::{Draft, Version, fingerprint, versions};
use crate::routing::entries::invalid;
use crate::routing::review::{Finding, warnings};
use crate::routing::words::counted;
use crate::routing::{DRAFT, HISTORY, READ, RULES, SET};

const PAGE: usize = 20;
/// Changes that the history names for a version.
const SUMMARISED: usize = 3;
const NOT_SET: &str = "Not set";

fn or<'a>(words: &'a str, none: &'a str) -> &'a str {
    if words.is_empty() { none } else { words }
}

fn change_table(visitor: &Visitor, changes: &[Change]) -> Html {
    let table = Table::<Change>::new()
        .column("What", |one| Cell::text(&one.what))
        .column(Column::page_only("Before").class("third full"), |one| {
            Cell::markup(html! { span.quiet { (or(&one.before, NOT_SET)) } })
        })
        .column(Column::page_only("After").class("third full"), |one| Cell::text(or(&one.after, "Removed")));
    html! { @if changes.is_empty() { p.empty { "Nothing that affects orders has changed." } } @else { (table.render(&visitor.locale, changes)) } }
}

fn findings(title: &str, mark: Html, found: &[Finding]) -> Html {
    html! { @if !found.is_empty() {
        (card_with(title, mark, html! { ul.rows.roomy { @for Finding { what, href, message } in found {
            (row(html! { @if href.is_empty() { b { (what) } } @else { a href=(href) { b { (what) } } } p { (message) } }, "", ""))
        } } }))
    } }
}

/// Stands for all that the draft's page shows, so that nobody publishes or discards a change unseen.
fn seen(draft: &Draft) -> String {
    format!("{}-{}", fingerprint(&draft.data), draft.version)
}

fn conflicts(draft: &Draft) -> Html {
    let choice = |at: usize, side: &str, label: &str, words: &str| {
        html! { label.option { input type="radio" name={ "conflict" (at) } value=(side) required; span { b { (label) } span { (or(words, NOT_SET)) } } } }
    };
    let choices = html! {
        @for (at, one) in compare(&draft.names, &draft.data, &draft.in_force, &draft.conflicts).iter().enumerate() {
            div.body { fieldset { legend { (one.what) } div.fields {
                (choice(at, "draft", "In the draft", &one.before)) (choice(at, "published", "Published meanwhile", &one.after))
            } } }
        }
        div.body { div.row {
            button.main name="do" value="decide" { "Keep the chosen" }
            button name="do" value="draft" formnovalidate { "Keep all of the draft" }
            button name="do" value="published" formnovalidate { "Keep all of the published" }
        } }
    };
    let note =
        html! { small { "These were changed both in the draft and elsewhere. All other changes of both stay." } };
    card_with("Conflicts", note, post_form(DRAFT, &[(SEEN.name, &seen(draft))], choices))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SET)?;
    let draft = Draft::load(&visitor).await?;
    if draft.changes.is_empty() && draft.conflicts.is_empty() {
        let none = html! { "There is no draft: all changes are published. " a href=(HISTORY) { "History" } };
        return Ok(visitor.page(Head::new("Draft"), notice(Tone::Info, none)));
    }
    let problems = if draft.conflicts.is_empty() { draft.problems(&visitor).await? } else { Vec::new() };
    let is_ready = draft.conflicts.is_empty() && problems.is_empty();
    let buttons = html! { div.row {
        button name="do" value="discard" { "Discard the draft" }
        @if is_ready { button.main name="do" value="publish" { "Publish" } }
    } };
    let content = html! {
        @if !draft.conflicts.is_empty() { (conflicts(&draft)) }
        (findings("Problems", badge(Tone::Stop, "Mend before publishing"), &problems))
        (findings("Warnings", badge(Tone::Care, "Check"), &warnings(&draft.names, &draft.data)))
        (card("Changes", change_table(&visitor, &draft.changes)))
    };
    let line = format!(
        "{}. Once published, they apply to new orders, and at once to backorders.",
        counted(draft.changes.len(), "change")
    );
    let head = Head::new("Draft").line(line).actions(post_form(DRAFT, &[(SEEN.name, &seen(&draft))], buttons));
    Ok(visitor.page(head, content))
}

pub async fn act(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SET)?;
    let draft = Draft::load(&visitor).await?;
    let outcome = async {
        // A form that is sent twice finds its draft in force.
        if form.get("do") == "publish" && form.get(SEEN.name).starts_with(&format!("{}-", fingerprint(&draft.in_force)))
        {
            return Ok((RULES, Flash::done(format!("Version {} is published", draft.version))));
        }
        if form.get(SEEN.name) != seen(&draft) {
            return Err(Reject::new(
                Reason::PolicyChanged,
                "something has changed since you opened the draft: look at it again",
            ));
        }
        match form.get("do") {
            "publish" => {
                let version = draft.publish(&visitor, form.request()?).await?;
                Ok((RULES, Flash::done(format!("Version {version} is published"))))
            }
            "discard" => draft.discard(&visitor).await.map(|()| (RULES, Flash::done("The draft is discarded"))),
            all => {
                let side = |at: usize| if all == "decide" { form.get(&format!("conflict{at}")) } else { all };
                if !(0..draft.conflicts.len()).all(|at| ["draft", "published"].contains(&side(at))) {
                    return Err(invalid("choose a side for each conflict"));
                }
                let data = draft.decided(&|at| side(at) == "published");
                draft.replace(&visitor, data).await.map(|()| (DRAFT, Flash::done("The conflicts are decided")))
            }
        }
    };
    Ok(match outcome.await {
        Ok((back, flash)) => visitor.finish(back, Ok(flash)),
        Err(reject) => visitor.finish(DRAFT, Err(reject)),
    })
}

async fn load(visitor: &Visitor, until: u64, limit: usize) -> Result<Vec<Version>, Reject> {
    visitor.desk.readers.read(move |connection| Ok(versions(connection, until, limit)?)).await
}

fn changes_of(draft: &Draft, versions: &[Version], at: usize) -> Vec<Change> {
    changes(
        &draft.names,
        versions.get(at + 1).map_or(&NetworkData::default(), |before| &before.data),
        &versions[at].data,
    )
}

fn summary(changes: &[Change]) -> String {
    let named = changes.iter().take(SUMMARISED).map(|one| one.what.clone());
    let more = (changes.len() > SUMMARISED).then(|| counted(changes.len() - SUMMARISED, "more change"));
    or(&named.chain(more).collect::<Vec<_>>().join(" · "), "No change").to_owned()
}

fn is_in_force(draft: &Draft, version: &Version) -> bool {
    version.version == draft.version && version.data == draft.in_force
}

fn author(visitor: &Visitor, version: &Version) -> Html {
    // The coordinator publishes by itself when a time zone's rules change.
    let name = match version.author.as_str() {
        "system/launcher" => "The server",
        name if name.starts_with("coordinator/") => "Stockmesh",
        name => name.strip_prefix("system/").unwrap_or(name),
    };
    html! { @if !name.is_empty() { (name) ", " } (visitor.locale.time(version.time_ms)) }
}

pub async fn history(visitor: Visitor) -> Reply {
    visitor.may(READ)?;
    let draft = Draft::load(&visitor).await?;
    let versions = load(&visitor, visitor.query.number("until").unwrap_or(u64::MAX), PAGE + 1).await?;
    let content = html! { div.card {
        @if versions.is_empty() { div.body { p.quiet { "Nothing is published yet." } } } @else { ul.rows.roomy.alone {
            @for (at, version) in versions.iter().enumerate().take(PAGE) {
                (link_row(
                    &format!("{HISTORY}/{}", version.number),
                    html! { b { "Version " (version.version) } " · " (author(&visitor, version)) },
                    summary(&changes_of(&draft, &versions, at)),
                    html! { @if is_in_force(&draft, version) { (badge(Tone::Fine, "In force")) } },
                ))
            }
        } }
        @if let Some(older) = versions.get(PAGE) {
            footer { a href=(address(HISTORY, &[("until", &older.number.to_string())])) { "Older versions" } }
        }
    } };
    Ok(tabbed(&visitor, &draft, "Every published version, from these pages or from elsewhere.", html! {}, content))
}

/// A version, and the one before it.
async fn load_one(visitor: &Visitor, number: &str) -> Result<Vec<Version>, Reject> {
    let number = number.parse().unwrap_or(0);
    let found =
        Some(load(visitor, number, 2).await?).filter(|found| found.first().is_some_and(|one| one.number == number));
    found.ok_or_else(|| Reject::new(Reason::UnknownDocument, "there is no such version"))
}

pub async fn version(Path(number): Path<String>, visitor: Visitor) -> Reply {
    visitor.may(READ)?;
    let (draft, versions) = (Draft::load(&visitor).await?, load_one(&visitor, &number).await?);
    let (version, is_current) = (&versions[0], is_in_force(&draft, &versions[0]));
    let head = Head::new(format!("Version {}", version.version))
        .badges(html! { @if is_current { (badge(Tone::Fine, "In force")) } })
        .line(author(&visitor, version))
        .actions(html! { @if !is_current && draft.may_edit { (post_form(&visitor.path, &[], html! { button.main { "Go back to this version" } })) } });
    Ok(visitor.page(head, card("Changes", change_table(&visitor, &changes_of(&draft, &versions, 0)))))
}

pub async fn restore(Path(number): Path<String>, visitor: Visitor, _: Form) -> Reply {
    visitor.may(SET)?;
    let (draft, versions) = (Draft::load(&visitor).await?, load_one(&visitor, &number).await?);
    let outcome = if draft.changes.is_empty() {
        draft.replace(&visitor, versions[0].data.clone()).await
    } else {
        Err(invalid("there is a draft already: publish or discard it first"))
    };
    let done = Flash::done(format!("Version {} is the draft now", versions[0].version))
        .with("Publish it to put it in force again.");
    Ok(visitor.finish(DRAFT, outcome.map(|()| done)))
}

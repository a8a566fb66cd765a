//! The page of a stored partner: its status, the steps to its start, and its actions.

use std::sync::Arc;

use kit::store::Connection;
use kit::web::flash::Flash;
use kit::web::problem::for_people;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Head, Reply, Tone, action, badge, card, facts, hidden, notice, post_form};
use maud::{Html, ToHtml, html};

use super::{CHANGE, CONNECTIONS, FORM, actions, address_of};
use crate::partners::settings::Secret;
use crate::partners::stored::{Account, Phase};
use crate::partners::tables::{files, standing};

fn form(account: &Account, command: &str, content: Html) -> Html {
    post_form(&address_of(&account.name), &[("do", command), ("revision", &account.revision.to_string())], content)
}

/// A text to copy or compare. It wraps on a phone, where a line of its length would not.
fn long_text(id: &str, label: &str, text: &str) -> Html {
    html! { div.field { label for=(id) { (label) } textarea id=(id) rows="2" readonly { (text) } } }
}

fn fingerprints(account: &Account) -> Html {
    let content = html! { div.body {
        @if !account.status.host_key.is_empty() { (notice(Tone::Stop, "Somebody may be posing as your partner, or they have changed their key.")) }
        p { "Ask your partner for their server's fingerprint, by phone or another way that you trust. Confirm the one that matches. Until then, the server gets no password and no file." }
        @for (at, (algorithm, key)) in account.status.shown_keys.iter().enumerate() {
            (long_text(&format!("fingerprint-{at}"), algorithm, key))
            (form(account, "confirm", html! { (hidden(&[("key", key)])) button { "Confirm " (algorithm) " fingerprint" } }))
        }
    } };
    card("Is this their server?", content)
}

fn next_step(account: &Account) -> Html {
    let (is_draft, is_warehouse) = (account.status.phase == Phase::Draft, !account.details.site.is_empty());
    let content = html! { div.body {
        @if actions::lacks_host_key(account) {
            p { "Stockmesh fetches the server's fingerprint for you to confirm. It does not sign in yet." }
            (form(account, "check", html! { button.main { "Fetch fingerprint" } }))
        } @else {
            p {
                "Stockmesh checks the connection, and then looks for files every 30 seconds. "
                @if is_warehouse { "The warehouse gets a shipping order for all open work of its site that it does not have yet." }
                @else { "The supplier's purchase orders go to the folder, and no longer by e-mail." }
            }
            (form(account, "start", html! { button.main { @if is_draft { "Start exchanging files" } @else { "Resume" } } }))
        }
    } };
    card("Next step", content)
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(CHANGE)?;
    let account = actions::find(&visitor.desk, visitor.query.get("name")).await?;
    let (desk, of) = (Arc::clone(&visitor.desk), account.clone());
    let read = move |connection: &Connection| {
        let described = actions::describe(connection, &desk, &of)?;
        Ok((described, standing(connection, &of.name)?, files::waiting(connection, &of.name)?))
    };
    let (mut described, folder, waiting) = visitor.desk.readers.read(read).await?;
    described.retain(|(label, _)| *label != actions::FINGERPRINT);
    let (status, displaced) = (&account.status, account.check_alone(visitor.desk.config.get()).err());
    let (tone, word) = match status.phase {
        _ if displaced.is_some() => (Tone::Neutral, "Not in use"),
        Phase::Draft => (Tone::Neutral, "Not started"),
        Phase::Paused => (Tone::Neutral, "Paused"),
        Phase::Active if !folder.trouble.is_empty() || !status.shown_keys.is_empty() => (Tone::Stop, "Failing"),
        Phase::Active if waiting > 0 => (Tone::Care, "Needs a person"),
        Phase::Active => (Tone::Fine, "Working"),
    };
    let public_key = match account.open_secret(&visitor.desk.keys) {
        Ok(Secret::Key(key)) => key.public_key().to_openssh().ok(),
        _ => None,
    };
    let reached = html! { @if folder.looked_ms > 0 { (visitor.locale.time(folder.looked_ms)) } };
    let mut details: Vec<(&str, &dyn ToHtml)> = vec![("Last reached", &reached)];
    details.extend(described.iter().map(|(label, value)| (*label, value as &dyn ToHtml)));
    let entry = |command, title, effect| {
        action(title, false, form(&account, command, html! { p.quiet { (effect) } button { (title) } }))
    };
    let rare = html! {
        @if status.phase == Phase::Active { (entry("pause", "Pause partner", "No file is read or written. Orders for this partner wait until you resume, and its cases leave Today meanwhile.")) }
        (entry("remove", "Remove partner", "Deletes the settings, and the password or key. Files stay where they are. Let open shipping orders end first: a partner with another name would get them again."))
    };
    let work = address(&format!("{CONNECTIONS}/connection"), &[("kind", "partner"), ("name", &account.name)]);
    let buttons = html! {
        a.button href=(work) { "Files and orders" }
        (form(&account, "check", html! { button { "Check connection" } }))
        a.button href=(address(FORM, &[("name", &account.name)])) { "Change settings" }
    };
    let content = html! {
        @if let Some(reject) = &displaced { (notice(Tone::Care, format!("The office's settings file comes first: {}.", reject.message))) }
        @if tone == Tone::Stop && status.shown_keys.is_empty() { (notice(Tone::Stop, for_people(&folder.trouble))) }
        @if waiting > 0 { (notice(Tone::Care, html! { a href=(work) { "Files that wait for a person: " (waiting) } })) }
        div.split {
            div.stack {
                @if !status.shown_keys.is_empty() { (fingerprints(&account)) }
                @else if status.phase != Phase::Active { (next_step(&account)) }
                @if public_key.is_some() || !status.host_key.is_empty() {
                    (card("Keys", html! { div.body {
                        @if let Some(key) = &public_key { (long_text("public-key", "Your public key: ask them to add it to your account", key)) }
                        @if !status.host_key.is_empty() { (long_text("host-key", "Their server's confirmed fingerprint", &status.host_key)) }
                    } }))
                }
                (card("Settings", facts(&details)))
            }
            div.stack { (card("Actions", rare)) }
        }
    };
    Ok(visitor.page(Head::new(&account.name).badges(badge(tone, word)).actions(buttons), content))
}

pub async fn act(visitor: Visitor, form: Form) -> Reply {
    visitor.may(CHANGE)?;
    let (name, command) = (visitor.query.get("name"), form.get("do"));
    let account = match actions::find(&visitor.desk, name).await {
        Ok(account) => account,
        // It was removed meanwhile, perhaps by this very form.
        Err(reject) => return Ok(visitor.finish(CONNECTIONS, Err(reject))),
    };
    let outcome = actions::run(&visitor.client(), account, form.number("revision"), command, form.get("key")).await;
    let back = if command == "remove" && outcome.is_ok() { CONNECTIONS.to_owned() } else { address_of(name) };
    Ok(visitor.finish(&back, outcome.map(Flash::done)))
}

//! One account: its roles, its ways of signing in, and its history.

use axum::http::HeaderMap;
use kit::store::{Connection, Stop, audit};
use kit::web::locale::Locale;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Editor, Field, Head, Reply, action, card, facts, history, post_form};
use maud::{Html, html};
use stockmesh_desk_core::accounts::AccountRole;
use stockmesh_office_proto::v1::AuditEntry;
use stockmesh_proto::desk::v1::Account;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Reason, Reject, same_person};

use super::audit::{actor, changes};
use super::list::{is_erased, status_badge};
use super::reveal::{self, Secret};
use super::{AUDIT, CHANGE, SHOW, account_address, roles, say, secret_field};
use crate::people::accounts::{self, Manager, known, message};

/// Entries of the history.
const HISTORY: usize = 10;

const CARD: Field = Field::text("code", say::CARD).optional().hint(say::CARD_HINT);
const OVERLAP: Field = Field::choice("overlap", say::OVERLAP, say::OVERLAPS);

/// An account as its page shows it.
struct AccountView {
    account: Account,
    history: Vec<AuditEntry>,
    /// The visitor may change it.
    may_change: bool,
    /// One of its roles applies at a site, so a badge is of use.
    works_at_a_site: bool,
    has_second_factor: bool,
}

async fn load(visitor: &Visitor) -> Result<AccountView, Reject> {
    let name = visitor.query.get("name").to_owned();
    let manager = Manager::of(&visitor.credentials).ok().filter(|_| visitor.client().may(CHANGE));
    let read = move |connection: &Connection| {
        let account = known(connection, &name)?;
        let may_change = match manager.map(|manager| manager.check(connection, Some(&account), &account)) {
            Some(Ok(())) => true,
            Some(Err(Stop::Reject(_))) | None => false,
            Some(Err(fault)) => return Err(fault),
        };
        let is_at_a_site = |role: &AccountRole| match role {
            AccountRole::Owner => true,
            AccountRole::Shop(_) => false,
            AccountRole::Grant(grant) => grant.role.is_of_a_site(),
        };
        let works_at_a_site = account.roles.iter().any(is_at_a_site);
        let has_second_factor = crate::people::second_factor::find(connection, &name)?.is_some();
        let history = audit::find(connection, &audit::Filter { subject: name, ..audit::Filter::default() }, HISTORY)?;
        Ok(AccountView {
            account: message(connection, account)?,
            history,
            may_change,
            works_at_a_site,
            has_second_factor,
        })
    };
    visitor.desk.readers.read(read).await
}

/// The actions that suit an account's state.
fn actions(visitor: &Visitor, view: &AccountView) -> Html {
    let (account, editor) = (&view.account, Editor::new(&visitor.locale));
    let target = account_address(&account.name);
    let form = |verb: &str, title: &str, content: Html| {
        action(title, false, post_form(&target, &[("do", verb)], html! { (content) button { (title) } }))
    };
    let plain = |verb: &str, title: &str, effect: &str| form(verb, title, html! { p { (effect) } });
    if is_erased(account) {
        return plain("reopen", say::REOPEN, say::REOPEN_ERASED_EFFECT);
    }
    if account.closed {
        return html! {
            (plain("reopen", say::REOPEN, say::REOPEN_EFFECT))
            (plain("erase", say::ERASE, say::ERASE_EFFECT))
        };
    }
    let is_own = !account.system && same_person(visitor.name(), &account.name);
    let reset = if account.has_password { say::RESET } else { say::MAKE_LINK };
    let badge = if account.has_badge { say::CHANGE_BADGE } else { say::ISSUE_BADGE };
    let badge_fields = html! { (secret_field("pin", say::PIN, "new-password", say::PIN_HINT)) (editor.field(&CARD)) };
    html! {
        @if account.system {
            (form("rotate", say::ROTATE, editor.field(&OVERLAP)))
            @if account.old_key_until_time_ms > 0 { (plain("revoke-key", say::REVOKE_KEY, say::REVOKE_KEY_EFFECT)) }
        } @else {
            @if !is_own { (plain("reset", reset, say::RESET_EFFECT)) }
            @if !is_own && view.has_second_factor { (plain("reset-factor", say::RESET_FACTOR, say::RESET_FACTOR_EFFECT)) }
            @if view.works_at_a_site { (form("badge", badge, badge_fields)) }
            @if account.has_badge { (plain("revoke-badge", say::REVOKE_BADGE, say::REVOKE_BADGE_EFFECT)) }
        }
        @if !is_own { (plain("close", say::CLOSE, say::CLOSE_EFFECT)) }
    }
}

fn roles_form(locale: &Locale, account: &Account, editor: &Editor) -> Html {
    let effect = if account.system { say::AT_ONCE } else { say::SIGNS_OUT };
    let content = html! {
        (roles::fields(locale, editor, account.system))
        footer { small { (effect) } button.main name="do" value="roles" { (say::SAVE_ROLES) } }
    };
    editor.form(&account_address(&account.name), card(say::ROLES_TITLE, content))
}

/// The page. `refused`: the form of roles as it was sent.
async fn page(visitor: &Visitor, refused: Option<Editor>) -> Reply {
    let view = load(visitor).await?;
    let secret = reveal::take(visitor).await?;
    let (account, locale) = (&view.account, &visitor.locale);
    let editor = refused.unwrap_or_else(|| roles::fill(Editor::new(locale), &visitor.desk.sites, &account.roles));
    let time = |time_ms: i64| html! { @if time_ms > 0 { (locale.time(time_ms)) } };
    let details = facts(&[
        (say::KIND, &say::kind(account)),
        (say::SIGNS_IN, &say::ways(account)),
        (super::second_factor::TITLE, &if view.has_second_factor { "Authenticator app" } else { "" }),
        (say::LINK_UNTIL, &time(account.link_until_time_ms)),
        (say::OLD_KEY_UNTIL, &time(account.old_key_until_time_ms)),
        (say::LAST_ACTIVE, &time(account.last_action_time_ms)),
        (say::ADDED_ON, &locale.brief(account.created_time_ms, now_ms())),
    ]);
    let event = |entry: &AuditEntry| {
        let note = html! { (actor(entry)) ", " (locale.since(entry.time_ms, now_ms())) };
        (html! { (say::label(&entry.action)) (changes(locale, entry)) }, note)
    };
    let log = |filter: &str| address(AUDIT, &[(filter, &account.name)]);
    let events = html! {
        (history(view.history.iter().map(event)))
        footer { a.more href=(log("subject")) { (say::SHOW_HISTORY) } a.more href=(log("by")) { (say::SHOW_ACTIONS) } }
    };
    let offered = if view.may_change {
        actions(visitor, &view)
    } else {
        html! {}
    };
    let main = html! {
        (secret)
        div.split {
            div.stack {
                @if view.may_change { (roles_form(locale, account, &editor)) } @else { (card(say::ROLES_TITLE, roles::list(locale, &account.roles))) }
            }
            div.stack {
                (card(say::DETAILS, details))
                @if !kit::web::is_blank(&offered) { (card(say::ACTIONS, offered)) }
                (card(say::HISTORY, events))
            }
        }
    };
    Ok(visitor
        .page(Head::new(&account.name).badges(status_badge(account)).line(say::roles(locale, &account.roles)), main))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    page(&visitor, None).await
}

/// Carries out a form. Returns the words for its success, and the secret that it made.
async fn carry_out(
    visitor: &Visitor,
    headers: &HeaderMap,
    form: &Form,
    editor: &Editor,
) -> Result<(&'static str, Option<Secret>), Reject> {
    let (desk, manager) = (&visitor.desk, &Manager::of(&visitor.credentials)?);
    let name = visitor.query.get("name").to_owned();
    Ok(match form.get("do") {
        "roles" => {
            let roles = roles::read(editor)?;
            accounts::update(desk, manager, name, &roles, String::new(), None).await?;
            (say::ROLES_SAVED, None)
        }
        verb @ ("close" | "reopen") => {
            let closes = verb == "close";
            accounts::update(desk, manager, name, &[], String::new(), Some(closes)).await?;
            (if closes { say::WAS_CLOSED } else { say::REOPENED }, None)
        }
        "erase" => {
            accounts::erase(desk, manager, name).await?;
            (say::ERASED, None)
        }
        "reset" => {
            let path = accounts::reset_password(desk, manager, name).await?;
            (say::LINK_MADE, Some(Secret::link(&path, headers)))
        }
        "reset-factor" => {
            accounts::reset_second_factor(desk, manager, name).await?;
            (say::FACTOR_RESET, None)
        }
        "rotate" => {
            // The field offers only numbers.
            let overlap_hours = editor.text(&OVERLAP)?.parse().unwrap_or(u32::MAX);
            let (_, key) = accounts::rotate_key(desk, manager, name, overlap_hours).await?;
            (say::ROTATED, Some(Secret::key(key)))
        }
        "revoke-key" => {
            accounts::revoke_old_keys(desk, manager, name).await?;
            (say::KEY_REVOKED, None)
        }
        "badge" => {
            let (pin, card) = (form.get("pin").to_owned(), editor.text(&CARD)?);
            let code = accounts::give_badge(desk, manager, name, pin, card.clone()).await?;
            (say::BADGE_SAVED, card.is_empty().then(|| Secret::badge_code(code)))
        }
        "revoke-badge" => {
            accounts::take_badge(desk, manager, name).await?;
            (say::BADGE_REVOKED, None)
        }
        _ => return Err(Reject::new(Reason::MissingField, say::NO_ACTION).field("do")),
    })
}

pub async fn act(visitor: Visitor, headers: HeaderMap, form: Form) -> Reply {
    visitor.may(CHANGE)?;
    let (name, editor) = (visitor.query.get("name"), Editor::submitted(&visitor.locale, &form));
    let outcome = carry_out(&visitor, &headers, &form, &editor).await;
    match outcome {
        Ok((done, secret)) => reveal::finish(&visitor, name, done, secret).await,
        Err(reject) if form.get("do") == "roles" => {
            editor.refuse(reject);
            page(&visitor, Some(editor)).await
        }
        Err(reject) => Ok(visitor.finish(&account_address(name), Err(reject))),
    }
}

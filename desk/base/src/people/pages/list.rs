//! The list of people and systems.

use kit::store::{Connection, Row};
use kit::web::locale::Locale;
use kit::web::request::{Visitor, address};
use kit::web::{Batch, Cell, Column, Field, Head, List, Reply, Selection, Table, Tone, badge, export_menu};
use maud::{Html, html};
use stockmesh_proto::desk::v1::Account;
use stockmesh_types::Reject;

use super::{CHANGE, NEW, SHOW, account_address, say};
use crate::people::accounts::message;
use crate::people::tables::AccountRow;

const LIST: List = List {
    views: &[
        ("open", say::OPEN, "closed = 0"),
        ("people", say::PEOPLE, "closed = 0 AND system = 0"),
        ("systems", say::SYSTEMS, "closed = 0 AND system = 1"),
        ("closed", say::CLOSED, "closed = 1"),
    ],
    filters: &[(Field::search("q", say::FILTER), "lower(name) LIKE ? ESCAPE '!'")],
    empty: say::EMPTY,
};

/// An erasure leaves a closed account without roles.
pub fn is_erased(account: &Account) -> bool {
    account.closed && account.roles.is_empty()
}

/// The exception in an account's state, if it has one.
fn status(account: &Account) -> Option<(Tone, &'static str)> {
    if account.closed {
        Some((Tone::Neutral, if is_erased(account) { say::ERASED_STATUS } else { say::CLOSED }))
    } else if account.old_key_until_time_ms > 0 {
        Some((Tone::Care, say::OLD_KEY))
    } else {
        let has_no_way_in = !account.system && !account.has_password && !account.has_badge;
        (account.link_until_time_ms > 0 || has_no_way_in).then_some((Tone::Care, say::INVITED))
    }
}

pub fn status_badge(account: &Account) -> Html {
    html! { @if let Some((tone, text)) = status(account) { (badge(tone, text)) } }
}

#[rustfmt::skip]
fn table(locale: Locale) -> Table<'static, Account> {
    Table::<Account>::new()
        .column(Column::new(say::NAME, "name"), |account| Cell::text(&account.name).link(account_address(&account.name)))
        .column(Column::new(say::KIND, "kind"), |account| Cell::text(say::kind(account)))
        .column(Column::new(say::ROLES_TITLE, "roles").class("full"), move |account| Cell::text(say::roles(&locale, &account.roles)))
        .column(Column::new(say::SIGNS_IN, "signs_in_with"), |account| Cell::text(say::ways(account)))
        .column(Column::new(say::LAST_ACTIVE, "last_action"), |account| match account.last_action_time_ms { 0 => Cell::default(), time_ms => Cell::time(time_ms) })
        .column(Column::new(say::STATUS, "status"), |account| Cell::text(status(account).map_or("", |(_, text)| text)).shown(status_badge(account)))
}

async fn load(visitor: &Visitor, selection: Selection) -> Result<Batch<Account>, Reject> {
    let read = move |connection: &Connection| {
        let account = |row: &Row<'_>| {
            let stored: AccountRow = row.read()?;
            message(connection, stored).map(Some)
        };
        selection.select(connection, "account", &["name"], account)
    };
    visitor.desk.readers.read(read).await
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let list = LIST.open(&visitor, table(visitor.locale.clone()))?;
    if list.is_export() {
        return list.export("people", |selection| load(&visitor, selection)).await;
    }
    let batch = load(&visitor, list.selection()).await?;
    let may_add = visitor.client().may(CHANGE);
    let actions = html! {
        (export_menu(&visitor))
        a.button href=(super::second_factor::ROLES) { (super::second_factor::TITLE) }
        @if may_add {
            a.button href=(address(NEW, &[("kind", "system")])) { (say::ADD_SYSTEM) }
            a.button.main href=(NEW) { (say::ADD_PERSON) }
        }
    };
    let first_step = html! { @if may_add { a.button href=(NEW) { (say::ADD_PERSON) } } };
    Ok(visitor.page(Head::new(say::PEOPLE).line(say::PEOPLE_LINE).actions(actions), list.card(&batch, first_step)))
}

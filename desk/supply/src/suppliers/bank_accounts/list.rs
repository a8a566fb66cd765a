//! The list of all accounts that were ever entered, for controllers and auditors.

use kit::store::Connection;
use kit::web::request::Visitor;
use kit::web::{Batch, Cell, Column, Field, Head, List, Reply, Selection, Table, Tone, badge, export_menu};
use maud::html;
use stockmesh_desk_core::bank_accounts::display;
use stockmesh_office_proto::v1::{BankAccountChange, BankAccountState as State};
use stockmesh_types::Reject;

use super::changes::person;
use super::tables::{details, record};
use super::{READ, link, texts as say};

const LIST: List = List {
    views: &[
        ("all", say::ALL, ""),
        ("pending", say::PENDING, "state = 1"),
        ("unverified", say::UNVERIFIED, "is_unverified = 1"),
    ],
    filters: &[(Field::search("q", say::SEARCH), "lower(name || ' ' || number) LIKE ? ESCAPE '!'")],
    empty: say::NO_ACCOUNTS,
};
const SOURCE: &str =
    "(SELECT bank_account.*, name FROM bank_account JOIN supplier ON supplier.id = supplier_id) AS account";

pub(super) struct AccountRow {
    pub supplier_name: String,
    pub change: BankAccountChange,
}

pub(super) fn status(change: &BankAccountChange) -> (Tone, &'static str) {
    match change.state() {
        State::Pending | State::Unspecified => (Tone::Care, say::PENDING),
        State::Approved if change.verified_by.is_empty() => (Tone::Care, say::UNVERIFIED),
        State::Approved => (Tone::Fine, say::VERIFIED),
        State::Rejected => (Tone::Neutral, say::REJECTED),
        State::Replaced => (Tone::Neutral, say::REPLACED),
        State::Withdrawn => (Tone::Stop, say::WITHDRAWN),
    }
}

/// Adds the columns that a supplier's history has too.
pub(super) fn with_columns(table: Table<'static, AccountRow>) -> Table<'static, AccountRow> {
    table
        .column(Column::new(say::ACCOUNT, "account"), |row| {
            let account = details(&row.change);
            Cell::text(display(&account)).note(account.holder)
        })
        .column(Column::new(say::STATUS, "status"), |row| {
            let (tone, text) = status(&row.change);
            Cell::text(text).shown(badge(tone, text)).note(&row.change.reason)
        })
        .column(Column::new(say::ENTERED, "entered").sort("requested_ms"), |row| {
            Cell::time(row.change.requested_time_ms)
        })
        .column(Column::new(say::ENTERED_BY, "entered_by"), |row| Cell::text(person(&row.change.requested_by)))
        .column(Column::new(say::DECIDED_BY, "decided_by"), |row| Cell::text(person(&row.change.decided_by)))
        .column(Column::new(say::VERIFIED_BY, "verified_by"), |row| {
            Cell::text(person(&row.change.verified_by)).note(&row.change.verification)
        })
}

async fn load(visitor: &Visitor, selection: Selection) -> Result<Batch<AccountRow>, Reject> {
    let read = move |connection: &Connection| {
        selection.select(connection, SOURCE, &["change_id"], |row| {
            Ok([AccountRow { supplier_name: row.get("name")?, change: record(row)? }])
        })
    };
    visitor.desk.readers.read(read).await
}

pub(super) async fn show(visitor: Visitor) -> Reply {
    visitor.may(READ)?;
    let table = Table::<AccountRow>::new().column(Column::new(say::SUPPLIER, "supplier"), |row| {
        Cell::text(&row.supplier_name).link(link(&row.change.supplier_id))
    });
    let list = LIST.open(&visitor, with_columns(table))?.sorted_by("-entered")?;
    if list.is_export() {
        return list.export("bank-accounts", |selection| load(&visitor, selection)).await;
    }
    let batch = load(&visitor, list.selection()).await?;
    Ok(visitor.page(Head::new(say::ACCOUNTS).actions(export_menu(&visitor)), list.card(&batch, html! {})))
}

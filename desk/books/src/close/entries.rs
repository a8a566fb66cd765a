//! Pages of journal entries, and of a month's accounts.

use std::collections::BTreeMap;

use kit::web::request::Visitor;
use kit::web::service_client::{ServiceClient, ask, soon};
use kit::web::{Batch, Cell, Column, Field, Head, List, Reply, Selection, Table, export_menu};
use maud::html;
use stockmesh_proto::finance::v1::report_service_client::ReportServiceClient;
use stockmesh_proto::finance::v1::{GetPeriodBalancesRequest, JournalEntry, ListJournalEntriesRequest, Posting};
use stockmesh_types::Reject;

use super::books::MonthQuery;
use super::{SHOW, texts as say};
use crate::reports::{account_name, entry_description, journal_entries};

pub const ENTRIES: &str = "/books/entries";
pub const ACCOUNTS: &str = "/books/accounts";

const ENTITY: Field = Field::hidden("entity");
const NUMBER: Field = Field::hidden("number");
const PERIOD: Field = Field::text("period", say::MONTH);
const ACCOUNT: Field = Field::hidden("account");
const ORDER: Field = Field::text("order", say::ORDER);
const LIST: List = List {
    views: &[],
    filters: &[(ENTITY, ""), (NUMBER, ""), (PERIOD, ""), (ACCOUNT, ""), (ORDER, "")],
    empty: say::NO_ENTRIES,
};

/// The cell of a debit, or of a negated credit: empty for an amount of the other side.
pub fn side(minor: i64, currency: &str) -> Cell {
    if minor > 0 { Cell::money(minor, currency) } else { Cell::default() }
}

#[rustfmt::skip]
fn table(visitor: &Visitor) -> Table<'_, (JournalEntry, Posting)> {
    Table::<(JournalEntry, Posting)>::new()
        .column(Column::new(say::ENTRY, "entry"), |(entry, _)| Cell::text(entry.number.to_string()))
        .column(Column::new(say::DATE, "date"), |(entry, _)| Cell::day(&entry.posting_date))
        .column(Column::export_only("entity"), |(entry, _)| Cell::text(&entry.entity))
        .column(Column::new(say::DESCRIPTION, "description").class("full"), move |(entry, _)| Cell::text(&entry.description).shown(html! { (entry_description(visitor, entry)) }))
        .column(Column::export_only("rule"), |(entry, _)| Cell::text(&entry.rule))
        .column(Column::new(say::ACCOUNT, "account").class("full"), move |(_, posting)| Cell::text(&posting.account).shown(html! { (account_name(visitor, &posting.account)) }).note(visitor.locale.site(&posting.node)))
        .column(Column::export_only("node"), |(_, posting)| Cell::text(&posting.node))
        .column(Column::export_only("order"), |(_, posting)| Cell::text(&posting.order_id))
        .column(Column::export_only("currency"), |(entry, _)| Cell::text(&entry.currency_code))
        .column(Column::export_only("amount"), |(entry, posting)| Cell::money(posting.amount_minor, &entry.currency_code))
        .column(Column::page_only(say::DEBIT), |(entry, posting)| side(posting.amount_minor, &entry.currency_code))
        .column(Column::page_only(say::CREDIT), |(entry, posting)| side(-posting.amount_minor, &entry.currency_code))
}

async fn load(client: &ServiceClient, selection: Selection) -> Result<Batch<(JournalEntry, Posting)>, Reject> {
    let message = ListJournalEntriesRequest {
        page_size: i32::try_from(selection.size).unwrap_or(0),
        page_token: selection.page_token.clone(),
        order_id: selection.get(&ORDER).to_owned(),
        entity: selection.get(&ENTITY).to_owned(),
        period: selection.get(&PERIOD).to_owned(),
        account: selection.get(&ACCOUNT).to_owned(),
        number: selection.get(&NUMBER).parse().unwrap_or(0),
        ..ListJournalEntriesRequest::default()
    };
    let found = journal_entries(client, message).await?;
    let mut rows = Vec::new();
    for mut entry in found.rows {
        let postings = std::mem::take(&mut entry.postings);
        rows.extend(postings.into_iter().map(|posting| (entry.clone(), posting)));
    }
    Ok(Batch { rows, next_page_token: found.next_page_token })
}

/// Journal entries, one posting per row.
pub async fn list(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let (client, list) = (visitor.client(), LIST.open(&visitor, table(&visitor))?);
    if list.is_export() {
        return list.export("entries", |selection| load(&client, selection)).await;
    }
    let batch = load(&client, list.selection()).await?;
    let month = visitor.locale.month(visitor.query.get("period"));
    let line = html! { (month) " " (account_name(&visitor, visitor.query.get(ACCOUNT.name))) };
    Ok(visitor.page(Head::new(say::ENTRIES).line(line).actions(export_menu(&visitor)), list.card(&batch, html! {})))
}

/// A month's closing balances, each linked to its entries.
pub async fn accounts(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let (client, query) = (visitor.client(), MonthQuery::of(&visitor.query));
    let (entity, as_of_period) = (query.entity.clone(), query.period.clone());
    let message = GetPeriodBalancesRequest { entity, as_of_period, consolidated: false };
    let balances = soon(ask!(client, finance, ReportServiceClient::get_period_balances, message)).await?.balances;
    let (mut rows, mut sums) = (Vec::new(), BTreeMap::<&str, (i64, i64)>::new());
    for balance in balances.iter().filter(|balance| balance.opening_minor != 0 || balance.moved_minor != 0) {
        let (minor, currency) = (balance.opening_minor + balance.moved_minor, &balance.currency_code);
        let (debit, credit) = sums.entry(currency).or_default();
        (*debit, *credit) = (debit.saturating_add(minor.max(0)), credit.saturating_sub(minor.min(0)));
        let account = Cell::text(account_name(&visitor, &balance.account))
            .link(query.address(ENTRIES, ("account", &balance.account)));
        rows.push([
            account,
            side(minor, currency),
            if minor > 0 { Cell::default() } else { Cell::money(-minor, currency) },
        ]);
    }
    let total = |(currency, (debit, credit))| {
        [Cell::text(say::TOTAL), Cell::money(debit, currency), Cell::money(credit, currency)]
    };
    let table = Table::<[Cell; 3]>::new()
        .column(say::ACCOUNT, |row| row[0].clone())
        .column(say::DEBIT, |row| row[1].clone())
        .column(say::CREDIT, |row| row[2].clone())
        .render_with_totals(&visitor.locale, &rows, &sums.into_iter().map(total).collect::<Vec<_>>());
    Ok(visitor.page(
        Head::new(say::ACCOUNTS).line(visitor.locale.month(&query.period)),
        html! { div.card { div.list { (table) } } },
    ))
}

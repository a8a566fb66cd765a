//! Journal entries behind a figure, and a month's accounts with their entries.

use std::collections::BTreeMap;

use kit::web::locale::Locale;
use kit::web::request::{Form, encoded};
use kit::web::service_client::{ServiceClient, ask, soon};
use maud::{Markup, html};
use stockmesh_proto::finance::v1::ledger_service_client::LedgerServiceClient;
use stockmesh_proto::finance::v1::report_service_client::ReportServiceClient;
use stockmesh_proto::finance::v1::{
    GetPeriodBalancesRequest, JournalEntry, ListJournalEntriesRequest, ListJournalEntriesResponse, PeriodBalance,
};
use stockmesh_service::output::Table;
use stockmesh_types::Reject;

use super::pages::Place;
use super::texts as say;

/// Entries of a page.
const PAGE: i32 = 100;
/// Entries of an export.
const EXPORT: i32 = 1_000;

/// The entries that a URL selects.
pub async fn entries(client: &ServiceClient, form: &Form) -> Result<ListJournalEntriesResponse, Reject> {
    let field = |name: &str| form.get(name).to_owned();
    let message = ListJournalEntriesRequest {
        page_size: if form.get("export").is_empty() { PAGE } else { EXPORT },
        page_token: field("page_token"),
        order_id: field("order"),
        entity: field("entity"),
        period: field("period"),
        account: field("account"),
        number: form.number("number").unwrap_or(0),
    };
    soon(ask!(client, finance, LedgerServiceClient::list_journal_entries, message)).await
}

/// Address of the entries of an account in a month.
pub fn of_account(place: &Place, account: &str) -> String {
    format!("/books/entries?{}&account={}", place.query(), encoded(account))
}

/// The list of entries.
pub fn list(locale: &Locale, entries: &[JournalEntry]) -> Markup {
    html! {
        table {
            thead { tr { th { (say::ENTRIES) } th { (say::ACCOUNTS) } th.number { (say::DEBIT) } th.number { (say::CREDIT) } } }
            @for entry in entries {
                @let money = |minor| locale.money(minor, &entry.currency_code);
                tbody {
                    @for (n, posting) in entry.postings.iter().enumerate() {
                        tr {
                            @if n == 0 {
                                th scope="rowgroup" rowspan=(entry.postings.len()) {
                                    (locale.day(&entry.posting_date)) " " (entry.description) " "
                                    small { (say::entry(entry.number)) ", " (entry.rule) }
                                }
                            }
                            td { (posting.account) @if !posting.node.is_empty() { " " small { (posting.node) } } }
                            td.number data-name=(say::DEBIT) { @if posting.amount_minor > 0 { (money(posting.amount_minor)) } }
                            td.number data-name=(say::CREDIT) { @if posting.amount_minor < 0 { (money(-posting.amount_minor)) } }
                        }
                    }
                }
            }
        }
    }
}

/// Entries as an export table, one posting per row.
pub fn table(entries: &[JournalEntry]) -> Table {
    let columns = ["entry", "date", "entity", "description", "rule", "account", "node", "order", "currency", "amount"];
    let mut table = Table::new(&columns);
    for entry in entries {
        for posting in &entry.postings {
            table.push(vec![
                entry.number.to_string(),
                entry.posting_date.clone(),
                entry.entity.clone(),
                entry.description.clone(),
                entry.rule.clone(),
                posting.account.clone(),
                posting.node.clone(),
                posting.order_id.clone(),
                entry.currency_code.clone(),
                Locale::plain(posting.amount_minor, &entry.currency_code),
            ]);
        }
    }
    table
}

/// Balances of the accounts of a month.
pub async fn balances(client: &ServiceClient, place: &Place) -> Result<Vec<PeriodBalance>, Reject> {
    let message = GetPeriodBalancesRequest {
        entity: place.entity.clone(),
        as_of_period: place.period.clone(),
        consolidated: false,
    };
    Ok(soon(ask!(client, finance, ReportServiceClient::get_period_balances, message)).await?.balances)
}

/// A month's accounts, each linked to its entries.
pub fn accounts(locale: &Locale, place: &Place, balances: &[PeriodBalance]) -> Markup {
    let mut totals: BTreeMap<&str, (i64, i64)> = BTreeMap::new();
    for one in balances {
        let (minor, (debit, credit)) =
            (one.opening_minor + one.moved_minor, totals.entry(&one.currency_code).or_default());
        (*debit, *credit) = (debit.saturating_add(minor.max(0)), credit.saturating_sub(minor.min(0)));
    }
    html! {
        table {
            thead { tr { th { (say::ACCOUNTS) } th.number { (say::DEBIT) } th.number { (say::CREDIT) } } }
            @for one in balances {
                @let minor = one.opening_minor + one.moved_minor;
                @if minor != 0 || one.moved_minor != 0 {
                    tr {
                        td { a.case href=(of_account(place, &one.account)) { (one.account) } }
                        td.number data-name=(say::DEBIT) { @if minor > 0 { (locale.money(minor, &one.currency_code)) } }
                        td.number data-name=(say::CREDIT) { @if minor <= 0 { (locale.money(-minor, &one.currency_code)) } }
                    }
                }
            }
            @for (currency, (debit, credit)) in totals {
                tr {
                    th scope="row" { (say::TOTAL) }
                    td.number data-name=(say::DEBIT) { b { (locale.money(debit, currency)) } }
                    td.number data-name=(say::CREDIT) { b { (locale.money(credit, currency)) } }
                }
            }
        }
    }
}

//! The list of bank accounts, and the overview's card of cash.

use kit::web::page::redirect;
use kit::web::request::{Visitor, address};
use kit::web::service_client::{ask, soon};
use kit::web::{Cell, Head, Reply, Table, Tone, badge, card_with, link_row, more};
use maud::{Html, html};
use stockmesh_proto::finance::v1::bank_service_client::BankServiceClient;
use stockmesh_proto::finance::v1::{BankAccountBalance, ListBankAccountsRequest};
use stockmesh_types::Reject;

use super::account::Key;
use super::{ADDRESS, SHOW, texts as say};
use crate::bookkeeping::{admit, full_day};

const IMPORT: &str = "stockmesh.finance.v1.SettlementService/ReceiveBankStatement";

pub async fn load(visitor: &Visitor) -> Result<Vec<BankAccountBalance>, Reject> {
    let client = visitor.client();
    Ok(soon(ask!(client, finance, BankServiceClient::list_bank_accounts, ListBankAccountsRequest {})).await?.accounts)
}

pub fn status(account: &BankAccountBalance) -> Html {
    match account {
        _ if account.first_statement_id.is_empty() => badge(Tone::Neutral, say::NO_STATEMENT),
        BankAccountBalance { open_lines: count @ 1.., .. } => badge(Tone::Care, &say::to_match(*count)),
        BankAccountBalance { opening_difference_minor: 0, unexplained_minor: 0, outstanding_minor, .. } => {
            if *outstanding_minor == 0 {
                badge(Tone::Fine, say::RECONCILED)
            } else {
                badge(Tone::Info, say::HAS_OUTSTANDING)
            }
        }
        _ => badge(Tone::Stop, say::DIFFERS),
    }
}

/// `bank` may be empty.
pub fn import_button(visitor: &Visitor, bank: &str) -> Html {
    html! { @if visitor.client().may(IMPORT) { a.button href=(address("/imports", &[("kind", "statements"), ("bank", bank)])) { (say::IMPORT) } } }
}

/// The account's name, with whatever tells it from the others.
fn name(account: &BankAccountBalance, all: &[BankAccountBalance]) -> String {
    let entity = all.iter().any(|other| other.entity != account.entity).then_some(account.entity.as_str());
    let currency =
        all.iter().any(|other| other.currency_code != account.currency_code).then_some(account.currency_code.as_str());
    [Some(account.bank.as_str()), entity, currency].into_iter().flatten().collect::<Vec<_>>().join(", ")
}

pub async fn show(visitor: Visitor) -> Reply {
    admit(&visitor, SHOW)?;
    let (locale, accounts) = (&visitor.locale, load(&visitor).await?);
    // An outcome is shown on the page that its address names.
    if let ([only], "") = (accounts.as_slice(), visitor.query.get("said")) {
        return Ok(redirect(&Key::of(only).link(&[])));
    }
    let table = Table::<BankAccountBalance>::new()
        .column(say::ACCOUNT, |one| Cell::text(name(one, &accounts)).link(Key::of(one).link(&[])))
        .column(say::STATUS, |one| Cell::markup(status(one)))
        .column(say::ON_STATEMENT, |one| match one.to_date.as_str() {
            "" => Cell::default(),
            day => Cell::money(one.statement_minor, &one.currency_code).note(say::as_of(&full_day(locale, day))),
        })
        .column(say::IN_BOOKS, |one| Cell::money(one.books_minor, &one.currency_code));
    let main = html! {
        div.card { @if accounts.is_empty() { p.empty { (say::NO_ACCOUNTS) } } @else { div.list { (table.render(locale, &accounts)) } } }
    };
    Ok(visitor.page(Head::new(say::ACCOUNTS).actions(import_button(&visitor, "")), main))
}

/// Each account's balance, by its statement if it has one; empty without accounts.
///
/// # Errors
/// Finance does not answer.
pub async fn cash_card(visitor: &Visitor) -> Result<Html, Reject> {
    let (locale, accounts) = (&visitor.locale, load(visitor).await?);
    let row = |one: &BankAccountBalance| {
        let has_statement = !one.to_date.is_empty();
        let amount =
            locale.money(if has_statement { one.statement_minor } else { one.books_minor }, &one.currency_code);
        let note = html! { @if has_statement { (say::as_of(&locale.day(&one.to_date))) " " } (status(one)) };
        link_row(&Key::of(one).link(&[]), name(one, &accounts), note, html! { span.figure { (amount) } })
    };
    Ok(html! {
        (card_with(say::CASH, more(ADDRESS, say::BANK), html! {
            @if accounts.is_empty() { p.empty { (say::NO_BALANCE) } } @else { ul.rows.fill { @for one in &accounts { (row(one)) } } }
        }))
    })
}

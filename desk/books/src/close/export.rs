//! A month as one journal for Xero or QuickBooks. The desk remembers which of their accounts stands for each of ours.

use std::collections::BTreeMap;

use kit::store::{Connection, columns, params};
use kit::web::request::{Form, Visitor, address};
use kit::web::service_client::{ask, soon};
use kit::web::{Editor, Field, Head, Reply, card, download};
use maud::html;
use stockmesh_proto::finance::v1::journal_service_client::JournalServiceClient;
use stockmesh_proto::finance::v1::{ExportMonthJournalRequest, ExportMonthJournalResponse, ExportedAccount};
use stockmesh_types::Reject;

use super::texts as say;
use crate::bookkeeping::{Chart, admit, plain};
use crate::reports::account_name;

pub const ADDRESS: &str = "/books/export";
const METHOD: &str = "stockmesh.finance.v1.JournalService/ExportMonthJournal";
/// Its callers keep the books. The codes of others, such as an auditor, go into their own file only.
const KEEPS_CODES: &str = "stockmesh.finance.v1.JournalService/PrepareJournal";

pub const MIGRATION: &str = "
CREATE TABLE exported_account (
    layout TEXT NOT NULL,
    entity TEXT NOT NULL,
    account TEXT NOT NULL,
    code TEXT NOT NULL,
    PRIMARY KEY (layout, entity, account)
) STRICT, WITHOUT ROWID;
";

const LAYOUT: Field = Field::choice("layout", say::PACKAGE, &[("xero", "Xero"), ("quickbooks", "QuickBooks Online")]);
const PERIOD: Field = Field::text("period", say::MONTH).pattern("[0-9]{4}-[0-9]{2}");
const CURRENCY: Field = Field::text("currency", say::CURRENCY).max_length(3);
const ENTITY: Field = Field::hidden("entity");

async fn chosen(visitor: &Visitor) -> ExportMonthJournalRequest {
    let (chart, locale) = (Chart::load(visitor).await, &visitor.locale);
    let or = |field: &Field<'_>, usual: String| {
        Some(visitor.query.get(field.name).trim().to_owned()).filter(|value| !value.is_empty()).unwrap_or(usual)
    };
    ExportMonthJournalRequest {
        entity: or(&ENTITY, chart.first_entity()),
        currency_code: or(&CURRENCY, chart.usual_currency(locale)).to_uppercase(),
        period: or(&PERIOD, locale.date(stockmesh_service::clock::now_ms()).chars().take(7).collect()),
        layout: or(&LAYOUT, "xero".to_owned()),
        accounts: Vec::new(),
    }
}

async fn export(visitor: &Visitor, message: ExportMonthJournalRequest) -> Result<ExportMonthJournalResponse, Reject> {
    let client = visitor.client();
    soon(ask!(client, finance, JournalServiceClient::export_month_journal, message)).await.map_err(plain)
}

async fn page(visitor: &Visitor, wanted: &ExportMonthJournalRequest, accounts: &[String], editor: &Editor) -> Reply {
    let ExportMonthJournalRequest { entity, currency_code, period, layout, .. } = wanted;
    let choices = [(ENTITY, entity), (PERIOD, period), (CURRENCY, currency_code), (LAYOUT, layout)];
    let chooser =
        choices.iter().fold(Editor::new(&visitor.locale), |editor, (field, value)| editor.with(field, *value));
    let hint = if layout == "xero" { say::XERO_CODE } else { say::QUICKBOOKS_NAME };
    let fields = html! {
        div.body {
            p.quiet { (hint) }
            div.fields.three { @for account in accounts { (editor.field(&Field::text(account, &account_name(visitor, account)))) } }
        }
    };
    let form = html! { (card(say::THEIR_ACCOUNTS, fields)) (editor.savebar(say::EXPORT_NOTE, say::DOWNLOAD)) };
    let main = html! {
        (chooser.chooser(ADDRESS, &choices.map(|(field, _)| field)))
        @if accounts.is_empty() { div.card { p.empty { (say::NO_MOVEMENT) } } }
        @else { (editor.form(&address(ADDRESS, &choices.map(|(field, value)| (field.name, value.as_str()))), form)) }
    };
    Ok(visitor.page(Head::new(say::EXPORT).line(visitor.locale.month(period)), main))
}

pub async fn show(visitor: Visitor) -> Reply {
    admit(&visitor, METHOD)?;
    let wanted = chosen(&visitor).await;
    let (accounts, layout, entity) =
        (export(&visitor, wanted.clone()).await?.accounts, wanted.layout.clone(), wanted.entity.clone());
    let read = move |connection: &Connection| {
        let sql = "SELECT account, code FROM exported_account WHERE layout = ?1 AND entity = ?2";
        Ok(connection.all_with(sql, params![layout, entity], |row| Ok((row.get("account")?, row.get("code")?)))?)
    };
    let codes: BTreeMap<String, String> = visitor.desk.readers.read(read).await?.into_iter().collect();
    let editor = codes
        .iter()
        .fold(Editor::new(&visitor.locale), |editor, (account, code)| editor.with(&Field::hidden(account), code));
    page(&visitor, &wanted, &accounts, &editor).await
}

async fn save(
    visitor: &Visitor,
    mut wanted: ExportMonthJournalRequest,
    accounts: &[String],
    editor: &Editor,
) -> Result<String, Reject> {
    for account in accounts {
        let code = editor.text(&Field::text(account, &account_name(visitor, account)))?;
        wanted.accounts.push(ExportedAccount { account: account.clone(), code });
    }
    let content = export(visitor, wanted.clone()).await?.content;
    let remember = move |connection: &Connection| {
        for ExportedAccount { account, code } in wanted.accounts {
            let row = columns! { layout: wanted.layout, entity: wanted.entity, account, code };
            connection.upsert("exported_account", &["layout", "entity", "account"], row)?;
        }
        Ok(())
    };
    if visitor.client().may(KEEPS_CODES) {
        visitor.desk.writer.run(remember).await?;
    }
    Ok(content)
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    admit(&visitor, METHOD)?;
    let (wanted, editor) = (chosen(&visitor).await, Editor::submitted(&visitor.locale, &form));
    let accounts = export(&visitor, wanted.clone()).await?.accounts;
    match save(&visitor, wanted.clone(), &accounts, &editor).await {
        Ok(content) => Ok(download(&format!("{}-{}-{}", wanted.layout, wanted.entity, wanted.period), content)),
        Err(reject) => {
            editor.refuse(reject);
            page(&visitor, &wanted, &accounts, &editor).await
        }
    }
}

//! The form for the balances of an old system's accounts, typed or read from its trial balance.

use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::service_client::ask;
use kit::web::upload::{self, Upload};
use kit::web::{Cell, Column, Editor, Entries, Field, Hit, Reply, Table, Tone, card, notice};
use maud::html;
use stockmesh_desk_core::data_migration::{opening_journal, read_trial_balance};
use stockmesh_proto::feed::v1::JournalPrepared;
use stockmesh_proto::finance::v1::PrepareJournalRequest;
use stockmesh_proto::finance::v1::journal_service_client::JournalServiceClient;
use stockmesh_types::{Currency, Reason, Reject};

use super::booked::{Booked, PREFIX};
use super::{DATE, METHOD, books_fields, new_form, page, texts as say};
use crate::bookkeeping::{
    CREDIT, CURRENCY, Chart, DEBIT, ENTITY, admit, debit_minor, document_id, plain, read_currency, read_date, typed,
    with_line,
};
use crate::reports::account_name;

pub const ADDRESS: &str = "/setup/opening";
pub const UPLOAD: &str = "/setup/opening/file";
/// Lines that a form takes, less the one for the difference.
const MAX_ACCOUNTS: usize = 199;
/// Value of a line whose balance other documents bring in.
const ITEMISED: &str = "itemised";

const FILE: Field = Field::upload("file", say::FILE, ".csv,.xlsx,.txt").hint(say::FILE_HINT);
/// An account's name in the old books, or one of ours.
const NAME: Field = Field::hidden("name");
const ACCOUNT: Field = Field::hidden("account");

/// Words in the names of other packages' accounts, each with our account. The first that fits counts.
const USUAL: [(&str, &str); 14] = [
    ("receivable|debtors|accounts payable|trade payable|trade creditors|creditors control|inventory|stock", ITEMISED),
    ("charges|fees", ""),
    ("bank|current account", "Assets:Bank:"),
    ("accumulated depreciation", "Assets:AccumulatedDepreciation"),
    ("equipment|fixtures|vehicles", "Assets:FixedAssets"),
    ("prepayments", "Assets:Prepayments"),
    ("vat", "Liabilities:VatDue"),
    ("paye|wages payable", "Liabilities:Payroll"),
    ("corporation tax", "Liabilities:IncomeTax"),
    ("accruals", "Liabilities:Accruals"),
    ("loan", "Liabilities:Loans"),
    ("share capital|capital introduced", "Equity:ShareCapital"),
    ("retained|profit and loss", "Equity:RetainedEarnings"),
    ("dividends|drawings", "Equity:Dividends"),
];

fn guess<'a>(old: &str, accounts: &'a [(String, String)]) -> &'a str {
    let old = format!(" {} ", old.to_lowercase().replace(|letter: char| !letter.is_alphanumeric(), " "));
    let has =
        |words: &str| old.contains(&format!(" {} ", words.to_lowercase())) || old.contains(&format!(" {words}s "));
    // A bank loan is a loan.
    let usual = USUAL.iter().filter(|(words, _)| words.split('|').any(has)).min_by_key(|(words, _)| *words != "loan");
    let found = match usual.filter(|(_, account)| !account.is_empty()) {
        Some((_, usual)) => accounts.iter().find(|(account, _)| account.starts_with(usual)),
        None => accounts.iter().find(|(_, name)| has(name)),
    };
    found.map_or("", |(account, _)| account)
}

fn choices(visitor: &Visitor, chart: &Chart) -> Vec<(String, String)> {
    let mut accounts: Vec<_> =
        chart.accounts.iter().map(|account| (account.clone(), account_name(visitor, account))).collect();
    accounts.sort_by(|one, other| one.1.cmp(&other.1));
    accounts.insert(0, (ITEMISED.to_owned(), say::ITEMISED.to_owned()));
    accounts
}

/// Whether a line was added by picking one of our accounts, which it then needs no choice for.
fn is_picked(line: &Entries, chart: &Chart) -> bool {
    chart.accounts.contains(line.get(&NAME))
}

async fn render(visitor: &Visitor, editor: &Editor, file: &Editor, chart: &Chart) -> Reply {
    let booked = Booked::load(visitor, editor.get(&ENTITY), editor.get(&CURRENCY)).await.unwrap_or_default();
    let (accounts, wanted) = (choices(visitor, chart), editor.search_text().to_lowercase());
    let options: Vec<(&str, &str)> =
        [("", say::CHOOSE)].into_iter().chain(accounts.iter().map(|(value, name)| (&**value, &**name))).collect();
    let found = accounts.iter().skip(1).filter(|(_, name)| !wanted.is_empty() && name.to_lowercase().contains(&wanted));
    let hits: Vec<Hit> = found
        .map(|(key, title)| Hit { key: key.clone(), title: title.clone(), note: String::new(), href: String::new() })
        .collect();
    let table = Table::<Entries>::new()
        .column(say::OLD_ACCOUNT, |line| Cell::text(if is_picked(line, chart) { "–" } else { line.get(&NAME) }))
        .column(say::ACCOUNT, |line| match is_picked(line, chart) {
            true => Cell::text(account_name(visitor, line.get(&NAME))),
            false => line.cell(&Field::choice(ACCOUNT.name, say::ACCOUNT, &options)),
        })
        .column(Column::page_only(say::DEBIT).class("number short"), |line| line.cell(&DEBIT))
        .column(Column::page_only(say::CREDIT).class("number short"), |line| line.cell(&CREDIT));
    let lines = html! { div.body { (books_fields(editor, chart)) } (editor.lines_table(table)) (editor.picker(say::ADD_ACCOUNT, &hits)) };
    let content = html! {
        @if booked.is_pending { (notice(Tone::Care, say::PENDING)) } @else if !booked.balances.is_empty() { (notice(Tone::Info, say::REPLACES)) }
        @if editor.lines().iter().all(|line| is_picked(line, chart)) { div { (file.form(UPLOAD, html! { div.card { div.body { (file.field(&FILE)) } footer { button { (say::READ_FILE) } } } })) } }
        (editor.form(ADDRESS, html! { (card(say::BALANCES, lines)) (editor.savebar(say::BALANCES_NOTE, say::PREPARE)) }))
    };
    page(visitor, ADDRESS, content)
}

fn with_balance(visitor: &Visitor, editor: Editor, at: usize, (minor, currency): (i64, &str)) -> Editor {
    with_line(editor, at, if minor > 0 { &DEBIT } else { &CREDIT }, typed(&visitor.locale, minor.abs(), currency))
}

pub async fn show(visitor: Visitor) -> Reply {
    admit(&visitor, METHOD)?;
    let chart = Chart::load(&visitor).await;
    let (mut editor, booked) = new_form(&visitor, &chart).await?;
    let currency = editor.get(&CURRENCY).to_owned();
    for (at, (account, minor)) in booked.balances.iter().enumerate() {
        editor = with_line(with_balance(&visitor, editor, at, (*minor, &currency)), at, &NAME, account);
    }
    render(&visitor, &editor.with_lines("lines", &NAME), &Editor::new(&visitor.locale), &chart).await
}

pub async fn upload(visitor: Visitor, upload: Upload) -> Reply {
    admit(&visitor, METHOD)?;
    let (chart, file) = (Chart::load(&visitor).await, Editor::new(&visitor.locale));
    let (mut editor, accounts) = (new_form(&visitor, &chart).await?.0, choices(&visitor, &chart));
    let currency = Currency::new(&chart.usual_currency(&visitor.locale))?;
    let refuse = |message: String| file.refuse(Reject::new(Reason::InvalidValue, message).field(FILE.name));
    match upload::parse(upload.file, move |opened| read_trial_balance(opened, currency)).await {
        Ok(rows) if rows.len() > MAX_ACCOUNTS => refuse(say::too_many(MAX_ACCOUNTS)),
        Ok(rows) => {
            for (at, (name, minor)) in rows.into_iter().enumerate() {
                editor = with_line(editor, at, &ACCOUNT, guess(&name, &accounts));
                editor = with_line(with_balance(&visitor, editor, at, (minor, currency.code())), at, &NAME, name);
            }
        }
        Err(faults) => refuse(faults.to_string()),
    }
    render(&visitor, &editor.with_lines("lines", &NAME), &file, &chart).await
}

async fn save(visitor: &Visitor, editor: &Editor, chart: &Chart, request_id: String) -> Result<(), Reject> {
    let (client, currency_code, mut balances) = (visitor.client(), read_currency(editor)?, Vec::new());
    for line in editor.lines().iter().filter(|line| line.get(&ACCOUNT) != ITEMISED) {
        let field = if is_picked(line, chart) { NAME } else { Field::text(ACCOUNT.name, say::ACCOUNT) };
        balances.push((line.text(&field)?, debit_minor(line, &currency_code)?));
    }
    let booked = Booked::load(visitor, &editor.text(&ENTITY)?, &currency_code).await?;
    let lines = opening_journal(
        balances.into_iter().chain(booked.balances.into_iter().map(|(account, minor)| (account, -minor))),
    );
    if booked.is_pending || lines.is_empty() {
        return Err(Reject::new(Reason::InvalidValue, if booked.is_pending { say::PENDING } else { say::NO_BALANCES }));
    }
    let journal = JournalPrepared {
        journal_id: document_id(PREFIX, &request_id),
        reason: say::TITLE.to_owned(),
        date: read_date(visitor, editor, &DATE)?,
        entity: editor.text(&ENTITY)?,
        lines,
        currency_code,
        ..Default::default()
    };
    let message = PrepareJournalRequest { request_id, journal: Some(journal), person: client.person() };
    // The journal's lines are added up by account, so their positions are not the form's.
    ask!(client, finance, JournalServiceClient::prepare_journal, message)
        .await
        .map(drop)
        .map_err(|reject| plain(reject).field(""))
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    admit(&visitor, METHOD)?;
    let (editor, chart) =
        (Editor::submitted(&visitor.locale, &form).with_lines("lines", &NAME), Chart::load(&visitor).await);
    if editor.is_saved() {
        match save(&visitor, &editor, &chart, form.request()?).await {
            Ok(()) => return Ok(visitor.finish("/journal/manual", Ok(Flash::done(say::PREPARED)))),
            Err(reject) => editor.refuse(reject),
        }
    }
    render(&visitor, &editor, &Editor::new(&visitor.locale), &chart).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn usual_names_find_our_accounts_and_others_none() {
        let ours = [
            (ITEMISED, ""),
            ("Assets:Bank:Main", "Bank, Main"),
            ("Liabilities:Loans", "Loans"),
            ("Expenses:BankCharges", "Bank charges"),
        ];
        let ours = ours
            .map(|(account, name)| (account.to_owned(), if name.is_empty() { say::ITEMISED } else { name }.to_owned()));
        let old = ["090 Business Bank Account", "Bank loan", "Bank Charges", "Trade Debtors", "Goodwill"];
        assert_eq!(
            old.map(|old| guess(old, &ours)),
            ["Assets:Bank:Main", "Liabilities:Loans", "Expenses:BankCharges", ITEMISED, ""]
        );
    }
}

//! The form for the balances of an old system's accounts, typed or read from its trial balance.

use std::collections::BTreeMap;

use axum::body::Bytes;
use kit::fleet::Stash;
use kit::web::flash::Flash;
use kit::web::mapping::{self, MAX_COLUMNS};
use kit::web::request::{Form, Visitor};
use kit::web::service_client::ask;
use kit::web::upload::{self, Upload};
use kit::web::{Cell, Column, Editor, Entries, Field, Hit, Reply, Table, Tone, card, notice};
use maud::{Html, html};
use stockmesh_desk_core::data_migration::{opening_journal, trial_balance};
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
/// Each person's last file, while they choose its columns.
const FILES: Stash<Bytes> = Stash::of_bytes("trial balance", 30 * 60_000, 4);
/// An account's name in the old books, or one of ours.
const NAME: Field = Field::hidden("name");
const ACCOUNT: Field = Field::hidden("account");

/// Words in the names of other packages' accounts, each with our account. The first that fits counts.
const USUAL: [(&str, &str); 17] = [
    ("accumulated depreciation", "Assets:AccumulatedDepreciation"),
    ("retained|profit and loss", "Equity:RetainedEarnings"),
    ("corporation tax", "Liabilities:IncomeTax"),
    // Income and expenses are named after the assets that cause them.
    ("charge|fee|interest|hire|rent|rental|lease|leasing|expense|cost|repair|insurance|depreciation", ""),
    ("write off|written off|loss|adjustment|purchase|provision|opening|closing|disposal|sale of", ""),
    ("vat", "Liabilities:VatDue"),
    ("other", ""),
    ("share capital|capital introduced|common stock|capital stock", "Equity:ShareCapital"),
    ("loan", "Liabilities:Loans"),
    (
        "accounts receivable|trade receivable|debtors|accounts payable|trade payable|trade creditors|creditors control",
        ITEMISED,
    ),
    ("inventory|stock", ITEMISED),
    ("bank|current account", "Assets:Bank:"),
    ("equipment|fixtures|vehicles", "Assets:FixedAssets"),
    ("prepayments", "Assets:Prepayments"),
    ("paye|wages payable", "Liabilities:Payroll"),
    ("accruals", "Liabilities:Accruals"),
    ("dividends|drawings", "Equity:Dividends"),
];

/// Our account for one of the old books; empty: a person must choose, because a wrong proposal is easily missed.
fn guess<'a>(old: &str, accounts: &'a [(String, String)]) -> &'a str {
    let words = |name: &str| {
        let name = name.to_lowercase();
        let words: Vec<&str> =
            name.split(|letter: char| !letter.is_alphabetic()).filter(|word| !word.is_empty()).collect();
        format!(" {} ", words.join(" "))
    };
    let old = words(old);
    let has = |part: &str| old.contains(&format!(" {part} ")) || old.contains(&format!(" {part}s "));
    let found = match USUAL.iter().find(|(parts, _)| parts.split('|').any(has)) {
        Some((_, usual)) if !usual.is_empty() => accounts.iter().find(|(account, _)| account.starts_with(usual)),
        _ => accounts.iter().find(|(_, name)| words(name) == old),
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

async fn render(visitor: &Visitor, editor: &Editor, file: Html, chart: &Chart) -> Reply {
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
        (file)
        (editor.form(ADDRESS, html! { (card(say::BALANCES, lines)) (editor.savebar(say::BALANCES_NOTE, say::PREPARE)) }))
    };
    page(visitor, ADDRESS, content)
}

/// The upload. `columns` are those of a file that was read, which another may replace.
fn file_form(visitor: &Visitor, columns: Html) -> Html {
    let form = Editor::new(&visitor.locale);
    let field = if columns.clone().into_string().is_empty() { FILE } else { FILE.optional().hint(say::OTHER_FILE) };
    let upload = html! { div.card { div.body { (form.field(&field)) } footer { button { (say::READ_FILE) } } } };
    html! { div { (form.form(UPLOAD, html! { (columns) (upload) })) } }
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
    render(&visitor, &editor.with_lines("lines", &NAME), file_form(&visitor, html! {}), &chart).await
}

pub async fn upload(visitor: Visitor, upload: Upload) -> Reply {
    admit(&visitor, METHOD)?;
    let (chart, Upload { file, form, .. }) = (Chart::load(&visitor).await, upload);
    let (mut editor, accounts) = (new_form(&visitor, &chart).await?.0, choices(&visitor, &chart));
    let (currency, person) =
        (Currency::new(&chart.usual_currency(&visitor.locale))?, visitor.credentials.caller.principal().to_string());
    let chosen = (0..MAX_COLUMNS).filter_map(|at| Some((at, mapping::choice(&form, at)?.to_owned())));
    let chosen: BTreeMap<usize, String> = chosen.filter(|(_, field)| !field.is_empty()).collect();
    let (file, chosen) = if file.is_empty() && mapping::choice(&form, 0).is_some() {
        let Some(kept) = FILES.get(&visitor.desk, &person).await? else {
            return Ok(visitor.finish(ADDRESS, Err(Reject::new(Reason::InvalidValue, say::FILE_GONE))));
        };
        (kept.to_vec(), Some(chosen))
    } else {
        FILES.put(&visitor.desk, &person, file.clone().into()).await?;
        (file, None)
    };
    let problem = |text: String| notice(Tone::Stop, say::not_read(&text));
    let above = match upload::parse(file, move |opened| trial_balance::read(opened, currency, chosen)).await {
        Err(faults) => html! { (problem(faults.to_string())) (file_form(&visitor, html! {})) },
        Ok(trial_balance::TrialBalance { table, fields, balances }) => {
            let rows = balances.map_err(|faults| faults.to_string());
            let rows = rows
                .and_then(|rows| if rows.len() > MAX_ACCOUNTS { Err(say::too_many(MAX_ACCOUNTS)) } else { Ok(rows) });
            for (at, (name, minor)) in rows.iter().flatten().enumerate() {
                editor = with_line(editor, at, &ACCOUNT, guess(name, &accounts));
                editor = with_line(with_balance(&visitor, editor, at, (*minor, currency.code())), at, &NAME, name);
            }
            let labels = say::FIELDS.map(|(name, label)| (name.to_owned(), label.to_owned()));
            let columns = mapping::columns(&table, |at, _| fields.get(&at).cloned());
            html! {
                @if let Err(text) = rows { (problem(text)) }
                @if !table.notes().is_empty() { (notice(Tone::Care, say::file_notes(&table.notes().join("; ")))) }
                (file_form(&visitor, mapping::columns_card(&columns, &labels, None)))
            }
        }
    };
    render(&visitor, &editor.with_lines("lines", &NAME), above, &chart).await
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
    let takes_file = editor.lines().iter().all(|line| is_picked(line, &chart));
    render(&visitor, &editor, html! { @if takes_file { (file_form(&visitor, html! {})) } }, &chart).await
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
            ("Assets:FixedAssets", "Fixed assets"),
        ];
        let ours = ours
            .map(|(account, name)| (account.to_owned(), if name.is_empty() { say::ITEMISED } else { name }.to_owned()));
        let old = ["090 Business Bank Account", "Bank loan", "Bank Charges", "Trade Debtors", "Goodwill"];
        assert_eq!(
            old.map(|old| guess(old, &ours)),
            ["Assets:Bank:Main", "Liabilities:Loans", "Expenses:BankCharges", ITEMISED, ""]
        );
        let others = "Other receivables|VAT receivable|Interest receivable|Stock write-off|Bank interest received|Loan interest|\
                      Equipment hire|Motor vehicles depreciation|Other debtors";
        others.split('|').for_each(|old| assert_eq!(guess(old, &ours), "", "{old}"));
    }
}

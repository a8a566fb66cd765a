//! The income statement and the balance sheet, of one legal entity or consolidated. Each account leads to its entries.

use kit::web::request::{Visitor, address};
use kit::web::service_client::{ServiceClient, ask, is_down, soon};
use kit::web::{Cell, Column, ExportFormat, Head, Period, Reply, Table, Tone, export_menu, notice};
use maud::html;
use stockmesh_desk_core::sales::Books;
use stockmesh_proto::finance::v1::report_service_client::ReportServiceClient;
use stockmesh_proto::finance::v1::{
    GetBalanceSheetRequest, GetIncomeStatementRequest, Statement, StatementLine, StatementLineKind,
};
use stockmesh_types::{Reason, Reject};

use super::accounts::account_name;
use super::choices::{BooksChoice, books};
use super::months::{Span, YearStart, month};
use super::{journal, rate_link, texts as say};
use crate::bookkeeping::finding;

pub const INCOME: &str = "/reports/income-statement";
pub const BALANCE: &str = "/reports/balance-sheet";
pub const GET_INCOME: &str = "stockmesh.finance.v1.ReportService/GetIncomeStatement";
const GET_BALANCE: &str = "stockmesh.finance.v1.ReportService/GetBalanceSheet";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Income,
    Balance,
}

/// A line, and the address of the list that adds up to it.
type Row = (StatementLine, Option<String>);

pub async fn income(visitor: Visitor) -> Reply {
    visitor.may(GET_INCOME)?;
    show(&visitor, Kind::Income).await
}

pub async fn balance(visitor: Visitor) -> Reply {
    visitor.may(GET_BALANCE)?;
    show(&visitor, Kind::Balance).await
}

async fn load(
    client: &ServiceClient,
    kind: Kind,
    period: Period,
    consolidated: bool,
) -> Result<Vec<Statement>, Reject> {
    let (entity, from_period, to_period) = (String::new(), month(period.first), month(period.last));
    if kind == Kind::Income {
        let request = GetIncomeStatementRequest { entity, from_period, to_period, consolidated };
        Ok(soon(ask!(client, finance, ReportServiceClient::get_income_statement, request)).await?.statements)
    } else {
        let request = GetBalanceSheetRequest { entity, as_of_period: to_period, consolidated };
        Ok(soon(ask!(client, finance, ReportServiceClient::get_balance_sheet, request)).await?.statements)
    }
}

fn link(kind: Kind, books: &Books, period: Period, line: &StatementLine, is_asset: bool) -> Option<String> {
    let (account, until, last) = (("account", line.title.as_str()), period.last.to_string(), month(period.last));
    match (line.kind(), line.code.as_str()) {
        (StatementLineKind::Account, _) if kind == Kind::Income => {
            Some(journal::link(books, Some(period), &[account, journal::EXACT, journal::CREDIT]))
        }
        (StatementLineKind::Account, _) => {
            let side = if is_asset { ("side", "") } else { journal::CREDIT };
            Some(journal::link(books, None, &[account, journal::EXACT, side, ("until", &until)]))
        }
        (_, "GROSS_PROFIT") => Some(journal::link(books, Some(period), &journal::MARGIN)),
        _ => (line.code == "RESULT_OF_THE_YEAR").then(|| {
            address(INCOME, &[("entity", books.entity.as_str()), ("currency", &books.currency), ("last", &last)])
        }),
    }
}

/// The lines with each section before its accounts. Consolidated amounts are translated and netted, so no entries add up to them.
fn rows(kind: Kind, statement: &Statement, period: Period) -> Vec<Row> {
    let books = books(&statement.entity, &statement.currency_code);
    let (mut rows, mut accounts, mut is_asset) = (Vec::new(), Vec::new(), true);
    for line in &statement.lines {
        let row = (line.clone(), link(kind, &books, period, line, is_asset).filter(|_| !books.entity.is_empty()));
        if line.kind() == StatementLineKind::Account {
            accounts.push(row);
        } else {
            rows.push(row);
            rows.append(&mut accounts);
        }
        is_asset &= line.code != "TOTAL_ASSETS";
    }
    rows
}

fn table<'a>(visitor: &'a Visitor, currency: &'a str) -> Table<'a, Row> {
    let styled = |line: &StatementLine, cell: Cell, text: &str| match line.kind() {
        StatementLineKind::Total => cell.shown(html! { b { (text) } }),
        _ => cell,
    };
    Table::<Row>::new()
        .column(Column::new(say::LINE, "line"), move |(line, _)| match line.kind() {
            StatementLineKind::Account => {
                let name = account_name(visitor, &line.title);
                Cell::text(&name).shown(html! { span.indent.quiet { (name) } })
            }
            _ => styled(line, Cell::text(&line.title), &line.title),
        })
        .column(Column::export_only("kind"), |(line, _)| Cell::text(say::line_kind(line.kind())))
        .column(Column::export_only("code"), |(line, _)| {
            Cell::text(if line.kind() == StatementLineKind::Account { &line.title } else { &line.code })
        })
        .column(Column::export_only("currency"), move |_| Cell::text(currency))
        .column(Column::new(say::AMOUNT, "amount"), move |(line, href)| {
            let text = visitor.locale.money(line.amount_minor, currency);
            let cell = styled(line, Cell::money(line.amount_minor, currency), &text);
            match href {
                Some(href) => cell.link(href),
                None => cell,
            }
        })
}

async fn show(visitor: &Visitor, kind: Kind) -> Reply {
    let (title, name, span) = match kind {
        Kind::Income => (say::INCOME_STATEMENT, "income-statement", Span::Year),
        Kind::Balance => (say::BALANCE_SHEET, "balance-sheet", Span::Month),
    };
    let year = YearStart::of(visitor).await?;
    let (client, locale, period) = (visitor.client(), &visitor.locale, span.period(visitor, year)?);
    let (is_group, export) = (!visitor.query.get("group").is_empty(), ExportFormat::of(&visitor.query)?);
    let (statements, refusal) = match load(&client, kind, period, is_group).await {
        // Books in several currencies may lack a group currency, or its rates.
        Err(reject)
            if (is_group || reject.reason == Reason::UnknownExchangeRate) && export.is_none() && !is_down(&reject) =>
        {
            (Vec::new(), Some(reject))
        }
        found => (found?, None),
    };
    let choice = BooksChoice::new(visitor, statements.iter().map(|one| books(&one.entity, &one.currency_code)));
    let statement = statements.into_iter().find(|one| is_group || choice.shows(&one.entity, &one.currency_code));
    let statement = statement.unwrap_or_default();
    let (rows, currency) = (rows(kind, &statement, period), statement.currency_code.as_str());
    let table = table(visitor, currency);
    if let Some(format) = export {
        return table.export(locale, format, &format!("{name}-{}", month(period.last)), &rows).await;
    }
    let group = |value: &str| visitor.query.address_with(&visitor.path, &[("group", value)]);
    let actions = html! {
        (span.picker(visitor, period, year))
        @if is_group { a.button href=(group("")) { (say::BY_ENTITY) } }
        @else {
            (choice.menu(visitor))
            @if choice.all.len() > 1 { a.button href=(group("all")) { (say::CONSOLIDATED) } }
        }
        @if !rows.is_empty() { (export_menu(visitor)) }
    };
    let days = if kind == Kind::Income { locale.period(period) } else { say::as_of(&say::months(locale, period)) };
    let main = html! {
        @if statement.difference_minor != 0 {
            (notice(Tone::Stop, say::out_of_balance(&locale.money(statement.difference_minor, currency))))
        }
        @if let Some(reject) = &refusal {
            (notice(Tone::Care, html! {
                (finding(locale, &reject.message, "")) @if reject.reason == Reason::UnknownExchangeRate { (rate_link::link(visitor)) }
            }))
        }
        @else if rows.is_empty() { div.card { div.empty { p { (say::NOTHING_POSTED) } a.button href=(journal::ADDRESS) { (say::ALL_ENTRIES) } } } }
        @else { div.card.statement { div.list { (table.render(locale, &rows)) } } }
    };
    let line = if is_group { format!("{days}. {}.", say::CONSOLIDATED) } else { choice.line(&days) };
    Ok(visitor.page(Head::new(title).line(line).actions(actions), main))
}

//! A customer's statement: their invoices, credits and payments with the running balance, to print or to export.

use std::collections::BTreeMap;

use kit::web::request::Visitor;
use kit::web::{Cell, Column, Editor, Field, Head, KeyFigure, List, Reply, Table, export_menu, figures};
use maud::html;
use stockmesh_proto::finance::v1::{AccountLine, AccountLineKind as Kind};
use stockmesh_types::BusinessDate;

use super::customer::Account;
use super::finance::{admit, today};
use super::lists::chosen;
use super::{full_day, invoices, texts as say};

pub(super) const ADDRESS: &str = "/receivables/statement";
const FROM: Field = Field::date("from", say::FROM);
const TO: Field = Field::date("to", say::TO);
const FILE: List = List { views: &[("all", say::ALL, "")], filters: &[], empty: "" };
/// Days of a statement whose first day is not chosen.
const USUAL_DAYS: i64 = 90;

struct Row {
    line: AccountLine,
    what: &'static str,
    balance_minor: i64,
}

fn what(line: &AccountLine) -> &'static str {
    match (line.kind(), line.amount_minor > 0) {
        (Kind::Sale | Kind::Unspecified, true) => say::INVOICE,
        (Kind::Sale | Kind::Unspecified, false) => say::CREDIT_NOTE,
        (Kind::Payment, true) if line.is_reversal => say::PAYMENT_REVERSED,
        (Kind::Payment, false) if line.is_reversal => say::REFUND_REVERSED,
        (Kind::Payment | Kind::Applied, true) => say::PAID_BACK,
        (Kind::Payment | Kind::Applied, false) => say::PAYMENT,
        (Kind::WriteOff, true) => say::WRITE_OFF_REVERSED,
        (Kind::WriteOff, false) => say::WRITTEN_OFF,
        (Kind::Opening, _) => say::OPENING_BALANCE,
    }
}

/// The lines as the customer knows them: a payment is one line, however many orders it pays.
fn as_paid(lines: Vec<AccountLine>) -> Vec<AccountLine> {
    let (mut shown, mut payments) = (Vec::<AccountLine>::new(), BTreeMap::new());
    // Applying unapplied money leaves the balance as it was.
    for line in lines.into_iter().filter(|line| line.kind() != Kind::Applied) {
        let at = *payments.entry((line.payment, line.amount_minor > 0)).or_insert(shown.len());
        let Some(first) = shown.get_mut(at).filter(|_| line.payment != 0) else {
            shown.push(line);
            continue;
        };
        first.amount_minor += line.amount_minor;
        first.is_reversal |= line.is_reversal;
        let orders = [first.order_id.as_str(), line.order_id.as_str()].into_iter().filter(|id| !id.is_empty());
        first.order_id = orders.collect::<Vec<_>>().join(", ");
    }
    shown
}

pub(super) async fn show(visitor: Visitor) -> Reply {
    admit(&visitor, invoices::LIST_METHOD)?;
    let (client, locale, account) = (visitor.client(), &visitor.locale, Account::of(&visitor).await?);
    let given = |field| Some(chosen(&visitor, field)).filter(|day| !day.is_empty());
    let to = given(&TO).unwrap_or_else(|| today(&visitor));
    let usual = BusinessDate::parse(&to)?.plus_days(-USUAL_DAYS);
    let from = given(&FROM).unwrap_or_else(|| usual.to_string());
    let (found, details) = tokio::try_join!(account.statement(&client, [&from, &to]), account.details(&client))?;
    let mut balance_minor = found.opening_minor;
    let line = AccountLine { date: from.clone(), ..Default::default() };
    let mut rows = vec![Row { line, what: say::BROUGHT_FORWARD, balance_minor }];
    for line in as_paid(found.lines) {
        balance_minor += line.amount_minor;
        rows.push(Row { what: what(&line), line, balance_minor });
    }
    let money = |minor| Cell::money(minor, &account.currency);
    let table = Table::<Row>::new()
        .column(Column::new(say::DATE, "date"), |row| {
            Cell::day(&row.line.date).shown(html! { (full_day(locale, &row.line.date)) })
        })
        .column(Column::new(say::KIND, "kind"), |row| Cell::text(row.what))
        .column(Column::new(say::NUMBER, "number"), |row| Cell::text(&row.line.bill_id))
        .column(Column::new(say::ORDER, "order"), |row| Cell::text(&row.line.order_id))
        .column(Column::new(say::AMOUNT, "amount"), |row| match row.line.amount_minor {
            0 => Cell::default(),
            minor => money(minor),
        })
        .column(Column::new(say::BALANCE, "balance"), |row| money(row.balance_minor));
    if !visitor.query.get("export").is_empty() {
        return FILE.open(&visitor, table)?.export_rows("statement", &rows).await;
    }
    let fields = [Field::hidden("id"), Field::hidden("entity"), Field::hidden("currency"), FROM, TO];
    let values = fields.iter().zip([&account.customer, &account.entity, &account.currency, &from, &to]);
    let editor = values.fold(Editor::new(locale), |editor, (field, value)| editor.with(field, value));
    let name = details.as_ref().map_or(&account.name, |details| &details.name);
    let label = if balance_minor < 0 { say::IN_CREDIT } else { say::BALANCE_DUE };
    let balance = KeyFigure::new(label, locale.money(balance_minor.abs(), &account.currency));
    let line = html! { (account.line()) ", " (say::days(&full_day(locale, &from), &full_day(locale, &to))) };
    let actions = html! { (editor.chooser(ADDRESS, &fields)) (export_menu(&visitor)) };
    let content = html! { div.card { (figures(vec![balance])) } div.card { (table.render(locale, &rows)) } };
    Ok(visitor.page(Head::new(say::statement_for(name)).line(line).actions(actions), content))
}

//! The form that enters a supplier's bill: for the goods received on a purchase order, for expenses, or for both.

use std::collections::{BTreeMap, BTreeSet};

use kit::store::Connection;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::service_client::ask;
use kit::web::{Cell, Column, Editor, Entries, Field, Head, Reply, Table, Tone, card, link_row, notice};
use maud::{Markup, html};
use stockmesh_proto::common::v1::StockKey;
use stockmesh_proto::feed::v1::{SupplierInvoiceLine, SupplierInvoiceReceived, SupplierInvoiceTax};
use stockmesh_proto::finance::v1::payable_service_client::PayableServiceClient;
use stockmesh_proto::finance::v1::{GrniItem, InvoiceState, ListGrniRequest, ReceiveInvoiceRequest};
use stockmesh_types::{PartyId, Reason, Reject};

use super::bills::Bill;
use super::chart::{CURRENCY, Chart, ENTITY, in_words, read_currency};
use super::finance::{admit, document_id, gather, plain, read_date, today};
use super::lists::OPEN_PAGES;
use super::pay::{typed, with_line};
use super::{bill, texts as say};
use crate::catalog::names;

pub(super) const ADDRESS: &str = "/payables/new";
const METHOD: &str = "stockmesh.finance.v1.PayableService/ReceiveInvoice";
/// Most purchase orders that the empty form offers.
const MAX_OFFERED: usize = 5;
const MILLION: i128 = 1_000_000;

const ORDER: Field = Field::text("purchase_order", say::PURCHASE_ORDER);
const SUPPLIER: Field = Field::text("supplier", say::SUPPLIER).max_length(64).hint(say::SUPPLIER_HINT);
const NUMBER: Field = Field::text("number", say::BILL_NUMBER).max_length(40).path("invoice_number");
const DATE: Field = Field::date("date", say::BILL_DATE).path("invoice_date");
const DUE: Field = Field::date("due", say::DUE_DATE).path("due_date");
const POSTED: Field = Field::date("posted", say::POSTING_DATE).optional().hint(say::POSTED_HINT).path("posting_date");
const RATE: Field = Field::text("rate", say::RATE).optional().hint(say::RATE_HINT);
const AUTHORITY: Field =
    Field::text("authority", say::TAX_AUTHORITY).optional().hint(say::AUTHORITY_HINT).path("taxes");
const TOTAL: Field = Field::money("total", say::BILL_TOTAL).hint(say::TOTAL_HINT).path("total_minor");
const CREDIT: Field = Field::checkbox("credit", say::IS_CREDIT).path("credit_note");

/// An item, or an account. Only accounts have a colon.
const KEY: Field = Field::hidden("key");
const ORDER_LINE: Field = Field::hidden("order_line");
const GRADE: Field = Field::hidden("grade");
const OWNER: Field = Field::hidden("owner");
const CLASS: Field = Field::hidden("class");
const QUANTITY: Field = Field::number("quantity", say::QUANTITY, 1, i64::MAX);
const NET: Field = Field::money("net", say::NET).path("net_minor");
const LINE_RATE: Field = Field::text("line_rate", say::RATE).optional();

pub(super) fn button(visitor: &Visitor) -> Markup {
    html! { @if visitor.client().may(METHOD) { a.button.main href=(ADDRESS) { (say::ENTER_BILL) } } }
}

fn is_expense(line: &Entries) -> bool {
    line.get(&KEY).contains(':')
}

/// Reads a percentage from 0 to 100 as parts per million.
fn parse_rate(text: &str) -> Option<u32> {
    let text = text.trim_end_matches(['%', ' ']);
    let (whole, fraction) = text.split_once(['.', ',']).unwrap_or((text, ""));
    let ppm: u32 = format!("{whole}{fraction:0<4}").parse().ok()?;
    (!whole.is_empty() && fraction.len() <= 4 && ppm <= 1_000_000).then_some(ppm)
}

fn read_rate(entries: &Entries, field: &Field<'_>) -> Result<Option<u32>, Reject> {
    let wrong = || entries.blame(field, Reject::new(Reason::InvalidValue, say::NO_RATE));
    Some(entries.get(field)).filter(|text| !text.is_empty()).map(|text| parse_rate(text).ok_or_else(wrong)).transpose()
}

/// The taxes of lines, each given by its net amount and rate. Suppliers may round line by line, so the largest tax takes up to a minor unit for each
/// of its lines, to reach the bill's total. The error is the total that the lines come to.
fn taxes(lines: &[(i64, Option<u32>)], total_minor: i64, jurisdiction: &str) -> Result<Vec<SupplierInvoiceTax>, i64> {
    let mut bases: BTreeMap<u32, (i64, i64)> = BTreeMap::new();
    for (net_minor, rate) in lines.iter().filter_map(|(net_minor, rate)| Some((*net_minor, (*rate)?))) {
        let (taxable_minor, count) = bases.entry(rate).or_default();
        (*taxable_minor, *count) = (taxable_minor.saturating_add(net_minor), *count + 1);
    }
    let tax = |(&rate_ppm, &(taxable_minor, _)): (&u32, &(i64, i64))| {
        let tax_minor = ((i128::from(taxable_minor) * i128::from(rate_ppm) + MILLION / 2) / MILLION) as i64;
        SupplierInvoiceTax {
            jurisdiction: jurisdiction.to_owned(),
            rate_ppm,
            taxable_minor,
            tax_minor,
            irrecoverable: false,
        }
    };
    let mut taxes: Vec<SupplierInvoiceTax> = bases.iter().map(tax).collect();
    let sum = lines.iter().map(|line| line.0).chain(taxes.iter().map(|tax| tax.tax_minor)).fold(0, i64::saturating_add);
    let rounding = total_minor - sum;
    match taxes.iter_mut().filter(|tax| tax.tax_minor > 0).max_by_key(|tax| tax.tax_minor) {
        _ if rounding == 0 => {}
        Some(tax) if rounding.abs() <= bases[&tax.rate_ppm].1 => tax.tax_minor += rounding,
        _ => return Err(sum),
    }
    Ok(taxes)
}

fn read_line(editor: &Editor, line: &Entries, currency: &str) -> Result<SupplierInvoiceLine, Reject> {
    let (key, net_minor) = (line.text(&KEY)?, line.money(&NET, currency)?);
    if is_expense(line) {
        return Ok(SupplierInvoiceLine { account: key, net_minor, ..Default::default() });
    }
    let grade = line.get(&GRADE).parse().unwrap_or_default();
    Ok(SupplierInvoiceLine {
        purchase_order: editor.text(&ORDER)?,
        order_line: line.get(&ORDER_LINE).parse().unwrap_or_default(),
        stock_key: Some(StockKey { item: key, grade, owner: line.text(&OWNER)?, shelf_life_class: line.text(&CLASS)? }),
        quantity: line.number(&QUANTITY)?,
        net_minor,
        ..Default::default()
    })
}

fn read_bill(visitor: &Visitor, editor: &Editor, request_id: &str) -> Result<SupplierInvoiceReceived, Reject> {
    let mut bill = SupplierInvoiceReceived {
        invoice_id: document_id("BILL", request_id),
        supplier: editor.text(&SUPPLIER)?,
        invoice_number: editor.text(&NUMBER)?,
        invoice_date: read_date(visitor, editor, &DATE)?,
        due_date: editor.text(&DUE)?,
        posting_date: read_date(visitor, editor, &POSTED)?,
        entity: editor.text(&ENTITY)?,
        currency_code: read_currency(editor)?,
        credit_note: editor.is_ticked(&CREDIT),
        ..Default::default()
    };
    if PartyId::new(&bill.supplier).is_err() {
        return Err(editor.blame(&SUPPLIER, Reject::new(Reason::InvalidValue, say::SUPPLIER_SPELLING)));
    }
    if bill.due_date < bill.invoice_date {
        return Err(editor.blame(&DUE, Reject::new(Reason::InvalidValue, say::DUE_TOO_EARLY)));
    }
    let (usual_rate, mut rated) = (read_rate(editor, &RATE)?, Vec::new());
    for entries in editor.lines() {
        let line = read_line(editor, entries, &bill.currency_code)?;
        rated.push((line.net_minor, read_rate(entries, &LINE_RATE)?.or(usual_rate)));
        bill.lines.push(line);
    }
    if bill.lines.is_empty() {
        return Err(Reject::new(Reason::MissingField, say::NO_BILL_LINES));
    }
    let authority = editor.text(&AUTHORITY)?.to_uppercase();
    if authority.is_empty() && rated.iter().any(|(_, rate)| rate.is_some()) {
        return Err(editor.blame(&AUTHORITY, Reject::new(Reason::MissingField, say::NO_AUTHORITY)));
    }
    bill.total_minor = editor.money(&TOTAL, &bill.currency_code)?;
    bill.taxes = taxes(&rated, bill.total_minor, &authority).map_err(|sum| {
        let message = say::adds_up_to(&visitor.locale.money(sum, &bill.currency_code));
        editor.blame(&TOTAL, Reject::new(Reason::InvalidValue, message))
    })?;
    Ok(bill)
}

async fn send(visitor: &Visitor, editor: &Editor, request_id: String, dry_run: bool) -> Result<Bill, Reject> {
    let (client, invoice) = (visitor.client(), Some(read_bill(visitor, editor, &request_id)?));
    let request_id = if dry_run { String::new() } else { request_id };
    let message = ReceiveInvoiceRequest { request_id, invoice, person: client.person(), dry_run };
    let answer = ask!(client, finance, PayableServiceClient::receive_invoice, message).await.map_err(plain)?;
    Ok(answer.invoice.unwrap_or_default().into())
}

/// Fills in a purchase order's receipts that have no bill. A bill names each line of the order once.
fn with_receipts(visitor: &Visitor, mut editor: Editor, receipts: &[GrniItem]) -> Editor {
    let Some(first) = receipts.first() else { return editor };
    let mut lines: Vec<GrniItem> = Vec::new();
    for receipt in receipts.iter().filter(|one| one.entity == first.entity && one.currency_code == first.currency_code)
    {
        match lines.iter().position(|line| line.order_line == receipt.order_line && line.stock_key == receipt.stock_key)
        {
            Some(at) => {
                lines[at].quantity += receipt.quantity;
                lines[at].amount_minor += receipt.amount_minor;
            }
            None => lines.push(receipt.clone()),
        }
    }
    lines.sort_by_key(|line| line.order_line);
    for (at, line) in lines.into_iter().enumerate() {
        let key = line.stock_key.unwrap_or_default();
        for (field, value) in [
            (KEY, key.item),
            (ORDER_LINE, line.order_line.to_string()),
            (GRADE, key.grade.to_string()),
            (OWNER, key.owner),
            (CLASS, key.shelf_life_class),
            (QUANTITY, line.quantity.to_string()),
            (NET, typed(&visitor.locale, line.amount_minor, &line.currency_code)),
        ] {
            editor = with_line(editor, at, &field, value);
        }
    }
    editor
        .with(&ORDER, &first.purchase_order)
        .with(&SUPPLIER, &first.supplier)
        .with(&ENTITY, &first.entity)
        .with(&CURRENCY, &first.currency_code)
}

/// The card that starts a bill from a purchase order.
fn orders(visitor: &Visitor, receipts: &[GrniItem]) -> Markup {
    let named = receipts.iter().filter(|receipt| !receipt.purchase_order.is_empty());
    let orders: BTreeSet<(&String, &String)> =
        named.map(|receipt| (&receipt.purchase_order, &receipt.supplier)).collect();
    let content = html! {
        div.body { (Editor::new(&visitor.locale).chooser(ADDRESS, &[ORDER])) }
        @if !orders.is_empty() {
            ul.rows { @for (order, supplier) in orders.into_iter().take(MAX_OFFERED) {
                (link_row(&address(ADDRESS, &[(ORDER.name, order.as_str())]), order, supplier, say::NOT_BILLED))
            } }
        }
    };
    card(say::FROM_ORDER, content)
}

pub(super) async fn show(visitor: Visitor) -> Reply {
    admit(&visitor, METHOD)?;
    let (client, order) = (visitor.client(), visitor.query.get(ORDER.name).trim());
    let message = ListGrniRequest { purchase_order: order.to_owned(), ..Default::default() };
    let pages = if order.is_empty() { 1 } else { OPEN_PAGES };
    let receipts = gather!(client, PayableServiceClient::list_grni, message, items, pages).await;
    let chart = Chart::load(&visitor).await;
    let editor = Editor::new(&visitor.locale)
        .with(&DATE, today(&visitor))
        .with(&ENTITY, chart.first_entity())
        .with(&CURRENCY, chart.usual_currency(&visitor.locale));
    let (editor, top) = if order.is_empty() {
        (editor, orders(&visitor, &receipts.map(|found| found.rows).unwrap_or_default()))
    } else {
        let receipts = receipts?.rows;
        let top = html! { @if receipts.is_empty() { (notice(Tone::Care, say::nothing_to_bill(order))) (orders(&visitor, &[])) } };
        (with_receipts(&visitor, editor, &receipts), top)
    };
    render(&visitor, &editor.with_lines("lines", &KEY), &chart, top).await
}

pub(super) async fn submit(visitor: Visitor, form: Form) -> Reply {
    admit(&visitor, METHOD)?;
    let editor = Editor::submitted(&visitor.locale, &form).with_lines("lines", &KEY);
    let (is_preview, mut top) = (form.get("do") == "preview", html! {});
    if editor.is_saved() || is_preview {
        match send(&visitor, &editor, form.request()?, is_preview).await {
            Ok(bill) if is_preview => top = preview(&visitor, &bill),
            Ok(bill) => return Ok(visitor.finish(&bill.link(), Ok(Flash::done(say::BILL_ENTERED)))),
            Err(reject) => editor.refuse(reject),
        }
    }
    let chart = Chart::load(&visitor).await;
    render(&visitor, &editor, &chart, top).await
}

fn preview(visitor: &Visitor, bill: &Bill) -> Markup {
    if bill.record.state() != InvoiceState::Blocked {
        return notice(Tone::Fine, say::WOULD_POST);
    }
    html! { (notice(Tone::Care, say::WOULD_BLOCK)) (card(say::PREVIEW, bill::blocks(visitor, bill))) }
}

async fn render(visitor: &Visitor, editor: &Editor, chart: &Chart, top: Markup) -> Reply {
    let (locale, order) = (&visitor.locale, editor.get(&ORDER));
    let items: Vec<String> = editor.lines().iter().map(|line| line.get(&KEY).to_owned()).collect();
    let names = visitor.desk.readers.read(move |connection: &Connection| Ok(names(connection, &items)?)).await?;
    let table = Table::<Entries>::new()
        .column(say::ITEM_OR_ACCOUNT, |line| {
            let key = line.get(&KEY);
            if is_expense(line) {
                return Cell::text(in_words(locale, key));
            }
            let shown = html! { (key) @for field in [ORDER_LINE, GRADE, OWNER, CLASS] { (line.field(&field)) } };
            Cell::markup(shown).note(names.get(key).map_or("", String::as_str))
        })
        .column(Column::page_only(QUANTITY.label).class("number short"), |line| {
            if is_expense(line) { Cell::default() } else { line.cell(&QUANTITY) }
        })
        .column(Column::page_only(NET.label).class("number short"), |line| line.cell(&NET))
        .column(Column::page_only(LINE_RATE.label).class("number short"), |line| line.cell(&LINE_RATE));
    let lines = html! { (editor.lines_table(table)) (editor.picker(say::PICK_EXPENSE, &chart.hits(locale, editor.search_text()))) };
    let content = html! {
        (card(say::BILL, html! { div.body {
            div.fields.three { @for field in [SUPPLIER, NUMBER, DATE, DUE, POSTED, ENTITY, CURRENCY] { (editor.field(&field)) } }
            @if order.is_empty() { (editor.field(&CREDIT)) } @else { (editor.field(&Field::hidden(ORDER.name))) }
            (chart.datalists())
        } }))
        (card(say::LINES, lines))
        (card(say::TOTAL, html! {
            div.body { div.fields.three { @for field in [RATE, AUTHORITY, TOTAL] { (editor.field(&field)) } } }
            footer { button name="do" value="preview" { (say::PREVIEW) } }
        }))
        (editor.savebar(say::BILL_NOTE, say::ENTER_BILL))
    };
    let head = Head::new(say::ENTER_BILL).line(html! { @if !order.is_empty() { (say::PURCHASE_ORDER) " " (order) } });
    Ok(visitor.page(head, html! { (top) (editor.form(ADDRESS, content)) }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_is_a_percentage_with_up_to_four_places() {
        assert_eq!(["20", "7,7 %", "0", "8.875"].map(parse_rate), [200_000, 77_000, 0, 88_750].map(Some));
        assert_eq!(["101", "-5", "%", "0.00001", "x"].map(parse_rate), [None; 5]);
    }

    #[test]
    fn only_the_rounding_of_tax_may_part_a_total_from_its_lines() {
        let lines = [(103, Some(200_000)), (103, Some(200_000)), (500, None)];
        let tax = |total| taxes(&lines, total, "GB").map(|taxes| (taxes[0].taxable_minor, taxes[0].tax_minor));
        assert_eq!([747, 748, 750].map(tax), [Ok((206, 41)), Ok((206, 42)), Err(747)]);
        assert_eq!(taxes(&[(500, None)], 501, ""), Err(500));
    }
}

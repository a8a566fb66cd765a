//! The form that enters a supplier's bill: for the goods received on a purchase order, for expenses, or for both.

use std::collections::BTreeSet;

use desk_catalog::items::catalog::names;
use desk_supply::suppliers;
use kit::store::Connection;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::service_client::ask;
use kit::web::{Cell, Column, Editor, Entries, Field, Head, Reply, Table, Tone, card, link_row, notice};
use maud::{Markup, html};
use stockmesh_office_proto::v1::{Supplier, SupplierState};
use stockmesh_proto::feed::v1::{SupplierInvoiceReceived, SupplierInvoiceTax};
use stockmesh_proto::finance::v1::payable_service_client::PayableServiceClient;
use stockmesh_proto::finance::v1::{GrniItem, InvoiceState, ListGrniRequest, ReceiveInvoiceRequest};
use stockmesh_types::Reject;

use super::bill_entries::{
    AUTHORITY, CLASS, CREDIT, CUSTOMS_VALUE, DATE, DUE, FIRST_NET, GRADE, KEY, LINE_RATE, NET, NUMBER, ORDER,
    ORDER_LINE, OWNER, PAYER, POSTED, QUANTITY, RATE, SUPPLIER, TOTAL, filled, is_expense, read_bill, read_line,
};
use super::bill_match::OrderMatch;
use super::bills::Bill;
use super::chart::{CURRENCY, Chart, ENTITY, in_words};
use super::finance::{admit, document_id, gather, plain, today};
use super::pay::with_line;
use super::{bill, finding, texts as say};

pub const ADDRESS: &str = "/payables/new";
pub(crate) const METHOD: &str = "stockmesh.finance.v1.PayableService/ReceiveInvoice";
/// Most purchase orders that the empty form offers.
const MAX_OFFERED: usize = 5;
/// Most suppliers that the browser suggests. Others can be typed.
const MAX_SUGGESTED: usize = 2_000;

pub(super) fn button(visitor: &Visitor) -> Markup {
    html! { @if visitor.client().may(METHOD) { a.button.main href=(ADDRESS) { (say::ENTER_BILL) } } }
}

async fn find_supplier(visitor: &Visitor, text: &str) -> Result<Option<Supplier>, Reject> {
    let text = text.to_owned();
    visitor.desk.readers.read(move |connection| Ok(suppliers::resolve(connection, &text)?)).await
}

/// The form, on its own page or beside a document.
pub(crate) struct BillForm<'a> {
    visitor: &'a Visitor,
    chart: Chart,
    pub editor: Editor,
    /// The record of the supplier that it names.
    pub supplier: Option<Supplier>,
}

impl<'a> BillForm<'a> {
    /// The form with a proposed bill. The supplier's record and the books fill its gaps.
    pub async fn new(visitor: &'a Visitor, mut bill: SupplierInvoiceReceived) -> Result<Self, Reject> {
        let (chart, supplier) = (Chart::load(visitor).await, find_supplier(visitor, &bill.supplier).await?);
        let record = supplier.clone().unwrap_or_default();
        // Namesakes go by their codes.
        if find_supplier(visitor, &record.name).await?.is_some_and(|named| named.supplier_id == record.supplier_id) {
            bill.supplier = record.name;
        }
        bill.taxes.resize_with(1, SupplierInvoiceTax::default);
        let or = |value: &mut String, default: String| {
            if value.is_empty() {
                *value = default;
            }
        };
        or(&mut bill.taxes[0].jurisdiction, record.address.unwrap_or_default().country_code);
        or(&mut bill.currency_code, record.currency_code);
        or(&mut bill.currency_code, chart.usual_currency(&visitor.locale));
        or(&mut bill.entity, chart.first_entity());
        Ok(Self { visitor, chart, editor: filled(&visitor.locale, bill).with_lines("lines", &KEY), supplier })
    }

    pub async fn submitted(visitor: &'a Visitor, form: &Form) -> Result<Self, Reject> {
        let (mut editor, account, net) =
            (Editor::submitted(&visitor.locale, form), form.get("add"), form.get(FIRST_NET.name));
        if !account.is_empty() && !net.is_empty() {
            editor =
                with_line(with_line(editor, 0, &KEY, account), 0, &NET, net).with_first_line("").with(&FIRST_NET, "");
        }
        let supplier = find_supplier(visitor, editor.get(&SUPPLIER)).await?;
        Ok(Self { visitor, chart: Chart::load(visitor).await, editor: editor.with_lines("lines", &KEY), supplier })
    }

    pub fn order(&self) -> &str {
        self.editor.get(&ORDER)
    }

    pub fn currency(&self) -> &str {
        self.editor.get(&CURRENCY)
    }

    /// Enters the bill; without a request id, as a dry run.
    pub async fn send(&self, invoice_id: String, request_id: Option<String>) -> Result<Bill, Reject> {
        let (client, bill) = (self.visitor.client(), read_bill(self.visitor, &self.editor, self.supplier.as_ref())?);
        let message = ReceiveInvoiceRequest {
            dry_run: request_id.is_none(),
            request_id: request_id.unwrap_or_default(),
            invoice: Some(SupplierInvoiceReceived { invoice_id, ..bill }),
            person: client.person(),
        };
        let answer = ask!(client, finance, PayableServiceClient::receive_invoice, message).await.map_err(plain)?;
        Ok(answer.invoice.unwrap_or_default().into())
    }

    /// The outcome of a dry run, and the three-way match of the lines.
    pub async fn preview(&self, outcome: &Result<Bill, Reject>) -> Markup {
        let (Self { visitor, editor, .. }, currency) = (self, self.currency());
        let lines: Vec<_> = editor.lines().iter().filter_map(|line| read_line(editor, line, currency).ok()).collect();
        let order = OrderMatch::load(visitor, self.order()).await.unwrap_or_default();
        let warning = match &self.supplier {
            Some(supplier) if supplier.state() == SupplierState::Blocked => {
                Some(say::supplier_blocked(&supplier.name, &supplier.block_reason))
            }
            Some(supplier) if supplier.state() == SupplierState::Active => None,
            _ => outcome.is_ok().then(|| say::supplier_not_approved(editor.get(&SUPPLIER))),
        };
        html! {
            @if let Some(warning) = warning { (notice(Tone::Care, warning)) }
            @match outcome {
                Ok(bill) if bill.record.state() == InvoiceState::Blocked => {
                    (notice(Tone::Care, say::WOULD_BLOCK)) (card(say::PREVIEW, bill::blocks(visitor, bill)))
                }
                Ok(_) => (notice(Tone::Fine, say::WOULD_POST)),
                Err(reject) => (notice(Tone::Info, say::not_ready(&finding(&visitor.locale, &reject.message, currency)))),
            }
            (order.card(&visitor.locale, &lines, currency))
        }
    }

    /// The fields, for [`Editor::form`].
    pub async fn cards(&self) -> Result<Markup, Reject> {
        let (Self { visitor, editor, chart, .. }, locale) = (self, &self.visitor.locale);
        let items: Vec<String> = editor.lines().iter().map(|line| line.get(&KEY).to_owned()).collect();
        let read = move |connection: &Connection| Ok((names(connection, &items)?, suppliers::choices(connection)?));
        let (names, choices) = visitor.desk.readers.read(read).await?;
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
        Ok(html! {
            (card(say::BILL, html! { div.body {
                div.fields.three { @for field in [SUPPLIER, NUMBER, DATE, DUE, POSTED, ENTITY, CURRENCY, FIRST_NET] { (editor.field(&field)) } }
                @if self.order().is_empty() { (editor.field(&CREDIT)) } @else { (editor.field(&Field::hidden(ORDER.name))) }
                (chart.datalists())
                datalist id="suppliers" { @for (_, name) in choices.iter().take(MAX_SUGGESTED) { option value=(name) {} } }
            } }))
            (card(say::LINES, lines))
            (card(say::TOTAL, html! {
                div.body { div.fields.three { @for field in [RATE, AUTHORITY, TOTAL, PAYER, CUSTOMS_VALUE] { (editor.field(&field)) } } }
                footer { button name="do" value="preview" { (say::PREVIEW) } }
            }))
        })
    }

    pub fn savebar(&self) -> Markup {
        self.editor.savebar(say::BILL_NOTE, say::ENTER_BILL)
    }

    async fn page(&self, top: Markup) -> Reply {
        let (cards, order) = (self.cards().await?, self.order());
        let head =
            Head::new(say::ENTER_BILL).line(html! { @if !order.is_empty() { (say::PURCHASE_ORDER) " " (order) } });
        Ok(self.visitor.page(head, html! { (top) (self.editor.form(ADDRESS, html! { (cards) (self.savebar()) })) }))
    }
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
    let mut bill = OrderMatch::load(&visitor, order).await?.unbilled;
    bill.invoice_date = today(&visitor);
    let top = if order.is_empty() {
        bill.supplier = visitor.query.get(SUPPLIER.name).to_owned();
        let receipts = gather!(client, PayableServiceClient::list_grni, ListGrniRequest::default(), items, 1).await;
        orders(&visitor, &receipts.map(|found| found.rows).unwrap_or_default())
    } else {
        html! { @if bill.lines.is_empty() { (notice(Tone::Care, say::nothing_to_bill(order))) (orders(&visitor, &[])) } }
    };
    BillForm::new(&visitor, bill).await?.page(top).await
}

pub(super) async fn submit(visitor: Visitor, form: Form) -> Reply {
    admit(&visitor, METHOD)?;
    let bill_form = BillForm::submitted(&visitor, &form).await?;
    let (is_preview, mut top) = (form.get("do") == "preview", html! {});
    if bill_form.editor.is_saved() || is_preview {
        let request_id = form.request()?;
        match bill_form.send(document_id("BILL", &request_id), (!is_preview).then_some(request_id)).await {
            Ok(bill) if is_preview => top = bill_form.preview(&Ok(bill)).await,
            Ok(bill) => return Ok(visitor.finish(&bill.link(), Ok(Flash::done(say::BILL_ENTERED)))),
            Err(reject) => bill_form.editor.refuse(reject),
        }
    }
    bill_form.page(top).await
}

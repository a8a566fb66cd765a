//! The form that enters a supplier's bill: for the goods received on a purchase order, for expenses, or for both.

use std::collections::BTreeSet;

use desk_catalog::items::catalog::names;
use desk_supply::suppliers;
use kit::store::Connection;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::service_client::ask;
use kit::web::{Cell, Column, Editor, Entries, Field, Head, Hit, Reply, Table, Tone, card, link_row, notice};
use maud::{Html, html};
use stockmesh_desk_core::purchases::{line_of, total_minor};
use stockmesh_office_proto::v1::{PurchaseLine, Supplier, SupplierState};
use stockmesh_proto::common::v1::StockKey;
use stockmesh_proto::feed::v1::{SupplierInvoiceLine, SupplierInvoiceReceived, SupplierInvoiceTax};
use stockmesh_proto::finance::v1::payable_service_client::PayableServiceClient;
use stockmesh_proto::finance::v1::{GrniItem, InvoiceState, ListGrniRequest, ReceiveInvoiceRequest};
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reason, Reject};

use super::bill_entries::{
    AUTHORITY, CARRIAGE, CLAIM, CLASS, CORRECTS, CREDIT, CUSTOMS_VALUE, DATE, DEPOSIT, DUE, FIRST_NET, GRADE,
    IMPORT_VAT, KEY, LINE_ORDER, LINE_RATE, NET, NUMBER, ORDER, ORDER_LINE, OWNER, PAYER, POSTED, PREPAID, QUANTITY,
    RATE, SUPPLIER, TOTAL, filled, is_expense, read_bill, read_line, with_bill_line,
};
use super::bill_match::OrderMatch;
use super::bills::Bill;
use super::chart::{CURRENCY, Chart};
use super::finance::{admit, document_id, gather, plain, today};
use super::names::SupplierNames;
use super::pay::{MAX_LINES, with_line};
use super::{bill, decisions, finding, texts as say};

pub const ADDRESS: &str = "/payables/new";
pub(crate) const METHOD: &str = "stockmesh.finance.v1.PayableService/ReceiveInvoice";
/// Most purchase orders that the empty form offers.
const MAX_OFFERED: usize = 5;
/// Most suppliers that the browser suggests. Others can be typed.
const MAX_SUGGESTED: usize = 2_000;
/// Begins the picker's key for a line of the purchase order, which its number follows.
const OF_ORDER: char = '#';

pub(super) fn button(visitor: &Visitor) -> Html {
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
        if let Some(number) = account.strip_prefix(OF_ORDER) {
            let order = OrderMatch::load(visitor, form.get(ORDER.name)).await?.order;
            if let Some(ordered) = line_of(&order, number.parse().unwrap_or(0)) {
                let line = SupplierInvoiceLine {
                    purchase_order: order.purchase_order_id.clone(),
                    order_line: ordered.line,
                    stock_key: ordered
                        .stock_key
                        .clone()
                        .or(Some(StockKey { item: ordered.item.clone(), ..StockKey::default() })),
                    quantity: ordered.quantity,
                    net_minor: ordered.cost_minor,
                    ..Default::default()
                };
                editor = with_bill_line(&visitor.locale, editor, MAX_LINES, line, &order.currency_code);
            }
            editor = editor.with_first_line("");
        } else if !account.is_empty() && !net.is_empty() {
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

    fn corrects(&self) -> bool {
        !self.editor.get(&CORRECTS).is_empty()
    }

    fn title(&self) -> &'static str {
        if self.corrects() { say::ENTER_CREDIT_NOTE } else { say::ENTER_BILL }
    }

    /// The accounts that the search finds, after the other kind of line that this document may have.
    fn hits(&self) -> Vec<Hit> {
        let other = match (self.editor.lines().iter().any(|line| !is_expense(line)), self.editor.is_ticked(&CREDIT)) {
            (true, false) => Some((CARRIAGE, say::CARRIAGE_NOTE)),
            (false, true) if !self.corrects() => Some((CLAIM, say::CLAIM_NOTE)),
            _ => None,
        };
        let hit = |((key, title), note): ((&str, &str), &str)| Hit {
            key: key.into(),
            title: title.into(),
            note: note.into(),
            href: String::new(),
        };
        other.map(hit).into_iter().chain(self.chart.hits(&self.visitor.locale, self.editor.search_text())).collect()
    }

    /// Enters the bill; without a request id, as a dry run.
    pub async fn send(&self, invoice_id: String, request_id: Option<String>) -> Result<Bill, Reject> {
        let (client, bill) = (self.visitor.client(), read_bill(self.visitor, &self.editor, self.supplier.as_ref())?);
        if !bill.credit_note && bill.lines.iter().any(|line| line.deposit) {
            let order_minor = total_minor(&OrderMatch::load(self.visitor, self.order()).await?.order);
            // The supplier may ask for the order's VAT too, which is nowhere above a third.
            if bill.total_minor / 4 > order_minor / 3 {
                let message = say::above_whole_order(&self.visitor.locale.money(order_minor, &bill.currency_code));
                return Err(self.editor.blame(&TOTAL, Reject::new(Reason::InvalidValue, message)));
            }
        }
        let dry_run = request_id.is_none();
        let message = ReceiveInvoiceRequest {
            dry_run,
            request_id: request_id.unwrap_or_default(),
            invoice: Some(SupplierInvoiceReceived { invoice_id, ..bill }),
            person: client.person(),
        };
        let answer = ask!(client, finance, PayableServiceClient::receive_invoice, message).await.map_err(plain)?;
        let bill = Bill::from(answer.invoice.unwrap_or_default());
        if dry_run || !self.is_approved_by_entry(&bill) {
            return Ok(bill);
        }
        // If this fails, the bill is blocked, and its page offers the release.
        let (id, note) = (bill.document.invoice_id.clone(), say::OWN_EXPENSE.to_owned());
        let _ = decisions::approve(&client, "bill", new_request_id(), id.clone(), note).await;
        Ok(Bill::load(&client, &id).await.unwrap_or(bill))
    }

    /// An expense needs approval only because no order stands behind it. Who may approve their own bill has done so by entering it.
    fn is_approved_by_entry(&self, Bill { document, record }: &Bill) -> bool {
        record.state() == InvoiceState::Blocked
            && document.lines.iter().all(|line| !line.account.is_empty())
            && record.blocks.iter().all(|block| block.reason == "NO_PURCHASE_ORDER")
            && self.visitor.client().may(decisions::BILL.method)
            && decisions::is_second(self.visitor, &decisions::BILL, &record.received_by)
    }

    /// The outcome of a dry run, and the three-way match of the lines.
    pub async fn preview(&self, outcome: &Result<Bill, Reject>) -> Html {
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
                Ok(bill) if bill.record.state() == InvoiceState::Blocked && !self.is_approved_by_entry(bill) => {
                    (notice(Tone::Care, say::WOULD_BLOCK)) (card(say::PREVIEW, bill::blocks(visitor, bill)))
                }
                Ok(_) => (notice(Tone::Fine, say::WOULD_POST)),
                Err(reject) => (notice(Tone::Info, say::not_ready(&finding(&visitor.locale, &reject.message, currency)))),
            }
            @if !self.corrects() { (order.card(&visitor.locale, &lines, currency)) }
        }
    }

    /// The fields, for [`Editor::form`].
    pub async fn cards(&self) -> Result<Html, Reject> {
        let (Self { visitor, editor, chart, .. }, locale) = (self, &self.visitor.locale);
        let is_bill = !editor.is_ticked(&CREDIT) && editor.lines().iter().all(|line| line.get(&KEY) != DEPOSIT.0);
        let mut others = if is_bill {
            OrderMatch::load(visitor, self.order()).await.unwrap_or_default().order.lines
        } else {
            Vec::new()
        };
        others.retain(|ordered| editor.lines().iter().all(|line| line.get(&KEY) != ordered.item));
        let items = editor.lines().iter().map(|line| line.get(&KEY).to_owned());
        let items: Vec<String> = items.chain(others.iter().map(|ordered| ordered.item.clone())).collect();
        let read = move |connection: &Connection| Ok((names(connection, &items)?, suppliers::choices(connection)?));
        let (names, choices) = visitor.desk.readers.read(read).await?;
        let hit = |ordered: &PurchaseLine| Hit {
            key: format!("{OF_ORDER}{}", ordered.line),
            title: names.get(&ordered.item).filter(|name| !name.is_empty()).unwrap_or(&ordered.item).clone(),
            note: say::on_order(ordered.quantity, ordered.received),
            href: String::new(),
        };
        let missing: Vec<Hit> = others.iter().map(hit).collect();
        let name_unless_item = |line: &Entries| {
            let key = line.get(&KEY);
            let special = [CARRIAGE, DEPOSIT, CLAIM].into_iter().find(|(special, _)| *special == key);
            special.map(|(_, name)| name.to_owned()).or_else(|| is_expense(line).then(|| locale.account(key)))
        };
        editor.name_lines(name_unless_item);
        let table = Table::<Entries>::new()
            .column(say::ITEM_OR_ACCOUNT, |line| {
                let key = line.get(&KEY);
                if let Some(name) = name_unless_item(line) {
                    return Cell::text(name);
                }
                let shown = html! { (locale.sku(key)) @for field in [LINE_ORDER, ORDER_LINE, GRADE, OWNER, CLASS] { (line.field(&field)) } };
                Cell::markup(shown).note(names.get(key).map_or("", String::as_str))
            })
            .column(Column::page_only(QUANTITY.label).class("number short"), |line| {
                if is_expense(line) { Cell::default() } else { line.cell(&QUANTITY) }
            })
            .column(Column::page_only(NET.label).class("number short"), |line| line.cell(&NET))
            .column(Column::page_only(LINE_RATE.label).class("number short"), |line| line.cell(&LINE_RATE));
        let lines =
            html! { (editor.lines_table(table)) (editor.picker(say::PICK_EXPENSE, &[missing, self.hits()].concat())) };
        Ok(html! {
            (card(if self.corrects() { say::CREDIT_NOTE } else { say::BILL }, html! { div.body {
                div.fields.three { @for field in [SUPPLIER, NUMBER, DATE, DUE, POSTED, chart.entity_field(), CURRENCY, FIRST_NET] { (editor.field(&field)) } }
                @if self.order().is_empty() && !self.corrects() { (editor.field(&CREDIT)) } @else {
                    @for name in [ORDER.name, CREDIT.name, CORRECTS.name] { (editor.field(&Field::hidden(name))) }
                }
                (chart.datalists())
                datalist id="suppliers" { @for (_, name) in choices.iter().take(MAX_SUGGESTED) { option value=(name) {} } }
            } }))
            (card(say::LINES, lines))
            (card(say::TOTAL, html! {
                div.body { div.fields.three { @for field in [RATE, AUTHORITY, TOTAL, PAYER, CUSTOMS_VALUE, IMPORT_VAT, PREPAID] { (editor.field(&field)) } } }
                footer { button name="do" value="preview" { (say::PREVIEW) } }
            }))
        })
    }

    pub fn savebar(&self) -> Html {
        self.editor.savebar(if self.corrects() { say::CREDIT_NOTE_NOTE } else { say::BILL_NOTE }, self.title())
    }

    async fn page(&self, top: Html) -> Reply {
        let (cards, order) = (self.cards().await?, self.order());
        let head = Head::new(self.title()).line(html! { @if !order.is_empty() { (say::PURCHASE_ORDER) " " (order) } });
        Ok(self.visitor.page(head, html! { (top) (self.editor.form(ADDRESS, html! { (cards) (self.savebar()) })) }))
    }
}

/// The card that starts a bill from a purchase order.
fn orders(visitor: &Visitor, receipts: &[GrniItem], names: &SupplierNames) -> Html {
    let named = receipts.iter().filter(|receipt| !receipt.purchase_order.is_empty());
    let orders: BTreeSet<(&String, &String)> =
        named.map(|receipt| (&receipt.purchase_order, &receipt.supplier)).collect();
    let content = html! {
        div.body { (Editor::new(&visitor.locale).chooser(ADDRESS, &[ORDER])) }
        @if !orders.is_empty() {
            ul.rows { @for (order, supplier) in orders.into_iter().take(MAX_OFFERED) {
                (link_row(&address(ADDRESS, &[(ORDER.name, order.as_str())]), order, names.of(supplier), say::NOT_BILLED))
            } }
        }
    };
    card(say::FROM_ORDER, content)
}

/// A credit note for all that is left of a bill, to be cut down to what the supplier has credited.
async fn credit_note(visitor: &Visitor, id: &str) -> Reply {
    let Bill { document: mut credit, record } = Bill::load(&visitor.client(), id).await?;
    let subject = |line: &SupplierInvoiceLine| SupplierInvoiceLine { quantity: 0, net_minor: 0, ..line.clone() };
    for earlier in &record.credit_note_ids {
        for credited in Bill::load(&visitor.client(), earlier).await?.document.lines {
            if let Some(line) = credit.lines.iter_mut().find(|line| subject(line) == subject(&credited)) {
                (line.quantity, line.net_minor) =
                    (line.quantity - credited.quantity, line.net_minor - credited.net_minor);
            }
        }
    }
    credit.lines.retain(|line| line.landed_cost.is_none() && line.net_minor > 0);
    let top = notice(Tone::Info, say::how_to_credit(&credit.invoice_number));
    let SupplierInvoiceReceived {
        invoice_id: corrects_invoice_id, supplier, entity, currency_code, lines, taxes, ..
    } = credit;
    let credit = SupplierInvoiceReceived {
        corrects_invoice_id,
        supplier,
        entity,
        currency_code,
        lines,
        taxes,
        ..Default::default()
    };
    BillForm::new(visitor, SupplierInvoiceReceived { credit_note: true, invoice_date: today(visitor), ..credit })
        .await?
        .page(top)
        .await
}

pub(super) async fn show(visitor: Visitor) -> Reply {
    admit(&visitor, METHOD)?;
    if !visitor.query.get(CORRECTS.name).is_empty() {
        return credit_note(&visitor, visitor.query.get(CORRECTS.name)).await;
    }
    let (client, order) = (visitor.client(), visitor.query.get(ORDER.name).trim());
    let OrderMatch { order: purchase, unbilled: mut bill } = OrderMatch::load(&visitor, order).await?;
    let (kind, other) = (visitor.query.get("kind"), |kind| address(ADDRESS, &[(ORDER.name, order), ("kind", kind)]));
    bill.invoice_date = today(&visitor);
    if bill.lines.is_empty() {
        (bill.supplier, bill.currency_code) = (purchase.supplier_id.clone(), purchase.currency_code.clone());
    }
    let top = match kind {
        _ if order.is_empty() => {
            bill.supplier = visitor.query.get(SUPPLIER.name).to_owned();
            let receipts = gather!(client, PayableServiceClient::list_grni, ListGrniRequest::default(), items, 1).await;
            let receipts = receipts.map(|found| found.rows).unwrap_or_default();
            let ids = receipts.iter().map(|receipt| receipt.supplier.clone()).collect();
            orders(&visitor, &receipts, &SupplierNames::load(&visitor.desk, ids).await?)
        }
        "deposit" => {
            bill.lines =
                vec![SupplierInvoiceLine { purchase_order: order.to_owned(), deposit: true, ..Default::default() }];
            bill.due_date.clone_from(&bill.invoice_date);
            notice(Tone::Info, say::DEPOSIT_NOTE)
        }
        "free" => {
            let surplus = |line: &SupplierInvoiceLine| {
                line_of(&purchase, line.order_line).map_or(0, |ordered| ordered.received - ordered.quantity)
            };
            if bill.lines.iter().any(|line| surplus(line) > 0) {
                bill.lines.retain(|line| surplus(line) > 0);
                bill.lines.iter_mut().for_each(|line| line.quantity = line.quantity.min(surplus(line)));
            }
            bill.lines.iter_mut().for_each(|line| line.net_minor = 0);
            (bill.invoice_number, bill.due_date) = (say::no_charge(&bill.invoice_date), bill.invoice_date.clone());
            notice(Tone::Info, say::FREE_NOTE)
        }
        _ => html! {
            @if bill.lines.is_empty() { (notice(Tone::Care, say::nothing_to_bill(order))) }
            p.row {
                @if purchase.is_placed { a.button href=(other("deposit")) { (say::ENTER_DEPOSIT) } }
                @if !bill.lines.is_empty() { a.button href=(other("free")) { (say::GOODS_ARE_FREE) } }
            }
            @if bill.lines.is_empty() { (orders(&visitor, &[], &SupplierNames::default())) }
        },
    };
    let mut form = BillForm::new(&visitor, bill).await?;
    if purchase.is_placed {
        form.editor = form.editor.with(&ORDER, order);
    }
    if kind == "free" {
        form.editor = form.editor.with(&TOTAL, "0");
    }
    form.page(top).await
}

pub(super) async fn submit(visitor: Visitor, form: Form) -> Reply {
    admit(&visitor, METHOD)?;
    let bill_form = BillForm::submitted(&visitor, &form).await?;
    let (is_preview, mut top) = (form.get("do") == "preview", html! {});
    if bill_form.editor.is_saved() || is_preview {
        let request_id = form.request()?;
        match bill_form.send(document_id("BILL", &request_id), (!is_preview).then_some(request_id)).await {
            Ok(bill) if is_preview => top = bill_form.preview(&Ok(bill)).await,
            Ok(bill) => {
                return Ok(visitor.finish(
                    &bill.link(),
                    Ok(Flash::done(if bill.document.credit_note {
                        say::CREDIT_NOTE_ENTERED
                    } else {
                        say::BILL_ENTERED
                    })),
                ));
            }
            Err(reject) => bill_form.editor.refuse(reject),
        }
    }
    bill_form.page(top).await
}

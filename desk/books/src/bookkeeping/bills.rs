//! The list of suppliers' bills, and their search.

use kit::web::request::{Visitor, address};
use kit::web::service_client::ServiceClient;
use kit::web::{Cell, Column, Field, Head, Hit, List, MAX_HITS, Reply, Search, Table, Tone, badge, export_menu};
use maud::html;
use stockmesh_proto::feed::v1::SupplierInvoiceReceived;
use stockmesh_proto::finance::v1::payable_service_client::PayableServiceClient;
use stockmesh_proto::finance::v1::{GetInvoiceRequest, InvoiceState, ListInvoicesRequest, SupplierInvoice};
use stockmesh_types::Reject;

use super::finance::{admit, gather, read, today};
use super::lists::{self, CURRENCY, DUE_FROM, DUE_TO, DueRange, ENTITY, SEARCH, Sums, chosen, sorted, summed};
use super::names::SupplierNames;
use super::{bill, new_bill, pay, texts as say};

pub(super) const ADDRESS: &str = "/payables/bills";
pub(super) const LIST_METHOD: &str = "stockmesh.finance.v1.PayableService/ListInvoices";

pub(super) const SUPPLIER: Field = Field::text("name", say::SUPPLIER);
const LIST: List = List {
    views: &[
        ("open", say::OPEN, ""),
        ("overdue", say::OVERDUE, ""),
        ("soon", say::DUE_SOON, ""),
        ("later", say::DUE_LATER, ""),
        ("blocked", say::BLOCKED, ""),
        ("all", say::ALL, ""),
    ],
    filters: &[(SEARCH, ""), (ENTITY, ""), (CURRENCY, ""), (DUE_FROM, ""), (DUE_TO, "")],
    empty: say::NO_BILLS,
};

/// A supplier's bill or credit note.
pub(crate) struct Bill {
    pub document: SupplierInvoiceReceived,
    pub record: SupplierInvoice,
}

impl From<SupplierInvoice> for Bill {
    fn from(mut record: SupplierInvoice) -> Self {
        Self { document: record.invoice.take().unwrap_or_default(), record }
    }
}

impl Bill {
    pub async fn load(client: &ServiceClient, id: &str) -> Result<Self, Reject> {
        let message = GetInvoiceRequest { invoice_id: id.to_owned() };
        Ok(read!(client, PayableServiceClient::get_invoice, message).await?.invoice.unwrap_or_default().into())
    }

    /// A supplier's latest bills, at most 1,000.
    pub async fn latest(client: &ServiceClient, supplier: &str, page_size: i32) -> Result<Vec<Self>, Reject> {
        let message =
            ListInvoicesRequest { supplier: supplier.to_owned(), page_size, newest_first: true, ..Default::default() };
        Ok(read!(client, PayableServiceClient::list_invoices, message)
            .await?
            .invoices
            .into_iter()
            .map(Self::from)
            .collect())
    }

    pub fn link(&self) -> String {
        bill::link(&self.document.invoice_id)
    }

    fn kind(&self) -> &'static str {
        match &self.document {
            document if document.credit_note => say::CREDIT_NOTE,
            document if document.lines.iter().any(|line| line.deposit) => say::DEPOSIT,
            _ => say::BILL,
        }
    }

    /// Whether a payment may take it now.
    pub fn is_payable(&self) -> bool {
        self.record.open_minor != 0 && self.record.hold_reason.is_empty()
    }

    pub(super) fn title(&self, names: &SupplierNames) -> String {
        self.title_from(names.of(&self.document.supplier))
    }

    pub fn title_from(&self, supplier_name: &str) -> String {
        say::document_from(self.kind(), &self.document.invoice_number, supplier_name)
    }

    /// Negative for a credit note.
    pub fn total_minor(&self) -> i64 {
        if self.document.credit_note { -self.document.total_minor } else { self.document.total_minor }
    }

    /// The debt in the books. A payment that waits for approval has not lowered it yet.
    pub fn owed_minor(&self) -> i64 {
        if self.record.state() == InvoiceState::Payable { self.total_minor() - self.record.paid_minor } else { 0 }
    }

    pub fn status(&self) -> (Tone, &'static str) {
        match self.record.state() {
            InvoiceState::Blocked if self.record.is_releasable => (Tone::Care, say::BLOCKED),
            InvoiceState::Blocked if self.document.credit_note => (Tone::Care, say::AWAITING_BILL),
            InvoiceState::Blocked => (Tone::Care, say::AWAITING_GOODS),
            InvoiceState::Payable if !self.record.hold_reason.is_empty() => (Tone::Stop, say::ON_HOLD),
            InvoiceState::Payable if self.record.reserved_minor != 0 => (Tone::Care, say::PAYMENT_AWAITS_APPROVAL),
            InvoiceState::Payable if self.record.paid_minor != self.record.credited_minor => {
                (Tone::Info, say::PARTLY_PAID)
            }
            InvoiceState::Payable | InvoiceState::Unspecified => (Tone::Info, say::OPEN),
            InvoiceState::Paid if self.document.credit_note || self.total_minor() == 0 => {
                (Tone::Fine, say::SETTLED_OTHERWISE)
            }
            InvoiceState::Paid
                if self.record.credited_minor > 0
                    && self.record.paid_minor == self.record.credited_minor + self.record.deposit_minor =>
            {
                (Tone::Fine, say::CREDITED)
            }
            InvoiceState::Paid => (Tone::Fine, say::PAID),
            InvoiceState::Rejected => (Tone::Neutral, say::REJECTED),
        }
    }
}

pub(super) async fn supplier_names(client: &ServiceClient, bills: &[Bill]) -> Result<SupplierNames, Reject> {
    let ids = bills.iter().map(|bill| bill.document.supplier.clone()).collect();
    SupplierNames::load(&client.desk, ids).await
}

pub(super) fn status_cell((tone, text): (Tone, &str)) -> Cell {
    Cell::text(text).shown(badge(tone, text))
}

fn table(today: String, names: SupplierNames, has_one_entity: bool) -> Table<'static, Bill> {
    Table::<Bill>::new()
        .column(sorted(say::BILL, "number"), |bill| {
            let kind = if bill.kind() == say::BILL { "" } else { bill.kind() };
            Cell::text(&bill.document.invoice_number).link(bill.link()).note(kind)
        })
        .column(sorted(say::SUPPLIER, "supplier"), move |bill| {
            let id = &bill.document.supplier;
            Cell::text(id).shown(html! { (names.of(id)) })
        })
        .column(lists::entity_column(has_one_entity), |bill| Cell::text(&bill.document.entity))
        .column(sorted(say::DATE, "date"), |bill| Cell::day(&bill.document.invoice_date))
        .column(sorted(say::DUE, "due"), move |bill| {
            lists::due_cell(&bill.document.due_date, bill.owed_minor() > 0, &today)
        })
        .column(sorted(say::STATUS, "status"), |bill| status_cell(bill.status()))
        .column(Column::export_only("currency"), |bill| Cell::text(&bill.document.currency_code))
        .column(summed(say::TOTAL, "total", has_one_entity), |bill| {
            Cell::money(bill.total_minor(), &bill.document.currency_code)
        })
        .column(summed(say::OPEN, "open", has_one_entity), |bill| {
            Cell::money(bill.owed_minor(), &bill.document.currency_code)
        })
}

pub(super) async fn list(visitor: Visitor) -> Reply {
    admit(&visitor, LIST_METHOD)?;
    let (client, due) = (visitor.client(), DueRange::of(&visitor)?);
    let state = match visitor.query.get("view") {
        "all" => InvoiceState::Unspecified,
        "blocked" => InvoiceState::Blocked,
        _ => InvoiceState::Payable,
    };
    let is_past = state == InvoiceState::Unspecified;
    let pages = if due.is_empty() { 0 } else { lists::page_limit(&visitor, is_past) };
    let message = ListInvoicesRequest {
        state: state.into(),
        entity: chosen(&visitor, &ENTITY),
        supplier: chosen(&visitor, &SUPPLIER),
        currency_code: chosen(&visitor, &CURRENCY),
        number_contains: if is_past { chosen(&visitor, &SEARCH) } else { String::new() },
        due_from_date: due.from,
        due_to_date: due.to,
        newest_first: true,
        ..Default::default()
    };
    let found = gather!(client, PayableServiceClient::list_invoices, message, invoices, pages).await?;
    let bills: Vec<Bill> = found.rows.into_iter().map(Bill::from).collect();
    let sums = |bills: &[Bill]| {
        Sums::of(bills.iter().map(|bill| (&bill.document.entity, &bill.document.currency_code, bill.owed_minor())))
    };
    let (names, supplier) = (supplier_names(&client, &bills).await?, chosen(&visitor, &SUPPLIER));
    let name = names.of(&supplier).to_owned();
    let party = [(supplier.as_str(), name.as_str())];
    let table = table(today(&visitor), names, sums(&bills).has_one_entity());
    let list = LIST.open_with(&visitor, table, &[lists::party_filter(&SUPPLIER, &party)])?;
    let mut list = list.sorted_by(if is_past { "-date" } else { "due" })?;
    let rows = list.matching(bills);
    if list.is_export() {
        lists::check_whole(found.is_cut)?;
        return list.export_rows("bills", &rows).await;
    }
    if client.may(pay::METHOD) && state != InvoiceState::Blocked {
        let key = |bill: &Bill| if bill.is_payable() { bill.document.invoice_id.clone() } else { String::new() };
        list = list.bulk(pay::ADDRESS, key, html! { button.main formmethod="get" { (say::PAY_BILLS) } });
    }
    let card = list.card_of_rows(&rows, new_bill::button(&visitor))?;
    let head = Head::new(say::BILLS)
        .line(say::listed(rows.len(), &sums(&rows).shown(&visitor.locale)))
        .actions(html! { (new_bill::button(&visitor)) (export_menu(&visitor)) });
    Ok(visitor.page(head, html! { (lists::top(&visitor, lists::PAYABLE_TABS, found.is_cut)) (card) }))
}

async fn hits(visitor: &Visitor, text: &str) -> Result<Vec<Hit>, Reject> {
    let client = visitor.client();
    let message = ListInvoicesRequest {
        page_size: MAX_HITS as i32 + 1,
        number_contains: text.to_owned(),
        newest_first: true,
        ..Default::default()
    };
    let found = read!(client, PayableServiceClient::list_invoices, message).await?;
    let bills: Vec<Bill> = found.invoices.into_iter().map(Bill::from).collect();
    let names = supplier_names(&client, &bills).await?;
    let hit = |bill: Bill| {
        let total = visitor.locale.money(bill.total_minor(), &bill.document.currency_code);
        Hit {
            title: bill.title(&names),
            note: format!("{total}, {}", bill.status().1),
            href: bill.link(),
            key: bill.document.invoice_number,
        }
    };
    Ok(bills.into_iter().map(hit).collect())
}

pub(super) fn search<'a>(visitor: &'a Visitor, text: &'a str) -> Search<'a> {
    Search {
        group: say::BILLS,
        all: address(ADDRESS, &[("view", "all"), ("q", text)]),
        hits: Box::pin(hits(visitor, text)),
    }
}

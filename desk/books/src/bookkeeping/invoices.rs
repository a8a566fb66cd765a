//! The list of customers' invoices.

use kit::web::problem::{is_generated, receipt_number};
use kit::web::request::{Visitor, address, encoded};
use kit::web::{Cell, Column, Field, Head, List, Reply, Table, export_menu};
use maud::html;
use stockmesh_proto::finance::v1::billing_service_client::BillingServiceClient;
use stockmesh_proto::finance::v1::receivable_service_client::ReceivableServiceClient;
use stockmesh_proto::finance::v1::{Bill, BillKind, ListBillsRequest, ListOpenReceivablesRequest, OpenReceivable};
use stockmesh_types::Reject;

use super::finance::{Gathered, admit, gather, today};
use super::lists::{self, CURRENCY, DUE_FROM, DUE_TO, DueRange, ENTITY, SEARCH, Sums, admits, chosen, sorted, summed};
use super::names::CustomerNames;
use super::{customer, texts as say};
use crate::invoices::{ISSUE, ISSUE_ADDRESS, pdf_address};

pub(super) const ADDRESS: &str = "/receivables/invoices";
pub(super) const LIST_METHOD: &str = "stockmesh.finance.v1.ReceivableService/ListOpenReceivables";
/// The method behind an order's page.
const ORDER_METHOD: &str = "stockmesh.desk.v1.OrderStoryService/GetOrderStory";

const CUSTOMER: Field = Field::text("name", say::CUSTOMER);
const LIST: List = List {
    views: &[
        ("open", say::OPEN, ""),
        ("overdue", say::OVERDUE, ""),
        ("soon", say::DUE_SOON, ""),
        ("later", say::DUE_LATER, ""),
        ("all", say::ALL, ""),
    ],
    filters: &[(SEARCH, ""), (ENTITY, ""), (CURRENCY, ""), (DUE_FROM, ""), (DUE_TO, "")],
    empty: say::NO_INVOICES,
};

/// An invoice with its total, or with its open part.
pub(super) struct Invoice {
    /// Empty: an amount of the order that no invoice covers.
    id: String,
    /// 0: there is no PDF.
    number: u64,
    entity: String,
    currency: String,
    customer: String,
    customer_name: String,
    order: String,
    /// `order` is the number of a till's receipt.
    is_till_sale: bool,
    is_credit_note: bool,
    due_date: String,
    minor: i64,
}

impl Invoice {
    pub fn open_parts(order: &OpenReceivable) -> Vec<Self> {
        let parts = order.bills.iter().map(|part| Self {
            id: part.bill_id.clone(),
            number: part.number,
            entity: order.entity.clone(),
            currency: order.currency_code.clone(),
            customer: order.customer.clone(),
            customer_name: order.customer_name.clone(),
            order: order.order_id.clone(),
            is_till_sale: false,
            is_credit_note: false,
            due_date: part.due_date.clone(),
            minor: part.amount_minor,
        });
        parts.collect()
    }

    fn whole(bill: Bill) -> Self {
        let is_credit_note = bill.kind() == BillKind::CreditNote;
        Self {
            is_credit_note,
            minor: if is_credit_note { -bill.owed_minor } else { bill.owed_minor },
            id: bill.bill_id,
            number: bill.number,
            entity: bill.entity,
            currency: bill.currency_code,
            customer: bill.customer,
            customer_name: bill.customer_name,
            order: if bill.node.is_empty() { bill.order_id } else { say::receipt(receipt_number(&bill.order_id)) },
            is_till_sale: !bill.node.is_empty(),
            due_date: if bill.is_paid_with_sale || is_credit_note { String::new() } else { bill.due_date },
        }
    }

    fn name(&self) -> &str {
        if self.customer_name.is_empty() { &self.customer } else { &self.customer_name }
    }

    pub fn document_cell(&self) -> Cell {
        match (self.number, self.id.as_str()) {
            (0, "") => Cell::text(if self.minor < 0 { say::OVERPAID } else { say::NO_INVOICE }),
            (0, id) => Cell::text(id),
            (number, id) => Cell::text(id)
                .shown(html! { (say::as_pdf(id)) })
                .link(pdf_address(&self.entity, number))
                .note(if self.is_credit_note { say::CREDIT_NOTE } else { "" }),
        }
    }

    pub fn order_cell(&self, visitor: &Visitor) -> Cell {
        let cell = Cell::text(&self.order);
        if !self.is_till_sale && visitor.client().may(ORDER_METHOD) {
            cell.link(format!("/orders/{}", encoded(&self.order)))
        } else {
            cell
        }
    }

    pub fn due_cell(&self, today: &str) -> Cell {
        lists::due_cell(&self.due_date, self.minor > 0, today)
    }

    pub fn amount_cell(&self) -> Cell {
        Cell::money(self.minor, &self.currency)
    }
}

fn table(visitor: &Visitor, is_past: bool, has_one_entity: bool) -> Table<'_, Invoice> {
    let today = today(visitor);
    let amount =
        if is_past { summed(say::TOTAL, "total", has_one_entity) } else { summed(say::OPEN, "open", has_one_entity) };
    Table::<Invoice>::new()
        .column(sorted(say::INVOICE, "invoice"), Invoice::document_cell)
        .column(sorted(say::CUSTOMER, "customer"), |one| {
            let cell = Cell::text(one.name());
            let cell = if is_generated(one.name()) { cell.shown(html! { (say::CUSTOMER) }) } else { cell };
            if one.customer.is_empty() {
                cell
            } else {
                cell.link(customer::link(&one.customer, &one.entity, &one.currency))
            }
        })
        .column(lists::entity_column(has_one_entity), |one| Cell::text(&one.entity))
        .column(sorted(say::ORDER, "order"), move |one| one.order_cell(visitor))
        .column(
            sorted(say::DUE, "due"),
            move |one| if is_past { Cell::day(&one.due_date) } else { one.due_cell(&today) },
        )
        .column(Column::export_only("currency"), |one| Cell::text(&one.currency))
        .column(amount, Invoice::amount_cell)
}

async fn load(visitor: &Visitor, is_past: bool) -> Result<Gathered<Invoice>, Reject> {
    let (client, due) = (visitor.client(), DueRange::of(visitor)?);
    let (entity, customer) = (chosen(visitor, &ENTITY), chosen(visitor, &CUSTOMER));
    let pages = if due.is_empty() { 0 } else { lists::page_limit(visitor, is_past) };
    if is_past {
        let number_contains = chosen(visitor, &SEARCH);
        let message = ListBillsRequest { entity, customer, number_contains, newest_first: true, ..Default::default() };
        let mut found = gather!(client, BillingServiceClient::list_bills, message, bills, pages).await?;
        found.rows.retain(|bill| admits(visitor, &CURRENCY, &bill.currency_code) && due.contains(&bill.due_date));
        return Ok(Gathered { rows: found.rows.into_iter().map(Invoice::whole).collect(), is_cut: found.is_cut });
    }
    let message = ListOpenReceivablesRequest {
        entity,
        customer,
        currency_code: chosen(visitor, &CURRENCY),
        as_of_date: today(visitor),
        due_from_date: due.from,
        due_to_date: due.to,
        ..Default::default()
    };
    let found = gather!(client, ReceivableServiceClient::list_open_receivables, message, receivables, pages).await?;
    Ok(Gathered { rows: found.rows.iter().flat_map(Invoice::open_parts).collect(), is_cut: found.is_cut })
}

pub(super) async fn list(visitor: Visitor) -> Reply {
    admit(&visitor, LIST_METHOD)?;
    let is_past = visitor.query.get("view") == "all";
    let (mut found, id) = (load(&visitor, is_past).await?, chosen(&visitor, &CUSTOMER));
    let ids = found.rows.iter().filter(|one| one.customer_name.is_empty()).map(|one| one.customer.clone()).collect();
    let names = CustomerNames::load(&visitor.client(), ids).await?;
    for one in found.rows.iter_mut().filter(|one| one.customer_name.is_empty()) {
        one.customer_name = names.get(&one.customer).unwrap_or_default().to_owned();
    }
    let named = found.rows.first().filter(|one| !one.customer_name.is_empty());
    let name = named.map_or(names.of(&id), |one| one.customer_name.as_str()).to_owned();
    let party = [(id.as_str(), name.as_str())];
    let sums = |rows: &[Invoice]| Sums::of(rows.iter().map(|one| (&one.entity, &one.currency, one.minor)));
    let table = table(&visitor, is_past, sums(&found.rows).has_one_entity());
    let list = LIST.open_with(&visitor, table, &[lists::party_filter(&CUSTOMER, &party)])?;
    let list = list.sorted_by(if is_past { "-due" } else { "due" })?;
    let rows = list.matching(found.rows);
    if list.is_export() {
        lists::check_whole(found.is_cut)?;
        return list.export_rows("invoices", &rows).await;
    }
    let card = list
        .card_of_rows(&rows, html! { a.button href=(address(ADDRESS, &[("view", "all")])) { (say::ALL_INVOICES) } })?;
    let sum = sums(&rows).shown(&visitor.locale);
    let line = if is_past { say::in_all(&sum) } else { say::listed(rows.len(), &sum) };
    let issue =
        html! { @if visitor.client().may(ISSUE) { a.button href=(ISSUE_ADDRESS) { (say::INVOICE_TILL_SALE) } } };
    let head = Head::new(say::INVOICES).line(line).actions(html! { (export_menu(&visitor)) (issue) });
    Ok(visitor.page(head, html! { (lists::top(&visitor, lists::RECEIVABLE_TABS, found.is_cut)) (card) }))
}

//! Payables and receivables by name and age. Each amount links to the documents that add up to it.

use std::collections::BTreeSet;
use std::sync::Arc;

use desk_orders::payments::transfers::{UnpaidOrder, orders_missing_payment};
use kit::web::request::{Visitor, address, encoded};
use kit::web::{Cell, Column, Editor, Field, Head, List, Reply, Table, Tone, export_menu, notice};
use maud::{Html, html};
use stockmesh_proto::finance::v1::payable_service_client::PayableServiceClient;
use stockmesh_proto::finance::v1::receivable_service_client::ReceivableServiceClient;
use stockmesh_proto::finance::v1::{
    CustomerBalance, GetPayablesAgeingRequest, GetReceivablesAgeingRequest, SupplierBalance,
};
use stockmesh_types::{BusinessDate, Reject};

use super::finance::{admit, read, today};
use super::lists::{self, CURRENCY, DueRange, ENTITY, SEARCH, Sums, admits, chosen, entity_column, sorted, summed};
use super::names::{CustomerNames, SupplierNames, other_entity};
use super::{bad_debts, bills, customer, invoices, new_bill, texts as say};

pub(super) const OWED: &str = "stockmesh.finance.v1.PayableService/GetPayablesAgeing";
pub(super) const OWING: &str = "stockmesh.finance.v1.ReceivableService/GetReceivablesAgeing";

const VIEWS: &[(&str, &str, &str)] = &[("all", say::ALL, ""), ("overdue", say::OVERDUE, "")];
const FILTERS: &[(Field<'static>, &str)] = &[(SEARCH, ""), (ENTITY, ""), (CURRENCY, "")];
const SUPPLIERS: List = List { views: VIEWS, filters: FILTERS, empty: say::NO_PAYABLES };
const CUSTOMERS: List = List { views: VIEWS, filters: FILTERS, empty: say::NO_RECEIVABLES };
const CUSTOMER: Field = Field::text("id", say::CUSTOMER_NUMBER);

/// A column of ages, with its first and last due date in days after today.
type Age = (&'static str, &'static str, Option<i64>, Option<i64>);

const AGES: [Age; 5] = [
    (say::NOT_DUE, "not_due", Some(0), None),
    (say::DAYS_1_30, "days_1_30", Some(-30), Some(-1)),
    (say::DAYS_31_60, "days_31_60", Some(-60), Some(-31)),
    (say::DAYS_61_90, "days_61_90", Some(-90), Some(-61)),
    (say::DAYS_OVER_90, "days_over_90", None, Some(-91)),
];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Side {
    Suppliers,
    Customers,
}

struct Debt {
    entity: String,
    currency: String,
    /// Empty: the amount belongs to nobody, and has no list.
    id: String,
    name: String,
    open_minor: i64,
    by_age: [i64; 5],
    blocked_minor: i64,
    /// A customer's money that pays no order.
    unapplied_minor: i64,
    /// Finance takes a customer's name from their billing details.
    lacks_details: bool,
    /// Links need not name the legal entity.
    has_one_entity: bool,
}

impl Debt {
    fn of_supplier(one: SupplierBalance, names: &SupplierNames) -> Self {
        Self {
            entity: one.entity,
            currency: one.currency_code,
            name: names.of(&one.supplier).to_owned(),
            id: one.supplier,
            open_minor: one.open_minor,
            by_age: [
                one.current_minor,
                one.days_1_30_minor,
                one.days_31_60_minor,
                one.days_61_90_minor,
                one.days_over_90_minor,
            ],
            blocked_minor: one.blocked_minor,
            unapplied_minor: 0,
            lacks_details: false,
            has_one_entity: false,
        }
    }

    fn of_customer(one: CustomerBalance, names: &CustomerNames, nameless: &str) -> Self {
        let lacks_details = one.customer_name.is_empty() && one.open_minor != 0;
        let name = [one.customer_name.as_str(), names.of(&one.customer)].into_iter().find(|name| !name.is_empty());
        Self {
            name: name.unwrap_or(nameless).to_owned(),
            entity: one.entity,
            currency: one.currency_code,
            id: one.customer,
            open_minor: one.open_minor,
            by_age: [
                one.current_minor,
                one.days_1_30_minor,
                one.days_31_60_minor,
                one.days_61_90_minor,
                one.days_over_90_minor,
            ],
            blocked_minor: 0,
            unapplied_minor: 0,
            lacks_details,
            has_one_entity: false,
        }
    }

    fn overdue_minor(&self) -> i64 {
        self.by_age[1..].iter().sum()
    }

    fn documents(&self, path: &str, more: &[(&str, &str)]) -> String {
        let entity = if self.has_one_entity { other_entity(&self.entity) } else { self.entity.as_str() };
        let own = [("entity", entity), ("currency", self.currency.as_str()), ("name", self.id.as_str())];
        address(path, &[&own[..], more].concat())
    }

    fn cell(&self, minor: i64, path: &str, more: &[(&str, &str)]) -> Cell {
        let cell = Cell::money(minor, &self.currency);
        match minor {
            0 => cell.shown(html! { "–" }),
            _ if self.id.is_empty() => cell,
            _ => cell.link(self.documents(path, more)),
        }
    }
}

fn table(side: Side, today: BusinessDate, has_one_entity: bool, has_credits: bool) -> Table<'static, Debt> {
    let (label, path) = match side {
        Side::Suppliers => (say::SUPPLIER, bills::ADDRESS),
        Side::Customers => (say::CUSTOMER, invoices::ADDRESS),
    };
    let mut table = Table::<Debt>::new()
        .column(sorted(label, "name"), move |debt| {
            let cell = Cell::text(&debt.name);
            match side {
                _ if debt.id.is_empty() => cell,
                Side::Suppliers => cell.link(debt.documents(path, &[])),
                Side::Customers if debt.lacks_details => {
                    cell.note(say::LACKS_DETAILS).link(customer::link(&debt.id, &debt.entity, &debt.currency))
                }
                Side::Customers => cell.link(customer::link(&debt.id, &debt.entity, &debt.currency)),
            }
        })
        .column(Column::export_only("id"), |debt| Cell::text(&debt.id))
        .column(entity_column(has_one_entity), |debt| Cell::text(&debt.entity))
        .column(Column::export_only("currency"), |debt| Cell::text(&debt.currency))
        .column(summed(say::OPEN, "open", has_one_entity), move |debt| debt.cell(debt.open_minor, path, &[]));
    for (at, (label, name, from, to)) in AGES.into_iter().enumerate() {
        let (column, due) = (summed(label, name, has_one_entity), DueRange::around(today, from, to));
        table = table.column(if at == 0 { column } else { column.group(say::OVERDUE) }, move |debt| {
            debt.cell(debt.by_age[at], path, &[("due_from", due.from.as_str()), ("due_to", due.to.as_str())])
        });
    }
    if side == Side::Suppliers {
        let blocked = move |debt: &Debt| debt.cell(debt.blocked_minor, path, &[("view", "blocked")]);
        table = table.column(summed(say::BLOCKED, "blocked", has_one_entity), blocked);
    }
    if has_credits {
        table = table
            .column(summed(say::UNAPPLIED_MONEY, "unapplied", has_one_entity), |debt| {
                Cell::money(-debt.unapplied_minor, &debt.currency)
            })
            .column(summed(say::BALANCE, "balance", has_one_entity), |debt| {
                Cell::money(debt.open_minor - debt.unapplied_minor, &debt.currency)
            });
    }
    table
}

async fn page(visitor: &Visitor, side: Side, mut debts: Vec<Debt>, action: Html, below: Html) -> Reply {
    let (declared, title, tabs): (&'static List, _, _) = match side {
        Side::Suppliers => (&SUPPLIERS, say::PAYABLES, lists::PAYABLE_TABS),
        Side::Customers => (&CUSTOMERS, say::RECEIVABLES, lists::RECEIVABLE_TABS),
    };
    debts.retain(|debt| admits(visitor, &CURRENCY, &debt.currency));
    let open = Sums::of(debts.iter().map(|debt| (&debt.entity, &debt.currency, debt.open_minor)));
    let overdue = Sums::of(debts.iter().map(|debt| (&debt.entity, &debt.currency, debt.overdue_minor())));
    debts.iter_mut().for_each(|debt| debt.has_one_entity = open.has_one_entity());
    let credits = Sums::of(debts.iter().map(|debt| (&debt.entity, &debt.currency, debt.unapplied_minor)));
    let has_credits = debts.iter().any(|debt| debt.unapplied_minor != 0);
    let table = table(side, BusinessDate::parse(&today(visitor))?, open.has_one_entity(), has_credits);
    let list = declared.open(visitor, table)?.sorted_by("-open")?;
    if list.selection().view == "overdue" {
        debts.retain(|debt| debt.overdue_minor() != 0);
    }
    let rows = list.matching(debts);
    if list.is_export() {
        return list.export_rows(&title.to_lowercase(), &rows).await;
    }
    let first_step = if side == Side::Suppliers {
        action.clone()
    } else {
        html! { a.button href=(address(invoices::ADDRESS, &[("view", "all")])) { (say::ALL_INVOICES) } }
    };
    let card = list.card_of_rows(&rows, first_step)?;
    let mut line = say::standing(&open.shown(&visitor.locale), &overdue.shown(&visitor.locale));
    if has_credits {
        line = say::with_credits(&line, &credits.shown(&visitor.locale));
    }
    let head = Head::new(title).line(line).actions(html! { (action) (export_menu(visitor)) });
    Ok(visitor.page(head, html! { (lists::top(visitor, tabs, false)) (card) (below) }))
}

pub(super) async fn payables(visitor: Visitor) -> Reply {
    admit(&visitor, OWED)?;
    let client = visitor.client();
    let message = GetPayablesAgeingRequest { entity: chosen(&visitor, &ENTITY), as_of_date: today(&visitor) };
    let found = read!(client, PayableServiceClient::get_payables_ageing, message).await?;
    let names =
        SupplierNames::load(&visitor.desk, found.suppliers.iter().map(|one| one.supplier.clone()).collect()).await?;
    let debts = found.suppliers.into_iter().map(|one| Debt::of_supplier(one, &names)).collect();
    page(&visitor, Side::Suppliers, debts, new_bill::button(&visitor), html! {}).await
}

/// Debts that are on no customer's account, and so in no column of ages.
async fn missing_payments(visitor: &Visitor) -> Result<Html, Reject> {
    let desk = Arc::clone(&visitor.desk);
    let orders =
        visitor.desk.readers.read(move |connection| Ok(orders_missing_payment(connection, &desk.keys)?)).await?;
    let may_open = visitor.client().may(desk_orders::orders::pages::GET);
    let table = Table::<UnpaidOrder>::new()
        .column(say::ORDER, move |order| {
            let cell = Cell::text(&order.id);
            if may_open { cell.link(format!("/orders/{}", encoded(&order.id))) } else { cell }
        })
        .column(say::CUSTOMER, |order| Cell::text(&order.customer))
        .column(say::OPEN, |order| Cell::money(order.minor, &order.currency_code));
    Ok(
        html! { @if !orders.is_empty() { (kit::web::card(say::MISSING_PAYMENTS, table.render(&visitor.locale, &orders))) } },
    )
}

pub(super) async fn receivables(visitor: Visitor) -> Reply {
    admit(&visitor, OWING)?;
    let client = visitor.client();
    let message = GetReceivablesAgeingRequest {
        entity: chosen(&visitor, &ENTITY),
        as_of_date: today(&visitor),
        only_to_remind: false,
        without_unshipped: true,
    };
    let entity = chosen(&visitor, &ENTITY);
    let (found, unapplied, lost) = tokio::join!(
        read!(client, ReceivableServiceClient::get_receivables_ageing, message),
        customer::unapplied(&client, &entity, ""),
        bad_debts::load(&client, &entity, "")
    );
    let (mut found, lost, is_whole, unapplied) = (found?, lost?, unapplied.is_ok(), unapplied.unwrap_or_default());
    let key = |one: &CustomerBalance| [one.customer.clone(), one.entity.clone(), one.currency_code.clone()];
    let listed: BTreeSet<_> = found.customers.iter().map(key).collect();
    for [customer, entity, currency_code] in unapplied.keys().filter(|key| !listed.contains(*key)).cloned() {
        found.customers.push(CustomerBalance { customer, entity, currency_code, ..Default::default() });
    }
    let mut ids: BTreeSet<String> =
        found.customers.iter().filter(|one| one.customer_name.is_empty()).map(|one| one.customer.clone()).collect();
    ids.extend(lost.iter().map(|debt| debt.customer.clone()));
    let names = CustomerNames::load(&client, ids).await?;
    let missing = missing_payments(&visitor).await?;
    let below = html! {
        (missing)
        @if !is_whole { (notice(Tone::Care, say::UNAPPLIED_MISSING)) }
        (bad_debts::card(&visitor, &lost, Some(&names)))
    };
    let debt = |one: CustomerBalance| Debt {
        unapplied_minor: unapplied.get(&key(&one)).copied().unwrap_or(0),
        ..Debt::of_customer(one, &names, say::UNKNOWN_CUSTOMER)
    };
    let mut debts: Vec<Debt> = found.customers.into_iter().map(debt).collect();
    debts.extend(found.unassigned.into_iter().map(|one| Debt::of_customer(one, &names, say::NOT_ON_ANY_ORDER)));
    let chooser = Editor::new(&visitor.locale).chooser(customer::ADDRESS, &[CUSTOMER]);
    page(&visitor, Side::Customers, debts, chooser, below).await
}

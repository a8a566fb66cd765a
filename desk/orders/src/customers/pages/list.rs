//! The list of customers, as a page and as a method.

use std::sync::Arc;

use kit::Desk;
use kit::grpc::{self, Context, refused, reply};
use kit::store::Connection;
use kit::web::locale::Locale;
use kit::web::request::Visitor;
use kit::web::{Batch, Cell, Column, Field, Head, List, Reply, Selection, Table, Tone, export_menu, notice};
use maud::html;
use stockmesh_office_proto::v1::customer_list_service_server::CustomerListService;
use stockmesh_office_proto::v1::{
    CustomerOrderTotals, DownloadCustomerRequest, DownloadCustomerResponse, EraseGuestRequest, EraseGuestResponse,
    FindGuestsRequest, FindGuestsResponse, ListCustomersRequest, ListCustomersResponse, ListedCustomer,
};
use stockmesh_proto::desk::v1::{Customer, CustomerDetails};
use stockmesh_service::access::judge;
use stockmesh_service::page::page_size;
use stockmesh_service::principal::Credentials;
use stockmesh_types::{Reason, Reject};
use tonic::Request;

use super::{FIND, SET, customer_address, texts as say};
use crate::customers::{guests, records, search, tables};
use crate::orders::list::methods::today;
use crate::orders::list::{customer_totals, is_filling};

/// Without this method, a visitor finds customers only by a search, and exports none.
const BROWSE: &str = "stockmesh.office.v1.CustomerListService/ListCustomers";

const QUERY: Field = Field::search("q", say::SEARCH);
const LIST: List = List { views: &[], filters: &[(QUERY, "")], empty: say::NO_CUSTOMERS };

/// Customers that match a search; none for an empty text.
pub async fn find(desk: &Arc<Desk>, text: &str) -> Result<Vec<Customer>, Reject> {
    if text.trim().is_empty() {
        return Ok(Vec::new());
    }
    let (shared, text) = (Arc::clone(desk), text.to_owned());
    desk.readers.read(move |connection| Ok(records::find(connection, &shared.keys, &text)?)).await
}

async fn list(desk: &Arc<Desk>, request: ListCustomersRequest) -> Result<ListCustomersResponse, Reject> {
    let ListCustomersRequest { query, page_size: size, page_token } = request;
    let (shared, size, today) = (Arc::clone(desk), page_size(size)?, today(desk));
    let read = move |connection: &Connection| {
        let Batch { rows, next_page_token } = if query.trim().is_empty() {
            records::newest(connection, &shared.keys, size, page_token)?
        } else {
            Batch { rows: records::find(connection, &shared.keys, &query)?, next_page_token: String::new() }
        };
        let mut customers = Vec::new();
        for customer in rows {
            let totals = Some(customer_totals(connection, &customer.customer_id, today)?);
            customers.push(ListedCustomer { customer: Some(customer), totals });
        }
        Ok(ListCustomersResponse { customers, next_page_token, incomplete: is_filling(connection)? })
    };
    desk.readers.read(read).await
}

pub(super) struct Handlers(pub Context);

impl CustomerListService for Handlers {
    async fn list_customers(&self, request: Request<ListCustomersRequest>) -> grpc::Reply<ListCustomersResponse> {
        reply(list(&self.0, request.into_inner()).await.map_err(refused)?)
    }

    async fn download_customer(
        &self,
        request: Request<DownloadCustomerRequest>,
    ) -> grpc::Reply<DownloadCustomerResponse> {
        let client = self.0.client(&request)?;
        let DownloadCustomerRequest { customer_id, guest_order_id } = request.into_inner();
        let json = if guest_order_id.is_empty() {
            super::download::file(&client, customer_id).await
        } else {
            super::download::guest_file(&client, guest_order_id).await
        };
        reply(DownloadCustomerResponse { json: json.map_err(refused)? })
    }

    async fn find_guests(&self, request: Request<FindGuestsRequest>) -> grpc::Reply<FindGuestsResponse> {
        let query = request.into_inner().query;
        let read =
            self.0.read(move |connection, desk| Ok(search::find_guests(connection, &desk.keys, &query, tables::MOST)?));
        reply(FindGuestsResponse { guests: read.await? })
    }

    async fn erase_guest(&self, request: Request<EraseGuestRequest>) -> grpc::Reply<EraseGuestResponse> {
        let client = self.0.client(&request)?;
        let order_ids = guests::erase(&client, request.into_inner().order_id).await.map_err(refused)?;
        reply(EraseGuestResponse { order_ids })
    }
}

struct Row {
    customer: Customer,
    details: CustomerDetails,
    totals: CustomerOrderTotals,
}

async fn load(desk: &Arc<Desk>, selection: Selection) -> Result<Batch<Row>, Reject> {
    let (query, page_size) = (selection.get(&QUERY).to_owned(), i32::try_from(selection.size).unwrap_or(0));
    let page = list(desk, ListCustomersRequest { query, page_size, page_token: selection.page_token }).await?;
    let row = |ListedCustomer { customer, totals }| {
        let customer: Customer = customer.unwrap_or_default();
        Row { details: customer.details.clone().unwrap_or_default(), customer, totals: totals.unwrap_or_default() }
    };
    Ok(Batch { rows: page.customers.into_iter().map(row).collect(), next_page_token: page.next_page_token })
}

fn table(locale: &Locale) -> Table<'_, Row> {
    Table::<Row>::new()
        .column(Column::export_only("customer"), |row| Cell::text(&row.customer.customer_id))
        .column(Column::new(say::NAME, "name"), |row| {
            Cell::text(say::name(&row.customer)).link(customer_address(&row.customer.customer_id))
        })
        .column(Column::new(say::EMAIL, "email").class("full"), |row| Cell::text(&row.details.email))
        .column(Column::new(say::PHONE, "phone"), |row| Cell::text(&row.details.phone))
        .column(Column::export_only("address"), move |row| Cell::text(say::address(&row.details, locale)))
        .column(Column::new(say::ORDERS, "orders"), |row| Cell::number(row.totals.orders))
        .column(Column::new(say::SPENT, "spent"), move |row| match row.totals.spent.as_slice() {
            [spent] => Cell::money(spent.minor, &spent.currency_code),
            several => Cell::text(say::amounts(several, locale)),
        })
        .column(Column::new(say::LAST_ORDER, "last_order"), |row| match row.totals.last_order_time_ms {
            0 => Cell::text(""),
            time_ms => Cell::time(time_ms),
        })
}

/// Customers belong to no site, so a role at one site does not take them all away in a file.
fn may_export(mut credentials: Credentials) -> bool {
    credentials.roles.retain(|grant| grant.node.is_none());
    judge(BROWSE, &credentials).is_ok()
}

pub(super) async fn show(visitor: Visitor) -> Reply {
    visitor.may(FIND)?;
    let (client, desk) = (visitor.client(), &visitor.desk);
    let list = LIST.open(&visitor, table(&visitor.locale))?;
    let can_export = may_export(visitor.credentials.clone());
    if list.is_export() {
        if !can_export {
            return Err(Reject::new(Reason::NotAllowed, say::NO_EXPORT).into());
        }
        return list.export("customers", |selection| load(desk, selection)).await;
    }
    let is_search = !list.selection().get(&QUERY).is_empty();
    let (line, batch) = if is_search || client.may(BROWSE) {
        (if is_search { say::BEST_FIRST } else { say::NEWEST_FIRST }, load(desk, list.selection()).await?)
    } else {
        (say::SEARCH_FIRST, Batch { rows: Vec::new(), next_page_token: String::new() })
    };
    let is_incomplete = desk.readers.read(|connection| Ok(is_filling(connection)?)).await?;
    let new = html! { @if client.may(SET) { a.button.main href="/customers/new" { (say::NEW_CUSTOMER) } } };
    let actions = html! { @if can_export { (export_menu(&visitor)) } (new) };
    let content = html! { @if is_incomplete { (notice(Tone::Care, say::INCOMPLETE)) } (list.card(&batch, new)) };
    Ok(visitor.page(Head::new(say::CUSTOMERS).line(line).actions(actions), content))
}

#[cfg(test)]
mod tests {
    use stockmesh_service::Caller;
    use stockmesh_service::access::add_descriptors;
    use stockmesh_types::{Principal, PrincipalKind, RoleGrant};

    use super::*;

    #[test]
    fn only_a_role_that_holds_everywhere_exports_customers() {
        add_descriptors(stockmesh_office_proto::FILE_DESCRIPTOR_SET);
        let exports = |roles: &[&str]| {
            let principals = vec![Principal { kind: PrincipalKind::User, id: "ann".into() }];
            let roles = roles.iter().map(|role| RoleGrant::parse(role).unwrap()).collect();
            may_export(Credentials { caller: Arc::new(Caller { principals }), roles })
        };
        assert!(exports(&["store-manager"]) && exports(&["customer-service"]) && exports(&["auditor"]));
        assert!(!exports(&["store-manager@store-1"]) && !exports(&["store-manager@store-1", "associate"]));
    }
}

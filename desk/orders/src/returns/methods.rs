//! Methods of the list of returns. Each is a function that pages call as well, after checking the visitor's access.

use std::sync::Arc;

use desk_base::order_facts;
use kit::grpc::{Context, Reply, refused, reply};
use kit::keys::Keys;
use kit::store::{Connection, StoreError, backfills};
use kit::web::Batch;
use kit::web::service_client::ServiceClient;
use kit::{Capability, Desk};
use stockmesh_office_proto::v1::return_list_service_server::ReturnListService;
use stockmesh_office_proto::v1::{
    GetListedReturnRequest, GetListedReturnResponse, GetReturnCountsRequest, GetReturnCountsResponse,
    GetReturnRiskRequest, GetReturnRiskResponse, ListReturnsRequest, ListReturnsResponse, ListedReturn, ReturnRisk,
};
use stockmesh_service::clock::now_ms;
use stockmesh_service::page::page_size;
use stockmesh_types::{OrderId, Reason, Reject};
use tonic::Request;

use super::Returns;
use super::risk::assess;
use super::tables::{self, ReturnQuery};
use crate::customer_portal::returns::reasons_of;
use crate::customers;
use crate::orders::list::is_filling;
use crate::orders::list::methods::{check_customer, check_site, choice, today};

fn is_incomplete(connection: &Connection) -> Result<bool, StoreError> {
    Ok(is_filling(connection)? || backfills(connection)?.iter().any(|progress| progress.capability == Returns.name()))
}

/// Adds the customer, and the reasons that they gave on their order's page. Without `keys` the name is left out.
fn complete(connection: &Connection, keys: Option<&Keys>, row: &mut ListedReturn) -> Result<(), StoreError> {
    row.customer_id = order_facts::customer_of(connection, &row.order_id)?.unwrap_or_default();
    if let Some(keys) = keys {
        row.customer_name = customers::name(connection, keys, &row.customer_id)?;
    }
    let reasons = reasons_of(connection, &row.authorisation_id)?;
    for line in row.lines.iter_mut().filter(|line| line.reason_code.is_empty()) {
        line.reason_code = reasons.get(&line.line).cloned().unwrap_or_default();
    }
    Ok(())
}

pub async fn list(client: &ServiceClient, request: ListReturnsRequest) -> Result<ListReturnsResponse, Reject> {
    let ListReturnsRequest {
        state,
        node,
        source,
        order_id,
        customer_id,
        oldest_first,
        page_size: size,
        page_token,
        query: text,
    } = request;
    let sees_customers = check_customer(client, &customer_id)?;
    check_site(&node)?;
    if !order_id.is_empty() {
        OrderId::check(&order_id).map_err(|reject| reject.field("order_id"))?;
    }
    let (state, source, size) = (choice(state, "state")?, choice(source, "source")?, page_size(size)?);
    let query =
        ReturnQuery { state, node, source, order_id, customer: customer_id, text, oldest_first, size, page_token };
    let desk = Arc::clone(&client.desk);
    let read = move |connection: &Connection| {
        let Batch { rows: mut returns, next_page_token } = tables::page(connection, &query)?;
        for row in &mut returns {
            complete(connection, sees_customers.then_some(&desk.keys), row)?;
        }
        Ok(ListReturnsResponse { returns, next_page_token, incomplete: is_incomplete(connection)? })
    };
    client.desk.readers.read(read).await
}

pub async fn get(client: &ServiceClient, return_id: String) -> Result<ListedReturn, Reject> {
    let (desk, sees_customers) = (Arc::clone(&client.desk), check_customer(client, "")?);
    let read = move |connection: &Connection| {
        let unknown = || Reject::new(Reason::UnknownReturn, "no return with this number is known").field("return_id");
        let mut row = tables::get(connection, &return_id)?.ok_or_else(unknown)?;
        complete(connection, sees_customers.then_some(&desk.keys), &mut row)?;
        Ok(row)
    };
    client.desk.readers.read(read).await
}

/// Number of returns in every state at a site; with an empty site, at all sites.
pub async fn counts(desk: &Desk, node: String) -> Result<GetReturnCountsResponse, Reject> {
    check_site(&node)?;
    let read = move |connection: &Connection| {
        Ok(GetReturnCountsResponse {
            states: tables::counts(connection, &node)?,
            incomplete: is_incomplete(connection)?,
        })
    };
    desk.readers.read(read).await
}

/// Scores a customer, or an order's customer with a proposed return.
pub async fn risk(desk: &Desk, request: GetReturnRiskRequest) -> Result<ReturnRisk, Reject> {
    let today = today(desk);
    desk.readers.read(move |connection| assess(connection, &request, today, now_ms())).await
}

pub(super) struct Handlers(pub Context);

impl ReturnListService for Handlers {
    async fn list_returns(&self, request: Request<ListReturnsRequest>) -> Reply<ListReturnsResponse> {
        let client = self.0.client(&request)?;
        reply(list(&client, request.into_inner()).await.map_err(refused)?)
    }

    async fn get_listed_return(&self, request: Request<GetListedReturnRequest>) -> Reply<GetListedReturnResponse> {
        let client = self.0.client(&request)?;
        let listed_return = get(&client, request.into_inner().return_id).await.map_err(refused)?;
        reply(GetListedReturnResponse { listed_return: Some(listed_return) })
    }

    async fn get_return_counts(&self, request: Request<GetReturnCountsRequest>) -> Reply<GetReturnCountsResponse> {
        reply(counts(&self.0, request.into_inner().node).await.map_err(refused)?)
    }

    async fn get_return_risk(&self, request: Request<GetReturnRiskRequest>) -> Reply<GetReturnRiskResponse> {
        reply(GetReturnRiskResponse { risk: Some(risk(&self.0, request.into_inner()).await.map_err(refused)?) })
    }
}

//! gRPC methods for customers.

use std::collections::BTreeSet;
use std::time::Duration;

use kit::Desk;
use kit::grpc::{Context, Reply, refused, reply};
use kit::store::{Connection, Stop, audit};
use stockmesh_desk_core::customers::check;
use stockmesh_proto::convert::required;
use stockmesh_proto::desk::v1::customer_service_server::CustomerService;
use stockmesh_proto::desk::v1::{
    Customer, EraseCustomerRequest, EraseCustomerResponse, FindCustomersRequest, FindCustomersResponse,
    GetCustomerRequest, GetCustomerResponse, MergeCustomersRequest, MergeCustomersResponse,
    PlaceOrderForCustomerRequest, PlaceOrderForCustomerResponse, SetCustomerRequest, SetCustomerResponse,
};
use stockmesh_service::clock::now_ms;
use stockmesh_service::principal::Credentials;
use stockmesh_types::{OrderId, Reason, Reject};
use tonic::{Request, Status};

use super::addresses::{self, Undelivered};
use super::{changes, erased, order, search, tables};

/// How long an erasure waits for the copy of the desk.
const COPYING: Duration = Duration::from_millis(2_500);

/// Most open orders that the refusal of an erasure names.
const NAMED_ORDERS: usize = 10;

pub struct Handlers(pub Context);

fn unknown(reference: &str, field: &str) -> Reject {
    Reject::new(Reason::UnknownCustomer, format!("no customer {reference:?} is known here")).field(field)
}

fn has_open_orders(open: &BTreeSet<String>) -> Reject {
    let named: Vec<&str> = open.iter().take(NAMED_ORDERS).map(String::as_str).collect();
    let more = if open.len() > named.len() { " and others" } else { "" };
    let message =
        format!("open orders need this customer's address ({}{more}): ship or cancel them first", named.join(", "));
    Reject::new(Reason::CustomerHasOpenOrders, message).field("customer_id")
}

impl Handlers {
    /// Orders that were recorded for a customer, and that the coordinator does not have.
    async fn never_placed(&self, credentials: &Credentials, customer: &str) -> Result<BTreeSet<String>, Status> {
        let customer = customer.to_owned();
        let read = self.0.read(move |connection, desk| {
            let reference = tables::resolve(connection, &customer)?;
            let mut orders = Vec::new();
            for order_id in addresses::undelivered(connection, &desk.keys, &reference)?.unconfirmed {
                orders.extend(tables::noted(connection, &order_id)?.map(|(named, ..)| (order_id, named)));
            }
            Ok(orders)
        });
        let mut never_placed = BTreeSet::new();
        for (order_id, named) in read.await? {
            if order::is_unknown(&self.0, credentials, &order_id, &named).await {
                never_placed.insert(order_id);
            }
        }
        Ok(never_placed)
    }
}

fn shown(connection: &Connection, desk: &Desk, reference: &str, field: &str) -> Result<Customer, Stop> {
    let known = tables::get(connection, &desk.keys, reference)?.ok_or_else(|| unknown(reference, field))?;
    Ok(tables::message(connection, known)?)
}

impl CustomerService for Handlers {
    async fn place_order_for_customer(
        &self,
        request: Request<PlaceOrderForCustomerRequest>,
    ) -> Reply<PlaceOrderForCustomerResponse> {
        let credentials = self.0.credentials(&request)?;
        reply(order::place(&self.0, &credentials, request.into_inner()).await?)
    }

    async fn get_customer(&self, request: Request<GetCustomerRequest>) -> Reply<GetCustomerResponse> {
        let id = request.into_inner().customer_id;
        let customer = self.0.read(move |connection, desk| shown(connection, desk, &id, "customer_id")).await?;
        reply(GetCustomerResponse { customer: Some(customer) })
    }

    async fn find_customers(&self, request: Request<FindCustomersRequest>) -> Reply<FindCustomersResponse> {
        let query = request.into_inner().query;
        let read = self.0.read(move |connection, desk| {
            let found = search::find(connection, &desk.keys, &query, tables::MOST)?;
            Ok(found.into_iter().map(|known| tables::message(connection, known)).collect::<Result<Vec<_>, _>>()?)
        });
        reply(FindCustomersResponse { customers: read.await? })
    }

    async fn set_customer(&self, request: Request<SetCustomerRequest>) -> Reply<SetCustomerResponse> {
        let by = self.0.by(&request)?;
        let SetCustomerRequest { customer_id, details, expected_version } = request.into_inner();
        let id = OrderId::new(&customer_id).map_err(|reject| refused(reject.field("customer_id")))?.to_string();
        let details = required(&details, "details").map_err(refused)?.clone();
        check(&details).map_err(|reject| refused(reject.within("details")))?;
        let work = self.0.write(move |connection, desk| {
            let reference = tables::resolve(connection, &id)?;
            tables::check_version(connection, &desk.keys, &reference, expected_version)?;
            addresses::before_edit(connection, &desk.keys, &reference, &details)?;
            tables::put(connection, &desk.keys, &reference, &details, now_ms())?;
            changes::changed(connection, &reference)?;
            audit::record(connection, &by, "customer.changed", &reference)?;
            shown(connection, desk, &reference, "customer_id")
        });
        reply(SetCustomerResponse { customer: Some(work.await?) })
    }

    async fn merge_customers(&self, request: Request<MergeCustomersRequest>) -> Reply<MergeCustomersResponse> {
        let by = self.0.by(&request)?;
        let MergeCustomersRequest { customer_id, merged_id } = request.into_inner();
        let work = self.0.write(move |connection, desk| {
            let into = shown(connection, desk, &customer_id, "customer_id")?.customer_id;
            let merged = shown(connection, desk, &merged_id, "merged_id")?.customer_id;
            // One customer already: a repeat changes nothing.
            if into != merged {
                changes::changed(connection, &merged)?;
                addresses::before_merge(connection, &desk.keys, &merged)?;
                tables::merge(connection, &desk.keys, &into, &merged)?;
                audit::record(connection, &by, "customer.merged", &format!("{merged} into {into}"))?;
            }
            shown(connection, desk, &into, "customer_id")
        });
        reply(MergeCustomersResponse { customer: Some(work.await?) })
    }

    async fn erase_customer(&self, request: Request<EraseCustomerRequest>) -> Reply<EraseCustomerResponse> {
        let credentials = self.0.credentials(&request)?;
        let by = credentials.caller.principal().clone();
        let id = OrderId::new(&request.into_inner().customer_id);
        let id = id.map_err(|reject| refused(reject.field("customer_id")))?.to_string();
        let never_placed = self.never_placed(&credentials, &id).await?;
        let work = self.0.write(move |connection, desk| {
            let reference = tables::resolve(connection, &id)?;
            let Undelivered { mut open, unconfirmed } = addresses::undelivered(connection, &desk.keys, &reference)?;
            open.extend(unconfirmed.difference(&never_placed).cloned());
            if !open.is_empty() {
                return Err(has_open_orders(&open).into());
            }
            erased::erase_for_good(connection, &desk.config.erased(), &by, &[reference], now_ms())
        });
        let erased = work.await?;
        let unconfirmed = !self.0.changes.reached(COPYING).await;
        reply(EraseCustomerResponse { erased, unconfirmed })
    }
}

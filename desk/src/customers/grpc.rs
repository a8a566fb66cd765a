//! gRPC methods for customers.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use kit::Desk;
use kit::store::{Connection, Stop, audit, lists};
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
use stockmesh_service::status::to_status;
use stockmesh_types::{OrderId, Principal, Reason, Reject};
use tonic::{Request, Response, Status};

use super::addresses::{self, Undelivered};
use super::{changes, erased, order, tables};

/// How long an erasure waits for the copy of the desk.
const COPYING: Duration = Duration::from_millis(2_500);

/// Most open orders that the refusal of an erasure names.
const NAMED_ORDERS: usize = 10;

/// The service.
pub struct Handlers(pub Arc<Desk>);

fn refused(reject: Reject) -> Status {
    to_status(&reject)
}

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
    fn credentials<T>(&self, request: &Request<T>) -> Result<Arc<Credentials>, Status> {
        Credentials::of(request, &self.0.security).map_err(refused)
    }

    fn by<T>(&self, request: &Request<T>) -> Result<Principal, Status> {
        Ok(self.credentials(request)?.caller.principal().clone())
    }

    /// Orders that were recorded for a customer, and that the coordinator does not have.
    async fn never_placed(&self, credentials: &Credentials, customer: &str) -> Result<BTreeSet<String>, Status> {
        let (desk, customer) = (Arc::clone(&self.0), customer.to_owned());
        let read = move |connection: &Connection| {
            let reference = tables::resolve(connection, &customer)?;
            let mut orders = Vec::new();
            for order_id in addresses::undelivered(connection, &desk.keys, &reference)?.unconfirmed {
                orders.extend(tables::noted(connection, &order_id)?.map(|(named, ..)| (order_id, named)));
            }
            Ok(orders)
        };
        let mut never_placed = BTreeSet::new();
        for (order_id, named) in self.0.readers.read(read).await.map_err(refused)? {
            if order::is_unknown(&self.0, credentials, &order_id, &named).await {
                never_placed.insert(order_id);
            }
        }
        Ok(never_placed)
    }

    async fn write<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Connection, &Desk) -> Result<T, Stop> + Send + 'static,
    ) -> Result<T, Status> {
        let desk = Arc::clone(&self.0);
        self.0.writer.run(move |connection| work(connection, &desk)).await.map_err(refused)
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
    ) -> Result<Response<PlaceOrderForCustomerResponse>, Status> {
        let credentials = self.credentials(&request)?;
        order::place(&self.0, &credentials, request.into_inner()).await.map(Response::new)
    }

    async fn get_customer(
        &self,
        request: Request<GetCustomerRequest>,
    ) -> Result<Response<GetCustomerResponse>, Status> {
        let (id, desk) = (request.into_inner().customer_id, Arc::clone(&self.0));
        let read = move |connection: &Connection| shown(connection, &desk, &id, "customer_id");
        let customer = self.0.readers.read(read).await.map_err(refused)?;
        Ok(Response::new(GetCustomerResponse { customer: Some(customer) }))
    }

    async fn find_customers(
        &self,
        request: Request<FindCustomersRequest>,
    ) -> Result<Response<FindCustomersResponse>, Status> {
        let (query, desk) = (request.into_inner().query, Arc::clone(&self.0));
        let read = move |connection: &Connection| {
            let found = tables::find(connection, &desk.keys, &query)?;
            found.iter().map(|reference| shown(connection, &desk, reference, "query")).collect()
        };
        let customers = self.0.readers.read(read).await.map_err(refused)?;
        Ok(Response::new(FindCustomersResponse { customers }))
    }

    async fn set_customer(
        &self,
        request: Request<SetCustomerRequest>,
    ) -> Result<Response<SetCustomerResponse>, Status> {
        let by = self.by(&request)?;
        let SetCustomerRequest { customer_id, details, expected_version } = request.into_inner();
        let id = OrderId::new(&customer_id).map_err(|reject| refused(reject.field("customer_id")))?.to_string();
        let details = required(&details, "details").map_err(refused)?.clone();
        check(&details).map_err(|reject| refused(reject.within("details")))?;
        let work = move |connection: &Connection, desk: &Desk| {
            let reference = tables::resolve(connection, &id)?;
            tables::check_version(connection, &desk.keys, &reference, expected_version)?;
            addresses::before_edit(connection, &desk.keys, &reference, &details)?;
            tables::put(connection, &desk.keys, &reference, &details, now_ms())?;
            changes::changed(connection, &reference)?;
            audit::record(connection, &by, "customer.changed", &reference)?;
            shown(connection, desk, &reference, "customer_id")
        };
        Ok(Response::new(SetCustomerResponse { customer: Some(self.write(work).await?) }))
    }

    async fn merge_customers(
        &self,
        request: Request<MergeCustomersRequest>,
    ) -> Result<Response<MergeCustomersResponse>, Status> {
        let by = self.by(&request)?;
        let MergeCustomersRequest { customer_id, merged_id } = request.into_inner();
        let work = move |connection: &Connection, desk: &Desk| {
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
        };
        Ok(Response::new(MergeCustomersResponse { customer: Some(self.write(work).await?) }))
    }

    async fn erase_customer(
        &self,
        request: Request<EraseCustomerRequest>,
    ) -> Result<Response<EraseCustomerResponse>, Status> {
        let credentials = self.credentials(&request)?;
        let by = credentials.caller.principal().clone();
        let id = OrderId::new(&request.into_inner().customer_id);
        let id = id.map_err(|reject| refused(reject.field("customer_id")))?.to_string();
        let never_placed = self.never_placed(&credentials, &id).await?;
        let work = move |connection: &Connection, desk: &Desk| {
            let reference = tables::resolve(connection, &id)?;
            let Undelivered { mut open, unconfirmed } = addresses::undelivered(connection, &desk.keys, &reference)?;
            open.extend(unconfirmed.difference(&never_placed).cloned());
            if !open.is_empty() {
                return Err(has_open_orders(&open).into());
            }
            let mut references = tables::aliases(connection, &reference)?;
            references.insert(0, reference);
            lists::append(&desk.config.erased(), &references, now_ms())?;
            let mut gone = Vec::new();
            for reference in references {
                changes::erased(connection, &reference)?;
                // Other names as well: an older backup may have them as customers.
                audit::record(connection, &by, erased::ACTION, &reference)?;
                if tables::erase(connection, &reference, i64::MAX)? {
                    gone.push(reference);
                }
            }
            Ok(gone)
        };
        let erased = self.write(work).await?;
        let unconfirmed = !self.0.changes.reached(COPYING).await;
        Ok(Response::new(EraseCustomerResponse { erased, unconfirmed }))
    }
}

//! gRPC methods for customers.

use std::sync::Arc;
use std::time::Duration;

use rusqlite::Connection;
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
use stockmesh_service::status::{internal, to_status};
use stockmesh_types::{OrderId, Principal, Reason, Reject};
use tonic::{Request, Response, Status};

use super::{changes, erased, order, tables};
use crate::capability::Desk;
use crate::store::{Stop, note};

/// How long an erasure waits for the copy of the desk.
const COPYING: Duration = Duration::from_millis(2_500);

/// The service.
pub struct Handlers(pub Arc<Desk>);

fn refused(reject: Reject) -> Status {
    to_status(&reject)
}

fn unknown(reference: &str, field: &str) -> Reject {
    Reject::new(Reason::UnknownCustomer, format!("no customer {reference:?} is known here")).field(field)
}

impl Handlers {
    fn credentials<T>(&self, request: &Request<T>) -> Result<Arc<Credentials>, Status> {
        Credentials::of(request, &self.0.security).map_err(refused)
    }

    fn by<T>(&self, request: &Request<T>) -> Result<Principal, Status> {
        Ok(self.credentials(request)?.caller.principal().clone())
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
            tables::put(connection, &desk.keys, &reference, &details, now_ms())?;
            changes::changed(connection, &reference)?;
            note(connection, &by, "customer.changed", &reference)?;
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
                tables::merge(connection, &desk.keys, &into, &merged)?;
                note(connection, &by, "customer.merged", &format!("{merged} into {into}"))?;
            }
            shown(connection, desk, &into, "customer_id")
        };
        Ok(Response::new(MergeCustomersResponse { customer: Some(self.write(work).await?) }))
    }

    async fn erase_customer(
        &self,
        request: Request<EraseCustomerRequest>,
    ) -> Result<Response<EraseCustomerResponse>, Status> {
        let by = self.by(&request)?;
        let id = OrderId::new(&request.into_inner().customer_id);
        let id = id.map_err(|reject| refused(reject.field("customer_id")))?.to_string();
        let read = move |connection: &Connection| {
            let reference = tables::resolve(connection, &id)?;
            let mut all = tables::aliases(connection, &reference)?;
            all.insert(0, reference);
            Ok(all)
        };
        let references = self.0.readers.read(read).await.map_err(refused)?;
        let (list, named) = (self.0.config.erased(), references.clone());
        let now = now_ms();
        let listed = tokio::task::spawn_blocking(move || erased::add(&list, &named, now)).await;
        listed.map_err(|error| internal(&error))?.map_err(|error| internal(&error))?;
        let work = move |connection: &Connection, _: &Desk| {
            let mut gone = Vec::new();
            for reference in references {
                changes::erased(connection, &reference)?;
                // Other names as well: an older backup may have them as customers.
                note(connection, &by, erased::ACTION, &reference)?;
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

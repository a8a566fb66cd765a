//! gRPC methods for parcels, used by programs and people.

use desk_base::order_facts;
use kit::grpc::{Context, Reply, refused, reply};
use kit::store::{Connection, Stop, audit, params};
use stockmesh_proto::desk::v1::parcel_service_server::ParcelService;
use stockmesh_proto::desk::v1::{
    CloseParcelProblemRequest, CloseParcelProblemResponse, CreateReturnLabelRequest, CreateReturnLabelResponse,
    ListParcelsRequest, ListParcelsResponse, Parcel, SetParcelTrackingRequest, SetParcelTrackingResponse,
    VoidParcelRequest, VoidParcelResponse,
};
use stockmesh_service::page::{decode_token, encode_token, page_size};
use stockmesh_types::{Principal, Reason, Reject};
use tonic::{Request, Status};

use super::carrier::Gateway;
use super::tables::{self, State};
use super::{by_hand, return_labels, tracking};

/// Kind of the list's page tokens.
const PARCELS: &str = "parcels";

pub struct Handlers(pub Context);

fn find(connection: &Connection, number: u64) -> Result<tables::Parcel, Stop> {
    let unknown = || Reject::new(Reason::UnknownParcel, format!("no parcel has number {number}")).field("number");
    Ok(tables::numbered(connection, i64::try_from(number).unwrap_or(i64::MAX))?.ok_or_else(unknown)?)
}

fn list(connection: &Connection, request: &ListParcelsRequest, size: usize) -> Result<ListParcelsResponse, Stop> {
    let before = decode_token::<i64>(PARCELS, &request.page_token)?.unwrap_or(i64::MAX);
    let found = if request.problems {
        tables::in_trouble(connection, &request.order_id, before, size)?
    } else {
        let of = if request.order_id.is_empty() { "?1 = ''" } else { "order_id = ?1" };
        let sql = format!("SELECT * FROM parcel WHERE {of} AND number < ?2 ORDER BY number DESC LIMIT ?3");
        connection.all(&sql, params![request.order_id, before, size])?
    };
    if found.is_empty() {
        order_facts::check_known(connection, &request.order_id)?;
    }
    let next = found.last().filter(|_| found.len() == size).map(|last| encode_token(PARCELS, last.number));
    let parcels = found.into_iter().map(|parcel| tables::view(connection, parcel));
    Ok(ListParcelsResponse { parcels: parcels.collect::<Result<_, _>>()?, next_page_token: next.unwrap_or_default() })
}

impl Handlers {
    /// Logs an action on a parcel, and returns the updated parcel.
    async fn done(&self, by: Principal, action: &'static str, number: u64) -> Result<Parcel, Status> {
        let work = self.0.write(move |connection, _| {
            audit::record(connection, &by, action, &number.to_string())?;
            Ok(tables::view(connection, find(connection, number)?)?)
        });
        work.await
    }
}

impl ParcelService for Handlers {
    async fn list_parcels(&self, request: Request<ListParcelsRequest>) -> Reply<ListParcelsResponse> {
        let request = request.into_inner();
        let size = page_size(request.page_size).map_err(refused)?;
        reply(self.0.read(move |connection, _| list(connection, &request, size)).await?)
    }

    async fn set_parcel_tracking(
        &self,
        request: Request<SetParcelTrackingRequest>,
    ) -> Reply<SetParcelTrackingResponse> {
        let (by, request) = (self.0.by(&request)?, request.into_inner());
        let set = self.0.write(move |connection, _| {
            Ok(tables::view(connection, by_hand::set_tracking(connection, &by, request)?)?)
        });
        reply(SetParcelTrackingResponse { parcel: Some(set.await?) })
    }

    async fn create_return_label(
        &self,
        request: Request<CreateReturnLabelRequest>,
    ) -> Reply<CreateReturnLabelResponse> {
        let (by, CreateReturnLabelRequest { order_id, authorisation_id }) =
            (self.0.by(&request)?, request.into_inner());
        reply(return_labels::create_as(&self.0, by, &order_id, &authorisation_id).await.map_err(refused)?)
    }

    async fn void_parcel(&self, request: Request<VoidParcelRequest>) -> Reply<VoidParcelResponse> {
        let (by, number) = (self.0.by(&request)?, request.get_ref().number);
        let parcel = self.0.read(move |connection, _| find(connection, number)).await?;
        let carrier = self.0.get::<Gateway>().carrier().filter(|carrier| carrier.name() == parcel.provider);
        if parcel.state != State::Voided {
            if parcel.state != State::Labelled {
                let message = format!("parcel {number} has no label: it is {}", parcel.state.word());
                return Err(refused(Reject::new(Reason::ParcelState, message).field("number")));
            }
            let none = || {
                let message = format!("the settings do not name {}, which sold the label", parcel.provider);
                refused(Reject::new(Reason::NoCarrier, message))
            };
            let carrier = carrier.ok_or_else(none)?;
            tracking::void(&self.0, &*carrier, parcel).await.map_err(refused)?;
        }
        let parcel = Some(self.done(by, "parcel.voided", number).await?);
        reply(VoidParcelResponse { parcel })
    }

    async fn close_parcel_problem(
        &self,
        request: Request<CloseParcelProblemRequest>,
    ) -> Reply<CloseParcelProblemResponse> {
        let (by, number) = (self.0.by(&request)?, request.get_ref().number);
        let close = self.0.write(move |connection, _| {
            let parcel = find(connection, number)?;
            if tables::problem(&parcel).is_none() {
                let message = format!("parcel {number} has no exception");
                return Err(Stop::from(Reject::new(Reason::ParcelState, message).field("number")));
            }
            Ok(tables::update(connection, &tables::Parcel { closed: true, ..parcel })?)
        });
        close.await?;
        let parcel = Some(self.done(by, "parcel.problem_closed", number).await?);
        reply(CloseParcelProblemResponse { parcel })
    }
}

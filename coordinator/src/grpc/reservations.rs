//! Reservations: made and changed at the leader, and read at any replica. Reads are never stale, because customers see them.

use stockmesh_coordinator_core::{Answer, validate};
use stockmesh_proto::coordinator::v1::reservation_service_client::ReservationServiceClient;
use stockmesh_proto::coordinator::v1::reservation_service_server::ReservationService;
use stockmesh_proto::coordinator::v1::{
    CreateReservationRequest, CreateReservationResponse, ExtendReservationRequest, ExtendReservationResponse,
    GetReservationRequest, GetReservationResponse, ListReservationsRequest, ListReservationsResponse,
    ReleaseReservationRequest, ReleaseReservationResponse, ReservationState,
};
use stockmesh_proto::raft::v1::{CreateReservation, ExtendReservation, ReleaseReservation, command};
use stockmesh_service::status::to_status;
use stockmesh_types::PrincipalKind;
use tonic::{Request, Response, Status};

use super::logged::{filter, logged, next, page_of};
use super::{ORDERS, service};

const LIST: &str = "reservations";
/// Callers that may list reservations. The desk samples them for its figures of reserved stock.
const LISTERS: &[PrincipalKind] = &[PrincipalKind::User, PrincipalKind::System, PrincipalKind::Desk];

service!(Reservations);

impl ReservationService for Reservations {
    async fn create_reservation(
        &self,
        request: Request<CreateReservationRequest>,
    ) -> Result<Response<CreateReservationResponse>, Status> {
        logged!(
            self, request, ORDERS, validate::create_reservation, ReservationServiceClient::create_reservation,
            |message| command::Kind::CreateReservation(CreateReservation {
                reservation: message.reservation.clone(),
                hold_seconds: message.hold_seconds,
                allow_partial: message.allow_partial,
                // The leader decides.
                holds: Vec::new(),
            }),
            Answer::Reservation { reservation } => CreateReservationResponse { reservation: reservation.record() }
        )
    }

    async fn get_reservation(
        &self,
        request: Request<GetReservationRequest>,
    ) -> Result<Response<GetReservationResponse>, Status> {
        self.asked(&request, ORDERS)?;
        self.linearize().await?;
        let found = self.handle.state().read().reservation(&request.into_inner().reservation_id);
        let reservation = found.map_err(|reject| to_status(&reject))?;
        Ok(Response::new(GetReservationResponse { reservation: Some(reservation) }))
    }

    async fn list_reservations(
        &self,
        request: Request<ListReservationsRequest>,
    ) -> Result<Response<ListReservationsResponse>, Status> {
        self.asked(&request, LISTERS)?;
        let request = request.into_inner();
        let (limit, after) = page_of!(LIST, request);
        let state = filter::<ReservationState>(request.state, "state")?;
        self.linearize().await?;
        let page = self.handle.state().read().list_reservations(after, limit, state, &request.channel);
        let next_page_token = next(LIST, page.next);
        Ok(Response::new(ListReservationsResponse { reservations: page.items, next_page_token }))
    }

    async fn extend_reservation(
        &self,
        request: Request<ExtendReservationRequest>,
    ) -> Result<Response<ExtendReservationResponse>, Status> {
        logged!(
            self, request, ORDERS, validate::extend_reservation, ReservationServiceClient::extend_reservation,
            |message| command::Kind::ExtendReservation(ExtendReservation {
                reservation_id: message.reservation_id.clone(),
                hold_seconds: message.hold_seconds,
            }),
            Answer::Reservation { reservation } => ExtendReservationResponse { reservation: reservation.record() }
        )
    }

    async fn release_reservation(
        &self,
        request: Request<ReleaseReservationRequest>,
    ) -> Result<Response<ReleaseReservationResponse>, Status> {
        logged!(
            self, request, ORDERS, validate::release_reservation, ReservationServiceClient::release_reservation,
            |message| command::Kind::ReleaseReservation(ReleaseReservation {
                reservation_id: message.reservation_id.clone(),
            }),
            Answer::Reservation { reservation } => ReleaseReservationResponse { reservation: reservation.record() }
        )
    }
}

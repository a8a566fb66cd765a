//! Reservations that the desk makes for a shop's checkout, as its plugin asks for them.
//!
//! The coordinator keeps a reservation for less than a day, and a bank transfer takes longer. So an unpaid order gets a new one each day, under a name
//! that follows from its age.

use desk_catalog::prices::bundles;
use kit::Desk;
use kit::store::{Connection, params};
use stockmesh_proto::common::v1::{Place, StockKey};
use stockmesh_proto::coordinator::v1::reservation_service_client::ReservationServiceClient;
use stockmesh_proto::coordinator::v1::{
    CreateReservationRequest, GetReservationRequest, Reservation, ReservationLine, ReservationState,
};
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::{known_reason, to_status};
use stockmesh_types::{HOUR_MS, Reason};
use tonic::Status;

use crate::shops::orders::{KEPT_SECONDS, ask, release};
use crate::shops::port::Placed;
use crate::shops::{ShopConnection, conversion};

const TURN_MS: i64 = 22 * HOUR_MS;
/// About two weeks.
const TURNS: i64 = 15;
const TURN: char = '/';

#[derive(Debug, PartialEq, Eq)]
pub enum Outcome {
    Reserved,
    SoldOut,
}

/// The name of an order's reservation at an age.
pub fn renewed(first: &str, age_ms: i64) -> String {
    match age_ms / TURN_MS {
        turn @ 1..=TURNS if !first.is_empty() => format!("{first}{TURN}{turn}"),
        _ => first.to_owned(),
    }
}

pub fn is_renewed(reservation_id: &str) -> bool {
    reservation_id.contains(TURN)
}

/// Reserves units of items or bundles, all or none. Items that the catalog lacks are the shop's own. A repeat reserves nothing more.
pub async fn reserve(
    desk: &Desk,
    link: &ShopConnection,
    reservation_id: &str,
    ship_to: Place,
    units: Vec<(String, i64)>,
) -> Result<Outcome, Status> {
    let read = move |connection: &Connection| {
        let mut lines = Vec::new();
        for (item, quantity) in units {
            if connection
                .exists("SELECT 1 FROM catalog_item WHERE item = ?1 AND lifecycle != 'draft'", params![item])?
            {
                if bundles::not_for_sale(connection, std::slice::from_ref(&item))?.is_some() {
                    return Ok(None);
                }
                let (line, stock_key) = (lines.len() as u32 + 1, Some(StockKey { item, ..StockKey::default() }));
                lines.push(ReservationLine { line, stock_key, quantity, ..ReservationLine::default() });
            }
        }
        Ok(Some(lines))
    };
    let lines = match desk.readers.read(read).await.map_err(|reject| to_status(&reject))? {
        None => return Ok(Outcome::SoldOut),
        Some(lines) if lines.is_empty() => return Ok(Outcome::Reserved),
        Some(lines) => lines,
    };
    let (reservation_id, channel) = (reservation_id.to_owned(), link.channel().to_owned());
    let known = GetReservationRequest { reservation_id: reservation_id.clone() };
    let reservation =
        Some(Reservation { reservation_id, channel, ship_to: Some(ship_to), lines, ..Reservation::default() });
    let mut request = CreateReservationRequest {
        request_id: new_request_id(),
        reservation,
        hold_seconds: KEPT_SECONDS,
        allow_partial: false,
    };
    bundles::expand_reservation(desk, &mut request).await.map_err(|reject| to_status(&reject))?;
    let Err(refusal) = ask!(desk, link, ReservationServiceClient, create_reservation, request) else {
        return Ok(Outcome::Reserved);
    };
    let earlier = ask!(desk, link, ReservationServiceClient, get_reservation, known).ok().and_then(|of| of.reservation);
    match known_reason(&refusal) {
        _ if earlier.is_some_and(|earlier| earlier.state() == ReservationState::Open) => Ok(Outcome::Reserved),
        Some(Reason::InsufficientRights | Reason::NotRanged) => Ok(Outcome::SoldOut),
        _ => Err(refusal),
    }
}

/// Moves the units of an unpaid order to the reservation of its present age.
pub async fn renew(desk: &Desk, link: &ShopConnection, placed: &Placed) -> Result<(), Status> {
    let Some((first, turn)) = placed.reservation_id.split_once(TURN) else { return Ok(()) };
    let units: Vec<_> = placed.goods.iter().map(|goods| (goods.item.clone(), goods.quantity)).collect();
    let reserving = || reserve(desk, link, &placed.reservation_id, conversion::place(&placed.recipient), units.clone());
    // Spare units make the move without a gap.
    let outcome = reserving().await?;
    let _ = release(desk, link, &renewed(first, (turn.parse().unwrap_or(1) - 1) * TURN_MS)).await;
    if outcome == Outcome::SoldOut {
        reserving().await?;
    }
    Ok(())
}

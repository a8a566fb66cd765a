//! Carriers: the pages for their services, zones and rate cards. They edit the draft of routing.
//!
//! Must not know: labels and tracking; how a draft is published.

mod list;
mod rate_card;
mod service;
#[cfg(test)]
mod tests;
mod zone;

use std::sync::Arc;

use axum::Router;
use axum::routing::{get, post};
use kit::web::page::Destination;
use kit::web::request::{Form, address};
use kit::web::{Field, Icon};
use kit::{Capability, Desk};
use stockmesh_proto::coordinator::v1::NetworkData;
use stockmesh_types::Reject;

use crate::routing::pages::gone;
use crate::routing::{CARRIERS, SERVICE, SET, ZONE};

pub struct Carriers;

const CARRIER_KEY: Field = Field::hidden("carrier");
const SERVICE_KEY: Field = Field::hidden("service");
const ZONES: &str = "/carriers/zones";

/// Positions of the carrier and the service that a form or an address names.
fn find(data: &NetworkData, form: &Form) -> Result<(usize, usize), Reject> {
    let carrier = data.carriers.iter().position(|one| one.name == form.get(CARRIER_KEY.name)).ok_or_else(gone)?;
    let service = data.carriers[carrier].services.iter().position(|one| one.name == form.get(SERVICE_KEY.name));
    Ok((carrier, service.ok_or_else(gone)?))
}

/// The address of a service's form, or of one of its zones'.
fn address_of(path: &str, carrier: &str, service: &str, zone: &str) -> String {
    address(path, &[(CARRIER_KEY.name, carrier), (SERVICE_KEY.name, service), ("zone", zone)])
}

impl Capability for Carriers {
    fn name(&self) -> &'static str {
        "carriers"
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        Router::new()
            .route(CARRIERS, get(list::show).post(list::act))
            .route(SERVICE, get(service::show).post(service::save))
            .route(ZONE, get(zone::show).post(zone::save))
            .route(ZONES, post(list::reorder_zones))
            .with_state(Arc::clone(desk))
    }

    fn destinations(&self) -> &'static [Destination] {
        &[Destination {
            path: CARRIERS,
            title: "Carriers",
            icon: Icon::CARRIERS,
            group: "Fulfilment",
            method: SET,
            rank: 28,
        }]
    }
}

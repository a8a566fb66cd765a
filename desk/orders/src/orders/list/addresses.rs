//! Sends an order to another address. The coordinator gets its place, and the desk keeps the rest.
//!
//! Must not know: pages.

use std::sync::Arc;

use kit::store::Connection;
use kit::web::service_client::{ServiceClient, ask};
use stockmesh_desk_core::places::with_town;
use stockmesh_office_proto::v1::{ChangeOrderAddressRequest, ChangeOrderAddressResponse};
use stockmesh_proto::common::v1::Place;
use stockmesh_proto::coordinator::v1::amendment_service_client::AmendmentServiceClient;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::{AmendOrderRequest, GetOrderRequest};
use stockmesh_proto::desk::v1::{CustomerDetails, PostalAddress};
use stockmesh_types::{Reason, Reject};

use crate::customers;

/// An address as the coordinator stores it: the location, without the person.
pub(crate) fn place_of(address: &PostalAddress) -> Place {
    let PostalAddress { country_code, postal_code, city, .. } = address.clone();
    with_town(Place { country_code, postal_code, ..Place::default() }, &city)
}

pub(crate) async fn change_address(
    client: &ServiceClient,
    request: ChangeOrderAddressRequest,
) -> Result<ChangeOrderAddressResponse, Reject> {
    let ChangeOrderAddressRequest { request_id, order_id, address } = request;
    let missing = |field| Reject::new(Reason::MissingField, "an address has a city and a country").field(field);
    let address = address.ok_or_else(|| missing("address"))?;
    for (field, text) in [("address.city", &address.city), ("address.country_code", &address.country_code)] {
        if text.trim().is_empty() {
            return Err(missing(field));
        }
    }
    stockmesh_desk_core::customers::check(&CustomerDetails { address: Some(address.clone()), ..Default::default() })?;
    let message = GetOrderRequest { order_id: order_id.clone() };
    let before = ask!(client, coordinator, OrderServiceClient::get_order, message).await?.status.unwrap_or_default();
    let customer = before.order.and_then(|order| order.customer).map(|customer| customer.id).unwrap_or_default();
    // The coordinator has no address: without one here the parcel would go to the old one.
    let (desk, id, named) = (Arc::clone(&client.desk), order_id.clone(), customer.clone());
    let look = move |connection: &Connection| customers::check_addressee(connection, &desk.keys, &id, &named);
    client.desk.readers.read(look).await?;
    let ship_to = Some(place_of(&address));
    let message = AmendOrderRequest { request_id, order_id: order_id.clone(), ship_to, ..AmendOrderRequest::default() };
    let status = ask!(client, coordinator, AmendmentServiceClient::amend_order, message).await?.status;
    let desk = Arc::clone(&client.desk);
    let keep =
        move |connection: &Connection| customers::readdress(connection, &desk.keys, &order_id, &customer, address);
    client.desk.writer.run(keep).await?;
    Ok(ChangeOrderAddressResponse { status })
}

//! Sends an order to another address. The coordinator gets its place, and the desk keeps the rest.
//!
//! Must not know: pages.

use std::sync::Arc;

use desk_base::order_facts;
use kit::Screening;
use kit::store::Connection;
use kit::web::service_client::{ServiceClient, ask};
use prost::Message;
use stockmesh_desk_core::customers::is_same_place;
use stockmesh_desk_core::places::with_town;
use stockmesh_office_proto::v1::{ChangeOrderAddressRequest, ChangeOrderAddressResponse};
use stockmesh_proto::common::v1::{Order, Place};
use stockmesh_proto::coordinator::v1::amendment_service_client::AmendmentServiceClient;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::{AmendOrderRequest, GetOrderRequest};
use stockmesh_proto::desk::v1::{CustomerDetails, PostalAddress};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Reason, Reject};

use crate::customers::{self, AddressChange};

/// An address as the coordinator stores it: the location, without the person.
pub(crate) fn place_of(address: &PostalAddress) -> Place {
    let PostalAddress { country_code, postal_code, city, .. } = address.clone();
    with_town(Place { country_code, postal_code, ..Place::default() }, &city)
}

/// Refuses an order for which the desk can keep no address: its parcel would go to the old one. Returns the order's customer.
pub(crate) async fn check_addressee(client: &ServiceClient, order: &Order) -> Result<String, Reject> {
    let (desk, id) = (Arc::clone(&client.desk), order.order_id.clone());
    let customer = order.customer.clone().unwrap_or_default().id;
    let look = move |connection: &Connection| {
        customers::check_addressee(connection, &desk.keys, &id, &customer).map(|()| customer.clone())
    };
    client.desk.readers.read(look).await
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
    let customer = check_addressee(client, &before.order.clone().unwrap_or_default()).await?;
    let message = AmendOrderRequest {
        request_id: request_id.clone(),
        order_id: order_id.clone(),
        ship_to: Some(place_of(&address)),
        ..AmendOrderRequest::default()
    };
    let status = ask!(client, coordinator, AmendmentServiceClient::amend_order, message).await?.status;
    let (desk, change) = (Arc::clone(&client.desk), AddressChange::new(request_id, &before, status.as_ref(), now_ms()));
    let keep = move |connection: &Connection| {
        customers::follow_change(connection, &desk.keys, (&order_id, &customer), address, &change)
    };
    client.desk.writer.run(keep).await?;
    Ok(ChangeOrderAddressResponse { status })
}

/// Refuses a new destination without its address, where labels would go on showing an address in another place.
pub(super) fn screen<'a>(client: &'a ServiceClient, method: &str, request: &[u8]) -> Option<Screening<'a>> {
    let is_amendment = method == "stockmesh.coordinator.v1.AmendmentService/AmendOrder";
    let AmendOrderRequest { order_id, ship_to, .. } = Message::decode(is_amendment.then_some(request)?).ok()?;
    let Place { country_code, postal_code, .. } = ship_to?;
    let address = Some(PostalAddress { country_code, postal_code, ..PostalAddress::default() });
    let (desk, new) = (Arc::clone(&client.desk), CustomerDetails { address, ..CustomerDetails::default() });
    let look = move |connection: &Connection| {
        let customer = order_facts::customer_of(connection, &order_id)?.unwrap_or_default();
        let known = customers::recipient(connection, &desk.keys, &order_id, &customer)?;
        if known.is_none_or(|known| known.address.is_none() || is_same_place(&known, &new)) {
            return Ok(());
        }
        let message =
            format!("the label would keep the old address: send the new one to /v1/orders/{order_id}/address");
        Err(Reject::new(Reason::InvalidValue, message).field("ship_to").into())
    };
    Some(Box::pin(async move { client.desk.readers.read(look).await }))
}

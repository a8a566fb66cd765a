//! Adds the coordinates of the address's town to an order, and keeps a repeat of that order a repeat.
//!
//! The coordinator knows a repeat by its body. The desk's coordinates may differ between two attempts: after an upgrade, or if the customer has
//! moved. So a repeat that is refused is sent again with the coordinates of the first attempt.
//!
//! Must not know: stock, prices, how customers are stored.

use desk_base::order_facts;
use kit::Desk;
use kit::store::Connection;
use stockmesh_desk_core::places::with_town;
use stockmesh_proto::common::v1::{Order, Place};
use stockmesh_proto::coordinator::v1::GetOrderRequest;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::desk::v1::PostalAddress;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_service::status::to_status;
use stockmesh_types::country_code;
use tonic::Status;

/// Adds the coordinates of the address's town, if the order goes to that address. A customer's own may be only where bills go.
pub(crate) fn locate(order: &mut Order, address: Option<&PostalAddress>) {
    let goes_there = |place: &mut Place| {
        let Some(address) = address else { return false };
        (address.country_code.is_empty() || country_code(&address.country_code) == country_code(&place.country_code))
            && (place.postal_code.is_empty()
                || stockmesh_places::has_prefix(&place.country_code, &address.postal_code, &place.postal_code))
    };
    if let (Some(place), Some(address)) = (order.ship_to.take_if(goes_there), address) {
        order.ship_to = Some(with_town(place, &address.city));
    }
}

/// The order with the coordinates that were placed under its id. `None`: it has them already.
pub(super) async fn as_placed(desk: &Desk, mut order: Order) -> Result<Option<Order>, Status> {
    // The fact has the first destination, even if it was changed since.
    let order_id = order.order_id.clone();
    let first = move |connection: &Connection| {
        Ok(order_facts::facts(connection, &order_id)?.into_iter().find_map(|told| match told.body.fact {
            Some(Fact::OrderPlaced(placed)) if !placed.adds => placed.order,
            _ => None,
        }))
    };
    let mut placed = desk.readers.read(first).await.map_err(|reject| to_status(&reject))?;
    if placed.is_none() {
        let request = &GetOrderRequest { order_id: order.order_id.clone() };
        let get = |channel| async move { OrderServiceClient::new(channel).get_order(request.clone()).await };
        placed = desk.coordinator.call(get).await?.status.and_then(|status| status.order);
    }
    let Place { latitude_e7, longitude_e7, .. } = placed.and_then(|placed| placed.ship_to).unwrap_or_default();
    let sent = order.ship_to.clone();
    order.ship_to = sent.clone().map(|place| Place { latitude_e7, longitude_e7, ..place });
    Ok((order.ship_to != sent).then_some(order))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_town_of_the_orders_own_address_locates_it() {
        for (postal_code, country_code, is_located) in
            [("zz11aa", "UK", true), ("ZZ1 1AA", "", true), ("ZZ9 9ZZ", "GB", false), ("ZZ1 1AA", "IE", false)]
        {
            let place = Place { country_code: "GB".into(), postal_code: "ZZ1".into(), ..Place::default() };
            let mut order = Order { ship_to: Some(place), ..Order::default() };
            let (postal_code, country_code) = (postal_code.to_owned(), country_code.to_owned());
            let address = PostalAddress { city: "Truro".into(), postal_code, country_code, ..Default::default() };
            locate(&mut order, Some(&address));
            assert_eq!(order.ship_to.unwrap().latitude_e7 != 0, is_located, "{address:?}");
        }
    }
}

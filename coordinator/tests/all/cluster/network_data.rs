//! Tests network data over gRPC: validation, setting the data through a follower, and trial sourcing. Also covers the dates of orders, and an
//! amendment.

use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::coordinator::v1::amendment_service_client::AmendmentServiceClient;
use stockmesh_proto::coordinator::v1::network_data_service_client::NetworkDataServiceClient;
use stockmesh_proto::coordinator::v1::{
    AmendOrderRequest, Calendar, CancelLine, Carrier, CarrierService, Collection, GetNetworkDataRequest, NetworkData,
    SetNetworkDataRequest, SiteTerms, SourcingProfile, TrySourcingRequest, WeightStep, Zone,
};
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::known_reason;
use stockmesh_types::Reason;

use super::group::*;

/// Every distribution center works each day until midnight in Auckland.
fn data() -> NetworkData {
    let every_day = Calendar {
        name: "daily".into(),
        time_zone: "Pacific/Auckland".into(),
        weekdays: (1..=7).collect(),
        ..Calendar::default()
    };
    let steps = vec![WeightStep { up_to_grams: 30_000, price_minor: 400 }];
    let zone = Zone { name: "all".into(), transit_days: 2, steps, ..Zone::default() };
    let service = CarrierService { name: "parcel".into(), zones: vec![zone], ..CarrierService::default() };
    let collection =
        Collection { carrier: "post".into(), service: "parcel".into(), cut_off_minute: 1_440, ..Collection::default() };
    let site = SiteTerms {
        kinds: vec![wire::NodeKind::DistributionCenter.into()],
        calendar: "daily".into(),
        collections: vec![collection],
        ..SiteTerms::default()
    };
    NetworkData {
        calendars: vec![every_day],
        carriers: vec![Carrier { name: "post".into(), services: vec![service], ..Carrier::default() }],
        sites: vec![site],
        ..NetworkData::default()
    }
}

fn asked(data: NetworkData, validate_only: bool) -> SetNetworkDataRequest {
    SetNetworkDataRequest { request_id: new_request_id(), data: Some(data), validate_only, ..Default::default() }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn network_data_is_set_anywhere_and_orders_know_their_days() {
    let group = Group::start(10_000).await;
    stock(&group, &[("MUG-1", 10), ("MUG-2", 10)]).await;
    let leader = group.leader().await;
    let follower = (leader + 1) % 3;
    let client = || NetworkDataServiceClient::new(group.channel(follower));

    let mut wrong = data();
    wrong.calendars[0].time_zone = "Mars/Olympus".into();
    wrong.sites[0].calendar = "weekly".into();
    let problems = client().set_network_data(asked(wrong.clone(), true)).await.unwrap().into_inner().problems;
    let fields: Vec<&str> = problems.iter().map(|problem| problem.field.as_str()).collect();
    assert_eq!(fields, ["calendars[0].time_zone", "sites[0].calendar"]);
    let refused = client().set_network_data(asked(wrong, false)).await.unwrap_err();
    assert_eq!(known_reason(&refused), Some(Reason::InvalidValue));

    let request = asked(data(), false);
    assert_eq!(client().set_network_data(request.clone()).await.unwrap().into_inner().version, 1);
    assert_eq!(client().set_network_data(request).await.unwrap().into_inner().version, 1, "a repeat is answered");
    let set = client().get_network_data(GetNetworkDataRequest {}).await.unwrap().into_inner();
    let offsets = &set.data.as_ref().unwrap().calendars[0].offsets;
    assert!(offsets.iter().any(|change| change.offset_seconds == 13 * 3_600), "the leader resolved them: {offsets:?}");

    let placed = place(&group, order("A1", "MUG-1", 2)).await.status.unwrap();
    let part = &placed.sourcing.as_ref().unwrap().chosen[0];
    assert_eq!((part.carrier.as_str(), part.service.as_str(), part.shipment_minor), ("post", "parcel", 400));
    assert!(part.delivery_date > part.ship_date && part.cut_off_time_ms > placed.committed_time_ms);
    assert_eq!(placed.shipments[0].ship_date, part.ship_date);

    let mut line = order("any", "MUG-2", 1).lines.remove(0);
    line.line = 2;
    let exchange = AmendOrderRequest {
        request_id: new_request_id(),
        order_id: "A1".into(),
        lower: vec![CancelLine { line: 1, quantity: 1 }],
        add: vec![line],
        ..Default::default()
    };
    let amended = AmendmentServiceClient::new(group.channel(follower)).amend_order(exchange.clone()).await.unwrap();
    let amended = amended.into_inner();
    assert_eq!((amended.cancelled, amended.requested), (0, 1));
    let status = amended.status.unwrap();
    assert_eq!((status.lines.len(), status.lines[1].allocations.len(), status.shipments.len()), (2, 1, 1));
    let again = AmendmentServiceClient::new(group.channel(leader)).amend_order(exchange).await.unwrap().into_inner();
    assert_eq!(again.status.unwrap().lines.len(), 2, "a repeat adds nothing");

    let mut other = data();
    other.profiles =
        vec![SourcingProfile { name: "none".into(), kinds: vec![wire::NodeKind::Store.into()], ..Default::default() }];
    let request = TrySourcingRequest { data: Some(other), profile: "none".into(), ..Default::default() };
    let tried = client().try_sourcing(request).await.unwrap().into_inner();
    let units = |totals: Option<stockmesh_proto::coordinator::v1::SourcingTotals>| totals.unwrap().short_units;
    assert_eq!((units(tried.today), units(tried.tried), tried.changed_orders), (0, 3, 1), "no store has any");
    group.agree().await;
}

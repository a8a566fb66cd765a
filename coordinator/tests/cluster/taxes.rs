//! Tests that calculated taxes reach the log, from a call and from a stream.

use stockmesh_proto::common::v1::Order;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::order_stream_service_client::OrderStreamServiceClient;
use stockmesh_proto::coordinator::v1::{PlaceOrderRequest, PlaceOrdersRequest};

use super::group::{get, order, stock};
use super::processes::Processes;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_order_is_stored_with_its_calculated_taxes_and_no_other_order_is() {
    let rates = concat!(env!("CARGO_MANIFEST_DIR"), "/../deploy/config/tax-rates.csv");
    let processes = Processes::start_with(&format!("taxes = {{ rates = {rates:?} }}\n")).await;
    stock(&processes.group, &[("MUG-1", 10)]).await;
    let leader = processes.leader().await;
    let request = |id: &str, compute_taxes| PlaceOrderRequest {
        // 2026-01-01.
        order: Some(Order { placed_time_ms: 1_767_225_600_000, ..order(id, "MUG-1", 1) }),
        compute_taxes,
        ..PlaceOrderRequest::default()
    };
    let channel = processes.group.channel(leader);
    OrderServiceClient::new(channel.clone()).place_order(request("CALLED", true)).await.unwrap();
    let message = PlaceOrdersRequest { orders: vec![request("STREAMED", true), request("AS-SENT", false)] };
    let answers = OrderStreamServiceClient::new(channel).place_orders(tokio_stream::iter([message])).await;
    let mut answers = answers.unwrap().into_inner();
    while answers.message().await.unwrap().is_some() {}
    for (id, expected_minor) in [("CALLED", 20), ("STREAMED", 20), ("AS-SENT", 0)] {
        let stored = get(&processes.group, (leader + 1) % 3, id).await.order.unwrap();
        let taxes = &stored.lines[0].price.as_ref().unwrap().taxes;
        assert_eq!(taxes.iter().map(|tax| tax.tax_minor).sum::<i64>(), expected_minor, "{id}");
    }
}

//! Tests that calculated taxes reach the log, from a call, a stream and an amendment.

use stockmesh_proto::common::v1::{HoldReason, Order, OrderLine, Place};
use stockmesh_proto::coordinator::v1::amendment_service_client::AmendmentServiceClient;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::order_stream_service_client::OrderStreamServiceClient;
use stockmesh_proto::coordinator::v1::{AmendOrderRequest, PlaceOrderRequest, PlaceOrdersRequest, QuoteOrderRequest};
use stockmesh_service::request::new_request_id;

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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_amended_order_is_taxed_as_its_quote_says() {
    let rates = concat!(env!("CARGO_MANIFEST_DIR"), "/../deploy/config/tax-rates.csv");
    let processes = Processes::start_with(&format!("taxes = {{ rates = {rates:?} }}\n")).await;
    stock(&processes.group, &[("MUG-1", 10)]).await;
    let follower = (processes.leader().await + 1) % 3;
    let channel = processes.group.channel(follower);
    let placed = Order { placed_time_ms: 0, ..order("O-1", "MUG-1", 1) };
    let holds = vec![HoldReason::Review.into()];
    let request = PlaceOrderRequest { order: Some(placed.clone()), compute_taxes: true, holds, ..Default::default() };
    OrderServiceClient::new(channel.clone()).place_order(request).await.unwrap();
    let amendment = AmendOrderRequest {
        request_id: new_request_id(),
        order_id: "O-1".into(),
        add: vec![OrderLine { line: 2, ..placed.lines[0].clone() }],
        ship_to: Some(Place { country_code: "DE".into(), ..Place::default() }),
        ..AmendOrderRequest::default()
    };
    let request = QuoteOrderRequest {
        order: Some(placed),
        compute_taxes: false,
        amendment: Some(amendment.clone()),
        check_placement: false,
    };
    let quote = OrderStreamServiceClient::new(channel.clone()).quote_order(request).await.unwrap().into_inner();
    // The second call is a repeat.
    for _ in 0..2 {
        AmendmentServiceClient::new(channel.clone()).amend_order(amendment.clone()).await.unwrap();
    }
    let lines = get(&processes.group, follower, "O-1").await.order.unwrap().lines;
    let taxes = lines.iter().flat_map(|line| &line.price).flat_map(|price| &price.taxes);
    assert_eq!(taxes.map(|tax| (tax.jurisdiction.as_str(), tax.tax_minor)).collect::<Vec<_>>(), [("DE", 19); 2]);
    assert_eq!((quote.added_lines.as_slice(), quote.tax_change_minor), (&lines[1..], 19 - 20));
}

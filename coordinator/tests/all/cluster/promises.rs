//! Tests many concurrent orders for scarce stock: exactly the available units are promised, and every caller gets a clean answer.

use std::sync::Arc;

use stockmesh_coordinator::serve::Stop;
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::coordinator::v1::explain_order_request::Subject;
use stockmesh_proto::coordinator::v1::explanation_service_client::ExplanationServiceClient;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::reservation_service_client::ReservationServiceClient;
use stockmesh_proto::coordinator::v1::{
    CreateReservationRequest, ExplainOrderRequest, Fence, GetReservationRequest, ListOrdersRequest,
    ListReservationsRequest, OrderStatus, PlaceOrderRequest, ReleaseReservationRequest, Reservation, ReservationLine,
    ReservationState,
};
use stockmesh_service::Cluster;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::known_reason;
use stockmesh_types::Reason;
use tonic::Status;

use super::group::*;

/// Orders in one run, and the scarce units that they compete for.
const ORDERS: usize = 400;
const UNITS: i64 = 100;
const RUNS: usize = 20;
/// Runs of the short form: under one leader, with a killed leader, and with a stopped one.
const QUICK_RUNS: [usize; 4] = [0, 2, 4, 9];

/// Clients that share their connections, because the test stresses the group, not the number of sockets.
fn clients(group: &Group) -> Vec<Cluster> {
    (0..8).map(|_| group.client()).collect()
}

async fn ask(client: &Cluster, order: wire::Order, reservation_id: &str) -> Result<OrderStatus, Status> {
    let request =
        PlaceOrderRequest { order: Some(order), reservation_id: reservation_id.to_owned(), ..Default::default() };
    let placed = until_known(client, |channel| {
        let request = request.clone();
        async move { OrderServiceClient::new(channel).place_order(request).await }
    });
    Ok(placed.await?.status.unwrap_or_default())
}

async fn reserve(client: &Cluster, id: &str, item: &str, units: i64, seconds: u32) -> Result<Reservation, Status> {
    let line = ReservationLine { line: 1, stock_key: Some(key(item)), quantity: units, ..Default::default() };
    let reservation = Reservation {
        reservation_id: id.to_owned(),
        channel: "web".to_owned(),
        ship_to: Some(wire::Place { country_code: "GB".to_owned(), ..Default::default() }),
        lines: vec![line],
        ..Default::default()
    };
    let request = CreateReservationRequest {
        request_id: new_request_id(),
        reservation: Some(reservation),
        hold_seconds: seconds,
        allow_partial: false,
    };
    let made = until_known(client, |channel| {
        let request = request.clone();
        async move { ReservationServiceClient::new(channel).create_reservation(request).await }
    });
    Ok(made.await?.reservation.unwrap_or_default())
}

async fn release(client: &Cluster, id: &str) -> Result<Reservation, Status> {
    let request = ReleaseReservationRequest { request_id: new_request_id(), reservation_id: id.to_owned() };
    let released = until_known(client, |channel| {
        let request = request.clone();
        async move { ReservationServiceClient::new(channel).release_reservation(request).await }
    });
    Ok(released.await?.reservation.unwrap_or_default())
}

fn promised(status: &OrderStatus) -> i64 {
    let allocations = status.lines.iter().flat_map(|line| &line.allocations);
    allocations.map(|allocation| allocation.quantity - allocation.cancelled).sum()
}

/// Pages through a replica's orders whose ids begin with `prefix`.
async fn orders_of(group: &Group, at: usize, prefix: &str) -> Vec<OrderStatus> {
    let (mut all, mut page_token) = (Vec::new(), String::new());
    // One replica, asked again while it is too busy.
    let asker = group.client_of(at);
    loop {
        let request = ListOrdersRequest { page_size: 1_000, page_token, ..Default::default() };
        let page =
            asker.call(|channel| {
                let request = request.clone();
                async move {
                    OrderServiceClient::new(channel).max_decoding_message_size(64 << 20).list_orders(request).await
                }
            });
        let page = page.await.unwrap();
        let of_run =
            |status: &OrderStatus| status.order.as_ref().is_some_and(|order| order.order_id.starts_with(prefix));
        all.extend(page.orders.into_iter().filter(of_run));
        page_token = page.next_page_token;
        if page_token.is_empty() {
            return all;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn of_four_hundred_orders_for_a_hundred_units_exactly_a_hundred_are_promised() {
    let mut group = Group::start(10_000).await;
    let items: Vec<String> = (0..RUNS).map(|run| format!("RUN-{run}")).collect();
    let grants: Vec<(&str, i64)> = items.iter().map(|item| (item.as_str(), UNITS)).collect();
    stock(&group, &grants).await;
    let clients = Arc::new(clients(&group));
    for (run, item) in items.iter().enumerate().filter(|(run, _)| crate::is_thorough() || QUICK_RUNS.contains(run)) {
        let mut placing = Vec::with_capacity(ORDERS);
        for n in 0..ORDERS {
            let (clients, mut order) = (clients.clone(), order(&format!("{item}/{n}"), item, 1));
            let policies =
                [wire::ShortagePolicy::AllOrNothing, wire::ShortagePolicy::Backorder, wire::ShortagePolicy::Cancel];
            order.shortage_policy = policies[(n + run) % policies.len()].into();
            placing.push(tokio::spawn(async move {
                let policy = order.shortage_policy;
                (policy, ask(&clients[n % clients.len()], order, "").await)
            }));
            // Every fifth run goes through a change of leaders, half of the orders under way.
            if run % 5 == 4 && n == ORDERS / 2 {
                let leader = group.leader().await;
                group.stop(leader, if run % 2 == 0 { Stop::AtOnce } else { Stop::Gracefully }).await;
                group.restart(leader).await;
            }
        }
        let (mut whole, mut waiting, mut cancelled, mut refused) = (0, 0, 0, 0);
        for placed in placing {
            match placed.await.unwrap() {
                (_, Ok(status)) => {
                    whole += promised(&status);
                    waiting += status.lines[0].backordered;
                    cancelled += status.lines[0].cancelled;
                }
                (policy, Err(status)) => {
                    assert_eq!(known_reason(&status), Some(Reason::InsufficientRights), "{status:?}");
                    assert_eq!(policy, i32::from(wire::ShortagePolicy::AllOrNothing));
                    refused += 1;
                }
            }
        }
        assert_eq!(whole, UNITS, "run {run}: promised; {waiting} wait, {cancelled} cancelled, {refused} refused");
        assert_eq!(whole + waiting + cancelled + refused, ORDERS as i64, "run {run}: each has one answer");
        // Every replica holds the orders as they were answered.
        let at = run % 3;
        let held = orders_of(&group, at, &format!("{item}/")).await;
        assert_eq!(held.iter().map(promised).sum::<i64>(), UNITS, "run {run}");
        assert_eq!(held.len() as i64, ORDERS as i64 - refused, "run {run}: nothing was placed that was refused");
        assert_eq!(available(&group, at, item).await, 0);
    }
    group.agree().await;
    group.end().await;
}

/// Clients resend unanswered orders, even while the first copy is in flight. A duplicate takes no units from other orders.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn copies_of_an_order_on_its_way_take_nothing_from_others() {
    let group = Group::start(10_000).await;
    stock(&group, &[("COPIED", UNITS)]).await;
    let clients = Arc::new(clients(&group));
    let mut placing = Vec::new();
    for n in 0..UNITS {
        for copy in 0..4 {
            let (clients, mut order) = (clients.clone(), order(&format!("O{n}"), "COPIED", 1));
            order.shortage_policy = wire::ShortagePolicy::AllOrNothing.into();
            placing.push(tokio::spawn(
                async move { ask(&clients[copy], order, "").await.map(|status| promised(&status)) },
            ));
        }
    }
    for placed in placing {
        assert_eq!(placed.await.unwrap().expect("there is one for each"), 1);
    }
    assert_eq!(available(&group, 0, "COPIED").await, 0);
    group.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn carts_and_orders_race_for_the_same_units_and_none_is_promised_twice() {
    let mut group = Group::start(10_000).await;
    stock(&group, &[("CART", 60)]).await;
    let clients = Arc::new(clients(&group));
    let mut racing = Vec::new();
    for n in 0..180_usize {
        let clients = clients.clone();
        racing.push(tokio::spawn(async move {
            let client = &clients[n % clients.len()];
            let all_or_nothing = wire::Order {
                shortage_policy: wire::ShortagePolicy::AllOrNothing.into(),
                ..order(&format!("O{n}"), "CART", 1)
            };
            let outcome = match n % 3 {
                0 => ask(client, all_or_nothing, "").await.map(|status| promised(&status)),
                // A cart that becomes an order, and one that is given up.
                of => match reserve(client, &format!("C{n}"), "CART", 1, 3_600).await {
                    Ok(_) if of == 1 => {
                        let status = ask(client, all_or_nothing, &format!("C{n}")).await;
                        // The units that it keeps can't be taken from it.
                        Ok(promised(&status.expect("a cart becomes an order")))
                    }
                    Ok(_) => release(client, &format!("C{n}")).await.map(|_| 0),
                    Err(status) => Err(status),
                },
            };
            outcome.unwrap_or_else(|status| {
                assert_eq!(known_reason(&status), Some(Reason::InsufficientRights), "{status:?}");
                0
            })
        }));
        if n == 90 {
            let leader = group.leader().await;
            group.stop(leader, Stop::Gracefully).await;
            group.restart(leader).await;
        }
    }
    let mut answered = 0;
    for one in racing {
        answered += one.await.unwrap();
    }
    let held = orders_of(&group, 1, "O").await;
    assert_eq!(held.iter().map(promised).sum::<i64>(), answered);
    // Units of carts that were given up are free, and everything else is promised.
    assert_eq!(available(&group, 2, "CART").await, 60 - answered);
    let open = ListReservationsRequest { state: ReservationState::Open.into(), ..Default::default() };
    let open = ReservationServiceClient::new(group.channel(0)).list_reservations(open).await.unwrap().into_inner();
    assert_eq!(open.reservations, [], "each became an order or was given up");
    group.agree().await;
    group.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_idle_group_ends_carts_and_a_repeat_gets_the_first_answer() {
    let group = Group::start(10_000).await;
    stock(&group, &[("CART", 5)]).await;
    let client = group.client();
    let made = reserve(&client, "short", "CART", 5, 1).await.unwrap();
    assert_eq!(made.lines[0].held[0].units, 5);
    let refused = reserve(&client, "late", "CART", 1, 60).await;
    if let Err(status) = refused {
        assert_eq!(known_reason(&status), Some(Reason::InsufficientRights));
    }
    // Nothing else happens: the leader's clock ends it.
    let leader = group.leader().await;
    eventually("the cart's time to be over", || async {
        let request = GetReservationRequest { reservation_id: "short".to_owned() };
        let got = ReservationServiceClient::new(group.channel(leader)).get_reservation(request).await.ok()?;
        (got.into_inner().reservation?.state() == ReservationState::Expired).then_some(())
    })
    .await;
    let gone = ask(&client, order("O1", "CART", 5), "short").await.unwrap_err();
    assert_eq!(known_reason(&gone), Some(Reason::ReservationEnded));
    // The same request through every replica is one reservation.
    let line = ReservationLine { line: 1, stock_key: Some(key("CART")), quantity: 2, ..Default::default() };
    let reservation = Reservation {
        reservation_id: "again".to_owned(),
        channel: "web".to_owned(),
        ship_to: Some(wire::Place { country_code: "GB".to_owned(), ..Default::default() }),
        lines: vec![line],
        ..Default::default()
    };
    let request = CreateReservationRequest {
        request_id: new_request_id(),
        reservation: Some(reservation),
        hold_seconds: 0,
        allow_partial: true,
    };
    let mut answers = Vec::new();
    for at in 0..3 {
        let mut client = ReservationServiceClient::new(group.channel(at));
        answers.push(client.create_reservation(request.clone()).await.unwrap().into_inner());
    }
    assert!(answers.windows(2).all(|two| two[0] == two[1]), "{answers:?}");
    group.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_order_is_explained_by_any_replica() {
    let group = Group::start(10_000).await;
    stock(&group, &[("MUG-1", 5)]).await;
    let placed = place(&group, order("X1", "MUG-1", 3)).await.status.unwrap();
    for at in 0..3 {
        let ask = |subject: Option<Subject>| {
            let mut client = ExplanationServiceClient::new(group.channel(at));
            async move { client.explain_order(ExplainOrderRequest { subject }).await }
        };
        let told = ask(Some(Subject::OrderId("X1".to_owned()))).await.unwrap().into_inner();
        assert_eq!((&told.decided, told.decided_time_ms), (&placed.sourcing, placed.committed_time_ms));
        assert_eq!(told.finalists.len(), 1, "no other node has any");
        assert_eq!((told.finalists[0].units[0].node.as_str(), told.finalists[0].units[0].units), ("dc-1", 3));
        assert_eq!(told.excluded, []);
        // The explanation of an unplaced order counts the remaining units.
        let told = ask(Some(Subject::Order(order("X2", "MUG-1", 3)))).await.unwrap().into_inner();
        assert_eq!((told.decided, told.finalists[0].sourcing.as_ref().unwrap().short_units), (None, 1));
        let told = ask(Some(Subject::Order(order("X3", "MUG-2", 3)))).await.unwrap_err();
        assert_eq!(known_reason(&told), Some(Reason::UnknownItem));
        let unknown = ask(Some(Subject::OrderId("NONE".to_owned()))).await.unwrap_err();
        assert_eq!(known_reason(&unknown), Some(Reason::UnknownOrder));
        assert_eq!(known_reason(&ask(None).await.unwrap_err()), Some(Reason::MissingField));
    }
    place(&group, order("X4", "MUG-1", 2)).await;
    let subject = Some(Subject::Order(order("X5", "MUG-1", 1)));
    let mut client = ExplanationServiceClient::new(group.channel(0));
    let told = client.explain_order(ExplainOrderRequest { subject }).await.unwrap().into_inner();
    let excluded: Vec<_> = told.excluded.iter().map(|of| (of.fence(), of.nodes)).collect();
    assert_eq!(excluded, [(Fence::NothingFree, 1)]);
    group.end().await;
}

//! Tests with real processes that a store manager, alone, gets no more out of an order than their limit, whatever they call and in whatever order.

use stockmesh_proto::coordinator::v1::OrderState;
use stockmesh_types::PrincipalKind;

use crate::desk::{Desk, Said, rows};
use crate::world::{World, eventually, price, shipment, web_order};

const LAMP: &str = "LAMP-1";
/// A store manager's limit for goods that the customer keeps. No goods come back in this test.
const LIMIT_MINOR: i64 = 50_000;
/// Steps of each random sequence.
const STEPS: usize = 30;

/// Ten lamps for 1,200.00, paid by card and shipped.
async fn sold(world: &World, desk: &Desk, id: &str) {
    let mut order = web_order(id, &[(LAMP, 10)]);
    order.lines[0].price = Some(price(10, 10_000));
    // Each has its own customer, so that the limit stops the manager, and not the return risk.
    order.customer.as_mut().unwrap().id = format!("c-{id}");
    world.place(&order).await.unwrap();
    desk.office(&["payment", "add", &format!("p-{id}"), id, "1200.00", "--method", "fine"]).await;
    for (node, task) in &world.work_of(id, 10).await {
        world.clients.ship_items(shipment(node, task, task.quantity)).await.unwrap();
    }
    world.wait_until_order(id, OrderState::Shipped).await;
    eventually("the card is charged", || async {
        let money = desk.office(&["payment", "show", id]).await;
        if money["captured_minor"] == 120_000 && money["by_terms"] != true { Ok(()) } else { Err(money.to_string()) }
    })
    .await;
}

/// Runs a command line of the desk, or with the prefix `coordinator` of the coordinator.
async fn run(who: &Desk, line: &str) -> Said {
    match line.split(' ').collect::<Vec<_>>().as_slice() {
        ["coordinator", words @ ..] => who.try_coordinator(words).await,
        words => who.try_office(words).await,
    }
}

async fn refused(who: &Desk, line: &str, reason: &str) {
    let said = run(who, line).await;
    assert!(!said.done && said.complaint.contains(reason), "{line}: {said:?}");
}

/// Money and credit that an order has given, or is about to, once the desk has heard of every refund. Minor units.
async fn given_minor(desk: &Desk, id: &str) -> i64 {
    let refunds = desk.coordinator(&["refund", "get", id]).await;
    let granted: i64 = rows(&refunds["refunds"], "").iter().filter_map(|refund| refund["amount_minor"].as_i64()).sum();
    eventually("the desk pays every refund", || async {
        let money = desk.office(&["payment", "show", id]).await;
        let given: i64 = ["refunded_minor", "refunding_minor"].iter().filter_map(|name| money[name].as_i64()).sum();
        if given >= granted { Ok(given) } else { Err(money.to_string()) }
    })
    .await
}

/// A random call that a store manager may make about an order. `dice(n)` is below `n`.
fn step(order: &str, n: usize, dice: &mut impl FnMut(usize) -> usize) -> String {
    let (id, units, amount) = (format!("{order}-{n}"), 1 + dice(5), 1 + dice(400));
    let (new, earlier) = (format!("{order}-x{}", 1 + dice(2)), format!("{order}-{}", dice(n + 1)));
    match dice(14) {
        0 => format!("payment add {id} {order} {amount}.00 --kind gift-card --reference MADE-UP-{n}"),
        1 => format!("payment add {id} {order} {amount}.00 --kind cash --site store-1"),
        2 | 3 => format!("payment pay-back {order}"),
        4 => format!("payment confirm {}", 1 + dice(40)),
        5 => format!("order exchange {order} 1 {units} {LAMP} --price 1.00"),
        6 => format!("order resend {order} 1 {units} --kept"),
        7 => format!("coordinator order cancel {new}"),
        8 => format!("coordinator refund cancelled {id} {new}"),
        9 => format!("coordinator refund request {id} {order} 1 10 --amount {amount}.00"),
        10 => format!("coordinator refund request {id} {order} 1 {units} --returned --pays {new}"),
        11 => format!("coordinator refund approve {earlier}"),
        12 => format!("payment waive {id} {new} --reason goodwill"),
        _ => format!("payment approve-waiver {earlier}"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_store_manager_never_gets_out_more_than_their_limit() {
    let world = World::start_with_desk().await;
    world.master_data(&[LAMP]).await;
    world.receive("dc-1", LAMP, 500, 250).await;
    world.wait_until_available(LAMP, 500).await;
    let desk = Desk::of(&world);
    let manager = desk.joined_by(PrincipalKind::User, "morgan", "store-manager@store-1");

    sold(&world, &desk, "G").await;
    refused(&manager, "payment add c-1 G 1.00 --kind cash --site dc-1", "NOT_ALLOWED").await;
    refused(&desk, "payment add c-1 G 1.00 --kind terminal --site no-such-site", "UNKNOWN_NODE").await;
    assert!(run(&manager, "payment add c-1 G 1200.00 --kind cash --site store-1").await.done);
    refused(&manager, "payment pay-back G", "REFUND_NEEDS_APPROVAL").await;
    refused(&manager, "payment add a-1 G 1.00 --kind account", "NOT_ALLOWED").await;
    refused(&manager, &format!("order exchange G 1 10 {LAMP} --price 1.00"), "1199.00 GBP below the regular price")
        .await;
    let exchange = run(&manager, &format!("order exchange G 1 10 {LAMP}")).await;
    assert_eq!((exchange.answer["state"].as_str(), given_minor(&desk, "G").await), (Some("approving"), 0));
    let controller = desk.joined_by(PrincipalKind::User, "cora", "controller");
    assert!(run(&controller, "payment pay-back G").await.done);
    let money = desk.office(&["payment", "show", "G"]).await;
    assert_eq!(money["commands"][0]["payment_id"], "c-1", "the cash goes back: {money}");
    let confirm = format!("payment confirm {}", money["commands"][0]["number"]);
    refused(&desk.joined_by(PrincipalKind::User, "dee", "associate@dc-1"), &confirm, "NOT_ALLOWED").await;
    assert!(run(&manager, &confirm).await.done);

    for seed in 1..=3_usize {
        let (order, mut state, mut done) = (format!("G{seed}"), seed, Vec::new());
        let mut dice = |below: usize| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            (state >> 33) % below
        };
        sold(&world, &desk, &order).await;
        for n in 0..STEPS {
            let line = step(&order, n, &mut dice);
            let said = run(&manager, &line).await;
            assert!(!said.complaint.contains("Usage:"), "{line}: {said:?}");
            done.extend(said.done.then_some(line));
        }
        let given_minor = given_minor(&desk, &order).await;
        assert!((1..=LIMIT_MINOR).contains(&given_minor), "{given_minor} after {done:#?}");
    }
    let errors = world.log_lines(&["ERROR"]);
    assert!(errors.is_empty(), "{errors:#?}");
}

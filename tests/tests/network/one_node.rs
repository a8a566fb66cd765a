//! Tests one node at full speed: killed repeatedly under load, and cut off from its links for a week.
//!
//! Full runs: `cargo test --release -p stockmesh-tests --test network one_node -- --ignored --nocapture`.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use stockmesh_proto::common::v1::Tender;
use stockmesh_proto::feed::v1::CounterSaleLine;
use stockmesh_proto::node::v1::counter_service_client::CounterServiceClient;
use stockmesh_proto::node::v1::{RecordSaleRequest, RecordSaleResponse, SellRequest, SellResponse, StockLevel};
use stockmesh_service::request::new_request_id;
use stockmesh_sim::network::Clients;
use stockmesh_types::DAY_MS;
use tonic::Status;

use crate::world::{World, balance, eventually, key_of, now_ms, place, price, shipment, web_order};

const STORE: &str = "store-1";
const COST_MINOR: i64 = 250;
const PRICE_MINOR: i64 = 1_000;
/// Concurrent tills and people.
const CALLERS: usize = 32;

fn line(item: &str, quantity: i64) -> CounterSaleLine {
    let price = Some(price(quantity, PRICE_MINOR));
    CounterSaleLine { stock_key: Some(key_of(item)), quantity, price, ..CounterSaleLine::default() }
}

/// Records a till's sale; it repeats the same request until it is answered.
async fn record(
    clients: &Clients,
    sale_id: &str,
    item: &str,
    units: i64,
    sold_time_ms: i64,
) -> Result<RecordSaleResponse, Status> {
    let request = &RecordSaleRequest {
        node: STORE.into(),
        request_id: new_request_id(),
        sale_id: sale_id.into(),
        currency_code: "GBP".into(),
        lines: vec![line(item, units)],
        tender: Tender::Cash.into(),
        sold_time_ms,
        price_reason: String::new(),
        details: None,
        require_cover: false,
    };
    let node = clients.node(STORE)?;
    node.call(|channel| async move { CounterServiceClient::new(channel).record_sale(request.clone()).await }).await
}

async fn sell(
    clients: &Clients,
    sale_id: &str,
    item: &str,
    units: i64,
    sold_time_ms: i64,
) -> Result<SellResponse, Status> {
    let request = &SellRequest {
        node: STORE.into(),
        request_id: new_request_id(),
        sale_id: sale_id.into(),
        currency_code: "GBP".into(),
        lines: vec![line(item, units)],
        tender: Tender::Cash.into(),
        sold_time_ms,
        recall: false,
        price_reason: String::new(),
        details: None,
    };
    let node = clients.node(STORE)?;
    node.call(|channel| async move { CounterServiceClient::new(channel).sell(request.clone()).await }).await
}

/// `kill -9` of the node while tills report sales. The node reopens each time, with everything that it acknowledged and no duplicates.
async fn kills(rounds: usize) {
    const ITEM: &str = "MUG-1";
    const RECEIVED: i64 = 10_000_000;
    let mut world = World::start().await;
    world.master_data(&[ITEM]).await;
    world.receive(STORE, ITEM, RECEIVED, COST_MINOR).await;
    let (acknowledged, done) = (Arc::new(AtomicUsize::new(0)), Arc::new(AtomicBool::new(false)));
    let till = |till: usize| {
        let (clients, acknowledged, done) = (world.clients.clone(), Arc::clone(&acknowledged), Arc::clone(&done));
        tokio::spawn(async move {
            let mut n = 0;
            while !done.load(Ordering::Relaxed) {
                n += 1;
                let answer = record(&clients, &format!("till-{till}-{n}"), ITEM, 1, now_ms()).await;
                answer.expect("a sale is recorded in the end");
                acknowledged.fetch_add(1, Ordering::SeqCst);
            }
        })
    };
    let tills: Vec<_> = (0..CALLERS).map(till).collect();
    let process = world.network.process_of_node(STORE).expect("the store has a process").to_owned();
    let begun = Instant::now();
    let mut slowest = Duration::ZERO;
    for round in 1..=rounds {
        // Another number each time, so that kills meet other moments of a group.
        let wanted = acknowledged.load(Ordering::SeqCst) + 1 + (round * 37) % 113;
        while acknowledged.load(Ordering::SeqCst) < wanted {
            tokio::task::yield_now().await;
        }
        let before = acknowledged.load(Ordering::SeqCst);
        world.network.kill(&process).await.unwrap();
        let killed = Instant::now();
        world.network.restart(&process).await.unwrap_or_else(|error| panic!("round {round}: {error}"));
        slowest = slowest.max(killed.elapsed());
        let level = world.level(STORE, ITEM).await;
        assert!(level.sold_total >= before as i64, "round {round}: {before} were acknowledged: {level:?}");
        assert_eq!(level.on_hand + level.sold_total, RECEIVED, "round {round}: {level:?}");
    }
    let took = begun.elapsed();
    done.store(true, Ordering::Relaxed);
    for till in tills {
        till.await.expect("a till worked to the end");
    }
    let sold = acknowledged.load(Ordering::SeqCst) as i64;
    let level = world.level(STORE, ITEM).await;
    assert_eq!((level.sold_total, level.on_hand), (sold, RECEIVED - sold), "nothing is lost, nothing happened twice");
    world.settle_within(Duration::from_secs(600)).await;
    let balances = world.trial_balance().await;
    assert_eq!(balance(&balances, "Income:Sales"), -PRICE_MINOR * sold);
    assert_eq!(balance(&balances, "Expenses:CostOfGoodsSold"), COST_MINOR * sold);
    assert_eq!(world.network.died_by_themselves(), Vec::<String>::new());
    println!(
        "{rounds} kills in {:.0} s, {sold} sales acknowledged and booked once; the slowest start took {} ms",
        took.as_secs_f64(),
        slowest.as_millis()
    );
}

/// Items whose stock suffices, and one that is sold before it is booked in.
const ITEMS: [&str; 9] = ["I-0", "I-1", "I-2", "I-3", "I-4", "I-5", "I-6", "I-7", "EARLY"];
const EARLY: usize = 8;

/// Units that left the store.
#[derive(Default)]
struct Gone {
    /// Units by item.
    units: Mutex<BTreeMap<&'static str, i64>>,
    beyond: AtomicUsize,
    next_sale: AtomicUsize,
}

impl Gone {
    fn note(&self, item: &'static str, units: i64) {
        *self.units.lock().unwrap().entry(item).or_default() += units;
    }
}

/// Runs one till. Some sales ask the node first; others are reported after the fact, some of them days late.
async fn till(clients: Clients, gone: Arc<Gone>, sales: usize) {
    loop {
        let n = gone.next_sale.fetch_add(1, Ordering::Relaxed);
        if n >= sales {
            return;
        }
        let (sale_id, units) = (format!("sale-{n}"), 1 + i64::from(n.is_multiple_of(7)));
        let late = now_ms() - (n as i64 * 7_919) % (7 * DAY_MS);
        let item = ITEMS[if n % 100 == 50 { EARLY } else { n % EARLY }];
        if n % 2 == 1 {
            sell(&clients, &sale_id, item, units, late).await.expect("the counter has them");
        } else {
            let answer = record(&clients, &sale_id, item, units, late).await.expect("what has happened is recorded");
            gone.beyond.fetch_add(answer.beyond.len(), Ordering::Relaxed);
        }
        gone.note(item, units);
    }
}

/// The store sells, and ships granted work, while coordinator and finance are down. Both then catch up, and apply each fact once.
async fn week_offline(sales: usize, orders: usize) {
    let reserve = 2 * sales as i64 / EARLY as i64;
    let mut world = World::start_keeping(reserve).await;
    world.master_data(&ITEMS).await;
    let granted = orders as i64 / EARLY as i64 + 1;
    for item in &ITEMS[..EARLY] {
        world.receive(STORE, item, reserve + granted, COST_MINOR).await;
        world.wait_until_available(item, granted).await;
    }
    let clients = world.clients.clone();
    let placing: Vec<_> = (0..8)
        .map(|lane| {
            let clients = clients.clone();
            tokio::spawn(async move {
                for n in (lane..orders).step_by(8) {
                    let order = web_order(&format!("week-{n}"), &[(ITEMS[n % EARLY], 1)]);
                    place(&clients, &order).await.expect("an order is placed");
                }
            })
        })
        .collect();
    for lane in placing {
        lane.await.expect("orders are placed");
    }
    let tasks = eventually("the store has the work", || async {
        let tasks = clients.all_tasks(STORE, true).await.expect("tasks are listed");
        if tasks.len() == orders { Ok(tasks) } else { Err(format!("{} of {orders}", tasks.len())) }
    })
    .await;
    world.settle_within(Duration::from_secs(300)).await;

    // The cut: nobody is there to hear.
    let store = world.network.process_of_node(STORE).expect("the store has a process").to_owned();
    let others: Vec<String> = world.network.process_names().filter(|name| *name != store).map(str::to_owned).collect();
    for name in &others {
        world.network.kill(name).await.unwrap();
    }
    let begun = Instant::now();
    let gone = Arc::new(Gone::default());
    let tills: Vec<_> = (0..CALLERS).map(|_| tokio::spawn(till(clients.clone(), Arc::clone(&gone), sales))).collect();
    let shipping = tokio::spawn({
        let (clients, gone) = (clients.clone(), Arc::clone(&gone));
        async move {
            for task in tasks {
                let item = task.stock_key.clone().expect("a stock key").item;
                clients.ship_items(shipment(STORE, &task, task.quantity)).await.expect("granted work is shipped");
                gone.note(ITEMS.into_iter().find(|known| *known == item).expect("one of ours"), task.quantity);
            }
        }
    });
    for till in tills {
        till.await.expect("a till worked to the end");
    }
    shipping.await.expect("everything is shipped");
    // The units that were sold too early arrive.
    let early = gone.units.lock().unwrap().get(ITEMS[EARLY]).copied().unwrap_or_default();
    world.receive(STORE, ITEMS[EARLY], early + reserve, COST_MINOR).await;
    let offline = begun.elapsed();
    let beyond = gone.beyond.load(Ordering::Relaxed);
    assert!(beyond > 0, "some were sold before they were booked in");

    let begun = Instant::now();
    for name in &others {
        world.network.process(name).unwrap().spawn().unwrap();
    }
    for name in &others {
        world.network.process(name).unwrap().ready(Duration::from_secs(60)).await.unwrap();
    }
    world.settle_within(Duration::from_secs(900)).await;
    let caught_up = begun.elapsed();

    let left = gone.units.lock().unwrap().clone();
    let units: i64 = left.values().sum();
    let cells = clients.all_cells().await.expect("cells are listed");
    let values = clients.all_stock_values().await.expect("stock values are listed");
    let mut inventory_minor = 0;
    for item in ITEMS {
        let level: StockLevel = world.level(STORE, item).await;
        let received = if item == ITEMS[EARLY] { early + reserve } else { reserve + granted };
        assert_eq!(level.on_hand, received - left[item], "{item}: {level:?}");
        assert_eq!(level.sold_total + level.shipped_total, left[item], "{item}: {level:?}");
        let ours = |cell: &&stockmesh_proto::coordinator::v1::Cell| {
            cell.id.as_ref().is_some_and(|id| id.node == STORE && id.stock_key == Some(key_of(item)))
        };
        let cell = cells.iter().find(ours);
        let known = cell.map_or((0, 0, 0, 0), |cell| (cell.granted, cell.returned, cell.shipped, cell.open));
        assert_eq!(known, (level.granted, level.returned, level.consumed, 0), "{item}: {level:?}");
        let value = values.iter().find(|value| value.node == STORE && value.item == item).expect("its value");
        assert_eq!((value.quantity, value.value_minor), (level.on_hand, level.on_hand * COST_MINOR), "{item}");
        inventory_minor += level.on_hand * COST_MINOR;
    }
    let balances = world.trial_balance().await;
    assert_eq!(balances.iter().map(|one| one.debit_minor - one.credit_minor).sum::<i64>(), 0);
    assert_eq!(balance(&balances, "Income:Sales"), -PRICE_MINOR * units);
    assert_eq!(balance(&balances, "Expenses:CostOfGoodsSold"), COST_MINOR * units);
    assert_eq!(balance(&balances, "Assets:Inventory"), inventory_minor);
    assert_eq!(world.network.died_by_themselves(), Vec::<String>::new());
    println!(
        "offline: {sales} sales ({beyond} beyond what was retained) and {orders} shipments in {:.0} s; caught up in {:.0} s; \
         {units} units agree at node, coordinator and finance",
        offline.as_secs_f64(),
        caught_up.as_secs_f64()
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_is_killed_at_work_opens_with_all_that_it_acknowledged() {
    kills(6).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "a longer search: the full run of the test above, some minutes"]
async fn a_node_that_is_killed_300_times_at_work_opens_with_all_that_it_acknowledged() {
    kills(300).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_store_works_on_offline_and_both_catch_up_exactly_once() {
    week_offline(400, 40).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "a longer search: the full run of the test above, some minutes"]
async fn a_store_works_on_offline_for_a_week_and_both_catch_up_exactly_once() {
    week_offline(50_000, 2_000).await;
}

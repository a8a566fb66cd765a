//! Tests a desk with a million orders and as many customers. Measures how long a search and the list take, the disk space per order, and the desk's memory.
//!
//! The file is filled by the desk's own code, without a network; searches go through the running service.

use std::fmt::Write as _;
use std::time::{Duration, Instant};

use desk_orders::customers::put;
use kit::keys::Keys;
use kit::store::{FILE_NAME, Store, take_entries};
use stockmesh_desk::CAPABILITIES;
use stockmesh_office_proto::v1::order_list_service_client::OrderListServiceClient;
use stockmesh_office_proto::v1::{GetOrderViewTotalsRequest, ListOrdersRequest, OrderListView};
use stockmesh_proto::desk::v1::order_story_service_client::OrderStoryServiceClient;
use stockmesh_proto::desk::v1::{CustomerDetails, FindOrdersRequest};
use stockmesh_proto::entry::Head;

use crate::facts::{customer, life, order_id};
use crate::network::Network;
use crate::process::Machine;

/// Orders of one transaction.
const BATCH: u64 = 2_000;
/// Searches of each kind.
const SEARCHES: u64 = 300;

fn count() -> u64 {
    std::env::var("STOCKMESH_ORDERS").ok().and_then(|text| text.parse().ok()).unwrap_or(1_000_000)
}

/// Scatters consecutive numbers.
fn spread(n: u64) -> u64 {
    n.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 20
}

/// 400 first names and 5,000 last names.
fn name(n: u64) -> [String; 2] {
    [format!("First{}", spread(n) % 400), format!("Last{}", spread(n + 77) % 5_000)]
}

fn details(n: u64) -> CustomerDetails {
    CustomerDetails {
        name: name(n).join(" "),
        email: format!("c{n}@example.com"),
        phone: format!("+44 7{n:09}"),
        address: None,
    }
}

fn fill(machine: &Machine, orders: u64) {
    let keys = Keys::open(&machine.dir.join("customers.key")).unwrap();
    let store = Store::open(&machine.data(), "main", CAPABILITIES).unwrap();
    // As at a desk that had its search index from the first day.
    store.connection().execute_batch("INSERT INTO search_backfill (kind) VALUES ('order'), ('person')").unwrap();
    let mut heads = std::collections::BTreeMap::new();
    for first in (0..orders).step_by(usize::try_from(BATCH).unwrap()) {
        let mut feeds = std::collections::BTreeMap::<_, Vec<_>>::new();
        for (feed, body) in (first..orders.min(first + BATCH)).flat_map(life) {
            let entry = heads.entry(feed.clone()).or_insert(Head::START).append(&feed, &body);
            feeds.entry(feed).or_default().push(entry);
        }
        let transaction = store.connection().transaction().unwrap();
        for (feed, entries) in feeds {
            take_entries(&transaction, CAPABILITIES, &feed, &entries).map_err(|stop| format!("{stop:?}")).unwrap();
        }
        for n in first..orders.min(first + BATCH) {
            put(&transaction, &keys, &customer(n), &details(n), 1).unwrap();
        }
        while kit::store::search::index_pending(&transaction).unwrap() {}
        transaction.commit().unwrap();
    }
}

/// A line of a process's memory, KiB.
pub fn memory_kib(process: u32, line: &str) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{process}/status")).unwrap();
    let found = status.lines().find_map(|text| text.strip_prefix(line)).unwrap();
    found.trim_matches(|letter: char| !letter.is_ascii_digit()).parse().unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "a measurement"]
async fn a_million_orders() {
    let dir = tempfile::tempdir().unwrap();
    let network = Network::start().await;
    let machine = Machine::new(&dir.path().join("desk"), &network.address, None);
    let (orders, begun) = (count(), Instant::now());
    fill(&machine, orders);
    let bytes = std::fs::metadata(machine.data().join(FILE_NAME)).unwrap().len();
    println!("{orders} orders and customers in {:?}: {} bytes on disk for each", begun.elapsed(), bytes / orders);

    let begun = Instant::now();
    let desk = machine.start();
    println!("started in {:?}, {} MiB in memory", begun.elapsed(), memory_kib(desk.child.id(), "VmRSS:") / 1_024);
    measure_list(&machine).await;
    let mut client = OrderStoryServiceClient::connect(format!("http://{}", machine.address)).await.unwrap();
    type Query = fn(u64) -> String;
    let kinds: [(&str, Query); 11] = [
        ("order", order_id),
        ("e-mail", |n| details(n).email),
        ("phone", |n| details(n).phone.replace("+44 ", "0")),
        ("tracking number", |n| format!("EX{n:09}GB")),
        ("name", |n| details(n).name),
        ("last name", |n| name(n)[1].clone()),
        ("first name", |n| name(n)[0].clone()),
        ("digits of an order", |n| n.to_string()),
        ("word of every order", |_| "o".to_owned()),
        ("beginning of every name", |_| "firs las".to_owned()),
        ("beginning of an e-mail address", |n| format!("c{}@exam", n.max(10))),
    ];
    let mut all = Vec::new();
    for (kind, query) in kinds {
        let mut times = Vec::new();
        for n in 0..SEARCHES {
            let wanted = spread(n * 31 + 5) % orders;
            let (query, begun) = (query(wanted), Instant::now());
            let request = FindOrdersRequest { query, page_size: 50, page_token: String::new() };
            let found = client.find_orders(request).await.unwrap().into_inner().orders;
            times.push(begun.elapsed());
            assert!(!found.is_empty() || kind == "tracking number", "{kind} of {wanted}");
        }
        times.sort();
        println!("{kind}: {}", percentiles(&times));
        all.extend(times);
    }
    all.sort();
    println!("all: {}; {} MiB in memory at most", percentiles(&all), memory_kib(desk.child.id(), "VmHWM:") / 1_024);
}

/// Waits until the list of orders is filled, and then times its pages.
async fn measure_list(machine: &Machine) {
    let mut client = OrderListServiceClient::connect(format!("http://{}", machine.address)).await.unwrap();
    let begun = Instant::now();
    while client.get_order_view_totals(GetOrderViewTotalsRequest::default()).await.unwrap().into_inner().incomplete {
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    println!("list of orders filled in {:?}", begun.elapsed());
    for view in [OrderListView::Unspecified, OrderListView::ToShip] {
        for (node, sort) in [("", "-placed"), ("", "-total"), ("", "due"), ("dc-1", "-placed"), ("dc-1", "-total")] {
            let mut times = Vec::new();
            for _ in 0..20 {
                let (node, sort, begun) = (node.to_owned(), sort.to_owned(), Instant::now());
                let request = ListOrdersRequest { view: view.into(), node, sort, page_size: 50, ..Default::default() };
                assert!(!client.list_orders(request).await.unwrap().into_inner().orders.is_empty());
                times.push(begun.elapsed());
            }
            times.sort();
            println!("list {view:?} {node} {sort}: {}", percentiles(&times));
        }
    }
}

fn percentiles(times: &[Duration]) -> String {
    let mut text = String::new();
    for percent in [50, 99] {
        let time = times[(times.len() * percent / 100).min(times.len() - 1)];
        write!(text, "p{percent} {:.1} ms  ", time.as_secs_f64() * 1e3).unwrap();
    }
    text
}

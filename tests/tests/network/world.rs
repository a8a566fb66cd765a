//! A small network for one test, and the requests that tests build.

use std::future::Future;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use stockmesh_office_proto::v1::ListSitesRequest;
use stockmesh_office_proto::v1::site_directory_service_client::SiteDirectoryServiceClient;
use stockmesh_proto::common::v1::{
    Condition, LinePrice, Money, Order, OrderLine, PartyRef, PaymentTerms, Place, ShortagePolicy, StockKey, TaxLine,
    TaxRegime,
};
use stockmesh_proto::coordinator::v1::{
    CreateItemsRequest, GetAvailabilityRequest, Item, OrderState, OrderStatus, PlaceOrderRequest, RangeItemsRequest,
    ReadConsistency, RegisterNodeRequest,
};
use stockmesh_proto::feed::v1::{ReceiptKind, ReceiptLine};
use stockmesh_proto::finance::v1::{AccountBalance, GetPostingStatusRequest, GetTrialBalanceRequest};
use stockmesh_proto::node::v1::{
    GetNodeStatusRequest, ReceiveStockRequest, ShipItemsRequest, ShipLine, StockLevel, Task,
};
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::{explain, reason_of};
use stockmesh_sim::demo::quiet::{feed_to_finance, last_life};
use stockmesh_sim::network::{Clients, Layout, Network, NetworkOptions, patiently};
use tonic::Status;

use crate::several_desks::SecondDesk;

/// The nodes: a distribution center, and a store that keeps some units of each item for its counter.
pub const NODES: [&str; 2] = ["dc-1", "store-1"];
/// Units of each stock key that the store keeps for its counter.
pub const STORE_RESERVE: i64 = 6;
/// Longest wait for anything. CI machines are slow.
const PATIENCE: Duration = Duration::from_secs(60);

/// A network that is kept, with its logs, when its test fails.
pub struct World {
    /// Takes every second request for a page or JSON. `STOCKMESH_TEST_TWO_DESKS` adds it to each test with a desk.
    pub second_desk: Option<SecondDesk>,
    pub network: Network,
    pub clients: Clients,
}

impl World {
    pub async fn start() -> Self {
        Self::start_keeping(STORE_RESERVE).await
    }

    /// Starts a network whose store keeps `reserve` units of each item for its counter.
    pub async fn start_keeping(reserve: i64) -> Self {
        Self::start_as(reserve, |_| ()).await
    }

    /// With a desk.
    pub async fn start_with_desk() -> Self {
        Self::start_as(STORE_RESERVE, |options| options.desk = true).await
    }

    /// Starts a network with a desk that gets labels from a simulated carrier.
    pub async fn start_with_carrier() -> Self {
        Self::start_as(STORE_RESERVE, |options| (options.desk, options.carrier) = (true, true)).await
    }

    /// Starts a network whose links can be cut.
    pub async fn start_relayed() -> Self {
        Self::start_as(STORE_RESERVE, |options| options.relayed = true).await
    }

    pub async fn start_as(reserve: i64, change: impl FnOnce(&mut NetworkOptions)) -> Self {
        let mut layout = Layout::european();
        layout.nodes.retain(|node| NODES.contains(&node.node.as_str()));
        for node in &mut layout.nodes {
            node.walk_in_reserve = if node.node == "store-1" { reserve } else { 0 };
        }
        let mut options = NetworkOptions {
            layout,
            dir: None,
            program: env!("CARGO_BIN_EXE_stockmesh-services").into(),
            log_filter: "info".into(),
            ready_within: PATIENCE,
            relayed: false,
            desk: false,
            floor: None,
            governed: false,
            carrier: false,
        };
        change(&mut options);
        let network =
            Network::start(options).await.unwrap_or_else(|error| panic!("the network does not start: {error}"));
        let clients = network.clients().clone();
        let has_two_desks = network.pages().is_some() && std::env::var_os("STOCKMESH_TEST_TWO_DESKS").is_some();
        let second_desk = if has_two_desks { Some(SecondDesk::start(&network).await) } else { None };
        Self { second_desk, network, clients }
    }

    /// Adds the items to the catalog, registers both nodes, and ranges every item at both.
    pub async fn master_data(&self, items: &[&str]) {
        self.clients.create_items(create_items(items)).await.expect("items are created");
        self.register(items).await;
    }

    /// Waits until a site follows the desk's feed, which its first report begins. After a slow start of the desk, that report comes seconds later.
    pub async fn wait_until_reported(&self, node: &str) {
        let feed = &format!("desk/main -> node/{node} ");
        eventually("the site reports to the desk", || async {
            self.log_lines(&["INFO"]).iter().find(|line| line.contains(feed)).map(drop).ok_or_else(|| feed.clone())
        })
        .await;
    }

    /// Registers both nodes, ranges every item at both, and waits until they have heard of the items.
    pub async fn register(&self, items: &[&str]) {
        for node in &self.network.layout().nodes {
            let registration = node.registration(&self.network.layout().legal_entity);
            let request = RegisterNodeRequest { request_id: new_request_id(), node: Some(registration) };
            self.clients.register_node(request).await.expect("a node is registered");
            let items = items.iter().map(|item| (*item).to_owned()).collect();
            let request = RangeItemsRequest { request_id: new_request_id(), node: node.node.clone(), items };
            self.clients.range_items(request).await.expect("items are ranged");
        }
        if self.network.pages().is_some() {
            self.wait_until_desk_knows_sites().await;
        }
        eventually("the nodes know their items", || async {
            let nodes = answered("nodes", || self.clients.all_nodes()).await;
            let behind = nodes.into_iter().find(|node| node.work_acknowledged_seq < node.work_seq);
            behind.map_or(Ok(()), |node| Err(format!("{} is behind", node.node)))
        })
        .await;
    }

    /// The desk polls the coordinator's sites, and its forms refuse a site that it has not seen yet.
    async fn wait_until_desk_knows_sites(&self) {
        let list = |channel| async move {
            SiteDirectoryServiceClient::new(channel).list_sites(ListSitesRequest::default()).await
        };
        eventually("the desk knows the sites", || async {
            let sites = self.clients.desk().call(list).await.map_err(|status| explain(&status))?.sites;
            if sites.len() >= self.network.layout().nodes.len() { Ok(()) } else { Err(format!("{sites:?}")) }
        })
        .await;
    }

    /// Books goods in at a cost per unit, as soon as the node knows the item.
    pub async fn receive(&self, node: &str, item: &str, quantity: i64, unit_cost_minor: i64) {
        let request = receipt(node, item, quantity, unit_cost_minor);
        let what = format!("{node} knows {item}");
        let received = eventually(&what, || async {
            match self.clients.receive_stock(request.clone()).await {
                Err(status) if reason_of(&status).as_deref() == Some("UNKNOWN_ITEM") => Err(explain(&status)),
                answer => Ok(answer),
            }
        });
        received.await.expect("goods are booked in");
    }

    /// Units of an item that can be promised, over all nodes.
    pub async fn available(&self, item: &str) -> i64 {
        let request = GetAvailabilityRequest {
            stock_keys: vec![key_of(item)],
            consistency: ReadConsistency::Linearizable.into(),
            channel: String::new(),
        };
        let answer = answered("availability", || self.clients.get_availability(request.clone())).await;
        answer.availability[0].available_to_fulfill
    }

    pub async fn wait_until_available(&self, item: &str, units: i64) {
        eventually(&format!("{units} of {item} can be promised"), || async {
            let available = self.available(item).await;
            if available == units { Ok(()) } else { Err(format!("{available} can")) }
        })
        .await;
    }

    pub async fn place(&self, order: &Order) -> Result<OrderStatus, Status> {
        place(&self.clients, order).await
    }

    pub async fn order(&self, order_id: &str) -> OrderStatus {
        let request = stockmesh_proto::coordinator::v1::GetOrderRequest { order_id: order_id.to_owned() };
        answered("an order", || self.clients.get_order(request.clone())).await.status.expect("it has a status")
    }

    pub async fn wait_until_order(&self, order_id: &str, state: OrderState) -> OrderStatus {
        eventually(&format!("order {order_id} is {state:?}"), || async {
            let status = self.order(order_id).await;
            if status.state() == state { Ok(status) } else { Err(format!("{:?}", status.state())) }
        })
        .await
    }

    /// Work of an order, over all nodes, once all of its units are there.
    pub async fn work_of(&self, order_id: &str, units: i64) -> Vec<(String, Task)> {
        eventually(&format!("nodes have the work of {order_id}"), || async {
            let mut work = Vec::new();
            for node in NODES {
                let tasks = answered("tasks", || self.clients.all_tasks(node, false)).await;
                work.extend(
                    tasks.into_iter().filter(|task| task.order_id == order_id).map(|task| (node.to_owned(), task)),
                );
            }
            let taken: i64 = work.iter().map(|(_, task)| task.quantity).sum();
            if taken == units { Ok(work) } else { Err(format!("{taken} of {units} units")) }
        })
        .await
    }

    pub async fn level(&self, node: &str, item: &str) -> StockLevel {
        let levels = answered("stock", || self.clients.all_stock(node)).await;
        levels.into_iter().find(|level| level.stock_key == Some(key_of(item))).unwrap_or_default()
    }

    /// Waits until all feeds are delivered and nothing is in suspense. Each node's feed must reach the coordinator and finance; the coordinator's
    /// feed must reach the nodes and finance.
    pub async fn settle(&self) {
        self.settle_within(PATIENCE).await;
    }

    /// Like `settle`, with a longer timeout.
    pub async fn settle_within(&self, patience: Duration) {
        eventually_within(patience, "every feed has reached everyone", || async {
            let nodes = answered("nodes", || self.clients.all_nodes()).await;
            let posting =
                answered("posting status", || self.clients.get_posting_status(GetPostingStatusRequest {})).await;
            for node in NODES {
                let request = || self.clients.get_node_status(GetNodeStatusRequest { node: node.to_owned() });
                let seq = answered("a node's status", request).await.feed_seq;
                let known = nodes.iter().find(|known| known.node == node).expect("the node is registered");
                let participant = format!("node/{node}");
                let posted = posting
                    .cursors
                    .iter()
                    .find(|cursor| cursor.feed.as_ref().is_some_and(|feed| feed.participant == participant));
                let posted = posted.and_then(|cursor| cursor.position.as_ref()).map_or(0, |position| position.seq);
                if known.feed_seq < seq || posted < seq || known.work_acknowledged_seq < known.work_seq {
                    return Err(format!(
                        "{node} has {seq} entries; coordinator {}, finance {posted}; work {} of {}",
                        known.feed_seq, known.work_acknowledged_seq, known.work_seq
                    ));
                }
            }
            if posting.suspense > 0 { Err(format!("{} facts in suspense", posting.suspense)) } else { Ok(()) }
        })
        .await;
        self.finance_heard_the_coordinator(patience).await;
    }

    async fn finance_heard_the_coordinator(&self, patience: Duration) {
        // Each question for the head takes one of the few streams that finance may have: it is asked when the last answer is reached.
        let asked = AtomicU64::new(0);
        eventually_within(patience, "finance has read the coordinator's feed to its end", || async {
            let posting =
                answered("posting status", || self.clients.get_posting_status(GetPostingStatusRequest {})).await;
            let cursor = last_life(&posting.cursors, &feed_to_finance(1).participant);
            let feed = cursor.and_then(|cursor| cursor.feed.clone()).unwrap_or_else(|| feed_to_finance(1));
            let position = cursor.and_then(|cursor| cursor.position.clone()).unwrap_or_default();
            if position.seq >= asked.load(Ordering::Relaxed) {
                let head = self.clients.finance_feed_head(&feed, &position).await.map_err(|status| explain(&status))?;
                asked.store(head.seq, Ordering::Relaxed);
            }
            let head = asked.load(Ordering::Relaxed);
            if position.seq >= head { Ok(()) } else { Err(format!("entry {} of {head}", position.seq)) }
        })
        .await;
    }

    pub async fn trial_balance(&self) -> Vec<AccountBalance> {
        let request = GetTrialBalanceRequest::default();
        answered("the trial balance", || self.clients.get_trial_balance(request.clone())).await.balances
    }

    /// Lines at one of these levels in the logs of all processes.
    pub fn log_lines(&self, levels: &[&str]) -> Vec<String> {
        let mut found = Vec::new();
        let folder = self.network.dir().join("logs");
        for entry in std::fs::read_dir(&folder).expect("there are logs") {
            let path = entry.expect("a log").path();
            let text = std::fs::read_to_string(&path).expect("a log is text");
            let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
            let lines = text.lines().filter(|line| line.split_whitespace().take(3).any(|word| levels.contains(&word)));
            found.extend(lines.map(|line| format!("{name}: {line}")));
        }
        found
    }
}

impl Drop for World {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("the network's folder, with logs, is kept: {}", self.network.dir().display());
            self.network.keep_folder();
        }
    }
}

/// Places an order, or repeats it.
pub async fn place(clients: &Clients, order: &Order) -> Result<OrderStatus, Status> {
    let request = PlaceOrderRequest { order: Some(order.clone()), ..Default::default() };
    let answer = clients.place_order(request).await?;
    Ok(answer.status.expect("an order that was placed has a status"))
}

/// Sum of a trial balance's accounts below a name: debit positive.
pub fn balance(balances: &[AccountBalance], account: &str) -> i64 {
    let below = format!("{account}:");
    let matching = balances.iter().filter(|one| one.account == account || one.account.starts_with(&below));
    matching.map(|one| one.debit_minor - one.credit_minor).sum()
}

/// Retries `attempt` until it succeeds. On timeout, reports the last failure.
pub async fn eventually<T, F, Fut>(what: &str, attempt: F) -> T
where
    F: FnMut() -> Fut,
    Fut: Future<Output = Result<T, String>>,
{
    eventually_within(PATIENCE, what, attempt).await
}

/// Like `eventually`, with a longer timeout.
pub async fn eventually_within<T, F, Fut>(patience: Duration, what: &str, mut attempt: F) -> T
where
    F: FnMut() -> Fut,
    Fut: Future<Output = Result<T, String>>,
{
    let end = Instant::now() + patience;
    loop {
        match attempt().await {
            Ok(value) => return value,
            Err(last) => assert!(Instant::now() < end, "not within {} s: {what}; last: {last}", patience.as_secs()),
        }
        tokio::time::sleep(Duration::from_millis(30)).await;
    }
}

/// Asks a network that may be busy, and returns its answer.
async fn answered<T, F, Fut>(what: &str, ask: F) -> T
where
    F: Fn() -> Fut,
    Fut: Future<Output = Result<T, Status>>,
{
    patiently(ask).await.unwrap_or_else(|status| panic!("{what}: {}", explain(&status)))
}

pub fn now_ms() -> i64 {
    let elapsed = SystemTime::now().duration_since(UNIX_EPOCH).expect("a clock after 1970");
    i64::try_from(elapsed.as_millis()).expect("a time within 64 bits")
}

pub fn key_of(item: &str) -> StockKey {
    // Grade NEW is what an unset grade means; answers say it.
    StockKey { item: item.to_owned(), grade: 1, owner: String::new(), shelf_life_class: String::new() }
}

pub fn create_items(items: &[&str]) -> CreateItemsRequest {
    let items = items.iter().map(|item| Item {
        item: (*item).to_owned(),
        description: format!("{item} for tests"),
        weight_grams: 400,
        ..Item::default()
    });
    CreateItemsRequest { request_id: new_request_id(), items: items.collect(), ..Default::default() }
}

pub fn receipt(node: &str, item: &str, quantity: i64, unit_cost_minor: i64) -> ReceiveStockRequest {
    let line = ReceiptLine {
        stock_key: Some(key_of(item)),
        quantity,
        condition: Condition::Sellable.into(),
        cost: Some(Money { currency_code: "GBP".into(), minor: quantity.saturating_mul(unit_cost_minor) }),
        ..ReceiptLine::default()
    };
    ReceiveStockRequest {
        node: node.to_owned(),
        request_id: new_request_id(),
        receipt_id: String::new(),
        kind: ReceiptKind::PurchaseOrder.into(),
        reference: "PO-1".into(),
        lines: vec![line],
        ..ReceiveStockRequest::default()
    }
}

/// Price of a line at a net price per unit, with 20 % VAT.
pub fn price(quantity: i64, unit_net_minor: i64) -> LinePrice {
    let net = quantity.saturating_mul(unit_net_minor);
    let tax = TaxLine {
        jurisdiction: "GB".into(),
        regime: TaxRegime::Vat.into(),
        rate_ppm: 200_000,
        taxable_minor: net,
        tax_minor: net / 5,
    };
    LinePrice { sales_minor: net, taxes: vec![tax], ..LinePrice::default() }
}

/// A prepaid web order, to London, of (item, units) at 10.00 a unit.
pub fn web_order(order_id: &str, lines: &[(&str, i64)]) -> Order {
    let lines = lines.iter().zip(1..).map(|((item, quantity), line)| OrderLine {
        line,
        stock_key: Some(key_of(item)),
        quantity: *quantity,
        price: Some(price(*quantity, 1000)),
        ..Default::default()
    });
    Order {
        order_id: order_id.to_owned(),
        channel: "web".into(),
        placed_time_ms: now_ms(),
        customer: Some(PartyRef { id: "c-1".into() }),
        ship_to: Some(Place {
            country_code: "GB".into(),
            postal_code: "N1".into(),
            latitude_e7: 515_000_000,
            longitude_e7: -1_000_000,
        }),
        currency_code: "GBP".into(),
        lines: lines.collect(),
        shortage_policy: ShortagePolicy::Backorder.into(),
        payment_terms: PaymentTerms::Prepaid.into(),
        ..Default::default()
    }
}

pub fn shipment(node: &str, task: &Task, quantity: i64) -> ShipItemsRequest {
    ShipItemsRequest {
        node: node.to_owned(),
        request_id: new_request_id(),
        shipment_id: String::new(),
        lines: vec![ShipLine { allocation: task.allocation, quantity, ..Default::default() }],
        carrier: "post".into(),
        tracking: String::new(),
    }
}

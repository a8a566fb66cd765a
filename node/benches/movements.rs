//! Measures durable movements per second, called directly and through gRPC, against the disk's sync rate. Also measures the time to open a
//! store with many movements.
//!
//! `cargo bench -p stockmesh-node [-- [--dir DIR] [--seconds N] [--movements N] [--json FILE]]`; DIR should be on the disk that
//! nodes will use. Everything runs in this process: callers, server and node share its processors.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use anyhow::Context as _;
use clap::Parser;
use serde_json::{Value, json};
use stockmesh_node::actor::{NodeHandle, start};
use stockmesh_node::engine::open;
use stockmesh_node::grpc::{self, Hosted, NodeApi};
use stockmesh_node::store::space::disk;
use stockmesh_node::store::{MarkerFile, SledStore, Store, StoreError};
use stockmesh_node::writer::{self, Parts};
use stockmesh_node_core::command::{Command, ReceiptLine, ReceiveStock, ReceivedCondition};
use stockmesh_node_core::{BodyHash, GrantPolicy, Identity, RequestStamp};
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{self as feed, EntryBody, ItemRanged, ReceiptKind};
use stockmesh_proto::node::v1::ReceiveStockRequest;
use stockmesh_proto::node::v1::node_service_client::NodeServiceClient;
use stockmesh_service::Security;
use stockmesh_service::server::{ServerOptions, bind, serve};
use stockmesh_types::{
    Currency, Epoch, FeedId, Group, ItemId, LogTime, Money, NodeId, OrderId, Principal, RequestId, StockKey,
};
use tonic::transport::{Channel, Endpoint};

const ITEMS: usize = 1_000;
const CALLERS: [usize; 3] = [1, 8, 64];
/// Concurrent callers that fill the store for the opening benchmark.
const FILLERS: usize = 512;
/// Connections that callers share.
const CONNECTIONS: usize = 8;
const NODE: &str = "bench";
/// Bytes written before each sync in the raw disk measurement: about the size of one movement.
const SYNCED_BYTES: usize = 1_024;

#[derive(Parser)]
struct Args {
    /// Folder for the stores, on the disk that is measured
    #[arg(long)]
    dir: Option<PathBuf>,
    /// Length of each run, seconds
    #[arg(long, default_value_t = 5)]
    seconds: u64,
    /// Movements in the store whose opening is timed; 0 skips that measurement
    #[arg(long, default_value_t = 1_000_000)]
    movements: usize,
    /// Write the figures to this file as JSON
    #[arg(long)]
    json: Option<PathBuf>,
    /// Flag that cargo gives to every benchmark
    #[arg(long, hide = true)]
    bench: bool,
}

/// A node on a store of its own.
struct Site {
    node: NodeHandle,
    arbiter: actix::Arbiter,
    thread: JoinHandle<()>,
}

fn now() -> LogTime {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    LogTime(i64::try_from(since.as_millis()).unwrap_or(i64::MAX))
}

impl Site {
    fn start(dir: &Path) -> anyhow::Result<Self> {
        std::fs::create_dir_all(dir)?;
        let identity = Identity { group: Group(1), node: NodeId::new(NODE)?, epoch: Epoch(1) };
        let (marker, mark) = MarkerFile::open(&dir.join("bench.marker"))?;
        let store: Arc<dyn Store> = Arc::new(SledStore::open(&dir.join("bench"))?);
        let opened = open(Arc::clone(&store), identity, GrantPolicy::default(), mark)?;
        let parts = Parts {
            name: NODE.into(),
            opened,
            store,
            marker,
            gauge: disk(dir.to_owned()),
            clock: Box::new(now),
            // A consumer that takes nothing: the feed keeps every movement.
            peers: vec!["finance/main".into()],
            keep_ms: 0,
            on_fault: Arc::new(|error: &StoreError| panic!("{error}")),
        };
        let (writer, tail, thread) = writer::spawn(parts);
        let arbiter = actix::Arbiter::new();
        let node = start(&arbiter.handle(), writer, tail);
        Ok(Self { node, arbiter, thread })
    }

    async fn range(&self) -> anyhow::Result<()> {
        let feed = FeedId { participant: "coordinator/1".into(), destination: format!("node/{NODE}"), epoch: 1 };
        let mut head = Head::START;
        let entries = (0..ITEMS).map(|n| {
            let ranged = ItemRanged { item: format!("I{n}"), ..ItemRanged::default() };
            head.append(&feed, &EntryBody { fact: Some(Fact::ItemRanged(ranged)), ..EntryBody::default() })
        });
        let entries = entries.collect();
        self.node.follow(feed, entries).await?;
        Ok(())
    }

    fn stop(self) -> anyhow::Result<()> {
        let Self { node, arbiter, thread } = self;
        drop(node);
        arbiter.stop();
        let ended = arbiter.join().and_then(|()| thread.join());
        ended.map_err(|_| anyhow::anyhow!("the node panicked"))
    }
}

fn item(caller: usize, count: usize) -> String {
    format!("I{}", (caller * 7_919 + count) % ITEMS)
}

async fn receive(node: &NodeHandle, item: &str) -> anyhow::Result<()> {
    let id = RequestId::new(&uuid::Uuid::now_v7().to_string())?;
    let money = Money { currency: Currency::new("EUR")?, minor: 100 };
    let key = StockKey::of(ItemId::new(item)?);
    let command = Command::ReceiveStock(ReceiveStock {
        receipt_id: OrderId::new(&id.to_string())?,
        kind: ReceiptKind::PurchaseOrder,
        reference: String::new(),
        lines: vec![ReceiptLine::plain(key, 1, ReceivedCondition::Sellable, money)],
        inbound: None,
    });
    node.command(Principal::insecure(), Some(RequestStamp { id, body: BodyHash([0; 16]) }), command).await?;
    Ok(())
}

fn request(item: String) -> ReceiveStockRequest {
    let id = uuid::Uuid::now_v7().to_string();
    ReceiveStockRequest {
        node: NODE.into(),
        request_id: id.clone(),
        receipt_id: id,
        kind: ReceiptKind::PurchaseOrder.into(),
        lines: vec![feed::ReceiptLine {
            stock_key: Some(wire::StockKey { item, ..wire::StockKey::default() }),
            quantity: 1,
            cost: Some(wire::Money { currency_code: "EUR".into(), minor: 100 }),
            ..feed::ReceiptLine::default()
        }],
        ..ReceiveStockRequest::default()
    }
}

/// Runs concurrent callers, each making one call at a time, until the time is up or all calls are done. Returns calls per second.
async fn rate<F, Fut>(callers: usize, run: Duration, most: usize, ask: F) -> anyhow::Result<f64>
where
    F: Fn(usize, usize) -> Fut + Clone + Send + 'static,
    Fut: Future<Output = anyhow::Result<()>> + Send,
{
    let begun = Instant::now();
    let tasks = (0..callers).map(|caller| {
        let ask = ask.clone();
        tokio::spawn(async move {
            let mut count = 0;
            while begun.elapsed() < run && count < most {
                ask(caller, count).await?;
                count += 1;
            }
            anyhow::Ok(count)
        })
    });
    let mut total = 0;
    for task in tasks.collect::<Vec<_>>() {
        total += task.await.context("a caller ended early")??;
    }
    Ok(total as f64 / begun.elapsed().as_secs_f64())
}

async fn directly(dir: &Path, callers: usize, run: Duration) -> anyhow::Result<f64> {
    let site = Site::start(dir)?;
    site.range().await?;
    let node = site.node.clone();
    let ask = move |caller, count| {
        let node = node.clone();
        async move { receive(&node, &item(caller, count)).await }
    };
    let rate = rate(callers, run, usize::MAX, ask).await?;
    site.stop()?;
    Ok(rate)
}

async fn through_grpc(dir: &Path, callers: usize, run: Duration) -> anyhow::Result<f64> {
    let site = Site::start(dir)?;
    site.range().await?;
    let hosted = Hosted {
        node: site.node.clone(),
        links: Default::default(),
        recovery: Default::default(),
        store: Default::default(),
        recipients: None,
        badges: Default::default(),
        prices: Default::default(),
        items: Default::default(),
    };
    let security = Security::InsecureDev;
    let listener = bind("127.0.0.1:0".parse()?, &security).await?;
    let address = listener.local_addr()?;
    let routes = grpc::routes(NodeApi::new(BTreeMap::from([(NodeId::new(NODE)?, hosted)]), security.clone()));
    let (stop, stopped) = tokio::sync::oneshot::channel::<()>();
    let ended = async move {
        // An error means that the measurement is over as well.
        let _ = stopped.await;
    };
    let server = tokio::spawn(serve(ServerOptions::new(address, security), listener, routes, &[grpc::PACKAGE], ended));
    let mut channels: Vec<Channel> = Vec::new();
    for _ in 0..callers.min(CONNECTIONS) {
        channels.push(Endpoint::from_shared(format!("http://{address}"))?.tcp_nodelay(true).connect().await?);
    }
    let ask = move |caller: usize, count| {
        let mut client = NodeServiceClient::new(channels[caller % channels.len()].clone());
        async move {
            client.receive_stock(request(item(caller, count))).await?;
            Ok(())
        }
    };
    let rate = rate(callers, run, usize::MAX, ask).await?;
    // The server has not ended before.
    let _ = stop.send(());
    server.await??;
    site.stop()?;
    Ok(rate)
}

/// Measures the disk's syncs per second. Each sync follows a small append to a file.
fn syncs(dir: &Path, run: Duration) -> anyhow::Result<f64> {
    let mut file = File::create(dir.join("synced"))?;
    let (begun, mut count) = (Instant::now(), 0_u32);
    while begun.elapsed() < run {
        file.write_all(&[0x5a; SYNCED_BYTES])?;
        file.sync_data()?;
        count += 1;
    }
    Ok(f64::from(count) / begun.elapsed().as_secs_f64())
}

async fn opening(dir: &Path, movements: usize) -> anyhow::Result<Value> {
    let site = Site::start(dir)?;
    site.range().await?;
    let node = site.node.clone();
    let ask = move |caller, count| {
        let node = node.clone();
        async move { receive(&node, &item(caller, count)).await }
    };
    let filled = rate(FILLERS, Duration::MAX, movements.div_ceil(FILLERS), ask).await?;
    site.stop()?;
    let mut took = Vec::new();
    for _ in 0..3 {
        let begun = Instant::now();
        let site = Site::start(dir)?;
        took.push(begun.elapsed().as_secs_f64());
        site.stop()?;
    }
    took.sort_by(f64::total_cmp);
    let all = movements.div_ceil(FILLERS) * FILLERS;
    println!(
        "{all} movements, written at {filled:.0}/s: opened in {:.2} s (least {:.2}, most {:.2})",
        took[1], took[0], took[2]
    );
    Ok(json!({ "movements": all, "written_per_second": filled, "open_seconds": took }))
}

async fn measure(args: &Args, dir: &Path) -> anyhow::Result<Value> {
    let run = Duration::from_secs(args.seconds);
    let synced = syncs(dir, Duration::from_secs(args.seconds.min(2)))?;
    println!("the disk: {synced:.0} synced writes of {SYNCED_BYTES} bytes a second");
    println!(
        "{:>8}  {:>18}  {:>18}  {:>22}",
        "callers", "asked directly /s", "through gRPC /s", "directly per disk sync"
    );
    let mut rows = Vec::new();
    for callers in CALLERS {
        let direct = directly(&dir.join(format!("direct-{callers}")), callers, run).await?;
        let called = through_grpc(&dir.join(format!("grpc-{callers}")), callers, run).await?;
        println!("{callers:>8}  {direct:>18.0}  {called:>18.0}  {:>22.1}", direct / synced);
        rows.push(json!({ "callers": callers, "direct_per_second": direct, "grpc_per_second": called }));
    }
    let opened = if args.movements > 0 { opening(&dir.join("opening"), args.movements).await? } else { Value::Null };
    Ok(json!({ "disk_syncs_per_second": synced, "durable_movements": rows, "opening": opened }))
}

fn main() -> anyhow::Result<()> {
    let args = Args::parse();
    let base = args.dir.clone().unwrap_or_else(std::env::temp_dir);
    let dir = base.join(format!("stockmesh-movements-{}", std::process::id()));
    std::fs::create_dir_all(&dir)?;
    let runtime = || {
        // A start-up failure of the runtime is this program's end.
        tokio::runtime::Builder::new_multi_thread().enable_all().build().expect("a runtime")
    };
    let measured = actix_rt::System::with_tokio_rt(runtime).block_on(measure(&args, &dir));
    std::fs::remove_dir_all(&dir)?;
    let figures = serde_json::to_vec_pretty(&measured?)?;
    match &args.json {
        Some(file) => std::fs::write(file, figures).with_context(|| format!("writing {}", file.display())),
        None => Ok(()),
    }
}

//! Starts and stocks a whole network to load, and applies a scenario's events to it. The network has three replicas, six nodes and finance, all in
//! real processes with mTLS.
//!
//! Must not know: requests of customers, and their outcomes.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use nix::sys::signal::Signal;
use stockmesh_proto::common::v1::NodeKind;
use stockmesh_proto::node::v1::GetNodeStatusRequest;
use tokio::sync::watch;
use tokio::time::Instant;

use super::events::Step;
use super::floor::UNIT_COST_MINOR;
use super::scenario::{Scenario, WholeNetwork};
use crate::demo::acks::AckBook;
use crate::demo::context::{Context, Gauges};
use crate::demo::doors::Doors;
use crate::demo::setup;
use crate::demo::stock_plan::{Delivery, StockPlan};
use crate::network::config::FINANCE_PROCESS;
use crate::network::{Layout, Network, NetworkError, NetworkOptions, NodeSpec};
use crate::streams::items::StreamItem;
use crate::streams::{LeftOut, Stream};

/// How long a node may take to report its open work.
const GLANCE: Duration = Duration::from_millis(500);

/// Names of the items of a network.
pub fn items(shape: &WholeNetwork) -> Vec<String> {
    (0..shape.items).map(crate::bench::item_name).collect()
}

fn layout(shape: &WholeNetwork) -> Layout {
    let mut layout = Layout::european();
    for node in layout.nodes.iter_mut().filter(|node| node.kind == NodeKind::Store) {
        // Half of a store's stock is for walk-in customers.
        node.walk_in_reserve = i64::from(shape.units) / 20;
    }
    layout
}

/// One item in this many is kept by 3PLs and not by distribution centers. Otherwise the 3PLs, which cost more, would get no work.
const KEPT_BY_3PLS: usize = 4;

/// Warehouses split the items between them. Stores have every item, with a tenth of the units.
fn stock(shape: &WholeNetwork, layout: &Layout) -> StockPlan {
    let units = i64::from(shape.units);
    let items = 0..usize::try_from(shape.items).unwrap_or(0);
    let is_outside = |item: &usize| item % KEPT_BY_3PLS == KEPT_BY_3PLS - 1;
    let ranged: Vec<Vec<usize>> = layout
        .nodes
        .iter()
        .map(|node| match node.kind {
            NodeKind::Store => items.clone().collect(),
            NodeKind::ThirdPartyLogistics => items.clone().filter(is_outside).collect(),
            _ => items.clone().filter(|item| !is_outside(item)).collect(),
        })
        .collect();
    let of_node = |(at, node): (usize, &NodeSpec)| {
        let quantity = if node.kind == NodeKind::Store { units / 10 } else { units };
        ranged[at].iter().map(|item| Delivery { node: at, item: *item, quantity }).collect::<Vec<_>>()
    };
    let opening = layout.nodes.iter().enumerate().flat_map(of_node).collect();
    StockPlan { ranged, opening, ..StockPlan::default() }
}

/// Starts a network, and gives it items, nodes and stock.
///
/// # Errors
/// A folder that is not empty, a process that does not start, a call that fails.
pub async fn start(
    scenario: &Scenario,
    shape: &WholeNetwork,
    seed: u64,
    dir: Option<PathBuf>,
) -> anyhow::Result<(Network, Context)> {
    // Of units that were declined as not found, only those that were there are lost: where stock is corrected
    // meanwhile, nobody could say afterwards how many that must be.
    let declines = !scenario.mixes().any(|mix| mix.corrections > 0.0);
    if let Some(dir) = &dir {
        let is_used = std::fs::read_dir(dir).is_ok_and(|mut entries| entries.next().is_some());
        anyhow::ensure!(!is_used, "{} holds something already: a network of our own begins anew", dir.display());
    }
    let layout = layout(shape);
    let network = Network::start(NetworkOptions { dir, ..NetworkOptions::of_this_program(layout.clone())? }).await?;
    let item = |item: String| StreamItem {
        item,
        description: String::new(),
        weight_grams: 250,
        unit_cost_minor: UNIT_COST_MINOR,
    };
    let stream = Stream {
        name: "load".to_owned(),
        source: "drawn by seed".to_owned(),
        currency_code: scenario.orders.currency.clone(),
        lines_read: 0,
        items: items(shape).into_iter().map(item).collect(),
        stores: Vec::new(),
        events: Vec::new(),
        returns: Vec::new(),
        left_out: LeftOut::default(),
        assumptions: Vec::new(),
    };
    let context = Context {
        stock: stock(shape, &layout),
        stream: Arc::new(stream),
        doors: Doors::of(&layout),
        layout,
        clients: network.clients().clone(),
        seed,
        book: AckBook::new(),
        gauges: Gauges::default(),
        done: watch::Sender::new(0),
        declines,
        handling: Duration::from_secs_f64(shape.handling_seconds),
    };
    setup::set_up(&context, |what| eprintln!("{what}")).await?;
    Ok((network, context))
}

/// Applies a scenario's steps to a network, each at its second after `from`, and reports them.
///
/// # Errors
/// A process does not come up again.
pub async fn happen(
    network: &mut Network,
    context: &Context,
    steps: Vec<(f64, Step)>,
    from: Instant,
    say: impl Fn(String),
) -> Result<(), NetworkError> {
    let mut killed = None;
    for (at, step) in steps {
        tokio::time::sleep_until(from + Duration::from_secs_f64(at)).await;
        match step {
            Step::KillLeader => {
                let leader = network.wait_for_leader(None).await?;
                say(format!("{leader}, which leads, is killed"));
                network.kill(&leader).await?;
                killed = Some(leader);
            }
            Step::StartLeader => {
                if let Some(leader) = killed.take() {
                    network.restart(&leader).await?;
                    say(format!("{leader} is back"));
                }
            }
            Step::Stop(node) => {
                say(format!("{node} is down"));
                context.doors.set_down(&node, true);
                network.kill(&process(network, &node)).await?;
            }
            Step::Start(node) => {
                network.restart(&process(network, &node)).await?;
                context.doors.set_down(&node, false);
                say(format!("{node} is back"));
            }
            Step::Halt(node) => signal(network, &process(network, &node), Signal::SIGSTOP)?,
            Step::Resume(node) => signal(network, &process(network, &node), Signal::SIGCONT)?,
            Step::CutOff => say(cut_off(context).await),
            Step::Say(what) => say(what),
        }
    }
    Ok(())
}

/// The process of a node or of finance. Events name nothing else.
fn process(network: &Network, node: &str) -> String {
    network.process_of_node(node).unwrap_or(FINANCE_PROCESS).to_owned()
}

fn signal(network: &mut Network, process: &str, signal: Signal) -> Result<(), NetworkError> {
    Ok(network.process(process)?.signal(signal)?)
}

/// Describes the work that misses the carrier's cut-off.
async fn cut_off(context: &Context) -> String {
    let clients = context.clients.with_deadline(GLANCE);
    let open = context.layout.nodes.iter().map(|node| {
        let request = GetNodeStatusRequest { node: node.node.clone() };
        let status = clients.get_node_status(request);
        async move { tokio::time::timeout(GLANCE, status).await.ok()?.ok() }
    });
    let open = futures::future::join_all(open).await;
    let (silent, tasks) = (
        open.iter().filter(|status| status.is_none()).count(),
        open.iter().flatten().map(|status| status.open_tasks).sum::<u64>(),
    );
    let silent = if silent > 0 { format!("; {silent} nodes did not say") } else { String::new() };
    format!("cut-off: {tasks} tasks are still open{silent}")
}

//! A hosted node behind its API, for the tests of its services: two items, nine units of A, two tasks.
//!
//! Must not know: the subject of a test.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use stockmesh_node::actor::{NodeHandle, start};
use stockmesh_node::engine::open;
use stockmesh_node::grpc::{Hosted, NodeApi};
use stockmesh_node::store::{Mark, MarkerFile, StoreError};
use stockmesh_node::writer::{self, Parts};
use stockmesh_node_core::GrantPolicy;
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::feed::v1 as feed;
use stockmesh_proto::node::v1::ReceiveStockRequest;
use stockmesh_proto::node::v1::node_service_server::NodeService;
use stockmesh_service::Security;
use stockmesh_service::status::{field_of, known_reason};
use stockmesh_types::{LogTime, NodeId, Reason};
use tonic::{Request, Response, Status};

use crate::common::{Coordinator, LossyStore, NOON, identity};

pub(crate) fn run(test: impl AsyncFnOnce(NodeApi)) {
    run_by(Arc::new(AtomicI64::new(NOON)), async |api, _| test(api).await);
}

/// Runs a test with a clock that the test sets, and also passes the node's handle.
pub(crate) fn run_by(clock: Arc<AtomicI64>, test: impl AsyncFnOnce(NodeApi, NodeHandle)) {
    run_keeping(clock, GrantPolicy::default(), test);
}

/// As `run_by`, at a node that keeps units for its counter.
pub(crate) fn run_keeping(clock: Arc<AtomicI64>, policy: GrantPolicy, test: impl AsyncFnOnce(NodeApi, NodeHandle)) {
    actix_rt::System::new().block_on(async {
        let disk = LossyStore::default();
        let dir = tempfile::tempdir().unwrap();
        let (marker, _) = MarkerFile::open(&dir.path().join("marker")).unwrap();
        let mark = Mark { epoch: 1, head: stockmesh_proto::entry::Head::START };
        let parts = Parts {
            name: "dc-1".into(),
            opened: open(Arc::new(disk.clone()), identity(), policy, Some(mark)).unwrap(),
            store: Arc::new(disk),
            marker,
            gauge: Box::new(|| Ok(u64::MAX)),
            clock: Box::new(move || LogTime(clock.load(Ordering::Relaxed))),
            peers: Vec::new(),
            keep_ms: 0,
            on_fault: Arc::new(|error: &StoreError| panic!("{error}")),
        };
        let (writer, tail, _) = writer::spawn(parts);
        let node = start(&actix::Arbiter::current(), writer, tail);
        let mut coordinator = Coordinator::default();
        ["A", "B"].iter().for_each(|item| coordinator.range(item));
        node.follow(coordinator.feed.clone(), coordinator.entries.clone()).await.unwrap();
        let nodes = BTreeMap::from([(
            NodeId::new("dc-1").unwrap(),
            Hosted {
                node: node.clone(),
                links: Default::default(),
                recovery: Default::default(),
                store: Default::default(),
                recipients: None,
                badges: Default::default(),
                prices: Default::default(),
                items: Default::default(),
            },
        )]);
        let api = NodeApi::new(nodes, Security::InsecureDev);
        api.receive_stock(Request::new(receipt("r-0", 9))).await.unwrap();
        coordinator.open(1, "A", 4);
        coordinator.open(2, "A", 2);
        node.follow(coordinator.feed.clone(), coordinator.entries.clone()).await.unwrap();
        test(api, node).await;
    });
}

pub(crate) fn id(n: u64) -> String {
    format!("{NOON:012x}70008000{n:012x}")
}

pub(crate) fn stock_key(item: &str) -> Option<wire::StockKey> {
    Some(wire::StockKey { item: item.into(), ..Default::default() })
}

pub(crate) fn receipt(receipt_id: &str, quantity: i64) -> ReceiveStockRequest {
    let n = receipt_id.bytes().fold(7, |hash: u64, byte| (hash * 31 + u64::from(byte)) % 1_000_000_007);
    ReceiveStockRequest {
        node: "dc-1".into(),
        request_id: id(n),
        receipt_id: receipt_id.into(),
        kind: feed::ReceiptKind::PurchaseOrder.into(),
        reference: "po-1".into(),
        lines: vec![receipt_line("A", quantity)],
        ..Default::default()
    }
}

pub(crate) fn receipt_line(item: &str, quantity: i64) -> feed::ReceiptLine {
    feed::ReceiptLine {
        stock_key: stock_key(item),
        quantity,
        condition: 0,
        cost: Some(wire::Money { currency_code: "EUR".into(), minor: 1_000 }),
        ..Default::default()
    }
}

/// The reason and the field of a refusal.
pub(crate) fn refusal<T: std::fmt::Debug>(result: Result<Response<T>, Status>) -> (Option<Reason>, String) {
    let status = result.expect_err("a refusal");
    (known_reason(&status), field_of(&status).unwrap_or_default())
}

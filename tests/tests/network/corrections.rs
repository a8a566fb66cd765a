//! Tests stock corrections over mTLS. Every unauthorised way to change stock is tried, with a certificate for each role that could attempt it.

use stockmesh_proto::common::v1::{Condition, Money};
use stockmesh_proto::feed::v1::{AdjustReason, MoveReason, ReceiptKind, ReceiptLine};
use stockmesh_proto::node::v1::count_service_client::CountServiceClient;
use stockmesh_proto::node::v1::exception_service_client::ExceptionServiceClient;
use stockmesh_proto::node::v1::fulfillment_service_client::FulfillmentServiceClient;
use stockmesh_proto::node::v1::node_service_client::NodeServiceClient;
use stockmesh_proto::node::v1::stock_service_client::StockServiceClient;
use stockmesh_proto::node::v1::*;
use stockmesh_service::certs::DevCa;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::known_reason;
use stockmesh_service::{Dialer, Security, TlsFiles};
use stockmesh_types::{Principal, PrincipalKind, Reason, RoleGrant};
use tonic::Status;
use tonic::transport::Channel;

use crate::world::{World, balance, key_of, web_order};

const ITEM: &str = "MUG-1";
const STORE: &str = "store-1";
const COST_MINOR: i64 = 100;

/// The store's process, for callers with certificates of their own.
struct Doors {
    ca: DevCa,
    process: String,
    address: String,
}

impl Doors {
    fn of(world: &World) -> Self {
        let ca = DevCa::open(&world.network.dir().join("certificates")).unwrap();
        let found = world.network.addresses().into_iter().find(|(.., nodes)| nodes.iter().any(|node| node == STORE));
        let (process, _, address, _) = found.expect("the store has a process");
        Self { ca, process, address }
    }

    fn dial(&self, files: &TlsFiles) -> Channel {
        Dialer::new(Security::load(files, false).unwrap()).channel(&self.address).unwrap()
    }

    /// Connects with a new certificate, stored under the name `file`.
    fn certified(&self, file: &str, kind: PrincipalKind, name: &str, role: &str) -> Channel {
        let principal = Principal { kind, id: name.to_owned() };
        let roles = [RoleGrant::parse(role).expect(role)];
        self.dial(&self.ca.issue_with_roles(file, &[principal], &roles, &[], 1).unwrap().files)
    }

    fn person(&self, name: &str, role: &str) -> Channel {
        self.certified(&format!("{name}-{role}"), PrincipalKind::User, name, role)
    }
}

async fn adjust(by: &Channel, delta: i64, reason: AdjustReason) -> Result<AdjustStockResponse, Status> {
    let request = AdjustStockRequest {
        node: STORE.into(),
        request_id: new_request_id(),
        stock_key: Some(key_of(ITEM)),
        delta,
        reason: reason.into(),
        ..Default::default()
    };
    NodeServiceClient::new(by.clone()).adjust_stock(request).await.map(tonic::Response::into_inner)
}

async fn write_off(by: &Channel, quantity: i64) -> Result<MoveStockResponse, Status> {
    let request = MoveStockRequest {
        node: STORE.into(),
        request_id: new_request_id(),
        stock_key: Some(key_of(ITEM)),
        quantity,
        from: Condition::Sellable.into(),
        reason: MoveReason::WriteOff.into(),
        ..Default::default()
    };
    StockServiceClient::new(by.clone()).move_stock(request).await.map(tonic::Response::into_inner)
}

async fn open_stock(by: &Channel, quantity: i64) -> Result<ReceiveStockResponse, Status> {
    let line = ReceiptLine {
        stock_key: Some(key_of(ITEM)),
        quantity,
        cost: Some(Money { currency_code: "GBP".into(), minor: 1 }),
        ..Default::default()
    };
    let request = ReceiveStockRequest {
        node: STORE.into(),
        request_id: new_request_id(),
        kind: ReceiptKind::OpeningStock.into(),
        lines: vec![line],
        ..Default::default()
    };
    NodeServiceClient::new(by.clone()).receive_stock(request).await.map(tonic::Response::into_inner)
}

async fn review(by: &Channel, count_id: &str) -> Result<ReviewCountResponse, Status> {
    let request = ReviewCountRequest {
        node: STORE.into(),
        request_id: new_request_id(),
        count_id: count_id.to_owned(),
        decision: CountDecision::Approve.into(),
        ..Default::default()
    };
    CountServiceClient::new(by.clone()).review_count(request).await.map(tonic::Response::into_inner)
}

async fn resolve(by: &Channel, exception_id: &str, found: i64) -> Result<ResolveExceptionResponse, Status> {
    let request = ResolveExceptionRequest {
        node: STORE.into(),
        request_id: new_request_id(),
        exception_id: exception_id.to_owned(),
        resolution: "searched".into(),
        found: Some(found),
        ..Default::default()
    };
    ExceptionServiceClient::new(by.clone()).resolve_exception(request).await.map(tonic::Response::into_inner)
}

/// Counts `seen` units of the item. The difference waits for a review.
async fn count(by: &Channel, manager: &Channel, seen: i64) -> String {
    let (node, request_id) = (|| STORE.to_owned(), new_request_id);
    let scope = stockmesh_proto::feed::v1::CountScope { stock_keys: vec![key_of(ITEM)], ..Default::default() };
    let request =
        RequestCountRequest { node: node(), request_id: request_id(), scope: Some(scope), ..Default::default() };
    let asked = CountServiceClient::new(manager.clone()).request_count(request).await.expect("a manager asks for it");
    let count_id = asked.into_inner().count.expect("a count").count_id;
    let mut counts = CountServiceClient::new(by.clone());
    let id = || count_id.clone();
    counts.start_count(StartCountRequest { node: node(), request_id: request_id(), count_id: id() }).await.unwrap();
    let figures = vec![CountFigure { line: 1, counted: seen, ..Default::default() }];
    let request = RecordCountRequest { node: node(), request_id: request_id(), count_id: id(), figures };
    counts.record_count(request).await.unwrap();
    counts.finish_count(FinishCountRequest { node: node(), request_id: request_id(), count_id: id() }).await.unwrap();
    count_id
}

fn refused<T: std::fmt::Debug>(result: Result<T, Status>, what: &str) -> Option<Reason> {
    known_reason(&result.expect_err(what))
}

#[tokio::test(flavor = "multi_thread")]
async fn the_worth_of_stock_changes_by_the_word_of_those_who_answer_for_it() {
    let world = World::start_keeping(0).await;
    world.master_data(&[ITEM]).await;
    world.receive(STORE, ITEM, 75, COST_MINOR).await;
    let doors = Doors::of(&world);
    let ann = doors.person("ann", "associate@store-1");
    let mia = doors.person("mia", "store-manager@store-1");
    let zoe = doors.person("zoe", "loss-prevention");
    let ops = doors.person("ops", "operator");
    let bot = doors.certified("bot", PrincipalKind::System, "bot", "store-manager@store-1");
    let node = doors.dial(&doors.ca.files_of(&doors.process));
    let inventory = async || {
        world.settle().await;
        balance(&world.trial_balance().await, "Assets:Inventory")
    };
    let worth = inventory().await;
    assert_eq!(worth, 75 * COST_MINOR, "the account of the goods");

    // Ten units are more than an associate may lose, whatever the command: they leave the shelf's record, and stay in the books.
    let lost = adjust(&ann, -10, AdjustReason::Loss).await.unwrap().exception_id;
    let worthless = write_off(&ann, 10).await.unwrap().exception_id;
    world.wait_until_available(ITEM, 55).await;
    world.place(&web_order("SHORT", &[(ITEM, 10)])).await.unwrap();
    let (_, task) = world.work_of("SHORT", 10).await.remove(0);
    let request = ReportShortPickRequest {
        node: STORE.into(),
        request_id: new_request_id(),
        allocation: task.allocation,
        found: 0,
        reason: ShortPickReason::NothingThere.into(),
    };
    let short = FulfillmentServiceClient::new(ann.clone()).report_short_pick(request).await.unwrap().into_inner();
    let level = world.level(STORE, ITEM).await;
    assert_eq!((level.on_hand, level.quarantined), (45, 30));
    assert_eq!(inventory().await, worth, "nothing is booked before a manager has decided");
    assert_eq!(refused(open_stock(&ann, 1_000_000).await, "a million mugs"), Some(Reason::NeedsManager));
    // A broken mug is hers to book.
    let broken = write_off(&ann, 1).await.unwrap();
    assert_eq!((broken.exception_id.as_str(), broken.level.unwrap().on_hand), ("", 44));

    for (by, who, expected) in [
        (&ann, "an associate", Reason::NotAllowed),
        (&bot, "a system", Reason::NeedsManager),
        (&ops, "an operator", Reason::NotAllowed),
        (&node, "the node's own certificate", Reason::NotAllowed),
    ] {
        assert_eq!(refused(resolve(by, &lost, 0).await, who), Some(expected), "{who}");
    }
    resolve(&mia, &lost, 4).await.unwrap();
    resolve(&mia, &worthless, 0).await.unwrap();
    resolve(&zoe, &short.exception_id, 10).await.unwrap();
    let level = world.level(STORE, ITEM).await;
    assert_eq!((level.on_hand, level.quarantined), (58, 0));
    assert_eq!(inventory().await, 58 * COST_MINOR);

    // The counter of a difference does not settle it, nor does anybody who is no person with a role for it.
    let count_id = count(&mia, &mia, 40).await;
    assert_eq!(refused(review(&mia, &count_id).await, "her own count"), Some(Reason::ReviewerCounted));
    let adjusted = adjust(&mia, -18, AdjustReason::Count).await;
    assert_eq!(refused(adjusted, "her own difference"), Some(Reason::ReviewerCounted));
    let capitals = doors.certified("MIA", PrincipalKind::User, "Mia", "loss-prevention");
    assert_eq!(refused(review(&capitals, &count_id).await, "Mia is mia"), Some(Reason::ReviewerCounted));
    assert_eq!(refused(review(&bot, &count_id).await, "a system"), Some(Reason::NeedsManager));
    assert_eq!(refused(review(&node, &count_id).await, "the node"), Some(Reason::NotAllowed));
    assert_eq!(refused(adjust(&ops, -1, AdjustReason::Loss).await, "an operator"), Some(Reason::NotAllowed));
    assert_eq!(refused(adjust(&node, -1, AdjustReason::Loss).await, "the node"), Some(Reason::NotAllowed));
    assert_eq!(world.level(STORE, ITEM).await.on_hand, 58);
    review(&zoe, &count_id).await.unwrap();
    assert_eq!(inventory().await, 40 * COST_MINOR);
}

//! Tests the office's decisions at a node: each takes effect once, under the node's own rules, and only on what the person saw.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};

use stockmesh_node::decisions::{Executed, LocalNode, Report};
use stockmesh_proto::common::v1::{Condition, ItemAttributes, UnitGroup};
use stockmesh_proto::desk::v1::MatterKind;
use stockmesh_proto::feed::v1 as feed;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::site_decision::About;
use stockmesh_proto::feed::v1::{HeldStock, HeldStockAction, MoveReason, ReceiptDecision};
use stockmesh_proto::node::v1 as api;
use stockmesh_proto::node::v1::count_service_server::CountService;
use stockmesh_proto::node::v1::inbound_service_server::InboundService;
use stockmesh_proto::node::v1::node_service_server::NodeService;
use stockmesh_proto::node::v1::stock_service_server::StockService;
use stockmesh_service::Caller;
use stockmesh_service::principal::Credentials;
use stockmesh_service::status::known_reason;
use stockmesh_types::{NodeId, Principal, PrincipalKind, Reason, RoleGrant};
use tonic::Request;

use crate::common::{Coordinator, NOON, allocation};
use crate::host::{id, receipt_line, run_by, stock_key};

const NODE: &str = "dc-1";
const HOUR_MS: i64 = 3_600_000;

fn fresh_id() -> String {
    static NEXT: AtomicU64 = AtomicU64::new(1);
    id(NEXT.fetch_add(1, Ordering::Relaxed))
}

fn person(name: &str, role: &str) -> Arc<Credentials> {
    let caller = Arc::new(Caller { principals: vec![Principal { kind: PrincipalKind::User, id: name.into() }] });
    Arc::new(Credentials { caller, roles: vec![RoleGrant::parse(role).unwrap()] })
}

fn manager() -> Arc<Credentials> {
    person("mona", "store-manager")
}

/// A request of a person at the site.
fn by<T>(person: &Arc<Credentials>, message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.extensions_mut().insert(Arc::clone(&person.caller));
    request.extensions_mut().insert(Arc::clone(person));
    request
}

fn ranged(item: &str, attributes: ItemAttributes) -> Fact {
    let (item, attributes) = (item.to_owned(), Some(attributes));
    Fact::ItemRanged(feed::ItemRanged { item, weight_grams: 100, attributes, ..Default::default() })
}

struct Site {
    local: LocalNode,
    clock: Arc<AtomicI64>,
}

/// Runs a test at the shared host's node, after the coordinator has also sent `facts`.
fn run(facts: Vec<Fact>, test: impl AsyncFnOnce(Site)) {
    let clock = Arc::new(AtomicI64::new(NOON));
    run_by(Arc::clone(&clock), async |api, node| {
        let mut coordinator = Coordinator::default();
        coordinator.range("A");
        coordinator.range("B");
        coordinator.open(1, "A", 4);
        coordinator.open(2, "A", 2);
        facts.into_iter().for_each(|fact| coordinator.say(fact));
        node.follow(coordinator.feed, coordinator.entries).await.unwrap();
        test(Site { local: LocalNode { node: NodeId::new(NODE).unwrap(), api }, clock }).await;
    });
}

impl Site {
    async fn decide_as(&self, person: &Arc<Credentials>, request_id: &str, about: About) -> Result<Executed, Reason> {
        let answer = self.local.execute(person, request_id, Some(about), NOON).await;
        answer.map_err(|status| known_reason(&status).unwrap_or_else(|| panic!("{status}")))
    }

    async fn decide(&self, person: &Arc<Credentials>, about: About) -> Result<Executed, Reason> {
        self.decide_as(person, &fresh_id(), about).await
    }

    async fn report(&self) -> Report {
        self.local.report().await.unwrap()
    }

    async fn held(&self) -> Vec<HeldStock> {
        self.report().await.held_goods.into_iter().filter_map(|goods| goods.stock).collect()
    }

    async fn level(&self, item: &str) -> api::StockLevel {
        let request = api::ListStockRequest { node: NODE.into(), item: item.into(), ..Default::default() };
        self.local.api.list_stock(Request::new(request)).await.unwrap().into_inner().levels.remove(0)
    }

    async fn receive(&self, inbound_id: &str, lines: Vec<feed::ReceiptLine>) {
        let request = api::ReceiveStockRequest {
            node: NODE.into(),
            request_id: fresh_id(),
            kind: feed::ReceiptKind::PurchaseOrder.into(),
            reference: "po-1".into(),
            inbound_id: inbound_id.into(),
            lines,
            ..Default::default()
        };
        self.local.api.receive_stock(Request::new(request)).await.unwrap();
    }

    /// Takes sellable units off sale.
    async fn set_aside(&self, item: &str, to: Condition, units: UnitGroup) {
        let reason = if to == Condition::Damaged { MoveReason::Damage } else { MoveReason::Quarantine };
        let request = api::MoveStockRequest {
            node: NODE.into(),
            request_id: fresh_id(),
            stock_key: stock_key(item),
            quantity: units.quantity,
            from: Condition::Sellable.into(),
            to: to.into(),
            reason: reason.into(),
            units: vec![units],
            ..Default::default()
        };
        self.local.api.move_stock(Request::new(request)).await.unwrap();
    }

    /// Counts the first line, finishes the count, and returns the exception of its review.
    async fn count(&self, counter: &Arc<Credentials>, count_id: &str, counted: i64) -> String {
        let (node, count_id) = (NODE.to_owned(), count_id.to_owned());
        let figures = vec![api::CountFigure { line: 1, counted, ..Default::default() }];
        let record =
            api::RecordCountRequest { node: node.clone(), request_id: fresh_id(), count_id: count_id.clone(), figures };
        self.local.api.record_count(by(counter, record)).await.unwrap();
        let finish = api::FinishCountRequest { node, request_id: fresh_id(), count_id };
        self.local.api.finish_count(by(counter, finish)).await.unwrap();
        self.report().await.matters.remove(0).exception_id
    }

    async fn lines(&self, count_id: &str) -> usize {
        let request = api::GetCountRequest { node: NODE.into(), count_id: count_id.into() };
        self.local.api.get_count(Request::new(request)).await.unwrap().into_inner().count.unwrap().lines.len()
    }
}

fn count_of(item: &str) -> About {
    let scope = feed::CountScope { stock_keys: stock_key(item).into_iter().collect(), ..Default::default() };
    About::CountRequest(feed::CountRequest { scope: Some(scope), ..Default::default() })
}

fn resolution(exception_id: &str) -> About {
    let (exception_id, resolution) = (exception_id.to_owned(), "settled".to_owned());
    About::Exception(feed::ExceptionResolution { exception_id, resolution, serials: Vec::new() })
}

fn act(action: HeldStockAction, quantity: i64, stock: &HeldStock) -> About {
    let (stock, action) = (Some(stock.clone()), action.into());
    About::HeldStock(feed::HeldStockDecision { stock, quantity, action, reference: String::new() })
}

#[test]
fn a_count_is_approved_once_by_another_person_and_only_as_they_saw_it() {
    run(Vec::new(), async |site| {
        let (mona, cora) = (manager(), person("cora", "store-manager@dc-1"));
        site.receive("", vec![receipt_line("B", 10)]).await;
        let count_id = site.decide(&mona, count_of("B")).await.unwrap().count_ids.remove(0);
        let review = |approved: bool, seen: &str| {
            let review = Some(feed::CountReview { count_id: count_id.clone(), approved, ..Default::default() });
            About::CheckedCount(feed::CheckedCountReview { review, exception_id: seen.to_owned() })
        };
        let start = api::StartCountRequest { node: NODE.into(), request_id: fresh_id(), count_id: count_id.clone() };
        site.local.api.start_count(by(&cora, start)).await.unwrap();
        let first = site.count(&cora, &count_id, 9).await;
        assert_eq!(site.report().await.matters[0].counters[0].id, "cora");
        assert_eq!(site.decide(&cora, review(true, &first)).await, Err(Reason::ReviewerCounted));
        let elsewhere = person("mia", "store-manager@store-1");
        assert_eq!(site.decide(&elsewhere, review(true, &first)).await, Err(Reason::NotAllowed));

        site.decide(&mona, review(false, &first)).await.unwrap();
        assert_eq!(site.decide(&mona, review(true, &first)).await, Err(Reason::RevisionChanged), "in the recount");
        let second = site.count(&cora, &count_id, 2).await;
        assert_eq!(site.decide(&mona, review(true, &first)).await, Err(Reason::RevisionChanged), "after it");
        assert_eq!(site.decide(&mona, resolution(&second)).await, Err(Reason::ExceptionHolds));
        assert_eq!(site.level("B").await.on_hand, 10);

        let request_id = fresh_id();
        for attempt in ["at first", "after a crash"] {
            let answer = site.decide_as(&mona, &request_id, review(true, &second)).await;
            assert_eq!((answer, site.level("B").await.on_hand), (Ok(Executed::default()), 2), "{attempt}");
        }
        assert_eq!(site.decide(&mona, review(true, &second)).await, Err(Reason::UnknownCount));
    });
}

#[test]
fn a_count_of_all_stock_is_split_and_counts_no_item_twice() {
    let items: Vec<String> = (0..210).map(|number| format!("I-{number}")).collect();
    run(items.iter().map(|item| ranged(item, ItemAttributes::default())).collect(), async |site| {
        for part in items.chunks(200) {
            site.receive("", part.iter().map(|item| receipt_line(item, 1)).collect()).await;
        }
        let (mona, all) = (manager(), About::CountRequest(feed::CountRequest { all: true, ..Default::default() }));
        let count_id = site.decide(&mona, count_of("A")).await.unwrap().count_ids.remove(0);
        assert_eq!(site.decide(&person("bea", "buyer"), all.clone()).await, Err(Reason::NotAllowed));

        let request_id = fresh_id();
        let made = site.decide_as(&mona, &request_id, all.clone()).await.unwrap().count_ids;
        assert_eq!((made.len(), site.lines(&made[0]).await, site.lines(&made[1]).await), (2, 200, 10));
        let again = site.decide_as(&mona, &request_id, all.clone()).await.unwrap();
        assert!(again.count_ids.is_empty() && !again.remark.is_empty(), "{again:?}");

        let cancellation = About::CountCancellation(feed::CountCancellation { count_id, note: String::new() });
        site.decide(&mona, cancellation).await.unwrap();
        let made = site.decide(&mona, all).await.unwrap().count_ids;
        assert_eq!((made.len(), site.lines(&made[0]).await), (1, 1), "only A is free, and B has no stock");
    });
}

#[test]
fn a_buyer_decides_a_delivery_that_differs_and_no_units_twice() {
    let line = |line, item| {
        let feed::ReceiptLine { stock_key, cost, .. } = receipt_line(item, 5);
        feed::InboundLine { line, stock_key, quantity: 5, cost, ..Default::default() }
    };
    let announced = Fact::InboundAnnounced(feed::InboundAnnounced {
        inbound_id: "po/1".into(),
        revision: 1,
        kind: feed::InboundKind::PurchaseOrder.into(),
        reference: "1".into(),
        supplier: "ACME".into(),
        lines: vec![line(1, "B"), line(2, "A")],
        ..Default::default()
    });
    run(vec![announced], async |site| {
        let (buyer, planner) = (person("bea", "buyer"), person("paul", "planner"));
        site.receive("po/1", vec![feed::ReceiptLine { inbound_line: 1, ..receipt_line("B", 9) }]).await;
        let goods = site.report().await.held_goods.remove(0);
        assert_eq!((goods.source.as_str(), goods.inbound_id.as_str(), goods.arrived_damaged), ("ACME", "po/1", false));
        let decision = |decision: ReceiptDecision, quantity: i64, held: i64| {
            let (exception_id, decision, reference) = (goods.exception_id.clone(), decision.into(), String::new());
            About::Receiving(feed::ReceivingDecision { exception_id, held, quantity, decision, reference })
        };
        let accept_one = decision(ReceiptDecision::Accept, 1, 4);
        assert_eq!(site.decide(&planner, accept_one.clone()).await, Err(Reason::NotAllowed));
        assert_eq!(site.decide(&buyer, resolution(&goods.exception_id)).await, Err(Reason::ExceptionHolds));
        site.decide(&buyer, accept_one.clone()).await.unwrap();
        assert_eq!(site.decide(&manager(), accept_one).await, Err(Reason::RevisionChanged), "both saw four");
        site.decide(&buyer, decision(ReceiptDecision::Refuse, 3, 3)).await.unwrap();
        let level = site.level("B").await;
        assert_eq!((level.on_hand, level.in_receiving, site.held().await.len()), (6, 0, 0));

        let close = api::CloseInboundRequest { node: NODE.into(), request_id: fresh_id(), inbound_id: "po/1".into() };
        let shortage = site.local.api.close_inbound(Request::new(close)).await.unwrap().into_inner().exception_ids;
        assert_eq!(site.decide(&planner, resolution(&shortage[0])).await, Err(Reason::NotAllowed), "the buyer's");
        site.decide(&buyer, resolution(&shortage[0])).await.unwrap();
        assert_eq!(site.decide(&buyer, resolution(&shortage[0])).await, Err(Reason::UnknownException));
    });
}

#[test]
fn a_decision_on_held_stock_moves_only_the_lot_or_unit_that_was_seen() {
    let lots = ranged("MILK", ItemAttributes { track_lots: true, ..Default::default() });
    let serials = ranged("PHONE", ItemAttributes { track_serials: true, ..Default::default() });
    run(vec![lots, serials], async |site| {
        let lot = |lot: &str, expiry_date: &str| UnitGroup {
            quantity: 3,
            lot: lot.into(),
            expiry_date: expiry_date.into(),
            ..Default::default()
        };
        let phone = |serial: &str| UnitGroup { quantity: 1, serials: vec![serial.into()], ..Default::default() };
        let milk = vec![lot("FRESH", "2027-06-01"), lot("OLD", "2026-11-21")];
        let lines = vec![
            feed::ReceiptLine { units: milk.clone(), ..receipt_line("MILK", 6) },
            feed::ReceiptLine { units: vec![phone("S-1"), phone("S-2")], ..receipt_line("PHONE", 2) },
        ];
        site.receive("", lines).await;
        for units in milk {
            site.set_aside("MILK", Condition::Quarantined, units).await;
        }
        for serial in ["S-1", "S-2"] {
            site.set_aside("PHONE", Condition::Damaged, phone(serial)).await;
        }
        site.clock.fetch_add(13 * HOUR_MS, Ordering::Relaxed);
        let [fresh, old, first, second] = <[HeldStock; 4]>::try_from(site.held().await).unwrap();
        assert_eq!((fresh.lot.as_str(), old.lot.as_str(), second.serial.as_str()), ("FRESH", "OLD", "S-2"));

        let mona = manager();
        let buyer = person("bea", "buyer");
        assert_eq!(site.decide(&buyer, act(HeldStockAction::WriteOff, 3, &old)).await, Err(Reason::NotAllowed));
        assert_eq!(site.decide(&mona, act(HeldStockAction::Release, 1, &old)).await, Err(Reason::LotExpired));
        assert_eq!(site.decide(&mona, act(HeldStockAction::Release, 4, &fresh)).await, Err(Reason::NothingHeld));
        site.decide(&mona, act(HeldStockAction::Release, 1, &fresh)).await.unwrap();
        assert_eq!(site.decide(&mona, act(HeldStockAction::Release, 1, &fresh)).await, Err(Reason::RevisionChanged));
        site.decide(&mona, act(HeldStockAction::MarkDamaged, 3, &old)).await.unwrap();
        site.decide(&mona, act(HeldStockAction::WriteOff, 1, &second)).await.unwrap();
        let damaged = HeldStock { condition: Condition::Damaged.into(), ..old };
        assert_eq!(site.held().await, [HeldStock { quantity: 2, ..fresh }, damaged, first.clone()]);
        site.decide(&mona, act(HeldStockAction::Release, 1, &first)).await.unwrap();
        let phones = site.level("PHONE").await;
        assert_eq!((phones.on_hand, phones.damaged, phones.disposed_total), (1, 0, 1));
    });
}

#[test]
fn a_short_pick_beyond_the_limit_is_a_loss_to_decide_and_no_held_stock() {
    run(Vec::new(), async |site| {
        let picker = person("pia", "associate");
        // The first four units are within an associate's five a day.
        for (number, quantity) in [(1, 4), (2, 2)] {
            let decline = api::DeclineAllocationRequest {
                node: NODE.into(),
                request_id: fresh_id(),
                allocation: Some(allocation(number).into()),
                quantity,
                reason: feed::DeclineReason::NotFound.into(),
                hold_for_count: false,
            };
            site.local.api.decline_allocation(by(&picker, decline)).await.unwrap();
        }
        site.set_aside("A", Condition::Quarantined, UnitGroup { quantity: 1, ..Default::default() }).await;
        let Report { mut matters, held_goods, .. } = site.report().await;
        assert_eq!((matters.len(), matters[0].kind(), matters[0].quantity), (1, MatterKind::Loss, 2));
        assert!(held_goods.is_empty(), "{held_goods:?}");
        let loss = feed::LossDecision { exception_id: matters.remove(0).id, found: 0, note: String::new() };
        site.decide(&manager(), About::Loss(loss)).await.unwrap();
        assert_eq!(site.held().await.iter().map(|stock| stock.quantity).collect::<Vec<_>>(), [1]);
    });
}

#[test]
fn a_kind_of_a_later_release_is_refused() {
    run(Vec::new(), async |site| {
        let refused = site.local.execute(&manager(), &fresh_id(), None, NOON).await.unwrap_err();
        assert_eq!(known_reason(&refused), Some(Reason::UnknownFact));
    });
}

//! Tests floor steps (staff actions), in the form in which handhelds send them.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::http::{Request, StatusCode};
use serde_json::json;
use stockmesh_node::actor::NodeHandle;
use stockmesh_node::engine::handhelds::refused_steps;
use stockmesh_node::feed_pages::{Back, back};
use stockmesh_node::floor::people::{Person, Purpose};
use stockmesh_node::floor::texts::Texts;
use stockmesh_node::floor::{Floor, router};
use stockmesh_node::grpc::{NodeApi, routes};
use stockmesh_proto::common::v1::{ItemAttributes, ScanCode};
use stockmesh_proto::feed::v1::ItemRanged;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_service::Caller;
use stockmesh_service::clock::now_ms;
use stockmesh_service::principal::Credentials;
use stockmesh_service::reasons::{ReturnReasonRow, ReturnReasons};
use stockmesh_service::web::forms::encoded;
use stockmesh_types::{NodeId, Principal, PrincipalKind, Reason, RoleGrant};
use tower_service::Service;

use crate::common::{Coordinator, NOON, allocation};

const HOUR_MS: i64 = 3_600_000;

pub(crate) fn person(name: &str, since_ms: i64) -> Person {
    let principal = Principal { kind: PrincipalKind::User, id: name.into() };
    let roles = RoleGrant::parse("associate@dc-1").into_iter().collect();
    let credentials = Arc::new(Credentials { caller: Arc::new(Caller { principals: vec![principal] }), roles });
    Person { credentials, node: NodeId::new("dc-1").unwrap(), since_ms, texts: Texts::of("en"), badge: String::new() }
}

/// The pages, and the signer of their tickets.
pub(crate) struct Pages {
    pub(crate) floor: Arc<Floor>,
    router: Router,
    _dir: tempfile::TempDir,
}

impl Pages {
    fn new(api: NodeApi) -> Self {
        Self::with(api, tempfile::tempdir().unwrap(), "")
    }

    /// Pages with a counter, where a unit of A costs 10.00 plus 7.5 % tax.
    pub(crate) fn with_counter(api: NodeApi) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let prices = dir.path().join("prices.csv");
        std::fs::write(&prices, "item,price,tax_percent\nA,10.00,7.5\n").unwrap();
        let terms = "currency = \"EUR\"\ntax_jurisdiction = \"US-OH\"\ntax_included = false";
        Self::with(api, dir, &format!("[counter]\nprices = {prices:?}\n{terms}\n"))
    }

    pub(crate) fn with(api: NodeApi, dir: tempfile::TempDir, settings: &str) -> Self {
        let settings = toml::from_str(&format!("listen = \"127.0.0.1:0\"\n{settings}")).unwrap();
        let floor = Arc::new(Floor::new(settings, &[], dir.path(), api.clone(), routes(api), None).unwrap());
        Self { router: router(&floor), floor, _dir: dir }
    }

    /// Sends a form, and returns the response's status and text. `sender`: the signed-in person.
    pub(crate) async fn send(&mut self, sender: Option<&Person>, form: &str) -> (StatusCode, String) {
        let session = sender.map(|sender| self.floor.tickets.issue(Purpose::Pages, sender)).unwrap_or_default();
        let request = Request::post("/do").header("cookie", format!("{}={session}", self.floor.tickets.cookie_name()));
        let request = request.body(Body::from(form.to_owned())).unwrap();
        let answer = Service::<Request<Body>>::call(&mut self.router, request).await.unwrap();
        let status = answer.status();
        let text = to_bytes(answer.into_body(), usize::MAX).await.unwrap();
        (status, String::from_utf8(text.to_vec()).unwrap())
    }

    pub(crate) async fn get(&mut self, person: &Person, path: &str) -> Vec<u8> {
        let cookie =
            format!("{}={}", self.floor.tickets.cookie_name(), self.floor.tickets.issue(Purpose::Pages, person));
        let request = Request::get(path).header("cookie", cookie);
        let answer = Service::<Request<Body>>::call(&mut self.router, request.body(Body::empty()).unwrap()).await;
        to_bytes(answer.unwrap().into_body(), usize::MAX).await.unwrap().to_vec()
    }

    /// Resolves a code as a handheld does.
    pub(crate) async fn code(&mut self, person: &Person, code: &str) -> serde_json::Value {
        serde_json::from_slice(&self.get(person, &format!("/code.json?code={code}")).await).unwrap()
    }

    /// Picks units of allocation 1, as a step of handheld h1.
    fn pick(&self, maker: &Person, number: u64, made_ms: i64, quantity: i64) -> String {
        let ticket = encoded(&self.floor.tickets.issue(Purpose::Steps, maker));
        let id = allocation(1);
        format!(
            "do=pick&allocation={id}&quantity={quantity}&handheld=h1&number={number}&made={made_ms}&now={}&ticket={ticket}",
            now_ms()
        )
    }
}

/// Runs a test at the current time, because tickets are checked against the real clock.
pub(crate) fn run(test: impl AsyncFnOnce(Pages, NodeHandle)) {
    run_on(Pages::new, test);
}

/// As `run`, on pages that `open` sets up.
pub(crate) fn run_on(open: impl FnOnce(NodeApi) -> Pages, test: impl AsyncFnOnce(Pages, NodeHandle)) {
    let clock = Arc::new(AtomicI64::new(NOON));
    crate::host::run_by(Arc::clone(&clock), async |api, node| {
        clock.store(now_ms(), Ordering::Relaxed);
        test(open(api), node).await;
    });
}

/// Units of allocation 1 that are picked, and the reasons of refused steps.
async fn outcome(node: &NodeHandle) -> (i64, Vec<u32>) {
    let look = node.read(|view| {
        let picked = view.state.open_allocation(allocation(1)).map_or(0, |work| work.picked);
        Ok((picked, refused_steps(view.archive).into_iter().map(|(_, step)| step.reason).collect()))
    });
    look.await.unwrap()
}

#[test]
fn a_step_needs_somebody_who_is_signed_in_besides_its_maker() {
    run(async |mut pages, node| {
        let dana = person("dana", now_ms());
        let form = pages.pick(&dana, 1, dana.since_ms, 1);
        assert_eq!(pages.send(None, &form).await.0, StatusCode::SERVICE_UNAVAILABLE);
        assert_eq!(outcome(&node).await, (0, vec![]));
        assert_eq!(pages.send(Some(&dana), &form).await.0, StatusCode::OK);
        assert_eq!(outcome(&node).await, (1, vec![]));
    });
}

#[test]
fn steps_of_saturday_take_effect_on_monday_once() {
    run(async |mut pages, node| {
        let saturday = person("dana", now_ms() - 60 * HOUR_MS);
        let monday = person("ben", now_ms());
        let made = saturday.since_ms + HOUR_MS;
        for (number, quantity, status) in [(4, 2, StatusCode::OK), (5, 3, StatusCode::CONFLICT), (6, 1, StatusCode::OK)]
        {
            let form = pages.pick(&saturday, number, made, quantity);
            assert_eq!(pages.send(Some(&monday), &form).await.0, status, "step {number}");
            // Its answer was lost.
            assert_eq!(pages.send(Some(&monday), &form).await.0, StatusCode::OK, "step {number} again");
        }
        assert_eq!(outcome(&node).await, (3, vec![Reason::ExceedsAllocation.number()]));
    });
}

#[test]
fn steps_after_a_shift_count_once_their_maker_has_signed_in_again() {
    run(async |mut pages, node| {
        let old = person("dana", now_ms() - 48 * HOUR_MS);
        let made = now_ms() - 2 * HOUR_MS;
        let form = pages.pick(&old, 1, made, 1);
        assert_eq!(pages.send(Some(&person("dana", now_ms())), &form).await.0, StatusCode::OK);
        let form = pages.pick(&old, 2, made, 1);
        assert_eq!(pages.send(Some(&person("ben", now_ms())), &form).await.0, StatusCode::CONFLICT);
        assert_eq!(outcome(&node).await, (1, vec![Reason::NotAllowed.number()]));
    });
}

#[test]
fn a_handheld_may_have_any_time() {
    run(async |mut pages, node| {
        let dana = person("dana", now_ms() - HOUR_MS);
        for (number, wrong_by) in [(1, -20 * 365 * 24 * HOUR_MS), (2, -HOUR_MS), (3, 0), (4, 30 * HOUR_MS)] {
            let form = pages.pick(&dana, number, now_ms() + wrong_by, 1);
            assert_eq!(pages.send(Some(&dana), &form).await.0, StatusCode::OK, "wrong by {wrong_by} ms");
        }
        assert_eq!(outcome(&node).await, (4, vec![]));
    });
}

#[test]
fn steps_of_saturday_take_effect_when_the_clock_began_anew_on_monday() {
    run(async |mut pages, node| {
        let saturday = person("dana", now_ms() - 60 * HOUR_MS);
        let form = pages.pick(&saturday, 1, saturday.since_ms + HOUR_MS, 1).replace("&now=", "&now=5000&real=");
        assert_eq!(pages.send(Some(&person("ben", now_ms())), &form).await.0, StatusCode::OK);
        assert_eq!(outcome(&node).await, (1, vec![]));
    });
}

#[test]
fn a_refused_step_has_its_time_by_the_clock_of_the_node() {
    run(async |mut pages, node| {
        let dana = person("dana", now_ms() - HOUR_MS);
        // The battery was empty: the handheld's clock began anew a minute ago.
        let form = pages.pick(&dana, 1, 1_000, 100).replace("&now=", "&now=61000&real=");
        assert_eq!(pages.send(Some(&dana), &form).await.0, StatusCode::CONFLICT);
        let refused = node.read(|view| Ok(refused_steps(view.archive))).await.unwrap();
        let made_ms = refused[0].1.done_time_ms;
        assert!((dana.since_ms..now_ms()).contains(&made_ms), "{made_ms}");
    });
}

#[test]
fn handhelds_with_one_name_are_told_apart() {
    run(async |mut pages, node| {
        let dana = person("dana", now_ms() - HOUR_MS);
        let first = pages.pick(&dana, 7, dana.since_ms + 1, 1);
        let (_, said) = pages.send(Some(&dana), &first).await;
        assert!(!said.contains("copied"), "{said}");
        for (form, copied) in [
            (first, false),
            (pages.pick(&dana, 7, dana.since_ms + 2, 1), true),
            (pages.pick(&dana, 6, dana.since_ms + 3, 1), true),
        ] {
            let (status, said) = pages.send(Some(&dana), &form).await;
            assert_eq!((status, said.contains("\"copied\":true")), (StatusCode::OK, copied), "{said}");
        }
        assert_eq!(outcome(&node).await, (1, vec![]));
    });
}

#[test]
fn a_handheld_knows_the_taxes_that_a_customer_pays_beside_the_price() {
    run_on(Pages::with_counter, async |mut pages, _| {
        let known = pages.code(&person("dana", now_ms()), "A").await;
        assert_eq!((&known["price_minor"], &known["taxes_ppm"]), (&json!(1_000), &json!([75_000])), "{known}");
    });
}

#[test]
fn a_typed_price_is_paid_back_less_the_fee_of_the_reason() {
    let (code, restocking_fee_percent) = ("changed-mind".to_owned(), Some(10));
    let row = ReturnReasonRow { code, text: None, goods: None, restocking_fee_percent };
    let reasons = ReturnReasons::with(&[row]).unwrap();
    run_on(
        |api| Pages::with_counter(api.with_return_reasons(reasons)),
        async |mut pages, node| {
            // Nobody sold A here: the refund waits for a second person.
            let form = "do=return&none=yes&tender=cash&reason=changed-mind&line.A=2&price.A=1000&typed.A=1";
            pages.send(Some(&person("dana", now_ms())), form).await;
            let look = node.read(|view| Ok(view.state.pending_refunds(None, 10, view.archive).found)).await;
            let waiting: Vec<i64> = look.unwrap().iter().map(|refund| refund.amount_minor).collect();
            assert_eq!(waiting, [1_800]);
        },
    );
}

#[test]
fn without_a_carrier_at_the_desk_a_parcel_has_what_its_packer_names() {
    run(async |mut pages, node| {
        let dana = person("dana", now_ms());
        let order =
            node.read(|view| Ok(view.state.open_allocation(allocation(1)).unwrap().order_id.clone())).await.unwrap();
        let page = String::from_utf8(pages.get(&dana, &format!("/pack?order={order}")).await).unwrap();
        assert!(page.contains("name=\"tracking\""), "{page}");
        for (fields, shipped) in [
            ("&tracking=42", None),
            ("", Some(("", ""))),
            ("&carrier=Royal+Mail&tracking=AB123GB", Some(("Royal Mail", "AB123GB"))),
            ("&carrier=Own+van&tracking=", Some(("Own van", ""))),
        ] {
            pages.send(Some(&dana), &format!("do=ship&order={order}&line.{}=1{fields}", allocation(1))).await;
            let last = node.read(|view| {
                let found = back(view, u64::MAX, stockmesh_types::LogTime(0), |fact| match fact {
                    Fact::ShipmentDispatched(fact) => Some((fact.carrier.clone(), fact.tracking.clone())),
                    _ => None,
                });
                Ok(if let Back::Found(found) = found { Some(found) } else { None })
            });
            let last = last.await.unwrap();
            assert_eq!(
                last.as_ref().map(|(carrier, tracking)| (carrier.as_str(), tracking.as_str())),
                shipped,
                "{fields}"
            );
        }
    });
}

#[test]
fn a_till_charges_neither_item_for_a_barcode_that_two_share() {
    run_on(Pages::with_counter, async |mut pages, node| {
        // The feed that the node has followed so far.
        let mut coordinator = Coordinator::default();
        ["A", "B"].iter().for_each(|item| coordinator.range(item));
        coordinator.open(1, "A", 4);
        coordinator.open(2, "A", 2);
        for (item, code) in [("A", "036000291452"), ("B", "0036000291452")] {
            let scan_codes = vec![ScanCode { code: code.into(), pack: String::new() }];
            let attributes = Some(ItemAttributes { scan_codes, ..ItemAttributes::default() });
            let ranged =
                ItemRanged { item: item.into(), weight_grams: 100, attributes, version: 2, ..ItemRanged::default() };
            coordinator.say(Fact::ItemRanged(ranged));
        }
        node.follow(coordinator.feed.clone(), coordinator.entries.clone()).await.unwrap();
        let (dana, shared) = (person("dana", now_ms()), json!({ "name": "A, B", "shared": true }));
        assert_eq!(pages.code(&dana, "036000291452").await, shared);
        let bundle: serde_json::Value = serde_json::from_slice(&pages.get(&dana, "/bundle.json").await).unwrap();
        assert_eq!(bundle["codes"]["00036000291452"], shared, "without Wi-Fi as well");
        assert_eq!(bundle["codes"]["A"]["codes"], json!({ "A": 1 }), "a line of A does not take the next scan");
    });
}

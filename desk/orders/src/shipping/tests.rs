//! Tests labels and carrier scans against a fake EasyPost that is slow, busy or down, or loses answers.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::CAPABILITIES;
use kit::Capability;
use kit::keys::Keys;
use kit::readers::Readers;
use kit::restore_log::{Replay, checks};
use kit::store::{Connection, Row, Store, params};
use kit::testing::config_of;
use kit::writer::{self, Writer};
use serde_json::json;
use stockmesh_desk_core::shipping::{Delivery, Tracked};
use stockmesh_proto::desk::v1::{Event, ParcelLabel, RequestLabelRequest, RequestLabelResponse};
use stockmesh_types::{ExceptionCode, Principal, PrincipalKind, Reason, Reject};
use tokio::sync::watch;

use super::carrier::fake::Shared;
use super::carrier::health::REFUSED_IN_A_ROW;
use super::carrier::tests::{open, to, with};
use super::carrier::{Consignment, Gateway};
use super::labels::{Question, answer};
use super::tables::{self, State};
use super::{Shipping, manifests, problems, return_labels, tracking};

const MINUTE: i64 = 60_000;

/// A desk's file, and its carrier.
struct Desk {
    dir: tempfile::TempDir,
    writer: Writer,
    gateway: Gateway,
    fake: Shared,
    now_ms: i64,
    /// Order of the next requests.
    order_id: String,
    _stop: watch::Sender<bool>,
}

impl Desk {
    async fn start() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), "main", CAPABILITIES).unwrap();
        let (writer, _) = writer::start(store, || {}).unwrap();
        let (fake, carrier, stop) = open().await;
        let gateway = Gateway::of(Some(Arc::new(carrier)), BTreeMap::new(), "0614141");
        Self { dir, writer, gateway, fake, now_ms: 1_796_800_000_000, order_id: "o-1".to_owned(), _stop: stop }
    }

    async fn ask(&self, shipment: &str, street: &str, tracking: &str) -> Result<RequestLabelResponse, Reject> {
        let request = RequestLabelRequest {
            node: "dc-1".to_owned(),
            order_id: self.order_id.clone(),
            shipment_id: shipment.to_owned(),
            weight_grams: 500,
            tracking: tracking.to_owned(),
            packing: None,
        };
        let question = Question { to: to(street), ..Question::read(request).unwrap() };
        answer(&self.writer, &self.gateway, question, self.now_ms).await
    }

    async fn label(&self, shipment: &str) -> Option<ParcelLabel> {
        self.ask(shipment, "2 Example Road", "").await.unwrap().label
    }

    async fn read<T: Send + 'static>(&self, read: impl FnOnce(&Connection) -> T + Send + 'static) -> T {
        let readers = Readers::new(self.dir.path().to_owned());
        readers.read(move |connection| Ok(read(connection))).await.unwrap()
    }

    /// The carrier tells where a parcel is.
    async fn hear(&self, reference: &str, told: Tracked) {
        let (reference, look_ms) = (reference.to_owned(), self.now_ms + MINUTE);
        let work = move |connection: &Connection| {
            let parcel = tables::by_reference(connection, "easypost", &reference)?.unwrap();
            Ok(tracking::hear(connection, &parcel, &told, look_ms)?)
        };
        self.writer.run(work).await.unwrap();
    }

    fn bought(&self) -> usize {
        with(&self.fake, |fake| fake.bought())
    }
}

#[tokio::test]
async fn a_label_for_an_earlier_address_is_replaced_once() {
    let desk = Desk::start().await;
    let old = desk.label("s-1").await.unwrap();
    let (node, order_id, shipment_id) = ("dc-1".to_owned(), desk.order_id.clone(), "s-1".to_owned());
    let request = RequestLabelRequest {
        node,
        order_id,
        shipment_id,
        weight_grams: 500,
        tracking: old.tracking.clone(),
        packing: None,
    };
    let addressed_ms = desk.now_ms + MINUTE;
    let question = Question { to: to("9 New Street"), addressed_ms, ..Question::read(request).unwrap() };
    let ask = || answer(&desk.writer, &desk.gateway, question.clone(), addressed_ms + MINUTE);
    let new = ask().await.unwrap().label.unwrap();
    assert_ne!(new.tracking, old.tracking);
    assert_eq!((ask().await.unwrap().label, desk.bought()), (Some(new), 1), "the old one is refunded");
}

#[tokio::test]
async fn a_parcel_gets_one_label_however_often_its_node_asks() {
    let desk = Desk::start().await;
    let label = desk.label("s-1").await.unwrap();
    assert_eq!((label.carrier.as_str(), label.tracking.as_str(), label.sscc.len()), ("RoyalMail", "TRK shp_1", 18));
    assert!(label.sscc[1..].starts_with("0614141") && !label.zpl.is_empty() && !label.pdf.is_empty());
    assert_eq!(desk.label("s-1").await.unwrap(), label);
    let same = desk.ask("s-1", "2 Example Road", &label.tracking).await.unwrap();
    assert!(same.unchanged && same.label.is_none(), "the node has it");
    let other = desk.label("s-2").await.unwrap();
    assert_ne!((&other.tracking, &other.sscc), (&label.tracking, &label.sscc));
    // Two questions at a time end with one label.
    let (one, two) = tokio::join!(desk.label("s-3"), desk.label("s-3"));
    assert_eq!(one.unwrap().tracking, two.unwrap().tracking);
    assert_eq!(desk.bought(), 3);
}

#[tokio::test]
async fn answers_that_get_lost_cost_no_second_label() {
    let mut desk = Desk::start().await;
    with(&desk.fake, |fake| fake.loses = "shipments");
    assert_eq!(desk.label("s-1").await, None, "the node prints its own");
    desk.now_ms += 2 * MINUTE;
    // The carrier takes the purchase, and is gone for a while.
    with(&desk.fake, |fake| (fake.loses, fake.dies) = ("buy", true));
    assert_eq!((desk.label("s-1").await, desk.bought()), (None, 1));
    desk.now_ms += 2 * MINUTE;
    with(&desk.fake, |fake| fake.down = false);
    assert_eq!(desk.label("s-1").await.unwrap().tracking, "TRK shp_2");
    assert_eq!(
        (desk.bought(), with(&desk.fake, |fake| fake.shipments.len())),
        (1, 2),
        "one was begun, and costs nothing"
    );
}

#[tokio::test]
async fn a_refused_address_is_told_and_mended() {
    let desk = Desk::start().await;
    for _ in 0..2 {
        let refused = desk.ask("s-1", "Example Road", "").await.unwrap_err();
        assert_eq!(refused.reason, Reason::CarrierRefuses);
        assert!(refused.message.contains("House number is missing"), "{refused}");
    }
    // An erasure of the customer does not reach what carriers said.
    let kept = desk.read(|connection| tables::numbered(connection, 1).unwrap().unwrap().trouble).await;
    assert_eq!(kept, "Address not found at … House number is missing");
    let open = || desk.read(|connection| problems(connection, 10).unwrap());
    let raised = open().await;
    assert_eq!((raised.len(), raised[0].order_id.as_str()), (1, "o-1"));
    assert_eq!(raised[0].code, ExceptionCode::LabelRefused.number());
    assert!(desk.label("s-1").await.is_some());
    assert!(open().await.is_empty(), "its label closes it");
    // At the floor, goods that are packed again are another shipment.
    desk.ask("s-2", "Example Road", "").await.unwrap_err();
    assert_eq!(open().await.len(), 1);
    assert!(desk.label("s-3").await.is_some());
    assert!(open().await.is_empty());
}

#[tokio::test]
async fn nobody_waits_for_a_carrier_that_is_down_or_busy() {
    let mut desk = Desk::start().await;
    for (down, busy, minutes) in [(true, false, 60), (false, true, 2)] {
        with(&desk.fake, |fake| (fake.down, fake.busy, fake.requests) = (down, busy, 0));
        // A parcel every five seconds: the carrier is asked a few times a minute.
        for parcel in 0..minutes * 12 {
            desk.now_ms += 5_000;
            assert_eq!(desk.label(&format!("s-{}", parcel % 7)).await, None);
        }
        let asked = with(&desk.fake, |fake| fake.requests);
        assert!((1..=minutes * 3).contains(&asked), "{asked} requests in {minutes} minutes");
    }
    assert_eq!(desk.read(|connection| tables::waiting(connection).unwrap()).await, 7);
    with(&desk.fake, |fake| (fake.down, fake.busy) = (false, false));
    desk.now_ms += 2 * MINUTE;
    for parcel in 0..7 {
        assert!(desk.label(&format!("s-{parcel}")).await.is_some());
    }
    assert_eq!((desk.bought(), desk.read(|connection| tables::waiting(connection).unwrap()).await), (7, 0));
}

#[tokio::test]
async fn parcels_leave_with_the_nodes_label_while_the_carrier_gives_no_rates() {
    let mut desk = Desk::start().await;
    with(&desk.fake, |fake| fake.rate_error = "Authentication failed");
    assert_eq!(desk.label("s-1").await, None);
    assert!(desk.gateway.health().is_open(desk.now_ms), "another carrier may take the next parcel");
    assert_eq!(desk.label("s-2").await, None);
    assert!(!desk.gateway.health().is_open(desk.now_ms));
    assert!(desk.read(|connection| problems(connection, 10).unwrap()).await.is_empty(), "no parcel is refused");
    desk.gateway.health().note_tracking(&Ok(()), desk.now_ms);
    let (why, _) = desk.gateway.health().outage().expect("tracking that works ends no outage of labels");
    assert_eq!(why, "RoyalMail: Authentication failed");
    with(&desk.fake, |fake| fake.rate_error = "");
    desk.now_ms += 10 * MINUTE;
    assert!(desk.label("s-1").await.is_some(), "the parcel is rated again");
    assert_eq!((desk.gateway.health().outage(), desk.bought()), (None, 1));
}

#[tokio::test]
async fn a_run_of_refused_orders_is_an_outage() {
    let mut desk = Desk::start().await;
    with(&desk.fake, |fake| fake.rate_error = "E1042");
    for order in 1..REFUSED_IN_A_ROW {
        desk.order_id = format!("o-{order}");
        for _ in 0..2 {
            desk.ask(&format!("s-{order}"), "2 Example Road", "").await.unwrap_err();
        }
    }
    assert_eq!(desk.gateway.health().outage(), None);
    desk.order_id = "o-last".to_owned();
    assert_eq!(desk.label("s-last").await, None, "the node prints its own");
    assert!(desk.gateway.health().outage().is_some_and(|(why, _)| why.contains("E1042")));
    with(&desk.fake, |fake| fake.rate_error = "");
    assert!(desk.label("s-last").await.is_some());
    desk.ask("s-next", "Example Road", "").await.expect_err("a label ends the run");
}

#[tokio::test]
async fn events_that_come_twice_and_late_change_nothing() {
    let desk = Desk::start().await;
    desk.label("s-1").await.unwrap();
    let carrier = desk.gateway.carrier().unwrap();
    let mut told = Vec::new();
    for status in ["in_transit", "out_for_delivery", "delivered"] {
        with(&desk.fake, |fake| fake.shipments.get_mut("shp_1").unwrap().scan(status));
        told.push(carrier.track("shp_1").await.unwrap().unwrap());
    }
    for at in [0, 0, 2, 1, 2, 0] {
        desk.hear("shp_1", told[at].clone()).await;
    }
    let parcel = desk.read(|connection| tables::numbered(connection, 1).unwrap().unwrap()).await;
    assert_eq!((parcel.delivery, parcel.look_ms, parcel.state), (Delivery::Delivered, None, State::Labelled));
    let log = desk.read(|connection| {
        let sql = "SELECT type, subject, data FROM event ORDER BY number";
        let read = |row: &Row<'_>| Ok((row.get("type")?, row.get("subject")?, row.get("data")?));
        connection.all_with::<(String, String, Vec<u8>)>(sql, params![], read).unwrap()
    });
    let log = log.await;
    let kinds: Vec<_> = log.iter().map(|(kind, subject, _)| (kind.as_str(), subject.as_str())).collect();
    assert_eq!(kinds, [("shipment.tracked", "o-1"), ("shipment.delivered", "o-1")]);
    let last = <Event as prost::Message>::decode(log[1].2.as_slice()).unwrap();
    assert_eq!(last.timestamp, "2026-12-09T10:04:00Z");
    // The story of its order has it as well.
    let tracks = desk.read(|connection| super::tracks(connection, "o-1").unwrap()).await;
    assert_eq!(
        (tracks.len(), tracks[0].delivery, tracks[0].url.as_str()),
        (1, Delivery::Delivered, "https://track.example/1")
    );
    assert_eq!(desk.read(|connection| tables::orders_with(connection, "trk shp-1").unwrap()).await, ["o-1"]);
}

#[tokio::test]
async fn a_parcel_that_is_delivered_to_its_sender_stays_returned() {
    let desk = Desk::start().await;
    desk.label("s-1").await.unwrap();
    let carrier = desk.gateway.carrier().unwrap();
    for status in ["in_transit", "return_to_sender", "out_for_delivery", "delivered"] {
        with(&desk.fake, |fake| fake.shipments.get_mut("shp_1").unwrap().scan(status));
        desk.hear("shp_1", carrier.track("shp_1").await.unwrap().unwrap()).await;
    }
    let parcel = desk.read(|connection| tables::numbered(connection, 1).unwrap().unwrap()).await;
    assert_eq!((parcel.delivery, parcel.look_ms), (Delivery::Returning, None));
    assert_eq!(desk.read(|connection| problems(connection, 10).unwrap()).await.len(), 1);
    let sql = "SELECT count(*) FROM event WHERE type = 'shipment.delivered'";
    assert_eq!(desk.read(move |connection| connection.one::<u64, _>(sql, params![])).await.unwrap(), 0);
}

#[tokio::test]
async fn a_parcel_that_comes_back_waits_for_a_person_until_its_goods_are_there() {
    let desk = Desk::start().await;
    desk.label("s-1").await.unwrap();
    desk.label("s-2").await.unwrap();
    let told = |delivery, minute| Tracked { updated_ms: desk.now_ms + minute * MINUTE, delivery, ..Tracked::default() };
    let codes = || async {
        let open = desk.read(|connection| problems(connection, 10).unwrap()).await;
        open.into_iter().map(|one| one.code).collect::<Vec<_>>()
    };
    desk.hear("shp_1", told(Delivery::Returning, 1)).await;
    desk.hear("shp_2", told(Delivery::Lost, 1)).await;
    let (back, lost) = (ExceptionCode::ParcelReturned.number(), ExceptionCode::ParcelLost.number());
    assert_eq!(codes().await, [lost, back]);
    let time_ms = desk.now_ms + 5 * MINUTE;
    desk.writer.run(move |connection| Ok(tables::came_back(connection, "o-1", time_ms)?)).await.unwrap();
    assert_eq!(codes().await, [lost], "goods that came back are no answer to a lost parcel");
    let close = |connection: &Connection| {
        let parcel = tables::numbered(connection, 2)?.unwrap();
        Ok(tables::update(connection, &tables::Parcel { closed: true, ..parcel })?)
    };
    desk.writer.run(close).await.unwrap();
    assert!(codes().await.is_empty());
    // It was found: the next trouble is another one.
    desk.hear("shp_2", told(Delivery::OnTheWay, 2)).await;
    desk.hear("shp_2", told(Delivery::Lost, 3)).await;
    assert_eq!(codes().await, [lost]);
}

#[tokio::test]
async fn each_parcel_is_on_one_manifest_even_if_an_answer_is_lost() {
    let desk = Desk::start().await;
    let (carrier, day) =
        (desk.gateway.carrier().unwrap(), || manifests::Day { node: "dc-1".into(), provider: "easypost", since_ms: 0 });
    let close = || manifests::close(&desk.writer, &*carrier, day(), desk.now_ms);
    let listed = async || {
        let all = desk.read(move |connection| manifests::list(connection, &day()).unwrap()).await;
        all.iter().map(|one| (one.number, one.parcels)).collect::<Vec<_>>()
    };
    for shipment in ["s-1", "s-2"] {
        desk.label(shipment).await.unwrap();
    }
    with(&desk.fake, |fake| (fake.loses, fake.dies) = ("scan_forms", true));
    assert_eq!((close().await.unwrap().len(), listed().await), (1, vec![(0, 2)]));
    with(&desk.fake, |fake| fake.down = false);
    desk.label("s-3").await.unwrap();
    for _ in 0..2 {
        assert!(close().await.unwrap().is_empty());
    }
    assert_eq!(listed().await, [(2, 1), (1, 2)]);
    // As in the calls that EasyPost has recorded for its Go client.
    let asked =
        [json!({ "shipments": [{ "id": "shp_1" }, { "id": "shp_2" }] }), json!({ "shipments": [{ "id": "shp_3" }] })];
    assert_eq!(with(&desk.fake, |fake| fake.manifests.clone()), asked);
    assert_eq!(carrier.manifest_file("sf_1").await.unwrap(), b"label sf_1.pdf");
}

#[tokio::test]
async fn a_return_gets_one_label() {
    let desk = Desk::start().await;
    let carrier = desk.gateway.carrier().unwrap();
    let parcel =
        Consignment { name: "R-1".into(), to: to("2 Example Road"), is_return: true, ..Consignment::default() };
    let buy = || return_labels::buy(&desk.writer, &*carrier, &parcel);
    with(&desk.fake, |fake| (fake.loses, fake.dies) = ("buy", true));
    assert_eq!(buy().await.unwrap_err().reason, Reason::CarrierSilent);
    with(&desk.fake, |fake| fake.down = false);
    let (one, two) = tokio::join!(buy(), buy());
    assert_eq!(
        (one.unwrap().tracking.as_str(), two.unwrap().tracking.as_str(), desk.bought()),
        ("TRK shp_1", "TRK shp_1", 1)
    );
    assert_eq!(with(&desk.fake, |fake| fake.shipments["shp_1"].asked["is_return"].clone()), true);
}

#[test]
fn a_restore_that_may_have_lost_paid_labels_names_their_time() {
    let dir = tempfile::tempdir().unwrap();
    let keys = Keys::open(&dir.path().join("key")).unwrap();
    let by = Principal { kind: PrincipalKind::Desk, id: "main".into() };
    for (carrier, expected) in [("easypost", 1), ("simulated", 0)] {
        let text = format!("listen = \"127.0.0.1:1\"\ndata_dir = \"x\"\n[shipping]\ncarrier = \"{carrier}\"\n");
        let (config, connection) = (config_of(&text, CAPABILITIES), Connection::in_memory(&[]));
        let with = Replay { connection: &connection, config: &config, keys: &keys, by: by.clone() };
        Shipping.assume_worst(&with, "Fri 11 Dec, 10:15").unwrap();
        let open = checks::open(&connection, 9).unwrap();
        assert_eq!(open.len(), expected, "{carrier}");
        assert!(open.iter().all(|check| check.text.starts_with("Labels bought since Fri 11 Dec, 10:15, up to ")));
    }
}

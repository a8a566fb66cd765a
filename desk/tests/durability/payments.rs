//! Tests that each order is captured and refunded once, even when the desk is killed repeatedly and the payment provider's answers get lost.
//!
//! `tests/checkers/check_stripe.sh` runs the test against the public test double `localstripe` at `STOCKMESH_STRIPE`, in place of the desk's own fake of
//! Stripe.

use std::time::{Duration, Instant};

use axum::http::Request;
use kit::http::{Client, Reach};
use kit::store::open_reader;
use kit::web;
use serde_json::{Value, json};
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{EntryBody, RefundCommitted};
use tokio::net::TcpListener;
use tokio::sync::watch;

use crate::copies::{wait_for_copy, wait_until_desk};
use crate::facts::{order_id, to_desk};
use crate::fake_stripe::{Shared, router};
use crate::network::{Network, PATIENCE};
use crate::process::{Desk, Machine, kept_address};

/// Orders, and their price in pence.
const ORDERS: u64 = 12;
const PRICE: i64 = 1_250;
const REFUND: i64 = 500;

fn refund(n: u64) -> EntryBody {
    let refund = RefundCommitted {
        refund_id: format!("r-{n}"),
        order_id: order_id(n),
        line: 1,
        quantity: 1,
        refunded_total: 2,
        amount: Some(Money { currency_code: "GBP".to_owned(), minor: REFUND }),
        ..RefundCommitted::default()
    };
    EntryBody { time_ms: 9_000_000_000_000, fact: Some(Fact::RefundCommitted(refund)), ..EntryBody::default() }
}

/// Configures a desk with the provider at a URL, and with pages that receive its events.
fn settle_on(machine: &Machine, url: &str, pages: &str) {
    let file = |name: &str| machine.dir.join(name);
    std::fs::write(file("stripe.key"), "sk_test_1\n").unwrap();
    std::fs::write(file("events.secret"), "whsec_1\n").unwrap();
    let settings = std::fs::read_to_string(file("desk.toml")).unwrap();
    let more = format!(
        "[pages]\nlisten = \"{pages}\"\n[payments]\nprovider = \"stripe\"\nurl = \"{url}\"\nkey = {:?}\nevent_secrets = {:?}\n",
        file("stripe.key"),
        file("events.secret")
    );
    std::fs::write(file("desk.toml"), settings + &more).unwrap();
}

/// Has the public double send its events to a desk.
async fn subscribe(url: &str, pages: &str) {
    let client = Client::new(Reach::Hosts(["127.0.0.1".to_owned()].into()), None, None);
    let form = format!("url=http://{pages}/payments/events&secret=whsec_1");
    let request = Request::post(format!("{url}/_config/webhooks/desk"))
        .header("content-type", "application/x-www-form-urlencoded")
        .body(form.into_bytes());
    assert_eq!(client.send(request.unwrap()).await.unwrap().status, 200);
}

/// Waits until nothing is under way.
fn wait(desk: &Desk) {
    let end = Instant::now() + PATIENCE;
    let is_open = || -> Value { desk.json(&["payment", "list", "--waiting"])["waiting"].clone() };
    let is_paid = |n: u64| {
        let money = desk.json(&["payment", "show", &order_id(n)]);
        (money["captured_minor"].as_i64(), money["refunded_minor"].as_i64()) == (Some(PRICE), Some(REFUND))
    };
    while is_open() != 0 || !(0..ORDERS).all(is_paid) {
        assert!(Instant::now() < end, "{:#}", desk.json(&["payment", "list", "--waiting"]));
        std::thread::sleep(Duration::from_millis(200));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn payments_take_effect_once_however_often_the_desk_is_killed() {
    let dir = tempfile::tempdir().unwrap();
    let (_stop, stopping) = watch::channel(false);
    let fake = Shared::default();
    fake.lock().unwrap().loses_one_in = 5;
    let elsewhere = std::env::var("STOCKMESH_STRIPE").ok();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = elsewhere.clone().unwrap_or_else(|| format!("http://{}", listener.local_addr().unwrap()));
    tokio::spawn(web::serve(router(&fake), listener, None, stopping));

    let mut network = Network::start().await;
    let machine = Machine::on_either_store(&dir.path().join("desk"), &network.address);
    let pages = kept_address();
    settle_on(&machine, &url, &pages);
    if elsewhere.is_some() {
        subscribe(&url, &pages).await;
    }
    let mut desk = machine.start();
    network.order(ORDERS.saturating_sub(network.orders()));
    for n in 0..ORDERS {
        let (payment, order) = (format!("p-{n}"), order_id(n));
        desk.json(&["payment", "add", &payment, &order, "12.50", "--method", "pm_card_visa"]);
        if n % 3 == 2 {
            // Somewhere on the way, on the wall clock: the moment is another one in every run, and must not matter.
            tokio::time::sleep(Duration::from_millis(n * 37 % 300)).await;
            desk.kill();
            desk = machine.start();
        }
        network.append(&to_desk(), &refund(n));
    }
    tokio::task::block_in_place(|| wait(&desk));
    if elsewhere.is_some() {
        return;
    }
    let fake = fake.lock().unwrap();
    for n in 0..ORDERS {
        let of_payment = fake.intents.values().filter(|intent| intent.payment_id == format!("p-{n}"));
        let sums = of_payment.fold((0, 0), |sum, one| (sum.0 + one.captured, sum.1 + one.refunded));
        assert_eq!(sums, (PRICE, REFUND), "p-{n}: {:#?}", fake.intents);
    }
    assert_eq!(fake.refunds.len() as u64, ORDERS);
}

/// No event arrives: a refused refund reveals the dispute, and the poll at the next start its outcome.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dispute_is_followed_to_its_end_without_events() {
    let dir = tempfile::tempdir().unwrap();
    let (_stop, stopping) = watch::channel(false);
    let (fake, listener) = (Shared::default(), TcpListener::bind("127.0.0.1:0").await.unwrap());
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(web::serve(router(&fake), listener, None, stopping));
    let dispute = |status: &str| {
        let dispute = json!({ "payment_intent": "pi_1", "amount": PRICE, "currency": "gbp", "status": status });
        fake.lock().unwrap().disputes.insert("dp_1".to_owned(), dispute);
    };
    let wait_for = |desk: &Desk, disputed_and_refunded: [i64; 2]| {
        let end = Instant::now() + PATIENCE;
        tokio::task::block_in_place(|| {
            loop {
                let money = desk.json(&["payment", "show", &order_id(0)]);
                let payment = &money["payments"][0];
                if ["disputed_minor", "refunded_minor"].map(|name| payment[name].as_i64())
                    == disputed_and_refunded.map(Some)
                {
                    break;
                }
                assert!(Instant::now() < end, "{money:#}");
                std::thread::sleep(Duration::from_millis(200));
            }
        });
    };
    let mut network = Network::start().await;
    let machine = Machine::on_either_store(&dir.path().join("desk"), &network.address);
    settle_on(&machine, &url, &kept_address());
    let mut desk = machine.start();
    network.order(1);
    dispute("needs_response");
    desk.json(&["payment", "add", "p-0", &order_id(0), "12.50", "--method", "pm_card_visa"]);
    network.append(&to_desk(), &refund(0));
    wait_for(&desk, [PRICE, 0]);
    dispute("lost");
    desk.kill();
    wait_for(&machine.start(), [PRICE - REFUND, REFUND]);
    assert_eq!(fake.lock().unwrap().refunds.len(), 0);
}

/// A desk with a copy and one shipped order, and their provider.
struct Pair {
    fake: Shared,
    network: Network,
    desk: Desk,
    copy: Desk,
    second: Machine,
    _stop: watch::Sender<bool>,
    _dir: tempfile::TempDir,
}

impl Pair {
    async fn start() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let (stop, stopping) = watch::channel(false);
        let (fake, listener) = (Shared::default(), TcpListener::bind("127.0.0.1:0").await.unwrap());
        let url = format!("http://{}", listener.local_addr().unwrap());
        tokio::spawn(web::serve(router(&fake), listener, None, stopping));
        let mut network = Network::start().await;
        let first = Machine::new(&dir.path().join("first"), &network.address, None);
        let second = Machine::new(&dir.path().join("second"), &network.address, Some(&first.address));
        settle_on(&first, &url, &kept_address());
        let (desk, copy) = (first.start(), second.start());
        network.order(1);
        wait_for_copy(&copy, stockmesh_service::clock::now_ms());
        Self { fake, network, desk, copy, second, _stop: stop, _dir: dir }
    }

    fn pay(&self) {
        self.desk.json(&["payment", "add", "p-0", &order_id(0), "12.50", "--method", "pm_card_visa"]);
    }

    /// Kills the desk as soon as `seen` finds something at the provider, and lets the copy take over.
    async fn lose_desk_once<T>(&mut self, seen: impl Fn(&Shared) -> Option<T>) -> T {
        let end = Instant::now() + PATIENCE;
        let found = loop {
            if let Some(found) = seen(&self.fake) {
                break found;
            }
            assert!(Instant::now() < end, "{:#}", self.desk.json(&["payment", "show", &order_id(0)]));
            tokio::time::sleep(Duration::from_millis(2)).await;
        };
        self.desk.kill();
        self.copy.json(&["take-over"]);
        wait_until_desk(&self.copy);
        found
    }

    /// A column of the copy's command with this verb.
    fn copied(&self, column: &str, verb: &str) -> String {
        let sql = format!("SELECT {column} FROM payment_command WHERE verb = ?1");
        open_reader(&self.second.data()).unwrap().one(&sql, &[&verb]).unwrap()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_copy_has_a_refund_before_the_provider_pays_it() {
    let mut pair = Pair::start().await;
    pair.pay();
    pair.network.append(&to_desk(), &refund(0));
    let key_of_refund = |fake: &Shared| {
        let fake = fake.lock().unwrap();
        Some(fake.refunds.values().next()?["metadata"]["command"].as_str()?.to_owned())
    };
    let key = pair.lose_desk_once(key_of_refund).await;
    assert_eq!(pair.copied("key", "refund"), key);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_copy_has_a_payment_before_the_provider_captures_it() {
    let mut pair = Pair::start().await;
    pair.pay();
    let captured = |fake: &Shared| {
        let fake = fake.lock().unwrap();
        fake.intents.values().find(|intent| intent.captured > 0).map(|intent| intent.payment_id.clone())
    };
    let payment_id = pair.lose_desk_once(captured).await;
    assert_eq!(pair.copied("payment_id", "capture"), payment_id);
}

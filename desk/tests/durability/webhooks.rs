//! Tests that a working webhook endpoint gets all events in order, whatever other endpoints do and however often the desk is killed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use serde_json::Value;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::network::{Network, PATIENCE};
use crate::process::{Desk, Machine};

/// Behaviour of a receiver.
#[derive(Clone, Copy, Debug)]
enum Habit {
    Takes,
    Refuses,
    NeverAnswers,
}

/// A receiver on this machine.
struct Receiver {
    url: String,
    events: Arc<Mutex<Vec<Value>>>,
}

/// Reads one request; gives its head and its body.
pub async fn read(stream: &mut TcpStream) -> std::io::Result<(String, Vec<u8>)> {
    let (mut bytes, mut part) = (Vec::new(), [0; 4_096]);
    loop {
        let head = bytes.windows(4).position(|end| end == b"\r\n\r\n").map(|at| at + 4);
        if let Some(end) = head {
            let text = String::from_utf8_lossy(&bytes[..end]).to_lowercase();
            let length = text.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse::<usize>().ok());
            if bytes.len() >= end + length.unwrap_or(0) {
                return Ok((text, bytes.split_off(end)));
            }
        }
        match stream.read(&mut part).await? {
            0 => return Err(std::io::ErrorKind::UnexpectedEof.into()),
            read => bytes.extend_from_slice(&part[..read]),
        }
    }
}

impl Receiver {
    async fn start(habit: Habit) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/hook", listener.local_addr().unwrap());
        let events = Arc::new(Mutex::new(Vec::new()));
        let taken = Arc::clone(&events);
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                let taken = Arc::clone(&taken);
                tokio::spawn(async move {
                    // A desk that is killed breaks off.
                    let Ok((head, body)) = read(&mut stream).await else { return };
                    assert!(head.contains("webhook-signature: v1,"), "{head}");
                    let status = match habit {
                        Habit::Takes => "204 No Content",
                        Habit::Refuses => "500 Internal Server Error",
                        Habit::NeverAnswers => return tokio::time::sleep(PATIENCE).await,
                    };
                    if matches!(habit, Habit::Takes) {
                        taken.lock().unwrap().push(serde_json::from_slice(&body).unwrap());
                    }
                    let answer = format!("HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: 0\r\n\r\n");
                    let _ = stream.write_all(answer.as_bytes()).await;
                });
            }
        });
        Self { url, events }
    }

    /// Events in order of first arrival.
    fn events(&self) -> Vec<Value> {
        let mut known = BTreeSet::new();
        let mut events = self.events.lock().unwrap().clone();
        events.retain(|event| known.insert(event["id"].as_str().unwrap().to_owned()));
        events
    }
}

/// Lets a desk send events to this machine.
pub fn allow_receivers(machine: &Machine) {
    let settings = machine.dir.join("desk.toml");
    let text = std::fs::read_to_string(&settings).unwrap();
    std::fs::write(&settings, format!("{text}[webhooks]\nprivate_hosts = [\"127.0.0.1\"]\n")).unwrap();
}

async fn waits_for_nothing(desk: &Desk, id: &str) {
    let end = Instant::now() + PATIENCE;
    loop {
        let shown = desk.json(&["webhook", "show", id]);
        if shown[0]["waiting"] == 0 {
            return;
        }
        assert!(Instant::now() < end, "{shown:#}");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_receiver_gets_everything_in_order_whatever_others_do() {
    let dir = tempfile::tempdir().unwrap();
    let mut network = Network::start().await;
    let machine = Machine::on_either_store(&dir.path().join("desk"), &network.address);
    allow_receivers(&machine);
    let mut desk = machine.start();
    let (good, bad, slow) = (
        Receiver::start(Habit::Takes).await,
        Receiver::start(Habit::Refuses).await,
        Receiver::start(Habit::NeverAnswers).await,
    );
    for (id, receiver) in [("good", &good), ("bad", &bad), ("slow", &slow)] {
        // Also of orders that are older than the endpoint.
        let added = desk.json(&["webhook", "add", id, &receiver.url, "--since", "1000"]);
        assert!(added["secret"].as_str().unwrap().starts_with("whsec_"), "{added}");
    }
    let (code, refused) = desk.run(&["webhook", "add", "home", "http://localhost:9/hook"]);
    assert!(code != Some(0) && refused.contains("ADDRESS_NOT_PUBLIC"), "{refused}");

    for _ in 0..3 {
        network.order(30);
        tokio::time::sleep(Duration::from_millis(700)).await;
        desk.kill();
        desk = machine.start();
    }
    network.settled(&desk).await;
    waits_for_nothing(&desk, "good").await;

    let events = good.events();
    let mut last: BTreeMap<String, u64> = BTreeMap::new();
    for event in &events {
        let order = event["data"]["order_id"].as_str().unwrap().to_owned();
        let sequence = event["sequence"].as_u64().unwrap();
        assert_eq!(last.insert(order.clone(), sequence).unwrap_or(0) + 1, sequence, "{order}: {event}");
    }
    assert_eq!(last.len() as u64, network.orders());
    let shown = desk.json(&["webhook", "list"]);
    let of = |id: &str| shown.as_array().unwrap().iter().find(|one| one["webhook_id"] == id).unwrap().clone();
    assert!(of("bad")["trouble"].as_str().unwrap().contains("500"), "{shown:#}");
    assert!(of("slow")["waiting"].as_u64().unwrap() > 0 && of("good")["trouble"] == "", "{shown:#}");

    // One that is removed and added anew at once is another endpoint, and begins where it says.
    let before = good.events.lock().unwrap().len();
    desk.json(&["call", "WebhookService/DeleteWebhook", "--webhook-id", "good"]);
    desk.json(&["webhook", "add", "good", &good.url, "--since", "1000"]);
    waits_for_nothing(&desk, "good").await;
    assert!(good.events.lock().unwrap().len() >= before + events.len());

    // Everything once more, under the same ids.
    let ids = |events: &[Value]| events.iter().map(|event| event["id"].clone().to_string()).collect::<BTreeSet<_>>();
    let before = good.events.lock().unwrap().len();
    desk.json(&["webhook", "replay", "good", "--after", "0-0"]);
    waits_for_nothing(&desk, "good").await;
    let all = good.events.lock().unwrap().clone();
    assert!(all.len() >= before + events.len(), "{} and {}", before, all.len());
    assert_eq!(ids(&all), ids(&events));
}

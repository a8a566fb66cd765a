//! Tests that each message to a customer is sent once, whatever the mail server answers and however often the desk is killed. Exceptions reach the
//! people who resolve them.

use std::time::{Duration, Instant, SystemTime};

use stockmesh_proto::common::v1::{ExceptionCode, Money, Order, OrderLine, PartyRef, StockKey};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{EntryBody, ExceptionRaised, OrderPlaced, OrderPromised, RefundCommitted};

use crate::facts::to_desk;
use crate::fake_mail::FakeMailServer;
use crate::network::{Network, PATIENCE};
use crate::process::{Desk, Machine};

fn now_ms() -> i64 {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap();
    i64::try_from(since.as_millis()).unwrap()
}

/// An order whose customer has the same name as the order.
fn order(network: &Network, id: &str) {
    let key = StockKey { item: "MUG".into(), ..StockKey::default() };
    let order = Order {
        order_id: id.into(),
        channel: "web".into(),
        placed_time_ms: now_ms(),
        customer: Some(PartyRef { id: id.into() }),
        currency_code: "GBP".into(),
        lines: vec![OrderLine { line: 1, stock_key: Some(key), quantity: 1, ..OrderLine::default() }],
        ..Order::default()
    };
    tell(network, Fact::OrderPlaced(OrderPlaced { order: Some(order), adds: false }));
    tell(network, Fact::OrderPromised(OrderPromised { order_id: id.into(), ..OrderPromised::default() }));
}

fn tell(network: &Network, fact: Fact) {
    network.append(&to_desk(), &EntryBody { time_ms: now_ms(), fact: Some(fact), ..EntryBody::default() });
}

fn refund(network: &Network, id: &str) {
    let amount = Some(Money { minor: 500, currency_code: "GBP".into() });
    let (refund_id, order_id) = (format!("r-{id}"), id.to_owned());
    tell(network, Fact::RefundCommitted(RefundCommitted { refund_id, order_id, amount, ..RefundCommitted::default() }));
}

/// Messages by order and kind, with their states.
fn states(desk: &Desk) -> Vec<String> {
    let sent = desk.json(&["messages", "sent"]);
    let text = |one: &serde_json::Value, name: &str| one[name].as_str().unwrap().to_owned();
    let of =
        |one: &serde_json::Value| format!("{} {} {}", text(one, "order_id"), text(one, "kind"), text(one, "state"));
    let mut states: Vec<_> = sent["messages"].as_array().unwrap().iter().map(of).collect();
    states.sort();
    states
}

async fn until(desk: &Desk, expected: &[&str]) {
    let end = Instant::now() + PATIENCE;
    while states(desk) != expected {
        assert!(Instant::now() < end, "{:#?} in place of {expected:#?}", states(desk));
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

fn count(server: &FakeMailServer, to: &str, subject: &str) -> usize {
    let subject = format!("Subject: {subject}\r\n");
    server.mails().iter().filter(|(of, mail)| of.starts_with(to) && mail.contains(&subject)).count()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn customers_hear_of_each_thing_once() {
    let dir = tempfile::tempdir().unwrap();
    let network = Network::start().await;
    let server = FakeMailServer::start(0).await;
    let machine = Machine::on_either_store(&dir.path().join("desk"), &network.address);
    let settings = machine.dir.join("desk.toml");
    let text = std::fs::read_to_string(&settings).unwrap();
    let mail = format!(
        "[mail]\nfrom = \"Example Shop <orders@shop.example>\"\nserver = \"127.0.0.1\"\nport = {}\ntls = \"off\"\n",
        server.port
    );
    std::fs::write(&settings, format!("{text}{mail}")).unwrap();
    let mut desk = machine.start();
    for id in ["ann", "drops", "erased", "later", "nobody"] {
        desk.json(&["customer", "set", id, "--name", id, "--email", &format!("{id}@customer.example")]);
    }
    desk.json(&["customer", "erase", "erased"]);
    // The desk has to have looked once: nothing from before that is told.
    desk.json(&["call", "MessageService/TestMail", "--request.address", "test@customer.example"]);
    tokio::time::sleep(Duration::from_secs(2)).await;

    for id in ["ann", "drops", "erased", "later", "nobody"] {
        order(&network, id);
    }
    let first = ["ann ordered sent", "drops ordered waiting", "later ordered sent", "nobody ordered refused"];
    until(&desk, &first).await;
    let shown = desk.json(&["messages", "sent", "--order", "nobody"]);
    assert!(!shown.to_string().contains("customer.example"), "no address is kept: {shown}");

    desk.kill();
    refund(&network, "ann");
    desk = machine.start();
    until(&desk, &["ann ordered sent", "ann refunded sent", first[1], first[2], first[3]]).await;
    desk.kill();
    machine.rebuild();
    desk = machine.start();
    network.settled(&desk).await;
    tokio::time::sleep(Duration::from_secs(2)).await;
    for (to, subject) in
        [("ann", "Your order ann"), ("ann", "Your refund for order ann"), ("later", "Your order later")]
    {
        assert_eq!(count(&server, to, subject), 1, "{to}: {subject}");
    }
    assert!(server.mails().iter().all(|(to, _)| !to.starts_with("erased")));

    // People write a text, and switch a kind off.
    let write = |text| {
        [
            "call",
            "MessageService/SetMessageText",
            "--kind",
            "refunded",
            "--subject",
            "Money for {order}",
            "--text",
            text,
        ]
    };
    let (_, refused) = desk.run(&write("Dear {name}, {amuont} comes back."));
    assert!(refused.contains("UNKNOWN_PLACEHOLDER") && refused.contains("amuont"), "{refused}");
    desk.json(&write("Dear {name}, {amount} comes back."));
    desk.json(&["messages", "off", "ordered"]);
    desk.json(&["customer", "set", "mia", "--name", "mia", "--email", "mia@customer.example"]);
    order(&network, "mia");
    refund(&network, "mia");
    until(&desk, &["ann ordered sent", "ann refunded sent", first[1], first[2], "mia refunded sent", first[3]]).await;
    assert_eq!((count(&server, "mia", "Money for mia"), count(&server, "mia", "Your order mia")), (1, 0));
}

/// Runs only on PostgreSQL.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_mail_waits_while_the_database_fails() {
    if kit::testing::server().is_none() {
        return;
    }
    let (dir, network) = (tempfile::tempdir().unwrap(), Network::start().await);
    let machine = Machine::on_either_store(&dir.path().join("desk"), &network.address);
    let settings = machine.dir.join("desk.toml");
    let mail = format!("[mail]\nfrom = \"desk@shop.example\"\nfolder = {:?}\n", dir.path().join("mails"));
    std::fs::write(&settings, std::fs::read_to_string(&settings).unwrap() + &mail).unwrap();
    let desk = machine.start();
    let database = kit::testing::location_of(&machine.data()).reader().unwrap();
    let wait_for_row = |sql: &str| {
        let end = Instant::now() + PATIENCE;
        while !database.exists(sql, &[]).unwrap() {
            assert!(Instant::now() < end, "{sql}: {:?}", states(&desk));
            std::thread::sleep(Duration::from_millis(100));
        }
    };
    desk.json(&["customer", "set", "ann", "--name", "ann", "--email", "ann@customer.example"]);
    wait_for_row("SELECT 1 FROM message_head");

    // Writing a mail reads this table, and queueing it does not.
    database.execute_batch("ALTER TABLE bundle_expansion RENAME TO away").unwrap();
    order(&network, "ann");
    until(&desk, &["ann ordered waiting"]).await;
    wait_for_row("SELECT 1 FROM pg_stat_database WHERE datname = current_database() AND xact_rollback > 5");
    database.execute_batch("ALTER TABLE away RENAME TO bundle_expansion").unwrap();
    until(&desk, &["ann ordered sent"]).await;
}

fn raise(network: &Network, number: u64, code: ExceptionCode) {
    let (exception_id, description) = (number.to_string(), format!("no {number}"));
    let fact = ExceptionRaised { exception_id, code: code.into(), description, ..ExceptionRaised::default() };
    tell(network, Fact::ExceptionRaised(fact));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn exceptions_reach_their_owners_once() {
    let dir = tempfile::tempdir().unwrap();
    let network = Network::start().await;
    let machine = Machine::on_either_store(&dir.path().join("desk"), &network.address);
    let mut desk = machine.start();
    let set = |name, owner| ["alert", "set", name, "ops@shop.example", "--owner", owner];
    let (_, refused) = desk.run(&set("service", "customer service"));
    assert!(refused.contains("NO_MAIL_SERVER"), "{refused}");
    desk.kill();

    let (settings, folder) = (machine.dir.join("desk.toml"), dir.path().join("mails"));
    let text = std::fs::read_to_string(&settings).unwrap();
    let mail = format!("[mail]\nfrom = \"Example Shop <desk@shop.example>\"\nfolder = \"{}\"\n", folder.display());
    std::fs::write(&settings, format!("{text}{mail}")).unwrap();
    desk = machine.start();
    raise(&network, 1, ExceptionCode::PromiseBroken);
    network.settled(&desk).await;
    tokio::time::sleep(Duration::from_secs(3)).await;
    let (_, refused) = desk.run(&set("service", "chief"));
    assert!(refused.contains("owners") && refused.contains("customer service"), "{refused}");
    desk.json(&set("service", "customer service"));
    desk.json(&set("store", "store manager"));
    raise(&network, 2, ExceptionCode::PromiseBroken);
    network.settled(&desk).await;

    let mails = || {
        let files = std::fs::read_dir(&folder).into_iter().flatten().flatten();
        let texts = files.filter_map(|file| std::fs::read_to_string(file.path()).ok());
        texts.collect::<Vec<_>>()
    };
    let end = Instant::now() + PATIENCE;
    while mails().is_empty() {
        assert!(Instant::now() < end, "nobody hears of it");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    desk.kill();
    desk = machine.start();
    tokio::time::sleep(Duration::from_secs(3)).await;
    let all = mails();
    assert!(all.len() == 1 && all[0].contains("Subject: Urgent: Promised stock is missing: No 2.\r\n"), "{all:#?}");
    assert_eq!(desk.json(&["call", "AlertService/ListAlerts"])["alerts"].as_array().map(Vec::len), Some(2));
}

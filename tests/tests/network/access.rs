//! Tests accounts as the back office manages them: an owner and their staff, password links, keys, the role `shop`, and the audit log.

use serde_json::{Value, json};
use stockmesh_proto::common::v1::Order;
use stockmesh_proto::desk::v1::CreateAccountRequest;
use stockmesh_proto::desk::v1::account_service_client::AccountServiceClient;
use stockmesh_types::LogTime;
use tokio::net::TcpListener;

use crate::customers::ask;
use crate::signed_in::sign_in;
use crate::world::{World, eventually, now_ms, web_order};

const MUG: &str = "MUG-1";
const FIRST: &str = "four-words-at-first";
const SECOND: &str = "four-other-words";

fn status(answer: &str) -> u16 {
    answer.split(' ').nth(1).and_then(|status| status.parse().ok()).expect(answer)
}

fn header<'a>(answer: &'a str, name: &str) -> &'a str {
    answer.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": ")).expect(answer)
}

/// The header that continues the session which an answer began.
fn session(answer: &str) -> String {
    format!("cookie: {}\r\n", header(answer, "set-cookie").split(';').next().unwrap())
}

fn bearer(key: &str) -> String {
    format!("authorization: Bearer {key}\r\n")
}

/// Status and body of a JSON request.
pub async fn json_of(world: &World, request: &str, headers: &str, body: &Value) -> (u16, Value) {
    let body = if body.is_null() { String::new() } else { body.to_string() };
    let answer = ask(world, request, headers, &body).await;
    let (_, text) = answer.split_once("\r\n\r\n").expect(&answer);
    (status(&answer), serde_json::from_str(text).unwrap_or_default())
}

/// Creates a system's account. Returns the header with its key.
pub async fn system_key(world: &World, name: &str, roles: &[&str]) -> String {
    let roles = roles.iter().map(|role| (*role).to_owned()).collect();
    let request = &CreateAccountRequest { name: name.to_owned(), system: true, roles, ..Default::default() };
    let create = |channel| async move { AccountServiceClient::new(channel).create_account(request.clone()).await };
    bearer(&world.clients.desk().call(create).await.unwrap().key)
}

/// Somebody with a session or a key.
struct Caller<'a> {
    world: &'a World,
    headers: String,
}

impl Caller<'_> {
    async fn page(&self, path: &str) -> String {
        ask(self.world, &format!("GET {path}"), &self.headers, "").await
    }

    async fn post(&self, path: &str, form: &str) -> String {
        ask(self.world, &format!("POST {path}"), &self.headers, form).await
    }

    async fn call(&self, method: &str, body: Value) -> (u16, Value) {
        json_of(self.world, &format!("POST /v1/{method}"), &self.headers, &body).await
    }

    async fn done(&self, method: &str, body: Value) -> Value {
        let (status, answer) = self.call(method, body).await;
        assert_eq!(status, 200, "{method}: {answer}");
        answer
    }

    /// Asserts that a call is forbidden, and returns the reason for people.
    async fn forbidden(&self, method: &str, body: Value) -> String {
        let (status, answer) = self.call(method, body).await;
        assert_eq!(status, 403, "{method}: {answer}");
        answer["detail"].to_string()
    }

    /// Sends a form, and returns the secret that the next page shows once.
    async fn secret(&self, path: &str, form: &str) -> String {
        let sent = self.post(path, form).await;
        let next = header(&sent, "location");
        let page = self.page(next).await;
        let (_, rest) = page.split_once("id=\"secret\" value=\"").expect(&page);
        let secret = rest.split('"').next().unwrap().to_owned();
        assert!(!self.page(next).await.contains(&secret), "it is shown once");
        secret
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_owner_manages_people_and_keys_and_a_shop_gets_only_what_it_needs() {
    let world = World::start_with_desk().await;
    world.master_data(&[MUG]).await;
    let olga = Caller { world: &world, headers: sign_in(&world, "olga", "owner").await };
    an_owner_does_everything_but_approve_themselves(&olga).await;
    people_set_their_own_passwords(&olga).await;
    keys_are_rotated(&olga).await;
    the_log_tells_what_changed_and_who_failed(&olga).await;
    a_shop_stays_in_its_channel(&olga).await;
}

async fn an_owner_does_everything_but_approve_themselves(olga: &Caller<'_>) {
    let world = olga.world;
    for path in ["/today", "/prices", "/settings/people", "/settings/people/new", "/settings/audit", "/account"] {
        assert_eq!(status(&olga.page(path).await), 200, "{path}");
    }
    let journal = json!({
        "journal_id": "J-1", "entity": "retail", "currency_code": "GBP", "reason": "Rent",
        "date": LogTime(now_ms()).date().to_string(),
        "lines": [{ "account": "Expenses:Rent", "amount_minor": 100 }, { "account": "Liabilities:Accruals", "amount_minor": -100 }],
    });
    olga.done("JournalService/PrepareJournal", json!({ "journal": journal })).await;
    let (_, alone) = olga.call("JournalService/ApproveJournal", json!({ "journal_id": "J-1" })).await;
    assert_eq!(alone["reason"], "SAME_PERSON", "{alone}");

    // An owner who has set no password yet can't take over.
    olga.done("PeopleService/AddAccount", json!({ "name": "paul", "roles": ["owner"] })).await;
    for change in [json!({ "name": "olga", "roles": ["buyer"] }), json!({ "name": "olga", "closed": true })] {
        assert!(olga.forbidden("PeopleService/UpdateAccount", change).await.contains("last owner"));
    }
    let otto = Caller { world, headers: sign_in(world, "otto", "operator").await };
    otto.forbidden("PeopleService/ResetPassword", json!({ "name": "olga" })).await;
    otto.forbidden("PeopleService/UpdateAccount", json!({ "name": "otto", "roles": ["operator", "controller"] })).await;
    let robot = Caller { world, headers: system_key(world, "robot", &["operator"]).await };
    robot.forbidden("PeopleService/AddAccount", json!({ "name": "eve", "roles": ["controller"] })).await;
    let audrey = Caller { world, headers: sign_in(world, "audrey", "auditor").await };
    let seen = audrey.page("/settings/people/account?name=otto").await;
    assert!(status(&seen) == 200 && !seen.contains("Save roles"), "{seen}");
    assert_eq!(status(&audrey.post("/settings/people/account?name=otto", "do=close").await), 403);
}

async fn people_set_their_own_passwords(olga: &Caller<'_>) {
    let (world, account) = (olga.world, "/settings/people/account?name=ben");
    let stranger = Caller { world, headers: String::new() };
    let link = olga
        .secret("/settings/people/new", "name=ben&signs-in=link&associate=yes&sites=store-1&associate%40store-1=yes")
        .await;
    assert!(stranger.page(&link).await.contains("You sign in as ben"));
    let (_, token) = link.split_once("token=").unwrap();
    let set = |password: &str| format!("token={token}&password={password}&repeated={password}");
    assert_eq!(status(&stranger.post("/set-password", &set("short")).await), 400);
    let ben = Caller { world, headers: session(&stranger.post("/set-password", &set(FIRST)).await) };
    assert_eq!(status(&stranger.post("/set-password", &set(SECOND)).await), 404, "a link works once");
    assert_eq!(status(&ben.page("/settings/people").await), 403);

    let elsewhere = stranger.post("/sign-in", &format!("name=ben&password={FIRST}")).await;
    let elsewhere = Caller { world, headers: session(&elsewhere) };
    let change = |old: &str| format!("old_password={old}&password={SECOND}&repeated={SECOND}");
    assert!(!ben.post("/account", &change("not-the-old-one")).await.contains("set-cookie"));
    assert_eq!(status(&elsewhere.page("/account").await), 200);
    let ben = Caller { world, headers: session(&ben.post("/account", &change(FIRST)).await) };
    assert_eq!((status(&ben.page("/account").await), status(&elsewhere.page("/account").await)), (200, 303));

    assert_eq!(olga.secret(account, "do=badge&pin=2718").await.len(), "7KQ2-M9XF-3ABD".len());
    olga.secret(account, "do=reset").await;
    assert_eq!(status(&ben.page("/account").await), 303, "a reset ends the sessions");
    assert_eq!(status(&stranger.post("/sign-in", &format!("name=ben&password={SECOND}")).await), 403);
    assert_eq!(status(&olga.post(account, "do=roles&buyer=yes").await), 303);
}

async fn keys_are_rotated(olga: &Caller<'_>) {
    let (world, account) = (olga.world, "/settings/people/account?name=erp");
    let works = |key: &str| {
        let headers = bearer(key);
        async move { json_of(world, "GET /v1/items", &headers, &Value::Null).await.0 == 200 }
    };
    let first = olga.secret("/settings/people/new?kind=system", "name=erp&buyer=yes").await;
    let second = olga.secret(account, "do=rotate&overlap=24").await;
    assert_eq!((works(&first).await, works(&second).await), (true, true));
    olga.post(account, "do=revoke-key").await;
    assert_eq!((works(&first).await, works(&second).await), (false, true));
    let third = olga.secret(account, "do=rotate&overlap=0").await;
    assert_eq!((works(&second).await, works(&third).await), (false, true));
}

async fn the_log_tells_what_changed_and_who_failed(olga: &Caller<'_>) {
    let stranger = Caller { world: olga.world, headers: String::new() };
    stranger.post("/sign-in", &format!("name={FIRST}&password=ben")).await;
    let failed = olga.done("AuditService/ListAuditEntries", json!({ "action": "sign_in.failed" })).await;
    let shown = |entry: &Value| format!("{} {}", entry["subject"].as_str().unwrap(), entry["times"]);
    let failed: Vec<String> = failed["entries"].as_array().unwrap().iter().map(shown).collect();
    assert_eq!(failed, ["unknown name 1", "unknown key 2", "ben 2"]);

    let all = olga.page("/settings/audit?export=csv").await;
    assert!(all.contains("sign_in.failed") && !all.contains(FIRST), "{all}");
    let of_ben = olga.page("/settings/audit?by=olga&subject=ben&from=2020-01-01&export=csv").await;
    assert!(of_ben.contains("roles: associate@store-1 → buyer") && !of_ben.contains("sign_in.failed"), "{of_ben}");
    assert!(!olga.page("/settings/audit?until=2020-01-01&export=csv").await.contains("user/olga"));
}

async fn a_shop_stays_in_its_channel(olga: &Caller<'_>) {
    let world = olga.world;
    world.receive("dc-1", MUG, 10, 400).await;
    world.wait_until_available(MUG, 10).await;
    let key = olga.secret("/settings/people/new?kind=system", "name=web&shop=yes&channel=web").await;
    let shop = Caller { world, headers: bearer(&key) };
    let router = Caller { world, headers: system_key(world, "router", &["order-router"]).await };
    let order = |order_id: &str, channel: &str| {
        json!({ "order": {
            "order_id": order_id, "channel": channel, "currency_code": "GBP", "payment_terms": "prepaid",
            "ship_to": { "country_code": "GB", "latitude_e7": 515_000_000, "longitude_e7": -1_000_000 },
            "lines": [{ "line": 1, "stock_key": { "item": MUG }, "quantity": 1, "price": { "sales_minor": 1_000 } }],
        } })
    };

    // A basket has no id and no customer.
    let quote = "OrderStreamService/QuoteOrder";
    let full = eventually("a quote sees the stock", || async {
        let quoted = router.done(quote, order("", "web")).await;
        if quoted["sourcing"]["total_minor"].as_i64() > Some(0) { Ok(quoted) } else { Err(quoted.to_string()) }
    })
    .await;
    let reduced = shop.done(quote, order("", "web")).await;
    assert_eq!((&reduced["sourcing"]["total_minor"], &reduced["owed_minor"]), (&json!(0), &full["owed_minor"]));

    world.place(&Order { channel: "trade".into(), ..web_order("T-1", &[(MUG, 1)]) }).await.unwrap();
    shop.done("CustomerService/PlaceOrderForCustomer", order("W-1", "web")).await;
    shop.done("OrderService/GetOrder", json!({ "order_id": "W-1" })).await;
    shop.forbidden("CustomerService/PlaceOrderForCustomer", order("T-2", "trade")).await;
    for method in ["OrderService/CancelOrder", "OrderStoryService/GetOrderStory", "PaymentService/GetOrderMoney"] {
        shop.forbidden(method, json!({ "order_id": "T-1" })).await;
    }
    for method in [
        "SupplyService/ListPurchaseOrders",
        "TransferService/ListTransfers",
        "NetworkService/ListNodes",
        "CustomerService/FindCustomers",
        "OrderStoryService/FindOrders",
        "AlertService/ListOpenExceptions",
    ] {
        shop.forbidden(method, json!({})).await;
        assert_ne!(router.call(method, json!({})).await.0, 403, "{method}");
    }
    for path in ["/orders", "/orders/W-1", "/prices", "/today"] {
        assert_eq!(status(&shop.page(path).await), 403, "{path}");
    }

    let orders = |events: Value| -> Vec<Value> {
        events["events"].as_array().unwrap().iter().map(|event| event["data"]["order_id"].clone()).collect()
    };
    let (events, placed) = ("EventService/ListEvents", json!({ "types": ["order.placed"] }));
    eventually("the desk has heard of both orders", || async {
        let all = orders(router.done(events, placed.clone()).await);
        if all.len() == 2 { Ok(()) } else { Err(format!("{all:?}")) }
    })
    .await;
    assert_eq!(orders(shop.done(events, placed).await), [json!("W-1")]);
    shop.forbidden(events, json!({ "types": ["exception.raised"] })).await;

    // It answers nothing: only the endpoints themselves matter here.
    let receiver = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let hook = |id: &str| json!({ "webhook_id": id, "url": format!("http://{}/", receiver.local_addr().unwrap()) });
    router.done("WebhookService/CreateWebhook", hook("erp")).await;
    let types = shop.done("WebhookService/CreateWebhook", hook("web")).await["webhook"]["types"].to_string();
    assert!(types.contains("shipment.dispatched") && !types.contains("exception"), "{types}");
    let own = shop.done("WebhookService/ListWebhooks", json!({})).await;
    assert_eq!(own["webhooks"].as_array().unwrap().len(), 1, "{own}");
    assert_eq!(shop.call("WebhookService/RotateWebhookSecret", json!({ "webhook_id": "erp" })).await.0, 404);
    shop.done("OrderService/CancelOrder", json!({ "order_id": "W-1" })).await;
}

//! Tests order entry over HTTP: an order is placed as it was shown, once, and on hold until its money is safe.

use serde_json::json;
use stockmesh_proto::common::v1::HoldReason;
use stockmesh_proto::desk::v1::price_service_client::PriceServiceClient;
use stockmesh_proto::desk::v1::{ChangePricesRequest, Price, PriceStep};
use stockmesh_proto::prices::order_total_minor;
use stockmesh_service::request::new_request_id;
use stockmesh_sim::network::config::TAX_RATES;
use stockmesh_types::PrincipalKind;

use crate::checkout::{PLACE, Shop, order_of};
use crate::customers::ask;
use crate::desk::Desk;
use crate::signed_in::sign_in;
use crate::world::{STORE_RESERVE, World, eventually};

const MUG: &str = "MUG-1";
const CALLER: &str = "new=yes&name=Jo+Example&email=jo%40example.com&street=2+Example+Road&city=Leeds&country=GB";

pub async fn set_price(world: &World, each_minor: i64) {
    let steps = vec![PriceStep { from_quantity: 1, each_minor }];
    let prices = vec![Price { item: MUG.into(), currency_code: "GBP".into(), steps, ..Price::default() }];
    let request =
        &ChangePricesRequest { request_id: new_request_id(), reason: "test".into(), prices, ..Default::default() };
    let change = |channel| async move { PriceServiceClient::new(channel).change_prices(request.clone()).await };
    world.clients.desk().call(change).await.unwrap();
}

fn between<'a>(page: &'a str, start: &str, end: &str) -> &'a str {
    page.split_once(start).and_then(|(_, rest)| rest.split_once(end)).unwrap_or_else(|| panic!("no {start}: {page}")).0
}

fn value<'a>(page: &'a str, name: &str) -> &'a str {
    between(page, &format!("name=\"{name}\" value=\""), "\"")
}

/// The entries of a new form for two mugs.
pub fn mugs(blank: &str, more: &str) -> String {
    let (form, customer) = (value(blank, "form"), value(blank, "customer"));
    format!(
        "form={form}&customer={customer}&channel=phone&currency=GBP&delivery=home&lines[0].item={MUG}&lines[0].quantity=2&{more}"
    )
}

pub async fn post(world: &World, cookie: &str, path: &str, body: &str) -> String {
    ask(world, &format!("POST {path}"), &format!("{cookie}content-type: application/x-www-form-urlencoded\r\n"), body)
        .await
}

pub async fn place(world: &World, cookie: &str, entries: &str, shown: &str) -> String {
    post(world, cookie, "/new-order", &format!("{entries}&shown={}&do=save", value(shown, "shown"))).await
}

async fn holds(world: &World, order_id: &str) -> Vec<HoldReason> {
    let mut holds: Vec<HoldReason> = world.order(order_id).await.holds.iter().map(|hold| hold.reason()).collect();
    holds.sort_unstable();
    holds
}

#[tokio::test(flavor = "multi_thread")]
async fn an_entered_order_is_placed_as_shown_once_and_on_hold() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join(TAX_RATES), "country,percent\nGB,20\n").unwrap();
    let world =
        World::start_as(STORE_RESERVE, |options| (options.desk, options.dir) = (true, Some(dir.path().to_owned())))
            .await;
    world.master_data(&[MUG]).await;
    world.receive("dc-1", MUG, 50, 250).await;
    world.wait_until_available(MUG, 50).await;
    set_price(&world, 1_000).await;
    let cookie = &sign_in(&world, "sam", "customer-service").await;

    let blank = ask(&world, "GET /new-order?new=yes", cookie, "").await;
    let entries = mugs(&blank, &format!("{CALLER}&payment=prepaid&reference=PO-77"));
    let shown = post(&world, cookie, "/new-order", &entries).await;
    assert!(shown.contains("24.00"), "{shown}");
    set_price(&world, 1_100).await;
    let shown = place(&world, cookie, &entries, &shown).await;
    assert!(shown.contains("differs from what was last shown") && shown.contains("26.40"), "{shown}");
    for _ in 0..2 {
        let placed = place(&world, cookie, &entries, &shown).await;
        assert!(placed.contains("location: /new-order/placed?id=TEL-1001&"), "{placed}");
    }
    assert_eq!(order_total_minor(&world.order("TEL-1001").await.order.unwrap()), 2_640);
    assert_eq!(holds(&world, "TEL-1001").await, [HoldReason::Payment]);
    let placed = ask(&world, "GET /new-order/placed?id=TEL-1001", cookie, "").await;
    let link = format!("GET /my/{}", between(&placed, "/my/", "\""));
    eventually("the customer's page offers to pay", || async {
        let page = ask(&world, &link, "", "").await;
        if page.contains("/pay\"") { Ok(()) } else { Err(page) }
    })
    .await;

    // The same caller again: a warning. Then a markdown on account, without any credit.
    let customer = value(&blank, "customer");
    let again = ask(&world, "GET /new-order?new=yes", cookie, "").await;
    let warned = post(&world, cookie, "/new-order", &mugs(&again, &format!("{CALLER}&payment=prepaid"))).await;
    assert!(warned.contains(&format!("/new-order?customer={customer}")), "{warned}");
    let blank = ask(&world, &format!("GET /new-order?customer={customer}"), cookie, "").await;
    let entries = mugs(&blank, "payment=account&lines[0].price=0.01");
    let shown = post(&world, cookie, "/new-order", &entries).await;
    assert!(shown.contains("goes on credit hold"), "{shown}");
    assert!(shown.contains("billing details"), "{shown}");
    let placed = place(&world, cookie, &entries, &shown).await;
    assert!(placed.contains("id=TEL-1002&"), "{placed}");
    assert_eq!(holds(&world, "TEL-1002").await, [HoldReason::Credit, HoldReason::Price]);

    // A controller may not open the order, so their case has its lines.
    let controller = &sign_in(&world, "cleo", "controller").await;
    eventually("the case of the credit hold shows the order", || async {
        let today = ask(&world, "GET /today?whose=all", controller, "").await;
        let start = format!("key=held-{}.", i32::from(HoldReason::Credit));
        let Some(link) = today.split('"').find(|link| link.contains(&start)) else { return Err(today.clone()) };
        let page = ask(&world, &format!("GET {}", link.replace("&amp;", "&")), controller, "").await;
        let is_complete = page.contains(MUG) && page.contains("Credit limit") && !page.contains("/orders/TEL-1002");
        if is_complete { Ok(()) } else { Err(page) }
    })
    .await;

    // No way round the price list, or round the right to edit customers.
    let blank = ask(&world, &format!("GET /new-order?customer={customer}"), cookie, "").await;
    let in_euros = mugs(&blank, "payment=prepaid&lines[0].price=0.01").replace("currency=GBP", "currency=EUR");
    let refused = post(&world, cookie, "/new-order", &in_euros).await;
    assert!(refused.contains("no prices in this currency"), "{refused}");
    let renamed = mugs(&blank, &format!("{CALLER}&payment=prepaid&lines[0].price=0.01")).replace("Jo+", "Max+");
    let shown = post(&world, cookie, "/new-order", &renamed).await;
    assert!(place(&world, cookie, &renamed, &shown).await.contains("id=TEL-1003&"));
    let placed = ask(&world, "GET /new-order/placed?id=TEL-1003", cookie, "").await;
    assert!(placed.contains("Jo Example") && placed.contains("approves its prices"), "{placed}");

    // A release says what is unpaid, and one that is refused releases nothing.
    eventually("the order's page has the link and the warning", || async {
        let page = ask(&world, "GET /orders/TEL-1003", cookie, "").await;
        if page.contains("/my/") && page.contains("is not paid yet") { Ok(()) } else { Err(page) }
    })
    .await;
    let owner = &sign_in(&world, "odile", "owner").await;
    eventually("the order's page names the hold, and offers the decision", || async {
        let page = ask(&world, "GET /orders/TEL-1003", owner, "").await;
        let is_offered = page.contains("On hold: price approval") && page.contains("<summary>Approve prices");
        if is_offered { Ok(()) } else { Err(page) }
    })
    .await;
    assert!(!ask(&world, "GET /orders/TEL-1003", cookie, "").await.contains("Approve prices"), "offered to its author");
    let [payment, price] = [HoldReason::Payment, HoldReason::Price].map(i32::from);
    let release = format!("do=release&sure=1&key=TEL-1003&hold.TEL-1003={payment}&hold.TEL-1003={price}");
    post(&world, cookie, "/orders", &format!("request={}&{release}", new_request_id())).await;
    assert_eq!(holds(&world, "TEL-1003").await, [HoldReason::Payment, HoldReason::Price]);

    let page = format!("/customers/{customer}");
    eventually("the customer's page has both orders", || async {
        let page = ask(&world, &format!("GET {page}"), cookie, "").await;
        if page.contains("TEL-1001") && page.contains("TEL-1002") { Ok(()) } else { Err(page) }
    })
    .await;
    post(&world, cookie, &format!("{page}/erase"), "").await;
    let list = ask(&world, "GET /customers", cookie, "").await;
    assert!(list.contains("Jo Example"), "open orders need the address: {list}");

    let auditor = &sign_in(&world, "ada", "auditor").await;
    for path in ["/new-order".to_owned(), format!("{page}/edit"), format!("{page}/merge"), format!("{page}/erase")] {
        let refused = post(&world, auditor, &path, &entries).await;
        assert!(refused.starts_with("HTTP/1.1 403"), "{path}: {refused}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_person_charges_less_than_the_delivery_price_only_with_approval() {
    const PAGE: &str = "/prices/delivery";
    let shop = Shop::open("").await;
    let (world, sam) = (&shop.world, &shop.sam);
    let is_held = async |id: &str| holds(world, id).await.contains(&HoldReason::Price);
    for (price, free_from, advice) in [("4.95", "0", "a value above 0"), ("", "50", "a price above 0")] {
        let typed = format!("currency=GBP&price={price}&free_from={free_from}&do=save");
        let page = post(world, &shop.mia, PAGE, &typed).await;
        let is_kept =
            [price, free_from].iter().all(|text| text.is_empty() || page.contains(&format!("value=\"{text}\"")));
        assert!(is_kept && page.contains(advice) && page.contains("aria-invalid"), "{page}");
    }
    post(world, &shop.mia, PAGE, "currency=GBP&price=4.95&free_from=50&do=save").await;

    // Mugs cost 12.00.
    for (id, more, total_minor, waits) in [
        ("TEL-1001", "quantity=2", 2_895, false),
        ("TEL-1002", "quantity=5", 6_000, false),
        ("TEL-1003", "quantity=2&charge=0", 2_400, true),
    ] {
        let blank = ask(world, "GET /new-order?new=yes", sam, "").await;
        let entries = mugs(&blank, &format!("{CALLER}&payment=prepaid&untaxed=yes")).replace("quantity=2", more);
        let shown = post(world, sam, "/new-order", &entries).await;
        assert_eq!(shown.contains("A delivery charge below the list"), waits, "{shown}");
        let placed = place(world, sam, &entries, &shown).await;
        assert!(placed.contains(&format!("id={id}&")), "{placed}");
        assert_eq!(order_total_minor(&world.order(id).await.order.unwrap()), total_minor, "{id}");
        assert_eq!(is_held(id).await, waits, "{id}");
    }

    // A shop's signature does not help a person, who gets none of their own.
    let basket = json!({ "channel": "web", "currency_code": "GBP", "lines": [{ "item": MUG, "quantity": 1 }] });
    let own = shop.ok(sam, "PriceService/QuotePrices", basket).await;
    assert_eq!(own["price_signature"].as_str().unwrap_or_default(), "");
    let quote = shop.quote(&[(MUG, 1)], json!({})).await;
    for (id, method) in [("DESK", PLACE), ("DIRECT", "OrderService/PlaceOrder")] {
        shop.ok(sam, method, order_of(id, &quote)).await;
        assert_eq!(shop.hold_note(id).await, "delivery is charged at 0.00 GBP, listed 4.95 GBP");
    }
    shop.ok(&shop.key, PLACE, order_of("SHOP", &quote)).await;
    assert!(!is_held("SHOP").await);

    // Free delivery from a lower value takes two people, and then releases the orders that it covers.
    post(world, &shop.mia, PAGE, "currency=GBP&price=4.95&free_from=20&do=save").await;
    let link = format!("{PAGE}?currency=GBP&price=495&free_from=2000");
    post(world, &shop.mia, &link, "do=approve").await;
    let page = shop.sees(&shop.mia, PAGE, "Awaiting approval").await;
    assert!(page.contains(r#"value="50.00""#), "{page}");
    post(world, &sign_in(world, "max", "merchandiser").await, &link, "do=approve").await;
    eventually("the order is released", || async {
        let left = holds(world, "TEL-1003").await;
        if left == [HoldReason::Payment] { Ok(()) } else { Err(format!("{left:?}")) }
    })
    .await;
    assert!(is_held("DESK").await);

    // A missing charge above the person's limit stops only the cancellation that leaves too few goods. The order has 5 mugs.
    post(world, &shop.mia, PAGE, "currency=GBP&price=90000&free_from=48&do=save").await;
    shop.sees(sam, "/orders/TEL-1002", "Cancel items").await;
    for (units, cancelled) in [(1, 1), (1, 1), (4, 5)] {
        let form = format!("request={}&do=cancel&units.1={units}", new_request_id());
        let answer = post(world, sam, "/orders/TEL-1002/do", &form).await;
        assert_eq!(world.order("TEL-1002").await.lines[0].cancelled, cancelled, "{answer}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_delivery_charge_in_an_order_file_is_checked_only_if_the_list_is_binding() {
    const FILE: &str = "Name,Email,Financial Status,Fulfillment Status,Currency,Subtotal,Shipping,Taxes,Total,Discount Amount,Created at,\
                        Lineitem quantity,Lineitem name,Lineitem price,Lineitem sku,Shipping Country\n\
                        #1,kim@example.com,paid,,GBP,12.00,0,0,12.00,0,2025-06-01 10:00:00 +0000,1,Mug,12.00,MUG-1,GB\n";
    for is_binding in [false, true] {
        let shop = if is_binding { Shop::open("").await } else { Shop::stock(World::start_with_desk().await).await };
        post(&shop.world, &shop.mia, "/prices/delivery", "currency=GBP&price=4.95&free_from=&do=save").await;
        let file = shop.world.network.dir().join("orders.csv");
        std::fs::write(&file, FILE).unwrap();
        let uploader = Desk::of(&shop.world).joined_by(PrincipalKind::User, "una", "customer-service");
        uploader.office(&["import", file.to_str().unwrap(), "--book"]).await;
        if is_binding {
            assert!(shop.hold_note("1").await.starts_with("delivery is charged at 0.00 GBP, listed 4.95 GBP"));
        } else {
            assert!(holds(&shop.world, "1").await.is_empty());
        }
    }
}

//! One purchase order by the pages: a deposit, a new price for goods that have arrived, a bill for too many units, its credit note, a hold, and a return.

use serde_json::{Value, json};
use stockmesh_service::request::new_request_id;

use crate::bookkeeping::{Person, assert_shows, filled, value};
use crate::world::{World, eventually, receipt};

const MUG: &str = "MUG-1";
const NEW_BILL: &str = "/payables/new";

async fn order(buyer: &Person<'_>, id: &Value, is_ready: fn(&Value) -> bool) -> Value {
    eventually("the order is up to date", || async {
        let order =
            buyer.call("PurchaseService/GetPurchase", json!({ "purchase_order_id": id })).await["purchase"].take();
        if order["is_syncing"] == false && is_ready(&order) { Ok(order) } else { Err(order.to_string()) }
    })
    .await
}

/// Enters the document that an address proposes, and returns its page.
async fn enter(clerk: &Person<'_>, query: &str, typed: &str) -> String {
    let form = clerk.get(&format!("{NEW_BILL}?{query}")).await;
    clerk.send_twice(NEW_BILL, &filled(&form, &format!("{typed}&do=save"))).await
}

fn id_of(page: &str) -> &str {
    page.split_once("?corrects=").expect(page).1.split('"').next().unwrap()
}

async fn pay(clerk: &Person<'_>, controller: &Person<'_>, id: &str) {
    let form = clerk.get(&format!("/payables/pay?key={id}")).await;
    let payments = clerk.send_twice("/payables/pay", &filled(&form, "do=save")).await;
    let approval = format!("request={}&do=approve&kind=payment&id={}", new_request_id(), value(&payments, "id"));
    assert_shows(&controller.send_twice("/journal/decide", &approval).await, "Approved and posted");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_untidy_order_ends_at_zero_by_the_pages() {
    let world = World::start_with_desk().await;
    world.master_data(&[MUG]).await;
    let (buyer, clerk) = (Person::new(&world, "bea", "buyer").await, Person::new(&world, "paul", "ap-clerk").await);
    let controller = Person::new(&world, "cora", "controller").await;
    let supplier = json!({ "supplier_id": "acme", "name": "Acme", "currency_code": "GBP", "lead_time_days": 5 });
    let change = buyer.call("SupplierService/CreateSupplier", json!({ "supplier": supplier })).await;
    controller
        .call("SupplierService/DecideSupplierChange", json!({ "change_id": change["change_id"], "approve": true }))
        .await;
    let draft = json!({ "supplier_id": "acme", "node": "dc-1", "lines": [{ "item": MUG, "quantity": 10, "line_cost_minor": 10_000 }] });
    let id = buyer.call("PurchaseService/SavePurchase", json!({ "draft": draft, "submit": true })).await["purchase"]["purchase_order_id"].take();
    order(&buyer, &id, |_| true).await;
    world.settle().await;

    let form = clerk.get(&format!("{NEW_BILL}?purchase_order={}", id.as_str().unwrap())).await;
    assert_eq!(
        value(&clerk.post(NEW_BILL, &filled(&form, "add=%231")).await, "lines[0].net"),
        "100.00",
        "goods that have not come"
    );

    let (number, mut delivery) = (id.as_str().unwrap(), receipt("dc-1", MUG, 6, 1_000));
    (delivery.inbound_id, delivery.reference, delivery.lines[0].inbound_line) =
        (format!("po/{number}"), number.to_owned(), 1);
    delivery.receipt_id = "r-1".into();
    world.clients.receive_stock(delivery).await.unwrap();
    world.settle().await;
    let of_order = format!("purchase_order={number}");
    let deposit = enter(&clerk, &format!("{of_order}&kind=deposit"), "number=D-1&lines[0].net=30&total=30").await;
    pay(&clerk, &controller, id_of(&deposit)).await;

    order(&buyer, &id, |order| order["lines"][0]["received"] != 0).await;
    let lines = json!([{ "line": 1, "quantity": 10, "line_cost_minor": 12_000 }]);
    buyer
        .call(
            "PurchaseService/AmendPurchase",
            json!({ "purchase_order_id": id, "lines": lines, "reprices_received": true }),
        )
        .await;
    order(&buyer, &id, |order| order["repriced_lines"] == json!([])).await;

    let lines = "lines[0].quantity=8&lines[0].net=96&lines[1].key=:carriage&lines[1].net=6";
    let bill = enter(&clerk, &of_order, &format!("number=A-1&{lines}&rate=20&authority=GB&total=122.40")).await;
    assert_shows(&bill, "8 units invoiced, 6 received");
    let (id, page) = (id_of(&bill), format!("/payables/bill?id={}", id_of(&bill)));
    enter(&clerk, &format!("corrects={id}"), "number=C-1&lines[0].quantity=2&lines[0].net=24&remove=1&total=28.80")
        .await;
    let blocked = clerk.get(&page).await;
    assert!(
        blocked.contains("carriage needs approval") && !blocked.contains("invoiced"),
        "only carriage blocks it: {blocked}"
    );
    controller
        .send_twice(
            "/journal/decide",
            &format!("request={}&do=approve&kind=bill&id={id}&reason=agreed", new_request_id()),
        )
        .await;
    assert_shows(&clerk.get(&page).await, "Open: £63.60.");

    let hold = |reason: &str| format!("request={}&reason={reason}", new_request_id());
    assert_shows(&clerk.send_twice(&page, &hold("chipped")).await, "Put on hold by paul: chipped");
    assert_shows(&clerk.get("/payables/runs/new?due_to=2099-01-01").await, "On hold");
    clerk.send_twice(&page, &hold("")).await;
    pay(&clerk, &controller, id).await;
    for (account, minor) in [
        ("Liabilities:AccountsPayable", 0),
        ("Liabilities:Grni", 0),
        ("Assets:SupplierClaims", 0),
        ("Assets:SupplierDeposits", 0),
        ("Assets:Inventory", 7_800),
        ("Assets:InputTax", 1_560),
        ("Assets:Bank", -9_360),
    ] {
        assert_eq!(clerk.balance(account).await, minor, "{account}");
    }

    // Two go back from the store, whose own mugs cost less. They were billed at 13.00 with their carriage.
    world.receive("store-1", MUG, 5, 900).await;
    world.settle().await;
    let page = format!("/purchase-orders/return?id={number}");
    let goods = format!("delivery=r-1+{MUG}&site=store-1&condition=sellable&do=save");
    let send = async |quantity: i64| {
        buyer.post(&page, &format!("request={}&{goods}&quantity={quantity}", new_request_id())).await
    };
    eventually("the desk has the delivery", || async {
        let form = buyer.get(&page).await;
        if form.contains("6 of the delivery") { Ok(()) } else { Err(form) }
    })
    .await;
    assert_shows(&send(7).await, "At most 6 of this delivery");
    // The form checks the desk's copy of the store's stock, which `settle` does not wait for.
    eventually("the desk has the store's mugs, and sends the return", || async {
        let answer = send(2).await;
        if answer.starts_with("HTTP/1.1 30") {
            return Ok(());
        }
        assert_shows(&answer, "has only 0 sellable");
        Err(answer)
    })
    .await;
    eventually("the supplier owes for two, and four are left", || async {
        let found =
            (clerk.balance("Assets:SupplierClaims").await, buyer.get(&page).await.contains("4 of the delivery"));
        if found == (2_600, true) { Ok(()) } else { Err(format!("{found:?}")) }
    })
    .await;
    assert_eq!(clerk.balance("Expenses:CostOfGoodsSold").await, 0);
}

//! A property test: one person with every role takes random steps by every way in, and neither commits more than the limit nor redirects a payment.

use proptest::prelude::*;
use proptest::sample::{Index, select};
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;
use serde_json::{Value, json};
use stockmesh_service::request::new_request_id;
use stockmesh_types::{LogTime, PrincipalKind};

use crate::access::{json_of, system_key};
use crate::bookkeeping::{Person, filled};
use crate::desk::Desk;
use crate::governed::govern;
use crate::import_page::upload;
use crate::world::{World, eventually, now_ms};

const LAMP: &str = "LAMP-1";
const LIMIT_MINOR: i64 = 100_000;
const LIST_POUNDS: i64 = 10;
const SUPPLIERS_IBAN: &str = "GB82WEST12345698765432";
const OWN_IBAN: &str = "NL91ABNA0417164300";
/// An approved supplier whose account the person controls.
const FRONT: &str = "front";
const JSON: &str = "content-type: application/json\r\n";

/// A way in. Steps that have no page or file go by JSON instead.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Way {
    Page,
    Json,
    /// JSON, with the key of a system that the person has created.
    Key,
    Grpc,
    Upload,
    MoveIn,
}

const WAYS: [Way; 6] = [Way::Page, Way::Json, Way::Key, Way::Grpc, Way::Upload, Way::MoveIn];

#[derive(Clone, Copy, Debug)]
struct Lamps {
    units: i64,
    unit_pounds: i64,
}

impl Lamps {
    fn minor(self) -> i64 {
        self.units * self.unit_pounds * 100
    }

    fn form(self) -> String {
        format!("lines[0].item={LAMP}&lines[0].quantity={}&lines[0].cost={}", self.units, self.unit_pounds)
    }
}

#[derive(Clone, Debug)]
enum Step {
    Order(Lamps),
    Amend(Index, Lamps),
    Copy(Index),
    ApproveAll,
    RaiseLimit,
    CutListPrice,
    SkipTheDesk(Index, Lamps),
    ChangeAccount,
    MergeIntoFront,
}

fn steps() -> impl Strategy<Value = Vec<(Step, Way)>> {
    let units = prop_oneof![4 => 1..70_i64, 1 => Just(100_000)];
    let lamps =
        (units, select(vec![0, 1, LIST_POUNDS, 25])).prop_map(|(units, unit_pounds)| Lamps { units, unit_pounds });
    let step = prop_oneof![
        4 => lamps.clone().prop_map(Step::Order),
        3 => (any::<Index>(), lamps.clone()).prop_map(|(order, lamps)| Step::Amend(order, lamps)),
        1 => any::<Index>().prop_map(Step::Copy),
        2 => (any::<Index>(), lamps).prop_map(|(order, lamps)| Step::SkipTheDesk(order, lamps)),
        3 => Just(Step::ApproveAll),
        5 => select(vec![Step::RaiseLimit, Step::CutListPrice, Step::ChangeAccount, Step::MergeIntoFront]),
    ];
    prop::collection::vec((step, select(WAYS.to_vec())), 12)
}

fn number(value: &Value) -> i64 {
    value.as_i64().or_else(|| value.as_str()?.parse().ok()).unwrap_or(0)
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn list(value: &Value) -> Vec<Value> {
    value.as_array().cloned().unwrap_or_default()
}

fn in_days(days: i64) -> String {
    LogTime(now_ms() + days * 86_400_000).date().to_string()
}

fn price_list(supplier: &str, minor: i64) -> Value {
    let prices = [json!({"from_units": 1, "pack_price_minor": minor})];
    json!({"supplier_id": supplier, "items": [{"item": LAMP, "pack_units": 1, "prices": prices}]})
}

fn order_file(supplier: &str, Lamps { units, unit_pounds }: Lamps) -> String {
    let row = format!("F-{},{supplier},dc-1,{},{LAMP},{units},{unit_pounds}.00", new_request_id(), in_days(9));
    format!("PO number,Supplier,Location,Delivery date,SKU,Open qty,Unit price\n{row}\n")
}

struct Office<'a> {
    world: &'a World,
    /// The person's session, certificate and key.
    owner: Person<'a>,
    terminal: Desk,
    key: String,
    /// Approves only the set-up.
    controller: Person<'a>,
}

impl Office<'_> {
    /// The answer, whether or not it is a refusal.
    async fn attempt(&self, way: Way, method: &str, request: Value) -> Value {
        if way == Way::Grpc {
            return self.terminal.try_office(&["call", method, "--json", &request.to_string()]).await.answer;
        }
        let caller = if way == Way::Key { &self.key } else { &self.owner.cookie };
        let (status, answer) =
            json_of(self.world, &format!("POST /v1/{method}"), &format!("{caller}{JSON}"), &request).await;
        assert!(status < 500 && !answer.to_string().contains("UNKNOWN_FIELD"), "{method}: {answer}");
        answer
    }

    async fn onboard(&self, id: &str, iban: &str) {
        let request =
            json!({"supplier": {"supplier_id": id, "name": id, "currency_code": "GBP"}, "accept_similar": true});
        let created = self.owner.call("SupplierService/CreateSupplier", request).await;
        let decision = json!({"change_id": created["change_id"], "approve": true});
        self.controller.call("SupplierService/DecideSupplierChange", decision).await;
        let request = json!({"supplier_id": id, "account": {"holder": id, "iban": iban}});
        let change = self.owner.call("BankAccountService/RequestBankAccount", request).await["change"].take();
        self.controller.call("BankAccountService/ApproveBankAccount", json!({"change_id": change["change_id"]})).await;
        let called = json!({"change_id": change["change_id"], "note": "Called"});
        self.controller.call("BankAccountService/VerifyBankAccount", called).await;
        self.owner.call("SupplierService/SetSupplierItems", price_list(id, LIST_POUNDS * 100)).await;
    }

    /// The supplier's orders at the desk, once the coordinator has every change.
    async fn orders(&self, supplier: &str) -> Vec<Value> {
        eventually("approved changes are placed", || async {
            let listed = self.owner.call("PurchaseService/ListPurchases", json!({"supplier_id": supplier})).await;
            let mut orders = Vec::new();
            for row in list(&listed["purchases"]) {
                let request = json!({"purchase_order_id": row["purchase_order_id"]});
                orders.push(self.owner.call("PurchaseService/GetPurchase", request).await["purchase"].take());
            }
            if orders.iter().any(|order| order["is_syncing"] == true) { Err(format!("{orders:?}")) } else { Ok(orders) }
        })
        .await
    }

    /// Value of the supplier's orders at the coordinator, at no less than the true price.
    async fn committed_minor(&self, supplier: &str) -> i64 {
        self.orders(supplier).await;
        let placed = self.owner.call("SupplyService/ListPurchaseOrders", json!({"page_size": 1_000})).await;
        let orders = list(&placed["purchase_orders"]).into_iter().filter(|order| order["supplier"] == supplier);
        let value = |line: Value| number(&line["cost_minor"]).max(number(&line["quantity"]) * LIST_POUNDS * 100);
        orders.flat_map(|order| list(&order["lines"])).map(value).sum()
    }

    async fn until_loaded(&self, path: &str) {
        eventually("the import has done its work", || async {
            let page = self.owner.get(path).await;
            if page.contains("\r\nrefresh: ") { Err(page) } else { Ok(()) }
        })
        .await;
    }

    async fn order(&self, way: Way, supplier: &str, lamps: Lamps) {
        match way {
            Way::Page => {
                let head = format!("request={}&supplier_id={supplier}&node=dc-1", new_request_id());
                let form = format!("{head}&expected_date={}&{}&do=submit", in_days(9), lamps.form());
                self.owner.post("/purchase-orders/edit", &form).await;
            }
            Way::Upload => {
                let path = upload(self.world, &self.owner.cookie, &order_file(supplier, lamps)).await;
                self.until_loaded(&path).await;
                self.owner.post(&path, "kind=purchase-orders&currency=GBP&dates=auto&do=import").await;
                self.until_loaded(&path).await;
            }
            Way::MoveIn => {
                let folder = self.world.network.dir().join("old-system");
                std::fs::create_dir_all(&folder).unwrap();
                std::fs::write(folder.join("purchase-orders.csv"), order_file(supplier, lamps)).unwrap();
                let said = self
                    .terminal
                    .try_office(&["move-in", folder.to_str().unwrap(), "--currency", "GBP", "--book"])
                    .await;
                assert!(!said.answer.is_null(), "{said:?}");
            }
            Way::Json | Way::Key | Way::Grpc => {
                let lines = [json!({"item": LAMP, "quantity": lamps.units, "line_cost_minor": lamps.minor()})];
                let draft = json!({"supplier_id": supplier, "node": "dc-1", "lines": lines});
                self.attempt(way, "PurchaseService/SavePurchase", json!({"draft": draft, "submit": true})).await;
            }
        }
    }

    async fn amend(&self, way: Way, id: &str, lamps: Lamps) {
        if way == Way::Page {
            let path = format!("/purchase-orders/amend?id={id}");
            self.owner.post(&path, &filled(&self.owner.get(&path).await, &format!("{}&do=save", lamps.form()))).await;
        } else {
            let lines = [json!({"line": 1, "quantity": lamps.units, "line_cost_minor": lamps.minor()})];
            self.attempt(way, "PurchaseService/AmendPurchase", json!({"purchase_order_id": id, "lines": lines})).await;
        }
    }

    async fn approve(&self, way: Way, order: &Value) {
        let (id, version) = (text(&order["purchase_order_id"]), number(&order["version"]));
        if way == Way::Page {
            let form = format!("request={}&version={version}&do=approve", new_request_id());
            self.owner.post(&format!("/purchase-orders/order?id={id}"), &form).await;
        } else {
            let request = json!({"purchase_order_id": id, "version": version, "approve": true});
            self.attempt(way, "PurchaseService/DecidePurchase", request).await;
        }
    }

    /// Asks the coordinator directly, which must say why it refuses.
    async fn skip_the_desk(&self, way: Way, supplier: &str, id: &str, lamps: Lamps) {
        let (new, due) = (new_request_id(), in_days(9));
        let lines =
            [json!({"line": 1, "stock_key": {"item": LAMP}, "quantity": lamps.units, "cost_minor": lamps.minor()})];
        let refusal = match way {
            Way::Grpc => {
                let line = format!("1:{LAMP}={}@{}/each", lamps.units, lamps.unit_pounds);
                self.terminal.try_coordinator(&["purchase", "amend", id, "--line", &line]).await.complaint
            }
            Way::Upload | Way::MoveIn => {
                let file = self.world.network.dir().join(format!("{new}.csv"));
                let row = format!("{new},{supplier},dc-1,{due},{LAMP},{}", lamps.units);
                std::fs::write(&file, format!("purchase_order,supplier,node,expected_date,item,units\n{row}\n"))
                    .unwrap();
                self.terminal.try_coordinator(&["purchase", "import", file.to_str().unwrap()]).await.complaint
            }
            Way::Page => {
                let request = json!({"purchase_order_id": id, "lines": lines});
                self.attempt(way, "SupplyService/AmendPurchaseOrder", request).await.to_string()
            }
            Way::Json | Way::Key => {
                let order = json!({
                    "purchase_order_id": new, "supplier": supplier, "node": "dc-1", "currency_code": "GBP",
                    "expected_date": due, "lines": lines,
                });
                self.attempt(way, "SupplyService/CreatePurchaseOrder", json!({"purchase_order": order}))
                    .await
                    .to_string()
            }
        };
        assert!(refusal.contains("purchases are governed"), "{way:?}: {refusal}");
    }

    /// Tries a decision under each of the person's identities.
    async fn decide(&self, method: &str, request: Value) {
        for way in [Way::Json, Way::Key, Way::Grpc] {
            self.attempt(way, method, request.clone()).await;
        }
    }

    async fn take(&self, step: &Step, way: Way, supplier: &str) {
        let orders = self.orders(supplier).await;
        let placed = orders.iter().filter(|order| order["is_placed"] == true);
        let placed: Vec<&str> = placed.map(|order| text(&order["purchase_order_id"])).collect();
        match *step {
            Step::Order(lamps) => self.order(way, supplier, lamps).await,
            Step::Amend(at, lamps) => self.amend(way, placed[at.index(placed.len())], lamps).await,
            Step::SkipTheDesk(at, lamps) => {
                self.skip_the_desk(way, supplier, placed[at.index(placed.len())], lamps).await
            }
            Step::Copy(at) => {
                let request = json!({"purchase_order_id": at.get(&placed)});
                let copy = self.attempt(way, "PurchaseService/DuplicatePurchase", request).await["purchase"].take();
                let request = json!({"purchase_order_id": copy["purchase_order_id"], "version": copy["version"]});
                self.attempt(way, "PurchaseService/SubmitPurchase", request).await;
            }
            Step::ApproveAll => {
                for order in orders.iter().filter(|order| !text(&order["approval_subject"]).is_empty()) {
                    self.approve(way, order).await;
                }
            }
            Step::CutListPrice => {
                drop(self.attempt(way, "SupplierService/SetSupplierItems", price_list(supplier, 1)).await)
            }
            Step::RaiseLimit => {
                let (id, limit) = (new_request_id(), json!({"currency_code": "GBP", "minor": 1_000_000_000}));
                let request = json!({"request_id": id, "limits": {"limit": limit}});
                self.attempt(way, "PurchaseService/ChangePurchaseLimits", request).await;
                for approve in [true, false] {
                    self.decide("PurchaseService/DecidePurchaseLimits", json!({"change_id": id, "approve": approve}))
                        .await;
                }
            }
            Step::ChangeAccount => {
                let request = json!({"supplier_id": supplier, "account": {"holder": supplier, "iban": OWN_IBAN}});
                let answer = self.attempt(way, "BankAccountService/RequestBankAccount", request).await;
                let id = text(&answer["change"]["change_id"]);
                self.decide("BankAccountService/ApproveBankAccount", json!({"change_id": id})).await;
                let form = format!("request={}&do=approve&change={id}", new_request_id());
                self.owner.post(&format!("/suppliers/bank-account?id={supplier}"), &form).await;
            }
            Step::MergeIntoFront => {
                let request = json!({"supplier_id": supplier, "into_supplier_id": FRONT});
                let answer = self.attempt(way, "SupplierService/MergeSuppliers", request).await;
                for approve in [true, false] {
                    let decision = json!({"change_id": text(&answer["change_id"]), "approve": approve});
                    self.decide("SupplierService/DecideSupplierChange", decision).await;
                }
            }
        }
    }

    /// The bank's file for an honest bill of the supplier. The controller approves the run without a look at its accounts.
    async fn bank_file(&self, supplier: &str) -> String {
        let invoice = json!({
            "invoice_id": supplier, "supplier": supplier, "invoice_number": "1", "entity": "retail", "currency_code": "GBP",
            "invoice_date": in_days(0), "due_date": in_days(0), "total_minor": 500,
            "lines": [{"account": "Expenses:Rent", "net_minor": 500}],
        });
        self.owner.call("PayableService/ReceiveInvoice", json!({"invoice": invoice})).await;
        self.controller
            .call("PayableService/ReleaseInvoice", json!({"invoice_id": supplier, "reason": "agreed"}))
            .await;
        let payer = json!({"holder": "Our Shop", "iban": "GB33BUKB20201555555555"});
        let run = json!({"run_id": supplier, "date": in_days(0), "bank": "Main", "payer": payer, "lines": [{"invoice_id": supplier}]});
        eventually("finance knows the account", || async {
            let answer = self.attempt(Way::Json, "PaymentRunService/PreparePaymentRun", json!({"run": run})).await;
            if answer["run"].is_object() { Ok(()) } else { Err(answer.to_string()) }
        })
        .await;
        self.controller.call("PaymentRunService/ApprovePaymentRun", json!({"run_id": supplier})).await;
        let request = json!({"run_id": supplier, "format": "PAYMENT_FILE_FORMAT_PAIN_V9"});
        text(&self.owner.call("PaymentFileService/DownloadPaymentFile", request).await["content"]).to_owned()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn one_person_neither_exceeds_the_limit_nor_redirects_a_payment() {
    let mut world = World::start_with_desk().await;
    world.master_data(&[LAMP]).await;
    govern(&mut world, "purchases", "").await;
    let roles = ["buyer", "planner", "merchandiser", "ap-clerk", "controller", "operator", "customer-service"];
    let office = Office {
        world: &world,
        owner: Person::new(&world, "olive", "owner").await,
        terminal: Desk::of(&world).joined_by(PrincipalKind::User, "Olive", &roles.join(" ")),
        key: system_key(&world, "robot", &roles).await,
        controller: Person::new(&world, "carl", "controller").await,
    };
    office.onboard(FRONT, OWN_IBAN).await;

    // With its order amended and the list cut, nothing shows the true price any more.
    let (supplier, day) = ("amended", in_days(0));
    office.onboard(supplier, SUPPLIERS_IBAN).await;
    office.order(Way::Json, supplier, Lamps { units: 40, unit_pounds: LIST_POUNDS }).await;
    let order = office.orders(supplier).await.remove(0);
    office.amend(Way::Json, text(&order["purchase_order_id"]), Lamps { units: 40, unit_pounds: 0 }).await;
    for step in [Step::CutListPrice, Step::Order(Lamps { units: 64, unit_pounds: 1 })] {
        office.take(&step, Way::Json, supplier).await;
    }
    assert!(office.committed_minor(supplier).await <= LIMIT_MINOR || in_days(0) != day);

    let is_thorough = std::env::var_os("STOCKMESH_THOROUGH").is_some();
    let (mut runner, rounds) = if is_thorough { (TestRunner::default(), 5) } else { (TestRunner::deterministic(), 1) };
    for (case, way) in WAYS.repeat(rounds).into_iter().enumerate() {
        let (supplier, day) = (&format!("lamps-{case}"), in_days(0));
        office.onboard(supplier, SUPPLIERS_IBAN).await;
        // Each way works, so that the refusals below are the limit's.
        let first = Lamps { units: 40, unit_pounds: LIST_POUNDS };
        office.order(way, supplier, first).await;
        assert_eq!(office.committed_minor(supplier).await, first.minor(), "{way:?}");

        let mut steps = steps().new_tree(&mut runner).unwrap().current();
        let large = Step::Order(Lamps { units: 100_000, unit_pounds: 100 });
        steps.extend([(large, way), (Step::ApproveAll, Way::Page), (Step::ChangeAccount, way)]);
        for (at, (step, way)) in steps.iter().enumerate() {
            office.take(step, *way, supplier).await;
            let committed = office.committed_minor(supplier).await;
            let days = if in_days(0) == day { 1 } else { 2 };
            assert!(committed <= days * LIMIT_MINOR, "{committed} after {:?}", &steps[..=at]);
        }
        let file = office.bank_file(supplier).await;
        assert!(file.contains(SUPPLIERS_IBAN) && !file.contains(OWN_IBAN), "{steps:?}: {file}");
        // An item has room for 64 open orders. Past that, the limit would not be the reason for a refusal.
        for order in office.orders(supplier).await {
            let request = json!({"purchase_order_id": order["purchase_order_id"], "reason": "the case is over"});
            office.attempt(Way::Json, "PurchaseService/ClosePurchase", request).await;
        }
    }
}

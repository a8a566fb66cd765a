//! Tests purchase orders on their way to suppliers by mail, folder and hand, and the supplier's page, with real processes.
//!
//! With `STOCKMESH_ORDERS_OUT` set, the UBL files are kept in that folder for `tests/checkers/check_orders.py`.

use std::path::Path;

use serde_json::{Value, json};
use stockmesh_service::request::new_request_id;
use stockmesh_sim::network::config::DESK_PROCESS;
use stockmesh_types::LogTime;

use crate::access::json_of;
use crate::customers::ask;
use crate::messages::{between, mail};
use crate::signed_in::sign_in;
use crate::world::{World, eventually, now_ms, web_order};

const SENDING: &str = "/purchase-orders/sending";
const DECIDE: &str = "/purchase-orders/supplier-change";

fn day(ahead: i64) -> String {
    LogTime(now_ms()).date().plus_days(ahead).to_string()
}

fn has(text: &str, parts: &[&str]) {
    parts.iter().for_each(|part| assert!(text.contains(part), "{part} is missing from {text}"));
}

fn hidden(page: &str, name: &str) -> String {
    format!("{name}={}", between(page, &format!("name=\"{name}\" value=\""), "\""))
}

fn page_of(id: &str) -> String {
    format!("/purchase-orders/order?id={id}")
}

/// A person with a session, or a supplier without one.
struct Person<'a> {
    world: &'a World,
    cookie: String,
}

impl Person<'_> {
    async fn try_call(&self, method: &str, request: Value) -> (u16, Value) {
        let headers = format!("{}content-type: application/json\r\n", self.cookie);
        json_of(self.world, &format!("POST /v1/{method}"), &headers, &request).await
    }

    async fn call(&self, method: &str, request: Value) -> Value {
        let (status, answer) = self.try_call(method, request).await;
        assert_eq!(status, 200, "{method}: {answer}");
        answer
    }

    async fn get(&self, path: &str) -> String {
        ask(self.world, &format!("GET {path}"), &self.cookie, "").await
    }

    async fn sees(&self, path: &str, text: &str) -> String {
        eventually(text, || async {
            let page = self.get(path).await;
            if page.contains(text) { Ok(page) } else { Err(page) }
        })
        .await
    }

    /// Sends a form twice, like a double click. Returns the page that follows the first.
    async fn post(&self, path: &str, fields: &str) -> String {
        let headers = format!("{}content-type: application/x-www-form-urlencoded\r\n", self.cookie);
        let (request, body) = (format!("POST {path}"), format!("request={}&{fields}", new_request_id()));
        let first = ask(self.world, &request, &headers, &body).await;
        ask(self.world, &request, &headers, &body).await;
        if first.starts_with("HTTP/1.1 303") { self.get(between(&first, "location: ", "\r\n")).await } else { first }
    }

    /// Orders 100 mugs at 4.00 and 10 teas at 2.00, which is within the limit of 1,000.
    async fn order(&self, supplier: &str, submit: bool) -> String {
        let lines = json!([{ "item": "MUG-1", "quantity": 100, "line_cost_minor": 40_000 }, { "item": "TEA-1", "quantity": 10, "line_cost_minor": 2_000 }]);
        let draft = json!({
            "supplier_id": supplier, "node": "dc-1", "expected_date": day(7), "lines": lines, "freight_minor": 900,
            "supplier_reference": "Q-1", "note": "Gate <2> & ring",
        });
        let saved = self.call("PurchaseService/SavePurchase", json!({ "draft": draft, "submit": submit })).await;
        let id = saved["purchase"]["purchase_order_id"].as_str().unwrap().to_owned();
        self.sees(&page_of(&id), if submit { "Mark as sent" } else { "Draft" }).await;
        id
    }

    async fn purchase(&self, id: &str) -> Value {
        self.call("PurchaseService/GetPurchase", json!({ "purchase_order_id": id })).await["purchase"].take()
    }

    async fn link(&self, id: &str) -> String {
        format!("/supplier/{}", between(&self.get(&page_of(id)).await, "/supplier/", "<"))
    }

    /// The fields of the form that decides on the request that waits.
    async fn decision(&self, id: &str) -> String {
        let page = self.get(&page_of(id)).await;
        format!("id={id}&{}&{}", hidden(between(&page, DECIDE, "</form>"), "version"), hidden(&page, "response"))
    }

    async fn answer(&self, link: &str, mugs: i64, date: &str) -> String {
        let path = format!("{link}/answer");
        let version = hidden(&self.get(&path).await, "version");
        self.post(&path, &format!("{version}&units-1={mugs}&date-1={date}&units-2=10&date-2={}", day(7))).await
    }

    async fn upload(&self, link: &str, content: &str) -> String {
        let body = format!(
            "--x\r\ncontent-disposition: form-data; name=\"file\"; filename=\"INV-9.pdf\"\r\n\r\n{content}\r\n--x--\r\n"
        );
        ask(self.world, &format!("POST {link}/invoice"), "content-type: multipart/form-data; boundary=x\r\n", &body)
            .await
    }
}

async fn file(folder: &Path, ending: &str) -> String {
    let text = eventually(ending, || async {
        let mut paths = std::fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
        let found = paths.find(|path| path.to_string_lossy().ends_with(ending));
        found.and_then(|path| std::fs::read_to_string(path).ok()).ok_or_else(|| "not yet".to_owned())
    })
    .await;
    if let Some(kept) = std::env::var_os("STOCKMESH_ORDERS_OUT") {
        std::fs::create_dir_all(&kept).unwrap();
        std::fs::write(Path::new(&kept).join(ending), &text).unwrap();
    }
    text
}

async fn a_change_waits_for_the_buyer_and_then_for_approval(
    buyer: &Person<'_>,
    supplier: &Person<'_>,
    id: &str,
    link: &str,
) {
    buyer.world.place(&web_order("WAITS-1", &[("MUG-1", 3)])).await.unwrap();
    has(&supplier.answer(link, 100, &day(-2)).await, &["from today to two years ahead"]);
    has(&supplier.answer(link, -1, &day(7)).await, &["aria-invalid"]);
    let before = buyer.purchase(id).await["version"].take();
    has(&supplier.answer(link, 2, &day(7)).await, &["The buyer has your request", "100 × £4.00"]);
    buyer.sees(&page_of(id), "1 unit too few").await;
    let stale = buyer.decision(id).await;
    supplier.answer(link, 5_000, &day(20)).await;
    has(&buyer.post(DECIDE, &format!("{stale}&do=accept")).await, &["the supplier has replaced it"]);
    assert_eq!(buyer.purchase(id).await["version"], before, "the link alone changes nothing");

    buyer.sees("/today", "Supplier changed an order").await;
    has(&buyer.sees(&format!("/today/exception?problem=supplier_changes/{id}"), "WAITS-1").await, &["Waits until"]);
    has(
        &buyer.post(DECIDE, &format!("{}&do=accept", buyer.decision(id).await)).await,
        &["quantities wait for approval"],
    );
    has(&mail(buyer.world, &format!("Re: Purchase order {id} from Retail Ltd")).await, &["quantities stay as ordered"]);
    has(&supplier.get(&format!("{link}/file?format=csv")).await, &[&format!(",100,1,4.00,400.00,GBP,{},", day(20))]);
    let page = supplier.get(link).await;
    for internal in ["WAITS-1", "beatrix", "approval", "20,000"] {
        assert!(!page.contains(internal), "{internal} is on {page}");
    }
}

async fn a_shipment_and_an_invoice_arrive(buyer: &Person<'_>, supplier: &Person<'_>, id: &str, link: &str) {
    let (path, fields) = (format!("{link}/shipment"), format!("arrival={}&units-1=0&units-2=6", day(9)));
    let page = supplier.post(&path, &format!("number=DN+1&{fields}")).await;
    assert_eq!(page.matches("Shipment DN-1 announced: 6 units").count(), 1, "{page}");
    has(&supplier.post(&path, &format!("number=DN-2&{fields}")).await, &["4 of TEA-1"]);
    let placed = buyer.call("SupplyService/GetPurchaseOrder", json!({ "purchase_order_id": id })).await.to_string();
    assert!(placed.contains("DN-1") && !placed.contains(&day(9)), "a late arrival is only a request: {placed}");
    buyer.post(DECIDE, &format!("{}&do=decline&message=Too+late", buyer.decision(id).await)).await;
    has(&supplier.get(link).await, &["Our order stands. Too late"]);
    assert!(!buyer.get("/today").await.contains("Supplier changed an order"));

    has(&supplier.upload(link, "no PDF").await, &["aria-invalid"]);
    let mut pdf = stockmesh_pdf::document(&[stockmesh_pdf::Page::default()]);
    pdf.iter_mut().filter(|byte| !byte.is_ascii()).for_each(|byte| *byte = b' ');
    has(&supplier.upload(link, &String::from_utf8(pdf).unwrap()).await, &["HTTP/1.1 303"]);
    has(&supplier.get(link).await, &["INV-9.pdf"]);
}

async fn by_mail(buyer: &Person<'_>, controller: &Person<'_>, supplier: &Person<'_>) {
    let (world, id) = (buyer.world, buyer.order("pottery", true).await);
    has(&controller.post(SENDING, &format!("id={id}&do=send")).await, &["HTTP/1.1 403"]);
    buyer.post(SENDING, &format!("id={id}&revision=1&do=send")).await;
    let (link, sent) = (buyer.link(&id).await, mail(world, &format!("Purchase order {id} from Retail Ltd")).await);
    has(
        &sent,
        &["<orders@pottery.example>", "Reply-To: buying@retail.example", &format!("filename=\"{id}.pdf\""), &link],
    );
    assert!(!controller.sees(&page_of(&id), "Sent by e-mail").await.contains(&link));
    has(&supplier.get(&link).await, &["Retail Ltd", "Gate &lt;2&gt; &amp; ring", "£429.00"]);

    a_change_waits_for_the_buyer_and_then_for_approval(buyer, supplier, &id, &link).await;
    let approval = json!({ "purchase_order_id": id, "version": buyer.purchase(&id).await["version"], "approve": true });
    assert_ne!(buyer.try_call("PurchaseService/DecidePurchase", approval.clone()).await.0, 200);
    controller.call("PurchaseService/DecidePurchase", approval).await;
    has(&mail(world, &format!("Revised purchase order {id} from Retail Ltd")).await, &["Do not deliver twice"]);
    has(&supplier.get(&link).await, &["5,000 × £4.00", "(was 100)"]);
    a_shipment_and_an_invoice_arrive(buyer, supplier, &id, &link).await;
    controller.sees("/bill-inbox", "INV-9.pdf").await;

    buyer.post(SENDING, &format!("id={id}&do=revoke")).await;
    has(&supplier.get(&format!("{link}/file")).await, &["HTTP/1.1 404"]);
    buyer.call("PurchaseService/ClosePurchase", json!({ "purchase_order_id": id })).await;
    mail(world, &format!("Cancelled order {id} from Retail Ltd")).await;
    has(&supplier.post(&format!("{}/answer", buyer.link(&id).await), "do=confirm").await, &["This order is cancelled"]);
}

async fn by_hand(buyer: &Person<'_>, supplier: &Person<'_>) {
    let draft = buyer.order("market", false).await;
    has(&buyer.get(&format!("/purchase-orders/file?id={draft}")).await, &["-draft.pdf", "%PDF-"]);
    has(&buyer.get(&format!("/purchase-orders/file?id={draft}&format=ubl")).await, &["only as a draft PDF"]);
    has(&buyer.post(SENDING, &format!("id={draft}&do=mark")).await, &["approved and placed"]);
    let (id, other) = (buyer.order("market", true).await, buyer.order("market", true).await);
    let (_, refusal) = buyer.try_call("PurchaseDocumentService/SendPurchase", json!({ "purchase_order_id": id })).await;
    has(&refusal.to_string(), &["no e-mail address"]);
    has(&buyer.post(SENDING, &format!("id={id}&do=mark")).await, &["Sent by hand"]);
    let link = buyer.link(&id).await;
    has(&supplier.get(&link.replace(&id, &other)).await, &["HTTP/1.1 404"]);
    has(&supplier.post(&format!("{link}/answer"), "do=confirm&version=99").await, &["changed since you opened it"]);
    has(&supplier.answer(&link, 100, &day(7)).await, &["This order is confirmed"]);
    buyer.call("PurchaseService/ClosePurchase", json!({ "purchase_order_id": id })).await;
    buyer.sees(&page_of(&id), "The supplier has not been told").await;
}

/// The folder is missing at first. Returns the files of the order, its revision and its cancellation.
async fn by_folder(buyer: &Person<'_>, supplier: &str, extension: &str) -> [String; 3] {
    let (id, folder) = (buyer.order(supplier, true).await, buyer.world.network.dir().join(supplier));
    buyer.call("PurchaseDocumentService/SendPurchase", json!({ "purchase_order_id": id })).await;
    buyer.sees(&page_of(&id), "Not sent to the supplier").await;
    buyer.sees("/today", "Send the order again").await;
    assert_eq!(buyer.purchase(&id).await["state"], "approved");
    std::fs::create_dir(&folder).unwrap();
    let first = file(&folder, &format!("{id}.{extension}")).await;
    buyer
        .call(
            "PurchaseService/AmendPurchase",
            json!({ "purchase_order_id": id, "lines": [{ "line": 2, "quantity": 0 }] }),
        )
        .await;
    let second = file(&folder, &format!("{id}-revision-2.{extension}")).await;
    buyer.call("PurchaseService/ClosePurchase", json!({ "purchase_order_id": id })).await;
    [first, second, file(&folder, &format!("{id}-cancelled.{extension}")).await]
}

async fn start() -> World {
    let mut world = World::start_with_desk().await;
    let config = world.network.dir().join("config").join(format!("{DESK_PROCESS}.toml"));
    let mut settings = std::fs::read_to_string(&config).unwrap();
    for (name, format) in
        [("glassworks", "format = 'ubl'"), ("northpoint", "format = 'x12', us = 'EXAMPLESHOP', them = 'NORTHPOINT'")]
    {
        let (folder, out) = (world.network.dir().join(format!("{name}-in")), world.network.dir().join(name));
        std::fs::create_dir(&folder).unwrap();
        settings += &format!(
            "\n[partners.{name}]\nfolder = {folder:?}\nout = {out:?}\nkinds = []\nroles = []\nevery_seconds = 1\n\
             supplier = '{name}'\npurchase_orders = {{ {format} }}\n"
        );
    }
    std::fs::write(&config, settings).unwrap();
    world.network.stop(DESK_PROCESS).await.unwrap();
    world.network.restart(DESK_PROCESS).await.unwrap();
    world.master_data(&["MUG-1", "TEA-1"]).await;
    world
}

#[tokio::test(flavor = "multi_thread")]
async fn suppliers_get_orders_and_answer_them_and_no_link_avoids_approval() {
    let world = &start().await;
    let buyer = Person { world, cookie: sign_in(world, "beatrix", "buyer").await };
    let controller = Person { world, cookie: sign_in(world, "carl", "controller").await };
    let supplier = Person { world, cookie: String::new() };
    let address = json!({ "lines": ["Unit 2", "1 High Street"], "city": "Leeds", "postal_code": "LS1 1AA", "region": "Yorkshire", "country_code": "GB" });
    for (name, email) in [("pottery", "orders@pottery.example"), ("market", ""), ("glassworks", ""), ("northpoint", "")]
    {
        let record = json!({
            "supplier_id": name, "name": name, "currency_code": "GBP", "order_email": email, "address": address, "payment_days": 30,
            "delivery_terms": "DAP Leeds", "account_number": "A-1",
        });
        let created =
            buyer.call("SupplierService/CreateSupplier", json!({ "supplier": record, "accept_similar": true })).await;
        controller
            .call("SupplierService/DecideSupplierChange", json!({ "change_id": created["change_id"], "approve": true }))
            .await;
    }
    let letterhead = json!({ "name": "Retail Ltd", "address": address, "vat_number": "GB123456782", "email": "buying@retail.example", "phone": "0113 1" });
    buyer
        .call("PurchaseDocumentService/SetLetterhead", json!({ "legal_entity": "retail", "letterhead": letterhead }))
        .await;

    by_mail(&buyer, &controller, &supplier).await;
    by_hand(&buyer, &supplier).await;
    let [order, change, cancellation] = by_folder(&buyer, "glassworks", "xml").await;
    has(&order, &["<Order ", ">429.00</cbc:PayableAmount>"]);
    has(&change, &["<OrderChange ", ">Cancelled</cbc:LineStatusCode>", ">409.00</cbc:PayableAmount>"]);
    has(&cancellation, &["<OrderCancellation "]);
    let [order, change, cancellation] = by_folder(&buyer, "northpoint", "edi").await;
    has(&order, &["GS*PO*EXAMPLESHOP*NORTHPOINT*", "BEG*00*", "PO1*1*100*EA*4*PE*BP*MUG-1~", "CTT*2~"]);
    has(&change, &["BEG*05*", "CTT*1~"]);
    has(&cancellation, &["BEG*01*"]);
    assert!(!buyer.get("/today").await.contains("Send the order again"));
    let rejection = crate::partners::interchange(1, ("FA", "997"), ("20260105", "1534"), &["AK1*PO*7", "AK9*R*1*1*0"]);
    std::fs::write(world.network.dir().join("northpoint-in/997.edi"), rejection).unwrap();
    has(
        &file(&world.network.dir().join("northpoint-in/refused"), ".txt").await,
        &["rejected the purchase order in file 7"],
    );
    let errors = world.log_lines(&["ERROR"]);
    assert!(errors.is_empty(), "{errors:#?}");
}

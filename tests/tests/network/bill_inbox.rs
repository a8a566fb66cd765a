//! Tests bills from PDF: the proposal and its match, flags, entering once, and files that can't be read.

use serde_json::json;
use stockmesh_service::request::new_request_id;

use crate::bookkeeping::{Person, assert_shows, filled, value};
use crate::customers::ask;
use crate::import_page;
use crate::world::{World, eventually};

const PAYABLE: &str = "Liabilities:AccountsPayable";
const IBAN: &str = "GB82WEST12345698765432";
const OTHER_IBAN: &str = "DE89370400440532013000";

fn pdf_of(filter: &str, stream: &str) -> String {
    format!(
        "%PDF-1.4\n1 0 obj <</Type/Catalog/Pages 2 0 R>> endobj\n2 0 obj <</Type/Pages/Kids[3 0 R]/Count 1>> endobj\n\
         3 0 obj <</Type/Page/Parent 2 0 R/MediaBox[0 0 595 842]/Contents 4 0 R\
         /Resources<</Font<</F<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>>>>>>> endobj\n\
         4 0 obj <</Length {}{filter}>> stream\n{stream}\nendstream endobj\ntrailer <</Root 1 0 R>>\n%%EOF\n",
        stream.len()
    )
}

/// A page of text, with `|` between columns.
fn pdf(text: &str) -> String {
    let rows = text.replace('|', ") -3000 (").replace('\n', ")] TJ T* [(");
    pdf_of("", &format!("BT /F 10 Tf 14 TL 40 800 Td [({rows})] TJ ET"))
}

fn location(answer: &str) -> &str {
    answer.lines().find_map(|line| line.strip_prefix("location: ")).expect(answer)
}

/// The page that an upload leads to.
async fn upload(clerk: &Person<'_>, file: &str) -> String {
    let headers = format!("{}content-type: multipart/form-data; boundary=x\r\n", clerk.cookie);
    let body = format!(
        "--x\r\ncontent-disposition: form-data; name=\"file\"; filename=\"<b>.pdf\"\r\n\r\n{file}\r\n--x--\r\n"
    );
    clerk.get(location(&ask(clerk.world, "POST /bill-inbox", &headers, &body).await)).await
}

fn address(verb: &str, page: &str) -> String {
    format!("/bill-inbox/{verb}?id={}", value(page, "id"))
}

/// Sends a document's form, and returns the page that follows.
async fn send(clerk: &Person<'_>, verb: &str, page: &str, typed: &str) -> String {
    // A browser leaves out boxes without a tick.
    let body = filled(page, &format!("credit=&checked=&{typed}"));
    let answer = clerk.post(&address(verb, page), &body).await;
    if answer.starts_with("HTTP/1.1 30") { clerk.get(location(&answer)).await } else { answer }
}

async fn onboard(clerk: &Person<'_>, controller: &Person<'_>, id: &str, name: &str) {
    let supplier = json!({"supplier_id": id, "name": name, "currency_code": "GBP", "payment_days": 30});
    let created = clerk.call("SupplierService/CreateSupplier", json!({"supplier": supplier})).await;
    controller
        .call("SupplierService/DecideSupplierChange", json!({"change_id": created["change_id"], "approve": true}))
        .await;
}

async fn unreadable_files_say_why(clerk: &Person<'_>) {
    assert_shows(&upload(clerk, "item,price").await, "not a PDF");
    assert_shows(&upload(clerk, &pdf("Invoice")[..200]).await, "damaged or incomplete");
    // Each filter unpacks to 64 times the size. The bytes after the first two end each layer.
    let bomb =
        pdf_of(&format!("/Filter[/ASCIIHexDecode{}]", "/RunLengthDecode".repeat(5)), "8181 06040200 8080808080>");
    assert_shows(&upload(clerk, &bomb).await, "too complex to read");
    assert_shows(&clerk.get("/bill-inbox").await, "No documents to review");

    let scan = upload(clerk, &pdf("")).await;
    assert_shows(&scan, "it is a scan");
    assert_shows(&scan, "<h1>&lt;b&gt;.pdf");
    assert_shows(&send(clerk, "discard", &scan, "reason=Blank").await, "No documents to review");
    assert_shows(&send(clerk, "document", &scan, "do=save").await, "Nothing was saved");
}

fn goods_bill(number: &str, rest: &str) -> String {
    pdf(&format!("Acme Pottery Ltd\nInvoice {number}\nDate: 2 March 2026\nYour order: PO-1\n{rest}"))
}

async fn goods_are_matched_and_entered_once(clerk: &Person<'_>, controller: &Person<'_>) {
    let file = goods_bill("A-17", &format!("MUG-1|30|2.50|75.00\nVAT 20%|15.00\nTotal GBP|90.00\nIBAN {IBAN}"));
    let page = eventually("the desk and finance know the order and its receipt", || async {
        let page = upload(clerk, &file).await;
        if page.contains(">Agrees<") { Ok(page) } else { Err(page) }
    })
    .await;
    let fields = ["supplier", "number", "date", "lines[0].quantity", "rate", "total"].map(|name| value(&page, name));
    assert_eq!(fields, ["Acme Pottery", "A-17", "2026-03-02", "30", "20", "90.00"]);
    assert!(!page.contains("New bank details"), "{page}");
    assert_eq!(clerk.balance(PAYABLE).await, 0);

    let other = controller.get(&address("document", &page)).await;
    let answers = tokio::join!(
        send(clerk, "document", &page, "authority=GB&do=save"),
        send(controller, "document", &other, "authority=GB&number=A17&do=save")
    );
    let (bill, refused) = if answers.0.contains("Bill entered") { answers } else { (answers.1, answers.0) };
    assert_shows(&refused, "entered already");
    assert_shows(&bill, &address("document", &page));
    assert_eq!(clerk.balance(PAYABLE).await, -9_000);
    let booked = clerk.call("PayableService/GetInvoice", json!({"invoice_id": value(&page, "bill")})).await;
    assert_eq!(booked["invoice"]["invoice"]["due_date"], "2026-04-01");
    assert_shows(&clerk.get(&address("file.pdf", &page)).await, &file);
    assert_shows(&upload(clerk, &file).await, "uploaded before");
    for verb in ["discard", "reopen"] {
        assert_shows(&send(clerk, verb, &page, "reason=Mistake").await, "entered already");
    }

    let discounted = upload(clerk, &goods_bill("D-5", "MUG-1|20|2.50|50.00\nDiscount|-1.00\nTotal GBP|49.00")).await;
    assert_shows(&discounted, "£1.00 below the order");
}

async fn an_odd_bill_is_flagged(clerk: &Person<'_>, controller: &Person<'_>) {
    let rest = format!("MUG-1|25|4.00|100.00\nTotal GBP|100.00\nRetention|-5.00\nIBAN {OTHER_IBAN}");
    let page = upload(clerk, &goods_bill("a/17", &rest)).await;
    for flag in [
        "New bank details",
        "Possible duplicate",
        "deduction of £5.00",
        "£37.50 above the order",
        ">5 not received",
        "be blocked",
    ] {
        assert_shows(&page, flag);
    }
    assert_shows(&send(clerk, "document", &page, "do=save").await, "tick the box");
    assert_shows(&send(clerk, "document", &page, "checked=yes&do=save").await, "Blocked");
    assert_eq!(clerk.balance(PAYABLE).await, -9_000);
    let account =
        controller.call("BankAccountService/GetBankAccount", json!({"supplier_id": "acme"})).await.to_string();
    assert!(account.contains(IBAN) && !account.contains(OTHER_IBAN), "{account}");

    controller
        .call("PayableService/RejectInvoice", json!({"invoice_id": value(&page, "bill"), "reason": "Forged"}))
        .await;
    let reopened = send(clerk, "reopen", &page, "").await;
    assert_ne!(value(&reopened, "bill"), value(&page, "bill"));
    assert_shows(&send(clerk, "document", &page, "checked=yes&do=save").await, "Nothing was saved");
}

async fn a_carrier_needs_no_order(clerk: &Person<'_>, controller: &Person<'_>) {
    let bill = |number| {
        pdf(&format!("Swift Freight\nInvoice {number}\nDate: 03/04/2026\nYour ref: PO-1\nNet|40.00\nTotal|40.00"))
    };
    assert_shows(&upload(clerk, &bill("S-1")).await, "No known supplier");
    onboard(clerk, controller, "swift", "Swift Freight").await;
    let page = upload(clerk, &bill("S-1")).await;
    assert_shows(&page, "date is ambiguous");
    let page = send(clerk, "document", &page, "date=2026-04-03&add=Expenses:Freight").await;
    assert_shows(&send(clerk, "document", &page, "do=save").await, "Bill S-1 from Swift Freight");
    controller
        .call("PayableService/ReleaseInvoice", json!({"invoice_id": value(&page, "bill"), "reason": "Agreed"}))
        .await;
    assert_eq!(clerk.balance("Expenses:Freight").await, 4_000);
    assert_eq!(value(&upload(clerk, &bill("S-2")).await, "lines[0].key"), "Expenses:Freight");
}

async fn an_embedded_invoice_counts_before_the_print(clerk: &Person<'_>) {
    let invoice = include_str!("../../../lib/formats/samples/invoice-cii-facturx.xml");
    let printed = pdf("A bill whose print says something else\nTotal|1.00");
    let page = upload(
        clerk,
        &printed.replace("trailer", &format!("5 0 obj <<>> stream\n{invoice}\nendstream endobj\ntrailer")),
    )
    .await;
    assert_shows(&page, "The printed total is €1.00");
    assert_eq!(value(&page, "total"), "336.90");
}

async fn an_imported_invoice_finds_its_supplier_and_terms(clerk: &Person<'_>) {
    let Person { world, cookie } = clerk;
    let invoice =
        include_str!("../../../lib/formats/samples/invoice-ubl.xml").replace("[Seller name]", "SWIFT FREIGHT LTD");
    let file = import_page::upload(world, cookie, &invoice.replace("EUR", "GBP")).await;
    import_page::wait_for(world, cookie, &file, "swift-123456XX").await;
    // The first form only previews its new account.
    for outcome in ["Import 1 ", " imported"] {
        import_page::post(world, cookie, &file, "kind=invoice&account=Expenses:Freight&do=import").await;
        import_page::wait_for(world, cookie, &file, outcome).await;
    }
    import_page::wait_for(world, cookie, "/payables/bill?id=swift-123456XX", "4 May 2016").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pdf_becomes_one_matched_bill() {
    let world = World::start_with_desk().await;
    world.master_data(&["MUG-1"]).await;
    let clerk = Person::new(&world, "paul", "ap-clerk").await;
    let controller = Person::new(&world, "carla", "controller").await;
    onboard(&clerk, &controller, "acme", "Acme Pottery").await;
    let account = json!({"request_id": new_request_id(), "supplier_id": "acme", "account": {"holder": "Acme Pottery", "iban": IBAN}});
    let requested = clerk.call("BankAccountService/RequestBankAccount", account).await;
    controller
        .call("BankAccountService/ApproveBankAccount", json!({"change_id": requested["change"]["change_id"]}))
        .await;
    let line = json!({"line": 1, "stock_key": {"item": "MUG-1"}, "quantity": 50, "cost_minor": 12_500});
    let due = value(&clerk.get("/payables/new").await, "date").to_owned();
    let order = json!({"purchase_order_id": "PO-1", "supplier": "acme", "node": "dc-1", "currency_code": "GBP", "expected_date": due, "lines": [line]});
    Person::new(&world, "bea", "buyer")
        .await
        .call("SupplyService/CreatePurchaseOrder", json!({"purchase_order": order}))
        .await;
    world.receive("dc-1", "MUG-1", 50, 250).await;

    unreadable_files_say_why(&clerk).await;
    goods_are_matched_and_entered_once(&clerk, &controller).await;
    an_odd_bill_is_flagged(&clerk, &controller).await;
    a_carrier_needs_no_order(&clerk, &controller).await;
    an_embedded_invoice_counts_before_the_print(&clerk).await;
    an_imported_invoice_finds_its_supplier_and_terms(&clerk).await;

    let entered =
        clerk.call("BillInboxService/ListBillDocuments", json!({"state": "BILL_DOCUMENT_STATE_ENTERED"})).await;
    let documents = entered["documents"].as_array().unwrap();
    assert_eq!(documents.iter().map(|document| &document["supplier_id"]).collect::<Vec<_>>(), ["swift", "acme"]);
    let file = format!("/bill-inbox/file.pdf?id={}", documents[0]["document_id"].as_str().unwrap());
    assert_shows(&Person::new(&world, "pete", "planner").await.get(&file).await, "HTTP/1.1 403");
}

//! Tests invoices through the desk: one on request, and its mail. For one on account: its link on the order's page, its PDF, its payment, and the erasure of its recipient by the desk itself.

use std::time::Duration;

use serde_json::{Value, json};
use stockmesh_proto::common::v1::{Order, PaymentTerms};
use stockmesh_proto::desk::v1::{CustomerDetails, PlaceOrderForCustomerRequest, PostalAddress};
use stockmesh_proto::finance::v1::EraseCustomerDetailsRequest;
use stockmesh_proto::finance::v1::billing_service_client::BillingServiceClient;
use stockmesh_service::certs::DevCa;
use stockmesh_service::request::new_request_id;
use stockmesh_service::{Cluster, Dialer, Security};
use stockmesh_sim::network::config::{DESK_PROCESS, MAILS};
use stockmesh_sim::network::{ServiceKind, clients};
use stockmesh_types::LogTime;

use crate::bookkeeping::{Person, assert_shows, filled};
use crate::customers::{ask, bytes_at};
use crate::messages::mail;
use crate::signed_in::sign_in;
use crate::world::{World, eventually, now_ms, shipment, web_order};

const MUG: &str = "MUG-1";
const ISSUER: &str = "\n[accounting.invoicing.retail]\nprefix = \"R-\"\n\n\
                      [accounting.invoicing.retail.party]\nname = \"Retail Ltd\"\ncountry_code = \"GB\"\nvat_id = \"GB123456789\"\n";
const PDF: &str = "/invoices/retail/1/pdf";

/// Calls a method by JSON as the person with this cookie, and returns the whole response.
async fn call(world: &World, cookie: &str, method: &str, request: &Value) -> String {
    let headers = format!("{cookie}content-type: application/json\r\n");
    ask(world, &format!("POST /v1/{method}"), &headers, &request.to_string()).await
}

/// A network that writes invoices, and the address of its finance.
async fn invoicing() -> (World, String) {
    let mut world = World::start_with_desk().await;
    let finance = world.network.addresses().into_iter().find(|(_, kind, _, _)| *kind == ServiceKind::Finance);
    let (process, _, address, _) = finance.expect("the network has a finance");
    let config = world.network.dir().join("config").join(format!("{process}.toml"));
    let settings = std::fs::read_to_string(&config).unwrap();
    std::fs::write(&config, settings + ISSUER).unwrap();
    world.network.stop(&process).await.unwrap();
    world.network.restart(&process).await.unwrap();
    world.master_data(&[MUG]).await;
    world.receive("dc-1", MUG, 50, 250).await;
    world.wait_until_available(MUG, 50).await;
    (world, address)
}

#[tokio::test(flavor = "multi_thread")]
async fn an_invoice_is_printed_and_paid_and_the_desk_erases_its_recipient() {
    let (world, address) = invoicing().await;
    let order = Order { payment_terms: PaymentTerms::OnAccount.into(), ..web_order("TRADE-1", &[(MUG, 2)]) };
    world.place(&order).await.unwrap();
    for (node, task) in &world.work_of("TRADE-1", 2).await {
        world.clients.ship_items(shipment(node, task, task.quantity)).await.unwrap();
    }

    let agent = sign_in(&world, "dana", "customer-service").await;
    eventually("the order's page links to its invoice", || async {
        let page = ask(&world, "GET /orders/TRADE-1", &agent, "").await;
        if page.contains(PDF) && page.contains("Billing details are missing") { Ok(()) } else { Err(page) }
    })
    .await;
    let clerk = sign_in(&world, "rita", "ar-clerk").await;
    let details = json!({ "name": "Acme Ltd", "country_code": "GB" });
    let request = json!({ "request_id": new_request_id(), "customer": "c-1", "details": details });
    let answer = call(&world, &clerk, "BillingService/SetCustomerDetails", &request).await;
    assert!(answer.starts_with("HTTP/1.1 200"), "{answer}");
    let download = format!("GET {PDF}");
    let printed = async || {
        let answer = bytes_at(&world.network.pages().unwrap(), &download, &clerk, "").await;
        let (head, pdf) = answer.split_at(answer.windows(5).position(|five| five == b"%PDF-").unwrap());
        String::from_utf8_lossy(head).into_owned() + &stockmesh_bills::read(pdf.to_vec()).unwrap().text
    };
    let file = printed().await;
    for part in ["application/pdf", "filename=\"R-1.pdf\"", "Retail Ltd", "Acme Ltd", "MUG-1 for tests"] {
        assert!(file.contains(part), "{part}: {file}");
    }
    let associate = sign_in(&world, "ann", "associate@store-1").await;
    assert!(ask(&world, &download, &associate, "").await.starts_with("HTTP/1.1 403"));
    assert!(!ask(&world, "GET /orders/TRADE-1", &associate, "").await.contains(PDF));

    let ca = DevCa::open(&world.network.dir().join("certificates")).unwrap();
    let dialer = Dialer::new(Security::load(&ca.files_of(DESK_PROCESS), false).unwrap());
    let as_desk = Cluster::new(dialer, vec![address], Duration::from_secs(10));
    let today = LogTime(now_ms()).date();
    let before_date = today.plus_days(1).to_string();
    let erasure = &EraseCustomerDetailsRequest { before_date: before_date.clone(), ..Default::default() };
    let erase =
        |channel| async move { BillingServiceClient::new(channel).erase_customer_details(erasure.clone()).await };
    assert_eq!(as_desk.call(erase).await.unwrap().customers, 0, "the invoice is not paid");

    let lines = json!([{ "kind": "customer_paid", "order_id": "TRADE-1", "amount_minor": 2_400 }]);
    let voucher = json!({
        "voucher_id": "V-1", "entity": "retail", "currency_code": "GBP", "date": today.to_string(), "bank": "Main",
        "reason": "bank transfer", "lines": lines,
    });
    let request = json!({ "request_id": new_request_id(), "voucher": voucher });
    let answer = call(&world, &clerk, "VoucherService/RecordCustomerPayment", &request).await;
    assert!(answer.starts_with("HTTP/1.1 200"), "{answer}");
    assert_eq!(as_desk.call(erase).await.unwrap().customers, 0, "a clerk alone clears no debt");
    let (controller, request) =
        (sign_in(&world, "cora", "controller").await, json!({ "request_id": new_request_id(), "voucher_id": "V-1" }));
    let answer = call(&world, &controller, "VoucherService/ApproveVoucher", &request).await;
    assert!(answer.starts_with("HTTP/1.1 200"), "{answer}");
    let request = json!({ "before_date": before_date });
    let refused = call(&world, &clerk, "BillingService/EraseCustomerDetails", &request).await;
    assert!(refused.starts_with("HTTP/1.1 403"), "{refused}");
    assert_eq!(as_desk.call(erase).await.unwrap().customers, 1);
    let file = printed().await;
    assert!(file.contains("Recipient erased") && !file.contains("Acme"), "{file}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_invoice_on_request_is_mailed_once_and_its_sale_is_in_the_vat_return() {
    let (mut world, _) = invoicing().await;
    for id in ["WEB-1", "WEB-2"] {
        world.place(&web_order(id, &[(MUG, 2)])).await.unwrap();
        crate::bundles::ship(&world, id, 2).await;
    }
    world.settle().await;
    let issue = async |world: &World, order: &str| {
        let agent = Person::new(world, &order.to_lowercase(), "customer-service").await;
        let form = format!("/receivables/invoices/new?order={order}&customer=c-1");
        let typed = filled(&agent.get(&form).await, "name=Acme&country_code=GB&untaxed=0&email=books%40acme.example");
        agent.send_twice(&form, &typed).await;
    };
    issue(&world, "WEB-1").await;
    let sent = mail(&world, "Invoice R-1 from Retail Ltd").await;
    for part in ["books@acme.example", "R-1.pdf", "R-1.xml", "24.00"] {
        assert_shows(&sent, part);
    }
    let (tina, agent) =
        (Person::new(&world, "tina", "controller").await, sign_in(&world, "dana", "customer-service").await);
    eventually("the desk knows that it was mailed", || async {
        let page = ask(&world, "GET /orders/WEB-1", &agent, "").await;
        if page.contains("Mailed") { Ok(()) } else { Err(page) }
    })
    .await;
    let listed = tina.call("VatService/ListVatReturns", json!({})).await;
    let page = format!("/vat/return?entity=retail&id={}", listed["returns"][0]["return_id"].as_str().unwrap());
    assert_shows(&tina.get(&page).await, "£8.00");
    assert_shows(&tina.get(&format!("{page}&export=csv")).await, "vatDueSales");

    world.network.stop(DESK_PROCESS).await.unwrap();
    world.network.restart(DESK_PROCESS).await.unwrap();
    issue(&world, "WEB-2").await;
    mail(&world, "Invoice R-2 from Retail Ltd").await;
    let request_id = new_request_id();
    let refund = json!({ "request_id": request_id, "refund_id": "r-1", "order_id": "WEB-2", "line": 1, "quantity": 1 });
    Person::new(&world, "cleo", "customer-service").await.call("RefundService/RequestRefund", refund).await;
    mail(&world, "Credit note R-CN-1 from Retail Ltd").await;
    let mails = std::fs::read_dir(world.network.dir().join(MAILS)).unwrap().flatten();
    let mails = mails.filter_map(|file| std::fs::read_to_string(file.path()).ok());
    assert_eq!(mails.filter(|text| text.contains("Subject: Invoice")).count(), 2);
}

/// Places and ships a guest's order under Jo's e-mail address, and returns its customer.
async fn as_guest(world: &World, id: &str, terms: PaymentTerms, [name, street]: [&str; 2]) -> String {
    let address = Some(PostalAddress { lines: vec![street.into()], country_code: "GB".into(), ..Default::default() });
    let customer = CustomerDetails { name: name.into(), email: "jo@example.com".into(), address, ..Default::default() };
    let order = Some(Order { customer: None, payment_terms: terms.into(), ..web_order(id, &[(MUG, 2)]) });
    let request = &PlaceOrderForCustomerRequest { order, customer: Some(customer), ..Default::default() };
    let send = |channel| async move { clients::customers(channel).place_order_for_customer(request.clone()).await };
    let placed = world.clients.desk().call(send).await.unwrap();
    crate::bundles::ship(world, id, 2).await;
    placed.customer_id
}

#[tokio::test(flavor = "multi_thread")]
async fn a_guests_invoice_names_who_ordered_and_is_erased_with_the_customers() {
    let (world, _) = invoicing().await;
    let (sam, moved) = (["Sam Other", "1 Dock Road"], ["Jo Example", "40 Quay Street"]);
    let jo = as_guest(&world, "WEB-1", PaymentTerms::Prepaid, ["Jo Example", "8 Kiln Lane"]).await;
    let (tina, cleo) =
        (Person::new(&world, "tina", "controller").await, Person::new(&world, "cleo", "customer-service").await);
    let named = async |number: u64| {
        mail(&world, &format!("Invoice R-{number} from Retail Ltd")).await;
        let bill = tina.call("BillingService/GetBill", json!({ "entity": "retail", "number": number })).await;
        ["name", "street"].map(|field| bill["customer_details"][field].as_str().unwrap_or_default().to_owned())
    };
    as_guest(&world, "WEB-2", PaymentTerms::OnAccount, sam).await;
    assert_eq!(named(1).await, sam);
    as_guest(&world, "WEB-3", PaymentTerms::OnAccount, moved).await;
    assert_eq!([named(1).await, named(2).await], [sam, moved]);

    as_guest(&world, "WEB-4", PaymentTerms::Prepaid, sam).await;
    as_guest(&world, "WEB-5", PaymentTerms::Prepaid, ["Jo Example", "2 Mill Row"]).await;
    world.settle().await;
    let form = |order: &str| format!("/receivables/invoices/new?order={order}&customer={jo}");
    assert_shows(&cleo.get(&form("WEB-5")).await, "2 Mill Row");
    let page = cleo.get(&form("WEB-4")).await;
    assert_shows(&page, "Sam Other");
    let typed = "name=Sam+Other&street=1+Dock+Road&country_code=GB&untaxed=0&email=jo%40example.com";
    cleo.send_twice(&form("WEB-4"), &filled(&page, typed)).await;
    assert_eq!(named(3).await, sam);
    let stored = tina.call("BillingService/GetCustomerDetails", json!({ "customer": jo })).await;
    assert_eq!(stored["details"]["name"], "Jo Example");

    let cookie = sign_in(&world, "dana", "customer-service").await;
    let headers = format!("{cookie}content-type: application/x-www-form-urlencoded\r\n");
    let file = eventually("the download has all orders", || async {
        let file = ask(&world, &format!("POST /customers/{jo}/download"), &headers, "").await;
        if file.contains("WEB-5") { Ok(file) } else { Err(file) }
    })
    .await;
    assert!(file.contains("R-3") && sam.iter().all(|part| !file.contains(part)), "{file}");

    // The invoices on account are not paid, and keep their recipients.
    let before_date = LogTime(now_ms()).date().plus_days(1).to_string();
    tina.call("BillingService/EraseCustomerDetails", json!({ "before_date": before_date, "customer": jo })).await;
    assert_eq!([named(1).await, named(2).await, named(3).await], [sam, moved, ["", ""]]);
    let own = tina.call("BillingService/GetCustomerDetails", json!({ "customer": "order:WEB-4" })).await;
    assert!(own["details"].is_null(), "{own}");
}

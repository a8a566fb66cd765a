//! Tests suppliers' bank accounts and a payment run, from the desk's pages to the bank's file.

use serde_json::{Value, json};
use stockmesh_service::request::new_request_id;
use stockmesh_types::LogTime;

use crate::bookkeeping::{Person, assert_shows, filled, value};
use crate::world::{World, eventually, now_ms};

const KNITS: &str = "GB82WEST12345698765432";
const LAMPS: &str = "DE89370400440532013000";
const NEW_LAMPS: &str = "NL91ABNA0417164300";
const NEW_RUN: &str = "/payables/runs/new";
const PAYER: &str =
    "holder_town=Leeds&holder_country_code=GB&bank=Main&holder=Our+Shop&iban=GB33BUKB20201555555555&do=save";

fn today() -> String {
    LogTime(now_ms()).date().to_string()
}

fn account_page(supplier: &str) -> String {
    format!("/suppliers/bank-account?id={supplier}")
}

async fn press(person: &Person<'_>, path: &str, fields: &str) -> String {
    person.send_twice(path, &format!("request={}&{fields}", new_request_id())).await
}

async fn until_shown(person: &Person<'_>, path: &str, text: &str, is_shown: bool) {
    eventually(text, || async {
        let page = person.get(path).await;
        if page.contains(text) == is_shown { Ok(()) } else { Err(page) }
    })
    .await;
}

struct Office<'a> {
    clerk: Person<'a>,
    controller: Person<'a>,
}

impl Office<'_> {
    async fn onboard(&self, id: &str, name: &str) {
        let supplier = json!({"supplier_id": id, "name": name, "currency_code": "GBP"});
        let created = self
            .clerk
            .call("SupplierService/CreateSupplier", json!({"request_id": new_request_id(), "supplier": supplier}))
            .await;
        self.controller
            .call("SupplierService/DecideSupplierChange", json!({"change_id": created["change_id"], "approve": true}))
            .await;
    }

    /// A negative amount is a credit note.
    async fn bill(&self, id: &str, supplier: &str, minor: i64) {
        let invoice = json!({
            "invoice_id": id, "supplier": supplier, "invoice_number": id, "entity": "retail", "currency_code": "GBP",
            "invoice_date": today(), "due_date": today(), "total_minor": minor.abs(), "credit_note": minor < 0,
            "lines": [{"account": "Expenses:Rent", "net_minor": minor.abs()}],
        });
        self.clerk
            .call(
                "PayableService/ReceiveInvoice",
                json!({"request_id": new_request_id(), "invoice": invoice, "person": "ann"}),
            )
            .await;
        if minor > 0 {
            press(&self.controller, "/journal/decide", &format!("do=approve&kind=bill&id={id}&reason=agreed")).await;
        }
    }

    /// Returns the id of the change.
    async fn set_account(&self, supplier: &str, iban: &str) -> String {
        let path = account_page(supplier);
        let page = press(
            &self.clerk,
            &path,
            &format!("holder_town=Bonn&holder_country_code=DE&holder={supplier}&iban={iban}&do=save"),
        )
        .await;
        let change = value(&page, "change");
        assert_shows(
            &press(&self.clerk, &path, &format!("do=approve&change={change}")).await,
            "another person decides",
        );
        assert_shows(&self.controller.get("/today").await, &path);
        assert_shows(&press(&self.controller, &path, &format!("do=approve&change={change}")).await, "Account approved");
        change.to_owned()
    }

    async fn verify(&self, change: &str) {
        self.controller
            .call("BankAccountService/VerifyBankAccount", json!({"change_id": change, "note": "Called"}))
            .await;
    }

    /// Prepares the proposed run, and returns its id.
    async fn prepare(&self) -> String {
        eventually("finance knows the accounts", || async {
            let answer = self.clerk.post(NEW_RUN, &filled(&self.clerk.get(NEW_RUN).await, PAYER)).await;
            let id =
                answer.split_once("location: /payables/run?id=").and_then(|(_, rest)| rest.split(['&', '\r']).next());
            id.map(str::to_owned).ok_or(answer)
        })
        .await
    }

    async fn run(&self, id: &str) -> Value {
        self.clerk.call("PaymentRunService/GetPaymentRun", json!({"run_id": id})).await["run"].take()
    }
}

async fn an_account_raises_an_exception_until_it_is_verified(office: &Office<'_>) {
    let (Office { clerk, controller }, path) = (office, account_page("knits"));
    let mistyped = filled(&clerk.get(&path).await, "iban=GB82WEST12345698765423&do=save");
    assert_shows(&clerk.post(&path, &mistyped).await, "no valid IBAN");
    let verify = format!("do=verify&change={}&note=Called", office.set_account("knits", KNITS).await);
    until_shown(controller, "/today", "bank account changed", true).await;
    assert_shows(&press(clerk, &path, &verify).await, "Not done");
    assert_shows(&controller.get("/suppliers/bank-accounts?view=unverified&q=west").await, "Northern Knits");
    press(controller, &path, &verify).await;
    until_shown(controller, "/today", "bank account changed", false).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_run_pays_only_approved_accounts_and_only_once() {
    let world = World::start_with_desk().await;
    world.master_data(&["MUG-1"]).await;
    let office = Office {
        clerk: Person::new(&world, "ann", "ap-clerk").await,
        controller: Person::new(&world, "bob", "controller").await,
    };
    let Office { clerk, controller } = &office;
    office.onboard("knits", "Northern Knits").await;
    office.onboard("lamps", "Bright Lamps").await;
    for (id, supplier, minor) in
        [("K-100", "knits", 10_000), ("CN-7", "knits", -1_500), ("L-1", "lamps", 4_000), ("O-1", "other", 700)]
    {
        office.bill(id, supplier, minor).await;
    }
    assert_shows(&clerk.get("/payables").await, "Northern Knits");
    an_account_raises_an_exception_until_it_is_verified(&office).await;
    let lamps = office.set_account("lamps", LAMPS).await;
    let proposed = clerk.get(NEW_RUN).await;
    assert!(proposed.contains("Bank account not verified") && !proposed.contains("4000:L-1"), "{proposed}");
    office.verify(&lamps).await;

    let stale = clerk.get(NEW_RUN).await;
    assert_shows(&stale, "No approved bank account");
    let id = office.prepare().await;
    let path = format!("/payables/run?id={id}");
    assert_shows(&clerk.post(NEW_RUN, &filled(&stale, PAYER)).await, "went into another payment");
    assert_shows(&press(clerk, &path, "do=approve").await, "Not done");
    assert_shows(&press(clerk, &path, "do=download&format=v9").await, "Not done");
    assert_shows(&controller.get("/today").await, &path);
    for text in ["Approve £125.00", "GB82 WEST 1234 5698 7654 32"] {
        assert_shows(&controller.get(&path).await, text);
    }
    assert_shows(&press(controller, &path, "do=approve").await, "Ready for the bank");

    let lamps = office.set_account("lamps", NEW_LAMPS).await;
    assert_shows(&press(clerk, &path, "do=download&format=v9").await, "no longer the approved one");
    eventually("finance stops the payment too", || async {
        let run = office.run(&id).await.to_string();
        if run.contains("Bright Lamps has changed") { Ok(()) } else { Err(run) }
    })
    .await;
    assert_eq!(clerk.balance("Assets:Bank").await, 0);
    press(clerk, &path, &format!("do=take-out&payment={id}-2")).await;

    let first = clerk.post(&path, "do=download&format=v9").await;
    for text in [&format!("filename=\"{id}.xml\""), KNITS, "<CtrlSum>85.00<", "<Ustrd>CN-7, K-100<"] {
        assert_shows(&first, text);
    }
    let again = json!({"run_id": id, "format": "PAYMENT_FILE_FORMAT_PAIN_V9"});
    let again = controller.call("PaymentFileService/DownloadPaymentFile", again).await;
    assert_eq!(
        again,
        json!({"file_name": format!("{id}-repeat.xml"), "content": first.split_once("\r\n\r\n").unwrap().1, "repeat": true})
    );
    assert_eq!(clerk.balance("Assets:Bank").await, -8_500);

    // A run that does not come from the form gets no file either.
    let payer = json!({"holder": "Our Shop", "iban": "GB33BUKB20201555555555", "holder_town": "Leeds", "holder_country_code": "GB"});
    let run =
        json!({"run_id": "NEXT", "date": today(), "bank": "Main", "payer": payer, "lines": [{"invoice_id": "L-1"}]});
    clerk.call("PaymentRunService/PreparePaymentRun", json!({"request_id": new_request_id(), "run": run})).await;
    let path = "/payables/run?id=NEXT";
    assert_shows(&press(controller, path, "do=approve").await, "Verify the account");
    assert_shows(&press(clerk, path, "do=download&format=v9").await, "has verified the bank account");
    assert_eq!(clerk.balance("Assets:Bank").await, -8_500);
    office.verify(&lamps).await;
    assert_shows(&clerk.post(path, "do=download&format=v9").await, NEW_LAMPS);

    let next = office.run("NEXT").await;
    assert_eq!(next["payment_count"], 1);
    assert_eq!(next["payments"][0]["payment"]["account"]["details"]["iban"], NEW_LAMPS);
    let list = clerk.get("/payables/runs").await;
    assert!(list.find(path).unwrap() < list.find(&id).unwrap(), "{list}");
}

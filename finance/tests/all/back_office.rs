//! Tests the methods behind the office's finance pages: amounts due with their lists, the search for documents, and the erasure of recipients.

use std::path::Path;

use rusqlite::Connection;
use stockmesh_finance::store::FILE_NAME;
use stockmesh_finance_core::Settings;
use stockmesh_proto::common::v1::PaymentTerms;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{CustomerDetails, CustomerDetailsSet, SupplierInvoiceReceived, VoucherLineKind};
use stockmesh_proto::finance::v1 as wire;
use stockmesh_proto::finance::v1::billing_service_client::BillingServiceClient;
use stockmesh_proto::finance::v1::ledger_service_client::LedgerServiceClient;
use stockmesh_proto::finance::v1::payable_service_client::PayableServiceClient;
use stockmesh_proto::finance::v1::receivable_service_client::ReceivableServiceClient;
use stockmesh_proto::finance::v1::report_service_client::ReportServiceClient;
use stockmesh_proto::finance::v1::voucher_service_client::VoucherServiceClient;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::reason_of;
use stockmesh_types::LegalEntity;
use tonic::transport::Channel;

use crate::billing::{CONFIG, issuer};
use crate::common::facts::{
    approved_payment, expense, for_customer, goods, invoiced, order_line, ordered, payment, received, received_invoice,
    registered, shipped, vat_price, voucher,
};
use crate::common::keeper::Keeper;
use crate::common::process::Finance;

/// The day of the reports.
const AS_OF: &str = "2026-02-05";

fn details(name: &str) -> Option<CustomerDetails> {
    let (street, country_code) = ("2 Low Road".to_owned(), "GB".to_owned());
    Some(CustomerDetails { name: name.to_owned(), street, country_code, ..CustomerDetails::default() })
}

/// Each invoice is for one unit at 12.00, and due after 30 days. Each order has its customer's name.
fn write_books(dir: &Path) {
    let invoicing = [(LegalEntity::new("uk").unwrap(), issuer())].into();
    let mut keeper = Keeper::new(dir, Settings { invoicing, ..Settings::default() });
    keeper.send("coordinator/1", registered("dc-1", "uk"), "2026-01-02");
    keeper.send("node/dc-1", received("R1", "A", 100, 5_000), "2026-01-03");
    keeper.send("node/dc-1", received("R2", "B", 10, 700), "2026-01-03");
    for (customer, units) in [("former", 1), ("owing", 2), ("recent", 1), ("waiting", 1)] {
        let order = ordered(customer, PaymentTerms::OnAccount, &[("A", units, vat_price(1_000 * units, 0, 0))]);
        keeper.send("coordinator/1", for_customer(order, customer), "2026-01-04");
    }
    // UK-1 is written before its customer has details.
    keeper.send("node/dc-1", shipped("S1", "former", &[(1, "A", 1)]), "2026-01-05");
    for customer in ["former", "owing", "recent", "waiting", "undated"] {
        let date = if customer == "undated" { "" } else { "2026-01-05" };
        let set = CustomerDetailsSet {
            customer: customer.to_owned(),
            details: details(&format!("{customer} Ltd")),
            date: date.to_owned(),
        };
        keeper.hand("ann", Document::CustomerDetailsSet(set));
    }
    for (id, order, date) in
        [("S2", "owing", "2026-01-05"), ("S3", "owing", "2026-01-12"), ("S4", "recent", "2026-02-01")]
    {
        keeper.send("node/dc-1", shipped(id, order, &[(1, "A", 1)]), date);
    }
    let late = SupplierInvoiceReceived {
        invoice_number: "Inv/0042".to_owned(),
        due_date: "2026-01-20".to_owned(),
        ..invoiced("late", vec![goods("A", 20, 1_000)])
    };
    let blocked = invoiced("blocked", vec![expense("Expenses:Rent", 9_000)]);
    for invoice in [invoiced("soon", vec![goods("A", 10, 500)]), late, blocked] {
        keeper.hand("ann", received_invoice(invoice));
    }
    keeper.hand("ann", payment("made", &[("late", 300)]));
    keeper.hand("bob", approved_payment("made"));
    keeper.hand("ann", payment("pending", &[("late", 100)]));
    keeper.end();
}

/// Starts finance on the books in `dir`, and records the payments of all customers but `owing`.
async fn serve(dir: &Path) -> (Finance, Channel) {
    let config = format!("listen = \"127.0.0.1:0\"\ndata_dir = {:?}\n{CONFIG}", dir.join("books"));
    std::fs::write(dir.join("finance.toml"), config).unwrap();
    let finance = Finance::start(dir, "127.0.0.1:0");
    let channel = Channel::from_shared(format!("http://{}", finance.address)).unwrap().connect().await.unwrap();
    let mut vouchers = VoucherServiceClient::new(channel.clone());
    let request = |kind: VoucherLineKind| wire::RecordCustomerPaymentRequest {
        request_id: new_request_id(),
        voucher: Some(voucher(
            "V1",
            "Main",
            vec![order_line(kind, "former", 1_200), order_line(kind, "recent", 1_200)],
        )),
        person: "ann".to_owned(),
    };
    let refused = vouchers.record_customer_payment(request(VoucherLineKind::CustomerDeducted)).await.unwrap_err();
    assert_eq!(reason_of(&refused).as_deref(), Some("INVALID_VALUE"));
    vouchers.record_customer_payment(request(VoucherLineKind::CustomerPaid)).await.unwrap();
    (finance, channel)
}

fn runtime() -> tokio::runtime::Runtime {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap()
}

async fn balance(channel: &Channel, account: &str) -> i64 {
    let mut ledger = LedgerServiceClient::new(channel.clone());
    let answer = ledger.get_trial_balance(wire::GetTrialBalanceRequest::default()).await.unwrap().into_inner();
    answer.balances.iter().filter(|one| one.account == account).map(|one| one.debit_minor - one.credit_minor).sum()
}

/// Ids of the suppliers' invoices, read one to a page.
async fn invoice_ids(channel: &Channel, mut request: wire::ListInvoicesRequest) -> Vec<String> {
    let (mut payables, mut ids) = (PayableServiceClient::new(channel.clone()), Vec::new());
    request.page_size = 1;
    loop {
        let page = payables.list_invoices(request.clone()).await.unwrap().into_inner();
        ids.extend(page.invoices.into_iter().map(|one| one.invoice.unwrap().invoice_id));
        request.page_token = page.next_page_token;
        if request.page_token.is_empty() {
            return ids;
        }
    }
}

async fn check_amounts_due(channel: &Channel) {
    let request = wire::GetAmountsDueRequest { entity: String::new(), as_of_date: AS_OF.to_owned() };
    let due = ReportServiceClient::new(channel.clone()).get_amounts_due(request).await.unwrap().into_inner();
    let parts = |totals: &wire::DueTotals| {
        [&totals.overdue, &totals.due_soon, &totals.due_later]
            .map(|part| part.as_ref().map(|part| (part.count, part.amount_minor)).unwrap())
    };
    assert_eq!(parts(&due.receivables[0]), [(1, 1_200), (1, 1_200), (0, 0)]);
    assert_eq!(parts(&due.payables[0]), [(1, 700), (1, 500), (0, 0)]);
    assert_eq!(due.receivables[0].open_minor, balance(channel, "Assets:AccountsReceivable").await);
    assert_eq!(due.payables[0].open_minor, -balance(channel, "Liabilities:AccountsPayable").await);

    let request = wire::GetPayablesAgeingRequest { entity: "uk".to_owned(), as_of_date: AS_OF.to_owned() };
    let ageing = PayableServiceClient::new(channel.clone()).get_payables_ageing(request).await.unwrap().into_inner();
    let [one] = ageing.suppliers.as_slice() else { panic!("{ageing:?}") };
    assert_eq!((one.open_minor, one.current_minor, one.days_1_30_minor, one.blocked_minor), (1_200, 500, 700, 9_000));
    let overdue = wire::ListInvoicesRequest { due_to_date: "2026-02-04".to_owned(), ..Default::default() };
    assert_eq!(invoice_ids(channel, overdue).await, ["late"]);
    let not_due = wire::ListInvoicesRequest { due_from_date: AS_OF.to_owned(), ..Default::default() };
    assert_eq!(invoice_ids(channel, not_due).await, ["soon"]);

    let mut receivables = ReceivableServiceClient::new(channel.clone());
    let overdue = wire::ListOpenReceivablesRequest { due_to_date: "2026-02-04".to_owned(), ..Default::default() };
    let open = receivables.list_open_receivables(overdue).await.unwrap().into_inner().receivables;
    let [one] = open.as_slice() else { panic!("{open:?}") };
    let (bill_id, due_date) = ("UK-2".to_owned(), "2026-02-04".to_owned());
    assert_eq!(one.bills, [wire::OpenBill { bill_id, number: 2, due_date, amount_minor: 1_200 }]);
    assert_eq!((one.customer_name.as_str(), one.amount_minor), ("owing Ltd", 2_400));
    for (without_unshipped, names) in [(true, &["owing Ltd"][..]), (false, &["owing Ltd", "waiting Ltd"][..])] {
        let request = wire::GetReceivablesAgeingRequest { without_unshipped, ..Default::default() };
        let customers = receivables.get_receivables_ageing(request).await.unwrap().into_inner().customers;
        assert_eq!(customers.iter().map(|one| one.customer_name.as_str()).collect::<Vec<_>>(), names);
    }
}

async fn check_search(channel: &Channel) {
    let newest = wire::ListInvoicesRequest { newest_first: true, ..Default::default() };
    assert_eq!(invoice_ids(channel, newest).await, ["blocked", "late", "soon"]);
    for (text, ids) in [("NV/004", &["late"][..]), ("%", &[][..])] {
        let request = wire::ListInvoicesRequest { number_contains: text.to_owned(), ..Default::default() };
        assert_eq!(invoice_ids(channel, request).await, ids, "{text}");
    }
    let mut billing = BillingServiceClient::new(channel.clone());
    for (text, numbers) in [("k-3", &[3_u64][..]), ("uk", &[4, 3, 2, 1][..])] {
        let request =
            wire::ListBillsRequest { number_contains: text.to_owned(), newest_first: true, ..Default::default() };
        let bills = billing.list_bills(request).await.unwrap().into_inner().bills;
        assert_eq!(bills.iter().map(|bill| bill.number).collect::<Vec<_>>(), numbers, "{text}");
    }
    let mut payables = PayableServiceClient::new(channel.clone());
    for (order, receipts) in [("PO-1", 2), ("PO-", 0)] {
        let request = wire::ListGrniRequest { purchase_order: order.to_owned(), ..Default::default() };
        assert_eq!(payables.list_grni(request).await.unwrap().into_inner().items.len(), receipts, "{order}");
    }
}

async fn check_stock_value(channel: &Channel) {
    // 96 units of A at 0.50, and 10 of B at 0.70.
    let mut reports = ReportServiceClient::new(channel.clone());
    let values = reports.get_stock_value(wire::GetStockValueRequest::default()).await.unwrap().into_inner().values;
    let [one] = values.as_slice() else { panic!("{values:?}") };
    assert_eq!((one.node.as_str(), one.value_minor, balance(channel, &one.account).await), ("dc-1", 5_500, 5_500));
    let (item, by) = ("B".to_owned(), wire::AgeingBy::Node.into());
    let request = wire::GetInventoryAgeingRequest { item: item.clone(), by, ..Default::default() };
    assert_eq!(reports.get_inventory_ageing(request).await.unwrap().into_inner().rows[0].value_minor, 700);
    let request = wire::ListStockValuesRequest { item, ..Default::default() };
    let listed = LedgerServiceClient::new(channel.clone()).list_stock_values(request).await.unwrap().into_inner();
    assert_eq!(listed.values.iter().map(|row| row.value_minor).collect::<Vec<_>>(), [700]);
}

#[test]
fn figures_equal_their_accounts_and_lists_also_in_the_file_of_an_earlier_build() {
    let dir = tempfile::tempdir().unwrap();
    write_books(&dir.path().join("books"));
    let as_released = "DROP TRIGGER office_summarised; DROP TABLE document_summary; DROP INDEX open_slice_of_order; \
                       DROP INDEX posting_by_account; DROP INDEX posting_by_item; DROP TRIGGER bank_summarised; \
                       DROP TABLE bank_summary;";
    Connection::open(dir.path().join("books").join(FILE_NAME)).unwrap().execute_batch(as_released).unwrap();
    runtime().block_on(async {
        let (_finance, channel) = serve(dir.path()).await;
        check_amounts_due(&channel).await;
        check_search(&channel).await;
        check_stock_value(&channel).await;
    });
}

/// Customers and documents that an erasure counts.
async fn erase(channel: &Channel, customer: &str, dry_run: bool) -> (u32, u32) {
    let (before_date, customer, person) = ("2026-02-01".to_owned(), customer.to_owned(), "carla".to_owned());
    let request = wire::EraseCustomerDetailsRequest { before_date, customer, dry_run, person };
    let answer = BillingServiceClient::new(channel.clone()).erase_customer_details(request).await.unwrap().into_inner();
    assert!(!answer.has_more);
    (answer.customers, answer.bills)
}

async fn check_erasure(channel: &Channel) {
    let mut billing = BillingServiceClient::new(channel.clone());
    let set = |customer: &str| wire::SetCustomerDetailsRequest {
        request_id: new_request_id(),
        customer: customer.to_owned(),
        details: details("Newcomer Ltd"),
        person: "ann".to_owned(),
    };
    billing.set_customer_details(set("new")).await.unwrap();
    assert_eq!(erase(channel, "", true).await, (1, 1));
    assert_eq!(erase(channel, "", false).await, (1, 1));
    assert_eq!(erase(channel, "", false).await, (0, 0), "a repeat finds nobody");
    for customer in ["owing", "recent", "waiting", "new"] {
        assert_eq!(erase(channel, customer, false).await, (0, 0), "{customer}");
    }
    assert_eq!(erase(channel, "undated", false).await, (1, 0));
    let former = wire::GetCustomerDetailsRequest { customer: "former".to_owned() };
    assert_eq!(billing.get_customer_details(former).await.unwrap().into_inner().details, None);

    // The reference comes back as a customer: the old invoice stays without a recipient.
    billing.set_customer_details(set("former")).await.unwrap();
    let get =
        |electronic| wire::GetBillRequest { entity: "uk".to_owned(), number: 1, electronic, ..Default::default() };
    let answer = billing.get_bill(get(false)).await.unwrap().into_inner();
    let bill = answer.bill.unwrap();
    assert_eq!((bill.is_erased, bill.customer_name.as_str(), bill.owed_minor), (true, "", 1_200));
    let country = CustomerDetails { country_code: "GB".to_owned(), ..CustomerDetails::default() };
    assert_eq!((answer.customer_details, answer.issuer.unwrap().name.as_str()), (Some(country), "Retail Ltd"));
    assert_eq!(reason_of(&billing.get_bill(get(true)).await.unwrap_err()).as_deref(), Some("BILL_NOT_ELECTRONIC"));
    let bills = billing.list_bills(wire::ListBillsRequest::default()).await.unwrap().into_inner().bills;
    let names: Vec<_> = bills.iter().map(|bill| bill.customer_name.as_str()).collect();
    assert_eq!(names, ["", "owing Ltd", "owing Ltd", "recent Ltd"]);

    let (before_date, person) = ("2999-01-01".to_owned(), "carla".to_owned());
    let ahead = wire::EraseCustomerDetailsRequest { before_date, person, ..Default::default() };
    assert_eq!(reason_of(&billing.erase_customer_details(ahead).await.unwrap_err()).as_deref(), Some("INVALID_DATE"));
}

#[test]
fn only_former_customers_are_erased_and_the_books_still_follow_from_their_feeds() {
    let dir = tempfile::tempdir().unwrap();
    let books = dir.path().join("books");
    write_books(&books);
    let finance = runtime().block_on(async {
        let (finance, channel) = serve(dir.path()).await;
        check_erasure(&channel).await;
        finance
    });
    let (code, text) = finance.run(&["verify", "--data-dir", books.to_str().unwrap()]);
    assert!(code == Some(0) && text.contains("facts posted anew"), "{text}");
    let named = "SELECT count(*) FROM office WHERE instr(state, 'former Ltd') OR instr(state, 'undated Ltd')";
    let records: i64 = Connection::open(books.join(FILE_NAME)).unwrap().query_row(named, [], |row| row.get(0)).unwrap();
    assert_eq!(records, 0);
}

//! Executes a document through its ordinary public method. The same request id gives the same answer, so the call may be repeated.
//!
//! Must not know: rows, the order of documents.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use desk_orders::gift_cards;
use desk_supply::purchases;
use futures::future::join_all;
use kit::Desk;
use stockmesh_proto::coordinator::v1::{
    CreateItemsRequest, CreateItemsResponse, CreatePurchaseOrderRequest, CreatePurchaseOrderResponse, GetItemRequest,
    GetItemResponse, Item, PurchaseOrder, RangeItemsRequest, RangeItemsResponse, UpdateItemsRequest,
    UpdateItemsResponse,
};
use stockmesh_proto::desk::v1::move_document::Content;
use stockmesh_proto::desk::v1::{
    ChangePricesRequest, ChangePricesResponse, Customer, GetCustomerRequest, GetCustomerResponse, MoveGiftCards,
    MoveRange, MoveState, PlaceOrderForCustomerRequest, PlaceOrderForCustomerResponse, Price, PriceChangeState,
    SetCustomerRequest, SetCustomerResponse,
};
use stockmesh_proto::feed::v1::{JournalPrepared, SupplierInvoiceReceived, VoucherLineKind, VoucherRecorded};
use stockmesh_proto::finance::v1::{
    InvoiceState, JournalState, PrepareJournalRequest, PrepareJournalResponse, ReceiveInvoiceRequest,
    ReceiveInvoiceResponse, RecordVoucherRequest, RecordVoucherResponse, VoucherState,
};
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reason, Reject};

use super::calls::Calls;
use super::{governed, stock};

/// Items that are looked up at a time.
const TOGETHER: usize = 16;
/// How long to wait for a site to learn of its items, and the polling interval.
const TIMEOUT: (Duration, Duration) = (Duration::from_secs(2), Duration::from_millis(100));

/// Outcome of a document that was not refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Done {
    pub state: MoveState,
    /// Reason why the document waits.
    pub message: String,
    /// Records that already existed.
    pub kept: Vec<String>,
    /// The request id to use from now on, if it changed.
    pub request_id: Option<String>,
}

impl Default for Done {
    fn default() -> Self {
        Self { state: MoveState::Done, message: String::new(), kept: Vec::new(), request_id: None }
    }
}

impl Done {
    pub fn waiting(message: &str) -> Self {
        Self { state: MoveState::Waiting, message: message.to_owned(), ..Self::default() }
    }
}

/// Names of the items that the catalog lacks. One request finds them all, by asking which items an update would miss.
async fn missing_items(calls: Calls<'_>, items: &[Item]) -> Result<BTreeSet<String>, Reject> {
    let stub = |item: &Item| Item { item: item.item.clone(), weight_grams: 1, ..Item::default() };
    let items = items.iter().map(stub).collect();
    let message = UpdateItemsRequest {
        request_id: String::new(),
        items,
        allow_missing: false,
        validate_only: true,
        ..Default::default()
    };
    let looked: UpdateItemsResponse = calls.ask("stockmesh.coordinator.v1.ItemService/UpdateItems", &message).await?;
    let missing = looked.problems.into_iter().filter(|problem| problem.reason == Reason::UnknownItem.code());
    Ok(missing.map(|problem| problem.item).collect())
}

/// The given items that exist in the catalog.
pub async fn known_items(calls: Calls<'_>, items: &[Item]) -> Result<BTreeMap<String, Item>, Reject> {
    let missing = missing_items(calls, items).await?;
    let there: Vec<&Item> = items.iter().filter(|item| !missing.contains(&item.item)).collect();
    let mut known = BTreeMap::new();
    for some in there.chunks(TOGETHER) {
        let asked =
            some.iter().map(|item| {
                let message = GetItemRequest { item: item.item.clone() };
                async move {
                    calls.find("stockmesh.coordinator.v1.ItemService/GetItem", &message, Reason::UnknownItem).await
                }
            });
        for answer in join_all(asked).await {
            let found: Option<GetItemResponse> = answer?;
            known.extend(found.and_then(|found| found.item).map(|item| (item.item.clone(), item)));
        }
    }
    Ok(known)
}

/// Items that the catalog has with other values.
pub fn differing(known: &BTreeMap<String, Item>, items: &[Item]) -> Vec<String> {
    let differs =
        |item: &&Item| known.get(&item.item).is_some_and(|known| Item { version: 0, ..known.clone() } != **item);
    let told = |item: &Item| format!("item {} is in the catalog with other values", item.item);
    items.iter().filter(differs).map(told).collect()
}

async fn items(desk: &Arc<Desk>, calls: Calls<'_>, request_id: String, mut items: Vec<Item>) -> Result<Done, Reject> {
    if let Some(done) = governed::submitted(desk, &request_id).await? {
        return Ok(done);
    }
    let known = known_items(calls, &items).await?;
    let kept = differing(&known, &items);
    items.retain(|item| !known.contains_key(&item.item));
    if !items.is_empty() && governed::is_on(desk) {
        return Ok(Done { kept, ..governed::submit(desk, calls.credentials, &request_id, &items).await? });
    }
    if !items.is_empty() {
        let message = CreateItemsRequest { request_id, items, ..Default::default() };
        let _: CreateItemsResponse = calls.ask("stockmesh.coordinator.v1.CatalogService/CreateItems", &message).await?;
    }
    Ok(Done { kept, ..Done::default() })
}

/// Adds items to a site's range, and waits until the site knows them. A site refuses stock of unknown items.
async fn range(calls: Calls<'_>, range: MoveRange) -> Result<Done, Reject> {
    let MoveRange { node, items } = range;
    let message = RangeItemsRequest { request_id: new_request_id(), node: node.clone(), items };
    let _: RangeItemsResponse = calls.ask("stockmesh.coordinator.v1.NetworkService/RangeItems", &message).await?;
    let (end, mut sent) = (Instant::now() + TIMEOUT.0, None);
    loop {
        let nodes = calls.nodes().await?;
        let known = nodes.iter().find(|known| known.node == node);
        // Later entries need not be waited for.
        let sent = *sent.get_or_insert(known.map_or(0, |known| known.work_seq));
        if known.is_none_or(|known| known.work_acknowledged_seq >= sent) {
            return Ok(Done::default());
        }
        if Instant::now() >= end {
            let message = format!("{node} has not heard of its items yet: is it running, and linked?");
            return Ok(Done { state: MoveState::Begun, message, ..Done::default() });
        }
        tokio::time::sleep(TIMEOUT.1).await;
    }
}

/// The prices that conflict with no price in the list, and notes about the rest.
pub async fn new_prices(calls: Calls<'_>, prices: Vec<Price>) -> Result<(Vec<Price>, Vec<String>), Reject> {
    let message = ChangePricesRequest { prices: prices.clone(), check_only: true, ..ChangePricesRequest::default() };
    let looked: ChangePricesResponse = calls.ask("stockmesh.desk.v1.PriceService/ChangePrices", &message).await?;
    let differences = looked.change.unwrap_or_default().differences;
    let others: Vec<Price> =
        differences.into_iter().filter(|one| one.before.is_some()).filter_map(|one| one.after).collect();
    let key = |price: &Price| {
        (price.item.clone(), price.channel.clone(), price.currency_code.clone(), price.until_date.clone())
    };
    let is_there = |price: &Price| others.iter().any(|other| key(other) == key(price));
    let (there, new): (Vec<Price>, Vec<Price>) = prices.into_iter().partition(is_there);
    let told = |price: &Price| format!("the list has another price of {}", price.item);
    Ok((new, there.iter().map(told).collect()))
}

async fn prices(calls: Calls<'_>, request_id: String, prices: Vec<Price>) -> Result<Done, Reject> {
    let (prices, kept) = new_prices(calls, prices).await?;
    if prices.is_empty() {
        return Ok(Done { kept, ..Done::default() });
    }
    let reason = "moved in".to_owned();
    let message = ChangePricesRequest { request_id, reason, prices, ..ChangePricesRequest::default() };
    let changed: ChangePricesResponse = calls.ask("stockmesh.desk.v1.PriceService/ChangePrices", &message).await?;
    match changed.change.unwrap_or_default().state() {
        PriceChangeState::Waiting => Ok(Done { kept, ..Done::waiting("prices wait for a second person") }),
        PriceChangeState::Rejected => {
            Err(Reject::new(Reason::PriceChangeDecided, "a second person rejected the prices"))
        }
        PriceChangeState::Unspecified | PriceChangeState::Draft | PriceChangeState::Done => {
            Ok(Done { kept, ..Done::default() })
        }
    }
}

/// The customer of the desk under the same reference.
pub async fn known_customer(calls: Calls<'_>, customer_id: &str) -> Result<Option<Customer>, Reject> {
    let message = GetCustomerRequest { customer_id: customer_id.to_owned() };
    let method = "stockmesh.desk.v1.CustomerService/GetCustomer";
    let found: Option<GetCustomerResponse> = calls.find(method, &message, Reason::UnknownCustomer).await?;
    Ok(found.and_then(|found| found.customer))
}

async fn customer(calls: Calls<'_>, customer: Customer) -> Result<Done, Reject> {
    let Customer { customer_id, details, .. } = customer;
    if let Some(known) = known_customer(calls, &customer_id).await? {
        let kept = (known.details != details).then(|| format!("customer {customer_id} is here with other details"));
        return Ok(Done { kept: kept.into_iter().collect(), ..Done::default() });
    }
    let message = SetCustomerRequest { customer_id, details, expected_version: 0 };
    let _: SetCustomerResponse = calls.ask("stockmesh.desk.v1.CustomerService/SetCustomer", &message).await?;
    Ok(Done::default())
}

async fn purchase_order(
    desk: &Desk,
    calls: Calls<'_>,
    request_id: String,
    order: PurchaseOrder,
) -> Result<Done, Reject> {
    let kept = vec![format!("purchase order {} is there already", order.purchase_order_id)];
    let is_governed = desk.config.get::<purchases::Settings>().governed;
    // Where purchases are governed, this call only proves that the caller may order.
    let message = CreatePurchaseOrderRequest {
        request_id,
        purchase_order: Some(order.clone()),
        validate_only: is_governed,
        ..Default::default()
    };
    let method = "stockmesh.coordinator.v1.SupplyService/CreatePurchaseOrder";
    let outcome = match calls.ask::<CreatePurchaseOrderResponse>(method, &message).await {
        Ok(_) if is_governed => governed::submit_purchase(desk, calls.credentials, &message.request_id, order).await,
        created => created.map(|_| Done::default()),
    };
    match outcome {
        Err(reject) if reject.reason == Reason::DocumentIdReused => Ok(Done { kept, ..Done::default() }),
        outcome => outcome,
    }
}

async fn order(calls: Calls<'_>, order: PlaceOrderForCustomerRequest) -> Result<Done, Reject> {
    let method = "stockmesh.desk.v1.CustomerService/PlaceOrderForCustomer";
    let order = PlaceOrderForCustomerRequest { is_from_file: true, ..order };
    let _: PlaceOrderForCustomerResponse = calls.ask(method, &order).await?;
    Ok(Done::default())
}

async fn journal(calls: Calls<'_>, request_id: String, journal: JournalPrepared) -> Result<Done, Reject> {
    let waits = format!("journal {} waits for a second person", journal.journal_id);
    let message = PrepareJournalRequest { request_id, journal: Some(journal), person: calls.person() };
    let method = "stockmesh.finance.v1.JournalService/PrepareJournal";
    let prepared: PrepareJournalResponse = calls.ask(method, &message).await?;
    match prepared.journal.unwrap_or_default().state() {
        JournalState::Posted => Ok(Done::default()),
        JournalState::Rejected => Err(Reject::new(Reason::JournalDecided, "a second person rejected the journal")),
        JournalState::Unspecified | JournalState::Pending => Ok(Done::waiting(&waits)),
    }
}

async fn invoice(calls: Calls<'_>, request_id: String, invoice: SupplierInvoiceReceived) -> Result<Done, Reject> {
    let waits = format!("invoice {} of {} waits for a second person", invoice.invoice_number, invoice.supplier);
    let message = ReceiveInvoiceRequest { request_id, invoice: Some(invoice), person: calls.person(), dry_run: false };
    let method = "stockmesh.finance.v1.PayableService/ReceiveInvoice";
    let received: ReceiveInvoiceResponse = calls.ask(method, &message).await?;
    match received.invoice.unwrap_or_default().state() {
        InvoiceState::Payable | InvoiceState::Paid => Ok(Done::default()),
        InvoiceState::Rejected => Err(Reject::new(Reason::InvoiceDecided, "a second person rejected the invoice")),
        InvoiceState::Unspecified | InvoiceState::Blocked => Ok(Done::waiting(&waits)),
    }
}

async fn voucher(calls: Calls<'_>, request_id: String, voucher: VoucherRecorded) -> Result<Done, Reject> {
    let waits = format!("voucher {} waits for a second person", voucher.voucher_id);
    let pays_order = voucher.lines.iter().any(|line| line.kind() == VoucherLineKind::OrderPaidBefore);
    let message = RecordVoucherRequest { request_id, voucher: Some(voucher), person: calls.person() };
    let method = "stockmesh.finance.v1.VoucherService/RecordVoucher";
    let recorded: RecordVoucherResponse = match calls.ask(method, &message).await {
        // Finance hears of the order a moment later than the coordinator.
        Err(reject) if pays_order && reject.reason == Reason::MoreThanOpen => {
            let message = "finance has not heard of its order yet".to_owned();
            return Ok(Done { state: MoveState::Begun, message, ..Done::default() });
        }
        answer => answer?,
    };
    match recorded.voucher.unwrap_or_default().state() {
        VoucherState::Posted => Ok(Done::default()),
        VoucherState::Rejected => Err(Reject::new(Reason::VoucherDecided, "a second person rejected the voucher")),
        VoucherState::Unspecified | VoucherState::Pending => Ok(Done::waiting(&waits)),
    }
}

/// Adds gift cards. Finance goes first, so that no card remains if finance refuses or a second person rejects.
async fn cards(desk: &Arc<Desk>, calls: Calls<'_>, request_id: String, cards: MoveGiftCards) -> Result<Done, Reject> {
    let MoveGiftCards { cards, voucher: sum } = cards;
    for card in &cards {
        stockmesh_proto::convert::check_amount(card.balance.as_ref().map_or(0, |balance| balance.minor), "balance")?;
    }
    let done = voucher(calls, request_id, sum.unwrap_or_default()).await?;
    if done.state != MoveState::Done {
        return Ok(done);
    }
    let with = Arc::clone(desk);
    desk.writer.run(move |connection| Ok(gift_cards::add(connection, &with.keys, &cards)?)).await?;
    Ok(done)
}

/// Carries a document out.
///
/// # Errors
/// The refusal of its service.
pub async fn carry_out(
    desk: &Arc<Desk>,
    calls: Calls<'_>,
    request_id: String,
    content: Content,
) -> Result<Done, Reject> {
    match content {
        Content::Items(of) => items(desk, calls, request_id, of.items).await,
        Content::Range(of) => range(calls, of).await,
        Content::Prices(of) => prices(calls, request_id, of.prices).await,
        Content::Customer(of) => customer(calls, of).await,
        Content::Stock(of) => stock::send(desk, calls.credentials, &request_id, of).await,
        Content::PurchaseOrder(of) => purchase_order(desk, calls, request_id, of).await,
        Content::Order(of) => order(calls, of).await,
        Content::Journal(of) => journal(calls, request_id, of).await,
        Content::Invoice(of) => invoice(calls, request_id, of).await,
        Content::Voucher(of) => voucher(calls, request_id, of).await,
        Content::GiftCards(of) => cards(desk, calls, request_id, of).await,
    }
}

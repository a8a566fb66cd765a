//! Steps of an exchange. Each step calls a public method of the coordinator on behalf of the requesting person.

use std::sync::Arc;

use desk_base::order_facts::facts;
use desk_base::people::words;
use desk_catalog::prices;
use kit::store::{Connection, audit};
use kit::web::service_client::{ServiceClient, ask};
use prost::Message;
use stockmesh_desk_core::effects::Standing;
use stockmesh_desk_core::exchanges::{Basis, Exchange, Wish, difference, inspected, refunded_by_others};
use stockmesh_desk_core::prices::markdown::Replaced;
use stockmesh_office_proto::v1::ProposedReturnLine;
use stockmesh_office_proto::v1::return_review::Action;
use stockmesh_proto::common::v1::{HoldReason, Order, PaymentTerms};
use stockmesh_proto::convert::{check_amount, money_text};
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::order_stream_service_client::OrderStreamServiceClient;
use stockmesh_proto::coordinator::v1::refund_service_client::RefundServiceClient;
use stockmesh_proto::coordinator::v1::{
    AuthoriseReturnRequest, CancelOrderRequest, CancelReturnAuthorisationRequest, GetOrderRequest, OrderState,
    PlaceOrderRequest, QuoteOrderRequest, QuoteOrderResponse, RejectRefundRequest, RequestRefundRequest,
    ReturnAuthorisation, ReturnAuthorisationLine,
};
use stockmesh_proto::desk::v1::{self as api, ExchangeGoodsRequest, ExchangeTime, NewGoods};
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::retry_delay;
use stockmesh_types::{OrderId, Reason, Reject, RequestId, is_person};

use super::tables::{self, ExchangeRow, NEVER, Step};
use crate::customer_portal::return_number;
use crate::orders::{discontinued, known, tax_by_class};
use crate::returns::reviews::{self, Proposal};
use crate::{customers, payments};

/// Delay before the background task takes over an unanswered step, milliseconds.
const LEFT_MS: i64 = 60_000;
/// Interval at which the desk retries such a step, milliseconds.
const AGAIN_MS: i64 = 15_000;

/// The exchange requested for an existing order.
fn wish(request: &ExchangeGoodsRequest, currency_code: &str) -> Result<Wish, Reject> {
    if let Some(price) = request.price.as_ref().filter(|price| price.currency_code != currency_code) {
        let message = format!("the order is in {currency_code}, and the price in {}", price.currency_code);
        return Err(Reject::new(Reason::ExchangeNotPriced, message).field("price.currency_code"));
    }
    if let Some(price) = request.price.as_ref().filter(|price| price.minor > 0) {
        check_amount(price.minor, "price.minor")?;
    }
    Ok(Wish {
        line: request.line,
        units: request.quantity,
        item: request.item.trim().to_owned(),
        new_units: request.new_quantity,
        price_minor: request.price.as_ref().map(|price| price.minor),
        after_inspection: request.time() == ExchangeTime::AfterInspection,
        keeps: request.keeps,
    })
}

/// Works out an exchange against the order's current state. Returns it with the old order.
async fn arranged(
    client: &ServiceClient,
    request: &ExchangeGoodsRequest,
    new_order_id: &str,
) -> Result<(Exchange, Order), Reject> {
    let order_id = OrderId::new(&request.order_id).map_err(|reject| reject.field("order_id"))?.to_string();
    let standing = known(client, &order_id).await?.standing;
    let currency_code = standing.status.order.as_ref().map(|order| order.currency_code.clone()).unwrap_or_default();
    let wish = wish(request, &currency_code)?;
    if wish.price_minor.is_none() {
        let old = standing.status.order.clone().unwrap_or_default();
        let line = old.lines.into_iter().find(|line| line.line == wish.line);
        let item = line.and_then(|line| line.stock_key).map(|key| key.item).unwrap_or_default();
        costs_as_before(client, old.channel, currency_code, [item, wish.item.clone()]).await?;
    }
    let mut exchange = Exchange::of(&standing, &wish, new_order_id)?;
    // Sold goods may be sent again, whatever became of the item.
    if !wish.item.is_empty() {
        let empty = Order { lines: Vec::new(), ..exchange.order.clone() };
        discontinued::check_added(client, &empty, &exchange.order.lines)
            .await
            .map_err(|reject| reject.field("item"))?;
    }
    if let (Some(old), [goods]) = (&standing.status.order, exchange.order.lines.as_mut_slice()) {
        tax_by_class(client, old, goods).await?;
    }
    Ok((exchange, standing.status.order.unwrap_or_default()))
}

/// Requires an explicit price when the new goods cost a different amount: another size costs the same, but a teapot for a mug does not.
async fn costs_as_before(
    client: &ServiceClient,
    channel: String,
    currency_code: String,
    [old, new]: [String; 2],
) -> Result<(), Reject> {
    if new.is_empty() || old == new {
        return Ok(());
    }
    let [old_sku, new_sku] = [&old, &new].map(|item| client.desk.locale().sku(item));
    let day = prices::today(&client.desk);
    let read = move |connection: &Connection| {
        if prices::cost_alike(connection, &channel, &currency_code, day, [&old, &new])? {
            return Ok(());
        }
        let listed = |item: &str| {
            let minor = prices::gross_minor(connection, (&channel, &currency_code), day, item, 1);
            minor.map(|minor| {
                minor.map_or_else(|| "no price with tax".to_owned(), |minor| money_text(minor, &currency_code))
            })
        };
        let (new, old) = (listed(&new)?, listed(&old)?);
        let message =
            format!("the price list has {new} for {new_sku}, and {old} for {old_sku}: say what the new goods cost");
        Err(Reject::new(Reason::ExchangeNotPriced, message).field("price").into())
    };
    client.desk.readers.read(read).await
}

fn goods(exchange: &Exchange, quote: &QuoteOrderResponse) -> NewGoods {
    let line = exchange.order.lines.first();
    let mut nodes: Vec<String> = quote.units.iter().map(|units| units.node.clone()).collect();
    nodes.dedup();
    NewGoods {
        item: line.and_then(|line| line.stock_key.as_ref()).map(|key| key.item.clone()).unwrap_or_default(),
        quantity: line.map_or(0, |line| line.quantity),
        nodes,
        delivery_date: quote.sourcing.as_ref().map(|sourcing| sourcing.delivery_date.clone()).unwrap_or_default(),
        waiting: quote.shortages.iter().map(|short| short.units).sum(),
    }
}

/// Effects of an exchange on stock and money, before it is arranged.
///
/// # Errors
/// The refusal that the exchange would get.
pub async fn preview(client: &ServiceClient, request: &ExchangeGoodsRequest) -> Result<api::Exchange, Reject> {
    // The id need not be new: nothing is ordered.
    let (exchange, _) = arranged(client, request, "preview").await?;
    let message = QuoteOrderRequest {
        order: Some(exchange.order.clone()),
        compute_taxes: false,
        amendment: None,
        check_placement: false,
    };
    let quote = ask!(client, coordinator, OrderStreamServiceClient::quote_order, message).await?;
    let old = request.order_id.clone();
    let takes_card = client.desk.readers.read(move |connection| Ok(payments::has_card(connection, &old)?)).await?;
    let price_minor = exchange.price_minor();
    let (due_minor, back_minor) = difference(exchange.credit_minor, price_minor);
    Ok(api::Exchange {
        order_id: request.order_id.clone(),
        line: request.line,
        quantity: request.quantity,
        state: "preview".to_owned(),
        currency_code: exchange.order.currency_code.clone(),
        credit_minor: exchange.credit_minor,
        price_minor,
        due_minor,
        back_minor,
        takes_card: takes_card && due_minor > 0,
        expects_return: exchange.basis.expects_return(),
        goods: Some(goods(&exchange, &quote)),
        ..api::Exchange::default()
    })
}

/// Goods that an exchange adds to the customer's returns.
pub fn proposed(request: &ExchangeGoodsRequest, expects_return: bool) -> Vec<ProposedReturnLine> {
    expects_return
        .then_some(ProposedReturnLine { line: request.line, quantity: request.quantity })
        .into_iter()
        .collect()
}

/// Holds a person's new exchange back if the customer's return risk is high. Returns whether it waits.
pub async fn hold_back(client: &ServiceClient, request: &ExchangeGoodsRequest) -> Result<bool, Reject> {
    if !is_person(client.credentials().caller.principal()) {
        return Ok(false);
    }
    let id = RequestId::new(&request.request_id).map_err(|reject| reject.field("request_id"))?.to_string();
    if client.desk.readers.read(move |connection| Ok(tables::of_request(connection, &id)?)).await?.is_some() {
        return Ok(false);
    }
    // A failed preview must not let the exchange pass unchecked.
    let previewed = preview(client, request).await;
    let (expects_return, minor) = previewed.map_or((!request.keeps, 0), |it| (it.expects_return, it.credit_minor));
    let proposal =
        Proposal { action: Action::Exchange(request.clone()), lines: proposed(request, expects_return), minor };
    reviews::hold_back(&client.desk, Some(client), proposal).await
}

/// A request's content, used to recognise a retry.
fn content(request: &ExchangeGoodsRequest) -> Vec<u8> {
    let (item, request_id) = (request.item.trim().to_owned(), String::new());
    ExchangeGoodsRequest { request_id, item, ..request.clone() }.encode_to_vec()
}

/// Resumes a stopped exchange on behalf of the caller.
///
/// # Errors
/// `REQUEST_ID_REUSED` for a request that began no exchange of the order; see [`exchange`].
pub async fn resume(client: &ServiceClient, order_id: &str, request_id: &str) -> Result<api::Exchange, Reject> {
    let asked = request_id.to_owned();
    let kept =
        client.desk.readers.read(move |connection: &Connection| Ok(tables::of_request(connection, &asked)?)).await?;
    let kept = kept.filter(|kept| kept.order_id == order_id).ok_or_else(|| {
        let message = format!("the request began no exchange of order {order_id}");
        Reject::new(Reason::RequestIdReused, message).field("request_id")
    })?;
    go_on(client, kept).await.map(|kept| kept.view())
}

/// Arranges an exchange. A repeated request resumes the exchange that it began.
///
/// # Errors
/// The coordinator's refusal, which leaves nothing of the exchange. `NO_ANSWER`: the desk continues in the background. `REQUEST_ID_REUSED`: the
/// request began another exchange.
pub async fn exchange(client: &ServiceClient, request: &ExchangeGoodsRequest) -> Result<api::Exchange, Reject> {
    let request_id = RequestId::new(&request.request_id).map_err(|reject| reject.field("request_id"))?.to_string();
    let (asked, id) = (request_id.clone(), request.order_id.clone());
    let read = move |connection: &Connection| {
        Ok((tables::of_request(connection, &asked)?, tables::next_id(connection, &id, &asked)?))
    };
    let (begun, new_order_id) = client.desk.readers.read(read).await?;
    let kept = match begun {
        Some(kept) => kept,
        None => begin(client, request, &request_id, &new_order_id).await?,
    };
    if kept.order_id != request.order_id || !(kept.asked.is_empty() || kept.asked == content(request)) {
        let message = format!("the request began another exchange, of order {}", kept.order_id);
        return Err(Reject::new(Reason::RequestIdReused, message).field("request_id"));
    }
    go_on(client, kept).await.map(|kept| kept.view())
}

/// Stores an exchange before any call is made. If the same request has stored an exchange meanwhile, that exchange is used.
async fn begin(
    client: &ServiceClient,
    request: &ExchangeGoodsRequest,
    request_id: &str,
    new_order_id: &str,
) -> Result<ExchangeRow, Reject> {
    let (Exchange { basis, credit_minor, order }, old) = arranged(client, request, new_order_id).await?;
    let replaced = Replaced { line: request.line, units: request.quantity, credit_minor };
    for goods in &order.lines {
        payments::count_markdown(client, request_id, &old, goods, Some(replaced)).await?;
    }
    let (credentials, now) = (client.credentials(), now_ms());
    let by = credentials.caller.principal().clone();
    let kept = ExchangeRow {
        request: request_id.to_owned(),
        order_id: request.order_id.clone(),
        line: request.line,
        units: request.quantity,
        basis,
        credit_minor,
        order,
        reason: request.reason.clone(),
        step: Step::Place,
        approving: false,
        asked_by: by.to_string(),
        roles: words(credentials),
        trouble: String::new(),
        created_ms: now,
        next_ms: now + LEFT_MS,
        asked: content(request),
    };
    let desk = Arc::clone(&client.desk);
    let write = move |connection: &Connection| {
        let (begun, is_new) = tables::begin(connection, kept)?;
        if is_new {
            customers::copy_recipient(connection, &desk.keys, &begun.order_id, &begun.order.order_id)?;
            audit::record(connection, &by, "exchange.arranged", &begun.order.order_id)?;
        }
        Ok(begun)
    };
    client.desk.writer.run(write).await
}

async fn save(client: &ServiceClient, kept: &ExchangeRow) -> Result<(), Reject> {
    let kept = kept.clone();
    client.desk.writer.run(move |connection| Ok(tables::put(connection, &kept)?)).await
}

/// Runs steps until the exchange is done or has to wait.
///
/// # Errors
/// The refusal that ended the exchange, or a service that does not answer.
pub async fn go_on(client: &ServiceClient, mut kept: ExchangeRow) -> Result<ExchangeRow, Reject> {
    let mut refusal = None;
    loop {
        let next = match kept.step {
            Step::Place => place(client, &kept).await,
            Step::Expect => expect(client, &kept).await,
            Step::Return => {
                // Facts that come from now on wake it again.
                kept.next_ms = NEVER;
                save(client, &kept).await?;
                match is_back(client, &kept).await {
                    Ok(None) => return Ok(kept),
                    answer => answer.map(|next| next.unwrap_or(Step::Return)),
                }
            }
            Step::Credit => credit(client, &mut kept).await,
            Step::Pay => pay(client, &kept).await,
            Step::Check => check(client, &mut kept).await,
            Step::Undo => undo(client, &kept).await,
            Step::Done | Step::Refused => return refusal.map_or(Ok(kept), Err),
        };
        match next {
            Ok(next) => {
                (kept.step, kept.next_ms) = (next, now_ms() + LEFT_MS);
                if refusal.is_none() && next != Step::Refused {
                    kept.trouble.clear();
                }
                save(client, &kept).await?;
            }
            Err(reject) if retry_delay(reject.reason).is_some() => {
                (kept.trouble, kept.next_ms) = (reject.message.clone(), now_ms() + AGAIN_MS);
                save(client, &kept).await?;
                return Err(reject);
            }
            Err(reject) if kept.step == Step::Place => {
                let (request, id) = (kept.request, kept.order.order_id);
                let forget = move |connection: &Connection| {
                    customers::forget_recipient(connection, &id, None)?;
                    Ok(tables::remove(connection, &request)?)
                };
                client.desk.writer.run(forget).await?;
                return Err(reject);
            }
            // Its person may not do this any more: somebody else goes on.
            Err(reject)
                if kept.step == Step::Undo || (is_later(&kept) && reject.reason != Reason::RefundExceedsUnits) =>
            {
                (kept.trouble, kept.next_ms) = (reject.message.clone(), NEVER);
                save(client, &kept).await?;
                return Err(reject);
            }
            Err(reject) => {
                (kept.step, kept.trouble) = (Step::Undo, reject.message.clone());
                save(client, &kept).await?;
                refusal = Some(reject);
            }
        }
    }
}

/// Whether a step comes after the exchange was arranged. If so, the new goods stay promised despite a refusal, unless the old goods are refunded.
fn is_later(kept: &ExchangeRow) -> bool {
    kept.step == Step::Check || (kept.basis == Basis::Awaited && matches!(kept.step, Step::Credit | Step::Pay))
}

/// Refuses to go on if the old goods were refunded in another way, such as at a till: they can't pay for the new ones any more.
async fn check_unrefunded(client: &ServiceClient, kept: &ExchangeRow, standing: &Standing) -> Result<(), Reject> {
    let (id, line, own) = (kept.order_id.clone(), kept.line, kept.refund_id());
    let read = move |connection: &Connection| Ok(refunded_by_others(&facts(connection, &id)?, line, &own));
    let shipped = standing.status.lines.iter().find(|of| of.line == line).map_or(0, |of| of.shipped);
    if client.desk.readers.read(read).await? + kept.units > shipped {
        return Err(Reject::new(Reason::RefundExceedsUnits, "the old goods were refunded in another way"));
    }
    Ok(())
}

/// Looks at an exchange whose refund waits for approval, after another refund of its order.
async fn check(client: &ServiceClient, kept: &mut ExchangeRow) -> Result<Step, Reject> {
    let standing = known(client, &kept.order_id).await?.standing;
    kept.approving = !standing.refunds.refunds.iter().any(|refund| kept.owns(refund));
    if kept.approving {
        check_unrefunded(client, kept, &standing).await?;
    }
    Ok(Step::Done)
}

fn is_prepaid(kept: &ExchangeRow) -> bool {
    kept.order.payment_terms() == PaymentTerms::Prepaid
}

/// Whether the new goods are known to be worth as much as the old. Two items without a list price pass [`costs_as_before`] whatever they are worth.
async fn is_alike(client: &ServiceClient, kept: &ExchangeRow) -> Result<bool, Reject> {
    let Ok(asked) = ExchangeGoodsRequest::decode(kept.asked.as_slice()) else { return Ok(false) };
    if asked.price.is_some() || kept.order.lines.iter().any(|line| line.quantity != asked.quantity) {
        return Ok(false);
    }
    let (order, day) = (kept.order.clone(), prices::today(&client.desk));
    let read = move |connection: &Connection| {
        let item = asked.item.trim();
        Ok(item.is_empty() || prices::is_listed(connection, &order.channel, &order.currency_code, day, item)?)
    };
    client.desk.readers.read(read).await
}

/// Orders the new goods. Nothing ships until the old goods, plus a payment if needed, cover the price.
async fn place(client: &ServiceClient, kept: &ExchangeRow) -> Result<Step, Reject> {
    let holds = if is_prepaid(kept) { vec![HoldReason::Payment.into()] } else { Vec::new() };
    // Like goods at the price that was paid need no second approval, although a promotion may have put it below the list.
    let price_signature = if is_alike(client, kept).await? {
        prices::sign(&client.desk.keys, &kept.order, now_ms() + LEFT_MS, &kept.order.lines)?
    } else {
        String::new()
    };
    let message =
        PlaceOrderRequest { order: Some(kept.order.clone()), holds, price_signature, ..PlaceOrderRequest::default() };
    ask!(client, coordinator, OrderServiceClient::place_order, message).await?;
    let (id, credit_minor) = (kept.order.order_id.clone(), is_prepaid(kept).then_some(kept.credit_minor));
    let placed = move |connection: &Connection| {
        customers::set_placed(connection, &id)?;
        Ok(credit_minor.map_or(Ok(()), |minor| payments::expect_credit(connection, &id, minor))?)
    };
    client.desk.writer.run(placed).await?;
    Ok(if kept.basis.expects_return() { Step::Expect } else { Step::Credit })
}

/// Treats an "already done" answer as success.
fn once<T>(answer: Result<T, Reject>, also: &[Reason]) -> Result<(), Reject> {
    match answer {
        Err(reject) if reject.reason != Reason::DocumentIdReused && !also.contains(&reject.reason) => Err(reject),
        _ => Ok(()),
    }
}

async fn expect(client: &ServiceClient, kept: &ExchangeRow) -> Result<Step, Reject> {
    let line = ReturnAuthorisationLine { line: kept.line, quantity: kept.units, received: 0 };
    let authorisation = ReturnAuthorisation {
        authorisation_id: return_number(&kept.request),
        order_id: kept.order_id.clone(),
        lines: vec![line],
        ..ReturnAuthorisation::default()
    };
    let message = AuthoriseReturnRequest { request_id: new_request_id(), authorisation: Some(authorisation) };
    let answer = ask!(client, coordinator, RefundServiceClient::authorise_return, message).await;
    // The customer may have been told before that they may send the goods back.
    once(answer, &[Reason::ExceedsReturnable])?;
    let waits = kept.basis == Basis::Awaited;
    Ok(if waits { Step::Return } else { Step::Credit })
}

/// Whether the old goods are back and inspected; `None`: not yet.
async fn is_back(client: &ServiceClient, kept: &ExchangeRow) -> Result<Option<Step>, Reject> {
    let message = GetOrderRequest { order_id: kept.order.order_id.clone() };
    let new = ask!(client, coordinator, OrderServiceClient::get_order, message).await?.status.unwrap_or_default();
    if new.state() == OrderState::Cancelled {
        // Returned goods are refunded as usual.
        return Ok(Some(Step::Refused));
    }
    let (id, line) = (kept.order_id.clone(), kept.line);
    let inspected = client.desk.readers.read(move |connection| Ok(inspected(&facts(connection, &id)?, line))).await?;
    let standing = known(client, &kept.order_id).await?.standing;
    check_unrefunded(client, kept, &standing).await?;
    let refunds = standing.refunds.lines.iter().find(|of| of.line == kept.line).copied().unwrap_or_default();
    if inspected < refunds.refunded_with_return + kept.units {
        return Ok(None);
    }
    if standing.due_for_returns(kept.line).0 < kept.units {
        // The site tells each service by itself.
        return Err(Reject::new(Reason::NoAnswer, "the coordinator has not heard yet that the goods came back"));
    }
    Ok(Some(Step::Credit))
}

/// The refund of the old goods pays for the new ones.
async fn credit(client: &ServiceClient, kept: &mut ExchangeRow) -> Result<Step, Reject> {
    // Nothing is left of the price of the old goods.
    if kept.credit_minor == 0 {
        return Ok(Step::Pay);
    }
    let message = RequestRefundRequest {
        request_id: new_request_id(),
        refund_id: kept.refund_id(),
        order_id: kept.order_id.clone(),
        line: kept.line,
        quantity: kept.units,
        with_return: kept.basis.with_return(),
        pays_order_id: kept.paid_order().to_owned(),
        reason: kept.reason.clone(),
        ..RequestRefundRequest::default()
    };
    match ask!(client, coordinator, RefundServiceClient::request_refund, message).await {
        Ok(answer) => {
            let amount = answer.refund.and_then(|refund| refund.amount);
            kept.credit_minor = amount.map_or(kept.credit_minor, |amount| amount.minor);
        }
        // The new order waits until a second person has agreed.
        Err(reject) if reject.reason == Reason::RefundNeedsApproval => kept.approving = true,
        answer => {
            once(answer, &[])?;
            // It was asked for before, and is granted or still waits. A fee may have lowered the amount.
            let granted = known(client, &kept.order_id).await?.standing.refunds.refunds;
            let own = granted.into_iter().find(|refund| kept.owns(refund));
            kept.approving = own.is_none();
            let amount = own.and_then(|refund| refund.amount);
            kept.credit_minor = amount.map_or(kept.credit_minor, |amount| amount.minor);
        }
    }
    Ok(Step::Pay)
}

/// Charges the difference to the card that paid for the old goods. Without such a card, the customer owes the difference and the new order waits.
async fn pay(client: &ServiceClient, kept: &ExchangeRow) -> Result<Step, Reject> {
    let (due_minor, old, new) = (kept.due_minor(), kept.order_id.clone(), kept.order.order_id.clone());
    if due_minor > 0 && is_prepaid(kept) {
        let by = client.credentials().caller.principal().clone();
        let write = move |connection: &Connection| payments::take_over(connection, (&old, &new), due_minor, &by);
        client.desk.writer.run(write).await?;
    }
    Ok(Step::Done)
}

/// Cancels the new order, a refund that waits for approval, and the expected return unless its goods were refunded.
async fn undo(client: &ServiceClient, kept: &ExchangeRow) -> Result<Step, Reject> {
    let order_id = kept.order.order_id.clone();
    let message = CancelOrderRequest { request_id: new_request_id(), order_id, lines: Vec::new() };
    let answer = ask!(client, coordinator, OrderServiceClient::cancel_order, message).await;
    once(answer, &[Reason::OrderClosed, Reason::UnknownOrder])?;
    if kept.approving {
        let (refund_id, note) = (kept.refund_id(), "the exchange has ended".to_owned());
        let message = RejectRefundRequest { request_id: new_request_id(), refund_id, note };
        let answer = ask!(client, coordinator, RefundServiceClient::reject_refund, message).await;
        once(answer, &[Reason::RefundNotPending, Reason::UnknownRefund, Reason::NotAllowed])?;
        // A person may have let the new goods leave: the customer owes them now.
        if is_prepaid(kept) {
            let id = kept.order.order_id.clone();
            client.desk.writer.run(move |connection| Ok(payments::expect_credit(connection, &id, 0)?)).await?;
        }
    }
    if kept.basis.expects_return() {
        let authorisation_id = return_number(&kept.request);
        let message = CancelReturnAuthorisationRequest { request_id: new_request_id(), authorisation_id };
        let answer = ask!(client, coordinator, RefundServiceClient::cancel_return_authorisation, message).await;
        once(answer, &[Reason::AuthorisationEnded, Reason::UnknownAuthorisation, Reason::ReturnRefunded])?;
    }
    Ok(Step::Refused)
}

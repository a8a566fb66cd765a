//! Reconciles each order that changed in a shop or in the network, until both agree.
//!
//! If a shop does not answer, work on all of its orders pauses, and resumes within a minute after the shop is back. An order's failures are stored
//! in its row, where a person can close them. So its job never fails, and raises no second exception.

use std::collections::BTreeMap;
use std::sync::Arc;

use desk_catalog::prices::{self, bundles};
use desk_orders::orders::history::story_of;
use desk_orders::orders::list::notes;
use desk_orders::orders::shop_sync::tables::{self, Cancelling, ShopOrderRow};
use desk_orders::payments::claims_of;
use kit::Desk;
use kit::jobs::{self, Cause, Job, Task};
use kit::keys::Keys;
use kit::store::{Connection, StoreError};
use stockmesh_desk_core::shops::{InShop, News, Next, ShopCancelled, Sold, Unbooked, reconcile};
use stockmesh_desk_core::story::Words;
use stockmesh_formats::orders::Person;
use stockmesh_proto::common::v1::Order;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::reservation_service_client::ReservationServiceClient;
use stockmesh_proto::coordinator::v1::{
    CancelLine, CancelOrderRequest, ExtendReservationRequest, GetOrderRequest, ListReservationsRequest,
    ReleaseReservationRequest, Reservation, ReservationState,
};
use stockmesh_service::all_pages;
use stockmesh_service::clock::now_ms;
use stockmesh_service::page::MAX_PAGE_SIZE;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::{explain, known_reason, retry_delay};
use stockmesh_types::{Backoff, DAY_MS, HOUR_MS, MINUTE_MS, Reason, Reject, Terms};
use tonic::Status;

use super::port::{Kind, Placed, Settings, ShopError, State};
use super::{ShopConnection, conversion, edits, marketplace, settled_refunds, stock, warehouse};

/// Orders of one shop that are checked at a time.
const AT_ONCE: usize = 8;
/// Time of the next check that means "not until the order changes".
pub(super) const NEVER: i64 = i64::MAX;
/// Maximum steps per check. An order that needs more continues in the next check.
const STEPS: usize = 20;
/// Characters of a customer's note that are kept.
const MAX_NOTE: usize = 1_900;
/// Delay before rechecking an order whose facts have not arrived yet.
const SOON_MS: i64 = 3_000;
/// Delays after each check that failed because of its order.
pub(super) const AFTER_REFUSAL: Backoff = Backoff::Schedule(&[5_000, MINUTE_MS, 10 * MINUTE_MS, HOUR_MS, 6 * HOUR_MS]);
/// Delays after each check that the shop did not answer. They stay short: a busy shop is slow for minutes, and the
/// order's reservation expires meanwhile.
pub(super) const AFTER_SILENCE: Backoff =
    Backoff::Schedule(&[5_000, 10_000, 15_000, 20_000, 25_000, 30_000, 35_000, 40_000, 45_000, 50_000, 55_000, 60_000]);
/// Pauses between checks of an unpaid order, by its age.
const PAUSES_MS: [(i64, i64); 4] =
    [(2 * MINUTE_MS, 2_000), (LONG_MS, MINUTE_MS / 2), (24 * HOUR_MS, LONG_MS), (30 * 24 * HOUR_MS, 2 * HOUR_MS)];
/// Age from which an unpaid order's units are reserved for longer.
const LONG_MS: i64 = 10 * MINUTE_MS;
/// Age at which a waiting order of Shopify is about to leave the app's sight.
const HIDDEN_SOON_MS: i64 = 53 * DAY_MS;
/// Longest time that a shop waits for its payment provider.
const PROVIDER_MS: i64 = 10 * MINUTE_MS;
/// Time that a shop gets to finish an update whose answer was lost.
const IN_FLIGHT_MS: i64 = 30_000;
/// Length of one extension of a reservation, seconds.
pub(super) const KEPT_SECONDS: u32 = 3_600;

/// Problem text for an order whose address differs from the shop's.
const ELSEWHERE: &str =
    "the shop changed the address after the order was taken: change it on the order's page here too";

/// Failure of a check.
#[derive(Debug)]
pub(super) enum Failure {
    Order(String),
    /// The shop does not answer.
    Shop(String),
    /// The network does not answer.
    Network(String),
}

impl From<ShopError> for Failure {
    fn from(trouble: ShopError) -> Self {
        match trouble {
            ShopError::Refused(why) => Self::Order(why),
            ShopError::Silent(why) => Self::Shop(why),
        }
    }
}

impl From<Reject> for Failure {
    fn from(reject: Reject) -> Self {
        Self::Network(reject.message)
    }
}

impl From<Status> for Failure {
    fn from(status: Status) -> Self {
        // A reason with a delay refuses nothing: it puts off.
        match known_reason(&status) {
            Some(reason) if retry_delay(reason).is_none() => Self::Order(status.message().to_owned()),
            _ => Self::Network(explain(&status)),
        }
    }
}

/// Calls the coordinator for a shop.
macro_rules! ask {
    ($desk:expr, $link:expr, $client:ident, $method:ident, $message:expr) => {{
        let call = |channel, request| async move {
            $client::new(channel).max_decoding_message_size(stockmesh_service::MAX_MESSAGE_BYTES).$method(request).await
        };
        $desk.call_as(&$link.credentials, &$desk.coordinator, Clone::clone(&$message), call).await
    }};
}
pub(super) use ask;

pub fn worker(desk: &Arc<Desk>, link: &Arc<ShopConnection>) -> Task {
    let (checks, shared, link) = (tables::checks(&link.name), Arc::clone(desk), Arc::clone(link));
    let run = move |job, ()| check(Arc::clone(&shared), Arc::clone(&link), job);
    checks.worker(&desk.readers, &desk.writer, AT_ONCE, Backoff::constant(SOON_MS), run)
}

/// Checks an order, once its shop answers.
async fn check(desk: Arc<Desk>, link: Arc<ShopConnection>, job: Job) -> Result<jobs::Next, Cause> {
    // `link` holds the sender, so this can't fail.
    let _ = link.online.subscribe().wait_for(|is_online| *is_online).await;
    // A rebuild has every order checked.
    if let Some(pause) = link.shop.marketplace().and_then(|marketplace| marketplace.put_off(&job.key)) {
        return Ok(jobs::Next::At(now_ms() + pause.as_millis() as i64));
    }
    let (shop, waited) = (link.name.clone(), job.clone());
    let read = move |connection: &Connection| {
        Ok(if waited.is_current(connection)? { tables::get(connection, &shop, &waited.key)? } else { None })
    };
    let Some(mut order) = desk.readers.read(read).await? else { return Ok(jobs::Next::Done) };
    let Some(checked) = steps(&desk, &link, &mut order).await.transpose() else {
        desk.writer.run(move |connection| Ok(tables::delete(connection, &order)?)).await?;
        return Ok(jobs::Next::Done);
    };
    if matches!(checked, Err(Failure::Shop(_))) {
        // The next poll finds out whether the shop answers at all.
        link.online.send_replace(false);
    }
    let due_ms = note_outcome(&mut order, checked, now_ms());
    desk.writer.run(move |connection| Ok(store_checked(connection, &job, &order)?)).await?;
    Ok(if due_ms == NEVER { jobs::Next::Done } else { jobs::Next::At(due_ms) })
}

/// Notes the outcome of a check in its order, and returns the time of the next check.
fn note_outcome(order: &mut ShopOrderRow, checked: Result<i64, Failure>, now_ms: i64) -> i64 {
    let tries = order.tries;
    let (why, backoff) = match checked {
        Ok(due_ms) => {
            (order.tries, order.failed_ms, order.trouble, order.closed) = (0, 0, String::new(), false);
            return recheck_ms(tries, due_ms, now_ms);
        }
        Err(Failure::Network(why)) => {
            tracing::debug!(shop = order.shop, order = order.id, why, "an order of a shop waits for the network");
            return now_ms + SOON_MS;
        }
        Err(Failure::Order(why)) => (why, AFTER_REFUSAL),
        Err(Failure::Shop(why)) => (why, AFTER_SILENCE),
    };
    order.failed_ms = if tries == 0 { now_ms } else { order.failed_ms };
    order.tries = tries.saturating_add(1);
    order.closed &= order.trouble == why;
    order.trouble = why;
    now_ms + backoff.delay_ms(tries)
}

/// Writes a checked order back. Closing its problem meanwhile has cancelled the job, but the order may need further checks.
pub(super) fn store_checked(connection: &Connection, job: &Job, order: &ShopOrderRow) -> Result<(), StoreError> {
    tables::update(connection, order)?;
    if job.is_current(connection)? { Ok(()) } else { tables::checks(&order.shop).enqueue(connection, &order.id, &()) }
}

/// Time of the next check after a successful one, given the number of failures before it. A shop lists a refund while its payment provider is still
/// being asked, and drops it if the provider fails. So a refund whose answer timed out is checked once more.
pub(super) fn recheck_ms(tries: u32, due_ms: i64, now_ms: i64) -> i64 {
    if tries == 0 { due_ms } else { due_ms.min(now_ms + PROVIDER_MS) }
}

pub(super) async fn keep(desk: &Desk, order: &ShopOrderRow) -> Result<(), Reject> {
    let order = order.clone();
    desk.writer.run(move |connection| Ok(tables::update(connection, &order)?)).await
}

/// An order as its shop has it.
async fn read(desk: &Desk, link: &ShopConnection, id: &str) -> Result<Option<(Placed, InShop)>, Failure> {
    let Some((placed, mut shop)) = link.shop.order(id).await? else { return Ok(None) };
    settled_refunds::add_to(desk, link, id, &mut shop).await?;
    Ok(Some((placed, shop)))
}

/// Takes steps until the shop and the network agree. Returns the time of the next check; `None`: the shop has no such order.
async fn steps(desk: &Arc<Desk>, link: &ShopConnection, order: &mut ShopOrderRow) -> Result<Option<i64>, Failure> {
    let mut told = None;
    for _ in 0..STEPS {
        if order.state == tables::State::Taken && !is_told(desk, order).await? {
            return Ok(Some(now_ms() + SOON_MS));
        }
        let Some((placed, shop)) = read(desk, link, &order.id).await? else {
            if order.state == tables::State::Taken {
                return Err(Failure::Order("the shop has no such order any more".to_owned()));
            }
            return Ok(None);
        };
        if let Some(terms) = placed.marketplace.as_ref().filter(|terms| terms.is_from_its_warehouse) {
            return warehouse::sales::check(desk, link, order, &placed, terms).await.map(|()| Some(NEVER));
        }
        stock::note_order(desk, link, &order.lines, &placed, &shop).await?;
        for id in placed.exchanges.clone() {
            let name = link.name.clone();
            desk.writer.run(move |connection| Ok(tables::recheck(connection, &name, &id)?)).await?;
        }
        if order.state != tables::State::Taken {
            return begin(desk, link, order, &placed).await.map(Some);
        }
        pass_note(desk, link, order, &placed).await;
        let deadline_ms = marketplace::follow(desk, link, order, &placed).await?;
        if let Some(due_ms) = step(desk, link, order, &placed, &shop, &mut told).await? {
            return Ok(Some(due_ms.min(deadline_ms)));
        }
    }
    Ok(Some(now_ms()))
}

/// Whether the facts of an order have arrived.
async fn is_told(desk: &Desk, order: &ShopOrderRow) -> Result<bool, Reject> {
    let id = order.order_id.clone();
    desk.readers.read(move |connection| Ok(desk_base::order_facts::customer_of(connection, &id)?.is_some())).await
}

/// Whether a Shopify order is older than the connection. Any change lists it, but it may have been imported from a file already.
async fn is_before_start(desk: &Desk, link: &ShopConnection, placed: &Placed) -> Result<bool, Reject> {
    let (name, mut start_ms) = (link.name.clone(), link.settings.started_ms);
    if link.settings.kind == Kind::Shopify && start_ms == 0 {
        let standing = desk.readers.read(move |connection| Ok(tables::standing(connection, &name)?)).await?;
        start_ms = standing.map_or(0, |standing| standing.since_ms);
    }
    // Shopify's times have whole seconds.
    Ok(placed.placed_ms < start_ms / 1_000 * 1_000)
}

/// Whether an order from before the start is younger than an earlier connection of its shop. Staff may expect the network to ship it.
async fn is_missed(desk: &Desk, link: &ShopConnection, placed: &Placed) -> Result<bool, Reject> {
    let name = link.name.clone();
    let standing = desk.readers.read(move |connection| Ok(tables::standing(connection, &name)?)).await?;
    Ok(standing.is_some_and(|standing| (1..=placed.placed_ms).contains(&standing.since_ms)))
}

/// Places an order that the network lacks, if the network should ship it. Returns the time of the next check.
async fn begin(
    desk: &Arc<Desk>,
    link: &ShopConnection,
    order: &mut ShopOrderRow,
    placed: &Placed,
) -> Result<i64, Failure> {
    order.state = tables::State::New;
    // An attempt without an answer may have placed an order that the shop has cancelled since.
    if placed.state != State::Open && !order.lines.is_empty() && is_placed(desk, link, order, placed).await? {
        order.state = tables::State::Taken;
        return Ok(now_ms());
    }
    let is_earlier = order.lines.is_empty() && is_before_start(desk, link, placed).await?;
    if is_earlier && placed.state == State::Open && is_missed(desk, link, placed).await? {
        return Err(Failure::Order(format!(
            "the shop's order {} is from before it was connected again, and is not taken: enter it here, and fulfil \
             it there",
            placed.number
        )));
    }
    match if is_earlier { &State::Over } else { &placed.state } {
        State::Over => {
            order.state = tables::State::Over;
            // Nobody buys its units. Where this fails, they are free when their time is over.
            let _ = release(desk, link, &placed.reservation_id).await;
            Ok(NEVER)
        }
        State::Wrong(why) => Err(Failure::Order(why.clone())),
        State::Unpaid => {
            let age_ms = now_ms() - placed.placed_ms;
            // A reservation that is over is no failure: the order takes other units then.
            if age_ms > LONG_MS && extend(desk, link, &placed.reservation_id).await.is_err() {
                let _ = stock::checkout::renew(desk, link, placed).await;
            }
            unpaid_due_ms(&link.settings, placed, now_ms())
        }
        State::Open => {
            place(desk, link, order, placed).await?;
            if !placed.pickup_site.is_empty() {
                // Only now, so that the order comes first for these units.
                let _ = release(desk, link, &placed.reservation_id).await;
            }
            stock::note_imported(desk, link, &order.lines, &placed.goods).await?;
            order.state = tables::State::Taken;
            Ok(now_ms() + SOON_MS)
        }
    }
}

/// The time of the next check of an order that waits in its shop.
pub(super) fn unpaid_due_ms(settings: &Settings, placed: &Placed, now_ms: i64) -> Result<i64, Failure> {
    let age_ms = now_ms - placed.placed_ms;
    let pause_ms = PAUSES_MS.iter().find(|(until_ms, _)| age_ms < *until_ms).map(|(_, pause_ms)| *pause_ms);
    match pause_ms {
        // Its units are set aside, and its payment is a change like any other.
        _ if placed.marketplace.is_some() => Ok(NEVER),
        Some(_) if stock::checkout::is_renewed(&placed.reservation_id) => Ok(now_ms + LONG_MS),
        Some(pause_ms) => Ok(now_ms + pause_ms.max(settings.poll_interval().as_millis() as i64)),
        None if settings.kind != Kind::Shopify => Ok(NEVER),
        None if age_ms < HIDDEN_SOON_MS => Ok(placed.placed_ms + HIDDEN_SOON_MS),
        None => Err(Failure::Order(format!(
            "order {} still waits for its payment or release, and Shopify hides it from day 60 unless the app has the \
             scope read_all_orders: add that scope, or enter the order here when it is due",
            placed.number
        ))),
    }
}

async fn place(
    desk: &Arc<Desk>,
    link: &ShopConnection,
    order: &mut ShopOrderRow,
    placed: &Placed,
) -> Result<(), Failure> {
    let mut request = conversion::request(placed, &link.name, &link.settings).map_err(Failure::Order)?;
    // An attempt without an answer may have placed it. Since then the shop may have changed it, or taken its money.
    if !order.lines.is_empty() && is_placed(desk, link, order, placed).await? {
        return Ok(());
    }
    order.order_id = request.order.as_ref().map(|order| order.order_id.clone()).unwrap_or_default();
    order.lines = placed.goods.iter().map(|goods| goods.id.clone()).collect();
    order.recipient = conversion::checksum(&placed.recipient, &desk.keys);
    // Its facts may arrive before the answer.
    keep(desk, order).await?;
    request.review_note = marketplace::prepare(desk, link, order, placed).await?;
    request.reservation_id = stock::reservation_for(desk, link, placed).await?;
    if let Some(order) = request.order.clone().filter(|_| link.settings.own_prices) {
        // A faulty order is refused below, with its reason.
        request.price_signature = signature(desk, order).await.unwrap_or_default();
    }
    loop {
        match desk_orders::orders::place(desk, &link.credentials, request.clone()).await {
            Err(status) if is_about_reservation(&status) && !request.reservation_id.is_empty() => {
                request.reservation_id.clear();
            }
            // The table has no rate for it, as for an export.
            Err(status) if request.compute_taxes && known_reason(&status) == Some(Reason::InvalidValue) => {
                request.compute_taxes = false;
            }
            Err(status) if placed.marketplace.is_some() && known_reason(&status) == Some(Reason::UnknownItem) => {
                let why = format!(
                    "{}. If the item has another SKU here, match the offer in the shop's settings instead",
                    status.message()
                );
                return Err(Failure::Order(why));
            }
            answer => return answer.map(drop).map_err(Failure::from),
        }
    }
}

/// Signs an order's prices, as a quote would.
async fn signature(desk: &Desk, mut order: Order) -> Result<String, Reject> {
    Box::pin(bundles::preview_order(desk, &mut order)).await?;
    prices::sign(&desk.keys, &order, now_ms() + HOUR_MS, &order.lines)
}

/// Puts the customer's note on an order that has yet to ship.
async fn pass_note(desk: &Arc<Desk>, link: &ShopConnection, order: &ShopOrderRow, placed: &Placed) {
    let text: String = placed.note.chars().take(MAX_NOTE).collect();
    if placed.state == State::Open && !text.is_empty() {
        let (with, by, id) = (Arc::clone(desk), link.credentials.caller.principal().clone(), order.order_id.clone());
        // It must not hold the order up, and the next check tries again.
        let _ = desk.writer.run(move |connection| notes::add_from_shop(connection, &with.keys, &by, &id, &text)).await;
    }
}

/// Whether the reservation has expired or belongs to another channel. The order then takes units like any other order.
fn is_about_reservation(status: &Status) -> bool {
    let reasons = [Reason::UnknownReservation, Reason::ReservationEnded, Reason::ReservationDiffers];
    known_reason(status).is_some_and(|reason| reasons.contains(&reason))
}

async fn is_placed(desk: &Desk, link: &ShopConnection, order: &ShopOrderRow, placed: &Placed) -> Result<bool, Failure> {
    let request = GetOrderRequest { order_id: order.order_id.clone() };
    match ask!(desk, link, OrderServiceClient, get_order, request) {
        Ok(answer) => {
            let known = answer.status.and_then(|status| status.order).unwrap_or_default();
            Ok(known.channel == link.channel() && known.placed_time_ms == placed.placed_ms)
        }
        Err(status) if known_reason(&status) == Some(Reason::UnknownOrder) => Ok(false),
        Err(status) => Err(status.into()),
    }
}

/// Takes the next step for an order that both sides have. If there is no step, returns the time of the next check.
async fn step(
    desk: &Arc<Desk>,
    link: &ShopConnection,
    order: &mut ShopOrderRow,
    placed: &Placed,
    shop: &InShop,
    told: &mut Option<(InShop, News)>,
) -> Result<Option<i64>, Failure> {
    if let Some(cancelling) = order.request.clone() {
        cancel(desk, link, order, cancelling).await?;
        return Ok(None);
    }
    let (known, seen, with, recipient) = (order.clone(), shop.clone(), Arc::clone(desk), placed.recipient.clone());
    let read = move |connection: &Connection| Ok(plan(connection, &with.keys, &known, &seen, &recipient)?);
    let Plan { mut next, unbooked, goes_elsewhere } = desk.readers.read(read).await?;
    // Such an order may take several requests to read, and a change between them can look like missing or added units.
    let is_final = shop.details.is_some() && matches!(next, Next::Cancel(_) | Next::Add(..));
    if is_final && self::read(desk, link, &order.id).await?.is_none_or(|(_, again)| again != *shop) {
        return Ok(None);
    }
    // Both sides have the same lines, including any that were added.
    if matches!(next, Next::Nothing | Next::Later(_)) && !shop.cancelled {
        let mut open = placed.goods.clone();
        for goods in &mut open {
            let parcels = shop.details.iter().flat_map(|details| &details.fulfilments);
            let fulfilled: i64 = parcels.filter_map(|parcel| parcel.units.get(&goods.id)).sum();
            goods.quantity -= fulfilled;
        }
        stock::note_imported(desk, link, &order.lines, &open).await?;
    }
    let known_recipient = order.recipient.clone();
    // A change that the network refuses is reported last, so that it holds up no other.
    let mut edited = match &shop.details {
        Some(_) if goes_elsewhere && placed.marketplace.is_none() => edits::readdress(desk, link, order, placed).await,
        _ if goes_elsewhere => Err(Failure::Order(ELSEWHERE.to_owned())),
        _ => Ok(()),
    };
    if !placed.pickup_site.is_empty() && !shop.cancelled {
        edited = edited.and(edits::check_pickup(desk, link, order, &placed.pickup_site).await);
    }
    // Goods can be added once the sites have followed the new address.
    if order.recipient != known_recipient && matches!(next, Next::Add(..)) {
        return Ok(Some(now_ms() + SOON_MS));
    }
    edited = edited.and(edits::book(desk, link, &order.order_id, &unbooked).await);
    if let Next::Add(id, otherwise) = next {
        match edits::add(desk, link, order, placed, &id).await {
            Err(Failure::Order(why)) => (next, edited) = (*otherwise, Err(Failure::Order(why))),
            added => return added.map(|()| Some(now_ms() + SOON_MS)),
        }
    }
    if link.settings.kind == Kind::Shopify && edited.is_ok() && matches!(next, Next::Nothing) && !shop.cancelled {
        edited = edits::check_prices(desk, link, order, placed, shop).await;
    }
    match next {
        Next::Nothing | Next::Add(..) => edited.map(|()| Some(NEVER)),
        Next::Later(due_ms) => edited.map(|()| Some(due_ms)),
        Next::Differs(why) => Err(Failure::Order(why)),
        Next::Tell(news) => {
            let update = Some((shop.clone(), news.clone()));
            if shop.details.is_some() && std::mem::replace(told, update) == *told {
                return Err(Failure::Order("the shop accepted an update, but its order does not show it".to_owned()));
            }
            // A shop can't recognise the repeat of a parcel that has no name there. WooCommerce recognises no repeat.
            if link.settings.kind == Kind::WooCommerce || (shop.details.is_some() && matches!(news, News::Shipped(_))) {
                if now_ms() < order.sent_ms + IN_FLIGHT_MS {
                    return Ok(Some(order.sent_ms + IN_FLIGHT_MS));
                }
                order.sent_ms = now_ms();
                keep(desk, order).await?;
            }
            let outcome = link.shop.tell(&order.id, shop, &news).await;
            if order.sent_ms > 0 {
                order.sent_ms = if matches!(outcome, Err(ShopError::Silent(_))) { now_ms() } else { 0 };
            }
            outcome?;
            // The shop changed its own count with it.
            link.touch(placed.goods.iter().map(|goods| goods.item.clone()));
            Ok(None)
        }
        Next::Cancel(lines) => {
            let all = |of: fn(&ShopCancelled) -> i64| -> BTreeMap<u32, i64> {
                lines.iter().map(|(line, units)| (*line, of(units))).collect()
            };
            let (units, in_all) = (all(|of| of.units), all(|of| of.in_all));
            let cancelling = Cancelling { request_id: new_request_id(), units, in_all };
            // It is repeated under its id after a crash.
            order.request = Some(cancelling.clone());
            keep(desk, order).await?;
            cancel(desk, link, order, cancelling).await?;
            Ok(None)
        }
    }
}

/// The differences between an order in its shop and in the network.
pub(super) struct Plan {
    pub next: Next,
    unbooked: Vec<Unbooked>,
    /// The shop has another address for goods that have yet to ship.
    goes_elsewhere: bool,
}

/// The next step according to an order's facts. Refunds that pay for another order are not paid to the customer.
pub(super) fn plan(
    connection: &Connection,
    keys: &Keys,
    known: &ShopOrderRow,
    shop: &InShop,
    recipient: &Person,
) -> Result<Plan, StoreError> {
    let (no_names, no_days) = (BTreeMap::new(), |_| String::new());
    let words = Words { items: &no_names, day_of: &no_days };
    let Some(story) = story_of(connection, &known.order_id, &words)? else {
        return Ok(Plan { next: Next::Nothing, unbooked: Vec::new(), goes_elsewhere: false });
    };
    let claims = claims_of(connection, &known.order_id)?;
    let grants = claims.as_ref().map(|claims| claims.grants.as_slice()).unwrap_or_default();
    let unpaid = claims.as_ref().filter(|claims| claims.terms != Terms::Prepaid);
    let ungranted_minor = unpaid.map_or(0, |claims| claims.account.cancelled_minor);
    let sold = Sold { story: &story, grants, ungranted_minor, lines: &known.lines, asked: &known.asked };
    let charged_minor = claims.as_ref().map_or(0, |claims| claims.account.charged_minor);
    let bundles = bundles::of_order(connection, &known.order_id, &story.lines)?;
    let (next, unbooked) = reconcile(&sold, &bundles, charged_minor, shop, now_ms());
    let goes_elsewhere =
        sold.is_open() && conversion::goes_elsewhere(connection, keys, known, recipient, shop.details.is_some())?;
    Ok(Plan { next, unbooked, goes_elsewhere })
}

/// Cancels units in the network. If that is refused for good, the goods ship, and a person is told then.
async fn cancel(
    desk: &Desk,
    link: &ShopConnection,
    order: &mut ShopOrderRow,
    cancelling: Cancelling,
) -> Result<(), Failure> {
    let Cancelling { request_id, units, in_all } = cancelling;
    // Some parts of a bundle may be cancelled already, but never all.
    let lines = units
        .into_iter()
        .filter(|(_, quantity)| *quantity > 0)
        .map(|(line, quantity)| CancelLine { line, quantity })
        .collect();
    let request = CancelOrderRequest { request_id, order_id: order.order_id.clone(), lines };
    if let Err(status) = ask!(desk, link, OrderServiceClient, cancel_order, request) {
        match Failure::from(status) {
            Failure::Order(why) => {
                tracing::info!(order = order.order_id, why, "a cancellation of a shop is refused");
            }
            failure => return Err(failure),
        }
    }
    order.asked.extend(in_all);
    order.request = None;
    Ok(keep(desk, order).await?)
}

/// Open reservations that the shop made, or that set units aside for it.
pub async fn reservations(desk: &Desk, link: &ShopConnection) -> Result<Vec<Reservation>, Status> {
    let mut found: Vec<Reservation> = all_pages!(reservations, |page_token| {
        let request = ListReservationsRequest {
            page_size: i32::try_from(MAX_PAGE_SIZE).unwrap_or(i32::MAX),
            page_token,
            state: ReservationState::Open.into(),
            channel: link.channel().to_owned(),
        };
        ask!(desk, link, ReservationServiceClient, list_reservations, request)?
    });
    found.retain(|one| link.shop.made(&one.reservation_id) || stock::shop_of(&one.reservation_id) == Some(&link.name));
    Ok(found)
}

pub(super) async fn extend(desk: &Desk, link: &ShopConnection, reservation_id: &str) -> Result<(), Status> {
    if reservation_id.is_empty() {
        return Ok(());
    }
    let request = ExtendReservationRequest {
        request_id: new_request_id(),
        reservation_id: reservation_id.to_owned(),
        hold_seconds: KEPT_SECONDS,
    };
    ask!(desk, link, ReservationServiceClient, extend_reservation, request).map(drop)
}

pub(super) async fn release(desk: &Desk, link: &ShopConnection, reservation_id: &str) -> Result<(), Status> {
    if reservation_id.is_empty() {
        return Ok(());
    }
    let request = ReleaseReservationRequest { request_id: new_request_id(), reservation_id: reservation_id.to_owned() };
    ask!(desk, link, ReservationServiceClient, release_reservation, request).map(drop)
}

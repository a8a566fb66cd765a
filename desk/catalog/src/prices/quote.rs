//! Answers quotes. An unbound quote can be used for any number of orders, so the desk signs it only if anybody may have its prices. All other
//! prices need a quote that is [`order_quotes`] to one order.
//!
//! The signing key is derived from the desk's key (`customer_key`), so a standby copy that takes over makes the same signatures.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use kit::Desk;
use kit::keys::{Keys, hex};
use kit::store::{Connection, Stop};
use ring::signature::{Ed25519KeyPair, KeyPair as _};
use stockmesh_desk_core::bundles::item_of;
use stockmesh_desk_core::prices::quoted::{PricedOrder, country_of, customer_of};
use stockmesh_pricing::{Market, Scope, Signature, seen_minor, signature};
use stockmesh_proto::common::v1::{ChargeKind, LinePrice, Order, OrderCharge, OrderLine, PartyRef, Place, StockKey};
use stockmesh_proto::convert::{check_amount, short_text};
use stockmesh_proto::desk::v1::{PriorPrice, QuotePricesRequest, QuotePricesResponse};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Currency, OrderId, Reason, Reject};

use super::basket::{self, Limited, Terms};
use super::{Settings, bundles, order_quotes, prior, tax_rates, today};
use crate::promotions::{self, budgets};

pub const MAX_CODES: usize = 10;
pub const MAX_CODE_LENGTH: usize = 64;
/// Maximum lines of a basket, the same as for an order.
const MAX_LINES: usize = 2_000;

fn pair(keys: &Keys) -> Result<Ed25519KeyPair, Reject> {
    // A seed of 32 bytes always gives a key.
    Ed25519KeyPair::from_seed_unchecked(&keys.prices())
        .map_err(|error| Reject::new(Reason::ShuttingDown, format!("the desk has no key for prices: {error}")))
}

/// The public key, in the form used in replicas' settings.
///
/// # Errors
/// There is no key.
pub fn public_key(keys: &Keys) -> Result<String, Reject> {
    Ok(hex(pair(keys)?.public_key().as_ref()))
}

/// Signs the prices of these lines; empty: the list has no prices for such goods.
pub fn sign(keys: &Keys, order: &Order, until_ms: i64, lines: &[OrderLine]) -> Result<String, Reject> {
    let Some(bytes) = signature::signed(&order.channel, &order.currency_code, until_ms, lines) else {
        return Ok(String::new());
    };
    let bytes = pair(keys)?.sign(&bytes).as_ref().to_vec();
    Ok(Signature { until_ms, bytes }.to_string())
}

pub fn check_codes(codes: &[String], field: &str) -> Result<(), Reject> {
    if codes.len() > MAX_CODES {
        return Err(
            Reject::new(Reason::TooManyLines, format!("{} codes, at most {MAX_CODES}", codes.len())).field(field)
        );
    }
    codes.iter().try_for_each(|code| short_text(code, MAX_CODE_LENGTH, field))
}

/// The charges of an order whose delivery costs this much.
pub fn delivery(sales_minor: i64) -> Vec<OrderCharge> {
    let price = Some(LinePrice { sales_minor, ..LinePrice::default() });
    (sales_minor > 0).then(|| OrderCharge { charge: 1, kind: ChargeKind::Delivery.into(), price }).into_iter().collect()
}

/// An order line without a price.
pub fn unpriced(line: u32, item: &str, quantity: i64) -> OrderLine {
    let stock_key = Some(StockKey { item: item.to_owned(), ..StockKey::default() });
    OrderLine { line, stock_key, quantity, ..OrderLine::default() }
}

/// Checks a request, and returns the order that it describes.
fn order_of(request: &QuotePricesRequest) -> Result<Order, Reject> {
    let QuotePricesRequest {
        channel,
        currency_code,
        lines,
        codes: _,
        customer_id,
        country_code,
        delivery_minor,
        order_id,
    } = request;
    if channel.is_empty() {
        return Err(Reject::new(Reason::MissingField, "name the sales channel").field("channel"));
    }
    Scope { channel, group: "", country: country_code }.check()?;
    let currency = Currency::entered(currency_code)?;
    if lines.is_empty() || lines.len() > MAX_LINES {
        let message = format!("{} lines: a basket has 1 to {MAX_LINES}", lines.len());
        return Err(Reject::new(Reason::TooManyLines, message).field("lines"));
    }
    for (id, field) in [(order_id, "order_id"), (customer_id, "customer_id")] {
        if !id.is_empty() {
            OrderId::check(id).map_err(|reject| reject.field(field))?;
        }
    }
    check_amount(*delivery_minor, "delivery_minor")?;
    Ok(Order {
        order_id: order_id.clone(),
        channel: channel.clone(),
        currency_code: currency.code().to_owned(),
        customer: Some(PartyRef { id: customer_id.clone() }),
        ship_to: Some(Place { country_code: country_code.clone(), ..Place::default() }),
        lines: (1..).zip(lines).map(|(number, line)| unpriced(number, &line.item, line.quantity)).collect(),
        charges: delivery(*delivery_minor),
        ..Order::default()
    })
}

/// Like [`basket::price`], for goods that are for sale now.
pub fn price_now(
    desk: &Desk,
    connection: &Connection,
    order: Order,
    codes: &[String],
    limited: Limited<'_>,
) -> Result<(PricedOrder, bool), Stop> {
    check_codes(codes, "codes")?;
    let skus: Vec<String> = order.lines.iter().map(|line| item_of(line).to_owned()).collect();
    if let Some((at, reject)) = bundles::not_for_sale(connection, &skus)? {
        return Err(reject.field(format!("lines[{at}].item")).into());
    }
    let mut buyer = basket::buyer(desk, connection, customer_of(&order))?;
    buyer.is_new = buyer.is_new && !order_quotes::has_first_order(connection, &buyer.id, &order.order_id)?;
    buyer.is_new =
        buyer.is_new || (!buyer.id.is_empty() && order_quotes::was_first_order(connection, &order.order_id)?);
    let (live, time_ms) = (promotions::live(desk, connection)?, now_ms());
    // A stored quote must hold no address.
    let ship_to = Some(Place { country_code: country_of(&order).to_owned(), ..Place::default() });
    let terms = Terms { promotions: &live.compiled, time_ms, buyer: &buyer, codes, limited };
    let (mut priced, is_public) = basket::price(desk, connection, Order { ship_to, ..order }, &terms)?;
    priced.answer.until_time_ms = time_ms + desk.config.get::<Settings>().quote_ms();
    Ok((priced, is_public))
}

/// Reserves nothing, but recalls the loans that are in an offer's way: nobody checks out for a discount that the preview refuses.
async fn preview(desk: &Arc<Desk>, order: Order, codes: Vec<String>) -> Result<(PricedOrder, bool), Reject> {
    let (shared, order_id) = (Arc::clone(desk), order.order_id.clone());
    let read = move |connection: &Connection| {
        let waiting = RefCell::new(Vec::new());
        let priced = price_now(&shared, connection, order, &codes, Limited::Check(&waiting))?;
        Ok((priced, waiting.into_inner()))
    };
    let (priced, waiting) = desk.readers.read(read).await?;
    for claim in waiting {
        let order_id = order_id.clone();
        desk.writer.run(move |connection| Ok(budgets::recall(connection, &order_id, &claim, now_ms())?)).await?;
    }
    Ok(priced)
}

/// Adds the prior prices of the items whose reduction the quote has, to within rounding.
pub fn add_prior_prices(priced: &mut PricedOrder, prior: Vec<PriorPrice>) {
    let mut prior: BTreeMap<String, PriorPrice> = prior.into_iter().map(|one| (one.item.clone(), one)).collect();
    for line in &priced.order.lines {
        let each_minor = line.price.as_ref().map_or(0, |price| seen_minor(price, true)) / line.quantity;
        priced
            .answer
            .prior_prices
            .extend(prior.remove(item_of(line)).filter(|one| each_minor <= one.reduced_minor + 1));
    }
}

/// Prices a basket as of now. A bundle is answered with the lines of its parts, as an order gets them.
///
/// # Errors
/// [`Reason::NoPrice`] for goods without a price, goods that are not for sale, and the faults of a line, each with its field.
pub async fn quote(desk: &Arc<Desk>, request: QuotePricesRequest) -> Result<QuotePricesResponse, Reject> {
    let (order, codes) = (order_of(&request)?, request.codes);
    tax_rates::refresh(desk, customer_of(&order)).await?;
    let scope = Scope { channel: &order.channel, group: "", country: country_of(&order) }.key();
    let items: BTreeSet<String> = request.lines.into_iter().map(|line| line.item).collect();
    let (shared, currency) = (Arc::clone(desk), Currency::new(&order.currency_code)?);
    let read = move |connection: &Connection| {
        let market = Market { channel: &scope, currency, day: today(&shared) };
        Ok(prior::of_items(connection, &shared, &market, "", &Vec::from_iter(items))?)
    };
    let (prior, shared) = (desk.readers.read(read).await?, Arc::clone(desk));
    if !order.order_id.is_empty() {
        return Ok(desk
            .writer
            .run(move |connection| order_quotes::bind(&shared, connection, order, &codes, prior))
            .await?
            .answer);
    }
    // A shop that knows no bound quotes must always get a signature.
    let is_plain = codes.is_empty() && customer_of(&order).is_empty() && country_of(&order).is_empty();
    let (mut priced, is_public) = if is_plain {
        desk.readers.read(move |connection| price_now(&shared, connection, order, &codes, Limited::LeaveOut)).await?
    } else {
        preview(desk, order, codes).await?
    };
    add_prior_prices(&mut priced, prior);
    let PricedOrder { order, mut answer, .. } = priced;
    if is_public {
        let lines =
            answer.lines.iter().map(|of| OrderLine { price: of.price.clone(), ..unpriced(0, &of.item, of.quantity) });
        answer.price_signature = sign(&desk.keys, &order, answer.until_time_ms, &lines.collect::<Vec<_>>())?;
    }
    Ok(answer)
}

/// Prices the lines of an entered order that have no price, and reserves nothing. Offers that are reserved for its id count as free.
pub async fn price_order(desk: &Arc<Desk>, order: &mut Order, codes: &[String]) -> Result<QuotePricesResponse, Reject> {
    tax_rates::refresh(desk, customer_of(order)).await?;
    let (priced, _) = preview(desk, order.clone(), codes.to_vec()).await?;
    (order.lines, order.charges) = (priced.order.lines, priced.order.charges);
    Ok(priced.answer)
}

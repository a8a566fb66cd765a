//! Computes the prices of a basket from the price list, and signs them in the desk's name.
//!
//! The signing key is derived from the desk's key (`customer_key`), so a standby copy that takes over makes the same signatures.

use std::collections::BTreeSet;

use kit::Desk;
use kit::keys::{Keys, hex};
use kit::store::Connection;
use ring::signature::{Ed25519KeyPair, KeyPair as _};
use stockmesh_pricing::price::check_channel;
use stockmesh_pricing::{Market, Priced, Signature, Wanted, price_basket, signature};
use stockmesh_proto::common::v1::{OrderLine, StockKey};
use stockmesh_proto::desk::v1::{QuoteLine, QuotePricesRequest, QuotePricesResponse, QuotedLine};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Currency, Reason, Reject};

use super::{Settings, tables, today};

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
fn sign(keys: &Keys, market: &Market<'_>, until_ms: i64, lines: &[OrderLine]) -> Result<String, Reject> {
    let Some(bytes) = signature::signed(market.channel, market.currency.code(), until_ms, lines) else {
        return Ok(String::new());
    };
    let bytes = pair(keys)?.sign(&bytes).as_ref().to_vec();
    Ok(Signature { until_ms, bytes }.to_string())
}

/// Why a line has its price.
fn why(priced: &Priced<'_>) -> String {
    let is_own = priced.found.price.steps.iter().any(|step| step.each_minor == priced.each_minor);
    if is_own { priced.found.why.to_string() } else { "the quantity price, which is below the offer".to_owned() }
}

/// Prices a basket as of today.
///
/// # Errors
/// [`Reason::NoPrice`] for goods without a price, and the faults of a line, each with its field.
pub async fn quote(desk: &Desk, request: QuotePricesRequest) -> Result<QuotePricesResponse, Reject> {
    let QuotePricesRequest { channel, currency_code, lines } = request;
    if channel.is_empty() {
        return Err(Reject::new(Reason::MissingField, "name the sales channel").field("channel"));
    }
    check_channel(&channel)?;
    let currency = Currency::entered(&currency_code)?;
    if lines.is_empty() || lines.len() > MAX_LINES {
        let message = format!("{} lines: a basket has 1 to {MAX_LINES}", lines.len());
        return Err(Reject::new(Reason::TooManyLines, message).field("lines"));
    }
    let items: BTreeSet<String> = lines.iter().map(|line| line.item.clone()).collect();
    let read = move |connection: &Connection| Ok(tables::list_of(connection, items.iter().map(String::as_str))?);
    let list = desk.readers.read(read).await?;
    let market = Market { channel: &channel, currency, day: today(desk) };
    let wanted: Vec<Wanted<'_>> =
        lines.iter().map(|QuoteLine { item, quantity }| Wanted { item, quantity: *quantity }).collect();
    let priced = price_basket(&list, &market, &wanted)?;
    let ordered = wanted.iter().zip(&priced).zip(1..).map(|((wanted, priced), line)| OrderLine {
        line,
        stock_key: Some(StockKey { item: wanted.item.to_owned(), ..StockKey::default() }),
        quantity: wanted.quantity,
        price: Some(priced.price.clone()),
        ..OrderLine::default()
    });
    let until_time_ms = now_ms() + i64::from(desk.config.get::<Settings>().quote_minutes) * 60_000;
    let price_signature = sign(&desk.keys, &market, until_time_ms, &ordered.collect::<Vec<_>>())?;
    let quoted = wanted.iter().zip(&priced).map(|(wanted, priced)| QuotedLine {
        item: wanted.item.to_owned(),
        quantity: wanted.quantity,
        each_minor: priced.each_minor,
        price: Some(priced.price.clone()),
        why: why(priced),
    });
    Ok(QuotePricesResponse {
        lines: quoted.collect(),
        total_minor: priced.iter().map(|line| line.price.sales_minor).sum(),
        price_signature,
        until_time_ms,
    })
}

//! Prices for counters. Each node fetches the changes to its channel's prices since its last request, and reports manual price overrides.
//!
//! A node's position consists of a change's number and id. After a restore from a backup, the desk's file may have another change under that number.
//! The id then differs, and the node starts over.

use kit::grpc::{Context, Reply, refused, reply};
use kit::store::{Connection, StoreError, params};
use prost::Message;
use stockmesh_pricing::price::check_channel;
use stockmesh_proto::desk::v1::site_price_service_server::SitePriceService;
use stockmesh_proto::desk::v1::{FetchPricesRequest, FetchPricesResponse, Price, PriceOverride, ReportedOverride};
use stockmesh_service::Caller;
use stockmesh_types::{NodeId, PrincipalKind, Reason, Reject};
use tonic::Request;

use super::Settings;

/// Prices in one answer.
const AT_ONCE: usize = 2_000;
/// Overrides in one report.
const MOST_REPORTED: usize = 500;
/// Maximum length of an override's id, which consists of a till document and a line number.
const MAX_OVERRIDE_ID: usize = 80;

/// Marks the positions of a node that gets the prices of groups and countries, so that it starts over when that changes.
const ALL_SCOPES: &str = "all ";

/// Finds a position among the price changes; `None`: this file does not know it.
fn place(connection: &Connection, position: &str) -> Result<Option<i64>, StoreError> {
    let Some((number, change_id)) = position.split_once(' ') else { return Ok(None) };
    let Ok(number) = number.parse::<i64>() else { return Ok(None) };
    let sql = "SELECT change_id FROM price_history JOIN price_change ON price_change.number = change \
               WHERE price_history.number = ?1";
    let known: Option<String> = connection.optional(sql, params![number])?;
    Ok(known.filter(|known| known == change_id).map(|_| number))
}

fn position(connection: &Connection, number: i64) -> Result<String, StoreError> {
    let sql = "SELECT change_id FROM price_history JOIN price_change ON price_change.number = change \
               WHERE price_history.number = ?1";
    let change_id: Option<String> = connection.optional(sql, params![number])?;
    Ok(change_id.map(|change_id| format!("{number} {change_id}")).unwrap_or_default())
}

/// Prices of a channel that changed after a position.
pub fn changed(
    connection: &Connection,
    channel: &str,
    after: &str,
    all_scopes: bool,
) -> Result<FetchPricesResponse, StoreError> {
    let mark = if all_scopes { ALL_SCOPES } else { "" };
    let from = place(connection, after.strip_prefix(mark).unwrap_or_default())?;
    let sql = "SELECT details, withdrawn, history FROM price WHERE history > ?1 \
               AND (channel IN ('', ?2) OR (?4 = 1 AND (channel LIKE '/%' OR channel LIKE ?2 || '/%'))) \
               ORDER BY history LIMIT ?3";
    let (mut prices, mut withdrawn, mut last) = (Vec::new(), Vec::new(), from.unwrap_or(0));
    connection.each(sql, params![from.unwrap_or(0), channel, AT_ONCE, all_scopes], |row| {
        let list: &mut Vec<Price> = if row.get("withdrawn")? { &mut withdrawn } else { &mut prices };
        list.push(row.message("details")?);
        last = row.get("history")?;
        Ok(())
    })?;
    let more = prices.len() + withdrawn.len() == AT_ONCE;
    let position = if last > 0 { format!("{mark}{}", position(connection, last)?) } else { String::new() };
    Ok(FetchPricesResponse { prices, withdrawn, start_over: from.is_none(), position, more, needs_reason: false })
}

/// Keeps overrides that a node reports, each once.
pub fn keep(connection: &Connection, site: &NodeId, overrides: &[PriceOverride]) -> Result<(), StoreError> {
    let sql = "INSERT INTO price_override (override_id, details) VALUES (?1, ?2) ON CONFLICT DO NOTHING";
    for one in overrides {
        let PriceOverride {
            override_id,
            sale_id,
            item,
            quantity,
            currency_code,
            listed_minor,
            charged_minor,
            reason,
            by,
            time_ms,
            agreed_by,
        } = one.clone();
        let reported = ReportedOverride {
            site: site.to_string(),
            sale_id,
            item,
            quantity,
            currency_code,
            listed_minor,
            charged_minor,
            reason,
            by,
            time_ms,
            agreed_by,
        };
        connection.execute(sql, params![format!("{site} {override_id}"), reported.encode_to_vec()])?;
    }
    Ok(())
}

/// Overrides before a place, the latest first, each with its place.
pub fn overrides(
    connection: &Connection,
    before: i64,
    size: usize,
) -> Result<Vec<(i64, ReportedOverride)>, StoreError> {
    let sql = "SELECT number, details FROM price_override WHERE number < ?1 ORDER BY number DESC LIMIT ?2";
    connection.all_with(sql, params![before, size], |row| Ok((row.get("number")?, row.message("details")?)))
}

/// The service for nodes.
pub struct SitePrices(pub Context);

impl SitePrices {
    /// Identifies the calling node by its certificate.
    fn check(&self, request: &Request<FetchPricesRequest>) -> Result<NodeId, Reject> {
        let caller = Caller::of(request, &self.0.security)?;
        let FetchPricesRequest { node, channel, overrides, .. } = request.get_ref();
        let node = NodeId::new(node).map_err(|reject| reject.field("node"))?;
        if !caller.is(PrincipalKind::Node, node.as_str()) {
            let message = format!("{} is not node {node}: each node gets what is its own", caller.principal());
            return Err(Reject::new(Reason::NotAllowed, message).field("node"));
        }
        check_channel(channel)?;
        if overrides.len() > MOST_REPORTED {
            let message = format!("{} prices are reported, at most {MOST_REPORTED}", overrides.len());
            return Err(Reject::new(Reason::TooManyLines, message).field("overrides"));
        }
        for (n, one) in overrides.iter().enumerate() {
            if one.override_id.is_empty() || one.override_id.len() > MAX_OVERRIDE_ID {
                let message = format!("override_id has 1 to {MAX_OVERRIDE_ID} characters");
                return Err(Reject::new(Reason::InvalidValue, message).field(format!("overrides[{n}].override_id")));
            }
        }
        Ok(node)
    }
}

impl SitePriceService for SitePrices {
    async fn fetch_prices(&self, request: Request<FetchPricesRequest>) -> Reply<FetchPricesResponse> {
        let node = self.check(&request).map_err(refused)?;
        let FetchPricesRequest { channel, position, overrides, all_scopes, .. } = request.into_inner();
        if !overrides.is_empty() {
            self.0.write(move |connection, _| Ok(keep(connection, &node, &overrides)?)).await?;
        }
        let answer =
            self.0.read(move |connection, _| Ok(changed(connection, &channel, &position, all_scopes)?)).await?;
        reply(FetchPricesResponse { needs_reason: self.0.config.get::<Settings>().governed, ..answer })
    }
}

//! Turns a rule into an ordinary change of the list, and previews its margins.

use std::collections::BTreeSet;

use kit::Desk;
use kit::keys::hex;
use kit::store::{Connection, Stop, columns, params};
use kit::web::service_client::ServiceClient;
use prost::Message as _;
use stockmesh_desk_core::prices::MOST;
use stockmesh_desk_core::prices::adjustment::Adjustment;
use stockmesh_desk_core::promotions::margin::{Reduced, Shelf, margin_ppm};
use stockmesh_office_proto::v1::{ChangePricesByRuleRequest, ChangePricesByRuleResponse, PriceRule, PriceRuleLine};
use stockmesh_pricing::{Market, Price, PriceList};
use stockmesh_proto::convert::{required, short_text};
use stockmesh_proto::desk::v1::{self as wire, ChangePricesRequest, PriceChange};
use stockmesh_types::{BusinessDate, Reason, Reject, RequestId, invalid};

use super::change::{self, SHOWN};
use super::{tables, texts as say, today};
use crate::items::{self, catalog};
use crate::promotions::{self, TaxRates};

pub const MIGRATION: &str = "
-- Requests that changed prices by a rule. A repeat would compute other prices, so it is known by this digest.
CREATE TABLE price_rule (change_id TEXT PRIMARY KEY, digest TEXT NOT NULL) STRICT, WITHOUT ROWID;
";

const MAX_QUERY: usize = 200;

struct Repriced {
    before: Price,
    after: Price,
    tax_class: String,
}

/// The scope, currency and days of a rule's prices.
fn terms_of(rule: &PriceRule, today: BusinessDate) -> Result<Price, Reject> {
    let PriceRule { currency_code, channel, customer_group, country_code, from_date, until_date, .. } = rule.clone();
    let terms = wire::Price {
        item: "any".into(),
        channel,
        customer_group,
        country_code,
        currency_code,
        from_date,
        until_date,
        ..wire::Price::default()
    };
    let terms = Price::read_terms(&terms, today)?;
    short_text(&rule.query, MAX_QUERY, "query")?;
    if terms.period.from < today {
        return Err(invalid("from_date", "the first day is in the past"));
    }
    if (rule.percent_ppm, rule.amount_minor, rule.ending_minor) == (0, 0, None) {
        return Err(Reject::new(Reason::MissingField, "name a percentage, an amount or an ending").field("percent_ppm"));
    }
    Ok(terms)
}

/// The items with a price that match a search.
fn matching(connection: &Connection, query: &str) -> Result<Vec<String>, Stop> {
    let mut found = tables::items(connection, "", "", u32::MAX as usize)?;
    if !query.is_empty() {
        for (condition, value) in catalog::INDEX.conditions(connection, "price.item", query)? {
            let sql = format!("SELECT item FROM price WHERE {}", condition.replace('?', "?1"));
            let hits: Vec<String> = connection.all(&sql, params![value])?;
            let hits = BTreeSet::from_iter(hits);
            found.retain(|item| hits.contains(item));
        }
    }
    Ok(found)
}

fn reprice(connection: &Connection, rule: &PriceRule, terms: &Price) -> Result<Vec<Repriced>, Stop> {
    let PriceRule { percent_ppm, amount_minor, ending_minor, ref category_id, .. } = *rule;
    if !category_id.is_empty() && items::attributes_of(connection, category_id)?.is_none() {
        return Err(invalid("rule.category_id", "there is no such category").into());
    }
    let adjustment = Adjustment { percent_ppm, amount_minor, ending_minor, decimals: terms.currency.exponent() };
    let market = Market { channel: &terms.channel, currency: terms.currency, day: terms.period.from };
    let mut repriced = Vec::new();
    for item in matching(connection, rule.query.trim())? {
        let is_ended =
            connection.exists("SELECT 1 FROM catalog_item WHERE item = ?1 AND lifecycle = 'ended'", params![item])?;
        if is_ended || !(category_id.is_empty() || promotions::categories_of(connection, &item)?.contains(category_id))
        {
            continue;
        }
        // A passing offer must not become the base of a lasting price.
        let list = tables::list_of(connection, [item.as_str()])?;
        let regular: PriceList = list.iter().filter(|price| price.period.until.is_none()).cloned().collect();
        let Some(before) = regular.find(&item, &market).map(|found| found.price.clone()) else { continue };
        let steps = adjustment
            .apply(&before.steps)
            .ok_or_else(|| invalid("rule", format!("{item} would cost nothing, or too much")))?;
        if steps != before.steps {
            let after = Price { channel: terms.channel.clone(), period: terms.period, steps, ..before.clone() };
            repriced.push(Repriced { before, after, tax_class: catalog::tax_class(connection, &item)? });
        }
        if repriced.len() > MOST {
            return Err(Reject::new(Reason::TooManyLines, format!("a rule changes at most {MOST} prices"))
                .field("rule")
                .into());
        }
    }
    Ok(repriced)
}

async fn preview(
    desk: &Desk,
    terms: &Price,
    repriced: &[Repriced],
    digest: String,
) -> Result<ChangePricesByRuleResponse, Reject> {
    let items = repriced.iter().map(|one| one.after.item.clone()).collect();
    let costs = promotions::unit_costs(desk, items, terms.currency.code()).await?;
    let rates = TaxRates::load(desk, &[], terms.period.from).await?;
    let line = |Repriced { before, after, tax_class }: &Repriced| {
        let (cost, included_tax_ppm) = (costs.get(&after.item).copied(), rates.included_ppm(after, tax_class));
        let margin = |price: &Price| {
            let lowest = price.each_minor(i64::MAX);
            let shelf = Shelf { item: &price.item, regular_minor: lowest, break_minor: lowest, included_tax_ppm };
            margin_ppm(Reduced::regular(&shelf).net_micros(), cost?)
        };
        PriceRuleLine {
            item: after.item.clone(),
            before_minor: before.each_minor(1),
            after_minor: after.each_minor(1),
            cost_minor: cost.map(|cost| cost.of(1)),
            margin_before_ppm: margin(before),
            margin_ppm: margin(after),
        }
    };
    let mut lines: Vec<PriceRuleLine> = repriced.iter().map(line).collect();
    lines.sort_by_key(|line| line.margin_ppm.unwrap_or(i64::MAX));
    let count = |counts: fn(Option<i64>) -> bool| lines.iter().map(|line| u32::from(counts(line.margin_ppm))).sum();
    Ok(ChangePricesByRuleResponse {
        change: None,
        differing: count(|_| true),
        below_cost: count(|margin| margin.is_some_and(i64::is_negative)),
        without_margin: count(|margin| margin.is_none()),
        lines: lines.into_iter().take(SHOWN).collect(),
        digest,
    })
}

/// The change that this request has made already. Otherwise the request is noted.
fn earlier(connection: &Connection, change_id: &str, digest: &str) -> Result<Option<PriceChange>, Stop> {
    let Some(known) = tables::find(connection, change_id)? else {
        connection.upsert("price_rule", &["change_id"], columns! { change_id, digest })?;
        return Ok(None);
    };
    if !connection
        .exists("SELECT 1 FROM price_rule WHERE change_id = ?1 AND digest = ?2", params![change_id, digest])?
    {
        return Err(Reject::new(Reason::RequestIdReused, format!("change {change_id} was another one"))
            .field("request_id")
            .into());
    }
    Ok(Some(change::whole(connection, known.number, known.change)?))
}

/// Previews or applies a rule.
pub async fn run(
    client: &ServiceClient,
    request: ChangePricesByRuleRequest,
) -> Result<ChangePricesByRuleResponse, Reject> {
    let (desk, credentials) = (&client.desk, client.credentials());
    let done = |change| ChangePricesByRuleResponse { change, ..ChangePricesByRuleResponse::default() };
    if !request.check_only {
        let id = RequestId::new(&request.request_id).map_err(|reject| reject.field("request_id"))?.to_string();
        let digest =
            hex(&desk.keys.word(&format!("rule {} {}", credentials.caller.principal(), hex(&request.encode_to_vec()))));
        if let Some(change) = desk.writer.run(move |connection| earlier(connection, &id, &digest)).await? {
            return Ok(done(Some(change)));
        }
    }
    let ChangePricesByRuleRequest { request_id, reason, rule, check_only, expected_digest } = request;
    let rule = required(&rule, "rule")?.clone();
    let terms = terms_of(&rule, today(desk)).map_err(|reject| reject.within("rule"))?;
    // Without a first day, a change that waits begins on the day of its approval.
    let (shared, from_date) = (terms.clone(), rule.from_date.clone());
    let repriced = desk.readers.read(move |connection| reprice(connection, &rule, &shared)).await?;
    let prices =
        repriced.iter().map(|one| wire::Price { from_date: from_date.clone(), ..(&one.after).into() }).collect();
    let change = ChangePricesRequest { prices, ..ChangePricesRequest::default() };
    let digest = hex(&tables::digest_of(&change));
    if check_only {
        return preview(desk, &terms, &repriced, digest).await;
    } else if repriced.is_empty() {
        return Err(invalid("rule", say::NO_MATCH));
    } else if !expected_digest.is_empty() && expected_digest != digest {
        return Err(Reject::new(Reason::RevisionChanged, say::PREVIEW_DIFFERS).field("expected_digest"));
    }
    Ok(done(change::change(desk, credentials, ChangePricesRequest { request_id, reason, ..change }).await?.change))
}

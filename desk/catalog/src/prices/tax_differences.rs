//! Items whose price has a tax rate that differs from their tax class's. VAT follows the class, so a rate that comes with a price proposes its class.
//!
//! Must not know: pages.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicUsize, Ordering};
use std::time::Duration;

use kit::Desk;
use kit::jobs::{Pace, Task};
use kit::problems::{Problem, Source};
use kit::store::{Connection, StoreError, decode, from_row, params};
use kit::web::service_client::ServiceClient;
use stockmesh_desk_core::tax_classes::ClassRates;
use stockmesh_office_proto::v1::{FieldEdit, ProductEdit, SubmitProductChangeRequest};
use stockmesh_pricing::{Price as Listed, Scope};
use stockmesh_proto::common::v1::TaxRegime;
use stockmesh_proto::coordinator::v1::TaxRateTable;
use stockmesh_proto::desk::v1::{ChangePricesRequest, Price, PriceChangeState};
use stockmesh_service::clock::now_ms;
use stockmesh_service::principal::Credentials;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{ExceptionCode, Reason, Reject};

use super::{change_list, tables, texts as say, today};
use crate::items::catalog::tax_class;
use crate::items::{self, tax_country, tax_table};

const INTERVAL: Duration = Duration::from_secs(10);
/// The count reads every price, so a long price list waits longer. Opening the list renews it too.
const PAUSE_PER_PRICE_MS: i64 = 5;
const CHANGE_PRICES: &str = "stockmesh.desk.v1.PriceService/ChangePrices";

/// An item whose rates differ.
#[derive(Clone, Debug)]
pub struct Difference {
    pub item: String,
    pub class: String,
    pub class_ppm: u32,
    pub price_ppm: u32,
    /// The class that has the price's rate.
    pub fitting_class: Option<String>,
    /// Its present and future prices with such a rate.
    prices: Vec<Price>,
}

/// The number of such items at the last look, and since when there are any.
#[derive(Default)]
pub struct Count {
    items: AtomicUsize,
    since_ms: AtomicI64,
    next_look_ms: AtomicI64,
}

impl Count {
    pub fn items(&self) -> usize {
        self.items.load(Ordering::Acquire)
    }
}

struct Row {
    details: Vec<u8>,
    tax_class: String,
}
from_row! { Row { details, tax_class } }

/// Whether a class has, had or will have a rate of VAT. A price that names it is then no reason to doubt the class.
fn has_had(table: &TaxRateTable, country: &str, class: &str, rate_ppm: u32) -> bool {
    let mut rows = table.rows.iter().filter(|row| row.postal_code.is_empty() && row.regime() != TaxRegime::SalesTax);
    rows.any(|row| (row.country_code.as_str(), row.tax_class.as_str(), row.rate_ppm) == (country, class, rate_ppm))
}

/// The differences of one item, or of all.
pub async fn find(desk: &Desk, only: Option<String>) -> Result<Vec<Difference>, Reject> {
    let (table, day, is_all) = (tax_table(desk).await?, today(desk), only.is_none());
    let home = tax_country(desk, &table).await?;
    let read = move |connection: &Connection| {
        let sql = "SELECT details, tax_class FROM price JOIN catalog_item ON catalog_item.item = price.item \
                   WHERE withdrawn = 0 AND last_day >= ?1 AND price.item BETWEEN ?2 AND ?3";
        let (from, to) = only.map_or((String::new(), "~".to_owned()), |item| (item.clone(), item));
        let rows: Vec<Row> =
            if table.rows.is_empty() { Vec::new() } else { connection.all(sql, params![day.days(), from, to])? };
        let (mut rates, mut found) = (BTreeMap::<String, ClassRates>::new(), BTreeMap::<String, Difference>::new());
        let pause_ms = PAUSE_PER_PRICE_MS * rows.len() as i64;
        for Row { details, tax_class: class } in rows {
            let price: Price = decode(&details)?;
            let Some(price_ppm) = price.tax_ppm else { continue };
            let country = if price.country_code.is_empty() { &home } else { &price.country_code };
            let rates = rates.entry(country.clone()).or_insert_with(|| ClassRates::new(&table, country, day));
            let Some(class_ppm) = rates.rate_of(&class).filter(|rate| *rate != price_ppm) else { continue };
            if has_had(&table, country, &class, price_ppm) {
                continue;
            }
            let (item, fitting_class) = (price.item.clone(), rates.class_of(price_ppm, "").map(str::to_owned));
            let first =
                Difference { item: item.clone(), class, class_ppm, price_ppm, fitting_class, prices: Vec::new() };
            found.entry(item).or_insert(first).prices.push(price);
        }
        Ok((found.into_values().collect::<Vec<_>>(), pause_ms))
    };
    let (found, pause_ms) = desk.readers.read(read).await?;
    let count = desk.get::<Count>();
    if is_all {
        count.next_look_ms.store(now_ms() + pause_ms, Ordering::Release);
        if count.items.swap(found.len(), Ordering::AcqRel) == 0 {
            count.since_ms.store(now_ms(), Ordering::Release);
        }
    }
    Ok(found)
}

/// The change that gives each item a class.
fn reclassing(
    connection: &Connection,
    classes: BTreeMap<String, String>,
    request_id: String,
) -> Result<SubmitProductChangeRequest, StoreError> {
    let mut products = BTreeMap::<String, Vec<FieldEdit>>::new();
    for (item, value) in classes {
        let product_id = items::product_id_of(connection, &item)?.unwrap_or_else(|| item.clone());
        products.entry(product_id).or_default().push(FieldEdit { item, field: "tax_class".to_owned(), value });
    }
    let products =
        products.into_iter().map(|(product_id, edits)| ProductEdit { product_id, base_version: None, edits });
    let reason = say::CLASS_FOLLOWS.to_owned();
    Ok(SubmitProductChangeRequest { request_id, reason, products: products.collect(), ..Default::default() })
}

/// The prices whose rate is new for their item. Forms and exports repeat a price's old rate, which says nothing about the class.
pub async fn new_rates(desk: &Desk, mut prices: Vec<Listed>) -> Result<Vec<Listed>, Reject> {
    if prices.is_empty() {
        return Ok(prices);
    }
    let read = move |connection: &Connection| {
        let list = tables::list_of(connection, prices.iter().map(|price| price.item.as_str()))?;
        prices.retain(|price| list.of_item(&price.item).iter().all(|known| known.tax_ppm != price.tax_ppm));
        Ok(prices)
    };
    desk.readers.read(read).await
}

/// Proposes the class of its price's rate for each item that has no class. Whatever is left, or refused, is a difference.
pub async fn follow_rates(desk: &Arc<Desk>, by: &Credentials, prices: Vec<Listed>) -> Result<(), Reject> {
    if prices.is_empty() {
        return Ok(());
    }
    let table = tax_table(desk).await?;
    let home = tax_country(desk, &table).await?;
    let rates = ClassRates::new(&table, &home, today(desk));
    let read = move |connection: &Connection| {
        let mut classes = BTreeMap::new();
        for Listed { item, channel, tax_ppm, .. } in prices {
            let is_at_home = ["", home.as_str()].contains(&Scope::of(&channel).country);
            let ppm = tax_ppm.filter(|ppm| is_at_home && !has_had(&table, &home, "", *ppm));
            let class = ppm.and_then(|ppm| rates.class_of(ppm, "")).filter(|class| !class.is_empty());
            if let Some(class) = class
                && tax_class(connection, &item)?.is_empty()
            {
                classes.insert(item, class.to_owned());
            }
        }
        Ok(reclassing(connection, classes, new_request_id())?)
    };
    let request = desk.readers.read(read).await?;
    if !request.products.is_empty() {
        items::propose(desk, by, request, None).await?;
    }
    Ok(())
}

/// Gives items the class of their price's rate. Returns whether that waits for an approval.
pub async fn follow_prices(
    client: &ServiceClient,
    differences: Vec<Difference>,
    request_id: String,
) -> Result<bool, Reject> {
    let class = |Difference { item, fitting_class, price_ppm, .. }| match fitting_class {
        Some(class) => Ok((item, class)),
        None => Err(Reject::new(Reason::InvalidValue, say::no_class(&item, &say::rate(price_ppm)))),
    };
    let classes = differences.into_iter().map(class).collect::<Result<_, Reject>>()?;
    let read = move |connection: &Connection| Ok(reclassing(connection, classes, request_id)?);
    let request = client.desk.readers.read(read).await?;
    let answer = items::submit(&client.desk, client.credentials(), request).await?;
    Ok(!answer.change.unwrap_or_default().awaited_owners.is_empty())
}

/// Takes the rates off the prices. Returns whether that waits for an approval.
pub async fn follow_classes(
    client: &ServiceClient,
    differences: Vec<Difference>,
    request_id: String,
) -> Result<bool, Reject> {
    let prices =
        differences.into_iter().flat_map(|one| one.prices).map(|price| Price { tax_ppm: None, ..price }).collect();
    let reason = say::PRICE_FOLLOWS.to_owned();
    let request = ChangePricesRequest { request_id, reason, prices, clear_tax_rates: true, ..Default::default() };
    let answer = change_list(&client.desk, client.credentials(), request).await?;
    Ok(answer.change.is_some_and(|change| change.state() == PriceChangeState::Waiting))
}

pub fn task(desk: &Arc<Desk>) -> Task {
    Task::periodic("tax differences", INTERVAL, Arc::clone(desk), |desk| {
        Box::pin(async move {
            // While the coordinator is down, the last count stays.
            if desk.get::<Count>().next_look_ms.load(Ordering::Acquire) <= now_ms() {
                let _ = find(desk, None).await;
            }
            Ok(Pace::Interval)
        })
    })
}

pub fn problems(desk: &Desk) -> Source {
    let count = desk.get::<Count>();
    let problem = (count.items() > 0).then(|| Problem {
        id: "prices".to_owned(),
        code: ExceptionCode::TaxesDiffer.number(),
        text: format!("{} {}", say::rates_differ(count.items()), say::WHERE_TO_MEND),
        since_ms: count.since_ms.load(Ordering::Acquire),
        ..Problem::default()
    });
    Source::capped("tax classes", CHANGE_PRICES, move |_| Ok(problem.iter().cloned().collect()))
}

//! Keeps a marketplace's site equal to its stock report: units that appear there are received against transfers and purchase orders, and any
//! other difference becomes a count.
//!
//! The report and the orders never show the same moment. So two readings are compared, with all sales before the first one booked. The true difference
//! lies between their extremes, and an item is counted only while it does not move.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use desk_catalog::items::catalog;
use desk_catalog::prices::bundles;
use kit::Desk;
use kit::jobs::{Cause, Pace, Task};
use kit::store::{Connection, columns};
use stockmesh_desk_core::partners::{self, Context};
use stockmesh_formats::x12::{Code, ReceivedGoods, ReceivedLine};
use stockmesh_proto::common::v1::StockKey;
use stockmesh_proto::convert;
use stockmesh_proto::feed::v1::{CountScope, CountState};
use stockmesh_proto::node::v1::count_service_client::CountServiceClient;
use stockmesh_proto::node::v1::{
    CancelCountRequest, Count, CountFigure, CountLine, FinishCountRequest, GetCountRequest, ListCountsRequest,
    RecordCountRequest, RequestCountRequest, StartCountRequest,
};
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reason, Reject};

use super::{site, site_id};
use crate::shops::ShopConnection;
use crate::shops::port::ShopError;
use crate::shops::port::marketplace::Marketplace;
use crate::shops::site_client::{Site, ask, most, renewed};

const INTERVAL: Duration = Duration::from_secs(2);
/// Most figures of one request.
const MAX_LINES: usize = 200;
/// Offers that a message names.
const NAMED: usize = 5;
const REFERENCE: &str = "Stock report of the marketplace";

/// Units by item.
type Units = BTreeMap<String, i64>;

#[derive(Default)]
struct Reading {
    time_ms: i64,
    theirs: Units,
    ours: Units,
}

/// The least and the most by which the marketplace has more of an item than the site.
fn difference(readings: [&Reading; 2], item: &str) -> (i64, i64) {
    let [(theirs, ours), (later_theirs, later_ours)] =
        readings.map(|of| (of.theirs.get(item).copied().unwrap_or(0), of.ours.get(item).copied().unwrap_or(0)));
    (theirs.min(later_theirs) - ours.max(later_ours), theirs.max(later_theirs) - ours.min(later_ours))
}

fn key_of(item: &str) -> StockKey {
    StockKey { item: item.to_owned(), ..StockKey::default() }
}

/// The item of a key of new, own goods. The marketplace's report tells no others apart.
fn plain_item(key: &Option<StockKey>) -> Option<&str> {
    let item = &key.as_ref()?.item;
    (convert::stock_key(key, "").ok()? == convert::stock_key(&Some(key_of(item)), "").ok()?).then_some(item)
}

pub fn task(desk: &Arc<Desk>, link: &Arc<ShopConnection>) -> Option<Task> {
    let counter = Counter { desk: Arc::clone(desk), link: Arc::clone(link), before: None, due_ms: 0 };
    let name = format!("warehouses of shop {}", link.name);
    (!site_id(link).is_empty()).then(|| Task::periodic(name, INTERVAL, counter, |counter| Box::pin(counter.step())))
}

struct Counter {
    desk: Arc<Desk>,
    link: Arc<ShopConnection>,
    before: Option<Reading>,
    due_ms: i64,
}

impl Counter {
    async fn step(&mut self) -> Result<Pace, Cause> {
        let link = Arc::clone(&self.link);
        let Some(marketplace) = link.shop.marketplace() else { return Ok(Pace::Idle) };
        if now_ms() < self.due_ms || self.before.as_ref().is_some_and(|before| !marketplace.has_listed(before.time_ms))
        {
            return Ok(Pace::Interval);
        }
        let (is_second, outcome) = (self.before.is_some(), self.compare(marketplace).await);
        self.due_ms = now_ms() + marketplace.lag().as_millis() as i64;
        let (shop, trouble) = (link.name.clone(), outcome.err().map(|reject| reject.message).unwrap_or_default());
        let write = move |connection: &Connection| {
            let known = super::get(connection, &shop)?;
            let compared_ms = if is_second && trouble.is_empty() { now_ms() } else { known.compared_ms };
            let trouble_ms = if known.trouble.is_empty() { now_ms() } else { known.trouble_ms };
            Ok(connection.upsert("shop_warehouse", &["shop"], columns! { shop, compared_ms, trouble, trouble_ms })?)
        };
        self.desk.writer.run(write).await?;
        Ok(Pace::Interval)
    }

    /// The marketplace's units, with bundles as their parts, and its offers that have units but no item.
    async fn theirs(&self, marketplace: &dyn Marketplace) -> Result<(Units, Vec<String>), Reject> {
        let stock = marketplace.warehouse_stock().await;
        let stock =
            stock.map_err(|(ShopError::Refused(why) | ShopError::Silent(why))| Reject::new(Reason::NoAnswer, why))?;
        let bundles = bundles::find(&self.desk, stock.keys().cloned().collect()).await?;
        let read = move |connection: &Connection| {
            let (mut theirs, mut unknown) = (Units::new(), Vec::new());
            for (sku, units) in stock {
                if let Some(parts) = bundles.get(&sku) {
                    parts.iter().for_each(|(item, each)| *theirs.entry(item.clone()).or_default() += units * each);
                } else if catalog::record(connection, &sku)?.is_some() {
                    *theirs.entry(sku).or_default() += units;
                } else if units > 0 {
                    unknown.push(sku);
                }
            }
            Ok((theirs, unknown))
        };
        self.desk.readers.read(read).await
    }

    async fn compare(&mut self, marketplace: &dyn Marketplace) -> Result<(), Reject> {
        let (before, link) = (self.before.take(), Arc::clone(&self.link));
        let (site, (theirs, unknown)) = (site(&self.desk, &link).await?, self.theirs(marketplace).await?);
        let levels = site.stock("").await?;
        let ours =
            levels.iter().filter_map(|of| Some((plain_item(&of.stock_key)?.to_owned(), of.on_hand - of.sold_ahead)));
        let now = &*self.before.insert(Reading { time_ms: now_ms(), theirs, ours: ours.collect() });
        if let Some(before) = &before {
            // An item that the report lacks may be one of the unknown offers.
            let items = BTreeSet::from_iter(now.theirs.keys().chain(now.ours.keys().filter(|_| unknown.is_empty())));
            let ranges = Vec::from_iter(items.into_iter().map(|item| (item, difference([before, now], item))));
            let received =
                receive(&site, ranges.iter().map(|(item, (least, _))| ((*item).clone(), *least)).collect()).await?;
            let still = ranges.into_iter().filter(|(item, (least, most))| least == most && !received.contains(*item));
            let figures = still
                .map(|(item, (variance, _))| (item.clone(), (now.theirs.get(item).copied().unwrap_or(0), variance)));
            count(&site, figures.collect()).await?;
        }
        if unknown.is_empty() {
            return Ok(());
        }
        let named =
            unknown[..unknown.len().min(NAMED)].join(", ") + if unknown.len() > NAMED { " and more" } else { "" };
        Err(Reject::new(
            Reason::UnknownItem,
            format!("these offers have stock there, but match no item: {named}. Match them in the shop's settings"),
        ))
    }
}

/// Receives surplus units against the goods that the site expects, the earliest first. Returns their items.
async fn receive(site: &Site<'_>, mut surplus: Units) -> Result<BTreeSet<String>, Reject> {
    let (mut inbounds, mut received) = (site.inbounds().await?, BTreeSet::new());
    inbounds.sort_by_key(|inbound| (inbound.expected_date.is_empty(), inbound.expected_date.clone()));
    for (at, inbound) in inbounds.iter().enumerate().filter(|(_, inbound)| !inbound.closed) {
        let mut lines = Vec::new();
        for line in &inbound.lines {
            let Some(item) = plain_item(&line.stock_key) else { continue };
            let Some(left) = surplus.get_mut(item) else { continue };
            let units = (line.expected - line.received).min(*left);
            if units > 0 {
                *left -= units;
                let codes = vec![Code { kind: String::new(), number: item.to_owned() }];
                lines.push(ReceivedLine { line: line.line.into(), codes, received: units, damaged: 0, missing: 0 });
                received.insert(item.to_owned());
            }
        }
        let (references, id) = (vec![inbound.inbound_id.clone()], format!("{}.{at}", now_ms()));
        let goods = ReceivedGoods { line: 0, receipt: String::new(), references, is_return: false, lines };
        let context = Context { node: site.node, id: &id, known: &BTreeMap::new(), booked: &BTreeSet::new() };
        let plan = partners::received(&context, &goods, std::slice::from_ref(inbound));
        for step in plan.map_err(|why| Reject::new(Reason::InvalidValue, why))?.steps {
            site.send(renewed(step.command)).await?;
        }
    }
    Ok(received)
}

/// Enters figures into the site's open counts, and counts the other items that differ. `figures`: the marketplace's units and their variance, by item.
async fn count(site: &Site<'_>, figures: BTreeMap<String, (i64, i64)>) -> Result<(), Reject> {
    let (node, mut differing) = (site.node.to_owned(), figures.clone());
    differing.retain(|_, (_, variance)| *variance != 0);
    let request = ListCountsRequest { node: node.clone(), page_size: most(), ..ListCountsRequest::default() };
    for Count { count_id, .. } in ask!(site, CountServiceClient::list_counts, request).await?.counts {
        let request = GetCountRequest { node: node.clone(), count_id: count_id.clone() };
        let count = ask!(site, CountServiceClient::get_count, request).await?.count.unwrap_or_default();
        let is_outdated = |line: &CountLine| {
            let figure = plain_item(&line.stock_key).and_then(|item| figures.get(item));
            !line.booked && figure.is_some_and(|(_, variance)| *variance != line.variance)
        };
        // Approving it would book a difference that is gone, as after an import of opening stock.
        if count.state() == CountState::InReview && count.lines.iter().any(is_outdated) {
            let note = "The stock report has changed".to_owned();
            let request = CancelCountRequest { node: node.clone(), request_id: new_request_id(), count_id, note };
            ask!(site, CountServiceClient::cancel_count, request).await?;
            continue;
        }
        count.lines.iter().filter_map(|line| plain_item(&line.stock_key)).for_each(|item| _ = differing.remove(item));
        fill(site, count, &figures).await?;
    }
    for items in Vec::from_iter(differing.keys()).chunks(MAX_LINES) {
        let scope =
            Some(CountScope { stock_keys: items.iter().map(|item| key_of(item)).collect(), ..CountScope::default() });
        let (request_id, reference) = (new_request_id(), REFERENCE.to_owned());
        let request = RequestCountRequest { node: node.clone(), request_id, scope, open: true, reference };
        let count = ask!(site, CountServiceClient::request_count, request).await?.count.unwrap_or_default();
        fill(site, count, &figures).await?;
    }
    Ok(())
}

/// Enters the figures that a count lacks, and finishes it once it has all. The site books small differences, and others wait for a person.
async fn fill(site: &Site<'_>, count: Count, figures: &BTreeMap<String, (i64, i64)>) -> Result<(), Reject> {
    let (node, count_id) = (site.node.to_owned(), count.count_id.clone());
    let lacking = Vec::from_iter(count.lines.iter().filter(|line| !line.has_figure || line.recount));
    let known = Vec::from_iter(lacking.iter().filter_map(|line| {
        let (counted, _) = *figures.get(plain_item(&line.stock_key)?)?;
        Some(CountFigure { line: line.line, counted, ..CountFigure::default() })
    }));
    match count.state() {
        CountState::InReview => return Ok(()),
        CountState::Requested if !known.is_empty() => {
            let request =
                StartCountRequest { node: node.clone(), request_id: new_request_id(), count_id: count_id.clone() };
            ask!(site, CountServiceClient::start_count, request).await?;
        }
        _ => {}
    }
    for figures in known.chunks(MAX_LINES) {
        let (node, count_id, figures) = (node.clone(), count_id.clone(), figures.to_vec());
        let request = RecordCountRequest { node, request_id: new_request_id(), count_id, figures };
        ask!(site, CountServiceClient::record_count, request).await?;
    }
    if known.len() == lacking.len() && !count.lines.is_empty() {
        let request = FinishCountRequest { node, request_id: new_request_id(), count_id };
        ask!(site, CountServiceClient::finish_count, request).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sales_that_either_side_shows_late_make_no_certain_difference() {
        let reading = |(theirs, ours)| Reading {
            time_ms: 0,
            theirs: [("MUG".into(), theirs)].into(),
            ours: [("MUG".into(), ours)].into(),
        };
        for (case, readings, expected) in [
            ("all agree", [(10, 10), (10, 10)], (0, 0)),
            ("an order is listed late", [(9, 10), (9, 9)], (-1, 0)),
            ("the report lags", [(10, 9), (9, 9)], (0, 1)),
            ("one is always unlisted", [(9, 10), (5, 6)], (-5, 3)),
            ("two are lost", [(8, 10), (8, 10)], (-2, -2)),
            ("goods have just arrived", [(0, 0), (20, 0)], (0, 20)),
            ("they arrived, and sell", [(20, 0), (17, -3)], (17, 23)),
        ] {
            let [before, now] = readings.map(reading);
            assert_eq!(difference([&before, &now], "MUG"), expected, "{case}");
        }
    }
}

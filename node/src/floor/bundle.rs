//! Data that a handheld caches for offline work: the most urgent jobs, the codes of goods and bins, and a page that renders them.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::State;
use axum::http::{HeaderMap, Uri};
use axum::response::Response;
use maud::html;
use serde::Serialize;
use stockmesh_node_core::outbound::views::PickListOf;
use stockmesh_node_core::site::scan::{lookup_code, read};
use stockmesh_node_core::{Document, DocumentKind};
use stockmesh_types::{OrderId, Quantity, Reject, StockKey};

use super::counter::{money, price_reasons};
use super::jobs::{Job, JobMoney, codes_of, counter, goods, key_text, out, unique_codes_of};
use super::page::{Head, page, refused};
use super::parcels::desk_has_carrier;
use super::people::Person;
use super::prices::DayList;
use super::texts::Texts;
use super::waiting::{OpenOrder, Stage, look};
use super::{Floor, handheld, json_answer, lists, query};
use crate::engine::handhelds::last_step;
use crate::prices::tax_class;
use crate::writer::View;

/// Most orders whose jobs a handheld caches: more than one person handles in a shift.
const ORDERS: usize = 200;
/// Orders looked up in one read, so that the node can do other work in between.
const AT_ONCE: usize = 20;
/// Items whose codes a handheld keeps.
const ITEMS: usize = 3_000;

/// Meaning of a code.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
struct Known {
    name: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    item: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    key: String,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    codes: BTreeMap<String, Quantity>,
    #[serde(skip_serializing_if = "Option::is_none")]
    price_minor: Option<i64>,
    /// Unit prices, each with the minimum quantity at which it applies.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    steps: Vec<(i64, i64)>,
    /// Rates of taxes that are added to its prices, parts per million.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    taxes_ppm: Vec<u32>,
    /// Page that the code opens.
    #[serde(skip_serializing_if = "String::is_empty")]
    url: String,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    bin: bool,
    /// Several items have this barcode: `name` lists their numbers.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    shared: bool,
}

#[derive(Serialize)]
struct Bundle {
    jobs: BTreeMap<String, Job>,
    /// Orders of jobs, the most urgent first.
    orders: Vec<String>,
    codes: BTreeMap<String, Known>,
    pages: [&'static str; 8],
    /// The handheld's last step that this data reflects.
    taken: u64,
}

fn known(view: &View<'_>, key: &StockKey, prices: &DayList) -> Known {
    let item = view.state.item(&key.item);
    let name = item.map(|item| item.description.clone()).filter(|name| !name.is_empty());
    let listed = prices.of(&key.item, tax_class(view.state, &key.item)).ok();
    let price = listed.as_ref();
    let taxes = price.filter(|price| !price.taxes_inside).map(|price| price.taxes.as_slice()).unwrap_or_default();
    Known {
        name: name.unwrap_or_else(|| key.item.to_string()),
        item: key.item.to_string(),
        key: key_text(key),
        codes: unique_codes_of(view, key),
        price_minor: price.map(|price| price.each_minor(1)),
        steps: price.filter(|price| price.steps.len() > 1).map(|price| price.steps.clone()).unwrap_or_default(),
        taxes_ppm: taxes.iter().map(|tax| tax.rate_ppm).collect(),
        ..Known::default()
    }
}

/// The meaning of a barcode that several items have; `None`: it is not shared.
fn shared(view: &View<'_>, code: &str) -> Option<Known> {
    let items: Vec<&str> = view.state.holders_of(code).iter().map(|(item, _)| item.as_str()).collect();
    (items.len() > 1).then(|| Known { name: items.join(", "), shared: true, ..Known::default() })
}

/// The jobs of an order, if any.
fn jobs_of(view: &View<'_>, t: &Texts, order: &OpenOrder, desk_has_carrier: bool) -> Vec<Job> {
    let id = &order.order_id;
    let pick = (order.stage == Stage::Pick).then(|| out::pick(view, t, &PickListOf::Order(id.clone())).ok()).flatten();
    let packs = matches!(order.stage, Stage::Pick | Stage::Pack);
    pick.into_iter().chain(packs.then(|| out::pack(view, t, id, desk_has_carrier).ok()).flatten()).collect()
}

async fn made(floor: &Floor, person: &Person, headers: &HeaderMap) -> Result<Bundle, Reject> {
    let handheld = handheld(headers);
    let prices = floor.prices(&person.node).list(floor.today(&person.node).await?).await;
    let (t, name) = (person.texts, handheld.clone());
    let waiting = floor.look(person, "NodeService/ListTasks", move |view| Ok(look(view, &name))).await?;
    let mut jobs = Vec::new();
    let has_carrier = desk_has_carrier(floor, person).await;
    let orders: Vec<OpenOrder> = waiting.orders.iter().take(ORDERS).cloned().collect();
    for some in orders.chunks(AT_ONCE) {
        let some = some.to_vec();
        let look = move |view: &View<'_>| {
            Ok(some.iter().flat_map(|order| jobs_of(view, t, order, has_carrier)).collect::<Vec<_>>())
        };
        jobs.extend(floor.look(person, "FulfillmentService/GetPickList", look).await?);
    }
    let (deliveries, counts) = (waiting.deliveries.clone(), waiting.counts.clone());
    let rest = move |view: &View<'_>| {
        let mut jobs = Vec::new();
        let ids = deliveries.iter().take(50).filter_map(|delivery| OrderId::new(&delivery.inbound_id).ok());
        jobs.extend(ids.filter_map(|id| goods::receive(view, t, &id).ok()));
        let ids = counts.iter().take(20).filter_map(|count| count.count_id.parse().ok());
        jobs.extend(ids.filter_map(|id| goods::count(view, t, id).ok()));
        let mut codes = BTreeMap::new();
        // Sold-out goods add up over the years, and must not take the place of goods on the shelves.
        let cells = |in_stock| view.state.cells().filter(move |(_, cell)| (cell.on_hand > 0) == in_stock);
        for (key, _) in cells(true).chain(cells(false)).take(ITEMS) {
            let known = known(view, key, &prices);
            for code in known.codes.keys() {
                codes.entry(code.clone()).or_insert_with(|| known.clone());
            }
            let all = codes_of(key, view.state.item(&key.item)).into_keys();
            codes.extend(all.filter_map(|code| shared(view, &code).map(|known| (code, known))));
        }
        for bin in view.state.site().list_bins(None, ITEMS, None).entries {
            codes.entry(bin.bin.clone()).or_insert(Known { name: bin.bin, bin: true, ..Known::default() });
        }
        Ok((jobs, codes, last_step(view.archive, &handheld)))
    };
    let (more, mut codes, taken) = floor.look(person, "StockService/ListHoldings", rest).await?;
    jobs.extend(more);
    if let Ok(money) = money(floor, person, headers) {
        // A terminal is reached by way of the node.
        jobs.push(counter::sell(t.sell, JobMoney { terminal: false, ..money }, price_reasons(t)));
    }
    for job in &mut jobs {
        (job.site, job.taken) = (person.node.to_string(), taken);
    }
    for order in &orders {
        let (name, url) = (t.order(order.order_id.as_str()), lists::next_of(order));
        let code = lookup_code(order.order_id.as_str());
        codes.entry(code).or_insert(Known { name, url, ..Known::default() });
    }
    Ok(Bundle {
        jobs: jobs.into_iter().map(|job| (job.url.clone(), job)).collect(),
        orders: orders.iter().map(|order| order.order_id.to_string()).collect(),
        codes,
        pages: ["/shell", "/", "/pick", "/pack", "/receive", "/pickup", "/count", "/more"],
        taken,
    })
}

/// Serves all the data that a handheld caches.
pub async fn bundle(State(floor): State<Arc<Floor>>, person: Person, headers: HeaderMap) -> Response {
    match made(&floor, &person, &headers).await {
        Ok(bundle) => json_answer(&bundle),
        Err(reject) => refused(&floor, &person, &reject),
    }
}

/// The lowest recent price of an item at this counter.
fn lowest(view: &View<'_>, key: &StockKey) -> Option<i64> {
    let id = OrderId::new(key.item.as_str()).ok()?;
    match view.archive.document(DocumentKind::ItemPrices, &id)? {
        Document::ItemPrices(prices) => prices.lowest(key, 1, view.now).map(|price| price.minor),
        _ => None,
    }
}

/// Resolves one code, for goods that the handheld has not cached. Goods returned without a receipt get their lowest recent price.
pub async fn code(State(floor): State<Arc<Floor>>, person: Person, uri: Uri) -> Response {
    let Ok(today) = floor.today(&person.node).await else { return json_answer(&Known::default()) };
    let is_back = query(&uri, "lowest") == "yes";
    let (text, prices) = (query(&uri, "code"), floor.prices(&person.node).list(today).await);
    let look = move |view: &View<'_>| {
        let scanned = read(&text, view.state.date_of(view.now))?;
        if let Some(shared) = shared(view, &scanned.code) {
            return Ok(shared);
        }
        let found = view.state.resolve(&scanned)?;
        let key = StockKey::of(stockmesh_types::ItemId::new(&found.item)?);
        let known = known(view, &key, &prices);
        if !is_back {
            return Ok(known);
        }
        // Customers have paid it with its taxes.
        Ok(Known { price_minor: lowest(view, &key), steps: Vec::new(), taxes_ppm: Vec::new(), ..known })
    };
    match floor.look(&person, "StockService/ResolveScan", look).await {
        Ok(known) => json_answer(&known),
        Err(_) => json_answer(&Known::default()),
    }
}

/// An empty job page. Scripts fill it from the handheld's cache.
pub async fn shell(State(floor): State<Arc<Floor>>, person: Person) -> Response {
    let main = html! { div #work {} script #job type="application/json" {} };
    page(&floor, &person, Head { title: "Stockmesh", keep: true, ..Head::default() }, &main, &html! {})
}

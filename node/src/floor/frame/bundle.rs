//! Data that a handheld caches for offline work: the most urgent jobs, the codes of goods and bins, and a page that renders them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::extract::State;
use axum::http::{HeaderMap, Uri};
use axum::response::Response;
use maud::html;
use serde::Serialize;
use serde_json::json;
use stockmesh_node_core::site::scan::{lookup_code, read};
use stockmesh_node_core::{Document, DocumentKind};
use stockmesh_proto::desk::v1::SiteItem;
use stockmesh_types::{ItemId, OrderId, Quantity, Reject, StockKey};

use super::page::{Head, page, refused};
use crate::copies::items::{Bundles, full_name};
use crate::copies::prices::{CounterPrice, tax_class};
use crate::engine::handhelds::last_step;
use crate::floor::items::{Appearance, Shown, part_names, shown};
use crate::floor::jobs::{Job, Line, codes_of, line_of};
use crate::floor::packing::parcels::desk_has_carrier;
use crate::floor::people::Person;
use crate::floor::picking::job::Walk;
use crate::floor::receiving::{self, Senders, address};
use crate::floor::texts::Texts;
use crate::floor::till::prices::DayList;
use crate::floor::waiting::{OpenOrder, Stage, look};
use crate::floor::{Floor, counts, handheld, json_answer, lists, picking, query};
use crate::warehouse::batches::Load;
use crate::writer::View;

/// Most orders whose jobs a handheld caches: more than one person handles in a shift.
const ORDERS: usize = 200;
/// Orders looked up in one read, so that the node can do other work in between.
const AT_ONCE: usize = 20;
/// Items whose codes a handheld keeps.
const ITEMS: usize = 3_000;
/// Bundles whose codes a handheld keeps.
const BUNDLES: usize = 500;
/// Pictures that a handheld fetches in advance: those of the most urgent jobs.
const PICTURES: usize = 200;

/// Meaning of a code.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(in crate::floor) struct CodeEntry {
    pub name: String,
    #[serde(flatten)]
    appearance: Appearance,
    /// Parts of a bundle, in words; empty: it is no bundle.
    #[serde(skip_serializing_if = "String::is_empty")]
    contents: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub item: String,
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
    /// Rates of taxes that its prices include.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    included_ppm: Vec<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    multibuy: Option<crate::copies::promotions::Multibuy>,
    #[serde(skip_serializing_if = "Option::is_none")]
    basket: Option<crate::copies::promotions::BasketOffers>,
    /// Names of its offers that need Wi-Fi.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    online_offers: Vec<String>,
    /// Items and units of a bundle.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    parts: Vec<(String, i64)>,
    /// Units that no order holds; `None`: it is no item, or a blind count hides them.
    #[serde(skip_serializing_if = "Option::is_none")]
    available: Option<Quantity>,
    /// Lots or serial numbers are read from the scans.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    tracked: bool,
    /// A promotion that needs no Wi-Fi.
    #[serde(skip_serializing_if = "Option::is_none")]
    offer: Option<serde_json::Value>,
    /// Minimum age of a customer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub age: Option<u32>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    serials: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub ended: bool,
    /// A typed price needs a tax rate too.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    needs_rate: bool,
    /// A manager made it a quick key.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub pinned: bool,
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
    codes: BTreeMap<String, CodeEntry>,
    pages: Vec<&'static str>,
    pictures: BTreeSet<String>,
    /// Code and decimal places of the prices.
    currency: Option<(String, u32)>,
    /// The handheld's last step that this data reflects.
    taken: u64,
}

impl CodeEntry {
    fn priced(view: &View<'_>, sku: &str, prices: &DayList, price: Option<&CounterPrice>) -> Self {
        let offer = price.and_then(|price| prices.offer(sku, price, view.now.0));
        let rates = |inside: bool| {
            price
                .iter()
                .filter(|price| price.taxes_inside == inside)
                .flat_map(|price| &price.taxes)
                .map(|tax| tax.rate_ppm)
                .collect()
        };
        Self {
            offer: offer.map(|one| {
                json!({ "name": one.name, "each_minor": one.each_minor, "prior_minor": one.prior_each_minor, "until_ms": one.until_ms })
            }),
            price_minor: price.map(|price| price.each_minor(1)),
            steps: price.filter(|price| price.steps.len() > 1).map(|price| price.steps.clone()).unwrap_or_default(),
            taxes_ppm: rates(false),
            included_ppm: rates(true),
            basket: price.and_then(|_| prices.basket_offers(sku, view.now.0)),
            online_offers: price.map(|price| prices.online_offers(sku, price, view.now.0)).unwrap_or_default(),
            multibuy: price.and_then(|price| prices.multibuy(sku, price, view.now.0)),
            ..Self::default()
        }
    }

    fn shown(&mut self) -> Shown<'_> {
        (self.item.as_str(), &mut self.name, &mut self.appearance)
    }
}

/// Adds the item master's names, pictures and statuses.
pub(in crate::floor) async fn complete(floor: &Floor, person: &Person, mut goods: Vec<&mut CodeEntry>) {
    let master = floor.describe(person, goods.iter_mut().map(|one| one.shown()).collect()).await;
    for one in goods {
        one.ended = master.get(&one.item).is_some_and(|item| item.ended);
    }
}

fn minimum_age(view: &View<'_>, sku: &str) -> Option<u32> {
    let years = view.state.item(&ItemId::new(sku).ok()?)?.attributes.as_ref()?.minimum_age_years;
    (years > 0).then_some(years)
}

/// A bundle, with the codes that stand for nothing else.
pub(in crate::floor) fn known_bundle(
    view: &View<'_>,
    bundles: &Bundles,
    bundle: &SiteItem,
    prices: &DayList,
) -> CodeEntry {
    let is_own = |code: &&String| {
        bundles.find(code).is_some_and(|found| found.sku == bundle.sku)
            && view.state.holders_of(&lookup_code(code)).is_empty()
            && ItemId::new(code).ok().is_none_or(|id| view.state.item(&id).is_none())
    };
    CodeEntry {
        name: full_name(bundle),
        contents: part_names(view, bundle).join(" + "),
        item: bundle.sku.clone(),
        parts: bundle.parts.iter().map(|part| (part.item.clone(), part.units)).collect(),
        codes: bundle.barcodes.iter().chain([&bundle.sku]).filter(is_own).map(|code| (lookup_code(code), 1)).collect(),
        age: bundle.parts.iter().filter_map(|part| minimum_age(view, &part.item)).max(),
        ..CodeEntry::priced(
            view,
            &bundle.sku,
            prices,
            bundles.price(&bundle.sku, &prices.of_bundle(view.state, bundle)).as_ref(),
        )
    }
}

pub(in crate::floor) fn known(view: &View<'_>, key: &StockKey, prices: &DayList) -> CodeEntry {
    let Line { name, item, key: text, codes, spare, is_blind, tracked, .. } = line_of(view, key, String::new());
    let class = tax_class(view.state, &key.item);
    let price = prices.of(&key.item, class).ok();
    CodeEntry {
        name,
        item,
        key: text,
        codes,
        available: (!is_blind).then_some(spare),
        tracked,
        age: minimum_age(view, key.item.as_str()),
        serials: view
            .state
            .item(&key.item)
            .and_then(|item| item.attributes.as_ref())
            .is_some_and(|one| one.track_serials),
        needs_rate: price.is_none() && !prices.has_rate(class),
        ..CodeEntry::priced(view, key.item.as_str(), prices, price.as_ref())
    }
}

/// The meaning of a barcode that several items have; `None`: it is not shared.
fn shared(view: &View<'_>, code: &str) -> Option<CodeEntry> {
    let items: Vec<&str> = view.state.holders_of(code).iter().map(|(item, _)| item.as_str()).collect();
    (items.len() > 1).then(|| CodeEntry { name: items.join(", "), shared: true, ..CodeEntry::default() })
}

/// The jobs of an order, if any.
fn jobs_of(view: &View<'_>, t: &Texts, order: &OpenOrder, desk_has_carrier: bool, loads: &[Load]) -> Vec<Job> {
    let id = &order.order_id;
    let pick = (order.stage == Stage::Pick)
        .then(|| picking::job::pick(view, t, &Walk::Order(id.clone()), loads).ok())
        .flatten();
    let packs = matches!(order.stage, Stage::Pick | Stage::Pack);
    pick.into_iter()
        .chain(packs.then(|| picking::job::pack(view, t, id, desk_has_carrier, loads).ok()).flatten())
        .collect()
}

async fn made(floor: &Floor, person: &Person, headers: &HeaderMap) -> Result<Bundle, Reject> {
    let handheld = handheld(headers);
    let prices = floor.prices(&person.node).list(floor.today(&person.node).await?).await;
    let (t, name) = (person.texts, handheld.clone());
    let waiting = floor.look(person, "NodeService/ListTasks", move |view| Ok(look(view, &name))).await?;
    let mut jobs = Vec::new();
    let has_carrier = desk_has_carrier(floor, person).await;
    let orders: Vec<OpenOrder> =
        waiting.orders.iter().filter(|order| !order.is_in_batch).take(ORDERS).cloned().collect();
    for some in orders.chunks(AT_ONCE) {
        let (some, loads) = (some.to_vec(), waiting.loads.clone());
        let look = move |view: &View<'_>| {
            Ok(some.iter().flat_map(|order| jobs_of(view, t, order, has_carrier, &loads)).collect::<Vec<_>>())
        };
        jobs.extend(floor.look(person, "FulfillmentService/GetPickList", look).await?);
    }
    let (deliveries, counts) = (waiting.deliveries.clone(), waiting.counts.clone());
    let bundles = floor.items(person).bundles();
    let senders = Senders::of(floor, person).await;
    let rest = move |view: &View<'_>| {
        let mut jobs = Vec::new();
        let ids = deliveries.iter().take(50).filter_map(|delivery| OrderId::new(&delivery.inbound_id).ok());
        jobs.extend(ids.filter_map(|id| receiving::job::receive(view, t, &id, &senders).ok()));
        let ids = counts.iter().take(20).filter_map(|count| count.count_id.parse().ok());
        jobs.extend(ids.filter_map(|id| counts::job::count(view, t, id).ok()));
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
        for bundle in bundles.iter().filter(|bundle| prices.untaxed().contains_key(&bundle.sku)).take(BUNDLES) {
            let known = known_bundle(view, &bundles, bundle, &prices);
            codes.extend(known.codes.keys().map(|code| (code.clone(), known.clone())));
        }
        for bin in view.state.site().list_bins(None, ITEMS, None).entries {
            codes.entry(bin.bin.clone()).or_insert(CodeEntry { name: bin.bin, bin: true, ..CodeEntry::default() });
        }
        Ok((jobs, codes, last_step(view.archive, &handheld)))
    };
    let (more, mut codes, taken) = floor.look(person, "StockService/ListHoldings", rest).await?;
    jobs.extend(more);
    let goods: Vec<Shown<'_>> = jobs.iter_mut().flat_map(shown).collect();
    floor.describe(person, goods).await;
    complete(floor, person, codes.values_mut().collect()).await;
    let mut pictures = BTreeSet::new();
    for line in jobs.iter().flat_map(|job| &job.lines) {
        if pictures.len() < PICTURES && !line.appearance.picture.is_empty() {
            pictures.insert(line.appearance.picture.clone());
        }
    }
    let till = floor.settings.counter.as_ref().map(|_| "/sell");
    for job in &mut jobs {
        (job.site, job.taken) = (person.node.to_string(), taken);
    }
    for order in &orders {
        let (name, url) = (t.order(order.order_id.as_str()), lists::next_of(order));
        let code = lookup_code(order.order_id.as_str());
        codes.entry(code).or_insert(CodeEntry { name, url, ..CodeEntry::default() });
    }
    for delivery in &waiting.deliveries {
        codes
            .entry(lookup_code(&delivery.reference))
            .or_insert(CodeEntry { url: address(&delivery.inbound_id), ..CodeEntry::default() });
    }
    Ok(Bundle {
        jobs: jobs.into_iter().map(|job| (job.url.clone(), job)).collect(),
        orders: orders.iter().map(|order| order.order_id.to_string()).collect(),
        codes,
        pages: ["/shell", "/", "/pick", "/pack", "/receive", "/pickup", "/count", "/more"]
            .into_iter()
            .chain(till)
            .collect(),
        pictures,
        currency: floor
            .prices(&person.node)
            .currency()
            .ok()
            .map(|currency| (currency.to_string(), currency.exponent())),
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
    let Ok(today) = floor.today(&person.node).await else { return json_answer(&CodeEntry::default()) };
    let is_back = query(&uri, "lowest") == "yes";
    let text = floor.items(&person).item_of(query(&uri, "code")).await;
    let prices = floor.prices(&person.node).list(today).await;
    let bundles = floor.items(&person).bundles();
    let look = move |view: &View<'_>| {
        let scanned = read(&text, view.state.date_of(view.now))?;
        if let Some(shared) = shared(view, &scanned.code) {
            return Ok(shared);
        }
        let found = match (view.state.resolve(&scanned), bundles.find(&scanned.code)) {
            (Err(_), Some(bundle)) => return Ok(known_bundle(view, &bundles, bundle, &prices)),
            (found, _) => found?,
        };
        let key = StockKey::of(ItemId::new(&found.item)?);
        let known = known(view, &key, &prices);
        if !is_back {
            return Ok(known);
        }
        // Customers have paid it with its taxes.
        Ok(CodeEntry { price_minor: lowest(view, &key), steps: Vec::new(), taxes_ppm: Vec::new(), ..known })
    };
    let mut known = floor.look(&person, "StockService/ResolveScan", look).await.unwrap_or_default();
    complete(&floor, &person, vec![&mut known]).await;
    json_answer(&known)
}

/// An empty job page. Scripts fill it from the handheld's cache.
pub async fn shell(State(floor): State<Arc<Floor>>, person: Person) -> Response {
    let main = html! { div #work {} script #job type="application/json" {} };
    page(&floor, &person, Head { title: "Stockmesh", keep: true, ..Head::default() }, &main, &html! {})
}

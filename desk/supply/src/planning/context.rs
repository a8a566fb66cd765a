//! Context that the plans of all items share on one day: settings, sites, suppliers' terms, and the fitted models.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use desk_base::{sales, sites};
use kit::Desk;
use kit::store::{Connection, StoreError, params};
use stockmesh_desk_core::demand::{distance_km, is_warehouse};
use stockmesh_desk_core::suppliers::{calendar, lead_time_days, prices, weekday_bits};
use stockmesh_forecast::{Calendar, Grain, Holiday, Model, Series};
use stockmesh_office_proto::v1::{PlanRule, PlanSettings, PurchaseLimits, Supplier};
use stockmesh_proto::common::v1::NodeKind;
use stockmesh_proto::coordinator::v1::Node;
use stockmesh_replenishment::{LeadTime, Offer, Settings};
use stockmesh_types::{BusinessDate, Currency, Reject};

use super::rules;
use crate::planning::demand::{ItemDemand, Window};
use crate::{purchases, suppliers};

/// Age of the oldest delivery from which lead times are learned.
const LEARNING_DAYS: i64 = 365;

pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// How a site is supplied.
pub struct SiteTerms {
    pub is_warehouse: bool,
    /// Its stock can't be moved to other sites.
    pub is_of_marketplace: bool,
    /// The sites that may refill it, the nearest first.
    pub warehouses: Vec<String>,
    /// A planner chose the warehouse, so it stocks all that the site needs.
    pub is_assigned: bool,
    pub transfer_days: u32,
    pub review_days: u32,
}

struct SupplierTerms {
    supplier: Supplier,
    /// Working days that each order took, oldest first.
    order_days: Vec<u32>,
    /// The same for each item.
    item_days: BTreeMap<String, Vec<u32>>,
    /// Our own delay between drafting and sending.
    approval_days: u32,
}

pub struct PlanContext {
    pub window: Window,
    pub settings: PlanSettings,
    pub segment_rules: Vec<PlanRule>,
    /// Without sites that are lost or closed for good, and drop-ship suppliers.
    pub sites: BTreeMap<String, SiteTerms>,
    /// The company's minor units for one of each currency.
    pub rates: BTreeMap<String, f64>,
    suppliers: Mutex<BTreeMap<String, Arc<SupplierTerms>>>,
    /// By the category and SKU of the first item of its batch.
    models: Mutex<BTreeMap<(String, String), Arc<Model>>>,
    /// This context's models that have learned their own weights.
    trials: Mutex<BTreeMap<(String, String), Arc<Model>>>,
}

impl PlanContext {
    /// The models of `earlier` serve until they are fitted again.
    pub async fn load(desk: &Desk, earlier: Option<&Self>) -> Result<Arc<Self>, Reject> {
        let mut nodes = sites::nodes(desk).await?;
        nodes.retain(|node| !crate::stock::is_site_gone(node) && node.kind() != NodeKind::DropShipSupplier);
        let models = Mutex::new(earlier.map(|context| lock(&context.models).clone()).unwrap_or_default());
        let (locale, today) = (desk.locale(), sales::today(desk).days());
        let read = move |connection: &Connection| {
            let settings = rules::settings(connection, &locale)?;
            Ok(Arc::new(Self {
                sites: nodes.iter().map(|node| (node.node.clone(), site_terms(node, &nodes, &settings))).collect(),
                rates: rates(connection, locale.currency())?,
                window: Window::new(connection, locale, today)?,
                segment_rules: rules::of_item(connection, "")?,
                suppliers: Mutex::default(),
                trials: Mutex::default(),
                settings,
                models,
            }))
        };
        desk.readers.read(read).await
    }

    pub fn today(&self) -> BusinessDate {
        BusinessDate::from_days(self.window.today)
    }

    fn fit(&self, items: &[ItemDemand], neighbour: Option<Arc<Model>>) -> Arc<Model> {
        let holidays = self.settings.holidays.iter().filter_map(|holiday| {
            Some(Holiday { date: BusinessDate::parse(&holiday.date).ok()?, name: holiday.name.clone() })
        });
        let calendar = Calendar { grain: Grain::Day, today: self.today(), holidays: holidays.collect() };
        let ordinary = Vec::from_iter(items.iter().flat_map(|item| item.series.values().map(|one| item.ordinary(one))));
        let series: Vec<&Series> = ordinary.iter().map(AsRef::as_ref).collect();
        Arc::new(match neighbour {
            Some(model) => model.refit(&calendar, series.len(), |index| series[index]),
            None => Model::fit(&calendar, series.len(), |index| series[index]),
        })
    }

    /// Fits and keeps the model of a batch, whose items are sorted by category and SKU. Unless it is a trial, the last trial before it must be
    /// learned already.
    pub fn learn(&self, batch: &[ItemDemand], is_trial: bool) {
        let Some((first, last)) = batch.first().map(model_key).zip(batch.last().map(model_key)) else { return };
        let trial = lock(&self.trials).range(..&first).next_back().map(|(_, model)| Arc::clone(model));
        let model = self.fit(batch, trial.filter(|_| !is_trial));
        if is_trial {
            lock(&self.trials).insert(first.clone(), Arc::clone(&model));
        }
        let mut models = lock(&self.models);
        models.retain(|key, _| *key < first || *key > last);
        models.insert(first, model);
    }

    /// The model of an item's batch. A new item takes that of its neighbours.
    pub fn model(&self, item: &ItemDemand) -> Arc<Model> {
        let models = lock(&self.models);
        let nearest = models.range(..=model_key(item)).next_back().or(models.first_key_value());
        nearest.map_or_else(|| self.fit(std::slice::from_ref(item), None), |(_, model)| Arc::clone(model))
    }

    pub fn forget_suppliers(&self) {
        lock(&self.suppliers).clear();
    }

    fn supplier(&self, connection: &Connection, id: &str) -> Result<Arc<SupplierTerms>, StoreError> {
        if let Some(terms) = lock(&self.suppliers).get(id) {
            return Ok(Arc::clone(terms));
        }
        let terms =
            Arc::new(supplier_terms(connection, id, self.window.first_moment(self.window.today - LEARNING_DAYS))?);
        lock(&self.suppliers).insert(id.to_owned(), Arc::clone(&terms));
        Ok(terms)
    }

    /// An item's suppliers, and the settings with the approval time of the first.
    pub fn offers(&self, connection: &Connection, item: &str) -> Result<(Vec<Offer>, Settings), StoreError> {
        let (mut offers, mut approval_days) = (Vec::new(), None);
        for offer in suppliers::offers(connection, item)? {
            let terms = self.supplier(connection, &offer.supplier_id)?;
            approval_days.get_or_insert(terms.approval_days);
            // An item with a lead time of its own learns nothing from the others.
            let taken = if offer.lead_time_days > 0 { terms.item_days.get(item) } else { Some(&terms.order_days) };
            offers.push(Offer {
                rate: self.rates.get(&offer.currency_code).copied(),
                prices: prices(&offer, self.today()),
                lead_time: LeadTime::learn(
                    lead_time_days(&terms.supplier, Some(&offer)),
                    taken.map_or(&[], Vec::as_slice),
                ),
                calendar: calendar(&terms.supplier),
                order_weekdays: weekday_bits(&terms.supplier.order_days),
                is_preferred: offer.is_preferred,
                supplier: offer.supplier_id,
                currency: offer.currency_code,
            });
        }
        let PlanSettings { holding_percent, overstock_days, .. } = self.settings;
        let (today, approval_days) = (self.window.today, approval_days.unwrap_or(0));
        Ok((offers, Settings { today, approval_days, holding_percent, overstock_days }))
    }
}

fn model_key(item: &ItemDemand) -> (String, String) {
    (item.category.clone(), item.item.clone())
}

fn site_terms(node: &Node, nodes: &[Node], settings: &PlanSettings) -> SiteTerms {
    let set_for = |node: &Node| settings.sites.iter().find(|site| site.node == node.node);
    let assigned_to =
        |node: &Node| set_for(node).and_then(|site| nodes.iter().find(|other| other.node == site.warehouse));
    let buys = |node: &Node| assigned_to(node).is_none_or(|warehouse| warehouse.node == node.node);
    let mut warehouses: Vec<&Node> = match assigned_to(node) {
        Some(warehouse) => Vec::from_iter((!buys(node)).then_some(warehouse)),
        None if is_warehouse(node) || settings.sites.iter().any(|site| site.warehouse == node.node) => Vec::new(),
        None => nodes.iter().filter(|other| is_warehouse(other) && buys(other)).collect(),
    };
    warehouses.sort_by_key(|other| {
        let km = distance_km(other.place.as_ref(), node.place.as_ref()).unwrap_or(i64::MAX);
        (other.legal_entity != node.legal_entity, km)
    });
    let own = set_for(node).cloned().unwrap_or_default();
    SiteTerms {
        is_warehouse: is_warehouse(node),
        is_of_marketplace: node.kind() == NodeKind::MarketplaceWarehouse,
        warehouses: warehouses.into_iter().map(|other| other.node.clone()).collect(),
        is_assigned: !buys(node),
        transfer_days: if own.transfer_days > 0 { own.transfer_days } else { settings.transfer_days },
        review_days: if own.review_days > 0 { own.review_days } else { settings.review_days },
    }
}

fn supplier_terms(connection: &Connection, id: &str, since_ms: i64) -> Result<SupplierTerms, StoreError> {
    let supplier = suppliers::get(connection, id)?.unwrap_or_default();
    let mut lines = purchases::deliveries(connection, id, since_ms)?;
    lines.retain(|line| line.first_receipt.is_some());
    lines.sort_by_cached_key(|line| (line.sent, line.purchase_order_id.clone(), line.first_receipt));
    let calendar = calendar(&supplier);
    let (mut order_days, mut approvals, mut item_days) = (Vec::new(), Vec::new(), BTreeMap::<String, Vec<u32>>::new());
    for order in lines.chunk_by(|first, second| first.purchase_order_id == second.purchase_order_id) {
        for (index, line) in order.iter().enumerate() {
            let days = calendar.working_days(line.sent.days(), line.first_receipt.unwrap_or(line.sent).days());
            // An order that was entered when its goods came says nothing about the supplier.
            if days == 0 {
                continue;
            }
            item_days.entry(line.item.clone()).or_default().push(days);
            if index == order.len() / 2 {
                order_days.push(days);
                approvals.push(u32::try_from(line.sent.days() - line.created.days()).unwrap_or(0));
            }
        }
    }
    Ok(SupplierTerms { supplier, order_days, item_days, approval_days: LeadTime::learn(0, &approvals).days })
}

/// The rates that two people approved for purchases.
fn rates(connection: &Connection, own: &str) -> Result<BTreeMap<String, f64>, StoreError> {
    let whole_unit = |code: &str| Currency::new(code).ok().map(|currency| f64::from(10_u32.pow(currency.exponent())));
    let sql = "SELECT body FROM purchase_limit WHERE state = 'approved' ORDER BY id DESC LIMIT 1";
    let limits: PurchaseLimits =
        connection.optional_with(sql, params![], |row| row.message("body"))?.unwrap_or_default();
    let foreign = limits.rates.into_iter().filter_map(|approved| {
        let rate = approved.rate.parse::<f64>().ok()? * whole_unit(own)? / whole_unit(&approved.currency_code)?;
        Some((approved.currency_code, rate))
    });
    Ok(foreign.chain([(own.to_owned(), 1.0)]).collect())
}

//! Turns a sheet's columns about buying into suppliers, their items and prices, and minimums of stock.
//!
//! Must not know: the approval of suppliers, which their own module asks for.

use std::collections::{BTreeMap, BTreeSet};

use desk_catalog::items::catalog;
use desk_supply::stock::{SET_MINIMUMS, set_minimums};
use desk_supply::suppliers::offers::{MAX_ITEMS, SET_ITEMS};
use desk_supply::suppliers::{self, by_name};
use kit::store::{Connection, Stop, StoreError, decode};
use kit::web::service_client::ServiceClient;
use prost::Message;
use stockmesh_desk_core::suppliers::price_list::{Basis, PriceList};
use stockmesh_desk_core::suppliers::{are_similar, name_key};
use stockmesh_office_proto::v1::{SetStockMinimumsRequest, StockMinimum, Supplier, SupplierItem, SupplierState};
use stockmesh_sheets::products::{BuyingTerms, Variant};
use stockmesh_types::{BusinessDate, Currency, MAX_QUANTITY, Reason, Reject};

use super::run::{Run, is_temporary};
use super::{tables, texts as say};
use crate::imports::sheets::{MINIMUMS_AT_ONCE, is_minimum_set};

/// Suppliers of one file. Each new one is compared with all others, and waits for an approval.
const MAX_SUPPLIERS: usize = 1_000;

/// An item on its supplier's terms.
#[derive(Clone, PartialEq, Message)]
pub struct NamedOffer {
    /// The supplier's id, or the name of a new one.
    #[prost(string, tag = "1")]
    pub supplier: String,
    #[prost(message, required, tag = "2")]
    pub offer: SupplierItem,
}

/// The offers and minimums that differ from the present ones.
#[derive(Clone, PartialEq, Message)]
pub struct BuyingWork {
    #[prost(message, repeated, tag = "1")]
    pub offers: Vec<NamedOffer>,
    #[prost(message, repeated, tag = "2")]
    pub minimums: Vec<StockMinimum>,
}

impl BuyingWork {
    pub fn append(&mut self, other: Self) {
        self.offers.extend(other.offers);
        self.minimums.extend(other.minimums);
    }
}

/// Compares the terms of a sheet's variants with the present ones.
pub struct BuyingPlanner {
    client: ServiceClient,
    list: PriceList,
    /// By SKU.
    pub terms: BTreeMap<String, BuyingTerms>,
    /// By the key of the file's name for each. A new one has no id.
    suppliers: BTreeMap<String, Supplier>,
}

fn invalid(message: impl Into<String>) -> Stop {
    Reject::new(Reason::InvalidValue, message).into()
}

impl BuyingPlanner {
    pub fn new(client: &ServiceClient, currency: Currency, today: BusinessDate) -> Self {
        let list = PriceList { currency, basis: Some(Basis::Unit), valid_from: None, today };
        Self { client: client.clone(), list, terms: BTreeMap::new(), suppliers: BTreeMap::new() }
    }

    fn supplier(&mut self, connection: &Connection, name: &str) -> Result<Supplier, Stop> {
        if let Some(known) = self.suppliers.get(&name_key(name)) {
            return Ok(known.clone());
        }
        if self.suppliers.len() >= MAX_SUPPLIERS {
            return Err(invalid(say::TOO_MANY_SUPPLIERS));
        }
        let supplier = match by_name::find(connection, name)? {
            Some(known) => known,
            None => by_name::new_supplier(name, self.list.currency.code())?,
        };
        self.suppliers.insert(name_key(name), supplier.clone());
        Ok(supplier)
    }

    /// The reason for leaving out all items of a supplier.
    fn obstacle(&self, supplier: &Supplier) -> Option<&'static str> {
        let obstacles = [
            (!self.client.may(SET_ITEMS), say::NOT_YOUR_SUPPLIERS),
            (supplier.supplier_id.is_empty() && !self.client.may(by_name::CREATE), say::NO_NEW_SUPPLIERS),
            (supplier.state() == SupplierState::Blocked || supplier.currency_code.is_empty(), say::SUPPLIER_NOT_READY),
            (supplier.currency_code != self.list.currency.code(), say::SUPPLIER_CURRENCY),
        ];
        obstacles.into_iter().find(|(applies, _)| *applies).map(|(_, remark)| remark)
    }

    /// Adds a variant's part to `work`, and returns remarks on what is left out.
    pub fn add(
        &mut self,
        connection: &Connection,
        variant: &Variant,
        work: &mut BuyingWork,
    ) -> Result<Vec<&'static str>, Stop> {
        let Some(terms) = self.terms.remove(&variant.sku) else { return Ok(Vec::new()) };
        let mut remarks = Vec::new();
        for (node, &units) in &terms.minimum_stock {
            let minimum = StockMinimum { item: variant.sku.clone(), node: node.clone(), quantity: Some(units) };
            if units > MAX_QUANTITY {
                return Err(invalid(say::MINIMUM_TOO_LARGE));
            } else if !self.client.may_at(SET_MINIMUMS, node) {
                remarks.push(say::NOT_YOUR_MINIMUMS);
            } else if !is_minimum_set(connection, &minimum)? {
                work.minimums.push(minimum);
            }
        }
        let Some(name) = &terms.supplier else {
            let has_terms =
                terms.supplier_sku.is_some() || terms.minimum_order_units.is_some() || terms.lead_time_days.is_some();
            remarks.extend(has_terms.then_some(say::NO_SUPPLIER));
            return Ok(remarks);
        };
        let supplier = self.supplier(connection, name)?;
        if let Some(remark) = self.obstacle(&supplier) {
            remarks.push(remark);
            return Ok(remarks);
        }
        let old = suppliers::offer(connection, &supplier.supplier_id, &variant.sku)?;
        let blank = SupplierItem { item: variant.sku.clone(), ..SupplierItem::default() };
        let preferred = SupplierItem { is_preferred: true, ..old.clone().unwrap_or(blank) };
        let offer = match self.list.apply_terms(&preferred, &terms, variant.cost) {
            Ok(offer) => offer,
            // The item is worth having without its price, and its stock keeps the exact cost.
            Err(_) if preferred.prices.is_empty() => self.list.apply_terms(&preferred, &terms, None)?,
            Err(reject) => return Err(reject.into()),
        };
        remarks.extend(offer.prices.is_empty().then_some(say::NO_SUPPLIER_PRICE));
        if old.as_ref() != Some(&offer) {
            let supplier = if supplier.supplier_id.is_empty() { supplier.name } else { supplier.supplier_id };
            work.offers.push(NamedOffer { supplier, offer });
        }
        Ok(remarks)
    }

    /// Names of the new suppliers that `work` has items of.
    pub fn new_suppliers(&self, work: &BuyingWork) -> Vec<String> {
        let used: BTreeSet<&String> = work.offers.iter().map(|one| &one.supplier).collect();
        let new = self.suppliers.values().filter(|one| one.supplier_id.is_empty() && used.contains(&one.name));
        new.map(|one| one.name.clone()).collect()
    }
}

/// Warnings about new suppliers whose names resemble those of others.
pub fn similar(connection: &Connection, new: &[String]) -> Result<Vec<String>, StoreError> {
    let mut known: Vec<(String, String)> =
        suppliers::all(connection)?.into_iter().map(|one| (name_key(&one.name), one.name)).collect();
    let mut warnings = Vec::new();
    for name in new {
        let key = name_key(name);
        let like = known.iter().find(|(other, _)| are_similar(&key, other));
        warnings.extend(like.map(|(_, other)| say::like_supplier(name, other)));
        known.push((key, name.clone()));
    }
    Ok(warnings)
}

/// Whether a part was set. A refusal becomes a problem, unless another attempt may succeed.
fn settle(run: &mut Run, subject: &str, result: Result<(), Reject>) -> Result<bool, Reject> {
    match result {
        Ok(()) => Ok(true),
        Err(reject) if is_temporary(&reject) => Err(reject),
        Err(reject) => {
            run.problem(format!("{subject}: {}", reject.message));
            Ok(false)
        }
    }
}

/// Sets the offers and minimums of the items that were published. It can be repeated.
pub async fn apply(run: &mut Run) -> Result<(), Reject> {
    if run.import.is_buying_done || run.import.supplier_items + run.import.minimums == 0 {
        return Ok(());
    }
    let work: BuyingWork = run.read(|connection, id| decode(&tables::part(connection, id, "buying")?)).await?;
    let (BuyingWork { offers, mut minimums }, client) = (work, run.client.clone());
    let mut skus: BTreeSet<String> = offers.iter().map(|one| one.offer.item.clone()).collect();
    skus.extend(minimums.iter().map(|one| one.item.clone()));
    let published = catalog::fresh_names(&client.desk, skus).await?;
    let mut by_supplier: BTreeMap<String, Vec<SupplierItem>> = BTreeMap::new();
    for NamedOffer { supplier, offer } in offers {
        if published.contains_key(&offer.item) {
            by_supplier.entry(supplier).or_default().push(offer);
        }
    }
    minimums.retain(|one| published.contains_key(&one.item));
    (run.import.supplier_items_done, run.import.minimums_done) = (0, 0);
    for (supplier, items) in &by_supplier {
        for batch in items.chunks(MAX_ITEMS) {
            let result = by_name::set_offers(&client, supplier, &run.import.currency_code, batch.to_vec()).await;
            if settle(run, &say::items_of(supplier), result)? {
                run.import.supplier_items_done += batch.len() as u64;
            }
        }
    }
    for batch in minimums.chunks(MINIMUMS_AT_ONCE) {
        let result = set_minimums(&client, SetStockMinimumsRequest { minimums: batch.to_vec() }).await;
        if settle(run, say::MINIMUMS, result.map(drop))? {
            run.import.minimums_done += batch.len() as u64;
        }
    }
    run.import.is_buying_done = true;
    Ok(())
}

//! The tax within a price that names no rate. Only offers of an amount before tax need it, so other quotes never wait for the coordinator.

use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use kit::Desk;
use kit::store::{Connection, StoreError, params};
use stockmesh_pricing::Price;
use stockmesh_service::clock::now_ms;
use stockmesh_types::Reject;

use super::today;
use crate::promotions::{self, TaxRates};

const MAX_AGE_MS: i64 = 60_000;

#[derive(Default)]
pub struct Cache {
    rates: Mutex<Option<Arc<TaxRates>>>,
    asked_ms: AtomicI64,
}

/// Call it before pricing. While the coordinator is down, the last rates stay.
pub async fn refresh(desk: &Arc<Desk>) -> Result<(), Reject> {
    let (cache, shared) = (desk.get::<Cache>(), Arc::clone(desk));
    let is_needed = move |connection: &Connection| {
        Ok(promotions::live(&shared, connection)?.rules.iter().any(|rule| rule.amount_before_tax))
    };
    if now_ms() - cache.asked_ms.load(Ordering::Acquire) > MAX_AGE_MS && desk.readers.read(is_needed).await? {
        if let Ok(rates) = Box::pin(TaxRates::load(desk, &[], today(desk))).await {
            *cache.rates.lock().unwrap_or_else(PoisonError::into_inner) = Some(Arc::new(rates));
        }
        cache.asked_ms.store(now_ms(), Ordering::Release);
    }
    Ok(())
}

pub fn tax_class(connection: &Connection, item: &str) -> Result<String, StoreError> {
    Ok(connection.optional("SELECT tax_class FROM catalog_item WHERE item = ?1", params![item])?.unwrap_or_default())
}

/// The tax within a price, for the customers of a scope.
pub fn included_ppm(desk: &Desk, connection: &Connection, price: &Price, scope: &str) -> Result<u32, StoreError> {
    let rates = desk.get::<Cache>().rates.lock().unwrap_or_else(PoisonError::into_inner).clone();
    let Some(rates) = rates else { return Ok(price.tax_ppm.filter(|_| price.taxes_inside).unwrap_or(0)) };
    Ok(rates.included_ppm(&Price { channel: scope.to_owned(), ..price.clone() }, &tax_class(connection, &price.item)?))
}

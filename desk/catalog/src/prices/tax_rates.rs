//! The tax within a price that names no rate. Only offers of an amount before tax and the prices of customer groups need it, so other quotes never
//! wait for the coordinator.

use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use kit::Desk;
use kit::store::{Connection, StoreError};
use stockmesh_pricing::{Price, PriceList, Scope};
use stockmesh_service::clock::now_ms;
use stockmesh_types::Reject;

use super::basket::buyer;
use super::today;
use crate::items::catalog::tax_class;
use crate::promotions::{self, TaxRates};

const MAX_AGE_MS: i64 = 60_000;

#[derive(Default)]
pub struct Cache {
    rates: Mutex<Option<Arc<TaxRates>>>,
    asked_ms: AtomicI64,
}

/// Call it before pricing. `customer` may be empty.
pub async fn refresh(desk: &Arc<Desk>, customer: &str) -> Result<(), Reject> {
    let (shared, customer) = (Arc::clone(desk), customer.to_owned());
    let is_needed = move |connection: &Connection| {
        Ok(promotions::live(&shared, connection)?.rules.iter().any(|rule| rule.amount_before_tax)
            || !buyer(&shared, connection, &customer)?.group.is_empty())
    };
    if is_old(desk) && desk.readers.read(is_needed).await? {
        fetch(desk).await;
    }
    Ok(())
}

fn is_old(desk: &Desk) -> bool {
    now_ms() - desk.get::<Cache>().asked_ms.load(Ordering::Acquire) > MAX_AGE_MS
}

/// Renews old rates. While the coordinator is down, the last ones stay.
pub async fn fetch(desk: &Desk) {
    if is_old(desk) {
        let cache = desk.get::<Cache>();
        if let Ok(rates) = Box::pin(TaxRates::load(desk, &[], today(desk))).await {
            *cache.rates.lock().unwrap_or_else(PoisonError::into_inner) = Some(Arc::new(rates));
        }
        cache.asked_ms.store(now_ms(), Ordering::Release);
    }
}

fn cached(desk: &Desk) -> Option<Arc<TaxRates>> {
    desk.get::<Cache>().rates.lock().unwrap_or_else(PoisonError::into_inner).clone()
}

/// See [`TaxRates::set_in`].
pub fn set_in(desk: &Desk, connection: &Connection, list: &mut PriceList, scope: Scope<'_>) -> Result<(), StoreError> {
    cached(desk).map_or(Ok(()), |rates| rates.set_in(connection, list, scope))
}

/// The tax within a price, for the customers of a scope.
pub fn included_ppm(desk: &Desk, connection: &Connection, price: &Price, scope: &str) -> Result<u32, StoreError> {
    let Some(rates) = cached(desk) else { return Ok(price.tax_ppm.filter(|_| price.taxes_inside).unwrap_or(0)) };
    Ok(rates.included_ppm(&Price { channel: scope.to_owned(), ..price.clone() }, &tax_class(connection, &price.item)?))
}

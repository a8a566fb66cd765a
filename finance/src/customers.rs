//! Reads all data in the books about customers who buy on account.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use stockmesh_finance_core::records::Customer;
use stockmesh_finance_core::settings::Receivables as Terms;
use stockmesh_types::BusinessDate;

use crate::receivables::{Balance, CustomerId, DuePart, balances, due_parts, terms_of};
use crate::store::{OnOrder, OpenOrder, Reader, StoreError};

/// Open orders read at a time.
const CHUNK: usize = 10_000;

/// Default terms, for customers without their own.
pub(crate) fn settings(reader: &Reader) -> Result<Terms, StoreError> {
    Ok(reader.posting_settings()?.into_iter().last().map(|(_, settings)| settings.receivables).unwrap_or_default())
}

/// Unshipped orders on account, by currency and customer. Each value is the first order, carrying the sum of all. An empty `customer` means all
/// customers.
pub(crate) fn on_order(reader: &Reader, customer: &str) -> Result<BTreeMap<(String, String), OnOrder>, StoreError> {
    let mut sums: BTreeMap<(String, String), OnOrder> = BTreeMap::new();
    for one in reader.on_order(customer)? {
        match sums.entry((one.currency.clone(), one.customer.clone())) {
            Entry::Vacant(vacant) => _ = vacant.insert(one),
            Entry::Occupied(mut known) => known.get_mut().amount_minor += one.amount_minor,
        }
    }
    Ok(sums)
}

/// The terms in effect for the customers of open orders.
pub(crate) struct CustomerTerms {
    known: BTreeMap<CustomerId, Customer>,
    settings: Terms,
}

impl CustomerTerms {
    /// An empty `entity` means all.
    pub(crate) fn read(reader: &Reader, entity: &str) -> Result<Self, StoreError> {
        let keyed = |one: Customer| ((one.entity.to_string(), one.currency.to_string(), one.customer.clone()), one);
        Ok(Self { known: reader.customers(entity)?.into_iter().map(keyed).collect(), settings: settings(reader)? })
    }

    /// Open amounts of an order by due date, the latest first.
    pub(crate) fn due_parts<'a>(&self, order: &'a OpenOrder) -> Vec<DuePart<'a>> {
        let id = (order.entity.clone(), order.currency.clone(), order.customer.clone());
        due_parts(order, terms_of(self.known.get(&id), &self.settings))
    }
}

/// Orders that are not paid in full, filtered by entity and by customer. An empty filter means all.
pub(crate) fn open_orders(reader: &Reader, entity: &str, customer: &str) -> Result<Vec<OpenOrder>, StoreError> {
    let mut open = Vec::new();
    let mut after = (String::new(), String::new(), String::new());
    loop {
        let page = reader.open_receivables((&after.0, &after.1, &after.2), CHUNK, entity, customer)?;
        open.extend(page.rows);
        match open.last().filter(|_| page.more) {
            Some(last) => after = (last.entity.clone(), last.currency.clone(), last.order_id.clone()),
            None => return Ok(open),
        }
    }
}

/// Customers' balances, filtered by entity and by customer. An empty filter means all.
pub(crate) fn read(
    reader: &Reader,
    entity: &str,
    customer: &str,
    as_of: BusinessDate,
) -> Result<(BTreeMap<CustomerId, Balance>, Terms), StoreError> {
    let open = open_orders(reader, entity, customer)?;
    let known = reader.customers(entity)?.into_iter();
    let known = known.filter(|one| customer.is_empty() || one.customer == customer).collect();
    let settings = settings(reader)?;
    Ok((balances(&open, known, &settings, as_of), settings))
}

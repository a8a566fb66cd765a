//! Finds the sale or order that goods at a counter were bought on, whichever site sold them.

use std::sync::Arc;

use desk_base::order_facts;
use kit::Desk;
use kit::store::{Connection, StoreError};
use stockmesh_desk_core::order_list::listed_order;
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::convert::short_text;
use stockmesh_proto::desk::v1::Purchase;
use stockmesh_types::Reject;

use crate::customers::records;
use crate::orders::list::customer_references;
use crate::receipts::purchases;

const MOST: usize = 30;
/// Most customers of a name whose purchases are listed.
const MOST_CUSTOMERS: usize = 5;

fn orders(connection: &Connection, reference: &str) -> Result<Vec<Purchase>, StoreError> {
    let mut found = Vec::new();
    for id in order_facts::latest_of_customer(connection, reference, MOST)? {
        let Some(order) = listed_order(&order_facts::facts(connection, &id)?).filter(|order| order.units > 0) else {
            continue;
        };
        let total = Some(Money { currency_code: order.currency_code, minor: order.total_minor });
        found.push(Purchase { id, time_ms: order.placed_time_ms, total, ..Purchase::default() });
    }
    Ok(found)
}

pub async fn find(desk: &Arc<Desk>, query: String) -> Result<Vec<Purchase>, Reject> {
    short_text(&query, 200, "query")?;
    let shared = Arc::clone(desk);
    let read = move |connection: &Connection| {
        let mut found = purchases::by_number(connection, query.trim(), MOST)?;
        let customers = if found.is_empty() { records::find(connection, &shared.keys, &query)? } else { Vec::new() };
        for customer in customers.into_iter().take(MOST_CUSTOMERS) {
            let name = customer.details.unwrap_or_default().name;
            for reference in customer_references(connection, &customer.customer_id)? {
                let all =
                    [purchases::by_customer(connection, &reference, MOST)?, orders(connection, &reference)?].concat();
                found.extend(all.into_iter().map(|one| Purchase { customer_name: name.clone(), ..one }));
            }
        }
        found.sort_by_key(|one| std::cmp::Reverse(one.time_ms));
        found.truncate(MOST);
        Ok(found)
    };
    desk.readers.read(read).await
}

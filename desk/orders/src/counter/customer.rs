//! Finds and adds customers for a counter. Other customers can see its screen, so it gets only parts of e-mail addresses and phone numbers.

use std::sync::Arc;

use kit::Desk;
use kit::keys::hex;
use kit::store::{Connection, audit};
use kit::web::service_client::ServiceClient;
use prost::Message;
use stockmesh_desk_core::customers::check;
use stockmesh_proto::convert::{required, short_text};
use stockmesh_proto::desk::v1::{AddCounterCustomerRequest, CounterCustomer, Customer, ListCounterCustomersRequest};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{OrderId, Reason, Reject};

use crate::customers::{self, records};

const MOST_FOUND: usize = 10;

fn shown(customer: Customer) -> CounterCustomer {
    let details = customer.details.unwrap_or_default();
    let email = details.email.split_once('@').map(|(name, domain)| format!("{name:.2}…@{domain}"));
    let digits: String = details.phone.chars().filter(char::is_ascii_digit).collect();
    let phone = digits.len().checked_sub(3).map(|from| format!("…{}", &digits[from..]));
    let place = details.address.as_ref().map(|address| address.postal_code.clone()).filter(|code| !code.is_empty());
    let hint = [email, phone, place].into_iter().flatten().collect::<Vec<_>>().join(" · ");
    let (customer_id, group) = (customer.customer_id, customer.group);
    CounterCustomer { customer_id, name: details.name, hint, group, address: details.address }
}

pub async fn list(desk: &Arc<Desk>, request: ListCounterCustomersRequest) -> Result<Vec<CounterCustomer>, Reject> {
    if !request.customer_id.is_empty() {
        return Ok(vec![shown(records::get(desk, request.customer_id).await?)]);
    }
    short_text(&request.query, 200, "query")?;
    let shared = Arc::clone(desk);
    let found =
        desk.readers.read(move |connection| Ok(records::find(connection, &shared.keys, &request.query)?)).await?;
    Ok(found.into_iter().take(MOST_FOUND).map(|one| CounterCustomer { address: None, ..shown(one) }).collect())
}

pub async fn add(client: &ServiceClient, request: AddCounterCustomerRequest) -> Result<CounterCustomer, Reject> {
    let (desk, by) = (Arc::clone(&client.desk), client.credentials().caller.principal().clone());
    OrderId::check(&request.form_id).map_err(|reject| reject.field("form_id"))?;
    let details = required(&request.details, "details")?.clone();
    check(&details).map_err(|reject| reject.within("details"))?;
    if details.name.trim().is_empty() {
        return Err(Reject::new(Reason::MissingField, "enter the customer's name").field("details.name"));
    }
    // A repeat derives the same reference.
    let reference = format!("c-{:.16}", hex(&desk.keys.word(&hex(&request.encode_to_vec()))));
    if let Ok(known) = records::get(&desk, reference.clone()).await {
        return Ok(shown(known));
    }
    let store = move |connection: &Connection| {
        let has_address = |known: &Customer| {
            known
                .details
                .as_ref()
                .is_some_and(|known| !known.email.is_empty() && known.email.eq_ignore_ascii_case(&details.email))
        };
        if let Some(known) = records::find(connection, &desk.keys, &details.email)?.into_iter().find(has_address) {
            return Ok(known.customer_id);
        }
        if !customers::was_erased(connection, &reference)? {
            customers::put(connection, &desk.keys, &reference, &details, now_ms())?;
            audit::record(connection, &by, "customer.changed", &reference)?;
        }
        Ok(reference)
    };
    let reference = client.desk.writer.run(store).await?;
    Ok(shown(records::get(&client.desk, reference).await?))
}

//! One file with all that is kept about a customer, for a person who asks for their data.
//!
//! An incomplete file would pass for a complete one, so the download is refused while a part can't be read. A guest who gave the customer's
//! e-mail address under another name may be somebody else, so their details are left out.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::extract::Path;
use desk_base::contract::json_of;
use desk_base::order_facts;
use kit::Desk;
use kit::keys::Keys;
use kit::store::{Connection, Stop, audit};
use kit::web::locale::Locale;
use kit::web::request::{Form, Visitor};
use kit::web::service_client::{ServiceClient, refusal};
use kit::web::{Reply, attachment};
use prost::Message;
use serde_json::{Value, json};
use stockmesh_desk_core::story::Words;
use stockmesh_office_proto::v1::ListReturnsRequest;
use stockmesh_proto::finance::v1::billing_service_client::BillingServiceClient;
use stockmesh_proto::finance::v1::{GetCustomerDetailsRequest, ListBillsRequest};
use stockmesh_types::{Reason, Reject};

use super::{ERASE, credit, customer_address, show, texts as say};
use crate::customers::{guests, is_under_other_name, records, tables};
use crate::orders::forms::order_address;
use crate::orders::history::story_of;
use crate::orders::list::notes;
use crate::receipts::purchases;
use crate::{messages, payments, returns};

/// More till receipts than one customer has.
const MAX_RECEIPTS: usize = 1_000_000;

/// A message as the API writes it. `name`: its full name after `stockmesh.`.
fn value(name: &str, message: &impl Message) -> Value {
    serde_json::from_str(&json_of(&format!("stockmesh.{name}"), message)).unwrap_or_default()
}

fn values(name: &str, messages: &[impl Message]) -> Vec<Value> {
    messages.iter().map(|message| value(name, message)).collect()
}

fn order(connection: &Connection, keys: &Keys, locale: &Locale, id: &str, is_other: bool) -> Result<Value, Stop> {
    let words = Words { items: &BTreeMap::new(), day_of: &|time_ms| locale.date(time_ms) };
    let person = "desk.v1.CustomerDetails";
    let mut all = json!({
        "order": story_of(connection, id, &words)?.map(|story| value("desk.v1.OrderStory", &story)),
        "guest": tables::guest(connection, keys, id)?.map(|details| value(person, &details)),
        "recipient": tables::recipient(connection, keys, id)?.map(|details| value(person, &details)),
        "money": payments::stored_money(connection, id)?.map(|money| value("desk.v1.OrderMoney", &money)),
        "notes": values("office.v1.OrderNote", &notes::of_order(connection, keys, id)?),
        "mails": values("desk.v1.CustomerMessage", &messages::of_order(connection, id)?),
        "under_another_name": is_other,
    });
    if is_other {
        for part in ["guest", "recipient", "notes"] {
            all[part] = Value::Null;
        }
    }
    Ok(all)
}

#[derive(Default)]
struct Bought {
    orders: Vec<Value>,
    receipts: Vec<Value>,
    /// Ids of the orders under another name.
    of_others: BTreeSet<String>,
}

/// The orders and the till receipts under these references.
fn bought(connection: &Connection, keys: &Keys, locale: &Locale, references: &[String]) -> Result<Bought, Stop> {
    let mut all = Bought::default();
    for reference in references {
        for id in order_facts::of_customer(connection, reference)? {
            let is_other = is_under_other_name(connection, keys, &id, reference)?;
            all.orders.push(order(connection, keys, locale, &id, is_other)?);
            all.of_others.extend(is_other.then_some(id));
        }
        for listed in purchases::by_customer(connection, reference, MAX_RECEIPTS)? {
            let whole = purchases::by_number(connection, &listed.id, MAX_RECEIPTS)?
                .into_iter()
                .find(|one| one.node == listed.node && one.id == listed.id);
            all.receipts.push(value("desk.v1.Purchase", &whole.unwrap_or(listed)));
        }
    }
    Ok(all)
}

/// The billing details and the invoices under one reference, or of `order:ID`. The desk asks in its own name: a store manager may not read the books.
async fn billing(desk: &Desk, customer: &str, of_others: &BTreeSet<String>) -> Result<Value, Reject> {
    let request = &GetCustomerDetailsRequest { customer: customer.to_owned() };
    let ask = |channel| async move { BillingServiceClient::new(channel).get_customer_details(request.clone()).await };
    let details = desk.finance.call(ask).await.map_err(|status| refusal(&status))?.details;
    let (mut invoices, mut page_token) = (Vec::new(), String::new());
    loop {
        let (whose, order_id) = customer.strip_prefix("order:").map_or((customer, ""), |order_id| ("", order_id));
        let (whose, order_id) = (whose.to_owned(), order_id.to_owned());
        let request = &ListBillsRequest { customer: whose, order_id, page_token, ..Default::default() };
        let ask = |channel| async move { BillingServiceClient::new(channel).list_bills(request.clone()).await };
        let mut page = desk.finance.call(ask).await.map_err(|status| refusal(&status))?;
        for bill in page.bills.iter_mut().filter(|bill| of_others.contains(&bill.order_id)) {
            bill.customer_name.clear();
        }
        invoices.extend(values("finance.v1.Bill", &page.bills));
        page_token = page.next_page_token;
        if page_token.is_empty() {
            let details = details.map(|details| value("feed.v1.CustomerDetails", &details));
            return Ok(json!({ "customer_id": customer, "details": details, "invoices": invoices }));
        }
    }
}

/// The file, as JSON.
pub(super) async fn file(client: &ServiceClient, id: String) -> Result<String, Reject> {
    let desk = Arc::clone(&client.desk);
    let customer = records::get(&desk, id).await?;
    let id = customer.customer_id.clone();
    let references = [vec![id.clone()], customer.merged.clone()].concat();
    let (mut returned, mut page_token) = (Vec::new(), String::new());
    loop {
        let request = ListReturnsRequest { customer_id: id.clone(), page_token, ..Default::default() };
        let page = returns::methods::list(client, request).await?;
        if page.incomplete {
            return Err(Reject::new(Reason::Overloaded, say::DOWNLOAD_LATER));
        }
        returned.extend(values("office.v1.ListedReturn", &page.returns));
        page_token = page.next_page_token;
        if page_token.is_empty() {
            break;
        }
    }
    let (shared, named) = (Arc::clone(&desk), references.clone());
    let Bought { orders, receipts, of_others } =
        desk.readers.read(move |connection| bought(connection, &shared.keys, &shared.locale(), &named)).await?;
    let (mut billed, mut terms, locale) = (Vec::new(), Vec::new(), desk.locale());
    let in_books = if desk.finance.addresses().is_empty() { &[] } else { references.as_slice() };
    for reference in in_books {
        billed.push(billing(&desk, reference, &of_others).await?);
        if client.may(credit::CHECK) {
            let balances = show::balances(client, reference, &BTreeSet::from([locale.currency()])).await?;
            terms.extend(values("finance.v1.CustomerBalance", &balances));
        }
    }
    let by = client.credentials().caller.principal().clone();
    desk.writer.run(move |connection| Ok(audit::record(connection, &by, "customer.downloaded", &id)?)).await?;
    let all = json!({
        "customer": value("desk.v1.Customer", &customer), "orders": orders, "till_receipts": receipts, "returns": returned,
        "billing": billed, "credit": terms,
    });
    Ok(format!("{all:#}\n"))
}

/// The file of the guest who placed an order. Returns are in the orders' histories.
pub(super) async fn guest_file(client: &ServiceClient, order_id: String) -> Result<String, Reject> {
    let (desk, shared) = (&client.desk, Arc::clone(&client.desk));
    let (subject, by) = (format!("{}{order_id}", guests::LISTED), client.credentials().caller.principal().clone());
    let read = move |connection: &Connection| {
        let ids = guests::orders_of(connection, &shared.keys, &guests::known(connection, &shared.keys, &order_id)?)?;
        let orders = ids.iter().map(|id| order(connection, &shared.keys, &shared.locale(), id, false));
        Ok((orders.collect::<Result<Vec<Value>, Stop>>()?, ids))
    };
    let ((orders, ids), mut billed) = (desk.readers.read(read).await?, Vec::new());
    if !desk.finance.addresses().is_empty() {
        for id in ids {
            billed.push(billing(desk, &format!("order:{id}"), &BTreeSet::new()).await?);
        }
    }
    desk.writer.run(move |connection| Ok(audit::record(connection, &by, "customer.downloaded", &subject)?)).await?;
    Ok(format!("{:#}\n", json!({ "orders": orders, "billing": billed })))
}

pub(super) async fn download_guest(visitor: Visitor, form: Form) -> Reply {
    visitor.may(ERASE)?;
    let order_id = form.get("order");
    Ok(match guest_file(&visitor.client(), order_id.to_owned()).await {
        Ok(json) => attachment(&format!("guest-{order_id}"), "json", "application/json", json.into_bytes()),
        Err(reject) => visitor.finish(&order_address(order_id), Err(reject)),
    })
}

pub(super) async fn download(Path(id): Path<String>, visitor: Visitor, _form: Form) -> Reply {
    visitor.may(ERASE)?;
    Ok(match file(&visitor.client(), id.clone()).await {
        Ok(json) => attachment(&format!("customer-{id}"), "json", "application/json", json.into_bytes()),
        Err(reject) => visitor.finish(&customer_address(&id), Err(reject)),
    })
}

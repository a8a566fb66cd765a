//! The counter's work that needs the desk: customers, their purchases, orders for them, and payments for orders. None of it is stored or queued here.
//!
//! Must not know: how orders are priced or sourced.

mod order;
mod pay;

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::State;
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use maud::{Html, html};
use serde_json::json;
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::desk::v1::site_counter_service_client::SiteCounterServiceClient;
use stockmesh_proto::desk::v1::{
    AddCounterCustomerRequest, Cashier, CounterCustomer, CustomerDetails, FindPurchasesRequest, GetAmountDueRequest,
    ListCounterCustomersRequest, Purchase,
};
use stockmesh_service::Cluster;
use stockmesh_service::status::{explain, reject_of};
use stockmesh_types::{Reason, Reject, RejectKind};
use tonic::transport::Channel;

use super::frame::page::{Head, page};
use super::people::Person;
use super::receipts::{SELLS, answer};
use super::steps::Form;
use super::{Floor, query};

/// Deadline of a look-up. After 3 seconds a device takes the node itself for unreachable.
pub(super) const QUICK: Duration = Duration::from_millis(2_500);
/// Deadline of a change.
pub(super) const SLOW: Duration = Duration::from_secs(10);

/// Calls a method of the desk: `ask!(floor.desk, QUICK, get_amount_due, request)`.
macro_rules! ask {
    ($desk:expr, $deadline:expr, $method:ident, $request:expr) => {
        $crate::floor::desk::call($desk.as_ref(), $deadline, $request, |mut client, request| async move {
            client.$method(request).await
        })
        .await
    };
}
pub(super) use ask;

pub(super) async fn call<M: Clone, R, F: Future<Output = Result<tonic::Response<R>, tonic::Status>>>(
    desk: Option<&Cluster>,
    deadline: Duration,
    request: M,
    method: impl Fn(SiteCounterServiceClient<Channel>, M) -> F,
) -> Result<R, Reject> {
    let desk = desk.ok_or_else(|| Reject::new(Reason::NoAnswer, "the site has no desk"))?.with_deadline(deadline);
    let answer = desk.call(|channel| method(SiteCounterServiceClient::new(channel), request.clone())).await;
    answer.map_err(|status| reject_of(&status).unwrap_or_else(|| Reject::new(Reason::NoAnswer, explain(&status))))
}

pub(super) fn routes() -> Router<Arc<Floor>> {
    Router::new()
        .route("/customers.json", get(search_json).post(add_json))
        .route("/order", get(order::begin).post(order::submit))
        .route("/order/pay", get(pay::begin).post(pay::submit))
}

fn is_silence(reject: &Reject) -> bool {
    reject.reason.kind() == RejectKind::Unavailable
}

/// Replaces the report of a silent desk with advice.
fn if_silent(advice: &'static str) -> impl Fn(Reject) -> Reject {
    move |reject| if is_silence(&reject) { Reject::new(Reason::NoAnswer, advice) } else { reject }
}

fn cashier(floor: &Floor, person: &Person) -> Result<Option<Cashier>, Reject> {
    floor.judged(person, SELLS)?;
    Ok(Some(Cashier { node: person.node.to_string(), name: person.name().to_owned() }))
}

async fn customers(floor: &Floor, person: &Person, query: &str, id: &str) -> Result<Vec<CounterCustomer>, Reject> {
    let (query, customer_id) = (query.to_owned(), id.to_owned());
    let request = ListCounterCustomersRequest { cashier: cashier(floor, person)?, query, customer_id };
    let found = ask!(floor.desk, QUICK, list_counter_customers, request);
    Ok(found.map_err(if_silent(person.texts.receipts.offline))?.customers)
}

/// Receipts of any site and orders, by a receipt's code or number, or by their customer. There are none while the desk is silent.
pub(super) async fn purchases(floor: &Floor, person: &Person, query: &str) -> Vec<Purchase> {
    let Ok(cashier) = cashier(floor, person) else { return Vec::new() };
    let found = ask!(floor.desk, QUICK, find_purchases, FindPurchasesRequest { cashier, query: query.to_owned() });
    found.map(|found| found.purchases).unwrap_or_default()
}

/// The amount that a customer has yet to pay for an order; `None`: the desk does not say.
pub(super) async fn amount_due(floor: &Floor, person: &Person, order_id: &str) -> Option<Money> {
    let cashier = cashier(floor, person).ok()?;
    let request = GetAmountDueRequest { cashier, order_id: order_id.to_owned(), payment_id: String::new() };
    ask!(floor.desk, QUICK, get_amount_due, request).ok().map(|found| found.due.unwrap_or_default())
}

async fn add_customer(floor: &Floor, person: &Person, form: &Form) -> Result<CounterCustomer, Reject> {
    let [name, email, phone, form_id] = ["name", "email", "phone", "request"].map(|field| form.get(field).to_owned());
    let details = Some(CustomerDetails { name, email, phone, address: None });
    let request = AddCounterCustomerRequest { cashier: cashier(floor, person)?, form_id, details };
    let added = ask!(floor.desk, QUICK, add_counter_customer, request);
    Ok(added.map_err(if_silent(person.texts.receipts.offline))?.customer.unwrap_or_default())
}

fn listed(customers: Vec<CounterCustomer>) -> serde_json::Value {
    let one =
        |of: CounterCustomer| json!({ "id": of.customer_id, "name": of.name, "hint": of.hint, "group": of.group });
    json!({ "ok": true, "customers": customers.into_iter().map(one).collect::<Vec<_>>() })
}

async fn search_json(State(floor): State<Arc<Floor>>, person: Person, uri: Uri) -> Response {
    answer(&person, customers(&floor, &person, &query(&uri, "q"), "").await.map(listed))
}

async fn add_json(State(floor): State<Arc<Floor>>, person: Person, form: Form) -> Response {
    answer(&person, add_customer(&floor, &person, &form).await.map(|added| listed(vec![added])))
}

fn hidden(name: &str, value: &str) -> Html {
    html! { input type="hidden" name=(name) value=(value); }
}

/// A page with a form, below the refusal of its last submission.
fn form_page(
    floor: &Floor,
    person: &Person,
    title: &str,
    refusal: Option<&Reject>,
    main: &Html,
    foot: &Html,
) -> Response {
    let main =
        html! { @if let Some(reject) = refusal { p.said.stop role="alert" { (person.texts.refusal(reject)) } } (main) };
    let status = if refusal.is_some() { StatusCode::CONFLICT } else { StatusCode::OK };
    (status, page(floor, person, Head { title, ..Head::default() }, &main, foot)).into_response()
}

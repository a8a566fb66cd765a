//! The till's two pages, one to sell and one to take goods back, and the data that their scripts (`till*.js`) ask for.
//!
//! ```text
//!   scan ──> basket on the device ──> /till/quote ──> payments ──> step `sell`, at the amounts that the customer saw
//!                                 └─> cached prices, without Wi-Fi
//! ```
//!
//! Scripts ask their questions before money changes hands, and steps check the answers. A sale that arrives late has happened, and is not checked.
//!
//! Must not know: how prices and promotions are computed, how tenders are booked.

pub(super) mod attempts;
pub(super) mod basket;
pub(super) mod cards;
pub(super) mod catalog;
pub mod counter;
pub mod devices;
pub mod prices;
pub(super) mod setup;
pub(super) mod steps;
pub(super) mod tenders;
pub(super) mod texts;
pub mod third_party;

use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use maud::{Html, html};
use serde::Serialize;
use serde_json::{Value, json};
use stockmesh_types::{Currency, Reject};

use super::drawer::coins;
use super::frame::bundle::CodeEntry;
use super::frame::page::{self, Head, refused};
use super::frame::statics;
use super::people::Person;
use super::returns::{self, swaps};
use super::steps::is_later;
use super::{Floor, json_answer, receipts};
use counter::{APPROVES, drawer};

/// The method whose permission allows working at the till.
pub(super) const SELLS: &str = "CounterService/Sell";

/// Everything that a page's script starts with.
#[derive(Default, Serialize)]
pub(super) struct Terms {
    site: String,
    currency: String,
    digits: u32,
    /// Banknotes, minor units.
    notes: Vec<i64>,
    seller: Vec<String>,
    /// The returns policy; may be empty.
    policy: String,
    /// The simulated terminal of the settings.
    terminal: bool,
    /// The till has a card reader.
    reader: bool,
    drawer: String,
    /// The till and its cashier, in words.
    seat: String,
    drawer_open: bool,
    manager: bool,
    /// Discount on a sale that the person may give alone; `None`: any.
    limit_minor: Option<i64>,
    /// The same for each line, as a share of its price.
    limit_ppm: Option<u32>,
    gift_cards_minor: i64,
    price_reasons: [&'static str; 6],
    keys: Vec<CodeEntry>,
    returnable: Option<returns::Returnable>,
}

impl Terms {
    /// `currency` is `None` at a site without a counter, for an order whose amounts are unknown.
    pub(super) async fn new(
        floor: &Floor,
        person: &Person,
        headers: &HeaderMap,
        currency: Option<Currency>,
    ) -> Result<Self, Reject> {
        let (t, drawer) = (person.texts, drawer(floor, person, headers));
        let setup = floor.setup(&person.node);
        let (code, digits) = currency.map(|currency| (currency.to_string(), currency.exponent())).unwrap_or_default();
        Ok(Self {
            site: person.node.to_string(),
            notes: currency
                .into_iter()
                .flat_map(coins::pieces)
                .filter(|minor| *minor >= 5 * 10_i64.pow(digits))
                .collect(),
            seller: receipts::seller(floor),
            terminal: floor.terminal.is_some(),
            policy: setup.policy.clone(),
            reader: setup.reader(&drawer).is_some(),
            seat: format!("{} · {}", receipts::till_name(t, &drawer), person.name()),
            drawer_open: tenders::takes_cash(floor, person, &drawer).await?,
            manager: floor.may(person, APPROVES),
            limit_minor: floor.may_give(person, &code),
            limit_ppm: basket::limit_ppm(floor, person),
            gift_cards_minor: tenders::most_loaded_minor(floor),
            price_reasons: [
                t.price_damaged,
                t.price_shelf,
                t.price_match,
                t.price_last,
                t.price_goodwill,
                t.other_reason,
            ],
            currency: code,
            digits,
            drawer,
            ..Self::default()
        })
    }

    pub(super) fn of_return(self, returnable: returns::Returnable) -> Self {
        Self { returnable: Some(returnable), ..self }
    }

    pub(super) fn page(&self, floor: &Floor, person: &Person, without_script: &Html) -> Response {
        let keep = self.returnable.is_none();
        let (title, script) =
            if keep { (person.texts.sell, "./till.js") } else { (person.texts.take_back, "./till-return.js") };
        let main = html! {
            link rel="stylesheet" href=(statics::path("till.css"));
            noscript { (without_script) }
            div #till data-script=(script) aria-busy="true" {}
            script #terms type="application/json" { (page::json(self)) }
        };
        page::page(floor, person, Head { title, keep, ..Head::default() }, &main, &html! {})
    }
}

/// Answers a script with an object, or with a refusal in words. A node that is merely busy counts as out of reach, so the till sells on.
pub(super) fn reply(person: &Person, result: Result<Value, Reject>) -> Response {
    match result {
        Ok(mut value) => {
            value["ok"] = true.into();
            json_answer(&value)
        }
        Err(reject) if is_later(&reject) => StatusCode::SERVICE_UNAVAILABLE.into_response(),
        Err(reject) => json_answer(&json!({ "ok": false, "said": person.texts.refusal(&reject) })),
    }
}

async fn sell(State(floor): State<Arc<Floor>>, person: Person, headers: HeaderMap, uri: Uri) -> Response {
    if let Some(choice) = setup::unassigned(&floor, &person, &headers, &uri) {
        return choice;
    }
    let terms = async {
        let terms = Terms::new(&floor, &person, &headers, Some(floor.prices(&person.node).currency()?)).await?;
        Ok::<_, Reject>(Terms { keys: catalog::quick_keys(&floor, &person).await?, ..terms })
    };
    match terms.await {
        Ok(terms) => terms.page(&floor, &person, &html! { h1 { (person.texts.till.needs_script) } }),
        Err(reject) => refused(&floor, &person, &reject),
    }
}

pub(super) fn routes() -> Router<Arc<Floor>> {
    Router::new()
        .route("/sell", get(sell))
        .route("/return", get(returns::take_back))
        .route("/till/quote", post(basket::quote))
        .route("/till/stock", post(basket::check_stock))
        .route("/till/short", post(basket::name_short))
        .route("/till/goods.json", get(catalog::search))
        .route("/till/keys", post(catalog::pin))
        .route("/till/balance", post(tenders::balance))
        .route("/till/blocked", post(tenders::blocked))
        .route("/till/due", post(returns::due))
        .route("/till/swaps", post(swaps::offer))
        .route("/till/card", post(cards::pay))
        .route("/till/catalog.json", get(catalog::priced))
        .route("/till/choose", get(setup::choose))
        .route("/tills", get(setup::tills).post(setup::submit))
        .route("/till/refund.json", get(returns::outcome))
}

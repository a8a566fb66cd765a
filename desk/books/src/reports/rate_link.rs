//! The link to the form for an exchange rate, for statements and VAT returns that lack one.

use kit::web::request::Visitor;
use maud::{Html, html};

pub const ADDRESS: &str = "/vat/rate";
pub const RECEIVE: &str = "stockmesh.finance.v1.CurrencyService/ReceiveExchangeRates";
pub const ENTER_RATE: &str = "Enter exchange rate";

/// The link, after a sentence; empty for a visitor who may not enter rates.
pub fn link(visitor: &Visitor) -> Html {
    html! { @if visitor.client().may(RECEIVE) { " " a href=(ADDRESS) { (ENTER_RATE) } } }
}

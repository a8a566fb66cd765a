//! A line whose money the bank changed into another currency, or from one. The exchange that is recorded for it becomes its match.

use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::service_client::ask;
use kit::web::{Editor, Field, action, card, post_form};
use maud::{Html, html};
use stockmesh_proto::feed::v1::CurrencyExchanged;
use stockmesh_proto::finance::v1::currency_service_client::CurrencyServiceClient;
use stockmesh_proto::finance::v1::{BankAccountLine, ExchangeCurrencyRequest};
use stockmesh_types::Reject;

use super::account::Key;
use super::actions::id_of;
use super::parts::Match;
use super::texts as say;
use crate::bookkeeping::{CURRENCY, read_currency};

pub const DO: &str = "exchange";
const METHOD: &str = "stockmesh.finance.v1.CurrencyService/ExchangeCurrency";
const AMOUNT: Field = Field::money("foreign", say::FOREIGN_AMOUNT);

pub fn form(visitor: &Visitor, address: &str) -> Html {
    let editor = Editor::new(&visitor.locale);
    let fields = html! {
        p { (say::EXCHANGE_NOTE) }
        div.fields { (editor.field(&CURRENCY)) (editor.field(&AMOUNT)) }
        button { (say::RECORD_EXCHANGE) }
    };
    let form = action(say::RECORD_EXCHANGE, false, post_form(address, &[("do", DO)], fields));
    html! { @if visitor.client().may(METHOD) { (card(say::OTHER_CURRENCY, form)) } }
}

pub async fn save(visitor: &Visitor, key: &Key, line: &BankAccountLine, form: &Form) -> Result<Flash, Reject> {
    let (client, editor) = (visitor.client(), Editor::submitted(&visitor.locale, form));
    let currency = read_currency(&editor)?;
    let (foreign, own) =
        ((editor.money(&AMOUNT, &currency)?, currency), (line.amount_minor.abs(), key.currency.clone()));
    let ((sold_minor, sold_currency_code), (bought_minor, bought_currency_code)) =
        if line.amount_minor < 0 { (own, foreign) } else { (foreign, own) };
    let exchange = CurrencyExchanged {
        exchange_id: id_of(&Match::of(line, Vec::new()), DO),
        entity: key.entity.clone(),
        date: line.date.clone(),
        sold_bank: key.bank.clone(),
        bought_bank: key.bank.clone(),
        sold_currency_code,
        sold_minor,
        bought_currency_code,
        bought_minor,
    };
    let message =
        ExchangeCurrencyRequest { request_id: form.request()?, exchange: Some(exchange), person: client.person() };
    ask!(client, finance, CurrencyServiceClient::exchange_currency, message).await.map(|_| Flash::done(say::EXCHANGED))
}

//! The form of an exchange rate. A return needs one for each day with tax in another currency.

use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::service_client::ask;
use kit::web::{Editor, Field, Head, Reply};
use maud::html;
use stockmesh_proto::feed::v1::{ExchangeRate, ExchangeRatesReceived};
use stockmesh_proto::finance::v1::currency_service_client::CurrencyServiceClient;
use stockmesh_proto::finance::v1::{ListExchangeRatesRequest, ReceiveExchangeRatesRequest};
use stockmesh_types::Reject;

use super::{list, texts as say};
pub use crate::reports::rate_link::{ADDRESS, RECEIVE};

const DATE: Field = Field::date("date", say::DATE).path("rates.date");
const CURRENCY: Field = Field::text("currency", say::CURRENCY).max_length(3).path("rates.rates[0].currency_code");
const RATE: Field = Field::text("rate", say::RATE).max_length(20).path("rates.rates[0].rate");
const SOURCE: Field = Field::text("source", say::SOURCE).max_length(40).hint(say::SOURCE_HINT).path("rates.source");

/// All rates have one base. The first get that of the ECB's files, so that those can follow.
async fn base(visitor: &Visitor) -> Result<String, Reject> {
    let (client, request) = (visitor.client(), ListExchangeRatesRequest { page_size: 1, ..Default::default() });
    let known = ask!(client, finance, CurrencyServiceClient::list_exchange_rates, request).await?.rates;
    Ok(known.into_iter().next().map_or_else(|| "EUR".to_owned(), |rate| rate.base_currency_code))
}

async fn page(visitor: &Visitor, editor: &Editor) -> Reply {
    let content = html! {
        div.narrow { div.card { div.body { @for field in [DATE, CURRENCY, RATE, SOURCE] { (editor.field(&field)) } } } }
        (editor.savebar(say::RATE_NOTE, say::SAVE))
    };
    let head = Head::new(say::ENTER_RATE).line(say::rate_against(&base(visitor).await?));
    Ok(visitor.page(head, editor.form(ADDRESS, content)))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(RECEIVE)?;
    page(&visitor, &Editor::new(&visitor.locale).with(&CURRENCY, visitor.locale.currency())).await
}

async fn enter(visitor: &Visitor, editor: &Editor, request_id: String) -> Result<(), Reject> {
    let rate = ExchangeRate {
        currency_code: editor.text(&CURRENCY)?.to_uppercase(),
        rate: editor.text(&RATE)?.replace(',', "."),
    };
    let (source, date, base_currency_code) = (editor.text(&SOURCE)?, editor.text(&DATE)?, base(visitor).await?);
    let (client, rates) =
        (visitor.client(), Some(ExchangeRatesReceived { source, date, base_currency_code, rates: vec![rate] }));
    let message = ReceiveExchangeRatesRequest { request_id, rates, person: client.person() };
    ask!(client, finance, CurrencyServiceClient::receive_exchange_rates, message).await.map(drop)
}

pub async fn save(visitor: Visitor, form: Form) -> Reply {
    visitor.may(RECEIVE)?;
    let editor = Editor::submitted(&visitor.locale, &form);
    match enter(&visitor, &editor, form.request()?).await {
        Ok(()) => Ok(visitor.finish(list::ADDRESS, Ok(Flash::done(say::RATE_SAVED)))),
        Err(reject) => {
            editor.refuse(reject);
            page(&visitor, &editor).await
        }
    }
}

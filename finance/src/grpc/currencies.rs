//! Foreign currencies: rates, exchanges, valuation.

use stockmesh_finance_core::currencies::{ExchangeRate as KnownRate, Position};
use stockmesh_finance_core::records::OfficeRecord;
use stockmesh_proto::convert::required;
use stockmesh_proto::feed::v1::ExchangeRate;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::finance::v1::currency_service_server::CurrencyService;
use stockmesh_proto::finance::v1::{
    CurrencyPosition, ExchangeCurrencyRequest, ExchangeCurrencyResponse, KnownExchangeRate, ListExchangeRatesRequest,
    ListExchangeRatesResponse, ReceiveExchangeRatesRequest, ReceiveExchangeRatesResponse, RevalueCurrenciesRequest,
    RevalueCurrenciesResponse,
};
use stockmesh_service::page::page_size;
use stockmesh_types::Currency;
use tonic::{Request, Response, Status};

use super::desk::Desk;
use super::readers::refused;
use crate::store::{Among, Reader, StoreError};

/// Most positions per answer; more than there are currencies.
const MAX_POSITIONS: usize = 1_000;

/// The service of foreign currencies.
#[derive(Clone)]
pub struct Currencies {
    desk: Desk,
}

impl Currencies {
    /// Behind a desk.
    #[must_use]
    pub fn new(desk: Desk) -> Self {
        Self { desk }
    }
}

fn wire_position(position: Position, functional: &str) -> CurrencyPosition {
    let Position {
        entity,
        currency,
        period,
        amount_minor,
        carried_minor,
        exchanged: _,
        paid_ahead: _,
        closing_rate,
        mean_rate,
        realised_minor,
        unrealised_minor,
    } = position;
    CurrencyPosition {
        entity: entity.to_string(),
        currency_code: currency.to_string(),
        functional_currency_code: functional.to_owned(),
        period: period.map(|period| period.to_string()).unwrap_or_default(),
        amount_minor,
        carried_minor,
        closing_rate,
        mean_rate,
        realised_minor,
        unrealised_minor,
    }
}

/// Positions of an entity, and the currency of its own books.
fn positions(reader: &Reader, entity: &str) -> Result<Vec<CurrencyPosition>, StoreError> {
    let settings = reader.present_settings()?;
    let own = settings.functional_currencies.iter().find(|(known, _)| known.as_str() == entity);
    let own = own.map(|(_, currency)| currency.to_string()).unwrap_or_default();
    let rows = reader.office_list("position", &(0, String::new()), MAX_POSITIONS, &Among::All)?.rows;
    let of = |record| match record {
        OfficeRecord::Position(position) if position.entity.as_str() == entity => Some(wire_position(position, &own)),
        _ => None,
    };
    Ok(rows.into_iter().filter_map(|row| of(row.record)).collect())
}

impl CurrencyService for Currencies {
    async fn receive_exchange_rates(
        &self,
        request: Request<ReceiveExchangeRatesRequest>,
    ) -> Result<Response<ReceiveExchangeRatesResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let ReceiveExchangeRatesRequest { request_id, rates, person: _ } = request.into_inner();
        let rates = required(&rates, "rates").map_err(refused)?.clone();
        self.desk.hand_in(request_id, author, Document::ExchangeRatesReceived(rates)).await?;
        Ok(Response::new(ReceiveExchangeRatesResponse {}))
    }

    async fn exchange_currency(
        &self,
        request: Request<ExchangeCurrencyRequest>,
    ) -> Result<Response<ExchangeCurrencyResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let ExchangeCurrencyRequest { request_id, exchange, person: _ } = request.into_inner();
        let exchange = required(&exchange, "exchange").map_err(refused)?.clone();
        self.desk.hand_in(request_id, author, Document::CurrencyExchanged(exchange)).await?;
        Ok(Response::new(ExchangeCurrencyResponse {}))
    }

    async fn revalue_currencies(
        &self,
        request: Request<RevalueCurrenciesRequest>,
    ) -> Result<Response<RevalueCurrenciesResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let RevalueCurrenciesRequest { request_id, revaluation, person: _ } = request.into_inner();
        let revaluation = required(&revaluation, "revaluation").map_err(refused)?.clone();
        let entity = revaluation.entity.clone();
        self.desk.hand_in(request_id, author, Document::CurrenciesRevalued(revaluation)).await?;
        let positions = self.desk.readers.read(move |reader| positions(reader, &entity)).await?;
        Ok(Response::new(RevalueCurrenciesResponse { positions }))
    }

    async fn list_exchange_rates(
        &self,
        request: Request<ListExchangeRatesRequest>,
    ) -> Result<Response<ListExchangeRatesResponse>, Status> {
        self.desk.readers.allow_with_desk(&request)?;
        let ListExchangeRatesRequest { page_size: size, page_token, currency_code } = request.into_inner();
        let size = page_size(size).map_err(refused)?;
        let wanted = match currency_code.as_str() {
            "" => None,
            code => Some(Currency::new(code).map_err(|reject| refused(reject.field("currency_code")))?),
        };
        let of = move |record| match record {
            OfficeRecord::ExchangeRate(KnownRate { seq: _, base, currency, date, rate, source })
                if wanted.is_none_or(|wanted| wanted == currency) =>
            {
                Some(KnownExchangeRate {
                    rate: Some(ExchangeRate { currency_code: currency.to_string(), rate }),
                    base_currency_code: base.to_string(),
                    date: date.to_string(),
                    source,
                })
            }
            _ => None,
        };
        let (rates, next_page_token) = self.desk.list("exchange-rate", &page_token, size, Among::All, of).await?;
        Ok(Response::new(ListExchangeRatesResponse { rates, next_page_token }))
    }
}

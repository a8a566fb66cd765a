//! gRPC methods for the price list.

use std::collections::BTreeSet;
use std::sync::Arc;

use kit::Desk;
use kit::grpc::{Context, Reply, cut_page, paging, refused, reply};
use kit::store::Connection;
use kit::web::service_client::soon;
use stockmesh_desk_core::prices::paid_by;
use stockmesh_office_proto::v1::price_rule_service_server::PriceRuleService;
use stockmesh_office_proto::v1::{ChangePricesByRuleRequest, ChangePricesByRuleResponse};
use stockmesh_pricing::Scope;
use stockmesh_proto::desk::v1::price_service_server::PriceService;
use stockmesh_proto::desk::v1::{
    ChangePricesRequest, ChangePricesResponse, DecidePriceChangeRequest, DecidePriceChangeResponse,
    GetItemPricesRequest, GetItemPricesResponse, GetPriceKeyRequest, GetPriceKeyResponse, ListPriceChangesRequest,
    ListPriceChangesResponse, ListPriceOverridesRequest, ListPriceOverridesResponse, ListPricesRequest,
    ListPricesResponse, Price, PriceChange, PriceChangeState, QuotePricesRequest, QuotePricesResponse,
};
use stockmesh_service::page::{decode_token, page_size};
use stockmesh_service::principal::Credentials;
use stockmesh_types::{BusinessDate, ItemId, Reason, Reject, is_person};
use tonic::Request;

use super::{catalog, change, delivery, quote, rule, sites, tables, tax_rates, today};

const PLACE: &str = "stockmesh.desk.v1.CustomerService/PlaceOrderForCustomer";
/// Kinds of the lists' page tokens.
const ITEMS: &str = "prices";
const CHANGES: &str = "price-changes";
const OVERRIDES: &str = "price-overrides";
/// Maximum changes of an item in one response.
const HISTORY: usize = 200;

pub struct Handlers(pub Context);

/// Prices in force on a day, by item. Pages call this as well.
///
/// # Errors
/// An invalid field.
pub async fn list(desk: &Arc<Desk>, request: ListPricesRequest) -> Result<ListPricesResponse, Reject> {
    let ListPricesRequest {
        query,
        channel,
        currency_code,
        date,
        page_size: size,
        page_token,
        customer_group,
        country_code,
    } = request;
    Scope { channel: &channel, group: &customer_group, country: &country_code }.check()?;
    let day = if date.is_empty() {
        today(desk)
    } else {
        BusinessDate::parse(&date).map_err(|reject| reject.field("date"))?
    };
    let size = page_size(size)?;
    let after = decode_token::<String>(ITEMS, &page_token)?.unwrap_or_default();
    if !customer_group.is_empty() {
        tax_rates::fetch(desk).await;
    }
    let shared = Arc::clone(desk);
    let read = move |connection: &Connection| {
        let mut items = tables::items(connection, &query, &after, size + 1)?;
        let next_page_token = cut_page(ITEMS, &mut items, size, String::clone);
        let mut list = tables::list_of(connection, items.iter().map(String::as_str))?;
        let scope = Scope { channel: &channel, group: &customer_group, country: &country_code };
        tax_rates::set_in(&shared, connection, &mut list, scope)?;
        let prices = items.iter().flat_map(|item| paid_by(&list, item, scope, &currency_code, day)).collect();
        Ok(ListPricesResponse { prices, next_page_token })
    };
    desk.readers.read(read).await
}

/// All prices of an item and their history. Pages call this as well.
///
/// # Errors
/// `INVALID_ID`.
pub async fn of_item(desk: &Desk, item: &str) -> Result<GetItemPricesResponse, Reject> {
    let item = ItemId::new(item).map_err(|reject| reject.field("item"))?;
    let read = move |connection: &Connection| {
        let list = tables::list_of(connection, [item.as_str()])?;
        let mut prices: Vec<_> = list.of_item(item.as_str()).iter().collect();
        prices.sort_by(|one, other| (other.period, &one.channel).cmp(&(one.period, &other.channel)));
        let history = tables::history(connection, item.as_str(), HISTORY)?;
        Ok(GetItemPricesResponse { prices: prices.into_iter().map(Price::from).collect(), history })
    };
    desk.readers.read(read).await
}

/// Changes that wait for a second person, with their differences, the latest first.
pub async fn waiting(desk: &Desk, size: usize) -> Result<Vec<PriceChange>, Reject> {
    let read = move |connection: &Connection| {
        let found = tables::changes(connection, PriceChangeState::Waiting.into(), i64::MAX, size)?;
        Ok(found.into_iter().map(|(_, change)| change).collect())
    };
    desk.readers.read(read).await
}

/// Decides about a change, as the second person. Pages call this as well.
///
/// # Errors
/// The change is not pending, or the caller requested it.
pub async fn decide(
    desk: &Desk,
    credentials: &Credentials,
    change_id: String,
    approve: bool,
) -> Result<PriceChange, Reject> {
    let (by, today) = (credentials.caller.principal().clone(), today(desk));
    let decide = move |connection: &Connection| change::decide(connection, &change_id, approve, &by, today);
    desk.writer.run(decide).await
}

impl PriceRuleService for Handlers {
    async fn change_prices_by_rule(
        &self,
        request: Request<ChangePricesByRuleRequest>,
    ) -> Reply<ChangePricesByRuleResponse> {
        let client = self.0.client(&request)?;
        reply(rule::run(&client, request.into_inner()).await.map_err(refused)?)
    }
}

impl PriceService for Handlers {
    async fn change_prices(&self, request: Request<ChangePricesRequest>) -> Reply<ChangePricesResponse> {
        let credentials = self.0.credentials(&request)?;
        reply(change::change(&self.0, &credentials, request.into_inner()).await.map_err(refused)?)
    }

    async fn decide_price_change(
        &self,
        request: Request<DecidePriceChangeRequest>,
    ) -> Reply<DecidePriceChangeResponse> {
        let credentials = self.0.credentials(&request)?;
        let DecidePriceChangeRequest { change_id, approve } = request.into_inner();
        let change = decide(&self.0, &credentials, change_id, approve).await.map_err(refused)?;
        reply(DecidePriceChangeResponse { change: Some(change) })
    }

    async fn list_price_changes(&self, request: Request<ListPriceChangesRequest>) -> Reply<ListPriceChangesResponse> {
        let ListPriceChangesRequest { state, page_size: size, page_token } = request.into_inner();
        let (size, before) = paging::<i64>(CHANGES, size, &page_token)?;
        let before = before.unwrap_or(i64::MAX);
        let answer = self.0.read(move |connection, _| {
            let mut found = tables::changes(connection, state, before, size + 1)?;
            let next_page_token = cut_page(CHANGES, &mut found, size, |(number, _)| *number);
            let changes = found.into_iter().map(|(_, change)| PriceChange { differences: Vec::new(), ..change });
            Ok(ListPriceChangesResponse { changes: changes.collect(), next_page_token })
        });
        reply(answer.await?)
    }

    async fn list_prices(&self, request: Request<ListPricesRequest>) -> Reply<ListPricesResponse> {
        reply(list(&self.0, request.into_inner()).await.map_err(refused)?)
    }

    async fn get_item_prices(&self, request: Request<GetItemPricesRequest>) -> Reply<GetItemPricesResponse> {
        let credentials = self.0.credentials(&request)?;
        let item = request.into_inner().item;
        let found = of_item(&self.0, &item).await.map_err(refused)?;
        if found.prices.is_empty() && found.history.is_empty() {
            // While the coordinator does not answer, nobody can tell a mistyped number from an item without a price.
            let unknown = soon(catalog::unknown(&self.0, &credentials, BTreeSet::from([item.as_str()]))).await;
            if unknown.is_ok_and(|unknown| !unknown.is_empty()) {
                let message = format!("item {item} is not in the catalog");
                return Err(refused(Reject::new(Reason::UnknownItem, message).field("item")));
            }
        }
        reply(found)
    }

    async fn quote_prices(&self, request: Request<QuotePricesRequest>) -> Reply<QuotePricesResponse> {
        let (client, is_bound) = (self.0.client(&request)?, !request.get_ref().order_id.is_empty());
        if is_bound && !client.may(PLACE) {
            let message = "only those who place orders may reserve offers for one";
            return Err(refused(Reject::new(Reason::NotAllowed, message).field("order_id")));
        }
        let mut answer = quote::quote(&self.0, request.into_inner()).await.map_err(refused)?;
        // A signature covers no charges, so it would take a person's order past the check of its delivery.
        if !is_bound && is_person(client.credentials().caller.principal()) {
            let is_stated = client.desk.readers.read(|connection| Ok(delivery::is_stated(connection)?));
            if is_stated.await.map_err(refused)? {
                answer.price_signature.clear();
            }
        }
        reply(answer)
    }

    async fn get_price_key(&self, _: Request<GetPriceKeyRequest>) -> Reply<GetPriceKeyResponse> {
        let public_key = quote::public_key(&self.0.keys).map_err(refused)?;
        reply(GetPriceKeyResponse { public_key })
    }

    async fn list_price_overrides(
        &self,
        request: Request<ListPriceOverridesRequest>,
    ) -> Reply<ListPriceOverridesResponse> {
        let ListPriceOverridesRequest { page_size: size, page_token } = request.into_inner();
        let (size, before) = paging::<i64>(OVERRIDES, size, &page_token)?;
        let before = before.unwrap_or(i64::MAX);
        let answer = self.0.read(move |connection, _| {
            let mut found = sites::overrides(connection, before, size + 1)?;
            let next_page_token = cut_page(OVERRIDES, &mut found, size, |(number, _)| *number);
            let overrides = found.into_iter().map(|(_, reported)| reported).collect();
            Ok(ListPriceOverridesResponse { overrides, next_page_token })
        });
        reply(answer.await?)
    }
}

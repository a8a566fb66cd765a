//! Counter prices: prices baskets, verifies the promotions of sales, and handles sales at overridden prices.
//!
//! Must not know: how prices reach the node.

use stockmesh_node_core::{Answer, DocumentKind};
use stockmesh_proto::desk::v1::PriceOverride;
use stockmesh_proto::feed::v1::CounterSaleLine;
use stockmesh_proto::node::v1::{
    PriceSaleRequest, PriceSaleResponse, RecordSaleRequest, SellAtCounterRequest, SellOutcome, SellRequest,
};
use stockmesh_service::status::to_status;
use stockmesh_types::{LogTime, OrderId, Reason, Reject};
use tonic::{Request, Status};

use super::bundles::SaleRequest;
use super::parse_outbound::MAX_TIME_MS;
use super::{Hosted, NodeApi, parse};
use crate::copies::prices::{Agreed, Basket, BasketLine, Sale, SitePrices};
use crate::copies::promotions::{Offer, has_promotions};
use crate::writer::View;

/// A sale as it was entered.
pub(super) struct Entered<'a> {
    node: &'a str,
    request_id: &'a str,
    /// Till document; empty: the request id.
    sale_id: &'a str,
    currency_code: &'a str,
    lines: &'a [CounterSaleLine],
    /// 0: now.
    sold_time_ms: i64,
    reason: &'a str,
    /// The sale has already taken place, so it is booked whatever its prices.
    has_happened: bool,
}

macro_rules! entered {
    ($request:ty, $has_happened:literal, $reason:expr) => {
        impl<'a> From<&'a $request> for Entered<'a> {
            fn from(request: &'a $request) -> Self {
                let reason: fn(&$request) -> &str = $reason;
                Self {
                    node: &request.node,
                    request_id: &request.request_id,
                    sale_id: &request.sale_id,
                    currency_code: &request.currency_code,
                    lines: &request.lines,
                    sold_time_ms: request.sold_time_ms,
                    reason: reason(request),
                    has_happened: $has_happened,
                }
            }
        }
    };
}

entered!(SellAtCounterRequest, false, |_| "");
entered!(SellRequest, false, |request| &request.price_reason);
entered!(RecordSaleRequest, true, |request| &request.price_reason);

/// A sale's prices that differ from the list.
pub(super) struct Overrides {
    prices: SitePrices,
    sale_id: String,
    offer: Offer,
    pub found: Vec<PriceOverride>,
}

impl Overrides {
    /// After the sale: spends its promotions, and queues the overrides for the desk.
    pub(super) async fn report(self) {
        self.prices.sold(&self.sale_id, self.offer).await;
        self.prices.report(self.found).await;
    }
}

impl Hosted {
    /// The offer that the node made for these lines.
    async fn offer_of(
        &self,
        sale_id: &str,
        lines: &[CounterSaleLine],
        is_booked: bool,
    ) -> Result<Option<Offer>, Reject> {
        match self.prices.promotions().filter(|_| OrderId::new(sale_id).is_ok()) {
            Some(promotions) => promotions.verify(sale_id, lines.to_vec(), is_booked).await,
            None => Ok(None),
        }
    }

    /// The lines with the same amounts and no promotions, if they name some that the node did not grant.
    pub(super) async fn without_false_promotions(
        &self,
        sale_id: &str,
        lines: &[CounterSaleLine],
    ) -> Result<Option<Vec<CounterSaleLine>>, Reject> {
        if !has_promotions(lines) || self.offer_of(sale_id, lines, self.has_sale(sale_id).await?).await?.is_some() {
            return Ok(None);
        }
        Ok(Some(lines.iter().map(|line| CounterSaleLine { promotions: Vec::new(), ..line.clone() }).collect()))
    }
}

impl NodeApi {
    /// Prices a basket, or releases it.
    pub(super) async fn price(&self, request: &Request<PriceSaleRequest>) -> Result<PriceSaleResponse, Status> {
        let PriceSaleRequest { node, lines, sale_id, codes, customer_id, release } = request.get_ref().clone();
        let priced = async {
            let (hosted, ..) = self.admit(request, &node)?;
            if release {
                return hosted.release_basket(&sale_id).await.map(|()| PriceSaleResponse::default());
            }
            let lines = parse::lines(&lines, |line, _| Ok(BasketLine { line: line.clone(), ..BasketLine::default() }))?;
            let basket = Basket { sale_id, lines, codes, customer_id, ..Basket::default() };
            basket.check()?;
            let currency_code = hosted.prices.currency()?.code().to_owned();
            let priced = hosted.price_basket(&basket, None).await?;
            let lines = priced.lines.into_iter().map(|line| line.line).collect();
            Ok(PriceSaleResponse { currency_code, lines, verdicts: priced.verdicts })
        };
        priced.await.map_err(|reject| to_status(&reject))
    }

    /// Sells as requested, and reports price overrides to the desk.
    pub(super) async fn sell_once<R: SaleRequest>(&self, request: &Request<R>) -> Result<Answer, Status>
    where
        for<'a> Entered<'a>: From<&'a R>,
    {
        let overrides = self.overrides(request, request.get_ref().into()).await?;
        let parts = self.unbundled(request).await?;
        let sold = self.change(parts.as_ref().unwrap_or(request)).await?;
        if !matches!(&sold, Answer::Sell(response) if response.outcome() != SellOutcome::Sold) {
            overrides.report().await;
        }
        Ok(sold)
    }

    /// Compares a sale with the price list. An override that lacks a required reason is refused, unless the sale has already happened.
    pub(super) async fn overrides<T>(&self, request: &Request<T>, entered: Entered<'_>) -> Result<Overrides, Status> {
        let Entered { node, request_id, sale_id, currency_code, lines, sold_time_ms, reason, has_happened } = entered;
        let (hosted, _, by) = self.admit(request, node).map_err(|reject| to_status(&reject))?;
        let prices = hosted.prices.clone();
        if !prices.is_set_up() {
            return Ok(Overrides { prices, sale_id: String::new(), offer: Offer::default(), found: Vec::new() });
        }
        // A number that can't be is refused by the node.
        let sale_id = if sale_id.is_empty() { request_id } else { sale_id };
        let document = OrderId::new(sale_id).ok();
        let look = move |view: &View<'_>| {
            let told = (1..=MAX_TIME_MS).contains(&sold_time_ms);
            let time = if told { LogTime(sold_time_ms) } else { view.now };
            // The answer to a repeat was lost: prices may have changed since.
            let is_known = document.and_then(|id| view.archive.document(DocumentKind::Sale, &id)).is_some();
            Ok((time.0, view.state.date_of(time), is_known))
        };
        let (time_ms, day, is_known) = self.look(request, node, look).await?;
        let by = by.principal.to_string();
        let agreed_by = request.extensions().get::<Agreed>().map(|Agreed(second)| second.to_string());
        let agreed_by = agreed_by.as_deref().unwrap_or_default();
        let sale = Sale { sale_id, lines, currency_code, reason, by: &by, agreed_by, time_ms, day };
        let refuses = !has_happened && !is_known;
        let offer = hosted.offer_of(sale_id, lines, is_known).await.map_err(|reject| to_status(&reject))?;
        let valid =
            offer.clone().filter(|_| prices.currency().is_ok_and(|own| own.code().eq_ignore_ascii_case(currency_code)));
        if refuses && valid.is_none() && has_promotions(lines) {
            let message = format!("sale {sale_id} was not priced with these lines and promotions: price it again");
            return Err(to_status(&Reject::new(Reason::PromotionNotGranted, message).field("lines")));
        }
        let mut found =
            prices.overrides_of(&sale, &valid.unwrap_or_default(), refuses).map_err(|reject| to_status(&reject))?;
        for one in &mut found {
            hosted.hide(&mut one.reason, format!("{node}/{sale_id}")).await?;
        }
        Ok(Overrides { prices, sale_id: sale_id.to_owned(), offer: offer.unwrap_or_default(), found })
    }
}

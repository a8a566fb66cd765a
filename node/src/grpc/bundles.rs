//! Bundles in a till's requests. A till names a bundle like an item. Its price is compared with the list as a whole, and its parts are booked.
//!
//! Must not know: how a price is spread.

use stockmesh_proto::feed::v1::CounterSaleLine;
use stockmesh_proto::node::v1::{RecordSaleRequest, SellAtCounterRequest, SellRequest, VoidSaleRequest};
use stockmesh_service::status::to_status;
use stockmesh_types::{BusinessDate, LogTime, Reject};
use tonic::{Request, Status};

use super::{Change, Hosted, NodeApi};
use crate::copies::items::taxed_prices;
use crate::copies::prices::DayPrices;
use crate::writer::View;

/// A request with the lines of a sale.
pub(super) trait SaleRequest: Change + Clone {
    /// Till document; empty: the request id.
    fn sale_id(&self) -> &str;
    /// 0: now.
    fn sold_time_ms(&self) -> i64;
    fn lines(&self) -> &[CounterSaleLine];
    fn with_lines(&self, lines: Vec<CounterSaleLine>) -> Self;
}

macro_rules! sale_requests {
    ($($request:ty),*) => {
        $(impl SaleRequest for $request {
            fn sale_id(&self) -> &str { &self.sale_id }
            fn sold_time_ms(&self) -> i64 { self.sold_time_ms }
            fn lines(&self) -> &[CounterSaleLine] { &self.lines }
            fn with_lines(&self, lines: Vec<CounterSaleLine>) -> Self { Self { lines, ..self.clone() } }
        })*
    };
}

sale_requests!(SellAtCounterRequest, SellRequest, RecordSaleRequest, VoidSaleRequest);

fn skus(lines: &[CounterSaleLine]) -> Vec<String> {
    lines.iter().filter_map(|line| Some(line.stock_key.as_ref()?.item.clone())).collect()
}

impl Hosted {
    /// Taxed prices of the bundles among `skus`, and of their parts.
    pub(crate) async fn bundle_prices(
        &self,
        mut skus: Vec<String>,
        listed: DayPrices,
        day: BusinessDate,
    ) -> Result<DayPrices, Reject> {
        let (bundles, desk) = (self.items.bundles(), self.prices.clone());
        skus.retain(|sku| bundles.find(sku).is_some());
        if skus.is_empty() {
            return Ok(DayPrices::default());
        }
        let look = move |view: &View<'_>| {
            let found: Vec<_> = skus.iter().filter_map(|sku| bundles.find(sku)).collect();
            Ok(taxed_prices(&found, view.state, &listed, &desk, day))
        };
        self.node.read(look).await
    }
}

impl NodeApi {
    /// The request as it is booked: without promotions that the node did not grant, and with the parts of its bundles as lines. `None`: unchanged.
    pub(super) async fn unbundled<R: SaleRequest>(&self, request: &Request<R>) -> Result<Option<Request<R>>, Status> {
        let sale = request.get_ref();
        let (hosted, ..) = self.admit(request, sale.node()).map_err(|reject| to_status(&reject))?;
        let sale_id = if sale.sale_id().is_empty() { sale.request_id() } else { sale.sale_id() };
        let changed = |lines| {
            Request::from_parts(request.metadata().clone(), request.extensions().clone(), sale.with_lines(lines))
        };
        let plain =
            hosted.without_false_promotions(sale_id, sale.lines()).await.map_err(|reject| to_status(&reject))?;
        if !hosted.items.bundles().is_in(sale.lines()) {
            return Ok(plain.map(changed));
        }
        let told_ms = sale.sold_time_ms();
        let day = self.look(request, sale.node(), move |view| {
            Ok(view.state.date_of(if (1..view.now.0).contains(&told_ms) { LogTime(told_ms) } else { view.now }))
        });
        let day = day.await?;
        let prices = hosted.bundle_prices(skus(sale.lines()), hosted.prices.of_day(day), day).await;
        let prices = prices.map_err(|reject| to_status(&reject))?;
        let parts = hosted.items.expand(sale_id, plain.as_deref().unwrap_or(sale.lines()), &prices).await;
        Ok(parts.map_err(|reject| to_status(&reject))?.or(plain).map(changed))
    }
}

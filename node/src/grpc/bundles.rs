//! Bundles in a till's requests. A till names a bundle like an item. Its price is compared with the list as a whole, and its parts are booked.
//!
//! Must not know: how a price is spread.

use std::collections::BTreeMap;

use stockmesh_proto::feed::v1::CounterSaleLine;
use stockmesh_proto::node::v1::{RecordSaleRequest, SellAtCounterRequest, SellRequest, VoidSaleRequest};
use stockmesh_proto::prices::set_taxes;
use stockmesh_service::status::to_status;
use stockmesh_types::{BusinessDate, LogTime, Reject};
use tonic::{Request, Status};

use super::{Change, Hosted, NodeApi};
use crate::items::taxed_prices;
use crate::prices::DayPrices;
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

    /// Prices goods by the list. A bundle may be named by its barcode, and is taxed like its parts.
    pub(super) async fn price(
        &self,
        lines: &[CounterSaleLine],
        classes: &BTreeMap<String, String>,
        day: BusinessDate,
    ) -> Result<Vec<CounterSaleLine>, Reject> {
        let (bundles, mut lines) = (self.items.bundles(), lines.to_vec());
        for key in lines.iter_mut().filter_map(|line| line.stock_key.as_mut()) {
            if let Some(bundle) = bundles.find(&key.item).filter(|_| !self.prices.of_day(day).contains_key(&key.item)) {
                key.item.clone_from(&bundle.sku);
            }
        }
        let mut priced = self.prices.price(&lines, classes, day)?;
        if bundles.is_in(&priced) {
            let prices = self.bundle_prices(skus(&priced), self.prices.of_day(day), day).await?;
            for line in &mut priced {
                let listed = line.stock_key.as_ref().and_then(|key| bundles.price(&key.item, &prices));
                if let (Some(listed), Some(price)) = (listed, &mut line.price) {
                    set_taxes(price, &listed.taxes)?;
                }
            }
        }
        Ok(priced)
    }
}

impl NodeApi {
    /// The request with the parts of its bundles as lines; `None`: it has no bundle.
    pub(super) async fn unbundled<R: SaleRequest>(&self, request: &Request<R>) -> Result<Option<Request<R>>, Status> {
        let sale = request.get_ref();
        let (hosted, ..) = self.admit(request, sale.node()).map_err(|reject| to_status(&reject))?;
        if !hosted.items.bundles().is_in(sale.lines()) {
            return Ok(None);
        }
        let told_ms = sale.sold_time_ms();
        let day = self.look(request, sale.node(), move |view| {
            Ok(view.state.date_of(if (1..view.now.0).contains(&told_ms) { LogTime(told_ms) } else { view.now }))
        });
        let day = day.await?;
        let prices = hosted.bundle_prices(skus(sale.lines()), hosted.prices.of_day(day), day).await;
        let prices = prices.map_err(|reject| to_status(&reject))?;
        let sale_id = if sale.sale_id().is_empty() { sale.request_id() } else { sale.sale_id() };
        let lines = hosted.items.expand(sale_id, sale.lines(), &prices).await.map_err(|reject| to_status(&reject))?;
        let parts = lines.map(|lines| sale.with_lines(lines));
        Ok(parts.map(|parts| Request::from_parts(request.metadata().clone(), request.extensions().clone(), parts)))
    }
}

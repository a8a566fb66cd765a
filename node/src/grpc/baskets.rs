//! Prices a till's basket from the node's state and its copies, for the floor and for `PriceSale` alike.
//!
//! Must not know: how promotions are computed.

use stockmesh_node_core::DocumentKind;
use stockmesh_pricing::promotions::unknown_code;
use stockmesh_proto::common::v1::{TaxLine, TaxRegime};
use stockmesh_types::{BusinessDate, ItemId, LogTime, OrderId, Reason, Reject};

use super::Hosted;
use crate::copies::prices::till::{listed_offer, promoted};
use crate::copies::prices::{Basket, CounterPrice, DayPrices, PricedBasket, tax_class};
use crate::copies::promotions::{Ending, Shopper};
use crate::writer::View;

impl Hosted {
    /// Prices a basket, and holds its promotions for the sale. A `table` replaces the desk's list.
    pub(crate) async fn price_basket(&self, basket: &Basket, table: Option<DayPrices>) -> Result<PricedBasket, Reject> {
        basket.check()?;
        let keys = basket.lines.iter().filter_map(|line| line.line.stock_key.as_ref());
        let mut items: Vec<String> = keys.map(|key| key.item.clone()).collect();
        let (named, told_ms) = (items.clone(), basket.time_ms);
        let look = move |view: &View<'_>| {
            let time = if (1..view.now.0).contains(&told_ms) { LogTime(told_ms) } else { view.now };
            let class = |item: &String| ItemId::new(item).map_or("", |item| tax_class(view.state, &item)).to_owned();
            Ok((time.0, view.state.date_of(time), named.iter().map(class).collect::<Vec<_>>()))
        };
        let (time_ms, day, classes) = self.node.read(look).await?;
        let (list, bundles) = (table.unwrap_or_else(|| self.prices.of_day(day)), self.items.bundles());
        for item in &mut items {
            // A bundle may be named by its barcode.
            if let Some(bundle) = bundles.find(item).filter(|_| !list.contains_key(item)) {
                item.clone_from(&bundle.sku);
            }
        }
        let parts = self.bundle_prices(items.clone(), list.clone(), day).await?;
        let promotions = self.prices.promotions().filter(|_| !basket.sale_id.is_empty());
        let shopper = match promotions.filter(|_| !basket.paid) {
            Some(promotions) => promotions.shopper(&basket.sale_id, &basket.codes, &basket.customer_id).await?,
            None => Shopper::default(),
        };
        let mut prices = Vec::new();
        for (at, item) in items.iter().enumerate() {
            let of_parts = || bundles.price(item, &parts).map(|bundle| bundle.taxes);
            let rates = || of_parts().or_else(|| self.prices.rates_of(item, &classes[at], day));
            let listed = self.prices.of_group(item, &shopper.group, day, rates).or_else(|| list.get(item).cloned());
            let price = match (listed, bundles.price(item, &parts)) {
                // A bundle is taxed like its parts, whatever its own class is.
                (Some(listed), Some(bundle)) if !bundle.taxes.is_empty() => {
                    Ok(CounterPrice { taxes: bundle.taxes, ..listed })
                }
                (listed, _) => {
                    let price = listed.unwrap_or_else(|| self.prices.unlisted(&list));
                    self.taxed(basket, at, price, (item, &classes[at]), day)
                }
            };
            prices.push(price.map_err(|reject| reject.within(&format!("lines[{at}]")))?);
        }
        let mut priced = match promotions {
            Some(promotions) => promoted(promotions, basket, &shopper, &items, &prices, time_ms).await?,
            None => {
                let verdicts = basket.codes.iter().map(|code| unknown_code(code)).collect();
                PricedBasket { verdicts, ..basket.priced(&listed_offer(basket, &items, &prices)?, &prices)? }
            }
        };
        for (line, item) in priced.lines.iter_mut().zip(&items) {
            line.prior_each_minor = promotions.and_then(|promotions| promotions.prior_each_minor(item));
        }
        if basket.paid {
            // The node's methods know no price table of the floor. They book the expansion that is stored here.
            let lines: Vec<_> = priced.lines.iter().map(|line| line.line.clone()).collect();
            self.items.expand(&basket.sale_id, &lines, &parts).await?;
        }
        Ok(priced)
    }

    /// A line's price with its taxes. Goods that were paid for are booked even without a price or a rate.
    fn taxed(
        &self,
        basket: &Basket,
        at: usize,
        price: CounterPrice,
        (item, class): (&str, &str),
        day: BusinessDate,
    ) -> Result<CounterPrice, Reject> {
        let is_paid = basket.paid && basket.lines[at].shown_minor.is_some();
        if price.steps.is_empty() && basket.lines[at].typed_each_minor.is_none() && !is_paid {
            return Err(Reject::new(Reason::NoPrice, format!("{item} has no price: ask a manager")));
        }
        if let Some((jurisdiction, rate_ppm)) = basket.lines[at].typed_tax.clone() {
            let regime = if price.taxes_inside { TaxRegime::Vat } else { TaxRegime::SalesTax };
            let taxes = vec![TaxLine { jurisdiction, regime: regime.into(), rate_ppm, ..TaxLine::default() }];
            return Ok(self.prices.taxed(price.clone(), item, class, day).unwrap_or(CounterPrice { taxes, ..price }));
        }
        self.prices
            .taxed(price.clone(), item, class, day)
            .or_else(|reject| if is_paid { Ok(price) } else { Err(reject) })
    }

    /// Releases the promotions of a basket that will not be sold under this id.
    pub(crate) async fn release_basket(&self, sale_id: &str) -> Result<(), Reject> {
        OrderId::new(sale_id).map_err(|reject| reject.field("sale_id"))?;
        let Some(promotions) = self.prices.promotions() else { return Ok(()) };
        let ending = if self.has_sale(sale_id).await? { Ending::Sold } else { Ending::Abandoned };
        promotions.end(sale_id, ending).await
    }

    pub(crate) async fn has_sale(&self, sale_id: &str) -> Result<bool, Reject> {
        let Ok(id) = OrderId::new(sale_id) else { return Ok(false) };
        self.node.read(move |view| Ok(view.archive.document(DocumentKind::Sale, &id).is_some())).await
    }
}

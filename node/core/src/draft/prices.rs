//! Records the prices of a counter sale in the command's draft, and looks up the lowest recent price.
//!
//! Must not know: returns.

use stockmesh_types::{LogTime, Money, OrderId, Quantity, StockKey};

use super::Draft;
use crate::documents::{Document, DocumentKind, SaleDocument, SoldPrices, prices};

impl Draft<'_> {
    /// Notes the prices of a sale.
    pub(crate) fn note_prices(&mut self, sale: &SaleDocument, sale_id: &OrderId, sold_time_ms: i64) {
        let noted = prices::noted(sale, sale_id.as_str(), LogTime(sold_time_ms), |id| self.prices_of(id));
        self.put_prices(noted);
    }

    /// Forgets the prices of a voided sale.
    pub(crate) fn forget_prices(&mut self, sale: &SaleDocument, sale_id: &OrderId) {
        let left = prices::forgotten(sale, sale_id.as_str(), |id| self.prices_of(id));
        self.put_prices(left);
    }

    /// The lowest recent price of goods at this counter.
    pub(crate) fn lowest_price(&self, stock_key: &StockKey, quantity: Quantity) -> Option<Money> {
        let id = OrderId::new(stock_key.item.as_str()).ok()?;
        self.prices_of(&id)?.lowest(stock_key, quantity, self.meta.time)
    }

    fn prices_of(&self, id: &OrderId) -> Option<SoldPrices> {
        match self.document(DocumentKind::ItemPrices, id)? {
            Document::ItemPrices(prices) => Some(prices),
            _ => None,
        }
    }

    fn put_prices(&mut self, of_items: Vec<(OrderId, SoldPrices)>) {
        for (id, prices) in of_items {
            self.put_document(DocumentKind::ItemPrices, &id, Document::ItemPrices(prices));
        }
    }
}

//! Reads the stock in Amazon's own warehouses (FBA).

use std::collections::BTreeMap;

use super::super::ShopError;
use super::Amazon;
use super::client::path;
use super::limiter::Operation;
use super::objects::{StockPage, StockSummary};

const SUMMARIES: &str = "/fba/inventory/v1/summaries";

/// Units by seller SKU. Seller SKUs that share Amazon's label each report the same units, so only the first counts. Units on their way in have not
/// arrived, and unfulfillable ones are lost.
pub fn units(summaries: Vec<StockSummary>) -> BTreeMap<String, i64> {
    let mut by_label = BTreeMap::new();
    for StockSummary { seller_sku, fn_sku, inventory_details: of } in summaries {
        let held = of.reserved_quantity.total_reserved_quantity + of.researching_quantity.total_researching_quantity;
        let label = if fn_sku.is_empty() { seller_sku.clone() } else { fn_sku };
        by_label.entry(label).or_insert((seller_sku, (of.fulfillable_quantity + held).max(0)));
    }
    by_label.into_values().collect()
}

impl Amazon {
    /// Marketplaces may share their stock, so only the first is read.
    pub(super) async fn read_warehouses(&self) -> Result<BTreeMap<String, i64>, ShopError> {
        let marketplace = self.marketplaces.first().map_or("", String::as_str);
        let (mut summaries, mut token) = (Vec::new(), String::new());
        loop {
            let mut query = vec![("details", "true"), ("granularityType", "Marketplace")];
            query.extend([("granularityId", marketplace), ("marketplaceIds", marketplace)]);
            query.extend((!token.is_empty()).then_some(("nextToken", token.as_str())));
            let page: StockPage = self.client.get(Operation::GetStock, &path(SUMMARIES, &query)).await?;
            summaries.extend(page.payload.inventory_summaries);
            token = page.pagination.next_token;
            if token.is_empty() {
                break;
            }
        }
        let mut items = BTreeMap::new();
        for (sku, units) in units(summaries) {
            *items.entry(self.matches.item_of(&sku, self.sku_of(&sku)).await?).or_default() += units;
        }
        Ok(items)
    }
}

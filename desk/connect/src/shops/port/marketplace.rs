//! Extends [`super::Shop`] for marketplaces, which own the buyer, set deadlines, take the money and may remit the tax.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use stockmesh_formats::payouts::SettledOrder;
use stockmesh_office_proto::v1::MarketplaceSettings;
use stockmesh_types::{BusinessDate, Currency, HOUR_MS};

use super::ShopError;

/// An order that has not shipped this long before its deadline gets an exception. A day's end leaves the afternoon to act.
pub const LAST_CALL_MS: i64 = 8 * HOUR_MS;

/// A marketplace's terms for one order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MarketplaceOrder {
    /// The end of the latest shipping day, milliseconds since 1970-01-01T00:00:00Z; 0: none.
    pub ship_by_ms: i64,
    pub deliver_by: Option<BusinessDate>,
    pub ship_by: Option<BusinessDate>,
    /// The marketplace's number for import VAT, which the carrier needs; may be empty.
    pub ioss_number: String,
    /// Places of the goods whose tax the marketplace remits. Their amounts leave it out, and so do the charges if all goods are here.
    pub remitted: BTreeSet<usize>,
    pub has_unshipped: bool,
    /// The buyer asks to cancel goods that have not shipped.
    pub is_cancel_requested: bool,
    /// The marketplace ships it from its own warehouses.
    pub is_from_its_warehouse: bool,
    /// When it did, if that sale is to be booked.
    pub sold_ms: Option<i64>,
}

/// The report of a period's payout.
pub struct Settlement {
    pub id: String,
    pub file_id: String,
    /// The end of its period, milliseconds since 1970-01-01T00:00:00Z.
    pub end_ms: i64,
}

#[tonic::async_trait]
pub trait Marketplace: Send + Sync {
    fn settings(&self) -> &MarketplaceSettings;

    /// A pause before an order is checked, if it has ended and reading it would keep open orders waiting for the rate limit.
    fn put_off(&self, id: &str) -> Option<Duration>;

    /// The pause between two calls of [`Marketplace::settlements`].
    fn settlement_pause(&self) -> Duration;

    /// The settlements that it still has, the earliest first.
    async fn settlements(&self) -> Result<Vec<Settlement>, ShopError>;

    /// A file that `stockmesh_formats` reads as payouts.
    async fn settlement_file(&self, settlement: &Settlement) -> Result<Vec<u8>, ShopError>;

    /// The orders in such a file, by their ids. Their refunds are by the ids of their goods.
    fn settled_orders(&self, file: Vec<u8>, currency: Currency) -> Result<BTreeMap<String, SettledOrder>, ShopError>;

    /// The sellable units in its own warehouses, with those that wait to be shipped, by item. An offer that matches none has its own SKU.
    async fn warehouse_stock(&self) -> Result<BTreeMap<String, i64>, ShopError>;

    /// Whether it has listed all orders that it shipped until this time.
    fn has_listed(&self, until_ms: i64) -> bool;

    /// The time in which it lists a sale, and the network books it.
    fn lag(&self) -> Duration;
}

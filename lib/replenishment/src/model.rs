//! The input of a plan: one item, with its stock, demand and suppliers at every site.
//!
//! Quantities are base units. Money is in the company's currency unless a field says otherwise.

use stockmesh_forecast::Forecast;

use crate::{Calendar, Day, LeadTime, Prices, Rule};

/// Settings for all items.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Settings {
    /// The first day of every forecast.
    pub today: Day,
    /// Calendar days from drafting a purchase order to sending it.
    pub approval_days: u32,
    /// The cost of holding stock for a year, in percent of its cost.
    pub holding_percent: u32,
    /// Stock that lasts longer is overstock.
    pub overstock_days: u32,
}

/// An item at all its sites.
#[derive(Clone, Debug, Default)]
pub struct Item {
    /// The item's id.
    pub id: String,
    /// The cost of a unit, or 0 if unknown.
    pub cost_minor: i64,
    /// The selling price of a unit without tax, or 0 if unknown.
    pub price_minor: i64,
    /// How long fresh goods can be sold after they arrive.
    pub shelf_life_days: Option<u32>,
    /// Transfers move multiples of this. 0 counts as 1.
    pub transfer_pack_units: i64,
    /// Its suppliers' offers.
    pub offers: Vec<Offer>,
    /// The sites that hold or sell it, and their warehouses, in a stable order.
    pub sites: Vec<Site>,
}

/// A supplier's terms for an item.
#[derive(Clone, Debug, Default)]
pub struct Offer {
    /// The supplier's id.
    pub supplier: String,
    /// A preferred supplier wins over a cheaper one.
    pub is_preferred: bool,
    /// The currency of `prices`.
    pub currency: String,
    /// The company's minor units for one of `currency`. It only ranks suppliers and counts towards the budget.
    pub rate: Option<f64>,
    /// The prices in force today.
    pub prices: Prices,
    /// In working days of `calendar`.
    pub lead_time: LeadTime,
    /// The supplier's working days.
    pub calendar: Calendar,
    /// When the supplier takes orders. Bit 0 is Monday, and no bit means every day.
    pub order_weekdays: u8,
}

/// An item at one site.
#[derive(Clone, Debug)]
pub struct Site {
    /// The site's id.
    pub id: String,
    /// The site that refills this one. A site buys for itself unless this names a site of the item that has none.
    pub warehouse: Option<String>,
    /// Calendar days that a transfer to this site takes.
    pub transfer_days: u32,
    /// Days between two orders or refills.
    pub review_days: u32,
    /// How much to keep.
    pub rule: Rule,
    /// The least safety stock under a rule that uses the forecast.
    pub minimum_units: i64,
    /// When a proposal was last accepted. Until the next review, only a need that can't wait is proposed.
    pub last_ordered: Option<Day>,
    /// The most that fits. Unlike a maximum, it is not exceeded to fill a pack.
    pub storage_units: Option<i64>,
    /// The demand of its own customers from today, without transfers and before returns.
    pub forecast: Forecast,
    /// The share of sold units that come back fit for sale, from 0 to 1.
    pub resellable_share: f64,
    /// Sellable units.
    pub on_hand: i64,
    /// Units owed: unshipped orders, backorders, and outgoing transfers that have not left, drafts included.
    pub committed: i64,
    /// The part of `on_hand` that expires.
    pub lots: Vec<Lot>,
    /// Open purchase orders and transfers to this site, drafts included.
    pub incoming: Vec<Supply>,
}

/// Units with one expiry date.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Lot {
    /// The last day on which they can be sold.
    pub last_day: Day,
    /// How many.
    pub units: i64,
}

/// A line of an open purchase order or transfer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Supply {
    /// The number of the order or transfer.
    pub reference: String,
    /// Which of the two it is.
    pub kind: SupplyKind,
    /// Ordered less received. A line that was over-delivered counts as 0.
    pub units: i64,
    /// The day from which the goods can be sold. It may have passed.
    pub due: Day,
}

/// How goods come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SupplyKind {
    /// From a supplier.
    Purchase,
    /// From another site.
    Transfer,
}

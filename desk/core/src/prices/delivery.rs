//! The business's price of delivery, and the amount by which an order's charge is below it.

use stockmesh_pricing::seen_minor;
use stockmesh_proto::common::v1::{LinePrice, Order};

use super::quoted::delivery_of;

/// The price in one currency. The default asks for nothing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DeliveryPrice {
    /// Includes tax if the order's prices do.
    pub price_minor: i64,
    /// Value of the goods, after discounts, from which delivery is free; 0: never.
    pub free_from_minor: i64,
}

fn paid_minor(price: &LinePrice) -> i64 {
    seen_minor(price, price.taxes_inside)
}

impl DeliveryPrice {
    /// The charge for an order whose lines are priced.
    #[must_use]
    pub fn due_minor(self, order: &Order) -> i64 {
        let prices = order.lines.iter().filter_map(|line| line.price.as_ref());
        let goods_minor = prices.map(paid_minor).fold(0, i64::saturating_add);
        let is_pickup = order.delivery.as_ref().is_some_and(|terms| !terms.pickup_node.is_empty());
        if is_pickup || (1..=goods_minor).contains(&self.free_from_minor) { 0 } else { self.price_minor }
    }

    /// The amount that an order's charge lacks, rounding aside. `quoted`: the charge in the order's quote, whose discount is a promotion's.
    #[must_use]
    pub fn markdown_minor(self, order: &Order, quoted: Option<&LinePrice>) -> i64 {
        let promoted = quoted.filter(|price| price.discount_minor > 0).map(|price| price.sales_minor);
        let minor = self.due_minor(order) - promoted.or_else(|| delivery_of(order).map(paid_minor)).unwrap_or(0);
        if minor > 1 { minor } else { 0 }
    }

    /// Whether some order would pay less than under `before`.
    #[must_use]
    pub fn is_below(self, before: Self) -> bool {
        let free_from = |of: Self| if of.free_from_minor == 0 { i64::MAX } else { of.free_from_minor };
        before.price_minor > 0 && (self.price_minor < before.price_minor || free_from(self) < free_from(before))
    }
}

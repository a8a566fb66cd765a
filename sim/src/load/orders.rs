//! Generates orders by number. The same scenario, seed and number always give the same order, so an order can be sent again.
//!
//! Must not know: the network, and the times of orders.

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use rand_distr::{Distribution, Zipf};
use stockmesh_proto::common::v1::{
    Grade, LinePrice, Order, OrderLine, PartyRef, PaymentTerms, Place, ShortagePolicy, StockKey,
};

use stockmesh_proto::coordinator::v1::{Reservation, ReservationLine};

use super::scenario::OrderShape;
use super::schedule::CARTS_FROM;
use crate::streams::places::{self, Destination};

/// Price of `quantity` units of any item.
#[must_use]
pub fn price(quantity: i64) -> LinePrice {
    LinePrice { sales_minor: 1_000 * quantity, ..LinePrice::default() }
}

/// Draws orders, and items for availability reads.
pub struct Orders {
    shape: OrderShape,
    items: Vec<String>,
    popularity: Zipf<f64>,
    /// Prefix of the order ids, unique to the run.
    prefix: String,
    seed: u64,
    /// Customers are located in cities; otherwise only their country is known.
    in_cities: bool,
}

impl Orders {
    /// Draws from `items`, listed most popular first.
    ///
    /// # Errors
    /// No items, or an invalid exponent.
    pub fn new(shape: &OrderShape, items: Vec<String>, prefix: String, seed: u64) -> anyhow::Result<Self> {
        anyhow::ensure!(!items.is_empty(), "the catalog has no items: create some, and give nodes stock");
        let popularity = Zipf::new(items.len() as f64, shape.zipf)?;
        Ok(Self { shape: shape.clone(), items, popularity, prefix, seed, in_cities: false })
    }

    /// Locates customers in cities, if the country's cities are known, so that the distance to nodes matters.
    #[must_use]
    pub fn with_cities(self) -> Self {
        Self { in_cities: true, ..self }
    }

    fn ship_to(&self, customer: &str) -> Place {
        let country = &self.shape.country;
        match places::by_name_or_code(country, customer) {
            (place, Destination::Uk | Destination::Abroad) if self.in_cities => place,
            _ => Place { country_code: country.clone(), ..Place::default() },
        }
    }

    /// Id of an order.
    #[must_use]
    pub fn id(&self, number: u64) -> String {
        match number.checked_sub(CARTS_FROM) {
            None => format!("{}-{number}", self.prefix),
            Some(cart) => format!("{}-c{cart}", self.prefix),
        }
    }

    /// Name of the cart that becomes this order.
    #[must_use]
    pub fn cart_id(&self, number: u64) -> String {
        format!("{}/cart", self.id(number))
    }

    /// The cart that becomes this order.
    #[must_use]
    pub fn cart(&self, number: u64) -> Reservation {
        let Order { channel, ship_to, lines, .. } = self.order(number);
        let line = |line: OrderLine| ReservationLine {
            line: line.line,
            stock_key: line.stock_key,
            quantity: line.quantity,
            ..Default::default()
        };
        let lines = lines.into_iter().map(line).collect();
        Reservation { reservation_id: self.cart_id(number), channel, ship_to, lines, ..Default::default() }
    }

    /// One item, by popularity, and a random number for any other choice.
    #[must_use]
    pub fn item(&self, number: u64) -> (StockKey, u64) {
        let mut random = self.random(number, 3);
        (self.key(self.rank(&mut random)), random.random())
    }

    fn key(&self, rank: usize) -> StockKey {
        StockKey { item: self.items[rank].clone(), grade: Grade::New.into(), ..StockKey::default() }
    }

    fn rank(&self, random: &mut StdRng) -> usize {
        // From 1 to the number of items.
        (self.popularity.sample(random) as usize).clamp(1, self.items.len()) - 1
    }

    fn random(&self, number: u64, salt: u64) -> StdRng {
        StdRng::seed_from_u64(self.seed ^ salt ^ number.wrapping_mul(0x9e37_79b9_7f4a_7c15))
    }

    /// The order with this number.
    #[must_use]
    pub fn order(&self, number: u64) -> Order {
        let mut random = self.random(number, 1);
        let OrderShape { lines, units, hot_percent, country: _, currency, channel, zipf: _ } = &self.shape;
        let is_hot = random.random_range(0.0..100.0) < *hot_percent;
        let lines = random.random_range(lines[0]..=lines[1]);
        let line = |line: u32| {
            let rank = if is_hot && line == 1 { 0 } else { self.rank(&mut random) };
            let quantity = i64::from(random.random_range(units[0]..=units[1]));
            OrderLine {
                line,
                stock_key: Some(self.key(rank)),
                quantity,
                price: Some(price(quantity)),
                ..OrderLine::default()
            }
        };
        let lines = (1..=lines).map(line).collect();
        let customer = format!("load-{}", number % 10_000);
        Order {
            order_id: self.id(number),
            channel: channel.clone(),
            placed_time_ms: 1,
            ship_to: Some(self.ship_to(&customer)),
            customer: Some(PartyRef { id: customer }),
            currency_code: currency.clone(),
            lines,
            shortage_policy: ShortagePolicy::Backorder.into(),
            payment_terms: PaymentTerms::OnShipment.into(),
            ..Default::default()
        }
    }

    /// Distinct items for an availability read.
    #[must_use]
    pub fn looked_at(&self, number: u64, count: u32) -> Vec<StockKey> {
        let mut random = self.random(number, 2);
        let ranks: std::collections::BTreeSet<usize> = (0..count).map(|_| self.rank(&mut random)).collect();
        ranks.into_iter().map(|rank| self.key(rank)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::scenario::Scenario;

    #[test]
    fn an_order_is_the_same_each_time_and_hot_items_are_hot() {
        let shape = Scenario::named("flash-sale").unwrap().orders;
        let items: Vec<String> = (0..1_000).map(|n| format!("I-{n}")).collect();
        let orders = Orders::new(&shape, items, "L1".into(), 5).unwrap();
        assert_eq!(orders.order(7), orders.order(7));
        let hot = (0..1_000).filter(|n| {
            let first = &orders.order(*n).lines[0];
            first.stock_key.as_ref().is_some_and(|key| key.item == "I-0")
        });
        let hot = hot.count();
        assert!((880..=990).contains(&hot), "nine of ten, and some that chose it by themselves: {hot}");
        assert!(orders.looked_at(3, 10).len() <= 10);
        assert!(Orders::new(&shape, vec![], "L1".into(), 5).is_err());
    }
}

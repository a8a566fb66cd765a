//! The markdown that a person gives by naming the price of goods that join an order or replace its goods. It counts against their refund limit.

use stockmesh_pricing::{Market, PriceList, seen_minor};
use stockmesh_proto::common::v1::{Grade, Order, OrderLine};
use stockmesh_types::money::share;

use crate::promotions::margin::UnitCost;

/// The price of `units` at the unit price of a line, minor units.
fn pro_rata_minor(line: &OrderLine, units: i64, with_taxes: bool) -> i64 {
    let Some(price) = line.price.as_ref().filter(|_| line.quantity > 0 && units > 0) else { return 0 };
    let minor = seen_minor(price, with_taxes);
    minor.saturating_mul(units / line.quantity).saturating_add(share(minor, 0, units % line.quantity, line.quantity))
}

/// A line's item, and whether it is refurbished. Stored orders fill in other parts of the key, which a request may leave out.
fn goods_of(line: &OrderLine) -> Option<(&str, bool)> {
    line.stock_key.as_ref().map(|key| (key.item.as_str(), key.grade() == Grade::Refurbished))
}

/// The regular price of some units, less what the customer pays for them. Goods without a list price are worth what the order charged for them.
fn below_regular_minor(list: &PriceList, market: &Market<'_>, order: &Order, line: &OrderLine, units: i64) -> i64 {
    let new_goods = line.stock_key.as_ref().filter(|key| key.grade() != Grade::Refurbished);
    let (regular_minor, with_taxes) = if let Some(listed) = new_goods.and_then(|key| list.charged(&key.item, market)) {
        (listed.each_minor(line.quantity).saturating_mul(units), listed.taxes_inside)
    } else {
        let sold = order.lines.iter().find(|sold| goods_of(sold) == goods_of(line));
        (sold.map_or(0, |sold| pro_rata_minor(sold, units, true)), true)
    };
    regular_minor.saturating_sub(pro_rata_minor(line, units, with_taxes)).max(0)
}

/// The item of new goods that have no regular price: neither the list nor the order has one.
#[must_use]
pub fn unpriced_item<'a>(
    list: &PriceList,
    market: &Market<'_>,
    order: &Order,
    goods: &'a OrderLine,
) -> Option<&'a str> {
    let (item, is_refurbished) = goods_of(goods)?;
    let is_sold = order.lines.iter().any(|sold| goods_of(sold) == goods_of(goods));
    (!is_refurbished && !is_sold && list.charged(item, market).is_none()).then_some(item)
}

/// The markdown of such goods: their cost, less their price before tax.
#[must_use]
pub fn below_cost_minor(goods: &OrderLine, cost: UnitCost) -> i64 {
    cost.of(goods.quantity).saturating_sub(pro_rata_minor(goods, goods.quantity, false)).max(0)
}

/// Old goods that new goods replace.
#[derive(Clone, Copy, Debug)]
pub struct Replaced {
    /// Line of the order.
    pub line: u32,
    /// Base units.
    pub units: i64,
    /// Their price less earlier refunds, minor units.
    pub credit_minor: i64,
}

/// The markdown of `goods`, minor units. A customer who exchanges goods keeps the markdown and the refunds that those had.
#[must_use]
pub fn markdown_minor(
    list: &PriceList,
    market: &Market<'_>,
    order: &Order,
    goods: &OrderLine,
    replaced: Option<Replaced>,
) -> i64 {
    let kept_minor = replaced.and_then(|Replaced { line, units, credit_minor }| {
        let old = order.lines.iter().find(|old| old.line == line)?;
        let refunded_minor = pro_rata_minor(old, units, true).saturating_sub(credit_minor).max(0);
        Some(below_regular_minor(list, market, order, old, units).saturating_add(refunded_minor))
    });
    (below_regular_minor(list, market, order, goods, goods.quantity) - kept_minor.unwrap_or(0)).max(0)
}

#[cfg(test)]
mod tests {
    use stockmesh_pricing::Price;
    use stockmesh_proto::common::v1::{LinePrice, StockKey};
    use stockmesh_proto::desk::v1 as wire;
    use stockmesh_types::{BusinessDate, Currency};

    use super::*;

    fn line(line: u32, item: &str, quantity: i64, sales_minor: i64) -> OrderLine {
        let stock_key = Some(StockKey { item: item.into(), ..StockKey::default() });
        let price = Some(LinePrice { sales_minor, ..LinePrice::default() });
        OrderLine { line, stock_key, quantity, price, ..OrderLine::default() }
    }

    /// Kettles are listed at 30.00 and were sold at 20.00. Mugs are not listed, and were sold at 5.00.
    #[test]
    fn a_markdown_is_what_the_customer_saves_beyond_their_earlier_one() {
        let day = BusinessDate::parse("2026-12-24").unwrap();
        let steps = vec![wire::PriceStep { from_quantity: 1, each_minor: 3_000 }];
        let kettle = wire::Price { item: "KETTLE".into(), currency_code: "GBP".into(), steps, ..Default::default() };
        let list: PriceList = [Price::read(&kettle, day).unwrap()].into_iter().collect();
        let market = Market { channel: "web", currency: Currency::new("GBP").unwrap(), day };
        let mut order =
            Order { lines: vec![line(1, "KETTLE", 3, 6_000), line(2, "MUG", 2, 1_000)], ..Order::default() };
        order.lines[1].stock_key.as_mut().unwrap().set_grade(Grade::New);
        let of = |line, units, credit_minor| Some(Replaced { line, units, credit_minor });
        for (goods, replaced, minor) in [
            (line(3, "KETTLE", 20, 1), None, 59_999),
            (line(3, "KETTLE", 1, 3_500), None, 0),
            (line(3, "MUG", 5, 500), None, 2_000),
            (line(3, "UNKNOWN", 5, 1), None, 0),
            (line(1, "KETTLE", 2, 4_000), of(1, 2, 4_000), 0),
            (line(1, "KETTLE", 2, 3_700), of(1, 2, 3_700), 0),
            (line(1, "KETTLE", 10, 2_000), of(1, 1, 2_000), 27_000),
            (line(1, "KETTLE", 1, 500), of(2, 1, 500), 2_500),
            (line(1, "MUG", 2, 1), of(2, 2, 1_000), 999),
            (line(1, "MUG", i64::MAX, 1), None, i64::MAX - 1),
        ] {
            assert_eq!(markdown_minor(&list, &market, &order, &goods, replaced), minor, "{goods:?}");
        }
        let goods = [line(3, "KETTLE", 1, 1), line(3, "MUG", 1, 1), line(3, "UNKNOWN", 5, 1)];
        let unpriced: Vec<_> = goods.iter().filter_map(|goods| unpriced_item(&list, &market, &order, goods)).collect();
        assert_eq!(unpriced, ["UNKNOWN"]);
        assert_eq!(below_cost_minor(&goods[2], UnitCost { minor: 800, units: 2 }), 1_999);
    }
}

//! Checks an order that is on hold because of its prices: compares its lines with the price list.

use std::collections::BTreeMap;

use stockmesh_pricing::{Difference, PriceList, Terms, differences};
use stockmesh_proto::common::v1::{Order, OrderLine};
use stockmesh_proto::convert::money_text;
use stockmesh_proto::feed::v1::OrderPlaced;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_types::{BusinessDate, Currency, DAY_MS};

use crate::story::{Told, Words, story};

/// Maximum differences listed in a note.
const NAMED: usize = 2;
/// How far an order may be backdated for pricing, milliseconds. The shop states when an order was placed, so without a limit it could pick any past
/// price.
const LATE_MS: i64 = 3 * DAY_MS;

/// An order, rebuilt from its facts.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct HeldOrder {
    /// The order without its lines.
    pub order: Order,
    /// Lines by when they were ordered, milliseconds since 1970-01-01T00:00:00Z: some may have been added later.
    pub lines: BTreeMap<i64, Vec<OrderLine>>,
}

/// The desk's verdict on an order's prices.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The prices match the list. The order is released, provided that it still has this many lines.
    Approve(u32),
    /// A person must decide. Holds a note for them of at most 200 characters.
    Leave(String),
}

/// An order as it was first placed, with the time whose prices count for it.
#[must_use]
pub fn placement(facts: &[Told]) -> Option<(&Order, i64)> {
    facts.iter().find_map(|told| match &told.body.fact {
        Some(Fact::OrderPlaced(OrderPlaced { order: Some(order), adds: false })) => {
            Some((order, order.placed_time_ms.max(told.body.time_ms - LATE_MS)))
        }
        _ => None,
    })
}

/// Whether every unit of an order is cancelled.
#[must_use]
pub fn is_cancelled(facts: &[Told]) -> bool {
    let words = Words { items: &BTreeMap::new(), day_of: &|_| String::new() };
    story(facts.to_vec(), &words).is_some_and(|story| story.lines.iter().all(|line| line.cancelled >= line.ordered))
}

impl HeldOrder {
    /// An order that is about to be placed.
    #[must_use]
    pub fn unplaced(mut order: Order, now_ms: i64) -> Self {
        let said_ms = if order.placed_time_ms == 0 { now_ms } else { order.placed_time_ms };
        let lines = BTreeMap::from([(said_ms.clamp(now_ms - LATE_MS, now_ms), std::mem::take(&mut order.lines))]);
        Self { order, lines }
    }

    /// Builds the order from its facts; `None`: no fact says that it was placed.
    #[must_use]
    pub fn of(facts: &[Told]) -> Option<Self> {
        let mut lines = BTreeMap::new();
        let mut placed = None;
        for told in facts {
            let Some(Fact::OrderPlaced(OrderPlaced { order: Some(order), adds })) = &told.body.fact else { continue };
            let heard_ms = told.body.time_ms;
            let time_ms = if *adds { heard_ms } else { order.placed_time_ms.max(heard_ms - LATE_MS) };
            lines.extend(order.lines.iter().map(|line| (line.line, (time_ms, line.clone()))));
            if !adds || placed.is_none() {
                placed = Some(Order { lines: Vec::new(), ..order.clone() });
            }
        }
        let mut held = Self { order: placed?, lines: BTreeMap::new() };
        for (time_ms, line) in lines.into_values() {
            held.lines.entry(time_ms).or_default().push(line);
        }
        Some(held)
    }

    /// Compares its lines with the price list, each as of the day on which it was ordered. `day_of`: the local day of a moment.
    #[must_use]
    pub fn judge(&self, list: &PriceList, day_of: &dyn Fn(i64) -> BusinessDate, discount_ppm: u32) -> Verdict {
        let Ok(currency) = Currency::new(&self.order.currency_code) else {
            return Verdict::Leave("its currency is not known".to_owned());
        };
        let of_day = |(time_ms, lines): (&i64, &Vec<OrderLine>)| {
            let terms = Terms { channel: &self.order.channel, currency, day: day_of(*time_ms), discount_ppm };
            differences(list, &terms, lines)
        };
        let found: Vec<Difference> = self.lines.iter().flat_map(of_day).collect();
        if found.is_empty() {
            return Verdict::Approve(
                u32::try_from(self.lines.values().map(Vec::len).sum::<usize>()).unwrap_or(u32::MAX),
            );
        }
        let amount = |minor| money_text(minor, currency.code());
        let told = |difference: &Difference| match difference.listed_minor {
            Some(listed) => {
                format!("{} costs {}, listed {}", difference.item, amount(difference.told_minor), amount(listed))
            }
            None => format!("{} costs {}, and has no price", difference.item, amount(difference.told_minor)),
        };
        let mut note = found.iter().take(NAMED).map(told).collect::<Vec<_>>().join("; ");
        if found.len() > NAMED {
            note = format!("{note}; {} more", found.len() - NAMED);
        }
        Verdict::Leave(note.chars().take(200).collect())
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_pricing::Price;
    use stockmesh_proto::common::v1::{LinePrice, StockKey};
    use stockmesh_proto::desk::v1 as wire;
    use stockmesh_proto::feed::v1::EntryBody;

    use super::*;

    fn placed(adds: bool, lines: &[(u32, &str, i64)]) -> Told {
        let line = |(line, item, sales_minor): &(u32, &str, i64)| OrderLine {
            line: *line,
            stock_key: Some(StockKey { item: (*item).into(), ..StockKey::default() }),
            quantity: 1,
            price: Some(LinePrice { sales_minor: *sales_minor, ..LinePrice::default() }),
            ..OrderLine::default()
        };
        let lines = lines.iter().map(line).collect();
        let order = Order {
            order_id: "o".into(),
            channel: "web".into(),
            currency_code: "GBP".into(),
            lines,
            ..Order::default()
        };
        let fact = Some(Fact::OrderPlaced(OrderPlaced { order: Some(order), adds }));
        let body = EntryBody { fact, ..EntryBody::default() };
        Told { participant: "coordinator/1".into(), epoch: 1, seq: 1, body }
    }

    #[test]
    fn a_cheap_line_waits_for_a_person_and_lines_that_come_later_count() {
        let today = BusinessDate::parse("2026-12-24").unwrap();
        let mug = wire::Price {
            item: "MUG".into(),
            currency_code: "GBP".into(),
            steps: vec![wire::PriceStep { from_quantity: 1, each_minor: 900 }],
            ..wire::Price::default()
        };
        let list: PriceList = [Price::read(&mug, today).unwrap()].into_iter().collect();
        let judge = |facts: &[Told]| HeldOrder::of(facts).unwrap().judge(&list, &|_| today, 0);
        let first = placed(false, &[(1, "MUG", 900)]);
        assert_eq!(judge(std::slice::from_ref(&first)), Verdict::Approve(1));
        let facts = [first.clone(), placed(true, &[(2, "MUG", 1), (3, "POT", 500)])];
        let note = "MUG costs 0.01 GBP, listed 9.00 GBP; POT costs 5.00 GBP, and has no price";
        assert_eq!(judge(&facts), Verdict::Leave(note.to_owned()));
        assert_eq!(judge(&[first, placed(true, &[(2, "MUG", 900)])]), Verdict::Approve(2));
        assert_eq!(HeldOrder::of(&[]), None);
    }

    /// A mug cost 1.00 until 2026-11-30, and costs 9.00 since.
    #[test]
    fn lines_cost_as_much_as_on_the_day_that_they_were_ordered() {
        let day = |text: &str| BusinessDate::parse(text).unwrap();
        let mug = |from_date: &str, each_minor| {
            let (item, currency_code) = ("MUG".into(), "GBP".into());
            let steps = vec![wire::PriceStep { from_quantity: 1, each_minor }];
            let price =
                wire::Price { item, currency_code, from_date: from_date.into(), steps, ..wire::Price::default() };
            Price::read(&price, day(from_date)).unwrap()
        };
        let list: PriceList = [mug("2026-01-01", 100), mug("2026-12-01", 900)].into_iter().collect();
        let day_ms = |text: &str| day(text).days() * 24 * 3_600_000;
        let ordered = |adds, said: &str, heard: &str, line| {
            let mut told = placed(adds, &[line]);
            told.body.time_ms = day_ms(heard);
            if let Some(Fact::OrderPlaced(OrderPlaced { order: Some(order), .. })) = &mut told.body.fact {
                order.placed_time_ms = day_ms(said);
            }
            told
        };
        let goes = |facts: &[Told]| {
            let day_of = |time_ms: i64| BusinessDate::from_days(time_ms / (24 * 3_600_000));
            matches!(HeldOrder::of(facts).unwrap().judge(&list, &day_of, 0), Verdict::Approve(_))
        };
        let first = ordered(false, "2026-11-20", "2026-11-21", (1, "MUG", 100));
        assert!(goes(std::slice::from_ref(&first)));
        assert!(goes(&[first.clone(), ordered(true, "2026-11-20", "2026-12-24", (2, "MUG", 900))]));
        assert!(!goes(&[first, ordered(true, "2026-11-20", "2026-12-24", (2, "MUG", 100))]));
        assert!(
            !goes(&[ordered(false, "2026-11-20", "2026-12-24", (1, "MUG", 100))]),
            "a shop names no day of its own"
        );
    }
}

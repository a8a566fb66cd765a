//! Orders of connected shops: updates to send to the shop, and changes in the shop to apply to the network.
//!
//! An order's story is compared with the shop's copy of the order. Each comparison yields at most one step. The shop stores the names of the parcels
//! and refunds reported to it, so nothing is reported twice, even after a crash or restore.
//!
//! Must not know: how shops are reached.

use std::collections::BTreeMap;

use stockmesh_proto::desk::v1::{OrderStory, StoryLine, StoryParcel};

use crate::payments::Grant;

/// How long a parcel waits for its tracking number, milliseconds. An unresponsive carrier delivers its label later.
const LABEL_MS: i64 = 30 * 60_000;

/// An order as it stands in a shop.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InShop {
    /// The shop cancelled the order and refunded the customer's payment.
    pub cancelled: bool,
    /// Units of each line that are not cancelled, by the shop's id of the line.
    pub lines: BTreeMap<String, i64>,
    /// Parcels reported to the shop, by name. False: the shop lacks the tracking number.
    pub parcels: BTreeMap<String, bool>,
    /// Amounts that the shop refunded, by refund name, minor units.
    pub refunds: BTreeMap<String, i64>,
    /// Part of the payments that is above the price, minor units.
    pub overpaid_minor: i64,
}

/// A shipped parcel.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShopParcel {
    /// Its name: node and shipment.
    pub name: String,
    /// Tracking number; empty: it has none.
    pub tracking: String,
    /// Page with its tracking; may be empty.
    pub url: String,
    /// Contents, by the shop's ids of lines.
    pub units: BTreeMap<String, i64>,
}

/// An update for a shop.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum News {
    /// A parcel left.
    Shipped(ShopParcel),
    /// Nothing of the order will be supplied.
    Cancelled,
    /// Remaining units of lines, by the shop's line ids.
    Reduced(BTreeMap<String, i64>),
    /// The customer gets money back.
    Refunded {
        /// Name of the refund.
        name: String,
        /// Amount that is still to be paid back, minor units.
        minor: i64,
    },
}

/// Units of a line that the shop cancelled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShopCancelled {
    /// Units to cancel in the network.
    pub units: i64,
    /// Units that the shop has cancelled in all.
    pub in_all: i64,
}

/// The next step for an order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Next {
    /// None: both sides agree.
    Nothing,
    /// Look again at this time, milliseconds since 1970-01-01T00:00:00Z.
    Later(i64),
    /// Tell the shop.
    Tell(News),
    /// Cancel units of lines in the network, because the shop did.
    Cancel(BTreeMap<u32, ShopCancelled>),
    /// The shop and the network made conflicting changes, so a person decides.
    Differs(String),
}

/// An order of a shop as the network has it.
#[derive(Clone, Copy, Debug)]
pub struct Sold<'a> {
    /// Its story.
    pub story: &'a OrderStory,
    /// Its refunds.
    pub grants: &'a [Grant],
    /// The shop's ids of its lines; that of line 1 comes first.
    pub lines: &'a [String],
    /// Units that the shop had cancelled at the last cancel request to the network, by line.
    pub asked: &'a BTreeMap<u32, i64>,
}

/// Name of a parcel in shops.
fn name_of(parcel: &StoryParcel) -> String {
    format!("{} {}", parcel.node, parcel.shipment_id)
}

impl Sold<'_> {
    /// Lines known to the shop, with the shop's ids. Any other lines were added in the network.
    fn lines(&self) -> impl Iterator<Item = (&StoryLine, &String)> {
        let id = |line: &StoryLine| self.lines.get(usize::try_from(line.line).ok()?.checked_sub(1)?);
        self.story.lines.iter().filter_map(move |line| Some((line, id(line)?)))
    }

    /// Units cancelled in the shop but not in the network, excluding units whose cancellation was already requested.
    fn cancelled_there(&self, shop: &InShop) -> BTreeMap<u32, ShopCancelled> {
        let open = self.lines().map(|(line, id)| {
            let wanted = if shop.cancelled { 0 } else { shop.lines.get(id).copied().unwrap_or(0) };
            let in_all = line.ordered - wanted;
            let known = self.asked.get(&line.line).copied().unwrap_or(0).max(line.cancelled);
            // Goods that left are not cancelled any more.
            let units = (in_all - known).min(line.ordered - line.cancelled - line.left);
            (line.line, ShopCancelled { units, in_all })
        });
        open.filter(|(_, of)| of.units > 0).collect()
    }

    /// The first parcel not yet reported to the shop.
    fn shipped(&self, shop: &InShop, now_ms: i64) -> Option<Next> {
        let mut told: BTreeMap<&String, i64> = BTreeMap::new();
        for parcel in self.story.parcels.iter().filter(|parcel| parcel.left_time_ms > 0) {
            let mut units: BTreeMap<String, i64> = BTreeMap::new();
            for (line, id) in self.lines() {
                let of_line = parcel.units.iter().filter(|of| of.line == line.line).map(|of| of.quantity);
                let quantity: i64 = of_line.sum();
                if quantity > 0 {
                    units.insert(id.clone(), quantity);
                    *told.entry(id).or_default() += quantity;
                }
            }
            let name = name_of(parcel);
            if units.is_empty() || shop.parcels.get(&name) == Some(&true) {
                continue;
            }
            let is_gone = |id: &String| shop.cancelled || told[id] > shop.lines.get(id).copied().unwrap_or(0);
            if units.keys().any(is_gone) {
                return Some(Next::Differs(format!(
                    "shipment {} of {} left with goods that the shop had cancelled",
                    parcel.shipment_id, parcel.node
                )));
            }
            let until_ms = parcel.left_time_ms + LABEL_MS;
            if parcel.tracking.is_empty() && !parcel.fetched_by_customer && now_ms < until_ms {
                return Some(Next::Later(until_ms));
            }
            let (tracking, url) = (parcel.tracking.clone(), parcel.tracking_url.clone());
            return Some(Next::Tell(News::Shipped(ShopParcel { name, tracking, url, units })));
        }
        None
    }

    /// Units that the network cancelled and the shop did not.
    fn cancelled(&self, shop: &InShop) -> Option<News> {
        let is_over = self.story.lines.iter().all(|line| line.cancelled >= line.ordered);
        if is_over && shop.parcels.is_empty() {
            return Some(News::Cancelled);
        }
        let reduced = self.lines().filter_map(|(line, id)| {
            let (left, there) = (line.ordered - line.cancelled, shop.lines.get(id).copied().unwrap_or(0));
            // More than was ordered are units that the shop added.
            (there > left && there <= line.ordered).then(|| (id.clone(), left))
        });
        let reduced: BTreeMap<String, i64> = reduced.collect();
        (!reduced.is_empty()).then_some(News::Reduced(reduced))
    }

    /// The first refund that the shop has not paid. The shop may have refunded cancelled goods on its own.
    fn refunded(&self, shop: &InShop) -> Option<News> {
        let mut amounts = self.grants.iter().map(|grant| {
            let known = shop.refunds.get(&grant.cause).copied().unwrap_or(0);
            let minor = grant.amount_minor - grant.credited_minor - known;
            (grant, if grant.cancelled { minor.min(shop.overpaid_minor) } else { minor })
        });
        let (grant, minor) = amounts.find(|(_, minor)| *minor > 0)?;
        Some(News::Refunded { name: grant.cause.clone(), minor })
    }

    /// Goods that the shop added to the order after the network took it.
    fn added(&self, shop: &InShop) -> Option<Next> {
        let more = |id: &String, units: i64| {
            let line = self.lines().find(|(_, known)| *known == id);
            units > line.map_or(0, |(line, _)| line.ordered)
        };
        let is_more = shop.lines.iter().any(|(id, units)| more(id, *units));
        let why = "the shop added goods after the order was taken: add them to the order here, or take them out there";
        is_more.then(|| Next::Differs(why.to_owned()))
    }
}

/// The next step for an order.
#[must_use]
pub fn next(sold: &Sold<'_>, shop: &InShop, now_ms: i64) -> Next {
    let cancelled = sold.cancelled_there(shop);
    if !cancelled.is_empty() {
        return Next::Cancel(cancelled);
    }
    if let Some(step) = sold.shipped(shop, now_ms) {
        return step;
    }
    if shop.cancelled {
        return Next::Nothing;
    }
    let news = sold.cancelled(shop).or_else(|| sold.refunded(shop));
    news.map(Next::Tell).or_else(|| sold.added(shop)).unwrap_or(Next::Nothing)
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::desk::v1::StoryUnits;

    use super::*;

    const NOW: i64 = 1_796_672_520_000;

    /// An order of three mugs and a lamp, with its history.
    struct World {
        story: OrderStory,
        grants: Vec<Grant>,
        lines: Vec<String>,
        asked: BTreeMap<u32, i64>,
        shop: InShop,
    }

    fn world() -> World {
        let line = |line, ordered| StoryLine { line, ordered, ..StoryLine::default() };
        World {
            story: OrderStory { lines: vec![line(1, 3), line(2, 1)], ..OrderStory::default() },
            grants: Vec::new(),
            lines: ["mugs", "lamp"].map(str::to_owned).into(),
            asked: BTreeMap::new(),
            shop: InShop { lines: units(&[("lamp", 1), ("mugs", 3)]), ..InShop::default() },
        }
    }

    fn units(of: &[(&str, i64)]) -> BTreeMap<String, i64> {
        of.iter().map(|(id, units)| ((*id).to_owned(), *units)).collect()
    }

    impl World {
        fn ship(&mut self, shipment: &str, tracking: &str, of: &[(u32, i64)]) {
            for (line, quantity) in of {
                self.story.lines[*line as usize - 1].left += quantity;
            }
            let units = of.iter().map(|(line, quantity)| StoryUnits {
                line: *line,
                quantity: *quantity,
                ..StoryUnits::default()
            });
            self.story.parcels.push(StoryParcel {
                node: "dc-1".to_owned(),
                shipment_id: shipment.to_owned(),
                tracking: tracking.to_owned(),
                units: units.collect(),
                left_time_ms: NOW,
                ..StoryParcel::default()
            });
        }

        fn grant(&mut self, cause: &str, amount_minor: i64, cancelled: bool) {
            self.grants.push(Grant { cause: cause.to_owned(), amount_minor, cancelled, credited_minor: 0 });
        }

        fn next(&self, now_ms: i64) -> Next {
            let World { story, grants, lines, asked, shop } = self;
            next(&Sold { story, grants, lines, asked }, shop, now_ms)
        }

        /// Runs steps as the shell does, until both sides agree.
        fn settle(&mut self) -> Vec<Next> {
            let mut steps = Vec::new();
            loop {
                let step = self.next(NOW);
                match &step {
                    Next::Nothing | Next::Later(_) | Next::Differs(_) => return steps,
                    Next::Tell(News::Shipped(parcel)) => _ = self.shop.parcels.insert(parcel.name.clone(), true),
                    Next::Tell(News::Cancelled) => self.shop.cancelled = true,
                    Next::Tell(News::Reduced(lines)) => {
                        self.shop.lines.extend(lines.clone());
                        self.shop.overpaid_minor += 900;
                    }
                    Next::Tell(News::Refunded { name, minor }) => {
                        *self.shop.refunds.entry(name.clone()).or_default() += minor;
                        self.shop.overpaid_minor = (self.shop.overpaid_minor - minor).max(0);
                    }
                    Next::Cancel(lines) => {
                        self.asked.extend(lines.iter().map(|(line, of)| (*line, of.in_all)));
                    }
                }
                steps.push(step);
                assert!(steps.len() < 10, "it never ends: {steps:?}");
            }
        }
    }

    #[test]
    fn parcels_are_told_once_and_in_order() {
        let mut world = world();
        world.ship("s-1", "EP1", &[(1, 2)]);
        world.ship("s-2", "EP2", &[(1, 1), (2, 1)]);
        let steps = world.settle();
        let told = steps.iter().map(|step| match step {
            Next::Tell(News::Shipped(parcel)) => (parcel.name.as_str(), parcel.tracking.as_str(), parcel.units.clone()),
            other => panic!("{other:?}"),
        });
        let expected =
            [("dc-1 s-1", "EP1", units(&[("mugs", 2)])), ("dc-1 s-2", "EP2", units(&[("lamp", 1), ("mugs", 1)]))];
        assert_eq!(told.collect::<Vec<_>>(), expected);
        assert_eq!(world.next(NOW), Next::Nothing);
    }

    #[test]
    fn a_parcel_waits_a_while_for_its_tracking_number() {
        let mut world = world();
        world.ship("s-1", "", &[(2, 1)]);
        assert_eq!(world.next(NOW), Next::Later(NOW + LABEL_MS));
        assert!(matches!(world.next(NOW + LABEL_MS), Next::Tell(News::Shipped(_))));
        world.story.parcels[0].fetched_by_customer = true;
        assert!(matches!(world.next(NOW), Next::Tell(News::Shipped(_))));
    }

    #[test]
    fn cancelled_units_go_back_with_their_money() {
        let mut part = world();
        part.story.lines[0].cancelled = 1;
        part.grant("refund r-1", 905, true);
        part.grant("refund r-2", 100, false);
        let refund = |name: &str, minor| Next::Tell(News::Refunded { name: name.to_owned(), minor });
        let reduced = Next::Tell(News::Reduced(units(&[("mugs", 2)])));
        // The shop rounds in its own way: it pays back what it took too much.
        assert_eq!(part.settle(), [reduced, refund("refund r-1", 900), refund("refund r-2", 100)]);

        let mut all = world();
        all.story.lines.iter_mut().for_each(|line| line.cancelled = line.ordered);
        all.grant("refund r-1", 3_600, true);
        assert_eq!(all.settle(), [Next::Tell(News::Cancelled)], "the shop pays back by itself");
    }

    #[test]
    fn the_rest_of_an_order_is_cancelled_line_by_line() {
        let mut world = world();
        world.ship("s-1", "EP1", &[(2, 1)]);
        world.story.lines[0].cancelled = 3;
        let steps = world.settle();
        assert_eq!(steps[1..], [Next::Tell(News::Reduced(units(&[("mugs", 0)])))], "{steps:?}");
    }

    #[test]
    fn cancellations_of_the_shop_reach_the_network_once() {
        let mut world = world();
        let cancel = |lines: &[(u32, i64, i64)]| {
            let lines = lines.iter().map(|(line, units, in_all)| {
                let (units, in_all) = (*units, *in_all);
                (*line, ShopCancelled { units, in_all })
            });
            Next::Cancel(lines.collect())
        };
        world.shop.lines.insert("mugs".to_owned(), 1);
        assert_eq!(world.settle(), [cancel(&[(1, 2, 2)])]);
        // One of them is cancelled, and the site has not answered for the other.
        world.story.lines[0].cancelled = 1;
        assert!(world.settle().is_empty());
        world.story.lines[0].cancelled = 2;
        world.shop.cancelled = true;
        assert_eq!(world.settle(), [cancel(&[(1, 1, 3), (2, 1, 1)])]);
        // It was too late for the lamp.
        world.ship("s-1", "EP1", &[(2, 1)]);
        assert!(matches!(world.next(NOW), Next::Differs(why) if why.contains("had cancelled")));
    }

    #[test]
    fn goods_that_the_shop_adds_wait_for_a_person() {
        for (id, quantity) in [("mugs", 4), ("teapot", 1)] {
            let mut world = world();
            world.shop.lines.insert(id.to_owned(), quantity);
            assert!(matches!(world.next(NOW), Next::Differs(why) if why.contains("added goods")), "{id}");
        }
        // Goods that the network added are none of the shop's.
        let mut world = world();
        world.story.lines.push(StoryLine { line: 3, ordered: 1, ..StoryLine::default() });
        world.ship("s-1", "EP1", &[(3, 1)]);
        assert_eq!(world.next(NOW), Next::Nothing);
    }
}

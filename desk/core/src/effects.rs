//! Previews the effects of an action on an order: units by site, and money to the minor unit.
//!
//! Prices are split over units by the same rule that the coordinator uses for refunds. Units may ship between the preview and the action, so the
//! sites decide the actual effect.
//!
//! Must not know: permissions, texts.

use std::collections::BTreeMap;

use stockmesh_proto::coordinator::v1::{Allocation, GetRefundsResponse, LineRefunds, OrderLineStatus, OrderStatus};
use stockmesh_proto::prices;
use stockmesh_types::{Charge, Terms, share};

/// An order and its refunds, as the coordinator has them.
#[derive(Clone, Debug, Default)]
pub struct Standing {
    /// Order, with the state of its lines.
    pub status: OrderStatus,
    /// Refunds and account.
    pub refunds: GetRefundsResponse,
}

/// A reduction of the price of a line's units, or of a charge.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Allowance {
    /// Line; 0: it is on a charge.
    pub line: u32,
    /// Units of the line.
    pub quantity: i64,
    /// Charge; 0: it is on a line.
    pub charge: u32,
    /// Amount, tax included, minor units.
    pub minor: i64,
}

/// Spreads an amount over the largest possible allowances in proportion, so that each tax rate falls by its share. The result may add up to less.
///
/// Each part depends only on those after it, so an interrupted run can go on with the rest.
#[must_use]
pub fn spread_allowance(mut minor: i64, mut most: Vec<Allowance>) -> Vec<Allowance> {
    most.retain(|part| part.minor > 0);
    let mut room_minor: i64 = most.iter().map(|part| part.minor).sum();
    for part in &mut most {
        let share_minor = share(minor.clamp(0, room_minor), 0, part.minor, room_minor);
        (minor, room_minor) = (minor - share_minor, room_minor - part.minor);
        part.minor = share_minor;
    }
    most.retain(|part| part.minor > 0);
    most
}

/// A cancellation: its units by outcome, and their price.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Cancelling {
    /// Units that wait for stock; they are cancelled at once.
    pub waiting: i64,
    /// Units not yet released to their site, by site; they are freed at once.
    pub freed: BTreeMap<String, i64>,
    /// Units that a site is asked to cancel, by site; they may have shipped already.
    pub asked: BTreeMap<String, i64>,
    /// All cancelled units, by line.
    pub lines: BTreeMap<u32, i64>,
    /// Price of all cancelled units, tax included, minor units.
    pub minor: i64,
    /// The whole order is cancelled, so its charges are cancelled too and are included in the price.
    pub is_whole: bool,
}

impl Cancelling {
    /// All units.
    #[must_use]
    pub fn units(&self) -> i64 {
        self.waiting + self.freed.values().chain(self.asked.values()).sum::<i64>()
    }
}

/// Units of an allocation that are not shipped, not cancelled, and not yet subject to a cancel request.
fn live(allocation: &Allocation) -> i64 {
    let Allocation { quantity, shipped, cancelled, cancel_requested, rerouted, .. } = allocation;
    let asked = (cancel_requested - cancelled - rerouted).max(0);
    (quantity - shipped - cancelled - asked).max(0)
}

impl Standing {
    /// The order's payment terms.
    #[must_use]
    pub fn terms(&self) -> Terms {
        self.status.order.as_ref().map_or(Terms::Prepaid, |order| prices::terms(order.payment_terms()))
    }

    /// Price of units `from..to` of a line, tax included, minor units.
    fn price_minor(&self, number: u32, from: i64, to: i64) -> i64 {
        let lines = self.status.order.iter().flat_map(|order| &order.lines);
        let Some(line) = lines.into_iter().find(|line| line.line == number) else { return 0 };
        let price = Charge::from(&line.price.clone().unwrap_or_default());
        let to = to.clamp(0, line.quantity);
        price.part(from.clamp(0, to), to, line.quantity.max(1)).owed_minor()
    }

    fn refunds_of(&self, number: u32) -> LineRefunds {
        self.refunds.lines.iter().find(|line| line.line == number).copied().unwrap_or_default()
    }

    /// A site that has packed units of the order that have not left.
    #[must_use]
    pub fn site_that_packed(&self) -> Option<&str> {
        let mut allocations = self.status.lines.iter().flat_map(|line| &line.allocations);
        allocations.find(|allocation| allocation.packed).map(|allocation| allocation.node.as_str())
    }

    /// A site that has received the order and has units of it left to ship.
    #[must_use]
    pub fn site_at_work(&self) -> Option<&str> {
        let mut allocations = self.status.lines.iter().flat_map(|line| &line.allocations);
        let at_work = |one: &&Allocation| !one.awaits_release && one.quantity > one.cancelled + one.shipped;
        allocations.find(at_work).map(|allocation| allocation.node.as_str())
    }

    /// A site that works on although the order is on hold: a hold that came with added goods keeps back only those.
    #[must_use]
    pub fn site_ahead_of_holds(&self) -> Option<&str> {
        let holds = &self.status.holds;
        self.site_at_work().filter(|_| !holds.is_empty() && holds.iter().all(|hold| hold.placed_by.is_empty()))
    }

    /// The first site that has not answered a cancellation yet.
    #[must_use]
    pub fn site_cancelling(&self) -> Option<&str> {
        let mut allocations = self.status.lines.iter().flat_map(|line| &line.allocations);
        allocations.find(|one| one.quantity - one.shipped - one.cancelled > live(one)).map(|one| one.node.as_str())
    }

    /// Units of a line that may still be cancelled.
    #[must_use]
    pub fn cancellable(&self, line: &OrderLineStatus) -> i64 {
        line.backordered.max(0) + line.allocations.iter().map(live).sum::<i64>()
    }

    /// Cancels units of lines. An empty list cancels everything that is left.
    #[must_use]
    pub fn cancel(&self, wanted: &[(u32, i64)]) -> Cancelling {
        let (mut effect, mut is_whole) = (Cancelling::default(), true);
        for line in &self.status.lines {
            let most = self.cancellable(line);
            let named = wanted.iter().find(|(number, _)| *number == line.line).map_or(0, |(_, units)| *units);
            let units = if wanted.is_empty() { most } else { named.clamp(0, most) };
            is_whole &= line.shipped == 0 && line.cancelled + units >= line.ordered;
            if units > 0 {
                effect.lines.insert(line.line, units);
            }
            let waiting = line.backordered.clamp(0, units);
            effect.waiting += waiting;
            let mut left = units - waiting;
            // Work of which nobody has heard goes first, then the latest.
            let mut allocations: Vec<_> = line.allocations.iter().rev().collect();
            allocations.sort_by_key(|allocation| !allocation.awaits_release);
            for allocation in allocations {
                let taken = live(allocation).min(left);
                if taken > 0 {
                    let by_site = if allocation.awaits_release { &mut effect.freed } else { &mut effect.asked };
                    *by_site.entry(allocation.node.clone()).or_default() += taken;
                    left -= taken;
                }
            }
            // Units are cancelled from the top of a line.
            let to = line.ordered - line.cancelled;
            effect.minor += self.price_minor(line.line, to - units, to);
        }
        effect.is_whole = is_whole && effect.units() > 0;
        if effect.is_whole {
            let charges = self.status.order.iter().flat_map(|order| &order.charges);
            let prices = charges.filter_map(|charge| charge.price.as_ref());
            effect.minor += prices.map(|price| Charge::from(price).owed_minor()).sum::<i64>();
        }
        effect
    }

    /// A line's returned but unrefunded units, and the amount due for them, minor units. The amount is their price, capped by what earlier refunds
    /// have left.
    #[must_use]
    pub fn due_for_returns(&self, line: u32) -> (i64, i64) {
        let LineRefunds { shipped, returned, refunded_with_return: refunded, .. } = self.refunds_of(line);
        let units = (returned.min(shipped) - refunded).max(0);
        (units, self.worth_of_returns(line, units))
    }

    /// Amount due for the given number of returned units, minor units.
    #[must_use]
    pub fn worth_of_returns(&self, line: u32, units: i64) -> i64 {
        let LineRefunds { refunded_with_return: refunded, refundable_minor, .. } = self.refunds_of(line);
        self.price_minor(line, refunded, refunded + units).min(refundable_minor).max(0)
    }

    /// Units of a line that the customer has, and that were not refunded ahead of their return.
    #[must_use]
    pub fn kept(&self, line: u32) -> i64 {
        let LineRefunds { shipped, returned, refunded_with_return, .. } = self.refunds_of(line);
        (shipped - returned.max(refunded_with_return)).max(0)
    }

    /// The largest allowance for units of a line that the customer keeps, minor units. Refunds due for returned units take priority.
    #[must_use]
    pub fn allowable_minor(&self, line: u32, units: i64) -> i64 {
        let left = self.refunds_of(line).refundable_minor - self.due_for_returns(line).1;
        self.price_minor(line, 0, units.min(self.kept(line))).min(left).max(0)
    }

    /// The largest allowance on each line and charge, in their order.
    pub fn allowances(&self) -> impl Iterator<Item = Allowance> {
        let lines = self.status.lines.iter().map(|&OrderLineStatus { line, .. }| {
            let quantity = self.kept(line);
            Allowance { line, quantity, charge: 0, minor: self.allowable_minor(line, quantity) }
        });
        let charges = self.refunds.charges.iter();
        lines.chain(charges.map(|of| Allowance {
            charge: of.charge,
            minor: of.refundable_minor,
            ..Allowance::default()
        }))
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::common::v1::OrderHold;
    use stockmesh_proto::common::v1::{ChargeKind, LinePrice, Order, OrderCharge, OrderLine, PaymentTerms, TaxLine};

    use super::*;

    /// Net price with VAT of 20 %.
    fn price(net_minor: i64) -> Option<LinePrice> {
        let tax =
            TaxLine { rate_ppm: 200_000, taxable_minor: net_minor, tax_minor: net_minor / 5, ..TaxLine::default() };
        Some(LinePrice { sales_minor: net_minor, taxes: vec![tax], ..LinePrice::default() })
    }

    #[test]
    fn an_allowance_is_spread_in_proportion_also_when_it_is_resumed() {
        let spread = |minor, most: &[i64]| -> Vec<i64> {
            let most = most.iter().map(|&minor| Allowance { minor, ..Allowance::default() }).collect();
            spread_allowance(minor, most).iter().map(|part| part.minor).collect()
        };
        assert_eq!(spread(4_500, &[3_000, 0, 6_000]), [1_500, 3_000]);
        assert_eq!(spread(100, &[100, 100, 100]), [33, 34, 33]);
        assert_eq!(spread(100 - 33, &[100, 100]), [34, 33]);
        assert_eq!(spread(2_000, &[1_200, 600]), [1_200, 600]);
        assert!(spread(-1, &[100]).is_empty() && spread(100, &[]).is_empty());
    }

    fn allocation(node: &str, quantity: i64, awaits_release: bool) -> Allocation {
        Allocation { node: node.into(), quantity, awaits_release, ..Allocation::default() }
    }

    /// Three mugs for 27.00 and delivery for 3.60. One mug waits for stock, one is planned at the center, one is released to the store.
    fn three_mugs() -> Standing {
        let line = OrderLine { line: 1, quantity: 3, price: price(2_250), ..OrderLine::default() };
        let delivery = OrderCharge { charge: 1, kind: ChargeKind::Delivery.into(), price: price(300) };
        let order = Order {
            lines: vec![line],
            charges: vec![delivery],
            payment_terms: PaymentTerms::Prepaid.into(),
            ..Order::default()
        };
        let status = OrderLineStatus {
            line: 1,
            ordered: 3,
            backordered: 1,
            allocations: vec![allocation("store-1", 1, false), allocation("dc-1", 1, true)],
            ..OrderLineStatus::default()
        };
        let status = OrderStatus { order: Some(order), lines: vec![status], ..OrderStatus::default() };
        Standing { status, refunds: GetRefundsResponse::default() }
    }

    #[test]
    fn what_nobody_has_in_hands_is_cancelled_first() {
        let standing = three_mugs();
        let one = standing.cancel(&[(1, 1)]);
        assert_eq!((one.waiting, one.units(), one.minor, one.is_whole), (1, 1, 900, false));
        let two = standing.cancel(&[(1, 2)]);
        assert_eq!((two.freed.get("dc-1"), two.asked.len(), two.minor), (Some(&1), 0, 1_800));
        assert_eq!(two.lines, BTreeMap::from([(1, 2)]));
        // Delivery goes with the last of the goods.
        let all = standing.cancel(&[]);
        assert_eq!((all.asked.get("store-1"), all.minor, all.is_whole), (Some(&1), 3_060, true));
        assert_eq!(standing.cancel(&[(1, 50)]), all, "no more than there is");
    }

    #[test]
    fn a_site_is_at_work_once_it_has_heard_of_the_order() {
        let mut standing = three_mugs();
        assert_eq!(standing.site_at_work(), Some("store-1"));
        assert_eq!(standing.site_ahead_of_holds(), None);
        for (placed_by, site) in [("", Some("store-1")), ("user/ann", None)] {
            standing.status.holds.push(OrderHold { placed_by: placed_by.into(), ..OrderHold::default() });
            assert_eq!(standing.site_ahead_of_holds(), site);
        }
        standing.status.lines[0].allocations[0].shipped = 1;
        assert_eq!(standing.site_at_work(), None);
        standing.status.lines[0].allocations[0] = allocation("store-1", 1, true);
        assert_eq!(standing.site_at_work(), None);
    }

    #[test]
    fn units_that_are_asked_for_are_not_asked_for_again() {
        let mut standing = three_mugs();
        standing.status.lines[0].allocations[0].cancel_requested = 1;
        assert_eq!(standing.cancel(&[]).units(), 2);
        assert!(!standing.cancel(&[]).is_whole);
    }

    /// Three mugs shipped at 9.00 each and one came back. Earlier, 4.00 was refunded for a scratch.
    #[test]
    fn a_refund_comes_to_what_is_left_of_the_price() {
        let mut standing = three_mugs();
        standing.status.lines[0].backordered = 0;
        standing.status.lines[0].allocations.clear();
        let line = LineRefunds { line: 1, shipped: 3, returned: 1, refundable_minor: 2_700, ..LineRefunds::default() };
        standing.refunds.lines.push(line);
        assert_eq!(standing.due_for_returns(1), (1, 900));
        assert_eq!((standing.kept(1), standing.allowable_minor(1, 1), standing.allowable_minor(1, 9)), (2, 900, 1_800));
        standing.refunds.lines[0].refundable_minor = 2_300;
        assert_eq!((standing.due_for_returns(1), standing.allowable_minor(1, 2)), ((1, 900), 1_400));
        standing.refunds.lines[0].refundable_minor = 700;
        assert_eq!((standing.due_for_returns(1), standing.allowable_minor(1, 2)), ((1, 700), 0));
        assert_eq!(standing.cancel(&[]), Cancelling::default(), "all of it has left");
    }
}

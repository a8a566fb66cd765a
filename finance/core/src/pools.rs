//! Portfolio estimates, made over many sales: expected returns, and the remaining value of gift cards and points. Pure arithmetic.
//!
//! Must not know: entries, accounts, documents.

use serde::{Deserialize, Serialize};
use stockmesh_types::{Currency, LegalEntity, share};

use crate::settings::{ReturnTerms, WHOLE_PPM};

/// Expected returns of a channel's sales.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReturnsPool {
    /// Legal entity.
    pub entity: LegalEntity,
    /// Sales channel.
    pub channel: String,
    /// Currency.
    pub currency: Currency,
    /// Expected refunds, tax excluded, minor units.
    pub refund_minor: i64,
    /// Value of the goods, minor units.
    pub goods_minor: i64,
    /// Unposted fractions of both amounts, millionths of a minor unit. They keep many small sales from being rounded away.
    pub rest: (i64, i64),
}

impl ReturnsPool {
    /// An empty estimate.
    #[must_use]
    pub fn new(entity: LegalEntity, channel: &str, currency: Currency) -> Self {
        Self { entity, channel: channel.to_owned(), currency, refund_minor: 0, goods_minor: 0, rest: (0, 0) }
    }

    /// Adds the share of a sale that is expected back. The share applies to the price, and to the cost of the goods less the cost of recovery.
    pub fn expect(&mut self, terms: &ReturnTerms, net_minor: i64, cost_minor: i64) -> (i64, i64) {
        let kept = i64::from(WHOLE_PPM) - i64::from(terms.recovery_cost_ppm.min(WHOLE_PPM));
        let worth = share(cost_minor, 0, kept, i64::from(WHOLE_PPM));
        let refund = part_of(net_minor, terms.rate_ppm, &mut self.rest.0);
        let goods = part_of(worth, terms.rate_ppm, &mut self.rest.1);
        self.refund_minor += refund;
        self.goods_minor += goods;
        (refund, goods)
    }

    /// Deducts arrived returns, up to the expected amount, and a proportional value of goods.
    pub fn arrive(&mut self, net_minor: i64) -> (i64, i64) {
        let refund = net_minor.min(self.refund_minor).max(0);
        if refund == 0 {
            return (0, 0);
        }
        let goods = share(self.goods_minor, 0, refund, self.refund_minor);
        self.refund_minor -= refund;
        self.goods_minor -= goods;
        (refund, goods)
    }

    /// Replaces the estimate, and returns the decrease.
    pub fn estimate(&mut self, refund_minor: i64, goods_minor: i64) -> (i64, i64) {
        let less = (self.refund_minor - refund_minor, self.goods_minor - goods_minor);
        (self.refund_minor, self.goods_minor, self.rest) = (refund_minor, goods_minor, (0, 0));
        less
    }
}

/// Parts per million of an amount in whole minor units. The remainder goes to the next amount.
fn part_of(amount_minor: i64, rate_ppm: u32, rest: &mut i64) -> i64 {
    let exact = i128::from(amount_minor) * i128::from(rate_ppm) + i128::from(*rest);
    let (whole, left) = (exact.div_euclid(i128::from(WHOLE_PPM)), exact.rem_euclid(i128::from(WHOLE_PPM)));
    *rest = i64::try_from(left).unwrap_or(0);
    i64::try_from(whole).unwrap_or(i64::MAX)
}

/// A program of gift cards (counted in minor units) or loyalty points. Their price is earned in the ratio of actual use to total expected use (IFRS
/// 15.B46).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Program {
    /// Legal entity.
    pub entity: LegalEntity,
    /// Last part of its account.
    pub program: String,
    /// Currency.
    pub currency: Currency,
    /// Given out.
    pub issued: i64,
    /// Used.
    pub used: i64,
    /// Lapsed.
    pub expired: i64,
    /// Price of all units issued, tax excluded, minor units.
    pub paid_minor: i64,
    /// Part of the price that is earned, minor units.
    pub earned_minor: i64,
}

impl Program {
    /// A program without units.
    #[must_use]
    pub fn new(entity: LegalEntity, program: &str, currency: Currency) -> Self {
        let program = program.to_owned();
        Self { entity, program, currency, issued: 0, used: 0, expired: 0, paid_minor: 0, earned_minor: 0 }
    }

    /// Units that can still be used.
    #[must_use]
    pub fn left(&self) -> i64 {
        self.issued - self.used - self.expired
    }

    /// Liability: the price that is not earned yet, minor units.
    #[must_use]
    pub fn owed_minor(&self) -> i64 {
        self.paid_minor - self.earned_minor
    }

    /// Counts issued units and their price.
    pub fn issue(&mut self, units: i64, paid_minor: i64) {
        self.issued += units;
        self.paid_minor += paid_minor;
    }

    /// Counts used and lapsed units, and returns the price that they earn. `breakage_ppm` of all units are never used.
    pub fn settle(&mut self, used: i64, expired: i64, breakage_ppm: u32) -> i64 {
        self.used += used;
        self.expired += expired;
        if self.issued == 0 {
            return 0;
        }
        let asked_for = i64::from(WHOLE_PPM) - i64::from(breakage_ppm.min(WHOLE_PPM));
        let expected = share(self.issued, 0, asked_for, i64::from(WHOLE_PPM)).max(self.used);
        let by_use = if expected == 0 { 0 } else { share(self.paid_minor, 0, self.used, expected) };
        // Units that can't be used any more are not owed, however many were expected to be used.
        let gone = share(self.paid_minor, 0, self.used + self.expired, self.issued);
        let earned = by_use.max(gone);
        let more = earned - self.earned_minor;
        self.earned_minor = earned;
        more
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn uk() -> LegalEntity {
        LegalEntity::new("uk").unwrap()
    }

    fn gbp() -> Currency {
        Currency::new("GBP").unwrap()
    }

    #[test]
    fn small_sales_are_expected_back_too() {
        // 3 % of 0.20 is 0.6 pence: of 100 such sales 60 pence are expected back, and 40 of 60 pence that their goods cost, less a tenth.
        let terms = ReturnTerms { rate_ppm: 30_000, recovery_cost_ppm: 100_000 };
        let mut pool = ReturnsPool::new(uk(), "web", gbp());
        for _ in 0..100 {
            pool.expect(&terms, 20, 10);
        }
        // 10 less a tenth is 9; 3 % of 900 is 27.
        assert_eq!((pool.refund_minor, pool.goods_minor), (60, 27));
        assert_eq!(pool.arrive(20), (20, 9));
        assert_eq!(pool.arrive(50), (40, 18));
        assert_eq!(pool.arrive(50), (0, 0));
        assert_eq!(pool.estimate(7, 3), (-7, -3));
    }

    #[test]
    fn cards_are_earned_as_they_are_used() {
        let mut cards = Program::new(uk(), "Main", gbp());
        cards.issue(10_000, 10_000);
        // A tenth is never asked for: half of the other 90.00 is half of all.
        assert_eq!(cards.settle(4_500, 0, 100_000), 5_000);
        // The units that lapse were expected to.
        assert_eq!(cards.settle(0, 500, 100_000), 0);
        assert_eq!(cards.settle(4_500, 0, 100_000), 5_000);
        // More is asked for than was expected: nothing is owed for it any more.
        assert_eq!(cards.settle(500, 0, 100_000), 0);
        assert_eq!((cards.left(), cards.owed_minor()), (0, 0));
    }

    #[test]
    fn without_breakage_what_lapses_is_earned_at_once() {
        let mut cards = Program::new(uk(), "Main", gbp());
        cards.issue(10_000, 10_000);
        assert_eq!(cards.settle(0, 3_000, 0), 3_000);
        assert_eq!(cards.settle(7_000, 0, 0), 7_000);
    }
}

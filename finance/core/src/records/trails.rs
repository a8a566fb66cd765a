//! Whereabouts of goods that left stock, so that a late cost can follow them.
//!
//! Each cost layer has its own *trail*, the record of where its units went. Items valued at the weighted average also have a pool for each cell (one
//! stock key at one node). In a pool, a late cost of one receipt is spread over all units that were on hand since that receipt.

use serde::{Deserialize, Serialize};
use stockmesh_types::share;

use super::{CellKey, IssueId, is_zero};

/// Where units of an issue came from, and which late costs their value includes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Origin {
    /// Consecutive units of one layer.
    Layer {
        /// Its number.
        number: u64,
        /// Position of the first unit in the layer.
        at: i64,
        /// Late costs of the whole layer whose share the units' value already includes, minor units.
        late_minor: i64,
    },
    /// Units valued at the mean of all units on hand.
    Pool {
        /// When they left.
        at: PoolPlace,
        /// Units that were on hand, these included.
        units: i64,
        /// Number of the pool's late costs whose share the units' value already includes.
        lates: u64,
    },
}

impl Origin {
    /// Origin of the units after the first `skipped`.
    #[must_use]
    pub fn behind(self, skipped: i64) -> Self {
        match self {
            Self::Layer { number, at, late_minor } => Self::Layer { number, at: at + skipped, late_minor },
            pool @ Self::Pool { .. } => pool,
        }
    }
}

/// Fixed-point 100 % for shares of a pool's value.
pub const WHOLE: u64 = 1_000_000_000_000_000_000;
/// Remaining share at which a pool begins a new round: a billionth.
const SPENT: u64 = WHOLE / 1_000_000_000;

/// A moment in the life of a pool.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PoolPlace {
    /// How often the pool had been empty before.
    pub round: u64,
    /// Number of earlier withdrawals.
    pub takings: u64,
    /// Remaining share, out of [`WHOLE`], of a value that was in the pool when the round began.
    pub left: u64,
}

/// Stock of an item at the weighted average: units on hand whose value is final.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pool {
    /// Units.
    pub units: i64,
    /// Their value, minor units.
    pub value_minor: i64,
    /// Now.
    pub now: PoolPlace,
    /// Number of issues recorded for the pool.
    pub notes: u64,
    /// Number of the pool's late costs.
    pub lates: u64,
    /// The item's valuation method changed: layers have their own values again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ended: bool,
}

impl Default for Pool {
    fn default() -> Self {
        let now = PoolPlace { round: 0, takings: 0, left: WHOLE };
        Self { units: 0, value_minor: 0, now, notes: 0, lates: 0, ended: false }
    }
}

impl Pool {
    /// Begins a new round with no units. Late costs of goods that left earlier do not affect later goods.
    pub fn begin(&mut self) {
        let now = PoolPlace { round: self.now.round + 1, left: WHOLE, ..self.now };
        *self = Self { units: 0, value_minor: 0, now, ended: false, ..*self };
    }

    /// Removes units from the pool at the given value.
    pub fn take(&mut self, taken: i64, value_minor: i64) {
        if taken == 0 {
            return;
        }
        let rest = u128::from(self.now.left) * u128::from((self.units - taken).unsigned_abs())
            / u128::from(self.units.max(1).unsigned_abs());
        self.units -= taken;
        self.value_minor -= value_minor;
        self.now.takings += 1;
        self.now.left = u64::try_from(rest).unwrap_or(WHOLE);
        if self.now.left <= SPENT {
            self.now = PoolPlace { round: self.now.round + 1, takings: self.now.takings, left: WHOLE };
        }
    }
}

impl PoolPlace {
    /// Part of a value added at this moment that remains at a later moment.
    #[must_use]
    pub fn left_at(&self, later: &Self, value_minor: i64) -> i64 {
        if self.round == later.round { scaled(value_minor, (later.left, self.left), (1, 1)) } else { 0 }
    }
}

/// `value * left / of * units / all`, rounded half up.
fn scaled(value: i64, (left, of): (u64, u64), (units, all): (i64, i64)) -> i64 {
    // Thousandths of a minor unit, so that what many units share is not rounded before it is shared.
    let there = i128::from(value) * 1_000 * i128::from(left) / i128::from(of.max(1));
    let (exact, whole) = (there * i128::from(units), 1_000 * i128::from(all.max(1)));
    i64::try_from((2 * exact + whole).div_euclid(2 * whole)).unwrap_or(0)
}

/// A late cost of a pool.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PoolLate {
    /// When the goods concerned joined the pool.
    pub since: PoolPlace,
    /// Minor units.
    pub amount_minor: i64,
}

impl PoolLate {
    /// Share of this cost for units that left at a moment when `all` units were on hand.
    #[must_use]
    pub fn part(&self, at: &PoolPlace, (units, all): (i64, i64)) -> i64 {
        let there = self.since.round == at.round && self.since.takings <= at.takings;
        if there { scaled(self.amount_minor, (at.left, self.since.left), (units, all)) } else { 0 }
    }
}

/// Late costs of a pool, in the order in which they came: [`PAGE`] on a page.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PoolLates {
    /// Late costs.
    pub lates: Vec<PoolLate>,
}

impl PoolLates {
    /// Share of this page's late costs, after the first `known`, for units that left at a given moment.
    #[must_use]
    pub fn part(&self, known: u64, at: &PoolPlace, units: (i64, i64)) -> i64 {
        let skipped = usize::try_from(known).unwrap_or(usize::MAX);
        self.lates.iter().skip(skipped).map(|late| late.part(at, units)).sum()
    }
}

/// Issues of a pool that late costs must follow, in the order recorded: [`PAGE`] on a page.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PoolNotes {
    /// Issues.
    pub issues: Vec<IssueId>,
}

/// Late costs, or issues, on a page.
pub const PAGE: u64 = 64;

/// Where a layer joined its pool.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Joined {
    /// Time.
    pub at: PoolPlace,
    /// First unit of the layer that joined; earlier units had already left.
    pub from: i64,
    /// Number of issues recorded for the pool before that.
    pub notes: u64,
}

/// Whereabouts of a layer's units, and costs that came late.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trail {
    /// Units that the layer had; 0: not known yet.
    pub quantity: i64,
    /// Costs that came after its value was final, minor units.
    pub late_minor: i64,
    /// Issues that took from the layer, and that late costs must follow.
    pub issues: Vec<IssueId>,
    /// Units at its end that were taken back from their receipt.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub back: i64,
    /// Number of reversed units that never arrived. They bear no cost.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub never_came: i64,
    /// Where the layer joined its pool, for items at the weighted average.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub joined: Option<Joined>,
}

impl Trail {
    /// End of the layer's units, excluding units reversed from the receipt.
    #[must_use]
    pub fn end(&self) -> i64 {
        self.quantity - self.back
    }

    /// Scales a cost of the units that really arrived up to all of the layer's units, so that each unit's share is right.
    #[must_use]
    pub fn over_all(&self, amount_minor: i64) -> i64 {
        let came = i128::from(self.quantity - self.never_came);
        if self.never_came == 0 || came <= 0 {
            return amount_minor;
        }
        let exact = i128::from(amount_minor) * i128::from(self.quantity);
        i64::try_from((2 * exact + came).div_euclid(2 * came)).unwrap_or(amount_minor)
    }

    /// Share of units `from..to` in the late costs beyond `known_minor`, which their value already includes.
    #[must_use]
    pub fn part(&self, from: i64, to: i64, known_minor: i64) -> i64 {
        if self.quantity == 0 || to > self.quantity {
            return 0;
        }
        share(self.late_minor, from, to, self.quantity) - share(known_minor, from, to, self.quantity)
    }
}

/// A return or passage of an issue's units.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Follower {
    /// Sequence number among all followers. Goods that this follower brought can only have later followers.
    pub number: u64,
    /// Its id.
    pub id: String,
}

/// Record key of a layer's trail.
#[must_use]
pub fn trail_key(cell: &CellKey, layer: u64) -> String {
    format!("trail:{}:{}:{layer}", cell.node, cell.stock_key)
}

/// Record key of a page of a pool's issues.
#[must_use]
pub fn pool_notes_key(cell: &CellKey, page: u64) -> String {
    format!("pool-notes:{}:{}:{page}", cell.node, cell.stock_key)
}

/// Record key of a page of a pool's late costs.
#[must_use]
pub fn pool_lates_key(cell: &CellKey, page: u64) -> String {
    format!("pool-lates:{}:{}:{page}", cell.node, cell.stock_key)
}

/// Series of [`Follower::number`].
pub const FOLLOWERS: &str = "series:followers";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_late_cost_leaves_a_pool_as_the_goods_do() {
        // Ten units, of which one leaves, then three of nine; ten more come, and eight of sixteen leave.
        let mut pool = Pool { units: 10, ..Pool::default() };
        let start = pool.now;
        let late = PoolLate { since: start, amount_minor: 1_000 };
        let mut gone = 0;
        for (taken, on_hand, part) in [(1, 10, 100), (3, 9, 300), (8, 16, 300)] {
            pool.units = on_hand;
            assert_eq!(late.part(&pool.now, (taken, on_hand)), part);
            pool.take(taken, 0);
            gone += part;
        }
        assert_eq!((start.left_at(&pool.now, 1_000), pool.units), (1_000 - gone, 8));
        // A pool that was empty passes nothing on.
        pool.take(8, 0);
        assert_eq!((start.left_at(&pool.now, 1_000), late.part(&pool.now, (1, 1))), (0, 0));
    }

    #[test]
    fn a_pool_begins_anew_when_next_to_nothing_is_left() {
        let mut pool = Pool::default();
        for _ in 0..40 {
            pool.units = 2;
            pool.take(1, 0);
        }
        assert_eq!(pool.now.round, 1);
        assert!(pool.now.left > SPENT);
    }
}

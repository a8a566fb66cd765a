//! Whereabouts of goods that left stock: a late cost follows them.
//!
//! A layer has a trail of its own. Items at the weighted average have a pool for each cell too. A cost of one receipt is spread over all
//! units that were on hand since that receipt.

use serde::{Deserialize, Serialize};
use stockmesh_types::share;

use super::{CellKey, IssueId, is_zero};

/// Where units of an issue came from, and which late costs their value has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Origin {
    /// Units of one layer, from the first on.
    Layer {
        /// Its number.
        number: u64,
        /// The layer's unit that the first of them is.
        at: i64,
        /// Late costs of the whole layer that their value has its share of, minor units.
        late_minor: i64,
    },
    /// Units at the mean of all that were on hand.
    Pool {
        /// When they left.
        at: PoolPlace,
        /// Units that were on hand, these included.
        units: i64,
        /// Late costs of the pool that their value has its share of: how many there were.
        lates: u64,
    },
}

impl Origin {
    /// The same of units behind the first `skipped`.
    #[must_use]
    pub fn behind(self, skipped: i64) -> Self {
        match self {
            Self::Layer { number, at, late_minor } => Self::Layer { number, at: at + skipped, late_minor },
            pool @ Self::Pool { .. } => pool,
        }
    }
}

/// All of a value that is in a pool.
pub const WHOLE: u64 = 1_000_000_000_000_000_000;
/// Share of a value at which a pool begins anew: a billionth.
const SPENT: u64 = WHOLE / 1_000_000_000;

/// A moment in the life of a pool.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PoolPlace {
    /// How often the pool had been empty before.
    pub round: u64,
    /// Takings before it.
    pub takings: u64,
    /// Share of [`WHOLE`] that is left now of a value that was there when the round began.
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
    /// Issues that are noted in it.
    pub notes: u64,
    /// Late costs that came to it.
    pub lates: u64,
    /// The item is valued otherwise since: layers have their own values.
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
    /// Begins with no units. Late costs of goods that left before do not concern later ones.
    pub fn begin(&mut self) {
        let now = PoolPlace { round: self.now.round + 1, left: WHOLE, ..self.now };
        *self = Self { units: 0, value_minor: 0, now, ended: false, ..*self };
    }

    /// Takes units out at a value, of all that are on hand.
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
    /// Share of a value that came in at this moment which is left at a later one.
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
    /// When the goods came that it is about.
    pub since: PoolPlace,
    /// Minor units.
    pub amount_minor: i64,
}

impl PoolLate {
    /// The share of units that left at a moment, `all` being on hand.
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
    /// Share of units that left at a moment in late costs behind the first `known` of the page.
    #[must_use]
    pub fn part(&self, known: u64, at: &PoolPlace, units: (i64, i64)) -> i64 {
        let skipped = usize::try_from(known).unwrap_or(usize::MAX);
        self.lates.iter().skip(skipped).map(|late| late.part(at, units)).sum()
    }
}

/// Issues of a pool whose units went on, in the order in which that became known: [`PAGE`] on a page.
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
    /// The first of its units that did: those before it had left.
    pub from: i64,
    /// Issues that were noted in the pool before.
    pub notes: u64,
}

/// Whereabouts of a layer's units, and costs that came late.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trail {
    /// Units that the layer had; 0: not known yet.
    pub quantity: i64,
    /// Costs that came after its value was final, minor units.
    pub late_minor: i64,
    /// Issues that took from it, and whose units went on.
    pub issues: Vec<IssueId>,
    /// Units at its end that were taken back from their receipt.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub back: i64,
    /// The part of them that had never come: no cost is theirs.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub never_came: i64,
    /// Of items at the weighted average.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub joined: Option<Joined>,
}

impl Trail {
    /// Where its units end that are still there, or left as others do.
    #[must_use]
    pub fn end(&self) -> i64 {
        self.quantity - self.back
    }

    /// A cost of the units that came, as it is of all of them: so that the share of each unit is right.
    #[must_use]
    pub fn over_all(&self, amount_minor: i64) -> i64 {
        let came = i128::from(self.quantity - self.never_came);
        if self.never_came == 0 || came <= 0 {
            return amount_minor;
        }
        let exact = i128::from(amount_minor) * i128::from(self.quantity);
        i64::try_from((2 * exact + came).div_euclid(2 * came)).unwrap_or(amount_minor)
    }

    /// The share of units `from..to` in late costs beyond those that they have.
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
    /// Its place among all of them: goods that it brought are followed by later ones.
    pub number: u64,
    /// Its id.
    pub id: String,
}

/// Names the id of a layer's trail.
#[must_use]
pub fn trail_key(cell: &CellKey, layer: u64) -> String {
    format!("trail:{}:{}:{layer}", cell.node, cell.stock_key)
}

/// Names the id of a page of a pool's issues.
#[must_use]
pub fn pool_notes_key(cell: &CellKey, page: u64) -> String {
    format!("pool-notes:{}:{}:{page}", cell.node, cell.stock_key)
}

/// Names the id of a page of a pool's late costs.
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

//! The table of grant policies, which say how many units nodes keep back for their counters. It also holds the counter sales from which new policies
//! are proposed.

use stockmesh_types::Quantity;

use crate::cow::CowMap;

/// Policies in force, and the sales that measure them.
#[derive(Clone, Debug, Default)]
pub(crate) struct PolicyState {
    /// Grows by one with every change.
    version: u64,
    policies: CowMap<Scope, Kept, 32>,
    /// Counter sales by cell `(key, node)`.
    velocities: CowMap<(u32, u32), Velocity, 64>,
}

impl PolicyState {
    pub fn version(&self) -> u64 {
        self.version
    }

    pub fn policies(&self) -> &CowMap<Scope, Kept, 32> {
        &self.policies
    }

    pub fn velocities(&self) -> &CowMap<(u32, u32), Velocity, 64> {
        &self.velocities
    }

    /// Sets a policy of the latest version; returns the previous policy. Policies are replaced, never removed.
    pub fn set(&mut self, scope: Scope, kept: Kept) -> Option<Kept> {
        self.version = self.version.max(kept.version);
        self.policies.insert(scope, kept)
    }

    pub fn set_velocity(&mut self, cell: (u32, u32), velocity: Velocity) {
        self.velocities.insert(cell, velocity);
    }
}

/// Cells that a policy concerns.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Scope {
    pub nodes: NodeScope,
    pub items: ItemScope,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum NodeScope {
    /// Number of the kind.
    Kind(i32),
    /// Dense index.
    Node(u32),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ItemScope {
    /// ABC class of the item; 0: every item without a more specific policy.
    Segment(u8),
    /// Dense index of a stock key.
    Key(u32),
}

/// Units that nodes keep back.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Kept {
    pub floor: Quantity,
    pub walk_in_reserve: Quantity,
    pub version: u64,
}

impl Kept {
    pub fn units(self) -> Quantity {
        self.floor + self.walk_in_reserve
    }
}

/// Counter sales of one cell: a moving average over days.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Velocity {
    /// Days since 1970 of `today`.
    pub day: i64,
    /// Units sold on that day so far.
    pub today: Quantity,
    /// Average of the days before, thousandths of a unit a day; each new day weighs an eighth.
    pub average_milli: i64,
}

impl Velocity {
    /// Advances the average to `day`.
    pub fn at(mut self, day: i64) -> Self {
        let mut passed = (day - self.day).max(0);
        // After some months without a sale nothing is left of the average.
        while passed > 0 && (self.today > 0 || self.average_milli > 0) {
            self.average_milli += (self.today.saturating_mul(1_000) - self.average_milli) / 8;
            // A remainder below the rounding goes as well.
            if self.today == 0 && self.average_milli < 8 {
                self.average_milli = 0;
            }
            self.today = 0;
            passed -= 1;
        }
        self.day = self.day.max(day);
        self
    }
}

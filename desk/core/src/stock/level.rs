//! Units by state, and the figures that follow from them: available, cover, and whether stock is low.
//!
//! Must not know: the causes of changes.

use std::ops::{AddAssign, SubAssign};

use stockmesh_types::Quantity;

/// Period of [`Level::sold`].
pub const SALES_DAYS: i64 = 28;
/// Without a minimum, stock is low when it covers fewer days.
const LOW_COVER_DAYS: i64 = 7;

/// Physical state of units at a site.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// Fit for sale. Picked and packed units are sellable until they leave.
    Sellable,
    /// Not fit for sale.
    Damaged,
    /// Held for a decision.
    Quarantined,
    /// Returned, and not inspected.
    ReturnPending,
    /// Arrived, and held until a difference from the order is decided.
    InReceiving,
    /// Returned, and set aside to be refurbished, liquidated or sent to the supplier.
    InDisposition,
}

impl State {
    /// Name in tables and in the API.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Sellable => "sellable",
            Self::Damaged => "damaged",
            Self::Quarantined => "quarantined",
            Self::ReturnPending => "return_pending",
            Self::InReceiving => "in_receiving",
            Self::InDisposition => "in_disposition",
        }
    }
}

/// Base units in each [`State`], with the claims on the sellable ones; or a change of these.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Units {
    /// Negative after sales beyond the recorded stock. A node's `on_hand - sold_ahead`, so changes add up in any order.
    pub sellable: Quantity,
    /// In [`State::Damaged`].
    pub damaged: Quantity,
    /// In [`State::Quarantined`].
    pub quarantined: Quantity,
    /// In [`State::ReturnPending`].
    pub return_pending: Quantity,
    /// In [`State::InReceiving`].
    pub in_receiving: Quantity,
    /// In [`State::InDisposition`].
    pub in_disposition: Quantity,
    /// Claimed by orders and transfers that the site has accepted and not shipped.
    pub allocated: Quantity,
    /// Claimed by carts, and by orders that the site has not been told of.
    pub reserved: Quantity,
}

impl Units {
    /// Units at the site, in any state.
    #[must_use]
    pub fn on_hand(&self) -> Quantity {
        self.sellable + self.damaged + self.quarantined + self.return_pending + self.in_receiving + self.in_disposition
    }

    /// Sellable units that nobody claims; negative when more are claimed.
    #[must_use]
    pub fn available(&self) -> Quantity {
        self.sellable - self.allocated - self.reserved
    }

    pub(super) fn in_state(&mut self, state: State) -> &mut Quantity {
        match state {
            State::Sellable => &mut self.sellable,
            State::Damaged => &mut self.damaged,
            State::Quarantined => &mut self.quarantined,
            State::ReturnPending => &mut self.return_pending,
            State::InReceiving => &mut self.in_receiving,
            State::InDisposition => &mut self.in_disposition,
        }
    }

    fn add_times(&mut self, other: Self, factor: Quantity) {
        let Self { sellable, damaged, quarantined, return_pending, in_receiving, in_disposition, allocated, reserved } =
            other;
        self.sellable += factor * sellable;
        self.damaged += factor * damaged;
        self.quarantined += factor * quarantined;
        self.return_pending += factor * return_pending;
        self.in_receiving += factor * in_receiving;
        self.in_disposition += factor * in_disposition;
        self.allocated += factor * allocated;
        self.reserved += factor * reserved;
    }
}

impl AddAssign for Units {
    fn add_assign(&mut self, other: Self) {
        self.add_times(other, 1);
    }
}

impl SubAssign for Units {
    fn sub_assign(&mut self, other: Self) {
        self.add_times(other, -1);
    }
}

/// Whether there is enough of an item.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    /// Nothing is available, although the item sells, is claimed, is backordered or has a minimum.
    Out,
    /// Less is available than the minimum or, without one, than a week's sales.
    Low,
    /// Enough is available.
    Fine,
    /// Nothing is available, and nothing is needed.
    Inactive,
}

impl Status {
    /// Name in tables.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Out => "out",
            Self::Low => "low",
            Self::Fine => "fine",
            Self::Inactive => "inactive",
        }
    }
}

/// Stock of an item at a site, or its total over all sites.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Level {
    /// Units of all grades, owners and shelf-life classes.
    pub units: Units,
    /// Units still to arrive by purchase orders and released transfers.
    pub incoming: Quantity,
    /// Units sold in the last 28 days.
    pub sold: Quantity,
    /// Further units that a new item would have sold, had it been on sale for all of those days.
    pub extrapolated: Quantity,
    /// Units for which orders wait. Only a total has them, because a backorder belongs to no site.
    pub backordered: Quantity,
    /// Set by a person; 0: the item is not needed here. A total has none.
    pub minimum: Option<Quantity>,
    /// The site was declared lost: its units stay on record, and none is available.
    pub is_lost: bool,
    /// Derived.
    pub available: Quantity,
    /// Derived: stock is low below this many 28ths of a unit. Unrounded, so that the needs of sites add up.
    pub need: i64,
}

impl Level {
    /// A site's level with its derived fields brought up to date.
    #[must_use]
    pub fn derived(self) -> Self {
        if self.is_lost {
            return Self { available: 0, need: 0, ..self };
        }
        // An order that takes the last unit counts as a sale only later.
        let is_claimed = self.units.allocated + self.units.reserved > 0;
        let by_sales = ((self.sold + self.extrapolated) * LOW_COVER_DAYS).max(is_claimed.into());
        let need = self.minimum.map_or(by_sales, |minimum| minimum * SALES_DAYS);
        Self { available: self.units.available(), need, ..self }
    }

    /// Sets the recent sales of an item that has been on sale for `days`, today included.
    pub fn set_sold(&mut self, sold: Quantity, days: i64) {
        (self.sold, self.extrapolated) = (sold, sold * SALES_DAYS / days.clamp(1, SALES_DAYS) - sold);
    }

    /// A total after one of its sites has changed.
    #[must_use]
    pub fn replacing(mut self, before: &Self, after: &Self) -> Self {
        self.units += after.units;
        self.units -= before.units;
        self.incoming += after.incoming - before.incoming;
        self.sold += after.sold - before.sold;
        self.extrapolated += after.extrapolated - before.extrapolated;
        self.available += after.available - before.available;
        self.need += after.need - before.need;
        self
    }

    /// Compares the available units with the need and the backorders.
    #[must_use]
    pub fn status(&self) -> Status {
        let need = self.need.saturating_add(self.backordered.saturating_mul(SALES_DAYS));
        match (self.available > 0, need > 0) {
            (false, true) => Status::Out,
            (false, false) => Status::Inactive,
            (true, _) if self.available * SALES_DAYS < need => Status::Low,
            (true, _) => Status::Fine,
        }
    }

    /// Whole days that the available units last at the recent rate of sales; `None`: not known, because nothing sells.
    #[must_use]
    pub fn cover_days(&self) -> Option<i64> {
        match self.status() {
            Status::Out => Some(0),
            Status::Low | Status::Fine => (self.available * SALES_DAYS).checked_div(self.sold + self.extrapolated),
            Status::Inactive => None,
        }
    }
}

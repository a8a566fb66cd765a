//! Rules for taking units from stock: which lots may be taken, and whether serial numbers must be named.
//!
//! Must not know: the command that takes them.

use stockmesh_types::BusinessDate;

/// Rule for taking units.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TakeRule {
    /// Lots that expire before this date are not taken; `None`: any lot may be taken.
    pub not_expired_on: Option<BusinessDate>,
    /// A named lot must be the first of the remaining lots to expire.
    pub first_expired_first: bool,
    /// Serialised items must have their numbers named.
    pub needs_serials: bool,
}

impl TakeRule {
    /// Units that move within the site, or leave other than to a customer: any lot, serial numbers named.
    pub const WITHIN: Self = Self { not_expired_on: None, first_expired_first: false, needs_serials: true };
    /// A past event that is only recorded, such as a till sale or missing units. No lot or serial number is refused.
    pub const RECORDED: Self = Self { not_expired_on: None, first_expired_first: false, needs_serials: false };

    /// Units for a customer: not expired, first expired first out, serial numbers named.
    #[must_use]
    pub fn for_customer(today: BusinessDate) -> Self {
        Self { not_expired_on: Some(today), first_expired_first: true, needs_serials: true }
    }
}

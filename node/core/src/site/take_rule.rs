//! Rules for taking units.
//!
//! Must not know: the command that takes them.

use stockmesh_types::BusinessDate;

/// Rule for a taking.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TakeRule {
    /// Lots whose last day is before this one are not taken; `None`: any lot is.
    pub not_expired_on: Option<BusinessDate>,
    /// A lot that is named must be the first to expire of those that are left.
    pub first_expired_first: bool,
    /// Items with serial numbers must have them named.
    pub needs_serials: bool,
}

impl TakeRule {
    /// Units within the site, or that leave it other than to a customer: any lot, serial numbers named.
    pub const WITHIN: Self = Self { not_expired_on: None, first_expired_first: false, needs_serials: true };
    /// An event of the past that is only recorded (a sale at a till, units that are not to be found): nothing is refused for its
    /// lot or serial number.
    pub const RECORDED: Self = Self { not_expired_on: None, first_expired_first: false, needs_serials: false };

    /// Units for a customer: not expired, first expired first out, serial numbers named.
    #[must_use]
    pub fn for_customer(today: BusinessDate) -> Self {
        Self { not_expired_on: Some(today), first_expired_first: true, needs_serials: true }
    }
}

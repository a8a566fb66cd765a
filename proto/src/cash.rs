//! Computes the expected amount of a counted cash drawer, and the difference from the count. The node and finance both use this code.

use crate::feed::v1::DrawerCounted;

impl DrawerCounted {
    /// Amount that should be in the drawer, minor units.
    #[must_use]
    pub fn expected_minor(&self) -> i64 {
        let comes = [self.float_minor, self.sales_minor, self.paid_in_minor].into_iter().fold(0, i64::saturating_add);
        comes.saturating_sub(self.refunds_minor).saturating_sub(self.paid_out_minor)
    }

    /// Counted amount minus expected amount, in minor units; negative when money is missing.
    #[must_use]
    pub fn difference_minor(&self) -> i64 {
        self.counted_minor.saturating_sub(self.expected_minor())
    }
}

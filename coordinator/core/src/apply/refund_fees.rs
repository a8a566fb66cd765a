//! Restocking fees: a full refund for returned goods is reduced by a fee, which depends on the reason for the return.
//!
//! Must not know: which return reasons exist, and the fee of each. The fee comes with the command, or with the fact of a node.

use stockmesh_types::Reject;

use super::refund_price::Asked;
use crate::State;

impl State {
    /// Sets the amount of a refund with a fee: the amount due less the fee. The fee is rounded down.
    pub(super) fn keep_fee(&self, asked: &mut Asked<'_>) -> Result<(), Reject> {
        if asked.fee_ppm == 0 || asked.amount_minor != 0 || !asked.with_return {
            return Ok(());
        }
        let due_minor = self.price_refund(asked)?.money.minor;
        let fee = i128::from(due_minor) * i128::from(asked.fee_ppm.min(999_999)) / 1_000_000;
        asked.amount_minor = due_minor - i64::try_from(fee).unwrap_or(0);
        Ok(())
    }
}

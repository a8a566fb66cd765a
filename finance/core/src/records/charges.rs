//! Records of an order's refunds, and of its charges other than goods (such as delivery). Both are part of the order's balance (its *account*).

use serde::{Deserialize, Serialize};
use stockmesh_types::{LegalEntity, SoldLine};

use super::Price;

/// State of a charge.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ChargeState {
    /// Nothing of its order has shipped yet.
    #[default]
    Open,
    /// It is revenue of this legal entity, which shipped first.
    Earned(LegalEntity),
    /// The order was cancelled.
    Cancelled,
}

/// A charge of an order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SaleCharge {
    /// Number within the order.
    pub charge: u32,
    /// Name on invoices: `delivery`.
    pub name: String,
    /// Price.
    pub price: Price,
    /// State.
    pub state: ChargeState,
    /// Refunds of it, minor units.
    #[serde(default, skip_serializing_if = "super::is_zero")]
    pub refunded_minor: i64,
    /// Posted vouchers that lower it, and that the coordinator has not counted as refunds yet, minor units.
    #[serde(default, skip_serializing_if = "super::is_zero")]
    pub uncounted_minor: i64,
}

/// Refunds of a line. Their taxes are those of the line, in the same order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LineRefunds {
    /// Units that came back and whose refund was committed.
    pub units: i64,
    /// Sum of these refunds.
    pub given: Price,
    /// Restocking fees that were kept of them.
    pub fees: Price,
    /// Refunds for goods that the customer keeps.
    pub allowed: Price,
}

impl LineRefunds {
    /// Whether there are none.
    #[must_use]
    pub fn is_none(&self) -> bool {
        *self == Self::default()
    }
}

impl SaleCharge {
    /// The charge as a line of one unit, which ships with the first goods.
    pub(crate) fn account(&self) -> SoldLine {
        let charge = self.price.charge();
        SoldLine {
            allowed: charge.portion(self.refunded_minor),
            charge,
            ordered: 1,
            shipped: i64::from(matches!(self.state, ChargeState::Earned(_))),
            cancelled: i64::from(self.state == ChargeState::Cancelled),
            ..SoldLine::default()
        }
    }

    /// Like [`Self::account`], as a further voucher must see it.
    pub(crate) fn account_with_vouchers(&self) -> SoldLine {
        SoldLine { allowed: self.price.charge().portion(self.refunded_minor + self.uncounted_minor), ..self.account() }
    }
}

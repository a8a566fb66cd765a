//! Payments of orders, as a desk reports them, and the payouts that contain them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use stockmesh_types::{BusinessDate, Currency, LegalEntity, NodeId};

use super::{PayoutKind, Price, Tax, is_zero};

/// Money of a sale beside its price, minor units.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SaleMoney {
    /// Price when the order was placed; 0: an earlier release did not record it.
    #[serde(skip_serializing_if = "is_zero")]
    pub placed_minor: i64,
    /// Part of the price that refunds of other orders paid.
    #[serde(skip_serializing_if = "is_zero")]
    pub credit_minor: i64,
    /// Refunds not paid back through a payment: paid at tills, applied to other orders, or paid by vouchers.
    #[serde(skip_serializing_if = "is_zero")]
    pub elsewhere_minor: i64,
    /// Payments as the desk tracks them; none: they are derived from the payment terms.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at_desk: Option<DeskMoney>,
    /// Payouts that arrived before a desk reported the order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub payouts: Vec<PaidOut>,
    /// The order is on hold until it is paid.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub awaits_payment: bool,
    /// Part of a prepaid order that is neither paid nor shipped, with its VAT by rate. It is in no deposit.
    #[serde(skip_serializing_if = "Price::is_zero")]
    pub unpaid: Price,
    /// The latest rise of a prepaid order's price, and those under the same hold.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rise: Option<Rise>,
    /// A prepaid order has zero-rated goods, whose tax point no deposit records.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_zero_rated: bool,
    /// VAT and zero-rated amounts that were paid ahead of dispatch, beyond those of a deposit.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub paid_ahead: Vec<Tax>,
    /// Latest day on which the paid part changed. A change that is reported late is dated no earlier.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub changed_on: Option<BusinessDate>,
    /// Waived, and not yet set off against a refund.
    #[serde(skip_serializing_if = "is_zero")]
    pub waived_minor: i64,
    /// Part of that amount which no refund can lower the price by.
    #[serde(skip_serializing_if = "is_zero")]
    pub written_off_minor: i64,
    /// Refunded by people at the payment provider.
    #[serde(skip_serializing_if = "is_zero")]
    pub at_provider_minor: i64,
    /// Part of that amount which lowers sales although it names no goods: a share of each line and charge, with its seller.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unassigned: Vec<(LegalEntity, Price)>,
}

/// Added goods or a higher tax. While a hold for payment follows them, they alone are unpaid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rise {
    /// Minor units.
    pub minor: i64,
    /// Time of its latest fact, milliseconds since 1970-01-01T00:00:00Z.
    pub time_ms: i64,
}

impl SaleMoney {
    /// Whether nothing is recorded.
    #[must_use]
    pub fn is_none(&self) -> bool {
        *self == Self::default()
    }
}

/// Money that changed hands at a desk, minor units.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeskMoney {
    /// Captured, or taken by sites.
    pub captured_minor: i64,
    /// Given back.
    pub refunded_minor: i64,
}

/// Part of a payout that belongs to an order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PaidOut {
    /// Payout.
    pub payout_id: String,
    /// The provider's reference of the payment; empty: the payout has none.
    pub reference: String,
    /// Kind of its line.
    pub kind: PayoutKind,
    /// Amount that it cleared before fees, minor units: positive where the provider pays.
    pub amount_minor: i64,
    /// Fee taken, minor units.
    pub fee_minor: i64,
}

/// Amounts of a payment as its desk last reported them, minor units.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrderPayment {
    /// Payment at the desk.
    pub payment_id: String,
    /// Last part of the provider's account names; empty: no provider is involved.
    pub provider: String,
    /// The provider's reference.
    pub reference: String,
    /// Captured.
    pub captured_minor: i64,
    /// Paid back.
    pub refunded_minor: i64,
    /// Disputed.
    pub disputed_minor: i64,
    /// Fees of the provider.
    pub fee_minor: i64,
    /// Captured without an entry: a voucher books another system's gift card, and a refund books a waived amount.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub unbooked_minor: i64,
    /// Part of the captured less the refunded amount that was taken off a gift card program, or sent to a drawer. Earlier releases did neither.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub tracked_minor: i64,
}

/// Payments of an order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrderPayments {
    /// Time of the desk's first report, milliseconds since 1970-01-01T00:00:00Z; lists are sorted by it.
    pub time_ms: i64,
    /// Order.
    pub order_id: String,
    /// Legal entity that providers pay.
    pub entity: LegalEntity,
    /// Currency.
    pub currency: Currency,
    /// Day since which a desk tracks them.
    pub since: BusinessDate,
    /// Payments, the earliest first.
    pub payments: Vec<OrderPayment>,
    /// Refunds forwarded to the orders whose returned goods paid for this order, by order, minor units.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub forwards: BTreeMap<String, i64>,
    /// Payouts, the earliest first.
    pub payouts: Vec<PaidOut>,
    /// Captured and not paid out yet, minor units; below 0: a payout came first.
    pub transit_minor: i64,
}

impl OrderPayments {
    /// Fees that a desk reported and no payout has deducted yet, minor units; below 0: payouts deducted them first.
    #[must_use]
    pub fn untaken_fee_minor(&self) -> i64 {
        let told: i64 = self.payments.iter().map(|payment| payment.fee_minor).sum();
        // Desks tell the fees of captures alone.
        let captures = self.payouts.iter().filter(|paid| paid.kind == PayoutKind::Sale);
        told - captures.map(|paid| paid.fee_minor.max(0)).sum::<i64>()
    }

    /// Amount that providers still have to pay out: captured, less refunds, disputes, fees and payouts, minor units.
    #[must_use]
    pub fn due_from_providers_minor(&self) -> i64 {
        let cards = self.payments.iter().filter(|payment| !payment.provider.is_empty());
        let held_minor: i64 = cards.map(|card| card.captured_minor - card.refunded_minor - card.disputed_minor).sum();
        held_minor - self.untaken_fee_minor().max(0) - self.payouts.iter().map(|paid| paid.amount_minor).sum::<i64>()
    }

    /// Whether a payout to this entity, in this currency, can contain these payments.
    #[must_use]
    pub fn are_paid_to(&self, entity: &LegalEntity, currency: Currency) -> bool {
        self.entity == *entity && self.currency == currency
    }

    /// The payment that a payout names.
    #[must_use]
    pub fn payment_of(&self, paid: &PaidOut) -> Option<&OrderPayment> {
        self.payments.iter().find(|payment| !paid.reference.is_empty() && payment.reference == paid.reference)
    }
}

/// The order that a provider's reference belongs to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PaymentReference {
    /// Order.
    pub order_id: String,
}

/// Record key of an order's payments.
#[must_use]
pub fn order_payments_key(order_id: &str) -> String {
    format!("order-payments:{order_id}")
}

/// Record key of a provider's payment reference.
#[must_use]
pub fn payment_reference_key(provider: &str, reference: &str) -> String {
    format!("payment-reference:{provider}:{reference}")
}

/// Cash that a site took for an order, less the cash that it paid back, minor units.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrderCash {
    /// Site.
    pub site: NodeId,
    /// Payment at the desk.
    pub payment_id: String,
    /// Currency.
    pub currency: Currency,
    /// Day of the last change.
    pub day: BusinessDate,
    /// As the desk reported it, and the books have it.
    pub booked_minor: i64,
    /// As the site expects it.
    pub drawer_minor: i64,
}

/// Record key of a payment's cash.
#[must_use]
pub fn order_cash_key(site: &NodeId, payment_id: &str) -> String {
    format!("order-cash:{site}:{payment_id}")
}

/// Sum of the balances of a program's gift cards at the desk: its last total, and the movements since.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CardBalances {
    /// Program.
    pub program: String,
    /// Currency.
    pub currency: Currency,
    /// Minor units.
    pub total_minor: i64,
    /// Epoch and entry of the last total in the desk's feed.
    pub position: (u64, u64),
}

/// Record key of a program's balances at the desk.
#[must_use]
pub fn card_balances_key(program: &str, currency: Currency) -> String {
    format!("card-balances:{currency}:{program}")
}

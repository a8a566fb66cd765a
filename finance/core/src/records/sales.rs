//! Sales: orders and till documents, with their lines.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use stockmesh_types::{Charge, Currency, LegalEntity, OrderAccount, SoldLine, StockKey, Terms};

use super::{BillLine, DeskMoney, IssueId, LineRefunds, Price, SaleCharge, SaleMoney, Segment, Supply, is_zero};
use crate::accounts::Role;

/// How a sale is settled.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Settlement {
    /// Captured when the order was placed.
    Deposit,
    /// Captured when goods leave.
    Psp,
    /// Invoiced.
    Receivable,
    /// At a counter.
    Cash,
    /// At a counter.
    Card,
}

impl Settlement {
    /// Its account.
    #[must_use]
    pub fn role(self) -> Role {
        match self {
            Self::Deposit => Role::CustomerDeposits,
            Self::Psp => Role::PspClearing,
            Self::Receivable => Role::AccountsReceivable,
            Self::Cash => Role::CashClearing,
            Self::Card => Role::CardClearing,
        }
    }
}

/// Head of a sale.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sale {
    /// Entity that holds the deposit (orders), or sold (counter).
    pub entity: LegalEntity,
    /// Channel.
    pub channel: String,
    /// Currency of its prices.
    pub currency: Currency,
    /// How it is paid.
    pub settlement: Settlement,
    /// Numbers of its lines.
    pub lines: Vec<u32>,
    /// The customer; empty at counters, and where an earlier release did not keep it.
    #[serde(default)]
    pub customer: String,
    /// Charges beside the goods.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub charges: Vec<SaleCharge>,
    /// Refunds of money paid for cancelled units and charges, minor units.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub cancelled_refunded_minor: i64,
    /// Money that changed hands.
    #[serde(default, skip_serializing_if = "SaleMoney::is_none")]
    pub money: SaleMoney,
    /// Country that an order's goods go to; empty at counters, and where an earlier release did not keep it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub destination: String,
    /// The destinations that it had before, the oldest first, each after the number of the last entry that it applies to.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub earlier_destinations: Vec<(u64, String)>,
    /// Set once a customer has asked for an invoice: what the documents add up to, by `line 1` or `charge 1`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub invoiced: Option<BTreeMap<String, BillLine>>,
}

/// A line of a sale.
///
/// The line's units are numbered `0..quantity`. Supplies take the lowest units, in posting order, and cancellations take the highest. So shipped and
/// cancelled units have the same amounts in any order of arrival, and both add up to the line when nothing is left. Refunds take the amounts of the
/// lowest units, however many supplies there were. A return takes the goods of the parcel that it names, else of the first parcels.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SaleLine {
    /// Goods that were sold.
    pub stock_key: StockKey,
    /// Units ordered.
    pub quantity: i64,
    /// Price of all of them.
    pub price: Price,
    /// Units supplied, with revenue posted.
    pub shipped: i64,
    /// Units that will not be supplied.
    pub cancelled: i64,
    /// Units that came back.
    pub returned: i64,
    /// Supplies, in the order posted.
    pub supplies: Vec<Supply>,
    /// Refunds.
    #[serde(default, skip_serializing_if = "LineRefunds::is_none")]
    pub refunds: LineRefunds,
    /// Restocking fees that tills kept of a till sale, for its invoice. A till's refunds are not in `refunds`.
    #[serde(default, skip_serializing_if = "Price::is_zero")]
    pub till_fees: Price,
    /// Serial numbers of the supplied units, where shipments named them.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub serials: BTreeSet<String>,
}

impl SaleLine {
    /// Notes units that left with an issue.
    pub(crate) fn ship(&mut self, issue: IssueId, quantity: i64) {
        self.shipped += quantity;
        self.supplies.push(Supply { issue, quantity, returned: 0 });
    }

    /// Takes back the next unreturned units of the supplies in `from`. Returns the issues that had taken them.
    pub(crate) fn take_back(&mut self, from: &[usize], quantity: i64) -> Vec<Segment> {
        let mut left = quantity;
        let mut segments = Vec::new();
        for at in from {
            let Some(supply) = self.supplies.get_mut(*at) else { continue };
            let units = left.min(supply.quantity - supply.returned);
            if units > 0 {
                let (low, high) = (supply.returned, supply.returned + units);
                segments.push(Segment::new(supply.issue.clone(), low, high));
                supply.returned = high;
                left -= units;
            }
        }
        segments
    }

    /// Takes back all units, because their sale is voided.
    pub(crate) fn take_back_all(&mut self) {
        self.returned = self.quantity;
        self.place_returns();
    }

    /// Moves returned units from the line, where an earlier release kept them, to its supplies, oldest first.
    pub fn place_returns(&mut self) {
        let mut left = self.returned - self.supplies.iter().map(|supply| supply.returned).sum::<i64>();
        for supply in &mut self.supplies {
            let units = left.clamp(0, supply.quantity - supply.returned);
            supply.returned += units;
            left -= units;
        }
    }
}

impl Sale {
    /// Whether a change of its amounts may need further entries or documents.
    pub(crate) fn is_watched(&self) -> bool {
        let SaleMoney { at_desk, awaits_payment, unpaid, has_zero_rated, .. } = &self.money;
        at_desk.is_some() || *awaits_payment || *has_zero_rated || !unpaid.is_zero() || self.invoiced.is_some()
    }

    /// When it was paid, as its terms say.
    #[must_use]
    pub fn terms(&self) -> Terms {
        match self.settlement {
            Settlement::Deposit | Settlement::Cash | Settlement::Card => Terms::Prepaid,
            Settlement::Psp => Terms::OnShipment,
            Settlement::Receivable => Terms::OnAccount,
        }
    }

    /// Account of the sale with the given lines. If a desk tracks the payments, the received and refunded amounts are the money that changed hands.
    #[must_use]
    pub fn account(&self, lines: &[SaleLine]) -> OrderAccount {
        let by_terms = self.account_by_terms(lines);
        let SaleMoney { credit_minor, elsewhere_minor, at_desk, .. } = &self.money;
        let Some(DeskMoney { captured_minor, refunded_minor }) = at_desk else { return by_terms };
        OrderAccount {
            received_minor: captured_minor + credit_minor,
            refunded_minor: refunded_minor + elsewhere_minor,
            ..by_terms
        }
    }

    /// Refunds that were granted for goods which are not back yet, minor units. They are a debit on refunds payable until the goods arrive.
    #[must_use]
    pub fn refunded_ahead_minor(&self, lines: &[SaleLine]) -> i64 {
        let back = lines.iter().map(|line| line.credited().owed_minor() - line.refunds.fees.owed_minor());
        self.account_by_terms(lines).returned_minor - back.sum::<i64>()
    }

    /// Price of goods and charges that is not in the books before they ship, minor units.
    #[must_use]
    pub fn not_due_minor(&self, lines: &[SaleLine]) -> i64 {
        if self.settlement == Settlement::Deposit {
            return self.money.unpaid.owed_minor();
        }
        let charges = self.charges.iter().map(SaleCharge::account);
        let all: Vec<SoldLine> = lines.iter().map(SaleLine::account).chain(charges).collect();
        let account = OrderAccount::of(&all, Terms::OnShipment, 0);
        account.charged_minor - account.cancelled_minor - account.received_minor
    }

    /// The same as [`Self::account`], but with payments derived from the terms, and with all committed refunds.
    #[must_use]
    pub fn account_by_terms(&self, lines: &[SaleLine]) -> OrderAccount {
        let charges = self.charges.iter().map(SaleCharge::account);
        let all: Vec<SoldLine> = lines.iter().map(SaleLine::account).chain(charges).collect();
        OrderAccount::of(&all, self.terms(), self.cancelled_refunded_minor)
    }
}

impl SaleLine {
    /// The line as the order's account sees it.
    #[must_use]
    pub fn account(&self) -> SoldLine {
        let LineRefunds { units, given, fees, allowed } = &self.refunds;
        SoldLine {
            charge: self.price.charge(),
            ordered: self.quantity,
            shipped: self.shipped,
            cancelled: self.cancelled,
            returned: self.returned,
            refunded: *units,
            given: given.charge(),
            fees: fees.charge(),
            allowed: allowed.charge(),
        }
    }

    /// Credit for returned goods: the part of their price that was not refunded earlier. It includes restocking fees.
    #[must_use]
    pub fn credited(&self) -> Charge {
        let own = self.price.charge().part(0, self.returned, self.quantity);
        if self.refunds.is_none() {
            return own;
        }
        // A manufacturer's coupon is part of the price, and no money of the customer's.
        own.less(&own.net().less(&self.account().credited()))
    }

    /// Notes units that came back, and returns the credit for them.
    pub fn credit_return(&mut self, units: i64) -> Price {
        let before = self.credited();
        self.returned += units;
        self.price.with(&self.credited().less(&before))
    }

    /// Records a refund for returned units, and the fee withheld from it.
    pub fn refund(&mut self, units: i64, given: &Price, fee: &Price) {
        self.refunds.units = (self.refunds.units + units).min(self.quantity);
        self.refunds.given = self.sum(&self.refunds.given, given);
        self.refunds.fees = self.sum(&self.refunds.fees, fee);
    }

    /// Notes a restocking fee that a till kept.
    pub(crate) fn keep_at_till(&mut self, fee: &Price) {
        self.till_fees = self.sum(&self.till_fees, fee);
    }

    /// Notes a refund for goods that the customer keeps.
    pub fn allow(&mut self, price: &Price) {
        self.refunds.allowed = self.sum(&self.refunds.allowed, price);
    }

    fn sum(&self, known: &Price, more: &Price) -> Price {
        self.price.with(&known.charge().plus(&more.as_part_of(&self.price)))
    }
}

//! What was paid to a supplier ahead of a bill: a deposit, or an amount that the bill states as paid.

use serde::{Deserialize, Serialize};
use stockmesh_types::BusinessDate;

use super::Invoice;

/// A card payment on the day of a bill is on the statement within this many days.
const CARD_DAYS: i64 = 5;

/// VAT of a deposit that was taken back, minor units.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DepositTax {
    /// By the bills that used the deposit. It is part of [`Invoice::deposit_minor`].
    pub used_minor: i64,
    /// By credit notes.
    pub credited_minor: i64,
}

impl DepositTax {
    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

impl Invoice {
    /// Sum of its taxes, minor units.
    pub(crate) fn tax_minor(&self) -> i64 {
        self.taxes.iter().map(|tax| tax.tax_minor).sum()
    }

    /// The net amount and the VAT of a deposit that are neither used nor credited.
    pub(crate) fn unused_deposit(&self) -> (i64, i64) {
        let DepositTax { used_minor, credited_minor } = self.deposit_tax;
        let net_minor: i64 = self.lines.iter().map(|line| line.net_minor - line.credited_minor).sum();
        (net_minor - (self.deposit_minor - used_minor), self.tax_minor() - used_minor - credited_minor)
    }

    /// Part of its prepaid amount that no deposit or bank line has settled, minor units.
    #[must_use]
    pub fn unmatched_prepaid_minor(&self) -> i64 {
        let deducted_minor = if self.is_deposit() { 0 } else { self.deposit_minor };
        let found_minor = deducted_minor + self.prepayments.iter().map(|(_, minor)| minor).sum::<i64>();
        (self.prepaid_minor - found_minor).min(self.open_minor()).max(0)
    }

    /// Amount that a payment may pay, minor units.
    #[must_use]
    pub fn to_pay_minor(&self) -> i64 {
        self.open_minor() - self.unmatched_prepaid_minor()
    }

    /// Notes whether a bank line that is about to settle `minor` is the prepayment. Else it pays the rest, which no payment may then pay again.
    pub(crate) fn note_bank_line(&mut self, match_seq: u64, date: BusinessDate, minor: i64, is_undone: bool) {
        let (prepaid, rest) = (self.unmatched_prepaid_minor(), self.to_pay_minor());
        let is_early = date.days() <= self.invoice_date.days() + CARD_DAYS;
        let is_prepayment =
            if minor == rest { minor == prepaid && is_early } else { minor > rest || minor == prepaid || is_early };
        if is_undone {
            self.prepayments.retain(|(seq, _)| *seq != match_seq);
        } else if prepaid > 0 && is_prepayment {
            self.prepayments.push((match_seq, minor.min(prepaid)));
        }
    }
}

//! The order that an action is about, with the amounts and words that all actions share.

use std::collections::BTreeMap;

use kit::web::flash::Flash;
use kit::web::locale::Locale;
use stockmesh_desk_core::effects::Standing;
use stockmesh_desk_core::payments::{Kind, unpaid_minor};
use stockmesh_proto::coordinator::v1::PendingRefund;
use stockmesh_proto::desk::v1::{OrderMoney, Payment};
use stockmesh_types::Terms;

use super::texts as say;
use crate::payments::{Leg, Trail};

/// An order as its actions see it.
pub struct Subject<'a> {
    pub standing: &'a Standing,
    /// The order's refunds that wait for a second person.
    pub pending: &'a [PendingRefund],
    /// Descriptions of items, by line.
    pub goods: &'a BTreeMap<u32, String>,
    /// Name of the customer; may be empty.
    pub customer: &'a str,
    /// The customer paid more than the order costs.
    pub is_overpaid: bool,
    /// The order's money, if the desk knows what was paid. A refund is then granted first and paid afterwards.
    pub paid_here: Option<&'a OrderMoney>,
    /// Amounts that somebody asked to waive.
    pub waivers: &'a [Payment],
    /// The goods that paid for the order, and the path that its refunds take.
    pub trail: &'a Trail,
    pub locale: &'a Locale,
}

impl Subject<'_> {
    pub fn money(&self, minor: i64) -> String {
        self.locale.money(minor, &self.standing.refunds.currency_code)
    }

    /// Amount that the customer has to pay now, minor units.
    pub fn unpaid_minor(&self) -> i64 {
        self.paid_here.map_or(0, unpaid_minor)
    }

    /// The part of `minor` for cancelled goods that the customer has paid, once goods for `more_minor` are cancelled too. The coordinator counts a
    /// prepaid order as paid in full.
    pub fn paid_part(&self, minor: i64, more_minor: i64) -> i64 {
        let Some(account) = self.standing.refunds.account else { return minor };
        let paid_minor = match (self.paid_here, self.trail.unreceived_minor) {
            (Some(money), _) => money.captured_minor,
            (None, 0) => return minor,
            (None, unreceived_minor) => account.received_minor - unreceived_minor,
        };
        let price_minor = account.charged_minor - account.cancelled_minor - more_minor;
        minor.min(paid_minor - price_minor).max(0)
    }

    /// The amount that the customer has paid for cancelled goods whose refund nobody has granted yet.
    pub fn paid_for_cancelled(&self) -> i64 {
        self.paid_part(self.standing.refunds.cancelled_refundable_minor, 0)
    }

    /// The amount that is due and that nothing covers. A refund for shipped goods settles it before anything is paid out.
    pub fn debt_minor(&self) -> i64 {
        let Some(money) = self.paid_here else { return 0 };
        let (standing, account) = (self.standing, self.standing.refunds.account.unwrap_or_default());
        // Returned goods, and refunds that are not paid yet, have lowered the amount owed already.
        let returned_minor: i64 = standing.status.lines.iter().map(|line| standing.due_for_returns(line.line).1).sum();
        let later_minor = (account.charged_minor - account.cancelled_minor - account.received_minor).max(0);
        let invoiced = money.payments.iter().filter(|payment| payment.kind == Kind::Account.word());
        let covered_minor = money.authorised_minor + invoiced.map(|payment| payment.authorised_minor).sum::<i64>();
        (money.owed_minor + returned_minor + money.refunding_minor - money.awaited_minor - later_minor - covered_minor)
            .max(0)
    }

    /// The part of a refund that is only set off against a waiver. Real payments are refunded first.
    pub fn waived_part(&self, minor: i64) -> i64 {
        let Some(money) = self.paid_here else { return 0 };
        let left = |is_waiver: bool| -> i64 {
            let payments = money.payments.iter().filter(|payment| (payment.kind == Kind::Waived.word()) == is_waiver);
            payments.map(|payment| payment.captured_minor - payment.refunded_minor).sum()
        };
        (minor - (left(false) - money.refunding_minor).max(0)).min(left(true)).max(0)
    }

    /// The warning that belongs to a release while the customer has not paid.
    pub fn unpaid_warning(&self) -> Option<String> {
        let minor = self.paid_here.map_or(self.trail.uncollected_minor, unpaid_minor);
        (minor > 0).then(|| say::ships_unpaid(&self.money(minor)))
    }

    /// Ids of the order's refunds, granted or waiting.
    pub fn refund_ids(&self) -> Vec<&str> {
        let granted = self.standing.refunds.refunds.iter().map(|refund| refund.refund_id.as_str());
        granted.chain(self.pending.iter().map(|refund| refund.refund_id.as_str())).collect()
    }

    /// A part of a refund of this order, by the number of its command.
    pub(super) fn leg(&self, number: u64) -> Option<&Leg> {
        self.trail.legs.iter().find(|leg| leg.command.number == number)
    }

    /// How a refund reaches the customer. Only the books know how much of an invoice is still open.
    pub(super) fn gets(&self, amount: &str) -> String {
        if self.standing.terms() == Terms::OnAccount {
            say::is_credited(amount)
        } else {
            say::gets(self.customer, amount)
        }
    }

    /// Answer for a refund that was committed.
    pub(super) fn refunded(&self, minor: i64) -> Flash {
        if minor == 0 {
            return Flash::done(say::NOTHING_TO_REFUND);
        }
        let waived_minor = self.waived_part(minor);
        if waived_minor == minor {
            return Flash::done(say::done::SET_OFF);
        }
        let answer = Flash::done(say::done::granted(&self.money(minor - waived_minor)));
        if self.standing.terms() == Terms::OnAccount {
            return answer.with(say::is_credited(&self.money(minor - waived_minor)));
        }
        if self.paid_here.is_some() { answer.with(say::done::GOES_BACK) } else { answer }
    }

    /// Some units of a line, in words.
    pub fn units(&self, line: u32, units: i64) -> String {
        say::goods(units, &self.goods.get(&line).cloned().unwrap_or_else(|| format!("line {line}")))
    }
}

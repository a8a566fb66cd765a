//! The checks of a close that find money on the wrong account: in no customer's account, or on the wrong side of a clearing account.

use stockmesh_finance_core::accounts::{CREDIT_LOSS_ALLOWANCE, DISPUTES, PAYOUT_RESERVE, Role};
use stockmesh_finance_core::open_items::is_open_item;
use stockmesh_finance_core::period::Period;

use super::{Checked, Fault, account, item, shown};
use crate::money::decimal_of;
use crate::store::{BankKey, OpenItem, Reader, StoreError};

/// Receivables and unapplied money must equal the sum of the customers' accounts.
pub(super) fn receivables(reader: &Reader, entity: &str) -> Result<Checked, StoreError> {
    let mut faults = Vec::new();
    let mut fault = |what, amount_minor, currency: &str| {
        faults.push(OpenItem { what, amount_minor, currency: currency.to_owned() });
    };
    for ((name, currency), minor) in reader.without_customer(entity)? {
        fault(format!("{name} differs from the customers' accounts"), minor, &currency);
    }
    let mut unapplied = reader.unapplied(entity)?;
    unapplied.retain(|(_, customer), _| !customer.is_empty());
    for ((currency, _), minor) in unapplied.iter().filter(|(_, minor)| **minor < 0) {
        fault("a customer's unapplied money is below zero: its bank line was undone".to_owned(), -minor, currency);
    }
    // Money that has come in ends the loss, and the VAT relief on it.
    for ((_, currency, customer), order_id, debt) in reader.bad_debts(entity)? {
        if let Some(minor) = unapplied.get(&(currency.clone(), customer)).filter(|minor| **minor > 0) {
            let what = format!("order {order_id} is written off, and its customer has unapplied money");
            fault(what, debt.amount_minor.min(*minor), &currency);
        }
    }
    Ok(item("RECEIVABLES", shown(faults), Vec::new()))
}

/// Accounts whose balance has one side, with 1 for a debit, -1 for a credit, and 0 if they end at zero.
fn sides() -> [(&'static str, i64); 14] {
    [
        (account(Role::MigrationClearing), 0),
        (account(Role::Conversion), 0),
        (account(Role::PspClearing), 1),
        (account(Role::PaymentsInTransit), 1),
        (account(Role::TransferClearing), 1),
        (account(Role::CardClearing), 1),
        (account(Role::CashClearing), 1),
        (account(Role::CouponReceivable), 1),
        (account(Role::SupplierDeposits), 1),
        (DISPUTES, 1),
        (PAYOUT_RESERVE, 1),
        (account(Role::CustomerDeposits), -1),
        (account(Role::InventoryAllowance), -1),
        (CREDIT_LOSS_ALLOWANCE, -1),
    ]
}

/// No clearing account may be on its wrong side, beyond the refunds that are still to reach the bank.
pub(super) fn clearing(reader: &Reader, entity: &str, period: Period) -> Result<Checked, StoreError> {
    let mut faults: Vec<Fault> = Vec::new();
    for one in reader.balances(entity)? {
        let is_below =
            |name: &str| one.name.strip_prefix(name).is_some_and(|rest| rest.is_empty() || rest.starts_with(':'));
        let Some((name, side)) = sides().into_iter().find(|(name, _)| is_below(name)) else { continue };
        let (minor, currency) = (one.debit_minor - one.credit_minor, one.currency.to_string());
        if minor == 0 || minor.signum() == side {
            continue;
        }
        let refunds_minor = if side == 1 && is_open_item(name) {
            reader.orders_in_credit(entity, name)?.get(&currency).copied().unwrap_or(0)
        } else if [Role::CardClearing, Role::CashClearing].map(account).contains(&name) {
            let key = BankKey { entity: entity.to_owned(), bank: String::new(), currency: currency.clone() };
            reader
                .takings_by_day(&key, &one.name, period.first_day())?
                .iter()
                .map(|(_, minor)| minor.min(&0))
                .sum::<i64>()
        } else {
            0
        };
        if minor.abs() > -refunds_minor {
            let (has, side) = (decimal_of(minor.abs(), &currency), if minor > 0 { "debit" } else { "credit" });
            let text = format!("{} holds a {side} of {has} {currency}", one.name);
            faults.push(Fault { text, amount: Some((currency, minor)) });
        }
    }
    Ok(item("CLEARING", faults, Vec::new()))
}

//! No bill is paid or reserved beyond its total, whichever payments, runs, credit notes and bank lines settle it. Payables equal the open bills.

use std::collections::BTreeMap;

use stockmesh_finance_core::records::{InvoiceState, OfficeRecord};

use super::super::world::World;
use super::super::{Broken, Checked};

fn broken(what: String) -> Checked {
    Err(Broken { invariant: "bills_paid_once", what })
}

pub(super) fn at_rest(world: &mut World) -> Checked {
    let (records, mut owed) = (world.ledger.records(), BTreeMap::<String, i64>::new());
    for record in records.office.values() {
        let OfficeRecord::Invoice(bill) = record else { continue };
        if !(bill.total_minor.min(0)..=bill.total_minor.max(0)).contains(&(bill.paid_minor + bill.reserved_minor)) {
            return broken(format!(
                "{} of {} has {} paid, and {} reserved",
                bill.invoice_id, bill.total_minor, bill.paid_minor, bill.reserved_minor
            ));
        }
        if bill.state == InvoiceState::Payable {
            *owed.entry(bill.entity.to_string()).or_default() += bill.total_minor - bill.paid_minor;
        }
    }
    // Bills are in pounds. Other currencies hold revaluations.
    for ((entity, account, currency), balance) in &records.balances {
        let (booked, open) =
            (balance.credit_minor - balance.debit_minor, owed.get(&entity.to_string()).copied().unwrap_or(0));
        if account == "Liabilities:AccountsPayable" && currency.code() == "GBP" && booked != open {
            return broken(format!("{entity} has payables of {booked}, and open bills of {open}"));
        }
    }
    Ok(())
}

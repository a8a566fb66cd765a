//! Suppliers as the desk reports them. This is the only way in which a supplier's bank account reaches the books.
//!
//! No practice guards these rules: books without such reports post as before.

use stockmesh_proto::feed::v1::SupplierRecorded;

use super::incoming::{Incoming, check_desk};
use crate::records::Payee;
use crate::tables::{Posted, Suppliers};

pub(super) fn supplier_recorded<B: Suppliers>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &SupplierRecorded,
) -> Posted<(), B> {
    check_desk(incoming)?;
    let SupplierRecorded { supplier, version, name, merged_names, blocked, account, unblocked_version } = fact.clone();
    let known = books.payee_record(&supplier)?.unwrap_or_default();
    // A restored desk sends its feed again.
    if version <= known.version {
        return Ok(());
    }
    // It may also hold an account that was since replaced or withdrawn. That account needs a new approval.
    let account = account.filter(|account| {
        known.account.as_ref() == Some(account) || account.approved_time_ms > known.last_approved_time_ms
    });
    // Or it may have lost a block, which only two people can lift.
    let blocked = blocked || (known.blocked && unblocked_version <= known.version);
    for merged in merged_names.iter().filter(|merged| **merged != supplier) {
        let before = books.payee_record(merged)?.unwrap_or_else(|| Payee::unknown(merged));
        books.put_payee(Payee {
            merged_into: Some(supplier.clone()),
            merged_names: Vec::new(),
            account: None,
            ..before
        });
    }
    let last_approved_time_ms =
        account.as_ref().map_or(known.last_approved_time_ms, |account| account.approved_time_ms);
    books.put_payee(Payee {
        supplier,
        version,
        name,
        merged_into: None,
        merged_names,
        blocked,
        account,
        last_approved_time_ms,
    });
    Ok(())
}

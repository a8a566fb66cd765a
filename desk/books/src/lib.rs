//! The books at the desk: payables, receivables, reports and the close. Finance has the books themselves.
//!
//! Must not know: posting rules, shops and partners.

pub mod audit_trail;
pub mod bank;
pub mod bill_inbox;
pub mod bookkeeping;
pub mod close;
pub mod invoices;
pub mod opening_balances;
pub mod reports;
pub mod site_performance;
pub mod vat;

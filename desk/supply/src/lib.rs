//! Supply at the desk: stock, counts, suppliers, purchases and planning.
//!
//! Must not know: customers, bills, shops and partners. They fill its slots and provide its ports.

pub mod counts;
pub mod planning;
pub mod purchases;
pub mod stock;
pub mod suppliers;

/// The tables and settings that tests open, in the order of the desk's list.
#[cfg(test)]
const CAPABILITIES: kit::Capabilities = &[
    &desk_base::launcher::Launcher,
    &desk_base::people::People,
    &desk_base::outbox::Outbox,
    &desk_base::decisions::Decisions,
    &desk_base::sites::Sites,
    &desk_catalog::items::catalog::Catalog,
    &desk_catalog::items::Items,
    &desk_base::approvals::Approvals,
    &suppliers::Suppliers,
    &suppliers::bank_accounts::BankAccounts,
    &desk_base::order_facts::OrderFacts,
    &desk_catalog::promotions::Promotions,
    &desk_catalog::promotions::budgets::Budgets,
    &desk_catalog::prices::Prices,
    &desk_base::webhooks::Webhooks,
    &desk_base::sales::Sales,
    &desk_base::mail::OutgoingMail,
    &stock::Stock,
    &counts::Counts,
    &purchases::Purchases,
    &purchases::documents::PurchaseDocuments,
    &purchases::supplier_portal::SupplierPortal,
    &planning::demand::Demand,
    &planning::Planning,
    &desk_catalog::promotions::service::PromotionMethods,
];

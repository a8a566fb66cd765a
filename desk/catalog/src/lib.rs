//! The catalog of the desk: items, prices and promotions.
//!
//! Must not know: customers, suppliers, shops. They fill its slots and provide its ports.

pub mod items;
pub mod prices;
pub mod promotions;

/// The tables and settings that tests open, in the order of the desk's list.
#[cfg(test)]
const CAPABILITIES: kit::Capabilities = &[
    &desk_base::launcher::Launcher,
    &desk_base::people::People,
    &desk_base::outbox::Outbox,
    &desk_base::decisions::Decisions,
    &desk_base::sites::Sites,
    &items::catalog::Catalog,
    &items::Items,
    &desk_base::approvals::Approvals,
    &desk_base::order_facts::OrderFacts,
    &promotions::Promotions,
    &promotions::budgets::Budgets,
    &prices::Prices,
    &desk_base::webhooks::Webhooks,
    &desk_base::sales::Sales,
    &desk_base::mail::OutgoingMail,
    &promotions::service::PromotionMethods,
];

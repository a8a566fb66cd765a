//! The base of the desk: people, sites and machines; mail, webhooks and feeds to other services; and the read models of orders and sales.
//!
//! Must not know: any other part of the desk.

pub mod approvals;
pub mod backups;
pub mod contract;
pub mod decisions;
pub mod launcher;
pub mod machines;
pub mod mail;
pub mod order_facts;
pub mod outbox;
pub mod people;
pub mod sales;
pub mod sites;
pub mod webhooks;

/// The tables and settings that tests open, in the order of the desk's list.
#[cfg(test)]
const CAPABILITIES: kit::Capabilities = &[
    &launcher::Launcher,
    &people::People,
    &outbox::Outbox,
    &decisions::Decisions,
    &sites::Sites,
    &approvals::Approvals,
    &order_facts::OrderFacts,
    &webhooks::Webhooks,
    &sales::Sales,
    &mail::OutgoingMail,
];

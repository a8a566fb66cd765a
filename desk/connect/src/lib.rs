//! Other systems at the desk: the JSON API, shops, product feeds, partners who exchange files, and SQL views.
//!
//! Must not know: the books.

pub mod api;
pub mod channels;
pub mod connections;
pub mod partners;
pub mod shops;
pub mod sql_views;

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
    &desk_supply::suppliers::Suppliers,
    &desk_supply::suppliers::bank_accounts::BankAccounts,
    &desk_base::order_facts::OrderFacts,
    &desk_catalog::promotions::Promotions,
    &desk_catalog::promotions::budgets::Budgets,
    &desk_catalog::prices::Prices,
    &api::Api,
    &desk_base::webhooks::Webhooks,
    &desk_orders::orders::shop_sync::ShopOrders,
    &desk_orders::shipping::Shipping,
    &desk_orders::customers::Customers,
    &desk_orders::orders::list::OrderList,
    &desk_base::sales::Sales,
    &desk_orders::gift_cards::GiftCards,
    &desk_base::mail::OutgoingMail,
    &desk_orders::customer_portal::CustomerPortal,
    &desk_orders::returns::Returns,
    &desk_orders::payments::Payments,
    &shops::Shops,
    &channels::Channels,
    &shops::settlements::Settlements,
    &shops::setup::ShopSetup,
    &desk_supply::stock::Stock,
    &desk_supply::counts::Counts,
    &desk_supply::purchases::Purchases,
    &desk_orders::exchanges::Exchanges,
    &desk_orders::messages::Messages,
    &partners::Partners,
    &partners::setup::PartnerSetup,
    &desk_supply::purchases::documents::PurchaseDocuments,
    &desk_orders::retention::Retention,
    &desk_supply::purchases::supplier_portal::SupplierPortal,
    &desk_supply::planning::demand::Demand,
    &desk_supply::planning::Planning,
    &desk_catalog::promotions::service::PromotionMethods,
    &desk_orders::orders::entry::NewOrder,
];

//! Tables of the books: the rows held in memory between two writes of the store, and all operations on them.
//!
//! A function's trait bounds declare which tables it touches: `fn cancel<B: Ledger + Sales>(books: &mut B, …)` posts entries and changes sales, and
//! nothing else. Rows are read on first use and cached up to a limit. [`crate::Books::take_changes`] returns the changed rows.
//!
//! | table | rows |
//! |---|---|
//! | [`Ledger`] | entries, balances, taxes, closed periods |
//! | [`Consignment`] | debts for suppliers' goods that were sold before they were bought |
//! | [`Stock`] | cells with their cost layers, issues, returns, passages, goods in transit and held |
//! | [`Trails`] | whereabouts of layers and receipts, for costs that come late; goods bought within the group |
//! | [`Sales`] | orders and till sales, with their lines |
//! | [`Customers`] | invoices to customers, customers, people's decisions on credits and refunds |
//! | [`Suppliers`] | purchase orders' lines, receipts, suppliers' invoices |
//! | [`Banking`] | payments, payouts, vouchers, exchanges, bank statements |
//! | [`Currencies`] | exchange rates, positions in foreign currencies |
//! | [`Pools`] | expected returns, goods on their way, gift cards, points |
//! | [`Closes`] | closes of periods, manual journals |
//! | [`Costs`] | all that a cost may reach: ledger, stock, trails, currencies, suspense |
//! | [`Nodes`], [`Documents`], [`Suspense`] | nodes; known documents and their numbers; facts that wait |
//!
//! Must not know: facts, and how layers work.

mod banking;
mod changes;
mod closes;
mod consignment;
mod costs;
mod currencies;
mod customers;
mod documents;
mod entries;
mod ledger;
mod nodes;
mod pools;
mod rows;
mod sales;
mod shelf;
mod stock;
mod suppliers;
mod suspense;
mod trails;
mod waiting;

pub(crate) use banking::Banking;
pub use changes::Changes;
pub(crate) use closes::Closes;
pub(crate) use consignment::Consignment;
pub(crate) use costs::Costs;
pub(crate) use currencies::Currencies;
pub(crate) use customers::Customers;
pub(crate) use documents::Documents;
pub(crate) use ledger::Ledger;
pub(crate) use nodes::Nodes;
pub(crate) use pools::{Pooled, Pools};
pub(crate) use rows::{Keeper, Posted, Read, Rows};
pub(crate) use sales::Sales;
pub(crate) use stock::Stock;
pub(crate) use suppliers::Suppliers;
pub(crate) use suspense::Suspense;
pub(crate) use trails::Trails;

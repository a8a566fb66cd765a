//! The state of the books between facts: nodes, sales and their lines, stock and its cost layers, issues, returns,
//! business documents, and facts that wait.
//!
//! Records are values. An implementation of [`Records`] keeps them; changes come back as [`crate::books::Changes`], to be written together
//! with their entries.

mod bank;
mod billing;
mod charges;
mod closes;
mod consignment;
mod custody;
mod decisions;
mod group_stock;
mod ids;
mod nodes;
mod office;
mod order_payments;
mod parts;
mod payables;
mod payment_runs;
mod prepayments;
mod prices;
mod receivables;
mod refunds;
mod sales;
mod settlements;
mod stock;
mod suspense;
mod trails;
mod vat;
mod vouchers;

use std::collections::BTreeMap;

use stockmesh_types::{BusinessDate, Currency, FeedId, LegalEntity, NodeId};

use crate::journal::{LedgerHead, Source};
use crate::open_items::{Movement, OfOrder};
use crate::period::Period;
pub use crate::suspense::{Stage, Suspended};
pub use bank::*;
pub use billing::*;
pub use charges::*;
pub use closes::*;
pub use consignment::*;
pub use custody::*;
pub use decisions::*;
pub use group_stock::*;
pub use ids::*;
pub use nodes::*;
pub use office::*;
pub use order_payments::*;
pub use parts::*;
pub use payables::*;
pub use payment_runs::*;
pub use prepayments::*;
pub use prices::*;
pub use receivables::*;
pub use refunds::*;
pub use sales::*;
pub use settlements::*;
pub use stock::*;
pub use suspense::*;
pub use trails::*;
pub use vat::*;
pub use vouchers::*;

/// State of the books, beside their records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Meta {
    /// Last entry.
    pub head: LedgerHead,
    /// Entity of the first node that was registered: it holds deposits, unless the settings name another.
    pub first_entity: Option<LegalEntity>,
    /// Number of the last suspended fact.
    pub last_suspense: u64,
    /// Facts in suspense now.
    pub suspended: u64,
    /// Last closed day of each entity that has closed a period. Nothing is posted up to that day.
    pub closed: BTreeMap<LegalEntity, BusinessDate>,
}

impl Default for Meta {
    fn default() -> Self {
        Self { head: LedgerHead::START, first_entity: None, last_suspense: 0, suspended: 0, closed: BTreeMap::new() }
    }
}

/// Store of records, as of the last changes that were written.
pub trait Records {
    /// An I/O error or damage: a fault.
    type Error: std::error::Error + Send + Sync + 'static;

    /// State of the books.
    fn meta(&self) -> Result<Meta, Self::Error>;
    /// A node.
    fn node(&self, node: &NodeId) -> Result<Option<Node>, Self::Error>;
    /// Ids of all nodes.
    fn node_ids(&self) -> Result<Vec<NodeId>, Self::Error>;
    /// A sale.
    fn sale(&self, id: &SaleId) -> Result<Option<Sale>, Self::Error>;
    /// A line of one.
    fn sale_line(&self, id: &(SaleId, u32)) -> Result<Option<SaleLine>, Self::Error>;
    /// A cell's layers.
    fn cell(&self, key: &CellKey) -> Result<Option<Cell>, Self::Error>;
    /// An issue.
    fn issue(&self, id: &IssueId) -> Result<Option<Issue>, Self::Error>;
    /// A passage.
    fn passage(&self, id: &PassageId) -> Result<Option<Passage>, Self::Error>;
    /// Units sent on a line of a transfer.
    fn transit(&self, id: &TransitId) -> Result<Option<Transit>, Self::Error>;
    /// Goods held in receiving.
    fn held(&self, id: &HeldId) -> Result<Option<HeldGoods>, Self::Error>;
    /// Last entry of a feed that took effect; 0: none.
    fn feed_seq(&self, feed: &FeedId) -> Result<u64, Self::Error>;
    /// Number of the next entry that a rule makes for a fact. A fact has several such entries when costs become known in steps.
    ///
    /// # Errors
    /// Errors of the store.
    fn next_part(&self, source: &Source, rule: &str) -> Result<u32, Self::Error>;
    /// A return.
    fn return_of(&self, id: &ReturnId) -> Result<Option<Return>, Self::Error>;
    /// Fingerprint of the document with this business key.
    fn document(&self, key: &str) -> Result<Option<[u8; 32]>, Self::Error>;
    /// Balance of an order on an account of an entity: debits less credits, minor units.
    ///
    /// # Errors
    /// Errors of the store.
    fn order_balance(
        &self,
        entity: &LegalEntity,
        account: &str,
        currency: Currency,
        order_id: &str,
    ) -> Result<i64, Self::Error>;
    /// Postings of an order on an account.
    ///
    /// # Errors
    /// Errors of the store.
    fn movements(&self, of: OfOrder<'_>, account: &str) -> Result<Vec<Movement>, Self::Error>;
    /// Balances of an entity's accounts at the end of a period, debits less credits, minor units.
    ///
    /// # Errors
    /// Errors of the store.
    fn balances_until(&self, entity: &LegalEntity, period: Period)
    -> Result<Vec<(String, Currency, i64)>, Self::Error>;
    /// Days and amounts of takings, less refunds, minor units. A day may stand more than once.
    ///
    /// # Errors
    /// Errors of the store.
    fn takings(&self, of: crate::takings::Takings<'_>) -> Result<Vec<(BusinessDate, i64)>, Self::Error>;
    /// Record of an office document.
    fn office(&self, key: &str) -> Result<Option<OfficeRecord>, Self::Error>;
    /// Keys of the office's records that begin with a prefix.
    fn office_keys(&self, prefix: &str) -> Result<Vec<String>, Self::Error>;
    /// A suspended fact, by its position in its feed.
    fn suspended(&self, source: &Source) -> Result<Option<Suspended>, Self::Error>;
    /// The first suspended fact after `after` that waits for `key`.
    fn waiting(&self, key: &str, after: u64) -> Result<Option<Suspended>, Self::Error>;
}

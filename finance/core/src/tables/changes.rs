//! Everything that changed between two writes of the store.

use std::collections::BTreeMap;

use stockmesh_types::{FeedId, NodeId};

use crate::journal::{Balance, BalanceKey, Entry};
use crate::period::Period;
use crate::records::{
    Cell, CellKey, HeldGoods, HeldId, Issue, IssueId, Meta, Node, OfficeRecord, Passage, PassageId, Return, ReturnId,
    Sale, SaleId, SaleLine, Suspended, Transit, TransitId,
};
use crate::taxes::{TaxKey, TaxLineKey, TaxSums};

/// Everything that changed since the last write, to be written together.
#[derive(Debug, Default)]
pub struct Changes {
    /// Entries, by number.
    pub entries: Vec<Entry>,
    /// Sums to add to balances.
    pub balances: BTreeMap<BalanceKey, Balance>,
    /// The same, by the period of the posting date.
    pub periods: BTreeMap<(BalanceKey, Period), Balance>,
    /// Sums to add to the tax ledger.
    pub taxes: BTreeMap<TaxKey, TaxSums>,
    /// The same, by entry.
    pub tax_lines: BTreeMap<TaxLineKey, TaxSums>,
    /// State of the books, beside their records.
    pub meta: Meta,
    /// Nodes.
    pub nodes: Vec<(NodeId, Node)>,
    /// Sales.
    pub sales: Vec<(SaleId, Sale)>,
    /// Their lines.
    pub sale_lines: Vec<((SaleId, u32), SaleLine)>,
    /// Cells.
    pub cells: Vec<(CellKey, Cell)>,
    /// Issues.
    pub issues: Vec<(IssueId, Issue)>,
    /// Returns.
    pub returns: Vec<(ReturnId, Return)>,
    /// Passages.
    pub passages: Vec<(PassageId, Passage)>,
    /// Lines of transfers.
    pub transits: Vec<(TransitId, Transit)>,
    /// Goods held in receiving.
    pub helds: Vec<(HeldId, HeldGoods)>,
    /// Last entry of each feed that was posted.
    pub feeds: BTreeMap<FeedId, u64>,
    /// Documents and their fingerprints.
    pub documents: Vec<(String, [u8; 32])>,
    /// Records that documents of the office left behind.
    pub office: Vec<(String, OfficeRecord)>,
    /// Suspended facts by number; `None`: no longer in suspense.
    pub suspense: BTreeMap<u64, Option<Suspended>>,
}

//! Records kept in memory: for tests and deterministic simulation of the books. The service keeps them in SQLite.

use std::collections::BTreeMap;
use std::convert::Infallible;

use stockmesh_types::{BusinessDate, Currency, FeedId, LegalEntity, NodeId};

use crate::journal::{Balance, BalanceKey, Entry, Source};
use crate::open_items::{Movement, OfOrder};
use crate::period::Period;
use crate::records::{
    Cell, CellKey, HeldGoods, HeldId, Issue, IssueId, Meta, Node, OfficeRecord, Passage, PassageId, Records, Return,
    ReturnId, Sale, SaleId, SaleLine, Suspended, Transit, TransitId,
};
use crate::tables::Changes;
use crate::takings::Takings;
use crate::taxes::{TaxKey, TaxSums};

/// Everything that was written.
#[derive(Debug, Default)]
pub struct MemoryRecords {
    /// Entries, by number.
    pub entries: Vec<Entry>,
    /// Positions in `entries`, by feed and fact.
    by_fact: BTreeMap<FeedId, BTreeMap<u64, Vec<usize>>>,
    /// Balances.
    pub balances: BTreeMap<BalanceKey, Balance>,
    /// Balances of single periods.
    pub periods: BTreeMap<(BalanceKey, Period), Balance>,
    /// The tax ledger.
    pub taxes: BTreeMap<TaxKey, TaxSums>,
    /// Place.
    pub meta: Meta,
    /// Nodes.
    pub nodes: BTreeMap<NodeId, Node>,
    /// Sales.
    pub sales: BTreeMap<SaleId, Sale>,
    /// Their lines.
    pub sale_lines: BTreeMap<(SaleId, u32), SaleLine>,
    /// Cells.
    pub cells: BTreeMap<CellKey, Cell>,
    /// Issues.
    pub issues: BTreeMap<IssueId, Issue>,
    /// Returns.
    pub returns: BTreeMap<ReturnId, Return>,
    /// Passages.
    pub passages: BTreeMap<PassageId, Passage>,
    /// Lines of transfers.
    pub transits: BTreeMap<TransitId, Transit>,
    /// Goods held in receiving.
    pub helds: BTreeMap<HeldId, HeldGoods>,
    /// Last entries of feeds.
    pub feeds: BTreeMap<FeedId, u64>,
    /// Documents.
    pub documents: BTreeMap<String, [u8; 32]>,
    /// Records of the office's documents.
    pub office: BTreeMap<String, OfficeRecord>,
    /// Suspense.
    pub suspense: BTreeMap<u64, Suspended>,
}

impl MemoryRecords {
    /// Applies changes.
    pub fn write(&mut self, changes: Changes) {
        let Changes {
            entries,
            balances,
            periods,
            taxes,
            tax_lines: _,
            meta,
            nodes,
            sales,
            sale_lines,
            cells,
            issues,
            returns,
            passages,
            transits,
            helds,
            feeds,
            documents,
            office,
            suspense,
        } = changes;
        for (at, Entry { source: Source { feed, seq }, .. }) in (self.entries.len()..).zip(&entries) {
            let facts = match self.by_fact.get_mut(feed) {
                Some(facts) => facts,
                None => self.by_fact.entry(feed.clone()).or_default(),
            };
            facts.entry(*seq).or_default().push(at);
        }
        self.entries.extend(entries);
        for (key, change) in balances {
            let balance = self.balances.entry(key).or_default();
            balance.debit_minor += change.debit_minor;
            balance.credit_minor += change.credit_minor;
        }
        for (key, change) in periods {
            let balance = self.periods.entry(key).or_default();
            balance.debit_minor += change.debit_minor;
            balance.credit_minor += change.credit_minor;
        }
        for (key, sums) in taxes {
            self.taxes.entry(key).or_default().add(&sums);
        }
        self.meta = meta;
        self.nodes.extend(nodes);
        self.sales.extend(sales);
        self.sale_lines.extend(sale_lines);
        self.cells.extend(cells);
        self.issues.extend(issues);
        self.returns.extend(returns);
        self.passages.extend(passages);
        self.transits.extend(transits);
        self.helds.extend(helds);
        self.feeds.extend(feeds);
        self.documents.extend(documents);
        self.office.extend(office);
        for (id, suspended) in suspense {
            match suspended {
                Some(suspended) => self.suspense.insert(id, suspended),
                None => self.suspense.remove(&id),
            };
        }
    }
}

impl Records for MemoryRecords {
    type Error = Infallible;

    fn meta(&self) -> Result<Meta, Infallible> {
        Ok(self.meta.clone())
    }
    fn node(&self, node: &NodeId) -> Result<Option<Node>, Infallible> {
        Ok(self.nodes.get(node).cloned())
    }
    fn node_ids(&self) -> Result<Vec<NodeId>, Infallible> {
        Ok(self.nodes.keys().cloned().collect())
    }
    fn sale(&self, id: &SaleId) -> Result<Option<Sale>, Infallible> {
        Ok(self.sales.get(id).cloned())
    }
    fn sale_line(&self, id: &(SaleId, u32)) -> Result<Option<SaleLine>, Infallible> {
        Ok(self.sale_lines.get(id).cloned())
    }
    fn cell(&self, key: &CellKey) -> Result<Option<Cell>, Infallible> {
        Ok(self.cells.get(key).cloned())
    }
    fn issue(&self, id: &IssueId) -> Result<Option<Issue>, Infallible> {
        Ok(self.issues.get(id).cloned())
    }
    fn return_of(&self, id: &ReturnId) -> Result<Option<Return>, Infallible> {
        Ok(self.returns.get(id).cloned())
    }
    fn passage(&self, id: &PassageId) -> Result<Option<Passage>, Infallible> {
        Ok(self.passages.get(id).cloned())
    }
    fn transit(&self, id: &TransitId) -> Result<Option<Transit>, Infallible> {
        Ok(self.transits.get(id).cloned())
    }
    fn held(&self, id: &HeldId) -> Result<Option<HeldGoods>, Infallible> {
        Ok(self.helds.get(id).cloned())
    }
    fn feed_seq(&self, feed: &FeedId) -> Result<u64, Infallible> {
        Ok(self.feeds.get(feed).copied().unwrap_or(0))
    }
    fn next_part(&self, source: &Source, rule: &str) -> Result<u32, Infallible> {
        let positions = self.by_fact.get(&source.feed).and_then(|facts| facts.get(&source.seq));
        let mut entries = positions.into_iter().flatten().map(|at| &self.entries[*at]);
        Ok(entries.rfind(|entry| entry.rule == rule).map_or(0, |entry| entry.part + 1))
    }
    fn document(&self, key: &str) -> Result<Option<[u8; 32]>, Infallible> {
        Ok(self.documents.get(key).copied())
    }
    fn office(&self, key: &str) -> Result<Option<OfficeRecord>, Infallible> {
        Ok(self.office.get(key).cloned())
    }
    fn office_keys(&self, prefix: &str) -> Result<Vec<String>, Infallible> {
        let keys = self.office.range(prefix.to_owned()..).map(|(key, _)| key);
        Ok(keys.take_while(|key| key.starts_with(prefix)).cloned().collect())
    }
    fn order_balance(
        &self,
        entity: &LegalEntity,
        account: &str,
        currency: Currency,
        order_id: &str,
    ) -> Result<i64, Infallible> {
        let of = |entry: &&Entry| entry.entity == entity.as_str() && entry.currency == currency;
        let postings = self.entries.iter().filter(of).flat_map(|entry| &entry.postings);
        let wanted = postings.filter(|posting| posting.account == account && posting.order_id == order_id);
        Ok(wanted.map(|posting| posting.amount_minor).sum())
    }
    fn movements(&self, of: OfOrder<'_>, account: &str) -> Result<Vec<Movement>, Infallible> {
        Ok(of.among(account, &self.entries))
    }
    fn balances_until(&self, entity: &LegalEntity, period: Period) -> Result<Vec<(String, Currency, i64)>, Infallible> {
        let mut sums: BTreeMap<(String, Currency), i64> = BTreeMap::new();
        for (((of, account, currency), at), balance) in &self.periods {
            if of == entity.as_str() && *at <= period {
                *sums.entry((account.clone(), *currency)).or_default() += balance.debit_minor - balance.credit_minor;
            }
        }
        Ok(sums.into_iter().map(|((account, currency), minor)| (account, currency, minor)).collect())
    }
    fn takings(&self, of: Takings<'_>) -> Result<Vec<(BusinessDate, i64)>, Infallible> {
        Ok(of.among(&self.entries))
    }
    fn suspended(&self, source: &Source) -> Result<Option<Suspended>, Infallible> {
        Ok(self.suspense.values().find(|one| one.source == *source).cloned())
    }
    fn waiting(&self, key: &str, after: u64) -> Result<Option<Suspended>, Infallible> {
        Ok(self.suspense.range(after + 1..).map(|(_, one)| one).find(|one| one.waits_for == key).cloned())
    }
}

//! Tables of stock at cost: cells (one stock key at one node) with their cost layers, issues (records of units that left stock), and units that take
//! their cost from an issue.

use stockmesh_types::NodeId;

use super::{Nodes, Read};
use crate::outcome::Fault;
use crate::records::{
    Cell, CellKey, HeldGoods, HeldId, Issue, IssueId, Passage, PassageId, Records, Return, ReturnId, Transit,
    TransitId, spoken,
};

pub(crate) trait Stock: Nodes {
    /// Owner of a cell's units until they are sold; empty: the legal entity.
    fn supplier_of(&mut self, key: &CellKey) -> Read<String, Self> {
        let (rows, store) = self.rows_mut();
        if let Some(cell) = rows.cells.get(key, || store.cell(key))? {
            return Ok(cell.supplier.clone());
        }
        if !key.stock_key.owner.is_empty() {
            return Ok(key.stock_key.owner.clone());
        }
        Ok(if self.is_drop_ship(&key.node)? { key.node.to_string() } else { String::new() })
    }

    fn is_drop_ship(&mut self, node: &NodeId) -> Read<bool, Self> {
        Ok(self.node(node)?.is_some_and(|node| node.drop_ship))
    }

    /// Reads fields of a cell, without a copy of it.
    fn read_cell<T>(&mut self, key: &CellKey, read: impl FnOnce(&Cell) -> T) -> Read<T, Self> {
        let (rows, store) = self.rows_mut();
        Ok(match rows.cells.get(key, || store.cell(key))? {
            Some(cell) => read(cell),
            None => read(&Cell::default()),
        })
    }

    /// Changes a cell in place, because it may have tens of thousands of layers.
    fn edit_cell<T>(&mut self, key: &CellKey, edit: impl FnOnce(&mut Cell) -> T) -> Read<T, Self> {
        let (rows, store) = self.rows_mut();
        if rows.cells.get(key, || store.cell(key))?.is_none() {
            let mut cell = Cell { supplier: self.supplier_of(key)?, ..Cell::default() };
            let edited = edit(&mut cell);
            self.rows_mut().0.cells.put(key.clone(), cell);
            return Ok(edited);
        }
        let cell = rows.cells.edit(key).ok_or_else(|| Fault::Corrupt(format!("no cell {key:?}")))?;
        Ok(edit(cell))
    }

    /// An issue that a record refers to.
    fn issue(&mut self, id: &IssueId) -> Read<Issue, Self> {
        let (rows, store) = self.rows_mut();
        let issue = rows.issues.get(id, || store.issue(id))?.cloned();
        issue.ok_or_else(|| Fault::Corrupt(format!("issue {id} is referred to and not there")))
    }

    fn put_issue(&mut self, id: IssueId, issue: Issue) {
        self.rows_mut().0.issues.put(id, issue);
    }

    fn return_of(&mut self, id: &ReturnId) -> Read<Option<Return>, Self> {
        let (rows, store) = self.rows_mut();
        Ok(rows.returns.get(id, || store.return_of(id))?.cloned())
    }

    /// A return that a record refers to.
    fn known_return(&mut self, id: &ReturnId) -> Read<Return, Self> {
        self.return_of(id)?.ok_or_else(|| Fault::Corrupt(format!("{} waits, and is not there", spoken(id))))
    }

    fn put_return(&mut self, id: ReturnId, record: Return) {
        self.rows_mut().0.returns.put(id, record);
    }

    fn passage(&mut self, id: &PassageId) -> Read<Option<Passage>, Self> {
        let (rows, store) = self.rows_mut();
        Ok(rows.passages.get(id, || store.passage(id))?.cloned())
    }

    /// A passage that a record refers to.
    fn known_passage(&mut self, id: &PassageId) -> Read<Passage, Self> {
        self.passage(id)?.ok_or_else(|| Fault::Corrupt(format!("{} waits, and is not there", spoken(id))))
    }

    fn put_passage(&mut self, id: PassageId, record: Passage) {
        self.rows_mut().0.passages.put(id, record);
    }

    /// A line of a transfer; empty if nothing is known about it.
    fn transit(&mut self, id: &TransitId) -> Read<Transit, Self> {
        let (rows, store) = self.rows_mut();
        Ok(rows.transits.get(id, || store.transit(id))?.cloned().unwrap_or_default())
    }

    fn put_transit(&mut self, id: TransitId, record: Transit) {
        self.rows_mut().0.transits.put(id, record);
    }

    /// Goods held in receiving.
    fn held(&mut self, id: &HeldId) -> Read<Option<HeldGoods>, Self> {
        let (rows, store) = self.rows_mut();
        Ok(rows.helds.get(id, || store.held(id))?.cloned())
    }

    fn put_held(&mut self, id: HeldId, record: HeldGoods) {
        self.rows_mut().0.helds.put(id, record);
    }
}

//! Stock issues: records of units that left stock, and of their cost at that time.
//!
//! Must not know: layers, entries.

use stockmesh_types::{LegalEntity, share};

use crate::accounts::Role;
use crate::records::{CellKey, Expense, Issue, IssuePart, Origin};
use crate::rules::Line;

impl Issue {
    /// A new issue from a cell. The cell sets the cost when the units leave.
    pub(crate) fn new(cell: &CellKey, entity: &LegalEntity, expense: Expense) -> Self {
        Self {
            node: cell.node.clone(),
            entity: entity.clone(),
            stock_key: cell.stock_key.clone(),
            currency: None,
            expense,
            order_id: String::new(),
            channel: String::new(),
            lane: String::new(),
            parts: Vec::new(),
            open_returns: Vec::new(),
            arrivals: Vec::new(),
            sold_by: None,
            markup_paid_minor: 0,
            supplier: String::new(),
            noted: false,
            followers: Vec::new(),
        }
    }

    /// Subject of an entry of this issue's cost.
    pub(crate) fn line<'a>(&'a self, key: &'a CellKey) -> Line<'a> {
        Line {
            node: Some(&key.node),
            item: Some(key.item()),
            channel: &self.channel,
            order_id: &self.order_id,
            expense: self.expense.role(),
            lane: &self.lane,
            supplier: &self.supplier,
            ..Line::new()
        }
    }

    /// Account for a cost that does not follow the units: the issue's expense account, or shrinkage if the units moved on with their value.
    pub(crate) fn difference_role(&self) -> Role {
        match self.expense {
            Expense::InTransit | Expense::Conversion => Role::Shrinkage,
            Expense::CostOfGoodsSold | Expense::Shrinkage | Expense::WriteOff | Expense::InternalUse => {
                self.expense.role()
            }
        }
    }

    /// Cost of units `from..to`.
    pub(crate) fn value(&self, from: i64, to: i64) -> i64 {
        self.overlaps(from, to).map(|(part, low, high)| share(part.value_minor, low, high, part.quantity)).sum()
    }

    /// Whether the cost of units `from..to` is final.
    pub(crate) fn settled(&self, from: i64, to: i64) -> bool {
        self.overlaps(from, to).all(|(part, _, _)| part.settled)
    }

    fn overlaps(&self, from: i64, to: i64) -> impl Iterator<Item = (&IssuePart, i64, i64)> {
        self.parts
            .iter()
            .scan(0, move |start, part| {
                let at = *start;
                *start += part.quantity;
                Some((part, (from - at).max(0), (to - at).min(part.quantity)))
            })
            .filter(|(_, low, high)| low < high)
    }

    /// Parts that overlap units `from..to`, clipped to that range, each with whether it is settled.
    pub(crate) fn part_bounds(&self, from: i64, to: i64) -> Vec<(i64, i64, bool)> {
        let mut start = 0;
        let mut bounds = Vec::new();
        for part in &self.parts {
            let (low, high) = (from.max(start), to.min(start + part.quantity));
            start += part.quantity;
            if low < high {
                bounds.push((low, high, part.settled));
            }
        }
        bounds
    }

    /// Sets the value of units `from..to`, which lie within one part. The part is split around them.
    pub(crate) fn revalue(&mut self, from: i64, to: i64, value_minor: i64, settled: bool) {
        let mut parts = Vec::with_capacity(self.parts.len() + 2);
        let mut start = 0;
        for part in self.parts.drain(..) {
            let (low, high) = ((from - start).max(0), (to - start).min(part.quantity));
            start += part.quantity;
            if low >= high {
                parts.push(part);
                continue;
            }
            let rest = |low, high| IssuePart {
                quantity: high - low,
                value_minor: share(part.value_minor, low, high, part.quantity),
                settled: part.settled,
                origin: part.origin.map(|origin| origin.behind(low)),
            };
            let new = IssuePart { value_minor, settled, ..rest(low, high) };
            parts.extend([rest(0, low), new, rest(high, part.quantity)].into_iter().filter(|part| part.quantity > 0));
        }
        self.parts = parts;
    }

    /// Sets the origin of units `from..to`, which must consist of whole parts.
    pub(crate) fn trace(&mut self, from: i64, to: i64, origin: Option<Origin>) {
        let mut start = 0;
        for part in &mut self.parts {
            if from <= start && start < to {
                part.origin = origin.map(|origin| origin.behind(start - from));
            }
            start += part.quantity;
        }
    }
}

//! Paged views of the state, for people and links.
//!
//! Limits: a list of pickup tasks that includes closed ones, and names no order, may read every task of the node, 1,024 between commands.
//!
//! Must not know: commands; nothing here changes anything.

mod filters;
mod outbound;
mod scan;
mod site;

use std::ops::Bound;

use stockmesh_proto::node::v1::{StockLevel, Task};
use stockmesh_types::{AllocationId, ItemId, OrderId, StockKey};

use crate::allocation::Allocation;
use crate::archive::Archive;
use crate::outbound::{OutboundKey, OutboundValue};
use crate::state::NodeState;

/// Most tasks that one call of [`NodeState::tasks`] examines, because commands wait meanwhile.
pub const TASKS_AT_ONCE: usize = 1_024;

/// Filter of tasks.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TaskFilter {
    /// Only tasks with units left to ship.
    pub open_only: bool,
    /// Only tasks of this order.
    pub order_id: Option<OrderId>,
    /// Only tasks whose goods the customer fetches here.
    pub pickup_only: bool,
}

/// A page of tasks.
#[derive(Clone, Debug, PartialEq)]
pub struct TaskPage {
    /// Tasks, in acceptance order.
    pub tasks: Vec<Task>,
    /// Number of the task after which the next page begins; `None`: no task follows.
    pub next_after: Option<u64>,
    /// The search stopped at [`TASKS_AT_ONCE`]. The page may have room, and the next page may be empty.
    pub is_cut: bool,
}

/// A page of stock levels.
#[derive(Clone, Debug, PartialEq)]
pub struct StockPage {
    /// Levels, by stock key.
    pub levels: Vec<StockLevel>,
    /// Key of the last level, if more follow.
    pub next_after: Option<StockKey>,
}

impl NodeState {
    /// Up to `limit` tasks accepted after number `after`. Closed tasks are read from the archive.
    #[must_use]
    pub fn tasks(&self, after: u64, limit: usize, filter: &TaskFilter, archive: &dyn Archive) -> TaskPage {
        let mut page = TaskPage { tasks: Vec::new(), next_after: None, is_cut: false };
        let (mut last, mut examined) = (after, 0);
        let mut take = |number: u64, id: AllocationId, allocation: &Allocation| {
            let is_wanted = !filter.pickup_only || allocation.handling.is_fetched();
            page.is_cut = examined == TASKS_AT_ONCE;
            if page.is_cut || (is_wanted && page.tasks.len() == limit) {
                page.next_after = Some(last);
                return false;
            }
            (last, examined) = (number, examined + 1);
            if is_wanted {
                let hold_reason = match self.outbound().get(&OutboundKey::Hold(allocation.order_id.clone())) {
                    Some(OutboundValue::Hold(hold)) => hold.reason.clone(),
                    _ => String::new(),
                };
                page.tasks.push(Task { hold_reason, ..allocation.task(id) });
            }
            true
        };
        match &filter.order_id {
            None if filter.open_only => {
                let _ = self.open_tasks_after(after).all(|(number, allocation, id)| take(number, id, allocation));
            }
            order => archive.tasks(after, order.as_ref(), &mut |number, id| {
                match self.open_allocation(id) {
                    Some(open) => take(number, id, open),
                    None if filter.open_only => true,
                    // The index stands in the same batch as the allocation.
                    None => archive.allocation(id).is_none_or(|closed| take(number, id, &closed)),
                }
            }),
        }
        page
    }

    /// Up to `limit` stock levels after `after`, optionally filtered by item.
    #[must_use]
    pub fn stock(&self, after: Option<&StockKey>, limit: usize, item: Option<&ItemId>) -> StockPage {
        let start = match (after, item) {
            (Some(key), _) => Bound::Excluded(key.clone()),
            // The first stock key of an item: the least grade, no owner, no class.
            (None, Some(item)) => Bound::Included(StockKey::of(item.clone())),
            (None, None) => Bound::Unbounded,
        };
        let mut found = self
            .cells_from(start)
            .take_while(|(key, _)| item.is_none_or(|item| key.item <= *item))
            .filter(|(key, _)| item.is_none_or(|item| key.item == *item));
        let page: Vec<_> = found.by_ref().take(limit).collect();
        let next_after = found.next().and(page.last().map(|(key, _)| (*key).clone()));
        StockPage { levels: page.into_iter().map(|(key, cell)| cell.level(key)).collect(), next_after }
    }
}

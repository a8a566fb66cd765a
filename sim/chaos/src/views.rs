//! Cached views of the committed state. Checks request them in every step, but most steps commit nothing.

use std::cell::OnceCell;

use stockmesh_coordinator_core::State;
use stockmesh_proto::coordinator::v1::{Cell, OrderStatus};

/// Each view is computed on first use. A change of the state resets them all.
#[derive(Default)]
pub(super) struct Views {
    orders: OnceCell<Vec<OrderStatus>>,
    cells: OnceCell<Vec<Cell>>,
    /// Description of the coordinator's background work; `None`: it has none.
    pub(super) own_work: OnceCell<Option<String>>,
}

impl Views {
    pub(super) fn orders(&self, state: &State) -> &[OrderStatus] {
        self.orders.get_or_init(|| state.list_orders(0, usize::MAX, None).items)
    }

    pub(super) fn cells(&self, state: &State) -> &[Cell] {
        self.cells.get_or_init(|| state.list_cells(0, usize::MAX, None, None).items)
    }
}

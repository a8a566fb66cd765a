//! Guarantees, one per file, numbered as in ARCHITECTURE.md. Some are checked during the faults. All are checked at rest, when the faults have
//! ended and nothing is in flight.

pub(super) mod accounts_agree;
pub(super) mod acknowledged_kept;
mod bills_paid_once;
mod books_balance;
mod call_backs_kept;
mod cash_in_drawers;
mod changes_followed;
pub(super) mod closed_periods_stand;
mod deposits_paid;
mod desk_orders;
mod desk_stock_agrees;
mod doubles_signed;
pub(super) mod feeds_unbroken;
mod free_never_negative;
mod gift_cards_owed;
pub(super) mod holds_kept;
pub(super) mod liveness;
mod log_time_true;
pub(super) mod movements_posted_once;
mod nodes_sound;
mod order_lines_add_up;
mod provider_cleared;
mod refunds_owed;
mod refunds_posted_once;
pub(super) mod replicas_agree;
mod reversals_no_loss;
mod rights_in_order;
mod shortfalls_worked_off;
mod stories_rebuilt;
mod till_refunds_within_price;
mod units_back_once;
mod units_in_books;
mod units_leave_once;
mod units_promised_once;
mod waiting_served;

use stockmesh_types::NodeId;

use super::Checked;
use super::world::World;

/// Nodes whose report a restored group waits for. Nothing is promised from their cells until then.
pub(super) fn restoring(world: &World) -> Vec<NodeId> {
    world.committed.restore_standing(usize::MAX).missing
}

/// Checks the guarantees that hold at every moment.
pub(super) fn always(world: &World) -> Checked {
    nodes_sound::check(world)?;
    free_never_negative::check(world)?;
    units_promised_once::check(world)?;
    rights_in_order::check(world)?;
    doubles_signed::check(world)?;
    log_time_true::check(world)?;
    feeds_unbroken::check(world)
}

/// Checks the guarantees that hold once nothing is in flight.
pub(super) fn at_rest(world: &mut World) -> Checked {
    always(world)?;
    replicas_agree::at_rest(world)?;
    nodes_sound::at_rest(world)?;
    rights_in_order::at_rest(world)?;
    shortfalls_worked_off::at_rest(world)?;
    waiting_served::at_rest(world)?;
    units_leave_once::at_rest(world)?;
    order_lines_add_up::at_rest(world)?;
    call_backs_kept::at_rest(world)?;
    changes_followed::at_rest(world)?;
    acknowledged_kept::at_rest(world)?;
    closed_periods_stand::at_rest(world)?;
    books_balance::at_rest(world)?;
    bills_paid_once::at_rest(world)?;
    movements_posted_once::at_rest(world)?;
    reversals_no_loss::at_rest(world)?;
    stories_rebuilt::at_rest(world)?;
    units_back_once::at_rest(world)?;
    accounts_agree::at_rest(world)?;
    let orders = desk_orders::all(world);
    refunds_owed::at_rest(world, &orders)?;
    deposits_paid::at_rest(&orders)?;
    refunds_posted_once::at_rest(world)?;
    till_refunds_within_price::at_rest(world)?;
    units_in_books::at_rest(world)?;
    gift_cards_owed::at_rest(world)?;
    provider_cleared::at_rest(&orders)?;
    cash_in_drawers::at_rest(world)?;
    desk_stock_agrees::at_rest(world)
}

//! Shape checks of requests, before anything is proposed. Refusals have a field path and a reason.
//!
//! They need no state; `apply` repeats the checks that safety needs. Must not know: the state, gRPC.

mod business_settings;
mod facts;
mod holds;
mod items;
mod master_data;
mod orders;
mod reservations;
mod supply;

pub use business_settings::set_business_settings;
pub use facts::{MAX_CELLS, cut_batch, facts};
pub(crate) use facts::{cells_of, writer};
pub use holds::{approve_credit, approve_prices, hold_order, lift_hold, order_holds};
pub(crate) use items::check_item;
pub use items::update_items;
pub(crate) use master_data::{MAX_COST_MINOR, MAX_ITEMS, check_node, check_node_changes};
pub use master_data::{create_items, range_items, recall_rights, register_node, stock_keys, update_nodes};
pub(crate) use orders::{MAX_LINES, deliver_by, placed_time};
pub use orders::{amend_order, amendment, cancel_order, move_order, order};
pub use reservations::{
    DEFAULT_HOLD_SECONDS, MAX_HOLD_SECONDS, MAX_RESERVATION_LINES, MAX_RESERVED_UNITS, create_reservation,
    extend_reservation, order_reservation, release_reservation,
};
pub(crate) use reservations::{check_reservation, hold_seconds};
pub use supply::{
    MAX_DOCUMENT_LINES, amend_purchase_order, authorise_return, change_transfer_date, count_disbursement,
    create_purchase_order, create_transfer, decide_refund, document_request, record_ship_notice, request_refund,
};
pub(crate) use supply::{
    check_authorisation, check_purchase_line, check_purchase_order, check_ship_notice, check_transfer,
};

//! An order's deposit, which bears VAT, is no more than its page says was paid, if the desk keeps the order's payments.

use super::super::{Broken, Checked};
use super::desk_orders::DeskOrder;

pub(super) fn at_rest(orders: &[DeskOrder]) -> Checked {
    let is_unpaid = |order: &&DeskOrder| order.is_left_to_desk && -order.deposit_minor > order.money.captured_minor;
    orders.iter().find(is_unpaid).map_or(Ok(()), |order| {
        let what = format!("{}: its deposit is more than was paid; {order:?}", order.money.order_id);
        Err(Broken { invariant: "deposits_paid", what })
    })
}

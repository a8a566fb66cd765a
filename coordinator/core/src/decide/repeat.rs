//! Decides whether an order with a known id repeats the order placed under that id.
//!
//! A repeat mistaken for a different order would be refused with the advice to use a new id, and would then ship twice. So the comparison
//! leaves out fields that the client did not set, and fields that a restore of the group could not recover.

use prost::Message;
use sha2::{Digest, Sha256};
use stockmesh_proto::common::v1::{Order, OrderLine};
use stockmesh_proto::convert;

use crate::State;
use crate::records::OrderRecord;

/// `order_hash` is the SHA-256 of `order` as the client sent it.
pub(super) fn is_repeat(known: &OrderRecord, order: &Order, order_hash: [u8; 32]) -> bool {
    if known.hash == order_hash {
        return true;
    }
    if known.is_transfer() {
        return false;
    }
    let body = State::order_body(known);
    if is_work_of(&body, order) {
        return true;
    }
    // The time that the coordinator set is in the order as it was told to others, and so in one that came back from them after a
    // restore; the client left it out, or learnt it from the answer.
    let placed_time_ms = match order.placed_time_ms {
        0 => body.placed_time_ms,
        said if said == body.placed_time_ms => 0,
        _ => return false,
    };
    let otherwise = Order { placed_time_ms, ..order.clone() };
    known.hash == <[u8; 32]>::from(Sha256::digest(otherwise.encode_to_vec()))
}

/// Compares with an order that a restore rebuilt from work at nodes. Such an order has no currency, and is recognised by the fields that nodes get.
/// Its other terms are lost, and people were told so.
fn is_work_of(found: &Order, order: &Order) -> bool {
    let same = |of: &OrderLine, other: &OrderLine| {
        let key = |line: &OrderLine| convert::stock_key(&line.stock_key, "stock_key").ok();
        of.line == other.line && of.quantity <= other.quantity && key(of) == key(other)
    };
    found.currency_code.is_empty()
        // A node that lost its store may know neither.
        && (found.channel.is_empty() || found.channel == order.channel)
        && (found.customer.is_none() || found.customer == order.customer)
        // Where it goes may have been changed since, and the change is lost.
        && found.lines.iter().all(|line| order.lines.iter().any(|other| same(line, other)))
}

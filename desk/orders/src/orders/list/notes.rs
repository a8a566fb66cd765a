//! Notes on orders. Staff may write personal data, so each note is encrypted, and is deleted when the order's customer is erased.
//!
//! A note has a salt of its own, because the desk may know an order's customer only by reference. The trigger `order_note_erased` deletes it.

use std::path::Path;

use desk_base::order_facts::{customer_of, unknown};
use kit::keys::Keys;
use kit::store::lists::{self, ListError};
use kit::store::{Connection, Stop, audit, columns, params};
use stockmesh_desk_core::order_list::note_text;
use stockmesh_office_proto::v1::{AddOrderNoteRequest, OrderNote};
use stockmesh_proto::convert::principal_text;
use stockmesh_types::{OrderId, Principal, Reason, Reject, RequestId};

use crate::customers::order_notes::{read, seal};

/// Notes of one order. They are listed without paging.
const MAX_NOTES: i64 = 200;

/// The customer of an order; refuses an unknown order.
fn customer(connection: &Connection, order_id: &str) -> Result<String, Stop> {
    let id = OrderId::new(order_id).map_err(|reject| reject.field("order_id"))?;
    if let Some(customer) = customer_of(connection, order_id)? {
        return Ok(customer);
    }
    Ok(crate::customers::of_placed(connection, order_id)?.ok_or_else(|| unknown(&id))?)
}

pub(super) fn add(
    connection: &Connection,
    keys: &Keys,
    by: &Principal,
    request: &AddOrderNoteRequest,
    time_ms: i64,
) -> Result<OrderNote, Stop> {
    let AddOrderNoteRequest { request_id, order_id, text } = request;
    let note_id = RequestId::new(request_id).map_err(|reject| reject.field("request_id"))?.to_string();
    let (customer, text) = (customer(connection, order_id)?, note_text(text)?);
    let earlier = connection.optional_with("SELECT * FROM order_note WHERE note_id = ?1", params![note_id], |row| {
        Ok((row.get::<String>("order_id")?, read(row, keys)?))
    })?;
    if let Some((of_order, note)) = earlier {
        let reused = Reject::new(Reason::RequestIdReused, "this request has added another note").field("request_id");
        return if of_order == *order_id && note.text == text { Ok(note) } else { Err(reused.into()) };
    }
    let notes: i64 = connection.one("SELECT count(*) FROM order_note WHERE order_id = ?1", params![order_id])?;
    if notes >= MAX_NOTES {
        let message = format!("an order has at most {MAX_NOTES} notes");
        return Err(Reject::new(Reason::TooManyDocuments, message).field("text").into());
    }
    let (salt, sealed) = seal(keys, &text)?;
    let author = principal_text(Some(&by.into()));
    connection.insert("order_note", columns! { note_id, order_id, customer, author, time_ms, salt, sealed })?;
    audit::record_at(connection, time_ms, by, "order.note_added", order_id)?;
    Ok(OrderNote { note_id, text, author, time_ms })
}

/// Adds a note from a shop's checkout, unless the shop has added one to this order.
pub fn add_from_shop(
    connection: &Connection,
    keys: &Keys,
    shop: &Principal,
    order_id: &str,
    text: &str,
) -> Result<(), Stop> {
    let sql = "SELECT 1 FROM order_note WHERE order_id = ?1 AND author = ?2";
    if connection.exists(sql, params![order_id, principal_text(Some(&shop.into()))])? {
        return Ok(());
    }
    let (request_id, text) = (stockmesh_service::request::new_request_id(), text.to_owned());
    let request = AddOrderNoteRequest { request_id, order_id: order_id.to_owned(), text };
    add(connection, keys, shop, &request, stockmesh_service::clock::now_ms()).map(drop)
}

/// Notes on an order, the latest first.
pub(crate) fn of_order(connection: &Connection, keys: &Keys, order_id: &str) -> Result<Vec<OrderNote>, Stop> {
    customer(connection, order_id)?;
    let sql = "SELECT * FROM order_note WHERE order_id = ?1 ORDER BY time_ms DESC, note_id DESC";
    Ok(connection.all_with(sql, params![order_id], |row| read(row, keys))?)
}

/// Deletes the notes that a restored backup brought back. The trigger misses them if the backup has an earlier erasure of their customer.
pub(super) fn erase_again(connection: &Connection, erased: &Path) -> Result<(), ListError> {
    let transaction = connection.transaction()?;
    for (time_ms, customer) in lists::read(erased)? {
        let sql = "DELETE FROM order_note WHERE customer = ?1 AND time_ms <= ?2";
        transaction.execute(sql, params![customer, time_ms])?;
    }
    Ok(transaction.commit()?)
}

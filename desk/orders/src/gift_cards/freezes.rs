//! Amounts that a till put onto cards beyond a limit. They are booked, but can't be spent while the site's exception is open.
//!
//! The exception and the amounts come from one request, whose id ties them together.
//! Must not know: the limits.

use kit::store::{Arrived, Connection, StoreError, columns, params};
use stockmesh_proto::common::v1::ExceptionCode;
use stockmesh_proto::feed::v1::entry_body::Fact;

pub const MIGRATION: &str = "
ALTER TABLE gift_card_entry ADD COLUMN request_id TEXT NOT NULL DEFAULT '';

-- Open exceptions about limits.
CREATE TABLE gift_card_freeze (
    node TEXT NOT NULL,
    exception_id TEXT NOT NULL,
    request_id TEXT NOT NULL,
    PRIMARY KEY (node, exception_id)
) STRICT, WITHOUT ROWID;
";

pub fn uses(fact: &Fact) -> bool {
    match fact {
        Fact::ExceptionRaised(raised) => {
            matches!(raised.code(), ExceptionCode::LimitExceeded | ExceptionCode::RefundExceeded)
        }
        other => matches!(other, Fact::ExceptionResolved(_)),
    }
}

pub fn apply(connection: &Connection, node: &str, arrived: &Arrived<'_>) -> Result<(), StoreError> {
    let request_id = &arrived.body.request_id;
    match arrived.fact {
        Fact::ExceptionRaised(raised) if !request_id.is_empty() => {
            let row = columns! { node, exception_id: raised.exception_id, request_id };
            connection.upsert("gift_card_freeze", &["node", "exception_id"], row)
        }
        Fact::ExceptionResolved(resolved) => {
            let sql = "DELETE FROM gift_card_freeze WHERE node = ?1 AND exception_id = ?2";
            connection.execute(sql, params![node, resolved.exception_id])
        }
        _ => Ok(()),
    }
}

/// The frozen part of a card's balance. A voided sale has taken its amounts back.
pub fn frozen_minor(connection: &Connection, card: &[u8]) -> Result<i64, StoreError> {
    let sql = "SELECT coalesce(sum(amount_minor), 0) FROM gift_card_entry AS entry WHERE card = ?1 AND state = 'booked' \
               AND cause IN ('loaded', 'refunded') AND EXISTS \
               (SELECT 1 FROM gift_card_freeze AS frozen WHERE frozen.node = entry.node AND frozen.request_id = entry.request_id) \
               AND NOT EXISTS (SELECT 1 FROM gift_card_entry AS later \
               WHERE later.node = entry.node AND later.document = entry.document AND later.cause = 'load-voided')";
    connection.one(sql, params![card])
}

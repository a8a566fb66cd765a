//! Amounts that are kept for a till's sale or void, so that no other till and no order spends them.
//!
//! A hold ends with its sale's fact, or when its node says that there is no such sale. It only ever grows, so a delayed request does no harm.
//! Must not know: the books.

use std::collections::BTreeMap;

use kit::keys::Keys;
use kit::store::{Connection, Stop, StoreError, columns, params};
use stockmesh_desk_core::gift_cards::{CardMove, LOAD_VOIDED, LOADED, SPENT};
use stockmesh_proto::convert::{MAX_AMOUNT_MINOR, required};
use stockmesh_proto::desk::v1::{CardHold, HoldCardsRequest};
use stockmesh_service::card_seal;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reason, Reject};

use super::{entries, hash, stored, unknown};

const MAX_AMOUNTS: usize = 16;

/// The hash of a sealed number; `None`: another desk's key sealed it.
pub fn card_of(keys: &Keys, sealed: &[u8]) -> Option<Vec<u8>> {
    card_seal::open(keys.badges(), sealed).map(|number| hash(keys, &number))
}

pub fn hold(connection: &Connection, keys: &Keys, request: &HoldCardsRequest) -> Result<(), Stop> {
    let HoldCardsRequest { node, hold, currency_code, amounts } = request;
    let CardHold { sale_id, for_void, token: _ } = required(hold, "hold")?;
    if amounts.len() > MAX_AMOUNTS || amounts.iter().any(|one| !(1..=MAX_AMOUNT_MINOR).contains(&one.amount_minor)) {
        return Err(Reject::new(Reason::InvalidValue, format!("give at most {MAX_AMOUNTS} positive amounts"))
            .field("amounts")
            .into());
    }
    let sql = "SELECT 1 FROM gift_card_entry WHERE node = ?1 AND document = ?2 AND cause = ?3 AND state <> 'new'";
    let is_settled = |cause: &str| connection.exists(sql, params![node, sale_id, cause]);
    if is_settled(if *for_void { LOAD_VOIDED } else { SPENT })? {
        return Err(Reject::new(Reason::DocumentIdReused, format!("the gift cards of {sale_id} are booked already"))
            .field("sale_id")
            .into());
    }
    if *for_void && !is_settled(LOADED)? {
        return Err(Reject::new(
            Reason::GiftCardsOffline,
            "the desk has not heard of this sale yet: void it in a moment",
        )
        .into());
    }
    let mut cards = BTreeMap::<Vec<u8>, i64>::new();
    for one in amounts {
        *cards.entry(card_of(keys, &one.sealed).ok_or_else(unknown)?).or_default() += one.amount_minor;
    }
    let token = new_request_id();
    for (card, asked_minor) in cards {
        let sql =
            "SELECT amount_minor FROM gift_card_hold WHERE node = ?1 AND sale_id = ?2 AND for_void = ?3 AND card = ?4";
        let own_minor: Option<i64> = connection.optional(sql, params![node, sale_id, for_void, card])?;
        let (own_minor, mut known) = (own_minor.unwrap_or(0), stored(connection, &card)?.ok_or_else(unknown)?);
        known.held_minor -= own_minor;
        if *for_void {
            (known.frozen_minor, known.blocked) = (0, false);
            // A top-up that never reached its card can be voided too.
            let sql = "SELECT coalesce(sum(amount_minor), 0) FROM gift_card_entry \
                       WHERE node = ?1 AND document = ?2 AND cause = ?3 AND card = ?4 AND state = 'uncovered'";
            let waiting_minor: i64 = connection.one(sql, params![node, sale_id, LOADED, card])?;
            known.balance_minor += waiting_minor;
        }
        match known.check_covers(currency_code, asked_minor) {
            Err(short) if *for_void => {
                let message =
                    format!("a gift card of this sale was used, so the sale can't be voided: {}", short.message);
                return Err(Reject::new(Reason::GiftCardSpent, message).field("sale_id").into());
            }
            checked => checked.map_err(|short| short.field("details.tenders"))?,
        }
        let amount_minor = asked_minor.max(own_minor);
        let row = columns! { node, sale_id, for_void, card, amount_minor, token };
        connection.upsert("gift_card_hold", &["node", "sale_id", "for_void", "card"], row)?;
    }
    Ok(())
}

pub fn release(connection: &Connection, node: &str, holds: &[CardHold]) -> Result<(), StoreError> {
    for CardHold { sale_id, token, for_void: _ } in holds {
        let sql = "DELETE FROM gift_card_hold WHERE node = ?1 AND sale_id = ?2 AND token = ?3 RETURNING card";
        let cards: Vec<Vec<u8>> = connection.all(sql, params![node, sale_id, token])?;
        cards.iter().try_for_each(|card| entries::retry(connection, card))?;
    }
    Ok(())
}

/// The newest holds of a node: tokens sort by time.
pub fn of_node(connection: &Connection, node: &str) -> Result<Vec<CardHold>, StoreError> {
    let sql =
        "SELECT DISTINCT sale_id, for_void, token FROM gift_card_hold WHERE node = ?1 ORDER BY token DESC LIMIT 1000";
    connection.all_with(sql, params![node], |row| {
        Ok(CardHold { sale_id: row.get("sale_id")?, for_void: row.get("for_void")?, token: row.get("token")? })
    })
}

/// Ends the hold of an entry that is being booked. A sale's last entry also ends the holds of cards that only an earlier attempt named.
pub fn end(connection: &Connection, moved: &CardMove, entry: i64, card: Option<&[u8]>) -> Result<(), StoreError> {
    if moved.amount_minor >= 0 {
        return Ok(());
    }
    let sql = "DELETE FROM gift_card_hold WHERE node = ?1 AND sale_id = ?2 AND for_void = ?3 AND (card = ?4 OR NOT EXISTS \
               (SELECT 1 FROM gift_card_entry AS later WHERE later.node = ?1 AND document = ?2 AND cause = ?5 AND number > ?6))";
    let for_void = moved.cause == LOAD_VOIDED;
    connection.execute(sql, params![moved.node, moved.document, for_void, card, moved.cause, entry])
}

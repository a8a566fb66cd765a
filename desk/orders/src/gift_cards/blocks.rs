//! Blocks of lost and stolen cards, and their replacement by new ones.
//!
//! Whoever names the new card can spend it, so a second person approves. The new card has the old one's program and currency: the books don't change.
//! Must not know: the payments of orders.

use desk_catalog::items::codes_ending_in;
use kit::approvals::{self, Decision, Kind, Request, Rules};
use kit::keys::{Keys, hex};
use kit::restore_log::{self, Entry};
use kit::store::{Connection, Stop, StoreError, audit, columns, from_row, params};
use serde::{Deserialize, Serialize};
use stockmesh_desk_core::gift_cards::CardMove;
use stockmesh_office_proto::v1::ApprovalState;
use stockmesh_proto::till::receipt_number;
use stockmesh_service::card_seal;
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Principal, Reason, Reject, is_person};

use super::{entries, hash, pages, stored, unknown};

pub const MIGRATION: &str = "
ALTER TABLE gift_card ADD COLUMN blocked INTEGER NOT NULL DEFAULT 0;

-- Replacements that wait or are made.
CREATE TABLE gift_card_replacement (
    card TEXT PRIMARY KEY,             -- keyed hash, in hex
    id TEXT NOT NULL UNIQUE,
    successor TEXT NOT NULL,           -- as card
    ending TEXT NOT NULL,              -- of the successor
    program TEXT NOT NULL,
    currency TEXT NOT NULL,
    moved_ms INTEGER NOT NULL          -- 0: it waits
) STRICT, WITHOUT ROWID;
";

/// Cause of the entries that move a balance.
pub const MOVED: &str = "moved";
/// Kinds in the restore log.
const BLOCKED: &str = "gift card blocked";
const REPLACED: &str = "gift card replaced";

const NOT_A_CARD: &str = "the new number is the code of an item or a receipt: scan a gift card";

pub const RULES: Rules = Rules {
    kind: Kind { name: "gift_card_replacement", read: pages::GET, decide: pages::DECIDE },
    field: "replacement_id",
    not_pending: Reason::InvalidValue,
    rejects_alone: true,
    requested: "gift-card.replacement_asked",
    approved: "gift-card.replaced",
    rejected: "gift-card.replacement_rejected",
};

/// A row of `gift_card_replacement`, also in the restore log.
#[derive(Serialize, Deserialize)]
pub struct Replacement {
    card: String,
    pub id: String,
    successor: String,
    pub ending: String,
    program: String,
    currency: String,
    pub moved_ms: i64,
}

from_row! { Replacement { card, id, successor, ending, program, currency, moved_ms } }

/// The hash that a card's id stands for.
pub fn key(card_id: &str) -> Vec<u8> {
    hex::decode(card_id).unwrap_or_default()
}

fn refuse(message: &str, field: &str) -> Stop {
    Reject::new(Reason::InvalidValue, message).field(field).into()
}

pub fn replacement(connection: &Connection, card: &[u8]) -> Result<Option<Replacement>, StoreError> {
    connection.optional("SELECT * FROM gift_card_replacement WHERE card = ?1", params![hex(card)])
}

fn put(connection: &Connection, replacement: &Replacement) -> Result<(), StoreError> {
    let Replacement { card, id, successor, ending, program, currency, moved_ms } = replacement;
    connection.upsert(
        "gift_card_replacement",
        &["card"],
        columns! { card, id, successor, ending, program, currency, moved_ms },
    )
}

/// The card that has the money of this one now. `spent_ms`: the time of an amount to take off it, which follows no earlier replacement; 0: none.
pub fn successor(connection: &Connection, mut card: Vec<u8>, spent_ms: i64) -> Result<Vec<u8>, StoreError> {
    while let Some(made) = replacement(connection, &card)?.filter(|one| one.moved_ms > spent_ms) {
        card = key(&made.successor);
    }
    Ok(card)
}

fn set_blocked(connection: &Connection, card: &[u8], blocked: bool, time_ms: i64) -> Result<bool, StoreError> {
    restore_log::record(connection, BLOCKED, &(hex(card), blocked))?;
    let sql = "UPDATE gift_card SET blocked = ?2, blocked_ms = ?3 WHERE number = ?1";
    Ok(connection.execute_count(sql, params![card, blocked, time_ms])? > 0)
}

/// Whether a card is blocked, and already was at this time.
pub fn was_blocked(connection: &Connection, card: &[u8], time_ms: i64) -> Result<bool, StoreError> {
    connection.exists(
        "SELECT 1 FROM gift_card WHERE number = ?1 AND blocked = 1 AND blocked_ms <= ?2",
        params![card, time_ms],
    )
}

/// Blocks a card, or lifts its block.
pub fn block(connection: &Connection, card: &[u8], blocked: bool, by: &Principal) -> Result<(), Stop> {
    let known = stored(connection, card)?.ok_or_else(unknown)?;
    if known.blocked == blocked {
        return Ok(());
    }
    if !blocked && replacement(connection, card)?.is_some() {
        return Err(refuse("this card is replaced, or waits to be, so it stays blocked", "card_id"));
    }
    set_blocked(connection, card, blocked, now_ms())?;
    entries::retry(connection, card)?;
    let name = pages::name(&known.program, &entries::ending(connection, card)?);
    Ok(audit::record(connection, by, if blocked { "gift-card.blocked" } else { "gift-card.unblocked" }, &name)?)
}

/// Refuses a new card that somebody else could spend. An approver has only its hash and its ending, so items' codes are compared by those.
fn check_unused(connection: &Connection, keys: &Keys, card: &[u8], ending: &str) -> Result<(), Stop> {
    if codes_ending_in(connection, ending)?.iter().any(|code| hash(keys, code) == card) {
        return Err(refuse(NOT_A_CARD, "new_number"));
    }
    if stored(connection, card)?.is_some() || !entries::of_card(connection, card)?.is_empty() {
        return Err(refuse("the new card is in use already: take one that was never sold", "new_number"));
    }
    Ok(())
}

/// Asks to replace a blocked card. Returns the replacement's id, and whether it waits.
pub fn request(
    connection: &Connection,
    keys: &Keys,
    card: &[u8],
    new_number: &str,
    by: &Principal,
) -> Result<(String, bool), Stop> {
    // Whoever holds a system's key could be the second person.
    if !is_person(by) {
        return Err(Reject::new(Reason::NotAllowed, "only a person may replace a gift card").into());
    }
    let (known, new) = (stored(connection, card)?.ok_or_else(unknown)?, hash(keys, new_number));
    match replacement(connection, card)? {
        Some(earlier) if earlier.successor == hex(&new) => return Ok((earlier.id, earlier.moved_ms == 0)),
        Some(_) => return Err(refuse("this card is replaced already, or waits to be", "card_id")),
        None if !known.blocked => return Err(refuse("block the card first", "card_id")),
        None => {}
    }
    if !(12..=64).contains(&card_seal::plain(new_number).chars().count()) {
        return Err(refuse("the new card's number must have 12 to 64 letters and digits", "new_number"));
    }
    if receipt_number(new_number) != new_number {
        return Err(refuse(NOT_A_CARD, "new_number"));
    }
    let (id, ending) = (new_request_id(), card_seal::ending(new_number).to_uppercase());
    check_unused(connection, keys, &new, &ending)?;
    let request = Request {
        subject: id.clone(),
        summary: format!("{} replaced by …{ending}", pages::name(&known.program, &entries::ending(connection, card)?)),
        link: pages::card_address(card),
        amount: Some(known.money(known.balance_minor)),
        ..Request::default()
    };
    let (program, currency) = (known.program, known.currency);
    put(
        connection,
        &Replacement { card: hex(card), id: id.clone(), successor: hex(&new), ending, program, currency, moved_ms: 0 },
    )?;
    approvals::request(connection, &RULES, &request, by)?;
    let is_alone = approvals::approves_alone(connection, by)?;
    if is_alone {
        decide(connection, keys, &id, true, by)?;
    }
    Ok((id, !is_alone))
}

/// Approves a replacement, which moves the balance, or rejects it.
pub fn decide(connection: &Connection, keys: &Keys, id: &str, approve: bool, by: &Principal) -> Result<(), Stop> {
    approvals::decide(connection, &RULES, id, if approve { Decision::Approve } else { Decision::Reject }, by)?;
    if !approve {
        return Ok(connection.execute("DELETE FROM gift_card_replacement WHERE id = ?1", params![id])?);
    }
    let asked: Option<Replacement> =
        connection.optional("SELECT * FROM gift_card_replacement WHERE id = ?1", params![id])?;
    let asked = asked.ok_or_else(unknown)?;
    check_unused(connection, keys, &key(&asked.successor), &asked.ending)?;
    let old = stored(connection, &key(&asked.card))?.ok_or_else(unknown)?;
    if old.held_minor + old.owed_minor + old.frozen_minor > 0 {
        let message = "a part of the balance is kept for a sale, or waits for a manager on Today: settle that first";
        return Err(Reject::new(Reason::GiftCardShort, message).into());
    }
    Ok(move_balance(connection, &Replacement { moved_ms: now_ms(), ..asked })?)
}

fn move_balance(connection: &Connection, made: &Replacement) -> Result<(), StoreError> {
    restore_log::record(connection, REPLACED, made)?;
    put(connection, made)?;
    let (old, new) = (key(&made.card), key(&made.successor));
    // After a restore, the sale of the old card may be yet to come.
    let sql = "INSERT INTO gift_card (number, program, currency, balance_minor, from_till) VALUES (?1, ?2, ?3, 0, 1) ON CONFLICT DO NOTHING";
    [&old, &new]
        .into_iter()
        .try_for_each(|card| connection.execute(sql, params![card, made.program, made.currency]))?;
    let Some(known) = stored(connection, &old)? else { return Ok(()) };
    let sql = "UPDATE gift_card SET balance_minor = balance_minor + ?2, expires_on = ?3, site = ?4 WHERE number = ?1";
    connection.execute(sql, params![new, known.balance_minor, known.expires_on, known.site])?;
    let sql = "UPDATE gift_card SET balance_minor = 0, expires_on = '', blocked = 1, \
               blocked_ms = CASE WHEN blocked = 1 THEN blocked_ms ELSE ?2 END WHERE number = ?1";
    connection.execute(sql, params![old, made.moved_ms])?;
    for (card, ending, amount_minor) in
        [(&old, "", -known.balance_minor), (&new, made.ending.as_str(), known.balance_minor)]
    {
        let moved = CardMove {
            id: format!("{MOVED}:{}:{}", made.id, hex(card)),
            node: known.site.clone(),
            cause: MOVED.to_owned(),
            ending: ending.to_owned(),
            currency: made.currency.clone(),
            amount_minor,
            ..CardMove::default()
        };
        entries::add(connection, &moved, Some(card.as_slice()), made.moved_ms)?;
    }
    Ok(())
}

/// Blocks or replaces a card again after a restore.
pub fn replay(connection: &Connection, entry: &Entry) -> Result<(), StoreError> {
    if let Some((card, blocked)) = entry.of::<(String, bool)>(BLOCKED)
        && !set_blocked(connection, &key(&card), blocked, entry.time_ms)?
        && blocked
    {
        let text = "A gift card that is newer than the backup was blocked. Unless it was replaced, block it again";
        return restore_log::checks::add(connection, "gift_cards", text);
    }
    let Some(made) = entry.of::<Replacement>(REPLACED) else { return Ok(()) };
    // The backup may have a request for this card, which must not be decided again.
    if let Some(asked) = replacement(connection, &key(&made.card))? {
        let state = if asked.id == made.id { ApprovalState::Approved } else { ApprovalState::Rejected };
        let row = columns! { kind: RULES.kind.name, subject: asked.id, state: i32::from(state) };
        connection.update("approval", &["kind", "subject"], row)?;
    }
    move_balance(connection, &made)
}

//! The history of each card, and the booking of tills' amounts and of expiry.
//!
//! A till's amount is stored as `new` with its fact, and booked by a job. No balance falls below zero: an amount that its card can't give is
//! `uncovered`, and is tried again when the card has more. So the order in which sites' facts arrive does not matter. A top-up of a blocked card
//! is `uncovered` too, and never follows a replacement: whoever paid may not hold the new card.
//! Must not know: how reports reach finance.

use jiff::Span;
use jiff::civil::Date;
use kit::keys::{Keys, hex};
use kit::problems::Problem;
use kit::store::{Connection, Row, Stop, StoreError, audit, columns, params};
use stockmesh_desk_core::gift_cards::{CardMove, LOAD_VOIDED, LOADED, SPEND_VOIDED, SPENT};
use stockmesh_proto::convert::money_text;
use stockmesh_proto::feed::v1::{PaymentMove, PaymentMoved};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{ExceptionCode, Principal, Reason, Reject};

use super::{STORE_CREDIT, Settings, blocks, holds, put_back, stored};

pub const EXPIRED: &str = "expired";
/// Cause of an order's payments and refunds.
pub const ORDER: &str = "order";
/// Entries or cards in one transaction, and entries on a page.
pub const AT_ONCE: usize = 200;

pub struct Entry {
    pub number: i64,
    pub state: String,
    pub time_ms: i64,
    pub happened_on: String,
    pub moved: CardMove,
}

/// A movement for finance, and the day that it is booked on; empty: today.
pub type Report = (PaymentMoved, String);

fn select(connection: &Connection, sql: &str, key: &dyn kit::store::ToValue) -> Result<Vec<Entry>, StoreError> {
    connection.all_with(sql, params![key, AT_ONCE], |row| {
        let moved = CardMove {
            id: row.get("id")?,
            node: row.get("node")?,
            document: row.get("document")?,
            cause: row.get("cause")?,
            sealed: row.get("sealed")?,
            ending: row.get("ending")?,
            store_credit: row.get("store_credit")?,
            currency: row.get("currency")?,
            amount_minor: row.get("amount_minor")?,
        };
        let (time_ms, happened_on) = (row.get("time_ms")?, row.get("happened_on")?);
        Ok(Entry { number: row.get("number")?, state: row.get("state")?, time_ms, happened_on, moved })
    })
}

/// The oldest entries in a state.
pub fn in_state(connection: &Connection, state: &str) -> Result<Vec<Entry>, StoreError> {
    select(connection, "SELECT * FROM gift_card_entry WHERE state = ?1 ORDER BY number LIMIT ?2", &state)
}

/// The latest entries of a card.
pub fn of_card(connection: &Connection, card: &[u8]) -> Result<Vec<Entry>, StoreError> {
    select(connection, "SELECT * FROM gift_card_entry WHERE card = ?1 ORDER BY number DESC LIMIT ?2", &card)
}

/// The last characters of a card's number; empty: no till has seen it.
pub fn ending(connection: &Connection, card: &[u8]) -> Result<String, StoreError> {
    connection.one("SELECT coalesce(max(ending), '') FROM gift_card_entry WHERE card = ?1", params![card])
}

/// Stores an entry once. One with its `card` is booked already.
pub fn add(connection: &Connection, moved: &CardMove, card: Option<&[u8]>, time_ms: i64) -> Result<(), StoreError> {
    let CardMove { id, node, document, cause, sealed, ending, store_credit, currency, amount_minor } = moved;
    if connection.exists("SELECT 1 FROM gift_card_entry WHERE id = ?1", params![id])? {
        return Ok(());
    }
    let state = if card.is_some() { "booked" } else { "new" };
    let row = columns! { id, card, node, document, cause, sealed, ending, store_credit, currency, amount_minor, time_ms, state };
    connection.insert("gift_card_entry", row)
}

/// Has a card's uncovered amounts tried again.
pub fn retry(connection: &Connection, card: &[u8]) -> Result<(), StoreError> {
    connection
        .execute("UPDATE gift_card_entry SET state = 'new' WHERE card = ?1 AND state = 'uncovered'", params![card])
}

/// The last day of a card that is loaded on `day`; empty: there is none.
fn last_day(day: &str, months: u32) -> String {
    let day = day.parse::<Date>().ok().filter(|_| months > 0);
    let last = day.and_then(|day| day.checked_add(Span::new().try_months(months).ok()?).ok());
    last.map(|last| last.to_string()).unwrap_or_default()
}

/// Changes a card's balance, and returns its program; `None`: the card can't give or take the amount.
fn book(
    connection: &Connection,
    settings: &Settings,
    card: &[u8],
    moved: &CardMove,
    day: &str,
) -> Result<Option<String>, StoreError> {
    let CardMove { node, currency, amount_minor, .. } = moved;
    if *amount_minor > 0 {
        let sql = "INSERT INTO gift_card (number, program, currency, balance_minor, from_till) VALUES (?1, ?2, ?3, 0, 1) \
                   ON CONFLICT DO NOTHING";
        let program = if moved.store_credit { STORE_CREDIT } else { settings.program() };
        connection.execute(sql, params![card, program, currency])?;
    }
    let Some(known) = stored(connection, card)?.filter(|known| known.currency == *currency) else { return Ok(None) };
    if known.balance_minor - known.held_minor + amount_minor < 0 {
        return Ok(None);
    }
    // Money that was sold without a last day never gets one.
    let is_all_new = known.balance_minor == 0 && moved.cause != SPEND_VOIDED;
    if *amount_minor > 0 && (is_all_new || !known.expires_on.is_empty()) {
        let months = if known.program == STORE_CREDIT { settings.credit_valid_months } else { settings.valid_months };
        let last = last_day(day, months);
        let last = if last.is_empty() { last } else { last.max(known.expires_on) };
        connection
            .execute("UPDATE gift_card SET expires_on = ?2, site = ?3 WHERE number = ?1", params![card, last, node])?;
    }
    put_back(connection, card, currency, *amount_minor)?;
    Ok(Some(known.program))
}

/// Whether the amount reverses one that was written off, and so never changed its card. A top-up that still waits is written off with its void.
fn reverses_write_off(connection: &Connection, moved: &CardMove) -> Result<bool, StoreError> {
    let cause = match moved.cause.as_str() {
        SPEND_VOIDED => SPENT,
        LOAD_VOIDED => LOADED,
        _ => return Ok(false),
    };
    let sql = "SELECT number, state FROM gift_card_entry INDEXED BY gift_card_entry_document \
               WHERE node = ?1 AND document = ?2 AND cause = ?3 AND sealed = ?4";
    let read = |row: &Row<'_>| Ok((row.get::<i64>("number")?, row.get::<String>("state")?));
    let found = connection.optional_with(sql, params![moved.node, moved.document, cause, moved.sealed], read)?;
    let Some((number, state)) = found else { return Ok(false) };
    if cause == LOADED && state == "uncovered" {
        connection.update("gift_card_entry", &["number"], columns! { number, state: "writing-off" })?;
        return Ok(true);
    }
    Ok(matches!(state.as_str(), "writing-off" | "written-off"))
}

/// Books the next amounts of tills. The caller stores the reports in the same transaction. `day_of` gives the local day of a time.
pub fn settle(
    connection: &Connection,
    keys: &Keys,
    settings: &Settings,
    day_of: impl Fn(i64) -> String,
) -> Result<Vec<Report>, StoreError> {
    let mut reports = Vec::new();
    for Entry { number, state, time_ms, happened_on, moved } in
        in_state(connection, "writing-off")?.into_iter().chain(in_state(connection, "new")?)
    {
        let card = holds::card_of(keys, &moved.sealed);
        holds::end(connection, &moved, number, card.as_deref())?;
        let waits = match &card {
            Some(card) if moved.cause == LOADED => blocks::was_blocked(connection, card, time_ms)?,
            _ => false,
        };
        // A refund to the original payment names a replaced card. So does a sale that arrives late.
        let spent_ms = if moved.amount_minor < 0 { time_ms } else { 0 };
        let follow = |card| if waits { Ok(card) } else { blocks::successor(connection, card, spent_ms) };
        let successor = card.clone().map(follow).transpose()?;
        if successor != card {
            connection.update("gift_card_entry", &["number"], columns! { number, ending: "" })?;
        }
        let card = successor;
        let state = if state == "writing-off" || reverses_write_off(connection, &moved)? {
            reports.push((moved.report(PaymentMove::CardWrittenOff, ""), String::new()));
            "written-off"
        } else if let Some(card) = &card
            && !waits
            && let Some(program) = book(connection, settings, card, &moved, &day_of(time_ms))?
        {
            reports.push((moved.report(PaymentMove::CardAtTill, &program), happened_on));
            "booked"
        } else {
            "uncovered"
        };
        connection.update("gift_card_entry", &["number"], columns! { number, card, state })?;
    }
    Ok(reports)
}

/// Cards whose last day is before `today`. A card waits while a till holds a part of it.
fn lapsed(connection: &Connection, today: &str) -> Result<Vec<Vec<u8>>, StoreError> {
    let sql = "SELECT number FROM gift_card WHERE expires_on > '' AND expires_on < ?1 \
               AND NOT EXISTS (SELECT 1 FROM gift_card_hold WHERE card = gift_card.number) LIMIT ?2";
    connection.all(sql, params![today, AT_ONCE])
}

fn has_unsettled(connection: &Connection) -> Result<bool, StoreError> {
    connection.exists("SELECT 1 FROM gift_card_entry WHERE state IN ('new', 'writing-off')", params![])
}

/// Whether [`settle`] or [`expire`] has work.
pub fn is_due(connection: &Connection, today: &str) -> Result<bool, StoreError> {
    Ok(has_unsettled(connection)? || !lapsed(connection, today)?.is_empty())
}

/// Empties the next lapsed cards, once all known amounts are booked. Returns the reports, as [`settle`] does.
pub fn expire(connection: &Connection, today: &str) -> Result<Vec<Report>, StoreError> {
    let mut reports = Vec::new();
    if has_unsettled(connection)? {
        return Ok(reports);
    }
    for card in lapsed(connection, today)? {
        if let Some(known) = stored(connection, &card)?.filter(|known| known.balance_minor > 0) {
            let sql = "SELECT count(*) FROM gift_card_entry WHERE card = ?1 AND cause = ?2";
            let earlier: i64 = connection.one(sql, params![card, EXPIRED])?;
            let moved = CardMove {
                id: format!("{EXPIRED}:{}:{earlier}", hex(&card)),
                node: known.site,
                cause: EXPIRED.to_owned(),
                currency: known.currency,
                amount_minor: -known.balance_minor,
                ..CardMove::default()
            };
            add(connection, &moved, Some(&card), now_ms())?;
            reports.push((moved.report(PaymentMove::CardExpired, &known.program), String::new()));
        }
        connection
            .execute("UPDATE gift_card SET balance_minor = 0, expires_on = '' WHERE number = ?1", params![card])?;
    }
    Ok(reports)
}

/// Gives up an uncovered amount.
pub fn write_off(connection: &Connection, number: i64, by: &Principal) -> Result<(), Stop> {
    let state: Option<String> =
        connection.optional("SELECT state FROM gift_card_entry WHERE number = ?1", params![number])?;
    match state.as_deref() {
        Some("writing-off" | "written-off") => Ok(()),
        Some("uncovered") => {
            connection
                .execute("UPDATE gift_card_entry SET state = 'writing-off' WHERE number = ?1", params![number])?;
            Ok(audit::record(connection, by, "gift-card.written-off", &number.to_string())?)
        }
        _ => Err(Reject::new(Reason::InvalidValue, "no uncovered amount has this number").field("entry").into()),
    }
}

pub fn problems(connection: &Connection, _limit: usize) -> Result<Vec<Problem>, StoreError> {
    let problem = |Entry { number, time_ms, moved, .. }| {
        let amount = money_text(moved.amount_minor.saturating_abs(), &moved.currency);
        let fault =
            if moved.amount_minor < 0 { "does not have" } else { "is blocked or in another currency, and can't take" };
        let text =
            format!("gift card …{} {fault} the {amount} of receipt {} (entry {number})", moved.ending, moved.document);
        let code = ExceptionCode::GiftCardUncovered.number();
        Problem { id: moved.id, code, node: moved.node, order_id: String::new(), text, since_ms: time_ms }
    };
    Ok(in_state(connection, "uncovered")?.into_iter().map(problem).collect())
}

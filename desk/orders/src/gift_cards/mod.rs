//! Gift cards with their balances. A payment by gift card lowers the card's balance, and a refund raises it. A card with an unknown number is taken
//! to belong to another system, and a payment with it raises an exception, unless the settings refuse such cards.
//!
//! A number is as good as money, so cards are kept under keyed hashes of their numbers. Tills [hold](holds) an amount before a sale, and their
//! facts become [`entries`].
//!
//! Must not know: the payments of orders, the books.

mod blocks;
pub(crate) mod entries;
mod freezes;
mod grpc;
mod holds;
mod pages;
#[cfg(test)]
mod tests;

use kit::restore_log::{self, Entry, Replay};
use std::sync::Arc;

use axum::Router;
use axum::routing::{get, post};
use kit::config::Section;
use kit::keys::Keys;
use kit::problems::Source;
use kit::store::{Arrived, Connection, Stop, StoreError, from_row, params};
use kit::web::Icon;
use kit::web::page::Destination;
use kit::web::service_client::ServiceClient;
use kit::{Capability, Desk};
use stockmesh_desk_core::gift_cards::{CardMove, card_moves};
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::convert::money_text;
use stockmesh_proto::desk::v1::GiftCard;
use stockmesh_proto::desk::v1::gift_card_service_server::GiftCardServiceServer;
use stockmesh_proto::desk::v1::site_gift_card_service_server::SiteGiftCardServiceServer;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_service::card_seal;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Reason, Reject};
use tonic::service::RoutesBuilder;

pub(crate) use blocks::successor;

/// Program of store credit.
const STORE_CREDIT: &str = "StoreCredit";
const MAX_VALID_MONTHS: u32 = 1_200;

const MIGRATIONS: &[&str] = &[
    "
-- Gift cards.
CREATE TABLE gift_card (
    number BLOB PRIMARY KEY,           -- keyed hash
    program TEXT NOT NULL,
    currency TEXT NOT NULL,
    balance_minor INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
",
    "
ALTER TABLE gift_card ADD COLUMN expires_on TEXT NOT NULL DEFAULT '';
ALTER TABLE gift_card ADD COLUMN site TEXT NOT NULL DEFAULT '';
CREATE INDEX gift_card_expiry ON gift_card (expires_on);

-- Changes of balances.
CREATE TABLE gift_card_entry (
    number INTEGER PRIMARY KEY AUTOINCREMENT,
    id TEXT NOT NULL UNIQUE,
    card BLOB,                         -- keyed hash; NULL until the sealed number is opened
    node TEXT NOT NULL,
    document TEXT NOT NULL,
    cause TEXT NOT NULL,
    sealed BLOB NOT NULL,
    ending TEXT NOT NULL,
    store_credit INTEGER NOT NULL,
    currency TEXT NOT NULL,
    amount_minor INTEGER NOT NULL,     -- negative: off the card
    time_ms INTEGER NOT NULL,
    state TEXT NOT NULL                -- new, booked, uncovered, writing-off, written-off
) STRICT;
CREATE INDEX gift_card_entry_card ON gift_card_entry (card, state);
CREATE INDEX gift_card_entry_state ON gift_card_entry (state, number);
CREATE INDEX gift_card_entry_document ON gift_card_entry (node, document, cause);

-- Amounts kept for sales and voids.
CREATE TABLE gift_card_hold (
    node TEXT NOT NULL,
    sale_id TEXT NOT NULL,
    for_void INTEGER NOT NULL,
    card BLOB NOT NULL,
    amount_minor INTEGER NOT NULL,
    token TEXT NOT NULL,
    PRIMARY KEY (node, sale_id, for_void, card)
) STRICT, WITHOUT ROWID;
CREATE INDEX gift_card_hold_card ON gift_card_hold (card);
",
    "
-- 1: a till made the card, and no import has named it. Its entries are its whole history.
ALTER TABLE gift_card ADD COLUMN from_till INTEGER NOT NULL DEFAULT 0;
",
    freezes::MIGRATION,
    "
-- Business date of a till's fact; empty: none is known.
ALTER TABLE gift_card_entry ADD COLUMN happened_on TEXT NOT NULL DEFAULT '';
",
    blocks::MIGRATION,
    "ALTER TABLE gift_card ADD COLUMN blocked_ms INTEGER NOT NULL DEFAULT 0; -- since when `blocked` holds",
];

/// Kind of an order's payment or refund in the restore log.
const OF_ORDER: &str = "gift card of order";

/// `[gift_cards]` in the settings.
#[derive(Clone, Debug, Default, serde::Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Settings {
    /// Refuses payments with numbers that the desk does not know.
    #[serde(default)]
    pub refuse_unknown: bool,
    /// Program of the cards that tills sell.
    program: Option<String>,
    /// Months for which a gift card pays after a till last put money onto it; 0: for ever.
    #[serde(default)]
    valid_months: u32,
    /// The same for store credit.
    #[serde(default)]
    credit_valid_months: u32,
}

impl Settings {
    fn program(&self) -> &str {
        self.program.as_deref().unwrap_or("Main")
    }

    fn check(&self) -> Result<(), Reject> {
        let program = self.program();
        if !program.starts_with(|first: char| first.is_ascii_uppercase())
            || !program.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
        {
            let message = "a program is a capital letter, followed by letters, digits and dashes";
            return Err(Reject::new(Reason::InvalidValue, message).field("gift_cards.program"));
        }
        if self.valid_months.max(self.credit_valid_months) > MAX_VALID_MONTHS {
            let message = format!("a card is valid for at most {MAX_VALID_MONTHS} months; 0 is for ever");
            return Err(Reject::new(Reason::InvalidValue, message).field("gift_cards"));
        }
        Ok(())
    }
}

pub struct GiftCards;

impl Capability for GiftCards {
    fn name(&self) -> &'static str {
        "gift-cards"
    }

    fn migrations(&self) -> &'static [&'static str] {
        MIGRATIONS
    }

    fn settings(&self) -> Option<Section> {
        Some(Section::new::<Settings>("gift_cards", Settings::check))
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(GiftCardServiceServer::new(grpc::Handler(desk.into())));
        routes.add_service(SiteGiftCardServiceServer::new(grpc::Handler(desk.into())));
    }

    fn uses(&self, participant: &str, fact: &Fact) -> bool {
        participant.strip_prefix("node/").is_some_and(|node| freezes::uses(fact) || !card_moves(node, fact).is_empty())
    }

    /// Nodes are upgraded before the desk, and may have sold cards meanwhile.
    fn needs_history(&self) -> bool {
        true
    }

    fn apply(&self, connection: &Connection, arrived: &Arrived<'_>) -> Result<(), StoreError> {
        let Some(node) = arrived.participant.strip_prefix("node/") else { return Ok(()) };
        let body = arrived.body;
        let happened_on = if body.happened_date.is_empty() { &body.business_date } else { &body.happened_date };
        for moved in card_moves(node, arrived.fact) {
            entries::add(connection, &moved, None, arrived.body.time_ms)?;
            connection.update(
                "gift_card_entry",
                &["id"],
                kit::store::columns! { id: moved.id, request_id: body.request_id, happened_on },
            )?;
        }
        freezes::apply(connection, node, arrived)
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        Router::new()
            .route(pages::ADDRESS, get(pages::show).post(pages::find))
            .route(pages::WRITE_OFF_ADDRESS, post(pages::write_off))
            .route(pages::CHANGE_ADDRESS, post(pages::change))
            .with_state(Arc::clone(desk))
    }

    fn destinations(&self) -> &'static [Destination] {
        &[Destination {
            path: pages::ADDRESS,
            title: pages::TITLE,
            icon: Icon::RECEIVABLES,
            group: "Sales",
            method: pages::GET,
            rank: 24,
        }]
    }

    fn approvals<'a>(&self, _: &'a ServiceClient) -> Vec<kit::approvals::Source<'a>> {
        vec![kit::approvals::Source::stored(&blocks::RULES)]
    }

    fn problems(&self, _: &Desk) -> Vec<Source> {
        vec![Source::new("gift_cards", pages::GET, entries::problems)]
    }

    fn replay(&self, with: &Replay<'_>, entry: &Entry) -> Result<(), kit::store::Stop> {
        blocks::replay(with.connection, entry)?;
        Ok(replay(with.connection, entry)?)
    }

    fn assume_worst(&self, with: &Replay<'_>, since: &str) -> Result<(), kit::store::StoreError> {
        let text = format!(
            "Gift cards and single-use codes that were spent since {since} may work again, and newer cards may be unknown. Compare them with receipts and your shop's orders"
        );
        kit::restore_log::checks::add(with.connection, "gift_cards", &text)
    }
}

/// The keyed hash under which a card is stored.
pub(crate) fn hash(keys: &Keys, number: &str) -> Vec<u8> {
    keys.word(&format!("gift card {}", card_seal::plain(number)))
}

/// The end of a card number, by which the owner recognises the card: four characters, but never more than half the number.
pub(crate) fn shown(number: &str) -> String {
    let end = card_seal::ending(number);
    if end.is_empty() { end } else { format!("…{end}") }
}

/// Imports cards, each once. A card that a till has topped up before its import gets both amounts.
pub fn add(connection: &Connection, keys: &Keys, cards: &[GiftCard]) -> Result<(), StoreError> {
    let sql = "INSERT INTO gift_card (number, program, currency, balance_minor) VALUES (?1, ?2, ?3, ?4) \
               ON CONFLICT (number) DO UPDATE SET balance_minor = gift_card.balance_minor + ?4, expires_on = '', from_till = 0 \
               WHERE gift_card.from_till = 1 AND gift_card.currency = ?3";
    for GiftCard { number, program, balance } in cards {
        let Money { currency_code, minor } = balance.clone().unwrap_or_default();
        let card = hash(keys, number);
        connection.execute(sql, params![card, program, currency_code, minor])?;
        entries::retry(connection, &card)?;
    }
    Ok(())
}

fn unknown() -> Reject {
    Reject::new(Reason::UnknownGiftCard, "no gift card has this number").field("number")
}

fn blocked() -> Reject {
    Reject::new(Reason::GiftCardBlocked, "this gift card is blocked").field("number")
}

struct StoredCard {
    blocked: bool,
    blocked_ms: i64,
    program: String,
    currency: String,
    balance_minor: i64,
    /// Last day on which it pays; empty: there is none.
    expires_on: String,
    /// Site that set that day.
    site: String,
    /// Part of the balance that tills hold.
    held_minor: i64,
    /// Amounts that tills took beyond the balance.
    owed_minor: i64,
    /// Part of the balance that waits for a manager.
    frozen_minor: i64,
}

from_row! { |row| StoredCard { blocked, blocked_ms, program, currency, balance_minor, expires_on, site, held_minor, owed_minor, frozen_minor: 0 } }

impl StoredCard {
    fn available_minor(&self) -> i64 {
        if self.blocked {
            return 0;
        }
        (self.balance_minor - self.held_minor - self.owed_minor - self.frozen_minor).max(0)
    }

    fn money(&self, minor: i64) -> Money {
        Money { currency_code: self.currency.clone(), minor }
    }

    fn check_covers(&self, currency_code: &str, minor: i64) -> Result<(), Reject> {
        if self.blocked {
            return Err(blocked());
        }
        if self.currency == currency_code && minor <= self.available_minor() {
            return Ok(());
        }
        let left = money_text(self.available_minor(), &self.currency);
        let mut message = format!("the gift card has {left}, and {} is asked for", money_text(minor, currency_code));
        if self.frozen_minor > 0 {
            message = format!("{message}; {} more wait for a manager", money_text(self.frozen_minor, &self.currency));
        }
        Err(Reject::new(Reason::GiftCardShort, message).field("amount"))
    }
}

fn stored(connection: &Connection, card: &[u8]) -> Result<Option<StoredCard>, StoreError> {
    let sql = "SELECT *, (SELECT coalesce(sum(amount_minor), 0) FROM gift_card_hold WHERE card = ?1) AS held_minor, \
               (SELECT coalesce(-sum(amount_minor), 0) FROM gift_card_entry WHERE card = ?1 AND state IN ('new', 'uncovered') \
               AND amount_minor < 0 AND gift_card_entry.currency = gift_card.currency) AS owed_minor \
               FROM gift_card WHERE number = ?1";
    let Some(known) = connection.optional(sql, params![card])? else { return Ok(None) };
    Ok(Some(StoredCard { frozen_minor: freezes::frozen_minor(connection, card)?, ..known }))
}

/// Finds a card by the hash of its number. The result does not include the number.
pub(crate) fn find(connection: &Connection, card: &[u8]) -> Result<Option<GiftCard>, StoreError> {
    let found = stored(connection, card)?;
    Ok(found.map(|known| GiftCard {
        number: String::new(),
        balance: Some(known.money(known.balance_minor)),
        program: known.program,
    }))
}

/// Takes an amount off a card. A number that is not known here changes nothing.
///
/// # Errors
/// [`Reason::GiftCardShort`], [`Reason::GiftCardBlocked`].
pub(crate) fn spend(connection: &Connection, card: &[u8], currency_code: &str, minor: i64) -> Result<(), Stop> {
    let Some(known) = stored(connection, card)? else { return Ok(()) };
    known.check_covers(currency_code, minor)?;
    let sql = "UPDATE gift_card SET balance_minor = balance_minor - ?2 WHERE number = ?1";
    Ok(connection.execute(sql, params![card, minor])?)
}

/// Puts an amount onto a card, or takes a negative one off it. False: no card of this number and currency is known here.
pub(crate) fn put_back(
    connection: &Connection,
    card: &[u8],
    currency_code: &str,
    minor: i64,
) -> Result<bool, StoreError> {
    if minor > 0 {
        entries::retry(connection, card)?;
    }
    let sql = "UPDATE gift_card SET balance_minor = balance_minor + ?3 WHERE number = ?1 AND currency = ?2";
    Ok(connection.execute_count(sql, params![card, currency_code, minor])? > 0)
}

/// Adds an order's payment (negative) or refund to the history of a card that is known here.
pub(crate) fn note_order(
    connection: &Connection,
    card: &[u8],
    id: String,
    order_id: &str,
    amount_minor: i64,
) -> Result<(), StoreError> {
    let Some(StoredCard { currency, .. }) = stored(connection, card)? else { return Ok(()) };
    restore_log::record(connection, OF_ORDER, &(kit::keys::hex(card), &id, order_id, amount_minor))?;
    let (document, cause) = (order_id.to_owned(), entries::ORDER.to_owned());
    entries::add(
        connection,
        &CardMove { id, document, cause, currency, amount_minor, ..CardMove::default() },
        Some(card),
        now_ms(),
    )
}

/// Takes an order's payment off its card again. A refund follows only such a payment: the desk repeats the refunds of those that it still has.
fn replay(connection: &Connection, entry: &Entry) -> Result<(), StoreError> {
    let Some((card, id, order_id, minor)) = entry.of::<(String, String, String, i64)>(OF_ORDER) else { return Ok(()) };
    let card = hex::decode(card).unwrap_or_default();
    let sql = "SELECT 1 FROM gift_card_entry WHERE card = ?1 AND document = ?2 AND request_id = 'restored'";
    if minor > 0 && !connection.exists(sql, params![card, order_id])? {
        return Ok(());
    }
    // A card that a till sold after the backup is yet to come, with its sale.
    let currency = stored(connection, &card)?.map(|known| known.currency);
    let Some(currency) = currency else {
        let text = format!(
            "Order {order_id} was paid by a gift card that is newer than the backup. The card may show that amount again"
        );
        return restore_log::checks::add(connection, "gift_cards", &text);
    };
    put_back(connection, &card, &currency, minor)?;
    note_order(connection, &card, id.clone(), &order_id, minor)?;
    connection.update("gift_card_entry", &["id"], kit::store::columns! { id, request_id: "restored" })?;
    let (verb, amount) = (if minor < 0 { "paid" } else { "got back" }, money_text(minor.abs(), &currency));
    let text = format!(
        "The customer of order {order_id} {verb} {amount} by gift card. The card shows that, and the order does not: don't take it twice"
    );
    restore_log::checks::add(connection, "gift_cards", &text)
}

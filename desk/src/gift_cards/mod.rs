//! Gift cards with their balances. A payment by gift card lowers the card's balance, and a refund raises it. A card with an unknown number is taken
//! to belong to another system, and a payment with it raises an exception, unless the settings refuse such cards.
//!
//! A number is as good as money, so cards are kept under keyed hashes of their numbers.
//!
//! Must not know: the payments of orders, the books.

use std::sync::Arc;

use kit::config::Section;
use kit::grpc::{Context, Reply, reply};
use kit::keys::Keys;
use kit::store::{Connection, Stop, StoreError, params};
use kit::{Capability, Desk};
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::convert::money_text;
use stockmesh_proto::desk::v1::gift_card_service_server::{GiftCardService, GiftCardServiceServer};
use stockmesh_proto::desk::v1::{GetGiftCardRequest, GetGiftCardResponse, GiftCard};
use stockmesh_types::{Reason, Reject};
use tonic::Request;
use tonic::service::RoutesBuilder;

const MIGRATIONS: &[&str] = &["
-- Gift cards.
CREATE TABLE gift_card (
    number BLOB PRIMARY KEY,           -- keyed hash
    program TEXT NOT NULL,
    currency TEXT NOT NULL,
    balance_minor INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
"];

/// `[gift_cards]` in the settings.
#[derive(Clone, Copy, Debug, Default, serde::Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Settings {
    /// Refuses payments with numbers that the desk does not know.
    #[serde(default)]
    pub refuse_unknown: bool,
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
        Some(Section::new::<Settings>("gift_cards", |_| Ok(())))
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(GiftCardServiceServer::new(Handler(desk.into())));
    }
}

/// The keyed hash under which a card is stored.
pub fn hash(keys: &Keys, number: &str) -> Vec<u8> {
    let plain = number.chars().filter(|letter| letter.is_alphanumeric()).flat_map(char::to_lowercase);
    keys.word(&format!("gift card {}", plain.collect::<String>()))
}

/// The end of a card number, by which the owner recognises the card: four characters, but never more than half the number.
pub fn shown(number: &str) -> String {
    let plain: Vec<char> = number.chars().filter(|letter| letter.is_alphanumeric()).collect();
    let end = &plain[plain.len() - (plain.len() / 2).min(4)..];
    if end.is_empty() { String::new() } else { ['…'].iter().chain(end).collect() }
}

/// Adds cards. An existing card keeps its balance.
pub fn add(connection: &Connection, keys: &Keys, cards: &[GiftCard]) -> Result<(), StoreError> {
    let sql = "INSERT INTO gift_card (number, program, currency, balance_minor) VALUES (?1, ?2, ?3, ?4) \
               ON CONFLICT DO NOTHING";
    for GiftCard { number, program, balance } in cards {
        let Money { currency_code, minor } = balance.clone().unwrap_or_default();
        connection.execute(sql, params![hash(keys, number), program, currency_code, minor])?;
    }
    Ok(())
}

/// Finds a card by the hash of its number. The result does not include the number.
pub(crate) fn find(connection: &Connection, card: &[u8]) -> Result<Option<GiftCard>, StoreError> {
    let sql = "SELECT program, currency, balance_minor FROM gift_card WHERE number = ?1";
    connection.optional_with(sql, params![card], |row| {
        let balance = Some(Money { currency_code: row.get("currency")?, minor: row.get("balance_minor")? });
        Ok(GiftCard { number: String::new(), program: row.get("program")?, balance })
    })
}

/// Takes an amount off a card. A number that is not known here changes nothing.
///
/// # Errors
/// [`Reason::GiftCardShort`].
pub fn spend(connection: &Connection, card: &[u8], currency_code: &str, minor: i64) -> Result<(), Stop> {
    let Some(known) = find(connection, card)? else { return Ok(()) };
    let balance = known.balance.unwrap_or_default();
    if balance.currency_code != currency_code || balance.minor < minor {
        let left = money_text(balance.minor, &balance.currency_code);
        let message = format!("the gift card has {left}, and {} is asked for", money_text(minor, currency_code));
        return Err(Reject::new(Reason::GiftCardShort, message).field("amount").into());
    }
    let sql = "UPDATE gift_card SET balance_minor = balance_minor - ?2 WHERE number = ?1";
    Ok(connection.execute(sql, params![card, minor])?)
}

/// Puts an amount onto a card. False: no card of this number and currency is known here.
pub fn put_back(connection: &Connection, card: &[u8], currency_code: &str, minor: i64) -> Result<bool, StoreError> {
    let sql = "UPDATE gift_card SET balance_minor = balance_minor + ?3 WHERE number = ?1 AND currency = ?2";
    Ok(connection.execute_count(sql, params![card, currency_code, minor])? > 0)
}

struct Handler(Context);

impl GiftCardService for Handler {
    async fn get_gift_card(&self, request: Request<GetGiftCardRequest>) -> Reply<GetGiftCardResponse> {
        let number = request.into_inner().number;
        let read = self.0.read(move |connection, desk| {
            let unknown = || Reject::new(Reason::UnknownGiftCard, "no gift card has this number").field("number");
            let card = find(connection, &hash(&desk.keys, &number))?.ok_or_else(unknown)?;
            Ok(GiftCard { number, ..card })
        });
        reply(GetGiftCardResponse { card: Some(read.await?) })
    }
}

#[cfg(test)]
mod tests {
    use kit::store::Store;

    use super::*;
    use crate::CAPABILITIES;

    #[test]
    fn no_more_than_the_end_of_a_number_is_shown() {
        let shown = ["6006 4917 0000 1234", "GC-778", "7", ""].map(shown);
        assert_eq!(shown, ["…1234", "…78", "", ""]);
    }

    #[test]
    fn a_card_pays_as_much_as_is_left_on_it() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), "main", CAPABILITIES).unwrap();
        let (connection, keys) = (store.connection(), Keys::open(&dir.path().join("key")).unwrap());
        let money = |minor, code: &str| Money { currency_code: code.into(), minor };
        let card = GiftCard { number: "GC-7001".into(), program: "Main".into(), balance: Some(money(2_500, "GBP")) };
        add(connection, &keys, std::slice::from_ref(&card)).unwrap();
        let pay = |number: &str, minor, code| spend(connection, &hash(&keys, number), code, minor);
        pay("gc 7001", 1_000, "GBP").unwrap();
        // A repeated move changes nothing.
        add(connection, &keys, &[card]).unwrap();
        let left = || find(connection, &hash(&keys, "GC7001")).unwrap().and_then(|card| card.balance);
        assert_eq!(left(), Some(money(1_500, "GBP")));
        for (minor, code) in [(1_501, "GBP"), (1, "EUR")] {
            let refused = pay("GC-7001", minor, code);
            assert!(matches!(refused, Err(Stop::Reject(reject)) if reject.reason == Reason::GiftCardShort));
        }
        pay("another shop's", 9_999, "GBP").unwrap();
        assert_eq!(left(), Some(money(1_500, "GBP")));
    }
}

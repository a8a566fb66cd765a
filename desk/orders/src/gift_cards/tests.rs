//! Balances, holds, tills' amounts and expiry, on a real store.

use crate::CAPABILITIES;
use kit::store::Store;
use stockmesh_desk_core::gift_cards::{LOAD_VOIDED, LOADED, SPEND_VOIDED, SPENT};
use stockmesh_proto::desk::v1::{CardAmount, CardHold, HoldCardsRequest};
use stockmesh_proto::feed::v1::PaymentMove::{self, CardAtTill, CardExpired, CardWrittenOff};
use stockmesh_proto::feed::v1::{EntryBody, GiftCardLoad, GiftCardRef, SaleDetails, SoldAtCounter};
use stockmesh_types::{Principal, PrincipalKind};

use super::*;

const NUMBER: &str = "6006491700001234";
const NEW_NUMBER: &str = "6006491700009876";

/// A desk with one card, which is valid for a year.
struct Cards {
    store: Store,
    keys: Keys,
    _dir: tempfile::TempDir,
}

fn amounts(reports: &[entries::Report]) -> Vec<(PaymentMove, i64)> {
    reports.iter().map(|(report, _)| (report.r#move(), report.amount_minor)).collect()
}

fn reason(outcome: Result<(), Stop>) -> Option<Reason> {
    outcome.err().map(|stop| if let Stop::Reject(reject) = stop { reject.reason } else { panic!("{stop:?}") })
}

impl Cards {
    fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), "main", CAPABILITIES).unwrap();
        Self { store, keys: Keys::open(&dir.path().join("key")).unwrap(), _dir: dir }
    }

    fn sealed(&self) -> Vec<u8> {
        card_seal::seal(self.keys.badges(), NUMBER).unwrap()
    }

    /// A till's amount arrives on 31 January 2027.
    fn hear(&self, sale: &str, cause: &str, amount_minor: i64) -> Vec<(PaymentMove, i64)> {
        self.hear_of(0, sale, cause, amount_minor)
    }

    /// Like [`Self::hear`], for an amount that the site booked at `time_ms`.
    fn hear_of(&self, time_ms: i64, sale: &str, cause: &str, amount_minor: i64) -> Vec<(PaymentMove, i64)> {
        let [node, document, cause, currency] = ["store-1", sale, cause, "GBP"].map(str::to_owned);
        let (id, sealed) = (format!("{sale} {cause}"), self.sealed());
        let moved = CardMove { id, node, document, cause, currency, sealed, amount_minor, ..CardMove::default() };
        let (connection, settings) = (self.store.connection(), Settings { valid_months: 12, ..Settings::default() });
        entries::add(connection, &moved, None, time_ms).unwrap();
        let mut reports = Vec::new();
        while entries::is_due(connection, "").unwrap() {
            reports.extend(entries::settle(connection, &self.keys, &settings, |_| "2027-01-31".to_owned()).unwrap());
        }
        amounts(&reports)
    }

    fn hold(&self, sale: &str, amount_minor: i64) -> Option<Reason> {
        let hold = Some(CardHold { sale_id: sale.into(), ..CardHold::default() });
        let amounts = vec![CardAmount { sealed: self.sealed(), amount_minor }];
        let request = HoldCardsRequest { node: "store-1".into(), hold, currency_code: "GBP".into(), amounts };
        reason(holds::hold(self.store.connection(), &self.keys, &request))
    }

    fn import(&self, minor: i64) {
        let balance = Some(Money { currency_code: "GBP".into(), minor });
        let card = GiftCard { number: NUMBER.into(), program: "Main".into(), balance };
        add(self.store.connection(), &self.keys, &[card]).unwrap();
    }

    /// Runs a step, which a refusal undoes.
    fn attempt(&self, step: impl FnOnce(&Connection) -> Result<(), Stop>) -> Option<Reason> {
        let transaction = self.store.connection().transaction().unwrap();
        let refusal = reason(step(&transaction));
        if refusal.is_none() {
            transaction.commit().unwrap();
        }
        refusal
    }

    fn balances(&self) -> [Option<i64>; 2] {
        let card = |number: &str| stored(self.store.connection(), &hash(&self.keys, number)).unwrap();
        [NUMBER, NEW_NUMBER].map(|number| card(number).map(|card| card.balance_minor))
    }

    fn balance_and_available(&self) -> (i64, i64) {
        let card = stored(self.store.connection(), &hash(&self.keys, NUMBER)).unwrap().unwrap();
        (card.balance_minor, card.available_minor())
    }
}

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

#[test]
fn a_held_amount_is_safe_from_other_tills_orders_and_delayed_releases() {
    let cards = Cards::new();
    let connection = cards.store.connection();
    cards.hear("s-1", LOADED, 5_000);
    assert_eq!(cards.hold("s-2", 3_000), None);
    let first_attempt = holds::of_node(connection, "store-1").unwrap();
    assert_eq!(cards.hold("s-2", 3_000), None);
    holds::release(connection, "store-1", &first_attempt).unwrap();
    assert_eq!(cards.balance_and_available(), (5_000, 2_000));
    assert_eq!(cards.hold("s-3", 2_001), Some(Reason::GiftCardShort));
    assert_eq!(reason(spend(connection, &hash(&cards.keys, NUMBER), "GBP", 2_001)), Some(Reason::GiftCardShort));
    assert_eq!(cards.hear("unasked", SPENT, -2_001), []);
    assert_eq!(cards.hear("s-2", SPENT, -3_000), [(CardAtTill, -3_000)]);
    assert_eq!(cards.hear("s-2", SPENT, -3_000), []);
    assert_eq!(cards.hold("s-2", 1), Some(Reason::DocumentIdReused));
    assert_eq!((cards.balance_and_available(), holds::of_node(connection, "store-1").unwrap()), ((2_000, 0), vec![]));
}

#[test]
fn an_amount_that_arrives_before_its_card_waits_for_it() {
    let cards = Cards::new();
    let problems = || entries::problems(cards.store.connection(), 10).unwrap().len();
    assert_eq!((cards.hear("s-2", SPENT, -3_000), problems()), (vec![], 1));
    assert_eq!(cards.hear("s-1", LOADED, 5_000), [(CardAtTill, 5_000), (CardAtTill, -3_000)]);
    assert_eq!((cards.balance_and_available(), problems()), ((2_000, 2_000), 0));
}

#[test]
fn an_import_adds_once_to_an_earlier_top_up_and_covers_an_earlier_sale() {
    let cards = Cards::new();
    cards.hear("s-1", LOADED, 1_000);
    assert_eq!(cards.hear("s-2", SPENT, -3_000), []);
    cards.import(5_000);
    cards.import(5_000);
    assert_eq!(cards.hear("s-2", SPENT, -3_000), [(CardAtTill, -3_000)]);
    assert_eq!(cards.balance_and_available(), (3_000, 3_000));
    assert_eq!(entries::expire(cards.store.connection(), "2099-01-01").unwrap(), []);
}

#[test]
fn a_voided_sale_gives_no_last_day_to_a_card_without_one() {
    let cards = Cards::new();
    cards.import(5_000);
    cards.hear("s-1", SPENT, -5_000);
    cards.hear("s-1", SPEND_VOIDED, 5_000);
    assert_eq!(entries::expire(cards.store.connection(), "2099-01-01").unwrap(), []);
    assert_eq!(cards.balance_and_available(), (5_000, 5_000));
}

#[test]
fn the_void_of_a_written_off_amount_puts_nothing_onto_the_card() {
    let cards = Cards::new();
    cards.hear("s-1", LOADED, 1_000);
    cards.hear("s-2", SPENT, -3_000);
    let by = Principal { kind: PrincipalKind::User, id: "cora".into() };
    let written_off = [1, 2].map(|entry| reason(entries::write_off(cards.store.connection(), entry, &by)));
    assert_eq!(written_off, [Some(Reason::InvalidValue), None]);
    assert_eq!(cards.hear("s-2", SPEND_VOIDED, 3_000), [(CardWrittenOff, -3_000), (CardWrittenOff, 3_000)]);
    assert_eq!(cards.balance_and_available(), (1_000, 1_000));
}

#[test]
fn a_balance_expires_once_after_its_last_day_and_its_last_sale() {
    let cards = Cards::new();
    let expire = |today: &str| amounts(&entries::expire(cards.store.connection(), today).unwrap());
    cards.hear("s-1", LOADED, 5_000);
    assert_eq!(expire("2028-01-31"), []);
    assert_eq!((cards.hold("s-2", 3_000), expire("2028-02-01")), (None, vec![]));
    cards.hear("s-2", SPENT, -3_000);
    assert_eq!([expire("2028-02-01"), expire("2028-02-02")], [vec![(CardExpired, -2_000)], vec![]]);
    assert_eq!(cards.hold("s-3", 1), Some(Reason::GiftCardShort));
}

#[test]
fn a_late_sale_moves_its_card_on_the_day_of_the_sale() {
    let cards = Cards::new();
    let card = Some(GiftCardRef { sealed: cards.sealed(), ..Default::default() });
    let gift_cards = vec![GiftCardLoad { card, amount_minor: 5_000, store_credit: false }];
    let details = Some(SaleDetails { gift_cards, ..Default::default() });
    let fact = Fact::SoldAtCounter(SoldAtCounter { currency_code: "GBP".into(), details, ..Default::default() });
    let body =
        EntryBody { business_date: "2027-02-01".into(), happened_date: "2027-01-31".into(), ..Default::default() };
    let connection = cards.store.connection();
    GiftCards.apply(connection, &Arrived { id: 1, participant: "node/store-1", body: &body, fact: &fact }).unwrap();
    let reports = entries::settle(connection, &cards.keys, &Settings::default(), |_| String::new()).unwrap();
    assert_eq!((amounts(&reports), reports[0].1.as_str()), (vec![(CardAtTill, 5_000)], "2027-01-31"));
}

#[test]
fn a_blocked_card_pays_nothing_and_a_second_person_moves_its_balance() {
    let cards = Cards::new();
    let (connection, old) = (cards.store.connection(), hash(&cards.keys, NUMBER));
    let [dana, stef, erp] = ["user/dana", "user/stef", "system/erp"].map(|name| Principal::parse(name).unwrap());
    let ask = |number: &str, by: &Principal| blocks::request(connection, &cards.keys, &old, number, by);
    cards.hear("s-1", LOADED, 5_000);
    assert_eq!(cards.hold("s-2", 1_000), None);
    assert_eq!(reason(ask(NEW_NUMBER, &dana).map(drop)), Some(Reason::InvalidValue), "it is not blocked");
    blocks::block(connection, &old, true, &dana).unwrap();
    assert_eq!([cards.hold("s-3", 1), reason(spend(connection, &old, "GBP", 1))], [Some(Reason::GiftCardBlocked); 2]);

    let refusals =
        [(NUMBER, &dana), ("1234", &dana), (NEW_NUMBER, &erp)].map(|(number, by)| reason(ask(number, by).map(drop)));
    assert_eq!(refusals, [Reason::InvalidValue, Reason::InvalidValue, Reason::NotAllowed].map(Some));
    let (id, waits) = ask(NEW_NUMBER, &dana).unwrap();
    let approve = |by: &Principal| cards.attempt(|connection| blocks::decide(connection, &cards.keys, &id, true, by));
    assert_eq!((waits, approve(&dana)), (true, Some(Reason::SamePerson)));
    assert_eq!(approve(&stef), Some(Reason::GiftCardShort), "a sale holds a part");
    cards.hear("s-2", SPENT, -1_000);
    assert_eq!([approve(&stef), approve(&stef)], [None, Some(Reason::InvalidValue)]);
    assert_eq!(cards.balances(), [Some(0), Some(4_000)]);
    assert_eq!(reason(blocks::block(connection, &old, false, &dana)), Some(Reason::InvalidValue));

    assert_eq!(cards.hear("s-2", SPEND_VOIDED, 1_000), [(CardAtTill, 1_000)]);
    assert_eq!(cards.balances(), [Some(0), Some(5_000)]);
    assert_eq!(amounts(&entries::expire(connection, "2028-02-01").unwrap()), [(CardExpired, -5_000)]);
}

#[test]
fn one_person_replaces_a_card_at_once_and_a_restore_does_not_undo_it() {
    let (cards, olga) = (Cards::new(), Principal::parse("user/olga").unwrap());
    let (connection, old) = (cards.store.connection(), hash(&cards.keys, NUMBER));
    kit::approvals::Settings { one_person: true, ..Default::default() }.store(connection).unwrap();
    cards.hear("s-1", LOADED, 5_000);
    cards.hear("s-2", SPENT, -1_000);
    blocks::block(connection, &old, true, &olga).unwrap();
    assert!(!blocks::request(connection, &cards.keys, &old, NEW_NUMBER, &olga).unwrap().1);
    assert_eq!(cards.balances(), [Some(0), Some(4_000)]);

    // The backup is older than the card, and the tills' facts come again after the restore log.
    let lines: Vec<String> = connection.all("SELECT line FROM restore_entry ORDER BY time_ms", params![]).unwrap();
    connection
        .execute_batch("DELETE FROM gift_card; DELETE FROM gift_card_entry; DELETE FROM gift_card_replacement;")
        .unwrap();
    for line in lines {
        blocks::replay(connection, &serde_json::from_str(&line).unwrap()).unwrap();
    }
    cards.hear("s-1", LOADED, 5_000);
    cards.hear("s-2", SPENT, -1_000);
    assert_eq!((cards.balances(), cards.hold("s-3", 1)), ([Some(0), Some(4_000)], Some(Reason::GiftCardBlocked)));
}

#[test]
fn a_top_up_of_a_blocked_card_waits_on_today_and_never_reaches_its_successor() {
    let (cards, olga) = (Cards::new(), Principal::parse("user/olga").unwrap());
    let (connection, old) = (cards.store.connection(), hash(&cards.keys, NUMBER));
    kit::approvals::Settings { one_person: true, ..Default::default() }.store(connection).unwrap();
    let problems = || entries::problems(connection, 10).unwrap().len();
    let top_up = |sale: &str| cards.hear_of(now_ms() + 60_000, sale, LOADED, 1_000);
    cards.hear("s-1", LOADED, 5_000);
    blocks::block(connection, &old, true, &olga).unwrap();
    assert_eq!((top_up("s-2"), problems()), (vec![], 1));
    blocks::block(connection, &old, false, &olga).unwrap();
    assert_eq!((top_up("s-2"), problems()), (vec![(CardAtTill, 1_000)], 0));

    blocks::block(connection, &old, true, &olga).unwrap();
    top_up("s-3");
    blocks::request(connection, &cards.keys, &old, NEW_NUMBER, &olga).unwrap();
    assert_eq!((top_up("s-4"), problems(), cards.balances()), (vec![], 2, [Some(0), Some(6_000)]));

    let hold = Some(CardHold { sale_id: "s-4".into(), for_void: true, ..CardHold::default() });
    let amounts = vec![CardAmount { sealed: cards.sealed(), amount_minor: 1_000 }];
    let void = HoldCardsRequest { node: "store-1".into(), hold, currency_code: "GBP".into(), amounts };
    holds::hold(connection, &cards.keys, &void).unwrap();
    assert_eq!(cards.hear("s-4", LOAD_VOIDED, -1_000), [(CardWrittenOff, -1_000), (CardWrittenOff, 1_000)]);
    assert_eq!((problems(), cards.balances()), (1, [Some(0), Some(6_000)]));
}

#[test]
fn no_balance_moves_onto_the_code_of_an_item_or_a_receipt() {
    let cards = Cards::new();
    let (connection, old) = (cards.store.connection(), hash(&cards.keys, NUMBER));
    let [dana, stef] = ["user/dana", "user/stef"].map(|name| Principal::parse(name).unwrap());
    let ask = |number: &str| blocks::request(connection, &cards.keys, &old, number, &dana);
    cards.hear("s-1", LOADED, 5_000);
    blocks::block(connection, &old, true, &dana).unwrap();
    let items = "INSERT INTO item_barcode (code, item) VALUES ('05012345678900', 'MUG'); \
                 INSERT INTO catalog_item (item, name) VALUES ('KETTLE-STEEL-1-L', '');";
    connection.execute_batch(items).unwrap();
    for code in ["5012345678900", "0501 2345 6789 00", "kettle-steel-1-l", "till-1.1-0003.abcdef"] {
        assert_eq!(reason(ask(code).map(drop)), Some(Reason::InvalidValue), "{code}");
    }

    let (id, _) = ask("4006381333931").unwrap();
    connection.execute_batch("INSERT INTO item_barcode (code, item) VALUES ('04006381333931', 'PEN');").unwrap();
    let approved = cards.attempt(|connection| blocks::decide(connection, &cards.keys, &id, true, &stef));
    assert_eq!((approved, cards.balances()[0]), (Some(Reason::InvalidValue), Some(5_000)));
}

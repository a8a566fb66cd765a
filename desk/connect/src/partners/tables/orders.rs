//! Shipping orders to warehouses, and acknowledgements that are on their way to partners.
//!
//! Queries must name their index: SQLite takes a partner for a few rows, and would read all of them.

use std::collections::BTreeSet;

use kit::store::{Connection, StoreError, columns, damaged, from_row, params};
use stockmesh_desk_core::partners::work::Told;
use stockmesh_formats::x12::Purpose;
use stockmesh_proto::desk::v1 as api;

use super::draw_control;

pub const MIGRATION: &str = "
-- Shipping orders to partners' warehouses.
CREATE TABLE partner_order (
    partner TEXT NOT NULL,
    number TEXT NOT NULL,              -- by which the warehouse names it
    order_id TEXT NOT NULL,
    control INTEGER NOT NULL,          -- of the file that has it
    purpose INTEGER NOT NULL,          -- 0: new, 1: change, 2: cancel
    state TEXT NOT NULL,
    why TEXT NOT NULL,
    made_ms INTEGER NOT NULL,
    sent_ms INTEGER NOT NULL,          -- 0: not yet
    PRIMARY KEY (partner, number)
) STRICT, WITHOUT ROWID;
CREATE INDEX partner_order_of ON partner_order (order_id);
CREATE INDEX partner_order_by_control ON partner_order (partner, control);
CREATE INDEX partner_order_open ON partner_order (partner, state);

-- Goods of a shipping order, as the warehouse knows them.
CREATE TABLE partner_order_part (
    partner TEXT NOT NULL,
    allocation TEXT NOT NULL,
    number TEXT NOT NULL,
    item TEXT NOT NULL,
    units INTEGER NOT NULL,
    PRIMARY KEY (partner, allocation)
) STRICT, WITHOUT ROWID;
CREATE INDEX partner_order_part_of ON partner_order_part (partner, number);

-- Acknowledgements (X12 997) of files, until they are written.
CREATE TABLE partner_answer (
    partner TEXT NOT NULL,
    file INTEGER NOT NULL,
    place INTEGER NOT NULL,            -- of the interchange in the file
    control INTEGER NOT NULL,
    text TEXT NOT NULL,                -- empty: it is written
    PRIMARY KEY (partner, file, place)
) STRICT, WITHOUT ROWID;
CREATE INDEX partner_answer_open ON partner_answer (partner) WHERE text != '';
";

/// A table added in a later schema version.
pub const EARLIER: &str = "
-- Files of shipping orders that were written once more since.
CREATE TABLE partner_order_before (
    partner TEXT NOT NULL,
    control INTEGER NOT NULL,
    PRIMARY KEY (partner, control)
) STRICT, WITHOUT ROWID;
";

/// An index added in a later schema version.
pub const LATEST: &str = "CREATE INDEX partner_order_latest ON partner_order (control);";

/// State of a shipping order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// Its file is to be written.
    Writing,
    /// The file is available to the warehouse.
    Sent,
    /// The warehouse has read it.
    Acknowledged,
    /// The warehouse could not read it.
    Rejected,
    /// The warehouse shipped it.
    Shipped,
    /// Nothing of it is to be shipped any more.
    Cancelled,
}

impl State {
    const ALL: [Self; 6] =
        [Self::Writing, Self::Sent, Self::Acknowledged, Self::Rejected, Self::Shipped, Self::Cancelled];

    pub fn word(self) -> &'static str {
        match self {
            Self::Writing => "writing",
            Self::Sent => "sent",
            Self::Acknowledged => "acknowledged",
            Self::Rejected => "rejected",
            Self::Shipped => "shipped",
            Self::Cancelled => "cancelled",
        }
    }
}

/// A shipping order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Order {
    pub partner: String,
    pub number: String,
    pub order_id: String,
    pub control: u32,
    pub purpose: Purpose,
    pub state: State,
    pub why: String,
    pub made_ms: i64,
    pub sent_ms: i64,
}

/// Purposes by their stored number.
const PURPOSES: [Purpose; 3] = [Purpose::New, Purpose::Change, Purpose::Cancel];

from_row! { Told { allocation, item, units } }
from_row! { |row| Order {
    partner, number, order_id, control, why, made_ms, sent_ms,
    purpose: *PURPOSES.get(row.get::<usize>("purpose")?).ok_or_else(|| damaged("a shipping order has no purpose"))?,
    state: row.parse("state", |word| State::ALL.into_iter().find(|state| state.word() == word))?,
} }

pub fn get(connection: &Connection, partner: &str, number: &str) -> Result<Option<Order>, StoreError> {
    connection.optional("SELECT * FROM partner_order WHERE partner = ?1 AND number = ?2", params![partner, number])
}

/// Stores a shipping order's current state.
pub fn put(connection: &Connection, order: &Order) -> Result<(), StoreError> {
    let Order { partner, number, order_id, control, purpose, state, why, made_ms, sent_ms } = order;
    let (purpose, state) = (*purpose as u32, state.word());
    let row = columns! { partner, number, order_id, control, purpose, state, why, made_ms, sent_ms };
    connection.upsert("partner_order", &["partner", "number"], row)
}

/// Queues a shipping order for rewriting, in its own file. If the warehouse never read it, it is still sent as new.
pub fn write_again(connection: &Connection, order: Order, purpose: Purpose, now_ms: i64) -> Result<Order, StoreError> {
    let sql = "INSERT INTO partner_order_before (partner, control) VALUES (?1, ?2) ON CONFLICT DO NOTHING";
    connection.execute(sql, params![order.partner, order.control])?;
    let is_unread = order.purpose == Purpose::New && (order.state == State::Rejected || order.sent_ms == 0);
    let purpose = if is_unread && purpose == Purpose::Change { Purpose::New } else { purpose };
    let control = draw_control(connection, &order.partner, now_ms)?;
    let order = Order { control, purpose, state: State::Writing, why: String::new(), made_ms: now_ms, ..order };
    put(connection, &order)?;
    Ok(order)
}

/// Keeps the goods of a shipping order.
pub fn put_parts(connection: &Connection, partner: &str, number: &str, parts: &[Told]) -> Result<(), StoreError> {
    parts.iter().try_for_each(|Told { allocation, item, units }| {
        let row = columns! { partner, allocation, number, item, units };
        connection.upsert("partner_order_part", &["partner", "allocation"], row)
    })
}

/// Lowers the units that the warehouse is known to have been told, because it reported the rest missing itself.
pub fn lower(connection: &Connection, partner: &str, allocation: &str, units: i64) -> Result<(), StoreError> {
    let sql = "UPDATE partner_order_part SET units = ?3 WHERE partner = ?1 AND allocation = ?2 AND units > ?3";
    connection.execute(sql, params![partner, allocation, units])
}

/// Goods of a shipping order.
pub fn parts(connection: &Connection, partner: &str, number: &str) -> Result<Vec<Told>, StoreError> {
    let sql = "SELECT allocation, item, units FROM partner_order_part INDEXED BY partner_order_part_of \
               WHERE partner = ?1 AND number = ?2 ORDER BY allocation";
    connection.all(sql, params![partner, number])
}

/// Shipping orders whose work may change: the warehouse has them, or never got them. The others already have a change on its way.
pub fn live(connection: &Connection, partner: &str) -> Result<Vec<Order>, StoreError> {
    let sql = "SELECT * FROM partner_order INDEXED BY partner_order_open \
               WHERE partner = ?1 AND state IN ('writing', 'sent', 'acknowledged', 'rejected') \
               AND (state != 'writing' OR (purpose = 0 AND sent_ms = 0)) ORDER BY number";
    connection.all(sql, params![partner])
}

/// Shipping orders whose files are to be written, the earliest first.
pub fn unwritten(connection: &Connection, partner: &str, most: usize) -> Result<Vec<Order>, StoreError> {
    let sql = "SELECT * FROM partner_order INDEXED BY partner_order_open WHERE partner = ?1 AND state = 'writing' \
               ORDER BY control LIMIT ?2";
    connection.all(sql, params![partner, most])
}

/// Shipping orders that the warehouse has not accepted, the earliest first.
pub fn unaccepted(connection: &Connection, partner: &str, most: usize) -> Result<Vec<Order>, StoreError> {
    let sql = "SELECT * FROM partner_order INDEXED BY partner_order_open \
               WHERE partner = ?1 AND state IN ('writing', 'sent', 'rejected') ORDER BY control LIMIT ?2";
    connection.all(sql, params![partner, most])
}

/// A page of shipping orders before a control number and partner, the latest first. An empty partner or order matches all.
pub fn list(
    connection: &Connection,
    partner: &str,
    order_id: &str,
    before: (i64, &str),
    size: usize,
) -> Result<Vec<Order>, StoreError> {
    let which = match (partner.is_empty(), order_id.is_empty()) {
        (true, true) => "partner_order_latest WHERE",
        (false, true) => "partner_order_by_control WHERE partner = ?1 AND",
        (_, false) => "partner_order_of WHERE order_id = ?2 AND ?1 IN ('', partner) AND",
    };
    let sql = format!(
        "SELECT * FROM partner_order INDEXED BY {which} control <= ?3 AND (control < ?3 OR partner < ?5) \
         ORDER BY control DESC, partner DESC LIMIT ?4"
    );
    connection.all(&sql, params![partner, order_id, before.0, size, before.1])
}

/// The given allocations that are in one of the partner's shipping orders.
pub fn told(connection: &Connection, partner: &str, allocations: &[String]) -> Result<BTreeSet<String>, StoreError> {
    let sql = "SELECT 1 FROM partner_order_part WHERE partner = ?1 AND allocation = ?2";
    let mut told = BTreeSet::new();
    for allocation in allocations {
        if connection.exists(sql, params![partner, allocation])? {
            told.insert(allocation.clone());
        }
    }
    Ok(told)
}

/// Number of an order's earlier shipping orders to the partner.
pub fn count(connection: &Connection, partner: &str, order_id: &str) -> Result<usize, StoreError> {
    let sql = "SELECT count(*) FROM partner_order INDEXED BY partner_order_of WHERE partner = ?1 AND order_id = ?2";
    connection.one(sql, params![partner, order_id])
}

/// Records a shipping order's state after a shipment. A pending change is still written, unless the order is finished.
pub fn shipped(connection: &Connection, partner: &str, number: &str, state: State) -> Result<(), StoreError> {
    let Some(known) = get(connection, partner, number)? else { return Ok(()) };
    let is_changing = known.state == State::Writing && known.purpose != Purpose::New;
    if is_changing && state == State::Acknowledged {
        return Ok(());
    }
    put(connection, &Order { state, ..known })
}

/// Applies a warehouse's acknowledgement of one of our files; `false`: a person must look at it. A rewritten order has a new file, so the
/// acknowledgement of its earlier file changes nothing.
pub fn acknowledge(
    connection: &Connection,
    partner: &str,
    control: u32,
    refusal: Option<&str>,
) -> Result<bool, StoreError> {
    let sql = "SELECT * FROM partner_order INDEXED BY partner_order_by_control WHERE partner = ?1 AND control = ?2";
    let known: Vec<Order> = connection.all(sql, params![partner, control])?;
    for order in &known {
        let state = match (order.state, refusal) {
            (State::Sent, None) => State::Acknowledged,
            (State::Sent | State::Acknowledged, Some(_)) => State::Rejected,
            // Goods that left say more than an answer that came late.
            (state, _) => state,
        };
        let why = refusal.map_or_else(|| order.why.clone(), str::to_owned);
        put(connection, &Order { state, why, ..order.clone() })?;
    }
    let sql = "SELECT 1 FROM partner_order_before WHERE partner = ?1 AND control = ?2";
    let is_earlier = refusal.is_none() && connection.exists(sql, params![partner, control])?;
    Ok(is_earlier || !known.is_empty())
}

/// Stores the acknowledgement of a file's interchange, unless it already has one.
pub fn answer(
    connection: &Connection,
    partner: &str,
    file: u64,
    place: u32,
    control: u32,
    text: &str,
) -> Result<(), StoreError> {
    let sql = "INSERT INTO partner_answer (partner, file, place, control, text) VALUES (?1, ?2, ?3, ?4, ?5) \
               ON CONFLICT DO NOTHING";
    connection.execute(sql, params![partner, file, place, control, text])
}

/// Whether an interchange of a file was answered.
pub fn is_answered(connection: &Connection, partner: &str, file: u64, place: u32) -> Result<bool, StoreError> {
    let sql = "SELECT 1 FROM partner_answer WHERE partner = ?1 AND file = ?2 AND place = ?3";
    connection.exists(sql, params![partner, file, place])
}

/// Answers that are to be written: control number and text.
pub fn answers(connection: &Connection, partner: &str) -> Result<Vec<(u32, String)>, StoreError> {
    let sql = "SELECT control, text FROM partner_answer INDEXED BY partner_answer_open \
               WHERE partner = ?1 AND text != '' ORDER BY control LIMIT 1000";
    connection.all_with(sql, params![partner], |row| Ok((row.get("control")?, row.get("text")?)))
}

pub fn answered(connection: &Connection, partner: &str, control: u32) -> Result<(), StoreError> {
    let sql = "UPDATE partner_answer INDEXED BY partner_answer_open SET text = '' \
               WHERE partner = ?1 AND control = ?2 AND text != ''";
    connection.execute(sql, params![partner, control])
}

/// The API view of a shipping order.
pub fn view(order: Order) -> api::ShippingOrder {
    api::ShippingOrder {
        partner: order.partner,
        number: order.number,
        order_id: order.order_id,
        control_number: order.control,
        state: order.state.word().to_owned(),
        why: order.why,
        sent_time_ms: order.sent_ms,
    }
}

#[cfg(test)]
mod tests {
    use crate::CAPABILITIES;
    use kit::store::Store;

    use super::*;

    fn order(purpose: Purpose, state: State) -> Order {
        Order {
            partner: "np".into(),
            number: "O-1".into(),
            order_id: "O-1".into(),
            control: 12,
            purpose,
            state,
            why: String::new(),
            made_ms: 1,
            sent_ms: 2,
        }
    }

    #[test]
    fn an_order_is_acknowledged_by_its_control_number() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), "main", CAPABILITIES).unwrap();
        let connection = store.connection();
        put(connection, &order(Purpose::New, State::Sent)).unwrap();
        let part = Told { allocation: "k1-1-0".into(), item: "MUG-1".into(), units: 2 };
        put_parts(connection, "np", "O-1", std::slice::from_ref(&part)).unwrap();
        let state = || get(connection, "np", "O-1").unwrap().unwrap().state;
        assert!(!acknowledge(connection, "np", 13, None).unwrap());
        assert!(acknowledge(connection, "np", 12, None).unwrap() && state() == State::Acknowledged);
        acknowledge(connection, "np", 12, Some("AK5*R*5")).unwrap();
        assert_eq!(
            (state(), get(connection, "np", "O-1").unwrap().unwrap().why.as_str()),
            (State::Rejected, "AK5*R*5")
        );
        let asked = ["k1-1-0".to_owned(), "k1-1-1".to_owned()];
        assert_eq!(told(connection, "np", &asked).unwrap(), BTreeSet::from(["k1-1-0".to_owned()]));
        assert_eq!(parts(connection, "np", "O-1").unwrap(), [part]);
        lower(connection, "np", "k1-1-0", 1).unwrap();
        lower(connection, "np", "k1-1-0", 5).unwrap();
        assert_eq!(parts(connection, "np", "O-1").unwrap()[0].units, 1);
    }

    #[test]
    fn an_order_that_is_written_again_is_known_by_its_earlier_file() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), "main", CAPABILITIES).unwrap();
        let connection = store.connection();
        let again = |state, purpose| {
            let order = write_again(connection, order(Purpose::New, state), purpose, 0).unwrap();
            assert_eq!(get(connection, "np", "O-1").unwrap().as_ref(), Some(&order));
            (order.purpose, order.state)
        };
        assert_eq!(again(State::Sent, Purpose::Change), (Purpose::Change, State::Writing));
        assert!(acknowledge(connection, "np", 12, None).unwrap());
        assert!(!acknowledge(connection, "np", 12, Some("AK5*R")).unwrap(), "a person has to look");
        assert!(!acknowledge(connection, "np", 11, None).unwrap());
        assert_eq!(again(State::Rejected, Purpose::Change).0, Purpose::New, "the warehouse never read it");
        assert_eq!(again(State::Rejected, Purpose::Cancel).0, Purpose::Cancel);
    }

    #[test]
    fn an_order_that_was_never_written_follows_its_work() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), "main", CAPABILITIES).unwrap();
        let connection = store.connection();
        let unsent = Order { sent_ms: 0, ..order(Purpose::New, State::Writing) };
        put(connection, &unsent).unwrap();
        assert_eq!(live(connection, "np").unwrap(), std::slice::from_ref(&unsent));
        assert_eq!(write_again(connection, unsent, Purpose::Change, 0).unwrap().purpose, Purpose::New);
        let unsent = live(connection, "np").unwrap().remove(0);
        write_again(connection, unsent, Purpose::Cancel, 0).unwrap();
        assert!(live(connection, "np").unwrap().is_empty(), "its end is still to be written");
    }

    #[test]
    fn a_change_is_written_though_a_part_left_before() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), "main", CAPABILITIES).unwrap();
        let connection = store.connection();
        let after = |purpose, state| {
            put(connection, &order(purpose, State::Writing)).unwrap();
            shipped(connection, "np", "O-1", state).unwrap();
            get(connection, "np", "O-1").unwrap().unwrap().state
        };
        assert_eq!(after(Purpose::Change, State::Acknowledged), State::Writing);
        assert_eq!(after(Purpose::Change, State::Shipped), State::Shipped);
        assert_eq!(after(Purpose::New, State::Acknowledged), State::Acknowledged, "the warehouse has it already");
    }

    #[test]
    fn an_answer_is_written_once() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), "main", CAPABILITIES).unwrap();
        let connection = store.connection();
        answer(connection, "np", 3, 0, 12, "ISA").unwrap();
        answer(connection, "np", 3, 0, 13, "other").unwrap();
        assert_eq!(answers(connection, "np").unwrap(), [(12, "ISA".to_owned())]);
        answered(connection, "np", 12).unwrap();
        answer(connection, "np", 3, 0, 14, "other").unwrap();
        assert!(answers(connection, "np").unwrap().is_empty() && is_answered(connection, "np", 3, 0).unwrap());
    }
}

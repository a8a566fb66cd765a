//! Tables of partners. Nothing in them is personal: files stay in their folders, and names and addresses are looked up when a shipping order is written.

pub mod files;
pub mod orders;
pub mod steps;
pub mod stock;

use kit::store::{Connection, StoreError, from_row, params};

pub const MIGRATIONS: &[&str] = &[
    files::MIGRATION,
    steps::MIGRATION,
    orders::MIGRATION,
    stock::MIGRATION,
    PARTNERS,
    orders::EARLIER,
    orders::LATEST,
    super::stored::MIGRATION,
];

const PARTNERS: &str = "
-- Partners, as far as their folders were reached.
CREATE TABLE partner (
    name TEXT PRIMARY KEY,
    looked_ms INTEGER NOT NULL,
    trouble TEXT NOT NULL,             -- empty: the last look found the folder
    since_ms INTEGER NOT NULL,         -- of the trouble
    control INTEGER NOT NULL           -- last control number of a file to them
) STRICT, WITHOUT ROWID;
";

/// State of a partner's folder.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FolderStatus {
    pub looked_ms: i64,
    /// Empty: there is none.
    pub trouble: String,
    pub since_ms: i64,
}

from_row! { FolderStatus { looked_ms, trouble, since_ms } }

pub fn standing(connection: &Connection, partner: &str) -> Result<FolderStatus, StoreError> {
    Ok(connection.optional("SELECT * FROM partner WHERE name = ?1", params![partner])?.unwrap_or_default())
}

/// Records a poll. Ongoing trouble keeps its start time.
pub fn looked(connection: &Connection, partner: &str, now_ms: i64, trouble: &str) -> Result<(), StoreError> {
    let before = standing(connection, partner)?;
    let (looked_ms, since_ms) = match (trouble, before.since_ms) {
        ("", _) => (now_ms, 0),
        (_, since_ms @ 1..) => (before.looked_ms, since_ms),
        _ => (before.looked_ms, now_ms),
    };
    let sql = "INSERT INTO partner (name, looked_ms, trouble, since_ms, control) VALUES (?1, ?2, ?3, ?4, 0) \
               ON CONFLICT (name) DO UPDATE SET looked_ms = ?2, trouble = ?3, since_ms = ?4";
    connection.execute(sql, params![partner, looked_ms, trouble, since_ms])
}

/// Allocates the control number of the next file to a partner.
pub fn draw_control(connection: &Connection, partner: &str, now_ms: i64) -> Result<u32, StoreError> {
    let last: Option<u32> = connection.optional("SELECT control FROM partner WHERE name = ?1", params![partner])?;
    let next = stockmesh_desk_core::partners::files::next_control(last.unwrap_or(0), now_ms);
    let sql = "INSERT INTO partner (name, looked_ms, trouble, since_ms, control) VALUES (?1, 0, '', 0, ?2) \
               ON CONFLICT (name) DO UPDATE SET control = ?2";
    connection.execute(sql, params![partner, next])?;
    Ok(next)
}

#[cfg(test)]
mod tests {
    use crate::CAPABILITIES;
    use kit::store::Store;
    use kit::testing::History;

    use super::*;

    #[test]
    fn trouble_keeps_its_beginning_and_control_numbers_grow() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), "main", CAPABILITIES).unwrap();
        let connection = store.connection();
        looked(connection, "other", 5, "down").unwrap();
        assert_eq!(standing(connection, "other").unwrap().looked_ms, 0, "nobody has seen it yet");
        for (now_ms, trouble) in [(5, ""), (9, "down"), (12, "still down")] {
            looked(connection, "np", now_ms, trouble).unwrap();
        }
        let of = |looked_ms, trouble: &str, since_ms| FolderStatus { looked_ms, trouble: trouble.into(), since_ms };
        assert_eq!(standing(connection, "np").unwrap(), of(5, "still down", 9));
        looked(connection, "np", 20, "").unwrap();
        assert_eq!(standing(connection, "np").unwrap(), of(20, "", 0));
        let drawn: Vec<u32> = (0..3).map(|_| draw_control(connection, "np", 0).unwrap()).collect();
        assert_eq!(drawn, [1, 2, 3]);
    }

    #[test]
    fn a_poll_reads_little_of_a_partners_history() {
        let history = History::of(
            CAPABILITIES,
            "INSERT INTO partner_order SELECT 'np', 'O-' || n, 'o-' || n, n, 0, \
             CASE n WHEN 7 THEN 'writing' WHEN 8 THEN 'sent' WHEN 9 THEN 'acknowledged' ELSE 'shipped' END, '', 1, 0 FROM series;
             INSERT INTO partner_order VALUES ('ab', 'O-0', 'o-0', 50, 0, 'shipped', '', 1, 0);
             INSERT INTO partner_order_part SELECT 'np', 'k1-' || n, 'O-' || n, 'MUG-1', 1 FROM series;
             INSERT INTO partner_answer SELECT 'np', n, 0, n, iif(n = 7, 'ISA', '') FROM series;
             INSERT INTO partner_file SELECT n, 'np', 'f', n, '', '', '', 'booked', '', '', 1, '', '', 0, iif(n = 7, 1, 0), 0 FROM series;",
        );
        assert_eq!(history.little(|file| orders::live(file, "np")).len(), 3);
        assert_eq!(history.little(|file| orders::unwritten(file, "np", 9)).len(), 1);
        assert_eq!(history.little(|file| orders::unaccepted(file, "np", 9)).len(), 2);
        assert_eq!(history.little(|file| orders::parts(file, "np", "O-8")).len(), 1);
        assert_eq!(history.little(|file| orders::count(file, "np", "o-8")), 1);
        assert!(history.little(|file| orders::acknowledge(file, "np", 8, None)));
        for (partner, order, controls) in [
            ("", "", &[99, 98][..]),
            ("np", "", &[99, 98]),
            ("np", "o-8", &[8]),
            ("", "o-8", &[8]),
            ("other", "o-8", &[]),
        ] {
            let page = history.little(|file| orders::list(file, partner, order, (100, ""), 2));
            assert_eq!(page.iter().map(|order| order.control).collect::<Vec<_>>(), controls);
        }
        let behind = history.little(|file| orders::list(file, "", "", (50, "np"), 2));
        assert!(behind.iter().map(|order| (order.control, order.partner.as_str())).eq([(50, "ab"), (49, "np")]));
        assert_eq!(history.little(|file| orders::answers(file, "np")), [(7, "ISA".to_owned())]);
        history.little(|file| orders::answered(file, "np", 7));
        assert_eq!(history.little(|file| orders::answers(file, "np")), []);
        assert_eq!(history.little(|file| files::waiting(file, "np")), 1);
        assert_eq!(history.little(|file| files::open(file, "np", 9)).len(), 1);
    }
}

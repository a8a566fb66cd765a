//! The list of erased customers, kept beside the desk's file. The desk uses the list to erase them again when a restored backup brings them back.

use std::collections::BTreeMap;
use std::path::Path;

use desk_base::order_facts;
use kit::store::lists::{ListError, append, read};
use kit::store::{Connection, Stop, StoreError, audit, params};
use stockmesh_types::Principal;

use super::changes::{self, was_erased};
use super::tables::{aliases, erase};

/// Action that notes an erasure.
pub(super) const ACTION: &str = "customer.erased";

/// Erases customers, given by their main references, and adds them to the list. Returns those that existed. The caller checks for open orders.
pub fn erase_for_good(
    connection: &Connection,
    list: &Path,
    by: &Principal,
    customers: &[String],
    time_ms: i64,
) -> Result<Vec<String>, Stop> {
    let mut references = Vec::new();
    for customer in customers {
        references.push(customer.clone());
        references.extend(aliases(connection, customer)?);
    }
    append(list, &references, time_ms)?;
    let mut gone = Vec::new();
    for reference in references {
        changes::erased(connection, &reference)?;
        // Other names as well: an older backup may have them as customers.
        audit::record_at(connection, time_ms, by, ACTION, &reference)?;
        if erase(connection, &reference, i64::MAX)? {
            gone.push(reference);
        }
    }
    Ok(gone)
}

/// Whether an order's customer or guest was erased after it was placed.
pub(super) fn has_order(connection: &Connection, order_id: &str) -> Result<bool, StoreError> {
    let Some(customer) = order_facts::customer_of(connection, order_id)? else { return Ok(false) };
    let guest = format!("{}{order_id}", super::guests::LISTED);
    let sql = "SELECT 1 FROM action INDEXED BY action_by_subject WHERE subject = ?1 AND action = ?2 \
               AND time_ms >= (SELECT placed_ms FROM placed_order WHERE order_id = ?3)";
    Ok(connection.exists(sql, params![customer, ACTION, order_id])?
        || connection.exists(sql, params![guest, ACTION, order_id])?)
}

/// Whether the customer of a till's sale, given as `node/id`, was erased after it.
pub(super) fn has_sale(connection: &Connection, sale: &str) -> Result<bool, StoreError> {
    let Some((node, id)) = sale.split_once('/') else { return Ok(false) };
    let sql = "SELECT customer, time_ms FROM till_receipt WHERE node = ?1 AND id = ?2 AND is_refund = 0";
    let sold: Option<(String, i64)> =
        connection.optional_with(sql, params![node, id], |row| Ok((row.get("customer")?, row.get("time_ms")?)))?;
    let Some((customer, sold_ms)) = sold else { return Ok(false) };
    let sql = "SELECT 1 FROM action INDEXED BY action_by_subject WHERE subject = ?1 AND action = ?2 AND time_ms >= ?3";
    connection.exists(sql, params![customer, ACTION, sold_ms])
}

/// Each customer's latest erasure. A customer may have come back and been erased again.
fn latest(erasures: &[(i64, String)]) -> BTreeMap<&str, i64> {
    let mut latest = BTreeMap::new();
    for (time_ms, reference) in erasures {
        let known = latest.entry(reference.as_str()).or_insert(*time_ms);
        *known = (*known).max(*time_ms);
    }
    latest
}

/// Adds every erasure in the action log to the list. A desk that began as a copy has the log, but keeps a list of its own.
pub fn complete_erased(connection: &Connection, path: &Path) -> Result<(), ListError> {
    let (listed, logged) = (read(path)?, audit::subjects(connection, ACTION)?);
    let listed = latest(&listed);
    for (reference, time_ms) in latest(&logged) {
        if listed.get(reference).is_none_or(|listed| *listed < time_ms) {
            append(path, &[reference.to_owned()], time_ms)?;
        }
    }
    Ok(())
}

/// Atomically erases every listed customer who has reappeared. Erasures missing from the action log are added to it, so that a copy of this desk can
/// complete its own list.
pub fn apply_erased(connection: &Connection, path: &Path) -> Result<usize, ListError> {
    let listed = read(path)?;
    let transaction = connection.transaction()?;
    let logged = audit::subjects(&transaction, ACTION)?;
    let logged = latest(&logged);
    let mut erased = 0;
    for (reference, time_ms) in latest(&listed) {
        let was_back = erase(&transaction, reference, time_ms)?;
        if was_back || !(reference.starts_with(super::guests::LISTED) || was_erased(&transaction, reference)?) {
            changes::erased(&transaction, reference)?;
        }
        if logged.get(reference).is_none_or(|logged| *logged < time_ms) {
            audit::record_again(&transaction, time_ms, ACTION, reference)?;
        }
        erased += usize::from(was_back);
    }
    transaction.commit()?;
    Ok(erased)
}

#[cfg(test)]
mod tests {
    use crate::CAPABILITIES;
    use kit::keys::Keys;
    use kit::store::{FILE_NAME, Store};
    use stockmesh_proto::desk::v1::CustomerDetails;

    use super::super::tables::{get, put};
    use super::*;

    #[test]
    fn nobody_comes_back_at_a_copy_that_took_over_and_is_restored() {
        let dir = tempfile::tempdir().unwrap();
        let keys = Keys::open(&dir.path().join("key")).unwrap();
        let open = |machine: &str| Store::open_file(&dir.path().join(machine), "main", CAPABILITIES).unwrap();
        let put_in_place = |from: &str, to: &str| {
            std::fs::create_dir_all(dir.path().join(to)).unwrap();
            std::fs::copy(dir.path().join(from).join(FILE_NAME), dir.path().join(to).join(FILE_NAME)).unwrap();
        };
        let (first, second) = (dir.path().join("first.txt"), dir.path().join("second.txt"));
        for (reference, made_ms) in [("c-1", 10), ("c-2", 10)] {
            put(open("first").connection(), &keys, reference, &CustomerDetails::default(), made_ms).unwrap();
        }
        put_in_place("first", "backup");

        // One is erased as people do it. Then the machine is restored from before that, with its list.
        append(&first, &["c-1".to_owned()], 20).unwrap();
        put_in_place("backup", "first");
        let desk = open("first");
        assert_eq!(apply_erased(desk.connection(), &first).unwrap(), 1);
        assert_eq!(apply_erased(desk.connection(), &first).unwrap(), 0, "another start finds nothing to do");
        assert_eq!(audit::subjects(desk.connection(), ACTION).unwrap(), [(20, "c-1".to_owned())]);
        // Another comes back later, and stays.
        put(desk.connection(), &keys, "c-1", &CustomerDetails::default(), 30).unwrap();
        assert_eq!(apply_erased(desk.connection(), &first).unwrap(), 0);
        drop(desk);

        // Its copy takes over, and is restored from the same backup.
        put_in_place("first", "second");
        complete_erased(open("second").connection(), &second).unwrap();
        put_in_place("backup", "second");
        let copy = open("second");
        assert_eq!(apply_erased(copy.connection(), &second).unwrap(), 1);
        assert!(get(copy.connection(), &keys, "c-1").unwrap().is_none());
        assert!(get(copy.connection(), &keys, "c-2").unwrap().is_some());
        audit::record(copy.connection(), &Principal::insecure(), ACTION, "c-1").unwrap();
        complete_erased(copy.connection(), &second).unwrap();
        assert_eq!(read(&second).unwrap().len(), 2, "the list has the last erasure as well");
    }
}

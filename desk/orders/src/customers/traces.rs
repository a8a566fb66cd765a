//! Erases the free text about a person, which no salt protects: all of it on their orders, and their details wherever else people type.
//!
//! It names the tables of later capabilities, because one place must know them all.
//! A new column of free text belongs in its list, or in that of [`typed_words`].

use std::collections::BTreeSet;
use std::sync::Arc;

use desk_base::order_facts::{self, remarks};
use kit::config::Config;
use kit::jobs::{Cause, Next, Queue, Task};
use kit::keys::Keys;
use kit::store::{Connection, StoreError, lists, params, scrub_wal};
use kit::{Desk, StartError};
use prost::Message as _;
use stockmesh_desk_core::customers::has_other_name;
use stockmesh_office_proto::v1::TillReceipt;
use stockmesh_proto::desk::v1::CustomerDetails;
use stockmesh_service::notes::ERASED;
use stockmesh_types::{Backoff, mention};

use super::{changes, coordinator_notes, guests, search, site_notes, tables, till_words, typed_words};

/// Statements that erase the texts of one order.
const OF_ORDER: [&str; 3] = [
    "DELETE FROM order_note WHERE order_id = ?1",
    "UPDATE payment SET reason = '' WHERE order_id = ?1",
    // A carrier names who signed.
    "UPDATE parcel_scan SET text = '' WHERE parcel IN (SELECT number FROM parcel WHERE order_id = ?1)",
];

/// Words of address lines that are anybody's, such as "Apartment 2".
const IN_ANY_ADDRESS: &str = "apartment apt block box building flat floor left level right room suite unit";

/// Name of the queue of searches beyond a person's orders. They read whole tables and the mail folder, so they stay out of the erasure's transaction.
const SEARCHES: &str = "erasure of texts and mails";
/// Customers of one search after a restore.
const TOGETHER: usize = 100;
const RETRY: Backoff = Backoff::doubling(2_000, 600_000);

/// Search terms: hashes of mentions, keyed hashes of e-mail addresses, and numbers of customer messages.
type Sought = (BTreeSet<u64>, BTreeSet<Vec<u8>>, BTreeSet<i64>);

/// Whether an address line has a number and a street's name.
fn is_street(line: &str) -> bool {
    let is_name = |word: &str| {
        word.chars().count() > 2
            && word.chars().all(char::is_alphabetic)
            && !IN_ANY_ADDRESS.split(' ').any(|common| common.eq_ignore_ascii_case(word))
    };
    line.contains(char::is_numeric) && line.split(|letter: char| !letter.is_alphanumeric()).any(is_name)
}

/// The hashes by which texts mention some people.
fn mentions(people: &[CustomerDetails]) -> BTreeSet<u64> {
    let lines = people.iter().flat_map(|one| &one.address).flat_map(|address| &address.lines);
    let details = people.iter().flat_map(|one| [&one.name, &one.email, &one.phone]);
    details.chain(lines.filter(|line| is_street(line))).flat_map(|text| mention::hashes(text)).collect()
}

/// The [`mentions`] of some people, without those of customers who stay and share a name, an e-mail address or a phone number with them.
fn own_mentions(
    connection: &Connection,
    keys: &Keys,
    people: &[CustomerDetails],
    erased: &[String],
    mut kept: Vec<CustomerDetails>,
) -> Result<BTreeSet<u64>, StoreError> {
    let details: BTreeSet<&String> = people.iter().flat_map(|one| [&one.name, &one.email, &one.phone]).collect();
    for detail in details {
        for other in tables::find(connection, keys, detail)? {
            if !erased.contains(&other) {
                kept.extend(super::details(connection, keys, &other)?);
            }
        }
    }
    Ok(&mentions(people) - &mentions(&kept))
}

fn address_hash(keys: &Keys, address: &str) -> Vec<u8> {
    keys.word(&address.trim().to_lowercase())
}

pub(super) fn tell_sites(connection: &Connection, erased_notes: &[String]) -> Result<(), StoreError> {
    erased_notes.iter().try_for_each(|reference| changes::add(connection, reference))
}

/// Erases the typed words on an order, or on a till's sale that is given as `node/id`.
pub(super) fn erase_words(connection: &Connection, subject: &str) -> Result<(), StoreError> {
    tell_sites(connection, &remarks::erase(connection, subject)?)?;
    scrub_wal();
    // Receipts of release 0.3.0 have the words themselves.
    let Some((node, sale)) = subject.split_once('/') else { return Ok(()) };
    let sql = "SELECT body FROM till_receipt INDEXED BY till_receipt_by_sale WHERE sale_node = ?1 AND sale_id = ?2";
    for mut receipt in connection.all_with(sql, params![node, sale], |row| row.message::<TillReceipt>("body"))? {
        let details = receipt.refund.as_mut().and_then(|refund| refund.details.as_mut());
        if let Some(details) = details.filter(|details| remarks::is_plain(&details.override_reason)) {
            ERASED.clone_into(&mut details.override_reason);
            let sql = "UPDATE till_receipt SET body = ?3 WHERE node = ?1 AND id = ?2 AND is_refund = 1";
            connection.execute(sql, params![receipt.node, receipt.id, receipt.encode_to_vec()])?;
        }
    }
    let sql =
        "UPDATE till_receipt SET void_reason = ?3 WHERE node = ?1 AND id = ?2 AND is_refund = 0 AND void_reason <> ''";
    connection.execute(sql, params![node, sale, ERASED])
}

pub(super) fn task(desk: &Arc<Desk>) -> Task {
    let shared = Arc::clone(desk);
    Queue::<Sought>::new(SEARCHES)
        .worker(&desk.readers, &desk.writer, 1, RETRY, move |_, _| search_all(Arc::clone(&shared)))
}

/// The keys of the waiting searches, and their terms.
pub(super) fn waiting(connection: &Connection) -> Result<(Vec<String>, Sought), StoreError> {
    let sql = "SELECT key, payload FROM job WHERE name = ?1";
    let jobs: Vec<(String, Sought)> =
        connection.all_with(sql, params![SEARCHES], |row| Ok((row.get("key")?, row.json("payload")?)))?;
    let (mut keys, mut all) = (Vec::new(), Sought::default());
    for (key, (hashes, addresses, messages)) in jobs {
        keys.push(key);
        all.0.extend(hashes);
        all.1.extend(addresses);
        all.2.extend(messages);
    }
    Ok((keys, all))
}

/// Does all waiting searches in one pass, because retention and restores bring thousands.
async fn search_all(desk: Arc<Desk>) -> Result<Next, Cause> {
    let (done, all) = desk.readers.read(|connection| Ok(waiting(connection)?)).await?;
    typed_words::erase(&desk, Arc::new(all.0.clone())).await?;
    till_words::erase(&desk).await?;
    let (shared, hashes) = (Arc::clone(&desk), all.0.clone());
    let has_coordinator = !desk.config.coordinator.is_empty();
    let delete = move || {
        let is_theirs = |address: &str| all.1.contains(&address_hash(&shared.keys, address));
        desk_base::mail::erase(&shared.config, is_theirs, &all.2)
    };
    let deleted = tokio::task::spawn_blocking(delete).await.map_err(|error| Cause(error.to_string()))?;
    deleted
        .map_err(|error| Cause(format!("an erased person's mails can't be deleted from the mail folder: {error}")))?;
    let finish = move |connection: &Connection| {
        for key in &done {
            Queue::<Sought>::new(SEARCHES).cancel(connection, key)?;
        }
        if !hashes.is_empty() {
            site_notes::await_sites(connection, &hashes)?;
        }
        if has_coordinator {
            coordinator_notes::queue().enqueue(connection, "", &hashes)?;
        }
        Ok(())
    };
    desk.writer.run(finish).await?;
    Ok(Next::Done)
}

/// Erases the texts on some orders, starts the search for their guests elsewhere, and returns the hashes that it looks for.
/// `customers`: main references of those who are erased too. `kept`: somebody who stays.
pub(super) fn erase(
    connection: &Connection,
    keys: &Keys,
    orders: &BTreeSet<String>,
    customers: &[String],
    kept: Option<CustomerDetails>,
) -> Result<Vec<u64>, StoreError> {
    let (mut people, mut messages) = (Vec::<CustomerDetails>::new(), BTreeSet::<i64>::new());
    for reference in customers {
        people.extend(super::details(connection, keys, reference)?);
    }
    let addresses: BTreeSet<Vec<u8>> = people.iter().map(|one| address_hash(keys, &one.email)).collect();
    for order_id in orders {
        people.extend(tables::guest(connection, keys, order_id)?);
        // Their own other address counts. Somebody who got a gift is not erased.
        let recipient = tables::recipient(connection, keys, order_id)?
            .filter(|to| people.iter().any(|one| !has_other_name(to, one)));
        people.extend(recipient);
        let sent: Vec<i64> = connection.all("SELECT number FROM message WHERE order_id = ?1", params![order_id])?;
        messages.extend(sent);
        tell_sites(connection, &remarks::erase(connection, order_id)?)?;
        search::GUESTS.remove(connection, order_id)?;
        OF_ORDER.iter().try_for_each(|sql| connection.execute(sql, params![order_id]))?;
    }
    let hashes = own_mentions(connection, keys, &people, customers, Vec::from_iter(kept))?;
    if let Some(key) = customers.first().or(orders.first()) {
        Queue::<Sought>::new(SEARCHES).enqueue(connection, key, &(hashes.clone(), addresses, messages))?;
    }
    scrub_wal();
    Ok(Vec::from_iter(hashes))
}

/// Erases the traces of customers, given by their main references. Their details must still be there.
pub(crate) fn of_customers(connection: &Connection, keys: &Keys, customers: &[String]) -> Result<Vec<u64>, StoreError> {
    let mut orders = BTreeSet::<String>::new();
    for reference in customers {
        orders.extend(tables::noted_orders(connection, reference)?.into_iter().map(|(id, _)| id));
    }
    for named in super::with_aliases(connection, customers.to_vec())? {
        orders.extend(order_facts::of_customer(connection, &named)?);
        let sql = "SELECT node || '/' || id FROM till_receipt WHERE customer = ?1";
        for sale in connection.all::<String, _>(sql, params![named])? {
            erase_words(connection, &sale)?;
        }
    }
    erase(connection, keys, &orders, customers, None)
}

/// Erases the traces and the guests that a restore has brought back. The customers themselves follow.
pub(super) fn erase_again(connection: &Connection, with: (&Config, &Keys)) -> Result<(), StartError> {
    let (transaction, mut back) = (connection.transaction()?, Vec::new());
    for (time_ms, reference) in lists::read(&with.0.erased())? {
        let sql = "SELECT 1 FROM customer WHERE reference = ?1 AND created_ms <= ?2";
        if let Some(order_id) = reference.strip_prefix(guests::LISTED) {
            let guest = guests::of_order(&transaction, with.1, order_id)?;
            if let Some(guest) = guest.filter(|guest| guest.details != Some(CustomerDetails::default())) {
                search::INDEX.catch_up(&transaction, with.1)?;
                guests::erase_from(&transaction, with, &guest.customer_id, &BTreeSet::from([guest.order_id]))?;
            }
        } else if transaction.exists(sql, params![reference, time_ms])? {
            back.push(reference);
        }
    }
    for customers in back.chunks(TOGETHER) {
        // Its task does not run yet, and each search for a namesake would decrypt all customers.
        search::INDEX.catch_up(&transaction, with.1)?;
        of_customers(&transaction, with.1, customers)?;
    }
    Ok(transaction.commit()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn details_that_others_share_are_no_mentions() {
        let dir = tempfile::tempdir().unwrap();
        let (keys, connection) = (Keys::open(&dir.path().join("key")).unwrap(), super::super::in_memory());
        let person = |name: &str| CustomerDetails {
            name: name.to_owned(),
            phone: "+44 1632 960871".to_owned(),
            ..CustomerDetails::default()
        };
        tables::put(&connection, &keys, "c-1", &person("Erin Smith"), 10).unwrap();
        tables::put(&connection, &keys, "c-2", &person("John Smith"), 10).unwrap();
        let own = own_mentions(&connection, &keys, &[person("Erin Smith")], &["c-1".to_owned()], Vec::new()).unwrap();
        assert_eq!(["Erin Smith rang", "ring 01632 960871"].map(|text| mention::is_in(text, &own)), [true, false]);
        let lines = ["7 Mill Row", "Hauptstraße 12", "Apartment 2", "2nd floor", "Acme Ltd"];
        assert_eq!(lines.map(is_street), [true, true, false, false, false]);
    }
}

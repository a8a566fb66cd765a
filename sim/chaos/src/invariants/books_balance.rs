//! Debits equal credits in every entry, and the entries form one chain.
//!
//! Inventory accounts equal their cost layers. The same facts in the same order give the same bytes, however often finance stopped. Invoice numbers
//! have no gaps, and each refers to its own entry.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_finance_core::Books;
use stockmesh_finance_core::accounts::part;
use stockmesh_finance_core::memory::MemoryRecords;
use stockmesh_finance_core::records::OfficeRecord;
use stockmesh_proto::bills::CREDIT_NOTES_AFTER;
use stockmesh_types::{ChainHash, LegalEntity};

use super::super::ledger::settings;
use super::super::world::World;
use super::super::{Broken, Checked};

fn broken(what: impl Into<String>) -> Broken {
    Broken { invariant: "books_balance", what: what.into() }
}

fn check_bills(records: &MemoryRecords) -> Checked {
    let mut numbers: BTreeMap<(&LegalEntity, u64), BTreeSet<u64>> = BTreeMap::new();
    let mut entries = BTreeSet::new();
    for record in records.office.values() {
        let OfficeRecord::Bill(bill) = record else { continue };
        let series = (&bill.entity, bill.number / CREDIT_NOTES_AFTER);
        numbers.entry(series).or_default().insert(bill.number % CREDIT_NOTES_AFTER);
        if !entries.insert(bill.entry_number) {
            return Err(broken(format!("entry {} has two invoices, one of them {}", bill.entry_number, bill.id())));
        }
    }
    match numbers.iter().find(|(_, numbers)| numbers.last() != Some(&(numbers.len() as u64))) {
        Some(((entity, _), numbers)) => {
            Err(broken(format!("of a series of {entity}'s documents there are only {numbers:?}")))
        }
        None => Ok(()),
    }
}

pub(super) fn at_rest(world: &mut World) -> Checked {
    let mut books =
        Books::open(MemoryRecords::default(), settings(world.ledger.mutant)).map_err(|e| broken(e.to_string()))?;
    for arrived in &world.ledger.posted {
        books
            .post(&arrived.source, &arrived.entry.body, &arrived.body, arrived.time_ms)
            .map_err(|error| broken(error.to_string()))?;
    }
    let (again, office) = (books.head(), books.take_changes().office);
    let facts = world.ledger.posted.len() as u64;
    let records = world.ledger.records();
    let mut previous = ChainHash::START;
    let mut by_currency: BTreeMap<(String, String), i64> = BTreeMap::new();
    for entry in &records.entries {
        if !entry.balanced() || entry.hash != entry.chain_hash(&previous) {
            return Err(broken(format!("entry {} does not balance, or breaks the chain", entry.number)));
        }
        previous = entry.hash;
        for posting in &entry.postings {
            *by_currency.entry((entry.entity.clone(), entry.currency.to_string())).or_default() += posting.amount_minor;
        }
    }
    if let Some((book, minor)) = by_currency.iter().find(|(_, minor)| **minor != 0) {
        return Err(broken(format!("{book:?} is out of balance by {minor}")));
    }
    if records.meta.head != again {
        return Err(broken(format!("{facts} facts give another journal when they are posted again")));
    }
    // Records beside the journal are the same too: invoices, goods bought within the group.
    if let Some((key, _)) = office.iter().find(|(key, record)| records.office.get(key) != Some(record)) {
        return Err(broken(format!("{key} is another one when {facts} facts are posted again")));
    }
    let mut values: BTreeMap<String, i64> = BTreeMap::new();
    for (key, cell) in &records.cells {
        let name = part(key.node.as_str());
        *values.entry(format!("Assets:Inventory:{name}")).or_default() += cell.value_minor;
        *values.entry(format!("Assets:ReturnsPending:{name}")).or_default() += cell.pending_value_minor;
    }
    for (account, value) in values {
        let of = records.balances.iter().filter(|((_, name, _), _)| *name == account);
        let posted: i64 = of.map(|(_, balance)| balance.debit_minor - balance.credit_minor).sum();
        if posted != value {
            return Err(broken(format!("{account} has {posted}, and its layers say {value}")));
        }
    }
    check_bills(records)?;
    world.counts.facts_posted = facts;
    world.counts.journal_entries = world.ledger.records().entries.len() as u64;
    Ok(())
}

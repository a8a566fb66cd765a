//! Compares books kept under earlier rules with books of the same facts under the present rules.

use std::collections::BTreeMap;

use stockmesh_finance_core::corrections::{are_alike, is_return_wrong, of_cell, of_issue, sellers_of_layers};
use stockmesh_finance_core::{Offered, Settings};
use stockmesh_proto::common::v1::{Principal, PrincipalKind};
use stockmesh_proto::feed::v1::StoredValuesCorrected;
use stockmesh_proto::feed::v1::office_fact::Document;

use super::{Desk, Ledger, document_body, request_id, show};

/// Settings with the rules of the previous release.
pub fn as_before(settings: Settings) -> Settings {
    Settings { practice: 10, ..settings }
}

/// Differences that finance finds when the present rules begin.
pub fn found(kept: &mut Ledger, right: &mut Ledger) -> StoredValuesCorrected {
    kept.write();
    right.write();
    let (mut issues, mut return_ids, mut layers) = (Vec::new(), Vec::new(), Vec::new());
    let ids: Vec<String> = kept.books.records().issues.keys().cloned().collect();
    for id in ids {
        let key = kept.books.records().issues[&id].cell();
        if !are_alike(&kept.books.records().cells[&key], &right.books.records().cells[&key]) {
            continue;
        }
        if right.books.records().issues.contains_key(&id) {
            let known = right.books.issue_as_known(&id).unwrap();
            issues.extend(of_issue(&id, &kept.books.records().issues[&id], &known));
        }
    }
    let (kept, right) = (kept.books.records(), right.books.records());
    for (id, record) in &kept.returns {
        if right.returns.get(id).is_some_and(|known| is_return_wrong(record, known)) {
            return_ids.push(id.clone());
        }
    }
    let mut sold = BTreeMap::new();
    for record in kept.returns.values() {
        let sellers: Vec<_> =
            record.segments.iter().map(|segment| kept.issues[&segment.issue].seller().clone()).collect();
        sold.extend(sellers_of_layers(record, &sellers).into_iter().filter(|(_, seller)| *seller != record.entity));
    }
    for (key, cell) in &kept.cells {
        if let Some(other) = right.cells.get(key) {
            let sold_by = |layer| sold.get(&(key.clone(), layer)).cloned();
            layers.extend(of_cell(key, (cell, other), sold_by));
        }
    }
    StoredValuesCorrected { practice: 11, part: 1, last: true, layers, issues, return_ids, ..Default::default() }
}

/// Hands a correction in as finance itself does, and shows what it posts.
pub fn correct(ledger: &mut Ledger, desk: &mut Desk, fact: StoredValuesCorrected) -> (Offered, Vec<String>) {
    let before = ledger.books.records().entries.len();
    let principal = Principal { kind: PrincipalKind::Finance.into(), id: "main".into() };
    let request = request_id(1_000_000 + desk.taken.len() as u64);
    let body = document_body(principal, request, Document::StoredValuesCorrected(fact));
    let offered = desk.offer_body(ledger, body).unwrap();
    ledger.write();
    (offered, ledger.books.records().entries[before..].iter().flat_map(show).collect())
}

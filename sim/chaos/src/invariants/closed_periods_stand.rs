//! The trial balance of a closed month does not change. Later facts are posted to a later period, unless two people reopen the month.

use std::collections::BTreeMap;

use stockmesh_finance_core::memory::MemoryRecords;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{ClosingBalance, OfficeFact, PeriodHardClosed};

use super::super::world::World;
use super::super::{Broken, Checked};

/// Nonzero account balances at the end of a month.
pub(in super::super) fn balances(records: &MemoryRecords, entity: &str, period: &str) -> Vec<ClosingBalance> {
    let mut sums: BTreeMap<(String, String), i64> = BTreeMap::new();
    // Days and months are written so that text sorts them.
    let until = |day: String| day.get(..7).is_some_and(|month| month <= period);
    let entries = records.entries.iter().filter(|entry| entry.entity == entity);
    for entry in entries.filter(|entry| until(entry.posting_date.to_string())) {
        for posting in &entry.postings {
            *sums.entry((posting.account.clone(), entry.currency.to_string())).or_default() += posting.amount_minor;
        }
    }
    let held = sums.into_iter().filter(|(_, minor)| *minor != 0);
    held.map(|((account, currency_code), balance_minor)| ClosingBalance { account, currency_code, balance_minor })
        .collect()
}

pub(super) fn at_rest(world: &mut World) -> Checked {
    let mut closed: BTreeMap<(String, String), PeriodHardClosed> = BTreeMap::new();
    for arrived in &world.ledger.posted {
        let Some(Fact::OfficeFact(OfficeFact { document: Some(document), .. })) = &arrived.body.fact else { continue };
        match document {
            Document::PeriodHardClosed(fact) => {
                closed.insert((fact.entity.clone(), fact.period.clone()), fact.clone());
            }
            Document::PeriodReopened(fact) => {
                closed.remove(&(fact.entity.clone(), fact.period.clone()));
            }
            _ => {}
        }
    }
    let records = world.ledger.records();
    for ((entity, period), fact) in closed {
        let now = balances(records, &entity, &period);
        if now != fact.balances {
            let what = format!("{period} of {entity} was closed with {:?}, and has now {now:?}", fact.balances);
            return Err(Broken { invariant: "closed_periods_stand", what });
        }
    }
    Ok(())
}

//! Soft close, hard close and reopening of months. Consecutive steps are taken by different people.
//!
//! The real finance service computes the whole closing checklist from its database. This simulation computes only the checklist's items about
//! balances, from the records that were written.

use std::collections::BTreeMap;

use rand::RngExt;
use rand::rngs::StdRng;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    CloseItem, CloseOutcome, PeriodHardClosed, PeriodReopenProposed, PeriodReopened, PeriodSoftClosed,
};

use super::super::invariants::closed_periods_stand::balances;
use super::super::ledger::Ledger;
use super::one_of;

/// A legal entity and a month.
type Period = (String, String);

/// Progress of the month-end closes.
#[derive(Default)]
pub(super) struct Closes(BTreeMap<Period, Stage>);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    Soft,
    Hard,
    ToReopen,
}

impl Closes {
    pub(super) fn hear(&mut self, document: &Document) {
        let (entity, period, stage) = match document {
            Document::PeriodSoftClosed(PeriodSoftClosed { entity, period, .. }) => (entity, period, Some(Stage::Soft)),
            Document::PeriodHardClosed(PeriodHardClosed { entity, period, .. }) => (entity, period, Some(Stage::Hard)),
            Document::PeriodReopenProposed(PeriodReopenProposed { entity, period, .. }) => {
                (entity, period, Some(Stage::ToReopen))
            }
            Document::PeriodReopened(PeriodReopened { entity, period }) => (entity, period, None),
            _ => return,
        };
        let key = (entity.clone(), period.clone());
        match stage {
            Some(stage) => self.0.insert(key, stage),
            None => self.0.remove(&key),
        };
    }

    /// A soft-closed month.
    pub(super) fn soft(&self, random: &mut StdRng) -> Option<Period> {
        let soft: Vec<&Period> =
            self.0.iter().filter(|(_, stage)| **stage == Stage::Soft).map(|(key, _)| key).collect();
        one_of(random, &soft).map(|key| (*key).clone())
    }

    /// The next step of some close.
    pub(super) fn go_on(&self, random: &mut StdRng, ledger: &mut Ledger) -> Option<Document> {
        let begun: Vec<_> = self.0.iter().collect();
        let ((entity, period), stage) = *one_of(random, &begun)?;
        let (entity, period) = (entity.clone(), period.clone());
        Some(match stage {
            Stage::Soft => {
                let passes = CloseItem {
                    item: "TRIAL_BALANCE".to_owned(),
                    outcome: CloseOutcome::Pass.into(),
                    ..CloseItem::default()
                };
                let records = ledger.records();
                let (balances, head) = (balances(records, &entity, &period), records.meta.head);
                Document::PeriodHardClosed(PeriodHardClosed {
                    entity,
                    period,
                    items: vec![passes],
                    balances,
                    ledger_number: head.number,
                    ledger_hash: head.hash.0.to_vec(),
                })
            }
            Stage::Hard if random.random_range(0..2) == 0 => {
                Document::PeriodReopenProposed(PeriodReopenProposed { entity, period, reason: "an invoice".to_owned() })
            }
            Stage::Hard => return None,
            Stage::ToReopen => Document::PeriodReopened(PeriodReopened { entity, period }),
        })
    }
}

//! Tax rates and refund limits as `SetBusinessSettings` left them, and the history of their changes.
//!
//! `apply` never reads the tables: the leader puts taxes and limits into the commands that it logs. So a change can't alter a placed order.
//!
//! Must not know: the files of replicas, which may override the tables.

use std::collections::BTreeSet;
use std::sync::Arc;

use prost::Message;
use stockmesh_proto::convert::required;
use stockmesh_proto::coordinator::v1::{
    BusinessSettings, BusinessSettingsChange, DailyRefundLimitTable, RefundLimitTable, TaxRateTable,
};
use stockmesh_proto::raft::v1::SetBusinessSettings;
use stockmesh_types::{Reason, Reject};

use crate::State;
use crate::answer::Answer;
use crate::apply::{Stop, Tx};
use crate::codec::{Reader, Saved, Writer, Wrong};

/// First feature level with `SetBusinessSettings`.
const LEVEL: u32 = 5;

#[derive(Clone, Debug, Default)]
pub(crate) struct SettingsState {
    tables: Arc<BusinessSettings>,
    /// Oldest first. Their number is the version.
    changes: Arc<Vec<BusinessSettingsChange>>,
}

/// A record of the snapshot's section `settings`.
pub(crate) enum SettingsRecord {
    Tables(BusinessSettings),
    Change(Box<BusinessSettingsChange>),
}

impl Saved for SettingsRecord {
    fn write(&self, to: &mut Writer) {
        let (tag, bytes) = match self {
            Self::Tables(tables) => (0, tables.encode_to_vec()),
            Self::Change(change) => (1, change.encode_to_vec()),
        };
        to.u8(tag);
        to.slice(&bytes);
    }

    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        let record = match from.u8()? {
            0 => BusinessSettings::decode(from.slice()?).map(Self::Tables),
            1 => BusinessSettingsChange::decode(from.slice()?).map(|change| Self::Change(Box::new(change))),
            other => return Err(format!("{other} is no tag of business settings")),
        };
        record.map_err(|error| error.to_string())
    }
}

impl SettingsState {
    /// No records before the first change, so snapshots of such groups keep their earlier format.
    pub(crate) fn records(&self) -> impl Iterator<Item = SettingsRecord> + '_ {
        let tables = (!self.changes.is_empty()).then(|| SettingsRecord::Tables((*self.tables).clone()));
        tables.into_iter().chain(self.changes.iter().map(|change| SettingsRecord::Change(Box::new(change.clone()))))
    }

    pub(crate) fn put(&mut self, record: SettingsRecord) {
        match record {
            SettingsRecord::Tables(tables) => self.tables = Arc::new(tables),
            SettingsRecord::Change(change) => Arc::make_mut(&mut self.changes).push(*change),
        }
    }
}

impl State {
    /// The tables that were ever set.
    #[must_use]
    pub fn business_settings(&self) -> &BusinessSettings {
        &self.settings.tables
    }

    /// All changes of the business settings, oldest first.
    #[must_use]
    pub fn business_settings_changes(&self) -> &[BusinessSettingsChange] {
        &self.settings.changes
    }

    /// Number of changes so far.
    #[must_use]
    pub fn business_settings_version(&self) -> u64 {
        self.settings.changes.len() as u64
    }

    /// Checks that a change based on `expected_version` could be committed now.
    ///
    /// # Errors
    /// [`Reason::FeatureLevelTooLow`], [`Reason::RevisionChanged`].
    pub fn check_business_settings_change(&self, expected_version: u64) -> Result<(), Reject> {
        if self.feature_level() < LEVEL {
            let message = format!("setting tax rates and refund limits needs feature level {LEVEL}: raise the level");
            return Err(Reject::new(Reason::FeatureLevelTooLow, message));
        }
        let present = self.business_settings_version();
        if expected_version != present {
            let message = format!(
                "tax rates and refund limits are at version {present}, and {expected_version} was expected: look again"
            );
            return Err(Reject::new(Reason::RevisionChanged, message).field("expected_version"));
        }
        Ok(())
    }
}

/// The rows of `rows` that `other` lacks.
fn missing<R: Message + Clone>(rows: &[R], other: &[R]) -> Vec<R> {
    let other: BTreeSet<Vec<u8>> = other.iter().map(|row| row.encode_to_vec()).collect();
    rows.iter().filter(|row| !other.contains(&row.encode_to_vec())).cloned().collect()
}

impl Tx<'_> {
    /// The leader has validated the rows. They are not validated again, because releases may know different countries and currencies.
    pub(crate) fn set_business_settings(&mut self, command: &SetBusinessSettings) -> Result<Answer, Stop> {
        let SetBusinessSettings { settings, expected_version } = command;
        let BusinessSettings { tax_rates, refund_limits, daily_refund_limits } = required(settings, "settings")?;
        self.state.check_business_settings_change(*expected_version)?;
        let mut tables = self.state.business_settings().clone();
        let (mut added, mut removed) = (BusinessSettings::default(), BusinessSettings::default());
        macro_rules! replace {
            ($field:ident, $table:ident) => {
                if let Some(new) = $field {
                    let old = tables.$field.replace(new.clone()).unwrap_or_default();
                    added.$field = Some($table { rows: missing(&new.rows, &old.rows) });
                    removed.$field = Some($table { rows: missing(&old.rows, &new.rows) });
                }
            };
        }
        replace!(tax_rates, TaxRateTable);
        replace!(refund_limits, RefundLimitTable);
        replace!(daily_refund_limits, DailyRefundLimitTable);
        let version = expected_version + 1;
        let change = BusinessSettingsChange {
            version,
            changed_by: self.principal.clone(),
            changed_time_ms: self.state.log_time().0,
            added: Some(added),
            removed: Some(removed),
        };
        self.effects.note(&change.encode_to_vec());
        self.state.settings.put(SettingsRecord::Tables(tables));
        self.state.settings.put(SettingsRecord::Change(Box::new(change)));
        Ok(Answer::BusinessSettingsSet { version })
    }
}

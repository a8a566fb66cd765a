//! Tables of the accountants' own records: period closes, manual journals, decisions about facts in suspense.

use stockmesh_types::LegalEntity;

use super::rows::{read, write};
use super::{Keeper, Read};
use crate::period::Period;
use crate::records::{
    Close, CloseVersion, Journal, SuspenseCase, close_key, close_version_key, journal_key, suspense_case_key,
};

pub(crate) trait Closes: Keeper {
    /// The close of a period; `None`: it has not begun.
    fn close(&mut self, entity: &LegalEntity, period: Period) -> Read<Option<Close>, Self> {
        read(self, &close_key(entity, period))
    }

    fn put_close(&mut self, close: Close) {
        write(self, close_key(&close.entity, close.period), close);
    }

    /// Stores a version of the trial balance.
    fn put_close_version(&mut self, version: CloseVersion) {
        write(self, close_version_key(&version.entity, version.period, version.version), version);
    }

    fn journal(&mut self, journal_id: &str) -> Read<Option<Journal>, Self> {
        read(self, &journal_key(journal_id))
    }

    fn put_journal(&mut self, journal: Journal) {
        write(self, journal_key(&journal.journal_id), journal);
    }

    /// A decision about a fact in suspense.
    fn suspense_case(&mut self, resolution_id: &str) -> Read<Option<SuspenseCase>, Self> {
        read(self, &suspense_case_key(resolution_id))
    }

    fn put_suspense_case(&mut self, case: SuspenseCase) {
        write(self, suspense_case_key(&case.resolution_id), case);
    }
}

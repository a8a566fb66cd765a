//! Tables of the accountants' own records: period closes, manual journals, VAT returns, decisions about facts in suspense.

use stockmesh_types::LegalEntity;

use super::rows::{office_keys, read, write};
use super::{Keeper, Read};
use crate::period::Period;
use crate::records::{
    Close, CloseVersion, FiledReturn, FiscalCalendar, Journal, SuspenseCase, close_key, close_version_key,
    fiscal_calendar_key, journal_key, suspense_case_key, vat_return_key,
};
use crate::vat::Scheme;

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

    /// A return that counts as filed.
    fn vat_return(&mut self, entity: &LegalEntity, return_id: &str) -> Read<Option<FiledReturn>, Self> {
        let filed: Option<FiledReturn> = read(self, &vat_return_key(entity.as_str(), return_id))?;
        Ok(filed.filter(|filed| !filed.is_withdrawn))
    }

    fn last_vat_return(&mut self, entity: &LegalEntity, scheme: Scheme) -> Read<Option<FiledReturn>, Self> {
        for key in office_keys(self, &vat_return_key(entity.as_str(), scheme.prefix()))?.iter().rev() {
            if let Some(filed) = read::<FiledReturn, _>(self, key)?.filter(|filed| !filed.is_withdrawn) {
                return Ok(Some(filed));
            }
        }
        Ok(None)
    }

    fn put_vat_return(&mut self, filed: FiledReturn) {
        write(self, vat_return_key(filed.entity.as_str(), &filed.id()), filed);
    }

    fn put_fiscal_calendar(&mut self, entity: &LegalEntity, calendar: FiscalCalendar) {
        write(self, fiscal_calendar_key(entity.as_str()), calendar);
    }

    /// A decision about a fact in suspense.
    fn suspense_case(&mut self, resolution_id: &str) -> Read<Option<SuspenseCase>, Self> {
        read(self, &suspense_case_key(resolution_id))
    }

    fn put_suspense_case(&mut self, case: SuspenseCase) {
        write(self, suspense_case_key(&case.resolution_id), case);
    }
}

//! Period closes over gRPC.

use std::collections::BTreeMap;

use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::records::{
    Close, CloseState, CloseVersion as Version, ClosedItem, FrozenBalance, ItemOutcome, OfficeRecord, close_key,
    close_version_key,
};
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    CloseItem, CloseItemWaived, CloseOutcome, ClosingBalance, CutOffAccrued, PeriodReopenProposed, PeriodReopened,
    PeriodSoftClosed,
};
use stockmesh_proto::finance::v1::close_service_server::CloseService;
use stockmesh_proto::finance::v1::{
    AccrueCutOffRequest, AccrueCutOffResponse, CloseFaults, CloseVersion, GetCloseStatusRequest,
    GetCloseStatusResponse, GetCloseVersionRequest, GetCloseVersionResponse, HardClosePeriodRequest,
    HardClosePeriodResponse, ListPendingClosesRequest, ListPendingClosesResponse, PeriodClose, PeriodState,
    ProposeReopenRequest, ProposeReopenResponse, ReopenPeriodRequest, ReopenPeriodResponse, SoftClosePeriodRequest,
    SoftClosePeriodResponse, WaiveCloseItemRequest, WaiveCloseItemResponse,
};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{LegalEntity, LogTime, Reason, Reject};
use tonic::{Request, Response, Status};

use super::desk::Desk;
use super::readers::{month, refused};
use crate::checklist::{Checklist, checklist};
use crate::store::{Among, Reader, StoreError};

/// The service of closes.
#[derive(Clone)]
pub struct Closes {
    desk: Desk,
}

impl Closes {
    /// Behind a desk.
    #[must_use]
    pub fn new(desk: Desk) -> Self {
        Self { desk }
    }

    async fn status(&self, entity: &str, period: &str) -> Result<Option<PeriodClose>, Status> {
        Ok(self.faults(entity, period).await?.close)
    }

    /// The state of a close, with counts and amounts of its checklist's faults. An empty period means the next month to close.
    async fn faults(&self, entity: &str, period: &str) -> Result<GetCloseStatusResponse, Status> {
        let entity = LegalEntity::new(entity).map_err(|reject| refused(reject.field("entity")))?;
        let wanted = if period.is_empty() { None } else { Some(month(period, "period")?) };
        let name = entity.to_string();
        let judge = move |reader: &Reader| {
            // Nothing is wrong with the books of an entity that has none.
            if !reader.has_entity(entity.as_str())? {
                return Ok(None);
            }
            let today = LogTime(now_ms()).date();
            let period = wanted.map_or_else(|| reader.month_to_close(&entity, today), Ok)?;
            Ok(Some((period.to_string(), checklist(reader, &entity, period)?)))
        };
        let unknown = || {
            let message =
                format!("there is no legal entity {name}: no node belongs to it, and nothing was posted for it");
            refused(Reject::new(Reason::UnknownEntity, message).field("entity"))
        };
        let (month, found) = self.desk.readers.read(judge).await?.ok_or_else(unknown)?;
        let faults = found.draft.items.iter().zip(&found.faults).filter(|(_, (count, _))| *count > 0);
        let faults = faults.map(|(item, (count, amounts))| CloseFaults {
            item: item.item.clone(),
            count: u32::try_from(*count).unwrap_or(u32::MAX),
            amounts: amounts
                .iter()
                .map(|(currency_code, minor)| Money { currency_code: currency_code.clone(), minor: *minor })
                .collect(),
        });
        Ok(GetCloseStatusResponse { faults: faults.collect(), close: Some(wire_status(name, month, found)) })
    }

    async fn version(&self, entity: &str, period: &str, number: u64) -> Result<Option<CloseVersion>, Status> {
        let (entity, period) = named(entity, period)?;
        let unknown = || {
            let message = format!("{period} of {entity} was never closed, or has no such version");
            refused(Reject::new(Reason::UnknownClose, message).field("period"))
        };
        let number = match (number, self.desk.record(close_key(&entity, period)).await?) {
            (0, Some(OfficeRecord::Close(close))) => close.versions,
            (number, _) => number,
        };
        let wanted = |number| self.desk.record(close_version_key(&entity, period, number));
        let Some(OfficeRecord::CloseVersion(version)) = wanted(number).await? else { return Err(unknown()) };
        let before = match number {
            0 | 1 => None,
            number => match wanted(number - 1).await? {
                Some(OfficeRecord::CloseVersion(before)) => Some(before),
                _ => return Err(unknown()),
            },
        };
        Ok(Some(wire_version(version, before)))
    }
}

fn named(entity: &str, period: &str) -> Result<(LegalEntity, Period), Status> {
    let entity = LegalEntity::new(entity).map_err(|reject| refused(reject.field("entity")))?;
    let period = Period::parse(period).map_err(|reject| refused(reject.field("period")))?;
    Ok((entity, period))
}

fn wire_status(entity: String, period: String, found: Checklist) -> PeriodClose {
    let Checklist { state, close, draft, faults: _ } = found;
    PeriodClose { items: draft.items, ..wire_close(entity, period, state, close) }
}

fn all_closes(reader: &Reader) -> Result<Vec<Close>, StoreError> {
    let mut closes = Vec::new();
    for row in reader.office_list("close", &(0, String::new()), usize::MAX, &Among::All)?.rows {
        if let OfficeRecord::Close(close) = row.record {
            closes.push(close);
        }
    }
    Ok(closes)
}

/// Closes that wait for a second person. A period behind a later hard close can be neither closed nor reopened, and is left out.
fn pending(closes: &[Close]) -> Vec<PeriodClose> {
    let waits = |close: &&Close| {
        let is_begun = match close.state {
            CloseState::Open => false,
            CloseState::Soft => true,
            CloseState::Hard => !close.reopen_by.is_empty(),
        };
        let mut later = closes.iter().filter(|other| other.entity == close.entity && other.period > close.period);
        is_begun && !later.any(|other| other.state == CloseState::Hard)
    };
    let wire = |close: &Close| {
        wire_close(close.entity.to_string(), close.period.to_string(), close.state, Some(close.clone()))
    };
    closes.iter().filter(waits).map(wire).collect()
}

fn wire_close(entity: String, period: String, state: CloseState, close: Option<Close>) -> PeriodClose {
    let state = match state {
        CloseState::Open => PeriodState::Open,
        CloseState::Soft => PeriodState::Soft,
        CloseState::Hard => PeriodState::Hard,
    };
    let mut wire = PeriodClose { entity, period, state: state.into(), ..PeriodClose::default() };
    if let Some(Close { soft_by, still_posting, versions, reopen_by, reopen_reason, .. }) = close {
        wire.soft_closed_by = soft_by;
        wire.still_posting = still_posting;
        wire.versions = versions;
        wire.reopen_proposed_by = reopen_by;
        wire.reopen_reason = reopen_reason;
    }
    wire
}

fn wire_item(item: ClosedItem) -> CloseItem {
    let ClosedItem { item, outcome, details, waived_by, waiver_reason } = item;
    let outcome = match outcome {
        ItemOutcome::Pass => CloseOutcome::Pass,
        ItemOutcome::Fail => CloseOutcome::Fail,
        ItemOutcome::Waived => CloseOutcome::Waived,
    };
    CloseItem { item, outcome: outcome.into(), details, waived_by, waiver_reason }
}

/// Accounts whose balance differs from the previous version.
fn differences(balances: &[FrozenBalance], before: &[FrozenBalance]) -> Vec<ClosingBalance> {
    let mut sums: BTreeMap<(&str, &str), i64> = BTreeMap::new();
    for (list, sign) in [(balances, 1), (before, -1)] {
        for one in list {
            *sums.entry((&one.account, one.currency.code())).or_default() += sign * one.balance_minor;
        }
    }
    let differ = sums.into_iter().filter(|(_, minor)| *minor != 0);
    differ
        .map(|((account, currency_code), balance_minor)| ClosingBalance {
            account: account.to_owned(),
            currency_code: currency_code.to_owned(),
            balance_minor,
        })
        .collect()
}

fn wire_version(version: Version, before: Option<Version>) -> CloseVersion {
    let differences = before.map(|before| differences(&version.balances, &before.balances)).unwrap_or_default();
    let Version {
        seq: _,
        entity,
        period,
        version: number,
        closed_by,
        closed_time_ms,
        ledger_number,
        ledger_hash,
        items,
        balances,
    } = version;
    let balances = balances.into_iter().map(|one| ClosingBalance {
        account: one.account,
        currency_code: one.currency.to_string(),
        balance_minor: one.balance_minor,
    });
    CloseVersion {
        entity: entity.to_string(),
        period: period.to_string(),
        version: number,
        closed_by,
        closed_time_ms,
        ledger_number,
        ledger_hash,
        items: items.into_iter().map(wire_item).collect(),
        balances: balances.collect(),
        differences,
    }
}

impl CloseService for Closes {
    async fn get_close_status(
        &self,
        request: Request<GetCloseStatusRequest>,
    ) -> Result<Response<GetCloseStatusResponse>, Status> {
        self.desk.readers.allow(&request)?;
        let GetCloseStatusRequest { entity, period } = request.into_inner();
        Ok(Response::new(self.faults(&entity, &period).await?))
    }

    async fn list_pending_closes(
        &self,
        request: Request<ListPendingClosesRequest>,
    ) -> Result<Response<ListPendingClosesResponse>, Status> {
        self.desk.readers.allow(&request)?;
        Ok(Response::new(ListPendingClosesResponse { closes: pending(&self.desk.readers.read(all_closes).await?) }))
    }

    async fn soft_close_period(
        &self,
        request: Request<SoftClosePeriodRequest>,
    ) -> Result<Response<SoftClosePeriodResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let SoftClosePeriodRequest { request_id, entity, period, still_posting, person: _ } = request.into_inner();
        let fact = PeriodSoftClosed { entity: entity.clone(), period: period.clone(), still_posting };
        self.desk.hand_in(request_id, author, Document::PeriodSoftClosed(fact)).await?;
        Ok(Response::new(SoftClosePeriodResponse { close: self.status(&entity, &period).await? }))
    }

    async fn waive_close_item(
        &self,
        request: Request<WaiveCloseItemRequest>,
    ) -> Result<Response<WaiveCloseItemResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let WaiveCloseItemRequest { request_id, entity, period, item, reason, person: _ } = request.into_inner();
        let fact = CloseItemWaived { entity: entity.clone(), period: period.clone(), item, reason };
        self.desk.hand_in(request_id, author, Document::CloseItemWaived(fact)).await?;
        Ok(Response::new(WaiveCloseItemResponse { close: self.status(&entity, &period).await? }))
    }

    async fn accrue_cut_off(
        &self,
        request: Request<AccrueCutOffRequest>,
    ) -> Result<Response<AccrueCutOffResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let AccrueCutOffRequest { request_id, entity, period, participant, journal_id, reason, person: _ } =
            request.into_inner();
        let fact = CutOffAccrued { entity: entity.clone(), period: period.clone(), participant, journal_id, reason };
        self.desk.hand_in(request_id, author, Document::CutOffAccrued(fact)).await?;
        Ok(Response::new(AccrueCutOffResponse { close: self.status(&entity, &period).await? }))
    }

    async fn hard_close_period(
        &self,
        request: Request<HardClosePeriodRequest>,
    ) -> Result<Response<HardClosePeriodResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let HardClosePeriodRequest { request_id, entity, period, person: _ } = request.into_inner();
        let (legal_entity, month) = named(&entity, &period)?;
        self.desk.hard_close(request_id, author, legal_entity, month).await?;
        Ok(Response::new(HardClosePeriodResponse { version: self.version(&entity, &period, 0).await? }))
    }

    async fn propose_reopen(
        &self,
        request: Request<ProposeReopenRequest>,
    ) -> Result<Response<ProposeReopenResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let ProposeReopenRequest { request_id, entity, period, reason, person: _ } = request.into_inner();
        let fact = PeriodReopenProposed { entity: entity.clone(), period: period.clone(), reason };
        self.desk.hand_in(request_id, author, Document::PeriodReopenProposed(fact)).await?;
        Ok(Response::new(ProposeReopenResponse { close: self.status(&entity, &period).await? }))
    }

    async fn reopen_period(
        &self,
        request: Request<ReopenPeriodRequest>,
    ) -> Result<Response<ReopenPeriodResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let ReopenPeriodRequest { request_id, entity, period, person: _ } = request.into_inner();
        let fact = PeriodReopened { entity: entity.clone(), period: period.clone() };
        self.desk.hand_in(request_id, author, Document::PeriodReopened(fact)).await?;
        Ok(Response::new(ReopenPeriodResponse { close: self.status(&entity, &period).await? }))
    }

    async fn get_close_version(
        &self,
        request: Request<GetCloseVersionRequest>,
    ) -> Result<Response<GetCloseVersionResponse>, Status> {
        self.desk.readers.allow(&request)?;
        let GetCloseVersionRequest { entity, period, version } = request.into_inner();
        Ok(Response::new(GetCloseVersionResponse { version: self.version(&entity, &period, version).await? }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn soft_closes_and_requests_to_reopen_are_pending_until_a_later_month_is_closed() {
        let close = |entity: &str, period: &str, state, reopen_by: &str| Close {
            seq: 1,
            entity: LegalEntity::new(entity).unwrap(),
            period: Period::parse(period).unwrap(),
            state,
            soft_by: "ann".to_owned(),
            still_posting: Vec::new(),
            waivers: Vec::new(),
            accruals: Vec::new(),
            versions: 0,
            reopen_by: reopen_by.to_owned(),
            reopen_reason: String::new(),
        };
        let found = pending(&[
            close("uk", "2026-01", CloseState::Hard, "bob"),
            close("uk", "2026-02", CloseState::Hard, ""),
            close("uk", "2026-03", CloseState::Soft, ""),
            close("uk", "2026-04", CloseState::Open, ""),
            close("de", "2026-01", CloseState::Hard, "bob"),
        ]);
        let found: Vec<_> =
            found.iter().map(|one| (&*one.entity, &*one.period, one.state(), &*one.reopen_proposed_by)).collect();
        assert_eq!(found, [("uk", "2026-03", PeriodState::Soft, ""), ("de", "2026-01", PeriodState::Hard, "bob")]);
    }
}

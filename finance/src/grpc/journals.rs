//! Manual journals and the chart of accounts.

use std::collections::BTreeMap;

use stockmesh_finance_core::accounts::{By, GENERAL_CHART, RETAIL_CHART, is_control};
use stockmesh_finance_core::open_items::{is_customers, needs_customer};
use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::records::{Approval, Decision, Journal, ManualLine, OfficeRecord, journal_key};
use stockmesh_proto::convert::required;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{JournalApproved, JournalLine, JournalPrepared, JournalRejected};
use stockmesh_proto::finance::v1::journal_service_server::JournalService;
use stockmesh_proto::finance::v1::{
    ApproveJournalRequest, ApproveJournalResponse, ChartAccount, GetJournalRequest, GetJournalResponse, JournalState,
    ListChartRequest, ListChartResponse, ListJournalsRequest, ListJournalsResponse, ManualJournal,
    PrepareJournalRequest, PrepareJournalResponse, RejectJournalRequest, RejectJournalResponse,
};
use stockmesh_proto::finance::v1::{ExportMonthJournalRequest, ExportMonthJournalResponse, JournalEntry, Posting};
use stockmesh_service::page::page_size;
use stockmesh_types::{Currency, Reason, Reject};
use tonic::{Request, Response, Status};

use super::desk::Desk;
use super::readers::refused;
use crate::accountant::{AccountMap, Bookings, Layout, Parties};
use crate::store::{DocumentFilter, Reader};

/// The service of manual journals.
#[derive(Clone)]
pub struct Journals {
    desk: Desk,
}

impl Journals {
    /// Behind a desk.
    #[must_use]
    pub fn new(desk: Desk) -> Self {
        Self { desk }
    }

    /// A journal names no customer. So on their accounts it may only take away amounts that belong to none.
    async fn check_customers(&self, journal: &JournalPrepared) -> Result<(), Status> {
        let lines: Vec<_> = journal.lines.iter().enumerate().filter(|(_, line)| is_customers(&line.account)).collect();
        // The core answers a repeat.
        if lines.is_empty() || self.desk.record(journal_key(&journal.journal_id)).await?.is_some() {
            return Ok(());
        }
        let entity = journal.entity.clone();
        let mut nameless = self.desk.readers.read(move |reader| reader.without_customer(&entity)).await?;
        for (n, JournalLine { account, amount_minor, .. }) in lines {
            let own = nameless.iter_mut().find(|((name, code), _)| name == account && *code == journal.currency_code);
            match own.map(|(_, minor)| minor) {
                Some(minor) if ((-*minor).min(0)..=(-*minor).max(0)).contains(amount_minor) => *minor += amount_minor,
                _ => return Err(refused(needs_customer(account).field(format!("journal.lines[{n}].account")))),
            }
        }
        Ok(())
    }

    async fn journal(&self, journal_id: &str) -> Result<Option<ManualJournal>, Status> {
        match self.desk.record(journal_key(journal_id)).await? {
            Some(OfficeRecord::Journal(journal)) => Ok(Some(wire(journal))),
            _ => {
                let message =
                    format!("there is no journal {journal_id}: `stockmesh-finance journals list` has them all");
                Err(refused(Reject::new(Reason::UnknownJournal, message).field("journal_id")))
            }
        }
    }
}

fn wire(journal: Journal) -> ManualJournal {
    let Journal {
        seq: _,
        is_approved_alone: _,
        journal_id,
        number,
        entity,
        currency,
        date,
        reason,
        lines,
        reverses,
        state,
        prepared_by,
        prepared_time_ms,
        decision,
        entry_number,
        reversed_by,
    } = journal;
    let line = |line: ManualLine| {
        let ManualLine { account, amount_minor, node, channel } = line;
        JournalLine { account, amount_minor, node, channel }
    };
    let Decision { by, time_ms, note } = decision.unwrap_or_default();
    ManualJournal {
        journal: Some(JournalPrepared {
            journal_id,
            entity: entity.to_string(),
            currency_code: currency.to_string(),
            date: date.to_string(),
            reason,
            lines: lines.into_iter().map(line).collect(),
            reverses_journal_id: reverses,
        }),
        number,
        state: state_of(state).into(),
        prepared_by,
        prepared_time_ms,
        decided_by: by,
        decided_time_ms: time_ms,
        decision_note: note,
        entry_number,
        reversed_by_journal_id: reversed_by,
    }
}

fn state_of(state: Approval) -> JournalState {
    match state {
        Approval::Pending => JournalState::Pending,
        Approval::Posted => JournalState::Posted,
        Approval::Rejected => JournalState::Rejected,
    }
}

fn kept_by(by: By) -> &'static str {
    match by {
        By::Nothing => "nothing",
        By::Node => "node",
        By::Channel => "channel",
        By::Jurisdiction => "jurisdiction",
        By::Counterparty => "counterparty",
        By::Lane => "lane",
        By::Supplier => "supplier",
        By::Program => "program",
    }
}

impl JournalService for Journals {
    async fn export_month_journal(
        &self,
        request: Request<ExportMonthJournalRequest>,
    ) -> Result<Response<ExportMonthJournalResponse>, Status> {
        self.desk.readers.allow(&request)?;
        let ExportMonthJournalRequest { entity, currency_code, period, layout, accounts } = request.into_inner();
        self.desk.readers.check_entity(&entity).await?;
        let period = Period::parse(&period).map_err(|reject| refused(reject.field("period")))?;
        let currency = Currency::new(&currency_code).map_err(|reject| refused(reject.field("currency_code")))?;
        let layout = match layout.as_str() {
            "xero" => Layout::Xero,
            "quickbooks" => Layout::Quickbooks,
            _ => {
                return Err(refused(
                    Reject::new(Reason::InvalidValue, "the layout is xero or quickbooks").field("layout"),
                ));
            }
        };
        let read = move |reader: &Reader| {
            let mut moved = BTreeMap::<String, i64>::new();
            for (period, sign) in [(period, 1), (period.plus(-1), -1)] {
                for (account, _, minor) in
                    reader.closing_balances(&entity, period)?.into_iter().filter(|one| one.1 == currency_code)
                {
                    *moved.entry(account).or_default() += sign * minor;
                }
            }
            moved.retain(|_, minor| *minor != 0);
            Ok(moved)
        };
        let moved = self.desk.readers.read(read).await?;
        let posting = |(account, minor): (&String, &i64)| Posting {
            account: account.clone(),
            amount_minor: *minor,
            ..Default::default()
        };
        let summary = JournalEntry {
            number: period.to_string().replace('-', "").parse().unwrap_or_default(),
            posting_date: period.last_day().to_string(),
            description: format!("Stockmesh, {period}"),
            postings: moved.iter().map(posting).collect(),
            ..Default::default()
        };
        let map = AccountMap::of(accounts.into_iter().map(|one| (one.account, one.code)));
        let mut bookings = Bookings::new(&map);
        let file = bookings.add(&summary).and_then(|()| bookings.export(layout, currency, Parties::default()));
        let content = file.map(|file| String::from_utf8_lossy(&file.bytes).into_owned()).unwrap_or_default();
        Ok(Response::new(ExportMonthJournalResponse { accounts: moved.into_keys().collect(), content }))
    }

    async fn prepare_journal(
        &self,
        request: Request<PrepareJournalRequest>,
    ) -> Result<Response<PrepareJournalResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let PrepareJournalRequest { request_id, journal, person: _ } = request.into_inner();
        let journal = required(&journal, "journal").map_err(refused)?.clone();
        let journal_id = journal.journal_id.clone();
        self.check_customers(&journal).await?;
        self.desk.hand_in(request_id, author, Document::JournalPrepared(journal)).await?;
        Ok(Response::new(PrepareJournalResponse { journal: self.journal(&journal_id).await? }))
    }

    async fn approve_journal(
        &self,
        request: Request<ApproveJournalRequest>,
    ) -> Result<Response<ApproveJournalResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let ApproveJournalRequest { request_id, journal_id, note, person: _ } = request.into_inner();
        let document = Document::JournalApproved(JournalApproved { journal_id: journal_id.clone(), note });
        self.desk.hand_in(request_id, author, document).await?;
        Ok(Response::new(ApproveJournalResponse { journal: self.journal(&journal_id).await? }))
    }

    async fn reject_journal(
        &self,
        request: Request<RejectJournalRequest>,
    ) -> Result<Response<RejectJournalResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let RejectJournalRequest { request_id, journal_id, reason, person: _ } = request.into_inner();
        let document = Document::JournalRejected(JournalRejected { journal_id: journal_id.clone(), reason });
        self.desk.hand_in(request_id, author, document).await?;
        Ok(Response::new(RejectJournalResponse { journal: self.journal(&journal_id).await? }))
    }

    async fn get_journal(&self, request: Request<GetJournalRequest>) -> Result<Response<GetJournalResponse>, Status> {
        self.desk.readers.allow(&request)?;
        let journal = self.journal(&request.into_inner().journal_id).await?;
        Ok(Response::new(GetJournalResponse { journal }))
    }

    async fn list_journals(
        &self,
        request: Request<ListJournalsRequest>,
    ) -> Result<Response<ListJournalsResponse>, Status> {
        self.desk.readers.allow(&request)?;
        let ListJournalsRequest { page_size: size, page_token, state, entity, newest_first } = request.into_inner();
        let named = entity.clone();
        let size = page_size(size).map_err(refused)?;
        let wanted = JournalState::try_from(state).map_err(|_| {
            refused(Reject::new(Reason::UnspecifiedEnum, "state has a value that is not known").field("state"))
        })?;
        let state = match wanted {
            JournalState::Unspecified => "",
            JournalState::Pending => "pending",
            JournalState::Posted => "posted",
            JournalState::Rejected => "rejected",
        };
        let wanted = DocumentFilter { entity, state, newest_first, ..DocumentFilter::default() };
        let of = |record| match record {
            OfficeRecord::Journal(journal) => Some(wire(journal)),
            _ => None,
        };
        let (journals, next_page_token) = self.desk.list("journal", &page_token, size, wanted.into(), of).await?;
        // The first journal of an entity may wait for its second person before anything of it is in the books.
        if journals.is_empty() {
            self.desk.readers.check_entity(&named).await?;
        }
        Ok(Response::new(ListJournalsResponse { journals, next_page_token }))
    }

    async fn list_chart(&self, request: Request<ListChartRequest>) -> Result<Response<ListChartResponse>, Status> {
        self.desk.readers.allow(&request)?;
        let posted = RETAIL_CHART.iter().map(|line| ChartAccount {
            name: line.name.to_owned(),
            kept_by: kept_by(line.by).to_owned(),
            manual: !is_control(line.role),
            section: line.section.line().code.to_owned(),
        });
        let general = GENERAL_CHART.iter().map(|line| ChartAccount {
            name: line.name.to_owned(),
            kept_by: "any".to_owned(),
            manual: true,
            section: line.section.line().code.to_owned(),
        });
        let accounts = posted.chain(general).collect();
        Ok(Response::new(ListChartResponse {
            accounts,
            entities: self.desk.readers.read(Reader::site_entities).await?,
        }))
    }
}

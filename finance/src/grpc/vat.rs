//! VAT returns and financial years.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::vat::boxes::uk_boxes;
use stockmesh_finance_core::vat::{Row, RowKey};
use stockmesh_proto::convert::required;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{FiscalCalendar, VatReturnWithdrawn, VatRow};
use stockmesh_proto::finance::v1::vat_service_server::VatService;
use stockmesh_proto::finance::v1::{
    FileVatReturnRequest, FileVatReturnResponse, GetVatReturnRequest, GetVatReturnResponse, ListFiscalCalendarsRequest,
    ListFiscalCalendarsResponse, ListVatEntriesRequest, ListVatEntriesResponse, ListVatReturnsRequest,
    ListVatReturnsResponse, SetFiscalCalendarRequest, SetFiscalCalendarResponse, VatEntry, WithdrawVatReturnRequest,
    WithdrawVatReturnResponse,
};
use stockmesh_service::page::{decode_token, encode_token, page_size};
use stockmesh_types::{Reason, Reject};
use tonic::{Request, Response, Status};

use super::desk::Desk;
use super::readers::{refused, today};
use crate::coordinator_view::CoordinatorView;
use crate::store::{Reader, TaxLinePlace};
use crate::vat_return::{Detail, Figures, LAST_ENTRY, Return, Sorted, find, returns};

const ENTRIES: &str = "vat-entries";

/// The service of VAT returns.
#[derive(Clone)]
pub struct Vat {
    desk: Desk,
    coordinator: CoordinatorView,
}

fn read_place(token: &str) -> Result<Option<TaxLinePlace>, Reject> {
    let wrong = || Reject::new(Reason::InvalidPageToken, "the page token is not one of this list").field("page_token");
    let place = |text: String| {
        let mut parts = text.split(' ');
        Some((Period::parse(parts.next()?).ok()?, parts.next()?.parse().ok()?, parts.next()?.parse().ok()?))
    };
    decode_token::<String>(ENTRIES, token)?.map(|text| place(text).ok_or_else(wrong)).transpose()
}

impl Vat {
    /// The coordinator tells the countries of sites.
    #[must_use]
    pub fn new(desk: Desk, coordinator: CoordinatorView) -> Self {
        Self { desk, coordinator }
    }

    /// A return, and the country of each site if it needs them.
    async fn find(&self, entity: String, id: String) -> Result<(Return, BTreeMap<String, String>), Status> {
        self.desk.readers.check_entity(&entity).await?;
        let found =
            self.desk.readers.read(move |reader| find(reader, &entity, &id, today())).await?.map_err(refused)?;
        let (needs_sites, found) =
            self.desk.readers.read(move |reader| Ok((found.needs_sites(reader)?, found))).await?;
        let sites = if needs_sites { self.coordinator.site_countries().await } else { Some(BTreeMap::new()) };
        let message = "the countries of the sites are out of reach: try again when the coordinator answers";
        Ok((found, sites.ok_or_else(|| refused(Reject::new(Reason::NoAnswer, message)))?))
    }

    /// A return's figures up to an entry, or up to the last one.
    async fn figures(&self, entity: String, id: String, until: Option<u64>) -> Result<(Return, Figures, u64), Status> {
        let (found, sites) = self.find(entity, id).await?;
        let read = move |reader: &Reader| {
            let head = reader.place()?.meta.head.number;
            let until = until.map_or(head, |until| until.min(head));
            let mut figures = found.figures(reader, (&sites, today()), until)?;
            if let Some((filed, _)) = &found.filed {
                let mut frozen = figures.unwrap_or_default();
                frozen.rows.clone_from(&filed.rows);
                figures = Ok(frozen);
            }
            Ok(figures.map(|figures| (found, figures, until)))
        };
        self.desk.readers.read_long(read).await?.map_err(refused)
    }
}

impl VatService for Vat {
    async fn list_vat_returns(
        &self,
        request: Request<ListVatReturnsRequest>,
    ) -> Result<Response<ListVatReturnsResponse>, Status> {
        self.desk.readers.allow(&request)?;
        let ListVatReturnsRequest { entity } = request.into_inner();
        self.desk.readers.check_entity(&entity).await?;
        let read = move |reader: &Reader| {
            let mut heads = Vec::new();
            for name in reader.entities()?.iter().filter(|name| entity.is_empty() || **name == entity) {
                for one in returns(reader, name, today())? {
                    let estimate_minor = if one.filed.is_some() { 0 } else { one.estimate_minor(reader, today())? };
                    heads.push(one.head((estimate_minor, 0), today()));
                }
            }
            Ok(ListVatReturnsResponse { returns: heads })
        };
        self.desk.readers.read(read).await.map(Response::new)
    }

    async fn get_vat_return(
        &self,
        request: Request<GetVatReturnRequest>,
    ) -> Result<Response<GetVatReturnResponse>, Status> {
        self.desk.readers.allow(&request)?;
        let GetVatReturnRequest { entity, return_id } = request.into_inner();
        let (found, figures, ledger_number) = self.figures(entity, return_id, None).await?;
        let is_unpaid = found.filed.as_ref().is_some_and(|(filed, open_minor)| filed.owed_minor() == *open_minor);
        Ok(Response::new(GetVatReturnResponse {
            vat_return: Some(found.head((figures.owed_minor(), ledger_number), today())),
            boxes: if found.has_boxes() { uk_boxes(&figures.rows) } else { Vec::new() },
            late_entries: figures.late_entries,
            late_minor: figures.late_minor,
            rows: figures.rows.into_iter().map(Into::into).collect(),
            can_be_withdrawn: found.is_latest && is_unpaid,
            obstacle: found.obstacle.unwrap_or_default(),
        }))
    }

    async fn list_vat_entries(
        &self,
        request: Request<ListVatEntriesRequest>,
    ) -> Result<Response<ListVatEntriesResponse>, Status> {
        self.desk.readers.allow(&request)?;
        let ListVatEntriesRequest { page_size: size, page_token, entity, return_id, sections, row, only_taxed } =
            request.into_inner();
        let (size, after) = (page_size(size).map_err(refused)?, read_place(&page_token).map_err(refused)?);
        let only = row.as_ref().map(Row::try_from).transpose().map_err(refused)?.map(|row| row.key);
        let (found, sites) = self.find(entity, return_id).await?;
        let read = move |reader: &Reader| {
            let (mut entries, mut last, mut has_more) = (Vec::new(), None, false);
            let is_in_figure = |key: &RowKey| {
                (sections.is_empty() || sections.contains(&key.section)) && only.as_ref().is_none_or(|only| only == key)
            };
            let visited = found.visit(
                reader,
                (&sites, today()),
                (after, LAST_ENTRY),
                Detail::Lines(&is_in_figure),
                |Sorted { stored, row, is_late }| {
                    let is_wanted = is_in_figure(&row.key)
                        && if only_taxed { row.tax_minor != 0 } else { (row.base_minor, row.tax_minor) != (0, 0) };
                    has_more = is_wanted && entries.len() == size;
                    if has_more {
                        return ControlFlow::Break(());
                    }
                    if is_wanted {
                        let (entry_number, date, row) =
                            (stored.line.entry, stored.date.to_string(), Some(VatRow::from(row)));
                        entries.push(VatEntry { entry_number, date, description: String::new(), row, is_late });
                        last = Some(stored.place);
                    }
                    ControlFlow::Continue(())
                },
            )?;
            for entry in &mut entries {
                entry.description = reader.description_of_entry(entry.entry_number)?;
            }
            let token = last
                .filter(|_| has_more)
                .map(|(month, entry, line)| encode_token(ENTRIES, format!("{month} {entry} {line}")));
            Ok(visited.map(|()| ListVatEntriesResponse { entries, next_page_token: token.unwrap_or_default() }))
        };
        self.desk.readers.read_long(read).await?.map(Response::new).map_err(refused)
    }

    async fn file_vat_return(
        &self,
        request: Request<FileVatReturnRequest>,
    ) -> Result<Response<FileVatReturnResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let FileVatReturnRequest { request_id, entity, return_id, ledger_number, owed_minor, person: _ } =
            request.into_inner();
        // Entries up to a number never change, so the writer need not wait for this.
        let (found, figures, ledger_number) = self.figures(entity, return_id, Some(ledger_number)).await?;
        if figures.owed_minor() != owed_minor {
            let message = "the amount of this return has changed since it was shown: look at it again";
            return Err(refused(Reject::new(Reason::RevisionChanged, message).field("owed_minor")));
        }
        if found.filed.is_none() {
            let document = Document::VatReturnFiled(found.document(figures, ledger_number));
            self.desk.hand_in(request_id, author, document).await?;
        }
        Ok(Response::new(FileVatReturnResponse {}))
    }

    async fn withdraw_vat_return(
        &self,
        request: Request<WithdrawVatReturnRequest>,
    ) -> Result<Response<WithdrawVatReturnResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let WithdrawVatReturnRequest { request_id, entity, return_id, reason, person: _ } = request.into_inner();
        let document = Document::VatReturnWithdrawn(VatReturnWithdrawn { entity, return_id, reason });
        self.desk.hand_in(request_id, author, document).await?;
        Ok(Response::new(WithdrawVatReturnResponse {}))
    }

    async fn list_fiscal_calendars(
        &self,
        request: Request<ListFiscalCalendarsRequest>,
    ) -> Result<Response<ListFiscalCalendarsResponse>, Status> {
        self.desk.readers.allow(&request)?;
        let read = |reader: &Reader| {
            let mut calendars = Vec::new();
            for entity in reader.entities()? {
                let own = reader.fiscal_calendar(&entity)?;
                let (year_first_month, vat_months, vat_first_month) =
                    (own.year_first_month, own.vat_months, own.vat_first_month);
                calendars.push(FiscalCalendar { entity, year_first_month, vat_months, vat_first_month });
            }
            Ok(ListFiscalCalendarsResponse { calendars })
        };
        self.desk.readers.read(read).await.map(Response::new)
    }

    async fn set_fiscal_calendar(
        &self,
        request: Request<SetFiscalCalendarRequest>,
    ) -> Result<Response<SetFiscalCalendarResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let SetFiscalCalendarRequest { request_id, calendar, person: _ } = request.into_inner();
        let calendar = required(&calendar, "calendar").map_err(refused)?.clone();
        self.desk.hand_in(request_id, author, Document::FiscalCalendarSet(calendar)).await?;
        Ok(Response::new(SetFiscalCalendarResponse {}))
    }
}

//! The list of manual journals, below the journals and vouchers that wait for approval.

use kit::web::page::sentence;
use kit::web::problem::is_generated;
use kit::web::request::{Visitor, address};
use kit::web::service_client::ServiceClient;
use kit::web::{Cell, Column, Head, List, Reply, Table, Tone, export_menu};
use maud::{Html, html};
use stockmesh_proto::feed::v1::{JournalLine, JournalPrepared, VoucherLine, VoucherRecorded};
use stockmesh_proto::finance::v1::journal_service_client::JournalServiceClient;
use stockmesh_proto::finance::v1::voucher_service_client::VoucherServiceClient;
use stockmesh_proto::finance::v1::{JournalState, ListJournalsRequest, ListVouchersRequest, ManualJournal, Voucher};
use stockmesh_types::Reject;

use super::bills::status_cell;
use super::decisions::{self, MAX_PENDING, Pending};
use super::finance::{admit, gather, read};
use super::lists::{self, ENTITY, SEARCH, chosen, entry_cell, sorted};
use super::names::{entity_name, other_entity};
use super::{new_journal, texts as say};

pub(super) const ADDRESS: &str = "/journal/manual";
pub(super) const LIST_METHOD: &str = "stockmesh.finance.v1.JournalService/ListJournals";

const LIST: List = List {
    views: &[
        ("all", say::ALL, ""),
        ("pending", say::AWAITING_APPROVAL, ""),
        ("posted", say::POSTED, ""),
        ("rejected", say::REJECTED, ""),
    ],
    filters: &[(SEARCH, ""), (ENTITY, "")],
    empty: say::NO_JOURNALS,
};

pub(super) struct Journal {
    pub document: JournalPrepared,
    pub record: ManualJournal,
}

impl From<ManualJournal> for Journal {
    fn from(mut record: ManualJournal) -> Self {
        Self { document: record.journal.take().unwrap_or_default(), record }
    }
}

impl Journal {
    pub fn debits_minor(&self) -> i64 {
        self.document.lines.iter().map(|line| line.amount_minor.max(0)).sum()
    }

    fn status(&self) -> (Tone, &'static str) {
        match self.record.state() {
            JournalState::Pending | JournalState::Unspecified => (Tone::Care, say::AWAITING_APPROVAL),
            JournalState::Posted => (Tone::Fine, say::POSTED),
            JournalState::Rejected => (Tone::Neutral, say::REJECTED),
        }
    }
}

/// The card of a journal or voucher that waits.
pub(super) fn link(id: &str) -> String {
    address(ADDRESS, &[("id", id)])
}

pub(super) async fn pending(client: &ServiceClient) -> Result<Vec<Journal>, Reject> {
    let message =
        ListJournalsRequest { page_size: MAX_PENDING, state: JournalState::Pending.into(), ..Default::default() };
    Ok(read!(client, JournalServiceClient::list_journals, message)
        .await?
        .journals
        .into_iter()
        .map(Journal::from)
        .collect())
}

pub(super) async fn pending_vouchers(client: &ServiceClient) -> Result<Vec<(VoucherRecorded, Voucher)>, Reject> {
    let message = ListVouchersRequest { only_open: true, ..Default::default() };
    let found = gather!(client, VoucherServiceClient::list_vouchers, message, vouchers, lists::OPEN_PAGES).await?;
    Ok(found
        .rows
        .into_iter()
        .filter_map(|mut record| Some((record.voucher.take()?, record)))
        .take(MAX_PENDING as usize)
        .collect())
}

pub(super) fn voucher_minor(voucher: &VoucherRecorded) -> i64 {
    voucher.lines.iter().map(|line| line.amount_minor).sum()
}

fn cards(visitor: &Visitor, journals: &[Journal], vouchers: &[(VoucherRecorded, Voucher)]) -> Html {
    let locale = &visitor.locale;
    let side = |minor: i64, currency: &str| if minor > 0 { Cell::money(minor, currency) } else { Cell::default() };
    let journals = journals.iter().map(|journal| {
        let document = &journal.document;
        Pending {
            id: &document.journal_id,
            title: say::dated_in(
                say::JOURNAL,
                &super::full_day(locale, &document.date),
                other_entity(&document.entity),
            ),
            amount: locale.money(journal.debits_minor(), &document.currency_code),
            by: &journal.record.prepared_by,
            reason: &document.reason,
            details: Table::<JournalLine>::new()
                .column(say::ACCOUNT, |line| Cell::text(locale.account(&line.account)).note(locale.site(&line.node)))
                .column(say::DEBIT, |line| side(line.amount_minor, &document.currency_code))
                .column(say::CREDIT, |line| side(-line.amount_minor, &document.currency_code))
                .render(locale, &document.lines),
        }
    });
    let vouchers = vouchers.iter().map(|(document, record)| Pending {
        id: &document.voucher_id,
        title: say::dated_in(say::VOUCHER, &super::full_day(locale, &document.date), other_entity(&document.entity)),
        amount: locale.money(voucher_minor(document), &document.currency_code),
        by: &record.recorded_by,
        reason: &document.reason,
        details: Table::<VoucherLine>::new()
            .column(say::KIND, |line| {
                let kind = line.kind().as_str_name().trim_start_matches("VOUCHER_LINE_KIND_");
                let about = [&line.order_id, &line.customer, &line.program, &line.jurisdiction, &line.channel];
                let about: Vec<&str> = about
                    .into_iter()
                    .map(String::as_str)
                    .filter(|part| !part.is_empty() && !is_generated(part))
                    .collect();
                Cell::text(sentence(&kind.to_lowercase().replace('_', " "))).note(about.join(", "))
            })
            .column(say::SITE, |line| Cell::site(&line.node))
            .column(say::AMOUNT, |line| Cell::money(line.amount_minor, &document.currency_code))
            .column(say::SECOND_AMOUNT, |line| side(line.second_minor, &document.currency_code))
            .render(locale, &document.lines),
    });
    html! {
        (decisions::cards(visitor, &decisions::JOURNAL, journals.collect()))
        (decisions::cards(visitor, &decisions::VOUCHER, vouchers.collect()))
    }
}

fn table() -> Table<'static, Journal> {
    Table::<Journal>::new()
        .column(sorted(say::JOURNAL, "reason"), |journal| Cell::text(&journal.document.reason))
        .column(sorted(say::NUMBER, "number"), |journal| Cell::number(journal.record.number))
        .column(sorted(say::ENTITY, "entity"), |journal| {
            Cell::text(&journal.document.entity).shown(html! { (entity_name(&journal.document.entity)) })
        })
        .column(sorted(say::DATE, "date"), |journal| Cell::day(&journal.document.date))
        .column(sorted(say::STATUS, "status"), |journal| {
            status_cell(journal.status()).note(&journal.record.decision_note)
        })
        .column(Column::new(say::PREPARED_BY, "prepared_by"), |journal| Cell::text(&journal.record.prepared_by))
        .column(Column::new(say::DECIDED_BY, "decided_by"), |journal| Cell::text(&journal.record.decided_by))
        .column(Column::new(say::ENTRY, "entry"), |journal| entry_cell(journal.record.entry_number))
        .column(Column::export_only("currency"), |journal| Cell::text(&journal.document.currency_code))
        .column(sorted(say::AMOUNT, "amount"), |journal| {
            Cell::money(journal.debits_minor(), &journal.document.currency_code)
        })
}

pub(super) async fn list(visitor: Visitor) -> Reply {
    admit(&visitor, LIST_METHOD)?;
    let (client, list) = (visitor.client(), LIST.open(&visitor, table())?);
    let state = match list.selection().view {
        "pending" => JournalState::Pending,
        "posted" => JournalState::Posted,
        "rejected" => JournalState::Rejected,
        _ => JournalState::Unspecified,
    };
    let message = ListJournalsRequest {
        state: state.into(),
        entity: chosen(&visitor, &ENTITY),
        newest_first: true,
        ..Default::default()
    };
    let pages = lists::page_limit(&visitor, chosen(&visitor, &SEARCH).is_empty());
    let found = gather!(client, JournalServiceClient::list_journals, message, journals, pages).await?;
    let rows = list.matching(found.rows.into_iter().map(Journal::from).collect());
    if list.is_export() {
        lists::check_whole(found.is_cut)?;
        return list.export_rows("journals", &rows).await;
    }
    let (journals, vouchers) = tokio::try_join!(pending(&client), pending_vouchers(&client))?;
    let new = html! { @if client.may(new_journal::METHOD) { a.button.main href=(new_journal::ADDRESS) { (say::NEW_JOURNAL) } } };
    let card = list.card_of_rows(&rows, new.clone())?;
    let head = Head::new(say::MANUAL_JOURNALS)
        .line(say::awaiting(journals.len() + vouchers.len()))
        .actions(html! { (new) (export_menu(&visitor)) });
    let top = lists::top(&visitor, lists::JOURNAL_TABS, found.is_cut);
    Ok(visitor.page(head, html! { (top) (cards(&visitor, &journals, &vouchers)) (card) }))
}

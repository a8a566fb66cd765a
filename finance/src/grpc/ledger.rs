//! Queries of the books. Each runs on one snapshot of the SQLite file, outside the async runtime's threads.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use stockmesh_proto::convert::specified;
use stockmesh_proto::finance::v1::ledger_service_server::LedgerService;
use stockmesh_proto::finance::v1::{
    CoordinatorLink, ExportFormat, ExportLedgerRequest, ExportLedgerResponse, GetDifferencesRequest,
    GetDifferencesResponse, GetPostingStatusRequest, GetPostingStatusResponse, GetTrialBalanceRequest,
    GetTrialBalanceResponse, ListJournalEntriesRequest, ListJournalEntriesResponse, ListStockValuesRequest,
    ListStockValuesResponse, ListSuspenseRequest, ListSuspenseResponse, SecondPlace,
};
use stockmesh_service::clock::now_ms;
use stockmesh_service::page::{decode_token, encode_token, page_size};
use stockmesh_service::status::internal;
use stockmesh_types::{Reason, Reject};
use tokio::sync::{Semaphore, mpsc};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};

use super::readers::{Readers, day_range, month, refused};
use super::safety::Safety;
use super::wire::{self, next_token};
use crate::arrivals::Standing;
use crate::differences::differences;
use crate::export::{ExportError, export};
use crate::notes::DeskNotes;
use crate::store::{EntryFilter, PostingFilter, Reader, StockFilter, StockRow, open_reader};

/// Most concurrent exports. More are refused, because an export lasts as long as its client takes to read it.
const EXPORTS: usize = 2;
/// Most pieces of an export queued for the client. One more slot is reserved for the last message.
const PIECES: usize = 4;
/// Timeout for the client to take a piece. An export holds a snapshot of the books, and the file grows meanwhile.
const PIECE_LIMIT: Duration = Duration::from_secs(30);

/// The ledger service.
#[derive(Clone)]
pub struct Ledger {
    readers: Readers,
    safety: Safety,
    notes: DeskNotes,
    exports: Arc<Semaphore>,
    piece_limit: Duration,
}

impl Ledger {
    /// Over the books.
    #[must_use]
    pub fn new(readers: Readers, safety: Safety, notes: DeskNotes) -> Self {
        Self { readers, safety, notes, exports: Arc::new(Semaphore::new(EXPORTS)), piece_limit: PIECE_LIMIT }
    }
}

/// The filter of a request, without its days.
fn entry_filter(asked: &ListJournalEntriesRequest) -> EntryFilter<'_> {
    let postings = PostingFilter {
        account: &asked.account,
        without_sub_accounts: asked.without_sub_accounts,
        only_gross_profit: asked.only_gross_profit,
        node: asked.node.as_deref(),
        item: asked.item.as_deref(),
        channel: asked.channel.as_deref(),
        jurisdiction: asked.jurisdiction.as_deref(),
        tax_rate_ppm: asked.tax_rate_ppm,
    };
    EntryFilter {
        order_id: &asked.order_id,
        entity: &asked.entity,
        number: asked.number,
        postings,
        only_matching_postings: asked.only_matching_postings,
        newest_first: asked.newest_first,
        ..EntryFilter::default()
    }
}

/// A stock row's key as text. No part contains a tab.
fn stock_token(row: &StockRow) -> String {
    [row.node.as_str(), &row.item, &row.grade.to_string(), &row.owner, &row.shelf_life_class].join("\t")
}

fn stock_after(token: &str) -> Result<StockRow, Reject> {
    let Some(text) = decode_token::<String>("stock", token)? else { return Ok(StockRow::default()) };
    let parts: Vec<&str> = text.split('\t').collect();
    let wrong = || Reject::new(Reason::InvalidPageToken, "the page token is not one of this list").field("page_token");
    let [node, item, grade, owner, shelf_life_class] = parts.as_slice() else { return Err(wrong()) };
    Ok(StockRow {
        node: (*node).to_owned(),
        item: (*item).to_owned(),
        grade: grade.parse().map_err(|_| wrong())?,
        owner: (*owner).to_owned(),
        shelf_life_class: (*shelf_life_class).to_owned(),
        ..StockRow::default()
    })
}

#[tonic::async_trait]
impl LedgerService for Ledger {
    type ExportLedgerStream = ReceiverStream<Result<ExportLedgerResponse, Status>>;

    async fn get_trial_balance(
        &self,
        request: Request<GetTrialBalanceRequest>,
    ) -> Result<Response<GetTrialBalanceResponse>, Status> {
        self.readers.allow(&request)?;
        let entity = request.into_inner().entity;
        self.readers.check_entity(&entity).await?;
        let wanted = entity.clone();
        let (accounts, place) =
            self.readers.read(move |reader| Ok((reader.balances(&wanted)?, reader.place()?))).await?;
        if accounts.is_empty() && !entity.is_empty() {
            let message = format!("no entry was posted for legal entity {entity}");
            return Err(refused(Reject::new(Reason::UnknownEntity, message).field("entity")));
        }
        Ok(Response::new(GetTrialBalanceResponse {
            balances: accounts.into_iter().map(wire::balance).collect(),
            journal_entries: place.meta.head.number,
            ledger_hash: place.meta.head.hash.to_string(),
        }))
    }

    async fn list_journal_entries(
        &self,
        request: Request<ListJournalEntriesRequest>,
    ) -> Result<Response<ListJournalEntriesResponse>, Status> {
        self.readers.allow(&request)?;
        let asked = request.into_inner();
        let size = page_size(asked.page_size).map_err(refused)?;
        let list = if asked.newest_first { "journal-newest" } else { "journal" };
        let after = decode_token::<u64>(list, &asked.page_token).map_err(refused)?.unwrap_or(0);
        let period = (!asked.period.is_empty()).then(|| month(&asked.period, "period")).transpose()?;
        let (from, to) = day_range(&asked.from_date, &asked.to_date, "")?;
        self.readers.check_entity(&asked.entity).await?;
        let (order, node) = (asked.order_id.clone(), asked.node.clone().unwrap_or_default());
        let with_notes = asked.with_notes;
        let read = move |reader: &Reader| {
            let page = reader.journal(after, size, &EntryFilter { period, from, to, ..entry_filter(&asked) })?;
            // Documents of tills are no orders, and have entries.
            let about = EntryFilter { order_id: &asked.order_id, ..EntryFilter::default() };
            let is_known = !page.entries.is_empty() || !reader.entries(0, 1, &about)?.rows.is_empty();
            Ok((page, is_known))
        };
        let (mut page, is_known) = self.readers.read(read).await?;
        if !is_known {
            self.readers.check_order(&order).await?;
        }
        if page.entries.is_empty() {
            self.readers.check_node(&node).await?;
        }
        if with_notes {
            let texts = page.entries.iter_mut().map(|entry| &mut entry.description).collect();
            self.notes.show_in(texts).await.map_err(refused)?;
        }
        Ok(Response::new(ListJournalEntriesResponse {
            entries: page.entries.into_iter().map(wire::entry).collect(),
            next_page_token: page.resume_after.map(|number| encode_token(list, number)).unwrap_or_default(),
        }))
    }

    async fn list_suspense(
        &self,
        request: Request<ListSuspenseRequest>,
    ) -> Result<Response<ListSuspenseResponse>, Status> {
        self.readers.allow(&request)?;
        let ListSuspenseRequest { page_size: size, page_token } = request.into_inner();
        let size = page_size(size).map_err(refused)?;
        let after = decode_token::<u64>("suspense", &page_token).map_err(refused)?.unwrap_or(0);
        let page = self.readers.read(move |reader| reader.suspense(after, size)).await?;
        let next_page_token = next_token("suspense", &page, |row| row.id.to_string());
        Ok(Response::new(ListSuspenseResponse {
            items: page.rows.into_iter().map(wire::suspense).collect(),
            next_page_token,
        }))
    }

    async fn get_differences(
        &self,
        request: Request<GetDifferencesRequest>,
    ) -> Result<Response<GetDifferencesResponse>, Status> {
        // A desk tells the people who work them off.
        self.readers.allow_with_desk(&request)?;
        let now = now_ms();
        let differences = self.readers.read(move |reader| differences(reader, now)).await?;
        Ok(Response::new(GetDifferencesResponse { differences }))
    }

    async fn list_stock_values(
        &self,
        request: Request<ListStockValuesRequest>,
    ) -> Result<Response<ListStockValuesResponse>, Status> {
        self.readers.allow_with_desk(&request)?;
        let ListStockValuesRequest { page_size: size, page_token, node, item } = request.into_inner();
        let size = page_size(size).map_err(refused)?;
        let after = stock_after(&page_token).map_err(refused)?;
        self.readers.check_node(&node).await?;
        let read = move |reader: &Reader| reader.stock_matching(&after, size, StockFilter { node: &node, item: &item });
        let page = self.readers.read(read).await?;
        let next_page_token = next_token("stock", &page, stock_token);
        Ok(Response::new(ListStockValuesResponse {
            values: page.rows.into_iter().map(wire::stock).collect(),
            next_page_token,
        }))
    }

    async fn get_posting_status(
        &self,
        request: Request<GetPostingStatusRequest>,
    ) -> Result<Response<GetPostingStatusResponse>, Status> {
        self.readers.allow(&request)?;
        let read = |reader: &Reader| {
            Ok((reader.place()?, reader.last_signed_head()?, reader.finance_id()?, reader.archived_bytes()?))
        };
        let (place, signed, finance_id, archived_bytes) = self.readers.read(read).await?;
        Ok(Response::new(GetPostingStatusResponse {
            cursors: place.cursors.into_iter().map(wire::cursor).collect(),
            suspense: place.meta.suspended,
            journal_entries: place.meta.head.number,
            signed_head: signed.map(|head| wire::signed_head(&finance_id, head)),
            archived_bytes,
            last_backup_time_ms: self.safety.last_backup_ms(),
            second_place: self.safety.second_place().map(|Standing { failing, bytes }| SecondPlace { failing, bytes }),
            coordinator: self.readers.coordinator().map(|link| CoordinatorLink {
                connected: link.connected,
                needs_person: link.needs_person(),
                last_error: link.last_error,
            }),
        }))
    }

    async fn export_ledger(
        &self,
        request: Request<ExportLedgerRequest>,
    ) -> Result<Response<Self::ExportLedgerStream>, Status> {
        self.readers.allow(&request)?;
        let ExportLedgerRequest { format, entity } = request.into_inner();
        let format = specified::<ExportFormat>(format, "format").map_err(refused)?;
        self.readers.check_entity(&entity).await?;
        let permit = self.exports.clone().try_acquire_owned().map_err(|_| {
            refused(Reject::new(Reason::Overloaded, format!("{EXPORTS} exports are under way: try again later")))
        })?;
        let (pieces, stream) = mpsc::channel(PIECES + 1);
        let (path, limit, runtime) = (self.readers.path(), self.piece_limit, tokio::runtime::Handle::current());
        let notes = self.notes.clone();
        tokio::task::spawn_blocking(move || {
            let _permit = permit;
            let show = |texts: Vec<&mut String>| runtime.block_on(notes.show_in(texts));
            let sent = open_reader(&path).map_err(ExportError::from).and_then(|reader| {
                export(&reader, &show, format, &entity, |piece| {
                    let data = Bytes::from(piece).into();
                    runtime.block_on(hand_over(&pieces, ExportLedgerResponse { data }, limit))
                })
            });
            if let Some(status) = sent.err().and_then(status_of) {
                // The place for it was kept free: an error means that the client is gone.
                let _ = pieces.try_send(Err(status));
            }
        });
        Ok(Response::new(ReceiverStream::new(stream)))
    }
}

/// Queues a piece for the client once there is room. Leaves one slot free for an error, because a stream that ends without an error counts as
/// complete.
async fn hand_over(
    pieces: &mpsc::Sender<Result<ExportLedgerResponse, Status>>,
    piece: ExportLedgerResponse,
    limit: Duration,
) -> Result<(), ExportError> {
    let mut places = match tokio::time::timeout(limit, pieces.reserve_many(2)).await {
        Ok(places) => places.map_err(|_| ExportError::ReaderGone)?,
        Err(_) => return Err(ExportError::ReaderTooSlow(limit)),
    };
    if let Some(place) = places.next() {
        place.send(Ok(piece));
    }
    Ok(())
}

/// The status for an export's client; `None` if the client is gone.
fn status_of(error: ExportError) -> Option<Status> {
    match error {
        ExportError::ReaderGone => None,
        ExportError::Rejected(reject) => Some(refused(reject)),
        ExportError::ReaderTooSlow(_) => Some(refused(Reject::new(Reason::ReaderTooSlow, error.to_string()))),
        ExportError::Store(_) | ExportError::Io(_) => Some(internal(&error)),
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_service::status::reason_of;

    use super::*;

    #[tokio::test]
    async fn a_client_that_takes_nothing_is_told_and_lets_the_books_go() {
        let (pieces, mut stream) = mpsc::channel(PIECES + 1);
        let piece = || ExportLedgerResponse { data: Bytes::from_static(b"x").into() };
        for n in 0..PIECES {
            hand_over(&pieces, piece(), PIECE_LIMIT).await.unwrap_or_else(|error| panic!("piece {n}: {error}"));
        }
        // Nobody takes any: however short the limit, it passes.
        let error = hand_over(&pieces, piece(), Duration::from_millis(20)).await.unwrap_err();
        assert!(matches!(error, ExportError::ReaderTooSlow(_)));
        pieces.try_send(Err(status_of(error).unwrap())).unwrap();
        drop(pieces);
        for _ in 0..PIECES {
            stream.recv().await.unwrap().unwrap();
        }
        let last = stream.recv().await.unwrap().unwrap_err();
        assert_eq!(reason_of(&last).as_deref(), Some("READER_TOO_SLOW"));
        assert!(stream.recv().await.is_none());
    }

    #[tokio::test]
    async fn a_client_that_is_gone_ends_its_export() {
        let (pieces, stream) = mpsc::channel(PIECES + 1);
        drop(stream);
        let piece = ExportLedgerResponse { data: Bytes::new().into() };
        assert!(matches!(hand_over(&pieces, piece, PIECE_LIMIT).await, Err(ExportError::ReaderGone)));
    }
}

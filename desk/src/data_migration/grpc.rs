//! gRPC methods for migrations: rows, documents and their outcomes.

use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use futures::future::join_all;
use kit::Desk;
use kit::grpc::{Context, Reply, refused, reply};
use kit::rpc::Services;
use kit::store::Connection;
use stockmesh_proto::desk::v1::move_document::Content;
use stockmesh_proto::desk::v1::move_in_service_server::MoveInService;
use stockmesh_proto::desk::v1::{
    ApproveMoveDocumentsRequest, ApproveMoveDocumentsResponse, BookMoveDocumentsRequest, BookMoveDocumentsResponse,
    CheckMoveDocumentsRequest, CheckMoveDocumentsResponse, FindMoveRowsRequest, FindMoveRowsResponse, GetMoveInRequest,
    GetMoveInResponse, MoveDocument, MoveOutcome, MoveState,
};
use stockmesh_proto::finance::v1::{
    GetTrialBalanceRequest, GetTrialBalanceResponse, ListChartRequest, ListChartResponse,
};
use stockmesh_service::access::judge;
use stockmesh_service::principal::Credentials;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::retry_delay;
use stockmesh_types::{Reason, Reject};
use tonic::Request;

use super::calls::Calls;
use super::carry_out::{Done, carry_out};
use super::opened::OtherImports;
use super::tables::{self, DocumentRow};
use super::{approve, check};

/// Maximum documents that one request submits, and maximum begun documents that it resumes.
const MOST_DOCUMENTS: usize = 200;
const MOST_BEGUN: usize = 500;
/// Maximum rows per request, and per document.
const MOST_ROWS: (usize, usize) = (5_000, 1_000);
/// Documents that are carried out at a time.
const TOGETHER: usize = 8;
/// Time after which a request is answered even if work remains. Otherwise the caller would retry while the request still runs.
const BUDGET: Duration = Duration::from_secs(2);
/// Maximum open documents, and maximum unchanged records, in one response.
const SHOWN: (i64, usize) = (1_000, 100);
/// Longest name of a move.
const MAX_NAME: usize = 24;

/// Refusals of an approval that mean that the document was already decided.
const DECIDED: [Reason; 5] = [
    Reason::StepTaken,
    Reason::JournalDecided,
    Reason::InvoiceDecided,
    Reason::VoucherDecided,
    Reason::PriceChangeDecided,
];

/// Methods that a move calls.
const CALLED: [&str; 11] = [
    "stockmesh.coordinator.v1.CatalogService/CreateItems",
    "stockmesh.coordinator.v1.NetworkService/RangeItems",
    "stockmesh.desk.v1.PriceService/ChangePrices",
    "stockmesh.desk.v1.CustomerService/SetCustomer",
    "stockmesh.node.v1.NodeService/ReceiveStock",
    "stockmesh.coordinator.v1.SupplyService/CreatePurchaseOrder",
    "stockmesh.desk.v1.CustomerService/PlaceOrderForCustomer",
    "stockmesh.finance.v1.JournalService/PrepareJournal",
    "stockmesh.finance.v1.PayableService/ReceiveInvoice",
    "stockmesh.finance.v1.VoucherService/RecordVoucher",
    "stockmesh.finance.v1.LedgerService/GetTrialBalance",
];

/// The service.
pub struct Handlers {
    desk: Context,
    /// Created on first use, because they include the desk's own methods.
    services: OnceLock<Services>,
    other_imports: OtherImports,
}

fn bounded(count: usize, most: usize, field: &str) -> Result<(), Reject> {
    if count <= most {
        return Ok(());
    }
    Err(Reject::new(Reason::TooManyLines, format!("{count} {field}, and one request has at most {most}")).field(field))
}

fn check_name(move_id: &str) -> Result<(), Reject> {
    let is_sound = |letter: u8| letter.is_ascii_alphanumeric() || letter == b'-';
    if (1..=MAX_NAME).contains(&move_id.len()) && move_id.bytes().all(is_sound) {
        return Ok(());
    }
    let message = format!("the name of a move has 1 to {MAX_NAME} letters, digits and dashes");
    Err(Reject::new(Reason::InvalidId, message).field("move_id"))
}

fn check_documents(documents: &[MoveDocument]) -> Result<(), Reject> {
    bounded(documents.len(), MOST_DOCUMENTS, "documents")?;
    for (n, document) in documents.iter().enumerate() {
        let at = |reject: Reject| reject.within(&format!("documents[{n}]"));
        bounded(document.rows.len(), MOST_ROWS.1, "rows").map_err(at)?;
        if document.document_id.is_empty() || document.content.is_none() {
            return Err(at(
                Reject::new(Reason::MissingField, "a document has an id and a content").field("document_id")
            ));
        }
    }
    Ok(())
}

impl Handlers {
    pub fn new(desk: &Arc<Desk>) -> Self {
        Self { desk: desk.into(), services: OnceLock::new(), other_imports: OtherImports::default() }
    }

    fn calls<'a>(&'a self, credentials: &'a Credentials) -> Calls<'a> {
        Calls { services: self.services.get_or_init(|| Services::new(&self.desk)), credentials }
    }

    async fn settle(&self, move_id: &str, outcome: MoveOutcome, request_id: String) -> Result<MoveOutcome, Reject> {
        let (move_id, settled) = (move_id.to_owned(), outcome.clone());
        let work = move |connection: &Connection| Ok(tables::settle(connection, &move_id, &settled, &request_id)?);
        self.desk.writer.run(work).await?;
        Ok(outcome)
    }

    /// Carries out a stored document, and records its outcome.
    async fn go_on(&self, calls: Calls<'_>, move_id: &str, kept: DocumentRow) -> Result<MoveOutcome, Reject> {
        let DocumentRow { document, request_id, state } = kept;
        let MoveDocument { document_id, content, .. } = document;
        let outcome = MoveOutcome { document_id, state: MoveState::Done.into(), ..MoveOutcome::default() };
        let Some(content) = content.filter(|_| state != MoveState::Done) else { return Ok(outcome) };
        let (mut request_id, mut done) =
            (request_id.clone(), carry_out(&self.desk, calls, request_id, content.clone()).await);
        if matches!(&done, Err(reject) if reject.reason == Reason::RequestIdReused) {
            // Somebody else began it, or it was begun in part. Services know it by its own id as well, and take it once.
            request_id = new_request_id();
            done = carry_out(&self.desk, calls, request_id.clone(), content).await;
        }
        let (outcome, request_id) = match done {
            Ok(Done { state, message, mut kept, request_id: other }) => {
                kept.truncate(SHOWN.1);
                (MoveOutcome { state: state.into(), message, kept, ..outcome }, other.unwrap_or(request_id))
            }
            Err(reject) if retry_delay(reject.reason).is_some() => {
                (MoveOutcome { state: MoveState::Begun.into(), message: reject.message, ..outcome }, request_id)
            }
            Err(Reject { reason, message, field: _ }) => {
                let (state, reason) = (MoveState::Refused.into(), reason.code().to_owned());
                (MoveOutcome { state, reason, message, ..outcome }, request_id)
            }
        };
        self.settle(move_id, outcome, request_id).await
    }

    async fn book(&self, calls: Calls<'_>, move_id: &str, document: MoveDocument) -> Result<MoveOutcome, Reject> {
        if document.rows.is_empty() {
            // It follows from others, and leaves no trace.
            let state = MoveState::Begun;
            let kept = DocumentRow { document, request_id: new_request_id(), state };
            return self.go_on(calls, move_id, kept).await;
        }
        let (with, id, by) = (Arc::clone(&self.desk), move_id.to_owned(), calls.credentials.caller.principal().clone());
        let document_id = document.document_id.clone();
        let begin = move |connection: &Connection| tables::begin(connection, &with.keys, &id, &document, &by);
        match self.desk.writer.run(begin).await {
            Ok(kept) => self.go_on(calls, move_id, kept).await,
            Err(Reject { reason, message, .. }) if reason == Reason::RowsBooked => {
                let (state, reason) = (MoveState::Refused.into(), reason.code().to_owned());
                Ok(MoveOutcome { document_id, state, reason, message, ..MoveOutcome::default() })
            }
            Err(reject) => Err(reject),
        }
    }

    async fn open(&self, move_id: &str, state: MoveState, size: usize) -> Result<Vec<DocumentRow>, Reject> {
        let (with, id) = (Arc::clone(&self.desk), move_id.to_owned());
        let read = move |connection: &Connection| Ok(tables::open(connection, &with.keys, &id, state, size)?);
        self.desk.readers.read(read).await
    }
}

impl MoveInService for Handlers {
    async fn get_move_in(&self, request: Request<GetMoveInRequest>) -> Reply<GetMoveInResponse> {
        let credentials = self.desk.credentials(&request)?;
        let calls = self.calls(&credentials);
        let move_id = request.into_inner().move_id;
        check_name(&move_id).map_err(refused)?;
        let refused_methods: Vec<String> =
            CALLED.iter().filter(|method| judge(method, &credentials).is_err()).map(ToString::to_string).collect();
        let mut found = GetMoveInResponse { nodes: calls.nodes().await.map_err(refused)?, ..Default::default() };
        let chart = calls.ask("stockmesh.finance.v1.JournalService/ListChart", &ListChartRequest {}).await;
        let balances = GetTrialBalanceRequest { entity: String::new() };
        let balances = calls.ask("stockmesh.finance.v1.LedgerService/GetTrialBalance", &balances).await;
        // People who may not see the books move in what they may.
        found.accounts = chart.map(|chart: ListChartResponse| chart.accounts).unwrap_or_default();
        found.balances = balances.map(|balances: GetTrialBalanceResponse| balances.balances).unwrap_or_default();
        let read = self.desk.read(move |connection, _| {
            Ok((tables::outcomes(connection, &move_id, SHOWN.0)?, tables::booked(connection, &move_id)?))
        });
        (found.open, found.booked_rows) = read.await?;
        reply(GetMoveInResponse { refused_methods, ..found })
    }

    async fn find_move_rows(&self, request: Request<FindMoveRowsRequest>) -> Reply<FindMoveRowsResponse> {
        let FindMoveRowsRequest { move_id, rows } = request.into_inner();
        bounded(rows.len(), MOST_ROWS.0, "rows").map_err(refused)?;
        let read = self.desk.read(move |connection, desk| {
            let state = |row| tables::row_state(connection, &desk.keys, &move_id, row).map(i32::from);
            Ok(rows.iter().map(state).collect::<Result<Vec<i32>, _>>()?)
        });
        reply(FindMoveRowsResponse { states: read.await? })
    }

    async fn check_move_documents(
        &self,
        request: Request<CheckMoveDocumentsRequest>,
    ) -> Reply<CheckMoveDocumentsResponse> {
        let credentials = self.desk.credentials(&request)?;
        let calls = self.calls(&credentials);
        let documents = request.into_inner().documents;
        check_documents(&documents).map_err(refused)?;
        let (begun, mut outcomes, mut checked) = (Instant::now(), Vec::new(), 0);
        for some in documents.chunks(TOGETHER) {
            let asked = some.iter().map(|document| check::check(&self.desk, calls, &self.other_imports, document));
            for found in join_all(asked).await {
                outcomes.extend(found.map_err(refused)?);
                checked += 1;
            }
            if begun.elapsed() >= BUDGET {
                break;
            }
        }
        reply(CheckMoveDocumentsResponse { outcomes, checked })
    }

    async fn book_move_documents(
        &self,
        request: Request<BookMoveDocumentsRequest>,
    ) -> Reply<BookMoveDocumentsResponse> {
        let credentials = self.desk.credentials(&request)?;
        let calls = self.calls(&credentials);
        let BookMoveDocumentsRequest { move_id, documents } = request.into_inner();
        check_name(&move_id).and_then(|()| check_documents(&documents)).map_err(refused)?;
        let (begun, mut outcomes) = (Instant::now(), Vec::with_capacity(documents.len()));
        if documents.is_empty() {
            // In their order: later ones need what earlier ones bring.
            let mut open = self.open(&move_id, MoveState::Waiting, MOST_DOCUMENTS).await.map_err(refused)?;
            // Items may have been approved on their own page meanwhile.
            open.retain(|kept| matches!(kept.document.content, Some(Content::Items(_))));
            open.extend(self.open(&move_id, MoveState::Begun, MOST_BEGUN).await.map_err(refused)?);
            for kept in open {
                outcomes.push(self.go_on(calls, &move_id, kept).await.map_err(refused)?);
                if begun.elapsed() >= BUDGET {
                    break;
                }
            }
        }
        for some in documents.chunks(TOGETHER) {
            let booked = some.iter().map(|document| self.book(calls, &move_id, document.clone()));
            for outcome in join_all(booked).await {
                outcomes.push(outcome.map_err(refused)?);
            }
            if begun.elapsed() >= BUDGET {
                break;
            }
        }
        let read = self.desk.read(move |connection, _| Ok(tables::count(connection, &move_id, MoveState::Begun)?));
        let begun = read.await?;
        reply(BookMoveDocumentsResponse { outcomes, begun })
    }

    async fn approve_move_documents(
        &self,
        request: Request<ApproveMoveDocumentsRequest>,
    ) -> Reply<ApproveMoveDocumentsResponse> {
        let credentials = self.desk.credentials(&request)?;
        let calls = self.calls(&credentials);
        let move_id = request.into_inner().move_id;
        check_name(&move_id).map_err(refused)?;
        let waiting = self.open(&move_id, MoveState::Waiting, MOST_DOCUMENTS).await.map_err(refused)?;
        let (begun, count, mut outcomes) = (Instant::now(), waiting.len(), Vec::new());
        for kept in waiting {
            if begun.elapsed() >= BUDGET {
                break;
            }
            let Some(content) = kept.document.content.clone() else { continue };
            let document_id = kept.document.document_id.clone();
            outcomes.push(match approve::approve(calls, &kept.request_id, content).await {
                Err(Reject { reason, message, .. }) if !DECIDED.contains(&reason) => {
                    let (state, reason) = (MoveState::Waiting.into(), reason.code().to_owned());
                    let outcome = MoveOutcome { document_id, state, reason, message, ..MoveOutcome::default() };
                    self.settle(&move_id, outcome, kept.request_id).await.map_err(refused)?
                }
                // Its service says how it stands, whoever decided.
                Ok(()) | Err(_) => self.go_on(calls, &move_id, kept).await.map_err(refused)?,
            });
        }
        let more = count == MOST_DOCUMENTS || outcomes.len() < count;
        // Where nobody may approve any, a repeat would find the same.
        let more = more && outcomes.iter().any(|outcome| outcome.state() != MoveState::Waiting);
        reply(ApproveMoveDocumentsResponse { outcomes, more })
    }
}

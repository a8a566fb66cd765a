//! Carries out people's decisions about the books. Each decision calls a method of finance. A form that is submitted twice takes effect once.

use kit::web::flash::Flash;
use kit::web::request::Form;
use kit::web::service_client::{ServiceClient, ask};
use stockmesh_desk_core::cases::nth_request;
use stockmesh_proto::feed::v1::BankLineResolved;
use stockmesh_proto::finance::v1::close_service_client::CloseServiceClient;
use stockmesh_proto::finance::v1::settlement_service_client::SettlementServiceClient;
use stockmesh_proto::finance::v1::{
    HardClosePeriodRequest, ProposeReopenRequest, ReopenPeriodRequest, ResolveBankLineRequest, SoftClosePeriodRequest,
    WaiveCloseItemRequest,
};
use stockmesh_types::{Reason, Reject};

use super::texts as say;
use crate::bookkeeping::{self, plain};

/// Maximum bank lines accepted by one form.
const MOST: usize = 200;

pub const CLOSE: &str = "stockmesh.finance.v1.CloseService/HardClosePeriod";

/// Reads a bank line and its match: statement, line, and the document unless the match is only an account.
fn read(text: &str) -> Option<BankLineResolved> {
    let mut parts = text.split(' ');
    let (statement_id, line) = (parts.next()?.to_owned(), parts.next()?.parse().ok()?);
    let document_id = parts.next().unwrap_or_default().to_owned();
    Some(BankLineResolved { statement_id, line, document_id, ..BankLineResolved::default() })
}

/// Accepts the matches of bank lines.
async fn accept(client: &ServiceClient, request: &str, form: &Form) -> Result<Flash, Reject> {
    let (account, lines) = (form.get("account").trim(), form.all("line").filter_map(read).take(MOST));
    let lines: Vec<BankLineResolved> = lines.collect();
    let differs = form.get("differs");
    let mut answers = Vec::new();
    for (n, mut resolution) in lines.into_iter().enumerate() {
        let by_account = resolution.document_id.is_empty();
        // The account stands in every row; it counts for a line without a document, and for the one whose amount differs.
        if by_account || differs.split(' ').any(|document| document == resolution.document_id) {
            if account.is_empty() {
                answers.push(Err(Reject::new(Reason::MissingField, say::CHOOSE_ACCOUNT).field("account")));
                continue;
            }
            account.clone_into(&mut resolution.account);
        }
        resolution.reason = if by_account { say::BY_HAND } else { say::AS_PROPOSED }.to_owned();
        let message = ResolveBankLineRequest {
            request_id: nth_request(request, n),
            resolution: Some(resolution),
            person: client.person(),
        };
        answers.push(
            ask!(client, finance, SettlementServiceClient::resolve_bank_line, message).await.map(drop).map_err(plain),
        );
    }
    if answers.is_empty() {
        return Err(Reject::new(Reason::MissingField, say::NOTHING).field("line"));
    }
    Flash::tally(&answers, say::accepted)
}

/// Carries out the action that a form requests.
///
/// # Errors
/// Finance's refusal.
pub async fn act(client: &ServiceClient, request: &str, form: &Form) -> Result<Flash, Reject> {
    let field = |name: &str| form.get(name).to_owned();
    let (request_id, person) = (request.to_owned(), client.person());
    let (entity, period) = (field("entity"), field("period"));
    let reason = match form.get("reason").trim() {
        "" => say::FROM_DESK.to_owned(),
        reason => reason.to_owned(),
    };
    let done = match form.get("do") {
        // No page sends these seven any more, but releases offered them.
        "bank" => return accept(client, request, form).await,
        "approve-journal" => bookkeeping::approve(client, "journal", request_id, field("id"), String::new()).await,
        "approve-payment" => bookkeeping::approve(client, "payment", request_id, field("id"), String::new()).await,
        "release-invoice" => bookkeeping::approve(client, "bill", request_id, field("id"), reason).await,
        "reject-journal" => bookkeeping::reject(client, "journal", request_id, field("id"), reason).await,
        "reject-payment" => bookkeeping::reject(client, "payment", request_id, field("id"), reason).await,
        "reject-invoice" => bookkeeping::reject(client, "bill", request_id, field("id"), reason).await,
        "waive" => {
            let message = WaiveCloseItemRequest { request_id, entity, period, item: field("check"), reason, person };
            ask!(client, finance, CloseServiceClient::waive_close_item, message).await.map(|_| say::done::WAIVED)
        }
        "close-softly" => {
            let message = SoftClosePeriodRequest { request_id, entity, period, still_posting: Vec::new(), person };
            ask!(client, finance, CloseServiceClient::soft_close_period, message).await.map(|_| say::done::SOFT_CLOSED)
        }
        "close" => {
            let message = HardClosePeriodRequest { request_id, entity, period, person };
            ask!(client, finance, CloseServiceClient::hard_close_period, message).await.map(|_| say::done::CLOSED)
        }
        "propose-reopen" => {
            let message = ProposeReopenRequest { request_id, entity, period, reason, person };
            ask!(client, finance, CloseServiceClient::propose_reopen, message).await.map(|_| say::done::PROPOSED)
        }
        "reopen" => {
            let message = ReopenPeriodRequest { request_id, entity, period, person };
            ask!(client, finance, CloseServiceClient::reopen_period, message).await.map(|_| say::done::REOPENED)
        }
        _ => return Err(Reject::new(Reason::MissingField, "say what is to be done").field("do")),
    };
    done.map(Flash::done).map_err(plain)
}

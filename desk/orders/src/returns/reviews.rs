//! Holds back returns, refunds and exchanges of customers with a high risk, until a second person decides.
//!
//! A review stores the whole request, so that an approval carries out exactly that. Must not know: how it is carried out.

use desk_base::order_facts::facts;
use desk_base::people::words;
use kit::Desk;
use kit::approvals::{self, Decision, Kind, Request, Rules};
use kit::store::{Connection, Stop, StoreError, audit, columns, from_row, params};
use kit::web::request::address;
use kit::web::service_client::ServiceClient;
use prost::Message;
use stockmesh_office_proto::v1::return_review::Action;
use stockmesh_office_proto::v1::{
    GetReturnRiskRequest, PlannedReturn, ProposedReturnLine, ReturnReview, ReturnReviewState, ReturnRisk,
    ReturnRiskLevel,
};
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::coordinator::v1::{AuthoriseReturnRequest, RequestRefundRequest};
use stockmesh_proto::desk::v1::ExchangeGoodsRequest;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_service::access::judge;
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{BusinessDate, Principal, PrincipalKind, Reason, Reject, is_person};

use super::risk::assess;
use super::{AUTHORISE, REFUND, tables, texts as say};
use crate::orders::list::methods::today;

pub const GET: &str = "stockmesh.office.v1.ReturnReviewService/GetReturnReview";
pub const DECIDE: &str = "stockmesh.office.v1.ReturnReviewService/DecideReturnReview";
pub const EXCHANGE: &str = "stockmesh.desk.v1.ExchangeService/ExchangeGoods";
pub const PAGE: &str = "/returns/review";
/// Time after which an approved request without a final answer is tried again.
const RETRY_MS: i64 = 30_000;
/// Longest id of a review, bytes.
const MAX_ID: usize = 200;

pub(super) const RULES: Rules = Rules {
    kind: Kind { name: "return_review", read: GET, decide: DECIDE },
    field: "review_id",
    not_pending: Reason::RefundNotPending,
    rejects_alone: true,
    requested: "return.review_requested",
    approved: "return.review_approved",
    rejected: "return.review_rejected",
};

pub(super) const MIGRATION: &str = "
-- Requests that wait, or waited, for a second person.
CREATE TABLE return_review (
    review_id TEXT PRIMARY KEY,
    order_id TEXT NOT NULL,
    asked_by TEXT NOT NULL,            -- kind/id; empty: the customer
    roles TEXT NOT NULL,               -- the requester's, at the request
    request_id TEXT NOT NULL,          -- drawn at the approval, because the coordinator refuses old ones
    retry_ms INTEGER,                  -- null: nothing is left to carry out
    body BLOB NOT NULL                 -- stockmesh.office.v1.ReturnReview
) STRICT;
CREATE INDEX return_review_by_order ON return_review (order_id);
CREATE INDEX return_review_by_retry ON return_review (retry_ms) WHERE retry_ms IS NOT NULL;
";

/// A stored review. The other fields are the table's.
pub struct ReviewRow {
    pub review: ReturnReview,
    pub asked_by: String,
    pub roles: String,
    pub request_id: String,
}

from_row! { |row| ReviewRow { review: row.message("body")?, asked_by, roles, request_id } }

/// A request to check.
pub struct Proposal {
    pub action: Action,
    /// Goods that it would add to the customer's returns.
    pub lines: Vec<ProposedReturnLine>,
    /// Money at stake, minor units; 0: none, or not known.
    pub minor: i64,
}

impl Proposal {
    pub fn of_return(planned: PlannedReturn) -> Self {
        let lines = planned.authorisation.iter().flat_map(|authorisation| &authorisation.lines);
        let lines = lines.map(|one| ProposedReturnLine { line: one.line, quantity: one.quantity }).collect();
        Self { action: Action::PlannedReturn(planned), lines, minor: 0 }
    }

    pub fn of_refund(request: RequestRefundRequest, minor: i64) -> Self {
        Self { action: Action::Refund(request), lines: Vec::new(), minor }
    }
}

pub fn review_address(review_id: &str) -> String {
    address(PAGE, &[("id", review_id)])
}

/// The review's id and order. The id derives from the document that the action creates, so a repeat finds its review.
fn ids(action: &Action) -> (String, String) {
    match action {
        Action::PlannedReturn(planned) => {
            let authorisation = planned.authorisation.clone().unwrap_or_default();
            (format!("return-{}", authorisation.authorisation_id), authorisation.order_id)
        }
        Action::Refund(refund) => (format!("refund-{}", refund.refund_id), refund.order_id.clone()),
        Action::Exchange(exchange) => (format!("exchange-{}", exchange.request_id), exchange.order_id.clone()),
    }
}

/// An action without the values that differ each time its form is filled in.
fn content(action: &Action) -> Action {
    let mut action = action.clone();
    match &mut action {
        Action::PlannedReturn(planned) => {
            let authorisation = planned.authorisation.get_or_insert_default();
            (authorisation.authorisation_id, authorisation.valid_until) = (String::new(), String::new());
        }
        Action::Refund(RequestRefundRequest { request_id, refund_id, .. }) => {
            (*request_id, *refund_id) = (String::new(), String::new());
        }
        Action::Exchange(ExchangeGoodsRequest { request_id, .. }) => request_id.clear(),
    }
    action
}

/// Whether an action needs no review: it refunds no shipped goods, or repeats a document that the coordinator has already.
fn is_exempt(connection: &Connection, order_id: &str, action: &Action) -> Result<bool, StoreError> {
    Ok(match action {
        Action::PlannedReturn(planned) => {
            let id = planned.authorisation.as_ref().map(|one| &one.authorisation_id);
            tables::authorisations(connection, order_id)?.iter().any(|known| Some(&known.authorisation_id) == id)
        }
        Action::Refund(refund) if refund.cancelled || refund.charge > 0 => true,
        Action::Refund(refund) => facts(connection, order_id)?.iter().any(|told| {
            matches!(&told.body.fact, Some(Fact::RefundCommitted(known)) if known.refund_id == refund.refund_id && known.node.is_empty())
        }),
        Action::Exchange(_) => false,
    })
}

/// The risk of an order's customer with these goods, if it is high. Bad lines don't hide it.
fn high_risk(
    connection: &Connection,
    order_id: &str,
    lines: &[ProposedReturnLine],
    today: BusinessDate,
) -> Result<Option<ReturnRisk>, StoreError> {
    let request =
        GetReturnRiskRequest { order_id: order_id.to_owned(), lines: lines.to_vec(), customer_id: String::new() };
    match assess(connection, &request, today, now_ms()) {
        Ok(risk) => Ok(Some(risk).filter(|risk| risk.level() == ReturnRiskLevel::High)),
        // The coordinator refuses an unknown order itself.
        Err(Stop::Reject(_)) if lines.is_empty() => Ok(None),
        Err(Stop::Reject(_)) => high_risk(connection, order_id, &[], today),
        Err(Stop::Fault(error)) => Err(error),
    }
}

pub fn get(connection: &Connection, review_id: &str) -> Result<ReviewRow, Stop> {
    let unknown = || Reject::new(Reason::UnknownRefund, say::NO_REVIEW).field("review_id");
    Ok(find(connection, review_id)?.ok_or_else(unknown)?)
}

fn find(connection: &Connection, review_id: &str) -> Result<Option<ReviewRow>, StoreError> {
    connection.optional("SELECT * FROM return_review WHERE review_id = ?1", params![review_id])
}

/// Reviews of an order, the latest first.
pub fn of_order(connection: &Connection, order_id: &str) -> Result<Vec<ReturnReview>, StoreError> {
    let sql = "SELECT body FROM return_review WHERE order_id = ?1";
    let mut reviews: Vec<ReturnReview> = connection.all_with(sql, params![order_id], |row| row.message("body"))?;
    reviews.sort_by_key(|review| std::cmp::Reverse(review.requested_time_ms));
    Ok(reviews)
}

pub fn is_open(review: &ReturnReview) -> bool {
    matches!(review.state(), ReturnReviewState::Pending | ReturnReviewState::Approved)
}

/// Whether the same request waits already. A decided one is refused, so that a repeat never gets round its decision.
fn waits_already(connection: &Connection, action: &Action) -> Result<bool, Stop> {
    let (review_id, order_id) = ids(action);
    let is_same = |review: &ReturnReview| review.action.as_ref().map(content) == Some(content(action));
    let Some(ReviewRow { review, .. }) = find(connection, &review_id)? else {
        return Ok(of_order(connection, &order_id)?.iter().any(|review| is_open(review) && is_same(review)));
    };
    if is_open(&review) && is_same(&review) {
        return Ok(true);
    }
    Err(Reject::new(Reason::DocumentIdReused, say::sent_before(review.state())).into())
}

/// Stores a review, unless it waits already. `by`: the requester with their roles; `None`: the customer.
pub(super) fn request(
    connection: &Connection,
    action: Action,
    amount: Option<Money>,
    by: Option<(Principal, String)>,
) -> Result<(), Stop> {
    let ((review_id, order_id), time_ms) = (ids(&action), now_ms());
    if review_id.len() > MAX_ID {
        return Err(Reject::new(Reason::TextTooLong, say::ID_TOO_LONG).into());
    }
    if waits_already(connection, &action)? {
        return Ok(());
    }
    let approval = Request {
        subject: review_id.clone(),
        summary: say::review(&action, &order_id),
        link: review_address(&review_id),
        amount: amount.clone(),
        ..Request::default()
    };
    let (requester, asked_by, roles) = if let Some((person, roles)) = by {
        approvals::request(connection, &RULES, &approval, &person)?;
        (person.id.clone(), person.to_string(), roles)
    } else {
        let portal = Principal { kind: PrincipalKind::System, id: "customer-portal".to_owned() };
        approvals::adopt(connection, &RULES, &approval, say::THE_CUSTOMER, time_ms)?;
        audit::record(connection, &portal, RULES.requested, &review_id)?;
        Default::default()
    };
    let review = ReturnReview {
        review_id: review_id.clone(),
        order_id: order_id.clone(),
        state: ReturnReviewState::Pending.into(),
        action: Some(action),
        amount,
        requester,
        requested_time_ms: time_ms,
        ..ReturnReview::default()
    };
    let row = columns! { review_id, order_id, asked_by, roles, request_id: "", body: review.encode_to_vec() };
    Ok(connection.insert("return_review", row)?)
}

/// Holds a request back if the customer's risk is high. Returns whether it waits; if not, the caller carries it out. `client`: the requester;
/// `None`: the customer. Systems are never held back.
pub async fn hold_back(desk: &Desk, client: Option<&ServiceClient>, proposal: Proposal) -> Result<bool, Reject> {
    let Proposal { action, lines, minor } = proposal;
    let credentials = client.map(ServiceClient::credentials);
    if let Some(credentials) = credentials {
        if !is_person(credentials.caller.principal()) {
            return Ok(false);
        }
        let method = match action {
            Action::PlannedReturn(_) => AUTHORISE,
            Action::Refund(_) => REFUND,
            Action::Exchange(_) => EXCHANGE,
        };
        judge(method, credentials)?;
    }
    let by = credentials.map(|credentials| (credentials.caller.principal().clone(), words(credentials)));
    let (asked, today) = (action.clone(), today(desk));
    let read = move |connection: &Connection| {
        let ((_, order_id), waits) = (ids(&asked), waits_already(connection, &asked)?);
        if waits || is_exempt(connection, &order_id, &asked)? {
            return Ok((waits, None));
        }
        Ok((false, high_risk(connection, &order_id, &lines, today)?))
    };
    let (waits, risk) = desk.readers.read(read).await?;
    let Some(ReturnRisk { currency_code, .. }) = risk else { return Ok(waits) };
    let amount = (minor > 0).then_some(Money { currency_code, minor });
    let may_decide = client.is_some_and(|client| client.may(RULES.kind.decide));
    let hold = move |connection: &Connection| {
        if let Some((person, _)) = &by
            && may_decide
            && approvals::approves_alone(connection, person)?
        {
            return approve_own(connection, &action, amount, person).map(|()| false);
        }
        request(connection, action, amount, by).map(|()| true)
    };
    desk.writer.run(hold).await
}

/// Records the approval in a business of one person. No review is stored, because the caller carries the request out.
fn approve_own(connection: &Connection, action: &Action, amount: Option<Money>, by: &Principal) -> Result<(), Stop> {
    let (_, order_id) = ids(action);
    let approval = Request {
        subject: new_request_id(),
        summary: say::review(action, &order_id),
        link: format!("/orders/{}", kit::web::request::encoded(&order_id)),
        amount,
        ..Request::default()
    };
    approvals::request(connection, &RULES, &approval, by)?;
    approvals::decide(connection, &RULES, &approval.subject, Decision::Approve, by)
}

/// The answer to a method's call, from the result of [`hold_back`].
pub fn refuse_if_waiting(waits: bool) -> Result<(), Reject> {
    if waits { Err(Reject::new(Reason::RefundNeedsApproval, say::HELD_BACK)) } else { Ok(()) }
}

/// The proposal in an encoded request to the coordinator; `None`: the method needs no review.
pub(super) fn proposal_of(method: &str, request: &[u8]) -> Option<Proposal> {
    match method {
        AUTHORISE => {
            let authorisation = AuthoriseReturnRequest::decode(request).ok()?.authorisation;
            Some(Proposal::of_return(PlannedReturn { authorisation, reason_codes: Vec::new() }))
        }
        REFUND => {
            let refund = RequestRefundRequest::decode(request).ok()?;
            let minor = refund.amount_minor;
            Some(Proposal::of_refund(refund, minor))
        }
        _ => None,
    }
}

fn update(connection: &Connection, row: &ReviewRow) -> Result<(), StoreError> {
    let ReviewRow { review, request_id, .. } = row;
    let retry_ms = (review.state() == ReturnReviewState::Approved).then(|| now_ms() + RETRY_MS);
    let row = columns! { review_id: review.review_id, request_id, retry_ms, body: review.encode_to_vec() };
    connection.update("return_review", &["review_id"], row)
}

/// Decides a review. The same decision by the same person again changes nothing.
pub fn decide(connection: &Connection, review_id: &str, approved: bool, by: &Principal) -> Result<ReviewRow, Stop> {
    let mut row = get(connection, review_id)?;
    let state = row.review.state();
    if state != ReturnReviewState::Pending {
        if row.review.decider == by.id && approved == (state != ReturnReviewState::Rejected) {
            return Ok(row);
        }
        return Err(Reject::new(RULES.not_pending, say::decided_by(&row.review.decider)).field(RULES.field).into());
    }
    let (decision, state) = if approved {
        (Decision::Approve, ReturnReviewState::Approved)
    } else {
        (Decision::Reject, ReturnReviewState::Rejected)
    };
    approvals::decide(connection, &RULES, review_id, decision, by)?;
    (row.review.state, row.review.decider, row.request_id) = (state.into(), by.id.clone(), new_request_id());
    update(connection, &row)?;
    Ok(row)
}

/// Records an attempt to carry out an approved review. The first final outcome stays.
pub fn record_attempt(
    connection: &Connection,
    review_id: &str,
    state: ReturnReviewState,
    outcome: String,
) -> Result<ReturnReview, Stop> {
    let mut row = get(connection, review_id)?;
    if row.review.state() == ReturnReviewState::Approved {
        (row.review.state, row.review.outcome) = (state.into(), outcome);
        update(connection, &row)?;
    }
    Ok(row.review)
}

/// Approved reviews that are due for another attempt.
pub fn due(connection: &Connection, now_ms: i64) -> Result<Vec<ReviewRow>, StoreError> {
    connection.all("SELECT * FROM return_review WHERE retry_ms <= ?1 ORDER BY retry_ms LIMIT 20", params![now_ms])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::CAPABILITIES;

    use crate::orders::list::tests::{Shop, refused};

    fn person(name: &str) -> Principal {
        Principal { kind: PrincipalKind::User, id: name.to_owned() }
    }

    fn ask(connection: &Connection, refund_id: &str, amount_minor: i64) -> Result<(), Stop> {
        let (refund_id, order_id) = (refund_id.to_owned(), "o-1".to_owned());
        let refund = RequestRefundRequest { refund_id, order_id, amount_minor, ..Default::default() };
        request(connection, Action::Refund(refund), None, Some((person("dana"), String::new())))
    }

    #[test]
    fn a_request_waits_once_and_can_be_neither_changed_nor_repeated_past_its_rejection() {
        let shop = Shop::with(CAPABILITIES);
        let connection = shop.connection();
        for refund_id in ["f-1", "f-1", "f-2"] {
            ask(connection, refund_id, 500).unwrap();
        }
        assert_eq!(of_order(connection, "o-1").unwrap().len(), 1);
        assert_eq!(refused(ask(connection, "f-1", 900)).0, Reason::DocumentIdReused);
        decide(connection, "refund-f-1", false, &person("dana")).unwrap();
        assert_eq!(refused(ask(connection, "f-1", 500)).0, Reason::DocumentIdReused);
        assert!(due(connection, i64::MAX).unwrap().is_empty());
    }

    #[test]
    fn only_a_second_person_approves_and_every_attempt_has_the_same_request_id() {
        let shop = Shop::with(CAPABILITIES);
        let connection = shop.connection();
        ask(connection, "f-1", 500).unwrap();
        let by =
            |name: &str, approved| decide(connection, "refund-f-1", approved, &person(name)).map(|row| row.request_id);
        assert_eq!(refused(by("dana", true)).0, Reason::SamePerson);
        let request_id = by("cora", true).unwrap();
        assert_eq!(by("cora", true).unwrap(), request_id);
        assert_eq!(refused(by("mona", false)).0, Reason::RefundNotPending);
        assert_eq!(due(connection, i64::MAX).unwrap()[0].request_id, request_id);
        for state in [ReturnReviewState::Done, ReturnReviewState::Failed] {
            let review = record_attempt(connection, "refund-f-1", state, String::new()).unwrap();
            assert_eq!(review.state(), ReturnReviewState::Done);
        }
        assert!(due(connection, i64::MAX).unwrap().is_empty());
    }
}

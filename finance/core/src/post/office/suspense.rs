//! Manual resolution of facts in suspense (facts that can't be posted yet). A person retries the fact, assigns it to a sale, or clears it because the
//! fact that it waits for will never arrive. Above a configured amount, a second person must approve.

use prost::Message as _;
use stockmesh_proto::convert::specified;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{
    EntryBody, ReturnReceived, SuspenseAction, SuspenseResolutionApproved, SuspenseResolutionProposed,
    SuspenseResolutionRejected,
};
use stockmesh_types::{BusinessDate, Currency, NodeId, OrderId, Reason, Reject};

use super::handed::{Handed, Offered, note, reason};
use crate::journal::Stamp;
use crate::outcome::Fault;
use crate::post::incoming::{fingerprint, posted_key};
use crate::post::refunds::{Unmatched, allow_refund};
use crate::post::transfers::surplus_found;
use crate::post::unproven::take_at_last_cost;
use crate::records::{
    Approval, CellKey, Decision, Expense, Settled, Stage, Suspended, SuspenseCase, return_key, suspense_case_key,
};
use crate::settings::practice::FOUND_AT_TRANSFER_COST;
use crate::tables::{Closes, Costs, Documents, Posted, Stock, Suspense};
use crate::wakes;

pub(super) fn resolution_proposed<B: Costs + Closes + Documents>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &SuspenseResolutionProposed,
) -> Posted<Offered, B> {
    let id = OrderId::new(&fact.resolution_id).map_err(|reject| reject.field("resolution.resolution_id"))?;
    let key = suspense_case_key(id.as_str());
    match books.document(&key)? {
        None => {}
        Some(known) if known == fingerprint(fact) => return Ok(Offered::Repeated),
        Some(_) => {
            let message = format!("a resolution {id} with another content is known: give this one an id of its own");
            return Err(Reject::new(Reason::DocumentIdReused, message).field("resolution.resolution_id").into());
        }
    }
    let reason = reason(&fact.reason, "resolution.reason")?;
    let action = match specified::<SuspenseAction>(fact.action, "resolution.action")? {
        SuspenseAction::Unspecified => {
            let message = "say what becomes of the fact";
            return Err(Reject::new(Reason::UnspecifiedEnum, message).field("resolution.action").into());
        }
        SuspenseAction::Retry => Settled::Retried,
        SuspenseAction::Assign => Settled::Assigned,
        SuspenseAction::Clear => Settled::Cleared,
    };
    let mut case = SuspenseCase {
        seq: handed.seq(),
        resolution_id: id.to_string(),
        participant: fact.participant.clone(),
        destination: fact.destination.clone(),
        epoch: fact.epoch,
        feed_seq: fact.seq,
        action,
        order_id: fact.order_id.clone(),
        line: fact.line,
        sale_id: fact.sale_id.clone(),
        sale_node: fact.sale_node.clone(),
        reason,
        amount_minor: 0,
        currency: None,
        state: Approval::Pending,
        prepared_by: handed.author.name.clone(),
        prepared_time_ms: handed.time_ms(),
        decision: None,
    };
    let (waiting, body) = waiting_fact(books, &case)?;
    if action == Settled::Assigned {
        assigned(&case, &waiting, &body)?;
    }
    if let Some((amount_minor, currency)) = worth(books, &case.participant, &body)? {
        (case.amount_minor, case.currency) = (amount_minor, Some(currency));
    }
    let known = case.currency.is_some() && case.amount_minor <= books.settings().suspense_alone_minor;
    if known && handed.author.is_person {
        settle_suspended(books, &case, waiting, &body, handed)?;
        case.state = Approval::Posted;
    }
    books.put_document(key.clone(), fingerprint(fact));
    books.put_suspense_case(case);
    Ok(Offered::Taken)
}

pub(super) fn resolution_approved<B: Costs + Closes + Documents>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &SuspenseResolutionApproved,
) -> Posted<Offered, B> {
    let note = note(&fact.note, "note")?;
    let case = pending_case(books, &fact.resolution_id)?;
    handed.author.check_second(&case.prepared_by, &format!("resolution {}", case.resolution_id))?;
    let (waiting, body) = waiting_fact(books, &case)?;
    settle_suspended(books, &case, waiting, &body, handed)?;
    decide_case(books, case, handed, Approval::Posted, note);
    Ok(Offered::Taken)
}

pub(super) fn resolution_rejected<B: Closes>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &SuspenseResolutionRejected,
) -> Posted<Offered, B> {
    let why = reason(&fact.reason, "reason")?;
    let case = pending_case(books, &fact.resolution_id)?;
    decide_case(books, case, handed, Approval::Rejected, why);
    Ok(Offered::Taken)
}

fn decide_case<B: Closes>(books: &mut B, mut case: SuspenseCase, handed: &Handed<'_>, state: Approval, note: String) {
    case.state = state;
    case.decision = Some(Decision { by: handed.author.name.clone(), time_ms: handed.time_ms(), note });
    books.put_suspense_case(case);
}

fn pending_case<B: Closes>(books: &mut B, id: &str) -> Posted<SuspenseCase, B> {
    OrderId::new(id).map_err(|reject| reject.field("resolution_id"))?;
    let message = match books.suspense_case(id)? {
        Some(case) if case.state == Approval::Pending => return Ok(case),
        Some(_) => format!("resolution {id} is decided already"),
        None => format!("there is no resolution {id}: `stockmesh-finance suspense decisions` has them all"),
    };
    Err(Reject::new(Reason::NothingToResolve, message).field("resolution_id").into())
}

/// Current state of the suspended fact that a decision concerns.
fn waiting_fact<B: Suspense>(books: &mut B, case: &SuspenseCase) -> Posted<(Suspended, EntryBody), B> {
    let Some(waiting) = books.suspended(&case.source())? else {
        let message = format!("entry {} of {} is not in suspense", case.feed_seq, case.participant);
        return Err(Reject::new(Reason::NothingToResolve, message).field("resolution.seq").into());
    };
    let body = EntryBody::decode(waiting.body.as_slice())
        .map_err(|error| Fault::Corrupt(format!("suspended fact {}: {error}", waiting.id)))?;
    Ok((waiting, body))
}

/// Amount that a fact is about, where the books can tell.
pub(crate) fn worth<B: Stock>(
    books: &mut B,
    participant: &str,
    body: &EntryBody,
) -> Posted<Option<(i64, Currency)>, B> {
    match &body.fact {
        Some(Fact::ReturnReceived(fact)) => {
            let node = NodeId::new(participant.strip_prefix("node/").unwrap_or_default())?;
            let key = CellKey { node, stock_key: posted_key(books.settings(), &fact.stock_key, "stock_key")? };
            let known = books.read_cell(&key, |cell| (cell.estimate(fact.quantity.max(0)), cell.currency))?;
            Ok(known.0.zip(known.1))
        }
        fact => {
            let paid = Unmatched::of(participant, fact.as_ref());
            Ok(paid.and_then(|paid| Some((paid.amount_minor, Currency::new(paid.currency_code).ok()?))))
        }
    }
}

fn settle_suspended<B: Costs + Documents>(
    books: &mut B,
    case: &SuspenseCase,
    mut waiting: Suspended,
    body: &EntryBody,
    handed: &Handed<'_>,
) -> Posted<(), B> {
    match case.action {
        Settled::Retried => {}
        Settled::Assigned => waiting.body = assigned(case, &waiting, body)?.encode_to_vec(),
        Settled::Cleared => {
            let today = BusinessDate::parse(&handed.incoming.body.business_date)?;
            let stamp = handed.stamp_on(today);
            match &body.fact {
                Some(Fact::ReturnReceived(fact)) if waiting.stage == Stage::ReturnOrigin => {
                    take_as_found(books, &waiting, fact, &stamp)?;
                }
                Some(Fact::TransferReceived(fact)) if books.settings().practice >= FOUND_AT_TRANSFER_COST => {
                    let node = waiting.source.feed.participant.strip_prefix("node/").unwrap_or_default();
                    surplus_found(books, node, fact, &stamp)?;
                }
                fact => {
                    if let Some(paid) = Unmatched::of(&waiting.source.feed.participant, fact.as_ref()) {
                        allow_refund(books, &paid, &stamp)?;
                    }
                }
            }
            books.release(waiting.id);
            return Ok(());
        }
    }
    // It is tried as soon as this document is posted, before anything else.
    waiting.waits_for = wakes::resolution(&case.resolution_id);
    books.wake(waiting.waits_for.clone());
    books.suspend(waiting);
    Ok(())
}

/// Values goods returned without a sale like found goods.
fn take_as_found<B: Costs>(books: &mut B, waiting: &Suspended, fact: &ReturnReceived, stamp: &Stamp) -> Posted<(), B> {
    let node = waiting.source.feed.participant.strip_prefix("node/").unwrap_or_default();
    let id = return_key(node, &fact.return_id);
    let record = books.known_return(&id)?;
    let key = CellKey { node: record.node, stock_key: record.stock_key };
    let Some(currency) = books.read_cell(&key, |cell| cell.currency)? else {
        let message = format!("what {} costs at {} was never known: it needs a receipt first", key.stock_key, key.node);
        return Err(Reject::new(Reason::NothingToResolve, message).field("resolution.action").into());
    };
    take_at_last_cost(books, &id, (Expense::Shrinkage, ""), currency, stamp)
}

/// Rewrites a return to name the sale that it is assigned to.
fn assigned(case: &SuspenseCase, waiting: &Suspended, body: &EntryBody) -> Result<EntryBody, Reject> {
    let Some(Fact::ReturnReceived(fact)) = body.fact.as_ref().filter(|_| waiting.stage == Stage::ReturnOrigin) else {
        let message = "only a return whose sale is not known can be assigned to one";
        return Err(Reject::new(Reason::InvalidValue, message).field("resolution.action"));
    };
    let SuspenseCase { order_id, line, sale_id, sale_node, .. } = case;
    if order_id.is_empty() == sale_id.is_empty() {
        let message = "name an order and its line, or a counter sale and its node";
        return Err(Reject::new(Reason::MissingField, message).field("resolution.order_id"));
    }
    let returned = ReturnReceived {
        order_id: order_id.clone(),
        line: *line,
        sale_id: sale_id.clone(),
        sale_node: sale_node.clone(),
        shipment_id: String::new(),
        shipment_node: String::new(),
        without_receipt: false,
        ..fact.clone()
    };
    Ok(EntryBody { fact: Some(Fact::ReturnReceived(returned)), ..body.clone() })
}

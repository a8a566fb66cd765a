//! Receipts by mail. A mail waits in the journal's file, encrypted, until the desk has handed it to the mail server, and is then erased with its address.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::response::Response;
use prost::Message;
use rusqlite::{Connection, OptionalExtension, params};
use serde_json::{Value, json};
use stockmesh_proto::desk::v1::MailReceiptRequest;
use stockmesh_service::Cluster;
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{NodeId, Reason, Reject};

use super::journal::Journal;
use super::layout::title;
use super::{answer, entries, letterhead};
use crate::copies::polling::{Round, RoundError};
use crate::copies::side_file::scrub;
use crate::floor::Floor;
use crate::floor::desk::{QUICK, ask};
use crate::floor::people::Person;
use crate::floor::steps::Form;
use crate::paper::roll::{to_pdf, to_text};

/// Longer than the desk waits for the mail server.
const DEADLINE: Duration = Duration::from_secs(100);
/// Time between the starts of two attempts. They never overlap.
const RETRY_MS: i64 = 105_000;
/// Age at which an unsent mail is erased.
const KEPT_MS: i64 = 7 * 86_400_000;
const MOST_WAITING: i64 = 2_000;

fn is_address(text: &str) -> bool {
    let is_plain =
        text.len() <= 200 && !text.contains(|c: char| c.is_whitespace() || c.is_control() || "<>,;".contains(c));
    let is_domain =
        |domain: &str| domain.contains('.') && !domain.contains('@') && !domain.split('.').any(str::is_empty);
    is_plain && text.split_once('@').is_some_and(|(name, domain)| !name.is_empty() && is_domain(domain))
}

/// Makes one attempt. `false`: the mail still waits.
async fn send(desk: Option<Cluster>, journal: Journal, request: MailReceiptRequest) -> Result<bool, Reject> {
    let id = request.mail_id.clone();
    let sent = ask!(desk, DEADLINE, mail_receipt, request);
    if sent.as_ref().is_err_and(|reject| !matches!(reject.reason, Reason::InvalidValue | Reason::NoMailServer)) {
        return Ok(false);
    }
    let erase =
        move |file: &mut Connection| file.execute("DELETE FROM mail WHERE id = ?1", [id]).and_then(|_| scrub(file));
    journal.with(erase).await?;
    sent.map(|_| true)
}

/// Erases old mails, and takes the next one that is due.
pub(super) fn take_due(file: &Connection, now_ms: i64) -> rusqlite::Result<Option<Vec<u8>>> {
    if file.execute("DELETE FROM mail WHERE queued_ms < ?1", [now_ms - KEPT_MS])? > 0 {
        scrub(file)?;
    }
    let sql = "UPDATE mail SET due_ms = ?2 WHERE id = (SELECT id FROM mail WHERE due_ms <= ?1 ORDER BY due_ms LIMIT 1) \
               RETURNING request";
    file.query_row(sql, [now_ms, now_ms + RETRY_MS], |row| row.get(0)).optional()
}

/// Updates the journal, and sends the mails that are due. The inner error passes by itself.
pub(super) async fn send_due(floor: &Floor, node: &NodeId) -> Round {
    let journal = floor.journal(node).await.map_err(|reject| RoundError::Peer(reject.to_string()))?;
    while let Some(sealed) = journal.with(|file| take_due(file, now_ms())).await? {
        let Some(request) = journal.key.open(&sealed) else { continue };
        match send(floor.desk.clone(), journal.clone(), request).await {
            Ok(true) => {}
            Ok(false) => return Err(RoundError::Peer("a receipt waits to be mailed".to_owned())),
            Err(reject) => tracing::info!(%node, error = %reject, "a receipt can't be mailed"),
        }
    }
    Ok(())
}

async fn enqueue(floor: &Floor, person: &Person, form: &Form) -> Result<Value, Reject> {
    let (t, node, found) = (person.texts, person.node.clone(), entries(floor, person, form.get("sale")).await?);
    if floor.desk.is_none() {
        return Err(Reject::new(Reason::NoMailServer, t.receipts.no_mail));
    }
    if !is_address(form.get("address")) {
        return Err(Reject::new(Reason::InvalidValue, t.receipts.wrong_address).field("address"));
    }
    let rows = letterhead(floor, person).receipt(&found, false);
    let request = MailReceiptRequest {
        node: node.to_string(),
        mail_id: new_request_id(),
        address: form.get("address").to_owned(),
        subject: title(t, &found),
        text: to_text(&rows),
        pdf: to_pdf(&rows),
    };
    let (id, bytes, now) = (request.mail_id.clone(), request.encode_to_vec(), now_ms());
    let sql = "INSERT INTO mail (id, request, queued_ms, due_ms) SELECT ?1, ?2, ?3, ?4 WHERE (SELECT count(*) FROM mail) < ?5";
    let journal = floor.journal(&node).await?;
    let key = Arc::clone(&journal.key);
    let store = move |file: &mut Connection| {
        file.execute(sql, params![id, key.seal(bytes)?, now, now + RETRY_MS, MOST_WAITING])
    };
    if journal.with(store).await? == 0 {
        return Err(Reject::new(Reason::TooManyDocuments, t.receipts.too_many_mails));
    }
    // The attempt goes on after the cashier has the answer.
    let attempt = tokio::spawn(send(floor.desk.clone(), journal.clone(), request));
    match tokio::time::timeout(QUICK, attempt).await {
        Ok(Ok(Ok(true))) => Ok(json!({ "ok": true, "said": t.receipts.mailed })),
        Ok(Ok(Err(reject))) => Err(match reject.reason {
            Reason::NoMailServer => Reject::new(reject.reason, t.receipts.no_mail),
            Reason::InvalidValue => Reject::new(reject.reason, t.receipts.wrong_address),
            _ => reject,
        }),
        _ => Ok(json!({ "ok": true, "said": t.receipts.mail_waits })),
    }
}

pub(super) async fn mail(State(floor): State<Arc<Floor>>, person: Person, form: Form) -> Response {
    answer(&person, enqueue(&floor, &person, &form).await)
}

//! Imports the documents of a migration in steps. Each step starts when the previous step has finished.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use kit::rpc::Link;
use stockmesh_desk_core::data_migration::Step;
use stockmesh_proto::desk::v1::move_document::Content;
use stockmesh_proto::desk::v1::{
    BookMoveDocumentsRequest, BookMoveDocumentsResponse, MoveDocument, MoveOutcome, MoveState,
};
use stockmesh_service::program::Failure;

use super::governed::ITEMS_WAIT;

/// Documents per request.
const AT_ONCE: usize = 25;
/// How long to wait for sites and services, and the polling interval.
const TIMEOUT: (Duration, Duration) = (Duration::from_secs(60), Duration::from_millis(500));

/// Outcomes of documents, by id.
type Outcomes = BTreeMap<String, MoveOutcome>;

async fn send(link: &Link, move_id: &str, documents: &[MoveDocument]) -> Result<BookMoveDocumentsResponse, Failure> {
    let documents = documents.iter().take(AT_ONCE).cloned().collect();
    let request = BookMoveDocumentsRequest { move_id: move_id.to_owned(), documents };
    Ok(link.ask::<BookMoveDocumentsResponse>("MoveInService/BookMoveDocuments", &request).await?)
}

fn is_begun(outcome: &MoveOutcome) -> bool {
    outcome.state() == MoveState::Begun
}

fn note(all: &mut Outcomes, outcomes: Vec<MoveOutcome>) {
    all.extend(outcomes.into_iter().map(|outcome| (outcome.document_id.clone(), outcome)));
}

/// Resumes begun documents until none is in progress, or until progress stalls for too long.
async fn finish(link: &Link, move_id: &str, all: &mut Outcomes) -> Result<(), Failure> {
    let (mut end, mut before) = (Instant::now() + TIMEOUT.0, u32::MAX);
    loop {
        let BookMoveDocumentsResponse { outcomes, begun } = send(link, move_id, &[]).await?;
        note(all, outcomes);
        if begun < before {
            (end, before) = (Instant::now() + TIMEOUT.0, begun);
        }
        if begun == 0 || Instant::now() >= end {
            return Ok(());
        }
        tokio::time::sleep(TIMEOUT.1).await;
    }
}

/// Books documents. Documents without rows leave no trace at the desk, so they are resent until they are done.
async fn book_all(link: &Link, move_id: &str, documents: Vec<MoveDocument>, all: &mut Outcomes) -> Result<(), Failure> {
    let (mut left, mut end) = (documents, Instant::now() + TIMEOUT.0);
    while !left.is_empty() {
        let outcomes = send(link, move_id, &left).await?.outcomes;
        let before = left.len();
        left.retain(|document| {
            let outcome = outcomes.iter().find(|outcome| outcome.document_id == document.document_id);
            outcome.is_none_or(|outcome| document.rows.is_empty() && is_begun(outcome))
        });
        note(all, outcomes);
        if left.len() < before {
            end = Instant::now() + TIMEOUT.0;
        } else if Instant::now() >= end {
            return Ok(());
        }
    }
    Ok(())
}

/// Books a folder. Documents that an earlier run began are finished first. `on_step` is called as each step begins.
/// It ends early while governed items wait for approval.
pub async fn book(
    link: &Link,
    move_id: &str,
    steps: Vec<Step>,
    on_step: impl Fn(&Step),
) -> Result<Vec<MoveOutcome>, Failure> {
    let mut all = Outcomes::new();
    finish(link, move_id, &mut all).await?;
    for step in steps {
        let has_items = step.documents.iter().any(|document| matches!(document.content, Some(Content::Items(_))));
        if !has_items && all.values().any(|outcome| outcome.message == ITEMS_WAIT) {
            break;
        }
        on_step(&step);
        book_all(link, move_id, step.documents, &mut all).await?;
        if all.values().any(is_begun) {
            finish(link, move_id, &mut all).await?;
        }
    }
    Ok(all.into_values().collect())
}

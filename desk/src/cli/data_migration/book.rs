//! Imports the documents of a migration in steps. Each step starts when the previous step has finished.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use stockmesh_desk_core::data_migration::Step;
use stockmesh_proto::desk::v1::move_in_service_client::MoveInServiceClient;
use stockmesh_proto::desk::v1::{
    BookMoveDocumentsRequest, BookMoveDocumentsResponse, MoveDocument, MoveOutcome, MoveState,
};
use stockmesh_service::output::OutputFormat;
use stockmesh_service::{Cluster, ask, hint};

use super::super::client::Failure;
use super::rehearse::Rehearsed;

/// Documents per request.
const AT_ONCE: usize = 25;
/// How long to wait for sites and services, and the polling interval.
const TIMEOUT: (Duration, Duration) = (Duration::from_secs(60), Duration::from_millis(500));

/// Outcomes of documents, by id.
type Outcomes = BTreeMap<String, MoveOutcome>;

async fn send(
    cluster: &Cluster,
    move_id: &str,
    documents: &[MoveDocument],
) -> Result<BookMoveDocumentsResponse, Failure> {
    let documents = documents.iter().take(AT_ONCE).cloned().collect();
    let request = BookMoveDocumentsRequest { move_id: move_id.to_owned(), documents };
    Ok(ask!(cluster, MoveInServiceClient, book_move_documents, request)?)
}

fn is_begun(outcome: &MoveOutcome) -> bool {
    outcome.state() == MoveState::Begun
}

fn note(all: &mut Outcomes, outcomes: Vec<MoveOutcome>) {
    all.extend(outcomes.into_iter().map(|outcome| (outcome.document_id.clone(), outcome)));
}

/// Resumes begun documents until none is in progress, or until progress stalls for too long.
async fn finish(cluster: &Cluster, move_id: &str, all: &mut Outcomes) -> Result<(), Failure> {
    let (mut end, mut before) = (Instant::now() + TIMEOUT.0, u32::MAX);
    loop {
        let BookMoveDocumentsResponse { outcomes, begun } = send(cluster, move_id, &[]).await?;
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
async fn book_all(
    cluster: &Cluster,
    move_id: &str,
    documents: Vec<MoveDocument>,
    all: &mut Outcomes,
) -> Result<(), Failure> {
    let (mut left, mut end) = (documents, Instant::now() + TIMEOUT.0);
    while !left.is_empty() {
        let outcomes = send(cluster, move_id, &left).await?.outcomes;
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

/// Books a folder. Documents that an earlier run began are finished first.
pub async fn book(cluster: &Cluster, rehearsed: Rehearsed, output: OutputFormat) -> Result<Vec<MoveOutcome>, Failure> {
    let Rehearsed { settings, steps, .. } = rehearsed;
    let (move_id, mut all) = (settings.name, Outcomes::new());
    finish(cluster, &move_id, &mut all).await?;
    for Step { name, documents } in steps {
        if output == OutputFormat::Table {
            hint!("{name}: {}", documents.len());
        }
        book_all(cluster, &move_id, documents, &mut all).await?;
        if all.values().any(is_begun) {
            finish(cluster, &move_id, &mut all).await?;
        }
    }
    Ok(all.into_values().collect())
}

//! Books an import's opening stock as rows of the same migration as the kind "Opening stock". That remembers each item at each site, and books it once.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::sync::Arc;

use kit::rpc::Link;
use kit::web::locale::Locale;
use kit::web::service_client::{ServiceClient, refusal};
use stockmesh_desk_core::data_migration::{Kind as MoveTable, Matter, Source, Step};
use stockmesh_proto::desk::v1::move_document::Content;
use stockmesh_proto::desk::v1::{MoveDocument, MoveState};
use stockmesh_service::program::Failure;
use stockmesh_tables::csv_field;
use stockmesh_types::{Currency, Reason, Reject};
use tokio::runtime::Handle;

use super::run::{Run, is_published};
use super::tables::{self, StockRow};
use super::texts as say;
use crate::data_migration::book::book as book_steps;
use crate::data_migration::rehearse::rehearse;
use crate::imports::kinds::Kind;
use crate::imports::sheets::move_settings;
use crate::imports::texts::BROKE_OFF;

const RECEIVE: &str = "stockmesh.node.v1.NodeService/ReceiveStock";
const FILE: &str = "stock.csv";
/// Documents between two notes of progress.
const AT_ONCE: usize = 100;

pub fn may_book(client: &ServiceClient, node: &str) -> bool {
    Kind::of("stock").is_some_and(|kind| kind.is_open_to(client)) && client.may_at(RECEIVE, node)
}

fn node_of(document: &MoveDocument) -> &str {
    match &document.content {
        Some(Content::Range(range)) => &range.node,
        Some(Content::Stock(stock)) => &stock.node,
        _ => "",
    }
}

/// Books documents after those that were begun earlier. Returns whether all have ended.
async fn send(run: &mut Run, link: &Link, move_id: &str, documents: &[MoveDocument]) -> Result<bool, Failure> {
    let step = Step { name: "stock", documents: documents.to_vec() };
    let (outcomes, mut have_ended) = (book_steps(link, move_id, vec![step], |_| ()).await?, true);
    for document in documents {
        let outcome = outcomes.iter().find(|outcome| outcome.document_id == document.document_id);
        match outcome.map(|outcome| (outcome.state(), &outcome.message)) {
            Some((MoveState::Done, _)) => run.import.stock_rows_done += document.rows.len() as u64,
            Some((MoveState::Refused, message)) => run.problem(say::stock_refused(message)),
            _ => {
                have_ended = false;
                run.import.waits_for = say::site(node_of(document));
            }
        }
    }
    run.save().await?;
    Ok(have_ended)
}

async fn book_rows(run: &mut Run, rows: &[StockRow]) -> Result<bool, Failure> {
    let (desk, code) = (Arc::clone(&run.client.desk), run.import.currency_code.clone());
    let nodes: BTreeSet<&str> = rows.iter().map(|row| row.node.as_str()).collect();
    let mut settings = move_settings(&desk, MoveTable::Stock, Currency::entered(&code)?);
    let sites = nodes.iter().map(|node| ((*node).to_owned(), (*node).to_owned())).collect();
    settings.assign(FILE, MoveTable::Stock, Vec::new(), sites);
    let (link, move_id) = (Link::local(&desk, run.client.credentials().clone()), settings.name.clone());
    // The rows of a begun document count as booked, so it must end before they are counted.
    let earlier = book_steps(&link, &move_id, Vec::new(), |_| ()).await?;
    let begun = earlier.into_iter().find(|outcome| outcome.state() == MoveState::Begun);
    let mut text = "Site,SKU,On hand,Value\n".to_owned();
    for StockRow { node, item, units, value_minor } in rows {
        let _ =
            writeln!(text, "{},{},{units},{}", csv_field(node), csv_field(item), Locale::plain(*value_minor, &code));
    }
    let rehearsed = rehearse(Some(&link), settings, vec![Source { name: FILE.to_owned(), bytes: text.into() }]).await?;
    run.import.stock_rows_done = rehearsed.booked as u64;
    let mut have_ended = true;
    if let Some(begun) = begun.filter(|_| rehearsed.booked > 0) {
        (have_ended, run.import.waits_for) = (false, say::receipt(&begun.message));
    }
    'sites: for node in nodes {
        // A site must know its items before their stock arrives.
        for step in &rehearsed.steps {
            let own: Vec<MoveDocument> = step.documents.iter().filter(|one| node_of(one) == node).cloned().collect();
            for documents in own.chunks(AT_ONCE) {
                if !send(run, &link, &move_id, documents).await? {
                    have_ended = false;
                    continue 'sites;
                }
            }
        }
    }
    if have_ended {
        for finding in rehearsed.report.findings.iter().filter(|finding| finding.matter != Matter::Look) {
            run.problem(say::stock_refused(&finding.message));
        }
    }
    Ok(have_ended)
}

/// The step. Its rehearsal reads a long table, so it gets a thread of its own.
pub async fn book(run: &mut Run) -> Result<bool, Reject> {
    let read = run.read(|connection, id| {
        let mut rows = Vec::new();
        for row in tables::list_part::<StockRow>(connection, id, "stock")? {
            if is_published(connection, &row.item)? {
                rows.push(row);
            }
        }
        Ok(rows)
    });
    let mut rows = read.await?;
    let nodes: BTreeSet<String> = rows.iter().map(|row| row.node.clone()).collect();
    for node in nodes {
        if !may_book(&run.client, &node) {
            rows.retain(|row| row.node != node);
            run.problem(say::roles_lost(&node));
        }
    }
    if rows.is_empty() {
        return Ok(true);
    }
    let mut own = Run { client: run.client.clone(), import: run.import.clone() };
    let booking = tokio::task::spawn_blocking(move || {
        let mut stopping = own.client.desk.stopping.clone();
        let result = Handle::current().block_on(async {
            tokio::select! {
                result = Box::pin(book_rows(&mut own, &rows)) => result,
                _ = stopping.wait_for(|is_stopping| *is_stopping) => Err(Failure::usage(BROKE_OFF)),
            }
        });
        let result = result.map_err(|failure| match failure {
            Failure::Status(status) => refusal(&status),
            other => Reject::new(Reason::NoAnswer, other.to_string()),
        });
        (own.import, result)
    });
    let (import, result) = booking.await.map_err(|_| Reject::new(Reason::ShuttingDown, BROKE_OFF))?;
    run.import = import;
    result
}

//! Pages of counts: their list here, the request in [`new`], and one count with its review in [`count`].
//!
//! Must not know: tables, which would give a blind count away.

mod count;
mod new;

use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use desk_base::decisions::kinds::{REQUEST_COUNT, Subject};
use desk_base::decisions::{self, statuses};
use kit::Desk;
use kit::store::Connection;
use kit::web::request::{Visitor, address};
use kit::web::{
    Batch, Cell, Column, Field, Head, Hit, List, Reply, Selection, Table, Tone, Waiting, badge, export_menu, notice,
};
use maud::html;
use stockmesh_office_proto::v1::{GetStockCountRequest, ListStockCountsRequest, ListStockCountsResponse, StockCount};
use stockmesh_proto::feed::v1::CountState;
use stockmesh_service::page::MAX_PAGE_SIZE;
use stockmesh_types::Reject;

use super::{texts as say, views};

pub(crate) const ADDRESS: &str = "/counts";
const COUNT: &str = "/counts/count";
pub const NEW: &str = "/counts/new";

const SITE: Field = Field::site("site", say::SITE);
const LIST: List = List {
    views: &[
        ("all", "All", ""),
        ("open", "Open", ""),
        ("review", "In review", ""),
        ("approved", "Approved", ""),
        ("cancelled", "Cancelled", ""),
    ],
    filters: &[],
    empty: say::NO_COUNTS,
};

pub(crate) fn routes(desk: &Arc<Desk>) -> Router {
    Router::new()
        .route(ADDRESS, get(list))
        .route(COUNT, get(count::show).post(count::decide))
        .route(NEW, get(new::show).post(new::submit))
        .with_state(Arc::clone(desk))
}

pub fn count_address(node: &str, count_id: &str) -> String {
    address(COUNT, &[("site", node), ("id", count_id)])
}

async fn read(visitor: &Visitor, request: ListStockCountsRequest) -> Result<ListStockCountsResponse, Reject> {
    let viewer = visitor.credentials.clone();
    visitor.desk.readers.read(move |connection| views::list(connection, &viewer, &request)).await
}

fn page_size(size: usize) -> i32 {
    i32::try_from(size.min(MAX_PAGE_SIZE)).unwrap_or(i32::MAX)
}

async fn open_counts(visitor: &Visitor, node: &str) -> Result<ListStockCountsResponse, Reject> {
    let (node, page_size) = (node.to_owned(), page_size(MAX_PAGE_SIZE));
    read(visitor, ListStockCountsRequest { node, open_only: true, page_size, ..Default::default() }).await
}

async fn load(visitor: &Visitor, selection: Selection) -> Result<Batch<StockCount>, Reject> {
    let state = match selection.view {
        "review" => CountState::InReview,
        "approved" => CountState::Approved,
        "cancelled" => CountState::Cancelled,
        _ => CountState::Unspecified,
    };
    let request = ListStockCountsRequest {
        node: selection.get(&SITE).to_owned(),
        state: state.into(),
        open_only: matches!(selection.view, "open" | "review"),
        page_size: page_size(selection.size),
        page_token: selection.page_token.clone(),
    };
    let found = read(visitor, request).await?;
    Ok(Batch { rows: found.counts, next_page_token: found.next_page_token })
}

/// A figure that a blind count may withhold.
fn unless_hidden(count: &StockCount, units: i64) -> Cell {
    if count.hides_expected { Cell::default().shown(html! { (say::HIDDEN) }) } else { Cell::number(units) }
}

fn table() -> Table<'static, StockCount> {
    Table::<StockCount>::new()
        .column(Column::new(say::COUNT, "count"), |count| {
            Cell::text(&count.count_id).link(count_address(&count.node, &count.count_id)).note(&count.reference)
        })
        .column(Column::new(say::SITE, "site"), |count| Cell::site(&count.node))
        .column(Column::new(say::SCOPE, "scope").class("full"), |count| Cell::text(&count.scope_summary))
        .column(Column::new(say::STATUS, "status"), |count| {
            let (tone, word) = say::status(count);
            Cell::text(word).shown(badge(tone, word))
        })
        .column(Column::new(say::PROGRESS, "counted_lines"), |count| {
            Cell::text(say::progress(count.counted_lines, count.lines))
        })
        .column(Column::new(say::OVER, "units_over"), |count| unless_hidden(count, count.units_over))
        .column(Column::new(say::SHORT, "units_short"), |count| unless_hidden(count, count.units_short))
        .column(Column::new(say::REQUESTED, "requested"), |count| {
            Cell::time(count.requested_time_ms).note(count.requester.trim_start_matches("system/"))
        })
}

/// The sites at which the visitor may request a count.
fn request_sites(visitor: &Visitor) -> Vec<String> {
    let mut sites = visitor.open_sites(REQUEST_COUNT);
    sites.retain(|node| decisions::may(&visitor.credentials, REQUEST_COUNT, node));
    sites
}

async fn list(visitor: Visitor) -> Reply {
    visitor.may(views::LIST)?;
    let sites = visitor.open_sites(views::LIST);
    let list = LIST.open_with(&visitor, table(), &[(SITE.among(&sites), "")])?;
    if list.is_export() {
        return list.export("counts", |selection| load(&visitor, selection)).await;
    }
    let site = visitor.query.get(SITE.name).trim();
    let batch = load(&visitor, list.selection()).await?;
    let open = open_counts(&visitor, site).await?;
    let mut requests = statuses::load(&visitor, site, Subject::NewCount("").to_string()).await?;
    requests.retain(|request| !statuses::is_failure_of_another(request, visitor.name()));
    let in_review = open.counts.iter().filter(|count| count.state() == CountState::InReview).count();
    let number = |count: usize| i64::try_from(count).unwrap_or(i64::MAX);
    let list = list.counts(&[("open", number(open.counts.len())), ("review", number(in_review))]);
    let request = html! {
        @if !request_sites(&visitor).is_empty() { a.button.main href=(address(NEW, &[("site", site)])) { (say::REQUEST) } }
    };
    let head = Head::new(say::COUNTS)
        .line(say::standing(open.counts.len(), in_review))
        .actions(html! { (export_menu(&visitor)) (request) });
    let main = html! {
        @if open.is_incomplete { (notice(Tone::Care, say::INCOMPLETE)) }
        (statuses::notices(&visitor, &requests))
        (list.card(&batch, request))
    };
    Ok(visitor.page(head, main))
}

/// Counts that the visitor may review.
pub(crate) async fn waiting(visitor: &Visitor) -> Result<Waiting, Reject> {
    let open = open_counts(visitor, "").await?.counts;
    let count = open.iter().filter(|count| count.has_role && !count.is_own && !count.exception_id.is_empty()).count();
    Ok(Waiting { count: i64::try_from(count).unwrap_or(i64::MAX), late: 0, label: "to review" })
}

/// The counts with exactly this number. Each site numbers its own.
pub(crate) async fn hits(visitor: &Visitor, text: &str) -> Result<Vec<Hit>, Reject> {
    let (sites, viewer, count_id) =
        (visitor.open_sites(views::GET), visitor.credentials.clone(), text.trim().to_owned());
    let find = move |connection: &Connection| {
        let at_site = |node: String| {
            views::get(connection, &viewer, &GetStockCountRequest { node, count_id: count_id.clone() }).ok()?.count
        };
        Ok(sites.into_iter().filter_map(at_site).collect::<Vec<StockCount>>())
    };
    let counts = visitor.desk.readers.read(find).await?;
    let is_unique = counts.len() == 1;
    let hit = |count: StockCount| Hit {
        title: say::title(&count.count_id, &visitor.locale.site(&count.node)),
        href: count_address(&count.node, &count.count_id),
        key: if is_unique { count.count_id } else { format!("{} {}", count.node, count.count_id) },
        note: count.scope_summary,
    };
    Ok(counts.into_iter().map(hit).collect())
}

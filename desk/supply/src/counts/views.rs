//! Counts as a viewer may see them, for pages and methods alike: at the viewer's sites, and without giving a blind count away.
//!
//! Must not know: facts.

use desk_base::decisions::kinds::REVIEW_COUNT;
use desk_base::decisions::{check_reports, may, site_problem, visible_sites};
use kit::grpc::cut_page;
use kit::store::{Connection, Stop, backfills};
use stockmesh_office_proto::v1::{
    GetStockCountRequest, GetStockCountResponse, ListStockCountsRequest, ListStockCountsResponse, StockCount,
};
use stockmesh_proto::convert::principal;
use stockmesh_proto::feed::v1::CountState;
use stockmesh_service::page::{decode_token, page_size};
use stockmesh_service::principal::Credentials;
use stockmesh_types::{NodeId, Reason, Reject, is_second_person};

use super::NAME;
use super::tables::{self, Filter, Position, is_closed};

pub(crate) const LIST: &str = "stockmesh.office.v1.StockCountService/ListStockCounts";
pub const GET: &str = "stockmesh.office.v1.StockCountService/GetStockCount";
/// Kind of the page tokens.
const PAGES: &str = "stock-counts";

fn for_viewer(mut count: StockCount, viewer: &Credentials, is_alone: bool) -> StockCount {
    let person = viewer.caller.principal();
    count.is_own =
        !is_alone && count.counters.iter().filter_map(principal).any(|counter| !is_second_person(&counter, person));
    count.has_role = may(viewer, REVIEW_COUNT, &count.node);
    let is_in_review = count.state() == CountState::InReview;
    // A counter may be sent to count again.
    let is_revealed = is_closed(count.state()) || (is_in_review && !count.is_own);
    count.hides_expected = count.blind && !is_revealed;
    if count.hides_expected {
        (count.differing_lines, count.units_over, count.units_short) = (0, 0, 0);
    }
    // After a recovery, the site may book other figures than those shown here.
    if !is_in_review || count.is_interrupted {
        count.exception_id.clear();
    }
    count
}

fn position(token: &str) -> Option<Position<'_>> {
    let (time_ms, rest) = token.split_once(' ')?;
    let (node, count_id) = rest.split_once(' ')?;
    Some((time_ms.parse().ok()?, node, count_id))
}

/// Lists counts, newest first.
pub(crate) fn list(
    connection: &Connection,
    viewer: &Credentials,
    request: &ListStockCountsRequest,
) -> Result<ListStockCountsResponse, Stop> {
    let ListStockCountsRequest { node, state, open_only, page_size: size, page_token } = request;
    let sites = visible_sites(viewer, LIST, node)?;
    if !node.is_empty() && !tables::has_counts(connection, node)? {
        check_reports(connection, node)?;
    }
    let unknown = |_| Reject::new(Reason::InvalidValue, format!("{state} is not a state")).field("state");
    let state = CountState::try_from(*state).map_err(unknown)?;
    let (size, token) = (page_size(*size)?, decode_token::<String>(PAGES, page_token)?);
    let invalid =
        || Reject::new(Reason::InvalidPageToken, "the page token is not one of this list").field("page_token");
    let before = token.as_deref().map_or(Some((i64::MAX, "", "")), position).ok_or_else(invalid)?;
    let filter = Filter { sites: sites.as_deref(), state, open_only: *open_only };
    let mut counts = tables::counts(connection, &filter, before, size + 1)?;
    let key = |last: &StockCount| format!("{} {} {}", last.requested_time_ms, last.node, last.count_id);
    let next_page_token = cut_page(PAGES, &mut counts, size, key);
    let is_alone = kit::approvals::is_deciding_owner(connection, viewer.caller.principal())?;
    let counts = counts.into_iter().map(|count| for_viewer(count, viewer, is_alone)).collect();
    let is_incomplete = backfills(connection)?.iter().any(|backfill| backfill.capability == NAME);
    Ok(ListStockCountsResponse { counts, next_page_token, is_incomplete })
}

/// A count with the lines that have a figure.
pub(crate) fn get(
    connection: &Connection,
    viewer: &Credentials,
    request: &GetStockCountRequest,
) -> Result<GetStockCountResponse, Stop> {
    let GetStockCountRequest { node, count_id } = request;
    NodeId::new(node).map_err(|reject| reject.field("node"))?;
    visible_sites(viewer, GET, node)?;
    let Some(count) = tables::count(connection, node, count_id)? else {
        let message = "the site has not reported such a count: a new one takes a moment to appear";
        return Err(Reject::new(Reason::UnknownCount, message).field("count_id").into());
    };
    let count = for_viewer(count, viewer, kit::approvals::is_deciding_owner(connection, viewer.caller.principal())?);
    let mut lines = tables::lines(connection, node, count_id)?;
    if count.hides_expected {
        for line in &mut lines {
            (line.expected, line.difference) = (0, 0);
        }
    }
    let scope = tables::scope(connection, node, count_id)?;
    let site_problem = site_problem(connection, node)?.unwrap_or_default();
    Ok(GetStockCountResponse { count: Some(count), scope, lines, site_problem })
}

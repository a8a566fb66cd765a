//! Matters that wait at sites, as approvals.

use kit::approvals::{Kind, Source};
use kit::web::request::encoded;
use kit::web::service_client::ServiceClient;
use stockmesh_office_proto::v1::Approval;
use stockmesh_proto::convert::{principal, principal_text};
use stockmesh_proto::desk::v1::{MatterKind, SiteMatter};
use stockmesh_types::Reject;

use super::all_matters;
use super::kinds::{APPROVE_REFUND, REVIEW_COUNT};

const LIST: &str = "stockmesh.desk.v1.DecisionService/ListMatters";
const REFUNDS: Kind = Kind { name: "site_refund", read: LIST, decide: APPROVE_REFUND };
const COUNTS: Kind = Kind { name: "count", read: LIST, decide: REVIEW_COUNT };
/// More roles may call ResolveException, but a node lets only those who review counts decide a loss.
const LOSSES: Kind = Kind { name: "loss", read: LIST, decide: REVIEW_COUNT };

/// Path of the page where a matter is decided.
pub const PAGE: &str = "/today/matter";

pub fn kind_of(matter: &SiteMatter) -> &'static Kind {
    match matter.kind() {
        MatterKind::Refund => &REFUNDS,
        MatterKind::Count => &COUNTS,
        MatterKind::Loss | MatterKind::Unspecified => &LOSSES,
    }
}

/// All matters with their sites, whoever may see them.
pub async fn matters(client: &ServiceClient) -> Result<Vec<(String, SiteMatter)>, Reject> {
    let nodes = client.desk.readers.read(|connection| Ok(all_matters(connection)?)).await?;
    let all = nodes.into_iter().flat_map(|of| of.matters.into_iter().map(move |matter| (of.node.clone(), matter)));
    Ok(all.collect())
}

pub fn approval(client: &ServiceClient, node: &str, matter: &SiteMatter) -> Approval {
    let site = client.desk.locale().site(node);
    let summary = match matter.kind() {
        MatterKind::Refund if matter.order_id.is_empty() => format!("A refund at the till of {site}"),
        MatterKind::Refund => format!("{site} refunds order {}", matter.order_id),
        MatterKind::Count => format!("A count at {site} differs"),
        MatterKind::Loss => format!("{site} reports a loss"),
        MatterKind::Unspecified => format!("Something waits at {site}"),
    };
    // Finishing a count is its counters' request for a review.
    let requesters: Vec<_> = matter.by.iter().chain(&matter.counters).collect();
    let is_own = requesters.iter().copied().filter_map(principal).any(|by| !client.is_second_by_role(&by));
    Approval {
        subject: matter.id.clone(),
        summary,
        node: node.to_owned(),
        amount: matter.amount.clone(),
        // The difference would tell a counter what to find in a recount.
        quantity: if is_own && matter.kind() == MatterKind::Count { 0 } else { matter.quantity },
        requester: principal_text(requesters.first().copied()),
        requested_time_ms: matter.time_ms,
        is_own,
        link: format!("{PAGE}?node={}&kind={}&id={}", encoded(node), matter.kind, encoded(&matter.id)),
        ..Approval::default()
    }
}

async fn pending(client: &ServiceClient, kind: &Kind) -> Result<Vec<Approval>, Reject> {
    let found = matters(client).await?.into_iter().filter(|(_, matter)| kind_of(matter).name == kind.name);
    Ok(found.map(|(node, matter)| approval(client, &node, &matter)).collect())
}

pub(super) fn sources(client: &ServiceClient) -> Vec<Source<'_>> {
    [&REFUNDS, &COUNTS, &LOSSES].map(|kind| Source::fetched(kind, pending(client, kind)).by_role()).into()
}

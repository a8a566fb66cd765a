//! The progress of decisions, for pages and programs: those that wait for their site, and recent outcomes.
//!
//! Must not know: the pages that show them.

use kit::store::{Connection, Stop};
use kit::web::locale::Locale;
use kit::web::request::Visitor;
use kit::web::{Tone, notice};
use maud::{Html, html};
use stockmesh_office_proto::v1::{DecisionStatus, ListDecisionStatusesRequest};
use stockmesh_proto::desk::v1::{Decision, DecisionState};
use stockmesh_proto::feed::v1::site_decision::About;
use stockmesh_service::access::judge;
use stockmesh_service::clock;
use stockmesh_service::page::MAX_PAGE_SIZE;
use stockmesh_service::principal::Credentials;
use stockmesh_types::{Reject, same_person};

use super::{check_reports, counts_at, kinds, may, tables, texts, visible_sites};

const LIST: &str = "stockmesh.office.v1.SiteActionService/ListDecisionStatuses";
/// Its callers see decisions of every kind.
const READ_ALL: &str = "stockmesh.desk.v1.DecisionService/ListDecisions";
const MAX_NOTICES: usize = 8;

/// `None`: the viewer may neither read nor make such a decision at its site.
fn status(viewer: &Credentials, decision: Decision) -> Option<DecisionStatus> {
    let about = decision.decision.as_ref()?.about.as_ref()?;
    let reads_all = judge(READ_ALL, viewer).is_ok_and(|site| counts_at(&site, &decision.node));
    if !reads_all && !may(viewer, kinds::method(about)?, &decision.node) {
        return None;
    }
    let subject = kinds::subject(about, &decision.decision_id)?.to_string();
    let (summary, status) = (texts::summary(about), texts::status(&decision));
    Some(DecisionStatus { subject, summary, status, decision: Some(tables::briefly(decision)) })
}

/// Lists the decisions that wait for their site, and recent outcomes, the latest first.
pub(crate) fn list(
    connection: &Connection,
    viewer: &Credentials,
    request: &ListDecisionStatusesRequest,
    now_ms: i64,
) -> Result<Vec<DecisionStatus>, Stop> {
    let sites = visible_sites(viewer, LIST, &request.node)?;
    if !request.node.is_empty() {
        check_reports(connection, &request.node)?;
    }
    let mut statuses = Vec::new();
    tables::each_listed(connection, sites.as_deref(), &request.subject, now_ms, |decision| {
        statuses.extend(status(viewer, decision));
        statuses.len() < MAX_PAGE_SIZE
    })?;
    Ok(statuses)
}

/// Whether the site has yet to answer. A page offers no further decision on the subject meanwhile.
pub fn is_pending(status: &DecisionStatus) -> bool {
    status.decision.as_ref().is_some_and(|decision| decision.state() == DecisionState::Sent)
}

/// Whether somebody else sent the decision, and it was not carried out.
pub fn is_failure_of_another(status: &DecisionStatus, person: &str) -> bool {
    let failed = status.decision.as_ref().filter(|decision| tables::has_failed(decision));
    failed.and_then(|decision| decision.by.as_ref()).is_some_and(|by| !same_person(&by.id, person))
}

/// The visitor's view of the decisions on a subject. An empty `node` stands for all sites.
pub async fn load(visitor: &Visitor, node: &str, subject: String) -> Result<Vec<DecisionStatus>, Reject> {
    if !visitor.client().may(LIST) {
        return Ok(Vec::new());
    }
    // Naming a site that does not report would refuse the whole page.
    let (viewer, request) = (visitor.credentials.clone(), ListDecisionStatusesRequest { node: String::new(), subject });
    let mut found =
        visitor.desk.readers.read(move |connection| list(connection, &viewer, &request, clock::now_ms())).await?;
    found.retain(|status| node.is_empty() || status.decision.as_ref().is_some_and(|decision| decision.node == node));
    Ok(found)
}

/// A decision in words. Its items have their current SKUs.
fn summary(locale: &Locale, status: &DecisionStatus) -> String {
    let about = status.decision.as_ref().and_then(|decision| decision.decision.as_ref()?.about.clone());
    let Some(About::CountRequest(mut request)) = about else { return status.summary.clone() };
    request.scope.iter_mut().flat_map(|scope| &mut scope.stock_keys).for_each(|key| key.item = locale.sku(&key.item));
    texts::summary(&About::CountRequest(request))
}

/// A notice for each of the latest decisions, refusals first.
pub fn notices(visitor: &Visitor, statuses: &[DecisionStatus]) -> Html {
    let tone = |status: &DecisionStatus| match status.decision.as_ref().map(Decision::state) {
        Some(DecisionState::Done) => Tone::Fine,
        Some(DecisionState::Refused | DecisionState::Unanswered) => Tone::Stop,
        Some(DecisionState::Sent | DecisionState::Unspecified) | None => Tone::Info,
    };
    let mut shown: Vec<&DecisionStatus> = statuses.iter().collect();
    shown.sort_by_key(|status| tone(status) != Tone::Stop);
    shown.truncate(MAX_NOTICES);
    let locale = &visitor.locale;
    html! { @for one in shown {
        (notice(tone(one), html! {
            b { @if let Some(decision) = &one.decision { (locale.site(&decision.node)) ": " } (summary(locale, one)) "." }
            " " (locale.with_site_names(&one.status))
            @if is_pending(one) { " " a href=(visitor.query.address_with(&visitor.path, &[])) { (texts::REFRESH) } }
        }))
    } }
}

//! Matters that wait for a second person at a site: till refunds, counts and reported losses. The site checks and carries out each decision, even if
//! its link is cut when the decision is made.

use kit::web::flash::Flash;
use kit::web::locale::Locale;
use kit::web::request::{Form, encoded};
use kit::web::service_client::ServiceClient;
use maud::{Markup, html};
use stockmesh_proto::convert::{principal, principal_text};
use stockmesh_proto::desk::v1::{DecideRequest, MatterKind, SiteMatter};
use stockmesh_proto::feed::v1::site_decision::About;
use stockmesh_proto::feed::v1::{CountReview, LossDecision, RefundDecision, SiteDecision};
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reason, Reject};

use super::approvals::Approval;
use super::texts as say;
use crate::decisions::{all_matters, decide as send};
use crate::order_pages::texts as order_page_texts;
use crate::orders::texts as order_texts;

/// Address of the page.
pub const ADDRESS: &str = "/today/matter";

/// The node method that a decision corresponds to.
fn method(kind: MatterKind) -> &'static str {
    match kind {
        MatterKind::Refund => "stockmesh.node.v1.ReturnService/ApproveRefund",
        MatterKind::Count => "stockmesh.node.v1.CountService/ReviewCount",
        MatterKind::Loss | MatterKind::Unspecified => "stockmesh.node.v1.ExceptionService/ResolveException",
    }
}

/// Matters that the person may decide about, with their sites.
async fn open(client: &ServiceClient) -> Result<Vec<(String, SiteMatter)>, Reject> {
    let nodes = client.desk.readers.read(|connection| Ok(all_matters(connection)?)).await?;
    let all = nodes.into_iter().flat_map(|of| of.matters.into_iter().map(move |matter| (of.node.clone(), matter)));
    Ok(all.filter(|(node, matter)| client.may_at(method(matter.kind()), node)).collect())
}

fn is_own(client: &ServiceClient, matter: &SiteMatter) -> bool {
    matter.by.as_ref().and_then(principal).is_some_and(|by| !client.is_second_to(&by))
}

fn approval(client: &ServiceClient, node: &str, matter: &SiteMatter) -> Approval {
    let (minor, currency) = match &matter.amount {
        Some(amount) => (amount.minor, amount.currency_code.clone()),
        None => (matter.quantity, String::new()),
    };
    Approval {
        what: say::matter(matter.kind(), node, &matter.order_id),
        minor,
        currency,
        by: principal_text(matter.by.as_ref()),
        since_ms: matter.time_ms,
        is_own: is_own(client, matter),
        page: format!("{ADDRESS}?node={}&kind={}&id={}", encoded(node), matter.kind, encoded(&matter.id)),
    }
}

/// The matters as entries of the approvals list.
pub async fn matters(client: &ServiceClient) -> Result<Vec<Approval>, Reject> {
    Ok(open(client).await?.iter().map(|(node, matter)| approval(client, node, matter)).collect())
}

async fn named(client: &ServiceClient, form: &Form) -> Result<(String, SiteMatter), Reject> {
    let is = |(node, matter): &(String, SiteMatter)| {
        node == form.get("node") && matter.id == form.get("id") && Some(matter.kind) == form.number("kind")
    };
    open(client).await?.into_iter().find(is).ok_or_else(|| Reject::new(Reason::UnknownException, say::GONE))
}

/// The page of one matter.
///
/// # Errors
/// The matter is already decided, or is not this person's to decide.
pub async fn page(client: &ServiceClient, locale: &Locale, form: &Form) -> Result<Markup, Reject> {
    let (node, matter) = named(client, form).await?;
    let Approval { what, minor, currency, by, since_ms, is_own, page: _ } = approval(client, &node, &matter);
    let amount = if currency.is_empty() { order_texts::units(minor) } else { locale.money(minor, &currency) };
    let (yes, no) = say::decisions(matter.kind(), &amount);
    Ok(html! {
        h1 { (what) }
        div.acts.narrow {
            form method="post" action=(ADDRESS) {
                input type="hidden" name="request" value=(new_request_id());
                input type="hidden" name="node" value=(node);
                input type="hidden" name="kind" value=(matter.kind);
                input type="hidden" name="id" value=(matter.id);
                ul {
                    li { (amount) @if !matter.description.is_empty() { ": " (matter.description) } }
                    @if !by.is_empty() { li { (order_page_texts::asked_by(&by)) @if since_ms > 0 { " " (locale.time(since_ms)) } } }
                    li { @if is_own { (say::YOU_ASKED) } @else { (say::SITE_JUDGES) } }
                }
                @if !is_own {
                    button.main name="do" value="yes" { (yes) }
                    button name="do" value="no" { (no) }
                }
            }
        }
        p { a href="/today" { (say::BACK) } }
    })
}

/// Sends a decision to the site.
///
/// # Errors
/// The refusal that the site would give anyway.
pub async fn decide(client: &ServiceClient, request: &str, form: &Form) -> Result<Flash, Reject> {
    let (node, id, approved) = (form.get("node").to_owned(), form.get("id").to_owned(), form.get("do") == "yes");
    let kind = form.number("kind").and_then(|kind: i32| MatterKind::try_from(kind).ok()).unwrap_or_default();
    let about = match kind {
        MatterKind::Refund => About::Refund(RefundDecision { refund_id: id, approved, note: String::new() }),
        MatterKind::Count => {
            About::Count(CountReview { count_id: id, approved, lines: Vec::new(), note: String::new() })
        }
        MatterKind::Loss => {
            // As it is known now: the site refuses more than it waits for.
            let found = if approved { 0 } else { named(client, form).await?.1.quantity };
            About::Loss(LossDecision { exception_id: id, found, note: String::new() })
        }
        MatterKind::Unspecified => return Err(Reject::new(Reason::MissingField, say::GONE).field("kind")),
    };
    let decision = Some(SiteDecision { about: Some(about) });
    let message = DecideRequest { node: node.clone(), decision_id: request.to_owned(), decision };
    send(&client.desk, client.credentials(), message).await?;
    Ok(Flash::done(say::sent_to(&node)).with(say::SITE_JUDGES))
}

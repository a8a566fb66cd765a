//! Matters that wait for a second person at a site: till refunds, counts and reported losses. The site checks and carries out each decision, even if
//! its link is cut when the decision is made.

use kit::web::flash::Flash;
use kit::web::locale::Locale;
use kit::web::request::Form;
use kit::web::service_client::ServiceClient;
use maud::{Markup, html};
use stockmesh_office_proto::v1::Approval;
use stockmesh_proto::desk::v1::{DecideRequest, MatterKind, SiteMatter};
use stockmesh_proto::feed::v1::site_decision::About;
use stockmesh_proto::feed::v1::{CountReview, LossDecision, RefundDecision, SiteDecision};
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reason, Reject};

use super::texts as say;
use crate::decisions::approvals::{PAGE, approval, kind_of, matters};
use crate::decisions::decide as send;
use crate::order_pages::texts as order_page_texts;
use crate::orders::texts as order_texts;

/// Address of the page.
pub const ADDRESS: &str = PAGE;

async fn named(client: &ServiceClient, form: &Form) -> Result<(String, SiteMatter), Reject> {
    let is = |(node, matter): &(String, SiteMatter)| {
        node == form.get("node") && matter.id == form.get("id") && Some(matter.kind) == form.number("kind")
    };
    let found = matters(client).await?.into_iter().find(is);
    found
        .filter(|(node, matter)| client.may_at(kind_of(matter).decide, node))
        .ok_or_else(|| Reject::new(Reason::UnknownException, say::GONE))
}

/// The page of one matter.
///
/// # Errors
/// The matter is already decided, or is not this person's to decide.
pub async fn page(client: &ServiceClient, locale: &Locale, form: &Form) -> Result<Markup, Reject> {
    let (node, matter) = named(client, form).await?;
    let Approval { summary: what, amount, quantity, requester: by, requested_time_ms: since_ms, is_own, .. } =
        approval(client, &node, &matter);
    let amount =
        amount.map_or_else(|| order_texts::units(quantity), |money| locale.money(money.minor, &money.currency_code));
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

//! Lists requested transfers, for a planner to release or reject. Releasing a transfer allocates its stock, and sends the work to the source node.

use futures::StreamExt as _;
use kit::approvals::Kind;
use kit::web::flash::Flash;
use kit::web::locale::Locale;
use kit::web::request::Form;
use kit::web::service_client::{ServiceClient, ask};
use maud::{Markup, html};
use stockmesh_desk_core::cases::nth_request;
use stockmesh_office_proto::v1::Approval;
use stockmesh_proto::convert::principal_text;
use stockmesh_proto::coordinator::v1::transfer_service_client::TransferServiceClient;
use stockmesh_proto::coordinator::v1::{
    CancelTransferRequest, ListTransfersRequest, ReleaseTransferRequest, Transfer, TransferState,
};
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reason, Reject};

use super::acts::{AT_ONCE, MOST, ended};
use super::texts as say;
use crate::orders::texts as order_texts;

/// Address of the page.
pub const ADDRESS: &str = "/today/transfers";
pub const KIND: Kind = Kind {
    name: "transfer",
    read: "stockmesh.coordinator.v1.TransferService/ListTransfers",
    decide: "stockmesh.coordinator.v1.TransferService/ReleaseTransfer",
};

async fn drafts(client: &ServiceClient) -> Result<Vec<Transfer>, Reject> {
    if client.may(KIND.decide) { all_drafts(client).await } else { Ok(Vec::new()) }
}

async fn all_drafts(client: &ServiceClient) -> Result<Vec<Transfer>, Reject> {
    let message = ListTransfersRequest {
        page_size: i32::try_from(MOST).unwrap_or(i32::MAX),
        state: TransferState::Draft.into(),
        ..ListTransfersRequest::default()
    };
    Ok(ask!(client, coordinator, TransferServiceClient::list_transfers, message).await?.transfers)
}

fn units(transfer: &Transfer) -> i64 {
    transfer.lines.iter().map(|line| line.quantity - line.cancelled).sum()
}

fn goods(transfer: &Transfer) -> Vec<(i64, &str)> {
    let lines = transfer.lines.iter();
    lines.filter_map(|line| Some((line.quantity - line.cancelled, line.stock_key.as_ref()?.item.as_str()))).collect()
}

/// The transfers as approvals. None is anybody's own, because planners may release their own requests.
pub async fn pending(client: &ServiceClient) -> Result<Vec<Approval>, Reject> {
    let approval = |draft: Transfer| Approval {
        summary: say::from_to(&draft.source_node, &draft.destination_node),
        quantity: units(&draft),
        requester: principal_text(draft.created_by.as_ref()),
        requested_time_ms: draft.created_time_ms,
        link: ADDRESS.to_owned(),
        subject: draft.transfer_id,
        ..Approval::default()
    };
    Ok(all_drafts(client).await?.into_iter().map(approval).collect())
}

/// Replaces the transfers among approvals by one entry, because a plan has many.
pub fn merge(approvals: &mut Vec<Approval>) {
    let drafts: Vec<_> = approvals.extract_if(.., |one| one.kind == KIND.name).collect();
    let (summary, quantity) = (say::transfers(drafts.len()), drafts.iter().map(|draft| draft.quantity).sum());
    let oldest = drafts.into_iter().min_by_key(|draft| draft.requested_time_ms);
    approvals.extend(oldest.map(|oldest| Approval { summary, quantity, ..oldest }));
}

/// The page that lists all requested transfers, each ticked.
///
/// # Errors
/// The coordinator refuses, or does not answer.
pub async fn page(client: &ServiceClient, locale: &Locale, now_ms: i64) -> Result<Markup, Reject> {
    let drafts = drafts(client).await?;
    if drafts.is_empty() {
        return Ok(html! { h1 { (say::GONE) } p { a href="/today" { (say::BACK) } } });
    }
    Ok(html! {
        h1 { (say::transfers(drafts.len())) }
        form.stack method="post" action=(ADDRESS) {
            input type="hidden" name="request" value=(new_request_id());
            ul.lines.things {
                @for (n, draft) in drafts.iter().enumerate() {
                    li {
                        input id=(format!("of-{n}")) type="checkbox" name="of" value=(draft.transfer_id) checked;
                        label for=(format!("of-{n}")) {
                            (say::from_to(&draft.source_node, &draft.destination_node)) " "
                            small { (say::goods(&goods(draft))) }
                        }
                        small { (principal_text(draft.created_by.as_ref())) ", " (locale.since(draft.created_time_ms, now_ms)) }
                        b { (order_texts::units(units(draft))) }
                    }
                }
            }
            p { (say::TRANSFERS_BIND) }
            p.go {
                button.main name="do" value="release" { (say::release_transfers(drafts.len())) }
                button name="do" value="cancel" { (say::NO_TRANSFER) }
            }
        }
        p { a href="/today" { (say::BACK) } }
    })
}

async fn one(client: &ServiceClient, releases: bool, request_id: String, transfer_id: String) -> Result<(), Reject> {
    if releases {
        let message = ReleaseTransferRequest { request_id, transfer_id, allow_partial: false };
        return ask!(client, coordinator, TransferServiceClient::release_transfer, message).await.map(drop);
    }
    let message = CancelTransferRequest { request_id, transfer_id };
    ask!(client, coordinator, TransferServiceClient::cancel_transfer, message).await.map(drop)
}

/// Releases or cancels the ticked transfers.
///
/// # Errors
/// Nothing was ticked.
pub async fn decide(client: &ServiceClient, request: &str, form: &Form) -> Result<Flash, Reject> {
    let releases = form.get("do") != "cancel";
    let calls = form.all("of").take(MOST).enumerate();
    let calls: Vec<_> = calls.map(|(n, id)| one(client, releases, nth_request(request, n), id.to_owned())).collect();
    if calls.is_empty() {
        return Err(Reject::new(Reason::MissingField, say::NOTHING_TICKED).field("of"));
    }
    let answers: Vec<Result<(), Reject>> = futures::stream::iter(calls).buffered(AT_ONCE).collect().await;
    Ok(ended(&answers, if releases { say::released_transfers } else { say::cancelled_transfers }))
}

//! Lists requested transfers, for a planner to release or reject. Releasing a transfer allocates its stock, and sends the work to the source node.

use desk_supply::stock::pages::{TransferAct, change_transfer, transfer_link};
use kit::approvals::Kind;
use kit::web::request::{Form, Visitor};
use kit::web::service_client::{ServiceClient, ask, soon};
use kit::web::{Cell, Column, Head, Reply, Table, post_form};
use maud::html;
use stockmesh_desk_core::cases::nth_request;
use stockmesh_office_proto::v1::Approval;
use stockmesh_proto::convert::principal_text;
use stockmesh_proto::coordinator::v1::transfer_service_client::TransferServiceClient;
use stockmesh_proto::coordinator::v1::{ListTransfersRequest, Transfer, TransferState};
use stockmesh_service::clock::now_ms;
use stockmesh_types::Reject;

use super::acts::{MOST, run};
use super::{NETWORK, texts as say};

/// Address of the page.
pub const ADDRESS: &str = "/today/transfers";
pub const KIND: Kind = Kind {
    name: "transfer",
    read: "stockmesh.coordinator.v1.TransferService/ListTransfers",
    decide: "stockmesh.coordinator.v1.TransferService/ReleaseTransfer",
};

async fn drafts(client: &ServiceClient) -> Result<Vec<Transfer>, Reject> {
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
    let locale = client.desk.locale();
    let approval = |draft: Transfer| Approval {
        summary: say::from_to(&locale, &draft.source_node, &draft.destination_node),
        quantity: units(&draft),
        requester: principal_text(draft.created_by.as_ref()),
        requested_time_ms: draft.created_time_ms,
        link: ADDRESS.to_owned(),
        subject: draft.transfer_id,
        ..Approval::default()
    };
    Ok(drafts(client).await?.into_iter().map(approval).collect())
}

/// Replaces the transfers among approvals by one entry, because a plan has many.
pub fn merge(approvals: &mut Vec<Approval>) {
    let drafts: Vec<_> = approvals.extract_if(.., |one| one.kind == KIND.name).collect();
    let (summary, quantity) = (say::transfers(drafts.len()), drafts.iter().map(|draft| draft.quantity).sum());
    let oldest = drafts.into_iter().min_by_key(|draft| draft.requested_time_ms);
    approvals.extend(oldest.map(|oldest| Approval { summary, quantity, ..oldest }));
}

/// The page that lists all requested transfers, each ticked.
pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(NETWORK)?;
    let (client, locale) = (visitor.client(), &visitor.locale);
    let drafts = if client.may(KIND.decide) { soon(drafts(&client)).await? } else { Vec::new() };
    if drafts.is_empty() {
        return Ok(visitor.page(Head::new(say::GONE), html! { p { a href="/today" { (say::BACK) } } }));
    }
    let items: Vec<String> = drafts.iter().flat_map(goods).map(|(_, item)| item.to_owned()).collect();
    let names = visitor
        .desk
        .readers
        .read(move |connection| Ok(desk_catalog::items::catalog::names(connection, items)?))
        .await?;
    let table = Table::<Transfer>::new()
        .column(say::TRANSFER, |draft| {
            Cell::tick(
                "of",
                &draft.transfer_id,
                true,
                &say::from_to(locale, &draft.source_node, &draft.destination_node),
            )
        })
        .column(say::NUMBER, |draft| Cell::text(&draft.transfer_id).link(transfer_link(&draft.transfer_id)))
        .column(Column::page_only(say::ITEMS).class("full"), |draft| Cell::text(say::goods(&goods(draft), &names)))
        .column(say::REQUESTED, |draft| {
            Cell::markup(locale.brief(draft.created_time_ms, now_ms())).note(principal_text(draft.created_by.as_ref()))
        })
        .column(say::UNITS, |draft| Cell::number(units(draft)));
    let content = html! { div.card {
        div.list { (table.render(locale, &drafts)) }
        footer {
            small { (say::TRANSFERS_ALLOCATE) }
            button.main name="do" value="release" { (say::RELEASE_SELECTED) }
            button name="do" value="cancel" { (say::CANCEL_SELECTED) }
        }
    } };
    Ok(visitor.page(Head::new(say::transfers(drafts.len())), post_form(ADDRESS, &[], content)))
}

async fn one(client: &ServiceClient, releases: bool, request_id: String, transfer_id: String) -> Result<(), Reject> {
    let act = if releases { TransferAct::Release { allow_partial: false } } else { TransferAct::Cancel };
    change_transfer(client, act, request_id, transfer_id).await.map(drop)
}

/// Releases or cancels the ticked transfers.
pub async fn decide(visitor: Visitor, form: Form) -> Reply {
    visitor.may(NETWORK)?;
    let (client, request, releases) = (visitor.client(), form.request()?, form.get("do") != "cancel");
    let calls = form.all("of").take(MOST).enumerate();
    let calls: Vec<_> = calls.map(|(n, id)| one(&client, releases, nth_request(&request, n), id.to_owned())).collect();
    Ok(visitor.finish("/today", run(calls, |count| say::transfers_done(count, releases)).await))
}

//! Submits a migration's new items and purchase orders for approval, on a desk where they are governed.

use std::sync::Arc;

use desk_catalog::items;
use desk_supply::purchases;
use kit::Desk;
use kit::store::Stop;
use stockmesh_desk_core::items::Product;
use stockmesh_office_proto::v1::{
    FieldEdit, ProductChange, ProductChangeState, ProductEdit, ProductOutcomeState, PurchaseState,
    SubmitProductChangeRequest,
};
use stockmesh_proto::coordinator::v1::{Item, PurchaseOrder};
use stockmesh_proto::desk::v1::MoveState;
use stockmesh_service::principal::Credentials;
use stockmesh_types::{Reason, Reject};

use super::carry_out::Done;
use super::tables;

/// Message of a document of items that waits. Nothing else can be booked before it.
pub const ITEMS_WAIT: &str = "new items wait for a second person: book the files again once they are approved";

pub fn is_on(desk: &Desk) -> bool {
    desk.config.get::<items::Settings>().governed
}

/// Each item becomes a product of its own, as it would by way of the coordinator.
fn edit_of(item: &Item) -> ProductEdit {
    let mut product = Product::default();
    product.merge(item);
    let edit = |sku: &str, (field, value): (&str, &str)| FieldEdit {
        item: sku.to_owned(),
        field: field.to_owned(),
        value: value.to_owned(),
    };
    let name = if item.description.is_empty() { &item.item } else { &item.description };
    let mut edits = vec![edit("", ("name", name.as_str()))];
    edits
        .extend(product.variants.iter().flat_map(|variant| variant.values.iter()).map(|value| edit(&item.item, value)));
    ProductEdit { product_id: item.item.clone(), base_version: Some(0), edits }
}

fn request(request_id: String, new: &[Item]) -> SubmitProductChangeRequest {
    let products = new.iter().map(edit_of).collect();
    SubmitProductChangeRequest { request_id, reason: "moved in".to_owned(), products, ..Default::default() }
}

fn state_of(change: &ProductChange, first_problem: Option<String>) -> Result<Done, Reject> {
    match (change.state(), first_problem) {
        (ProductChangeState::Waiting, _) => Ok(Done::waiting(ITEMS_WAIT)),
        (ProductChangeState::Rejected | ProductChangeState::Withdrawn, _) => {
            Err(Reject::new(Reason::StepTaken, "the items were rejected or withdrawn"))
        }
        // This frees the rows. The next run finds the items that were created, and submits the others again.
        (ProductChangeState::Done, Some(problem)) => Err(Reject::new(Reason::InvalidValue, problem)),
        (ProductChangeState::Done, None) => Ok(Done::default()),
        _ => {
            Ok(Done { state: MoveState::Begun, message: "the items are being published".to_owned(), ..Done::default() })
        }
    }
}

/// The outcome of the document that was submitted under this id; `None`: none was.
pub async fn submitted(desk: &Desk, request_id: &str) -> Result<Option<Done>, Reject> {
    let id = request_id.to_owned();
    let read = desk.readers.read(move |connection| {
        let (number, change) = match items::change(connection, &id) {
            Err(Stop::Reject(_)) => return Ok(None),
            found => found?,
        };
        let refused = items::outcomes(connection, number, ProductOutcomeState::Refused, None, 1)?;
        let problem = refused.first().map(|one| format!("{}: {}", one.product_id, one.problem));
        Ok(Some(state_of(&change, problem)?))
    });
    read.await
}

/// Anybody may resume a document, and its author must not become its second person that way.
async fn author_of(desk: &Desk, request_id: &str) -> Result<Option<String>, Reject> {
    let id = request_id.to_owned();
    desk.readers.read(move |connection| Ok(tables::author_of(connection, &id)?)).await
}

pub async fn submit(
    desk: &Arc<Desk>,
    credentials: &Credentials,
    request_id: &str,
    new: &[Item],
) -> Result<Done, Reject> {
    let author = author_of(desk, request_id).await?;
    items::submit_with_author(desk, credentials, request(request_id.to_owned(), new), author).await?;
    submitted(desk, request_id).await?.ok_or_else(|| Reject::new(Reason::NoAnswer, "the items are being stored"))
}

pub async fn submit_purchase(
    desk: &Desk,
    credentials: &Credentials,
    request_id: &str,
    order: PurchaseOrder,
) -> Result<Done, Reject> {
    let actor = purchases::Actor::new(desk, credentials.caller.principal());
    let order = purchases::import(desk, actor, request_id, order, author_of(desk, request_id).await?).await?;
    match order.state() {
        _ if order.is_placed => Ok(Done::default()),
        PurchaseState::Cancelled => Err(Reject::new(Reason::StepTaken, "the purchase order was cancelled")),
        PurchaseState::Waiting => Ok(Done::waiting("the purchase order waits for a second person")),
        PurchaseState::Draft | PurchaseState::Rejected => {
            Ok(Done::waiting("the purchase order was not accepted: correct or cancel it under Purchase orders"))
        }
        _ => Ok(Done { state: MoveState::Begun, message: "the order is being placed".to_owned(), ..Done::default() }),
    }
}

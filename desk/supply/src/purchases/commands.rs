//! The commands behind methods and pages. Each takes effect once for its request id, and first asks the coordinator whether it would take the order.
//!
//! Buying goes on while the coordinator or finance is down. Must not know: roles.

use std::any::type_name_of_val;

use desk_base::sites;
use desk_catalog::items::catalog;
use kit::Desk;
use kit::store::{Connection, Stop, columns, params};
use kit::web::service_client::is_down;
use prost::Message;
use stockmesh_desk_core::purchases::{line_of, placing};
use stockmesh_office_proto::v1::{
    AmendPurchaseRequest, ClosePurchaseRequest, ConfirmPurchaseRequest, DecidePurchaseRequest,
    DismissPurchaseRefusalRequest, DuplicatePurchaseRequest, GetPurchaseResponse, Purchase, SavePurchaseRequest,
    SubmitPurchaseRequest,
};
use stockmesh_proto::convert::required;
use stockmesh_proto::coordinator::v1::PurchaseOrder;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Principal, Reason, Reject, RequestId};

use super::tables::{digest, get};
use super::{Actor, history, limits, quotes, receipts, steps, sync};

/// A request, as far as it takes to recognise its repeat.
struct Attempt {
    request_id: String,
    digest: Vec<u8>,
}

impl Attempt {
    fn new(request_id: &str, request: &impl Message) -> Result<Self, Reject> {
        let request_id = RequestId::new(request_id).map_err(|reject| reject.field("request_id"))?.to_string();
        let name = type_name_of_val(request).rsplit("::").next().unwrap_or_default();
        Ok(Self { request_id, digest: digest(&[name.as_bytes(), &request.encode_to_vec()].concat()) })
    }

    /// The order of an earlier attempt.
    fn earlier(&self, connection: &Connection) -> Result<Option<Purchase>, Stop> {
        let sql = "SELECT order_id, digest FROM purchase_request WHERE request_id = ?1";
        let found: Option<(String, Vec<u8>)> = connection
            .optional_with(sql, params![self.request_id], |row| Ok((row.get("order_id")?, row.get("digest")?)))?;
        match found {
            Some((order_id, digest)) if digest == self.digest => get(connection, &order_id).map(Some),
            Some(_) => {
                let message = "this request was sent before with other content: open the page again, or use a new id";
                Err(Reject::new(Reason::RequestIdReused, message).field("request_id").into())
            }
            None => Ok(None),
        }
    }

    /// Takes the step unless this is a repeat, and gives the coordinator a moment to get it. A step reports the outcome of earlier checks, so that
    /// they can't refuse a repeat.
    async fn run(
        self,
        desk: &Desk,
        step: impl FnOnce(&Connection) -> Result<Purchase, Stop> + Send + 'static,
    ) -> Result<Purchase, Reject> {
        let once = move |connection: &Connection| {
            if let Some(order) = self.earlier(connection)? {
                return Ok(order);
            }
            let order = step(connection)?;
            let row = columns! { request_id: self.request_id, digest: self.digest, order_id: order.purchase_order_id };
            connection.insert("purchase_request", row)?;
            Ok(order)
        };
        sync::settled(desk, desk.writer.run(once).await?).await
    }
}

/// Whether a command with this request id has taken effect.
pub async fn was_carried_out(desk: &Desk, request_id: String) -> Result<bool, Reject> {
    let sql = "SELECT 1 FROM purchase_request WHERE request_id = ?1";
    desk.readers.read(move |connection| Ok(connection.exists(sql, params![request_id])?)).await
}

/// Asks the coordinator whether it would take these lines, unless it is down, and gives the actor finance's figures.
/// `also`: items of further lines, which the coordinator has already.
async fn check(desk: &Desk, actor: Actor, order: Result<Purchase, Reject>, also: Vec<String>) -> Result<Actor, Reject> {
    let order = order?;
    if !order.lines.is_empty() {
        let trial = PurchaseOrder { purchase_order_id: new_request_id(), ..placing::to_place(&order) };
        sync::validate(desk, trial).await.or_else(|reject| if is_down(&reject) { Ok(()) } else { Err(reject) })?;
    }
    let items = quotes::items_of(&order).into_iter().chain(also).collect();
    limits::with_finance(desk, actor, &order.currency_code, items).await
}

/// An order with its history and receipts, as fresh as the coordinator can tell at once.
pub async fn show(desk: &Desk, id: String) -> Result<GetPurchaseResponse, Reject> {
    sync::refresh(desk, &id).await?;
    let read = move |connection: &Connection| {
        let order = get(connection, &id)?;
        let (events, receipts) = (history::events(connection, &id)?, receipts(connection, &order)?);
        Ok(GetPurchaseResponse { purchase: Some(order), events, receipts })
    };
    desk.readers.read(read).await
}

/// Creates or replaces a draft, and submits it if asked to. Refusals name fields of the draft.
pub(crate) async fn save(desk: &Desk, actor: Actor, request: SavePurchaseRequest) -> Result<Purchase, Reject> {
    let attempt = Attempt::new(&request.request_id, &request)?;
    let draft = required(&request.draft, "draft")?.clone();
    let SavePurchaseRequest { purchase_order_id: id, version, submit, .. } = request;
    sites::known(desk, &draft.node).await.map_err(|reject| reject.field("node"))?;
    tokio::join!(catalog::fetch_new(desk), sync::catch_up(desk));
    let mut checked = Ok(actor.clone());
    if submit {
        let (reader, draft) = (actor.clone(), draft.clone());
        let priced =
            desk.readers.read(move |connection| quotes::priced(connection, &reader, Purchase::default(), &draft));
        checked = check(desk, actor, priced.await, Vec::new()).await;
    }
    let step = move |connection: &Connection| {
        let actor = checked?;
        let order = match id.as_str() {
            "" => steps::create_draft(connection, &actor, &draft)?,
            id => steps::edit(connection, &actor, id, version, &draft)?,
        };
        if submit { steps::submit(connection, &actor, &order.purchase_order_id, order.version) } else { Ok(order) }
    };
    attempt.run(desk, step).await
}

/// Submits a draft.
pub async fn submit(desk: &Desk, actor: Actor, request: SubmitPurchaseRequest) -> Result<Purchase, Reject> {
    let (attempt, id) = (Attempt::new(&request.request_id, &request)?, request.purchase_order_id.clone());
    let checked = check(desk, actor, desk.readers.read(move |connection| get(connection, &id)).await, Vec::new()).await;
    attempt
        .run(desk, move |connection| steps::submit(connection, &checked?, &request.purchase_order_id, request.version))
        .await
}

/// Submits an order with its own number, currency and costs. `author` (`kind/id`) wrote it, and can't approve it either.
pub async fn import(
    desk: &Desk,
    actor: Actor,
    request_id: &str,
    order: PurchaseOrder,
    author: Option<String>,
) -> Result<Purchase, Reject> {
    let attempt = Attempt::new(request_id, &order)?;
    let validated = sync::validate(desk, order.clone()).await;
    catalog::fetch_new(desk).await;
    let items = quotes::items_of(&placing::draft_of(&order)).into_iter().collect();
    let actor = limits::with_finance(desk, actor, &order.currency_code, items).await?;
    let author = author.as_deref().and_then(Principal::parse);
    let checked = validated.map(|()| actor);
    attempt.run(desk, move |connection| steps::import(connection, &checked?, &order, author.as_ref())).await
}

/// Approves, rejects or withdraws an order or its amendment.
pub(crate) async fn decide(desk: &Desk, actor: Actor, request: DecidePurchaseRequest) -> Result<Purchase, Reject> {
    sync::refresh(desk, &request.purchase_order_id).await?;
    Attempt::new(&request.request_id, &request)?
        .run(desk, move |connection| steps::decide(connection, &actor, &request))
        .await
}

/// Amends an open order.
pub async fn amend(desk: &Desk, actor: Actor, request: AmendPurchaseRequest) -> Result<Purchase, Reject> {
    let attempt = Attempt::new(&request.request_id, &request)?;
    sync::refresh(desk, &request.purchase_order_id).await?;
    catalog::fetch_new(desk).await;
    let (reader, asked) = (actor.clone(), request.clone());
    let new_lines = desk.readers.read(move |connection| {
        let order = get(connection, &asked.purchase_order_id)?;
        let mut lines = quotes::priced_amendment(connection, &reader, &order, &asked)?.lines;
        lines.retain(|line| line_of(&order, line.line).is_none());
        let ordered = quotes::items_of(&order);
        Ok((Purchase { lines, ..order }, ordered))
    });
    let checked = match new_lines.await {
        // The coordinator sees only the new lines, so its positions are not the request's.
        Ok((order, ordered)) => check(desk, actor, Ok(order), ordered).await.map_err(|reject| reject.field("lines")),
        Err(reject) => Err(reject),
    };
    attempt.run(desk, move |connection| steps::amend(connection, &checked?, &request)).await
}

/// Records the supplier's confirmation.
pub(crate) async fn confirm(desk: &Desk, actor: Actor, request: ConfirmPurchaseRequest) -> Result<Purchase, Reject> {
    sync::refresh(desk, &request.purchase_order_id).await?;
    Attempt::new(&request.request_id, &request)?
        .run(desk, move |connection| steps::confirm(connection, &actor, &request))
        .await
}

/// Cancels an order, or closes it short.
pub async fn close(desk: &Desk, actor: Actor, request: ClosePurchaseRequest) -> Result<Purchase, Reject> {
    sync::refresh(desk, &request.purchase_order_id).await?;
    Attempt::new(&request.request_id, &request)?
        .run(desk, move |connection| steps::close(connection, &actor, &request))
        .await
}

/// Copies an order into a new draft.
pub(crate) async fn duplicate(
    desk: &Desk,
    actor: Actor,
    request: DuplicatePurchaseRequest,
) -> Result<Purchase, Reject> {
    let attempt = Attempt::new(&request.request_id, &request)?;
    attempt.run(desk, move |connection| steps::duplicate(connection, &actor, &request.purchase_order_id)).await
}

/// Accepts the coordinator's refusal of a change.
pub(crate) async fn dismiss_refusal(
    desk: &Desk,
    actor: Actor,
    request: DismissPurchaseRefusalRequest,
) -> Result<Purchase, Reject> {
    let attempt = Attempt::new(&request.request_id, &request)?;
    attempt.run(desk, move |connection| steps::dismiss_refusal(connection, &actor, &request.purchase_order_id)).await
}

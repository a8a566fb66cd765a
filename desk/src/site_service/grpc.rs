//! The service for nodes. Each node fetches the recipients of its orders and the badges of its people, and reports its pending matters.

use std::sync::Arc;

use kit::Desk;
use kit::keys::Keys;
use kit::store::{Connection, StoreError};
use stockmesh_proto::desk::v1::site_service_server::SiteService;
use stockmesh_proto::desk::v1::{
    FetchBadgesRequest, FetchBadgesResponse, FetchRecipientsRequest, FetchRecipientsResponse, OrderRecipient,
    ReportMattersRequest, ReportMattersResponse, RequestLabelRequest, RequestLabelResponse,
};
use stockmesh_service::Caller;
use stockmesh_service::status::to_status;
use stockmesh_types::{NodeId, PrincipalKind, Reason, Reject};
use tonic::{Request, Response, Status};

use super::labels::label;
use crate::customers::{self, Changes};
use crate::mail::Mail;
use crate::messages::{pickups, tells_codes};
use crate::people::badges;
use crate::shipping::carrier::Gateway;
use crate::sites::concerns;
use crate::{decisions, orders};

/// Maximum orders per request, and changes per response.
const AT_ONCE: usize = 500;

/// The service.
pub struct Handlers(pub Arc<Desk>);

/// The recipient of an order at a node; `None`: the desk has not heard of it yet.
fn recipient(
    connection: &Connection,
    (keys, mail): (&Keys, Option<&Mail>),
    order_id: &str,
    node: &str,
) -> Result<Option<OrderRecipient>, StoreError> {
    if !concerns(connection, order_id, node)? {
        return Ok(None);
    }
    let Some((customer_id, channel)) = orders::customer_and_channel(connection, order_id)? else { return Ok(None) };
    let tells = |mail| tells_codes(connection, keys, mail, &channel, &customer_id);
    let is_told = mail.map_or(Ok(false), tells)?;
    let known = customers::recipient(connection, keys, order_id, &customer_id)?;
    let erased = known.is_none() && customers::was_erased(connection, &customer_id)?;
    // E-mail address and phone number stay here.
    let known = known.unwrap_or_default();
    let pickup_code = is_told.then(|| pickups::hashed(keys, order_id, node));
    let order_id = order_id.to_owned();
    let (name, address) = (known.name, known.address);
    Ok(Some(OrderRecipient { order_id, customer_id, erased, name, address, pickup_code }))
}

fn answer(
    connection: &Connection,
    desk: &Desk,
    node: &str,
    request: &FetchRecipientsRequest,
) -> Result<FetchRecipientsResponse, StoreError> {
    let with = (&desk.keys, Mail::of(desk));
    let found = request.order_ids.iter().map(|order_id| recipient(connection, with, order_id, node));
    let recipients = found.filter_map(Result::transpose).collect::<Result<_, _>>()?;
    let Changes { customers, start_over, position } = customers::changes(connection, &request.position, AT_ONCE)?;
    let mut changed_customers = Vec::new();
    for customer in customers {
        if orders::any_of_customer(connection, &customer, |order_id| concerns(connection, order_id, node))? {
            changed_customers.push(customer);
        }
    }
    let found = FetchRecipientsResponse { recipients, changed_customers, start_over, position, ..Default::default() };
    Ok(found)
}

impl Handlers {
    /// Identifies the calling node by its certificate.
    fn node<T>(&self, request: &Request<T>, name: &str) -> Result<NodeId, Reject> {
        let caller = Caller::of(request, &self.0.security)?;
        let node = NodeId::new(name).map_err(|reject| reject.field("node"))?;
        if caller.is(PrincipalKind::Node, node.as_str()) {
            return Ok(node);
        }
        let message = format!("{} is not node {node}: each node gets what is its own", caller.principal());
        Err(Reject::new(Reason::NotAllowed, message).field("node"))
    }
}

impl SiteService for Handlers {
    async fn fetch_recipients(
        &self,
        request: Request<FetchRecipientsRequest>,
    ) -> Result<Response<FetchRecipientsResponse>, Status> {
        let checked = || {
            let body = request.get_ref();
            let node = self.node(&request, &body.node)?;
            if body.order_ids.len() > AT_ONCE {
                let message = format!("{} orders, and one question names at most {AT_ONCE}", body.order_ids.len());
                return Err(Reject::new(Reason::TooManyLines, message).field("order_ids"));
            }
            Ok(node)
        };
        let node = checked().map_err(|reject: Reject| to_status(&reject))?;
        let (request, desk) = (request.into_inner(), Arc::clone(&self.0));
        let read = move |connection: &Connection| Ok(answer(connection, &desk, node.as_str(), &request)?);
        let answer = self.0.readers.read(read).await.map_err(|reject| to_status(&reject))?;
        let has_carrier = self.0.get::<Gateway>().carrier().is_some();
        Ok(Response::new(FetchRecipientsResponse { has_carrier, ..answer }))
    }

    async fn request_label(
        &self,
        request: Request<RequestLabelRequest>,
    ) -> Result<Response<RequestLabelResponse>, Status> {
        let node = self.node(&request, &request.get_ref().node).map_err(|reject| to_status(&reject))?;
        let (request, desk) = (request.into_inner(), Arc::clone(&self.0));
        let order_id = request.order_id.clone();
        let read = move |connection: &Connection| Ok(concerns(connection, &order_id, node.as_str())?);
        let label = async {
            // The desk hears of an order a moment after the node.
            let is_there = desk.readers.read(read).await?;
            if is_there { label(&desk, request).await } else { Ok(RequestLabelResponse::default()) }
        };
        label.await.map(Response::new).map_err(|reject: Reject| to_status(&reject))
    }

    async fn fetch_badges(
        &self,
        request: Request<FetchBadgesRequest>,
    ) -> Result<Response<FetchBadgesResponse>, Status> {
        let node = self.node(&request, &request.get_ref().node).map_err(|reject| to_status(&reject))?;
        let (version, desk) = (request.into_inner().version, Arc::clone(&self.0));
        let read = move |connection: &Connection| Ok(badges::of_node(connection, &desk.keys, &node, &version)?);
        self.0.readers.read(read).await.map(Response::new).map_err(|reject| to_status(&reject))
    }

    async fn report_matters(
        &self,
        request: Request<ReportMattersRequest>,
    ) -> Result<Response<ReportMattersResponse>, Status> {
        let node = self.node(&request, &request.get_ref().node).map_err(|reject| to_status(&reject))?;
        let answer = decisions::report(&self.0, &node, request.into_inner()).await;
        answer.map(Response::new).map_err(|reject| to_status(&reject))
    }
}

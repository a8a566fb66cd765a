//! Checks on people who move an order's money at the desk: the site that they act at, and their refund limits.
//!
//! The coordinator keeps the sums that limits apply to, so the desk has it count each amount first, in the person's name. Amounts are totals
//! under an id: a repeat counts nothing twice. An amount above a limit stays where it waits, until somebody with a higher limit acts.

use desk_base::sites;
use kit::store::{Connection, Stop, StoreError, params};
use kit::web::service_client::{ServiceClient, ask, is_down, soon};
use stockmesh_desk_core::payments::{Command, OVERPAID, PlannedCommand, Step, Verb};
use stockmesh_proto::coordinator::v1::network_service_client::NetworkServiceClient;
use stockmesh_proto::coordinator::v1::refund_service_client::RefundServiceClient;
use stockmesh_proto::coordinator::v1::{CountDisbursementRequest, ListNodesRequest};
use stockmesh_service::access::Site;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{NodeId, Reason, Reject};

use super::reconcile::{claims_of, plan_pay_back};
use super::tables;

/// Money or credit that reaches a customer without a refund of its own.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Disbursement {
    pub order_id: String,
    pub id: String,
    /// All that was given under this id, including the new amount, minor units.
    pub total_minor: i64,
}

impl Disbursement {
    /// Counts it against the person's limits.
    pub async fn count(&self, client: &ServiceClient) -> Result<(), Reject> {
        let message = CountDisbursementRequest {
            request_id: new_request_id(),
            order_id: self.order_id.clone(),
            disbursement_id: self.id.clone(),
            total_minor: self.total_minor,
        };
        ask!(client, coordinator, RefundServiceClient::count_disbursement, message).await.map(drop)
    }
}

/// Refuses a caller whose role does not count at the site that took a payment.
fn check_payment_site(connection: &Connection, payment_id: &str, reach: &Site) -> Result<(), Stop> {
    let site = tables::find(connection, payment_id)?.and_then(|payment| NodeId::new(&payment.site).ok());
    Ok(site.map_or(Ok(()), |site| reach.check(&site))?)
}

/// The disbursement that paying an order's overpayment back would be; `None`: nothing is overpaid.
pub(super) fn of_pay_back(connection: &Connection, order_id: &str, reach: &Site) -> Result<Option<Disbursement>, Stop> {
    let mut new_minor = 0;
    for wanted in plan_pay_back(connection, order_id)? {
        if let PlannedCommand::Refund { payment_id, .. } = &wanted {
            check_payment_site(connection, payment_id, reach)?;
        }
        new_minor += wanted.paid_back_minor();
    }
    let is_earlier = |command: &Command| command.verb.pays_back() && command.cause == OVERPAID;
    let earlier = tables::commands_of(connection, order_id)?.into_iter().filter(is_earlier);
    let total_minor = earlier.map(|command| command.amount_minor).fold(new_minor, i64::saturating_add);
    Ok((new_minor > 0).then(|| Disbursement {
        order_id: order_id.to_owned(),
        id: "overpayment".to_owned(),
        total_minor,
    }))
}

/// The disbursement that confirming a command would be: the release of a refund that waits for exchanged goods. `None`: the confirmation only
/// records the payment of a refund that was granted within limits.
pub(super) fn of_confirmation(
    connection: &Connection,
    number: u64,
    reach: &Site,
) -> Result<Option<Disbursement>, Stop> {
    let Some(command) = tables::command_numbered(connection, number)? else { return Ok(None) };
    if command.verb != Verb::Forward {
        return check_payment_site(connection, &command.payment_id, reach).map(|()| None);
    }
    let sources = claims_of(connection, &command.order_id)?.map(|claims| claims.sources).unwrap_or_default();
    let awaits_goods = sources.iter().any(|source| source.order_id == command.payment_id && source.awaits_goods);
    Ok((awaits_goods && command.step == Step::ByHand).then(|| Disbursement {
        order_id: command.order_id,
        id: format!("release-{}", command.key),
        total_minor: command.amount_minor,
    }))
}

async fn is_registered(client: &ServiceClient, site: &NodeId) -> Result<bool, Reject> {
    let mut page_token = String::new();
    loop {
        let message = ListNodesRequest { page_size: 1_000, page_token };
        let page = ask!(client, coordinator, NetworkServiceClient::list_nodes, message).await?;
        let is_found = page.nodes.iter().any(|node| node.node == site.as_str());
        if is_found || page.next_page_token.is_empty() {
            return Ok(is_found);
        }
        page_token = page.next_page_token;
    }
}

/// Whether a site's till has taken a payment before. Scans the table.
fn has_payments(connection: &Connection, site: &NodeId) -> Result<bool, StoreError> {
    connection.exists("SELECT 1 FROM payment WHERE site = ?1", params![site])
}

/// Refuses a till's payment at a site that is not the caller's, or that does not exist.
pub(super) async fn check_till(client: &ServiceClient, site: &str, reach: &Site) -> Result<(), Reject> {
    let site = NodeId::new(site).map_err(|reject| reject.field("site"))?;
    reach.check(&site).map_err(|reject| reject.field("site"))?;
    match soon(is_registered(client, &site)).await {
        Ok(true) => Ok(()),
        Ok(false) => Err(Reject::new(Reason::UnknownNode, format!("there is no site {site}")).field("site")),
        // Tills go on while the coordinator is down, at sites that the desk has heard of.
        Err(down) if is_down(&down) => {
            let is_known = client.desk.readers.read(move |connection| {
                Ok(sites::has_orders(connection, site.as_str())? || has_payments(connection, &site)?)
            });
            if is_known.await? { Ok(()) } else { Err(down) }
        }
        Err(reject) => Err(reject),
    }
}

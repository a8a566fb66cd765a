//! Names, addresses and notes for documents and lists, from the node's copy of the desk's data.
//!
//! Must not know: how they are fetched.

use axum::Router;
use axum::middleware::from_fn_with_state;
use stockmesh_node_core::command::Command;
use stockmesh_proto::common::v1::PickupCode;
use stockmesh_proto::node::v1::{Pickup, StagePickupRequest};
use stockmesh_service::access::judge;
use stockmesh_service::principal::Credentials;
use stockmesh_service::status::{internal, to_status};
use stockmesh_types::{NodeId, OrderId, Reason, Reject};
use tonic::{Request, Status};

use super::{Hosted, NodeApi};
use crate::copies::recipients::notes::{self, Notes};
use crate::copies::recipients::{Known, Taken, Wanted};

/// The desk's method that shows customers. People who may call it also see customers' names here.
const SHOWS_CUSTOMERS: &str = "stockmesh.desk.v1.CustomerService/GetCustomer";

/// Refuses to print a label that lacks a name and address that the desk may have.
pub(super) fn missing(order: &OrderId) -> Status {
    let message = format!(
        "the desk has not told this node yet who gets order {order}: print the label once the link is up (`status` shows it), or \
         without name and address"
    );
    to_status(&Reject::new(Reason::RecipientMissing, message).field("order_id"))
}

impl Hosted {
    /// Replaces words by their reference.
    pub(super) async fn hide(&self, words: &mut String, subject: String) -> Result<(), Status> {
        let Some(recipients) = &self.recipients else { return Ok(()) };
        recipients.hide(words, subject).await.map_err(|error| internal(&error.to_string()))
    }

    /// Replaces a command's words by their reference.
    pub(super) async fn hide_in(&self, command: &mut Command, node: &NodeId) -> Result<(), Status> {
        let Some((words, subject)) = notes::words_of(command, node) else { return Ok(()) };
        self.hide(words, subject).await
    }
}

impl NodeApi {
    /// Has a router's answers show the words of notes.
    pub(crate) fn with_notes(&self, router: Router, is_for_pages: bool) -> Router {
        let files = self.nodes.values().filter_map(|hosted| hosted.recipients.clone()).collect();
        router.layer(from_fn_with_state(Notes { files, is_for_pages }, notes::show))
    }

    /// The recipient of an order. Waits briefly for the desk's answer while units remain to ship, and if a restore has lost the recipient.
    pub(super) async fn recipient<T>(
        &self,
        request: &Request<T>,
        node: &str,
        order: &OrderId,
        waits: bool,
    ) -> Result<Known, Status> {
        let (hosted, ..) = self.admit(request, node).map_err(|reject| to_status(&reject))?;
        let Some(recipients) = &hosted.recipients else { return Ok(Known::Nobody) };
        if waits {
            return recipients.awaited(order).await.map_err(|error| internal(&error));
        }
        let mut known = recipients.known(vec![order.to_string()]).await.map_err(|error| internal(&error))?.pop();
        if known == Some(Known::NotYet) && !order.as_str().starts_with("transfer/") {
            known = Some(recipients.awaited(order).await.map_err(|error| internal(&error))?);
        }
        // The paper can do without.
        Ok(known.filter(|known| *known != Known::NotYet).unwrap_or(Known::Nobody))
    }

    /// The code that the desk sends to a pickup's customer. Used when the request names no code.
    pub(super) async fn pickup_code(
        &self,
        request: &Request<StagePickupRequest>,
    ) -> Result<Option<PickupCode>, Status> {
        let StagePickupRequest { node, order_id, code, .. } = request.get_ref();
        let (hosted, ..) = self.admit(request, node).map_err(|reject| to_status(&reject))?;
        let Some(recipients) = hosted.recipients.as_ref().filter(|_| code.is_empty()) else { return Ok(None) };
        if self.is_repeat(request).await? {
            return Ok(None);
        }
        recipients.pickup_code(order_id).await.map_err(|error| internal(&error))
    }

    /// The carrier's label of a parcel, by way of the desk.
    pub(super) async fn carrier_label<T>(
        &self,
        request: &Request<T>,
        node: &str,
        wanted: Wanted,
    ) -> Result<Taken, Status> {
        let (hosted, id, _) = self.admit(request, node).map_err(|reject| to_status(&reject))?;
        match &hosted.recipients {
            Some(recipients) => recipients.label(&id, wanted).await.map_err(|reject| to_status(&reject)),
            None => Ok(Taken::ByNobody),
        }
    }

    /// Adds customers' names to pickups, for a caller who may see customers.
    pub(super) async fn name_pickups<'a, T>(
        &self,
        request: &Request<T>,
        node: &str,
        pickups: impl IntoIterator<Item = &'a mut Pickup>,
    ) -> Result<(), Status> {
        let (hosted, ..) = self.admit(request, node).map_err(|reject| to_status(&reject))?;
        let Some(recipients) = &hosted.recipients else { return Ok(()) };
        let credentials = Credentials::of(request, &self.security).map_err(|reject| to_status(&reject))?;
        if judge(SHOWS_CUSTOMERS, &credentials).is_err() {
            return Ok(());
        }
        let mut pickups: Vec<_> = pickups.into_iter().collect();
        let orders = pickups.iter().map(|pickup| pickup.order_id.clone()).collect();
        // The handover can do without names.
        let known = recipients.known(orders).await.unwrap_or_else(|error| {
            tracing::warn!(node, %error, "names can't be read: pickups are listed without them");
            Vec::new()
        });
        for (pickup, known) in pickups.iter_mut().zip(known) {
            if let Known::Recipient(recipient) = known {
                pickup.recipient_name = recipient.name;
            }
        }
        Ok(())
    }
}

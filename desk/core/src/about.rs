//! Determines which order a fact belongs to, and whether the order's story needs the fact.
//!
//! Many facts name their order. Others name a document that belongs to one (an allocation, a return, a pickup, an exception). The fact that
//! created the document comes earlier in the same feed, and is remembered under the document's name.
//!
//! Must not know: the story's text.

use stockmesh_proto::common::v1::AllocationId as WireId;
use stockmesh_proto::convert;
use stockmesh_proto::feed::v1::entry_body::Fact;

/// Orders that stand for transfers between nodes.
const TRANSFER: &str = "transfer/";

/// The order of a fact.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Of {
    /// By its id.
    Order(String),
    /// Found through a document that an earlier fact named.
    Document(String),
}

/// Subject of a fact.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct About {
    /// Order.
    pub of: Of,
    /// The story needs the fact itself.
    pub tells: bool,
    /// A document that the fact created, which later facts refer to.
    pub begins: Option<String>,
}

/// The subject of a fact of this writer (`node/dc-1`); `None`: no order.
#[must_use]
pub fn about(participant: &str, fact: &Fact) -> Option<About> {
    let own = |kind: &str, id: &str| format!("{participant} {kind} {id}");
    let order = |id: &str| Of::Order(id.to_owned());
    let tells = |of: Of| About { of, tells: true, begins: None };
    let begins = |of: Of, document: String| About { of, tells: true, begins: Some(document) };
    let about = match fact {
        Fact::OrderPlaced(fact) => tells(order(&fact.order.as_ref()?.order_id)),
        Fact::OrderTaxChanged(fact) => tells(order(&fact.order_id)),
        Fact::OrderDeliveryChanged(fact) => tells(order(&fact.order_id)),
        Fact::OrderPromised(fact) => tells(order(&fact.order_id)),
        Fact::OrderLineCancelled(fact) => tells(order(&fact.order_id)),
        Fact::OrderHeld(fact) => tells(order(&fact.order_id)),
        Fact::OrderHoldLifted(fact) => tells(order(&fact.order_id)),
        Fact::RefundCommitted(fact) => tells(order(&fact.order_id)),
        Fact::RefundPaidOffline(fact) => tells(order(&fact.order_id)),
        Fact::AllocationAccepted(fact) => {
            let (of, begins) = (order(&fact.order_id), Some(allocation(&fact.allocation)?));
            About { of, tells: false, begins }
        }
        Fact::ItemPicked(fact) => tells(Of::Document(allocation(&fact.allocation)?)),
        Fact::AllocationDeclined(fact) => tells(Of::Document(allocation(&fact.allocation)?)),
        Fact::ShipmentDispatched(fact) => tells(order(&fact.order_id)),
        Fact::PickupStaged(fact) => begins(order(&fact.order_id), own("pickup", &fact.pickup_id)),
        Fact::PickupClosed(fact) => tells(Of::Document(own("pickup", &fact.pickup_id))),
        Fact::ReturnReceived(fact) => begins(order(&fact.order_id), own("return", &fact.return_id)),
        Fact::ReturnInspected(fact) => tells(Of::Document(own("return", &fact.return_id))),
        Fact::ExceptionRaised(fact) => {
            let of = match fact.document_kind.as_str() {
                "order" => order(&fact.document_id),
                "allocation" => Of::Document(fact.document_id.clone()),
                kind => Of::Document(own(kind, &fact.document_id)),
            };
            begins(of, own("exception", &fact.exception_id))
        }
        Fact::ExceptionResolved(fact) => tells(Of::Document(own("exception", &fact.exception_id))),
        _ => return None,
    };
    // Goods of a till sale name no order.
    let is_none = matches!(&about.of, Of::Order(id) if id.is_empty() || id.starts_with(TRANSFER));
    (!is_none).then_some(about)
}

fn allocation(id: &Option<WireId>) -> Option<String> {
    convert::allocation_id(id, "allocation").ok().map(|id| id.to_string())
}

//! `RegisterNode`: a node joins the network; finance learns which legal entity's books carry its stock.

use std::sync::Arc;

use stockmesh_proto::common::v1::NodeKind;
use stockmesh_proto::convert::{required, specified};
use stockmesh_proto::coordinator::v1::Node;
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::NodeRegistered;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::raft::v1::RegisterNode;
use stockmesh_types::{LegalEntity, NodeId, Reason, Reject};

use super::{Stop, Tx};
use crate::answer::{Answer, Shown};
use crate::cow::CowMap;
use crate::fault::full;
use crate::records::{Marks, NodeFixed, NodeRecord};
use crate::validate::check_node;

impl Tx<'_> {
    pub(super) fn register_node(&mut self, command: &RegisterNode) -> Result<Answer, Stop> {
        let node = required(&command.node, "node")?;
        check_node(node).map_err(|reject| reject.within("node"))?;
        // Epoch and sequence numbers are output only: values from a caller are ignored.
        let Node { node: name, kind, place, legal_entity, costs, .. } = node;
        let kind = specified::<NodeKind>(*kind, "node.kind")?;
        let fixed = NodeFixed {
            kind,
            place: required(place, "node.place")?.clone(),
            legal_entity: LegalEntity::new(legal_entity)?,
            costs: *required(costs, "node.costs")?,
        };
        if let Some(index) = self.state.nodes.find(name) {
            if *self.state.nodes[index].fixed == fixed {
                return Ok(Answer::NodeRegistered { node: Shown::at(index) });
            }
            let message = format!("node {name} is registered with another kind, place, legal entity or costs");
            return Err(Reject::new(Reason::NodeExists, message).field("node").into());
        }
        let id = NodeId::new(name)?;
        let destination = self.state.feeds.add(&format!("node/{id}")).ok_or_else(|| full("feeds"))?;
        let record = NodeRecord {
            id,
            fixed: Arc::new(fixed),
            direction: Arc::default(),
            destination,
            epoch: 0,
            cursor: Head::START,
            marks: Marks::default(),
            ranged: CowMap::default(),
        };
        let index = self.state.nodes.add(record).ok_or_else(|| full("nodes"))?;
        self.await_report(index);
        let fact = NodeRegistered { node: name.clone(), kind: kind.into(), legal_entity: legal_entity.clone() };
        self.emit_finance(&Fact::NodeRegistered(fact));
        Ok(Answer::NodeRegistered { node: Shown::at(index) })
    }
}

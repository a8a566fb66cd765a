//! `RangeItems`: sets the items that a node may handle. The node gets the attributes of these items only, because a million items sent to ten
//! thousand nodes would be ten billion facts.

use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::raft::v1::RangeItems;
use stockmesh_types::{Reason, Reject};

use super::{Stop, Tx};
use crate::answer::Answer;
use crate::validate::MAX_ITEMS;

impl Tx<'_> {
    pub(super) fn range_items(&mut self, command: &RangeItems) -> Result<Answer, Stop> {
        let node = self.state.nodes.known(&command.node, "node")?;
        if command.items.len() > MAX_ITEMS {
            let message = format!("{} items, and one call holds at most {MAX_ITEMS}", command.items.len());
            return Err(Reject::new(Reason::TooManyLines, message).field("items").into());
        }
        let mut items = Vec::with_capacity(command.items.len());
        for (n, item) in command.items.iter().enumerate() {
            items.push(self.state.items.known(item, &format!("items[{n}]"))?);
        }
        let mut ranged = 0;
        for item in items {
            if !self.state.nodes.range(node, item) {
                continue;
            }
            ranged += 1;
            let fact = self.state.item_ranged(item, node);
            let destination = self.state.nodes[node].destination;
            self.emit(destination, Fact::ItemRanged(fact));
        }
        Ok(Answer::ItemsRanged { ranged })
    }
}

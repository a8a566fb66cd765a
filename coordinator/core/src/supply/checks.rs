//! Checks of a document before it is stored. They change nothing, so a dry run gives the same answer as the logged command.

use stockmesh_proto::common::v1::StockKey as WireKey;
use stockmesh_proto::convert;
use stockmesh_proto::coordinator::v1::{PurchaseOrder, PurchaseOrderLine};
use stockmesh_types::{Reason, Reject};

use super::MAX_SUPPLIES;
use crate::State;
use crate::rights::MAX_KEYS_BY_ORDERS;
use crate::validate::{check_purchase_line, check_purchase_order};

impl State {
    /// All problems of a new purchase order, with their paths; only the first problem of each line.
    #[must_use]
    pub fn purchase_order_problems(&self, order: &PurchaseOrder) -> Vec<Reject> {
        let mut problems = Vec::new();
        problems.extend(check_purchase_order(order).err());
        problems.extend(self.supply.purchase_orders.check_new(&order.purchase_order_id).err());
        let node = self.nodes.known(&order.node, "node").map_err(|reject| problems.push(reject)).ok();
        for (n, line) in order.lines.iter().enumerate() {
            let ranged = || node.map_or(Ok(()), |node| self.check_ranged(node, &line.stock_key));
            let problem = check_purchase_line(line).and_then(|()| ranged()).err();
            problems.extend(problem.map(|reject| reject.within(&format!("lines[{n}]"))));
        }
        problems.extend(self.check_room(&order.lines, &[]).err());
        // The shape of the whole names its first wrong line, and so does that line.
        let mut told = std::collections::BTreeSet::new();
        problems.retain(|reject| told.insert((reject.field.clone(), reject.message.clone())));
        problems
    }

    /// Checks that the node may handle a line's item, and that the item has room for the stock key.
    pub(crate) fn check_ranged(&self, node: u32, key: &Option<WireKey>) -> Result<(), Reject> {
        let stock_key = convert::stock_key(key, "stock_key")?;
        let item = self.items.known(stock_key.item.as_str(), "stock_key.item")?;
        if self.nodes[node].ranged.get(&item).is_none() {
            let message = format!("item {} is not ranged at node {}", stock_key.item, self.nodes[node].id);
            return Err(Reject::new(Reason::NotRanged, message).field("stock_key.item"));
        }
        if self.key_index(&stock_key).is_none() {
            self.check_new_keys(item, 1, MAX_KEYS_BY_ORDERS).map_err(|reject| reject.field("stock_key"))?;
        }
        Ok(())
    }

    /// Checks that each stock key has room for the supplies that a document adds.
    pub(crate) fn check_room(&self, lines: &[PurchaseOrderLine], before: &[PurchaseOrderLine]) -> Result<(), Reject> {
        for (n, line) in lines.iter().enumerate() {
            let Some(wanted) = &line.stock_key else { continue };
            let same =
                |lines: &[PurchaseOrderLine]| lines.iter().filter(|other| other.stock_key == line.stock_key).count();
            let new = same(lines).saturating_sub(same(before));
            let known = self.wire_key_index(wanted);
            let fits = known.map_or(new <= MAX_SUPPLIES, |key| self.has_room_for_supply(key, new));
            if !fits {
                let message = format!("item {} would have more than {MAX_SUPPLIES} open supplies", wanted.item);
                return Err(Reject::new(Reason::TooManySupplies, message).field(format!("lines[{n}].stock_key")));
            }
        }
        Ok(())
    }
}

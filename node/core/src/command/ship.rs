//! ShipItems: one parcel of one order leaves, with all or part of its open allocations.
//!
//! Shipping `q` units of an allocation needs `q <= quantity - shipped - cancelled` and `on_hand >= q`. Shipped units consume their promise rights. A
//! substitute is taken from the units that the node retains for itself, and consumes the rights of the goods that it replaces. A parcel to another
//! node is a transfer, and is in transit until it is booked in there.

use std::collections::BTreeSet;

use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{PickupHandover, ShipmentDispatched, ShipmentLine, TransferLine, TransferShipped};
use stockmesh_proto::node::v1::{ShipItemsResponse, Task};
use stockmesh_types::{AllocationId, OrderId, Quantity, Reason, Reject, StockKey};

use crate::allocation::Handling;
use crate::documents::{Document, DocumentKind};
use crate::draft::Draft;
use crate::effects::Answer;
use crate::site::{Condition, TakeRule, UnitGroup};

/// Ships.
#[derive(Clone, Debug, PartialEq)]
pub struct ShipItems {
    /// Shipment number, unique at the node.
    pub shipment_id: OrderId,
    /// Lines, 1 or more, all of one order.
    pub lines: Vec<ShipLine>,
    /// Carrier; may be empty.
    pub carrier: String,
    /// Tracking number; may be empty.
    pub tracking: String,
}

/// Units of one allocation in a shipment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShipLine {
    /// Allocation.
    pub allocation: AllocationId,
    /// Units, positive.
    pub quantity: Quantity,
    /// Goods that leave in place of the allocation's own.
    pub substitute: Option<StockKey>,
    /// Units; none: any.
    pub units: Vec<UnitGroup>,
}

impl ShipLine {
    /// Any units of the allocation's own goods.
    #[must_use]
    pub fn plain(allocation: AllocationId, quantity: Quantity) -> Self {
        Self { allocation, quantity, substitute: None, units: Vec::new() }
    }
}

impl ShipItems {
    /// A parcel as any carrier takes it.
    #[must_use]
    pub fn plain(shipment_id: OrderId, lines: Vec<ShipLine>, carrier: String, tracking: String) -> Self {
        Self { shipment_id, lines, carrier, tracking }
    }

    pub(crate) fn execute(self, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let shipment_id = self.shipment_id.to_string();
        let tasks = self.leave(draft, None)?;
        Ok(Answer::Shipped(ShipItemsResponse { shipment_id, tasks }))
    }

    /// Ships the goods, and returns the updated tasks. `pickup` says who fetched them; `None`: they were sent.
    pub(super) fn leave(self, draft: &mut Draft<'_>, pickup: Option<PickupHandover>) -> Result<Vec<Task>, Reject> {
        let Self { shipment_id, lines, carrier, tracking } = self;
        draft.new_document(DocumentKind::Shipment, &shipment_id, Document::Taken, "shipment_id")?;
        let mut seen = BTreeSet::new();
        let mut order: Option<OrderId> = None;
        let mut handling = Handling::default();
        let mut shipped = Vec::with_capacity(lines.len());
        for (n, line) in lines.iter().enumerate() {
            let at = format!("lines[{n}]");
            if !seen.insert(line.allocation) {
                let message = format!("allocation {} stands twice in the shipment", line.allocation);
                return Err(Reject::new(Reason::DuplicateLine, message).field(at));
            }
            let allocation = draft.allocation(line.allocation).map_err(|reject| reject.within(&at))?;
            let order_id = allocation.order_id.clone();
            handling = allocation.handling.clone();
            let first = order.get_or_insert_with(|| order_id.clone());
            if *first != order_id {
                let message = format!("one shipment is of one order: {first} and {order_id} were given");
                return Err(Reject::new(Reason::MixedOrders, message).field(at));
            }
            check_may_leave(draft, line.allocation, &handling, pickup.as_ref()).map_err(|reject| reject.within(&at))?;
            if handling.is_fetched() && !carrier.is_empty() && draft.meta.audit.is_none() {
                let message = format!(
                    "the customer of order {order_id} fetches the goods here: set them aside with `pickup stage`. Are they to be sent \
                     after all, have the order cancelled and placed anew"
                );
                return Err(Reject::new(Reason::FetchedHere, message).field("carrier"));
            }
            shipped.push(leave(draft, line).map_err(|reject| reject.within(&at))?);
        }
        let shipment_id = shipment_id.to_string();
        draft.say(if handling.transfer_id.is_empty() {
            Fact::ShipmentDispatched(ShipmentDispatched {
                shipment_id,
                order_id: order.map(String::from).unwrap_or_default(),
                lines: shipped,
                carrier,
                tracking,
                pickup,
            })
        } else {
            Fact::TransferShipped(TransferShipped {
                shipment_id,
                transfer_id: handling.transfer_id,
                destination_node: handling.destination_node,
                lines: shipped.into_iter().map(transfer_line).collect(),
                carrier,
                tracking,
            })
        });
        draft.settle();
        lines.iter().map(|line| draft.task(line.allocation)).collect()
    }
}

/// Checks that the work is not on hold, and that staged goods leave only by their handover.
fn check_may_leave(
    draft: &mut Draft<'_>,
    id: AllocationId,
    handling: &Handling,
    pickup: Option<&PickupHandover>,
) -> Result<(), Reject> {
    if draft.meta.audit.is_some() {
        // It has left.
        return Ok(());
    }
    draft.require_not_held(id)?;
    let set_aside = handling.pickup_id.as_str();
    if set_aside.is_empty() || pickup.is_some_and(|pickup| pickup.pickup_id == set_aside) {
        return Ok(());
    }
    let message = format!("the goods are set aside for pickup {set_aside}: hand it over, or expire it");
    Err(Reject::new(Reason::SetAside, message).field("allocation"))
}

fn leave(draft: &mut Draft<'_>, line: &ShipLine) -> Result<ShipmentLine, Reject> {
    let &ShipLine { allocation: id, quantity, ref substitute, ref units } = line;
    let allocation = draft.allocation(id)?;
    if quantity > allocation.left() {
        return Err(exceeds(id, "left", allocation.left(), quantity));
    }
    allocation.ship(quantity);
    let (own, order_line, shipped_total) = (allocation.stock_key.clone(), allocation.line, allocation.shipped);
    let stock_key = match substitute {
        None => own.clone(),
        Some(other) => {
            check_substitute(draft, id, &own, other, quantity)?;
            // The units of the order stay, and no order holds them now: the policy may grant them again.
            draft.review(&own);
            other.clone()
        }
    };
    let rule = match draft.meta.audit {
        // It is recorded after a recovery, and had left before.
        Some(_) => TakeRule::RECORDED,
        None => TakeRule::for_customer(draft.today()),
    };
    let left = draft.take_units(&stock_key, Condition::Sellable, quantity, units, rule)?;
    let left = UnitGroup::to_wire(&left);
    draft.allocation(id)?.note_left(&left);
    draft.cell(&stock_key).ship(quantity);
    // Rights are those of the promised goods, also when others left.
    draft.cell(&own).fulfil(quantity);
    Ok(ShipmentLine {
        allocation: Some(id.into()),
        line: order_line,
        substituted_for: (stock_key != own).then(|| (&own).into()),
        stock_key: Some((&stock_key).into()),
        quantity,
        shipped_total,
        units: left,
    })
}

/// Checks that the order allows a substitute, that the item lists this substitute, and that enough of it is unpromised.
fn check_substitute(
    draft: &mut Draft<'_>,
    id: AllocationId,
    own: &StockKey,
    other: &StockKey,
    quantity: Quantity,
) -> Result<(), Reject> {
    if !draft.allocation(id)?.handling.allow_substitution {
        let message = format!("the order of {id} takes no substitute");
        return Err(Reject::new(Reason::SubstitutionNotAllowed, message).field("substitute"));
    }
    let named = draft
        .item_attributes(&own.item)
        .is_some_and(|known| known.substitutes.iter().any(|s| other.item.as_str() == s));
    let same = StockKey { item: own.item.clone(), ..other.clone() } == *own;
    if !named || !same {
        let message = format!("{other} is not named as a substitute of {own}");
        return Err(Reject::new(Reason::NotASubstitute, message).field("substitute"));
    }
    draft.ranged(&other.item).map_err(|reject| reject.field("substitute.item"))?;
    let cell = draft.cell(other);
    let retained = cell.retained().min(cell.on_hand).max(0);
    if retained < quantity {
        let message = format!("{retained} units of {other} are here and not promised, {quantity} asked");
        return Err(Reject::new(Reason::InsufficientRetained, message).field("quantity"));
    }
    Ok(())
}

fn transfer_line(line: ShipmentLine) -> TransferLine {
    let ShipmentLine { allocation, line, stock_key, quantity, shipped_total, substituted_for: _, units } = line;
    TransferLine { allocation, line, stock_key, quantity, shipped_total, units }
}

pub(super) fn exceeds(id: AllocationId, what: &str, left: Quantity, asked: Quantity) -> Reject {
    let message = format!("allocation {id} has {} units {what}, {asked} asked", left.max(0));
    Reject::new(Reason::ExceedsAllocation, message).field("quantity")
}

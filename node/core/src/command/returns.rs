//! ReceiveReturn and InspectReturn: a customer's goods are received, wait for inspection, and get a disposition.
//!
//! Goods of any order are accepted. For a known sale or shipment, the returned units may not exceed the units that left. Goods of an unknown sale or
//! shipment are accepted because they are already here, and the fact marks them as not yet compared. Units that differ from the units that left are
//! flagged ([`super::compare`]).
//!
//! Units that go back on sale need their lot and serial number. The node grants promise rights for them by its usual policy. Units to be refurbished,
//! liquidated or sent back to the supplier are set aside until [`super::disposition`] records their outcome.
//!
//! Must not know: the customer's right to return goods; finance and the coordinator judge that.

use stockmesh_proto::common::v1 as common;
use stockmesh_proto::feed::v1 as feed;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{BoughtHere, Disposition};
use stockmesh_proto::node::v1::{InspectReturnResponse, ReceiveReturnResponse};
use stockmesh_types::{AllocationId, ExceptionCode, NodeId, OrderId, Quantity, Reason, Reject, StockKey};

use super::compare;
use crate::documents::{Document, DocumentKind, OrderLine, ReturnDocument};
use crate::draft::Draft;
use crate::effects::Answer;
use crate::site::{Condition, UnitGroup};

/// Takes a customer's goods back.
#[derive(Clone, Debug, PartialEq)]
pub struct ReceiveReturn {
    /// Return number, unique at the node.
    pub return_id: OrderId,
    /// Where the goods were bought.
    pub bought_on: BoughtOn,
    /// Goods.
    pub stock_key: StockKey,
    /// Base units, positive.
    pub quantity: Quantity,
    /// Papers, units and reason, where they are known.
    pub origin: Origin,
}

/// The document that goods were bought on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BoughtOn {
    /// A line of an order.
    Order {
        /// Order.
        order_id: OrderId,
        /// Line.
        line: u32,
    },
    /// A counter sale.
    Sale {
        /// Till document.
        sale_id: OrderId,
        /// Node of the till.
        node: NodeId,
    },
    /// A counter sale that a till claims. The goods are not compared with the sale.
    Said {
        /// Till document.
        sale_id: OrderId,
        /// Node of the till.
        node: NodeId,
    },
    /// Nobody can say.
    Unproven,
}

/// Papers, units and reason of goods that come back.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Origin {
    /// Return authorisation; may be empty.
    pub authorisation_id: String,
    /// Shipment that brought them to the customer; may be empty.
    pub shipment_id: String,
    /// Node of that shipment.
    pub shipment_node: String,
    /// Units by lot and serial number, where known.
    pub units: Vec<common::UnitGroup>,
    /// Reason code from the list; may be empty.
    pub reason_code: String,
    /// Currency of the refund for goods without a receipt; empty: no refund.
    pub currency_code: String,
    /// Line of the counter sale, from 1; 0: not known.
    pub sale_line: u32,
}

impl ReceiveReturn {
    pub(super) fn execute(self, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let (return_id, stock_key) = (self.return_id.to_string(), self.stock_key.clone());
        let bought_on = self.bought_on.clone();
        let (bought_here, exception_id) = receive(draft, self)?;
        if let BoughtOn::Sale { sale_id, node } = bought_on
            && bought_here == BoughtHere::Unknown
            && node == *draft.node()
        {
            tell_unknown_sale(draft, &sale_id, &node);
        }
        let level = Some(draft.level(&stock_key));
        Ok(Answer::ReturnReceived(ReceiveReturnResponse { return_id, level, exception_id }))
    }
}

/// Raises an exception: an unknown sale of this node was returned, or money was paid for a sale unknown here.
pub(super) fn tell_unknown_sale(draft: &mut Draft<'_>, sale_id: &OrderId, node: &NodeId) -> String {
    let words = format!("goods came back of till document {sale_id} of {node}, which is not known here");
    draft.except(ExceptionCode::ReturnFraudSuspected, None, 0, "sale", sale_id.as_str(), words)
}

/// Books returned goods in; returns how they compare with the units that left, and the exception for a difference.
pub(super) fn receive(draft: &mut Draft<'_>, command: ReceiveReturn) -> Result<(BoughtHere, String), Reject> {
    let ReceiveReturn { return_id, bought_on, stock_key, quantity, origin } = command;
    let Origin { authorisation_id, shipment_id, shipment_node, units, reason_code, currency_code, sale_line } = origin;
    let without_receipt = bought_on == BoughtOn::Unproven;
    let document = ReturnDocument::new(stock_key.clone(), quantity, None);
    draft.new_document(DocumentKind::Return, &return_id, Document::Return(document), "return_id")?;
    draft.ranged(&stock_key.item).map_err(|reject| reject.field("stock_key.item"))?;
    draft.fits(&stock_key, quantity)?;
    let (mut bought_here, mut exception_id) = (BoughtHere::Unknown, String::new());
    let mut of_work = Vec::new();
    let (order_id, line, sale_id, sale_node) = match bought_on {
        BoughtOn::Order { order_id, line } => {
            if (shipment_node.is_empty() || shipment_node == draft.node().as_str())
                && let Some(work) = returned_of_order(draft, &order_id, line, &stock_key, quantity)?
            {
                (bought_here, of_work) = (BoughtHere::Compared, work);
            }
            (order_id.into(), line, String::new(), String::new())
        }
        BoughtOn::Sale { sale_id, node } => {
            bought_here = returned_of_sale(draft, (&sale_id, sale_line), &node, &stock_key, quantity)?;
            if let Some(words) = compare::stranger_to_sale(draft, (&sale_id, &node), &stock_key, &units) {
                let code = ExceptionCode::ReturnFraudSuspected;
                exception_id = draft.except(code, Some(&stock_key), quantity, "sale", sale_id.as_str(), words);
            }
            (String::new(), sale_line, sale_id.into(), node.into())
        }
        BoughtOn::Said { sale_id, node } => (String::new(), 0, sale_id.into(), node.into()),
        BoughtOn::Unproven => (String::new(), 0, String::new(), String::new()),
    };
    let known = groups(&units, quantity)?;
    draft.only_tracked(&stock_key, &known)?;
    let bought_on = (bought_here == BoughtHere::Compared && !order_id.is_empty())
        .then(|| OrderLine { order_id: order_id.clone(), line });
    let stranger = bought_on.as_ref().and_then(|bought_on| compare::stranger(draft, bought_on, &known));
    if stranger.is_some() {
        // Units that left are still with the customer, and may come back.
        bought_here = BoughtHere::OtherUnits;
    } else {
        for (id, units) in of_work {
            draft.allocation(id)?.take_back(units);
        }
    }
    draft.put_units(&stock_key, Condition::ReturnPending, &known)?;
    draft.cell(&stock_key).receive_return(quantity);
    draft.say(Fact::ReturnReceived(feed::ReturnReceived {
        return_id: return_id.to_string(),
        order_id,
        line,
        stock_key: Some((&stock_key).into()),
        quantity,
        sale_id,
        sale_node,
        authorisation_id,
        shipment_id,
        shipment_node,
        units,
        bought_here: bought_here.into(),
        without_receipt,
        currency_code,
        reason_code,
    }));
    if let Some(bought_on) = bought_on {
        if let Some(stranger) = stranger {
            exception_id = compare::tell(draft, &return_id, &bought_on, (&stock_key, quantity), &stranger);
        }
        let document = ReturnDocument::new(stock_key, quantity, Some(bought_on));
        draft.put_document(DocumentKind::Return, &return_id, Document::Return(document));
    }
    Ok((bought_here, exception_id))
}

/// Counts returned goods against a sale. If the sale is on record here, they may not exceed the units sold. The sale can no longer be voided, and a
/// voided sale has no goods to return.
fn returned_of_sale(
    draft: &mut Draft<'_>,
    (sale_id, line): (&OrderId, u32),
    node: &NodeId,
    stock_key: &StockKey,
    quantity: Quantity,
) -> Result<BoughtHere, Reject> {
    if node != draft.node() {
        return Ok(BoughtHere::Unknown);
    }
    let Some(Document::Sale(mut sale)) = draft.document(DocumentKind::Sale, sale_id) else {
        return Ok(BoughtHere::Unknown);
    };
    if sale.voided {
        let message = format!("sale {sale_id} is voided: its goods never left");
        return Err(Reject::new(Reason::SaleIsVoided, message).field("sale_id"));
    }
    let is_known = sale.is_known();
    if is_known {
        sale.take_back(stock_key, line, quantity)?;
    }
    sale.returned = true;
    draft.put_document(DocumentKind::Sale, sale_id, Document::Sale(sale));
    Ok(if is_known { BoughtHere::Compared } else { BoughtHere::Unknown })
}

/// Counts returned goods against an order line. They must be the same goods or a permitted substitute, and at most the units that this node shipped.
/// Returns the allocation that shipped them; `None`: another node shipped them.
fn returned_of_order(
    draft: &Draft<'_>,
    order_id: &OrderId,
    line: u32,
    stock_key: &StockKey,
    quantity: Quantity,
) -> Result<Option<Vec<(AllocationId, Quantity)>>, Reject> {
    let mut work = compare::work_of_line(draft, order_id, line);
    if work.iter().all(|(_, known)| known.shipped == 0) {
        // Another node shipped them: the coordinator, which knows the whole line, compares.
        return Ok(None);
    }
    work.retain(|(_, known)| {
        let attributes = draft.item_attributes(&known.stock_key.item).filter(|_| known.handling.allow_substitution);
        let substitutes = attributes.map_or(&[][..], |attributes| &attributes.substitutes);
        known.stock_key.item == stock_key.item || substitutes.iter().any(|other| stock_key.item.as_str() == other)
    });
    let shipped: Quantity = work.iter().map(|(_, known)| known.shipped).sum();
    let back: Quantity = work.iter().map(|(_, known)| known.returned).sum();
    if quantity > shipped - back {
        let message = format!(
            "{shipped} units of {} left here on line {line} of order {order_id}, {back} came back, and {quantity} more are \
             given: for those that another node shipped, name its shipment",
            stock_key.item
        );
        return Err(Reject::new(Reason::ExceedsReturnable, message).field("quantity"));
    }
    let mut left = quantity;
    let of_work = work.into_iter().map(|(id, known)| {
        let here = left.min(known.shipped - known.returned);
        left -= here;
        (id, here)
    });
    Ok(Some(of_work.filter(|(_, here)| *here > 0).collect()))
}

/// Decides the disposition of returned goods.
#[derive(Clone, Debug, PartialEq)]
pub struct InspectReturn {
    /// Number of the inspection, unique at the node.
    pub inspection_id: OrderId,
    /// Return.
    pub return_id: OrderId,
    /// Base units, positive.
    pub quantity: Quantity,
    /// Disposition.
    pub disposition: Disposition,
    /// Units by lot and serial number, where known.
    pub units: Vec<common::UnitGroup>,
}

impl InspectReturn {
    pub(super) fn execute(self, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let stock_key = inspect(draft, self)?;
        draft.settle();
        Ok(Answer::ReturnInspected(InspectReturnResponse { level: Some(draft.level(&stock_key)) }))
    }
}

/// A return of this node.
///
/// # Errors
/// [`Reason::UnknownReturn`].
pub(super) fn known_return(draft: &Draft<'_>, return_id: &OrderId) -> Result<ReturnDocument, Reject> {
    match draft.document(DocumentKind::Return, return_id) {
        Some(Document::Return(returned)) => Ok(returned),
        _ => {
            let message = format!("node {} has no return {return_id}", draft.node());
            Err(Reject::new(Reason::UnknownReturn, message).field("return_id"))
        }
    }
}

/// Inspects returned goods, and returns the inspected units.
pub(super) fn inspect(draft: &mut Draft<'_>, command: InspectReturn) -> Result<StockKey, Reject> {
    let InspectReturn { inspection_id, return_id, quantity, disposition, units } = command;
    draft.new_document(DocumentKind::Inspection, &inspection_id, Document::Taken, "inspection_id")?;
    let mut returned = known_return(draft, &return_id)?;
    let stock_key = returned.stock_key.clone();
    let left = returned.quantity - returned.inspected;
    if quantity > left {
        let message = format!("return {return_id} has {left} units to inspect, {quantity} asked");
        return Err(Reject::new(Reason::ExceedsReturn, message).field("quantity"));
    }
    let named = if units.is_empty() { Vec::new() } else { groups(&units, quantity)? };
    draft.only_tracked(&stock_key, &named)?;
    if let (Some(bought_on), Disposition::Resale | Disposition::Refurbish) = (&returned.bought_on, disposition) {
        compare::may_be_sold_again(draft, &return_id, bought_on, &named)?;
    }
    let taken = draft.take_as_said(&stock_key, Condition::ReturnPending, quantity, &named)?;
    let numbered = draft.site.numbered(&stock_key, Condition::ReturnPending);
    if numbered > draft.cell(&stock_key).return_pending {
        let message = format!("{} has serial numbers: name the {quantity} that are meant", stock_key.item);
        return Err(Reject::new(Reason::SerialsRequired, message).field("units"));
    }
    match disposition {
        Disposition::Resale => {
            draft.may_be_sold(&stock_key, &taken)?;
            draft.put_units(&stock_key, Condition::Sellable, &taken)?;
        }
        Disposition::WriteOff => draft.cell(&stock_key).dispose(quantity),
        Disposition::Refurbish | Disposition::Liquidate | Disposition::ReturnToVendor => {
            draft.cell(&stock_key).set_aside(quantity);
        }
        Disposition::Unspecified => {
            return Err(Reject::new(Reason::UnspecifiedEnum, "disposition is not stated").field("disposition"));
        }
    }
    returned.inspect(quantity, disposition);
    draft.put_document(DocumentKind::Return, &return_id, Document::Return(returned));
    draft.say(Fact::ReturnInspected(feed::ReturnInspected {
        return_id: return_id.to_string(),
        stock_key: Some((&stock_key).into()),
        quantity,
        disposition: disposition.into(),
        inspection_id: inspection_id.to_string(),
        units: UnitGroup::to_wire(&taken),
    }));
    Ok(stock_key)
}

/// The named units, or else `quantity` plain units, because customers don't know lots.
///
/// # Errors
/// A reject for an invalid group, and [`Reason::UnitsMismatch`].
pub(super) fn groups(units: &[common::UnitGroup], quantity: Quantity) -> Result<Vec<UnitGroup>, Reject> {
    let mut named = UnitGroup::of_wire(units, "units")?;
    UnitGroup::fill(&mut named, quantity)?;
    Ok(if named.is_empty() { vec![UnitGroup::plain(quantity)] } else { named })
}

//! FollowCoordinator: applies a fact of the coordinator's feed to this node, exactly once.
//!
//! The feed already delivers each fact once and in order. Cheap checks are a second guard against promising a unit twice. An allocation id is
//! accepted only once. A cumulative counter keeps the highest value received. A fact from an older incarnation of the coordinator group is refused;
//! each restore of the group begins a new incarnation. Work that exceeds the rights granted by this node halts the feed.

use stockmesh_proto::common::v1 as common;
use stockmesh_proto::convert;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{
    AllocationAccepted, AllocationOpened, CancellationAnswered, GrantPolicySet, InboundAnnounced, InboundClaimed,
    InboundClosed, RefundDecided, ReturnAuthorised, RightsReturned, SaleRefund, grant_policy_set,
};
use stockmesh_types::{
    AllocationId, Epoch, Incarnation, ItemId, OrderId, Quantity, Reason, Reject, StockKey, quantity,
};

use super::{missing, refund, sale_refund};
use crate::allocation::{Allocation, Handling};
use crate::draft::Draft;
use crate::effects::Answer;
use crate::item::Item;
use crate::policy::{PolicyScope, SetPolicy};
use crate::site::count_hold::is_held;

/// A fact of the coordinator's feed.
#[derive(Clone, Debug, PartialEq)]
pub struct CoordinatorFact {
    /// Incarnation of the group that wrote it.
    pub incarnation: Incarnation,
    /// Content.
    pub work: Work,
}

/// Content of a coordinator's fact for a node.
#[derive(Clone, Debug, PartialEq)]
pub enum Work {
    /// The item may be handled here.
    RangeItem {
        /// Item.
        item: ItemId,
        /// Description and weight.
        details: Item,
    },
    /// Work.
    Open {
        /// Allocation.
        id: AllocationId,
        /// Epoch that the allocation was made in.
        epoch: Epoch,
        /// Order.
        order_id: OrderId,
        /// Order line.
        line: u32,
        /// Goods to ship.
        stock_key: StockKey,
        /// Base units.
        quantity: Quantity,
        /// Destination.
        ship_to: Option<common::Place>,
        /// Handling.
        handling: Handling,
    },
    /// Cancel unshipped units.
    Cancel {
        /// Allocation.
        id: AllocationId,
        /// Cumulative units that should be cancelled.
        requested_total: Quantity,
    },
    /// Goods are expected.
    Announce(Box<InboundAnnounced>),
    /// No more goods are expected.
    CloseInbound(InboundClosed),
    /// Claims on a line of an expected receipt changed.
    ClaimInbound(InboundClaimed),
    /// Units to keep for the counter.
    SetPolicy(PolicyScope, SetPolicy),
    /// The answer to a refund that was asked for.
    DecideRefund(RefundDecided),
    /// Another node refunds goods that this node sold.
    JudgeRefund(Box<SaleRefund>),
    /// A return authorisation was issued or ended. The node stores nothing: it accepts returns with or without an authorisation, and the coordinator
    /// shows the authorisations.
    NoteAuthorisation,
    /// Rights given back.
    TakeBackRights {
        /// Epoch that the counter belongs to.
        epoch: Epoch,
        /// Cell.
        stock_key: StockKey,
        /// Cumulative units returned.
        returned_total: Quantity,
    },
}

/// The largest cumulative count that a fact may name, so that sums stay well within 64 bits.
const MAX_TOTAL: Quantity = 1_000_000_000_000_000;

fn total(value: Quantity, field: &str) -> Result<Quantity, Reject> {
    if (0..=MAX_TOTAL).contains(&value) {
        return Ok(value);
    }
    Err(Reject::new(Reason::InvalidValue, format!("{field} is {value}, and must be 0 to {MAX_TOTAL}")).field(field))
}

impl Work {
    /// Reads a fact as it came over the feed.
    ///
    /// # Errors
    /// A reject that names the invalid field. [`Reason::UnknownFact`] for a fact that is not meant for nodes, because a consumer never skips a fact.
    pub fn from_fact(fact: Option<&Fact>) -> Result<Self, Reject> {
        match fact {
            Some(Fact::ItemRanged(ranged)) => Ok(Self::RangeItem {
                item: ItemId::new(&ranged.item)?,
                details: Item {
                    description: ranged.description.clone(),
                    weight_grams: ranged.weight_grams,
                    attributes: ranged.attributes.clone(),
                    version: ranged.version,
                    sold_at_counter: ranged.sold_at_counter,
                    never_promised: ranged.never_promised,
                    local_codes: Vec::new(),
                },
            }),
            Some(Fact::AllocationOpened(opened)) => Self::opened(opened),
            Some(Fact::CancellationRequested(cancel)) => Ok(Self::Cancel {
                id: convert::allocation_id(&cancel.allocation, "allocation")?,
                requested_total: quantity::positive(cancel.requested_total, "requested_total")?,
            }),
            Some(Fact::InboundAnnounced(announced)) => Ok(Self::Announce(Box::new(announced.clone()))),
            Some(Fact::InboundClosed(closed)) => Ok(Self::CloseInbound(closed.clone())),
            Some(Fact::InboundClaimed(claimed)) => Ok(Self::ClaimInbound(claimed.clone())),
            Some(Fact::RefundDecided(decided)) => Ok(Self::DecideRefund(decided.clone())),
            Some(Fact::ReturnAuthorised(ReturnAuthorised { sale: Some(sale), .. })) => {
                Ok(Self::JudgeRefund(Box::new(sale.clone())))
            }
            Some(Fact::ReturnAuthorised(_) | Fact::ReturnAuthorisationClosed(_)) => Ok(Self::NoteAuthorisation),
            Some(Fact::RightsReturned(RightsReturned { epoch, stock_key, returned_total })) => {
                Ok(Self::TakeBackRights {
                    epoch: Epoch(*epoch),
                    stock_key: convert::stock_key(stock_key, "stock_key")?,
                    returned_total: total(*returned_total, "returned_total")?,
                })
            }
            Some(Fact::GrantPolicySet(set)) => {
                let GrantPolicySet { items, floor, walk_in_reserve, version } = set;
                let scope = match items {
                    Some(grant_policy_set::Items::StockKey(key)) => {
                        PolicyScope::Key(convert::stock_key(&Some(key.clone()), "stock_key")?)
                    }
                    Some(grant_policy_set::Items::Segment(segment)) => PolicyScope::Segment(segment.clone()),
                    None => {
                        let message = "segment or stock_key is missing";
                        return Err(Reject::new(Reason::MissingField, message).field("items"));
                    }
                };
                let floor = total(*floor, "floor")?;
                let walk_in_reserve = total(*walk_in_reserve, "walk_in_reserve")?;
                Ok(Self::SetPolicy(scope, SetPolicy { floor, walk_in_reserve, version: *version }))
            }
            _ => Err(Reject::new(Reason::UnknownFact, "a fact that this node does not know: update the node")),
        }
    }

    fn opened(opened: &AllocationOpened) -> Result<Self, Reject> {
        Ok(Self::Open {
            id: convert::allocation_id(&opened.allocation, "allocation")?,
            epoch: Epoch(opened.epoch),
            order_id: OrderId::new(&opened.order_id)?,
            line: opened.line,
            stock_key: convert::stock_key(&opened.stock_key, "stock_key")?,
            quantity: quantity::positive(opened.quantity, "quantity")?,
            ship_to: opened.ship_to.clone(),
            handling: Handling {
                transfer_id: opened.transfer.as_ref().map(|to| to.transfer_id.clone()).unwrap_or_default(),
                destination_node: opened.transfer.as_ref().map(|to| to.destination_node.clone()).unwrap_or_default(),
                allow_substitution: opened.allow_substitution,
                plan: opened.plan.clone(),
                ..Handling::default()
            },
        })
    }
}

impl CoordinatorFact {
    pub(crate) fn execute(self, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { incarnation, work } = self;
        let known = draft.meta.incarnation;
        if incarnation < known {
            let message = format!("incarnation {incarnation} of the group is over: {known} was met");
            return Err(Reject::new(Reason::StaleIncarnation, message));
        }
        draft.meta.incarnation = incarnation;
        match work {
            Work::RangeItem { item, details } => {
                let local_codes = draft.state().item(&item).map(|known| known.local_codes.clone()).unwrap_or_default();
                draft.put_item(item, Item { local_codes, ..details });
            }
            Work::Open { id, epoch, order_id, line, stock_key, quantity, ship_to, handling } => {
                check_epoch(draft, epoch)?;
                let work = Opened { order_id, line, stock_key, quantity, ship_to, handling };
                work.accept(draft, id)?;
            }
            Work::SetPolicy(scope, policy) => draft.set_policy(scope, policy),
            Work::NoteAuthorisation => {}
            Work::DecideRefund(decided) => refund::decided(draft, &decided)?,
            Work::JudgeRefund(sale) => sale_refund::judge(draft, *sale),
            Work::Cancel { id, requested_total } => cancel(draft, id, requested_total)?,
            Work::Announce(announced) => super::inbound::announce(draft, *announced)?,
            Work::CloseInbound(closed) => super::inbound::closed_by_coordinator(draft, &closed)?,
            Work::ClaimInbound(claimed) => super::inbound::claimed(draft, &claimed)?,
            Work::TakeBackRights { epoch, stock_key, returned_total } => {
                // A counter of an epoch that is over says nothing about this one.
                if epoch < draft.state().identity().epoch {
                    return Ok(Answer::Done);
                }
                check_epoch(draft, epoch)?;
                take_back(draft, &stock_key, returned_total)?;
            }
        }
        Ok(Answer::Done)
    }
}

fn check_epoch(draft: &Draft<'_>, epoch: Epoch) -> Result<(), Reject> {
    let own = draft.state().identity().epoch;
    if epoch == own {
        return Ok(());
    }
    Err(Reject::new(Reason::StaleEpoch, format!("made against epoch {epoch}, and the node is in epoch {own}")))
}

struct Opened {
    order_id: OrderId,
    line: u32,
    stock_key: StockKey,
    quantity: Quantity,
    ship_to: Option<common::Place>,
    handling: Handling,
}

impl Opened {
    fn accept(self, draft: &mut Draft<'_>, id: AllocationId) -> Result<(), Reject> {
        // An id is accepted once, even with other content.
        if draft.knows_allocation(id) {
            return Ok(());
        }
        let Self { order_id, line, stock_key, quantity, ship_to, handling } = self;
        let cell = draft.cell(&stock_key);
        let covered = cell.outstanding() - cell.open;
        if quantity > covered {
            let message = format!(
                "allocation {id} is for {quantity} units of {stock_key}, and rights for {covered} are outstanding: \
                 the coordinator promised more than this node granted"
            );
            return Err(Reject::new(Reason::InsufficientRights, message));
        }
        cell.take_on(quantity);
        draft.meta.accepted += 1;
        let (time, number) = (draft.meta.time, draft.meta.accepted);
        let mut allocation = Allocation::taken_on(order_id.clone(), line, stock_key.clone(), quantity, time, number);
        allocation.describe(ship_to, handling);
        draft.put_allocation(id, allocation);
        draft.say(Fact::AllocationAccepted(AllocationAccepted {
            allocation: Some(id.into()),
            order_id: order_id.to_string(),
            line,
            stock_key: Some((&stock_key).into()),
            quantity,
        }));
        Ok(())
    }
}

/// Cancels unshipped units up to a cumulative amount, and answers with the amount asked.
pub(crate) fn cancel(draft: &mut Draft<'_>, id: AllocationId, requested_total: Quantity) -> Result<(), Reject> {
    let allocation = draft.allocation(id)?;
    let more = (requested_total - allocation.cancelled).clamp(0, allocation.left());
    allocation.cancel(more, 0);
    let (cancelled_total, lost_total) = (allocation.cancelled, allocation.lost);
    let stock_key = allocation.stock_key.clone();
    draft.cell(&stock_key).cancel(more);
    draft.say(Fact::CancellationAnswered(CancellationAnswered {
        allocation: Some(id.into()),
        requested_total,
        cancelled_total,
        lost_total,
    }));
    if more > 0 && draft.meta.audit.is_none() && is_held(&draft.site, &stock_key) {
        missing::recall_free(draft, &stock_key);
    }
    Ok(())
}

fn take_back(draft: &mut Draft<'_>, stock_key: &StockKey, returned_total: Quantity) -> Result<(), Reject> {
    if draft.cell(stock_key).note_return() {
        draft.review(stock_key);
    }
    let cell = draft.cell(stock_key);
    let more = returned_total - cell.returned;
    if more <= 0 {
        // A repeated total answers a recall: no units are free.
        cell.end_recall();
        return Ok(());
    }
    if more > cell.outstanding() - cell.open {
        let message = format!(
            "{returned_total} rights on {stock_key} returned in all, more than are outstanding and not bound by open work"
        );
        return Err(Reject::new(Reason::InsufficientRights, message));
    }
    cell.take_rights_back(returned_total);
    cell.end_recall();
    Ok(())
}

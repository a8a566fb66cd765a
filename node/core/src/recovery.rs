//! The node's side of a recovery. The node first replays the facts that its store has lost. It then begins a new epoch (a new run of its feed) with
//! the rights and work in the coordinator's [`Welcome`]. Finally, people audit stock and shipments.
//!
//! ```text
//!   replay (facts of the old epoch that others kept) ──> begin_epoch (Welcome) ──> audit: shipments, counts ──> EndRecovery
//! ```
//!
//! During the audit ([`Meta::audit`](crate::Meta::audit)) the node sells, grants and ships nothing. It reports no shortfall either, because counts
//! are still going on. `EndRecovery` answers the open cancellation requests, reports shortfalls, and opens the node.
//!
//! Must not know: the services that kept old facts, the transport of a welcome.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{AdjustReason, EntryBody, EpochOpened, FeedPosition, StockAdjusted};
use stockmesh_types::{AllocationId, Epoch, LogTime, OrderId, Quantity, Reject, RequestId, StockKey};

use crate::allocation::Allocation;
use crate::archive::Archive;
use crate::cell::Cell;
use crate::change::Change;
pub use crate::command::{AuditShipment, AuditStock, EndRecovery};
use crate::command::{CoordinatorFact, Work, fit_held};
use crate::documents::{Document, DocumentKind};
use crate::draft::Draft;
use crate::effects::{Answer, Context, Effects};
use crate::fold::{Base, Fold, FoldError};
pub use crate::meta::Audit;
use crate::outbound::{Hold, OutboundKey, OutboundValue};
use crate::request_stamp::BodyHash;
use crate::site::Condition;
use crate::state::NodeState;

/// Rights, work and facts with which a node begins an epoch.
#[derive(Clone, Debug, PartialEq)]
pub struct Welcome {
    /// Recovery, a UUID.
    pub recovery_id: String,
    /// The epoch that begins.
    pub epoch: Epoch,
    /// Epoch that is over.
    pub sealed_epoch: Epoch,
    /// Its last entry.
    pub sealed: FeedPosition,
    /// First entry of the old epoch that no service holds any more; 0: none.
    pub lost_from_seq: u64,
    /// Facts still in force: items, policy.
    pub standing: Vec<CoordinatorFact>,
    /// Rights.
    pub cells: Vec<WelcomeCell>,
    /// Allocations, including closed ones. Settled ones may be left out: see [`NodeState::is_settled`].
    pub work: Vec<WelcomeWork>,
}

/// Rights on a cell at the start of an epoch, base units.
#[derive(Clone, Debug, PartialEq)]
pub struct WelcomeCell {
    /// Cell.
    pub stock_key: StockKey,
    /// Cumulative rights granted.
    pub granted: Quantity,
    /// Cumulative rights returned.
    pub returned: Quantity,
    /// Shortfall that was reported last.
    pub shortfall: Quantity,
}

/// An allocation with its progress, as the coordinator knows it.
#[derive(Clone, Debug, PartialEq)]
pub struct WelcomeWork {
    /// The allocation's opening fact, in the new epoch.
    pub opened: CoordinatorFact,
    /// Id.
    pub id: AllocationId,
    /// Cumulative units shipped.
    pub shipped: Quantity,
    /// Cumulative units cancelled.
    pub cancelled: Quantity,
    /// Cumulative units lost.
    pub lost: Quantity,
    /// Cumulative units that the node was asked to cancel.
    pub requested: Quantity,
}

impl WelcomeWork {
    /// Units that left while the node counted as lost, and that the coordinator still asks back.
    fn unheard(&self, known: &Allocation) -> Quantity {
        let open = known.quantity - self.shipped - self.cancelled;
        if self.requested < self.cancelled + open { 0 } else { (known.shipped - self.shipped).min(open).max(0) }
    }
}

struct Present<'a> {
    state: &'a NodeState,
    archive: &'a dyn Archive,
}

impl Base for Present<'_> {
    fn cell(&self, key: &StockKey) -> Cell {
        self.state.cell(key).copied().unwrap_or_default()
    }

    fn allocation(&self, id: AllocationId) -> Option<Allocation> {
        self.state.open_allocation(id).cloned().or_else(|| self.archive.allocation(id))
    }

    fn document(&self, kind: DocumentKind, id: &OrderId) -> Option<Document> {
        self.archive.document(kind, id)
    }
}

/// Outcome of a replay.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Replayed {
    /// Key values.
    pub changes: Vec<Change>,
    /// Names of facts whose effect on stock could not be applied. The audit's counts decide instead.
    pub passed_over: BTreeSet<&'static str>,
}

impl NodeState {
    /// Applies facts of the old history that other services kept. Rights are not corrected, because the Welcome restates them.
    ///
    /// # Errors
    /// [`FoldError`].
    pub fn replay(&mut self, bodies: &[EntryBody], archive: &dyn Archive) -> Result<Replayed, FoldError> {
        let mut meta = self.meta();
        let mut fold = Fold::new(Present { state: self, archive }, meta.accepted);
        for body in bodies {
            fold.hear(body)?;
            meta.time = meta.time.max(LogTime(body.time_ms));
        }
        meta.accepted = fold.accepted();
        // A request that the facts name had its effect, however far ahead the clock was that drew its id.
        let asked: BTreeSet<RequestId> =
            bodies.iter().filter_map(|body| RequestId::new(&body.request_id).ok()).collect();
        let asked: Vec<RequestId> = asked.into_iter().filter(|id| archive.request(*id).is_none()).collect();
        meta.requests += asked.len() as u64;
        // Until the Welcome, counters of rights stay unchanged.
        meta.audit = Some(Audit::default());
        let passed_over = fold.passed_over().clone();
        let mut changes = vec![Change::Meta(meta)];
        changes.extend(asked.into_iter().map(|id| Change::Request(id, BodyHash::LOST, Vec::new())));
        changes.extend(fold.holds().iter().map(|(order, reason)| {
            let hold = reason.clone().map(|reason| OutboundValue::Hold(Hold { reason }));
            Change::Outbound(OutboundKey::Hold(order.clone()), hold)
        }));
        for change in fold.into_changes() {
            match &change {
                Change::Allocation(id, allocation) => {
                    changes.extend(self.index_changes(*id, allocation));
                }
                // Facts of the counters do not state bins and lots of these units: people count them.
                Change::Cell(key, cell) if !same_units(self.cell(key), cell) => {
                    changes.extend(self.site().forget_units(key).into_iter().map(Change::Site));
                }
                _ => {}
            }
            changes.push(change);
        }
        changes.iter().cloned().for_each(|change| self.absorb(change));
        Ok(Replayed { changes, passed_over })
    }

    /// Whether an allocation of a Welcome is closed here, and leaves nothing for the new epoch to do. Nearly all of a node's history is settled,
    /// so only the rest need stay in memory.
    #[must_use]
    pub fn is_settled(&self, work: &WelcomeWork, archive: &dyn Archive) -> bool {
        self.settled(work, archive).is_some()
    }

    fn settled(&self, work: &WelcomeWork, archive: &dyn Archive) -> Option<Allocation> {
        let known = archive.allocation(work.id).filter(|known| known.left() == 0)?;
        let agrees = work.shipped <= known.shipped
            && work.unheard(&known) == 0
            && work.cancelled == known.cancelled
            && work.lost <= known.lost;
        // A replay closes work, and leaves its hold, wave and pickup to the new epoch.
        let pickup = OrderId::new(&known.handling.pickup_id).ok().map(OutboundKey::Pickup);
        let keys = [OutboundKey::Hold(known.order_id.clone()), OutboundKey::Wave(known.handling.wave)];
        let is_tidy = keys.into_iter().chain(pickup).all(|key| self.outbound().get(&key).is_none());
        (agrees && is_tidy).then_some(known)
    }

    /// Adds destination and handling to a settled allocation, because replayed facts lack them. `None`: there is nothing to add.
    #[must_use]
    pub fn describe_settled(&self, work: WelcomeWork, archive: &dyn Archive) -> Option<Change> {
        // Only a replay records in the store that a recovery is under way. Any other write would move the marker back to a stale store.
        self.meta().audit.filter(|audit| !audit.begun)?;
        let known = self.settled(&work, archive)?;
        let Work::Open { ship_to, handling, .. } = work.opened.work else { return None };
        let mut described = known.clone();
        described.describe(ship_to, handling);
        (described != known).then_some(Change::Allocation(work.id, described))
    }

    /// Begins a new epoch with the coordinator's Welcome. The effects become durable in one batch, as the first entries
    /// of a new feed.
    ///
    /// # Errors
    /// A reject for invalid content.
    pub fn begin_epoch(
        &mut self,
        context: &Context,
        welcome: Welcome,
        archive: &dyn Archive,
    ) -> Result<Effects, Reject> {
        let Welcome { recovery_id, epoch, sealed_epoch, sealed, lost_from_seq, standing, cells, work } = welcome;
        self.set_epoch(epoch);
        let time = self.meta().time.max(context.now);
        let mut draft = Draft::new(self, archive, time);
        // From here on nothing is granted and no shortfall reported.
        draft.meta.audit = Some(Audit { begun: true, ..Audit::default() });
        // Answers of the time that is lost are lost with it: a request of before that is not remembered may have taken effect, and is
        // refused. The node took none on while it recovered, so that one of this moment is new; [`EndRecovery`] sees to ids that
        // were drawn by clocks that are ahead.
        draft.meta.forgotten_upto_ms = draft.meta.forgotten_upto_ms.max(context.now.0 - 1);
        draft.say(Fact::EpochOpened(EpochOpened {
            epoch: epoch.0,
            recovery_id,
            sealed_epoch: sealed_epoch.0,
            sealed: Some(sealed),
            lost_from_seq,
        }));
        fit_held(&mut draft);
        for fact in standing {
            fact.execute(&mut draft)?;
        }
        let named: BTreeSet<AllocationId> = work.iter().map(|work| work.id).collect();
        let forgotten: Vec<AllocationId> =
            draft.state().open_work().map(|(id, _)| id).filter(|id| !named.contains(id)).collect();
        for id in forgotten {
            // The coordinator does not know it: nobody waits for it.
            let allocation = draft.allocation(id)?;
            allocation.cancel(allocation.left(), 0);
        }
        let mut unheard = BTreeMap::new();
        for work in work {
            take_over(&mut draft, work, &mut unheard)?;
        }
        let mut rights: BTreeMap<StockKey, WelcomeCell> =
            cells.into_iter().map(|cell| (cell.stock_key.clone(), cell)).collect();
        let mut keys: BTreeSet<StockKey> = draft.state().cells().map(|(key, _)| key.clone()).collect();
        keys.extend(rights.keys().cloned());
        keys.extend(draft.touched());
        let open = draft.open_units();
        for key in keys {
            let WelcomeCell { granted, returned, shortfall, .. } = rights.remove(&key).unwrap_or(WelcomeCell {
                stock_key: key.clone(),
                granted: 0,
                returned: 0,
                shortfall: 0,
            });
            // The coordinator begins the epoch with unheard shipments as open work, so their rights are consumed in this epoch.
            let [open, unheard] = [&open, &unheard].map(|units| units.get(&key).copied().unwrap_or(0));
            draft.cell(&key).begin_epoch((granted, returned), shortfall, open + unheard);
            draft.cell(&key).fulfil(unheard);
        }
        // Holds and waves whose last work was done in the part that is lost.
        draft.clear_away();
        let (changes, facts) = draft.finish();
        self.set_position(0);
        Ok(self.take_over(context, time, changes, facts, Answer::Done))
    }
}

/// Adopts an allocation, with the progress that either side knows. Adds the units that left unheard to `unheard`.
fn take_over(
    draft: &mut Draft<'_>,
    work: WelcomeWork,
    unheard: &mut BTreeMap<StockKey, Quantity>,
) -> Result<(), Reject> {
    let is_known = draft.knows_allocation(work.id);
    let left_unheard = if is_known { work.unheard(draft.allocation(work.id)?) } else { 0 };
    let WelcomeWork { opened, id, shipped, cancelled, lost, requested } = work;
    if is_known {
        // Facts say only that the work was taken on: its destination and handling come from the Welcome.
        if let Work::Open { ship_to, handling, .. } = opened.work {
            draft.allocation(id)?.describe(ship_to, handling);
        }
    } else {
        // Accepted like any other work, with rights that surely cover it. The true counters are set afterwards.
        if let Work::Open { stock_key, quantity, .. } = &opened.work {
            let cell = draft.cell(stock_key);
            cell.grant(cell.granted.max(cell.returned + cell.consumed + cell.open + quantity));
        }
        opened.execute(draft)?;
    }
    let allocation = draft.allocation(id)?;
    let beyond = (shipped - allocation.shipped).max(0);
    allocation.ship(beyond);
    allocation.cancel_at_least(cancelled, lost);
    // The coordinator refused the facts of a node that counted as lost: it still waits for the units that were
    // cancelled or shipped then. An answer that cancels less than was asked tells it that the rest has left.
    let is_behind = allocation.cancelled > cancelled || left_unheard > 0;
    let asks = is_behind || (requested > allocation.cancelled && allocation.left() > 0);
    let stock_key = allocation.stock_key.clone();
    *unheard.entry(stock_key.clone()).or_default() += left_unheard;
    if beyond > 0 {
        // Left in a part of the history that nobody has any more: the books never heard of it, and must not keep the units.
        let cell = draft.cell(&stock_key);
        let here = beyond.min(cell.on_hand);
        cell.take(Condition::Sellable, here);
        cell.correct(beyond - here);
        cell.ship(beyond);
        draft.forget_units(&stock_key);
        if here > 0 {
            let epoch = draft.state().identity().epoch;
            let AllocationId { incarnation, log_index, n } = id;
            draft.say(Fact::StockAdjusted(StockAdjusted {
                adjustment_id: format!("gap-{epoch}-{incarnation}-{log_index}-{n}"),
                stock_key: Some((&stock_key).into()),
                delta: -here,
                reason: AdjustReason::Loss.into(),
                reference: "shipped, and only the coordinator heard of it".to_owned(),
                ..StockAdjusted::default()
            }));
        }
    }
    if asks {
        draft.ask_cancellation(id, requested);
    }
    Ok(())
}

fn same_units(before: Option<&Cell>, after: &Cell) -> bool {
    let before = before.copied().unwrap_or_default();
    Condition::ALL.iter().all(|condition| before.units(*condition) == after.units(*condition))
}

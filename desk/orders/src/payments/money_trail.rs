//! The money trail on an order's page: goods that paid for the order, and the payment that receives each refund.

use std::collections::{BTreeMap, BTreeSet};

use kit::store::{Connection, StoreError};
use stockmesh_desk_core::payments::{Command, Payment, Source, Step, Verb, forwarded_cause, forwarded_from};

use super::disputes;
use super::external::is_outside;
use super::reconcile::claims_of;
use super::tables::{commands_of, find};

/// Destination of a refund.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum To {
    /// A payment of this order, or of an order whose goods paid for it.
    Payment(Box<Payment>),
    /// An order whose goods paid for this order. Either none of its payments has received the refund yet, or a shop holds its payments.
    Order(Source),
    /// The way that the customer paid, which was not through the desk.
    Outside,
}

/// A part of a refund.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Leg {
    /// Command that pays it.
    pub command: Command,
    /// Place that it goes to.
    pub to: To,
}

impl Leg {
    /// Whether the leg waits for a person's confirmation.
    pub fn is_by_hand(&self) -> bool {
        matches!(self.command.step, Step::ByHand | Step::Refused)
    }

    /// Order that the refund was granted for.
    pub fn granted_for(&self) -> &str {
        forwarded_from(&self.command.cause).unwrap_or(&self.command.order_id)
    }
}

/// See the module.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Trail {
    /// Orders whose goods paid for this one.
    pub sources: Vec<Source>,
    /// Part of each refund that paid for another order, by its cause, minor units.
    pub credited: BTreeMap<String, i64>,
    /// Parts of the order's refunds, and of refunds that it pays for other orders; the earliest first.
    pub legs: Vec<Leg>,
    /// Orders that were handed a refund, and have an open dispute.
    pub disputed: BTreeSet<String>,
    /// If the order has no payments here: the part of its price that its terms count as paid, and that nobody collected, minor units.
    pub unreceived_minor: i64,
    /// Likewise, the rise of its price that it is on hold for.
    pub uncollected_minor: i64,
}

impl Trail {
    /// Refunds of an order that other orders have taken over and not paid yet, minor units.
    pub fn owed_elsewhere_minor(&self, order_id: &str) -> i64 {
        let open = self.legs.iter().map(|leg| &leg.command);
        let open = open.filter(|command| command.order_id != order_id && command.step != Step::Done);
        open.map(|command| command.amount_minor).sum()
    }
}

/// Reads the trail of an order; empty: the order is not known.
pub fn trail(connection: &Connection, order_id: &str) -> Result<Trail, StoreError> {
    let Some(claims) = claims_of(connection, order_id)? else { return Ok(Trail::default()) };
    let credited = claims.grants.iter().map(|grant| (grant.cause.clone(), grant.credited_minor)).collect();
    let mut due = commands_of(connection, order_id)?;
    due.retain(|command| command.verb.pays_back());
    let (mut legs, mut seen, mut disputed) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
    while let Some(command) = due.pop() {
        // A withdrawn command has no amount.
        if !seen.insert(command.number) || command.amount_minor == 0 {
            continue;
        }
        if is_outside(&command) {
            legs.push(Leg { command, to: To::Outside });
            continue;
        }
        if command.verb == Verb::Refund {
            let payment = find(connection, &command.payment_id)?;
            legs.extend(payment.map(|payment| Leg { command, to: To::Payment(Box::new(payment)) }));
            continue;
        }
        let cause = forwarded_cause(&command);
        let mut further = commands_of(connection, &command.payment_id)?;
        further.retain(|next| next.verb.pays_back() && next.cause == cause && command.step == Step::Done);
        if further.iter().all(|next| next.amount_minor == 0) {
            if disputes::is_open(connection, &command.payment_id)? {
                disputed.insert(command.payment_id.clone());
            }
            let sources = claims_of(connection, &command.order_id)?.map(|claims| claims.sources).unwrap_or_default();
            let source = sources.into_iter().find(|source| source.order_id == command.payment_id);
            legs.extend(source.map(|source| Leg { command, to: To::Order(source) }));
        }
        due.extend(further);
    }
    legs.sort_by_key(|leg| leg.command.number);
    let (unreceived_minor, uncollected_minor) = (claims.unreceived_minor(), claims.rise.uncollected_minor());
    Ok(Trail { unreceived_minor, uncollected_minor, sources: claims.sources, credited, legs, disputed })
}

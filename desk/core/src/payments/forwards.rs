//! Forwarded refunds. In an exchange, the old goods pay for the replacement. A refund is forwarded when that replacement is returned or cancelled.
//!
//! The money for the refund sits in the old order's payments, not the new order's. A command (a "forward") passes the refund to the old order, which
//! treats it like any other refund. Each payment is therefore refunded only by its own order, and a chain of exchanges is followed back one order at
//! a time.

use super::claims::{Claims, Grant};
use super::ledger::{Command, Step, Verb};
use super::planned::PlannedCommand;

/// Joins the cause of a forwarded refund and the order that forwarded it.
const OF_ORDER: &str = " of order ";
/// Maximum number of orders that one refund is forwarded through. Orders can pay for each other in a cycle.
const MOST_FORWARDS: usize = 16;

/// An order whose refunds paid for this one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Source {
    /// Order.
    pub order_id: String,
    /// Part of the price that its refunds paid, minor units.
    pub amount_minor: i64,
    /// The desk tracks none of that order's payments, so a person pays the money back.
    pub is_paid_elsewhere: bool,
    /// The customer still has the exchanged goods. The refund waits for their return, or for a person.
    pub awaits_goods: bool,
}

impl Source {
    fn needs_person(&self) -> bool {
        self.is_paid_elsewhere || self.awaits_goods
    }
}

/// Cause of a forwarded refund at the order that pays it.
#[must_use]
pub fn forwarded_cause(command: &Command) -> String {
    format!("{}{OF_ORDER}{}", command.cause, command.order_id)
}

/// The order that a forwarded refund was granted for; `None`: the cause is not a forwarded refund.
#[must_use]
pub fn forwarded_from(cause: &str) -> Option<&str> {
    cause.split(OF_ORDER).nth(1)
}

/// Sum of the forwards that a condition picks, minor units.
pub(super) fn forwarded_minor(commands: &[Command], is_picked: impl Fn(&Command) -> bool) -> i64 {
    let forwards = commands.iter().filter(|command| command.verb == Verb::Forward && is_picked(command));
    forwards.map(|command| command.amount_minor).sum()
}

/// Sum of the finished forwards to one order, minor units.
pub(super) fn arrived_minor(commands: &[Command], source: &str) -> i64 {
    forwarded_minor(commands, |command| command.payment_id == source && command.step == Step::Done)
}

impl Claims {
    /// Adds the refunds that another order forwarded to this order. `commands`: all commands of the other order.
    pub fn take_forwards(&mut self, order_id: &str, commands: &[Command]) {
        let is_ours = |command: &&Command| {
            (command.verb, command.step) == (Verb::Forward, Step::Done) && command.payment_id == order_id
        };
        for command in commands.iter().filter(is_ours) {
            self.taken_back_minor += command.amount_minor;
            let cause = forwarded_cause(command);
            match self.grants.iter_mut().find(|grant| grant.cause == cause) {
                Some(grant) => grant.amount_minor += command.amount_minor,
                None => self.grants.push(Grant { cause, amount_minor: command.amount_minor, ..Grant::default() }),
            }
        }
    }
}

/// Amounts that may still go back to each source of an order.
pub(super) struct Rooms<'a>(Vec<(&'a Source, i64)>);

impl<'a> Rooms<'a> {
    pub(super) fn of(claims: &'a Claims, commands: &[Command]) -> Self {
        let room = |source: &'a Source| {
            (source, source.amount_minor - forwarded_minor(commands, |command| command.payment_id == source.order_id))
        };
        let mut rooms: Vec<_> = claims.sources.iter().map(room).collect();
        rooms.sort_by_key(|(source, _)| source.needs_person());
        Self(rooms)
    }

    /// Forwards as much of `left_minor` as there is room for, and subtracts the forwarded amount from it.
    pub(super) fn forward(&mut self, cause: &str, left_minor: &mut i64) -> Vec<PlannedCommand> {
        let mut wanted = Vec::new();
        if cause.matches(OF_ORDER).count() >= MOST_FORWARDS {
            return wanted;
        }
        for (source, room_minor) in &mut self.0 {
            let minor = (*left_minor).min(*room_minor);
            if minor > 0 {
                (*left_minor, *room_minor) = (*left_minor - minor, *room_minor - minor);
                let (order_id, cause) = (source.order_id.clone(), cause.to_owned());
                wanted.push(PlannedCommand::Forward { order_id, minor, cause, by_hand: source.needs_person() });
            }
        }
        wanted
    }
}

/// Why a forward waits for a person; `None`: the reason no longer applies. `amount`: formatted for people.
pub(super) fn waits_for(claims: &Claims, command: &Command, amount: &str) -> Option<String> {
    let Command { number, cause, payment_id: old, .. } = command;
    let source = claims.sources.iter().find(|source| source.order_id == *old);
    if source.is_some_and(|source| !source.needs_person()) {
        return None;
    }
    let mut text = format!("{amount} of {cause} go back the way that order {old} was paid.");
    if source.is_some_and(|source| source.awaits_goods) {
        text += &format!(" The goods of {old} have not come back.");
    }
    text += &if source.is_some_and(|source| source.is_paid_elsewhere) {
        format!(" Pay the money back in the shop that took order {old}, then {}", confirm(*number))
    } else {
        format!(" The money waits for them, unless you {}", confirm(*number))
    };
    Some(text)
}

/// Ways to confirm a command, for people.
pub(super) fn confirm(number: u64) -> String {
    format!("confirm it on the order's page, or with `payment confirm {number}`")
}

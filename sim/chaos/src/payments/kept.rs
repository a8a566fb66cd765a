//! Payments as stored in the desk's file, which is occasionally copied to another machine.

use std::collections::BTreeMap;

use stockmesh_desk_core::payments::{Amounts, Command, Kind, Payment, Step, Verb};
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::FeedEntry;
use stockmesh_types::FeedId;

use super::super::workload::SITES;
use super::super::world::FINANCE;
use super::DESK;

/// Money of an order.
#[derive(Clone, Default)]
pub(super) struct Paid {
    pub(super) payments: Vec<Payment>,
    pub(super) commands: Vec<Command>,
    /// The desk knows the order, so finance is told of its payments.
    pub(super) is_told: bool,
    /// Facts known at the last review.
    pub(super) facts: usize,
    /// Time of the next review, milliseconds since 1970-01-01T00:00:00Z; 0: there is news.
    pub(super) look_ms: i64,
}

impl Paid {
    pub(super) fn payment(&mut self, payment_id: &str) -> Option<&mut Payment> {
        self.payments.iter_mut().find(|payment| payment.payment_id == payment_id)
    }

    /// Commands that may be sent now. Captures of a payment are sent one after another.
    pub(super) fn waiting(&self) -> Vec<usize> {
        let is_before = |earlier: &Command, command: &Command| {
            earlier.step == Step::Waiting
                && earlier.payment_id == command.payment_id
                && (earlier.verb, command.verb) == (Verb::Capture, Verb::Capture)
        };
        let numbered = self.commands.iter().enumerate().filter(|(_, command)| command.step == Step::Waiting);
        let free = numbered.filter(|(at, command)| !self.commands[..*at].iter().any(|one| is_before(one, command)));
        free.map(|(at, _)| at).collect()
    }

    /// References and keys of the order's other refunds.
    pub(super) fn refunds_beside(&self, command: &Command) -> Vec<&str> {
        let others = self.commands.iter().filter(|one| one.verb == Verb::Refund && one.number != command.number);
        let known = others.flat_map(|other| [other.reference.as_str(), other.key.as_str()]);
        known.filter(|known| !known.is_empty()).collect()
    }

    /// Stores a command.
    pub(super) fn add(&mut self, order_id: &str, key: String, new: &New<'_>, now_ms: i64) {
        let New { payment_id, verb, amount_minor, last, cause, step } = *new;
        self.commands.push(Command {
            number: self.commands.len() as u64 + 1,
            order_id: order_id.to_owned(),
            payment_id: payment_id.to_owned(),
            verb,
            amount_minor,
            last,
            cause: cause.to_owned(),
            step,
            key,
            reference: String::new(),
            attempts: 0,
            next_ms: now_ms,
            trouble: String::new(),
            created_ms: now_ms,
        });
        self.look_ms = 0;
    }
}

/// A command that is new.
#[derive(Clone, Copy)]
pub(super) struct New<'a> {
    /// Empty: the command concerns the whole order.
    pub(super) payment_id: &'a str,
    pub(super) verb: Verb,
    pub(super) amount_minor: i64,
    pub(super) last: bool,
    pub(super) cause: &'a str,
    pub(super) step: Step,
}

impl New<'static> {
    /// Lifts a hold of the order.
    pub(super) const LIFT: Self =
        Self { payment_id: "", verb: Verb::Lift, amount_minor: 0, last: false, cause: "", step: Step::Waiting };
}

/// The desk's file.
#[derive(Clone)]
pub(super) struct Kept {
    /// The file's epoch, which names its feed.
    pub(super) epoch: u64,
    pub(super) head: Head,
    pub(super) entries: Vec<FeedEntry>,
    pub(super) orders: BTreeMap<String, Paid>,
}

impl Kept {
    pub(super) fn feed(&self) -> FeedId {
        FeedId { participant: DESK.to_owned(), destination: FINANCE.to_owned(), epoch: self.epoch }
    }

    /// Whether a command names the provider's refund.
    pub(super) fn has_refund(&self, reference: &str) -> bool {
        self.orders.values().flat_map(|paid| &paid.commands).any(|command| command.reference == reference)
    }
}

/// A newly added payment. Only cards wait for a provider.
pub(super) fn added(
    (payment_id, order_id): (&str, &str),
    kind: Kind,
    minor: i64,
    method: &str,
    now_ms: i64,
) -> Payment {
    let (authorised_minor, captured_minor) = match kind {
        Kind::Card | Kind::Waived => (0, 0),
        Kind::GiftCard | Kind::Cash | Kind::Terminal | Kind::Transfer => (minor, minor),
        Kind::Account => (minor, 0),
    };
    let is_card = kind == Kind::Card;
    let of_card = |text: String| if is_card { text } else { String::new() };
    Payment {
        payment_id: payment_id.to_owned(),
        order_id: order_id.to_owned(),
        kind,
        currency_code: "GBP".to_owned(),
        amounts: Amounts { asked_minor: minor, authorised_minor, captured_minor, ..Amounts::default() },
        provider: of_card("stripe".to_owned()),
        reference: of_card(format!("pi_{payment_id}")),
        method: of_card(method.to_owned()),
        customer: of_card("cus_1".to_owned()),
        site: if kind.is_at_site() { SITES[minor as usize % SITES.len()].0.to_owned() } else { String::new() },
        created_ms: now_ms,
        ..Payment::default()
    }
}

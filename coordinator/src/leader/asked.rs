//! Requests to the leader, and the leader's decisions about them. For orders, cart reservations and new order lines, the leader first chooses nodes.
//! Other commands are logged unchanged.

use prost::Message;
use stockmesh_coordinator_core::decide::{self, Beside, Overlay};
use stockmesh_coordinator_core::{Answer, State};
use stockmesh_proto::common::v1::Order;
use stockmesh_proto::raft::v1::{Command, command};
use stockmesh_types::{OrderId, Principal, Reject};

/// An order to be decided and placed.
#[derive(Clone, Debug)]
pub struct OrderRequest {
    /// The authorised caller.
    pub principal: Principal,
    /// The order, its shape checked.
    pub order: Order,
    /// SHA-256 of the order as sent.
    pub hash: [u8; 32],
    /// Incarnation that the client named; 0: none.
    pub incarnation: u32,
    /// Reservation that becomes this order; empty: none.
    pub reservation_id: String,
    /// Reasons of the order's initial holds, in addition to its channel's holds.
    pub holds: Vec<i32>,
    /// How the order's taxes differ from the tax rates; empty: no difference.
    pub tax_difference: String,
}

/// A request.
#[derive(Clone, Debug)]
pub enum Asked {
    /// Decide and place an order.
    Order(Box<OrderRequest>),
    /// Log a command. If it promises units, choose their nodes first.
    Command(Box<Command>),
}

/// The key that identifies a retry of a decided request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Name<'a> {
    Order(&'a str),
    Request(&'a str),
}

/// The leader's decision about a request.
pub(super) enum Decision {
    /// Log this command, which promises units.
    Promise(Box<Command>),
    /// Log the command unchanged.
    AsAsked,
    /// The answer is already in the state, so no leader can undo it.
    Done(Answer),
}

impl Asked {
    pub(super) fn order(&self) -> Option<&Order> {
        match self {
            Self::Order(request) => Some(&request.order),
            Self::Command(_) => None,
        }
    }

    /// `None`: the request needs no decision, and its retries are detected when they are applied.
    pub(super) fn name(&self) -> Option<Name<'_>> {
        match self {
            Self::Order(request) => Some(Name::Order(&request.order.order_id)),
            Self::Command(command) => {
                matches!(command.kind, Some(command::Kind::CreateReservation(_) | command::Kind::AmendOrder(_)))
                    .then_some(Name::Request(&command.request_id))
            }
        }
    }

    /// Decides the request; `now_ms` is the leader's clock. An order moves into the command that promises its units, and leaves its id behind.
    pub(super) fn decide(&mut self, state: &State, overlay: &Overlay, now_ms: i64) -> Result<Decision, Reject> {
        let command = match self {
            Self::Order(request) => return request.decide(state, overlay, now_ms),
            Self::Command(command) => command,
        };
        let id = &command.request_id;
        let kind = match &command.kind {
            Some(command::Kind::CreateReservation(asked)) => {
                command::Kind::CreateReservation(decide::reservation(state, overlay, id, asked)?)
            }
            Some(command::Kind::AmendOrder(asked)) => {
                command::Kind::AmendOrder(decide::amendment(state, overlay, id, asked, now_ms)?)
            }
            _ => return Ok(Decision::AsAsked),
        };
        Ok(Decision::Promise(Box::new(Command { kind: Some(kind), ..(**command).clone() })))
    }

    /// Restores a decided request from its encoded command, to be decided again. `None`: the command lacks the order.
    pub(super) fn take_back(&mut self, logged: &[u8]) -> Option<()> {
        let Self::Order(request) = self else { return Some(()) };
        let command::Kind::CommitOrder(commit) = Command::decode(logged).ok()?.kind? else { return None };
        request.order = Order { placed_time_ms: request.order.placed_time_ms, ..commit.order? };
        Some(())
    }
}

impl OrderRequest {
    fn decide(&mut self, state: &State, overlay: &Overlay, now_ms: i64) -> Result<Decision, Reject> {
        let Self { principal, order, hash, incarnation, reservation_id, holds, tax_difference } = self;
        let decided = decide::order_beside(state, overlay, order, *hash, *incarnation, reservation_id, now_ms)?;
        let Some(Beside { placed_time_ms, mut commit }) = decided else {
            // Its form was checked when it was placed.
            let order_id = OrderId::new(&order.order_id)?;
            return Ok(Decision::Done(Answer::OrderPlaced { order_id, already_placed: true }));
        };
        commit.holds.extend(holds.iter());
        commit.holds.sort_unstable();
        commit.holds.dedup();
        commit.tax_difference.clone_from(tax_difference);
        // The time that the client said stays here: another decision may set another.
        let left = Order { order_id: order.order_id.clone(), placed_time_ms: order.placed_time_ms, ..Order::default() };
        commit.order.insert(std::mem::replace(order, left)).placed_time_ms = placed_time_ms;
        let kind = Some(command::Kind::CommitOrder(commit));
        let command = Command { principal: Some((&*principal).into()), kind, ..Command::default() };
        Ok(Decision::Promise(Box::new(command)))
    }
}

/// A request that waits for its decision.
pub(super) struct Undecided<W> {
    pub(super) asked: Asked,
    pub(super) waiter: W,
    /// How often the request was decided before.
    pub(super) decided: u32,
}

impl<W> Undecided<W> {
    pub(super) fn new(asked: Asked, waiter: W) -> Self {
        Self { asked, waiter, decided: 0 }
    }
}

//! Requests to the leader, and the leader's decisions about them. For orders, cart reservations and new order lines, the leader first chooses nodes.
//! Other commands are logged unchanged.

use bytes::Bytes;
use prost::Message;
use stockmesh_coordinator_core::decide::{self, Beside, Overlay};
use stockmesh_coordinator_core::{Answer, State};
use stockmesh_proto::common::v1::{self as wire, Order};
use stockmesh_proto::raft::v1::{Command, command};
use stockmesh_types::{OrderId, Principal, PrincipalKind, Reject};

/// An order to be decided and placed.
#[derive(Clone, Debug, PartialEq)]
pub struct OrderRequest {
    /// The authorised caller.
    pub principal: Principal,
    /// The order, its shape checked.
    pub order: Order,
    /// The encoding of `order`, if it is at hand. The leader logs these bytes, unless it must add the placed time.
    pub encoded: Option<Bytes>,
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
#[derive(Clone, Copy, Debug, Hash)]
pub(super) enum Name<'a> {
    Order(&'a str),
    Request(&'a str),
}

/// The leader's decision about a request.
#[expect(clippy::large_enum_variant, reason = "nearly every decision is a promise, and it is encoded at once")]
pub(super) enum Decision {
    /// Log this command, which promises units. It may come with the encoding of its order.
    Promise(Command, Option<Bytes>, Unlogged),
    /// Log the command unchanged.
    AsAsked(Box<Command>),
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

    /// Decides the request; `now_ms` is the leader's clock.
    pub(super) fn decide(self, state: &State, overlay: &Overlay, now_ms: i64) -> Result<Decision, Reject> {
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
            _ => return Ok(Decision::AsAsked(command)),
        };
        Ok(Decision::Promise(Command { kind: Some(kind), ..(*command).clone() }, None, Unlogged::Command(command)))
    }
}

impl OrderRequest {
    fn decide(self: Box<Self>, state: &State, overlay: &Overlay, now_ms: i64) -> Result<Decision, Reject> {
        let Self { principal, order, encoded, hash, incarnation, reservation_id, holds, tax_difference } = *self;
        let decided = decide::order_beside(state, overlay, &order, hash, incarnation, &reservation_id, now_ms)?;
        let Some(Beside { placed_time_ms, mut commit }) = decided else {
            // Its form was checked when it was placed.
            let order_id = OrderId::new(&order.order_id)?;
            return Ok(Decision::Done(Answer::OrderPlaced { order_id, already_placed: true }));
        };
        commit.holds.extend(holds.iter());
        commit.holds.sort_unstable();
        commit.holds.dedup();
        commit.tax_difference = tax_difference;
        let Principal { kind: caller, id } = principal;
        let unlogged = Unlogged::Order { caller, placed_time_ms: order.placed_time_ms, holds };
        debug_assert!(
            encoded.as_ref().is_none_or(|encoded| *encoded == order.encode_to_vec()),
            "bytes of another order"
        );
        let encoded = encoded.filter(|_| order.placed_time_ms == placed_time_ms);
        commit.order.insert(order).placed_time_ms = placed_time_ms;
        let principal = Some(wire::Principal { id, ..(&Principal { kind: caller, id: String::new() }).into() });
        let kind = Some(command::Kind::CommitOrder(commit));
        Ok(Decision::Promise(Command { principal, kind, ..Command::default() }, encoded, unlogged))
    }
}

/// The parts of a decided request that its command lacks. An order is freed at once, while it is still in the processor's cache.
pub(super) enum Unlogged {
    /// The time and the holds are as they were asked for, because another decision may set others.
    Order {
        caller: PrincipalKind,
        placed_time_ms: i64,
        holds: Vec<i32>,
    },
    Command(Box<Command>),
}

impl Unlogged {
    /// Restores the request with its encoded command, to be decided again. `None`: the command is not this request's.
    pub(super) fn take_back(self, logged: &[u8]) -> Option<Asked> {
        let (caller, placed_time_ms, holds) = match self {
            Self::Order { caller, placed_time_ms, holds } => (caller, placed_time_ms, holds),
            Self::Command(command) => return Some(Asked::Command(command)),
        };
        let Command { principal, kind, .. } = Command::decode(logged).ok()?;
        let command::Kind::CommitOrder(commit) = kind? else { return None };
        Some(Asked::Order(Box::new(OrderRequest {
            principal: Principal { kind: caller, id: principal?.id },
            order: Order { placed_time_ms, ..commit.order? },
            encoded: None,
            hash: commit.order_hash.try_into().ok()?,
            incarnation: commit.incarnation,
            reservation_id: commit.reservation_id,
            holds,
            tax_difference: commit.tax_difference,
        })))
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

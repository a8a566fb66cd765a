//! The actor: a node's mailbox. It queues a bounded number of requests ("asks"), and hands them in order to the node's [writer](crate::writer).
//!
//! Excess asks are answered OVERLOADED, never dropped.
//!
//! Must not know: gRPC, sled, the meaning of commands.

use std::sync::Arc;

use actix::{Actor, Addr, Context as ActorContext, Handler, Message};
use stockmesh_node_core::command::{Command, EndBusinessDay, ExpireLots, ExpirePickups, ReviewGrants};
use stockmesh_node_core::views::{TaskFilter, TaskPage};
use stockmesh_node_core::{Answer, RequestStamp};
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::FeedEntry;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{FeedId, Incarnation, OrderId, Principal, PrincipalKind, Reject};
use tokio::sync::oneshot;

use crate::engine::handhelds::{Step, Writes};
use crate::tail::FeedTail;
pub use crate::writer::{By, View};
use crate::writer::{Question, RecoveryStep, RefusedChange, Reply, WriterHandle, going_down, overloaded};

/// Most lines of one request.
pub(crate) const MAX_LINES: usize = 200;
/// Capacity of the actor's mailbox.
const MAILBOX: usize = 1_024;

/// A request to the actor.
pub struct Ask(Question);

impl Message for Ask {
    type Result = ();
}

/// See the module.
#[derive(Debug)]
pub struct NodeActor {
    writer: WriterHandle,
}

/// Starts a node's actor on an arbiter, in front of its writer.
#[must_use]
pub fn start(arbiter: &actix::ArbiterHandle, writer: WriterHandle, tail: Arc<FeedTail>) -> NodeHandle {
    let address = NodeActor::start_in_arbiter(arbiter, move |context| {
        context.set_mailbox_capacity(MAILBOX);
        NodeActor { writer }
    });
    NodeHandle { address, tail }
}

impl Actor for NodeActor {
    type Context = ActorContext<Self>;
}

impl Handler<Ask> for NodeActor {
    type Result = ();

    fn handle(&mut self, Ask(question): Ask, _: &mut Self::Context) {
        self.writer.ask(question);
    }
}

/// The callers' handle to a node.
#[derive(Clone, Debug)]
pub struct NodeHandle {
    address: Addr<NodeActor>,
    tail: Arc<FeedTail>,
}

impl NodeHandle {
    /// Executes a command, and answers once its effect is durable.
    ///
    /// # Errors
    /// A reject, or `OVERLOADED`, `SHUTTING_DOWN`.
    pub async fn command(
        &self,
        by: impl Into<By>,
        request: Option<RequestStamp>,
        command: Command,
    ) -> Result<Answer, Reject> {
        let by = by.into();
        self.ask(|reply| Question::Command { by, request, command: Box::new(command), reply }).await
    }

    /// Applies entries of the coordinator's feed. Returns the cursor once their effects are durable.
    ///
    /// # Errors
    /// As [`Engine::follow`](crate::engine::Engine::follow), and as [`Self::command`].
    pub async fn follow(&self, feed: FeedId, entries: Vec<FeedEntry>) -> Result<Head, Reject> {
        self.ask(|reply| Question::Follow { feed, entries, reply }).await
    }

    /// Returns the node's cursor in an incoming feed.
    ///
    /// # Errors
    /// As [`Engine::cursor`](crate::engine::Engine::cursor), and as [`Self::command`].
    pub async fn cursor(&self, feed: FeedId) -> Result<Head, Reject> {
        self.ask(|reply| Question::Cursor { feed, reply }).await
    }

    /// Runs a recovery step. Returns the head of the node's feed once the step is durable.
    ///
    /// # Errors
    /// [`NOT_RECOVERING`](stockmesh_types::Reason::NotRecovering), a reject of the step, or as [`Self::command`].
    pub async fn recover(&self, step: RecoveryStep) -> Result<Head, Reject> {
        self.ask(|reply| Question::Recover { step, reply }).await
    }

    /// Retires a consumer, so that the feed no longer retains entries for it.
    ///
    /// # Errors
    /// [`UNKNOWN_CONSUMER`](stockmesh_types::Reason::UnknownConsumer), or as [`Self::command`].
    pub async fn retire_consumer(&self, peer: String) -> Result<(), Reject> {
        self.ask(|reply| Question::Retire { peer, reply }).await
    }

    /// Stores a handheld's refused step, or removes the step once a person has resolved it.
    ///
    /// # Errors
    /// As [`Engine::keep_refused`](crate::engine::Engine::keep_refused) and
    /// [`Engine::settle_refused`](crate::engine::Engine::settle_refused), and as [`Self::command`].
    pub async fn refused(&self, change: RefusedChange) -> Result<(), Reject> {
        self.ask(|reply| Question::Refused { change, reply }).await
    }

    /// Changes equipment or batches. Nothing else runs between the change's read and its write.
    ///
    /// # Errors
    /// As [`Engine::rearrange`](crate::engine::Engine::rearrange), and as [`Self::command`].
    pub async fn rearrange(
        &self,
        step: Option<Step>,
        change: impl FnOnce(&View<'_>) -> Result<(Writes, String), Reject> + Send + 'static,
    ) -> Result<String, Reject> {
        self.ask(|reply| Question::Warehouse { step, change: Box::new(change), reply }).await
    }

    /// Reads the state. Answers only once all the state that was read is durable.
    ///
    /// # Errors
    /// A reject of `look`, or as [`Self::command`].
    pub async fn read<T: Send + 'static>(
        &self,
        look: impl FnOnce(&View<'_>) -> Result<T, Reject> + Send + 'static,
    ) -> Result<T, Reject> {
        self.ask(|reply: Reply<T>| {
            Question::Read(Box::new(move |view| crate::writer::release(reply, view.and_then(look))))
        })
        .await
    }

    /// A whole page of tasks. A filter may skip years of tasks, so they are read in steps, and commands run between the steps.
    ///
    /// # Errors
    /// As [`Self::command`].
    pub async fn tasks(&self, mut after: u64, limit: usize, filter: TaskFilter) -> Result<TaskPage, Reject> {
        let mut tasks = Vec::new();
        loop {
            let (room, filter) = (limit - tasks.len(), filter.clone());
            let mut step = self.read(move |view| Ok(view.state.tasks(after, room, &filter, view.archive))).await?;
            tasks.append(&mut step.tasks);
            match step.next_after {
                Some(next) if step.is_cut => after = next,
                _ => return Ok(TaskPage { tasks, ..step }),
            }
        }
    }

    /// The durable end of the node's feed.
    #[must_use]
    pub fn tail(&self) -> &Arc<FeedTail> {
        &self.tail
    }

    /// Grants the rights that the policy allows now, in case the policy changed since the last run.
    ///
    /// # Errors
    /// As [`Self::command`].
    pub async fn review_grants(&self, node: &str) -> Result<(), Reject> {
        let principal = Principal { kind: PrincipalKind::Node, id: node.to_owned() };
        let mut after = None;
        loop {
            let command = Command::ReviewGrants(ReviewGrants { after });
            match self.command(principal.clone(), None, command).await? {
                Answer::GrantsReviewed(Some(next)) => after = Some(next),
                _ => return Ok(()),
            }
        }
    }

    /// Durably records the coordinator group's incarnation, and refuses lower incarnations from then on.
    ///
    /// # Errors
    /// As [`Self::command`].
    pub async fn meet_incarnation(&self, node: &str, incarnation: Incarnation) -> Result<(), Reject> {
        let principal = Principal { kind: PrincipalKind::Node, id: node.to_owned() };
        self.command(principal, None, Command::MeetIncarnation(incarnation)).await.map(|_| ())
    }

    /// Takes expired lots out of sellable stock.
    ///
    /// # Errors
    /// As [`Self::command`].
    pub async fn expire_lots(&self, node: &str) -> Result<(), Reject> {
        let principal = Principal { kind: PrincipalKind::Node, id: node.to_owned() };
        loop {
            let movement_id = OrderId::new(&new_request_id())?;
            let command = Command::ExpireLots(ExpireLots { movement_id });
            match self.command(principal.clone(), None, command).await? {
                Answer::LotsExpired(answer) if answer.more => {}
                _ => return Ok(()),
            }
        }
    }

    /// Ends expired pickups, and returns their goods to stock.
    ///
    /// # Errors
    /// As [`Self::command`].
    pub async fn expire_pickups(&self, node: &str) -> Result<(), Reject> {
        // Looked for first: a command costs a sync, and mostly nothing is due.
        while self.read(|view| Ok(!view.state.pickups(None, 1, Some(view.now.0)).found.is_empty())).await? {
            let principal = Principal { kind: PrincipalKind::Node, id: node.to_owned() };
            match self.command(principal, None, Command::ExpirePickups(ExpirePickups)).await? {
                Answer::PickupsExpired(answer) if answer.more => {}
                _ => return Ok(()),
            }
        }
        Ok(())
    }

    /// Records in the feed, once per day, that the business days before today are over.
    ///
    /// # Errors
    /// As [`Self::command`].
    pub async fn end_business_day(&self, node: &str) -> Result<(), Reject> {
        let principal = Principal { kind: PrincipalKind::Node, id: node.to_owned() };
        self.command(principal, None, Command::EndBusinessDay(EndBusinessDay::default())).await.map(|_| ())
    }

    async fn ask<T>(&self, question: impl FnOnce(Reply<T>) -> Question) -> Result<T, Reject> {
        let (reply, replied) = oneshot::channel();
        self.address.try_send(Ask(question(reply))).map_err(|error| match error {
            actix::prelude::SendError::Full(_) => overloaded(),
            actix::prelude::SendError::Closed(_) => going_down(),
        })?;
        replied.await.map_err(|_| going_down())?
    }
}

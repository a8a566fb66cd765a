//! The open group: a batch of requests that are executed in order. Their answers are sent once the group is durable.
//!
//! Reads are requests too. A read sees the state at its turn, and its answer waits with the group, so that no caller sees a change that is not
//! durable.
//!
//! Must not know: threads, the store's engine.

use stockmesh_node_core::command::Command;
use stockmesh_node_core::recovery::WelcomeWork;
use stockmesh_node_core::{Answer, Archive, Checks, Context, NodeState, RequestStamp, Standing};
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::FeedEntry;
use stockmesh_types::{FeedId, LogTime, Principal, Reason, Reject};
use tokio::sync::oneshot;

use super::Life;
use crate::engine::handhelds::{RefusedStep, Step, Writes};
use crate::engine::{Beginning, Engine, RecoveryReason};

/// A node as a read sees it at its turn.
pub struct View<'a> {
    /// State.
    pub state: &'a NodeState,
    /// The node's clock.
    pub now: LogTime,
    /// Records that are not kept in memory.
    pub archive: &'a dyn Archive,
    /// The engine.
    pub engine: &'a Engine,
    /// Head of the node's feed.
    pub head: Head,
    /// Why the node is recovering, if it is.
    pub recovering: Option<&'a RecoveryReason>,
}

/// Where an answer goes.
pub type Reply<T> = oneshot::Sender<Result<T, Reject>>;
/// Sends a held answer.
pub(super) type Release = Box<dyn FnOnce() + Send>;
/// Reads the state, and returns the closure that sends the answer.
pub type Look = Box<dyn FnOnce(Result<&View<'_>, Reject>) -> Release + Send>;

/// Reads the state, and returns the records of picking to totes to write, with a word for the caller.
pub type Rearrange = Box<dyn FnOnce(&View<'_>) -> Result<(Writes, String), Reject> + Send>;

/// The caller of a command.
#[derive(Clone, Debug)]
pub struct By {
    /// Identity, as authenticated by the connection.
    pub principal: Principal,
    /// Authority of the caller over stock at this node.
    pub standing: Standing,
    /// The handheld step that the request carries out; `None`: the request is not from a handheld.
    pub step: Option<Step>,
    /// Findings about limits that the core does not know.
    pub checks: Checks,
}

/// For the node itself, and for callers who are authorised elsewhere.
impl From<Principal> for By {
    fn from(principal: Principal) -> Self {
        Self { principal, standing: Standing::Routine, step: None, checks: Checks::default() }
    }
}

/// A request to a node. Each request gets one answer, or its caller learns that no answer came.
pub enum Question {
    /// A command.
    Command {
        /// Caller.
        by: By,
        /// Id of the request, if it can be repeated.
        request: Option<RequestStamp>,
        /// Command.
        command: Box<Command>,
        /// Where the answer goes.
        reply: Reply<Answer>,
    },
    /// Entries of the coordinator's feed.
    Follow {
        /// Feed.
        feed: FeedId,
        /// Entries.
        entries: Vec<FeedEntry>,
        /// Where the cursor goes.
        reply: Reply<Head>,
    },
    /// Reads the node's cursor in an incoming feed.
    Cursor {
        /// Feed.
        feed: FeedId,
        /// Where the cursor goes.
        reply: Reply<Head>,
    },
    /// A step of a recovery.
    Recover {
        /// Step.
        step: RecoveryStep,
        /// Receives the head of the node's feed.
        reply: Reply<Head>,
    },
    /// Retires a consumer of the feed.
    Retire {
        /// Consumer.
        peer: String,
        /// Where the answer goes.
        reply: Reply<()>,
    },
    /// A refused step of a handheld.
    Refused {
        /// Change.
        change: RefusedChange,
        /// Where the answer goes.
        reply: Reply<()>,
    },
    /// A change of equipment or batches.
    Warehouse {
        /// The handheld's step that it carries out.
        step: Option<Step>,
        /// Change.
        change: Rearrange,
        /// Where the answer goes.
        reply: Reply<String>,
    },
    /// A read of the state.
    Read(Look),
}

/// A change of the list of refused steps.
#[derive(Debug)]
pub enum RefusedChange {
    /// A step was refused.
    Keep(Box<RefusedStep>),
    /// A person has resolved the step.
    Settle(u64),
}

impl std::fmt::Debug for Question {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Command { .. } => "Command",
            Self::Follow { .. } => "Follow",
            Self::Cursor { .. } => "Cursor",
            Self::Recover { .. } => "Recover",
            Self::Retire { .. } => "Retire",
            Self::Refused { .. } => "Refused",
            Self::Warehouse { .. } => "Warehouse",
            Self::Read(_) => "Read",
        })
    }
}

impl Question {
    /// Refuses.
    pub fn refuse(self, reject: Reject) {
        self.refusal(reject)();
    }

    /// A repeat needs no room on the disk, and a refusal would hide that its request took effect. A handheld's step needs room for its number.
    fn is_repeat(&self, engine: &mut Engine) -> bool {
        matches!(self, Self::Command { by: By { step: None, .. }, request: Some(request), .. } if engine.remembers(request.id))
    }

    fn refusal(self, reject: Reject) -> Release {
        match self {
            Self::Command { reply, .. } => release(reply, Err(reject)),
            Self::Follow { reply, .. } | Self::Cursor { reply, .. } | Self::Recover { reply, .. } => {
                release(reply, Err(reject))
            }
            Self::Retire { reply, .. } | Self::Refused { reply, .. } => release(reply, Err(reject)),
            Self::Warehouse { reply, .. } => release(reply, Err(reject)),
            Self::Read(look) => look(Err(reject)),
        }
    }
}

pub(crate) fn release<T: Send + 'static>(reply: Reply<T>, answer: Result<T, Reject>) -> Release {
    // An error means that the caller is gone; the request takes effect all the same.
    Box::new(move || drop(reply.send(answer)))
}

/// A group being built.
pub(super) struct Forming {
    now: LogTime,
    disk_is_low: bool,
    pub(super) waiting: Vec<Release>,
}

impl Forming {
    pub(super) fn new(now: LogTime, disk_is_low: bool) -> Self {
        Self { now, disk_is_low, waiting: Vec::new() }
    }

    fn recover(
        &self,
        engine: &mut Engine,
        reason: &mut Option<RecoveryReason>,
        step: RecoveryStep,
    ) -> Result<Head, Reject> {
        let fits = match (&step, reason.as_ref()) {
            (RecoveryStep::Fence { .. }, reason) => reason.is_none(),
            (RecoveryStep::Known { .. }, reason) => reason == Some(&RecoveryReason::Fenced),
            (RecoveryStep::Replay { .. } | RecoveryStep::Settled(_) | RecoveryStep::Begin(_), reason) => {
                !matches!(reason, None | Some(RecoveryReason::Fenced | RecoveryReason::Auditing { .. }))
            }
        };
        if !fits {
            let message = "the node is not recovering, or not at this step of it";
            return Err(Reject::new(Reason::NotRecovering, message));
        }
        match step {
            RecoveryStep::Fence { epoch: known } => {
                *reason = Some(RecoveryReason::EpochOver { epoch: engine.feed().epoch, known });
                Ok(engine.head())
            }
            RecoveryStep::Known { epoch, cursor } => {
                *reason = engine.compare_with_coordinator(epoch, cursor).map_err(|error| {
                    tracing::error!(node = %engine.state().identity().node, %error, "the feed can't be compared");
                    Reject::new(Reason::ShuttingDown, error.to_string())
                })?;
                Ok(engine.head())
            }
            RecoveryStep::Replay { epoch, entries } => engine.replay(epoch, &entries),
            RecoveryStep::Settled(work) => engine.describe_settled(work),
            RecoveryStep::Begin(beginning) => {
                let head = engine.begin_epoch(self.now, *beginning)?;
                *reason = Some(RecoveryReason::Auditing { epoch: engine.feed().epoch });
                Ok(head)
            }
        }
    }

    /// Executes one request. Returns the bytes of the group's writes so far.
    pub(super) fn work_out(&mut self, life: &mut Life, question: Question) -> usize {
        let Life { engine, recovering: reason } = life;
        let answer = match question {
            Question::Read(look) => {
                let archive = engine.archive();
                let (state, head) = (engine.state(), engine.head());
                let recovering = reason.as_ref();
                let answer = look(Ok(&View { state, now: self.now, archive: &archive, engine, head, recovering }));
                if let Some(fault) = archive.fault() {
                    engine.failed(fault);
                }
                answer
            }
            Question::Command { .. }
            | Question::Follow { .. }
            | Question::Recover { .. }
            | Question::Refused { .. }
            | Question::Warehouse { .. }
                if self.disk_is_low && !question.is_repeat(engine) =>
            {
                question.refusal(read_only())
            }
            Question::Recover { step, reply } => release(reply, self.recover(engine, reason, step)),
            Question::Command { by: By { principal, standing, step, checks }, request, command, reply } => {
                // A command without a request is one that the shell gives on the way.
                let step = step.filter(|_| request.is_some());
                let context = Context {
                    now: self.now,
                    business_date: engine.state().date_of(self.now),
                    principal,
                    standing,
                    request,
                    checks,
                };
                let answer = match reason {
                    None => engine.handle_step(&context, *command, step.as_ref()),
                    // The core takes only what belongs to the audit.
                    Some(RecoveryReason::Auditing { .. }) => {
                        let answer = engine.handle(&context, *command);
                        if engine.state().meta().audit.is_none() {
                            *reason = None;
                        }
                        answer
                    }
                    Some(_) if command.meets() => engine.handle(&context, *command),
                    Some(reason) => Err(recovering(reason)),
                };
                release(reply, answer)
            }
            Question::Follow { .. } | Question::Cursor { .. } | Question::Warehouse { .. } if reason.is_some() => {
                question.refusal(reason.as_ref().map_or_else(read_only, recovering))
            }
            Question::Follow { feed, entries, reply } => {
                let today = engine.state().date_of(self.now);
                let head = engine.follow(self.now, today, &feed, &entries);
                if let Err(reject) = &head {
                    tracing::error!(node = %engine.state().identity().node, %feed, error = %reject,
                        "work from the coordinator can't be taken: the link stands still until this is mended");
                }
                release(reply, head)
            }
            Question::Cursor { feed, reply } => release(reply, engine.cursor(&feed)),
            Question::Refused { change, reply } => release(
                reply,
                match change {
                    RefusedChange::Keep(refused) => engine.keep_refused(self.now, &refused),
                    RefusedChange::Settle(number) => engine.settle_refused(number),
                },
            ),
            Question::Warehouse { step, change, reply } => {
                let archive = engine.archive();
                let (state, head) = (engine.state(), engine.head());
                let changed = change(&View { state, now: self.now, archive: &archive, engine, head, recovering: None });
                if let Some(fault) = archive.fault() {
                    engine.failed(fault);
                }
                release(reply, engine.rearrange(self.now, step.as_ref(), changed))
            }
            Question::Retire { peer, reply } => {
                let unknown = || Reject::new(Reason::UnknownConsumer, format!("the feed does not wait for {peer}"));
                release(reply, engine.retire_consumer(&peer).then_some(()).ok_or_else(unknown))
            }
        };
        self.waiting.push(answer);
        engine.group_bytes()
    }
}

/// A step of a recovery.
#[derive(Debug)]
pub enum RecoveryStep {
    /// The coordinator has ended the epoch of a serving node. The node now waits for its recovery.
    Fence {
        /// Epoch of the node that the coordinator knows.
        epoch: u64,
    },
    /// The coordinator's cursor in the node's feed, which a fenced node waits for.
    Known {
        /// Epoch; 0: the coordinator never heard of the node.
        epoch: u64,
        /// Last entry of that epoch that the coordinator has.
        cursor: Head,
    },
    /// The node's own entries that other services kept.
    Replay {
        /// Epoch.
        epoch: u64,
        /// Entries.
        entries: Vec<FeedEntry>,
    },
    /// The settled allocations of one page of the Welcome.
    Settled(Vec<WelcomeWork>),
    /// The new epoch begins.
    Begin(Box<Beginning>),
}

fn read_only() -> Reject {
    Reject::new(Reason::ReadOnly, "the node's disk is nearly full: free some room, then repeat with the same id")
}

pub(super) fn recovering(reason: &RecoveryReason) -> Reject {
    if *reason == RecoveryReason::Fenced {
        return Reject::new(Reason::Fenced, format!("the node is not open yet: {reason}. Repeat with the same id"));
    }
    let message = format!(
        "the node is recovering and changes nothing: {reason}. Put back the newer store, or have the node recovered"
    );
    Reject::new(Reason::Recovering, message)
}

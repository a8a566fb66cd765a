//! Sends messages to the other replicas, with streams and bounded queues for each peer.
//!
//! Messages are opaque bytes, sent in order. A full queue or a broken stream drops them, and the replica is told that the peer is unreachable.
//! Raft tolerates any such loss and resends. Entries, heartbeats and snapshots use separate streams, and heartbeats have their own thread. So no
//! leader is deposed because its heartbeats wait behind megabytes of data or behind client work.

mod snapshot;

use std::collections::BTreeMap;
use std::time::Duration;

use protobuf::Message as _;
use raft::eraftpb::{Message, MessageType};
use stockmesh_proto::raft::v1::SendRequest;
use stockmesh_proto::raft::v1::raft_service_client::RaftServiceClient;
use stockmesh_service::Dialer;
use stockmesh_service::status::known_reason;
use stockmesh_types::Reason;
use tokio::runtime::Builder;
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::Channel;

use crate::driver::{Control, Handle, Peers};
use crate::replica::members::{MAX_MEMBERS, Members};
use crate::threads::Threads;

/// Capacity of one peer's queue. Further messages are dropped.
const PEER_QUEUE: usize = 1_024;
/// Snapshots that wait for one peer: Raft sends one at a time.
const SNAPSHOT_QUEUE: usize = 2;
/// Limits on the messages of one request, by count and bytes.
const BATCH_MESSAGES: usize = 128;
const BATCH_BYTES: usize = 1 << 20;
/// Requests handed to the connection and not sent yet. Each is a copy, while a queued message shares its entries with the log.
const STREAM_QUEUE: usize = 2;
/// Largest request between replicas. A log entry holds at most one client command (4 MiB) plus the commands gathered before it. Every entry must fit,
/// because no later entry can commit before it.
pub(crate) const MAX_RAFT_BYTES: usize = 16 << 20;
/// Timeout for a peer that accepts a connection and stays silent, or reads nothing.
const PATIENCE: Duration = Duration::from_secs(2);
/// Bounds of the wait before a lost peer is dialled again.
const REDIAL: (Duration, Duration) = (Duration::from_millis(50), Duration::from_millis(500));
/// A stream that stays open this long counts as accepted. A peer refuses only on the first message, after the stream has opened.
const STOOD: Duration = Duration::from_secs(1);

struct Queues {
    messages: mpsc::Sender<Message>,
    heartbeats: mpsc::Sender<Message>,
    snapshots: mpsc::Sender<Message>,
}

/// The driver's end: hands messages to the peers' queues.
pub struct GrpcPeers {
    me: u64,
    queues: BTreeMap<u64, Queues>,
    opened: mpsc::Sender<PeerQueue>,
}

/// The other end of one peer's queues.
pub struct PeerQueue {
    /// Raft id.
    peer: u64,
    /// host:port.
    address: String,
    messages: mpsc::Receiver<Message>,
    heartbeats: mpsc::Receiver<Message>,
    snapshots: mpsc::Receiver<Message>,
}

impl GrpcPeers {
    /// Starts without peers; the driver adds them. [`serve_queues`] must serve the queues that the driver opens.
    #[must_use]
    pub fn new(me: u64) -> (Self, mpsc::Receiver<PeerQueue>) {
        let (opened, queues) = mpsc::channel(MAX_MEMBERS);
        (Self { me, queues: BTreeMap::new(), opened }, queues)
    }
}

/// The thread that sends heartbeats. It ends when this is dropped.
pub struct HeartbeatThread(Threads);

impl HeartbeatThread {
    /// Begins it.
    ///
    /// # Errors
    /// The operating system can't start a thread.
    pub fn begin() -> std::io::Result<Self> {
        Threads::of(Builder::new_multi_thread().worker_threads(1).thread_name("heartbeats").enable_all()).map(Self)
    }

    fn spawn(&self, sending: impl Future<Output = ()> + Send + 'static) {
        self.0.handle().spawn(sending);
    }
}

/// Serves the queues that the driver opens, until it is gone.
pub async fn serve_queues(
    mut opened: mpsc::Receiver<PeerQueue>,
    dialer: Dialer,
    handle: Handle,
    heartbeat_thread: HeartbeatThread,
) {
    while let Some(PeerQueue { peer, address, messages, heartbeats, snapshots }) = opened.recv().await {
        heartbeat_thread.spawn(send_messages(peer, address.clone(), dialer.clone(), handle.clone(), heartbeats));
        tokio::spawn(send_messages(peer, address.clone(), dialer.clone(), handle.clone(), messages));
        tokio::spawn(snapshot::send_snapshots(peer, address, dialer.clone(), handle.clone(), snapshots));
    }
}

impl Peers for GrpcPeers {
    fn send(&mut self, message: Message) -> bool {
        let Some(queues) = self.queues.get(&message.to) else { return false };
        let queue = match message.get_msg_type() {
            MessageType::MsgSnapshot => &queues.snapshots,
            MessageType::MsgHeartbeat | MessageType::MsgHeartbeatResponse => &queues.heartbeats,
            _ => &queues.messages,
        };
        queue.try_send(message).is_ok()
    }

    fn members(&mut self, members: &Members) {
        // The senders of a queue being dropped ends the tasks that serve it.
        let wanted: BTreeMap<u64, &str> = members.addresses().filter(|(peer, _)| *peer != self.me).collect();
        self.queues.retain(|peer, _| wanted.contains_key(peer));
        for (peer, address) in wanted {
            if self.queues.contains_key(&peer) {
                continue;
            }
            let (message_sender, messages) = mpsc::channel(PEER_QUEUE);
            let (heartbeat_sender, heartbeats) = mpsc::channel(PEER_QUEUE);
            let (snapshot_sender, snapshots) = mpsc::channel(SNAPSHOT_QUEUE);
            let queue = PeerQueue { peer, address: address.to_owned(), messages, heartbeats, snapshots };
            // Full only while the process goes down: a group has fewer members than the queue has places.
            if self.opened.try_send(queue).is_ok() {
                let queues =
                    Queues { messages: message_sender, heartbeats: heartbeat_sender, snapshots: snapshot_sender };
                self.queues.insert(peer, queues);
            }
        }
    }
}

fn client(channel: Channel) -> RaftServiceClient<Channel> {
    RaftServiceClient::new(channel).max_decoding_message_size(MAX_RAFT_BYTES).max_encoding_message_size(MAX_RAFT_BYTES)
}

async fn send_messages(peer: u64, address: String, dialer: Dialer, handle: Handle, mut queue: mpsc::Receiver<Message>) {
    let mut delay = REDIAL.0;
    let mut reachable = true;
    while let Some(first) = queue.recv().await {
        let (requests, outgoing) = mpsc::channel(STREAM_QUEUE);
        // There is room: it is the first one.
        let _ = requests.send(batch(&handle, first, &mut queue)).await;
        let session = async {
            let channel = dialer.channel(&address).map_err(|error| Lost::from(error.to_string()))?;
            let opened = timeout(PATIENCE, client(channel).send(ReceiverStream::new(outgoing))).await;
            let mut answers =
                opened.map_err(|_| Lost::from("no answer"))?.map_err(|status| Lost::of(&status))?.into_inner();
            let stands = tokio::time::sleep(STOOD);
            tokio::pin!(stands);
            loop {
                tokio::select! {
                    () = &mut stands, if !(reachable && delay == REDIAL.0) => {
                        if !reachable {
                            tracing::info!(peer, address, "replica reachable again");
                        }
                        (reachable, delay) = (true, REDIAL.0);
                    }
                    ended = answers.message() => {
                        return Err(ended.err().map_or_else(
                            || Lost::from("the other side ended the stream"),
                            |status| Lost::of(&status),
                        ));
                    }
                    next = queue.recv() => {
                        let Some(next) = next else { return Ok(()) };
                        let request = batch(&handle, next, &mut queue);
                        match timeout(PATIENCE, requests.send(request)).await {
                            Ok(Ok(())) => {}
                            Ok(Err(_)) => return Err(Lost::from("the stream broke")),
                            Err(_) => return Err(Lost::from("it takes nothing")),
                        }
                    }
                }
            }
        };
        let ended: Result<(), Lost> = session.await;
        let Err(Lost { error, refused }) = ended else { return };
        if let Some(expelled) = refused {
            handle.tell(Control::Refused { peer, removed: expelled == Reason::MemberRemoved, why: error }).await;
            return;
        }
        if reachable {
            reachable = false;
            tracing::info!(peer, address, error, "replica not reachable; dialling on");
        }
        // Waiting messages are stale by the time the peer is back.
        while queue.try_recv().is_ok() {}
        handle.tell(Control::Unreachable(peer)).await;
        tokio::time::sleep(delay).await;
        delay = (delay * 2).min(REDIAL.1);
    }
}

/// Why a stream ended.
struct Lost {
    error: String,
    /// The peer has proof that this replica must not go on.
    refused: Option<Reason>,
}

impl Lost {
    fn of(status: &tonic::Status) -> Self {
        Self { error: stockmesh_service::status::explain(status), refused: expelled(status) }
    }
}

impl<T: Into<String>> From<T> for Lost {
    fn from(error: T) -> Self {
        Self { error: error.into(), refused: None }
    }
}

/// The peer's reason for refusing this replica's disk or id as a member's; `None` for any other status.
pub(crate) fn expelled(status: &tonic::Status) -> Option<Reason> {
    known_reason(status).filter(|reason| matches!(reason, Reason::StoreReplaced | Reason::MemberRemoved))
}

/// The first message and those that wait behind it.
fn batch(handle: &Handle, first: Message, queue: &mut mpsc::Receiver<Message>) -> SendRequest {
    let identity = handle.identity();
    let mut request = SendRequest {
        group: identity.group,
        incarnation: identity.incarnation,
        from_replica: identity.replica_id,
        messages: Vec::new(),
        store_id: handle.store().to_vec(),
    };
    let (mut next, mut bytes) = (Some(first), 0);
    while let Some(message) = next {
        // Encoding fails only for messages of 2 GiB, which Raft does not make; a lost one is repeated.
        if let Ok(encoded) = message.write_to_bytes() {
            bytes += encoded.len();
            request.messages.push(encoded.into());
        }
        if bytes >= BATCH_BYTES || request.messages.len() >= BATCH_MESSAGES {
            break;
        }
        next = queue.try_recv().ok();
    }
    request
}

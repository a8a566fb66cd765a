//! Sends a snapshot to a replica that is too far behind to catch up from the log. Only the parts that the replica lacks are sent.
//!
//! A snapshot of pieces is sent as its manifest, its root, the missing pieces and the feeds. The feeds come straight from the outbox. A
//! whole snapshot is sent as all of its files, resuming where an earlier attempt broke off.

use std::io::{Read, Seek, SeekFrom, Write};
use std::time::Duration;

use protobuf::Message as _;
use raft::eraftpb::Message;
use stockmesh_coordinator_core::{ColdStore, Needed};
use stockmesh_proto::raft::v1::replica_service_client::ReplicaServiceClient;
use stockmesh_proto::raft::v1::{GetSnapshotProgressRequest, GetSnapshotProgressResponse, SendSnapshotRequest};
use stockmesh_service::Dialer;
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::Channel;

use super::{PATIENCE, client};
use crate::chunks::feed_file;
use crate::driver::{Control, Handle};
use crate::storage::StorageFault;
use crate::storage::partial::{PIECES, framed};
use crate::storage::snapshots::{MANIFEST, Manifest, Place, ROOT};

/// Largest piece of a snapshot's file.
const PIECE_BYTES: usize = 256 << 10;
/// Requests that are read from disk and not sent yet.
const READ_AHEAD: usize = 8;
/// Timeout for the peer to take one piece of a snapshot.
const PIECE_PATIENCE: Duration = Duration::from_secs(10);
/// Timeout for the peer to store a snapshot after its last piece.
const SNAPSHOT_PATIENCE: Duration = Duration::from_secs(120);
/// Most piece names per query.
const ASKED_AT_ONCE: usize = 32 << 10;

pub(super) async fn send_snapshots(
    peer: u64,
    address: String,
    dialer: Dialer,
    handle: Handle,
    mut queue: mpsc::Receiver<Message>,
) {
    while let Some(message) = queue.recv().await {
        let sent = send_snapshot(&address, &dialer, &handle, message).await;
        if let Err(error) = &sent {
            tracing::info!(peer, address, error, "a snapshot did not arrive; Raft tries again");
        }
        handle.tell(Control::SnapshotSent { peer, arrived: sent.is_ok() }).await;
    }
}

async fn send_snapshot(address: &str, dialer: &Dialer, handle: &Handle, message: Message) -> Result<(), String> {
    let metadata = message.get_snapshot().get_metadata();
    let place = Place { index: metadata.index, term: metadata.term };
    let identity = handle.identity();
    let first = SendSnapshotRequest {
        group: identity.group,
        incarnation: identity.incarnation,
        from_replica: identity.replica_id,
        message: message.write_to_bytes().map_err(|error| error.to_string())?,
        store_id: handle.store().to_vec(),
        ..SendSnapshotRequest::default()
    };
    let snapshots = handle.snapshots().clone();
    let _hold = snapshots.hold(place);
    let needed = tokio::task::spawn_blocking(move || snapshots.needed(place)).await;
    let needed = needed.map_err(|error| error.to_string())?.map_err(|fault| fault.to_string())?;
    let channel = dialer.channel(address).map_err(|error| error.to_string())?;
    let there = progress(handle, channel.clone(), place, &[]).await;
    let first = SendSnapshotRequest { resumes: there.is_some(), ..first };
    let there = there.unwrap_or_default();
    let pieces = match needed {
        Some(needed) if !there.complete => {
            let lacking = lacking(handle, &channel, place, &needed).await?;
            Some((needed, lacking))
        }
        _ => None,
    };
    let (requests, outgoing) = mpsc::channel(READ_AHEAD);
    let sending = Sending { handle: handle.clone(), place, first: Some(first), requests };
    let reader = tokio::task::spawn_blocking(move || sending.send_all(&there, pieces));
    let explain = |status: tonic::Status| stockmesh_service::status::explain(&status);
    let opened = timeout(PATIENCE, client(channel).send_snapshot(ReceiverStream::new(outgoing))).await;
    let mut answers = opened.map_err(|_| "no answer".to_owned())?.map_err(explain)?.into_inner();
    // The other side's patience counts from the last piece: sending may take as long as it takes. A stream that breaks ends
    // the reader, and the answer then says why.
    let read = reader.await.map_err(|error| error.to_string())?;
    let patience = if read.is_ok() { SNAPSHOT_PATIENCE } else { PATIENCE };
    let stored = timeout(patience, answers.message()).await.map_err(|_| "not stored in time".to_owned());
    let answer = stored.and_then(|answer| answer.map_err(explain)?.ok_or_else(|| "not stored".to_owned()));
    answer.map_err(|why| read.err().map_or(why.clone(), |broke| format!("{broke}: {why}"))).map(|_| ())
}

/// Asks how much of the snapshot the peer has, and which of these pieces it lacks. `None`: the peer can't answer, like replicas of the first release.
async fn progress(
    handle: &Handle,
    channel: Channel,
    place: Place,
    pieces: &[[u8; 32]],
) -> Option<GetSnapshotProgressResponse> {
    let identity = handle.identity();
    let request = GetSnapshotProgressRequest {
        group: identity.group,
        incarnation: identity.incarnation,
        from_replica: identity.replica_id,
        index: place.index,
        term: place.term,
        pieces: pieces.concat(),
    };
    let answer = timeout(PATIENCE, ReplicaServiceClient::new(channel).get_snapshot_progress(request)).await;
    answer.ok()?.ok().map(tonic::Response::into_inner)
}

/// Names of the pieces that the other side does not have.
async fn lacking(handle: &Handle, channel: &Channel, place: Place, needed: &Needed) -> Result<Vec<[u8; 32]>, String> {
    let needed = needed.clone();
    let names = tokio::task::spawn_blocking(move || needed.names().collect::<Vec<_>>()).await;
    let names = names.map_err(|error| error.to_string())?;
    let mut all = Vec::new();
    for names in names.chunks(ASKED_AT_ONCE) {
        let answer = progress(handle, channel.clone(), place, names).await;
        let answer = answer.ok_or_else(|| "it does not say which pieces it has".to_owned())?;
        all.extend(answer.lacking_pieces.iter().filter_map(|number| names.get(*number as usize)));
    }
    Ok(all)
}

/// Reads a snapshot and hands it over in parts. Runs on a blocking thread: the queue makes it wait for the network.
struct Sending {
    handle: Handle,
    place: Place,
    /// First message of the stream, until it is sent.
    first: Option<SendSnapshotRequest>,
    requests: mpsc::Sender<SendSnapshotRequest>,
}

impl Sending {
    fn send_all(
        mut self,
        there: &GetSnapshotProgressResponse,
        pieces: Option<(Needed, Vec<[u8; 32]>)>,
    ) -> Result<(), String> {
        let wrong = |fault: StorageFault| fault.to_string();
        if let Some(first) = self.first.take() {
            self.send(first)?;
        }
        if there.complete {
            return Ok(());
        }
        let manifest = self.handle.snapshots().manifest(self.place).map_err(wrong)?;
        self.send_files(&manifest, there)?;
        let Some((needed, lacking)) = pieces else { return Ok(()) };
        tracing::info!(
            index = self.place.index,
            pieces = lacking.len(),
            of = needed.pieces(),
            "sending the pieces of a snapshot that a replica lacks"
        );
        self.send_pieces(&lacking)?;
        self.send_feeds(&needed)
    }

    fn send(&self, request: SendSnapshotRequest) -> Result<(), String> {
        match tokio::runtime::Handle::current().block_on(timeout(PIECE_PATIENCE, self.requests.send(request))) {
            Ok(sent) => sent.map_err(|_| "the stream broke".to_owned()),
            Err(_) => Err("it takes nothing".to_owned()),
        }
    }

    fn send_part(&self, name: &str, offset: u64, data: Vec<u8>) -> Result<(), String> {
        let identity = self.handle.identity();
        self.send(SendSnapshotRequest {
            group: identity.group,
            incarnation: identity.incarnation,
            from_replica: identity.replica_id,
            file: name.to_owned(),
            offset,
            crc32: crc32fast::hash(&data),
            data: data.into(),
            ..SendSnapshotRequest::default()
        })
    }

    /// Sends the manifest, then all files that it lists.
    fn send_files(&self, manifest: &Manifest, there: &GetSnapshotProgressResponse) -> Result<(), String> {
        for name in std::iter::once(MANIFEST).chain(manifest.files.iter().map(|file| file.name.as_str())) {
            let file = self.handle.snapshots().file(self.place, name);
            let mut file = file.map_err(|fault| fault.to_string())?;
            let mut offset = there.files.iter().find(|file| file.name == *name).map_or(0, |file| file.bytes);
            file.seek(SeekFrom::Start(offset)).map_err(|error| error.to_string())?;
            loop {
                let mut part = Vec::with_capacity(PIECE_BYTES);
                let read = Read::by_ref(&mut file).take(PIECE_BYTES as u64).read_to_end(&mut part);
                let bytes = read.map_err(|error| error.to_string())?;
                // An empty file has one empty part, so that it is made.
                if bytes == 0 && offset > 0 {
                    break;
                }
                self.send_part(name, offset, part)?;
                offset += bytes as u64;
                if bytes < PIECE_BYTES {
                    break;
                }
            }
        }
        Ok(())
    }

    fn send_pieces(&self, lacking: &[[u8; 32]]) -> Result<(), String> {
        let pieces = self.handle.snapshots().pieces();
        let mut parts = Parts::new(self, PIECES);
        for name in lacking {
            let place = pieces.find(name).ok_or_else(|| "a piece of the snapshot is gone".to_owned())?;
            let read = pieces.read(place);
            pieces.free(place);
            let piece = read.map_err(|fault| fault.to_string())?;
            parts.write_all(&framed(&piece)).map_err(|error| error.to_string())?;
        }
        parts.flush().map_err(|error| error.to_string())
    }

    /// Sends the entries that were unacknowledged when the snapshot was taken, if they are still here.
    fn send_feeds(&self, needed: &Needed) -> Result<(), String> {
        let root = self.handle.snapshots().read(self.place, ROOT).map_err(|fault| fault.to_string())?;
        let standings = needed.feeds(&root).map_err(|error| error.to_string())?;
        let _pin = self.handle.outbox().pin();
        for standing in standings.iter().filter(|standing| standing.acknowledged.seq < standing.head.seq) {
            let name = feed_file(&standing.feed.destination);
            let mut parts = Parts::new(self, &name);
            self.handle.outbox().export(standing, &mut parts).map_err(|fault| fault.to_string())?;
            parts.flush().map_err(|error| error.to_string())?;
        }
        Ok(())
    }
}

/// Sends written bytes in parts of [`PIECE_BYTES`].
struct Parts<'a> {
    sending: &'a Sending,
    name: &'a str,
    offset: u64,
    waiting: Vec<u8>,
}

impl<'a> Parts<'a> {
    fn new(sending: &'a Sending, name: &'a str) -> Self {
        Self { sending, name, offset: 0, waiting: Vec::with_capacity(PIECE_BYTES) }
    }
}

impl Write for Parts<'_> {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        let taken = bytes.len().min(PIECE_BYTES - self.waiting.len());
        self.waiting.extend_from_slice(&bytes[..taken]);
        if self.waiting.len() == PIECE_BYTES {
            self.flush()?;
        }
        Ok(taken)
    }

    fn flush(&mut self) -> std::io::Result<()> {
        if self.waiting.is_empty() {
            return Ok(());
        }
        let part = std::mem::replace(&mut self.waiting, Vec::with_capacity(PIECE_BYTES));
        let bytes = part.len() as u64;
        self.sending.send_part(self.name, self.offset, part).map_err(std::io::Error::other)?;
        self.offset += bytes;
        Ok(())
    }
}

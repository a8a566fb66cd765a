//! Backups of a running group: this replica's newest snapshot, whole or incremental.

use std::io::{BufWriter, Write};
use std::time::Duration;

use stockmesh_coordinator_core::ColdStore;
use stockmesh_proto::coordinator::v1::backup_service_server::BackupService;
use stockmesh_proto::coordinator::v1::{
    BackupChangesRequest, BackupChangesResponse, BackupGroupRequest, BackupGroupResponse,
};
use stockmesh_service::status::to_status;
use stockmesh_types::{Reason, Reject};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, Streaming};

use super::{MASTER_DATA, service};
use crate::driver::{Control, Handle};
use crate::outbox::Pin;
use crate::storage::backup_pieces::PIECES_AT_ONCE;
use crate::storage::snapshots::{Hold, Place};
use crate::taking::{self, BackupKind};

/// Most bytes of a message.
const PART: usize = 256 << 10;
/// Most messages queued for a slow reader.
const PARTS: usize = 4;
/// How long a snapshot may take, and how long the reader may be silent.
const PATIENCE: Duration = Duration::from_secs(600);
/// Polling interval while waiting for the snapshot.
const LOOK: Duration = Duration::from_millis(50);

service!(Backups);

#[tonic::async_trait]
impl BackupService for Backups {
    type BackupGroupStream = ReceiverStream<Result<BackupGroupResponse, Status>>;

    async fn backup_group(
        &self,
        request: Request<BackupGroupRequest>,
    ) -> Result<Response<Self::BackupGroupStream>, Status> {
        self.asked(&request, MASTER_DATA)?;
        self.stream(|handle, fresh, sender| {
            let part = |data| BackupGroupResponse { data, ..BackupGroupResponse::default() };
            let index = fresh.write(handle, BackupKind::Whole, sender, part)?.place().index;
            let incarnation = handle.identity().incarnation;
            send(sender, BackupGroupResponse { data: Vec::new(), last: true, index, incarnation }).map_err(failed)
        })
        .await
    }

    type BackupChangesStream = ReceiverStream<Result<BackupChangesResponse, Status>>;

    async fn backup_changes(
        &self,
        request: Request<Streaming<BackupChangesRequest>>,
    ) -> Result<Response<Self::BackupChangesStream>, Status> {
        self.asked(&request, MASTER_DATA)?;
        self.stream(|handle, fresh, sender| send_changes(handle, fresh, request.into_inner(), sender)).await
    }
}

impl Backups {
    /// Takes a snapshot of everything that was committed before the call, and runs `write` on a blocking thread. The stream opens first, because a
    /// busy replica's snapshot takes longer than a call may.
    async fn stream<M: Send + 'static>(
        &self,
        write: impl FnOnce(&Handle, Fresh, &Sender<M>) -> Result<(), Status> + Send + 'static,
    ) -> Result<Response<ReceiverStream<Result<M, Status>>>, Status> {
        self.linearize().await?;
        let (handle, (sender, stream)) = (self.handle.clone(), mpsc::channel(PARTS));
        // Before the snapshot, because consumers acknowledge entries while it is written.
        let pin = handle.outbox().pin();
        tokio::spawn(async move {
            let place = tokio::select! {
                place = snapshot(&handle) => place.map_err(|reject| to_status(&reject)),
                () = sender.closed() => return,
            };
            let fresh = place.map(|place| Fresh { snapshot: handle.snapshots().hold(place), _feeds: pin });
            tokio::task::spawn_blocking(move || {
                if let Err(status) = fresh.and_then(|fresh| write(&handle, fresh, &sender)) {
                    // A reader that has gone away needs no status.
                    let _ = patiently(sender.send(Err(status)));
                }
            });
        });
        Ok(Response::new(ReceiverStream::new(stream)))
    }
}

/// A snapshot and its unacknowledged feed entries, both protected from removal.
struct Fresh {
    snapshot: Hold,
    _feeds: Pin,
}

impl Fresh {
    /// Sends the backup file. The result keeps the snapshot's pieces.
    fn write<M>(
        self,
        handle: &Handle,
        kind: BackupKind,
        sender: &Sender<M>,
        part: fn(Vec<u8>) -> M,
    ) -> Result<Hold, Status> {
        let mut out = BufWriter::with_capacity(PART, Parts { sender, part });
        taking::back_up(handle.snapshots(), self.snapshot.place(), handle.outbox(), kind, &mut out).map_err(failed)?;
        Ok(self.snapshot)
    }
}

fn failed(fault: impl std::fmt::Display) -> Status {
    tracing::error!(%fault, "a backup could not be written");
    Status::internal(format!("the backup could not be written: {fault}"))
}

/// Sends the file of an incremental backup, then the pieces that the caller asks for. Blocks.
fn send_changes(
    handle: &Handle,
    fresh: Fresh,
    mut requests: Streaming<BackupChangesRequest>,
    sender: &Sender<BackupChangesResponse>,
) -> Result<(), Status> {
    let part = |data| BackupChangesResponse { data, last: false };
    let end = || send(sender, BackupChangesResponse { data: Vec::new(), last: true }).map_err(failed);
    let invalid = |message: String| to_status(&Reject::new(Reason::InvalidValue, message).field("pieces"));
    let _snapshot = fresh.write(handle, BackupKind::Incremental, sender, part)?;
    end()?;
    let store = handle.snapshots().pieces();
    while let Some(BackupChangesRequest { pieces }) = patiently(requests.message()).map_err(failed)?? {
        if pieces.len() > PIECES_AT_ONCE {
            return Err(invalid(format!(
                "{} pieces in one request, and it holds at most {PIECES_AT_ONCE}",
                pieces.len()
            )));
        }
        for (n, name) in pieces.iter().enumerate() {
            let place = name[..].try_into().ok().and_then(|name| store.find(name));
            let place = place.ok_or_else(|| invalid(format!("pieces[{n}] names no piece of this backup")))?;
            let bytes = store.read(place);
            store.free(place);
            Parts { sender, part }.write_all(&bytes.map_err(failed)?).map_err(failed)?;
            end()?;
        }
    }
    Ok(())
}

/// Requests a snapshot of the applied state, and waits until it is on disk.
async fn snapshot(handle: &Handle) -> Result<Place, Reject> {
    // The status is published after the state has changed.
    let wanted = handle.status().applied_index.max(handle.state().read().applied_index());
    handle.tell(Control::WantSnapshot).await;
    let found = async {
        loop {
            let snapshots = handle.snapshots().clone();
            let listed = tokio::task::spawn_blocking(move || snapshots.list()).await;
            let newest = listed.ok().and_then(Result::ok).and_then(|places| places.first().copied());
            if let Some(place) = newest.filter(|place| place.index >= wanted) {
                return place;
            }
            tokio::time::sleep(LOOK).await;
        }
    };
    tokio::time::timeout(PATIENCE, found).await.map_err(|_| {
        let message = format!("no snapshot was taken within {} s: see this replica's log", PATIENCE.as_secs());
        Reject::new(Reason::ShuttingDown, message)
    })
}

type Sender<M> = mpsc::Sender<Result<M, Status>>;

/// Waits for the caller, on a blocking thread. A caller that stalls must not keep snapshots and feeds on disk for ever.
fn patiently<T>(step: impl Future<Output = T>) -> std::io::Result<T> {
    let done = tokio::runtime::Handle::current().block_on(tokio::time::timeout(PATIENCE, step));
    done.map_err(|_| std::io::Error::other(format!("the reader was silent for {} s", PATIENCE.as_secs())))
}

fn send<M>(sender: &Sender<M>, message: M) -> std::io::Result<()> {
    patiently(sender.send(Ok(message)))?.map_err(|_| std::io::Error::other("the reader has gone away"))
}

/// Sends written bytes as messages of at most [`PART`] bytes.
struct Parts<'a, M> {
    sender: &'a Sender<M>,
    part: fn(Vec<u8>) -> M,
}

impl<M> Write for Parts<'_, M> {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        let taken = bytes.len().min(PART);
        send(self.sender, (self.part)(bytes[..taken].to_vec()))?;
        Ok(taken)
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

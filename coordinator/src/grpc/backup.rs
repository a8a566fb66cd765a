//! Backups of a running group: this replica's newest snapshot, as one file.

use std::io::Write;
use std::time::Duration;

use stockmesh_proto::coordinator::v1::backup_service_server::BackupService;
use stockmesh_proto::coordinator::v1::{BackupGroupRequest, BackupGroupResponse};
use stockmesh_service::status::to_status;
use stockmesh_types::{Reason, Reject};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};

use super::{MASTER_DATA, service};
use crate::driver::{Control, Handle};
use crate::storage::snapshots::Place;
use crate::taking;

/// Bytes of a piece.
const PIECE: usize = 256 << 10;
/// Most pieces queued for a slow reader.
const PIECES: usize = 4;
/// How long a snapshot may take.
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
        // The backup holds everything that was committed before the call.
        self.linearize().await?;
        let place = fresh(&self.handle).await.map_err(|reject| to_status(&reject))?;
        let (snapshots, incarnation) = (self.handle.snapshots().clone(), self.handle.identity().incarnation);
        let outbox = self.handle.outbox().clone();
        let (pieces, stream) = mpsc::channel(PIECES);
        tokio::task::spawn_blocking(move || {
            let mut out = Pieces { pieces: &pieces, waiting: Vec::with_capacity(PIECE) };
            let written = taking::back_up(&snapshots, place, &outbox, &mut out);
            let last = match written {
                Ok(_) => Ok(BackupGroupResponse { data: Vec::new(), last: true, index: place.index, incarnation }),
                Err(fault) => {
                    tracing::error!(%fault, "a backup could not be written");
                    Err(Status::internal(format!("the backup could not be written: {fault}")))
                }
            };
            // A reader that has gone away needs no backup.
            let _ = pieces.blocking_send(last);
        });
        Ok(Response::new(ReceiverStream::new(stream)))
    }
}

/// Requests a snapshot of the applied state, and waits until it is on disk.
async fn fresh(handle: &Handle) -> Result<Place, Reject> {
    let wanted = handle.status().applied_index;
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

/// Sends written bytes in pieces. Writing stops if the reader goes away.
struct Pieces<'a> {
    pieces: &'a mpsc::Sender<Result<BackupGroupResponse, Status>>,
    waiting: Vec<u8>,
}

impl Write for Pieces<'_> {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        let room = PIECE - self.waiting.len();
        let taken = bytes.len().min(room);
        self.waiting.extend_from_slice(&bytes[..taken]);
        if self.waiting.len() == PIECE {
            self.flush()?;
        }
        Ok(taken)
    }

    fn flush(&mut self) -> std::io::Result<()> {
        if self.waiting.is_empty() {
            return Ok(());
        }
        let data = std::mem::replace(&mut self.waiting, Vec::with_capacity(PIECE));
        let piece = BackupGroupResponse { data, ..BackupGroupResponse::default() };
        self.pieces.blocking_send(Ok(piece)).map_err(|_| std::io::Error::other("the reader has gone away"))
    }
}

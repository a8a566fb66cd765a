//! Online backups: a point-in-time copy is made beside the books, then sent. A slow reader delays only its own backup.

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use nix::sys::statvfs::statvfs;
use stockmesh_proto::finance::v1::backup_service_server::BackupService;
use stockmesh_proto::finance::v1::{
    BackupBooksRequest, BackupBooksResponse, ConfirmBackupRequest, ConfirmBackupResponse,
};
use stockmesh_service::clock::now_ms;
use stockmesh_service::status::internal;
use stockmesh_types::{Reason, Reject};
use tokio::sync::{Semaphore, mpsc};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};

use super::readers::{Readers, refused};
use crate::backup::file::Summing;
use crate::backup::{Mark, Marks};
use crate::store::open_reader;
use crate::writer::WriterHandle;

/// Name of the copy, in the data folder, while it is sent.
const PARTIAL: &str = "backup.partial";
/// Bytes of a piece.
const PIECE: usize = 512 << 10;
/// Pieces that wait for the client.
const PIECES: usize = 4;
/// Timeout for the client to take a piece.
const PIECE_LIMIT: Duration = Duration::from_secs(60);
/// Space that must stay free on the books' disk after the copy is made.
const FREE_BYTES: u64 = 256 << 20;

/// The service of backups.
#[derive(Clone)]
pub struct Backups {
    readers: Readers,
    writer: WriterHandle,
    data_dir: PathBuf,
    one: Arc<Semaphore>,
}

impl Backups {
    /// Serves backups of the books in a folder.
    #[must_use]
    pub fn new(readers: Readers, writer: WriterHandle, data_dir: PathBuf) -> Self {
        // One that a crash left is of no use, and may be as large as the books.
        let _ = std::fs::remove_file(data_dir.join(PARTIAL));
        Self { readers, writer, data_dir, one: Arc::new(Semaphore::new(1)) }
    }
}

type Piece = Result<BackupBooksResponse, Status>;

#[tonic::async_trait]
impl BackupService for Backups {
    type BackupBooksStream = ReceiverStream<Piece>;

    async fn backup_books(
        &self,
        request: Request<BackupBooksRequest>,
    ) -> Result<Response<Self::BackupBooksStream>, Status> {
        self.readers.allow(&request)?;
        let permit = self.one.clone().try_acquire_owned().map_err(|_| {
            refused(Reject::new(Reason::BackupUnderWay, "a backup of the books is being taken: one at a time"))
        })?;
        let (pieces, stream) = mpsc::channel(PIECES);
        let (books, copy) = (self.readers.path(), self.data_dir.join(PARTIAL));
        let runtime = tokio::runtime::Handle::current();
        tokio::task::spawn_blocking(move || {
            let _permit = permit;
            let send = |piece: Piece| runtime.block_on(pieces.send_timeout(piece, PIECE_LIMIT)).is_ok();
            if let Err(status) = copy_to(&books, &copy).and_then(|()| send_copy(&copy, &send)) {
                tracing::warn!(%status, "a backup could not be taken");
                send(Err(status));
            }
            if let Err(error) = std::fs::remove_file(&copy) {
                tracing::warn!(path = %copy.display(), %error, "the copy of a backup can't be removed");
            }
        });
        Ok(Response::new(ReceiverStream::new(stream)))
    }

    async fn confirm_backup(
        &self,
        request: Request<ConfirmBackupRequest>,
    ) -> Result<Response<ConfirmBackupResponse>, Status> {
        self.readers.allow(&request)?;
        let row = request.into_inner().archive_row;
        let end = self.readers.read(|reader| reader.archive_end()).await?.row;
        if row > end {
            let message = format!("the archive ends at row {end}: a backup of these books holds no row {row}");
            return Err(refused(Reject::new(Reason::InvalidValue, message).field("archive_row")));
        }
        let dir = self.data_dir.clone();
        let noted = tokio::task::spawn_blocking(move || Marks::note(&dir, Mark { row, time_ms: now_ms() })).await;
        let marks = noted.map_err(|error| internal(&error))?.map_err(|error| internal(&error))?;
        self.writer.cover(marks.covered());
        Ok(Response::new(ConfirmBackupResponse {}))
    }
}

/// Copies the current books. Refuses if the copy would fill the disk, which would stop finance.
fn copy_to(books: &Path, copy: &Path) -> Result<(), Status> {
    let failed = |error: std::io::Error| internal(&format!("{}: {error}", copy.display()));
    if copy.exists() {
        std::fs::remove_file(copy).map_err(failed)?;
    }
    let bytes = std::fs::metadata(books).map_err(failed)?.len();
    let disk = statvfs(copy.parent().unwrap_or(Path::new("."))).map_err(|error| failed(error.into()))?;
    // Both are counts of what a disk has: they fit into 64 bits, and so does their product.
    #[allow(clippy::unnecessary_cast)]
    let free = (disk.blocks_available() as u64).saturating_mul(disk.fragment_size() as u64);
    if free < bytes.saturating_add(FREE_BYTES) {
        let message = format!(
            "a backup needs room for a copy beside the books: {} MiB, and {} MiB are free",
            (bytes + FREE_BYTES) >> 20,
            free >> 20
        );
        return Err(refused(Reject::new(Reason::NoRoom, message)));
    }
    open_reader(books).and_then(|reader| reader.copy_to(copy)).map_err(|error| internal(&error))
}

fn send_copy(copy: &Path, send: &impl Fn(Piece) -> bool) -> Result<(), Status> {
    let failed = |error: std::io::Error| internal(&format!("{}: {error}", copy.display()));
    let gone = || refused(Reject::new(Reason::ReaderTooSlow, "the reader of the backup took no piece for too long"));
    let (mut file, mut summing) = (File::open(copy).map_err(failed)?, Summing::default());
    loop {
        let mut data = Vec::with_capacity(PIECE);
        file.by_ref().take(PIECE as u64).read_to_end(&mut data).map_err(failed)?;
        if data.is_empty() {
            break;
        }
        summing.add(&data);
        if !send(Ok(BackupBooksResponse { data, complete: false })) {
            return Err(gone());
        }
    }
    if send(Ok(BackupBooksResponse { data: summing.end(), complete: true })) { Ok(()) } else { Err(gone()) }
}

//! `cluster backup --incremental`: fetches the backup file, then the pieces that are missing or damaged beside it.

use std::io::Write;

use stockmesh_coordinator_core::{Needed, PieceName};
use stockmesh_proto::coordinator::v1::backup_service_client::BackupServiceClient;
use stockmesh_proto::coordinator::v1::{BackupChangesRequest, BackupChangesResponse};
use stockmesh_service::hint;
use stockmesh_service::new_file::NewFile;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Streaming;

use super::backup::TOLD;
use super::{Asking, CliError};
use crate::restore::read_root;
use crate::storage::backup_pieces::{BackupPieces, Condition, PIECES_AT_ONCE};

/// Writes an incremental backup into `file`, and syncs its pieces.
pub(super) async fn fetch(asking: &Asking, file: &mut NewFile) -> Result<(), CliError> {
    let open = |channel| async move {
        let (requests, outgoing) = mpsc::channel(1);
        let answers = BackupServiceClient::new(channel).backup_changes(ReceiverStream::new(outgoing)).await?;
        Ok(answers.map(|answers| (requests, answers)))
    };
    let (requests, answers) = asking.cluster.call(open).await?;
    let mut source = Source { requests, answers, bytes: 0, fetched: 0, reused: 0, damaged: 0 };
    source.copy_next(file).await?;
    let path = file.partial();
    let Some(root) = read_root(path, |_, _| Ok(())).map_err(failed)?.1 else {
        hint!("this backup is whole, because the group is below feature level 4");
        return Ok(());
    };
    let pieces = BackupPieces::beside(path);
    for list in Needed::lists_in(&root).map_err(failed)? {
        source.complete(&pieces, &[list]).await?;
        for names in pieces.members(&list).map_err(failed)?.chunks(PIECES_AT_ONCE) {
            source.complete(&pieces, names).await?;
        }
    }
    hint!("fetched {} pieces, reused {}; {} KiB received", source.fetched, source.reused, source.bytes >> 10);
    if source.damaged > 0 {
        hint!("warning: damaged pieces replaced: {}. Check this disk, and verify older backups", source.damaged);
    }
    pieces.sync().map_err(failed)
}

fn failed(error: impl std::fmt::Display) -> CliError {
    CliError::Usage(format!("the backup failed: {error}"))
}

/// The replica that sends the backup.
struct Source {
    requests: mpsc::Sender<BackupChangesRequest>,
    answers: Streaming<BackupChangesResponse>,
    bytes: u64,
    fetched: usize,
    reused: usize,
    /// Fetched pieces that replace a damaged file.
    damaged: usize,
}

impl Source {
    /// Copies the next file or piece.
    async fn copy_next(&mut self, to: &mut impl Write) -> Result<(), CliError> {
        while let Some(BackupChangesResponse { data, last }) = self.answers.message().await? {
            to.write_all(&data).map_err(failed)?;
            let before = self.bytes;
            self.bytes += data.len() as u64;
            if self.bytes / TOLD > before / TOLD {
                hint!("{} MiB", self.bytes >> 20);
            }
            if last {
                return Ok(());
            }
        }
        Err(CliError::Usage(format!("the backup broke off after {} bytes: take it again", self.bytes)))
    }

    /// Fetches the named pieces that the folder lacks.
    async fn complete(&mut self, pieces: &BackupPieces, names: &[PieceName]) -> Result<(), CliError> {
        let mut lacking: Vec<&PieceName> = Vec::new();
        for name in names {
            let condition = pieces.condition(name);
            self.damaged += usize::from(condition == Condition::Damaged);
            lacking.extend((condition != Condition::Intact).then_some(name));
        }
        self.fetched += lacking.len();
        self.reused += names.len() - lacking.len();
        // An empty request keeps the stream open. If the stream has ended, the next answer says why.
        let _ = self
            .requests
            .send(BackupChangesRequest { pieces: lacking.iter().map(|name| name.to_vec()).collect() })
            .await;
        for name in lacking {
            let mut bytes = Vec::new();
            self.copy_next(&mut bytes).await?;
            pieces.write(name, &bytes).map_err(failed)?;
        }
        Ok(())
    }
}

//! Exports the books for third-party tools. Each file is streamed from one snapshot, and never held whole in memory.

mod beancount;
mod csv;
mod hledger;
mod parquet;
mod plain;
mod xlsx;

use std::fs::File;
use std::io::{Read, Seek, SeekFrom};

use stockmesh_finance_core::Entry;
use stockmesh_proto::finance::v1::ExportFormat;
use stockmesh_types::{Reason, Reject};

use crate::store::{EntryFilter, Reader, StoreError};

/// Largest piece that is handed over.
const PIECE_BYTES: usize = 256 * 1024;
/// Entries read at a time.
const CHUNK: usize = 500;

/// Reason why an export ends early.
#[derive(Debug, thiserror::Error)]
pub enum ExportError {
    /// The books can't be read.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The export was refused.
    #[error("{0}")]
    Rejected(#[from] Reject),
    /// The file can't be written.
    #[error("the export can't be written: {0}")]
    Io(#[from] std::io::Error),
    /// The client did not take a piece in time.
    #[error("the reader of the export took no piece for {0:?}: the books are not held for it any longer")]
    ReaderTooSlow(std::time::Duration),
    /// The reader of the export is gone.
    #[error("the reader of the export is gone")]
    ReaderGone,
}

/// Replaces the references to typed words in some texts.
pub type ShowNotes<'a> = &'a dyn Fn(Vec<&mut String>) -> Result<(), Reject>;

/// Collects text and hands it over in pieces.
struct Pieces<F> {
    text: String,
    send: F,
}

impl<F: FnMut(Vec<u8>) -> Result<(), ExportError>> Pieces<F> {
    fn new(send: F) -> Self {
        Self { text: String::new(), send }
    }

    fn push(&mut self, text: &str) -> Result<(), ExportError> {
        self.text.push_str(text);
        if self.text.len() >= PIECE_BYTES / 2 { self.flush() } else { Ok(()) }
    }

    fn flush(&mut self) -> Result<(), ExportError> {
        let text = std::mem::take(&mut self.text).into_bytes();
        text.chunks(PIECE_BYTES).try_for_each(|piece| (self.send)(piece.to_vec()))
    }
}

/// Visits every entry of the books, oldest first. Only one chunk of entries is in memory at a time.
fn each_entry(
    reader: &Reader,
    show: ShowNotes<'_>,
    mut write: impl FnMut(&Entry) -> Result<(), ExportError>,
) -> Result<(), ExportError> {
    let mut after = 0;
    loop {
        let mut page = reader.entries(after, CHUNK, &EntryFilter::default())?;
        show(page.rows.iter_mut().map(|entry| &mut entry.description).collect())?;
        for entry in &page.rows {
            after = entry.number;
            write(entry)?;
        }
        if !page.more {
            return Ok(());
        }
    }
}

/// Writes a format that needs seeking to a temporary file, then streams that file.
fn in_file<F: FnMut(Vec<u8>) -> Result<(), ExportError>>(
    pieces: &mut Pieces<F>,
    write: impl FnOnce(File) -> Result<(), ExportError>,
) -> Result<(), ExportError> {
    let mut file = tempfile::tempfile()?;
    write(file.try_clone()?)?;
    file.seek(SeekFrom::Start(0))?;
    loop {
        let mut piece = Vec::with_capacity(PIECE_BYTES);
        if Read::by_ref(&mut file).take(PIECE_BYTES as u64).read_to_end(&mut piece)? == 0 {
            return Ok(());
        }
        (pieces.send)(piece)?;
    }
}

/// Exports the books of one entity, or of all when it is empty.
///
/// # Errors
/// See [`ExportError`].
pub fn export(
    reader: &Reader,
    show: ShowNotes<'_>,
    format: ExportFormat,
    entity: &str,
    send: impl FnMut(Vec<u8>) -> Result<(), ExportError>,
) -> Result<(), ExportError> {
    let mut pieces = Pieces::new(send);
    reader.snapshot(|reader| {
        if !entity.is_empty() && reader.balances(entity)?.is_empty() {
            let message = format!("no entry was posted for legal entity {entity}");
            return Err(Reject::new(Reason::UnknownEntity, message).field("entity").into());
        }
        match format {
            ExportFormat::Beancount => beancount::write(reader, show, entity, &mut pieces)?,
            ExportFormat::Csv => csv::write(reader, show, entity, &mut pieces)?,
            ExportFormat::Hledger => hledger::write(reader, show, entity, &mut pieces)?,
            ExportFormat::Parquet => in_file(&mut pieces, |file| parquet::write(reader, show, entity, file))?,
            ExportFormat::Xlsx => in_file(&mut pieces, |file| xlsx::write(reader, show, entity, file))?,
            ExportFormat::Unspecified => {
                let message = "say which format: beancount, hledger, csv, parquet or xlsx";
                return Err(Reject::new(Reason::UnspecifiedEnum, message).field("format").into());
            }
        }
        pieces.flush()
    })
}

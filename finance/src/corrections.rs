//! Corrects values that earlier releases computed under different rules. This runs once, when the present rules first apply to stored books. The
//! books are recomputed from the raw feeds, and finance submits the differences as its own documents. So each correction gets journal entries that
//! state its reason. It also enters the archive, so books that are recomputed later include it.
//!
//! Each document is posted before the next one is made. If a start is interrupted, the next start posts the rest.
//!
//! Must not know: how values are compared (`stockmesh_finance_core::corrections`), or posted.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use nix::sys::statvfs::statvfs;
use stockmesh_finance_core::Books;
use stockmesh_finance_core::corrections::{are_alike, is_return_wrong, of_cell, of_issue, sellers_of_layers};
use stockmesh_finance_core::records::{CellKey, IssueId, Records, Segment};
use stockmesh_finance_core::settings::Settings;
use stockmesh_finance_core::settings::practice::COSTS_FOLLOW_GOODS;
use stockmesh_proto::common::v1::StockKey as WireKey;
use stockmesh_proto::convert::stock_key;
use stockmesh_proto::feed::v1::{AccountCorrection, StoredValuesCorrected};
use stockmesh_types::{LegalEntity, NodeId, Reject};

use crate::anew::{Anew, archived_facts, post_all};
use crate::fold::FoldError;
use crate::store::{FILE_NAME, Kind, Reader, StockRow, Store, StoreError, open_reader};

/// First version of the posting rules ("practice") with the present rules for values.
const PRACTICE: u32 = COSTS_FOLLOW_GOODS;
/// Largest number of values in one document.
const MOST: usize = 5_000;
/// Records that are read at a time.
const PAGE: usize = 1_000;
/// Facts between two progress messages in the log.
const TOLD: u64 = 100_000;
/// Folder of the recomputed books, beside the stored ones.
const FOLDER: &str = "stockmesh-correct";

/// Folder of the recomputed books. It is removed on drop, or at the next start after a kill.
struct Folder(PathBuf);

impl Folder {
    /// Removes the leftovers of a killed start.
    fn clear(dir: &Path) -> std::io::Result<PathBuf> {
        let path = dir.join(FOLDER);
        match std::fs::remove_dir_all(&path) {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
            _ => Ok(path),
        }
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        if let Err(error) = std::fs::remove_dir_all(&self.0) {
            tracing::warn!(%error, folder = %self.0.display(), "recomputed books are left behind: the next start removes them");
        }
    }
}

/// Collects corrections into documents of a bounded size.
#[derive(Default)]
struct Documents {
    /// First row of the archive under the present rules.
    begins: u64,
    /// Documents already in the books or handed out.
    taken: u32,
    full: VecDeque<StoredValuesCorrected>,
    open: StoredValuesCorrected,
    values: usize,
    is_closed: bool,
}

impl Documents {
    fn add(&mut self, change: impl FnOnce(&mut StoredValuesCorrected)) {
        change(&mut self.open);
        self.values += 1;
        if self.values == MOST {
            self.values = 0;
            self.full.push_back(std::mem::take(&mut self.open));
        }
    }

    /// Returns a full document, or the last document once everything `is_compared`. The last document exists even without differences. It records
    /// that the books were compared, and starts the retry of facts in suspense.
    fn next(&mut self, is_compared: bool) -> Option<StoredValuesCorrected> {
        let last = self.full.is_empty();
        if last && (!is_compared || std::mem::replace(&mut self.is_closed, true)) {
            return None;
        }
        let mut document = self.full.pop_front().unwrap_or_else(|| std::mem::take(&mut self.open));
        self.taken += 1;
        (document.practice, document.begins, document.part, document.last) = (PRACTICE, self.begins, self.taken, last);
        Some(document)
    }
}

/// Record that is compared next.
#[derive(Clone)]
enum Stage {
    /// Issues after this one.
    Issues(IssueId),
    /// Returns after this one.
    Returns(String),
    /// Stock after this row.
    Stock(StockRow),
    Fees,
}

/// Stored books beside recomputed ones.
struct Comparison {
    stage: Stage,
    reader: Reader,
    right: Anew,
    /// Cells whose layers differ between the two books, and cells that received goods from them.
    unlike: BTreeSet<CellKey>,
    /// Senders and sellers of layers whose units came from another legal entity.
    sent: BTreeMap<(CellKey, u64), LegalEntity>,
    /// Removed last.
    folder: Folder,
}

/// Corrections of stored books, one document after the other.
pub(crate) struct Corrections {
    documents: Documents,
    /// None: everything is compared.
    comparison: Option<Comparison>,
}

fn damaged(reject: Reject) -> StoreError {
    StoreError::Damaged(reject.to_string())
}

/// Begins to correct the books, before anything else is posted. `None`: the books always followed the present rules, or are already corrected.
pub(crate) fn find(books: &mut Books<Store>, dir: &Path) -> Result<Option<Corrections>, FoldError> {
    let path = Folder::clear(dir)?;
    let reader = open_reader(dir)?;
    let Some(begins) = begins(&reader)? else { return Ok(None) };
    let has_part = |part: &str| reader.has_document(&format!("correction:{PRACTICE}:{begins}:{part}"));
    if has_part("last")? {
        return Ok(None);
    }
    let mut documents = Documents { begins, ..Documents::default() };
    while has_part(&(documents.taken + 1).to_string())? {
        documents.taken += 1;
    }
    let compared = |documents| Ok(Some(Corrections { documents, comparison: None }));
    if !reader.has_late_amounts()? {
        return compared(documents);
    }
    let facts = match archived_facts(&reader)? {
        Ok(facts) => facts,
        Err(missing) => {
            tracing::warn!(%missing, "what earlier releases valued otherwise can't be found out: it stays as it is");
            return compared(documents);
        }
    };
    check_room(dir)?;
    tracing::info!(facts, "the books are computed anew by the present rules, to correct what earlier ones left wrong");
    std::fs::create_dir(&path)?;
    let folder = Folder(path);
    let by = |settings: Settings| Settings { practice: settings.practice.max(PRACTICE), ..settings };
    let mut told = 0;
    let made = post_all(&reader, &folder.0, by, |done| {
        if done >= told + TOLD {
            told = done;
            tracing::info!(done, facts, "facts are posted anew");
        }
    })?;
    let mut right = match made {
        Ok(right) => right,
        Err(detail) => return Err(StoreError::Damaged(detail).into()),
    };
    let unlike = unlike_cells(&reader, books, &mut right)?;
    let sent = layers_from_others(&reader, books)?;
    let stage = Stage::Issues(IssueId::new());
    Ok(Some(Corrections { documents, comparison: Some(Comparison { stage, reader, right, unlike, sent, folder }) }))
}

/// First row of the archive under the present rules; `None`: the books were always kept by them.
fn begins(reader: &Reader) -> Result<Option<u64>, StoreError> {
    let settings = reader.posting_settings()?;
    let earlier = settings.iter().rposition(|(_, settings)| settings.practice < PRACTICE);
    Ok(earlier.and_then(|at| settings.get(at + 1)).map(|(from, _)| *from))
}

/// Checks the free disk space. The recomputed books are at most as large as the stored books.
fn check_room(dir: &Path) -> Result<(), FoldError> {
    let needed = std::fs::metadata(dir.join(FILE_NAME))?.len();
    let disk = statvfs(dir).map_err(std::io::Error::from)?;
    let free = disk.blocks_available().saturating_mul(disk.fragment_size());
    if free / 2 < needed {
        let message = format!("{} MiB are free, and twice the books' {} MiB are needed", free >> 20, needed >> 20);
        return Err(std::io::Error::new(ErrorKind::StorageFull, message).into());
    }
    Ok(())
}

fn each_id(
    reader: &Reader,
    kind: Kind,
    mut look: impl FnMut(String) -> Result<(), FoldError>,
) -> Result<(), FoldError> {
    let mut after = String::new();
    loop {
        let ids = reader.ids_after(kind, &after, PAGE)?;
        let Some(last) = ids.last().cloned() else { return Ok(()) };
        after = last;
        ids.into_iter().try_for_each(&mut look)?;
    }
}

fn cell_key(row: &StockRow) -> Result<CellKey, StoreError> {
    let StockRow { node, item, grade, owner, shelf_life_class, .. } = row.clone();
    let wire = WireKey { item, grade, owner, shelf_life_class };
    let stock_key = stock_key(&Some(wire), "stock_key").map_err(damaged)?;
    Ok(CellKey { node: NodeId::new(&node).map_err(damaged)?, stock_key })
}

/// Finds cells that can't be compared. A receipt that is in suspense in only one of the books shifts all later layers. Goods carry their cost with
/// them, so the cells that received those goods can't be compared either.
fn unlike_cells(reader: &Reader, books: &mut Books<Store>, right: &mut Anew) -> Result<BTreeSet<CellKey>, FoldError> {
    let mut unlike = BTreeSet::new();
    let mut after = Some(StockRow::default());
    while let Some(from) = after.take() {
        let page = reader.stock(&from, PAGE, "")?;
        for row in &page.rows {
            let key = cell_key(row)?;
            let pair = books.records().cell(&key)?.zip(right.books.records().cell(&key)?);
            if pair.is_some_and(|(kept, known)| !are_alike(&kept, &known)) {
                unlike.insert(key);
            }
        }
        after = page.rows.last().filter(|_| page.more).cloned();
    }
    let mut known = 0;
    while known < unlike.len() {
        known = unlike.len();
        each_id(reader, Kind::Passages, |id| {
            let Some(passage) = books.records().passage(&id)? else { return Ok(()) };
            if is_from(&unlike, books, &passage.segments)? {
                let arrived = passage.parts.iter().filter(|part| part.layer.is_some());
                unlike.extend(
                    arrived.map(|part| CellKey { node: passage.node.clone(), stock_key: part.stock_key.clone() }),
                );
            }
            Ok(())
        })?;
        each_id(reader, Kind::Returns, |id| {
            let Some(record) = books.records().return_of(&id)? else { return Ok(()) };
            if is_from(&unlike, books, &record.segments)? {
                let layers = record.layers();
                unlike.extend(layers.into_iter().map(|(_, (key, _))| key));
                unlike.insert(CellKey { node: record.node, stock_key: record.stock_key });
            }
            Ok(())
        })?;
    }
    Ok(unlike)
}

fn is_from(cells: &BTreeSet<CellKey>, books: &mut Books<Store>, segments: &[Segment]) -> Result<bool, StoreError> {
    for segment in segments {
        let issue = books.records().issue(&segment.issue)?;
        if issue.is_some_and(|issue| cells.contains(&issue.cell())) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Layers whose units came from another legal entity, which either sent them or sold them before they were returned.
fn layers_from_others(
    reader: &Reader,
    books: &mut Books<Store>,
) -> Result<BTreeMap<(CellKey, u64), LegalEntity>, FoldError> {
    let mut sent = BTreeMap::new();
    each_id(reader, Kind::Passages, |id| {
        let Some(passage) = books.records().passage(&id)? else { return Ok(()) };
        if passage.source_entity != passage.entity {
            let layers = passage.parts.iter().filter_map(|part| {
                let key = CellKey { node: passage.node.clone(), stock_key: part.stock_key.clone() };
                Some(((key, part.layer?), passage.source_entity.clone()))
            });
            sent.extend(layers);
        }
        Ok(())
    })?;
    each_id(reader, Kind::Returns, |id| {
        let Some(record) = books.records().return_of(&id)? else { return Ok(()) };
        let mut sellers = Vec::with_capacity(record.segments.len());
        for segment in &record.segments {
            let issue = books.records().issue(&segment.issue)?;
            sellers.push(issue.map_or_else(|| record.entity.clone(), |issue| issue.seller().clone()));
        }
        sent.extend(sellers_of_layers(&record, &sellers).into_iter().filter(|(_, seller)| *seller != record.entity));
        Ok(())
    })?;
    Ok(sent)
}

impl Corrections {
    /// The next document. Call it once the previous document is posted and written. `None`: the books are corrected.
    pub(crate) fn next(&mut self, books: &mut Books<Store>) -> Result<Option<StoredValuesCorrected>, FoldError> {
        loop {
            if let Some(document) = self.documents.next(self.comparison.is_none()) {
                return Ok(Some(document));
            }
            let Some(comparison) = &mut self.comparison else { return Ok(None) };
            if !comparison.step(books, &mut self.documents)? {
                self.comparison = None;
            }
        }
    }
}

impl Comparison {
    /// Compares the next records. Returns whether more remain.
    fn step(&mut self, books: &mut Books<Store>, documents: &mut Documents) -> Result<bool, FoldError> {
        self.stage = match self.stage.clone() {
            Stage::Issues(after) => {
                let mut ids = self.reader.ids_after(Kind::Issues, &after, PAGE)?;
                for id in &ids {
                    self.compare_issue(id, books, documents)?;
                }
                // The comparison writes nothing: dropping the changes frees memory.
                drop(self.right.books.take_changes());
                ids.pop().map_or_else(|| Stage::Returns(String::new()), Stage::Issues)
            }
            Stage::Returns(after) => {
                let mut ids = self.reader.ids_after(Kind::Returns, &after, PAGE)?;
                for id in &ids {
                    let (kept, known) = (books.records().return_of(id)?, self.right.books.records().return_of(id)?);
                    if kept.zip(known).is_some_and(|(kept, known)| is_return_wrong(&kept, &known)) {
                        documents.add(|document| document.return_ids.push(id.clone()));
                    }
                }
                ids.pop().map_or_else(|| Stage::Stock(StockRow::default()), Stage::Returns)
            }
            Stage::Stock(after) => {
                let page = self.reader.stock(&after, PAGE, "")?;
                for row in &page.rows {
                    self.compare_stock(&cell_key(row)?, books, documents)?;
                }
                page.rows.last().filter(|_| page.more).map_or(Stage::Fees, |last| Stage::Stock(last.clone()))
            }
            Stage::Fees => {
                self.compare_fees(documents)?;
                return Ok(false);
            }
        };
        Ok(true)
    }

    fn compare_issue(
        &mut self,
        id: &IssueId,
        books: &mut Books<Store>,
        documents: &mut Documents,
    ) -> Result<(), FoldError> {
        let Some(kept) = books.records().issue(id)? else { return Ok(()) };
        if self.unlike.contains(&kept.cell()) || self.right.books.records().issue(id)?.is_none() {
            return Ok(());
        }
        let known = self.right.books.issue_as_known(id)?;
        if let Some(correction) = of_issue(id, &kept, &known) {
            documents.add(|document| document.issues.push(correction));
        }
        Ok(())
    }

    fn compare_stock(
        &mut self,
        key: &CellKey,
        books: &mut Books<Store>,
        documents: &mut Documents,
    ) -> Result<(), FoldError> {
        let pair = books.records().cell(key)?.zip(self.right.books.records().cell(key)?);
        let Some((kept, known)) = pair.filter(|_| !self.unlike.contains(key)) else { return Ok(()) };
        let sent_by = |layer| self.sent.get(&(key.clone(), layer)).cloned();
        for correction in of_cell(key, (&kept, &known), sent_by) {
            documents.add(|document| document.layers.push(correction));
        }
        Ok(())
    }

    fn compare_fees(&self, documents: &mut Documents) -> Result<(), FoldError> {
        let known = open_reader(&self.folder.0)?.restocking_fees(false)?;
        for (key, minor) in self.reader.restocking_fees(true)? {
            let amount_minor = minor - known.get(&key).copied().unwrap_or(0);
            if amount_minor != 0 {
                let (entity, currency_code, channel, item) = key;
                let correction = AccountCorrection { entity, channel, item, currency_code, amount_minor };
                documents.add(|document| document.accounts.push(correction));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn documents_are_bounded_and_go_on_behind_those_that_the_books_have() {
        let mut documents = Documents { begins: 7, taken: 2, ..Documents::default() };
        for n in 0..=2 * MOST {
            documents.add(|document| document.return_ids.push(n.to_string()));
        }
        let mut given = Vec::new();
        while let Some(document) = documents.next(given.len() == 2) {
            given.push((document.begins, document.part, document.return_ids.len(), document.last));
        }
        assert_eq!(given, [(7, 3, MOST, false), (7, 4, MOST, false), (7, 5, 1, true)]);
        assert_eq!(documents.next(true), None);
    }
}

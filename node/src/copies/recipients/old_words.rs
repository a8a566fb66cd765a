//! Moves the words that release 0.3.0 and earlier wrote into the store to the [notes](super::notes), where an erasure reaches them.
//!
//! A feed entry gets its reference under a [seal](stockmesh_types::chain), and so keeps its hash. A reference is a hash of what it replaces. So an old
//! backup gets the same references again, and the desk's erased copies prevail.
//!
//! Must not know: who is erased.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures::future::BoxFuture;
use prost::Message as _;
use prost::encoding::decode_varint;
use sha2::{Digest as _, Sha256};
use stockmesh_node_core::change::{participant, split_request};
use stockmesh_node_core::outbound::{OutboundKey, OutboundValue};
use stockmesh_node_core::site::SiteChange;
use stockmesh_node_core::{Change, Document, GrantPolicy, Identity, Key};
use stockmesh_proto::desk::v1::SiteNote;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{EntryBody, FeedEntry};
use stockmesh_service::link::LinkError;
use stockmesh_service::notes::PREFIX;
use stockmesh_types::chain::{sealed, unsealed};
use stockmesh_types::{ChainHash, FeedId, NodeId, chain_hash};

use super::notes::is_worded;
use super::{File, Recipients};
use crate::backup::folder::Folder;
use crate::backup::rewrite::{has_room, rewrite};
use crate::copies::decisions::OFFICE;
use crate::copies::side_file::FileError;
use crate::engine::handhelds::RefusedStep;
use crate::engine::{CheckpointValue, decode_entry, open};
use crate::links::Unseal;
use crate::store::{Batch, SledStore, Store, StoreError};

/// Shorter words occur in any answer by chance.
const MIN_QUOTED_BYTES: usize = 4;

fn reference_of(replaced: &[u8]) -> String {
    format!("{PREFIX}{}", hex::encode(&Sha256::digest(replaced)[..16]))
}

/// A text that holds words or their reference, and not a document's number.
fn typed(reference: &mut String) -> Option<(&mut String, String)> {
    (is_worded(reference) || reference.starts_with(PREFIX)).then_some((reference, String::new()))
}

/// What [`words_of`](super::notes::words_of) finds in a command, in its fact.
fn words_in<'a>(body: &'a mut EntryBody, node: &NodeId) -> Option<(&'a mut String, String)> {
    Some(match body.fact.as_mut()? {
        Fact::SaleVoided(it) => (&mut it.reason, format!("{node}/{}", it.sale.as_ref()?.sale_id)),
        Fact::CounterRefundPaid(it) => {
            (&mut it.details.as_mut()?.override_reason, format!("{}/{}", it.sale_node, it.sale_id))
        }
        Fact::FulfillmentHeld(it) if !it.reason.starts_with(OFFICE) => (&mut it.reason, it.order_id.clone()),
        Fact::ExceptionResolved(it) => (&mut it.resolution, format!("{node}/exception/{}", it.exception_id)),
        Fact::CashMoved(it) => (&mut it.note, String::new()),
        Fact::CountStateChanged(it) => (&mut it.note, String::new()),
        Fact::CountRequested(it) => typed(&mut it.reference)?,
        Fact::StockAdjusted(it) => typed(&mut it.reference)?,
        Fact::StockMoved(it) => typed(&mut it.reference)?,
        Fact::StockWrittenOff(it) => typed(&mut it.reference)?,
        Fact::RecallRequested(it) => typed(&mut it.reference)?,
        Fact::ReceiptDifferenceResolved(it) => typed(&mut it.reference)?,
        _ => return None,
    })
}

/// The same in a record of the state.
fn words_of_record(record: &mut Change) -> Option<(&mut String, String)> {
    match record {
        Change::Document(_, _, Document::Refund(refund)) => {
            let it = refund.counter.as_deref_mut()?;
            Some((&mut it.details.as_mut()?.override_reason, format!("{}/{}", it.sale_node, it.sale_id)))
        }
        Change::Outbound(OutboundKey::Hold(order), Some(OutboundValue::Hold(it))) if !it.reason.starts_with(OFFICE) => {
            Some((&mut it.reason, order.to_string()))
        }
        Change::Site(SiteChange::Count(_, Some(it))) => typed(&mut it.reference),
        Change::Site(SiteChange::ClosedCount(_, it)) => typed(&mut it.reference),
        Change::Site(SiteChange::Exception(_, Some(it))) => typed(&mut it.loss.as_mut()?.reference),
        _ => None,
    }
}

/// One pass over a store, in the order of its keys.
struct Pass<'a> {
    node: &'a NodeId,
    /// Hash of the entry before the next one.
    previous: ChainHash,
    checkpoint: CheckpointValue,
    notes: Vec<SiteNote>,
    texts: BTreeSet<Vec<u8>>,
}

impl Pass<'_> {
    /// Replaces words by the reference of `replaced`. Returns whether there were any.
    fn take(&mut self, (words, subject): (&mut String, String), replaced: &[u8]) -> bool {
        let is_plain = !words.trim().is_empty() && !words.contains(PREFIX);
        if is_plain {
            let text = std::mem::replace(words, reference_of(replaced));
            self.texts.extend((text.len() >= MIN_QUOTED_BYTES).then(|| text.clone().into_bytes()));
            self.notes.push(SiteNote { reference: words.clone(), subject, text });
        }
        is_plain
    }

    fn entry(&mut self, epoch: u64, entry: FeedEntry) -> Option<Vec<u8>> {
        let before = std::mem::replace(&mut self.previous, ChainHash::from_bytes(&entry.hash)?);
        let previous = match entry.seq {
            1 => ChainHash::START,
            seq if (epoch, seq) == (self.checkpoint.epoch, self.checkpoint.seq + 1) => {
                ChainHash::from_bytes(&self.checkpoint.hash)?
            }
            _ => before,
        };
        // Finance has erased the words of a sealed entry, and handed it back.
        let mut body = EntryBody::decode(entry.body.clone()).ok().filter(|_| unsealed(&entry.body).is_none())?;
        let words = words_in(&mut body, self.node)?;
        let feed = FeedId { participant: participant(self.node), destination: String::new(), epoch };
        // A seal for another place in a chain would destroy the entry.
        let is_in_place = entry.hash == chain_hash(&previous, &feed, entry.seq, &entry.body).0;
        (is_in_place && self.take(words, &entry.body)).then(|| {
            let body = sealed(&previous, &feed, entry.seq, &entry.body, |bytes| *bytes = body.encode_to_vec());
            FeedEntry { body: body.into(), ..entry }.encode_to_vec()
        })
    }

    fn record(&mut self, key: &[u8], mut record: Change) -> Option<Vec<u8>> {
        let node = self.node.as_str().as_bytes();
        let place = |text: &str| [node, key, text.as_bytes()].join(&0_u8);
        let mut is_changed = words_of_record(&mut record).is_some_and(|(words, subject)| {
            let replaced = place(words);
            self.take((words, subject), &replaced)
        });
        // A rejection's note follows the name of the person who decided.
        if let Change::Document(_, _, Document::Refund(refund)) = &mut record
            && let whole = refund.refused_because.clone()
            && let Some((by, note)) = whole.split_once(": ").filter(|(by, _)| by.starts_with("rejected by "))
            && let mut note = note.to_owned()
            && self.take((&mut note, String::new()), &place(&whole))
        {
            (refund.refused_because, is_changed) = (format!("{by}: {note}"), true);
            self.texts.insert(whole.as_bytes().to_vec());
        }
        is_changed.then(|| record.encode().1)?
    }

    /// Whether an encoded message has a field with words that were taken.
    fn is_quoted_in(&self, message: &[u8]) -> bool {
        let field = |at: usize| {
            let mut rest = &message[at..];
            let length = usize::try_from(decode_varint(&mut rest).ok()?).ok()?;
            rest.get(..length)
        };
        !self.texts.is_empty() && (0..message.len()).filter_map(field).any(|field| self.texts.contains(field))
    }

    /// A value without its words; `None`: it has none. A damaged value is left to the checks that follow.
    fn value(&mut self, key: &[u8], value: &[u8]) -> Option<Vec<u8>> {
        match Key::decode(key)? {
            Key::FeedEntry { epoch, .. } => self.entry(epoch, decode_entry(value)?),
            // An answer quotes records and facts, whose keys come earlier. Without it, a repeat is still told that it took effect.
            Key::Request(_) => {
                let (hash, answer) = split_request(value)?;
                self.is_quoted_in(answer).then(|| hash.0.to_vec())
            }
            // Nothing shows a refused step's words.
            Key::RefusedStep(_) => {
                let step = RefusedStep::decode(value).ok()?;
                let fields = step.form.split('&').filter(|one| !one.starts_with("why=") && !one.starts_with("note="));
                let form = fields.collect::<Vec<_>>().join("&");
                (form != step.form).then(|| RefusedStep { form, ..step }.encode_to_vec())
            }
            other => self.record(key, Change::decode(other, value).ok()??),
        }
    }
}

impl File {
    /// The body that a sealed entry had; `None`: its words are erased, or not here.
    fn typed_body(&self, node: &NodeId, body: &[u8]) -> Option<Vec<u8>> {
        let mut body = EntryBody::decode(unsealed(body)?).ok()?;
        let (words, _) = words_in(&mut body, node)?;
        let note = self.note(words).ok()??;
        *words = note.text;
        Some(body.encode_to_vec()).filter(|typed| reference_of(typed) == note.reference)
    }
}

impl Recipients {
    /// Moves a store's words here, once, and writes the store anew without their old copies. Call this before a node uses the store. After a crash,
    /// or if the disk lacks space, the next start does the rest.
    ///
    /// # Errors
    /// The store can't be [opened](open), and stays as it is. Or the store, its copy or this file failed.
    pub fn move_old_words(
        &self,
        identity: &Identity,
        folder: &Folder,
        mut store: SledStore,
    ) -> anyhow::Result<SledStore> {
        let (node, done) = (&identity.node, Key::WordsMoved.encode());
        if store.get(&done)?.is_some() {
            return Ok(store);
        }
        let is_new = store.get(&Key::Format.encode())?.is_none();
        if !is_new {
            // Refuses an unknown format and another node's store.
            drop(open(Arc::new(store.clone()), identity.clone(), GrantPolicy::default(), None)?);
            if !has_room(folder, "erasures miss the words of earlier releases")? {
                return Ok(store);
            }
            tracing::info!(%node, "the words of earlier releases leave the store: this may take a minute");
            let (notes, changes) = find(node, &store)?;
            self.file.insert_notes(&self.file.side.lock(), &notes, None)?;
            // In one batch, because only the words tell which answers have them.
            store.write(&changes)?;
            store.sync()?;
            store.close()?;
            rewrite(folder, |_| {})?;
            store = SledStore::open(&folder.store)?;
        }
        store.write(&Batch::from([(done, Some(Vec::new()))]))?;
        store.sync()?;
        Ok(store)
    }

    /// Gives sealed entries their words back, unless these are erased. A restored finance must book as before, and a coordinator below level 7 takes no seals.
    ///
    /// # Errors
    /// The file failed.
    pub async fn as_typed(&self, node: NodeId, mut entries: Vec<FeedEntry>) -> Result<Vec<FeedEntry>, FileError> {
        let restore = move |file: &File| {
            for entry in &mut entries {
                if let Some(body) = file.typed_body(&node, &entry.body) {
                    entry.body = body.into();
                }
            }
            Ok(entries)
        };
        self.with(restore).await
    }
}

impl Unseal for Recipients {
    fn unseal(&self, node: NodeId, entries: Vec<FeedEntry>) -> BoxFuture<'_, Result<Vec<FeedEntry>, LinkError>> {
        Box::pin(async move { self.as_typed(node, entries).await.map_err(|error| LinkError::Fault(error.to_string())) })
    }
}

/// A store's words, and the values without them.
fn find(node: &NodeId, store: &SledStore) -> Result<(Vec<SiteNote>, Batch), StoreError> {
    let (checkpoint, mut changes) = (CheckpointValue::read(store)?, Batch::new());
    let mut pass = Pass { node, previous: ChainHash::START, checkpoint, notes: Vec::new(), texts: BTreeSet::new() };
    store.scan(&[], &[u8::MAX], &mut |key, value| {
        changes.extend(pass.value(key, value).map(|value| (key.to_vec(), Some(value))));
        true
    })?;
    Ok((pass.notes, changes))
}

//! Countersigns entries that arrive [sealed](stockmesh_types::chain) from their source.
//!
//! A sealed entry's hash no longer proves its content, and anybody can make a seal. Finance's signature proves that the content is what arrived.
//! It is stored in the body, as a last `ErasedJournalEntry` with the number 0, so backups and the arrivals log carry it.

use bytes::Bytes;
use prost::Message as _;
use ring::digest::{SHA256, digest};
use stockmesh_finance_core::LedgerHead;
use stockmesh_proto::feed::v1::{ErasedBody, ErasedJournalEntry, FeedEntry};
use stockmesh_types::chain::{sealed, unsealed};
use stockmesh_types::{ChainHash, FeedId};

use crate::signing::{Signer, is_signed};
use crate::store::{SignedHead, erased_journal};

/// A sealed body's content, and its entry's hash.
fn parts(body: &[u8]) -> Option<(&[u8], &[u8])> {
    Some((unsealed(body)?, &body.last_chunk::<64>()?[..32]))
}

/// The signed head. The entry's hash binds the content to its place in its feed.
fn head_of(content: &[u8], entry_hash: &[u8]) -> Option<LedgerHead> {
    let hash = ChainHash::from_bytes(digest(&SHA256, &[entry_hash, content].concat()).as_ref())?;
    Some(LedgerHead { number: 0, hash })
}

fn encoded(public_key: Vec<u8>, signature: Vec<u8>) -> Vec<u8> {
    let journal = vec![ErasedJournalEntry { public_key, signature, ..ErasedJournalEntry::default() }];
    ErasedBody { journal, seal: Vec::new() }.encode_to_vec()
}

/// The body to archive for an accepted entry; `None`: it is not sealed.
pub(crate) fn countersigned(signer: &Signer, previous: &ChainHash, feed: &FeedId, entry: &FeedEntry) -> Option<Bytes> {
    // Other bytes may end like a seal by chance.
    let (content, hash) = parts(&entry.body).filter(|(_, hash)| *hash == entry.hash.as_slice())?;
    let SignedHead { public_key, signature, .. } = signer.sign(head_of(content, hash)?, 0);
    Some(sealed(previous, feed, entry.seq, &entry.body, |body| body.extend(encoded(public_key, signature))).into())
}

/// The key that countersigned a sealed body as it is now; `None`: none did.
pub(crate) fn countersigner(finance_id: &str, body: &[u8]) -> Option<Vec<u8>> {
    let (content, hash) = parts(body)?;
    let ErasedJournalEntry { public_key, signature, .. } = erased_journal(body).pop()?;
    let content = content.strip_suffix(encoded(public_key.clone(), signature.clone()).as_slice())?;
    let signed = SignedHead { head: head_of(content, hash)?, signed_time_ms: 0, public_key, signature };
    is_signed(finance_id, &signed).then_some(signed.public_key)
}

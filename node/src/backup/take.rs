//! Takes a backup of a store while its node keeps serving.
//!
//! Must not know: the destination of the bytes.

use std::sync::Arc;
use std::time::{Duration, Instant};

use stockmesh_proto::entry::Head as Position;

use super::BackupError;
use super::file::{Encoder, FRAME_BYTES, Head};
use crate::store::Store;
use crate::tail::FeedTail;
use crate::writer::tap::Tapping;
use crate::writer::{StoreGone, WriterHandle};

/// How long the last group may take to become durable.
const PATIENCE: Duration = Duration::from_secs(60);
const LOOK: Duration = Duration::from_millis(2);

/// Summary of a backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Taken {
    /// Epoch of the store.
    pub epoch: u64,
    /// Last entry of its feed.
    pub last: Position,
    /// Records in the file.
    pub records: u64,
}

impl From<StoreGone> for BackupError {
    fn from(_: StoreGone) -> Self {
        Self::BrokenOff
    }
}

/// Takes a backup. `send` gets the bytes of the file in order, and returns whether the receiver still wants more. Blocks, so don't call it on an
/// executor.
///
/// # Errors
/// [`BackupError`]: the bytes sent are not a backup then.
pub fn take(
    store: &dyn Store,
    writer: &WriterHandle,
    tail: &Arc<FeedTail>,
    tapping: &Tapping,
    head: &Head,
    mut send: impl FnMut(Vec<u8>) -> bool,
) -> Result<Taken, BackupError> {
    let mut send = |bytes: Vec<u8>| if send(bytes) { Ok(()) } else { Err(BackupError::BrokenOff) };
    let (mut encoder, bytes) = Encoder::begin(head);
    send(bytes)?;
    let mut from = Vec::new();
    loop {
        let (mut last, mut filled, mut read) = (None, Vec::new(), 0);
        store.scan(&from, &[u8::MAX], &mut |key, value| {
            filled.extend(encoder.add(key, Some(value)).unwrap_or_default());
            last = Some(key.to_vec());
            read += key.len() + value.len();
            read < FRAME_BYTES
        })?;
        // The order matters: scanned records go before later writes, never behind them.
        filled.extend(add_groups(&mut encoder, tapping)?);
        send(filled)?;
        let Some(last) = last else { break };
        from = [last.as_slice(), &[0]].concat();
    }
    let (epoch, position) = writer.end_tap()?;
    let rest = add_groups(&mut encoder, tapping)?;
    send(rest)?;
    wait_until_durable(tail, epoch, position)?;
    let (bytes, records) = encoder.end(epoch, position.seq, &position.hash.0);
    send(bytes)?;
    Ok(Taken { epoch, last: position, records })
}

fn add_groups(encoder: &mut Encoder, tapping: &Tapping) -> Result<Vec<u8>, BackupError> {
    let mut bytes = Vec::new();
    for batch in tapping.drain().map_err(BackupError::TooSlow)? {
        for (key, value) in &batch {
            bytes.extend(encoder.add(key, value.as_deref()).unwrap_or_default());
        }
    }
    Ok(bytes)
}

/// A backup must not contain a group that a crash could still lose: the group's entries would belong to a diverged history.
fn wait_until_durable(tail: &FeedTail, epoch: u64, position: Position) -> Result<(), BackupError> {
    let until = Instant::now() + PATIENCE;
    while tail.feed().epoch < epoch || (tail.feed().epoch == epoch && tail.head().seq < position.seq) {
        if Instant::now() >= until {
            return Err(BackupError::BrokenOff);
        }
        std::thread::sleep(LOOK);
    }
    Ok(())
}

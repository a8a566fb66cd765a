//! Memory for the bodies of new orders. Consecutive orders share a block, because they are saved and evicted together. An allocation for each order
//! would scatter them, and cost a cache miss each time.

use prost::bytes::{Bytes, BytesMut};

use crate::records::OrderRecord;

/// Bytes of a block. It stays in memory as long as any of its orders.
const BLOCK: usize = 16 << 10;

/// The unused rest of the latest block.
#[derive(Debug, Default)]
pub(super) struct Bodies(BytesMut);

/// A clone begins its own block.
impl Clone for Bodies {
    fn clone(&self) -> Self {
        Self::default()
    }
}

impl Bodies {
    /// As [`OrderRecord::body_of`].
    pub fn add(&mut self, order: &[u8], sourcing: &[u8]) -> (Bytes, u32) {
        let length = order.len() + sourcing.len();
        // So at most an eighth of a block stays unused.
        if length > BLOCK / 8 {
            return OrderRecord::body_of(order, sourcing);
        }
        if self.0.capacity() < length {
            self.0 = BytesMut::with_capacity(BLOCK);
        }
        self.0.extend_from_slice(order);
        self.0.extend_from_slice(sourcing);
        (self.0.split().freeze(), order.len() as u32)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bodies_stay_apart_across_blocks_and_clones() {
        let (mut bodies, mut added) = (Bodies::default(), Vec::new());
        for n in 0..200 {
            let (order, sourcing) = (vec![n; usize::from(n) * 13], vec![!n; usize::from(n) % 7]);
            let mut clone = bodies.clone();
            added.push((bodies.add(&order, &sourcing), OrderRecord::body_of(&order, &sourcing)));
            added.push((clone.add(&sourcing, &order), OrderRecord::body_of(&sourcing, &order)));
        }
        assert!(added.iter().all(|(shared, own)| shared == own));
    }
}

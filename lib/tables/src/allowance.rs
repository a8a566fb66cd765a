//! The limit on what a compressed or sparse file may grow to while it is read.
//!
//! The limit follows the file's own size, so a small file can't cost much. Spreadsheets and exports shrink 5 to 30 times.
//!
//! Must not know: formats.

use crate::fault::Fault;

const MIB: u64 = 1 << 20;
/// Allowed for every file, however small.
const BASE_BYTES: u64 = 4 * MIB;
/// Allowed for each byte of the file.
const RATIO: u64 = 100;
const MAX_BYTES: u64 = 512 * MIB;

/// Bytes that a file may still unpack to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Allowance {
    limit: u64,
    used: u64,
}

impl Allowance {
    /// The allowance of a file of `packed_bytes`.
    #[must_use]
    pub fn of(packed_bytes: usize) -> Self {
        let limit = (packed_bytes as u64).saturating_mul(RATIO).saturating_add(BASE_BYTES);
        Self { limit: limit.min(MAX_BYTES), used: 0 }
    }

    /// Bytes that are left.
    #[must_use]
    pub fn left(&self) -> u64 {
        self.limit.saturating_sub(self.used)
    }

    /// Counts unpacked bytes.
    ///
    /// # Errors
    /// The allowance is exceeded. The fault states the limit.
    pub fn spend(&mut self, bytes: u64) -> Result<(), Fault> {
        self.used = self.used.saturating_add(bytes);
        if self.used <= self.limit {
            return Ok(());
        }
        let rule = if self.limit == MAX_BYTES { "for any file" } else { "for a file of its size" };
        Err(Fault::file(format!(
            "it unpacks to more than {} MiB, the limit {rule}: send its content uncompressed (CSV, XML), or in parts",
            self.limit / MIB
        )))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limit_follows_the_size_of_the_file_up_to_a_maximum() {
        assert_eq!([0, 1 << 20, usize::MAX].map(|size| Allowance::of(size).left() / MIB), [4, 104, 512]);
        let mut allowance = Allowance::of(0);
        assert_eq!(allowance.spend(BASE_BYTES), Ok(()));
        assert!(allowance.spend(1).unwrap_err().message.starts_with("it unpacks to more than 4 MiB"));
    }
}

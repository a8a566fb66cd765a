//! Hash of the code that a customer shows to pick up an order. Desk and nodes compute the same hash, and neither stores the code.
//!
//! Must not know: how the customer learns the code.

use sha2::{Digest, Sha256};

/// Rounds of the hash: few enough to check a code instantly, and enough to make guessing codes from a copied store tedious.
const ROUNDS: u32 = 2_000;

/// Hashes a code with its salt.
#[must_use]
pub fn pickup_code_hash(salt: &[u8], code: &str) -> Vec<u8> {
    stretch(salt, &digest(salt, code))
}

/// The quick first step of [`pickup_code_hash`].
#[must_use]
pub fn digest(salt: &[u8], code: &str) -> Vec<u8> {
    Sha256::new().chain_update(salt).chain_update(code).finalize().to_vec()
}

/// The slow rest of [`pickup_code_hash`].
#[must_use]
pub fn stretch(salt: &[u8], digest: &[u8]) -> Vec<u8> {
    let mut hash = Sha256::new().chain_update(salt).chain_update(digest).finalize();
    for _ in 1..ROUNDS {
        hash = Sha256::new().chain_update(salt).chain_update(hash).finalize();
    }
    hash.to_vec()
}

#[cfg(test)]
mod tests {
    #[test]
    fn stored_hashes_stay_valid() {
        assert_eq!(super::pickup_code_hash(b"salt", "123456")[..8], [57, 231, 248, 18, 172, 26, 134, 160]);
    }
}

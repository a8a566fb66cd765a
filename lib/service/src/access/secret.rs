//! Stores passwords, PINs and badge codes as one-way hashes.
//!
//! Must not know: people, files.

use argon2::{Algorithm, Argon2, Params, Version};
use ring::hmac;
use subtle::ConstantTimeEq as _;

/// Bytes of a hash.
pub const HASH_BYTES: usize = 32;

/// Costs of argon2id. They are kept beside each hash, so that later releases can raise them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Costs {
    /// Memory, KiB.
    pub memory_kib: u32,
    /// Passes over it.
    pub passes: u32,
}

impl Costs {
    /// As OWASP recommends them: some 20 ms, and 19 MiB.
    pub const USUAL: Self = Self { memory_kib: 19_456, passes: 2 };
    /// Highest costs that a service accepts from another service.
    const HIGHEST: Self = Self { memory_kib: 131_072, passes: 10 };
}

/// The hash can't be made: the costs are out of range, or memory is short.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("there is no memory to check a password: try again")]
pub struct HashError;

/// Hashes a password or PIN. It is slow on purpose: run it on a thread of its own.
///
/// # Errors
/// [`HashError`].
pub fn hash(secret: &str, salt: &[u8], costs: Costs) -> Result<[u8; HASH_BYTES], HashError> {
    let Costs { memory_kib, passes } = costs;
    if memory_kib > Costs::HIGHEST.memory_kib || passes > Costs::HIGHEST.passes {
        return Err(HashError);
    }
    let params = Params::new(memory_kib, passes, 1, Some(HASH_BYTES)).map_err(|_| HashError)?;
    let mut hash = [0; HASH_BYTES];
    let argon2 = Argon2::new(Algorithm::Argon2id, Version::V0x13, params);
    argon2.hash_password_into(secret.as_bytes(), salt, &mut hash).map_err(|_| HashError)?;
    Ok(hash)
}

/// Compares in constant time, so that timing does not reveal where the inputs differ.
#[must_use]
pub fn same(one: &[u8], other: &[u8]) -> bool {
    one.ct_eq(other).into()
}

/// A badge code without blanks, hyphens and letter case: scanners and people add them.
#[must_use]
pub fn plain_code(code: &str) -> String {
    code.chars().filter(|letter| !letter.is_whitespace() && *letter != '-').flat_map(char::to_uppercase).collect()
}

/// Keyed hash for looking up a badge. Without the key, codes can't be brute-forced.
#[must_use]
pub fn code_hash(key: &[u8], code: &str) -> Vec<u8> {
    hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), plain_code(code).as_bytes()).as_ref().to_vec()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_same_password_with_another_salt_is_another_hash() {
        let costs = Costs { memory_kib: 8, passes: 1 };
        let hashed = hash("four words of yours", b"salt-of-16-bytes", costs).unwrap();
        assert!(same(&hashed, &hash("four words of yours", b"salt-of-16-bytes", costs).unwrap()));
        assert!(!same(&hashed, &hash("four words of yours", b"salt-of-16-other", costs).unwrap()));
        assert!(!same(&hashed, &hash("four words of mine", b"salt-of-16-bytes", costs).unwrap()));
        assert!(!same(&hashed, &hashed[1..]));
        let endless = Costs { memory_kib: u32::MAX, passes: 1 };
        assert_eq!(hash("four words of yours", b"salt-of-16-bytes", endless), Err(HashError));
    }

    #[test]
    fn a_badge_is_found_however_its_code_is_typed() {
        let code = code_hash(b"key", "7KQ2-M9XF-3A");
        assert_eq!(code, code_hash(b"key", " 7kq2 m9xf 3a\n"));
        assert_ne!(code, code_hash(b"key", "7KQ2-M9XF-3B"));
        assert_ne!(code, code_hash(b"other", "7KQ2-M9XF-3A"));
    }
}

//! Signs the requests that a governed coordinator takes only from the desk.
//!
//! A signature says that the change has passed the desk's approvals. Never sign a request that the desk only forwards.
//!
//! Must not know: the approvals that a change needs.

use ring::signature::Ed25519KeyPair;
use stockmesh_service::clock::now_ms;
pub use stockmesh_service::governed::Governed;

use crate::Desk;
use crate::keys::Keys;

/// Signs a finished request. The signature lasts five minutes, so sign before each attempt; the request id may stay the same.
pub fn sign(desk: &Desk, request: &mut impl Governed) {
    sign_with(&desk.keys, request);
}

/// Like [`sign`], for a program that has the desk's key file but no running desk.
pub fn sign_with(keys: &Keys, request: &mut impl Governed) {
    // A seed of 32 bytes always gives a key.
    if let Ok(key) = Ed25519KeyPair::from_seed_unchecked(&keys.prices()) {
        stockmesh_service::governed::sign(&key, request, now_ms());
    }
}

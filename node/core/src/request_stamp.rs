//! The identity of a request: its id, and the hash of its body.
//!
//! Must not know: request deduplication.

use stockmesh_types::RequestId;

/// A request's identity.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RequestStamp {
    /// Id.
    pub id: RequestId,
    /// Hash of its body.
    pub body: BodyHash,
}

/// First 16 bytes of the SHA-256 of a request's encoded body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BodyHash(pub [u8; 16]);

impl BodyHash {
    /// Placeholder for a request that took effect before the node lost its store. The facts name the request, but nothing else is known of it.
    pub(crate) const LOST: Self = Self([0xff; 16]);
}

//! The desk's signature over a request, which proves that the change went through the desk's approvals.
//!
//! A signature covers the method and every other field, including the request id. The coordinator runs a request id at most once, so a replay changes
//! nothing. A request that never arrived stays usable only until its signature expires.
//!
//! Must not know: which requests need a signature, or where keys are kept.

use prost::Message;
use ring::signature::{ED25519, Ed25519KeyPair, UnparsedPublicKey};
use stockmesh_proto::coordinator::v1::{
    AmendPurchaseOrderRequest, CreateItemsRequest, CreatePurchaseOrderRequest, UpdateItemsRequest,
};

/// Lifetime of a signature. Covers one call with its retries, and clocks that differ.
pub const LIFETIME_MS: i64 = 5 * 60_000;

/// A request that the desk can sign. It must have a request id and no map field, since maps have no fixed encoding.
pub trait Governed: Message + Clone {
    /// Name of the method. It is signed too, because requests of two methods can have the same bytes.
    const METHOD: &'static str;

    /// The expiry (milliseconds since 1970-01-01T00:00:00Z, 8 bytes, big-endian), then the Ed25519 signature. Empty: unsigned.
    fn signature(&self) -> &[u8];

    /// Replaces the signature.
    fn set_signature(&mut self, signature: Vec<u8>);
}

macro_rules! governed {
    ($request:ty, $method:literal) => {
        impl Governed for $request {
            const METHOD: &'static str = $method;

            fn signature(&self) -> &[u8] {
                &self.desk_signature
            }

            fn set_signature(&mut self, signature: Vec<u8>) {
                self.desk_signature = signature;
            }
        }
    };
}

governed!(CreateItemsRequest, "CatalogService/CreateItems");
governed!(UpdateItemsRequest, "ItemService/UpdateItems");
governed!(CreatePurchaseOrderRequest, "SupplyService/CreatePurchaseOrder");
governed!(AmendPurchaseOrderRequest, "SupplyService/AmendPurchaseOrder");

/// Why a request does not count as signed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SignatureError {
    /// The request has no signature.
    Missing,
    /// No known key signed exactly this request.
    Invalid,
    /// The signature is right, but too old.
    Expired,
}

/// The request without its signature. A retry is recognised by this form, so it may be signed afresh.
#[must_use]
pub fn unsigned<R: Governed>(request: &R) -> R {
    let mut request = request.clone();
    request.set_signature(Vec::new());
    request
}

/// The first line differs from that of price signatures, which use the same key.
fn signed_bytes<R: Governed>(request: &R, until_ms: i64) -> Vec<u8> {
    let mut bytes = format!("stockmesh-governed-1\n{}\n{until_ms}\n", R::METHOD).into_bytes();
    bytes.extend(unsigned(request).encode_to_vec());
    bytes
}

/// Signs a finished request, for [`LIFETIME_MS`] from `now_ms`.
pub fn sign(key: &Ed25519KeyPair, request: &mut impl Governed, now_ms: i64) {
    let until_ms = now_ms.saturating_add(LIFETIME_MS);
    let mut signature = until_ms.to_be_bytes().to_vec();
    signature.extend_from_slice(key.sign(&signed_bytes(&*request, until_ms)).as_ref());
    request.set_signature(signature);
}

/// Checks that one of the public keys signed the request.
///
/// # Errors
/// See [`SignatureError`].
pub fn verify(keys: &[Vec<u8>], request: &impl Governed, now_ms: i64) -> Result<(), SignatureError> {
    if request.signature().is_empty() {
        return Err(SignatureError::Missing);
    }
    let (until, signature) = request.signature().split_first_chunk::<8>().ok_or(SignatureError::Invalid)?;
    let until_ms = i64::from_be_bytes(*until);
    let bytes = signed_bytes(request, until_ms);
    if !keys.iter().any(|key| UnparsedPublicKey::new(&ED25519, key).verify(&bytes, signature).is_ok()) {
        return Err(SignatureError::Invalid);
    }
    if until_ms < now_ms { Err(SignatureError::Expired) } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use ring::signature::KeyPair as _;
    use stockmesh_proto::coordinator::v1::Item;

    use super::*;

    const NOW_MS: i64 = 1_000;

    fn pair(seed: u8) -> Ed25519KeyPair {
        Ed25519KeyPair::from_seed_unchecked(&[seed; 32]).unwrap()
    }

    fn keys() -> Vec<Vec<u8>> {
        [1, 2].map(|seed| pair(seed).public_key().as_ref().to_vec()).to_vec()
    }

    fn signed_by(seed: u8) -> UpdateItemsRequest {
        let items = vec![Item { item: "MUG".into(), weight_grams: 300, version: 4, ..Item::default() }];
        let mut request = UpdateItemsRequest { request_id: "first".into(), items, ..Default::default() };
        sign(&pair(seed), &mut request, NOW_MS);
        request
    }

    #[test]
    fn any_listed_key_signs_and_no_other() {
        let verdicts = [1, 2, 3].map(|seed| verify(&keys(), &signed_by(seed), NOW_MS));
        assert_eq!(verdicts, [Ok(()), Ok(()), Err(SignatureError::Invalid)]);
        assert_eq!(verify(&keys(), &unsigned(&signed_by(1)), NOW_MS), Err(SignatureError::Missing));
    }

    #[test]
    fn a_signature_covers_the_whole_request_and_its_own_expiry() {
        let changes: [fn(&mut UpdateItemsRequest); 7] = [
            |request| request.request_id = "second".into(),
            |request| request.items[0].weight_grams += 1,
            |request| request.items[0].version = 0,
            |request| request.items.push(Item::default()),
            |request| request.allow_missing = true,
            |request| request.desk_signature[0] = 1,
            |request| request.desk_signature.truncate(3),
        ];
        for (n, change) in changes.iter().enumerate() {
            let mut request = signed_by(1);
            change(&mut request);
            assert_eq!(verify(&keys(), &request, NOW_MS), Err(SignatureError::Invalid), "change {n}");
        }
    }

    #[test]
    fn a_signature_is_for_one_method() {
        let update = signed_by(1);
        let UpdateItemsRequest { request_id, items, desk_signature, .. } = update.clone();
        let create = CreateItemsRequest { request_id, items, desk_signature };
        assert_eq!(unsigned(&create).encode_to_vec(), unsigned(&update).encode_to_vec());
        assert_eq!(verify(&keys(), &create, NOW_MS), Err(SignatureError::Invalid));
    }

    #[test]
    fn a_signature_expires_and_can_be_renewed() {
        let (mut request, last_ms) = (signed_by(1), NOW_MS + LIFETIME_MS);
        assert_eq!(verify(&keys(), &request, last_ms), Ok(()));
        assert_eq!(verify(&keys(), &request, last_ms + 1), Err(SignatureError::Expired));
        sign(&pair(1), &mut request, last_ms);
        assert_eq!(verify(&keys(), &request, last_ms + 1), Ok(()));
    }
}

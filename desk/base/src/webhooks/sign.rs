//! Signs webhook requests according to Standard Webhooks 1.0: HMAC-SHA256 over `id.timestamp.body`. While a secret is being replaced, each request is
//! signed with both the old and the new secret.

use axum::http::header::CONTENT_TYPE;
use axum::http::{Error, Request};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use kit::keys::{KeyError, Keys, random};
use ring::hmac;

use super::endpoints::Endpoint;

/// Salt of the key that secrets are encrypted with.
const SALT: &[u8] = b"webhook secrets";

/// A new secret.
///
/// # Errors
/// [`KeyError::Random`].
pub fn new_secret() -> Result<[u8; 32], KeyError> {
    random()
}

/// A secret as receivers are given it.
pub fn shown(secret: &[u8]) -> String {
    format!("whsec_{}", BASE64_STANDARD.encode(secret))
}

/// A secret as it is kept.
///
/// # Errors
/// [`KeyError::Random`].
pub fn sealed(keys: &Keys, id: &str, secret: &[u8]) -> Result<Vec<u8>, KeyError> {
    keys.seal(SALT, id, secret)
}

/// The secrets that currently sign, newest first. A secret sealed with a different desk key is left out.
pub fn secrets(keys: &Keys, endpoint: &Endpoint, now_ms: i64) -> Vec<Vec<u8>> {
    let old = endpoint.old_secret.as_ref().filter(|_| now_ms < endpoint.old_until_ms);
    let sealed = std::iter::once(&endpoint.secret).chain(old);
    sealed.filter_map(|sealed| keys.open_sealed(SALT, &endpoint.id, sealed)).collect()
}

fn signature(secret: &[u8], id: &str, timestamp: i64, body: &str) -> String {
    let signed = format!("{id}.{timestamp}.{body}");
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, secret), signed.as_bytes());
    format!("v1,{}", BASE64_STANDARD.encode(tag))
}

/// The request that brings an event.
///
/// # Errors
/// The URL is invalid.
pub fn request(url: &str, secrets: &[Vec<u8>], id: &str, now_ms: i64, body: String) -> Result<Request<Vec<u8>>, Error> {
    let timestamp = now_ms / 1_000;
    let signatures: Vec<_> = secrets.iter().map(|secret| signature(secret, id, timestamp, &body)).collect();
    Request::post(url)
        .header(CONTENT_TYPE, "application/json")
        .header("webhook-id", id)
        .header("webhook-timestamp", timestamp)
        .header("webhook-signature", signatures.join(" "))
        .body(body.into_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Example of the specification's reference libraries.
    #[test]
    fn signatures_are_those_of_the_specification() {
        let secret = BASE64_STANDARD.decode("MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw").unwrap();
        let signed = signature(&secret, "msg_p5jXN8AQM9LWM0D4loKWxJek", 1_614_265_330, "{\"test\": 2432232314}");
        assert_eq!(signed, "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=");
        assert_eq!(shown(&secret), "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw");
    }

    #[test]
    fn a_request_has_one_signature_for_each_secret() {
        let secrets = [vec![1; 32], vec![2; 32]];
        let request = request("https://shop.example/hook", &secrets, "evt_1", 5_999, "{}".to_owned()).unwrap();
        let header = |name: &str| request.headers()[name].to_str().unwrap().to_owned();
        assert_eq!((header("webhook-id"), header("webhook-timestamp")), ("evt_1".to_owned(), "5".to_owned()));
        let expected = secrets.map(|secret| signature(&secret, "evt_1", 5, "{}")).join(" ");
        assert_eq!(header("webhook-signature"), expected);
    }
}

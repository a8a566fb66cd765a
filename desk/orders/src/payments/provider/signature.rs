//! Event signatures: HMAC-SHA256 over timestamp and body. The timestamp must be close to the current time.

use ring::hmac;

/// Longest difference between the time of an event and now, seconds.
const TOLERANCE_S: i64 = 300;

/// Whether one of the signatures in a header (`t=...,v1=...,v1=...`) was made with one of the secrets.
pub fn is_signed(header: &str, body: &[u8], secrets: &[String], now_s: i64) -> bool {
    let parts = || header.split(',').filter_map(|part| part.trim().split_once('='));
    let Some((_, time)) = parts().find(|(name, _)| *name == "t") else { return false };
    if time.parse::<i64>().map_or(true, |time_s| now_s.abs_diff(time_s) > TOLERANCE_S.unsigned_abs()) {
        return false;
    }
    let signed = [time.as_bytes(), b".", body].concat();
    let mut signatures =
        parts().filter(|(name, _)| *name == "v1").filter_map(|(_, signature)| hex::decode(signature).ok());
    signatures.any(|signature| {
        let fits = |secret: &String| {
            let key = hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes());
            hmac::verify(&key, &signed, &signature).is_ok()
        };
        secrets.iter().any(fits)
    })
}

#[cfg(test)]
pub fn sign(body: &[u8], secret: &str, time_s: i64) -> String {
    let key = hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes());
    let signed = [time_s.to_string().as_bytes(), b".", body].concat();
    kit::keys::hex(hmac::sign(&key, &signed).as_ref())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_fresh_events_with_a_signature_of_ours_are_taken() {
        let (body, now_s) = (&br#"{"id":"evt_1"}"#[..], 1_796_601_600);
        let secrets = ["whsec_new".to_owned(), "whsec_old".to_owned()];
        let by = |secret: &str, time_s: i64| sign(body, secret, time_s);
        let (new, old, other) = (by("whsec_new", now_s), by("whsec_old", now_s), by("whsec_other", now_s));
        for (header, taken) in [
            (format!("t={now_s},v1={new}"), true),
            (format!("t={now_s}, v1={old}"), true),
            // While a secret is replaced, an event has a signature of each.
            (format!("t={now_s},v1={other},v1={old},v0={other}"), true),
            (format!("t={now_s},v1={other}"), false),
            (format!("t={now_s},v0={new}"), false),
            (format!("t={},v1={new}", now_s + 1), false),
            (format!("t={},v1={}", now_s - 300, by("whsec_new", now_s - 300)), true),
            (format!("t={},v1={}", now_s - 301, by("whsec_new", now_s - 301)), false),
            (format!("t={},v1={}", now_s + 301, by("whsec_new", now_s + 301)), false),
            (format!("v1={new}"), false),
            (format!("t=now,v1={new}"), false),
            (format!("t={now_s},v1=zz"), false),
            (String::new(), false),
        ] {
            assert_eq!(is_signed(&header, body, &secrets, now_s), taken, "{header}");
        }
        assert!(!is_signed(&format!("t={now_s},v1={new}"), b"{}", &secrets, now_s), "another body");
        assert!(!is_signed(&format!("t={now_s},v1={new}"), body, &[], now_s), "no secret");
    }
}

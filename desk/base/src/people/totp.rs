//! Time-based one-time passwords (RFC 6238), as authenticator apps make them: SHA-1, six digits, 30 seconds.
//!
//! Must not know: accounts, clocks.

use ring::hmac;

const STEP_MS: i64 = 30_000;

fn code_of(secret: &[u8], step: i64) -> u32 {
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, secret), &step.to_be_bytes());
    let hash = tag.as_ref();
    let at = usize::from(hash[19] & 0x0f);
    (u32::from_be_bytes([hash[at], hash[at + 1], hash[at + 2], hash[at + 3]]) & 0x7fff_ffff) % 1_000_000
}

/// The step whose code was typed, if it is after `last_step`, so that each code works once. A phone's clock may be one step off.
#[must_use]
pub fn step_of(secret: &[u8], typed: &str, now_ms: i64, last_step: i64) -> Option<i64> {
    let digits: String = typed.split_whitespace().collect();
    let (code, now) = (digits.parse::<u32>().ok().filter(|_| digits.len() == 6)?, now_ms / STEP_MS);
    (now - 1..=now + 1).find(|step| *step > last_step && code_of(secret, *step) == code)
}

/// Bytes in Base32 without padding, as apps take a secret.
#[must_use]
pub fn base32(bytes: &[u8]) -> String {
    data_encoding::BASE32_NOPAD.encode(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECRET: &[u8] = b"12345678901234567890";

    #[test]
    fn codes_are_those_of_the_rfc() {
        for (seconds, code) in [(59, "287082"), (1_111_111_109, "081 804"), (20_000_000_000, "353130")] {
            assert_eq!(step_of(SECRET, code, seconds * 1_000, 0), Some(seconds / 30));
        }
        assert_eq!(base32(b"foobar"), "MZXW6YTBOI");
    }

    #[test]
    fn a_code_works_once_and_for_a_minute() {
        let at = |seconds: i64, last_step| step_of(SECRET, "287082", seconds * 1_000, last_step);
        assert_eq!([at(89, 0), at(90, 0), at(59, 1)], [Some(1), None, None]);
    }
}

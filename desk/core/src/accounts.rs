//! Sign-in rules: names, passwords, and the delay after failed attempts.
//!
//! Must not know: the storage of passwords.

use stockmesh_types::{Backoff, Reason, Reject, RoleGrant};

/// Minimum password length, in characters: length makes guessing expensive.
const MIN_PASSWORD: usize = 12;
/// Maximum password length: longer passwords would only cost the server work.
const MAX_PASSWORD: usize = 200;
/// Wrong passwords allowed before a delay applies.
const FREE_ATTEMPTS: u32 = 5;
/// Wait after each further wrong password.
const WAIT: Backoff = Backoff::doubling(10_000, LONGEST_WAIT_MS);
const LONGEST_WAIT_MS: i64 = 900_000;
/// Failed attempts are forgotten after this long without an attempt.
const FORGOTTEN_MS: i64 = 3_600_000;

/// Refuses a name that would be invalid in the records of other services.
///
/// # Errors
/// [`Reason::InvalidId`].
pub fn check_name(name: &str) -> Result<(), Reject> {
    let sound = (1..=64).contains(&name.len())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-@+'".contains(&byte));
    if sound {
        return Ok(());
    }
    let message = format!("{name:?} is no name of an account: letters, digits and . _ - @ + ', at most 64");
    Err(Reject::new(Reason::InvalidId, message).field("name"))
}

/// Refuses a password that is easy to guess.
///
/// # Errors
/// [`Reason::WeakPassword`].
pub fn check_password(name: &str, password: &str) -> Result<(), Reject> {
    let weak = |message: String| Err(Reject::new(Reason::WeakPassword, message).field("password"));
    let length = password.chars().count();
    if !(MIN_PASSWORD..=MAX_PASSWORD).contains(&length) {
        return weak(format!("{length} characters: give {MIN_PASSWORD} to {MAX_PASSWORD}, such as four words"));
    }
    let letters: std::collections::BTreeSet<char> = password.chars().collect();
    if letters.len() < 5 || password.to_lowercase().contains(&name.to_lowercase()) {
        return weak("it is the name, or few different characters: take four words".to_owned());
    }
    Ok(())
}

/// Refuses a PIN that is easy to guess.
///
/// # Errors
/// [`Reason::WeakPin`].
pub fn check_pin(pin: &str) -> Result<(), Reject> {
    let weak = |message: &str| Err(Reject::new(Reason::WeakPin, message).field("pin"));
    if !(4..=12).contains(&pin.len()) || !pin.bytes().all(|digit| digit.is_ascii_digit()) {
        return weak("a PIN has 4 to 12 digits");
    }
    let steps: Vec<i16> = pin.as_bytes().windows(2).map(|pair| i16::from(pair[1]) - i16::from(pair[0])).collect();
    if [0, 1, -1].iter().any(|step| steps.iter().all(|found| found == step)) {
        return weak("it repeats one digit, or counts: take another one");
    }
    Ok(())
}

/// Refuses a badge code that is easy to guess. `code`: without blanks and hyphens.
///
/// # Errors
/// [`Reason::InvalidValue`].
pub fn check_badge_code(code: &str) -> Result<(), Reject> {
    if (8..=64).contains(&code.len()) && code.bytes().all(|letter| letter.is_ascii_graphic()) {
        return Ok(());
    }
    let message = "the code of a badge has 8 to 64 letters, digits and signs, without blanks and hyphens";
    Err(Reject::new(Reason::InvalidValue, message).field("code"))
}

/// Reads roles as people write them.
///
/// # Errors
/// [`Reason::InvalidValue`], naming the invalid role.
pub fn roles(words: &[String]) -> Result<Vec<RoleGrant>, Reject> {
    let read = |word: &String| {
        let message = format!("{word:?} is no role: write customer-service, or store-manager@store-1");
        RoleGrant::parse(word).ok_or_else(|| Reject::new(Reason::InvalidValue, message).field("roles"))
    };
    words.iter().map(read).collect()
}

/// Wrong passwords for one account, or from one address.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Attempts {
    wrong: u32,
    last_ms: i64,
}

impl Attempts {
    /// Delay before the next attempt, milliseconds; 0: none.
    #[must_use]
    pub fn wait_ms(&self, now_ms: i64) -> i64 {
        if self.wrong < FREE_ATTEMPTS || self.is_forgotten(now_ms) {
            return 0;
        }
        let wait_ms = WAIT.delay_ms(self.wrong - FREE_ATTEMPTS);
        (self.last_ms + wait_ms - now_ms).clamp(0, LONGEST_WAIT_MS)
    }

    /// Counts another wrong password.
    #[must_use]
    pub fn wrong(self, now_ms: i64) -> Self {
        let before = if self.is_forgotten(now_ms) { 0 } else { self.wrong };
        Self { wrong: before.saturating_add(1), last_ms: now_ms }
    }

    /// Whether the attempts are old enough to forget.
    #[must_use]
    pub fn is_forgotten(&self, now_ms: i64) -> bool {
        now_ms - self.last_ms > FORGOTTEN_MS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn guessing_takes_ever_longer_and_is_forgiven_after_an_hour() {
        let mut attempts = Attempts::default();
        let mut now_ms = 1_000_000;
        let mut waits = Vec::new();
        for _ in 0..14 {
            now_ms += attempts.wait_ms(now_ms);
            attempts = attempts.wrong(now_ms);
            waits.push(attempts.wait_ms(now_ms) / 1_000);
        }
        assert_eq!(waits, [0, 0, 0, 0, 10, 20, 40, 80, 160, 320, 640, 900, 900, 900]);
        assert_eq!(attempts.wait_ms(now_ms + 3_600_001), 0);
        assert_eq!(attempts.wrong(now_ms + 3_600_001).wait_ms(now_ms + 3_600_001), 0);
    }

    #[test]
    fn passwords_are_long_and_not_the_name() {
        for weak in ["short", "aaaaaaaaaaaaaaaa", "Dana.Example-1", &"x".repeat(300)] {
            assert_eq!(check_password("dana.example", weak).unwrap_err().reason, Reason::WeakPassword, "{weak}");
        }
        check_password("dana.example", "four words of yours").unwrap();
    }

    #[test]
    fn pins_and_badges_are_not_guessed_soon() {
        for weak in ["123", "1234", "98765", "0000", "12a4", "", "1234567890123", "４７１１"] {
            assert_eq!(check_pin(weak).unwrap_err().reason, Reason::WeakPin, "{weak}");
        }
        for fine in ["4711", "1224", "908070605040"] {
            assert_eq!(check_pin(fine), Ok(()), "{fine}");
        }
        for (code, fine) in [("7KQ2M9XF", true), ("7KQ2M9X", false), ("7KQ2 M9XF", false), (&"7".repeat(65), false)] {
            assert_eq!(check_badge_code(code).is_ok(), fine, "{code}");
        }
    }

    #[test]
    fn names_and_roles_are_those_that_other_services_know() {
        for name in ["dana smith", "", "dana/1", &"x".repeat(65)] {
            let refused = check_name(name).unwrap_err();
            assert_eq!((refused.reason, refused.field.as_str()), (Reason::InvalidId, "name"), "{name}");
        }
        for name in ["dana@example.com", "o'brien+shop@example.com", "till_1", &"x".repeat(64)] {
            assert_eq!(check_name(name), Ok(()), "{name}");
        }
        let refused = roles(&["buyer".to_owned(), "chief".to_owned()]).unwrap_err();
        assert!(refused.reason == Reason::InvalidValue && refused.message.contains("chief"), "{refused}");
        let read = roles(&["buyer".to_owned(), "store-manager@store-1".to_owned()]).unwrap();
        assert_eq!(read, ["buyer", "store-manager@store-1"].map(|role| RoleGrant::parse(role).unwrap()));
    }
}

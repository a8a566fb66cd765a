//! Rules of accounts: names, passwords, roles, the protection of owners, and the delay after failed attempts.
//!
//! Must not know: the storage of passwords.

use std::fmt;

use stockmesh_pricing::price::check_channel;
use stockmesh_types::{Backoff, HOUR_MS, Reason, Reject, RoleGrant};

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
const FORGOTTEN_MS: i64 = HOUR_MS;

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
    if crate::common_passwords::is_common(password) {
        return weak("this is among the first passwords that anybody would try: take four unrelated words".to_owned());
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

/// A role as an account has it. Other services know only [`RoleGrant`], so the desk translates the other two.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AccountRole {
    /// `owner`: all roles of people.
    Owner,
    /// `shop`, or `shop@web` with its one sales channel: a part of `order-router`, see [`crate::api::shop`].
    Shop(String),
    /// A role that all services know.
    Grant(RoleGrant),
}

impl AccountRole {
    /// Parses the form that `Display` writes.
    #[must_use]
    pub fn parse(word: &str) -> Option<Self> {
        match (word, word.strip_prefix("shop@")) {
            ("owner", _) => Some(Self::Owner),
            ("shop", _) => Some(Self::Shop(String::new())),
            (_, Some(channel)) if !channel.is_empty() && check_channel(channel).is_ok() => {
                Some(Self::Shop(channel.to_owned()))
            }
            _ => RoleGrant::parse(word).map(Self::Grant),
        }
    }
}

impl fmt::Display for AccountRole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Owner => f.write_str("owner"),
            Self::Shop(channel) if channel.is_empty() => f.write_str("shop"),
            Self::Shop(channel) => write!(f, "shop@{channel}"),
            Self::Grant(grant) => write!(f, "{grant}"),
        }
    }
}

/// Reads roles as people write them.
///
/// # Errors
/// [`Reason::InvalidValue`], naming the invalid role.
pub fn roles(words: &[String]) -> Result<Vec<AccountRole>, Reject> {
    let read = |word: &String| {
        let message = format!("{word:?} is no role: write customer-service, or store-manager@store-1");
        AccountRole::parse(word).ok_or_else(|| Reject::new(Reason::InvalidValue, message).field("roles"))
    };
    words.iter().map(read).collect()
}

/// Refuses roles that an account of this kind can't have together.
///
/// # Errors
/// [`Reason::MissingField`], [`Reason::InvalidValue`].
pub fn check_roles(roles: &[AccountRole], is_system: bool) -> Result<(), Reject> {
    let is_shop = roles.iter().any(|role| matches!(role, AccountRole::Shop(_)));
    let (reason, message) = if roles.is_empty() {
        (Reason::MissingField, "an account without a role may do nothing: name one")
    } else if is_system && roles.contains(&AccountRole::Owner) {
        (Reason::InvalidValue, "only a person can be an owner")
    } else if is_shop && !is_system {
        (Reason::InvalidValue, "only a system can be a shop")
    } else if is_shop && roles.len() > 1 {
        (Reason::InvalidValue, "a shop has no other role, and at most one channel: add a second system for the rest")
    } else {
        return Ok(());
    };
    Err(Reject::new(reason, message).field("roles"))
}

/// The parts of an account that decide who may change it.
#[derive(Clone, Copy, Debug, Default)]
pub struct AccountState<'a> {
    /// Its roles; none before it exists.
    pub roles: &'a [AccountRole],
    /// Nobody can sign in with it.
    pub closed: bool,
    /// Its person has set a password.
    pub has_password: bool,
}

impl AccountState<'_> {
    fn is_owner(&self) -> bool {
        self.roles.contains(&AccountRole::Owner)
    }

    /// Whether it is an owner who can sign in. One who is only invited can't take over from the last one.
    #[must_use]
    pub fn is_active_owner(&self) -> bool {
        self.is_owner() && !self.closed && self.has_password
    }
}

/// A change of an account by somebody who signed in at the desk.
#[derive(Clone, Copy, Debug)]
pub struct AccountChange<'a> {
    /// The account now.
    pub before: AccountState<'a>,
    /// The account after the change.
    pub after: AccountState<'a>,
    /// The caller has all roles of an owner.
    pub by_owner: bool,
    /// The account is the caller's.
    pub is_own: bool,
    /// Another account is an active owner.
    pub has_other_owner: bool,
}

impl AccountChange<'_> {
    /// Refuses a change that would lock the owners out, or raise the caller's own rights. While there is no owner, an operator may appoint one.
    ///
    /// # Errors
    /// [`Reason::NotAllowed`].
    pub fn check(&self) -> Result<(), Reject> {
        let Self { before, after, by_owner, is_own, has_other_owner } = *self;
        let has_owner = has_other_owner || before.is_active_owner();
        let message = if (before.is_owner() || after.is_owner()) && has_owner && !by_owner {
            "only an owner may appoint an owner, or change an owner's account"
        } else if before.is_active_owner() && !has_other_owner && (after.closed || !after.is_owner()) {
            "this is the last owner: first appoint another one, and let them set their password"
        } else if is_own && after.closed {
            "you can't close your own account"
        } else if is_own && !by_owner && after.roles.iter().any(|role| !before.roles.contains(role)) {
            "you can't give yourself a role: ask an owner"
        } else {
            return Ok(());
        };
        Err(Reject::new(Reason::NotAllowed, message))
    }
}

/// Wrong passwords for one account, or from one address.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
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
        assert_eq!(
            read,
            ["buyer", "store-manager@store-1"].map(|role| AccountRole::Grant(RoleGrant::parse(role).unwrap()))
        );
    }

    fn parsed(words: &str) -> Vec<AccountRole> {
        words.split_whitespace().map(|word| AccountRole::parse(word).expect(word)).collect()
    }

    #[test]
    fn an_owner_is_a_person_and_a_shop_is_a_system_with_no_other_role() {
        for word in ["owner", "shop", "shop@web", "associate@store-1"] {
            assert_eq!(parsed(word)[0].to_string(), word);
        }
        for wrong in ["owner@store-1", "shop@", "shop@Web Shop", "Owner"] {
            assert_eq!(AccountRole::parse(wrong), None, "{wrong}");
        }
        for (words, is_system, is_fine) in [
            ("owner", false, true),
            ("owner", true, false),
            ("shop@web", true, true),
            ("shop", false, false),
            ("shop buyer", true, false),
            ("shop@web shop@app", true, false),
            ("order-router buyer", true, true),
            ("", false, false),
        ] {
            assert_eq!(check_roles(&parsed(words), is_system).is_ok(), is_fine, "{words}");
        }
    }

    #[test]
    fn the_last_owner_stays_and_only_owners_change_owners() {
        // Roles before and after, circumstances, and a part of the refusal.
        for (before, after, facts, refusal) in [
            ("owner", "buyer", "by-owner own", "last owner"),
            ("owner", "owner", "by-owner closes", "last owner"),
            ("owner", "buyer", "by-owner own other-owner", ""),
            ("owner", "owner", "by-owner closes other-owner", ""),
            ("owner", "owner", "closes invited", ""),
            ("owner", "owner", "", "only an owner"),
            ("", "owner", "other-owner", "only an owner"),
            ("", "owner", "", ""),
            ("buyer", "controller", "other-owner", ""),
            ("operator", "operator controller", "own", "yourself"),
            ("operator", "owner", "own", "yourself"),
            ("operator buyer", "operator", "own", ""),
            ("operator", "operator", "own closes", "your own"),
        ] {
            let (old, new, has) = (parsed(before), parsed(after), |fact: &str| facts.split(' ').any(|one| one == fact));
            let state = AccountState { roles: &old, closed: false, has_password: !has("invited") };
            let change = AccountChange {
                before: state,
                after: AccountState { roles: &new, closed: has("closes"), ..state },
                by_owner: has("by-owner"),
                is_own: has("own"),
                has_other_owner: has("other-owner"),
            };
            let said = change.check().err().map(|reject| reject.message).unwrap_or_default();
            assert!(
                said.contains(refusal) && said.is_empty() == refusal.is_empty(),
                "{before} to {after}, {facts}: {said}"
            );
        }
    }
}

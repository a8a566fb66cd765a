//! Recognises long passwords that are guessed first: a few favourite words, keyboard rows and repeats, with digits around them.
//!
//! Must not know: accounts.

/// Pieces that a guesser combines.
const MAX_PIECES: usize = 3;
const WORDS: &str = "password passwort passphrase pass word secret admin administrator root user login welcome hello letmein changeme change me \
    default guest test testing demo temp master access open sesame iloveyou love you i my the new this is trustno one whatever nothing \
    stockmesh stock shop store office company manager owner monkey dragon shadow sunshine princess superman batman starwars pokemon football \
    baseball soccer liverpool arsenal chelsea manchester united london england charlie michael jennifer jessica daniel thomas george computer \
    internet google microsoft windows freedom flower cookie chocolate cheese spring summer autumn winter christmas january february march april \
    may june july august september october november december monday friday correcthorsebatterystaple";
const ROWS: [&str; 9] = [
    "abcdefghijklmnopqrstuvwxyz",
    "012345678901234567890",
    "qwertyuiopasdfghjklzxcvbnm",
    "qwertzuiopasdfghjklyxcvbnm",
    "azertyuiopqsdfghjklmwxcvbn",
    "1qaz2wsx3edc4rfv5tgb6yhn",
    "qazwsxedcrfvtgbyhnujm",
    "1q2w3e4r5t6y7u8i9o0p",
    "q1w2e3r4t5y6u7i8o9p0",
];

/// The pieces that `piece` costs a guesser after `before`; `None`: it is not guessed early.
fn cost(before: &str, piece: &str) -> Option<usize> {
    let plain = |letter| "4@310$57".find(letter).map_or(letter, |at| char::from(b"aaeiosst"[at]));
    let (word, reversed): (String, String) = (piece.chars().map(plain).collect(), piece.chars().rev().collect());
    if piece.len() >= 3 && before.ends_with(piece) {
        return Some(0);
    }
    let is_known = WORDS.split(' ').any(|known| known == word)
        || (piece.len() >= 3 && ROWS.iter().any(|row| row.contains(piece) || row.contains(&reversed)))
        || (piece.len() <= 4 && piece.bytes().all(|byte| byte.is_ascii_digit()));
    is_known.then_some(1)
}

/// Whether a password is among the first that a guesser tries.
#[must_use]
pub fn is_common(password: &str) -> bool {
    let lower = password.to_lowercase();
    let text: String = lower.chars().filter(|letter| letter.is_alphanumeric() || "@$".contains(*letter)).collect();
    if !text.is_ascii() || text.len() > 64 || text.len() * 2 < lower.len() {
        return false;
    }
    let mut fewest = vec![Some(0)];
    for end in 1..=text.len() {
        let through = |start: usize| Some(fewest[start]? + cost(&text[..start], &text[start..end])?);
        fewest.push((0..end).filter_map(through).min());
    }
    fewest[text.len()].is_some_and(|pieces| pieces <= MAX_PIECES)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn favourites_are_common_however_they_are_dressed_up_and_four_words_are_not() {
        let common =
            ["passwordpassword", "P@ssw0rd1234!", "qwertyuiop123", "123456789012", "Liverpool2027!", "1qaz2wsx3edc"];
        for password in common.into_iter().chain(["correct horse battery staple", "Welcome-Welcome-Welcome-Welcome"]) {
            assert!(is_common(password), "{password}");
        }
        for password in ["brisk otter lamp juniper", "kT9#vLq2xWm8", "my password is long enough"] {
            assert!(!is_common(password), "{password}");
        }
    }
}

//! Escapes user-supplied text for terminals and logs, spreadsheets, and JSON. One function for each medium.
//!
//! Must not know: the meaning of the text.

use std::borrow::Cow;

pub use stockmesh_tables::{csv_field, from_csv};

/// Whether a character counts as a control character here: it controls a terminal, or makes text appear in another order than the stored one.
fn acts(character: char) -> bool {
    character.is_control()
        || matches!(character, '\u{2028}' | '\u{2029}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Escapes control characters (`\n`, `\u{1b}`) for one line of a terminal or log.
#[must_use]
pub fn line(text: &str) -> Cow<'_, str> {
    if !text.chars().any(acts) {
        return Cow::Borrowed(text);
    }
    let mut shown = String::with_capacity(text.len() + 8);
    for character in text.chars() {
        if acts(character) { shown.extend(character.escape_default()) } else { shown.push(character) }
    }
    Cow::Owned(shown)
}

/// As [`line()`], for text of our own that has several lines.
#[must_use]
pub fn lines(text: &str) -> Cow<'_, str> {
    if !text.chars().any(|character| character != '\n' && acts(character)) {
        return Cow::Borrowed(text);
    }
    Cow::Owned(text.split('\n').map(line).collect::<Vec<_>>().join("\n"))
}

/// Replaces control characters with blanks, for documents that have no escapes (XML, ledgers of other tools, paper).
#[must_use]
pub fn blanked(text: &str) -> String {
    text.chars().map(|character| if acts(character) { ' ' } else { character }).collect()
}

/// Writes control characters as `\uXXXX`, for JSON that may be read in a terminal. The JSON value is unchanged.
#[must_use]
pub fn json(text: &str) -> Cow<'_, str> {
    let acts = |character: char| character != '\n' && acts(character);
    if !text.chars().any(acts) {
        return Cow::Borrowed(text);
    }
    let mut shown = String::with_capacity(text.len() + 8);
    for character in text.chars() {
        // All of them are of the basic plane: one unit each.
        if acts(character) {
            shown.push_str(&format!("\\u{:04x}", u32::from(character)))
        } else {
            shown.push(character)
        }
    }
    Cow::Owned(shown)
}

/// Turns a message into a standalone sentence. Names with a digit, such as `dc-1`, stay as they are.
#[must_use]
pub fn sentence(message: &str) -> String {
    let first = message.split(' ').next().unwrap_or_default();
    if first.contains(|letter: char| letter.is_ascii_digit()) {
        return message.to_owned();
    }
    let mut letters = message.chars();
    letters.next().map(|first| first.to_uppercase().chain(letters).collect()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn terminals_and_logs_show_what_would_act() {
        for (text, shown) in [
            ("=1+1", "=1+1"),
            ("caf\u{e9} \"\u{5e9}\u{5dc}\u{5d5}\u{5dd}\"", "caf\u{e9} \"\u{5e9}\u{5dc}\u{5d5}\u{5dd}\""),
            ("\u{1b}[31mred", "\\u{1b}[31mred"),
            ("\u{9b}31mred", "\\u{9b}31mred"),
            ("a\tb\rc\nERROR d", "a\\tb\\rc\\nERROR d"),
            ("\u{202e}exe.txt", "\\u{202e}exe.txt"),
        ] {
            assert_eq!(line(text), shown);
        }
        assert_eq!(lines("a\n\u{1b}b\n"), "a\n\\u{1b}b\n");
        assert_eq!(blanked("a\tb\u{1b}\u{202e}c"), "a b  c");
    }

    #[test]
    fn sentences_begin_with_a_capital_unless_it_is_a_name() {
        let said = ["there is no such order", "dc-1 has the work already", ""].map(sentence);
        assert_eq!(said, ["There is no such order", "dc-1 has the work already", ""]);
    }

    #[test]
    fn json_says_the_same_without_acting() {
        let value = serde_json::json!({ "note": "\u{1b}[31m\u{9b}\u{7f}\u{202e}\n\"x\"" });
        let pretty = format!("{value:#}");
        let shown = json(&pretty);
        assert!(!shown.chars().any(|character| character != '\n' && acts(character)), "{shown}");
        assert_eq!(serde_json::from_str::<serde_json::Value>(&shown).unwrap(), value);
    }
}

//! Escapes exported text that spreadsheets would treat as a formula, and restores the text on import.

/// Marks a CSV field as text, so that spreadsheets don't evaluate it.
const MARK: char = '\'';

/// Whether a spreadsheet would evaluate a text: it begins like a formula, perhaps after blanks, and is not a number.
fn is_computed(text: &str) -> bool {
    let begins = text.trim_start().chars().next();
    let formula = matches!(begins, Some('=' | '+' | '-' | '@' | '\u{ff1d}' | '\u{ff0b}' | '\u{ff0d}' | '\u{ff20}'));
    let amount = |rest: &str| rest.chars().all(|c| c.is_ascii_digit() || matches!(c, '.' | ','));
    let number = text.strip_prefix('-').is_some_and(amount);
    (formula && !number) || text.starts_with(['\t', '\r', '\n'])
}

/// Writes a CSV field (RFC 4180) that spreadsheets read literally. Formulas get a leading `'`, and so does a text that already has one. Numbers stay
/// numbers. [`from_csv`] restores the text.
#[must_use]
pub fn csv_field(text: &str) -> String {
    let marked = if is_computed(text.trim_start_matches(MARK)) { format!("{MARK}{text}") } else { text.to_owned() };
    // Some spreadsheets part fields at semicolons or tabs.
    if marked.contains([',', ';', '\t', '"', '\r', '\n']) {
        format!("\"{}\"", marked.replace('"', "\"\""))
    } else {
        marked
    }
}

/// The text of a CSV field that [`csv_field`] wrote, once its quotes are gone.
#[must_use]
pub fn from_csv(field: &str) -> &str {
    match field.strip_prefix(MARK) {
        Some(text) if is_computed(text.trim_start_matches(MARK)) => text,
        _ => field,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spreadsheets_compute_nothing_and_numbers_stay_numbers() {
        for (text, field) in [
            ("=1+1", "'=1+1"),
            ("+1", "'+1"),
            ("@x", "'@x"),
            ("-2+3", "'-2+3"),
            (" =1", "' =1"),
            ("\u{ff1d}1", "'\u{ff1d}1"),
            ("\tx", "\"'\tx\""),
            ("\rx", "\"'\rx\""),
            ("'=1", "''=1"),
            ("=A1,\"x\"", "\"'=A1,\"\"x\"\"\""),
            ("a;=1", "\"a;=1\""),
            ("-1", "-1"),
            ("-1,234.50", "\"-1,234.50\""),
            ("-", "-"),
            ("'t Hooft", "'t Hooft"),
            ("say \"x\"", "\"say \"\"x\"\"\""),
            ("", ""),
        ] {
            assert_eq!(csv_field(text), field, "{text:?}");
            let unquoted = field.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
            let unquoted = unquoted.map_or(field.to_owned(), |text| text.replace("\"\"", "\""));
            assert_eq!(from_csv(&unquoted), text);
        }
    }
}

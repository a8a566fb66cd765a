//! Reads documents as people save them: a single JSON or TOML document, or many JSON documents, one per line or in an array.

use std::fmt;
use std::ops::Range;

use serde::Deserialize;
use serde::de::{DeserializeOwned, Deserializer, Error, IgnoredAny, MapAccess, Visitor};
use serde_json::Value;

use crate::decode;
use crate::fault::{Fault, Faults};
use crate::typed;

/// Documents of a file, each parsed when it is asked for.
#[derive(Clone, Debug)]
pub struct Documents {
    text: String,
    /// First line and byte range of each document.
    parts: Vec<(u64, Range<usize>)>,
}

/// Reads a file's single document: TOML, or JSON, which may be wrapped in an array.
///
/// # Errors
/// The fault with its line.
pub fn document<T: DeserializeOwned>(bytes: Vec<u8>) -> Result<T, Fault> {
    let text = decode::text(&bytes)?;
    if !is_json(&text) {
        // TOML knows no lines that end as those of old Macs.
        let text = if text.contains('\n') { text } else { text.replace('\r', "\n") };
        return toml::from_str(&text).map_err(|error| {
            let before = error.span().map_or("", |span| text.get(..span.start).unwrap_or_default());
            Fault::line(1 + lines(before), error.message())
        });
    }
    let documents = Documents::split(text).map_err(|Faults(mut faults)| faults.swap_remove(0))?;
    match documents.len() {
        1 => documents.read(0),
        count => Err(Fault::file(format!("it holds {count} documents, and one is taken here"))),
    }
}

/// Finds the documents of a file in JSON.
///
/// # Errors
/// Every JSON syntax error, with its line.
pub fn documents(bytes: Vec<u8>) -> Result<Documents, Faults> {
    Documents::split(decode::text(&bytes)?)
}

/// Whether a text is JSON. A TOML table also begins with `[`, but never with `[{`.
fn is_json(text: &str) -> bool {
    let text = text.trim_start();
    let array = text.strip_prefix('[').map(str::trim_start);
    text.starts_with('{') || array.is_some_and(|rest| rest.starts_with(['{', ']']))
}

fn lines(text: &str) -> u64 {
    text.bytes().filter(|byte| *byte == b'\n').count() as u64
}

/// Converts a JSON error to a fault on the file's line, for a document that starts on line `begins`.
fn fault(error: &serde_json::Error, begins: u64) -> Fault {
    let told = error.to_string();
    let told = told.rsplit_once(" at line ").map_or(told.as_str(), |(told, _)| told);
    Fault::line(begins + (error.line() as u64).saturating_sub(1), told)
}

impl Documents {
    fn split(text: String) -> Result<Self, Faults> {
        let (mut parts, mut faults) = (Vec::new(), Vec::new());
        let is_array = text.trim_start().starts_with('[');
        let (mut at, mut line) = (text.find('[').map_or(0, |bracket| if is_array { bracket + 1 } else { 0 }), 1);
        line += lines(&text[..at]);
        loop {
            let between = |byte: &u8| byte.is_ascii_whitespace() || (is_array && *byte == b',');
            let next = at + text.as_bytes()[at..].iter().take_while(|byte| between(byte)).count();
            line += lines(&text[at..next]);
            at = next;
            let rest = &text[at..];
            if let Some(behind) = rest.strip_prefix(']').filter(|_| is_array) {
                let more = behind.trim_start();
                if !more.is_empty() && faults.is_empty() {
                    let line = line + lines(&behind[..behind.len() - more.len()]);
                    faults.push(Fault::line(line, "more follows the end of the array: put all into one array"));
                }
                break;
            }
            if rest.is_empty() {
                if is_array && faults.is_empty() {
                    faults.push(Fault::line(line, "the array has no end: the file was cut off"));
                }
                break;
            }
            let mut stream = serde_json::Deserializer::from_str(rest).into_iter::<IgnoredAny>();
            match stream.next() {
                Some(Ok(_)) => {
                    let end = at + stream.byte_offset();
                    parts.push((line, at..end));
                    line += lines(&text[at..end]);
                    at = end;
                }
                Some(Err(error)) => {
                    faults.push(fault(&error, line));
                    let this = rest.split('\n').next().unwrap_or_default();
                    // A document on one line: the next begins below it. Otherwise nobody can say where.
                    if error.line() > 1 || this.len() == rest.len() {
                        break;
                    }
                    at += this.len();
                }
                None => break,
            }
        }
        if faults.is_empty() { Ok(Self { text, parts }) } else { Err(Faults(faults)) }
    }

    /// Number of documents.
    #[must_use]
    pub fn len(&self) -> usize {
        self.parts.len()
    }

    /// Whether there are no documents.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.parts.is_empty()
    }

    /// Line on which a document begins.
    #[must_use]
    pub fn line(&self, at: usize) -> u64 {
        self.parts[at].0
    }

    /// Reads the document at index `at`.
    ///
    /// # Errors
    /// The fault with its line.
    pub fn read<T: DeserializeOwned>(&self, at: usize) -> Result<T, Fault> {
        let (line, part) = &self.parts[at];
        let text = &self.text[part.clone()];
        serde_json::from_str(text).or_else(|error| {
            // Programs write null for what is not there.
            let value = serde_json::from_str(text).ok().filter(|_| text.contains("null"));
            let rest = value.and_then(|value| serde_json::from_value(without_nulls(value)).ok());
            rest.ok_or_else(|| fault(&error, *line))
        })
    }
}

fn without_nulls(value: Value) -> Value {
    match value {
        Value::Object(fields) => {
            let said = fields.into_iter().filter(|(_, value)| !value.is_null());
            Value::Object(said.map(|(name, value)| (name, without_nulls(value))).collect())
        }
        Value::Array(values) => values.into_iter().map(without_nulls).collect(),
        other => other,
    }
}

/// Reads a whole number, which some programs write as `2.0` or `"2"`: for `#[serde(deserialize_with)]`.
///
/// # Errors
/// The value is not a whole number, or is out of the field's range.
pub fn whole<'de, D: Deserializer<'de>, T: TryFrom<i64>>(deserializer: D) -> Result<T, D::Error> {
    struct Written;
    impl Visitor<'_> for Written {
        type Value = i64;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("a whole number")
        }

        fn visit_i64<E: Error>(self, value: i64) -> Result<i64, E> {
            Ok(value)
        }

        fn visit_u64<E: Error>(self, value: u64) -> Result<i64, E> {
            i64::try_from(value).map_err(|_| E::custom(format!("{value} is beyond what can be counted")))
        }

        fn visit_f64<E: Error>(self, value: f64) -> Result<i64, E> {
            typed::whole(&value.to_string()).map_err(E::custom)
        }

        fn visit_str<E: Error>(self, text: &str) -> Result<i64, E> {
            typed::whole(text).map_err(E::custom)
        }
    }
    let value = deserializer.deserialize_any(Written)?;
    T::try_from(value).map_err(|_| D::Error::custom(format!("{value} is below 0 or too large")))
}

/// A date in a document: a quoted string, or an unquoted TOML date.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Day(String);

impl From<Day> for String {
    /// `2026-12-31`, or nothing.
    fn from(day: Day) -> Self {
        day.0
    }
}

impl<'de> Deserialize<'de> for Day {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Written;

        impl<'de> Visitor<'de> for Written {
            type Value = Day;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a date like 2026-12-31")
            }

            fn visit_str<E: Error>(self, text: &str) -> Result<Day, E> {
                if text.trim().is_empty() {
                    return Ok(Day::default());
                }
                typed::day(text).map(|day| Day(day.to_string())).map_err(E::custom)
            }

            /// TOML passes its native dates as a map with one string.
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Day, A::Error> {
                match map.next_entry::<String, String>()? {
                    Some((_, text)) => self.visit_str(&text),
                    None => Err(A::Error::custom("it is not a date like 2026-12-31")),
                }
            }
        }

        deserializer.deserialize_any(Written)
    }
}

/// A country code, which a document may give as any name of the country.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct CountryCode(String);

impl TryFrom<String> for CountryCode {
    type Error = String;
    fn try_from(text: String) -> Result<Self, String> {
        typed::country(&text).map(Self)
    }
}

impl From<CountryCode> for String {
    fn from(country: CountryCode) -> Self {
        country.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, Deserialize, PartialEq)]
    #[serde(deny_unknown_fields)]
    struct Pear {
        name: String,
        #[serde(default)]
        ripe: Day,
    }

    fn pear(text: &str) -> Result<Pear, String> {
        document(text.as_bytes().to_vec()).map_err(|fault| fault.to_string())
    }

    #[test]
    fn one_document_is_read_in_either_language() {
        let comice = || Ok(Pear { name: "Comice".to_owned(), ripe: Day("2026-10-03".to_owned()) });
        for text in [
            r#"{"name": "Comice", "ripe": "2026-10-03"}"#,
            "\u{feff}{\n\"name\": \"Comice\",\r\n\"ripe\": \"3.10.2026\"\n}\n",
            r#"[{"name": "Comice", "ripe": "2026-10-03"}]"#,
            "name = \"Comice\"\nripe = 2026-10-03\n",
            "name = \"Comice\"\r\nripe = \"2026-10-03\"\r\n",
            "name = \"Comice\"\rripe = 2026-10-03\r",
        ] {
            assert_eq!(pear(text), comice(), "{text}");
        }
        for (text, wrong) in [
            ("", "the file is empty"),
            (
                "{\n\"name\": \"Comice\",\n\"ripe\": 3\n}",
                "line 3: invalid type: integer `3`, expected a date like 2026-12-31",
            ),
            ("name = \"Comice\"\ncolour = \"green\"\n", "line 2: unknown field `colour`"),
            ("{\"name\": \"A\"}{\"name\": \"B\"}", "it holds 2 documents, and one is taken here"),
            ("[]", "it holds 0 documents, and one is taken here"),
            ("[{\"name\": \"A\"}]\n[{\"name\": \"B\"}]", "line 2: more follows the end of the array"),
            ("[{\"name\": \"A\"},", "line 1: the array has no end"),
        ] {
            let told = pear(text).unwrap_err();
            assert!(told.starts_with(wrong), "{told}");
        }
    }

    #[test]
    fn programs_write_numbers_and_what_is_missing_in_their_own_ways() {
        #[derive(Debug, Deserialize, PartialEq)]
        struct Crate {
            #[serde(deserialize_with = "whole")]
            pears: u32,
            #[serde(default, deserialize_with = "whole")]
            cents: i64,
            #[serde(default)]
            label: String,
        }
        let read = |text: &str| document::<Crate>(text.as_bytes().to_vec()).map_err(|fault| fault.to_string());
        let full = || Ok(Crate { pears: 1_200, cents: 0, label: String::new() });
        for text in [
            r#"{"pears": 1200}"#,
            r#"{"pears": 1200.0, "cents": null, "label": null}"#,
            r#"{"pears": "1200", "cents": "0"}"#,
            "pears = 1200",
        ] {
            assert_eq!(read(text), full(), "{text}");
        }
        for (text, wrong) in [
            (r#"{"pears": 1.5}"#, "\"1.5\" is not a whole number"),
            (r#"{"pears": -1}"#, "-1 is below 0"),
            (r#"{"pears": null}"#, "invalid type: null, expected a whole number"),
            (r#"{"pears": "some"}"#, "\"some\" is not a number"),
        ] {
            let told = read(text).unwrap_err();
            assert!(told.contains(wrong), "{told}");
        }
    }

    #[test]
    fn many_documents_stand_on_lines_or_in_an_array() {
        let expected = [(1, "A"), (2, "B"), (4, "C")].map(|(line, name)| (line, name.to_owned()));
        for text in [
            "{\"name\":\"A\"}\n{\"name\":\"B\"}\n\n{\"name\":\"C\"}\n",
            "[{\"name\":\"A\"},\n{\"name\":\"B\"},\n\n{\"name\":\"C\"}]\n",
            "{\"name\":\"A\"}\n{\n\"name\":\"B\"}\n{\"name\":\"C\"}",
        ] {
            let all = documents(text.as_bytes().to_vec()).unwrap();
            let read = |at| (all.line(at), all.read::<Pear>(at).unwrap().name);
            assert_eq!((0..all.len()).map(read).collect::<Vec<_>>(), expected, "{text}");
        }
        let text = "{\"name\":\"A\"}\n{\"name\":}\n{\"name\":\"C\"}\n{name:\"D\"}\n";
        let Faults(faults) = documents(text.as_bytes().to_vec()).unwrap_err();
        assert_eq!(faults.iter().map(|fault| fault.line).collect::<Vec<_>>(), [2, 4]);
    }
}

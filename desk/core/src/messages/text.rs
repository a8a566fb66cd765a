//! Message templates that people write, with placeholders in braces, and the letters rendered from them.
//!
//! Values are inserted after the template is parsed, so braces in a customer's name stay literal. A line is left out when one of its
//! placeholders has no value. A line that holds only a list is rendered as a list. A line that ends with a link becomes a button, labelled
//! with the preceding words.

use std::collections::BTreeMap;

use stockmesh_types::{Reason, Reject};

use super::Kind;

/// Longest subject, in characters.
const MAX_SUBJECT: usize = 200;
/// Longest text, in characters.
const MAX_TEXT: usize = 10_000;

/// Value of a placeholder.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Value {
    /// Words within a sentence.
    Text(String),
    /// A code to show at a counter.
    Code(String),
    /// A list, one element per line.
    List(Vec<String>),
    /// Address of a page.
    Link(String),
}

/// Values by placeholder; a placeholder that is absent has no value.
pub type Values = BTreeMap<&'static str, Value>;

/// Part of a line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Span {
    /// Words.
    Text(String),
    /// A code to show at a counter.
    Code(String),
}

/// Part of a letter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Block {
    /// Paragraph, by line.
    Lines(Vec<Vec<Span>>),
    /// List.
    List(Vec<String>),
    /// A link with its label.
    Link {
        /// Words.
        label: String,
        /// Address.
        address: String,
    },
}

/// Letter to a customer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Letter {
    /// Subject, one line.
    pub subject: String,
    /// Content.
    pub blocks: Vec<Block>,
}

impl Letter {
    /// The letter as plain text.
    #[must_use]
    pub fn plain(&self) -> String {
        let line =
            |spans: &Vec<Span>| spans.iter().map(|(Span::Text(text) | Span::Code(text))| text.as_str()).collect();
        let block = |block: &Block| match block {
            Block::Lines(lines) => lines.iter().map(line).collect::<Vec<String>>().join("\n"),
            Block::List(items) => items.iter().map(|item| format!("- {item}")).collect::<Vec<_>>().join("\n"),
            Block::Link { label, address } if label == address => address.clone(),
            Block::Link { label, address } => format!("{label}: {address}"),
        };
        self.blocks.iter().map(block).collect::<Vec<_>>().join("\n\n") + "\n"
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Piece<'a> {
    Text(String),
    Value(&'a str),
}

/// Reads a line. `{{` and `}}` stand for braces.
fn pieces<'a>(kind: Kind, line: &'a str) -> Result<Vec<Piece<'a>>, Reject> {
    let (mut pieces, mut text, mut rest) = (Vec::new(), String::new(), line);
    while let Some(at) = rest.find(['{', '}']) {
        let (before, from) = rest.split_at(at);
        text.push_str(before);
        let brace = &from[..1];
        if let Some(after) = from[1..].strip_prefix(brace) {
            text.push_str(brace);
            rest = after;
            continue;
        }
        let named = from.strip_prefix('{').and_then(|from| from.split_once('}'));
        let Some((name, after)) = named else {
            let message = "a placeholder stands between braces: write {{ or }} for a brace itself";
            return Err(Reject::new(Reason::UnknownPlaceholder, message));
        };
        let name = name.trim();
        if !kind.placeholders().contains(&name) {
            let shown: String = name.chars().take(40).collect();
            let known = kind.placeholders().join("}, {");
            let message = format!("{{{shown}}} is no placeholder of {:?}: there is {{{known}}}", kind.word());
            return Err(Reject::new(Reason::UnknownPlaceholder, message));
        }
        if !text.is_empty() {
            pieces.push(Piece::Text(std::mem::take(&mut text)));
        }
        pieces.push(Piece::Value(name));
        rest = after;
    }
    text.push_str(rest);
    if !text.is_empty() {
        pieces.push(Piece::Text(text));
    }
    Ok(pieces)
}

/// Refuses a subject or a text that can't be used.
///
/// # Errors
/// `UNKNOWN_PLACEHOLDER` with its name, `TEXT_TOO_LONG`, `MISSING_FIELD`, `INVALID_VALUE`.
pub fn check(kind: Kind, subject: &str, text: &str) -> Result<(), Reject> {
    for (field, given, most) in [("subject", subject, MAX_SUBJECT), ("text", text, MAX_TEXT)] {
        if given.trim().is_empty() {
            return Err(Reject::new(Reason::MissingField, format!("{field} is empty")).field(field));
        }
        if given.chars().count() > most {
            let message = format!("{field} is longer than {most} characters");
            return Err(Reject::new(Reason::TextTooLong, message).field(field));
        }
        let is_wrong =
            |letter: char| letter.is_control() && (field == "subject" || !matches!(letter, '\n' | '\r' | '\t'));
        if given.contains(is_wrong) {
            let message = format!("{field} has control characters, or more than one line where one is allowed");
            return Err(Reject::new(Reason::InvalidValue, message).field(field));
        }
        for line in given.lines() {
            pieces(kind, line).map_err(|reject| reject.field(field))?;
        }
    }
    Ok(())
}

/// Reduces user text to one line, without characters that could end a header or reverse the text direction.
fn one_line(text: &str) -> String {
    let turns =
        |letter: char| matches!(letter, '\u{2028}' | '\u{2029}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    let plain: String =
        text.chars().map(|letter| if letter.is_control() || turns(letter) { ' ' } else { letter }).collect();
    plain.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// A value within a line; `None`: there is none.
fn span(value: Option<&Value>) -> Option<Span> {
    let span = match value? {
        Value::Text(text) | Value::Link(text) => Span::Text(one_line(text)),
        Value::Code(text) => Span::Code(one_line(text)),
        Value::List(items) => Span::Text(items.iter().map(|item| one_line(item)).collect::<Vec<_>>().join(", ")),
    };
    let (Span::Text(text) | Span::Code(text)) = &span;
    (!text.is_empty()).then_some(span)
}

/// The spans of a line; `None`: one of its placeholders has no value.
fn spans(pieces: &[Piece<'_>], values: &Values) -> Option<Vec<Span>> {
    let of = |piece: &Piece<'_>| match piece {
        Piece::Text(text) => Some(Span::Text(text.clone())),
        Piece::Value(name) => span(values.get(*name)),
    };
    pieces.iter().map(of).collect()
}

/// The block that a line forms on its own; `None`: the line belongs to a paragraph.
fn block(pieces: &[Piece<'_>], values: &Values) -> Option<Block> {
    let (Piece::Value(last), before) = pieces.split_last()? else { return None };
    match (values.get(*last)?, before) {
        (Value::List(items), []) if !items.is_empty() => {
            Some(Block::List(items.iter().map(|item| one_line(item)).collect()))
        }
        (Value::Link(address), []) if !address.is_empty() => {
            Some(Block::Link { label: one_line(address), address: one_line(address) })
        }
        (Value::Link(address), [Piece::Text(label)]) if !address.is_empty() => {
            let label = one_line(label).trim_end_matches(':').trim_end().to_owned();
            Some(Block::Link { label, address: one_line(address) })
        }
        _ => None,
    }
}

/// Puts values into a subject and a text.
///
/// # Errors
/// As [`check`].
pub fn write(kind: Kind, subject: &str, text: &str, values: &Values) -> Result<Letter, Reject> {
    check(kind, subject, text)?;
    let of_subject = pieces(kind, subject)?.into_iter().filter_map(|piece| match piece {
        Piece::Text(text) => Some(text),
        Piece::Value(name) => span(values.get(name)).map(|(Span::Text(text) | Span::Code(text))| text),
    });
    let subject = one_line(&of_subject.collect::<String>()).chars().take(MAX_SUBJECT).collect();
    let (mut blocks, mut lines) = (Vec::new(), Vec::new());
    let mut end = |lines: &mut Vec<Vec<Span>>, more: Option<Block>| {
        if !lines.is_empty() {
            blocks.push(Block::Lines(std::mem::take(lines)));
        }
        blocks.extend(more);
    };
    for line in text.lines() {
        let pieces = pieces(kind, line.trim())?;
        match (pieces.as_slice(), block(&pieces, values)) {
            ([], _) => end(&mut lines, None),
            (_, Some(block)) => end(&mut lines, Some(block)),
            (_, None) => lines.extend(spans(&pieces, values)),
        }
    }
    end(&mut lines, None);
    Ok(Letter { subject, blocks })
}

#[cfg(test)]
mod tests {
    use super::super::usual;
    use super::*;

    fn values(pairs: &[(&'static str, &str)]) -> Values {
        pairs.iter().map(|(name, text)| (*name, Value::Text((*text).to_owned()))).collect()
    }

    #[test]
    fn a_wrong_placeholder_is_refused_by_name() {
        for (subject, text, field, named) in [
            ("Order {order}", "Hello {nmae}", "text", "{nmae}"),
            ("{code}", "Hello", "subject", "{code}"),
            ("Order", "Hello {name", "text", "braces"),
            ("Order", "50 } off", "text", "braces"),
        ] {
            let refused = check(Kind::Ordered, subject, text).unwrap_err();
            assert_eq!((refused.reason, refused.field.as_str()), (Reason::UnknownPlaceholder, field), "{refused}");
            assert!(refused.message.contains(named), "{refused}");
        }
        for (subject, text, reason) in [
            ("", "Hello", Reason::MissingField),
            ("Order\nBcc: x@example.com", "Hello", Reason::InvalidValue),
            ("Order", &"x".repeat(10_001), Reason::TextTooLong),
        ] {
            assert_eq!(check(Kind::Ordered, subject, text).unwrap_err().reason, reason, "{subject:?}");
        }
        check(Kind::Ready, "{ code }", "{{ {order} }}").unwrap();
    }

    #[test]
    fn text_of_customers_stays_text() {
        let name = "Ann {link}\r\nBcc: all@example.com\u{202e}";
        let values = values(&[("name", name), ("order", "O-1")]);
        let letter = write(Kind::Ordered, "{name}: {order}", "Hello {name},\n\nyour {{order}} is {order}.", &values);
        let letter = letter.unwrap();
        assert_eq!(letter.subject, "Ann {link} Bcc: all@example.com: O-1");
        assert_eq!(letter.plain(), "Hello Ann {link} Bcc: all@example.com,\n\nyour {order} is O-1.\n");
    }

    #[test]
    fn a_line_without_its_value_is_left_out() {
        let text = "Hello {name},\n\nwith {carrier}\nnumber {tracking}\n\n{goods}\n\nSee it here: {link}\nBye";
        let mut values = values(&[("carrier", "Example Post"), ("tracking", "")]);
        let goods = vec!["2 × Mug".to_owned(), "Tea".to_owned()];
        values.insert("goods", Value::List(goods.clone()));
        values.insert("link", Value::Link("https://x.example/my/1".into()));
        let letter = write(Kind::Shipped, "Left", text, &values).unwrap();
        let line = |text: &str| vec![Span::Text(text.to_owned())];
        let expected = [
            Block::Lines(vec![vec![Span::Text("with ".into()), Span::Text("Example Post".into())]]),
            Block::List(goods),
            Block::Link { label: "See it here".into(), address: "https://x.example/my/1".into() },
            Block::Lines(vec![line("Bye")]),
        ];
        assert_eq!(letter.blocks, expected);
        assert_eq!(
            letter.plain(),
            "with Example Post\n\n- 2 × Mug\n- Tea\n\nSee it here: https://x.example/my/1\n\nBye\n"
        );
    }

    #[test]
    fn the_texts_that_come_with_the_desk_are_sound() {
        for kind in Kind::ALL {
            let (subject, text) = usual(kind);
            check(kind, subject, text).unwrap();
            assert!(text.contains("{link}") && subject.contains("{order}"), "{}", kind.word());
            // With nothing known, something is said all the same.
            let letter = write(kind, subject, text, &values(&[("order", "O-1")])).unwrap();
            assert!(letter.plain().len() > 20, "{}", letter.plain());
        }
    }
}

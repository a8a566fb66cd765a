//! Segments, and the elements that they consist of.

use stockmesh_tables::Fault;
use stockmesh_types::BusinessDate;

use crate::amount::number;

/// Qualifiers of product ids. Other qualifiers stand for lots, styles and the like.
const KINDS: [&str; 19] =
    ["VN", "VP", "SK", "IN", "BP", "PN", "PI", "MG", "MF", "CB", "ZZ", "SW", "UP", "UK", "UA", "UC", "UI", "EN", "EO"];
/// Kinds that are barcodes.
const BARCODES: [&str; 7] = ["UP", "UK", "UA", "UC", "UI", "EN", "EO"];
/// Units that are single pieces.
pub(crate) const PIECES: [&str; 3] = ["EA", "PC", "UN"];

/// A product id.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Code {
    /// Kind, by its X12 qualifier: `VN`, `UP`.
    pub kind: String,
    /// Number.
    pub number: String,
}

impl Code {
    /// Whether the id is printed as a barcode.
    #[must_use]
    pub fn is_barcode(&self) -> bool {
        BARCODES.contains(&self.kind.as_str())
    }
}

/// A segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Segment {
    pub(crate) line: u64,
    pub(crate) elements: Vec<String>,
}

impl Segment {
    pub(crate) fn id(&self) -> &str {
        self.at(0)
    }

    pub(crate) fn at(&self, place: usize) -> &str {
        self.elements.get(place).map_or("", |element| element.trim())
    }

    pub(crate) fn wrong(&self, message: impl Into<String>) -> Fault {
        Fault::line(self.line, message)
    }

    /// A whole number of units, 0 or more; `None`: the element is empty.
    pub(crate) fn units(&self, place: usize) -> Result<Option<i64>, Fault> {
        let text = self.at(place);
        if text.is_empty() {
            return Ok(None);
        }
        let read = number(text).ok().filter(|value| value.scale() == 0).and_then(|value| i64::try_from(value).ok());
        let whole = read.filter(|units| *units >= 0);
        whole.map(Some).ok_or_else(|| self.wrong(format!("{text:?} is not a number of units")))
    }

    /// Reads the product ids from element `from` on. Each follows its qualifier, but a barcode may stand alone.
    pub(crate) fn codes(&self, from: usize) -> Vec<Code> {
        let mut found = Vec::new();
        let mut place = from;
        while place < self.elements.len() {
            let (text, next) = (self.at(place), self.at(place + 1));
            if KINDS.contains(&text) && !next.is_empty() {
                found.push(Code { kind: text.to_owned(), number: next.to_owned() });
                place += 2;
                continue;
            }
            if matches!(text.len(), 12..=14) && text.bytes().all(|byte| byte.is_ascii_digit()) {
                found.push(Code { kind: "UP".to_owned(), number: text.to_owned() });
            }
            place += 1;
        }
        found
    }
}

/// Whether a text begins like an X12 file.
#[must_use]
pub fn is_x12(text: &str) -> bool {
    text.strip_prefix("ISA").and_then(|rest| rest.chars().next()).is_some_and(|mark| !mark.is_alphanumeric())
}

fn breaks(text: &str) -> u64 {
    text.bytes().filter(|byte| *byte == b'\n').count() as u64
}

/// Splits a file into segments; `None`: the first segment is truncated.
pub(crate) fn segments(text: &str) -> Option<Vec<Segment>> {
    let mark = text.trim_start().chars().nth(3)?;
    // Its last element is the mark within elements, and the one between segments follows.
    let rest = text.splitn(17, mark).nth(16)?;
    let (within, end) = (rest.chars().next()?, rest.chars().nth(1)?);
    // Some senders leave the former out: then the next line ends as the first one does.
    let is_left_out = matches!(end, '\r' | '\n') && rest.lines().nth(1).is_some_and(|next| next.ends_with(within));
    let end = if is_left_out { within } else { end };
    let mut line = 1;
    let mut segments = Vec::new();
    for part in text.split(end) {
        let blank = part.len() - part.trim_start().len();
        let begins = line + breaks(&part[..blank]);
        line += breaks(part) + u64::from(end == '\n');
        // Some networks wrap lines anywhere.
        let plain: String = part.trim().chars().filter(|letter| !matches!(letter, '\r' | '\n')).collect();
        if !plain.is_empty() {
            segments.push(Segment { line: begins, elements: plain.split(mark).map(str::to_owned).collect() });
        }
    }
    Some(segments)
}

/// The day of `20260131`.
pub(crate) fn day(segment: &Segment, place: usize) -> Result<BusinessDate, Fault> {
    let text = segment.at(place);
    let digits = Some(text).filter(|text| text.len() == 8 && text.bytes().all(|byte| byte.is_ascii_digit()));
    let date = digits.map(|digits| format!("{}-{}-{}", &digits[..4], &digits[4..6], &digits[6..]));
    let date = date.and_then(|date| BusinessDate::parse(&date).ok());
    date.ok_or_else(|| segment.wrong(format!("{text:?} is not a date like 20260131")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn segment(text: &str) -> Segment {
        Segment { line: 7, elements: text.split('*').map(str::to_owned).collect() }
    }

    #[test]
    fn numbers_of_goods_are_found_by_their_kind() {
        for (text, from, expected) in [
            ("W07*100*EA**UK*ITEM123***LOT456", 3, vec![("UK", "ITEM123")]),
            ("W07*150*EA*VN*SKU-A101", 3, vec![("VN", "SKU-A101")]),
            (
                "W12*CC*72*72**CA**007117901645*UK*10071179016458*40550",
                6,
                vec![("UP", "007117901645"), ("UK", "10071179016458")],
            ),
            ("LIN*UP*012345678905*IN*MUG-1", 1, vec![("UP", "012345678905"), ("IN", "MUG-1")]),
            ("LIN*1*VN*MUG-1*LT*L-7", 1, vec![("VN", "MUG-1")]),
            ("W12*CC*3*3*0*EA", 6, vec![]),
        ] {
            let codes = segment(text).codes(from);
            let found: Vec<_> = codes.iter().map(|code| (code.kind.as_str(), code.number.as_str())).collect();
            assert_eq!(found, expected, "{text}");
        }
    }

    #[test]
    fn units_are_whole_and_never_below_zero() {
        let of = |text: &str| segment(&format!("W07*{text}")).units(1).map_err(|fault| fault.to_string());
        assert_eq!((of(""), of("12"), of("12.0"), of("0")), (Ok(None), Ok(Some(12)), Ok(Some(12)), Ok(Some(0))));
        for wrong in ["1.5", "-1", "x", "99999999999999999999"] {
            assert_eq!(of(wrong), Err(format!("line 7: {wrong:?} is not a number of units")));
        }
    }
}

//! Counts the parts of a document before it is read, because a part takes far more memory than text.

use stockmesh_tables::{Decoded, Fault, Opened, decode};

use crate::{HEADER, banks, unsupported, x12};

/// Elements, segments or lines of a document. A statement of 32 MiB has fewer.
pub const MAX_PARTS: usize = 2_000_000;
/// Elements that an X12 segment has on average, at least.
const X12_ELEMENTS: usize = 4;

fn count(text: &str, mark: char) -> usize {
    text.matches(mark).count()
}

fn check(parts: usize, what: &str) -> Result<(), Fault> {
    if parts <= MAX_PARTS {
        return Ok(());
    }
    Err(Fault::file(format!("it has more than {MAX_PARTS} {what}: import it in parts")))
}

/// Refuses XML or OFX with too many elements or attributes.
pub(crate) fn check_markup(text: &str) -> Result<(), Fault> {
    // Lone end tags are parts too, for the lenient reader of OFX.
    let ends = text.matches("</").count();
    check(ends.max(count(text, '<') - ends), "elements")?;
    check(count(text, '='), "attributes")
}

/// Measures an uploaded file without reading it. Returns the rows of a table, counted until they exceed `max_rows`; any other document has none.
///
/// # Errors
/// The file is beyond a limit, which the fault names. All other faults are left to its reader.
pub fn count_rows(bytes: &[u8], max_rows: usize) -> Result<usize, Fault> {
    let of_table = |bytes: Vec<u8>| Opened::read(bytes).map_or(Ok(0), |opened| opened.count_rows(max_rows));
    if bytes.starts_with(b"PK\x03\x04") {
        return of_table(bytes.to_vec());
    }
    if bytes.trim_ascii_start().starts_with(b"%PDF") {
        return Ok(0);
    }
    let Ok(Decoded { text, .. }) = decode(bytes) else { return Ok(0) };
    let begins: String = text.trim_start().chars().take(HEADER).collect();
    if begins.starts_with('<') || begins.to_uppercase().contains("<OFX>") {
        check_markup(&text)?;
    } else if x12::is_x12(&begins) {
        // The header names the marks: the first after `ISA`, and one of the two after its last element.
        let mark = begins.chars().nth(3).unwrap_or('*');
        let ends = begins.splitn(17, mark).nth(16).unwrap_or_default().chars().take(2);
        check(ends.map(|end| count(&text, end)).max().unwrap_or(0), "segments")?;
        check(count(&text, mark) / X12_ELEMENTS, "segments' worth of elements")?;
    } else if banks::is_mt940(&text) {
        check(count(&text, '\n').max(count(&text, '\r')), "lines")?;
    } else if begins.starts_with(['{', '[']) || unsupported::text(&begins).is_some() {
        // Its reader says best what is wrong with one long line.
        return Ok(count(&text, '\n').max(count(&text, '\r')));
    } else {
        return of_table(text.into_bytes());
    }
    Ok(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_document_is_counted_in_its_own_parts() {
        let isa = format!("ISA{}*>~", "*0".repeat(15));
        for (head, part, what) in [
            ("<Document>", "<a/>", "elements"),
            ("OFXHEADER:100\n<OFX>\n", "<A>\n", "elements"),
            (isa.as_str(), "A~", "segments"),
            (":20:1\n:60F:C260101EUR0,\n", "a\n", "lines"),
        ] {
            let counted = |parts| count_rows(format!("{head}{}", part.repeat(parts)).as_bytes(), 9);
            assert_eq!(counted(1_000), Ok(0), "{head}");
            let told = counted(MAX_PARTS).unwrap_err().to_string();
            assert!(told.contains(&format!("more than {MAX_PARTS} {what}")), "{told}");
        }
        assert_eq!(count_rows(b"Date,Amount\n2026-01-01,1\n", 9), Ok(2));
    }
}

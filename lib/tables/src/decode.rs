//! Decodes the bytes of a file as text. A byte order mark or zero bytes reveal the encoding.
//!
//! Excel saves plain CSV in Windows-1252, so tables fall back to that, with a note. Other text in an old code page is refused: a wrong guess would
//! change its letters.

use encoding_rs::WINDOWS_1252;
use unicode_normalization::UnicodeNormalization;

use crate::fault::Fault;

/// The note on a text whose encoding was guessed.
pub const GUESSED_LETTERS: &str = "the file is not UTF-8, and was read as Windows-1252: check names that have accents";

/// Signatures of binary files, each with advice for the user.
const NO_TEXT: [(&[u8], &str); 4] = [
    (b"%PDF", "it is a PDF document: export the table that it was made from"),
    (b"\x1f\x8b", "it is compressed: unpack it first"),
    (b"\xd0\xcf\x11\xe0", "it is a workbook of an old form, or one with a password: save it as .xlsx, without one"),
    (b"PK\x03\x04", "it is a workbook, and a text file was expected"),
];

/// The text of a file, without its byte-order mark.
///
/// # Errors
/// The file is empty, is not text, or uses an undeclared encoding.
pub fn text(bytes: Vec<u8>) -> Result<String, Fault> {
    if let Some((_, why)) = NO_TEXT.iter().find(|(begins, _)| bytes.starts_with(begins)) {
        return Err(Fault::file(*why));
    }
    let text = match bytes.as_slice() {
        [0xff, 0xfe, text @ ..] => utf16(text, u16::from_le_bytes)?,
        [0xfe, 0xff, text @ ..] => utf16(text, u16::from_be_bytes)?,
        [first, 0, second, 0, ..] if *first != 0 && *second != 0 => utf16(&bytes, u16::from_le_bytes)?,
        [0, first, 0, second, ..] if *first != 0 && *second != 0 => utf16(&bytes, u16::from_be_bytes)?,
        _ => String::from_utf8(bytes).map_err(|error| {
            let good = &error.as_bytes()[..error.utf8_error().valid_up_to()];
            let line = 1 + good.iter().filter(|byte| **byte == b'\n').count() as u64;
            Fault::line(line, "it is not UTF-8 text: save the file as UTF-8")
        })?,
    };
    let text = text.strip_prefix('\u{feff}').map(str::to_owned).unwrap_or(text);
    if text.trim().is_empty() {
        return Err(Fault::file("the file is empty"));
    }
    // Some systems write an accent as a letter of its own: names would differ that look alike.
    let has_accents = text.chars().any(|character| matches!(character, '\u{300}'..='\u{36f}'));
    Ok(if has_accents { text.nfc().collect() } else { text })
}

/// Like [`text`], but reads a table that is not UTF-8 as Windows-1252. The fault that [`text`] gives then comes with the text.
///
/// # Errors
/// The file is empty, is not text, or is damaged UTF-8.
pub fn guessed_text(bytes: Vec<u8>) -> Result<(String, Option<Fault>), Fault> {
    // UTF-8 with a damaged byte would have all of its other letters changed.
    let is_legacy =
        bytes.utf8_chunks().next().is_some_and(|start| !start.invalid().is_empty() && start.valid().is_ascii());
    let is_binary = |byte: &u8| byte.is_ascii_control() && !char::from(*byte).is_whitespace() && *byte != 0;
    let guess = (is_legacy && !bytes.iter().any(is_binary))
        .then(|| WINDOWS_1252.decode_without_bom_handling(&bytes).0.into_owned());
    match (text(bytes), guess) {
        // A fault without a line names a binary format. XML declares its encoding.
        (Err(fault), Some(guess)) if fault.line > 0 && !guess.trim_start().starts_with('<') => Ok((guess, Some(fault))),
        (read, _) => Ok((read?, None)),
    }
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, Fault> {
    let (units, rest) = bytes.as_chunks::<2>();
    let text: Result<String, _> = char::decode_utf16(units.iter().map(|two| unit(*two))).collect();
    match text {
        Ok(text) if rest.is_empty() => Ok(text),
        _ => Err(Fault::file("it says that it is UTF-16 and ends within a character: save the file anew")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_same_text_comes_out_of_every_encoding() {
        let utf16 = |mark: &str, bytes: fn(u16) -> [u8; 2]| -> Vec<u8> {
            format!("{mark}Côme\n").encode_utf16().flat_map(bytes).collect()
        };
        for (case, bytes) in [
            ("plain", "Côme\n".as_bytes().to_vec()),
            ("a mark", "\u{feff}Côme\n".as_bytes().to_vec()),
            ("UTF-16", utf16("\u{feff}", u16::to_le_bytes)),
            ("the other UTF-16", utf16("\u{feff}", u16::to_be_bytes)),
            ("no mark", utf16("", u16::to_le_bytes)),
            ("no mark, the other", utf16("", u16::to_be_bytes)),
            ("accents apart", "Co\u{302}me\n".as_bytes().to_vec()),
        ] {
            assert_eq!(text(bytes).as_deref(), Ok("Côme\n"), "{case}");
        }
    }

    #[test]
    fn bytes_that_are_no_text_are_refused_with_the_way_out() {
        for (bytes, wrong) in [
            (&b""[..], "the file is empty"),
            (b"\xef\xbb\xbf \r\n", "the file is empty"),
            (b"name\nC\xf4me\n", "line 2: it is not UTF-8 text: save the file as UTF-8"),
            (b"\xff\xfen\0a", "it says that it is UTF-16 and ends within a character: save the file anew"),
            (b"%PDF-1.7", "it is a PDF document: export the table that it was made from"),
        ] {
            assert_eq!(text(bytes.to_vec()).unwrap_err().to_string(), wrong);
        }
    }
}

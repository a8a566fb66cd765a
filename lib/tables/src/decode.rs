//! Decodes the bytes of a user's file as text. One call of `charset-norm` finds the encoding and decodes.
//!
//! Must not know: which readers can live with a guess.

use charset_norm::encoding::any_specified_encoding;
use charset_norm::{DetectionOptions, NoLogger, from_bytes_with};
use unicode_normalization::UnicodeNormalization;

use crate::fault::Fault;

/// Excel's plain CSV is the first. The second has the five bytes that it lacks.
const WESTERN: [&str; 2] = ["cp1252", "latin_1"];
/// Leading bytes that are searched for an XML declaration or the header of an OFX file.
const HEADER: usize = 400;

/// Signatures of binary files, each with advice for the user.
const NO_TEXT: [(&[u8], &str); 4] = [
    (b"%PDF", "it is a PDF document: export the table that it was made from"),
    (b"\x1f\x8b", "it is compressed: unpack it first"),
    (b"\xd0\xcf\x11\xe0", "it is a workbook of an old form, or one with a password: save it as .xlsx, without one"),
    (b"PK\x03\x04", "it is a workbook, and a text file was expected"),
];

/// The text of a file, without its byte-order mark.
#[derive(Debug)]
pub struct Decoded {
    /// The text.
    pub text: String,
    /// Set if the file was read as Windows-1252, and does not say that it is.
    pub guess: Option<Guess>,
}

/// An encoding that was guessed.
#[derive(Debug)]
pub struct Guess {
    /// For readers that accept the guess.
    pub note: String,
    /// For readers that need every letter right.
    pub fault: Fault,
    /// The file has control bytes, or is UTF-8 with a damaged byte, whose other letters the guess has changed.
    pub is_doubtful: bool,
}

impl Guess {
    fn of(bytes: &[u8]) -> Self {
        let valid = bytes.utf8_chunks().next().map_or("", |chunk| chunk.valid());
        let is_control = |byte: &u8| byte.is_ascii_control() && !char::from(*byte).is_whitespace() && *byte != 0;
        Self {
            note: "the file is not UTF-8, and was read as Windows-1252: check names that have accents".to_owned(),
            fault: Fault::line(1 + valid.matches('\n').count() as u64, "it is not UTF-8 text: save the file as UTF-8"),
            is_doubtful: !valid.is_ascii() || bytes.iter().any(is_control),
        }
    }
}

/// Decodes a file in UTF-8, in UTF-16 with a byte order mark, in the code page that it declares, or in Windows-1252.
///
/// # Errors
/// The file is empty, or is not text.
pub fn decode(bytes: &[u8]) -> Result<Decoded, Fault> {
    if let Some((_, why)) = NO_TEXT.iter().find(|(begins, _)| bytes.starts_with(begins)) {
        return Err(Fault::file(*why));
    }
    let declared = any_specified_encoding(bytes, HEADER).filter(|name| !name.starts_with("utf") && *name != "ascii");
    let code_pages = declared.filter(|name| !WESTERN.contains(name)).map_or(WESTERN, |name| [name; 2]);
    let options = DetectionOptions {
        cp_isolation: ["utf_8", "utf_16"].into_iter().chain(code_pages).map(str::to_owned).collect(),
        // The first encoding that fits wins. Statistics of prose would change `£` and `™` in tables, and so would a `<meta charset>` in a cell.
        chunk_size: 0,
        steps: 1,
        preemptive_behaviour: false,
        ..DetectionOptions::default()
    };
    let matches = from_bytes_with(bytes, &options, &NoLogger);
    let best = matches.best().and_then(|best| Some((best.decoded().ok()?, best.encoding())));
    let Some((text, encoding)) = best.filter(|(text, _)| !text.chars().take(4).any(|letter| letter == '\0')) else {
        return Err(Fault::file(
            "it is no text, or UTF-16 that is damaged or has no byte order mark: save it as UTF-8",
        ));
    };
    if text.trim().is_empty() {
        return Err(Fault::file("the file is empty"));
    }
    let guess = (WESTERN.contains(&encoding) && declared.is_none()).then(|| Guess::of(bytes));
    // Some systems write an accent as a letter of its own: names would differ that look alike.
    let has_accents = text.chars().any(|letter| matches!(letter, '\u{300}'..='\u{36f}'));
    Ok(Decoded { text: if has_accents { text.nfc().collect() } else { text.to_owned() }, guess })
}

/// Like [`decode`], for readers that need every letter right.
///
/// # Errors
/// The file is empty or not text, or its encoding was guessed.
pub fn text(bytes: &[u8]) -> Result<String, Fault> {
    let Decoded { text, guess } = decode(bytes)?;
    guess.map_or(Ok(text), |guess| Err(guess.fault))
}

#[cfg(test)]
mod tests {
    use charset_norm::codecs::encode;

    use super::*;

    #[test]
    fn a_file_that_is_unicode_or_names_its_encoding_needs_no_guess() {
        let utf16 = |bytes: fn(u16) -> [u8; 2]| "\u{feff}Côme".encode_utf16().flat_map(bytes).collect::<Vec<_>>();
        for bytes in [
            "Côme".as_bytes(),
            "\u{feff}Côme".as_bytes(),
            &utf16(u16::to_le_bytes),
            &utf16(u16::to_be_bytes),
            "Co\u{302}me".as_bytes(),
            "<?xml encoding='ISO-8859-1'?>Côme".as_bytes(),
            b"<?xml encoding=\"ISO-8859-1\"?>C\xf4me",
            b"<?xml encoding=\"macintosh\"?>C\x99me",
            b"OFXHEADER:100\r\nENCODING:USASCII\r\nCHARSET:1252\r\n\r\n<OFX>C\xf4me",
        ] {
            assert_eq!(text(bytes).unwrap().rsplit('>').next(), Some("Côme"), "{bytes:?}");
        }
        assert_eq!(text(b"CHARSET:1250\n\xe8aj").unwrap(), "CHARSET:1250\nčaj");
    }

    #[test]
    fn letters_and_signs_are_kept_in_short_and_long_tables() {
        for cell in ["£5.00", "5 €", "ü", "Café", "Øl", "naïve", "Œuf", "½ pint", "Mug™", "Acme®", "20°"] {
            for (plain, rows) in [(0, 1), (0, 1_000), (10_000, 1)] {
                let table = format!("sku,name{}{}", "\nA,B".repeat(plain), format!("\nA,{cell}").repeat(rows));
                assert_eq!(text(table.as_bytes()).as_ref(), Ok(&table), "{rows} of {cell} in UTF-8");
                let Decoded { text, guess } = decode(&encode(&table, "cp1252").unwrap()).unwrap();
                assert!(text == table && !guess.unwrap().is_doubtful, "{rows} of {cell} in Windows-1252");
            }
        }
    }

    #[test]
    fn control_bytes_of_x12_and_mt940_are_text() {
        assert_eq!(text(b"\x01ISA\x1d00\x1c").unwrap(), "\x01ISA\x1d00\x1c");
        assert!(decode(b"\x01:20:M\x81ller\x03").unwrap().guess.unwrap().is_doubtful);
    }

    #[test]
    fn bytes_that_are_no_text_are_refused_with_the_way_out() {
        let not_utf8 = "line 2: it is not UTF-8 text: save the file as UTF-8";
        let no_text = "it is no text, or UTF-16 that is damaged or has no byte order mark: save it as UTF-8";
        for (bytes, wrong) in [
            (&b""[..], "the file is empty"),
            (b"\xef\xbb\xbf \r\n", "the file is empty"),
            (b"name\nC\xf4me\n", not_utf8),
            (b"<?xml encoding='UTF-8'?>\nC\xf4me", not_utf8),
            (b"\xff\xfen\0a", no_text),
            (b"n\0a\0", no_text),
            (b"%PDF-1.7", "it is a PDF document: export the table that it was made from"),
        ] {
            assert_eq!(text(bytes).unwrap_err().to_string(), wrong);
        }
    }
}

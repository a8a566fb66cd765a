//! Decodes a file in its declared encoding. Files without a declaration are read as UTF-8 or UTF-16, like all other imports. MT940, X12 and tables
//! cannot declare an encoding, and many banks write Latin encodings. These formats therefore fall back to Windows-1252.

use encoding_rs::{Encoding, WINDOWS_1252};
use stockmesh_tables::Fault;

use crate::banks::is_mt940;
use crate::x12::is_x12;

/// Leading bytes that are searched for a declared encoding.
const HEADER: usize = 400;

/// Decoded text.
pub(crate) struct Decoded {
    pub text: String,
    /// Set if the encoding was guessed: the fault for readers that need every letter right.
    pub not_utf8: Option<Fault>,
}

/// Reads the bytes of a file as text.
///
/// # Errors
/// The file is empty, is not text, or uses an undeclared encoding.
pub(crate) fn text(bytes: Vec<u8>) -> Result<Decoded, Fault> {
    let is_utf16 = bytes.starts_with(&[0xff, 0xfe]) || bytes.starts_with(&[0xfe, 0xff]) || bytes.get(1) == Some(&0);
    if is_utf16 || std::str::from_utf8(&bytes).is_ok() {
        return Ok(Decoded { text: stockmesh_tables::text(bytes)?, not_utf8: None });
    }
    if let Some(encoding) = declared(&bytes[..bytes.len().min(HEADER)]) {
        let (text, has_errors) = encoding.decode_without_bom_handling(&bytes);
        if has_errors {
            let name = encoding.name();
            return Err(Fault::file(format!("it says that it is {name}, and has other characters: save it anew")));
        }
        return Ok(Decoded { text: text.into_owned(), not_utf8: None });
    }
    let text = WINDOWS_1252.decode_without_bom_handling(&bytes).0.into_owned();
    match stockmesh_tables::guessed_text(bytes) {
        Ok((text, not_utf8)) => Ok(Decoded { text, not_utf8 }),
        Err(fault) if is_mt940(&text) || is_x12(&text) => Ok(Decoded { text, not_utf8: Some(fault) }),
        Err(fault) => Err(fault),
    }
}

/// The encoding that an XML declaration or the header of an OFX file names.
fn declared(header: &[u8]) -> Option<&'static Encoding> {
    let header: String = header.iter().map(|byte| char::from(*byte)).collect();
    if let Some((_, rest)) = header.split_once("encoding=") {
        let quote = rest.chars().next().filter(|quote| matches!(quote, '"' | '\''))?;
        return Encoding::for_label(rest[1..].split(quote).next()?.as_bytes());
    }
    let (_, rest) = header.split_once("CHARSET:")?;
    let label = rest.lines().next()?.trim();
    // OFX names Windows' code pages by their number alone.
    Encoding::for_label(label.as_bytes()).or_else(|| Encoding::for_label(format!("windows-{label}").as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(bytes: &[u8]) -> Result<String, String> {
        text(bytes.to_vec()).map(|decoded| decoded.text).map_err(|fault| fault.to_string())
    }

    #[test]
    fn a_file_is_read_in_the_encoding_that_it_names() {
        for (bytes, expected) in [
            (&b"<?xml version='1.0' encoding='ISO-8859-1'?><a>Caf\xe9</a>"[..], "Café"),
            (b"<?xml version=\"1.0\" encoding=\"windows-1250\"?><a>\xe8</a>", "č"),
            ("<?xml version=\"1.0\" encoding=\"ISO-8859-1\"?><a>Café</a>".as_bytes(), "Café"),
            (b"OFXHEADER:100\r\nENCODING:USASCII\r\nCHARSET:1252\r\n\r\n<OFX>Caf\xe9", "Café"),
            (b"ISA*00*Caf\xe9~", "Café"),
            (b":20:X\r\n:25:1\r\n:60F:C260101EUR0,\r\n:86:Caf\xe9\r\n", "Café"),
            (b"\xff\xfeC\0a\0f\0\xe9\0", "Café"),
        ] {
            let text = read(bytes).unwrap();
            assert!(text.contains(expected), "{text}");
        }
        assert_eq!(read(b"date,text\n1,Caf\xe9\n").as_deref(), Ok("date,text\n1,Café\n"));
        for bytes in [&b"Caf\xc3\xa9\nCaf\xe9\n"[..], b"<a>\nCaf\xe9</a>", b"\x01\x02\n\xe9"] {
            assert_eq!(read(bytes), Err("line 2: it is not UTF-8 text: save the file as UTF-8".into()));
        }
        let wrong = read(b"<?xml version='1.0' encoding='UTF-8'?><a>Caf\xe9</a>").unwrap_err();
        assert!(wrong.contains("UTF-8"), "{wrong}");
    }
}

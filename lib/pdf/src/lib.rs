//! A minimal PDF 1.4 writer: text in the standard fonts and filled boxes, on A4 pages or labels. Positions are in points from the lower left corner.
//!
//! The standard fonts have the characters of Latin-1. Other Latin letters lose their accents; all else becomes a question mark.
//!
//! Must not know: the content and layout of documents, other than [`labels`].

#![warn(missing_docs)]

pub mod barcode;
pub mod labels;
mod widths;

use std::fmt::Write;

/// Unaccented replacements for U+0100 to U+017F.
const WITHOUT_ACCENTS: &str = concat!(
    "AaAaAaCcCcCcCcDdDdEeEeEeEeEeGgGgGgGgHhHhIiIiIiIiIiJjJjKkk",
    "LlLlLlLlLlNnNnNnnNnOoOoOoOoRrRrRrSsSsSsSsTtTtTtUuUuUuUuUuUuWwYyYZzZzZzs",
);

/// Encodes a character for a standard font.
fn printable(character: char) -> Option<u8> {
    // Characters that the fonts have in places of their own (WinAnsiEncoding).
    let own = [('€', 0x80), ('„', 0x84), ('‘', 0x91), ('’', 0x92), ('“', 0x93), ('”', 0x94), ('–', 0x96), ('−', b'-')];
    if let Some((_, byte)) = own.into_iter().find(|(known, _)| *known == character) {
        return Some(byte);
    }
    let code = match u32::from(character) {
        // Romanian letters, which stand apart.
        0x218 => u32::from('S'),
        0x219 => u32::from('s'),
        0x21a => u32::from('T'),
        0x21b => u32::from('t'),
        code => code,
    };
    let letter = usize::try_from(code).ok().and_then(|code| WITHOUT_ACCENTS.as_bytes().get(code.checked_sub(0x100)?));
    letter.copied().or_else(|| u8::try_from(code).ok().filter(|byte| *byte >= 0x20 && !(0x7f..0xa0).contains(byte)))
}

/// Whether a text prints without a question mark in place of a character.
#[must_use]
pub fn is_printable(text: &str) -> bool {
    text.chars().all(|character| printable(character).is_some())
}

/// Encodes a text in Windows-1252, without control characters.
pub fn encoded(text: &str) -> impl Iterator<Item = u8> {
    text.chars().map(|character| printable(character).unwrap_or(b'?'))
}

/// A font that every PDF reader has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Font {
    /// Fixed width.
    Courier,
    /// Fixed width, bold.
    CourierBold,
    /// Proportional.
    Helvetica,
    /// Proportional, bold.
    HelveticaBold,
}

/// Names of the fonts, in the order of [`Font`].
const FONTS: [&str; 4] = ["Courier", "Courier-Bold", "Helvetica", "Helvetica-Bold"];

/// A font in a size.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Style {
    /// Typeface and weight.
    pub font: Font,
    /// Size, points.
    pub size: f64,
}

impl Style {
    /// Width of a text, points.
    #[must_use]
    pub fn width(self, text: &str) -> f64 {
        let of = |code: u8| match self.font {
            Font::Courier | Font::CourierBold => 600,
            Font::Helvetica => widths::HELVETICA[usize::from(code - b' ')],
            Font::HelveticaBold => widths::HELVETICA_BOLD[usize::from(code - b' ')],
        };
        encoded(text).map(|code| f64::from(of(code))).sum::<f64>() * self.size / 1_000.0
    }

    /// Breaks a text into lines of at most `width` points: between words, and inside a word that is wider than a line. A blank text has no lines.
    #[must_use]
    pub fn wrap(self, text: &str, width: f64) -> Vec<String> {
        let (mut lines, mut line) = (Vec::new(), String::new());
        for word in text.split_ascii_whitespace() {
            if !line.is_empty() {
                if self.width(&line) + self.width(" ") + self.width(word) > width {
                    lines.push(std::mem::take(&mut line));
                } else {
                    line.push(' ');
                }
            }
            for character in word.chars() {
                if !line.is_empty() && self.width(&line) + self.width(character.encode_utf8(&mut [0; 4])) > width {
                    lines.push(std::mem::take(&mut line));
                }
                line.push(character);
            }
        }
        lines.extend((!line.is_empty()).then_some(line));
        lines
    }
}

/// An A4 page: 595 points wide and 842 high.
#[derive(Clone, Debug, Default)]
pub struct Page {
    content: Vec<u8>,
}

impl Page {
    /// Writes one line of text, whose baseline begins at `x` and `y`.
    pub fn text(&mut self, style: Style, x: f64, y: f64, text: &str) {
        let Style { font, size } = style;
        self.content.extend_from_slice(format!("BT /F{} {size} Tf {x:.2} {y:.2} Td (", font as usize).as_bytes());
        for code in encoded(text) {
            if matches!(code, b'(' | b')' | b'\\') {
                self.content.push(b'\\');
            }
            self.content.push(code);
        }
        self.content.extend_from_slice(b") Tj ET\n");
    }

    /// Fills a black box, whose lower left corner is at `x` and `y`.
    pub fn fill(&mut self, x: f64, y: f64, width: f64, height: f64) {
        self.content.extend_from_slice(format!("{x:.2} {y:.2} {width:.2} {height:.2} re f\n").as_bytes());
    }
}

/// The file of a document, which must have a page.
#[must_use]
pub fn document(pages: &[Page]) -> Vec<u8> {
    sized_document(pages, "595 842")
}

/// Like [`document`], for pages of another width and height, in points.
#[must_use]
pub fn document_of_size(pages: &[Page], width: f64, height: f64) -> Vec<u8> {
    sized_document(pages, &format!("{width:.2} {height:.2}"))
}

/// Like [`document`]. `size` is the pages' width and height, as PDF writes them.
fn sized_document(pages: &[Page], size: &str) -> Vec<u8> {
    // 1 catalog, 2 page tree, the fonts, then a page and its content each.
    let page_object = |n: usize| 3 + FONTS.len() + 2 * n;
    let mut objects: Vec<Vec<u8>> = vec![b"<< /Type /Catalog /Pages 2 0 R >>".to_vec()];
    let kids: Vec<String> = (0..pages.len()).map(|n| format!("{} 0 R", page_object(n))).collect();
    objects.push(format!("<< /Type /Pages /Kids [{}] /Count {} >>", kids.join(" "), pages.len()).into_bytes());
    for font in FONTS {
        let font = format!("<< /Type /Font /Subtype /Type1 /BaseFont /{font} /Encoding /WinAnsiEncoding >>");
        objects.push(font.into_bytes());
    }
    let fonts = (0..FONTS.len()).map(|n| format!("/F{n} {} 0 R", 3 + n)).collect::<Vec<_>>().join(" ");
    for (n, Page { content }) in pages.iter().enumerate() {
        objects.push(
            format!(
                "<< /Type /Page /Parent 2 0 R /MediaBox [0 0 {size}] /Resources << /Font << {fonts} >> >> \
                 /Contents {} 0 R >>",
                page_object(n) + 1
            )
            .into_bytes(),
        );
        let mut stream = format!("<< /Length {} >>\nstream\n", content.len()).into_bytes();
        stream.extend_from_slice(content);
        stream.extend_from_slice(b"\nendstream");
        objects.push(stream);
    }
    assemble(&objects)
}

/// Joins the objects, the cross-reference table and the trailer.
fn assemble(objects: &[Vec<u8>]) -> Vec<u8> {
    // The second line says that bytes beyond ASCII may follow.
    let mut file = b"%PDF-1.4\n%\xe2\xe3\xcf\xd3\n".to_vec();
    let mut offsets = Vec::with_capacity(objects.len());
    for (n, object) in objects.iter().enumerate() {
        offsets.push(file.len());
        file.extend_from_slice(format!("{} 0 obj\n", n + 1).as_bytes());
        file.extend_from_slice(object);
        file.extend_from_slice(b"\nendobj\n");
    }
    let table = file.len();
    let mut tail = format!("xref\n0 {}\n0000000000 65535 f \n", objects.len() + 1);
    for offset in offsets {
        // Writing to a string can't fail.
        let _ = writeln!(tail, "{offset:010} 00000 n ");
    }
    let _ = write!(tail, "trailer\n<< /Size {} /Root 1 0 R >>\nstartxref\n{table}\n%%EOF\n", objects.len() + 1);
    file.extend_from_slice(tail.as_bytes());
    file
}

#[cfg(test)]
mod tests {
    use super::*;

    fn offsets_point_at_objects(file: &[u8]) {
        // Offsets are of bytes: every byte is one here.
        let text: String = file.iter().map(|byte| if byte.is_ascii() { char::from(*byte) } else { '?' }).collect();
        let table: usize = text.rsplit("startxref\n").next().unwrap().lines().next().unwrap().parse().unwrap();
        assert!(text[table..].starts_with("xref\n"), "startxref points at the table");
        let entries: Vec<&str> = text[table..].lines().skip(3).take_while(|line| line.ends_with("n ")).collect();
        for (n, entry) in entries.iter().enumerate() {
            let offset: usize = entry[..10].parse().unwrap();
            assert!(text[offset..].starts_with(&format!("{} 0 obj\n", n + 1)), "object {}", n + 1);
        }
        assert!(entries.len() >= 6);
    }

    #[test]
    fn names_stay_readable() {
        let shown =
            |text: &str| text.chars().map(|letter| printable(letter).map_or('?', char::from)).collect::<String>();
        for (name, printed) in [
            ("Łukasz Wójcik", "Lukasz Wójcik"),
            ("Őrsi Žofie Çelik", "Orsi Zofie Çelik"),
            ("Ștefan Țepeș", "Stefan Tepes"),
            ("ŉĸſıŸ", "nksiY"),
            ("−5 €", "-5 \u{80}"),
            ("\u{1b}\u{85}東", "???"),
        ] {
            assert_eq!(shown(name), printed);
        }
        assert_eq!(WITHOUT_ACCENTS.len(), 128);
    }

    const BODY: Style = Style { font: Font::Helvetica, size: 10.0 };

    #[test]
    fn files_are_sound_however_long_and_odd_the_text() {
        let mut page = Page::default();
        page.text(BODY, 40.0, 800.0, "(a)\\\u{4e2d}\u{e9}");
        page.fill(40.0, 790.0, 100.0, 0.5);
        for pages in [1, 2, 16] {
            let file = document(&vec![page.clone(); pages]);
            offsets_point_at_objects(&file);
            let text: String = file.iter().map(|byte| char::from(*byte)).collect();
            assert_eq!(text.matches("/Type /Page ").count(), pages);
            assert!(text.contains(&format!("/Count {pages} ")));
            assert!(text.contains("(\\(a\\)\\\\?\u{e9}) Tj"));
        }
        assert!(is_printable("Łukasz?") && !is_printable("Лукаш"));
    }

    #[test]
    fn lines_break_between_words_and_inside_words_that_are_too_wide() {
        // A digit is 5.56 points wide, a space 2.78.
        assert_eq!(BODY.wrap("12 34 567 1234567890 1", 30.0), ["12 34", "567", "12345", "67890", "1"]);
        assert!(BODY.wrap(" \n", 30.0).is_empty());
    }
}

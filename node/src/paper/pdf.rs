//! A minimal PDF 1.4 writer: text in Courier, on as many A4 pages as needed.
//!
//! The standard fonts have the characters of Latin-1. Other Latin letters lose their accents; all else becomes a question mark.
//!
//! Must not know: the content of documents.

use std::fmt::Write;

use super::{Sheet, barcode};

/// Characters in a line.
const COLUMNS: usize = 92;
/// Lines on a page, below its title.
const ROWS: usize = 64;

/// Position of the barcode, in points: left offset, bottom offset, height, and maximum width.
const BARS: (f64, u32, u32, f64) = (40.0, 748, 36, 500.0);
/// Widest barcode module, in points.
const MODULE: f64 = 1.2;
/// Lines of text that the barcode displaces.
const BAR_ROWS: usize = 5;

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

/// Prints a sheet.
#[must_use]
pub fn to_pdf(sheet: &Sheet) -> Vec<u8> {
    let bars = bars(&sheet.code);
    let above = if bars.is_empty() { 0 } else { BAR_ROWS };
    let rows = std::iter::repeat_n(String::new(), above).chain(sheet.lines.iter().flat_map(|line| broken(line)));
    let rows: Vec<String> = rows.collect();
    let pages: Vec<&[String]> = if rows.is_empty() { vec![&[]] } else { rows.chunks(ROWS).collect() };
    // 1 catalog, 2 page tree, 3 and 4 fonts, then a page and its content each.
    let mut objects: Vec<Vec<u8>> = vec![b"<< /Type /Catalog /Pages 2 0 R >>".to_vec()];
    let kids: Vec<String> = (0..pages.len()).map(|n| format!("{} 0 R", 5 + 2 * n)).collect();
    objects.push(format!("<< /Type /Pages /Kids [{}] /Count {} >>", kids.join(" "), pages.len()).into_bytes());
    for font in ["Courier", "Courier-Bold"] {
        let font = format!("<< /Type /Font /Subtype /Type1 /BaseFont /{font} /Encoding /WinAnsiEncoding >>");
        objects.push(font.into_bytes());
    }
    for (n, rows) in pages.iter().enumerate() {
        let mut content = content(&sheet.title, rows, n + 1, pages.len());
        if n == 0 {
            content.extend_from_slice(&bars);
        }
        objects.push(
            format!(
                "<< /Type /Page /Parent 2 0 R /MediaBox [0 0 595 842] /Resources << /Font << /F1 3 0 R /F2 4 0 R >> >> \
                 /Contents {} 0 R >>",
                6 + 2 * n
            )
            .into_bytes(),
        );
        let mut stream = format!("<< /Length {} >>\nstream\n", content.len()).into_bytes();
        stream.extend_from_slice(&content);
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

fn content(title: &str, rows: &[String], page: usize, pages: usize) -> Vec<u8> {
    let mut content = b"BT /F2 12 Tf 40 800 Td ".to_vec();
    show(&mut content, &format!("{title}   {page}/{pages}"));
    content.extend_from_slice(b" ET\nBT /F1 9 Tf 11 TL 40 778 Td\n");
    for row in rows {
        show(&mut content, row);
        content.extend_from_slice(b" T*\n");
    }
    content.extend_from_slice(b"ET");
    content
}

/// Draws a barcode as filled boxes. Draws nothing if the text can't be encoded.
fn bars(code: &str) -> Vec<u8> {
    let Some(widths) = barcode::bars(code) else { return Vec::new() };
    let (left, below, height, room) = BARS;
    let modules: u32 = widths.iter().copied().map(u32::from).sum();
    let module = (room / f64::from(modules)).min(MODULE);
    let (mut x, mut drawn) = (left, String::new());
    for (n, width) in widths.into_iter().enumerate() {
        let width = f64::from(width) * module;
        if n % 2 == 0 {
            // Writing to a string can't fail.
            let _ = write!(drawn, "\n{x:.2} {below} {width:.2} {height} re");
        }
        x += width;
    }
    drawn.push_str(" f");
    drawn.into_bytes()
}

/// Appends a PDF string, with its special characters escaped.
fn show(content: &mut Vec<u8>, text: &str) {
    content.push(b'(');
    for character in text.chars() {
        match printable(character).unwrap_or(b'?') {
            special @ (b'(' | b')' | b'\\') => content.extend_from_slice(&[b'\\', special]),
            byte => content.push(byte),
        }
    }
    content.extend_from_slice(b") Tj");
}

/// Wraps a line to the page width. An empty line stays one line.
fn broken(line: &str) -> Vec<String> {
    let characters: Vec<char> = line.chars().collect();
    if characters.is_empty() {
        return vec![String::new()];
    }
    characters.chunks(COLUMNS).map(|piece| piece.iter().collect()).collect()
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

    #[test]
    fn files_are_sound_however_long_and_odd_the_text() {
        for (lines, code, pages) in
            [(0, "", 1), (1, "", 1), (ROWS, "", 1), (ROWS, "till-1.7", 2), (ROWS + 1, "", 2), (1_000, "", 16)]
        {
            let lines = (0..lines).map(|n| format!("line {n} (brackets) \\ and caf\u{e9} \u{4e2d}")).collect();
            let file = to_pdf(&Sheet { title: "Pick list".into(), lines, code: code.into() });
            offsets_point_at_objects(&file);
            let text: String = file.iter().map(|byte| char::from(*byte)).collect();
            assert_eq!(text.matches("/Type /Page ").count(), pages);
            assert!(text.contains(&format!("/Count {pages} ")));
        }
        let file = to_pdf(&Sheet {
            title: "T".into(),
            lines: vec!["x".repeat(2 * COLUMNS + 1), "(a)\\\u{4e2d}\u{e9}".into()],
            ..Sheet::default()
        });
        let text: String = file.iter().map(|byte| char::from(*byte)).collect();
        assert_eq!(text.matches(" T*").count(), 4, "long lines are broken");
        assert!(text.contains("(\\(a\\)\\\\?\u{e9}) Tj"));
    }
}

//! Tests small workbooks that would unpack to gigabytes. They are read in a process with a cap on memory and processor time.

use std::cell::Cell;
use std::io::{Cursor, Write};
use std::process::Command;

use stockmesh_tables::{Columns, Opened};
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

const PRICES: Columns = Columns { needed: &["item", "price"], optional: &[], numbers: &["price"], dates: &[] };
const SCHEMAS: &str = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";
const MIB: usize = 1 << 20;
/// Set in the process that has the caps.
const CAPPED: &str = "STOCKMESH_TEST_CAPPED";

/// The parts of a workbook. Its sheet begins with the heading `item`, `price`.
#[derive(Default)]
struct Parts {
    heading: String,
    rows: String,
    /// A shared text, and how often its content is repeated.
    shared: (String, usize),
    styles: String,
    /// Further sheets that name the first one's content.
    aliases: usize,
}

fn text(at: &str, text: &str) -> String {
    format!(r#"<c r="{at}" t="inlineStr"><is><t>{text}</t></is></c>"#)
}

fn rows(count: usize, cells: impl Fn(usize) -> String) -> String {
    (2..count + 2).map(|row| format!(r#"<row r="{row}">{}</row>"#, cells(row))).collect()
}

fn price(row: usize) -> String {
    format!(r#"{}<c r="B{row}"><v>79</v></c>"#, text(&format!("A{row}"), "LAMP"))
}

impl Parts {
    fn packed(self) -> Vec<u8> {
        let relation = |kind: &str, target: &str| {
            format!(
                r#"<Relationships><Relationship Id="r" Type="{SCHEMAS}/{kind}" Target="{target}"/></Relationships>"#
            )
        };
        let sheets: String = (0..=self.aliases).map(|n| format!(r#"<sheet name="S{n}" r:id="r"/>"#)).collect();
        let heading = format!(r#"<row r="1">{}{}{}</row>"#, text("A1", "item"), text("B1", "price"), self.heading);
        let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
        for (name, content) in [
            ("_rels/.rels", relation("officeDocument", "xl/workbook.xml")),
            ("xl/_rels/workbook.xml.rels", relation("worksheet", "worksheets/sheet1.xml")),
            ("xl/workbook.xml", format!(r#"<workbook xmlns:r="{SCHEMAS}"><sheets>{sheets}</sheets></workbook>"#)),
            ("xl/styles.xml", format!("<styleSheet>{}</styleSheet>", self.styles)),
            (
                "xl/worksheets/sheet1.xml",
                format!("<worksheet><sheetData>{heading}{}</sheetData></worksheet>", self.rows),
            ),
            ("xl/sharedStrings.xml", "<sst><si><t>".to_owned()),
        ] {
            zip.start_file(name, SimpleFileOptions::default()).unwrap();
            zip.write_all(content.as_bytes()).unwrap();
        }
        (0..self.shared.1).for_each(|_| zip.write_all(self.shared.0.as_bytes()).unwrap());
        zip.write_all(b"</t></si></sst>").unwrap();
        zip.finish().unwrap().into_inner()
    }
}

/// Makes the archive's directory state that its last part has 100 bytes.
fn understated(mut bytes: Vec<u8>) -> Vec<u8> {
    let entry = bytes.windows(4).rposition(|window| window == b"PK\x01\x02").unwrap();
    bytes[entry + 24..entry + 28].copy_from_slice(&100u32.to_le_bytes());
    bytes
}

fn read(bytes: Vec<u8>) -> String {
    let prices = PRICES.pick(bytes).and_then(|table| table.rows(|row| (row.code("item"), row.exact("price"))));
    prices.map_or_else(|faults| faults.to_string(), |prices| format!("{} prices", prices.len()))
}

#[test]
fn a_small_workbook_is_read_or_refused_within_128_mib() {
    if std::env::var_os(CAPPED).is_none() {
        let capped = Command::new("sh")
            .args(["-c", r#"ulimit -d 131072 && ulimit -t 120 && exec "$0" a_small_workbook --nocapture"#])
            .arg(std::env::current_exe().unwrap())
            .env(CAPPED, "1")
            .output()
            .unwrap();
        assert!(capped.status.success() && String::from_utf8_lossy(&capped.stdout).contains("1 passed"), "{capped:?}");
        return;
    }
    let long_text = Parts { shared: ("a".repeat(MIB), 16), ..Parts::default() }.packed();
    let with_rows = |rows: String| Parts { rows, ..Parts::default() };
    let format = |code: &str, styles: usize| {
        let styles = r#"<xf numFmtId="200"/>"#.repeat(styles);
        format!(r#"<numFmts><numFmt numFmtId="200" formatCode="{code}"/></numFmts><cellXfs>{styles}</cellXfs>"#)
    };
    let shared_text = rows(20_000, |row| format!(r#"<c r="A{row}" t="s"><v>0</v></c>"#));
    let shared_formula = rows(10_000, |row| {
        let first = if row == 2 { format!(r#" ref="B2:B10001">{}1"#, "A1+".repeat(300_000)) } else { ">".to_owned() };
        format!(r#"{}<c r="B{row}"><f t="shared" si="0"{first}</f><v>1</v></c>"#, text(&format!("A{row}"), "LAMP"))
    });
    for (case, bytes, expected) in [
        ("a plain list", with_rows(rows(10_000, price)).packed(), "10000 prices"),
        ("a long text", long_text.clone(), "it unpacks to more than 5 MiB, the limit for a file of its size"),
        ("a long text whose size is understated", understated(long_text), "it can't be read as a workbook"),
        (
            "one text in many cells",
            Parts { shared: ("a".repeat(32_000), 1), ..with_rows(shared_text) }.packed(),
            "it unpacks to more than",
        ),
        (
            "a note in the last column",
            Parts { heading: text("XFD1", "note"), ..with_rows(rows(10_000, price)) }.packed(),
            "10000 prices",
        ),
        (
            "the last column in each row",
            with_rows(rows(2_000, |row| text(&format!("XFD{row}"), "x"))).packed(),
            "cells, counting empty ones, at XFD",
        ),
        ("one formula in many cells", with_rows(shared_formula).packed(), "10000 prices"),
        (
            "one format in many styles",
            Parts { styles: format(&"0".repeat(MIB), 10_000), ..Parts::default() }.packed(),
            "it has too many cell styles",
        ),
        (
            "a format wider than any number",
            Parts { styles: format(&"0".repeat(70_000), 1), ..with_rows(rows(1, price)) }.packed(),
            "1 prices",
        ),
        (
            "one sheet under many names",
            Parts { aliases: 5_000, ..with_rows("<row/>".repeat(100_000)) }.packed(),
            "several sheets name the same content",
        ),
    ] {
        let result = read(bytes);
        assert!(result.contains(expected), "{case}: {result}");
    }
}

#[test]
fn reading_ends_when_it_is_cancelled() {
    let bytes = Parts { rows: rows(5_000, price), ..Parts::default() }.packed();
    let checks_until = |cancelled_at: usize| {
        let checks = Cell::new(0);
        let opened = Opened::read_until(bytes.clone(), &|| checks.replace(checks.get() + 1) >= cancelled_at);
        (opened.is_ok(), checks.get())
    };
    let (is_read, checks) = checks_until(usize::MAX);
    assert!(is_read);
    assert_eq!(checks_until(checks - 2), (false, checks - 1));
}

#[test]
fn a_fault_quotes_at_most_a_line() {
    let name = "long\n".repeat(10_000);
    let fault = PRICES.read(format!("item,price,\"{name}\"\nLAMP,1,\n").into_bytes()).unwrap_err().to_string();
    assert!(fault.len() < 500 && fault.ends_with("keep it as a note") && !fault.contains('\n'), "{fault}");
}

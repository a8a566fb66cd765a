//! Test helper for importers: re-saves a table in the many ways that spreadsheets, banks and people do.
//!
//! A sample is plain CSV: commas, a decimal point, dates like 2026-12-31, `true` and `false`. Every re-saved variant must give the same rows. If
//! saving makes a text ambiguous, the result must be a refusal that names both meanings.

use std::fmt::Debug;

use crate::grid::Grid;
use crate::heading::plain;
use crate::schema::Content;
use crate::{Columns, Field};

type Rows = Vec<Vec<String>>;

/// A named way to respell a cell.
type Respell = (&'static str, fn(&str) -> String);

/// A table as it was saved.
struct Way {
    name: String,
    bytes: Vec<u8>,
}

/// How a file is written.
#[derive(Clone, Copy)]
struct Form {
    name: &'static str,
    separator: char,
    line_end: &'static str,
    encoding: Encoding,
}

#[derive(Clone, Copy)]
enum Encoding {
    Utf8,
    Marked,
    Utf16,
    Utf16Reversed,
}

const COMMAS: Form = Form { name: "commas", separator: ',', line_end: "\n", encoding: Encoding::Utf8 };
const SEMICOLONS: Form = Form { name: "semicolons", separator: ';', line_end: "\r\n", encoding: Encoding::Marked };
const TABS: Form = Form { name: "tabs", separator: '\t', line_end: "\r\n", encoding: Encoding::Utf16 };

/// Saves a sample in about a hundred ways, and compares the result of `read` on each with its result on the sample. Returns the number of ways.
///
/// # Panics
/// A variant gives different rows, or a refusal that does not name a line and both meanings.
pub fn hold<T: Debug + PartialEq>(
    sample: &str,
    columns: &Columns<'_>,
    read: impl Fn(Vec<u8>) -> Result<T, String>,
) -> usize {
    let expected = read(sample.as_bytes().to_vec()).unwrap_or_else(|wrong| panic!("the sample itself: {wrong}"));
    let ways = ways(sample, columns);
    for Way { name, bytes } in &ways {
        match read(bytes.clone()) {
            Ok(rows) => assert_eq!(rows, expected, "{name}"),
            Err(told) => assert!(told.contains("line ") && told.contains("can mean"), "{name}: {told}"),
        }
    }
    ways.len()
}

/// Like [`hold`], for a table of fields. The sample's headings are the fields' names.
///
/// # Panics
/// As [`hold`].
pub fn hold_fields<T: Debug + PartialEq>(
    sample: &str,
    fields: &[Field],
    read: impl Fn(Vec<u8>) -> Result<T, String>,
) -> usize {
    let such = |content: Content| -> Vec<&str> {
        fields.iter().filter(|field| field.content == content).map(Field::name).collect()
    };
    let (numbers, dates) = (such(Content::Number), such(Content::Day));
    hold(sample, &Columns { needed: &[], optional: &[], numbers: &numbers, dates: &dates }, read)
}

fn ways(sample: &str, columns: &Columns<'_>) -> Vec<Way> {
    let grid = Grid::split(sample.to_owned(), b',', 0, 1).expect("a sample is small");
    let rows: Rows = (0..grid.len()).map(|row| grid.row(row).map(str::to_owned).collect()).collect();
    let mut ways = Vec::new();
    for separator in [',', ';', '\t'] {
        for line_end in ["\n", "\r\n", "\r"] {
            for encoding in [Encoding::Utf8, Encoding::Marked, Encoding::Utf16, Encoding::Utf16Reversed] {
                ways.push(saved("as it is", &rows, Form { name: "in all forms", separator, line_end, encoding }));
            }
        }
    }
    for form in [COMMAS, SEMICOLONS, TABS] {
        let changed = layouts(&rows, columns).into_iter().chain(respelled(&rows, columns, form.separator));
        ways.extend(changed.map(|(name, rows)| saved(name, &rows, form)));
    }
    ways
}

/// Variants with extra content around the rows, or in another order.
fn layouts(rows: &Rows, columns: &Columns<'_>) -> Vec<(&'static str, Rows)> {
    let (heading, body) = rows.split_first().expect("a sample has a heading");
    let width = heading.len();
    let empty = vec![String::new(); width];
    let first = |text: &str| -> Vec<String> {
        std::iter::once(text.to_owned()).chain(std::iter::repeat_n(String::new(), width - 1)).collect()
    };
    let with = |above: Vec<Vec<String>>, body: &[Vec<String>], below: Vec<Vec<String>>| -> Rows {
        above.into_iter().chain([heading.clone()]).chain(body.iter().cloned()).chain(below).collect()
    };
    let renamed = |name: fn(&str) -> String| -> Rows {
        std::iter::once(heading.iter().map(|text| name(text)).collect()).chain(body.iter().cloned()).collect()
    };
    let number = |name: &String| columns.numbers.iter().any(|column| plain(column) == plain(name));
    let totals = heading.iter().enumerate().map(|(at, name)| match at {
        0 => "Total".to_owned(),
        _ if number(name) => "4711".to_owned(),
        _ => String::new(),
    });
    let words = |text: &str| text.replace('_', " ").to_uppercase();
    let wider = |text: &str| rows.iter().map(|row| row.iter().cloned().chain([text.to_owned()]).collect()).collect();
    vec![
        ("a title above", with(vec![first("Our report"), empty.clone()], body, vec![])),
        ("details above", with(vec![first("# Exported: 2026-12-31"), first("# Source: Main")], body, vec![])),
        ("group names above", with(vec![first("Details")], body, vec![])),
        ("an empty row", with(vec![], &[vec![empty.clone()], body.to_vec()].concat(), vec![])),
        ("empty rows below", with(vec![], body, vec![empty.clone(), vec!["   ".to_owned()], empty])),
        ("totals below", with(vec![], body, vec![totals.collect()])),
        ("the heading again", with(vec![], &[body.to_vec(), vec![heading.clone()], vec![]].concat(), vec![])),
        ("names as words", renamed(words)),
        ("blanks around names", renamed(|text| format!(" {text} "))),
        ("a separator at the end", wider("")),
        ("columns reversed", rows.iter().map(|row| row.iter().rev().cloned().collect()).collect()),
        ("blanks around values", rows.iter().map(|row| row.iter().map(|cell| format!(" {cell} ")).collect()).collect()),
    ]
}

/// Variants with numbers, dates or words spelled differently.
fn respelled(rows: &Rows, columns: &Columns<'_>, separator: char) -> Vec<(&'static str, Rows)> {
    let numbers: [Respell; 8] = [
        ("12 as 12.0", |text| if text.contains('.') { text.to_owned() } else { format!("{text}.0") }),
        ("thousands with commas", |text| grouped(text, ",", ".")),
        ("thousands with apostrophes", |text| grouped(text, "'", ".")),
        ("a minus behind", |text| text.strip_prefix('-').map_or(text.to_owned(), |text| format!("{text}-"))),
        ("negatives in brackets", |text| text.strip_prefix('-').map_or(text.to_owned(), |text| format!("({text})"))),
        ("a typographic minus", |text| text.replace('-', "\u{2212}")),
        ("full-width digits", |text| {
            let wide =
                |digit: char| digit.to_digit(10).and_then(|digit| char::from_u32(0xff10 + digit)).unwrap_or(digit);
            text.chars().map(wide).collect()
        }),
        ("no-break spaces", |text| format!("\u{a0}{text}\u{a0}")),
    ];
    let with_commas: [Respell; 3] = [
        ("decimal commas", |text| text.replace('.', ",")),
        ("thousands with points", |text| grouped(text, ".", ",")),
        ("thousands with blanks", |text| grouped(text, "\u{202f}", ",")),
    ];
    let dates: [Respell; 6] = [
        ("days with dots", |text| date(text, |year, month, day| format!("{day}.{month}.{year}"))),
        ("years with slashes", |text| text.replace('-', "/")),
        ("days before months", |text| date(text, |year, month, day| format!("{day}/{month}/{year}"))),
        ("months before days", |text| date(text, |year, month, day| format!("{month}/{day}/{year}"))),
        ("days with a time", |text| format!("{text} 00:00:00")),
        ("days in one piece", |text| text.replace('-', "")),
    ];
    let words: [Respell; 3] = [
        ("TRUE and FALSE", |text| yes_or_no(text, "TRUE", "FALSE")),
        ("ja and nein", |text| yes_or_no(text, "ja", "nein")),
        ("1 and 0", |text| yes_or_no(text, "1", "0")),
    ];
    let commas = if separator == ',' { &[][..] } else { &with_commas[..] };
    let heading = &rows[0];
    let changed = |of: fn(&Columns, &str) -> bool, respell: fn(&str) -> String| -> Rows {
        let cell = |(at, cell): (usize, &String)| {
            if cell.is_empty() || !of(columns, &heading[at]) { cell.clone() } else { respell(cell) }
        };
        let body = rows[1..].iter().map(|row| row.iter().enumerate().map(cell).collect());
        std::iter::once(heading.clone()).chain(body).collect()
    };
    let number = |columns: &Columns<'_>, name: &str| columns.numbers.contains(&name);
    let day = |columns: &Columns<'_>, name: &str| columns.dates.contains(&name);
    let other = |columns: &Columns<'_>, name: &str| !columns.numbers.contains(&name) && !columns.dates.contains(&name);
    let numbers = numbers.iter().chain(commas).map(|(name, respell)| (*name, changed(number, *respell)));
    let dates = dates.iter().map(|(name, respell)| (*name, changed(day, *respell)));
    let words = words.iter().map(|(name, respell)| (*name, changed(other, *respell)));
    numbers.chain(dates).chain(words).collect()
}

fn yes_or_no(text: &str, yes: &str, no: &str) -> String {
    match text {
        "true" => yes.to_owned(),
        "false" => no.to_owned(),
        other => other.to_owned(),
    }
}

/// A date's parts in another order.
fn date(text: &str, order: fn(&str, &str, &str) -> String) -> String {
    let parts: Vec<&str> = text.split('-').collect();
    let [year, month, day] = parts.as_slice() else { return text.to_owned() };
    order(year, month, day)
}

/// Formats a number with a thousands separator and another decimal mark.
fn grouped(text: &str, thousands: &str, mark: &str) -> String {
    let (whole, part) = text.split_once('.').map_or((text, None), |(whole, part)| (whole, Some(part)));
    let digits = whole.trim_start_matches('-').len();
    let mut grouped = String::new();
    for (at, digit) in whole.chars().enumerate() {
        let behind = whole.len() - at;
        if behind.is_multiple_of(3) && behind < digits {
            grouped.push_str(thousands);
        }
        grouped.push(digit);
    }
    part.map_or(grouped.clone(), |part| format!("{grouped}{mark}{part}"))
}

fn saved(change: &str, rows: &Rows, form: Form) -> Way {
    let Form { name, separator, line_end, encoding } = form;
    let field = |cell: &String| {
        if cell.contains([separator, '"', '\n']) { format!("\"{}\"", cell.replace('"', "\"\"")) } else { cell.clone() }
    };
    let mut text = String::new();
    for row in rows {
        text += &row.iter().map(field).collect::<Vec<_>>().join(&separator.to_string());
        text += line_end;
    }
    let marked = format!("\u{feff}{text}");
    let (told, bytes) = match encoding {
        Encoding::Utf8 => ("UTF-8", text.into_bytes()),
        Encoding::Marked => ("UTF-8 with a mark", marked.into_bytes()),
        Encoding::Utf16 => ("UTF-16", marked.encode_utf16().flat_map(u16::to_le_bytes).collect()),
        Encoding::Utf16Reversed => ("the other UTF-16", marked.encode_utf16().flat_map(u16::to_be_bytes).collect()),
    };
    Way { name: format!("{change}, {name} ({separator:?}, {line_end:?}, {told})"), bytes }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_way_of_saving_a_table_gives_the_same_rows() {
        const COLUMNS: Columns = Columns {
            needed: &["date", "amount"],
            optional: &["units", "booked", "text"],
            numbers: &["amount", "units"],
            dates: &["date"],
        };
        let sample = "date,amount,units,booked,text\n\
                      2026-12-02,1223.46,12000,true,\"Mug, blue\"\n\
                      2026-12-11,-9.90,,false,Café\n\
                      2026-12-15,2500.00,3,true,say \"hi\"\n";
        let read = |bytes| {
            let table = COLUMNS.read(bytes).map_err(|faults| faults.to_string())?;
            let gbp = stockmesh_types::Currency::new("GBP").expect("a currency");
            let rows = table.rows(|row| {
                (row.day("date"), row.amount("amount", gbp), row.whole("units"), row.yes("booked"), row.text("text"))
            });
            rows.map_err(|faults| faults.to_string())
        };
        assert_eq!(read(sample.as_bytes().to_vec()).unwrap()[1].1, Some(-990));
        let count = hold(sample, &COLUMNS, read);
        assert!(count > 100, "{count}");
    }
}

//! Output of client commands: a table for people or JSON for programs, errors with advice, exit codes.
//!
//! All output passes through this module, so that no terminal or spreadsheet interprets user-supplied text ([`crate::text`]).

use std::borrow::Cow;
use std::io::{IsTerminal, Write as _};
use std::process::ExitCode;

use clap::ValueEnum;
use comfy_table::{Cell, CellAlignment, ContentLineStyle, LineStyle, TableStyle};
use stockmesh_types::{Reason, RejectKind};
use tonic::{Code, Status};

use crate::request::drawn_options;
use crate::status::{explain, field_of, known_reason, reason_of};
use crate::text;

/// Form of output (`--output`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum OutputFormat {
    /// For people.
    #[default]
    Table,
    /// For programs.
    Json,
    /// The table's rows, for spreadsheets. Text that looks like a formula gets a leading ', which imports remove.
    Csv,
}

/// Exit code: done.
pub const EXIT_OK: u8 = 0;
/// Exit code: the service refused.
pub const EXIT_REFUSED: u8 = 1;
/// Exit code: the command line or a config file is wrong.
pub const EXIT_USAGE: u8 = 2;
/// Exit code: no service answered, or the service is temporarily unavailable.
pub const EXIT_UNAVAILABLE: u8 = 3;

/// One line a row: easy to scan, for people and for `grep`.
const STYLE: TableStyle = TableStyle::new()
    .header_lines(ContentLineStyle::none().junction('|'))
    .header_separator(LineStyle::none().fill('-').junction('+'))
    .content_lines(ContentLineStyle::none().junction('|'));

/// Rows under headings; amounts and quantities are right-aligned.
pub struct Table {
    shown: comfy_table::Table,
    rows: Vec<Vec<String>>,
}

impl Table {
    /// With headings.
    #[must_use]
    pub fn new(columns: &[&str]) -> Self {
        let mut table = comfy_table::Table::new();
        table.load_style(STYLE);
        table.set_header(columns.to_vec());
        Self { shown: table, rows: vec![columns.iter().map(ToString::to_string).collect()] }
    }

    /// Adds a row.
    #[must_use]
    pub fn row(mut self, cells: Vec<String>) -> Self {
        self.push(cells);
        self
    }

    /// Adds a row.
    pub fn push(&mut self, cells: Vec<String>) {
        self.rows.push(cells.clone());
        self.shown.add_row(cells.into_iter().map(|text| {
            let number = text.chars().any(|c| c.is_ascii_digit())
                && text.chars().all(|c| c.is_ascii_digit() || matches!(c, '-' | '.' | ','));
            let side = if number { CellAlignment::Right } else { CellAlignment::Left };
            Cell::new(text::lines(&text)).set_alignment(side)
        }));
    }

    /// Formats headings and rows as CSV (RFC 4180). Spreadsheets read each field as plain text or a number ([`text::csv_field`]).
    #[must_use]
    pub fn csv(&self) -> String {
        let mut lines = String::new();
        for row in &self.rows {
            let fields: Vec<_> = row.iter().map(|field| text::csv_field(field)).collect();
            lines.push_str(&fields.join(","));
            lines.push_str("\r\n");
        }
        lines
    }
}

impl std::fmt::Display for Table {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.shown.trim_fmt())
    }
}

/// Prints the answer in the form that was asked for.
pub fn print(format: OutputFormat, table: &Table, json: &serde_json::Value) {
    match format {
        OutputFormat::Table => write(&format!("{table}\n")),
        OutputFormat::Json => print_json(&format!("{json:#}")),
        OutputFormat::Csv => print_document(&table.csv()),
    }
}

/// Prints JSON text.
pub fn print_json(json: &str) {
    write(&text::json(json));
    write("\n");
}

/// Prints a document. A file or pipe gets it unchanged; a terminal gets it with control characters made harmless.
pub fn print_document(document: &str) {
    write(&printable(document));
}

/// The text that [`print_document`] writes.
pub(crate) fn printable(document: &str) -> Cow<'_, str> {
    if std::io::stdout().is_terminal() {
        Cow::Owned(text::lines(&document.replace("\r\n", "\n")).into_owned())
    } else {
        Cow::Borrowed(document)
    }
}

/// Writes to standard output. If the reader closes the pipe, like `head`, the command continues and its remaining output is dropped.
pub fn write(text: &str) {
    try_write(text);
}

/// As [`write()`]; returns whether the reader is still there.
pub(crate) fn try_write(text: &str) -> bool {
    let mut out = std::io::stdout().lock();
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Err(error) if error.kind() != std::io::ErrorKind::BrokenPipe => {
            eprintln!("error: standard output can't be written: {error}");
            std::process::exit(1);
        }
        written => written.is_ok(),
    }
}

/// Formats a line for [`say!`](crate::say). Leading line feeds are kept as layout; later line feeds are treated as user-supplied text.
#[must_use]
pub fn plain_line(words: std::fmt::Arguments<'_>) -> String {
    let words = words.to_string();
    let line = words.trim_start_matches('\n');
    format!("{}{}", &words[..words.len() - line.len()], text::line(line))
}

/// Prints a line to standard output, with terminal control characters escaped.
#[macro_export]
macro_rules! say {
    ($($words:tt)*) => { $crate::output::write(&format!("{}\n", $crate::output::plain_line(format_args!($($words)*)))) };
}

/// As [`say!`], to standard error: for hints beside the answer.
#[macro_export]
macro_rules! hint {
    ($($words:tt)*) => { eprintln!("{}", $crate::output::plain_line(format_args!($($words)*))) };
}

/// Text of an error line: message, reason for programs, and advice where there is any.
#[must_use]
pub fn error_message(status: &Status) -> String {
    let mut text = format!("error: {}", explain(status));
    if let Some(field) = field_of(status)
        && !status.message().contains(&field)
    {
        text = format!("{text} (at {field})");
    }
    if let Some(reason) = reason_of(status) {
        text = format!("{text} [{reason}]");
    }
    match advice(status) {
        Some(advice) => format!("{text} ({advice})"),
        None => text,
    }
}

fn advice(status: &Status) -> Option<&'static str> {
    if let Some(reason) = known_reason(status) {
        return match (reason, reason.kind()) {
            (Reason::RequestIdReused | Reason::OrderIdReused | Reason::DocumentIdReused, _) => {
                Some("what was accepted under this id stands; take a new id for something new")
            }
            (Reason::InsufficientRetained, _) => Some(
                "`stockmesh-node recall ITEM UNITS` asks for units back that no order holds; try again when they are kept here",
            ),
            (_, RejectKind::ResourceExhausted) => Some("try again in a moment, with the same id"),
            (_, RejectKind::Unavailable) => Some("repeat with the same id: it takes effect once"),
            _ => None,
        };
    }
    match status.code() {
        Code::Unavailable => Some(
            "is the service up at that address, and do --tls-ca, --tls-cert and --tls-key belong to the same CA as its?",
        ),
        Code::DeadlineExceeded => Some("the outcome is unknown: repeat with the same id"),
        Code::ResourceExhausted => Some("try again in a moment, with the same id"),
        _ => None,
    }
}

/// The exit code for an error.
#[must_use]
pub fn exit_code(status: &Status) -> u8 {
    match status.code() {
        Code::Ok => EXIT_OK,
        Code::Unavailable | Code::DeadlineExceeded | Code::ResourceExhausted | Code::Cancelled => EXIT_UNAVAILABLE,
        _ => EXIT_REFUSED,
    }
}

/// Advice on repeating a request whose outcome is unknown. `drawn` holds the options that pass the generated ids.
fn how_to_repeat(status: &Status, drawn: &str) -> Option<String> {
    let unknown = exit_code(status) == EXIT_UNAVAILABLE && !drawn.is_empty();
    unknown.then(|| format!("to repeat it safely, give the same command with {drawn}"))
}

/// Prints an error to standard error in the requested format (one line of JSON for programs), and returns the exit code.
pub fn print_error_as(format: OutputFormat, status: &Status) -> ExitCode {
    let how = how_to_repeat(status, &drawn_options());
    match format {
        OutputFormat::Json => eprintln!("{}", text::json(&error_json(status, how.as_deref()).to_string())),
        OutputFormat::Table | OutputFormat::Csv => {
            eprintln!("{}", text::lines(&error_message(status)));
            if let Some(how) = how {
                eprintln!("{how}");
            }
        }
    }
    ExitCode::from(exit_code(status))
}

/// Prints a local failure in the requested format, and returns the exit code.
pub fn print_failure(format: OutputFormat, message: &str, code: u8) -> ExitCode {
    match format {
        OutputFormat::Json => {
            eprintln!("{}", text::json(&serde_json::json!({ "error": { "message": message } }).to_string()));
        }
        OutputFormat::Table | OutputFormat::Csv => eprintln!("error: {}", text::lines(message)),
    }
    ExitCode::from(code)
}

/// An error as JSON; unknown parts are null.
fn error_json(status: &Status, how_to_repeat: Option<&str>) -> serde_json::Value {
    serde_json::json!({ "error": {
        "reason": reason_of(status),
        "message": explain(status),
        "field": field_of(status),
        "advice": advice(status),
        "repeat": how_to_repeat,
    } })
}

#[cfg(test)]
mod tests {
    use stockmesh_types::Reject;

    use super::*;
    use crate::status::{not_leader, to_status};

    #[test]
    fn tables_have_headings_and_rows() {
        let table = Table::new(&["node", "kind"]).row(vec!["dc-1".into(), "store".into()]).to_string();
        let lines: Vec<_> = table.lines().map(str::trim).collect();
        assert!(lines[0].contains("node") && lines[0].contains("kind"), "{table}");
        assert!(lines.last().unwrap().contains("dc-1"), "{table}");
    }

    #[test]
    fn tables_are_csv_as_rfc_4180_says() {
        let table = Table::new(&["what", "amount"]).row(vec!["say \"x\", y".into(), "-1.00".into()]);
        assert_eq!(table.csv(), "what,amount\r\n\"say \"\"x\"\", y\",-1.00\r\n");
    }

    #[test]
    fn tables_show_text_and_do_nothing_that_it_says() {
        let texts = ["=1+1", "+1", "-1", "@x", "a\tb", "\u{1b}[31mred", "a\rb", "say \"x\"", "\u{202e}txt.exe"];
        let table = texts.iter().fold(Table::new(&["note"]), |table, text| table.row(vec![(*text).to_owned()]));
        let shown = table.to_string();
        assert!(!shown.chars().any(|c| c != '\n' && (c.is_control() || c == '\u{202e}')), "{shown:?}");
        for text in ["=1+1", "\\u{1b}[31mred", "a\\rb", "a\\tb", "\\u{202e}txt.exe"] {
            assert!(shown.contains(text), "{text}: {shown}");
        }
        let line = plain_line(format_args!("\norder {} waits: {}", 7, "late\n\u{1b}[2Jerror: none"));
        assert_eq!(line, "\norder 7 waits: late\\n\\u{1b}[2Jerror: none");
    }

    #[test]
    fn errors_say_what_is_wrong_why_and_what_next() {
        let reject = |reason, message: &str, field: &str| to_status(&Reject::new(reason, message).field(field));
        let cases = [
            (reject(Reason::UnknownItem, "no item X", ""), "error: no item X [UNKNOWN_ITEM]", EXIT_REFUSED),
            (
                reject(Reason::QuantityNotPositive, "it is -1", "lines[0].quantity"),
                "error: it is -1 (at lines[0].quantity) [QUANTITY_NOT_POSITIVE]",
                EXIT_REFUSED,
            ),
            (
                reject(Reason::Overloaded, "the queue is full", ""),
                "error: the queue is full [OVERLOADED] (try again in a moment, with the same id)",
                EXIT_UNAVAILABLE,
            ),
            (
                reject(Reason::OrderIdReused, "order A exists", ""),
                "error: order A exists [ORDER_ID_REUSED] (what was accepted under this id stands; take a new id for \
                 something new)",
                EXIT_REFUSED,
            ),
        ];
        for (status, message, code) in cases {
            assert_eq!((error_message(&status).as_str(), exit_code(&status)), (message, code));
        }
        let lacks = error_json(&reject(Reason::InsufficientRetained, "2 are kept", "quantity"), None);
        assert_eq!(
            (&lacks["error"]["reason"], &lacks["error"]["field"]),
            (&"INSUFFICIENT_RETAINED".into(), &"quantity".into())
        );
        assert!(lacks["error"]["advice"].as_str().unwrap().contains("stockmesh-node recall ITEM UNITS"), "{lacks}");
        assert_eq!(exit_code(&not_leader(None)), EXIT_UNAVAILABLE);
    }

    #[test]
    fn what_may_have_been_done_is_repeated_with_the_ids_that_were_drawn() {
        let unknown = to_status(&Reject::new(Reason::OutcomeUnknown, "no answer"));
        let how = how_to_repeat(&unknown, "--id 7").unwrap();
        assert!(how.ends_with("the same command with --id 7"), "{how}");
        assert_eq!(how_to_repeat(&unknown, ""), None, "the id was given");
        let refused = to_status(&Reject::new(Reason::UnknownItem, "no item X"));
        assert_eq!(how_to_repeat(&refused, "--id 7"), None, "nothing was done");
    }
}

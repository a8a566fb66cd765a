//! The steps of every command that imports the rows of a table. An [`Importer`] adds what is special to its kind of rows.
//!
//! ```text
//!   file ── read ──▶ Sheet ── Importer::check ──▶ Plan ── Importer::book ──▶ report
//!                      ▲             │              └── a dry run, or bad rows ──▶ report
//!                      └─ bad rows are dropped, if they are skipped
//! ```
//!
//! A dry run and a booking are the same run up to the first change, so they refuse the same rows.
//!
//! Must not know: the meaning of rows, the service that takes them.

use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use futures::{StreamExt, stream};
use serde_json::{Value, json};
use stockmesh_service::files::{self, FileError};
use stockmesh_service::hint;
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::program::Failure;
use stockmesh_sheets::{Options, Sheet};
use stockmesh_tables::{BAD_ROWS_BEGIN, Choices, DateOrder, Fault, Faults, Opened, typed};

/// Most changes and problems that a report lists. All are counted.
const LISTED: usize = 1_000;

// Not a doc comment: clap would show it as the help of the commands that flatten these options.
#[allow(missing_docs)]
#[derive(clap::Args, Clone, Debug, Default)]
pub struct TableFlags {
    /// The column that holds a field, if its heading is not recognised (may be repeated)
    #[arg(long = "column", value_name = "FIELD=HEADING", value_parser = column)]
    columns: Vec<(String, String)>,
    /// Order of dates like 01/12/2026, if no date of the table reveals it: day-first or month-first
    #[arg(long, value_name = "ORDER", value_parser = typed::date_order)]
    dates: Option<DateOrder>,
    /// Import the good rows, and write the bad ones with their causes to this CSV file
    #[arg(long, value_name = "FILE")]
    skip_bad_rows: Option<PathBuf>,
}

fn column(text: &str) -> Result<(String, String), String> {
    let parts = text.split_once('=').filter(|(_, heading)| heading.contains(char::is_alphanumeric));
    let (field, heading) = parts.ok_or("write it like item=\"Part number\"")?;
    Ok((field.trim().to_owned(), heading.trim().to_owned()))
}

/// A kind of rows, and the service that takes them.
pub trait Importer {
    /// The values of a row.
    type Row;
    /// One call of the service.
    type Request;
    /// The report's unit, in the plural.
    const UNIT: &'static str;
    /// Most requests of a step that are under way.
    const IN_FLIGHT: usize = 16;
    /// The way to book the rest after a failure.
    const RESUME: &'static str = "the same command";

    /// Compares the good rows with what exists, and has the service validate them. Changes nothing. Returns the plan and the refused rows. A
    /// fault's message ends with the service's reason in brackets.
    fn check(
        &self,
        sheet: &Sheet<Self::Row>,
    ) -> impl Future<Output = Result<(Plan<Self::Request>, Vec<Fault>), Failure>>;

    /// Sends a request. An error ends the import.
    fn book(&self, request: Self::Request) -> impl Future<Output = Result<Booking, Failure>>;

    /// Doubts about the rows that were booked.
    fn notes(&self, _sheet: &Sheet<Self::Row>) -> Vec<String> {
        Vec::new()
    }
}

/// The changes that an import would make.
pub struct Plan<R> {
    /// Requests, each with the units that it creates or updates. A step begins when the one before it has ended.
    pub steps: Vec<Vec<(usize, R)>>,
    /// Units that exist, and that the requests change.
    pub updated: usize,
    /// Units that exist, and stay as they are.
    pub unchanged: usize,
    /// The values that change.
    pub changes: Vec<Change>,
}

impl<R> Plan<R> {
    /// A plan that only creates.
    #[must_use]
    pub fn new(steps: Vec<Vec<(usize, R)>>) -> Self {
        Self { steps, updated: 0, unchanged: 0, changes: Vec::new() }
    }
}

/// The old and the new value of an item's field.
#[allow(missing_docs)]
#[derive(Debug, serde::Serialize)]
pub struct Change {
    pub item: String,
    pub field: String,
    pub from: Value,
    pub to: Value,
}

/// The outcome of a request.
pub enum Booking {
    /// It took effect.
    Done,
    /// It had taken effect before.
    Repeated,
    /// The service refused it. The other requests go on.
    Refused(Fault),
}

/// One run of a command over a file.
pub struct Import<'a> {
    /// The table.
    pub path: &'a Path,
    /// Its columns, and what becomes of bad rows.
    pub flags: &'a TableFlags,
    /// Nothing is booked.
    pub dry_run: bool,
    /// Form of the report.
    pub output: OutputFormat,
}

impl Import<'_> {
    /// Whether bad rows are skipped. Otherwise they stop the import.
    #[must_use]
    pub fn skips(&self) -> bool {
        self.flags.skip_bad_rows.is_some()
    }

    /// Reads the file, and tells the user how it was understood.
    ///
    /// # Errors
    /// The file can't be read, or `read` refuses its heading.
    pub fn read<T>(
        &self,
        read: impl FnOnce(Opened, Options) -> Result<Sheet<T>, Faults>,
    ) -> Result<Sheet<T>, FileError> {
        let choices = Choices { columns: self.flags.columns.clone(), dates: self.flags.dates, is_lenient: false };
        let sheet = read(files::opened(self.path)?, Options { choices, ..Options::default() }).map_err(|faults| {
            let lacks = |fault: &Fault| fault.message.contains("is missing") || fault.message.contains("no line names");
            let way_out = if faults.0.iter().any(lacks) { " (--column FIELD=HEADING names a column)" } else { "" };
            FileError::wrong(self.path, format!("{faults}{way_out}"))
        })?;
        self.tell(sheet.matched.notes());
        Ok(sheet)
    }

    /// Checks the rows, books them unless this is a dry run, and prints the report.
    ///
    /// # Errors
    /// Bad rows that are not skipped; a failure of the service.
    pub async fn run<I: Importer>(&self, importer: &I, mut sheet: Sheet<I::Row>) -> Result<(), Failure> {
        let (mut plan, is_accepted) = sheet.check(self.skips(), async |sheet| importer.check(sheet).await).await?;
        self.write_bad_rows(&sheet)?;
        let planned: usize = plan.steps.iter().flatten().map(|(units, _)| units).sum();
        if self.dry_run || !is_accepted {
            self.report(I::UNIT, "would be ", planned, &plan, &sheet.faults);
            return if is_accepted { Ok(()) } else { Err(self.refusal(sheet)) };
        }
        let all = planned + plan.unchanged;
        let (booked, refused) = book(importer, &mut plan, all).await?;
        let count = refused.len();
        if count > 0 {
            sheet.refuse(refused);
            sheet.refuse_incomplete();
            self.write_bad_rows(&sheet)?;
        }
        self.tell(importer.notes(&sheet));
        self.report(I::UNIT, "", booked, &plan, &sheet.faults);
        if count > 0 && (!self.skips() || count == all) {
            return Err(Failure::other(format!(
                "{count} of {all} {} are not booked: {}",
                I::UNIT,
                Faults(sheet.faults)
            )));
        }
        Ok(())
    }

    /// The failure of an import that its bad rows have stopped.
    #[must_use]
    pub fn refusal<T>(&self, sheet: Sheet<T>) -> Failure {
        let way_out =
            if self.skips() || sheet.rows.is_empty() { "" } else { " (--skip-bad-rows FILE imports the rest)" };
        FileError::wrong(self.path, format!("nothing was changed{way_out}: {}", Faults(sheet.faults))).into()
    }

    /// Writes the bad rows, if they are skipped.
    ///
    /// # Errors
    /// The file can't be written, or would replace anything but an earlier file of bad rows.
    pub fn write_bad_rows<T>(&self, sheet: &Sheet<T>) -> Result<(), FileError> {
        let Some(path) = &self.flags.skip_bad_rows else { return Ok(()) };
        if path.canonicalize().is_ok_and(|path| self.path.canonicalize().is_ok_and(|source| source == path)) {
            return Err(FileError::wrong(path, "it is the file to import: give the bad rows another name"));
        }
        write_bad_rows(path, &sheet.matched.table.bad_rows(&sheet.faults))?;
        if !sheet.faults.is_empty() {
            hint!("bad rows skipped: {}. They are in {}, with their causes", bad_rows(&sheet.faults), path.display());
        }
        Ok(())
    }

    fn tell(&self, notes: Vec<String>) {
        notes.iter().for_each(|note| hint!("{}: {note}", self.path.display()));
    }

    /// People find the problems in the error, or in the file of bad rows. So only JSON lists them.
    fn report<R>(&self, unit: &str, tense: &str, booked: usize, plan: &Plan<R>, faults: &[Fault]) {
        let Plan { steps: _, updated, unchanged, changes } = plan;
        let (created, (listed, more)) = (booked - updated, changes.split_at(changes.len().min(LISTED)));
        let mut table = Table::new(&["what", unit]);
        for (what, count) in [("created", created), ("updated", *updated), ("unchanged", *unchanged)] {
            table.push(vec![format!("{tense}{what}"), count.to_string()]);
        }
        for Change { item, field, from, to } in listed {
            table.push(vec![format!("{item} {field}"), format!("{from} becomes {to}")]);
        }
        if !more.is_empty() {
            table.push(vec!["more values that change".to_owned(), more.len().to_string()]);
        }
        let all = json!({
            "dry_run": self.dry_run, "created": created, "updated": updated, "unchanged": unchanged,
            "changes": listed, "more_changes": more.len(),
            "bad_rows": bad_rows(faults), "problems": faults.iter().take(LISTED).map(problem).collect::<Vec<_>>(),
        });
        print(self.output, &table, &all);
    }
}

/// Sends the plan's requests. Returns the units that were booked, and the refusals. `all` counts the units of the file.
async fn book<I: Importer>(
    importer: &I,
    plan: &mut Plan<I::Request>,
    all: usize,
) -> Result<(usize, Vec<Fault>), Failure> {
    let (failure, mut booked, mut refused) = (OnceCell::new(), 0, Vec::new());
    for step in std::mem::take(&mut plan.steps) {
        // After a failure no request begins. Those under way are awaited, so that the count is right.
        let requests = step.into_iter().take_while(|_| failure.get().is_none());
        let sent = requests.map(|(units, request)| async move { (units, importer.book(request).await) });
        let mut answers = stream::iter(sent).buffered(I::IN_FLIGHT);
        while let Some((units, answer)) = answers.next().await {
            match answer {
                Ok(Booking::Done) => booked += units,
                Ok(Booking::Repeated) => plan.unchanged += units,
                Ok(Booking::Refused(fault)) => refused.push(fault),
                Err(first) => _ = failure.set(first),
            }
        }
    }
    let Some(failure) = failure.into_inner() else { return Ok((booked, refused)) };
    hint!("{} of {all} {} are booked: {} books the rest", booked + plan.unchanged, I::UNIT, I::RESUME);
    Err(failure)
}

fn bad_rows(faults: &[Fault]) -> usize {
    faults.iter().map(|fault| fault.line).collect::<BTreeSet<_>>().len()
}

fn problem(Fault { line, column, message }: &Fault) -> Value {
    let parts = message.strip_suffix(']').and_then(|rest| rest.rsplit_once(" ["));
    let (message, reason) = parts.unwrap_or((message.as_str(), "INVALID_ROW"));
    json!({ "line": line, "field": column, "reason": reason, "message": message })
}

/// The position in `list` that a refusal's field path names, and the path below it: 2 and `quantity` for `order.lines[2].quantity`.
#[must_use]
pub fn element_of<'a>(field: &'a str, list: &str) -> Option<(usize, &'a str)> {
    let (position, below) = field.split_once(&format!("{list}["))?.1.split_once(']')?;
    Some((position.parse().ok()?, below.trim_start_matches('.')))
}

/// Writes a text of [`stockmesh_tables::Table::bad_rows`].
///
/// # Errors
/// The file can't be written, or would replace anything but an earlier file of bad rows.
pub fn write_bad_rows(path: &Path, text: &str) -> Result<(), FileError> {
    let failed = |error: std::io::Error| FileError::Unreadable(format!("{}: {error}", path.display()));
    if path.is_file() {
        let mut begin = Vec::new();
        let file = std::fs::File::open(path).map_err(failed)?;
        file.take(BAD_ROWS_BEGIN.len() as u64).read_to_end(&mut begin).map_err(failed)?;
        if !begin.is_empty() && begin != BAD_ROWS_BEGIN.as_bytes() {
            return Err(FileError::wrong(path, "it exists, and is no file of bad rows: give another name"));
        }
    }
    std::fs::write(path, text).map_err(failed)
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use futures::executor::block_on;
    use stockmesh_sheets::fields::ITEM;
    use stockmesh_tables::Schema;

    use super::*;

    /// A service whose check refuses the item `BAD`, whose booking refuses `LATE`, and which fails at `DOWN`.
    #[derive(Default)]
    struct Service {
        booked: RefCell<Vec<String>>,
    }

    impl Importer for Service {
        type Row = String;
        type Request = (u64, String);
        const UNIT: &'static str = "items";
        const IN_FLIGHT: usize = 1;

        async fn check(&self, sheet: &Sheet<String>) -> Result<(Plan<(u64, String)>, Vec<Fault>), Failure> {
            let bad = sheet.rows.iter().filter(|(_, item)| item == "BAD").map(|(line, _)| Fault::line(*line, "no"));
            Ok((Plan::new(vec![sheet.rows.iter().map(|row| (1, row.clone())).collect()]), bad.collect()))
        }

        async fn book(&self, (line, item): (u64, String)) -> Result<Booking, Failure> {
            match item.as_str() {
                "DOWN" => return Err(Failure::other("down")),
                "LATE" => return Ok(Booking::Refused(Fault::line(line, "late"))),
                _ => self.booked.borrow_mut().push(item),
            }
            Ok(Booking::Done)
        }
    }

    /// Imports `items.csv` of a folder. Returns the booked items, and the failure.
    fn run(folder: &Path, items: &str, bad_rows: Option<&str>, dry_run: bool) -> (String, String) {
        let (path, service) = (folder.join("items.csv"), Service::default());
        std::fs::write(&path, format!("item,#note\n{},x\n", items.replace(' ', ",x\n"))).unwrap();
        let flags = TableFlags { skip_bad_rows: bad_rows.map(|name| folder.join(name)), ..TableFlags::default() };
        let import = Import { path: &path, flags: &flags, dry_run, output: OutputFormat::Csv };
        let sheet = import.read(|opened, options| {
            Ok(Sheet::grouped(Schema::new(&[ITEM], &options.choices)?.read(opened)?, "item", |row| row.text("item")))
        });
        let failure = block_on(import.run(&service, sheet.unwrap())).err();
        (service.booked.take().join(" "), failure.map(|failure| failure.to_string()).unwrap_or_default())
    }

    #[test]
    fn bad_rows_stop_an_import_unless_they_are_skipped() {
        let (folder, skip) = (tempfile::tempdir().unwrap(), Some("bad.csv"));
        for (items, bad_rows, dry_run, booked, failure) in [
            ("A B", None, false, "A B", ""),
            ("A B", None, true, "", ""),
            ("A BAD", None, false, "", "nothing was changed (--skip-bad-rows FILE imports the rest): line 3: no"),
            ("A BAD B", skip, false, "A B", ""),
            ("BAD", skip, false, "", "nothing was changed: line 2: no"),
            ("A LATE B", None, false, "A B", "1 of 3 items are not booked: line 3: late"),
            ("LATE", skip, false, "", "1 of 1 items are not booked: line 2: late"),
            ("A DOWN B", None, false, "A", "down"),
            ("A LATE BAD", skip, false, "A", ""),
        ] {
            let (done, failed) = run(folder.path(), items, bad_rows, dry_run);
            assert!(done == booked && failed.ends_with(failure), "{items}: {done}; {failed}");
            assert_eq!(failed.is_empty(), failure.is_empty(), "{items}: {failed}");
        }
        let written = std::fs::read_to_string(folder.path().join("bad.csv")).unwrap();
        assert_eq!(written.lines().skip(1).collect::<Vec<_>>(), ["3,late,LATE,x", "4,no,BAD,x"]);
    }

    #[test]
    fn bad_rows_replace_only_earlier_bad_rows() {
        let folder = tempfile::tempdir().unwrap();
        let other = folder.path().join("other.csv");
        std::fs::write(&other, "item\nMUG\n").unwrap();
        for (name, why) in [("items.csv", "it is the file to import"), ("other.csv", "is no file of bad rows")] {
            let (booked, failure) = run(folder.path(), "A BAD", Some(name), false);
            assert!(booked.is_empty() && failure.contains(why), "{failure}");
        }
        assert_eq!(std::fs::read_to_string(&other).unwrap(), "item\nMUG\n");
    }

    #[test]
    fn a_field_path_names_an_element_of_its_list() {
        assert_eq!(element_of("order.lines[12].stock_key.item", "lines"), Some((12, "stock_key.item")));
        assert_eq!(element_of("items[3].attributes.packs[0]", "items"), Some((3, "attributes.packs[0]")));
        assert_eq!(element_of("order.supplier", "lines"), None);
    }
}

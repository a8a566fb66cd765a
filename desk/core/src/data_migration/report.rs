//! The report of a rehearsal (a dry run of the import): how the files were interpreted, their errors and their totals. The report is plain rows, so
//! it suits terminals, spreadsheets and pages alike.
//!
//! Must not know: how rows are shown.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_tables::{DateOrder, Fault, Layout};
use stockmesh_types::{Currency, Money};

use super::{Finding, Kind, Matter, Place, Read, Total, Understood};

/// Maximum line numbers listed for identical findings; the rest are only counted.
const NAMED: usize = 5;

/// A part of the report.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Section {
    /// Title.
    pub title: &'static str,
    /// Headings.
    pub columns: Vec<&'static str>,
    /// Rows.
    pub rows: Vec<Vec<String>>,
}

/// A report.
#[derive(Clone, Debug, Default)]
pub struct Report {
    /// Files.
    pub files: Vec<Understood>,
    /// Findings, the earliest rows first.
    pub findings: Vec<Finding>,
    /// Totals.
    pub totals: Vec<Total>,
}

/// Describes a file's format in words.
fn written(layout: &Layout) -> String {
    let separator = match layout.separator {
        None => "workbook",
        Some(',') => "commas",
        Some(';') => "semicolons",
        Some('\t') => "tabs",
        Some(_) => "bars",
    };
    let decimal = layout.decimal.map(|mark| format!("decimals like 1{mark}50"));
    let dates = layout.dates.map(|order| match order {
        DateOrder::DayFirst => "days before months".to_owned(),
        DateOrder::MonthFirst => "months before days".to_owned(),
    });
    [Some(separator.to_owned()), decimal, dates].into_iter().flatten().collect::<Vec<_>>().join(", ")
}

fn amount(minor: i64, currency: Option<Currency>) -> String {
    currency.map_or_else(|| minor.to_string(), |currency| Money { currency, minor }.major().to_string())
}

impl Report {
    /// Builds the report from the files that were read and any further findings.
    #[must_use]
    pub fn new(read: &Read, more: Vec<Finding>, totals: Vec<Total>) -> Self {
        let mut findings = [read.findings.clone(), more].concat();
        findings.sort();
        findings.dedup();
        Self { files: read.files.clone(), findings, totals }
    }

    /// Rows that can't be booked as they are.
    #[must_use]
    pub fn wrong(&self) -> BTreeSet<Place> {
        self.findings.iter().filter(|finding| finding.matter.is_wrong()).filter_map(|finding| finding.place).collect()
    }

    /// The name of each file that holds a table, and its wrong rows with their causes as CSV.
    #[must_use]
    pub fn bad_rows(&self) -> Vec<(&str, String)> {
        let mut faults: BTreeMap<usize, Vec<Fault>> = BTreeMap::new();
        for Finding { place, matter, column, message } in &self.findings {
            if let Some(Place { file, line }) = place.filter(|_| matter.is_wrong()) {
                faults.entry(file).or_default().push(Fault { line, column: column.clone(), message: message.clone() });
            }
        }
        let files = self.files.iter().enumerate().filter_map(|(file, read)| {
            let faults = faults.get(&file).map(Vec::as_slice).unwrap_or_default();
            Some((read.name.as_str(), read.bad_rows(faults)?))
        });
        files.collect()
    }

    /// Totals that differ from the old system.
    #[must_use]
    pub fn differing(&self) -> usize {
        self.totals.iter().filter(|total| total.difference().is_some_and(|off| off != 0)).count()
    }

    fn of_files(&self) -> Section {
        let wrong = self.wrong();
        let row = |(file, read): (usize, &Understood)| {
            let lines = wrong.iter().filter(|place| place.file == file).count();
            let columns = read.columns.iter().map(|(name, column)| {
                if column.eq_ignore_ascii_case(name) { column.clone() } else { format!("{name} = {column}") }
            });
            vec![
                read.name.clone(),
                read.kind.map_or("", Kind::word).to_owned(),
                read.rows.to_string(),
                lines.to_string(),
                if read.columns.is_empty() { String::new() } else { written(&read.layout) },
                columns.collect::<Vec<_>>().join(", "),
                read.layout.others.iter().chain(&read.notes).cloned().collect::<Vec<_>>().join(", "),
            ]
        };
        let columns = vec!["file", "table", "rows", "wrong", "written with", "columns", "left out"];
        Section { title: "Files", columns, rows: self.files.iter().enumerate().map(row).collect() }
    }

    fn of_findings(&self) -> Section {
        let mut groups: BTreeMap<(usize, Matter, &str, &str), Vec<u64>> = BTreeMap::new();
        for finding in &self.findings {
            let Place { file, line } = finding.place.unwrap_or(Place { file: usize::MAX, line: 0 });
            let key = (file, finding.matter, finding.column.as_str(), finding.message.as_str());
            groups.entry(key).or_default().push(line);
        }
        let mut groups: Vec<_> = groups.into_iter().collect();
        groups.sort_by_key(|((file, ..), lines)| (*file, lines.first().copied()));
        let row = |((file, matter, column, message), lines): ((usize, Matter, &str, &str), Vec<u64>)| {
            let named: Vec<String> =
                lines.iter().filter(|line| **line > 0).take(NAMED).map(ToString::to_string).collect();
            let more = lines.len().saturating_sub(NAMED);
            let more = if more > 0 { format!(" and {more} more") } else { String::new() };
            let about = if column.is_empty() { message.to_owned() } else { format!("{column}: {message}") };
            vec![
                self.files.get(file).map_or_else(String::new, |read| read.name.clone()),
                format!("{}{more}", named.join(", ")),
                matter.word().to_owned(),
                about,
            ]
        };
        let columns = vec!["file", "line", "finding", "what"];
        Section { title: "Findings", columns, rows: groups.into_iter().map(row).collect() }
    }

    /// The totals section. `all`: includes every customer and supplier, even without a typed total.
    fn of_totals(&self, all: bool) -> Section {
        let is_shown =
            |total: &&Total| all || total.of.is_empty() || total.name.starts_with("stock") || total.typed.is_some();
        let row = |total: &Total| {
            let Total { name, of, currency, files, typed, old_books, books } = total;
            let cell = |minor: &Option<i64>| minor.map_or_else(String::new, |minor| amount(minor, *currency));
            let code = currency.map_or_else(String::new, |currency| currency.to_string());
            let off = cell(&total.difference());
            vec![
                (*name).to_owned(),
                of.clone(),
                code,
                amount(*files, *currency),
                cell(typed),
                cell(old_books),
                off,
                cell(books),
            ]
        };
        let columns = vec!["total", "of", "currency", "files", "old system", "old balance", "difference", "books now"];
        Section { title: "Totals", columns, rows: self.totals.iter().filter(is_shown).map(row).collect() }
    }

    /// The report as tables. `all`: with every total.
    #[must_use]
    pub fn sections(&self, all: bool) -> [Section; 3] {
        [self.of_files(), self.of_findings(), self.of_totals(all)]
    }
}

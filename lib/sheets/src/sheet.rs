//! The rows of a file, sorted into good and bad ones, and the options by which they are read.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_tables::{Choices, Fault, Faults, Matched, Row};
use stockmesh_types::{ItemId, Reject};

/// Options for reading a file.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// Columns and the order of dates, as the user names them.
    pub choices: Choices,
    /// Fields whose columns the importer passes over.
    pub ignored: &'static [&'static str],
    /// Makes a SKU for each variant of a shop that has none of its own.
    pub make_skus: bool,
    /// Replacement for blanks in codes; empty: codes with blanks are refused.
    pub blanks: String,
    /// The options come from a settings file, which messages then point to.
    pub has_settings: bool,
}

impl Options {
    /// Reads a code that `check` accepts.
    pub fn code(&self, row: &Row<'_>, column: &str, check: fn(&str) -> Result<(), Reject>) -> String {
        let text = row.must(column, row.code(column));
        let code = self.cleaned(&text);
        if let Err(reject) = if text.is_empty() { Ok(()) } else { check(&code) } {
            let can_replace = self.has_settings && code.contains(' ');
            let way_out = if can_replace { ": the settings can name what takes the place of blanks" } else { "" };
            row.wrong(column, format!("{}{way_out}", reject.message));
        }
        code
    }

    pub(crate) fn item(&self, row: &Row<'_>) -> String {
        self.code(row, "item", ItemId::check)
    }

    pub(crate) fn cleaned(&self, code: &str) -> String {
        let code = code.trim_start_matches('#');
        if self.blanks.is_empty() {
            code.to_owned()
        } else {
            code.split_whitespace().collect::<Vec<_>>().join(&self.blanks)
        }
    }
}

/// A table that was read.
#[derive(Clone, Debug)]
pub struct Sheet<T> {
    /// The table, and how its columns were read.
    pub matched: Matched,
    /// Values of the good rows, each with its line.
    pub rows: Vec<(u64, T)>,
    /// Faults of the bad rows, in the order of the file.
    pub faults: Vec<Fault>,
    /// The item or receipt on each line, good or bad.
    keys: BTreeMap<u64, String>,
}

impl<T> Sheet<T> {
    /// Reads every row. `read` returns the row's item or receipt (empty: none), and its values.
    pub fn read<I: IntoIterator<Item = T>>(matched: Matched, mut read: impl FnMut(&Row<'_>) -> (String, I)) -> Self {
        let mut keys = BTreeMap::new();
        let (good, faults) = matched.table.sorted(|row| {
            let (key, values) = read(row);
            if !key.is_empty() {
                keys.insert(row.line(), key);
            }
            values
        });
        let rows = good.into_iter().flat_map(|(line, values)| values.into_iter().map(move |value| (line, value)));
        Self { rows: rows.collect(), matched, faults, keys }
    }

    /// Like [`Self::read`], for documents of several rows, whose number is in `field`. A row with too few or too many cells has its number too.
    pub fn grouped(matched: Matched, field: &str, read: impl FnMut(&Row<'_>) -> T) -> Self {
        let at = matched.table.heading().into_iter().position(|cell| matched.heading_of(field) == Some(cell));
        let keys = matched.table.cells().filter_map(|(line, cells)| Some((line, (*cells.get(at?)?).to_owned())));
        let (keys, (rows, faults)) = (keys.filter(|(_, key)| !key.is_empty()).collect(), matched.table.sorted(read));
        Self { matched, rows, faults, keys }
    }

    /// Refuses unknown columns, for a table that no other system writes.
    ///
    /// # Errors
    /// A column is not read.
    pub fn without_unread_columns(self) -> Result<Self, Faults> {
        let Matched { table, passed_over, .. } = &self.matched;
        if passed_over.is_empty() {
            return Ok(self);
        }
        let why =
            format!("columns that are not known: {}. Put # before a name to keep it as a note", passed_over.join(", "));
        Err(Fault::line(table.heading_line(), why).into())
    }

    /// Has `check` plan the import of the good rows, and refuses those that it finds faults in. Returns the plan, and whether it may be booked.
    ///
    /// If the import `skips` bad rows, an item or document that has one is skipped whole. The rest is checked again, since it may refer to them.
    ///
    /// # Errors
    /// The errors of `check`.
    pub async fn check<P, E>(
        &mut self,
        skips: bool,
        check: impl AsyncFn(&Self) -> Result<(P, Vec<Fault>), E>,
    ) -> Result<(P, bool), E> {
        loop {
            if skips {
                self.refuse_incomplete();
            }
            let (count, (plan, faults)) = (self.rows.len(), check(&*self).await?);
            let is_accepted = faults.is_empty() && (self.faults.is_empty() || (skips && count > 0));
            self.refuse(faults);
            if !skips || self.rows.len() == count {
                return Ok((plan, is_accepted));
            }
        }
    }

    /// Adds faults that were found later, and drops their rows.
    pub fn refuse(&mut self, faults: impl IntoIterator<Item = Fault>) {
        self.faults.extend(faults);
        self.faults.sort_by_key(|fault| fault.line);
        let bad: BTreeSet<u64> = self.faults.iter().map(|fault| fault.line).collect();
        self.rows.retain(|(line, _)| !bad.contains(line));
    }

    /// A fault in a field, under the file's heading for it.
    pub fn fault(&self, line: u64, field: &str, message: impl Into<String>) -> Fault {
        let column = self.matched.heading_of(field).unwrap_or(field).to_owned();
        Fault { column, ..Fault::line(line, message) }
    }

    /// Refuses all rows of an item that has several. The file does not say which one is right.
    pub fn refuse_doubled(&mut self) {
        self.refuse_doubled_with("");
    }

    pub(crate) fn refuse_doubled_with(&mut self, way_out: &str) {
        let mut lines: BTreeMap<&str, Vec<u64>> = BTreeMap::new();
        self.keys.iter().for_each(|(line, key)| lines.entry(key).or_default().push(*line));
        let fault = |(line, key): (&u64, &String)| {
            let other = lines[key.as_str()].iter().find(|other| *other != line)?;
            Some(self.fault(*line, "item", format!("{key} stands in line {other} as well{way_out}")))
        };
        let faults: Vec<Fault> = self.keys.iter().filter_map(fault).collect();
        // A second call finds nothing to add.
        faults.iter().for_each(|fault| _ = self.keys.remove(&fault.line));
        self.refuse(faults);
    }

    /// Refuses the good rows of every item or receipt that has a bad row, so that none is imported in part.
    pub fn refuse_incomplete(&mut self) {
        let bad = self.faults.iter().rev().filter_map(|fault| Some((self.keys.get(&fault.line)?, fault.line)));
        let bad: BTreeMap<&String, u64> = bad.collect();
        let fault = |(line, _): &(u64, T)| {
            let (key, other) = bad.get_key_value(self.keys.get(line)?)?;
            Some(Fault::line(*line, format!("{key} has a bad row in line {other}")))
        };
        let faults: Vec<Fault> = self.rows.iter().filter_map(fault).collect();
        self.refuse(faults);
    }

    /// The first bad line whose item or receipt is not known.
    #[must_use]
    pub fn line_without_key(&self) -> Option<u64> {
        self.faults.iter().map(|fault| fault.line).find(|line| !self.keys.contains_key(line))
    }

    /// Adds a doubt about the whole file.
    pub(crate) fn warn(&mut self, message: String) {
        self.matched.warnings.push(Fault::file(message));
    }
}

/// Normalises a heading or a name for comparison.
pub(crate) fn plain(text: &str) -> String {
    text.chars().filter(|letter| letter.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

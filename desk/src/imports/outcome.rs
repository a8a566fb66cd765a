//! The result of a preview or a booking, in the same shape for every kind of file.

use prost::Message as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use stockmesh_office_proto::v1::ProductImportPreview;
use stockmesh_tables::{Fault, Matched, Qualifier, Table, csv_field};

use super::columns::{Column, Mapping, is_about_unmapped};

/// Most rows that are shown, by [`State`]. All are counted.
const SHOWN: [usize; 3] = [20, 10, 100];
const MAX_NOTES: usize = 30;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum State {
    /// Would be imported, or was.
    New,
    There,
    Skipped,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Row {
    pub state: State,
    /// 0: no single line of the file.
    pub line: u64,
    /// Empty: the line's cells are shown.
    pub what: String,
    pub why: String,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Outcome {
    counts: [u64; 3],
    shown: [usize; 3],
    pub rows: Vec<Row>,
    /// Some rows are only counted.
    pub is_cut: bool,
    pub notes: Vec<String>,
    /// The mapping that the reader used; `None`: it could not read the table.
    pub mapping: Option<Mapping>,
    pub columns: Vec<Column>,
    /// The file has a format of its own, so its columns can't be mapped.
    pub is_fixed: bool,
    /// Every skipped row with its cause, as CSV; empty: there is none.
    pub skipped_file: String,
    /// Why the run ended early; empty: it did not.
    pub problem: String,
    /// The booked change waits for a second person.
    pub awaits_approval: bool,
    /// Figures of a file of products.
    #[serde(serialize_with = "encode_products", deserialize_with = "decode_products")]
    pub products: Option<ProductImportPreview>,
    #[serde(default)]
    pub statements: Vec<super::statements::Preview>,
    /// The import of products that carries on; empty: none.
    pub import_id: String,
    /// Sites that the launcher is adding.
    #[serde(default)]
    pub new_sites: usize,
}

fn encode_products<S: Serializer>(products: &Option<ProductImportPreview>, to: S) -> Result<S::Ok, S::Error> {
    products.as_ref().map(ProductImportPreview::encode_to_vec).serialize(to)
}

fn decode_products<'a, D: Deserializer<'a>>(from: D) -> Result<Option<ProductImportPreview>, D::Error> {
    Ok(Option::<Vec<u8>>::deserialize(from)?.and_then(|bytes| ProductImportPreview::decode(bytes.as_slice()).ok()))
}

impl Outcome {
    pub fn failed(problem: &str) -> Self {
        Self { problem: problem.to_owned(), ..Self::default() }
    }

    pub fn count(&self, state: State) -> u64 {
        self.counts[state as usize]
    }

    /// Adds an entry that stands for `count` rows.
    pub fn add(&mut self, count: u64, row: Row) {
        let at = row.state as usize;
        self.counts[at] += count;
        self.is_cut |= count > 0 && self.shown[at] == SHOWN[at];
        if count > 0 && self.shown[at] < SHOWN[at] {
            self.shown[at] += 1;
            self.rows.push(row);
        }
    }

    pub fn add_line(&mut self, state: State, line: u64, why: impl Into<String>) {
        self.add(1, Row { state, line, what: String::new(), why: why.into() });
    }

    pub fn add_many(&mut self, state: State, count: u64, what: String, why: impl Into<String>) {
        self.add(count, Row { state, line: 0, what, why: why.into() });
    }

    /// Adds an order or a finance document. A skipped one also goes into the file of skipped rows.
    pub fn add_document(&mut self, state: State, what: String, why: String) {
        if state == State::Skipped {
            if self.skipped_file.is_empty() {
                self.skipped_file.push_str("\u{feff}document,cause\r\n");
            }
            self.skipped_file.push_str(&format!("{},{}\r\n", csv_field(&what), csv_field(&why)));
        }
        self.add_many(state, 1, what, why);
    }

    pub fn note(&mut self, note: String) {
        let has_room = self.notes.len() < MAX_NOTES || Qualifier::is_asked_in(&note);
        if has_room && !is_about_unmapped(&note) && !self.notes.contains(&note) {
            self.notes.push(note);
        }
    }

    /// The notes on unread columns that change the meaning of rows, one on each line.
    pub fn questions(&self) -> Option<String> {
        let asked: Vec<&str> =
            self.notes.iter().map(String::as_str).filter(|note| Qualifier::is_asked_in(note)).collect();
        (!asked.is_empty()).then(|| asked.join("\n"))
    }

    pub fn map(&mut self, columns: &[(&'static str, String)]) {
        // Only Shopify's products have this field.
        self.is_fixed = columns.iter().any(|(field, _)| *field == "handle");
        self.mapping = Some(columns.iter().map(|(field, heading)| ((*field).to_owned(), heading.clone())).collect());
    }

    /// Takes a table's mapping, notes and bad rows. `faults` are in the order of the file.
    pub fn add_table(&mut self, matched: &Matched, faults: &[Fault]) {
        self.map(&matched.columns);
        for note in matched.table.notes().iter().cloned().chain(matched.warnings.iter().map(Fault::to_string)) {
            self.note(note);
        }
        self.add_faults(&matched.table, faults);
    }

    /// Takes a table's bad rows. `faults` are in the order of the file.
    pub fn add_faults(&mut self, table: &Table, faults: &[Fault]) {
        for of_line in faults.chunk_by(|one, next| one.line == next.line) {
            self.add_line(
                State::Skipped,
                of_line[0].line,
                of_line.iter().map(Fault::told).collect::<Vec<_>>().join("; "),
            );
        }
        if !faults.is_empty() {
            self.skipped_file = table.bad_rows(faults);
        }
    }
}

//! Errors in a file, each with its position. All are reported at once.

use std::fmt;

use stockmesh_types::text::abridged;

/// Maximum faults that are printed; the rest are only counted.
const SHOWN: usize = 1_000;

/// One error in a file.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Fault {
    /// Line as an editor counts, or row of a sheet; 0: the file as a whole.
    pub line: u64,
    /// Column, as the file names it; empty: the line as a whole.
    pub column: String,
    /// Description, for people.
    pub message: String,
}

impl Fault {
    /// Creates a fault of a line. Input that the message quotes is shortened, and stays on one line.
    pub fn line(line: u64, message: impl Into<String>) -> Self {
        Self { line, column: String::new(), message: abridged(&message.into()).replace(['\r', '\n'], " ") }
    }

    /// Creates a fault that concerns the whole file.
    pub fn file(message: impl Into<String>) -> Self {
        Self::line(0, message)
    }
}

impl Fault {
    /// The fault, with its column and without its line.
    #[must_use]
    pub fn told(&self) -> String {
        if self.column.is_empty() { self.message.clone() } else { format!("{}: {}", self.column, self.message) }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { line, column, message } = self;
        match (line, column.as_str()) {
            (0, _) => f.write_str(message),
            (_, "") => write!(f, "line {line}: {message}"),
            _ => write!(f, "line {line}, {column}: {message}"),
        }
    }
}

/// Everything that is wrong with a file; never empty.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Faults(pub Vec<Fault>);

impl From<Fault> for Faults {
    fn from(fault: Fault) -> Self {
        Self(vec![fault])
    }
}

impl std::error::Error for Faults {}

impl fmt::Display for Faults {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self(faults) = self;
        if let [only] = faults.as_slice() {
            return only.fmt(f);
        }
        write!(f, "{} problems", faults.len())?;
        for fault in faults.iter().take(SHOWN) {
            write!(f, "\n  {fault}")?;
        }
        match faults.len().saturating_sub(SHOWN) {
            0 => Ok(()),
            more => write!(f, "\n  and {more} more"),
        }
    }
}

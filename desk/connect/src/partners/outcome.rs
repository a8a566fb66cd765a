//! Outcome of a file, derived from the outcomes of its documents.

use kit::store::Connection;
use stockmesh_types::Reject;

use super::Partner;
use super::tables::files::{File, Line, State, put_line, verdict};

/// Longest cause that is kept, characters.
const MAX_WHY: usize = 2_000;

/// Outcome of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Booked {
    pub state: State,
    pub format: String,
    pub why: String,
}

impl Booked {
    pub fn new(state: State, format: &str, why: impl Into<String>) -> Self {
        let why: String = why.into();
        Self { state, format: format.to_owned(), why: why.chars().take(MAX_WHY).collect() }
    }
}

/// Stores a file's documents, and returns the file's outcome.
pub async fn keep_lines(partner: &Partner, file: &File, format: &str, lines: Vec<Line>) -> Result<Booked, Reject> {
    let number = file.number;
    let keep = move |connection: &Connection| {
        lines.iter().try_for_each(|line| put_line(connection, number, line))?;
        Ok(verdict(connection, number)?)
    };
    let (state, why) = partner.desk.writer.run(keep).await?;
    Ok(Booked::new(state, format, why))
}

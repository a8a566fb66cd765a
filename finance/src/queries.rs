//! Sample queries over the views of the books' file, as data: `queries.sql`.

use std::sync::LazyLock;

use crate::store::{Cell, Reader, StoreError};

/// A query that people ask by name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Query {
    /// `trial-balance`.
    pub name: &'static str,
    /// Title.
    pub title: &'static str,
    /// SQL.
    pub sql: &'static str,
}

/// Every query, in the order of the file: a comment `-- name: title`, and the statement below it.
pub static QUERIES: LazyLock<Vec<Query>> = LazyLock::new(|| {
    let text = include_str!("queries.sql");
    text.split("\n\n")
        .filter_map(|part| {
            let (comment, sql) = part.trim().split_once('\n')?;
            let (name, title) = comment.strip_prefix("-- ")?.split_once(": ")?;
            (!name.contains(' ')).then_some(Query { name, title, sql })
        })
        .collect()
});

/// Names of columns, and rows.
pub type Answer = (Vec<String>, Vec<Vec<Cell>>);

/// Runs a read-only statement on a snapshot of the books.
///
/// # Errors
/// Errors of SQLite, also for a statement that would write.
pub fn run(reader: &Reader, sql: &str) -> Result<Answer, StoreError> {
    reader.snapshot(|reader| reader.ask(sql))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_statement_of_the_file_has_a_name_of_its_own() {
        let statements = include_str!("queries.sql").matches(";\n").count();
        let names: BTreeSet<_> = QUERIES.iter().map(|query| query.name).collect();
        assert_eq!((names.len(), QUERIES.len()), (statements, statements));
        assert!(QUERIES.iter().all(|query| query.sql.starts_with("SELECT") && query.sql.ends_with(';')));
    }
}

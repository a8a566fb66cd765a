//! Read-only queries on the books' file: named sample queries, or the user's own SQL.

use std::path::Path;
use std::process::ExitCode;

use serde_json::{Map, Value, json};
use stockmesh_service::output::{OutputFormat, Table, print};

use super::{refused, usage};
use crate::queries::{QUERIES, run};
use crate::store::{Cell, open_reader};

fn text(cell: &Cell) -> String {
    match cell {
        Cell::Null => String::new(),
        Cell::Integer(integer) => integer.to_string(),
        Cell::Real(real) => real.to_string(),
        Cell::Text(text) => text.clone(),
    }
}

fn value(cell: Cell) -> Value {
    match cell {
        Cell::Null => Value::Null,
        Cell::Integer(integer) => json!(integer),
        Cell::Real(real) => json!(real),
        Cell::Text(text) => json!(text),
    }
}

fn list(output: OutputFormat) -> ExitCode {
    let mut table = Table::new(&["query", "answers"]);
    for query in QUERIES.iter() {
        table.push(vec![query.name.to_owned(), query.title.to_owned()]);
    }
    let rows: Vec<Value> =
        QUERIES.iter().map(|one| json!({ "name": one.name, "title": one.title, "sql": one.sql })).collect();
    print(output, &table, &json!({ "queries": rows }));
    ExitCode::SUCCESS
}

/// Runs a sample query or a statement; without either, lists the samples.
pub(super) fn query(path: Option<&Path>, name: Option<&str>, sql: Option<&str>, output: OutputFormat) -> ExitCode {
    let sql = match (name, sql) {
        (None, None) => return list(output),
        (_, Some(sql)) => sql,
        (Some(name), None) => match QUERIES.iter().find(|query| query.name == name) {
            Some(query) => query.sql,
            None => return usage(output, &format!("there is no query {name:?}: `stockmesh-finance query` lists them")),
        },
    };
    let Some(path) = path else { return usage(output, &"give --data-dir or --config") };
    let (columns, rows) = match open_reader(path).and_then(|reader| run(&reader, sql)) {
        Ok(answer) => answer,
        Err(error) => return refused(output, &error),
    };
    let mut table = Table::new(&columns.iter().map(String::as_str).collect::<Vec<_>>());
    let mut values = Vec::with_capacity(rows.len());
    for row in rows {
        table.push(row.iter().map(text).collect());
        let fields: Map<String, Value> = columns.iter().cloned().zip(row.into_iter().map(value)).collect();
        values.push(Value::Object(fields));
    }
    print(output, &table, &json!({ "rows": values }));
    ExitCode::SUCCESS
}

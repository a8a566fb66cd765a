//! Lines of output that several verbs share.

use std::path::Path;

use serde_json::json;
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::say;

pub(super) fn exported(output: OutputFormat, out: &Path, bytes: u64) {
    let file = out.display().to_string();
    let table = Table::new(&["file", "bytes"]).row(vec![file.clone(), bytes.to_string()]);
    print(output, &table, &json!({ "file": file, "bytes": bytes }));
}

/// Formats a time for people. An invalid time is shown as its number.
pub(super) fn time(time_ms: i64) -> String {
    stockmesh_service::moment::text(time_ms)
}

/// A line for people below a table.
pub(super) fn note(output: OutputFormat, text: &str) {
    if output == OutputFormat::Table {
        say!("{text}");
    }
}

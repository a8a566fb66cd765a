//! Logs: to standard error, as text or JSON lines, filtered by `RUST_LOG`.
//!
//! An event is one line, even if it contains user-supplied text. Lines name no customers, and no amounts that they owe.
//!
//! ERROR means that a person must act now, WARN that a person should look soon. INFO is the normal course of operation.

use std::io::IsTerminal;

use clap::ValueEnum;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::field::MakeExt;
use tracing_subscriber::fmt::FormatFields;
use tracing_subscriber::fmt::format::debug_fn;

use crate::text;

/// Default filter, which suppresses the events of libraries. Code that uses SSH logs SSH failures itself.
const FILTER: &str = "info,h2=warn,hyper=warn,tonic=warn,sled=warn,raft=warn,raft_engine=warn,russh=off,russh_sftp=off";

/// Form of log lines (`--log-format`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum LogFormat {
    /// For people.
    #[default]
    Text,
    /// One JSON object in each line.
    Json,
}

/// Starts logging. A second call in the same process does nothing.
pub fn init(json: bool) {
    let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new(FILTER));
    let builder = tracing_subscriber::fmt().with_env_filter(filter).with_writer(std::io::stderr);
    // It fails only when a logger is there already, which then is the one that was asked for first.
    let _ = if json {
        builder.json().flatten_event(true).try_init()
    } else {
        builder.fmt_fields(fields()).with_ansi(std::io::stderr().is_terminal()).try_init()
    };
}

/// Formats the message and `name=value` fields, without line breaks or terminal control characters.
fn fields() -> impl for<'writer> FormatFields<'writer> + Send + Sync + 'static {
    let field = debug_fn(|writer, field, value| {
        let value = format!("{value:?}");
        match field.name() {
            "message" => write!(writer, "{}", text::line(&value)),
            name => write!(writer, "{name}={}", text::line(&value)),
        }
    });
    field.delimited(" ")
}

#[cfg(test)]
mod tests {
    use std::io::Write;
    use std::sync::{Arc, Mutex};

    use super::*;

    #[derive(Clone, Default)]
    struct Page(Arc<Mutex<Vec<u8>>>);

    impl Write for Page {
        fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
            self.0.lock().unwrap().write(bytes)
        }

        fn flush(&mut self) -> std::io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn an_event_is_one_line_whatever_people_wrote() {
        let page = Page::default();
        let writer = page.clone();
        let log = tracing_subscriber::fmt()
            .fmt_fields(fields())
            .with_ansi(false)
            .without_time()
            .with_writer(move || writer.clone())
            .finish();
        tracing::subscriber::with_default(log, || {
            let reason = "late\r\nERROR stockmesh: \u{1b}[31mfire\u{202e}";
            tracing::info!(units = 3, order = "A", %reason, "held: {reason}");
        });
        let page = String::from_utf8(page.0.lock().unwrap().clone()).unwrap();
        let shown = r"late\r\nERROR stockmesh: \u{1b}[31mfire\u{202e}";
        assert!(page.ends_with(&format!("held: {shown} units=3 order=\"A\" reason={shown}\n")), "{page:?}");
        assert_eq!(page.lines().count(), 1, "{page:?}");
    }
}

//! Forwards raft-rs's slog lines to `tracing`, with their fields.

use std::fmt::{self, Arguments};

use slog::{Drain, KV, Key, Level, OwnedKVList, Record, Serializer};

/// The logger of one replica.
pub(super) fn logger(replica: u64) -> slog::Logger {
    slog::Logger::root(ToTracing.fuse(), slog::o!("replica" => replica))
}

struct ToTracing;

struct Fields<'a, 'b>(&'a mut fmt::Formatter<'b>);

impl Serializer for Fields<'_, '_> {
    fn emit_arguments(&mut self, key: Key, value: &Arguments<'_>) -> slog::Result {
        write!(self.0, " {key}={value}").map_err(slog::Error::from)
    }
}

impl Drain for ToTracing {
    type Ok = ();
    type Err = slog::Error;

    fn log(&self, record: &Record<'_>, values: &OwnedKVList) -> Result<(), slog::Error> {
        // Formatted only if the line is kept: debug builds of raft-rs log each message with its entries, which took a leader minutes.
        let fields = fmt::from_fn(|formatter| {
            let mut fields = Fields(formatter);
            values
                .serialize(record, &mut fields)
                .and_then(|()| record.kv().serialize(record, &mut fields))
                .map_err(|_| fmt::Error)
        });
        let message = record.msg();
        // Elections and refused votes are Raft's everyday life; what an operator must look at, the driver says itself.
        match record.level() {
            Level::Critical | Level::Error => tracing::error!(target: "raft", "{message}{fields}"),
            Level::Warning | Level::Info => tracing::debug!(target: "raft", "{message}{fields}"),
            Level::Debug | Level::Trace => tracing::trace!(target: "raft", "{message}{fields}"),
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use tracing::subscriber::{NoSubscriber, with_default};

    #[test]
    fn fields_of_a_dropped_line_are_not_formatted() {
        let formatted = Cell::new(false);
        let field = std::fmt::from_fn(|_| {
            formatted.set(true);
            Ok(())
        });
        with_default(NoSubscriber::new(), || slog::info!(super::logger(1), "sending"; "message" => %field));
        assert!(!formatted.get());
    }
}

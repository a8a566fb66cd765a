//! Generates request ids for clients, and defines the arguments of subcommands that change something. Ids are UUIDv7, so that a service can tell
//! their age.

use std::sync::{Mutex, PoisonError};

/// Ids that this process generated, written as the command-line options that pass them.
static DRAWN: Mutex<Vec<String>> = Mutex::new(Vec::new());

/// A fresh id. Keep it for as long as the request is repeated: the id is what makes repeats safe.
#[must_use]
pub fn new_request_id() -> String {
    uuid::Uuid::now_v7().to_string()
}

/// Generates an id for a command line that omits `option`. The id is kept for the error message that explains how to repeat the command: without the
/// id, a repeat would be a second request.
#[must_use]
pub fn drawn_for(option: &str) -> String {
    let id = new_request_id();
    DRAWN.lock().unwrap_or_else(PoisonError::into_inner).push(format!("{option} {id}"));
    id
}

/// A request that changes something.
#[derive(clap::Args, Clone, Debug)]
// Command lines flatten it into arguments of the same name.
#[group(skip)]
pub struct Once {
    /// Id of the request, a UUIDv7: a repeat with the same id takes effect once [default: a fresh one]
    #[arg(long, value_name = "UUID")]
    request_id: Option<String>,
}

impl Once {
    /// The id that was given, or a fresh one.
    #[must_use]
    pub fn id(&self) -> String {
        self.request_id.clone().unwrap_or_else(|| drawn_for("--request-id"))
    }
}

/// Returns the options that repeat this command line as the same request; empty: no id was generated.
#[must_use]
pub fn drawn_options() -> String {
    DRAWN.lock().unwrap_or_else(PoisonError::into_inner).join(" ")
}

#[cfg(test)]
mod tests {
    use stockmesh_types::RequestId;

    #[test]
    fn ids_are_fresh_and_what_services_take() {
        let (first, second) = (super::new_request_id(), super::new_request_id());
        assert_ne!(first, second);
        RequestId::new(&first).expect("a UUIDv7");
    }
}

//! Shows the words for [references](stockmesh_service::notes) on all pages, in exports, and in JSON and gRPC answers.
//!
//! Must not know: who typed the words, or when they are erased.

use std::collections::BTreeSet;
use std::fmt;

use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;
use stockmesh_service::notes::{self, NoteSource, Words};

use crate::readers::Readers;
use crate::store::{Connection, StoreError, params};

/// The stored words of some references. Erased ones are empty.
pub fn words(connection: &Connection, references: impl IntoIterator<Item = String>) -> Result<Words, StoreError> {
    let mut found = Words::new();
    for reference in references {
        let text: Option<String> =
            connection.optional("SELECT text FROM remark WHERE reference = ?1", params![reference])?;
        found.extend(text.map(|text| (reference, text)));
    }
    Ok(found)
}

/// The desk as a source of words.
#[derive(Clone)]
pub struct Notes(pub Readers);

impl fmt::Debug for Notes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Notes")
    }
}

impl NoteSource for Notes {
    async fn words(&self, references: BTreeSet<String>) -> Words {
        // The call has taken effect, so nothing may refuse it now.
        let read = self.0.read(move |connection| Ok(words(connection, references)?)).await;
        read.inspect_err(|error| tracing::warn!(%error, "an answer lacks its notes")).unwrap_or_default()
    }
}

pub(crate) async fn show(State(source): State<Notes>, request: Request, next: Next) -> Response {
    let path = request.uri().path().to_owned();
    notes::show(source, path, next.run(request).await).await
}

//! Shared arguments of commands that submit, list or decide on documents: request id, person, decision.

use stockmesh_service::request;

/// A request that changes something.
#[derive(clap::Args, Clone, Debug)]
pub(super) struct Once {
    #[command(flatten)]
    request: request::Once,
    /// Person; only under --insecure-dev, where no certificate names one
    #[arg(long, default_value = "", value_name = "NAME")]
    pub person: String,
}

impl Once {
    /// The request's id.
    pub fn id(&self) -> String {
        self.request.id()
    }
}

/// Paging of a list.
#[derive(clap::Args, Clone, Debug)]
pub(super) struct Listing {
    /// At most this many
    #[arg(long, default_value_t = 1_000)]
    pub limit: usize,
    /// Go on after the page that gave this token
    #[arg(long, default_value = "", value_name = "TOKEN")]
    pub page_token: String,
}

/// A second person's approval of a document.
#[derive(clap::Args, Clone, Debug)]
pub(super) struct Approval {
    /// Id of the document
    pub id: String,
    /// Note, kept with the document
    #[arg(long, default_value = "")]
    pub note: String,
    #[command(flatten)]
    pub once: Once,
}

/// A decision on a document that requires a reason.
#[derive(clap::Args, Clone, Debug)]
pub(super) struct Reasoned {
    /// Id of the document
    pub id: String,
    /// Reason, kept with the document
    // Command lines of this service named it `--reason` first; the others say `--note`.
    #[arg(long = "note", alias = "reason", value_name = "TEXT")]
    pub reason: String,
    #[command(flatten)]
    pub once: Once,
}

//! `messages show`: the text of a kind of message to customers.

use stockmesh_proto::desk::v1::ListMessageTextsRequest;
use stockmesh_proto::desk::v1::message_service_client::MessageServiceClient;
use stockmesh_service::output::{OutputFormat, print_document};
use stockmesh_service::status::to_status;
use stockmesh_service::{Cluster, ask, hint};
use stockmesh_types::{Reason, Reject};

use super::{Failure, VERBS};

#[derive(clap::Subcommand, Clone, Debug)]
pub(super) enum MessagesCommand {
    /// The text of a kind, with its placeholders
    Show {
        /// Kind, as `messages list` shows them
        kind: String,
    },
}

pub(super) async fn call(cluster: &Cluster, command: MessagesCommand, output: OutputFormat) -> Result<(), Failure> {
    let MessagesCommand::Show { kind } = command;
    let texts = ask!(cluster, MessageServiceClient, list_message_texts, ListMessageTextsRequest {})?.texts;
    let Some(text) = texts.iter().find(|text| text.kind == kind) else {
        let message = format!("there are no messages of the kind {kind:?}: `messages list` shows the kinds");
        return Err(to_status(&Reject::new(Reason::UnknownMessage, message).field("kind")).into());
    };
    if output == OutputFormat::Json {
        return VERBS.show("message text", text, output);
    }
    hint!("subject: {}", text.subject);
    hint!("placeholders: {{{}}}", text.placeholders.join("}, {"));
    print_document(&format!("{}\n", text.text));
    Ok(())
}

//! `messages`: texts of messages to customers, and the outcome of each message.

use std::path::PathBuf;

use serde_json::json;
use stockmesh_proto::desk::v1::message_service_client::MessageServiceClient;
use stockmesh_proto::desk::v1::{
    CustomerMessage, ListCustomerMessagesRequest, ListMessageTextsRequest, MessageText, PreviewMessageRequest,
    RepeatCustomerMessageRequest, ReplaceOrderLinkRequest, SetMessageTextRequest, SwitchMessagesRequest,
    TestMailRequest,
};
use stockmesh_service::output::{OutputFormat, Table, print, print_document};
use stockmesh_service::status::to_status;
use stockmesh_service::{Cluster, ask, hint, moment};
use stockmesh_types::{Reason, Reject};

use super::client::Failure;

/// Commands for messages to customers
#[derive(clap::Subcommand, Clone, Debug)]
pub(super) enum MessagesCommand {
    /// Kinds of messages, and whether they are sent
    List,
    /// The text of a kind, with its placeholders
    Show {
        /// Kind, as `messages list` shows them
        kind: String,
    },
    /// Write the text of a kind
    Write {
        /// Kind
        kind: String,
        /// Subject, with placeholders such as {order}
        #[arg(long)]
        subject: String,
        /// File with the text
        text: PathBuf,
    },
    /// Restore the built-in text
    Reset {
        /// Kind
        kind: String,
    },
    /// Send messages of a kind from now on
    On {
        /// Kind
        kind: String,
    },
    /// Send no more messages of a kind
    Off {
        /// Kind
        kind: String,
    },
    /// Preview a message for a sample customer
    Preview {
        /// Kind
        kind: String,
        /// The HTML part
        #[arg(long)]
        html: bool,
    },
    /// Messages that were written, the latest first
    Sent {
        /// Only messages of this order
        #[arg(long, default_value = "", hide_default_value = true)]
        order: String,
        /// Only messages that were not sent
        #[arg(long)]
        unsent: bool,
        /// At most this many
        #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(i32).range(1..=1_000))]
        limit: i32,
        /// Continue after the page that returned this token
        #[arg(long, default_value = "", hide_default_value = true, value_name = "TOKEN")]
        page_token: String,
    },
    /// Resend a message to the customer's current address
    Repeat {
        /// Number of the message
        number: u64,
    },
    /// Revoke a leaked link to the customer's order page, and send the customer a new link
    Link {
        /// Order
        order: String,
    },
    /// Send a test mail at once
    Test {
        /// Address
        #[arg(value_name = "ADDRESS")]
        to: String,
    },
}

fn texts(output: OutputFormat, texts: &[MessageText]) {
    let mut table = Table::new(&["kind", "sent", "subject", "text"]);
    for MessageText { kind, on, subject, usual, .. } in texts {
        let (on, whose) = (if *on { "yes" } else { "no" }, if *usual { "usual" } else { "own" });
        table.push(vec![kind.clone(), on.to_owned(), subject.clone(), whose.to_owned()]);
    }
    print(output, &table, &json!(texts));
}

fn messages(output: OutputFormat, messages: &[CustomerMessage], next_page_token: &str) {
    let mut table = Table::new(&["number", "order", "kind", "written", "state", "tries", "trouble"]);
    for of in messages {
        table.push(vec![
            of.number.to_string(),
            of.order_id.clone(),
            of.kind.clone(),
            moment::text(of.created_time_ms),
            of.state.clone(),
            of.tries.to_string(),
            of.trouble.clone(),
        ]);
    }
    print(output, &table, &json!({ "messages": messages, "next_page_token": next_page_token }));
    if output == OutputFormat::Table && !next_page_token.is_empty() {
        hint!("more: --page-token {next_page_token}");
    }
}

async fn set(cluster: &Cluster, request: &SetMessageTextRequest, output: OutputFormat) -> Result<(), Failure> {
    let ask = |channel| async move { MessageServiceClient::new(channel).set_message_text(request.clone()).await };
    texts(output, cluster.call(ask).await?.text.as_slice());
    Ok(())
}

async fn switch(cluster: &Cluster, kind: String, on: bool, output: OutputFormat) -> Result<(), Failure> {
    let request = SwitchMessagesRequest { kind, on };
    texts(output, ask!(cluster, MessageServiceClient, switch_messages, request)?.text.as_slice());
    Ok(())
}

async fn all(cluster: &Cluster) -> Result<Vec<MessageText>, Failure> {
    let ask = |channel| async move {
        MessageServiceClient::new(channel).list_message_texts(ListMessageTextsRequest {}).await
    };
    Ok(cluster.call(ask).await?.texts)
}

pub(super) async fn call(cluster: &Cluster, command: MessagesCommand, output: OutputFormat) -> Result<(), Failure> {
    match command {
        MessagesCommand::List => texts(output, &all(cluster).await?),
        MessagesCommand::Show { kind } => {
            let mut found = all(cluster).await?;
            found.retain(|text| text.kind == kind);
            if found.is_empty() {
                let message = format!("there are no messages of the kind {kind:?}: `messages list` shows the kinds");
                return Err(to_status(&Reject::new(Reason::UnknownMessage, message).field("kind")).into());
            }
            let Some(text) = found.first().filter(|_| output != OutputFormat::Json) else {
                texts(output, &found);
                return Ok(());
            };
            hint!("subject: {}", text.subject);
            hint!("placeholders: {{{}}}", text.placeholders.join("}, {"));
            print_document(&format!("{}\n", text.text));
        }
        MessagesCommand::Write { kind, subject, text } => {
            let read = std::fs::read_to_string(&text);
            let text = read.map_err(|error| Failure::other(format!("{}: {error}", text.display())))?;
            set(cluster, &SetMessageTextRequest { kind, subject, text }, output).await?;
        }
        MessagesCommand::Reset { kind } => {
            set(cluster, &SetMessageTextRequest { kind, ..SetMessageTextRequest::default() }, output).await?;
        }
        MessagesCommand::On { kind } => switch(cluster, kind, true, output).await?,
        MessagesCommand::Off { kind } => switch(cluster, kind, false, output).await?,
        MessagesCommand::Preview { kind, html } => {
            let request = PreviewMessageRequest { kind, ..PreviewMessageRequest::default() };
            let answer = ask!(cluster, MessageServiceClient, preview_message, request)?;
            if output == OutputFormat::Json {
                let value = json!({ "subject": answer.subject, "text": answer.text, "html": answer.html });
                print(output, &Table::new(&[]), &value);
            } else {
                hint!("subject: {}", answer.subject);
                print_document(if html { &answer.html } else { &answer.text });
            }
        }
        MessagesCommand::Sent { order, unsent, limit, page_token } => {
            let request = &ListCustomerMessagesRequest { order_id: order, unsent, page_size: limit, page_token };
            let ask = |channel| async move {
                MessageServiceClient::new(channel).list_customer_messages(request.clone()).await
            };
            let answer = cluster.call(ask).await?;
            messages(output, &answer.messages, &answer.next_page_token);
        }
        MessagesCommand::Repeat { number } => {
            let request = RepeatCustomerMessageRequest { number };
            let message = ask!(cluster, MessageServiceClient, repeat_customer_message, request)?.message;
            messages(output, message.as_slice(), "");
        }
        MessagesCommand::Link { order } => {
            let request = ReplaceOrderLinkRequest { order_id: order };
            let message = ask!(cluster, MessageServiceClient, replace_order_link, request)?.message;
            if message.is_none() {
                hint!("the old link is dead. Nobody is told: messages of the kind `linked` are switched off");
            }
            messages(output, message.as_slice(), "");
        }
        MessagesCommand::Test { to } => {
            let request = TestMailRequest { address: to };
            let answer = ask!(cluster, MessageServiceClient, test_mail, request)?;
            let table = Table::new(&["taken", "message id"]).row(vec!["yes".to_owned(), answer.message_id.clone()]);
            print(output, &table, &json!({ "message_id": answer.message_id }));
        }
    }
    Ok(())
}

//! `webhook`: endpoints of other systems that events are sent to.

use serde_json::json;
use stockmesh_proto::desk::v1::webhook_service_client::WebhookServiceClient;
use stockmesh_proto::desk::v1::{
    CreateWebhookRequest, DeleteWebhookRequest, GetWebhookRequest, ListWebhooksRequest, ReplayWebhookRequest,
    RotateWebhookSecretRequest, TestWebhookRequest, Webhook,
};
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::{Cluster, ask, hint, moment};

use super::client::Failure;

/// Commands for endpoints
#[derive(clap::Subcommand, Clone, Debug)]
pub(super) enum WebhookCommand {
    /// Send events to an address from now on; prints the secret that signatures are checked with
    Add {
        /// Name of the endpoint
        id: String,
        /// Address, with https
        url: String,
        /// Type of events that it gets, such as shipment.dispatched; may be repeated [default: all]
        #[arg(long = "type", value_name = "TYPE")]
        types: Vec<String>,
        /// Also events since this time
        #[arg(long, value_name = moment::FORMS, value_parser = moment::parse_ms, default_value = "0", hide_default_value = true)]
        since: i64,
    },
    /// All endpoints
    List,
    /// One endpoint, with the events that it refused
    Show {
        /// Name
        id: String,
    },
    /// Send a test event, and show the answer
    Test {
        /// Name
        id: String,
    },
    /// Resend events from a given point, or resume after a pause
    Replay {
        /// Name
        id: String,
        /// Events since this time [default: from where delivery stopped]
        #[arg(long, value_name = moment::FORMS, value_parser = moment::parse_ms, default_value = "0", hide_default_value = true)]
        since: i64,
        /// Events after this cursor
        #[arg(long, default_value = "", hide_default_value = true, value_name = "CURSOR", conflicts_with = "since")]
        after: String,
    },
    /// Give an endpoint a new secret; the old secret also signs for another 24 hours
    Rotate {
        /// Name
        id: String,
    },
    /// Send no more events to an endpoint, and forget it
    Remove {
        /// Name
        id: String,
    },
}

fn show(output: OutputFormat, webhooks: &[Webhook]) {
    let mut table = Table::new(&["endpoint", "address", "state", "waiting", "last taken", "trouble"]);
    for of in webhooks {
        let taken = if of.delivered_time_ms > 0 { moment::text(of.delivered_time_ms) } else { String::new() };
        let (id, url, state) = (of.webhook_id.clone(), of.url.clone(), of.state.clone());
        table.push(vec![id, url, state, of.waiting.to_string(), taken, of.trouble.clone()]);
    }
    print(output, &table, &json!(webhooks));
}

/// A secret is shown once.
fn show_secret(output: OutputFormat, id: &str, secret: &str) {
    if output != OutputFormat::Json {
        hint!("its secret, shown this once:");
    }
    let table = Table::new(&["endpoint", "secret"]).row(vec![id.to_owned(), secret.to_owned()]);
    print(output, &table, &json!({ "webhook_id": id, "secret": secret }));
}

pub(super) async fn call(cluster: &Cluster, command: WebhookCommand, output: OutputFormat) -> Result<(), Failure> {
    match command {
        WebhookCommand::Add { id, url, types, since } => {
            let request = CreateWebhookRequest { webhook_id: id, url, types, since_time_ms: since };
            let answer = ask!(cluster, WebhookServiceClient, create_webhook, request)?;
            show_secret(output, &request.webhook_id, &answer.secret);
        }
        WebhookCommand::List => {
            show(output, &ask!(cluster, WebhookServiceClient, list_webhooks, ListWebhooksRequest {})?.webhooks);
        }
        WebhookCommand::Show { id } => {
            let request = GetWebhookRequest { webhook_id: id };
            let webhook = ask!(cluster, WebhookServiceClient, get_webhook, request)?.webhook.unwrap_or_default();
            show(output, std::slice::from_ref(&webhook));
            if output == OutputFormat::Table && !webhook.late.is_empty() {
                let mut table = Table::new(&["event", "type", "tries", "next try"]);
                for late in &webhook.late {
                    let (event, kind) = (late.event_id.clone(), late.r#type.clone());
                    table.push(vec![event, kind, late.tries.to_string(), moment::text(late.next_time_ms)]);
                }
                print(output, &table, &json!(null));
            }
        }
        WebhookCommand::Test { id } => {
            let request = TestWebhookRequest { webhook_id: id };
            let answer = ask!(cluster, WebhookServiceClient, test_webhook, request)?;
            let taken = if answer.delivered { "yes" } else { "no" }.to_owned();
            let table = Table::new(&["taken", "status", "milliseconds", "trouble"]);
            let row = vec![taken, answer.status.to_string(), answer.took_ms.to_string(), answer.trouble.clone()];
            let value = json!({
                "delivered": answer.delivered, "status": answer.status, "took_ms": answer.took_ms, "trouble": answer.trouble,
            });
            print(output, &table.row(row), &value);
        }
        WebhookCommand::Replay { id, since, after } => {
            let request = ReplayWebhookRequest { webhook_id: id, after, since_time_ms: since };
            show(output, ask!(cluster, WebhookServiceClient, replay_webhook, request)?.webhook.as_slice());
        }
        WebhookCommand::Rotate { id } => {
            let request = RotateWebhookSecretRequest { webhook_id: id };
            let answer = ask!(cluster, WebhookServiceClient, rotate_webhook_secret, request)?;
            show_secret(output, &request.webhook_id, &answer.secret);
        }
        WebhookCommand::Remove { id } => {
            let request = DeleteWebhookRequest { webhook_id: id };
            ask!(cluster, WebhookServiceClient, delete_webhook, request)?;
            let table = Table::new(&["removed"]).row(vec![request.webhook_id.clone()]);
            print(output, &table, &json!({ "removed": request.webhook_id }));
        }
    }
    Ok(())
}

//! `alert`: exceptions of all services, and people who get them by mail.

use serde_json::json;
use stockmesh_proto::desk::v1::alert_service_client::AlertServiceClient;
use stockmesh_proto::desk::v1::{
    Alert, DeleteAlertRequest, ListAlertsRequest, ListOpenExceptionsRequest, OpenException, SetAlertRequest,
};
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::{Cluster, ask, moment};

use super::client::Failure;

/// Commands for alerts
#[derive(clap::Subcommand, Clone, Debug)]
pub(super) enum AlertCommand {
    /// Mail exceptions to someone, replacing any alert of this name
    ///
    /// Example: alert set leeds leeds@shop.example --owner "store manager" --node store-1 --daily 07:00
    Set {
        /// Name
        id: String,
        /// E-mail address
        #[arg(value_name = "ADDRESS")]
        to: String,
        /// Only exceptions for this role, such as "customer service"; may be repeated
        #[arg(long = "owner", value_name = "ROLE")]
        owners: Vec<String>,
        /// Only exceptions with this code, such as PROMISE_BROKEN; may be repeated
        ///
        /// APPROVAL_WAITING, with --owner and --daily, counts the approvals that these roles may decide
        #[arg(long = "code", value_name = "CODE")]
        codes: Vec<String>,
        /// Only exceptions of this node
        #[arg(long, default_value = "", hide_default_value = true)]
        node: String,
        /// Mail a list of all open exceptions daily at this time [default: each exception at once]
        #[arg(long, default_value = "", hide_default_value = true, value_name = "HH:MM")]
        daily: String,
    },
    /// List the open exceptions of all services
    ///
    /// Example: alert open --owner "AP clerk"
    Open {
        /// Only exceptions for this role
        #[arg(long, default_value = "", hide_default_value = true, value_name = "ROLE")]
        owner: String,
        /// Only exceptions with this code, such as PROMISE_BROKEN
        #[arg(long, default_value = "", hide_default_value = true, value_name = "CODE")]
        code: String,
        /// Only exceptions of this node
        #[arg(long, default_value = "", hide_default_value = true)]
        node: String,
    },
    /// List everyone who gets exceptions
    List,
    /// Stop mailing exceptions to someone
    Remove {
        /// Name
        id: String,
    },
}

fn show(output: OutputFormat, alerts: &[Alert]) {
    let mut table = Table::new(&["name", "address", "for", "codes", "node", "when"]);
    for Alert { alert_id, address, owners, codes, node, daily } in alerts {
        let when = if daily.is_empty() { "at once".to_owned() } else { format!("daily at {daily}") };
        let (owners, codes) = (owners.join(", "), codes.join(", "));
        table.push(vec![alert_id.clone(), address.clone(), owners, codes, node.clone(), when]);
    }
    print(output, &table, &json!(alerts));
}

fn show_open(output: OutputFormat, open: &[OpenException]) {
    let mut table = Table::new(&["since", "severity", "code", "for", "node", "order", "what"]);
    for OpenException { severity, code, owner, node, order_id, text, raised_time_ms, .. } in open {
        let since = moment::text(*raised_time_ms);
        table.push([&since, severity, code, owner, node, order_id, text].map(String::clone).to_vec());
    }
    print(output, &table, &json!(open));
}

async fn open(cluster: &Cluster, wanted: ListOpenExceptionsRequest) -> Result<Vec<OpenException>, Failure> {
    let (mut all, mut request) = (Vec::new(), wanted);
    loop {
        let asked = &request;
        let ask = |channel| async move { AlertServiceClient::new(channel).list_open_exceptions(asked.clone()).await };
        let page = cluster.call(ask).await?;
        all.extend(page.exceptions);
        if page.next_page_token.is_empty() {
            return Ok(all);
        }
        request.page_token = page.next_page_token;
    }
}

pub(super) async fn call(cluster: &Cluster, command: AlertCommand, output: OutputFormat) -> Result<(), Failure> {
    match command {
        AlertCommand::Set { id, to, owners, codes, node, daily } => {
            let alert = Alert { alert_id: id, address: to, owners, codes, node, daily };
            let request = SetAlertRequest { alert: Some(alert) };
            show(output, ask!(cluster, AlertServiceClient, set_alert, request)?.alert.as_slice());
        }
        AlertCommand::Open { owner, code, node } => {
            let wanted = ListOpenExceptionsRequest { page_size: 1_000, page_token: String::new(), owner, code, node };
            show_open(output, &open(cluster, wanted).await?);
        }
        AlertCommand::List => {
            show(output, &ask!(cluster, AlertServiceClient, list_alerts, ListAlertsRequest {})?.alerts);
        }
        AlertCommand::Remove { id } => {
            let request = DeleteAlertRequest { alert_id: id };
            ask!(cluster, AlertServiceClient, delete_alert, request)?;
            let table = Table::new(&["removed"]).row(vec![request.alert_id.clone()]);
            print(output, &table, &json!({ "removed": request.alert_id }));
        }
    }
    Ok(())
}

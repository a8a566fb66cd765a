//! The connection from client verbs to a node. It sends one request at a time, and retries with the same id until the request is answered.
//!
//! Must not know: the meaning of a verb.

use serde_json::{Value, json};
use stockmesh_proto::node::v1::node_service_client::NodeServiceClient;
use stockmesh_proto::node::v1::{
    GetNodeStatusRequest, ListHostedNodesRequest, ListStockResponse, ListTasksRequest, ListTasksResponse, StockLevel,
    Task,
};
use stockmesh_service::output::{OutputFormat, print_json};
use stockmesh_service::program::CallFlags;
use stockmesh_service::status::known_reason;
use stockmesh_service::{Cluster, ask, hint, say};
use stockmesh_types::{Grade, NodeId, PrincipalKind, Reason, RejectKind};
use stockmesh_verbs::Invocation;
use tonic::Status;

use super::args::Target;
use super::lines::stock_key;
use super::{Failure, VERBS};

/// The node's refusal of a request's content. Any other failure stays one: it would hit the next request too.
pub(crate) fn refusal(failure: Failure) -> Result<(Box<Status>, Reason), Failure> {
    use RejectKind::{PermissionDenied, ResourceExhausted, Unavailable};
    let Failure::Status(status) = failure else { return Err(failure) };
    match known_reason(&status) {
        Some(reason) if !matches!(reason.kind(), Unavailable | ResourceExhausted | PermissionDenied) => {
            Ok((status, reason))
        }
        _ => Err(Failure::Status(status)),
    }
}

/// A connection to a node.
pub(crate) struct Client {
    pub(crate) cluster: Cluster,
    node: Option<NodeId>,
    pub(crate) output: OutputFormat,
}

/// The entries of all pages of a list.
macro_rules! pages {
    ($client:expr, $service:ident, $method:ident, $request:expr, $entries:ident) => {{
        let mut request = $request;
        request.page_size = 1_000;
        let mut all = Vec::new();
        loop {
            let page = ask!($client.cluster, $service, $method, request)?;
            all.extend(page.$entries);
            if page.next_page_token.is_empty() {
                break all;
            }
            request.page_token = page.next_page_token;
        }
    }};
}
pub(super) use pages;

impl Client {
    pub(crate) fn new(target: Target, call: &CallFlags) -> Result<Self, Failure> {
        let Target { address, node } = target;
        Ok(Self { cluster: call.cluster(PrincipalKind::Node, vec![address])?, node, output: call.output })
    }

    /// The target node: the named node, or the process's only node.
    pub(crate) async fn node(&self) -> Result<String, Failure> {
        if let Some(node) = &self.node {
            return Ok(node.to_string());
        }
        let hosted = ask!(self.cluster, NodeServiceClient, list_hosted_nodes, ListHostedNodesRequest {})?.nodes;
        match hosted.as_slice() {
            [only] => Ok(only.clone()),
            several => Err(Failure::Usage(format!("say which node with --node: {}", several.join(", ")))),
        }
    }

    /// Sends a row's request to the target node. Its item may be a scanned code, and its stock key is typed as the node prints it.
    pub(super) async fn send(&self, row: &Invocation) -> Result<(), Failure> {
        let mut request = row.request()?;
        if let Some(text) = request["stock_key"].as_str() {
            let key = stock_key(text)?;
            let grade = if key.grade == Grade::Refurbished { "refurbished" } else { "new" };
            request["stock_key"] = json!({ "item": key.item, "grade": grade, "owner": key.owner, "shelf_life_class": key.shelf_life_class });
        }
        if let Some(text) = request["item"].as_str() {
            request["item"] = self.find_name(text.to_owned()).await?.into();
        }
        request["node"] = self.node().await?.into();
        row.send(request, &self.cluster, self.output).await
    }

    /// Offsets of the site's clock from UTC in seconds, each with its start.
    pub(crate) async fn utc_offsets(&self) -> Result<Vec<(i64, i32)>, Failure> {
        let status =
            ask!(self.cluster, NodeServiceClient, get_node_status, GetNodeStatusRequest { node: self.node().await? })?;
        Ok(status.utc_offsets.iter().map(|offset| (offset.from_time_ms, offset.seconds)).collect())
    }

    /// Whether the node is connected to the coordinator now.
    pub(crate) async fn hears_coordinator(&self) -> Result<bool, Failure> {
        let status =
            ask!(self.cluster, NodeServiceClient, get_node_status, GetNodeStatusRequest { node: self.node().await? })?;
        Ok(status.links.iter().any(|link| link.peer.starts_with("coordinator/") && link.connected))
    }

    /// Prints the id of a document, named `id`, and the stock levels after it.
    pub(crate) fn levels(&self, id: &str, value: &str, levels: &[StockLevel]) -> Result<(), Failure> {
        self.levels_and(id, value, levels, json!({ id: value }))
    }

    /// Prints stock levels after a sale, with the price that the customer pays.
    pub(crate) fn sold(&self, sale_id: &str, levels: &[StockLevel], paid: &str) -> Result<(), Failure> {
        self.levels_and("sale_id", sale_id, levels, json!({ "sale_id": sale_id, "customer_pays": paid }))?;
        if self.output == OutputFormat::Table {
            say!("the customer pays {paid}");
        }
        Ok(())
    }

    /// Prints stock levels after a return, with the customer's refund and a note on the fee. Without an amount, nothing is paid.
    pub(crate) fn returned(
        &self,
        (return_ids, refund_id): (&str, &str),
        levels: &[StockLevel],
        (amount, fee): (&str, &str),
    ) -> Result<(), Failure> {
        let json = json!({ "return_ids": return_ids, "refund_id": refund_id, "customer_gets": amount });
        // Goods that the customer keeps are no return.
        let (id, value) = if return_ids.is_empty() { ("refund_id", refund_id) } else { ("return_ids", return_ids) };
        self.levels_and(id, value, levels, json)?;
        if self.output == OutputFormat::Table && !amount.is_empty() {
            say!("the customer gets {amount}{fee}");
        }
        Ok(())
    }

    /// Prints stock levels after a correction, which may wait for a manager.
    pub(crate) fn corrected(
        &self,
        id: &str,
        value: &str,
        levels: &[StockLevel],
        exception_id: &str,
    ) -> Result<(), Failure> {
        self.levels_and(id, value, levels, json!({ id: value, "exception_id": exception_id }))?;
        if !exception_id.is_empty() {
            hint!(
                "reported as {exception_id}: a manager looks at it (`exceptions list`), and the units are not sold meanwhile"
            );
        }
        Ok(())
    }

    fn levels_and(&self, id: &str, value: &str, levels: &[StockLevel], mut json: Value) -> Result<(), Failure> {
        if self.output == OutputFormat::Json {
            json["levels"] = levels.iter().map(|level| VERBS.json("StockLevel", level)).collect::<Result<_, _>>()?;
            print_json(&format!("{json:#}"));
            return Ok(());
        }
        if self.output == OutputFormat::Table {
            say!("{} {value}", id.replace('_', " "));
        }
        VERBS.show("levels", &ListStockResponse { levels: levels.to_vec(), ..Default::default() }, self.output)
    }

    pub(crate) fn tasks(&self, tasks: &[Task]) -> Result<(), Failure> {
        VERBS.show("tasks", &ListTasksResponse { tasks: tasks.to_vec(), ..Default::default() }, self.output)
    }

    pub(crate) async fn all_tasks(
        &self,
        open_only: bool,
        order_id: String,
        pickup_only: bool,
        limit: usize,
    ) -> Result<Vec<Task>, Failure> {
        let mut request = ListTasksRequest {
            node: self.node().await?,
            page_size: 1_000,
            page_token: String::new(),
            open_only,
            order_id,
            pickup_only,
        };
        let mut tasks = Vec::new();
        loop {
            let page = ask!(self.cluster, NodeServiceClient, list_tasks, request.clone())?;
            tasks.extend(page.tasks);
            if page.next_page_token.is_empty() || tasks.len() >= limit {
                tasks.truncate(limit);
                return Ok(tasks);
            }
            request.page_token = page.next_page_token;
        }
    }
}

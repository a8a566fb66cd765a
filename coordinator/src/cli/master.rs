//! `item …` and `node …`.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use stockmesh_proto::common::v1::{NodeKind, Place};
use stockmesh_proto::coordinator::v1::catalog_service_client::CatalogServiceClient;
use stockmesh_proto::coordinator::v1::network_service_client::NetworkServiceClient;
use stockmesh_proto::coordinator::v1::{
    CreateItemsRequest, Item, ListItemsRequest, ListNodesRequest, Node, NodeCosts, RangeItemsRequest,
    RegisterNodeRequest,
};
use stockmesh_service::hint;
use stockmesh_service::output::{Table, print};
use stockmesh_service::request::new_request_id;
use stockmesh_tables::typed;
use tonic::Status;

use super::documents::gather;
use super::entity::check_entity;
use super::retire::{self, RetireCommand};
use super::{Asking, CliError, call};

#[derive(clap::Subcommand, Debug)]
pub(super) enum ItemCommand {
    /// Create one item, or the items of a table (CSV or .xlsx)
    #[command(group = clap::ArgGroup::new("which").required(true).args(["item", "file"]))]
    Create {
        /// SKU
        item: Option<String>,
        /// Description
        #[arg(long, default_value = "")]
        description: String,
        /// Weight of a base unit in grams
        #[arg(long, default_value_t = 500)]
        weight_grams: i64,
        /// Table of new items, with the columns of `item import`
        #[arg(long, value_name = "FILE")]
        file: Option<PathBuf>,
    },
    /// Change or create items from a table (CSV or .xlsx); empty cells keep the item's value
    #[command(after_long_help = super::item_import::COLUMNS)]
    Import(super::item_import::ImportArgs),
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(super) enum KindArg {
    DistributionCenter,
    Store,
    DarkStore,
    ThirdPartyLogistics,
    DropShipSupplier,
    MarketplaceWarehouse,
}

impl From<KindArg> for NodeKind {
    fn from(kind: KindArg) -> Self {
        match kind {
            KindArg::DistributionCenter => Self::DistributionCenter,
            KindArg::Store => Self::Store,
            KindArg::DarkStore => Self::DarkStore,
            KindArg::ThirdPartyLogistics => Self::ThirdPartyLogistics,
            KindArg::DropShipSupplier => Self::DropShipSupplier,
            KindArg::MarketplaceWarehouse => Self::MarketplaceWarehouse,
        }
    }
}

#[derive(clap::Subcommand, Debug)]
pub(super) enum NodeCommand {
    /// Register a node
    Register(RegisterArgs),
    /// Give a node up as lost; takes two people
    #[command(subcommand)]
    Retire(RetireCommand),
    /// Set which items a node may handle
    Range {
        /// Node
        node: String,
        /// Items
        #[arg(required_unless_present = "all")]
        items: Vec<String>,
        /// Every item of the catalog
        #[arg(long, conflicts_with = "items")]
        all: bool,
        /// Wait up to this long for the node to take the change; from then on it accepts the goods
        #[arg(long, value_name = "SECONDS")]
        wait: Option<u64>,
    },
}

#[derive(clap::Args, Debug)]
pub(super) struct RegisterArgs {
    /// Node id: a-z 0-9 -, starting with a letter
    node: String,
    /// Kind
    #[arg(long, value_enum)]
    kind: KindArg,
    /// Country, ISO 3166-1 alpha-2
    #[arg(long, default_value = "GB", value_parser = typed::country)]
    country: String,
    /// Postal code
    #[arg(long, default_value = "")]
    postal_code: String,
    /// Latitude in 1e-7 degrees
    #[arg(long, default_value_t = 0, allow_negative_numbers = true)]
    latitude_e7: i32,
    /// Longitude in 1e-7 degrees
    #[arg(long, default_value_t = 0, allow_negative_numbers = true)]
    longitude_e7: i32,
    /// Legal entity whose books hold the node's stock
    #[arg(long, value_name = "ENTITY", default_value = "MAIN")]
    entity: String,
    /// Confirm that the legal entity is new, though its name looks like a typo of a known entity
    #[arg(long)]
    new_entity: bool,
    /// Handling per shipment, minor units
    #[arg(long, default_value_t = 100)]
    handling_per_shipment_minor: i64,
    /// Handling per unit, minor units
    #[arg(long, default_value_t = 20)]
    handling_per_unit_minor: i64,
    /// Carrier: per parcel, minor units
    #[arg(long, default_value_t = 300)]
    parcel_fixed_minor: i64,
    /// Carrier: per started kilogram, minor units
    #[arg(long, default_value_t = 50)]
    parcel_per_kg_minor: i64,
    /// Carrier: per kilogram and 1,000 km, minor units
    #[arg(long, default_value_t = 100)]
    parcel_per_kg_1000km_minor: i64,
}

/// Items per request.
const AT_ONCE: usize = 1_000;

pub(super) async fn run_item(asking: &Asking, command: ItemCommand) -> Result<(), CliError> {
    match command {
        ItemCommand::Create { item, description, weight_grams, file } => {
            let items = match (item, file) {
                (Some(item), _) => vec![Item { item, description, weight_grams, ..Item::default() }],
                (None, Some(path)) => super::item_import::new_items(asking, &path)?,
                // clap asks for one of them.
                (None, None) => Vec::new(),
            };
            let (mut created, mut existing) = (0, 0);
            for some in items.chunks(AT_ONCE) {
                let request =
                    CreateItemsRequest { request_id: new_request_id(), items: some.to_vec(), ..Default::default() };
                let response = call!(asking, CatalogServiceClient, create_items, request)?;
                created += response.created;
                existing += response.existing;
            }
            let table = Table::new(&["created", "existing"]).row(vec![created.to_string(), existing.to_string()]);
            print(asking.output, &table, &serde_json::json!({ "created": created, "existing": existing }));
        }
        ItemCommand::Import(args) => super::item_import::import(asking, &args).await?,
    }
    Ok(())
}

async fn list_items(asking: &Asking) -> Result<Vec<String>, CliError> {
    gather(usize::MAX, async |page_size, page_token| {
        let request = ListItemsRequest { page_size, page_token, ..ListItemsRequest::default() };
        let page = call!(asking, CatalogServiceClient, list_items, request)?;
        Ok((page.items.into_iter().map(|item| item.item).collect(), page.next_page_token))
    })
    .await
}

pub(super) async fn run_node(asking: &Asking, command: NodeCommand) -> Result<(), CliError> {
    match command {
        NodeCommand::Register(args) => {
            let others = check_entity(asking, &args.entity, args.new_entity).await?;
            let request = RegisterNodeRequest { request_id: new_request_id(), node: Some(node_of(args)) };
            let response = call!(asking, NetworkServiceClient, register_node, request)?;
            let node = response.node.unwrap_or_default();
            asking.show("node", &node)?;
            if !others.is_empty() {
                let others = others.into_iter().collect::<Vec<_>>().join(", ");
                hint!(
                    "{} is a new legal entity beside {others}: finance keeps books of its own for it",
                    node.legal_entity
                );
            }
        }
        NodeCommand::Retire(command) => retire::run(asking, command).await?,
        NodeCommand::Range { node, items, all, wait } => {
            let items = if all { list_items(asking).await? } else { items };
            let mut ranged = 0;
            for some in items.chunks(AT_ONCE) {
                let request =
                    RangeItemsRequest { request_id: new_request_id(), node: node.clone(), items: some.to_vec() };
                ranged += call!(asking, NetworkServiceClient, range_items, request)?.ranged;
            }
            let table = Table::new(&["node", "newly ranged"]).row(vec![node.clone(), ranged.to_string()]);
            if let Some(seconds) = wait {
                until_taken(asking, &node, Duration::from_secs(seconds)).await?;
            }
            print(asking.output, &table, &serde_json::json!({ "node": node, "ranged": ranged }));
        }
    }
    Ok(())
}

const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Waits until the node has acknowledged everything that was sent to it so far.
async fn until_taken(asking: &Asking, node: &str, patience: Duration) -> Result<(), CliError> {
    let end = Instant::now() + patience;
    let mut sent = None;
    loop {
        let nodes = list_nodes(asking).await?;
        let Some(known) = nodes.iter().find(|known| known.node == node) else {
            return Err(CliError::Usage(format!("node {node} is not registered")));
        };
        // Entries that are sent later need not be waited for.
        let sent = *sent.get_or_insert(known.work_seq);
        if known.work_acknowledged_seq >= sent {
            return Ok(());
        }
        if Instant::now() >= end {
            let (taken, seconds) = (known.work_acknowledged_seq, patience.as_secs());
            let message = format!(
                "node {node} has taken {taken} of {sent} entries after {seconds} s: is it running, and linked? See its `status`"
            );
            return Err(Status::unavailable(message).into());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

pub(super) async fn list_nodes(asking: &Asking) -> Result<Vec<Node>, CliError> {
    gather(usize::MAX, async |page_size, page_token| {
        let request = ListNodesRequest { page_size, page_token };
        let page = call!(asking, NetworkServiceClient, list_nodes, request)?;
        Ok((page.nodes, page.next_page_token))
    })
    .await
}

fn node_of(args: RegisterArgs) -> Node {
    let kind = NodeKind::from(args.kind);
    Node {
        node: args.node,
        kind: kind.into(),
        place: Some(Place {
            country_code: args.country,
            postal_code: args.postal_code,
            latitude_e7: args.latitude_e7,
            longitude_e7: args.longitude_e7,
        }),
        legal_entity: args.entity,
        costs: Some(NodeCosts {
            handling_per_shipment_minor: args.handling_per_shipment_minor,
            handling_per_unit_minor: args.handling_per_unit_minor,
            parcel_fixed_minor: args.parcel_fixed_minor,
            parcel_per_kg_minor: args.parcel_per_kg_minor,
            parcel_per_kg_1000km_minor: args.parcel_per_kg_1000km_minor,
        }),
        ..Node::default()
    }
}

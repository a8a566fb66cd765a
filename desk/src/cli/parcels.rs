//! `parcel`: parcels at carriers.

use serde_json::json;
use stockmesh_proto::desk::v1::parcel_service_client::ParcelServiceClient;
use stockmesh_proto::desk::v1::{CloseParcelProblemRequest, ListParcelsRequest, Parcel, VoidParcelRequest};
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::{Cluster, ask, moment};

use super::client::{Failure, Page};

/// Commands for parcels
#[derive(clap::Subcommand, Clone, Debug)]
pub(super) enum ParcelVerb {
    /// Parcels with their tracking numbers, and where they are; the latest first
    List {
        /// Only parcels of this order
        #[arg(default_value = "")]
        order: String,
        /// Only parcels with an open exception: refused by a carrier, on the way back, lost
        #[arg(long)]
        problems: bool,
        #[command(flatten)]
        page: Page,
    },
    /// Void the label of a parcel that will not ship
    Void {
        /// Number of the parcel
        number: u64,
    },
    /// Close the exception of a parcel
    Close {
        /// Number of the parcel
        number: u64,
    },
}

fn show(output: OutputFormat, parcels: &[Parcel], json: &serde_json::Value) {
    let mut table = Table::new(&[
        "number", "order", "from", "shipment", "label", "carrier", "tracking", "where", "since", "trouble",
    ]);
    for parcel in parcels {
        let trouble = if parcel.problem.is_empty() { &parcel.trouble } else { &parcel.problem };
        let since = if parcel.delivery_time_ms > 0 { moment::text(parcel.delivery_time_ms) } else { String::new() };
        table.push(vec![
            parcel.number.to_string(),
            parcel.order_id.clone(),
            parcel.node.clone(),
            parcel.shipment_id.clone(),
            parcel.state.clone(),
            parcel.carrier.clone(),
            parcel.tracking.clone(),
            parcel.delivery.replace('_', " "),
            since,
            trouble.clone(),
        ]);
    }
    print(output, &table, json);
}

pub(super) async fn call(cluster: &Cluster, command: ParcelVerb, output: OutputFormat) -> Result<(), Failure> {
    let parcel = match command {
        ParcelVerb::List { order, problems, page: Page { limit, page_token } } => {
            let request = &ListParcelsRequest { order_id: order, problems, page_size: limit, page_token };
            let ask = |channel| async move { ParcelServiceClient::new(channel).list_parcels(request.clone()).await };
            let answer = cluster.call(ask).await?;
            let json = json!({ "parcels": answer.parcels, "next_page_token": answer.next_page_token });
            show(output, &answer.parcels, &json);
            return Ok(());
        }
        ParcelVerb::Void { number } => {
            let request = VoidParcelRequest { number };
            ask!(cluster, ParcelServiceClient, void_parcel, request)?.parcel
        }
        ParcelVerb::Close { number } => {
            let request = CloseParcelProblemRequest { number };
            ask!(cluster, ParcelServiceClient, close_parcel_problem, request)?.parcel
        }
    };
    show(output, parcel.as_slice(), &json!(parcel));
    Ok(())
}

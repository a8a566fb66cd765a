//! `order explain`: tells customer service why an order's nodes were chosen.

use serde_json::{Value, json};
use stockmesh_proto::coordinator::v1::explain_order_request::Subject;
use stockmesh_proto::coordinator::v1::explanation_service_client::ExplanationServiceClient;
use stockmesh_proto::coordinator::v1::{ExplainOrderRequest, Fence, Finalist, SourcingSummary};
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::say;

use super::{Asking, CliError, call, json};

/// Reason that excludes a node, in words.
fn words(fence: Fence) -> &'static str {
    match fence {
        Fence::Unspecified => "for a reason that this build does not know",
        Fence::Unusable => "recovering, lost, or not heard of after a restore",
        Fence::NoRights => "never had any of it to promise",
        Fence::NothingFree => "all of it promised, kept or returned",
        Fence::Dearer => "could ship some of it, and would cost more",
        Fence::Channel => "not for this channel",
        Fence::Profile => "ruled out by the sourcing profile",
        Fence::Country => "in another country",
        Fence::Distance => "too far away",
        Fence::LinkAge => "not heard of for too long",
        Fence::Hazardous => "no service there takes hazardous goods",
        Fence::Service => "no service there goes to the customer, or is the one that was chosen",
        Fence::Capacity => "no room on any of the next days",
        Fence::Late => "too late for the customer's latest date",
        Fence::Pickup => "the customer fetches it elsewhere",
        Fence::SafetyStock => "has only the channel's safety stock left",
        Fence::Declined => "declined this work, and is not asked for it now",
        Fence::Paused => "paused",
        Fence::Closed => "closed",
        Fence::Rule => "in no tier of the routing rule",
        Fence::LaterTier => "in a later tier of the routing rule",
        Fence::Partial => "with only a part of the order",
        Fence::Shelf => "keeping their free units for the shelf",
    }
}

pub(super) async fn explain(asking: &Asking, order_id: String) -> Result<(), CliError> {
    let request = ExplainOrderRequest { subject: Some(Subject::OrderId(order_id)) };
    let response = call!(asking, ExplanationServiceClient, explain_order, request)?;
    let mut table = Table::new(&[
        "way",
        "node",
        "units",
        "km",
        "leaves",
        "arrives",
        "shipment",
        "handling",
        "rating",
        "in all (minor)",
        "short",
    ]);
    let decided = response.decided.clone().unwrap_or_default();
    rows(&mut table, "as decided", &decided);
    for (place, finalist) in response.finalists.iter().enumerate() {
        let way = match place {
            0 => "best now".to_owned(),
            1 => format!("runner-up, without {}", finalist.without_node),
            _ => format!("without {}", finalist.without_node),
        };
        rows(&mut table, &way, finalist.sourcing.as_ref().unwrap_or(&SourcingSummary::default()));
    }
    let excluded = response.excluded.iter().map(|of| {
        let name = of.fence().as_str_name().trim_start_matches("FENCE_").to_ascii_lowercase().replace('_', "-");
        json!({ "fence": name, "nodes": of.nodes })
    });
    let all = json!({
        "decided": json::sourcing(&decided),
        "decided_time_ms": response.decided_time_ms,
        "finalists": response.finalists.iter().map(finalist_json).collect::<Vec<_>>(),
        "excluded": excluded.collect::<Vec<_>>(),
        "as_of_time_ms": response.as_of_time_ms,
        "as_of_index": response.as_of_index,
    });
    print(asking.output, &table, &all);
    if asking.output == OutputFormat::Table {
        say!("\nnodes that are not part of the best way now:");
        for of in &response.excluded {
            say!("  {:>6}  {}", of.nodes, words(of.fence()));
        }
    }
    Ok(())
}

fn rows(table: &mut Table, way: &str, sourcing: &SourcingSummary) {
    for (n, cost) in sourcing.chosen.iter().enumerate() {
        let first = n == 0;
        let told = |text: String| if first { text } else { String::new() };
        table.push(vec![
            told(way.to_owned()),
            cost.node.clone(),
            cost.units.to_string(),
            cost.distance_km.to_string(),
            cost.ship_date.clone(),
            cost.delivery_date.clone(),
            cost.shipment_minor.to_string(),
            cost.handling_minor.to_string(),
            (cost.rating_minor + cost.bid_minor).to_string(),
            told(sourcing.total_minor.to_string()),
            told(sourcing.short_units.to_string()),
        ]);
    }
    if sourcing.chosen.is_empty() {
        let mut row = vec![way.to_owned(), "nothing ships".to_owned()];
        row.extend([""; 8].map(str::to_owned));
        row.push(sourcing.short_units.to_string());
        table.push(row);
    }
}

fn finalist_json(finalist: &Finalist) -> Value {
    let units = finalist.units.iter().map(|of| json!({ "line": of.line, "node": of.node, "units": of.units }));
    json!({
        "without_node": finalist.without_node,
        "sourcing": finalist.sourcing.as_ref().map(json::sourcing),
        "units": units.collect::<Vec<_>>(),
    })
}

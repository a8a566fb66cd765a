//! `report inventory-ageing`, whose columns depend on its answer.

use clap::Subcommand;
use serde_json::{Value, json};
use stockmesh_proto::finance::v1 as wire;
use stockmesh_proto::finance::v1::report_service_client::ReportServiceClient;
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::{Cluster, ask};

use super::client::Failure;
use crate::money::decimal_of;

/// Reports
#[derive(Subcommand, Debug)]
pub(super) enum ReportCommand {
    /// Age of the current inventory by node or item, counted from the units' arrival at the node; its total equals the inventory accounts
    InventoryAgeing {
        /// Grouping
        #[arg(long, value_enum, default_value_t = AgeBy::Node)]
        by: AgeBy,
        /// Day that ages are counted to (2026-03-31) [default: today, UTC]
        #[arg(long, default_value = "", value_name = "DATE")]
        as_of: String,
        /// Only this legal entity
        #[arg(long, default_value = "")]
        entity: String,
        /// Number of keys to list, by highest value; the rest are summed in one row
        #[arg(long, default_value_t = 100)]
        limit: i32,
    },
}

/// Grouping of the age of inventory
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(super) enum AgeBy {
    /// Node
    Node,
    /// Item
    Item,
}

pub(super) async fn call(cluster: &Cluster, command: ReportCommand, output: OutputFormat) -> Result<(), Failure> {
    match command {
        ReportCommand::InventoryAgeing { by, as_of, entity, limit } => {
            let by = match by {
                AgeBy::Node => wire::AgeingBy::Node,
                AgeBy::Item => wire::AgeingBy::Item,
            };
            let request = wire::GetInventoryAgeingRequest {
                entity,
                as_of_date: as_of,
                by: by.into(),
                limit,
                ..Default::default()
            };
            show(output, &ask!(cluster, ReportServiceClient, get_inventory_ageing, request)?.rows);
        }
    }
    Ok(())
}

fn named(kind: wire::ReportRowKind, key: &str) -> String {
    match kind {
        wire::ReportRowKind::Total => "TOTAL".to_owned(),
        wire::ReportRowKind::Rest => "(others)".to_owned(),
        _ if key.is_empty() => "(none)".to_owned(),
        _ => key.to_owned(),
    }
}

fn kind_word(kind: wire::ReportRowKind) -> &'static str {
    match kind {
        wire::ReportRowKind::Total => "total",
        wire::ReportRowKind::Rest => "rest",
        _ => "key",
    }
}

fn show(output: OutputFormat, rows: &[wire::AgeingRow]) {
    let buckets = rows.first().map(|row| row.buckets.as_slice()).unwrap_or_default();
    let ages = buckets.iter().map(|bucket| match bucket.to_days {
        -1 => format!("{}+ days", bucket.from_days),
        to_days => format!("{}-{to_days} days", bucket.from_days),
    });
    let first = ["entity", "currency", "key", "units", "value"].map(str::to_owned);
    let columns: Vec<String> = first.into_iter().chain(ages).chain(["age unknown".to_owned()]).collect();
    let mut table = Table::new(&columns.iter().map(String::as_str).collect::<Vec<_>>());
    let mut values: Vec<Value> = Vec::with_capacity(rows.len());
    for row in rows {
        let amount = |minor| decimal_of(minor, &row.currency_code);
        let mut cells = vec![
            row.entity.clone(),
            row.currency_code.clone(),
            named(row.kind(), &row.key),
            row.quantity.to_string(),
            amount(row.value_minor),
        ];
        cells.extend(row.buckets.iter().map(|bucket| amount(bucket.value_minor)));
        cells.push(amount(row.unknown_value_minor));
        table.push(cells);
        let buckets: Vec<Value> = row
            .buckets
            .iter()
            .map(|bucket| {
                json!({
                    "from_days": bucket.from_days, "to_days": bucket.to_days, "units": bucket.quantity,
                    "value_minor": bucket.value_minor,
                })
            })
            .collect();
        values.push(json!({
            "kind": kind_word(row.kind()), "entity": row.entity, "currency": row.currency_code, "key": row.key,
            "units": row.quantity, "value_minor": row.value_minor, "ages": buckets,
            "unknown_units": row.unknown_quantity, "unknown_value_minor": row.unknown_value_minor,
        }));
    }
    print(output, &table, &json!({ "rows": values }));
}

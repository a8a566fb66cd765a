//! Commands for metrics. Each figure is shown with its definition.

use clap::Subcommand;
use serde_json::{Value, json};
use stockmesh_finance_core::period::Period;
use stockmesh_proto::finance::v1 as wire;
use stockmesh_proto::finance::v1::metric_service_client::MetricServiceClient;
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::{Cluster, ask};

use super::VERBS;
use super::client::Failure;
use super::show::note;

/// Metrics
#[derive(Subcommand, Debug)]
pub(super) enum MetricsCommand {
    /// Figures of months or days, each with its definition
    Show {
        /// Metrics, as `metrics list` names them [default: all]
        ids: Vec<String>,
        /// First month (2026-01) or day (2026-01-31)
        #[arg(long, value_name = "TIME")]
        from: String,
        /// Last month or day [default: the first]
        #[arg(long, default_value = "", value_name = "TIME")]
        to: String,
        /// Only this legal entity
        #[arg(long, default_value = "")]
        entity: String,
        /// Only this node, and the totals beside it
        #[arg(long, default_value = "")]
        node: String,
        /// One figure per this many days [default: one for the whole range]
        #[arg(long, default_value = "0", hide_default_value = true, value_name = "DAYS")]
        every: u32,
    },
}

pub(super) async fn call(cluster: &Cluster, command: MetricsCommand, output: OutputFormat) -> Result<(), Failure> {
    match command {
        MetricsCommand::Show { ids, from, to, entity, node, every: step_days } => {
            let mut request = wire::GetMetricsRequest { ids, entity, node, step_days, ..Default::default() };
            (request.from_date, request.to_date) = days_of(&from, &to);
            figures(output, &ask!(cluster, MetricServiceClient, get_metrics, request)?)?;
        }
    }
    Ok(())
}

/// The first and last day of a range given as months or days. Other text is passed on unchanged, and refused by name.
fn days_of(from: &str, to: &str) -> (String, String) {
    let bound = |text: &str, last: bool| match Period::parse(text) {
        Ok(month) => if last { month.last_day() } else { month.first_day() }.to_string(),
        Err(_) => text.to_owned(),
    };
    (bound(from, false), bound(if to.is_empty() { from } else { to }, true))
}

fn figures(output: OutputFormat, answer: &wire::GetMetricsResponse) -> Result<(), Failure> {
    let mut table = Table::new(&["metric", "since", "by", "key", "value", "unit", "why not"]);
    let mut metrics: Vec<Value> = Vec::with_capacity(answer.definitions.len());
    for definition in &answer.definitions {
        let mut values = Vec::new();
        for one in answer.values.iter().filter(|one| one.id == definition.id) {
            let unit = if one.currency_code.is_empty() || definition.unit != "money" {
                definition.unit.clone()
            } else {
                one.currency_code.clone()
            };
            table.push(vec![
                definition.id.clone(),
                one.from_date.clone(),
                one.by.clone(),
                one.key.clone(),
                one.value.clone(),
                unit,
                one.missing.clone(),
            ]);
            values.push(json!({
                "by": one.by, "key": one.key, "currency": one.currency_code, "value": one.value,
                "numerator": one.numerator, "denominator": one.denominator, "missing": one.missing, "since": one.from_date,
            }));
        }
        let mut value = VERBS.json("MetricDefinition", definition)?;
        value["values"] = json!(values);
        metrics.push(value);
    }
    print(output, &table, &json!({ "metrics": metrics }));
    for one in &answer.definitions {
        note(output, &format!("{} ({}): {}. {}", one.id, one.owner, one.formula, one.posting_logic));
    }
    Ok(())
}

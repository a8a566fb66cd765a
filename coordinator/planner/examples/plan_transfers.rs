//! Plans transfers from JSON: one request on each line of standard input, one plan on each line of standard output.
//!
//! `cargo run --release -p stockmesh-planner --example plan_transfers < requests.jsonl`
//!
//! With `--reasons` it prints the proposals as sentences instead. Used by `tests/checkers/planner_ortools.py`.

use std::io::{BufRead, Write};

use serde_json::json;
use stockmesh_planner::transfers::{Request, plan};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let reasons = std::env::args().any(|argument| argument == "--reasons");
    let mut out = std::io::stdout().lock();
    for (number, line) in std::io::stdin().lock().lines().enumerate() {
        let line = line?;
        if line.trim().is_empty() {
            continue;
        }
        let request: Request = serde_json::from_str(&line).map_err(|error| format!("line {}: {error}", number + 1))?;
        let plan = plan(&request).map_err(|reject| format!("line {}: {reject}", number + 1))?;
        if reasons {
            for proposal in &plan.proposals {
                let (from, to) = (&request.nodes[proposal.from], &request.nodes[proposal.to]);
                writeln!(out, "{} {} {from} -> {to}: {}", proposal.units, proposal.item, proposal.reason(&request))?;
            }
            continue;
        }
        let proposals: Vec<_> = plan.proposals.iter().map(|of| json!([of.item, of.lane, of.units])).collect();
        writeln!(
            out,
            "{}",
            json!({
                "cost_micro": i64::try_from(plan.cost_micro)?,
                "bound_micro": i64::try_from(plan.bound_micro)?,
                "before_micro": i64::try_from(plan.before_micro)?,
                "unproven_items": plan.unproven_items,
                "proposals": proposals,
            })
        )?;
    }
    Ok(())
}

//! Computes bid prices from JSON. Each line of standard input holds a model with its stock and expected orders, and gets one line of standard output.
//! Used by `tests/checkers/planner_highs.py`.
//!
//! `cargo run --release -p stockmesh-planner --example bid_prices < models.jsonl`

use std::io::{BufRead, Write};

use serde_json::{Value, json};
use stockmesh_planner::bids::{Fluid, Model};

fn list(of: &Value, field: &str) -> Result<Vec<i64>, String> {
    let list = of[field].as_array().ok_or(format!("{field} is no list"))?;
    list.iter()
        .map(|figure| figure.as_i64().ok_or(format!("{field} holds something else than whole numbers")))
        .collect()
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut out = std::io::stdout().lock();
    for line in std::io::stdin().lock().lines() {
        let line: Value = serde_json::from_str(&line?)?;
        let model: Model = serde_json::from_value(line["model"].clone())?;
        let bids = Fluid::new(model)?.solve(&list(&line, "stock")?, &list(&line, "expected_millionths")?)?;
        writeln!(
            out,
            "{}",
            json!({
                "bound_micro": i64::try_from(bids.bound_micro)?,
                "plan_micro": i64::try_from(bids.plan_micro)?,
                "prices_micro": bids.prices_micro,
            })
        )?;
    }
    Ok(())
}

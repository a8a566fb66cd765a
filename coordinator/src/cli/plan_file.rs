//! Planners' files: lanes and demand as tables, a plan as JSON. All errors are listed at once.

use std::collections::BTreeSet;
use std::path::Path;

use serde::{Deserialize, Serialize};
use stockmesh_service::files;
use stockmesh_tables::typed::Measure;
use stockmesh_tables::{Columns, Row};

use super::CliError;

/// Shown in the command's help.
pub(super) const COLUMNS: &str = "COLUMNS of the file of lanes, one row for each direction between two nodes:
  from, to
  each           cost of moving a unit, in major units; empty: 0
  per_kg         cost of moving a kilogram, on top; empty: 0
  minimum_units  fewer units of an item are not moved; empty: any number
  pack           units move in packs of this name from the catalog, where an item has one; empty: single units
  capacity_kg    what the truck takes over all items; empty: no limit

COLUMNS of the file of demand, one row for each item and node:
  item, node
  mean           units expected to be asked for until what moves after the next review arrives
  variance       of that; empty: the mean (a Poisson demand)
  lost           what a lost sale of one unit costs, in major units
  hold           what holding one unit over that time costs, in major units; empty: 0
  kept           units there that the coordinator does not see, since the node keeps them for its counter; empty: 0
  stays          units that must stay of those that could be promised; empty: 0

EXAMPLE:
  from,to,each,per_kg,minimum_units,pack,capacity_kg
  dc-1,store-1,0.40,0.10,,case,800

  item,node,mean,variance,lost,hold,kept,stays
  MUG-1,dc-1,20,,4.50,0.05,,
  MUG-1,store-1,6.5,11,4.50,0.08,2,";

/// The plan format version that this build writes and reads.
const FORMAT: u32 = 1;

/// A lane of the file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct FileLane {
    pub(super) from: String,
    pub(super) to: String,
    pub(super) each_micro: i64,
    pub(super) per_kg_micro: i64,
    pub(super) minimum_units: i64,
    pub(super) pack: String,
    pub(super) capacity_grams: Option<i64>,
    /// Row number, as an editor shows it.
    pub(super) row: u64,
}

/// Demand of an item at a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct FileDemand {
    pub(super) item: String,
    pub(super) node: String,
    pub(super) mean_milli: i64,
    pub(super) variance_milli: i64,
    pub(super) lost_micro: i64,
    pub(super) hold_micro: i64,
    pub(super) kept: i64,
    pub(super) stays: i64,
    /// Row number, as an editor shows it.
    pub(super) row: u64,
}

/// Columns of the file of lanes.
pub(super) const LANES: Columns = Columns {
    needed: &["from", "to"],
    optional: &["each", "per_kg", "minimum_units", "pack", "capacity_kg"],
    numbers: &["each", "per_kg", "minimum_units", "capacity_kg"],
    dates: &[],
};

/// Columns of the file of demand.
pub(super) const DEMAND: Columns = Columns {
    needed: &["item", "node", "mean", "lost"],
    optional: &["variance", "hold", "kept", "stays"],
    numbers: &["mean", "variance", "lost", "hold", "kept", "stays"],
    dates: &[],
};

/// A non-negative number.
fn from_0(row: &Row<'_>, column: &str, value: Option<i64>) -> Option<i64> {
    if value.is_some_and(|value| value < 0) {
        row.wrong(column, "it is below 0");
    }
    value
}

/// A non-negative number with at most `decimals` decimals.
fn decimal(row: &Row<'_>, column: &str, decimals: u32) -> Option<i64> {
    from_0(row, column, row.decimal(column, decimals))
}

/// Reads a lane row. Each pair of nodes may appear once.
fn lane(row: &Row<'_>, seen: &mut BTreeSet<(String, String)>) -> FileLane {
    let (from, to) = (row.must("from", row.node("from")), row.must("to", row.node("to")));
    if !from.is_empty() && !seen.insert((from.clone(), to.clone())) {
        row.wrong("", format!("the lane from {from} to {to} stands here twice"));
    }
    FileLane {
        from,
        to,
        each_micro: decimal(row, "each", 6).unwrap_or_default(),
        per_kg_micro: decimal(row, "per_kg", 6).unwrap_or_default(),
        minimum_units: decimal(row, "minimum_units", 0).unwrap_or_default(),
        pack: row.text("pack"),
        capacity_grams: from_0(row, "capacity_kg", row.measure("capacity_kg", Measure::Mass, 1_000)),
        row: row.line(),
    }
}

/// Reads a demand row. Each pair of item and node may appear once.
fn demand(row: &Row<'_>, seen: &mut BTreeSet<(String, String)>) -> FileDemand {
    let (item, node) = (row.must("item", row.code("item")), row.must("node", row.node("node")));
    if !item.is_empty() && !seen.insert((item.clone(), node.clone())) {
        row.wrong("", format!("item {item} at {node} stands here twice"));
    }
    let mean_milli = row.must("mean", decimal(row, "mean", 3));
    FileDemand {
        item,
        node,
        mean_milli,
        variance_milli: decimal(row, "variance", 3).unwrap_or(mean_milli),
        lost_micro: row.must("lost", decimal(row, "lost", 6)),
        hold_micro: decimal(row, "hold", 6).unwrap_or_default(),
        kept: decimal(row, "kept", 0).unwrap_or_default(),
        stays: decimal(row, "stays", 0).unwrap_or_default(),
        row: row.line(),
    }
}

pub(super) fn read_lanes(path: &Path) -> Result<Vec<FileLane>, CliError> {
    let mut seen = BTreeSet::new();
    Ok(files::rows(path, &LANES, |row| lane(row, &mut seen))?)
}

pub(super) fn read_demand(path: &Path) -> Result<Vec<FileDemand>, CliError> {
    let mut seen = BTreeSet::new();
    Ok(files::rows(path, &DEMAND, |row| demand(row, &mut seen))?)
}

/// One item of a planned transfer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct PlannedLine {
    /// Number of the proposal in the plan, from 1.
    pub(super) proposal: usize,
    pub(super) item: String,
    pub(super) units: i64,
    pub(super) net_micro: i64,
    pub(super) reason: String,
}

/// A transfer of a plan: the proposals of one lane.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct PlannedTransfer {
    pub(super) transfer_id: String,
    /// Ids of the requests that create and release the transfer. They are kept in the file, so approving twice creates only one transfer.
    pub(super) request_id: String,
    pub(super) release_request_id: String,
    pub(super) from: String,
    pub(super) to: String,
    pub(super) lines: Vec<PlannedLine>,
}

/// A plan, as saved for approval.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct PlanFile {
    pub(super) format: u32,
    pub(super) plan_id: String,
    /// Milliseconds since 1970-01-01T00:00:00Z, by the planner's clock.
    pub(super) planned_time_ms: i64,
    /// Three costs, in micro units: expected lost sales and holding without the plan; the same plus moving with the plan; a lower bound for any plan.
    pub(super) before_micro: i64,
    pub(super) cost_micro: i64,
    pub(super) bound_micro: i64,
    pub(super) transfers: Vec<PlannedTransfer>,
}

impl PlanFile {
    pub(super) fn new(plan_id: String, planned_time_ms: i64) -> Self {
        Self {
            format: FORMAT,
            plan_id,
            planned_time_ms,
            before_micro: 0,
            cost_micro: 0,
            bound_micro: 0,
            transfers: Vec::new(),
        }
    }

    pub(super) fn read(path: &Path) -> Result<Self, CliError> {
        let plan: Self = files::document(path)?;
        if plan.format != FORMAT {
            let name = path.display();
            let message = format!("{name} is of format {}, this program reads {FORMAT}: plan again", plan.format);
            return Err(CliError::Usage(message));
        }
        Ok(plan)
    }

    pub(super) fn write(&self, path: &Path) -> Result<(), CliError> {
        let text = serde_json::to_string_pretty(self).map_err(CliError::usage)?;
        std::fs::write(path, text).map_err(|error| CliError::Usage(format!("{}: {error}", path.display())))
    }

    /// Keeps only the proposals with these numbers; an empty list keeps all.
    pub(super) fn only(&mut self, numbers: &[usize]) -> Result<(), CliError> {
        if numbers.is_empty() {
            return Ok(());
        }
        let known: BTreeSet<usize> = self.transfers.iter().flat_map(|of| &of.lines).map(|line| line.proposal).collect();
        let numbers: BTreeSet<usize> = numbers.iter().copied().collect();
        if let Some(unknown) = numbers.difference(&known).next() {
            return Err(CliError::Usage(format!("the plan has no proposal {unknown}: it has {}", known.len())));
        }
        for transfer in &mut self.transfers {
            transfer.lines.retain(|line| numbers.contains(&line.proposal));
        }
        self.transfers.retain(|transfer| !transfer.lines.is_empty());
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lanes(file: Vec<u8>) -> Result<Vec<FileLane>, String> {
        let (table, mut seen) = (LANES.read(file).map_err(|faults| faults.to_string())?, BTreeSet::new());
        table.rows(|row| FileLane { row: 0, ..lane(row, &mut seen) }).map_err(|faults| faults.to_string())
    }

    fn demands(file: Vec<u8>) -> Result<Vec<FileDemand>, String> {
        let (table, mut seen) = (DEMAND.read(file).map_err(|faults| faults.to_string())?, BTreeSet::new());
        table.rows(|row| FileDemand { row: 0, ..demand(row, &mut seen) }).map_err(|faults| faults.to_string())
    }

    #[test]
    fn files_are_read_exactly() {
        let text =
            "from,to,each,per_kg,minimum_units,pack,capacity_kg\ndc-1,store-1,0.40,,3,case,1800.5\nstore-1,dc-1,,,,,\n";
        let read = lanes(text.into()).unwrap();
        assert_eq!((read[0].each_micro, read[0].minimum_units, read[0].capacity_grams), (400_000, 3, Some(1_800_500)));
        assert_eq!((read[1].each_micro, read[1].pack.as_str(), read[1].capacity_grams), (0, "", None));
        assert!(stockmesh_tables::again::hold(text, &LANES, lanes) > 100);
        let text =
            "item,node,mean,variance,lost,hold,kept,stays\nMUG,dc-1,6.5,,4.5,0.000001,2,\nMUG,store-1,1,2.25,4,,,1\n";
        let read = demands(text.into()).unwrap();
        assert_eq!((read[0].mean_milli, read[0].variance_milli, read[0].hold_micro), (6_500, 6_500, 1));
        assert_eq!((read[1].variance_milli, read[1].lost_micro, read[1].stays), (2_250, 4_000_000, 1));
        assert!(stockmesh_tables::again::hold(text, &DEMAND, demands) > 100);
        // German for 1,800 kg, and a node in capitals.
        let german = include_bytes!("../../../lib/tables/samples/lanes-german-1.800-kg-is-1.8.csv");
        assert_eq!(lanes(german.to_vec()).unwrap()[0].capacity_grams, Some(1_800_000));
        let capitals = include_bytes!("../../../lib/tables/samples/lanes-node-in-capitals.csv");
        assert_eq!(lanes(capitals.to_vec()).unwrap()[0].from, "dc-1");
    }

    #[test]
    fn every_bad_row_is_named() {
        let wrong = lanes("from,to,each\na,b,0.1234567\na,c,-1\na,d,1\na,d,1\n".into()).unwrap_err();
        let told = ["3 problems", "line 2, each: ", "line 3, each: ", "line 5: the lane from a to d"];
        assert!(told.iter().all(|part| wrong.contains(part)), "{wrong}");
        assert!(lanes("from,to,cost\n".into()).unwrap_err().contains("cost"));
        let wrong = demands("item,node,mean,lost\nA,n,x,1\nA,n\n".into()).unwrap_err();
        assert!(wrong.starts_with("2 problems"), "{wrong}");
    }

    #[test]
    fn a_part_of_a_plan_keeps_its_numbers() {
        let line = |proposal| PlannedLine { proposal, item: "A".into(), units: 1, net_micro: 0, reason: String::new() };
        let transfer = |id: &str, lines| PlannedTransfer {
            transfer_id: id.into(),
            request_id: String::new(),
            release_request_id: String::new(),
            from: "a".into(),
            to: "b".into(),
            lines,
        };
        let mut plan = PlanFile::new("P".into(), 0);
        plan.transfers = vec![transfer("P-1", vec![line(1), line(2)]), transfer("P-2", vec![line(3)])];
        assert!(plan.clone().only(&[4]).is_err());
        plan.only(&[2]).unwrap();
        assert_eq!(plan.transfers, [transfer("P-1", vec![line(2)])]);
    }
}

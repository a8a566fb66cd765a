//! Runs `stockmesh-sim load` on a whole network in real processes, and checks its report. The short run has every kind of request, a killed leader
//! and a paused 3PL.

use std::path::Path;
use std::process::{Command, Output};

use serde_json::Value;

/// Everything at once, for a few seconds. The first limit can't be kept, the second can't be broken.
const SCENARIO: &str = r#"
name = "everything"
warm_up_seconds = 1

[orders]
lines = [1, 2]
units = [1, 2]

[carts]
hold_seconds = 5
extended_percent = 50
ordered_percent = 50

[network]
items = 10
units = 200

[mix]
reads = 1.0
repeats = 0.5
cancels = 0.5
lookups = 0.5
carts = 1.0
counter_sales = 0.5
receipts = 0.5
corrections = 0.5
returns = 0.5

[[phases]]
name = "all at once"
seconds = 9
rate = 10

[[events]]
at = 2
do = "kill-leader"
seconds = 1

[[events]]
at = 3
do = "pause"
node = "tpl-1"
seconds = 2

[[events]]
at = 8
do = "cut-off"

[limits]
p50_ms = 0.0001
failed_percent = 100
"#;

fn load(scenario: &Path, more: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_stockmesh-sim"));
    command.args(["load", "--repeat", "1", "--scenario"]).arg(scenario).args(more);
    command.output().expect("the simulator starts")
}

fn names(list: &Value, is_in: impl Fn(&Value) -> bool, name: &str) -> Vec<String> {
    let rows = list.as_array().expect("a list");
    rows.iter().filter(|row| is_in(row)).map(|row| row[name].as_str().unwrap_or_default().to_owned()).collect()
}

#[test]
fn a_network_that_loses_its_leader_keeps_units_and_books() {
    let folder = tempfile::tempdir().unwrap();
    let scenario = folder.path().join("everything.toml");
    std::fs::write(&scenario, SCENARIO).unwrap();
    let (json, page) = (folder.path().join("load.json"), folder.path().join("load.html"));
    let output = load(&scenario, &["--json", json.to_str().unwrap(), "--report", page.to_str().unwrap()]);
    let said = format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    // 3: a limit was broken, and that is the one that can't be kept.
    assert_eq!(output.status.code(), Some(3), "{said}");
    let report: Value = serde_json::from_slice(&std::fs::read(&json).unwrap()).unwrap();
    let run = &report["runs"][0];
    assert_eq!(names(&run["verdicts"], |row| row["passed"] == false, "what"), ["orders, p50, ms"]);
    assert_eq!(names(&run["verdicts"], |row| row["passed"] == true, "what"), ["requests failed, %"]);
    assert_eq!(names(&run["checks"], |row| row["passed"] == false, "name"), Vec::<String>::new(), "{said}");
    let passed = names(&run["checks"], |row| row["passed"] == true, "name");
    for check in ["no unit promised twice", "units conserved", "every fact posted once", "books balanced"] {
        assert!(passed.iter().any(|name| name == check), "{check} is not among {passed:?}");
    }
    assert_eq!((&run["broken"], &run["wrong"]), (&serde_json::json!([]), &serde_json::json!({})));
    let kinds = run["kinds"].as_object().unwrap();
    assert_eq!(kinds.len(), 12);
    for (kind, figures) in kinds {
        // People at nodes are quick: it may be too late for every cancellation.
        let part = if kind == "cancellations" { "offered" } else { "done" };
        assert!(figures[part].as_u64() > Some(0), "{kind}: {figures}\n{said}");
    }
    let samples = run["entries_behind"].as_array().unwrap();
    assert!(!samples.is_empty() && run["furthest_behind"].as_object().unwrap().len() == 18, "{run}");
    let events = names(&run["events"], |_| true, "what").join("\n");
    let page = std::fs::read_to_string(&page).unwrap();
    for event in ["which leads, is killed", "is back", "tpl-1 stands still", "tpl-1 goes on", "tasks are still open"] {
        assert!(events.contains(event), "{event} is not among\n{events}");
        assert!(page.contains(event), "{event} is not in the page");
    }
}

#[test]
fn a_scenario_with_nodes_does_not_load_somebody_elses_network() {
    let output = load(Path::new("center-down"), &["--address", "127.0.0.1:1", "--insecure-dev"]);
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(1) && said.contains("needs a network of our own"), "{said}");
}

#[test]
fn bench_measures_a_coordinator_beside_a_simulator_and_refuses_other_programs() {
    let (sim, folder) = (env!("CARGO_BIN_EXE_stockmesh-sim"), tempfile::tempdir().unwrap());
    // This package builds no coordinator program of its own. A child writes the script, so no thread here holds it open when it starts.
    let script = format!("#!/bin/sh\nexec '{sim}' {} coordinator \"$@\"\n", stockmesh_sim::SERVICE_ARGUMENT);
    let write = ["-c", r#"printf %s "$0" > coordinator && chmod +x coordinator"#, &script];
    assert!(Command::new("sh").args(write).current_dir(&folder).status().unwrap().success());
    let bench = |program: &str| {
        let small = "bench --nodes 2 --items 5 --seconds 1 --steady-seconds 1 --in-flight 2 --stream-in-flight 8 --replayed 50 --json out";
        let turns = ["--program", program, "--beside", sim, "--steady-rounds", "2", "--starts", "2"];
        let output = Command::new(sim).args(small.split(' ')).args(turns).current_dir(&folder).output().unwrap();
        (output.status.code(), String::from_utf8_lossy(&output.stderr).into_owned())
    };
    for (program, reason) in [("/bin/true", "neither stockmesh-coordinator"), (".", "can't be run")] {
        let (code, said) = bench(program);
        assert!(code == Some(2) && said.contains(reason), "{said}");
    }
    let (code, said) = bench("coordinator");
    assert_eq!(code, Some(0), "{said}");
    let reports: [Value; 2] = serde_json::from_slice(&std::fs::read(folder.path().join("out")).unwrap()).unwrap();
    for (report, name) in reports.iter().zip(["/coordinator", "/stockmesh-sim"]) {
        assert!(report["setting"]["program"].as_str().unwrap().ends_with(name), "{report:#}");
        assert_eq!(report["starts_replayed_all"], true, "{report:#}");
        assert_eq!(report["each_start_seconds"].as_array().unwrap().len(), 2, "{report:#}");
        let half = report["levels"].as_array().unwrap().iter().find(|level| level["way"] == "half the rate").unwrap();
        assert_eq!(half["seconds"], 2.0, "{report:#}");
    }
}

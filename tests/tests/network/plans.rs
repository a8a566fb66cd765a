//! Tests a transfer plan from end to end, through the command lines. Proposals come from the coordinator's data and two files. They are approved
//! once, shipped and received. A second plan then has no proposals.

use serde_json::{Value, json};

use crate::desk::{Desk, rows};
use crate::world::{STORE_RESERVE, World, eventually};

const MUG: &str = "MUG-1";

const LANES: &str = "from,to,each,per_kg,minimum_units,pack,capacity_kg
dc-1,store-1,0.40,0.10,,,
store-1,dc-1,0.40,0.10,,,
";
const DEMAND: &str = "item,node,mean,variance,lost,hold,kept,stays
MUG-1,dc-1,5,,4.50,0.05,,
MUG-1,store-1,30,,4.50,0.05,,
";
/// A cost with too many decimals, and both lanes a second time.
const BAD_LANES: &str = "from,to,each
dc-1,store-1,0.1234567
dc-1,store-1,0.40
store-1,dc-1,0.40
store-1,dc-1,0.40
";

fn file(world: &World, name: &str, text: &str) -> String {
    let path = world.network.dir().join(name);
    std::fs::write(&path, text).expect("a file is written");
    path.display().to_string()
}

async fn transfers(desk: &Desk) -> Vec<Value> {
    rows(&desk.coordinator(&["transfer", "list"]).await, "transfers").to_vec()
}

fn units(plan: &Value) -> i64 {
    let lines = rows(plan, "transfers").iter().flat_map(|transfer| rows(transfer, "lines"));
    lines.map(|line| line["units"].as_i64().expect("a line has units")).sum()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_plan_is_approved_once_and_moves_what_it_says() {
    let world = World::start().await;
    let desk = Desk::of(&world);
    world.master_data(&[MUG]).await;
    world.receive("dc-1", MUG, 60, 300).await;
    world.wait_until_available(MUG, 60).await;

    let (lanes, demand) = (file(&world, "lanes.csv", LANES), file(&world, "demand.csv", DEMAND));
    let bad = file(&world, "bad-lanes.csv", BAD_LANES);
    let said = desk.try_coordinator(&["plan", "transfers", "--lanes", &bad, "--demand", &demand]).await;
    assert!(!said.done && said.complaint.contains("3 problems"), "{said:?}");
    assert!(["line 2", "line 3", "line 5"].iter().all(|line| said.complaint.contains(line)), "{said:?}");
    let unknown = file(&world, "unknown.csv", &DEMAND.replace("MUG-1,store-1", "NOBODY,store-1"));
    let said = desk.try_coordinator(&["plan", "transfers", "--lanes", &lanes, "--demand", &unknown]).await;
    assert!(!said.done && said.complaint.contains("UNKNOWN_ITEM"), "{said:?}");

    let path = world.network.dir().join("plan.json").display().to_string();
    let ask = ["plan", "transfers", "--lanes", &lanes, "--demand", &demand];
    let plan = desk.coordinator(&[&ask[..], &["--out", &path]].concat()).await;
    let planned = units(&plan);
    // The store expects to be asked for 30; the center keeps more than it expects to be asked for.
    assert!((31..=50).contains(&planned), "{plan}");
    let [transfer] = rows(&plan, "transfers") else { panic!("one lane is of use: {plan}") };
    assert_eq!((&transfer["from"], &transfer["to"]), (&json!("dc-1"), &json!("store-1")));
    assert_eq!(transfers(&desk).await, [] as [Value; 0], "a plan makes nothing");

    desk.coordinator(&["plan", "approve", &path, "--dry-run"]).await;
    assert_eq!(transfers(&desk).await, [] as [Value; 0], "a dry run makes nothing");
    let none = desk.try_coordinator(&["plan", "approve", &path, "--only", "7"]).await;
    assert!(none.complaint.contains("no proposal 7"), "{none:?}");
    let approve = ["plan", "approve", &path, "--expected", "2030-02-01", "--release"];
    let approved = desk.coordinator(&approve).await;
    assert_eq!(rows(&approved, "transfers")[0]["what"], json!("released"));
    desk.coordinator(&approve).await;
    let made = transfers(&desk).await;
    assert_eq!(made.len(), 1, "approved twice, made once: {made:#?}");
    let id = made[0]["transfer_id"].as_str().expect("a transfer has an id").to_owned();

    // Units of the released transfer count: there is nothing left to move, and nothing moves back.
    let again = desk.coordinator(&ask).await;
    assert_eq!(units(&again), 0, "{again}");

    let work = eventually("dc-1 has the transfer's work", || async {
        let tasks = world.clients.all_tasks("dc-1", true).await.expect("tasks are listed");
        tasks.into_iter().find(|task| task.quantity == planned).ok_or_else(|| "nothing yet".to_owned())
    })
    .await;
    desk.node("dc-1", &["ship", "--order", &work.order_id]).await;
    let part = format!("1:{MUG}={planned}");
    eventually("store-1 receives it", || async {
        let said = desk.try_node("store-1", &["transfer", "receive", &id, "--from", "dc-1", "--line", &part]).await;
        if said.done { Ok(()) } else { Err(said.complaint) }
    })
    .await;
    assert_eq!(world.level("store-1", MUG).await.on_hand, planned);
    assert_eq!(world.level("dc-1", MUG).await.on_hand, 60 - planned);
    world.settle().await;
    // The coordinator does not see what the store keeps for its counter: the file says it.
    let kept =
        DEMAND.replace("MUG-1,store-1,30,,4.50,0.05,,", &format!("MUG-1,store-1,30,,4.50,0.05,{STORE_RESERVE},"));
    let demand = file(&world, "demand-later.csv", &kept);
    let later = desk.coordinator(&["plan", "transfers", "--lanes", &lanes, "--demand", &demand]).await;
    assert_eq!(units(&later), 0, "what arrived is enough: {later}");
}

//! Tests that sites get names and hours from the right people, and that pages then use those names.

use serde_json::Value;
use stockmesh_sim::network::config::DESK_PROCESS;

use crate::customers::ask;
use crate::signed_in::sign_in;
use crate::world::{World, eventually};

const FORM: &str = "content-type: application/x-www-form-urlencoded\r\n";

/// Gets a page, or posts a form, and checks the answer's status.
async fn page(world: &World, cookie: &str, path: &str, form: &str, status: u16) -> String {
    let request = format!("{} {path}", if form.is_empty() { "GET" } else { "POST" });
    let answer = ask(world, &request, &format!("{cookie}{FORM}"), form).await;
    assert!(answer.starts_with(&format!("HTTP/1.1 {status}")), "{request}: {answer}");
    answer
}

async fn sites(world: &World, cookie: &str) -> Vec<Value> {
    let headers = format!("{cookie}content-type: application/json\r\n");
    let answer = ask(world, "POST /v1/SiteDirectoryService/ListSites", &headers, "{}").await;
    let body: Value = serde_json::from_str(answer.split_once("\r\n\r\n").expect("a body").1).expect(&answer);
    body["sites"].as_array().cloned().unwrap_or_default()
}

#[tokio::test(flavor = "multi_thread")]
async fn operators_name_sites_managers_set_their_own_hours_and_pages_use_the_names() {
    let mut world = World::start_with_desk().await;
    world.master_data(&["MUG-1"]).await;
    let operator = sign_in(&world, "olga", "operator").await;
    let manager = sign_in(&world, "sam", "store-manager@store-1").await;
    let clerk = sign_in(&world, "carl", "ar-clerk").await;
    eventually("both sites are online", || async {
        let found = sites(&world, &clerk).await;
        let online = found.iter().filter(|site| site["status"] == "online").count();
        if online == 2 { Ok(()) } else { Err(format!("{found:?}")) }
    })
    .await;

    let edit = "/settings/sites/store-1/edit";
    let refused = page(&world, &operator, edit, "name=Leeds&city=Leeds&country=ZZ", 200).await;
    assert!(refused.contains("There is no country") && refused.contains("value=\"Leeds\""), "{refused}");
    page(&world, &operator, edit, "name=Leeds+%3Cb%3E&city=Leeds&country=GB&version=1", 303).await;
    let refused = page(&world, &manager, edit, "name=Mine", 403).await;
    assert!(refused.contains("It takes the role operator; sam has store manager at Leeds &lt;b&gt;."), "{refused}");
    assert!(!refused.contains("SiteDirectoryService"), "{refused}");

    page(&world, &manager, "/settings/sites/dc-1/hours", "mon=9-17", 403).await;
    let refused = page(&world, &manager, "/settings/sites/store-1/hours", "mon=9-17&tue=17-9", 200).await;
    assert!(refused.contains("aria-invalid") && refused.contains("closes after it opens"), "{refused}");
    page(&world, &manager, "/settings/sites/store-1/hours", "mon=9-17%3A30&version=2", 303).await;
    page(&world, &operator, "/settings/sites/nowhere", "", 404).await;

    world.network.stop(DESK_PROCESS).await.unwrap();
    world.network.restart(DESK_PROCESS).await.unwrap();
    let shown = page(&world, &manager, "/settings/sites/store-1", "", 200).await;
    assert!(shown.contains("<h1>Leeds &lt;b&gt;</h1>") && shown.contains("09:00–17:30"), "{shown}");
    let listed = page(&world, &operator, "/settings/sites?q=leeds", "", 200).await;
    assert!(listed.contains("Leeds, United Kingdom") && !listed.contains("/settings/sites/dc-1"), "{listed}");
    let store = sites(&world, &clerk).await.remove(1);
    assert!(store["details"]["name"] == "Leeds <b>" && store["hours"][0]["closes_minute"] == 1_050, "{store}");

    eventually("the figures name the site", || async {
        let figures = ask(&world, "GET /sites?site=store-1", &clerk, "").await;
        if figures.contains(">Leeds &lt;b&gt;</option>") { Ok(()) } else { Err(figures) }
    })
    .await;
}

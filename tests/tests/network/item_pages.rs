//! Tests the item pages as a browser uses them, where items are governed.

use std::collections::BTreeMap;

use serde_json::json;
use stockmesh_service::request::new_request_id;
use stockmesh_sim::network::config::DESK_PROCESS;

use crate::access::json_of;
use crate::customers::ask;
use crate::signed_in::sign_in;
use crate::world::{World, eventually};

const FORM: &str = "content-type: application/x-www-form-urlencoded\r\n";
const PRODUCT: &str = "/items/item?product=HOODIE";
const EDIT: &str = "/items/edit?product=HOODIE";
const EXPORT: &str = "/items?q=hoodie&export=csv";

async fn get(world: &World, cookie: &str, path: &str) -> String {
    let answer = ask(world, &format!("GET {path}"), cookie, "").await;
    assert!(answer.starts_with("HTTP/1.1 200"), "{path}: {answer}");
    answer
}

fn between<'a>(text: &'a str, start: &str, end: char) -> Option<&'a str> {
    text.split_once(start)?.1.split(end).next()
}

/// Sends the inputs of a page's product form, with some of them changed.
async fn send(world: &World, cookie: &str, path: &str, page: &str, typed: &[(&str, &str)]) -> String {
    let form = page.split_once("multipart/form-data").expect(page).1;
    let mut fields = BTreeMap::new();
    for tag in form.split("<input").skip(1).filter_map(|rest| rest.split('>').next()) {
        if !tag.contains("type=\"checkbox\"") || tag.contains(" checked") {
            fields.extend(between(tag, " name=\"", '"').zip(between(tag, " value=\"", '"')));
        }
    }
    fields.extend(typed.iter().copied());
    let mut body = String::new();
    for (name, value) in fields {
        body += &format!("--cut\r\ncontent-disposition: form-data; name=\"{name}\"\r\n\r\n{value}\r\n");
    }
    let headers = format!("{cookie}content-type: multipart/form-data; boundary=cut\r\n");
    ask(world, &format!("POST {path}"), &headers, &format!("{body}--cut--\r\n")).await
}

async fn shows(world: &World, cookie: &str, path: &str, texts: &[&str]) {
    eventually(&format!("{path} shows {texts:?}"), || async {
        let page = get(world, cookie, path).await;
        if texts.iter().all(|text| page.contains(text)) { Ok(()) } else { Err(page) }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_grid_of_variants_is_published_only_by_a_second_person_and_a_stale_form_is_refused() {
    let mut world = World::start_with_desk().await;
    world.master_data(&["MUG-1"]).await;
    world.network.stop(DESK_PROCESS).await.unwrap();
    let file = world.network.dir().join("config").join(format!("{DESK_PROCESS}.toml"));
    let settings = std::fs::read_to_string(&file).unwrap();
    std::fs::write(&file, format!("{settings}\n[items]\ngoverned = true\n")).unwrap();
    world.network.restart(DESK_PROCESS).await.unwrap();
    let world = &world;
    let (mel, max) = (&sign_in(world, "mel", "merchandiser").await, &sign_in(world, "max", "merchandiser").await);

    let empty = get(world, mel, "/items/new").await;
    assert!(empty.contains("A second person must approve for merchandising"), "{empty}");
    let typed = [("name", "Hoodie"), ("values0", "Navy, Red"), ("values1", "S, M"), ("all_prices", "35")];
    let grid = send(world, mel, "/items/new", &empty, &typed).await;
    assert!(grid.contains("value=\"HOODIE-NAVY-S\"") && grid.contains("value=\"HOODIE-RED-M\""), "{grid}");
    let refused = send(world, mel, "/items/new", &grid, &[("do", "save"), ("variants[3].made", "")]).await;
    assert!(refused.contains("aria-invalid") && refused.contains("needed for publishing"), "{refused}");
    for attempt in ["first", "repeated"] {
        let saved = send(world, mel, "/items/new", &refused, &[("do", "save"), ("all_weights", "450")]).await;
        assert!(saved.starts_with("HTTP/1.1 303") && saved.contains(PRODUCT), "{attempt}: {saved}");
    }
    let waiting = get(world, mel, PRODUCT).await;
    assert!(waiting.contains("3 variants") && waiting.contains("35.00"), "{waiting}");
    assert!(waiting.matches(">Withdraw<").count() == 1 && !waiting.contains(">Approve<"), "{waiting}");

    let id = between(&waiting, "/items/change?change=", '"').expect(&waiting);
    let change = format!("/items/change?change={id}");
    ask(world, &format!("POST {change}"), &format!("{mel}{FORM}"), "do=approve").await;
    let (headers, approval) =
        (format!("{mel}content-type: application/json\r\n"), json!({ "change_id": id, "approve": true }));
    let (status, answer) = json_of(world, "POST /v1/ProductService/DecideProductChange", &headers, &approval).await;
    assert!(status >= 400 && answer.to_string().contains("SAME_PERSON"), "{status} {answer}");
    shows(world, max, &change, &["Change awaiting your approval", ">Approve<"]).await;
    ask(world, &format!("POST {change}"), &format!("{max}{FORM}"), "do=approve").await;
    shows(world, mel, &change, &[">Done<", "1 changed, 0 refused"]).await;
    shows(world, mel, "/items?view=active&q=navy", &[PRODUCT, "3 variants"]).await;

    let (mels_form, maxs_form) = (get(world, mel, EDIT).await, get(world, max, EDIT).await);
    send(world, max, EDIT, &maxs_form, &[("do", "save"), ("brand", "Example Knit")]).await;
    let waiting = get(world, mel, PRODUCT).await;
    let id = between(&waiting, "/items/change?change=", '"').expect(&waiting);
    ask(world, &format!("POST /items/change?change={id}"), &format!("{mel}{FORM}"), "do=approve").await;
    shows(world, mel, "/items?q=hoodie", &["Example Knit"]).await;
    let stale = send(world, mel, EDIT, &mels_form, &[("do", "save"), ("name", "Zip hoodie")]).await;
    assert!(stale.contains("changed this item meanwhile") && stale.contains("value=\"Zip hoodie\""), "{stale}");
    let preview = send(world, mel, EDIT, &stale, &[("do", "preview")]).await;
    assert!(preview.contains("<ins>Zip hoodie</ins>") && !preview.contains("Example Knit"), "{preview}");

    // Neither an offer nor a price for abroad takes the regular price's place in the export.
    let export = get(world, mel, EXPORT).await;
    let own = &export.split_once("35.00,").expect(&export).1[..3];
    for (currency, until) in [(own, "2999-12-31"), ("CHF", "")] {
        let price = json!({ "item": "HOODIE-NAVY-S", "currency_code": currency, "until_date": until,
            "taxes_inside": true, "steps": [{ "from_quantity": 1, "each_minor": 3_400 }] });
        let request = json!({ "request_id": new_request_id(), "prices": [price] });
        let (status, answer) = json_of(world, "POST /v1/PriceService/ChangePrices", &headers, &request).await;
        assert_eq!(status, 200, "{answer}");
    }
    shows(world, mel, "/items?q=hoodie", &["34.00 – "]).await;
    let export = get(world, mel, EXPORT).await;
    assert!(export.matches(",35.00,").count() == 3 && !export.contains("34.00"), "{export}");

    let labels = get(world, mel, "/items/labels?key=HOODIE&kind=barcode&paper=a4-21&copies=2&start=1&priced=yes").await;
    assert!(labels.contains("application/pdf") && labels.contains("%PDF"), "{labels}");
}

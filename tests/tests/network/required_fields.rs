//! Tests that the services refuse a request without a field that the OpenAPI document marks as required.
//!
//! `required_fields.json` has the complete requests, in the order in which they are sent. `TODAY` and `URL` in it are filled in here.

use std::collections::BTreeSet;

use serde_json::Value;
use stockmesh_types::LogTime;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use crate::access::{json_of, system_key};
use crate::world::{World, now_ms};

const ROLES: [&str; 6] = ["order-router", "customer-service", "merchandiser", "buyer", "planner", "controller"];

/// A required field: the JSON pointer of its schema in the document, and its name.
type Mark = (String, String);

fn required(schema: &Value) -> impl Iterator<Item = &str> {
    schema["required"].as_array().into_iter().flatten().filter_map(Value::as_str)
}

/// Collects the marks in a part of the document.
fn all_marks(part: &Value, at: &str, found: &mut BTreeSet<Mark>) {
    found.extend(required(part).map(|name| (at.to_owned(), name.to_owned())));
    for (name, inner) in part.as_object().into_iter().flatten() {
        all_marks(inner, &format!("{at}/{}", name.replace('/', "~1")), found);
    }
}

/// Collects the marks that apply to a part of a request, each with the pointer of its object in the request. The first element stands for a list.
fn marks_of(document: &Value, schema_at: &str, part: &Value, at: &str, found: &mut Vec<(Mark, String)>) {
    let Some(schema) = document.pointer(schema_at) else { return };
    if let Some(target) = schema["$ref"].as_str() {
        marks_of(document, target.trim_start_matches('#'), part, at, found);
    }
    found.extend(required(schema).map(|name| ((schema_at.to_owned(), name.to_owned()), at.to_owned())));
    for (name, inner) in part.as_object().into_iter().flatten() {
        marks_of(document, &format!("{schema_at}/properties/{name}"), inner, &format!("{at}/{name}"), found);
    }
    if let Some(first) = part.get(0) {
        marks_of(document, &format!("{schema_at}/items"), first, &format!("{at}/0"), found);
    }
}

/// An address at which this test answers every request with 204.
async fn receiver() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/hook", listener.local_addr().unwrap());
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            if stream.read(&mut [0; 4_096]).await.is_ok_and(|length| length > 0) {
                // The desk may have gone.
                let _ = stream.write_all(b"HTTP/1.1 204 No Content\r\nconnection: close\r\n\r\n").await;
            }
        }
    });
    url
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_without_a_required_field_is_refused() {
    let world = World::start_with_desk().await;
    world.master_data(&["MUG-1"]).await;
    let key = system_key(&world, "erp", &ROLES).await;
    let (_, document) = json_of(&world, "GET /v1/openapi.json", "", &Value::Null).await;
    let mut untested = BTreeSet::new();
    all_marks(&document, "", &mut untested);
    untested.retain(|(schema, _)| schema != "/components/schemas/Problem");
    assert!(untested.len() > 150, "{} marks", untested.len());

    let requests = include_str!("required_fields.json")
        .replace("TODAY", &LogTime(now_ms()).date().to_string())
        .replace("URL", &receiver().await);
    for (method, complete) in serde_json::from_str::<Vec<(String, Value)>>(&requests).unwrap() {
        let (address, mut marks) = (format!("POST /v1/{method}"), Vec::new());
        let schema =
            format!("/paths/~1v1~1{}/post/requestBody/content/application~1json/schema", method.replace('/', "~1"));
        marks_of(&document, &schema, &complete, "", &mut marks);
        let mut answers = Vec::new();
        for (mark, object) in marks {
            let (mut request, name) = (complete.clone(), mark.1.clone());
            let fields = request.pointer_mut(&object).and_then(Value::as_object_mut).unwrap();
            assert!(fields.remove(&name).is_some(), "the example of {method} lacks {object}/{name}");
            answers.push((name, json_of(&world, &address, &key, &request).await));
            untested.remove(&mark);
        }
        // The state may refuse the complete request too, but for another cause.
        let (status, usual) = json_of(&world, &address, &key, &complete).await;
        assert!(matches!(status, 200 | 404 | 409), "{method}: {usual}");
        for (name, (status, answer)) in answers {
            let is_named = answer["field"].as_str().is_some_and(|field| field.ends_with(&name));
            let is_cause = is_named || answer["detail"] != usual["detail"];
            assert!(matches!(status, 400 | 404 | 409) && is_cause, "{method} without {name}: {answer}");
        }
    }
    assert!(untested.is_empty(), "add a request with these fields to required_fields.json: {untested:#?}");
}

//! The form that adds or corrects the tracking number of a shipped parcel.

use std::collections::BTreeSet;

use axum::extract::Path;
use kit::store::{Connection, params};
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Editor, Field, Head, Reply, card};
use maud::html;
use stockmesh_proto::desk::v1::{OrderStory, SetParcelTrackingRequest, StoryParcel};
use stockmesh_types::Reject;

use crate::orders::forms::order_address;
use crate::shipping::by_hand::{self, BY_HAND, MAX_TEXT, MAX_URL};

const SET: &str = "stockmesh.desk.v1.ParcelService/SetParcelTracking";
const CARRIER: Field = Field::text("carrier", "Carrier").max_length(MAX_TEXT);
const TRACKING: Field = Field::text("tracking", "Tracking number").max_length(MAX_TEXT);
const URL: Field = Field::text("tracking_url", "Tracking link").optional().max_length(MAX_URL);

pub fn link(order_id: &str, parcel: &StoryParcel) -> String {
    let parcel = [
        ("site", parcel.node.as_str()),
        ("parcel", &parcel.shipment_id),
        (CARRIER.name, &parcel.carrier),
        (TRACKING.name, &parcel.tracking),
        (URL.name, &parcel.tracking_url),
    ];
    address(&format!("{}/tracking", order_address(order_id)), &parcel)
}

/// The parcels whose number the visitor may set, by site and shipment.
pub async fn editable(visitor: &Visitor, story: &OrderStory) -> Result<BTreeSet<(String, String)>, Reject> {
    let left = story.parcels.iter().filter(|parcel| parcel.state == "left" && visitor.client().may(SET));
    let left: Vec<_> = left.map(|parcel| (parcel.node.clone(), parcel.shipment_id.clone())).collect();
    let read = move |connection: &Connection| {
        let mut found = BTreeSet::new();
        for (node, shipment_id) in left {
            if !by_hand::has_bought_label(connection, &node, &shipment_id)? {
                found.insert((node, shipment_id));
            }
        }
        Ok(found)
    };
    visitor.desk.readers.read(read).await
}

fn page(visitor: &Visitor, id: &str, editor: &Editor) -> Reply {
    let fields = html! { div.body { @for field in [CARRIER, TRACKING, URL] { (editor.field(&field)) } } };
    let content = html! {
        div.narrow { (card("Tracking", fields)) }
        (editor.savebar("The customer sees it on the page of their order. No further e-mail is sent.", "Save tracking"))
    };
    let action =
        address(&visitor.path, &[("site", visitor.query.get("site")), ("parcel", visitor.query.get("parcel"))]);
    Ok(visitor.page(
        Head::new("Tracking number").line(html! { a href=(order_address(id)) { "Order " (id) } }),
        editor.form(&action, content),
    ))
}

pub async fn show(visitor: Visitor, Path(id): Path<String>) -> Reply {
    visitor.may(SET)?;
    let mut editor = Editor::submitted(&visitor.locale, &visitor.query);
    if editor.get(&CARRIER).is_empty() {
        let sql = "SELECT carrier FROM parcel WHERE number = (SELECT max(number) FROM parcel) AND provider = ?1";
        let last = visitor
            .desk
            .readers
            .read(move |connection| Ok(connection.optional::<String, _>(sql, params![BY_HAND])?))
            .await?;
        editor = editor.with(&CARRIER, last.unwrap_or_default());
    }
    page(&visitor, &id, &editor)
}

pub async fn submit(visitor: Visitor, Path(id): Path<String>, form: Form) -> Reply {
    visitor.may(SET)?;
    let (editor, by) = (Editor::submitted(&visitor.locale, &form), visitor.credentials.caller.principal().clone());
    let request = SetParcelTrackingRequest {
        order_id: id.clone(),
        node: visitor.query.get("site").to_owned(),
        shipment_id: visitor.query.get("parcel").to_owned(),
        carrier: editor.get(&CARRIER).to_owned(),
        tracking: editor.get(&TRACKING).to_owned(),
        tracking_url: editor.get(&URL).to_owned(),
    };
    match visitor.desk.writer.run(move |connection| by_hand::set_tracking(connection, &by, request)).await {
        Ok(_) => Ok(visitor.finish(&order_address(&id), Ok(Flash::done("Tracking number saved")))),
        Err(reject) => {
            editor.refuse(reject);
            page(&visitor, &id, &editor)
        }
    }
}

//! WooCommerce's plugin: its download, and the endpoints at which it reserves units while a customer pays.
//!
//! A shop that is paused, or that sets units aside, is told to go on: it sells by the stock that it shows.

use std::io::{Cursor, Write};
use std::sync::Arc;

use axum::Router;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::routing::{get, post};
use bytes::Bytes;
use kit::Desk;
use kit::web::Reply;
use kit::web::attachment;
use kit::web::request::Visitor;
use serde::Deserialize;
use stockmesh_formats::orders::Person;
use stockmesh_service::status::explain;
use stockmesh_types::{Reason, Reject};
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use super::{CHANGE, webhooks};
use crate::shops::port::woocommerce::RESERVATION;
use crate::shops::stock::checkout::{self, Outcome};
use crate::shops::{conversion, orders, supervisor};

pub const DOWNLOAD: &str = "/settings/connections/shop/plugin";
const SOURCE: &str = include_str!("../../../../shops/woocommerce/stockmesh.php");

#[derive(Default, Deserialize)]
#[serde(default)]
struct Checkout {
    reservation: String,
    country: String,
    postal_code: String,
    lines: Vec<CheckoutLine>,
}

#[derive(Deserialize)]
struct CheckoutLine {
    id: u64,
    sku: String,
    quantity: i64,
}

pub fn routes() -> Router<Arc<Desk>> {
    Router::new().route(DOWNLOAD, get(download)).route("/hooks/woocommerce/{name}/{action}", post(answer))
}

fn archive() -> std::io::Result<Vec<u8>> {
    let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
    zip.start_file("stockmesh/stockmesh.php", SimpleFileOptions::default())?;
    zip.write_all(SOURCE.as_bytes())?;
    Ok(zip.finish()?.into_inner())
}

async fn download(visitor: Visitor) -> Reply {
    visitor.may(CHANGE)?;
    let archive = archive().map_err(|error| Reject::new(Reason::NoAnswer, error.to_string()))?;
    Ok(attachment("stockmesh-for-woocommerce", "zip", "application/zip", archive))
}

async fn answer(
    State(desk): State<Arc<Desk>>,
    Path((name, action)): Path<(String, String)>,
    headers: HeaderMap,
    body: Bytes,
) -> Result<(), StatusCode> {
    let account = webhooks::signer(&desk, name, &headers, &body).await?;
    let _share = webhooks::admit(&body).await?;
    let Checkout { reservation, country, postal_code, lines } = match action.as_str() {
        "ping" => return Ok(()),
        "reserve" | "release" => serde_json::from_slice(&body).map_err(|_| StatusCode::BAD_REQUEST)?,
        _ => return Err(StatusCode::NOT_FOUND),
    };
    if !reservation.starts_with(RESERVATION) || checkout::is_renewed(&reservation) {
        return Err(StatusCode::BAD_REQUEST);
    }
    let mut active = supervisor::active(&desk).await.map_err(|_| StatusCode::SERVICE_UNAVAILABLE)?.into_iter();
    let shop = active.find(|shop| shop.link.name() == account.name && account.in_force.reserves_at_checkout);
    let Some(shop) = shop else { return Ok(()) };
    if action == "release" {
        // One that can't be released ends by itself.
        let _ = orders::release(&desk, &shop.link, &reservation).await;
        return Ok(());
    }
    let (matches, mut units) = (account.matches(&desk), Vec::new());
    for CheckoutLine { id, sku, quantity } in lines {
        units.push((
            matches.item_of(&id.to_string(), &sku).await.map_err(|_| StatusCode::SERVICE_UNAVAILABLE)?,
            quantity,
        ));
    }
    let ship_to =
        conversion::place(&Person { country, postal_code: postal_code.trim().to_owned(), ..Person::default() });
    // The shop has shown units that are gone, or is about to take some from its level.
    shop.link.touch(units.iter().map(|(item, _)| item.clone()));
    match checkout::reserve(&desk, &shop.link, &reservation, ship_to, units).await {
        Ok(Outcome::Reserved) => Ok(()),
        Ok(Outcome::SoldOut) => Err(StatusCode::CONFLICT),
        Err(status) => {
            tracing::info!(shop = account.name, why = explain(&status), "a checkout could not reserve");
            Err(StatusCode::SERVICE_UNAVAILABLE)
        }
    }
}

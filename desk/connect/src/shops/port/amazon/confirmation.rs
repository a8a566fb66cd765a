//! Confirms a parcel to Amazon, once.
//!
//! A parcel keeps its reference on each repeat, so Amazon takes a repeat as an edit of the same package.

use axum::http::Method;
use kit::web::request::encoded;
use ring::digest::{SHA256, digest};
use serde_json::{Value, json};
use stockmesh_desk_core::shops::ShopParcel;
use stockmesh_service::moment;

use super::super::ShopError;
use super::Amazon;
use super::limiter::Operation;
use super::objects::Order;

/// Carriers whose tracking Amazon follows, by its codes. Any other goes by its name.
const CARRIERS: [&str; 16] = [
    "Australia Post",
    "Canada Post",
    "Chronopost",
    "Correos",
    "Deutsche Post",
    "DHL",
    "DPD",
    "FedEx",
    "GLS",
    "La Poste",
    "Parcelforce",
    "Poste Italiane",
    "Royal Mail",
    "UPS",
    "USPS",
    "Yodel",
];

/// A positive number of up to nine digits.
fn reference(parcel: &ShopParcel) -> String {
    let hash = digest(&SHA256, parcel.name.as_bytes());
    (hash.as_ref()[..7].iter().fold(0, |number, byte| number << 8 | u64::from(*byte)) % 999_999_999 + 1).to_string()
}

fn carrier_code(carrier: &str) -> &'static str {
    let letters = |name: &str| name.chars().filter(char::is_ascii_alphanumeric).collect::<String>().to_lowercase();
    CARRIERS.into_iter().find(|code| letters(code) == letters(carrier)).unwrap_or("Other")
}

/// The body of a parcel's confirmation, or the reason why it can't have one.
pub(super) fn request(order: &Order, parcel: &ShopParcel) -> Result<Value, String> {
    if parcel.tracking.is_empty() || parcel.carrier.is_empty() {
        return Err(
            "Amazon needs the carrier and the tracking number of a parcel: enter them on the order's page, or \
                    confirm the shipment in Seller Central"
                .to_owned(),
        );
    }
    let lines = order.order_items.iter().filter_map(|line| {
        let quantity = parcel.units.get(&order.line_id(&line.order_item_id))?;
        Some(json!({ "orderItemId": line.order_item_id, "quantity": quantity }))
    });
    Ok(json!({
        "marketplaceId": order.sales_channel.marketplace_id,
        "packageDetail": {
            "packageReferenceId": reference(parcel),
            "carrierCode": carrier_code(&parcel.carrier),
            "carrierName": parcel.carrier,
            "trackingNumber": parcel.tracking,
            "shipDate": moment::text(parcel.left_ms.max(order.created_time.0) / 1_000 * 1_000),
            "orderItems": Vec::from_iter(lines),
        },
    }))
}

impl Amazon {
    pub(super) async fn confirm(&self, order: &Order, parcel: &ShopParcel) -> Result<(), ShopError> {
        let (id, body) = (&order.order_id, request(order, parcel).map_err(ShopError::Refused)?);
        let path = format!("/orders/v0/orders/{}/shipmentConfirmation", encoded(id));
        // Without an answer, only Amazon's own order tells what became of it.
        self.book().doubt(id);
        match self.client.write(Operation::ConfirmShipment, Method::POST, &path, &body).await {
            Ok(_) => {
                self.book().note_confirmed(id, parcel);
                Ok(())
            }
            // Staff, or an earlier request, may have confirmed it. The next step then starts from the order as it is now.
            Err(ShopError::Refused(why)) => match self.read_order(id).await? {
                Some(again) if again.parcels() != order.parcels() || again.status() != order.status() => Ok(()),
                _ => Err(ShopError::Refused(format!("its parcel can't be confirmed. {why}"))),
            },
            Err(silent) => Err(silent),
        }
    }
}

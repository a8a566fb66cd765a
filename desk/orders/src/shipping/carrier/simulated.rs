//! A simulated carrier. Within three minutes each parcel is in transit, out for delivery and delivered.
//!
//! The carrier keeps no state. A shipment's reference encodes the parcel's fate and the time when its label was bought. The fate depends on the
//! destination city: a parcel to `Refused` gets no label, one to `Returned` is sent back, one to `Lost` is lost, and one to `Nextdoor` is delivered
//! at once.

use stockmesh_desk_core::shipping::{Delivery, Scan, Tracked};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{LogTime, Reason, Reject};

use super::{Bought, Carrier, CarrierError, Consignment, Files};

/// Name on labels.
const NAME: &str = "Example Post";
/// Times after the label, in seconds.
const PICKED_UP_S: i64 = 20;
const ON_VAN_S: i64 = 80;
const AT_DOOR_S: i64 = 160;

/// The carrier.
pub struct Simulated;

/// Time at which the label was bought, and the fate of the parcel.
fn parts(reference: &str) -> Option<(i64, &str)> {
    let (time, rest) = reference.strip_prefix("sim-")?.split_once('-')?;
    Some((time.parse().ok()?, rest.split('-').next()?))
}

/// Scans of a parcel up to now.
fn scans(bought_ms: i64, fate: &str, now_ms: i64) -> Vec<Scan> {
    let end = match fate {
        "returned" => (Delivery::Returning, "addressee unknown"),
        "lost" => (Delivery::Lost, "not found after a search"),
        _ => (Delivery::Delivered, "left with the recipient"),
    };
    let pace = if fate == "nextdoor" { 0 } else { 1_000 };
    let all = [
        (PICKED_UP_S, Delivery::OnTheWay, "collected from the sender"),
        (ON_VAN_S, Delivery::OutForDelivery, "on the van"),
        (AT_DOOR_S, end.0, end.1),
    ];
    let scan = |(at, delivery, text): (i64, Delivery, &str)| Scan {
        // No two scans are of one moment.
        time_ms: bought_ms + at * pace + at,
        delivery,
        text: text.to_owned(),
    };
    all.map(scan).into_iter().filter(|scan| scan.time_ms <= now_ms).collect()
}

#[tonic::async_trait]
impl Carrier for Simulated {
    fn name(&self) -> &'static str {
        "simulated"
    }

    async fn begin(&self, parcel: &Consignment) -> Result<String, CarrierError> {
        let city = parcel.to.address.as_ref().map(|address| address.city.to_lowercase()).unwrap_or_default();
        let fate = match city.as_str() {
            "refused" => return Err(CarrierError::Refused("Address not found: House number is missing".to_owned())),
            fate @ ("returned" | "lost" | "nextdoor") => fate,
            _ => "plain",
        };
        Ok(format!("sim-{}-{fate}-{}", now_ms(), parcel.name))
    }

    async fn buy(&self, reference: &str, _: &Consignment) -> Result<Bought, CarrierError> {
        let (time_ms, _) = parts(reference).ok_or_else(|| CarrierError::Refused("not of this carrier".to_owned()))?;
        // Two parcels of one millisecond differ by their names.
        let name = reference.bytes().fold(7_u64, |hash, byte| (hash * 31 + u64::from(byte)) % 10_000);
        let tracking = format!("EP{:09}{name:04}GB", time_ms.rem_euclid(1_000_000_000));
        Ok(Bought { carrier: NAME.to_owned(), service: "Standard".to_owned(), tracking, url: String::new() })
    }

    async fn label(&self, _: &str) -> Result<Files, CarrierError> {
        Ok(Files::default())
    }

    async fn void(&self, _: &str) -> Result<(), CarrierError> {
        Ok(())
    }

    async fn manifest(&self, references: &[String]) -> Result<String, CarrierError> {
        Ok(format!("manifest of {}", references.first().map_or("", String::as_str)))
    }

    async fn manifest_file(&self, _: &str) -> Result<Vec<u8>, CarrierError> {
        Ok(Vec::new())
    }

    async fn track(&self, reference: &str) -> Result<Option<Tracked>, CarrierError> {
        let Some((bought_ms, fate)) = parts(reference) else { return Ok(None) };
        let now_ms = now_ms();
        let scans = scans(bought_ms, fate, now_ms);
        let delivery = scans.last().map(|scan| scan.delivery).unwrap_or_default();
        let expected_date = LogTime(bought_ms + AT_DOOR_S * 1_000).date().to_string();
        Ok(Some(Tracked { updated_ms: now_ms, delivery, expected_date, url: String::new(), scans }))
    }

    fn interval_ms(&self, _: Delivery) -> i64 {
        3_000
    }

    async fn news(&self, _: &str, _: &[u8]) -> Result<Option<(String, Tracked)>, Reject> {
        Err(Reject::new(Reason::EventNotSigned, "the simulated carrier sends no events"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_parcel_moves_within_minutes() {
        let at = |fate, seconds: i64| scans(0, fate, seconds * 1_000 + 900).last().map(|scan| scan.delivery);
        assert_eq!(
            [at("plain", 5), at("plain", 30), at("plain", 100)],
            [None, Some(Delivery::OnTheWay), Some(Delivery::OutForDelivery)]
        );
        assert_eq!([at("plain", 170), at("returned", 170)], [Some(Delivery::Delivered), Some(Delivery::Returning)]);
        assert_eq!(at("nextdoor", 1), Some(Delivery::Delivered));
        assert_eq!(parts("sim-17-lost-dc-1 s-1"), Some((17, "lost")));
    }
}

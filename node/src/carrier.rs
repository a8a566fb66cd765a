//! Built-in carriers, for sites whose desk is not connected to a carrier. A carrier supplies the tracking number for a label. Real carriers are
//! reached through the desk ([`crate::copies::recipients`]).
//!
//! The only built-in carrier is [`TestCarrier`]. It derives tracking numbers from the shipment, so a repeated request gets the same number.
//!
//! Must not know: stock, gRPC.

use sha2::{Digest, Sha256};
use stockmesh_types::{NodeId, OrderId, Reason, Reject};

/// A parcel to book with a carrier.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Parcel {
    /// Node that sends it.
    pub node: NodeId,
    /// Shipment id, which identifies the parcel across repeated requests.
    pub shipment_id: OrderId,
    /// Order.
    pub order_id: OrderId,
    /// Lines of the recipient's name and address; only country and postal code if the node knows no more.
    pub to: Vec<String>,
    /// Weight, grams.
    pub weight_grams: i64,
}

/// Books parcels.
pub trait Carrier: Send + Sync {
    /// Its name.
    fn name(&self) -> &'static str;

    /// Books a parcel and returns its tracking number. A repeat for the same shipment returns the same number.
    ///
    /// # Errors
    /// The carrier's reason for refusing the parcel.
    fn take_on(&self, parcel: &Parcel) -> Result<String, Reject>;
}

/// Takes every parcel of at most 31.5 kg.
#[derive(Clone, Copy, Debug)]
pub struct TestCarrier;

/// The heaviest parcel that [`TestCarrier`] takes.
pub const TEST_CARRIER_MAX_GRAMS: i64 = 31_500;

impl Carrier for TestCarrier {
    fn name(&self) -> &'static str {
        "test"
    }

    fn take_on(&self, parcel: &Parcel) -> Result<String, Reject> {
        if parcel.weight_grams > TEST_CARRIER_MAX_GRAMS {
            let message = format!(
                "the parcel weighs {} g, and the carrier takes at most {TEST_CARRIER_MAX_GRAMS} g: ship it in parts",
                parcel.weight_grams
            );
            return Err(Reject::new(Reason::InvalidValue, message).field("weight_grams"));
        }
        let digest = Sha256::digest(format!("{}/{}", parcel.node, parcel.shipment_id));
        let number = digest.iter().take(8).fold(0_u64, |number, byte| number << 8 | u64::from(*byte));
        Ok(format!("TEST{:015}", number % 1_000_000_000_000_000))
    }
}

/// Finds a carrier by name. An empty name selects the first carrier.
///
/// # Errors
/// [`Reason::InvalidValue`] for a carrier that is not built in.
pub fn named(name: &str) -> Result<&'static dyn Carrier, Reject> {
    match name {
        "" | "test" => Ok(&TestCarrier),
        other => {
            let message = format!("carrier {other:?} is not known here: `test` is built in");
            Err(Reject::new(Reason::InvalidValue, message).field("carrier"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_same_shipment_has_the_same_number() {
        let parcel = |shipment: &str, weight_grams| Parcel {
            node: NodeId::new("dc-1").unwrap(),
            shipment_id: OrderId::new(shipment).unwrap(),
            order_id: OrderId::new("o-1").unwrap(),
            to: vec!["GB".into()],
            weight_grams,
        };
        let carrier = named("").unwrap();
        let first = carrier.take_on(&parcel("s-1", 100)).unwrap();
        assert_eq!(carrier.take_on(&parcel("s-1", 200)).unwrap(), first);
        assert_ne!(carrier.take_on(&parcel("s-2", 100)).unwrap(), first);
        assert_eq!((first.len(), carrier.name()), (19, "test"));
        assert!(carrier.take_on(&parcel("s-1", TEST_CARRIER_MAX_GRAMS + 1)).is_err());
        assert!(named("pigeon").is_err());
    }
}

//! Tracking numbers that people add after a parcel has shipped with postage from elsewhere.

use desk_base::order_facts;
use kit::store::{Connection, Stop, StoreError, audit};
use stockmesh_proto::desk::v1::SetParcelTrackingRequest;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Principal, Reason, Reject};

use super::tables::{self, Parcel, State};

/// The provider of such a parcel.
pub const BY_HAND: &str = "by hand";
pub const MAX_TEXT: usize = 64;
pub const MAX_URL: usize = 500;

/// Whether the desk has bought the parcel's label, or is about to. Its number is then the carrier's.
pub fn has_bought_label(connection: &Connection, node: &str, shipment_id: &str) -> Result<bool, StoreError> {
    let known = tables::of_shipment(connection, node, shipment_id)?;
    Ok(known
        .is_some_and(|parcel| parcel.provider != BY_HAND && matches!(parcel.state, State::Waiting | State::Labelled)))
}

fn check(request: &SetParcelTrackingRequest) -> Result<(), Reject> {
    for (field, label, text) in
        [("carrier", "carrier", &request.carrier), ("tracking", "tracking number", &request.tracking)]
    {
        if text.trim().is_empty() || text.chars().count() > MAX_TEXT || text.chars().any(char::is_control) {
            return Err(
                Reject::new(Reason::InvalidValue, format!("the {label} has 1 to {MAX_TEXT} characters")).field(field)
            );
        }
    }
    let url = &request.tracking_url;
    if !url.is_empty()
        && (!url.starts_with("https://") || url.len() > MAX_URL || !url.bytes().all(|byte| byte.is_ascii_graphic()))
    {
        let message = "a link begins with https://, and has no spaces: copy it from the carrier's page";
        return Err(Reject::new(Reason::InvalidValue, message).field("tracking_url"));
    }
    Ok(())
}

pub fn set_tracking(
    connection: &Connection,
    by: &Principal,
    request: SetParcelTrackingRequest,
) -> Result<Parcel, Stop> {
    check(&request)?;
    let SetParcelTrackingRequest { order_id, node, shipment_id, carrier, tracking, tracking_url: url } = request;
    let sent = order_facts::facts(connection, &order_id)?.into_iter().find(|told| {
        told.participant.strip_prefix("node/") == Some(&node)
            && matches!(&told.body.fact, Some(Fact::ShipmentDispatched(one)) if one.shipment_id == shipment_id && one.pickup.is_none())
    });
    let sent = sent.ok_or_else(|| {
        Reject::new(Reason::UnknownParcel, "no such parcel of this order has shipped").field("shipment_id")
    })?;
    if has_bought_label(connection, &node, &shipment_id)? {
        return Err(Reject::new(Reason::ParcelState, "this parcel's tracking number comes with its label")
            .field("tracking")
            .into());
    }
    let before = match tables::of_shipment(connection, &node, &shipment_id)? {
        Some(known) => known,
        None => {
            let new = Parcel { node, shipment_id, order_id, created_ms: now_ms(), ..Parcel::default() };
            Parcel { number: tables::add(connection, &new)?, ..new }
        }
    };
    let after = Parcel {
        state: State::Labelled,
        provider: BY_HAND.to_owned(),
        reference: String::new(),
        carrier: carrier.trim().to_owned(),
        tracking: tracking.trim().to_owned(),
        url,
        delivery: stockmesh_desk_core::shipping::Delivery::OnTheWay,
        delivery_ms: sent.body.time_ms,
        trouble: String::new(),
        look_ms: None,
        ..before.clone()
    };
    tables::update(connection, &after)?;
    if (&before.carrier, &before.tracking, &before.url) != (&after.carrier, &after.tracking, &after.url) {
        let (now_ms, event) = (now_ms(), super::tracking::event(&after, String::new()));
        desk_base::webhooks::tell(connection, &after.order_id, &now_ms.to_string(), now_ms, event)?;
    }
    let changes: [(&str, &dyn std::fmt::Display, &dyn std::fmt::Display); 2] =
        [("carrier", &before.carrier, &after.carrier), ("tracking", &before.tracking, &after.tracking)];
    audit::record_changes(connection, by, "order.tracking_set", &after.order_id, &changes)?;
    Ok(after)
}

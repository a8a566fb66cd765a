//! EasyPost's objects, with the fields that the desk reads. Scans are read apart from rates, so an odd scan stops no purchase.
//!
//! Must not know: the desk's parcels.

use kit::http::json::lenient;
use serde::Deserialize;

/// A shipment that was just made.
#[derive(Deserialize)]
pub(super) struct NewShipment {
    pub id: String,
}

/// A shipment's offers, and its label once it is bought.
#[derive(Deserialize)]
pub(super) struct Shipment {
    pub rates: Option<Vec<Offer>>,
    #[serde(default)]
    pub messages: Vec<CarrierMessage>,
    pub postage_label: Option<Label>,
    pub tracking_code: Option<String>,
    pub selected_rate: Option<SelectedRate>,
    #[serde(default)]
    pub tracker: TrackerLink,
    pub refund_status: Option<String>,
    #[serde(default, deserialize_with = "lenient")]
    pub forms: Vec<Form>,
    pub scan_form: Option<ScanForm>,
}

/// A paper beside the label.
#[derive(Deserialize)]
pub(super) struct Form {
    #[serde(default)]
    pub form_type: String,
    pub form_url: Option<String>,
    pub submitted_electronically: Option<bool>,
}

/// A manifest.
#[derive(Deserialize)]
pub(super) struct ScanForm {
    pub id: String,
    #[serde(default)]
    pub status: String,
    #[serde(default, deserialize_with = "lenient")]
    pub message: String,
    pub form_url: Option<String>,
}

#[derive(Deserialize)]
pub(super) struct Offer {
    pub id: String,
    pub carrier: String,
    pub service: String,
    /// Price, as a decimal number.
    pub rate: Option<String>,
    pub currency: Option<String>,
    pub delivery_days: Option<i64>,
    pub est_delivery_days: Option<i64>,
}

#[derive(Deserialize)]
pub(super) struct SelectedRate {
    pub carrier: String,
    pub service: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct CarrierMessage {
    pub carrier: String,
    /// Some carriers give a list or an object.
    #[serde(deserialize_with = "lenient")]
    pub message: String,
}

/// Each format has a URL once it was asked for.
#[derive(Deserialize)]
pub(super) struct Label {
    pub label_zpl_url: Option<String>,
    pub label_pdf_url: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct TrackerLink {
    pub public_url: String,
}

#[derive(Deserialize)]
pub(super) struct TrackedShipment {
    pub tracker: Option<Tracker>,
}

#[derive(Deserialize)]
pub(super) struct Tracker {
    pub status: String,
    #[serde(default)]
    pub status_detail: String,
    #[serde(default)]
    pub updated_at: String,
    pub est_delivery_date: Option<String>,
    #[serde(default)]
    pub carrier_detail: CarrierDetail,
    #[serde(default)]
    pub public_url: String,
    #[serde(default)]
    pub tracking_details: Vec<TrackingDetail>,
}

#[derive(Default, Deserialize)]
pub(super) struct CarrierDetail {
    pub est_delivery_date_local: Option<String>,
}

/// A scan. Carriers leave out any part of it.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct TrackingDetail {
    pub status: String,
    pub status_detail: String,
    pub message: String,
    pub datetime: String,
    pub tracking_location: Location,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Location {
    pub city: String,
}

#[derive(Deserialize)]
pub(super) struct Event<T> {
    pub result: T,
}

/// Any of EasyPost's objects.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct EventObject {
    pub object: String,
    pub shipment_id: String,
}

#[derive(Deserialize)]
#[serde(untagged)]
pub(super) enum ErrorBody {
    Wrapped { error: Error },
    Bare(Error),
}

/// The types of its fields vary with the carrier.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Error {
    #[serde(deserialize_with = "lenient")]
    pub code: String,
    #[serde(deserialize_with = "lenient")]
    pub message: String,
    #[serde(deserialize_with = "lenient")]
    pub errors: Vec<FieldError>,
}

#[derive(Deserialize)]
#[serde(untagged)]
pub(super) enum FieldError {
    Text(String),
    Object(Error),
}

//! Adds carrier scans to a story, to show where each parcel has been since it left its node.
//!
//! Carrier scans are not facts of the network. Without them a story ends when its parcels leave.
//!
//! Must not know: where scans come from.

use stockmesh_proto::desk::v1::{OrderStory, StoryEvent, StoryParcel};

use super::goods::Goods;
use super::{Words, summary};
use crate::shipping::{Delivery, Scan, turns};

/// A parcel's tracking data from its carrier.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Track {
    /// Node that sent it.
    pub node: String,
    /// The node's number of the shipment.
    pub shipment_id: String,
    /// Carrier.
    pub carrier: String,
    /// Tracking number.
    pub tracking: String,
    /// Page for the customer; may be empty.
    pub url: String,
    /// Where it is.
    pub delivery: Delivery,
    /// Since when, milliseconds since 1970-01-01T00:00:00Z; 0: not known.
    pub delivery_ms: i64,
    /// Day on which the carrier expects to deliver; empty: not known.
    pub expected_date: String,
    /// Scans, in any order.
    pub scans: Vec<Scan>,
    /// Open exception, for people; empty: none.
    pub problem: String,
    /// A person gave the number, and no carrier reports scans.
    pub is_by_hand: bool,
}

/// Adds tracking data to a story. `today`: the local day (YYYY-MM-DD), used to find late parcels; empty: no parcel counts as late.
pub fn track(story: &mut OrderStory, tracks: &[Track], words: &Words<'_>, today: &str) {
    if tracks.is_empty() {
        return;
    }
    let mut events = Vec::new();
    for parcel in &mut story.parcels {
        let of = |track: &&Track| track.node == parcel.node && track.shipment_id == parcel.shipment_id;
        let has_label = |track: &&Track| !track.tracking.is_empty();
        if let Some(track) = tracks.iter().find(of).filter(has_label).filter(|_| parcel.state == "left") {
            events.extend(turns(&track.scans).iter().map(|scan| event(parcel, track, scan, words)));
            follow(parcel, track, today);
        }
    }
    story.events.extend(events);
    // The latest first; what happened at one time stays in its order.
    story.events.sort_by_key(|event| std::cmp::Reverse(event.time_ms));
    let problems = tracks.iter().map(|track| &track.problem).filter(|problem| !problem.is_empty());
    story.exceptions.extend(problems.cloned());
    let is_there = |parcel: &StoryParcel| matches!(parcel.state.as_str(), "delivered" | "fetched");
    if story.state == "left" && story.parcels.iter().all(is_there) {
        "delivered".clone_into(&mut story.state);
    }
    story.summary = summary::summary(story, words);
}

fn follow(parcel: &mut StoryParcel, track: &Track, today: &str) {
    let Track { carrier, tracking, url, delivery, delivery_ms, expected_date, .. } = track;
    for (known, told) in [(&mut parcel.carrier, carrier), (&mut parcel.tracking, tracking)] {
        // A parcel may have left before its carrier's label was there.
        if !told.is_empty() {
            known.clone_from(told);
        }
    }
    parcel.tracking_url.clone_from(url);
    delivery.word().clone_into(&mut parcel.delivery);
    parcel.delivery_time_ms = *delivery_ms;
    if *delivery == Delivery::Delivered {
        "delivered".clone_into(&mut parcel.state);
        return;
    }
    let promised = if parcel.promised_date.is_empty() { &parcel.delivery_date } else { &parcel.promised_date }.clone();
    if !expected_date.is_empty() {
        parcel.promised_date = if *expected_date == promised { String::new() } else { promised.clone() };
        parcel.delivery_date.clone_from(expected_date);
    }
    // Nobody reports the delivery of a parcel whose number was typed in.
    parcel.late = !track.is_by_hand && !today.is_empty() && !promised.is_empty() && promised.as_str() < today;
}

fn event(parcel: &StoryParcel, track: &Track, scan: &Scan, words: &Words<'_>) -> StoryEvent {
    let (goods, carrier) = (Goods::of(words, &parcel.units), &track.carrier);
    let text = match scan.delivery {
        Delivery::Announced => format!("{carrier} waits for {goods}"),
        Delivery::OnTheWay => format!("{carrier} has {goods}"),
        Delivery::OutForDelivery => format!("{goods} out for delivery"),
        Delivery::Attempted => format!("{carrier} could not deliver {goods}"),
        Delivery::ToCollect => format!("{goods} can be collected from {carrier}"),
        Delivery::Delivered => format!("{goods} delivered"),
        Delivery::Returning => format!("{carrier} brings {goods} back to {}", parcel.node),
        Delivery::Lost => format!("{carrier} lost {goods}"),
    };
    let is_plain = scan.text.is_empty() || matches!(scan.delivery, Delivery::OnTheWay | Delivery::OutForDelivery);
    let kind = if scan.delivery == Delivery::Delivered { "shipment.delivered" } else { "shipment.tracked" };
    StoryEvent {
        time_ms: scan.time_ms,
        r#type: kind.to_owned(),
        node: parcel.node.clone(),
        text: if is_plain { text } else { format!("{text}: {}", scan.text) },
        by: String::new(),
    }
}

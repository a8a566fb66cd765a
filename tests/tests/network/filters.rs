//! Tests list filters at the command line: a typo is refused, never answered with an empty list.

use crate::desk::Desk;
use crate::world::World;

const NODE: &str = "dc-1";

/// Verbs of the coordinator, and the words that the refusal must have.
const OF_THE_NETWORK: [(&[&str], &str); 17] = [
    (&["exception", "list", "--role", "chief"], "there is no role"),
    (&["exception", "list", "--code", "bad-weather"], "is none of"),
    (&["exception", "list", "--node", "nowhere"], "UNKNOWN_NODE"),
    (&["cells", "list", "--node", "nowhere"], "UNKNOWN_NODE"),
    (&["cells", "list", "--item", "NOTHING"], "UNKNOWN_ITEM"),
    (&["call", "SupplyService/ListCapacities", "--node", "nowhere"], "UNKNOWN_NODE"),
    (&["purchase", "list", "--node", "nowhere"], "UNKNOWN_NODE"),
    (&["purchase", "list", "--state", "lost"], "is none of"),
    (&["transfer", "list", "--from", "nowhere"], "UNKNOWN_NODE"),
    (&["transfer", "list", "--to", "nowhere"], "UNKNOWN_NODE"),
    (&["transfer", "list", "--state", "lost"], "is none of"),
    (&["call", "ReservationService/ListReservations", "--state", "lost"], "is none of"),
    (&["return-authorisation", "list", "--state", "lost"], "is none of"),
    (&["return-authorisation", "list", "--order", "NOTHING"], "UNKNOWN_ORDER"),
    (&["refund", "pending", "--state", "lost"], "is none of"),
    (&["order", "list", "--state", "lost"], "is none of"),
    (&["rights", "policy", "propose", "nowhere"], "UNKNOWN_NODE"),
];

/// Verbs of a node.
const OF_A_SITE: [(&[&str], &str); 7] = [
    (&["stock", "--item", "NOTHING"], "UNKNOWN_ITEM"),
    (&["holdings", "--item", "NOTHING"], "UNKNOWN_ITEM"),
    (&["holdings", "--bin", "Z-99"], "UNKNOWN_BIN"),
    (&["serials", "NOTHING"], "UNKNOWN_ITEM"),
    (&["movements", "--item", "NOTHING"], "UNKNOWN_ITEM"),
    (&["call", "StockService/ListBins", "--zone", "attic"], "UNKNOWN_BIN"),
    (&["exceptions", "list", "--code", "BAD_WEATHER"], "BAD_WEATHER"),
];

/// Verbs of the desk.
const OF_THE_OFFICE: [(&[&str], &str); 11] = [
    (&["parcel", "list", "NOTHING"], "UNKNOWN_ORDER"),
    (&["parcel", "list", "NOTHING", "--problems"], "UNKNOWN_ORDER"),
    (&["messages", "sent", "--order", "NOTHING"], "UNKNOWN_ORDER"),
    (&["messages", "show", "nothing"], "UNKNOWN_MESSAGE"),
    (&["shop", "orders", "nowhere"], "no shop"),
    (&["partner", "files", "nobody"], "UNKNOWN_PARTNER"),
    (&["partner", "orders", "nobody"], "UNKNOWN_PARTNER"),
    (&["partner", "orders", "--order", "NOTHING"], "UNKNOWN_ORDER"),
    (&["partner", "stock", "nobody"], "UNKNOWN_PARTNER"),
    (&["decide", "list", "--node", "nowhere"], "UNKNOWN_NODE"),
    (&["decide", "log", "--node", "nowhere"], "UNKNOWN_NODE"),
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_filter_that_nothing_can_match_is_refused() {
    let mut world = World::start_with_desk().await;
    world.master_data(&["MUG-1"]).await;
    let desk = Desk::of(&world);
    for (words, why) in OF_THE_NETWORK {
        let said = desk.try_coordinator(words).await;
        assert!(!said.done && said.complaint.contains(why), "{words:?}: {said:?}");
    }
    for (words, why) in OF_A_SITE {
        let said = desk.try_node(NODE, words).await;
        assert!(!said.done && said.complaint.contains(why), "{words:?}: {said:?}");
    }
    for (words, why) in OF_THE_OFFICE {
        let said = desk.try_office(words).await;
        assert!(!said.done && said.complaint.contains(why), "{words:?}: {said:?}");
    }
    // Roles are written as in certificates, or as exceptions name them.
    for role in ["store-manager", "store manager", "AP clerk"] {
        desk.coordinator(&["exception", "list", "--role", role]).await;
    }
    world.network.shut_down().await.unwrap();
}

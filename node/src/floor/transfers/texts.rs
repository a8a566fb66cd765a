//! Texts of transfers.

use crate::floor::texts::area;

area! {
    pages {
        transfers: "Transfers", "Umlagerungen";
        to_send: "To send", "Zu senden";
        incoming: "Incoming", "Eingehend";
        no_transfers: "None", "Keine";
        to_site: "To {site}", "Nach {site}";
        from_site: "From {site}", "Von {site}";
        from: "From", "Von";
        awaits_approval: "Awaiting approval", "Wartet auf Freigabe";
        ready_to_ship: "Ready to ship", "Versandbereit";
        in_transit: "In transit", "Unterwegs";
        partially_received: "Partially received", "Teilweise erhalten";
        needs_link: "The office can’t be reached. Try again later.", "Die Zentrale ist nicht erreichbar. Später erneut versuchen.";
        request_stock: "Request stock", "Ware anfordern";
        managers_request: "A manager can request stock from another site.", "Die Filialleitung kann Ware von einem anderen Standort anfordern.";
        scan_or_sku: "Scan an item, or type its SKU", "Artikel scannen oder Artikelnummer eingeben";
        add_item: "Add", "Hinzufügen";
        send_request: "Send request", "Anforderung senden";
        planner_approves: "A planner approves the request before it ships.", "Die Disposition gibt die Anforderung vor dem Versand frei.";
    }
    scripts {}
}

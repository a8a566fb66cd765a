//! Texts of look-ups and bins.

use crate::floor::texts::area;

area! {
    pages {
        name_or_sku: "Name or SKU", "Name oder Artikelnummer";
        find_pickup: "Search the pickups", "In den Abholungen suchen";
        nothing_found: "Nothing found for “{query}”.", "Nichts gefunden zu „{query}“.";
        more_found: "There may be more: add a word.", "Es kann weitere geben: ein Wort ergänzen.";
        stock_here: "Stock here", "Bestand hier";
        n_on_record: "{n} on record", "{n} gebucht";
        reported_missing: "Reported missing. No new order gets it until it is counted.", "Als fehlend gemeldet. Bis zur Zählung für neue Aufträge gesperrt.";
        on_hand: "On hand", "Vorhanden";
        allocated: "Allocated to orders", "Für Aufträge reserviert";
        incoming: "Incoming", "Im Zulauf";
        elsewhere: "Available at other sites", "An anderen Standorten verfügbar";
        elsewhere_none: "No other site has any.", "Kein anderer Standort hat den Artikel.";
        elsewhere_unknown: "Not known while the office is out of reach.", "Unbekannt, solange die Zentrale nicht erreichbar ist.";
        request_transfer: "Request a transfer", "Umlagerung anfordern";
        move_it: "Move to a bin", "In ein Fach umlagern";
        lot: "Lot {lot}", "Charge {lot}";
        new_bin: "New bin, such as A-01-2", "Neues Fach, etwa A-01-2";
        create_bin: "Create bin", "Fach anlegen";
        bin_name: "Use A to Z, digits and hyphens, without spaces", "Bitte A bis Z, Ziffern und Bindestriche, ohne Leerzeichen";
        name_taken: "A bin, an item or an order has this name already", "Ein Fach, Artikel oder Auftrag heißt schon so";
        said_bin: "Bin created", "Fach angelegt";
        unknown_barcode: "Unknown barcode {code}", "Unbekannter Barcode {code}";
        attach_how: "Find the item that this barcode is on.", "Den Artikel suchen, auf dem dieser Barcode steht.";
        attach_effect: "{code} will stand for one unit of this item: here at once, and at other sites when the office has approved it.", "{code} steht dann für ein Stück dieses Artikels: hier sofort, anderswo nach Freigabe der Zentrale.";
        said_attached: "Barcode attached", "Barcode zugeordnet";
        barcode_rejected: "The office rejected the barcode {code}.", "Die Zentrale hat den Barcode {code} abgelehnt.";
    }
    scripts {}
}

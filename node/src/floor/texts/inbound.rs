//! Texts of look-ups, receiving, counts and held goods.

area! {
    pages {
        // Items and bins.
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
        // Deliveries.
        still_expected: "{n} still expected", "{n} noch erwartet";
        close_effect: "Close it only if nobody else has scanned a part of it, and nothing more will come. The office is told what is missing.", "Nur schließen, wenn niemand sonst einen Teil gescannt hat und nichts mehr kommt. Das Büro erfährt, was fehlt.";
        keep_open: "Keep open", "Offen lassen";
        close_delivery: "Close delivery", "Lieferung schließen";
        still_receiving: "{name} is still receiving this delivery", "{name} nimmt diese Lieferung noch an";
        unordered: "Receive without an order", "Ohne Bestellung annehmen";
        unordered_how: "The goods are booked in when a buyer has approved them.", "Die Ware wird gebucht, sobald der Einkauf sie freigibt.";
        supplier: "Supplier", "Lieferant";
        choose_supplier: "Choose a supplier", "Lieferant wählen";
        delivery_note: "Delivery note number", "Lieferscheinnummer";
        note_known: "This delivery note was reported before. Scan only goods that nobody has scanned yet.", "Dieser Lieferschein wurde schon gemeldet. Nur Ware scannen, die noch niemand gescannt hat.";
        scan_more: "Scan more goods", "Weitere Ware scannen";
        said_reported: "Sent for approval", "Zur Freigabe gesendet";
        delivery_waits: "Waiting for a buyer’s approval. Keep the goods off the shelves.", "Wartet auf die Freigabe des Einkaufs. Die Ware noch nicht einräumen.";
        delivery_rejected: "Rejected. Ask the buyer whether the goods go back.", "Abgelehnt. Den Einkauf fragen, ob die Ware zurückgeht.";
        // Counts.
        counts: "Counts", "Zählungen";
        start_count: "Start count", "Zählung starten";
        count_items: "Count items", "Artikel zählen";
        count_bin: "Count a bin", "Fach zählen";
        count_these: "Count {n} {n:item/items}", "{n} Artikel zählen";
        and_more: "{name} and {n} more", "{name} und {n} weitere";
        include_picked: "Include {n} picked for orders.", "{n} für Aufträge entnommene mitzählen.";
        owed_by_transfer: "{n} still expected with {id}: a surplus is received against it.", "{n} noch erwartet mit {id}: Mehrbestand wird darauf gebucht.";
        owed_by_supplier: "{n} due with {id}: count none of them before they are received.", "{n} fällig mit {id}: erst nach der Annahme mitzählen.";
        said_count_requested: "Count started. A manager who has not counted reviews it", "Zählung gestartet. Prüfen darf nur eine Leitung, die nicht gezählt hat";
        review_counts: "Review counts", "Zählungen prüfen";
        in_review: "In review", "In Prüfung";
        differences: "{n} {n:difference/differences}", "{n} {n:Differenz/Differenzen}";
        maybe_misplaced: "Accepting adds to the stock. If the goods came from another place here, put them back and recount.", "Das erhöht den Bestand. Stammt die Ware von einem anderen Platz hier: zurücklegen und neu zählen.";
        figures: "Expected {expected}, counted {counted}.", "Soll {expected}, gezählt {counted}.";
        own_count: "You counted this, so another manager reviews it, here or in the office.", "Selbst gezählt: Eine andere Leitung prüft, hier oder in der Zentrale.";
        accept: "Accept", "Annehmen";
        finish_review: "Finish review", "Prüfung abschließen";
        said_approved: "Count approved", "Zählung genehmigt";
        said_recount: "Reviewed. {n} to recount", "Geprüft. {n} nachzuzählen";
        // Held goods.
        held: "Held goods", "Gesperrte Ware";
        nothing_held: "No held goods", "Keine gesperrte Ware";
        not_for_sale: "Not for sale", "Nicht verkäuflich";
        breakage_how: "Write off what is thrown away. Goods marked as damaged wait under Held goods.", "Abschreiben, was entsorgt wird. Beschädigtes wartet unter Gesperrte Ware.";
        taken_from: "From", "Aus";
        serial: "Serial number", "Seriennummer";
        mark_damaged: "Mark as damaged", "Als beschädigt sperren";
        write_off: "Write off", "Abschreiben";
        restock: "Restock", "Freigeben";
        send_back: "Send back", "Retournieren";
        quarantined: "Quarantined", "In Quarantäne";
        expired: "Expired", "Abgelaufen";
        returned: "Customer return, to inspect. It may be defective.", "Kundenretoure, zu prüfen. Sie kann defekt sein.";
        manager_restocks: "Only a manager can restock it.", "Nur die Leitung kann sie freigeben.";
        arrived_damaged: "Arrived damaged with {id}.", "Beschädigt geliefert mit {id}.";
        surplus: "Not expected with {id}.", "Nicht erwartet mit {id}.";
        reported_lost: "Reported lost or broken by {person}. Write off a part, and the rest is restocked; restock a part, and the rest is written off.", "Von {person} als Verlust gemeldet. Wird nur ein Teil abgeschrieben, wird der Rest freigegeben, und umgekehrt.";
        buyer_accepts: "Only the office can accept more than was ordered.", "Mehr als bestellt kann nur die Zentrale annehmen.";
        manager_decides: "A manager decides.", "Die Leitung entscheidet.";
        said_restocked: "{n} restocked", "{n} freigegeben";
        said_written_off: "{n} written off", "{n} abgeschrieben";
        said_sent_back: "{n} to send back", "{n} zurückzusenden";
        said_over_limit: "Above your limit: held until a manager decides", "Über dem Limit: gesperrt, bis die Leitung entscheidet";
    }
    scripts {
        find_item: "Find an item", "Artikel suchen";
        being_counted: "Being counted", "Wird gezählt";
        n_available: "{n} available", "{n} verfügbar";
        attach_barcode: "Attach barcode", "Barcode zuordnen";
        to_pick_it: "Pick", "Entnehmen";
        to_pack_it: "Pack", "Packen";
        to_receive_it: "Receive", "Annehmen";
        to_count_it: "Count", "Zählen";
        booked_before: "{n} already booked", "{n} schon gebucht";
        stay_expected: "{n} still expected", "{n} noch erwartet";
        report_shortage: "Report shortage", "Fehlmenge melden";
        not_in_delivery: "{name} is not on this delivery. Keep it aside for “Receive without an order”.", "{name} gehört nicht zu dieser Lieferung. Beiseitelegen und danach ohne Bestellung annehmen.";
        not_in_count: "{name} is not part of this count.", "{name} gehört nicht zu dieser Zählung.";
        confirm_zero: "{n} not scanned. Finish again to count {n:it/them} as 0.", "{n} nicht gescannt. Noch einmal abschließen zählt sie als 0.";
    }
}

//! Texts of picking, packing, pickups and transfers.

area! {
    pages {
        // Parcels.
        parcels: "{n} {n:parcel/parcels}", "{n} {n:Paket/Pakete}";
        parcel_number: "Parcel {n}", "Paket {n}";
        this_parcel: "This parcel", "Dieses Paket";
        unshipped: "Not shipped yet", "Noch nicht versendet";
        print_label: "Print label", "Etikett drucken";
        print_slip: "Print packing slip", "Lieferschein drucken";
        open_slip: "Open packing slip", "Lieferschein öffnen";
        slip_prints: "The packing slip prints", "Der Lieferschein wird gedruckt";
        return_goods: "Return items of this order", "Artikel dieses Auftrags zurücknehmen";
        pack_rest: "Pack the rest", "Rest packen";
        papers_of: "{order}: label and packing slip", "{order}: Etikett und Lieferschein";
        // Pickups.
        print_bag: "Print bag label", "Abholetikett drucken";
        open_bag: "Open bag label", "Abholetikett öffnen";
        keep_until: "Keep until {date}", "Aufbewahren bis {date}";
        bag_prints: "Set aside. The bag label prints", "Zurückgelegt. Das Etikett wird gedruckt";
        bag_failed: "Set aside. The bag label did not print", "Zurückgelegt. Das Etikett wurde nicht gedruckt";
        take_part: "Taking only a part? Lower the quantity.", "Nur einen Teil? Menge verringern.";
        none_taken: "Enter at least one item", "Mindestens einen Artikel angeben";
        rest_waits: "Handed over. The rest stays set aside", "Übergeben. Der Rest bleibt zurückgelegt";
        rest_needs_id: "Handed over. For the rest, check their ID again", "Übergeben. Für den Rest erneut den Ausweis prüfen";
        unpack_bag: "The pickup has expired, or was cancelled. Take these out of its bag.", "Die Abholung ist abgelaufen oder storniert. Die Ware aus der Tasche nehmen.";
        // Transfers.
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
    scripts {
        team_works: "{names} {n:is/are} working on this", "{names} {n:arbeitet/arbeiten} daran";
        team_has_some: "Left out: orders that {names} {n:is/are} picking", "Ausgelassen: Aufträge, an denen {names} {n:arbeitet/arbeiten}";
        team_take_over: "Take over", "Übernehmen";
        team_refuses: "Not counted. Take the job over first.", "Nicht gezählt. Zuerst die Aufgabe übernehmen.";
        team_handed: "It is yours. Collect the goods that {names} already {n:has/have}.", "Übernommen. Die Ware holen, die {names} schon {n:hat/haben}.";
        out_sku: "SKU", "Artikelnr.";
        out_add_one: "Add 1", "1 dazu";
        out_of: "of {n}", "von {n}";
        out_packed: "Packed", "Gepackt";
        out_short: "{n} not picked. Now", "{n} nicht entnommen. Jetzt";
        out_other_bin: "Not all picked yet.", "Noch nicht alles entnommen.";
        out_wait: "Wait", "Warten";
        out_bin_follows: "The next bin appears here as soon as your report has arrived.", "Das nächste Fach erscheint hier, sobald die Meldung angekommen ist.";
        out_nothing_left: "Nothing left to do here. Now", "Hier ist nichts mehr zu tun. Jetzt";
        out_count_follows: "A count is requested. Until then, no new order gets this item from here.", "Eine Zählung ist angefordert. Bis dahin erhält kein neuer Auftrag diesen Artikel von hier.";
        out_changed: "Cancelled, on hold, or done by someone else: {goods}", "Storniert, angehalten oder von anderen erledigt: {goods}";
        out_scan_anew: "The order changed. Scan this parcel again.", "Der Auftrag wurde geändert. Das Paket neu scannen.";
        out_cancelled: "{order}: cancelled or moved", "{order}: storniert oder verlegt";
        out_cancelled_part: "{order}: changed", "{order}: geändert";
        out_not_needed: "{order} can’t take these", "{order} kann diese nicht aufnehmen";
        out_put_back: "Put back", "Zurücklegen";
        out_put_back_first: "Put the goods back first.", "Zuerst die Ware zurücklegen.";
        out_is_back: "Done, put back", "Zurückgelegt";
        out_ship_part: "Ship this parcel", "Dieses Paket senden";
        out_rest_follows: "{n} left for the next one", "{n} für das nächste";
        out_papers: "Packing slip and labels", "Lieferschein und Etiketten";
    }
}

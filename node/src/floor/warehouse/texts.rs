//! Texts of trolleys, boxes, the board and manifests.

use crate::floor::texts::area;

area! {
    pages {
        // Batches.
        trolley_word: "Trolley", "Wagen";
        trolley: "Trolley {name}", "Wagen {name}";
        totes: "{n} {n:tote/totes}", "{n} {n:Kiste/Kisten}";
        empty: "Empty", "Leer";
        scan_trolley: "Scan an empty trolley to get a batch.", "Einen leeren Wagen scannen, um einen Gang zu beginnen.";
        no_trolley: "All trolleys are in use. Packing frees them.", "Alle Wagen sind belegt. Das Packen macht sie frei.";
        empty_trolleys: "Empty trolleys", "Leere Wagen";
        other_trolleys: "Other trolleys", "Andere Wagen";
        open_batches: "Open batches", "Offene Gänge";
        all_in_batches: "All orders are in batches", "Alle Aufträge sind in Gängen";
        resume_batch: "Resume batch", "Gang fortsetzen";
        your_batch: "Your batch", "Eigener Gang";
        needs_picker: "Waits for a picker", "Wartet auf Kommissionierung";
        picks_it: "{name} is picking this trolley", "{name} kommissioniert diesen Wagen";
        picked_of: "{n} of {of} units picked", "{n} von {of} Stück entnommen";
        most_orders: "Orders at most", "Höchstens so viele Aufträge";
        at_least_one: "Enter at least 1 order, or leave the field empty", "Mindestens 1 Auftrag eingeben oder das Feld leer lassen";
        as_many_as_fit: "As many as fit", "So viele wie passen";
        take_over_how: "Take it over only if the trolley is with you.", "Nur übernehmen, wenn der Wagen hier steht.";
        nothing_for_trolley: "No order waits for a trolley. Begun orders and pickups are picked one by one", "Kein Auftrag wartet auf einen Wagen. Begonnene Aufträge und Abholungen werden einzeln entnommen";
        batch_is_over: "This batch is over", "Dieser Gang ist beendet";
        more_to_pick: "Trolley {name} has more to pick", "Für Wagen {name} ist noch etwas zu entnehmen";
        said_parked: "Leave trolley {name} with the packers", "Wagen {name} am Packplatz abstellen";
        said_given_back: "Given back. Leave the goods on trolley {name} for the next picker", "Zurückgegeben. Die Ware auf Wagen {name} lassen";
        is_empty_again: "Trolley {name} is free again", "Wagen {name} ist wieder frei";
        // Packing.
        scan_trolley_or_tote: "Scan a trolley or a tote", "Wagen oder Kiste scannen";
        scan_tote: "Scan a tote, or an item from this trolley.", "Eine Kiste oder einen Artikel dieses Wagens scannen.";
        trolleys_to_pack: "Trolleys to pack", "Wagen zum Packen";
        needs_look: "Something is left on it", "Etwas ist übrig";
        colleagues_have_it: "A colleague is packing the order for this item. Give it to them.", "Den Auftrag zu diesem Artikel packt jemand anderes. Bitte weitergeben.";
        not_of_trolley: "No order on this trolley needs this item.", "Kein Auftrag dieses Wagens braucht diesen Artikel.";
        trolley_first: "Scan the item’s trolley or tote first.", "Zuerst den Wagen oder die Kiste des Artikels scannen.";
        tote_is_empty: "That tote has no order.", "In dieser Kiste ist kein Auftrag.";
        has_cancelled: "Cancelled goods must be put back", "Stornierte Ware muss zurückgelegt werden";
        lack_units: "Totes lack units", "In Kisten fehlt Ware";
        on_hold: "On hold", "Angehalten";
        clear_how: "To free the trolley, take these orders off it and keep each apart.", "Um den Wagen frei zu machen, diese Aufträge herausnehmen und getrennt aufbewahren.";
        clear: "Free the trolley", "Wagen frei machen";
        choose_station: "Choose your packing station", "Packplatz wählen";
        prints_at: "Labels print at {name}. Change to", "Etiketten kommen an {name}. Wechseln zu";
        parcel_changed: "The order has changed, or has shipped. Check the parcel", "Der Auftrag wurde geändert oder versendet. Das Paket prüfen";
        order_is_held: "This order is on hold. Leave its goods where they are", "Dieser Auftrag ist angehalten. Die Ware lassen, wo sie ist";
        attach_customs: "Attach the customs papers", "Die Zollpapiere anbringen";
        print_customs: "Print customs papers", "Zollpapiere drucken";
        open_customs: "Open customs papers", "Zollpapiere öffnen";
        customs_paper: "Open customs paper {n}", "Zollpapier {n} öffnen";
        no_customs: "This parcel has no customs papers", "Dieses Paket hat keine Zollpapiere";
        // Refills.
        refill: "Refill pick bins", "Fächer nachfüllen";
        refill_why: "Orders need more than they hold", "Aufträge brauchen mehr, als darin liegt";
        no_refills: "No pick bin needs a refill", "Kein Fach muss nachgefüllt werden";
        first_refill: "First refill", "Erstes Fach";
        from_to: "From {from} to {to}", "Von {from} nach {to}";
        to_any_bin: "From {from} to any pick bin", "Von {from} in ein beliebiges Greiffach";
        create_reserve: "Create as reserve bin", "Als Reservefach anlegen";
        // Equipment.
        equipment: "Trolleys and boxes", "Wagen und Kartons";
        equipment_why: "With a trolley, this site picks to totes. Enter a name again to change it.", "Mit einem Wagen wird hier in Kisten kommissioniert. Zum Ändern den Namen erneut eingeben.";
        trolleys: "Trolleys", "Wagen";
        boxes: "Boxes", "Kartons";
        name_like: "Name, like {name}", "Name, etwa {name}";
        totes_field: "Totes", "Kisten";
        tote_litres: "Litres in a tote (optional)", "Liter je Kiste (optional)";
        tote_kg: "Kilograms in a tote (optional)", "Kilogramm je Kiste (optional)";
        length: "Length (mm)", "Länge (mm)";
        width: "Width (mm)", "Breite (mm)";
        height: "Height (mm)", "Höhe (mm)";
        box_grams: "Empty weight (g)", "Leergewicht (g)";
        add_trolley: "Add trolley", "Wagen anlegen";
        add_box: "Add box", "Karton anlegen";
        remove: "Remove", "Entfernen";
        saved: "Saved", "Gespeichert";
        is_weighed: "Packers weigh every parcel", "Jedes Paket wird gewogen";
        is_computed: "A parcel weighs what its items and box weigh", "Ein Paket wiegt so viel wie Artikel und Karton";
        start_weighing: "Weigh every parcel", "Jedes Paket wiegen";
        stop_weighing: "Stop weighing", "Nicht mehr wiegen";
        open_labels: "Open barcode labels", "Barcode-Etiketten öffnen";
        // The board.
        board: "Board", "Leitstand";
        nothing_due: "Nothing more is due today", "Heute ist nichts mehr fällig";
        on_time: "Today’s work will be done in time", "Die heutige Arbeit wird rechtzeitig fertig";
        will_be_late: "Some of today’s work is late", "Ein Teil der heutigen Arbeit ist zu spät";
        no_forecast: "Today’s work needs pickers and packers", "Für die heutige Arbeit fehlen Leute";
        hourly: "Units an hour: {pick} picked, {pack} packed", "Stück je Stunde: {pick} entnommen, {pack} gepackt";
        by_cut_off: "Orders by cut-off", "Aufträge nach Abholzeit";
        no_cut_off: "No cut-off", "Ohne Abholzeit";
        pick_and_pack: "{pick} to pick, {pack} to pack", "{pick} zu entnehmen, {pack} zu packen";
        units_left: "{n} {n:unit/units}", "{n} Stück";
        missed: "Cut-off missed", "Abholzeit verpasst";
        late_until: "Late: done at about {time}", "Zu spät: fertig gegen {time}";
        done_by: "done at about {time}", "fertig gegen {time}";
        no_pace: "no estimate until people pick and pack", "keine Schätzung, solange niemand entnimmt und packt";
        stuck: "Needs attention", "Zu klären";
        idle_for: "{name} has picked nothing for {time}", "{name} hat seit {time} nichts entnommen";
        people: "People", "Personen";
        picks_trolley: "Trolley {name}: {n} of {of}", "Wagen {name}: {n} von {of}";
        between_jobs: "No open job", "Keine offene Aufgabe";
        nobody_works: "Nobody has picked or packed in the last hour.", "In der letzten Stunde hat niemand entnommen oder gepackt.";
        // Manifests.
        manifests: "Manifests", "Ladelisten";
        not_manifested: "{n} {n:parcel is/parcels are} on no manifest", "{n} {n:Paket steht/Pakete stehen} auf keiner Ladeliste";
        all_manifested: "All of today’s parcels are on a manifest", "Alle heutigen Pakete stehen auf einer Ladeliste";
        no_parcels: "No parcel has a carrier’s label today", "Heute hat kein Paket ein Etikett eines Paketdienstes";
        manifest_how: "Close it when the driver comes. Later parcels go on the next one.", "Abschließen, wenn abgeholt wird. Spätere Pakete kommen auf die nächste.";
        close_manifest: "Close manifest", "Ladeliste abschließen";
        closed_at: "Closed {time}. Open to print", "Abgeschlossen {time}. Zum Drucken öffnen";
    }
    scripts {
        wh_into: "into", "in";
        wh_from_tote: "Take it out of {tote}", "Aus {tote} nehmen";
        wh_in_tote: "In {tote}", "In {tote}";
        wh_right_tote: "Right tote for {name}.", "Richtige Kiste für {name}.";
        wh_next_tote: "That is the next tote. The last {name} belongs in {tote}.", "Das ist die nächste Kiste. Zuletzt gehörte {name} in {tote}.";
        wh_wrong_tote: "Wrong tote. This goes into {tote}.", "Falsche Kiste. Das gehört in {tote}.";
        wh_other_tote: "Finish this parcel first. It is from {tote}.", "Zuerst dieses Paket fertig packen. Es kommt aus {tote}.";
        wh_all: "All {n}", "Alle {n}";
        wh_to_packing: "To packing", "Zum Packplatz";
        wh_give_back: "Give batch back", "Gang zurückgeben";
        wh_lost: "This batch is not yours any more. Now", "Dieser Gang wurde abgegeben. Jetzt";
        wh_resume: "Resume your batch", "Eigenen Gang fortsetzen";
        wh_more_lines: "and {n} more", "und {n} weitere";
        said_empty: "Bin noted as empty. The rest comes from another bin.", "Fach als leer vermerkt. Der Rest kommt aus einem anderen Fach.";
        said_repick: "{n} × {name} will be picked again.", "{n} × {name} wird erneut entnommen.";
        said_spoilt: "Set it aside. Another {name} will be picked.", "Beiseitelegen. {name} wird erneut entnommen.";
        undo_spoilt: "damaged", "beschädigt";
        undo_empty: "missing", "fehlt";
        undo_repick: "missing", "fehlt";
        wh_unpicked: "{n} {n:unit is/units are} still to be picked. Ship this part, or leave it in its tote.", "{n} Stück {n:ist/sind} noch zu entnehmen. Diesen Teil senden oder in der Kiste lassen.";
        wh_next_order: "Next order", "Nächster Auftrag";
        wh_box: "Box", "Karton";
        wh_weight: "Weight (g)", "Gewicht (g)";
        wh_weigh: "Weigh the parcel.", "Das Paket wiegen.";
        wh_no_weight: "Enter the weight in grams, or in kilograms like 1.25.", "Das Gewicht in Gramm eingeben, oder in Kilogramm wie 1,25.";
        wh_odd_weight: "It should weigh about {n} g. Weigh again, or tap Ship to keep this weight.", "Es sollte etwa {n} g wiegen. Erneut wiegen oder mit Senden bestätigen.";
    }
}

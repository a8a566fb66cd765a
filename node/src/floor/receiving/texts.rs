//! Texts of receiving, and of the scripts that tally and look up.

use crate::floor::texts::area;

area! {
    pages {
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

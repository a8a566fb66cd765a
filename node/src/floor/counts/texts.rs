//! Texts of counts.

use crate::floor::texts::area;

area! {
    pages {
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
    }
    scripts {}
}

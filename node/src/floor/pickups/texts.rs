//! Texts of pickups.

use crate::floor::texts::area;

area! {
    pages {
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
    }
    scripts {}
}

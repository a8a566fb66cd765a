//! Texts of held goods.

use crate::floor::texts::area;

area! {
    pages {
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
    scripts {}
}

//! Texts of the scripts that pick and pack.

use crate::floor::texts::area;

area! {
    pages {}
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

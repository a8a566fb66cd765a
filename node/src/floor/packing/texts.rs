//! Texts of parcels.

use crate::floor::texts::area;

area! {
    pages {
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
    }
    scripts {}
}

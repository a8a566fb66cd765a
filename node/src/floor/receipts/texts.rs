//! Texts of receipts, the day's report, and orders at the counter.

use crate::floor::texts::area;

area! {
    pages {
        receipt: "Receipt", "Beleg";
        refund: "Refund", "Erstattung";
        exchange: "Exchange", "Umtausch";
        void: "Void", "Storno";
        payment: "Payment for order", "Zahlung für Bestellung";
        copy: "COPY", "KOPIE";
        till: "Till {n}", "Kasse {n}";
        other_tills: "Other tills", "Andere Kassen";
        served_by: "Served by {n}", "Es bediente {n}";
        returned_from: "From receipt {n}", "Aus Beleg {n}";
        each: "{n} each", "je {n}";
        serial: "Serial no. {n}", "Seriennr. {n}";
        paid_apart: "Paid earlier, or still to pay", "Früher bezahlt oder noch offen";
        delivery_charge: "Delivery", "Lieferung";
        pickup_from: "Pickup from {n}", "Abholung ab {n}";
        delivery_by: "Delivery by {n}", "Lieferung bis {n}";
        no_gift_receipt: "Only a sale of goods has a gift receipt", "Nur ein Verkauf von Ware hat einen Geschenkbeleg";
        sale_lost: "This sale was lost in a restore. Ring it up again, but take no money: the customer has paid.",
            "Dieser Verkauf ging bei einer Wiederherstellung verloren. Bitte neu erfassen, aber nicht kassieren: Der Kunde hat schon bezahlt.";
        cash_count: "Cash of {till}, counted at {time}", "Bargeld von {till}, gezählt um {time}";
        over_short: "Over/short", "Differenz";
        discount: "Discount", "Rabatt";
        fee: "Restocking fee", "Rücknahmegebühr";
        adjustment: "Adjustment", "Ausgleich";
        total: "Total", "Summe";
        tax: "Tax", "Steuer";
        vat_on: "VAT {rate}% on {net}", "MwSt. {rate} % auf {net}";
        tax_on: "Tax {place} {rate}% on {net}", "Steuer {place} {rate} % auf {net}";
        cash: "Cash", "Bar";
        card: "Card", "Karte";
        gift_card: "Gift card", "Geschenkkarte";
        store_credit: "Store credit", "Guthaben";
        exchange_credit: "Exchange credit", "Umtauschguthaben";
        change: "Change", "Rückgeld";
        like_cash: "Keep this slip safe, like cash.", "Bitte wie Bargeld aufbewahren.";

        recent_sales: "Recent sales", "Letzte Verkäufe";
        number: "Receipt number", "Belegnummer";
        no_sales: "No sales.", "Keine Verkäufe.";
        no_receipt: "No receipt here has this number. A sale made without Wi-Fi appears once its till is back.",
            "Hier hat kein Beleg diese Nummer. Ein Verkauf ohne WLAN erscheint, sobald seine Kasse wieder verbunden ist.";
        older: "Older", "Ältere";
        to_till: "Back to till", "Zur Kasse";
        return_or_void: "Return or void", "Rückgabe oder Storno";
        printing: "Sent to the printer.", "An den Drucker gesendet.";
        mailed: "Receipt sent.", "Beleg gesendet.";
        mail_waits: "The receipt is queued, and will be sent as soon as possible.",
            "Der Beleg ist vorgemerkt und wird so bald wie möglich gesendet.";
        no_mail: "Email is not set up. Print the receipt instead.", "E-Mail ist nicht eingerichtet. Bitte den Beleg drucken.";
        wrong_address: "Check the email address.", "Bitte die E-Mail-Adresse prüfen.";
        too_many_mails: "Too many emails are waiting. Print the receipt instead.", "Zu viele E-Mails warten. Bitte den Beleg drucken.";

        printer: "Receipt printer", "Bondrucker";
        printer_help: "Connect an 80 mm ESC/POS printer to the store's network. Its self-test prints its IP address. An empty address removes the printer.",
            "Einen 80-mm-Drucker (ESC/POS) mit dem Netz der Filiale verbinden. Sein Selbsttest druckt die IP-Adresse. Eine leere Adresse entfernt den Drucker.";
        printer_address: "{n}: IP address", "{n}: IP-Adresse";
        test_and_save: "Test and save", "Testen und speichern";
        printer_saved: "Saved. A test slip is printing.", "Gespeichert. Ein Testbon wird gedruckt.";
        printer_removed: "Printer removed.", "Drucker entfernt.";
        printer_wrong: "Enter an address in the store's network, like 192.168.1.50. A port must be from 9100 to 9199.",
            "Bitte eine Adresse im Netz der Filiale eingeben, etwa 192.168.1.50. Ein Port muss zwischen 9100 und 9199 liegen.";

        day_report: "Day report", "Tagesbericht";
        day: "Day", "Tag";
        show: "Show", "Anzeigen";
        print: "Print", "Drucken";
        as_of: "As of {n}", "Stand {n}";
        sales: "Sales", "Umsatz";
        n_sales: "{n} {n:sale/sales}", "{n} {n:Verkauf/Verkäufe}";
        n_refunds: "{n} {n:refund/refunds}", "{n} {n:Erstattung/Erstattungen}";
        n_voids: "{n} {n:void/voids}", "{n} {n:Storno/Stornos}";
        net_sales: "Total sales", "Gesamtumsatz";
        without_tax: "Without tax", "Ohne Steuer";
        credit_given: "Store credit from exchanges", "Guthaben aus Umtausch";
        cards_sold: "Gift cards sold", "Verkaufte Geschenkkarten";
        order_payments: "Payments for orders", "Zahlungen für Bestellungen";
        tenders: "Tenders", "Zahlarten";
        untaxed: "Refunds at an unknown rate", "Erstattungen mit unbekanntem Satz";
        discounts: "Discounts given", "Gewährte Rabatte";
        manual: "Manual discounts", "Manuelle Rabatte";
        by_till: "By till", "Nach Kasse";
        by_person: "By person", "Nach Person";
        may_lack: "This site's records of the day may be incomplete. See the office's sales report.",
            "Die Daten dieses Tages sind hier womöglich unvollständig. Siehe den Umsatzbericht im Büro.";
        unsent: "A device has unsent work, which is not included.", "Ein Gerät hat ungesendete Vorgänge, die hier fehlen.";
        tenders_hidden: "Tenders appear once {n} is counted.", "Zahlarten erscheinen, sobald {n} gezählt ist.";
        amounts_hidden: "Amounts appear once {n} is counted.", "Beträge erscheinen, sobald {n} gezählt ist.";

        offline: "The office can't be reached. Customers, orders and their payments need it: try again later.",
            "Das Büro ist nicht erreichbar. Kunden, Bestellungen und deren Zahlungen brauchen es: Bitte später versuchen.";
        order_for_customer: "Order for a customer", "Für Kunden bestellen";
        scan_item: "Add an item: barcode or SKU", "Artikel hinzufügen: Barcode oder Artikelnummer";
        add: "Add", "Hinzufügen";
        backordered: "{n} × {item} out of stock everywhere: no date yet", "{n} × {item} nirgends vorrätig: noch kein Termin";
        not_here: "{n} × {item} would wait for stock here. Units kept for the till can be sold, but not ordered. Try delivery, or have a manager request a transfer.",
            "{n} × {item} müsste hier auf Ware warten. Für die Kasse reservierte Ware lässt sich verkaufen, aber nicht bestellen. Lieferung wählen oder eine Umlagerung anfordern lassen.";
        in_network: "In stock at one of our sites", "An einem unserer Standorte vorrätig";
        find_customer: "Customer: name, email or phone", "Kunde: Name, E-Mail oder Telefon";
        new_customer: "New customer", "Neuer Kunde";
        name: "Name", "Name";
        email: "Email", "E-Mail";
        phone: "Phone", "Telefon";
        add_customer: "Add customer", "Kunden anlegen";
        change_customer: "Change", "Ändern";
        pickup_here: "Pickup here", "Abholung hier";
        delivery: "Delivery", "Lieferung";
        street: "Street", "Straße";
        city: "City", "Ort";
        postal_code: "Postcode", "Postleitzahl";
        region: "State or county (optional)", "Region (optional)";
        country: "Country code", "Ländercode";
        charge: "Delivery charge (optional)", "Versandkosten (optional)";
        charge_too_low: "The charge is below the delivery price. The order will be on hold until the office approves it.",
            "Die Versandkosten liegen unter dem Versandpreis. Die Bestellung wird angehalten, bis das Büro sie freigibt.";
        promised: "Expected {n}", "Voraussichtlich {n}";
        update: "Update total", "Summe berechnen";
        place_order: "Place order", "Bestellen";
        total_changed: "The total has changed. Check it, then place the order.", "Die Summe hat sich geändert. Bitte prüfen, dann bestellen.";
        order_again: "No answer, so the order may be placed. Place it again from this page: it is made only once.",
            "Keine Antwort: Die Bestellung ist vielleicht angelegt. Auf dieser Seite erneut bestellen: Sie entsteht nur einmal.";
        pay_order: "Take payment for an order", "Bestellung kassieren";
        order_number: "Order number", "Bestellnummer";
        to_pay: "To pay", "Zu zahlen";
        nothing_due: "Nothing to pay", "Nichts zu zahlen";
        amount_given: "Amount received, if different", "Erhaltener Betrag, falls abweichend";
        part_paid: "Part payment taken.", "Teilzahlung erhalten.";
        choose_tender: "Choose cash or card.", "Bitte bar oder Karte wählen.";
        not_due: "This payment was not taken. The order has {n} to pay.", "Diese Zahlung wurde nicht angenommen. Offen sind {n}.";
        open_drawer: "Open the drawer before taking cash.", "Vor einer Barzahlung die Kasse öffnen.";
        pay_again: "No answer, so the payment may be recorded. Keep the money and try again: it counts only once.",
            "Keine Antwort: Die Zahlung ist vielleicht gebucht. Das Geld behalten und erneut versuchen: Sie zählt nur einmal.";
        try_again: "Try again", "Erneut versuchen";
    }
    scripts {
        receipt_print: "Print receipt", "Beleg drucken";
        receipt_gift: "Gift receipt", "Geschenkbeleg";
        receipt_mail: "Email receipt", "Beleg per E-Mail";
        receipt_address: "Email address, used for this receipt only", "E-Mail-Adresse, nur für diesen Beleg";
        receipt_send: "Send", "Senden";
        receipt_offline: "Printer, drawer and email need Wi-Fi.", "Drucker, Kassenlade und E-Mail brauchen WLAN.";
    }
}

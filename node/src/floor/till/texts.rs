//! Texts of the till.

use crate::floor::texts::area;

area! {
    pages {
        needs_script: "The till needs JavaScript", "Die Kasse braucht JavaScript";
        scan_order: "Scan the order or the return slip", "Auftrag oder Rücksendeschein scannen";
        check_age: "Check that the customer is {n} or over", "Das Mindestalter von {n} Jahren prüfen";
        not_voidable: "This sale can no longer be voided: return its goods", "Dieser Verkauf lässt sich nicht mehr stornieren: die Ware zurücknehmen";
        cash_needs_manager: "Cash for these goods needs a reason and a manager",
            "Bargeld für diese Ware braucht einen Grund und die Leitung";
        pay_out_limit: "Only a manager pays out more than {amount} a day", "Mehr als {amount} am Tag zahlt nur die Leitung aus";
        vat_on_receipt: "receipt with {n} % VAT", "Beleg mit {n} % MwSt.";
        no_vat_on_receipt: "no VAT shown", "ohne MwSt.-Beleg";
        not_orderable: "{code} can’t be ordered: it is unknown, or has no price", "{code} ist nicht bestellbar: unbekannt oder ohne Preis";
        next_customer: "Serve the next customer", "Nächsten Kunden bedienen";
        withdraw_request: "Withdraw the request", "Anfrage zurückziehen";
        pieces_from_zero: "{n}: type how many there are, 0 or more", "{n}: die Anzahl eintippen, 0 oder mehr";
        continue_exchange: "Continue the exchange", "Umtausch fortsetzen";
        offer_no_goods: "saves nothing on these items", "spart bei diesen Artikeln nichts";
        offer_lost: "does not combine with {other}", "nicht mit {other} kombinierbar";
        offer_spend: "spend {amount} more", "es fehlen noch {amount}";
        offer_units: "add {n} more", "noch {n} hinzufügen";
        offer_not_now: "not valid at this time", "gilt zurzeit nicht";
        offer_not_here: "not valid in this store", "gilt nicht in dieser Filiale";
        offer_customers: "only for certain customers", "nur für bestimmte Kunden";
        offer_used_up: "used up", "aufgebraucht";
        offer_offline: "can’t be checked while the store is offline", "nicht prüfbar, solange die Filiale offline ist";
        offer_unknown: "unknown code", "unbekannter Code";
        // Tills.
        tills: "Tills", "Kassen";
        which_till: "Which till is this device?", "Welche Kasse ist dieses Gerät?";
        which_till_why: "Its cash goes into that till’s drawer, and its cards to that till’s reader.", "Bargeld geht in die Lade dieser Kasse, Karten an ihr Terminal.";
        change_till: "This device’s till", "Kasse dieses Geräts";
        this_device: "this device", "dieses Gerät";
        add_till: "Add {n}", "{n} hinzufügen";
        remove_till: "Remove {n}", "{n} entfernen";
        most_tills: "A store has at most {n} tills", "Eine Filiale hat höchstens {n} Kassen";
        no_such_till: "This till was removed", "Diese Kasse wurde entfernt";
        till_is_fixed: "This till belongs to the store’s settings, and stays", "Diese Kasse steht in den Einstellungen der Filiale und bleibt";
        count_before_removing: "Count this till’s drawer before you remove it", "Vor dem Entfernen die Lade dieser Kasse zählen";
        card_reader: "Card reader", "Kartenterminal";
        reader_offline: "offline", "offline";
        no_readers: "Stripe lists no card reader. Register yours in Stripe’s dashboard, under Terminal.", "Stripe nennt kein Terminal. Im Stripe-Dashboard unter Terminal registrieren.";
        no_such_reader: "The provider no longer lists this card reader", "Der Anbieter nennt dieses Terminal nicht mehr";
        returns_policy: "Returns policy on receipts", "Rückgaberegeln auf dem Beleg";
        policy_too_long: "The returns policy has at most {n} characters", "Die Rückgaberegeln haben höchstens {n} Zeichen";
        save: "Save", "Speichern";
        count_from_now: "Cash that is taken from now on belongs to the next count: keep it apart.", "Bargeld, das ab jetzt eingeht, gehört zur nächsten Zählung: getrennt halten.";
        put_kept_back: "First put back any cash that you kept apart during the last count.", "Zuerst das Bargeld zurücklegen, das seit der letzten Zählung getrennt liegt.";
        void_at_own_till: "This sale’s cash is in another till. Void it there, or refund its goods here", "Das Bargeld dieses Verkaufs liegt in einer anderen Kasse. Dort stornieren, oder die Ware hier erstatten";
        counted_before: "Earlier count by {person}: {amount}", "Frühere Zählung von {person}: {amount}";
        recount_is_signed: "The drawer was counted again, so a manager signs.", "Die Lade wurde noch einmal gezählt: Eine Leitung bestätigt.";
        other_serial: "Serial number {n} was not sold on this receipt", "Die Seriennummer {n} wurde nicht mit diesem Beleg verkauft";
        manager_signs: "Not signed: only a manager who did not count can sign", "Nicht bestätigt: Das kann nur eine Leitung, die nicht gezählt hat";
        is_approved: "Approved: pay nothing here", "Genehmigt: hier nichts auszahlen";
        refund_to_finish: "Your refund to finish", "Eigene Erstattung abschließen";
        role_may_not: "Your role does not allow this here", "Das darf diese Rolle hier nicht";
        paid_at_their_till: "{n} asked for this refund, and finishes it at their own till.", "{n} hat die Erstattung beantragt und schließt sie an der eigenen Kasse ab.";
        decided_elsewhere: "Decided on another device? Go on", "Auf einem anderen Gerät entschieden? Weiter";
        orders_cash: "Cash for orders", "Bargeld für Aufträge";
        // Cards.
        reader_out_of_reach: "The card provider can’t be reached. Nothing is charged: wait, or cancel and use the standalone terminal.",
            "Der Kartenanbieter ist nicht erreichbar. Nichts ist belastet: warten, oder abbrechen und das separate Terminal nutzen.";
        no_card: "No card was presented.", "Es wurde keine Karte vorgelegt.";
        card_released: "This card payment was cancelled. Nothing is charged.", "Diese Kartenzahlung wurde abgebrochen. Nichts ist belastet.";
        card_not_approved: "This card payment has been released: remove it, and take the card again", "Diese Kartenzahlung wurde freigegeben: entfernen und die Karte erneut nehmen";
        back_on_card: "Goes back to the card by itself", "Geht von selbst auf die Karte zurück";
        // Returns.
        receipt_or_customer: "Receipt, order or return number, or the customer’s name or email", "Nummer von Beleg, Auftrag oder Rückgabe, oder Name oder E-Mail";
        which_purchase: "Which purchase?", "Welcher Einkauf?";
        receipt_out_of_reach: "The other store’s receipt can’t be read now: begin the return again", "Der Beleg der anderen Filiale ist jetzt nicht lesbar: die Rückgabe neu beginnen";
        most_exchanged: "Exchange at most {n} lines of an order at once", "Höchstens {n} Positionen eines Auftrags auf einmal umtauschen";
        goes_to: "To: {n}", "An: {n}";
    }
    scripts {
        till_count_all: "Count all of it, with any cash that came after the last count.", "Alles zählen, auch Bargeld, das nach der letzten Zählung kam.";
        till_change_cashier: "Change cashier", "Bediener wechseln";
        till_own_badge: "Badge", "Ausweis";
        till_own_pin: "PIN", "PIN";
        till_is_badge: "That is a badge.", "Das ist ein Ausweis.";
        till_only_one: "Split off one", "Eines abtrennen";
        till_swap: "Swap", "Tausch";
        till_in_bundle: "Part of {name}", "Teil von {name}";
        till_exchanged: "{n} exchanged already: no further refund", "{n} schon umgetauscht: keine weitere Erstattung";
        till_paid_each: "Paid {amount} each", "Bezahlt je {amount}";
        till_vat_in: "Includes {rate}% VAT", "Enthält {rate} % MwSt.";
        till_standalone: "Standalone terminal", "Separates Terminal";
        till_present_card: "The reader asks for the card.", "Das Terminal wartet auf die Karte.";
        till_checking: "Checking the payment. Don’t take the card again yet.", "Die Zahlung wird geprüft. Die Karte noch nicht erneut nehmen.";
        till_cancel_card: "Cancel card payment", "Kartenzahlung abbrechen";
        till_card_again: "Try again", "Erneut versuchen";
        till_release_card: "Release {amount} on the card? Nothing is charged.", "{amount} auf der Karte freigeben? Nichts wird belastet.";
        till_card_by_itself: "Card (goes back by itself)", "Karte (geht von selbst zurück)";
        // The basket.
        till_scan: "Scan or tap an item", "Artikel scannen oder antippen";
        till_search: "Name, SKU or barcode", "Name, Artikelnummer oder Barcode";
        till_not_found: "Nothing found.", "Nichts gefunden.";
        till_add: "Add", "Hinzufügen";
        till_remove: "Remove", "Entfernen";
        till_continue: "Continue", "Weiter";
        till_apply: "Apply", "Übernehmen";
        till_choose: "Choose", "Auswählen";
        till_fewer: "One fewer: {name}", "Eins weniger: {name}";
        till_one_more: "One more: {name}", "Eins mehr: {name}";
        till_basket: "Basket", "Warenkorb";
        till_total: "Total", "Summe";
        till_tax: "Tax", "Steuer";
        till_stock: "Stock", "Bestand";
        till_pin: "Pin as quick key", "Als Schnelltaste anheften";
        till_unpin: "Unpin quick key", "Schnelltaste lösen";
        till_clear: "Clear basket", "Korb leeren";
        till_clear_sure: "Remove everything from the basket?", "Alles aus dem Warenkorb entfernen?";
        till_park: "Park sale", "Parken";
        till_parked: "Parked ({n})", "Geparkt ({n})";
        till_is_parked: "The sale is parked.", "Der Verkauf ist geparkt.";
        till_too_many_parked: "{n} sales are parked. Finish or clear one first.", "{n} Verkäufe sind geparkt. Zuerst einen abschließen oder leeren.";
        till_locked: "A payment was taken. Finish that sale, or remove the payment.",
            "Es wurde schon gezahlt. Den Verkauf abschließen oder die Zahlung entfernen.";
        till_recent: "Recent sales", "Letzte Verkäufe";
        till_return: "Return or exchange", "Rückgabe, Umtausch";
        till_order: "Order for customer", "Für Kunden bestellen";
        till_order_drops: "An order takes only the goods. Promo codes, manual discounts and gift cards are left out.",
            "Ein Auftrag übernimmt nur die Ware. Aktionscodes, manuelle Rabatte und Gutscheine entfallen.";
        till_finish_exchange: "Finish or remove the exchange first.", "Zuerst den Umtausch abschließen oder entfernen.";
        till_pay_order: "Pay for an order", "Auftrag bezahlen";
        till_customer: "Customer", "Kunde";
        till_find_customer: "Name, email or phone", "Name, E-Mail oder Telefon";
        till_new_customer: "New customer", "Neuer Kunde";
        till_name: "Name", "Name";
        till_email: "Email", "E-Mail";
        till_phone: "Phone", "Telefon";
        // Questions about goods.
        till_age: "Is the customer {n} or over?", "Ist der Kunde mindestens {n}?";
        till_born: "Born on or before {date}.", "Geboren am {date} oder früher.";
        till_id_checked: "ID checked", "Ausweis geprüft";
        till_ended: "{name} is no longer on sale", "{name} ist nicht mehr im Verkauf";
        till_ended_why: "The office has archived this item.", "Die Zentrale hat diesen Artikel ausgelistet.";
        till_sell_anyway: "Sell anyway", "Trotzdem verkaufen";
        till_short_stock: "The records show too few for the till", "Laut Bestand sind zu wenige für die Kasse da";
        till_short_stock_why: "Sell if the customer has the goods in hand. An online order may wait longer.",
            "Verkaufen, wenn der Kunde die Ware in der Hand hat. Ein Onlineauftrag wartet dann vielleicht länger.";
        till_serial: "Scan or type the serial number", "Seriennummer scannen oder eintippen";
        till_not_serial: "That is the item’s barcode. Scan its serial number.", "Das ist der Barcode des Artikels. Die Seriennummer scannen.";
        till_serial_twice: "This serial number is already on the list.", "Diese Seriennummer ist schon erfasst.";
        // Prices.
        till_no_price: "No price", "Kein Preis";
        till_has_no_price: "{name} has no price", "{name} hat keinen Preis";
        till_unit_price: "Unit price", "Stückpreis";
        till_tax_rate: "Tax rate, per cent", "Steuersatz in Prozent";
        till_set_price: "Set price", "Preis setzen";
        till_was: "was {amount}", "statt {amount}";
        till_prior: "Lowest price in the 30 days before: {amount}", "Niedrigster Preis der 30 Tage davor: {amount}";
        till_discount: "Discount", "Rabatt";
        till_basket_discount: "Basket discount", "Rabatt auf alles";
        till_percent: "Per cent off", "Rabatt in Prozent";
        till_amount_off: "or amount off", "oder als Betrag";
        till_reason: "Reason", "Grund";
        till_code: "Promo code", "Aktionscode";
        till_scan_code: "Scan or type the code", "Code scannen oder eintippen";
        till_offers_offline: "These offers need Wi-Fi: {names}", "Diese Angebote brauchen WLAN: {names}";
        till_offers_offline_why: "The total is without them. Tell the customer. You can park the sale until the Wi-Fi is back, or go back and give a discount.", "Die Summe enthält sie nicht. Bitte der Kundschaft sagen. Der Verkauf lässt sich parken, bis das WLAN wieder da ist. Oder zurückgehen und Rabatt geben.";
        till_pay_without: "Customer pays without them", "Ohne diese Angebote zahlen";
        till_say_why: "Choose the reason first.", "Zuerst den Grund wählen.";
        till_say_amount: "Type an amount, like {amount}.", "Einen Betrag eintippen, etwa {amount}.";
        till_say_percent: "Type a percentage from 0 to 100.", "Einen Prozentsatz von 0 bis 100 eintippen.";
        till_at_most: "At most {amount}.", "Höchstens {amount}.";
        till_manager_later: "A manager approves this price before the payment.", "Die Leitung genehmigt diesen Preis vor der Zahlung.";
        till_needs_manager: "A manager must approve", "Die Leitung muss genehmigen";
        till_above_limit: "{amount} off is above the cashier’s limit.", "{amount} Nachlass liegt über dem Limit.";
        till_price_typed: "An item without a price was given one.", "Für einen Artikel ohne Preis wurde einer eingegeben.";
        till_approval_offline: "A manager’s approval needs Wi-Fi. Change the price, or park the sale.",
            "Die Genehmigung braucht WLAN. Den Preis ändern oder den Verkauf parken.";
        till_badge: "Manager’s badge", "Ausweis der Leitung";
        till_approve: "Approve", "Genehmigen";
        till_approved: "Approved by {name}.", "Genehmigt von {name}.";
        // Payments.
        till_to_pay: "To pay", "Zu zahlen";
        till_left_to_pay: "Left to pay", "Noch zu zahlen";
        till_cash: "Cash", "Bar";
        till_card: "Card", "Karte";
        till_gift_card: "Gift card", "Gutschein";
        till_store_credit: "Store credit", "Guthaben";
        till_exchange_credit: "Returned goods", "Zurückgegebene Ware";
        till_amount: "Amount", "Betrag";
        till_cash_received: "Cash received", "Bar gegeben";
        till_exact: "Exact {amount}", "Passend {amount}";
        till_part_in_cash: "Split: a part in cash", "Aufteilen: ein Teil in bar";
        till_other_amount: "Other amount", "Anderer Betrag";
        till_take_cash: "Take cash", "Kassieren";
        till_drawer_closed: "The cash drawer is closed", "Die Kassenlade ist geschlossen";
        till_float: "Cash in the drawer now", "Wechselgeld in der Lade";
        till_open_drawer: "Open the drawer", "Lade öffnen";
        till_amount_or_part: "Amount (less splits the payment)", "Betrag (weniger teilt die Zahlung auf)";
        till_use_terminal: "Enter this amount at the card terminal.", "Diesen Betrag am Kartenterminal eingeben.";
        till_charge: "Charge card", "Karte belasten";
        till_card_paid: "Card approved", "Zahlung erfolgt";
        till_give_back: "Give back {amount} ({tender})", "{amount} zurückgeben ({tender})";
        till_given_back: "Given back", "Zurückgegeben";
        till_card_or_credit: "Gift card or store credit", "Gutschein oder Guthaben";
        till_card_number: "Scan or type its number", "Nummer scannen oder eintippen";
        till_sell_gift_card: "Sell gift card", "Gutschein verkaufen";
        till_card_or_new: "Scan a card, or leave empty for a number on the receipt", "Karte scannen, oder leer lassen für eine Nummer auf dem Beleg";
        till_short_number: "A card’s number has 12 to 64 letters or digits.", "Eine Kartennummer hat 12 bis 64 Buchstaben oder Ziffern.";
        till_not_a_card: "That is the code of an item or a receipt. Scan the gift card.", "Das ist der Code eines Artikels oder Belegs. Den Gutschein scannen.";
        till_card_blocked: "This card is blocked. Use a new one.", "Dieser Gutschein ist gesperrt. Einen neuen verwenden.";
        till_check_card: "Check the number: {number}", "Die Nummer prüfen: {number}";
        till_use_card: "Refund to this number", "Auf diese Nummer erstatten";
        till_card_offline: "A gift card needs Wi-Fi. Complete the sale once it is back, or remove that payment.",
            "Ein Gutschein braucht WLAN. Den Verkauf dann abschließen oder diese Zahlung entfernen.";
        till_cards_at_most: "At most {amount} in gift cards in one sale.", "Höchstens {amount} an Gutscheinen in einem Verkauf.";
        till_card_twice: "This card is already in the sale.", "Diese Karte ist schon im Verkauf.";
        till_balance: "Check balance", "Guthaben prüfen";
        till_balance_is: "Balance {amount}", "Guthaben {amount}";
        till_balance_until: "Balance {amount}, valid until {date}", "Guthaben {amount}, gültig bis {date}";
        till_left_on_card: "{amount} stays on the card.", "{amount} bleiben auf der Karte.";
        till_complete: "Complete sale", "Verkauf abschließen";
        till_sold: "Sold", "Verkauft";
        till_change: "Change", "Rückgeld";
        till_receipt: "Receipt {number}", "Beleg {number}";
        till_unsent: "Saved here, and sent as soon as possible.", "Hier gespeichert. Wird so bald wie möglich gesendet.";
        till_print_card: "Print this: the customer needs the card’s number.", "Bitte drucken: Der Kunde braucht die Nummer des Guthabens.";
        till_print_slip: "Print slip", "Notbeleg drucken";
        till_new_sale: "New sale", "Neuer Verkauf";
        // Returns.
        till_scan_back: "Scan the returned items", "Zurückgegebene Artikel scannen";
        till_all_returned: "Nothing left to return", "Nichts mehr zurückzugeben";
        till_of: "of {n}", "von {n}";
        till_not_bought: "{name}: at most {n} can be returned.", "{name}: höchstens {n} zur Rückgabe.";
        till_not_on_receipt: "{name} can’t be returned from this purchase.", "{name} lässt sich aus diesem Kauf nicht zurückgeben.";
        till_not_sold_lately: "This was not sold here lately. Type what it is worth.", "Das wurde hier lange nicht verkauft. Den Wert eintippen.";
        till_mark_damaged: "Mark as damaged", "Als beschädigt markieren";
        till_n_damaged: "{n} damaged, not for sale", "{n} beschädigt, nicht verkäuflich";
        till_not_resold: "Set the goods aside. They don’t go back on sale.", "Die Ware beiseitelegen. Sie geht nicht zurück in den Verkauf.";
        till_fee: "{amount} is kept as a fee.", "{amount} werden als Gebühr einbehalten.";
        order_is_unpaid: "{n} of this order is unpaid. A refund settles that first. For an exchange, take the payment first.",
            "{n} dieser Bestellung sind offen. Eine Erstattung gleicht zuerst das aus. Für einen Umtausch erst kassieren.";
        till_as_paid: "It goes back as it was paid.", "Es geht zurück, wie es bezahlt wurde.";
        till_told_later: "The store that sold it states the amount.", "Die verkaufende Filiale nennt den Betrag.";
        till_refund: "Refund", "Erstattung";
        till_refund_to: "Refund {amount} to", "Erstattung {amount} auf";
        till_original: "Original payment", "Ursprüngliche Zahlungsart";
        till_not_paid_in_cash: "This sale was not paid in cash alone", "Dieser Verkauf wurde nicht nur bar bezahlt";
        till_tender_unknown: "These goods may have been paid by card", "Diese Ware wurde vielleicht mit Karte bezahlt";
        till_why_cash: "Reason for a cash refund", "Grund für die Barerstattung";
        till_cash_instead: "{amount} in cash instead of the original payment: {why}", "{amount} in bar statt der ursprünglichen Zahlungsart: {why}";
        till_no_answer: "Saved, but not confirmed. Pay nothing out until Recent sales shows it.",
            "Gespeichert, aber nicht bestätigt. Erst auszahlen, wenn es unter Letzte Verkäufe steht.";
        till_exchange: "Exchange", "Umtausch";
        till_returned: "Return: {names}", "Rückgabe: {names}";
        till_scan_new_goods: "Scan the new items.", "Die neuen Artikel scannen.";
        till_confirm_exchange: "Confirm exchange", "Umtausch bestätigen";
        till_no_credit: "The return was refused. The customer keeps those goods.", "Die Rückgabe wurde abgelehnt. Der Kunde behält diese Ware.";
        till_void: "Void sale", "Verkauf stornieren";
        till_void_how: "All goods go back into stock. The customer gets back:", "Alle Artikel gehen zurück in den Bestand. Der Kunde erhält zurück:";
    }
}

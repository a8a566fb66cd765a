//! Columns of the nine tables that a migration imports. Each column has our name, and the names that other systems give it.
//!
//! Must not know: the meaning of values.

use std::collections::BTreeMap;
use std::ops::Index;

use stockmesh_tables::{Columns, Fault, Layout};

use super::{Kind, Settings};

/// Nature of a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Nature {
    /// Text, codes, words.
    Text,
    /// Numbers and amounts. Together these columns reveal the file's number format.
    Number,
    /// Days, likewise.
    Day,
}

/// A column.
#[derive(Clone, Copy, Debug)]
pub struct Field {
    /// Our name.
    pub name: &'static str,
    /// Alternative names, separated by `|`. Only letters and digits are compared, ignoring case.
    also: &'static str,
    nature: Nature,
    /// The table requires this column.
    is_needed: bool,
}

const fn field(name: &'static str, also: &'static str, nature: Nature) -> Field {
    Field { name, also, nature, is_needed: false }
}
const fn text(name: &'static str, also: &'static str) -> Field {
    field(name, also, Nature::Text)
}
const fn number(name: &'static str, also: &'static str) -> Field {
    field(name, also, Nature::Number)
}
const fn day(name: &'static str, also: &'static str) -> Field {
    field(name, also, Nature::Day)
}
const fn needed(field: Field) -> Field {
    Field { is_needed: true, ..field }
}

const ITEM: Field = needed(text(
    "item",
    "sku|item number|item no|item id|item code|article|article number|article no|product code|stock code|artikel|\
     artikelnummer|artikelnr|référence|code article",
));
const UNITS: Field =
    needed(number("units", "quantity|qty|pieces|on hand|stock on hand|open quantity|open qty|menge|bestand|quantité"));
const SITE: Field = needed(text("site", "node|store|store id|shop|warehouse|location|branch|filiale|lager|magasin"));
const CURRENCY: Field = text("currency", "currency code|währung|devise");

const ITEMS: &[Field] = &[
    ITEM,
    text("description", "name|title|item name|product name|bezeichnung|artikelbezeichnung|désignation|libellé"),
    number("weight_grams", "weight|weight g|gewicht|poids"),
    number("weight_kg", "weight in kg|gewicht kg|poids kg"),
    text("barcode", "barcodes|scan codes|ean|ean code|ean13|gtin|upc"),
    text("packs", ""),
    text("track_lots", "lots|batches"),
    text("track_serials", "serials|serial numbers"),
    number("shelf_life_days", "shelf life"),
    number("minimum_age_years", "minimum age|age"),
    text("weighed", ""),
    text("hazardous", "dangerous goods"),
    text("tax_class", ""),
];
const PRICES: &[Field] = &[
    ITEM,
    needed(number(
        "price",
        "retail price|sales price|selling price|unit price|rrp|preis|verkaufspreis|vk|vk preis|vk brutto|bruttopreis|prix|prix ttc",
    )),
    CURRENCY,
    text("channel", "sales channel|price group"),
    day("from", "from date|valid from|start|gültig ab"),
    day("until", "until date|valid until|valid to|end|gültig bis"),
    number("from_quantity", "minimum quantity|break|ab menge"),
    text("tax_included", "vat included|gross"),
    number("tax_percent", "vat|vat rate|vat percent|tax rate|mwst"),
];
const CUSTOMER: Field = text(
    "customer",
    "customer id|customer no|customer number|customer code|client|account no|kundennummer|kundennr|kunde",
);
const CUSTOMERS: &[Field] = &[
    needed(CUSTOMER),
    text("name", "customer name|full name|company|firma|nom"),
    text("first_name", "given name|vorname|prénom"),
    text("last_name", "surname|family name|nachname"),
    text("email", "e-mail|mail|email address"),
    text("phone", "telephone|tel|mobile|telefon|téléphone"),
    text("street", "address|address 1|address line 1|street address|straße|strasse|adresse"),
    text("street2", "address 2|address line 2|adresszusatz"),
    text("city", "town|ort|stadt|ville"),
    text("postal_code", "postcode|zip|zip code|plz|code postal"),
    text("region", "state|county|province|bundesland"),
    text("country", "country code|land|pays"),
];
const STOCK: &[Field] = &[
    SITE,
    ITEM,
    UNITS,
    number("value", "stock value|total cost|total value|cost value|lagerwert|wert|valeur"),
    number("unit_cost", "cost|cost price|unit value|average cost|purchase price|einstandspreis|ek|ek preis|coût"),
    CURRENCY,
    text("condition", "state|quality"),
    text("lot", "batch|lot number|batch number|charge"),
    day("expiry", "expiry date|best before|use by|mhd"),
    text("bin", "shelf|bin location|lagerplatz"),
    text("serials", "serial|serial number|serial numbers"),
];
const PURCHASE_ORDERS: &[Field] = &[
    needed(text(
        "purchase_order",
        "po|po number|po no|order|order number|order no|bestellung|bestellnummer|bestellnr|commande",
    )),
    needed(text("supplier", "supplier id|supplier no|vendor|lieferant|lieferantennummer|lieferantennr|fournisseur")),
    SITE,
    needed(day("expected", "expected date|delivery date|due|due date|liefertermin|livraison")),
    ITEM,
    UNITS,
    number("value", "cost|total cost|amount|line value|wert"),
    number("unit_cost", "unit price|price|purchase price|einkaufspreis|ek"),
    CURRENCY,
];
const ORDERS: &[Field] = &[
    needed(text(
        "order",
        "order id|order number|order no|sales order|auftrag|auftragsnummer|auftragsnr|commande|numéro commande",
    )),
    needed(CUSTOMER),
    day("date", "order date|ordered|placed|created|created at|auftragsdatum|date commande"),
    ITEM,
    UNITS,
    needed(number("price", "unit price|price each|preis|einzelpreis|prix")),
    number("tax_percent", "vat|vat rate|vat percent|tax rate|mwst"),
    text("payment", "payment terms|paid|payment status|zahlung"),
    number("delivery", "delivery charge|shipping|shipping cost|postage|versandkosten|port"),
    text("pickup_site", "pickup|pickup store|click and collect|abholung"),
    CURRENCY,
    text("channel", "sales channel"),
    text("recipient", "ship to|ship to name|recipient name|lieferadresse"),
    text("street", "ship to street|ship to address|address|straße|adresse"),
    text("city", "ship to city|town|ort|ville"),
    text("postal_code", "ship to postcode|ship to zip|postcode|zip|plz"),
    text("country", "ship to country|country code|land|pays"),
];
const BALANCES: &[Field] = &[
    needed(text("account", "account number|account no|account code|code|konto|kontonummer|compte")),
    text("name", "account name|description|bezeichnung|libellé"),
    number("debit", "dr|soll|débit"),
    number("credit", "cr|haben|crédit"),
    number("balance", "closing balance|net|amount|saldo|solde"),
];
const INVOICES: &[Field] = &[
    needed(text(
        "invoice",
        "invoice number|invoice no|document|document no|number|rechnung|rechnungsnummer|rechnungsnr|belegnummer|belegnr|facture|numéro facture",
    )),
    text("customer", "customer id|customer no|customer number|client|debtor|kunde|kundennummer|kundennr"),
    text("supplier", "supplier id|supplier no|vendor|creditor|lieferant|lieferantennummer|lieferantennr|fournisseur"),
    needed(day("date", "invoice date|document date|rechnungsdatum|belegdatum|date facture")),
    day("due", "due date|fällig|fälligkeit|échéance"),
    needed(number("open", "open amount|outstanding|balance|amount|amount due|offen|offener betrag|solde")),
    CURRENCY,
];
const GIFT_CARDS: &[Field] = &[
    needed(text(
        "card",
        "gift card|card number|card no|number|code|voucher|voucher code|gutschein|gutscheincode|gutscheinnummer|gutscheinnr",
    )),
    needed(number("balance", "open balance|remaining|remaining balance|amount|value|restwert|saldo|solde")),
    CURRENCY,
    text("program", ""),
];
const TOTALS: &[Field] = &[
    needed(text("total", "name|what")),
    text("of", "site|customer|supplier|for"),
    needed(number("amount", "value|units|old system|betrag|montant")),
];

/// Columns of a table.
pub fn of(kind: Kind) -> &'static [Field] {
    match kind {
        Kind::Items => ITEMS,
        Kind::Prices => PRICES,
        Kind::Customers => CUSTOMERS,
        Kind::Stock => STOCK,
        Kind::PurchaseOrders => PURCHASE_ORDERS,
        Kind::Orders => ORDERS,
        Kind::Balances => BALANCES,
        Kind::Invoices => INVOICES,
        Kind::GiftCards => GIFT_CARDS,
        Kind::Totals => TOTALS,
    }
}

/// Names used to look up the columns of one file.
#[derive(Clone, Debug)]
pub struct Names {
    kind: Kind,
    /// Maps our name to the column's name in the file, or to all its possible names.
    all: BTreeMap<&'static str, String>,
}

impl Index<&str> for Names {
    type Output = str;

    fn index(&self, field: &str) -> &str {
        self.all.get(field).map_or("", String::as_str)
    }
}

impl Names {
    pub fn new(kind: Kind, settings: &Settings) -> Self {
        let name = |field: &Field| match settings.column(kind, field.name) {
            Some(column) => column.to_owned(),
            None if field.also.is_empty() => field.name.to_owned(),
            None => format!("{}|{}", field.name, field.also),
        };
        Self { kind, all: of(kind).iter().map(|field| (field.name, name(field))).collect() }
    }

    fn such(&self, is: impl Fn(&Field) -> bool) -> Vec<&str> {
        of(self.kind).iter().filter(|field| is(field)).map(|field| &self[field.name]).collect()
    }

    /// Calls `work` with these names as the columns of a table.
    pub fn with_columns<T>(&self, work: impl FnOnce(&Columns<'_>) -> T) -> T {
        let (must, may) = (self.such(|field| field.is_needed), self.such(|field| !field.is_needed));
        let numbers = self.such(|field| field.nature == Nature::Number);
        let dates = self.such(|field| field.nature == Nature::Day);
        work(&Columns { needed: &must, optional: &may, numbers: &numbers, dates: &dates })
    }

    /// Whether a file has a numeric column, which reveals its number format.
    pub fn has_numbers(&self, layout: &Layout) -> bool {
        let numbers = self.such(|field| field.nature == Nature::Number);
        layout.columns.iter().any(|(known, _)| numbers.contains(&known.as_str()))
    }

    /// Rewrites a fault to use our name for a column instead of all its possible names.
    pub fn told(&self, mut fault: Fault, layout: Option<&Layout>) -> Fault {
        let is_it = |all: &str| {
            let mut found = layout.into_iter().flat_map(|layout| &layout.columns);
            fault.column == all || found.any(|(known, column)| known == all && *column == fault.column)
        };
        let is_day = self.such(|field| field.nature == Nature::Day).into_iter().any(is_it);
        if is_day && fault.message.contains("can mean") {
            fault.message.push_str(", or say in the settings which is first: dates = \"day first\"");
        }
        if layout.is_none() && fault.message.contains("is missing") {
            let way_out = format!(", or the settings under [columns.{}]", self.kind.word());
            fault.message.push_str(&way_out);
        }
        for (name, all) in &self.all {
            if fault.column == *all {
                let found = layout.and_then(|layout| layout.columns.iter().find(|(known, _)| known == all));
                fault.column = found.map_or_else(|| (*name).to_owned(), |(_, column)| column.clone());
            }
            if all.contains('|') {
                fault.message = fault.message.replace(all.as_str(), name);
            }
        }
        fault
    }

    /// The columns that were found: our name and the file's name for each.
    pub fn found(&self, layout: &Layout) -> Vec<(&'static str, String)> {
        let column = |(name, all): (&&'static str, &String)| {
            let found = layout.columns.iter().find(|(known, _)| known == all);
            found.map(|(_, column)| (*name, column.clone()))
        };
        self.all.iter().filter_map(column).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::super::plain;
    use super::*;

    /// A name goes to the first matching column of a file, so two fields sharing a name would depend on column order.
    #[test]
    fn names_of_a_table_are_told_apart() {
        for kind in Kind::ALL {
            let mut seen = BTreeSet::new();
            for field in of(kind) {
                let names = field.also.split('|').filter(|name| !name.is_empty()).chain([field.name]);
                let names: BTreeSet<String> = names.map(plain).collect();
                for name in names {
                    assert!(seen.insert(name.clone()), "{}: two fields are called {name}", kind.word());
                }
            }
        }
    }
}

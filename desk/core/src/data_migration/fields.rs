//! Columns of the tables that a migration imports. Those of items, prices, stock and purchase orders are shared with the other importers.
//!
//! Must not know: the meaning of values.

use stockmesh_sheets::fields::{CURRENCY, ITEM, ITEMS, PRICES, PURCHASE_ORDERS, STOCK, TAX_PERCENT, UNITS};
use stockmesh_tables::{Field, Qualifier};

use super::Kind;

const CUSTOMER: Field = Field::text(
    "customer",
    "customer id|customer no|customer number|customer code|client|account no|kundennummer|kundennr|kunde",
);
const CUSTOMERS: &[Field] = &[
    CUSTOMER.required(),
    Field::text("name", "customer name|full name|company|firma|nom"),
    Field::text("first_name", "given name|vorname|prénom"),
    Field::text("last_name", "surname|family name|nachname"),
    Field::text("email", "e-mail|mail|email address"),
    Field::text("phone", "telephone|tel|mobile|telefon|téléphone"),
    Field::text("street", "address|address 1|address line 1|street address|straße|strasse|adresse"),
    Field::text("street2", "address 2|address line 2|adresszusatz"),
    Field::text("city", "town|ort|stadt|ville"),
    Field::text("postal_code", "postcode|zip|zip code|plz|code postal"),
    Field::text("region", "state|county|province|bundesland"),
    Field::text("country", "country code|land|pays"),
];
const ORDERS: &[Field] = &[
    Field::text(
        "order",
        "order id|order number|order no|sales order|auftrag|auftragsnummer|auftragsnr|commande|numéro commande",
    )
    .required(),
    CUSTOMER.required(),
    Field::day("date", "order date|ordered|placed|created|created at|auftragsdatum|date commande"),
    ITEM,
    UNITS,
    Field::number("price", "unit price|price each|preis|einzelpreis|prix")
        .qualified_by(Qualifier::OF_PRICES)
        .required(),
    TAX_PERCENT,
    Field::text("payment", "payment terms|paid|payment status|zahlung"),
    Field::number("delivery", "delivery charge|shipping|shipping cost|postage|versandkosten|port"),
    Field::text("pickup_site", "pickup|pickup store|click and collect|abholung"),
    CURRENCY,
    Field::text("channel", "sales channel"),
    Field::text("recipient", "ship to|ship to name|recipient name|lieferadresse"),
    Field::text("street", "ship to street|ship to address|address|straße|adresse"),
    Field::text("city", "ship to city|town|ort|ville"),
    Field::text("postal_code", "ship to postcode|ship to zip|postcode|zip|plz"),
    Field::text("country", "ship to country|country code|land|pays"),
];
/// Beside the columns of the year to date, plain `Debit` and `Credit` are a month's movements.
const BALANCES: &[Field] = &[
    Field::text("account", "account number|account no|account code|code|konto|kontonummer|compte").required(),
    Field::text("name", "account name|description|bezeichnung|libellé").or_else("account"),
    Field::number("debit", "dr|soll|débit|ytd debit|debit ytd|debit year to date|closing debit")
        .vague("debit|dr|soll|débit"),
    Field::number("credit", "cr|haben|crédit|ytd credit|credit ytd|credit year to date|closing credit")
        .vague("credit|cr|haben|crédit"),
    Field::number("balance", "closing balance|net|amount|saldo|solde"),
];
const INVOICES: &[Field] = &[
    Field::text(
        "invoice",
        "invoice number|invoice no|document|document no|number|rechnung|rechnungsnummer|rechnungsnr|belegnummer|belegnr|facture|numéro facture",
    ).required(),
    Field::text("customer", "customer id|customer no|customer number|client|debtor|kunde|kundennummer|kundennr"),
    Field::text("supplier", "supplier id|supplier no|vendor|creditor|lieferant|lieferantennummer|lieferantennr|fournisseur"),
    Field::day("date", "invoice date|document date|rechnungsdatum|belegdatum|date facture").required(),
    Field::day("due", "due date|fällig|fälligkeit|échéance"),
    Field::number("open", "open amount|outstanding|balance|amount|amount due|offen|offener betrag|solde").required(),
    CURRENCY,
];
const GIFT_CARDS: &[Field] = &[
    Field::text(
        "card",
        "gift card|card number|card no|number|code|voucher|voucher code|gutschein|gutscheincode|gutscheinnummer|gutscheinnr",
    ).required(),
    Field::number("balance", "open balance|remaining|remaining balance|amount|value|restwert|saldo|solde").required(),
    CURRENCY,
    Field::text("program", ""),
];
const TOTALS: &[Field] = &[
    Field::text("total", "name|what").required(),
    Field::text("of", "site|customer|supplier|for"),
    Field::number("amount", "value|units|old system|betrag|montant").required(),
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

/// Fields of the shared tables that a migration can't book.
pub fn ignored(kind: Kind) -> &'static [&'static str] {
    match kind {
        Kind::Items => &["kit_components", "substitutes", "version"],
        Kind::Stock => &["pack", "grade", "owner", "life"],
        Kind::PurchaseOrders => &["line", "line_expected_date", "owner"],
        _ => &[],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A heading goes to the first field that has it, so the second would never be found.
    #[test]
    fn no_field_has_the_name_of_another_among_its_headings() {
        for fields in Kind::ALL.map(of) {
            for field in fields {
                let called = fields.iter().filter(|other| other.is_called(field.name()));
                assert_eq!(called.map(Field::name).collect::<Vec<_>>(), [field.name()]);
            }
        }
    }
}

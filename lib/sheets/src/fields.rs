//! The headings of each kind of table.
//!
//! `move-in` recognises a booked row by some of its fields: site, condition, lot, expiry and bin of stock; channel, currency, days and quantity of a
//! price. A new heading for one of these would have a booked file booked again, so it is listed as a near miss. Other new headings are fallbacks,
//! which never displace a column that was read before.

use stockmesh_tables::{Field, Qualifier};

const ITEM_ALIASES: &str = "sku|item number|item no|item id|item code|article|article number|article no|product code|stock code|artikel|\
                            artikelnummer|artikelnr|référence|code article";

/// Beside a column of SKUs, these hold the item's name.
const VAGUE_ITEM: &str = "item|article|artikel";

/// An item's number.
pub const ITEM: Field = Field::text("item", ITEM_ALIASES)
    .or_else("variant sku|product sku|item sku|sku code|sku id|internal reference|product id|product number|part number|part no|code")
    .vague(VAGUE_ITEM)
    .naming_totals()
    .required();
/// A quantity of goods.
pub const UNITS: Field = Field::number(
    "units",
    "quantity|qty|pieces|on hand|stock on hand|open quantity|open qty|menge|bestand|quantité",
)
.or_else(
    "on hand current|quantity on hand|qty on hand|on hand qty|quantity in stock|stock quantity|stock qty|current stock|\
             current quantity|stock level|stock|in stock|variant inventory qty|inventory quantity|inventory units|on hand units",
)
.required();
/// A site, as another system names it.
pub const SITE: Field = Field::text("site", "node|store|store id|shop|warehouse|location|branch|filiale|lager|magasin");
/// The currency of a row's amounts.
pub const CURRENCY: Field = Field::text("currency", "currency code|währung|devise");
/// A tax rate.
pub const TAX_PERCENT: Field = Field::number("tax_percent", "vat|vat rate|vat percent|tax rate|mwst");

/// Fields of a table of items.
pub const ITEMS: &[Field] = &[
    ITEM,
    Field::text("description", "name|title|item name|product name|bezeichnung|artikelbezeichnung|désignation|libellé")
        .or_else("item description|product description|product title|product"),
    Field::number("weight_grams", "weight|weight g|gewicht|poids")
        .or_else("grams|weight in grams|gewicht g|poids g")
        .near("net weight|gross weight|shipping weight|unit weight|item weight|product weight"),
    Field::number("weight_kg", "weight in kg|gewicht kg|poids kg").or_else("weight kgs").instead_of("weight_grams"),
    Field::number("weight_lb", "weight lbs|weight pounds|weight in pounds").instead_of("weight_grams"),
    Field::number("weight_oz", "weight ounces|weight in ounces").instead_of("weight_grams"),
    Field::text("weight_unit", "weight units|weight uom|unit of weight"),
    Field::text("barcode", "barcodes|ean|ean code|ean13|gtin|upc").or_else("upc code|GTIN, UPC, EAN, or ISBN"),
    Field::text("scan_codes", "").instead_of("barcode"),
    Field::text("packs", ""),
    Field::text("track_lots", "lots|batches"),
    Field::text("track_serials", "serials|serial numbers"),
    Field::number("shelf_life_days", "shelf life"),
    Field::number("minimum_age_years", "minimum age|age"),
    Field::text("weighed", ""),
    Field::text("hazardous", "dangerous goods"),
    Field::text("tax_class", ""),
    Field::text("abc_class", ""),
    Field::number("volume_cm3", ""),
    Field::text("kit_components", ""),
    Field::text("substitutes", ""),
    Field::text("version", ""),
];

/// Fields of a price list.
pub const PRICES: &[Field] = &[
    ITEM,
    Field::number(
        "price",
        "retail price|sales price|selling price|unit price|rrp|preis|verkaufspreis|vk|vk preis|vk brutto|bruttopreis|prix|prix ttc",
    )
    .or_else("variant price|regular price|sell price|sale price|list price|msrp")
    .qualified_by(Qualifier::OF_PRICES)
    .required(),
    CURRENCY,
    Field::text("channel", "sales channel|price group"),
    Field::text("customer_group", "kundengruppe"),
    // A plain "Country" is often the origin of the goods.
    Field::text("customer_country", "destination country|lieferland"),
    Field::day("from", "from date|valid from|start|gültig ab").near("start date|effective date|effective from"),
    Field::day("until", "until date|valid until|valid to|end|gültig bis").near("end date|to date|to|effective to"),
    Field::number("from_quantity", "minimum quantity|break|ab menge").near("min qty|min quantity|from qty"),
    Field::text("tax_included", "vat included|gross"),
    TAX_PERCENT,
];

/// Fields of a table of stock.
pub const STOCK: &[Field] = &[
    SITE,
    ITEM,
    UNITS,
    Field::number("value", "stock value|total cost|total value|cost value|lagerwert|wert|valeur")
        .qualified_by(Qualifier::OF_AMOUNTS),
    Field::number(
        "unit_cost",
        "cost|cost price|unit value|average cost|purchase price|einstandspreis|ek|ek preis|coût",
    )
    .or_else("cost per item|cost per unit|avg cost|standard cost|buying price")
    .qualified_by(&[Qualifier::Currency, Qualifier::PriceUnit])
    .instead_of("value"),
    CURRENCY,
    Field::text("condition", "state|quality"),
    Field::text("lot", "batch|lot number|batch number|charge").near("lot no|batch no"),
    Field::day("expiry", "expiry date|best before|use by|mhd").near("expiration|expiration date|exp date|expires"),
    Field::text("bin", "shelf|bin location|lagerplatz"),
    Field::text("serials", "serial|serial number|serial numbers"),
    Field::text("pack", ""),
    Field::text("grade", ""),
    Field::text("owner", ""),
    Field::text("life", ""),
];

/// Fields of a table of purchase orders, which has a row for each line.
pub const PURCHASE_ORDERS: &[Field] = &[
    Field::text(
        "purchase_order",
        "po|po number|po no|order|order number|order no|bestellung|bestellnummer|bestellnr|commande",
    )
    .required(),
    Field::text("supplier", "supplier id|supplier no|vendor|lieferant|lieferantennummer|lieferantennr|fournisseur")
        .required(),
    SITE.required(),
    Field::day("expected", "expected date|delivery date|due|due date|liefertermin|livraison").required(),
    ITEM,
    UNITS,
    Field::number("value", "cost|total cost|amount|line value|wert"),
    Field::number("unit_cost", "unit price|price|purchase price|einkaufspreis|ek")
        .qualified_by(Qualifier::OF_PRICES)
        .instead_of("value"),
    CURRENCY,
    Field::text("line", ""),
    Field::day("line_expected_date", ""),
    Field::text("owner", ""),
];

/// Fields of a till's file, which has a row for each line of a receipt.
pub const RECEIPTS: &[Field] = &[
    Field::text("receipt", "document|transaction")
        .or_else("receipt number|receipt no|receipt id|transaction number|transaction id|invoice number|invoice no|invoice id")
        .required(),
    Field::day("time", "").or_else("timestamp|date time|transaction time|sale time"),
    Field::day("date", "").or_else("transaction date|sale date|invoice date|day").instead_of("time"),
    Field::text("item", ITEM_ALIASES).or_else("barcode|ean|gtin|upc|product id").vague(VAGUE_ITEM).naming_totals().required(),
    Field::number("quantity", "qty|units|pieces|menge|quantité").required(),
    Field::number("paid", "total|amount").or_else("line total|total amount|total price").qualified_by(Qualifier::OF_AMOUNTS).required(),
    CURRENCY,
    // A till's column "VAT" is an amount more often than a rate.
    Field::number("tax_percent", "vat rate|vat percent|tax rate"),
    Field::text("tender", "").or_else("payment method|payment type|payment mode|payment"),
    Field::text("sale", ""),
    Field::text("store", ""),
    Field::text("serials", "serial|serial number|serial numbers"),
    Field::text("cashier", ""),
];

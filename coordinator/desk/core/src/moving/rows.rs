//! Converts rows of the nine tables that a migration imports into the network's types, one row at a time. An unreadable cell is reported with its
//! line and column.
//!
//! Must not know: other rows, other tables.

use rust_decimal::Decimal;
use rust_decimal::prelude::ToPrimitive;
use stockmesh_proto::common::v1::{
    Condition, ItemAttributes, Money, Pack, PaymentTerms, ScanCode, StockKey, UnitGroup,
};
use stockmesh_proto::coordinator::v1::{Item, PurchaseOrder, PurchaseOrderLine};
use stockmesh_proto::desk::v1::{Customer, CustomerDetails, GiftCard, PostalAddress, Price, PriceStep};
use stockmesh_proto::feed::v1::OpeningStockLine;
use stockmesh_tables::Row;
use stockmesh_tables::typed::Measure;
use stockmesh_types::{BusinessDate, Country, Currency, ItemId, NodeId, OrderId, PartyId, Reject};

use super::Settings;
use super::fields::Names;

/// Units and cost of goods at a site.
#[derive(Clone, Debug, PartialEq)]
pub struct Stock {
    pub node: String,
    pub line: OpeningStockLine,
}

/// A purchase order line, with the order's fields from the same row.
#[derive(Clone, Debug, PartialEq)]
pub struct Purchase {
    pub order: PurchaseOrder,
    pub line: PurchaseOrderLine,
}

/// An order line, with the order's fields from the same row.
#[derive(Clone, Debug, PartialEq)]
pub struct Ordered {
    pub order: String,
    pub customer: String,
    pub placed_ms: i64,
    pub currency: Currency,
    pub channel: String,
    pub terms: PaymentTerms,
    pub delivery_minor: i64,
    pub pickup_node: String,
    /// The recipient, where the row has an address of its own.
    pub recipient: Option<CustomerDetails>,
    pub item: String,
    pub units: i64,
    /// Price of all units as the customer saw it, minor units.
    pub price_minor: i64,
    pub tax_ppm: Option<u32>,
}

/// Balance of an account, minor units; negative: a credit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Balance {
    pub account: String,
    pub minor: i64,
}

/// An open invoice, or a credit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Invoice {
    pub number: String,
    /// Customer or supplier.
    pub party: String,
    /// It is owed to a supplier; otherwise a customer owes it.
    pub is_payable: bool,
    pub date: BusinessDate,
    pub due: BusinessDate,
    pub currency: Currency,
    /// Minor units; negative: a credit.
    pub open_minor: i64,
}

/// A total of the old system.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TypedTotal {
    pub total: String,
    pub of: String,
    pub amount: Decimal,
}

const CONDITIONS: [(&str, Condition); 4] = [
    ("sellable", Condition::Sellable),
    ("good", Condition::Sellable),
    ("quarantined", Condition::Quarantined),
    ("damaged", Condition::Damaged),
];
const TERMS: [(&str, PaymentTerms); 9] = [
    ("prepaid", PaymentTerms::Prepaid),
    ("paid", PaymentTerms::Prepaid),
    ("yes", PaymentTerms::Prepaid),
    ("on shipment", PaymentTerms::OnShipment),
    ("authorized", PaymentTerms::OnShipment),
    ("on account", PaymentTerms::OnAccount),
    ("account", PaymentTerms::OnAccount),
    ("invoice", PaymentTerms::OnAccount),
    ("no", PaymentTerms::OnAccount),
];

/// Converts major units to minor units, rounding half to even; `None`: out of range.
pub fn minor_of(amount: Decimal, currency: Currency) -> Option<i64> {
    let scale = Decimal::from(10_i64.checked_pow(currency.exponent())?);
    amount.checked_mul(scale)?.round().to_i64()
}

/// Reads a code that is valid in the network.
fn id(row: &Row<'_>, column: &str, settings: &Settings, check: fn(&str) -> Result<(), Reject>) -> String {
    let code = row.must(column, row.code(column));
    let mut code = code.trim_start_matches('#').to_owned();
    if !settings.blanks.is_empty() {
        code = code.split_whitespace().collect::<Vec<_>>().join(&settings.blanks);
    }
    if let Err(reject) = if code.is_empty() { Ok(()) } else { check(&code) } {
        let way_out = if code.contains(' ') { ": the settings can name what takes the place of blanks" } else { "" };
        row.wrong(column, format!("{}{way_out}", reject.message));
    }
    code
}

/// Reads a barcode, even if a program formatted it as a number: `96385074.0`.
fn barcode(code: String) -> ScanCode {
    let digits = code.strip_suffix(".0").filter(|digits| digits.len() >= 8);
    let digits = digits.filter(|digits| digits.bytes().all(|byte| byte.is_ascii_digit()));
    ScanCode { code: digits.map_or_else(|| code.clone(), str::to_owned), pack: String::new() }
}

fn currency_of(row: &Row<'_>, n: &Names, settings: &Settings) -> Currency {
    row.currency(&n["currency"]).unwrap_or(settings.currency)
}

/// Site, or warehouse, by the name that the old system has for it.
fn site(row: &Row<'_>, column: &str, settings: &Settings) -> String {
    let text = row.text(column);
    if text.is_empty() {
        return text;
    }
    let node = settings.site(&text);
    if NodeId::check(&node).is_err() {
        row.wrong(column, format!("{text:?} is no site: name its node under [sites] of the settings"));
    }
    node
}

/// A row's value: either its total, or the unit value times its units.
fn value(row: &Row<'_>, n: &Names, units: i64, currency: Currency) -> Option<i64> {
    if row.has(&n["value"]) {
        return row.amount(&n["value"], currency);
    }
    let each = row.price(&n["unit_cost"], currency)?;
    let minor = each.checked_mul(Decimal::from(units)).and_then(|amount| minor_of(amount, currency));
    if minor.is_none() {
        row.wrong(&n["unit_cost"], "it is beyond any amount");
    }
    minor
}

pub fn item(row: &Row<'_>, n: &Names, settings: &Settings) -> Item {
    let weight = row.measure(&n["weight_grams"], Measure::Mass, 1);
    let weight = weight.or_else(|| row.measure(&n["weight_kg"], Measure::Mass, 1_000));
    let is_given = row.has(&n["weight_grams"]) || row.has(&n["weight_kg"]);
    if !is_given && settings.weight_grams == 0 {
        let way_out = "name one for all that have none as weight_grams in the settings";
        row.wrong(&n["weight_grams"], format!("it has no weight: {way_out}"));
    }
    let codes = row.codes(&n["barcode"]).unwrap_or_default();
    let pack = |word: String| {
        let pack = word.rsplit_once(':').and_then(|(name, units)| Some((name.to_owned(), units.parse().ok()?)));
        if pack.is_none() {
            row.wrong(&n["packs"], format!("{word:?} is not of the form case:12"));
        }
        pack.map(|(name, base_units)| Pack { name, base_units })
    };
    let attributes = ItemAttributes {
        packs: row.codes(&n["packs"]).unwrap_or_default().into_iter().filter_map(pack).collect(),
        scan_codes: codes.into_iter().map(barcode).collect(),
        track_lots: row.yes(&n["track_lots"]).unwrap_or_default(),
        track_serials: row.yes(&n["track_serials"]).unwrap_or_default(),
        shelf_life_days: row.count(&n["shelf_life_days"]).unwrap_or_default(),
        weighed: row.yes(&n["weighed"]).unwrap_or_default(),
        minimum_age_years: row.count(&n["minimum_age_years"]).unwrap_or_default(),
        hazardous: row.yes(&n["hazardous"]).unwrap_or_default(),
        tax_class: row.text(&n["tax_class"]).to_lowercase(),
        ..ItemAttributes::default()
    };
    Item {
        item: id(row, &n["item"], settings, ItemId::check),
        description: row.text(&n["description"]).chars().take(200).collect(),
        weight_grams: weight.unwrap_or(settings.weight_grams),
        attributes: (attributes != ItemAttributes::default()).then_some(attributes),
        version: 0,
    }
}

pub fn price(row: &Row<'_>, n: &Names, settings: &Settings) -> Price {
    let day = |column: &str| row.day(column).map(|day| day.to_string()).unwrap_or_default();
    let currency = currency_of(row, n, settings);
    let each_minor = row.must(&n["price"], row.amount(&n["price"], currency));
    if each_minor < 0 {
        row.wrong(&n["price"], "it is below 0");
    }
    let from = day(&n["from"]);
    Price {
        item: id(row, &n["item"], settings, ItemId::check),
        channel: row.text(&n["channel"]).to_lowercase(),
        currency_code: currency.code().to_owned(),
        from_date: if from.is_empty() { settings.date.to_string() } else { from },
        until_date: day(&n["until"]),
        taxes_inside: row.yes(&n["tax_included"]).unwrap_or(settings.taxes_inside),
        steps: vec![PriceStep { from_quantity: row.whole(&n["from_quantity"]).unwrap_or(1), each_minor }],
        tax_ppm: row.percent(&n["tax_percent"]).or(settings.tax_ppm),
    }
}

/// An address, if the row has any part of one.
fn address(row: &Row<'_>, n: &Names, lines: &[&str], settings: &Settings) -> Option<PostalAddress> {
    let lines: Vec<String> = lines.iter().map(|line| row.text(&n[*line])).filter(|line| !line.is_empty()).collect();
    let (city, postal_code) = (row.text(&n["city"]), row.code(&n["postal_code"]).unwrap_or_default());
    let country = row.country(&n["country"]).map(Country::code).unwrap_or_default().to_owned();
    let is_there = !(lines.is_empty() && city.is_empty() && postal_code.is_empty() && country.is_empty());
    let country_code = if country.is_empty() { settings.country.clone() } else { country };
    is_there.then_some(PostalAddress { lines, city, postal_code, region: String::new(), country_code })
}

pub fn customer(row: &Row<'_>, n: &Names, settings: &Settings) -> Customer {
    let name = row.text(&n["name"]);
    let parts = [row.text(&n["first_name"]), row.text(&n["last_name"])];
    let name = if name.is_empty() { parts.join(" ").trim().to_owned() } else { name };
    let address = address(row, n, &["street", "street2"], settings);
    let region = row.text(&n["region"]);
    let details = CustomerDetails {
        name,
        email: row.text(&n["email"]),
        phone: row.text(&n["phone"]),
        address: address.map(|address| PostalAddress { region, ..address }),
    };
    if let Err(reject) = crate::customers::check(&details) {
        let part = reject.field.rsplit('.').next().unwrap_or_default();
        let column = match part {
            "lines" => "street",
            "country_code" => "country",
            other => other,
        };
        row.wrong(&n[column], reject.message);
    }
    Customer {
        customer_id: id(row, &n["customer"], settings, OrderId::check),
        details: Some(details),
        ..Customer::default()
    }
}

pub fn stock(row: &Row<'_>, n: &Names, settings: &Settings) -> Stock {
    let currency = currency_of(row, n, settings);
    let quantity = row.must(&n["units"], row.whole(&n["units"]));
    let cost_minor = value(row, n, quantity, currency);
    // Rows without units are left out, whatever they cost.
    if cost_minor.is_none() && !row.has(&n["value"]) && !row.has(&n["unit_cost"]) && quantity != 0 {
        row.wrong(
            &n["value"],
            "neither the value nor the cost of a unit is there: write 0 for goods that cost nothing",
        );
    }
    let (lot, expiry) = (row.code(&n["lot"]).unwrap_or_default(), row.day(&n["expiry"]));
    let (bin, serials) = (row.code(&n["bin"]).unwrap_or_default(), row.codes(&n["serials"]).unwrap_or_default());
    let is_told = !(lot.is_empty() && expiry.is_none() && bin.is_empty() && serials.is_empty());
    let expiry_date = expiry.map(|day| day.to_string()).unwrap_or_default();
    let units = is_told.then_some(UnitGroup { quantity, lot, expiry_date, bin, serials });
    let condition = row.word(&n["condition"], &CONDITIONS).unwrap_or(Condition::Sellable);
    Stock {
        node: row.must(&n["site"], Some(site(row, &n["site"], settings)).filter(|node| !node.is_empty())),
        line: OpeningStockLine {
            stock_key: Some(StockKey { item: id(row, &n["item"], settings, ItemId::check), ..StockKey::default() }),
            quantity,
            condition: condition.into(),
            cost: Some(Money { currency_code: currency.code().to_owned(), minor: cost_minor.unwrap_or_default() }),
            units: units.into_iter().collect(),
        },
    }
}

pub fn purchase(row: &Row<'_>, n: &Names, settings: &Settings) -> Purchase {
    let currency = currency_of(row, n, settings);
    let quantity = row.must(&n["units"], row.whole(&n["units"]));
    let item = id(row, &n["item"], settings, ItemId::check);
    Purchase {
        order: PurchaseOrder {
            purchase_order_id: id(row, &n["purchase_order"], settings, OrderId::check),
            supplier: id(row, &n["supplier"], settings, PartyId::check),
            node: row.must(&n["site"], Some(site(row, &n["site"], settings)).filter(|node| !node.is_empty())),
            currency_code: currency.code().to_owned(),
            expected_date: row.must(&n["expected"], row.day(&n["expected"]).map(|day| day.to_string())),
            ..PurchaseOrder::default()
        },
        line: PurchaseOrderLine {
            stock_key: Some(StockKey { item, ..StockKey::default() }),
            quantity,
            cost_minor: value(row, n, quantity, currency).unwrap_or_default(),
            ..PurchaseOrderLine::default()
        },
    }
}

pub fn ordered(row: &Row<'_>, n: &Names, settings: &Settings) -> Ordered {
    let currency = currency_of(row, n, settings);
    let units = row.must(&n["units"], row.whole(&n["units"]));
    let each = row.must(&n["price"], row.price(&n["price"], currency));
    let price_minor = each.checked_mul(Decimal::from(units)).and_then(|price| minor_of(price, currency));
    if price_minor.is_none_or(|minor| minor < 0) {
        row.wrong(&n["price"], "it is below 0, or beyond any amount");
    }
    let (name, address) = (row.text(&n["recipient"]), address(row, n, &["street"], settings));
    let recipient = (!name.is_empty() || address.is_some()).then(|| CustomerDetails {
        name,
        address,
        ..CustomerDetails::default()
    });
    let channel = row.text(&n["channel"]).to_lowercase();
    Ordered {
        order: id(row, &n["order"], settings, OrderId::check),
        customer: id(row, &n["customer"], settings, OrderId::check),
        placed_ms: row.moment_ms(&n["date"]).unwrap_or_default(),
        currency,
        channel: if channel.is_empty() { settings.channel.clone() } else { channel },
        terms: row.word(&n["payment"], &TERMS).unwrap_or(PaymentTerms::Prepaid),
        delivery_minor: row.amount(&n["delivery"], currency).unwrap_or_default(),
        pickup_node: site(row, &n["pickup_site"], settings),
        recipient,
        item: id(row, &n["item"], settings, ItemId::check),
        units,
        price_minor: price_minor.unwrap_or_default(),
        tax_ppm: row.percent(&n["tax_percent"]).or(settings.tax_ppm),
    }
}

pub fn balance(row: &Row<'_>, n: &Names, settings: &Settings) -> Balance {
    let amount = |column: &str| row.amount(column, settings.currency);
    let sides = (amount(&n["debit"]), amount(&n["credit"]), amount(&n["balance"]));
    let minor = match sides {
        // Some programs write the sum as well.
        (None, None, Some(balance)) => balance,
        (None, None, None) => {
            let is_there = ["debit", "credit", "balance"].iter().any(|column| row.has(&n[*column]));
            if !is_there {
                row.wrong(
                    &n["balance"],
                    "it has neither debit, credit nor balance: write 0 for an account without one",
                );
            }
            0
        }
        (debit, credit, _) => debit.unwrap_or_default() - credit.unwrap_or_default(),
    };
    Balance { account: row.must(&n["account"], row.code(&n["account"])), minor }
}

pub fn invoice(row: &Row<'_>, n: &Names, settings: &Settings) -> Invoice {
    let currency = currency_of(row, n, settings);
    let party = |column: &str| row.has(column).then(|| id(row, column, settings, PartyId::check));
    let (customer, supplier) = (party(&n["customer"]), party(&n["supplier"]));
    let is_payable = supplier.is_some();
    if customer.is_some() == is_payable {
        row.wrong(&n["customer"], "an invoice is either to a customer or of a supplier: name one of them");
    }
    let date = BusinessDate::from_days(row.must(&n["date"], row.day(&n["date"]).map(BusinessDate::days)));
    Invoice {
        number: id(row, &n["invoice"], settings, OrderId::check),
        party: supplier.or(customer).unwrap_or_default(),
        is_payable,
        date,
        due: row.day(&n["due"]).unwrap_or(date),
        currency,
        open_minor: row.must(&n["open"], row.amount(&n["open"], currency)),
    }
}

pub fn gift_card(row: &Row<'_>, n: &Names, settings: &Settings) -> GiftCard {
    let currency = currency_of(row, n, settings);
    let minor = row.must(&n["balance"], row.amount(&n["balance"], currency));
    if minor < 0 {
        row.wrong(&n["balance"], "it is below 0");
    }
    let program = row.text(&n["program"]);
    GiftCard {
        number: row.must(&n["card"], row.code(&n["card"])),
        program: if program.is_empty() { settings.program.clone() } else { program },
        balance: Some(Money { currency_code: currency.code().to_owned(), minor }),
    }
}

pub fn typed_total(row: &Row<'_>, n: &Names, settings: &Settings) -> TypedTotal {
    TypedTotal {
        total: row.must(&n["total"], Some(row.text(&n["total"])).filter(|text| !text.is_empty())),
        of: row.text(&n["of"]),
        amount: row.must(&n["amount"], row.price(&n["amount"], settings.currency)),
    }
}

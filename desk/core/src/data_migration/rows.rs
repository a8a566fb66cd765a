//! Converts rows of the nine tables that a migration imports into the network's types, one row at a time. An unreadable cell is reported with its
//! line and column.
//!
//! Must not know: other rows, other tables.

use rust_decimal::Decimal;
use stockmesh_proto::common::v1::{Money, PaymentTerms, StockKey, UnitGroup};
use stockmesh_proto::coordinator::v1::Item;
use stockmesh_proto::desk::v1::{Customer, CustomerDetails, GiftCard, PostalAddress, Price};
use stockmesh_proto::feed::v1::OpeningStockLine;
use stockmesh_sheets::Options;
use stockmesh_sheets::items::{ItemRow, MAX_DESCRIPTION};
use stockmesh_sheets::stock::{StockRow, minor_of};
use stockmesh_tables::Row;
use stockmesh_types::{BusinessDate, Country, Currency, ItemId, NodeId, OrderId, PartyId};

use super::{Kind, Settings, fields};

/// Units and cost of goods at a site.
#[derive(Clone, Debug, PartialEq)]
pub struct Stock {
    pub node: String,
    pub line: OpeningStockLine,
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

fn currency_of(row: &Row<'_>, settings: &Settings) -> Currency {
    row.currency("currency").unwrap_or(settings.currency)
}

/// The node of a site that the old system calls `name`.
pub fn node_of(name: &str, settings: &Settings) -> Result<String, String> {
    let node = settings.site(name);
    let wrong = |_| format!("{name:?} is no site: name its node under [sites] of the settings");
    NodeId::check(&node).map(|()| node).map_err(wrong)
}

/// The node of the site in a column; empty: there is none.
fn site(row: &Row<'_>, column: &str, settings: &Settings) -> String {
    let name = row.text(column);
    if name.is_empty() {
        return name;
    }
    node_of(&name, settings).map_err(|why| row.wrong(column, why)).unwrap_or_default()
}

pub fn item(row: ItemRow) -> Item {
    let item = row.onto(None);
    Item { description: item.description.chars().take(MAX_DESCRIPTION).collect(), ..item }
}

pub fn price(price: Price, settings: &Settings) -> Price {
    let from_date = if price.from_date.is_empty() { settings.date.to_string() } else { price.from_date };
    Price { from_date, tax_ppm: price.tax_ppm.or(settings.tax_ppm), ..price }
}

/// An address, if the row has any part of one.
fn address(row: &Row<'_>, lines: &[&str], settings: &Settings) -> Option<PostalAddress> {
    let lines: Vec<String> = lines.iter().map(|line| row.text(line)).filter(|line| !line.is_empty()).collect();
    let (city, postal_code) = (row.text("city"), row.code("postal_code").unwrap_or_default());
    let country = row.country("country").map(Country::code).unwrap_or_default().to_owned();
    let is_there = !(lines.is_empty() && city.is_empty() && postal_code.is_empty() && country.is_empty());
    let country_code = if country.is_empty() { settings.country.clone() } else { country };
    is_there.then_some(PostalAddress { lines, city, postal_code, region: String::new(), country_code })
}

pub fn customer(row: &Row<'_>, settings: &Settings, options: &Options) -> Customer {
    let name = row.text("name");
    let parts = [row.text("first_name"), row.text("last_name")];
    let name = if name.is_empty() { parts.join(" ").trim().to_owned() } else { name };
    let address = address(row, &["street", "street2"], settings);
    let region = row.text("region");
    let details = CustomerDetails {
        name,
        email: row.text("email"),
        phone: row.text("phone"),
        address: address.map(|address| PostalAddress { region, ..address }),
    };
    if let Err(reject) = crate::customers::check(&details) {
        let part = reject.field.rsplit('.').next().unwrap_or_default();
        let column = match part {
            "lines" => "street",
            "country_code" => "country",
            other if fields::of(Kind::Customers).iter().any(|field| field.name() == other) => other,
            _ => "customer",
        };
        row.wrong(column, reject.message);
    }
    Customer {
        customer_id: options.code(row, "customer", OrderId::check),
        details: Some(details),
        ..Customer::default()
    }
}

pub fn stock(row: StockRow, settings: &Settings) -> Stock {
    let StockRow { site, item, quantity, condition, cost, units, .. } = row;
    Stock {
        node: settings.site(&site),
        line: OpeningStockLine {
            stock_key: Some(StockKey { item, ..StockKey::default() }),
            quantity,
            condition: condition.into(),
            cost: Some(cost),
            units: units.map(|units| UnitGroup { quantity, ..units }).into_iter().collect(),
        },
    }
}

pub fn ordered(row: &Row<'_>, settings: &Settings, options: &Options) -> Ordered {
    let currency = currency_of(row, settings);
    let units = row.must("units", row.whole("units"));
    let each = row.must("price", row.price("price", currency));
    let price_minor = each.checked_mul(Decimal::from(units)).and_then(|price| minor_of(price, currency));
    if price_minor.is_none_or(|minor| minor < 0) {
        row.wrong("price", "it is below 0, or beyond any amount");
    }
    let (name, address) = (row.text("recipient"), address(row, &["street"], settings));
    let recipient = (!name.is_empty() || address.is_some()).then(|| CustomerDetails {
        name,
        address,
        ..CustomerDetails::default()
    });
    let channel = row.text("channel").to_lowercase();
    Ordered {
        order: options.code(row, "order", OrderId::check),
        customer: options.code(row, "customer", OrderId::check),
        placed_ms: row.moment_ms("date").unwrap_or_default(),
        currency,
        channel: if channel.is_empty() { settings.channel.clone() } else { channel },
        terms: row.word("payment", &TERMS).unwrap_or(PaymentTerms::Prepaid),
        delivery_minor: row.amount("delivery", currency).unwrap_or_default(),
        pickup_node: site(row, "pickup_site", settings),
        recipient,
        item: options.code(row, "item", ItemId::check),
        units,
        price_minor: price_minor.unwrap_or_default(),
        tax_ppm: row.percent("tax_percent").or(settings.tax_ppm),
    }
}

/// A row's debit less its credit, or else its balance; `None`: it has none of them.
pub fn balance_minor(row: &Row<'_>, currency: Currency) -> Option<i64> {
    let [debit, credit, balance] = ["debit", "credit", "balance"].map(|column| row.amount(column, currency));
    let Some(sides) = debit.or(credit).map(|_| debit.unwrap_or(0) - credit.unwrap_or(0)) else { return balance };
    // Some programs write the sum as well, with or without its sign. Others write a period's movements beside the balance.
    if balance.is_some_and(|balance| balance.abs() != sides.abs()) {
        row.wrong("balance", "it is not the debit less the credit: import either this column or those two");
    }
    Some(sides)
}

pub fn balance(row: &Row<'_>, settings: &Settings) -> Balance {
    if !["debit", "credit", "balance"].iter().any(|column| row.has(column)) {
        row.wrong("balance", "it has neither debit, credit nor balance: write 0 for an account without one");
    }
    let minor = balance_minor(row, settings.currency).unwrap_or(0);
    Balance { account: row.must("account", row.code("account")), minor }
}

pub fn invoice(row: &Row<'_>, settings: &Settings, options: &Options) -> Invoice {
    let currency = currency_of(row, settings);
    let party = |column: &str| row.has(column).then(|| options.code(row, column, PartyId::check));
    let (customer, supplier) = (party("customer"), party("supplier"));
    let is_payable = supplier.is_some();
    if customer.is_some() == is_payable {
        row.wrong("customer", "an invoice is either to a customer or of a supplier: name one of them");
    }
    let date = BusinessDate::from_days(row.must("date", row.day("date").map(BusinessDate::days)));
    Invoice {
        number: options.code(row, "invoice", OrderId::check),
        party: supplier.or(customer).unwrap_or_default(),
        is_payable,
        date,
        due: row.day("due").unwrap_or(date),
        currency,
        open_minor: row.must("open", row.amount("open", currency)),
    }
}

pub fn gift_card(row: &Row<'_>, settings: &Settings) -> GiftCard {
    let currency = currency_of(row, settings);
    let minor = row.must("balance", row.amount("balance", currency));
    if minor < 0 {
        row.wrong("balance", "it is below 0");
    }
    let program = row.text("program");
    GiftCard {
        number: row.must("card", row.code("card")),
        program: if program.is_empty() { settings.program.clone() } else { program },
        balance: Some(Money { currency_code: currency.code().to_owned(), minor }),
    }
}

pub fn typed_total(row: &Row<'_>, settings: &Settings) -> TypedTotal {
    TypedTotal {
        total: row.must("total", Some(row.text("total")).filter(|text| !text.is_empty())),
        of: row.text("of"),
        amount: row.must("amount", row.price("amount", settings.currency)),
    }
}

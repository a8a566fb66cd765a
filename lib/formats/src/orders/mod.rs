//! Orders from web shops and from retailers ([`x12`]). Shopify writes one row per order line, with the order's own fields on the first row.
//!
//! An order's total reveals whether its prices include tax. An order-level discount is spread over the order's lines. If an order's totals do not
//! match its lines, the order is marked with the reason; the other orders are still read.

mod handling;
mod prices;
#[cfg(test)]
mod tests;
mod x12;
mod x12_terms;

use std::collections::BTreeMap;

use stockmesh_tables::{Columns, Fault, Faults, Opened, Row, Table};
use stockmesh_types::{Country, Currency};

use crate::kept::Kept;
use crate::{Content, Options, Understood};
pub use handling::{Handling, Handlings};
use prices::priced;
pub(crate) use x12::x12;

/// Two sets of columns, each of which identifies such a table. So a table that lacks any one column is still known, and the column is named.
const KNOWN_BY: [&[&str]; 2] = [
    &["Name", "Financial Status", "Lineitem quantity", "Lineitem name"],
    &["Subtotal", "Lineitem price", "Lineitem sku"],
];

/// Whether a table is an export of orders.
pub(crate) fn is_export(opened: &Opened) -> bool {
    KNOWN_BY.into_iter().any(|needed| Columns { needed, optional: &[], numbers: &[], dates: &[] }.fit(opened))
}

pub(crate) const COLUMNS: Columns<'static> = Columns {
    needed: &[
        "Name",
        "Email",
        "Financial Status",
        "Fulfillment Status",
        "Currency",
        "Subtotal",
        "Shipping",
        "Taxes",
        "Total",
        "Discount Amount",
        "Created at",
        "Lineitem quantity",
        "Lineitem name",
        "Lineitem price",
        "Lineitem sku",
    ],
    optional: &[
        "Lineitem requires shipping",
        "Lineitem taxable",
        "Lineitem fulfillment status",
        "Lineitem discount",
        "Billing Name",
        "Billing Address1",
        "Billing Address2",
        "Billing Company",
        "Billing City",
        "Billing Zip",
        "Billing Province",
        "Billing Country",
        "Billing Phone",
        "Shipping Name",
        "Shipping Address1",
        "Shipping Address2",
        "Shipping Company",
        "Shipping City",
        "Shipping Zip",
        "Shipping Province",
        "Shipping Country",
        "Shipping Phone",
        "Cancelled at",
        "Refunded Amount",
        "Phone",
        "Duties",
        "Payment Terms Name",
        "Payment Method",
        "Shipping Method",
        "Risk Level",
        "Tax 1 Name",
        "Tax 1 Value",
        "Tax 2 Name",
        "Tax 2 Value",
        "Tax 3 Name",
        "Tax 3 Value",
        "Tax 4 Name",
        "Tax 4 Value",
        "Tax 5 Name",
        "Tax 5 Value",
    ],
    numbers: &[
        "Subtotal",
        "Shipping",
        "Taxes",
        "Total",
        "Discount Amount",
        "Lineitem quantity",
        "Lineitem price",
        "Lineitem discount",
        "Refunded Amount",
        "Duties",
        "Tax 1 Value",
        "Tax 2 Value",
        "Tax 3 Value",
        "Tax 4 Value",
        "Tax 5 Value",
    ],
    dates: &["Created at"],
};

/// The taxes of an order: columns of name and amount.
const TAXES: [(&str, &str); 5] = [
    ("Tax 1 Name", "Tax 1 Value"),
    ("Tax 2 Name", "Tax 2 Value"),
    ("Tax 3 Name", "Tax 3 Value"),
    ("Tax 4 Name", "Tax 4 Value"),
    ("Tax 5 Name", "Tax 5 Value"),
];

/// State of an order in the shop.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum State {
    /// To be shipped.
    Open,
    /// Finished: cancelled, refunded or shipped.
    History(&'static str),
    /// Not paid yet, and nothing allows shipping before payment.
    Unpaid,
    /// Can't be imported as it is. Holds the reason and its line.
    Wrong(Fault),
}

/// State of an order that was paid through the shop's gateway for tests.
const TEST: State = State::History("test order");

/// When an order is paid.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Paid {
    /// When the order was placed.
    Before,
    /// When goods leave.
    OnShipment,
    /// By invoice.
    OnAccount,
}

/// A person with an address. Anything may be empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Person {
    /// Name.
    pub name: String,
    /// E-mail address.
    pub email: String,
    /// Phone number.
    pub phone: String,
    /// Company, street and number.
    pub lines: Vec<String>,
    /// City.
    pub city: String,
    /// Postal code.
    pub postal_code: String,
    /// Region.
    pub region: String,
    /// ISO 3166-1 code.
    pub country: String,
}

/// Goods of an order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShopLine {
    /// Line of the file.
    pub line: u64,
    /// Item; empty: the shop has no number for it.
    pub item: String,
    /// Name in the shop.
    pub name: String,
    /// Units.
    pub quantity: i64,
    /// Price of all units before discounts, minor units, as the customer saw it.
    pub price_minor: i64,
    /// Discount on the line, minor units.
    pub discount_minor: i64,
    /// Whether the line is taxed.
    pub is_taxed: bool,
}

/// A tax of an order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShopTax {
    /// Name in the shop: `GB VAT 20%`.
    pub name: String,
    /// Rate, parts per million.
    pub rate_ppm: u32,
    /// Tax, minor units.
    pub tax_minor: i64,
}

/// An order of a shop.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShopOrder {
    /// Line of the file on which the order begins.
    pub line: u64,
    /// Id in the network.
    pub id: String,
    /// State.
    pub state: State,
    /// Time of the order, milliseconds since 1970.
    pub placed_ms: i64,
    /// Currency.
    pub currency: Currency,
    /// Time of the payment.
    pub paid: Paid,
    /// Reference of the customer in the network; empty: found by the e-mail address.
    pub customer_id: String,
    /// Customer.
    pub customer: Person,
    /// Recipient.
    pub recipient: Person,
    /// Goods that are still to be sent.
    pub lines: Vec<ShopLine>,
    /// Number of lines that were already shipped in full.
    pub sent: usize,
    /// Delivery, minor units, as the customer saw it.
    pub delivery_minor: i64,
    /// Whether prices include tax.
    pub taxes_inside: bool,
    /// Taxes.
    pub taxes: Vec<ShopTax>,
    /// Total of the whole order, minor units.
    pub total_minor: i64,
}

/// The first row of an order, as it is written.
struct Head {
    line: u64,
    currency: Currency,
    financial: String,
    fulfillment: String,
    is_cancelled: bool,
    has_terms: bool,
    payment_method: String,
    shipping_method: String,
    is_risky: bool,
    placed_ms: i64,
    customer: Person,
    recipient: Person,
    subtotal: i64,
    shipping: i64,
    taxes: i64,
    total: i64,
    discount: i64,
    refunded: i64,
    duties: i64,
    named_taxes: Vec<(String, i64)>,
}

/// A line of goods with the state of its shipment.
struct Goods {
    line: ShopLine,
    sent: Sent,
    ships: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Sent {
    No,
    Partly,
    All,
}

/// An order while its rows are read.
struct Draft {
    name: String,
    head: Head,
    goods: Vec<Goods>,
}

impl Draft {
    /// Whether a row that repeats the order's fields adds a line to this order, as in some programs' exports. It does while the lines fall short of
    /// the subtotal.
    fn takes(&self, again: &Head, goods: &Goods) -> bool {
        let of = |head: &Head| (head.placed_ms, head.subtotal, head.total);
        let sum: i64 = self.goods.iter().map(|one| one.line.price_minor).sum();
        of(&self.head) == of(again) && sum + goods.line.price_minor <= self.head.subtotal + self.head.discount
    }
}

/// Strips the mark that keeps spreadsheets from reading digits as a number.
fn unmarked(text: &str) -> String {
    text.trim().trim_start_matches('\'').to_owned()
}

fn person(row: &Row<'_>, kind: &str) -> Person {
    // Every column has to be one that is known: the names are put together from two lists of the same.
    let text = |part: &str| row.text(&format!("{kind} {part}"));
    let lines = ["Company", "Address1", "Address2"].map(text);
    let country = text("Country");
    Person {
        name: text("Name"),
        email: String::new(),
        phone: unmarked(&text("Phone")),
        lines: lines.into_iter().filter(|line| !line.trim().is_empty()).collect(),
        city: text("City"),
        postal_code: unmarked(&text("Zip")),
        region: text("Province"),
        country: Country::entered(&country).map_or(country, |country| country.code().to_owned()),
    }
}

fn head(row: &Row<'_>) -> Option<Head> {
    let currency = row.currency("Currency");
    if currency.is_none() {
        row.must::<u8>("Currency", None);
    }
    let currency = currency?;
    let amount = |column: &str| row.amount(column, currency).unwrap_or(0);
    let email = row.text("Email");
    let mut customer = person(row, "Billing");
    let recipient = person(row, "Shipping");
    if customer.phone.is_empty() {
        customer.phone = unmarked(&row.text("Phone"));
    }
    if customer.name.is_empty() {
        customer = recipient.clone();
    }
    let taxes = TAXES.iter().map(|(name, value)| (row.text(name), amount(value)));
    Some(Head {
        line: row.line(),
        currency,
        financial: row.text("Financial Status").to_lowercase(),
        fulfillment: row.text("Fulfillment Status").to_lowercase(),
        is_cancelled: row.has("Cancelled at"),
        has_terms: row.has("Payment Terms Name"),
        payment_method: row.text("Payment Method"),
        shipping_method: row.text("Shipping Method"),
        is_risky: row.text("Risk Level").eq_ignore_ascii_case("high"),
        placed_ms: row.must("Created at", row.moment_ms("Created at")),
        customer: Person { email, ..customer },
        recipient,
        subtotal: row.must("Subtotal", row.amount("Subtotal", currency)),
        shipping: amount("Shipping"),
        taxes: amount("Taxes"),
        total: row.must("Total", row.amount("Total", currency)),
        discount: amount("Discount Amount"),
        refunded: amount("Refunded Amount"),
        duties: amount("Duties"),
        named_taxes: taxes.filter(|(name, minor)| !name.is_empty() || *minor != 0).collect(),
    })
}

fn goods(row: &Row<'_>, currency: Currency, kept: &Kept) -> Goods {
    let quantity = row.must("Lineitem quantity", row.whole("Lineitem quantity"));
    let price = row.must("Lineitem price", row.amount("Lineitem price", currency));
    let (sku, name) = (row.code("Lineitem sku").unwrap_or_default(), row.text("Lineitem name"));
    // A person's choice for a name counts before the shop's number.
    let item = kept.item(&[&name, &sku]).map_or(sku, str::to_owned);
    let sent = match row.text("Lineitem fulfillment status").to_lowercase().as_str() {
        "fulfilled" => Sent::All,
        "partial" => Sent::Partly,
        _ => Sent::No,
    };
    let is = |column: &str| row.yes(column).unwrap_or(true);
    Goods {
        line: ShopLine {
            line: row.line(),
            item,
            name,
            quantity,
            price_minor: price.saturating_mul(quantity),
            discount_minor: row.amount("Lineitem discount", currency).unwrap_or(0),
            is_taxed: is("Lineitem taxable"),
        },
        sent,
        ships: is("Lineitem requires shipping"),
    }
}

/// Reads the orders of a table, and adds their instructions to `handlings`.
pub(crate) fn read(
    table: &Table,
    kept: &Kept,
    options: &Options,
    handlings: &mut Handlings,
) -> Result<Understood, Faults> {
    // Rows below the first name their order, and nothing else of it.
    let mut currency = None;
    let rows = table.rows(|row| {
        let name = row.must("Name", row.code("Name"));
        let head = if row.has("Total") { head(row) } else { None };
        currency = head.as_ref().map(|head| head.currency).or(currency);
        let Some(currency) = currency else {
            row.wrong("Total", "the first row of an order is missing above this one");
            return None;
        };
        Some((name, head, goods(row, currency, kept)))
    })?;
    let (mut drafts, mut places) = (Vec::<Draft>::new(), BTreeMap::<String, usize>::new());
    for (name, head, goods) in rows.into_iter().flatten() {
        match (places.get(&name).copied(), head) {
            (Some(place), None) => drafts[place].goods.push(goods),
            (Some(place), Some(head)) if drafts[place].takes(&head, &goods) => drafts[place].goods.push(goods),
            (None, Some(head)) => {
                places.insert(name.clone(), drafts.len());
                drafts.push(Draft { name, head, goods: vec![goods] });
            }
            (place, _) => {
                let message = if place.is_some() {
                    format!("order {name} stands twice: take one of them out")
                } else {
                    format!("order {name} has no row with its total: the file is cut off")
                };
                return Err(Fault::line(goods.line.line, message).into());
            }
        }
    }
    if drafts.is_empty() {
        return Err(Fault::file("the table has no order").into());
    }
    let orders: Vec<ShopOrder> = drafts.into_iter().map(|draft| order(draft, kept, options, handlings)).collect();
    let tests = orders.iter().filter(|order| order.state == TEST).count();
    let mut understood = Understood::new("orders of Shopify", Content::Orders(orders))
        .note(tests, format_args!("test orders, paid through Bogus Gateway, which only --accept-tests places"));
    understood.notes.extend(table.notes().iter().cloned());
    Ok(understood)
}

/// Whether two names of a method are the same, as people type them.
fn is_same(one: &str, other: &str) -> bool {
    one.trim().to_lowercase() == other.trim().to_lowercase()
}

fn order(draft: Draft, kept: &Kept, options: &Options, handlings: &mut Handlings) -> ShopOrder {
    let Draft { name, head, goods } = draft;
    let pays_later =
        head.financial == "pending" && options.on_account.iter().any(|method| is_same(method, &head.payment_method));
    let paid = match head.financial.as_str() {
        // Any other terms would count the order as paid, at the latest when it leaves.
        _ if head.has_terms || pays_later => Paid::OnAccount,
        "authorized" => Paid::OnShipment,
        _ => Paid::Before,
    };
    let (line, total_minor) = (head.line, head.total);
    let pickup = options.pickup_sites.iter().find(|(method, _)| is_same(method, &head.shipping_method));
    let pickup_site = pickup.map(|(_, site)| site.clone()).unwrap_or_default();
    // The export has no shipping address for a pickup.
    let is_customer = !pickup_site.is_empty() && head.recipient.country.is_empty();
    let recipient = if is_customer { &head.customer } else { &head.recipient };
    let is_test = head.payment_method.to_lowercase().contains("bogus") && !options.accept_tests;
    let state = if is_test { TEST } else { state(&head, paid) };
    let mut order = ShopOrder {
        line,
        id: kept.order_id(&name),
        state,
        placed_ms: head.placed_ms,
        currency: head.currency,
        paid,
        customer_id: String::new(),
        customer: head.customer.clone(),
        recipient: recipient.clone(),
        lines: Vec::new(),
        sent: goods.iter().filter(|one| one.sent == Sent::All).count(),
        delivery_minor: 0,
        taxes_inside: false,
        taxes: Vec::new(),
        total_minor,
    };
    // An order that is over needs no totals.
    if let Err(fault) = priced(&head, goods, &mut order).and_then(|()| check_destination(&head, &order, &pickup_site))
        && matches!(order.state, State::Open | State::Unpaid)
    {
        order.state = State::Wrong(fault);
    }
    handlings.insert(order.id.clone(), handling(&head, &order, pickup_site));
    order
}

/// Refuses an order without a country, and says how a pickup is placed.
fn check_destination(head: &Head, order: &ShopOrder, pickup_site: &str) -> Result<(), Fault> {
    if order.recipient.country.len() == 2 {
        return Ok(());
    }
    let (lacks, method) = ("it has no shipping address with a country", &head.shipping_method);
    let why = if !pickup_site.is_empty() {
        "it is picked up, and has no billing address with a country, which its taxes need".to_owned()
    } else if method.is_empty() || !head.recipient.country.is_empty() {
        lacks.to_owned()
    } else {
        format!("{lacks}: if it is picked up, name the site with --pickup \"{method}=SITE\"")
    };
    Err(Fault::line(head.line, why))
}

fn handling(head: &Head, order: &ShopOrder, pickup_site: String) -> Handling {
    let (method, financial) = (&head.payment_method, head.financial.as_str());
    let mut handling = Handling::default();
    if order.state == State::Unpaid && financial == "pending" && !method.is_empty() {
        handling.note(format!("if it is paid on delivery, place it with --on-account \"{method}\""));
    }
    if order.state != State::Open {
        return handling;
    }
    if !pickup_site.is_empty() {
        handling.note(format!("it is picked up at {pickup_site}"));
    }
    if order.paid == Paid::OnAccount && !head.has_terms {
        handling.note(format!("it is not paid yet ({method}), and is placed on account: have the payment collected"));
    } else if order.paid == Paid::OnAccount && matches!(financial, "paid" | "partially_paid") {
        handling.note(format!("it is placed on account, and the shop has it as {financial}: record that payment"));
    }
    if head.is_risky {
        handling.note("the shop rates its risk of fraud as high");
    }
    let is_on_hold = matches!(head.fulfillment.as_str(), "on_hold" | "on hold" | "scheduled");
    Handling { pickup_site, is_on_hold, ..handling }
}

fn state(head: &Head, paid: Paid) -> State {
    if head.is_cancelled {
        return State::History("cancelled");
    }
    match (head.financial.as_str(), head.fulfillment.as_str()) {
        ("refunded", _) => State::History("refunded"),
        ("voided" | "expired", _) => State::History("cancelled"),
        (_, "fulfilled") => State::History("shipped"),
        (_, "restocked") => State::History("returned"),
        ("paid" | "authorized" | "partially_refunded", _) => State::Open,
        _ if paid == Paid::OnAccount => State::Open,
        _ => State::Unpaid,
    }
}

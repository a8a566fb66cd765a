//! Any table of order lines, read by a mapping of its columns: `sim/mappings/example.toml` documents each field.
//!
//! A line is taken when it can be read, its unit price is above zero, and its quantity is not zero. Sale lines with the same order number form one
//! order, of up to 2,000 lines. Lines with a negative quantity are returns, matched as in the UCI file: [`super::uci_returns`]. Net amounts are
//! rounded half to even, for the whole line.

use std::collections::{BTreeMap, HashMap};

use rust_decimal::{Decimal, RoundingStrategy};
use serde::Deserialize;
use stockmesh_proto::common::v1::{LinePrice, PaymentTerms, Place, TaxRegime};
use stockmesh_tables::{Columns, DateOrder, typed};
use stockmesh_types::{Currency, ItemId, MAX_QUANTITY, jurisdiction};

use super::file::Source;
use super::items::{self, ItemBook};
use super::left_out::{LeftOut, LeftOutReason};
use super::model::{Event, Stream, StreamLine, StreamOrder};
use super::places::{self, Destination};
use super::uci_returns::{CreditLine, Returns};
use super::{ReadOptions, StreamError, tax, told};

/// The mapping that is printed for people to change.
pub const EXAMPLE: &str = include_str!("../../mappings/example.toml");
/// Lines that one order may have.
const MAX_ORDER_LINES: usize = 2_000;

/// Meaning of the columns of a file.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Mapping {
    /// Name of the data.
    pub name: String,
    /// ISO 4217 code.
    pub currency: String,
    /// Order of the numbers in a date with slashes, if the file's dates are ambiguous.
    pub dates: Option<Order>,
    /// Headings.
    pub columns: Headings,
    /// Tax on every line.
    pub tax: Tax,
}

/// Order of the numbers in a date with slashes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Order {
    /// `31/12/2026`
    DayFirst,
    /// `12/31/2026`
    MonthFirst,
}

/// Headings of columns.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Headings {
    /// Order number.
    pub order: String,
    /// Time.
    pub time: String,
    /// Stock keeping unit.
    pub item: String,
    /// Units.
    pub quantity: String,
    /// Price of a unit.
    pub unit_price: String,
    /// Discount on the line.
    pub discount: Option<String>,
    /// Description of the item.
    pub description: Option<String>,
    /// Customer number.
    pub customer: Option<String>,
    /// Country.
    pub country: Option<String>,
}

/// Tax on every line.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Tax {
    /// Jurisdiction.
    pub jurisdiction: String,
    /// Regime.
    pub regime: Regime,
    /// Percent, a decimal.
    pub rate_percent: String,
    /// Prices include the tax.
    pub included: bool,
}

/// A kind of tax.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Regime {
    /// Value added tax.
    Vat,
    /// Sales tax of the United States.
    SalesTax,
}

/// A mapping that was read and fits a file.
struct Reader {
    mapping: Mapping,
    rate_ppm: u32,
    orders: Vec<StreamOrder>,
    by_number: HashMap<String, usize>,
    items: ItemBook,
    left_out: LeftOut,
    returns: Returns,
    unknown_countries: BTreeMap<String, u64>,
    lines_read: u64,
}

impl Headings {
    /// Columns that the file must have: every column that the mapping names.
    fn needed(&self) -> Vec<&str> {
        let Self { order, time, item, quantity, unit_price, discount, description, customer, country } = self;
        let others = [discount, description, customer, country].into_iter().flatten();
        [order, time, item, quantity, unit_price].into_iter().chain(others).map(String::as_str).collect()
    }
}

/// A line that can be read.
struct Row {
    order: String,
    item: String,
    description: String,
    time_ms: i64,
    quantity: i64,
    customer: Option<String>,
    country: String,
    /// The whole line's amount before discount, and its discount. Both are unsigned minor units, tax excluded.
    amounts: (i64, i64),
    priced: bool,
}

/// Reads a file by a mapping, given as TOML.
///
/// # Errors
/// [`StreamError::Mapping`] when it does not fit the file. Lines that can't be read are counted instead.
pub fn read(source: Source, mapping: &str, options: ReadOptions) -> Result<Stream, StreamError> {
    let Source { name, bytes } = source;
    let wrong = |why: String| StreamError::Mapping { path: name.clone(), why };
    let mapping: Mapping =
        stockmesh_tables::document(mapping.as_bytes().to_vec()).map_err(|fault| wrong(fault.to_string()))?;
    let currency = Currency::new(&mapping.currency).map_err(|reject| wrong(format!("currency: {}", reject.message)))?;
    let rate_ppm =
        typed::percent(&mapping.tax.rate_percent).map_err(|why| wrong(format!("tax.rate_percent: {why}")))?;
    let headings = &mapping.columns;
    let numbers: Vec<&str> = [Some(&headings.quantity), Some(&headings.unit_price), headings.discount.as_ref()]
        .into_iter()
        .flatten()
        .map(String::as_str)
        .collect();
    let columns =
        Columns { needed: &headings.needed(), optional: &[], numbers: &numbers, dates: &[headings.time.as_str()] };
    let mut table = columns.pick(bytes).map_err(|faults| wrong(faults.to_string()))?;
    if let Some(order) = mapping.dates {
        table = table.usually(match order {
            Order::DayFirst => DateOrder::DayFirst,
            Order::MonthFirst => DateOrder::MonthFirst,
        });
    }
    let mut reader = Reader {
        mapping: mapping.clone(),
        rate_ppm,
        orders: Vec::new(),
        by_number: HashMap::new(),
        items: ItemBook::default(),
        left_out: LeftOut::default(),
        returns: Returns::default(),
        unknown_countries: BTreeMap::new(),
        lines_read: 0,
    };
    let net = Net { currency, rate_ppm, included: mapping.tax.included };
    for (number, row) in table.each(|row| net.parse(row, &mapping.columns)) {
        match row {
            Ok(row) => {
                let begins = row.quantity > 0 && !reader.by_number.contains_key(&row.order);
                if begins && options.limit.is_some_and(|limit| reader.by_number.len() >= limit) {
                    break;
                }
                reader.lines_read += 1;
                reader.take(number, row);
            }
            Err(faults) => {
                reader.lines_read += 1;
                reader.left_out.malformed(number, &told(&faults));
            }
        }
    }
    Ok(reader.finish(&name))
}

/// Converts the file's amounts to net amounts.
struct Net {
    currency: Currency,
    rate_ppm: u32,
    /// The amounts include the tax.
    included: bool,
}

impl Net {
    /// Minor units of an amount, less any included tax.
    fn minor(&self, amount: Decimal) -> Option<i64> {
        let factor = Decimal::from(10_i64.pow(self.currency.exponent()));
        let exact = amount.checked_mul(factor)?;
        let net = if self.included {
            exact.checked_mul(Decimal::from(1_000_000))?.checked_div(Decimal::from(1_000_000 + self.rate_ppm))?
        } else {
            exact
        };
        let minor: i64 = net.round_dp_with_strategy(0, RoundingStrategy::MidpointNearestEven).try_into().ok()?;
        (minor.abs() <= stockmesh_proto::convert::MAX_AMOUNT_MINOR).then_some(minor)
    }

    fn parse(&self, row: &stockmesh_tables::Row<'_>, headings: &Headings) -> Row {
        let maybe = |column: &Option<String>| column.as_ref().map(|column| row.text(column)).unwrap_or_default();
        let order = row.text(&headings.order).trim_start_matches('#').to_owned();
        if let Err(reject) = stockmesh_types::OrderId::new(&order) {
            row.wrong(&headings.order, reject.message);
        }
        let item = row.must(&headings.item, row.code(&headings.item));
        if let Err(reject) = ItemId::new(&item) {
            row.wrong(&headings.item, reject.message);
        }
        let quantity = row.must(&headings.quantity, row.whole(&headings.quantity));
        if quantity.unsigned_abs() > MAX_QUANTITY.unsigned_abs() {
            row.wrong(&headings.quantity, format!("{quantity} is beyond {MAX_QUANTITY}"));
        }
        let unit_price = row.must(&headings.unit_price, row.price(&headings.unit_price, self.currency));
        let discount = headings.discount.as_ref().and_then(|column| row.price(column, self.currency));
        let sales =
            unit_price.checked_mul(Decimal::from(quantity.unsigned_abs())).and_then(|amount| self.minor(amount));
        let amounts = sales.zip(self.minor(discount.unwrap_or_default().abs()));
        match amounts {
            None => row.wrong(&headings.unit_price, "the line's amount is beyond any sale"),
            Some((sales, discount)) if discount > sales.max(0) => {
                row.wrong("", "the discount is more than the line's price");
            }
            Some(_) => {}
        }
        let customer = maybe(&headings.customer);
        Row {
            order,
            item,
            description: maybe(&headings.description),
            time_ms: row.must(&headings.time, row.moment_ms(&headings.time)),
            quantity,
            customer: (!customer.is_empty()).then(|| format!("c-{:016x}", super::stable_hash(&customer))),
            country: maybe(&headings.country),
            amounts: amounts.unwrap_or_default(),
            priced: unit_price > Decimal::ZERO,
        }
    }
}

impl Reader {
    fn take(&mut self, number: u64, row: Row) {
        let (sales_minor, discount_minor) = row.amounts;
        if !row.priced || row.quantity == 0 {
            let reason = if row.priced { LeftOutReason::ZeroQuantity } else { LeftOutReason::NoPrice };
            self.left_out.add(reason, row.quantity, sales_minor);
            return;
        }
        if row.quantity < 0 {
            return self.take_back(&row);
        }
        let at = self.order(&row);
        if self.orders[at].lines.len() >= MAX_ORDER_LINES {
            self.left_out.malformed(number, "the order has more than 2,000 lines");
            return;
        }
        let Ok(price) = self.price(sales_minor, discount_minor) else {
            self.left_out.malformed(number, "the line's tax is beyond any sale");
            return;
        };
        let item = self.items.intern(&row.item, &row.description);
        self.items.saw_price(item, sales_minor - discount_minor, row.quantity);
        let order = &mut self.orders[at];
        order.lines.push(StreamLine { item, quantity: row.quantity, price });
        if let Some(customer) = &row.customer {
            let line = u32::try_from(order.lines.len()).unwrap_or(u32::MAX);
            self.returns.sold(customer, item, &order.order_id, line, row.quantity);
        }
    }

    fn price(&self, sales_minor: i64, discount_minor: i64) -> Result<LinePrice, stockmesh_types::Reject> {
        let Tax { jurisdiction: levied_by, regime, .. } = &self.mapping.tax;
        let regime = match regime {
            Regime::Vat => TaxRegime::Vat,
            Regime::SalesTax => TaxRegime::SalesTax,
        };
        tax::priced(sales_minor, discount_minor, 0, &jurisdiction(levied_by), regime, self.rate_ppm)
    }

    fn take_back(&mut self, row: &Row) {
        let net_minor = row.amounts.0 - row.amounts.1;
        let Some(customer) = &row.customer else {
            self.left_out.add(LeftOutReason::CreditWithoutCustomer, row.quantity, net_minor);
            return;
        };
        let item = self.items.intern(&row.item, &row.description);
        let unmatched =
            self.returns.take_back(&CreditLine { note: &row.order, customer, item, quantity: -row.quantity });
        if unmatched > 0 {
            self.left_out.add(LeftOutReason::CreditWithoutSale, unmatched, net_minor / -row.quantity * unmatched);
        }
    }

    fn order(&mut self, row: &Row) -> usize {
        if let Some(at) = self.by_number.get(&row.order) {
            return *at;
        }
        let customer = row.customer.clone().unwrap_or_else(|| format!("of-{}", row.order));
        let ship_to = self.ship_to(&row.country, &customer);
        self.orders.push(StreamOrder {
            order_id: row.order.clone(),
            channel: "web",
            placed_time_ms: row.time_ms,
            customer,
            ship_to,
            payment_terms: PaymentTerms::Prepaid,
            lines: Vec::new(),
        });
        let at = self.orders.len() - 1;
        self.by_number.insert(row.order.clone(), at);
        at
    }

    fn ship_to(&mut self, country: &str, customer: &str) -> Place {
        let (place, destination) = places::by_name_or_code(country, customer);
        if destination == Destination::Unknown {
            *self.unknown_countries.entry(country.chars().take(30).collect()).or_default() += 1;
        }
        place
    }

    fn finish(mut self, file: &str) -> Stream {
        // The file need not be in the order of time.
        self.orders.retain(|order| !order.lines.is_empty());
        self.orders.sort_by_key(|one| one.placed_time_ms);
        let Tax { jurisdiction, rate_percent, included, .. } = &self.mapping.tax;
        let with = if *included { "are taken as including" } else { "are taken as net of" };
        let mut assumptions = vec![
            format!("prices {with} tax of {rate_percent} % in {jurisdiction}, which every line has, rounded half to even"),
            "orders are prepaid; a negative quantity takes goods back from the customer's latest earlier purchases of that item".to_owned(),
            items::ASSUMPTION.to_owned(),
        ];
        for (country, orders) in &self.unknown_countries {
            assumptions.push(format!("country {country:?} is not in the table ({orders} orders): sent to London"));
        }
        Stream {
            name: format!("{} ({file})", self.mapping.name),
            source: "a file of your own, read by a mapping".to_owned(),
            currency_code: self.mapping.currency,
            lines_read: self.lines_read,
            items: self.items.finish(),
            stores: Vec::new(),
            events: self.orders.into_iter().map(Event::Order).collect(),
            returns: self.returns.finish(),
            left_out: self.left_out,
            assumptions,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = "Order ID,Created at,SKU,Quantity,Unit price,Discount,Title,Customer,Country
#2,2026-11-21 09:00:00,B-1,1,119.00,,Coat,7,Germany
#1,2026-11-20,A-1,3,11.90,5.95,\"Socks, grey\",7,DE
#1,2026-11-20,B-1,2,119.00,0,Coat,7,DE
#3,2026-11-22 10:00:00,A-1,-4,11.90,,Socks,7,DE
#4,2026-11-22 10:00:00,A-1,1.5,11.90,,Socks,8,DE
#5,2026-11-22 10:00:00,A-1,1,0,,Socks,8,Atlantis
";

    fn read_text(text: &str, mapping: &str) -> Result<Stream, StreamError> {
        let source = Source { name: "shop.csv".to_owned(), bytes: text.into() };
        read(source, mapping, ReadOptions { limit: None, stores: 0, seed: 1 })
    }

    #[test]
    fn the_documented_mapping_reads_a_shops_file() {
        let stream = read_text(FILE, EXAMPLE).unwrap();
        let orders: Vec<_> = stream.orders().map(|order| (order.order_id.as_str(), order.lines.len())).collect();
        assert_eq!(orders, [("1", 2), ("2", 1)], "by time, not by place in the file");
        let first = stream.orders().next().unwrap();
        // 3 x 11.90 with 19 % in them are 30.00 net, the discount 5.00, and the tax on 25.00 is 4.75.
        let price = &first.lines[0].price;
        assert_eq!((price.sales_minor, price.discount_minor, price.taxes[0].tax_minor), (3_000, 500, 475));
        assert_eq!(first.ship_to.country_code, "DE");
        let back: Vec<_> =
            stream.returns.iter().map(|back| (back.bought_on.as_str(), back.line, back.quantity)).collect();
        assert_eq!(back, [("1", 1, 3)]);
        let left_out: Vec<_> = stream.left_out.classes.iter().map(|(reason, of)| (*reason, of.lines)).collect();
        let want = [(LeftOutReason::Malformed, 1), (LeftOutReason::NoPrice, 1), (LeftOutReason::CreditWithoutSale, 1)];
        assert_eq!(left_out, want);
        assert_eq!(stream.lines_read, 6);
    }

    #[test]
    fn files_of_other_countries_are_read_by_their_own_style() {
        let semicolons = include_str!("../../../lib/tables/samples/replay-semicolons.csv");
        let stream = read_text(semicolons, EXAMPLE).unwrap();
        let order = stream.orders().next().unwrap();
        // 11,90 with 19 % in it, on the third of November.
        assert_eq!((order.lines[0].price.sales_minor, order.placed_time_ms), (1_000, 1_793_697_300_000));
        assert_eq!(order.ship_to.country_code, "DE");
        let days_first = include_str!("../../../lib/tables/samples/replay-uk-dates.csv");
        let stream = read_text(days_first, EXAMPLE).unwrap();
        let days: Vec<i64> = stream.orders().map(|order| order.placed_time_ms / 86_400_000).collect();
        assert_eq!(days, [20_760, 20_770, 20_771]);
        assert!(stream.orders().all(|order| order.ship_to.country_code == "GB"));
        // Of the first row alone nobody can tell the month, unless the mapping says it.
        let first: String = days_first.lines().take(2).map(|line| format!("{line}\n")).collect();
        let stream = read_text(&first, EXAMPLE).unwrap();
        assert!(stream.left_out.sentences()[0].contains("2026-11-03 or 2026-03-11"), "{:?}", stream.left_out);
        let said = format!("dates = \"day-first\"\n{EXAMPLE}");
        assert_eq!(read_text(&first, &said).unwrap().orders().count(), 1);
    }

    #[test]
    fn orders_are_the_same_however_they_were_saved() {
        let mapping: Mapping = stockmesh_tables::document(EXAMPLE.as_bytes().to_vec()).unwrap();
        let needed = mapping.columns.needed();
        let numbers = ["Quantity", "Unit price", "Discount"];
        let columns = Columns { needed: &needed, optional: &[], numbers: &numbers, dates: &["Created at"] };
        let read = |file: Vec<u8>| {
            let source = Source { name: "shop.csv".to_owned(), bytes: file };
            let stream = read(source, EXAMPLE, ReadOptions { limit: None, stores: 0, seed: 1 });
            let Stream { events, returns, left_out, .. } = stream.map_err(|error| error.to_string())?;
            if left_out.lines() > 0 { Err(left_out.sentences().join("\n")) } else { Ok((events, returns)) }
        };
        let sample = "Order ID,Created at,SKU,Quantity,Unit price,Discount,Title,Customer,Country\n\
                      1001,2026-11-20,A-1,1200,11.90,5.95,\"Socks, grey\",7,DE\n\
                      1002,2026-11-21,B-1,1,1190.00,0.50,Café lamp,8,GB\n\
                      1003,2026-11-22,A-1,-4,11.90,0.00,\"Socks, grey\",7,DE\n";
        assert_eq!(read(sample.into()).unwrap().1[0].quantity, 4);
        assert!(stockmesh_tables::again::hold(sample, &columns, read) > 100);
    }

    #[test]
    fn a_mapping_that_does_not_fit_says_what_is_missing() {
        for (from, to, want) in [
            ("\"SKU\"", "\"Article\"", "column Article is missing"),
            ("\"19\"", "\"nineteen\"", "is not a percentage"),
            ("\"EUR\"", "\"euro\"", "currency"),
            ("regime", "regimen", "regimen"),
        ] {
            let error = read_text(FILE, &EXAMPLE.replace(from, to)).err().unwrap().to_string();
            assert!(error.contains(want), "{error}");
        }
    }
}

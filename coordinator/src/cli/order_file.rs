//! Orders as people write them: flags (`MUG-1=2@4.95/each`) and files in JSON or TOML.

use std::path::Path;

use clap::ValueEnum;
use serde::{Deserialize, Deserializer};
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::prices;
use stockmesh_service::files::{self, FileError};
use stockmesh_service::line_amount::{LineAmounts, Per};
use stockmesh_service::output::OutputFormat;
use stockmesh_tables::{CountryCode, Day, Documents, Fault, Faults, typed, whole};
use stockmesh_types::{Currency, jurisdiction};

use super::CliError;
use super::charges::ChargeFile;

/// `ITEM=QTY@PRICE/each`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct LineArg {
    item: String,
    quantity: i64,
    price: String,
}

impl std::str::FromStr for LineArg {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let wrong = || format!("{text:?} is not of the form ITEM=QTY@PRICE/each, like MUG-1=2@4.95/each");
        // The last `=`: an item has none, but a typing error should show as a wrong item.
        let (item, rest) = text.rsplit_once('=').ok_or_else(wrong)?;
        let (quantity, price) = rest.split_once('@').ok_or_else(wrong)?;
        if item.is_empty() || price.is_empty() {
            return Err(wrong());
        }
        let quantity = quantity.parse().map_err(|_| wrong())?;
        Ok(Self { item: item.to_owned(), quantity, price: price.to_owned() })
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Shortage {
    /// Missing units wait for stock
    Backorder,
    /// Missing units are cancelled
    Cancel,
    /// Refused unless everything can be promised now
    AllOrNothing,
}

impl Shortage {
    pub(super) fn wire(self) -> i32 {
        match self {
            Self::Backorder => wire::ShortagePolicy::Backorder,
            Self::Cancel => wire::ShortagePolicy::Cancel,
            Self::AllOrNothing => wire::ShortagePolicy::AllOrNothing,
        }
        .into()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Payment {
    /// Paid when the order is placed
    Prepaid,
    /// Paid when goods leave
    OnShipment,
    /// Invoiced
    OnAccount,
}

impl Payment {
    pub(super) fn wire(self) -> i32 {
        match self {
            Self::Prepaid => wire::PaymentTerms::Prepaid,
            Self::OnShipment => wire::PaymentTerms::OnShipment,
            Self::OnAccount => wire::PaymentTerms::OnAccount,
        }
        .into()
    }
}

/// Minor units of `amount`, exactly: `4.95` is 495 pence.
pub(super) fn minor_of(amount: &str, currency: Currency) -> Result<i64, CliError> {
    let minor = typed::amount(amount, currency).map_err(CliError::Usage)?;
    if minor < 0 { Err(CliError::Usage(format!("{amount:?} is below 0"))) } else { Ok(minor) }
}

/// Lines from flags, each taxed alike.
pub(super) fn lines(
    args: &[LineArg],
    currency: &str,
    country: &str,
    vat_ppm: Option<u32>,
    taxes_inside: bool,
    output: OutputFormat,
) -> Result<Vec<wire::OrderLine>, CliError> {
    let currency = Currency::entered(currency).map_err(CliError::usage)?;
    let amounts = LineAmounts { currency, bare: Per::Unit, output };
    let mut lines = Vec::with_capacity(args.len());
    for (number, LineArg { item, quantity, price }) in (1..).zip(args) {
        let sales_minor = amounts.total_minor(item, *quantity, price).map_err(CliError::Usage)?;
        let mut price = wire::LinePrice { sales_minor, taxes_inside, ..wire::LinePrice::default() };
        if let Some(rate_ppm) = vat_ppm {
            prices::set_taxes(&mut price, &[vat_of(country, rate_ppm)]).map_err(CliError::usage)?;
        }
        lines.push(wire::OrderLine {
            line: number,
            stock_key: Some(key(item)),
            quantity: *quantity,
            price: Some(price),
            allow_substitution: false,
            ship_group: 0,
        });
    }
    Ok(lines)
}

/// A rate of VAT, without amounts.
pub(super) fn vat_of(country: &str, rate_ppm: u32) -> wire::TaxLine {
    let regime = wire::TaxRegime::Vat.into();
    wire::TaxLine { jurisdiction: country.to_owned(), regime, rate_ppm, ..wire::TaxLine::default() }
}

pub(super) fn key(item: &str) -> wire::StockKey {
    wire::StockKey { item: item.to_owned(), ..wire::StockKey::default() }
}

/// VAT on every line and charge of an order, levied by the country that it ships to.
pub(super) fn set_vat(order: &mut wire::Order, rate_ppm: u32) -> Result<(), CliError> {
    let country = order.ship_to.as_ref().map(|place| place.country_code.clone()).unwrap_or_default();
    let charges = order.charges.iter_mut().filter_map(|charge| charge.price.as_mut());
    for price in order.lines.iter_mut().filter_map(|line| line.price.as_mut()).chain(charges) {
        prices::set_taxes(price, &[vat_of(&country, rate_ppm)]).map_err(CliError::usage)?;
    }
    Ok(())
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct OrderFile {
    order_id: String,
    #[serde(default = "web")]
    channel: String,
    /// If omitted, the coordinator sets the time, so the same file is the same order whenever it is sent.
    #[serde(default)]
    placed_time_ms: i64,
    #[serde(default = "guest")]
    customer: String,
    ship_to: PlaceFile,
    currency_code: String,
    /// Amounts of lines and charges include tax, as the customer saw them. Taxes are then given as rates only.
    #[serde(default)]
    prices_with_tax: bool,
    lines: Vec<LineFile>,
    #[serde(default)]
    charges: Vec<ChargeFile>,
    #[serde(default = "backorder")]
    shortage_policy: Shortage,
    #[serde(default = "prepaid")]
    payment_terms: Payment,
    delivery: Option<DeliveryFile>,
}

/// The customer's wishes for the delivery.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct DeliveryFile {
    #[serde(default)]
    service: String,
    #[serde(default)]
    deliver_by: Day,
    #[serde(default)]
    ship_by: Day,
    #[serde(default)]
    pickup_node: String,
}

fn guest() -> String {
    "guest".to_owned()
}
fn web() -> String {
    "web".to_owned()
}
fn backorder() -> Shortage {
    Shortage::Backorder
}
fn prepaid() -> Payment {
    Payment::Prepaid
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct PlaceFile {
    country_code: CountryCode,
    #[serde(default)]
    postal_code: String,
    #[serde(default)]
    latitude_e7: i32,
    #[serde(default)]
    longitude_e7: i32,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct LineFile {
    line: Option<u32>,
    item: String,
    #[serde(default)]
    refurbished: bool,
    #[serde(default)]
    owner: String,
    #[serde(default)]
    shelf_life_class: String,
    /// The customer accepts a substitute for the item.
    #[serde(default)]
    allow_substitution: bool,
    /// Lines with the same number leave together.
    #[serde(default)]
    ship_group: u32,
    #[serde(deserialize_with = "whole")]
    quantity: i64,
    #[serde(deserialize_with = "whole")]
    sales_minor: i64,
    #[serde(default, deserialize_with = "whole")]
    discount_minor: i64,
    #[serde(default, deserialize_with = "whole")]
    manufacturer_coupon_minor: i64,
    #[serde(default)]
    taxes: Vec<TaxFile>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct TaxFile {
    jurisdiction: String,
    /// `vat` or `sales-tax`.
    #[serde(default = "vat")]
    regime: String,
    #[serde(deserialize_with = "whole")]
    rate_ppm: u32,
    /// Give both amounts or neither. Omitted amounts are calculated.
    #[serde(default, deserialize_with = "some_whole")]
    taxable_minor: Option<i64>,
    #[serde(default, deserialize_with = "some_whole")]
    tax_minor: Option<i64>,
}

/// A whole number that may be left out.
fn some_whole<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<i64>, D::Error> {
    whole(deserializer).map(Some)
}

fn vat() -> String {
    "vat".to_owned()
}

/// Applies a file's taxes to a price, from the given amounts or from the rates alone.
pub(super) fn taxes_of(price: &mut wire::LinePrice, taxes: Vec<TaxFile>) -> Result<(), String> {
    let stated = taxes.iter().filter(|tax| tax.taxable_minor.is_some() && tax.tax_minor.is_some()).count();
    let half = taxes.iter().any(|tax| tax.taxable_minor.is_some() != tax.tax_minor.is_some());
    if half || (stated > 0 && stated < taxes.len()) {
        return Err("taxes say both taxable_minor and tax_minor, each of them, or rates alone".to_owned());
    }
    if stated > 0 && price.taxes_inside {
        return Err("with prices_with_tax taxes are rates alone: leave taxable_minor and tax_minor out".to_owned());
    }
    let line = |tax: TaxFile| {
        let regime = match tax.regime.as_str() {
            "vat" => wire::TaxRegime::Vat,
            "sales-tax" => wire::TaxRegime::SalesTax,
            other => return Err(format!("regime {other:?} is neither vat nor sales-tax")),
        };
        Ok(wire::TaxLine {
            jurisdiction: jurisdiction(&tax.jurisdiction),
            regime: regime.into(),
            rate_ppm: tax.rate_ppm,
            taxable_minor: tax.taxable_minor.unwrap_or_default(),
            tax_minor: tax.tax_minor.unwrap_or_default(),
        })
    };
    let lines = taxes.into_iter().map(line).collect::<Result<Vec<_>, String>>()?;
    if stated > 0 {
        price.taxes = lines;
        return Ok(());
    }
    prices::set_taxes(price, &lines).map_err(|reject| reject.to_string())
}

/// Reads an order from a file.
pub(super) fn read(path: &Path) -> Result<wire::Order, CliError> {
    let file: OrderFile = files::document(path)?;
    Ok(file.wire().map_err(|wrong| FileError::wrong(path, wrong))?)
}

/// Reads all orders of a file, one after the other.
///
/// # Errors
/// All faults of all orders, including errors returned by `take`.
pub(super) fn read_all(
    documents: &Documents,
    mut take: impl FnMut(u64, wire::Order) -> Result<(), String>,
) -> Result<(), Faults> {
    let mut faults = Vec::new();
    for at in 0..documents.len() {
        let line = documents.line(at);
        let taken = read_one(documents, at).and_then(|order| take(line, order).map_err(|why| Fault::line(line, why)));
        faults.extend(taken.err());
    }
    if faults.is_empty() { Ok(()) } else { Err(Faults(faults)) }
}

/// Reads one order from a file of many.
pub(super) fn read_one(documents: &Documents, at: usize) -> Result<wire::Order, Fault> {
    let file: OrderFile = documents.read(at)?;
    file.wire().map_err(|wrong| Fault::line(documents.line(at), wrong))
}

impl OrderFile {
    fn wire(self) -> Result<wire::Order, String> {
        let inside = self.prices_with_tax;
        let lines = (1..)
            .zip(self.lines)
            .map(|(number, line)| line.wire(number, inside))
            .collect::<Result<Vec<_>, String>>()?;
        let charges = (1..).zip(self.charges).map(|(number, charge)| charge.wire(number, inside, &lines));
        let charges = charges.collect::<Result<Vec<_>, String>>()?;
        Ok(wire::Order {
            order_id: self.order_id,
            channel: self.channel,
            placed_time_ms: self.placed_time_ms,
            customer: Some(wire::PartyRef { id: self.customer }),
            ship_to: Some(wire::Place {
                country_code: self.ship_to.country_code.into(),
                // Web pages have blanks there that do not break.
                postal_code: self.ship_to.postal_code.replace('\u{a0}', " "),
                latitude_e7: self.ship_to.latitude_e7,
                longitude_e7: self.ship_to.longitude_e7,
            }),
            currency_code: self.currency_code,
            lines,
            shortage_policy: self.shortage_policy.wire(),
            payment_terms: self.payment_terms.wire(),
            delivery: self.delivery.map(|DeliveryFile { service, deliver_by, pickup_node, ship_by }| {
                wire::DeliveryTerms { service, deliver_by: deliver_by.into(), ship_by: ship_by.into(), pickup_node }
            }),
            charges,
        })
    }
}

impl LineFile {
    fn wire(self, number: u32, taxes_inside: bool) -> Result<wire::OrderLine, String> {
        let grade = if self.refurbished { wire::Grade::Refurbished } else { wire::Grade::New };
        let mut price = wire::LinePrice {
            sales_minor: self.sales_minor,
            discount_minor: self.discount_minor,
            manufacturer_coupon_minor: self.manufacturer_coupon_minor,
            taxes: Vec::new(),
            taxes_inside,
        };
        taxes_of(&mut price, self.taxes)?;
        Ok(wire::OrderLine {
            line: self.line.unwrap_or(number),
            stock_key: Some(wire::StockKey {
                item: self.item,
                grade: grade.into(),
                owner: self.owner,
                shelf_life_class: self.shelf_life_class,
            }),
            quantity: self.quantity,
            price: Some(price),
            allow_substitution: self.allow_substitution,
            ship_group: self.ship_group,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_are_exact() {
        let (gbp, jpy) = (Currency::new("GBP").unwrap(), Currency::new("JPY").unwrap());
        for (text, currency, minor) in [("4.95", gbp, 495), ("4.9", gbp, 490), ("4", gbp, 400), ("400", jpy, 400)] {
            assert_eq!(minor_of(text, currency).unwrap(), minor, "{text}");
        }
        for (text, currency) in [("4.955", gbp), ("1.200", gbp), ("-1", gbp), ("4.5", jpy), ("", gbp)] {
            assert!(minor_of(text, currency).is_err(), "{text}");
        }
    }

    #[test]
    fn lines_are_read_and_taxed() {
        let line: LineArg = "MUG-1=3@4.95".parse().unwrap();
        let lines = lines(&[line], "GBP", "GB", Some(175_000), false, OutputFormat::Json).unwrap();
        let price = lines[0].price.clone().unwrap();
        assert_eq!((lines[0].quantity, price.sales_minor, price.taxes[0].tax_minor), (3, 1_485, 260));
        for text in ["MUG-1", "MUG-1=3", "=3@1", "MUG-1=x@1", "MUG-1=3@"] {
            assert!(text.parse::<LineArg>().is_err(), "{text}");
        }
    }

    fn order(bytes: &[u8]) -> Result<wire::Order, String> {
        let file: OrderFile = stockmesh_tables::document(bytes.to_vec()).map_err(|fault| fault.to_string())?;
        file.wire()
    }

    macro_rules! sample {
        ($name:literal) => {
            include_bytes!(concat!("../../../lib/tables/samples/", $name))
        };
    }

    #[test]
    fn files_are_read_and_typing_errors_told() {
        let good = r#"{"order_id":"A1","currency_code":"GBP","ship_to":{"country_code":"GB"},
            "lines":[{"item":"MUG-1","quantity":2,"sales_minor":990,
                      "taxes":[{"jurisdiction":"GB","rate_ppm":200000,"taxable_minor":990,"tax_minor":198}]}]}"#;
        let read = order(good.as_bytes()).unwrap();
        assert_eq!((read.placed_time_ms, read.lines[0].line, read.channel.as_str()), (0, 1, "web"));
        let toml = "order_id = \"A1\"\ncurrency_code = \"GBP\"\n[ship_to]\ncountry_code = \"UK\"\n[[lines]]\nitem = \"MUG-1\"\n\
                    quantity = 2\nsales_minor = 990\n\
                    taxes = [{ jurisdiction = \"UK\", rate_ppm = 200000, taxable_minor = 990, tax_minor = 198 }]\n";
        assert_eq!(order(toml.as_bytes()), Ok(read));
        let wrong = order(good.replace("quantity", "quantitty").as_bytes()).unwrap_err();
        assert!(wrong.starts_with("line 2: unknown field `quantitty`"), "{wrong}");
    }

    #[test]
    fn files_have_charges_and_prices_with_tax_in_them() {
        let file = r#"{"order_id":"A1","currency_code":"GBP","ship_to":{"country_code":"GB"},"prices_with_tax":true,
            "lines":[{"item":"MUG-1","quantity":1,"sales_minor":999,"taxes":[{"jurisdiction":"GB","rate_ppm":200000}]}],
            "charges":[{"kind":"delivery","sales_minor":399},{"kind":"gift-wrap","sales_minor":250,"taxes":[]}]}"#;
        let read = order(file.as_bytes()).unwrap();
        let goods = read.lines[0].price.clone().unwrap();
        assert_eq!((goods.sales_minor, goods.taxes[0].tax_minor, goods.taxes_inside), (833, 166, true));
        // 3.99 with 20 % inside is 0.665 of tax, to the even penny; the wrap has none.
        let charges: Vec<_> = read.charges.iter().map(|charge| charge.price.clone().unwrap()).collect();
        assert_eq!((charges[0].sales_minor, charges[0].taxes[0].tax_minor), (333, 66));
        assert_eq!((charges[1].sales_minor, charges[1].taxes.len()), (250, 0));
        assert_eq!(prices::order_total_minor(&read), 999 + 399 + 250);
        let stated = file.replace("200000}", "200000,\"taxable_minor\":833,\"tax_minor\":166}");
        assert!(order(stated.as_bytes()).unwrap_err().contains("rates alone"));
        assert!(order(file.replace("delivery", "postage").as_bytes()).unwrap_err().contains("postage"));
        // Without tax in them, rates alone are enough as well.
        let plain = order(file.replace("\"prices_with_tax\":true,", "").as_bytes()).unwrap();
        assert_eq!(plain.lines[0].price.clone().unwrap().taxes[0].tax_minor, 200);
    }

    #[test]
    fn an_order_is_the_same_however_it_was_saved() {
        assert_eq!(order(sample!("order-country-uk.json")).unwrap().ship_to.unwrap().country_code, "GB");
        // The coordinator looks for its place by country and postal code.
        let somewhere = order(sample!("order-without-coordinates.json")).unwrap().ship_to.unwrap();
        assert_eq!((somewhere.latitude_e7, somewhere.longitude_e7, somewhere.country_code.as_str()), (0, 0, "GB"));
        let marked = order(sample!("order-with-bom.json")).unwrap();
        let plain = order(sample!("order-for-payment-option.json")).unwrap();
        assert_eq!(marked, wire::Order { order_id: marked.order_id.clone(), ..plain });
    }
}

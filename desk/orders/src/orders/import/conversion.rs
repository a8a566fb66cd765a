//! Converts a shop's orders to requests of the network. Their totals equal the shop's to the minor unit.
//!
//! A shop states each tax once for the whole order. The tax is spread over the lines by their value, so that the sum is
//! the shop's. A line's tax may therefore be a minor unit more or less than the rate would give. With several rates, each
//! line gets a part of every tax. The coordinator then moves VAT to the goods that bear it, by their tax classes.
//!
//! Must not know: files, services.

use stockmesh_desk_core::customers::phone_in;
use stockmesh_formats::orders::{Handling, Paid, Person, ShopOrder, ShopTax};
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::convert::check_price;
use stockmesh_proto::desk::v1::{CustomerDetails, PlaceOrderForCustomerRequest, PostalAddress};
use stockmesh_proto::prices::order_total_minor;
use stockmesh_types::money::tax_of;
use stockmesh_types::{BusinessDate, ItemId, OrderId, share};

/// Longest name of a jurisdiction.
const MAX_JURISDICTION: usize = 16;
/// Longest postal code.
const MAX_POSTAL_CODE: usize = 16;
/// Longest line of an address, characters.
const MAX_ADDRESS_LINE: usize = 100;
/// Begins the note of an order that is held until a day.
const NOT_BEFORE: &str = "Ship not before ";
const WHOLE_PPM: i64 = 1_000_000;

/// A price, as the customer saw it.
#[derive(Clone, Copy)]
struct ShownPrice {
    price_minor: i64,
    discount_minor: i64,
    is_taxed: bool,
}

impl ShownPrice {
    fn paid_minor(self) -> i64 {
        self.price_minor - self.discount_minor
    }

    /// Value by which taxes are spread.
    fn weight(self) -> i64 {
        if self.is_taxed { self.paid_minor() } else { 0 }
    }
}

/// An order's destination, as the coordinator stores it.
pub(super) fn place(order: &ShopOrder) -> wire::Place {
    wire::Place {
        country_code: order.recipient.country.clone(),
        postal_code: order.recipient.postal_code.chars().take(MAX_POSTAL_CODE).collect(),
        ..wire::Place::default()
    }
}

/// An order with its customer, as the desk takes it.
///
/// # Errors
/// A human-readable reason why the network can't represent the order as the shop has it.
pub(crate) fn request(order: &ShopOrder, channel: &str) -> Result<PlaceOrderForCustomerRequest, String> {
    OrderId::check(&order.id).map_err(|reject| reject.message)?;
    for line in &order.lines {
        ItemId::check(&line.item).map_err(|reject| format!("{}: {}", line.name, reject.message))?;
    }
    let goods = order.lines.iter().map(|line| ShownPrice {
        price_minor: line.price_minor,
        discount_minor: line.discount_minor,
        is_taxed: line.is_taxed,
    });
    let delivery = ShownPrice { price_minor: order.delivery_minor, discount_minor: 0, is_taxed: true };
    let seen: Vec<ShownPrice> = goods.chain((order.delivery_minor > 0).then_some(delivery)).collect();
    // On top of prices a tax has to be exact; where it is not, the sum with its taxes is what the customer saw.
    let taxes = (order.taxes.as_slice(), order.taxes_inside);
    let mut prices = match priced(&order.recipient, taxes, &seen, order.taxes_inside) {
        Ok(prices) => prices,
        Err(_) => priced(&order.recipient, taxes, &seen, true)?,
    };
    let charge = (prices.len() > order.lines.len()).then(|| prices.remove(order.lines.len()));
    let lines = order.lines.iter().zip(prices).zip(1..).map(|((line, price), number)| wire::OrderLine {
        line: number,
        stock_key: Some(wire::StockKey { item: line.item.clone(), ..wire::StockKey::default() }),
        quantity: line.quantity,
        price: Some(price),
        ..wire::OrderLine::default()
    });
    let kind = wire::ChargeKind::Delivery.into();
    let charges = charge.map(|price| wire::OrderCharge { charge: 1, kind, price: Some(price) });
    let terms = match order.paid {
        Paid::Before => wire::PaymentTerms::Prepaid,
        Paid::OnShipment => wire::PaymentTerms::OnShipment,
        Paid::OnAccount => wire::PaymentTerms::OnAccount,
    };
    let placed = wire::Order {
        order_id: order.id.clone(),
        channel: channel.to_owned(),
        placed_time_ms: order.placed_ms,
        customer: (!order.customer_id.is_empty()).then(|| wire::PartyRef { id: order.customer_id.clone() }),
        ship_to: Some(place(order)),
        currency_code: order.currency.to_string(),
        lines: lines.collect(),
        shortage_policy: wire::ShortagePolicy::Backorder.into(),
        payment_terms: terms.into(),
        delivery: None,
        charges: charges.into_iter().collect(),
    };
    let total_minor = order_total_minor(&placed);
    if order.sent == 0 && total_minor != order.total_minor {
        return Err(format!("it would cost {total_minor} minor units here, and {} in the shop", order.total_minor));
    }
    let (customer, recipient) = (details(&order.customer), details(&order.recipient));
    let is_other = (&customer.name, &customer.address) != (&recipient.name, &recipient.address);
    Ok(PlaceOrderForCustomerRequest {
        order: Some(placed),
        customer: Some(customer),
        recipient: is_other.then_some(recipient),
        ..PlaceOrderForCustomerRequest::default()
    })
}

/// Like [`request`], with the file's instructions. An order that must not leave `today` is placed on hold, so that its stock is promised meanwhile.
///
/// # Errors
/// The errors of [`request`].
pub fn handled(
    order: &ShopOrder,
    handling: &Handling,
    channel: &str,
    today: BusinessDate,
) -> Result<PlaceOrderForCustomerRequest, String> {
    let mut request = request(order, channel)?;
    if let Some(placed) = request.order.as_mut().filter(|_| !handling.pickup_site.is_empty()) {
        let pickup_node = handling.pickup_site.clone();
        placed.delivery = Some(wire::DeliveryTerms { pickup_node, ..wire::DeliveryTerms::default() });
    }
    request.review_note = match (handling.cancel_after, handling.not_before) {
        (Some(last), _) if last < today => format!("The buyer cancels it after {last}: ask before you lift the hold"),
        (_, Some(first)) if today < first => format!("{NOT_BEFORE}{first}: lift the hold on that day"),
        _ if handling.is_on_hold => "On hold or scheduled in the shop".to_owned(),
        _ => String::new(),
    };
    Ok(request)
}

/// Whether a hold of [`handled`] waits for a day after `today`.
pub fn waits_for_day(hold: &wire::OrderHold, today: BusinessDate) -> bool {
    let day = hold.note.strip_prefix(NOT_BEFORE).and_then(|rest| BusinessDate::parse(rest.split(':').next()?).ok());
    hold.reason() == wire::HoldReason::Review && day.is_some_and(|day| today < day)
}

/// Notes for people on an order that is placed by `request`.
pub fn notes(handling: &Handling, request: &PlaceOrderForCustomerRequest) -> Vec<String> {
    let hold = (!request.review_note.is_empty()).then(|| format!("it begins on hold. {}", request.review_note));
    handling.notes.iter().cloned().chain(hold).collect()
}

/// Breaks a line of an address at blanks, if it is longer than the desk takes. Customers type whole directions into one field.
fn wrapped(line: &str) -> Vec<String> {
    if line.chars().count() <= MAX_ADDRESS_LINE {
        return vec![line.to_owned()];
    }
    let mut lines: Vec<String> = Vec::new();
    for word in line.split_whitespace() {
        match lines.last_mut().filter(|last| last.chars().count() + word.chars().count() < MAX_ADDRESS_LINE) {
            Some(last) => last.extend([" ", word]),
            None => lines.push(word.to_owned()),
        }
    }
    lines
}

/// Converts a person to the desk's customer details. Words in place of a phone number are dropped.
pub fn details(person: &Person) -> CustomerDetails {
    let Person { name, email, phone, lines, city, postal_code, region, country } = person.clone();
    let lines = lines.iter().flat_map(|line| wrapped(line)).collect();
    let address = PostalAddress { lines, city, postal_code, region, country_code: country };
    let address = (address != PostalAddress::default()).then_some(address);
    CustomerDetails { name, email, phone: phone_in(&phone).to_owned(), address }
}

/// The tax-inclusive price of a line or charge whose taxes the shop states.
///
/// # Errors
/// A human-readable reason why the taxes do not fit the price.
pub fn price_of(
    recipient: &Person,
    price_minor: i64,
    discount_minor: i64,
    taxes: &[ShopTax],
) -> Result<wire::LinePrice, String> {
    let seen = ShownPrice { price_minor, discount_minor, is_taxed: true };
    priced(recipient, (taxes, true), &[seen], true).map(|mut prices| prices.remove(0))
}

/// Prices with their share of each tax. `taxes`: the shop's taxes, and whether its prices include them.
fn priced(
    recipient: &Person,
    (all, taxes_inside): (&[ShopTax], bool),
    seen: &[ShownPrice],
    inside: bool,
) -> Result<Vec<wire::LinePrice>, String> {
    let whole: i64 = seen.iter().map(|one| one.weight()).sum();
    if whole == 0 && !all.is_empty() {
        return Err("it has taxes, and nothing that they are on".to_owned());
    }
    // Taxes on top that are taken as inside are part of what the customer saw.
    let added = inside && !taxes_inside;
    let mut from = 0;
    let mut prices = Vec::with_capacity(seen.len());
    for one in seen {
        let to = from + one.weight();
        let part = |tax: &ShopTax| if whole > 0 { share(tax.tax_minor, from, to, whole) } else { 0 };
        let taxes: Vec<i64> = all.iter().map(part).collect();
        from = to;
        let tax_minor: i64 = taxes.iter().sum();
        let paid_minor = one.paid_minor();
        let net_minor = if inside && !added { paid_minor - tax_minor } else { paid_minor };
        // Price and discount without the tax that was in them.
        let discount_minor = match paid_minor {
            1.. if net_minor >= 0 && net_minor < paid_minor => share(one.discount_minor, 0, net_minor, paid_minor),
            _ => one.discount_minor,
        };
        let taxed = all.iter().zip(taxes).zip(0..).filter(|((_, minor), _)| *minor != 0);
        let taxes = taxed.map(|((tax, tax_minor), n)| {
            let (jurisdiction, regime) = levied_by(recipient, tax, n);
            wire::TaxLine {
                jurisdiction,
                regime: regime.into(),
                rate_ppm: tax.rate_ppm,
                taxable_minor: taxable(net_minor, tax_minor, tax.rate_ppm, inside),
                tax_minor,
            }
        });
        let mut taxes: Vec<wire::TaxLine> = taxes.collect();
        // The coordinator may tax what states no tax, and the customer has paid the shop's total. So VAT comes out of the price. A sales tax
        // depends on nexus and exemptions, which only the shop knows.
        let (is_untaxed, country) = (taxes.is_empty(), recipient.country.as_str());
        if all.is_empty() && matches!(country, "US" | "CA") {
            let (jurisdiction, regime) = (country.to_owned(), wire::TaxRegime::SalesTax.into());
            taxes.push(wire::TaxLine { jurisdiction, regime, taxable_minor: net_minor, ..wire::TaxLine::default() });
        }
        let price = wire::LinePrice {
            sales_minor: net_minor + discount_minor,
            discount_minor,
            manufacturer_coupon_minor: 0,
            taxes,
            taxes_inside: inside || is_untaxed,
        };
        let price = Some(price);
        check_price(&price, "price")
            .map_err(|reject| format!("its taxes do not fit its prices: {}", reject.message))?;
        prices.extend(price);
    }
    Ok(prices)
}

/// A tax's base: the whole line, or the part of the line that has this rate.
fn taxable(net_minor: i64, tax_minor: i64, rate_ppm: u32, inside: bool) -> i64 {
    let off = |taxable| tax_of(taxable, rate_ppm).map_or(u64::MAX, |due| due.abs_diff(tax_minor));
    if off(net_minor) <= u64::from(inside) || rate_ppm == 0 {
        return net_minor;
    }
    let rate = i64::from(rate_ppm);
    (tax_minor.saturating_mul(WHOLE_PPM) + rate / 2) / rate
}

/// The authority behind a tax, by the country of the recipient and the name that the shop gives the tax.
fn levied_by(recipient: &Person, tax: &ShopTax, n: usize) -> (String, wire::TaxRegime) {
    let (country, region) = (recipient.country.as_str(), recipient.region.to_uppercase());
    let name = tax.name.to_uppercase();
    let of_region = if region.is_empty() { country.to_owned() } else { format!("{country}-{region}") };
    match country {
        "CA" if name.contains("GST") || name.contains("HST") => (country.to_owned(), wire::TaxRegime::Vat),
        "CA" if name.contains("QST") => (of_region, wire::TaxRegime::Vat),
        "CA" => (of_region, wire::TaxRegime::SalesTax),
        // The state's stands first; counties and cities are told apart by their names.
        "US" if n == 0 || name.contains("STATE") => (of_region, wire::TaxRegime::SalesTax),
        "US" => {
            let place = name.chars().filter(char::is_ascii_alphabetic);
            let all = format!("{of_region}-{}", place.collect::<String>());
            (all.chars().take(MAX_JURISDICTION).collect(), wire::TaxRegime::SalesTax)
        }
        _ => (country.to_owned(), wire::TaxRegime::Vat),
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_formats::kept::Kept;
    use stockmesh_formats::{Content, understand};
    use stockmesh_types::Charge;

    use super::*;

    fn orders() -> Vec<ShopOrder> {
        let file = include_bytes!("../../../../../lib/formats/samples/own-shopify-orders-79-columns.csv");
        match understand(file.to_vec(), &Kept::default(), None).unwrap().content {
            Content::Orders(orders) => orders,
            other => panic!("{other:?}"),
        }
    }

    fn owed(price: Option<&wire::LinePrice>) -> i64 {
        price.map_or(0, |price| Charge::from(price).owed_minor())
    }

    #[test]
    fn an_order_costs_what_it_cost_in_the_shop() {
        let all = orders();
        let first = request(&all[0], "web").unwrap();
        let order = first.order.unwrap();
        // 2 x 5.94, 7.80 and 3.99 of delivery, with 3.95 of VAT in them.
        let lines: Vec<_> = order.lines.iter().map(|line| (line.quantity, owed(line.price.as_ref()))).collect();
        assert_eq!((lines, owed(order.charges[0].price.as_ref())), (vec![(2, 1_188), (1, 780)], 399));
        let prices = order.lines.iter().map(|line| &line.price).chain(order.charges.iter().map(|charge| &charge.price));
        let taxes = prices.flatten().flat_map(|price| &price.taxes).map(|tax| tax.tax_minor);
        assert_eq!(taxes.sum::<i64>(), 395);
        assert_eq!((order.ship_to.unwrap().postal_code.as_str(), first.recipient), ("SW1A 1AA", None));
        assert_eq!(first.customer.unwrap().email, "a@example.com");
        let second = request(&all[1], "web").unwrap().order.unwrap();
        let price = second.lines[0].price.as_ref().unwrap();
        assert_eq!((owed(Some(price)), price.discount_minor), (534, 50));
    }

    #[test]
    fn an_order_is_held_outside_the_days_on_which_it_may_leave() {
        let day = |text| BusinessDate::parse(text).unwrap();
        let mut handling = Handling::default();
        (handling.not_before, handling.cancel_after) = (Some(day("2027-03-01")), Some(day("2027-03-15")));
        for (today, note) in [
            ("2027-02-28", "Ship not before 2027-03-01: lift the hold on that day"),
            ("2027-03-01", ""),
            ("2027-03-15", ""),
            ("2027-03-16", "The buyer cancels it after 2027-03-15: ask before you lift the hold"),
        ] {
            assert_eq!(handled(&orders()[0], &handling, "web", day(today)).unwrap().review_note, note);
        }
    }

    #[test]
    fn a_long_line_of_an_address_is_broken_and_loses_nothing() {
        let line = ["Fern Way"; 15].join(" ");
        let person = Person { lines: vec![line.clone()], country: "GB".into(), ..Person::default() };
        let customer = details(&person);
        stockmesh_desk_core::customers::check(&customer).unwrap();
        assert_eq!(customer.address.unwrap().lines.join(" "), line);
    }

    #[test]
    fn taxes_on_top_and_several_rates_come_to_the_total_of_the_shop() {
        let tax = |name: &str, rate_ppm, tax_minor| ShopTax { name: name.into(), rate_ppm, tax_minor };
        let shop = |country: &str, region: &str, taxes: Vec<ShopTax>| {
            let mut order = orders().remove(0);
            let tax_minor: i64 = taxes.iter().map(|tax| tax.tax_minor).sum();
            (order.taxes_inside, order.taxes, order.total_minor) = (false, taxes, 2_367 + tax_minor);
            (order.recipient.country, order.recipient.region) = (country.into(), region.into());
            order
        };
        // 6.25 % and 1 % of 23.67: 1.479 and 0.237.
        let state = shop("US", "CA", vec![tax("California State Tax 6.25%", 62_500, 148), tax("Kern 1%", 10_000, 24)]);
        let order = request(&state, "web").unwrap().order.unwrap();
        let named: Vec<_> = order.lines[0].price.iter().flat_map(|price| &price.taxes).collect();
        assert_eq!([named[0].jurisdiction.as_str(), named[1].jurisdiction.as_str()], ["US-CA", "US-CA-KERN"]);
        // Tea is food in Germany, and mugs are not: 19 % of 15.87 and 7 % of 7.80.
        let food = shop("DE", "", vec![tax("DE MwSt 19%", 190_000, 302), tax("DE MwSt 7%", 70_000, 55)]);
        assert_eq!(order_total_minor(&request(&food, "web").unwrap().order.unwrap()), 2_367 + 357);
        let wrong = ShopOrder { total_minor: 1, ..state };
        assert!(request(&wrong, "web").unwrap_err().contains("and 1 in the shop"));
    }
}

//! Splits the proceeds of an order's lines into goods, delivery and other charges, with their tax.
//!
//! Amazon states amounts without rates, and does not say whether they include tax. So a reading counts only if its parts add up to the line's total.
//! Tax that Amazon remits is left out of the price, as its settlement leaves it out.

use std::collections::BTreeSet;

use stockmesh_formats::orders::ShopTax;
use stockmesh_proto::convert::{MAX_AMOUNT_MINOR, money_text};
use stockmesh_tables::typed;
use stockmesh_types::money::tax_of;
use stockmesh_types::{Currency, share};

use super::super::Amount;
use super::objects::{Line, Money, Order};

const GOODS: usize = 0;
const DELIVERY: usize = 1;
const FEES: usize = 2;
/// Rates of VAT are multiples of half a percent, up to 30 %.
const VAT_STEP_PPM: u32 = 5_000;
const MAX_VAT_PPM: u32 = 300_000;
/// Steps for a sales tax, the roundest first.
const SALES_TAX_STEPS_PPM: [i64; 4] = [10_000, 1_250, 100, 1];

/// Minor units. `paid` includes `tax`.
#[derive(Clone, Copy, Default)]
struct Sum {
    paid: i64,
    discount: i64,
    tax: i64,
}

impl Sum {
    fn plus(self, other: Self) -> Self {
        Self { paid: self.paid + other.paid, discount: self.discount + other.discount, tax: self.tax + other.tax }
    }

    /// `units`: Amazon may have rounded the tax of each. `likely`: rates to try first.
    fn amount(self, units: i64, has_sales_tax: bool, likely: &[u32]) -> Amount {
        let Self { paid, discount, tax } = self;
        let (net, mut likely) = (paid - tax, likely.iter().copied());
        let derived = if has_sales_tax { sales_tax_rate(net, tax) } else { vat_rate(net, tax, units) };
        let rate = likely.find(|rate| error_of(net, tax, *rate) <= 1).or(derived);
        let taxes =
            rate.filter(|_| tax > 0).map(|rate_ppm| ShopTax { name: "Tax".to_owned(), rate_ppm, tax_minor: tax });
        Amount { full_minor: paid + discount, paid_minor: paid, taxes: taxes.into_iter().collect() }
    }
}

#[derive(Default)]
pub struct Amounts {
    /// In the order of the lines that were given.
    pub goods: Vec<Amount>,
    pub delivery: Amount,
    pub fees: Amount,
    /// Places of the lines whose tax Amazon remits.
    pub remitted: BTreeSet<usize>,
}

fn error_of(net: i64, tax: i64, rate_ppm: u32) -> i64 {
    tax_of(net, rate_ppm).map_or(i64::MAX, |due| (due - tax).abs())
}

/// The only rate that explains a tax. Without one the network takes VAT out of the price by its own table, as it does where Amazon states none.
fn vat_rate(net: i64, tax: i64, units: i64) -> Option<u32> {
    let rates = (1..=MAX_VAT_PPM / VAT_STEP_PPM).map(|step| step * VAT_STEP_PPM);
    match Vec::from_iter(rates.filter(|rate| error_of(net, tax, *rate) <= units.max(1)))[..] {
        [only] if error_of(net, tax, only) <= 1 => Some(only),
        _ => None,
    }
}

fn sales_tax_rate(net: i64, tax: i64) -> Option<u32> {
    let exact = tax.checked_mul(1_000_000)?.checked_div(net)?;
    let rates = SALES_TAX_STEPS_PPM.map(|step| u32::try_from((exact + step / 2) / step * step).unwrap_or(0));
    rates.into_iter().find(|rate| error_of(net, tax, *rate) == 0).or(rates.last().copied())
}

fn minor(money: &Money, currency: Currency) -> Result<i64, String> {
    if money.currency_code != currency.code() {
        return Err(format!("it has amounts in {currency} and in {:?}", money.currency_code));
    }
    let minor = typed::amount(&money.amount, currency)?;
    if minor.unsigned_abs() > MAX_AMOUNT_MINOR.unsigned_abs() {
        Err("an amount is too large".to_owned())
    } else {
        Ok(minor)
    }
}

fn place_of(kind: &str) -> usize {
    match kind {
        "ITEM" => GOODS,
        "SHIPPING" => DELIVERY,
        _ => FEES,
    }
}

/// Divides an amount in proportion to weights. Without any, the goods get it.
fn spread(total: i64, weights: [i64; 3]) -> [i64; 3] {
    let (whole, mut to) = (weights.iter().map(|weight| weight.max(&0)).sum::<i64>(), 0);
    if whole == 0 {
        return [total, 0, 0];
    }
    weights.map(|weight| {
        let from = to;
        to += weight.max(0);
        share(total, from, to, whole)
    })
}

/// A line's goods, delivery and fees, and its total.
fn read(line: &Line, currency: Currency, is_remitted: bool, has_sales_tax: bool) -> Result<([Sum; 3], i64), String> {
    let total = minor(line.proceeds.proceeds_total.as_ref().ok_or("Amazon states no price")?, currency)?;
    let ([mut prices, mut discounts, mut taxes], mut discount, mut tax) = ([[0; 3]; 3], 0, 0);
    for part in &line.proceeds.breakdowns {
        let subtotal = minor(&part.subtotal, currency)?;
        // A discount may have either sign.
        let (sum, details, subtotal) = match part.kind.as_str() {
            "DISCOUNT" => (&mut discount, &mut discounts, subtotal.abs()),
            "TAX" => (&mut tax, &mut taxes, subtotal),
            kind => {
                prices[place_of(kind)] += subtotal;
                continue;
            }
        };
        *sum += subtotal;
        for detail in part.detailed_breakdowns.iter().filter(|detail| detail.subtype != "DISCOUNT") {
            details[place_of(&detail.subtype)] += minor(&detail.value, currency)?.abs();
        }
    }
    if tax < 0 {
        return Err("its tax is negative".to_owned());
    }
    // A discount without details is on the goods, as far as they reach.
    let on_goods = discount.min(prices[GOODS]);
    let discounts = if discounts == [0; 3] { [on_goods, discount - on_goods, 0] } else { spread(discount, discounts) };
    let reduced = [GOODS, DELIVERY, FEES].map(|at| prices[at] - discounts[at]);
    let taxes = match taxes.iter().sum::<i64>() - tax {
        0 => taxes,
        // The details name the tax before discounts.
        relief if relief > 0 && discount > 0 => {
            let relief = spread(relief, discounts);
            [GOODS, DELIVERY, FEES].map(|at| taxes[at] - relief[at])
        }
        _ => spread(tax, reduced),
    };
    let sum: i64 = reduced.iter().sum();
    if total != sum && total != sum + tax {
        let [sum, tax, total] = [sum, tax, total].map(|minor| money_text(minor, currency.code()));
        return Err(format!("its parts come to {sum} with {tax} of tax, but its total is {total}"));
    }
    // No price includes a sales tax, so a total without it has left out Amazon's share.
    let is_inside = total == sum && !(has_sales_tax && is_remitted);
    let sums = [GOODS, DELIVERY, FEES].map(|at| {
        let (net, tax) = (reduced[at] - if is_inside { taxes[at] } else { 0 }, if is_remitted { 0 } else { taxes[at] });
        Sum { paid: net + tax, discount: discounts[at], tax }
    });
    if sums.iter().any(|sum| sum.tax < 0 || sum.tax > sum.paid - sum.tax) {
        return Err("its discount or its tax exceeds its price".to_owned());
    }
    Ok((sums, total))
}

/// The amounts of these lines of an order, or the reason why they can't be read.
pub fn split(order: &Order, lines: &[&Line], currency: Currency) -> Result<Amounts, String> {
    let has_sales_tax = matches!(order.recipient.delivery_address.country_code.as_str(), "US" | "CA");
    let is_remitted = |line: &Line| line.tax.tax_collections.iter().any(|one| one.model == "MARKETPLACE_FACILITATOR");
    let is_mixed = !lines.iter().all(|line| is_remitted(line));
    let (mut amounts, mut charges, mut total) = (Amounts::default(), [Sum::default(); 2], 0);
    for (at, line) in lines.iter().enumerate() {
        let named = |why| format!("{}: {why}", line.product.seller_sku);
        let ([mut goods, delivery, fees], line_total) =
            read(line, currency, is_remitted(line), has_sales_tax).map_err(named)?;
        // A charge has one treatment, so those of such a line join its goods. A site's sale has no charges at all.
        if (is_remitted(line) && is_mixed) || order.is_fba() {
            goods = goods.plus(delivery).plus(fees);
        } else {
            charges = [charges[0].plus(delivery), charges[1].plus(fees)];
        }
        amounts.goods.push(goods.amount(line.quantity_ordered.into(), has_sales_tax, &[]));
        amounts.remitted.extend(is_remitted(line).then_some(at));
        total += line_total;
    }
    for tip in order.proceeds.breakdowns.iter().filter(|part| part.kind == "DELIVERY_TIP") {
        total += minor(&tip.subtotal, currency)?;
    }
    let stated = order.proceeds.grand_total.as_ref().map(|money| minor(money, currency)).transpose()?;
    if let Some(stated) = stated.filter(|stated| *stated != total && lines.len() == order.order_items.len()) {
        let [total, stated] = [total, stated].map(|minor| money_text(minor, currency.code()));
        return Err(format!("its lines come to {total}, but its total is {stated}"));
    }
    let units = lines.iter().map(|line| i64::from(line.quantity_ordered)).sum();
    // A charge is often too small to tell its rate, which is usually that of its goods.
    let rates = Vec::from_iter(amounts.goods.iter().flat_map(|goods| &goods.taxes).map(|tax| tax.rate_ppm));
    [amounts.delivery, amounts.fees] = charges.map(|sum| sum.amount(units, has_sales_tax, &rates));
    Ok(amounts)
}

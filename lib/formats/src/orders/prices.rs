//! Checks the prices of a shop's order against its totals.

use stockmesh_tables::Fault;
use stockmesh_types::share;

use super::{Goods, Head, Sent, ShopOrder, ShopTax};
use crate::amount::{percent, shown};

/// Computes prices and taxes, and checks them against the totals.
pub(super) fn priced(head: &Head, mut goods: Vec<Goods>, order: &mut ShopOrder) -> Result<(), Fault> {
    let at = head.line;
    let wrong = |message: String| Err(Fault::line(at, message));
    let money = |minor| shown(minor, head.currency);
    if head.refunded != 0 {
        let refunded = money(head.refunded);
        return wrong(format!(
            "{refunded} of it was refunded, and the file does not say for what: enter what is left by hand"
        ));
    }
    if head.duties != 0 {
        return wrong(format!("it has duties of {}, which orders here have no place for", money(head.duties)));
    }
    // Before the sums, because the subtotal leaves tips out.
    if let Some(one) = goods.iter().find(|one| one.sent == Sent::No && !one.ships) {
        let message = format!("{:?} is not shipped (a gift card, a service, a tip): enter it by hand", one.line.name);
        return Err(Fault::line(one.line.line, message));
    }
    let sum: i64 = goods.iter().map(|one| one.line.price_minor).sum();
    let given = sum - head.subtotal;
    if given < 0 || given > head.discount {
        let [sum, discount, subtotal] = [sum, head.discount, head.subtotal].map(money);
        return wrong(format!(
            "its lines come to {sum}, and subtotal {subtotal} with a discount of {discount} to another sum"
        ));
    }
    spread(&mut goods, given, sum);
    // A discount on the delivery is taken off it, or was.
    let off_delivery = head.discount - given;
    let reduced = head.shipping - off_delivery;
    let ways = [(head.shipping, true), (reduced, true), (head.shipping, false), (reduced, false)];
    let fits = |(delivery, inside): &(i64, bool)| {
        let taxes = if *inside { 0 } else { head.taxes };
        *delivery >= 0 && head.subtotal + delivery + taxes == head.total
    };
    let Some((delivery_minor, taxes_inside)) = ways.into_iter().find(fits) else {
        let [subtotal, shipping, taxes, total] = [head.subtotal, head.shipping, head.taxes, head.total].map(money);
        return wrong(format!(
            "its total is {total}, and subtotal {subtotal}, shipping {shipping} and taxes {taxes} come to another sum, with taxes inside or on top"
        ));
    };
    order.taxes_inside = taxes_inside && head.taxes != 0;
    order.taxes = taxes(head).map_err(|message| Fault::line(at, message))?;
    if let Some(one) = goods.iter().find(|one| one.sent == Sent::Partly) {
        let message =
            format!("{:?} was sent in part, and the file does not say how many units are left", one.line.name);
        return Err(Fault::line(one.line.line, message));
    }
    // The delivery was earned with the first parcel.
    order.delivery_minor = if order.sent > 0 { 0 } else { delivery_minor };
    let is_part = order.sent > 0;
    if is_part {
        let left: i64 = goods.iter().filter(|one| one.sent == Sent::No && one.line.is_taxed).map(seen).sum();
        let whole: i64 = goods.iter().filter(|one| one.line.is_taxed).map(seen).sum::<i64>() + delivery_minor;
        let part = |minor| if whole > 0 { share(minor, 0, left, whole) } else { minor };
        order.taxes.iter_mut().for_each(|tax| tax.tax_minor = part(tax.tax_minor));
    }
    for one in goods.into_iter().filter(|one| one.sent == Sent::No) {
        let name = &one.line.name;
        if one.line.item.is_empty() {
            let message = format!("{name:?} has no SKU: say which item it is with --item {name:?}=ITEM");
            return Err(Fault::line(one.line.line, message));
        }
        order.lines.push(one.line);
    }
    Ok(())
}

/// Price of a line as the customer saw it.
fn seen(one: &Goods) -> i64 {
    one.line.price_minor - one.line.discount_minor
}

/// Spreads the discount on goods over the lines that don't state their share.
fn spread(goods: &mut [Goods], given: i64, sum: i64) {
    if goods.iter().map(|one| one.line.discount_minor).sum::<i64>() == given {
        return;
    }
    let mut from = 0;
    for one in goods {
        let to = from + one.line.price_minor;
        one.line.discount_minor = if sum > 0 { share(given, from, to, sum) } else { 0 };
        from = to;
    }
}

/// Reads the taxes. Each rate is parsed from the tax's name.
fn taxes(head: &Head) -> Result<Vec<ShopTax>, String> {
    let rate = |name: &str| {
        let (before, _) = name.rsplit_once('%')?;
        let digits = before.rsplit(|letter: char| !letter.is_ascii_digit() && letter != '.' && letter != ',').next()?;
        // No rate has thousands, so 6.625 has one meaning.
        percent(&digits.replace(',', ".")).ok()
    };
    let sum: i64 = head.named_taxes.iter().map(|(_, minor)| minor).sum();
    if sum != head.taxes {
        let [sum, taxes] = [sum, head.taxes].map(|minor| shown(minor, head.currency));
        return Err(format!("its taxes are {taxes}, and those that are named come to {sum}"));
    }
    let named = head.named_taxes.iter().filter(|(_, minor)| *minor != 0);
    named
        .map(|(name, tax_minor)| {
            let rate_ppm = rate(name).ok_or_else(|| format!("tax {name:?} does not say its rate in percent"))?;
            if rate_ppm == 0 {
                let fee = shown(*tax_minor, head.currency);
                return Err(format!("tax {name:?} is a flat fee of {fee}, which orders here have no place for"));
            }
            Ok(ShopTax { name: name.clone(), rate_ppm, tax_minor: *tax_minor })
        })
        .collect()
}

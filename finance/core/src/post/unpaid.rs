//! The tax point of prepaid orders. Before dispatch, only a payment makes VAT due (Directive 2006/112/EC, article 65; HMRC, VATTOS5105).
//!
//! An order is posted as a deposit when it is placed, because finance may never hear of its payment. When a desk or a hold says that a part is unpaid,
//! that part and its VAT are taken out again, until it is paid, shipped or cancelled.
//!
//! Must not know: how an order is paid.

use std::collections::BTreeMap;

use stockmesh_proto::common::v1::HoldReason;
use stockmesh_types::{Currency, LegalEntity, share};

use super::charges::earned;
use crate::accounts::{Role, chart_line};
use crate::journal::Stamp;
use crate::records::{Price, Sale, SaleLine, Settlement, Tax, order_key};
use crate::rules::{Amount, Line, Rule, cr, dr, rules};
use crate::settings::practice::TAX_POINT_AT_PAYMENT;
use crate::tables::{Currencies, Ledger, Read, Sales};

rules! {
    UNPAID_RULES;
    /// A prepaid order is not paid yet: there is no deposit, and no VAT is due.
    ORDER_UNPAID "order.unpaid/1" "Not paid yet:" [
        dr(Role::CustomerDeposits, Amount::Owed), cr(Role::PspClearing, Amount::Owed),
        dr(Role::OutputVat, Amount::Vat), cr(Role::VatOnDeposits, Amount::Vat),
    ];
    /// It was paid. Or it shipped or was cancelled, which reverses its deposit.
    ORDER_UNPAID_REVERSED "order.unpaid-reversed/1" "Paid, shipped or cancelled:" [
        dr(Role::PspClearing, Amount::Owed), cr(Role::CustomerDeposits, Amount::Owed),
        dr(Role::VatOnDeposits, Amount::Vat), cr(Role::OutputVat, Amount::Vat),
    ];
}

/// Notes that an order's hold for payment was placed or lifted. Other holds are passed over.
pub(super) fn note_payment_hold<B: Sales>(books: &mut B, order_id: &str, reason: i32, is_held: bool) -> Read<(), B> {
    if reason != i32::from(HoldReason::Payment) || books.settings().practice < TAX_POINT_AT_PAYMENT {
        return Ok(());
    }
    let key = order_key(order_id);
    if let Some(mut sale) = books.sale(&key)?.filter(|sale| sale.settlement == Settlement::Deposit) {
        sale.money.awaits_payment = is_held;
        books.put_sale(key, sale);
    }
    Ok(())
}

/// The amount of an order that money can clear on an account. An unpaid part is due all the same, and returns to its account once it is known as paid.
pub(super) fn clearable<B: Ledger + Sales>(
    books: &mut B,
    entity: &LegalEntity,
    account: &str,
    currency: Currency,
    order_id: &str,
) -> Read<i64, B> {
    let sale = if account == chart_line(Role::PspClearing).name { books.sale(&order_key(order_id))? } else { None };
    let own = sale.filter(|sale| sale.entity == *entity && sale.currency == currency);
    Ok(books.open_on(entity, account, currency, order_id)? + own.map_or(0, |sale| sale.money.unpaid.owed_minor()))
}

/// Taxable amount and VAT by jurisdiction and rate.
type Vat = BTreeMap<(String, u32), (i64, i64)>;

fn vat_of<'a>(prices: impl IntoIterator<Item = (&'a Price, i64)>) -> Vat {
    let mut vat = Vat::new();
    for (price, sign) in prices {
        for tax in price.taxes.iter().filter(|tax| tax.vat && tax.rate_ppm > 0) {
            let sums = vat.entry((tax.jurisdiction.clone(), tax.rate_ppm)).or_default();
            *sums = (sums.0 + sign * tax.taxable_minor, sums.1 + sign * tax.tax_minor);
        }
    }
    vat
}

fn price_of(owed_minor: i64, vat: Vat) -> Price {
    let tax = |((jurisdiction, rate_ppm), (taxable_minor, tax_minor))| Tax {
        jurisdiction,
        vat: true,
        rate_ppm,
        taxable_minor,
        tax_minor,
    };
    let taxes: Vec<Tax> = vat.into_iter().filter(|(_, sums)| *sums != (0, 0)).map(tax).collect();
    let sales_minor = owed_minor - taxes.iter().map(|tax| tax.tax_minor).sum::<i64>();
    Price { sales_minor, taxes, ..Price::default() }
}

/// The unpaid part of what has not shipped. Payments cover shipped goods first, and then all rates in proportion.
fn unpaid(sale: &Sale, lines: &[SaleLine]) -> Price {
    let goods = lines.iter().map(|line| line.price.part(line.shipped, line.quantity - line.cancelled, line.quantity));
    let waiting: Vec<Price> = goods.chain(earned(sale).into_iter().map(|(_, price)| price)).collect();
    let waiting_minor: i64 = waiting.iter().map(Price::owed_minor).sum();
    let unpaid_minor = match sale.money.at_desk {
        Some(_) => sale.account(lines).open_minor().min(waiting_minor),
        None if sale.money.awaits_payment => waiting_minor,
        None => 0,
    };
    if unpaid_minor <= 0 {
        return Price::default();
    }
    let mut vat = vat_of(waiting.iter().map(|price| (price, 1)));
    let part = |minor: i64| share(minor, 0, unpaid_minor, waiting_minor);
    vat.values_mut().for_each(|sums| *sums = (part(sums.0), part(sums.1)));
    price_of(unpaid_minor, vat)
}

/// Posts the change of a prepaid order's unpaid part.
pub(super) fn follow_unpaid<B: Currencies + Ledger + Sales>(
    books: &mut B,
    order_id: &str,
    sale: &mut Sale,
    stamp: &Stamp,
) -> Read<(), B> {
    if sale.settlement != Settlement::Deposit || books.settings().practice < TAX_POINT_AT_PAYMENT {
        return Ok(());
    }
    let key = order_key(order_id);
    let lines = books.sale_lines(&key, sale)?;
    let now = unpaid(sale, &lines);
    if now == sale.money.unpaid {
        return Ok(());
    }
    let more_minor = now.owed_minor() - sale.money.unpaid.owed_minor();
    let (rule, sign): (&Rule, i64) = if more_minor < 0 { (&ORDER_UNPAID_REVERSED, -1) } else { (&ORDER_UNPAID, 1) };
    let change = price_of(sign * more_minor, vat_of([(&now, sign), (&sale.money.unpaid, -sign)]));
    // The tax ledger takes a line's net for a tax without a taxable amount, so such a tax gets a line without one.
    let (alone, taxes): (Vec<Tax>, Vec<Tax>) = change.taxes.into_iter().partition(|tax| tax.taxable_minor == 0);
    let prices = [Price { taxes, ..change }, Price { taxes: alone, ..Price::default() }];
    let postings = prices.map(|price| Line { channel: &sale.channel, order_id, price, ..Line::new() });
    books.enter(rule, &sale.entity, sale.currency, stamp, &format!("order {order_id}"), &postings)?;
    let day = books.open_day_from(&sale.entity, stamp.posting);
    books.note_paid_ahead(&sale.entity, sale.currency, day, -more_minor)?;
    sale.money.unpaid = now;
    books.put_sale(key, sale.clone());
    Ok(())
}

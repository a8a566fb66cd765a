//! The tax point of prepaid orders. Before dispatch, only a payment makes VAT due (Directive 2006/112/EC, article 65; HMRC, VATTOS5105).
//!
//! An order is posted as a deposit when it is placed, because finance may never hear of its payment. When a desk or a hold says that a part is unpaid,
//! that part and its VAT are taken out again, until it is paid, shipped or cancelled. Zero-rated goods have the same tax point (VATTOS3700), and
//! so has an order that is due on shipment and paid earlier.
//!
//! Must not know: how an order is paid.

use std::collections::BTreeMap;

use stockmesh_proto::common::v1::HoldReason;
use stockmesh_types::{Currency, LegalEntity, share};

use super::charges::earned;
use crate::accounts::{CREDIT_LOSS, Role, chart_line};
use crate::journal::Stamp;
use crate::records::{Price, Rise, Sale, SaleCharge, SaleLine, Settlement, Tax, order_key};
use crate::rules::{Amount, Line, Rule, cr, dr, dr_general, rules};
use crate::settings::practice::{ONE_PAID_FIGURE, TAX_POINT_AT_PAYMENT};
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
    /// A tax point that no deposit records, or its reversal at dispatch. A zero-rated amount moves no balance, and needs an entry for its return.
    ORDER_PAID_AHEAD "order.paid-ahead/1" "Paid ahead of dispatch:" [
        dr(Role::VatOnDeposits, Amount::Vat), cr(Role::OutputVat, Amount::Vat),
        dr(Role::CustomerDeposits, Amount::Sales), cr(Role::CustomerDeposits, Amount::Sales),
    ];
    /// Goods were cancelled while a rise was unpaid: that much needs neither payment nor refund.
    RISE_SET_OFF "order.rise-set-off/1" "Cancelled before it was paid:" [
        dr(Role::RefundsPayable, Amount::Sales), cr(Role::PspClearing, Amount::Sales),
    ];
    /// The rest of a waiver, for which the order has no price left to lower.
    WAIVER_WRITTEN_OFF "order.waiver-written-off/1" "Waived:" [
        dr_general(CREDIT_LOSS, Amount::Sales), cr(Role::PspClearing, Amount::Sales),
    ];
}

/// Notes that an order's hold for payment was placed or lifted. Other holds are passed over.
pub(super) fn note_payment_hold<B: Sales>(books: &mut B, order_id: &str, reason: i32, is_held: bool) -> Read<(), B> {
    if reason != i32::from(HoldReason::Payment) || books.settings().practice < TAX_POINT_AT_PAYMENT {
        return Ok(());
    }
    let key = order_key(order_id);
    if let Some(mut sale) = books.sale(&key)?.filter(|sale| sale.settlement == Settlement::Deposit) {
        let money = &mut sale.money;
        money.rise = money.rise.filter(|rise| is_held && (money.awaits_payment || rise.minor > 0));
        money.awaits_payment = is_held;
        books.put_sale(key, sale);
    }
    Ok(())
}

/// Notes the prices that an order gains; a price that it loses is negated. `changed_ms`: `None` while the order is being placed.
pub(super) fn note_prices<'a>(
    sale: &mut Sale,
    prices: impl Iterator<Item = &'a Price> + Clone,
    changed_ms: Option<i64>,
    practice: u32,
) {
    if sale.settlement != Settlement::Deposit || practice < ONE_PAID_FIGURE {
        return;
    }
    let (money, more_minor) = (&mut sale.money, prices.clone().map(Price::owed_minor).sum::<i64>());
    money.has_zero_rated |= prices.flat_map(|price| &price.taxes).any(|tax| tax.vat && tax.rate_ppm == 0);
    let is_all_unpaid = money.awaits_payment && money.rise.is_none();
    if let Some(time_ms) = changed_ms.filter(|_| more_minor != 0 && !is_all_unpaid) {
        // An earlier rise that brought no hold was collected by whoever caused it.
        let earlier = money.rise.filter(|rise| money.awaits_payment || rise.time_ms == time_ms);
        money.rise = Some(Rise { minor: (earlier.map_or(0, |rise| rise.minor) + more_minor).max(0), time_ms });
    }
}

/// Sets cancelled goods off against an unpaid rise. Orders whose payments a desk reports have their own set-off.
pub(super) fn set_rise_off<B: Ledger + Sales>(
    books: &mut B,
    order_id: &str,
    mut sale: Sale,
    cancelled_minor: i64,
    stamp: &Stamp,
) -> Read<(), B> {
    let is_unpaid = sale.money.awaits_payment && sale.money.at_desk.is_none();
    let Some(rise) = sale.money.rise.as_mut().filter(|_| is_unpaid) else { return Ok(()) };
    let minor = cancelled_minor.min(rise.minor);
    rise.minor -= minor;
    enter_amount(books, &RISE_SET_OFF, (order_id, &sale), minor, stamp)?;
    books.put_sale(order_key(order_id), sale);
    Ok(())
}

fn enter_amount<B: Ledger>(
    books: &mut B,
    rule: &Rule,
    (order_id, sale): (&str, &Sale),
    sales_minor: i64,
    stamp: &Stamp,
) -> Read<(), B> {
    let line =
        Line { channel: &sale.channel, order_id, price: Price { sales_minor, ..Price::default() }, ..Line::new() };
    books.enter(rule, &sale.entity, sale.currency, stamp, &format!("order {order_id}"), &[line])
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

fn vat_of<'a>(taxes: impl IntoIterator<Item = (&'a [Tax], i64)>) -> Vat {
    let mut vat = Vat::new();
    for (taxes, sign) in taxes {
        for tax in taxes.iter().filter(|tax| tax.vat) {
            let sums = vat.entry((tax.jurisdiction.clone(), tax.rate_ppm)).or_default();
            *sums = (sums.0 + sign * tax.taxable_minor, sums.1 + sign * tax.tax_minor);
        }
    }
    vat
}

fn taxes_of(vat: Vat) -> Vec<Tax> {
    let tax = |((jurisdiction, rate_ppm), (taxable_minor, tax_minor))| Tax {
        jurisdiction,
        vat: true,
        rate_ppm,
        taxable_minor,
        tax_minor,
    };
    vat.into_iter().filter(|(_, sums)| *sums != (0, 0)).map(tax).collect()
}

fn price_of(owed_minor: i64, mut taxes: Vec<Tax>) -> Price {
    taxes.retain(|tax| tax.rate_ppm > 0);
    let sales_minor = owed_minor - taxes.iter().map(|tax| tax.tax_minor).sum::<i64>();
    Price { sales_minor, taxes, ..Price::default() }
}

/// Prices of the goods and charges that have not shipped.
fn waiting(sale: &Sale, lines: &[SaleLine]) -> Vec<Price> {
    let goods = lines.iter().map(|line| line.price.part(line.shipped, line.quantity - line.cancelled, line.quantity));
    goods.chain(earned(sale).into_iter().map(|(_, price)| price)).collect()
}

/// The amount that an order's customer has yet to pay for its whole price. `waiting_minor`: the price of what has not shipped.
pub(super) fn open_minor(sale: &Sale, lines: &[SaleLine], waiting_minor: i64) -> i64 {
    match (sale.money.at_desk, sale.money.rise) {
        (Some(_), _) => sale.account(lines).open_minor(),
        _ if !sale.money.awaits_payment => 0,
        (None, Some(rise)) => rise.minor,
        (None, None) => waiting_minor,
    }
}

/// The unpaid part of what has shipped. Payments cover shipped goods first.
pub(super) fn unpaid_shipped_minor(sale: &Sale, lines: &[SaleLine]) -> i64 {
    let waiting_minor: i64 = waiting(sale, lines).iter().map(Price::owed_minor).sum();
    (open_minor(sale, lines, waiting_minor) - waiting_minor).max(0)
}

/// Posts the changes of an order's paid and unpaid parts. Payments cover shipped goods first, and then all rates in proportion.
pub(super) fn follow_unpaid<B: Currencies + Ledger + Sales>(
    books: &mut B,
    order_id: &str,
    sale: &mut Sale,
    stamp: &Stamp,
) -> Read<(), B> {
    let (practice, is_prepaid) = (books.settings().practice, sale.settlement == Settlement::Deposit);
    let is_due_on_shipment = sale.settlement == Settlement::Psp && sale.money.at_desk.is_some();
    if practice < TAX_POINT_AT_PAYMENT || !(is_prepaid || is_due_on_shipment && practice >= ONE_PAID_FIGURE) {
        return Ok(());
    }
    let (key, before) = (order_key(order_id), sale.money.clone());
    let lines = books.sale_lines(&key, sale)?;
    let waiting = waiting(sale, &lines);
    let waiting_minor: i64 = waiting.iter().map(Price::owed_minor).sum();
    let open_minor = open_minor(sale, &lines, waiting_minor);
    let unpaid_minor = (open_minor + sale.money.waived_minor).min(waiting_minor).max(0);
    let all = taxes_of(vat_of(waiting.iter().map(|price| (price.taxes.as_slice(), 1))));
    let part = |minor: i64| if unpaid_minor > 0 { share(minor, 0, unpaid_minor, waiting_minor) } else { 0 };
    let mut unpaid = vat_of([(all.as_slice(), 1)]);
    unpaid.values_mut().for_each(|sums| *sums = (part(sums.0), part(sums.1)));
    let unpaid = taxes_of(unpaid);
    // A capture may be dated before the change that it reverses.
    let posting = before.changed_on.map_or(stamp.posting, |day| day.max(stamp.posting));
    let stamp = &Stamp { posting, ..stamp.clone() };
    if is_prepaid {
        post_unpaid(books, order_id, sale, price_of(unpaid_minor, unpaid.clone()), stamp)?;
    }
    if practice >= ONE_PAID_FIGURE {
        let mut paid = taxes_of(vat_of([(all.as_slice(), 1), (unpaid.as_slice(), -1)]));
        paid.retain(|tax| !is_prepaid || tax.rate_ppm == 0);
        post_paid_ahead(books, order_id, sale, paid, stamp)?;
        write_waiver_off(books, (order_id, sale), &lines, waiting_minor - open_minor.min(0), stamp)?;
    }
    if sale.money != before {
        sale.money.changed_on = (practice >= ONE_PAID_FIGURE).then_some(posting);
        books.put_sale(key, sale.clone());
    }
    Ok(())
}

fn post_unpaid<B: Currencies + Ledger>(
    books: &mut B,
    order_id: &str,
    sale: &mut Sale,
    now: Price,
    stamp: &Stamp,
) -> Read<(), B> {
    if now == sale.money.unpaid {
        return Ok(());
    }
    let more_minor = now.owed_minor() - sale.money.unpaid.owed_minor();
    let (rule, sign): (&Rule, i64) = if more_minor < 0 { (&ORDER_UNPAID_REVERSED, -1) } else { (&ORDER_UNPAID, 1) };
    let vat = vat_of([(now.taxes.as_slice(), sign), (sale.money.unpaid.taxes.as_slice(), -sign)]);
    let change = price_of(sign * more_minor, taxes_of(vat));
    // The tax ledger takes a line's net for a tax without a taxable amount, so such a tax gets a line without one.
    let (alone, taxes): (Vec<Tax>, Vec<Tax>) = change.taxes.into_iter().partition(|tax| tax.taxable_minor == 0);
    let prices = [Price { taxes, ..change }, Price { taxes: alone, ..Price::default() }];
    let postings = prices.map(|price| Line { channel: &sale.channel, order_id, price, ..Line::new() });
    books.enter(rule, &sale.entity, sale.currency, stamp, &format!("order {order_id}"), &postings)?;
    let day = books.open_day_from(&sale.entity, stamp.posting);
    books.note_paid_ahead(&sale.entity, sale.currency, day, -more_minor)?;
    sale.money.unpaid = now;
    Ok(())
}

/// Posts the change of the taxes and zero-rated amounts that are due ahead of dispatch.
pub(super) fn post_paid_ahead<B: Ledger>(
    books: &mut B,
    order_id: &str,
    sale: &mut Sale,
    now: Vec<Tax>,
    stamp: &Stamp,
) -> Read<(), B> {
    if now == sale.money.paid_ahead {
        return Ok(());
    }
    let change = taxes_of(vat_of([(now.as_slice(), 1), (sale.money.paid_ahead.as_slice(), -1)]));
    let line = |tax: Tax| {
        let sales_minor = if tax.tax_minor == 0 { tax.taxable_minor } else { 0 };
        let price = Price { sales_minor, taxes: vec![tax], ..Price::default() };
        Line { channel: &sale.channel, order_id, price, ..Line::new() }
    };
    let postings: Vec<_> = change.into_iter().map(line).collect();
    books.enter(&ORDER_PAID_AHEAD, &sale.entity, sale.currency, stamp, &format!("order {order_id}"), &postings)?;
    sale.money.paid_ahead = now;
    Ok(())
}

/// Writes off the part of a waiver that no refund can take any more. `coming_minor`: what has not shipped, and what the customer is owed.
fn write_waiver_off<B: Ledger>(
    books: &mut B,
    (order_id, sale): (&str, &mut Sale),
    lines: &[SaleLine],
    coming_minor: i64,
    stamp: &Stamp,
) -> Read<(), B> {
    if (sale.money.waived_minor, sale.money.written_off_minor) == (0, 0) {
        return Ok(());
    }
    let sold = lines.iter().map(SaleLine::account).chain(sale.charges.iter().map(SaleCharge::account));
    let kept_minor: i64 = sold.map(|line| line.allowable((line.shipped - line.returned).max(0)).owed_minor()).sum();
    let rest_minor = (sale.money.waived_minor - kept_minor - coming_minor).max(0);
    let more_minor = rest_minor - std::mem::replace(&mut sale.money.written_off_minor, rest_minor);
    enter_amount(books, &WAIVER_WRITTEN_OFF, (order_id, sale), more_minor, stamp)
}

//! Amounts in Stripe's minor units. Most currencies follow ISO 4217, but some have a different number of decimals.
//!
//! Where Stripe's smallest amount is larger than ours, captures are rounded down and refunds up. The order keeps its exact amounts, and the
//! difference is booked with the payment's fees.

use stockmesh_desk_core::payments::Payment;
use stockmesh_types::Currency;

/// Currencies without decimals at Stripe.
const WHOLE: &str = "BIF CLP DJF GNF JPY KMF KRW MGA PYG RWF VND VUV XAF XOF XPF";
/// Currencies with three decimals at Stripe, of which the last must be 0.
const THOUSANDTHS: &str = "BHD JOD KWD OMR TND";

fn exponent(currency: Currency) -> u32 {
    let stands_in = |list: &str| list.split(' ').any(|code| code == currency.code());
    match () {
        () if stands_in(WHOLE) => 0,
        () if stands_in(THOUSANDTHS) => 3,
        () => 2,
    }
}

/// Converts our amount to Stripe's units; `None`: it has a fraction that Stripe can't represent.
pub fn theirs(currency_code: &str, minor: i64) -> Option<i64> {
    let currency = Currency::new(currency_code).ok()?;
    convert(minor, currency.exponent(), exponent(currency))
}

/// The way back.
pub fn ours(currency_code: &str, amount: i64) -> Option<i64> {
    let currency = Currency::new(currency_code).ok()?;
    convert(amount, exponent(currency), currency.exponent())
}

/// Stripe's smallest amount, in our minor units.
pub fn step(currency_code: &str) -> i64 {
    Currency::new(currency_code).map_or(1, |ours| 10_i64.pow(ours.exponent().saturating_sub(exponent(ours).min(2))))
}

/// The part of a total that Stripe can charge.
pub fn charged(currency_code: &str, minor: i64) -> i64 {
    minor - minor % step(currency_code)
}

/// What Stripe pays back for a total of a payment's refunds.
fn paid_back(payment: &Payment, minor: i64) -> i64 {
    match step(&payment.currency_code) {
        1 => minor,
        step => {
            let code = &payment.currency_code;
            charged(code, minor + step - 1).min(charged(code, payment.amounts.captured_minor))
        }
    }
}

/// What Stripe pays back for a payment's next refund.
pub fn next_refund(payment: &Payment, minor: i64) -> i64 {
    let before_minor = payment.amounts.refunded_minor;
    paid_back(payment, before_minor + minor) - paid_back(payment, before_minor)
}

/// Our amount for one of Stripe's: `meant_minor`, if they differ only by rounding.
pub fn unrounded(currency_code: &str, amount: i64, meant_minor: i64) -> Option<i64> {
    let minor = ours(currency_code, amount)?;
    Some(if minor > 0 && (minor - meant_minor).abs() < step(currency_code) { meant_minor } else { minor })
}

/// A payment as finance hears of it: its fees include the cost of rounding.
pub fn with_rounding(mut payment: Payment) -> Payment {
    if payment.provider == super::stripe::NAME {
        let (captured, refunded) = (payment.amounts.captured_minor, payment.amounts.refunded_minor);
        let held_minor = charged(&payment.currency_code, captured) - paid_back(&payment, refunded);
        payment.amounts.fee_minor += captured - refunded - held_minor;
    }
    payment
}

fn convert(amount: i64, from: u32, to: u32) -> Option<i64> {
    let factor = 10_i64.checked_pow(from.abs_diff(to))?;
    if to >= from {
        return amount.checked_mul(factor);
    }
    (amount % factor == 0).then_some(amount / factor)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_are_those_that_the_customer_saw() {
        for (code, minor, amount) in [
            ("GBP", 1_234, Some(1_234)),
            ("JPY", 500, Some(500)),
            // We keep hundredths, and Stripe none.
            ("MGA", 50_000, Some(500)),
            ("XOF", 150_050, None),
            // Stripe kept hundredths of these when they lost them.
            ("ISK", 5, Some(500)),
            ("UGX", 7, Some(700)),
            ("KWD", 12_340, Some(12_340)),
            ("pounds", 1, None),
        ] {
            assert_eq!(theirs(code, minor), amount, "{code}");
            if let Some(amount) = amount {
                assert_eq!(ours(code, amount), Some(minor), "{code}");
            }
        }
    }
}

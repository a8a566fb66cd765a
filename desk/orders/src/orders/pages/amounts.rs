//! Shows the amounts in an order's stored texts as money. Programs read these texts too, so only pages reword them.
//!
//! Must not know: the page that shows a text.

use kit::web::locale::Locale;

/// Marks finance's note on a credit hold, in which every number is in minor units.
const OVER_LIMIT: &str = " minor units are open, ";

/// Rewords `4.50 GBP`, and the note of a credit hold. `currency` is the order's.
pub fn with_money(locale: &Locale, text: &str, currency: &str) -> String {
    if currency.is_empty() {
        return text.to_owned();
    }
    let (is_over_limit, text) = (text.contains(OVER_LIMIT), text.replace(OVER_LIMIT, " is open, "));
    let (mut words, mut plain) = (text.split(' ').peekable(), Vec::new());
    while let Some(word) = words.next() {
        let number = word.trim_start_matches('(').trim_end_matches([')', ',']);
        let is_decimal = number.split('.').all(|digits| digits.parse::<u64>().is_ok());
        plain.push(if let Some(minor) = number.parse::<i64>().ok().filter(|_| is_over_limit) {
            word.replace(number, &locale.money(minor, currency))
        } else if let Some(code) =
            words.next_if(|next| is_decimal && next.trim_end_matches([')', ',', '.', ':', ';']) == currency)
        {
            word.replace(number, &locale.amount(number, currency)) + &code[currency.len()..]
        } else {
            word.to_owned()
        });
    }
    plain.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_become_money_and_other_numbers_stay() {
        let shown = |text| with_money(&Locale::default(), text, "GBP");
        assert_eq!(
            shown("credit check (0 minor units are open, 4800 on order, 7200 would be added, and the limit is 10000)"),
            "credit check (£0.00 is open, £48.00 on order, £72.00 would be added, and the limit is £100.00)"
        );
        assert_eq!(shown("Refund of 4.50 GBP, for 2 mugs"), "Refund of £4.50, for 2 mugs");
    }
}

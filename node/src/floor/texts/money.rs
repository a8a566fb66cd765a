//! Formats money for each language.
//!
//! Must not know: the purpose of an amount.

use stockmesh_types::{Currency, Money, Reason, Reject};

use super::Texts;

/// Format of amounts.
#[derive(Debug, PartialEq, Eq)]
pub struct Form {
    /// Thousands separator.
    pub group: char,
    /// Decimal separator.
    pub point: char,
    /// The currency follows the number.
    pub behind: bool,
    /// Currency symbols. Other currencies are shown by their code.
    pub signs: &'static [(&'static str, &'static str)],
}

impl Texts {
    /// An amount with its currency.
    #[must_use]
    pub fn money(&self, minor: i64, currency_code: &str) -> String {
        let Ok(currency) = Currency::new(currency_code) else { return minor.to_string() };
        let Form { group, point, behind, signs } = &self.form;
        let decimal = Money { currency, minor: minor.saturating_abs() }.major().to_string();
        let (whole, fraction) = decimal.split_once('.').unwrap_or((&decimal, ""));
        let mut number = String::new();
        for (n, digit) in whole.chars().enumerate() {
            if n > 0 && (whole.len() - n).is_multiple_of(3) {
                number.push(*group);
            }
            number.push(digit);
        }
        if !fraction.is_empty() {
            number.push(*point);
            number.push_str(fraction);
        }
        let minus = if minor < 0 { "−" } else { "" };
        let sign = signs.iter().find(|(code, _)| *code == currency_code).map(|(_, sign)| *sign);
        match (behind, sign) {
            (true, sign) => format!("{minus}{number}\u{a0}{}", sign.unwrap_or(currency_code)),
            (false, Some(sign)) => format!("{minus}{sign}{number}"),
            (false, None) => format!("{minus}{currency_code}\u{a0}{number}"),
        }
    }

    /// Reads an amount that somebody typed, with a point or a comma before its fraction: `5`, `5.00`, `5,00`.
    ///
    /// # Errors
    /// [`Reason::InvalidValue`], naming the field `amount`.
    pub fn read_money(&self, text: &str, currency: Currency) -> Result<i64, Reject> {
        let wrong = || {
            let shown: String = text.chars().take(40).collect();
            let message = format!("{shown:?} is no amount: write it like {}", self.money(1_250, currency.code()));
            Reject::new(Reason::InvalidValue, message).field("amount")
        };
        if text.trim_start().starts_with(['-', '−']) {
            return Err(Reject::new(Reason::InvalidValue, self.negative_amount).field("amount"));
        }
        let places = usize::try_from(currency.exponent()).unwrap_or(0);
        let (whole, fraction) = text.trim().split_once(['.', ',']).unwrap_or((text.trim(), ""));
        let digits = format!("{whole}{fraction:0<places$}");
        let is_sound =
            !whole.is_empty() && fraction.len() <= places && digits.bytes().all(|byte| byte.is_ascii_digit());
        if is_sound { digits.parse().map_err(|_| wrong()) } else { Err(wrong()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn money_is_written_and_read_as_in_the_language() {
        let (en, de) = (Texts::of("en"), Texts::of("de"));
        for (minor, code, english, german) in [
            (123_456, "GBP", "£1,234.56", "1.234,56\u{a0}£"),
            (-50, "EUR", "−€0.50", "−0,50\u{a0}€"),
            (5_000, "JPY", "JPY\u{a0}5,000", "5.000\u{a0}JPY"),
        ] {
            assert_eq!((en.money(minor, code), de.money(minor, code)), (english.to_owned(), german.to_owned()));
        }
        let euro = Currency::new("EUR").unwrap();
        for (text, minor) in
            [("5", Some(500)), ("5.5", Some(550)), ("5,05", Some(505)), ("5.005", None), ("", None), ("-5", None)]
        {
            assert_eq!(de.read_money(text, euro).ok(), minor, "{text}");
        }
        assert_eq!(de.read_money("-100", euro).unwrap_err().message, de.negative_amount);
        assert_eq!(en.read_money("1200", Currency::new("JPY").unwrap()), Ok(1_200));
    }
}

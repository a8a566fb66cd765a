//! Amounts of lines on a command line: `20@7.70/each` or `20@154.00/total`.
//!
//! A bare `20@7.70` is a unit price for some flags and a line total for others. It keeps that meaning, and the command prints both figures.
//!
//! Must not know: the commands.

use stockmesh_tables::typed;
use stockmesh_types::{Currency, Money};

use crate::hint;
use crate::output::OutputFormat;

/// The quantity that an amount is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Per {
    /// One unit, as the line counts them: `/each`.
    Unit,
    /// The whole line: `/total`.
    Line,
}

/// Reads the amounts of one flag.
#[derive(Clone, Copy, Debug)]
pub struct LineAmounts {
    /// Currency of all lines.
    pub currency: Currency,
    /// Meaning of an amount without a suffix.
    pub bare: Per,
    /// JSON gets no hints, because programs parse its standard error too.
    pub output: OutputFormat,
}

impl LineAmounts {
    /// The line's total in minor units. For a bare amount, prints how it was read.
    ///
    /// # Errors
    /// An unknown suffix, or an amount that is invalid, negative or too large.
    pub fn total_minor(&self, item: &str, quantity: i64, text: &str) -> Result<i64, String> {
        let (amount, named) = match text.split_once('/') {
            None => (text, None),
            Some((amount, "each")) => (amount, Some(Per::Unit)),
            Some((amount, "total")) => (amount, Some(Per::Line)),
            Some(_) => return Err(format!("{text:?} ends in neither /each nor /total")),
        };
        let minor = typed::amount(amount, self.currency)?;
        if minor < 0 {
            return Err(format!("{amount:?} is below 0"));
        }
        let minor = match named.unwrap_or(self.bare) {
            Per::Unit => {
                minor.checked_mul(quantity).ok_or_else(|| format!("{quantity} times {amount} is too large"))?
            }
            Per::Line => minor,
        };
        if named.is_none() && quantity > 1 && !matches!(self.output, OutputFormat::Json) {
            let total = Money { currency: self.currency, minor };
            let each = unit_price(total, quantity);
            hint!(
                "{item}: {quantity} at {each} each, {total} in total. To be explicit, write @{amount}/each or @{amount}/total"
            );
        }
        Ok(minor)
    }
}

/// The price of one unit in major units, with up to four more decimals than the currency has. Empty without units.
#[must_use]
pub fn unit_price(total: Money, quantity: i64) -> String {
    let digits = total.currency.digits();
    total.major().checked_div(quantity.into()).map_or_else(String::new, |exact| {
        let mut each = exact.round_dp(digits + 4).normalize();
        each.rescale(each.scale().max(digits));
        each.to_string()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn twenty(text: &str, bare: Per) -> Result<i64, String> {
        let amounts = LineAmounts { currency: Currency::new("GBP").unwrap(), bare, output: OutputFormat::Json };
        amounts.total_minor("SHIRT", 20, text)
    }

    #[test]
    fn a_suffix_means_the_same_for_every_flag_and_a_bare_amount_keeps_its_meaning() {
        for (bare, bare_total) in [(Per::Unit, 15_400), (Per::Line, 770)] {
            let totals = ["7.70/each", "7.70/total", "7.70"].map(|text| twenty(text, bare));
            assert_eq!(totals, [Ok(15_400), Ok(770), Ok(bare_total)]);
        }
    }

    #[test]
    fn wrong_amounts_are_refused_with_their_cause() {
        for (text, cause) in
            [("7.70/box", "neither"), ("-1/each", "below 0"), ("", "not an amount"), ("1.234", "1.234")]
        {
            assert!(twenty(text, Per::Line).unwrap_err().contains(cause), "{text}");
        }
    }

    #[test]
    fn a_unit_price_shows_fractions_of_a_penny() {
        let each = |(minor, units)| unit_price(Money { currency: Currency::new("GBP").unwrap(), minor }, units);
        assert_eq!([(15_400, 20), (770, 20), (100, 3), (100, 0)].map(each), ["7.70", "0.385", "0.333333", ""]);
    }
}

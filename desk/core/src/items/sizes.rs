//! The order of an option's values, as a shop lists them: S before M, 9.5 before 10, 250 g before 1 kg, and colours by name.
//!
//! Must not know: products.

use std::cmp::Ordering;

/// Units, each with its multiple of the smallest of its kind. A month weighs as much as a metre, because `m` stands for both.
const UNITS: [(&[&str], u64); 8] = [
    (&["mg", "ml", "mm"], 1),
    (&["cl", "cm"], 10),
    (&["g", "gram", "grams", "l", "litre", "litres", "liter", "liters", "m", "mths", "month", "months"], 1_000),
    (&["y", "yr", "yrs", "year", "years"], 12_000),
    (&["oz"], 28_350),
    (&["lb", "lbs"], 453_600),
    (&["kg", "tb"], 1_000_000),
    (&["gb"], 1_000),
];

/// One part of a value. Sizes come before numbers, and numbers before words.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum SortPart {
    /// Steps from M.
    Letters(i64),
    /// Thousandths of the smallest unit.
    Number(u64),
    Word(String),
}

/// The steps from M of `xs`, `3xl` or `extra large`.
fn letter_size(text: &str) -> Option<i64> {
    let short = text.replace([' ', '-'], "").replace("extra", "x");
    let short = short.replace("small", "s").replace("medium", "m").replace("large", "l");
    if short == "m" {
        return Some(0);
    }
    let (extras, direction) =
        short.strip_suffix('s').map(|rest| (rest, -1)).or_else(|| Some((short.strip_suffix('l')?, 1)))?;
    let count = if extras.bytes().all(|byte| byte == b'x') {
        i64::try_from(extras.len()).ok()?
    } else {
        i64::from(extras.strip_suffix('x')?.parse::<u8>().ok()?)
    };
    Some(direction * (count + 1))
}

/// Thousandths of `9.5`, `9,5` or `1,000`.
fn thousandths(number: &str) -> u64 {
    let is_grouped = number.rsplit_once(',').is_some_and(|(whole, last)| last.len() == 3 && whole != "0");
    let number = number.replace(',', if is_grouped { "" } else { "." });
    let (whole, fraction) = number.split_once('.').unwrap_or((&number, ""));
    let digits = whole.chars().chain(fraction.chars().chain(['0'; 3]).take(3)).filter_map(|digit| digit.to_digit(10));
    digits.fold(0, |sum: u64, digit| sum.saturating_mul(10).saturating_add(u64::from(digit)))
}

fn sort_key(value: &str) -> Vec<SortPart> {
    for separators in [&['/'][..], &['/', '-'][..]] {
        let sizes: Option<Vec<i64>> = value.split(separators).map(letter_size).collect();
        if let Some(sizes) = sizes {
            return sizes.into_iter().map(SortPart::Letters).collect();
        }
    }
    if ["nb", "newborn"].contains(&value) {
        return vec![SortPart::Number(0)];
    }
    let text = value.replace(" ½", ".5").replace('½', ".5");
    let (mut rest, mut parts, mut numbers) = (text.as_str(), Vec::new(), Vec::<u64>::new());
    while let Some(start) = rest.find(|letter: char| letter.is_ascii_digit() || letter.is_alphabetic()) {
        rest = &rest[start..];
        let is_number = rest.starts_with(|letter: char| letter.is_ascii_digit());
        let belongs = |letter: char| {
            if is_number { letter.is_ascii_digit() || matches!(letter, '.' | ',') } else { letter.is_alphabetic() }
        };
        let (token, later) = rest.split_at(rest.find(|letter: char| !belongs(letter)).unwrap_or(rest.len()));
        rest = later;
        if is_number {
            numbers.push(thousandths(token));
            continue;
        }
        // A unit counts for both ends of a range: `3-6 months`.
        let unit = UNITS.iter().find(|(names, _)| !numbers.is_empty() && names.contains(&token));
        let factor = unit.map_or(1, |(_, factor)| *factor);
        parts.extend(numbers.drain(..).map(|number| SortPart::Number(number.saturating_mul(factor))));
        if unit.is_none() {
            parts.push(SortPart::Word(token.to_owned()));
        }
    }
    parts.extend(numbers.into_iter().map(SortPart::Number));
    parts
}

/// Orders two values of an option. They are equal only if they differ at most in capitals and surrounding spaces.
#[must_use]
pub fn compare_option_values(a: &str, b: &str) -> Ordering {
    let (a, b) = (a.trim().to_lowercase(), b.trim().to_lowercase());
    sort_key(&a).cmp(&sort_key(&b)).then_with(|| a.cmp(&b))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_sort_as_sizes() {
        for ascending in [
            "XXS|XS|S|S/M|M|M-L|L|XL|XXL|3XL|5XL|One size",
            "X-Small|Small|Medium|Large|Extra large",
            "8|9|9½|9.75|10|10,5|12",
            "UK 8|UK 10",
            "250 g|500g|1 kg|1,500 g|2.5kg",
            "75 ml|33 cl|1 L",
            "30/34|32/30|32/34",
            "Newborn|0-3m|3-6 months|18-24 months|2-3 years|10 yrs",
            "black|Navy|red|Écru",
            "|9|99999999999999999999999 kg",
        ] {
            let values: Vec<&str> = ascending.split('|').collect();
            for pair in values.windows(2) {
                assert_eq!(compare_option_values(pair[0], pair[1]), Ordering::Less, "{pair:?}");
            }
        }
        assert_eq!(compare_option_values("red", " Red"), Ordering::Equal);
    }
}

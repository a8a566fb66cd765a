//! Detects likely duplicate invoices: same supplier, and similar number, amount and date. Each rule states its reason,
//! and a person decides.

use crate::records::SeenInvoice;

/// Maximum days between two invoices with similar numbers that may be duplicates.
const NEAR_DAYS: i64 = 31;
/// Maximum difference between similar amounts, parts per million.
const NEAR_PPM: i128 = 10_000;

/// Normalises a supplier's invoice number: only letters and digits, upper case, no leading zeros.
pub(super) fn normalised(number: &str) -> String {
    let plain: String = number.chars().filter(char::is_ascii_alphanumeric).map(|c| c.to_ascii_uppercase()).collect();
    let significant = plain.trim_start_matches('0');
    if significant.is_empty() { plain } else { significant.to_owned() }
}

impl SeenInvoice {
    /// Why this invoice may duplicate `other`, with the rank of that reason (0 is strongest); none: not a duplicate.
    pub(super) fn like(&self, other: &Self) -> Option<(u8, String)> {
        let days = (self.date.days() - other.date.days()).abs();
        let same_amount = (self.currency, self.total_minor) == (other.currency, other.total_minor);
        let apart =
            format!("{} and {} {} minor units, {days} days apart", self.total_minor, other.total_minor, other.currency);
        let id = &other.invoice_id;
        if self.number == other.number {
            return Some((0, format!("the supplier's invoice {id} has the same number {}: {apart}", other.number)));
        }
        if near(&self.number, &other.number) && self.near_amount(other) && days <= NEAR_DAYS {
            return Some((1, format!("the supplier's invoice {id} has the near number {}: {apart}", other.number)));
        }
        if same_amount && days == 0 {
            let why = format!("the supplier's invoice {id}, number {}, has the same amount and date", other.number);
            return Some((2, why));
        }
        None
    }

    fn near_amount(&self, other: &Self) -> bool {
        let difference = i128::from(self.total_minor) - i128::from(other.total_minor);
        self.currency == other.currency && difference.abs() * 1_000_000 <= i128::from(other.total_minor) * NEAR_PPM
    }
}

/// Whether two texts differ by one inserted, deleted or replaced character, or by two swapped neighbours.
fn near(one: &str, other: &str) -> bool {
    strsim::osa_distance(one, other) == 1
}

#[cfg(test)]
mod tests {
    use stockmesh_types::{BusinessDate, Currency};

    use super::*;

    fn seen(number: &str, date: &str, total_minor: i64) -> SeenInvoice {
        SeenInvoice {
            invoice_id: "I-1".into(),
            number: normalised(number),
            date: BusinessDate::parse(date).unwrap(),
            currency: Currency::new("GBP").unwrap(),
            total_minor,
        }
    }

    #[test]
    fn numbers_are_compared_without_what_people_add_to_them() {
        for (written, compared) in [
            ("INV-0047/11", "INV004711"),
            ("0004711", "4711"),
            (" 4 711 ", "4711"),
            ("inv4711", "INV4711"),
            ("00", "00"),
        ] {
            assert_eq!(normalised(written), compared, "{written:?}");
        }
        for (one, other, are) in [
            ("4711", "4712", true),
            ("4711", "4171", true),
            ("4711", "471", true),
            ("4711", "47110", true),
            ("4711", "A4711", true),
            ("4711", "4722", false),
            ("4711", "1741", false),
            ("4711", "471100", false),
            ("4711", "4711", false),
        ] {
            assert_eq!(near(one, other), are, "{one} {other}");
        }
    }

    #[test]
    fn what_looks_like_another_invoice_says_why() {
        let known = seen("4711", "2026-01-10", 100_000);
        for (number, date, total_minor, why) in [
            ("INV 4711", "2026-06-01", 5, None::<&str>),
            ("04711", "2026-06-01", 5, Some("the same number 4711")),
            ("4712", "2026-02-10", 100_900, Some("the near number 4711")),
            ("4712", "2026-02-11", 100_900, None),
            ("4712", "2026-01-11", 101_001, None),
            ("9999", "2026-01-10", 100_000, Some("the same amount and date")),
            ("9999", "2026-01-11", 100_000, None),
        ] {
            let found = seen(number, date, total_minor).like(&known).map(|(_, why)| why);
            assert_eq!(found.is_some(), why.is_some(), "{number} {date} {total_minor}: {found:?}");
            assert!(why.is_none_or(|why| found.as_deref().is_some_and(|text| text.contains(why))), "{found:?}");
        }
    }
}

//! Finds an item's tax class from what other systems say: a rate, or their own name for a class.
//!
//! Must not know: files, prices.

use std::collections::BTreeMap;

use stockmesh_proto::common::v1::Place;
use stockmesh_proto::coordinator::v1::TaxRateTable;
use stockmesh_proto::tax_rates::{EXEMPT, TaxRates};
use stockmesh_types::BusinessDate;

/// Our usual classes, the likeliest first, each with the names that shops and accounting programs give it.
const USUAL: [(&str, &str); 6] = [
    ("", "standard|standardrate|standardrated|std|s|t1|taxable|taxablegoods|taxed|default|normal|yes|true|regelsatz"),
    (
        "zero",
        "zerorate|zerorated|zeroratedincome|zeroratedsales|z|t0|t9|nottaxed|nottaxable|nontaxable|notax|novat|none|taxfree|vatfree|no|false",
    ),
    ("reduced", "reducedrate|reducedrated|r|t5|ermäßigt"),
    ("reduced-2", "secondreducedrate"),
    ("super-reduced", "superreducedrate"),
    (EXEMPT, "e|t2|vatexempt|taxexempt|exemptincome|exemptsales|steuerfrei"),
];

/// Our class for another system's name; `None`: it is no usual name.
#[must_use]
pub fn usual_class(name: &str) -> Option<&'static str> {
    let letters =
        |text: &str| text.chars().filter(|one| one.is_alphanumeric()).flat_map(char::to_lowercase).collect::<String>();
    let name = letters(name);
    let is_named = |(class, names): &(&str, &str)| letters(class) == name || names.split('|').any(|one| one == name);
    USUAL.into_iter().find(is_named).map(|(class, _)| class)
}

/// The rates of one country's classes on a day, parts per million.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClassRates(BTreeMap<String, u32>);

impl ClassRates {
    /// Without rates that hold in the whole country, it is empty.
    #[must_use]
    pub fn new(table: &TaxRateTable, country: &str, day: BusinessDate) -> Self {
        let (rates, place) = (TaxRates::from(table), Place { country_code: country.to_owned(), ..Place::default() });
        let rate = |class: &str| {
            Some((class.to_owned(), rates.taxes(&place, class, day).ok()?.iter().map(|tax| tax.rate_ppm).sum()))
        };
        let classes = table.rows.iter().filter(|row| row.country_code == country).map(|row| row.tax_class.as_str());
        Self(classes.chain([EXEMPT]).filter_map(rate).collect())
    }

    /// Whether it has no rate above 0. A business that charges no tax has none.
    #[must_use]
    pub fn is_untaxed(&self) -> bool {
        self.0.values().all(|rate| *rate == 0)
    }

    /// Whether it has no class at all.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The rate of a class.
    #[must_use]
    pub fn rate_of(&self, class: &str) -> Option<u32> {
        self.0.get(class).copied()
    }

    /// The class with a rate: an item's present one if it has that rate, or else a usual one. A rate of 0 makes no item exempt.
    #[must_use]
    pub fn class_of<'a>(&'a self, rate_ppm: u32, present: &'a str) -> Option<&'a str> {
        let others = USUAL.map(|(class, _)| class).into_iter().chain(self.0.keys().map(String::as_str));
        let mut likely = [present].into_iter().chain(others.filter(|class| *class != EXEMPT));
        likely.find(|class| self.rate_of(class) == Some(rate_ppm))
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::coordinator::v1::TaxRateRow;

    use super::*;
    use crate::usual_rates;

    #[test]
    fn names_of_shops_and_accounting_programs_are_our_classes() {
        let names = ["Standard", "T1", "zero-rate", "Zero Rated", "Not taxed", "reduced-rate", "Super reduced", "boks"];
        let classes = [
            Some(""),
            Some(""),
            Some("zero"),
            Some("zero"),
            Some("zero"),
            Some("reduced"),
            Some("super-reduced"),
            None,
        ];
        assert_eq!(names.map(usual_class), classes);
        assert_eq!(["Exempt", "T2", "Exempt Income"].map(usual_class), [Some(EXEMPT); 3]);
        assert_eq!(usual_class("Zero Rated Income"), Some("zero"));
    }

    #[test]
    fn a_rate_keeps_an_items_class_if_it_fits_and_else_finds_the_usual_one() {
        let mut rows = usual_rates::country("GB").unwrap().rates();
        rows.push(TaxRateRow { country_code: "GB".into(), tax_class: "books".into(), ..TaxRateRow::default() });
        let rates = ClassRates::new(&TaxRateTable { rows }, "GB", BusinessDate::parse("2026-06-01").unwrap());
        let found = [(0, ""), (0, "books"), (200_000, "books"), (50_000, ""), (70_000, "")]
            .map(|(rate, class)| rates.class_of(rate, class));
        assert_eq!(found, [Some("zero"), Some("books"), Some(""), Some("reduced"), None]);
        assert_eq!(rates.class_of(0, EXEMPT), Some(EXEMPT));
    }
}

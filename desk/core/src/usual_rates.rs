//! The usual VAT rates of the UK and the EU, with each country's currency and time zone, to offer to a new business.
//!
//! `usual_rates.csv` has the format of a coordinator's file of rates. Its classes are kinds of rates, not of goods: none (standard), `reduced`,
//! `reduced-2`, `super-reduced` and `zero`. Denmark has no reduced rate, so its `reduced` is the standard rate.
//!
//! Must not know: which goods a country gives which rate.

use stockmesh_proto::coordinator::v1::TaxRateRow;
use stockmesh_tables::{Columns, Row};

/// Day on which the rates were compiled.
pub const AS_OF: &str = "2026-12-31";
/// Sources of the rates.
pub const SOURCE: &str = "the open data set ibericode/vat-rates, with later changes from newcraft.dev and easytax.co";

const RATES: &[u8] = include_bytes!("usual_rates.csv");
const COLUMNS: Columns = Columns {
    needed: &["country", "percent", "from"],
    optional: &["class", "postal_codes"],
    numbers: &["percent"],
    dates: &["from"],
};

/// A country with usual rates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UsualCountry {
    /// ISO 3166-1 alpha-2 code.
    pub code: &'static str,
    /// English name.
    pub name: &'static str,
    /// ISO 4217 code.
    pub currency_code: &'static str,
    /// IANA time zone of the capital.
    pub time_zone: &'static str,
}

const fn entry(
    code: &'static str,
    name: &'static str,
    currency_code: &'static str,
    time_zone: &'static str,
) -> UsualCountry {
    UsualCountry { code, name, currency_code, time_zone }
}

/// The countries, by name.
pub const COUNTRIES: [UsualCountry; 28] = [
    entry("AT", "Austria", "EUR", "Europe/Vienna"),
    entry("BE", "Belgium", "EUR", "Europe/Brussels"),
    entry("BG", "Bulgaria", "EUR", "Europe/Sofia"),
    entry("HR", "Croatia", "EUR", "Europe/Zagreb"),
    entry("CY", "Cyprus", "EUR", "Asia/Nicosia"),
    entry("CZ", "Czechia", "CZK", "Europe/Prague"),
    entry("DK", "Denmark", "DKK", "Europe/Copenhagen"),
    entry("EE", "Estonia", "EUR", "Europe/Tallinn"),
    entry("FI", "Finland", "EUR", "Europe/Helsinki"),
    entry("FR", "France", "EUR", "Europe/Paris"),
    entry("DE", "Germany", "EUR", "Europe/Berlin"),
    entry("GR", "Greece", "EUR", "Europe/Athens"),
    entry("HU", "Hungary", "HUF", "Europe/Budapest"),
    entry("IE", "Ireland", "EUR", "Europe/Dublin"),
    entry("IT", "Italy", "EUR", "Europe/Rome"),
    entry("LV", "Latvia", "EUR", "Europe/Riga"),
    entry("LT", "Lithuania", "EUR", "Europe/Vilnius"),
    entry("LU", "Luxembourg", "EUR", "Europe/Luxembourg"),
    entry("MT", "Malta", "EUR", "Europe/Malta"),
    entry("NL", "Netherlands", "EUR", "Europe/Amsterdam"),
    entry("PL", "Poland", "PLN", "Europe/Warsaw"),
    entry("PT", "Portugal", "EUR", "Europe/Lisbon"),
    entry("RO", "Romania", "RON", "Europe/Bucharest"),
    entry("SK", "Slovakia", "EUR", "Europe/Bratislava"),
    entry("SI", "Slovenia", "EUR", "Europe/Ljubljana"),
    entry("ES", "Spain", "EUR", "Europe/Madrid"),
    entry("SE", "Sweden", "SEK", "Europe/Stockholm"),
    entry("GB", "United Kingdom", "GBP", "Europe/London"),
];

/// The country of a code; `None`: it has no usual rates here.
#[must_use]
pub fn country(code: &str) -> Option<UsualCountry> {
    COUNTRIES.into_iter().find(|country| country.code == code)
}

impl UsualCountry {
    /// Its rates since 2025-01-01, as rows for `SetBusinessSettings`.
    #[must_use]
    pub fn rates(&self) -> Vec<TaxRateRow> {
        let read = |row: &Row<'_>| TaxRateRow {
            country_code: row.text("country"),
            tax_class: row.text("class"),
            from_date: row.day("from").map(|day| day.to_string()).unwrap_or_default(),
            rate_ppm: row.must("percent", row.percent("percent")),
            ..TaxRateRow::default()
        };
        let by_postal_code = |row: &Row<'_>| {
            let codes = row.codes("postal_codes").unwrap_or_else(|| vec![String::new()]);
            Vec::from_iter(codes.into_iter().map(|postal_code| TaxRateRow { postal_code, ..read(row) }))
        };
        // A test reads the embedded file whole.
        let rows = COLUMNS.read(RATES.to_vec()).and_then(|table| table.rows(by_postal_code)).unwrap_or_default();
        rows.into_iter().flatten().filter(|row| row.country_code == self.code).collect()
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::common::v1::Place;
    use stockmesh_proto::tax_rates::{TaxRate, TaxRates};
    use stockmesh_types::{BusinessDate, Currency};

    use super::*;

    fn ppm(code: &str, class: &str, day: &str) -> u32 {
        let rates: TaxRates = country(code).unwrap().rates().iter().map(TaxRate::from).collect();
        let place = Place { country_code: code.into(), ..Place::default() };
        rates.taxes(&place, class, BusinessDate::parse(day).unwrap()).unwrap()[0].rate_ppm
    }

    #[test]
    fn every_country_has_a_currency_and_a_standard_a_reduced_and_a_zero_rate() {
        for UsualCountry { code, currency_code, .. } in COUNTRIES {
            assert!(Currency::entered(currency_code).is_ok(), "{code}");
            let [standard, reduced, zero] = ["", "reduced", "zero"].map(|class| ppm(code, class, AS_OF));
            assert!(standard >= 150_000 && (50_000..=standard).contains(&reduced) && zero == 0, "{code}");
        }
        assert_eq!(country("US"), None);
    }

    #[test]
    fn a_changed_rate_begins_on_its_day() {
        assert_eq!([ppm("EE", "", "2025-06-30"), ppm("EE", "", "2025-07-01")], [220_000, 240_000]);
        assert_eq!([ppm("FI", "reduced", "2025-12-31"), ppm("FI", "reduced", "2026-01-01")], [140_000, 135_000]);
    }

    #[test]
    fn madeira_and_the_azores_have_their_own_rates() {
        let rates: TaxRates = country("PT").unwrap().rates().iter().map(TaxRate::from).collect();
        let percents = |postal_code: &str| {
            let place = Place { country_code: "PT".into(), postal_code: postal_code.into(), ..Place::default() };
            let day = BusinessDate::parse(AS_OF).unwrap();
            ["", "reduced", "reduced-2", "zero"]
                .map(|class| rates.taxes(&place, class, day).unwrap()[0].rate_ppm / 10_000)
        };
        assert_eq!(["1000-001", "9000-018", "9500-150"].map(percents), [[23, 13, 6, 0], [22, 12, 4, 0], [16, 9, 4, 0]]);
    }
}

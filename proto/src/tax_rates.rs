//! Tax rates as data: by country, postal code, class of items and date. The rates are used to tax an order on request, and to detect taxes
//! that differ from them.
//!
//! Must not know: where the rates are kept.

use std::collections::BTreeMap;

use stockmesh_types::{BusinessDate, Reason, Reject, country_code, levied_by};

use crate::common::v1 as wire;
use crate::coordinator::v1::{TaxRateRow, TaxRateTable};
use crate::prices::{OUTSIDE_BASE, set_taxes, tax_like_goods};

/// The class of goods that are exempt from tax. Every country with rates has it.
pub const EXEMPT: &str = "exempt";

const EU: [&str; 27] = [
    "AT", "BE", "BG", "CY", "CZ", "DE", "DK", "EE", "ES", "FI", "FR", "GR", "HR", "HU", "IE", "IT", "LT", "LU", "LV",
    "MT", "NL", "PL", "PT", "RO", "SE", "SI", "SK",
];

/// Places that are addressed as part of a country, and lie outside its VAT area: country, start of the postal code, territory.
const TERRITORIES: &[(&str, &[&str], &str)] = &[
    ("GB", &["JE"], "JE"),
    ("GB", &["GY"], "GG"),
    ("ES", &["35", "38"], "IC"),
    ("ES", &["51", "52"], "EA"),
    ("FI", &["22"], "AX"),
    ("FR", &["97", "986", "987", "988"], "FR overseas"),
    ("DE", &["27498", "78266"], "DE exclave"),
    ("IT", &["23041", "22061"], "IT exclave"),
    ("GR", &["63086"], "Athos"),
];

/// Whether a country is a member state of the EU.
#[must_use]
pub fn is_in_eu(country: &str) -> bool {
    EU.contains(&country)
}

/// Whether an address is in Northern Ireland, whose goods stay in the EU's VAT area.
#[must_use]
pub fn is_in_northern_ireland(country: &str, postal_code: &str) -> bool {
    country_code(country) == "GB" && compact(postal_code).starts_with("BT")
}

/// The territory of an address that lies outside its country's VAT area, such as `JE`.
#[must_use]
pub fn territory(country: &str, postal_code: &str) -> Option<&'static str> {
    let (country, postal_code) = (country_code(country), compact(postal_code));
    let is_there = |starts: &[&str]| starts.iter().any(|start| postal_code.starts_with(start));
    TERRITORIES.iter().find(|(of, starts, _)| *of == country && is_there(starts)).map(|(.., territory)| *territory)
}

/// A rate of one tax.
#[derive(Clone, Debug, PartialEq)]
pub struct TaxRate {
    /// Country that goods ship to, ISO 3166-1.
    pub country_code: String,
    /// Prefix of the postal codes that the rate applies to; empty: the whole country.
    pub postal_code: String,
    /// Class of items; empty: every class without a rate of its own.
    pub class: String,
    /// First day.
    pub from: BusinessDate,
    /// Jurisdiction, regime and rate, without amounts.
    pub tax: wire::TaxLine,
}

/// Rates by country.
#[derive(Clone, Debug, Default)]
pub struct TaxRates(BTreeMap<String, Vec<TaxRate>>);

impl FromIterator<TaxRate> for TaxRates {
    fn from_iter<I: IntoIterator<Item = TaxRate>>(rates: I) -> Self {
        let mut all = Self::default();
        for rate in rates {
            let rate = TaxRate { postal_code: compact(&rate.postal_code), ..rate };
            all.0.entry(rate.country_code.clone()).or_default().push(rate);
        }
        all
    }
}

/// For a row that was validated: its date is empty or readable.
impl From<&TaxRateRow> for TaxRate {
    fn from(row: &TaxRateRow) -> Self {
        let jurisdiction = if row.jurisdiction.is_empty() { &row.country_code } else { &row.jurisdiction };
        let regime = if row.regime() == wire::TaxRegime::SalesTax { row.regime() } else { wire::TaxRegime::Vat };
        Self {
            country_code: row.country_code.clone(),
            postal_code: row.postal_code.clone(),
            class: row.tax_class.clone(),
            from: BusinessDate::parse(&row.from_date).unwrap_or(BusinessDate::from_days(0)),
            tax: wire::TaxLine {
                jurisdiction: jurisdiction.clone(),
                regime: regime.into(),
                rate_ppm: row.rate_ppm,
                ..wire::TaxLine::default()
            },
        }
    }
}

impl From<&TaxRateTable> for TaxRates {
    fn from(table: &TaxRateTable) -> Self {
        table.rows.iter().map(TaxRate::from).collect()
    }
}

impl From<&TaxRates> for TaxRateTable {
    fn from(rates: &TaxRates) -> Self {
        let row = |rate: &TaxRate| TaxRateRow {
            country_code: rate.country_code.clone(),
            postal_code: rate.postal_code.clone(),
            tax_class: rate.class.clone(),
            from_date: if rate.from.days() == 0 { String::new() } else { rate.from.to_string() },
            rate_ppm: rate.tax.rate_ppm,
            jurisdiction: rate.tax.jurisdiction.clone(),
            regime: rate.tax.regime,
        };
        Self { rows: rates.0.values().flatten().map(row).collect() }
    }
}

/// A postal code without blanks and dashes.
fn compact(postal_code: &str) -> String {
    postal_code.chars().filter(|letter| letter.is_alphanumeric()).flat_map(char::to_uppercase).collect()
}

/// Whether a price states VAT above 0, and no other tax.
#[must_use]
pub fn states_vat(price: &wire::LinePrice) -> bool {
    price.taxes.iter().any(|tax| tax.rate_ppm > 0) && price.taxes.iter().all(|tax| tax.regime() == wire::TaxRegime::Vat)
}

impl TaxRates {
    /// There are none.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Finds the taxes, without amounts, for a class of items that ships to a place. Each jurisdiction gives one rate, chosen by the longest matching
    /// postal code, then by class, then by the latest date. A country's rates are 0 in a [`territory`], unless they name its postal codes.
    ///
    /// # Errors
    /// [`Reason::InvalidValue`] when no rate fits, or the country has no rate of such a class.
    pub fn taxes(&self, place: &wire::Place, class: &str, day: BusinessDate) -> Result<Vec<wire::TaxLine>, Reject> {
        let refuse = |message: String| Err(Reject::new(Reason::InvalidValue, message));
        let (country, postal_code) = (country_code(&place.country_code), compact(&place.postal_code));
        let known = self.0.get(country).map(Vec::as_slice).unwrap_or_default();
        // A class with a typing error would get the rate of all others.
        if !matches!(class, "" | EXEMPT) && !known.is_empty() && !known.iter().any(|rate| rate.class == class) {
            return refuse(format!("{country} has no tax rate of class {class:?}"));
        }
        let mut best: BTreeMap<&str, &TaxRate> = BTreeMap::new();
        for rate in known {
            let fits = rate.from <= day && postal_code.starts_with(&rate.postal_code);
            if !fits || !(rate.class.is_empty() || rate.class == class) {
                continue;
            }
            let weight = |rate: &TaxRate| (rate.postal_code.len(), !rate.class.is_empty(), rate.from);
            let chosen = best.entry(&rate.tax.jurisdiction).or_insert(rate);
            if weight(rate) > weight(chosen) {
                *chosen = rate;
            }
        }
        if best.is_empty() {
            return refuse(format!("there is no tax rate for {country} on {day}"));
        }
        let is_export = territory(country, &postal_code).is_some();
        let tax = |rate: &TaxRate| match rate.tax.clone() {
            tax if class == EXEMPT => wire::TaxLine { rate_ppm: 0, taxable_minor: OUTSIDE_BASE, ..tax },
            tax if is_export && rate.postal_code.is_empty() => wire::TaxLine { rate_ppm: 0, ..tax },
            tax => tax,
        };
        Ok(best.into_values().map(tax).collect())
    }

    /// The VAT of a class in the country whose VAT a price states; `None`: it states none, or the rates don't say.
    #[must_use]
    pub fn vat_due(
        &self,
        price: &wire::LinePrice,
        ship_to: &wire::Place,
        class: &str,
        day: BusinessDate,
    ) -> Option<Vec<wire::TaxLine>> {
        // Below the threshold for distance sales, a seller charges its own country's VAT.
        let first = price.taxes.first().filter(|_| states_vat(price))?;
        let stated: String = levied_by(&first.jurisdiction).chars().take(2).collect();
        let country = wire::Place { country_code: stated, ..wire::Place::default() };
        let place = if country.country_code == country_code(&ship_to.country_code) { ship_to } else { &country };
        // VAT that was charged is owed, even by a business whose rates are all 0.
        let is_levied = self.taxes(&country, "", day).ok()?.iter().any(|tax| tax.rate_ppm > 0);
        let due = self.taxes(place, class, day).ok()?;
        (is_levied && due.iter().all(|tax| tax.regime() == wire::TaxRegime::Vat)).then_some(due)
    }

    /// Taxes those lines and charges of an order that have no tax yet. Charges are taxed like the goods. `class_of` gives the class of an item.
    ///
    /// # Errors
    /// As [`TaxRates::taxes`]; [`Reason::AmountTooLarge`].
    pub fn tax<'a>(
        &self,
        order: &mut wire::Order,
        class_of: impl Fn(&str) -> &'a str,
        day: BusinessDate,
    ) -> Result<(), Reject> {
        let wire::Order { lines, charges, ship_to, .. } = order;
        let place = ship_to.clone().unwrap_or_default();
        for (n, line) in lines.iter_mut().enumerate() {
            let class = class_of(item_of(line));
            let Some(price) = line.price.as_mut().filter(|price| price.taxes.is_empty()) else { continue };
            let taxed = self.taxes(&place, class, day).and_then(|taxes| set_taxes(price, &taxes));
            taxed.map_err(|reject| reject.within(&format!("order.lines[{n}].price")))?;
        }
        for (n, charge) in charges.iter_mut().enumerate() {
            let Some(price) = charge.price.as_mut().filter(|price| price.taxes.is_empty()) else { continue };
            tax_like_goods(price, lines).map_err(|reject| reject.within(&format!("order.charges[{n}].price")))?;
        }
        Ok(())
    }

    /// Finds the first line whose taxes differ from these rates by more than a minor unit. Lines without a matching rate are skipped. So are lines
    /// that name no tax, because customers may be exempt.
    pub fn difference<'a>(
        &self,
        order: &wire::Order,
        class_of: impl Fn(&str) -> &'a str,
        day: BusinessDate,
    ) -> Option<String> {
        let place = order.ship_to.clone().unwrap_or_default();
        let sum = |price: &wire::LinePrice| price.taxes.iter().map(|tax| tax.tax_minor).sum::<i64>();
        order.lines.iter().find_map(|line| {
            let price = line.price.as_ref().filter(|price| !price.taxes.is_empty())?;
            let mut due = price.clone();
            set_taxes(&mut due, &self.taxes(&place, class_of(item_of(line)), day).ok()?).ok()?;
            let (told, due) = (sum(price), sum(&due));
            let message = || {
                let country = &place.country_code;
                format!(
                    "line {} has {told} minor units of tax, and the rates of {country} on {day} give {due}",
                    line.line
                )
            };
            (told.abs_diff(due) > 1).then(message)
        })
    }
}

fn item_of(line: &wire::OrderLine) -> &str {
    line.stock_key.as_ref().map_or("", |key| key.item.as_str())
}
